//! Evidence that a described system's test talks to it. A test that answers from a cache, or asks another server, passes
//! whatever the faults do.

use squall_checkers::run::internal::TRAFFIC;
use squall_cluster::{Endpoint, LinkCounters};
use squall_history::{Entry, Note};

use crate::Deployment;

/// The packets that clients and test commands have sent towards the nodes. `None` if they cannot be counted.
pub(crate) fn sent(deployment: &Deployment) -> Option<u64> {
    let (described, links) = (deployment.target.described()?, deployment.links().ok()?);
    // Only a network that sees connections counts the packets of links without a fault.
    links.connections().ok()?;
    let hosts = described.test_hosts()?;
    let slots = (0..deployment.workers).chain(deployment.net.unbound_slot()).map(Endpoint::Client);
    let of_sender = |from: Endpoint| -> u64 {
        let receivers = (0..deployment.nodes.len()).filter(|node| !hosts.contains(node));
        let counters = receivers.map(|node| links.counters(from, Endpoint::Node(node)));
        counters.map(|LinkCounters { delivered, cut, lost, reset, .. }| delivered + cut + lost + reset).sum()
    };
    Some(slots.chain(hosts.clone().map(Endpoint::Node)).map(of_sender).sum())
}

/// Records the packets since the first fault, or all if there was none.
pub(crate) fn note(deployment: &Deployment) {
    let Some(sent) = sent(deployment) else { return };
    let packets = sent.saturating_sub(deployment.sent_before_harm.get().copied().unwrap_or(0));
    let text = format!("the test sent {packets} packets to the nodes");
    let (kind, data) = (TRAFFIC.to_owned(), [("packets".to_owned(), packets.into())].into());
    deployment.recorder.note(|time| Entry::Note(Box::new(Note { time, kind, node: None, text, data })));
}
