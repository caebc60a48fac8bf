//! Reads that answer a structure around their value, such as `{"value": 5, "version": 1}`, where nobody writes one like it.

use super::{Functions, held, unclear, with_steps};
use crate::fields::Field;
use crate::import::ImportError;
use crate::notation::Notation;
use crate::reply::is_unset;
use crate::{History, Op, Value};

pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<(), ImportError> {
    let step = |name: &str, rest: &[Value]| match (name, rest) {
        ("scan" | "reverse-scan" | "delete-range" | "rp", [range, rows]) => {
            Ok(in_rows(rows, notation)?.map(|rows| Value::list([name.into(), range.clone(), rows])))
        }
        ("r" | "read", [key, answer]) => {
            Ok(inner(key, answer, notation)?.map(|value| Value::list([name.into(), key.clone(), value])))
        }
        _ => Ok(None),
    };
    let unwrapped = |op: &Op<'_>| match known.name(op) {
        "txn" => with_steps(op.output, step),
        "read" => inner(op.key, op.output, notation),
        _ => in_rows(op.output, notation),
    };
    let reads = ["read", "txn", "scan", "reverse-scan", "delete-range"]
        .into_iter()
        .flat_map(|f| known.ops(history, f));
    let wrapped = Vec::from_iter(reads.filter_map(|op| Some((op, unwrapped(&op).transpose()?))));
    let are_values_plain = || {
        let written = held(history, known, notation);
        !written.is_empty() && written.iter().all(|(key, value)| inner(key, value, notation) == Ok(None))
    };
    if wrapped.is_empty()
        || !are_values_plain()
        || wrapped.iter().any(|(op, _)| *op.output == notation.initial)
    {
        return Ok(());
    }
    let answers = wrapped.into_iter().map(|(op, answer)| {
        Ok((op.index as usize, op.input == op.output, answer.map_err(|why| unclear(&op, &why))?))
    });
    for (index, is_echo, answer) in Result::<Vec<_>, ImportError>::from_iter(answers)? {
        let parts = history.op(index).output.as_map().unwrap_or_default();
        if parts.iter().any(|(name, _)| notation.field(&name.as_map_key()).0 == Field::Beside) {
            history.note_unread_revision(index);
        }
        if is_echo {
            history.set_input(index, answer.clone());
        }
        history.set_output(index, answer);
    }
    Ok(())
}

/// The rows of a scan, if each has such a structure.
fn in_rows(rows: &Value, notation: &Notation) -> Result<Option<Value>, String> {
    let listed = rows.as_list().unwrap_or_default().iter().map(Value::as_pair);
    let mapped = rows.as_map().unwrap_or_default().iter().map(|(key, answer)| Some((key, answer)));
    let mut all = Vec::new();
    for row in listed.chain(mapped) {
        let Some((key, answer)) = row else { return Ok(None) };
        let Some(value) = inner(key, answer, notation)? else { return Ok(None) };
        all.push((key.clone(), value));
    }
    Ok((!all.is_empty()).then(|| match rows {
        Value::Map(_) => Value::map(all),
        _ => Value::list(Vec::from_iter(all.into_iter().map(|(key, value)| Value::list([key, value])))),
    }))
}

/// The value in an answer whose other parts are the key, a flag for the row, or for people.
fn inner(key: &Value, answer: &Value, notation: &Notation) -> Result<Option<Value>, String> {
    let (mut value, mut found) = (None, None);
    for (name, part) in
        answer.as_map().filter(|_| notation.absent.as_ref() != Some(answer)).unwrap_or_default()
    {
        match notation.field(&name.as_map_key()).0 {
            Field::Value if value.is_none() => value = Some(part),
            Field::Found if part.as_bool().is_some() => found = part.as_bool(),
            Field::Key if part == key => {}
            Field::Beside if part.as_map_key().parse::<i64>().is_ok() => {}
            _ => return Ok(None),
        }
    }
    match (value, found) {
        (_, Some(false)) if value.is_none_or(is_unset) => Ok(Some(Value::Nil)),
        (_, Some(false)) | (None | Some(Value::Nil), Some(true)) => {
            Err(format!("the flag and the value of {answer} contradict each other"))
        }
        _ => Ok(value.cloned()),
    }
}
