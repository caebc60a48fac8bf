//! A value that stands for a missing row. Go has no null for a text, so its recorders write `""`.

use super::{Functions, steps, with_steps, written};
use crate::import::ImportError;
use crate::{History, Op, Outcome, Value};

const READS: [&str; 3] = ["r", "read", "get"];

/// Replaces that value by nil: the `given` one, or `""` if nobody writes it and no read returns nil. Returns a warning.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    given: Option<&Value>,
) -> Result<Option<String>, ImportError> {
    let absent = given.cloned().unwrap_or_else(|| Value::str(""));
    // The values of strings that are appended to begin as `""`.
    if given.is_none() && (known.has("append") || !["write", "cas", "txn"].iter().any(|f| known.has(f))) {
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
    let is_returned = |value: &Value| history.ops().any(|op| returns(&op, value));
    if given.is_none() && (!is_returned(&absent) || is_returned(&Value::Nil)) {
        return Ok(None);
    }
    if let Some(op) = history.ops().find(|op| written(op, known).iter().any(|(_, value)| **value == absent)) {
        let why = format!(
            "--absent {absent}: operation {} writes that value, so it cannot stand for a missing row",
            op.index
        );
        return given.map_or(Ok(None), |_| Err(ImportError::Option(why)));
    }
    for index in 0..history.len() {
        let op = history.op(index);
        let step = |name: &str, rest: &[Value]| {
            let is_absent =
                (READS.contains(&name) || name == "delete") && rest.len() == 2 && rest[1] == absent;
            Ok(is_absent.then(|| Value::list([name.into(), rest[0].clone(), Value::Nil])))
        };
        match (known.name(&op), op.input.as_pair()) {
            ("cas", Some((old, new))) if *old == absent => {
                let (argument, is_echoed) = (Value::list([Value::Nil, new.clone()]), op.output == op.input);
                if is_echoed {
                    history.set_output(index, argument.clone());
                }
                history.set_input(index, argument);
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
    Ok(given.is_none().then(|| {
        "reads return \"\", which nobody writes, and never null: it is read as a missing row".to_owned()
    }))
}
