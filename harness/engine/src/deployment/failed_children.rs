//! Processes below a node's programs that have failed without a crash. Their parents may be right to go on, so they are only named.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use squall_cluster::processes::ChildFailure;
use squall_cluster::{Exit, ExitEvent};
use squall_facts::notes::plain;

use super::Deployment;
use crate::Error;
use crate::described::{UNTESTED, is_twin};
use crate::watch::tolerated::{SIGNALLED, WRAPPER_DELAY};

/// A short command that fails so late in the run is still failing, as a worker does that a loop starts again and again.
const STILL_FAILING: Duration = Duration::from_secs(5);
/// A node gets no more warnings than this.
const WARNINGS_MAX: usize = 3;

#[derive(Debug, Default)]
pub(crate) struct FailedChildren {
    nodes: Mutex<BTreeMap<usize, OfNode>>,
    served: OnceLock<Instant>,
}

#[derive(Debug, Default)]
struct OfNode {
    failures: Vec<ChildFailure>,
    /// The beginning and the end of each stop or kill. Children may fail because their parent leaves.
    endings: Vec<(Instant, Option<Instant>)>,
    /// The programs' own failures, which are reported elsewhere.
    exits: Vec<(Instant, Exit)>,
    error: Option<Error>,
}

impl OfNode {
    fn explains(&self, failure: &ChildFailure) -> bool {
        let ChildFailure { at, exit, .. } = *failure;
        let as_code = match exit {
            Exit::Signal(signal) => Exit::Code(SIGNALLED + signal),
            code => code,
        };
        self.endings.iter().any(|(begin, end)| *begin <= at && end.is_none_or(|end| at <= end))
            || self.exits.iter().any(|(then, own)| {
                *own == as_code && then.max(&at).duration_since(at.min(*then)) < WRAPPER_DELAY
            })
    }
}

impl FailedChildren {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<usize, OfNode>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn note_served(&self) {
        self.served.get_or_init(Instant::now);
    }

    pub fn note_exit(&self, event: &ExitEvent, node: usize) {
        if !event.expected && event.exit != Exit::Code(0) {
            self.lock().entry(node).or_default().exits.push((event.at, event.exit));
        }
    }
}

/// Lasts while squall ends programs of a node.
pub(super) struct Ending<'a> {
    deployment: &'a Deployment,
    node: usize,
    place: usize,
}

impl Drop for Ending<'_> {
    fn drop(&mut self) {
        self.deployment.collect_failed_children(self.node);
        self.deployment.failed_children.lock().entry(self.node).or_default().endings[self.place].1 =
            Some(Instant::now());
    }
}

impl Deployment {
    /// A provider keeps only the latest failure of each kind, so this precedes whatever may explain a later one.
    fn collect_failed_children(&self, node: usize) {
        let is_watched = self.target.described().is_some() && !is_twin(&*self.target, node);
        let Some(processes) = self.nodes[node].processes().filter(|_| is_watched) else { return };
        let mut nodes = self.failed_children.lock();
        let known = nodes.entry(node).or_default();
        match processes.take_failures() {
            Ok(failures) => known.failures.extend(failures),
            Err(error) => known.error = Some(error.into()),
        }
    }

    pub(super) fn begin_ending(&self, node: usize) -> Ending<'_> {
        self.collect_failed_children(node);
        let mut nodes = self.failed_children.lock();
        let endings = &mut nodes.entry(node).or_default().endings;
        endings.push((Instant::now(), None));
        Ending { deployment: self, node, place: endings.len() - 1 }
    }

    /// Warns of the workers that have failed, and of short commands that still fail at the end of the run.
    pub(crate) fn warn_of_failed_children(&self) -> Result<(), Error> {
        for node in 0..self.nodes.len() {
            self.collect_failed_children(node);
            let mut nodes = self.failed_children.lock();
            let Some(known) = nodes.get_mut(&node) else { continue };
            // A script that starts a program tests many things.
            let started = self.lives[node].restarted().map(|at| at + at.elapsed() / 2);
            let started = started.max(self.failed_children.served.get().copied());
            let is_late = |at: Instant| at.elapsed() < STILL_FAILING && Some(at) > started;
            let mut failures = Vec::from_iter(
                known.failures.iter().filter(|it| (it.is_worker || is_late(it.at)) && !known.explains(it)),
            );
            // Those without an excuse come first.
            failures.sort_by_key(|it| (!it.is_worker, self.excuses.at(node, it.at)));
            let mut told = Vec::new();
            for ChildFailure { name, exit, at, .. } in failures {
                if told.len() < WARNINGS_MAX && !told.contains(&(name, exit)) {
                    told.push((name, exit));
                    let child = format!("the child process `{name}` on {}", self.name(node));
                    let text = match self.excuses.at(node, *at) {
                        true => format!("{child} ended with {exit}{}", self.excuses.reason(node)),
                        false => format!("{UNTESTED}whether {child} is needed: it ended with {exit}"),
                    };
                    let text = format!("{text}; if it must stay up, list it under `programs`");
                    self.recorder.tell(plain("warning", None, text));
                }
            }
            known.error.take().map_or(Ok(()), Err)?;
        }
        Ok(())
    }
}
