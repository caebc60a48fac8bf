//! Nodes that keep failing between faults while others serve. Beside a single primary they may be standbys, so that needs evidence of
//! nodes that serve side by side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

/// If successes change their node so often without a fault in between, no change of the primary explains it.
const SWITCHES_MIN: u32 = 4;
/// However well the others do, an operation may fail this often by chance.
const FAILING_SHARE_MIN: f64 = 0.1;
/// Failures that chance explains more rarely than this are worth a closer look.
pub(super) const SUSPICIOUS: f64 = 0.02;
/// And these are no chance.
pub(super) const CONCLUSIVE: f64 = 0.002;

#[derive(Clone, Copy, Debug, Default)]
struct Counts {
    successes: u64,
    failures: u64,
}

/// A node's failures since its last success.
#[derive(Debug)]
struct Streak {
    length: u32,
    has_hung: bool,
    /// What all nodes had done before it.
    before: Counts,
}

/// What the nodes have done with one kind of operation while no fault was active.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// The node of the last success, and since when there was no fault.
    last: Option<(usize, Option<Instant>)>,
    switches: u32,
    /// The nodes that have had a success.
    served: BTreeSet<usize>,
    all: Counts,
    streaks: BTreeMap<usize, Streak>,
}

impl Peers {
    pub fn add_success(&mut self, node: usize, quiet_since: Option<Instant>) {
        match self.last.replace((node, quiet_since)) {
            _ if self.serve_together() => {}
            Some((before, since)) if since == quiet_since => self.switches += u32::from(before != node),
            _ => self.switches = 0,
        }
        self.all.successes += 1;
        self.served.insert(node);
        self.streaks.remove(&node);
    }

    pub fn add_failure(&mut self, node: usize, has_hung: bool) {
        let streak = self.streaks.entry(node).or_insert(Streak { length: 0, has_hung, before: self.all });
        (streak.length, streak.has_hung) = (streak.length + 1, streak.has_hung || has_hung);
        self.all.failures += 1;
    }

    pub fn serve_together(&self) -> bool {
        self.switches >= SWITCHES_MIN
    }

    /// The nodes whose failures are less likely than `chance`, given how the others have done meanwhile. One that has never served may be
    /// a witness, unless it hangs.
    pub fn failing(&self, chance: f64) -> impl Iterator<Item = usize> {
        let is_failing = move |node: &usize, streak: &Streak| {
            let successes = self.all.successes - streak.before.successes;
            let failures = self.all.failures - streak.before.failures - u64::from(streak.length);
            let share = if successes == 0 { 1.0 } else { failures as f64 / (successes + failures) as f64 };
            share.max(FAILING_SHARE_MIN).powf(streak.length.into()) < chance
                && (streak.has_hung || self.served.contains(node))
        };
        let streaks = self.streaks.iter().take_while(|_| self.serve_together());
        streaks.filter(move |(node, streak)| is_failing(node, streak)).map(|it| *it.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A word is a node with `+` for a success, `-` for a failure or `~` for a hang. `|` is a fault.
    fn failing(words: &str) -> Vec<usize> {
        let (mut peers, mut since) = (Peers::default(), Instant::now());
        for word in words.split_whitespace().map(str::as_bytes) {
            match word {
                [node, b'+'] => peers.add_success(usize::from(node - b'0'), Some(since)),
                [node, how] => peers.add_failure(usize::from(node - b'0'), *how == b'~'),
                _ => since += std::time::Duration::from_secs(1),
            }
        }
        peers.failing(SUSPICIOUS).collect()
    }

    #[test]
    fn only_nodes_beside_several_that_serve_are_failing() {
        assert_eq!(failing("0+ 1+ 0+ 1+ 0+ | 1- 0+ 1-"), [1]);
        assert_eq!(failing("0+ 1+ 0+ 1+ 0+ 2~ 0+ 2~"), [2]);
        assert!(failing("0+ 1+ 0+ 1+ 0+ 2- 0+ 2-").is_empty(), "a witness");
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 0+ 1- 1+").is_empty(), "it is back");
        assert!(failing("0+ 1+ | 1+ 0+ | 0+ 1+ | 1+ 0+ 1~ 0+ 1~").is_empty(), "the primary changes");
    }

    #[test]
    fn failures_that_others_have_too_are_chance() {
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 0- 1- 0- 1- 0- 1-").is_empty(), "sold out");
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 0- 1- 0+ 1-").is_empty(), "every other one fails");
        assert_eq!(failing(&format!("0+ 1+ 0+ 1+ 0+{}", " 1- 0- 1- 0+".repeat(4))), [1]);
    }
}
