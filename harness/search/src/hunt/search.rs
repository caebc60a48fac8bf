//! The hunt's main loop. It runs seeds in parallel, and lends one of its slots to shrinking for part of the time.

mod afterwards;
mod enter;
mod learn;
mod sharing;

use std::collections::BTreeSet;
use std::pin::Pin;
use std::time::{Duration, Instant};

use squall_campaign::internal::Scratch;
use squall_engine::{Error, Stop};
use squall_facts::panics::PanicWatch;
use squall_reports::RunResult;
use squall_reports::hunt::{Doubt, Finding, Shrinking, WorkerState};

use super::attempt::{Active, Attempt, SCRATCH, Shared, remove};
use super::coverage::Coverage;
use super::guide::Guide;
use super::harms::Samples;
use super::ledger;
use super::pool::Pool;
use super::record::Record;
use super::shared::Work;
use super::shrinker::{Examined, Shrunk, Silent, Subject, examine};
use super::tally::{Recent, Tally};
use crate::experiment::Slots;
use crate::experiment::{HUNG, Pace, cpu_time};
use crate::{HuntOptions, SearchObserver};

/// The time between rewrites of the report, unless something is found.
const SAVE_EVERY: Duration = Duration::from_secs(10);
/// A simulation that still gets on may take this many times as long as one that hangs.
const LEEWAY: u32 = 4;
/// The largest share of the slots' time that shrinking gets while the search goes on.
const SHRINK_SHARE: f64 = 0.2;
/// Each finding is shrunk, and then studied, for a twentieth of the hunt's time limit, within these bounds. A hunt that is
/// shorter than the lower one gives its own time, down to a third of that.
const SHRINK_BOUNDS: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(600));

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
    /// How many of those broke before their cluster served, with a drawn number of nodes.
    broke_drawn: u64,
    pub found: Option<Found>,
    pub begun: Instant,
    /// The report's elapsed time at `begun`, and the difference between its processor time and that of the process.
    offsets: (f64, f64),
    recent: Recent,
    samples: Samples,
    /// The commands of templates that the runs of this execution have listed.
    commands: BTreeSet<String>,
    coverage: Coverage,
    /// The findings that this execution has examined.
    examined: BTreeSet<String>,
    saved: Instant,
    /// Whether this worker has left the harms to another.
    awaits_harms: bool,
}

type Shrinker<'a> = Pin<Box<dyn Future<Output = Examined> + 'a>>;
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
        let offsets = (record.report.seconds, record.report.cpu_seconds - cpu_time().as_secs_f64());
        let (tally, found, recent) = Default::default();
        Search {
            shared,
            guide,
            options,
            observer,
            coverage: Coverage::after(&record.report.tried),
            record,
            tally,
            broke_drawn: 0,
            found,
            begun,
            offsets,
            recent,
            samples: Samples::default(),
            commands: BTreeSet::new(),
            saved: begun,
            awaits_harms: false,
            examined: BTreeSet::new(),
        }
    }

    /// Searches until a limit is reached, then shrinks what is left. `broken_max` ends a hunt whose first runs all break or cannot be simulated.
    pub async fn run(&mut self, broken_max: u64) -> anyhow::Result<()> {
        let (scratch, panics) = (self.record.dir.join(SCRATCH), PanicWatch::start());
        remove(&scratch)?;
        let _scratch = Scratch::create(scratch.clone())
            .map_err(|e| Error::io("a folder for the runs cannot be made", e))?;
        self.record.report.running = true;
        self.save()?;
        let mut running = Pool::new();
        let mut ended = self.search(&mut running, broken_max).await;
        // After an error, the other runs must end before their folders are removed.
        self.halt("the hunt ended");
        while running.next().await.is_some() {}
        self.shared.starts.replace(Slots::new(&scratch));
        self.observer.hunt_paused();
        if ended.is_ok() {
            ended = self.follow_up().await;
        }
        if panics.saw_one() {
            let reason =
                "squall had an internal error, which may hide a finding; please report it".to_owned();
            self.record.report.evidence.of_parts.push(Doubt { reason, broken: true });
        }
        self.record_end(ended.as_ref().err());
        let tidied = self.save().and_then(|()| remove(&scratch));
        self.leave().await;
        ended.and(tidied.map_err(Into::into))
    }

    /// Waits until the place has this worker's results. If it does not get them, the worker cannot pass, but its stored report can.
    async fn leave(&mut self) {
        let Some(peers) = &self.shared.peers else { return };
        let left = peers.leave(self.shared.stop.is_stopped()).await;
        self.listen();
        if let Err(error) = left {
            let dir = self.record.dir.display();
            let reason =
                format!("the last results were not shared: {error}; add {dir} to the paths of `--merge`");
            self.record.report.evidence.of_parts.push(Doubt { reason, broken: true });
        }
    }

    async fn follow_up(&mut self) -> anyhow::Result<()> {
        let search_ended = Instant::now();
        self.warn_of_unswept();
        self.shrink_the_rest().await?;
        self.ask_the_real_kernel().await?;
        self.try_the_test().await?;
        self.help_the_others(search_ended).await
    }

    /// Enters how this execution has ended into the report.
    fn record_end(&mut self, error: Option<&anyhow::Error>) {
        self.record.report.running = false;
        let is_lost = error.is_none() && squall_campaign::run::is_interrupted(&self.shared.stop);
        self.own_row()
            .into_iter()
            .for_each(|row| row.state = if is_lost { WorkerState::Lost } else { WorkerState::Ended });
        super::parts::drop_deleted(&mut self.record.report.evidence.parts, &self.commands);
        let latest = &mut self.record.report.evidence.latest;
        latest.unfinished = self.shared.unfinished.take();
        if let Some(error) = error {
            latest.ended_early = Some(Doubt { reason: format!("the hunt broke: {error:#}"), broken: true });
        } else if squall_campaign::run::is_interrupted(&self.shared.stop) {
            latest.ended_early = Some(Doubt::untested("the hunt was interrupted"));
        }
        // The user did not ask for a cluster size that squall drew, so its failed starts do not fail the hunt.
        if !self.options.keep_going {
            latest.fatal_errors = self.tally.broke - self.broke_drawn;
        }
    }

    fn give_up(&mut self) {
        let reason = "the hunt gave up, because nearly all of its latest runs had no verdict".to_owned();
        let broken = self.tally.broke > self.tally.unknown;
        self.record.report.evidence.latest.ended_early = Some(Doubt { reason, broken });
    }

    async fn search(&mut self, running: &mut Running<'a>, broken_max: u64) -> anyhow::Result<()> {
        let slots = self.slots();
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
            // Shrinking waits until it has earned part of its time, because early findings come in quick succession.
            // A worker begins its first at once: the others go on searching, and need time to take over if it is lost.
            let is_due = shrink_time + self.shrink_limit() <= allowed
                || shrink_time.is_zero() && self.shared.peers.is_some();
            if !over && is_due && shrinker.is_none() && running.len() < slots {
                (shrinker, shrink_begun) = (self.next_shrinker(1).await, Instant::now());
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
                    let all_broke = self.tally.seeds() >= broken_max && self.tally.are_all_unusable(&self.record.report);
                    if self.found.is_some() && !self.options.keep_going {
                        why = Some("a seed failed");
                    } else if self.record.report.evidence.latest.ended_early.is_some() {
                        why = Some("the hunt cannot go on");
                    } else if !over && (all_broke || self.recent.is_hopeless()) {
                        self.give_up();
                        why = Some("too many runs broke");
                    }
                }
                Some(shrunk) = async { Some(shrinker.as_mut()?.await) } => {
                    (shrinker, shrink_time) = (None, shrink_time + shrink_begun.elapsed());
                    self.shrunk(shrunk)?;
                }
                () = &mut deadline, if !over => {
                    self.stop_hung(self.recent.patience_at_end(self.begun.elapsed()), 1);
                    why = Some("time is up");
                }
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

    fn slots(&self) -> usize {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        // Real clusters that share the processors disturb each other's timeouts.
        let usual = if self.shared.provider.is_deterministic() { cores } else { 1 };
        self.options.parallel.map_or(usual, |n| n as usize)
    }

    fn start(&mut self, running: &mut Running<'a>, number: u64) {
        let pick = self.guide.next(&mut self.record.state, &self.coverage);
        let (shared, halt) = (self.shared, Stop::default());
        // In real time a run needs as long as its plan says, however fast the others were.
        let planned =
            pick.plan.warm_up + pick.plan.time_limit + pick.plan.ready_limit + pick.plan.recovery_limit;
        let grace = if shared.provider.is_deterministic() { Duration::ZERO } else { planned };
        let folder = shared.dir.join(SCRATCH).join(pick.folder());
        shared
            .active
            .borrow_mut()
            .insert(number, Active { stop: halt.clone(), since: Instant::now() + grace, folder });
        running.add(shared.attempt(pick, halt, number));
    }

    /// Stops the runs in progress, but not their confirmations.
    fn halt(&self, why: &str) {
        self.shared.active.borrow().values().for_each(|run| run.stop.stop(why));
    }

    fn stop_hung(&self, patience: Duration, leeway: u32) {
        let active = self.shared.active.borrow();
        active.values().filter(|run| run.is_overdue(patience, leeway)).for_each(|run| run.stop.stop(HUNG));
    }

    /// Stops runs that hang, and rewrites the report when it is due.
    fn housekeeping(&mut self) -> Result<(), Error> {
        self.stop_hung(self.recent.patience(), LEEWAY);
        self.listen();
        if self.saved.elapsed() >= SAVE_EVERY { self.save() } else { Ok(()) }
    }

    fn update_clocks(&mut self) {
        let rounded = |seconds: f64| (seconds * 100.0).round() / 100.0;
        let report = &mut self.record.report;
        report.seconds = rounded(self.offsets.0 + self.begun.elapsed().as_secs_f64());
        report.cpu_seconds = rounded(self.offsets.1 + cpu_time().as_secs_f64());
    }

    fn save(&mut self) -> Result<(), Error> {
        self.update_clocks();
        ledger::sample(&mut self.record.report, self.record.state.corpus.features());
        self.saved = Instant::now();
        self.record.state.causes = self.shared.causes.borrow().clone();
        self.coverage.write_to(&mut self.record.report.tried);
        let (runs, cpu_seconds) = (self.record.report.runs(), self.record.report.cpu_seconds);
        self.own_row().into_iter().for_each(|row| (row.runs, row.cpu_seconds) = (runs, cpu_seconds));
        // The others get the report even if this machine's disk is full.
        let saved = self.record.save();
        self.shared.peers.iter().for_each(|peers| peers.publish(&self.record));
        saved
    }

    fn shrink_limit(&self) -> Duration {
        let least = self.options.time_limit.clamp(SHRINK_BOUNDS.0 / 3, SHRINK_BOUNDS.0);
        (self.options.time_limit / 20).clamp(least, SHRINK_BOUNDS.1)
    }

    /// The new findings with an example that still need to be examined, the oldest first.
    fn to_examine(&self) -> Vec<Subject> {
        let is_wanted = self.options.shrink && (self.options.keep_going || self.options.resume);
        let needs_it = |finding: &&Finding| {
            let lacks_nearby = finding.nearby.is_none() && self.shared.provider.runs_in_simulator();
            (finding.shrinking == Shrinking::Pending || lacks_nearby)
                && !self.examined.contains(&finding.signature)
        };
        let findings = self.record.report.new_findings().filter(|_| is_wanted).filter(needs_it);
        let subject = |it: &Finding| {
            Some(self.subject(it.run.clone()?, it.signature.clone(), it.shrinking == Shrinking::Pending))
        };
        findings.filter_map(subject).collect()
    }

    /// Begins to examine the first of those that no other worker does.
    async fn next_shrinker(&self, parallel: usize) -> Option<Shrinker<'a>> {
        for subject in self.to_examine() {
            if self.may_do(Work::Explanation(&subject.signature)).await {
                self.shared
                    .peers
                    .iter()
                    .for_each(|_| self.observer.hunt_noted(&format!("explaining {}", subject.signature)));
                return Some(self.shrinker(subject, parallel));
            }
        }
        None
    }

    fn shrinker(&self, subject: Subject, parallel: usize) -> Shrinker<'a> {
        let limit = self.shrink_limit();
        Box::pin(examine(self.shared, subject, (limit, limit), parallel, &Silent))
    }

    fn subject(&self, run: String, signature: String, shrinks: bool) -> Subject {
        let earlier =
            self.record.report.new_findings().take_while(|it| it.signature != signature).cloned().collect();
        Subject {
            pace: Pace(self.record.state.durations.get(&run).copied()),
            run,
            signature,
            shrinks,
            earlier,
        }
    }

    fn shrunk(&mut self, Examined { signature, smallest, nearby, cost }: Examined) -> Result<(), Error> {
        let warn = |what: &str, e: anyhow::Error| {
            self.observer.hunt_noted(&format!("{signature} could not be {what}: {e:#}"))
        };
        let Shrunk { smallest, story } = smallest.map_err(|e| warn("shrunk", e)).unwrap_or_default();
        if let Some(needed) = story.as_ref().and_then(|story| story.needed.clone()) {
            self.shared.causes.borrow_mut().record_needed_faults(&signature, needed.into_iter().collect());
        }
        let nearby = nearby.map_err(|e| warn("studied", e)).ok().flatten();
        let finding = self.record.report.findings.iter_mut().find(|finding| finding.signature == signature);
        if let Some(finding) = finding {
            finding.shrinking = match &smallest {
                Some(_) => Shrinking::Done,
                None if finding.shrinking == Shrinking::Done => Shrinking::Done,
                // An interrupted attempt says nothing, and a resumed hunt makes it again.
                None if self.shared.stop.is_stopped() => finding.shrinking,
                None => Shrinking::NotReproduced,
            };
            finding.smallest = smallest.or(finding.smallest.take());
            finding.story = story.or(finding.story.take());
            finding.nearby = nearby.or(finding.nearby);
        }
        let (work, is_finished) = (Work::Explanation(&signature), !self.shared.stop.is_stopped());
        self.charge(work, cost);
        self.own_row()
            .into_iter()
            .filter(|_| is_finished)
            .for_each(|row| row.explained.push(signature.clone()));
        self.examined.insert(signature.clone());
        let saved = self.save();
        self.end_work(work, is_finished);
        saved
    }

    /// Examines findings after the search. A hunt that keeps going begins none after a further quarter of its time limit.
    async fn shrink_the_rest(&mut self) -> Result<(), Error> {
        let (begun, time_limit) = (Instant::now(), self.options.time_limit);
        if let Some(Found { folder, signature, .. }) = self.found.clone()
            && !self.options.keep_going
            && self.options.shrink
            && !self.shared.stop.is_stopped()
        {
            let limits = (time_limit, time_limit / 10);
            let subject = self.subject(folder, signature, true);
            let examined = examine(self.shared, subject, limits, self.slots(), self.observer).await;
            self.shrunk(examined)?;
            if !self.options.resume {
                return Ok(());
            }
        }
        while !self.shared.stop.is_stopped()
            && (begun.elapsed() <= time_limit / 4 || self.begun.elapsed() <= time_limit)
            && let Some(shrinker) = self.next_shrinker(self.slots()).await
        {
            if self.shared.peers.is_none() {
                self.observer.hunt_noted("the search has ended; shrinking a finding");
            }
            self.shrunk(shrinker.await)?;
        }
        Ok(())
    }
}
