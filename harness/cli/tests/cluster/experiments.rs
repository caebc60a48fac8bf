//! What hunts, shrinking, explanations and replays share: the identity of a failure, and runs that are amended.

use serde_json::{Value as Json, json};
use squall_testing::Test;

use crate::scripted::{RUN, Scripted};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("shrinking_keeps_the_assertion_that_failed", shrinking_keeps_the_assertion_that_failed),
        Test::new("an_accepted_crash_covers_only_itself", an_accepted_crash_covers_only_itself),
        Test::new("a_known_line_hides_no_other_trouble", a_known_line_hides_no_other_trouble),
        Test::new("a_known_case_hides_no_other", a_known_case_hides_no_other),
        Test::new("a_shrunk_run_expects_its_own_panic", a_shrunk_run_expects_its_own_panic),
        Test::new("a_merge_keeps_each_finding_with_its_own_run", a_merge_keeps_each_finding_with_its_own_run),
        Test::new("a_test_that_never_worked_convicts_nothing", a_test_that_never_worked_convicts_nothing),
        Test::new("other_victims_show_no_fix", other_victims_show_no_fix),
        Test::new("a_blind_check_shows_no_fix", a_blind_check_shows_no_fix),
        Test::new("a_fix_is_told_from_another_panic", a_fix_is_told_from_another_panic),
        Test::new(
            "an_amendment_changes_nothing_before_its_time",
            an_amendment_changes_nothing_before_its_time,
        ),
        Test::new("an_amended_run_is_repeated_by_snapshots", an_amended_run_is_repeated_by_snapshots),
    ]
}

fn a_fix_is_told_from_another_panic() {
    let project = Scripted::new("echo FATAL index out of range", "");
    project.ends_with(1, RUN);
    let replay = format!("replay {} --nearby 8", project.latest());
    for (script, code, conclusion) in [
        ("echo FATAL index out of range", 1, "still-fails"),
        ("echo FATAL no such table", 1, "fails-differently"),
        ("echo ready", 0, "gone"),
    ] {
        project.set_script(script);
        assert_eq!(project.ends_with(code, &replay).json["conclusion"], conclusion);
    }
}

fn other_victims_show_no_fix() {
    let project = Scripted::new("[ -e lock ] && echo FATAL stale lock; : > lock", "");
    let describe = |idle: u32| {
        let role = |count: u32, command: &str| {
            format!("{{count: {count}, command: {command}, ready: {{command: ['true']}}}}")
        };
        let (db, web) = (role(1, "[sh, '{dir}/app.sh']"), role(idle, "[sleep, '9999']"));
        project.write("target.yaml", format!("name: app\ntrouble: [FATAL]\nroles: {{db: {db}, web: {web}}}"));
    };
    let campaign = "targets: [./target.yaml]\nprovider: simulated\nwarm_up: 0s\ntime_limit: 1s\nschedule: [{at: 200ms, for: 100ms, fault: kill}]";
    project.write("c.yaml", campaign);
    describe(1);
    project.ends_with(1, "run c.yaml --seed 1");
    let replay = format!("replay {} --nearby 8", project.latest());
    project.ends_with(1, &replay);
    describe(4);
    assert!(project.ends_with(2, &replay).json["explanation"].to_string().contains("no longer hits db"));
}

fn a_blind_check_shows_no_fix() {
    let project = Scripted::new("", "");
    let describe = |count: u32| {
        let role =
            "command: [sh, '{dir}/app.sh'], ready: {command: ['true']}, restart: always, logs: [own.log]";
        project.write(
            "target.yaml",
            format!("name: app\ntrouble: [FATAL]\nroles: {{api: {{count: {count}, {role}}}}}"),
        );
    };
    describe(2);
    project.set_script("echo FATAL null order >> own.log");
    project.ends_with(1, &RUN.replace(" --nodes 1", ""));
    let replay = format!("replay {} --nearby 8", project.latest());
    project.ends_with(1, &replay);
    for (count, script, code, said) in [
        (2, "echo FATAL null order >> other.log", 2, "no node writes"),
        (2, "[ -e own.log ] || { : > own.log; sleep 0.5; kill -SEGV $$; }", 2, "signal 11"),
        (2, ": > own.log; echo FATAL null order > own.log.bak", 2, "is now in `own.log.bak`"),
        (2, ": > own.log; echo FATAL null order > own.log.1", 1, ""),
        (1, ": > own.log", 2, "`roles.api.count`"),
        (2, ": > own.log", 0, "is gone"),
    ] {
        describe(count);
        project.set_script(script);
        let explanation = &project.ends_with(code, &replay).json["explanation"];
        assert!(explanation.to_string().contains(said), "{explanation}");
    }
}

fn an_amendment_changes_nothing_before_its_time() {
    let project = Scripted::new("", "");
    let run = |code: i32, amendment: &str| {
        let campaign = "targets: [raftkv]\nnodes: 3\nseed: 1\nrate: 100\nwarm_up: 0s\ntime_limit: 4s\nschedule:\n\
            - {at: 200ms, for: 100ms, fault: pause}\n- {at: 1500ms, for: 100ms, fault: pause}\n- {at: 2s, for: 2s, fault: delay}";
        project
            .write("c.yaml", format!("provider: {{simulated: {{amendment: {{{amendment}}}}}}}\n{campaign}"));
        project.ends_with(code, "run c.yaml")
    };
    let history = || {
        squall_history::runlog::read_log_file(format!("{}/history.jsonl.zst", project.latest()).as_ref())
            .expect("a log")
            .0
    };
    run(0, "");
    let whole = history();
    let done = run(0, "drop: [1000001], add: [{at: 1s, for: 100ms, fault: kill}], end: 2500ms");
    let amended = history();
    let faults = done.json["runs"][0]["faults"]
        .as_array()
        .expect("faults")
        .iter()
        .map(|it| json!([it["kind"], it["effective"]]));
    assert_eq!(Json::from_iter(faults), json!([["pause", true], ["kill", true], ["delay", true]]));
    let (from, until) = amended.main_phase();
    assert!((2_500_000_000..3_900_000_000).contains(&(until - from)), "{}", until - from);
    let [before, after] = [&whole, &amended].map(|it| {
        Vec::from_iter(it.ops().map(|op| (op.start, op.end)).filter(|(_, end)| *end < from + 1_000_000_000))
    });
    assert!(before.len() > 50 && before == after);
    assert!(run(254, "add: [{at: 1s, for: 1s, fault: power-loss}]").stderr.contains("without faulty disks"));
}

fn an_amended_run_is_repeated_by_snapshots() {
    let project = Scripted::new("[ -e started ] && echo FATAL restarted; : > started", "");
    let amendment = "{add: [{at: 2s, for: 100ms, fault: kill}], end: 3s}";
    project.write("c.yaml", format!("provider: {{simulated: {{start_seed: 1, amendment: {amendment}}}}}\ntargets: [./target.yaml]\nnodes: 1\nseed: 1\nfaults: [none]\ntime_limit: 9s\n"));
    assert!(project.ends_with(254, "run c.yaml --provider local").stderr.contains("would drop"));
    project.ends_with(1, "run c.yaml --provider simulated");
    let story = project.ends_with(0, "explain --time-limit 2s").json;
    assert!(story["restored"].as_u64() > Some(0) && story["experiments"][0]["kind"] == "kill", "{story}");
}

fn a_test_that_never_worked_convicts_nothing() {
    for (workload, finally, code) in [(5, 5, 2), (5, 77, 1), (0, 5, 1)] {
        let test = format!(
            "test: {{violations: [77], workload: 'sleep 0.3; exit {workload}', finally: 'exit {finally}'}}"
        );
        Scripted::new("", &test).ends_with(code, RUN);
    }
    let project = Scripted::new("", "test: {violations: [77], workload: 'sleep 1; exit 5'}");
    let hunt = project.ends_with(2, "hunt target.yaml --nodes 1 --faults none --seeds 1");
    assert!(hunt.json["doubts"].to_string().contains("a failure may be a finding"), "{}", hunt.stderr);
}

fn a_merge_keeps_each_finding_with_its_own_run() {
    let project = Scripted::new("", "");
    for table in ["orders", "payments"] {
        project.set_script(&format!("echo FATAL {table}"));
        project.ends_with(
            1,
            &format!("hunt target.yaml --nodes 1 --faults none --seeds 1 --no-shrink --store {table}"),
        );
    }
    project.ends_with(1, "hunt --merge orders payments --store both");
    let merged = project.ends_with(1, "hunt --merge both payments").json;
    let findings = merged["findings"].as_array().expect("findings");
    assert!(findings.len() == 2 && findings[0]["run"] != findings[1]["run"], "{merged}");
}

const HUNT_KNOWN: &str =
    "hunt target.yaml --nodes 1 --faults none --seeds 1 --no-shrink --no-harms --known known";

fn a_known_line_hides_no_other_trouble() {
    let project = Scripted::new("", "");
    project.write("known", "app/crash/fatal-noise");
    for (later, code) in
        [("", 0), ("echo FATAL data lost", 1), ("sleep 1; exit 3", 1), ("sleep 0.2; kill -SEGV $$", 1)]
    {
        project.set_script(&format!("for i in $(seq 12); do echo FATAL noise $i; done; {later}"));
        project.ends_with(code, HUNT_KNOWN);
    }
    let untested = Scripted::new("echo FATAL noise", "test: {violations: [77], workload: 'sleep 1; exit 5'}");
    untested.write("known", "app/crash/fatal-noise");
    untested.ends_with(2, HUNT_KNOWN);
    // `odd` fails once after a restart, because a failure of its first execution would end the run.
    let both = Scripted::new(
        "echo >> starts",
        "test: {on: first, workload: {wrong: 'echo AssertionError; exit 1', \
         odd: 'if [ $(wc -l < starts) -gt 1 ] && mkdir failed; then echo ValueError; exit 1; fi'}}",
    );
    both.write("known", "app/properties/wrong");
    both.write(
        "kill.yaml",
        "targets: [target.yaml]\nnodes: 1\ntime_limit: 6s\nschedule: {at: 1s, for: 1s, fault: kill}",
    );
    let hunted = both.ends_with(2, "hunt kill.yaml --seeds 1 --no-shrink --no-harms --known known");
    assert!(hunted.stderr.contains("`odd` failed, and squall cannot tell"), "{}", hunted.stderr);
}

fn a_known_case_hides_no_other() {
    let project = Scripted::new("", "test: {finally: {suite: 'cat {dir}/tap; exit 1'}}");
    let fails = |case: &str| {
        project.write("tap", format!("TAP version 13\n1..1\nnot ok 1 - {case}\n# AssertionError: 1 != 2\n"))
    };
    fails("orders");
    project.ends_with(1, &format!("{HUNT_KNOWN} --update-known"));
    project.ends_with(0, HUNT_KNOWN);
    fails("payments");
    project.ends_with(1, HUNT_KNOWN);
    project.write("known", "app/properties/suite");
    project.ends_with(0, HUNT_KNOWN);
    for (listed, code) in [("stale 3", 1), ("stale 4", 0), ("stale 3\ncharged twice", 1)] {
        if listed == "stale 3" {
            project.write("known", "");
        }
        project.write("tap", format!("{listed}\naudit failed: 1 problems\n"));
        project.ends_with(code, &format!("{HUNT_KNOWN} --update-known"));
    }
}

fn a_shrunk_run_expects_its_own_panic() {
    let raises =
        |error: &str| format!("printf 'FATAL Traceback (most recent call last):\\n  File a\\n{error}\\n'");
    let project = Scripted::new(&raises("KeyError"), "");
    project.ends_with(1, RUN);
    project.ends_with(254, "shrink -o target.yaml");
    project.ends_with(0, "shrink -o small.yaml --time-limit 1s");
    project.ends_with(0, "run small.yaml");
    let replay = format!("replay {}", project.latest());
    project.ends_with(0, &replay);
    project.set_script(&raises("OSError"));
    assert_eq!(project.ends_with(1, &replay).json["conclusion"], "fails-differently");
}

fn an_accepted_crash_covers_only_itself() {
    for (script, other) in [
        ("sleep 1; echo error: retrying; echo noise; exit 3", "corrupt"),
        ("sleep 1; echo noise; kill -ABRT $$", "corrupt"),
        ("sleep 1; echo FATAL stale lock; : noise", "; exit 3"),
        (r"printf 'FATAL on /orders\nTraceback (most recent call last):\n  File a\nnoise\n'", "KeyError"),
        (r#"echo '{"level": "FATAL", "event": "noise"}'"#, "lost"),
        (r#"echo '{"level": "FATAL", "fields": {"message": "failed", "error": "noise"}}'"#, "lost"),
        (r"printf '  | Traceback (most recent call last): FATAL\n  |   File a\n  | noise\n'", "KeyError"),
    ] {
        let project = Scripted::new(script, "");
        project.ends_with(1, &format!("{HUNT_KNOWN} --update-known"));
        project.ends_with(0, HUNT_KNOWN);
        project.set_script(&script.replace("noise", other));
        project.ends_with(1, HUNT_KNOWN);
    }
}

fn shrinking_keeps_the_assertion_that_failed() {
    let audit =
        "if [ -e late ]; then echo AssertionError: corrupt; else echo AssertionError: too few; fi; exit 1";
    let project =
        Scripted::new("sleep 20; : > late", &format!("test: {{on: first, finally: {{audit: '{audit}'}}}}"));
    project.ends_with(1, &RUN.replace("1s", "30s"));
    project.ends_with(0, "shrink -o small.yaml --time-limit 2s");
    let again = project.ends_with(0, "run small.yaml");
    assert!(again.stderr.contains("AssertionError: corrupt"), "{}", again.stderr);
}
