//! Shrinks a failure of a deterministic provider.
//!
//! First short runs are tried, with only the last faults before the anomaly. If none fails, faults are left out of the run
//! itself, which stays the same until then, and the rest becomes a schedule of plain steps. The schedule is reduced one
//! change at a time. A change moves the timing, so a candidate that passes is tried again with
//! branches and other seeds, but only once every other candidate has had as many tries.

pub(crate) mod campaign_file;
pub(crate) mod candidates;
mod defaults;
pub(crate) mod events;
pub(crate) mod finer;
mod flow;
mod operations;
mod short;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_checkers::run::windows;
use squall_reports::text::counted;

use crate::SearchObserver;
use crate::experiment::{Failure, Lab, Plans, ended_at, with_only, with_start_seed};
use crate::run::stored::{AnomalyType, Stored, findings, logged_steps, millis};
use campaign_file::as_written;
use candidates::{Candidate, candidates, works};
use defaults::Drawn;

/// The original run, and then its schedule, get this many times more tries than a candidate.
const BASELINE_FACTOR: u32 = 10;
/// If this many first runs all end in a harness error, no further ones are tried.
const BROKEN_MAX: u32 = 3;
/// A run with more fault events or operations is not small yet, and its candidates get `PERSISTENCE` times the tries.
const SMALL: (u64, usize) = (3, 100);
const PERSISTENCE: (u32, u32) = (16, 4);
/// With few fault events, a stage ends when it has gained nothing for this part of the time, and for so many runs.
const STALLED: (u32, u32) = (10, 8);
/// The most tries of each short run before the whole schedule is reduced, and how many whole runs they may cost.
const SHORT_TRIES: (u32, u128) = (12, 4);
/// A run of this length is repeated only if no short one fails.
const LONG: Duration = Duration::from_secs(10);
/// If half the time is not enough for so many short runs in a row, the other half is not enough to reduce a long one.
const AFFORDABLE: u32 = 30;
/// The virtual time that starting and ending a run are taken to cost.
const STARTING: Duration = Duration::from_secs(1);
/// How long a run goes on after its anomaly, so that the operations around it can end.
const AFTERMATH: Duration = Duration::from_millis(500);

/// The smallest failure that was found.
pub(crate) struct Smallest {
    pub failure: Failure,
    /// The anomalies that its campaign file expects. `None` if it fails only with its random faults, and has no such file.
    pub expected: Option<BTreeSet<AnomalyType>>,
}

/// Shrinks a stored run. Each candidate gets `times` tries, until the time `until`. `None` if it does not fail again.
pub(crate) async fn reduce(
    lab: &mut Lab<'_>,
    stored: &Stored,
    (times, until): (u32, Instant),
    observer: &dyn SearchObserver,
) -> anyhow::Result<Option<Smallest>> {
    let share = |parts: u32| Some(Instant::now() + until.saturating_duration_since(Instant::now()) / parts);
    let (plan, result, history) = (stored.plan.clone(), stored.result.clone(), Arc::new(stored.history()?));
    let (best, expected) = (Failure { plan, result, history }, stored.findings());
    let (drawn, gained) = (Drawn::of(&stored.plan.target, lab.runner.registry), (Instant::now(), 0));
    let time = until.saturating_duration_since(Instant::now());
    let (patience, halfway) = (time / STALLED.0, until - time / 2);
    let mut reduction =
        Reduction { lab, best, expected, drawn, tries: BTreeMap::new(), gained, patience, halfway, observer };
    // Repeating a long run costs more than several short ones, and is not needed if one of them fails.
    let is_long = length(&stored.plan) >= LONG.as_millis();
    let (begun, half) = (Instant::now(), share(2));
    reduction.lab.allow_until(share(10));
    let mut is_written = is_long && reduction.short_runs(1).await?;
    reduction.lab.allow_until(half);
    let has_one_kind = is_long && !is_written && reduction.one_kind().await?;
    is_written = is_written || is_long && reduction.short_runs(SHORT_TRIES.0).await?;
    // A whole run costs at least two short ones. If there is no time for many, further short ones are the better chance.
    let batches = reduction.lab.runs.div_ceil(reduction.lab.parallel as u32);
    if !is_written
        && reduction.lab.is_over()
        && batches < AFFORDABLE
        && begun.elapsed() > Duration::from_secs(1)
    {
        reduction.lab.allow_until(Some(until));
        is_written = reduction.short_runs(SHORT_TRIES.0).await?;
    }
    is_written |= has_one_kind;
    if !is_written {
        // Without a failure there is nothing to write, so the time limit does not apply.
        reduction.lab.allow_until(None);
        let Some(failure) = reproduce(reduction.lab, stored, BASELINE_FACTOR * times, observer).await? else {
            return Ok(None);
        };
        reduction.best = failure;
        reduction.lab.allow_until(share(2));
        is_written = !is_long && reduction.short_runs(SHORT_TRIES.0).await?;
    }
    if !is_written {
        if reduction.lab.simulates() {
            reduction.lab.allow_until(share(5));
            reduction.best = leave_out_faults(reduction.lab, reduction.best, observer).await?;
        }
        reduction.lab.allow_until(None);
        is_written = reduction.schedule(BASELINE_FACTOR * times, until).await?;
    }
    if is_written && Instant::now() >= until {
        reduction.cut_off().await?;
    }
    // The last fifth of the time is for single operations, if there are still many.
    let settings_until = until - until.saturating_duration_since(Instant::now()) / 5;
    reduction.lab.allow_until(Some(settings_until));
    reduction.note_gain();
    while is_written && reduction.step(times).await? {}
    reduction.lab.allow_until(Some(until));
    if is_written && reduction.lab.simulates() {
        reduction.fewer_operations(times).await?;
    }
    while is_written
        && reduction.best.plan.simulation().only_operations.is_none()
        && reduction.step(times).await?
    {}
    if reduction.lab.is_over() {
        observer.shrink_stopped(reduction.lab.runner.stop.is_stopped());
    }
    Ok(Some(Smallest { failure: reduction.best, expected: is_written.then_some(reduction.expected) }))
}

/// The stored run, or else one with another seed, because the programs may have changed.
async fn reproduce(
    lab: &mut Lab<'_>,
    stored: &Stored,
    most: u32,
    observer: &dyn SearchObserver,
) -> anyhow::Result<Option<Failure>> {
    let before = lab.runs;
    let mut found =
        lab.repeat(&stored.plan, stored.result.hash.as_ref()).await?.and_then(|it| it.into_failure());
    let others: Vec<RunPlan> = (1..most)
        .map(|more| RunPlan { seed: stored.plan.seed.wrapping_add(more.into()), ..stored.plan.clone() })
        .collect();
    for batch in others.chunks(lab.parallel) {
        if found.is_some() || lab.is_over() || lab.broken.is_some() && lab.runs >= BROKEN_MAX {
            break;
        }
        found = lab.first(batch, Plans::Different).await?.map(|(_, failure)| failure);
    }
    match (&found, &lab.broken) {
        (None, _) if lab.runner.stop.is_stopped() => observer.shrink_stopped(true),
        (_, Some(error)) => anyhow::bail!("nothing was shrunk, because {error}"),
        (None, None) => observer.baseline_tried(stored.result.faults.len(), 0, lab.runs - before),
        (Some(failure), None) => observer.baseline_tried(failure.result.faults.len(), 1, 1),
    }
    Ok(found)
}

/// Ends the run after the anomaly, and leaves out the later injections.
/// Then it leaves out a half, a quarter, … of the others (Zeller and Hildebrandt's delta debugging, 2002). The late ones
/// come first, because their runs begin at late snapshots.
async fn leave_out_faults(
    lab: &mut Lab<'_>,
    mut best: Failure,
    observer: &dyn SearchObserver,
) -> anyhow::Result<Failure> {
    let injections = |of: &Failure| windows(&of.history).iter().map(|it| it.begin.id).collect::<Vec<u32>>();
    let seen = finer::first_anomaly(&best);
    let length = millis(seen.saturating_sub(best.history.main_phase().0)) + AFTERMATH;
    if length * 2 <= best.plan.time_limit
        && let Some((_, shorter)) = lab.first(&[ended_at(&best.plan, length)], Plans::Same).await?
    {
        observer.candidate_tried("ending after the anomaly", 1, 1, true);
        best = shorter;
    }
    let early: Vec<u32> =
        windows(&best.history).iter().filter(|it| it.from() <= seen).map(|it| it.begin.id).collect();
    let late = injections(&best).len() - early.len();
    if late > 0
        && let Some((_, smaller)) = lab.first(&[with_only(&best.plan, early)], Plans::Same).await?
    {
        observer.candidate_tried(&format!("without {}", counted(late as u64, "later fault")), 1, 1, true);
        best = smaller;
    }
    let mut size = injections(&best).len().div_ceil(2);
    // The injections of chunks that were tried at the present size.
    let mut tried: BTreeSet<u32> = BTreeSet::new();
    while size > 0 && !lab.is_over() {
        let all = injections(&best);
        let open: Vec<u32> = all.iter().copied().filter(|id| !tried.contains(id)).collect();
        let chunks: Vec<&[u32]> = open.rchunks(size).collect();
        let without =
            |chunk: &&[u32]| with_only(&best.plan, all.iter().copied().filter(|id| !chunk.contains(id)));
        match lab.first(&chunks.iter().map(without).collect::<Vec<_>>(), Plans::Same).await? {
            Some((place, smaller)) => {
                observer.candidate_tried(
                    &format!("without {}", counted(chunks[place].len() as u64, "fault")),
                    1,
                    1,
                    true,
                );
                tried.extend(chunks[..=place].iter().copied().flatten());
                best = smaller;
            }
            None => {
                (size, tried) = (
                    if size == 1 || all.len() <= 1 { 0 } else { size.min(all.len()).div_ceil(2) },
                    BTreeSet::new(),
                )
            }
        }
    }
    Ok(best)
}

/// A plan that has these steps in place of all its faults.
pub(crate) fn with_schedule(plan: &RunPlan, schedule: Vec<StepPlan>) -> RunPlan {
    let mut plan = RunPlan { schedule, faults: Vec::new(), lanes: None, ..plan.clone() };
    let mut options = plan.simulation();
    options.only_faults = None;
    plan.time_limit = options.amendment.take().and_then(|it| it.end).unwrap_or(plan.time_limit);
    plan.set_simulation(&options);
    plan
}

/// What a run costs, in virtual milliseconds.
fn length(plan: &RunPlan) -> u128 {
    (plan.warm_up + plan.time_limit + STARTING).as_millis()
}

struct Reduction<'a, 'b> {
    lab: &'a mut Lab<'b>,
    best: Failure,
    expected: BTreeSet<AnomalyType>,
    drawn: Drawn,
    /// How often each candidate has passed, by its description.
    tries: BTreeMap<String, u32>,
    /// When the last candidate was accepted, and after how many runs.
    gained: (Instant, u32),
    patience: Duration,
    halfway: Instant,
    observer: &'a dyn SearchObserver,
}

impl Reduction<'_, '_> {
    fn with_schedule(&self, schedule: Vec<StepPlan>) -> RunPlan {
        with_schedule(&self.best.plan, schedule)
    }

    fn plain_schedule(&self) -> anyhow::Result<RunPlan> {
        let is_valid =
            |step: &StepPlan| works(&self.with_schedule(vec![step.clone()]), self.lab.runner.registry);
        Ok(self.with_schedule(events::plain_steps(&self.best.history, &self.best.plan, is_valid)?))
    }

    fn note_gain(&mut self) {
        self.gained = (Instant::now(), self.lab.runs);
    }

    /// Whether the story should not wait for further tries. For a run that is small, experiments are worth more than the second
    /// half of the time.
    fn is_stalled(&self) -> bool {
        let is_idle = self.gained.0.elapsed() > self.patience && self.lab.runs - self.gained.1 >= STALLED.1;
        let is_done = self.best.history.len() <= SMALL.1 && Instant::now() >= self.halfway;
        events::count(&self.best.history) <= SMALL.0 && (is_idle || is_done)
    }

    /// Tries the whole run with a single kind of its faults, which leaves far fewer short runs to choose from. Returns whether
    /// one has failed.
    async fn one_kind(&mut self) -> anyhow::Result<bool> {
        let plain = Failure { plan: self.plain_schedule()?, ..self.best.clone() };
        let mut all = short::single_kinds(&plain);
        all.retain(|it| works(&it.plan, self.lab.runner.registry));
        for batch in all.chunks(self.lab.parallel) {
            if let Some(place) = self.try_all(batch.iter().map(|it| it.plan.clone()).collect()).await? {
                self.observer.candidate_tried(&batch[place].what, 1, 1, true);
                self.tries.clear();
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Tries the runs that have only the faults next to the anomaly and take a fraction of the time. Returns whether one has
    /// failed.
    async fn short_runs(&mut self, rounds: u32) -> anyhow::Result<bool> {
        let plain = Failure { plan: self.plain_schedule()?, ..self.best.clone() };
        let mut all = short::candidates(&plain, self.lab.runner.registry);
        all.retain(|it| {
            length(&it.plan) * 2 <= length(&plain.plan) && works(&it.plan, self.lab.runner.registry)
        });
        let most = |it: &Candidate| (SHORT_TRIES.1 * length(&plain.plan) / length(&it.plan)) as u32;
        let order = (0..rounds).flat_map(|nth| all.iter().map(move |it| (it, nth)));
        let tried = |it: &Candidate| self.tries.get(&it.what).copied().unwrap_or(0);
        let order: Vec<(&Candidate, u32)> =
            order.filter(|(it, nth)| (tried(it)..most(it)).contains(nth)).collect();
        for batch in order.chunks(self.lab.parallel) {
            if self.lab.is_over() || self.lab.broken.is_some() {
                break;
            }
            let plans = batch.iter().map(|(it, nth)| self.variant(&it.plan, *nth)).collect();
            if let Some(place) = self.try_all(plans).await? {
                self.observer.candidate_tried(&batch[place].0.what, 1, batch[place].1 + 1, true);
                self.tries.clear();
                return Ok(true);
            }
            self.tries.extend(batch.iter().map(|(it, nth)| (it.what.clone(), nth + 1)));
        }
        Ok(false)
    }

    /// Replaces the random faults with a schedule. Returns whether one of `most` tries has failed. After `until`, only the
    /// first few are made, and fewer of a long run.
    async fn schedule(&mut self, most: u32, until: Instant) -> anyhow::Result<bool> {
        let logged = self.with_schedule(logged_steps(&self.best.history, &self.best.plan, false)?);
        let plain = self.plain_schedule()?;
        // Plain steps are worth more tries, because they can be reduced further.
        let least = if length(&plain) >= LONG.as_millis() { 2 } else { BASELINE_FACTOR };
        // The logged steps are the run itself if it has no random faults.
        let logged = if self.best.plan.faults.is_empty() && self.best.plan.simulation().amendment.is_none() {
            self.with_schedule(self.best.plan.schedule.clone())
        } else {
            logged
        };
        let order = (0..most)
            .flat_map(|nth| [Some((&plain, nth)), (nth % 3 == 0).then_some((&logged, nth / 3))])
            .flatten();
        let order: Vec<(&RunPlan, u32)> = order.collect();
        for (batch, done) in order.chunks(self.lab.parallel).zip((0..).step_by(self.lab.parallel)) {
            if self.lab.is_over() || done >= least && Instant::now() >= until {
                break;
            }
            let plans = batch.iter().map(|(plan, nth)| self.variant(plan, *nth)).collect();
            if self.try_all(plans).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A plan for its `nth` try. A branch keeps the operations, and another seed changes them.
    fn variant(&self, plan: &RunPlan, nth: u32) -> RunPlan {
        let fresh = u64::from(self.lab.runs + nth);
        if nth % 2 == 1 && self.lab.simulates() {
            let ready = self.best.history.phase_start("warm-up").unwrap_or(0);
            return self.best.branch(&finer::unbranched(plan), ready, fresh);
        }
        match nth {
            0 => plan.clone(),
            _ => {
                let other = RunPlan { seed: plan.seed.wrapping_add(fresh), ..finer::unbranched(plan) };
                with_start_seed(other, plan.seed, self.lab.runner.registry)
            }
        }
    }

    /// Tries the candidates that have had the fewest tries. Returns false if there is nothing left to try.
    async fn step(&mut self, times: u32) -> anyhow::Result<bool> {
        let (plan, history) = (&self.best.plan, &self.best.history);
        let most = match (events::count(history) <= SMALL.0, history.len() <= SMALL.1) {
            (false, _) => times * PERSISTENCE.0,
            (true, false) => times * PERSISTENCE.1,
            (true, true) => times,
        };
        let plain = self.plain_schedule()?;
        let mut all = Vec::from_iter(
            (plain.schedule != plan.schedule).then(|| Candidate { what: "plain steps".into(), plan: plain }),
        );
        all.extend(short::candidates(&self.best, self.lab.runner.registry));
        all.extend(candidates(plan));
        all.extend(self.drawn.candidates(plan, self.lab.runner.registry));
        all.extend(finer::last(&self.best));
        let tries = |it: &Candidate| self.tries.get(&it.what).copied().unwrap_or(0);
        // A candidate that takes a fraction of the time gets that many times the tries.
        let rounds = |it: &Candidate| tries(it) / (length(plan) / length(&it.plan)).max(1) as u32;
        all.retain(|it| rounds(it) < most);
        all.sort_by_key(|it| (rounds(it), length(&it.plan) * 2 > length(plan), tries(it)));
        let mut seen = BTreeSet::new();
        all.retain(|it| seen.insert(it.what.clone()));
        let batch: Vec<Candidate> = all
            .into_iter()
            .filter(|it| works(&it.plan, self.lab.runner.registry))
            .take(self.lab.parallel)
            .collect();
        // A branch would undo the candidate that removes the branches.
        let nth = |it: &Candidate| tries(it) * if it.what == finer::UNBRANCHED { 2 } else { 1 };
        let plans = batch.iter().map(|it| self.variant(&it.plan, nth(it))).collect();
        if batch.is_empty() || self.lab.is_over() || self.is_stalled() {
            return Ok(false);
        }
        let accepted = self.try_all(plans).await?;
        for (place, Candidate { what, .. }) in
            batch.iter().enumerate().take(accepted.map_or(usize::MAX, |it| it + 1))
        {
            let (tries, is_accepted) = (self.tries.entry(what.clone()).or_default(), accepted == Some(place));
            *tries += 1;
            if is_accepted {
                self.observer.candidate_tried(what, 1, *tries, true);
            }
        }
        Ok(true)
    }

    /// Ends the run after its anomaly, if that saves half of it. This is worth a try even when the time is up.
    async fn cut_off(&mut self) -> anyhow::Result<()> {
        let cut =
            short::until_the_anomaly(&self.best).filter(|it| length(&it.plan) * 2 <= length(&self.best.plan));
        self.lab.allow_until(None);
        if let Some(Candidate { what, plan }) = cut
            && self.try_all(vec![plan]).await?.is_some()
        {
            self.observer.candidate_tried(&what, 1, 1, true);
        }
        Ok(())
    }

    /// Leaves single operations out of a run that has many. Their numbers only hold for this seed and these settings, so
    /// this comes last.
    async fn fewer_operations(&mut self, times: u32) -> anyhow::Result<()> {
        let (mut nth, unlisted) = (0, (self.best.clone(), self.expected.clone()));
        self.note_gain();
        while self.best.history.len() > SMALL.1 && nth < times && !self.lab.is_over() && !self.is_stalled() {
            let (before, expected, all) =
                (self.best.clone(), self.expected.clone(), operations::candidates(&self.best));
            let mut accepted = None;
            for batch in all.chunks(self.lab.parallel) {
                let ready = before.history.phase_start("warm-up").unwrap_or(0);
                let plan = |it: &Candidate| {
                    if nth == 0 { it.plan.clone() } else { before.branch(&it.plan, ready, nth.into()) }
                };
                accepted =
                    self.try_all(batch.iter().map(plan).collect()).await?.map(|place| &batch[place].what);
                if accepted.is_some() || self.is_stalled() {
                    break;
                }
            }
            match accepted {
                // Retries and final reads can make up for what was left out.
                Some(_) if self.best.history.len() >= before.history.len() => {
                    (self.best, self.expected) = (before, expected);
                    break;
                }
                Some(what) => self.observer.candidate_tried(what, 1, std::mem::take(&mut nth) + 1, true),
                None => nth += 1,
            }
        }
        // A long list would make the campaign unreadable.
        if self.best.plan.simulation().only_operations.iter().flatten().flatten().count() > SMALL.1 {
            (self.best, self.expected) = unlisted;
        }
        Ok(())
    }

    /// Runs plans as their campaign files would, and accepts the first that fails. Returns its place.
    async fn try_all(&mut self, plans: Vec<RunPlan>) -> anyhow::Result<Option<usize>> {
        let written = plans.iter().map(|plan| as_written(plan, &self.expected, self.lab.runner.registry));
        let written = written.collect::<anyhow::Result<Vec<_>>>()?;
        let Some((place, mut failure)) = self.lab.first(&written, Plans::Different).await? else {
            return Ok(None);
        };
        // The file expects the anomalies that its run has. That is an input of the run, so it is then tried again.
        let shown = findings(&failure.result);
        if shown != self.expected {
            let again = self
                .lab
                .first(&[as_written(&plans[place], &shown, self.lab.runner.registry)?], Plans::Different)
                .await?;
            match again.filter(|(_, again)| findings(&again.result).is_subset(&shown)) {
                Some((_, again)) => (failure, self.expected) = (again, shown),
                None if shown.is_subset(&self.expected) => {}
                None => return Ok(None),
            }
        }
        self.best = failure;
        self.note_gain();
        Ok(Some(place))
    }
}
