//! Chooses the facts of a run that make its story. Each is read from the run's folder, and none knows a system.

use std::path::Path;

use squall_checkers::Anomaly;
use squall_checkers::run::windows;
use squall_facts::activity::Verb;
use squall_facts::details::Circumstances;
use squall_facts::notes::{Fact, ProgramExit, Property};
use squall_facts::story::{Event, Rank};
use squall_history::{History, Note};
use squall_reports::internal::{Step, StepKind, Story};
use squall_reports::text::shorten;
use squall_simulated::internal::{Traffic, Witnessed};

use super::code::Code;
use super::trails::Trails;
use super::twin::Twin;
use crate::run::logs::readable;
use crate::run::siblings::Siblings;
use crate::run::signature::last_words;
use crate::run::times::origin;
use crate::run::times::{start_of, time_of};

/// The characters of the anomaly's explanation.
const EXPLANATION: usize = 500;
/// The engine notes a fault at most this many nanoseconds after the simulator has carried it out.
pub(super) const SAME_MOMENT: u64 = 2_000_000;

/// Collects facts, each with a rank. Those of the lowest ranks are told.
pub(super) struct Teller<'a> {
    pub history: &'a History,
    pub witnessed: &'a Witnessed,
    pub traffic: Option<&'a Traffic>,
    pub trails: Option<&'a Trails>,
    pub twin: Option<&'a Twin>,
    pub code: &'a Code,
    /// When the anomaly's first operation begins.
    pub since: u64,
    /// When the anomaly shows.
    pub until: u64,
    /// Whether a step has a lost reply that concerns the anomaly. Other lost replies would only distract from it.
    pub has_told_loss: bool,
    /// Whether the anomaly is the end of a program, or a panic.
    pub is_crash: bool,
    pub facts: Vec<(Rank, Step)>,
}

/// What is known of a run besides its folder.
pub(super) struct Material<'a> {
    pub history: &'a History,
    pub traffic: Option<&'a Traffic>,
    pub trails: Option<&'a Trails>,
    pub twin: Option<&'a Twin>,
    pub code: &'a Code,
    /// False if the failure also comes without a loss of power.
    pub losses_matter: bool,
    /// The ids of the injections without which it also comes.
    pub unneeded: Vec<u32>,
}

/// The steps that lead to an anomaly of the run in `dir`.
pub(super) fn steps(
    dir: &Path,
    Material { history, traffic, trails, twin, code, losses_matter, unneeded }: Material<'_>,
    anomaly: &Anomaly,
    siblings: &Siblings,
) -> Vec<Step> {
    let (witnessed, until) = (&mut Witnessed::of(dir).unwrap_or_default(), time_of(history, anomaly));
    witnessed.losses.retain(|_| losses_matter);
    let since = start_of(history, anomaly);
    let mut teller = Teller {
        history,
        witnessed,
        traffic,
        trails,
        twin,
        code,
        since,
        until,
        has_told_loss: false,
        is_crash: ["unexpected-exit", "panic"].contains(&&*anomaly.kind),
        facts: Vec::new(),
    };
    teller.faults(&unneeded);
    teller.losses();
    teller.operations(anomaly);
    teller.cuts();
    if !teller.has_told_loss && teller.located().is_none() {
        teller.lost_replies();
    }
    teller.notes(anomaly);
    if !teller.is_crash {
        teller.blocked(siblings);
    }
    if !teller.is_crash && anomaly.operations.is_empty() || is_eventually(history, anomaly) {
        teller.stuck();
    }
    let words = last_words(dir, anomaly).map(|words| readable(&words));
    let Circumstances { node, ended, log_end, .. } = Circumstances::read(&anomaly.details);
    let log_end = log_end.and_then(|log| log.lines().next_back().map(readable));
    teller.quotes(dir, siblings, anomaly, words.as_deref().or(log_end.as_deref()));
    // After the crash itself come only its repetitions and its effects.
    let calls = teller.located().filter(|_| teller.is_crash).into_iter().flat_map(|it| &it.fields.calls);
    let crashed =
        calls.filter(|it| matches!(it.verb, Verb::Crash | Verb::Exception)).map(|it| it.at_nanos).max();
    let mut facts = teller.facts;
    facts.retain(|(rank, it)| {
        *rank == Rank::Cause
            || crashed
                .is_none_or(|at| it.at_nanos + if it.kind == StepKind::Log { SAME_MOMENT } else { 0 } <= at)
    });
    // Where a thread is stuck says more than what has led there.
    if let Some(stuck) = facts.iter().position(|(_, it)| {
        it.kind == StepKind::Blocked && it.fields.locations.iter().any(|it| it.line.is_some())
    }) {
        facts.iter_mut().enumerate().for_each(|(nth, (_, it))| it.fields.decisive = nth == stuck);
    }
    let is_open = facts.iter().all(|(_, it)| !it.fields.decisive);
    if let Some((_, step)) = facts
        .iter_mut()
        .find(|(_, it)| is_open && it.kind == StepKind::Twin && !it.fields.locations.is_empty())
    {
        step.fields.decisive = true;
    }
    facts.sort_by_key(|(rank, step)| (!step.fields.decisive, *rank));
    let mut steps: Vec<Step> = facts.into_iter().take(Story::STEPS_MAX - 1).map(|(_, step)| step).collect();
    // A power loss comes before what it does to a disk, although it is noted afterwards.
    let faults = Vec::from_iter(steps.iter().filter(|it| it.kind == StepKind::Fault).map(|it| it.at_nanos));
    steps.sort_by_key(|step| {
        let cause =
            faults.iter().find(|at| step.kind == StepKind::Loss && at.abs_diff(step.at_nanos) < SAME_MOMENT);
        (cause.map_or(step.at_nanos, |at| step.at_nanos.max(*at)), cause.is_some())
    });
    let explanation = &anomaly.explanation;
    let first = explanation.lines().next().unwrap_or_default();
    let text = match (words, ended.filter(|_| log_end.is_some())) {
        (Some(words), None) if first.contains(&words) => first.to_owned(),
        (Some(words), ended) => format!("{} It says: {words}", ended.unwrap_or(first)),
        (None, Some(_)) => {
            format!("{first} {}", readable(explanation.lines().next_back().unwrap_or_default()))
        }
        (None, None) => conclusion(explanation),
    };
    let node = node.map(str::to_owned);
    let place = steps.partition_point(|step| step.at_nanos <= until);
    steps.insert(
        place,
        Step {
            at_nanos: until,
            node,
            kind: StepKind::Anomaly,
            text: shorten(&text, EXPLANATION),
            fields: Default::default(),
        },
    );
    for Step { fields, .. } in &mut steps {
        fields.source = fields.locations.iter().filter_map(|it| code.excerpt(it)).take(3).collect();
        // A callback and the call that it is passed to have the same lines around them.
        fields.source.dedup_by(|outer, inner| {
            outer.location.file == inner.location.file
                && inner.lines.iter().any(|it| Some(it.0) == outer.location.line)
        });
    }
    steps
}

/// Whether an anomaly is a property that has not become true.
pub(super) fn is_eventually(history: &History, anomaly: &Anomaly) -> bool {
    let time = Circumstances::read(&anomaly.details).time;
    Property::all(history).any(|(note, it)| Some(note.time) == time && it.kind == "eventually")
}

/// An explanation on one line. A long one ends with what is wrong, so it loses its middle.
fn conclusion(explanation: &str) -> String {
    let all = Vec::from_iter(explanation.split_whitespace()).join(" ");
    let mut sentences = all.match_indices(". ").map(|(at, _)| &all[at + 2..]);
    match sentences.find(|it| it.len() < EXPLANATION / 2).filter(|_| all.len() > EXPLANATION) {
        Some(end) => format!("{} {end}", shorten(&all, EXPLANATION / 2 - 5)),
        None => all,
    }
}

/// Why the steps can name no line, if that is so.
pub(super) fn hint(trails: Option<&Trails>) -> Option<String> {
    let Some(Trails { activity, .. }) = trails else {
        return Some("The run is too long to follow its calls; shrink it further with `squall explain --again --time-limit 10min`.".into());
    };
    let of_nodes = activity.actions.iter().filter(|it| it.host != super::trails::CLIENTS);
    of_nodes.flat_map(|it| &activity.stacks[it.stack]).all(|it| it.line.is_none()).then(|| {
        "No lines are named, because the programs have no debug information that squall reads. Build them with `-g` (Cargo: `debug = 1`; Go: no \
         `-ldflags=-w`), and do not strip them. Of interpreters, it reads CPython 3.8 to 3.15, Node.js 20 to 26 and Java 17 to 25."
            .into()
    })
}

impl Teller<'_> {
    pub fn add(&mut self, rank: Rank, at_nanos: u64, node: Option<String>, event: &Event) {
        self.facts.push((rank, Step::of(event, at_nanos, node)));
    }

    /// A time of the simulator by the history's clock.
    pub fn since_origin(&self, at: u64) -> u64 {
        at.saturating_sub(origin(self.history))
    }

    /// The name of a host of the simulator, if it is a node.
    pub fn node(&self, host: u8) -> Option<&str> {
        Some(&self.history.run.as_ref()?.nodes.get(usize::from(host))?.name)
    }

    pub fn host(&self, host: u8) -> String {
        self.node(host).unwrap_or("a client").to_owned()
    }

    /// The decisive step, if it has a line of code.
    pub fn located(&self) -> Option<&Step> {
        self.facts.iter().map(|(_, it)| it).find(|it| {
            it.fields.decisive
                && it.fields.calls.iter().flat_map(|it| &it.locations).any(|it| it.line.is_some())
        })
    }

    /// When the first fault begins, or else the first operation.
    pub fn trouble_begins(&self) -> u64 {
        let first = windows(self.history).first().map(|window| window.from());
        first.or(self.history.phase_start("warm-up")).unwrap_or(0)
    }

    /// Elections and crashes. The terms of described systems are squall's own count, so they are not told.
    fn notes(&mut self, anomaly: &Anomaly) {
        let (history, from, until) = (self.history, self.trouble_begins(), self.until);
        let is_the_anomaly = |note: &Note| {
            Circumstances::read(&anomaly.details).node.is_some() && note.time.abs_diff(until) < 1_000_000
        };
        let (mut elections, mut crashes, has_peers) = (0, 0, self.node(1).is_some());
        for note in history.notes.iter().rev().filter(|note| note.time <= until) {
            let fact = Fact::of(note);
            let is_crash =
                matches!(fact, Fact::Panic(_) | Fact::ProgramExit(ProgramExit { expected: Some(false), .. }));
            if matches!(fact, Fact::Election(_))
                && (note.time >= from || elections == 0 && history.faults.is_empty())
                && has_peers
            {
                elections += 1;
                self.add(
                    if elections <= 2 { Rank::Reaction } else { Rank::Earlier },
                    note.time,
                    note.node.clone(),
                    &Event::Elected,
                );
            } else if is_crash && !is_the_anomaly(note) {
                crashes += 1;
                let last = ProgramExit::read(&note.data).log_end.and_then(|log| log.lines().next_back());
                let crash = Event::Crash { description: note.text.clone(), last_line: last.map(readable) };
                self.add(
                    if crashes <= 1 { Rank::Reaction } else { Rank::Earlier },
                    note.time,
                    note.node.clone(),
                    &crash,
                );
            }
        }
    }
}
