//! Answers of changes that nothing has judged. No list of their forms is complete, so they are refused unless they can tell nothing of the state.

use std::collections::{BTreeMap, HashSet};

use squall_history::{History, Op, Outcome, Value};

use super::telling::{Origins, number};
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
        op.outcome == Outcome::Ok
            && op.output != op.input
            && !op.output.as_str().is_some_and(is_error)
            && unjudged(op)
    });
    answering.for_each(|op| functions.entry(origins.of(&op)).or_default().push(op));
    let Some(op) = functions.into_values().find_map(|calls| telling(&calls)) else { return Ok(()) };
    let (f, answer, index) = (origins.name(&op), op.output, op.index);
    Err(format!(
        "the answers of `{f}` vary, but squall cannot judge one such as {answer} of operation #{index}. Record only the value, sum, \
         length or flag, as JSON, and say with --answers which it is; or pass --ignore-answers {f}"
    ))
}

/// The scalars of an answer, by their paths. Null has none.
fn leaves<'a>(answer: &'a Value, path: String, all: &mut BTreeMap<String, &'a Value>) {
    match (answer.as_list(), answer.as_map()) {
        (Some(items), _) => {
            items.iter().enumerate().for_each(|(at, item)| leaves(item, format!("{path}/{at}"), all))
        }
        (_, Some(parts)) => parts.iter().for_each(|(name, part)| leaves(part, format!("{path}/{name}"), all)),
        _ => all.extend((!answer.is_nil()).then_some((path, answer))),
    }
}

fn text(value: &Value) -> String {
    let whole = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    whole.strip_prefix("b'").and_then(|bytes| bytes.strip_suffix('\'')).unwrap_or(&whole).to_owned()
}

/// A call of one function whose answer depends on the state. Each part counts by itself, so that a version hides nothing beside it.
fn telling<'a>(calls: &[Op<'a>]) -> Option<Op<'a>> {
    let mut columns: BTreeMap<String, Vec<(Op<'a>, &Value)>> = BTreeMap::new();
    for op in calls {
        let mut own = BTreeMap::new();
        leaves(op.output, String::new(), &mut own);
        own.into_iter().for_each(|(path, part)| columns.entry(path).or_default().push((*op, part)));
    }
    let written = HashSet::from_iter(
        calls.iter().take_while(|_| !columns.is_empty()).map(|op| (op.key, text(op.input))),
    );
    columns
        .values()
        .find(|column| column.len() >= CALLS_MIN && tells(column, &written))
        .map(|column| column[0].0)
}

/// A status does not vary, a version neither repeats nor is a value, and an echo follows from the request.
fn tells(column: &[(Op<'_>, &Value)], written: &HashSet<(&Value, String)>) -> bool {
    let all = |holds: &dyn Fn(&Op<'_>, &Value) -> bool| column.iter().all(|(op, part)| holds(op, part));
    let are_echoes = all(&|op, part| {
        text(op.input) == text(part) || op.input.as_map().is_some() && text(op.input).contains(&text(part))
    }) || all(&|op, part| part.as_int() == i64::try_from(text(op.input).len()).ok());
    // MySQL answers 0, 1 or 2 for an upsert.
    let are_statuses =
        all(&|_, part| {
            matches!(part, Value::Int(200..=204 | 400..600)) || part.as_str().is_some_and(is_error)
        }) || all(&|op, _| matches!(op.f, "write" | "insert") && matches!(op.output, Value::Int(0..=2)));
    let distinct = HashSet::<_>::from_iter(column.iter().map(|(op, part)| (op.key, *part))).len();
    let vary = distinct > HashSet::<_>::from_iter(column.iter().map(|(op, _)| op.key)).len();
    // Bare numbers that are values by chance have been told from versions already.
    // Wrong answers are among them if the store is broken, so most of them decide.
    let most = |holds: &dyn Fn(&Op<'_>, &Value) -> bool| {
        2 * column.iter().filter(|(op, part)| op.output.as_int().is_none() && holds(op, part)).count()
            > column.len()
    };
    let of_any_key = HashSet::<&str>::from_iter(written.iter().map(|(_, value)| &**value));
    let are_values = most(&|op, part| {
        written.contains(&(op.key, text(part))) || op.f == "append" && text(part).contains(&text(op.input))
    }) || !grows(column) && most(&|_, part| of_any_key.contains(&*text(part)));
    vary && (distinct < column.len() || are_values) && !are_echoes && !are_statuses
}

/// Whether numbers rise from call to call of a key, as versions do. Concurrent calls may be out of order.
fn grows(column: &[(Op<'_>, &Value)]) -> bool {
    let mut latest = BTreeMap::new();
    column.iter().all(|(op, part)| {
        let Some(number) = number(part) else { return false };
        let before = latest.insert(op.key, (number, op.completed));
        before.is_none_or(|(earlier, completed)| earlier < number || completed > op.invoked)
    })
}
