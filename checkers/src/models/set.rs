//! A set that is read whole.
//!
//! Functions: `add` and `remove` of an element, `read` answering the list of elements in any order.

use std::collections::BTreeSet;

use squall_history::{Op, Outcome, Value};

use super::{BadOp, Effect, Model, bad_op};

/// A set, initially empty.
#[derive(Clone, Debug, Default)]
pub struct Set {
    /// If set, reads ignore all other elements. A violation in this projection is also one of the full set.
    pub only: Option<BTreeSet<Value>>,
}

/// An operation on a set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetOp {
    /// Adds the element.
    Add(Value),
    /// Removes the element.
    Remove(Value),
    /// A read that returned exactly these elements.
    Read(BTreeSet<Value>),
    /// A read that contained this element more than once, which is never legal.
    Twice(Value),
}

impl Model for Set {
    type State = BTreeSet<Value>;
    type Op = SetOp;

    fn init(&self) -> BTreeSet<Value> {
        BTreeSet::new()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<SetOp>, BadOp> {
        match (op.f, op.output.as_list()) {
            ("add", _) => Ok(Some(SetOp::Add(op.input.clone()))),
            ("remove", _) => Ok(Some(SetOp::Remove(op.input.clone()))),
            ("read", _) if op.outcome == Outcome::Info => Ok(None),
            ("read", Some(seen)) => {
                let looked_at = |v: &&Value| self.only.as_ref().is_none_or(|only| only.contains(v));
                let mut held = BTreeSet::new();
                for element in seen.iter().filter(looked_at) {
                    if !held.insert(element.clone()) {
                        return Ok(Some(SetOp::Twice(element.clone())));
                    }
                }
                Ok(Some(SetOp::Read(held)))
            }
            _ => Err(bad_op(op, "add, remove, or read that returns a list")),
        }
    }

    fn step(&self, held: &BTreeSet<Value>, op: &SetOp) -> Option<BTreeSet<Value>> {
        let mut held = held.clone();
        match op {
            SetOp::Add(element) => {
                held.insert(element.clone());
            }
            SetOp::Remove(element) => {
                held.remove(element);
            }
            SetOp::Twice(_) => return None,
            SetOp::Read(seen) if *seen != held => return None,
            SetOp::Read(_) => {}
        }
        Some(held)
    }

    fn effect(&self, op: &SetOp) -> Effect {
        match op {
            SetOp::Add(_) | SetOp::Remove(_) => Effect::Total,
            SetOp::Read(_) | SetOp::Twice(_) => Effect::Observes,
        }
    }

    fn heap_bytes(&self, held: &BTreeSet<Value>) -> usize {
        // An estimate that assumes half-full B-tree nodes.
        held.len() * 2 * size_of::<Value>()
    }

    fn describe_state(&self, held: &BTreeSet<Value>) -> String {
        if held.len() > 12 {
            return format!("{} elements", held.len());
        }
        format!("{{{}}}", held.iter().map(Value::to_string).collect::<Vec<_>>().join(", "))
    }
}
