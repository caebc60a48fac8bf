//! What deletes answer: that they succeeded, whether there was a row, how many there were, or the old value.
//!
//! Only the whole history tells which. Afterwards an answer is `false` if there was no row, `{"found": true}` if there was one,
//! and `{"value": v}` if it had that value. Any other says nothing.

use rustc_hash::FxHashSet;

use super::{Functions, steps, unclear, with_steps, written};
use crate::import::ImportError;
use crate::notation::USUAL;
use crate::reply::{is_unset, removed, was_found};
use crate::{History, Op, Outcome, Value};

const DONE: [&str; 6] = ["ok", "true", "yes", "success", "deleted", "removed"];
const ADVICE: &str = "answer false if there was no row, and else {\"found\": true} or {\"value\": OLD}";

/// What one answer looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Said {
    Nothing,
    Yes,
    No,
    /// A flag of a structure, which may only be its default.
    Unfound,
    /// It has one of the final forms.
    Clear,
    Value,
}

/// What the answers of a history mean.
struct Reading<'a> {
    written: FxHashSet<(&'a Value, &'a Value)>,
    /// Whether some say that there was no row, so that a success means that there was one.
    tells_rows: bool,
    are_counts: bool,
    are_values: bool,
}

/// Returns a warning.
pub(super) fn settle(history: &mut History, known: &Functions) -> Result<Option<String>, ImportError> {
    // Sets and queues have a `remove` of their own.
    if known.has("add") || known.has("enqueue") || !known.has("delete") && !known.has("txn") {
        return Ok(None);
    }
    clear_arguments(history, known)?;
    let answers: Vec<_> =
        history.ops().flat_map(|op| answers(&op, known).into_iter().map(move |it| (op, it))).collect();
    if answers.iter().all(|(_, (_, answer))| answer.is_nil()) {
        return Ok(None);
    }
    let reading = Reading::of(history, known, &answers)?;
    let mut changed = Vec::new();
    for (op, (key, answer)) in &answers {
        let step = |name: &str, rest: &[Value]| {
            let parts = if let ("delete", [key, answer]) = (name, rest) { Some((key, answer)) } else { None };
            Ok(parts
                .map(|(key, answer)| Value::list([name.into(), key.clone(), reading.meaning(key, answer)])))
        };
        let output = match known.name(op) {
            "delete" => Some(reading.meaning(key, answer)),
            _ => with_steps(op.output, step).unwrap_or_default(),
        };
        changed.extend(output.map(|output| (op.index as usize, output)));
    }
    let warning = match (reading.are_values, reading.are_counts) {
        (true, _) => Some("the answers of deletes are read as the values that they removed"),
        (_, true) => Some("the answers of deletes are read as numbers of rows"),
        _ => None,
    };
    changed.into_iter().for_each(|(index, output)| history.set_output(index, output));
    Ok(warning.map(str::to_owned))
}

/// A delete with a key has no argument. One field may stand for its answer, and recorders write defaults there.
fn clear_arguments(history: &mut History, known: &Functions) -> Result<(), ImportError> {
    for index in (0..history.len()).filter(|_| known.has("delete")) {
        let op = history.op(index);
        if known.name(&op) != "delete" || op.key.is_nil() || op.input.is_nil() {
            continue;
        }
        let is_echoed = op.output == op.input;
        if !is_echoed
            && !is_unset(op.input)
            && op.input != op.key
            && op.outcome == Outcome::Ok
            && op.output.as_map().is_none()
        {
            return Err(unclear(
                &op,
                "a delete with a key and an argument may be conditional; write it as a `cas` to null",
            ));
        }
        if is_echoed && (op.input == op.key || op.input.as_str() == Some("")) {
            history.set_output(index, Value::Nil);
        }
        history.set_input(index, Value::Nil);
    }
    Ok(())
}

/// The key and the answer of each delete that an operation has completed.
fn answers<'a>(op: &Op<'a>, known: &Functions) -> Vec<(&'a Value, &'a Value)> {
    match known.name(op) {
        _ if op.outcome != Outcome::Ok => Vec::new(),
        "delete" if op.key.is_nil() && !op.input.is_nil() => {
            Vec::from_iter((op.output != op.input).then_some((op.input, op.output)))
        }
        "delete" => vec![(op.key, op.output)],
        "txn" => steps(op.output)
            .filter(|(name, _)| *name == "delete")
            .filter_map(|(_, rest)| rest.first().zip(rest.get(1)))
            .collect(),
        _ => Vec::new(),
    }
}

impl<'a> Reading<'a> {
    fn of(
        history: &'a History,
        known: &Functions,
        answers: &[(Op<'a>, (&'a Value, &'a Value))],
    ) -> Result<Self, ImportError> {
        let written = history.ops().flat_map(|op| written(&op, known)).collect();
        let mut reading = Reading { written, tells_rows: false, are_counts: false, are_values: false };
        let of = |said: Said| {
            Vec::from_iter(answers.iter().filter(|(_, (key, answer))| reading.said(key, answer) == said))
        };
        let (values, unfound) = (of(Said::Value), of(Said::Unfound));
        let refuse = |op: &Op<'_>, why: &str| Err(unclear(op, &format!("{why}; {ADVICE}")));
        let has_been_found = !of(Said::Clear).is_empty() || !values.is_empty();
        let written_keys: FxHashSet<&Value> = reading.written.iter().map(|(key, _)| *key).collect();
        if let Some((op, _)) =
            unfound.iter().find(|(_, (key, _))| !has_been_found && written_keys.contains(key))
        {
            return refuse(
                op,
                "no delete has found a row, so this may be a field that the recorder does not set",
            );
        }
        let are_flags =
            !values.is_empty() && values.iter().all(|(_, (_, answer))| matches!(answer, Value::Int(0..=1)));
        let old = Vec::from_iter(values.iter().filter(|(_, pair)| reading.written.contains(pair)));
        let (zero, one) = (Value::Int(0), Value::Int(1));
        let could_be_stale =
            |key: &Value| reading.written.iter().any(|(its, value)| *its == key && **value != one);
        if are_flags && values.iter().all(|(_, (_, answer))| **answer == zero) {
            return refuse(&values[0].0, "this may mean success, or that there was no row");
        } else if are_flags
            && let Some((op, _)) = old.iter().find(|(_, (_, answer))| **answer == zero).or_else(|| {
                old.first().filter(|_| {
                    old.len() == values.len() && old.iter().take(100).any(|(_, (key, _))| could_be_stale(key))
                })
            })
        {
            return refuse(op, "this may be a number of rows, or the old value");
        } else if !are_flags && 2 * old.len() < values.len() {
            let strange =
                values.iter().find(|(_, pair)| !reading.written.contains(pair)).unwrap_or(&values[0]);
            return refuse(&strange.0, "this is no flag, and most such answers are no values of their keys");
        }
        let tells_rows = !of(Said::No).is_empty() || !unfound.is_empty();
        (reading.tells_rows, reading.are_counts, reading.are_values) =
            (tells_rows, are_flags, !are_flags && !values.is_empty());
        Ok(reading)
    }

    fn said(&self, key: &Value, answer: &Value) -> Said {
        let is = |words: &[&str]| {
            answer.as_str().is_some_and(|text| words.iter().any(|word| text.eq_ignore_ascii_case(word)))
        };
        match answer {
            Value::Nil => Said::Nothing,
            Value::Bool(yes) => {
                if *yes {
                    Said::Yes
                } else {
                    Said::No
                }
            }
            _ if self.written.contains(&(key, answer)) => Said::Value,
            _ if *answer == was_found(false) => Said::Unfound,
            Value::Map(parts)
                if *answer == was_found(true)
                    || parts.len() == 1 && *answer == removed(parts[0].1.clone()) =>
            {
                Said::Clear
            }
            Value::Map(parts) if parts.is_empty() => Said::Nothing,
            _ if is(&[""]) => Said::Nothing,
            _ if is(&DONE) => Said::Yes,
            _ if is(&["false", "no"]) || answer.as_str().is_some_and(|text| USUAL.says_absent(text)) => {
                Said::No
            }
            _ => Said::Value,
        }
    }

    fn meaning(&self, key: &Value, answer: &Value) -> Value {
        match self.said(key, answer) {
            Said::Nothing if self.are_values => Value::Bool(false),
            Said::Nothing => Value::Nil,
            Said::Yes if self.tells_rows => was_found(true),
            Said::Yes => Value::Bool(true),
            Said::No | Said::Unfound => Value::Bool(false),
            // The key was its argument, and one field stood for the answer too.
            Said::Clear if *answer == removed(key.clone()) && !self.written.contains(&(key, key)) => {
                was_found(true)
            }
            Said::Clear => answer.clone(),
            Said::Value if !self.are_counts => removed(answer.clone()),
            Said::Value if *answer == Value::Int(0) => Value::Bool(false),
            Said::Value => was_found(true),
        }
    }
}
