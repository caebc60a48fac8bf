//! Parses operations into micro-operations, independently of the checkers.

use std::collections::BTreeMap;

use squall_history::{History, Op, Outcome, Value};

/// What a micro-operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Does {
    Read,
    /// Finds any value but this: a compare-and-set that did not match.
    Miss,
    Write,
    Append,
}

impl Does {
    /// Whether it changes its key.
    pub fn changes(self) -> bool {
        matches!(self, Does::Write | Does::Append)
    }

    fn of(f: &str) -> Option<Self> {
        Some(match f {
            "r" | "read" => Does::Read,
            "w" | "write" => Does::Write,
            "append" => Does::Append,
            _ => return None,
        })
    }
}

/// A micro-operation as (kind, key, value).
pub(super) type Part<'a> = (Does, &'a Value, &'a Value);

/// The micro-operations of an operation; `None` if it is not recognized.
fn understood<'a>(op: &Op<'a>) -> Option<Vec<Part<'a>>> {
    let value = if op.outcome == Outcome::Ok && !op.output.is_nil() { op.output } else { op.input };
    let micro = |item: &'a Value| match item.as_list()? {
        [f, key, value] => Some((Does::of(f.as_str()?)?, key, value)),
        [f, key] => Some((Does::of(f.as_str()?)?, key, &Value::Nil)),
        _ => None,
    };
    let items = value.as_list().unwrap_or_default();
    if items.first().is_some_and(|first| micro(first).is_some()) {
        return items.iter().map(micro).collect();
    }
    match op.f {
        "read" | "r" | "get" => Some(vec![(Does::Read, op.key, op.output)]),
        "write" | "w" | "put" => Some(vec![(Does::Write, op.key, op.input)]),
        "cas" => {
            let (old, new) = op.input.as_pair()?;
            let missed = op.outcome == Outcome::Ok && op.output.as_str() == Some("mismatch");
            let one = vec![(Does::Miss, op.key, old)];
            Some(if missed { one } else { vec![(Does::Read, op.key, old), (Does::Write, op.key, new)] })
        }
        _ => value.as_list()?.is_empty().then(Vec::new),
    }
}

/// The micro-operations of an operation; empty if it is not recognized.
pub(super) fn parts<'a>(op: &Op<'a>) -> Vec<Part<'a>> {
    understood(op).unwrap_or_default()
}

/// Whether an operation's reads are known. An indeterminate cas counts: if it took effect, it read its
/// expected value.
pub(super) fn observed(op: &Op<'_>) -> bool {
    op.outcome == Outcome::Ok || (op.outcome == Outcome::Info && op.f == "cas")
}

/// Fails if an unrecognized operation may have taken effect, since it might explain any anomaly.
pub(super) fn all_understood(history: &History) -> Result<(), String> {
    let strange = |op: &Op<'_>| op.outcome != Outcome::Fail && understood(op).is_none();
    match history.ops().find(strange) {
        Some(op) => Err(format!("cannot interpret #{}, `{}` of {}", op.index, op.f, op.input)),
        None => Ok(()),
    }
}

/// The initial values that the history itself names.
pub(super) fn initials(history: &History) -> BTreeMap<Value, Value> {
    let op = history.initial_operation.map(|index| history.op(index as usize));
    let writes = op.iter().flat_map(parts).filter(|(does, ..)| does.changes());
    writes.map(|(_, key, value)| (key.clone(), value.clone())).collect()
}
