//! What a campaign and a description say is what runs, and what happened reaches the user.

use std::path::Path;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

use crate::support::{Done, finish, only_run, squall, wait_until};

/// Hands out the same id every time, so that every run has an anomaly to shrink.
const CLIENT: &str = r#"
import json, sys
for line in sys.stdin:
    ask = json.loads(line)
    if ask["type"] == "hello":
        print(json.dumps({"type": "hello", "protocol": 1, "supports": ["ids.generate"]}), flush=True)
    elif ask["type"] != "close":
        print(json.dumps({"type": "ok", "value": 1, "process": ask["process"], "id": ask["id"]}), flush=True)
"#;
const IDLE: &str = "programs: {name: server, command: [sleep, '900']}\n";

/// A folder with a description and a campaign that have these keys.
fn project(description: &str, campaign: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let description = format!(
        "name: ids\nsupports: [ids.generate]\nclient: {{command: [python3, -S, client.py]}}\n\
         ready: {{command: 'true'}}\n{description}"
    );
    let campaign = format!(
        "seed: 2\nconcurrency: 1\nrate: 50\nwarm_up: 0s\ntime_limit: 1s\ntargets: [./ids.yaml]\n\
         workloads: [unique-ids]\n{campaign}"
    );
    for (name, text) in [("ids.yaml", &*description), ("c.yaml", &campaign), ("client.py", CLIENT)] {
        std::fs::write(dir.path().join(name), text).expect("own file");
    }
    dir
}

fn command(dir: &Path, args: &[&str]) -> Done {
    finish(squall().current_dir(dir).env("TMPDIR", dir).args(args).args(["--format", "json"]))
}

pub fn steps_hit_their_victims_or_are_reported() {
    let schedule = "nodes: 3\nschedule:
  - {at: 0s, every: 100ms, for: 20ms, fault: pause, plan: {nodes: [1]}}
  - {after: {log: never logged}, for: 20ms, fault: pause}
  - {at: 1min, for: 20ms, fault: pause}";
    let dir = project(&format!("{IDLE}leader: {{command: 'test {{name}} = n3'}}"), schedule);
    let done = command(dir.path(), &["run", "c.yaml", "--provider", "simulated"]);
    let faults = done.json["runs"][0]["faults"].as_array().expect("faults");
    assert!(faults.len() > 5 && faults.iter().all(|f| f["nodes"] == serde_json::json!(["n2"])), "{faults:?}");
    for warning in
        ["step 2 of the schedule (`pause`) never ran: no node logged `never logged`", "step 3 of the"]
    {
        assert!(done.stderr.contains(warning), "{}", done.stderr);
    }
    assert!(!done.stderr.contains("step 1 of"), "{}", done.stderr);
}

fn a_log_is_kept(provider: &str) {
    let script = "echo one; echo two > /dev/stderr; ln -s /dev/stdout link; echo three > link; \
                  echo old > own; echo new > own; cat own; exec sleep 900";
    let dir = project(&format!("programs: {{name: server, command: '{script}'}}"), "nodes: 1");
    let done = command(dir.path(), &["run", "c.yaml", "--provider", provider]);
    let log = std::fs::read_to_string(only_run(&dir.path().join("store")).join("nodes/n1/server.log"));
    assert_eq!(log.expect("a log"), "one\ntwo\nthree\nnew\n", "{}", done.stderr);
}

pub fn a_local_node_cannot_erase_its_log() {
    a_log_is_kept("local");
}

pub fn a_simulated_node_cannot_erase_its_log() {
    a_log_is_kept("simulated");
    let description = "logs: own.txt\ntrouble: BAD\nprograms: {name: server, command: \
                       'if [ -e own.txt ]; then echo good > own.txt; else echo BAD > own.txt; fi; exec sleep 900'}";
    let dir = project(description, "nodes: 1\nschedule: {at: 500ms, for: 10ms, fault: kill}");
    let done = command(dir.path(), &["run", "c.yaml", "--provider", "simulated"]);
    assert!(done.json["runs"][0]["checks"].to_string().contains("BAD"), "{}", done.stderr);
}

pub fn a_failed_setup_is_quoted_whole() {
    let dir = project(
        &format!("{IDLE}setup: {{command: 'seq 5000; echo no licence >&2; echo see above; false'}}"),
        "",
    );
    let done = command(dir.path(), &["run", "c.yaml", "--provider", "simulated"]);
    assert_eq!(done.code, Some(255), "{}", done.stderr);
    assert!(done.stderr.contains("exit code 1:\n    1\n    2\n"), "{}", done.stderr);
    assert!(done.stderr.contains("    5000\n    see above\n    no licence\n"), "{}", done.stderr);
}

pub fn stored_runs_work_from_any_folder() {
    let programs =
        "programs: [{name: a, command: [sleep, '900']}, {name: b, on: [n2], command: [sleep, '900']}]";
    let dir = project(programs, "nodes: 3\nprovider: simulated");
    assert_eq!(command(dir.path(), &["run", "c.yaml"]).code, Some(1));
    let run = only_run(&dir.path().join("store")).canonicalize().expect("a run");
    let (elsewhere, run) = (tempfile::tempdir().expect("a folder"), run.to_str().expect("plain text"));
    let replayed = command(elsewhere.path(), &["replay", run]);
    assert_eq!(replayed.json["again"], 1, "{}", replayed.stderr);
    let shrunk = command(elsewhere.path(), &["shrink", run, "--times", "1"]);
    assert_eq!(shrunk.json["nodes"], 3, "one node lacks the program `b`: {}", shrunk.stderr);
    let smallest = command(elsewhere.path(), &["run", &format!("{run}/smallest.yaml"), "--check"]);
    assert_eq!(smallest.code, Some(0), "{}", smallest.stderr);

    let description = dir.path().join("ids.yaml");
    let text = std::fs::read_to_string(&description).expect("own file");
    std::fs::write(description, text + "\nsetup: {command: 'seq 41 42; false'}").expect("own file");
    let broken = command(elsewhere.path(), &["shrink", run, "--times", "1"]);
    assert!(broken.code == Some(255) && broken.stderr.contains("41\n    42"), "{}", broken.stderr);
}

pub fn the_doctor_takes_nodes_and_keeps_its_logs() {
    let programs = "programs: [{name: a, command: [sleep, '900']}, \
                    {name: b, on: [n4], command: 'echo up; until [ -e asked ]; do sleep 0.1; done; echo bye; exit 7'}]\n\
                    healed: {command: 'touch asked; false'}\nsetup: {files: {own.txt: hello}}\nlogs: own.txt";
    let dir = project(programs, "");
    let refused = command(dir.path(), &["doctor", "ids.yaml"]);
    assert!(refused.code == Some(254) && refused.stderr.contains("--nodes 4"), "{}", refused.stderr);
    // The program that exits spares the test the wait for the `healed` probe of its node.
    let done = command(dir.path(), &["doctor", "ids.yaml", "--nodes", "4"]);
    let problems = done.json["problems"].to_string();
    assert_eq!((done.code, done.json["nodes"].as_u64()), (Some(1), Some(4)), "{}", done.json);
    assert!(
        problems.contains("exit code 7\\n    up\\n    bye") && problems.contains("never healed"),
        "{problems}"
    );
    let logs = Path::new(done.json["logs"].as_str().expect("a folder"));
    assert_eq!(std::fs::read_to_string(logs.join("nodes/n4/b.log")).expect("a log"), "up\nbye\n");
    assert_eq!(std::fs::read_to_string(logs.join("nodes/n4/own.log")).expect("a log"), "hello");
    assert!(!logs.join("nodes/n4/data").exists());
}

pub fn an_interrupted_shrink_draws_no_conclusion() {
    let dir = project(IDLE, "nodes: 1\nprovider: simulated");
    let hunted = command(dir.path(), &["hunt", "c.yaml", "--seeds", "1", "--no-shrink"]);
    let name = hunted.json["run"]["name"].as_str().expect("a failure");
    let run = only_run(&dir.path().join("store")).canonicalize().expect("a run");
    // From now on the target passes, and takes long enough to be interrupted.
    std::fs::write(dir.path().join("client.py"), CLIENT.replace(r#""value": 1"#, r#""value": ask["id"]"#))
        .expect("own file");
    let resumed = command(dir.path(), &["hunt", "c.yaml", "--seeds", "1", "--resume", "--no-shrink"]);
    assert!(resumed.stderr.contains(name) && !resumed.stderr.contains("nothing found"), "{}", resumed.stderr);

    let mut shrink = squall();
    shrink.current_dir(dir.path()).arg("shrink").arg(run).args(["--times", "100"]).stderr(Stdio::piped());
    let shrink = shrink.spawn().expect("it can be started");
    wait_until("shrinking has begun", || dir.path().join("store/shrink").exists());
    kill(Pid::from_raw(shrink.id() as i32), Signal::SIGINT).expect("it runs");
    let output = shrink.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("shrinking was interrupted") && !said.contains("did not come again"), "{said}");
    assert_eq!(output.status.code(), Some(130));
}
