//! Runs variants of a deterministic failure, several at a time, and says which of them still show it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_campaign::Refused;
use squall_campaign::campaign::RunPlan;
use squall_campaign::internal::Scratch;
use squall_checkers::run::Properties;
use squall_checkers::{Check as _, Valid};
use squall_history::History;
use squall_reports::internal::Sample;
use squall_reports::{RunOutcome, RunResult};
use squall_simulated::internal::{Recording, TraceLevel};
use tokio::task::JoinSet;

use super::slots::scratch_name;
use super::{Budget, Ended, Failure, FailureId, Pace, Place, Runner, Slots};
use crate::run::siblings::{Siblings, stuck, traits};
use crate::run::sometimes::Sometimes;
use crate::run::stored::{findings, history};

/// A variant that has run.
#[derive(Clone)]
pub(crate) struct Trial {
    pub plan: RunPlan,
    pub result: RunResult,
    pub has_hung: bool,
    /// Its log, if it shows the failure.
    pub failure: Option<Arc<History>>,
    /// The waits on connections with which it ends, and when they began.
    pub stuck: BTreeMap<u64, u64>,
}

impl Trial {
    pub fn into_failure(self) -> Option<Failure> {
        Some(Failure { history: self.failure?, plan: self.plan, result: self.result })
    }
}

/// What is read from the folder of every variant.
struct Reading {
    failure: Option<Arc<History>>,
    traits: Option<BTreeSet<u64>>,
    stuck: BTreeMap<u64, u64>,
    have_others_held: bool,
}

impl Reading {
    fn of(dir: &Path, result: &RunResult, wanted: &FailureId) -> Reading {
        Reading {
            failure: wanted.is_in(dir, result).then(|| history(dir).ok().map(Arc::new)).flatten(),
            traits: traits(dir),
            stuck: stuck(dir),
            have_others_held: result.valid == Valid::Unknown && Sometimes::of(dir, result).have_others_held,
        }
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

/// The setting of the experiments on one failure.
pub(crate) struct Lab<'a> {
    pub runner: Runner<'a>,
    pub wanted: FailureId,
    pub parallel: usize,
    pub pace: Pace,
    pub budget: Budget,
    /// The processor time of all its runs.
    pub spent: Duration,
    /// The processor time of the cheapest run so far.
    cheapest: Option<Duration>,
    /// What the runs so far have in common.
    pub siblings: Siblings,
    pub runs: u32,
    /// The error of the first run, for as long as every run has ended in a harness error.
    pub broken: Option<String>,
    /// The checks that have shown the failure.
    checks: BTreeSet<String>,
    slots: Slots,
    /// It comes last, so that the snapshots end before their folder is removed.
    scratch: Scratch,
}

impl<'a> Lab<'a> {
    /// Runs take place below the folder `parent`, and leave nothing there.
    pub fn new(runner: Runner<'a>, wanted: FailureId, parent: &Path) -> Result<Lab<'a>, Refused> {
        let scratch = std::fs::create_dir_all(parent).and_then(|()| Scratch::create(scratch_name(parent)));
        let scratch =
            scratch.map_err(|e| Refused(format!("no folder can be created in {}: {e}", parent.display())))?;
        Ok(Lab {
            runner: Runner { trace: TraceLevel::Cheap, ..runner },
            wanted,
            parallel: 1,
            pace: Pace::default(),
            budget: Budget::default(),
            spent: Duration::ZERO,
            cheapest: None,
            siblings: Siblings::default(),
            runs: 0,
            broken: None,
            checks: BTreeSet::new(),
            slots: Slots::new(scratch.path()),
            scratch,
        })
    }

    /// Gives the next experiments the time of the lab's processors until `deadline`, or all that they need.
    pub fn allow_until(&mut self, deadline: Option<Instant>) {
        self.budget = deadline.map(|it| Budget::until(it, self.parallel)).unwrap_or_default();
    }

    pub fn is_over(&self) -> bool {
        !self.affords(1)
    }

    fn affords(&self, runs: usize) -> bool {
        !self.runner.stop.is_stopped() && self.budget.allows(self.cheapest.unwrap_or_default() * runs as u32)
    }

    /// How often a snapshot was restored.
    pub fn restored(&self) -> u32 {
        self.slots.restored()
    }

    /// Whether runs can branch and leave faults out.
    pub fn simulates(&self) -> bool {
        self.runner.provider.runs_in_simulator() && self.runner.provider.name() == squall_simulated::PROVIDER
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
        if plain.as_ref().is_none_or(|plain| plain.result.hash != first.result.hash) {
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

    /// Runs plans, and returns their trials in the same order. The last are missing if the budget is spent, and all after an interrupt.
    pub async fn together(&mut self, plans: Vec<RunPlan>, kind: Plans) -> anyhow::Result<Vec<Trial>> {
        let mut trials = BTreeMap::new();
        let add = |place, trial, ()| {
            trials.insert(place, trial);
            false
        };
        self.stream(plans.into_iter().enumerate(), kind, |_| (), add).await?;
        Ok(trials.into_values().filter(|_| !self.runner.stop.is_stopped()).collect())
    }

    /// Runs labelled plans until `is_enough` returns true for one, or the budget is spent. It also gets what `look` has read from the
    /// run's folder. Runs that have started by then are still passed on, because dropping the slow ones would bias a rate.
    pub async fn stream<L: Send + 'static, T: Send + 'static>(
        &mut self,
        mut plans: impl Iterator<Item = (L, RunPlan)>,
        kind: Plans,
        look: impl Fn(&Path) -> T + Clone + Send + 'static,
        mut is_enough: impl FnMut(L, Trial, T) -> bool,
    ) -> anyhow::Result<()> {
        let (mut running, mut is_done) = (JoinSet::new(), false);
        loop {
            while running.len() < self.parallel && !is_done && self.affords(running.len() + 1) {
                let Some((label, plan)) = plans.next() else { break };
                let snapshots = match kind {
                    Plans::Same if self.simulates() => Some(self.slots.take()?),
                    Plans::Different => self.slots.take_for_start(&plan)?,
                    _ => None,
                };
                let place =
                    snapshots.clone().map_or_else(|| Place::Folder(self.scratch_folder()), Place::Snapshots);
                let (wanted, look) = (self.wanted.clone(), look.clone());
                let read =
                    move |dir: &Path, result: &RunResult, _| (Reading::of(dir, result, &wanted), look(dir));
                let run = self.runner.try_out(&plan, place, self.pace.limit(&plan, true), read)?;
                running.spawn(async move { (label, plan, snapshots, run.await) });
            }
            let Some((label, plan, snapshots, ended)) = running.join_next().await.transpose()? else {
                return Ok(());
            };
            let (trial, seen) = self.enter(plan, ended?);
            snapshots.map(|it| self.slots.give_back(it, &trial.result)).transpose()?;
            // A run that was interrupted says nothing about the failure.
            if trial.result.hash.is_some() || !self.runner.stop.is_stopped() {
                is_done |= is_enough(label, trial, seen);
            }
        }
    }

    fn enter<T>(&mut self, plan: RunPlan, ended: Ended<(Reading, T)>) -> (Trial, T) {
        self.runs += 1;
        ended.note_breakage(self.runs == 1, &mut self.broken);
        let Ended {
            mut result,
            seen: (Reading { failure, traits, stuck, have_others_held }, seen),
            has_hung,
            took,
            cpu,
            ..
        } = ended;
        self.pace.add(&result, took);
        self.budget.charge(cpu);
        self.spent += cpu;
        self.cheapest = Some(self.cheapest.map_or(cpu, |it| it.min(cpu)));
        // A small run seldom makes every `sometimes` true, and has judged the other properties all the same.
        if let Some(check) = result.checks.get_mut(Properties::default().name()).filter(|_| have_others_held)
        {
            check.valid = Valid::Yes;
        }
        if failure.is_some() {
            self.add_checks(&result);
            traits.iter().for_each(|traits| self.siblings.failing.add(traits));
        } else if self.is_decided(&result) && findings(&result).is_empty() {
            traits.iter().for_each(|traits| self.siblings.passing.add(traits));
        }
        (Trial { plan, result, has_hung, failure, stuck }, seen)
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

    /// A name for a folder that is removed with the lab.
    pub fn scratch_folder(&self) -> PathBuf {
        scratch_name(self.scratch.path())
    }

    /// Runs a plan from its start into the new folder `dir`, with its report and all that the simulator sees.
    pub async fn keep(&mut self, plan: &RunPlan, dir: PathBuf) -> anyhow::Result<(RunResult, Recording)> {
        let runner = Runner { trace: TraceLevel::Everything, ..self.runner.clone() };
        let ended = runner.keep(plan, dir.clone(), Pace::default().limit(plan, true), None).await;
        let recording = Recording::take(&dir);
        Ok((ended?.result, recording))
    }
}
