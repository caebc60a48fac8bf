//! The links between one host of test commands and the nodes under test.

use squall_cluster::connections::{Connections, Statuses};
use squall_cluster::{Endpoint, LinkCounters, LinkPolicy};
use squall_requests::Board;

use crate::deployment::layers::Layers;
use crate::{Deployment, Error};

/// The layer of [`TestLinks::disturb`]. No injection has this id.
const LAYER: u32 = u32::MAX;

/// What has passed between the test and one node so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkReading {
    /// Bytes that have reached the node.
    pub requests: u64,
    /// Bytes that have reached the test.
    pub answers: u64,
    /// Packets that were delivered in either direction.
    pub packets: u64,
    /// Connections of the test that were refused or reset.
    pub resets: u64,
    /// Connections that the test's host has reset, as it does if a node answers one that is closed.
    pub abandoned: u64,
    /// Packets that a fault has dropped or delayed.
    pub hindered: u64,
    /// The kinds of the replies of HTTP that the test has got.
    pub statuses: Statuses,
    /// The replies of HTTP that a fault has given in the node's place.
    pub injected: u64,
}

/// The links of one host.
pub struct TestLinks<'a> {
    links: &'a Layers,
    connections: &'a dyn Connections,
    board: Option<&'a Board>,
    host: Endpoint,
    /// The nodes under test.
    pub nodes: Vec<usize>,
}

impl std::fmt::Debug for TestLinks<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TestLinks").field("host", &self.host).finish_non_exhaustive()
    }
}

impl<'a> TestLinks<'a> {
    /// Those of a node, or of the clients' host. `None` if the network does not see all the test's traffic.
    pub fn of(deployment: &'a Deployment, node: Option<usize>) -> Option<Self> {
        let (hosts, links) = (deployment.target.described()?.test_hosts()?, deployment.links().ok()?);
        let connections = links.connections().ok()?;
        let host = node.map(Endpoint::Node).or(deployment.net.unbound_slot().map(Endpoint::Client))?;
        let is_tested = |it: &usize| !hosts.contains(it) && Some(*it) != node;
        let nodes = Vec::from_iter((0..deployment.nodes.len()).filter(is_tested));
        connections.received(Endpoint::Node(*nodes.first()?), host)?;
        Some(TestLinks { links, connections, board: deployment.requests().ok(), host, nodes })
    }

    /// The counts for one node.
    pub fn read(&self, node: usize) -> LinkReading {
        let ways = [(self.host, Endpoint::Node(node)), (Endpoint::Node(node), self.host)];
        let [out, back] = ways.map(|(from, to)| self.connections.received(from, to).unwrap_or_default());
        let counters = ways.map(|(from, to)| self.links.counters(from, to));
        let sum = |part: fn(&LinkCounters) -> u64| counters.iter().map(part).sum();
        let from = if let Endpoint::Node(host) = self.host { Some(host) } else { None };
        LinkReading {
            requests: out.bytes,
            answers: back.bytes,
            packets: sum(|it| it.delivered),
            resets: back.resets,
            abandoned: out.resets,
            statuses: back.statuses,
            injected: self.board.map_or(0, |it| it.statuses(from, node)),
            hindered: sum(|it| it.cut + it.lost + it.silenced + it.delayed + it.corrupted + it.reset),
        }
    }

    /// What faults do to the link to a node, and to the one back.
    pub fn policies(&self, node: usize) -> [LinkPolicy; 2] {
        let node = Endpoint::Node(node);
        [self.links.policy(self.host, node), self.links.policy(node, self.host)]
    }

    /// Gives the links to these nodes and back these policies, in place of those of the last call.
    pub async fn disturb(&self, all: &[(usize, [LinkPolicy; 2])]) -> Result<(), Error> {
        let both = |&(node, [out, back]): &(usize, [LinkPolicy; 2])| {
            [(self.host, Endpoint::Node(node), out), (Endpoint::Node(node), self.host, back)]
        };
        self.links.lay(LAYER, all.iter().flat_map(both).collect()).await
    }
}
