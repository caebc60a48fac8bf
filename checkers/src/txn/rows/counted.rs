//! Linearizability of rows whose deletes of ranges answer how many rows they removed.
//!
//! A count is no demand on single keys, so the search for versions cannot use it. Here whole states are searched.

use std::collections::BTreeMap;

use squall_history::{History, Op, Outcome, Value};

use super::steps::{Reader, Step, Unreadable};
use crate::linear::check_with;
use crate::models::{BadOp, Effect, Model};
use crate::{Budget, Verdict};

const NAME: &str = "ordered-map";

struct Counted<'a> {
    /// The steps of each operation, and the count that it answered.
    operations: Vec<(Vec<Step<'a>>, Option<i64>)>,
    initial: BTreeMap<Value, Value>,
}

/// Judges a history that is linearizable without its counts. `initial` is nil or a map of rows.
pub fn check_counts(history: &History, initial: &Value, budget: &Budget) -> Verdict {
    let reader = Reader::of(history);
    let read = |op: Op<'_>| -> Result<_, Unreadable> {
        let op = history.op(op.index as usize);
        let count = op.output.as_int().filter(|_| op.f == "delete-range");
        let blind = Op { output: if count.is_some() { &Value::Nil } else { op.output }, ..op };
        Ok((if op.outcome == Outcome::Fail { Vec::new() } else { reader.entry(&blind)?.steps }, count))
    };
    let rows = if initial.is_nil() { Ok(Vec::new()) } else { reader.rows(initial) };
    match (history.ops().map(read).collect(), rows) {
        (Ok(operations), Ok(rows)) => {
            let initial = rows.into_iter().map(|(key, value)| (key, value.clone())).collect();
            check_with(&Counted { operations, initial }, NAME, history, false, budget)
        }
        (Err(Unreadable::Foreign(why) | Unreadable::Misfit(why)), _)
        | (_, Err(Unreadable::Foreign(why) | Unreadable::Misfit(why))) => Verdict::unknown(NAME, why),
    }
}

impl Model for Counted<'_> {
    type State = BTreeMap<Value, Value>;
    /// Its index.
    type Op = usize;

    fn init(&self) -> Self::State {
        self.initial.clone()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<usize>, BadOp> {
        Ok(Some(op.index as usize).filter(|&index| !self.operations[index].0.is_empty()))
    }

    fn step(&self, rows: &Self::State, &index: &usize) -> Option<Self::State> {
        let ((steps, count), mut rows) = (&self.operations[index], rows.clone());
        for step in steps {
            let held = |key: &Value| rows.get(key).unwrap_or(&Value::Nil);
            let is_possible = match step {
                Step::Read(key, seen) => held(key) == *seen,
                Step::Differs(key, other) => held(key) != *other,
                Step::Select(range, seen) => {
                    let mut found = Vec::from_iter(
                        rows.iter().filter(|(key, value)| range.covers(key) && range.accepts(value)),
                    );
                    if range.reverse {
                        found.reverse();
                    }
                    found.truncate(range.limit.unwrap_or(usize::MAX));
                    let is_found = |(key, value): &(Value, &Value)| {
                        found.iter().any(|row| row.0 == key && (value.is_nil() || row.1 == *value))
                    };
                    found.len() == seen.len() && seen.iter().all(is_found)
                }
                Step::Write(key, value) => {
                    _ = if value.is_nil() {
                        rows.remove(key)
                    } else {
                        rows.insert(key.clone(), (*value).clone())
                    };
                    true
                }
                Step::Clear(range) => {
                    let before = rows.len();
                    rows.retain(|key, _| !range.covers(key));
                    count.is_none_or(|count| usize::try_from(count) == Ok(before - rows.len()))
                }
            };
            is_possible.then_some(())?;
        }
        Some(rows)
    }

    fn effect(&self, &index: &usize) -> Effect {
        let (steps, count) = &self.operations[index];
        let writes = |step: &Step<'_>| matches!(step, Step::Write(..) | Step::Clear(_));
        match (steps.iter().any(writes), steps.iter().all(writes) && count.is_none()) {
            (false, _) => Effect::Observes,
            (true, true) => Effect::Total,
            (true, false) => Effect::Any,
        }
    }

    fn heap_bytes(&self, rows: &Self::State) -> usize {
        // An estimate that assumes half-full B-tree nodes.
        rows.len() * 4 * size_of::<Value>()
    }

    fn describe_state(&self, rows: &Self::State) -> String {
        if rows.len() > 12 { format!("{} rows", rows.len()) } else { format!("{rows:?}") }
    }
}
