//! Runs that are ready to execute.

use std::fmt;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use squall_cluster::Provider;
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_facts::Reason;
use squall_history::{History, RunHeader};
use squall_reports::{Expected, Facts, RunResult};
use squall_secrets::known::masked;
use squall_simulated::Inputs;
use squall_simulated::internal::{Snapshots, TraceLevel, has_edits};

use super::described::Described;
use super::execute;
use super::options::JudgeOptions;
use super::watch::FOUND;
use crate::Registry;
use crate::campaign::{Liveness, RunPlan};
use crate::internal::{parse_plan, plan_text};
use crate::store::{self, RESULTS, resume};

/// A run that owns its specification, options and provider, so that it can be moved to a task.
pub struct Job {
    /// The run's name.
    pub name: String,
    spec: RunSpec,
    described: Option<Described>,
    options: JudgeOptions,
    provider: Arc<dyn Provider>,
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Job").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Job {
    /// Creates a job that stores its run in `dir`. The parent of `dir` must exist.
    pub fn new(
        registry: &Registry,
        plan: &RunPlan,
        stop_on_anomaly: bool,
        dir: PathBuf,
        provider: Arc<dyn Provider>,
    ) -> anyhow::Result<Job> {
        let plan = &plan.with_absolute_paths();
        let reproduce = Some(plan.reproduce(&dir));
        plan.find_templates(registry);
        let described = Described::of(registry, plan)?;
        let spec = match &described {
            Some(described) => plan.spec_of(described.target.clone(), registry, dir)?,
            None => plan.spec(registry, dir)?,
        };
        let mut faults = plan.kinds();
        if let Some(amendment) = plan.simulation().amendment {
            amendment.check(plan, &spec, registry)?;
            faults.extend(amendment.steps().into_iter().flat_map(|step| step.faults).map(|fault| fault.name));
        }
        Ok(Job {
            name: plan.name.clone(),
            spec,
            described,
            options: JudgeOptions {
                faults,
                checks: registry.checks().to_vec(),
                expected: Expected::from(&plan.expect),
                liveness_is_warning: plan.liveness == Liveness::Warn,
                reproduce,
                stop_on_anomaly,
                plan: plan_text(plan)?,
                result_only: false,
                simulator: Default::default(),
                reasons: Default::default(),
            },
            provider,
        })
    }

    /// Whether the run in its folder had other settings or another system, so that its result says nothing about this job.
    pub(super) fn differs_from_stored(&self) -> Result<bool, Error> {
        // The project may have moved, and the stored system tells whether it is the same.
        let settings = |text: &str| {
            let mut plan = RunPlan { warnings: Vec::new(), ..parse_plan(text).ok()? };
            plan.target.name.clear();
            Some(plan)
        };
        let dir = &self.spec.dir;
        let stored = std::fs::read_to_string(dir.join("run.yaml"));
        if stored.is_ok_and(|text| settings(&text) != settings(&self.options.plan)) {
            return Ok(true);
        }
        let Some(Described { loaded, .. }) = &self.described else { return Ok(false) };
        let is_edited = Inputs::of(dir).is_some_and(|inputs| has_edits(&inputs, &loaded.system.whole.dir));
        Ok(is_edited || loaded.differs_from(dir)?)
    }

    /// Stops requiring that every kind of fault has an effect. For randomly mutated schedules.
    pub fn with_any_faults(mut self) -> Job {
        self.options.faults.clear();
        self
    }

    /// Stops requiring that these kinds of faults have an effect.
    pub fn with_optional_faults(mut self, kinds: &[String]) -> Job {
        self.options.faults.retain(|kind| !kinds.contains(kind));
        self
    }

    /// Lets a simulated run begin at one of these snapshots. The job's folder must be theirs.
    #[doc(hidden)]
    pub fn with_snapshots(mut self, snapshots: Snapshots) -> Job {
        self.options.simulator.snapshots = Some(snapshots);
        self
    }

    /// Makes a simulated run record what only the simulator sees.
    #[doc(hidden)]
    pub fn with_trace_level(mut self, trace_level: TraceLevel) -> Job {
        self.options.simulator.trace_level = trace_level;
        self
    }

    /// Makes a simulated run record its timeouts, and the functions of all sites but the `named` ones.
    #[doc(hidden)]
    pub fn with_survey(mut self, named: Option<Arc<std::collections::BTreeSet<String>>>) -> Job {
        self.options.simulator.named_sites = named;
        self
    }

    /// Where the reasons of its checks will be once it is judged.
    #[doc(hidden)]
    pub fn reasons(&self) -> Arc<OnceLock<Vec<Reason>>> {
        self.options.reasons.clone()
    }

    /// Runs without writing a report, then removes the run's folder.
    pub async fn for_result(self, stop: Stop) -> Result<RunResult, Error> {
        Ok(self.for_result_and(stop, |_, _| ()).await?.0)
    }

    /// Like [`Job::for_result`], but calls `look` on the folder before removing it.
    pub async fn for_result_and<T>(
        mut self,
        stop: Stop,
        look: impl FnOnce(&Path, &RunResult) -> T,
    ) -> Result<(RunResult, T), Error> {
        self.options.result_only = true;
        let dir = self.spec.dir.clone();
        let result = self.run(stop, Progress::default()).await;
        let seen = look(&dir, &result);
        match store::remove::remove_tree(&dir) {
            Err(e) if dir.exists() => Err(Error::io(format!("{} cannot be removed", dir.display()), e)),
            _ => Ok((result, seen)),
        }
    }

    /// The durations of the warm-up and the main phase.
    pub fn phases(&self) -> (Duration, Duration) {
        (self.spec.warm_up, self.spec.time_limit)
    }

    /// Executes the run. An error becomes a result too, and is stored if possible.
    pub async fn run(self, stop: Stop, progress: Progress) -> RunResult {
        self.boxed(stop, progress).await
    }

    /// Keeps the code of a run out of the crates that await [`Job::run`], which would each compile it.
    #[inline(never)]
    fn boxed(self, stop: Stop, progress: Progress) -> Pin<Box<dyn Future<Output = RunResult> + Send>> {
        Box::pin(self.execute(stop, progress))
    }

    async fn execute(self, stop: Stop, progress: Progress) -> RunResult {
        let header = RunHeader {
            name: self.name,
            target: self.spec.target.name().to_owned(),
            workload: self.spec.workload.name().to_owned(),
            seed: self.spec.seed,
            ..RunHeader::default()
        };
        let (expected, dir) = (self.options.expected.clone(), self.spec.dir.clone());
        let ended =
            execute::run(self.spec, self.described, &self.options, &*self.provider, stop.clone(), progress)
                .await;
        let ended = ended.unwrap_or_else(|e| broken(header, expected, e, &dir));
        // A run that was stopped from outside stays marked, so that resuming repeats it.
        if stop.reason().is_none_or(|why| why == FOUND) {
            resume::unmark(&dir);
        }
        ended
    }
}

/// Builds the error result for a run that could not be checked, and tries to store it.
fn broken(header: RunHeader, expected: Expected, error: Error, dir: &Path) -> RunResult {
    let mut history = History::default();
    history.run = Some(Box::new(header));
    let (why, still_harmed) = match error {
        Error::Harmed { why, left } => (why, left),
        other => (other.to_string(), Vec::new()),
    };
    let facts = Facts { expected, error: Some(masked(&why)), still_harmed, ..Facts::default() };
    let results = squall_reports::results(&history, &[], &facts);
    let kept = store::json(&results).and_then(|bytes| store::write(&dir.join(RESULTS), &bytes));
    // The write may fail for the same reason as the run, which the result already reports.
    drop(kept);
    results.run
}
