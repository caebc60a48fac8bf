//! Finds the smallest campaign that still shows a run's anomaly.
//!
//! The run's injections become a fixed schedule. The plan is then reduced one change at a time while the anomaly still
//! appears: fewer faults, less time, fewer nodes, fewer clients, fewer keys, shorter faults. Real clusters fail
//! intermittently, so each candidate runs several times and is accepted if it fails at least half as often as the
//! original.

pub(crate) mod campaign_file;
mod candidates;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_campaign::{Refused, Registry, store};
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;

use crate::SearchObserver;
use crate::rerun::Rerunner;
use crate::stored::{Finding, Stored};
use candidates::{Candidate, candidates};

/// How to shrink a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ShrinkOptions {
    /// The store for the runs of the candidates.
    pub store: PathBuf,
    /// Runs per candidate.
    pub times: u32,
    /// The time after which the smallest campaign so far is accepted.
    pub time_limit: Duration,
    /// Where to write the campaign; by default `smallest.yaml` in the run's folder.
    pub output: Option<PathBuf>,
}

impl ShrinkOptions {
    /// Options with the default output file.
    pub fn new(store: PathBuf, times: u32, time_limit: Duration) -> Self {
        ShrinkOptions { store, times, time_limit, output: None }
    }
}

/// The result of shrinking a run.
#[derive(Debug, Serialize)]
pub struct ShrinkSummary {
    schema_version: u32,
    run: String,
    /// The path of the written campaign; null if the failure was not reproduced.
    file: Option<String>,
    anomalies: Vec<String>,
    /// How many of the `times` runs of the final campaign failed.
    pub found: u32,
    times: u32,
    /// The total number of runs executed while shrinking.
    runs: u32,
    steps: usize,
    nodes: u32,
    workers: u32,
    time_limit_seconds: f64,
}

/// Shrinks a run.
pub async fn shrink(
    registry: &Registry,
    run: &Path,
    options: &ShrinkOptions,
    stop: &Stop,
    observer: &dyn SearchObserver,
) -> anyhow::Result<ShrinkSummary> {
    let stored = Stored::read_failed(run)?;
    if stored.findings().is_empty() {
        let text = format!("{} found no anomaly: there is nothing to shrink", stored.dir.display());
        return Err(Refused::new(text).into());
    }
    let runs =
        Rerunner::new(registry, &options.store, "shrink", &stored.plan.provider, stop.clone(), observer)?;
    let file = options.output.clone().unwrap_or_else(|| stored.dir.join("smallest.yaml"));
    let mut shrinking = Shrinking::new(registry, runs, &stored, options.times, options.time_limit);
    let shrunk = shrinking.run(&stored, &file).await?;
    Ok(shrinking.summary(&stored, &shrunk, &file))
}

/// With a deterministic provider, the original run gets this many times more seeds than a candidate.
const BASELINE_FACTOR: u32 = 10;
/// If the first seeds, up to this number, all end in a harness error, further ones are not tried.
const BROKEN_SEEDS_MAX: u32 = 3;

/// A run that was tried, and how often it failed.
pub(super) struct Tried {
    plan: RunPlan,
    pub found: u32,
    times: u32,
}

pub(super) struct Shrinking<'a> {
    registry: &'a Registry,
    runs: Rerunner<'a>,
    /// The anomalies that the written campaign expects.
    goal: BTreeSet<Finding>,
    /// The anomalies of which a candidate must show one.
    wanted: BTreeSet<Finding>,
    until: Instant,
    times: u32,
    tried: u32,
}

impl<'a> Shrinking<'a> {
    pub fn new(
        registry: &'a Registry,
        runs: Rerunner<'a>,
        stored: &Stored,
        times: u32,
        limit: Duration,
    ) -> Shrinking<'a> {
        let until = Instant::now() + limit;
        Shrinking {
            registry,
            runs,
            goal: stored.findings(),
            wanted: stored.findings(),
            until,
            times,
            tried: 0,
        }
    }

    /// Accepts only candidates with one of these of the run's anomalies.
    pub fn keep_only(&mut self, wanted: BTreeSet<Finding>) {
        self.wanted = wanted;
    }

    /// Shrinks the run and writes the campaign to `file`. Writes nothing if the failure cannot be reproduced.
    pub async fn run(&mut self, stored: &Stored, file: &Path) -> anyhow::Result<Tried> {
        let plan = RunPlan { schedule: stored.steps(false)?, faults: Vec::new(), ..stored.plan.clone() };
        let first = match self.runs.is_deterministic() {
            // Fixing the schedule changes the run, so it may take several seeds to fail again. The time limit does
            // not apply: without a failure there is nothing to write.
            true => self.try_seeds(&plan, BASELINE_FACTOR * self.times, None).await?,
            false => self.attempt(&plan, None).await?,
        };
        if first.found == 0 && self.runs.is_interrupted() {
            self.runs.observer.shrink_stopped(true);
            return Ok(first);
        }
        if let Some(error) = self.runs.only_errors().filter(|_| first.found == 0) {
            anyhow::bail!("nothing was shrunk, because {error}");
        }
        self.runs.observer.baseline_tried(plan.schedule.len(), first.found, first.times);
        if first.found == 0 {
            return Ok(first);
        }
        let mut best = self.reduce(first).await?;
        if !self.runs.is_interrupted() && !self.runs.is_deterministic() {
            // Measure the final campaign's failure rate without stopping early.
            let again = self.attempt(&best.plan, None).await?;
            // The campaign has failed before, even if it does not now.
            best = if again.found > 0 { again } else { Tried { times: best.times + again.times, ..best } };
        }
        let text = campaign_file::campaign(&best.plan, &self.goal, (best.found, best.times))?;
        store::write(file, text.as_bytes())?;
        self.runs.observer.shrink_finished(file, best.found, best.times);
        Ok(best)
    }

    /// Repeatedly accepts the first smaller candidate that still fails often enough. Stops when there is none, at the
    /// time limit or on an interrupt.
    async fn reduce(&mut self, mut best: Tried) -> anyhow::Result<Tried> {
        let enough = best.found.div_ceil(2);
        'again: loop {
            for Candidate { what, plan } in candidates(&best.plan, self.registry) {
                if Instant::now() >= self.until || self.runs.is_interrupted() {
                    self.runs.observer.shrink_stopped(self.runs.is_interrupted());
                    break 'again;
                }
                let tried = self.attempt(&plan, Some(enough)).await?;
                let taken = tried.found >= enough;
                if !taken && self.runs.is_interrupted() {
                    self.runs.observer.shrink_stopped(true);
                    break 'again;
                }
                let Tried { found, times, .. } = tried;
                self.runs.observer.candidate_tried(&what, found, times, taken);
                if taken {
                    best = tried;
                    continue 'again;
                }
            }
            break;
        }
        Ok(best)
    }

    async fn attempt(&mut self, plan: &RunPlan, enough: Option<u32>) -> anyhow::Result<Tried> {
        if self.runs.is_deterministic() {
            return self.try_seeds(plan, self.times, Some(self.until)).await;
        }
        let (found, times) = self.runs.tries(plan, &self.wanted, self.times, enough).await?;
        self.tried += times;
        Ok(Tried { plan: plan.clone(), found, times })
    }

    /// Tries successive seeds until one fails, because repeating a deterministic run shows nothing new.
    async fn try_seeds(
        &mut self,
        plan: &RunPlan,
        most: u32,
        until: Option<Instant>,
    ) -> anyhow::Result<Tried> {
        let mut times = 0;
        while times < most
            && !self.runs.is_interrupted()
            && (times < BROKEN_SEEDS_MAX || self.runs.only_errors().is_none())
            && (times == 0 || until.is_none_or(|end| Instant::now() < end))
        {
            let seed = plan.seed.wrapping_add(times.into());
            let failed = self.try_as_written(&RunPlan { seed, ..plan.clone() }).await?;
            times += 1;
            if let Some(plan) = failed {
                return Ok(Tried { plan, found: 1, times: 1 });
            }
        }
        Ok(Tried { plan: plan.clone(), found: 0, times })
    }

    /// Runs a plan as its campaign file would, and returns that form if it fails as the file expects. A smaller run can
    /// show further anomalies. The file must expect them too, and that changes the run, so it is then tried again.
    async fn try_as_written(&mut self, plan: &RunPlan) -> anyhow::Result<Option<RunPlan>> {
        let mut goal = self.goal.clone();
        for _ in 0..2 {
            let written = campaign_file::as_written(plan, &goal, self.registry)?;
            let (found, _) = self.runs.tries(&written, &self.wanted, 1, None).await?;
            self.tried += 1;
            if found == 0 {
                break;
            }
            if self.runs.shown.is_subset(&goal) {
                self.goal = goal;
                return Ok(Some(written));
            }
            goal.extend(self.runs.shown.iter().cloned());
        }
        Ok(None)
    }

    fn summary(&self, stored: &Stored, shrunk: &Tried, file: &Path) -> ShrinkSummary {
        let anomalies: BTreeSet<String> = self.goal.iter().map(|(_, kind)| kind.clone()).collect();
        let Tried { plan, found, times } = shrunk;
        ShrinkSummary {
            schema_version: SCHEMA_VERSION,
            run: stored.dir.to_string_lossy().into_owned(),
            file: (*found > 0).then(|| file.to_string_lossy().into_owned()),
            anomalies: anomalies.into_iter().collect(),
            found: *found,
            times: *times,
            runs: self.tried,
            steps: plan.schedule.len(),
            nodes: plan.nodes,
            workers: plan.workers,
            time_limit_seconds: plan.time_limit.as_secs_f64(),
        }
    }
}
