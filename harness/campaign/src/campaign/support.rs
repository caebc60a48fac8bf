//! The one place that compares what a campaign needs with what its provider offers.
//!
//! A fault that is not available is refused if it was asked for by name, and otherwise skipped with a warning.

use squall_cluster::internal::support::{Need, lack, refusal};
use squall_cluster::{Capability, Probe, Provider};
use squall_engine::described::{roles, tries_crash_states};
use squall_simulated::CLIENTS;
use squall_targets::declared::internal::BUILT_IN;

use super::{Campaign, Choice, Complaint, OWN, RunPlan};
use crate::internal::descriptions;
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
    fn refused(&self, text: String, about: &Choice) -> Refused {
        Complaint::new(text, about.at).within(self.source.as_ref()).into()
    }

    /// Rejects targets, settings and faults that the provider refuses, and unknown faults in a cluster file.
    pub fn refuse_by(&self, registry: &Registry, provider: &dyn Provider) -> Result<(), Refused> {
        for target in &self.targets {
            let needs =
                needs_of_target(registry, target).into_iter().chain(self.pcap.then_some(Need::Capture));
            if let Some(why) = needs.filter_map(|need| lack(provider, need)).next() {
                return Err(self.refused(format!("`{}` cannot run here: {why}", target.name), target));
            }
        }
        for name in self.provider.cluster()?.iter().flat_map(|file| file.faults.keys()) {
            let known = registry.faults().iter().any(|kind| kind.name == name);
            if !known && !name.starts_with(OWN) {
                return Err(Refused(format!(
                    "the cluster file's fault `{name}` is unknown; the name of a custom fault \
                     begins with `{OWN}`"
                )));
            }
        }
        let scheduled = self.schedule.iter().flat_map(|s| &s.faults);
        for choice in self.faults.iter().flatten().chain(scheduled) {
            let own = self.provider.own_fault(choice)?.is_some();
            let of_port = choice.options.get("port").and_then(|_| lack(provider, Need::Connections));
            let of_port = of_port.map(|why| format!("it has a `port`, but {why}"));
            if let Some(why) = refusal(provider, &choice.name).or(of_port).filter(|_| !own) {
                return Err(self.refused(unavailable(choice, &why), choice));
            }
        }
        Ok(())
    }

    /// Drops or rejects faults that need a missing capability. Capabilities without a probe count as available.
    pub fn fit_to(&mut self, registry: &Registry, probes: &[Probe]) -> anyhow::Result<Vec<Dropped>> {
        self.check_names(registry).map_err(|c| Refused::from(c.within(self.source.as_ref())))?;
        let failed = |capability| probes.iter().find(|p| p.capability == capability && !p.available);
        if let Some(probe) = failed(Capability::Nodes) {
            anyhow::bail!("the provider cannot make nodes: {}", with_remedies(probe));
        }
        let missing = |choice: &Choice| {
            let needs = self.provider.make_fault(registry, choice)?.needs();
            anyhow::Ok(
                needs.into_iter().find_map(failed).map(|probe| unavailable(choice, &with_remedies(probe))),
            )
        };
        let (mut fitted, mut dropped) = (Vec::new(), Vec::new());
        for set in &self.faults {
            let mut kept = Vec::new();
            for choice in set {
                match missing(choice)? {
                    None => kept.push(choice.clone()),
                    Some(why) if self.faults_may_drop || choice.of_all => {
                        dropped.push(Dropped { fault: choice.name.clone(), why });
                    }
                    Some(why) => return Err(self.refused(why, choice).into()),
                }
            }
            fitted.push(kept);
        }
        // Scheduled faults were requested explicitly, so they are never dropped.
        for choice in self.schedule.iter().flat_map(|s| &s.faults) {
            if let Some(why) = missing(choice)? {
                return Err(self.refused(why, choice).into());
            }
        }
        self.faults = fitted;
        Ok(dropped)
    }
}

/// Resolving the campaign reports a target that cannot be built; here it needs nothing.
fn needs_of_target(registry: &Registry, choice: &Choice) -> Vec<Need> {
    let Ok(target) = registry.make_target(&choice.name, &choice.options) else { return Vec::new() };
    let loaded = descriptions(registry).of(choice).ok().flatten();
    let needs = [
        (Need::MaelstromNodes, choice.name == squall_maelstrom::PROVIDER),
        (Need::Servers, loaded.is_some() || BUILT_IN.contains(&&*choice.name)),
        (Need::Images, loaded.is_some_and(|it| it.system.roles.iter().any(|role| role.image.is_some()))),
        (Need::Roles, !roles(&*target).is_empty()),
        (Need::Ipv6, target.uses_ipv6()),
        (Need::Interception, tries_crash_states(&*target)),
    ];
    needs.into_iter().filter_map(|(need, has)| has.then_some(need)).collect()
}

fn unavailable(fault: &Choice, why: &str) -> String {
    format!("the fault `{}` is not available here: {why}", fault.name)
}

fn with_remedies(probe: &Probe) -> String {
    probe.remedies.iter().fold(probe.finding.clone(), |text, remedy| format!("{text}\n  fix: {remedy}"))
}

/// Rejects plans that exceed the provider's limits on nodes, processes, parallel runs or reuse.
pub(crate) fn check_capacity(
    provider: &dyn Provider,
    plans: &[RunPlan],
    parallel: u32,
) -> Result<(), Refused> {
    let more = |most: usize| plans.iter().find(|p| p.nodes as usize > most).map(|p| (p, most));
    if let Some((plan, most)) = provider.most_nodes().and_then(more) {
        let (asked, name) = (plan.nodes, &plan.name);
        return Err(Refused(format!("the provider has {most} nodes, but the run {name} asks for {asked}")));
    }
    if let Some(plan) = plans.iter().find(|p| provider.runs_in_simulator() && p.workers as usize > CLIENTS) {
        let (own, workers, name) = (provider.name(), plan.workers, &plan.name);
        return Err(Refused(format!(
            "the provider `{own}` supports at most {CLIENTS} processes, but the run {name} has {workers}"
        )));
    }
    let Some(found) = provider.found() else { return Ok(()) };
    if let Some(plan) = plans.iter().find(|p| p.nodes as usize != found.nodes) {
        let (has, asked, name) = (found.nodes, plan.nodes, &plan.name);
        return Err(Refused(format!(
            "the running cluster has {has} nodes, but the run {name} asks for {asked}"
        )));
    }
    if parallel > 1 {
        return Err(Refused("runs cannot share an attached cluster: `parallel` must be 1".into()));
    }
    match &found.only_once {
        Some(why) if plans.len() > 1 => Err(Refused(format!(
            "the campaign has {} runs, but the attached cluster supports only one: {why}",
            plans.len()
        ))),
        _ => Ok(()),
    }
}
