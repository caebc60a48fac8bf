//! The reasons and warnings of a run on which a hunt or a replay decides something.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

/// Why a check has no verdict, or has tested less than it should.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Reason {
    /// A test command has failed, by a wrong answer or by an outage.
    UnclearFailure { command: String, message: String },
    /// The nodes' states contradict each other, which may have an innocent cause.
    Contradiction { what: String },
    /// A check has failed in a run with a crash that the system rules out.
    RuledOutCrash { anomaly: String, crash: String },
    /// `error` is what the other operations of the function ended with most often.
    TooFewOk { function: String, ok: u64, minimum: u64, error: Option<String> },
    /// An injection did nothing.
    NoEffect { fault: String, at_seconds: f64, description: String },
    /// No crash came late enough to hold the store to the age in `may_lose`.
    AgeUntested,
}

impl Reason {
    /// The key of a verdict's details that lists them.
    pub const KEY: &'static str = "reasons";

    /// Whether the run may have found a bug, so that no number of other runs can make up for it.
    pub fn may_be_violation(&self) -> bool {
        matches!(
            self,
            Reason::UnclearFailure { .. } | Reason::Contradiction { .. } | Reason::RuledOutCrash { .. }
        )
    }

    /// The entry of a verdict's details that holds these reasons, if there are any.
    pub fn detail(all: &[Reason]) -> Option<(String, Json)> {
        (!all.is_empty()).then(|| (Reason::KEY.to_owned(), serde_json::json!(all)))
    }

    /// The reasons in a verdict's details.
    pub fn all(details: &Map<String, Json>) -> Vec<Reason> {
        details.get(Reason::KEY).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default()
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::UnclearFailure { command, message } => write!(
                f,
                "`{command}` failed, and squall cannot tell a wrong answer from an outage ({message}); add a pattern for this \
                 message to `wrong_answer` or `outage` under `test`, or set `violations`"
            ),
            Reason::Contradiction { what } => write!(f, "a contradiction may be a violation: {what}"),
            Reason::RuledOutCrash { anomaly, crash } => write!(f, "`{anomaly}` proves nothing, because {crash}"),
            Reason::TooFewOk { function, ok, minimum, error } => {
                write!(f, "only {ok} `{function}` were ok in the main phase, below the minimum of {minimum}")?;
                error.iter().try_for_each(|error| write!(f, " (most often: {error})"))
            }
            Reason::NoEffect { fault, at_seconds, description } => {
                let what = if description.is_empty() { String::new() } else { format!(" ({description})") };
                write!(f, "`{fault}` at {at_seconds:.1} s{what} had no effect")
            }
            Reason::AgeUntested => f.write_str(
                "the age in `may_lose` was not tested: no crash, or none of the power losses, came after the store had worked that long without another fault",
            ),
        }
    }
}

/// The tag of [`Warning::Untested`].
pub const UNTESTED: &str = "not tested: ";
const EXCEPTION_AT: &str = "an exception at ";
const BROKE: &str = "the run broke: ";
const FAILED_CHILD: &str = "a child process failed: ";
const FAILED_AT_START: &str = "a short command failed during a start: ";

/// A warning of a run. Results store warnings as a list of strings, so the variant is a tag before the text. The tags are part of
/// that format, and must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Warning<'a> {
    /// Something that the user may believe to be tested is not.
    Untested(&'a str),
    /// The error that has ended the run.
    Broke(&'a str),
    /// A process below a program has failed, and no fault excuses that.
    FailedChild(&'a str),
    /// The same for a short one during its program's start, where a script may expect that.
    FailedAtStart(&'a str),
    /// The place and the text of an exception that counts as an outage, and may be a failed check.
    OwnException(&'a str),
    Other(&'a str),
}

impl<'a> Warning<'a> {
    pub fn read(stored: &'a str) -> Warning<'a> {
        let tagged = stored
            .strip_prefix(UNTESTED)
            .map(Warning::Untested)
            .or(stored.strip_prefix(BROKE).map(Warning::Broke))
            .or(stored.strip_prefix(FAILED_CHILD).map(Warning::FailedChild))
            .or(stored.strip_prefix(FAILED_AT_START).map(Warning::FailedAtStart))
            .or(stored.strip_prefix(EXCEPTION_AT).map(Warning::OwnException));
        tagged.unwrap_or(Warning::Other(stored))
    }

    /// What was not tested, if it is about that.
    pub fn untested(self) -> Option<&'a str> {
        if let Warning::Untested(what) = self { Some(what) } else { None }
    }
}

impl fmt::Display for Warning<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Warning::Untested(what) => write!(f, "{UNTESTED}{what}"),
            Warning::Broke(error) => write!(f, "{BROKE}{error}"),
            Warning::FailedChild(what) => write!(f, "{FAILED_CHILD}{what}"),
            Warning::FailedAtStart(what) => write!(f, "{FAILED_AT_START}{what}"),
            Warning::OwnException(what) => write!(f, "{EXCEPTION_AT}{what}"),
            Warning::Other(text) => f.write_str(text),
        }
    }
}
