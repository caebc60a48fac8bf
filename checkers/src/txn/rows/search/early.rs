//! Finds the transactions that may have taken effect before their invocation.
//!
//! The search is only quick while real time binds nearly all transactions. So it matters that those are released which are really
//! early, and not their neighbours.

use super::nodes::Nodes;
use crate::txn::causal::columns::INITIAL;
use crate::txn::rows::sources::{Sources, Time, only_source};
use crate::txn::rows::table::{Demand, Seen, Wanted};

/// How many later writers of a key are offered to a read.
const OFFERED: usize = 32;
/// After so many refutations, those that they share are no longer taken for the cause.
const ROUNDS: u32 = 3;

/// Releases the transactions that real time cannot hold: those that were read before they began, and those that read a version
/// which was overwritten before they began.
fn release_evident(nodes: &Nodes<'_>) {
    let table = nodes.table;
    for (reader, reads) in (0..).zip(&table.reads).filter(|(t, _)| table.txns[*t as usize].committed()) {
        for read in reads {
            let Seen::One(demand) = read.seen else { continue };
            let Some(source) = only_source(table, reader, demand) else { continue };
            if source != INITIAL && Time::Real.precedes(table, reader, source) {
                nodes.release(source, reader);
            } else if nodes.is_fresh(demand.wanted)
                && !Sources::new(table, reader, demand, Time::Real).is_in_time(source)
            {
                nodes.release(reader, if source == INITIAL { 0 } else { source });
            }
        }
    }
}

/// Which transactions are released.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// Those that are evidently early, and then those that the latest refutations share: an early one is in each, until it may begin
    /// early enough. This suits few early transactions among many.
    Suspects,
    /// All of each refutation, by a little at first. This also finds late ones, which make many others look early.
    Neighbours,
}

impl Way {
    pub const ALL: [Way; 2] = [Way::Suspects, Way::Neighbours];
}

pub(super) struct Suspects {
    way: Way,
    common: Vec<u32>,
    rounds: u32,
}

impl Suspects {
    pub fn new(nodes: &Nodes<'_>, way: Way) -> Self {
        if way == Way::Suspects && nodes.is_guided() {
            release_evident(nodes);
        }
        Suspects { way, common: Vec::new(), rounds: 0 }
    }

    /// Releases some transactions for which these have no order. False if time is not what contradicts them.
    pub fn release(&mut self, nodes: &Nodes<'_>, refuted: &[u32]) -> bool {
        if self.way == Way::Neighbours {
            return nodes.relax(refuted);
        }
        self.common.retain(|txn| refuted.binary_search(txn).is_ok());
        if self.common.is_empty() || self.rounds == ROUNDS {
            (self.common, self.rounds) = (refuted.to_vec(), 0);
        }
        self.rounds += 1;
        let has_moved =
            nodes.relax(&self.common) | (nodes.is_guided() && release_sources(nodes, &self.common));
        has_moved || nodes.relax(refuted)
    }
}

/// Releases later transactions that can explain why these found no row. False if there is none left.
fn release_sources(nodes: &Nodes<'_>, readers: &[u32]) -> bool {
    let (table, mut has_moved) = (nodes.table, false);
    let first = readers.iter().copied().min().unwrap_or(0);
    for &reader in readers {
        let demands = table.reads[reader as usize].iter().flat_map(|read| table.demands(read));
        let is_open = |demand: &Demand| {
            !matches!(demand.wanted, Wanted::Is(_)) || only_source(table, reader, *demand).is_none()
        };
        for demand in demands.filter(is_open) {
            let offers = table.offers(demand);
            let later = offers[offers.partition_point(|version| version.txn <= reader)..].iter();
            for version in later.filter(|it| table.satisfies(it.value, demand.wanted)).take(OFFERED) {
                if nodes.time().precedes(table, reader, version.txn) && may_move(nodes, version.txn, reader) {
                    has_moved |= nodes.release(version.txn, first);
                }
            }
        }
    }
    has_moved
}

/// Whether a transaction can come before `reader` without moving one that it has read from.
fn may_move(nodes: &Nodes<'_>, txn: u32, reader: u32) -> bool {
    let table = nodes.table;
    table.reads[txn as usize].iter().all(|read| {
        let Seen::One(demand) = read.seen else { return true };
        only_source(table, txn, demand)
            .is_none_or(|it| it == INITIAL || !nodes.time().precedes(table, reader, it))
    })
}
