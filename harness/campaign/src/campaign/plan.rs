//! The resolved settings of one run, and their conversion to the engine's specification.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_cluster::network::Naming;
use squall_engine::described::COMMANDS;
use squall_engine::protocol::Target;
use squall_engine::run::Preparation;
use squall_engine::seed::Seed;
use squall_engine::{RunSpec, units};
use squall_nemesis::internal::Sabotage;
use squall_nemesis::{Script, Storm, Together};
use squall_reports::Expected;

use super::{Campaign, Choice, Expect, Liveness, ProviderChoice, Rate, Settings, StepPlan, Timing};
use crate::Registry;
use crate::declared::secrets::{upgrades, with_secrets};
use crate::internal::descriptions;
use crate::machine::machine;

/// One run of a campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunPlan {
    /// The run's name: unique in the campaign, stable and safe as a folder name.
    pub name: String,
    /// The name of the combination of target, workload and faults, shared by all repeats.
    pub combination: String,
    /// The index of the repeat, from 0.
    pub repeat: u32,
    /// The run's seed.
    pub seed: u64,
    /// Number of nodes.
    pub nodes: u32,
    /// Number of concurrent client processes.
    pub workers: u32,
    /// Total operations per second.
    pub rate: Rate,
    /// How long clients run before the first fault.
    #[serde(with = "units::duration")]
    pub warm_up: Duration,
    /// Length of the main phase.
    #[serde(with = "units::duration")]
    pub time_limit: Duration,
    /// How long the cluster may take to serve again after healing.
    #[serde(with = "units::duration")]
    pub recovery_limit: Duration,
    /// How long the cluster may take to serve after it was started.
    #[serde(with = "units::duration")]
    pub ready_limit: Duration,
    /// How long an operation may take.
    #[serde(with = "units::duration")]
    pub op_timeout: Duration,
    /// Where nodes run.
    pub provider: ProviderChoice,
    /// The system under test.
    pub target: Choice,
    /// The workload, without its `consistency` option, which is a separate field.
    pub workload: Choice,
    /// The faults that are injected together.
    pub faults: Vec<Choice>,
    /// How long faults are on and off.
    pub timing: Timing,
    /// Faults at fixed times or after events.
    #[serde(default)]
    pub schedule: Vec<StepPlan>,
    /// Number of faults that are active at the same time; each injection draws its kind at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lanes: Option<u32>,
    /// Delay after which a program that exited by itself is restarted.
    #[serde(default, with = "units::duration::option")]
    pub watchdog: Option<Duration>,
    /// Whether to keep a packet capture of each node.
    #[serde(default)]
    pub pcap: bool,
    /// The consistency model to check. By default, the workload derives it from the target's promised model.
    pub consistency: String,
    /// The expected result.
    pub expect: Expect,
    /// Whether a cluster that does not recover fails the run or only causes a warning.
    pub liveness: Liveness,
    /// Warnings from resolving the run, such as dropped faults.
    pub warnings: Vec<String>,
}

impl RunPlan {
    /// Builds a plan from the campaign's settings. The caller fills in the name, seed and consistency model.
    pub(crate) fn of(campaign: &Campaign, target: Choice, workload: Choice, faults: Vec<Choice>) -> RunPlan {
        RunPlan {
            name: String::new(),
            combination: String::new(),
            repeat: 0,
            seed: 0,
            nodes: campaign.nodes,
            workers: campaign.concurrency.workers(campaign.nodes),
            rate: campaign.rate,
            warm_up: campaign.warm_up,
            time_limit: campaign.time_limit,
            recovery_limit: campaign.recovery_limit,
            ready_limit: campaign.ready_limit,
            op_timeout: campaign.op_timeout(),
            provider: campaign.provider.clone(),
            target,
            workload,
            faults,
            timing: campaign.timing,
            schedule: campaign.schedule.clone(),
            lanes: campaign.lanes,
            watchdog: campaign.watchdog,
            pcap: campaign.pcap,
            consistency: String::new(),
            expect: campaign.expect.clone(),
            liveness: campaign.liveness,
            warnings: Vec::new(),
        }
    }

    /// Applies an override. The caller recomputes the number of clients.
    pub(super) fn apply_settings(&mut self, s: Settings) {
        self.nodes = s.nodes.unwrap_or(self.nodes);
        self.rate = s.rate.unwrap_or(self.rate);
        self.warm_up = s.warm_up.unwrap_or(self.warm_up);
        self.time_limit = s.time_limit.unwrap_or(self.time_limit);
        self.recovery_limit = s.recovery_limit.unwrap_or(self.recovery_limit);
        self.ready_limit = s.ready_limit.unwrap_or(self.ready_limit);
        self.op_timeout = s.op_timeout.unwrap_or(self.op_timeout);
        self.timing = s.timing.unwrap_or(self.timing);
        self.liveness = s.liveness.unwrap_or(self.liveness);
        if let Some(expect) = s.expect {
            self.expect = expect;
        }
    }

    /// The distinct names of the faults that the run must inject. With `lanes`, only scheduled faults count, because
    /// the others are picked at random and may never occur.
    pub fn kinds(&self) -> Vec<String> {
        let mut kinds: Vec<String> = Vec::new();
        let sure = self.faults.iter().filter(|_| self.lanes.is_none());
        for choice in sure.chain(self.schedule.iter().flat_map(|s| &s.faults)) {
            if !kinds.contains(&choice.name) {
                kinds.push(choice.name.clone());
            }
        }
        kinds
    }

    /// Builds a fresh engine specification for a run stored in `dir`.
    pub fn spec(&self, registry: &Registry, dir: PathBuf) -> anyhow::Result<RunSpec> {
        self.find_templates(registry);
        for to in upgrades(self) {
            with_secrets(to)?;
        }
        self.spec_of(registry.make_target(&self.target.name, &self.target.options)?, registry, dir)
    }

    /// Lets a plan of test commands have those that were found in the images when it was made.
    pub(crate) fn find_templates(&self, registry: &Registry) {
        if self.workload.name == COMMANDS {
            descriptions(registry).find_templates(true);
        }
    }

    /// Like [`RunPlan::spec`], with a target that is built already.
    pub(crate) fn spec_of(
        &self,
        target: Arc<dyn Target>,
        registry: &Registry,
        dir: PathBuf,
    ) -> anyhow::Result<RunSpec> {
        // A hunt's harm is no registered fault, and replaces them all.
        if let [Choice { name, options, .. }] = &self.faults[..]
            && name == Sabotage::NAME
        {
            let calm = RunPlan { faults: Vec::new(), ..self.clone() }.spec_of(target, registry, dir)?;
            return Ok(RunSpec { nemesis: Box::new(Sabotage::deserialize(options)?), ..calm });
        }
        let workload = registry.make_workload(&self.workload.name, &self.workload.options)?;
        let faults = self.faults.iter().map(|f| self.provider.make_fault(registry, f));
        let faults = faults.collect::<Result<Vec<_>, _>>()?;
        let steps = self
            .schedule
            .iter()
            .map(|s| s.build(&|f| self.provider.make_fault(registry, f)))
            .collect::<Result<Vec<_>, _>>()?;
        let mut options = self.options(&dir);
        if self.preparation() != Preparation::default() {
            options[Preparation::KEY] = json!(self.preparation());
        }
        Ok(RunSpec {
            name: self.name.clone(),
            dir,
            seed: self.seed,
            nodes: self.nodes as usize,
            workers: self.workers as usize,
            rate: self.rate.0,
            warm_up: self.warm_up,
            time_limit: self.time_limit,
            recovery_limit: self.recovery_limit,
            op_timeout: self.op_timeout,
            ready_limit: self.ready_limit,
            target,
            workload,
            nemesis: Box::new(Together(vec![
                Box::new(
                    Storm::new(Seed(self.seed), self.timing.into(), faults)
                        .roving(self.lanes.map(|n| n as usize)),
                ),
                Box::new(Script::new(Seed(self.seed), steps)),
            ])),
            consistency: self.consistency.clone(),
            options,
            pcap: self.pcap,
            watchdog: self.watchdog,
        })
    }

    /// What the cluster must be prepared for, beside the faults.
    fn preparation(&self) -> Preparation {
        let sees_requests = self.provider.options()["observe_requests"] == true;
        let start_time = self.provider.start_time().and_then(|time| super::date::parse(time).ok());
        Preparation {
            sees_requests,
            naming: if sees_requests { Naming::Server } else { Naming::Hosts },
            start_time,
        }
    }

    /// The part of the log's header that only the command line reads.
    fn options(&self, dir: &Path) -> Json {
        json!({
            "target": self.target.options,
            "workload": self.workload.options,
            "faults": self.faults,
            "kinds": self.kinds(),
            "timing": self.timing,
            "schedule": self.schedule,
            "rate": self.rate,
            "provider": self.provider,
            "machine": machine(),
            "op_timeout_seconds": self.op_timeout.as_secs_f64(),
            "warm_up_seconds": self.warm_up.as_secs_f64(),
            "time_limit_seconds": self.time_limit.as_secs_f64(),
            "recovery_limit_seconds": self.recovery_limit.as_secs_f64(),
            "expected": Expected::from(&self.expect),
            "liveness": self.liveness,
            "reproduce": self.reproduce(dir),
        })
    }
}
