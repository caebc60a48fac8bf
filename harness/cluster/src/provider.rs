//! How nodes come to be.

use std::any::Any;
use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use tokio::net::{TcpListener, TcpStream};

use crate::container::Container;
use crate::network::{Naming, Networking};
use crate::support::{self, Lack};
use crate::{Capability, Error, Links, Node, Probe};

/// What cluster is wanted.
#[derive(Clone, Debug)]
pub struct ClusterSpec {
    /// Number of nodes.
    pub nodes: usize,
    /// Client slots: processes that act at a time, each with an address of its own.
    pub clients: usize,
    /// Seed of everything random in the network.
    pub seed: u64,
    /// The run's folder: logs go to `nodes/<name>/` below it.
    pub dir: PathBuf,
    /// What faults will need; a provider may leave out what is not asked for.
    pub needs: BTreeSet<Capability>,
    /// Whether to write a packet capture per node, `nodes/<name>/network.pcapng`.
    pub pcap: bool,
    /// Files and folders of this machine that every node must see, where nodes are on this machine and have
    /// folders of their own in place of some of the machine's.
    pub visible: Vec<PathBuf>,
}

/// The host name of a node, and the role whose name also resolves to it.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct NodeName {
    /// The node's own name.
    pub name: String,
    /// The name of its role, if it has one.
    pub role: Option<String>,
    /// More names that resolve to it.
    pub aliases: Vec<String>,
    /// The image that it runs, if any.
    #[doc(hidden)]
    pub container: Option<Container>,
    /// Its networks and fixed addresses, if it is a service of a Compose file.
    #[doc(hidden)]
    #[serde(default)]
    pub networking: Networking,
    /// How it finds the other nodes.
    #[doc(hidden)]
    #[serde(default)]
    pub naming: Naming,
}

impl NodeName {
    /// A node with this name.
    pub fn new(name: &str, role: Option<&str>) -> Self {
        NodeName {
            name: name.to_owned(),
            role: role.map(str::to_owned),
            aliases: Vec::new(),
            container: None,
            networking: Networking::default(),
            naming: Naming::Hosts,
        }
    }

    /// The default names: `n1`, `n2` and so on.
    pub fn numbered(nodes: usize) -> Vec<Self> {
        (1..=nodes).map(|number| NodeName::new(&format!("n{number}"), None)).collect()
    }

    /// The node's line in `/etc/hosts`.
    pub fn hosts_line(&self, address: IpAddr) -> String {
        let others = self.role.iter().chain(&self.aliases).filter(|other| **other != self.name);
        format!("{address} {}{}\n", self.name, others.map(|name| format!(" {name}")).collect::<String>())
    }
}

/// A running cluster. Dropping it takes everything down; [`Cluster::shut_down`] does so and waits.
#[derive(Debug)]
pub struct Cluster {
    /// Its nodes, in order.
    pub nodes: Vec<Arc<dyn Node>>,
    /// How clients reach it.
    pub net: Arc<dyn ClientNet>,
    /// Its links, if they can be changed.
    pub links: Option<Arc<dyn Links>>,
    /// A host in the clients' network on which foreign client programs run, if there is one.
    pub client_host: Option<Arc<dyn Node>>,
    /// What takes it down.
    pub teardown: Box<dyn Teardown>,
}

impl Cluster {
    /// Ends every program and removes every namespace, mount and interface of the cluster.
    pub async fn shut_down(self) -> Result<(), Error> {
        self.teardown.shut_down().await
    }
}

/// Takes a cluster down; dropping it without calling does the same without waiting.
#[async_trait]
pub trait Teardown: Send + Sync + std::fmt::Debug {
    /// Takes the cluster down and waits until nothing is left.
    async fn shut_down(self: Box<Self>) -> Result<(), Error>;
}

/// How clients reach nodes.
#[async_trait]
pub trait ClientNet: Send + Sync + std::fmt::Debug {
    /// Connects from a client slot's own address, once: no retry, no pool.
    async fn connect(&self, slot: usize, to: SocketAddr) -> io::Result<TcpStream>;

    /// A client slot's own address, which programs on [`Cluster::client_host`] may bind, so that faults on the
    /// slot's links reach them too. `None` if there is none of the kind of `like`.
    fn address(&self, slot: usize, like: IpAddr) -> Option<IpAddr> {
        let _ = (slot, like);
        None
    }

    /// The slot of the connections that programs on [`Cluster::client_host`] make without binding an address.
    fn unbound_slot(&self) -> Option<usize> {
        None
    }

    /// Connects as such a program does.
    #[doc(hidden)]
    async fn connect_unbound(&self, _to: SocketAddr) -> io::Result<TcpStream> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Listens at an address that programs on [`Cluster::client_host`] can connect to.
    async fn listen(&self) -> io::Result<TcpListener> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "nobody can listen in this network"))
    }

    /// Listens at this address of [`Cluster::client_host`], such as one of its loopback interface.
    #[doc(hidden)]
    async fn listen_at(&self, _address: SocketAddr) -> io::Result<TcpListener> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The network itself, for targets whose clients need one of a certain kind.
    fn as_any(&self) -> Option<&dyn Any> {
        None
    }
}

/// A cluster that ran before squall came.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// How many nodes it has.
    pub nodes: usize,
    /// The version of what runs there, if anybody said.
    pub version: Option<String>,
    /// Why it may be used for one run only, if so.
    pub only_once: Option<String>,
}

/// Makes clusters.
#[async_trait]
pub trait Provider: Send + Sync + std::fmt::Debug {
    /// Its name: `local`, `ssh`, `attach`.
    fn name(&self) -> &str;

    /// What it can do here and now, and what to do about the rest.
    async fn probe(&self) -> Vec<Probe>;

    /// Where the cluster and its programs run already, what is known of them: then nothing is installed and nothing
    /// started, and nothing is ended when a run is over.
    fn found(&self) -> Option<Found> {
        None
    }

    /// Why it cannot do a fault, by name, although it has the capabilities that the fault needs.
    fn refuses(&self, _fault: &str) -> Option<String> {
        None
    }

    /// What it lacks on every machine.
    #[doc(hidden)]
    fn lacks(&self) -> Vec<Lack> {
        support::custom(self.runs_in_simulator())
    }

    /// How many nodes a cluster of it can have at most, where that is known before one is made.
    fn most_nodes(&self) -> Option<usize> {
        None
    }

    /// Whether the same plan and seed always give the same run. A hunt requires this, and shrinking then runs each seed
    /// once instead of repeating it.
    fn is_deterministic(&self) -> bool {
        self.runs_in_simulator()
    }

    /// Whether its nodes exist only inside squall's simulator. The engine then runs inside the simulator too, and builds
    /// the provider again there.
    fn runs_in_simulator(&self) -> bool {
        // A wrapper of the simulated provider that predates this method forwards only the name.
        self.name() == "simulated"
    }

    /// Makes a cluster, or says why not and leaves nothing behind.
    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error>;

    /// Like [`Provider::provision`], with a name for each node. Targets with roles need it.
    async fn provision_named(&self, _spec: &ClusterSpec, _names: &[NodeName]) -> Result<Cluster, Error> {
        let name = self.name();
        Err(Error::Unavailable(format!(
            "the provider `{name}` does not support roles; use `local`, `simulated` or `ssh`"
        )))
    }
}
