//! Which faults of the registry a target and a provider support. Each fault says how a hunt may use it.

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};
use squall_campaign::Registry;
use squall_campaign::campaign::Choice;
use squall_cluster::internal::support::refusal;
use squall_cluster::{Capability, Provider};
use squall_engine::described::nodes_of_roles;
use squall_engine::protocol::Target;
use squall_engine::seed::Seed;
use squall_engine::vary::FaultVariations;

use super::scope::Scope;

/// The order in which the weights of faults are summed up in a draw; others follow in the order of the registry. It decides
/// only which fault a seed gets, and is fixed so that the seeds of stored hunts keep their runs.
const ORDER: &str = "kill partition pause power-loss torn-write stop clock crash-loop topple membership restart-all \
    rolling-restart flap slow-disk delay reset loss half-open bandwidth disk-error disk-full lost-reply";

/// The fewest nodes that make sense with this fault.
pub(super) fn nodes_min(registry: &Registry, fault: &str) -> u32 {
    registry.make_fault(fault, &Json::Null).map_or(1, |fault| fault.variations().nodes_min)
}

/// A fault that the target and the provider support.
#[derive(Debug)]
pub(super) struct Supported {
    pub name: &'static str,
    pub variations: FaultVariations,
    /// The fault with each set of options that they support.
    pub variants: Vec<Choice>,
}

impl Supported {
    /// Its own name, and those of the faults that it includes.
    pub fn harms(&self) -> impl Iterator<Item = &str> {
        self.variations.includes.iter().map(String::as_str).chain([self.name])
    }
}

/// Looks up the faults for one target on one provider.
pub(super) struct Catalog<'a> {
    pub registry: &'a Registry,
    pub provider: &'a dyn Provider,
    /// The capabilities that the provider lacks on this machine.
    pub missing: &'a BTreeSet<Capability>,
    pub target: &'a dyn Target,
    /// Whether anything sends requests to the target.
    pub has_load: bool,
    /// Whether anything may repeat a request.
    pub has_retries: bool,
}

impl Catalog<'_> {
    /// The faults that can be aimed at `scope`.
    pub fn supported(&self, scope: Scope<'_>) -> Vec<Supported> {
        let kinds = self.registry.faults().iter();
        let mut all: Vec<Supported> = kinds.filter_map(|kind| self.fault(kind.name, scope)).collect();
        all.sort_by_key(|fault| ORDER.split(' ').position(|name| name == fault.name).unwrap_or(usize::MAX));
        all
    }

    fn fault(&self, name: &'static str, scope: Scope<'_>) -> Option<Supported> {
        let variations = self.registry.make_fault(name, &Json::Null).ok()?.variations();
        let mut fault = Supported { name, variations, variants: Vec::new() };
        // A fault that never strikes would leave its run without a verdict.
        if fault.variations.needs_load && !self.has_load
            || fault.variations.needs_retries && !self.has_retries
            || refusal(self.provider, name).is_some()
            || fault.harms().any(|harm| self.target.refuses(harm).is_some())
        {
            return None;
        }
        let options = [Json::Null].into_iter().chain(fault.variations.variants.clone());
        let choices = options.map(|options| Choice { options, ..Choice::named(name) });
        fault.variants = choices.filter(|choice| self.fits(choice, scope)).collect();
        (!fault.variants.is_empty()).then_some(fault)
    }

    fn fits(&self, choice: &Choice, scope: Scope<'_>) -> bool {
        let Choice { name, options, .. } = scope.aim(choice.clone());
        let Ok(fault) = self.registry.make_fault(&name, &options) else { return false };
        // Only a plan shows whether a role has what the fault needs.
        let can_plan =
            |nodes| fault.plan_with(&Map::new(), &mut Seed(0).fault(0), nodes, self.target).is_ok();
        fault.needs().is_disjoint(self.missing)
            && fault.fits(self.target).is_ok()
            && nodes_of_roles(self.target).filter(|_| scope.role.is_some()).is_none_or(can_plan)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // `supported` drops what it cannot build, so a typo in a fault's variations would go unnoticed.
    #[test]
    fn variations_name_only_faults_and_options_that_exist() {
        let registry = Registry::default();
        for kind in registry.faults() {
            let variations = registry.make_fault(kind.name, &Json::Null).unwrap().variations();
            for options in &variations.variants {
                registry.make_fault(kind.name, options).unwrap();
            }
            for included in &variations.includes {
                registry.make_fault(included, &Json::Null).unwrap();
            }
        }
    }
}
