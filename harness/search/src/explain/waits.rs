//! What a node did not wait for before it answered: another node, or a disk.

use std::collections::{BTreeMap, BTreeSet};

use squall_history::{Op, Outcome};
use squall_simulated::internal::{Sent, Traffic};

use super::tell::Teller;
use crate::run::times::origin;

/// Whether a node that learns something at `from` can have heard by `until` from another node that knows of it. `messages`
/// are those between nodes, in the order in which they were sent.
fn has_round_trip<'a>(messages: impl Iterator<Item = &'a Sent>, node: u8, (from, until): (u64, u64)) -> bool {
    let mut knows_since = BTreeMap::from([(node, from)]);
    for Sent { at, arrived, hosts: [sender, receiver], .. } in messages.take_while(|it| it.at <= until) {
        let is_informed = knows_since.get(sender).is_some_and(|since| since <= at);
        let Some(arrived) = arrived.filter(|arrived| is_informed && *arrived <= until) else { continue };
        if *receiver == node {
            return true;
        }
        knows_since.entry(*receiver).and_modify(|since| *since = arrived.min(*since)).or_insert(arrived);
    }
    false
}

impl Teller<'_> {
    /// Sentences about a successful operation of a client of `node`, each with a space before it.
    pub(super) fn not_awaited(&self, op: &Op<'_>, node: &str, writes: bool) -> String {
        let host = (0..u8::MAX).find(|host| self.node(*host) == Some(node));
        let Some((traffic, host)) = self.traffic.zip(host).filter(|_| op.outcome == Outcome::Ok) else {
            return String::new();
        };
        let during = (origin(self.history) + op.start, origin(self.history) + op.end);
        let alone = self.answers_alone(traffic, host, during);
        let alone = alone.then(|| format!(" {node} answers without a round trip to another node."));
        let unflushed = self.flushers(traffic, host, during).filter(|_| writes);
        alone.into_iter().chain(unflushed).collect()
    }

    /// False also if the client may have had its answer from another node, or if nodes never talk.
    fn answers_alone(&self, traffic: &Traffic, host: u8, during: (u64, u64)) -> bool {
        let is_node = |host: &u8| self.node(*host).is_some();
        let between = || traffic.messages.iter().filter(|it| it.hosts.iter().all(is_node));
        let answers = traffic.messages.iter().filter(|it| is_node(&it.hosts[0]) && !is_node(&it.hosts[1]));
        let last = answers.filter(|it| it.arrived.is_some_and(|at| (during.0..=during.1).contains(&at)));
        let last = last.max_by_key(|it| it.arrived);
        last.is_some_and(|it| it.hosts[0] == host)
            && between().any(|it| it.hosts.contains(&host))
            && !has_round_trip(between(), host, during)
    }

    /// Which nodes have flushed during an operation, if its own has not and a disk loses data later.
    fn flushers(&self, traffic: &Traffic, host: u8, (from, until): (u64, u64)) -> Option<String> {
        self.witnessed.losses.iter().find(|loss| loss.at >= until && !loss.files.is_empty())?;
        let done = traffic.flushes.iter().filter(|it| it.from >= from && it.until <= until);
        let hosts: BTreeSet<u8> = done.map(|it| it.host).filter(|host| self.node(*host).is_some()).collect();
        match Vec::from_iter(hosts.iter().map(|host| self.host(*host))).join(", ") {
            _ if hosts.contains(&host) => None,
            none if none.is_empty() => {
                Some(" No node completes a flush that it began after the request.".into())
            }
            some => Some(format!(" A flush that began after the request is complete only on {some}.")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_to_something_later_is_a_round_trip() {
        let heard = |all: &[([u8; 2], u64, Option<u64>)]| {
            let all = all.iter().map(|&(hosts, at, arrived)| Sent { at, arrived, hosts, ..Sent::default() });
            has_round_trip(Vec::from_iter(all).iter(), 0, (10, 20))
        };
        assert!(heard(&[([0, 1], 11, Some(12)), ([1, 0], 13, Some(14))]));
        assert!(heard(&[([0, 1], 11, Some(12)), ([1, 2], 13, Some(14)), ([2, 0], 15, Some(16))]));
        assert!(!heard(&[([0, 1], 9, Some(12)), ([1, 0], 13, Some(14))]), "an earlier request");
        assert!(!heard(&[([0, 1], 11, Some(14)), ([1, 0], 13, Some(15))]), "they cross");
        assert!(!heard(&[([0, 1], 11, None), ([1, 0], 13, Some(14))]), "lost");
        assert!(!heard(&[([0, 1], 11, Some(12)), ([1, 0], 13, Some(21))]), "too late");
    }
}
