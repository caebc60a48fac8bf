//! Answers that can be read in two ways. A verdict stands only if the other reading has it too.

mod strange;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use squall_checkers::{Valid, Verdict};
use squall_history::internal::{DECLINED, MISSED, Rewritten, answered, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::answers::{Meaning, Origins};
use super::checker::By;
use super::choice::Case;

/// The history in the other reading, and what to say if that has another verdict.
struct Doubt {
    other: History,
    advice: String,
}

/// An error says which answer the verdict depends on, and how to say what it means.
pub(super) fn settle(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    verdict: &Verdict,
) -> Result<(), String> {
    let valid = verdict.valid;
    let is_counter = matches!(by.model(), "counter" | "pn-counter" | "g-counter");
    let doubts = match valid {
        _ if history.run.is_some() => Vec::new(),
        Valid::No => vec![
            strange_answers(history, origins, is_counter),
            flags_as_values(history).filter(|_| case.args.initial.is_none()),
            keys_as_prefixes(history),
            unversioned_misses(history).filter(|_| by.model() == "versioned-register"),
            idle_deletes(history, origins).filter(|_| by.model() == "versioned-register"),
        ],
        Valid::Yes if !case.meanings.contains(&Meaning::Nothing) => vec![
            silent_deletes(history, origins),
            conditional_inserts(history),
            declined_amounts(history, is_counter),
            vanished_object(history, is_counter),
        ],
        _ => Vec::new(),
    };
    let agrees = |other: Verdict| {
        other.valid == valid && other.details.get("strongest") == verdict.details.get("strongest")
    };
    let differs = |doubt: &Doubt| case.run(by, &doubt.other).is_ok_and(|other| !agrees(other));
    doubts.into_iter().flatten().find(differs).map_or(Ok(()), |doubt| Err(doubt.advice))
}

/// Changes that answer `false`, an error or something else than the rest may have had no effect.
fn strange_answers(history: &History, origins: &Origins, is_counter: bool) -> Option<Doubt> {
    let strange = strange::changes(history, origins, is_counter);
    let first = strange.first()?;
    let word =
        first.output.as_str().map_or_else(|| first.output.to_string(), str::to_owned).replace('\'', r"'\''");
    let of_cache = if first.f == "add" {
        ". If `add` only fills a missing row, pass --function add=put-if-absent"
    } else {
        ""
    };
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(strange.iter().map(|op| op.index as usize))),
        advice: format!(
            "the history is invalid only if changes took effect that answer as operation #{} does: {}. Pass --status '{word}=fail' if they had \
             no effect, --status '{word}=info' if that is unknown, or --status '{word}=ok'{of_cache}",
            first.index, first.output
        ),
    })
}

/// Reads that answer flags, which nobody writes, may ask whether the key exists.
fn flags_as_values(history: &History) -> Option<Doubt> {
    let flags = Vec::from_iter(history.ops().filter(|op| op.f == "read" && op.output.as_bool().is_some()));
    let has_flag = |value: &Value| value.as_pair().map_or(value, |(_, new)| new).as_bool().is_some();
    let first = flags.first().filter(|_| !history.ops().any(|op| op.f != "read" && has_flag(op.input)))?;
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(flags.iter().map(|op| op.index as usize))),
        advice: format!(
            "operation #{} reads {}, and nobody writes a flag. If it asks whether the key exists, pass --function NAME=exists; if the key \
             began so, pass --initial",
            first.index, first.output
        ),
    })
}

/// The key of a scan is its lower bound, but some stores take it for a prefix.
fn keys_as_prefixes(history: &History) -> Option<Doubt> {
    let is_open = |op: &Op<'_>| {
        op.f == "scan" && op.key.as_str().is_some() && (op.input.is_nil() || op.input.as_int().is_some())
    };
    let first = history.function("scan").and_then(|_| history.ops().find(is_open))?;
    let by_prefix = |op: &Op<'_>| {
        let limit = (!op.input.is_nil()).then(|| ("limit".into(), op.input.clone()));
        let input = || Value::map([("prefix".into(), op.key.clone())].into_iter().chain(limit).collect());
        is_open(op).then(|| Rewritten {
            f: "scan",
            key: Value::Nil,
            input: input(),
            output: op.output.clone(),
        })
    };
    Some(Doubt {
        other: rewritten(history, by_prefix),
        advice: format!(
            "the history is invalid only if the key of a scan is its lower bound. Record the range of operation #{} as its input: \
             {{\"prefix\": {key}}} or {{\"from\": {key}}}",
            first.index,
            key = first.key
        ),
    })
}

/// A key that is missing has the revision 0 in etcd, also after a delete.
fn unversioned_misses(history: &History) -> Option<Doubt> {
    let is_zero = |index: &usize| history.meta(*index).is_some_and(|meta| meta.revision == Some(0));
    let misses = history.ops().filter(|op| op.outcome == Outcome::Ok && op.f == "read" && op.output.is_nil());
    let misses = Vec::from_iter(misses.map(|op| op.index as usize).filter(is_zero));
    let first = misses.first()?;
    Some(Doubt {
        other: unanswered(history, &misses),
        advice: format!(
            "operation #{first} finds no row and has the revision 0. If that stands for no revision, leave it out"
        ),
    })
}

/// A delete that finds no row may keep the revision, as in etcd.
fn idle_deletes(history: &History, origins: &Origins) -> Option<Doubt> {
    let is_delete = origins.those(|f| usual_name(&plain_name(f)) == Some("delete"));
    let revision = |op: &Op<'_>| Some((op.key.clone(), history.meta(op.index as usize)?.revision?));
    let deletes = || history.ops().filter(|op| op.outcome == Outcome::Ok && is_delete(op));
    let mut seen = HashSet::new();
    let repeated: HashSet<_> =
        deletes().filter_map(|op| revision(&op)).filter(|it| !seen.insert(it.clone())).collect();
    let idle = Vec::from_iter(
        deletes()
            .filter(|op| revision(op).is_some_and(|it| repeated.contains(&it)))
            .map(|op| op.index as usize),
    );
    let first = idle.first()?;
    Some(Doubt {
        other: unanswered(history, &idle),
        advice: format!(
            "operation #{first} and another delete have the same revision. If a delete of a missing key makes none, record it as a read of \
             null; otherwise as a write of null"
        ),
    })
}

/// A change of a counter that answers `false` should not count.
fn declined_amounts(history: &History, is_counter: bool) -> Option<Doubt> {
    let is_declined = |op: &Op<'_>| *op.output == Value::Bool(false) && op.f != "read";
    let first = is_counter.then(|| history.ops().find(is_declined))??;
    let nothing = |op: &Op<'_>| {
        is_declined(op).then(|| Rewritten {
            f: "add",
            key: op.key.clone(),
            input: 0.into(),
            output: 0.into(),
        })
    };
    Some(Doubt {
        other: rewritten(history, nothing),
        advice: format!(
            "the history is valid only if changes count that answer false, such as operation #{}. Pass --status false=fail if they should not, \
             or --status false=ok",
            first.index
        ),
    })
}

/// Where some deletes answer, one that does not may have left out its default: that there was no row.
fn silent_deletes(history: &History, origins: &Origins) -> Option<Doubt> {
    let is_delete = origins.those(|f| usual_name(&plain_name(f)) == Some("delete"));
    let deletes =
        || history.ops().filter(|op| op.outcome == Outcome::Ok && is_delete(op) && op.f != "remove");
    let answering: HashSet<&str> =
        deletes().filter(|op| !op.output.is_nil()).map(|op| origins.name(&op)).collect();
    let is_silent =
        |op: &Op<'_>| op.output.is_nil() && !op.key.is_nil() && answering.contains(origins.name(op));
    let first = answering.iter().next().and_then(|_| deletes().find(is_silent))?;
    let read = |op: &Op<'_>| {
        (op.outcome == Outcome::Ok && is_silent(op)).then(|| Rewritten {
            f: "read",
            key: op.key.clone(),
            input: Value::Nil,
            output: Value::Nil,
        })
    };
    Some(Doubt {
        other: rewritten(history, read),
        advice: format!(
            "operation #{}, `{}`, answers nothing where others answer, and the history is valid only if it may have found a row. Pass --status \
             null=not-found if no answer means no row, or else --answers nothing",
            first.index,
            origins.name(&first)
        ),
    })
}

/// An `insert` overwrites a row, but one that can be declined may not.
fn conditional_inserts(history: &History) -> Option<Doubt> {
    let is_insert = |op: &Op<'_>| op.f == "insert" && !op.key.is_nil() && op.outcome != Outcome::Fail;
    let cas = |op: &Op<'_>| {
        let pair = || Value::list([Value::Nil, op.input.clone()]);
        is_insert(op).then(|| Rewritten { f: "cas", key: op.key.clone(), input: pair(), output: pair() })
    };
    let is_declined = |op: Op<'_>| {
        let error = || history.meta(op.index as usize)?.error.as_deref().map(str::to_ascii_lowercase);
        let says_so = |error: String| {
            [DECLINED, "unique", "duplicate", "exists", "conflict"].iter().any(|word| error.contains(word))
        };
        op.f == "insert" && op.outcome != Outcome::Ok && error().is_some_and(says_so)
    };
    (history.function("insert").is_some() && history.ops().any(is_declined)).then(|| Doubt {
        other: rewritten(history, cas),
        advice: "some inserts are declined, and the history is valid only if the others may overwrite a row. Pass --function \
                 insert=put-if-absent if they may not, or else --answers nothing"
            .to_owned(),
    })
}

/// A counter or set that is not found may be empty, and so have lost what was added.
fn vanished_object(history: &History, is_counter: bool) -> Option<Doubt> {
    let missed = (is_counter || history.function("add").is_some())
        .then(|| history.ops().filter(|op| has_failed_with(history, op, MISSED)))?;
    let missed = Vec::from_iter(missed.map(|op| op.index as usize));
    let (first, empty) = (missed.first()?, if is_counter { Value::Int(0) } else { Value::list([]) });
    Some(Doubt {
        other: answered(history, &missed, &empty),
        advice: format!(
            "the history is valid only without the reads that do not find their key, such as operation #{first}. Pass --absent '{empty}' if the \
             key was missing, or --answers nothing if they have failed"
        ),
    })
}

fn has_failed_with(history: &History, op: &Op<'_>, error: &str) -> bool {
    op.outcome == Outcome::Fail
        && history.meta(op.index as usize).is_some_and(|meta| meta.error.as_deref() == Some(error))
}
