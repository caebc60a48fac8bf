//! The seeds that a hunt has used, as ranges.

use serde::{Deserialize, Serialize};

/// Sorted, disjoint ranges that include both ends.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Seeds(Vec<(u64, u64)>);

impl Seeds {
    pub fn insert(&mut self, seed: u64) {
        self.merge(&Seeds(vec![(seed, seed)]));
    }

    pub fn merge(&mut self, other: &Seeds) {
        self.0.extend(&other.0);
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1.saturating_add(1);
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
    }

    /// The first unused seed from `seed` on. Seeds wrap around.
    pub fn first_free(&self, seed: u64) -> u64 {
        let skip = |seed, &(from, to): &(u64, u64)| {
            if (from..=to).contains(&seed) { to.wrapping_add(1) } else { seed }
        };
        self.0.iter().fold(seed, skip)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_seeds_take_one_range_and_gaps_are_found() {
        let mut seeds = Seeds::default();
        [3, 1, 5, 2, 2, u64::MAX].into_iter().for_each(|seed| seeds.insert(seed));
        assert_eq!([1, 4, 5, u64::MAX].map(|seed| seeds.first_free(seed)), [4, 4, 6, 0]);
        seeds.insert(4);
        assert_eq!(seeds.0, [(1, 5), (u64::MAX, u64::MAX)]);
    }
}
