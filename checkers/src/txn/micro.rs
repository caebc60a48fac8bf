//! Micro-operations as they stand in a history: `["r", k, v]`, `["append", k, v]`, `["w", k, v]`.
//!
//! An operation is a transaction if its value is a list of micro-operations. The completion's value is used
//! for `ok` operations, and the invocation's otherwise. Nothing is copied.

use squall_history::{History, Op, Outcome, Value};

/// One micro-operation, borrowed.
#[derive(Clone, Copy, Debug)]
pub enum Micro<'a> {
    /// A read and its result; nil where the result is not known.
    Read(&'a Value, &'a Value),
    /// An element appended to a list.
    Append(&'a Value, &'a Value),
    /// A register overwritten.
    Write(&'a Value, &'a Value),
}

/// Reads one micro-operation.
pub fn micro(item: &Value) -> Option<Micro<'_>> {
    let (f, key, value) = match item.as_list()? {
        [f, key, value] => (f, key, value),
        [f, key] => (f, key, &Value::Nil),
        _ => return None,
    };
    match f.as_str()? {
        "r" | "read" => Some(Micro::Read(key, value)),
        "append" => Some(Micro::Append(key, value)),
        "w" | "write" => Some(Micro::Write(key, value)),
        _ => None,
    }
}

/// Describes the first operation whose result does not match its invocation in length, key, kind or written value.
pub fn misfit(history: &History) -> Option<String> {
    let wrong = |op: &Op<'_>| {
        let (Some(asked), Some(answered)) = (op.input.as_list(), op.output.as_list()) else { return false };
        let fits = |(a, b): (&Value, &Value)| match (micro(a), micro(b)) {
            (Some(Micro::Read(k, _)), Some(Micro::Read(l, _))) => k == l,
            (Some(Micro::Append(k, v)), Some(Micro::Append(l, w)))
            | (Some(Micro::Write(k, v)), Some(Micro::Write(l, w))) => k == l && v == w,
            (None, _) => true,
            (Some(_), _) => false,
        };
        let transaction = asked.first().is_some_and(|first| micro(first).is_some());
        transaction && (asked.len() != answered.len() || !asked.iter().zip(answered).all(fits))
    };
    let op = history.ops().find(|op| op.outcome == Outcome::Ok && wrong(op))?;
    Some(format!(
        "operation #{}, `{}` of {} giving {}: the result does not match the invocation",
        op.index, op.f, op.input, op.output
    ))
}

/// The list of micro-operations that counts for an operation, if it is a transaction.
pub fn list<'a>(op: &Op<'a>) -> Option<&'a [Value]> {
    let chosen = match op.outcome {
        Outcome::Ok if !op.output.is_nil() => op.output,
        Outcome::Ok | Outcome::Fail | Outcome::Info => op.input,
    };
    let items = chosen.as_list()?;
    match items.first() {
        Some(first) => micro(first).map(|_| items),
        // A single read may answer with an empty list.
        None => (!matches!(op.f, "read" | "r" | "get" | "write" | "w" | "put" | "cas")).then_some(items),
    }
}
