//! A system is not convicted after a crash or a restart that its description rules out, and gets no pass from that either.

use squall_testing::Test;

use crate::needs::python;
use crate::scripted::Scripted;

/// It exits at the first error of its disk, and does not start twice.
const WRITER: &str = "mkdir instance || exit 1; while dd if=/dev/zero of=file count=1 conv=fsync status=none; do sleep 0.2; done; exit 1";
const DISK_ERROR: &str = "schedule: [{at: 1s, for: 1s, fault: {disk-error: {share: 1}}}]";
const DESCRIPTORS: &str = "schedule: [{at: 1s, for: 2s, fault: descriptors}]";
const STOP: &str = "schedule: [{at: 1s, for: 1s, fault: stop}]";
/// It exits when it lacks a descriptor.
const OPENER: &str = "python3 -c 'import time\nwhile True: open(\"/dev/null\").close(); time.sleep(0.1)'";
/// It starts only after a clean shutdown, which takes a while and which a second signal cuts short.
const SLOW_TO_STOP: &str = "import os, signal, time
def stop(*_):
    signal.signal(15, signal.SIG_DFL); time.sleep(0.5); os.rmdir('dirty'); os._exit(0)
signal.signal(15, stop)
try: os.mkdir('dirty')
except OSError: exit('FATAL an unclean shutdown')
signal.pause()";
const RUN: &str = "run campaign.yaml --provider simulated --nodes 1 --seed 1 --warm-up 0s --time-limit 12s";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("ruled_out_restarts_in_each_spelling", each_spelling),
        Test::new("ruled_out_restarts_after_a_lack_of_descriptors", descriptors).needs(python),
        Test::new("ruled_out_crashes_include_an_exit_that_a_fault_provokes", a_provoked_exit),
        Test::new("ruled_out_restarts_hide_no_crash_loop", no_crash_loop_is_hidden),
        Test::new("ruled_out_crashes_end_a_run_whose_stop_hangs", a_stop_that_hangs),
        Test::new("ruled_out_restarts_leave_a_final_check_undecided", a_final_check),
        Test::new("ruled_out_crashes_convict_no_server_behind_a_shell", a_shell).needs(python),
        Test::new("ruled_out_crashes_leave_a_hunt_behind_a_shell_undecided", a_hunt_behind_a_shell),
        Test::new("ruled_out_crashes_leave_a_hunt_the_stop_of_a_backlog", a_backlog).needs(python).nightly(),
        Test::new("ruled_out_crashes_are_not_among_all_faults", all_faults),
        Test::new("ruled_out_crashes_that_are_asked_for_get_a_warning", asked_for),
        Test::new("ruled_out_crashes_spare_a_program_beside_one_that_ends", a_neighbour).needs(python),
    ]
}

#[track_caller]
fn judge(script: &str, keys: &str, campaign: &str, code: i32, words: &str) {
    let project = Scripted::new(script, keys);
    project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
    let said = project.ends_with(code, RUN).stderr;
    assert!(said.contains(words), "{said}");
}

fn each_spelling() {
    for keys in [
        "vary: {leave_out: [kill]}",
        "vary: {leave_out: [crashes, stop]}",
        "vary: {leave_out: [stop]}\nrefuses: {kill: it keeps no data}",
    ] {
        judge(WRITER, keys, DISK_ERROR, 2, "which the description rules out");
    }
}

fn descriptors() {
    let script = format!("mkdir instance || {{ echo FATAL a second start; exit 1; }}; exec {OPENER}");
    judge(&script, "vary: {leave_out: [kill]}", DESCRIPTORS, 2, "which the description rules out");
}

fn a_provoked_exit() {
    let keys = "vary: {leave_out: [crashes]}";
    judge(WRITER, keys, DISK_ERROR, 2, "and the description rules out crashes");
    judge(WRITER, keys, &format!("watchdog: 500ms\n{DISK_ERROR}"), 1, "keeps ending");
    let saves = "test -e ran -a ! -s saved && sleep 4 && exit 1; touch ran; trap 'kill $!; echo 1 > saved || exit 3; exit' TERM; sleep 1000 & wait";
    let both = "schedule: [{at: 1s, for: 3s, fault: disk-full}, {at: 2s, for: 3s, fault: stop}]";
    judge(saves, keys, both, 2, "ended with exit code 3");
    judge(&saves.replace("exit 3", "kill -ABRT $$"), keys, both, 2, "and the description rules out crashes");
    let orderly =
        WRITER.replace("done; exit 1", "done; exit 0").replace("|| exit 1", "|| { sleep 4; exit 1; }");
    judge(&orderly, keys, DISK_ERROR, 1, "ended by itself with code 1");
}

fn no_crash_loop_is_hidden() {
    let script = "mkdir instance && sleep 8; exit 1";
    let campaign = format!("watchdog: 500ms\n{DISK_ERROR}");
    judge(script, "vary: {leave_out: [kill]}", &campaign, 1, "keeps ending");
}

fn a_stop_that_hangs() {
    for keys in ["vary: {leave_out: [crashes]}", "refuses: {kill: it needs a clean shutdown}"] {
        judge("trap '' TERM", keys, STOP, 255, "did not end within 60 s of SIGTERM");
        let script = "mkdir dirty || echo FATAL an unclean shutdown; trap '' TERM";
        judge(script, keys, &STOP.replace("stop", "{stop: {grace: 3s}}"), 2, "did not end within 3 s");
    }
}

fn a_shell() {
    let keys = "vary: {leave_out: [crashes]}";
    judge("sleep 1000", keys, STOP, 0, "left child processes behind");
    let (hides, forwards) =
        ("python3 $here/db.py; exit 1", "python3 $here/db.py & trap 'kill $!; exit' TERM; wait; exit 1");
    let saves_late = "mkdir dirty || echo FATAL; trap '(sleep 0.5; rmdir dirty) & kill $it; exit' TERM; sleep 1000 & it=$!; wait";
    let brief = STOP.replace("stop", "{stop: {grace: 3s}}");
    for (script, provider, stop, code) in [
        (hides, "simulated", STOP, 2),
        (hides, "simulated", &brief, 2),
        ("python3 $here/db.py & trap exit TERM; wait; exit 1", "simulated", STOP, 2),
        ("(python3 $here/db.py &)", "simulated", STOP, 2),
        ("(python3 $here/db.py &)", "local", STOP, 2),
        (forwards, "simulated", STOP, 0),
        (forwards, "simulated", &brief, 0),
        (forwards, "local", STOP, 0),
        (saves_late, "simulated", STOP, 0),
        (saves_late, "local", STOP, 0),
    ] {
        let project = Scripted::new(script, keys);
        let text = std::fs::read_to_string(project.path("target.yaml")).expect("it exists");
        project.write("target.yaml", text.replace("['true']", "[test, -d, dirty]"));
        project.write("db.py", SLOW_TO_STOP);
        project.write("campaign.yaml", format!("targets: [target.yaml]\n{stop}"));
        let said = project.ends_with(code, &RUN.replace("simulated", provider).replace("12s", "5s")).stderr;
        assert_eq!(said.contains("left child processes behind"), code == 2, "{script}: {said}");
    }
}

fn a_hunt_behind_a_shell() {
    let script = "mkdir dirty || { echo FATAL an unclean shutdown; exit 1; }; sleep 1000";
    let project = Scripted::new(script, "vary: {leave_out: [crashes], nodes: [1]}");
    let said =
        project.ends_with(2, "hunt target.yaml --faults stop,pause --seeds 6 --seed 1 --no-shrink").stderr;
    assert!(said.contains("left child processes behind"), "{said}");
}

fn a_backlog() {
    let project = Scripted::new("", "");
    project.write("relay.py", include_str!("relay.py"));
    for (habit, code) in [("drops", 1), ("saves", 0)] {
        let role = |part: &str| {
            format!(
                "command: [python3, '{{dir}}/relay.py', {part}], ports: {{client: 7000}}, ready: {{port: client}}"
            )
        };
        let target = format!(
            "name: relay\nvary: {{leave_out: [crashes, lost-reply]}}\nclient: {{command: [python3, relay.py, client]}}\n\
             roles: {{sink: {{{}}}, relay: {{{}, depends_on: [sink], clients: true}}}}",
            role("sink"),
            role(habit)
        );
        project.write("target.yaml", target);
        project.ends_with(code, "hunt target.yaml --seeds 16 --seed 1 --parallel 1 --no-shrink --no-harms");
    }
}

fn asked_for() {
    for keys in ["vary: {leave_out: [crashes]}", "refuses: {kill: it needs a clean shutdown}"] {
        for campaign in ["faults: [restart-all]", "schedule: [{at: 1s, for: 1s, fault: restart-all}]"] {
            judge("", keys, campaign, 0, "`restart-all` runs because it was asked for");
        }
        let said =
            Scripted::new("", keys).ends_with(0, "hunt target.yaml --seeds 2 --seed 1 --no-harms").stderr;
        assert!(!said.contains("asked for"), "{said}");
    }
}

fn all_faults() {
    for keys in ["vary: {leave_out: [crashes]}", "refuses: {kill: it needs a clean shutdown}"] {
        let project = Scripted::new(
            "",
            &format!("{keys}\nfaults: {{own-closed: {{begin: 'true', end: 'true', prove: 'true'}}}}"),
        );
        let said = project.ends_with(0, "run target.yaml --provider simulated --faults all --seed 1").stderr;
        for fault in ["crash-loop", "restart-all", "torn-write", "rotate", "own-closed"] {
            assert!(said.contains(&format!("not tested: `{fault}`")), "{keys}: {fault}: {said}");
        }
        assert!(!said.contains("not tested: `pause`"), "{said}");
    }
}

fn a_neighbour() {
    let project = Scripted::new("", "vary: {leave_out: [crashes]}");
    let text = std::fs::read_to_string(project.path("target.yaml")).expect("it exists");
    project.write("target.yaml", text.replace("]}]", "]}, {name: db, command: [python3, '{dir}/db.py']}]"));
    project.set_script(&format!("exec {OPENER}"));
    project.write(
        "db.py",
        "import os, signal\nos.mkdir('dirty')\nsignal.signal(15, lambda *_: (os.rmdir('dirty'), os._exit(0)))\nsignal.pause()",
    );
    project.write("campaign.yaml", format!("targets: [target.yaml]\n{DESCRIPTORS}"));
    project.ends_with(0, RUN);
}

fn a_final_check() {
    let script =
        "while dd if=/dev/zero of=file count=1 conv=fsync status=none; do sleep 0.2; done; touch read-only";
    let test = "test: {on: first, workload: 'true', finally: 'test ! -e read-only || ! echo READONLY'}";
    judge(script, &format!("vary: {{leave_out: [kill]}}\n{test}"), DISK_ERROR, 2, "rules out its restart");
}
