//! Child processes that fail while their program goes on.

use squall_testing::Test;

use crate::scripted::Scripted;

const RUN: &str = "run campaign.yaml --provider simulated --seed 1 --warm-up 0s --time-limit 3s";
const DISK_FULL: &str = "schedule: [{at: 1s, for: 500ms, fault: disk-full}]";
const WARNING: &str = ": `sh` on n1 ended with exit code 3";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("failed_children_are_named_in_a_simulation", || workers("simulated")),
        Test::new("failed_children_are_named_on_local", || workers("local")),
        Test::new("failed_children_that_a_shell_has_reaped_are_named", reaped),
        Test::new("failed_children_are_named_even_if_short_or_killed", short_or_killed),
        Test::new("failed_children_include_the_daemons_of_a_set_up", of_a_set_up),
        Test::new("failed_children_are_named_beside_a_job", beside_a_job),
        Test::new("failed_children_are_not_named_for_tests_and_stops", harmless),
        Test::new("failed_children_are_named_with_the_fault_that_excuses_them", excused),
        Test::new("failed_children_are_only_warnings_of_doctor", in_a_trial),
        Test::new("failed_children_beyond_what_local_can_watch_are_untested", too_many).nightly(),
        Test::new("failed_children_include_crashes_on_local", crash_on_local),
        Test::new("failed_children_include_daemons_that_a_stop_leaves_behind", daemon_at_a_stop),
    ]
}

#[track_caller]
fn said(provider: &str, script: &str, schedule: &str) -> String {
    let project = Scripted::new(script, "vary: {nodes: [1]}");
    project.write("campaign.yaml", format!("targets: [target.yaml]\n{schedule}"));
    let faults = if schedule.is_empty() { " --faults none" } else { "" };
    project.ends_with(0, &format!("{}{faults}", RUN.replace("simulated", provider))).stderr
}

/// On any kernel, the node's init sees a zombie and an orphan.
fn workers(provider: &str) {
    for script in [
        "sh -c 'sleep 0.3; exit 3' &",
        "(setsid sh -c 'sleep 0.5; exit 3' &)",
        "python3 -c 'import os, subprocess; it = subprocess.Popen([\"sh\", \"-c\", \"exit 3\"]); os.execvp(\"sleep\", [\"sleep\", \"99\"])'",
    ] {
        let said = said(provider, script, "");
        assert!(said.contains(WARNING), "{script}: {said}");
    }
}

fn reaped() {
    let kill = "schedule: [{at: 2s, for: 300ms, fault: kill}]";
    for (script, schedule) in [
        ("sh -c 'exit 3' & sleep 1000", ""),
        ("sh -c 'sleep 1.5; exit 3'", ""),
        ("for it in 1 2 4 5; do sh -c \"exit $it\" & done; sh -c 'sleep 1.5; exit 3'", ""),
        ("mkdir once || exec sleep 1000; sh -c 'sleep 1.9; exit 3' & sleep 1000", kill),
        ("sh -c 'mkdir lock || exit 3' & sleep 1000", kill),
        ("(mkdir lock || exit 3)", kill),
        ("(exit 3); (mkdir lock || exit 3)", kill),
    ] {
        let said = said("simulated", script, schedule);
        assert!(said.contains(WARNING), "{script}: {said}");
    }
}

fn short_or_killed() {
    for (script, words) in [
        ("while true; do sh -c 'exit 3'; sleep 15; done", WARNING),
        ("(sh -c 'sleep 0.1; exit 3'; echo ended) &", WARNING),
        ("sh -c 'kill $$'", "`sh` on n1 ended with signal 15"),
        ("perl -e 'fork or exit 3; wait'", "`perl` on n1 ended with exit code 3"),
        ("while true; do (exit 3); sleep 0.5; done", WARNING),
        ("while true; do sh -c 'sleep 1.2; kill -9 $$'; done", "`sh` on n1 ended with signal 9"),
    ] {
        let said = said("simulated", script, "");
        assert!(said.contains(words), "{script}: {said}");
    }
}

fn in_a_trial() {
    let project = Scripted::new("sleep 99 & sleep 0.2; kill -USR1 $!; wait", "");
    let done = project.ends_with(0, "doctor target.yaml --nodes 1 --provider simulated");
    assert!(done.json["warnings"].to_string().contains("ended with signal 10"), "{}", done.json);
}

fn too_many() {
    let said = said("local", "for it in $(seq 530); do sleep 100 & done", "");
    assert!(said.contains("not tested: how some child processes on n1 end"), "{said}");
}

fn of_a_set_up() {
    let keys = r#"setup: [{command: "setsid sh -c 'sleep 0.5; exit 3' > /dev/null 2>&1 & sleep 0.1"}]"#;
    let said = Scripted::new("", keys).ends_with(0, crate::scripted::RUN).stderr;
    assert!(said.contains(WARNING), "{said}");
}

fn beside_a_job() {
    for (app, job, words) in [
        ("while true; do sh -c 'sleep 0.4; kill -9 $$'; done", "sleep 0.5", "signal 9"),
        ("sleep 3.2; (exit 3); exec sleep 1000", "sleep 0.5", "exit code 3"),
        (
            "sh -c 'sleep 1.5; exit 3'; exec sleep 1000",
            "mkdir once || exec sleep 1000; sleep 2; exit 3",
            "exit code 3",
        ),
    ] {
        let project = Scripted::new("", "");
        let programs = format!(r#"[{{name: app, command: "{app}"}}, {{name: job, command: "{job}"}}]"#);
        let role = format!("{{restart: always, programs: {programs}, ready: {{command: ['true']}}}}");
        project.write("target.yaml", format!("name: app\nroles: {{node: {role}}}"));
        let said =
            project.ends_with(0, &crate::scripted::RUN.replace(" --nodes 1", "").replace("1s", "4s")).stderr;
        assert!(said.contains(&format!("`sh` on node ended with {words}")), "{app}: {said}");
    }
}

fn harmless() {
    let stop = "schedule: [{at: 1500ms, for: 300ms, fault: stop}]";
    let master = "sh -c 'trap \"exit 3\" TERM; while sleep 0.1; do :; done' & trap \"kill $!; wait; exit 0\" TERM; wait";
    for script in
        ["(exit 3); grep -q x /dev/null; yes | head -n 1", "sleep 1000 & sleep 0.2; kill $!", master]
    {
        let said = said("simulated", script, stop);
        assert!(!said.contains("to fail a run on that"), "{script}: {said}");
    }
    for provider in ["simulated", "local"] {
        let said = said(provider, "sleep 1000 & sleep 1000", &stop.replace("stop", "kill"));
        assert!(!said.contains("to fail a run on that"), "{provider}: {said}");
    }
}

fn excused() {
    let script = "sh -c 'while echo 1 > state; do sleep 0.2; done; exit 3' &";
    let said = said("simulated", script, DISK_FULL);
    assert!(said.contains("`sh` on n1 ended with exit code 3 after a fault of its disk"), "{said}");
    let said = self::said("simulated", &script.replace("exit 3", "kill -9 $$"), DISK_FULL);
    assert!(said.contains("`sh` on n1 ended with signal 9 after a fault of its disk"), "{said}");
    let said = self::said("simulated", "sleep 1000 &", &DISK_FULL.replace("disk-full", "oom-kill"));
    assert!(!said.contains("signal 9"), "{said}");
}

fn crash_on_local() {
    let said = said("local", "sh -c 'ulimit -c 0; sleep 0.5; kill -SEGV $$' &", "");
    assert!(said.contains("`sh` on n1 ended with signal 11 (SIGSEGV)"), "{said}");
}

fn daemon_at_a_stop() {
    for provider in ["simulated", "local"] {
        let project = Scripted::new("(setsid sleep 1000 &)", "vary: {nodes: [1], leave_out: [crashes]}");
        project
            .write("campaign.yaml", "targets: [target.yaml]\nschedule: [{at: 1s, for: 300ms, fault: stop}]");
        let done = crate::support::finish(&mut project.command(&RUN.replace("simulated", provider)));
        assert!(done.stderr.contains("left child processes behind at a stop"), "{provider}: {}", done.stderr);
    }
}
