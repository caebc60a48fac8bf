//! Counts the features of a hunt's runs, which shows whether they still reach anything new.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

/// The number of features that are counted. Further ones are ignored.
const COUNTED_MAX: usize = 100_000;

/// How many runs had each feature.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Corpus {
    counts: BTreeMap<u64, u32>,
    /// The runs that release f21ed85 kept in order to vary them. They stay in its hunts.
    #[serde(flatten)]
    older: Map<String, Json>,
}

impl Corpus {
    /// The number of distinct features so far.
    pub fn features(&self) -> u64 {
        self.counts.len() as u64
    }

    fn count(&mut self, feature: u64) -> Option<&mut u32> {
        (self.counts.len() < COUNTED_MAX || self.counts.contains_key(&feature))
            .then(|| self.counts.entry(feature).or_default())
    }

    /// Counts a run's features and returns how many are new.
    pub fn add(&mut self, features: BTreeSet<u64>) -> u64 {
        let before = self.features();
        for feature in features {
            self.count(feature).into_iter().for_each(|count| *count = count.saturating_add(1));
        }
        self.features() - before
    }

    /// Adds the counts of another hunt. Both may descend from the same hunt, so they are not summed.
    pub fn merge(&mut self, other: Corpus) {
        for (feature, its) in other.counts {
            self.count(feature).into_iter().for_each(|count| *count = its.max(*count));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_stored_corpus_counts_on_and_keeps_its_runs() {
        let stored = json!({"counts": {"7": 2}, "entries": [{"recipe": {"seed": 3}}]}).to_string();
        let mut corpus: Corpus = serde_json::from_str(&stored).unwrap();
        assert_eq!(corpus.add([7, 8].into()), 1);
        assert_eq!(json!(corpus), json!({"counts": {"7": 3, "8": 1}, "entries": [{"recipe": {"seed": 3}}]}));
    }
}
