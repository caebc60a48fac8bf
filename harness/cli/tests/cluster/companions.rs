//! Programs that no probe covers, such as a worker beside a server.

use squall_testing::Test;

use crate::scripted::Scripted;

const RUN: &str =
    "run campaign.yaml --provider simulated --seed 1 --warm-up 1s --time-limit 4s --faults none";
const DISK_FULL: &str = "schedule: [{at: 1s, for: 2s, fault: disk-full}]";
const KEYS: &str = "name: app\nvary: {nodes: [1]}\n";

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("companions_must_start_after_an_excused_exit", after_an_excused_exit),
        Test::new("companions_are_started_after_a_late_exit", after_a_late_exit),
        Test::new("companions_get_a_late_start_after_each_fault", after_each_fault),
        Test::new("companions_cannot_loop_behind_a_slow_watchdog", behind_a_watchdog),
        Test::new("companions_that_fail_slowly_are_not_overlooked", with_long_lives),
        Test::new("companions_get_time_for_a_late_start", with_time_for_a_start),
        Test::new("companions_must_stay_up_after_their_last_restart", after_a_last_restart),
        Test::new("companions_that_give_up_with_exit_code_0_are_named", giving_up),
        Test::new("companions_in_the_background_are_missed", in_the_background),
        Test::new("companions_that_outlive_failed_writes_are_named", after_failed_writes),
        Test::new(
            "companions_in_the_background_are_missed_even_if_they_come_late_or_go_early",
            early_children,
        ),
        Test::new("companions_keep_their_time_to_exit_through_a_pause", after_a_pause),
        Test::new("companions_get_only_a_little_longer_to_exit_on_a_slow_disk", on_a_slow_disk),
        Test::new("companions_get_little_from_a_fault_without_effect", beside_an_idle_fault),
        Test::new("companions_that_crash_on_a_full_disk_are_named", a_segfault),
        Test::new("companions_may_rest_beside_a_server_without_probes", a_job_beside_a_server),
        Test::new("companions_may_be_jobs_under_a_watchdog", jobs),
        Test::new("companions_may_end_with_a_stopped_server", with_a_stopped_server),
    ]
}

/// Runs `server` and `worker` on one node, with and without roles.
#[track_caller]
fn judge([server, worker]: [&str; 2], campaign: &str, code: i32) {
    let programs = "programs: [{name: server, command: [sh, '{dir}/app.sh']}, {name: worker, command: [sh, '{dir}/worker.sh']}]";
    let ready = "ready: {command: [test, '!', -e, /tmp/closed]}";
    for form in
        [format!("{KEYS}{programs}\n{ready}"), format!("name: app\nroles: {{node: {{{programs}, {ready}}}}}")]
    {
        let project = Scripted::new(server, "");
        project.write("target.yaml", form);
        project.write("worker.sh", worker);
        project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
        project.ends_with(code, RUN);
    }
}

fn after_an_excused_exit() {
    let worker = "sleep 0.3; test -e state && test ! -s state && exit 1\nwhile echo 1 > state; do sleep 0.2; done; exit 1";
    judge(["", worker], DISK_FULL, 1);
    judge(["", &worker.replace("test -e state", "false")], DISK_FULL, 0);
}

fn after_a_late_exit() {
    let worker =
        "rm -f /tmp/closed; while echo 1 > state; do sleep 0.2; done; touch /tmp/closed; sleep 3.5; exit 1";
    judge(["", worker], DISK_FULL, 0);
    judge([&worker.replace("3.5", "3.3"), &worker.replace("3.5", "4.5")], DISK_FULL, 0);
}

fn after_each_fault() {
    let script = "echo start; while echo 1 > state; do sleep 0.2; done; sleep 2.5; exit 1";
    let project = Scripted::new(script, "vary: {nodes: [1]}");
    let schedule = "[{at: 1s, for: 1s, fault: disk-full}, {at: 7s, for: 1s, fault: disk-full}]";
    project.write("campaign.yaml", format!("targets: [target.yaml]\nschedule: {schedule}"));
    project.ends_with(0, &RUN.replace("4s", "14s"));
    let log = std::fs::read_to_string(format!("{}/nodes/n1/app.log", project.latest())).expect("a log");
    assert_eq!(log.lines().filter(|line| *line == "start").count(), 3, "{log}");
}

fn behind_a_watchdog() {
    let campaign = "watchdog: 10s\nschedule: [{at: 2s, for: 2s, fault: kill}]";
    judge(["", "mkdir lock || { sleep 0.2; exit 1; }; exec sleep 1000"], campaign, 1);
    judge(["", "mkdir lock || ! mkdir again || { sleep 0.2; exit 1; }; exec sleep 1000"], campaign, 0);
}

fn with_long_lives() {
    for (life, code, words) in [(8, 1, "keeps ending"), (25, 0, "the watchdog restarts it")] {
        let project =
            Scripted::new(&format!("mkdir lock || {{ sleep {life}; exit 1; }}"), "vary: {nodes: [1]}");
        let campaign = "targets: [target.yaml]\nwatchdog: 20s\nschedule: [{at: 1s, for: 1s, fault: kill}]";
        project.write("campaign.yaml", campaign);
        let said = project.ends_with(code, &RUN.replace("4s", &format!("{}s", life + 3))).stderr;
        assert!(said.contains(words), "{said}");
    }
}

#[track_caller]
fn judge_roles(roles: &str, keys: &str, campaign: &str, code: i32) -> String {
    with_roles(roles, keys, campaign).ends_with(code, RUN).stderr
}

fn with_roles(roles: &str, keys: &str, campaign: &str) -> Scripted {
    let project = Scripted::new("", "");
    project.write("target.yaml", format!("name: app\nroles: {{{roles}}}\n{keys}"));
    project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
    project
}

fn giving_up() {
    let (worker, kill) =
        ("mkdir lock || exit 0; exec sleep 1000", "schedule: [{at: 3s, for: 500ms, fault: kill}]");
    let roles = |start| format!("worker: {{restart: always, command: '{start}; {worker}'}}");
    let said = judge_roles(&roles("mkdir tried && sleep 0.05 && exit 1"), "", kill, 2);
    assert!(said.contains("keeps ending with exit code 0"), "{said}");
    let said = judge_roles(&roles("sleep 2.5"), "", kill, 0);
    assert!(said.contains("not tested: whether `worker` on worker stays up"), "{said}");
}

fn in_the_background() {
    for (provider, server) in [("simulated", ""), ("simulated", "while sleep 0.3; do :; done"), ("local", "")]
    {
        for (lock, is_lost) in [("", true), ("-p", false)] {
            let script = format!("(mkdir {lock} lock && exec sleep 1000) & {server}");
            let project = Scripted::new(&script, "vary: {nodes: [1]}");
            let text = std::fs::read_to_string(project.path("target.yaml")).expect("it exists");
            project.write("target.yaml", text.replace("['true']", "'sleep 0.1; test -d lock'"));
            project.write(
                "campaign.yaml",
                "targets: [target.yaml]\nschedule: [{at: 1s, for: 500ms, fault: kill}]",
            );
            let said = project.ends_with(0, &RUN.replace("simulated", provider).replace("4s", "2s")).stderr;
            assert_eq!(
                said.contains("whether the child processes of `app` on n1 stay up"),
                is_lost,
                "{said}"
            );
        }
    }
}

fn early_children() {
    for script in [
        "sleep 0.5; (mkdir lock && exec sleep 1000) &",
        "sleep 1000 & (sleep 1; exit 1) &",
        "(mkdir once || exec sleep 1000; sleep 1) &",
    ] {
        let project = Scripted::new(script, "vary: {nodes: [1]}");
        project
            .write("campaign.yaml", "targets: [target.yaml]\nschedule: [{at: 2s, for: 500ms, fault: kill}]");
        let said = project.ends_with(0, RUN).stderr;
        assert!(said.contains("whether the child processes of `app` on n1 stay up"), "{script}: {said}");
    }
}

fn after_a_pause() {
    let worker = "while echo 1 > state; do sleep 0.2; done; for it in 1 2 3 4; do sleep 0.5; done; exit 1";
    let campaign = "schedule: [{at: 1s, for: 1s, fault: disk-full}, {at: 1500ms, for: 5s, fault: pause}]";
    for (worker, code) in [(worker, 0), (&*worker.replace("0.5", "1.5"), 1)] {
        let project = Scripted::new(worker, "vary: {nodes: [1]}");
        project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
        project.ends_with(code, &RUN.replace("4s", "15s"));
    }
}

fn on_a_slow_disk() {
    let campaign =
        "schedule: [{at: 1s, for: 1s, fault: disk-full}, {at: 1500ms, for: 20s, fault: slow-disk}]";
    let writes = "while echo 1 > state; do sleep 0.2; done";
    for (script, code) in [
        (format!("mkdir once && {{ {writes}; sleep 6; exit 1; }}; {writes}"), 0),
        (format!("{writes}; sleep 12; exit 1"), 1),
        (format!("mkdir once && {{ {writes}; exit 1; }}; echo 1 > state; sleep 6; exit 1"), 1),
    ] {
        let project = Scripted::new(&script, "vary: {nodes: [1]}");
        project.write("campaign.yaml", format!("targets: [target.yaml]\n{campaign}"));
        let said = project.ends_with(code, &RUN.replace("4s", "22s")).stderr;
        let words = if code == 0 { "takes that for the cause" } else { "ended by itself" };
        assert!(said.contains(words), "{script}: {said}");
    }
}

fn beside_an_idle_fault() {
    let campaign = "schedule: [{at: 1s, for: 1s, fault: {disk-full: {targets: all, bounded: false}}}, {at: 3s, for: 9s, fault: pause, on: side}]";
    for (life, code, words) in [
        ("2.5", 0, "`side` on side ended with exit code 3"),
        ("3.5", 0, "takes that for the cause"),
        ("5", 1, "ended by itself"),
    ] {
        let roles = format!(
            "scribe: {{command: 'while sleep 0.2; do echo 1 > state; done'}}, side: {{command: 'mkdir once || exec sleep 1000; sleep {life}; exit 3'}}"
        );
        let said = with_roles(&roles, "", campaign).ends_with(code, &RUN.replace("4s", "14s")).stderr;
        assert!(said.contains(words), "{life}: {said}");
    }
}

fn a_segfault() {
    let roles = "app: {command: 'while echo 1 > state; do sleep 0.2; done; kill -SEGV $$'}";
    let said = judge_roles(roles, "", DISK_FULL, 0);
    assert!(said.contains("(SIGSEGV) after a fault of its disk"), "{said}");
}

fn after_failed_writes() {
    for (kill, is_named) in [("100ms", true), ("3s", false)] {
        let project = Scripted::new("while sleep 0.2; do echo 1 > state; done", "vary: {nodes: [1]}");
        let schedule =
            format!("[{{at: 1s, for: 1s, fault: disk-full}}, {{at: {kill}, for: 200ms, fault: kill}}]");
        project.write("campaign.yaml", format!("targets: [target.yaml]\nschedule: {schedule}"));
        let said = project.ends_with(0, RUN).stderr;
        assert_eq!(said.contains("n1 was not restarted after the last fault"), is_named, "{said}");
    }
}

fn with_time_for_a_start() {
    let scribe =
        |delay| format!("command: 'while echo 1 > state; do sleep 0.2; done; sleep {delay}; exit 1'");
    let full = |role| format!("{{at: 1s, for: 2s, fault: disk-full, on: {role}}}");
    let (one, both) = (format!("late: {{{}}}", scribe(4.0)), [full("late"), full("other")].join(", "));
    let roles = format!("{one}, other: {{restart: on-failure, {}}}", scribe(2.5));
    judge_roles(&roles, "", &format!("recovery_limit: 5s\nschedule: [{both}]"), 0);
    judge_roles(&one, "", &format!("recovery_limit: 5s\nwatchdog: 20s\nschedule: [{}]", full("late")), 0);
}

fn after_a_last_restart() {
    let roles = "worker: {restart: always, command: 'sleep 1; mkdir lock || exit 1; exec sleep 1000'}";
    judge_roles(roles, "test: {workload: 'true'}", "schedule: [{at: 2s, for: 1s, fault: kill}]", 1);
}

fn a_job_beside_a_server() {
    let programs = "[{name: server, command: 'exec sleep 1000'}, {name: job, command: 'sleep 0.001'}]";
    judge_roles(&format!("web: {{ports: {{client: 80}}, programs: {programs}}}"), "", "watchdog: 10s", 0);
}

fn jobs() {
    let project = Scripted::new("", "");
    let roles =
        "server: {command: 'exec sleep 1000'}, early: {command: 'sleep 0.1'}, late: {command: 'sleep 0.13'}";
    project.write("target.yaml", format!("name: app\nroles: {{{roles}}}"));
    project.write("campaign.yaml", "targets: [target.yaml]\nwatchdog: 2s\nrecovery_limit: 5s");
    let said = project.ends_with(0, RUN).stderr;
    assert!(said.contains("it counts as a job"), "{said}");
}

fn with_a_stopped_server() {
    let server = "touch up; trap 'rm up; sleep 0.5; exit' TERM; while sleep 0.1; do :; done";
    judge(
        [server, "sleep 0.1; while test -e up; do sleep 0.05; done"],
        "schedule: [{at: 1s, for: 1s, fault: stop}]",
        0,
    );
}
