//! Which faults take effect. A hunt must prove those that the user asked for, and stops drawing those that never do.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_campaign::campaign::{Choice, RunPlan};
use squall_facts::details::Measured;
use squall_facts::faults::plain_form;
use squall_reports::{RunOutcome, RunResult};

/// A fault is inert if it has had no effect in this many runs, and never had one.
const MISSES: u32 = 2;
/// The runs after which an inert fault gets another try, because other settings may suit it. They double each time.
const REST: u64 = 50;

/// The kinds of fault that took effect in a run. A fault that struck at a failpoint also counts for its plain form.
pub(super) fn effective(run: &RunResult) -> BTreeSet<&str> {
    // Correct Maelstrom nodes may never talk, so cutting idle links counts, as it does in a single run.
    let proven = run.faults.iter().filter(|fault| {
        fault.effective == Some(true) || Measured::read(&fault.evidence).links_idle == Some(true)
    });
    proven.flat_map(|fault| [&*fault.kind, plain_form(&fault.kind).unwrap_or(&fault.kind)]).collect()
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
    /// The faults that some run has had in its plan.
    begun: BTreeSet<String>,
    proven: BTreeSet<String>,
    /// For the other faults, the runs without an effect, and the number of the latest.
    missed: BTreeMap<String, (u32, u64)>,
}

fn key(plan: &RunPlan, fault: &Choice) -> String {
    format!("{} {} {}", plan.target.name, fault.name, fault.options["on"])
}

impl Effects {
    /// A run with this plan is about to start.
    pub fn begin(&mut self, plan: &RunPlan) {
        self.begun.extend(planned(plan).map(|fault| key(plan, fault)));
    }

    /// Lets the faults that had an effect in another hunt count as tried.
    pub fn inherit(&mut self, other: Effects) {
        self.begun.extend(other.begun.into_iter().filter(|key| !other.missed.contains_key(key)));
    }

    /// How many of a plan's kinds of fault no run has had.
    pub fn untried(&self, plan: &RunPlan) -> usize {
        planned(plan).map(|fault| key(plan, fault)).collect::<BTreeSet<_>>().difference(&self.begun).count()
    }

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

#[cfg(test)]
mod tests {
    use squall_campaign::Registry;
    use squall_campaign::campaign::Campaign;
    use squall_reports::{Facts, FaultResult, run_result};

    use super::*;

    fn run(effective: bool) -> RunResult {
        let (kind, nodes, evidence) = ("kill".to_owned(), Vec::new(), BTreeMap::new());
        let effective = Some(effective);
        let fault = FaultResult { kind, nodes, start_seconds: 0.0, end_seconds: None, effective, evidence };
        RunResult { faults: vec![fault], ..run_result(&Default::default(), &[], &Facts::default()) }
    }

    #[test]
    fn a_drawn_fault_rests_after_two_misses_unless_it_ever_had_an_effect() {
        let plan =
            |text| Campaign::parse("c", text).unwrap().resolve(&Registry::default()).unwrap().remove(0);
        let (kill, calm, nothing) = (plan("faults: [kill]"), plan("faults: [none]"), BTreeSet::new());
        let mut effects = Effects::default();
        effects.add(&kill, &run(false));
        assert!(!effects.has_inert(&kill, &nothing));
        effects.add(&kill, &run(false));
        assert!(effects.has_inert(&kill, &nothing));
        assert!(!effects.has_inert(&kill, &["kill".to_owned()].into()), "the user asked for it");
        (0..REST).for_each(|_| effects.add(&calm, &run(false)));
        assert!(!effects.has_inert(&kill, &nothing), "it gets another try");
        [true, false, false].into_iter().for_each(|effective| effects.add(&kill, &run(effective)));
        assert!(!effects.has_inert(&kill, &nothing));
    }
}
