//! Runs branches of a stored run, several at a time, and says which of them have its anomaly.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use squall_campaign::campaign::RunPlan;
use squall_campaign::run::Job;
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_history::History;
use squall_reports::{Rate, RunOutcome, RunResult};
use squall_simulated::internal::Snapshots;
use tokio::task::JoinSet;

use super::properties::Violated;
use crate::deadline::{Pace, mark_if_hung, within};
use crate::slots::Slots;
use crate::stored::{Finding, Stored, findings};

/// How much may be spent on the runs near a failure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget {
    /// The number of runs from which a failure's rate is computed.
    pub runs: u32,
    /// No run starts after this time.
    pub time: Duration,
    /// Runs at a time.
    pub parallel: usize,
    /// How long the failed run takes alone.
    pub pace: Pace,
}

/// How a branch compares with the failed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// It has one of the same anomalies.
    Same,
    /// It fails in another way.
    Other,
    Passed,
    /// It has no verdict.
    Undecided,
}

impl Ending {
    pub fn of(result: &RunResult, goal: &BTreeSet<Finding>) -> Ending {
        match result.outcome {
            _ if !findings(result).is_disjoint(goal) => Ending::Same,
            RunOutcome::Fail => Ending::Other,
            RunOutcome::Pass => Ending::Passed,
            RunOutcome::Unknown | RunOutcome::Error => Ending::Undecided,
        }
    }
}

/// A branch that has ended.
#[derive(Debug)]
pub(super) struct Tried {
    /// When it branched, in nanoseconds by the history's clock.
    pub at: u64,
    pub plan: RunPlan,
    pub ending: Ending,
    /// Why it may lack the anomaly although the bug is still there.
    pub doubt: Option<String>,
}

impl Tried {
    pub fn count_in(&self, rate: &mut Rate) {
        rate.runs += 1;
        rate.failed += u32::from(self.ending == Ending::Same);
        rate.undecided += u32::from(self.doubt.is_some());
    }
}

fn doubt(result: &RunResult, ending: Ending, unevaluated: Option<String>) -> Option<String> {
    match (ending, result.liveness.recovered) {
        (Ending::Same, _) => None,
        (Ending::Undecided, _) | (Ending::Other, None) => Some(result.reason.clone()),
        (_, Some(false)) => Some("the cluster did not recover".to_owned()),
        _ => unevaluated
            .map(|name| format!("`{name}` was not evaluated; the test or the program must still assert it")),
    }
}

/// Runs branches of one stored run.
pub(super) struct Brancher<'a> {
    registry: &'a Registry,
    plan: RunPlan,
    goal: BTreeSet<Finding>,
    violated: Violated,
    pace: Pace,
    /// Faults without a proven effect in the failed run, such as a wrong clock that the program never reads. If branches
    /// had to prove them, none of a fixed program would have a verdict.
    unproven: Vec<String>,
    origin: u64,
    slots: Slots,
    parallel: usize,
    stop: Stop,
    /// No run starts after this moment.
    pub deadline: Instant,
    /// The number of branches that were started, which is also the latest seed.
    pub started: u32,
}

impl<'a> Brancher<'a> {
    /// Branches run in folders below `scratch`, which are removed again.
    pub fn new(
        registry: &'a Registry,
        stored: &Stored,
        history: &History,
        scratch: &Path,
        budget: &Budget,
        stop: &Stop,
    ) -> Self {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let crowding = budget.parallel.div_ceil(processors) as u32;
        Brancher {
            violated: Violated::of(history, &stored.findings()),
            pace: Pace(budget.pace.0.map(|alone| alone * crowding)),
            registry,
            plan: stored.plan.clone(),
            goal: stored.findings(),
            unproven: stored.unproven_faults(),
            origin: origin(history),
            slots: Slots::new(scratch),
            parallel: budget.parallel.max(1),
            stop: stop.clone(),
            deadline: deadline(budget.time),
            started: 0,
        }
    }

    pub fn is_over(&self) -> bool {
        self.stop.is_stopped() || Instant::now() >= self.deadline
    }

    /// Runs a branch at each of `times` until `enough` returns true for one, or the time is up. Branches that have
    /// started by then are still passed to `enough`, because dropping the slow ones would bias the rates.
    pub async fn run(
        &mut self,
        times: impl IntoIterator<Item = u64>,
        mut enough: impl FnMut(Tried) -> bool,
    ) -> anyhow::Result<()> {
        let (mut times, mut running, mut done) = (times.into_iter(), JoinSet::new(), false);
        loop {
            while running.len() < self.parallel && !done && !self.is_over() {
                let Some(at) = times.next() else { break };
                let (plan, snapshots) = (self.branch(at), self.slots.take()?);
                let job = self.job(&plan, &snapshots)?;
                let (stop, violated, limit) =
                    (self.stop.clone(), self.violated.clone(), self.pace.limit(&plan, true));
                running.spawn(async move {
                    let (begun, own) = (Instant::now(), Stop::default());
                    let run = job.for_result_and(own.clone(), move |dir, _| violated.unevaluated(dir));
                    let (mut result, unevaluated) = within(limit, &stop, &own, run).await??;
                    mark_if_hung(&mut result, &own);
                    anyhow::Ok((at, plan, result, unevaluated, snapshots, begun.elapsed()))
                });
            }
            let Some(ended) = running.join_next().await else { return Ok(()) };
            let (at, plan, result, unevaluated, snapshots, took) = ended??;
            self.slots.give_back(snapshots, &result)?;
            self.pace.add(&result, took);
            let ending = Ending::of(&result, &self.goal);
            done |= enough(Tried { at, plan, ending, doubt: doubt(&result, ending, unevaluated) });
        }
    }

    /// Repeats the stored run through snapshots, and stops using them unless it has `hash`, which the present
    /// programs give from the start.
    pub async fn check_snapshots(&mut self, hash: Option<&String>) -> anyhow::Result<()> {
        let (snapshots, own, begun) = (self.slots.take()?, Stop::default(), Instant::now());
        let run = self.job(&self.plan, &snapshots)?.for_result(own.clone());
        let result = within(self.pace.limit(&self.plan, true), &self.stop, &own, run).await??;
        self.pace.add(&result, begun.elapsed());
        self.slots.give_back(snapshots, &result)?;
        if result.hash.is_none() || result.hash.as_ref() != hash {
            self.slots.turn_off();
        }
        Ok(())
    }

    /// How often a snapshot was restored.
    pub fn restored(&self) -> u32 {
        self.slots.restored()
    }

    fn branch(&mut self, at: u64) -> RunPlan {
        self.started += 1;
        // Plans keep microseconds.
        let since_start = Duration::from_micros(if at == 0 { 0 } else { (self.origin + at) / 1000 });
        // A stored run may itself be a branch from this time, with a seed of an earlier search.
        let earlier = self.plan.simulation().branches.iter().fold(0, |sum, it| it.seed.wrapping_add(sum));
        self.plan.branched(since_start, earlier.wrapping_add(self.started.into()))
    }

    fn job(&self, plan: &RunPlan, snapshots: &Snapshots) -> anyhow::Result<Job> {
        let provider = plan.provider.make().map_err(Refused::from)?;
        let job = Job::new(self.registry, plan, false, snapshots.run_folder(), provider)?;
        Ok(job.with_optional_faults(&self.unproven).with_snapshots(snapshots.clone()))
    }
}

/// The moment `time` from now, or one far away if there is no such moment.
pub(crate) fn deadline(time: Duration) -> Instant {
    Instant::now() + time.min(Duration::from_secs(u32::MAX.into()))
}

/// Nanoseconds from the start of the simulation to time 0 of its history.
pub(crate) fn origin(history: &History) -> u64 {
    history.run.as_deref().map_or(0, |header| squall_simulated::origin(header.started_unix_nanos))
}
