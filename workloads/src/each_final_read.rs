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
