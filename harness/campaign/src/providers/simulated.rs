//! The provider `simulated`: nodes, clients and squall's engine in virtual time.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_engine::protocol::options;
use squall_engine::units;
use squall_simulated::{Controls, PROVIDER, Simulated};

use super::ProviderKind;
use crate::Refused;
use crate::campaign::RunPlan;

pub(super) const SIMULATED: ProviderKind = ProviderKind {
    name: PROVIDER,
    summary: "a simulation in virtual time: the same seed gives the same run",
    op_timeout: Duration::from_secs(2),
    file: None,
    build: |given| {
        options::<SimulationOptions>(PROVIDER, given).map_err(|e| Refused(e.to_string()))?;
        Ok(Arc::new(Simulated))
    },
};

/// The options of the provider `simulated`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct SimulationOptions {
    /// Where the run leaves the course that its seed would take.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub branches: Vec<Branch>,
}

/// A point from which the simulation draws thread schedules, latencies and the programs' random numbers from another seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Branch {
    /// Virtual time since the start of the simulation.
    #[serde(with = "units::duration")]
    pub at: Duration,
    /// The seed from then on.
    pub seed: u64,
}

impl SimulationOptions {
    pub(crate) fn controls(&self) -> Controls {
        let mut controls = Controls::default();
        controls.branches = self.branches.iter().map(|branch| (branch.at, branch.seed)).collect();
        controls
    }
}

impl RunPlan {
    /// The options of the simulation. They are empty for other providers.
    pub fn simulation(&self) -> SimulationOptions {
        let given = (self.provider.name() == PROVIDER).then(|| options(PROVIDER, self.provider.options()));
        // Invalid options are refused when the provider is built.
        given.and_then(Result::ok).unwrap_or_default()
    }

    /// Replaces the options of the simulation. Plans of other providers do not change.
    pub fn set_simulation(&mut self, options: &SimulationOptions) {
        if self.provider.name() == PROVIDER {
            let empty = *options == SimulationOptions::default();
            self.provider.set_options(if empty { Json::Null } else { serde_json::json!(options) });
        }
    }

    /// A run that is identical to this one up to the virtual time `at`, and decides differently from there. It has the
    /// same operations and faults. Branches of this plan after `at` are dropped.
    #[must_use]
    pub fn branched(&self, at: Duration, seed: u64) -> RunPlan {
        let (mut plan, mut options) = (self.clone(), self.simulation());
        options.branches.retain(|branch| branch.at < at);
        options.branches.push(Branch { at, seed });
        plan.set_simulation(&options);
        plan
    }
}
