//! Draws how much state a run has and how old it is, and the faults that only storage engines mind.

use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_campaign::campaign::RunPlan;
use squall_engine::losses::MayLose;
use squall_facts::faults::Trait;

use super::dice::{Dice, set};
use super::faults::Faults;
use super::saturation;
use super::scenario::Scenario;
use super::steps::{share, step};
use super::workloads::Workloads;

pub(super) const DOWN: Duration = Duration::from_millis(200);
/// The greatest age in `may_lose` that a run waits for, the share of the runs that do, and their time before and after it.
const AGE_MAX: Duration = Duration::from_secs(600);
const SHARE_OF_CALM: f64 = 0.35;
const MARGIN: Duration = Duration::from_secs(2);
/// The choice of whether a run does.
pub(super) const CALM: &str = "crash_after_calm";

/// Crashes all nodes a few times, once they have had time to roll their logs and fill their tables.
pub(super) fn late_crashes(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let way = dice.pick("filled.by", &faults.among([("power-loss", 3), ("torn-write", 3), ("kill", 2)]))?;
    crash_all(way, &[0.5, 0.7, 0.9], plan);
    Some(())
}

/// Crashes all nodes at each of these shares of the run.
pub(super) fn crash_all(way: &str, shares: &[f64], plan: &mut RunPlan) {
    let crash = |&at| {
        step(
            way,
            json!({ "targets": ["all"] }),
            share(plan.time_limit, at),
            DOWN.min(share(plan.time_limit, 0.05)),
        )
    };
    plan.schedule.extend(shares.iter().map(crash));
}

/// In some runs of a store that may lose only recent writes, replaces all faults with one crash after a longer calm. Only
/// that tests the age. Returns whether it has.
pub(super) fn crash_after_calm(
    may: MayLose,
    faults: &Faults<'_>,
    plan: &mut RunPlan,
    dice: &mut Dice<'_>,
) -> bool {
    let Some(age) = may.within.filter(|age| *age <= AGE_MAX && faults.has(may.fault())) else { return false };
    if dice.is_pinned_without(&[CALM]) || !dice.chance(CALM, SHARE_OF_CALM) {
        return false;
    }
    let (at, operations) =
        (share(age, 1.5) + MARGIN, plan.rate.0.map(|rate| rate * plan.time_limit.as_secs_f64()));
    (plan.faults, plan.lanes, plan.time_limit) = (Vec::new(), None, at + MARGIN);
    plan.schedule = vec![step(may.fault(), json!({ "targets": ["all"] }), at, DOWN)];
    plan.rate.0 = operations.map(|operations| (operations / plan.time_limit.as_secs_f64()).ceil());
    true
}

/// Lets the kernel write back early in some runs, so that a power loss meets old data without a wait of 30 s.
pub(super) fn age(plan: &mut RunPlan, dice: &mut Dice<'_>) {
    let all = plan.faults.iter_mut().chain(plan.schedule.iter_mut().flat_map(|step| &mut step.faults));
    let losses = all.filter(|fault| Trait::CutsPower.is_of(&fault.name));
    for fault in losses.filter(|fault| fault.options.get("write_back").is_none()) {
        if let Some(age) =
            dice.pick("write_back", &[("30s", 3), ("1s", 1), ("200ms", 1)]).filter(|age| *age != "30s")
        {
            set(&mut fault.options, &["write_back"], age.into());
        }
    }
}

/// Draws the life of a drawn workload's keys, and gives a run that fills the store many of them.
pub(super) fn keys(workloads: Workloads<'_>, plan: &mut RunPlan, scenario: Scenario, dice: &mut Dice<'_>) {
    // Each key costs a final read, so only short runs get short lives.
    let lives = match scenario {
        Scenario::Filled => {
            return workloads.adjust(&mut plan.workload, &["register", "prefix"], &json!({ "keys": 1000 }));
        }
        Scenario::Saturated => return saturation::few_keys(workloads, plan, dice),
        Scenario::Dense => [1, 1, 3],
        _ if plan.time_limit.as_secs() <= 6 => [6, 1, 0],
        _ => return,
    };
    let options: Json =
        match dice.pick("key_life", &[("default", lives[0]), ("1s", lives[1]), ("150ms", lives[2])]) {
            Some("1s") => json!({ "life_min": "100ms", "life_max": "1s" }),
            Some("150ms") => json!({ "life_min": "10ms", "life_max": "150ms" }),
            _ => return,
        };
    workloads.adjust(&mut plan.workload, &["register", "append", "wr", "internal", "causal"], &options);
}
