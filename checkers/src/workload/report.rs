//! Helpers shared by the workload checks, for building anomalies and reading operation values.

use rustc_hash::FxHashMap;
use serde_json::Map;
use squall_history::{History, Op, Outcome, Value};

use crate::{Anomaly, Verdict};

/// An anomaly without details; operations in any order.
pub fn anomaly(check: &str, kind: &str, text: String, mut operations: Vec<u32>) -> Anomaly {
    operations.sort_unstable();
    operations.dedup();
    let mut anomaly = Anomaly {
        kind: kind.to_owned(),
        signature: format!("{check}/{kind}"),
        explanation: text,
        operations,
        details: Map::new(),
    };
    anomaly.rename(Anomaly::common_name(kind));
    anomaly
}

/// The most characters of a value in an explanation.
const VALUE_MAX: usize = 80;
/// The most items of a list in an explanation.
const ITEMS_MAX: usize = 8;

/// A value for an explanation; a long one is cut.
pub(super) fn brief(value: &Value) -> String {
    squall_facts::first_chars(&value.to_string(), VALUE_MAX)
}

/// The first items of a list for an explanation, and the number of the others.
pub(super) fn listed(items: impl ExactSizeIterator<Item = String>) -> String {
    let more = items.len().saturating_sub(ITEMS_MAX);
    let first = items.take(ITEMS_MAX).collect::<Vec<_>>().join(", ");
    if more > 0 { format!("{first} and {more} more") } else { first }
}

/// Converts nanoseconds to seconds.
pub fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}

/// Maximum number of anomalies that a check reports; the total is given separately.
const MAX_ANOMALIES: usize = 32;

/// Keeps at most `MAX_ANOMALIES`, in their original order. Picks evenly across kinds, so that frequent ones
/// do not hide rare ones. The last one of each kind counts those that were dropped ([`Anomaly::occurrences`]).
pub fn few(found: Vec<Anomaly>) -> Vec<Anomaly> {
    let mut seen = FxHashMap::default();
    let mut ranked: Vec<(u32, usize, Anomaly)> = Vec::with_capacity(found.len());
    for (at, anomaly) in found.into_iter().enumerate() {
        let rank = seen.entry(anomaly.kind.clone()).or_insert(0);
        *rank += 1;
        ranked.push((*rank, at, anomaly));
    }
    ranked.sort_unstable_by_key(|(rank, at, _)| (*rank, *at));
    for (_, _, dropped) in ranked.split_off(MAX_ANOMALIES.min(ranked.len())) {
        if let Some((_, _, kept)) = ranked.iter_mut().rfind(|(_, _, kept)| kept.kind == dropped.kind) {
            kept.omit(dropped.occurrences());
        }
    }
    ranked.sort_unstable_by_key(|(_, at, _)| *at);
    ranked.into_iter().map(|(_, _, anomaly)| anomaly).collect()
}

/// The non-nil output of an `ok` operation, otherwise its input.
pub fn value<'a>(op: &Op<'a>) -> &'a Value {
    if op.outcome == Outcome::Ok && !op.output.is_nil() { op.output } else { op.input }
}

/// The items of a list, or the keys of a map (sets come as either).
pub fn items(value: &Value) -> Vec<&Value> {
    match value {
        Value::List(items) => items.iter().collect(),
        Value::Map(pairs) => pairs.iter().map(|(key, _)| key).collect(),
        Value::Nil => Vec::new(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) => vec![value],
    }
}

/// Describes the first read whose result is not a collection of elements.
pub fn no_list(history: &History) -> Option<String> {
    let odd = |op: &Op<'_>| {
        let scalar = matches!(op.output, Value::Bool(_) | Value::Int(_) | Value::Str(_));
        op.f == "read" && op.outcome == Outcome::Ok && scalar
    };
    let op = history.ops().find(odd)?;
    Some(format!("#{} read {}: expected a list of all elements", op.index, op.output))
}

/// Warns of elements that are present although every `put` of them failed. The check may allow that, but it points
/// to a bug in the client.
pub fn after_all(mut verdict: Verdict, history: &History, put: &str) -> Verdict {
    if verdict.misfit || !history.ops().any(|op| op.f == put && op.outcome == Outcome::Fail) {
        return verdict;
    }
    // Per element: its first failed `put`, or `None` if any `put` of it may have succeeded.
    let mut failed: FxHashMap<(&Value, &Value), Option<u32>> = FxHashMap::default();
    for op in history.ops().filter(|op| op.f == put) {
        let only = failed.entry((op.key, op.input)).or_insert(Some(op.index));
        *only = only.filter(|_| op.outcome == Outcome::Fail);
    }
    failed.retain(|_, failure| failure.is_some());
    if failed.is_empty() {
        return verdict;
    }
    let mut seen: Vec<(u32, &Value)> = Vec::new();
    for op in history.ops().filter(|op| op.f != put && op.outcome == Outcome::Ok) {
        for item in std::iter::once(op.output).chain(items(op.output)) {
            seen.extend(failed.remove(&(op.key, item)).flatten().map(|failure| (failure, item)));
        }
    }
    if let Some((failure, item)) = seen.iter().min() {
        verdict.warnings.push(format!(
            "{} elements were present although their {put} had failed, for example {} (#{failure}): a \
             client that reports a timeout as a failure is the likeliest cause",
            seen.len(),
            brief(item)
        ));
    }
    verdict
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_kind_is_told_beside_a_frequent_one() {
        let of = |kind: &str, at: u32| anomaly("total-queue", kind, String::new(), vec![at]);
        let mut found: Vec<Anomaly> = (0..100).map(|at| of("duplicated", at)).collect();
        found.extend([of("lost", 100), of("lost", 101)]);
        let told = few(found);
        assert_eq!(told.len(), MAX_ANOMALIES);
        assert_eq!(told.iter().filter(|a| a.kind == "lost").count(), 2);
        assert_eq!(told.iter().map(Anomaly::occurrences).sum::<u64>(), 102);
        assert!(told.is_sorted_by_key(|a| a.operations[0]), "in their order");
    }
}
