//! Rows that are not there. A delete without an answer counts as a write, and a read of null as one of a row. But in SQL a delete that finds
//! no row conflicts with nobody, and repeatable read locks only the rows that exist.

use squall_checkers::Verdict;
use squall_history::internal::{Rewritten, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value};

use super::Doubt;
use super::conventions::steps;
use crate::check::checker::By;

/// Whether an operation deletes a key without saying what it has found.
fn deletes_blindly(op: &Op<'_>) -> bool {
    let is_blind = |(f, _, answer): &(&str, &Value, &Value)| {
        *f == "delete" && (matches!(answer, Value::Nil | Value::Bool(true)) || *answer == op.input)
            || *f == "w" && answer.is_nil()
    };
    steps(op).iter().any(is_blind)
}

/// Whether an operation looks for one row, and finds none.
fn misses(op: &Op<'_>) -> bool {
    let is_miss = |(f, _, answer): &(&str, &Value, &Value)| match *f {
        "r" | "read" => answer.is_nil(),
        f => {
            let said = answer.as_map().and_then(<[_]>::first).map(|(_, part)| part);
            f == "delete"
                && (said.unwrap_or(answer).as_bool() == Some(false) || said.is_some_and(Value::is_nil))
        }
    };
    steps(op).iter().any(is_miss)
}

/// The other reading keeps only what holds whatever a missing row means: the writes of values, and the rows that were found.
pub(super) fn missing_rows(history: &History, by: &By, verdict: &Verdict) -> Option<Doubt> {
    // If transactions run one at a time, neither makes a difference.
    let is_serial = matches!(by, By::Linear(_) | By::Workload(..))
        || ["serializable", "linearizable", "sequential"].iter().any(|it| by.consistency().ends_with(it));
    let spares_misses = by.consistency() == "repeatable-read";
    let is_doubtful = |op: &Op<'_>| deletes_blindly(op) || spares_misses && misses(op);
    let blamed = verdict.anomalies.iter().map(|anomaly| {
        let indices = anomaly.operations.iter().map(|&it| it as usize).filter(|&it| it < history.len());
        indices.map(|it| history.op(it)).find(is_doubtful)
    });
    let has_lists = || history.ops().any(|op| steps(&op).iter().any(|step| step.0 == "append"));
    let example = *Option::<Vec<_>>::from_iter(blamed)?.first().filter(|_| !is_serial && !has_lists())?;
    let certain = |op: &Op<'_>| {
        let steps =
            Value::list(Vec::from_iter(steps(op).into_iter().flat_map(|step| certain_steps(op, step))));
        matches!(op.f, "txn" | "read" | "scan" | "delete").then(|| Rewritten {
            f: "txn",
            key: Value::Nil,
            input: steps.clone(),
            output: steps,
        })
    };
    let conditional = history.ops().filter(|op| op.outcome == Outcome::Ok && op.f == "cas");
    let conditional = Vec::from_iter(conditional.map(|op| op.index as usize));
    let advice = match deletes_blindly(&example) {
        true => format!(
            "the history may be invalid only because deletes such as that of operation #{} count as writes even if they find no row. If they \
             are none then, as in SQL, record true or false as their answers; if they are, pass --literal",
            example.index
        ),
        false => format!(
            "the history may be invalid only if a row that operation #{} does not find must stay missing. If the store allows such phantoms, \
             record these steps as scans of one key; if not, pass --literal",
            example.index
        ),
    };
    Some(Doubt { other: unanswered(&rewritten(history, certain), &conditional), advice })
}

/// A step without its deletes and missing rows.
fn certain_steps(op: &Op<'_>, (f, key, value): (&str, &Value, &Value)) -> Vec<Value> {
    let step = |f: &str, key: &Value, value: &Value| Value::list([f.into(), key.clone(), value.clone()]);
    match f {
        "w" | "write" | "put" | "insert" if !value.is_nil() => vec![step("w", key, value)],
        _ if op.outcome != Outcome::Ok || value.is_nil() => Vec::new(),
        "r" | "read" | "get" => vec![step("r", key, value)],
        "scan" | "rp" => {
            let listed = value.as_list().unwrap_or_default().iter().filter_map(Value::as_pair);
            let mapped = value.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value));
            listed.chain(mapped).map(|(key, value)| step("r", key, value)).collect()
        }
        _ => Vec::new(),
    }
}
