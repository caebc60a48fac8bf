//! Failures of the roles that run once. Those are no nodes, so nothing else watches their programs.

use std::collections::BTreeSet;
use std::sync::{MutexGuard, PoisonError};

use squall_cluster::{Exit, Node};
use squall_facts::notes::{Tolerated, plain};

use super::tolerated::{SIGSEGV, fatal};
use crate::{Deployment, Error};

#[derive(Debug, Default)]
pub(crate) struct JobFailures {
    /// The hosts on which an attempt has failed.
    retried: BTreeSet<String>,
    /// The texts of the notes so far, because a role may fail in one way many times.
    told: BTreeSet<String>,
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

    /// Such a role may have missed another node, so only a segmentation fault is a crash.
    fn note_on_job_host(&self, host: &dyn Node, program: &str, exit: Exit, sequel: &str) {
        let (host, fatal) = (host.name(), fatal(exit));
        let called = fatal.map(|(_, name)| format!(" ({name})")).unwrap_or_default();
        let text = format!("`{program}` on {host}, which runs once, ended with {exit}{called}{sequel}");
        if !self.jobs().told.insert(text.clone()) {
            return;
        }
        let crash = fatal.map(|(number, _)| number).filter(|it| *it == SIGSEGV);
        self.recorder.tell(Tolerated { program, crash, panic: None }.note(Some(host), &text));
        self.recorder.tell(plain("warning", None, text));
    }
}
