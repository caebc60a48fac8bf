//! Verifies certificates for reads that no order can explain.

use serde_json::Value as Json;
use squall_history::{History, Op, Outcome, Value};

use super::parts::{Does, Part, initials, parts};
use super::view::impossible;

/// Whether one of the operations that are named read what it cannot have read.
pub(super) fn verify_reads(history: &History, body: &Json) -> Result<(), String> {
    let anomaly = body["anomaly"].as_str().ok_or("the anomaly has no name")?;
    let named: Vec<u32> = serde_json::from_value(body["operations"].clone()).map_err(|e| e.to_string())?;
    let initial: Value = serde_json::from_value(body["initial"].clone()).map_err(|e| e.to_string())?;
    let there = named.iter().filter(|&&i| (i as usize) < history.len());
    let mut ops = there.map(|&i| history.op(i as usize)).filter(|op| op.outcome == Outcome::Ok);
    let named_initials = initials(history);
    // Whether a value needs a writer: it is neither the initial value nor an uninformative nil.
    let written = |key: &Value, value: &Value| {
        let silent = value.is_nil() && history.nil_reads_may_be_unknown && !initial.is_nil();
        !silent && value != named_initials.get(key).unwrap_or(&initial)
    };
    let impossible = impossible(history, &initial);
    let writers = |key: &Value, value: &Value| {
        let mut all = writers(history, key, value);
        all.retain(|w| !impossible.contains(&w.0.index));
        all
    };
    let holds = match anomaly {
        "ThinAirRead" | "thin-air-read" => ops
            .any(|op| reads(&op).any(|(key, value)| written(key, &value) && writers(key, &value).is_empty())),
        "G1a" => ops.any(|op| {
            reads(&op).any(|(key, value)| {
                let all = writers(key, &value);
                written(key, &value) && !all.is_empty() && all.iter().all(|w| w.0.outcome == Outcome::Fail)
            })
        }),
        "G1b" => ops.any(|op| {
            finals(&op).any(|(key, value)| {
                let mut all = writers(key, &value);
                all.retain(|w| w.0.outcome != Outcome::Fail);
                written(key, &value) && !all.is_empty() && all.iter().all(|w| !w.1 && w.0.index != op.index)
            })
        }),
        "internal" => ops.any(|op| contradicts_itself(&op)),
        "future-read" => ops.any(|op| {
            reads_its_future(&op).iter().any(|(key, value)| {
                let others = writers(key, value);
                // An intermediate write is never visible to others, but an appended element stays in its list.
                let stayed = |w: &(Op<'_>, bool)| w.1 || parts(&w.0).iter().any(|p| p.0 == Does::Append);
                let possible = |w: &&(Op<'_>, bool)| w.0.index != op.index && w.0.outcome != Outcome::Fail;
                written(key, value) && !others.iter().filter(possible).any(stayed)
            })
        }),
        other => return Err(format!("{other:?} cannot be verified from reads alone")),
    };
    if holds { Ok(()) } else { Err(format!("none of the operations shows {anomaly}")) }
}

/// The values that an operation read, with lists flattened into their elements.
fn reads<'a>(op: &Op<'a>) -> impl Iterator<Item = (&'a Value, Value)> + use<'a> {
    let all = parts(op).into_iter().filter(|p| p.0 == Does::Read);
    all.flat_map(|(_, key, value)| match value.as_list() {
        Some(items) => items.iter().map(|v| (key, v.clone())).collect::<Vec<_>>(),
        None => vec![(key, value.clone())],
    })
}

/// What an operation read, by key; of a list its last element only.
fn finals<'a>(op: &Op<'a>) -> impl Iterator<Item = (&'a Value, Value)> + use<'a> {
    let all = parts(op).into_iter().filter(|p| p.0 == Does::Read);
    all.filter_map(|(_, key, value)| match value.as_list() {
        Some(items) => items.last().map(|v| (key, v.clone())),
        None => Some((key, value.clone())),
    })
}

/// Who wrote a value, and whether it was the writer's last one of that key.
fn writers<'a>(history: &'a History, key: &Value, value: &Value) -> Vec<(Op<'a>, bool)> {
    let mut found = Vec::new();
    for op in history.ops().filter(|op| history.initial_operation != Some(op.index)) {
        let writes: Vec<&Value> = parts(&op)
            .into_iter()
            .filter(|(does, k, _)| does.changes() && *k == key)
            .map(|(_, _, v)| v)
            .collect();
        if writes.contains(&value) {
            let last = writes.last() == Some(&value);
            found.push((op, last));
        }
    }
    found
}

fn contradicts_itself(op: &Op<'_>) -> bool {
    let all = parts(op);
    (0..all.len()).any(|i| {
        let (does, key, value) = all[i];
        if does != Does::Read {
            return false;
        }
        // What the transaction itself did to the key before, back to its last read or write of it.
        let mut appended: Vec<&Value> = Vec::new();
        let mut base: Option<&Value> = None;
        for (earlier, _, v) in all[..i].iter().rev().filter(|p| p.1 == key) {
            if *earlier == Does::Append {
                appended.push(v);
            } else {
                base = Some(v);
                break;
            }
        }
        appended.reverse();
        let seen = value.as_list();
        match (base, appended.is_empty()) {
            (None, true) => false,
            (Some(base), true) => base != value && !(base.is_nil() && seen.is_some_and(<[Value]>::is_empty)),
            (base, false) => {
                let seen = seen.unwrap_or_default();
                let own: Vec<&Value> = seen.iter().rev().take(appended.len()).rev().collect();
                let rest = &seen[..seen.len().saturating_sub(appended.len())];
                own != appended || base.is_some_and(|b| b.as_list().unwrap_or_default() != rest)
            }
        }
    })
}

/// The values that an operation read before its own first write of them.
fn reads_its_future<'a>(op: &Op<'a>) -> Vec<(&'a Value, &'a Value)> {
    let all = parts(op);
    let wrote = |parts: &[Part<'a>], key: &Value, value: &Value| {
        parts.iter().any(|(does, k, v)| does.changes() && *k == key && *v == value)
    };
    let mut found = Vec::new();
    for (i, &(_, key, value)) in all.iter().enumerate().filter(|(_, p)| p.0 == Does::Read) {
        let seen = value.as_list().unwrap_or(std::slice::from_ref(value));
        let early = |v: &&Value| wrote(&all[i + 1..], key, v) && !wrote(&all[..i], key, v);
        found.extend(seen.iter().filter(early).map(|v| (key, v)));
    }
    found
}
