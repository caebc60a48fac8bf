//! Hunts that keep going: known findings, shards, later nights, and stores of the first format.

use std::path::Path;

use serde_json::{Value as Json, json};

use crate::support::{Done, finish, squall};

/// A short run that fails with almost every seed.
const CAMPAIGN: &str = "nodes: 1\nconcurrency: 6\nrate: 1500\nwarm_up: 50ms\ntime_limit: 150ms\nfaults: [none]\n\
    targets: [{raftkv: {bug: cas-check-outside-log}}]\nworkloads: [{register: {keys: 1, reads: 0.3, cas: 0.6}}]\n";
const SIGNATURE: &str = "raftkv/linearizable/nonlinearizable";

fn project() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a temporary folder");
    std::fs::write(dir.path().join("c.yaml"), CAMPAIGN).expect("own file");
    dir
}

fn hunt(dir: &Path, code: i32, args: &str) -> Done {
    let mut command = squall();
    command.env("GITHUB_ACTIONS", "true").env_remove("GITHUB_STEP_SUMMARY");
    command.current_dir(dir).args(["hunt", "--format", "json", "--no-shrink", "--parallel", "1"]);
    let done = finish(command.args(args.split(' ')));
    assert_eq!(done.code, Some(code), "{args}: {}", done.stderr);
    done
}

/// Each finding as signature, runs and whether it is known.
fn findings(done: &Done) -> Json {
    let findings = done.json["findings"].as_array().expect("a list");
    findings.iter().map(|finding| json!([finding["signature"], finding["runs"], finding["known"]])).collect()
}

pub fn shards_merge_and_the_next_night_knows_their_findings() {
    let project = project();
    let dir = project.path();
    let first = hunt(dir, 1, "c.yaml --keep-going --seeds 2 --shard 1/2 --store parts/a");
    assert_eq!(findings(&first), json!([[SIGNATURE, 2, false]]));
    assert!(first.stderr.contains(&format!("\n::error title={SIGNATURE}::")), "{}", first.stderr);
    let second = hunt(dir, 1, "c.yaml --keep-going --seeds 1 --shard 2/2 --store parts/b");
    assert_ne!(first.json["run"]["seed"], second.json["run"]["seed"]);

    let merged = hunt(dir, 1, "--merge parts --store all --known known.txt --update-known");
    assert_eq!(findings(&merged), json!([[SIGNATURE, 3, false]]));
    std::fs::remove_dir_all(dir.join("parts")).expect("own folder");
    let example = dir.join(merged.json["findings"][0]["run"].as_str().expect("an example"));
    assert!(example.join("report.html").exists());
    let junit = std::fs::read_to_string(dir.join("all/latest/junit.xml")).expect("a document");
    assert!(junit.contains("failures=\"1\"") && junit.contains(SIGNATURE), "{junit}");

    // The stored example is tried first, and then seeds that no shard has had.
    let next = hunt(dir, 0, "c.yaml --keep-going --seeds 2 --from all --known known.txt --store next");
    assert_eq!(findings(&next), json!([[SIGNATURE, 2, true]]));
    let lines = std::fs::read_to_string(dir.join("next/latest/seeds.jsonl")).expect("lines");
    let lines = lines.lines().map(|line| serde_json::from_str::<Json>(line).expect("JSON"));
    let runs: Json = lines.map(|line| json!([line["strategy"], line["seed"]])).collect();
    assert_eq!((&runs[0][0], &runs[1]), (&json!("retry"), &json!(["seed", 3])));

    // With the bug fixed, the example runs against the corrected target.
    let fixed = hunt(dir, 0, "c.yaml --target raftkv --keep-going --seeds 1 --from all --store fixed");
    assert_eq!(findings(&fixed), json!([[SIGNATURE, 0, false]]));

    std::fs::write(dir.join("known.txt"), "not a signature\n").expect("own file");
    let refused = hunt(dir, 254, "c.yaml --known known.txt --store refused");
    assert!(refused.stderr.contains("known.txt:1:") && !dir.join("refused").exists(), "{}", refused.stderr);
}

pub fn a_hunt_of_the_first_format_is_resumed_with_its_finding() {
    let project = project();
    let dir = project.path();
    let before = hunt(dir, 1, "c.yaml");
    let folder = dir.join("store/latest");
    for file in ["findings.json", "corpus.json", "index.html", "junit.xml"] {
        std::fs::remove_file(folder.join(file)).expect("a file of the hunt");
    }
    let line = json!({"seed": 1, "run": before.json["run"]["name"], "outcome": "fail", "operations": 9, "reason": "r"});
    std::fs::write(folder.join("seeds.jsonl"), format!("{line}\n{{\"seed\": 2, \"ru")).expect("own file");
    for runs in [2, 3] {
        let resumed = hunt(dir, 1, "c.yaml --resume --keep-going --seeds 1");
        assert_eq!(findings(&resumed), json!([[SIGNATURE, runs, false]]));
        assert_eq!(resumed.json["found_earlier"], json!([before.json["run"]["name"]]));
    }
}

/// The engine ends this run early, because its fault cannot be injected.
pub fn a_run_that_stops_itself_is_counted() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let campaign = "nodes: 1\nwarm_up: 0s\ntime_limit: 2s\ntargets: [etcd]\nworkloads: [register]\n\
        schedule: [{at: 100ms, for: 1s, fault: {upgrade: {to: {version: /missing/etcd}}}}]\n";
    std::fs::write(dir.path().join("c.yaml"), campaign).expect("own file");
    let done = hunt(dir.path(), 255, "c.yaml --provider local --seeds 1");
    assert_eq!((&done.json["seeds"], &done.json["broke"]), (&json!(1), &json!(1)));
    assert!(done.stderr.contains("/missing/etcd cannot be run"), "{}", done.stderr);
}

fn describe(dir: &Path, command: &str) {
    let target = json!({"name": "t", "roles": {"db": {"command": command}}, "trouble": ["FATAL"]});
    std::fs::write(dir.join("t.yaml"), target.to_string()).expect("own file");
    let campaign = "warm_up: 50ms\ntime_limit: 200ms\nfaults: none\ntargets: [./t.yaml]\n";
    std::fs::write(dir.join("c.yaml"), campaign).expect("own file");
}

pub fn a_merge_needs_each_shard_once() {
    let project = project();
    let dir = project.path();
    for (store, part, seconds) in [("a", 1, 900), ("b", 2, 900), ("other", 2, 901)] {
        describe(dir, &format!("exec sleep {seconds}"));
        hunt(dir, 0, &format!("c.yaml --seeds 1 --shard {part}/2 --store {store}"));
    }
    hunt(dir, 0, "--merge a b");
    for (parts, reason) in
        [("a", "shards are missing: 2/2"), ("a other", "different hunts"), ("a b other", "more than once")]
    {
        let done = hunt(dir, 2, &format!("--merge {parts}"));
        assert!(
            done.stderr.contains(reason) && done.stderr.contains("::error title=inconclusive"),
            "{}",
            done.stderr
        );
        for file in ["index.html", "junit.xml", "findings.json"] {
            assert!(
                std::fs::read_to_string(dir.join("store/latest").join(file))
                    .expect("a report")
                    .contains(reason)
            );
        }
    }
}

pub fn a_resumed_hunt_needs_its_own_verdicts() {
    let project = project();
    let dir = project.path();
    describe(dir, "exec sleep 900");
    hunt(dir, 0, "c.yaml --keep-going --seeds 2");
    std::fs::write(dir.join("t.yaml"), "name: t\nroles: {db: {command: exit 3, ready: {command: exit 1}}}")
        .expect("own file");
    let said = hunt(dir, 255, "c.yaml --keep-going --seeds 1 --resume").stderr;
    assert!(said.contains("description has changed") && said.contains("resumed: 0 of 1"), "{said}");
}

pub fn a_log_is_no_command_for_github() {
    let project = project();
    describe(project.path(), "echo 'FATAL ##[error]x'; exec sleep 900");
    let done = hunt(project.path(), 1, "c.yaml --seeds 1");
    assert!(!done.stderr.contains("##[") && done.json.to_string().contains("##[error]x"), "{}", done.stderr);
}
