//! Runs branches of a stored run, several at a time, and says which of them have its anomaly.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_history::History;
use squall_reports::{Rate, RunOutcome, RunResult};
use squall_simulated::internal::TraceLevel;

use super::blind::Sight;
use crate::experiment::{FailureId, Lab, Pace, Plans, RequiredFaults, Runner, Trial, branch, deadline};
use crate::run::stored::Stored;
use crate::run::times::origin;

/// How much may be spent on the runs near a failure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NearbyLimits {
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
    /// It has one of the same signatures.
    Same,
    /// It fails in another way.
    Other,
    Passed,
    /// It has no verdict.
    Undecided,
}

impl Ending {
    fn of(Trial { result, failure, .. }: &Trial) -> Ending {
        match result.outcome {
            _ if failure.is_some() => Ending::Same,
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
    pub has_hung: bool,
    /// Whether a kind of fault that must have an effect had none.
    pub is_unharmed: bool,
    /// Why it may lack the anomaly although the bug is still there.
    pub doubt: Option<String>,
}

impl Tried {
    fn of(at: u64, trial: Trial, blindness: Option<String>, sight: &Sight, optional: &[String]) -> Tried {
        let required = Vec::from_iter(trial.plan.kinds().into_iter().filter(|it| !optional.contains(it)));
        let is_proven = |kind: &String| {
            trial.result.faults.iter().any(|it| it.kind == *kind && it.effective == Some(true))
        };
        let is_unharmed = !required.iter().all(is_proven) && trial.result.outcome != RunOutcome::Error;
        let is_enough = trial.failure.is_none() && !is_unharmed && sight.is_enough(&trial.result);
        let ending = if is_enough { Ending::Passed } else { Ending::of(&trial) };
        let has_hung = trial.has_hung && ending == Ending::Undecided;
        Tried {
            at,
            ending,
            has_hung,
            is_unharmed,
            doubt: doubt(&trial.result, ending, blindness),
            plan: trial.plan,
        }
    }

    pub fn count_in(&self, rate: &mut Rate) {
        rate.runs += 1;
        rate.failed += u32::from(self.ending == Ending::Same);
        rate.undecided += u32::from(self.doubt.is_some());
    }
}

fn doubt(result: &RunResult, ending: Ending, blindness: Option<String>) -> Option<String> {
    match (ending, result.liveness.recovered) {
        (Ending::Same, _) => None,
        (Ending::Undecided, _) | (Ending::Other, None) => Some(result.reason.clone()),
        (_, Some(false)) => Some("the cluster did not recover".to_owned()),
        _ => blindness,
    }
}

/// Runs branches of one stored run.
pub(super) struct Brancher<'a> {
    pub lab: Lab<'a>,
    /// Those of all runs so far.
    pub warnings: BTreeSet<String>,
    plan: RunPlan,
    sight: Sight,
    /// The kinds of fault that need no proven effect in any run, and those that need none in branches.
    unproven: Vec<String>,
    optional: Vec<String>,
    origin: u64,
    /// The number of branches that were started.
    started: u64,
}

impl<'a> Brancher<'a> {
    /// Branches run in folders below `scratch`, which are removed again.
    pub fn new(
        registry: &'a Registry,
        stored: &Stored,
        history: &History,
        scratch: &Path,
        budget: &NearbyLimits,
        stop: &Stop,
    ) -> Result<Self, Refused> {
        let mut lab =
            Lab::new(Runner::of(registry, &stored.plan, stop)?, FailureId::any_effect(stored), scratch)?;
        // A fault may have had no proven effect in the failed run, such as a wrong clock that the program never reads. If branches
        // had to prove it, none of a fixed program would have a verdict.
        lab.runner.required_faults = RequiredFaults::AllBut(stored.unproven_faults());
        lab.runner.trace = TraceLevel::Nothing;
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let crowding = budget.parallel.div_ceil(processors) as u32;
        (lab.pace, lab.parallel) =
            (Pace(budget.pace.0.map(|alone| alone * crowding)), budget.parallel.max(1));
        lab.allow_until(Some(deadline(budget.time)));
        Ok(Brancher {
            lab,
            warnings: BTreeSet::new(),
            plan: stored.plan.clone(),
            sight: Sight::of(stored, history),
            origin: origin(history),
            started: 0,
            unproven: stored.unproven_faults(),
            optional: stored.unproven_faults(),
        })
    }

    /// Lets branches count although these kinds of fault have no effect in them.
    pub fn excuse(&mut self, kinds: Vec<String>) {
        if !kinds.is_empty() {
            self.sight = self.sight.clone().for_other_faults();
        }
        self.optional.extend(kinds);
        self.lab.runner.required_faults = RequiredFaults::AllBut(self.optional.clone());
    }

    /// Runs a branch at each of `times` until `enough` returns true for one, or the budget is spent.
    pub async fn run(
        &mut self,
        times: impl IntoIterator<Item = u64>,
        mut enough: impl FnMut(Tried) -> bool,
    ) -> anyhow::Result<()> {
        let plans = times.into_iter().map(|at| {
            self.started += 1;
            // Plans keep microseconds.
            let since_start = Duration::from_micros(if at == 0 { 0 } else { (self.origin + at) / 1000 });
            (at, branch(&self.plan, &self.plan, since_start, self.started))
        });
        let sight = self.sight.clone();
        let count = |at, trial: Trial, blindness| {
            self.warnings.extend(trial.result.warnings.iter().cloned());
            enough(Tried::of(at, trial, blindness, &self.sight, &self.optional))
        };
        self.lab.stream(plans, Plans::Same, move |dir| sight.doubt(dir), count).await
    }

    /// Runs other plans than the stored one. [`Tried::at`] is a plan's index, and the results are in that order.
    pub async fn others(
        &mut self,
        plans: impl IntoIterator<Item = RunPlan>,
        sight: &Sight,
    ) -> anyhow::Result<Vec<Tried>> {
        // These can take far longer than the stored run, and must not be taken for hung.
        self.lab.pace = Pace::default();
        let (mut all, own) = (Vec::new(), sight.clone());
        let count = |nth, trial: Trial, blindness| {
            self.warnings.extend(trial.result.warnings.iter().cloned());
            all.push(Tried::of(nth, trial, blindness, sight, &self.unproven));
            false
        };
        self.lab.stream((0..).zip(plans), Plans::Different, move |dir| own.doubt(dir), count).await?;
        all.sort_by_key(|it| it.at);
        Ok(all)
    }

    /// Stops using snapshots if they change the stored run, which has `hash` with the present programs.
    pub async fn check_snapshots(&mut self, hash: Option<&String>) -> anyhow::Result<()> {
        self.lab.repeat(&self.plan, hash).await.map(drop)
    }
}
