//! Keeps runs that reached new coverage and mutates their schedules.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_engine::seed::{Rng, Seed};

use super::coverage::Coverage;

/// The random stream reserved for mutations.
const STREAM: u64 = u64::MAX - 1;
/// The maximum number of mutations per corpus entry.
const MAX_MUTATIONS: usize = 12;
/// The maximum shift of a step, in milliseconds.
const MAX_SHIFT_MILLIS: u64 = 1000;

/// A run that reached new coverage, with its faults as a fixed schedule.
#[derive(Debug)]
struct Entry {
    plan: RunPlan,
    /// Mutations still to try.
    left: usize,
}

/// Runs that are worth mutating.
#[derive(Debug, Default)]
pub(super) struct Corpus {
    coverage: Coverage,
    entries: Vec<Entry>,
}

impl Corpus {
    /// Adds a finished run if its coverage has new features.
    pub fn add(&mut self, features: &BTreeSet<u64>, plan: RunPlan) {
        let left = self.coverage.add(features).min(MAX_MUTATIONS);
        if left > 0 && !plan.schedule.is_empty() {
            self.entries.push(Entry { plan, left });
        }
    }

    /// Mutates the newest entry. Returns the plan and the entry's seed, or `None` if the corpus is empty.
    pub fn next(&mut self) -> Option<(RunPlan, u64)> {
        let entry = self.entries.last_mut()?;
        entry.left -= 1;
        let parent = entry.plan.seed;
        // A random seed avoids the sequential ones; 53 bits fit every JSON reader.
        let seed = Seed(parent).fault(STREAM - 1 - entry.left as u64).next() >> 11;
        let plan = mutate(&entry.plan, seed);
        if entry.left == 0 {
            self.entries.pop();
        }
        Some((plan, parent))
    }
}

/// Changes the seed and usually one fault, which is moved, resized, removed or duplicated.
fn mutate(plan: &RunPlan, seed: u64) -> RunPlan {
    let mut rng = Seed(seed).fault(STREAM);
    let mut schedule = plan.schedule.clone();
    let place = rng.index(schedule.len());
    match rng.below(6) {
        0 => {}
        1 if schedule.len() > 1 => drop(schedule.remove(place)),
        2 => {
            let step = moved(&schedule[place], &mut rng);
            schedule.push(step);
        }
        3 => schedule[place].lasts = schedule[place].lasts.mul_f64(rng.log_uniform(0.25, 4.0)),
        _ => schedule[place] = moved(&schedule[place], &mut rng),
    }
    schedule.sort_by_key(|step| step.at);
    let name = format!("{}-seed{seed}", plan.combination);
    RunPlan { name, seed, schedule, ..plan.clone() }
}

fn moved(step: &StepPlan, rng: &mut Rng) -> StepPlan {
    let at = step.at.unwrap_or_default() + Duration::from_millis(rng.below(2 * MAX_SHIFT_MILLIS));
    StepPlan { at: Some(at.saturating_sub(Duration::from_millis(MAX_SHIFT_MILLIS))), ..step.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_campaign::Registry;
    use squall_campaign::campaign::Campaign;

    const TWO: &str =
        "faults: [none]\nschedule: [{at: 3s, fault: kill, for: 1s}, {at: 5s, fault: pause, for: 1s}]\n";

    #[test]
    fn runs_with_new_coverage_are_mutated() {
        let plan = Campaign::parse("c", TWO).unwrap().resolve(&Registry::default()).unwrap().remove(0);
        let mut corpus = Corpus::default();
        corpus.add(&(0..3).collect(), RunPlan { seed: 7, ..plan.clone() });
        corpus.add(&(1..3).collect(), RunPlan { seed: 8, ..plan.clone() });
        corpus.add(&(0..100).collect(), RunPlan { seed: 9, ..plan.clone() });
        let followed: Vec<_> = std::iter::from_fn(|| corpus.next()).collect();
        let parent: Vec<u64> = followed.iter().map(|(_, parent)| *parent).collect();
        assert_eq!(parent, [vec![9; MAX_MUTATIONS], vec![7; 3]].concat());
        let seeds: BTreeSet<u64> = followed.iter().map(|(plan, _)| plan.seed).collect();
        assert_eq!(seeds.len(), parent.len(), "each has a seed of its own");
        assert!(followed.iter().any(|(new, _)| new.schedule != plan.schedule));
        assert!(followed.iter().all(|(new, _)| new.name.ends_with(&format!("seed{}", new.seed))));
    }
}
