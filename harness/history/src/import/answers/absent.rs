//! A value that stands for a missing row. Go has no null for a text, so its recorders write `""`.

use super::{Functions, steps, with_steps, written};
use crate::import::ImportError;
use crate::names::is_swap;
use crate::notation::{NOT_FOUND, Notation, USUAL};
use crate::object::errors::{may_be_absent, may_be_empty};
use crate::reply::{MISSED, UNMATCHED, was_found};
use crate::{History, NEVER, Op, Outcome, Value};

const OF_ROWS: [&str; 8] = ["write", "cas", "insert", "delete", "txn", "append", "scan", "delete-range"];
const READS: [&str; 3] = ["r", "read", "get"];

/// The end of an error that the user has said is no answer.
const OVERRULED: &str = "outcome as given";

/// Whether an error or an answer may say that there is no such key or element, and the user has not said otherwise.
pub fn may_mean_absent(text: &str) -> bool {
    (USUAL.says_absent(text) || may_be_absent(text) || may_be_empty(text))
        && !text.ends_with(OVERRULED)
        && text != MISSED
}

/// Whether an error may come from the store's answer: it names no outage, and the user has not said what it means.
pub fn may_be_answer(error: &str) -> bool {
    !names_outage(error) && is_unexplained(error)
}

/// Whether an error has the words of an outage or of contention.
pub fn names_outage(error: &str) -> bool {
    const OUTAGES: &str = "timeout timed deadline connect econn unavailable unreachable leader quorum eof pipe reset close refused cancel abort \
locked deadlock busy serializ socket network shut loading retry again indeterminate";
    let lower = error.to_ascii_lowercase();
    OUTAGES.split(' ').any(|word| lower.contains(word))
        && !["unique", "mismatch", "exists", "constraint", "duplicate"]
            .iter()
            .any(|word| lower.contains(word))
}

/// Whether nobody has said what an error means.
pub fn is_unexplained(error: &str) -> bool {
    !error.ends_with(OVERRULED) && ![MISSED, UNMATCHED].contains(&error)
}

fn has_rows(known: &Functions) -> bool {
    known.0.iter().all(|f| f == "read") || OF_ROWS.iter().any(|f| known.has(f)) && !known.has("add")
}

/// Says which errors were read as a missing row. A counter, set or bank has no rows, so there such a read has failed.
pub(super) fn of_errors(history: &mut History, known: &Functions, notation: &Notation) -> Option<String> {
    let error =
        |op: &Op<'_>| history.meta(op.index as usize)?.error.as_deref().filter(|it| notation.says_absent(it));
    // No sum is nil, so there it needs no flag.
    let is_counter =
        known.has("increment") && known.ops(history, "read").all(|op| op.output.as_map().is_none());
    let reads = (history.told.read_finds_none || is_counter && !has_rows(known))
        .then(|| known.ops(history, "read"))?;
    let found_none = Vec::from_iter(reads.filter(|op| op.outcome == Outcome::Ok && op.output.is_nil()));
    let with_error = Vec::from_iter(found_none.iter().filter(|op| error(op).is_some()).copied());
    if has_rows(known) {
        let error = error(with_error.first()?)
            .filter(|it| notation.status_of(it).is_none() && *it != NOT_FOUND || notation.is_usual())?;
        return Some(format!(
            "the error `{error}` is read as a missing row; if it says nothing of the row, pass --status '{error}=fail'"
        ));
    }
    let failed = Vec::from_iter(
        if with_error.is_empty() { found_none } else { with_error }.iter().map(|op| op.index as usize),
    );
    history.told.read_finds_none = false;
    if notation.absent.as_ref().is_some_and(|empty| !empty.is_nil()) {
        return None;
    }
    failed.iter().for_each(|&index| history.set_failed(index));
    let count = Some(failed.len()).filter(|&count| count > 0)?;
    failed.iter().for_each(|&index| history.set_error(index, MISSED));
    Some(format!("{count} reads did not find their key: they count as failed, and are not judged"))
}

/// Marks the errors that the user has said are no answers, so that they are none after an export either.
pub(super) fn mark_unanswered(history: &mut History, notation: &Notation) {
    let is_overruled = |op: &Op<'_>| {
        let error = history.meta(op.index as usize).and_then(|meta| meta.error.as_deref());
        op.outcome != Outcome::Ok
            && error.is_some_and(|error| {
                (USUAL.says_absent(error)
                    || may_mean_absent(error) && notation.status_of(error).is_some()
                    || is_unexplained(error) && matches!(notation.status_of(error), Some("fail" | "info")))
                    && !notation.says_absent(error)
            })
    };
    let overruled =
        (!notation.is_usual()).then(|| Vec::from_iter(history.ops().filter(is_overruled).map(|op| op.index)));
    overruled
        .into_iter()
        .flatten()
        .for_each(|index| history.change_error(index, |error| format!("no answer ({error}), {OVERRULED}")));
}

/// Whether an operation is a `cas` that has found this value.
fn finds(op: &Op<'_>, known: &Functions, value: &Value) -> bool {
    let has_matched =
        known.name(op) == "cas" && op.outcome == Outcome::Ok && op.output.as_str() != Some("mismatch");
    has_matched && op.input.as_pair().is_some_and(|(old, _)| old == value)
}

/// Whether `""` stands for a missing row, provided that nobody writes it: reads return it instead of nil, or a `cas` finds it
/// where they say that there is no row.
fn is_empty_absent(history: &History, known: &Functions, is_returned: impl Fn(&Value) -> bool) -> bool {
    let empty = Value::str("");
    match is_returned(&empty) {
        true => !history.told.read_finds_empty && !is_returned(&Value::Nil),
        false => history.told.read_finds_none && history.ops().any(|op| finds(&op, known, &empty)),
    }
}

/// Whether a history that was read with `""` as a value would have another verdict after an export. An export has neither flags for
/// missing rows nor the user's word, so its reader has to guess.
pub fn is_empty_text_unclear(history: &History, has_absent: bool) -> bool {
    let (known, empty) = (Functions::of(history), Value::str(""));
    let returns =
        |value: &Value| known.ops(history, "read").any(|op| op.outcome == Outcome::Ok && op.output == value);
    let is_written = history.ops().any(|op| written(&op, &known).iter().any(|(_, value)| **value == empty));
    let has_writes = !known.has("append") && ["write", "cas", "txn", "delete"].iter().any(|f| known.has(f));
    let is_guessed = returns(&empty) && !returns(&Value::Nil);
    has_writes && !is_written && is_guessed != (!has_absent && is_empty_absent(history, &known, returns))
}

/// Replaces that value by nil: the one that the user has given, or else `""`. Returns a warning.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<Option<String>, ImportError> {
    let given = notation.absent.as_ref();
    let absent = given.cloned().unwrap_or_else(|| Value::str(""));
    // The values of strings that are appended to begin as `""`.
    if given.is_none()
        && (known.has("append") || !["write", "cas", "txn", "delete"].iter().any(|f| known.has(f)))
    {
        return Ok(None);
    }
    // The user has confirmed that it is nil.
    if absent.is_nil() {
        history.absent = Some(absent);
        return Ok(None);
    }
    // A counter or set that is missing has that value.
    if given.is_some()
        && !has_rows(known)
        && ["add", "increment", "decrement", "add-and-get"].iter().any(|f| known.has(f))
    {
        let was_exported = |op: &Op<'_>| {
            history.meta(op.index as usize).is_some_and(|meta| meta.error.as_deref() == Some(MISSED))
        };
        let missing = known.ops(history, "read").filter(|op| {
            op.outcome == Outcome::Ok && op.output.is_nil() || op.outcome == Outcome::Fail && was_exported(op)
        });
        for index in Vec::from_iter(missing.map(|op| op.index as usize)) {
            history.set_answered(index, absent.clone());
        }
        return Ok(None);
    }
    let returns = |op: &Op<'_>, value: &Value| match known.name(op) {
        _ if op.outcome != Outcome::Ok => false,
        "read" => op.output == value,
        "txn" => steps(op.output).any(|(name, rest)| READS.contains(&name) && rest.get(1) == Some(value)),
        _ => false,
    };
    let is_initial = notation.initial.as_map().unwrap_or_default().iter().any(|(_, value)| *value == absent);
    let is_returned = |value: &Value| history.ops().any(|op| returns(&op, value));
    // An initial `""` explains every such answer before a delete.
    let is_explained = || {
        let deletes =
            |op: &Op<'_>| known.name(op) == "delete" || steps(op.input).any(|(name, _)| name == "delete");
        let first = history.ops().find(deletes).map_or(NEVER, |op| op.invoked);
        !history.told.read_finds_none
            && !history
                .ops()
                .any(|op| op.completed > first && (returns(&op, &absent) || finds(&op, known, &absent)))
    };
    if given.is_none()
        && (is_initial
            || notation.initial == absent && is_explained()
            || !is_empty_absent(history, known, is_returned))
    {
        return Ok(None);
    }
    if let Some(op) = history.ops().find(|op| written(op, known).iter().any(|(_, value)| **value == absent)) {
        let why = format!(
            "--absent {absent}: operation {} writes that value, so it cannot stand for a missing row",
            op.index
        );
        return given.map_or(Ok(None), |_| Err(ImportError::Option(why)));
    }
    // A delete that answers `""` may answer nothing at all; one that answers 0 may count rows.
    let of_delete = if absent.as_str() == Some("") { Value::Nil } else { was_found(false) };
    let writes = || known.ops(history, "write").filter(|op| op.outcome == Outcome::Ok && !is_swap(op.f));
    let are_flags = writes().any(|op| *op.input != Value::Int(1))
        && writes().any(|op| *op.output == Value::Int(1))
        && writes().all(|op| matches!(op.output, Value::Int(0..=1)));
    for index in 0..history.len() {
        let op = history.op(index);
        let step = |name: &str, rest: &[Value]| {
            let is_absent =
                (READS.contains(&name) || name == "delete") && rest.len() == 2 && rest[1] == absent;
            let none = if name == "delete" { of_delete.clone() } else { Value::Nil };
            Ok(is_absent.then(|| Value::list([name.into(), rest[0].clone(), none])))
        };
        match (known.name(&op), op.input.as_pair()) {
            ("cas", Some((old, new))) if *old == absent => {
                let (argument, is_echoed) = (Value::list([Value::Nil, new.clone()]), op.output == op.input);
                if is_echoed {
                    history.set_output(index, argument.clone());
                }
                history.set_input(index, argument);
            }
            ("delete", _) if *op.output == absent && op.output != op.input => {
                history.set_output(index, of_delete.clone())
            }
            ("read" | "delete" | "dequeue", _) if *op.output == absent => {
                history.set_output(index, Value::Nil)
            }
            ("write" | "append", _)
                if (!are_flags || is_swap(op.f)) && *op.output == absent && op.output != op.input =>
            {
                history.set_output(index, Value::Nil)
            }
            ("txn", _) => {
                if let Ok(Some(output)) = with_steps(op.output, step) {
                    history.set_output(index, output);
                }
            }
            _ => {}
        }
    }
    history.nil_reads_may_be_unknown = false;
    history.absent = Some(absent);
    Ok(given.is_none().then(|| "nobody writes \"\", so it is read as a missing row".to_owned()))
}
