//! Cycles of list-append transactions: every edge is looked up again in the lists that were read.

use serde_json::Value as Json;
use squall_history::{History, Op, Outcome, Value};

use super::parts::{Does, parts};

/// Whether the edges are shown by the history, and make a cycle of the name that is claimed.
pub(super) fn verify_cycle(history: &History, body: &Json) -> Result<(), String> {
    let edges = body["edges"].as_array().ok_or("a cycle must have edges")?;
    if edges.len() < 2 {
        return Err("a cycle must have at least two edges".to_owned());
    }
    for (i, edge) in edges.iter().enumerate() {
        let next = &edges[(i + 1) % edges.len()];
        if edge["to"] != next["from"] {
            return Err(format!("edge {i} ends at {}, the next one begins at {}", edge["to"], next["from"]));
        }
        verify_edge(history, edge).map_err(|why| format!("edge {i}: {why}"))?;
    }
    let kinds: Vec<&str> = edges.iter().filter_map(|e| e["kind"].as_str()).collect();
    let wanted = body["anomaly"].as_str().ok_or("a cycle must have a name")?;
    let name = cycle_name(&kinds);
    if name == wanted { Ok(()) } else { Err(format!("the cycle is called {wanted}, but it is {name}")) }
}

fn cycle_name(kinds: &[&str]) -> String {
    let count = |kind: &str| kinds.iter().filter(|&&k| k == kind).count();
    let n = kinds.len();
    let neighbours = (0..n).any(|i| kinds[i] == "rw" && kinds[(i + 1) % n] == "rw");
    let data = match (count("rw"), count("wr")) {
        (0, 0) => "G0",
        (0, _) => "G1c",
        (1, _) => "G-single",
        _ if neighbours => "G2-item",
        _ => "G-nonadjacent",
    };
    let order = if count("realtime") > 0 {
        "-realtime"
    } else if count("process") > 0 {
        "-process"
    } else {
        ""
    };
    format!("{data}{order}")
}

/// Whether the history shows an edge.
pub(super) fn verify_edge(history: &History, edge: &Json) -> Result<(), String> {
    let at = |name: &str| {
        let index = edge[name].as_u64().ok_or("an edge must have two ends")? as usize;
        if index < history.len() { Ok(history.op(index)) } else { Err(format!("there is no #{index}")) }
    };
    let (a, b) = (at("from")?, at("to")?);
    if a.outcome == Outcome::Fail || b.outcome == Outcome::Fail || a.index == b.index {
        return Err("an edge must join two different transactions that did not fail".to_owned());
    }
    let holds = match edge["kind"].as_str().unwrap_or_default() {
        "process" => a.process == b.process && a.index < b.index && a.outcome == Outcome::Ok,
        "realtime" => a.completed < b.invoked,
        "ww" => lists_order(history, &a, &b),
        "wr" => b.outcome == Outcome::Ok && saw(history, &b, &a),
        "rw" => missed(history, &a, &b),
        other => return Err(format!("unknown edge kind {other:?}")),
    };
    if holds { Ok(()) } else { Err(format!("the history does not show {edge}")) }
}

fn lists_of<'a>(history: &'a History, key: &'a Value) -> Vec<&'a [Value]> {
    let ok = history.ops().filter(|op| op.outcome == Outcome::Ok);
    let reads = ok.flat_map(|op| parts(&op)).filter(|(does, k, _)| *does == Does::Read && *k == key);
    reads.filter_map(|(_, _, v)| v.as_list()).collect()
}

/// What an operation appended, as (key, element): elements that nobody else can have appended.
fn appends<'a>(history: &'a History, op: &Op<'a>) -> Vec<(&'a Value, &'a Value)> {
    let all = |op: &Op<'a>| parts(op).into_iter().filter(|p| p.0 == Does::Append).map(|(_, k, v)| (k, v));
    let others = || history.ops().filter(|o| o.index != op.index && o.outcome != Outcome::Fail);
    let mut mine: Vec<_> = all(op).collect();
    let once = mine.clone();
    mine.retain(|element| {
        once.iter().filter(|e| *e == element).count() == 1
            && !others().any(|o| all(&o).any(|e| e == *element))
    });
    mine
}

/// Whether `reader` read a list with an element of `writer`.
fn saw(history: &History, reader: &Op<'_>, writer: &Op<'_>) -> bool {
    let elements = appends(history, writer);
    parts(reader).into_iter().filter(|p| p.0 == Does::Read).any(|(_, key, list)| {
        let list = list.as_list().unwrap_or_default();
        elements.iter().any(|(k, e)| *k == key && list.contains(e))
    })
}

/// Whether the transaction certainly committed: it completed `ok`, or one of its appends was read.
fn happened(history: &History, op: &Op<'_>) -> bool {
    let was_read = |&(k, e): &(&Value, &Value)| lists_of(history, k).iter().any(|l| l.contains(e));
    op.outcome == Outcome::Ok || appends(history, op).iter().any(was_read)
}

/// Whether `b` appended after `a`: a list shows both in that order, or `a`'s element was read and that of the
/// committed `b` never was.
fn lists_order(history: &History, a: &Op<'_>, b: &Op<'_>) -> bool {
    let later = appends(history, b);
    appends(history, a).into_iter().any(|(k, x)| {
        later.iter().filter(|(other, _)| *other == k).any(|(_, y)| {
            let lists = lists_of(history, k);
            let place = |l: &[Value], e: &Value| l.iter().position(|v| v == e);
            let shown = lists.iter().any(|l| place(l, x).zip(place(l, y)).is_some_and(|(i, j)| i < j));
            let unread = lists.iter().all(|l| !l.contains(y)) && lists.iter().any(|l| l.contains(x));
            shown || (unread && happened(history, b))
        })
    })
}

/// Whether `a` read a list that lacks an element which `b` appended later in that list.
fn missed(history: &History, a: &Op<'_>, b: &Op<'_>) -> bool {
    if a.outcome != Outcome::Ok {
        return false;
    }
    let reads: Vec<_> = parts(a).into_iter().filter(|p| p.0 == Does::Read).collect();
    appends(history, b).into_iter().any(|(k, y)| {
        let lists = lists_of(history, k);
        reads.iter().filter(|(_, key, _)| *key == k).any(|(_, _, seen)| {
            let seen = seen.as_list().unwrap_or_default();
            let later = lists.iter().any(|l| l.starts_with(seen) && l[seen.len()..].contains(y));
            let unread = lists.iter().all(|l| !l.contains(y));
            !seen.contains(y) && (later || (unread && happened(history, b)))
        })
    })
}
