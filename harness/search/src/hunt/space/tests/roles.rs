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
    let possible = requested::in_space(&format!("{CLIENT}{APPLICATION}"), |space| {
        let is_possible = |it: &Track| it.is_brief && space.choices_for(1, it, &Hints::default()).is_some();
        BTreeSet::from_iter(
            space.tracks().into_iter().filter(is_possible).map(|it| (it.role, it.scenario.to_string())),
        )
    })
    .await;
    let scenarios =
        |role: &str| Vec::from_iter(possible.iter().filter(|it| it.0 == role).map(|it| &*it.1)).join(" ");
    let of_replicas = "errors filled inputs races random rotation saturated takeovers tears timeouts";
    assert_eq!(scenarios("db"), format!("blackout crashes elections {of_replicas}"));
    assert_eq!(scenarios("locks"), format!("blackout crashes {of_replicas}"));
    assert_eq!(scenarios("app"), "blackout crashes filled inputs races random saturated tears timeouts");
    assert_eq!(
        scenarios("cache"),
        "blackout crashes errors filled inputs races random saturated tears timeouts"
    );
    assert_eq!(scenarios("all"), "random requests");
    for Draw { plan, choices } in &draws {
        let role = choices["role"].as_str();
        assert!(possible.contains(&(role.to_owned(), choices["scenario"].clone())), "{choices:?}");
        let of_scenario = plan.schedule.iter().take(usize::from(choices["scenario"] != "random"));
        for fault in plan.faults.iter().chain(of_scenario.flat_map(|step| &step.faults)) {
            assert_eq!(fault.options["on"].as_str().unwrap_or("all"), role, "{plan:?}");
            let wants_leader = fault.name == "topple"
                || fault.options["targets"] == json!(["leader"])
                || fault.options["shapes"] == json!(["isolate-leader"]);
            assert!(!wants_leader || ["db", "all"].contains(&role), "{plan:?}");
            let is_spared = role == "app" || role == "cache" && choices["scenario"] != "errors";
            assert!(!fault.name.starts_with("disk-") || !is_spared, "{plan:?}");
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
