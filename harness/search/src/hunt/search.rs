//! The hunt's main loop. It runs seeds in parallel, and lends one of its slots to shrinking for part of the time.

use std::collections::BTreeSet;
use std::pin::Pin;

use std::time::{Duration, Instant};

use squall_engine::{Error, Stop};
use squall_reports::hunt::Shrinking;
use squall_reports::{RunOutcome, RunResult};

use super::attempt::{Attempt, HUNG, SCRATCH, Shared, remove};
use super::features::last_failpoints;
use super::guide::Guide;
use super::ledger;
use super::pool::Pool;
use super::record::{Record, SeedLine};
use super::shrinker::{Silent, shrink};
use super::steering::settings;
use super::tally::{Recent, Tally};
use crate::{HuntOptions, SearchObserver};

/// The time between rewrites of the report, unless something is found.
const SAVE_EVERY: Duration = Duration::from_secs(10);
/// The largest share of the slots' time that shrinking gets while the search goes on.
const SHRINK_SHARE: f64 = 0.2;
/// Each finding is shrunk for a twentieth of the hunt's time limit, within these bounds.
const SHRINK_BOUNDS: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(600));
/// A run counts as wasted if each of its findings has been seen this often.
const SEEN_ENOUGH: u64 = 2;

/// The first run of this execution that showed a new finding.
#[derive(Clone, Debug)]
pub(super) struct Found {
    pub run: RunResult,
    pub folder: String,
    pub signature: String,
    pub same: Option<bool>,
}

/// The state of a running hunt.
pub(super) struct Search<'a> {
    shared: &'a Shared<'a>,
    guide: Guide<'a>,
    options: &'a HuntOptions,
    observer: &'a dyn SearchObserver,
    pub record: Record,
    /// The runs of this execution; the report also counts those before a resumption.
    pub tally: Tally,
    /// How many of those that broke had a drawn number of nodes.
    pub broke_drawn: u64,
    pub found: Option<Found>,
    pub begun: Instant,
    /// The report's elapsed time at `begun`, and the difference between its processor time and that of the process.
    offsets: (f64, f64),
    recent: Recent,

    saved: Instant,
}

/// A finding's signature, and the result of shrinking it.
type Shrunk = (String, anyhow::Result<Option<String>>);
type Shrinker<'a> = Pin<Box<dyn Future<Output = Shrunk> + 'a>>;
type Running<'a> = Pool<'a, anyhow::Result<Option<Attempt>>>;

impl<'a> Search<'a> {
    pub fn new(
        shared: &'a Shared<'a>,
        guide: Guide<'a>,
        record: Record,
        options: &'a HuntOptions,
        observer: &'a dyn SearchObserver,
    ) -> Search<'a> {
        let begun = Instant::now();
        let offsets = (record.report.seconds, record.report.cpu_seconds - cpu_seconds());
        let (tally, found, recent) = Default::default();
        Search {
            shared,
            guide,
            options,
            observer,
            record,
            tally,
            broke_drawn: 0,
            found,
            begun,
            offsets,
            recent,
            saved: begun,
        }
    }

    /// Searches until a limit is reached, then shrinks what is left. `broken_max` ends a hunt whose first runs all break.
    pub async fn run(&mut self, broken_max: u64) -> anyhow::Result<()> {
        let scratch = self.record.dir.join(SCRATCH);
        remove(&scratch)?;
        std::fs::create_dir(&scratch).map_err(|e| Error::io("a folder for the runs cannot be made", e))?;
        self.record.report.running = true;
        self.save()?;
        let mut running = Pool::new();
        let mut ended = self.search(&mut running, broken_max).await;
        // After an error, the other runs must end before their folders are removed.
        self.halt("the hunt ended");
        while running.next().await.is_some() {}
        self.observer.hunt_paused();
        if ended.is_ok() {
            ended = self.shrink_the_rest().await;
        }
        self.record.report.running = false;
        let tidied = self.save().and_then(|()| remove(&scratch));
        ended.and(tidied.map_err(Into::into))
    }

    async fn search(&mut self, running: &mut Running<'a>, broken_max: u64) -> anyhow::Result<()> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        // Real clusters that share the processors disturb each other's timeouts.
        let usual = if self.shared.provider.is_deterministic() { cores } else { 1 };
        let slots = self.options.parallel.map_or(usual, |n| n as usize);
        let (mut started, stop) = (0, self.shared.stop.clone());
        let mut deadline = std::pin::pin!(tokio::time::sleep(self.options.time_limit));
        let mut progress = tokio::time::interval(self.observer.progress_interval());
        progress.tick().await;
        let mut second = tokio::time::interval(Duration::from_secs(1));
        let (mut shrinker, mut shrink_begun, mut shrink_time) =
            (None::<Shrinker<'a>>, self.begun, Duration::ZERO);
        let mut over = stop.is_stopped();
        loop {
            let allowed = self.begun.elapsed().mul_f64(SHRINK_SHARE * slots as f64);
            // Shrinking waits until it has earned half of its time, because early findings come in quick succession.
            let is_due = shrink_time + self.shrink_limit() / 2 <= allowed;
            if !over && is_due && shrinker.is_none() && running.len() < slots {
                (shrinker, shrink_begun) = (self.next_shrinker(self.shrink_limit()), Instant::now());
            }
            while !over
                && running.len() + usize::from(shrinker.is_some()) < slots
                && self.options.seeds.is_none_or(|most| started < most)
            {
                started += 1;
                self.start(running, started);
            }
            if running.len() == 0 && shrinker.is_none() {
                return Ok(());
            }
            let mut why = None;
            tokio::select! {
                Some(attempt) = running.next() => {
                    attempt?.map(|attempt| self.enter(attempt)).transpose()?;
                    let all_broke = self.tally.broke >= broken_max && self.tally.broke == self.tally.seeds();
                    if self.found.is_some() && !self.options.keep_going {
                        why = Some("a seed failed");
                    } else if !over && (all_broke || self.recent.is_hopeless()) {
                        self.observer.hunt_noted("nearly all runs end without a verdict, so the search ends");
                        why = Some("too many runs broke");
                    }
                }
                Some(shrunk) = async { Some(shrinker.as_mut()?.await) } => {
                    (shrinker, shrink_time) = (None, shrink_time + shrink_begun.elapsed());
                    self.shrunk(shrunk)?;
                }
                () = &mut deadline, if !over => why = Some("time is up"),
                () = stop.stopped(), if !over => why = Some(squall_campaign::run::INTERRUPTED),
                _ = progress.tick() => {
                    self.observer.hunt_progress(self.tally, self.begun.elapsed(), self.options.time_limit);
                }
                _ = second.tick() => self.housekeeping()?,
            }
            if let Some(why) = why {
                over = true;
                self.halt(why);
            }
        }
    }

    fn start(&mut self, running: &mut Running<'a>, number: u64) {
        let pick = self.guide.next(&mut self.record.state);
        let (shared, halt) = (self.shared, Stop::default());
        // In real time a run needs as long as its plan says, however fast the others were.
        let planned =
            pick.plan.warm_up + pick.plan.time_limit + pick.plan.ready_limit + pick.plan.recovery_limit;
        let grace = if shared.provider.is_deterministic() { Duration::ZERO } else { planned };
        shared.active.borrow_mut().insert(number, (halt.clone(), Instant::now() + grace));
        running.add(shared.attempt(pick, halt, number));
    }

    /// Stops the runs in progress, but not their confirmations.
    fn halt(&self, why: &str) {
        self.shared.active.borrow().values().for_each(|(stop, _)| stop.stop(why));
    }

    /// Stops runs that hang, and rewrites the report when it is due.
    fn housekeeping(&mut self) -> Result<(), Error> {
        let patience = self.recent.patience();
        self.shared
            .active
            .borrow()
            .values()
            .filter(|(_, since)| since.elapsed() > patience)
            .for_each(|run| run.0.stop(HUNG));
        if self.saved.elapsed() >= SAVE_EVERY { self.save() } else { Ok(()) }
    }

    fn update_clocks(&mut self) {
        let rounded = |seconds: f64| (seconds * 100.0).round() / 100.0;
        let report = &mut self.record.report;
        report.seconds = rounded(self.offsets.0 + self.begun.elapsed().as_secs_f64());
        report.cpu_seconds = rounded(self.offsets.1 + cpu_seconds());
    }

    fn save(&mut self) -> Result<(), Error> {
        self.update_clocks();
        ledger::sample(&mut self.record.report, self.record.state.corpus.features());
        self.saved = Instant::now();
        self.record.save()
    }

    /// Enters a run into the report and the corpus.
    fn enter(&mut self, mut attempt: Attempt) -> Result<(), Error> {
        self.update_clocks();
        let mut line = line(&attempt, (self.record.report.seconds, self.record.report.cpu_seconds));
        if let Some(kept) = &attempt.kept {
            if kept.same == Some(false) {
                self.observer.hunt_paused();
                self.observer.seed_diverged(line.seed);
            }
            if line.outcome == RunOutcome::Fail && kept.run.outcome != RunOutcome::Fail {
                line.outcome = RunOutcome::Error;
                line.reason =
                    Some(format!("a failure did not come again with the same seed: {}", attempt.run.reason));
                line.signatures.clear();
                attempt.naming.clear();
                attempt.example_of.iter().for_each(|name| self.shared.groups().release(name));
                self.shared.decisive.set(false);
            }
            if !self.options.keep_going && attempt.naming.is_empty() {
                self.observer.hunt_paused();
                self.observer.run_finished(&kept.run);
            }
        }
        self.tally.add(line.outcome);
        self.broke_drawn +=
            u64::from(line.outcome == RunOutcome::Error && line.choices.contains_key("nodes"));
        self.recent.add(line.outcome, attempt.took);
        ledger::count(&mut self.record.report, &line, attempt.kept.is_some());
        let (first, repeats_only) = self.enter_findings(&attempt, &line);
        let (Record { report, state, .. }, Attempt { pick, run, observed, took, kept, .. }) =
            (&mut self.record, attempt);
        if line.outcome != RunOutcome::Error {
            report.targets.insert(format!("{} {}", run.target, run.target_version).trim().to_owned());
        }
        if pick.is_fresh() {
            state.seeds.insert(pick.recipe.seed);
        }
        let wasted = line.outcome != RunOutcome::Pass && repeats_only;
        state.steering.add(settings(&pick.plan, &pick.recipe.choices), wasted);
        state.sites.add(observed.sites);
        // About 100,000 system calls are simulated in a second.
        let cost = observed.calls.map_or(took.as_secs_f64(), |calls| calls as f64 / 1e5);
        let recipe = (line.outcome == RunOutcome::Pass).then_some(&pick.recipe);
        let got = report.strategies.entry(pick.strategy.to_owned()).or_default();
        got.features += state.corpus.add(observed.features, cost, recipe);
        got.runs += 1;
        got.failed += u64::from(line.outcome == RunOutcome::Fail);
        got.findings += first;
        ledger::sample(report, state.corpus.features());
        self.record.add(&line)?;
        if kept.is_some() { self.save() } else { Ok(()) }
    }

    /// Returns the number of findings that the run is the first to show, and whether all were seen often before.
    fn enter_findings(&mut self, attempt: &Attempt, line: &SeedLine) -> (u64, bool) {
        let faults: BTreeSet<String> = attempt.run.faults.iter().map(|fault| fault.kind.clone()).collect();
        let (mut first, mut repeats_only) = (0, true);
        for symptom in &attempt.naming {
            let place =
                ledger::enter(&mut self.record.report, &self.shared.groups(), symptom, line, Some(&faults));
            let finding = &mut self.record.report.findings[place];
            first += u64::from(finding.runs == 1);
            repeats_only &= finding.known || finding.runs >= SEEN_ENOUGH;
            let Some(kept) = &attempt.kept else { continue };
            if attempt.example_of.contains(&symptom.signature) {
                finding.run = Some(line.run.clone());
                finding.explanation.clone_from(&symptom.explanation);
                finding.repeated = kept.repetitions.len() as u32;
                finding.confirmed =
                    kept.repetitions.iter().filter(|s| s.contains(&symptom.signature)).count() as u32;
                finding.same = kept.same;
                finding.failpoints = last_failpoints(&self.record.dir.join(&line.run));
                self.record.state.examples.insert(symptom.signature.clone(), attempt.pick.recipe.clone());
                if self.options.keep_going || finding.known {
                    self.observer.hunt_found(finding, &self.record.dir);
                }
            }
            if !finding.known && self.found.is_none() {
                let (folder, signature) = (line.run.clone(), symptom.signature.clone());
                self.found = Some(Found { run: kept.run.clone(), folder, signature, same: kept.same });
                if !self.options.keep_going {
                    self.observer.hunt_paused();
                    self.observer.run_finished(&kept.run);
                }
            }
        }
        (first, repeats_only)
    }

    fn shrink_limit(&self) -> Duration {
        (self.options.time_limit / 20).clamp(SHRINK_BOUNDS.0, SHRINK_BOUNDS.1)
    }

    /// Begins to shrink the oldest new finding that still needs it.
    fn next_shrinker(&self, limit: Duration) -> Option<Shrinker<'a>> {
        let mut findings =
            self.record.report.new_findings().filter(|_| self.options.shrink && self.options.keep_going);
        let finding =
            findings.find(|finding| finding.shrinking == Shrinking::Pending && finding.run.is_some())?;
        let (shared, run, signature) = (self.shared, finding.run.clone()?, finding.signature.clone());
        Some(Box::pin(async move {
            let shrunk = shrink(shared, (&run, &signature), limit, &Silent).await;
            (signature, shrunk)
        }))
    }

    fn shrunk(&mut self, (signature, shrunk): Shrunk) -> Result<(), Error> {
        let smallest = shrunk.unwrap_or_else(|e| {
            self.observer.hunt_noted(&format!("{signature} could not be shrunk: {e:#}"));
            None
        });
        let finding = self.record.report.findings.iter_mut().find(|finding| finding.signature == signature);
        if let Some(finding) = finding {
            finding.shrinking = match &smallest {
                Some(_) => Shrinking::Done,
                // An interrupted attempt says nothing, and a resumed hunt makes it again.
                None if self.shared.stop.is_stopped() => finding.shrinking,
                None => Shrinking::NotReproduced,
            };
            finding.smallest = smallest.or(finding.smallest.take());
        }
        self.save()
    }

    /// Shrinks after the search. A hunt that keeps going takes at most a further quarter of its time limit.
    async fn shrink_the_rest(&mut self) -> anyhow::Result<()> {
        if let Some(Found { folder, signature, .. }) = self.found.clone().filter(|_| !self.options.keep_going)
        {
            if self.options.shrink && !self.shared.stop.is_stopped() {
                let smallest =
                    shrink(self.shared, (&folder, &signature), self.options.time_limit, self.observer)
                        .await?;
                self.shrunk((signature, Ok(smallest)))?;
            }
            return Ok(());
        }
        let (begun, limit) = (Instant::now(), self.shrink_limit());
        while !self.shared.stop.is_stopped()
            && begun.elapsed() + limit <= (self.options.time_limit / 4).max(limit + limit / 2)
            && let Some(shrinker) = self.next_shrinker(limit)
        {
            self.observer.hunt_noted("shrinking a finding");
            self.shrunk(shrinker.await)?;
        }
        Ok(())
    }
}

fn line(attempt: &Attempt, (seconds, cpu_seconds): (f64, f64)) -> SeedLine {
    let Attempt { pick, run, observed, .. } = attempt;
    SeedLine {
        seed: pick.recipe.id,
        run: pick.folder(),
        like: pick.like,
        outcome: run.outcome,
        hash: run.hash.clone(),
        operations: run.operations.total(),
        reason: (run.outcome != RunOutcome::Pass).then(|| run.reason.clone()),
        signatures: observed.symptoms.iter().map(|symptom| symptom.signature.clone()).collect(),
        choices: pick.recipe.choices.clone(),
        strategy: pick.strategy.to_owned(),
        seconds,
        cpu_seconds,
    }
}

/// The processor time of this process and of the children that it has waited for.
fn cpu_seconds() -> f64 {
    // Linux reports these times in hundredths of a second on every architecture that squall supports.
    const TICKS: f64 = 100.0;
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    fields.skip(11).take(4).filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() / TICKS
}
