//! Campaigns on an attached cluster, whose cluster file defines the faults and the nodes.

use std::sync::Arc;

use squall_cluster::Provider;
use squall_cluster::attach::AttachFile;
use squall_cluster::interception::refusal;
use squall_engine::protocol::Fault;

use super::{Campaign, Choice, Complaint, ProviderChoice, RunPlan};
use crate::providers::{ATTACH, cluster_file};
use crate::{Refused, Registry};

/// The prefix of custom faults in a cluster file.
pub const OWN: &str = "own-";

impl ProviderChoice {
    /// Loads the cluster file. Returns `None` unless the provider is `attach`.
    fn cluster(&self) -> Result<Option<AttachFile>, Refused> {
        if self.name() == ATTACH.name { cluster_file(self.options()).map(Some) } else { Ok(None) }
    }

    /// Builds the fault from commands in the cluster file. Returns `None` if the file does not define it.
    pub(super) fn own_fault(&self, choice: &Choice) -> Result<Option<Arc<dyn Fault>>, Refused> {
        let Some(file) = self.cluster()? else { return Ok(None) };
        let made = squall_nemesis::commanded(&file, &choice.name, &choice.options);
        made.map_err(|e| Refused(e.to_string()))
    }

    /// Builds a fault from the cluster file, or else from the registry.
    pub(crate) fn make_fault(&self, registry: &Registry, choice: &Choice) -> anyhow::Result<Arc<dyn Fault>> {
        match self.own_fault(choice)? {
            Some(own) => Ok(own),
            None => registry.make_fault(&choice.name, &choice.options),
        }
    }
}

impl Campaign {
    /// Takes the node count from the attached cluster, unless it was set explicitly.
    pub fn count_nodes(&mut self, explicit: bool) -> Result<(), Refused> {
        if let Some(file) = self.provider.cluster()?.filter(|_| !explicit) {
            self.nodes = file.nodes.len() as u32;
        }
        Ok(())
    }

    /// Rejects faults that the provider refuses, and unknown faults in a cluster file.
    pub fn refuse_by(&self, registry: &Registry, provider: &dyn Provider) -> Result<(), Refused> {
        let refuse = |c: Complaint| Refused::from(c.within(self.source.as_ref()));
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
            let of_port = choice.options.get("port").filter(|_| !provider.sees_connections());
            let of_port = of_port.map(|_| "`port` needs the provider `local` or `simulated`".to_owned());
            if let Some(why) = refusal(provider, &choice.name).or(of_port).filter(|_| !own) {
                let text = format!("the fault `{}` is not available here: {why}", choice.name);
                return Err(refuse(Complaint::new(text, choice.at)));
            }
        }
        Ok(())
    }
}

/// Rejects plans that exceed the provider's limits on nodes, parallel runs or reuse.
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
