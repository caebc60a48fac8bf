//! Failures of what runs to an end: the roles that run once, and the commands that administer a node. Nothing else watches those.

use std::collections::BTreeSet;
use std::sync::{MutexGuard, PoisonError};

use squall_cluster::{Exit, Node};
use squall_facts::notes::{Tolerated, plain};

use super::tolerated::{SIGSEGV, fatal};
use crate::{Deployment, Error};

/// The output of a command may differ each time.
const WARNINGS_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 300;

#[derive(Debug, Default)]
pub(crate) struct JobFailures {
    /// The hosts on which an attempt has failed.
    retried: BTreeSet<String>,
    /// The texts so far, because a program may fail in one way many times.
    ends: BTreeSet<String>,
    warnings: BTreeSet<String>,
}

impl Deployment {
    fn jobs(&self) -> MutexGuard<'_, JobFailures> {
        self.job_failures.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the role that runs once on this host has needed several attempts.
    pub(super) fn was_retried(&self, host: &str) -> bool {
        self.jobs().retried.contains(host)
    }

    /// Records how an attempt of a role that runs once has ended, with the crashes of its children.
    #[doc(hidden)]
    pub fn note_attempt(
        &self,
        host: &dyn Node,
        program: &str,
        exit: Exit,
        is_retried: bool,
    ) -> Result<(), Error> {
        let signal = fatal(exit).map(|(signal, _)| signal);
        if is_retried {
            self.jobs().retried.insert(host.name().to_owned());
            self.note_on_job_host(host, program, exit, "; its role restarts it");
        } else if signal.is_some() {
            self.note_on_job_host(host, program, exit, "");
        }
        self.note_children_of_job(host, signal)
    }

    /// Records the crashes of the processes that such a role has started, except those by the signal that it has `reported` itself.
    pub(crate) fn note_children_of_job(&self, host: &dyn Node, reported: Option<i32>) -> Result<(), Error> {
        let Some(processes) = host.processes() else { return Ok(()) };
        for child in processes.take_crashes()?.iter().filter(|it| Some(it.signal) != reported) {
            self.note_on_job_host(
                host,
                &child.name,
                Exit::Signal(child.signal),
                "; it is a child process, so its role went on",
            );
        }
        Ok(())
    }

    /// Records what shows a bug in a command of the key `members` or `maintenance`. Its exit code does not: a fault may be the cause.
    #[doc(hidden)]
    pub fn note_administration(&self, host: &dyn Node, key: &str, exit: Exit, output: &str) {
        let (node, patterns) = (host.name(), self.target.log_patterns());
        let trouble = output.lines().find(|line| patterns.iter().any(|it| line.contains(&it.text)));
        let uncaught = match (self.target.described(), exit) {
            (Some(target), Exit::Code(code @ 1..)) => {
                target.uncaught(output, code).filter(|it| !it.is_outage)
            }
            _ => None,
        };
        let what = format!("a command of `{key}` on {node}");
        if fatal(exit).is_some() {
            self.note_end(node, key, exit, format!("{what} ended with {}", described(exit)));
        } else if let Some(error) = uncaught {
            self.warn_once(format!("{what} ended with an uncaught error ({})", error.message));
        } else if let Some(line) = trouble {
            let line = String::from_iter(line.trim().chars().take(LINE_CHARS_MAX));
            self.warn_once(format!("{what} printed a line that matches `trouble`: {line}"));
        }
    }

    fn note_on_job_host(&self, host: &dyn Node, program: &str, exit: Exit, sequel: &str) {
        let text = format!(
            "`{program}` on {}, which runs once, ended with {}{sequel}",
            host.name(),
            described(exit)
        );
        self.note_end(host.name(), program, exit, text);
    }

    /// Such a program may have missed another node, so only a segmentation fault is a crash.
    fn note_end(&self, host: &str, program: &str, exit: Exit, text: String) {
        if self.jobs().ends.insert(text.clone()) {
            let crash = fatal(exit).map(|(number, _)| number).filter(|it| *it == SIGSEGV);
            self.recorder.tell(Tolerated { program, crash, panic: None }.note(Some(host), &text));
            self.recorder.tell(plain("warning", None, text));
        }
    }

    fn warn_once(&self, text: String) {
        let warned = &mut self.jobs().warnings;
        if warned.len() < WARNINGS_MAX && warned.insert(text.clone()) {
            self.recorder.tell(plain("warning", None, text));
        }
    }
}

fn described(exit: Exit) -> String {
    fatal(exit).map_or_else(|| exit.to_string(), |(_, name)| format!("{exit} ({name})"))
}
