//! What a request costs through the proxy of the faults on requests, and through Toxiproxy.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use squall_cluster::connections::Diversion;
use squall_cluster::{Cluster, ClusterSpec, Exit, Node, Program, Provider};
use squall_local::LocalProvider;
use squall_requests::{Board, Dial, Ends, Filter, Harm, Pick, Rule, Surroundings, relay};

use super::{Emit, Row};

const TOXIPROXY: &str = "toxiproxy-server";
const ENDS: Ends = Ends { from: Some(0), to: 1, port: 6379 };
const TOXIC_PORT: u16 = 6380;
const ROUNDS: usize = 5;
/// Names, with the arguments of `redis-benchmark`.
const LOADS: [(&str, &str); 3] = [
    ("one-connection", "-c 1 -n 5000"),
    ("16-connections", "-c 16 -n 20000"),
    ("new-connections", "-c 1 -k 0 -n 1000"),
];

/// Needs `redis-server` and `redis-benchmark`. Toxiproxy is compared if it is on the `PATH`.
pub(super) async fn rows(emit: Emit) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let toxiproxy = std::env::split_paths(&path).map(|it| it.join(TOXIPROXY)).find(|it| it.is_file());
    let mut clusters = Vec::new();
    for name in ["plain", "diverted"] {
        let (dir, visible) = (dir.path().join(name), toxiproxy.iter().cloned().collect());
        let spec = ClusterSpec { nodes: 3, clients: 1, seed: 1, dir, needs: [].into(), pcap: false, visible };
        let cluster = LocalProvider::new().provision(&spec).await?;
        cluster.nodes[1]
            .start(&Program::new("redis", ["redis-server", "--protected-mode", "no", "--save", ""]))
            .await?;
        clusters.push(cluster);
    }
    let (plain, diverted) = (&clusters[0], &clusters[1]);
    let connections =
        diverted.links.as_ref().and_then(|it| it.connections()).context("`local` has no links")?;
    let proxy = tokio::spawn(serve(connections.divert(0, diverted.net.clone()).await?));
    let mut ways = vec![(plain, 1, ENDS.port), (diverted, 1, ENDS.port)];
    for (program, node) in toxiproxy.iter().flat_map(|it| [(it, 2), (it, 1)]) {
        let proxies = serde_json::json!([{ "name": "redis", "listen": format!(":{TOXIC_PORT}"), "upstream": format!("{}:{}", plain.nodes[1].address(), ENDS.port) }]);
        let mut program = Program::new(TOXIPROXY, [program.as_os_str(), "-config=proxies.json".as_ref()]);
        program.env.extend([("LOG_LEVEL".into(), "fatal".into())]);
        program.files.extend([("proxies.json".into(), proxies.to_string().into())]);
        plain.nodes[node].start(&program).await?;
        ways.push((plain, node, TOXIC_PORT));
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    for (name, load) in LOADS {
        let times = medians(&ways, load).await?;
        let peer = (times.len() > 2).then(|| {
            format!("Toxiproxy {:.1} us on a node of its own, {:.1} us on the server's", times[2], times[3])
        });
        let note = Some(format!("a SET of Redis; {:.1} us without a proxy", times[0]));
        emit(Row {
            reach: times.get(2).copied(),
            peer,
            note,
            ..Row::new(format!("requests/{name}"), times[1], "us")
        })?;
    }
    proxy.abort();
    for cluster in clusters {
        cluster.shut_down().await?;
    }
    Ok(())
}

/// Relays with a rule that matches every request and picks none.
async fn serve(diversion: Box<dyn Diversion>) -> io::Result<()> {
    let (board, links) = (Arc::<Board>::default(), [(ENDS.from, ENDS.to)].into());
    let filter = Filter { command: Some("SET".into()), ..Filter::default() };
    board.add(0, "", Rule { links, port: None, filter, pick: Pick::Nth(u64::MAX), seed: 0, harm: Harm::Cut });
    loop {
        let (halves, board) = (diversion.next().await?, board.clone());
        let dial: Dial = Box::new(|| Box::pin(async { Err(io::ErrorKind::Unsupported.into()) }));
        tokio::spawn(async move {
            relay(
                halves.client,
                halves.server.await?,
                Surroundings {
                    board,
                    ends: ENDS,
                    keys: [None, None],
                    dial,
                    unacknowledged: halves.unacknowledged,
                },
            )
            .await;
            io::Result::Ok(())
        });
    }
}

/// The microseconds of a request to each node and port. They take turns, so that noise reaches all alike.
async fn medians(ways: &[(&Cluster, usize, u16)], load: &str) -> anyhow::Result<Vec<f64>> {
    let mut all = vec![Vec::new(); ways.len()];
    for _ in 0..ROUNDS {
        for ((cluster, node, port), times) in ways.iter().zip(&mut all) {
            let command = format!(
                "redis-benchmark --csv -t set -h {} -p {port} {load}",
                cluster.nodes[*node].address()
            );
            times.push(1e6 / rate(&*cluster.nodes[0], &command).await?);
        }
    }
    Ok(all.into_iter().map(|mut times| *times.select_nth_unstable_by(ROUNDS / 2, f64::total_cmp).1).collect())
}

async fn rate(node: &dyn Node, command: &str) -> anyhow::Result<f64> {
    let output = node.run(&Program::new("load", command.split(' ')), Duration::from_secs(120)).await?;
    let said =
        String::from_utf8_lossy(if output.exit == Exit::Code(0) { &output.stdout } else { &output.stderr });
    let rate = said.lines().find_map(|line| line.strip_prefix("\"SET\",\"")?.split('"').next()?.parse().ok());
    rate.with_context(|| format!("`{command}` gave no rate: {said}"))
}
