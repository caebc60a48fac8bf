//! Reads and writes in columns: transactions of any size, a single operation being a transaction of one.
//!
//! Every read is resolved to the write whose value it returned. Where several writes that may have happened share a
//! value, or one wrote what the key held at the beginning, reads of it are left open ([`super::open`]) and the history
//! is called ambiguous. Transactions of unknown outcome are kept only if somebody read from them: the others
//! may simply never have happened. What is wrong with a read by itself (aborted, intermediate, thin air,
//! internal) is found here.

use std::sync::Arc;

use squall_history::{Accesses, History, Value};

use super::draft::Draft;
use super::open::Open;
use super::processes::Apart;
use super::resolve::{owners, resolve};
use crate::txn::findings::Findings;
use crate::txn::intern::{Codes, Interner};
use crate::txn::order::Txn;

/// The read saw the initial value.
pub const INITIAL: u32 = u32::MAX;
/// The read's source is unknown, or no write explains it.
pub const UNKNOWN: u32 = u32::MAX - 1;

/// A read from another transaction (or of the initial value), or a transaction's last write of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Access {
    /// The key.
    pub key: u32,
    /// Reads: position of the transaction that wrote the value, or [`INITIAL`].
    pub from: u32,
}

/// A history of reads and writes.
#[derive(Clone, Debug, Default)]
pub struct ReadWriteHistory {
    /// Transactions that happened, in order of invocation.
    pub txns: Vec<Txn>,
    /// The session of each, numbered from 0: its process, or itself if it is [`ReadWriteHistory::apart`].
    pub session: Vec<u32>,
    /// Number of sessions.
    pub sessions: u32,
    /// The place of each in its session, from 1.
    pub place: Vec<u32>,
    /// The transactions that have a session of their own, in order.
    pub apart: Vec<Apart>,
    /// Of each transaction: where its reads begin; one more entry at the end.
    pub read_first: Vec<u32>,
    /// External reads in program order; own and unresolved reads are left out.
    pub reads: Vec<Access>,
    /// Of each transaction: where its written keys begin in `writes`; one more entry at the end.
    pub write_first: Vec<u32>,
    /// Written keys, ascending within a transaction, each once.
    pub writes: Vec<u32>,
    /// Names of keys.
    pub keys: Interner,
    /// Anomalies of individual reads.
    pub findings: Findings,
    /// Descriptions of read values that have several possible writers.
    pub ambiguous: Vec<String>,
    /// The reads left unresolved by that ambiguity.
    pub open: Option<Arc<Open>>,
    /// Pairs of writers of a key of which the first is known to come first in the order of versions.
    pub ordered: Vec<(u32, u32)>,
    /// Whether an operation consists of several reads and writes.
    pub composed: bool,
    /// Operations that are neither reads nor writes, and did not fail.
    pub ignored: u64,
    /// Written values of transactions, for explanations: (transaction, key) → code of the last value.
    pub codes: Codes,
    /// Parallel to `writes`: the code of the last value written.
    pub written: Vec<i64>,
}

/// The earlier name of [`ReadWriteHistory`].
pub type Plain = ReadWriteHistory;

impl ReadWriteHistory {
    /// The reads of a transaction.
    pub fn reads_of(&self, t: u32) -> &[Access] {
        &self.reads[self.read_first[t as usize] as usize..self.read_first[t as usize + 1] as usize]
    }

    /// The keys that a transaction writes, ascending.
    pub fn writes_of(&self, t: u32) -> &[u32] {
        &self.writes[self.write_first[t as usize] as usize..self.write_first[t as usize + 1] as usize]
    }

    /// Whether a transaction writes a key.
    pub fn writes_key(&self, t: u32, key: u32) -> bool {
        let keys = self.writes_of(t);
        if keys.len() < 9 { keys.contains(&key) } else { keys.binary_search(&key).is_ok() }
    }

    /// The last value that a transaction wrote to a key.
    pub fn value(&self, t: u32, key: u32) -> Option<Value> {
        let at = self.writes_of(t).iter().position(|&k| k == key)?;
        Some(self.codes.value(self.written[self.write_first[t as usize] as usize + at]))
    }

    /// The reason why the history cannot be checked, if it has operations with unknown effects.
    pub fn unreadable(&self) -> Option<String> {
        let several = if self.ignored == 1 { "operation is" } else { "operations are" };
        let text = || {
            format!(
                "{} {several} neither reads nor writes of single values: the effect is unknown; steps are r, w, insert, \
                 delete, scan and rp, and --function FROM=TO renames others",
                self.ignored
            )
        };
        (self.ignored > 0).then(text)
    }

    /// Number of transactions.
    pub fn len(&self) -> usize {
        self.txns.len()
    }

    /// Whether nothing happened.
    pub fn is_empty(&self) -> bool {
        self.txns.is_empty()
    }
}

/// Reads a history. `initial` is the value of every key before the first write.
pub fn plain(history: &History, initial: &Value) -> ReadWriteHistory {
    from_draft(Draft::of_history(history, initial), initial)
}

/// Reads a history in columns. `initial` is the value of every key before the first write.
pub fn plain_of_accesses(accesses: Accesses, initial: &Value) -> ReadWriteHistory {
    let draft = Draft::of_accesses(&accesses, initial);
    drop(accesses);
    from_draft(draft, initial)
}

fn from_draft(d: Draft, initial: &Value) -> ReadWriteHistory {
    let mut d = d;
    let initial = d.codes.code(initial);
    let genesis = genesis(&d, initial);
    let owner = owners(&d);
    let mut out =
        ReadWriteHistory { ignored: d.ignored, composed: d.composed, ..ReadWriteHistory::default() };
    let (source, open) = resolve(&d, &owner, initial, genesis, &mut out);
    if !open.is_empty() {
        let ambiguous = std::mem::take(&mut out.ambiguous);
        let open = Open { draft: d, owner, source, genesis, reads: open, found: out };
        let unresolved = open.unresolved();
        return ReadWriteHistory { ambiguous, open: Some(Arc::new(open)), ..unresolved };
    }
    let kept = happened(&d, &owner, &source, genesis);
    let source = writers(&owner, source, &kept);
    drop(owner);
    emit(d, &source, &kept, out)
}

/// Histories below this size are read without a shortcut for initial values.
const FEW: usize = 500;

/// Finds a transaction that only writes initial values and is alone in its session, as some formats have. It
/// is treated as the initial state. Short histories keep it as an ordinary transaction, which is exact but
/// would make too many reads ambiguous in a long history.
fn genesis(d: &Draft, initial: i64) -> Option<u32> {
    if d.txns.len() < FEW {
        return None;
    }
    let candidate = (0..d.txns.len()).find(|&t| {
        let writes_initial = |e| {
            let event = d.event(e);
            event.write && event.code == initial
        };
        !d.events_of(t).is_empty() && d.events_of(t).all(writes_initial)
    })?;
    let process = d.txns[candidate].process;
    let alone = d.txns.iter().filter(|t| t.process == process).count() == 1;
    (alone && d.txns[candidate].committed()).then_some(candidate as u32)
}

/// Marks the transactions that took effect: `ok` ones and, transitively, the indeterminate ones that they
/// read from.
pub(super) fn happened(d: &Draft, owner: &[u32], source: &[u32], genesis: Option<u32>) -> Vec<bool> {
    let mut kept: Vec<bool> = d.txns.iter().map(Txn::committed).collect();
    if genesis.is_none() && !kept.contains(&false) {
        return kept;
    }
    if let Some(g) = genesis {
        kept[g as usize] = false;
    }
    let mut found: Vec<u32> = Vec::new();
    for (e, &s) in source.iter().enumerate() {
        if s < UNKNOWN && d.txns[owner[e] as usize].committed() && !d.event(e as u32).write {
            let writer = owner[s as usize];
            if !std::mem::replace(&mut kept[writer as usize], true) {
                found.push(writer);
            }
        }
    }
    // A transaction with unknown outcome may depend on another such transaction.
    while let Some(t) = found.pop() {
        for e in d.events_of(t as usize).filter(|&e| !d.event(e).write) {
            let s = source[e as usize];
            if s < UNKNOWN && !std::mem::replace(&mut kept[owner[s as usize] as usize], true) {
                found.push(owner[s as usize]);
            }
        }
    }
    kept
}

/// Converts each read's source from a write event to the writer's position among the kept transactions.
pub(super) fn writers(owner: &[u32], mut source: Vec<u32>, kept: &[bool]) -> Vec<u32> {
    let mut position = vec![u32::MAX; kept.len()];
    for (next, (t, _)) in kept.iter().enumerate().filter(|(_, kept)| **kept).enumerate() {
        position[t] = next as u32;
    }
    for event in source.iter_mut().filter(|event| **event < UNKNOWN) {
        *event = position[owner[*event as usize] as usize];
    }
    source
}

/// Fills `out` with the kept transactions. `source` comes from [`writers`].
pub(super) fn emit(
    mut d: Draft,
    source: &[u32],
    kept: &[bool],
    mut out: ReadWriteHistory,
) -> ReadWriteHistory {
    let mut last: Vec<(u32, i64)> = Vec::new();
    for (t, _) in kept.iter().enumerate().filter(|(_, kept)| **kept) {
        out.read_first.push(out.reads.len() as u32);
        out.write_first.push(out.writes.len() as u32);
        last.clear();
        for e in d.events_of(t) {
            let event = d.event(e);
            if event.write {
                last.push((event.key, event.code));
                continue;
            }
            match source[e as usize] {
                UNKNOWN => {}
                from => out.reads.push(Access { key: event.key, from }),
            }
        }
        last.sort_by_key(|&(key, _)| key);
        for (i, &(key, code)) in last.iter().enumerate() {
            if last.get(i + 1).is_none_or(|&(next, _)| next != key) {
                out.writes.push(key);
                out.written.push(code);
            }
        }
    }
    out.read_first.push(out.reads.len() as u32);
    out.write_first.push(out.writes.len() as u32);
    let mut kept = kept.iter();
    d.txns.retain(|_| kept.next() == Some(&true));
    out.txns = d.txns;
    out.form_sessions();
    out.keys = d.keys;
    out.codes = d.codes;
    out
}
