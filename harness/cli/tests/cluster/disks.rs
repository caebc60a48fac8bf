//! What each kind of flush saves, on both providers and in crash states.
//!
//! The expected results are those of ext4 and XFS: `.ci/disk-model.py` finds the same with random sequences.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};
use squall_cluster::Capability::Disk;
use squall_testing::Test;
use tempfile::TempDir;

use crate::documented::root;
use crate::needs::{can, clusters, python};
use crate::support::{Done, finish, only_run, run};

pub fn tests() -> Vec<Test> {
    let with_cc = |name, run: fn()| Test::new(name, run).needs_program("cc", "gcc");
    vec![
        with_cc("flushes_save_what_linux_saves_in_a_simulation", || on_provider("simulated")),
        clusters("flushes_save_what_linux_saves_on_local", || on_provider("local"))
            .needs_program("cc", "gcc")
            .needs(can(Disk)),
        with_cc("flushes_save_what_linux_saves_in_crash_states", in_crash_states),
        clusters("a_flushed_mapping_warns_on_local", flushed_mapping).needs(python).needs(can(Disk)),
        clusters("an_undone_cut_within_a_page_warns_on_local", undone_cut).needs(python).needs(can(Disk)),
        Test::new("a_failed_flush_keeps_the_offsets_in_a_simulation", || failed_flush("simulated"))
            .needs(python),
        clusters("a_failed_flush_keeps_the_offsets_on_local", || failed_flush("local"))
            .needs(python)
            .needs(can(Disk)),
        Test::new("too_many_unflushed_files_warn_in_a_simulation", || many_files("simulated")).needs(python),
        clusters("too_many_unflushed_files_warn_on_local", || many_files("local"))
            .needs(python)
            .needs(can(Disk))
            .nightly(),
    ]
}

/// The durable file `d/a`, with two pages of ones, beside the empty folder `e`. The fields of a call are its verb, file,
/// offset and length in halves of a page, value, and two paths.
const BASE: &str =
    "mkdir 0 0 0 0 d -; mkdir 0 0 0 0 e -; create 0 0 0 0 d/a -; write 0 0 4 1 - -; fsync 0 0 0 0 - -;";
const RENAME: &str = "rename 0 0 0 0 d/a d/b;";
const OLD: &str = "d/a:0:4:1:1:1:1";
const RENAMED: &str = "d/b:0:4:1:1:1:1";

/// Calls, and the files that a power loss leaves: name, number, length and values.
const CASES: [(&[&str], &str); 15] = [
    (&["write 0 1 3 2 - -; O_DSYNC 0 0 1 3 - -;"], "d/a:0:4:3:2:1:1"),
    (&["write 0 4 2 2 - -; O_SYNC 0 6 2 3 - -;"], "d/a:0:8:1:1:1:1:0:0:3:3"),
    (&["sendfile 0 0 2 2 - -; RWF_DSYNC 0 2 2 3 - -;"], "d/a:0:4:1:1:3:3"),
    (&[RENAME, "fsync-folder 0 0 0 0 d -;"], RENAMED),
    (&[RENAME, "fsync-folder 0 0 0 0 e -;"], OLD),
    (&[RENAME, "fsync 0 0 0 0 - -;"], RENAMED),
    (&[RENAME, "fdatasync 0 0 0 0 - -;"], OLD),
    (&[RENAME, "fdatasync 0 0 0 0 - -; fsync-folder 0 0 0 0 e -;"], RENAMED),
    (&["create 1 0 0 0 e/n -; write 0 0 2 2 - -; fsync 0 0 0 0 - -;"], "d/a:0:4:2:2:1:1"),
    (
        &["write 0 0 4 2 - -; ftruncate 0 2 0 0 - -; create 1 0 0 0 n -; fsync 1 0 0 0 - -;"],
        "d/a:0:2:1:1 n:1:0",
    ),
    (
        &["ftruncate 0 6 0 0 - -; fsync 0 0 0 0 - -;", RENAME, "write 0 4 2 2 - -; fdatasync 0 0 0 0 - -;"],
        "d/b:0:6:1:1:1:1:2:2",
    ),
    (
        &[
            "link 0 0 0 0 d/a e/b; unlink 0 0 0 0 d/a -; write 0 0 2 2 - -; fsync 0 0 0 0 - -; write 0 2 2 3 - -;",
        ],
        "e/b:0:4:2:2:1:1",
    ),
    (&["create 1 0 0 0 e/n -; rename 0 0 0 0 e f; fdatasync 1 0 0 0 - -;"], "d/a:0:4:1:1:1:1 f/n:1:0"),
    (&["write 0 4 2 2 - -;", RENAME, "ftruncate 0 4 0 0 - -; fdatasync 0 0 0 0 - -;"], OLD),
    // FUSE is not told the range of `msync`, so `local` leaves this one out.
    (&["write 0 0 2 2 - -; msync 0 2 2 3 - -;"], "d/a:0:4:1:1:3:3"),
];

/// A folder with the program `calls`, and a file with the first cases.
fn prepared(cases: usize) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let built = Command::new("cc")
        .arg("-o")
        .arg(dir.path().join("calls"))
        .arg(root().join(".ci/disk-calls.c"))
        .status();
    assert!(built.expect("cc starts").success());
    let line =
        |(number, (calls, _)): (usize, &(&[&str], &str))| format!("{number} {BASE}{}\n", calls.concat());
    let lines: String = CASES[..cases].iter().enumerate().map(line).collect();
    std::fs::write(dir.path().join("sequences"), lines).expect("own folder");
    dir
}

/// Asserts that the program has printed the expected files of each case, and nothing else.
fn assert_left(printed: &str, cases: usize) {
    assert!(!printed.contains("failed"), "{printed}");
    for (number, (calls, expected)) in CASES[..cases].iter().enumerate() {
        let files = |line: &str| {
            let words = line.strip_prefix(&format!("left {number} "))?.split(' ');
            Some(Vec::from_iter(words.filter(|word| word.contains(':')).collect::<BTreeSet<_>>()).join(" "))
        };
        let left: BTreeSet<String> = printed.lines().filter_map(files).collect();
        assert_eq!(Vec::from_iter(left), [*expected], "{calls:?}");
    }
}

/// Runs a program that listens on port 7000 when it is ready, and cuts the power of all nodes once.
fn cut_power(dir: &Path, provider: &str, nodes: usize, command: Json) -> Done {
    let target = json!({
        "name": "files", "ports": {"ready": 7000}, "ready": {"port": "ready"},
        "programs": [{"name": "files", "command": command}],
    });
    let campaign = json!({
        "targets": ["./target.yaml"], "provider": provider, "nodes": nodes, "seed": 1, "warm_up": "0s", "time_limit": "300ms",
        "schedule": [{"at": "100ms", "for": "100ms", "fault": {"power-loss": {"targets": ["all"]}}}],
    });
    std::fs::write(dir.join("target.yaml"), target.to_string()).expect("own folder");
    std::fs::write(dir.join("campaign.yaml"), campaign.to_string()).expect("own folder");
    let done = finish(run(&dir.join("store"), &[]).arg(dir.join("campaign.yaml")));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    done
}

fn on_provider(provider: &str) {
    let cases = CASES.len() - usize::from(provider == "local");
    let dir = prepared(cases);
    cut_power(
        dir.path(),
        provider,
        cases,
        json!(["{dir}/calls", "serve", "{dir}/sequences", cases.to_string()]),
    );
    let run = only_run(&dir.path().join("store"));
    let log = |node| std::fs::read_to_string(run.join(format!("nodes/n{node}/files.log"))).expect("a log");
    assert_left(&(1..=cases).map(log).collect::<String>(), cases);
}

fn in_crash_states() {
    let dir = prepared(CASES.len());
    let test = json!({
        "write": ["{dir}/calls", "write", "{dir}/sequences"], "verify": ["{dir}/calls", "verify", "/srv/states"],
        "crashes": "power-loss",
    });
    std::fs::write(dir.path().join("target.yaml"), json!({"name": "files", "test": test}).to_string())
        .expect("own folder");
    let done = finish(run(&dir.path().join("store"), &["--seed", "1"]).arg(dir.path().join("target.yaml")));
    // This `verify` only prints.
    assert_eq!(done.code, Some(2), "{}", done.stderr);
    let nodes = std::fs::read_dir(only_run(&dir.path().join("store")).join("nodes")).expect("the nodes");
    let states =
        |node: std::fs::DirEntry| std::fs::read_to_string(node.path().join("written/srv/states")).ok();
    assert_left(&nodes.flatten().filter_map(states).collect::<String>(), CASES.len());
}

fn flushed_mapping() {
    for (flush, warns) in [("os.fsync(file)", false), ("mapping.flush(0, 4096)", true)] {
        let script = format!(
            "import mmap, os, socket\nfile = os.open('data', os.O_RDWR | os.O_CREAT)\nos.ftruncate(file, 8192)\n\
             mapping = mmap.mmap(file, 8192)\nmapping[0] = 1\n{flush}\n\
             s = socket.create_server(('', 7000))\nwhile True: s.accept()"
        );
        let dir = tempfile::tempdir().expect("a folder");
        let done = cut_power(dir.path(), "local", 1, json!(["python3", "-S", "-c", script]));
        assert_eq!(done.stderr.contains("not tested: the ranges of `msync`"), warns, "{}", done.stderr);
    }
}

fn undone_cut() {
    for (size, warns) in [(4096, false), (100, true)] {
        let script = format!(
            "import os, socket\nfile = os.open('data', os.O_RDWR | os.O_CREAT)\nos.write(file, b'x' * 8192)\n\
             os.fsync(file)\nos.ftruncate(file, {size})\n\
             s = socket.create_server(('', 7000))\nwhile True: s.accept()"
        );
        let dir = tempfile::tempdir().expect("a folder");
        let done = cut_power(dir.path(), "local", 1, json!(["python3", "-S", "-c", script]));
        assert_eq!(done.stderr.contains("the page in which the file was cut"), warns, "{}", done.stderr);
    }
}

fn failed_flush(provider: &str) {
    const WRITER: &str = "import os, time
to, source = os.open('log', os.O_WRONLY | os.O_CREAT | os.O_DSYNC), os.open('source', os.O_RDWR | os.O_CREAT)
os.ftruncate(source, 1 << 20)
offsets = lambda: [os.lseek(it, 0, os.SEEK_CUR) for it in (to, source)]
calls = {
    'write': [to, b'x'], 'writev': [to, [b'x', b'y']], 'pwrite': [to, b'x', 0], 'sendfile': [to, source, None, 3],
    'copy_file_range': [source, to, 3],
}
while not time.sleep(0.05):
    for name, arguments in calls.items():
        before = offsets()
        try: getattr(os, name)(*arguments)
        except OSError: print(name, 'kept' if offsets() == before else 'moved', flush=True)";
    // Portable builds of Python lack `copy_file_range`.
    let project = crate::scripted::Scripted::new("exec /usr/bin/python3 -S $here/writer.py", "");
    project.write("writer.py", WRITER);
    let error = "{disk-error: {calls: [fsync], share: 0.5}}";
    project.write(
        "campaign.yaml",
        format!("targets: [target.yaml]\nschedule: [{{at: 500ms, for: 3s, fault: {error}}}]"),
    );
    project.ends_with(
        0,
        &format!("run campaign.yaml --provider {provider} --nodes 1 --seed 1 --warm-up 0s --time-limit 4s"),
    );
    let log = std::fs::read_to_string(format!("{}/nodes/n1/app.log", project.latest())).expect("a log");
    assert!(log.contains("writev kept") && !log.contains("moved"), "{log}");
}

fn many_files(provider: &str) {
    for (files, warns) in [(50, false), (4200, true)] {
        let script = format!(
            "import os, socket\nif not os.path.exists('/tmp/done'):\n    os.mkdir('/tmp/done')\n    \
             for n in range({files}): open(str(n), 'w').write('x')\n\
             s = socket.create_server(('', 7000))\nwhile True: s.accept()"
        );
        let dir = tempfile::tempdir().expect("a folder");
        let done = cut_power(dir.path(), provider, 1, json!(["python3", "-S", "-c", script]));
        assert_eq!(done.stderr.contains("remembers at most 4096 files"), warns, "{}", done.stderr);
    }
}
