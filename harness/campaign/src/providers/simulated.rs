//! The provider `simulated`: nodes, clients and squall's engine in virtual time.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_engine::protocol::options;
use squall_engine::units;
use squall_simulated::internal::{Listings, Visit, fix_listings, limit_faults, use_own_addresses, visit};
use squall_simulated::{Controls, Named, PROVIDER, Simulated};

use super::ProviderKind;
use crate::Refused;
use crate::campaign::{ProviderChoice, RunPlan};
use crate::run::amendment::Amendment;

pub(crate) const SIMULATED: ProviderKind = ProviderKind {
    name: PROVIDER,
    summary: "a simulation in virtual time: the same seed gives the same run",
    op_timeout: Duration::from_secs(2),
    file: None,
    build: |given| {
        let SimulationOptions { names, start_time, .. } =
            options(PROVIDER, given).map_err(|e| Refused(e.to_string()))?;
        check_names(&names)?;
        start_time.as_deref().map(crate::campaign::date::parse).transpose().map_err(Refused)?;
        Ok(if names.is_empty() { Arc::new(Simulated) } else { Arc::new(Named(names)) })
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
    /// The seed until the cluster is ready, in place of the run's own. Runs that have the same can share their start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_seed: Option<u64>,
    /// The ids in the run's log of the only injections that take place. The run is the same until it leaves one out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_faults: Option<std::collections::BTreeSet<u32>>,
    /// Faults that are added or dropped, and an earlier end. The run is the same until then.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amendment: Option<Amendment>,
    /// For each client, the numbers of the only operations that it sends until the main phase ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_operations: Option<Vec<std::collections::BTreeSet<u64>>>,
    /// The campaign's `start_time`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_time: Option<String>,
    /// Whether requests are decoded and names are served whatever the faults are, so that a hunt learns of them.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub observe_requests: bool,
    /// Whether programs get the addresses that they have in a container. A replay sets it as the stored run had it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub own_addresses: bool,
    /// Names of the nodes, if they are not to be numbered.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// What `replay` looks at. It does not change the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inspect: Option<Inspection>,
    /// Folders that are listed with these names instead of their own. `replay` sets them as the stored run found them.
    #[serde(skip_serializing_if = "Listings::is_empty")]
    pub listings: Listings,
}

/// Tracing and debugging of a simulated run. Nodes are given by their index.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Inspection {
    /// Nanoseconds from the start of the simulation to time 0 of the history. Times are shown by the history's clock.
    pub origin: u64,
    /// Nodes whose system calls are written to a file, each with its name.
    pub trace: Vec<(u8, String)>,
    /// A node, and the nanoseconds by the history's clock from which its next system call waits for a debugger.
    pub stop: Option<(u8, u64)>,
    /// Where the run ends for a look inside.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visit: Option<Visit>,
    /// Further variables for the nodes' programs.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<(String, String)>,
}

/// Names become folders of the run, so they must be plain and distinct.
fn check_names(names: &[String]) -> Result<(), Refused> {
    let plain = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'))
    };
    let bad =
        |(at, name): &(usize, &String)| !plain(name) || *name == "clients" || names[..*at].contains(name);
    match names.iter().enumerate().find(bad) {
        Some((_, name)) => Err(Refused(format!(
            "`{name}` cannot be the name of a simulated node; use distinct names of letters, digits, `-`, `_` and `.`, \
             other than `clients`"
        ))),
        None => Ok(()),
    }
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
        fix_listings(&mut controls, self.listings.clone());
        use_own_addresses(&mut controls, self.own_addresses);
        limit_faults(&mut controls, self.only_faults.clone());
        self.amendment.iter().for_each(|amendment| amendment.apply(&mut controls));
        if let Some(inspect) = &self.inspect {
            visit(&mut controls, inspect.visit.clone());
            squall_simulated::internal::set_node_variables(&mut controls, inspect.variables.clone());
            controls.origin = Duration::from_nanos(inspect.origin);
            controls.trace.clone_from(&inspect.trace);
            controls.stop = inspect.stop.map(|(node, at)| (node, Duration::from_nanos(at)));
        }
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
            let options = if empty { Json::Null } else { serde_json::json!(options) };
            self.provider = ProviderChoice::of(&SIMULATED, options);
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
