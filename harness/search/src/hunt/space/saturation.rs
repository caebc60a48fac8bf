//! The scenario in which clients contend for a few objects as fast as they can.
//!
//! An operation takes microseconds in a simulation, so paced ones rarely overlap. Here they are due faster than most systems
//! answer, which makes the clients a closed loop and still bounds the cost of the run.

use std::time::Duration;

use serde_json::json;
use squall_campaign::campaign::RunPlan;

use super::dice::Dice;
use super::faults::Faults;
use super::steps::{rounds, share, step};
use super::workloads::Workloads;

/// The least length of a run, so that its threads are preempted often enough.
const SHORTEST: Duration = Duration::from_millis(100);

/// The time into which so many operations are packed.
pub(super) fn length(operations: u64, dice: &mut Dice<'_>) -> Option<Duration> {
    let rate = dice.pick("saturated.rate", &[(2500, 2), (6000, 3), (20_000, 1)])?;
    Some(Duration::from_millis(operations * 1000 / rate).max(SHORTEST))
}

pub(super) fn few_keys(workloads: Workloads<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) {
    // Registers get more, because the search for a linearization grows exponentially with the clients of one key.
    let keys = dice.pick("saturated.keys", &[(1, 1), (3, 3), (5, 2)]).unwrap_or(1);
    workloads.adjust(&mut plan.workload, &["register"], &json!({ "keys": (plan.workers / 6).max(keys) }));
    workloads.adjust(&mut plan.workload, &["append", "wr"], &json!({ "keys": keys.max(3) }));
    workloads.adjust(&mut plan.workload, &["set", "counter", "queue"], &json!({ "keys": keys }));
    // A run goes on until enough watches have ended. Watchers that pause would keep the writers at this rate for seconds.
    workloads.adjust(&mut plan.workload, &["watch"], &json!({ "stall": "0s" }));
}

/// Stalls are short, because the other clients soon wait for the stalled thread's locks.
pub(super) fn preempt(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    if faults.has("threads") {
        let mut options = json!({ "targets": ["all"], "stall": dice.pick("saturated.stall", &[("20ms", 2), ("100ms", 1)])? });
        if dice.chance("saturated.only_preempt", 0.5) {
            options["modes"] = json!(["preempt"]);
        }
        plan.schedule.push(rounds(
            step("threads", options, Duration::ZERO, share(plan.time_limit, 0.34)),
            plan.time_limit,
        ));
    }
    Some(())
}
