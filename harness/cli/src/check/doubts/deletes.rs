//! Deletes without an answer. Each counts as a write, but in SQL one that finds no row writes nothing, and conflicts with nobody.

use squall_checkers::Verdict;
use squall_history::internal::{Rewritten, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value};

use super::Doubt;
use super::conventions::steps;
use crate::check::checker::By;

/// The keys that an operation deletes without saying what it has found.
fn blindly_deleted<'a>(op: &Op<'a>) -> Vec<&'a Value> {
    let is_blind = |(f, _, answer): &(&str, &Value, &Value)| {
        *f == "delete" && (matches!(answer, Value::Nil | Value::Bool(true)) || *answer == op.input)
            || *f == "w" && answer.is_nil()
    };
    steps(op).into_iter().filter(is_blind).map(|step| step.1).collect()
}

/// If transactions run one at a time, it makes no difference whether a delete of a missing row writes.
fn is_serial(by: &By) -> bool {
    matches!(by, By::Linear(_) | By::Workload(..))
        || ["serializable", "linearizable", "sequential", "repeatable-read"]
            .iter()
            .any(|it| by.consistency().ends_with(it))
}

/// The other reading keeps only what holds whichever of these deletes have written: the other writes, and the rows that were found.
pub(super) fn idle_deletes(history: &History, by: &By, verdict: &Verdict) -> Option<Doubt> {
    let blamed = verdict.anomalies.iter().map(|anomaly| {
        let mut ops = anomaly
            .operations
            .iter()
            .filter(|&&it| (it as usize) < history.len())
            .map(|&it| history.op(it as usize));
        ops.find(|op| !blindly_deleted(op).is_empty())
    });
    let example = *Option::<Vec<_>>::from_iter(blamed)?.first().filter(|_| !is_serial(by))?;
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
    let advice = format!(
        "the history may be invalid only because deletes such as that of operation #{} count as writes even if they find no row. If they are \
         none then, as in SQL, record true or false as their answers; if they are, pass --literal",
        example.index
    );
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
