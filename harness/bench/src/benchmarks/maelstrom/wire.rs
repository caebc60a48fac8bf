//! Benchmarks the Maelstrom network alone: throughput and added latency per message.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;
use squall_cluster::{Cluster, ClusterSpec, Program, Provider as _};
use squall_engine::Error;
use squall_maelstrom::{Processes, net};

use super::{Row, nodes};

const NODES: usize = 2;
const CALLS: usize = 20_000;
const LASTING: Duration = Duration::from_secs(3);

pub(super) async fn rows(dir: &Path) -> Result<Vec<Row>, Error> {
    let carried = carried(dir).await?;
    let (through, direct) = (through(dir).await?, direct()?);
    // A request and its answer are two messages.
    let added = (through.as_secs_f64() - direct.as_secs_f64()) * 1e6 / 2.0;
    let note = format!(
        "request and answer: {:.0} us, over pipes alone {:.0} us",
        through.as_secs_f64() * 1e6,
        direct.as_secs_f64() * 1e6
    );
    Ok(vec![
        Row::new("maelstrom/messages", carried, "1/s").reach(200_000.0),
        Row { note: Some(note), ..Row::new("maelstrom/added to a message", added, "us").reach(50.0) },
    ])
}

/// Starts a cluster with this executable as the nodes, and waits until all have answered `init`.
async fn cluster(dir: &Path, nodes: usize, node: &str) -> Result<(Cluster, net::Network), Error> {
    let spec = ClusterSpec {
        nodes,
        clients: 1,
        seed: 1,
        dir: dir.join(node),
        needs: Default::default(),
        pcap: false,
        visible: Vec::new(),
    };
    let cluster = Processes::default().provision(&spec).await?;
    let network = squall_maelstrom::network(&*cluster.net)?;
    let myself = std::env::current_exe().map_err(|e| Error::io("finding this executable", e))?;
    let program = Program::new("node", [myself.as_os_str(), "bench".as_ref(), node.as_ref()]);
    for one in &cluster.nodes {
        one.start(&program).await?;
    }
    for one in 0..nodes {
        network.serves(one).await;
    }
    Ok((cluster, network))
}

/// Measures messages per second between flooding nodes.
async fn carried(dir: &Path) -> Result<f64, Error> {
    let (cluster, network) = cluster(dir, NODES, nodes::FLOOD).await?;
    let count = || network.counts().get("servers.received").copied().unwrap_or_default();
    // Warm up until the rate is steady.
    tokio::time::sleep(Duration::from_millis(500)).await;
    let (before, begun) = (count(), Instant::now());
    tokio::time::sleep(LASTING).await;
    let rate = (count() - before) as f64 / begun.elapsed().as_secs_f64();
    cluster.shut_down().await?;
    Ok(rate)
}

/// The median time of a request and its answer through the network.
async fn through(dir: &Path) -> Result<Duration, Error> {
    let (cluster, network) = cluster(dir, 1, nodes::ECHO).await?;
    let mut port = network.client(0);
    let mut took = Vec::with_capacity(CALLS);
    for _ in 0..CALLS {
        let body = json!({ "type": "echo", "echo": 1 }).as_object().cloned().unwrap_or_default();
        let begun = Instant::now();
        port.call(0, body).await;
        took.push(begun.elapsed());
    }
    drop(port);
    cluster.shut_down().await?;
    Ok(median(took))
}

/// The median round-trip time over plain pipes, as a baseline without the network.
fn direct() -> Result<Duration, Error> {
    let failed = |e| Error::io("speaking to a node", e);
    let myself = std::env::current_exe().map_err(failed)?;
    let mut node = Command::new(myself);
    node.args(["bench", nodes::ECHO]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut node = node.spawn().map_err(failed)?;
    let missing = || failed(std::io::Error::other("it has no pipes"));
    let mut stdin = node.stdin.take().ok_or_else(missing)?;
    let mut stdout = BufReader::new(node.stdout.take().ok_or_else(missing)?);
    let (mut took, mut answer) = (Vec::with_capacity(CALLS), String::new());
    for number in 0..CALLS {
        let body = json!({ "type": "echo", "echo": 1, "msg_id": number });
        let line = format!("{}\n", json!({ "id": number, "src": "c1", "dest": "n0", "body": body }));
        let begun = Instant::now();
        stdin.write_all(line.as_bytes()).map_err(failed)?;
        answer.clear();
        stdout.read_line(&mut answer).map_err(failed)?;
        took.push(begun.elapsed());
    }
    drop(stdin);
    node.wait().map_err(failed)?;
    Ok(median(took))
}

fn median(mut took: Vec<Duration>) -> Duration {
    took.sort_unstable();
    took[took.len() / 2]
}
