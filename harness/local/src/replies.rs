//! The fault `lost-reply` on real packets: remembers the connections that have carried a selected request.

use std::collections::HashMap;

use squall_cluster::connections::ReplyRule;
use squall_cluster::{Endpoint, Random};
use squall_link::tls;

use crate::policy::Nanos;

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
    /// Connections whose next reply is lost, each as server and client, with the time at which that reply began.
    awaited: HashMap<(End, End), Option<Nanos>>,
    lost: u64,
}

impl Replies {
    pub fn add(&mut self, fault: u32, rule: ReplyRule, seed: u64) {
        let random = Random::new(seed ^ u64::from(fault));
        self.0.push(Active { fault, rule, random, awaited: HashMap::new(), lost: 0 });
    }

    /// Removes the rules of a fault, and returns how many replies they have discarded.
    pub fn remove(&mut self, fault: u32) -> u64 {
        self.0.extract_if(.., |active| active.fault == fault).map(|active| active.lost).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Looks at a TCP segment. If it is a reply that must be lost, returns whether the client and the server are reset now.
    pub fn loses(&mut self, from: End, to: End, payload: &[u8], now: Nanos) -> Option<[bool; 2]> {
        for active in &mut self.0 {
            let is_muted = |began: &&mut Option<Nanos>| began.is_some() || !payload.is_empty();
            if let Some(began) = active.awaited.get_mut(&(from, to)).filter(is_muted) {
                let is_over = began.map_or(!tls::is_record(payload), |began| now >= began + tls::GRACE);
                let is_first = began.is_none();
                began.get_or_insert(now);
                active.lost += u64::from(is_first);
                if is_over {
                    active.awaited.remove(&(from, to));
                }
                return Some([is_first, is_over]);
            }
            if active.rule.selects(from, to, payload) && active.random.hits(active.rule.share) {
                active.awaited.entry((to, from)).or_default();
            }
        }
        None
    }
}
