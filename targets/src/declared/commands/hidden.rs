//! Errors behind the exit code 0. One may be that of a thread or of a program in a pipe, but also of an attempt that was repeated, so it
//! is never a violation.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use squall_engine::Deployment;
use squall_facts::details::{LoggedError, Uncaught, Victim};

use super::execute::Execution;
use super::judge::FINALLY;
use super::outcome::first_words;
use super::plan::{Kind, TestCommand};
use super::suite::{Case, Cause, Rules, Sign, logged_errors, reports_signal};
use crate::declared::properties::Properties;

/// From the least suspicious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hidden {
    /// An outage has ended a thread or a process.
    Outage,
    /// The error may have been handled.
    Error,
    /// Another error has ended a thread or a process.
    Death,
}

/// The worst error in the output of a command that has passed, with its message.
pub(super) fn worst(rules: &Rules, output: &str) -> Option<(Hidden, String)> {
    let weigh = |(message, is_outage, is_fatal): (String, bool, bool)| {
        let case = Case::failed("", vec![message.clone()]);
        let weight = match (rules.cause(&case.messages, None), Sign::of(&case)) {
            (Some(Cause::Outage), _) => None,
            (Some(Cause::WrongAnswer), _) | (_, Sign::Assertion | Sign::Mixed) if is_fatal => {
                Some(Hidden::Death)
            }
            _ if is_outage => is_fatal.then_some(Hidden::Outage),
            _ => Some(if is_fatal { Hidden::Death } else { Hidden::Error }),
        };
        Some((weight?, message))
    };
    let traces = logged_errors(output).into_iter().map(
        |LoggedError { error: Uncaught { message, is_outage }, ended, .. }| {
            let is_fatal = ended != Victim::Nothing || reports_signal(&message);
            (message, is_outage, is_fatal)
        },
    );
    let absent = output
        .lines()
        .filter(|line| reports_absence(line))
        .map(|it| (first_words(it).to_string(), false, false));
    // So ends a program in Rust whose `main` returns an error.
    let last = output.trim_end().lines().next_back().filter(|line| line.starts_with("Error: ")).map(|it| {
        let is_outage = Sign::of(&Case::failed("", vec![it.to_owned()])) == Sign::Outage;
        (first_words(it).to_string(), is_outage, false)
    });
    traces.chain(absent).chain(last).filter_map(weigh).max()
}

/// Whether a line says that a program did not run, or was killed. A script may expect that.
fn reports_absence(line: &str) -> bool {
    line == "Killed"
        || line.ends_with(": command not found")
        || line.contains(": can't open file '")
        || line.contains("sh: ")
            && [": not found", ": Permission denied", ": No such file or directory"]
                .iter()
                .any(|it| line.ends_with(it))
}

/// The worst error that was told of each command.
#[derive(Debug, Default)]
pub(super) struct Told(Mutex<BTreeMap<String, Hidden>>);

impl Told {
    /// Warns of an execution's error, or leaves the run without a verdict if the error may have cut a check short.
    pub fn tell(&self, on: &Deployment, command: &TestCommand, execution: &Execution) {
        let Some((weight, message)) = &execution.hidden else { return };
        let meets_faults = on.was_harmed() && !matches!(command.kind, Kind::Eventually | Kind::Finally);
        let (name, mut told) = (&command.name, self.0.lock().unwrap_or_else(PoisonError::into_inner));
        // A control is squall's own experiment by then.
        if meets_faults && (*weight == Hidden::Outage || command.kind == Kind::Control)
            || told.get(name) >= Some(weight)
        {
            return;
        }
        told.insert(name.clone(), *weight);
        let properties = Properties::new(on.recorder.clone());
        if *weight >= Hidden::Death {
            let why = format!(
                "it exited with 0, but a thread or a process of it had died: {message}; let it fail then, as with `set -o pipefail`, or \
                 add a harmless message to `outage` under `test`"
            );
            properties.record(FINALLY, &format!("a part of {name}"), None, &why, &[]);
        } else {
            properties.warn(format!("`{name}` exited with 0 after an error ({message}); if that has cut a check short, let it fail then"));
        }
    }
}
