//! A panic in one of squall's own tasks. This executable plays a custom binary, with a fault that has such a bug.

use std::collections::BTreeSet;
use std::process::{Command, ExitCode};
use std::sync::Arc;

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall::Registry;
use squall::cluster::Capability;
use squall::engine::protocol::{Evidence, Fault, FaultKind, Injected};
use squall::engine::seed::Rng;
use squall::engine::{Error, Injection};
use squall_testing::Test;

use crate::support::{Done, finish};

/// Makes this executable the custom binary. A simulation passes no variables on to its engine.
const VARIABLE: &str = "BUGGY_SQUALL";

pub fn main_if_asked(command: &str) -> Option<ExitCode> {
    let is_asked = command == "simulated-engine" || std::env::var_os(VARIABLE).is_some();
    let build = |_: &Json| Ok(Arc::new(Buggy) as Arc<dyn Fault>);
    let buggy = FaultKind { name: "buggy", summary: "may panic", needs: "", build: Box::new(build) };
    is_asked.then(|| squall::main(Registry::default().fault(buggy)))
}

/// Panics in a task of its own, in one injection of three.
#[derive(Debug)]
struct Buggy;

#[async_trait]
impl Fault for Buggy {
    fn name(&self) -> &str {
        "buggy"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        BTreeSet::new()
    }

    fn plan(&self, rng: &mut Rng, _nodes: usize) -> Map<String, Json> {
        Map::from_iter([("panics".to_owned(), (rng.below(3) == 0).into())])
    }

    async fn begin(&self, plan: &Map<String, Json>, _on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let panics = plan["panics"] == true;
        _ = tokio::spawn(async move { assert!(!panics, "a planted bug") }).await;
        Ok(Box::new(Buggy))
    }
}

#[async_trait]
impl Injected for Buggy {
    fn nodes(&self) -> Vec<usize> {
        vec![0]
    }

    fn description(&self) -> String {
        "nothing".into()
    }

    async fn end(self: Box<Self>, _on: &Injection) -> Result<Evidence, Error> {
        Ok(Evidence { effective: true, ..Evidence::default() })
    }
}

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("a_panic_of_a_task_breaks_a_run", || {
            for provider in ["local", "simulated"] {
                let steps = (0..15).map(|n| format!("{{at: {}ms, fault: buggy, for: 10ms}}", 50 * n));
                let done = buggy(&["run"], provider, &Vec::from_iter(steps).join(", "));
                assert_eq!(done.code, Some(255), "{}", done.stderr);
                assert!(done.stderr.contains("a planted bug"), "{}", done.stderr);
            }
        })
        .nightly(),
        Test::new("a_panic_in_a_few_runs_breaks_a_hunt", || {
            let flags = ["hunt", "--seeds", "8", "--keep-going", "--no-guidance", "--no-harms"];
            let done = buggy(&flags, "simulated", "{at: 0s, fault: buggy, for: 10ms}");
            assert_eq!(done.code, Some(255), "{}", done.stderr);
            assert!(done.stderr.contains("may hide a finding"), "{}", done.stderr);
            assert!(!done.stderr.contains("too few runs"), "{}", done.stderr);
        }),
    ]
}

fn buggy(arguments: &[&str], provider: &str, step: &str) -> Done {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let campaign = format!(
        "provider: {provider}\nseed: 1\nnodes: 1\nrate: 100\nwarm_up: 200ms\ntime_limit: 1s\nschedule: [{step}]"
    );
    std::fs::write(folder.path().join("campaign.yaml"), campaign).expect("it can be written");
    let mut command = Command::new(std::env::current_exe().expect("the test's path"));
    finish(command.env(VARIABLE, "1").current_dir(folder.path()).args(arguments).arg("campaign.yaml"))
}
