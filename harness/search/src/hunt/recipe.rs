//! Describes a run by how it is derived from a seed, so that it can be rebuilt for another version of the target.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::json;
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_facts::faults::Trait;

use super::effects::planned;
use super::space::{Choices, Space};
use crate::experiment::with_start_seed;
use crate::run::logs::mix;

/// Faults that may be added at any moment, if the run already lets them hit any nodes.
const ADDABLE: [&str; 4] = ["kill", "pause", "partition", "power-loss"];

/// So many consecutive seeds start their clusters alike. Not all do, because programs draw random numbers when they start.
const SEEDS_PER_START: u64 = 16;

/// How to build a run. What the user fixed always comes from the current campaign.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Recipe {
    /// Identifies the run in the hunt's files. It differs from `seed` only for branches.
    pub id: u64,
    /// The run's seed.
    pub seed: u64,
    /// The seed that starts its cluster, if that can be shared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<u64>,
    /// The seed that draws the settings.
    pub draw: u64,
    /// Settings that override those of `draw`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub choices: Choices,
    /// Faults in addition to the plan's own. Like `branches`, they come only from hunts of release f21ed85.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<StepPlan>,
    /// The virtual times in milliseconds at which the simulation is reseeded, and the new seeds.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub branches: Vec<(u64, u64)>,
    /// The weights of call sites for failpoints.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sites: BTreeMap<String, f64>,
    /// What its first plan had. With another campaign it may get less.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first: Option<Conditions>,
}

/// What a failure may need of its plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Conditions {
    faults: BTreeSet<String>,
    provider: String,
    length: Duration,
    workload: String,
    /// Digests of the options of the target, and of those of the workload.
    options: Option<[u64; 2]>,
    /// The operations per second, clients and nodes.
    #[serde(default)]
    load: (u64, u32, u32),
}

impl Conditions {
    fn of(plan: &RunPlan) -> Conditions {
        Conditions {
            faults: planned(plan).map(|it| it.name.clone()).collect(),
            provider: plan.provider.name().to_owned(),
            length: plan.time_limit,
            workload: plan.workload.name.clone(),
            options: Some([&plan.target, &plan.workload].map(|it| mix(0, it.options.to_string().as_bytes()))),
            load: (plan.rate.0.map_or(u64::MAX, |rate| rate.ceil() as u64), plan.workers, plan.nodes),
        }
    }
}

impl Recipe {
    /// The plain run of a seed.
    pub fn fresh(seed: u64) -> Recipe {
        Recipe { id: seed, seed, start: Some(seed - seed % SEEDS_PER_START), draw: seed, ..Recipe::default() }
    }

    /// Builds the plan, and replaces the recipe's choices with all that were made.
    pub fn build(&mut self, space: &Space<'_>, can_branch: bool) -> RunPlan {
        let draw = space.draw_with(self.draw, &self.choices);
        self.choices = draw.choices;
        let mut plan = draw.plan;
        if let Some(start) = self.start {
            plan = with_start_seed(plan, start, space.registry);
        }
        plan.seed = self.seed;
        plan.name = format!("{}-seed{}", plan.combination, self.seed);
        let allowed = addable(&plan);
        self.steps.retain(|step| step.faults.iter().all(|fault| allowed.contains(fault)));
        plan.schedule.extend(self.steps.iter().cloned());
        self.add_sites(&mut plan);
        self.first.get_or_insert_with(|| Conditions::of(&plan));
        let branches = self.branches.iter().filter(|_| can_branch);
        branches.fold(plan, |plan, &(millis, seed)| plan.branched(Duration::from_millis(millis), seed))
    }

    /// Something that its first plan had, and this one lacks.
    pub fn lack(&self, plan: &RunPlan) -> Option<String> {
        let (first, now) = (self.first.as_ref()?, Conditions::of(plan));
        let lacks = [
            first.faults.difference(&now.faults).next().map(|it| format!("the fault `{it}`")),
            (first.provider != now.provider).then(|| format!("the provider `{}`", first.provider)),
            (first.workload != now.workload).then(|| format!("the workload `{}`", first.workload)),
            (first.length > now.length).then(|| format!("its length of {:?}", first.length)),
            (first.options.is_some() && first.options != now.options).then(|| "the same options".to_owned()),
            (first.load.0 > now.load.0).then(|| "as high a rate".to_owned()),
            (first.load.1 > now.load.1).then(|| format!("its {} clients", first.load.1)),
            (first.load.2 > now.load.2).then(|| format!("its {} nodes", first.load.2)),
        ];
        lacks.into_iter().flatten().next()
    }

    /// Gives the weights of sites to the plan's failpoints.
    pub fn add_sites(&mut self, plan: &mut RunPlan) {
        let scheduled = plan.schedule.iter_mut().flat_map(|step| &mut step.faults);
        let takers: Vec<_> =
            plan.faults.iter_mut().chain(scheduled).filter(|fault| takes_sites(fault)).collect();
        if takers.is_empty() {
            self.sites.clear();
        }
        for fault in takers.into_iter().filter(|_| !self.sites.is_empty()) {
            if !fault.options.is_object() {
                fault.options = json!({});
            }
            fault.options["sites"] = json!(self.sites);
        }
    }
}

/// Whether this fault has failpoints whose sites the user has left open.
pub(super) fn takes_sites(fault: &Choice) -> bool {
    Trait::TakesSites.is_of(&fault.name) && fault.options.get("sites").is_none()
}

/// The plan's faults of which one more injection stays within what the target is asked to survive. A fault that is
/// limited to some nodes is left out, because a second injection could exceed the limit.
fn addable(plan: &RunPlan) -> Vec<Choice> {
    let any_nodes = |fault: &Choice| match fault.options.get("targets") {
        None => true,
        Some(targets) => targets.as_array().is_some_and(|targets| targets.iter().any(|t| t == "all")),
    };
    // A single lane promises that faults never overlap.
    plan.faults
        .iter()
        .filter(|fault| plan.lanes != Some(1) && ADDABLE.contains(&&*fault.name) && any_nodes(fault))
        .cloned()
        .collect()
}
