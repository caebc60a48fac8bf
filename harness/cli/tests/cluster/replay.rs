//! From a simulated failure to a verified fix: branches, nearby runs, traces and the debugger.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod surroundings;

use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value as Json, json};
use squall_testing::Test;

use crate::support::{Done, finish, only_run, squall};

pub fn tests() -> Vec<Test> {
    let tests = [
        // Its samples of nearby runs depend on the build, and about one build in a hundred draws too few failures.
        Test::new("a_fix_is_told_from_a_moved_schedule", a_fix_is_told_from_a_moved_schedule).nightly(),
        Test::new("a_branch_changes_nothing_before_its_time", a_branch_changes_nothing_before_its_time),
        Test::new("a_seed_gives_one_simulated_maelstrom_test", a_seed_gives_one_simulated_maelstrom_test),
        Test::new("a_failure_repeats_in_a_moved_project", a_failure_repeats_in_a_moved_project),
        Test::new("gdb_stops_a_node_without_changing_the_run", gdb_stops_a_node_without_changing_the_run)
            .needs_program("gdb", "gdb")
            .needs(may_attach),
    ];
    tests.into_iter().chain(surroundings::tests()).map(|test| test.needs_program("cc", "gcc")).collect()
}

/// With Yama's restrictions, only root may attach to a process that it has not started.
fn may_attach() -> Option<String> {
    let scope = std::fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope");
    if scope.is_ok_and(|scope| scope.trim() != "0") { crate::needs::root() } else { None }
}

/// A folder with the node of `replay/ids.c` and a store.
struct Project(tempfile::TempDir);

impl Project {
    fn new() -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        std::fs::write(project.0.path().join("ids.c"), include_str!("replay/ids.c")).unwrap();
        project.build(&[]);
        project
    }

    fn build(&self, flags: &[&str]) {
        let built = Command::new("cc")
            .args(["-g", "-w", "-o", "ids", "ids.c"])
            .args(flags)
            .current_dir(self.0.path())
            .status();
        assert!(built.unwrap().success());
    }

    fn squall(&self, args: &[&str]) -> Command {
        let mut command = squall();
        command.current_dir(self.0.path()).args(args).args(["--format", "json"]);
        command
    }

    /// The folder of the first run that fails.
    fn failure(&self) -> PathBuf {
        let test =
            "maelstrom test --simulated -w unique-ids --bin ids --node-count 1 --rate 1000 --time-limit 40ms";
        let test: Vec<&str> = test.split(' ').collect();
        let code = |seed: u32| finish(self.squall(&test).args(["--seed", &seed.to_string()])).code;
        assert!((1..40).any(|seed| code(seed) == Some(1)), "no seed fails");
        only_run(&self.0.path().join("store")).canonicalize().unwrap()
    }

    fn replay(&self, run: &Path, flags: &[&str]) -> Done {
        finish(self.squall(&["replay"]).arg(run).args(flags))
    }
}

#[track_caller]
fn concludes(done: &Done, code: i32, conclusion: &str, words: &str) {
    assert_eq!((done.code, &done.json["conclusion"]), (Some(code), &json!(conclusion)), "{}", done.stderr);
    assert!(done.stderr.contains(words), "{}", done.stderr);
}

/// The lines of the trace that a replay has written, each with its time in seconds.
fn trace(done: &Done, project: &Project) -> Vec<(f64, String)> {
    let file = project.0.path().join(done.json["trace"].as_str().expect("a trace"));
    let timed = |line: &str| (line.split(' ').nth(2).unwrap().parse().unwrap(), line.to_owned());
    std::fs::read_to_string(file).unwrap().lines().map(timed).collect()
}

fn a_fix_is_told_from_a_moved_schedule() {
    let project = Project::new();
    let run = project.failure();
    project.build(&["-DFIXED"]);
    concludes(&project.replay(&run, &["--nearby", "2"]), 2, "cannot-tell", "not known how often");

    project.build(&[]);
    let measured = project.replay(&run, &["--nearby", "20", "--trace", "n0"]);
    concludes(&measured, 1, "still-fails", "became inevitable");
    assert_eq!((&measured.json["same"], &measured.json["changed"]), (&json!(1), &json!([])));
    // The node's own log says when the first mistake was made.
    let (mistake, _) = *trace(&measured, &project).iter().find(|(_, line)| line.contains("forgot")).unwrap();
    let seconds = |name: &str| measured.json["before"]["inevitable"][name].as_f64().unwrap() / 1e9;
    let (avoidable, certain) = (seconds("avoidable_nanos"), seconds("certain_nanos"));
    assert!(avoidable <= mistake && mistake - 1e-4 <= certain, "{avoidable} {mistake} {certain}");
    assert!(std::fs::read_to_string(run.join("report.html")).unwrap().contains("became inevitable"));

    project.build(&["-DLOG"]);
    let logged = project.replay(&run, &[]);
    concludes(&logged, 1, "still-fails", "ids changed");
    assert_eq!(logged.json["again"], 1, "a log line must not move the schedule: {}", logged.stderr);

    let hidden = (1..20).map(|shift| {
        project.build(&[&format!("-DSHIFT={}", shift * 50)]);
        project.replay(&run, &[])
    });
    let hidden = hidden.into_iter().find(|done| done.json["again"] == 0).expect("a build that hides the bug");
    concludes(&hidden, 1, "still-fails", "the same anomaly within");

    project.build(&["-DFIXED", "-DCHATTY"]);
    concludes(&project.replay(&run, &["--nearby", "1"]), 1, "fails-differently", "may still be there");

    project.build(&["-DFIXED"]);
    concludes(&project.replay(&run, &["--nearby", "1"]), 2, "cannot-tell", "may be chance");
    concludes(&project.replay(&run, &["--nearby", "40"]), 0, "gone", "0 of 40 nearby runs fail");
}

fn a_branch_changes_nothing_before_its_time() {
    let project = Project::new();
    let calls = |branches: &str| {
        let provider = format!("{{simulated: {{branches: [{branches}]}}}}");
        let mut run = project.squall(&["run", "--target", "{maelstrom: {bin: ids}}"]);
        run.args(
            "-w unique-ids -n 1 --rate 500 --seed 1 --faults none --warm-up 0s --time-limit 100ms".split(' '),
        );
        let hash = finish(run.args(["--provider", &provider])).json["runs"][0]["hash"].clone();
        let replayed = project.replay(&only_run(&project.0.path().join("store")), &["--trace", "n0"]);
        assert_eq!(replayed.json["same"], 1, "{}", replayed.stderr);
        (hash, trace(&replayed, &project))
    };
    let (plain, branched) = (calls(""), calls("{at: 50ms, seed: 7}"));
    assert_eq!(calls("{at: 1h, seed: 7}").0, plain.0);
    let ((parted, _), _) = plain.1.iter().zip(&branched.1).find(|(a, b)| a != b).expect("a difference");
    assert!((0.049..0.07).contains(parted), "{parted}");
}

fn a_seed_gives_one_simulated_maelstrom_test() {
    let project = Project::new();
    project.build(&["-DFIXED"]);
    let test = |flags: &str| {
        let all = format!(
            "maelstrom test --simulated -w unique-ids --bin ids --node-count 2 --rate 20 --time-limit 6 --seed 1 {flags}"
        );
        let done = finish(&mut project.squall(&all.split(' ').collect::<Vec<_>>()));
        assert_eq!(done.code, Some(0), "{}", done.stderr);
        done
    };
    let [first, second] =
        [(); 2].map(|()| test("--nemesis kill --nemesis-interval 1").json["runs"][0].clone());
    assert!(first["hash"].is_string() && first["hash"] == second["hash"], "{first}\n{second}");
    assert!(first["faults"].as_array().unwrap().iter().any(|fault| fault["effective"] == true), "{first}");
    let said = test("--log-net-send").stderr;
    assert!(said.contains(r#""node_ids":["n0","n1"]"#), "{said}");
}

/// A project with its store is copied from another machine, and replayed from a third folder.
fn a_failure_repeats_in_a_moved_project() {
    let project = Project::new();
    let run = project.failure();
    let (elsewhere, third) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (from, to) =
        (project.0.path().canonicalize().unwrap(), elsewhere.path().join("a folder with a longer name"));
    std::fs::rename(&from, &to).unwrap();
    let run = to.join(run.strip_prefix(&from).unwrap());
    let done = finish(squall().current_dir(third.path()).arg("replay").arg(&run).args(["--format", "json"]));
    concludes(&done, 1, "still-fails", "does not exist; using");
    assert_eq!((&done.json["again"], &done.json["changed"]), (&json!(1), &json!([])), "{}", done.stderr);
}

fn gdb_stops_a_node_without_changing_the_run() {
    let project = Project::new();
    let run = project.failure();
    let refused = project.replay(&run, &["--stop-at", "1ms", "--node", "n7"]);
    assert!(refused.code == Some(254) && refused.stderr.contains("its nodes are n0"), "{}", refused.stderr);
    let mut replay = project.squall(&["replay", "--stop-at-op", "1"]);
    let mut replay = replay.arg(&run).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut told = BufReader::new(replay.stderr.take().unwrap());
    let command =
        told.by_ref().lines().map(Result::unwrap).find(|line| line.contains("gdb -p")).expect("a command");
    let steps =
        format!("{command} -nx -batch -ex 'break generate' -ex continue -ex backtrace -ex detach 2>&1");
    let shown = Command::new("sh").args(["-c", &steps]).env("DEBUGINFOD_URLS", "").output().unwrap();
    let shown = String::from_utf8_lossy(&shown.stdout);
    if !shown.contains("generate () at ids.c") {
        replay.kill().unwrap();
    }
    let ended = replay.wait_with_output().unwrap();
    assert!(shown.contains("generate () at ids.c"), "{shown}");
    let summary: Json = serde_json::from_slice(&ended.stdout).unwrap();
    assert_eq!((&summary["same"], &summary["again"]), (&json!(1), &json!(1)));
}
