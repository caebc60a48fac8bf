//! A value that stands for a missing row. Go has no null for a text, so its recorders write `""`.

use super::{Functions, steps, with_steps, written};
use crate::import::ImportError;
use crate::notation::Notation;
use crate::reply::was_found;
use crate::{History, Op, Outcome, Value};

const READS: [&str; 3] = ["r", "read", "get"];

/// A counter, set or bank has no row that could be missing, so a read that says so has failed. Returns a warning.
pub(super) fn without_rows(history: &mut History, known: &Functions) -> Option<String> {
    if !history.told.read_finds_none || !["add", "transfer", "broadcast"].iter().any(|f| known.has(f)) {
        return None;
    }
    let has_error = |op: &Op<'_>| history.meta(op.index as usize).is_some_and(|meta| meta.error.is_some());
    let found_none = |op: &Op<'_>| {
        known.name(op) == "read" && op.outcome == Outcome::Ok && op.output.is_nil() && has_error(op)
    };
    let failed = Vec::from_iter(history.ops().filter(found_none).map(|op| op.index as usize));
    failed.iter().for_each(|&index| history.set_failed(index));
    history.told.read_finds_none = false;
    let count = Some(failed.len()).filter(|&count| count > 0)?;
    Some(format!("{count} reads did not find their key: they count as failed, and are not judged"))
}

/// Whether `""` stands for a missing row, provided that nobody writes it: reads return it instead of nil, or a `cas` finds it
/// where they say that there is no row.
fn is_empty_absent(history: &History, known: &Functions, is_returned: impl Fn(&Value) -> bool) -> bool {
    let empty = Value::str("");
    let expects = |op: Op<'_>| {
        known.name(&op) == "cas"
            && op.outcome == Outcome::Ok
            && op.output.as_str() != Some("mismatch")
            && op.input.as_pair().is_some_and(|(old, _)| *old == empty)
    };
    match is_returned(&empty) {
        true => !history.told.read_finds_empty && !is_returned(&Value::Nil),
        false => history.told.read_finds_none && history.ops().any(expects),
    }
}

/// Replaces that value by nil: the one that the user has given, or else `""`. Returns a warning.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<Option<String>, ImportError> {
    let given = notation.absent.as_ref();
    let absent = given.cloned().unwrap_or_else(|| Value::str(""));
    // The values of strings that are appended to begin as `""`.
    if given.is_none()
        && (known.has("append") || !["write", "cas", "txn", "delete"].iter().any(|f| known.has(f)))
    {
        return Ok(None);
    }
    // The user has confirmed that it is nil.
    if absent.is_nil() {
        history.absent = Some(absent);
        return Ok(None);
    }
    let returns = |op: &Op<'_>, value: &Value| match known.name(op) {
        _ if op.outcome != Outcome::Ok => false,
        "read" => op.output == value,
        "txn" => steps(op.output).any(|(name, rest)| READS.contains(&name) && rest.get(1) == Some(value)),
        _ => false,
    };
    let is_initial = notation.initial.as_map().unwrap_or_default().iter().any(|(_, value)| *value == absent);
    let is_returned = |value: &Value| history.ops().any(|op| returns(&op, value));
    if given.is_none() && (is_initial || !is_empty_absent(history, known, is_returned)) {
        return Ok(None);
    }
    if let Some(op) = history.ops().find(|op| written(op, known).iter().any(|(_, value)| **value == absent)) {
        let why = format!(
            "--absent {absent}: operation {} writes that value, so it cannot stand for a missing row",
            op.index
        );
        return given.map_or(Ok(None), |_| Err(ImportError::Option(why)));
    }
    // A delete that answers `""` may answer nothing at all; one that answers 0 may count rows.
    let of_delete = if absent.as_str() == Some("") { Value::Nil } else { was_found(false) };
    for index in 0..history.len() {
        let op = history.op(index);
        let step = |name: &str, rest: &[Value]| {
            let is_absent =
                (READS.contains(&name) || name == "delete") && rest.len() == 2 && rest[1] == absent;
            let none = if name == "delete" { of_delete.clone() } else { Value::Nil };
            Ok(is_absent.then(|| Value::list([name.into(), rest[0].clone(), none])))
        };
        match (known.name(&op), op.input.as_pair()) {
            ("cas", Some((old, new))) if *old == absent => {
                let (argument, is_echoed) = (Value::list([Value::Nil, new.clone()]), op.output == op.input);
                if is_echoed {
                    history.set_output(index, argument.clone());
                }
                history.set_input(index, argument);
            }
            ("delete", _) if *op.output == absent && op.output != op.input => {
                history.set_output(index, of_delete.clone())
            }
            ("read" | "delete" | "dequeue", _) if *op.output == absent => {
                history.set_output(index, Value::Nil)
            }
            ("txn", _) => {
                if let Ok(Some(output)) = with_steps(op.output, step) {
                    history.set_output(index, output);
                }
            }
            _ => {}
        }
    }
    history.nil_reads_may_be_unknown = false;
    history.absent = Some(absent);
    Ok(given.is_none().then(|| "nobody writes \"\", so it is read as a missing row".to_owned()))
}
