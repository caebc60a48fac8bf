//! Failures of the roles that run once. Those are no nodes, so nothing else watches their programs.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_cluster::{Exit, Node};
use squall_facts::notes::{LogLine, Panic};

use super::commands::with_signal;
use super::tolerated::fatal;
use crate::{Deployment, Error};

/// How an attempt of such a role has ended.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    /// `None` if it was killed at its time limit.
    pub exit: Option<Exit>,
    pub is_retried: bool,
    /// Whether a fault other than its upgrade may have kept it from the nodes.
    pub is_disturbed: bool,
}

/// For each host and attempt, the number of lines in its log by then, and whether its trouble is excused.
#[derive(Debug, Default)]
pub(crate) struct Attempts(Mutex<BTreeMap<String, Vec<(u64, bool)>>>);

impl Attempts {
    fn all(&self) -> MutexGuard<'_, BTreeMap<String, Vec<(u64, bool)>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this line of a host's log may be of an attempt that was repeated or disturbed.
    pub fn excuse(&self, host: &str, line: &Panic<'_>) -> bool {
        let all = self.all();
        let attempts = all.get(host).map_or(&[][..], Vec::as_slice);
        let own = match line.line {
            Some(LogLine::Number(number)) => attempts.iter().find(|(lines, _)| number <= *lines),
            _ => None,
        };
        // The log of a real host arrives only at the end of the run, so its attempts have no lines.
        own.map_or_else(|| attempts.iter().any(|(_, is_excused)| *is_excused), |(_, is_excused)| *is_excused)
    }
}

impl Deployment {
    /// Records an attempt, with the crashes of its children.
    #[doc(hidden)]
    pub fn note_attempt(&self, host: &dyn Node, program: &str, attempt: Attempt) -> Result<(), Error> {
        let log = std::fs::read(host.log_dir().join(format!("{program}.log"))).unwrap_or_default();
        let lines = log.split_inclusive(|byte| *byte == b'\n').count() as u64;
        let is_excused = attempt.is_retried || attempt.is_disturbed;
        self.attempts.all().entry(host.name().to_owned()).or_default().push((lines, is_excused));
        let signal = attempt.exit.and_then(fatal).map(|(signal, _)| signal);
        match attempt.exit {
            Some(exit) if attempt.is_retried => {
                self.note_on_job_host(host, program, exit, "; its role restarts it")
            }
            Some(exit) if signal.is_some() => self.note_on_job_host(host, program, exit, ""),
            _ => {}
        }
        self.note_children_of_job(host, signal)
    }

    /// Records the crashes of the processes that such a role has started, except those by the signal that it has `reported` itself.
    pub(crate) fn note_children_of_job(&self, host: &dyn Node, reported: Option<i32>) -> Result<(), Error> {
        let Some(processes) = host.processes() else { return Ok(()) };
        for child in processes.take_crashes()?.iter().filter(|it| Some(it.signal) != reported) {
            let sequel = "; it is a child process, so its role went on";
            self.note_on_job_host(host, &child.name, Exit::Signal(child.signal), sequel);
        }
        Ok(())
    }

    fn note_on_job_host(&self, host: &dyn Node, program: &str, exit: Exit, sequel: &str) {
        let (name, how) = (host.name(), with_signal(exit));
        self.note_end(
            name,
            program,
            exit,
            format!("`{program}` on {name}, which runs once, ended with {how}{sequel}"),
        );
    }
}
