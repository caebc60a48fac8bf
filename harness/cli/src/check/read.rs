//! Reads a history within the limits, and refuses one that lacks what a check needs.

use squall_history::import::{FIELDS, Held, ImportError, Options, Reader, Recognized, UnknownField};
use squall_history::internal::{SKIPPED_MAX, clues};
use squall_history::{AccessKind, Op, Outcome, Value, plain_name, usual_name};

use super::limits::Limits;
use super::source::Source;
use crate::args::Renames;
use crate::suggest::{hint, nearest};

/// `columns`: whether the caller accepts a columnar history.
pub(super) fn read(
    source: &Source,
    options: &Options,
    renames: &Renames,
    columns: bool,
    limits: &Limits,
) -> Result<Recognized, ImportError> {
    let guard = |bytes| limits.guard(bytes);
    let reader =
        Reader::new(options).renaming(renames.pairs()).with_notation(&renames.notation).guarded(&guard);
    let reader = if limits.remaining().threads > 1 { reader } else { reader.on_one_thread() };
    let open = || limits.counted(source.bytes(), source.size());
    if columns && let Some(read) = reader.read_columns(open())? {
        return Ok(read);
    }
    reader.read(open())
}

/// The error for a history that writes, but has no value at all. It has lost a field, and would pass any check.
pub(super) fn without_values(history: &Held) -> Option<String> {
    const WITH_ARGUMENT: [&str; 7] = ["write", "cas", "add", "append", "enqueue", "txn", "broadcast"];
    let Held::General(history) = history else { return None };
    if history.run.is_some() || history.ops().any(|op| !op.input.is_nil() || !op.output.is_nil()) {
        return None;
    }
    let f = history.functions().iter().find(|f| {
        let plain = plain_name(f);
        WITH_ARGUMENT.contains(&usual_name(&plain).unwrap_or(&plain))
    })?;
    Some(format!(
        "no operation has a value, but `{f}` needs one: put it in the field `value`, or in `input` and `output`"
    ))
}

/// The error for a history with more skipped fields than can each be tried for an outcome.
pub(super) fn with_too_many_fields(history: &Held) -> Option<String> {
    let Held::General(history) = history else { return None };
    let name = clues(history).skipped.get(SKIPPED_MAX)?;
    Some(format!(
        "over {SKIPPED_MAX} fields are skipped, such as `{name}`, and any of them may hold an outcome; leave out those that say nothing of the operations"
    ))
}

/// The error for a function whose answers are ignored, if its new name would take those of another with it.
pub(super) fn ignoring_too_much(history: &Held, renames: &Renames) -> Option<String> {
    let Held::General(history) = history else { return None };
    let all = &clues(history).functions;
    let is_ignored = |f: &str| renames.ignored_as_written.iter().any(|it| plain_name(it) == plain_name(f));
    let mut renamed = all.iter().filter(|(written, new)| written != new && is_ignored(written));
    renamed.find_map(|(written, new)| {
        // The name of a delete in a model stands for all its spellings.
        let is_same = |f: &str| {
            plain_name(f) == plain_name(new) || new.starts_with("delete") && usual_name(&plain_name(f)) == Some(new)
        };
        let (other, _) = all.iter().find(|(other, its)| is_same(its) && !is_ignored(other))?;
        Some(format!(
            "--ignore-answers {written}: as `{new}` it is one function with `{other}`, whose answers would not be judged either. Record no \
             answers for `{written}`, or pass --ignore-answers {other} too"
        ))
    })
}

/// Why a history would pass any check: nothing in it was answered, or nothing that could have shown a violation.
pub(super) fn untested(history: &Held) -> Option<&'static str> {
    const NONE_OK: &str = "no operation is `ok`, so nothing was judged; if some were answered, give them an `end` or a completion";
    const NO_READ_OK: &str = "writes are `ok`, but none of the reads is, so nothing was judged";
    // Each operation's outcome, and whether it reads.
    let ops: Box<dyn Iterator<Item = (Outcome, bool)>> = match history {
        Held::Columns(all) => Box::new((0..all.len()).map(|at| {
            (all.outcome(at), all.of(at).any(|it| !matches!(it.kind, AccessKind::Write | AccessKind::Append)))
        })),
        Held::General(history) => Box::new(history.ops().map(|op| (op.outcome, reads(&op)))),
    };
    let (mut any_ok, mut any_read) = (false, false);
    for (outcome, reads) in ops {
        if outcome == Outcome::Ok && reads {
            return None;
        }
        any_ok |= outcome == Outcome::Ok;
        any_read |= reads;
    }
    if any_ok { any_read.then_some(NO_READ_OK) } else { Some(NONE_OK) }
}

/// Whether the answer to an operation can say something about the state.
fn reads(op: &Op<'_>) -> bool {
    let is_blind = |f: &str| {
        let plain = plain_name(f);
        ["w", "write", "delete", "delete-range", "init", "add", "append", "enqueue", "broadcast"]
            .contains(&usual_name(&plain).unwrap_or(&plain))
    };
    let step_is_blind = |step: &Value| {
        step.as_list().and_then(|step| step.first()?.as_str()).is_some_and(|f| f == "insert" || is_blind(f))
    };
    match op.output.as_list().or(op.input.as_list()).filter(|_| op.f == "txn") {
        Some(steps) => !steps.iter().all(step_is_blind),
        None => !is_blind(op.f) || super::functions::tells_of_rows(op),
    }
}

/// The error for the log of a run whose operations mean what its description says, so that no model can be inferred.
pub(super) fn of_own_workload(history: &Held) -> Option<String> {
    let Held::General(history) = history else { return None };
    let workload = &history.run.as_ref()?.workload;
    squall_engine::described::is_of_description(workload).then(|| {
        format!("this is a run of the workload `{workload}`, which has its own checks; use `squall analyze`, or give --model")
    })
}

/// The error for the first unknown field that could hold data the check needs.
pub(crate) fn not_understood(unknown: &[UnknownField], ignored: &[String]) -> Option<String> {
    let matters =
        |f: &&UnknownField| !ignored.contains(&f.name) && (f.matters || nearest(&f.name, FIELDS).is_some());
    let UnknownField { name, line, .. } = unknown.iter().find(matters)?;
    Some(format!(
        "line {line}: unknown field `{name}`, so the history could be misread; {}; name what it holds with --field {name}=FIELD, \
         or pass --ignore-field {name} if it says nothing of the operation or its outcome. The bounds and the limit of a scan belong in its \
         `input`",
        hint(name, FIELDS)
    ))
}

/// A warning about fields that were left out.
pub(super) fn left_out(unknown: &[UnknownField]) -> Option<String> {
    let names: Vec<&str> = unknown.iter().map(|f| f.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("ignored unknown fields: {}", names.join(", ")))
}
