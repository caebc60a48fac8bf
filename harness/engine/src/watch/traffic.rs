//! Evidence that a described system's test talks to it. A test that answers from a cache, asks another server, or ignores
//! that its connections are refused, passes whatever the faults do.

use squall_cluster::Endpoint;
use squall_facts::notes::TestTraffic;

use crate::Deployment;

/// What clients and test commands have exchanged with the nodes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Traffic {
    /// Packets towards the nodes, whether or not they arrived.
    sent: u64,
    /// Packets that arrived from the nodes.
    replies: u64,
    /// Grows with everything that a refused connection does not have.
    content: u64,
}

/// The traffic so far. `None` if it cannot be counted.
pub(crate) fn count(deployment: &Deployment) -> Option<Traffic> {
    let (described, links) = (deployment.target.described()?, deployment.links().ok()?);
    // Only a network that sees connections counts the packets of links without a fault.
    let connections = links.connections().ok()?;
    let hosts = described.test_hosts()?;
    // A real refusal is a packet of bare IP and TCP headers. The answer of an open port is longer.
    let refusal_bytes = if deployment.target.uses_ipv6() { 60 } else { 40 };
    let mut traffic = Traffic::default();
    for test in deployment.clients().into_iter().chain(hosts.iter().copied().map(Endpoint::Node)) {
        for node in (0..deployment.nodes.len()).filter(|node| !hosts.contains(node)).map(Endpoint::Node) {
            let (out, back) = (links.counters(test, node), links.counters(node, test));
            traffic.sent += out.delivered + out.cut + out.lost + out.reset;
            traffic.replies += back.delivered;
            let (requests, answers) = match connections.accepted(test, node) {
                Some(accepted) => (accepted + out.delivered_bytes, back.delivered_bytes),
                None => (0, back.delivered_bytes.saturating_sub(refusal_bytes * back.delivered)),
            };
            traffic.content += requests + answers;
        }
    }
    Some(traffic)
}

/// Measures the traffic from a moment on.
#[derive(Debug)]
pub struct TrafficSince<'a> {
    deployment: &'a Deployment,
    before: Traffic,
}

impl<'a> TrafficSince<'a> {
    /// Starts counting traffic.
    pub fn now(deployment: &'a Deployment) -> Self {
        TrafficSince { deployment, before: count(deployment).unwrap_or_default() }
    }

    /// From the first fault, or from the start if there was none.
    fn harm(deployment: &'a Deployment) -> Self {
        TrafficSince { deployment, before: deployment.traffic_before_harm.get().copied().unwrap_or_default() }
    }

    /// Whether the nodes have answered, and only with refusals.
    pub fn is_only_refusals(&self) -> bool {
        count(self.deployment)
            .is_some_and(|now| now.replies > self.before.replies && now.content <= self.before.content)
    }

    pub(crate) fn sent(&self) -> Option<u64> {
        Some(count(self.deployment)?.sent.saturating_sub(self.before.sent))
    }
}

/// Records how many packets the test has sent.
pub(crate) fn note(deployment: &Deployment) {
    let Some(sent) = TrafficSince::harm(deployment).sent() else { return };
    let traffic = TestTraffic { packets: Some(sent), only_refusals: None };
    deployment.recorder.tell(traffic.note(None, format!("the test sent {sent} packets to the nodes")));
}

/// Records it if the nodes have only refused the test. This waits for the final checks, because a node may have been down
/// for the whole main phase.
pub(crate) fn note_refusals(deployment: &Deployment) {
    if TrafficSince::harm(deployment).is_only_refusals() {
        let traffic = TestTraffic { packets: None, only_refusals: Some(true) };
        deployment.recorder.tell(traffic.note(None, "no connection of the test carried any data"));
    }
}
