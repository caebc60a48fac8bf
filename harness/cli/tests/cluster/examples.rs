//! The campaigns in `examples/campaigns` find what they say that they find, and nothing else.

use std::path::Path;
use std::process::Command;

use serde_json::Value as Json;
use squall_history::{History, Note};

use crate::machine::untouched;
use crate::support::{Done, finish, only_run, squall};

/// Runs one of them as it stands. It measures itself by its own `expect`.
fn example(store: &Path, name: &str) -> Done {
    example_with(store, name, &[])
}

fn command(store: &Path, name: &str) -> Command {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/campaigns").join(name);
    let mut command = squall();
    command.arg("run").arg(file).arg("--store").arg(store).args(["--format", "json"]);
    command
}

fn example_with(store: &Path, name: &str, flags: &[&str]) -> Done {
    let done = untouched(|| finish(command(store, name).args(flags)));
    assert_eq!(done.code, Some(0), "{name}: {}\n{}", done.json, done.stderr);
    done
}

fn found(name: &str, anomaly: &str) {
    let store = tempfile::tempdir().expect("a folder");
    let done = example(store.path(), name);
    let checks = done.json["runs"][0]["checks"].as_object().cloned().unwrap_or_default();
    let anomalies = checks.values().flat_map(|c| c["anomalies"].as_array().cloned().unwrap_or_default());
    let kinds: Vec<Json> = anomalies.map(|a| a["type"].clone()).collect();
    assert!(kinds.iter().any(|kind| kind == anomaly), "{name}: {kinds:?}");
}

fn sound(name: &str) {
    let store = tempfile::tempdir().expect("a folder");
    let done = example(store.path(), name);
    let runs = done.json["runs"].as_array().cloned().unwrap_or_default();
    assert!(
        !runs.is_empty() && runs.iter().all(|run| run["valid"] == Json::Bool(true)),
        "{name}: {}",
        done.json
    );
}

pub fn raftkv_without_fsync() {
    found("raftkv-without-fsync.yaml", "nonlinearizable");
}

pub fn etcd_without_fsync() {
    found("etcd-without-fsync.yaml", "nonlinearizable");
}

pub fn power_loss() {
    sound("power-loss.yaml");
}

pub fn kill_then_power() {
    sound("kill-then-power.yaml");
}

pub fn lease_on_the_wall_clock() {
    found("lease-on-the-wall-clock.yaml", "nonlinearizable");
}

pub fn lease_on_the_monotonic_clock() {
    sound("lease-on-the-monotonic-clock.yaml");
}

pub fn etcd_lease() {
    found("etcd-lease.yaml", "outlived");
}

pub fn etcd_lease_revoked() {
    found("etcd-lease-revoked.yaml", "lease-cut-short");
}

pub fn etcd_watch_after_snapshot() {
    found("etcd-watch-after-snapshot.yaml", "before-its-start");
}

pub fn etcd_stale_database() {
    let binary = std::env::var(crate::systems::CURRENT_ETCD[1]).expect("the test needs it");
    let folder = Path::new(&binary).parent().expect("a folder").display();
    let path = format!("{folder}:{}", std::env::var("PATH").expect("a PATH"));
    let store = tempfile::tempdir().expect("a folder");
    let done = finish(command(store.path(), "etcd-stale-database.yaml").env("PATH", path));
    assert_eq!(done.code, Some(0), "{}\n{}", done.json, done.stderr);
    assert_eq!(done.json["runs"][0]["checks"]["linearizable"]["valid"], false, "{}", done.json);
}

pub fn etcd_lease_true_clock() {
    sound("etcd-lease-true-clock.yaml");
}

pub fn etcd_disk_faults() {
    sound("etcd-disk-faults.yaml");
}

pub fn etcd_flipped_bits() {
    let store = tempfile::tempdir().expect("a folder");
    example(store.path(), "etcd-flipped-bits.yaml");
    let log = only_run(store.path()).join("history.jsonl.zst");
    let history: History = squall_history::runlog::read_log_file(&log).expect("a whole log").0;
    // Which it is depends on where the bits fall: a sum that is wrong, or a record that cannot be read (its length, its
    // fields), on which etcd refuses to start.
    let words = ["crc mismatch", "\"level\":\"fatal\""];
    let noticed = |n: &Note| n.kind == "excused-panic" && words.iter().any(|word| n.text.contains(word));
    let noticed = history.notes.iter().any(noticed);
    assert!(noticed, "its own words: {:?}", history.notes.iter().map(|n| &n.text).collect::<Vec<_>>());
}

/// Campaigns whose faults come by chance, with what makes them short enough for a test. Where something is to be found
/// the run ends when it is; the time is for a busy machine.
/// The others must not be convicted: a few seconds may prove too little.
const BY_CHANCE: [(&str, &[&str]); 11] = [
    ("etcd-compaction.yaml", &UNTIL_FOUND),
    ("etcd-lock.yaml", &[]),
    ("reads-etcd-serializable.yaml", &[]),
    ("reads-raftkv-local.yaml", &SIMULATED),
    ("reads-raftkv-session.yaml", &SIMULATED),
    ("many-seeds.yaml", &["--allow-unknown", "--provider", "simulated"]),
    ("unsafe-reads.yaml", &UNTIL_FOUND),
    ("fenced-lock.yaml", &["--allow-unknown", "--time-limit", "8s"]),
    ("first-light.yaml", &["--allow-unknown", "--time-limit", "5s", "--shard", "1/2"]),
    ("nightly.yaml", &["--allow-unknown", "--time-limit", "5s", "--shard", "1/5"]),
    ("reads-promised.yaml", &["--allow-unknown", "--time-limit", "5s", "--shard", "1/4"]),
];
const UNTIL_FOUND: [&str; 3] = ["--stop-on-anomaly", "--time-limit", "2min"];
/// What the store itself does wrong shows in simulated time, too, and in the same way however busy the machine is.
const SIMULATED: [&str; 2] = ["--provider", "simulated"];

/// Those that the command `museum` runs, an exhibit at a time.
const OF_THE_MUSEUM: [&str; 3] = ["museum.yaml", "museum-blind.yaml", "museum-hunt.yaml"];

/// Each campaign of the folder is run by a test: here, or by one of those above.
pub fn by_chance() {
    for (name, flags) in BY_CHANCE {
        let store = tempfile::tempdir().expect("a folder");
        let done = example_with(store.path(), name, &[&["--seed", "7"], flags].concat());
        assert!(done.json["runs"].as_array().is_some_and(|runs| !runs.is_empty()), "{name}: {}", done.json);
    }
}

pub fn none_is_forgotten() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/campaigns");
    let tests = include_str!("examples.rs");
    for entry in std::fs::read_dir(folder).expect("the examples").map(|entry| entry.expect("an entry")) {
        let name = entry.file_name().into_string().expect("plain text");
        let run = tests.contains(&format!("(\"{name}\"")) || tests.contains(&format!(", \"{name}\")"));
        assert!(run || OF_THE_MUSEUM.contains(&&*name), "no test runs {name}");
    }
}
