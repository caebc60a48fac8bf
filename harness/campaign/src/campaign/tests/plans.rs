//! A step's `plan` is carried out as written, or refused when the campaign is read.

use serde_json::{Map, Value as Json, json};
use squall_engine::seed::Seed;

use crate::Registry;
use crate::campaign::{Campaign, RunPlan};

const NODES: usize = 5;
const LEADERLESS: &str = "targets: [{maelstrom: {bin: node}}]\nworkloads: [echo]\n";

fn resolve(text: &str) -> Result<RunPlan, String> {
    let campaign = Campaign::parse("c", text).map_err(|e| e.to_string())?;
    Ok(campaign.resolve(&Registry::default()).map_err(|e| e.0)?.remove(0))
}

/// The plans that a fault draws around the given values, for many seeds.
fn completed(fault: &str, given: Json) -> Vec<Map<String, Json>> {
    let registry = Registry::default();
    let fault = registry.make_fault(fault, &Json::Null).unwrap();
    let target = registry.make_target("raftkv", &Json::Null).unwrap();
    let plan = |seed| fault.plan_with(given.as_object().unwrap(), &mut Seed(seed).fault(0), NODES, &*target);
    (0..100).map(|seed| plan(seed).unwrap()).collect()
}

#[test]
fn a_value_that_cannot_be_carried_out_is_refused_at_its_key() {
    for (fault, plan, error) in [
        ("pause", "node: [1]", "`node` in the `plan` of `pause` is unknown; its keys here: nodes, targets"),
        ("kill", "nodes: [5]", "from 0 (n1) to 4 (n5), not [5]"),
        ("kill", "nodes: [n2]", "from 0 (n1) to 4 (n5)"),
        ("kill", "nodes: [1, 1]", "distinct"),
        ("kill", "nodes: []", "distinct"),
        ("kill", "targets: some", "unknown variant `some`"),
        ("kill", "instead: [1]", "is unknown"),
        ("restart-all", "nodes: [1]", "it has none"),
        ("partition", "nodes: [1]", "order, outwards, shape, size"),
        ("partition", "size: 5, shape: halves", "`halves` can cut off from 5, not 5"),
        ("partition", "size: 0", "not 0"),
        ("partition", "size: 4, shape: bridge", "not 4"),
        ("partition", "order: [0, 1, 2], shape: majority-ring", "too few nodes (3)"),
        ("partition", "outwards: 1", "true or false"),
        ("delay", "direction: up", "unknown variant `up`"),
        ("delay", "mean_seconds: 50ms", "a number without a unit"),
        ("delay", "shape: halves", "unknown variant"),
        ("loss", "share: 20", "at most 1"),
        ("reorder", "delay_seconds: 0", "above 0"),
        ("bandwidth", "rate_bytes: 0", "at least 1"),
        ("flap", "period_seconds: 0.002", "at least 0.01"),
        ("topple", "first: 3", "below 3"),
        ("stop", "grace_seconds: -1", "from 0 to"),
        ("crash-loop", "lives: [2]", "each from 0 to 1"),
        ("failpoint-kill", "after: sync", "must begin with one of create, truncate"),
        ("failpoint-kill", "before: write data/state", "without its folder"),
        ("failpoint-error", "after: write", "needs `before`"),
        ("threads", "mode: fair", "unknown variant `fair`"),
        ("cpu", "share: 1", "below 1"),
        ("memory", "room_bytes: 1.5", "a whole number"),
        ("clock", "rate: 2, kind: jump", "is unknown"),
        ("{clock: {kinds: [freeze]}}", "offset_seconds: 3", "is unknown"),
        ("clock", "rate: -1", "from 0 to 1000"),
        ("clock", "period_seconds: 0", "from 0.001"),
        ("torn-write", "sector_bytes: 0", "512 or 4096"),
        ("disk-error", "calls: [sync]", "unknown variant `sync`"),
        ("disk-full", "nodes: [0, 1, 2]", "not a minority; set `bounded: false`"),
        ("bit-flip", "bits: 0", "at least 1"),
        ("membership", "nodes: [0, 1]", "a single node"),
        ("membership", "targets: all", "`one`, `leader` or `follower`"),
    ] {
        let before = format!("schedule: [{{at: 1s, for: 1s, fault: {fault}, plan: {{");
        let told = resolve(&format!("nodes: {NODES}\n{before}{plan}}}}}]")).unwrap_err();
        assert!(told.starts_with(&format!("c:2:{}: ", before.len() + 1)) && told.contains(error), "{told}");
    }
}

#[test]
fn victims_that_cannot_be_chosen_are_refused() {
    let writer = "schedule: [{after: {log: x}, on: writer, for: 1s, fault:";
    for (text, error) in [
        (format!("{writer} restart-all}}]"), "affects every node"),
        (format!("{writer} kill, plan: {{nodes: [1]}}}}]"), "both choose the victim"),
        (format!("{writer} partition, plan: {{order: [1, 2]}}}}]"), "includes the victim"),
        ("nodes: 3\nfaults: {partition: {shapes: [majority-ring]}}".into(), "too few nodes (3)"),
        (
            "targets: [etcd]\nschedule: [{at: 1s, for: 1s, fault: maintenance, plan: {kind: x}}]".into(),
            "tasks (compact",
        ),
        (format!("{LEADERLESS}faults: {{kill: {{targets: leader}}}}"), "reports its leader"),
        (
            format!("{LEADERLESS}schedule: [{{at: 1s, for: 1s, fault: kill, plan: {{targets: leader}}}}]"),
            "its leader",
        ),
    ] {
        let told = resolve(&text).unwrap_err();
        assert!(told.contains(error), "{told}");
    }
}

#[test]
fn drawn_values_never_override_the_given_ones() {
    assert!(completed("kill", json!({"nodes": [2]})).iter().all(|plan| plan["targets"] == "one"));
    let victims = |plan: &Map<String, Json>| plan["nodes"].as_array().unwrap().len();
    assert!(completed("pause", json!({"targets": "all"})).iter().all(|plan| victims(plan) == NODES));
    assert!(completed("pause", json!({"targets": "minority"})).iter().all(|plan| victims(plan) <= 2));
    let moves = |plan: &Map<String, Json>| plan["kind"] == "jump" || plan["kind"] == "strobe";
    assert!(completed("clock", json!({"offset_seconds": 9})).iter().all(moves));
    assert!(completed("clock", json!({"kind": "drift"})).iter().all(|plan| plan["rate"].is_number()));
    assert!(completed("partition", json!({"shape": "isolate-one"})).iter().all(|plan| plan["size"] == 1));
    for plan in completed("partition", json!({"order": [4, 0]})) {
        assert!(
            plan["size"] == 1 && plan["shape"] != "isolate-leader" && plan["shape"] != "bridge",
            "{plan:?}"
        );
    }
}

/// `shrink`, `hunt` and `replay --exact` turn logged plans into steps.
#[test]
fn every_drawn_plan_is_accepted_unchanged() {
    let registry = Registry::default();
    let target = registry.make_target("etcd", &Json::Null).unwrap();
    for kind in registry.faults() {
        let fault = (kind.build)(&Json::Null).unwrap();
        for (nodes, seed) in (1..=7).flat_map(|nodes| (0..40).map(move |seed| (nodes, seed))) {
            let logged = fault.plan(&mut Seed(seed).fault(0), nodes);
            let again = fault.plan_with(&logged, &mut Seed(seed).fault(1), nodes, &*target);
            let mut again = again.unwrap_or_else(|e| panic!("{logged:?}: {e}"));
            again.retain(|key, _| key != "instead" || logged.contains_key(key));
            assert_eq!(again, logged);
        }
    }
}

#[test]
fn a_part_of_a_mix_that_checks_less_than_was_asked_gets_a_warning() {
    for (part, model, warns) in [
        ("causal", "linearizable", true),
        ("{session: {keys: 2}}", "sequential", true),
        ("causal", "causal", false),
        ("append", "linearizable", false),
    ] {
        let plan = resolve(&format!("workloads: [{{mix: {{of: [{part}], consistency: {model}}}}}]")).unwrap();
        assert_eq!(plan.warnings.iter().any(|it| it.contains("within a `mix`")), warns, "{part}: {model}");
    }
}
