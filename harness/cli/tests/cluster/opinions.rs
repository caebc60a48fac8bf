//! What a hunt says beside its findings: whether the test can fail, whether the real kernel agrees, and what else its
//! runs have shown.

mod innocents;
mod notices;
mod parts;
mod threads;

use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};
use squall_cluster::Capability::Disk;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{can, clusters, python};
use crate::support::{Done, finish, squall};

pub fn tests() -> Vec<Test> {
    let gate = [
        Test::new("hunts_say_what_a_test_would_notice", a_test_is_told_what_it_would_notice),
        Test::new("hunts_doubt_a_test_that_notices_nothing", a_blind_test_is_not_green),
        Test::new("hunts_notice_a_crash_under_restart", notices::a_crash_under_restart_is_not_green),
        Test::new("hunts_notice_a_start_that_fails_sometimes", notices::a_shared_start_hides_no_failed_one),
        Test::new("hunts_notice_a_crashed_worker", notices::a_crashed_worker_is_not_green),
        Test::new("hunts_notice_a_crash_at_a_stop", notices::a_crash_at_a_stop_is_not_green),
        Test::new("a_dead_thread_of_a_node_is_a_crash", threads::a_dead_thread_of_a_node_is_a_crash),
        Test::new("a_dead_thread_of_a_check_is_told", threads::a_dead_thread_of_a_check_is_told),
        Test::new(
            "a_dead_thread_of_a_verifier_leaves_no_verdict",
            threads::a_dead_thread_of_a_verifier_leaves_no_verdict,
        ),
        Test::new("a_withheld_failure_is_not_green", threads::a_withheld_failure_leaves_no_verdict),
        Test::new("a_failure_behind_exit_code_0_is_not_green", threads::a_printed_failure_leaves_no_verdict),
        Test::new(
            "a_client_that_never_connects_again_leaves_no_verdict",
            innocents::a_client_that_never_connects_again_leaves_no_verdict,
        ),
        Test::new("a_slow_probe_gets_its_limit", parts::a_slow_probe_gets_its_limit),
        Test::new("hunts_cut_the_power_early", notices::the_role_with_files_loses_power_first),
        Test::new("a_power_loss_empties_memory", || a_power_loss_empties_memory("simulated")),
        clusters("a_power_loss_empties_memory_on_local", || a_power_loss_empties_memory("local"))
            .needs(can(Disk)),
        Test::new("replays_doubt_a_crash", notices::the_replay_of_a_crash_passes_only_after_its_fix),
    ];
    let nightly = [
        Test::new("a_replica_may_wait_for_tcp", || innocents::a_replica_may_wait_for_tcp("simulated")),
        Test::new(
            "a_check_that_cannot_be_loaded_is_no_violation",
            innocents::a_check_that_cannot_be_loaded_is_no_violation,
        ),
        Test::new(
            "hunts_notice_no_crash_in_other_ends_of_children",
            notices::other_ends_of_children_are_no_crashes,
        ),
        Test::new(
            "hunts_notice_a_worker_outside_of_a_fault",
            notices::only_a_fault_at_that_time_excuses_a_worker,
        ),
        Test::new("hunts_notice_a_start_that_never_serves", notices::a_start_that_never_serves_is_retried),
        Test::new("hunts_notice_a_stall_beside_a_known_loss", notices::a_known_loss_hides_no_stall),
        Test::new(
            "hunts_notice_a_role_that_never_lost_power",
            notices::a_role_that_never_lost_power_is_named,
        ),
        Test::new("hunts_notice_a_crash_of_any_earlier_hunt", notices::no_later_hunt_forgets_a_crash),
        Test::new("hunts_finish_a_run_that_has_failed", notices::the_time_limit_drops_no_failure),
        Test::new("hunts_notice_a_rare_stall", notices::a_rare_stall_is_not_green),
        Test::new("hunts_notice_a_rare_unsupported_call", notices::a_rare_unsupported_call_is_not_green),
        Test::new("hunts_notice_a_finding_that_was_not_retried", an_unretried_finding_stays_open),
        Test::new("hunts_notice_a_crash_of_other_options", notices::another_option_closes_no_crash),
        clusters("hunts_cut_the_power_on_local", notices::real_nodes_lose_power_early).needs(can(Disk)),
        Test::new("default_runs_name_their_gaps", notices::a_default_run_ends_with_what_it_has_not_tested),
        Test::new("failed_recoveries_name_failpoints", notices::a_failed_recovery_names_its_failpoints),
        clusters("flushes_of_the_whole_disk_save_data", whole_flushes_save_data).needs(can(Disk)),
        Test::new("hunts_pass_a_stateless_service", a_stateless_service_stays_green),
        Test::new("hunts_tell_a_harm_without_effect_from_a_missed_one", repetitions_need_an_effect),
        Test::new("hunts_tell_a_check_from_a_parser", parsers_are_no_checks),
        Test::new("hunts_pass_a_test_of_convergence", convergence_is_a_check),
        Test::new("hunts_warn_if_every_run_has_a_known_finding", known_findings_may_hide_others),
        Test::new(
            "hunts_report_a_failed_start_beside_a_known_finding",
            a_known_finding_does_not_hide_a_failed_start,
        ),
        Test::new("a_second_kind_of_kill_waits_for_a_slow_start", restarts_wait_for_each_other),
        Test::new("a_failure_without_faults_gets_its_own_run", a_restart_does_not_hide_a_failed_trial),
        Test::new("a_crash_in_the_trial_of_the_rate_is_told", a_backlog_does_not_excuse_a_crash),
        Test::new("a_failed_assert_in_the_trial_of_the_rate_is_told", a_broken_trial_is_told),
        Test::new("a_restart_in_the_trial_of_the_rate_is_told", a_restart_in_a_trial_is_told),
        Test::new("own_exceptions_of_every_request_are_told", own_exceptions_are_told),
        Test::new("one_kind_of_restart_hides_no_other", each_kind_of_exit_is_told),
        Test::new("trouble_before_a_disk_fault_is_not_excused", a_fault_excuses_only_later_trouble),
        Test::new("hunts_harm_test_commands", test_commands_are_tried),
        Test::new("hunts_carry_a_blind_test_through_shards", blindness_survives_shards_and_resuming),
        Test::new("a_shard_with_a_finding_tries_the_test", a_shard_with_a_finding_tries_the_test),
        Test::new("commands_that_never_run_are_named", parts::commands_that_never_run_are_named),
        Test::new(
            "a_driver_or_an_option_that_never_works_is_not_green",
            parts::a_driver_or_an_option_that_never_works_is_not_green,
        ),
        Test::new("known_findings_hide_no_check", parts::known_findings_hide_no_check),
        Test::new(
            "a_final_command_convicts_only_of_a_lasting_outage",
            parts::a_final_command_convicts_only_of_a_lasting_outage,
        ),
        Test::new("an_edited_final_check_is_no_fix", parts::an_edited_final_check_is_no_fix),
        Test::new("a_check_below_main_is_refused", parts::a_check_below_main_is_refused),
        Test::new(
            "a_known_invariant_passes_and_hides_no_source",
            parts::a_known_invariant_passes_and_hides_no_source,
        ),
        Test::new(
            "a_verifier_cannot_swallow_a_segmentation_fault",
            parts::a_verifier_cannot_swallow_a_segmentation_fault,
        ),
        Test::new("workers_doubt_a_blind_test", blindness_reaches_the_merge_of_workers),
        Test::new("hunts_forgive_a_start_that_was_fixed", notices::a_fixed_start_is_forgiven),
        Test::new("hunts_notice_errors_in_checks", notices::errors_in_checks_are_not_green),
        Test::new(
            "hunts_notice_a_final_command_that_hangs",
            notices::a_final_command_that_hangs_is_not_green,
        ),
        Test::new("hunts_notice_an_exit_that_is_no_crash", notices::an_ordinary_exit_is_a_warning),
        Test::new("hunts_notice_the_age_of_lost_writes", notices::the_age_of_lost_writes_is_tested_or_named),
        clusters("hunts_notice_a_full_store", notices::a_full_store_loses_no_finding),
        clusters("a_replica_may_wait_for_tcp_on_local", || innocents::a_replica_may_wait_for_tcp("local")),
        Test::new(
            "hunts_notice_a_rare_error_of_a_check",
            innocents::a_hunt_passes_no_check_that_sometimes_has_an_error,
        ),
        clusters(
            "hunts_notice_a_crash_in_an_unfinished_run",
            notices::the_time_limit_drops_no_crash_on_local,
        ),
        Test::new(
            "hunts_end_if_no_run_can_be_simulated",
            notices::an_unsupported_call_in_each_run_ends_a_hunt,
        ),
        Test::new(
            "hunts_credit_no_check_that_could_not_connect",
            a_check_without_a_connection_notices_nothing,
        ),
        Test::new("faults_of_links_hit_the_clients_of_a_single_node", links_of_a_single_node),
        clusters("hunts_harm_on_local", harms_work_on_local),
        clusters("doctor_tries_whether_a_test_can_fail", doctor_harms),
        clusters("hunts_ask_the_real_kernel", the_real_kernel_is_asked),
        clusters("hunts_wait_for_a_hang_on_the_real_kernel", a_hang_is_awaited),
    ];
    gate.into_iter().chain(nightly.map(Test::nightly)).map(|test| test.needs(python)).collect()
}

const CAMPAIGN: &str = "targets: [./target.yaml]\nwarm_up: 100ms\ntime_limit: 1s\nrecovery_limit: 10s\nrate: 40\n\
    concurrency: 2\nschedule: [{at: 400ms, fault: kill, for: 100ms}]\n";

/// The counter with its flaws, and a test.
struct Project(TempDir);

impl Project {
    /// `checks` is the argument of the workload.
    fn new(flaws: &str, checks: &str) -> Project {
        Project::with(
            flaws,
            json!({"client": {"command": ["/usr/bin/python3", "-S", "workload.py", checks]}}),
        )
    }

    /// `keys` are added to the description.
    fn with(flaws: &str, mut keys: Json) -> Project {
        let project = Project(tempfile::tempdir().expect("a folder"));
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/opinions");
        let mut cc = Command::new("cc");
        cc.args(["-Wall", "-Wextra", "-Werror", "-o"]).arg(project.0.path().join("counter"));
        let built = finish(cc.arg(sources.join("counter.c")));
        assert_eq!(built.code, Some(0), "{}", built.stderr);
        project.write("workload.py", include_str!("opinions/workload.py"));
        project.write("campaign.yaml", CAMPAIGN);
        keys["name"] = "counter".into();
        let db = &mut keys["roles"]["db"];
        (db["command"], db["env"]) = (json!(["{dir}/counter"]), json!({ "FLAWS": flaws }));
        (db["ports"], db["ready"]) = (json!({"client": 7000}), json!({"port": "client"}));
        project.write("target.yaml", &keys.to_string());
        project
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.0.path().join(file), text).expect("a file");
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).expect("a file")
    }

    fn squall(&self, code: i32, args: &str) -> Done {
        let mut command = squall();
        command.current_dir(self.0.path()).env("TMPDIR", self.0.path());
        command.args(args.split(' ')).args(["--format", "json"]);
        // With some seeds, no operation falls into the campaign's short fault.
        if args.starts_with("run ") && !args.contains("--seed ") {
            command.args(["--seed", "1"]);
        }
        let done = finish(&mut command);
        assert_eq!(done.code, Some(code), "{args}: {}\n{}", done.stderr, done.json);
        done
    }

    fn hunt(&self, code: i32, flags: &str) -> Done {
        self.squall(code, &format!("hunt campaign.yaml --parallel 1 {flags}"))
    }

    /// Requires a text in the terminal and on the page.
    fn shows(&self, done: &Done, text: &str) {
        assert!(done.stderr.contains(text), "{text}: {}", done.stderr);
        assert!(self.read("store/latest/index.html").contains(text), "the page lacks: {text}");
    }
}

/// The results of lost data, a wrong answer, a repeated request and an outage.
fn results(done: &Done) -> Vec<&str> {
    let harms = done.json["harms"].as_array().expect("a list");
    harms.iter().filter_map(|harm| harm["result"].as_str()).collect()
}

fn a_test_is_told_what_it_would_notice() {
    let project = Project::new("", "losses");
    let done = project.hunt(0, "--seeds 1 --time-limit 1h");
    let [lost, _, repeated, outage] = results(&done)[..] else { panic!("{}", done.json) };
    assert_eq!([lost, repeated, outage], ["noticed", "not-noticed", "noticed-by-squall"], "{}", done.stderr);
    assert_eq!(done.json["harms"][0]["checks"], json!(["nothing is lost"]));
    project.shows(&done, "would notice lost data");
    project.shows(&done, "would not notice a request applied twice");
    assert_eq!((&done.json["seeds"], &done.json["findings"]), (&json!(1), &json!([])));
    assert_eq!(project.read("store/latest/seeds.jsonl").lines().count(), 1);
}

/// The program needs a folder of its set-up, and cannot start beside its old locks.
fn a_power_loss_empties_memory(provider: &str) {
    let project = Project::new("", "losses");
    let mut target: Json = serde_json::from_str(&project.read("target.yaml")).expect("JSON");
    let db = &mut target["roles"]["db"];
    db["setup"] = json!([{"command": "mkdir /run/app && touch /run/pid"}]);
    db["command"] =
        "mkdir /run/app/lock /dev/shm/lock && ! grep . /run/pid && echo 1 >/run/pid && exec {dir}/counter"
            .into();
    project.write("target.yaml", &target.to_string());
    let run = format!("run campaign.yaml --provider {provider}");
    project.squall(1, &run);
    project.write("campaign.yaml", &CAMPAIGN.replace("kill", "power-loss"));
    project.squall(0, &run);

    let test = json!({"on": "db", "workload": "{dir}/counter {db.address} 'get 0' && echo >>/run/ledger", "pause": "50ms",
        "setup": "echo first >/run/ledger", "finally": "grep first /run/ledger"});
    let project = Project::with("", json!({ "test": test }));
    project.write("campaign.yaml", &CAMPAIGN.replace("kill", "power-loss"));
    project.squall(0, &run);
}

fn whole_flushes_save_data() {
    for flaw in ["syncs-all", "syncs-disk"] {
        let project = Project::new(flaw, "losses");
        project.write("campaign.yaml", &CAMPAIGN.replace("kill", "power-loss"));
        project.squall(0, "run campaign.yaml --provider local");
        project.squall(0, "run campaign.yaml --provider simulated");
    }
    // The power fails before any flush has succeeded again, so the counter must have been told of the errors.
    let project = Project::new("syncs-disk", "losses");
    let errors = "{at: 200ms, for: 600ms, fault: {disk-error: {bounded: false, calls: [fsync], share: 1}}}, ";
    let campaign =
        CAMPAIGN.replace("kill", "power-loss").replace("[{at: 400ms", &format!("[{errors}{{at: 600ms"));
    project.write("campaign.yaml", &campaign);
    project.squall(0, "run campaign.yaml --provider local");
    project.squall(0, "run campaign.yaml --provider simulated");
}

fn an_unretried_finding_stays_open() {
    let (project, quick) = (Project::new("forgets", "losses"), "--no-shrink --no-harms --seeds 1");
    project.hunt(1, &format!("{quick} --store lost"));
    project.write("target.yaml", &project.read("target.yaml").replace("forgets", "wraps"));
    project.hunt(1, &format!("{quick} --store crashed --seed 50"));
    project.write("k", "counter/crash/*\ncounter/exits/*\ncounter/recovery/*\n");
    let masked = project.hunt(2, &format!("{quick} --from lost --known k --store masked"));
    assert!(masked.stderr.contains("were not retried"), "{}", masked.stderr);
    project.squall(1, "hunt --merge lost crashed --store first");
    project.write("target.yaml", &project.read("target.yaml").replace("wraps", ""));
    let short = project.hunt(2, &format!("{quick} --from first"));
    project.shows(&short, "were not retried");
    project.hunt(0, &format!("{quick} --from store --store third"));
    project.squall(0, "hunt --merge store third --store both");
    project.hunt(0, &format!("{quick} --resume"));
    project.write("campaign.yaml", &CAMPAIGN.replace("kill", "pause"));
    project.shows(&project.hunt(0, &format!("{quick} --from lost")), "cannot be retried");
}

fn a_blind_test_is_not_green() {
    let project = Project::new("", "nothing");
    let done = project.hunt(2, "--seeds 1 --time-limit 1h");
    assert_eq!(results(&done), ["not-noticed", "not-noticed", "not-noticed", "noticed-by-squall"]);
    project.shows(&done, "noticed none of the harms");
}

fn a_stateless_service_stays_green() {
    let done = Project::new("", "arithmetic").hunt(0, "--seeds 1");
    assert_eq!(results(&done), ["not-tried", "noticed", "not-tried", "noticed-by-squall"]);
    let done = Project::with("", json!({})).hunt(0, "--seeds 1");
    assert!(done.stderr.contains("not tried, because there is no test code"), "{}", done.stderr);
}

fn parsers_are_no_checks() {
    let done = Project::new("says-ok", "nothing").hunt(2, "--seeds 1");
    assert_eq!(results(&done)[1], "not-noticed");

    // The command fails on another status or key, on invalid JSON or another date, and ignores the value.
    let command = r#"got=$(./counter $DB 'http 1') || { echo $got; exit 1; }; echo $got | grep -Eq '200 .*"state":(true|null),"at":"2020-09-30T23:59:59Z"'"#;
    let test = json!({"test": {"env": {"DB": "{db.address}"}, "pause": "100ms", "workload": command}});
    assert_eq!(results(&Project::with("", test).hunt(2, "--seeds 1"))[1], "not-noticed");
}

/// Its checks are blind, but after the loss of data it can no longer connect for them.
fn a_check_without_a_connection_notices_nothing() {
    let done = Project::new("", "logs-in").hunt(2, "--seeds 1");
    assert!(!results(&done).contains(&"noticed"), "{}", done.json);
}

fn links_of_a_single_node() {
    for fault in ["delay", "reset", "flap"] {
        let project = Project::new("", "losses");
        project
            .write("campaign.yaml", &CAMPAIGN.replace("kill, for: 100ms", &format!("{fault}, for: 500ms")));
        project.squall(0, "run campaign.yaml --provider simulated");
    }
}

fn known_findings_may_hide_others() {
    let project = Project::new("forgets", "losses");
    project.write("known.txt", "counter/*");
    project.shows(&project.hunt(0, "--seeds 2 --known known.txt"), "what the known findings hide");
}

/// The program logs the known line, and then dies of something else.
fn a_known_finding_does_not_hide_a_failed_start() {
    let project = Project::with("", json!({}));
    let db = json!({"command": "echo BROKEN index; sleep 1; exit 3", "ports": {"client": 7000}, "ready": {"port": "client"}});
    project.write(
        "target.yaml",
        &json!({"name": "dead", "trouble": ["BROKEN"], "roles": {"db": db}}).to_string(),
    );
    project.write("known.txt", "dead/crash/*");
    project.shows(&project.hunt(2, "--seeds 2 --known known.txt"), "dead/unjudged/failed-start/db/code-3");
    project.write("known.txt", "dead/*");
    let done = project.hunt(2, "--seeds 2 --known known.txt");
    project.shows(&done, "too few runs have a verdict");
    assert!(!done.stderr.contains("two different runs"), "{}", done.stderr);
    project.hunt(1, "--seeds 2 --keep-going --store unlisted");
    let merged = project.squall(2, "hunt --merge unlisted --known known.txt");
    project.shows(&merged, "too few runs have a verdict apart from known findings: 0 of 2");
}

/// Each life logs that it starts, and 4 s later that it serves.
fn restarts_wait_for_each_other() {
    serves_in_each_life("echo starts; sleep 4; echo serves; exec {dir}/counter");
    serves_in_each_life("echo starts; (sleep 0.4; echo serves) & exec {dir}/counter");
}

fn serves_in_each_life(command: &str) {
    let project = Project::with("", json!({}));
    let db = json!({"command": command, "ports": {"client": 7000}, "ready": {"port": "client"}});
    project.write("target.yaml", &json!({"name": "slow", "roles": {"db": db}}).to_string());
    for seed in 1..=4 {
        let store = format!("store{seed}");
        project.squall(
            0,
            &format!("run target.yaml --provider simulated -f kill,stop --seed {seed} --store {store}"),
        );
        let log = crate::support::only_run(&project.0.path().join(store)).join("nodes/db/db.log");
        let log = std::fs::read_to_string(log).expect("a log");
        assert_eq!(log.matches("starts").count(), log.matches("serves").count(), "seed {seed}: {log}");
    }
}

fn a_restart_does_not_hide_a_failed_trial() {
    for (checks, faults, code) in
        [("eventually", "", 1), ("eventually", " --faults kill", 1), ("assert", " --faults kill", 255)]
    {
        let command = format!("run target.yaml --provider simulated --seed 1{faults}");
        let done = Project::new("lags", checks).squall(code, &command);
        assert!(done.stderr.contains("a trial with `--faults none"), "{}", done.stderr);
        assert_eq!(done.json["runs"].as_array().map(Vec::len), Some(2), "{}", done.json);
    }
}

fn a_backlog_does_not_excuse_a_crash() {
    let command = "run target.yaml --provider simulated --seed 1 --time-limit 1s --faults none";
    let done = Project::new("overflows", "eventually").squall(1, command);
    assert!(done.stderr.contains("`--faults none --rate 1000` has failed"), "{}", done.stderr);
}

/// Too short to send as much as the second trial of the rate.
const SHORT_RUN: &str =
    "run target.yaml --provider simulated --seed 1 --time-limit 500ms --warm-up 0s --faults none";

fn a_broken_trial_is_told() {
    for (checks, told) in [
        ("few", "--rate 1000` has failed"),
        ("few-or-raise", "--rate 1000`, an exception at"),
        ("few-or-retry", "--rate 1000`, an exception at"),
    ] {
        let done = Project::new("", checks).squall(0, SHORT_RUN);
        assert!(done.stderr.contains(told) && done.stderr.contains("too many"), "{}", done.stderr);
        assert!(!done.stderr.contains("exception at /squall/"), "{}", done.stderr);
    }
}

fn own_exceptions_are_told() {
    let done = Project::new("", "complains").squall(0, "run campaign.yaml --provider simulated --seed 1");
    let told = [
        "Overflow: in connect",
        "Overflow: in add",
        "Underflow: in add",
        "Overflow: in audit",
        "Underflow: in a future",
        "Overflow: once more",
    ];
    assert_eq!(told.map(|it| done.stderr.matches(it).count()), [1; 6], "{}", done.stderr);
}

fn each_kind_of_exit_is_told() {
    let client = json!({"command": ["/usr/bin/python3", "-S", "workload.py", "losses"]});
    let project =
        Project::with("recycles", json!({"client": client, "roles": {"db": {"restart": "always"}}}));
    let done = project
        .squall(0, "run target.yaml --provider simulated --seed 1 --rate 20 --time-limit 20s --faults none");
    assert!(
        done.stderr.contains("with exit code 0") && done.stderr.contains("with signal 11"),
        "{}",
        done.stderr
    );
}

fn a_restart_in_a_trial_is_told() {
    for (flaws, code) in [("gives-up", 2), ("gives-up quietly", 0)] {
        let client = json!({"command": ["/usr/bin/python3", "-S", "workload.py", "losses"]});
        let project = Project::with(flaws, json!({"client": client, "roles": {"db": {"restart": "always"}}}));
        let done = project.squall(0, SHORT_RUN);
        let told = format!("--rate 1000`, `db` on db ended with exit code {code}");
        assert!(done.stderr.contains(&told), "{}", done.stderr);
    }
}

fn a_fault_excuses_only_later_trouble() {
    for (delay, code) in [(0, 1), (4, 0)] {
        let project = Project::with("", json!({}));
        let command = format!("sleep {delay}; echo BROKEN; exec sleep 1000");
        let writer = "while :; do echo x >> data; sleep 0.2; done 2>/dev/null";
        let programs = json!([{"name": "db", "command": writer}, {"name": "audit", "command": command}]);
        let target = json!({"name": "noisy", "roles": {"db": {"programs": programs}}, "trouble": ["BROKEN"]});
        project.write("target.yaml", &target.to_string());
        let step = json!({"at": "2s", "for": "3s", "fault": {"disk-full": {"bounded": false}}});
        let campaign =
            json!({"targets": ["./target.yaml"], "warm_up": "0s", "time_limit": "6s", "schedule": [step]});
        project.write("full.yaml", &campaign.to_string());
        let done = project.squall(code, "run full.yaml --provider simulated --seed 1");
        assert_eq!(done.stderr.contains("is excused"), code == 0, "{}", done.stderr);
    }
}

fn convergence_is_a_check() {
    let done = Project::new("", "agreement").hunt(0, "--seeds 1");
    assert_eq!(done.json["harms"][1]["checks"], json!(["two reads agree"]));
    assert_eq!(results(&Project::new("", "second-try").hunt(2, "--seeds 1"))[1], "not-noticed");
}

fn repetitions_need_an_effect() {
    let repeated = |flaws| Project::new(flaws, "both").hunt(0, "--seeds 1").json["harms"][2].clone();
    assert_eq!(repeated("")["checks"], json!(["nothing is added twice"]));
    assert_eq!(repeated("recognizes-ids")["result"], "not-tried");
}

fn test_commands_are_tried() {
    let hunt = |code, command: &str| {
        let test =
            json!({"test": {"env": {"DB": "{db.address}"}, "pause": "100ms", "workload": {"try": command}}});
        Project::with("", test).hunt(code, "--seeds 1")
    };
    let done = hunt(0, "got=$(./counter $DB 'double 21') || { echo $got; exit 1; }; [ $got = 42 ]");
    assert_eq!(results(&done), ["not-tried", "noticed", "not-tried", "noticed"]);
    let done = hunt(2, "./counter $DB 'add 1' || true");
    assert_eq!(results(&done), ["not-noticed", "not-noticed", "not-tried", "noticed-by-squall"]);
    // It fails without a server, and compares nothing.
    let done = hunt(2, "./counter $DB 'add 1'");
    assert_eq!(results(&done), ["not-noticed", "not-noticed", "not-tried", "noticed"]);
}

fn blindness_reaches_the_merge_of_workers() {
    let project = Project::new("", "nothing");
    project.hunt(0, "--seeds 2 --share place --no-harms --store a");
    project.hunt(2, "--seeds 2 --share place --store b");
    project.shows(&project.squall(2, "hunt --merge place"), "noticed none of the harms");
    // What a resumed worker's test noticed before says nothing about today's.
    let (workload, sharp) = (project.read("workload.py"), "--seeds 2 --store c");
    project.write("workload.py", &workload.replace("sys.argv[1]", "'both'"));
    project.hunt(0, &format!("{sharp} --share yesterday"));
    project.write("workload.py", &workload);
    // With these dates, another worker has tried the harms while this one ran.
    let later = std::time::SystemTime::now() + std::time::Duration::from_secs(3600);
    for note in std::fs::read_dir(project.0.path().join("place/board")).expect("a board").flatten() {
        std::fs::File::open(note.path()).and_then(|it| it.set_modified(later)).expect("own file");
    }
    project.hunt(0, &format!("{sharp} --share place --resume"));
    project.squall(2, "hunt --merge place");
}

fn blindness_survives_shards_and_resuming() {
    let project = Project::new("", "nothing");
    project.hunt(2, "--seeds 1 --shard 1/2 --store parts");
    assert_eq!(project.hunt(0, "--seeds 1 --shard 2/2 --store parts --no-harms").json["harms"], json!([]));
    project.shows(&project.squall(2, "hunt --merge parts"), "noticed none of the harms");
    project.hunt(0, "--seeds 1 --shard 1/2 --store parts --resume --no-harms");
    project.hunt(2, "--seeds 1 --shard 1/2 --store parts --resume");
    // A better test is tried anew.
    project.write("workload.py", &project.read("workload.py").replace("sys.argv[1]", "'both'"));
    project.hunt(0, "--seeds 1 --shard 1/2 --store parts --resume");
    project.squall(0, "hunt --merge parts");
}

/// The counter complains in about half of its restarts.
fn a_shard_with_a_finding_tries_the_test() {
    let project = Project::new("", "nothing");
    let complain = "mkdir first || [ $(od -An -N1 -tu1 /dev/urandom) -lt 128 ] || echo BROKEN";
    parts::before_start(&project, complain, &[("trouble", json!(["BROKEN"]))]);
    project.write("known.txt", "counter/crash/*");
    project.hunt(1, "--seed 1 --seeds 12 --keep-going --no-shrink --shard 1/1 --store parts");
    project.shows(&project.squall(2, "hunt --merge parts --known known.txt"), "noticed none of the harms");
}

fn harms_work_on_local() {
    let done = Project::new("", "both").hunt(0, "--seeds 1 --provider local");
    assert_eq!(results(&done), ["noticed", "not-tried", "noticed", "noticed-by-squall"]);
}

fn doctor_harms() {
    let done = Project::new("", "both").squall(0, "doctor target.yaml --harms");
    assert_eq!(results(&done)[0], "noticed");
    let blind = Project::new("", "nothing");
    let warnings = blind.squall(0, "doctor target.yaml").json["warnings"].to_string();
    assert!(warnings.contains("`nothing is lost`, which was never evaluated"), "{warnings}");
    assert!(
        blind.squall(1, "doctor target.yaml --harms").json["problems"].to_string().contains("noticed none")
    );
}

/// The recovery takes longer than a tenth of the hunt's time.
fn a_hang_is_awaited() {
    let project = Project::with("", json!({}));
    let command = "mkdir first || exec sleep 1000; exec {dir}/counter";
    let db = json!({"command": command, "ports": {"client": 7000}, "ready": {"port": "client"}});
    project.write("target.yaml", &json!({"name": "stuck", "roles": {"db": db}}).to_string());
    project.shows(&project.hunt(1, "--seeds 1 --time-limit 1min"), "also on the real kernel, 1 of 1");
}

fn the_real_kernel_is_asked() {
    let project = Project::new("forgets", "losses");
    let done = project.hunt(1, "--seeds 1 --time-limit 5min");
    project.shows(&done, "also on the real kernel");
    assert!(done.stderr.contains("`--known`: counter/properties/nothing-is-lost"), "{}", done.stderr);
    assert!(done.json["findings"][0]["real_kernel"]["failed"].as_u64() > Some(0), "{}", done.json);

    // Computing takes no time in a simulation.
    let hasty = "import time\nbegun = time.monotonic()\nsum(range(10**6))\n\
        print('FATAL' if time.monotonic() - begun < 1e-3 else 'fine', flush=True)\ntime.sleep(1e6)";
    let db = json!({"command": ["/usr/bin/python3", "-S", "-c", hasty]});
    project.write(
        "target.yaml",
        &json!({"name": "hasty", "roles": {"db": db}, "trouble": ["FATAL"]}).to_string(),
    );
    let done = project.hunt(1, "--seeds 1 --time-limit 2min --keep-going");
    project.shows(&done, "seen only in the simulation");
}
