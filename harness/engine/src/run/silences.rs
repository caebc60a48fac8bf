//! How often operations get no answer. One success does not show a recovery if some keys or some nodes hang for good.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::stop::Stop;

/// Each round has this many operations more than the one before, so that luck is ever less likely to pass it.
const ROUND: u32 = 24;
/// A working system leaves at most one of so many operations unanswered, as after a deadlock.
const ONE_IN: u32 = 25;
/// The same for each node, because the clients of a node that hangs send few operations.
const ONE_IN_ON_A_NODE: u32 = 5;

/// For each node, its unanswered operations and all of them.
#[derive(Debug, Default)]
struct Counts(BTreeMap<usize, (u32, u32)>);

impl Counts {
    fn add(&mut self, node: usize, is_silent: bool) {
        let (silent, all) = self.0.entry(node).or_default();
        (*silent, *all) = (*silent + u32::from(is_silent), *all + 1);
    }

    fn total(&self) -> (u32, u32) {
        self.0.values().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1))
    }

    fn is_steady(&self) -> bool {
        let (silent, all) = self.total();
        silent <= all / ONE_IN && self.0.values().all(|(silent, all)| *silent <= all / ONE_IN_ON_A_NODE)
    }
}

#[derive(Debug, Default)]
struct Round {
    length: u32,
    over: Stop,
    counts: Counts,
    /// The node and the error of each function's last operation without an answer.
    last: BTreeMap<Arc<str>, (usize, String)>,
}

/// A round in which too many operations got no answer.
#[derive(Debug)]
pub(crate) struct Unsteady {
    pub silent: u32,
    pub all: u32,
    /// The node and the error of each function's last one.
    pub last: BTreeMap<Arc<str>, (usize, String)>,
}

#[derive(Debug, Default)]
pub(crate) struct Silences {
    /// The operations of each function that began before the first fault. Only a function that was steady then must be so again.
    calm: BTreeMap<Arc<str>, Counts>,
    /// The answers since the last operation without one, if there was any.
    answers_since: Option<u32>,
    round: Option<Round>,
}

impl Silences {
    /// Takes note of an operation. `silence` is its error if it got no answer.
    pub fn add(&mut self, f: &Arc<str>, node: usize, began_calmly: bool, silence: Option<&str>) {
        if began_calmly {
            self.calm.entry(f.clone()).or_default().add(node, silence.is_some());
        } else if self.calm.get(f).is_some_and(Counts::is_steady) {
            self.answers_since = silence.map_or(self.answers_since.map(|it| it + 1), |_| Some(0));
            let Some(round) = &mut self.round else { return };
            round.counts.add(node, silence.is_some());
            round.last.extend(silence.map(|error| (f.clone(), (node, error.to_owned()))));
            if round.counts.total().1 >= round.length {
                round.over.stop("the round is complete");
            }
        }
    }

    /// Whether too few answers have followed the last operation without one.
    pub fn is_recent(&self) -> bool {
        self.answers_since.is_some_and(|answers| answers < ROUND)
    }

    /// Begins the round with this number, from 1. The flag is raised when it has enough operations.
    pub fn begin_round(&mut self, number: u32) -> Stop {
        self.round.insert(Round { length: number * ROUND, ..Round::default() }).over.clone()
    }

    pub fn end_round(&mut self) -> Option<Unsteady> {
        let Round { counts, last, .. } = self.round.take()?;
        let (silent, all) = counts.total();
        (!counts.is_steady()).then_some(Unsteady { silent, all, last })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row has a node, its answered operations, and then its unanswered ones.
    fn is_steady(calm: &[[usize; 3]], round: &[[usize; 3]]) -> bool {
        let mut silences = Silences::default();
        silences.begin_round(1);
        for (rows, is_calm) in [(calm, true), (round, false)] {
            for &[node, answered, silent] in rows {
                for index in 0..answered + silent {
                    silences.add(&"f".into(), node, is_calm, (index >= answered).then_some("timed out"));
                }
            }
        }
        silences.end_round().is_none()
    }

    #[test]
    fn what_was_answered_steadily_must_be_so_again() {
        let calm = [[0, 50, 0], [1, 50, 1]];
        assert!(is_steady(&calm, &[[0, 48, 1], [1, 48, 2]]), "a few deadlocks");
        assert!(!is_steady(&calm, &[[0, 45, 5], [1, 45, 5]]), "one key of ten hangs");
        assert!(!is_steady(&calm, &[[0, 96, 0], [1, 2, 2]]), "one node hangs");
        assert!(is_steady(&[[0, 96, 0], [1, 0, 1]], &[[0, 0, 9], [1, 96, 0]]), "a standby never answers");
    }
}
