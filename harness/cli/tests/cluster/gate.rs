//! The tests that every change must pass. `docs/maintaining.md` says which tests belong here.

use squall_cluster::Capability::{Clock, CpuLimit, Disk, LinkQuality, MemoryLimit, Nodes};
use squall_testing::Test;

use crate::needs::{asynchronous, can, clusters, etcd, measured, python, root};
use crate::{
    action, attached, bad, blameless, clients, crash, decisions, described, descriptions, documented,
    evidence, examples, faults, hunts, leaks, lies, machines, measured, postgresql, runs, simulated, ssh,
    untouched, workloads, written,
};

/// Simulations need processor time and real clusters mostly wait, so the two kinds alternate.
pub fn tests() -> Vec<Test> {
    let (mut real, mut simulated) = (real_time(), simulated_time());
    real.splice(2..2, crate::applications::real_time());
    simulated.splice(..0, crate::applications::simulated());
    real.splice(4..4, crate::images::tests());
    simulated.extend(crate::storage::tests());
    simulated.extend(lies::tests());
    simulated.extend(crate::planted::gate());
    simulated.extend(crate::rotation::tests());
    let stride = real.len() / simulated.len();
    let (mut real, mut tests) = (real.into_iter(), Vec::new());
    for test in simulated {
        tests.push(test);
        tests.extend(real.by_ref().take(stride));
    }
    tests.extend(real);
    tests.extend(crate::assertions::tests());
    tests.extend(crate::one_system::tests());
    tests
}

fn simulated_time() -> Vec<Test> {
    vec![
        Test::new("simulated_disks_and_clocks_are_harmed", simulated::disks_and_clocks_are_harmed).nightly(),
        Test::new(
            "a_bug_is_found_repeated_and_reduced_in_virtual_time",
            simulated::the_example_of_the_page_works,
        )
        .nightly(),
        Test::new("classic_mistakes_are_found_by_their_workloads", workloads::classic_mistakes_are_found)
            .nightly(),
        Test::new(
            "a_simulated_power_loss_takes_what_was_not_flushed",
            simulated::a_power_loss_takes_what_was_not_flushed,
        )
        .nightly(),
        Test::new(
            "a_seed_gives_one_simulated_run_of_a_described_target",
            simulated::a_described_target_gives_one_run,
        )
        .needs(etcd)
        .needs(postgresql::missing)
        .needs_program("unshare", "util-linux")
        .needs(python)
        .nightly(),
        Test::new("transactions_and_sets_keep_their_promises", runs::transactions_and_sets_are_valid)
            .nightly(),
        Test::new("a_hunt_finds_a_bug_and_reduces_it", simulated::a_hunt_finds_a_bug_and_reduces_it),
        Test::new("the_action_carries_a_hunt_over", || action::passes("test_action.Hunts"))
            .needs(action::missing),
        Test::new("the_action_keeps_campaigns", || action::passes("test_action.Campaigns"))
            .needs(action::missing),
        Test::new("the_action_installs_squall", || action::passes("test_action.Installation"))
            .needs(action::missing),
        Test::new("the_action_survives_cancelling", || action::passes("test_action.Cancelling"))
            .needs(action::missing),
        Test::new("workflows_run_as_on_github", || action::passes("test_runner")).needs(action::missing),
        Test::new("hunts_need_each_shard_once", hunts::a_merge_needs_each_shard_once),
        Test::new("hunts_need_verdicts_after_resuming", hunts::a_resumed_hunt_needs_its_own_verdicts),
        Test::new("hunts_print_no_commands_of_nodes", hunts::a_log_is_no_command_for_github),
        Test::new("hunts_merge_and_carry_over", hunts::shards_merge_and_the_next_night_knows_their_findings),
        Test::new(
            "hunts_of_the_first_format_resume",
            hunts::a_hunt_of_the_first_format_is_resumed_with_its_finding,
        ),
        Test::new("a_simulated_replay_is_compared", simulated::a_replay_is_compared).nightly(),
        Test::new("a_seed_gives_one_simulated_run", simulated::a_seed_gives_one_run),
        Test::new("an_unsupported_call_is_named", simulated::an_unsupported_call_is_named),
        Test::new("a_seed_gives_one_simulated_run_of_etcd", simulated::etcd_gives_one_run).needs(etcd),
        Test::new("etcd_may_grant_a_longer_lease", blameless::a_longer_lease_is_accepted).needs(etcd),
        Test::new(
            "etcd_ends_no_lease_without_quorum",
            blameless::a_lease_may_outlive_a_cluster_without_quorum,
        )
        .needs(etcd),
        Test::new(
            "etcd_may_exit_after_a_late_removal",
            blameless::a_member_may_exit_when_its_removal_completes_late,
        )
        .needs(etcd),
        Test::new("a_wiped_member_of_etcd_stays_empty", blameless::a_power_loss_does_not_undo_a_wipe)
            .needs(etcd),
        Test::new(
            "a_targets_place_changes_no_simulation",
            crate::power_loss::the_hash_is_the_same_in_another_folder,
        )
        .needs(python),
        Test::new("simulated_links_are_harmed", simulated::links_are_harmed),
        Test::new("simulated_killed_processes_are_reaped", simulated::killed_processes_are_reaped),
        Test::new("the_first_anomaly_can_end_a_run", runs::anomalies_can_end_a_run),
        Test::new("an_interrupted_hunt_is_gone_on_with", simulated::an_interrupted_hunt_is_gone_on_with),
        Test::new("what_is_not_simulated_is_refused", simulated::what_is_not_simulated_is_refused),
        clusters(
            "a_hunt_moves_to_local_for_an_unsupported_call",
            simulated::a_hunt_moves_to_local_if_the_start_needs_an_unsupported_call,
        )
        .nightly(),
    ]
}

fn real_time() -> Vec<Test> {
    vec![
        // The longest tests start first, so that the others run beside them.
        clusters("commands_without_a_campaign_run", documented::commands_without_a_campaign_run)
            .needs(etcd)
            .needs(python),
        clusters("commands_of_the_first_pages_run", documented::commands_of_the_first_pages_run)
            .needs(etcd)
            .needs(python)
            .nightly(),
        clusters("commands_of_the_other_pages_run", documented::commands_of_the_other_pages_run)
            .needs(etcd)
            .needs(python)
            .nightly(),
        asynchronous(
            "no_example_says_fail_without_an_answer",
            clients::no_example_says_fail_without_an_answer,
        )
        .needs(python),
        asynchronous("a_fault_without_effect_says_so", evidence::a_fault_without_effect_says_so),
        clusters(
            "the_doctor_takes_nodes_and_keeps_its_logs",
            written::the_doctor_takes_nodes_and_keeps_its_logs,
        )
        .needs(python),
        asynchronous("no_example_misreads_an_answer", clients::no_example_misreads_an_answer).needs(python),
        clusters("a_local_node_cannot_erase_its_log", written::a_local_node_cannot_erase_its_log)
            .needs(python),
        Test::new("a_simulated_node_cannot_erase_its_log", written::a_simulated_node_cannot_erase_its_log)
            .needs(python),
        Test::new(
            "steps_hit_their_victims_or_are_reported",
            written::steps_hit_their_victims_or_are_reported,
        )
        .needs(python),
        Test::new("a_failed_setup_is_quoted_whole", written::a_failed_setup_is_quoted_whole).needs(python),
        Test::new("stored_runs_work_from_any_folder", written::stored_runs_work_from_any_folder)
            .needs(python),
        Test::new(
            "an_interrupted_shrink_draws_no_conclusion",
            written::an_interrupted_shrink_draws_no_conclusion,
        )
        .needs(python),
        Test::new("clients_are_tried_out", described::clients_are_tried_out).needs(python),
        clusters("a_retry_that_is_one_too_many_is_found", described::a_retry_that_is_one_too_many_is_found)
            .needs(python)
            .nightly(),
        clusters("hosts_are_driven_healed_and_refused_over_ssh", ssh::one_campaign_on_both)
            .ignored_if(ssh::missing_binary)
            .needs(root)
            .needs_program("sshd", "openssh-server")
            .needs_program("nft", "nftables")
            .needs_program("ip", "iproute2"),
        clusters("raftkv_keeps_its_promise_under_partitions_and_kills", runs::raftkv_is_valid),
        clusters("a_store_that_skips_read_index_is_found_out", runs::unsafe_reads_are_found).nightly(),
        clusters("bad_links_are_survived_and_proven", runs::bad_links_are_survived),
        clusters("a_power_loss_leaves_the_same_in_both_providers", crate::power_loss::on_a_few_nodes)
            .needs(can(Disk))
            .needs(python),
        clusters(
            "a_power_loss_leaves_setup_lengths_and_times",
            crate::power_loss::setup_lengths_and_times_survive,
        )
        .needs(can(Disk))
        .needs(python),
        clusters("a_power_loss_takes_the_data_of_many_files", crate::power_loss::many_files_are_lost)
            .needs(can(Disk))
            .needs_program("prlimit", "util-linux")
            .needs(python),
        clusters(
            "a_power_loss_on_an_unused_disk_is_not_proven",
            crate::power_loss::an_unused_disk_proves_nothing,
        )
        .needs(python),
        clusters("a_loss_of_power_is_survived", runs::power_loss_is_survived).needs(can(Disk)),
        clusters("a_store_without_fsync_is_found_out", runs::a_store_without_fsync_is_found_out)
            .needs(can(Disk))
            .nightly(),
        clusters("etcd_keeps_its_promise_under_partitions_and_kills", runs::etcd_is_valid).needs(etcd),
        clusters("an_ordinary_user_can_run_it", runs::ordinary_user).needs(root).needs(etcd),
        clusters("raftkv_keeps_the_promise_of_every_workload", workloads::raftkv_keeps_every_promise)
            .nightly(),
        clusters("etcd_keeps_the_promise_of_every_workload", workloads::etcd_keeps_every_promise)
            .needs(etcd)
            .nightly(),
        clusters("watchers_of_etcd_are_told_everything", workloads::etcd_watchers_are_told_everything)
            .needs(etcd)
            .nightly(),
        measured("network_faults_are_measured", measured::network).needs(can(LinkQuality)),
        measured("process_faults_are_measured", measured::processes)
            .needs(can(CpuLimit))
            .needs(can(MemoryLimit)),
        measured("clock_faults_are_measured", measured::clocks).needs(can(Clock)),
        measured("disk_faults_are_measured", measured::disks).needs(can(Disk)),
        measured("members_leaders_and_versions_are_measured", measured::members_leaders_and_versions),
        measured("operations_on_etcd_are_measured", measured::operations_on_etcd)
            .needs(etcd)
            .needs_program("etcdctl", "etcd-client"),
        measured("what_is_gone_is_not_harmed", measured::gone).needs(can(Disk)).needs(can(Clock)),
        clusters("a_machine_without_devices_does_what_it_can", machines::without_devices_is_less)
            .needs_program("unshare", "util-linux"),
        clusters("processes_and_links_are_harmed_in_every_way", faults::processes_and_links),
        clusters("disks_are_harmed_in_every_way_and_no_more_than_a_minority", faults::disks).needs(can(Disk)),
        clusters("members_come_and_go_and_versions_change", faults::members_and_upgrades),
        clusters("members_of_etcd_come_and_go", faults::etcd_members).needs(etcd).nightly(),
        Test::new("every_fault_has_a_page", faults::pages).needs_program("etcdctl", "etcd-client"),
        clusters(
            "two_faults_of_a_kind_are_replayed_with_their_own_options",
            faults::replayed_with_their_options,
        ),
        clusters("steps_wait_for_events", faults::triggers),
        clusters("clocks_wander_and_swarms_differ", faults::clocks_and_swarms).needs(can(Clock)).nightly(),
        clusters("a_watchdog_restarts_what_exits", faults::watchdog).needs(can(Disk)),
        Test::new("no_example_is_forgotten", examples::none_is_forgotten),
        clusters("many_runs_leave_nothing_behind", leaks::many_runs_leave_nothing)
            .needs(can(Clock))
            .needs(can(Disk))
            .nightly(),
        clusters("one_seed_decides_alike_twice", decisions::one_seed_decides_alike_twice),
        clusters("a_killed_harness_leaves_nothing_but_its_history", crash::killed_harness_leaves_nothing),
        clusters("a_killed_keeper_or_node_breaks_the_run", crash::killed_helpers_break_the_run),
        clusters("an_interrupted_run_is_judged", crash::interrupted_run_is_judged),
        clusters("an_interrupted_campaign_is_gone_on_with", crash::interrupted_campaign_is_resumed),
        clusters("a_target_that_cannot_start_is_one_clear_error", bad::target_that_exits),
        clusters("a_hunt_counts_a_run_that_stops_itself", hunts::a_run_that_stops_itself_is_counted)
            .needs(etcd),
        clusters("a_node_that_never_becomes_ready_is_one_clear_error", bad::never_ready),
        clusters("nothing_in_the_store_is_overwritten", bad::store_is_not_overwritten),
        Test::new("the_doctor_only_warns_of_logged_errors", descriptions::logged_errors_only_warn),
        clusters("tokens_and_files_reach_other_nodes", descriptions::tokens_and_files_reach_other_nodes)
            .needs(python),
        clusters(
            "healed_is_asked_only_after_the_faults",
            descriptions::healed_is_asked_only_after_the_faults,
        )
        .needs(python),
        clusters(
            "an_upgrade_changes_options_and_keeps_the_rest",
            descriptions::an_upgrade_changes_options_and_keeps_the_rest,
        )
        .needs(python),
        clusters(
            "an_option_names_a_file_beside_the_description",
            descriptions::an_option_names_a_file_beside_the_description,
        )
        .needs(python),
        clusters(
            "the_doctor_finds_a_cluster_that_only_reads",
            descriptions::the_doctor_finds_a_cluster_that_only_reads,
        )
        .needs(python),
        clusters("nodes_with_ipv6_are_cut_off", descriptions::nodes_with_ipv6_are_cut_off).needs(python),
        clusters("the_node_that_answered_is_blamed", descriptions::the_node_that_answered_is_blamed)
            .needs(python),
        clusters(
            "the_first_error_of_any_node_is_quoted",
            descriptions::the_first_error_of_any_node_is_quoted,
        )
        .needs(python),
        Test::new(
            "a_real_system_takes_less_than_sixty_lines_twice",
            described::a_real_system_takes_less_than_sixty_lines_twice,
        ),
        clusters("clients_in_bash_and_perl_work", described::clients_in_bash_and_perl_work)
            .needs_program("bash", "bash")
            .needs_program("perl", "perl-base")
            .needs(python),
        clusters("the_users_own_files_stay_as_they_are", untouched::the_users_own_files_stay_as_they_are)
            .needs(python),
        clusters("a_new_target_runs_as_it_is", described::the_skeleton_runs).needs(python),
        clusters(
            "a_client_that_breaks_the_protocol_is_quoted",
            described::a_client_that_breaks_the_protocol_is_quoted,
        )
        .needs(python),
        clusters(
            "a_client_that_dies_is_replaced_or_given_up",
            described::a_client_that_dies_is_replaced_or_given_up,
        )
        .needs(python),
        clusters(
            "a_described_target_that_fails_is_one_clear_error",
            described::a_described_target_that_fails_is_one_clear_error,
        )
        .needs(python),
        clusters(
            "a_node_that_is_slow_at_first_is_waited_for",
            described::a_node_that_is_slow_at_first_is_waited_for,
        )
        .needs(python),
        clusters(
            "a_slow_question_for_the_leader_is_waited_for",
            described::a_slow_question_for_the_leader_is_waited_for,
        )
        .needs(python),
        clusters("a_client_that_floods_its_log_is_ended", described::a_client_that_floods_its_log_is_ended)
            .needs(python),
        clusters("a_target_that_floods_its_log_is_judged", described::a_target_that_floods_its_log_is_judged)
            .needs(python)
            .nightly(),
        clusters(
            "a_target_that_fills_its_disk_is_stopped",
            described::a_target_that_fills_its_disk_is_stopped,
        )
        .needs(root)
        .needs_program("unshare", "util-linux")
        .needs(python),
        clusters("a_target_that_ignores_its_end_is_ended", described::a_target_that_ignores_its_end_is_ended)
            .needs(python),
        clusters(
            "members_of_a_described_target_come_and_go",
            described::members_of_a_described_target_come_and_go,
        )
        .needs(etcd)
        .needs(python)
        .nightly(),
        Test::new(
            "a_running_cluster_is_judged_and_left_running",
            attached::a_running_cluster_is_judged_and_left_running,
        ),
        Test::new("final_reads_of_a_running_cluster_wait_for_tcp", attached::final_reads_wait_for_tcp),
        Test::new(
            "what_a_running_cluster_cannot_bear_is_refused",
            attached::what_a_running_cluster_cannot_bear_is_refused,
        ),
        clusters("a_disk_that_fills_up_is_one_clear_error", bad::a_disk_that_fills_up)
            .needs(root)
            .needs_program("unshare", "util-linux"),
        clusters("a_path_with_spaces_and_more_is_a_path", bad::a_path_with_spaces_and_more),
        Test::new("a_missing_etcd_names_its_package", bad::missing_etcd).needs(can(Nodes)),
        Test::new("a_store_that_cannot_be_written_is_one_clear_error", bad::unwritable_store),
        Test::new("bad_campaigns_are_refused_before_anything_starts", bad::bad_campaigns),
    ]
}
