//! A simulated program that makes no progress is a finding, and one that is only busy is not.

use serde_json::json;

use crate::support::{Done, finish, run};

/// Simulates a server that runs this Python code before it listens for the second time, after a kill.
fn restarted_with(code: &str) -> Done {
    let dir = tempfile::tempdir().expect("a folder");
    let script = format!(
        "import os, signal, socket\nif os.path.exists('started'):\n{code}\nopen('started', 'w')\n\
         s = socket.create_server(('', 7000))\nwhile True: s.accept()"
    );
    let target = json!({
        "name": "busy", "ports": {"client": 7000}, "ready": {"port": "client"},
        "programs": [{"name": "server", "command": ["python3", "-S", "-c", script]}],
    });
    let campaign = "targets: [./target.yaml]\nnodes: 1\nseed: 1\nwarm_up: 100ms\ntime_limit: 1s\nrecovery_limit: 20s\n\
                    schedule: [{at: 100ms, for: 100ms, fault: kill}]";
    std::fs::write(dir.path().join("target.yaml"), target.to_string()).expect("own folder");
    std::fs::write(dir.path().join("campaign.yaml"), campaign).expect("own folder");
    finish(run(&dir.path().join("store"), &["--provider", "simulated"]).arg(dir.path().join("campaign.yaml")))
}

fn assert_found(code: &str, kind: &str) {
    let done = restarted_with(code);
    assert_eq!(done.code, Some(1), "{} {}", done.json, done.stderr);
    let said = done.json.to_string();
    assert!(said.contains(kind) && said.contains("python3 on n1"), "{said}");
}

/// The loop with this body ends after eight virtual seconds.
fn assert_released(body: &str) {
    let done = restarted_with(&format!(
        " n, rung = 0, []\n signal.signal(14, lambda *_: rung.append(1))\n signal.alarm(8)\n while not rung: {body}"
    ));
    assert_eq!(done.code, Some(0), "{} {}", done.json, done.stderr);
}

pub fn polling() {
    assert_found(" while True: os.access('absent', 0)", "livelock");
    assert_released("os.access('absent', 0)");
}

pub fn computing() {
    assert_found(" n = 0\n while True: n += 1", "endless-loop");
    assert_released("n += 1");
}
