//! Campaigns whose nodes speak Maelstrom's protocol over a simulated network.

use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_cluster::Provider;
use squall_maelstrom::{Hosted, PROVIDER};

use super::{Campaign, ProviderChoice};
use crate::providers::{MAELSTROM, SIMULATED};

impl Campaign {
    fn has_only_maelstrom_nodes(&self) -> bool {
        self.targets.iter().all(|target| target.name == PROVIDER)
    }

    /// Selects the Maelstrom provider if all targets are Maelstrom nodes and the provider is the default. In a
    /// simulation, such nodes get that provider's operation timeout.
    pub fn select_maelstrom_provider(&mut self) {
        if !self.has_only_maelstrom_nodes() {
            return;
        }
        if self.provider == ProviderChoice::default() {
            self.provider = ProviderChoice::of(&MAELSTROM, Json::Null);
        } else if self.provider.name() == SIMULATED.name {
            self.op_timeout.get_or_insert(MAELSTROM.op_timeout);
        }
    }

    /// Selects the simulation in place of the default provider and of Maelstrom's. Other providers stay.
    pub fn prefer_simulation(&mut self) {
        if self.provider == ProviderChoice::default() || self.provider.name() == PROVIDER {
            self.provider = ProviderChoice::of(&SIMULATED, self.provider.options().clone());
            self.select_maelstrom_provider();
        }
    }

    /// Puts Maelstrom's network on a simulation of Maelstrom nodes, so that faults that it lacks are known beforehand.
    pub(super) fn for_maelstrom_nodes(&self, provider: Arc<dyn Provider>) -> Arc<dyn Provider> {
        let hosted =
            provider.runs_in_simulator() && self.targets.iter().any(|target| target.name == PROVIDER);
        if hosted { Arc::new(Hosted::on(provider)) } else { provider }
    }

    /// Resolves the paths of node programs relative to `folder`, which holds the campaign file.
    pub(crate) fn resolve_node_programs(&mut self, folder: &Path) {
        for target in self.targets.iter_mut().filter(|target| target.name == PROVIDER) {
            if let Some(Json::String(bin)) = target.options.get_mut("bin") {
                *bin = folder.join(&*bin).to_string_lossy().into_owned();
            }
        }
    }
}
