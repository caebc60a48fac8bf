//! The hunt's main loop, which tries seeds in parallel.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Instant;

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_campaign::run::Job;
use squall_campaign::{Exit, Registry, store};
use squall_cluster::Provider;
use squall_engine::{Error, Progress, Stop};
use squall_reports::{RunOutcome, RunResult};
use tokio::task::JoinSet;

use super::corpus::Corpus;
use super::coverage::coverage;
use super::plans::Plans;
use super::record::{Record, SeedLine};
use crate::stored::injected;
use crate::{HuntOptions, SearchObserver};

/// The hunt stops after this many harness errors.
const BROKEN_MAX: u64 = 10;

/// The number of seeds per outcome.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Tally {
    pub passed: u64,
    pub failed: u64,
    pub unknown: u64,
    pub broke: u64,
}

impl Tally {
    fn add(&mut self, outcome: RunOutcome) {
        *match outcome {
            RunOutcome::Pass => &mut self.passed,
            RunOutcome::Fail => &mut self.failed,
            RunOutcome::Unknown => &mut self.unknown,
            RunOutcome::Error => &mut self.broke,
        } += 1;
    }

    pub fn seeds(&self) -> u64 {
        self.passed + self.failed + self.unknown + self.broke
    }

    /// The exit code. Unknown verdicts matter only if no seed passed.
    pub fn exit(&self) -> Exit {
        match self {
            Tally { failed: 1.., .. } => Exit::Invalid,
            Tally { broke: 1.., .. } => Exit::Broken,
            Tally { passed: 1.., .. } => Exit::Valid,
            _ => Exit::Unknown,
        }
    }
}

/// A seed that failed.
#[derive(Clone, Debug)]
pub(super) struct Found {
    pub run: RunResult,
    /// Whether rerunning the seed gave an identical run.
    pub same: bool,
}

/// The state of a running hunt.
pub(super) struct Search<'a> {
    registry: &'a Registry,
    plans: &'a Plans,
    provider: Arc<dyn Provider>,
    pub record: Record,
    stop: Stop,
    observer: &'a dyn SearchObserver,
    pub tally: Tally,
    pub begun: Instant,
    corpus: Corpus,
    /// Alternates between mutating a corpus entry and trying a fresh seed.
    mutate_next: bool,
}

/// A plan, and the seed of the run that it was mutated from.
type Plan = (RunPlan, Option<u64>);

impl<'a> Search<'a> {
    pub fn new(
        registry: &'a Registry,
        plans: &'a Plans,
        provider: Arc<dyn Provider>,
        record: Record,
        stop: Stop,
        observer: &'a dyn SearchObserver,
    ) -> Search<'a> {
        let (tally, begun, corpus) = (Tally::default(), Instant::now(), Corpus::default());
        Search { registry, plans, provider, record, stop, observer, tally, begun, corpus, mutate_next: false }
    }

    /// The folder of a run that is kept.
    pub fn folder(&self, run: &RunResult) -> PathBuf {
        self.record.dir.join(&run.name)
    }

    /// The folder for runs that are discarded.
    pub fn scratch(&self) -> PathBuf {
        self.record.dir.join(".tries")
    }

    /// Removes the scratch folder, including leftovers of interrupted runs.
    pub fn clear(&self) -> Result<(), Error> {
        let dir = self.scratch();
        match std::fs::remove_dir_all(&dir) {
            Err(e) if dir.exists() => Err(Error::io(format!("{} cannot be removed", dir.display()), e)),
            _ => Ok(()),
        }
    }

    fn job(&self, plan: &RunPlan, within: &Path) -> anyhow::Result<Job> {
        Job::new(self.registry, plan, false, within.join(&plan.name), self.provider.clone())
    }

    fn next(&mut self, seeds: &mut impl Iterator<Item = u64>) -> Option<Plan> {
        self.mutate_next = !self.mutate_next;
        if self.mutate_next
            && let Some((plan, like)) = self.corpus.next()
        {
            return Some((plan, Some(like)));
        }
        seeds.next().map(|seed| (self.plans.of(seed), None))
    }

    /// Tries seeds until one fails, time is up, or there are no more.
    pub async fn run(&mut self, options: &HuntOptions) -> anyhow::Result<Option<Found>> {
        self.clear()?;
        let scratch = self.scratch();
        std::fs::create_dir(&scratch).map_err(|e| Error::io("a folder for simulations cannot be made", e))?;
        let tried = self.record.tried.clone();
        let mut seeds = (options.seed..).filter(|seed| !tried.contains(seed));
        let mut left = options.seeds.unwrap_or(u64::MAX);
        let cores = available_parallelism().map_or(1, usize::from);
        let parallel = options.parallel.map_or(cores, |n| n as usize);
        let (halt, mut running) = (Stop::following(&self.stop), JoinSet::new());
        let deadline = tokio::time::sleep(options.time_limit);
        tokio::pin!(deadline);
        let mut look = tokio::time::interval(self.observer.progress_interval());
        look.tick().await;
        let mut found = None;
        loop {
            while running.len() < parallel && !halt.is_stopped() && left > 0 {
                let Some((plan, like)) = self.next(&mut seeds) else { break };
                left -= 1;
                let (job, halt) = (self.job(&plan, &scratch)?, halt.clone());
                // A mutated fault may hit nodes that are down, so do not require it to have an effect.
                let job = if like.is_some() { job.with_any_faults() } else { job };
                running.spawn(async move {
                    let look =
                        |dir: &Path, run: &RunResult| (coverage(dir, run), injected(dir, &plan, false));
                    let (run, (features, steps)) = job.for_result_and(halt, look).await?;
                    Ok::<_, Error>((plan, like, run, features, steps))
                });
            }
            let joined = tokio::select! {
                joined = running.join_next() => joined,
                () = &mut deadline, if !halt.is_stopped() => { halt.stop("time is up"); continue }
                _ = look.tick() => {
                    self.observer.hunt_progress(self.tally, self.begun.elapsed(), options.time_limit);
                    continue
                }
            };
            let Some(joined) = joined else { break };
            let ended = joined.map_err(|e| Error::Broken(format!("a run's task panicked: {e}")))??;
            let (plan, like, run, features, steps) = ended;
            if halt.is_stopped() && run.hash.is_none() {
                // The run was interrupted; a resumed hunt tries it again.
                continue;
            }
            if let Ok(schedule) = steps {
                self.corpus.add(&features, RunPlan { schedule, faults: Vec::new(), ..plan.clone() });
            }
            let mut line = SeedLine::of(&run, like);
            match run.outcome {
                // Report only one failure; a resumed hunt finds this one again.
                RunOutcome::Fail if found.is_some() => continue,
                RunOutcome::Fail => {
                    let Some(rerun) = self.rerun(&plan, &run).await? else { continue };
                    if rerun.run.outcome == RunOutcome::Fail {
                        found = Some(rerun);
                        halt.stop("a seed failed");
                    } else {
                        line.outcome = RunOutcome::Error;
                    }
                }
                // Keep the files of the first error for diagnosis.
                RunOutcome::Error if self.tally.broke == 0 => drop(self.rerun(&plan, &run).await?),
                _ => {}
            }
            self.record.add(&line)?;
            self.tally.add(line.outcome);
            if self.tally.broke >= BROKEN_MAX {
                halt.stop("too many runs broke");
            }
        }
        self.observer.hunt_paused();
        Ok(found)
    }

    /// Reruns a seed and keeps all its files. Returns `None` if interrupted.
    async fn rerun(&self, plan: &RunPlan, first: &RunResult) -> anyhow::Result<Option<Found>> {
        self.observer.hunt_paused();
        // An interrupted hunt may have left this run's folder.
        store::set_aside(&self.record.dir, &first.name)?;
        let job = self.job(plan, &self.record.dir)?;
        let run = job.run(self.stop.clone(), Progress::default()).await;
        if self.stop.is_stopped() && run.hash.is_none() {
            return Ok(None);
        }
        self.observer.run_finished(&run);
        let same = run.hash == first.hash && (run.hash.is_some() || run.outcome == first.outcome);
        if !same {
            self.observer.seed_diverged(first.seed);
        }
        Ok(Some(Found { run, same }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_find_outranks_what_broke_and_undecided_seeds_count_only_alone() {
        let exit = |outcomes: &[RunOutcome]| {
            let mut tally = Tally::default();
            outcomes.iter().for_each(|outcome| tally.add(*outcome));
            assert_eq!(tally.seeds(), outcomes.len() as u64);
            tally.exit().code()
        };
        use RunOutcome::{Error, Fail, Pass, Unknown};
        assert_eq!(exit(&[Pass, Error, Fail]), 1);
        assert_eq!(exit(&[Pass, Error, Unknown]), 255);
        assert_eq!(exit(&[Unknown, Pass]), 0);
        assert_eq!(exit(&[Unknown]), 2);
        assert_eq!(exit(&[]), 2);
    }
}
