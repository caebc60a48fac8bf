//! Applications: roles, aimed faults, and workloads that a client defines.

mod aimed;
mod commands;
mod own;
mod requests;
pub mod shipped;
mod twins;
mod within;

use std::path::PathBuf;

use serde_json::Value as Json;
use squall_cluster::Capability::LinkQuality;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{can, clusters};
use crate::support::{Done, finish, only_run, run};

/// The interpreter of the fixture and of the examples, which need Debian's drivers.
const PYTHON: &str = "/usr/bin/python3";

pub fn simulated() -> Vec<Test> {
    let own = [
        Test::new("simulated_faults_hit_only_what_they_are_aimed_at", || {
            aimed::hit_only_their_aim("simulated")
        }),
        Test::new("a_simulated_reply_is_lost_after_its_request_arrived", || {
            aimed::replies_are_lost("simulated")
        }),
        Test::new("twins_are_separated_and_not_judged", twins::are_separated_and_not_judged),
        Test::new("a_job_that_outlasts_a_fault_has_met_it", twins::a_job_may_outlast_the_fault),
        Test::new("random_faults_keep_within_roles", aimed::random_faults_keep_within_roles),
        Test::new("nodes_come_back_after_crashes_forced_stops_and_disk_errors", aimed::nodes_come_back),
        Test::new("properties_decide_the_verdict_under_their_own_names", own::properties_decide),
        Test::new("a_model_of_the_client_checks_linearizability", own::a_model_checks_linearizability),
        Test::new("an_error_in_test_code_is_no_verdict", own::errors_in_test_code_are_no_verdicts),
        Test::new("without_test_code_crashes_and_readiness_are_checked", commands::health_is_checked),
        Test::new("a_simulated_command_may_fail_during_faults", || {
            commands::faults_excuse_failures("simulated")
        }),
        Test::new("failed_commands_are_violations_under_their_names", commands::failures_are_violations),
        Test::new("commands_that_prove_nothing_give_no_verdict", commands::no_verdict_without_proof),
        Test::new("simulated_templates_run_by_their_rules", || {
            commands::templates_follow_their_rules("simulated", 4)
        })
        .nightly(),
        Test::new("each_driver_of_a_template_must_work_again", commands::each_driver_must_work_again)
            .nightly(),
        Test::new("commands_must_be_served_steadily", commands::commands_must_be_served_steadily).nightly(),
        Test::new("repeated_drivers_keep_the_rules_of_templates", commands::repeated_drivers_keep_the_rules)
            .nightly(),
        Test::new("the_python_package_runs_and_checks", own::the_package_runs_and_checks),
    ];
    let own = own.map(|test| test.needs_program(PYTHON, "python3"));
    shipped::gate().into_iter().chain(own).chain(requests::tests()).chain(within::tests()).collect()
}

pub fn real_time() -> Vec<Test> {
    let tests = [
        clusters("a_local_command_may_fail_during_faults", || commands::faults_excuse_failures("local")),
        clusters("local_templates_run_by_their_rules", || commands::templates_follow_their_rules("local", 1)),
        clusters("local_faults_hit_only_what_they_are_aimed_at", || aimed::hit_only_their_aim("local"))
            .nightly(),
        clusters("a_local_reply_is_lost_after_its_request_arrived", || aimed::replies_are_lost("local")),
    ];
    tests.map(|test| test.needs(can(LinkQuality)).needs_program(PYTHON, "python3")).into()
}

pub fn fixture(file: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/applications").join(file)
}

/// A finished run of the fixture.
struct Run {
    done: Done,
    store: TempDir,
}

impl Run {
    /// `options` are those of the target, and `keys` further lines of the campaign.
    fn of(provider: &str, options: &str, keys: &str) -> Run {
        let store = tempfile::tempdir().expect("a folder");
        let (file, target) = (store.path().join("campaign.yaml"), fixture("target.yaml"));
        let length = if keys.contains("time_limit") { "" } else { "time_limit: 2s" };
        let text = format!(
            "provider: {provider}\nseed: 1\nrate: 20\nconcurrency: 3n\nwarm_up: 0s\nop_timeout: 5s\nrecovery_limit: 10s\n\
             targets: [{{{target:?}: {{{options}}}}}]\n{length}\n{keys}\n"
        );
        std::fs::write(&file, text).expect("a file");
        Run { done: finish(run(store.path(), &[]).arg(file)), store }
    }

    #[track_caller]
    fn assert(&self, code: i32, says: &str) -> &Self {
        let Done { code: found, stderr, .. } = &self.done;
        assert!(
            *found == Some(code) && stderr.contains(says),
            "{found:?}, not {code} with `{says}`:\n{stderr}"
        );
        self
    }

    fn result(&self) -> &Json {
        &self.done.json["runs"][0]
    }

    fn history(&self) -> squall::history::History {
        let log = only_run(self.store.path()).join("history.jsonl.zst");
        squall::history::runlog::read_log_file(&log).expect("a log").0
    }
}
