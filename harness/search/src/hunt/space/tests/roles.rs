//! Draws for systems with roles.

use super::*;

const CLIENT: &str = "name: t\nsupports: [read, write, cas]\nclient: {command: ['true']}\n";
/// An application on two nodes, three replicas with a leader, three without one, and a single cache.
const APPLICATION: &str = "roles:
  app: {count: 2, command: ['true'], ports: {client: 1}}
  db: {count: 3, command: ['true'], ports: {sql: 2}, leader: {port: sql}}
  locks: {count: 3, command: ['true']}
  cache: {command: ['true']}
";

async fn with_roles(roles: &str) -> Vec<Draw> {
    of_description(&format!("{CLIENT}{roles}"), json!(null)).await
}

#[tokio::test]
async fn replicas_in_one_role_get_the_runs_that_they_get_without_it() {
    let plain =
        described("supports: [read, write, cas]\nleader: {port: client}\nvary: {nodes: [3]}", json!(null))
            .await;
    let role =
        with_roles("roles: {s: {count: 3, command: ['true'], ports: {client: 1}, leader: {port: client}}}")
            .await;
    for (plain, role) in plain.into_iter().zip(role) {
        assert_eq!(RunPlan { target: plain.plan.target.clone(), ..role.plan }, plain.plan);
    }
}

#[tokio::test]
async fn a_run_draws_a_role_and_then_trouble_within_it() {
    let draws = with_roles(APPLICATION).await;
    let scenarios = |roles: &[&str]| {
        let of_role = draws.iter().filter(|draw| roles.contains(&&*draw.choices["role"]));
        Vec::from_iter(of_role.map(|draw| &*draw.choices["scenario"]).collect::<BTreeSet<_>>())
    };
    assert_eq!(
        scenarios(&["db", "locks"]),
        ["crashes", "elections", "filled", "races", "random", "rotation", "takeovers", "tears"]
    );
    assert_eq!(scenarios(&["app", "cache"]), ["crashes", "races", "random", "tears"]);
    assert_eq!(scenarios(&["all"]), ["random"]);
    for Draw { plan, choices } in &draws {
        let role = choices["role"].as_str();
        let of_scenario = plan.schedule.iter().take(usize::from(choices["scenario"] != "random"));
        for fault in plan.faults.iter().chain(of_scenario.flat_map(|step| &step.faults)) {
            assert_eq!(fault.options["on"].as_str().unwrap_or("all"), role, "{plan:?}");
            let wants_leader = fault.name == "topple"
                || fault.options["targets"] == json!(["leader"])
                || fault.options["shapes"] == json!(["isolate-leader"]);
            assert!(!wants_leader || ["db", "all"].contains(&role), "{plan:?}");
            assert!(!fault.name.starts_with("disk-") || !["app", "cache"].contains(&role), "{plan:?}");
        }
    }
}

#[tokio::test]
async fn a_stored_run_without_a_role_keeps_its_random_faults() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, format!("{CLIENT}{APPLICATION}")).unwrap();
    let mut campaign = Campaign::to_hunt();
    campaign.provider = squall_simulated::PROVIDER.parse().unwrap();
    campaign.targets = vec![Choice::named(path.to_str().unwrap())];
    let registry = squall_campaign::internal::reading_once(Registry::default());
    let space = Space::prepare(&registry, campaign, &Fixed::default()).await.unwrap();
    let stored =
        [("faults", "1"), ("fault1", "stop")].map(|(name, value)| (name.into(), value.into())).into();
    for seed in 0..10 {
        let plan = space.draw_with(seed, &stored).plan;
        assert!(plan.faults[0].name == "stop" && plan.faults[0].options["on"].is_null(), "{plan:?}");
    }
}
