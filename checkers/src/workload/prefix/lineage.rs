//! Which era each crash has gone back to.
//!
//! Usually that is the one that it ends. But a kill makes nothing durable, so a power loss can also undo the eras since an
//! earlier one, if only kills have ended them and none was long enough to demand a flush.

use super::{Crash, NAME};
use crate::{Valid, Verdict};

/// How many lineages are judged at most.
const TRIES_MAX: usize = 500;

/// An era and those that it descends from, the latest first.
pub(super) fn ancestors(era: usize, crashes: &[Crash]) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(era), |era| Some(crashes[era.checked_sub(1)?].era))
}

/// The latest ancestor of both eras.
pub(super) fn common(mut one: usize, mut other: usize, crashes: &[Crash]) -> usize {
    while one != other {
        (one, other) = (one.min(other), crashes[one.max(other) - 1].era);
    }
    one
}

/// The eras that a crash can go back to, the latest first.
fn choices(crash: usize, crashes: &[Crash]) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(crash), move |era| {
        let before = &crashes[era.checked_sub(1)?];
        (!crashes[crash].keeps_files && before.keeps_files && crashes[*era].earliest <= before.at)
            .then(|| era - 1)
    })
}

/// The verdict of a lineage that explains the history, or else of the one that explains it longest. `judge` gets the crashes,
/// and the last era whose reads count.
pub(super) fn search(crashes: &[Crash], judge: &dyn Fn(&[Crash], usize) -> Verdict) -> Verdict {
    let whole = |lineage: &[Crash]| judge(lineage, crashes.len());
    let (usual, forks) = (whole(crashes), (0..crashes.len()).filter(|at| choices(*at, crashes).count() > 1));
    let forks = Vec::from_iter(forks);
    if usual.valid != Valid::No || forks.is_empty() {
        return usual;
    }
    // Each entry has chosen for so many forks.
    let (mut open, mut longest) = (vec![(0, crashes.to_vec())], (0, crashes.to_vec()));
    for _ in 0..TRIES_MAX {
        let Some((chosen, lineage)) = open.pop() else { return whole(&longest.1) };
        let verdict = judge(&lineage, forks.get(chosen).copied().unwrap_or(crashes.len()));
        if verdict.valid == Valid::No {
            continue;
        }
        let Some(&fork) = forks.get(chosen) else { return verdict };
        for era in Vec::from_iter(choices(fork, crashes)).into_iter().rev() {
            let mut next = lineage.clone();
            (next[fork].era, next[fork].earliest) = (era, crashes[era].earliest);
            open.push((chosen + 1, next));
        }
        if chosen > longest.0 {
            longest = (chosen, lineage);
        }
    }
    Verdict::unknown(
        NAME,
        format!(
            "the power losses may have gone back before earlier kills in over {TRIES_MAX} ways; leave more time between crashes"
        ),
    )
}
