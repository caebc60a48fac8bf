//! Expands the fault set `all`.

use squall_cluster::Provider;
use squall_cluster::interception::refusal;

use super::{ALL, Campaign, Choice};
use crate::Registry;

/// Faults that can take back what a node has acknowledged. No system promises to survive them, so a run has them only
/// by name.
pub(super) const DESTROY_DATA: [&str; 5] = ["restore", "lost-fsync", "stale-read", "bit-flip", "truncate"];

impl Campaign {
    /// Expands `all` into every fault that the provider does not refuse. Faults that the machine or the target does
    /// not support are dropped later.
    pub fn spell_out(&mut self, registry: &Registry, provider: Option<&dyn Provider>) {
        for set in &mut self.faults {
            let at = match set.as_slice() {
                [all] if all.name == ALL => all.at,
                _ => continue,
            };
            let named = |name: &str| Choice { of_all: true, at, ..Choice::named(name) };
            let had = |name: &str| provider.is_none_or(|p| refusal(p, name).is_none());
            *set = registry.faults().iter().filter(|k| had(k.name)).map(|k| named(k.name)).collect();
        }
    }
}
