//! Derives the reads-from relation independently of the checkers. Deliberately favours simplicity over speed.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use squall_history::{History, Op, Outcome, Value};

use super::parts::{Does, initials, observed, parts};

/// A transaction of plain reads and writes that happened.
#[derive(Clone, Debug)]
pub(super) struct Txn {
    pub index: u32,
    pub process: u32,
    /// Whether it was answered: if not, it may take effect while its process goes on.
    pub answered: bool,
    pub invoked: u32,
    pub completed: u32,
    /// External reads in order: the key and the writer's position, or `None` for the initial value.
    pub reads: Vec<(Value, Option<usize>)>,
    /// The keys that it wrote.
    pub writes: BTreeSet<Value>,
}

/// What is known of a history of plain reads and writes.
#[derive(Clone, Debug, Default)]
pub(super) struct View {
    /// Transactions that happened: acknowledged ones, and those that somebody read from. In their order.
    pub txns: Vec<Txn>,
    /// Reads that no one transaction explains, as (operation, why).
    pub unexplained: Vec<(u32, &'static str)>,
}

/// The possible writers of a read value.
enum Source {
    Nobody,
    /// `None`: it is the initial value.
    One(Option<u32>),
    Several,
}

/// The last write of each key by each transaction that may have happened.
struct Writes<'a> {
    initial: &'a Value,
    named: &'a BTreeMap<Value, Value>,
    // Writers by key and value. Three are enough to detect ambiguity.
    by_value: FxHashMap<(&'a Value, &'a Value), Vec<u32>>,
    by_key: FxHashMap<&'a Value, Vec<(&'a Value, u32)>>,
}

impl<'a> Writes<'a> {
    fn new(
        possible: impl Iterator<Item = Op<'a>>,
        initial: &'a Value,
        named: &'a BTreeMap<Value, Value>,
    ) -> Self {
        let (mut by_value, mut by_key) = (FxHashMap::default(), FxHashMap::default());
        for op in possible {
            let all = parts(&op);
            for (i, &(does, key, value)) in all.iter().enumerate() {
                if !does.changes() || all[i + 1..].iter().any(|(d, k, _)| d.changes() && *k == key) {
                    continue;
                }
                let same: &mut Vec<u32> = by_value.entry((key, value)).or_default();
                if same.len() < 3 {
                    same.push(op.index);
                    let of_key: &mut Vec<(&Value, u32)> = by_key.entry(key).or_default();
                    of_key.push((value, op.index));
                }
            }
        }
        Writes { initial, named, by_value, by_key }
    }

    /// The writer that `reader` read from when it found this value or, for a mismatch, any other.
    fn source(&self, reader: u32, does: Does, key: &'a Value, value: &'a Value) -> Source {
        let first = self.named.get(key).unwrap_or(self.initial);
        let (is_first, same): (bool, Vec<u32>) = if does == Does::Miss {
            let all = self.by_key.get(key).into_iter().flatten();
            (first != value, all.filter(|w| w.0 != value).map(|w| w.1).take(3).collect())
        } else {
            (first == value, self.by_value.get(&(key, value)).cloned().unwrap_or_default())
        };
        let mut all = same.into_iter().filter(|&w| w != reader).map(Some).chain(is_first.then_some(None));
        match (all.next(), all.next()) {
            (None, _) => Source::Nobody,
            (Some(one), None) => Source::One(one),
            (Some(_), Some(_)) => Source::Several,
        }
    }
}

/// An operation's external reads and writes, assuming that it took effect.
#[derive(Default)]
struct Deed {
    reads: Vec<(Value, Option<u32>)>,
    writes: BTreeSet<Value>,
    unexplained: Vec<&'static str>,
}

/// Reads a history. Reads of values that several wrote, or nobody, are `unexplained`.
pub(super) fn view(history: &History, initial: &Value) -> View {
    happened(history, &deeds(history, initial).0)
}

/// Compare-and-sets without an answer whose condition never held: they wrote nothing.
pub(super) fn impossible(history: &History, initial: &Value) -> BTreeSet<u32> {
    match history.ops().any(|op| op.outcome == Outcome::Info && op.f == "cas") {
        true => deeds(history, initial).1,
        false => BTreeSet::new(),
    }
}

/// What each operation did if it happened, and which cannot have happened.
fn deeds(history: &History, initial: &Value) -> (BTreeMap<u32, Deed>, BTreeSet<u32>) {
    let named = initials(history);
    let mut impossible: BTreeSet<u32> = BTreeSet::new();
    loop {
        let possible = || {
            let others = history.ops().filter(|op| history.initial_operation != Some(op.index));
            others.filter(|op| op.outcome != Outcome::Fail && !impossible.contains(&op.index))
        };
        let writes = Writes::new(possible(), initial, &named);
        let ignored = |value: &Value| value.is_nil() && history.nil_reads_may_be_unknown && !initial.is_nil();
        let deeds: BTreeMap<u32, Deed> =
            possible().map(|op| (op.index, deed(&op, &writes, &ignored))).collect();
        let more = deeds.iter().filter(|(index, deed)| {
            history.op(**index as usize).outcome == Outcome::Info && deed.unexplained.contains(&NO_WRITER)
        });
        let more: Vec<u32> = more.map(|(index, _)| *index).collect();
        if more.is_empty() {
            return (deeds, impossible);
        }
        impossible.extend(more);
    }
}

const NO_WRITER: &str = "the value is not the final write of any transaction";

fn deed<'a>(op: &Op<'a>, writes: &Writes<'a>, ignored: &dyn Fn(&Value) -> bool) -> Deed {
    let mut deed = Deed::default();
    let mut own: Vec<(&Value, &Value)> = Vec::new();
    for (does, key, value) in parts(op) {
        if does.changes() {
            own.push((key, value));
            deed.writes.insert(key.clone());
            continue;
        }
        if !observed(op) || ignored(value) {
            continue;
        }
        let mut mine = own.iter().rev().filter(|w| w.0 == key).map(|w| w.1);
        if let Some(last) = mine.next() {
            if last == value {
                continue;
            }
            deed.unexplained.push("internal");
            if mine.any(|earlier| earlier == value) {
                continue;
            }
        }
        match writes.source(op.index, does, key, value) {
            Source::Nobody => deed.unexplained.push(NO_WRITER),
            Source::One(from) => deed.reads.push((key.clone(), from)),
            Source::Several => deed.unexplained.push("it is ambiguous"),
        }
    }
    deed
}

/// Keeps the acknowledged transactions and, transitively, those that they read from.
fn happened(history: &History, deeds: &BTreeMap<u32, Deed>) -> View {
    let mut todo: Vec<u32> =
        deeds.keys().copied().filter(|&i| history.op(i as usize).outcome == Outcome::Ok).collect();
    let mut kept: BTreeSet<u32> = BTreeSet::new();
    while let Some(index) = todo.pop() {
        if kept.insert(index) {
            todo.extend(deeds[&index].reads.iter().filter_map(|(_, from)| *from));
        }
    }
    let place: FxHashMap<u32, usize> = kept.iter().enumerate().map(|(at, &index)| (index, at)).collect();
    let mut view = View::default();
    for &index in &kept {
        let (op, deed) = (history.op(index as usize), &deeds[&index]);
        view.unexplained.extend(deed.unexplained.iter().map(|&why| (index, why)));
        view.txns.push(Txn {
            index,
            process: op.process,
            answered: op.outcome == Outcome::Ok,
            invoked: op.invoked,
            completed: op.completed,
            reads: deed.reads.iter().map(|(key, from)| (key.clone(), from.map(|w| place[&w]))).collect(),
            writes: deed.writes.clone(),
        });
    }
    view
}

impl View {
    /// The subhistory of these operations, with their reads from each other and of initial values. If it violates a
    /// model, so does the whole history.
    pub fn part(&self, operations: &[u32]) -> View {
        let keep: Vec<usize> =
            (0..self.txns.len()).filter(|&t| operations.contains(&self.txns[t].index)).collect();
        let place = |from: usize| keep.iter().position(|&k| k == from);
        let txns = keep.iter().map(|&k| {
            let t = &self.txns[k];
            let reads = t.reads.iter().filter_map(|(key, from)| match from {
                None => Some((key.clone(), None)),
                Some(w) => place(*w).map(|at| (key.clone(), Some(at))),
            });
            Txn { reads: reads.collect(), ..t.clone() }
        });
        View { txns: txns.collect(), unexplained: Vec::new() }
    }

    /// Whether one process ran both, and had the answer of the first before it began the second.
    pub fn in_session(&self, a: usize, b: usize) -> bool {
        a < b && self.txns[a].process == self.txns[b].process && self.txns[a].answered
    }
}
