//! Campaigns whose nodes speak Maelstrom's protocol over a simulated network.

use std::path::Path;

use serde_json::Value as Json;
use squall_maelstrom::PROVIDER;

use super::{Campaign, ProviderChoice};

impl Campaign {
    /// Selects the Maelstrom provider if all targets are Maelstrom nodes and the provider is the default.
    pub fn select_maelstrom_provider(&mut self) {
        let simulated = self.targets.iter().all(|target| target.name == PROVIDER);
        if simulated && self.provider == ProviderChoice::default() {
            self.provider = PROVIDER.parse().expect("it is in the list");
        }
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
