//! The snapshots and commits that have to be ordered.

use std::cell::Cell;

use rustc_hash::FxHashMap;

use super::Moment;
use crate::txn::order::Txn;
use crate::txn::rows::rules::{Fresh, Rules, Shape};
use crate::txn::rows::sources::Time;
use crate::txn::rows::table::{Read, Table, Wanted};

/// By how many ranks a transaction first begins earlier, and the factor for each further time.
const SLACK: (u32, u32) = (32, 4);

/// The nodes of a transaction are consecutive, and the last is its commit.
pub(super) struct Nodes<'a> {
    pub table: &'a Table,
    pub rules: Rules,
    /// The first node of each transaction, and one more entry.
    first: Vec<u32>,
    owner: Vec<u32>,
    /// The node that comes before each in its transaction or, if the rules say so, in its process.
    previous: Vec<Option<u32>>,
    /// When each transaction counts as invoked, if real time only guides the search.
    begins: Vec<Cell<u32>>,
    has_relaxed: Cell<bool>,
}

impl<'a> Nodes<'a> {
    pub fn new(table: &'a Table, rules: Rules) -> Self {
        let mut nodes = Nodes {
            table,
            rules,
            first: vec![0],
            owner: Vec::new(),
            previous: Vec::new(),
            begins: Vec::new(),
            has_relaxed: Cell::new(false),
        };
        if table.has_time && !rules.realtime && rules.fresh != Fresh::Nothing {
            nodes.begins.extend(table.txns.iter().map(|txn| Cell::new(txn.invoked)));
        }
        let mut last: FxHashMap<u32, u32> = FxHashMap::default();
        for (t, txn) in table.txns.iter().enumerate() {
            let (reads, writes) = (&table.reads[t], !table.writes[t].is_empty());
            let snapshots = match rules.shape {
                // A condition is tested at the commit.
                _ if !txn.committed() => 0,
                Shape::Serial => 0,
                Shape::Snapshot | Shape::Prefix => u32::from(writes && !reads.is_empty()),
                Shape::Statements => reads.last().map_or(0, |read| read.step + u32::from(writes)),
            };
            let first = nodes.owner.len() as u32;
            nodes.owner.extend((0..=snapshots).map(|_| t as u32));
            nodes.previous.push(last.get(&txn.process).copied());
            nodes.previous.extend((first..first + snapshots).map(Some));
            nodes.first.push(first + snapshots + 1);
            if rules.sessions && txn.committed() {
                last.insert(txn.process, first + snapshots);
            }
        }
        nodes
    }

    pub fn time(&self) -> Time<'_> {
        if self.begins.is_empty() { Time::of(self.rules.realtime) } else { Time::Relaxed(&self.begins) }
    }

    /// Whether time puts one node before another.
    pub fn precedes(&self, earlier: u32, later: u32) -> bool {
        self.time().precedes(self.table, self.owner(earlier), self.owner(later))
    }

    pub fn is_relaxed(&self, txn: u32) -> bool {
        self.begins.get(txn as usize).is_some_and(|begin| begin.get() < self.table.txns[txn as usize].invoked)
    }

    /// Lets a transaction begin a little before another one. False if it did already.
    pub fn release(&self, txn: u32, before: u32) -> bool {
        self.has_relaxed.set(self.is_guided());
        let moment = self.table.txns[before as usize].invoked.saturating_sub(SLACK.0);
        self.begins.get(txn as usize).is_some_and(|begin| begin.replace(moment.min(begin.get())) > moment)
    }

    pub fn has_relaxed(&self) -> bool {
        self.has_relaxed.get()
    }

    /// Whether real time guides the search, although the rules do not follow it.
    pub fn is_guided(&self) -> bool {
        !self.begins.is_empty()
    }

    /// Lets these transactions begin earlier. False if none can, so that time is not what contradicts them.
    pub fn relax(&self, txns: &[u32]) -> bool {
        self.has_relaxed.set(self.is_guided());
        let mut has_moved = false;
        for &txn in txns {
            let Some(begin) = self.begins.get(txn as usize) else { break };
            let invoked = self.table.txns[txn as usize].invoked;
            let slack = (invoked - begin.get()).saturating_mul(SLACK.1).max(SLACK.0);
            has_moved |= begin.replace(invoked.saturating_sub(slack)) > 0;
        }
        has_moved
    }

    pub fn len(&self) -> usize {
        self.owner.len()
    }

    pub fn owner(&self, node: u32) -> u32 {
        self.owner[node as usize]
    }

    pub fn txn(&self, node: u32) -> &'a Txn {
        &self.table.txns[self.owner(node) as usize]
    }

    pub fn begin(&self, txn: u32) -> u32 {
        self.first[txn as usize]
    }

    pub fn commit(&self, txn: u32) -> u32 {
        self.first[txn as usize + 1] - 1
    }

    pub fn previous(&self, node: u32) -> Option<u32> {
        self.previous[node as usize]
    }

    pub fn moment(&self, node: u32) -> Moment {
        let txn = self.owner(node);
        Moment { txn, part: node - self.begin(txn), commits: node == self.commit(txn) }
    }

    /// The node at which a read of a transaction takes place.
    pub fn of_read(&self, txn: u32, read: &Read) -> u32 {
        let step = if self.rules.shape == Shape::Statements { read.step } else { 0 };
        (self.begin(txn) + step).min(self.commit(txn))
    }

    /// Whether such a read has to see the latest version.
    pub fn is_fresh(&self, wanted: Wanted) -> bool {
        match self.rules.fresh {
            Fresh::All => true,
            Fresh::Items => !matches!(wanted, Wanted::Missed(_)),
            Fresh::Nothing => false,
        }
    }
}
