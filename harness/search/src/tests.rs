//! Searches depend on a provider's properties, never on its name.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use squall_campaign::Registry;
use squall_campaign::campaign::{Campaign, ProviderKind};
use squall_campaign::run::RunObserver;
use squall_cluster::{Cluster, ClusterSpec, Error, Probe, Provider};
use squall_engine::Stop;
use squall_reports::RunResult;

use crate::reduce::campaign_file::as_written;
use crate::{Hunt, HuntOptions, SearchObserver};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Toy {
    name: String,
    deterministic: bool,
    simulator: bool,
}

#[async_trait]
impl Provider for Toy {
    fn name(&self) -> &str {
        &self.name
    }

    async fn probe(&self) -> Vec<Probe> {
        Vec::new()
    }

    fn is_deterministic(&self) -> bool {
        self.deterministic
    }

    fn runs_in_simulator(&self) -> bool {
        self.simulator
    }

    async fn provision(&self, _: &ClusterSpec) -> Result<Cluster, Error> {
        Err(Error::Invalid("the toy has no nodes".into()))
    }
}

fn with_toy(options: &str) -> (Registry, Campaign) {
    let registry = Registry::default().provider(ProviderKind {
        name: "toy",
        summary: "a provider for tests",
        op_timeout: Duration::from_secs(1),
        file: None,
        build: |options| Ok(Arc::new(Toy::deserialize(options).unwrap())),
    });
    (registry, Campaign::parse("c", &format!("provider: {{toy: {options}}}")).unwrap())
}

#[derive(Default)]
struct Reasons(Mutex<String>);

impl RunObserver for Reasons {
    fn run_finished(&self, result: &RunResult) {
        self.0.lock().unwrap().push_str(&result.reason);
    }
}

impl SearchObserver for Reasons {}

#[tokio::test]
async fn a_hunt_runs_on_any_deterministic_provider() {
    let (registry, campaign) = with_toy("{name: toy, deterministic: true}");
    let store = tempfile::tempdir().unwrap();
    let options =
        HuntOptions { seeds: Some(2), ..HuntOptions::new(store.path().into(), Duration::from_secs(60)) };
    let reasons = Reasons::default();
    let hunt = Hunt::prepare(&registry, campaign).await.unwrap();
    let summary = hunt.run(&options, &Stop::default(), &reasons).await.unwrap();
    assert_eq!((summary.seeds, summary.tally.broke), (2, 2));
    let reasons = reasons.0.into_inner().unwrap();
    assert!(reasons.contains("the toy has no nodes"), "{reasons}");
}

#[tokio::test]
async fn a_hunt_rejects_a_provider_that_is_only_named_simulated() {
    let (registry, campaign) = with_toy("{name: simulated}");
    let error = Hunt::prepare(&registry, campaign).await.unwrap_err().to_string();
    assert!(error.contains("needs a deterministic provider"), "{error}");
}

#[tokio::test]
async fn the_limits_of_the_simulator_apply_under_any_name() {
    let (registry, campaign) = with_toy("{name: toy, deterministic: true, simulator: true}");
    let error = Hunt::prepare(&registry, Campaign { pcap: true, ..campaign }).await.unwrap_err().to_string();
    assert!(error.contains("`toy` cannot capture packets"), "{error}");
}

#[test]
fn a_shrunk_campaign_keeps_a_deterministic_provider() {
    for (options, kept) in [("{name: toy, deterministic: true}", true), ("{name: simulated}", false)] {
        let (registry, campaign) = with_toy(options);
        let plan = campaign.resolve(&registry).unwrap().remove(0);
        let goal = [("linearizable".to_owned(), "nonlinearizable".to_owned())].into();
        let written = as_written(&plan, &goal, &registry).unwrap();
        assert_eq!(written.provider == plan.provider, kept, "{options}");
    }
}
