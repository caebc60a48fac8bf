//! Limits in real time for the runs of a search. A run's own limits are in virtual time, which a program can hold up.

use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_engine::Stop;
use squall_reports::{RunOutcome, RunResult};

/// The reason with which a run is stopped when it takes too long.
pub(crate) const HUNG: &str = "the run did not end within its limit of real time and was stopped";
/// A run hangs if it takes this many times as long as similar ones.
pub(crate) const FACTOR: u32 = 10;
/// The shortest limit, which absorbs the pauses of a busy machine.
const SHORTEST: Duration = Duration::from_secs(10);
/// The time for work of unknown length, such as a first start, or removing faults and checking a stopped run.
const PATIENCE: Duration = Duration::from_secs(600);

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

/// Awaits a run, and raises its flag `own` when `leader` is raised or after `limit`. Fails if the run ignores the flag.
pub(crate) async fn within<T>(
    limit: Duration,
    leader: &Stop,
    own: &Stop,
    run: impl Future<Output = T>,
) -> anyhow::Result<T> {
    let watch = async {
        match tokio::time::timeout(limit, leader.stopped()).await {
            Ok(()) => own.stop(&leader.reason().unwrap_or_default()),
            Err(_) => own.stop(HUNG),
        }
        tokio::time::sleep(PATIENCE).await;
    };
    tokio::select! {
        biased;
        () = watch => anyhow::bail!("a run was stopped and has not ended {PATIENCE:?} later; check its nodes for remaining faults"),
        ended = run => Ok(ended),
    }
}

/// Turns the result of a run that was stopped for taking too long into an error. A violation stays one.
pub(crate) fn mark_if_hung(run: &mut RunResult, own: &Stop) {
    if own.reason().as_deref() == Some(HUNG) && run.hash.is_none() && run.outcome != RunOutcome::Fail {
        (run.outcome, run.reason) = (RunOutcome::Error, HUNG.to_owned());
        run.valid = run.valid.max(squall_checkers::Valid::Unknown);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_run_is_stopped_at_its_limit_or_with_its_leader() {
        let (leader, own) = (Stop::default(), Stop::default());
        within(Duration::from_millis(1), &leader, &own, own.stopped()).await.unwrap();
        assert_eq!((own.reason().as_deref(), leader.is_stopped()), (Some(HUNG), false));

        let own = Stop::default();
        leader.stop("interrupted");
        within(Duration::MAX, &leader, &own, own.stopped()).await.unwrap();
        assert_eq!(own.reason().as_deref(), Some("interrupted"));
    }
}
