//! Chooses the next seed of a hunt: it tries each kind of fault early, and skips settings that waste their runs.

use std::collections::VecDeque;
use std::path::PathBuf;

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_engine::seed::{Rng, Seed};

use super::recipe::Recipe;
use super::record::State;
use super::space::Space;
use super::steering::settings;

/// The number of candidates in a row that may be skipped.
const SKIPS_MAX: usize = 30;
/// Among the first runs, every third is the one of the next seeds that has the most untried kinds of fault.
const EARLY_RUNS: u64 = 60;
const EARLY_EVERY: u64 = 3;
const LOOK_AHEAD: usize = 24;
/// A shared start hides the bugs of all other starts. So the first runs have their own, and then some of the rest.
const OWN_STARTS: u64 = 16;
const OWN_START_EVERY: u64 = 8;

/// A run that is about to start.
#[derive(Clone, Debug)]
pub(super) struct Pick {
    pub recipe: Recipe,
    pub plan: RunPlan,
    /// How it was chosen: `seed`, or `retry` for the example of an earlier finding.
    pub strategy: &'static str,
}

impl Pick {
    pub fn is_fresh(&self) -> bool {
        self.strategy == "seed"
    }

    /// The name of the run's folder. Branches share their plan's name, which is an input of the simulation.
    pub fn folder(&self) -> String {
        match self.recipe.id == self.recipe.seed {
            true => self.plan.name.clone(),
            false => format!("{}-branch{}", self.plan.name, self.recipe.id),
        }
    }
}

pub(super) struct Guide<'a> {
    registry: &'a Registry,
    space: &'a Space<'a>,
    guided: bool,
    can_branch: bool,
    /// The next seed to consider.
    seed: u64,
    /// Later seeds that were picked out of turn.
    taken: Vec<u64>,
    picks: u64,
    rng: Rng,
    /// The runs that showed the findings of earlier hunts. They go first.
    retries: VecDeque<Recipe>,
}

impl<'a> Guide<'a> {
    pub fn new(
        registry: &'a Registry,
        space: &'a Space<'a>,
        state: &State,
        (guided, can_branch): (bool, bool),
        first_seed: u64,
        retries: Vec<Recipe>,
    ) -> Guide<'a> {
        let seed = state.seeds.first_free(first_seed);
        let rng = Seed(seed).key(state.lines, u64::MAX);
        Guide {
            registry,
            space,
            guided,
            can_branch,
            seed,
            taken: Vec::new(),
            picks: state.lines,
            rng,
            retries: retries.into(),
        }
    }

    pub fn next(&mut self, state: &mut State) -> Pick {
        while let Some(recipe) = self.retries.pop_front() {
            if let Some(pick) = self.retry(recipe) {
                return pick;
            }
        }
        self.picks += 1;
        let is_early = self.guided && self.picks <= EARLY_RUNS && self.picks.is_multiple_of(EARLY_EVERY);
        let pick = is_early
            .then(|| self.with_untried_faults(state))
            .flatten()
            .unwrap_or_else(|| self.in_turn(state));
        state.effects.begin(&pick.plan);
        pick
    }

    fn in_turn(&mut self, state: &mut State) -> Pick {
        let mut skips = 0;
        loop {
            let pick = self.fresh(self.seed, state);
            self.seed = pick.recipe.seed.wrapping_add(1);
            let chance = state.steering.skip_chance(&settings(&pick.plan, &pick.recipe.choices));
            let is_inert = state.effects.has_inert(&pick.plan, &self.space.asked);
            if !self.guided || skips == SKIPS_MAX || !(is_inert || self.rng.chance(chance)) {
                return pick;
            }
            state.seeds.insert(pick.recipe.seed);
            skips += 1;
        }
    }

    fn with_untried_faults(&mut self, state: &State) -> Option<Pick> {
        let after = |pick: &Pick| Some(self.fresh(pick.recipe.seed.wrapping_add(1), state));
        let next = std::iter::successors(Some(self.fresh(self.seed, state)), after).take(LOOK_AHEAD);
        let untried = |pick: &Pick| state.effects.untried(&pick.plan);
        let best =
            next.filter(|pick| untried(pick) > 0).min_by_key(|pick| std::cmp::Reverse(untried(pick)))?;
        self.taken.push(best.recipe.seed);
        Some(best)
    }

    /// The run of the first seed from `seed` on that no other run has had.
    fn fresh(&self, mut seed: u64, state: &State) -> Pick {
        while self.taken.contains(&state.seeds.first_free(seed)) {
            seed = state.seeds.first_free(seed).wrapping_add(1);
        }
        let mut recipe = Recipe::fresh(state.seeds.first_free(seed));
        if self.picks <= OWN_STARTS || self.picks.is_multiple_of(OWN_START_EVERY) {
            recipe.start = Some(recipe.seed);
        }
        if self.guided {
            recipe.sites = state.sites.weights(&state.spoilers);
        }
        let plan = recipe.build(self.space, false);
        Pick { recipe, plan, strategy: "seed" }
    }

    /// Builds a recipe, unless the run would be refused.
    fn retry(&self, mut recipe: Recipe) -> Option<Pick> {
        let plan = recipe.build(self.space, self.can_branch);
        squall_engine::run::check(&plan.spec(self.registry, PathBuf::new()).ok()?).ok()?;
        plan.check_feasible(self.registry).ok()?;
        Some(Pick { recipe, plan, strategy: "retry" })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use squall_campaign::campaign::Campaign;

    use super::*;
    use crate::Fixed;
    use crate::hunt::effects::planned;

    /// The seeds of the first 24 runs of a blind hunt of Raft KV, and the number of their kinds of fault.
    async fn picks(guided: bool, first: u64) -> (Vec<u64>, usize) {
        let registry = Registry::default();
        let campaign = Campaign { provider: "simulated".parse().unwrap(), ..Campaign::to_hunt() };
        let space = Space::prepare(&registry, campaign, &Fixed::default()).await.unwrap();
        let mut state = State::default();
        let mut guide = Guide::new(&registry, &space, &state, (guided, true), first, Vec::new());
        let picks: Vec<Pick> = (0..24).map(|_| guide.next(&mut state)).collect();
        let kinds: BTreeSet<_> =
            picks.iter().flat_map(|pick| planned(&pick.plan)).map(|fault| &fault.name).collect();
        (picks.iter().map(|pick| pick.plan.seed).collect(), kinds.len())
    }

    #[tokio::test]
    async fn guidance_tries_more_kinds_of_fault_early_and_no_seed_twice() {
        // One hunt's gain depends on what its plain seeds happen to draw.
        let (firsts, mut gains) = ([100, 200, 300, 400], Vec::new());
        for first in firsts {
            let ((guided, more), (plain, fewer)) = (picks(true, first).await, picks(false, first).await);
            assert_eq!(plain, Vec::from_iter(first..first + 24));
            assert_eq!(BTreeSet::from_iter(&guided).len(), guided.len());
            gains.push(more as i64 - fewer as i64);
        }
        assert!(gains.iter().sum::<i64>() >= 3 * firsts.len() as i64, "{gains:?}");
    }
}
