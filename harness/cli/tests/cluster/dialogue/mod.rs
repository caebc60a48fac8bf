//! When TCP acknowledges a request, on both providers. The steps of the random socket sequences are too slow to see that.

use serde_json::json;
use squall_testing::Test;

use crate::documented::root;
use crate::needs::{clusters, python};
use crate::support::{finish, only_run, run};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("acknowledgements_wait_for_a_reply_in_a_simulation", || observe("simulated", 1))
            .needs(python),
        clusters("acknowledgements_wait_for_a_reply_on_local", || observe("local", 40)).needs(python),
    ]
}

fn observe(provider: &str, tries: u32) {
    let node = root().join("harness/cli/tests/cluster/dialogue/node.py");
    let target = json!({
        "name": "dialogue", "ports": {"ready": 7000}, "ready": {"port": "ready"},
        "programs": [{"name": "node", "command": ["python3", "-S", node, "{index}", "{first.address}", tries.to_string()]}],
    });
    let dir = tempfile::tempdir().expect("a folder");
    let (file, store) = (dir.path().join("target.yaml"), dir.path().join("store"));
    std::fs::write(&file, target.to_string()).expect("own folder");
    let flags = ["--nodes", "2", "--faults", "none", "--warm-up", "0s", "--time-limit", "100ms"];
    let done = finish(run(&store, &flags).args(["--provider", provider]).arg(file));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let log = std::fs::read_to_string(only_run(&store).join("nodes/n2/node.log")).expect("a log");
    assert!(log.contains("as expected"), "{log}");
}
