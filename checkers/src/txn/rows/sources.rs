//! Which versions a read can have seen, and which of them are likely.

use std::cell::Cell;

use squall_history::NEVER;

use super::table::{Demand, Table};
use crate::txn::causal::columns::INITIAL;
use crate::txn::order::Txn;

/// Versions on each side of a reader that are tried before the others are even listed.
const NEAR: usize = 16;

/// The probable moment of a transaction's effect, in half ranks.
pub(super) fn middle(txn: &Txn) -> i64 {
    i64::from(txn.invoked) + i64::from(if txn.completed == NEVER { txn.invoked } else { txn.completed })
}

/// How real time orders transactions.
#[derive(Clone, Copy)]
pub(super) enum Time<'a> {
    Ignored,
    Real,
    /// As if the transactions had been invoked at these ranks, which may be earlier than the true ones.
    Relaxed(&'a [Cell<u32>]),
}

impl Time<'_> {
    pub fn of(realtime: bool) -> Self {
        if realtime { Time::Real } else { Time::Ignored }
    }

    pub fn precedes(self, table: &Table, earlier: u32, later: u32) -> bool {
        let begin = match self {
            Time::Ignored => return false,
            Time::Real => table.txns[later as usize].invoked,
            Time::Relaxed(begins) => begins[later as usize].get(),
        };
        table.txns[earlier as usize].completed < begin
    }
}

/// One demand of one reader.
#[derive(Clone, Copy)]
pub(super) struct Sources<'a> {
    table: &'a Table,
    reader: u32,
    demand: Demand,
    time: Time<'a>,
    /// The writer that time puts between the reader and all versions that were complete before it began.
    pub overwriter: Option<u32>,
}

impl<'a> Sources<'a> {
    pub fn new(table: &'a Table, reader: u32, demand: Demand, time: Time<'a>) -> Self {
        Sources::among(table, reader, demand, time, |_| true)
    }

    /// Like `new`, but only transactions that `count` overwrite a version.
    pub fn among(
        table: &'a Table,
        reader: u32,
        demand: Demand,
        time: Time<'a>,
        counts: impl Fn(u32) -> bool,
    ) -> Self {
        let versions =
            if matches!(time, Time::Ignored) { &[] } else { &table.versions[demand.key as usize][..] };
        let earlier = versions[..versions.partition_point(|version| version.txn < reader)].iter().rev();
        let overwriter =
            earlier.map(|version| version.txn).find(|&t| time.precedes(table, t, reader) && counts(t));
        Sources { table, reader, demand, time, overwriter }
    }

    /// Whether time allows a read of this transaction's version, or of the initial one.
    pub fn is_in_time(&self, source: u32) -> bool {
        let precedes = |earlier, later| self.time.precedes(self.table, earlier, later);
        match source {
            INITIAL => self.overwriter.is_none(),
            _ => !precedes(self.reader, source) && self.overwriter.is_none_or(|over| !precedes(source, over)),
        }
    }

    /// The possible sources that are `near` the reader, or the others.
    pub fn list(&self, near: bool) -> impl Iterator<Item = u32> + '_ {
        let offers = self.table.offers(self.demand);
        let at = offers.partition_point(|version| version.txn < self.reader);
        let (from, to) = (at.saturating_sub(NEAR), (at + NEAR).min(offers.len()));
        let parts = if near { [&offers[from..to], &[]] } else { [&offers[..from], &offers[to..]] };
        let versions = parts.into_iter().flatten().filter(|version| {
            version.txn != self.reader
                && self.is_in_time(version.txn)
                && self.table.satisfies(version.value, self.demand.wanted)
        });
        let initial = near && self.table.is_initial(self.demand) && self.is_in_time(INITIAL);
        versions.map(|version| version.txn).chain(initial.then_some(INITIAL))
    }

    /// The first writer that would be a source if it had not begun after the reader completed.
    pub fn too_late(&self) -> Option<u32> {
        self.table
            .writers(self.reader, self.demand)
            .find(|&writer| self.time.precedes(self.table, self.reader, writer))
    }

    /// The same as a list with the most likely last. `is_spent` tells unanswered transactions that took effect long ago.
    pub fn ranked(&self, near: bool, is_spent: impl Fn(u32) -> bool) -> Vec<u32> {
        let in_time = Sources::new(self.table, self.reader, self.demand, Time::Real);
        let moment = middle(&self.table.txns[self.reader as usize]);
        let doubt = |&source: &u32| {
            let txn = self.table.txns.get(source as usize);
            let class = match txn {
                _ if !in_time.is_in_time(source) => 2,
                Some(txn) if !txn.committed() => 1 + 2 * u8::from(is_spent(source)),
                _ => 0,
            };
            std::cmp::Reverse((class, (moment - txn.map_or(0, middle)).abs()))
        };
        let mut all: Vec<u32> = self.list(near).collect();
        all.sort_by_cached_key(doubt);
        all
    }
}

/// The source of a read that has only one, whatever the order is.
pub(super) fn only_source(table: &Table, reader: u32, demand: Demand) -> Option<u32> {
    if table.offers(demand).len() > NEAR {
        return None;
    }
    let mut all = table.writers(reader, demand).chain(table.is_initial(demand).then_some(INITIAL));
    all.next().filter(|_| all.next().is_none())
}
