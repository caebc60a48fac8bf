//! Finds the smallest campaign that still shows a run's anomaly.
//!
//! The run's injections become a fixed schedule. The plan is then reduced one change at a time while the anomaly still
//! appears: fewer faults, less time, fewer nodes, fewer clients, fewer keys, shorter faults. Real clusters fail
//! intermittently, so each candidate runs several times and is accepted if it fails at least half as often as the
//! original. `reduce` does the same for deterministic providers, where one failing run is enough.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_campaign::{Refused, Registry, store};
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;

use crate::SearchObserver;
use crate::experiment::{FailureId, Reruns, Runner};
use crate::explain::{Explained, Inquiry, lab_in};
use crate::reduce::campaign_file;
use crate::reduce::candidates::{Candidate, candidates, works};
use crate::run::stored::{AnomalyType, Stored};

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
    stored.check_reducible()?;
    if stored.findings().is_empty() {
        let text = format!("{} found no anomaly: there is nothing to shrink", stored.dir.display());
        return Err(Refused::new(text).into());
    }
    let file = options.output.clone().unwrap_or_else(|| stored.dir.join("smallest.yaml"));
    options.output.as_deref().map_or(Ok(()), refuse_foreign)?;
    let (mut goal, (times, limit)) = (stored.findings(), (options.times, options.time_limit));
    let (Tried { plan, found, times }, runs) =
        if stored.plan.provider.make().map_err(Refused::from)?.is_deterministic() {
            let mut lab = lab_in(&options.store, registry, &stored, stop)?;
            let inquiry = Inquiry { stored: &stored, file: file.clone(), times, limit, is_thorough: false };
            let mut tried = Tried { plan: stored.plan.clone(), found: 0, times: 1 };
            if let Some(Explained { smallest, story }) = inquiry.run(&mut lab, observer).await? {
                story.iter().for_each(|story| observer.explained(story, &stored.dir));
                (tried.plan, tried.found) = (smallest.failure.plan, smallest.expected.is_some().into());
                goal = smallest.expected.unwrap_or(goal);
            }
            (tried, lab.runs)
        } else {
            // A refusal must come before the store gets a new latest folder.
            stored.plan.spec(registry, PathBuf::new())?;
            let runs =
                Reruns::new(Runner::of(registry, &stored.plan, stop)?, &options.store, "shrink", observer)?;
            let mut shrinking = Shrinking::new(registry, runs, &stored, times, limit);
            (shrinking.run(&stored, &file).await?, shrinking.tried)
        };
    Ok(ShrinkSummary {
        schema_version: SCHEMA_VERSION,
        run: stored.dir.to_string_lossy().into_owned(),
        file: (found > 0).then(|| file.to_string_lossy().into_owned()),
        anomalies: Vec::from_iter(goal.into_iter().map(|(_, kind)| kind).collect::<BTreeSet<_>>()),
        found,
        times,
        runs,
        steps: plan.schedule.len(),
        nodes: plan.nodes,
        workers: plan.workers,
        time_limit_seconds: plan.time_limit.as_secs_f64(),
    })
}

/// Fails if `file` has something else than an earlier result, such as the description or a program.
fn refuse_foreign(file: &Path) -> Result<(), Refused> {
    let is_foreign =
        |bytes: Vec<u8>| !bytes.is_empty() && !bytes.starts_with(campaign_file::HEADING.as_bytes());
    match file.is_file() && std::fs::read(file).is_ok_and(is_foreign) {
        true => Err(Refused(format!(
            "--output: {} exists, and `shrink` has not written it; remove it, or choose another name",
            file.display()
        ))),
        false => Ok(()),
    }
}

/// A run that was tried, and how often it failed.
pub(super) struct Tried {
    plan: RunPlan,
    pub found: u32,
    times: u32,
}

/// Shrinks a run of a provider that is not deterministic.
pub(super) struct Shrinking<'a> {
    registry: &'a Registry,
    runs: Reruns<'a>,
    /// The anomalies that the written campaign expects.
    goal: BTreeSet<AnomalyType>,
    /// What a candidate must show.
    pub wanted: FailureId,
    until: Instant,
    times: u32,
    tried: u32,
}

impl<'a> Shrinking<'a> {
    pub fn new(
        registry: &'a Registry,
        runs: Reruns<'a>,
        stored: &Stored,
        times: u32,
        limit: Duration,
    ) -> Shrinking<'a> {
        let until = Instant::now() + limit;
        Shrinking {
            registry,
            runs,
            goal: stored.findings(),
            wanted: FailureId::any_symptom(stored),
            until,
            times,
            tried: 0,
        }
    }

    /// Shrinks the run and writes the campaign to `file`. Writes nothing if the failure cannot be reproduced.
    pub async fn run(&mut self, stored: &Stored, file: &Path) -> anyhow::Result<Tried> {
        let plan = RunPlan { schedule: stored.steps(false)?, faults: Vec::new(), ..stored.plan.clone() };
        let first = self.attempt(&plan, None).await?;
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
        if !self.runs.is_interrupted() {
            // Measure the final campaign's failure rate without stopping early.
            let again = self.attempt(&best.plan, None).await?;
            // The campaign has failed before, even if it does not now.
            best = if again.found > 0 { again } else { Tried { times: best.times + again.times, ..best } };
        }
        let text = campaign_file::campaign(&best.plan, &self.goal, (best.found, best.times), self.registry)?;
        store::write(file, text.as_bytes())?;
        self.runs.observer.shrink_finished(file, best.found, best.times);
        Ok(best)
    }

    /// Repeatedly accepts the first smaller candidate that still fails often enough. Stops when there is none, at the
    /// time limit or on an interrupt.
    async fn reduce(&mut self, mut best: Tried) -> anyhow::Result<Tried> {
        let enough = best.found.div_ceil(2);
        'again: loop {
            for Candidate { what, plan } in
                candidates(&best.plan).into_iter().filter(|it| works(&it.plan, self.registry))
            {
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
        let (found, times) = self.runs.tries(plan, &self.wanted, self.times, enough).await?;
        self.tried += times;
        Ok(Tried { plan: plan.clone(), found, times })
    }
}
