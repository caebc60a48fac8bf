//! Linearizability of rows whose deletes of ranges answer how many rows they removed.
//!
//! A count is no demand on single keys, so the search for versions cannot use it. Here whole states are searched.

use std::collections::{BTreeMap, BTreeSet};

use squall_history::{History, Op, Outcome, Value};

use super::cells::Cells;
use super::steps::{Reader, Step, Unreadable};
use crate::linear::check_with;
use crate::models::{BadOp, Effect, Model};
use crate::{Budget, Verdict};

const NAME: &str = "ordered-map";
/// The complete search is quick for a history of this length.
const SHORT: usize = 200;

pub(super) struct Counted<'a> {
    /// The steps of each operation, and the count that it answered.
    operations: Vec<(Vec<Step<'a>>, Option<i64>)>,
    /// The keys that may have a row, ascending.
    keys: Vec<Value>,
    initial: Vec<(Value, &'a Value)>,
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
    match (history.ops().map(read).collect::<Result<Vec<_>, _>>(), rows) {
        (Ok(operations), Ok(initial)) => {
            let steps = operations.iter().flat_map(|(steps, _)| steps);
            let written =
                steps.filter_map(|step| if let Step::Write(key, _) = step { Some(key) } else { None });
            let keys = BTreeSet::from_iter(written.chain(initial.iter().map(|(key, _)| key)))
                .into_iter()
                .cloned()
                .collect();
            let model = Counted { operations, keys, initial };
            if history.len() > SHORT && super::prompt::has_order(&model, history, budget) {
                return Verdict::valid(NAME);
            }
            check_with(&model, NAME, history, false, budget)
        }
        (Err(Unreadable::Foreign(why) | Unreadable::Misfit(why)), _)
        | (_, Err(Unreadable::Foreign(why) | Unreadable::Misfit(why))) => Verdict::unknown(NAME, why),
    }
}

impl Counted<'_> {
    fn number(&self, key: &Value) -> Option<u32> {
        self.keys.binary_search(key).ok().map(|at| at as u32)
    }

    fn write(&self, rows: &mut Cells, key: &Value, value: &Value) {
        self.number(key).into_iter().for_each(|key| rows.set(key, value));
    }
}

impl Model for Counted<'_> {
    type State = Cells;
    /// Its index.
    type Op = usize;

    fn init(&self) -> Self::State {
        let mut rows = Cells::new(self.keys.len());
        self.initial.iter().for_each(|(key, value)| self.write(&mut rows, key, value));
        rows
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<usize>, BadOp> {
        Ok(Some(op.index as usize).filter(|&index| !self.operations[index].0.is_empty()))
    }

    fn step(&self, rows: &Self::State, &index: &usize) -> Option<Self::State> {
        let ((steps, count), mut rows) = (&self.operations[index], rows.clone());
        for step in steps {
            let held = |key: &Value| self.number(key).map_or(&Value::Nil, |key| rows.get(key));
            let is_possible = match step {
                Step::Read(key, seen) => held(key) == *seen,
                Step::Differs(key, other) => held(key) != *other,
                Step::Select(range, seen) => {
                    let found = rows
                        .rows(range.among(&self.keys), range.reverse)
                        .filter(|(_, value)| range.accepts(value));
                    let found = BTreeMap::from_iter(
                        found.take(range.limit.unwrap_or(usize::MAX).min(seen.len() + 1)),
                    );
                    let is_found = |(key, value): &(Value, &Value)| {
                        self.number(key)
                            .and_then(|key| found.get(&key))
                            .is_some_and(|its| value.is_nil() || its == value)
                    };
                    found.len() == seen.len() && seen.iter().all(is_found)
                }
                Step::Write(key, value) => {
                    self.write(&mut rows, key, value);
                    true
                }
                Step::Clear(range) => {
                    let removed =
                        Vec::from_iter(rows.rows(range.among(&self.keys), false).map(|(key, _)| key));
                    count.is_none_or(|count| usize::try_from(count) == Ok(removed.len())).then_some(())?;
                    removed.into_iter().for_each(|key| rows.set(key, &Value::Nil));
                    true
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
        rows.change_bytes()
    }

    fn describe_state(&self, rows: &Self::State) -> String {
        let rows = BTreeMap::from_iter(
            rows.rows(0..self.keys.len() as u32, false).map(|(key, value)| (&self.keys[key as usize], value)),
        );
        if rows.len() > 12 { format!("{} rows", rows.len()) } else { format!("{rows:?}") }
    }
}

#[cfg(test)]
mod tests {
    use squall_history::import::{Options, read};

    use super::*;
    use crate::Valid;
    use crate::bench::Dice;

    /// One client writes and clears 16 keys. A tenth of the writes has no answer, and half of those take effect.
    fn history(operations: u64, last_count_is_off_by: usize) -> History {
        let (mut dice, mut rows, mut text) = (Dice::new(1), BTreeSet::new(), String::new());
        for at in 1..=operations {
            let (key, fate, before) = (dice.roll(16), dice.roll(20), rows.len());
            let fields = if at % 5 == 0 {
                rows.retain(|row| !(key..key + 6).contains(row));
                let count = before - rows.len() + if at == operations { last_count_is_off_by } else { 0 };
                format!(r#""f":"delete-range","input":[{key},{}],"output":{count}"#, key + 6)
            } else {
                rows.extend((fate > 0).then_some(key));
                format!(
                    r#""f":"write","key":{key},"input":{at},"type":"{}""#,
                    if fate < 2 { "info" } else { "ok" }
                )
            };
            text += &format!("{{{fields},\"start\":{},\"end\":{}}}\n", 2 * at, 2 * at + 1);
        }
        read(text.as_bytes(), &Options::default()).unwrap().history
    }

    #[test]
    fn counts_are_decided_in_little_memory_despite_unanswered_writes() {
        let mut budget = Budget::default();
        budget.memory_bytes = 100 << 20;
        assert_eq!(check_counts(&history(5_000, 0), &Value::Nil, &budget).valid, Valid::Yes);
        assert_eq!(check_counts(&history(50, 7), &Value::Nil, &budget).valid, Valid::No);
        // To refute a long one, every use of the unanswered writes must be excluded.
        budget.memory_bytes = 5 << 20;
        assert_ne!(check_counts(&history(210, 7), &Value::Nil, &budget).valid, Valid::Yes);
    }
}
