//! The provider: finds the nodes, and offers what the file has commands for.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use squall_facts::faults::Trait;
use tokio::net::TcpStream;

use super::client_host::ClientHost;
use super::command::Commands;
use super::definition::{AttachFile, NodeOf, endpoint};
use super::node::AttachedNode;
use super::template::Values;
use crate::support::{self, Lack};
use crate::{Capability, ClientNet, Cluster, ClusterSpec, Error, Found, Node, Probe, Provider, Teardown};

/// Provides a cluster that runs already.
#[derive(Clone, Debug)]
pub struct AttachProvider {
    file: Arc<AttachFile>,
}

impl AttachProvider {
    /// The cluster of a file.
    pub fn new(file: AttachFile) -> Self {
        AttachProvider { file: Arc::new(file) }
    }

    /// The cluster of the file at this path.
    pub fn load(path: &Path) -> Result<Self, Error> {
        AttachFile::load(path).map(AttachProvider::new)
    }

    /// The parsed cluster file.
    pub fn file(&self) -> &Arc<AttachFile> {
        &self.file
    }
}

#[async_trait]
impl Provider for AttachProvider {
    fn name(&self) -> &str {
        "attach"
    }

    async fn probe(&self) -> Vec<Probe> {
        let nodes = self.file.nodes.len();
        let there = Probe {
            capability: Capability::Nodes,
            available: true,
            finding: format!("a running cluster of {nodes} nodes"),
            remedies: Vec::new(),
        };
        [there].into_iter().chain(support::failed_probes(self)).collect()
    }

    fn found(&self) -> Option<Found> {
        let only_once = match self.file.reset {
            Some(_) => None,
            None => Some(
                "the cluster file has no `reset`: a second run would read the data of the first and \
                 report it as never written"
                    .to_owned(),
            ),
        };
        Some(Found { nodes: self.file.nodes.len(), version: self.file.version.clone(), only_once })
    }

    fn lacks(&self) -> Vec<Lack> {
        support::ATTACH.to_vec()
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        let p = &self.file.programs;
        let commands = [
            (Trait::SendsKill, "kill", &p.kill),
            (Trait::SendsStop, "stop", &p.stop),
            (Trait::SendsPause, "pause", &p.pause),
        ];
        let Some((_, lacking, _)) =
            commands.iter().find(|(needed, _, command)| needed.is_of(fault) && command.is_none())
        else {
            return support::lacks_fault(self, fault);
        };
        Some(format!(
            "the cluster file has no command `{lacking}` under `programs`, and no fault `{fault}` under `faults`"
        ))
    }

    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error> {
        let file = &self.file;
        if spec.nodes != file.nodes.len() {
            let (has, asked) = (file.nodes.len(), spec.nodes);
            return Err(Error::Invalid(format!("the running cluster has {has} nodes, not {asked}")));
        }
        if file.reset.is_none() && !file.starts_empty {
            return Err(Error::Invalid(
                "the cluster must be empty before a run, or reads of old data would be reported as \
                 anomalies: add a `reset` command to the cluster file, or empty the cluster yourself \
                 and set `starts_empty: true`"
                    .into(),
            ));
        }
        let (commands, values) = (file.commands(), everywhere(file));
        if let Some(heal) = &file.heal {
            commands.must("`heal`", heal, &values).await?;
        }
        if let Some(reset) = &file.reset {
            commands.must("`reset`", reset, &values).await?;
        }
        let mut nodes = Vec::new();
        let mut net = AttachNet::default();
        for (index, node) in file.nodes.iter().enumerate() {
            let address = resolve(&node.address, 0).await?.ip();
            for (port, to) in &node.ports {
                net.forward(SocketAddr::new(address, *port), resolve_port(node, to).await?);
            }
            let log_dir = spec.dir.join("nodes").join(&node.name);
            std::fs::create_dir_all(&log_dir)
                .map_err(|e| Error::io(format!("making {}", log_dir.display()), e))?;
            let node = Arc::new(AttachedNode::new(file, index, address, log_dir));
            node.follow_logs()?;
            nodes.push(node as Arc<dyn Node>);
        }
        let host = Arc::new(ClientHost::new(nodes.len(), spec.dir.join("nodes").join("clients"))?);
        Ok(Cluster {
            nodes,
            net: Arc::new(net),
            links: None,
            client_host: Some(host.clone()),
            teardown: Box::new(AttachTeardown { host, heal: file.heal.clone(), commands, values }),
        })
    }
}

fn everywhere(file: &AttachFile) -> Values {
    Values::from([("dir", file.dir.to_string_lossy().into_owned())])
}

async fn resolve(host: &str, port: u16) -> Result<SocketAddr, Error> {
    let found = tokio::net::lookup_host((host, port)).await;
    let found = found
        .map_err(|e| Error::Invalid(format!("cannot resolve {host} from the cluster file: {e}")))?
        .next();
    found.ok_or_else(|| {
        Error::Invalid(format!("cannot resolve {host} from the cluster file: no address found"))
    })
}

async fn resolve_port(node: &NodeOf, to: &str) -> Result<SocketAddr, Error> {
    // Loading the file has already validated its ports.
    let (host, port) = endpoint(to, &node.address)
        .ok_or_else(|| Error::Invalid(format!("invalid port `{to}` for {}", node.name)))?;
    resolve(&host, port).await
}

/// Connects clients to nodes, directly or through the forwarded ports of the cluster file.
#[derive(Clone, Debug, Default)]
pub struct AttachNet {
    forwards: BTreeMap<SocketAddr, SocketAddr>,
}

impl AttachNet {
    /// Redirects connections for `from` to `to`.
    pub fn forward(&mut self, from: SocketAddr, to: SocketAddr) {
        self.forwards.insert(from, to);
    }
}

#[async_trait]
impl ClientNet for AttachNet {
    async fn connect(&self, _slot: usize, to: SocketAddr) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(self.forwards.get(&to).copied().unwrap_or(to)).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }
}

/// Kills the client programs and runs `heal`. The cluster keeps running.
#[derive(Debug)]
struct AttachTeardown {
    host: Arc<ClientHost>,
    heal: Option<String>,
    commands: Commands,
    values: Values,
}

#[async_trait]
impl Teardown for AttachTeardown {
    async fn shut_down(self: Box<Self>) -> Result<(), Error> {
        let killed = self.host.kill().await;
        if let Some(heal) = &self.heal {
            self.commands.must("`heal`", heal, &self.values).await?;
        }
        killed.map(drop)
    }
}
