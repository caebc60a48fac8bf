//! Stores that compare keys or values in another way than their recorded form suggests.

use std::collections::HashSet;

use squall_history::internal::with_values;
use squall_history::{History, Op, Value};

use super::conventions::{is_ranged, steps};
use super::{Doubt, HABIT_MIN, SYSTEMATIC};

fn all_steps(history: &History) -> impl Iterator<Item = (&str, &Value, &Value)> {
    history.ops().flat_map(|op| steps(&op))
}

fn has_ranges(history: &History) -> bool {
    all_steps(history).filter(|step| is_ranged(step.0)).nth(SYSTEMATIC - 1).is_some()
}

fn lower(value: &Value) -> Value {
    match value {
        Value::Str(text) => Value::str(text.to_lowercase()),
        Value::List(items) => Value::list(Vec::from_iter(items.iter().map(lower))),
        Value::Map(parts) => {
            Value::map(parts.iter().map(|(name, part)| (lower(name), lower(part))).collect())
        }
        other => other.clone(),
    }
}

/// The collations of SQL ignore case, which shows in rows that two keys share, and in bounds, limits and predicates.
pub(super) fn without_case(history: &History) -> Option<Doubt> {
    let mut compared = HashSet::<&Value>::from_iter(all_steps(history).map(|step| step.1));
    let are_shared = history.len() >= HABIT_MIN
        && HashSet::<_>::from_iter(compared.iter().copied().map(lower)).len() < compared.len();
    (are_shared || has_ranges(history)).then_some(())?;
    if all_steps(history).any(|step| step.0 == "rp") {
        compared.extend(all_steps(history).filter(|step| !is_ranged(step.0)).map(|step| step.2));
    }
    let example = compared.into_iter().filter(|it| lower(it) != **it).min()?;
    Some(Doubt {
        other: with_values(history, |op| Some([op.key, op.input, op.output].map(lower))),
        advice: format!(
            "the history is valid only if texts such as {example} are compared without case. If they should be, record them in lower case; \
             if not, pass --literal"
        ),
    })
}

/// Gives a key another form.
type Convert = fn(&Value) -> Value;

/// Keys that are recorded as numbers may be texts in the store, or the reverse. Scans with a limit often look sorted either way.
pub(super) fn other_types(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    (history.len() >= HABIT_MIN && has_ranges(history)).then_some(())?;
    let ways: [(&str, Convert); 2] = [
        ("numbers", |key| {
            key.as_str().and_then(|it| it.parse().ok()).map_or_else(|| key.clone(), Value::Int)
        }),
        ("texts", |key| key.as_int().map_or_else(|| key.clone(), |it| Value::str(it.to_string()))),
    ];
    ways.into_iter().find_map(|(what, convert)| {
        let example = all_steps(history).map(|step| step.1).find(|key| convert(key) != **key)?;
        let other = with_values(history, |op| Some(with_keys(op, convert)));
        let advice = format!(
            "the history is valid only if keys such as {example} are ordered as {what}. If they should be, record keys and bounds as {what} \
             in JSON lines; if not, pass --literal"
        );
        is_valid(&other).then_some(Doubt { other, advice })
    })
}

/// A list in which `new` has replaced the items, by their places. Any other value stays.
fn each(list: &Value, new: impl Fn(usize, &Value) -> Value) -> Value {
    let replaced =
        |items: &[Value]| Value::list(Vec::from_iter(items.iter().enumerate().map(|(at, it)| new(at, it))));
    list.as_list().map_or_else(|| list.clone(), replaced)
}

/// The key, argument and answer of an operation with converted keys and bounds.
fn with_keys(op: &Op<'_>, convert: Convert) -> [Value; 3] {
    let step = |_, step: &Value| {
        let f = step.as_list().and_then(|it| it.first()?.as_str()).unwrap_or_default();
        each(step, |at, part| match (at, f) {
            (1, "rp") => in_predicate(part, convert),
            (1, _) if is_ranged(f) => in_range(part, convert),
            (1, _) => convert(part),
            (2, _) if is_ranged(f) => in_rows(part, convert),
            _ => part.clone(),
        })
    };
    let [input, output] = match op.f {
        "txn" => [op.input, op.output].map(|all| each(all, step)),
        f if is_ranged(f) => [in_range(op.input, convert), in_rows(op.output, convert)],
        _ => [op.input.clone(), op.output.clone()],
    };
    [convert(op.key), input, output]
}

fn in_range(range: &Value, convert: Convert) -> Value {
    let part = |(name, part): &(Value, Value)| {
        (name.clone(), if name.as_str() == Some("limit") { part.clone() } else { convert(part) })
    };
    match range.as_map() {
        Some(parts) => Value::map(parts.iter().map(part).collect()),
        None => each(&convert(range), |at, it| if at < 2 { convert(it) } else { it.clone() }),
    }
}

fn in_predicate(predicate: &Value, convert: Convert) -> Value {
    let name = predicate.as_list().and_then(|it| it.first()?.as_str());
    each(predicate, |at, part| match (name, at) {
        (Some("and"), 1..) => in_predicate(part, convert),
        (Some("range"), 1..=2) => convert(part),
        _ => part.clone(),
    })
}

fn in_rows(rows: &Value, convert: Convert) -> Value {
    match rows.as_map() {
        Some(all) => Value::map(all.iter().map(|(key, value)| (convert(key), value.clone())).collect()),
        None => {
            each(rows, |_, row| each(&convert(row), |at, it| if at == 0 { convert(it) } else { it.clone() }))
        }
    }
}
