//! Proofs of verdicts about plain reads and writes, for [`super::verify`].
//!
//! A valid verdict is proven by an order. A violation is proven by a small subhistory that violates the model
//! on its own; it is collected around the anomaly and shrunk one transaction at a time. The subhistory drops
//! reads from outside writers, so it cannot introduce a violation.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use rustc_hash::FxHashMap;
use serde_json::{Value as Json, json};

use super::decide::{Answer, ModelDecider};
use super::graph::{Edges, Graph};
use crate::consistency::Consistency;
use crate::txn::causal::check::Prepared;
use crate::txn::causal::columns::{Access, INITIAL, ReadWriteHistory};
use crate::txn::causal::convergence;
use crate::txn::causal::isolation::Axiom;
use crate::txn::causal::memory::{self, Start};
use crate::txn::causal::order::{Writers, is_serial, linear};
use crate::txn::causal::total;
use crate::{Anomaly, Budget, Certificate};

/// Anomalies that single reads show, and so the reads are their proof.
pub const OF_READS: [&str; 6] = ["ThinAirRead", "thin-air-read", "G1a", "G1b", "internal", "future-read"];
/// The maximum size of a subhistory before shrinking (`PART`) and after (`SMALL`).
const PART: usize = 160;
const SMALL: usize = 12;
/// The maximum number of operation pairs to connect by a path.
const PAIRS: usize = 20;
/// Longer histories get no order as proof: it would cost as much memory as the check.
const TOLD: usize = 200_000;
/// The maximum total size of per-session orders: transactions times sessions.
const ENTRIES: usize = 400_000;

/// The certificate for an anomaly that individual reads prove.
pub fn of_reads(anomaly: &Anomaly, initial: &Json) -> Option<Certificate> {
    OF_READS.contains(&anomaly.kind.as_str()).then(|| Certificate {
        kind: "reads".to_owned(),
        body: json!({"anomaly": anomaly.kind, "operations": anomaly.operations, "initial": initial}),
    })
}

impl ModelDecider {
    /// The proof of an answer about a model, where there is one.
    pub fn certify(&self, model: &Consistency, answer: &Answer, budget: &Budget) -> Option<Certificate> {
        match answer {
            Answer::Holds(Some(certificate)) => Some(certificate.clone()),
            Answer::Holds(None) => self.order_of(model, budget),
            Answer::Violated(anomalies) => {
                let initial = json!(self.initial());
                let read = anomalies.iter().find_map(|a| of_reads(a, &initial));
                read.or_else(|| anomalies.iter().find_map(|a| self.part_of(model, a, budget)))
            }
            Answer::Undecided(_) => None,
        }
    }

    fn order_of(&self, model: &Consistency, budget: &Budget) -> Option<Certificate> {
        let prepared = &self.prepared;
        let p = &prepared.plain;
        if p.len() > TOLD || p.open.is_some() || !p.ordered.is_empty() {
            return None;
        }
        let order = match model.name {
            "causal" | "weak-causal" => prepared.arbitration(budget)?,
            "read-committed" => total::commits(p, None, false, budget)?,
            "read-atomic" => total::commits(p, Some(Axiom::ReadAtomic), false, budget)?,
            "strong-session-read-committed" => total::commits(p, Some(Axiom::ReadCommitted), true, budget)?,
            "strong-session-read-atomic" => total::commits(p, Some(Axiom::SessionReadAtomic), true, budget)?,
            "causal-memory" => return self.session_orders(model, Start::CausalMemory, budget),
            "pram" => return self.session_orders(model, Start::Pram, budget),
            _ => return None,
        };
        self.arbitration_certificate(model, &order)
    }

    /// The proof that an order of all transactions gives, unless the history is too long for one.
    pub(super) fn arbitration_certificate(&self, model: &Consistency, order: &[u32]) -> Option<Certificate> {
        let txns = &self.prepared.plain.txns;
        (txns.len() <= TOLD).then(|| {
            let mut body = json!({"model": model.name, "initial": self.initial()});
            body["order"] = order.iter().map(|&t| txns[t as usize].index).collect();
            Certificate { kind: "arbitration".to_owned(), body }
        })
    }

    fn session_orders(&self, model: &Consistency, start: Start, budget: &Budget) -> Option<Certificate> {
        let p = &self.prepared.plain;
        if p.len().saturating_mul(p.sessions as usize) > ENTRIES {
            return None;
        }
        let writers = Writers::new(p);
        let index = |t: &u32| p.txns[*t as usize].index;
        let linear = self.prepared.order.as_deref();
        let mut orders: Vec<Vec<u32>> = Vec::new();
        for session in p.processes() {
            let mut order = memory::explanation(p, &writers, linear, session, start, budget)?;
            // Append the process's remaining transactions, on which nothing in this order depends.
            let own = p.apart.iter().filter(|a| a.home == session).map(|a| a.txn);
            let late: Vec<u32> = own.filter(|t| !order.contains(t)).collect();
            order.extend(late);
            orders.push(order.iter().map(index).collect());
        }
        let all: Vec<u32> = linear.unwrap_or_default().iter().map(index).collect();
        Some(Certificate {
            kind: "session-orders".to_owned(),
            body: json!({"model": model.name, "initial": self.initial(), "order": all, "orders": orders}),
        })
    }

    /// A few transactions around an anomaly that alone violate the model.
    fn part_of(&self, model: &Consistency, anomaly: &Anomaly, budget: &Budget) -> Option<Certificate> {
        let p = &self.prepared.plain;
        let edges = anomaly.details.get("edges").and_then(Json::as_array).into_iter().flatten();
        let readers = edges.filter_map(|e| u32::try_from(e.get("reader")?.as_u64()?).ok());
        let named: Vec<u32> = anomaly.operations.iter().copied().chain(readers).collect();
        let at = |index: u32| p.txns.binary_search_by_key(&index, |t| t.index).ok().map(|t| t as u32);
        let mut part: Vec<u32> = named.into_iter().filter_map(at).collect();
        tidy(&mut part);
        let ends = part.clone();
        let pairs = ends.iter().flat_map(|&a| ends.iter().map(move |&b| (a, b))).filter(|(a, b)| a != b);
        for (a, b) in pairs.take(PAIRS) {
            part.extend(connection(p, a, b));
        }
        tidy(&mut part);
        let violated = |part: &[u32]| {
            let asked = self.part(restricted(p, part));
            matches!(asked.decide(model, budget), Some(Answer::Violated(_)))
        };
        while part.len() <= PART && !violated(&part) {
            let before = part.len();
            neighbours(p, &mut part);
            if part.len() == before {
                return None;
            }
        }
        if part.len() > PART {
            return None;
        }
        for i in (0..part.len()).rev() {
            let mut less = part.clone();
            less.remove(i);
            if budget.is_stopped() {
                return None;
            }
            if violated(&less) {
                part = less;
            }
        }
        let operations: Vec<u32> = part.iter().map(|&t| p.txns[t as usize].index).collect();
        (part.len() <= SMALL).then(|| Certificate {
            kind: "subhistory".to_owned(),
            body: json!({"model": model.name, "initial": self.initial(), "operations": operations}),
        })
    }
}

impl Prepared {
    /// An arbitration order: it extends causal order, and every read returns the last write visible to it.
    fn arbitration(&self, budget: &Budget) -> Option<Vec<u32>> {
        let order = self.order.as_ref()?;
        if self.serial {
            return Some(order.clone());
        }
        if let Some(agreeing) = convergence::agreeing(&self.plain, order, budget).ok()? {
            return Some(agreeing);
        }
        if convergence::is_wide(&self.plain)
            && let convergence::Corrected::Order(order) = convergence::correct(&self.plain, budget).ok()?
        {
            return Some(order);
        }
        let found = convergence::conflicts(&self.plain, order, budget).ok()?;
        total::sorted(&self.plain, true, found.edges.iter().map(|c| (c.before, c.after)))
    }
}

/// Sorts the nodes topologically, breaking ties by the lowest `wish`. Returns `None` if there is a cycle.
pub fn sorted(nodes: usize, edges: &Edges, wish: impl Fn(u32) -> u32) -> Option<Vec<u32>> {
    let graph = Graph::new(nodes, edges);
    let mut waits = vec![0u32; nodes];
    edges.iter().for_each(|(_, to, _)| waits[to as usize] += 1);
    let ready = (0..nodes as u32).filter(|&n| waits[n as usize] == 0);
    let mut ready: BinaryHeap<Reverse<(u32, u32)>> = ready.map(|n| Reverse((wish(n), n))).collect();
    let mut order = Vec::with_capacity(nodes);
    while let Some(Reverse((_, node))) = ready.pop() {
        order.push(node);
        for (to, _) in graph.out(node) {
            waits[to as usize] -= 1;
            if waits[to as usize] == 0 {
                ready.push(Reverse((wish(to), to)));
            }
        }
    }
    (order.len() == nodes).then_some(order)
}

fn tidy(part: &mut Vec<u32>) {
    part.sort_unstable();
    part.dedup();
}

/// A shortest path along session order and reads-from, omitting intermediate steps within a session.
fn connection(p: &ReadWriteHistory, from: u32, to: u32) -> Vec<u32> {
    let mut back: FxHashMap<u32, u32> = FxHashMap::default();
    let mut todo = VecDeque::from([to]);
    // The transactions of each session, in order.
    let mut of_session: Vec<Vec<u32>> = vec![Vec::new(); p.sessions as usize];
    (0..p.len() as u32).for_each(|t| of_session[p.session[t as usize] as usize].push(t));
    while let Some(t) = todo.pop_front() {
        if t == from {
            let mut way = vec![t];
            while let Some(&next) = back.get(way.last().unwrap_or(&to)) {
                way.push(next);
            }
            let middle = |w: &[u32]| {
                let s = |t: u32| p.session[t as usize];
                s(w[0]) == s(w[1]) && s(w[1]) == s(w[2])
            };
            let ends = [way.first().copied(), way.last().copied()];
            let inner = way.windows(3).filter(|w| !middle(w)).map(|w| w[1]);
            return inner.chain(ends.into_iter().flatten()).collect();
        }
        let place = p.place[t as usize] as usize;
        let before = place.checked_sub(2).map(|i| of_session[p.session[t as usize] as usize][i]);
        let before = before.or_else(|| p.behind(t));
        let read = p.reads_of(t).iter().map(|r| r.from).filter(|&w| w != INITIAL);
        for w in read.chain(before) {
            if w != to && !back.contains_key(&w) {
                back.insert(w, t);
                todo.push_back(w);
            }
        }
    }
    Vec::new()
}

/// Extends `part` with its direct neighbours in the reads-from relation.
fn neighbours(p: &ReadWriteHistory, part: &mut Vec<u32>) {
    let members = part.clone();
    let inside = |t: u32| members.binary_search(&t).is_ok();
    for t in 0..p.len() as u32 {
        for r in p.reads_of(t).iter().filter(|r| r.from != INITIAL) {
            if inside(t) != inside(r.from) {
                part.push(if inside(t) { r.from } else { t });
            }
        }
    }
    tidy(part);
}

/// The subhistory of `part`, keeping only its reads from within `part` and of initial values.
pub(super) fn restricted(p: &ReadWriteHistory, part: &[u32]) -> Prepared {
    let mut out = ReadWriteHistory::default();
    for &t in part {
        out.txns.push(p.txns[t as usize]);
        out.read_first.push(out.reads.len() as u32);
        out.write_first.push(out.writes.len() as u32);
        for r in p.reads_of(t) {
            let from = match r.from {
                INITIAL => Some(INITIAL),
                w => part.binary_search(&w).ok().map(|at| at as u32),
            };
            if let Some(from) = from {
                let key = out.keys.id(p.keys.name(r.key));
                out.reads.push(Access { key, from });
            }
        }
        let mut written: Vec<(u32, i64)> = p
            .writes_of(t)
            .iter()
            .map(|&key| {
                let value = p.value(t, key).unwrap_or_default();
                (out.keys.id(p.keys.name(key)), out.codes.code(&value))
            })
            .collect();
        written.sort_unstable();
        out.writes.extend(written.iter().map(|w| w.0));
        out.written.extend(written.iter().map(|w| w.1));
    }
    out.read_first.push(out.reads.len() as u32);
    out.write_first.push(out.writes.len() as u32);
    out.form_sessions();
    let order = linear(&out);
    let serial = order.as_deref().is_some_and(|o| is_serial(&out, o));
    Prepared { plain: out, order, serial }
}
