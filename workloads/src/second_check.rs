//! A second, general check behind a workload's own.
//!
//! A workload's own check looks for one anomaly. The same history can show others that the promised model forbids:
//! a bank that drops whole transfers keeps its total.

use squall_checkers::run::renumber;
use squall_checkers::workload::counter::Counter;
use squall_checkers::{Budget, Check, Valid, Verdict};
use squall_facts::Reason;
use squall_history::{BadEvent, Builder, Event, EventKind, History, Op, Order, Outcome, Value};

/// One verdict from two checks, under the name and with the figures of the first.
///
/// The second runs only if the first found nothing, so a campaign that expects the first one's anomalies meets no others.
pub(crate) struct Then<A, B>(pub A, pub B);

impl<A: Check, B: Check> Check for Then<A, B> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let mut first = self.0.check(history, budget);
        if first.valid == Valid::No {
            return first;
        }
        match self.1.check(history, budget) {
            second if second.valid <= first.valid => first,
            Verdict { valid, reason, anomalies, misfit, mut details, .. } => {
                first.details.extend(details.remove_entry(Reason::KEY));
                Verdict { valid, reason, anomalies, misfit, ..first }
            }
        }
    }
}

/// What an operation does to one counter.
pub(crate) enum Step {
    Add(i64),
    Read(i64),
}

/// Judges operations that change or read several numbers as operations on one counter each.
pub(crate) struct AsCounters {
    /// What a key is, for explanations.
    pub noun: &'static str,
    /// Counters that do not begin at 0.
    pub initial: Vec<(Value, i64)>,
    /// The steps of an operation that did not fail.
    pub steps: fn(&Op<'_>) -> Vec<(Value, Step)>,
}

impl Check for AsCounters {
    fn name(&self) -> &str {
        Counter.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let (counters, numbers) = match self.derive(history) {
            Ok(derived) => derived,
            Err(e) => return Verdict::unknown(self.name(), format!("the history cannot be split: {e}")),
        };
        let mut verdict = Counter.check(&counters, budget);
        for anomaly in &mut verdict.anomalies {
            if let Some(read) = anomaly.operations.last() {
                let key = counters.op(*read as usize).key;
                anomaly.explanation = format!("{} {key}: {}", self.noun, anomaly.explanation);
            }
        }
        renumber(verdict, &numbers)
    }
}

impl AsCounters {
    /// The history of the counters, and for each of its operations the index of the original.
    fn derive(&self, history: &History) -> Result<(History, Vec<u32>), BadEvent> {
        let mut builder = Builder::new(Order::ByTime);
        let mut numbers = Vec::new();
        // Each step is a process, because the steps of one operation are concurrent.
        let mut push = |key: Value, step: Step, op: Option<&Op<'_>>| {
            let (f, input, output) = match step {
                Step::Add(amount) => ("add", amount.into(), amount.into()),
                Step::Read(sum) => ("read", Value::Nil, sum.into()),
            };
            let (start, end) = op.map_or((0, 0), |op| (op.start, op.end));
            let completed =
                op.is_none_or(|op| op.outcome == Outcome::Ok).then_some((EventKind::Ok, end, output));
            let process = numbers.len() as u32;
            numbers.push(op.map_or(0, |op| op.index));
            [(EventKind::Invoke, start, input)].into_iter().chain(completed).try_for_each(
                |(kind, time, value)| {
                    let (f, key) = (f.into(), key.clone());
                    builder.push(Event { kind, process, time, intended: time, f, key, value, meta: None })
                },
            )
        };
        for (key, sum) in &self.initial {
            push(key.clone(), Step::Add(*sum), None)?;
        }
        for op in history.ops().filter(|op| op.outcome != Outcome::Fail) {
            for (key, step) in (self.steps)(&op) {
                push(key, step, Some(&op))?;
            }
        }
        Ok((builder.finish()?, numbers))
    }
}

/// The steps of a read that answers with a map from keys to numbers.
pub(crate) fn reads(op: &Op<'_>) -> Vec<(Value, Step)> {
    let read = |(key, sum): &(Value, Value)| {
        // JSON has only strings as the keys of a map.
        let key =
            key.as_str().and_then(|text| text.parse::<i64>().ok()).map_or_else(|| key.clone(), Value::Int);
        Some((key, Step::Read(sum.as_int()?)))
    };
    let answer = op.output.as_map().filter(|_| op.outcome == Outcome::Ok);
    answer.unwrap_or_default().iter().filter_map(read).collect()
}
