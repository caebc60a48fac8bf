//! Functions of maps whose names say what they answer: whether a key exists, or the value that was removed.

use super::{Functions, took_effect, unclear};
use crate::import::ImportError;
use crate::names::is_take;
use crate::{History, Outcome, Value, plain_name};

const EXISTS: [&str; 6] = ["exists", "contains", "contains-key", "has", "has-key", "key-exists"];

/// Makes a listing of one key of each `exists`, and a delete of each `pop`.
pub(super) fn settle(history: &mut History, known: &Functions) -> Result<(), ImportError> {
    if !known.has("write") || ["enqueue", "add", "append"].iter().any(|f| known.has(f)) || !history.is_keyed()
    {
        return Ok(());
    }
    let is_exists = |f: &str| EXISTS.contains(&&*plain_name(f));
    let names = history.functions().to_vec();
    let wanted = history.ops_of(|f| is_exists(&names[usize::from(f)]) || is_take(&names[usize::from(f)]));
    for index in Vec::from_iter(wanted.map(|op| op.index as usize)) {
        let op = history.op(index);
        let is_ok = op.outcome == Outcome::Ok;
        if is_take(op.f) {
            if is_ok && op.output.is_nil() && !history.told.delete_omits {
                history.set_output(index, Value::Bool(false));
            }
            continue;
        }
        if op.key.is_nil() {
            return Err(unclear(&op, "it has no `key`; record the key as for a write"));
        }
        let Some(is_there) =
            took_effect(op.output).filter(|_| op.output.as_str().is_none()).or((!is_ok).then_some(false))
        else {
            return Err(unclear(
                &op,
                "this does not say whether the key exists; record true or false as its `output`",
            ));
        };
        let key = op.key.clone();
        let range = [("from", key.clone()), ("through", key.clone()), ("keys-only", true.into())];
        history.set_key(index, Value::Nil);
        history.set_input(index, Value::map(range.map(|(name, part)| (name.into(), part)).to_vec()));
        if is_ok {
            history.set_output(index, Value::list(Vec::from_iter(is_there.then_some(key))));
        }
    }
    if names.iter().any(|f| is_exists(f) || is_take(f)) {
        history.rename_functions(|f| match f {
            _ if is_take(f) => "delete".to_owned(),
            _ if is_exists(f) => "scan".to_owned(),
            _ => f.to_owned(),
        });
    }
    Ok(())
}
