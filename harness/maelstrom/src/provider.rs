//! Makes clusters of ordinary processes that speak over a simulated network. Needs no rights and no tools.

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use squall_cluster::internal::support::{self, Lack};
use squall_cluster::{
    Capability, ClientNet, Cluster, ClusterSpec, Endpoint, Error, LinkCounters, LinkPolicy, Links, Node,
    Probe, Provider, SaidMessage, Teardown,
};
use squall_local::clock::ClockPage;
use tokio::net::TcpStream;

use crate::guard::Guard;
use crate::net::Network;
use crate::node::ProcessNode;

/// The provider that runs nodes as local processes on a simulated network.
#[derive(Clone, Debug, Default)]
pub struct Processes {
    /// Names of the nodes, if they are not to be `n0`, `n1` and so on.
    pub names: Vec<String>,
}

/// The provider's name.
pub const PROVIDER: &str = "maelstrom";

const CAPABILITIES: [Capability; 3] = [Capability::Nodes, Capability::Links, Capability::LinkQuality];

#[async_trait]
impl Provider for Processes {
    fn name(&self) -> &str {
        PROVIDER
    }

    async fn probe(&self) -> Vec<Probe> {
        let probe = |capability: Capability, available: bool, finding: &str| Probe {
            capability,
            available,
            finding: finding.to_owned(),
            remedies: Vec::new(),
        };
        let clock = match squall_local::clock::supported() {
            Ok(()) => probe(Capability::Clock, true, "each node can have its own clock"),
            Err(error) => probe(Capability::Clock, false, &error.to_string()),
        };
        let others = CAPABILITIES.map(|capability| probe(capability, true, "simulated; needs no privileges"));
        others.into_iter().chain(support::failed_probes(self)).chain([clock]).collect()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        support::lacks_fault(self, fault)
    }

    fn lacks(&self) -> Vec<Lack> {
        [support::MAELSTROM_NETWORK, support::MAELSTROM_PROCESSES].concat()
    }

    fn most_nodes(&self) -> Option<usize> {
        (!self.names.is_empty()).then_some(self.names.len())
    }

    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error> {
        if spec.pcap {
            return Err(Error::Unavailable(
                "Maelstrom's network has no packets to capture; remove `pcap`".into(),
            ));
        }
        let name = |n: usize| self.names.get(n).cloned().unwrap_or_else(|| format!("n{n}"));
        let names: Vec<String> = (0..spec.nodes).map(name).collect();
        let guard = Arc::new(Guard::start()?);
        let network = Network::start(&names, spec.seed)?;
        // Create per-node clocks only when needed, because each requires a supervisor.
        let skewed = spec.needs.contains(&Capability::Clock);
        let clock =
            || skewed.then(ClockPage::new).transpose().map_err(|e| Error::io("creating a node's clock", e));
        let nodes = names.iter().enumerate().map(|(index, name)| {
            let clock = clock()?.map(Arc::new);
            ProcessNode::new(name, index, &spec.dir, network.clone(), guard.clone(), clock).map(Arc::new)
        });
        let nodes: Vec<Arc<ProcessNode>> = nodes.collect::<Result<_, _>>()?;
        let net = Arc::new(Simulated(network));
        Ok(Cluster {
            nodes: nodes.iter().map(|node| node.clone() as Arc<dyn Node>).collect(),
            net: net.clone(),
            links: Some(net.clone()),
            client_host: None,
            teardown: Box::new(Down { nodes, guard, net }),
        })
    }
}

/// Downcasts a `ClientNet` to the simulated network.
pub fn network(net: &dyn ClientNet) -> Result<Network, Error> {
    let simulated = net.as_any().and_then(|net| net.downcast_ref::<Simulated>());
    let missing = || {
        Error::Invalid(format!(
            "nodes of the target `maelstrom` need the provider `{PROVIDER}` or `simulated`"
        ))
    };
    simulated.map(|simulated| simulated.0.clone()).ok_or_else(missing)
}

/// The network as clients and faults see it.
#[derive(Debug)]
pub struct Simulated(pub Network);

#[async_trait]
impl ClientNet for Simulated {
    async fn connect(&self, _slot: usize, _to: SocketAddr) -> io::Result<TcpStream> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "a simulated network carries messages only"))
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}

#[async_trait]
impl Links for Simulated {
    async fn apply(&self, changes: &[(Endpoint, Endpoint, LinkPolicy)]) -> Result<(), Error> {
        self.0.apply(changes);
        Ok(())
    }

    async fn heal(&self) -> Result<(), Error> {
        self.0.heal();
        Ok(())
    }

    fn policy(&self, from: Endpoint, to: Endpoint) -> LinkPolicy {
        self.0.policy(from, to)
    }

    fn counters(&self, from: Endpoint, to: Endpoint) -> LinkCounters {
        self.0.counters(from, to)
    }

    fn said(&self) -> Vec<SaidMessage> {
        self.0.said()
    }

    fn tally(&self) -> BTreeMap<String, u64> {
        self.0.counts()
    }
}

#[derive(Debug)]
struct Down {
    nodes: Vec<Arc<ProcessNode>>,
    guard: Arc<Guard>,
    net: Arc<Simulated>,
}

#[async_trait]
impl Teardown for Down {
    async fn shut_down(self: Box<Self>) -> Result<(), Error> {
        for node in &self.nodes {
            node.kill().await?;
        }
        Ok(())
    }
}

impl Drop for Down {
    fn drop(&mut self) {
        self.guard.end();
        self.net.0.close();
    }
}
