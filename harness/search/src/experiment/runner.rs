//! Executes one run of a search, and stops it if it takes too long.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use squall_campaign::campaign::RunPlan;
use squall_campaign::run::Job;
use squall_campaign::{Refused, Registry};
use squall_checkers::Valid;
use squall_cluster::Provider;
use squall_engine::{Progress, Stop};
use squall_facts::Reason;
use squall_reports::{RunOutcome, RunResult};
use squall_simulated::internal::{Snapshots, TraceLevel};

use super::budget::uncharged_cpu;
use super::pace::PATIENCE;
use crate::SearchObserver;

/// The reason with which a run is stopped when it takes too long.
pub(crate) const HUNG: &str = "the run did not end within its limit of real time and was stopped";

/// Which kinds of fault must have an effect for a run to pass.
#[derive(Clone, Debug)]
pub(crate) enum RequiredFaults {
    /// Any one, because the schedule was drawn or reduced.
    Any,
    /// All that the plan names, except these.
    AllBut(Vec<String>),
}

/// Where a run that is not kept takes place.
pub(crate) enum Place {
    /// In this new folder, from its start.
    Folder(PathBuf),
    /// In the folder of these snapshots, from the latest one that fits.
    Snapshots(Snapshots),
}

/// How runs are executed.
#[derive(Clone)]
pub(crate) struct Runner<'a> {
    pub registry: &'a Registry,
    pub provider: Arc<dyn Provider>,
    /// Ends the runs in progress.
    pub stop: Stop,
    pub required_faults: RequiredFaults,
    pub trace: TraceLevel,
    /// Whether a live checker ends a run at its first anomaly. In a simulation it would change the run.
    pub stops_on_anomaly: bool,
    /// If a hunt wants to learn from the run: the sites whose functions it knows.
    pub named_sites: Option<Arc<BTreeSet<String>>>,
}

/// A run that has ended.
pub(crate) struct Ended<T = ()> {
    pub result: RunResult,
    pub reasons: Vec<Reason>,
    /// What the caller has read from its folder.
    pub seen: T,
    /// Whether it was stopped for taking too long. Unless it has found a violation, its result is then an error.
    pub has_hung: bool,
    pub took: Duration,
    pub cpu: Duration,
}

impl<'a> Runner<'a> {
    pub fn new(registry: &'a Registry, provider: Arc<dyn Provider>, stop: &Stop) -> Runner<'a> {
        Runner {
            registry,
            provider,
            stop: stop.clone(),
            required_faults: RequiredFaults::Any,
            trace: TraceLevel::Nothing,
            stops_on_anomaly: false,
            named_sites: None,
        }
    }

    /// A runner on the provider of `plan`.
    pub fn of(registry: &'a Registry, plan: &RunPlan, stop: &Stop) -> Result<Runner<'a>, Refused> {
        // Signatures leave out the description's secrets, which are known once it is read. A run reports it if that fails.
        plan.spec(registry, PathBuf::new()).ok();
        Ok(Runner::new(registry, plan.provider.make()?, stop))
    }

    fn job(&self, plan: &RunPlan, dir: PathBuf) -> anyhow::Result<Job> {
        let job = Job::new(self.registry, plan, self.stops_on_anomaly, dir, self.provider.clone())?
            .with_trace_level(self.trace)
            .with_survey(self.named_sites.clone());
        Ok(match &self.required_faults {
            RequiredFaults::Any => job.with_any_faults(),
            RequiredFaults::AllBut(optional) => job.with_optional_faults(optional),
        })
    }

    /// A run of at most `limit` that writes no report. `look` gets its folder before that is removed, and whether it has hung.
    pub fn try_out<T, F>(
        &self,
        plan: &RunPlan,
        place: Place,
        limit: Duration,
        look: F,
    ) -> anyhow::Result<impl Future<Output = anyhow::Result<Ended<T>>> + Send + use<T, F>>
    where
        T: Send + 'static,
        F: FnOnce(&Path, &RunResult, bool) -> T + Send + 'static,
    {
        let job = match place {
            Place::Folder(dir) => self.job(plan, dir)?,
            Place::Snapshots(snapshots) => self.job(plan, snapshots.run_folder())?.with_snapshots(snapshots),
        };
        // The engine raises the run's own flag when it ends a run early, which must not look like the end of the search.
        let (stop, own) = (self.stop.clone(), Stop::default());
        Ok(async move {
            let (begun, flag, reasons) = (Instant::now(), own.clone(), job.reasons());
            let run = job
                .for_result_and(own.clone(), move |dir, result| look(dir, result, has_hung(result, &flag)));
            let (result, seen) = within(limit, &stop, &own, tokio::spawn(run)).await???;
            Ok(Ended::new(result, &reasons, seen, &own, begun))
        })
    }

    /// A run of at most `limit` that stays in the new folder `dir`, with its report. An `observer` shows its progress.
    pub async fn keep(
        &self,
        plan: &RunPlan,
        dir: PathBuf,
        limit: Duration,
        observer: Option<&dyn SearchObserver>,
    ) -> anyhow::Result<Ended> {
        let (job, own, progress, begun) =
            (self.job(plan, dir)?, Stop::default(), Progress::default(), Instant::now());
        let reasons = job.reasons();
        let _display = observer.map(|it| it.track(&job, &progress, (1, 1)));
        let result = within(limit, &self.stop, &own, tokio::spawn(job.run(own.clone(), progress))).await??;
        Ok(Ended::new(result, &reasons, (), &own, begun))
    }
}

fn has_hung(result: &RunResult, own: &Stop) -> bool {
    own.reason().as_deref() == Some(HUNG) && result.hash.is_none()
}

impl<T> Ended<T> {
    fn new(
        mut result: RunResult,
        reasons: &OnceLock<Vec<Reason>>,
        seen: T,
        own: &Stop,
        begun: Instant,
    ) -> Ended<T> {
        let has_hung = has_hung(&result, own);
        if has_hung && result.outcome != RunOutcome::Fail {
            (result.outcome, result.reason) = (RunOutcome::Error, HUNG.to_owned());
            result.valid = result.valid.max(Valid::Unknown);
        }
        Ended {
            result,
            seen,
            reasons: reasons.get().cloned().unwrap_or_default(),
            has_hung,
            took: begun.elapsed(),
            cpu: uncharged_cpu(),
        }
    }

    /// Adds what is read from the folder of a run that was kept.
    pub fn with_seen<U>(self, look: impl FnOnce(&RunResult) -> U) -> Ended<U> {
        let Ended { result, has_hung, took, cpu, reasons, .. } = self;
        Ended { seen: look(&result), result, has_hung, took, cpu, reasons }
    }

    /// Keeps in `broken` the error of the first run of a series, for as long as all its runs break. A hang depends on the seed,
    /// so it is no sign of that.
    pub(super) fn note_breakage(&self, is_first: bool, broken: &mut Option<String>) {
        if self.result.outcome != RunOutcome::Error || self.has_hung {
            *broken = None;
        } else if is_first {
            *broken = Some(self.result.reason.clone());
        }
    }
}

/// Awaits a run, and raises its flag `own` when `leader` is raised or after `limit`. Fails if the run ignores the flag.
async fn within<T>(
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
