//! Builds the steps of a drawn schedule.

use std::time::Duration;

use serde_json::{Map, Value as Json};
use squall_campaign::campaign::{Choice, StepPlan};

pub(super) fn step(fault: &str, options: Json, at: Duration, lasts: Duration) -> StepPlan {
    let faults = vec![Choice { options, ..Choice::named(fault) }];
    StepPlan { at: Some(at), every: None, after: None, faults, lasts, times: 1, plan: Map::new(), on: None }
}

/// Repeats a step without a pause in a run of this length.
pub(super) fn rounds(step: StepPlan, length: Duration) -> StepPlan {
    let lasts = step.lasts.min(length);
    StepPlan { every: Some(lasts), lasts, ..step }
}

/// A share of a time, in whole milliseconds, which a stored plan can represent.
pub(super) fn share(time: Duration, share: f64) -> Duration {
    Duration::from_millis(time.mul_f64(share).as_millis().max(1) as u64)
}
