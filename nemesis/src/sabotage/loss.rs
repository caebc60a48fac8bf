//! Takes back the data of all nodes. Their disks ignore flushes and then lose power, which leaves the files as they were
//! at one moment, so that a store can start again.

use std::time::Duration;

use squall_cluster::{DiskFault, PowerLoss};
use squall_engine::described::Group;
use squall_engine::protocol::Evidence;
use squall_engine::{Error, Injection};

use super::{evidence, pass};

/// How long a role has to itself before the next one starts. It may need that one to become ready.
const HEAD_START: Duration = Duration::from_secs(5);

/// The evidence of how many flushes were ignored. A node that asks for none may have no data.
pub const FLUSHES: &str = "flushes_ignored";

/// The workload meets the first loss, and the final checks the second.
pub(super) async fn lose_data(nodes: &[usize], on: &Injection) -> Result<Evidence, Error> {
    let (deployment, mut lost) = (&on.deployment, 0);
    for _ in 0..2 {
        for &node in nodes {
            deployment.disk(node)?.write_back(Duration::ZERO)?;
            deployment.lay_disk(on.id, node, vec![DiskFault::LostFsync { files: "**".into() }]).await?;
        }
        pass(on.lasts / 2, on).await;
        // A set-up that has finished must not run again.
        let running: Vec<usize> =
            nodes.iter().copied().filter(|node| deployment.running(*node) > 0).collect();
        for &node in &running {
            deployment.hold_down(on.id, node).await?;
        }
        for &node in nodes {
            let discarded = deployment.disk(node)?.power_loss(PowerLoss::default()).await?;
            lost += discarded.writes + discarded.files + discarded.names;
            deployment.lift_disk(on.id, node).await?;
        }
        if !restart(&running, on).await? {
            break;
        }
    }
    let flushes = nodes.iter().map(|node| Ok(deployment.disk(*node)?.counters().lost_fsyncs));
    let mut evidence = evidence(lost, "changes_taken_back");
    evidence.measured.insert(FLUSHES.into(), flushes.sum::<Result<u64, Error>>()?.into());
    Ok(evidence)
}

/// Returns whether all serve again. The role of the clients comes last, because it may exit without the others.
async fn restart(nodes: &[usize], on: &Injection) -> Result<bool, Error> {
    let deployment = &on.deployment;
    for group in Group::all(&*deployment.target).iter().rev() {
        let own = || group.nodes(deployment.nodes.len()).filter(|node| nodes.contains(node));
        for node in own() {
            deployment.let_up(on.id, node).await?;
        }
        if let Some(node) = own().next() {
            deployment.serves(node, HEAD_START, &deployment.stop).await;
        }
    }
    for &node in nodes {
        deployment.revive(node).await?;
        if !deployment.serves(node, deployment.ready_limit, &deployment.stop).await {
            return Ok(false);
        }
    }
    Ok(true)
}
