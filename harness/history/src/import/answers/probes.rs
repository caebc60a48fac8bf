//! Functions of maps whose names say what they answer: whether a key exists, or the value that was removed.

use rustc_hash::FxHashSet;

use super::{Functions, TAKE, held, unclear};
use crate::import::ImportError;
use crate::names::{GETDEL, is_exists, is_take};
use crate::notation::{NOT_FOUND, Notation};
use crate::reply::{removed, was_found};
use crate::{History, Op, Outcome, Value};

const NO_KEY: &str = "it has no `key`; record the key as for a write";

/// Makes a listing of one key of each `exists`, and calls each `pop` a `getdel`.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<(), ImportError> {
    let is_map = known.has("write") && !["enqueue", "add", "append"].iter().any(|f| known.has(f));
    let names = history.functions().to_vec();
    if !is_map || !history.is_keyed() || !names.iter().any(|f| is_exists(f) || is_take(f)) {
        return Ok(());
    }
    let wanted = history.ops_of(|f| is_exists(&names[usize::from(f)]));
    for index in Vec::from_iter(wanted.map(|op| op.index as usize)) {
        let op = history.op(index);
        let (key, is_there) = (op.key.clone(), (op.outcome == Outcome::Ok).then(|| flag(&op)).transpose()?);
        if key.is_nil() {
            return Err(unclear(&op, NO_KEY));
        }
        let range = [("from", key.clone()), ("through", key.clone()), ("keys-only", true.into())];
        history.set_key(index, Value::Nil);
        history.set_input(index, Value::map(range.map(|(name, part)| (name.into(), part)).to_vec()));
        if let Some(is_there) = is_there {
            history.set_output(index, Value::list(Vec::from_iter(is_there.then_some(key))));
        }
    }
    // A `pop` was read as that of a queue, for which a missing key is a failure.
    let is_miss = |op: &Op<'_>| {
        let error = history.meta(op.index as usize).and_then(|meta| meta.error.as_deref());
        op.outcome != Outcome::Ok && error.is_some_and(|error| notation.says_absent(error))
    };
    if let Some(op) = history.ops_of(|f| is_take(&names[usize::from(f)])).find(is_miss) {
        return Err(unclear(&op, "its error says that there is no such key; pass --function pop=getdel"));
    }
    history.rename_functions(|f| match f {
        _ if is_take(f) => GETDEL.to_owned(),
        _ if is_exists(f) => "scan".to_owned(),
        _ => f.to_owned(),
    });
    Ok(())
}

fn flag(op: &Op<'_>) -> Result<bool, ImportError> {
    match &*op.output.as_map_key().to_ascii_lowercase() {
        word @ ("true" | "1" | "false" | "0") => Ok(matches!(word, "true" | "1")),
        _ if *op.output == was_found(true) || *op.output == was_found(false) => {
            Ok(*op.output == was_found(true))
        }
        _ => {
            Err(unclear(op, "this does not say whether the key exists; record true or false as its `output`"))
        }
    }
}

/// Gives the answers of `getdel` the final forms of a delete's. Nothing is inferred: each is a value that somebody writes, or no row.
pub(super) fn settle_takes(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<(), ImportError> {
    if !known.has(TAKE) {
        return Ok(());
    }
    let values: FxHashSet<&Value> =
        held(history, known, notation).into_iter().map(|(_, value)| value).collect();
    let is_written = |value: &Value| values.contains(value) || *value == notation.initial;
    let is_silence_unclear = history.told.take_omits && notation.status_of("null") != Some(NOT_FOUND);
    let is_silent = is_silence_unclear && known.ops(history, TAKE).all(|op| op.output.is_nil());
    let is_blind = is_silent && !history.told.read_omits;
    let answer = |op: Op<'_>| {
        let is_final = |part: &Value| *op.output == removed(part.clone()) && is_written(part);
        let answer = match op.output {
            _ if op.key.is_nil() => return Err(unclear(&op, NO_KEY)),
            _ if op.outcome != Outcome::Ok || is_blind => Value::Nil,
            Value::Nil if is_silent => {
                let why = "it has no answer, as reads of a missing row have none. Pass --status null=not-found if it has found no row, or \
                           call the function `del` with --function if its answers were not recorded";
                return Err(unclear(&op, why));
            }
            Value::Nil if is_silence_unclear => {
                return Err(unclear(
                    &op,
                    "others have an answer; record null for no row, or pass --status null=not-found",
                ));
            }
            none if none.is_nil() || Some(none) == history.absent.as_ref() => Value::Bool(false),
            Value::Bool(false) if is_written(op.output) => {
                return Err(unclear(
                    &op,
                    "this may be the old value, or mean no row; write {\"value\": false} or null",
                ));
            }
            value if is_written(value) => removed(value.clone()),
            none if *none == Value::Bool(false) || *none == was_found(false) => Value::Bool(false),
            Value::Map(parts)
                if *op.output == was_found(true) || parts.iter().any(|(_, part)| is_final(part)) =>
            {
                op.output.clone()
            }
            _ => {
                let why = "nobody writes this. If an unknown function writes it, pass --function for that; if it was there at first, pass \
                           --initial. If it stands for a missing row, pass --absent; if it is a flag or a count, call the function `del`";
                return Err(unclear(&op, why));
            }
        };
        Ok((op.index as usize, answer))
    };
    for (index, answer) in Result::<Vec<_>, _>::from_iter(known.ops(history, TAKE).map(answer))? {
        history.set_input(index, Value::Nil);
        history.set_output(index, answer);
    }
    // An export writes null for no answer, which a `getdel` would read as no row.
    if is_blind {
        history.rename_functions(|f| if is_take(f) { "erase" } else { f }.to_owned());
    }
    Ok(())
}
