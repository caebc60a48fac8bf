//! The states and failures that are still to be tried, in the order of their turn.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use squall_cluster::crash_states::Crash;
use squall_cluster::internal::CUT_WITHIN_PAGE;
use squall_cluster::{DiskCall, Random};

use crate::crash::image::Folder;
use crate::crash::patterns::{self, Pattern};
use crate::crash::recorder::{Call, Failure};
use crate::crash::tape::{Event, Tape, in_bytes, quoted};

/// So many calls of each kind are made to fail. Each costs a whole run of a command.
const FAILURES: u64 = 3;
/// A kind of which so many states have failed is not tried any more.
const ENOUGH: u32 = 3;

/// A run of a command, whose crash states are tried.
#[derive(Debug)]
pub(super) struct Origin {
    pub number: u64,
    pub tape: Arc<Tape>,
    /// `None` for the writer's undisturbed run.
    pub cause: Option<Cause>,
}

#[derive(Debug)]
pub(super) enum Cause {
    /// The verifier recovers from this state.
    Recovery(State),
    /// A call of the writer has failed, as the words say.
    Failure(String),
    /// The same for the verifier, while it recovered from this state.
    FailedRecovery(State, String),
}

impl Origin {
    pub fn first(tape: Arc<Tape>) -> Origin {
        Origin { number: 0, tape, cause: None }
    }

    pub fn recovery(tape: Arc<Tape>, from: &State) -> Origin {
        Origin { cause: Some(Cause::Recovery(from.clone())), ..Origin::first(tape) }
    }

    /// The run in which `call` has failed: the verifier's if it began `from` a state, or else the writer's.
    pub fn failure(tape: Arc<Tape>, call: &Call, failure: &Failure, from: Option<State>) -> Origin {
        let short = tape.short_write.map(|bytes| format!(" after its first {}", in_bytes(bytes)));
        let words = failure.words(&call.name, &short.unwrap_or_default());
        let cause = match from {
            Some(state) => Cause::FailedRecovery(state, words),
            None => Cause::Failure(words),
        };
        Origin { cause: Some(cause), ..Origin::first(tape) }
    }
}

impl Failure {
    /// What happens to the file of this name, for people.
    pub(super) fn words(&self, name: &Path, when: &str) -> String {
        let what = match self.site.0 {
            DiskCall::Write => "A write to",
            DiskCall::Fsync | DiskCall::FsyncFolder => "A flush of",
            DiskCall::Truncate => "A resizing of",
            DiskCall::Rename => "A renaming of",
            DiskCall::Remove => "A removal of",
            DiskCall::Create | DiskCall::Open | DiskCall::Read => "The creation of",
        };
        let error =
            if self.is_full { format!("ENOSPC{when}, and the disk stayed full") } else { "EIO".to_owned() };
        let (name, number) = (quoted(name), self.skipped + 1);
        format!("{what} {name} (number {number} of its kind) failed with {error}")
    }
}

/// One crash state.
#[derive(Clone, Debug)]
pub(super) struct State {
    pub origin: Arc<Origin>,
    pub point: usize,
    pub pattern: Pattern,
}

impl State {
    pub fn crash(&self) -> Crash {
        match self.origin.cause {
            None => self.pattern.crash(),
            Some(Cause::Recovery(_)) => Crash::SecondCrash,
            Some(Cause::Failure(_) | Cause::FailedRecovery(..)) => Crash::DiskError,
        }
    }

    /// The state from which its command has recovered, if that was the verifier.
    fn earlier(&self) -> Option<&State> {
        match &self.origin.cause {
            Some(Cause::Recovery(first) | Cause::FailedRecovery(first, _)) => Some(first),
            None | Some(Cause::Failure(_)) => None,
        }
    }

    /// This state, and then a call of the verifier that fails as the words say.
    pub fn with_failure(&self, failed: &str) -> String {
        let (first, rest) = failed.split_at(1);
        format!("{}. Then, in `verify`, {}{rest}", self.words(), first.to_lowercase())
    }

    /// Whether the power has not failed, now or before.
    pub fn is_kill(&self) -> bool {
        self.pattern == Pattern::AllStay && self.earlier().is_none_or(State::is_kill)
    }

    /// The crash that the verifier is told of.
    pub fn told(&self) -> Crash {
        if self.is_kill() { Crash::Kill } else { Crash::PowerLoss }
    }

    /// Its files, and their digest.
    pub fn folder(&self, sector: u64) -> (Folder, u64) {
        self.pattern.cut(&self.origin.tape, self.point, sector).apply(&self.origin.tape)
    }

    /// What the writer had printed.
    pub fn input(&self) -> &[u8] {
        self.earlier().map_or_else(|| self.origin.tape.printed_at(self.point), State::input)
    }

    /// All that had happened, one step in each line.
    pub fn steps(&self) -> String {
        let (before, command) =
            self.earlier().map_or((String::new(), "write"), |first| (first.steps(), "verify"));
        let step = |(number, event): (usize, &Event)| {
            let state = if event.durable_from > self.point { " (not flushed)" } else { "" };
            format!("{command} {number}: {}{state}\n", event.words())
        };
        before + &(1..).zip(&self.origin.tape.events[..self.point]).map(step).collect::<String>()
    }

    pub fn words(&self) -> String {
        let tape = &self.origin.tape;
        let (point, steps, left) = (self.point, tape.events.len(), self.pattern.words(tape, self.point));
        let left = match self.pattern {
            Pattern::AllStay => String::new(),
            _ if tape.has_unflushed_cut_within_page(point) => format!(". {left}. {CUT_WITHIN_PAGE}"),
            _ => format!(". {left}"),
        };
        let place = match point.checked_sub(1).map(|last| tape.events[last].words()) {
            None => "before its first change".to_owned(),
            Some(last) => format!("after step {point} of {steps}, {last}"),
        };
        let lines = match self.input().iter().filter(|byte| **byte == b'\n').count() {
            1 => "1 line".to_owned(),
            lines => format!("{lines} lines"),
        };
        let end = if self.pattern == Pattern::AllStay { "was killed" } else { "lost power" };
        match &self.origin.cause {
            None => format!("`write` {end} {place}, and had printed {lines}{left}"),
            Some(Cause::Recovery(first)) => format!("{}. Then `verify` {end} {place}{left}", first.words()),
            Some(Cause::FailedRecovery(first, failed)) if self.pattern == Pattern::AllStay => {
                format!("{}, and `verify` ran again", first.with_failure(failed))
            }
            Some(Cause::FailedRecovery(first, failed)) => {
                format!("{}, and the power failed after its end{left}", first.with_failure(failed))
            }
            Some(Cause::Failure(failed)) if point < steps => {
                format!("{failed}. Then `write` {end} {place}, and had printed {lines}{left}")
            }
            Some(Cause::Failure(failed)) if self.pattern == Pattern::AllStay => {
                format!("{failed}. `write` printed {lines} in all")
            }
            Some(Cause::Failure(failed)) => {
                format!("{failed}. `write` printed {lines} in all, and then the power failed{left}")
            }
        }
    }
}

#[derive(Debug)]
pub(super) enum Task {
    Verify(State),
    /// A call fails in the verifier's recovery from a state, or without one in the writer.
    Fail(Failure, Option<State>),
}

/// What tells one kind of task from another: a crash, a pattern, sites, and whether the writer had printed nothing yet.
type Kind = (Crash, u8, [Option<String>; 3], bool);

#[derive(Debug)]
pub(super) struct Queue {
    sector: u64,
    random: Random,
    /// By round, which is the number of earlier tasks of the same kind, and by turn within that.
    tasks: BTreeMap<(u64, u64, Crash), (Arc<Kind>, Task)>,
    /// Tasks that finish a round's task, and come before all others.
    urgent: Vec<Task>,
    counts: BTreeMap<Kind, u64>,
    /// The latest turn of each crash in each round.
    turns: BTreeMap<(u64, Crash), u64>,
    /// The kind of the latest task, how many of each kind have failed, and how many tasks were dropped for that.
    latest: Option<Arc<Kind>>,
    failed: BTreeMap<Arc<Kind>, u32>,
    dropped: u64,
}

impl Queue {
    pub fn new(sector: u64, random: Random) -> Queue {
        Queue {
            sector,
            random,
            tasks: BTreeMap::new(),
            urgent: Vec::new(),
            counts: BTreeMap::new(),
            turns: BTreeMap::new(),
            latest: None,
            failed: BTreeMap::new(),
            dropped: 0,
        }
    }

    /// Adds tasks in a random order, so that a search which is cut short has not only seen the beginning.
    fn add(&mut self, mut tasks: Vec<(Kind, Task)>, rounds: u64) {
        let mut ranked = Vec::new();
        while !tasks.is_empty() {
            let (kind, task) = tasks.swap_remove(self.random.below(tasks.len() as u64) as usize);
            let round = self.counts.entry(kind.clone()).or_default();
            ranked.push((*round, kind, task));
            *round += 1;
        }
        ranked.sort_by_key(|(_, kind, _)| kind.1);
        // Crashes take turns, so that a short search has some of each. The involved ones wait longer, because a symptom is
        // explained by the first state that shows it.
        for (round, kind, task) in ranked.into_iter().filter(|(round, ..)| *round < rounds) {
            let turn = self.turns.entry((round, kind.0)).or_default();
            *turn += if kind.0 < Crash::SecondCrash { 1 } else { 4 };
            self.tasks.insert((round, *turn, kind.0), (Arc::new(kind), task));
        }
    }

    /// Adds the states of a run that come from these `crashes`.
    pub fn add_states(&mut self, origin: &Arc<Origin>, crashes: &[Crash]) {
        let tape = &origin.tape;
        let states = patterns::of(tape, self.sector, &mut self.random).into_iter();
        let task = |(point, pattern): (usize, Pattern)| {
            let site = |back: usize| point.checked_sub(back).map(|at| tape.events[at].site());
            let (number, about) = pattern.kind(tape);
            let state = State { origin: origin.clone(), point, pattern };
            (
                (state.crash(), number, [site(1), site(2), about], state.input().is_empty()),
                Task::Verify(state),
            )
        };
        self.add(
            states.filter(|(_, pattern)| crashes.contains(&pattern.crash())).map(task).collect(),
            u64::MAX,
        );
    }

    /// Adds a failure of each kind of call. They are those of the writer, or of the recovery `from` a state.
    pub fn add_failures(&mut self, calls: &[Call], from: Option<&State>) {
        let command = from.map(|_| "verify".to_owned());
        let (mut tasks, mut seen, mut before) = (Vec::new(), BTreeMap::new(), None);
        for call in calls {
            let (site, name) = (call.site(), Some(format!("{:?}", call.site())));
            let skipped = seen.entry(site.clone()).or_insert(0);
            for is_full in [false, true].into_iter().filter(|is_full| call.grows || !is_full) {
                let kind = (
                    Crash::DiskError,
                    is_full.into(),
                    [name.clone(), before.clone(), command.clone()],
                    from.is_some_and(|state| state.input().is_empty()),
                );
                let failure = Failure { site: site.clone(), skipped: *skipped, is_full };
                tasks.push((kind, Task::Fail(failure, from.cloned())));
            }
            (*skipped, before) = (*skipped + 1, name);
        }
        self.add(tasks, FAILURES);
    }

    /// Adds the state in which a run with a failed call has ended, that after a power loss, and for the writer those of
    /// these `crashes` soon after the failure.
    pub fn add_ends(&mut self, origin: &Arc<Origin>, crashes: &[Crash]) {
        let end = origin.tape.events.len();
        let mut states = vec![(end, Pattern::NoneStays)];
        if matches!(origin.cause, Some(Cause::Failure(_))) {
            states.extend(patterns::after_failure(&origin.tape));
            let kills = |point| crashes.contains(&Crash::Kill) && !origin.tape.unreal.contains(&point);
            states.extend(patterns::discards_after_failure(&origin.tape).map(|(at, event)| {
                match kills(at + 1) {
                    true => (at + 1, Pattern::AllStay),
                    false => (event.durable_from.min(end), Pattern::NoneStays),
                }
            }));
        }
        states.retain(|(_, pattern)| crashes.contains(&pattern.crash()));
        let states = [(end, Pattern::AllStay)].into_iter().chain(states).rev();
        self.urgent.extend(
            states.map(|(point, pattern)| Task::Verify(State { origin: origin.clone(), point, pattern })),
        );
    }

    pub fn pop(&mut self) -> Option<Task> {
        while self.urgent.is_empty() {
            let (_, (kind, task)) = self.tasks.pop_first()?;
            if self.failed.get(&kind).is_none_or(|count| *count < ENOUGH) {
                self.latest = Some(kind);
                return Some(task);
            }
            self.dropped += 1;
        }
        self.urgent.pop()
    }

    /// The latest task has failed.
    pub fn fail_latest(&mut self) {
        self.latest.iter().for_each(|kind| *self.failed.entry(kind.clone()).or_default() += 1);
    }

    pub fn len(&self) -> u64 {
        (self.tasks.len() + self.urgent.len()) as u64 + self.dropped
    }

    pub fn kinds(&self) -> u64 {
        self.counts.len() as u64
    }

    /// The kinds of which nothing was tried yet.
    pub fn kinds_left(&self) -> u64 {
        self.tasks.range(..(1, 0, Crash::Kill)).count() as u64 + u64::from(!self.urgent.is_empty())
    }
}
