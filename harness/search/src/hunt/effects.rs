//! Which faults take effect. A hunt must prove those that the user asked for, and stops drawing those that never do.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_campaign::campaign::{Choice, RunPlan};
use squall_reports::{RunOutcome, RunResult};

use super::space::plain_form;

/// A fault is inert if it has had no effect in this many runs, and never had one.
const MISSES: u32 = 2;
/// The runs after which an inert fault gets another try, because other settings may suit it. They double each time.
const REST: u64 = 50;

/// The kinds of fault that took effect in a run. A fault that struck at a failpoint also counts for its plain form.
pub(super) fn effective(run: &RunResult) -> BTreeSet<&str> {
    // Correct Maelstrom nodes may never talk, so cutting idle links counts, as it does in a single run.
    let proven = run.faults.iter().filter(|fault| {
        fault.effective == Some(true) || fault.evidence.get("links_idle").is_some_and(|idle| *idle == true)
    });
    proven.flat_map(|fault| [&*fault.kind, plain_form(&fault.kind)]).collect()
}

/// The random and the scheduled faults of a plan.
pub(super) fn planned(plan: &RunPlan) -> impl Iterator<Item = &Choice> {
    plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults))
}

/// What is known about each fault on each target and role.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Effects {
    runs: u64,
    proven: BTreeSet<String>,
    /// For the other faults, the runs without an effect, and the number of the latest.
    missed: BTreeMap<String, (u32, u64)>,
}

fn key(plan: &RunPlan, fault: &Choice) -> String {
    format!("{} {} {}", plan.target.name, fault.name, fault.options["on"])
}

impl Effects {
    pub fn add(&mut self, plan: &RunPlan, run: &RunResult) {
        self.runs += 1;
        let effective = effective(run);
        let injected = planned(plan).filter(|fault| run.faults.iter().any(|its| its.kind == fault.name));
        let kinds: BTreeMap<String, &str> = injected.map(|fault| (key(plan, fault), &*fault.name)).collect();
        for (key, kind) in kinds {
            if effective.contains(kind) {
                self.missed.remove(&key);
                self.proven.insert(key);
            } else if run.outcome != RunOutcome::Error && !self.proven.contains(&key) {
                let missed = self.missed.entry(key).or_default();
                *missed = (missed.0 + 1, self.runs);
            }
        }
    }

    /// Whether the plan has an inert fault that the user has not `asked` for.
    pub fn has_inert(&self, plan: &RunPlan, asked: &BTreeSet<String>) -> bool {
        let drawn = planned(plan).filter(|fault| !asked.contains(&fault.name));
        let mut missed = drawn.filter_map(|fault| self.missed.get(&key(plan, fault)));
        missed.any(|&(misses, latest)| {
            misses >= MISSES && self.runs < latest + (REST << (misses - MISSES).min(20))
        })
    }
}
