//! Keeps the runs with the rarest features for their cost, so that the hunt can vary them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use squall_engine::seed::Rng;

use super::features::{Features, Moment, Score, mix};
use super::recipe::Recipe;

const ENTRIES_MAX: usize = 128;
/// The number of features that an entry remembers.
const RARE_MAX: usize = 64;
/// The number of features that are counted. Further ones are ignored.
const COUNTED_MAX: usize = 100_000;

/// A run with rare features.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub recipe: Recipe,
    /// When the run's main phase began, in milliseconds.
    pub main_millis: u64,
    rare: Vec<(u64, Option<Moment>)>,
    /// The run's cost relative to the average.
    cost: f64,
    /// How often it was varied.
    picks: u32,
}

/// The runs worth varying, and how many runs had each feature.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Corpus {
    counts: BTreeMap<u64, u32>,
    entries: Vec<Entry>,
    runs: u64,
    total_cost: f64,
    /// The best score of each guidance.
    best: BTreeMap<u64, f64>,
}

impl Corpus {
    /// The number of distinct features so far.
    pub fn features(&self) -> u64 {
        self.counts.len() as u64
    }

    /// The number of runs that were counted.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Counts a run's features and returns how many are new. With a recipe, the run may become an entry.
    pub fn add(&mut self, mut features: Features, cost: f64, recipe: Option<&Recipe>) -> u64 {
        for Score { name, score, at } in std::mem::take(&mut features.scores) {
            features.seen.extend(self.record(name, score).map(|feature| (feature, Some(at))));
        }
        let before = self.features();
        (self.runs, self.total_cost) = (self.runs + 1, self.total_cost + cost);
        let mut rare = Vec::new();
        for (feature, moment) in features.seen {
            if self.counts.len() < COUNTED_MAX || self.counts.contains_key(&feature) {
                let count = self.counts.entry(feature).or_default();
                *count = count.saturating_add(1);
                if u64::from(*count) <= 1 + self.runs / 20 {
                    rare.push((feature, moment));
                }
            }
        }
        rare.sort_by_key(|(feature, _)| self.counts[feature]);
        rare.truncate(RARE_MAX);
        if let Some(recipe) = recipe.filter(|_| !rare.is_empty()) {
            let cost = (cost * self.runs as f64 / self.total_cost.max(f64::MIN_POSITIVE)).max(0.1);
            let (recipe, main_millis) = (recipe.clone(), features.main_millis);
            self.entries.push(Entry { recipe, main_millis, rare, cost, picks: 0 });
            self.trim();
        }
        self.features() - before
    }

    /// Draws an entry by its energy, and one of its moments by the rarity of the feature there.
    pub fn pick(&mut self, rng: &mut Rng) -> Option<(Entry, Option<Moment>)> {
        let place = weighted(self.entries.iter().map(|entry| self.energy(entry)).collect(), rng)?;
        self.entries[place].picks += 1;
        let entry = self.entries[place].clone();
        let weight = |(feature, moment): &(u64, Option<Moment>)| {
            moment.as_ref().map_or(0.0, |_| self.rarity(*feature))
        };
        let moment =
            weighted(entry.rare.iter().map(weight).collect(), rng).and_then(|at| entry.rare[at].1.clone());
        Some((entry, moment))
    }

    /// Adds the corpus of another hunt. Both may descend from the same hunt, so counts are not summed.
    pub fn merge(&mut self, other: Corpus) {
        for (feature, count) in other.counts {
            if self.counts.len() < COUNTED_MAX || self.counts.contains_key(&feature) {
                let own = self.counts.entry(feature).or_default();
                *own = count.max(*own);
            }
        }
        for (name, score) in other.best {
            self.record(name, score);
        }
        if other.runs > self.runs {
            (self.runs, self.total_cost) = (other.runs, other.total_cost);
        }
        for entry in other.entries {
            if self.entries.iter().all(|own| own.recipe != entry.recipe) {
                self.entries.push(entry);
            }
        }
        self.trim();
    }

    /// The feature of a score that is at least the best so far. The feature of a beaten score stops being rare.
    fn record(&mut self, name: u64, score: f64) -> Option<u64> {
        let feature = |score: f64| mix(name, &score.to_le_bytes());
        if self.best.len() >= COUNTED_MAX && !self.best.contains_key(&name) {
            return None;
        }
        let best = self.best.entry(name).or_insert(score);
        if score > *best {
            self.counts.entry(feature(*best)).and_modify(|count| *count = u32::MAX);
            *best = score;
        }
        (score >= *best).then(|| feature(score))
    }

    fn rarity(&self, feature: u64) -> f64 {
        self.counts.get(&feature).map_or(0.0, |count| f64::from(*count).max(1.0).powi(-2))
    }

    /// Rarity per cost. It falls as the entry's features become common and as the entry is used. The root keeps one
    /// unusual setting, which brings many features at once, from outweighing all other entries.
    fn energy(&self, entry: &Entry) -> f64 {
        let rarity: f64 = entry.rare.iter().map(|(feature, _)| self.rarity(*feature)).sum();
        rarity.sqrt() / entry.cost / f64::from(1 + entry.picks)
    }

    fn trim(&mut self) {
        if self.entries.len() > ENTRIES_MAX {
            let entries = std::mem::take(&mut self.entries);
            let mut ranked: Vec<_> = entries.into_iter().map(|entry| (self.energy(&entry), entry)).collect();
            ranked.sort_by(|a, b| b.0.total_cmp(&a.0));
            self.entries = ranked.into_iter().take(ENTRIES_MAX).map(|(_, entry)| entry).collect();
        }
    }
}

/// Draws an index with a probability proportional to its weight. `None` if all weights are zero.
fn weighted(weights: Vec<f64>, rng: &mut Rng) -> Option<usize> {
    let mut left = rng.unit() * weights.iter().sum::<f64>();
    weights.iter().position(|weight| {
        left -= weight;
        left < 0.0
    })
}

#[cfg(test)]
mod tests {
    use squall_engine::seed::Seed;

    use super::*;

    fn add(corpus: &mut Corpus, seed: u64, features: &[u64], cost: f64) -> u64 {
        let seen = features.iter().map(|feature| (*feature, Some(Moment::At(*feature)))).collect();
        corpus.add(Features { seen, ..Features::default() }, cost, Some(&Recipe::fresh(seed)))
    }

    /// How many of 1000 first picks fall on the entry with this seed.
    fn picks(corpus: &Corpus, seed: u64) -> usize {
        let first = |k| corpus.clone().pick(&mut Seed(1).fault(k)).unwrap().0.recipe.seed;
        (0..1000).filter(|k| first(*k) == seed).count()
    }

    #[test]
    fn rare_and_cheap_runs_are_preferred_to_recent_ones() {
        let mut corpus = Corpus::default();
        assert_eq!(add(&mut corpus, 1, &[1, 2], 1.0), 2);
        assert_eq!(add(&mut corpus, 2, &[1, 3], 1.0), 1);
        (3..12).for_each(|seed| assert_eq!(add(&mut corpus, seed, &[1, 3], 1.0), 0));
        assert!(picks(&corpus, 1) > 850);
        add(&mut corpus, 12, &[1, 4], 10.0);
        assert!(picks(&corpus, 1) > 3 * picks(&corpus, 12) && picks(&corpus, 12) > 0);
    }

    #[test]
    fn the_run_with_the_best_score_is_preferred() {
        let mut corpus = Corpus::default();
        for (seed, score, new) in [(1, 3.0, 1), (2, 1.0, 0), (3, 7.0, 1), (4, 5.0, 0)] {
            let features =
                Features { scores: vec![Score { name: 9, score, at: Moment::At(5) }], ..Features::default() };
            assert_eq!(corpus.add(features, 1.0, Some(&Recipe::fresh(seed))), new);
        }
        assert_eq!(picks(&corpus, 3), 1000);
    }

    #[test]
    fn the_corpus_is_bounded_and_merging_it_with_itself_changes_nothing() {
        let mut corpus = Corpus::default();
        (0..200).for_each(|seed| assert_eq!(add(&mut corpus, seed, &[seed], 1.0), 1));
        assert_eq!(corpus.entries.len(), ENTRIES_MAX);
        let before = serde_json::to_string(&corpus).unwrap();
        corpus.merge(serde_json::from_str(&before).unwrap());
        assert_eq!(serde_json::to_string(&corpus).unwrap(), before);
    }
}
