//! Named random choices.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;

use serde_json::{Map, Value as Json};
use squall_engine::seed::{Rng, Seed};
use squall_engine::vary::Varied;

use crate::run::logs::mix;

/// The choices of a draw by name, such as `nodes` = `3` or `workload.watch.bookmarks` = `true`.
pub type Choices = BTreeMap<String, String>;

/// The value of a choice that leaves an option unset.
pub const DEFAULT: &str = "default";

/// The choice of whether a run has one of the special scenarios. Every run makes it.
pub(super) const SPECIAL: &str = "special";

/// The choice that makes a run small, and the share of such runs.
const SMALL: (&str, f64) = ("small", 0.45);
/// In a small run, an option that offers a count up to this one mostly gets its lowest.
const SMALL_COUNT: u64 = 10;
/// The chance of that, which leaves room for bugs that need one large value among small ones.
const SMALL_LOWEST: f64 = 0.85;

/// Makes the choices of one draw. Each name has its own random stream, so pinning one choice leaves the others alone.
#[derive(Clone, Debug)]
pub(super) struct Dice<'a> {
    seed: u64,
    attempt: u64,
    pinned: Option<&'a Choices>,
    /// Whether the pinned choices are a few that the hunt asks for, and not all those of a stored run.
    is_request: bool,
    pub made: Choices,
}

impl<'a> Dice<'a> {
    pub fn new(seed: u64, pinned: Option<&'a Choices>) -> Self {
        Dice { seed, attempt: 0, pinned, is_request: false, made: Choices::new() }
    }

    pub fn for_request(seed: u64, requested: &'a Choices) -> Self {
        Dice { is_request: true, ..Dice::new(seed, Some(requested)) }
    }

    /// The value of a choice that is never drawn, if it is pinned.
    pub fn given<T: FromStr>(&mut self, name: &str) -> Option<T> {
        let text = self.pinned?.get(name)?;
        text.parse().ok().inspect(|_| _ = self.made.insert(name.to_owned(), text.clone()))
    }

    /// Whether to give up this attempt at a request, with this chance, in the hope of a better one.
    pub fn prefers_another(&self, chance: f64) -> bool {
        const CHOOSY_ATTEMPTS: u64 = 8;
        self.is_request && self.attempt < CHOOSY_ATTEMPTS && self.rng("another").chance(chance)
    }

    /// Repeats `draw` with other random numbers until it succeeds. Only the choices of that attempt are recorded.
    pub fn retry<T>(&mut self, attempts: u64, mut draw: impl FnMut(&mut Self) -> Option<T>) -> Option<T> {
        (0..attempts).find_map(|attempt| {
            let mut dice = Dice { attempt: self.attempt * attempts + attempt, ..self.clone() };
            let drawn = draw(&mut dice)?;
            self.made = dice.made;
            Some(drawn)
        })
    }

    /// Whether the draw repeats a stored run that has none of these choices.
    pub fn is_pinned_without(&self, names: &[&str]) -> bool {
        self.pinned
            .filter(|_| !self.is_request)
            .is_some_and(|pinned| !pinned.is_empty() && !names.iter().any(|name| pinned.contains_key(*name)))
    }

    /// Whether the draw repeats a run from before there were special scenarios. It gets none of the choices that came with them.
    pub fn is_older(&self) -> bool {
        self.is_pinned_without(&[SPECIAL])
    }

    /// Random numbers for details that are not worth recording.
    pub fn rng(&self, name: &str) -> Rng {
        Seed(self.seed).key(mix(0, name.as_bytes()), self.attempt)
    }

    /// The index of one of the weighted labels; `None` if no weight is positive.
    fn index(&mut self, name: &str, labels: &[(String, f64)]) -> Option<usize> {
        let possible = || labels.iter().enumerate().filter(|(_, (_, weight))| *weight > 0.0);
        let pinned = self.pinned.and_then(|pinned| pinned.get(name));
        let mut left = self.rng(name).unit() * possible().map(|(_, (_, weight))| weight).sum::<f64>();
        let drawn = possible().find(|(_, (_, weight))| {
            left -= weight;
            left < 0.0
        });
        let kept = possible().find(|(_, (label, _))| Some(label) == pinned);
        let (index, (label, _)) = kept.or(drawn).or_else(|| possible().next_back())?;
        self.made.insert(name.to_owned(), label.clone());
        Some(index)
    }

    /// One of the weighted values; `None` if no weight is positive.
    pub fn pick<T: Clone + Display>(&mut self, name: &str, values: &[(T, u32)]) -> Option<T> {
        let labels: Vec<_> = values.iter().map(|(v, weight)| (v.to_string(), f64::from(*weight))).collect();
        Some(values[self.index(name, &labels)?].0.clone())
    }

    pub fn chance(&mut self, name: &str, share: f64) -> bool {
        self.index(name, &[("true".to_owned(), share), ("false".to_owned(), 1.0 - share)]) == Some(0)
    }

    /// Whether this is a small run. It is decided once, by the first option that asks.
    fn is_small(&mut self) -> bool {
        self.made.get(SMALL.0).map(|small| small == "true").unwrap_or_else(|| self.chance(SMALL.0, SMALL.1))
    }

    /// Draws each of the `varied` options that `options` lacks. The choices are named `PREFIX.OPTION`.
    pub fn options<'v>(
        &mut self,
        prefix: &str,
        varied: impl IntoIterator<Item = &'v Varied>,
        options: &mut Json,
    ) {
        let is_older = self.is_older();
        for option in varied.into_iter().filter(|option| !(is_older && option.is_recent())) {
            let path: Vec<&str> = match option.name().split_once('.') {
                // A description's option may have a dot in its name, and is set in every run.
                Some((map, entry)) if option.share() < 1.0 => vec![map, entry],
                _ => vec![option.name()],
            };
            if path.iter().try_fold(&*options, |within, key| within.get(key)).is_some() {
                continue;
            }
            let each = option.share() / option.values().len() as f64;
            let values = option.values().iter().map(|value| (plain(value), each));
            let mut labels: Vec<_> = values.chain([(DEFAULT.to_owned(), 1.0 - option.share())]).collect();
            // Few keys and tiny batches tend to be needed together, and independent draws would rarely combine them.
            if let Some(lowest) = lowest_count(&labels).filter(|_| self.is_small()) {
                labels[lowest].1 += SMALL_LOWEST / (1.0 - SMALL_LOWEST);
            }
            let index = self.index(&format!("{prefix}.{}", option.name()), &labels);
            if let Some(value) = index.and_then(|index| option.values().get(index)) {
                set(options, &path, value.clone());
            }
        }
    }
}

/// The place of the lowest label that is a small count.
fn lowest_count(labels: &[(String, f64)]) -> Option<usize> {
    let counts =
        labels.iter().enumerate().filter_map(|(place, (label, _))| Some((label.parse().ok()?, place)));
    counts.filter(|(count, _)| (1..=SMALL_COUNT).contains(count)).min().map(|(_, place)| place)
}

/// Sets an entry of nested maps, which are created as needed.
pub(super) fn set(within: &mut Json, path: &[&str], value: Json) {
    let Some((key, rest)) = path.split_first() else {
        *within = value;
        return;
    };
    if !within.is_object() {
        *within = Json::Object(Map::new());
    }
    set(&mut within[*key], rest, value);
}

/// A value as text, without the quotes of a string.
pub(super) fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
