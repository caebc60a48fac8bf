//! Existing test suites and Antithesis harnesses as tests, and the defaults for applications.

mod evidence;
mod failures;
mod folder;
mod harness;
mod initialized;
mod load;
mod runners;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use squall_cluster::Capability::Clock;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{can, clusters, root};
use crate::support::{Done, finish, only_run, squall};

const PYTHON: &str = "/usr/bin/python3";

pub fn tests() -> Vec<Test> {
    let on_both = |name: &str, program: &'static str, package: &'static str, runs: [fn(); 2]| {
        [
            Test::new(&format!("{name}_in_a_simulation"), runs[0]),
            clusters(&format!("{name}_on_local"), runs[1]),
        ]
        .map(|test| test.needs_program(program, package).needs_program(PYTHON, "python3").nightly())
    };
    let mut tests = vec![
        Test::new("wrong_answers_are_told_from_outages", failures::causes_decide),
        Test::new(
            "reports_beyond_the_limit_decide_nothing",
            failures::reports_beyond_the_limit_decide_nothing,
        )
        .nightly(),
        Test::new("test_cases_are_shown_with_their_whole_output_and_no_secret", failures::output_is_kept),
        Test::new(
            "a_suite_that_skips_or_hides_its_failures_does_not_pass",
            failures::exits_do_not_decide_alone,
        ),
        Test::new(
            "a_suite_without_any_result_during_the_faults_does_not_pass",
            failures::one_long_execution_must_have_a_result,
        ),
        Test::new("a_suite_gets_the_faults_back_that_it_has_waited_through", load::stalls_are_made_up_for),
        Test::new("a_suite_loses_replies_of_all_nodes_by_default", load::suites_lose_replies_everywhere),
        Test::new(
            "a_sanitizer_s_shadow_memory_does_not_replace_the_simulator",
            harness::shadow_memory_is_harmless,
        )
        .needs_program("cc", "gcc"),
        Test::new("a_simulated_test_does_not_see_the_runs_in_its_project", || {
            folder::hides_runs("simulated")
        }),
        Test::new(
            "a_simulated_project_is_found_by_listing_each_folder_above_it",
            folder::is_found_by_listing,
        ),
        clusters("a_local_test_does_not_see_the_runs_in_its_project", || folder::hides_runs("local")),
        clusters("an_ordinary_user_s_test_writes_in_a_project_below_a_folder_of_root", folder::is_writable)
            .needs(root),
        Test::new("an_antithesis_harness_runs_unchanged_in_a_simulation", || harness::runs("simulated")),
        clusters("an_antithesis_harness_runs_unchanged_on_local", || harness::runs("local"))
            .needs(can(Clock))
            .nightly(),
        Test::new("the_coverage_of_an_instrumented_c_program_is_kept", harness::coverage_of_c_is_kept)
            .needs_program("cc", "gcc"),
        Test::new("a_slow_application_gets_a_load_that_it_sustains", load::is_sustained)
            .needs_program(PYTHON, "python3"),
    ];
    let with_redis = |test: Test| test.needs_program("redis-server", "redis-server");
    let with_python = [
        Test::new(
            "an_assertion_that_outages_alone_fail_convicts_nobody",
            evidence::outages_alone_convict_nobody,
        ),
        Test::new("a_case_that_survives_outages_convicts_in_a_simulation", || {
            evidence::a_case_that_survives_outages_convicts("simulated")
        }),
        clusters("a_case_that_survives_outages_convicts_on_local", || {
            evidence::a_case_that_survives_outages_convicts("local")
        })
        .nightly(),
        Test::new("an_outage_behind_a_server_convicts_nobody_in_a_simulation", || {
            evidence::an_outage_behind_a_server_convicts_nobody("simulated")
        })
        .nightly(),
        clusters("an_outage_behind_a_server_convicts_nobody_on_local", || {
            evidence::an_outage_behind_a_server_convicts_nobody("local")
        })
        .nightly(),
        Test::new("an_injected_status_convicts_nobody_in_a_simulation", || {
            evidence::an_injected_status_convicts_nobody("simulated")
        })
        .nightly(),
        clusters("an_injected_status_convicts_nobody_on_local", || {
            evidence::an_injected_status_convicts_nobody("local")
        })
        .nightly(),
        clusters("a_dead_session_excuses_no_error", evidence::a_dead_session_excuses_nothing).nightly(),
        Test::new("a_status_of_an_outage_excuses_no_later_error", evidence::a_status_excuses_no_later_error)
            .nightly(),
        Test::new("a_final_command_may_meet_a_stale_pool", evidence::a_final_command_may_meet_a_stale_pool)
            .nightly(),
        Test::new("a_status_of_http_2_convicts_nobody_in_a_simulation", || {
            evidence::a_status_of_http_2_convicts_nobody("simulated")
        })
        .needs_program("node", "nodejs")
        .nightly(),
        clusters("a_status_of_http_2_convicts_nobody_on_local", || {
            evidence::a_status_of_http_2_convicts_nobody("local")
        })
        .needs_program("node", "nodejs")
        .nightly(),
        Test::new("an_encrypted_status_convicts_nobody_in_a_simulation", || {
            evidence::an_encrypted_status_convicts_nobody("simulated")
        })
        .needs_program("openssl", "openssl")
        .nightly(),
        clusters("an_encrypted_status_convicts_nobody_on_local", || {
            evidence::an_encrypted_status_convicts_nobody("local")
        })
        .needs_program("openssl", "openssl")
        .nightly(),
        Test::new(
            "a_suite_whose_traffic_is_unseen_convicts_nobody",
            evidence::unseen_traffic_convicts_nobody,
        )
        .nightly(),
        Test::new("a_last_status_of_an_outage_hides_no_other", evidence::a_last_status_hides_no_other)
            .nightly(),
        Test::new("the_source_tells_an_assertion_in_rust", evidence::the_source_tells_an_assertion_in_rust)
            .needs_program("rustc", "rustc")
            .nightly(),
        with_redis(Test::new("a_quiet_clean_up_convicts_nobody", evidence::a_quiet_clean_up_convicts_nobody))
            .nightly(),
        with_redis(Test::new(
            "other_traffic_leaves_a_refusal_certain",
            evidence::the_traffic_of_another_function_leaves_a_refusal_certain,
        ))
        .nightly(),
        with_redis(Test::new("a_late_request_convicts_nobody", evidence::a_late_request_convicts_nobody))
            .nightly(),
        Test::new("a_suite_that_has_seen_lost_data_never_passes", evidence::lost_data_never_passes),
        Test::new("a_clean_up_that_meets_an_outage_hides_no_failure", evidence::a_clean_up_hides_no_failure),
        Test::new(
            "a_coroutine_of_a_suite_that_never_ran_is_told",
            evidence::a_coroutine_that_never_ran_is_told,
        )
        .nightly(),
        Test::new(
            "the_first_execution_of_a_suite_is_judged_at_once",
            evidence::the_first_execution_is_judged_at_once,
        ),
        Test::new("faults_wait_for_the_slow_fixture_of_a_suite", evidence::faults_wait_for_a_slow_fixture),
        with_redis(clusters("every_command_of_init_works", initialized::every_command_works)).nightly(),
        with_redis(Test::new(
            "an_empty_workload_of_init_builds_and_cannot_pass",
            initialized::an_empty_workload_builds_and_cannot_pass,
        ))
        .needs_program("node", "nodejs")
        .needs_program("go", "golang")
        .needs_program("javac", "default-jdk-headless")
        .nightly(),
    ];
    tests.extend(with_python.map(|test| test.needs_program(PYTHON, "python3")));
    tests.push(
        Test::new(
            "an_unknown_version_of_a_runner_gives_a_warning",
            runners::an_unknown_version_gives_a_warning,
        )
        .needs_program(PYTHON, "python3")
        .needs_program("node", "nodejs"),
    );
    tests.push(
        Test::new("a_clean_up_of_go_hides_no_error", runners::a_clean_up_of_go_hides_no_error)
            .needs_program(PYTHON, "python3")
            .needs_program("go", "golang")
            .nightly(),
    );
    tests.extend(on_both(
        "pytest_runs",
        "pytest",
        "python3-pytest",
        [|| runners::pytest("simulated"), || runners::pytest("local")],
    ));
    tests.extend(on_both(
        "npm_test_runs",
        "npm",
        "npm",
        [|| runners::npm("simulated"), || runners::npm("local")],
    ));
    tests.extend(on_both(
        "go_test_runs",
        "go",
        "golang",
        [|| runners::go("simulated"), || runners::go("local")],
    ));
    tests
}

/// A user's project, in which squall runs with its default store.
struct Project(TempDir);

impl Project {
    /// Files that begin with `#!` are executable.
    fn new(files: &[(&str, &str)]) -> Project {
        let project = Project(tempfile::tempdir_in("/var/tmp").expect("a folder"));
        files.iter().for_each(|(name, text)| project.write(name, text));
        project
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, text: &str) {
        let file = self.path().join(name);
        fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        fs::write(&file, text).expect("a file");
        let mode = if text.starts_with("#!") { 0o755 } else { 0o644 };
        fs::set_permissions(&file, fs::Permissions::from_mode(mode)).expect("a file");
    }

    fn command(&self, args: &str) -> Command {
        let mut command = squall();
        command.current_dir(self.path()).args(args.split(' ')).args(["--format", "json"]);
        command
    }

    /// Writes a campaign with these further keys, and runs it.
    fn campaign(&self, provider: &str, keys: &str) -> Command {
        let common = "seed: 1\nwarm_up: 0s\nrecovery_limit: 10s";
        self.write("campaign.yaml", &format!("provider: {provider}\n{common}\n{keys}\n"));
        self.command("run campaign.yaml")
    }

    fn last_run(&self) -> PathBuf {
        only_run(&self.path().join("store"))
    }

    /// A file of the last run.
    fn stored(&self, name: &str) -> String {
        fs::read_to_string(self.last_run().join(name)).expect("a file of the run")
    }
}

/// Runs squall, and requires its exit code and these texts.
#[track_caller]
fn expect(command: &mut Command, code: i32, texts: &[&str]) -> Done {
    let done = finish(command);
    assert_eq!(done.code, Some(code), "{}", done.stderr);
    for text in texts {
        assert!(done.stderr.contains(text), "`{text}` is missing in\n{}", done.stderr);
    }
    done
}
