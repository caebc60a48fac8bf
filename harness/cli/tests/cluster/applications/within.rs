//! Faults within one of several roles, each with its own leader, members and maintenance tasks.

use std::collections::BTreeSet;

use squall::history::{FaultPhase, History};
use squall_testing::Test;
use tempfile::TempDir;

use super::fixture;
use crate::support::{Done, finish, only_run, run, squall};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("every_fault_can_be_aimed_at_a_role", faults_stay_within_their_role).nightly(),
        Test::new("members_and_tasks_are_those_of_a_role", members_and_tasks_belong_to_roles),
        Test::new("a_role_is_refused_what_it_lacks", what_a_role_lacks_is_refused),
    ]
}

/// Runs a campaign with these keys.
fn simulate(keys: &str) -> (Done, TempDir) {
    let store = tempfile::tempdir().expect("a folder");
    let (file, target) = (store.path().join("campaign.yaml"), fixture("within.yaml"));
    let text = format!("provider: simulated\nseed: 1\nwarm_up: 3s\ntargets: [{target:?}]\n{keys}\n");
    std::fs::write(&file, text).expect("a file");
    (finish(run(store.path(), &[]).arg(file)), store)
}

fn valid((done, store): &(Done, TempDir)) -> History {
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let log = only_run(store.path()).join("history.jsonl.zst");
    squall::history::runlog::read_log_file(&log).expect("a log").0
}

fn faults_stay_within_their_role() {
    // A fault, and a part of what it says when it begins or ends.
    let steps = [
        ("{topple: {on: db, reigns: [0ms]}}", "1 leaders were cut off (db2 of term 1)"),
        ("{partition: {on: db, shapes: [isolate-leader]}}", "cut the leader db2 from db1, db3"),
        (
            "{partition: {on: db, shapes: [isolate-leader], from_others: true}}",
            "cut the leader db2 from everyone",
        ),
        ("{pause: {on: db, targets: [leader]}}", "paused db2"),
        ("{maintenance: {on: db, targets: [leader]}}", "vacuumed db2"),
        ("{restart-all: {on: db}}", "killed db1, db2, db3"),
        ("{rotate: {on: db, hold: 100ms}}", "takes db1, db2, db3 out in turns"),
        ("{failpoint-kill: {on: db, targets: [majority]}}", "db"),
    ];
    let step = |(n, (fault, _)): (usize, &(&str, &str))| {
        format!("\n  - {{at: {}ms, for: 1s, fault: {fault}}}", 1500 * n)
    };
    let schedule: String = steps.iter().enumerate().map(step).collect();
    let simulated = simulate(&format!("time_limit: {}ms\nschedule:{schedule}", 1500 * steps.len()));
    let history = valid(&simulated);
    assert_eq!(history.faults.len(), 2 * steps.len());
    for (entries, (fault, says)) in history.faults.chunks(2).zip(steps) {
        assert!(entries.iter().any(|entry| entry.description.contains(says)), "{fault}: {entries:?}");
        assert!(entries[0].nodes.iter().all(|node| node.starts_with("db")), "{fault}: {entries:?}");
        assert_eq!(entries[1].effective, Some(true), "{fault}: {entries:?}");
    }
    // The logged plans, with the nodes that they hit, are valid steps again.
    let store = simulated.1.path();
    let replayed = finish(
        squall().current_dir(store).args(["replay", "--exact", "--format", "json"]).arg(only_run(store)),
    );
    assert_eq!(replayed.code, Some(0), "{}", replayed.stderr);
}

fn members_and_tasks_belong_to_roles() {
    let keys = "time_limit: 10s\ntiming: {on: 300ms, off: 300ms, min: 100ms, max: 1s}\nfaults: [maintenance]\n\
        schedule: [{at: 0s, every: 2s, for: 500ms, fault: membership, plan: {targets: follower}}]";
    let history = valid(&simulate(keys));
    let ended = |kind: &'static str| {
        history.faults.iter().filter(move |f| f.kind == kind && f.phase == FaultPhase::End)
    };
    assert_eq!(ended("membership").count(), 5);
    for change in ended("membership") {
        assert!(change.nodes == ["db1"] || change.nodes == ["db3"], "{change:?}");
        assert_eq!(change.evidence["standing"], "member", "{change:?}");
        assert_eq!(change.effective, Some(true), "{change:?}");
    }
    let tasks: BTreeSet<_> = ended("maintenance")
        .flat_map(|f| {
            f.nodes.iter().map(|node| (node.trim_end_matches(char::is_numeric), f.evidence["kind"].as_str()))
        })
        .collect();
    assert_eq!(tasks, [("db", Some("vacuum")), ("web", Some("reload"))].into());
}

fn what_a_role_lacks_is_refused() {
    for (fault, says) in [
        ("{membership: {on: web}}", "`web` does not support membership changes"),
        ("membership, plan: {nodes: [0]}", "`web` does not support membership changes"),
        ("{membership: {kinds: [rejoin]}}", "removed from `db` cannot come back with its data"),
        ("{maintenance: {on: db, kinds: [reload]}}", "`db` has no task `reload`; supported tasks: vacuum"),
        ("{maintenance: {on: cache}}", "`cache` has no maintenance tasks"),
        ("{topple: {on: cache}}", "`cache` does not"),
        ("{topple: {on: [web, db]}}", "the roles `web`, `db`, but the fault works within one role"),
        ("{kill: {on: cache, targets: [leader]}}", "`cache` reports no leader"),
        ("{kill: {on: cache}}, plan: {targets: follower}", "`cache` reports no leader"),
        ("disk-full, plan: {nodes: [3, 4]}", "names 2 of 3 nodes of `db`, which is not a minority"),
        ("{partition: {from_others: true}}", "add `on`"),
    ] {
        let (done, _) = simulate(&format!("schedule: [{{at: 0s, for: 1s, fault: {fault}}}]"));
        assert!(done.code == Some(254) && done.stderr.contains(says), "{fault}: {}", done.stderr);
    }
    // Without an aim, `topple` is logged with the nodes of all roles, and an exact replay lists them.
    let replayed = "{at: 0s, for: 1s, fault: topple, plan: {first: 0, exact: [0, 1, 2, 3, 4, 5, 6]}}";
    valid(&simulate(&format!("time_limit: 1s\nschedule: [{replayed}]")));
}
