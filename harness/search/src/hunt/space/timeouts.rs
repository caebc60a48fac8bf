//! The scenario in which an answer comes just before or just after the programs have stopped waiting for it.

use std::time::Duration;

use serde_json::json;
use squall_campaign::campaign::RunPlan;

use super::dice::Dice;
use super::faults::Faults;
use super::request::TIMEOUT;
use super::steps::{share, step};

pub(super) const WAYS: [(&str, u32); 4] =
    [("delay", 5), ("pause", 4), ("failpoint-stall", 1), ("slow-disk", 1)];
/// Common timeouts in milliseconds, for programs whose own are not known.
const USUAL: [(u64, u32); 5] = [(100, 1), (500, 2), (1000, 3), (2000, 1), (5000, 1)];
/// The lengths of consecutive faults, in timeouts. Many programs give up only after two or three periods.
const FACTORS: [f64; 5] = [1.1, 0.95, 1.5, 1.02, 3.2];
/// The time between two faults is one timeout, within these bounds.
const REST: (Duration, Duration) = (Duration::from_millis(400), Duration::from_secs(3));
const FAULTS_MAX: usize = 40;

pub(super) fn suit(faults: &Faults<'_>) -> bool {
    WAYS.iter().any(|(name, _)| faults.allows(name))
}

/// The timeout that the run is about.
pub(super) fn timeout(dice: &mut Dice<'_>) -> Option<Duration> {
    dice.given(TIMEOUT).or_else(|| dice.pick(TIMEOUT, &USUAL)).map(Duration::from_millis)
}

pub(super) fn schedule(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let (way, timeout) = (dice.pick("timeouts.by", &faults.allowed_among(WAYS))?, timeout(dice)?);
    let targets = ["one", if faults.scope.knows_leader() { "leader" } else { "one" }, "all"];
    let (rest, millis) = (timeout.clamp(REST.0, REST.1), |time: Duration| format!("{}ms", time.as_millis()));
    let mut at = share(rest, 0.5);
    for factor in FACTORS.into_iter().cycle().take(FAULTS_MAX) {
        let late = share(timeout, factor);
        let jitter = millis(share(timeout, 0.05));
        let (mut options, lasts) = match way {
            "delay" => (json!({ "mean": millis(late), "jitter": jitter, "clients": true }), late.max(REST.0)),
            "slow-disk" => (json!({ "delay": millis(late), "jitter": jitter }), late),
            "failpoint-stall" => (json!({ "stall": millis(late * 8), "every": "50ms" }), late + REST.0),
            _ => (json!({}), late),
        };
        if at + lasts > plan.time_limit {
            continue;
        }
        options["targets"] = json!(targets);
        plan.schedule.push(step(way, options, at, lasts));
        at += lasts + rest;
    }
    (!plan.schedule.is_empty()).then_some(())
}
