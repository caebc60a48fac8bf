//! Compares replicas at the end of a run, by judging each final read of a key as if it were the only one.
//!
//! A check that allows stale reads forgives a read if a later one is complete. After the cluster has settled, that
//! would hide a replica that lacks data for good.

use std::collections::BTreeMap;

use squall_checkers::run::check_part;
use squall_checkers::{Budget, Check, Valid, Verdict};
use squall_history::{History, Outcome, Value};

/// Runs a check once for the first final read of every key, once for the second, and so on.
pub(crate) struct EachFinalRead<C>(pub C);

impl<C: Check> Check for EachFinalRead<C> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let whole = self.0.check(history, budget);
        let Some(begun) = history.phase_start("final").filter(|_| whole.valid != Valid::No) else {
            return whole;
        };
        let mut counts: BTreeMap<&Value, usize> = BTreeMap::new();
        let mut ranks = BTreeMap::new();
        for op in history.ops().filter(|op| op.start >= begun && op.outcome == Outcome::Ok) {
            let count = counts.entry(op.key).or_default();
            ranks.insert(op.index, *count);
            *count += 1;
        }
        let only = |rank| {
            check_part(&self.0, history, budget, |op| ranks.get(&op.index).is_none_or(|its| *its == rank))
        };
        let most = counts.into_values().max().unwrap_or(0);
        (0..most).map(only).find(|verdict| verdict.valid == Valid::No).unwrap_or(whole)
    }
}

#[cfg(test)]
mod tests {
    use squall_checkers::workload::set_full::SetFull;
    use squall_history::{Builder, Event, EventKind, Order, Phase};

    use super::*;

    /// Whether a history is valid in which 7 is added, a read in the main phase lacks it, and these final reads follow.
    fn judged(check: &dyn Check, finals: [&[i64]; 3]) -> Valid {
        let mut builder = Builder::new(Order::ByTime);
        let list = |all: &[i64]| Value::list(all.iter().map(|n| Value::Int(*n)).collect::<Vec<_>>());
        let reads = [&[][..]].into_iter().chain(finals).map(|all| ("read", Value::Nil, list(all)));
        for (process, (f, input, output)) in (0..).zip([("add", 7.into(), 7.into())].into_iter().chain(reads))
        {
            for (kind, after, value) in [(EventKind::Invoke, 1, input), (EventKind::Ok, 2, output)] {
                let (f, key, time) = (f.into(), 1.into(), u64::from(process) * 10 + after);
                builder
                    .push(Event { kind, process, time, intended: time, f, key, value, meta: None })
                    .unwrap();
            }
        }
        builder.history_mut().phases.push(Phase { time: 20, name: "final".into() });
        check.check(&builder.finish().unwrap(), &Budget::default()).valid
    }

    #[test]
    fn a_complete_replica_does_not_hide_an_incomplete_one() {
        let plain = SetFull { linearizable: false };
        assert_eq!(judged(&EachFinalRead(plain), [&[7], &[7], &[7]]), Valid::Yes);
        for finals in [[&[][..], &[7], &[7]], [&[7], &[], &[7]]] {
            assert_eq!(judged(&plain, finals), Valid::Yes);
            assert_eq!(judged(&EachFinalRead(plain), finals), Valid::No);
        }
    }
}
