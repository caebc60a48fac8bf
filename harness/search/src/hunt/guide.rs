//! Chooses the next run of a hunt: the track whose turn it is, and a seed for it that wastes no time.

use std::collections::VecDeque;
use std::path::PathBuf;

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_engine::seed::{Rng, Seed};

use super::behaviour::Behaviour;
use super::coverage::Coverage;
use super::effects::planned;
use super::pairs::{Pairs, has_settings};
use super::recipe::{Recipe, takes_sites};
use super::record::State;
use super::space::{Batch, Scenario, Space, Track};
use super::steering::settings;

/// The number of candidates in a row that may be skipped.
const SKIPS_MAX: usize = 30;
/// Among the first runs, those of the scenario `random` (without scenarios, every third) get the one of the next seeds that
/// has the most untried kinds of fault.
const EARLY_RUNS: u64 = 60;
const EARLY_EVERY: u64 = 3;
const LOOK_AHEAD: usize = 24;
/// Each of the first runs is the one of so many candidates that adds the most [`Pairs`]. Later runs follow the weights, which
/// such a choice overrides.
const EVEN_RUNS: u64 = 200;
const CANDIDATES: usize = 6;
/// A shared start hides the bugs of all other starts. So the first runs have their own unless they are costly, and then
/// some of the rest.
const OWN_STARTS: u64 = 16;
const OWN_START_EVERY: u64 = 8;
const COSTLY_START_EVERY: u64 = 20;
const RUNS_PER_START: u64 = 48;
/// The scenarios that get more time while a new place has not met their fault, and how much more.
const FOR_NEW_PLACES: [(Scenario, &str); 3] = [
    (Scenario::Crashes, "failpoint-kill"),
    (Scenario::Errors, "failpoint-error"),
    (Scenario::Tears, "failpoint-torn-write"),
];
const NEW_PLACES_FACTOR: f64 = 2.5;
const SHARE_OF_TEARS: f64 = 0.35;

/// A run that is about to start.
#[derive(Clone, Debug)]
pub(super) struct Pick {
    pub recipe: Recipe,
    pub plan: RunPlan,
    /// How it was chosen: `seed`, or `retry` for the example of an earlier finding.
    pub strategy: &'static str,
    pub track: Option<Track>,
    /// Whether other runs start their clusters as this one does.
    pub shares_start: bool,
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
    pub space: &'a Space<'a>,
    /// The tracks that have not turned out to be impossible.
    tracks: Vec<Track>,
    first_seed: u64,
    guided: bool,
    can_branch: bool,
    /// The next seed to consider.
    seed: u64,
    /// Seeds that were picked, until their runs have ended.
    taken: Vec<u64>,
    picks: u64,
    rng: Rng,
    pairs: Pairs,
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
            tracks: if guided { space.tracks() } else { Vec::new() },
            first_seed: seed,
            guided,
            can_branch,
            seed,
            taken: Vec::new(),
            picks: state.lines,
            rng,
            pairs: Pairs::default(),
            retries: retries.into(),
        }
    }

    pub fn next(&mut self, state: &mut State, coverage: &Coverage) -> Pick {
        while let Some(recipe) = self.retries.pop_front() {
            if let Some(pick) = self.retry(recipe) {
                return pick;
            }
        }
        self.picks += 1;
        self.seed = self.free(self.seed, state);
        let mut pick = loop {
            let track = self.track(state, coverage);
            match (self.best(track.as_ref(), state), track) {
                (Some(pick), _) => break pick,
                (None, Some(track)) if skip_batch(&track, state) => {}
                (None, track) => track.iter().for_each(|it| self.give_up(it)),
            }
        };
        self.taken.retain(|seed| state.seeds.first_free(*seed) == *seed);
        self.taken.push(pick.recipe.seed);
        if let Some(fault) = planned(&pick.plan).find(|it| self.guided && takes_sites(it)) {
            pick.recipe.sites = state.sites.weights(&state.spoilers, &coverage.factors(&fault.name));
        }
        pick.recipe.add_sites(&mut pick.plan);
        if let Some((batch, track)) = Batch::of(&pick.recipe.choices).zip(pick.track.as_ref()) {
            state.behaviours.entry(track.target).or_default().sweep.count(&batch, false);
        }
        if self.picks <= EVEN_RUNS {
            self.pairs.add(&pick.recipe.choices);
        }
        state.effects.begin(&pick.plan);
        if let Some(track) = &pick.track {
            state.shares.begin(track);
            state.behaviours.get_mut(&track.target).into_iter().for_each(|it| it.begin(track));
        }
        pick
    }

    /// Drops an impossible scenario from its role. A role without replicas has only its disks to keep data, so torn writes get
    /// [`SHARE_OF_TEARS`] of the time of `rotation` there.
    fn give_up(&mut self, gone: &Track) {
        let is_of =
            |it: &Track, scenario| (it.target, &it.role, it.scenario) == (gone.target, &gone.role, scenario);
        let dropped = Vec::from_iter(self.tracks.extract_if(.., |it| is_of(it, gone.scenario)));
        let heirs = self
            .tracks
            .iter_mut()
            .filter(|it| gone.scenario == Scenario::Rotation && is_of(it, Scenario::Tears));
        heirs.zip(dropped).for_each(|(heir, dropped)| heir.weight += dropped.weight * SHARE_OF_TEARS);
    }

    /// The track whose turn it is, among those of the next seed's target.
    fn track(&self, state: &State, coverage: &Coverage) -> Option<Track> {
        let target = self.space.target_of(self.seed);
        let factor = |track: &Track| match FOR_NEW_PLACES.iter().find(|(it, _)| *it == track.scenario) {
            Some((_, fault)) if coverage.has_new_gap(&track.role, fault) => NEW_PLACES_FACTOR,
            _ => state.behaviours.get(&target).map_or(1.0, |it| it.worth(track)),
        };
        let own = self.tracks.iter().filter(|track| track.target == target);
        let is_sweep_due = state.behaviours.get(&target).is_some_and(|it| it.sweep.is_due(self.picks));
        if let Some(sweep) =
            own.clone().find(|it| is_sweep_due && it.scenario == Scenario::Requests && it.is_brief)
        {
            return Some(sweep.clone());
        }
        state.shares.next(&Vec::from_iter(own.map(|track| (track, factor(track))))).cloned()
    }

    /// `None` if the track turns out to be impossible.
    fn best(&mut self, track: Option<&Track>, state: &mut State) -> Option<Pick> {
        let is_due = match track {
            Some(track) => track.scenario == Scenario::Random && (2..=EARLY_RUNS).contains(&self.picks),
            None => self.guided && self.picks <= EARLY_RUNS && self.picks.is_multiple_of(EARLY_EVERY),
        };
        is_due
            .then(|| self.with_untried_faults(track, state))
            .flatten()
            .or_else(|| self.in_turn(track, state))
    }

    fn in_turn(&mut self, track: Option<&Track>, state: &mut State) -> Option<Pick> {
        // Consecutive seeds take the workloads and faults that the user named in turns, so none may be preferred then.
        let is_even = track.is_some() && self.space.cycle() == 1 && self.picks <= EVEN_RUNS;
        let (mut drawn, mut candidates, mut first_kind) = (Vec::new(), 0, None);
        for (tries, seed) in self.seeds(track, state, SKIPS_MAX + 1).into_iter().enumerate() {
            let Some(pick) = self.fresh(seed, track, state) else {
                if drawn.is_empty() && tries >= self.space.cycle() {
                    break;
                }
                continue;
            };
            let kind = is_even.then(|| self.kind(&pick)).flatten();
            let is_candidate = !self.skips(&pick, state) && *first_kind.get_or_insert(kind) == kind;
            let has_rivals = is_even && (candidates > 0 || has_settings(&pick.recipe.choices));
            let novelty =
                is_candidate.then(|| if has_rivals { self.pairs.novelty(&pick.recipe.choices) } else { 0.0 });
            candidates += usize::from(novelty.is_some());
            drawn.push((novelty, pick));
            if candidates == CANDIDATES || candidates > 0 && !has_rivals {
                break;
            }
        }
        // The first of the best, or the last of all if each was skipped.
        let best = drawn.iter().filter_map(|(novelty, _)| *novelty).reduce(f64::max);
        let place = best.and_then(|_| drawn.iter().position(|(novelty, _)| *novelty == best));
        let (_, pick) = drawn.remove(place.or(drawn.len().checked_sub(1))?);
        drawn.iter().for_each(|(_, other)| state.seeds.insert(other.recipe.seed));
        Some(pick)
    }

    /// Whether the run's first workload is the user's own, and whether it checks leases. Only runs of one kind compete, because
    /// these have few options and would lose their share.
    fn kind(&self, pick: &Pick) -> Option<(bool, bool)> {
        let name = pick.recipe.choices.get("workload")?;
        let first = self.registry.make_workload(name, &serde_json::Value::Null).ok()?.variations();
        Some((first.is_defined_by_target, first.checks_timeouts))
    }

    /// Whether to pass over a run, because runs like it have wasted their time.
    fn skips(&mut self, pick: &Pick, state: &State) -> bool {
        let chance = state.steering.skip_chance(&settings(&pick.plan, &pick.recipe.choices));
        // The sweep aims the same fault elsewhere each time.
        let is_inert = Batch::of(&pick.recipe.choices).is_none()
            && state.effects.has_inert(&pick.plan, &self.space.asked);
        self.guided && (is_inert || self.rng.chance(chance))
    }

    fn with_untried_faults(&mut self, track: Option<&Track>, state: &State) -> Option<Pick> {
        let next = self
            .seeds(track, state, LOOK_AHEAD)
            .into_iter()
            .filter_map(|seed| self.fresh(seed, track, state));
        let untried = |pick: &Pick| state.effects.untried(&pick.plan);
        next.filter(|pick| untried(pick) > 0).min_by_key(|pick| std::cmp::Reverse(untried(pick)))
    }

    /// The first seed from `seed` on that no other run has had.
    fn free(&self, mut seed: u64, state: &State) -> u64 {
        while self.taken.contains(&state.seeds.first_free(seed)) {
            seed = state.seeds.first_free(seed).wrapping_add(1);
        }
        state.seeds.first_free(seed)
    }

    /// So many of the next free seeds, all of the track's target.
    fn seeds(&self, track: Option<&Track>, state: &State, count: usize) -> Vec<u64> {
        let all = std::iter::successors(Some(self.seed), |seed| Some(self.free(seed.wrapping_add(1), state)));
        all.filter(|seed| track.is_none_or(|it| it.target == self.space.target_of(*seed)))
            .take(count)
            .collect()
    }

    fn fresh(&mut self, seed: u64, track: Option<&Track>, state: &State) -> Option<Pick> {
        let (mut recipe, unknown) = (Recipe::fresh(seed), Behaviour::default());
        let behaviour = state.behaviours.get(&self.space.target_of(seed)).unwrap_or(&unknown);
        if let Some(track) = track {
            recipe.choices = self.space.choices_for(seed, track, &behaviour.hints(track, &mut self.rng))?;
        }
        let is_costly = self.guided && behaviour.is_costly();
        let shares_start = match is_costly {
            true => !self.picks.is_multiple_of(COSTLY_START_EVERY),
            // Whether the system is costly is not known yet, so the first start is kept in case it is.
            false if self.guided && self.picks == 1 => true,
            false => self.picks > OWN_STARTS && !self.picks.is_multiple_of(OWN_START_EVERY),
        };
        if !shares_start {
            recipe.start = Some(seed);
        } else if self.guided {
            // Skipped seeds would use up a start before many runs have shared it.
            recipe.start = Some(self.first_seed.wrapping_add(self.picks - self.picks % RUNS_PER_START));
        }
        let plan = recipe.build(self.space, false);
        Some(Pick { recipe, plan, strategy: "seed", track: track.cloned(), shares_start })
    }

    /// Makes a recipe one of the next runs.
    pub fn retry_later(&mut self, recipe: Option<Recipe>) {
        self.retries.extend(recipe);
    }

    /// Builds a recipe, unless the run would be refused.
    pub fn retry(&self, mut recipe: Recipe) -> Option<Pick> {
        let plan = recipe.build(self.space, self.can_branch);
        squall_engine::run::check(&plan.spec(self.registry, PathBuf::new()).ok()?).ok()?;
        plan.check_feasible(self.registry).ok()?;
        Some(Pick { recipe, plan, strategy: "retry", track: None, shares_start: false })
    }
}

/// Drops the sweep's next batch if the track is the sweep's, because no run can have it. Returns whether there was one.
fn skip_batch(track: &Track, state: &mut State) -> bool {
    track.scenario == Scenario::Requests
        && state.behaviours.get_mut(&track.target).is_some_and(|it| it.sweep.skip())
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeSet;

    use squall_campaign::campaign::Campaign;

    use super::*;
    use crate::Fixed;

    /// The first runs of a blind hunt of Raft KV.
    pub(in crate::hunt) async fn blind(guided: bool, first: u64, count: usize) -> Vec<Pick> {
        let registry = Registry::default();
        let campaign = Campaign { provider: "simulated".parse().unwrap(), ..Campaign::to_hunt() };
        let space = Space::prepare(&registry, campaign, &Fixed::default()).await.unwrap();
        let mut state = State::default();
        let mut guide = Guide::new(&registry, &space, &state, (guided, true), first, Vec::new());
        (0..count).map(|_| guide.next(&mut state, &Coverage::default())).collect()
    }

    /// The seeds of the first 24 runs, and the number of their kinds of fault.
    async fn picks(guided: bool, first: u64) -> (Vec<u64>, usize) {
        let picks = blind(guided, first, 24).await;
        let kinds: BTreeSet<_> =
            picks.iter().flat_map(|pick| planned(&pick.plan)).map(|fault| &fault.name).collect();
        (picks.iter().map(|pick| pick.plan.seed).collect(), kinds.len())
    }

    #[tokio::test]
    async fn leases_meet_takeovers_and_members_each_kind_of_change() {
        let picks = blind(true, 1, 100).await;
        let of = |scenario| picks.iter().filter(move |it| it.track.as_ref().unwrap().scenario == scenario);
        let has_leases = |pick: &&Pick| ["lock", "lease"].contains(&&*pick.recipe.choices["workload"]);
        let leases = of(Scenario::Takeovers).filter(has_leases).count();
        let changes = |pick: &Pick| planned(&pick.plan).filter(|fault| fault.name == "membership").count();
        let changes = Vec::from_iter(of(Scenario::Membership).map(changes));
        assert!(
            leases >= 4 && changes.len() >= 6 && changes.iter().all(|it| *it == 4),
            "{leases} {changes:?}"
        );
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
