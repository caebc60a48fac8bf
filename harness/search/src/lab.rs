//! Runs variants of a deterministic failure, several at a time, and says which of them still show it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_campaign::run::Job;
use squall_checkers::run::Properties;
use squall_checkers::{Check as _, Valid};
use squall_cluster::Provider;
use squall_engine::{Progress, Stop};
use squall_history::History;
use squall_reports::internal::Sample;
use squall_reports::{RunOutcome, RunResult};
use squall_simulated::internal::Testimony;
use tokio::task::JoinSet;

use crate::deadline::{HUNG, Pace, mark_if_hung, within};
use crate::explain::siblings::{Siblings, stuck, traits};
use crate::hunt::signature::{Symptom, symptoms};
use crate::hunt::sometimes::Sometimes;
use crate::replay::origin;
use crate::slots::{Slots, scratch_name};
use crate::stored::{findings, history};

/// A variant that has run.
#[derive(Clone)]
pub(crate) struct Trial {
    pub plan: RunPlan,
    pub result: RunResult,
    /// Its log, if it shows the failure.
    pub failure: Option<Arc<History>>,
    /// The waits on connections with which it ends, and when they began.
    pub stuck: BTreeMap<u64, u64>,
}

/// A variant that shows the failure.
#[derive(Clone)]
pub(crate) struct Failure {
    pub plan: RunPlan,
    pub result: RunResult,
    pub history: Arc<History>,
}

impl Trial {
    pub fn into_failure(self) -> Option<Failure> {
        Some(Failure { history: self.failure?, plan: self.plan, result: self.result })
    }
}

impl Failure {
    /// `plan`, which is the same as this run until `at` by the history's clock, with other timings from there.
    pub fn branch(&self, plan: &RunPlan, at: u64, number: u64) -> RunPlan {
        let earlier = self.plan.simulation().branches.iter().fold(0, |sum, it| it.seed.wrapping_add(sum));
        plan.branched(
            Duration::from_millis((origin(&self.history) + at) / 1_000_000),
            earlier.wrapping_add(number),
        )
    }
}

/// What runs have in common, which decides at which snapshots they begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Plans {
    /// They differ only in their branches and the faults that they leave out.
    Same,
    /// They share at most the start of their cluster.
    Different,
    /// They use no snapshots.
    Whole,
}

/// The symptoms of the run in `dir`, whether or not its campaign expects them.
pub(crate) fn shown(dir: &Path, result: &RunResult) -> Vec<Symptom> {
    match findings(result).is_empty() {
        true => Vec::new(),
        false => symptoms(dir, &RunResult { outcome: RunOutcome::Fail, ..result.clone() }),
    }
}

/// The setting of the experiments on one failure.
pub(crate) struct Lab<'a> {
    pub registry: &'a Registry,
    pub provider: Arc<dyn Provider>,
    /// The signatures that a run must all have to show the failure.
    pub wanted: Vec<String>,
    /// The waits with which it must also end.
    pub wanted_waits: BTreeSet<u64>,
    pub parallel: usize,
    pub pace: Pace,
    pub stop: Stop,
    /// No run starts after this moment.
    pub deadline: Option<Instant>,
    /// What the runs so far have in common.
    pub siblings: Siblings,
    pub runs: u32,
    /// The error of the first run, for as long as every run has ended in a harness error.
    pub broken: Option<String>,
    /// The checks that have shown the failure.
    checks: BTreeSet<String>,
    scratch: PathBuf,
    slots: Slots,
}

impl<'a> Lab<'a> {
    /// Runs take place below `scratch`, an existing folder, and leave nothing there.
    pub fn new(
        registry: &'a Registry,
        provider: Arc<dyn Provider>,
        wanted: Vec<String>,
        scratch: &Path,
        stop: &Stop,
    ) -> Lab<'a> {
        Lab {
            registry,
            provider,
            wanted,
            wanted_waits: BTreeSet::new(),
            parallel: 1,
            pace: Pace::default(),
            stop: stop.clone(),
            deadline: None,
            siblings: Siblings::default(),
            runs: 0,
            broken: None,
            checks: BTreeSet::new(),
            scratch: scratch.to_owned(),
            slots: Slots::new(scratch),
        }
    }

    pub fn is_over(&self) -> bool {
        self.stop.is_stopped() || self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// How often a snapshot was restored.
    pub fn restored(&self) -> u32 {
        self.slots.restored()
    }

    /// Whether runs can branch and leave faults out.
    pub fn simulates(&self) -> bool {
        self.provider.runs_in_simulator() && self.provider.name() == squall_simulated::PROVIDER
    }

    /// Runs a stored run's plan again. If that has another hash than `stored` only because of snapshots, they are not
    /// used any more.
    pub async fn repeat(&mut self, plan: &RunPlan, stored: Option<&String>) -> anyhow::Result<Option<Trial>> {
        let Some(first) = self.together(vec![plan.clone()], Plans::Same).await?.pop() else {
            return Ok(None);
        };
        if first.result.hash.as_ref() == stored || !self.simulates() {
            return Ok(Some(first));
        }
        let plain = self.together(vec![plan.clone()], Plans::Whole).await?.pop();
        if plain.as_ref().is_some_and(|plain| plain.result.hash != first.result.hash) {
            self.slots.turn_off();
        }
        Ok(plain)
    }

    /// The first of these plans that shows the failure, with its place. Later ones may not be run.
    pub async fn first(
        &mut self,
        plans: &[RunPlan],
        kind: Plans,
    ) -> anyhow::Result<Option<(usize, Failure)>> {
        for (batch, number) in plans.chunks(self.parallel).zip((0..).step_by(self.parallel)) {
            let trials = self.together(batch.to_vec(), kind).await?.into_iter().zip(number..);
            if let Some(found) =
                trials.filter_map(|(trial, place)| Some((place, trial.into_failure()?))).next()
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Adds to `sample` how many of these variants of one plan show the failure, of those that could have.
    pub async fn count(&mut self, plans: &[RunPlan], sample: &mut Sample) -> anyhow::Result<()> {
        for batch in plans.chunks(self.parallel) {
            for trial in self.together(batch.to_vec(), Plans::Same).await? {
                sample.failed += u32::from(trial.failure.is_some());
                sample.runs += u32::from(trial.failure.is_some() || self.is_decided(&trial.result));
            }
        }
        Ok(())
    }

    /// Runs all plans at once. Returns nothing if the time is up, or if they were interrupted.
    pub async fn together(&mut self, plans: Vec<RunPlan>, kind: Plans) -> anyhow::Result<Vec<Trial>> {
        if self.is_over() {
            return Ok(Vec::new());
        }
        let mut running = JoinSet::new();
        for (place, plan) in plans.into_iter().enumerate() {
            let snapshots = match kind {
                Plans::Same if self.simulates() => Some(self.slots.take()?),
                Plans::Different => self.slots.take_for_start(&plan)?,
                _ => None,
            };
            let dir = snapshots.as_ref().map_or_else(|| scratch_name(&self.scratch), |it| it.run_folder());
            let job = self.job(&plan, dir)?.with_testimony(Testimony::Cheap);
            let job = snapshots.iter().fold(job, |job, it| job.with_snapshots(it.clone()));
            let (wanted, stop, limit) =
                (self.wanted.clone(), self.stop.clone(), self.pace.limit(&plan, true));
            let waits = self.wanted_waits.clone();
            let look = move |dir: &Path, result: &RunResult| {
                let (shown, stuck) = (shown(dir, result), stuck(dir));
                let shows = wanted.iter().all(|wanted| shown.iter().any(|it| it.signature == *wanted))
                    && waits.iter().all(|wait| stuck.contains_key(wait));
                let has_held = result.valid == Valid::Unknown && Sometimes::of(dir, result).have_others_held;
                (shows.then(|| history(dir).ok().map(Arc::new)).flatten(), traits(dir), has_held, stuck)
            };
            running.spawn(async move {
                let (begun, own) = (Instant::now(), Stop::default());
                let (mut result, (failure, traits, has_held, stuck)) =
                    within(limit, &stop, &own, job.for_result_and(own.clone(), look)).await??;
                mark_if_hung(&mut result, &own);
                // A small run seldom makes every `sometimes` true, and has judged the other properties all the same.
                if let Some(check) = result.checks.get_mut(Properties::default().name()).filter(|_| has_held)
                {
                    check.valid = Valid::Yes;
                }
                anyhow::Ok((
                    place,
                    Trial { plan, result, failure, stuck },
                    traits,
                    snapshots,
                    begun.elapsed(),
                ))
            });
        }
        let mut ended = running.join_all().await.into_iter().collect::<anyhow::Result<Vec<_>>>()?;
        ended.sort_by_key(|(place, ..)| *place);
        let mut trials = Vec::new();
        for (_, trial, traits, snapshots, took) in ended {
            snapshots.map(|it| self.slots.give_back(it, &trial.result)).transpose()?;
            self.enter(&trial, traits.as_ref(), took);
            trials.push(trial);
        }
        Ok(if self.stop.is_stopped() { Vec::new() } else { trials })
    }

    fn enter(
        &mut self,
        Trial { result, failure, .. }: &Trial,
        traits: Option<&BTreeSet<u64>>,
        took: Duration,
    ) {
        self.runs += 1;
        self.pace.add(result, took);
        // A hang depends on the seed, so it is no sign that all runs will break.
        if result.outcome != RunOutcome::Error || result.reason == HUNG {
            self.broken = None;
        } else if self.runs == 1 {
            self.broken = Some(result.reason.clone());
        }
        if failure.is_some() {
            self.add_checks(result);
        }
        let Some(traits) = traits else { return };
        if failure.is_some() {
            self.siblings.failing.add(traits);
        } else if self.is_decided(result) && findings(result).is_empty() {
            self.siblings.passing.add(traits);
        }
    }

    /// Notes the checks that show the failure in this run.
    pub fn add_checks(&mut self, result: &RunResult) {
        self.checks.extend(findings(result).into_iter().map(|(check, _)| check));
    }

    /// Whether a run was checked far enough to have shown the failure. A small run is `unknown` as a whole, because it has
    /// too few operations to vouch for the system.
    pub fn is_decided(&self, result: &RunResult) -> bool {
        let has_decided = |name| result.checks.get(name).is_some_and(|check| check.valid != Valid::Unknown);
        let mut checks = self.checks.iter().filter(|name| result.checks.contains_key(*name)).peekable();
        result.outcome != RunOutcome::Error
            && (result.valid != Valid::Unknown || checks.peek().is_some() && checks.all(has_decided))
    }

    /// A name for a folder that the caller removes.
    pub fn scratch_folder(&self) -> PathBuf {
        scratch_name(&self.scratch)
    }

    fn job(&self, plan: &RunPlan, dir: PathBuf) -> anyhow::Result<Job> {
        Ok(Job::new(self.registry, plan, false, dir, self.provider.clone())?.with_any_faults())
    }

    /// Runs a plan from its start into the new folder `dir`, with its report and all that the simulator sees.
    pub async fn keep(&mut self, plan: &RunPlan, dir: PathBuf) -> anyhow::Result<RunResult> {
        let (job, own) = (self.job(plan, dir)?.with_testimony(Testimony::Everything), Stop::default());
        within(Pace::default().limit(plan, true), &self.stop, &own, job.run(own.clone(), Progress::default()))
            .await
    }
}
