//! Nodes that keep failing between faults while others serve. Beside a single primary they may be standbys, so that needs evidence of
//! nodes that serve side by side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

/// If successes change their node so often without a fault in between, no change of the primary explains it.
const SWITCHES_MIN: u32 = 4;
/// So many failures in a row are worth a closer look.
const FAILURES_MIN: u32 = 2;

/// What the nodes have done with one kind of operation while no fault was active.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// The node of the last success, and since when there was no fault.
    last: Option<(usize, Option<Instant>)>,
    switches: u32,
    /// The nodes that have had a success.
    served: BTreeSet<usize>,
    /// For each node, its failures since its last answer, and whether one of them hung.
    failures: BTreeMap<usize, (u32, bool)>,
}

impl Peers {
    pub fn add_success(&mut self, node: usize, quiet_since: Option<Instant>) {
        match self.last.replace((node, quiet_since)) {
            _ if self.switches >= SWITCHES_MIN => {}
            Some((before, since)) if since == quiet_since => self.switches += u32::from(before != node),
            _ => self.switches = 0,
        }
        self.served.insert(node);
        self.excuse(node);
    }

    /// Takes note of an answer that is no success and no failure, or of a node that need not serve.
    pub fn excuse(&mut self, node: usize) {
        self.failures.remove(&node);
    }

    pub fn add_failure(&mut self, node: usize, has_hung: bool) {
        let (count, hangs) = self.failures.entry(node).or_default();
        (*count, *hangs) = (*count + 1, *hangs || has_hung);
    }

    /// One that has never served may be a witness, unless it hangs.
    pub fn failing(&self) -> impl Iterator<Item = usize> {
        let is_failing = |node: &usize, &(count, hangs): &(u32, bool)| {
            self.switches >= SWITCHES_MIN && count >= FAILURES_MIN && (hangs || self.served.contains(node))
        };
        self.failures.iter().filter(move |(node, failures)| is_failing(node, failures)).map(|it| *it.0)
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
        peers.failing().collect()
    }

    #[test]
    fn only_nodes_beside_several_that_serve_are_failing() {
        assert_eq!(failing("0+ 1+ 0+ 1+ 0+ | 1- 1-"), [1]);
        assert_eq!(failing("0+ 1+ 0+ 1+ 0+ 2~ 2~"), [2]);
        assert!(failing("0+ 1+ 0+ 1+ 0+ 2- 2-").is_empty(), "a witness");
        assert!(failing("0+ 1+ 0+ 1+ 0+ 1- 1- 1+").is_empty(), "it is back");
        assert!(failing("0+ 1+ | 1+ 0+ | 0+ 1+ | 1+ 0+ 1~ 1~").is_empty(), "the primary changes");
    }
}
