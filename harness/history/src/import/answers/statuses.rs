//! Answers that are a status: recorders often write the error or the code of a reply where its value belongs.

use rustc_hash::FxHashSet;

use super::{Functions, took_effect};
use crate::notation::{NOT_FOUND, Notation};
use crate::reply::of_absence;
use crate::{History, Op, Outcome, Value};

/// The changes whose numbers and flags are no part of a model.
const BLIND: [&str; 6] = ["write", "insert", "enqueue", "acquire", "release", "transfer"];

/// Those whose numbers may be. The last two, of a set, have flags too.
const ANSWERING: [&str; 5] = ["append", "increment", "decrement", "add", "delete"];

/// Gives operations the status that the user has given to their answer, and fails the writes that answer a refusal in words.
/// Returns the number of the latter.
pub(super) fn settle(history: &mut History, known: &Functions, notation: &Notation) -> u64 {
    if !notation.has_statuses() && !known.has_own_answers(history, &["write"]) {
        return 0;
    }
    let is_refusal = |op: &Op<'_>| {
        known.name(op) == "write"
            && op.output.as_str().is_some_and(|word| word.len() > 1)
            && took_effect(op.output) == Some(false)
    };
    let status = |op: &Op<'_>| {
        let f = known.name(op);
        let is_word = op.output.as_str().is_some() || op.output.as_map().is_some();
        // A code that is no flag or count cannot be a delete's own answer.
        let is_code = BLIND.contains(&f)
            || ANSWERING[..3].contains(&f) && op.output.as_bool().is_some()
            || matches!(f, "delete" | "cas") && op.output.as_int().is_some_and(|code| code > 1);
        let given = (notation.has_statuses() && (is_word || is_code))
            .then(|| notation.status_of(&op.output.as_map_key()));
        given.flatten().or(is_refusal(op).then_some("fail"))
    };
    let answered =
        history.ops().filter(|op| op.outcome == Outcome::Ok && op.output != op.input && !op.output.is_nil());
    let mut found = Vec::from_iter(answered.filter_map(|op| Some((op.index as usize, status(&op)?))));
    if !found.is_empty() {
        let values = values(history, known, notation);
        found.retain(|&(index, _)| !values.contains(history.op(index).output));
    }
    let (mut unanswered, mut refused) = (Vec::new(), 0);
    for (index, status) in found {
        let op = history.op(index);
        match (status, known.name(&op), of_absence(op.f)) {
            ("info", ..) => unanswered.push(index),
            // Deletes have their own reading of these two.
            ("ok" | NOT_FOUND, "delete", _) if !known.has("add") => {}
            ("ok", "cas", _) => history.set_output(index, Value::Bool(true)),
            ("ok", f, _) if BLIND.contains(&f) || ANSWERING.contains(&f) => {
                history.set_output(index, op.input.clone())
            }
            (NOT_FOUND, _, Some(none)) => history.set_output(index, none),
            ("fail" | NOT_FOUND, ..) => {
                refused += u64::from(notation.status_of(&op.output.as_map_key()).is_none());
                history.set_failed(index);
            }
            _ => {}
        }
    }
    history.set_unanswered(&unanswered);
    refused
}

/// What the history may have stored, in a row or as an element.
fn values<'a>(history: &'a History, known: &Functions, notation: &'a Notation) -> FxHashSet<&'a Value> {
    let rows = super::held(history, known, notation).into_iter().map(|(_, value)| value);
    let elements =
        history.ops().filter(|op| matches!(known.name(op), "enqueue" | "add" | "append")).map(|op| op.input);
    rows.chain(elements).chain([&notation.initial]).collect()
}
