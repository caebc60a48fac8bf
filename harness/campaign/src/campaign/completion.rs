//! Fills in what a campaign leaves to its targets: where shipped systems are, and a workload that they support.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value as Json;
use squall_cluster::connections::LOST_REPLY;
use squall_engine::described::{COMMANDS, OWN, UNTESTED, needs_no_client, tries_crash_states};
use squall_engine::losses::{MayLose, PREFIX};
use squall_facts::faults;

use super::{Campaign, Choice, Timing};
use crate::internal::descriptions;
use crate::registry::suits;
use crate::{Refused, Registry, systems};

const REGISTER: &str = "register";

impl Campaign {
    /// Replaces the names of shipped systems with the paths of their descriptions.
    pub fn locate_systems(&mut self, registry: &Registry) -> Result<(), Refused> {
        self.target_names().try_for_each(|name| systems::locate(registry, name))
    }

    /// Lets targets without tests run the test templates in their images, if every target then has test commands. This
    /// obtains the images.
    #[doc(hidden)]
    pub fn find_templates(&self, registry: &Registry) {
        descriptions(registry).find_templates(true);
        let has_commands =
            |it: &Choice| registry.make_target(&it.name, &it.options).is_ok_and(|it| it.supports(COMMANDS));
        descriptions(registry).find_templates(self.targets.iter().all(has_commands));
    }

    /// Replaces the default workload if the targets do not support it, with the first one that all of them support, and
    /// that can check what they promise.
    pub fn choose_workload(&mut self, registry: &Registry) {
        // Resolving the campaign reports a target that cannot be built.
        let targets: Vec<_> =
            self.targets.iter().filter_map(|t| registry.make_target(&t.name, &t.options).ok()).collect();
        let make = |it: &Choice| registry.make_workload(&it.name, &it.options).ok();
        let fits = |choice: &Choice| {
            let workload = make(choice).filter(|w| !w.functions().is_empty());
            workload.is_some_and(|workload| targets.iter().all(|target| suits(&**target, &*workload)))
        };
        let plain_register = Choice { options: serde_json::json!({"cas": 0}), ..Choice::named(REGISTER) };
        if let Some(default) = self.workloads.iter_mut().find(|it| it.options.get("consistency").is_some()) {
            // A model that was asked for is meant for the default workload.
            if default.name == REGISTER && !fits(&Choice::named(REGISTER)) && fits(&plain_register) {
                default.options["cas"] = 0.into();
            }
            return;
        }
        let names = registry.workloads().iter().map(|kind| kind.name);
        let weaker = targets.iter().any(|target| MayLose::of(&**target).is_some()).then_some(PREFIX);
        let candidates =
            weaker.into_iter().chain(self.workloads.iter().map(|default| &*default.name)).chain(names);
        let fitting: Vec<Choice> = candidates.map(Choice::named).filter(fits).collect();
        let checks_promises = |choice: &&Choice| {
            make(choice).is_some_and(|workload| {
                targets.iter().all(|target| workload.checks(&workload.consistency(target.promises())).is_ok())
            })
        };
        // If none can, resolving the campaign says why the first cannot.
        let Some(chosen) = fitting.iter().find(checks_promises).or(fitting.first()) else { return };
        let checks_less = make(chosen).is_some_and(|it| {
            it.variations().lowers_model
                && targets.iter().any(|target| it.consistency(target.promises()) != target.promises())
        });
        self.workloads = vec![if checks_less { plain_register } else { chosen.clone() }];
    }

    /// A warning if described targets support operations that only other workloads send.
    #[doc(hidden)]
    pub fn warning_of_unsent_operations(&self, registry: &Registry) -> Option<String> {
        const NAMED: usize = 5;
        let make = |name: &str| registry.make_workload(name, &Json::Null).ok();
        let first = self.workloads.first()?;
        let chosen =
            registry.make_workload(&first.name, &first.options).ok().or_else(|| make(&first.name))?;
        let targets = self.targets.iter().filter_map(|it| registry.make_target(&it.name, &it.options).ok());
        let described: Vec<_> = targets.filter(|it| it.described().is_some()).collect();
        let others = registry.workloads().iter().filter_map(|kind| make(kind.name));
        let fitting = others.filter(|workload| described.iter().any(|target| suits(&**target, &**workload)));
        let mut unsent: BTreeSet<&str> = fitting.flat_map(|workload| workload.functions()).collect();
        unsent.retain(|it| ![OWN, COMMANDS].contains(it) && !chosen.functions().contains(it));
        let more = if unsent.len() > NAMED { " and more" } else { "" };
        let named: Vec<&str> = unsent.into_iter().take(NAMED).collect();
        (!named.is_empty() && ![OWN, COMMANDS].contains(&chosen.name())).then(|| {
            format!(
                "{UNTESTED}`{}`{more}, which the default workload `{}` does not send; choose another with `--workload`, or hunt",
                named.join("`, `"),
                chosen.name()
            )
        })
    }

    /// A warning if described targets are left with default faults that end no program, or lose no write.
    #[doc(hidden)]
    pub fn warning_of_untested_crashes(&self, registry: &Registry) -> Option<String> {
        let has = |name: &str| self.faults.iter().flatten().any(|it| it.name == name);
        let power_loss = registry.make_fault("power-loss", &Json::Null).map(|it| it.variations());
        let is_ruled_out = |target: &Choice| {
            let declared = descriptions(registry).variations(target).ok().flatten();
            declared
                .zip(power_loss.as_ref().ok())
                .is_some_and(|(it, harms)| !it.survives("power-loss", harms, &target.options))
        };
        let is_default =
            self.has_built_in_faults() || self.faults_may_drop && has("kill") && !has("power-loss");
        if is_default && !self.targets.is_empty() && self.targets.iter().all(is_ruled_out) {
            return Some(format!("{UNTESTED}durability, because `leave_out` rules out `power-loss`"));
        }
        let what = if self.has_built_in_faults() {
            "crashes, because the default faults are partitions and clocks"
        } else if self.faults_may_drop && has("kill") && !has("power-loss") {
            "durability, because a kill loses nothing that a program has written to a file"
        } else {
            return None;
        };
        let warning = format!("{UNTESTED}{what}; use `--faults kill,power-loss`, or hunt");
        self.has_described_target(registry).then_some(warning)
    }

    /// A warning if a file says nothing of faults. It then has none, unlike a run without a file.
    #[doc(hidden)]
    pub fn warning_of_omitted_faults(&self, registry: &Registry) -> Option<String> {
        let is_calm = self.faults.iter().all(Vec::is_empty) && self.schedule.is_empty();
        (is_calm && self.omits("faults") && !self.tries_crash_states(registry)).then(|| {
            format!("{UNTESTED}faults, because the campaign names none; add `faults`, or `faults: none` if you mean that")
        })
    }

    /// A warning if described targets may be restarted, but all workloads can overwrite what that has lost.
    #[doc(hidden)]
    pub fn warning_of_overwritten_losses(&self, registry: &Registry) -> Option<String> {
        let scheduled = self.schedule.iter().flat_map(|step| &step.faults);
        let restarts = |it: &Choice| it.name == super::fault_set::ALL || faults::may_restart(&it.name);
        let make = |it: &Choice| registry.make_workload(&it.name, &it.options).ok();
        let overwrites = |it: &Choice| make(it).is_some_and(|it| it.functions().contains(&"write"));
        let is_due = self.faults.iter().flatten().chain(scheduled).any(restarts)
            && self.workloads.iter().all(overwrites)
            && self.has_described_target(registry);
        let advice = match self.workloads.iter().all(|it| it.name == PREFIX) {
            true => "more `keys` make that rarer",
            false => "the workloads `set` and `append` notice every loss",
        };
        is_due
            .then(|| format!("{UNTESTED}the loss of a write that is overwritten before it is read; {advice}"))
    }

    fn has_described_target(&self, registry: &Registry) -> bool {
        let make = |it: &Choice| registry.make_target(&it.name, &it.options).ok();
        self.targets.iter().filter_map(make).any(|it| it.described().is_some())
    }

    fn has_built_in_faults(&self) -> bool {
        self.faults_may_drop && self.faults == Campaign::built_in().faults
    }

    /// Whether every target has a test with `write` and `verify`.
    #[doc(hidden)]
    pub fn tries_crash_states(&self, registry: &Registry) -> bool {
        self.targets.iter().all(|it| {
            registry.make_target(&it.name, &it.options).is_ok_and(|target| tries_crash_states(&*target))
        })
    }

    /// Doubles the main phase of test commands under the default faults, because one execution of a suite takes seconds.
    #[doc(hidden)]
    pub fn choose_length(&mut self) {
        let has_commands = self.workloads.iter().all(|workload| workload.name == COMMANDS);
        if has_commands && self.faults_may_drop && self.faults.iter().any(|set| !set.is_empty()) {
            self.time_limit *= 2;
        }
    }

    /// Replaces the faults of the built-in campaign where partitions and clocks would show little: if no client makes
    /// traffic, the test is about crashes, or it tests an application.
    #[doc(hidden)]
    pub fn choose_faults(&mut self, registry: &Registry) {
        let is_built_in = self.has_built_in_faults();
        let is_application = self.workloads.iter().all(|workload| [OWN, COMMANDS].contains(&&*workload.name));
        if is_built_in && self.tries_crash_states(registry) {
            self.faults = vec![Vec::new()];
        } else if is_built_in && self.workloads.iter().all(|workload| workload.name == PREFIX) {
            self.faults = vec![["kill", "power-loss", "torn-write"].map(Choice::named).into()];
            self.nodes = if self.nodes_said { self.nodes } else { 1 };
        } else if is_built_in && is_application && ["local", "simulated"].contains(&self.provider.name()) {
            let mut lost_reply = Choice::named(LOST_REPLY);
            if self.workloads.iter().all(|workload| workload.name == COMMANDS) {
                // A suite sends its few requests in bursts, and may then wait out a long timeout. So every injection
                // must count: most would miss with one victim or a small share.
                lost_reply.options = serde_json::json!({"to": "all", "share": 0.2});
            }
            let others = ["kill", "pause", "partition"].map(Choice::named);
            self.faults = vec![others.into_iter().chain([lost_reply]).collect()];
            // An application needs all its parts, so with long faults it would hardly ever get anything done.
            let second = Duration::from_secs(1);
            self.timing = Timing { on: second, off: 3 * second, min: second / 2, max: 8 * second };
        } else if is_built_in && self.workloads.iter().all(|workload| needs_no_client(&workload.name)) {
            self.faults = vec![["kill", "pause", "partition"].map(Choice::named).into()];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_client(dir: &std::path::Path, supports: &str, promise: &str) -> Campaign {
        let file = dir.join("target.yaml");
        let text = format!(
            "name: db\nprograms: [{{name: db, command: db}}]\nports: {{client: 1}}\nready: {{port: client}}\n\
             client: {{command: client}}\nsupports: [{supports}]\npromises: {promise}"
        );
        std::fs::write(&file, text).unwrap();
        Campaign { targets: vec![Choice::named(file.to_str().unwrap())], ..Campaign::built_in() }
    }

    #[test]
    fn reads_and_writes_are_checked_against_the_whole_promise() {
        for supports in ["read, write", "read, write, cas"] {
            for promise in ["linearizable", "sequential", "causal", "strict-serializable", "serializable"] {
                let (dir, registry) = (tempfile::tempdir().unwrap(), Registry::default());
                let mut campaign = of_client(dir.path(), supports, promise);
                campaign.choose_workload(&registry);
                assert_eq!(campaign.resolve(&registry).unwrap()[0].consistency, promise, "{supports}");
            }
        }
    }

    #[test]
    fn a_model_can_be_asked_of_a_client_without_cas() {
        let (dir, registry) = (tempfile::tempdir().unwrap(), Registry::default());
        let mut campaign = of_client(dir.path(), "read, write", "causal");
        campaign.workloads[0].options = serde_json::json!({"consistency": "linearizable"});
        campaign.choose_workload(&registry);
        assert_eq!(campaign.resolve(&registry).unwrap()[0].consistency, "linearizable");
    }

    #[test]
    fn a_file_without_faults_is_told_unless_it_says_so() {
        let scheduled = "schedule: {at: 1s, for: 1s, fault: kill}";
        for (keys, is_told) in
            [("", true), ("faults: none", false), ("faults: kill", false), (scheduled, false)]
        {
            let campaign = Campaign::parse("campaign.yaml", &format!("targets: [raftkv]\n{keys}")).unwrap();
            assert_eq!(campaign.warning_of_omitted_faults(&Registry::default()).is_some(), is_told, "{keys}");
        }
    }

    #[test]
    fn losses_that_a_workload_can_overwrite_are_named() {
        for (workload, fault, is_named) in [
            ("register", "kill", true),
            ("register", "failpoint-power-loss", true),
            ("register", "disk-full", true),
            ("register", "upgrade", true),
            ("register", "partition", false),
            ("set", "kill", false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let mut campaign = of_client(dir.path(), "read, write, cas, set.add, set.read", "linearizable");
            (campaign.workloads, campaign.faults) =
                (vec![Choice::named(workload)], vec![vec![Choice::named(fault)]]);
            let warning = campaign.warning_of_overwritten_losses(&Registry::default());
            assert_eq!(warning.is_some(), is_named, "{workload} {fault}");
        }
    }

    #[test]
    fn the_default_workload_can_check_the_promise() {
        for (promise, workload, unsent) in [
            ("linearizable", "set", "`append.txn`, which"),
            ("snapshot-isolation", "append", "`set.add`, `set.read`, which"),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let mut campaign = of_client(dir.path(), "set.add, set.read, append.txn", promise);
            campaign.choose_workload(&Registry::default());
            assert_eq!(campaign.workloads[0].name, workload);
            let warning = campaign.warning_of_unsent_operations(&Registry::default()).unwrap();
            assert!(warning.starts_with(&format!("{UNTESTED}{unsent}")), "{warning}");
            assert!(campaign.warning_of_untested_crashes(&Registry::default()).is_some());
            campaign.faults = vec![vec![Choice::named("kill")]];
            assert!(
                campaign.warning_of_untested_crashes(&Registry::default()).unwrap().contains("durability")
            );
            campaign.faults[0].push(Choice::named("power-loss"));
            assert_eq!(campaign.warning_of_untested_crashes(&Registry::default()), None);
        }
    }
}
