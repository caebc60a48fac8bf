//! Programs that fail again and again, and that their role restarts each time. One probe may catch such a program alive,
//! so it must stay up for a while before its node counts as recovered.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::Deployment;

/// How long the programs must go without a failure.
const STAY_UP: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The latest failure on each node, with its time. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct CrashLoops(Arc<Mutex<BTreeMap<usize, (Instant, String)>>>);

impl CrashLoops {
    fn failures(&self) -> MutexGuard<'_, BTreeMap<usize, (Instant, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a program of this node has failed and will be restarted.
    pub fn failed(&self, node: usize, program: &str, exit: squall_cluster::Exit) {
        let text = format!("`{program}` keeps ending with {exit}, and is restarted each time");
        self.failures().insert(node, (Instant::now(), text));
    }

    /// Watches a cluster whose probes have just passed, if a program has failed before or `always`. Returns the nodes on
    /// which one fails meanwhile, and stores the reasons in `last`.
    pub async fn watch(&self, deployment: &Deployment, always: bool, last: &mut [String]) -> Vec<usize> {
        let begun = Instant::now();
        if !always && self.failures().is_empty() {
            return Vec::new();
        }
        // A node may refuse to run with corrupted data, or after its removal.
        let counts = |node: usize| !deployment.excuses.is_spoilt(node) && !deployment.roll.is_out(node);
        let mut failing = Vec::new();
        while failing.is_empty() && begun.elapsed() < STAY_UP && !deployment.stop.is_stopped() {
            tokio::time::sleep(LOOK_EVERY).await;
            for (&node, (_, why)) in
                self.failures().iter().filter(|(node, (at, _))| *at >= begun && counts(**node))
            {
                last[node].clone_from(why);
                failing.push(node);
            }
        }
        failing
    }
}
