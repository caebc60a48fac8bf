//! Reruns a stored run, or variants of it, one at a time.

use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_campaign::internal::remove_tree;
use squall_campaign::run::is_interrupted;
use squall_campaign::store::{Store, time_name};
use squall_campaign::{Refused, home};
use squall_reports::RunResult;

use super::{Ended, FailureId, Pace, Place, RequiredFaults, Runner};
use crate::SearchObserver;

/// Carries out variants of a stored run, one after the other.
pub(crate) struct Reruns<'a> {
    runner: Runner<'a>,
    /// The parent folder of the runs.
    pub dir: PathBuf,
    pub observer: &'a dyn SearchObserver,
    count: u32,
    result_only: bool,
    /// The error of the first try, for as long as every try has ended in a harness error.
    broken: Option<String>,
    pub pace: Pace,
}

impl<'a> Reruns<'a> {
    /// Stores each run in a new campaign folder below `store/name`.
    pub fn new(
        runner: Runner<'a>,
        store: &Path,
        name: &str,
        observer: &'a dyn SearchObserver,
    ) -> anyhow::Result<Self> {
        let dir = Store::create(&home::expand(store), name, &time_name())?.dir;
        Ok(Reruns { result_only: false, ..Self::for_results(runner, dir, observer) })
    }

    /// Runs in `dir`, and removes the folder of each try.
    pub fn for_results(runner: Runner<'a>, dir: PathBuf, observer: &'a dyn SearchObserver) -> Self {
        let runner = Runner { required_faults: RequiredFaults::AllBut(Vec::new()), ..runner };
        Reruns { runner, dir, observer, count: 0, result_only: true, broken: None, pace: Pace::default() }
    }

    /// Lets these kinds of faults stay without effect.
    pub fn set_optional_faults(&mut self, kinds: Vec<String>) {
        self.runner.required_faults = RequiredFaults::AllBut(kinds);
    }

    pub fn is_interrupted(&self) -> bool {
        is_interrupted(&self.runner.stop)
    }

    pub fn is_deterministic(&self) -> bool {
        self.runner.provider.is_deterministic()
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
    pub async fn once(&mut self, plan: &RunPlan) -> anyhow::Result<RunResult> {
        Ok(self.execute(plan, None).await?.result)
    }

    /// Executes `plan`, and says whether it shows the failure that is `wanted`, if one is.
    async fn execute(&mut self, plan: &RunPlan, wanted: Option<FailureId>) -> anyhow::Result<Ended<bool>> {
        self.count += 1;
        let found = self.runner.provider.found();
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
        self.runner.stops_on_anomaly = wanted.is_some() && !self.is_deterministic();
        let limit = match plan.simulation().inspect {
            // A node waits for the user's debugger for as long as it takes.
            Some(inspection) if inspection.stop.is_some() => Duration::MAX,
            Some(_) => Pace::default().limit(&plan, true),
            None => self.pace.limit(&plan, self.is_deterministic()),
        };
        let look = move |dir: &Path, result: &RunResult, _| wanted.is_some_and(|it| it.is_in(dir, result));
        let ended = if self.result_only {
            self.runner.try_out(&plan, Place::Folder(dir), limit, look)?.await?
        } else {
            // A line of progress would overwrite the debugger's prompt.
            let observer = (limit != Duration::MAX).then_some(self.observer);
            let ended = self.runner.keep(&plan, dir.clone(), limit, observer).await?;
            ended.with_seen(|result| look(&dir, result, false))
        };
        self.pace.add(&ended.result, ended.took);
        ended.note_breakage(self.count == 1, &mut self.broken);
        Ok(ended)
    }

    /// Runs up to `times` times. Returns how many runs showed the failure, and the number of runs. Stops early
    /// once `enough` is reached or out of reach.
    pub async fn tries(
        &mut self,
        plan: &RunPlan,
        wanted: &FailureId,
        times: u32,
        enough: Option<u32>,
    ) -> anyhow::Result<(u32, u32)> {
        let (mut found, mut tried) = (0, 0);
        let decided = |found: u32, tried: u32| {
            enough.is_some_and(|enough| found >= enough || found + (times - tried) < enough)
        };
        while tried < times && !decided(found, tried) && !self.is_interrupted() {
            let failed = self.execute(plan, Some(wanted.clone())).await?.seen;
            // A run that was cut short does not show that the failure is gone.
            tried += u32::from(failed || !self.is_interrupted());
            found += u32::from(failed);
        }
        Ok((found, tried))
    }
}
