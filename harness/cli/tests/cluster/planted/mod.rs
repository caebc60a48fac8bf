//! Small servers with one planted bug each, and sound ones beside them: races, and crashes between two file calls.

mod guided;

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value as Json;
use squall_testing::Test;

use crate::needs::python;
use crate::support::{Done, finish, only_run, run, squall};

/// The variants of the servers in this folder that have a bug.
const BUGS: [&str; 19] = [
    "race-plain",
    "race-computing",
    "race-between-locks",
    "race-stat",
    "race-pwrite",
    "race-fsync",
    "go-race-write",
    "go-race-plain",
    "write-unflushed",
    "sqlite-unflushed",
    "mmap-unflushed",
    "rename-unflushed-file",
    "rename-unflushed-folder",
    "crash-between-flushes",
    "crash-between-writes",
    "crash-after-truncate",
    "crash-after-unlink",
    "read-error-ignored",
    "late-reply-repeated",
];
const SOUND: [&str; 6] =
    ["sound", "sound-rename", "sound-mmap", "sound-spin-lock", "go-sound", "sqlite-sound"];
/// A hunt must find each bug within so many runs, and no alarm in a sound server.
const RUNS_TO_A_BUG: &str = "100";
const RUNS_WITHOUT_ALARM: &str = "30";

pub fn gate() -> Vec<Test> {
    let tests = [
        Test::new("a_hunt_tells_what_it_tried_and_adds_that_up", guided::what_was_tried_adds_up),
        Test::new("a_hunt_delays_replies_by_the_clients_timeout", guided::replies_come_late),
        Test::new("failpoints_fail_reads_and_accepts", guided::reads_and_accepts_fail),
        Test::new("a_failpoint_kills_between_two_calls", a_failpoint_kills_between_two_calls),
        Test::new("a_fault_without_effect_does_not_hide_a_fix", a_fault_without_effect_does_not_hide_a_fix)
            .nightly(),
        Test::new("preemption_shows_a_race_repeatably", preemption_shows_a_race_repeatably),
        Test::new("a_spinning_thread_is_preempted_repeatably", a_spinning_thread_is_preempted_repeatably),
        Test::new("preemption_shows_a_race_between_goroutines", preemption_shows_a_race_between_goroutines)
            .needs_program("go", "golang-go"),
        Test::new("a_loop_over_select_is_preempted_repeatably", crate::progress::selecting)
            .needs_program("go", "golang-go"),
    ];
    tests.map(|test| test.needs_program("gcc", "gcc")).into()
}

pub fn nightly() -> Vec<Test> {
    let test = |variant: &'static str, name: &str, body: fn(&str)| {
        let name = format!("{name}_{}", variant.replace('-', "_"));
        let test = Test::new(&name, move || body(variant)).needs_program("gcc", "gcc");
        match language(variant) {
            "go" => test.needs_program("go", "golang-go"),
            "sqlite" => test.needs(python),
            _ => test,
        }
    };
    let bugs = BUGS.map(|variant| test(variant, "a_hunt_finds_planted", a_hunt_finds));
    bugs.into_iter()
        .chain(SOUND.map(|variant| test(variant, "a_hunt_spares_planted", a_hunt_spares)))
        .collect()
}

fn language(variant: &str) -> &str {
    variant.split('-').next().unwrap_or_default()
}

/// A server, built and described in a temporary folder.
struct Planted(tempfile::TempDir);

impl Planted {
    fn new(variant: &str) -> Planted {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/planted");
        let build = |compiler: &[&str], program: &str, source: &str| {
            let mut command = Command::new(compiler[0]);
            command.args(&compiler[1..]).arg("-o").arg(dir.path().join(program)).arg(sources.join(source));
            assert!(command.status().expect("the compiler starts").success(), "{command:?}");
        };
        let gcc = ["gcc", "-O1", "-pthread"];
        build(&gcc, "client", "client.c");
        let mut server = "'{dir}/server'";
        match language(variant) {
            "go" => build(&["go", "build"], "server", "server.go"),
            "sqlite" => {
                std::fs::copy(sources.join("server.py"), dir.path().join("server.py")).expect("a copy");
                server = "/usr/bin/python3, -S, '{dir}/server.py'";
            }
            _ => build(&gcc, "server", "server.c"),
        }
        let description = format!(
            "name: planted\nports: {{client: 7000}}\npromises: linearizable\nsupports: [counter.add, counter.read]\n\
             programs: [{{name: server, command: [{server}, '{{address}}', {variant}]}}]\nready: {{port: client}}\n\
             client: {{command: ['{{dir}}/client', {variant}], per_process: true}}\n"
        );
        std::fs::write(dir.path().join("target.yaml"), description).expect("a description");
        Planted(dir)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// One short run with a schedule of one step, into the store of this name.
    fn run(&self, store: &str, seed: u64, step: &str) -> Done {
        let campaign = format!(
            "provider: simulated\nseed: {seed}\nnodes: 1\nwarm_up: 100ms\ntargets: [./target.yaml]\nconcurrency: 4\nrate: 300\n\
             workloads: [{{counter: {{keys: 1, negative: 0}}}}]\ntime_limit: 1500ms\nschedule: [{step}]\n"
        );
        std::fs::write(self.path("campaign.yaml"), campaign).expect("a campaign");
        finish(run(&self.path(store), &[]).arg(self.path("campaign.yaml")))
    }

    fn hunt(&self, runs: &str) -> Done {
        let mut hunt = squall();
        hunt.args(["hunt", "--nodes", "1", "--seed", "1", "--parallel", "1", "--no-shrink", "--seeds", runs]);
        finish(hunt.arg("--target").arg(self.path("target.yaml")).arg("--store").arg(self.path("store")))
    }
}

fn a_failpoint_kills_between_two_calls() {
    let planted = Planted::new("crash-after-truncate");
    let step =
        |point: &str| format!("{{at: 500ms, for: 500ms, fault: {{failpoint-kill: {{{point}, times: 1}}}}}}");
    let lost = planted.run("lost", 1, &step("after: truncate state, before: write state"));
    assert_eq!(lost.code, Some(1), "{}", lost.stderr);
    assert!(
        lost.stderr.contains("n1 was killed after truncating `state` and before writing it"),
        "{}",
        lost.stderr
    );

    let sites = std::fs::read(only_run(&planted.path("lost")).join("sites.json")).expect("the sites");
    let sites: Vec<Json> = serde_json::from_slice(&sites).expect("a list");
    let hit: Vec<_> = sites.iter().filter(|site| site["hits"] != 0).collect();
    let name = hit[0]["site"].as_str().expect("a name");
    assert!(hit.len() == 1 && name.starts_with("truncate state > write state"), "{sites:?}");

    let kept = planted.run("kept", 1, &step("after: write state, before: flush state"));
    assert_eq!(kept.code, Some(0), "one call later the data is in the file: {}", kept.stderr);
    let missed = planted.run("missed", 1, &step("before: rename"));
    assert_eq!(missed.json["runs"][0]["faults"][0]["effective"], false, "{}", missed.stderr);
}

/// The server never reads a clock, so no run can prove that the fault `clock` had an effect.
fn a_fault_without_effect_does_not_hide_a_fix() {
    let planted = Planted::new("crash-after-truncate");
    let steps = "{at: 0s, for: 1s, fault: {clock: {kinds: [jump]}}}, \
                 {at: 500ms, for: 500ms, fault: {failpoint-kill: {before: write, times: 1}}}";
    let failed = planted.run("failed", 1, steps);
    assert_eq!(failed.code, Some(1), "{}", failed.stderr);
    let faults = failed.json["runs"][0]["faults"].as_array().expect("a list");
    assert!(faults.iter().any(|f| f["kind"] == "clock" && f["effective"] == false), "{faults:?}");
    let replay = || {
        let mut replay = squall();
        replay.arg("replay").arg(only_run(&planted.path("failed"))).args(["--nearby", "10"]);
        finish(replay.arg("--store").arg(planted.path("replays")))
    };
    assert_eq!(replay().code, Some(1));

    let source = include_str!("server.c").replace(r#"is("sound-rename")"#, r#"is("crash-after-truncate")"#);
    std::fs::write(planted.path("fixed.c"), source).expect("a source file");
    let mut gcc = Command::new("gcc");
    gcc.args(["-O1", "-pthread", "-o", "server", "fixed.c"]).current_dir(planted.path(""));
    assert!(gcc.status().expect("the compiler starts").success());
    let fixed = replay();
    assert_eq!(fixed.code, Some(0), "{}", fixed.stderr);

    // There all programs differ, whether or not one was fixed.
    crate::support::move_to_another_machine(&only_run(&planted.path("failed")));
    let elsewhere = replay();
    assert_eq!(elsewhere.code, Some(2), "{}", elsewhere.stderr);
}

const PREEMPT: &str =
    "{at: 0s, for: 1400ms, fault: {threads: {modes: [preempt]}}, plan: {stall_seconds: 0.02}}";

/// Runs with preemptions, and returns the exit code and the hash.
fn preempted(planted: &Planted, seed: u64) -> (Option<i32>, String) {
    let done = planted.run("store", seed, PREEMPT);
    let run = &done.json["runs"][0];
    assert!(run["faults"][0]["evidence"]["preemptions"].as_u64() > Some(20), "{run}\n{}", done.stderr);
    (done.code, run["hash"].as_str().expect("a hash").to_owned())
}

/// About every second seed shows the race; which ones depends on the compiler and the C library.
fn preemption_shows_a_race_repeatably() {
    let planted = Planted::new("race-plain");
    let mut runs = (1..=20).map(|seed| (seed, preempted(&planted, seed)));
    let (seed, found) = runs.find(|(_, (code, _))| *code == Some(1)).expect("a seed shows the race");
    assert_eq!(preempted(&planted, seed), found);
}

/// The goroutines share one thread, and the race is behind thousands of instructions of libraries.
fn preemption_shows_a_race_between_goroutines() {
    let planted = Planted::new("go-race-plain");
    // Go switches goroutines only after 10 to 20 ms.
    let step = PREEMPT.replace("0.02", "0.05");
    assert!((1..=20).any(|seed| planted.run("store", seed, &step).code == Some(1)), "no seed shows the race");
}

/// A thread that is preempted while it holds a spin lock makes the others spin without system calls.
fn a_spinning_thread_is_preempted_repeatably() {
    let planted = Planted::new("sound-spin-lock");
    let first = preempted(&planted, 1);
    assert_eq!(first.0, Some(0));
    assert_eq!(preempted(&planted, 1), first);
}

fn a_hunt_finds(variant: &str) {
    let done = Planted::new(variant).hunt(RUNS_TO_A_BUG);
    assert!(done.code == Some(1) && done.stderr.contains("(counter)"), "{}", done.stderr);
}

fn a_hunt_spares(variant: &str) {
    let done = Planted::new(variant).hunt(RUNS_WITHOUT_ALARM);
    assert_eq!(done.code, Some(0), "{}", done.stderr);
}
