//! The notes about the nodes' states, each with its node and its time.

use std::ops::Deref;

use squall_facts::notes::NodeState;
use squall_history::Note;

/// A note and what it says.
pub(super) struct Report<'a, T> {
    pub note: &'a Note,
    pub node: &'a str,
    says: T,
}

pub(super) type State<'a> = Report<'a, NodeState<'a>>;

pub(super) fn reports<'a, T>(notes: impl Iterator<Item = (&'a Note, T)>) -> Vec<Report<'a, T>> {
    notes.map(|(note, says)| Report { note, node: note.node.as_deref().unwrap_or_default(), says }).collect()
}

impl<T> Deref for Report<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.says
    }
}

/// Nodes report 0 until they have loaded their state.
pub(super) fn known(number: Option<u64>) -> Option<u64> {
    number.filter(|number| *number > 0)
}

impl<'a> State<'a> {
    pub fn who(&self) -> String {
        format!("{} (at {:.3} s)", self.node, self.note.time as f64 / 1e9)
    }

    /// The states with the same value of this are in the order in which the node had them.
    pub fn stream(&self) -> (&'a str, &'a str, &'a str) {
        (self.node, self.source, self.file.unwrap_or_default())
    }

    pub fn term_as_leader(&self) -> Option<u64> {
        known(self.term).filter(|_| self.leads == Some(true))
    }

    /// Whether it has a field that its source has announced.
    pub fn gives(&self, field: &str) -> bool {
        self.note.data.contains_key(field)
    }

    /// The value of an announced field, if that is a number above 0.
    pub fn number(&self, field: &str) -> Option<u64> {
        known(self.note.data.get(field).and_then(serde_json::Value::as_u64))
    }
}
