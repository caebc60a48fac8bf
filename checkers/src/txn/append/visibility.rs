//! Fractured reads and causality of list-append transactions: what a read must not have missed.
//!
//! Every writer of a list's elements is visible to its reader, along with that writer's other appends (read
//! atomic) and its dependencies (causal). A visible append that is missing from a list is a violation.

use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};

use super::causes::without_a_cause;
use super::columns::Columns;
use super::depend::happened;
use super::versions::{NONE, Versions};
use crate::txn::causal::asked;
use crate::txn::causal::columns::{Access, INITIAL, ReadWriteHistory};
use crate::txn::causal::order::linear;
use crate::txn::findings::{Finding, Findings};
use crate::{Budget, Exhausted};

/// A read of a list, by position of its transaction among those that happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Seen {
    pub key: u32,
    pub len: u32,
    // Where the reader's earlier reads from others end in `Lists::plain`.
    before: u32,
}

pub(super) struct Lists {
    pub plain: ReadWriteHistory,
    // Parallel to `plain.writes`: the list index of the transaction's last append, or `NONE` if it was never
    // read.
    place: Vec<u32>,
    // Lists read by each transaction.
    first: Vec<u32>,
    seen: Vec<Seen>,
}

/// A read that lacks an append on which its transaction depends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Miss {
    pub reader: u32,
    pub writer: u32,
    pub seen: Seen,
}

/// Adds `fractured-read`, `fractured-read-process`, and `causality-violation` (`-process` where it takes the order
/// of processes to see it) to the findings. An error if the budget ended before all of the latter were found.
pub fn judge_visibility(c: &mut Columns, v: &Versions, budget: &Budget) -> Result<(), Exhausted> {
    let mut lists = lists(c, v);
    let mut findings = std::mem::take(&mut c.findings);
    fractured(c, &lists, &mut findings);
    let result = causality(c, &mut lists, budget, &mut findings);
    c.findings = findings;
    result
}

fn causality(
    c: &Columns,
    lists: &mut Lists,
    budget: &Budget,
    findings: &mut Findings,
) -> Result<(), Exhausted> {
    let (order, by_process, keys) = match linear(&lists.plain) {
        Some(order) => {
            let missed = known_to_processes(lists, &order, budget)?;
            let mut keys: Vec<u32> = missed.iter().map(|m| m.seen.key).collect();
            keys.sort_unstable();
            keys.dedup();
            (order, missed, keys)
        }
        // Process order and reads-from form a cycle, which cycle detection reports. Continue with reads-from
        // only.
        None => {
            lists.forget_processes();
            let Some(order) = linear(&lists.plain) else { return Ok(()) };
            (order, Vec::new(), (0..c.keys.len() as u32).collect())
        }
    };
    let by_reads = without_a_cause(lists, &order, &keys, budget)?;
    let told: FxHashSet<(u32, Seen)> = by_reads.iter().map(|m| (m.reader, m.seen)).collect();
    for miss in by_reads {
        report(c, lists, "causality-violation", miss, findings);
    }
    for miss in by_process.into_iter().filter(|m| !told.contains(&(m.reader, m.seen))) {
        report(c, lists, "causality-violation-process", miss, findings);
    }
    Ok(())
}

/// Reads that lack what their transaction depends on through reads and the order of processes.
fn known_to_processes(lists: &Lists, order: &[u32], budget: &Budget) -> Result<Vec<Miss>, Exhausted> {
    let p = &lists.plain;
    // The key, place and writer of each append so far.
    let mut appended: BTreeSet<(u32, u32, u32)> = BTreeSet::new();
    let mut missed = Vec::new();
    asked::visit(p, order, &lists.last_missed(order), budget, |reader, past| {
        for &seen in lists.seen_by(reader) {
            let lacking = appended.range((seen.key, seen.len, 0)..=(seen.key, NONE, NONE));
            if let Some(&(.., writer)) = lacking.rev().find(|&&(.., writer)| past.has(writer)) {
                missed.push(Miss { reader, writer, seen });
            }
        }
        appended.extend(lists.appended_by(reader).map(|(key, place)| (key, place, reader)));
    })?;
    Ok(missed)
}

impl Lists {
    pub fn seen_by(&self, t: u32) -> &[Seen] {
        &self.seen[self.first[t as usize] as usize..self.first[t as usize + 1] as usize]
    }

    /// The lists to which a transaction appended, and the place of its last append there.
    pub fn appended_by(&self, t: u32) -> impl Iterator<Item = (u32, u32)> {
        let from = self.plain.write_first[t as usize] as usize;
        self.plain.writes_of(t).iter().copied().zip(self.place[from..].iter().copied())
    }

    fn write_of(&self, t: u32, key: u32) -> Option<usize> {
        let at = self.plain.writes_of(t).binary_search(&key).ok()?;
        Some(self.plain.write_first[t as usize] as usize + at)
    }

    fn place_of(&self, t: u32, key: u32) -> Option<u32> {
        self.write_of(t, key).map(|write| self.place[write])
    }

    /// Of each transaction, the position in `order` of the last reader that lacks one of its appends; 0 if there is none.
    fn last_missed(&self, order: &[u32]) -> Vec<u32> {
        let reads = (0..)
            .zip(order)
            .flat_map(|(at, &t)| self.seen_by(t).iter().map(move |seen| (seen.key, seen.len, at)));
        let mut reads: Vec<(u32, u32, u32)> = reads.collect();
        reads.sort_unstable();
        for i in 1..reads.len() {
            if reads[i].0 == reads[i - 1].0 {
                reads[i].2 = reads[i].2.max(reads[i - 1].2);
            }
        }
        let last = |(key, place): (u32, u32)| {
            let shorter = &reads[..reads.partition_point(|&(its, len, _)| (its, len) <= (key, place))];
            shorter.last().filter(|read| read.0 == key).map_or(0, |read| read.2)
        };
        (0..self.plain.len() as u32).map(|t| self.appended_by(t).map(last).max().unwrap_or(0)).collect()
    }

    /// Makes each transaction a process of its own.
    fn forget_processes(&mut self) {
        let n = self.plain.len() as u32;
        (self.plain.sessions, self.plain.session, self.plain.place) =
            (n, (0..n).collect(), vec![1; n as usize]);
        self.plain.apart.clear();
    }
}

fn lists(c: &Columns, v: &Versions) -> Lists {
    let kept = happened(c, v);
    let mut position = vec![NONE; c.txns.len()];
    let mut p = ReadWriteHistory::default();
    for (t, _) in kept.iter().enumerate().filter(|(_, k)| **k) {
        position[t] = p.txns.len() as u32;
        p.txns.push(c.txns[t]);
    }
    p.form_sessions();
    p.keys = c.keys.clone();
    // An observed append with no definite list position gets index 0, so that it is not treated as unread.
    let mut in_list: Vec<u32> = v.observed.iter().map(|&observed| if observed { 0 } else { NONE }).collect();
    for key in 0..c.keys.len() as u32 {
        for (at, &a) in v.writers(key).iter().enumerate().filter(|(_, a)| **a != NONE) {
            in_list[a as usize] = at as u32;
        }
    }
    let (mut reads, mut appends) =
        (c.reads.iter().enumerate().peekable(), c.appends.iter().enumerate().peekable());
    let (mut place, mut first, mut seen) = (Vec::new(), Vec::new(), Vec::new());
    for (t, &keep) in kept.iter().enumerate() {
        let t = t as u32;
        if keep {
            p.read_first.push(p.reads.len() as u32);
            p.write_first.push(p.writes.len() as u32);
            first.push(seen.len() as u32);
        }
        let mut own: Vec<(u32, u32)> = Vec::new();
        while let Some((a, append)) = appends.next_if(|(_, a)| a.txn == t) {
            own.push((append.key, in_list[a]));
        }
        while let Some((r, read)) = reads.next_if(|(_, r)| r.txn == t) {
            if !keep || c.odd.binary_search(&(r as u32)).is_ok() {
                continue;
            }
            seen.push(Seen { key: read.key, len: read.len, before: p.reads.len() as u32 });
            for &a in &v.writers(read.key)[..read.len as usize] {
                let writer = if a == NONE { NONE } else { position[c.appends[a as usize].txn as usize] };
                if writer != NONE && writer != position[t as usize] {
                    p.reads.push(Access { key: read.key, from: writer });
                }
            }
        }
        if keep {
            own.sort_unstable();
            for (i, &(key, at)) in own.iter().enumerate() {
                if own.get(i + 1).is_none_or(|n| n.0 != key) {
                    p.writes.push(key);
                    place.push(at);
                }
            }
        }
    }
    p.read_first.push(p.reads.len() as u32);
    p.write_first.push(p.writes.len() as u32);
    first.push(seen.len() as u32);
    Lists { plain: p, place, first, seen }
}

fn fractured(c: &Columns, lists: &Lists, findings: &mut Findings) {
    let p = &lists.plain;
    let mut last: FxHashMap<(u32, u32), u32> = FxHashMap::default();
    for t in 0..p.len() as u32 {
        let lists_read = lists.seen_by(t);
        let mut writers: Vec<u32> = p.reads_of(t).iter().map(|r| r.from).filter(|&w| w != INITIAL).collect();
        writers.sort_unstable();
        writers.dedup();
        for s in lists_read {
            for &w in &writers {
                if lists.place_of(w, s.key).is_some_and(|at| at >= s.len) {
                    let miss = Miss { reader: t, writer: w, seen: *s };
                    report(c, lists, "fractured-read", miss, findings);
                    let earlier = &p.reads[p.read_first[t as usize] as usize..s.before as usize];
                    if earlier.iter().any(|r| r.from == w) {
                        report(c, lists, "non-monotonic-atomic-view", miss, findings);
                    }
                }
            }
            let own = last.get(&(p.session[t as usize], s.key)).copied();
            if let Some(writer) = own.filter(|&w| lists.place_of(w, s.key).is_some_and(|at| at >= s.len)) {
                report(c, lists, "fractured-read-process", Miss { reader: t, writer, seen: *s }, findings);
            }
        }
        for &key in p.writes_of(t) {
            last.insert((p.session[t as usize], key), t);
        }
    }
}

fn report(c: &Columns, lists: &Lists, kind: &'static str, miss: Miss, findings: &mut Findings) {
    let Miss { reader, writer, seen } = miss;
    let index = |t: u32| lists.plain.txns[t as usize].index;
    findings.add(kind, || {
        let how = match kind {
            "fractured-read" => "saw another write of that transaction",
            "non-monotonic-atomic-view" => "had already seen another write of that transaction",
            "fractured-read-process" => "came later in the same process",
            _ => "depends on that transaction",
        };
        let text = format!(
            "#{} read {} elements from key {} without what #{} appended to it, although the reader {how}.",
            index(reader),
            seen.len,
            c.keys.name(seen.key),
            index(writer)
        );
        Finding::new(vec![index(reader), index(writer)], text)
    });
}
