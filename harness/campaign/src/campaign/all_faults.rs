//! Expands the fault set `all`.

use squall_cluster::Provider;
use squall_cluster::internal::support::refusal;
use squall_facts::faults::Trait;

use super::{ALL, Campaign, Choice};
use crate::Registry;

impl Campaign {
    /// Expands `all` into every fault that the provider does not refuse. Faults that the machine or the target does
    /// not support are dropped later.
    pub fn spell_out(&mut self, registry: &Registry, provider: Option<&dyn Provider>) {
        let own = &self.provider;
        for set in &mut self.faults {
            let at = match set.as_slice() {
                [all] if all.name == ALL => all.at,
                _ => continue,
            };
            let named = |name: &str| Choice { of_all: true, at, ..Choice::named(name) };
            let had = |name: &str| match provider {
                _ if Trait::OfApplications.is_of(name) => false,
                Some(provider) => refusal(provider, name).is_none(),
                None if Trait::Connections.is_of(name) || Trait::Interception.is_of(name) => {
                    own.make().is_ok_and(|provider| refusal(&*provider, name).is_none())
                }
                None => true,
            };
            *set = registry.faults().iter().filter(|k| had(k.name)).map(|k| named(k.name)).collect();
        }
    }
}
