//! A sample of the generated systems with known answers: see `harness/generated`. The nightly job runs fresh seeds.

use std::process::Command;

use squall_testing::Test;

use crate::needs::python;
use crate::support::squall;

/// What keeps a pair cheap, unless its row says otherwise.
const CHEAP: &str = "provider=simulated trial=campaign language=c package=none slow=none side=none,idle \
    campaign-repeat=no report=plain,tap,junit,code";
/// The seeds and the choices of each test in the gate.
const GATE: [(&str, &str, &str); 7] = [
    (
        "services",
        "1-3",
        "twist=service-pool-without-timeout,service-keeps-an-address,service-swallows-failed-lookups",
    ),
    ("secrets", "1-2", "twist=complains secret=yes fault=none members=none apps=0 way=health handed-on=no"),
    ("sample", "1-4", ""),
    ("half_named_cluster", "1", "twist=half-named-cluster fault=none"),
    (
        "mix_beside_a_role_without_clients",
        "1",
        "twist=loses workload=mix way=client form=roles apps=1 members=none",
    ),
    ("leaders_in_two_roles", "1", "twist=two-leaders members=apart state=both rotation=rename"),
    (
        "replay_without_its_check",
        "1",
        "twist=complains trial=replay form=plain apps=0 way=health members=none",
    ),
];
/// Defects that were found once, and that take too long for the gate.
const NIGHTLY: [(&str, &str, &str); 200] = [
    ("dead_session", "1-2", "twist=suite-closes-a-dead-session"),
    (
        "refusal_after_a_native_driver",
        "1-2",
        "twist=loses way=own package=python notifies=yes in-turn=yes native=yes apps=3 trial=run",
    ),
    ("compressed_errors_in_json", "1-2", "twist=suite-gets-compressed-errors"),
    ("late_request", "1-2", "twist=suite-counts-a-late-request"),
    ("answer_in_json", "1-2", "twist=suite-raises-for-an-answer-in-json"),
    ("message_of_an_assertion_in_rust", "1", "twist=loses report=cargo way=commands messages=yes trial=run"),
    ("coloured_states", "1-2", "twist=two-leaders state=console colours=yes"),
    ("thread_of_a_case_in_rust", "2", "twist=case-checks-in-a-thread-of-rust report=cargo trial=run"),
    (
        "shown_output_of_cargo",
        "1",
        "twist=loses report=cargo way=commands cargo-flags=--show-output trial=run",
    ),
    ("cut_passphrase", "1-2", "twist=loses secret=yes secret-value=phrase secret-place=.env trial=run"),
    ("worded_os_error", "1", "twist=worded-os-error package=python"),
    ("silent_writer", "1", "twist=engine-stops-silently trial=run"),
    ("last_words_beside_trouble", "1", "twist=engine-complains-before-it-stops trial=run"),
    ("listed_assertion_of_success", "1", "twist=engine-asserts-on-error asserts-success=yes trial=run"),
    ("refusal_beside_a_booking_in_go", "2", "twist=loses way=own package=go notifies=yes apps=3 trial=run"),
    (
        "refusal_beside_a_booking_in_javascript",
        "2",
        "twist=loses way=own package=node notifies=yes apps=3 trial=run",
    ),
    ("own_error_in_go", "1-2", "twist=own-exception package=go"),
    ("replay_without_a_digest", "1", "twist=diverged-digest-is-renamed trial=replay"),
    (
        "refusal_beside_a_booking",
        "1-3",
        "twist=loses way=own package=python notifies=yes in-turn=no apps=3 trial=run",
    ),
    (
        "refusal_after_a_booking",
        "1-3",
        "twist=loses way=own package=python notifies=yes in-turn=yes apps=3 trial=run",
    ),
    ("assertion_after_a_disk_error", "1-2", "twist=engine-asserts-on-error trial=run"),
    ("trouble_in_another_case", "1-2", "twist=trouble-in-another-case"),
    ("trouble_in_an_unlisted_log", "1-2", "twist=trouble-in-an-unlisted-log"),
    ("bug_behind_harmless_errors_in_a_run", "1", "twist=bug-behind-harmless-errors trial=run"),
    ("bug_behind_harmless_errors_in_a_hunt", "1", "twist=bug-behind-harmless-errors trial=hunt"),
    ("renamed_digest", "1-2", "twist=renames-its-digest"),
    ("groups_of_one", "1-2", "twist=each-is-its-own-group"),
    ("injected_status", "1-2", "twist=suite-gets-an-injected-404"),
    ("emptied_check_beside_a_library", "1", "twist=check-is-emptied-beside-a-library trial=replay"),
    ("unread_future_of_a_suite", "1-2", "twist=case-checks-in-a-future report=unittest"),
    ("buffered_thread", "1-2", "twist=case-checks-in-a-buffered-thread report=unittest"),
    ("unread_result_of_a_pool", "1-2", "twist=result-is-not-asked package=python"),
    ("emptied_check_beside_an_update", "1", "twist=check-is-emptied-beside-an-update trial=replay"),
    ("shed_load", "1-2", "twist=suite-gets-429"),
    ("errors_in_json", "1-2", "twist=suite-gets-errors-in-json"),
    ("model_with_numbers_as_keys", "1-2", "twist=model-has-numbers-as-keys package=python"),
    ("returned_check", "1-2", "twist=case-returns-its-check report=unittest"),
    ("raised_missing_file", "1-2", "twist=file-is-not-found package=python"),
    ("unseen_traffic", "1-2", "twist=suite-runs-on-its-server"),
    ("expected_error", "1-2", "twist=suite-expects-an-error"),
    ("encrypted_status", "1-3", "twist=suite-hides-a-status-in-tls"),
    ("ignored_status", "1-2", "twist=suite-goes-on-after-a-status"),
    (
        "cached_errors_beside_hiccups_and_counters",
        "1-4",
        "twist=service-caches-an-error hiccup=yes counted=yes",
    ),
    (
        "outage_behind_a_server",
        "1",
        "twist=service-confirms-while-closed suite=yes ends-by-request=no tls=no",
    ),
    ("cached_errors", "1-6", "twist=service-caches-an-error"),
    ("collected_assertions", "1-2", "twist=cleanup-fails-in-a-collector package=python members=none"),
    ("lost_value_in_a_parser", "1-2", "twist=parses-nothing package=python members=none"),
    ("short_write", "1-4", "twist=ignores-a-short-write"),
    ("harm_beyond_may_lose", "1-2", "trial=hunt sync=lazy lost-by=kill split=whole shrinks=no"),
    (
        "unusable_start_behind_a_consumer",
        "310406",
        "trial=hunt twist=starts-unusable way=templates consumer=waits seed=67 form=roles apps=0 members=none split=whole",
    ),
    (
        "unusable_start_beside_an_anytime",
        "310406",
        "trial=hunt twist=starts-unusable way=templates consumer=none anytime=yes seed=67 form=roles apps=0 members=none split=whole",
    ),
    ("crash_of_a_migration_in_an_upgrade", "1-2", "twist=migration-crashes-in-an-upgrade members=none"),
    ("crash_of_a_child_of_a_migration", "1-2", "twist=child-of-a-migration-crashes members=none"),
    ("crash_of_a_compaction", "1-2", "twist=compaction-crashes fault=maintenance members=none"),
    ("assertions_of_a_verifier", "1-2", "twist=engine-no-flush trial=run verify-asserts=yes"),
    ("own_fault_that_never_ends", "1", "twist=service-stays-in-maintenance trial=hunt"),
    ("own_fault_that_needs_its_node", "1-2", "twist=service-confirms-while-closed ends-by-request=yes"),
    ("restart_without_a_crash", "1-2", "twist=loses-before-it-needs-a-stop"),
    ("no_restart_after_a_disk_error", "1-6", "twist=disk-fails-without-restarts"),
    ("emptied_probe", "2", "twist=probe-is-emptied trial=replay members=none apps=0"),
    ("loosened_probe", "2", "twist=probe-is-loosened trial=replay members=none apps=0"),
    ("rejoin_without_a_crash", "1-3", "twist=loses-beside-a-rejoin members=none"),
    ("shell_before_a_server", "1-8", "twist=shell-hides-the-server members=none"),
    ("shell_that_forwards_a_stop", "1-4", "twist=loses-behind-a-shell"),
    ("order_of_the_journal", "1-4", "twist=loses-beside-a-courier members=none"),
    ("edit_before_a_resume", "1-3", "twist=loses-after-a-resume"),
    ("child_of_a_shutdown", "1-2", "twist=loses-beside-a-late-saver"),
    ("end_before_a_probe", "1-6", "twist=ends-before-its-probe"),
    ("retry_of_a_synchronous_write", "1-2", "twist=loses-beside-a-retrier"),
    ("client_without_cas", "1-3", "twist=lags-without-cas trial=run"),
    ("exit_of_a_companion", "1-6", "twist=loses-beside-a-companion campaign-watchdog=no"),
    ("start_after_a_full_disk", "1-2", "twist=cannot-start-after-a-full-disk"),
    ("exit_after_the_probes", "1-3", "twist=cannot-start-after-a-full-disk way=own scribe-exits-after=2.5"),
    ("loop_after_the_last_restart", "1-3", "twist=cannot-start-at-the-end"),
    ("worker_after_a_failed_start", "1-2", "twist=gives-up-quietly worker-start=retried"),
    ("worker_in_the_background", "1-2", "twist=gives-up-quietly worker-start=child"),
    ("worker_that_fails_at_once", "1-6", "twist=fails-in-the-background"),
    ("slow_migration", "1-2", "twist=slow-migration-crashes members=none"),
    ("job_beside_a_server", "1-2", "twist=job-looks-like-a-crash-loop members=none"),
    ("emptied_check", "2", "twist=check-is-emptied trial=replay members=none apps=0"),
    ("replaced_check", "2", "twist=check-is-replaced trial=replay members=none apps=0"),
    ("option_of_a_client", "2", "twist=option-allows-losses trial=replay package=python members=none apps=0"),
    ("crash_of_a_probe", "1-2", "twist=probe-crashes-once members=none"),
    ("trouble_of_a_set_up", "1-2", "twist=set-up-complains members=none"),
    ("trouble_before_a_rotation", "1-6", "twist=complains-before-a-rotation"),
    ("flush_of_a_library", "1-2", "twist=engine-ignores-flush-errors library=yes trial=run"),
    ("test_that_is_not_awaited", "1-2", "twist=case-is-not-awaited report=unittest"),
    ("property_that_is_not_reached", "1-2", "twist=property-is-not-reached package=python"),
    ("power_loss_after_a_kill", "1-4", "twist=never-flushes-after-a-kill"),
    ("store_that_asks_for_its_device", "1-2", "twist=loses sync=fsync fault=power-loss members=none"),
    ("leaders_in_a_burst_of_lines", "1-4", "twist=two-leaders state=file rotation=burst"),
    ("empty_log_at_a_power_loss", "2-3", "twist=two-leaders-between-power-losses rotation=after-line"),
    ("verifier_of_lengths", "1-2", "twist=engine-checks-only-lengths trial=run"),
    ("journal_in_memory", "1-3", "twist=stores-in-memory"),
    ("verifier_of_names", "1-2", "twist=engine-checks-only-names trial=run"),
    ("trouble_of_a_migration", "1-2", "twist=migration-complains members=none"),
    (
        "twins_that_end_after_their_probe",
        "1-12",
        "twist=twins-never-run members=none apps=0 seeded=yes jobs=yes ready=command restart=always",
    ),
    (
        "job_before_an_early_fault",
        "1-4",
        "twist=one-application-hangs-from-the-start poller=yes form=roles members=none",
    ),
    ("secret_of_an_upgrade", "1-3", "fault=upgrade secret=yes secret-place=upgrade members=none"),
    (
        "program_that_an_upgrade_removes",
        "1-3",
        "fault=upgrade programs=yes sidecar=yes form=roles members=none",
    ),
    ("migration_that_crashes_once", "1-2", "twist=migration-crashes-once members=none"),
    ("commits_that_fall_to_0", "1-2", "twist=recounts-commits"),
    ("state_beside_a_job", "1-3", "twist=goes-back-beside-a-job"),
    ("state_that_is_renamed", "1-3", "twist=renames-its-role"),
    ("worker_that_never_stays_up", "1-2", "twist=worker-never-stays-up members=none"),
    ("job_that_ends_at_once", "1-6", "poller=yes fault=kill,partition members=none"),
    (
        "panic_while_others_start",
        "1-2",
        "twist=panic-under-restart trial=hunt slow=app delay=2000 apps=1 members=none shrinks=no",
    ),
    (
        "requests_of_a_job",
        "2",
        "twist=repeats trial=hunt seeded=yes migration=yes apps=1 members=none shrinks=no",
    ),
    (
        "stall_after_a_disk_error",
        "1-4",
        "twist=loses-before-it-stalls way=commands ready=port apps=0 seeded=no",
    ),
    ("worker_that_exits_with_0", "1-2", "twist=worker-keeps-exiting-with-0 members=none"),
    (
        "writes_refused_at_the_end",
        "1-6",
        "twist=one-application-refuses-writes-at-the-end members=none workload=register",
    ),
    ("left_out_kills", "1-3", "twist=loses-in-memory trial=run handed-on=no"),
    (
        "restarts_of_a_slow_starter",
        "1-6",
        "twist=loses fault=upgrade slow=db delay=6000 members=none way=own",
    ),
    ("abort_at_a_stop_beside_disk_errors", "240032", "twist=aborts-at-a-stop fault=disk-error form=compose"),
    ("refused_writes", "1-4", "twist=one-application-refuses-writes"),
    ("exits_with_0", "1-3", "twist=keeps-exiting-with-0 members=none"),
    ("probes_that_need_the_database", "1-4", "deep-health=yes fault=disk-error,kill,partition members=none"),
    (
        "silent_templates_that_miss_the_server",
        "180324",
        "twist=test-misses-the-server trial=run form=plain seed=26 way=templates consumer=waits report=code",
    ),
    (
        "fix_of_one_of_two_final_commands",
        "180175",
        "twist=loses trial=replay seed=53 way=templates consumer=waits members=none apps=0",
    ),
    (
        "lost_replies_of_rare_requests",
        "170030",
        "twist=repeats trial=hunt form=compose seed=28 way=commands report=plain apps=1 tester=yes members=none",
    ),
    ("failures_behind_exit_code_0", "1-4", "twist=failure-exits-with-0 members=none apps=0"),
    ("checks_that_cannot_be_loaded", "1-2", "twist=check-cannot-be-loaded members=none apps=0"),
    ("slow_probes", "1-2", "twist=probe-exceeds-its-limit trial=run members=none secret=no"),
    ("power_loss_after_a_stop", "1-2", "twist=no-flush-after-a-stop trial=hunt shrinks=no"),
    ("panics_of_children", "1-2", "twist=child-panics trial=hunt members=none apps=0 shrinks=no"),
    (
        "data_in_memory_on_local",
        "1-1",
        "twist=stores-in-a-temporary-folder provider=local members=none apps=0",
    ),
    (
        "weak_promises",
        "1-4",
        "twist=forgets-under-a-weak-promise workload=long-fork,ordered-map members=none apps=0",
    ),
    ("panics_under_restart", "1-2", "twist=panic-under-restart trial=hunt members=none apps=0 shrinks=no"),
    ("data_in_a_temporary_folder", "1-2", "twist=stores-in-a-temporary-folder members=none apps=0"),
    ("errors_of_open", "1-2", "twist=ignores-read-errors fault=disk-error/open members=none"),
    (
        "checks_beside_known_findings",
        "1-4",
        "twist=hanging-check-beside-a-known-check,misspelt-state-beside-a-known-check,checks-nothing-after-a-known-line trial=hunt package=none,python apps=1 shrinks=no",
    ),
    ("stray_commands", "1-2", "twist=stray-command members=none apps=0 shrinks=no"),
    ("partial_hangs", "1-4", "twist=some-writes-hang trial=hunt members=none apps=0 shrinks=no"),
    (
        "failed_writes_beside_reads",
        "1-4",
        "twist=read-only-beside-reads trial=hunt members=none apps=0 shrinks=no",
    ),
    (
        "hangs_beside_damaged_data",
        "1-3",
        "twist=rare-writes-hang trial=campaign fault=bit-flip provider=simulated package=python members=none",
    ),
    ("one_node_hangs_with_few_clients", "1-2", "twist=one-application-hangs-with-few-clients members=none"),
    ("one_node_hangs_from_the_start", "1-2", "twist=one-application-hangs-from-the-start members=none"),
    ("rare_hangs", "1-6", "twist=rare-writes-hang package=python members=none apps=0"),
    (
        "hung_drivers",
        "1-6",
        "twist=drivers-hang-for-good trial=campaign fault=pause,delay members=none apps=0",
    ),
    (
        "hung_beside_refusals",
        "1-3",
        "twist=writes-hang-after-restart trial=campaign way=own package=python refusals=yes members=none apps=0",
    ),
    (
        "slow_starts_after_errors",
        "1-4",
        "twist=abort trial=campaign provider=simulated fault=failpoint-error,disk-error slow=db delay=15000 members=none way=own",
    ),
    (
        "stalled_drivers",
        "1-2",
        "twist=sometimes-restarts-read-only trial=hunt way=templates members=none apps=0 shrinks=no",
    ),
    (
        "stalls_beside_refusals",
        "1-2",
        "twist=stalls-beside-refusals trial=hunt package=python members=none apps=0 shrinks=no",
    ),
    ("early_power_losses", "1-4", "twist=no-flush-in-a-short-hunt trial=hunt members=none shrinks=no"),
    ("quiet_crashes", "1-4", "twist=child-segfaults,aborts-at-a-stop members=none"),
    (
        "rare_stalls",
        "1-4",
        "twist=sometimes-restarts-read-only,sometimes-restarts-unreadable trial=hunt way=own,client members=none apps=0 shrinks=no",
    ),
    (
        "whole_disk_is_flushed",
        "1-2",
        "twist=loses sync=syncfs provider=local fault=power-loss members=none apps=0",
    ),
    ("all_services", "1-40", "services=yes"),
    ("services_on_local", "1-20", "services=yes provider=local"),
    ("hang_at_a_low_rate", "1-3", "twist=service-pool-without-timeout fault=half-open sparse=yes"),
    ("read_errors", "1-2", "twist=ignores-read-errors members=none"),
    ("old_entries_are_committed", "1", "twist=commits-old-entry fault=none"),
    ("stops_without_crashes", "1", "twist=forgets-at-a-stop trial=hunt members=none apps=0 shrinks=no"),
    ("logs_begin_anew", "1", "twist=two-leaders-after-restart rotation=at-start"),
    ("terms_are_0", "1", "twist=no-terms"),
    ("twins_never_run", "1", "twist=twins-never-run twin-restart=always members=none"),
    ("copies_on_a_faulty_disk", "1", "twist=loses fault=power-loss copy=sendfile members=none"),
    (
        "equal_reports_in_a_row",
        "1",
        "twist=loses way=commands report=junit-file fault=kill apps=0 members=none",
    ),
    ("python_takes_a_list", "1", "twist=list-of-results package=python members=none"),
    ("python_defines_an_unused_check", "1", "twist=check-beside-handlers package=python members=none"),
    ("files_in_an_image", "1", "twist=misspelt-log form=images setup=yes"),
    (
        "known_lines",
        "1-3",
        "twist=complaint-after-a-known-line,segfault-after-a-known-line trial=hunt members=none apps=0 shrinks=no",
    ),
    ("secrets_in_exports", "1-8", "twist=complains secret=yes handed-on=yes"),
    (
        "secrets_in_arguments",
        "1",
        "twist=complains secret=yes secret-place=argument handed-on=yes members=none",
    ),
    ("secrets_in_settings", "1", "twist=complains secret=yes secret-place=settings members=none"),
    (
        "accepted_bugs",
        "1-2",
        "twist=beside-an-accepted-bug trial=hunt members=none apps=0 shrinks=no secret=no",
    ),
    ("unusable_starts", "1", "twist=starts-unusable trial=hunt way=commands members=none apps=0 shrinks=no"),
    (
        "hunts_in_parts",
        "1-3",
        "twist=loses trial=hunt split=shards,resumed,nights way=own members=none apps=0 shrinks=no",
    ),
    ("hunts_of_workers", "1-3", "trial=hunt split=workers members=none apps=0 shrinks=no"),
    ("names_while_requests_are_observed", "140531", "trial=hunt form=compose"),
    ("sham_fixes", "1-3", "twist=complaint-becomes-a-crash,two-leaders-scaled-down trial=replay way=health"),
    ("task_group", "1", "twist=in-a-task-group package=python members=none fault=none"),
    (
        "crash_beside_a_lossy_store",
        "16,18,47",
        "twist=never-flushes-lazily side=idle fault=none members=none",
    ),
    (
        "default_of_a_variable_like_a_secret",
        "1",
        "twist=segfault form=compose sync=lazy secret-name=yes fault=power-loss members=none",
    ),
    (
        "crash_in_the_trial_of_the_rate",
        "1",
        "twist=segfault-under-load trial=run restart=always members=none",
    ),
    ("own_exception_in_python", "1", "twist=own-exception package=python members=none fault=none"),
    ("own_exception_in_javascript", "1", "twist=own-exception package=node members=none fault=none"),
    ("time_without_power", "1-4", "twist=never-flushes-lazily lost-by=kill fault=power-loss members=none"),
    (
        "files_in_an_image_on_local",
        "1",
        "twist=segfault form=images setup=yes provider=local fault=none members=none",
    ),
    (
        "default_of_a_compose_variable",
        "1",
        "twist=segfault form=compose sync=lazy fault=power-loss members=none",
    ),
    ("error_in_a_thread", "1", "twist=error-in-a-thread package=python members=none fault=none"),
    ("removed_model", "1", "twist=model-is-removed trial=replay package=python members=none"),
    ("skipped_case", "1", "twist=case-is-skipped trial=replay report=unittest quiet=yes members=none"),
    ("assertions_in_a_pool", "1", "twist=in-a-pool package=python members=none fault=none"),
    ("assert_in_a_thread", "1", "twist=assert-in-a-thread package=python members=none fault=none"),
    ("status_file", "1", "twist=goes-back state=file rotation=each-line fault=none"),
    ("late_threads", "1-4", "twist=not-joined package=python,go members=none fault=none"),
    (
        "aborts_as_process_1",
        "1",
        "twist=segfault trial=hunt form=compose aborts=yes seed=11 apps=0 members=none way=own",
    ),
    ("whole_pages", "1", "twist=engine-no-flush trial=run records=4 index=yes crash-keys=no"),
    (
        "buffered_logs",
        "1-2",
        "twist=two-leaders state=file rotation=never buffered=yes fault=kill members=alike",
    ),
    ("listed_rotation", "1-2", "twist=two-leaders state=file rotation=listed fault=kill members=alike"),
    ("truncated_logs", "1-2", "twist=segfault fault=truncate/log rotation=never"),
    ("growing_batches", "1", "twist=engine-flushes-only-the-header trial=run records=8 batches=yes"),
    ("subtests", "1", "twist=loses trial=replay way=commands report=unittest subtests=yes members=none"),
    ("slow_start", "1-3", "twist=repeats-after-a-slow-start trial=run slow=app,db"),
    (
        "careless_python",
        "1-8",
        "twist=library-assertion,second-model,async-setup,result-with-reason package=python",
    ),
    ("careless_javascript", "1-4", "twist=not-awaited,in-a-timer,check-beside-handlers package=node"),
    ("careless_go", "1", "twist=check-beside-handlers package=go"),
    ("replays", "1-8", "trial=replay"),
    ("replay_of_crash_states", "1", "twist=engine-no-flush trial=replay records=4"),
];

pub fn tests() -> Vec<Test> {
    let test = |(name, seeds, choices): (&str, &'static str, &'static str)| {
        Test::new(&format!("generated_{name}"), move || pairs(seeds, choices))
    };
    let nightly = NIGHTLY
        .map(|row| test(row).nightly().needs_program("node", "nodejs").needs_program("go", "golang-go"));
    let drawn = Test::new("generated_systems_draw_every_key_fault_and_workload", || passes(&["--coverage"]));
    let possible = Test::new("generated_systems_exist_for_each_nightly_test", || {
        let rows = NIGHTLY.map(|(.., choices)| format!("{CHEAP} {choices}"));
        passes(&Vec::from_iter(["--possible"].into_iter().chain(rows.iter().map(String::as_str))));
    });
    let all = GATE.map(test).into_iter().chain(nightly).chain([drawn, possible]);
    all.map(|test| test.needs(python).needs_program("cc", "gcc")).collect()
}

fn pairs(seeds: &str, choices: &str) {
    let out = tempfile::tempdir().expect("a folder");
    let mut arguments =
        vec!["--seeds", seeds, "--jobs", "1", "--no-shrink", "--out", out.path().to_str().expect("UTF-8")];
    arguments.extend(
        CHEAP.split_whitespace().chain(choices.split_whitespace()).flat_map(|choice| ["--set", choice]),
    );
    passes(&arguments);
}

fn passes(arguments: &[&str]) {
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/generated"));
    command.arg(squall().get_program()).args(arguments);
    let output = command
        .args(["--cache", concat!(env!("CARGO_TARGET_TMPDIR"), "/generated")])
        .output()
        .expect("it runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{command:?}\n{said}");
}
