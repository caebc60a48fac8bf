//! Child processes that a program keeps, such as a worker that its script starts in the background. Counting them shows the loss of
//! one that has exited with 0 or was killed. A pool may shrink by design, so that is only named.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_cluster::ProgramState;
use squall_facts::notes::plain;

use super::Deployment;
use crate::described::UNTESTED;

/// A program may be between two children, so it gets several looks.
const LOOKS: u32 = 10;
const LOOK_EVERY: Duration = Duration::from_millis(70);

/// A worker may be started a little after its server, so the first children are sought so often, at this interval.
const FIRST_LOOKS: (u32, Duration) = (6, Duration::from_millis(400));

/// What is known of a program's descendants.
#[derive(Clone, Copy, Debug, Default)]
struct Brood {
    /// The lesser of their numbers when the cluster first served and when the first fault began. Either alone may include passing
    /// ones: of the start, or of connections.
    least: Option<usize>,
    first: usize,
    /// How many were the first to live from one of the first looks to the next.
    lasting: usize,
    /// Whether it had too few when a fault ended it.
    was_short: bool,
}

impl Brood {
    fn expected(self) -> usize {
        self.least.unwrap_or(0).max(self.lasting)
    }
}

/// By node and program.
#[derive(Debug, Default)]
pub(crate) struct Children(Mutex<BTreeMap<(usize, String), Brood>>);

impl Children {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(usize, String), Brood>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Deployment {
    /// `None` if the program does not run, or its processes are out of sight.
    fn descendants(&self, node: usize, program: &str) -> Option<Vec<u64>> {
        let ProgramState::Running { pid } = self.nodes[node].state(program) else { return None };
        self.nodes[node].processes()?.descendants(pid).ok()
    }

    /// Takes the first look at once, because a fault may follow. The future takes the others.
    pub(crate) fn watch_first_children(self: &Arc<Self>) -> impl Future<Output = ()> + use<> {
        let mut seen = BTreeMap::new();
        for node in (0..self.nodes.len()).filter(|_| self.target.described().is_some()) {
            for program in self.programs(node) {
                let all = self.descendants(node, &program.name).unwrap_or_default();
                let brood = Brood { first: all.len(), ..Brood::default() };
                self.children.lock().insert((node, program.name.clone()), brood);
                seen.insert((node, program.name), all);
            }
        }
        let deployment = self.clone();
        async move {
            for _ in 0..if seen.is_empty() { 0 } else { FIRST_LOOKS.0 } {
                tokio::time::sleep(FIRST_LOOKS.1).await;
                seen.retain(|key, before| {
                    let now = deployment.descendants(key.0, &key.1).unwrap_or_default();
                    let lasting = now.iter().filter(|child| before.contains(child)).count();
                    deployment.children.lock().entry(key.clone()).or_default().lasting = lasting;
                    *before = now;
                    lasting == 0
                });
            }
        }
    }

    pub(super) fn count_children_before_faults(&self) {
        for ((node, program), brood) in self.children.lock().iter_mut().filter(|(_, it)| it.first > 0) {
            brood.least = self.descendants(*node, program).map(|now| now.len().min(brood.first));
        }
    }

    /// Looks for a loss that the restart of a node is about to hide. A young program may not have started its children yet.
    pub(super) fn count_children_before_restart(&self, node: usize) {
        if self.lives[node].restarted().is_some_and(|at| at.elapsed() < FIRST_LOOKS.1 * FIRST_LOOKS.0) {
            return;
        }
        for ((of, program), brood) in self.children.lock().iter_mut() {
            let is_short = || self.descendants(node, program).is_some_and(|now| now.len() < brood.expected());
            brood.was_short |= *of == node && brood.expected() > 0 && is_short();
        }
    }

    /// Warns of each program of a recovered cluster that has, or had before a restart, fewer descendants than it kept at first.
    pub(crate) async fn warn_of_lost_children(&self) {
        let mut lacking = self.children.lock().clone();
        lacking.retain(|(node, _), brood| brood.expected() > 0 && self.must_serve(*node));
        for look in 0..LOOKS {
            if look > 0 && lacking.values().any(|brood| !brood.was_short) {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            lacking.retain(|(node, program), brood| {
                brood.was_short
                    || self.descendants(*node, program).is_some_and(|now| now.len() < brood.expected())
            });
        }
        for (node, program) in lacking.into_keys() {
            let text = format!(
                "{UNTESTED}whether the child processes of `{program}` on {} stay up: it came to have fewer than at first; that is \
                 usual if each connection has one, but if one is needed, list it under `programs`, or let a probe ask it",
                self.name(node)
            );
            self.recorder.tell(plain("warning", None, text));
        }
    }
}
