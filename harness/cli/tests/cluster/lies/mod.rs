//! Every workload against a store that lies in one way at a time, and against awkward but correct stores.

use serde_json::Value as Json;
use squall_testing::Test;

use crate::needs::python;
use crate::support::{Done, finish, run};

/// Modes of `store.py` that break a promise. `forgets` is a correct store that is killed at the very end, so that
/// only the final phase can notice.
const LIES: [&str; 7] = ["loses", "forgets", "invents", "duplicates", "mixes", "stale", "applies-refused"];

/// `late` promises sequential consistency, the others linearizability.
const AWKWARD: [&str; 5] = ["slow", "leader-only", "late", "paused", "long-lease"];

/// Workloads that refuse a store which promises less than linearizability.
const ONLY_LINEARIZABLE: [&str; 5] = ["prefix", "queue", "counter", "lease", "causal-reverse"];

const KEYS: &str = "keys: 2, life_min: 1s, life_max: 2s";
const HOLDS: &str = "keys: 2, ttl: 1500ms, hold_min: 600ms, hold_max: 1s";

/// A workload, its options, and the lies that its promise allows; `docs/workloads.md` gives the reasons.
fn table() -> Vec<(&'static str, String, &'static [&'static str])> {
    vec![
        ("register", KEYS.into(), &[]),
        ("prefix", "keys: 4".into(), &[]),
        ("set", format!("{KEYS}, settle: 1s"), &[]),
        ("queue", format!("{KEYS}, dequeues: 0.4"), &[]),
        ("log", "keys: 2, settle: 1s".into(), &["stale"]),
        ("counter", KEYS.into(), &[]),
        ("unique-ids", String::new(), &["invents", "duplicates", "mixes", "applies-refused"]),
        ("lock", HOLDS.into(), &["invents", "duplicates", "applies-refused"]),
        (
            "lock",
            format!("{HOLDS}, fenced: true, sleepers: 0.1"),
            &["invents", "duplicates", "applies-refused"],
        ),
        ("lease", "time_to_live: 2s, grace: 1s".into(), &["duplicates"]),
        ("append", KEYS.into(), &[]),
        ("wr", KEYS.into(), &[]),
        ("internal", KEYS.into(), &[]),
        ("predicates", "groups: 1, life: 2s".into(), &[]),
        ("ordered-map", "groups: 1, life: 2s".into(), &[]),
        ("bank", String::new(), &[]),
        ("long-fork", "groups: 1, size: 2, life: 500ms".into(), &["duplicates"]),
        ("write-skew", String::new(), &["forgets", "invents", "duplicates", "applies-refused"]),
        ("causal", KEYS.into(), &[]),
        ("session", KEYS.into(), &[]),
        ("causal-reverse", String::new(), &[]),
        ("monotonic", KEYS.into(), &[]),
        ("watch", "wait: 100ms".into(), &["stale"]),
        ("replicas", "looks: 0.1".into(), &["duplicates", "applies-refused"]),
    ]
}

/// For the gate: some workloads meet the lie and the awkward store that try their final phase.
pub fn tests() -> Vec<Test> {
    let listed = Test::new("every_workload_meets_the_lying_store", every_workload_is_in_the_table);
    let unread = Test::new("a_key_without_a_final_read_is_unknown", unread_keys_are_unknown).needs(python);
    let others = [
        Test::new("a_weak_model_does_not_excuse_lost_appends", || weak_losses("append")),
        Test::new("a_weak_model_does_not_excuse_other_losses", || {
            weak_losses("register wr internal predicates ordered-map bank long-fork causal")
        })
        .nightly(),
        Test::new("a_dead_connection_is_no_stall_of_the_store", dead_connections),
    ];
    let sample = |mode: &str, allowed: &[&str]| {
        mode == "leader-only" || mode == if allowed.contains(&"forgets") { "loses" } else { "forgets" }
    };
    // The gate has one workload for each way to end a run.
    let tests = table().into_iter().zip(per_workload("a_loss_is_caught_and_a_leader_is_found", sample));
    let in_gate = tests.filter(|((workload, ..), _)| {
        ["register", "prefix", "set", "queue", "append", "watch"].contains(workload)
    });
    in_gate
        .map(|(_, test)| test)
        .chain([listed, unread])
        .chain(others.map(|test| test.needs(python)))
        .collect()
}

/// The whole table, which takes two minutes of processor time.
pub fn whole_table() -> Vec<Test> {
    per_workload("lies_are_caught_and_awkward_stores_pass", |_, _| true).collect()
}

/// Selects modes, given the lies that the workload allows.
type Selection = fn(&str, &[&str]) -> bool;

fn per_workload(name: &str, selected: Selection) -> impl Iterator<Item = Test> {
    table().into_iter().map(move |(workload, options, allowed)| {
        let fenced = if options.contains("fenced") { "fenced_" } else { "" };
        let name = format!("{name}_with_{fenced}{}", workload.replace('-', "_"));
        Test::new(&name, move || judges_modes(workload, &options, allowed, selected)).needs(python)
    })
}

fn judged(workload: &str, options: &str, mode: &str) -> Done {
    judged_in(tempfile::tempdir().expect("a temporary folder").path(), workload, options, mode)
}

fn judged_in(store: &std::path::Path, workload: &str, options: &str, mode: &str) -> Done {
    let file = store.join("campaign.yaml");
    std::fs::write(&file, campaign(workload, options, mode)).expect("it can be written");
    finish(run(store, &[]).arg(&file))
}

/// The last answered reads lack recent elements, and no final read says whether those are late or lost.
fn unread_keys_are_unknown() {
    let done = judged("set", &format!("{KEYS}, reads: 0.5, settle: 2s"), "late-then-silent");
    assert_eq!(done.code, Some(2), "{}", done.stderr);
    assert!(done.stderr.contains("they covered 0 of "), "{}", done.stderr);
    assert!(done.stderr.contains("what is missing may only be late"), "{}", done.stderr);
}

fn weak_losses(workloads: &str) {
    for (workload, options, _) in table().into_iter().filter(|row| workloads.split(' ').any(|it| it == row.0))
    {
        for (mode, code) in [("late", 0), ("forgets-weakly", 1)] {
            let store = tempfile::tempdir().expect("a temporary folder");
            let done = judged_in(store.path(), workload, &options, mode);
            let run =
                store.path().join("latest").join(done.json["runs"][0]["name"].as_str().expect("a name"));
            let other_model = (workload == "append").then_some(&["--consistency", "si"][..]);
            for flags in other_model.into_iter().chain([&[][..]]) {
                let again =
                    crate::support::squall().arg("check").arg(&run).args(flags).output().expect("it runs");
                assert_eq!(again.status.code(), Some(code), "{workload}, {mode}: {again:?}");
            }
            assert_eq!(done.code, Some(code), "{workload}, {mode}: {}", done.stderr);
            let finding = if workload == "bank" { "Account " } else { "but the final read" };
            assert_eq!(done.stderr.contains(finding), code == 1, "{workload}, {mode}: {}", done.stderr);
        }
    }
}

fn dead_connections() {
    let done = judged("unique-ids", "", "dead-connections");
    assert_eq!(done.code, Some(2), "{}", done.stderr);
    assert!(done.stderr.contains("succeed only on new connections"), "{}", done.stderr);
}

fn every_workload_is_in_the_table() {
    for kind in squall::workloads::workloads() {
        assert!(
            // The store has no open transactions, which `isolation` interleaves. Its check is that of `predicates`.
            ["mix", "isolation"].contains(&kind.name) || table().iter().any(|row| row.0 == kind.name),
            "{} is missing",
            kind.name
        );
    }
}

fn judges_modes(workload: &str, options: &str, allowed: &[&str], selected: Selection) {
    let lies = LIES.into_iter().filter(|lie| !allowed.contains(lie)).map(|lie| (lie, 1));
    let refused = |mode| mode == "late" && ONLY_LINEARIZABLE.contains(&workload);
    let awkward =
        AWKWARD.into_iter().filter(|mode| *mode != "long-lease" || ["lock", "lease"].contains(&workload));
    let awkward = awkward.map(|mode| (mode, if refused(mode) { 254 } else { 0 }));
    let mut wrong = Vec::new();
    for (mode, expected) in
        lies.chain(awkward).chain([("refuses", 2)]).filter(|(mode, _)| selected(mode, allowed))
    {
        let done = judged(workload, options, mode);
        // A lie must be caught by the workload's checks, not by a crash of the store.
        let healthy = |check: &str| done.json["runs"][0]["checks"][check]["valid"] != Json::Bool(false);
        if done.code != Some(expected) || !healthy("exits") || !healthy("log-scan") {
            wrong.push(format!("{mode}: exit code {:?} instead of {expected}\n{}", done.code, done.stderr));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn campaign(workload: &str, options: &str, mode: &str) -> String {
    let (millis, rate) = match (workload, mode) {
        ("lease", _) => (12_000, 20),
        ("lock", _) | (_, "paused" | "forgets-weakly") => (6_000, 50),
        _ => (3_000, 50),
    };
    let schedule = match mode {
        "dead-connections" => "{at: 2s, fault: {reset: {between: [clients, n1]}}, for: 500ms}".to_owned(),
        "forgets" => format!("{{at: {}ms, fault: {{kill: {{targets: [all]}}}}, for: 200ms}}", millis - 200),
        // It outlasts all keys, so that only the final reads come back to them.
        "forgets-weakly" => "{at: 3s, fault: {kill: {targets: [all]}}, for: 2500ms}".to_owned(),
        "paused" => "{at: 500ms, fault: {pause: {targets: [all]}}, for: 3s}".to_owned(),
        _ => String::new(),
    };
    let schedule = if schedule.is_empty() { schedule } else { format!("schedule: [{schedule}]") };
    let options = match (workload, mode) {
        // Models weaker than linearizability have no compare-and-set.
        ("register", "late" | "forgets-weakly") => format!("{options}, cas: 0"),
        // A lock can be forgotten only while it is held.
        ("lock", "forgets") => options.replace(HOLDS, "keys: 2, ttl: 3s, hold_min: 1m, hold_max: 1m"),
        _ => options.to_owned(),
    };
    let target = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cluster/lies/target.yaml");
    format!(
        "provider: simulated\nseed: 1\nnodes: 2\nconcurrency: 4\nrate: {rate}\nwarm_up: 0s\ntime_limit: {millis}ms\n\
         recovery_limit: 10s\ntargets: [{{{target:?}: {{mode: {mode}}}}}]\n\
         workloads: [{{{workload}: {{{options}}}}}]\n{schedule}\n"
    )
}
