//! Plays many sequences at once on one cluster, one step of each in a tick.
//!
//! Each sequence has a lane: a client address, a node, and so a pair of links of its own.

use std::net::{IpAddr, SocketAddr, SocketAddrV4};
use std::path::Path;
use std::time::Duration;

use squall_cluster::connections::ReplyRule;
use squall_cluster::{Capability, Cluster, ClusterSpec, Endpoint, LinkPolicy, Node, Program, Provider};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::Instant;

use crate::agent::{self, MARK, Order};
use crate::sequence::{Sequence, Side, Step};

const NODES: usize = 4;
const CLIENTS: usize = 125;
/// How many sequences a cluster plays at once.
pub const LANES: usize = NODES * CLIENTS;
/// Below the ports that clients get, so that `lost-reply` knows the server.
const FIRST_PORT: u16 = 7000;

/// The result of each step of a sequence; empty for a step that is no call.
pub type Results = Vec<String>;

/// What a cluster has done.
pub struct Played {
    pub results: Vec<Results>,
    /// By how much the latest step was late.
    pub lateness: Duration,
}

/// The agent on a host, and its calls in this tick.
struct Host {
    input: Sender,
    output: BufReader<Receiver>,
    orders: Vec<Order>,
}

impl Host {
    async fn start(node: &dyn Node) -> Host {
        let pipes =
            node.converse(&Program::new("agent", ["/proc/self/exe", agent::WORD])).await.expect("an agent");
        let input = Sender::from_owned_fd(pipes.stdin).expect("a pipe");
        let output = BufReader::new(Receiver::from_owned_fd(pipes.stdout).expect("a pipe"));
        let mut host = Host { input, output, orders: Vec::new() };
        // Its start must not delay the first tick.
        host.order().await;
        host.answers().await;
        host
    }

    async fn order(&mut self) {
        let line = serde_json::to_string(&self.orders).expect("JSON") + "\n";
        self.input.write_all(line.as_bytes()).await.expect("the agent reads");
    }

    /// The lane and result of each order.
    async fn answers(&mut self) -> Vec<(usize, String)> {
        let mut line = String::new();
        self.output.read_line(&mut line).await.expect("a pipe");
        let results: Vec<String> = serde_json::from_str(&line).expect("the agent answers");
        self.orders.drain(..).map(|order| order.lane).zip(results).collect()
    }
}

async fn provision(provider: &dyn Provider, dir: &Path, seed: u64) -> Cluster {
    let spec = ClusterSpec {
        nodes: NODES,
        clients: CLIENTS,
        seed,
        dir: dir.to_owned(),
        needs: [Capability::Nodes, Capability::Links, Capability::LinkQuality].into(),
        pcap: false,
        visible: Vec::new(),
    };
    provider.provision(&spec).await.expect("a cluster")
}

/// The addresses of a lane's client and server.
fn addresses(cluster: &Cluster, lane: usize) -> [SocketAddrV4; 2] {
    let (slot, server) = (lane / NODES, cluster.nodes[lane % NODES].address());
    let client = cluster.net.address(slot, server).expect("an address for each client");
    [(client, 0), (server, FIRST_PORT + slot as u16)].map(|place: (IpAddr, u16)| match place.into() {
        SocketAddr::V4(address) => address,
        SocketAddr::V6(address) => panic!("{address} is not an IPv4 address"),
    })
}

/// The link on which a side of a lane sends, with a policy.
fn link(lane: usize, sender: Side, policy: LinkPolicy) -> (Endpoint, Endpoint, LinkPolicy) {
    let (client, server) = (Endpoint::Client(lane / NODES), Endpoint::Node(lane % NODES));
    match sender {
        Side::Client => (client, server, policy),
        Side::Server => (server, client, policy),
    }
}

/// Plays at most [`LANES`] sequences on a new cluster.
pub async fn play(
    provider: &dyn Provider,
    dir: &Path,
    sequences: &[&Sequence],
    tick: Duration,
    seed: u64,
) -> Played {
    let cluster = provision(provider, dir, seed).await;
    let links = cluster.links.clone().expect("links");
    let (from, to) = ((0..CLIENTS).map(Endpoint::Client).collect(), (0..NODES).map(Endpoint::Node).collect());
    let rule = ReplyRule { from, to, port: None, contains: MARK.to_vec(), share: 1.0 };
    links.connections().expect("a view of connections").lose_replies(1, &rule).expect("a rule");
    let mut hosts = Vec::new();
    for node in cluster.nodes.iter().chain(&cluster.client_host) {
        hosts.push(Host::start(&**node).await);
    }
    let mut results: Vec<Results> = sequences.iter().map(|it| vec![String::new(); it.steps.len()]).collect();
    let (mut due, mut lateness) = (Instant::now(), Duration::ZERO);
    for at in 0..results.iter().map(Vec::len).max().unwrap_or(0) {
        let mut changes = Vec::new();
        for (lane, sequence) in sequences.iter().enumerate() {
            match sequence.steps.get(at).copied().unwrap_or(Step::Wait) {
                Step::Call(side, call) => {
                    let [client, server] = addresses(&cluster, lane);
                    let host = if side == Side::Client { NODES } else { lane % NODES };
                    hosts[host].orders.push(Order { lane, call, client, server });
                }
                Step::Fault(sides) => {
                    changes.extend(sides.iter().map(|side| link(lane, *side, sequence.harm.policy())))
                }
                Step::Heal => changes
                    .extend([Side::Client, Side::Server].map(|side| link(lane, side, LinkPolicy::default()))),
                Step::Wait => {}
            }
        }
        links.apply(&changes).await.expect("links can be changed");
        for host in &mut hosts {
            host.order().await;
        }
        for host in &mut hosts {
            host.answers().await.into_iter().for_each(|(lane, result)| results[lane][at] = result);
        }
        lateness = lateness.max(due.elapsed());
        // After a late step, its packets still get time to arrive.
        due = (due + tick).max(Instant::now() + tick / 2);
        tokio::time::sleep_until(due).await;
    }
    cluster.shut_down().await.expect("the cluster ends");
    Played { results, lateness }
}
