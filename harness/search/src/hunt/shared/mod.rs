//! One hunt on many machines, whose workers meet in a place of `squall-share`.
//!
//! Each worker is an ordinary hunt with seeds of its own. `peers` sends what it finds, and spares it what another has done.
//! `gather` reads a place for `--merge` and `--from`, and `parts` and `sum` have the rules by which the reports of workers add up.

pub(super) mod gather;
pub(super) mod parts;
mod peers;
pub(super) mod sum;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use squall_campaign::Refused;
use squall_share::Topic;

use super::groups::Example;
pub(super) use peers::{Duties, Peers, first_seed};

/// What a worker sends as its report.
#[derive(Serialize, Deserialize)]
struct Sent<R, S> {
    report: R,
    state: S,
}

/// Work that only one worker needs to do.
#[derive(Clone, Copy, Debug)]
pub(super) enum Work<'a> {
    /// Keeping a run as the example of a finding, a problem or a notice.
    Example(Example, &'a str),
    /// Shrinking and explaining the finding with this signature.
    Explanation(&'a str),
    /// Trying whether the tests of these targets can fail.
    Harms(&'a BTreeSet<String>),
    /// Waiting for the work of others, to take it over if they are lost.
    Standby,
}

impl Work<'_> {
    pub fn topic(self) -> Topic {
        Topic::of(&match self {
            Work::Example(Example::New | Example::Known, name) => format!("finding {name}"),
            Work::Example(Example::Problem, name) => format!("problem {name}"),
            Work::Example(Example::Warning | Example::Mishap, name) => format!("notice {name}"),
            Work::Explanation(signature) => format!("explanation {signature}"),
            Work::Harms(targets) => format!("harms {targets:?}"),
            Work::Standby => "standby".to_owned(),
        })
    }
}

/// An error that the user must correct is bad input, and any other breaks the command.
fn failed(error: squall_share::Error) -> anyhow::Error {
    if error.is_lasting { Refused(error.to_string()).into() } else { error.into() }
}
