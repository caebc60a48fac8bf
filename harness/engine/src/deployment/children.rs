//! Child processes that a program keeps, such as a worker that its script starts in the background. Nothing reports their exit
//! codes, and a pool may shrink by design, so their loss is only named.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_cluster::ProgramState;
use squall_facts::notes::plain;

use super::Deployment;
use crate::described::UNTESTED;

/// A program may be between two children, so it gets several looks.
const LOOKS: u32 = 10;
const LOOK_EVERY: Duration = Duration::from_millis(70);

/// By node and program, the least number of descendants when the cluster first served and when the first fault began. Either alone may
/// include passing ones: of the start, or of connections.
#[derive(Debug, Default)]
pub(crate) struct Children(Mutex<BTreeMap<(usize, String), usize>>);

impl Children {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(usize, String), usize>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Deployment {
    /// `None` if the program does not run, or its processes are out of sight.
    fn descendants(&self, node: usize, program: &str) -> Option<usize> {
        let ProgramState::Running { pid } = self.nodes[node].state(program) else { return None };
        self.nodes[node].processes()?.descendants(pid).ok().map(|all| all.len())
    }

    pub(crate) fn note_first_children(&self) {
        for node in (0..self.nodes.len()).filter(|_| self.target.described().is_some()) {
            for program in self.programs(node) {
                if let Some(count @ 1..) = self.descendants(node, &program.name) {
                    self.children.lock().insert((node, program.name), count);
                }
            }
        }
    }

    pub(super) fn note_lasting_children(&self) {
        for ((node, program), first) in self.children.lock().iter_mut() {
            *first = self.descendants(*node, program).unwrap_or_default().min(*first);
        }
    }

    /// Warns of each program of a recovered cluster that has fewer descendants than it kept before the faults.
    pub(crate) async fn warn_of_lost_children(&self) {
        let mut lacking = self.children.lock().clone();
        lacking.retain(|(node, _), _| self.was_harmed() && self.must_serve(*node));
        for look in 0..LOOKS {
            if look > 0 && !lacking.is_empty() {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            lacking.retain(|(node, program), kept| {
                self.descendants(*node, program).is_some_and(|now| now < *kept)
            });
        }
        for (node, program) in lacking.into_keys() {
            let text = format!(
                "{UNTESTED}whether the child processes of `{program}` on {} stay up: it has fewer than before the faults; if one is \
                 needed, list it under `programs`, or let a probe ask it",
                self.name(node)
            );
            self.recorder.tell(plain("warning", None, text));
        }
    }
}
