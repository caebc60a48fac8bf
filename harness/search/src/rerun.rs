//! Reruns a stored run, or variants of it, one at a time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_campaign::campaign::{ProviderChoice, RunPlan};
use squall_campaign::internal::remove_tree;
use squall_campaign::run::{Job, is_interrupted};
use squall_campaign::store::{Store, time_name};
use squall_campaign::{Refused, Registry, home};
use squall_cluster::Provider;
use squall_engine::{Progress, Stop};
use squall_reports::{RunOutcome, RunResult};

use crate::SearchObserver;
use crate::deadline::{HUNG, Pace, mark_if_hung, within};
use crate::stored::{Finding, findings};

/// Carries out variants of a stored run, one after the other.
pub(crate) struct Rerunner<'a> {
    registry: &'a Registry,
    provider: Arc<dyn Provider>,
    /// The parent folder of the runs.
    pub dir: PathBuf,
    stop: Stop,
    pub observer: &'a dyn SearchObserver,
    count: u32,
    result_only: bool,
    /// The error of the first try, for as long as every try has ended in a harness error.
    broken: Option<String>,
    pub pace: Pace,
}

impl<'a> Rerunner<'a> {
    /// Stores each run in a new campaign folder below `store/name`.
    pub fn new(
        registry: &'a Registry,
        store: &Path,
        name: &str,
        provider: &ProviderChoice,
        stop: Stop,
        observer: &'a dyn SearchObserver,
    ) -> anyhow::Result<Self> {
        let provider = provider.make().map_err(Refused::from)?;
        let dir = Store::create(&home::expand(store), name, &time_name())?.dir;
        Ok(Rerunner { result_only: false, ..Self::for_results(registry, dir, provider, stop, observer) })
    }

    /// Runs in `dir` and removes each run's folder afterwards.
    pub fn for_results(
        registry: &'a Registry,
        dir: PathBuf,
        provider: Arc<dyn Provider>,
        stop: Stop,
        observer: &'a dyn SearchObserver,
    ) -> Self {
        Rerunner {
            registry,
            provider,
            dir,
            stop,
            observer,
            count: 0,
            result_only: true,
            broken: None,
            pace: Pace::default(),
        }
    }

    pub fn is_interrupted(&self) -> bool {
        is_interrupted(&self.stop)
    }

    pub fn is_deterministic(&self) -> bool {
        self.provider.is_deterministic()
    }

    /// The first error, if every try so far has ended in a harness error.
    pub fn only_errors(&self) -> Option<&str> {
        self.broken.as_deref()
    }

    /// The folder of the latest run.
    pub fn latest(&self) -> PathBuf {
        self.dir.join(format!("{:03}", self.count))
    }

    /// The folder that the next run will have.
    pub fn upcoming(&self) -> PathBuf {
        self.dir.join(format!("{:03}", self.count + 1))
    }

    /// Removes the latest run. The next one takes its folder.
    pub fn remove_latest(&mut self) -> std::io::Result<()> {
        remove_tree(&self.latest())?;
        self.count -= 1;
        Ok(())
    }

    /// Executes `plan` once.
    pub async fn once(&mut self, plan: &RunPlan, stop_on_anomaly: bool) -> anyhow::Result<RunResult> {
        self.count += 1;
        let found = self.provider.found();
        if let Some(why) = found.and_then(|f| f.only_once).filter(|_| self.count > 1) {
            return Err(Refused(format!("the attached cluster supports only one run: {why}")).into());
        }
        let dir = self.latest();
        // A deterministic run repeats only if every input does, including the name in the log.
        let name = match self.is_deterministic() {
            true => plan.name.clone(),
            false => format!("{:03}", self.count),
        };
        let plan = RunPlan { name, ..plan.clone() };
        self.observer.run_planned(&plan);
        let job = Job::new(self.registry, &plan, stop_on_anomaly, dir.clone(), self.provider.clone())?;
        let limit = match plan.simulation().inspect {
            // A node waits for the user's debugger for as long as it takes.
            Some(inspection) if inspection.stop.is_some() => Duration::MAX,
            Some(_) => Pace::default().limit(&plan, true),
            None => self.pace.limit(&plan, self.is_deterministic()),
        };
        let (begun, own) = (Instant::now(), Stop::default());
        let mut result = if self.result_only {
            within(limit, &self.stop, &own, job.for_result(own.clone())).await??
        } else {
            let progress = Progress::default();
            let _display = self.observer.track(&job, &progress, (1, 1));
            within(limit, &self.stop, &own, job.run(own.clone(), progress)).await?
        };
        mark_if_hung(&mut result, &own);
        self.pace.add(&result, begun.elapsed());
        Ok(result)
    }

    /// Runs up to `times` times. Returns how many runs found part of `goal`, and the number of runs. Stops early
    /// once `enough` is reached or out of reach.
    pub async fn tries(
        &mut self,
        plan: &RunPlan,
        goal: &BTreeSet<Finding>,
        times: u32,
        enough: Option<u32>,
    ) -> anyhow::Result<(u32, u32)> {
        let (mut found, mut tried) = (0, 0);
        let decided = |found: u32, tried: u32| {
            enough.is_some_and(|enough| found >= enough || found + (times - tried) < enough)
        };
        while tried < times && !decided(found, tried) && !self.is_interrupted() {
            // A live checker runs inside the simulation and would change the run.
            let result = self.once(plan, !self.is_deterministic()).await?;
            let failed = !findings(&result).is_disjoint(goal);
            // A run that was cut short does not show that the failure is gone.
            tried += u32::from(failed || !self.is_interrupted());
            found += u32::from(failed);
            // A hang depends on the seed, so it is no sign that all tries will break.
            if result.outcome != RunOutcome::Error || result.reason == HUNG {
                self.broken = None;
            } else if self.count == 1 {
                self.broken = Some(result.reason);
            }
        }
        Ok((found, tried))
    }
}
