//! Evidence can fail. Every kind of fault is injected into a fake cluster twice: once where requests take effect, and
//! once for each part of the cluster that accepts them and does nothing.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod fake;

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_engine::protocol::{Evidence, Layout, NodeLayout};
use squall_engine::recorder::{Recorder, RunClock};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Injection, Stop, watch_nodes};
use squall_facts::faults::Trait;

use fake::{Fake, NODES, Part};

/// The parts that a fault relies on. Without any of them, it has no effect.
fn parts(fault: &str) -> &'static [Part] {
    match fault {
        "partition" | "flap" | "topple" | "delay" | "loss" | "duplicate" | "reorder" | "corrupt"
        | "bandwidth" | "reset" | "half-open" | "lost-reply" => &[Part::Links],
        "kill" | "pause" | "restart-all" | "stop" | "rolling-restart" | "crash-loop" | "upgrade"
        | "rotate" => &[Part::Signals],
        "cpu" | "memory" => &[Part::Limits],
        "clock" => &[Part::Clock],
        "power-loss" | "torn-write" => &[Part::Power, Part::Signals],
        "lost-fsync" => &[Part::Disk, Part::Power],
        "disk-error" | "disk-full" | "slow-disk" | "stale-read" | "bit-flip" | "truncate" => &[Part::Disk],
        "failpoint-kill" => &[Part::Calls, Part::Signals],
        "failpoint-power-loss" | "failpoint-torn-write" => &[Part::Calls, Part::Signals, Part::Power],
        "failpoint-stall" | "failpoint-error" | "threads" => &[Part::Calls],
        "membership" | "maintenance" => &[Part::Target],
        "restore" => &[Part::Target, Part::Signals],
        other => panic!("say which parts of a cluster `{other}` relies on"),
    }
}

/// The options to try a fault with.
fn variants(fault: &str) -> Vec<Json> {
    let kinds = |kinds: &[&str]| kinds.iter().map(|kind| json!({ "kinds": [kind] })).collect();
    match fault {
        "clock" => kinds(&["jump", "drift", "strobe", "freeze", "walk"]),
        "membership" => kinds(&["replace", "rejoin", "demote", "shrink"]),
        "topple" => vec![json!({ "reigns": ["0ms"] })],
        "rotate" => ["kill", "stop", "pause"].map(|way| json!({ "by": [way] })).into(),
        "upgrade" => vec![json!({ "to": { "version": 2 } })],
        _ => vec![Json::Null],
    }
}

async fn inject(name: &str, options: &Json, inert: Option<Part>) -> Evidence {
    let dir = tempfile::tempdir().unwrap();
    let fake = Fake::new(inert);
    let nodes = fake.nodes();
    let layout = nodes.iter().map(|n| NodeLayout {
        name: n.name().into(),
        address: n.address(),
        data_dir: "/".into(),
    });
    let layout = Arc::new(Layout { nodes: layout.collect() });
    let (recorder, writing) = Recorder::start(RunClock::start(), 1, &dir.path().join("log"), None).unwrap();
    let deployment = Deployment::new(
        nodes,
        fake.clone(),
        Some(fake.clone()),
        layout,
        fake.clone(),
        1,
        recorder,
        Stop::default(),
    );
    let deployment = Arc::new(deployment);
    let mut watching = watch_nodes(deployment.clone());
    while deployment.leader.now().is_none() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    watching.shutdown().await;
    let kinds = squall_nemesis::faults();
    let fault = (kinds.iter().find(|kind| kind.name == name).unwrap().build)(options).unwrap();
    let injection = Injection { id: 1, deployment, lasts: Duration::from_secs(1) };
    let injected = fault.begin(&fault.plan(&mut Seed(1).fault(1), NODES), &injection).await.unwrap();
    // Many short sleeps, because faults in the background need turns rather than time.
    for _ in 0..20 {
        tokio::time::sleep(Duration::from_millis(10)).await;
        fake.work();
    }
    let evidence = injected.end(&injection).await.unwrap();
    writing.finish().unwrap();
    evidence
}

pub async fn a_fault_without_effect_says_so() {
    let mut all = tokio::task::JoinSet::new();
    // Those of applications need real sockets and processes: see `applications::requests`.
    for name in squall_nemesis::faults()
        .iter()
        .map(|kind| kind.name)
        .filter(|name| !Trait::OfApplications.is_of(name))
    {
        for options in variants(name) {
            for inert in parts(name).iter().copied().map(Some).chain([None]) {
                let options = options.clone();
                all.spawn(async move {
                    let evidence = inject(name, &options, inert).await;
                    let wrong = evidence.effective != inert.is_none();
                    wrong.then(|| format!("{name} {options}, inert: {inert:?}: {evidence:?}"))
                });
            }
        }
    }
    let wrong: Vec<String> = all.join_all().await.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
