//! A system is not convicted after a crash or a restart that its description rules out, and gets no pass from that either.

use squall_testing::Test;

use crate::needs::python;
use crate::scripted::Scripted;

/// It exits at the first error of its disk, and does not start twice.
const WRITER: &str = "mkdir instance || exit 1; while dd if=/dev/zero of=file count=1 conv=fsync status=none; do sleep 0.2; done; exit 1";
const DISK_ERROR: &str = "schedule: [{at: 1s, for: 1s, fault: {disk-error: {share: 1}}}]";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("ruled_out_restarts_in_each_spelling", each_spelling),
        Test::new("ruled_out_restarts_after_a_lack_of_descriptors", descriptors).needs(python),
        Test::new("ruled_out_restarts_hide_no_crash_loop", no_crash_loop_is_hidden),
        Test::new("ruled_out_crashes_end_a_run_whose_stop_hangs", a_stop_that_hangs),
    ]
}

#[track_caller]
fn judge(script: &str, keys: &str, campaign: &str, code: i32, words: &str) {
    let project = Scripted::new(script, keys);
    project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
    let run = "run campaign.yaml --provider simulated --nodes 1 --seed 1 --warm-up 0s --time-limit 12s";
    let said = project.ends_with(code, run).stderr;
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
    let script = "mkdir instance || { echo FATAL a second start; exit 1; }; \
        exec python3 -c 'import time\nwhile True: open(\"/dev/null\").close(); time.sleep(0.1)'";
    let campaign = "schedule: [{at: 1s, for: 2s, fault: descriptors}]";
    judge(script, "vary: {leave_out: [kill]}", campaign, 2, "which the description rules out");
}

fn no_crash_loop_is_hidden() {
    let script = "mkdir instance && sleep 8; exit 1";
    let campaign = format!("watchdog: 500ms\n{DISK_ERROR}");
    judge(script, "vary: {leave_out: [kill]}", &campaign, 1, "keeps ending");
}

fn a_stop_that_hangs() {
    let campaign = "schedule: [{at: 1s, for: 1s, fault: stop}]";
    judge(
        "trap '' TERM",
        "vary: {leave_out: [crashes]}",
        campaign,
        255,
        "did not end within 60 s of SIGTERM",
    );
}
