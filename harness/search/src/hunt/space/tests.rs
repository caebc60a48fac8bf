use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use squall_campaign::campaign::Choice;

use super::*;

mod requested;
mod roles;

const SEEDS: u64 = 120;
const SERVER: &str = "name: t\nports: {client: 1}\nprograms: [{name: s, command: ['true']}]\nready: {port: client}\nclient: {command: ['true']}\n";

/// The draws for the first seeds, from a campaign file or, if `text` is empty, from the default.
async fn draws(text: &str, change: impl FnOnce(&mut Campaign, Fixed) -> Fixed) -> Vec<Draw> {
    let registry = squall_campaign::internal::reading_once(Registry::default());
    let mut campaign =
        if text.is_empty() { Campaign::to_hunt() } else { Campaign::parse("c", text).unwrap() };
    campaign.provider = squall_simulated::PROVIDER.parse().unwrap();
    let fixed = Fixed::of(&campaign);
    let fixed = change(&mut campaign, fixed);
    let space = Space::prepare(&registry, campaign, &fixed).await.unwrap();
    let draws: Vec<Draw> = (0..SEEDS).map(|seed| space.draw(seed)).collect();
    for draw in &draws[..10] {
        assert_eq!(space.draw_with(draw.plan.seed, &draw.choices), *draw);
        assert_eq!(space.draw_with(draw.plan.seed + 1000, &draw.choices).choices, draw.choices);
        let stored: RunPlan = serde_yaml::from_str(&serde_yaml::to_string(&draw.plan).unwrap()).unwrap();
        assert_eq!((&stored.schedule, &stored.workload), (&draw.plan.schedule, &draw.plan.workload));
    }
    draws
}

fn all<T: Ord>(draws: &[Draw], of: impl Fn(&RunPlan) -> T) -> BTreeSet<T> {
    draws.iter().map(|draw| of(&draw.plan)).collect()
}

fn faults(plan: &RunPlan) -> impl Iterator<Item = &str> {
    plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults)).map(|f| f.name.as_str())
}

fn all_faults(draws: &[Draw]) -> BTreeSet<&str> {
    draws.iter().flat_map(|draw| faults(&draw.plan)).collect()
}

async fn described(keys: &str, options: serde_json::Value) -> Vec<Draw> {
    let text = format!("{SERVER}{keys}");
    of_description(&text, options).await
}

#[tokio::test]
async fn a_single_server_loses_the_links_to_its_clients_unless_it_rules_that_out() {
    let draws = described("vary: {nodes: [1], leave_out: [partition]}", json!(null)).await;
    let drawn = all_faults(&draws);
    assert!(
        drawn.contains("half-open") && drawn.contains("reset") && !drawn.contains("partition"),
        "{drawn:?}"
    );
}

async fn of_description(text: &str, options: serde_json::Value) -> Vec<Draw> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, text).unwrap();
    let target = Choice { options, ..Choice::named(path.to_str().unwrap()) };
    draws("", |campaign, fixed| {
        campaign.targets = vec![target];
        fixed
    })
    .await
}

#[tokio::test]
async fn a_blind_hunt_varies_everything_but_nothing_that_breaks_correct_systems() {
    let draws = draws("", |_, fixed| fixed).await;
    assert_eq!(all(&draws, |plan| plan.nodes), [1, 3, 4, 5].into());
    assert_eq!(all(&draws, |plan| plan.name.clone()).len(), SEEDS as usize);
    assert!(all(&draws, |plan| plan.workload.name.clone()).len() > 6);
    assert!(all(&draws, |plan| plan.target.options.to_string()).len() > 20);
    let used = all_faults(&draws);
    assert!(
        ["kill", "partition", "clock", "membership", "slow-disk"].iter().all(|f| used.contains(f)),
        "{used:?}"
    );
    assert!(!["bit-flip", "lost-fsync", "maintenance", "cpu"].iter().any(|f| used.contains(f)), "{used:?}");
    assert!(draws.iter().any(|draw| draw.choices.contains_key("outage.peers_restart")));
    for Draw { plan, choices } in &draws {
        assert!(!choices.is_empty(), "no run was possible for seed {}", plan.seed);
        let workload = plan.workload.to_string();
        assert!(!["idle", "lin-kv", "txn-list-append"].contains(&workload.as_str()));
        assert_eq!(workload.contains("lock"), workload.contains("\"fenced\":true"), "{workload}");
        assert!(plan.nodes > 1 || faults(plan).all(|f| f != "partition"), "{plan:?}");
    }
}

#[tokio::test]
async fn scenarios_repeat_their_fault_for_the_whole_run() {
    let draws = draws("", |_, fixed| fixed).await;
    let scenario = |draw: &Draw| draw.choices["scenario"].clone();
    let names: BTreeSet<_> = draws.iter().map(scenario).collect();
    assert_eq!(
        names,
        [
            "crashes",
            "dense",
            "elections",
            "errors",
            "filled",
            "inputs",
            "saturated",
            "timeouts",
            "membership",
            "races",
            "random",
            "rotation",
            "takeovers",
            "tears"
        ]
        .map(String::from)
        .into()
    );
    for draw in draws.iter().filter(|draw| {
        !["random", "dense", "errors", "filled", "membership", "inputs", "timeouts"]
            .contains(&&*scenario(draw))
    }) {
        let (plan, first) = (&draw.plan, &draw.plan.schedule[0]);
        let expected: &[&str] = match &*scenario(draw) {
            "crashes" => &["failpoint-kill", "failpoint-power-loss"],
            "rotation" => &["rotate"],
            "elections" => &["topple"],
            "tears" => &["failpoint-torn-write"],
            "takeovers" => &["pause", "partition", "kill"],
            _ => &["threads"],
        };
        assert!(plan.faults.is_empty() && expected.contains(&&*first.faults[0].name), "{plan:?}");
        assert!(first.every.is_some() || first.lasts == plan.time_limit, "{plan:?}");
    }
    let in_bursts: Vec<_> =
        draws.iter().filter(|draw| draw.plan.workload.options["bursts"].is_object()).collect();
    assert!(
        in_bursts.len() > 5 && in_bursts.iter().all(|draw| !draw.plan.workload.to_string().contains("lock"))
    );
}

#[tokio::test]
async fn members_change_behind_a_cut_and_in_every_way() {
    let draws = draws("", |_, fixed| fixed).await;
    let (changing, others): (Vec<_>, Vec<_>) =
        draws.into_iter().partition(|draw| draw.choices["scenario"] == "membership");
    assert!(all(&changing, |plan| plan.nodes).contains(&4) && !all(&others, |plan| plan.nodes).contains(&4));
    let mut kinds = BTreeSet::new();
    for Draw { plan, choices } in &changing {
        let of = |name: &'static str| plan.schedule.iter().filter(move |step| step.faults[0].name == name);
        kinds.extend(of("membership").map(|step| step.faults[0].options["kinds"].to_string()));
        if choices["membership.partition"] == "true" {
            let (cut, change) = (of("partition").next().unwrap(), of("membership").next().unwrap());
            assert!(cut.at < change.at && change.at.unwrap() < cut.at.unwrap() + cut.lasts, "{plan:?}");
        }
    }
    assert_eq!(kinds.len(), 4, "{kinds:?}");
}

#[tokio::test]
async fn a_rotation_uses_only_what_the_target_survives() {
    let keys = "supports: [read, write, cas]\nvary: {nodes: [3], leave_out: [kill, pause]}\n";
    let draws = described(keys, json!(null)).await;
    let steps = draws.iter().flat_map(|draw| &draw.plan.schedule);
    let rotations: Vec<_> =
        steps.flat_map(|step| &step.faults).filter(|fault| fault.name == "rotate").collect();
    assert!(rotations.len() > 10);
    for Choice { options, .. } in rotations {
        let harms = (&options["by"], &options["interrupt"], &options["restart"]);
        assert_eq!(harms, (&json!(["partition"]), &json!(0.0), &json!(0.0)));
    }
}

#[tokio::test]
async fn a_member_returns_with_its_data_only_if_it_survives_a_restart() {
    let members = "supports: [read, write, cas]\nmembers: {list: ['true'], add: ['true'], remove: ['true'], keeps_data: true}\n";
    for (keys, rejoins) in [
        ("vary: {leave_out: [crashes]}", true),
        ("vary: {leave_out: [stop]}", true),
        ("vary: {leave_out: [kill]}", false),
        ("refuses: {kill: no, stop: no}", false),
        ("options: {sync: on}\nvary: {options: {sync: [on, off]}, leave_out: {sync=off: [kill]}}", false),
    ] {
        let draws = described(&format!("{members}{keys}"), json!(null)).await;
        let all = json!(Vec::from_iter(draws.into_iter().map(|it| it.plan))).to_string();
        assert_eq!((all.contains("rejoin"), all.contains("demote")), (rejoins, true), "{keys}");
    }
}

#[tokio::test]
async fn small_values_come_together() {
    let keys = "supports: [read, write, cas]\noptions: {a: 1, b: 1, c: 1}\n\
                vary: {options: {a: [1, 50, 500], b: [5, 50, 500], c: [900, 10, 50]}}\n";
    let draws = described(keys, json!(null)).await;
    let smallest = draws.iter().filter(|draw| draw.plan.target.options == json!({ "a": 1, "b": 5, "c": 10 }));
    // Independent draws would give one run in 27.
    assert!((25..60).contains(&smallest.count()));
    assert!(all(&draws, |plan| plan.target.options.to_string()).len() > 15);
}

#[tokio::test]
async fn flags_stay_fixed() {
    let draws = draws("", |campaign, fixed| {
        campaign.targets = vec!["{raftkv: {snapshot_entries: 7}}".parse().unwrap()];
        campaign.workloads = vec!["{lock: {keys: 7}}".parse().unwrap()];
        campaign.faults = vec![vec![Choice::named("partition")]];
        fixed.with("workloads").with("faults")
    })
    .await;
    assert_eq!(all(&draws, |plan| plan.target.options["snapshot_entries"].as_u64()), [Some(7)].into());
    assert_eq!(all(&draws, |plan| plan.workload.options["keys"].as_u64()), [Some(7)].into());
    assert_eq!(all(&draws, |plan| plan.workload.options["fenced"].is_null()), [true].into());
    assert!(all_faults(&draws).is_subset(&["partition", "threads"].into()));
    assert_eq!(all(&draws, |plan| plan.nodes), [3, 5].into());
    assert!(all(&draws, |plan| plan.workload.to_string()).len() > 3);
}

#[tokio::test]
async fn a_file_fixes_its_keys_and_a_test_everything() {
    let open = draws("nodes: 4\ntime_limit: 7s\nrate: 33\n", |_, fixed| fixed).await;
    let size = |plan: &RunPlan| (plan.nodes, plan.time_limit, plan.rate.0.map(|rate| rate as u64));
    assert_eq!(all(&open, size), [(4, Duration::from_secs(7), Some(33))].into());
    assert!(all_faults(&open).len() > 10);
    let text = "workloads: [register, append]\nfaults: none\nexpect: {invalid: [lost]}\n";
    let test = draws(text, |_, fixed| fixed).await;
    assert_eq!(all(&test, size), [(5, Duration::from_secs(60), Some(1000))].into());
    assert_eq!(
        all(&test[..2], |plan| plan.workload.to_string()),
        ["append".into(), "register".into()].into()
    );
    assert!(all_faults(&test).is_empty() && test.iter().all(|draw| draw.plan.expect == Expect::Valid));
}

#[tokio::test]
async fn a_described_target_gets_only_what_it_supports() {
    let keys = "supports: [read, write, cas]\npromises: sequential\nrefuses: {kill: no disk}\n";
    let draws = described(keys, json!(null)).await;
    let used = all_faults(&draws);
    assert!(used.contains("partition") && used.contains("pause"), "{used:?}");
    let unsupported = ["kill", "stop", "power-loss", "crash-loop", "failpoint-kill", "topple", "membership"];
    assert!(!unsupported.iter().any(|fault| used.contains(fault)), "{used:?}");
    let names = draws.iter().map(|draw| &*draw.choices["workload"]).collect::<BTreeSet<_>>();
    assert_eq!(names, ["causal", "register", "session"].into());
    let mut registers = draws.iter().filter(|draw| draw.plan.workload.name == "register");
    assert!(registers.all(|draw| draw.plan.workload.options["cas"] == 0.0));
}

#[tokio::test]
async fn a_description_says_what_varies_and_what_it_does_not_promise() {
    let keys = "supports: [queue.enqueue, queue.dequeue]\noptions: {sync: 'no', batch: 100}\n\
                vary:\n  nodes: [2, 4]\n  options: {batch: [1, 100], sync: ['no', 'yes']}\n  \
                workloads: {queue: {at_least_once: true}}\n  leave_out: {always: clock, sync=no: [power-loss]}\n";
    let draws = described(keys, json!(null)).await;
    assert_eq!(all(&draws, |plan| plan.nodes), [2, 4].into());
    assert_eq!(all(&draws, |plan| plan.target.options.to_string()).len(), 4);
    assert_eq!(all(&draws, |plan| plan.consistency.clone()), ["at-least-once".to_owned()].into());
    assert!(!all_faults(&draws).contains("clock"));
    let loses_power =
        |plan: &RunPlan| faults(plan).any(|f| f.ends_with("power-loss") || f.ends_with("torn-write"));
    let seen = all(&draws, |plan| (plan.target.options["sync"] == "yes", loses_power(plan)));
    assert_eq!(seen, [(false, false), (true, false), (true, true)].into());
    // The condition also holds for a default that nothing varies, and for a value that the user fixed.
    let unvaried = described(&keys.replace(", sync: ['no', 'yes']", ""), json!(null)).await;
    assert_eq!(all(&unvaried, loses_power), [false].into());
    assert_eq!(all(&described(keys, json!({ "sync": "no" })).await, loses_power), [false].into());
}

#[tokio::test]
async fn a_stronger_promise_keeps_compare_and_set() {
    let draws = described("supports: [read, write, cas]\npromises: strict-serializable\n", json!(null)).await;
    let mut registers = draws.iter().filter(|draw| draw.plan.workload.name == "register");
    assert!(registers.any(|draw| draw.plan.workload.options["cas"] != 0.0));
}

#[tokio::test]
async fn a_name_counts_the_faults_that_it_leaves_out() {
    let mut shortened = 0;
    for Draw { plan, .. } in draws("", |_, fixed| fixed).await {
        let unnamed = faults(&plan).collect::<BTreeSet<_>>().len().saturating_sub(4);
        assert_eq!(plan.combination.ends_with(&format!("+{unnamed}more")), unnamed > 0, "{}", plan.name);
        shortened += usize::from(unnamed > 0);
    }
    assert!(shortened > 0);
}

#[tokio::test]
async fn a_slow_system_gets_the_times_that_it_declares() {
    let times = |plan: &RunPlan| {
        [plan.ready_limit, plan.warm_up, plan.op_timeout, plan.recovery_limit].map(|time| time.as_millis())
    };
    let keys = "supports: [read, write]\n";
    let mut paced = described(keys, json!(null)).await;
    paced.retain(|draw| draw.choices["scenario"] != "saturated");
    assert_eq!(all(&paced, times), [[30_000, 500, 2000, 60_000]].into());
    let slow =
        format!("{keys}vary: {{ready_limit: 3min, warm_up: 9s, op_timeout: 7s, recovery_limit: 2min}}");
    assert_eq!(all(&described(&slow, json!(null)).await, times), [[180_000, 9000, 7000, 120_000]].into());
}

#[test]
fn failpoints_and_thread_schedules_need_a_simulation() {
    let registry = squall_campaign::internal::reading_once(Registry::default());
    let target = registry.make_target("raftkv", &json!(null)).unwrap();
    for (provider, simulated) in
        [("simulated", true), ("{simulated: {names: [a, b, c, d, e]}}", true), ("local", false)]
    {
        let made = provider.parse::<squall_campaign::campaign::ProviderChoice>().unwrap().make().unwrap();
        let (missing, target) = (&BTreeSet::new(), &*target);
        let catalog = catalog::Catalog {
            registry: &registry,
            provider: &*made,
            missing,
            target,
            has_load: true,
            has_retries: false,
        };
        let supported = catalog.supported(scope::Scope::whole(target));
        let has = |name| supported.iter().any(|supported| supported.name == name);
        assert_eq!(
            [has("kill"), has("failpoint-kill"), has("threads")],
            [true, simulated, simulated],
            "{provider}"
        );
    }
}

#[tokio::test]
async fn added_faults_are_announced() {
    let registry = squall_campaign::internal::reading_once(Registry::default());
    for (faults, threads, failpoints) in
        [("kill", true, true), ("partition", true, false), ("none", false, false)]
    {
        let campaign = Campaign::parse("c", &format!("provider: simulated\nfaults: [{faults}]")).unwrap();
        let fixed = Fixed::of(&campaign);
        let said = Space::prepare(&registry, campaign, &fixed).await.unwrap().additions().unwrap_or_default();
        assert_eq!(
            (said.contains("`threads`"), said.contains("`failpoint-")),
            (threads, failpoints),
            "{said}"
        );
    }
}

#[tokio::test]
async fn a_single_node_gets_errors_old_data_and_many_keys() {
    let draws = described("supports: [read, write]\nvary: {nodes: [1]}\n", json!(null)).await;
    let has = |text: &str| draws.iter().any(|draw| json!(draw.plan).to_string().contains(text));
    for text in [
        "failpoint-error",
        r#""bounded":false"#,
        r#""write_back":"200ms""#,
        r#""keys":1000"#,
        "failpoint-torn-write",
    ] {
        assert!(has(text), "{text}");
    }
    let draws = described("supports: [append.txn]\n", json!(null)).await;
    assert!(
        draws.iter().any(|draw| draw.plan.workload.options["life_min"] == "10ms"
            && faults(&draw.plan).all(|f| f == "threads"))
    );
}

#[tokio::test]
async fn only_the_workload_prefix_meets_the_crashes_that_may_lose_writes() {
    for (by, lossy) in
        [("power-loss", &["power-loss", "torn-write"][..]), ("kill", &["kill", "power-loss", "torn-write"])]
    {
        let draws =
            described(&format!("supports: [read, write]\nmay_lose: {{within: 1s, by: {by}}}\n"), json!(null))
                .await;
        let loses = |plan: &RunPlan| {
            faults(plan)
                .any(|fault| lossy.contains(&squall_facts::faults::plain_form(fault).unwrap_or(fault)))
        };
        let seen = all(&draws, |plan| (plan.nodes, plan.workload.name == "prefix", loses(plan)));
        assert_eq!(seen, [(1, false, false), (1, true, false), (1, true, true)].into(), "{by}");
    }
}

#[tokio::test]
async fn a_named_crash_that_may_lose_writes_gets_the_workload_prefix() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, format!("{SERVER}supports: [read, write]\nmay_lose: {{within: 1s, by: kill}}\n"))
        .unwrap();
    let draws = draws("", |campaign, fixed| {
        campaign.targets = vec![Choice::named(path.to_str().unwrap())];
        campaign.faults = vec![vec![Choice::named("kill")]];
        fixed.with("faults")
    })
    .await;
    assert_eq!(all(&draws, |plan| plan.workload.name.clone()), ["prefix".to_owned()].into());
}

/// Stored hunts repeat the examples of their findings from seeds and choices. The marker stands for such choices.
#[tokio::test]
async fn stored_examples_keep_their_runs() {
    async fn older(target: Option<Choice>) -> Vec<Draw> {
        let (registry, mut campaign) =
            (squall_campaign::internal::reading_once(Registry::default()), Campaign::to_hunt());
        (campaign.provider, campaign.targets) =
            (squall_simulated::PROVIDER.parse().unwrap(), target.map_or(campaign.targets, |it| vec![it]));
        let fixed = Fixed::of(&campaign);
        let space = Space::prepare(&registry, campaign, &fixed).await.unwrap();
        let mut draws: Vec<Draw> = (0..SEEDS)
            .map(|seed| space.draw_with(seed, &[("marker".into(), String::new())].into()))
            .collect();
        draws.iter_mut().for_each(|draw| _ = draw.choices.remove("target.invariants"));
        draws
    }
    let digest = |draws: Vec<Draw>| {
        draws.iter().fold(0, |hash, Draw { plan, choices }| {
            let run = json!([choices, plan.nodes, plan.workload, plan.faults, plan.schedule, plan.lanes]);
            crate::run::logs::mix(hash, run.to_string().as_bytes())
        })
    };
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    let own = "leader: {port: client}\nmaintenance: {compact: ['true'], defragment: ['true']}\n";
    std::fs::write(&path, format!("{SERVER}{own}")).unwrap();
    let found = [digest(older(None).await), digest(older(Some(Choice::named(path.to_str().unwrap()))).await)];
    assert_eq!(found, [11_128_756_279_048_310_055, 14_089_444_543_208_587_107]);
}
