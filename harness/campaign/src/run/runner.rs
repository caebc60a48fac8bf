//! Executes all runs of a campaign.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use squall_cluster::Provider;
use squall_engine::{Error, Progress, Stop};
use squall_reports::{Document, Past, RunOutcome, RunResult};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::{CampaignObserver, Fitted, Job, fit};
use crate::Registry;
use crate::campaign::{Campaign, Dropped, Expect, Keep, RunPlan};
use crate::store::resume::{self, CampaignManifest};
use crate::store::{self, CampaignLock, Store, retention, time_name};

/// A campaign that was validated and is ready to run.
#[derive(Debug)]
pub struct Runner<'a> {
    registry: &'a Registry,
    campaign: Campaign,
    fitted: Fitted,
    resumed: Option<(PathBuf, CampaignManifest)>,
    lock: Option<CampaignLock>,
    fail_fast: bool,
}

/// The stored results of a campaign.
#[derive(Debug)]
#[non_exhaustive]
pub struct Finished {
    /// The campaign's folder in the store.
    pub folder: PathBuf,
    /// The results of all runs that started.
    pub document: Document,
    /// The comparison with earlier executions of the campaign.
    pub past: Past,
}

impl<'a> Runner<'a> {
    /// Validates the campaign. With `resume`, its newest execution in the store will be continued.
    pub async fn prepare(
        registry: &'a Registry,
        mut campaign: Campaign,
        resume: bool,
    ) -> anyhow::Result<Self> {
        let resumed = if resume { Some(resume::newest(&campaign)?) } else { None };
        let lock = resumed.as_ref().map(|(folder, _)| CampaignLock::take(folder)).transpose()?;
        if let Some((_, manifest)) = resumed.as_ref().filter(|_| campaign.seed_drawn) {
            campaign.seed = manifest.seed;
        }
        let fitted = fit(registry, &mut campaign).await?;
        Ok(Runner { registry, campaign, fitted, resumed, lock, fail_fast: false })
    }

    /// Sets whether to stop after the first run that fails or ends in an error.
    #[must_use]
    pub fn fail_fast(self, fail_fast: bool) -> Self {
        Runner { fail_fast, ..self }
    }

    /// Faults that are skipped because the provider cannot inject them.
    pub fn dropped(&self) -> &[Dropped] {
        &self.fitted.dropped
    }

    /// Executes the runs until all have finished or `stop` is raised.
    pub async fn run(self, stop: &Stop, observer: &dyn CampaignObserver) -> anyhow::Result<Finished> {
        let Runner { registry, campaign, fitted, resumed, lock, fail_fast } = self;
        let Fitted { provider, plans, .. } = fitted;
        let resume = resumed.is_some();
        let folder = open(&campaign, &plans, resumed)?;
        let _lock = lock.map_or_else(|| CampaignLock::take(&folder), Ok)?;
        observer.campaign_started(&campaign, &plans, &folder, resume);
        prune_store(&campaign, &folder, observer)?;
        let mut steps = Vec::new();
        for plan in &plans {
            let step = Step::new(registry, plan, &campaign, resume, &folder, provider.clone())?;
            if matches!(step, Step::Todo(_)) {
                observer.run_planned(plan);
            }
            steps.push(step);
        }
        let mut results = run_all(steps, &campaign, &folder, fail_fast, stop, observer).await?;
        apply_at_least(&plans, &mut results, &folder)?;
        if campaign.keep == Keep::Failures {
            for result in results.iter_mut().filter(|r| r.outcome == RunOutcome::Pass) {
                retention::strip_passed(&folder.join(&result.name))?;
                result.report = None;
            }
        }
        prune_store(&campaign, &folder, observer)?;
        let document = squall_reports::document(Some(folder.to_string_lossy().into_owned()), results);
        let past = store::write_summary(&folder, &document)?;
        Ok(Finished { folder, document, past })
    }
}

/// Creates the campaign's folder, or validates the one being resumed.
fn open(
    campaign: &Campaign,
    plans: &[RunPlan],
    resumed: Option<(PathBuf, CampaignManifest)>,
) -> anyhow::Result<PathBuf> {
    let now = CampaignManifest::of(campaign, plans);
    if let Some((folder, manifest)) = resumed {
        manifest.same(&folder, &now)?;
        return Ok(folder);
    }
    let store = Store::create(&campaign.store, &campaign.name, &time_name())?;
    now.write(&store.dir)?;
    Ok(store.dir)
}

/// Prunes the store to its size limit.
fn prune_store(campaign: &Campaign, folder: &Path, observer: &dyn CampaignObserver) -> Result<(), Error> {
    let Some(limit) = campaign.store_limit else { return Ok(()) };
    let (stripped, held) = retention::fit(&campaign.store, limit, folder)?;
    observer.store_pruned(stripped, held, limit);
    Ok(())
}

/// A run that is either pending or had already finished when the campaign was resumed.
enum Step {
    Ended(Box<RunResult>),
    Todo(Box<Job>),
}

impl Step {
    fn new(
        registry: &Registry,
        plan: &RunPlan,
        campaign: &Campaign,
        resume: bool,
        folder: &Path,
        provider: Arc<dyn Provider>,
    ) -> anyhow::Result<Step> {
        let dir = folder.join(&plan.name);
        let job = Job::new(registry, plan, campaign.stop_on_anomaly, dir.clone(), provider)?;
        if resume {
            if let Some(result) = resume::ended(&dir)
                && !job.differs_from_stored()?
            {
                return Ok(Step::Ended(Box::new(result)));
            }
            resume::set_aside(folder, &plan.name)?;
        }
        Ok(Step::Todo(Box::new(job)))
    }
}

/// Executes the pending runs. Returns results in step order, omitting runs that never started.
async fn run_all(
    steps: Vec<Step>,
    campaign: &Campaign,
    folder: &Path,
    fail_fast: bool,
    stop: &Stop,
    observer: &dyn CampaignObserver,
) -> anyhow::Result<Vec<RunResult>> {
    let room = Arc::new(Semaphore::new(campaign.parallel.max(1) as usize));
    let alone = campaign.parallel <= 1;
    let count = steps.len();
    let mut running = JoinSet::new();
    let mut results: Vec<Option<RunResult>> = (0..count).map(|_| None).collect();
    let mut jobs = Vec::new();
    for (index, step) in steps.into_iter().enumerate() {
        match step {
            Step::Ended(result) => results[index] = Some(*result),
            Step::Todo(job) => jobs.push((index, job)),
        }
    }
    let (begun, todo, mut ended) = (Instant::now(), jobs.len() as u32, 0);
    let mut jobs = jobs.into_iter();
    loop {
        while running.len() < campaign.parallel.max(1) as usize && !stop.is_stopped() {
            let Some((index, job)) = jobs.next() else { break };
            let position = (index + 1, count);
            // Assumes that the remaining runs take as long as the finished ones.
            let remaining = (ended > 0).then(|| begun.elapsed() / ended * (todo - ended));
            observer.run_started(&job.name, position, remaining);
            let (stop, permit) = (Stop::following(stop), room.clone().acquire_owned().await?);
            let progress = Progress::default();
            let display = alone.then(|| observer.track(&job, &progress, position));
            running.spawn(async move {
                let _permit = permit;
                let result = job.run(stop, progress).await;
                drop(display);
                (index, result)
            });
        }
        let Some(joined) = running.join_next().await else { break };
        ended += 1;
        let (index, result) = joined.map_err(|e| Error::Broken(format!("a run's task panicked: {e}")))?;
        observer.run_finished(&result);
        if campaign.keep == Keep::Failures && result.outcome == RunOutcome::Pass {
            retention::strip_passed(&folder.join(&result.name))?;
        }
        let bad = matches!(result.outcome, RunOutcome::Fail | RunOutcome::Error);
        results[index] = Some(result);
        if bad && fail_fast {
            stop.stop("another run failed (fail-fast)");
        }
    }
    Ok(results.into_iter().flatten().collect())
}

/// Applies `at_least`: repeats without the expected anomaly pass if enough other repeats found it.
fn apply_at_least(plans: &[RunPlan], results: &mut [RunResult], folder: &Path) -> Result<(), Error> {
    let plan_of = |name: &str| plans.iter().find(|p| p.name == name);
    let mut met = std::collections::BTreeMap::<String, u32>::new();
    for result in results.iter().filter(|r| r.outcome == RunOutcome::Pass) {
        if let Some(plan) = plan_of(&result.name) {
            *met.entry(plan.combination.clone()).or_default() += 1;
        }
    }
    for result in results.iter_mut() {
        let Some(plan) = plan_of(&result.name) else { continue };
        let Expect::Invalid { at_least: Some(share), .. } = &plan.expect else { continue };
        let found = met.get(&plan.combination).copied().unwrap_or(0);
        let merely_absent = result.outcome == RunOutcome::Fail && result.valid == squall_checkers::Valid::Yes;
        if merely_absent && found >= share.count {
            result.outcome = RunOutcome::Pass;
            let dir = folder.join(&result.name);
            if let Some(mut stored) = store::results(&dir) {
                stored.run.outcome = RunOutcome::Pass;
                store::write(&dir.join(store::RESULTS), &store::json(&stored)?)?;
            }
        }
    }
    Ok(())
}
