//! Lost writes under models that allow stale reads.
//!
//! Such a model can place a final read before all writes, so a store that forgets everything would satisfy it. Instead, the
//! cluster gets time to converge, and its final reads must then show what it has acknowledged.

mod accesses;
mod losses;
#[cfg(test)]
mod tests;

use std::time::Duration;

use squall_checkers::consistency::model;
use squall_checkers::run::check_part;
use squall_checkers::{Budget, Check, Valid, Verdict};
use squall_history::History;

use crate::common::at_least;
pub(crate) use losses::Losses;

const SETTLE: Duration = Duration::from_secs(10);
const HASTY: &str = "the final reads lack acknowledged writes, but this run gave the replicas no time to catch up; run the test again";

/// The wait before the final reads. There is none if the model itself forbids stale reads.
pub(crate) fn settle(consistency: &str) -> Duration {
    let is_fresh =
        at_least(consistency, "linearizable") || at_least(consistency, "strong-snapshot-isolation");
    if is_fresh || model(consistency).is_none() && consistency != "strongest" {
        Duration::ZERO
    } else {
        SETTLE
    }
}

/// Judges the final reads, given when they began. A stored run may lack the wait before them, and then cannot prove a loss.
fn after_rest(name: &str, history: &History, judge: impl FnOnce(u64) -> Verdict) -> Verdict {
    let Some(begun) = history.phase_start("final") else { return Verdict::valid(name) };
    let verdict = judge(begun);
    if verdict.valid == Valid::No && is_hasty(history, SETTLE) {
        Verdict::unknown(name, HASTY)
    } else {
        verdict
    }
}

/// Whether a run has waited less than `settle` before its final reads.
fn is_hasty(history: &History, settle: Duration) -> bool {
    history.phase_start("final").is_some_and(|begun| {
        let starts = history.ops().map(|op| op.start).filter(|start| *start < begun);
        let busy_until = starts.chain(history.phase_start("recovered")).max().unwrap_or(0);
        Duration::from_nanos(begun.saturating_sub(busy_until)) < settle
    })
}

/// A check whose anomaly `lost` counts only if the run has waited so long before its final reads.
pub(crate) struct LostAfter<C>(pub C, pub Duration);

impl<C: Check> Check for LostAfter<C> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let mut verdict = self.0.check(history, budget);
        if verdict.valid == Valid::No && is_hasty(history, self.1) {
            verdict.anomalies.retain(|it| it.kind != "lost");
            if verdict.anomalies.is_empty() {
                return Verdict::unknown(self.name(), HASTY);
            }
        }
        verdict
    }
}

/// Runs a check that demands fresh reads, on a history without any `read` but the final ones.
pub(crate) struct AtRest<C>(pub C);

impl<C: Check> Check for AtRest<C> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        after_rest(self.name(), history, |begun| {
            check_part(&self.0, history, budget, |op| op.f != "read" || op.start >= begun)
        })
    }
}
