//! Counts the pairs of settings that runs have had, so that a hunt can prefer those that it has not tried together.
//!
//! Most bugs need several settings at once, such as a watch and a compaction. Faults are left out of the count: more of them
//! in one run hide each other's bugs.

use std::collections::BTreeMap;

use super::space::{Choices, DEFAULT, Scenario};

/// The number of runs with each pair.
#[derive(Debug, Default)]
pub(super) struct Pairs(BTreeMap<(String, String), u32>);

/// Whether a run has options or maintenance tasks. Without them, its scenario already decides its only pair.
pub(super) fn has_settings(choices: &Choices) -> bool {
    choices.keys().any(|name| ["target.", "workload.", "maintenance"].iter().any(|it| name.starts_with(it)))
}

/// The scenario, the parts of the workload, the maintenance tasks, and the options that are not left at their default.
fn settings(choices: &Choices) -> Vec<String> {
    let setting = |(name, value): (&String, &String)| match name.split_once('.') {
        Some(("target" | "workload", _)) => (value != DEFAULT).then(|| format!("{name}={value}")),
        Some(("maintenance", task)) => task.strip_suffix(".every").map(|task| format!("task={task}")),
        Some(("with", part)) => (value == "true").then(|| part.to_owned()),
        None if ["workload", "workload2", "workload3"].contains(&&**name) => Some(value.clone()),
        None if name == Scenario::CHOICE => Some(format!("{name}={value}")),
        _ => None,
    };
    let mut all = Vec::from_iter(choices.iter().filter_map(setting));
    all.sort();
    all
}

fn pairs(choices: &Choices) -> Vec<(String, String)> {
    let all = settings(choices);
    all.iter().enumerate().flat_map(|(at, a)| all[..at].iter().map(|b| (a.clone(), b.clone()))).collect()
}

impl Pairs {
    pub fn add(&mut self, choices: &Choices) {
        pairs(choices).into_iter().for_each(|pair| *self.0.entry(pair).or_default() += 1);
    }

    /// What a run would add: 1 for each new pair, a half for each that has come once, and so on.
    pub fn novelty(&self, choices: &Choices) -> f64 {
        pairs(choices).iter().map(|pair| 1.0 / f64::from(1 + self.0.get(pair).unwrap_or(&0))).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hunt::guide::tests::blind;

    #[test]
    fn a_pair_counts_whatever_the_place_of_its_workload_and_less_each_time() {
        let run = |place: &str| -> Choices {
            [
                (place, "watch"),
                ("maintenance.compact.every", "1s"),
                ("target.batch", DEFAULT),
                ("fault1", "kill"),
            ]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into()
        };
        let mut pairs = Pairs::default();
        assert_eq!(pairs.novelty(&run("workload")), 1.0);
        pairs.add(&run("workload"));
        assert_eq!(pairs.novelty(&run("workload2")), 0.5);
    }

    #[tokio::test]
    async fn the_first_runs_of_a_hunt_have_more_pairs_than_as_many_plain_seeds() {
        let count = async |is_guided| {
            let mut sum = 0;
            for first in [1, 1000, 2000] {
                let mut pairs = Pairs::default();
                blind(is_guided, first, 15).await.iter().for_each(|pick| pairs.add(&pick.recipe.choices));
                sum += pairs.0.len();
            }
            sum
        };
        let (guided, plain) = (count(true).await, count(false).await);
        assert!(4 * guided > 5 * plain, "{guided} and {plain}");
    }
}
