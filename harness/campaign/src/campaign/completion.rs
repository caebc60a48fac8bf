//! Fills in what a campaign leaves to its targets: where shipped systems are, and a workload that they support.

use serde_json::Value as Json;
use squall_engine::described::needs_no_client;

use super::{Campaign, Choice};
use crate::registry::suits;
use crate::{Refused, Registry, systems};

impl Campaign {
    /// Replaces the names of shipped systems with the paths of their descriptions.
    pub fn locate_systems(&mut self, registry: &Registry) -> Result<(), Refused> {
        self.target_names().try_for_each(|name| systems::locate(registry, name))
    }

    /// Replaces the default workload if the targets do not support it, with the first one that all of them support.
    pub fn choose_workload(&mut self, registry: &Registry) {
        // Resolving the campaign reports a target that cannot be built.
        let targets: Vec<_> =
            self.targets.iter().filter_map(|t| registry.make_target(&t.name, &t.options).ok()).collect();
        let fits = |name: &&str| {
            let workload =
                registry.make_workload(name, &Json::Null).ok().filter(|w| !w.functions().is_empty());
            workload.is_some_and(|workload| targets.iter().all(|target| suits(&**target, &*workload)))
        };
        let names = registry.workloads().iter().map(|kind| kind.name);
        if let Some(name) = self.workloads.iter().map(|default| &*default.name).chain(names).find(fits) {
            self.workloads = vec![Choice::named(name)];
        }
    }

    /// Replaces the faults of the built-in campaign if no client makes traffic: partitions and clocks alone would show
    /// little.
    #[doc(hidden)]
    pub fn choose_faults(&mut self) {
        let is_built_in = self.faults_may_drop && self.faults == Campaign::built_in().faults;
        if is_built_in && self.workloads.iter().all(|workload| needs_no_client(&workload.name)) {
            self.faults = vec![["kill", "pause", "partition"].map(Choice::named).into()];
        }
    }
}
