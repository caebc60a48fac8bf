//! Runs in virtual time: the same seed gives the same run.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value as Json, json};

use crate::documented;
use crate::support::{Done, finish, only_run, run, squall, wait_until};

const CAMPAIGN: [&str; 12] = [
    "--provider",
    "simulated",
    "--target",
    "raftkv",
    "--workload",
    "register",
    "--faults",
    "partition,kill",
    "--rate",
    "200",
    "--time-limit",
    "4s",
];

fn store() -> tempfile::TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

/// One run: what was printed, its folder, and its hash.
fn simulate(store: &Path, campaign: &[&str], seed: &str) -> (Done, PathBuf, String) {
    let done = finish(run(store, campaign).args(["--seed", seed]));
    assert_eq!(done.code, Some(0), "{}\n{}", done.json, done.stderr);
    let hash = done.json["runs"][0]["hash"].as_str().expect("a hash").to_owned();
    assert!(done.stderr.contains(&hash), "people see it, too: {}", done.stderr);
    // Its own path: `latest` is another one once there are more runs.
    (done, only_run(store).canonicalize().expect("a folder"), hash)
}

fn history(run: &Path) -> Vec<u8> {
    std::fs::read(run.join("history.jsonl.zst")).expect("a history")
}

pub fn a_seed_gives_one_run() {
    let stores = [store(), store(), store()];
    let [(first, at, hash), (_, again, same), (_, other, another)] =
        [(0, "7"), (1, "7"), (2, "8")].map(|(place, seed)| simulate(stores[place].path(), &CAMPAIGN, seed));
    suffered(&first, &["partition", "kill"]);
    assert_eq!(hash, same);
    assert!(history(&at) == history(&again), "the histories differ");
    assert_ne!(hash, another);
    assert!(history(&at) != history(&other), "another seed, another history");
}

/// Many operations succeeded, and each of these faults had an effect.
fn suffered(done: &Done, faults: &[&str]) {
    let run = &done.json["runs"][0];
    for kind in faults {
        let proven = |fault: &serde_json::Value| fault["kind"] == *kind && fault["effective"] == true;
        assert!(run["faults"].as_array().expect("faults").iter().any(proven), "{kind}: {run}");
    }
    assert!(run["operations"]["ok"].as_u64() > Some(100), "{run}");
}

/// An unmodified program in Go.
pub fn etcd_gives_one_run() {
    const FAULTS: [&str; 3] = ["partition", "kill", "pause"];
    let faults = FAULTS.join(",");
    let campaign = ["--provider", "simulated", "--target", "etcd", "--nodes", "3", "--faults", &faults];
    let campaign = [&campaign[..], &["--rate", "50", "--time-limit", "10s"]].concat();
    let stores = [store(), store()];
    let [(first, at, hash), (_, again, same)] =
        [0, 1].map(|place| simulate(stores[place].path(), &campaign, "1"));
    suffered(&first, &FAULTS);
    assert_eq!(hash, same);
    assert!(history(&at) == history(&again), "the histories differ");
}

/// Shells, clients in Python, and a database that makes keys of the numbers of its files.
pub fn a_described_target_gives_one_run() {
    for (example, workload, nodes) in [("etcd-members", "register", "3"), ("postgresql", "append", "1")] {
        let target = crate::described::example(example, "target.yaml");
        let target = target.to_string_lossy();
        let campaign =
            ["--provider", "simulated", "--target", &target, "--workload", workload, "--nodes", nodes];
        let campaign = [&campaign[..], &["--faults", "kill", "--rate", "30", "--time-limit", "5s"]].concat();
        // On another file system, where there is one.
        let elsewhere = tempfile::tempdir_in("/dev/shm").unwrap_or_else(|_| store());
        let [(first, _, hash), (_, _, same)] =
            [store(), elsewhere].map(|store| simulate(store.path(), &campaign, "1"));
        let faults = first.json["runs"][0]["faults"].as_array().expect("faults");
        assert!(faults.iter().any(|f| f["effective"] == true), "{example}: {}", first.json);
        assert_eq!(hash, same, "{example}");
    }
}

/// Zombies would use up the machine's process ids.
pub fn killed_processes_are_reaped() {
    let store = store();
    let script = "for i in $(seq 400); do sleep 100 & kill -9 $!; wait; done; echo killed; exec sleep 1000";
    let (target, description) =
        (store.path().join("target.yaml"), json!({"name": "killer", "roles": {"sh": {"command": script}}}));
    std::fs::write(&target, description.to_string()).expect("a file");
    let campaign = ["--provider", "simulated", "--target", &target.to_string_lossy(), "--faults", "none"];
    let mut squall = run(store.path(), &campaign).stdout(Stdio::null()).spawn().expect("it starts");
    let (tasks, mut most) = (format!("/proc/{}/task", squall.id()), 0);
    while squall.try_wait().expect("a child").is_none() {
        let threads = std::fs::read_dir(&tasks).into_iter().flatten().flatten();
        let lists = threads.filter_map(|it| std::fs::read_to_string(it.path().join("children")).ok());
        most = most.max(lists.map(|list| list.split_whitespace().count()).sum());
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    let log = std::fs::read_to_string(only_run(store.path()).join("nodes/sh/sh.log")).expect("a log");
    assert!(log.contains("killed") && (1..20).contains(&most), "{most} children: {log}");
}

/// Everything that is done to links elsewhere is done to simulated ones.
pub fn links_are_harmed() {
    const FAULTS: [&str; 8] =
        ["delay", "loss", "duplicate", "reorder", "corrupt", "bandwidth", "reset", "half-open"];
    let faults = FAULTS.join(",");
    let campaign = ["--provider", "simulated", "--faults", &faults, "--rate", "100", "--time-limit", "15s"];
    let store = store();
    suffered(&simulate(store.path(), &campaign, "1").0, &FAULTS);
}

/// Disks lose what was not flushed, refuse and are slow, and clocks are wrong: the same in each run of a seed.
pub fn disks_and_clocks_are_harmed() {
    // Together they leave nobody who serves, so some have runs of their own.
    let together = ["power-loss", "torn-write", "disk-error", "slow-disk", "clock"];
    for faults in [&together[..], &["lost-fsync"], &["disk-full"], &["bit-flip"], &["truncate"]] {
        let names = faults.join(",");
        let campaign =
            ["--provider", "simulated", "--faults", &names, "--rate", "100", "--time-limit", "15s"];
        let stores = [store(), store()];
        let [(first, _, hash), (_, _, same)] =
            [0, 1].map(|place| simulate(stores[place].path(), &campaign, "1"));
        suffered(&first, faults);
        assert_eq!(hash, same, "{names}");
    }
}

/// Who never flushes loses what was acknowledged, and only then.
pub fn a_power_loss_takes_what_was_not_flushed() {
    let store = store();
    let hunted = |target: &str| {
        let faults = ["--faults", "{power-loss: {targets: [all, majority]}}", "--workload", "register"];
        finish(hunt(store.path(), &["--target", target, "--no-shrink", "--seeds", "10"]).args(faults))
    };
    let done = hunted("raftkv");
    assert_eq!((done.code, &done.json["passed"]), (Some(0), &10.into()), "{}", done.stderr);
    let done = hunted("{raftkv: {bug: no-fsync}}");
    assert_eq!((done.code, &done.json["same"]), (Some(1), &true.into()), "{}", done.stderr);
}

pub fn a_replay_is_compared() {
    let store = store();
    let (_, at, hash) = simulate(store.path(), &CAMPAIGN, "7");
    let replay = |run: &Path| {
        let mut command = squall();
        command.arg("replay").arg(run).arg("--store").arg(store.path()).args(["--format", "json"]);
        finish(&mut command)
    };
    let done = replay(&at);
    assert_eq!((done.code, &done.json["same"]), (Some(0), &1.into()), "{}", done.stderr);
    assert_eq!(done.json["runs"][0]["hash"], *hash);
    assert!(done.stderr.contains("same run, 1 of 1"), "{}", done.stderr);
    // The stored run had another seed than its file says now.
    let plan = at.join("run.yaml");
    let text = std::fs::read_to_string(&plan).expect("its plan");
    std::fs::write(&plan, text.replace("\nseed: 7\n", "\nseed: 8\n")).expect("another plan");
    let done = replay(&at);
    assert_eq!(done.json["same"], 0, "{}", done.stderr);
    assert!(done.stderr.contains("they differ first in call "), "{}", done.stderr);
}

pub fn what_is_not_simulated_is_refused() {
    let store = store();
    let refused = |args: &[&str], why: &str| {
        let done = finish(run(store.path(), &["--provider", "simulated"]).args(args));
        assert_eq!(done.code, Some(254), "{args:?}: {}", done.stderr);
        assert!(done.stderr.contains(why), "{args:?}: {}", done.stderr);
    };
    refused(
        &["--target", "{maelstrom: {bin: /bin/true}}", "-w", "echo", "-f", "reset"],
        "has no connections",
    );
    refused(&["--faults", "cpu"], "the fault `cpu` is not available here");
    refused(&["--faults", "stale-read"], "`simulated` has no stale reads");
    refused(&["--nodes", "33"], "the provider has 32 nodes");
    refused(&["--concurrency", "128"], "at most 127 processes");
    assert!(std::fs::read_dir(store.path()).expect("the store").next().is_none(), "nothing was started");
}

/// The page hunts, repeats and reduces a bug in three commands.
pub fn the_example_of_the_page_works() {
    let store = store();
    let commands = documented::commands(&documented::root().join("docs/simulated.md"));
    let begin = commands.iter().position(|command| command.contains("ack-before-commit")).expect("a bug");
    let shows = [(1, "INVALID: "), (1, "same run, 10 of 10"), (0, "1 of 1: written to ")];
    for (command, (code, text)) in commands[begin..].iter().zip(shows) {
        let words = command.strip_prefix("squall ").expect("a command of squall");
        // A minute would make it no smaller in kind.
        let words = if words == "shrink" { "shrink --time-limit 5s" } else { words };
        let mut shell = Command::new("bash");
        shell.args(["-c", &format!("\"$0\" {words}")]).arg(squall().get_program());
        let done = finish(shell.current_dir(store.path()));
        assert_eq!(done.code, Some(code), "{command}: {}", done.stderr);
        assert!(done.stderr.contains(text), "{command}: {}", done.stderr);
    }
}

fn hunt(store: &Path, args: &[&str]) -> Command {
    let mut command = squall();
    command.arg("hunt").arg("--store").arg(store).args(["--format", "json"]).args(args);
    command
}

/// The lines that the newest hunt has kept of its seeds.
fn seeds(store: &Path) -> Vec<Json> {
    let text = std::fs::read_to_string(store.join("latest/seeds.jsonl")).unwrap_or_default();
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

pub fn a_hunt_finds_a_bug_and_reduces_it() {
    let store = store();
    let bug = ["--target", "{raftkv: {bug: cas-check-outside-log}}"];
    let mut command = hunt(store.path(), &["--nodes", "3", "--faults", "none", "--seeds", "200"]);
    // A tenth of the time limit goes to nearby runs.
    command.args(["--time-limit", "90s", "--no-second-opinion"]);
    let done = finish(command.args(bug).args(["--workload", "{register: {keys: 1, reads: 0.3, cas: 0.6}}"]));
    assert_eq!((done.code, &done.json["same"]), (Some(1), &true.into()), "{}", done.stderr);
    let lines = seeds(store.path());
    assert_eq!(done.json["seeds"], lines.len(), "{}", done.json);
    // Of the others nothing is kept but their lines.
    let run = only_run(store.path());
    let failed: Vec<_> = lines.iter().filter(|line| line["outcome"] == "fail").collect();
    assert!(failed.iter().any(|line| line["hash"] == done.json["run"]["hash"]), "{failed:?}");
    assert!(run.join("report.html").exists() && run.join("calls.zst").exists());
    // Who runs what was written sees the same, as the file expects.
    let smallest = done.json["smallest"].as_str().expect("a file");
    let again = finish(&mut self::run(tempfile::tempdir().expect("a store").path(), &[smallest]));
    assert_eq!((again.code, &again.json["valid"]), (Some(0), &false.into()), "{}", again.stderr);
}

pub fn an_interrupted_hunt_is_gone_on_with() {
    let store = store();
    let small = ["--nodes", "1", "--workload", "register"];
    let of = |faults: &'static str| [&small[..], &["--faults", faults]].concat();
    let mut command = hunt(store.path(), &of("none"));
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it can be started");
    wait_until("a seed was tried", || !seeds(store.path()).is_empty());
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("it runs");
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
    let before = seeds(store.path());
    let mut left = std::fs::read_dir(store.path().join("latest")).expect("the hunt").flatten();
    assert!(left.all(|entry| entry.path().is_file()), "what was cut short is gone");
    let done = finish(hunt(store.path(), &of("none")).args(["--resume", "--seeds", "2"]));
    assert_eq!((done.code, &done.json["seeds"]), (Some(0), &2.into()), "{}", done.stderr);
    let all = seeds(store.path());
    let different: BTreeSet<_> = all.iter().map(|line| line["seed"].as_u64()).collect();
    assert_eq!((all.len(), different.len()), (before.len() + 2, before.len() + 2), "{all:?}");
    let done = finish(hunt(store.path(), &of("kill")).arg("--resume"));
    assert_eq!(done.code, Some(254), "{}", done.stderr);
    assert!(done.stderr.contains("it used a different campaign"), "{}", done.stderr);
}

/// A node that ends at once, because message queues are not simulated.
const NEEDS_A_QUEUE: &str = "{name: queue, ports: {client: 7000}, promises: linearizable, ready: {port: client},
  supports: [counter.add, counter.read], programs: [{name: server, command: [ipcmk, --queue]}], client: {command: [cat]}}";

pub fn a_hunt_moves_to_local_if_the_start_needs_an_unsupported_call() {
    let store = store();
    let target = "{name: t, ready: {command: [test, -f, up]}, vary: {nodes: [1]}, \
        programs: [{name: a, command: 'ipcmk --queue && touch up && exec sleep 900'}]}";
    std::fs::write(store.path().join("t.yaml"), target).expect("the target can be written");
    let options = ["--seeds", "1", "--faults", "kill", "--no-harms", "--format", "json"];
    let done = finish(squall().current_dir(store.path()).args(["hunt", "t.yaml"]).args(options));
    assert!(done.code == Some(0) && done.stderr.contains("the simulation cannot be used"), "{}", done.stderr);
}

pub fn an_unsupported_call_is_named() {
    const NAMED: &str = "not simulated: msgget, called by ipcmk on n1";
    let store = store();
    let file = store.path().join("queue.yaml");
    std::fs::write(&file, NEEDS_A_QUEUE).expect("the target can be written");
    let (target, options) = (file.to_str().expect("a path"), ["--provider", "simulated", "--nodes", "1"]);
    let done = finish(run(store.path(), &options).args([
        "--target",
        target,
        "--workload",
        "counter",
        "--faults",
        "none",
    ]));
    assert_eq!((done.code, &done.json["valid"]), (Some(2), &"unknown".into()), "{}", done.stderr);
    assert!(done.json["reason"].as_str().is_some_and(|reason| reason.contains(NAMED)), "{}", done.json);
    let alone = tempfile::tempdir().expect("a folder");
    std::fs::write(alone.path().join("history.jsonl.zst"), history(&only_run(store.path()))).expect("a copy");
    let again = finish(squall().arg("analyze").arg(alone.path()));
    assert!(again.code == Some(2) && again.stderr.contains(NAMED), "from the log alone: {}", again.stderr);
    let done = finish(
        squall().env("TMPDIR", store.path()).args(["doctor", target, "--format", "json"]).args(options),
    );
    assert_eq!(done.code, Some(1), "{}", done.stderr);
    assert!(done.json["problems"][0].as_str().is_some_and(|first| first.starts_with(NAMED)), "{}", done.json);
}
