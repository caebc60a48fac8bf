//! The registry of targets, workloads, faults, and checks that apply to every run.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_checkers::Check;
use squall_engine::help::Help;
use squall_engine::protocol::{Fault, FaultKind, Kind, Target, TargetKind, Workload, WorkloadKind};

use crate::declared::internal::Descriptions;
use crate::lin_kv;
use crate::providers::{self, ProviderKind};
use crate::suggest::hint;
use crate::{Refused, declared};
use internal::descriptions;

/// The targets, workloads, faults and checks available to campaigns. [`Registry::default`] contains the built-in ones;
/// [`Registry::empty`] contains none.
pub struct Registry {
    targets: Vec<TargetKind>,
    workloads: Vec<WorkloadKind>,
    faults: Vec<FaultKind>,
    checks: Vec<Arc<dyn Check>>,
    target_help: BTreeMap<&'static str, Help>,
    workload_help: BTreeMap<&'static str, Help>,
    fault_help: BTreeMap<&'static str, Help>,
    /// The descriptions that were read, if they are kept.
    kept: Option<Arc<Descriptions>>,
}

impl Default for Registry {
    fn default() -> Self {
        let mut registry = Registry::empty();
        for (kind, help) in squall_targets::targets_with_help() {
            registry = registry.target_with_help(kind, help);
        }
        let of_descriptions = [squall_workloads::own()].into_iter().chain(squall_workloads::without_client());
        for (kind, help) in squall_workloads::workloads_with_help().into_iter().chain(of_descriptions) {
            registry = registry.workload_with_help(kind, help);
        }
        for (kind, help) in squall_nemesis::faults_with_help() {
            registry = registry.fault_with_help(kind, help);
        }
        registry = registry.target_with_help(squall_maelstrom::target(), squall_maelstrom::target_help());
        for (kind, help) in squall_maelstrom::workloads_with_help() {
            registry = registry.workload_with_help(kind, help);
        }
        let help = registry.workload_help["register"]
            .with_example("{targets: [{maelstrom: {bin: ./node.py}}], workloads: [lin-kv]}");
        registry.workload_with_help(lin_kv(), help)
    }
}

impl Registry {
    /// A registry without the built-in entries.
    pub fn empty() -> Self {
        Registry {
            targets: Vec::new(),
            workloads: Vec::new(),
            faults: Vec::new(),
            checks: Vec::new(),
            target_help: BTreeMap::new(),
            workload_help: BTreeMap::new(),
            fault_help: BTreeMap::new(),
            kept: None,
        }
    }

    /// Adds a target, replacing any with the same name.
    #[must_use]
    pub fn target(mut self, kind: TargetKind) -> Self {
        self.target_help.remove(kind.name);
        put(&mut self.targets, kind);
        self
    }

    /// Like [`Registry::target`], with help for `squall list` and `squall schema campaign`.
    #[must_use]
    pub fn target_with_help(mut self, kind: TargetKind, help: Help) -> Self {
        self.target_help.insert(kind.name, help);
        put(&mut self.targets, kind);
        self
    }

    /// The help that the target was added with.
    pub fn target_help(&self, name: &str) -> Option<&Help> {
        self.target_help.get(name)
    }

    /// Adds a workload, replacing any with the same name.
    #[must_use]
    pub fn workload(mut self, kind: WorkloadKind) -> Self {
        self.workload_help.remove(kind.name);
        put(&mut self.workloads, kind);
        self
    }

    /// Like [`Registry::workload`], with help for `squall list` and `squall schema campaign`.
    #[must_use]
    pub fn workload_with_help(mut self, kind: WorkloadKind, help: Help) -> Self {
        self.workload_help.insert(kind.name, help);
        put(&mut self.workloads, kind);
        self
    }

    /// The help that the workload was added with.
    pub fn workload_help(&self, name: &str) -> Option<&Help> {
        self.workload_help.get(name)
    }

    /// Adds a fault, replacing any with the same name.
    #[must_use]
    pub fn fault(mut self, kind: FaultKind) -> Self {
        self.fault_help.remove(kind.name);
        put(&mut self.faults, kind);
        self
    }

    /// Like [`Registry::fault`], with help for `squall list` and `squall schema campaign`.
    #[must_use]
    pub fn fault_with_help(mut self, kind: FaultKind, help: Help) -> Self {
        self.fault_help.insert(kind.name, help);
        put(&mut self.faults, kind);
        self
    }

    /// The help that the fault was added with.
    pub fn fault_help(&self, name: &str) -> Option<&Help> {
        self.fault_help.get(name)
    }

    /// Adds a provider for `--provider` and a campaign's `provider` key, replacing any with the same name. Providers
    /// are global, so all registries in the process share them.
    #[must_use]
    pub fn provider(self, kind: ProviderKind) -> Self {
        providers::add(kind);
        self
    }

    /// Adds a check that applies to every run, in addition to the workload's checks. Replaces any previously added
    /// check with the same name.
    #[must_use]
    pub fn check(mut self, check: Arc<dyn Check>) -> Self {
        self.checks.retain(|c| c.name() != check.name());
        self.checks.push(check);
        self
    }

    /// All targets, in the order in which they were added.
    pub fn targets(&self) -> &[TargetKind] {
        &self.targets
    }

    /// All workloads, in the order in which they were added.
    pub fn workloads(&self) -> &[WorkloadKind] {
        &self.workloads
    }

    /// All faults, in the order in which they were added.
    pub fn faults(&self) -> &[FaultKind] {
        &self.faults
    }

    /// Checks that judge every run.
    pub fn checks(&self) -> &[Arc<dyn Check>] {
        &self.checks
    }

    /// Makes a target from its name, or from the path of its description, and options.
    pub fn make_target(&self, name: &str, options: &Json) -> anyhow::Result<Arc<dyn Target>> {
        if declared::is_path(name) {
            return Ok(Arc::new(descriptions(self).load(name, options)?.target(options)?));
        }
        Ok((find("target", &self.targets, name)?.build)(options)?)
    }

    /// Makes a workload from its name and options.
    pub fn make_workload(&self, name: &str, options: &Json) -> anyhow::Result<Arc<dyn Workload>> {
        Ok((find("workload", &self.workloads, name)?.build)(options)?)
    }

    /// Makes a fault from its name and options.
    pub fn make_fault(&self, name: &str, options: &Json) -> anyhow::Result<Arc<dyn Fault>> {
        if self.is_of_description(name) {
            return Ok(squall_nemesis::internal::own_fault(name, options)?);
        }
        Ok((find("fault", &self.faults, name)?.build)(options)?)
    }

    /// Whether only a description can define a fault with this name.
    pub(crate) fn is_of_description(&self, fault: &str) -> bool {
        fault.starts_with(crate::campaign::OWN) && self.faults.iter().all(|kind| kind.name != fault)
    }
}

/// What `crate::internal` exports of this module.
pub(crate) mod internal {
    use super::{Arc, Descriptions, Registry};

    /// Makes the registry read each description only once. That suits one command, but not a program that keeps its
    /// registry while the files change.
    pub fn reading_once(registry: Registry) -> Registry {
        Registry { kept: Some(Arc::default()), ..registry }
    }

    /// The descriptions of the registry's targets.
    pub fn descriptions(registry: &Registry) -> Arc<Descriptions> {
        registry.kept.clone().unwrap_or_default()
    }
}

/// Whether the target supports every operation that the workload uses.
pub fn suits(target: &dyn Target, workload: &dyn Workload) -> bool {
    workload.functions().iter().all(|f| target.supports(f))
}

fn put<T: ?Sized>(kinds: &mut Vec<Kind<T>>, kind: Kind<T>) {
    match kinds.iter().position(|k| k.name == kind.name) {
        Some(at) => kinds[at] = kind,
        None => kinds.push(kind),
    }
}

/// Finds a kind by name. The error suggests a similar name or lists all names.
pub(crate) fn find<'a, T: ?Sized>(
    what: &str,
    kinds: &'a [Kind<T>],
    name: &str,
) -> Result<&'a Kind<T>, Refused> {
    kinds.iter().find(|k| k.name == name).ok_or_else(|| {
        let names = kinds.iter().map(|k| k.name);
        Refused(format!("no {what} is named `{name}`; {}", hint(name, names)))
    })
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let checks: Vec<&str> = self.checks.iter().map(|c| c.name()).collect();
        f.debug_struct("Registry")
            .field("targets", &self.targets)
            .field("workloads", &self.workloads)
            .field("faults", &self.faults)
            .field("checks", &checks)
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_looked_up_and_near_misses_suggested() {
        let registry = Registry::default();
        assert_eq!(registry.make_fault("kill", &Json::Null).unwrap().name(), "kill");
        let error = registry.make_fault("partiton", &Json::Null).unwrap_err();
        assert_eq!(error.to_string(), "no fault is named `partiton`; did you mean `partition`?");
        let error = Registry::empty().make_fault("kill", &Json::Null).unwrap_err();
        assert_eq!(error.to_string(), "no fault is named `kill`; there are none in this build");
    }

    #[test]
    fn a_kind_of_the_same_name_is_replaced() {
        let mine = FaultKind {
            name: "kill",
            summary: "mine",
            needs: "",
            build: Box::new(|_| Err(squall_engine::Error::Config("mine".into()))),
        };
        let before = Registry::default().faults().len();
        let registry = Registry::default().fault(mine);
        assert_eq!(registry.faults().len(), before);
        assert_eq!(registry.make_fault("kill", &Json::Null).unwrap_err().to_string(), "mine");
    }
}
