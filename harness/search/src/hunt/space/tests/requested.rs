//! The runs that a guided hunt asks for.

use super::*;
use crate::hunt::effects::planned;

const STORE: &str = "supports: [read, write]\n";

/// What `look` finds in the space of a description.
pub(super) async fn in_space<T>(description: &str, look: impl FnOnce(&Space<'_>) -> T) -> T {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, description).unwrap();
    let (targets, provider) = (vec![Choice::named(path.to_str().unwrap())], "simulated".parse().unwrap());
    let registry = squall_campaign::internal::reading_once(Registry::default());
    let campaign = Campaign { targets, provider, ..Campaign::to_hunt() };
    look(&Space::prepare(&registry, campaign, &Fixed::default()).await.unwrap())
}

/// Runs of a described store in both sizes of a scenario.
async fn requested(keys: &str, scenario: Scenario, hints: Hints) -> Vec<RunPlan> {
    in_space(&format!("{SERVER}{keys}"), |space| {
        let tracks = Vec::from_iter(space.tracks().into_iter().filter(|it| it.scenario == scenario));
        let draw = |(seed, track)| {
            let choices = space.choices_for(seed, track, &hints)?;
            let draw = space.draw_with(seed, &choices);
            assert_eq!(draw.choices, choices, "a recipe repeats its run");
            Some(draw.plan)
        };
        (0..12).zip(tracks.iter().cycle()).filter_map(draw).collect()
    })
    .await
}

#[tokio::test]
async fn errors_hit_one_replica_which_is_then_restarted() {
    let of = async |nodes| {
        requested(&format!("{STORE}vary: {{nodes: [{nodes}]}}"), Scenario::Errors, Hints::default()).await
    };
    assert_eq!(of(2).await, []);
    let plans = of(3).await;
    assert_eq!(plans.len(), 12);
    for plan in plans {
        let aimed = Vec::from_iter(plan.schedule.iter().filter(|step| !step.plan.is_empty()));
        assert!(aimed.iter().all(|step| step.plan == aimed[0].plan), "{plan:?}");
        assert!(["kill", "power-loss"].contains(&&*aimed[1].faults[0].name) && aimed[1].at > aimed[0].at);
    }
}

#[tokio::test]
async fn pauses_end_on_both_sides_of_a_timeout() {
    let plans = requested(STORE, Scenario::Timeouts, Hints { timeout: Some(700), ..Hints::default() }).await;
    let pauses = plans.iter().flat_map(|plan| &plan.schedule).filter(|step| step.faults[0].name == "pause");
    let lengths = BTreeSet::from_iter(pauses.map(|step| step.lasts.as_millis()));
    assert!(lengths.range(650..700).count() > 0 && lengths.range(701..750).count() > 0, "{lengths:?}");
}

#[tokio::test]
async fn a_saturated_run_is_dense_but_has_no_more_operations_than_it_can_afford() {
    let plans =
        requested(STORE, Scenario::Saturated, Hints { affordable: Some(800), ..Hints::default() }).await;
    assert_eq!(plans.len(), 12);
    for plan in plans {
        let rate = plan.rate.0.unwrap();
        assert!(rate >= 2500.0 && rate * plan.time_limit.as_secs_f64() < 810.0, "{plan:?}");
    }
}

#[tokio::test]
async fn a_saturated_run_has_no_maintenance() {
    let keys = format!("{STORE}maintenance: {{compact: 'true'}}");
    for (scenario, expected) in [(Scenario::Races, true), (Scenario::Saturated, false)] {
        let plans = requested(&keys, scenario, Hints::default()).await;
        assert_eq!(plans.iter().flat_map(planned).any(|it| it.name == "maintenance"), expected, "{scenario}");
    }
}

#[tokio::test]
async fn watchers_do_not_pause_in_a_saturated_run() {
    let plans =
        requested("supports: [watch.change, watch.watch]", Scenario::Saturated, Hints::default()).await;
    assert_eq!(plans.len(), 12);
    assert!(plans.iter().all(|plan| plan.workload.options["stall"] == "0s"), "{plans:?}");
}

#[tokio::test]
async fn larger_clusters_get_fewer_runs_and_fewer_operations_for_the_same_time() {
    let keys = format!("{STORE}vary: {{nodes: [1, 9]}}");
    let hints = Hints { affordable: Some(100_000), ..Hints::default() };
    let singles = async |hints| {
        requested(&keys, Scenario::Saturated, hints).await.iter().filter(|it| it.nodes == 1).count()
    };
    assert!(singles(Hints::default()).await <= 8 && singles(hints.clone()).await >= 10);
    let hints = Hints { work: Some(2700), ..hints };
    for plan in requested(&keys.replace("1, 9", "9"), Scenario::Saturated, hints).await {
        assert!((290.0..310.0).contains(&(plan.rate.0.unwrap() * plan.time_limit.as_secs_f64())), "{plan:?}");
    }
}

#[tokio::test]
async fn a_system_that_survives_no_crash_can_still_be_stopped() {
    for (left_out, expected) in [("crashes", &["stop"][..]), ("kill", &[])] {
        let keys = format!("{STORE}vary: {{leave_out: [{left_out}]}}");
        let plans = requested(&keys, Scenario::Crashes, Hints::default()).await;
        let firsts =
            BTreeSet::from_iter(plans.iter().filter_map(|plan| planned(plan).next()).map(|it| &*it.name));
        assert_eq!(Vec::from_iter(firsts), expected);
        let all = json!(Vec::from_iter(described(&keys, json!(null)).await.into_iter().map(|it| it.plan)))
            .to_string();
        assert!(!["kill", "power-loss", "crash-loop", "restart-all"].iter().any(|crash| all.contains(crash)));
    }
}

#[tokio::test]
async fn a_hint_that_does_not_fit_leaves_its_scenario_possible() {
    let hints = Hints { call: Some("read".into()), ..Hints::default() };
    assert_eq!(requested(&format!("{STORE}vary: {{nodes: [2]}}"), Scenario::Inputs, hints).await.len(), 12);
}

#[tokio::test]
async fn a_run_gets_the_operations_that_its_verdict_needs_whatever_they_cost() {
    let hints = Hints { needed: Some(600), affordable: Some(60), ..Hints::default() };
    let plans = requested(STORE, Scenario::Random, hints).await;
    let operations = plans.iter().map(|plan| (plan.rate.0.unwrap() * plan.time_limit.as_secs_f64()) as u64);
    assert_eq!(operations.min(), Some(600));
}

#[tokio::test]
async fn a_blackout_leaves_time_for_a_slow_start() {
    let plans = requested(STORE, Scenario::Blackout, Hints { start: Some(8), ..Hints::default() }).await;
    assert!(!plans.is_empty() && plans.iter().all(|plan| plan.time_limit.as_secs() > 40));
}

#[tokio::test]
async fn crashes_that_only_a_missing_workload_could_judge_are_named() {
    for (supports, is_named) in [(STORE, false), ("", true)] {
        let keys = format!("{SERVER}{supports}may_lose: {{within: 1s, by: kill}}");
        let said = in_space(&keys, |space| Vec::from_iter(space.left_out.clone()).join("\n")).await;
        assert_eq!(said.contains("`kill` of"), is_named, "{said}");
    }
}
