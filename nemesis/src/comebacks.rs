//! Keeps random faults from killing a slow starter again and again before it has served.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_engine::Deployment;
use squall_engine::described::is_twin;

use crate::timing::OFF_MIN;

const ASK_EVERY: Duration = Duration::from_millis(250);
const ASK_LIMIT: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// What the lanes know of restarted nodes. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Comebacks {
    /// The number of lanes whose restarted nodes have not had their time yet.
    slow: Arc<AtomicUsize>,
    /// For each node, how often it had been killed when the wait for it last ended.
    awaited: Arc<Mutex<BTreeMap<usize, u64>>>,
}

/// What `work` gives, unless the run stops or its clock reaches `until` first.
async fn before<T>(deployment: &Deployment, until: u64, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = deployment.stop.stopped() => None,
        () = tokio::time::sleep_until(deployment.recorder.clock().instant(until).into()) => None,
        done = work => Some(done),
    }
}

/// Whether there is nothing to wait for on this node. One that may refuse to serve is not waited for.
async fn is_back(deployment: &Deployment, node: usize) -> bool {
    let ready = async {
        let asked = deployment.target.ready(node, deployment.via());
        matches!(tokio::time::timeout(ASK_LIMIT, asked).await, Ok(Ok(())))
    };
    let is_exempt = deployment.roll.is_out(node) || deployment.excuses.is_spoilt(node);
    is_exempt || is_twin(&*deployment.target, node) || ready.await
}

impl Comebacks {
    /// How often each node has been killed, or has given up.
    pub fn kills(deployment: &Deployment) -> Vec<u64> {
        (0..deployment.nodes.len()).map(|node| deployment.deaths(node)).collect()
    }

    fn awaited(&self) -> MutexGuard<'_, BTreeMap<usize, u64>> {
        self.awaited.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no node is starting after a kill, and no lane follows one any more. Returns whether it had to.
    pub async fn wait(&self, deployment: &Deployment, until: u64) -> bool {
        let (mut had_to, mut has_rested) = (false, false);
        let calm = async {
            // Another lane may have restarted a node only just now, and does not count it as slow yet.
            for node in (0..deployment.nodes.len()).filter(|_| deployment.target.described().is_some()) {
                let (kills, begun) = (deployment.deaths(node), tokio::time::Instant::now());
                let is_starting = || {
                    deployment.is_free(node) && self.awaited().get(&node).is_none_or(|known| *known < kills)
                };
                if kills > 0 && is_starting() {
                    while !is_back(deployment, node).await
                        && is_starting()
                        && begun.elapsed() < deployment.ready_limit
                    {
                        had_to = true;
                        tokio::time::sleep(ASK_EVERY).await;
                    }
                    // A node that is ready at once has not served yet either.
                    if !std::mem::replace(&mut has_rested, true) {
                        had_to = true;
                        tokio::time::sleep(OFF_MIN).await;
                    }
                    self.awaited().insert(node, kills);
                }
            }
            while self.slow.load(Ordering::Relaxed) > 0 {
                had_to = true;
                tokio::time::sleep(LOOK_EVERY).await;
            }
        };
        before(deployment, until, calm).await;
        had_to
    }

    /// Follows the nodes that were killed since `kills`, until they are ready and have served for as long as they took to
    /// start. `first_start` is the time until the main phase, in nanoseconds.
    ///
    /// Returns whether they were slow.
    pub async fn follow(&self, deployment: &Deployment, kills: &[u64], first_start: u64, until: u64) -> bool {
        // The built-in targets start at once.
        if deployment.target.described().is_none() {
            return false;
        }
        let victims = (0..kills.len()).filter(|node| deployment.deaths(*node) != kills[*node]);
        let (restarted, mut is_counted) = (tokio::time::Instant::now(), false);
        let followed = async {
            tokio::time::sleep(OFF_MIN).await;
            // Other faults can keep a node from being ready, which does not make it a slow starter.
            let mut unexplained = Duration::ZERO;
            for node in victims {
                let kills = deployment.deaths(node);
                while !is_back(deployment, node).await && restarted.elapsed() < deployment.ready_limit {
                    if !std::mem::replace(&mut is_counted, true) {
                        self.slow.fetch_add(1, Ordering::Relaxed);
                    }
                    unexplained += if deployment.active().is_empty() { ASK_EVERY } else { Duration::ZERO };
                    tokio::time::sleep(ASK_EVERY).await;
                }
                self.awaited().insert(node, kills);
            }
            if is_counted {
                tokio::time::sleep(
                    restarted.elapsed().min(unexplained.max(Duration::from_nanos(first_start))),
                )
                .await;
            }
        };
        before(deployment, until, followed).await;
        self.slow.fetch_sub(usize::from(is_counted), Ordering::Relaxed);
        is_counted
    }
}
