//! Reads the test cases in what a test runner has printed.
//!
//! Every reader looks at the whole output, because one command may start several runners. A reader finds nothing in a
//! format that is not its own.

mod cargo;
mod cause;
mod clean_ups;
mod go;
mod junit;
mod message;
mod pytest;
mod reported;
mod sections;
mod survived;
mod tap;
#[cfg(test)]
mod tests;
mod totals;
mod uncaught;

use std::ops::Range;
use std::time::Duration;

pub(super) use cargo::{Place, add_assertions, hides_successes, is_intended, places};
pub(super) use cause::{Cause, Rules, Sign, names_gateway_status, names_refusal};
pub(super) use clean_ups::CleanUps;
pub(super) use junit::{printed as printed_in_junit, read_file as read_junit};
pub(super) use message::messages;
pub(super) use reported::merge as with_reported;
pub(super) use squall_facts::without_colours;
pub(in crate::declared) use survived::{logged_errors, reports_signal};
pub(super) use totals::totals;
pub(in crate::declared) use uncaught::uncaught;

/// How a test case has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Passed,
    Skipped,
    Failed(Cause),
}

impl State {
    /// A failure that [`Rules`] have not seen yet.
    const FAILED: State = State::Failed(Cause::Unclear);

    pub fn cause(self) -> Option<Cause> {
        if let State::Failed(cause) = self { Some(cause) } else { None }
    }
}

/// One result of a test case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Case {
    pub name: String,
    pub state: State,
    /// What a failed case has said, in order. Stack traces and quoted source code are left out, because they mention
    /// errors that have not occurred.
    pub messages: Vec<String>,
    /// All that the runner has printed about it.
    pub output: String,
    /// When it ran by the wall clock, since 1970.
    pub span: Option<Range<Duration>>,
    /// Whether its exception is an assertion, if its runner names the class.
    pub is_assertion: Option<bool>,
    /// Those of its messages that are errors and no logs, if its runner prints both and tells them apart.
    pub errors: Option<Vec<String>>,
    /// Whether its clean-up has failed after it. The last break of a connection may then be the clean-up's.
    pub was_replaced: bool,
    /// Whether it counts as an outage only by its words, or because a connection has broken before it ended. A clean-up may have used that.
    pub is_presumed_outage: bool,
    /// Whether only an experiment can tell the cause of its failure.
    pub is_doubted: bool,
}

impl Case {
    pub fn new(name: &str, state: State) -> Case {
        Case {
            name: name.trim().to_owned(),
            state,
            messages: Vec::new(),
            output: String::new(),
            span: None,
            is_assertion: None,
            errors: None,
            was_replaced: false,
            is_presumed_outage: false,
            is_doubted: false,
        }
    }

    /// The first line of its last message without digits, by which failures are compared.
    pub fn gist(&self) -> String {
        let words = self.headline().split(|c: char| !c.is_alphanumeric());
        Vec::from_iter(words.filter(|it| !it.is_empty() && !it.contains(char::is_numeric))).join(" ")
    }

    /// The first line of its last message.
    pub fn headline(&self) -> &str {
        self.messages.last().and_then(|it| it.trim().lines().next()).unwrap_or_default()
    }

    /// A failure with these messages, whose cause is yet to be decided.
    pub fn failed(name: &str, messages: Vec<String>) -> Case {
        Case { messages, ..Case::new(name, State::FAILED) }
    }
}

/// The cases in one stream of a command, and the stream as people read it. The runner's summary may be in the `other` stream.
pub(super) fn read(stream: &[u8], other: &[u8]) -> (Vec<Case>, String) {
    let text = without_colours(&String::from_utf8_lossy(stream));
    // These two formats escape their texts, which would hide secrets from the mask.
    let (mut cases, text, rest) = go::read_events(&text);
    let lines = cargo::without_successes(&Vec::from_iter(rest.lines()));
    for reader in [tap::read, go::read, pytest::read] {
        cases.extend(reader(&lines));
    }
    cases.extend(sections::read(&lines, &without_colours(&String::from_utf8_lossy(other))));
    let (of_junit, text) = junit::read_within(&text);
    // A passing case may print a document, as the test of a report's writer does.
    let has_successes = lines.len() < rest.lines().count();
    cases.extend(if has_successes { junit::read_within(&lines.join("\n")).0 } else { of_junit });
    (cases, text)
}

/// The number of blanks before a line's text.
fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches([' ', '\t']).len()
}
