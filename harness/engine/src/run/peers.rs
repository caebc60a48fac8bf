//! Nodes that keep failing between faults while others serve. Beside a single primary they may be standbys, so that needs evidence of
//! nodes that serve side by side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::criteria::Attempt;

/// If successes change their node so often without a fault in between, no change of the primary explains it.
const SWITCHES_MIN: u32 = 4;
/// However well the others do, an operation may fail this often by chance.
const FAILING_SHARE_MIN: f64 = 0.1;
/// Failures that chance explains more rarely than this are worth a closer look.
pub(super) const SUSPICIOUS: f64 = 0.15;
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
    /// What all nodes had done before it.
    before: Counts,
}

/// What the nodes have done with one kind of operation while no fault was active.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// The node of the last success, and since when there was no fault.
    last: Option<(usize, Option<Instant>)>,
    switches: u32,
    /// The nodes that have had a success before the first fault.
    served_calmly: BTreeSet<usize>,
    /// Those of them whose last operation before the first fault has failed, as on a primary that has stepped down.
    stepped_down: BTreeSet<usize>,
    /// The life of each node in which it had its last success.
    lives: BTreeMap<usize, u64>,
    /// Since when there was no fault at that success.
    served_in: BTreeMap<usize, Option<Instant>>,
    all: Counts,
    streaks: BTreeMap<usize, Streak>,
}

impl Peers {
    pub fn add_success(&mut self, Attempt { node, life, is_calm, quiet_since, .. }: Attempt) {
        match self.last.replace((node, quiet_since)) {
            _ if self.switches >= SWITCHES_MIN => {}
            Some((before, since)) if since == quiet_since => self.switches += u32::from(before != node),
            _ => self.switches = 0,
        }
        self.all.successes += 1;
        self.lives.insert(node, life);
        self.served_in.insert(node, quiet_since);
        if is_calm {
            self.served_calmly.insert(node);
            self.stepped_down.remove(&node);
        }
        self.streaks.remove(&node);
    }

    pub fn add_failure(&mut self, Attempt { node, is_calm, .. }: Attempt) {
        self.stepped_down.extend((is_calm && self.served_calmly.contains(&node)).then_some(node));
        self.streaks.entry(node).or_insert(Streak { length: 0, before: self.all }).length += 1;
        self.all.failures += 1;
    }

    /// Whether the node has had a success in the time without faults that began at `quiet_since`, or an earlier one beside others.
    pub fn is_no_standby(&self, node: usize, quiet_since: Option<Instant>) -> bool {
        self.served_in.get(&node).is_some_and(|since| *since == quiet_since || self.serve_together())
    }

    pub fn served_calmly(&self) -> &BTreeSet<usize> {
        &self.served_calmly
    }

    pub fn serve_together(&self) -> bool {
        self.switches >= SWITCHES_MIN || self.served_calmly.len() > 1 && self.stepped_down.is_empty()
    }

    /// The nodes that have served side by side, with the life of their last success. There are none unless one has served in the time
    /// without faults that began at `quiet_since`, because a stock may have run out.
    pub fn lives_served(&self, quiet_since: Option<Instant>) -> impl Iterator<Item = (usize, u64)> {
        let is_served = self.serve_together() && self.last.is_some_and(|(_, since)| since == quiet_since);
        self.lives.iter().take_while(move |_| is_served).map(|(node, life)| (*node, *life))
    }

    /// The nodes whose failures are less likely than `chance`, given how the others have done meanwhile. All that came before counts as
    /// one more operation.
    pub fn failing(&self, chance: f64) -> impl Iterator<Item = usize> {
        let is_failing = move |&Streak { length, before }: &Streak| {
            let successes = self.all.successes - before.successes;
            let failures = self.all.failures - before.failures - u64::from(length);
            let earlier = before.failures as f64 / (before.successes + before.failures).max(1) as f64;
            let share = (failures as f64 + earlier) / (successes + failures + 1) as f64;
            share.max(FAILING_SHARE_MIN).powf(length.into()) < chance
        };
        let streaks = self.streaks.iter().take_while(|_| self.serve_together());
        streaks.filter(move |(_, streak)| is_failing(streak)).map(|it| *it.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A word is a node with `+` for a success or `-` for a failure. `|` is a fault.
    fn failing(words: &str) -> Vec<usize> {
        let (mut peers, start) = (Peers::default(), Instant::now());
        for (faults, part) in (0..).zip(words.split('|')) {
            let quiet_since = Some(start + std::time::Duration::from_secs(faults));
            for word in part.split_whitespace().map(str::as_bytes) {
                let node = usize::from(word[0] - b'0');
                let attempt = Attempt { node, is_calm: faults == 0, quiet_since, ..Attempt::default() };
                if word[1] == b'+' { peers.add_success(attempt) } else { peers.add_failure(attempt) }
            }
        }
        peers.failing(CONCLUSIVE).collect()
    }

    #[test]
    fn only_nodes_beside_several_that_serve_are_failing() {
        assert_eq!(failing("| 0+ 1+ 0+ 1+ 0+ | 1- 0+ 1- 1-"), [1]);
        assert_eq!(failing("0+ 1+ | 1- 0+ 1- 1-"), [1], "a rare function");
        assert_eq!(failing("0+ 0- 0+ 1+ | 1- 0+ 1- 0+ 1- 1-"), [1], "one failure is no handover");
        assert_eq!(failing("0+ 1+ 2- 0+ 2- 2-"), [2], "it has never served");
        assert!(failing("0+ 1+ | 1- 0+ 1- 1- 1+").is_empty(), "it is back");
        assert!(failing("0+ 1+ 0- | 0- 1+ 0- 0-").is_empty(), "the primary has changed");
        assert!(failing("| 0+ 1+ | 1+ 0+ | 0+ 1+ | 1+ 0+ 1- 0+ 1- 1-").is_empty(), "it changes after faults");
    }

    #[test]
    fn failures_that_others_have_too_are_chance() {
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 0- 1- 0- 1- 0- 1-").is_empty(), "sold out");
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 0- 1- 0+ 1-").is_empty(), "every other one fails");
        assert_eq!(failing(&format!("0+ 1+ 0+ 1+ 0+{}", " 1- 0- 1- 0+".repeat(6))), [1]);
    }
}
