//! An eventually consistent counter.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde_json::{Value as Json, json};
use squall_checkers::run::Settled;
use squall_checkers::workload::report::{anomaly, few};
use squall_checkers::{Budget, Check, Verdict};
use squall_engine::Error;
use squall_engine::generator::{Context, Generator};
use squall_engine::protocol::{Setting, Workload, options};
use squall_history::{Event, EventKind, History, Outcome, Value};

use super::settle::{Goal, Learning, Options, Settle, Shared, traffic};

/// The counter workload. `signed` allows negative additions.
#[derive(Debug)]
pub(super) struct Counter {
    options: Options,
    signed: bool,
    goal: Shared,
}

impl Counter {
    pub(super) fn build(given: &Json, signed: bool) -> Result<Arc<dyn Workload>, Error> {
        let name = if signed { "pn-counter" } else { "g-counter" };
        let goal = Arc::new(Mutex::new(Sums::default()));
        Ok(Arc::new(Counter { options: options(name, given)?, signed, goal }))
    }
}

const ON: &str = "pn-counter";

impl Workload for Counter {
    fn name(&self) -> &str {
        if self.signed { "pn-counter" } else { "g-counter" }
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["pn-counter.add", "pn-counter.read"]
    }

    fn generator(&self, _: &Setting) -> Box<dyn Generator> {
        let lowest = if self.signed { -5 } else { 0 };
        let delta = move |ctx: &mut Context| (lowest + ctx.rng.below((5 - lowest) as u64) as i64).into();
        let inner = traffic(ON, "add", delta);
        Box::new(Learning { inner, goal: self.goal.clone() })
    }

    fn finish(&self, setting: &Setting) -> Option<Box<dyn Generator>> {
        Settle::reads("pn-counter.last", self.options.settle, &self.goal, setting)
    }

    fn checks(&self, _: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        Ok(vec![Box::new(Settled::new(FinalSum, &["wrong-sum"]))])
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("add", 1), ("read", 1)]
    }
}

/// The possible counter values: all acknowledged additions plus any subset of the indeterminate ones.
#[derive(Clone, Debug)]
struct Sums {
    // Inclusive ranges, sorted and non-adjacent.
    ranges: Vec<(i64, i64)>,
}

impl Default for Sums {
    fn default() -> Self {
        Sums { ranges: vec![(0, 0)] }
    }
}

impl Sums {
    fn add(&mut self, delta: i64, outcome: Outcome) {
        let moved =
            self.ranges.iter().map(|(from, to)| (from.saturating_add(delta), to.saturating_add(delta)));
        let mut all: Vec<(i64, i64)> = match outcome {
            Outcome::Ok => moved.collect(),
            Outcome::Fail => return,
            Outcome::Info => moved.chain(self.ranges.iter().copied()).collect(),
        };
        all.sort_unstable();
        self.ranges.clear();
        for (from, to) in all {
            match self.ranges.last_mut() {
                Some(last) if from <= last.1.saturating_add(1) => last.1 = last.1.max(to),
                _ => self.ranges.push((from, to)),
            }
        }
    }

    fn has(&self, sum: i64) -> bool {
        self.ranges.iter().any(|(from, to)| (*from..=*to).contains(&sum))
    }
}

impl Goal for Sums {
    fn learn(&mut self, event: &Event) {
        let outcome = match event.kind {
            EventKind::Ok => Outcome::Ok,
            EventKind::Info => Outcome::Info,
            EventKind::Fail | EventKind::Invoke => return,
        };
        if &*event.f == "add" {
            self.add(event.value.as_int().unwrap_or_default(), outcome);
        }
    }

    fn is_met(&self, answer: &Value) -> bool {
        answer.as_int().is_some_and(|sum| self.has(sum))
    }
}

/// Judges the last read of every process that came after all additions.
#[derive(Clone, Copy, Debug)]
struct FinalSum;

impl Check for FinalSum {
    fn name(&self) -> &str {
        "final-sum"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let mut sums = Sums::default();
        for op in history.ops().filter(|op| op.f == "add") {
            sums.add(op.input.as_int().unwrap_or_default(), op.outcome);
        }
        let from = history.phase_start("final").unwrap_or(u64::MAX);
        let reads =
            history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok && op.start >= from);
        let last: BTreeMap<u32, (u32, i64)> =
            reads.filter_map(|op| Some((op.process, (op.index, op.output.as_int()?)))).collect();
        if last.is_empty() {
            return Verdict::unknown("final-sum", "no final read of the counter succeeded");
        }
        let wrong = last.iter().filter(|(_, (_, sum))| !sums.has(*sum)).map(|(process, (index, sum))| {
            let node = history.node_of(*process).unwrap_or("its node");
            let text =
                format!("#{index} read {sum} from {node} at the end, but the sum is {}.", told(&sums.ranges));
            anomaly("final-sum", "wrong-sum", text, vec![*index])
        });
        Verdict::from_anomalies("final-sum", few(wrong.collect()))
            .with("final_reads", json!(last.values().map(|(_, sum)| sum).collect::<Vec<_>>()))
            .with("acceptable", json!(sums.ranges))
    }
}

fn told(ranges: &[(i64, i64)]) -> String {
    let one = |(from, to): &(i64, i64)| if from == to { from.to_string() } else { format!("{from} to {to}") };
    ranges.iter().take(8).map(one).collect::<Vec<_>>().join(", or ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_may_have_been_added_widens_the_sum() {
        let mut sums = Sums::default();
        for (delta, outcome) in [(3, Outcome::Ok), (2, Outcome::Fail), (5, Outcome::Info), (1, Outcome::Info)]
        {
            sums.add(delta, outcome);
        }
        assert_eq!(sums.ranges, [(3, 4), (8, 9)]);
        sums.add(-4, Outcome::Info);
        assert_eq!(sums.ranges, [(-1, 0), (3, 5), (8, 9)]);
        assert!(sums.has(4) && !sums.has(6));
    }
}
