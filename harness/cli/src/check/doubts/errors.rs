//! Errors that may be answers. Many drivers raise an exception for a missing row or a failed condition, and recorders log its text.

use std::collections::HashSet;

use squall_history::internal::{
    DECLINED, Rewritten, UNMATCHED, answered, is_unexplained, may_be_answer, may_mean_absent, rewritten,
};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::reads::{READS, error, read_of_nothing};
use super::{Doubt, SYSTEMATIC};
use crate::check::answers::Origins;

const MISMATCH: &str = "mismatch";

/// The indices of those `wanted` operations that have ended with an error, and could be given an answer.
fn with_error(history: &History, wanted: impl Fn(&Op<'_>, &str) -> bool) -> Vec<usize> {
    let is_timed = history.ops().map(|op| op.start).is_sorted();
    let has_ended = |op: &Op<'_>| {
        op.outcome == Outcome::Fail || op.outcome == Outcome::Info && is_timed && op.end != u64::MAX
    };
    history
        .ops()
        .filter(|op| has_ended(op) && error(history, op).is_some_and(|it| wanted(op, it)))
        .map(|op| op.index as usize)
        .collect()
}

/// The errors of a function that stand where its `no` belongs: it never answers so, and plain writes never get them, as they would in an outage.
fn instead_of(history: &History, no: &Value, is_of_function: impl Fn(&Op<'_>) -> bool) -> Vec<usize> {
    if history.ops().any(|op| op.outcome == Outcome::Ok && op.output == no && is_of_function(&op)) {
        return Vec::new();
    }
    let words = |error: &str| error.replace(char::is_numeric, "");
    let writes = history.ops().filter(is_plain_write);
    let of_writes: HashSet<String> = writes.filter_map(|op| error(history, &op)).map(words).collect();
    let is_own = |op: &Op<'_>, error: &str| is_of_function(op) && !of_writes.contains(&words(error));
    let mut all = with_error(history, |op, error| is_own(op, error) && is_unexplained(error));
    if !spares_writes(history, &all, &is_of_function) {
        all = with_error(history, |op, error| is_own(op, error) && may_be_answer(error));
    }
    if all.len() >= SYSTEMATIC { all } else { Vec::new() }
}

/// Whether an outage would hardly have made these changes fail and no plain write. Then their errors are none, whatever they say.
fn spares_writes(history: &History, failed: &[usize], is_of_function: impl Fn(&Op<'_>) -> bool) -> bool {
    const CHANCE_MAX: f64 = 1e-4;
    let writes = Vec::from_iter(history.ops().filter(is_plain_write).map(|op| op.outcome));
    let calls = history.ops().filter(|op| is_of_function(op)).count() as f64;
    failed.iter().all(|&index| !READS.contains(&history.op(index).f) && history.op(index).f != "scan")
        && writes.iter().all(|outcome| *outcome == Outcome::Ok)
        && (calls / (calls + writes.len() as f64)).powf(failed.len() as f64) < CHANCE_MAX
}

fn is_plain_write(op: &Op<'_>) -> bool {
    matches!(op.f, "write" | "put" | "append" | "enqueue" | "push") && !op.input.is_nil()
}

fn quoted_error(history: &History, index: usize) -> Option<String> {
    Some(error(history, &history.op(index))?.replace('\'', r"'\''"))
}

/// An operation with an error may have found nothing.
pub(super) fn failed_misses(history: &History, origins: &Origins, model: &str) -> Option<Doubt> {
    let is_named = origins.those(|f| model != "set" && usual_name(&plain_name(f)) == Some("delete"));
    let is_delete = |op: &Op<'_>| is_named(op) && op.input.is_nil();
    let nothing = match model {
        "counter" => Value::Int(0),
        "set" => Value::list([]),
        _ => Value::Nil,
    };
    // Where a `cas` has no other way to say no, `failed_mismatches` asks about its errors.
    let says_no = |op: &Op<'_>| {
        op.output.as_str() == Some(MISMATCH)
            || error(history, op).is_some_and(|it| may_be_answer(it) && !may_mean_absent(it))
    };
    let has_mismatches = history.ops().any(|op| op.f == "cas" && says_no(&op));
    let needs_row = |op: &Op<'_>| op.f == "cas" && has_mismatches || op.f == "write" && !op.input.is_nil();
    let mut misses = with_error(history, |op, error| {
        (needs_row(op)
            || op.outcome == Outcome::Fail && (READS.contains(&op.f) || op.f == "scan" || is_delete(op)))
            && may_mean_absent(error)
    });
    misses.extend(instead_of(history, &nothing, |op| READS.contains(&op.f)));
    misses.extend(instead_of(history, &false.into(), is_delete));
    misses.extend(instead_of(history, &Value::list([]), |op| op.f == "scan"));
    misses.sort_unstable();
    misses.dedup();
    let word = quoted_error(history, *misses.first()?)?;
    let scans = Vec::from_iter(misses.iter().copied().filter(|&index| history.op(index).f == "scan"));
    let as_read = |op: &Op<'_>| {
        ((is_delete(op) || needs_row(op)) && misses.binary_search(&(op.index as usize)).is_ok())
            .then(|| read_of_nothing(op))
    };
    Some(Doubt {
        other: answered(&answered(&rewritten(history, as_read), &misses, &nothing), &scans, &Value::list([])),
        advice: format!(
            "the history is valid only if errors such as that of operation #{} do not mean that there was nothing. Pass \
                 --status '{word}=not-found' or =fail; if the texts vary, record one word for them",
            misses[0]
        ),
    })
}

/// A write that finds no row, as an update does, has seen that its key was missing, unless it had a condition.
pub(super) fn missed_updates(
    history: &History,
    origins: &Origins,
    is_ignored: impl Fn(&str) -> bool,
) -> Option<Doubt> {
    let missed = with_error(history, |op, error| {
        op.f == "write" && error == UNMATCHED && !is_ignored(origins.name(op))
    });
    let first = history.op(*missed.first()?);
    let as_read =
        |op: &Op<'_>| missed.binary_search(&(op.index as usize)).is_ok().then(|| read_of_nothing(op));
    Some(Doubt {
        other: answered(&rewritten(history, as_read), &missed, &Value::Nil),
        advice: format!(
            "the history is valid only if a `{f}` that finds no row, such as #{}, may have had a condition. If so, pass --ignore-answers {f}; \
             if its key was missing, record it as a read of null",
            first.index,
            f = origins.name(&first)
        ),
    })
}

/// A `cas` with an error may have found another value.
pub(super) fn failed_mismatches(history: &History) -> Option<Doubt> {
    let failed = instead_of(history, &MISMATCH.into(), |op| op.f == "cas");
    let word = quoted_error(history, *failed.first()?)?;
    Some(Doubt {
        other: answered(history, &failed, &MISMATCH.into()),
        advice: format!(
            "the history is valid only if errors such as that of operation #{} do not mean that the condition was false. Pass \
                 --status '{word}=mismatch' if they do, or else =fail or =info",
            failed[0]
        ),
    })
}

/// An `insert` overwrites a row. One that can be declined may not, and is then declined only if there is a row.
pub(super) fn conditional_inserts(history: &History) -> Option<Doubt> {
    history.function("insert")?;
    let is_insert = |op: &Op<'_>| op.f == "insert" && !op.key.is_nil();
    let cas = |op: &Op<'_>| {
        let pair = || Value::list([Value::Nil, op.input.clone()]);
        is_insert(op).then(|| Rewritten { f: "cas", key: op.key.clone(), input: pair(), output: pair() })
    };
    let says_so = |error: String| {
        [DECLINED, "unique", "duplicate", "exists", "conflict"].iter().any(|word| error.contains(word))
    };
    let mut declined = with_error(history, |op, error| is_insert(op) && says_so(error.to_ascii_lowercase()));
    declined.extend(instead_of(history, &false.into(), is_insert));
    let advice = "some inserts are declined, and the history is valid only if that does not depend on whether their row exists. Pass \
                  --function insert=put-if-absent if it does, or else --ignore-answers insert";
    let other = || answered(&rewritten(history, cas), &declined, &MISMATCH.into());
    (!declined.is_empty()).then(|| Doubt { other: other(), advice: advice.to_owned() })
}
