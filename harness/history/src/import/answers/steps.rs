//! Steps of transactions that answer in the ways of whole operations: with a failure, or with a value beside a flag.

use rustc_hash::FxHashSet;

use super::{Functions, delete_steps, held, steps, with_steps};
use crate::import::ImportError;
use crate::notation::Notation;
use crate::reply::{is_unset, removed};
use crate::{History, Outcome, Value};

pub(super) fn settle(
    history: &mut History,
    notation: &Notation,
    may_have_maps: bool,
) -> Result<(), ImportError> {
    let Some(txn) = history.function("txn") else { return Ok(()) };
    if notation.gives("fail") || notation.gives("info") {
        settle_failures(history, notation)?;
    }
    let answers = || history.ops_of(|f| f == txn).flat_map(|op| delete_steps(op.output)).map(|it| it.1);
    let is_found = |it: &Value| matches!(it.as_map(), Some([(_, Value::Bool(true)), _]));
    let has_found = may_have_maps && answers().any(is_found);
    let is_set =
        |it: &Value| matches!(it.as_map(), Some([(_, Value::Bool(true)), (_, value)]) if !is_unset(value));
    let sets_values = has_found && answers().any(is_set);
    let step = |name: &str, rest: &[Value]| {
        let ("delete", [key, answer]) = (name, rest) else { return Ok(None) };
        let answer = match answer.as_map() {
            Some([(flag, found), (part, value)])
                if (flag.as_str(), part.as_str()) == (Some("found"), Some("value")) =>
            {
                match (found.as_bool(), value.is_nil()) {
                    // A default may be a field that the recorder does not set.
                    (Some(true), false) if sets_values || !is_unset(value) => Some(removed(value.clone())),
                    (Some(false), true) => Some(false.into()),
                    (Some(false), false) if is_unset(value) && has_found => Some(false.into()),
                    _ => None,
                }
            }
            _ => None,
        };
        Ok(answer.map(|answer| Value::list([name.into(), key.clone(), answer])))
    };
    if may_have_maps {
        history.change_values(txn, |value| with_steps(value, step).unwrap_or_default());
    }
    Ok(())
}

/// A transaction ends as its only step does. Among several, a failed step may have aborted the others, as in PostgreSQL, or not, as in Redis.
fn settle_failures(history: &mut History, notation: &Notation) -> Result<(), ImportError> {
    let written =
        FxHashSet::from_iter(held(history, &Functions::of(history), notation).into_iter().map(|it| it.1));
    let failure = |(name, rest): (&str, &[Value])| {
        let answer = rest.get(1).filter(|it| name != "append" && !written.contains(it))?;
        // These statuses are meant for the flags and codes of other functions.
        let is_plain = match answer {
            Value::Nil | Value::Bool(_) | Value::Int(0..=1) => true,
            Value::Int(_) | Value::List(_) => name != "delete",
            _ => false,
        };
        let status = notation.status_of(&notation.named_part(answer).unwrap_or(answer).as_map_key())?;
        (!is_plain && matches!(status, "fail" | "info")).then(|| (status, answer.clone()))
    };
    let (mut failed, mut unanswered) = (Vec::new(), Vec::new());
    for op in history.ops().filter(|op| op.f == "txn" && op.outcome == Outcome::Ok) {
        match steps(op.output).find_map(failure) {
            Some((_, answer)) if steps(op.output).count() > 1 => {
                return Err(ImportError::Unclear(format!(
                    "a step of the transaction {} answers the error {answer}. If all its steps had no effect, record it as `fail`; if only \
                     this step, leave the step out; if that is unknown, record it as `info`",
                    op.index
                )));
            }
            Some(("fail", _)) => failed.push(op.index as usize),
            Some(_) => unanswered.push(op.index as usize),
            None => {}
        }
    }
    failed.into_iter().for_each(|index| history.set_failed(index));
    history.set_unanswered(&unanswered);
    Ok(())
}
