//! Verifies orders for models with partial visibility: one global arbitration order, or one order per
//! session.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;
use squall_history::{History, Value};

use super::view::{View, view};

fn parse<T: serde::de::DeserializeOwned>(body: &Json, key: &str) -> Result<T, String> {
    serde_json::from_value(body[key].clone()).map_err(|e| format!("{key}: {e}"))
}

/// Builds the view, and fails if a read has no unique writer. Read committed tolerates internal anomalies.
fn explained(history: &History, body: &Json, model: &str) -> Result<View, String> {
    let initial: Value = parse(body, "initial")?;
    let v = view(history, &initial);
    let forgetful = matches!(model, "read-committed" | "strong-session-read-committed");
    let allowed = |why: &str| forgetful && why == "internal";
    match v.unexplained.iter().find(|(_, why)| !allowed(why)) {
        Some((index, why)) => Err(format!("a read of #{index} has no unique writer: {why}")),
        None => Ok(v),
    }
}

/// Maps operation indexes to transaction positions. Rejects duplicates and operations that did not happen.
fn positions(v: &View, order: &[u32]) -> Result<Vec<usize>, String> {
    let of: BTreeMap<u32, usize> = v.txns.iter().enumerate().map(|(t, txn)| (txn.index, t)).collect();
    let mut met = BTreeSet::new();
    let mut found = Vec::with_capacity(order.len());
    for index in order {
        let t = *of.get(index).ok_or(format!("#{index} did not happen"))?;
        if !met.insert(t) {
            return Err(format!("#{index} is named twice"));
        }
        found.push(t);
    }
    Ok(found)
}

/// Per transaction: the last completed transaction of its process before it. One with unknown outcome may take
/// effect later, so it precedes nothing.
fn predecessors(v: &View) -> Vec<Option<usize>> {
    let mut last: BTreeMap<u32, usize> = BTreeMap::new();
    let mut found = Vec::with_capacity(v.txns.len());
    for (t, txn) in v.txns.iter().enumerate() {
        found.push(last.get(&txn.process).copied());
        if txn.answered {
            last.insert(txn.process, t);
        }
    }
    found
}

/// Per transaction: its session, its position in that session, and its vector clock.
type Knowledge = (Vec<usize>, Vec<u32>, Vec<Vec<u32>>);

/// Computes each transaction's vector clock, including itself, from session order and reads-from. `order`
/// must respect both. An indeterminate transaction whose process continues gets its own session.
fn knowledge(v: &View, order: &[usize]) -> Result<Knowledge, String> {
    let before = predecessors(v);
    let last: BTreeMap<u32, usize> = v.txns.iter().enumerate().map(|(t, txn)| (txn.process, t)).collect();
    let mut sessions: BTreeMap<u32, usize> = BTreeMap::new();
    let mut count: Vec<u32> = Vec::new();
    let (mut session, mut place) = (Vec::new(), Vec::new());
    for (t, txn) in v.txns.iter().enumerate() {
        let fresh = count.len();
        let alone = !txn.answered && last[&txn.process] != t;
        let s = if alone { fresh } else { *sessions.entry(txn.process).or_insert(fresh) };
        if s == fresh {
            count.push(0);
        }
        count[s] += 1;
        session.push(s);
        place.push(count[s]);
    }
    let mut known: Vec<Vec<u32>> = vec![Vec::new(); v.txns.len()];
    for &t in order {
        let mut mine = vec![0; count.len()];
        let read = v.txns[t].reads.iter().filter_map(|(_, from)| *from);
        for (from, what) in
            read.map(|w| (w, "it read from")).chain(before[t].map(|b| (b, "its process ran before")))
        {
            if known[from].is_empty() {
                return Err(format!(
                    "#{} is ordered before #{}, which {what}",
                    v.txns[t].index, v.txns[from].index
                ));
            }
            mine.iter_mut().zip(&known[from]).for_each(|(a, b)| *a = (*a).max(*b));
        }
        mine[session[t]] = place[t];
        known[t] = mine;
    }
    Ok((session, place, known))
}

/// One order of everything, for `causal` and the axioms of isolation.
pub(super) fn verify_arbitration(history: &History, body: &Json) -> Result<(), String> {
    let model: String = parse(body, "model")?;
    let v = explained(history, body, &model)?;
    let order = positions(&v, &parse::<Vec<u32>>(body, "order")?)?;
    if order.len() != v.txns.len() {
        return Err(format!("{} of {} transactions are in the order", order.len(), v.txns.len()));
    }
    let mut at = vec![0; order.len()];
    order.iter().enumerate().for_each(|(i, &t)| at[t] = i);
    match model.as_str() {
        "causal" | "weak-causal" => causal(&v, &order, &at),
        "read-committed" | "read-atomic" | "strong-session-read-committed" | "strong-session-read-atomic" => {
            axiom(&v, &model, &order, &at)
        }
        other => Err(format!("an order proves nothing about {other:?}")),
    }
}

/// Every read returns the last write, in the order, of those that the reader knew.
fn causal(v: &View, order: &[usize], at: &[usize]) -> Result<(), String> {
    let (session, place, known) = knowledge(v, order)?;
    let mut writers: BTreeMap<&Value, Vec<usize>> = BTreeMap::new();
    for &t in order {
        v.txns[t].writes.iter().for_each(|key| writers.entry(key).or_default().push(t));
    }
    for (t, txn) in v.txns.iter().enumerate() {
        for (key, from) in &txn.reads {
            let all = writers.get(key).map_or(&[][..], Vec::as_slice);
            let before = all.partition_point(|&w| at[w] < at[t]);
            let last = all[..before].iter().rev().find(|&&w| known[t][session[w]] >= place[w]);
            if last != from.as_ref() {
                return Err(format!(
                    "#{} read a write of key {key} other than the latest one visible to it",
                    txn.index
                ));
            }
        }
    }
    Ok(())
}

/// Checks the axioms of Biswas and Enea: any other writer of a key that is visible to a read must precede the
/// writer that was read. Plain read committed only requires the order to respect reads-from.
fn axiom(v: &View, model: &str, order: &[usize], at: &[usize]) -> Result<(), String> {
    let sessions = model.starts_with("strong-session");
    if sessions {
        knowledge(v, order)?;
    }
    let mut latest: BTreeMap<(u32, &Value), usize> = BTreeMap::new();
    for (t, txn) in v.txns.iter().enumerate() {
        for (i, (key, from)) in txn.reads.iter().enumerate() {
            if from.is_some_and(|w| at[w] >= at[t]) {
                return Err(format!("#{} comes before the write that it read", txn.index));
            }
            let reads = match model {
                "read-committed" => &[],
                "strong-session-read-committed" => &txn.reads[..i],
                _ => &txn.reads[..],
            };
            let own = latest.get(&(txn.process, key)).filter(|_| model == "strong-session-read-atomic");
            let seen = reads.iter().filter_map(|(_, w)| w.as_ref()).chain(own);
            for &w in seen.filter(|&&w| Some(w) != *from && v.txns[w].writes.contains(key)) {
                if from.is_none_or(|f| at[w] > at[f]) {
                    let w = v.txns[w].index;
                    return Err(format!("#{} saw #{w}, but not its write of key {key}", txn.index));
                }
            }
        }
        if txn.answered {
            latest.extend(txn.writes.iter().map(|key| ((txn.process, key), t)));
        }
    }
    Ok(())
}

/// One order for each session, for `causal-memory` and `pram`.
pub(super) fn verify_session_orders(history: &History, body: &Json) -> Result<(), String> {
    let model: String = parse(body, "model")?;
    if model != "causal-memory" && model != "pram" {
        return Err(format!("orders of sessions prove nothing about {model:?}"));
    }
    let v = explained(history, body, &model)?;
    if model == "causal-memory" {
        // Session orders may omit transactions, so also require a causal order of all of them.
        let all = positions(&v, &parse::<Vec<u32>>(body, "order")?)?;
        if all.len() != v.txns.len() {
            return Err("the total order omits some transactions".to_owned());
        }
        knowledge(&v, &all)?;
    }
    let orders: Vec<Vec<u32>> = parse(body, "orders")?;
    let mut explained: BTreeSet<u32> = BTreeSet::new();
    for order in &orders {
        let order = positions(&v, order)?;
        let Some(process) = order.last().map(|&t| v.txns[t].process) else { continue };
        session_order(&v, &order, process, model == "causal-memory")?;
        explained.insert(process);
    }
    match v.txns.iter().find(|t| !t.reads.is_empty() && !explained.contains(&t.process)) {
        Some(t) => Err(format!("process {} has no order", t.process)),
        None => Ok(()),
    }
}

/// An order of one session's past: nothing that must come before is left out or comes later, all transactions of
/// the session are there, and its reads see the latest writes.
fn session_order(v: &View, order: &[usize], process: u32, causal: bool) -> Result<(), String> {
    let before = predecessors(v);
    let mut placed = 0;
    let mut done: BTreeSet<usize> = BTreeSet::new();
    let mut latest: BTreeMap<&Value, usize> = BTreeMap::new();
    for &t in order {
        let txn = &v.txns[t];
        let name = txn.index;
        if before[t].is_some_and(|b| !done.contains(&b)) {
            return Err(format!("#{name} violates its session order"));
        }
        for (key, from) in &txn.reads {
            if (causal || txn.process == process) && from.is_some_and(|w| !done.contains(&w)) {
                return Err(format!("#{name} comes before the write that it read"));
            }
            if txn.process == process && latest.get(key) != from.as_ref() {
                return Err(format!("#{name} did not read the latest write of key {key}"));
            }
        }
        latest.extend(txn.writes.iter().map(|key| (key, t)));
        done.insert(t);
        placed += usize::from(txn.process == process);
    }
    let all = v.txns.iter().filter(|t| t.process == process).count();
    if placed == all {
        Ok(())
    } else {
        Err(format!("the order for process {process} omits some of its transactions"))
    }
}
