//! Swarm mode: each run's seed picks a subset of its faults and their timing (Groce and others, "Swarm testing", ISSTA
//! 2012). Enabling all faults at once can hide bugs that a small subset finds.

use std::time::Duration;

use squall_engine::seed::{Rng, Seed};

use super::{RunPlan, Timing};

/// The random stream for swarm mode. Its number is too high to collide with the stream of a fault.
const STREAM: u64 = u64::MAX;
/// The maximum factor by which the on and off times are scaled up or down.
const INTENSITY: f64 = 4.0;

/// Keeps a random part of a run's faults, at least one, and scales its timing at random; both follow from its seed.
pub fn drawn(mut plan: RunPlan) -> RunPlan {
    let mut rng = Seed(plan.seed).fault(STREAM);
    if !plan.faults.is_empty() {
        let sure = rng.index(plan.faults.len());
        let mut place = 0;
        plan.faults.retain(|_| {
            let kept = rng.chance(0.5) || place == sure;
            place += 1;
            kept
        });
    }
    let Timing { on, off, min, max } = plan.timing;
    let scaled = |time: Duration, rng: &mut Rng| {
        time.mul_f64(rng.log_uniform(1.0 / INTENSITY, INTENSITY)).clamp(min.min(max), max)
    };
    plan.timing = Timing { on: scaled(on, &mut rng), off: scaled(off, &mut rng), min, max };
    plan
}
