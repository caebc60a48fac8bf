//! What a hunt may vary about a target, a workload or a fault without turning correct behaviour into a finding.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_facts::faults::CRASHES;

/// An option, and the values that a hunt draws for it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Varied {
    name: String,
    share: f64,
    values: Vec<Json>,
    #[serde(skip)]
    is_recent: bool,
}

impl Varied {
    /// Sets the option to one of `values` in this share of the runs; the others keep its default. `a.b` names the
    /// entry `b` of the option `a`, which is a map.
    pub fn new<V: Into<Json>>(name: &str, share: f64, values: impl IntoIterator<Item = V>) -> Self {
        let values = values.into_iter().map(Into::into).collect();
        Varied { name: name.to_owned(), share: share.clamp(0.0, 1.0), values, is_recent: false }
    }

    /// Marks an option that released hunts did not draw, so that their stored examples keep its default.
    #[doc(hidden)]
    pub fn recent(self) -> Self {
        Varied { is_recent: true, ..self }
    }

    #[doc(hidden)]
    pub fn is_recent(&self) -> bool {
        self.is_recent
    }

    /// The option's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The share of the runs in which the option is set.
    pub fn share(&self) -> f64 {
        self.share
    }

    /// The values, which are equally likely.
    pub fn values(&self) -> &[Json] {
        &self.values
    }
}

/// What a hunt may vary about a target. The target must keep its promises under every combination.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TargetVariations {
    /// Options of the target. Small limits are the useful ones: they make rare code paths frequent.
    pub options: Vec<Varied>,
    /// The sizes of a cluster, equally likely. If empty, a hunt draws 1, 3 or 5, mostly 3.
    pub nodes: Vec<u32>,
    /// Options of workloads, by workload. They replace what the workload itself varies under the same name.
    pub workloads: BTreeMap<String, Vec<Varied>>,
    /// Faults and workloads under which the target does not promise correct behaviour.
    pub left_out: Vec<LeftOut>,
    /// The times that the target needs, if a hunt's are too short for it.
    #[serde(default, skip_serializing_if = "Patience::is_default")]
    pub patience: Patience,
}

impl TargetVariations {
    /// Whether the target with these `options` promises nothing under the fault or workload `name`.
    #[doc(hidden)]
    pub fn leaves_out(&self, name: &str, options: &Json) -> bool {
        let applies = |(option, value): &(String, String)| {
            options
                .get(option)
                .is_some_and(|it| it.as_str().map_or_else(|| it.to_string(), str::to_owned) == *value)
        };
        self.left_out.iter().any(|out| out.name == name && out.when.as_ref().is_none_or(applies))
    }

    /// Whether it leaves out neither the fault `name` nor any harm that this includes.
    #[doc(hidden)]
    pub fn survives(&self, name: &str, fault: &FaultVariations, options: &Json) -> bool {
        let harms = || fault.includes.iter().map(String::as_str).chain([name]);
        let is_crash = harms().any(|harm| harm == "kill") && name != "stop";
        !harms().chain(is_crash.then_some(CRASHES)).any(|harm| self.leaves_out(harm, options))
    }
}

/// Replacements for a hunt's defaults of the campaign keys with these names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Patience {
    /// How long the cluster may take to start.
    pub ready_limit: Option<Duration>,
    /// How long clients run before the first fault.
    pub warm_up: Option<Duration>,
    /// How long an operation may take.
    pub op_timeout: Option<Duration>,
    /// How long the cluster may take to serve after healing.
    pub recovery_limit: Option<Duration>,
}

impl Patience {
    fn is_default(&self) -> bool {
        *self == Patience::default()
    }
}

/// A fault or workload that a hunt uses only if the user names it. The default faults of a description's runs omit it too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LeftOut {
    /// The name of the fault or workload.
    pub name: String,
    /// An option of the target and its value as text, if it is left out only in runs with this value.
    pub when: Option<(String, String)>,
}

impl LeftOut {
    /// Leaves it out of every run.
    pub fn always(name: &str) -> Self {
        LeftOut { name: name.to_owned(), when: None }
    }

    /// Leaves it out of the runs in which the target's `option` is set to `value`.
    pub fn when(name: &str, option: &str, value: &str) -> Self {
        LeftOut { name: name.to_owned(), when: Some((option.to_owned(), value.to_owned())) }
    }
}

/// How a hunt uses a workload.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct WorkloadVariations {
    /// How often a hunt chooses the workload, relative to others; 0 for never.
    pub weight: u32,
    /// Options without which correct systems fail. They are set if the hunt chose the workload, not the user.
    pub required: Vec<(String, Json)>,
    /// Options to draw.
    pub options: Vec<Varied>,
    /// Options to draw only outside a mix, because a bug that they expose would make the other parts fail too.
    pub alone: Vec<Varied>,
    /// Whether the workload checks the whole store, so that it is worth adding to other workloads.
    pub accompanies: bool,
    /// The fewest nodes with which the workload can find anything.
    pub nodes_min: u32,
    /// Faults that disturb what the workload checks. A hunt draws them more often with it.
    pub faults: Vec<String>,
    /// Whether the workload checks timeouts, such as those of leases, so that it needs long runs and long faults.
    pub checks_timeouts: bool,
    /// Whether the target defines the operations. They are then an application's, which may repeat its requests.
    pub is_defined_by_target: bool,
    /// Whether the workload sends nothing, so that faults which wait for a request or a system call would never strike.
    pub is_idle: bool,
    /// Whether the workload is newer than stored hunts. It then replaces a share of the others, whose seeds keep their runs.
    #[doc(hidden)]
    pub is_recent: bool,
    /// Whether it checks a weaker model than the promised one unless the user names that, although `register` could check it.
    #[doc(hidden)]
    pub lowers_model: bool,
}

impl Default for WorkloadVariations {
    fn default() -> Self {
        WorkloadVariations::new(1, [])
    }
}

impl WorkloadVariations {
    /// A workload with this weight and these options to draw.
    pub fn new(weight: u32, options: impl IntoIterator<Item = Varied>) -> Self {
        WorkloadVariations {
            weight,
            required: Vec::new(),
            options: options.into_iter().collect(),
            alone: Vec::new(),
            accompanies: false,
            nodes_min: 1,
            faults: Vec::new(),
            checks_timeouts: false,
            is_defined_by_target: false,
            is_idle: false,
            is_recent: false,
            lowers_model: false,
        }
    }
}

/// How a hunt uses a fault that the user did not name. By default it never does, because only the fault's author knows
/// whether every correct system survives it.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct FaultVariations {
    /// How often a hunt draws the fault, relative to others; 0 for never. `kill` has 16, and `loss` 1.
    pub weight: u32,
    /// Sets of options that are as likely as the defaults. Those that do not suit the target are left out.
    pub variants: Vec<Json>,
    /// The fewest nodes with which the fault has an effect, and which survive it. From 3 on, they must be of one role.
    pub nodes_min: u32,
    /// Faults whose harm it includes. A target that refuses or leaves out one of them is spared this fault too.
    pub includes: Vec<String>,
    /// Whether it waits for a request or a system call, so that it would never strike an idle system.
    pub needs_load: bool,
    /// Whether it shows something new only where requests are repeated, as applications do and a store's clients never.
    pub needs_retries: bool,
    /// Whether nodes may start again after it, although it does not include `kill`. The next such fault waits for them.
    #[doc(hidden)]
    pub restarts: bool,
}

impl Default for FaultVariations {
    fn default() -> Self {
        FaultVariations::new(0, [])
    }
}

impl FaultVariations {
    /// A fault with this weight and these sets of options, such as `json!({"targets": ["leader"]})`.
    pub fn new(weight: u32, variants: impl IntoIterator<Item = Json>) -> Self {
        FaultVariations {
            weight,
            variants: variants.into_iter().collect(),
            nodes_min: 1,
            includes: Vec::new(),
            needs_load: false,
            needs_retries: false,
            restarts: false,
        }
    }
}
