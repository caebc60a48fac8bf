//! The story of a finding: what it needs, and what happened, step by step. `story.json` has these names.

pub(crate) mod calls;
mod sentences;

use std::fmt::Write as _;

use serde::{Deserialize, Serialize};
use squall_facts::activity::Location;
use squall_facts::story::{Call, Remark};

use crate::Rate;
use crate::text::{at, counted, inert};

/// How a failure came about. Times and operations are those of the run in [`Story::run`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Story {
    /// [`squall_history::SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The finding's signature.
    pub signature: String,
    /// The anomaly in a few words.
    pub title: String,
    /// The target's name and version.
    pub target: String,
    /// What the experiments show, in one sentence.
    pub needs: String,
    /// The kinds of fault that it is shown to need; null if that is not settled.
    pub needed: Option<Vec<String>>,
    /// In a hunt: an earlier finding that needs the same kinds of fault, and whose smallest schedule gives this symptom too.
    pub same_cause_as: Option<String>,
    /// One for each fault of the smallest run.
    pub experiments: Vec<Experiment>,
    /// What happened, in order of time. One of them is the anomaly.
    pub steps: Vec<Step>,
    /// The passing run with which the steps are compared, in words.
    pub twin: Option<String>,
    /// A weaker fault that gives the same failure, in words.
    pub weaker: Option<String>,
    /// Why steps lack their places in the code, and what to do about it.
    pub hint: Option<String>,
    /// How often branches from different times fail.
    pub rising: Vec<Rate>,
    /// The folder of the smallest run, relative to that of this file.
    pub run: String,
    /// Its campaign, likewise.
    pub campaign: String,
    /// The operations of the smallest run.
    pub operations: u64,
    /// Its fault events.
    pub events: u64,
    /// The fault events of the run that was found, with each turn of `rotate` and each failpoint hit.
    pub found_events: u64,
    /// The runs that were made for the story.
    pub runs: u32,
    /// How often they were restored from a snapshot.
    pub restored: u32,
}

/// Runs that are the same until a fault is due, and then have it or lack it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Experiment {
    /// The fault's kind.
    pub kind: String,
    /// The fault in words.
    pub event: String,
    /// The runs with it.
    pub with: Sample,
    /// The runs without it.
    pub without: Sample,
}

/// How many runs with a verdict have the anomaly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// Those that have it.
    pub failed: u32,
    /// All of them.
    pub runs: u32,
}

/// One fact of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    /// Nanoseconds by the history's clock.
    pub at_nanos: u64,
    /// The node, if it concerns one.
    pub node: Option<String>,
    /// Where it comes from.
    pub kind: StepKind,
    /// A sentence.
    pub text: String,
    /// What the sentence is made of.
    #[serde(flatten)]
    pub fields: StepFields,
}

/// The data of a step. Stories of earlier versions have none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StepFields {
    /// Whether it is the best place to start reading the code. At most one step is.
    pub decisive: bool,
    /// The index of the operation that it belongs to.
    pub operation: Option<u32>,
    /// The system calls that it tells.
    pub calls: Vec<Call>,
    /// The calls for the same operation in the passing twin.
    pub twin_calls: Vec<Call>,
    /// Where its most telling call was made, the innermost function first.
    pub locations: Vec<Location>,
    /// The time of that call.
    pub call_at_nanos: Option<u64>,
    /// The source around those locations.
    pub source: Vec<Excerpt>,
}

/// Some lines of a file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The place that they surround.
    pub location: Location,
    /// Each with its number.
    pub lines: Vec<(u32, String)>,
}

/// The source of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// An injection, or a hit of a failpoint.
    Fault,
    /// What a power loss took from a disk.
    Loss,
    /// A file that a node has made shorter after a restart.
    Cut,
    /// A reply that was discarded.
    Reply,
    /// Requests between nodes that carry an operation's value, or that lack it.
    Message,
    /// The system calls of a node.
    Calls,
    /// Calls that only the passing twin has.
    Twin,
    /// A new leader.
    Leader,
    /// A program that ended or panicked.
    Crash,
    /// A line of a node's log.
    Log,
    /// A call that never returned.
    Blocked,
    /// An operation of a client.
    Operation,
    /// What later reads show of a missing value.
    Aftermath,
    /// The verdict's explanation.
    Anomaly,
}

impl Story {
    /// The most steps.
    pub const STEPS_MAX: usize = 13;

    /// The steps with their numbers and times. A fault is noted just after its effect, which must not seem to precede it.
    pub(crate) fn numbered(&self) -> impl Iterator<Item = (u32, String, &Step)> {
        self.steps.iter().zip(1..).scan(0, |latest, (step, number)| {
            *latest = step.at_nanos.max(*latest);
            Some((number, at(*latest), step))
        })
    }

    /// The steps at which a debugger can stop: their numbers, nodes and times.
    pub fn stops(&self) -> impl Iterator<Item = (usize, &str, u64)> {
        (1..)
            .zip(&self.steps)
            .filter_map(|(number, it)| Some((number, it.node.as_deref()?, it.fields.call_at_nanos?)))
    }

    /// What a reader must know about the steps.
    pub(crate) fn footnotes(&self) -> impl Iterator<Item = String> {
        let is_compared = |it: &Step| {
            it.kind == StepKind::Twin
                || it.kind == StepKind::Calls
                    && it
                        .fields
                        .calls
                        .iter()
                        .any(|it| it.only_here || matches!(it.remark, Some(Remark::GoesBack { .. })))
        };
        let twin = self.twin.as_ref().filter(|_| self.steps.iter().any(is_compared));
        let twin = twin.map(|it| {
            format!(
                "The passing twin is {it}. {} marks a call whose result or lines never occur there.",
                calls::ONLY_HERE
            )
        });
        twin.into_iter().chain(self.hint.clone())
    }

    /// The story for a terminal.
    pub fn text(&self) -> String {
        let mut out = inert(&format!("{}: {}", self.target, self.title)) + "\n" + &inert(&self.needs);
        for (number, time, step) in self.numbered() {
            let mark = if step.fields.decisive { '>' } else { ' ' };
            let (head, calls) = match step.around_calls() {
                Some((before, after)) => (format!("{before}{after}:"), calls::clauses(&step.fields.calls)),
                None => (step.text.clone(), Vec::new()),
            };
            let _ = write!(out, "\n{mark}{number:>2}. {time:>9}  {}", inert(&head));
            calls.iter().for_each(|call| out += &format!("\n{:16}- {}", "", inert(call)));
        }
        self.footnotes().for_each(|note| out += &format!("\n{}", inert(&note)));
        out
    }

    /// How much smaller the smallest run is.
    pub(crate) fn size(&self) -> String {
        let (events, operations) =
            (counted(self.events, "fault event"), counted(self.operations, "operation"));
        format!(
            "{events} and {operations}; the run that was found had {}",
            counted(self.found_events, "fault event")
        )
    }

    /// The story as the beginning of a bug report in Markdown.
    pub fn markdown(&self) -> String {
        let mut out = format!(
            "# {}\n\n{}\n\n## What happens\n\n",
            plain(&format!("{}: {}", self.target, self.title)),
            plain(&self.needs)
        );
        for (number, time, step) in self.numbered() {
            let _ = writeln!(out, "{number}. **{time}** {}", plain(&step.text));
        }
        self.footnotes().for_each(|note| out += &format!("\n{}\n", plain(&note)));
        let _ = writeln!(out, "\nThis is the smallest run that was found to fail. It has {}.", self.size());
        let tried = Vec::from_iter(self.experiments.iter().filter(|it| it.with.runs + it.without.runs > 0));
        if !tried.is_empty() {
            out += "\n| fault | runs that fail with it | without it |\n| --- | --- | --- |\n";
        }
        for Experiment { event, with, without, .. } in tried {
            let _ = writeln!(
                out,
                "| {} | {} of {} | {} of {} |",
                plain(event),
                with.failed,
                with.runs,
                without.failed,
                without.runs
            );
        }
        out
    }
}

/// Text that stays text in Markdown. GitHub would link `#12` to an issue and `@name` to a person, even when escaped, but not
/// within a code span.
fn plain(text: &str) -> String {
    let (mut out, mut is_code) = (String::new(), false);
    for c in inert(text).chars() {
        let belongs = "#@".contains(c) || is_code && c.is_ascii_alphanumeric();
        if belongs != std::mem::replace(&mut is_code, belongs) {
            out.push('`');
        }
        if "\\`*_[]<>|&~!$".contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out + if is_code { "`" } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_never_runs_backwards() {
        let step = |at_nanos, kind| Step {
            at_nanos,
            node: None,
            kind,
            text: String::new(),
            fields: StepFields::default(),
        };
        let steps = vec![step(1_467_000_000, StepKind::Fault), step(1_466_000_000, StepKind::Loss)];
        let story = Story { steps, ..Story::default() };
        assert_eq!(story.text().matches("1.467 s").count(), 2, "{}", story.text());
    }

    #[test]
    fn what_a_node_logged_stays_text_in_every_form() {
        let text = "n1 logs </section><script>[a](b) @c \u{1b}[2J\n".to_owned();
        let location = Location { function: text.clone(), file: text.clone(), ..Location::default() };
        let calls = vec![Call { text: text.clone(), locations: vec![location.clone()], ..Call::default() }];
        let source = vec![Excerpt { location, lines: vec![(1, text.clone())] }];
        let fields = StepFields { twin_calls: calls.clone(), calls, source, ..StepFields::default() };
        let step = Step { at_nanos: 1_500_000_000, node: None, kind: StepKind::Log, text, fields };
        let story = Story { steps: vec![step; Story::STEPS_MAX], ..Story::default() };
        assert!(story.text().lines().count() == 15 && !story.text().contains('\u{1b}'), "{}", story.text());
        assert!(story.markdown().contains("**1.500 s** n1 logs \\</section\\>\\<script\\>\\[a\\](b) `@c`"));
        let page = story.add_to(r#"<main id="main"><section id="why"></section></main>"#);
        assert!(!page.contains("<script>") && page.starts_with(r#"<main id="main"><section id="story">"#));
        assert_eq!(story.add_to(&page), page);
    }
}
