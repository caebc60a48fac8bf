//! Chooses the next run of a hunt: a fresh seed, or a variation of a run with rare features.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;
use squall_campaign::Registry;
use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_engine::seed::{Rng, Seed};

use super::corpus::Entry;
use super::features::Moment;
use super::recipe::{Recipe, addable};
use super::record::State;
use super::space::Space;
use super::steering::settings;

/// The runs before the corpus is used. Until then every feature is rare.
const WARM_UP_RUNS: u64 = 8;

/// The number of candidates in a row that may be skipped.
const SKIPS_MAX: usize = 30;
/// The number of added faults, and of branches, that a recipe keeps.
const EDITS_MAX: usize = 3;

/// A run that is about to start.
#[derive(Clone, Debug)]
pub(super) struct Pick {
    pub recipe: Recipe,
    pub plan: RunPlan,
    /// How it was chosen: `seed`, `retry`, `sibling`, `trigger` or `branch`.
    pub strategy: &'static str,
    /// The id of the run that it varies.
    pub like: Option<u64>,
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
    /// The next fresh seed to consider.
    seed: u64,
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
        // Depends on the progress so far, so that a resumed hunt does not repeat its variations.
        let rng = Seed(seed).key(state.lines, u64::MAX);
        Guide { registry, space, guided, can_branch, seed, rng, retries: retries.into() }
    }

    pub fn next(&mut self, state: &mut State) -> Pick {
        while let Some(recipe) = self.retries.pop_front() {
            if let Some(pick) = self.checked(recipe, "retry", None) {
                return pick;
            }
        }
        let vary =
            self.guided && state.corpus.runs() >= WARM_UP_RUNS && self.rng.chance(state.balance.share());
        let mut skips = 0;
        loop {
            // Every run of the corpus may have a fault that has proved inert since.
            let varied = if vary && skips < SKIPS_MAX / 2 { self.variation(state) } else { None };
            let pick = varied.unwrap_or_else(|| self.fresh(state));
            let chance = state.steering.skip_chance(&settings(&pick.plan, &pick.recipe.choices));
            let is_inert = state.effects.has_inert(&pick.plan, &self.space.asked);
            if !self.guided || skips == SKIPS_MAX || !(is_inert || self.rng.chance(chance)) {
                return pick;
            }
            if pick.is_fresh() {
                state.seeds.insert(pick.recipe.seed);
            }
            skips += 1;
        }
    }

    fn fresh(&mut self, state: &State) -> Pick {
        let mut recipe = Recipe::fresh(state.seeds.first_free(self.seed));
        self.seed = recipe.seed.wrapping_add(1);
        if self.guided {
            recipe.sites = state.sites.weights(&state.spoilers);
        }
        let plan = recipe.build(self.space, false);
        Pick { recipe, plan, strategy: "seed", like: None }
    }

    fn variation(&mut self, state: &mut State) -> Option<Pick> {
        let (entry, moment) = state.corpus.pick(&mut self.rng)?;
        // A random id avoids the sequential seeds; 53 bits fit every JSON reader.
        let id = self.rng.next() >> 11;
        let plan = entry.recipe.clone().build(self.space, false);
        let sibling = Recipe {
            id,
            seed: id,
            start: Recipe::fresh(self.seed).start,
            branches: Vec::new(),
            sites: state.sites.weights(&state.spoilers),
            ..entry.recipe.clone()
        };
        let edited = match moment.filter(|_| self.rng.chance(0.7)) {
            Some(Moment::Log(text)) => self.triggered(sibling.clone(), &plan, &text).map(|r| (r, "trigger")),
            Some(Moment::At(millis)) => self.branch(&entry, &plan, millis, id).map(|r| (r, "branch")),
            None => None,
        };
        let (recipe, strategy) = edited.unwrap_or_else(|| (self.redrawn(sibling), "sibling"));
        self.checked(recipe, strategy, Some(entry.recipe.id))
    }

    /// Draws about a fifth of the settings again.
    fn redrawn(&mut self, mut recipe: Recipe) -> Recipe {
        if !recipe.choices.is_empty() {
            recipe.choices.retain(|_, _| self.rng.chance(0.8));
            recipe.draw = recipe.seed;
        }
        recipe
    }

    /// Injects a fault whenever a node logs `text`, usually into that node.
    fn triggered(&mut self, mut recipe: Recipe, plan: &RunPlan, text: &str) -> Option<Recipe> {
        let delay = if self.rng.chance(0.5) { 0 } else { self.rng.log_uniform(2.0, 300.0) as u64 };
        let on = self.rng.chance(0.75).then_some("writer");
        let when = json!({"after": {"log": text, "delay": format!("{delay}ms")}, "times": 4, "on": on});
        recipe.steps.push(self.step(plan, when)?);
        keep_last(&mut recipe.steps);
        Some(recipe)
    }

    /// Repeats the entry's run up to a moment, and continues with another seed and usually one more fault.
    fn branch(&mut self, entry: &Entry, plan: &RunPlan, millis: u64, id: u64) -> Option<Recipe> {
        let since_main = millis.checked_sub(entry.main_millis).filter(|_| self.can_branch)?;
        let mut recipe = Recipe { id, ..entry.recipe.clone() };
        recipe.branches.retain(|(at, _)| *at < millis);
        if u128::from(since_main) >= plan.time_limit.as_millis() || recipe.branches.len() >= EDITS_MAX {
            return None;
        }
        recipe.branches.push((millis, id));
        if recipe.steps.len() < EDITS_MAX && self.rng.chance(0.8) {
            let at = since_main + self.rng.log_uniform(1.0, 500.0) as u64;
            recipe.steps.extend(self.step(plan, json!({"at": format!("{at}ms")})));
        }
        Some(recipe)
    }

    /// Completes a step that has only its start with one of the plan's faults and a duration.
    fn step(&mut self, plan: &RunPlan, mut step: serde_json::Value) -> Option<StepPlan> {
        let faults = Some(addable(plan)).filter(|faults| !faults.is_empty())?;
        step["faults"] = json!([faults[self.rng.index(faults.len())]]);
        step["for"] = "1s".into();
        let longest = plan.timing.max.min(Duration::from_secs(3)).as_secs_f64() * 1000.0;
        let lasts = Duration::from_millis(self.rng.log_uniform(longest.min(20.0), longest).ceil() as u64);
        Some(StepPlan { lasts, ..serde_json::from_value(step).ok()? })
    }

    /// Builds a recipe, unless the run would be refused.
    fn checked(&self, mut recipe: Recipe, strategy: &'static str, like: Option<u64>) -> Option<Pick> {
        let plan = recipe.build(self.space, self.can_branch);
        squall_engine::run::check(&plan.spec(self.registry, PathBuf::new()).ok()?).ok()?;
        plan.check_feasible(self.registry).ok()?;
        Some(Pick { recipe, plan, strategy, like })
    }
}

fn keep_last(steps: &mut Vec<StepPlan>) {
    steps.drain(..steps.len().saturating_sub(EDITS_MAX));
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use squall_campaign::campaign::Campaign;

    use super::*;
    use crate::Fixed;
    use crate::hunt::features::Features;

    /// 200 picks from a corpus whose runs have a rare log line and a rare moment.
    async fn picks(faults: &str, guided: bool) -> Vec<Pick> {
        let (registry, text) = (Registry::default(), format!("provider: simulated\nfaults: [[{faults}]]\n"));
        let campaign = Campaign::parse("c", &text).unwrap();
        let space = Space::prepare(&registry, campaign, &Fixed::everything()).await.unwrap();
        let mut state = State::default();
        for seed in 0..WARM_UP_RUNS {
            let moments = [Moment::At(3000), Moment::Log("installed a snapshot".into())];
            let seen = (2 * seed..).zip(moments.map(Some)).collect();
            state.corpus.add(
                Features { seen, main_millis: 1000, scores: Vec::new() },
                1.0,
                Some(&Recipe::fresh(seed)),
            );
        }
        let mut guide = Guide::new(&registry, &space, &state, (guided, true), 100, Vec::new());
        (0..200).map(|_| guide.next(&mut state)).collect()
    }

    #[tokio::test]
    async fn variations_add_only_faults_that_the_user_allows_on_any_nodes() {
        let picks = picks("pause, {kill: {targets: [one]}}, clock", true).await;
        let strategies: BTreeSet<_> = picks.iter().map(|pick| pick.strategy).collect();
        assert_eq!(strategies, ["branch", "seed", "sibling", "trigger"].into());
        let steps = picks.iter().flat_map(|pick| &pick.plan.schedule);
        let added: BTreeSet<_> = steps.map(|step| &*step.faults[0].name).collect();
        assert_eq!(added, ["pause"].into());
        assert_eq!(picks.iter().map(Pick::folder).collect::<BTreeSet<_>>().len(), picks.len());
        for branch in picks.iter().filter(|pick| pick.strategy == "branch") {
            assert_eq!(Some(branch.plan.seed), branch.like);
            assert!(branch.plan.schedule.iter().all(|step| step.at > Some(Duration::from_secs(2))));
        }
    }

    #[tokio::test]
    async fn without_guidance_seeds_are_consecutive() {
        let seeds: Vec<_> = picks("pause", false).await.iter().map(|pick| pick.plan.seed).collect();
        assert_eq!(seeds, (100..300).collect::<Vec<_>>());
    }
}
