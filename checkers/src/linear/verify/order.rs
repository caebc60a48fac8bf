//! The two kinds of certificate: an order that is legal, or operations that have none.

use std::collections::{HashMap, HashSet, VecDeque};

use serde::Deserialize;
use serde_json::Value as Json;
use squall_history::{History, NEVER, Op, Outcome, Value};

use super::absent::{Absence, Listed};
use super::sequential::{Kind, State};
use crate::Certificate;
use crate::linear::drains::{Meanwhile, drained};
use crate::txn::verify::ROW_KINDS;

/// Orders tried before giving up.
const MAX_ORDERS: usize = 4_000_000;

#[derive(Deserialize)]
struct About {
    model: String,
    #[serde(default)]
    initial: Value,
    #[serde(default)]
    nil_reads_unknown: bool,
    keyed: bool,
}

#[derive(Deserialize)]
struct Linearization {
    objects: Vec<ObjectOrder>,
}

#[derive(Deserialize)]
struct ObjectOrder {
    key: Value,
    order: Vec<u32>,
}

#[derive(Deserialize)]
struct NoOrder {
    key: Value,
    any_start: bool,
    #[serde(default)]
    elements: Option<Vec<Value>>,
    operations: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    index: u32,
    open: bool,
}

/// Accepts a certificate of linearizability or of its absence, or says what is wrong with it.
pub fn accept(history: &History, certificate: &Certificate) -> Result<(), String> {
    if ROW_KINDS.contains(&certificate.kind.as_str()) {
        return crate::txn::verify::verify(history, certificate);
    }
    let about: About = parse(&certificate.body)?;
    let keyed = about.keyed || about.model == "kv-append";
    let mut kind = Kind {
        model: about.model,
        initial: about.initial,
        nil_reads_unknown: about.nil_reads_unknown,
        elements: None,
    };
    let by_order = certificate.kind == "linearization";
    let drained = kind.rule().and_then(|rule| {
        // Interpret drains conservatively: strictly to prove a legal order, loosely to prove that there is
        // none.
        let meanwhile = if by_order { Meanwhile::AtItsEnd } else { Meanwhile::AtAnyTime };
        drained(history, rule, meanwhile)
    });
    let history = drained.as_ref().map_or(history, |drained| &drained.history);
    match certificate.kind.as_str() {
        "linearization" => {
            let orders: Linearization = parse(&certificate.body)?;
            every_operation_is_ordered(history, &kind, keyed, &orders)?;
            orders.objects.iter().try_for_each(|object| legal(history, &kind, keyed, object))
        }
        "nonlinearizable" if kind.model == "counter" && certificate.body.get("read").is_some() => {
            super::bounds::out_of_bounds(history, &parse(&certificate.body)?)
        }
        "nonlinearizable"
            if kind.model == "versioned-register" && certificate.body.get("later").is_some() =>
        {
            super::bounds::revisions_contradict(history, &parse(&certificate.body)?)
        }
        "nonlinearizable" if certificate.body.get("takes").is_some() => {
            let rule = kind.rule().ok_or_else(|| format!("{} is no queue or stack", kind.model))?;
            super::lost::are_too_many(history, rule, &parse(&certificate.body)?)
        }
        "nonlinearizable" => {
            let claim: NoOrder = parse(&certificate.body)?;
            kind.elements = claim.elements.as_ref().map(|e| e.iter().cloned().collect());
            no_order(history, &kind, keyed, &claim)
        }
        other => Err(format!("not a linearizability certificate: {other}")),
    }
}

fn parse<T: for<'de> Deserialize<'de>>(body: &Json) -> Result<T, String> {
    T::deserialize(body).map_err(|e| format!("the certificate cannot be read: {e}"))
}

fn op_at(history: &History, index: u32) -> Result<Op<'_>, String> {
    let there = (index as usize) < history.len();
    if there { Ok(history.op(index as usize)) } else { Err(format!("there is no operation #{index}")) }
}

fn every_operation_is_ordered(
    history: &History,
    kind: &Kind,
    keyed: bool,
    orders: &Linearization,
) -> Result<(), String> {
    let mut ordered = HashSet::new();
    for object in &orders.objects {
        for &index in &object.order {
            let op = op_at(history, index)?;
            if !ordered.insert(index) || op.outcome == Outcome::Fail || keyed && *op.key != object.key {
                return Err(format!("#{index} does not belong in the order of {}", object.key));
            }
        }
    }
    if !keyed && orders.objects.len() > 1 {
        return Err("a single object must have exactly one order".to_owned());
    }
    let must = |op: &Op<'_>| op.outcome == Outcome::Ok && !kind.says_nothing(op);
    match history.ops().find(|op| must(op) && !kind.saw_nothing(op) && !ordered.contains(&op.index)) {
        Some(op) => Err(format!("#{} completed, but is not in the order", op.index)),
        None => Ok(()),
    }
}

fn legal(history: &History, kind: &Kind, _keyed: bool, object: &ObjectOrder) -> Result<(), String> {
    let mut state = kind.start().ok_or_else(|| format!("unknown model {}", kind.model))?;
    let mut latest = 0;
    for &index in &object.order {
        let op = op_at(history, index)?;
        if op.completed < latest {
            return Err(format!(
                "#{index} is ordered after an operation that was invoked after it completed"
            ));
        }
        latest = latest.max(op.invoked);
        let before = state.clone();
        if !kind.step(&mut state, history, &op) {
            return Err(format!("#{index} cannot take effect in {before:?}"));
        }
    }
    Ok(())
}

fn no_order(history: &History, kind: &Kind, keyed: bool, claim: &NoOrder) -> Result<(), String> {
    let mut listed = Vec::new();
    for entry in &claim.operations {
        let op = op_at(history, entry.index)?;
        if op.outcome == Outcome::Fail || kind.says_nothing(&op) || keyed && *op.key != claim.key {
            return Err(format!("#{} failed, constrains nothing or belongs to another key", entry.index));
        }
        listed.push(Listed { op, open: entry.open || op.completed == NEVER });
    }
    listed.sort_by_key(|l| l.op.index);
    if listed.windows(2).any(|pair| pair[0].op.index == pair[1].op.index) {
        return Err("an operation is listed twice".to_owned());
    }
    let absence = Absence::new(kind, claim.any_start, &listed);
    let here = |op: &Op<'_>| !keyed || *op.key == claim.key;
    let is_listed = |op: &Op<'_>| listed.binary_search_by_key(&op.index, |l| l.op.index).is_ok();
    if let Some(op) = history.ops().find(|op| here(op) && !is_listed(op) && !absence.may_be_absent(op)) {
        return Err(format!("#{} is left out, yet it might explain the rest", op.index));
    }
    let ops: Vec<Op<'_>> = listed.iter().map(|l| l.op).collect();
    let starts = if claim.any_start { kind.anywhere(&ops) } else { kind.start().map(|s| vec![s]) };
    let starts =
        starts.ok_or_else(|| format!("{} does not support an arbitrary starting state", kind.model))?;
    for start in starts {
        let found = some_order(history, kind, &listed, start.clone())?;
        if found {
            return Err(format!("the operations have a legal order from {start:?}"));
        }
    }
    Ok(())
}

/// Searches all orders, the shortest first. An order is not continued if another reached the same state with the same
/// answered operations, and with no open ones that this one has not used too.
fn some_order(history: &History, kind: &Kind, listed: &[Listed<'_>], start: State) -> Result<bool, String> {
    let nothing = vec![0u64; listed.len().div_ceil(64)];
    let mut answered = nothing.clone();
    listed.iter().enumerate().filter(|(_, l)| !l.open).for_each(|(i, _)| answered[i / 64] |= 1 << (i % 64));
    let twins = earlier_twins(kind, listed);
    let gets = listed.iter().filter(|l| l.op.f == "get");
    let answers = Vec::from_iter(gets.map(|l| l.op.output.as_str().unwrap_or("")));
    let mut seen: HashMap<(Vec<u64>, State), Vec<Vec<u64>>> = HashMap::new();
    let (mut queue, mut tried) = (VecDeque::from([(nothing, start)]), 0);
    while let Some((done, state)) = queue.pop_front() {
        let is_done = |i: usize| done[i / 64] >> (i % 64) & 1 == 1;
        let left = || listed.iter().enumerate().filter(|(i, _)| !is_done(*i));
        let Some(deadline) = left().filter(|(_, l)| !l.open).map(|(_, l)| l.op.completed).min() else {
            return Ok(true);
        };
        for (i, l) in left().take_while(|(_, l)| l.op.invoked < deadline) {
            let mut next = state.clone();
            if twins[i].is_some_and(|twin| !is_done(twin)) || !kind.step(&mut next, history, &l.op) {
                continue;
            }
            // Strings that no answer begins with are all alike, however they go on.
            if let State::Text(text) = &mut next
                && !answers.iter().any(|answer| answer.starts_with(text.as_str()))
            {
                *text = "?".repeat(answers.iter().map(|answer| answer.len() + 1).max().unwrap_or(0));
            }
            let mut more = done.clone();
            more[i / 64] |= 1 << (i % 64);
            let place = more.iter().zip(&answered).map(|(done, answered)| done & answered).collect();
            let others = seen.entry((place, next.clone())).or_default();
            if others.iter().any(|other| other.iter().zip(&more).all(|(theirs, ours)| theirs & !ours == 0)) {
                continue;
            }
            // Long lists are slow to compare, so they count for more.
            tried += 1 + others.len() / 256;
            if tried > MAX_ORDERS {
                return Err("too many orders to try".to_owned());
            }
            others.push(more.clone());
            queue.push_back((more, next));
        }
    }
    Ok(false)
}

/// For each open operation on a register or an anonymous lock, the last earlier open one that does the same. It can always go first instead.
fn earlier_twins(kind: &Kind, listed: &[Listed<'_>]) -> Vec<Option<usize>> {
    let register = matches!(kind.model.as_str(), "register" | "cas-register" | "mutex" | "semaphore");
    let mut last = HashMap::new();
    let twin = |(i, l): (usize, &Listed<'_>)| {
        let does = (l.op.f_id, l.op.outcome, l.op.input.clone(), l.op.output.clone());
        if register && l.open { last.insert(does, i) } else { None }
    };
    listed.iter().enumerate().map(twin).collect()
}
