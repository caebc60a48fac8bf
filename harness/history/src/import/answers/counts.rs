//! Numbers of changed rows as drivers give them: PostgreSQL's command tags, `rowCount`, and the texts that etcd's JSON has for integers.

use std::cell::OnceCell;

use rustc_hash::FxHashSet;

use super::deletes::count_in;
use super::{Functions, held, with_steps};
use crate::names::{is_conditional_put, is_update};
use crate::notation::Notation;
use crate::{History, Op, Value};

/// Makes numbers of those that the user has given no status. Only changes that answer whether or how much they have changed are read so.
pub(super) fn settle(history: &mut History, notation: &Notation) {
    let known = Functions::of(history);
    let is_conditional = |f: &str| is_update(f) || is_conditional_put(f);
    let counts = |id: u16| {
        let id = usize::from(id);
        matches!(&*known.0[id], "delete" | "delete-range" | "cas" | "insert")
            || is_conditional(&history.functions()[id])
    };
    if !history.has_own_answers(&Vec::from_iter((0..known.0.len() as u16).map(counts))) && !known.has("txn") {
        return;
    }
    let answer = |op: &Op<'_>| {
        let count = count(op.output).filter(|_| op.output != op.input);
        if matches!(known.name(op), "delete" | "delete-range") {
            return count.map(deleted);
        }
        // A document with a `count` may be the value that was found.
        let names_rows = |name: String| name.to_lowercase().contains("row") || name == "changes";
        let is_of_rows = matches!(op.output.as_map(), Some([(name, _)]) if names_rows(name.as_map_key()));
        let count = count.or(count_in(op.output)
            .as_int()
            .filter(|_| is_of_rows || is_update(op.f) && op.output.as_map().is_some()))?;
        // The 0 of an update may count changed rows, which is asked later.
        matches!(count, 0..=1).then_some(if is_update(op.f) {
            Value::Int(count)
        } else {
            Value::Bool(count == 1)
        })
    };
    // A delete may answer the document that it has removed.
    let written = OnceCell::new();
    let is_value = |op: &Op<'_>| {
        written
            .get_or_init(|| FxHashSet::from_iter(held(history, &known, notation).into_iter().map(|it| it.1)))
            .contains(op.output)
    };
    let answer = |op: &Op<'_>| answer(op).filter(|_| !notation.names(op.output) && !is_value(op));
    let answers = Vec::from_iter(history.ops_of(counts).filter_map(|op| Some((op.index, answer(&op)?))));
    drop(written);
    answers.into_iter().for_each(|(index, answer)| history.set_output(index as usize, answer));
    let step = |name: &str, rest: &[Value]| {
        Ok(match (name, rest) {
            ("delete" | "delete-range", [what, answer]) => count(answer)
                .filter(|_| !notation.names(answer))
                .map(|count| Value::list([name.into(), what.clone(), deleted(count)])),
            _ => None,
        })
    };
    if let Some(txn) = history.function("txn") {
        history.change_values(txn, |value| with_steps(value, step).unwrap_or_default());
    }
}

fn deleted(count: i64) -> Value {
    Value::map(vec![("deleted".into(), count.into())])
}

pub(super) fn count(answer: &Value) -> Option<i64> {
    let text = count_in(answer).as_str()?;
    let tagged = || ["DELETE ", "UPDATE ", "INSERT 0 "].iter().find_map(|tag| text.strip_prefix(tag));
    let digits = if answer.as_map().is_some() { text } else { tagged()? };
    digits.parse::<u32>().ok().map(i64::from)
}
