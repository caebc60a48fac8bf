//! Processes below a node's programs that have failed without a crash. Their parents may be right to go on, so they are only named.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use nix::libc::{SIGKILL, SIGPIPE};
use squall_cluster::processes::{ChildFailure, ChildKind};
use squall_cluster::{Exit, ExitEvent};
use squall_facts::Warning;
use squall_facts::notes::plain;

use super::Deployment;
use crate::Error;
use crate::described::is_twin;
use crate::watch::tolerated::{SIGNALLED, WRAPPER_DELAY};

/// Tools whose exit code is an answer. Scripts test, wait and tidy up with them.
const QUESTIONS: &str = "[ cat cmp curl diff egrep expr false fgrep getent grep id kill ln ls mkdir mountpoint mysqladmin nc pg_isready pgrep pidof \
                         ping pkill ps readlink rm rmdir stat stty test timeout tput tty wget which";
/// For so long after a restart, a script may still be preparing its program.
const STARTING: Duration = Duration::from_secs(3);
/// A real node reports the end of a child up to so much later.
const REPORT_DELAY: Duration = Duration::from_millis(200);
const ADVICE: &str = "to fail a run on that, list it under `programs`, or its last log line under `trouble`";

#[derive(Debug, Default)]
pub(crate) struct FailedChildren(Mutex<BTreeMap<usize, OfNode>>);

#[derive(Debug, Default)]
struct OfNode {
    failures: Vec<ChildFailure>,
    /// The beginning and the end of each stop or kill. Children may fail because their parent leaves.
    endings: Vec<(Instant, Option<Instant>)>,
    reported: Vec<Reported>,
    error: Option<Error>,
}

/// An exit of a program, or a fault's kill of a child. It is reported elsewhere, and may be the same event as a child's failure.
#[derive(Debug)]
struct Reported {
    at: Instant,
    exit: Exit,
    /// The process ids of the programs whose children it does not concern.
    others: Vec<u32>,
}

impl OfNode {
    fn is_part_of_end(&self, failure: &ChildFailure) -> bool {
        let ChildFailure { at, exit, program, program_age, .. } = *failure;
        let as_code = match exit {
            Exit::Signal(signal) => Exit::Code(SIGNALLED + signal),
            code => code,
        };
        let is_same = |it: &Reported| {
            [exit, as_code].contains(&it.exit)
                && !it.others.contains(&program)
                && it.at.max(at) - it.at.min(at) < WRAPPER_DELAY
        };
        let is_during = |&(begin, end): &(Instant, Option<Instant>)| {
            begin <= at && end.is_none_or(|end| at <= end + REPORT_DELAY && at - program_age <= end)
        };
        self.endings.iter().any(is_during) || self.reported.iter().any(is_same)
    }

    /// Whether it is a short one during a start, and has come no more often in that start than in the first.
    fn is_part_of_start(&self, failure: &ChildFailure, served: Instant) -> bool {
        let count = |is_meant: &dyn Fn(&ChildFailure) -> bool| -> u64 {
            let is_equal = |it: &&ChildFailure| {
                (&it.name, it.exit, it.kind) == (&failure.name, failure.exit, failure.kind)
            };
            self.failures.iter().filter(is_equal).filter(|it| is_meant(it)).map(|it| it.count).sum()
        };
        failure.kind != ChildKind::Worker
            && (failure.at < served || failure.program_age < STARTING)
            && count(&|it| it.program == failure.program) <= count(&|it| it.at - it.program_age <= served)
    }

    /// Whether a script fails like this when all is well.
    fn is_routine(&self, failure: &ChildFailure, served: Instant) -> bool {
        let ChildFailure { name, exit, kind, .. } = failure;
        match kind {
            ChildKind::Worker => false,
            _ if QUESTIONS.split(' ').any(|it| it == name) => true,
            ChildKind::ShortCommand => *exit == Exit::Signal(SIGPIPE),
            ChildKind::ShortCopy => is_shell(name) && self.is_part_of_start(failure, served),
        }
    }
}

/// Linux names a script's process after its file, up to 15 bytes.
fn is_shell(name: &str) -> bool {
    ["sh", "ash", "bash", "dash", "docker-entrypoi"].contains(&name) || name.ends_with(".sh")
}

impl FailedChildren {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<usize, OfNode>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Lasts while squall ends programs of a node.
pub(crate) struct Ending<'a> {
    deployment: &'a Deployment,
    node: usize,
    place: usize,
}

impl Drop for Ending<'_> {
    fn drop(&mut self) {
        self.deployment.collect_failed_children(self.node);
        let mut nodes = self.deployment.failed_children.lock();
        nodes.entry(self.node).or_default().endings[self.place].1 = Some(Instant::now());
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

    /// Awaits `work` that is meant to fail, and forgets the children that fail on this node meanwhile.
    #[doc(hidden)]
    pub async fn excusing_children<T>(&self, node: usize, work: impl Future<Output = T>) -> T {
        let _ending = self.begin_ending(node);
        work.await
    }

    /// A program has ended, and may have passed on the failure of a child.
    pub(crate) fn note_exit_of_parent(&self, node: usize, event: &ExitEvent) {
        if event.expected {
            return;
        }
        // The end of a container kills its other processes.
        let is_container = self
            .target
            .described()
            .is_some_and(|it| it.hosts().get(node).is_some_and(|host| host.container.is_some()));
        let others = Vec::from_iter(self.each_pid(node).into_iter().flatten());
        for exit in [event.exit].into_iter().chain(is_container.then_some(Exit::Signal(SIGKILL))) {
            self.note_reported(node, Reported { at: event.at, exit, others: others.clone() });
        }
    }

    /// The fault `oom-kill` is about to kill a process of this node.
    #[doc(hidden)]
    pub fn note_killed_child(&self, node: usize) {
        self.note_reported(
            node,
            Reported { at: Instant::now(), exit: Exit::Signal(SIGKILL), others: Vec::new() },
        );
    }

    fn note_reported(&self, node: usize, reported: Reported) {
        self.collect_failed_children(node);
        self.failed_children.lock().entry(node).or_default().reported.push(reported);
    }

    pub(crate) fn begin_ending(&self, node: usize) -> Ending<'_> {
        self.collect_failed_children(node);
        let mut nodes = self.failed_children.lock();
        let endings = &mut nodes.entry(node).or_default().endings;
        endings.push((Instant::now(), None));
        Ending { deployment: self, node, place: endings.len() - 1 }
    }

    /// Gives each kind of failure a warning.
    pub(crate) fn warn_of_failed_children(&self) -> Result<(), Error> {
        let served = self.started.get().copied().unwrap_or_else(Instant::now);
        for node in 0..self.nodes.len() {
            self.collect_failed_children(node);
            let mut nodes = self.failed_children.lock();
            let Some(known) = nodes.get_mut(&node) else { continue };
            known.error.take().map_or(Ok(()), Err)?;
            let notable =
                known.failures.iter().filter(|it| !known.is_part_of_end(it) && !known.is_routine(it, served));
            let mut warnings = BTreeSet::from_iter(notable.map(|it| {
                let what = format!("`{}` on {} ended with {}", it.name, self.name(node), it.exit);
                if self.excuses.at(node, it.at) {
                    format!("the child process {what}{}; {ADVICE}", self.excuses.reason(node))
                } else if known.is_part_of_start(it, served) {
                    Warning::FailedAtStart(&format!("{what}; {ADVICE}")).to_string()
                } else {
                    Warning::FailedChild(&format!("{what}; {ADVICE}")).to_string()
                }
            }));
            let unseen = self.nodes[node].processes().and_then(|it| it.why_ends_are_unseen());
            warnings.extend(unseen.map(|why| {
                Warning::Untested(&format!(
                    "how some child processes on {} end, because {why}",
                    self.name(node)
                ))
                .to_string()
            }));
            warnings.into_iter().for_each(|text| self.recorder.tell(plain("warning", None, text)));
        }
        Ok(())
    }
}
