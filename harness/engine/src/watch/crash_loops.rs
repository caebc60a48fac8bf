//! Programs that fail again and again, and that are restarted each time. One probe may catch such a program alive,
//! so it must stay up for a while before its node counts as recovered.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use squall_cluster::Exit;

use crate::Deployment;
use crate::described::Restart;
use crate::failed_start::end_of_log;

/// How long the programs must go without a failure after their restart: half as long again as between the last two exits, within these bounds.
const STAY_UP: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(20));
/// A program that ends this long after its last exit may be recycled, even if it has lived longer before.
const PLANNED_LIFE_MIN: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug)]
struct Failure {
    at: Instant,
    /// How long after this one another would continue the loop.
    period: Duration,
    may_be_planned: bool,
    program: String,
    exit: Exit,
}

/// An exit after which a node's program is restarted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ending {
    pub exit: Exit,
    /// The time since the program's previous exit, for any reason.
    pub previous: Duration,
    /// Whether the program had lived much longer before the first fault.
    pub is_cut_short: bool,
}

/// What a program's exits have shown of its design. A job may end again and again, and so may a server that has done so without any fault.
#[derive(Debug, Default)]
pub(crate) struct Habits {
    has_ports: bool,
    /// Whether the node has several programs, so that its ports may be those of another.
    shares_node: bool,
    /// The shortest time between its exits before the first fault.
    calm_life: Option<Duration>,
}

impl Habits {
    pub fn of(has_ports: bool, shares_node: bool) -> Self {
        Habits { has_ports, shares_node, ..Habits::default() }
    }

    /// Learns from an exit before the first fault. One with an error says nothing about the design.
    pub fn learn(&mut self, Ending { exit, previous, .. }: Ending) {
        if exit == Exit::Code(0) {
            self.calm_life = Some(self.calm_life.map_or(previous, |life| life.min(previous)));
        }
    }

    /// Whether a program without ports has also ended about as soon before the first fault, so that the exit needs no warning.
    pub fn is_usual(&self, Ending { previous, .. }: Ending) -> bool {
        !self.has_ports && self.calm_life.is_some_and(|life| previous >= life * 3 / 4)
    }

    pub fn is_failure(&self, Ending { exit, previous, is_cut_short }: Ending) -> bool {
        let is_early = match self.calm_life {
            Some(life) => self.has_ports && previous < life * 3 / 4,
            None => self.has_ports || is_cut_short,
        };
        is_early || Restart::OnFailure.after(exit).is_some()
    }

    fn may_be_planned(&self, Ending { exit, previous, is_cut_short }: Ending) -> bool {
        let is_sudden = is_cut_short && previous < PLANNED_LIFE_MIN;
        exit == Exit::Code(0)
            && (!self.has_ports || self.shares_node || self.calm_life.is_some() || !is_sudden)
    }
}

/// The latest failure on each node. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct CrashLoops(Arc<Mutex<BTreeMap<usize, Failure>>>);

impl CrashLoops {
    fn failures(&self) -> MutexGuard<'_, BTreeMap<usize, Failure>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a program of this node has failed and will be restarted after a delay.
    pub fn failed(&self, node: usize, program: &str, (ending, delay): (Ending, Duration), habits: &Habits) {
        let period = delay + (ending.previous * 3 / 2).clamp(STAY_UP.0, STAY_UP.1);
        let (program, exit, may_be_planned) =
            (program.to_owned(), ending.exit, habits.may_be_planned(ending));
        self.failures().insert(node, Failure { at: Instant::now(), period, may_be_planned, program, exit });
    }

    /// Whether a node is in a loop that may be by design.
    pub fn may_be_planned(&self, node: usize) -> bool {
        self.failures().get(&node).is_some_and(|it| it.may_be_planned && it.at.elapsed() < it.period)
    }

    /// The loop that a node is in now, with the end of the program's log.
    pub fn describe(&self, deployment: &Deployment, node: usize) -> Option<String> {
        let failures = self.failures();
        let Failure { program, exit, .. } = failures.get(&node).filter(|it| it.at.elapsed() < it.period)?;
        let log = end_of_log(&*deployment.nodes[node], program);
        Some(format!("`{program}` keeps ending with {exit}, and is restarted each time{log}"))
    }

    /// Watches a cluster whose probes have just passed, if a program has failed before, has only just been restarted, or
    /// `always`. Returns the nodes on which one fails meanwhile.
    pub async fn watch(&self, deployment: &Deployment, always: bool) -> Vec<usize> {
        let begun = Instant::now();
        let calm_from = self.failures().values().map(|failure| failure.at + failure.period).max();
        let calm_from = calm_from.or(always.then_some(begun)).map(|end| end.max(begun + STAY_UP.0));
        // The workload uses every program of a built-in target.
        let restarts = deployment.lives.iter().filter(|_| deployment.target.described().is_some());
        let settled = restarts.filter_map(|life| life.restarted()).max().map(|at| at + STAY_UP.0);
        let Some(end) = calm_from.max(settled) else { return Vec::new() };
        // A node may refuse to run with corrupted data, or after its removal.
        let counts = |node: &usize| deployment.must_serve(*node);
        let mut failing = Vec::new();
        while failing.is_empty() && Instant::now() < end && !deployment.stop.is_stopped() {
            tokio::time::sleep(LOOK_EVERY).await;
            failing.extend(
                self.failures().iter().filter(|(_, it)| it.at >= begun).map(|(node, _)| *node).filter(counts),
            );
        }
        failing
    }
}
