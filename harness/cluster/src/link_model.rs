//! Converts a [`LinkPolicy`] to the form that the link model uses.

use std::time::Duration;

use squall_link::{Policy, Shape};

use crate::{DelayShape, LinkPolicy, Loss};

impl From<&LinkPolicy> for Policy {
    fn from(policy: &LinkPolicy) -> Policy {
        let nanos = |time: Duration| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        Policy {
            down: policy.down,
            reset: policy.reset,
            half_open: policy.half_open,
            undetected: policy.corrupt_undetected,
            shape: match policy.delay.map(|delay| delay.shape).unwrap_or_default() {
                DelayShape::Uniform => Shape::Uniform,
                DelayShape::Normal => Shape::Normal,
                DelayShape::Pareto => Shape::Pareto,
            },
            delay: policy.delay.map_or([0; 2], |delay| [delay.mean, delay.jitter].map(nanos)),
            loss: gilbert(policy.loss.unwrap_or_default()).map(per_million),
            duplicate: per_million(policy.duplicate),
            reorder: per_million(policy.reorder),
            corrupt: per_million(policy.corrupt),
            rate: policy.rate_bytes.unwrap_or(0),
        }
    }
}

/// Rounds a probability. A positive one stays positive, so that rounding never turns a fault off.
fn per_million(share: f64) -> u32 {
    ((share * 1e6).round() as u32).max(u32::from(share > 0.0))
}

/// The probabilities that a burst of losses starts and that it continues (Gilbert 1960).
fn gilbert(Loss { share, burst }: Loss) -> [f64; 2] {
    if burst <= 1.0 {
        return [share; 2];
    }
    let starts = share / (burst * (1.0 - share));
    // At least one packet passes between two bursts, so a high share needs longer bursts than requested.
    if starts > 1.0 { [1.0, 2.0 - 1.0 / share] } else { [starts, 1.0 - 1.0 / burst] }
}
