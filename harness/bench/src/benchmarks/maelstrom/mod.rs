//! Benchmarks Maelstrom tests and their network. This executable acts as the nodes, so that the results measure the
//! harness and not a language runtime.

mod nodes;
mod wire;

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, ensure};

use super::Row;

/// The `bench` arguments that run this executable as a node.
pub(super) const NODES: [&str; 3] = [nodes::ECHO, nodes::BROADCAST, nodes::FLOOD];

/// Runs as the named node until standard input closes.
pub(super) fn play(name: &str) -> std::io::Result<()> {
    nodes::play(name)
}

pub(super) fn rows() -> anyhow::Result<Vec<Row>> {
    let store = tempfile::tempdir().context("cannot create a temporary store")?;
    let mut rows = vec![
        first_answer(store.path(), 5)?.reach(100.0),
        first_answer(store.path(), 50)?,
        verdict(store.path())?.reach(1.0),
    ];
    rows.extend(squall_campaign::run::runtime()?.block_on(wire::rows(store.path()))?);
    Ok(rows)
}

fn test(store: &Path, workload: &str, node: &str, flags: &[&str]) -> anyhow::Result<Command> {
    let myself = std::env::current_exe().context("finding this executable")?;
    let mut command = Command::new(&myself);
    command
        .args(["maelstrom", "test", "--workload", workload, "--store"])
        .arg(store)
        .arg("--bin")
        .arg(myself);
    command.args(flags).args(["--", "bench", node]).stdout(Stdio::null());
    Ok(command)
}

/// Measures the milliseconds from starting a test to the first echo reply. Fails if the test does not pass.
fn first_answer(store: &Path, count: u32) -> anyhow::Result<Row> {
    let count = count.to_string();
    let flags = ["--node-count", &count, "--rate", "1000", "--time-limit", "1", "--log-net-recv"];
    let mut command = test(store, "echo", nodes::ECHO, &flags)?;
    let begun = Instant::now();
    let mut child = command.stderr(Stdio::piped()).spawn().context("starting a test")?;
    let stderr = child.stderr.take().context("a test's standard error")?;
    let mut took = None;
    for line in BufReader::new(stderr).lines() {
        if took.is_none() && line.context("reading what a test says")?.contains("\"echo_ok\"") {
            took = Some(begun.elapsed());
        }
    }
    ensure!(child.wait().context("waiting for a test")?.success(), "a test of {count} echo nodes failed");
    let took = took.context("no node answered")?;
    Ok(Row::new(format!("maelstrom/first answer of {count} nodes"), took.as_secs_f64() * 1e3, "ms"))
}

/// Measures checking and reporting a 20-second test, by timing `squall analyze` on it.
fn verdict(store: &Path) -> anyhow::Result<Row> {
    let flags = ["--rate", "100", "--time-limit", "20"];
    let status = test(store, "broadcast", nodes::BROADCAST, &flags)?.stderr(Stdio::null()).status();
    ensure!(status.context("running a test")?.success(), "a test of broadcast failed");
    let mut analyze = Command::new(std::env::current_exe().context("finding this executable")?);
    analyze.arg("analyze").arg(store.join("latest")).stdout(Stdio::null()).stderr(Stdio::null());
    let begun = Instant::now();
    ensure!(
        analyze.status().context("judging a test again")?.success(),
        "`squall analyze` gave a different verdict"
    );
    Ok(Row::new("maelstrom/verdict and report of 20 s of broadcast", begun.elapsed().as_secs_f64(), "s"))
}
