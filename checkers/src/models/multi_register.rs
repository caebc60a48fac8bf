//! Several registers, read and written together.
//!
//! One function, `txn`: a list of `["r", key, value]` and `["w", key, value]` (or `read`, `write`), which
//! take effect in order and all at once.

use std::collections::BTreeMap;

use squall_history::{Op, Outcome, Value};

use super::{BadOp, Effect, Model, bad_op};

/// Registers by key.
#[derive(Clone, Debug, Default)]
pub struct MultiRegister {
    /// The initial value of every key. A map gives per-key values, with nil for missing keys.
    pub initial: Value,
    /// Knossos' convention: an ok read of nil carries no information.
    pub nil_reads_unknown: bool,
}

/// A read or a write within a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Access {
    /// The key was seen to have the value.
    Read(Value, Value),
    /// The key has the value afterwards.
    Write(Value, Value),
}

const EXPECTED: &str = "txn of [\"r\", key, value] and [\"w\", key, value]";

impl MultiRegister {
    fn before(&self, key: &Value) -> &Value {
        const NIL: &Value = &Value::Nil;
        match self.initial.as_map() {
            Some(pairs) => pairs.iter().find(|(k, _)| k == key).map_or(NIL, |(_, value)| value),
            None => &self.initial,
        }
    }
}

impl Model for MultiRegister {
    /// Keys that were written, with their values.
    type State = BTreeMap<Value, Value>;
    type Op = Vec<Access>;

    fn init(&self) -> Self::State {
        BTreeMap::new()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Vec<Access>>, BadOp> {
        let answered = op.outcome == Outcome::Ok && !op.output.is_nil();
        let list = if answered { op.output } else { op.input };
        let items = list.as_list().filter(|_| op.f == "txn").ok_or_else(|| bad_op(op, EXPECTED))?;
        if answered && !op.input.as_list().is_some_and(|asked| fits(asked, items)) {
            return Err(bad_op(op, "a result with the same reads and writes as the invocation"));
        }
        let mut accesses = Vec::with_capacity(items.len());
        for item in items {
            let Some([f, key, value]) = item.as_list() else { return Err(bad_op(op, EXPECTED)) };
            match f.as_str() {
                Some("r" | "read") if !answered || self.nil_reads_unknown && value.is_nil() => {}
                Some("r" | "read") => accesses.push(Access::Read(key.clone(), value.clone())),
                Some("w" | "write") => accesses.push(Access::Write(key.clone(), value.clone())),
                _ => return Err(bad_op(op, EXPECTED)),
            }
        }
        Ok((!accesses.is_empty()).then_some(accesses))
    }

    fn step(&self, state: &Self::State, op: &Vec<Access>) -> Option<Self::State> {
        let mut state = state.clone();
        for access in op {
            match access {
                Access::Read(key, seen) if state.get(key).unwrap_or_else(|| self.before(key)) != seen => {
                    return None;
                }
                Access::Read(..) => {}
                Access::Write(key, new) if new == self.before(key) => {
                    state.remove(key);
                }
                Access::Write(key, new) => {
                    state.insert(key.clone(), new.clone());
                }
            }
        }
        Some(state)
    }

    fn effect(&self, op: &Vec<Access>) -> Effect {
        let reads = op.iter().filter(|a| matches!(a, Access::Read(..))).count();
        match reads {
            0 => Effect::Total,
            n if n == op.len() => Effect::Observes,
            _ => Effect::Any,
        }
    }

    fn heap_bytes(&self, state: &Self::State) -> usize {
        // An estimate that assumes half-full B-tree nodes.
        state.len() * 4 * size_of::<Value>()
    }

    fn describe_state(&self, state: &Self::State) -> String {
        let pairs: Vec<String> = state.iter().map(|(k, v)| format!("{k}: {v}")).collect();
        format!("{{{}}}, others {}", pairs.join(", "), self.initial)
    }
}

/// Whether a result has the same accesses as its invocation, in order. Only read values may differ.
fn fits(asked: &[Value], answered: &[Value]) -> bool {
    let same = |asked: &Value, answered: &Value| match (asked.as_list(), answered.as_list()) {
        (Some([f, key, value]), Some([of, other, seen])) => {
            let writes = |f: &Value| matches!(f.as_str(), Some("w" | "write"));
            writes(f) == writes(of) && key == other && (!writes(f) || value == seen)
        }
        _ => false,
    };
    asked.len() == answered.len() && asked.iter().zip(answered).all(|(a, b)| same(a, b))
}
