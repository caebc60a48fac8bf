//! Divides a hunt's runs between fresh seeds and variations of the corpus, by what each has yielded lately.
//!
//! Fresh seeds reach far more new behaviour at first, so variations have to earn their share.

use serde::{Deserialize, Serialize};

/// The bounds of the share of variations.
const SHARE: (f64, f64) = (0.1, 0.6);
/// The weight of the latest run in a moving average.
const LATEST: f64 = 0.1;
/// The reward for a first finding. Twenty new features earn about as much.
const FINDING: f64 = 3.0;
/// Added to both averages, so that the share tends to a half when neither kind yields anything.
const FLOOR: f64 = 0.05;

/// Moving averages of the reward per run.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Balance {
    fresh: f64,
    varied: f64,
}

impl Balance {
    /// Counts a run that was the first to reach this many features and findings.
    pub fn add(&mut self, is_fresh: bool, features: u64, findings: u64) {
        let average = if is_fresh { &mut self.fresh } else { &mut self.varied };
        *average += LATEST * ((features as f64).ln_1p() + FINDING * findings as f64 - *average);
    }

    /// The probability that the next run is a variation.
    pub fn share(&self) -> f64 {
        // Squares favour the better kind more than in proportion.
        let (fresh, varied) = ((self.fresh + FLOOR).powi(2), (self.varied + FLOOR).powi(2));
        (varied / (fresh + varied)).clamp(SHARE.0, SHARE.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variations_get_more_runs_only_when_fresh_seeds_stop_yielding() {
        let mut balance = Balance::default();
        let mut share_after = |fresh, varied| {
            for _ in 0..50 {
                balance.add(true, fresh, 0);
                balance.add(false, varied, 0);
            }
            balance.share()
        };
        assert_eq!((share_after(20, 1), share_after(0, 1)), SHARE);
    }
}
