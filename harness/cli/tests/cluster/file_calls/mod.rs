//! Calls on a faulty disk return what they return on Linux.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use squall_cluster::Capability::Disk;
use squall_testing::Test;

use crate::needs::{can, clusters, python, root};
use crate::scripted::{RUN, Scripted};

const IDLE: &str = "{at: 10ms, for: 900ms, fault: slow-disk}";

/// What `full.py` prints on ext4.
const FULL: [&str; 13] = [
    "append: ENOSPC",
    "overwrite: 65536",
    "overwrite and append: 65536",
    "extend: None",
    "write into a hole: ENOSPC",
    "write into a punched hole: ENOSPC",
    "write into a mapped page: 4096",
    "reserve: ENOSPC",
    "reserve a hole: ENOSPC",
    "append to reserved: 4096",
    "removed: ENOSPC",
    "free blocks: 0",
    "free blocks of a file: 0",
];

pub fn tests() -> Vec<Test> {
    let local = |name, run: fn()| clusters(name, run).needs(can(Disk));
    let tests = [
        Test::new("file_calls_agree_with_linux_in_a_simulation", || sequences("simulated", 150)),
        local("file_calls_agree_with_linux_on_local", || sequences("local", 100)),
        Test::new("file_calls_of_2000_sequences_agree_in_a_simulation", || sequences("simulated", 2000))
            .nightly(),
        local("file_calls_of_2000_sequences_agree_on_local", || sequences("local", 2000)).nightly(),
        Test::new("file_calls_meet_a_full_disk_in_a_simulation", || full("simulated")),
        local("file_calls_meet_a_full_disk_on_local", || full("local")),
        Test::new("file_calls_meet_a_full_ext4", full_ext4)
            .needs(root)
            .needs_program("mkfs.ext4", "e2fsprogs")
            .nightly(),
        Test::new("file_calls_that_a_simulation_refuses_are_named", refused),
        Test::new("file_calls_of_a_single_node_get_each_disk_error_once", single_victim),
        local("file_calls_read_whole_files_while_they_are_replaced", races),
        Test::new("file_calls_of_unusual_stores_survive_crash_states", stores_in_crash_states).nightly(),
        Test::new("file_calls_report_a_failed_flush_through_each_descriptor", ignored_errors).nightly(),
        Test::new("file_calls_of_a_set_up_are_kept_in_crash_states", kept),
        Test::new("file_calls_that_fail_are_followed_up_to_a_late_removal", late_removal).nightly(),
        Test::new("file_calls_of_unusual_stores_survive_in_a_simulation", || {
            stores("simulated", &["unnamed", "punched", "cleared", "adjacent"])
        }),
        local("file_calls_of_unusual_stores_survive_on_local", || {
            stores("local", &["unnamed", "punched", "cleared", "synced", "adjacent"])
        })
        .nightly(),
    ];
    tests.into_iter().map(|test| test.needs(python)).collect()
}

fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/file_calls").join(name)
}

/// A system that runs one of these programs, and is ready once `done` exists.
fn project(program: &str, script: &str, done: &str) -> Scripted {
    let project = Scripted::new(script, "");
    project.write(program, std::fs::read(source(program)).expect("the program"));
    let target = json!({
        "name": "app", "programs": [{"name": "app", "command": ["sh", "{dir}/app.sh"]}],
        "ready": {"command": ["test", "-e", done]},
    });
    project.write("target.yaml", target.to_string());
    project
}

/// Requires a valid run, and returns the results that the node has printed.
fn run(project: &Scripted, provider: &str, steps: &str, time: &str) -> Vec<String> {
    project.write(
        "campaign.yaml",
        format!("{{targets: [target.yaml], nodes: 1, seed: 1, ready_limit: 300s, schedule: [{steps}]}}"),
    );
    project
        .ends_with(0, &format!("run campaign.yaml --provider {provider} --warm-up 0s --time-limit {time}"));
    results(&std::fs::read(Path::new(&project.latest()).join("nodes/n1/app.log")).expect("the log"))
}

fn results(output: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(output)
        .lines()
        .filter_map(|line| Some(line.strip_prefix("call ")?.to_owned()))
        .collect()
}

/// The program's end is followed by writes, for the fault to have an effect.
fn once(provider: &str, program: &str, arguments: &str) -> Vec<String> {
    let script =
        format!("python3 -S $here/{program} {arguments}; touch done; while sleep 0.05; do echo > done; done");
    run(&project(program, &script, "{data}/done"), provider, IDLE, "1s")
}

fn sequences(provider: &str, count: usize) {
    let folder = tempfile::tempdir().expect("a folder");
    let mut native = Command::new("python3");
    let arguments = format!("1 {count} {}", if provider == "local" { "attributes" } else { "" });
    native.arg(source("sequences.py")).args(arguments.split_whitespace()).current_dir(folder.path());
    let linux = results(&native.output().expect("python3 starts").stdout);
    let faulty = once(provider, "sequences.py", &arguments);
    assert_eq!((faulty.len(), linux.len()), (40 * count, 40 * count));
    faulty.iter().zip(&linux).for_each(|(faulty, linux)| assert_eq!(faulty, linux));
}

fn refused() {
    for (name, is_named) in [("user.sum", true), ("system.posix_acl_access", false)] {
        let project = Scripted::new("", "");
        let script = format!("import os, time; time.sleep(0.5); os.setxattr('.', '{name}', b'')");
        let role = json!({"command": ["python3", "-S", "-c", script], "ready": {"command": ["true"]}});
        project.write("target.yaml", json!({"name": "app", "roles": {"blobs": role}}).to_string());
        let said = project.ends_with(if is_named { 2 } else { 1 }, RUN).stderr;
        let named = said.lines().find(|line| line.contains("not simulated: setxattr"));
        assert_eq!(named.map(|line| line.contains(" on blobs at ")), is_named.then_some(true), "{said}");
    }
}

/// A node whose disk is faulty already is within the bound, and so is a role's only node.
fn single_victim() {
    let project = Scripted::new("while sleep 0.05; do echo > file; done", "");
    project.write(
        "campaign.yaml",
        "{targets: [target.yaml], schedule: [{at: 0s, for: 900ms, fault: disk-full}, {at: 400ms, for: 200ms, fault: {disk-error: {share: 1}}}]}",
    );
    project.ends_with(
        0,
        "run campaign.yaml --provider simulated --nodes 1 --seed 1 --warm-up 0s --time-limit 1s",
    );
    let mut export = crate::support::squall();
    let log =
        export.args(["export", &project.latest(), "--to", "jsonl"]).output().expect("squall starts").stdout;
    let log = String::from_utf8_lossy(&log);
    assert!(log.contains("disk errors on n1") && !log.contains("n1, n1"), "{log}");
}

fn races() {
    assert_eq!(once("local", "races.py", ""), ["results: [] 0"]);
}

fn full(provider: &str) {
    let project = project("full.py", "python3 -S $here/full.py", "{data}/done");
    assert_eq!(run(&project, provider, "{at: 10ms, for: 3s, fault: disk-full}", "4s"), FULL);
}

fn full_ext4() {
    let folder = tempfile::tempdir().expect("a folder");
    let script = "truncate -s 32M image && mkfs.ext4 -q -b 4096 image && mkdir disk && mount -o loop image disk && cd disk && python3 \"$0\" fill";
    let mut mounted = Command::new("unshare");
    mounted.args(["-m", "sh", "-c", script]).arg(source("full.py")).current_dir(folder.path());
    let done = mounted.output().expect("unshare starts");
    assert_eq!(results(&done.stdout), FULL, "{}", String::from_utf8_lossy(&done.stderr));
}

fn stores(provider: &str, kinds: &[&str]) {
    for kind in kinds {
        let script = format!("rm -f /tmp/done; exec python3 -S $here/stores.py {kind} serve");
        let steps = (1..=4)
            .map(|at| format!("{{at: {at}s, for: 10ms, fault: {}}}", ["torn-write", "power-loss"][at % 2]));
        run(&project("stores.py", &script, "/tmp/done"), provider, &Vec::from_iter(steps).join(", "), "5s");
    }
}

fn stores_in_crash_states() {
    for (kind, crash) in
        [("unnamed", "power-loss"), ("cleared", "power-loss"), ("adjacent", "power-loss"), ("sealed", "kill")]
    {
        crash_states("stores.py", kind, &[crash], 0);
    }
    crash_states("stores.py", "hasty", &["kill"], 1);
    crash_states("stores.py", "unsealing", &["kill", "second-crash"], 1);
    crash_states("stores.py", "retrying", &["disk-error", "power-loss"], 1);
}

fn ignored_errors() {
    for (kind, code) in [("doubting", 0), ("doubting_all", 0), ("reopening", 1)] {
        crash_states("stores.py", kind, &["disk-error", "power-loss"], code);
    }
}

fn kept() {
    let project = project("kept.py", "", "");
    let command = |action| json!(["python3", "-S", "{dir}/kept.py", action]);
    let test = json!({"write": command("write"), "verify": command("verify"), "crashes": ["kill", "second-crash", "disk-error"], "outage": "in reserved"});
    project.write(
        "target.yaml",
        json!({"name": "store", "setup": [{"command": command("setup")}], "test": test}).to_string(),
    );
    project.ends_with(0, "run target.yaml --seed 1");
}

fn late_removal() {
    for crash in ["kill", "power-loss"] {
        crash_states("checkpoint.py", "careless", &["disk-error", crash], 1);
    }
    crash_states("checkpoint.py", "careful", &["disk-error", "kill"], 0);
    let said = crash_states("checkpoint.py", "careless", &["disk-error"], 0);
    assert!(said.contains("not tested: a crash after a disk error"), "{said}");
}

#[track_caller]
fn crash_states(program: &str, kind: &str, crashes: &[&str], code: i32) -> String {
    let project = project(program, "", "");
    let command = |action| json!(["python3", "-S", format!("{{dir}}/{program}"), kind, action]);
    let test = json!({"write": command("write"), "verify": command("verify"), "crashes": crashes});
    project.write("target.yaml", json!({"name": "store", "test": test}).to_string());
    project.ends_with(code, "run target.yaml --seed 1").stderr
}
