//! Runs Maelstrom nodes on the hosts of another provider, such as the simulation. The hosts supply processes, clocks and
//! disks. Messages still travel over Maelstrom's network, through the nodes' standard input and output.

use std::fs::OpenOptions;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use squall_cluster::internal::support::{self, Lack};
use squall_cluster::sdk::SdkOutput;
use squall_cluster::{
    Clock, Cluster, ClusterSpec, Disk, Error, Exit, ExitEvent, Node, Output, Probe, Program, ProgramState,
    Provider, Teardown,
};
use tokio::sync::broadcast::{self, error::RecvError};

use crate::net::Network;
use crate::provider::Simulated;

/// A provider of hosts, with Maelstrom's network between them. The hosts must support [`Node::converse`].
#[derive(Debug)]
pub struct Hosted(Arc<dyn Provider>);

impl Hosted {
    /// The nodes have the names that `hosts` gives them.
    pub fn on(hosts: Arc<dyn Provider>) -> Hosted {
        Hosted(hosts)
    }
}

#[async_trait]
impl Provider for Hosted {
    fn name(&self) -> &str {
        self.0.name()
    }

    async fn probe(&self) -> Vec<Probe> {
        self.0.probe().await
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        support::lacks_fault(self, fault).or_else(|| self.0.refuses(fault))
    }

    fn lacks(&self) -> Vec<Lack> {
        [&self.0.lacks(), support::MAELSTROM_NETWORK].concat()
    }

    fn most_nodes(&self) -> Option<usize> {
        self.0.most_nodes()
    }

    fn is_deterministic(&self) -> bool {
        self.0.is_deterministic()
    }

    fn runs_in_simulator(&self) -> bool {
        self.0.runs_in_simulator()
    }

    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error> {
        let hosts = self.0.provision(spec).await?;
        let names: Vec<String> = hosts.nodes.iter().map(|host| host.name().to_owned()).collect();
        let network = Network::start(&names, spec.seed)?;
        let node = |host: Arc<dyn Node>| {
            tokio::spawn(detach_after_exits(host.exits(), host.clone(), network.clone()));
            Arc::new(HostedNode { host, network: network.clone() }) as Arc<dyn Node>
        };
        let net = Arc::new(Simulated(network.clone()));
        Ok(Cluster {
            nodes: hosts.nodes.into_iter().map(node).collect(),
            net: net.clone(),
            links: Some(net),
            client_host: None,
            teardown: Box::new(Down { hosts: hosts.teardown, network }),
        })
    }
}

/// Takes a node off the network when its program exits, unless it has been restarted in the meantime.
async fn detach_after_exits(
    mut exits: broadcast::Receiver<ExitEvent>,
    host: Arc<dyn Node>,
    network: Network,
) {
    loop {
        match exits.recv().await {
            Ok(exit) if matches!(host.state(&exit.program), ProgramState::Exited(_)) => {
                network.detach(host.index());
            }
            Ok(_) | Err(RecvError::Lagged(_)) => {}
            Err(RecvError::Closed) => return,
        }
    }
}

#[derive(Debug)]
struct Down {
    hosts: Box<dyn Teardown>,
    network: Network,
}

#[async_trait]
impl Teardown for Down {
    async fn shut_down(self: Box<Self>) -> Result<(), Error> {
        self.network.close();
        self.hosts.shut_down().await
    }
}

/// A host whose program is attached to the network while it runs.
#[derive(Debug)]
struct HostedNode {
    host: Arc<dyn Node>,
    network: Network,
}

#[async_trait]
impl Node for HostedNode {
    fn name(&self) -> &str {
        self.host.name()
    }

    fn index(&self) -> usize {
        self.host.index()
    }

    fn address(&self) -> IpAddr {
        self.host.address()
    }

    fn data_dir(&self) -> &Path {
        self.host.data_dir()
    }

    fn log_dir(&self) -> &Path {
        self.host.log_dir()
    }

    async fn start(&self, program: &Program) -> Result<(), Error> {
        let pipes = self.host.converse(program).await?;
        let path = self.log_dir().join(format!("{}.log", program.name));
        let log = OpenOptions::new().create(true).append(true).open(&path);
        let log = log.map_err(|e| Error::io(format!("opening {}", path.display()), e))?;
        // Deliver what the previous process printed last.
        self.network.detach(self.index());
        self.network.attach(self.index(), pipes.stdin, pipes.stdout, log)
    }

    async fn kill(&self) -> Result<usize, Error> {
        self.network.doom(self.index());
        let killed = self.host.kill().await?;
        self.network.detach(self.index());
        Ok(killed)
    }

    async fn pause(&self) -> Result<(), Error> {
        self.host.pause().await
    }

    async fn resume(&self) -> Result<(), Error> {
        self.host.resume().await
    }

    async fn stop(&self, program: &str, grace: Duration) -> Result<Exit, Error> {
        self.network.doom(self.index());
        let exit = self.host.stop(program, grace).await?;
        self.network.detach(self.index());
        Ok(exit)
    }

    fn state(&self, program: &str) -> ProgramState {
        self.host.state(program)
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        self.host.is_paused().await
    }

    async fn run(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        self.host.run(program, limit).await
    }

    async fn wipe(&self) -> Result<(), Error> {
        self.host.wipe().await
    }

    fn sdk_output(&self) -> Option<Arc<SdkOutput>> {
        self.host.sdk_output()
    }

    fn exits(&self) -> broadcast::Receiver<ExitEvent> {
        self.host.exits()
    }

    fn clock(&self) -> Option<Arc<dyn Clock>> {
        self.host.clock()
    }

    fn disk(&self) -> Option<Arc<dyn Disk>> {
        self.host.disk()
    }
}
