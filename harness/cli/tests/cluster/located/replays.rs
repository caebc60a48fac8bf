//! Replays that verify a fix, turn up the logs, or start a debugger.

use std::process::Stdio;

use squall_testing::Test;

use super::{BUILT, CC, POWER_LOSS, PYTHON, decisive, failed, line_of, source, story};
use crate::explained::{LOAD, command, project};
use crate::support::squall;

pub fn tests() -> [Test; 7] {
    [
        Test::new("a_longer_timeout_is_no_fix_of_an_expected_anomaly", a_longer_timeout_is_no_fix).nightly(),
        Test::new("a_default_delay_grows_before_a_fix_counts", a_default_delay_grows).nightly(),
        Test::new("a_fix_may_remove_the_call_of_a_failpoint", a_fix_may_remove_the_call).nightly(),
        Test::new("one_harsher_run_without_a_verdict_rules_out_a_fix", one_doubt_is_enough).nightly(),
        Test::new("a_few_retries_are_not_a_fix", retries_are_no_fix),
        Test::new("a_log_level_keeps_the_failure", a_log_level_keeps_the_failure),
        Test::new("one_command_opens_gdb_at_a_step", gdb_opens_at_a_step).needs_program("gdb", "gdb"),
    ]
}

/// The usual server forgets its numbers when it has stood still for half a second.
fn a_longer_timeout_is_no_fix() {
    let project = project(&format!(
        "{LOAD}time_limit: 3s\nschedule: {{at: 600ms, fault: pause, for: 700ms}}\nexpect: {{invalid: [nothing is lost]}}\n"
    ));
    let (dir, server) = (project.path(), project.path().join("server.py"));
    command(dir, 0, &["run", "c.yaml"]);
    let measured = command(dir, 1, &["replay", "store/latest", "--nearby", "8"]).json;
    let run = measured["explanation"].as_str().and_then(|it| it.rsplit(' ').next()).expect("a command");
    let faulty = std::fs::read_to_string(&server).expect("a server");
    for (limit, code, words) in
        [("> 2", 1, "up to 2.80 s"), ("> 2 and 1 / 0", 1, "fails differently"), ("< 0", 0, "is gone")]
    {
        std::fs::write(&server, faulty.replace("> 0.5", limit)).expect("a file");
        let said = command(dir, code, &["replay", run, "--nearby", "8"]).json["explanation"].to_string();
        assert!(said.contains(words), "{said}");
    }
}

/// The server forgets its numbers after a slow flush.
fn a_default_delay_grows() {
    let write = "import os, time\n    begun = time.time()\n    file.write(data)\n    os.fsync(file)\n    if time.time() - begun > 0.02: file.truncate(0)";
    let text = source("server.py").replace("file.write(data)", write);
    let campaign = format!("{LOAD}time_limit: 2s\nschedule: {{at: 300ms, fault: slow-disk, for: 1s}}\n");
    let project = failed(&campaign, ("server.py", &text), "true", PYTHON);
    let replay = |code, flags: &[&str]| {
        command(project.path(), code, &[&["replay", "--store", "other"], flags].concat()).json["explanation"]
            .to_string()
    };
    replay(1, &["--nearby", "8"]);
    std::fs::write(project.path().join("server.py"), text.replace("0.02", "0.3")).expect("a file");
    let said = replay(1, &["--nearby", "8"]);
    assert!(said.contains("no nearby run does"), "{said}");
    let said = replay(0, &["--same-faults", "--parallel", "1"]);
    assert!(said.contains("0 of 30 nearby runs") && said.contains("harsher faults were not tried"), "{said}");
}

fn a_log_level_keeps_the_failure() {
    let log = "import os\n    if os.getenv('LOG') == 'a=b': print('storing', data, flush=True)\n    file.write(data)";
    let text = source("server.py").replace("file.write(data)", log);
    let project = failed(&format!("{LOAD}{POWER_LOSS}"), ("server.py", &text), "true", PYTHON);
    let replayed = command(project.path(), 1, &["replay", "--env", "LOG=a=b"]).json;
    let store = project.path().join(replayed["store"].as_str().expect("a folder"));
    assert!(std::fs::read_to_string(store.join("001/nodes/db/db.log")).expect("a log").contains("storing"));
    assert_eq!(replayed["conclusion"], "still-fails");
}

fn gdb_opens_at_a_step() {
    let text = source("server.c");
    let project = failed(&format!("{LOAD}{POWER_LOSS}"), ("server.c", &text), CC, BUILT);
    let story = story(&project);
    let number =
        story["steps"].as_array().expect("steps").iter().take_while(|it| *it != decisive(&story)).count() + 1;
    let words = ["replay", "--gdb", "--stop-at-step", &number.to_string()];
    let output = squall().current_dir(&project).args(words).stdin(Stdio::null()).output().expect("squall");
    let shown = String::from_utf8_lossy(&output.stdout);
    assert!(
        shown.contains(&format!("at server.c:{}", line_of(&text, "inner"))) && output.status.success(),
        "{output:?}"
    );
}

/// Measures the failure of the server that stores with the first statement, and replays it with each of the others.
fn verify(schedule: &str, faulty: &str, changes: &[(&str, i32, &str)]) {
    let server = |store: &str| {
        source("server.py")
            .replace("file.write(data)", store)
            .replace("file.read()", "open('numbers', 'rb').read()")
    };
    let project = failed(
        &format!("{LOAD}time_limit: 2s\nschedule: {schedule}\n"),
        ("server.py", &server(faulty)),
        "true",
        PYTHON,
    );
    for (store, code, words) in [(faulty, 1, "8 of 8")].iter().chain(changes) {
        std::fs::write(project.path().join("server.py"), server(store)).expect("a file");
        let said = command(project.path(), *code, &["replay", "--store", "other", "--nearby", "8"]).json["explanation"].to_string();
        assert!(said.contains(words), "{said}");
    }
}

fn a_fix_may_remove_the_call() {
    let rewrite = "all = open('numbers', 'rb').read() + data; open('numbers', 'wb', 0).write(all)";
    let recreate = rewrite.replace("; ", "; import os; os.remove('numbers'); ").replace("'wb'", "'ab'");
    verify(
        "{at: 1s, for: 1s, fault: {failpoint-kill: {after: truncate numbers, times: 1}}}",
        rewrite,
        &[(&recreate, 1, "failpoints at any call"), ("file.write(data)", 0, "is gone")],
    );
}

fn one_doubt_is_enough() {
    let raised = ("file.seek(0, 2) < 900 and file.write(data)", 2, "fails even without faults");
    verify("{at: 1s, for: 400ms, fault: pause}", "file.seek(0, 2) < 20 and file.write(data)", &[raised]);
}

fn retries_are_no_fix() {
    let tries = |count| {
        format!(
            "for _ in range({count}):\n        try: __import__('os').fsync(file); return file.write(data)\n        except OSError: pass"
        )
    };
    let schedule =
        "{at: 300ms, for: 1s, fault: {failpoint-error: {before: flush numbers, times: 1, bounded: false}}}";
    verify(schedule, &tries(1), &[(&tries(3), 1, "errors that last")]);
}
