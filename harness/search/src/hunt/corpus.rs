//! Runs that resemble one that got somewhere new.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_engine::seed::{Rng, Seed};

use super::coverage::Reached;

/// The stream of random numbers that nothing else draws from.
const STREAM: u64 = u64::MAX - 1;
/// So many runs resemble one that got somewhere new, at most.
const MOST: usize = 12;
/// Steps are moved by this much at most.
const FAR: u64 = 1000;

/// A run that got somewhere new: its faults are a schedule.
#[derive(Debug)]
struct Lead {
    plan: RunPlan,
    /// How many runs are still to resemble it.
    left: usize,
}

/// Runs that are worth to be varied.
#[derive(Debug, Default)]
pub(super) struct Leads {
    reached: Reached,
    leads: Vec<Lead>,
}

impl Leads {
    /// A run has ended: what it has reached, and its plan with the faults that it had.
    pub fn add(&mut self, places: &BTreeSet<u64>, plan: RunPlan) {
        let left = self.reached.add(places).min(MOST);
        if left > 0 && !plan.schedule.is_empty() {
            self.leads.push(Lead { plan, left });
        }
    }

    /// A run that resembles one of them, the latest first, and that one's seed. None if there is nothing to follow.
    pub fn next(&mut self) -> Option<(RunPlan, u64)> {
        let lead = self.leads.last_mut()?;
        lead.left -= 1;
        let like = lead.plan.seed;
        // Far from those that are counted up, and short enough for every JSON reader.
        let seed = Seed(like).fault(STREAM - 1 - lead.left as u64).next() >> 11;
        let plan = varied(&lead.plan, seed);
        if lead.left == 0 {
            self.leads.pop();
        }
        Some((plan, like))
    }
}

/// Another seed and, mostly, one fault that is different: elsewhere in time, longer, shorter, gone, or there once more.
fn varied(plan: &RunPlan, seed: u64) -> RunPlan {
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
    let at = step.at.unwrap_or_default() + Duration::from_millis(rng.below(2 * FAR));
    StepPlan { at: Some(at.saturating_sub(Duration::from_millis(FAR))), ..step.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_campaign::Registry;
    use squall_campaign::campaign::Campaign;

    const TWO: &str =
        "faults: [none]\nschedule: [{at: 3s, fault: kill, for: 1s}, {at: 5s, fault: pause, for: 1s}]\n";

    #[test]
    fn who_gets_somewhere_new_is_followed_for_a_while() {
        let plan = Campaign::parse("c", TWO).unwrap().resolve(&Registry::default()).unwrap().remove(0);
        let mut leads = Leads::default();
        leads.add(&(0..3).collect(), RunPlan { seed: 7, ..plan.clone() });
        leads.add(&(1..3).collect(), RunPlan { seed: 8, ..plan.clone() });
        leads.add(&(0..100).collect(), RunPlan { seed: 9, ..plan.clone() });
        let followed: Vec<_> = std::iter::from_fn(|| leads.next()).collect();
        let like: Vec<u64> = followed.iter().map(|(_, like)| *like).collect();
        assert_eq!(like, [vec![9; MOST], vec![7; 3]].concat());
        let seeds: BTreeSet<u64> = followed.iter().map(|(plan, _)| plan.seed).collect();
        assert_eq!(seeds.len(), like.len(), "each has a seed of its own");
        assert!(followed.iter().any(|(new, _)| new.schedule != plan.schedule));
        assert!(followed.iter().all(|(new, _)| new.name.ends_with(&format!("seed{}", new.seed))));
    }
}
