//! The provider `simulated`. Its nodes are hosts of the simulated network, so clusters can only be made by a program that is
//! itself simulated: see [`crate::run()`].

mod clock;
mod crash_states;
mod disk;
mod diversion;
mod links;
mod named;
mod node;
mod points;
mod processes;
mod shortage;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};

use async_trait::async_trait;
use squall_cluster::internal::support::{self, Lack};
use squall_cluster::{
    Capability, ClientNet, Cluster, ClusterSpec, Error, Node, NodeName, Probe, Provider, Teardown,
};
use squall_kernel::address::{self, Addresses, HARNESS};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use crate::root::addresses_of;
use crate::{arch, birth, fence, memory, within};
use links::SimulatedLinks;
pub use named::Named;
use node::SimulatedNode;
use processes::Processes;

/// The provider's name.
pub const PROVIDER: &str = "simulated";
/// Processes that can act at a time; one more client slot is the engine's own.
pub const CLIENTS: usize = address::CLIENTS - 1;

static EXPOSURE: LazyLock<Option<&str>> = LazyLock::new(arch::exposure);

/// See the module.
#[derive(Clone, Copy, Debug, Default)]
pub struct Simulated;

#[async_trait]
impl Provider for Simulated {
    fn name(&self) -> &str {
        PROVIDER
    }

    async fn probe(&self) -> Vec<Probe> {
        use Capability as C;
        let missing = if memory::SHIM.is_empty() {
            Some("simulations need a squall that was built for the GNU C library")
        } else if is_inside() {
            None
        } else {
            (!fence::is_possible())
                .then_some(fence::MISSING)
                .or_else(memory::lacks_addresses)
                .or_else(birth::cannot_be_fixed)
        };
        let exposure = if is_inside() { None } else { *EXPOSURE };
        let probe = |capability| Probe {
            capability,
            available: missing.is_none(),
            finding: match (missing, exposure.filter(|_| capability == C::Nodes)) {
                (Some(missing), _) => missing.to_owned(),
                (None, Some(exposure)) => format!("simulated, in virtual time; {exposure}"),
                (None, None) => "simulated, in virtual time".to_owned(),
            },
            remedies: Vec::new(),
        };
        let offered = [C::Nodes, C::Links, C::LinkQuality, C::Clock, C::Disk, C::Damage].map(probe);
        offered.into_iter().chain(support::failed_probes(self)).collect()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        support::lacks_fault(self, fault)
    }

    fn lacks(&self) -> Vec<Lack> {
        support::SIMULATED.to_vec()
    }

    fn is_deterministic(&self) -> bool {
        true
    }

    fn runs_in_simulator(&self) -> bool {
        true
    }

    fn most_nodes(&self) -> Option<usize> {
        Some(address::NODES)
    }

    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error> {
        provision(spec, &NodeName::numbered(spec.nodes))
    }

    async fn provision_named(&self, spec: &ClusterSpec, names: &[NodeName]) -> Result<Cluster, Error> {
        provision(spec, names)
    }
}

/// Creates a cluster whose nodes have these names.
fn provision(spec: &ClusterSpec, names: &[NodeName]) -> Result<Cluster, Error> {
    if !is_inside() {
        let text = "simulated nodes can only be created from inside a simulation";
        return Err(Error::Invalid(text.into()));
    }
    if spec.nodes > address::NODES || spec.clients > address::CLIENTS {
        let text = format!("a simulation supports at most {} nodes and {CLIENTS} processes", address::NODES);
        return Err(Error::Invalid(text));
    }
    let addresses = addresses_of(&names[..spec.nodes]).map_err(|e| Error::Invalid(e.to_string()))?;
    let processes = Processes::start()?;
    let harmed = [Capability::Disk, Capability::Damage].iter().any(|c| spec.needs.contains(c));
    let disks = harmed.then_some(spec.seed);
    let nodes = (0..spec.nodes)
        .map(|index| {
            SimulatedNode::new(&names[index], index, &addresses, &spec.dir, processes.clone(), disks)
                .map(Arc::new)
        })
        .collect::<Result<Vec<_>, Error>>()?;
    node::introduce(&names[..spec.nodes], &spec.visible)?;
    let clients = Arc::new(SimulatedNode::of_clients(spec.nodes, &addresses, &spec.dir, processes)?);
    Ok(Cluster {
        teardown: Box::new(Down(nodes.iter().chain([&clients]).cloned().collect())),
        nodes: nodes.into_iter().map(|n| n as Arc<dyn Node>).collect(),
        net: Arc::new(Net(addresses)),
        links: Some(Arc::new(SimulatedLinks::new(addresses))),
        client_host: Some(clients),
    })
}

/// Whether this program is simulated: any call would do that only the simulated kernel knows.
fn is_inside() -> bool {
    within::read_link(0, 0).is_ok()
}

/// Ends the nodes' programs. Whatever is left ends with the simulation.
#[derive(Debug)]
struct Down(Vec<Arc<SimulatedNode>>);

#[async_trait]
impl Teardown for Down {
    async fn shut_down(self: Box<Self>) -> Result<(), Error> {
        for node in &self.0 {
            node.kill().await?;
        }
        Ok(())
    }
}

/// How clients reach nodes: from addresses of their own.
#[derive(Debug)]
struct Net(Addresses);

#[async_trait]
impl ClientNet for Net {
    async fn connect(&self, slot: usize, to: SocketAddr) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.0.client(slot), 0).into())?;
        socket.connect(to).await
    }

    fn address(&self, slot: usize, like: IpAddr) -> Option<IpAddr> {
        like.is_ipv4().then(|| self.0.client(slot).into())
    }

    fn unbound_slot(&self) -> Option<usize> {
        Some(address::UNBOUND - address::NODES)
    }

    async fn connect_unbound(&self, to: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(to).await
    }

    async fn listen(&self) -> io::Result<TcpListener> {
        self.listen_at((self.0.host(HARNESS), 0).into()).await
    }

    async fn listen_at(&self, address: SocketAddr) -> io::Result<TcpListener> {
        // The simulation has no IPv6, and asking for it would count as a gap.
        if address.is_ipv6() {
            return Err(io::ErrorKind::Unsupported.into());
        }
        TcpListener::bind(address).await
    }
}
