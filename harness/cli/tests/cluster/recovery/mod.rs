//! What counts as a recovery if nodes depend on each other, refuse damaged data, or end by design.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use squall_testing::Test;

use crate::needs::{clusters, python};
use crate::scripted::Scripted;
use crate::support::{finish, run};

const DISK_ERROR: &str = "{at: 2s, fault: {disk-error: {share: 1}}, on: db, for: 1s}";
const DAMAGE: &str =
    "{at: 2s, fault: {bit-flip: {bounded: false, files: journal, bits: 20}}, on: db, for: 500ms}";
const LATE_KILL: &str = "{at: 7s, fault: kill, on: db, for: 1s}";

struct Case {
    name: &'static str,
    /// The number of fronts. Without any, the clients use the database.
    fronts: u32,
    habit: &'static str,
    step: &'static str,
    code: i32,
    words: &'static str,
}

const CASES: [Case; 27] = [
    Case {
        name: "restarts_a_database_that_has_stopped",
        fronts: 0,
        habit: "none",
        step: DISK_ERROR,
        code: 0,
        words: "restarting db",
    },
    Case {
        name: "spares_a_database_that_leaves_out_crashes",
        fronts: 0,
        habit: "fragile",
        step: DISK_ERROR,
        code: 0,
        words: "restarting db",
    },
    Case {
        name: "waits_for_a_slow_stop_if_crashes_are_left_out",
        fronts: 0,
        habit: "fragile",
        step: "{at: 2s, fault: stop, on: db, for: 1s}",
        code: 0,
        words: "1 program terminated",
    },
    Case {
        name: "leaves_a_stalled_database_that_rules_out_restarts",
        fronts: 0,
        habit: "starts-once",
        step: DISK_ERROR,
        code: 2,
        words: "rules out its restart",
    },
    Case {
        name: "leaves_an_ended_database_that_rules_out_restarts",
        fronts: 0,
        habit: "starts-once-and-exits",
        step: DISK_ERROR,
        code: 2,
        words: "rules out its restart",
    },
    Case {
        name: "doubts_a_restart_that_may_have_cured_a_front",
        fronts: 1,
        habit: "none",
        step: DISK_ERROR,
        code: 2,
        words: "the system recovered only after the restart",
    },
    Case {
        name: "may_need_damaged_data",
        fronts: 1,
        habit: "none",
        step: DAMAGE,
        code: 2,
        words: "damaged data of db",
    },
    Case {
        name: "may_refuse_damaged_data",
        fronts: 0,
        habit: "none",
        step: DAMAGE,
        code: 0,
        words: "are refused",
    },
    Case {
        name: "may_not_hang_on_damaged_data",
        fronts: 0,
        habit: "hangs",
        step: DAMAGE,
        code: 2,
        words: "a stall",
    },
    Case {
        name: "doubts_a_writer_that_has_become_read_only",
        fronts: 3,
        habit: "read-only",
        step: "{at: 2s, fault: kill, on: app2, for: 500ms}",
        code: 2,
        words: "every `add` on app2 fails",
    },
    Case {
        name: "doubts_exits_that_may_be_planned",
        fronts: 1,
        habit: "recycles",
        step: "{at: 3s, fault: pause, on: db, for: 500ms}",
        code: 2,
        words: "by design",
    },
    Case {
        name: "doubts_quick_exits_of_a_program_that_never_lived_longer",
        fronts: 1,
        habit: "recycles-soon",
        step: "{at: 0s, fault: pause, on: db, for: 500ms}",
        code: 2,
        words: "by design",
    },
    Case {
        name: "doubts_a_check_that_needs_a_restart",
        fronts: 0,
        habit: "lags",
        step: DISK_ERROR,
        code: 2,
        words: "only after the restart",
    },
    Case {
        name: "doubts_a_check_that_stays_false_beside_damaged_data",
        fronts: 0,
        habit: "lags",
        step: DAMAGE,
        code: 2,
        words: "it stays false",
    },
    Case {
        name: "doubts_a_page_whose_error_is_cached",
        fronts: 1,
        habit: "keys-cached",
        step: LATE_KILL,
        code: 2,
        words: "although other keys are served",
    },
    Case {
        name: "waits_for_a_cached_error_to_expire",
        fronts: 1,
        habit: "keys-expire",
        step: LATE_KILL,
        code: 0,
        words: "recovered",
    },
    Case {
        name: "names_a_page_that_stays_refused",
        fronts: 1,
        habit: "keys-refused",
        step: LATE_KILL,
        code: 0,
        words: "is still refused after healing",
    },
    Case {
        name: "reads_only_keys_that_the_test_still_draws",
        fronts: 1,
        habit: "sessions",
        step: "{at: 1s, fault: kill, on: db, for: 2s}",
        code: 0,
        words: "did not draw that key any more",
    },
    Case {
        name: "doubts_a_row_that_stays_locked",
        fronts: 1,
        habit: "keys-locked",
        step: "{at: 0s, fault: kill, on: db, for: 1s}",
        code: 2,
        words: "`like` of",
    },
    Case {
        name: "names_a_row_that_stays_locked_beside_damaged_data",
        fronts: 1,
        habit: "keys-locked",
        step: "{at: 0s, fault: kill, on: db, for: 1s}, {at: 4s, fault: {bit-flip: {bounded: false, files: spare}}, on: db, for: 500ms}",
        code: 0,
        words: "may refuse a key whose data was damaged",
    },
    Case {
        name: "names_the_pages_that_it_has_no_time_for",
        fronts: 1,
        habit: "keys-slow",
        step: "{at: 1s, fault: kill, on: db, for: 7s}",
        code: 0,
        words: "`recovery_limit` ended before its turn",
    },
    Case {
        name: "names_a_cached_error_that_came_once_before",
        fronts: 1,
        habit: "keys-hiccup",
        step: LATE_KILL,
        code: 0,
        words: "is still refused after healing",
    },
    Case {
        name: "names_a_function_whose_keys_it_cannot_see",
        fronts: 1,
        habit: "unseen-keys",
        step: "{at: 0s, fault: kill, on: db, for: 100ms}",
        code: 0,
        words: "s after a fault had ended",
    },
    Case {
        name: "draws_no_value_that_it_does_not_send",
        fronts: 1,
        habit: "sessions-counted",
        step: "{at: 1s, fault: kill, on: db, for: 2s}",
        code: 0,
        words: "did not draw that key any more",
    },
    Case {
        name: "uses_up_no_list_of_keys",
        fronts: 1,
        habit: "cursor",
        step: "{at: 1s, fault: kill, on: db, for: 2s}",
        code: 0,
        words: "did not draw that key any more",
    },
    Case {
        name: "doubts_a_shard_that_turns_new_keys_away",
        fronts: 1,
        habit: "shard",
        step: "{at: 1s, fault: kill, on: db, for: 300ms}",
        code: 2,
        words: "`create`",
    },
    Case {
        name: "of_an_upgrade_waits_for_a_slow_probe",
        fronts: 0,
        habit: "slow-probe",
        step: "{at: 1s, fault: {upgrade: {to: {version: two}}}, on: db, for: 6s}",
        code: 0,
        words: "served again 1",
    },
];

pub fn tests() -> Vec<Test> {
    let test = |case: &'static Case| Test::new(&format!("recovery_{}", case.name), move || judge(case));
    // Each takes about five processor seconds, so the gate has only the first.
    let all = CASES.iter().map(|case| test(case).needs(python)).enumerate();
    let end = Test::new("the_end_of_a_run_causes_no_trouble", the_end_causes_no_trouble).needs(python);
    let bare = Test::new("a_run_needs_one_of_its_default_faults", a_default_fault_must_remain);
    let late = Test::new("recovery_sees_a_start_that_fails_after_its_probe", a_start_fails_late);
    let job = Test::new("recovery_doubts_a_quick_job_beside_a_server", a_job_may_become_quicker);
    let cut = clusters("recovery_is_not_seen_if_its_wait_is_interrupted", an_interrupted_wait_is_no_recovery);
    let others = [end, bare, job, late, cut.needs(python).nightly()];
    all.map(|(at, test)| if at == 0 { test } else { test.nightly() }).chain(others).collect()
}

fn a_job_may_become_quicker() {
    let project = Scripted::new("", "");
    project.write(
        "target.yaml",
        "name: app\nroles:\n  app:\n    restart: always\n    ports: {client: 8000}\n    ready: {command: ['true']}\n    programs:\n    \
         - {name: server, command: [sleep, infinity]}\n    \
         - {name: backup, command: 'if [ -f full ]; then sleep 1; else sleep 10; touch full; fi'}\n",
    );
    let run = "run target.yaml --provider simulated --seed 1 --faults pause --time-limit 15s";
    assert!(project.ends_with(2, run).stderr.contains("by design"));
}

/// The run ends within the time for which the fault would excuse an exit.
fn a_start_fails_late() {
    let project = Scripted::new("mkdir lock || { sleep 0.2; exit 1; }", "");
    project
        .write("campaign.yaml", "targets: [target.yaml]\nschedule: [{at: 1s, for: 1500ms, fault: oom-kill}]");
    let run = "run campaign.yaml --provider simulated --nodes 1 --seed 1 --warm-up 0s --time-limit 3s";
    assert!(project.ends_with(1, run).stderr.contains("unexpected-exit"));
}

fn a_default_fault_must_remain() {
    let project = Scripted::new("", "vary: {leave_out: [kill, pause, partition, lost-reply, clock]}");
    let refused = project.ends_with(254, "run target.yaml --provider simulated");
    assert!(refused.stderr.contains("`leave_out` leaves none"), "{}", refused.stderr);
}

fn the_end_causes_no_trouble() {
    let project = Scripted::new("", "");
    project.write("follower.py", include_str!("follower.py"));
    project.write(
        "target.yaml",
        "name: pair\ntrouble: [FATAL]\nroles:\n  \
         db: {command: [python3, '{dir}/follower.py'], ports: {client: 7000}, ready: {port: client}}\n  \
         app: {command: [python3, '{dir}/follower.py', '{db.address}'], count: 3, depends_on: [db]}\n",
    );
    for provider in ["local", "simulated"] {
        project.ends_with(0, &format!("run target.yaml --provider {provider} --faults none --time-limit 1s"));
    }
}

fn an_interrupted_wait_is_no_recovery() {
    let case = CASES.iter().find(|it| it.habit == "keys-locked").expect("such a case");
    let folder = project(case, "local", "5m");
    let mut command = run(&folder.path().join("store"), &[]);
    command.arg(folder.path().join("campaign.yaml")).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("it starts");
    let mut said = BufReader::new(child.stderr.take().expect("a pipe")).lines().map_while(Result::ok);
    assert!(said.any(|line| line.contains("waiting for all")), "the recovery did not wait");
    let pid = nix::unistd::Pid::from_raw(child.id().try_into().expect("a process id"));
    nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGINT).expect("it runs");
    let summary = Vec::from_iter(said).join("\n");
    assert_eq!(child.wait_with_output().expect("it ends").status.code(), Some(130));
    assert!(summary.contains("Unknown") && !summary.contains("  recovered "), "{summary}");
}

fn judge(case: &Case) {
    let folder = project(case, "simulated", "10s");
    let done = finish(run(&folder.path().join("store"), &[]).arg(folder.path().join("campaign.yaml")));
    assert!(
        done.code == Some(case.code) && done.stderr.contains(case.words),
        "{:?}\n{}",
        done.code,
        done.stderr
    );
}

fn project(
    &Case { fronts, habit, step, .. }: &Case,
    provider: &str,
    recovery_limit: &str,
) -> tempfile::TempDir {
    let command =
        |part: &str| format!("command: [python3, '{{dir}}/shop.py', {part}, '{{db.address}}', {habit}]");
    let restart = if habit.starts_with("starts-once") { "never" } else { "always" };
    let role = |part: &str, more: &str| {
        format!(
            "  {part}: {{{}, env: {{V: '{{option.version}}'}}, ports: {{client: 7000}}, restart: {restart}, {more}}}\n",
            command(part)
        )
    };
    let mut target = format!(
        "name: shop\noptions: {{version: one}}\nclient: {{command: [python3, client.py, {habit}]}}\nroles:\n"
    );
    let probe = if habit == "slow-probe" { "{command: [sleep, '1.5']}" } else { "{port: client}" };
    target += &role("db", &format!("ready: {probe}, clients: {}", fronts == 0));
    if fronts > 0 {
        let ready = "ready: {http: /health, port: client}";
        target += &role("app", &format!("{ready}, clients: true, count: {fronts}, depends_on: [db]"));
    }
    if habit == "fragile" {
        target += "vary: {leave_out: [crashes]}\n";
    } else if habit.starts_with("starts-once") {
        target += "vary: {leave_out: [kill]}\n";
    }
    let rate = if ["keys-slow", "unseen-keys"].contains(&habit) { 300 } else { 20 };
    let campaign = format!(
        "provider: {provider}\nseed: 1\nrate: {rate}\nwarm_up: 2s\ntime_limit: 8s\nrecovery_limit: {recovery_limit}\ntargets: [target.yaml]\nschedule: [{step}]"
    );
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (name, text) in [
        ("shop.py", include_str!("shop.py")),
        ("client.py", include_str!("client.py")),
        ("target.yaml", &target),
        ("campaign.yaml", &campaign),
    ] {
        std::fs::write(folder.path().join(name), text).expect("it can be written");
    }
    folder
}
