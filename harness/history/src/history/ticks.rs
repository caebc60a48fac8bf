//! Ranks times without sorting them, if they are distinct and close together, as those of a shared counter are.

/// The set of all times, with the number of those before each word.
pub(super) struct Ticks {
    first: u64,
    words: Vec<(u64, u32)>,
}

impl Ticks {
    /// `None` if two times are equal, or if there would be more than `count` words. No time is before `first`.
    pub fn of(first: u64, count: usize, mut times: impl Iterator<Item = u64>) -> Option<Ticks> {
        let mut words: Vec<(u64, u32)> = Vec::new();
        times.try_for_each(|time| {
            let (word, bit) =
                (usize::try_from(time.checked_sub(first)? / 64).ok()?, 1 << ((time - first) % 64));
            if word >= words.len() {
                words.resize((word < count).then_some(word + 1)?, (0, 0));
            }
            (words[word].0 & bit == 0).then(|| words[word].0 |= bit)
        })?;
        let mut before = 0;
        for (bits, rank) in &mut words {
            (*rank, before) = (before, before + bits.count_ones());
        }
        Some(Ticks { first, words })
    }

    /// How many of the times are before this one of them.
    #[inline]
    pub fn rank(&self, time: u64) -> u32 {
        let (bits, before) = self.words[((time - self.first) / 64) as usize];
        before + (bits & !(u64::MAX << ((time - self.first) % 64))).count_ones()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_distinct_and_close_times_are_ranked() {
        let times = [7, 200, 70, 71, 8, 134];
        let ticks = Ticks::of(7, 6, times.into_iter()).unwrap();
        assert_eq!(times.map(|time| ticks.rank(time)), [0, 5, 2, 3, 1, 4]);
        for other in [[7, 9, 9], [7, 9, 200], [7, 9, u64::MAX]] {
            assert!(Ticks::of(7, 3, other.into_iter()).is_none(), "{other:?}");
        }
    }
}
