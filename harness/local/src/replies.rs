//! The fault `lost-reply` on real packets: remembers the connections that have carried a selected request.

use std::collections::HashSet;

use squall_cluster::connections::ReplyRule;
use squall_cluster::{Endpoint, Random};

/// One end of a TCP connection.
pub(crate) type End = (Endpoint, u16);

/// The active rules.
#[derive(Debug, Default)]
pub(crate) struct Replies(Vec<Active>);

#[derive(Debug)]
struct Active {
    fault: u32,
    rule: ReplyRule,
    random: Random,
    /// Connections whose next reply is lost, each as server and client.
    awaited: HashSet<(End, End)>,
    lost: u64,
}

impl Replies {
    pub fn add(&mut self, fault: u32, rule: ReplyRule, seed: u64) {
        let random = Random::new(seed ^ u64::from(fault));
        self.0.push(Active { fault, rule, random, awaited: HashSet::new(), lost: 0 });
    }

    /// Removes the rules of a fault, and returns how many replies they have discarded.
    pub fn remove(&mut self, fault: u32) -> u64 {
        self.0.extract_if(.., |active| active.fault == fault).map(|active| active.lost).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks at a TCP segment, and returns whether it is a reply that must be lost.
    pub fn loses(&mut self, from: End, to: End, payload: &[u8]) -> bool {
        if payload.is_empty() {
            return false;
        }
        for active in &mut self.0 {
            if active.awaited.remove(&(from, to)) {
                active.lost += 1;
                return true;
            }
            if active.rule.selects(from, to, payload) && active.random.hits(active.rule.share) {
                active.awaited.insert((to, from));
            }
        }
        false
    }
}
