//! Prints the message and latency statistics that Maelstrom users expect after a test.

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::output::say;
use crate::store::{self, MANIFEST, find_run};

/// The number of message types to list.
const TYPES: usize = 8;

/// The run of the newest test with `seed`, which distinguishes it from concurrent tests. None for a repeated test, whose
/// statistics are only in its reports.
pub(super) fn newest(folder: &Path, seed: u64) -> Option<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    let mut tests: Vec<_> = entries.map(|entry| entry.path()).collect();
    tests.sort();
    let of_seed = |dir: &Path| {
        let manifest: Option<Json> = serde_json::from_slice(&std::fs::read(dir.join(MANIFEST)).ok()?).ok();
        (manifest?["seed"] == seed).then(|| find_run(dir).ok()).flatten()
    };
    tests.iter().rev().find_map(|dir| of_seed(dir))
}

/// Prints the statistics of a run.
pub(super) fn tell(run: &Path) {
    let results = store::results(run);
    let Some(results) = results.and_then(|results| serde_json::to_value(results).ok()) else { return };
    for line in lines(&results) {
        say(&line);
    }
}

fn lines(results: &Json) -> Vec<String> {
    let checks = results["verdicts"].as_array().map(Vec::as_slice).unwrap_or_default();
    let check = |name: &str| checks.iter().find(|check| check["check"] == name);
    let mut lines = Vec::new();
    if let Some(net) = check("net") {
        let count = |group: &str| net[group]["msg_count"].as_u64().unwrap_or_default();
        let each = net["servers"]["msgs_per_op"].as_f64().unwrap_or_default();
        lines.push(format!(
            "messages: {} between servers ({each:.2} per operation), {} with clients",
            count("servers"),
            count("clients")
        ));
        let types = net["servers_by_type"].as_object().into_iter().flatten();
        let mut types: Vec<(u64, &String)> =
            types.filter_map(|(name, count)| Some((count.as_u64()?, name))).filter(|(n, _)| *n > 0).collect();
        types.sort_by(|a, b| b.cmp(a));
        let one = |(n, name): &(u64, &String)| {
            let name = if name.is_empty() { "without a type" } else { name.as_str() };
            format!("{name} {:.2}", *n as f64 * each / count("servers").max(1) as f64)
        };
        if !types.is_empty() {
            let told: Vec<String> = types.iter().take(TYPES).map(one).collect();
            lines.push(format!("per operation, by type: {}", told.join(", ")));
        }
    }
    if let Some(latencies) = check("set-full").map(|check| &check["stable_latency_seconds"]) {
        let millis = |quantile: &str| latencies[quantile].as_f64().map(|seconds| (seconds * 1000.0).round());
        if let (Some(median), Some(most)) = (millis("0.5"), millis("1")) {
            let p99 = millis("0.99").unwrap_or(most);
            lines.push(format!(
                "time until all nodes saw a message: median {median} ms, p99 {p99} ms, max {most} ms"
            ));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn messages_and_latencies_are_told() {
        let results = json!({ "verdicts": [
            { "check": "net", "servers": { "msg_count": 30, "msgs_per_op": 1.5 }, "clients": { "msg_count": 40 },
              "servers_by_type": { "ack": 10, "gossip": 20 } },
            { "check": "set-full", "stable_latency_seconds": { "0.5": 0.0, "0.99": 0.4, "1": 0.5 } },
        ] });
        let told = lines(&results);
        assert_eq!(told[0], "messages: 30 between servers (1.50 per operation), 40 with clients");
        assert_eq!(told[1], "per operation, by type: gossip 1.00, ack 0.50");
        assert_eq!(told[2], "time until all nodes saw a message: median 0 ms, p99 400 ms, max 500 ms");
        assert!(lines(&Json::Null).is_empty());
    }
}
