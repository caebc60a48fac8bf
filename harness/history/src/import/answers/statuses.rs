//! Answers that are a status: recorders often write the error or the code of a reply where its value belongs.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Functions, TAKE, held};
use crate::names::is_swap;
use crate::notation::{NOT_FOUND, Notation, USUAL};
use crate::reply::of_absence;
use crate::{History, Op, Outcome, Value};

/// The changes whose answers are no part of a model, unless they are previous values.
const BLIND: [&str; 6] = ["write", "insert", "enqueue", "acquire", "release", "transfer"];
/// Those that may answer a sum, a length or a flag.
const COUNTING: [&str; 4] = ["append", "increment", "decrement", "add"];
/// More different answers than these are no codes.
const CODES_MAX: usize = 6;
/// What Memcached answers to a write without effect.
const NOT_STORED: &str = "not_stored";

/// Gives operations the status that the user has given to their answer, and fails those that answer `NOT_STORED`. Returns the number of
/// the latter.
pub(super) fn settle(history: &mut History, known: &Functions, notation: &Notation) -> u64 {
    if !notation.has_statuses() && !known.has_own_answers(history, &["write", "append"]) {
        return 0;
    }
    let found = Vec::from_iter((0..known.0.len()).flat_map(|f| of_function(history, known, notation, f)));
    let (mut unanswered, mut refused) = (Vec::new(), 0);
    for (index, status) in found {
        let op = history.op(index);
        match (status, known.name(&op), of_absence(op.f)) {
            ("info", ..) => unanswered.push(index),
            // Deletes of rows have their own reading of these two.
            ("ok" | NOT_FOUND, "delete", _) if !known.has("add") => {}
            ("ok", "read" | "dequeue" | TAKE | "scan" | "reverse-scan" | "txn", _) => {}
            ("ok", "cas", _) => history.set_output(index, Value::Bool(true)),
            ("ok", ..) => history.set_output(index, op.input.clone()),
            (NOT_FOUND, "dequeue", _) => history.set_output(index, Value::Nil),
            (NOT_FOUND, _, Some(none)) => history.set_output(index, none),
            ("fail" | NOT_FOUND | NOT_STORED, ..) => {
                refused += u64::from(status == NOT_STORED);
                history.set_failed(index);
            }
            _ => {}
        }
    }
    history.set_unanswered(&unanswered);
    refused
}

/// The operations of one function whose answer is a status, each with that.
fn of_function(
    history: &History,
    known: &Functions,
    notation: &Notation,
    id: usize,
) -> Vec<(usize, &'static str)> {
    let f = &*known.0[id];
    let is_change = BLIND.contains(&f) || COUNTING.contains(&f);
    let all = history.ops_of(|its| usize::from(its) == id).filter(|op| op.outcome == Outcome::Ok);
    let status = |op: &Op<'_>| match op.output {
        Value::Nil if is_swap(op.f) || !is_change && f != "cas" => None,
        Value::Nil => notation.status_of("null"),
        _ if op.output == op.input => None,
        // Reads answer any number, and these are the flags and counts of a delete or a `cas`.
        Value::Int(_) | Value::Bool(_) if !is_change && !matches!(f, "delete" | "cas") => None,
        Value::Int(0..=1) | Value::Bool(_) if !is_change => None,
        Value::List(_) | Value::Map(_) if !is_change && !matches!(f, "delete" | "cas") => None,
        answer if is_change && answer.as_str().is_some_and(|it| it.eq_ignore_ascii_case(NOT_STORED)) => {
            status_in(answer, notation).or(Some(NOT_STORED))
        }
        answer => status_in(answer, notation),
    };
    let mut found = Vec::from_iter(all.clone().filter_map(|op| Some((op, status(&op)?))));
    if !found.is_empty() {
        let (all, written) = (Vec::from_iter(all), held(history, known, notation));
        let elements =
            known.ops(history, "enqueue").chain(known.ops(history, "append")).map(|op| (op.key, op.input));
        let written: FxHashSet<_> = written.into_iter().chain(elements).collect();
        let may_be_values =
            matches!(f, "read" | "dequeue" | TAKE) || is_swap(all[0].f) || are_values(&all, &written);
        let is_value = |op: &Op<'_>| written.contains(&(op.key, op.output)) || *op.output == notation.initial;
        // A sum or a length passes through the numbers of codes.
        let numbers: FxHashSet<i64> = all.iter().filter_map(|op| op.output.as_int()).collect();
        let is_sum = |op: &Op<'_>| {
            COUNTING.contains(&f)
                && op.output.as_int().is_some_and(|sum| sum > 1 && numbers.len() > CODES_MAX)
        };
        found.retain(|(op, _)| op.output.is_nil() || !(may_be_values && is_value(op) || is_sum(op)));
    }
    found.into_iter().map(|(op, status)| (op.index as usize, status)).collect()
}

/// The status that the user has given to an answer, or to one of its parts.
fn status_in(answer: &Value, notation: &Notation) -> Option<&'static str> {
    let of = |part: &Value| notation.status_of(&part.as_map_key());
    notation.has_statuses().then(|| of(answer).or_else(|| of(notation.named_part(answer)?))).flatten()
}

/// Whether the answers of one function are mostly values of their keys. A code may be one by chance, but then it hardly varies.
fn are_values(ops: &[Op<'_>], written: &FxHashSet<(&Value, &Value)>) -> bool {
    let own = Vec::from_iter(ops.iter().filter(|op| !op.output.is_nil() && op.output != op.input));
    let mut counts: FxHashMap<&Value, usize> = FxHashMap::default();
    own.iter().for_each(|op| *counts.entry(op.output).or_default() += 1);
    let arguments: FxHashSet<&Value> = ops.iter().map(|op| op.input).collect();
    let hardly_vary = arguments.len() > 2 * CODES_MAX && counts.len() <= CODES_MAX;
    !hardly_vary && 2 * own.iter().filter(|op| written.contains(&(op.key, op.output))).count() > own.len()
}

/// The same for operations of a history that has been read.
pub fn answer_values(history: &History, ops: &[Op<'_>]) -> bool {
    are_values(ops, &held(history, &Functions::of(history), &USUAL))
}
