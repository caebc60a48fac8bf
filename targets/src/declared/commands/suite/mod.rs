//! Reads the test cases in what a test runner has printed.
//!
//! Every reader looks at the whole output, because one command may start several runners. A reader finds nothing in a
//! format that is not its own.

mod cause;
mod go;
mod junit;
mod message;
mod pytest;
mod sections;
mod tap;
#[cfg(test)]
mod tests;
mod totals;

pub(super) use cause::{Cause, Rules};
pub(super) use junit::read_file as read_junit;
pub(super) use message::messages;
pub(super) use totals::totals;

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
}

impl Case {
    pub fn new(name: &str, state: State) -> Case {
        Case { name: name.trim().to_owned(), state, messages: Vec::new(), output: String::new() }
    }

    /// A failure with these messages, whose cause is yet to be decided.
    pub fn failed(name: &str, messages: Vec<String>) -> Case {
        Case { messages, ..Case::new(name, State::FAILED) }
    }
}

/// The cases in one stream of a command, and the stream as people read it.
pub(super) fn read(stream: &[u8]) -> (Vec<Case>, String) {
    let text = without_colours(&String::from_utf8_lossy(stream));
    // These two formats escape their texts, which would hide secrets from the mask.
    let (mut cases, text, rest) = go::read_events(&text);
    let lines: Vec<&str> = rest.lines().collect();
    for reader in [tap::read, go::read, pytest::read, sections::read] {
        cases.extend(reader(&lines));
    }
    let (of_junit, text) = junit::read_within(&text);
    cases.extend(of_junit);
    (cases, text)
}

/// Removes a terminal's control sequences.
fn without_colours(text: &str) -> String {
    let mut pieces = text.split("\u{1b}[");
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |mut plain, piece| {
        let rest = piece.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, ';' | '?'));
        plain.push_str(rest.strip_prefix(|c: char| c.is_ascii_alphabetic()).unwrap_or(rest));
        plain
    })
}

/// The number of blanks before a line's text.
fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches([' ', '\t']).len()
}
