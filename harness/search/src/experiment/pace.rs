//! Limits in real time for the runs of a search. A run's own limits are in virtual time, which a program can hold up.

use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_reports::{RunOutcome, RunResult};

/// A run hangs if it takes this many times as long as similar ones.
pub(crate) const FACTOR: u32 = 10;
/// The shortest limit, which absorbs the pauses of a busy machine.
const SHORTEST: Duration = Duration::from_secs(10);
/// The time for work of unknown length, such as a first start, or removing faults and checking a stopped run.
pub(super) const PATIENCE: Duration = Duration::from_secs(600);

/// The real time of the slowest among similar runs, if one has ended.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace(pub Option<Duration>);

impl Pace {
    /// Learns from a run. A broken one may have ended long before a whole run would.
    pub fn add(&mut self, run: &RunResult, took: Duration) {
        if run.outcome != RunOutcome::Error {
            self.0 = self.0.max(Some(took));
        }
    }

    /// The limit for a run of `plan`.
    pub fn limit(self, plan: &RunPlan, deterministic: bool) -> Duration {
        let load = plan.warm_up + plan.time_limit;
        let usual = match self.0 {
            Some(slowest) => slowest.saturating_mul(FACTOR).max(SHORTEST),
            None => PATIENCE + load * FACTOR,
        };
        // In real time a run needs as long as its plan says, however fast the others were.
        if deterministic { usual } else { usual + load + plan.ready_limit + plan.recovery_limit }
    }
}
