//! The same file operations leave the same files after a power loss on `local` and `simulated`.
//!
//! Each node makes its own random sequence of calls (`power_loss/node.py`), with relative paths, replaced folders and
//! mapped files. It prints its files whenever it starts.

use std::path::{Path, PathBuf};

use crate::support::{Done, finish, only_run, run};

pub fn on_a_few_nodes() {
    compare(4);
}

pub fn on_many_nodes() {
    // More nodes could take 30 s to start on a busy machine, and data that old is durable on `local`.
    compare(12);
}

/// The target of these tests also shows that a simulation does not depend on where a target's folder is.
pub fn the_hash_is_the_same_in_another_folder() {
    let hash = |place: &str| {
        let dir = tempfile::tempdir().expect("a folder");
        let folder = dir.path().join(place).join("target");
        std::fs::create_dir_all(&folder).expect("own folder");
        for name in ["campaign.yaml", "client.py", "node.py", "target.yaml"] {
            std::fs::copy(source().join(name), folder.join(name)).expect("a copy");
        }
        let store = dir.path().join("store");
        let done = finish(
            run(&store, &["--provider", "simulated", "--nodes", "1"]).arg(folder.join("campaign.yaml")),
        );
        assert!(matches!(done.code, Some(0 | 2)), "{}", done.stderr);
        let read =
            |name: &str| std::fs::read_to_string(only_run(&store).join(name)).expect("a file of the run");
        assert!(!read("report.html").contains("_target"), "the report names the real folder");
        read("simulation.json")
    };
    assert_eq!(hash("here"), hash("somewhere/else/and/deeper"));
}

fn source() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/power_loss")
}

fn compare(nodes: usize) {
    let [local, simulated] = ["local", "simulated"].map(|provider| files(provider, nodes));
    for (node, (local, simulated)) in (1..).zip(local.iter().zip(&simulated)) {
        assert_eq!(local, simulated, "n{node} on `local` and on `simulated`");
    }
    assert!(local.iter().any(|[before, after]| before != after), "nothing was lost: {local:?}");
    assert!(local.iter().any(|[_, after]| after != "files:"), "nothing survived: {local:?}");
}

/// Each node's files before and after the power loss.
fn files(provider: &str, nodes: usize) -> Vec<[String; 2]> {
    let store = tempfile::tempdir().expect("a folder");
    let campaign = source().join("campaign.yaml");
    let done =
        finish(run(store.path(), &["--provider", provider, "--nodes", &nodes.to_string()]).arg(campaign));
    // A run this short may be `unknown`.
    assert!(matches!(done.code, Some(0 | 2)), "{provider}: {}", done.stderr);
    let shown = |node: usize| {
        let log = std::fs::read_to_string(only_run(store.path()).join(format!("nodes/n{node}/show.log")));
        let log = log.expect("the node's log");
        let lines: Vec<_> =
            log.lines().filter(|line| line.starts_with("files:")).map(str::to_owned).collect();
        lines.try_into().unwrap_or_else(|_| panic!("{provider}: n{node} did not start twice: {log}"))
    };
    (1..=nodes).map(shown).collect()
}

/// The server of `power_loss/durable.py` exits if a power loss has taken too much.
pub fn setup_lengths_and_times_survive() {
    for provider in ["local", "simulated"] {
        let done = cut_power(provider, "echo 1 > settings", "exec python3 -S {dir}/durable.py");
        assert_eq!(done.code, Some(0), "{provider}: {} {}", done.json, done.stderr);
    }
}

/// The server of `power_loss/many.py` exits if a power loss has taken too little, or if it cannot open a file.
pub fn many_files_are_lost() {
    // The usual soft limit. Each test has a process of its own.
    let own = std::process::id().to_string();
    let limited = std::process::Command::new("prlimit").args(["--nofile=1024:", "--pid", &own]).status();
    assert!(limited.expect("prlimit starts").success());
    for provider in ["local", "simulated"] {
        let done = cut_power(provider, "true", "exec python3 -S {dir}/many.py");
        assert_eq!(done.code, Some(0), "{provider}: {} {}", done.json, done.stderr);
    }
}

pub fn an_unused_disk_proves_nothing() {
    let server =
        "exec python3 -S -c \"import socket\ns = socket.create_server(('', 7000))\nwhile True: s.accept()\"";
    let done = cut_power("simulated", "true", server);
    assert_eq!(done.code, Some(2), "{} {}", done.json, done.stderr);
    assert!(done.json.to_string().contains("nothing was ever written"), "{}", done.json);
}

fn cut_power(provider: &str, setup: &str, server: &str) -> Done {
    let dir = tempfile::tempdir().expect("a folder");
    let target = serde_json::json!({
        "name": "durable", "ports": {"client": 7000}, "ready": {"port": "client"},
        "setup": [{"command": setup}], "programs": [{"name": "server", "command": server}],
    });
    let campaign = "targets: [./target.yaml]\nnodes: 1\nseed: 1\nwarm_up: 100ms\ntime_limit: 1s\n\
                    schedule: [{at: 100ms, for: 100ms, fault: power-loss}]";
    for name in ["durable.py", "many.py"] {
        std::fs::copy(source().join(name), dir.path().join(name)).expect("a copy");
    }
    std::fs::write(dir.path().join("target.yaml"), target.to_string()).expect("own folder");
    std::fs::write(dir.path().join("campaign.yaml"), campaign).expect("own folder");
    finish(run(&dir.path().join("store"), &["--provider", provider]).arg(dir.path().join("campaign.yaml")))
}
