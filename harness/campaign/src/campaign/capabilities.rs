//! Faults that need a missing capability: rejected if requested by name, otherwise skipped with a warning.

use std::collections::BTreeMap;

use squall_cluster::{Capability, Probe};

use super::{Campaign, Complaint};
use crate::{Refused, Registry};

/// A fault that was dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dropped {
    /// The fault's name.
    pub fault: String,
    /// Why the fault was dropped, and how to make it available.
    pub why: String,
}

impl Campaign {
    /// Drops or rejects faults that need a missing capability. Capabilities without a probe count as available.
    pub fn fit_to(&mut self, registry: &Registry, probes: &[Probe]) -> anyhow::Result<Vec<Dropped>> {
        let refuse = |c: Complaint| Refused::from(c.within(self.source.as_ref()));
        self.check_names(registry).map_err(refuse)?;
        let missing: BTreeMap<Capability, &Probe> =
            probes.iter().filter(|p| !p.available).map(|p| (p.capability, p)).collect();
        if let Some(probe) = missing.get(&Capability::Nodes) {
            anyhow::bail!("{}", describe_missing("the provider cannot make nodes", probe));
        }
        let mut dropped = Vec::new();
        let mut fitted = self.faults.clone();
        for set in &mut fitted {
            let mut kept = Vec::new();
            for choice in set.drain(..) {
                let needs = self.provider.make_fault(registry, &choice)?.needs();
                let Some(probe) = needs.iter().find_map(|n| missing.get(n)) else {
                    kept.push(choice);
                    continue;
                };
                let why =
                    describe_missing(&format!("the fault `{}` is not available here", choice.name), probe);
                if !self.faults_may_drop && !choice.of_all {
                    return Err(refuse(Complaint::new(why, choice.at)).into());
                }
                dropped.push(Dropped { fault: choice.name, why });
            }
            *set = kept;
        }
        // Scheduled faults were requested explicitly, so they are never dropped.
        for choice in self.schedule.iter().flat_map(|s| &s.faults) {
            let needs = self.provider.make_fault(registry, choice)?.needs();
            if let Some(probe) = needs.iter().find_map(|n| missing.get(n)) {
                let why =
                    describe_missing(&format!("the fault `{}` is not available here", choice.name), probe);
                return Err(refuse(Complaint::new(why, choice.at)).into());
            }
        }
        self.faults = fitted;
        Ok(dropped)
    }
}

fn describe_missing(what: &str, probe: &Probe) -> String {
    let mut text = format!("{what}: {}", probe.finding);
    for remedy in &probe.remedies {
        text.push_str(&format!("\n  fix: {remedy}"));
    }
    text
}
