//! Writes that only replace a row, as SQL's `UPDATE`. A success has found a row, and a refusal has found none.

use rustc_hash::FxHashSet;

use super::deletes::count_in;
use super::ignored::is_ignored;
use super::{Functions, took_effect, unclear, written};
use crate::import::ImportError;
use crate::names::is_update;
use crate::notation::Notation;
use crate::reply::{UNMATCHED, was_found};
use crate::{History, Op, Outcome, Value};

const UNCLEAR: &str = "this does not say whether it has written. Record true or false, or pass --status ANSWER=ok, =not-found or =fail; if it is \
     the version that was made, pass --ignore-answers with this function; if it is the previous value, record a `cas` from that value";

/// Makes a transaction of each that may have succeeded, and a read of each refusal.
pub(super) fn settle(history: &mut History, notation: &Notation) -> Result<(), ImportError> {
    let updates = || history.ops_of(|f| is_update(&history.functions()[usize::from(f)]));
    let is_empty = |op: &Op<'_>| op.output.as_list() == Some(&[]) || op.output.as_map() == Some(&[]);
    let is_blank = |op: &Op<'_>| op.output.is_nil() || is_empty(op) && op.output != op.input;
    if let Some(op) = updates()
        .find(|op| is_empty(op) && !is_blank(op))
        .filter(|op| updates().any(|it| it.output == op.output && is_blank(&it)))
    {
        return Err(unclear(
            &op,
            "this may be the value that it has written, or mean no row. Record true or false",
        ));
    }
    let said = || updates().filter(|op| op.outcome == Outcome::Ok && !is_blank(op));
    // `RETURNING` answers the new value, which may be 0.
    let are_flags =
        said().any(|op| op.output != op.input) && said().all(|op| took_effect(count_in(op.output)).is_some());
    let is_unmatched = |op: &Op<'_>| {
        history.meta(op.index as usize).is_some_and(|it| it.error.as_deref() == Some(UNMATCHED))
    };
    let said_flag = |op: &Op<'_>| {
        if op.output == op.input && (!are_flags || is_empty(op)) {
            Some(true)
        } else if op.output.as_list().is_some() {
            is_row_of(op.output, op.input).then_some(true)
        } else {
            took_effect(count_in(op.output))
        }
    };
    let flag =
        |op: &Op<'_>| said_flag(op).or_else(|| (is_ignored(op.f, notation) && !is_blank(op)).then_some(true));
    let [says_yes, says_no] = [true, false].map(|it| said().any(|op| flag(&op) == Some(it)));
    let has_found = |op: &Op<'_>| match op.outcome {
        Outcome::Info => Ok(Some(true)),
        Outcome::Fail => Ok(is_unmatched(op).then_some(false)),
        // Redis answers `OK` or null.
        Outcome::Ok if is_blank(op) && !(says_yes && says_no) => Ok(Some(!says_yes && op.output.is_nil())),
        Outcome::Ok => flag(op).map(Some).ok_or_else(|| unclear(op, UNCLEAR)),
    };
    let found =
        Result::<Vec<_>, _>::from_iter(updates().map(|op| has_found(&op).map(|it| (op.index as usize, it))))?;
    let is_refused = |op: &Op<'_>| {
        op.outcome == Outcome::Ok && is_update(op.f) && matches!(has_found(op), Ok(Some(false)))
    };
    let refused = Vec::from_iter(updates().filter(is_refused));
    let known = Functions::of(history);
    let others = history.ops().take_while(|_| !refused.is_empty()).filter(|op| !is_refused(op));
    let initial = notation.initial.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value));
    let held = FxHashSet::from_iter(others.flat_map(|op| written(&op, &known)).chain(initial));
    let idle = FxHashSet::from_iter(
        refused.iter().filter(|op| held.contains(&(op.key, op.input))).map(|op| op.index as usize),
    );
    history.clues.has_idle_updates = !idle.is_empty();
    for (index, has_found) in found {
        let op = history.op(index);
        let step = |name: &str, value: Value| Value::list([name.into(), op.key.clone(), value]);
        let steps = Value::list([step("delete", was_found(true)), step("w", op.input.clone())]);
        match has_found {
            Some(true) => {
                history.set_function(index, "txn");
                history.set_key(index, Value::Nil);
                history.set_values(index as u32, steps);
            }
            Some(false) if notation.counts_changed_rows && idle.contains(&index) => history.set_failed(index),
            Some(false) => {
                history.set_answered(index, Value::Nil);
                history.set_read(index, Value::Nil);
            }
            None => {}
        }
    }
    Ok(())
}

fn is_row_of(answer: &Value, written: &Value) -> bool {
    answer == written && took_effect(written) != Some(false)
        || matches!(answer.as_list(), Some([only]) if is_row_of(only, written))
}
