//! Sends writes a second time, as a proxy that retries would.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_engine::protocol::{Client, Evidence};
use squall_engine::{Deployment, Injection, Operation, Outcome};

use super::{evidence, pass};

const EVERY: Duration = Duration::from_millis(47);
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// A system that recognizes a repetition has not applied it twice. So the evidence counts only functions that mostly wrote
/// to a disk when they were repeated; other clients write at the same time now and then.
pub(super) async fn repeat_writes(on: &Injection) -> Evidence {
    let (deployment, begun) = (&*on.deployment, Instant::now());
    let (mut client, mut counts) = (None, BTreeMap::<Arc<str>, (u64, u64)>::new());
    while begun.elapsed() < on.lasts && !deployment.stop.is_stopped() {
        if let Some((op, node)) = deployment.taps.take_write() {
            match tokio::time::timeout(ANSWER_LIMIT, send(&mut client, &op, node, deployment)).await {
                Ok(Some(has_written)) => {
                    let (sent, written) = counts.entry(op.f).or_default();
                    (*sent, *written) = (*sent + 1, *written + u64::from(has_written));
                }
                Ok(None) | Err(_) => client = None,
            }
        }
        pass(EVERY, on).await;
    }
    let applied = counts.values().filter(|(sent, written)| 2 * written > *sent).map(|(_, written)| written);
    evidence(applied.sum(), "writes_applied_twice")
}

/// Returns whether a node wrote to its disk meanwhile, or `None` if the client cannot go on.
async fn send(
    client: &mut Option<Box<dyn Client>>,
    op: &Operation,
    node: usize,
    deployment: &Deployment,
) -> Option<bool> {
    let written = || -> u64 {
        deployment.nodes.iter().filter_map(|node| node.disk()).map(|disk| disk.counters().writes).sum()
    };
    if client.is_none() {
        *client = deployment.target.connect(node, deployment.via()).await.ok();
    }
    let (client, before) = (client.as_mut()?, written());
    let outcome = client.invoke(op).await.outcome;
    (outcome != Outcome::Info && client.is_usable()).then(|| outcome != Outcome::Fail && written() > before)
}
