//! Ranges that other stores read in another way.

use std::collections::HashSet;

use squall_history::internal::{Rewritten, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value};

use super::Doubt;

const RANGED: [&str; 2] = ["scan", "delete-range"];

type Parts = Vec<(Value, Value)>;

/// The first operation for which `new` has another range, and the history with all of those.
fn with_ranges(history: &History, new: impl Fn(&Op<'_>) -> Option<Parts>) -> Option<(Op<'_>, History)> {
    let rewrite = |op: &Op<'_>| {
        let f = RANGED.into_iter().find(|f| *f == op.f)?;
        Some(Rewritten { f, key: Value::Nil, input: Value::map(new(op)?), output: op.output.clone() })
    };
    RANGED.iter().find_map(|f| history.function(f))?;
    let first = history.ops().find(|op| rewrite(op).is_some())?;
    Some((first, rewritten(history, rewrite)))
}

/// The key of a range is its lower bound, but some stores take it for a prefix.
pub(super) fn keys_as_prefixes(history: &History) -> Option<Doubt> {
    let (first, other) = with_ranges(history, |op| {
        let parts = match op.input {
            Value::Nil => Vec::new(),
            Value::Int(_) => vec![("limit".into(), op.input.clone())],
            range => range.as_map()?.to_vec(),
        };
        let is_open =
            parts.iter().all(|(name, _)| !matches!(name.as_str(), Some("to" | "through" | "prefix")));
        (is_open && op.key.as_str().is_some())
            .then(|| [parts, vec![("prefix".into(), op.key.clone())]].concat())
    })?;
    let advice = format!(
        "the history is invalid only if the key of a scan is its lower bound. Record the range of operation #{} as its input: \
         {{\"prefix\": {key}}} or {{\"from\": {key}}}",
        first.index,
        key = first.key
    );
    Some(Doubt { other, advice })
}

/// A key such as `a..c` or `user:*` may be a whole range.
pub(super) fn keys_as_ranges(history: &History) -> Option<Doubt> {
    let of_rows = history.ops().filter(|op| !RANGED.contains(&op.f)).filter_map(|op| op.key.as_str());
    let signs: HashSet<char> =
        RANGED.iter().find_map(|f| history.function(f)).map(|_| of_rows.flat_map(str::chars).collect())?;
    let is_odd = |op: &Op<'_>| {
        op.key.as_str().is_some_and(|key| key.chars().any(|c| !c.is_alphanumeric() && !signs.contains(&c)))
    };
    let first = history.ops().filter(is_odd).nth(super::SYSTEMATIC - 1)?;
    Some(Doubt {
        // No reading of such a range is known, so only the writes remain.
        other: super::reads::without(
            history,
            history.ops().filter(|op| op.outcome == Outcome::Ok && op.f != "write"),
        ),
        advice: format!(
            "the key {} of operation #{} is read as a lower bound. If it is a range or a pattern, record it as the input [from, to] or \
             {{\"prefix\": TEXT}}; if not, pass --literal",
            first.key, first.index
        ),
    })
}

/// YCSB's scan has a key and a number of rows.
pub(super) fn bounds_as_limits(history: &History) -> Option<Doubt> {
    let (first, other) = with_ranges(history, |op| {
        (op.f == "scan" && op.key.as_int().and(op.input.as_int()).is_some())
            .then(|| vec![("from".into(), op.key.clone()), ("limit".into(), op.input.clone())])
    })?;
    let advice = format!(
        "the history is invalid only if the argument of a scan is its upper bound. Record that of operation #{} as {{\"limit\": {number}}} or \
         {{\"to\": {number}}}",
        first.index,
        number = first.input
    );
    Some(Doubt { other, advice })
}

/// Neither a table's cells nor the names of a map tell 10 from "10", so the first rows of a scan without bounds may be those of texts.
pub(super) fn keys_as_texts(history: &History) -> Option<Doubt> {
    let has_only_limit = |range: &Value| match range.as_map() {
        Some(parts) => parts
            .iter()
            .filter(|(_, part)| part.as_bool().is_none())
            .map(|(name, _)| name.as_str())
            .eq([Some("limit")]),
        None => matches!(range.as_list(), Some([Value::Nil, Value::Nil, Value::Int(_)])),
    };
    let scans = history.ops().filter(|op| {
        op.f == "scan" && op.key.is_nil() && op.output.as_map().is_some() && has_only_limit(op.input)
    });
    let scans = Vec::from_iter(scans.map(|op| op.index as usize));
    let first = scans.first().filter(|_| history.keys().iter().any(|key| matches!(key, Value::Int(10..))))?;
    Some(Doubt {
        other: unanswered(history, &scans),
        advice: format!(
            "the rows of operation #{first} do not show whether keys are ordered as numbers or as texts; record them as a \
             list of [key, value]"
        ),
    })
}

/// Another meaning of bounds.
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    /// Whether it applies to a range of this function, by whether that is reverse.
    pub applies: fn(&str, bool) -> bool,
    /// The bounds to read as others.
    pub renamed: &'static [(&'static str, &'static str)],
}

pub(super) const CLOSED: (&str, &str) = ("to", "through");

/// A range with that meaning, if it differs. `key` is that of its operation.
fn reread(bounds: Bounds, f: &str, key: &Value, range: &Value) -> Option<Parts> {
    let mut parts: Parts = match (range.as_map(), range.as_list()) {
        (Some(parts), _) => parts.to_vec(),
        (_, Some(list)) => {
            ["from", "to", "limit"].map(Value::from).into_iter().zip(list.iter().cloned()).collect()
        }
        _ => vec![("to".into(), range.clone())],
    };
    parts.extend((!key.is_nil()).then(|| ("from".into(), key.clone())));
    let before = parts.clone();
    for (from, to) in bounds.renamed {
        parts
            .iter_mut()
            .filter(|(name, bound)| name.as_str() == Some(from) && !bound.is_nil())
            .for_each(|part| part.0 = (*to).into());
    }
    (parts != before && (bounds.applies)(f, parts.contains(&("reverse".into(), true.into()))))
        .then_some(parts)
}

/// The same for a predicate. It has only one kind of bounds, so the other kind is the next key.
fn shifted(bounds: Bounds, predicate: &Value) -> Option<Value> {
    let next = |key: &Value| match key {
        Value::Int(number) => Some(Value::Int(number.checked_add(1)?)),
        _ => Some(Value::str(format!("{}\0", key.as_str()?))),
    };
    let mut parts = predicate.as_list()?.to_vec();
    let name = predicate.as_list()?.first()?.as_str()?;
    for (at, part) in parts.iter_mut().enumerate().skip(1) {
        let is_renamed = bounds.renamed.iter().any(|it| matches!((at, it.0), (1, "from") | (2, "to")));
        let new = match name {
            "and" => shifted(bounds, part),
            "range" if is_renamed => next(part),
            _ => None,
        };
        *part = new.unwrap_or_else(|| part.clone());
    }
    Some(Value::list(parts)).filter(|it| it != predicate)
}

/// The history in which ranges include their upper bounds, if one has such a bound.
pub(in crate::check) fn with_upper_bounds(history: &History) -> Option<History> {
    with_bounds(history, Bounds { applies: |_, _| true, renamed: &[CLOSED] })
}

pub(super) fn with_bounds(history: &History, bounds: Bounds) -> Option<History> {
    let step = |step: &Value| match step.as_list()? {
        [f, range, rest @ ..] if RANGED.contains(&f.as_str()?) => Some(Value::list(
            [&[f.clone(), Value::map(reread(bounds, f.as_str()?, &Value::Nil, range)?)], rest].concat(),
        )),
        [f, predicate, rest @ ..] if f.as_str()? == "rp" && (bounds.applies)("scan", false) => {
            Some(Value::list([&[f.clone(), shifted(bounds, predicate)?], rest].concat()))
        }
        _ => None,
    };
    let steps = |all: &Value| {
        Value::list(Vec::from_iter(
            all.as_list().unwrap_or_default().iter().map(|it| step(it).unwrap_or_else(|| it.clone())),
        ))
    };
    let has_bound = |op: &Op<'_>| {
        op.f == "txn" && op.input.as_list().unwrap_or_default().iter().any(|it| step(it).is_some())
    };
    let rewrite = |op: &Op<'_>| {
        has_bound(op).then(|| Rewritten {
            f: "txn",
            key: Value::Nil,
            input: steps(op.input),
            output: steps(op.output),
        })
    };
    let alone = with_ranges(history, |op| reread(bounds, op.f, op.key, op.input)).map(|(_, other)| other);
    history
        .ops()
        .any(|op| has_bound(&op))
        .then(|| rewritten(alone.as_ref().unwrap_or(history), rewrite))
        .or(alone)
}
