//! Answers that are a status: recorders often write the error or the code of a reply where its value belongs.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Functions, TAKE, are_flags, held, took_effect, with_steps};
use crate::names::{is_swap, is_update};
use crate::notation::{MISMATCH, NOT_FOUND, Notation, USUAL};
use crate::reply::{CHANGES, DECLINABLE, DECLINED, UNMATCHED, flagged_default, of_absence, own_flag};
use crate::{History, Op, Outcome, Value};

/// The changes whose answers are no part of a model, unless they are previous values.
const BLIND: [&str; 6] = ["write", "insert", "enqueue", "acquire", "release", "transfer"];
/// Those that may answer a sum, a length or a flag.
const COUNTING: [&str; 4] = ["append", "increment", "decrement", "add"];
/// More different answers than these are no codes.
const CODES_MAX: usize = 6;
/// What Memcached answers to a write without effect.
const NOT_STORED: &str = "not_stored";
/// The status of a change that answers the previous value, and had none.
const NO_PREVIOUS: &str = "no previous value";

/// Gives operations the status that the user has given to their answer, and fails those that answer `NOT_STORED`. Returns the number of
/// the latter.
pub(super) fn settle(history: &mut History, known: &Functions, notation: &Notation) -> u64 {
    if !notation.has_statuses() && !known.has_own_answers(history, &["write", "append"]) {
        return 0;
    }
    settle_flagged_defaults(history, known, notation);
    let found = Vec::from_iter((0..known.0.len()).flat_map(|f| of_function(history, known, notation, f)));
    let (mut unanswered, mut refused) = (Vec::new(), 0);
    for (index, status) in found {
        let op = history.op(index);
        match (status, known.name(&op), of_absence(op.f)) {
            ("info", ..) => unanswered.push(index),
            // Deletes of rows have their own reading of these two.
            ("ok" | NOT_FOUND, "delete", _) if !known.has("add") => {}
            ("ok", "txn", _) => history.set_output(index, op.input.clone()),
            ("ok", "read" | "dequeue" | TAKE | "scan" | "reverse-scan", _) => {}
            ("ok", "cas", _) => history.set_output(index, Value::Bool(true)),
            ("ok", ..) => history.set_output(index, op.input.clone()),
            (NOT_FOUND | MISMATCH, "cas", _) => history.set_output(index, status.into()),
            (NOT_FOUND, "dequeue", _) | (NO_PREVIOUS, ..) => history.set_output(index, Value::Nil),
            (NOT_FOUND, "scan" | "reverse-scan" | "delete-range", _) => {
                history.set_output(index, Value::list([]))
            }
            (NOT_FOUND, _, Some(none)) => history.set_output(index, none),
            ("fail" | NOT_FOUND | MISMATCH | NOT_STORED, ..) => {
                refused += u64::from(status == NOT_STORED);
                if known.name(&op) == "insert"
                    && (took_effect(op.output) == Some(false)
                        || op.output.is_nil()
                        || op.output.as_list() == Some(&[]))
                {
                    history.set_error(index, DECLINED);
                }
                if matches!(status, NOT_FOUND | MISMATCH) {
                    history.set_error(index, status);
                }
                if status == NOT_STORED && is_update(history.op(index).f) {
                    history.set_error(index, UNMATCHED);
                }
                history.set_failed(index);
            }
            _ => {}
        }
    }
    history.set_unanswered(&unanswered);
    settle_first_writes(history, known, notation);
    settle_steps(history, known, notation);
    mark_misses(history, known, notation);
    refused
}

/// The steps of a transaction may answer the status of a missing row too.
fn settle_steps(history: &mut History, known: &Functions, notation: &Notation) {
    let Some(txn) = history.function("txn").filter(|_| notation.gives(NOT_FOUND)) else { return };
    let written =
        FxHashSet::from_iter(held(history, known, notation).into_iter().map(|(_, value)| value.clone()));
    let step = |name: &str, rest: &[Value]| {
        let is_miss = |answer: &Value| {
            !matches!(answer, Value::Nil | Value::Int(0))
                && !written.contains(answer)
                && notation.status_of(&answer.as_map_key()) == Some(NOT_FOUND)
        };
        Ok(match (name, rest) {
            ("r" | "read", [key, answer]) if is_miss(answer) => {
                Some(Value::list([name.into(), key.clone(), Value::Nil]))
            }
            ("scan", [range, answer]) if is_miss(answer) => {
                Some(Value::list([name.into(), range.clone(), Value::list([])]))
            }
            _ => None,
        })
    };
    history.change_values(txn, |value| with_steps(value, step).unwrap_or_default());
}

/// Marks the changes that only count as failed because of what they have found. The user has not said that they had no effect.
fn mark_misses(history: &mut History, known: &Functions, notation: &Notation) {
    let is_marked = |op: &Op<'_>| {
        let error = history.meta(op.index as usize).and_then(|meta| meta.error.as_deref());
        let status = error.map(|it| notation.status_of(it).unwrap_or(it)).filter(|it| notation.gives(it));
        let f = known.name(op);
        status == Some(NOT_FOUND) && (CHANGES.contains(&f) || f == "cas")
            || status == Some(MISMATCH) && f == "write"
    };
    let failed = history.ops().filter(|op| op.outcome == Outcome::Fail && is_marked(op));
    Vec::from_iter(failed.map(|op| op.index as usize))
        .into_iter()
        .for_each(|index| history.set_error(index, UNMATCHED));
}

/// A write that answers previous values has not failed if it finds none.
fn settle_first_writes(history: &mut History, known: &Functions, notation: &Notation) {
    for id in (0..known.0.len()).filter(|&id| known.0[id] == "write" && notation.gives(NOT_FOUND)) {
        let all = Vec::from_iter(history.ops_of(|its| usize::from(its) == id));
        let error = |op: &Op<'_>| history.meta(op.index as usize)?.error.as_deref();
        let first = all
            .iter()
            .filter(|op| op.outcome == Outcome::Fail && error(op).is_some_and(|it| notation.says_absent(it)));
        let first = Vec::from_iter(first.map(|op| op.index as usize));
        if !first.is_empty() && are_values(&all, &held(history, known, notation)) {
            first.into_iter().for_each(|index| history.set_answered(index, Value::Nil));
        }
    }
}

/// A default beside `ok: true` is the answer of a change only if its other calls answer values.
fn settle_flagged_defaults(history: &mut History, known: &Functions, notation: &Notation) {
    let default = |op: &Op<'_>| {
        op.output
            .as_map()?
            .last()
            .map(|(_, value)| value.clone())
            .filter(|value| *op.output == flagged_default(value.clone()))
    };
    for id in (0..known.0.len())
        .filter(|&id| CHANGES.contains(&&*known.0[id]) && notation.status_of("false") == Some(NOT_FOUND))
    {
        let all = || history.ops_of(|its| usize::from(its) == id).filter(|op| op.outcome == Outcome::Ok);
        let are_values = all().any(|op| op.output.as_map().is_none());
        for (index, value) in Vec::from_iter(all().filter_map(|op| Some((op.index as usize, default(&op)?))))
        {
            history.set_output(index, if are_values { value } else { own_flag(true) });
        }
    }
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
    // With this status, `ok` says whether there was a row. A change may leave it unset, have it beside the previous value, or set it alone.
    let (yes, no) = (own_flag(true), own_flag(false));
    let has_flags = is_change && notation.status_of("false") == Some(NOT_FOUND);
    let is_alone = has_flags && all.clone().all(|op| *op.output == yes || *op.output == no);
    let is_unset = has_flags && all.clone().all(|op| *op.output == no);
    // A recorder may put exceptions where a function answers nothing otherwise.
    let is_failure = |op: &Op<'_>| {
        op.output.as_str().is_some_and(|it| {
            it.contains("Error")
                || it.contains("Exception")
                || matches!(notation.status_of(it), Some("fail" | "info"))
        })
    };
    let is_void = all.clone().all(|op| op.output.is_nil() || is_failure(&op));
    // Where a `cas` says yes and no in other ways, its null is not just a missing answer.
    let is_third_answer = f == "cas"
        && [true, false].iter().all(|&it| all.clone().any(|op| took_effect(op.output) == Some(it)));
    // Redis declines with null, so where that is the only way to say no, `null=ok` is meant for silent deletes.
    let declines_with_null = (f == "cas" || DECLINABLE.contains(&f) || is_update(&history.functions()[id]))
        && notation.status_of("null") == Some("ok")
        && known.ops(history, "delete").any(|op| op.outcome == Outcome::Ok && op.output.is_nil())
        && all.clone().any(|op| op.output != op.input && took_effect(op.output) == Some(true))
        && all.clone().all(|op| op.output == op.input || took_effect(op.output) != Some(false));
    let finds_values = f == "read" && known.has("write") || matches!(f, "dequeue" | TAKE);
    // Where all calls answer one of a few codes, an answer equals its argument only by chance.
    let are_codes = (DECLINABLE.contains(&f) || is_update(&history.functions()[id]))
        && notation.has_statuses()
        && are_flags(all.clone());
    let are_exit_codes = f == "cas"
        && notation.status_of("0") == Some("ok")
        && (notation.status_of("1").is_some() || all.clone().all(|op| *op.output != Value::Int(1)));
    let status = |op: &Op<'_>| match op.output {
        Value::Nil | Value::Bool(_) if f == "txn" => {
            status_in(op.output, notation).filter(|it| *it != NOT_FOUND)
        }
        Value::Nil if is_void && is_change || is_swap(op.f) || !is_change && f != "cas" => None,
        Value::Nil if declines_with_null => None,
        Value::Nil => notation.status_of("null").filter(|status| {
            (*status != NOT_FOUND || is_third_answer) && (*status != MISMATCH || f != "write")
        }),
        Value::Int(..0 | 2..) if finds_values && notation.absent.as_ref() != Some(op.output) => {
            status_in(op.output, notation)
        }
        _ if op.output == op.input && !are_codes => None,
        Value::Int(0..=1) if are_exit_codes => status_in(op.output, notation),
        answer if answer.as_str() == Some("") && notation.status_of("").is_some() => None,
        _ if is_unset => Some("ok"),
        answer if is_alone => {
            status_in(answer, notation).or((*answer == no && DECLINABLE.contains(&f)).then_some("fail"))
        }
        answer if has_flags && *answer == no => {
            Some(if DECLINABLE.contains(&f) && f != "insert" { "fail" } else { NO_PREVIOUS })
        }
        // A write needs no row, so these statuses are meant for the flags of a delete or a `cas`.
        Value::Int(0..=1) | Value::Bool(_)
            if is_change
                && status_in(op.output, notation)
                    .is_some_and(|it| it == NOT_FOUND || it == MISMATCH && f != "insert") =>
        {
            None
        }
        Value::Int(..0) if f == "delete-range" => status_in(op.output, notation),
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
        let may_be_values = matches!(f, "read" | "dequeue" | TAKE)
            || is_swap(all[0].f)
            || !is_update(all[0].f) && are_values(&all, &written);
        let is_value = |op: &Op<'_>| written.contains(&(op.key, op.output)) || *op.output == notation.initial;
        // A sum or a length passes through the numbers of codes.
        let numbers: FxHashSet<i64> = all.iter().filter_map(|op| op.output.as_int()).collect();
        let is_sum = |op: &Op<'_>| {
            COUNTING.contains(&f)
                && op.output.as_int().is_some_and(|sum| sum > 1 && numbers.len() > CODES_MAX)
        };
        found.retain(|(op, _)| match op.output {
            Value::Nil => !(may_be_values && f == "write"),
            _ => !(may_be_values && is_value(op) || is_sum(op)),
        });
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
