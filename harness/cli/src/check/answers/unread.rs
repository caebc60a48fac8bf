//! Answers of changes that nothing has judged. No list of their forms is complete, so they are refused unless they can tell nothing of the state.

use std::collections::{BTreeMap, HashSet};

use squall_history::{History, Op, Outcome, Value};

use super::telling::{Origins, only_cell};
use crate::check::doubts::is_error;

/// With fewer calls, answers do not show whether they are a status.
const CALLS_MIN: usize = 10;

/// Fails if one of the `unjudged` changes answers something that may be wrong.
pub(super) fn refuse(
    history: &History,
    origins: &Origins,
    unjudged: impl Fn(&Op<'_>) -> bool,
) -> Result<(), String> {
    let mut functions: BTreeMap<u16, Vec<Op<'_>>> = BTreeMap::new();
    let answering = history.ops().filter(|op| {
        op.outcome == Outcome::Ok && op.output != op.input && !op.output.is_nil() && unjudged(op)
    });
    answering.for_each(|op| functions.entry(origins.of(&op)).or_default().push(op));
    functions.into_values().find_map(telling).map_or(Ok(()), |op| Err(format!(
"the answers of `{}` vary, but squall cannot judge one such as {} of operation #{}. Record only the value, sum, length or flag, as \
             JSON, and say with --answers which it is; or pass --answers nothing", origins.name(&op), op.output, op.index)))
}

/// A call whose answer depends on the state. A status does not vary, a version does not repeat, and an echo follows from the request.
fn telling(mut calls: Vec<Op<'_>>) -> Option<Op<'_>> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let all = |holds: &dyn Fn(&Op<'_>) -> bool| calls.iter().all(holds);
    let are_echoes = all(&|op| !op.input.is_nil() && text(op.output).contains(&text(op.input)))
        || all(&|op| op.output.as_int() == i64::try_from(text(op.input).len()).ok());
    // MySQL answers 0, 1 or 2 for an upsert.
    let are_statuses = all(&|op| matches!(op.output, Value::Int(200..=204 | 400..600)))
        || all(&|op| matches!(op.f, "write" | "insert") && matches!(only_cell(op.output), Value::Int(0..=2)));
    calls.retain(|op| !op.output.as_str().is_some_and(is_error));
    let mut seen = HashSet::new();
    let repeated = calls
        .iter()
        .filter(|op| !seen.insert((op.key, op.output)))
        .fold(None, |first, op| first.or(Some(*op)))?;
    let vary = seen.len() > HashSet::<&Value>::from_iter(calls.iter().map(|op| op.key)).len();
    (calls.len() >= CALLS_MIN && vary && !are_echoes && !are_statuses).then_some(repeated)
}
