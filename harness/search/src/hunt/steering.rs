//! Steers a hunt away from settings whose runs are wasted: they repeat a finding, break, or have no verdict.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use squall_campaign::campaign::RunPlan;

use super::space::{Choices, is_requested};

/// The highest probability of skipping a run. Another bug may need the same settings as one that was found.
const SKIP_MAX: f64 = 0.85;
/// The weight, in runs, of the assumption that a setting is no worse than the average.
const PRIOR_RUNS: f64 = 3.0;

/// The number of runs, and of wasted runs, overall and for each setting.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Steering {
    all: (u64, f64),
    settings: BTreeMap<String, (u64, f64)>,
}

/// The settings of a run that steering tells apart. Faults are paired with the workload, because most findings need both.
pub(super) fn settings(plan: &RunPlan, choices: &Choices) -> Vec<String> {
    let drawn =
        choices.iter().filter(|(name, _)| !is_requested(name)).map(|(name, value)| format!("{name}={value}"));
    let pairs = plan.faults.iter().map(|fault| format!("{} under {}", plan.workload.name, fault.name));
    let mut all: Vec<String> = drawn.chain(pairs).collect();
    all.push(format!("{} on {} nodes of {}", plan.workload.name, plan.nodes, plan.target.name));
    all.sort();
    all.dedup();
    all
}

impl Steering {
    /// Counts a run of which this share was `wasted`.
    pub fn add(&mut self, settings: Vec<String>, wasted: f64) {
        let count = |(runs, waste): &mut (u64, f64)| (*runs, *waste) = (*runs + 1, *waste + wasted);
        count(&mut self.all);
        settings.into_iter().for_each(|setting| count(self.settings.entry(setting).or_default()));
    }

    /// The probability with which a run with these settings should be skipped.
    pub fn skip_chance(&self, settings: &[String]) -> f64 {
        let usual = self.all.1 / (self.all.0 + 1) as f64;
        let excess = |&(runs, wasted): &(u64, f64)| {
            let rate = (wasted + usual * PRIOR_RUNS) / (runs as f64 + PRIOR_RUNS);
            (rate - usual) / (1.0 - usual)
        };
        settings.iter().filter_map(|s| self.settings.get(s)).map(excess).fold(0.0, f64::max).min(SKIP_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_that_waste_more_than_others_are_skipped_and_never_always() {
        let of = |workload: &str| vec![workload.to_owned(), "nodes=3".to_owned()];
        let mut steering = Steering::default();
        for _ in 0..100 {
            steering.add(of("watch"), 1.0);
            steering.add(of("register"), 0.0);
        }
        assert_eq!(steering.skip_chance(&of("watch")), SKIP_MAX);
        assert!(steering.skip_chance(&of("register")) < 0.01 && steering.skip_chance(&of("lock")) < 0.01);
    }
}
