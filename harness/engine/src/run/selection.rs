//! The only operations that a shrunk run sends until its main phase ends.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value as Json;

/// For each worker, the numbers of its operations, counted from 0 as its generator draws them.
#[derive(Debug, Deserialize)]
pub(crate) struct Selection(Vec<BTreeSet<u64>>);

impl Selection {
    /// The one that the options of a run have.
    pub fn of(options: &Json) -> Option<Selection> {
        Selection::deserialize(options.get("only_operations")?).ok()
    }

    pub fn has(&self, worker: usize, index: u64) -> bool {
        self.0.get(worker).is_some_and(|own| own.contains(&index))
    }

    /// Whether a worker has nothing to send from this operation on.
    pub fn is_exhausted(&self, worker: usize, index: u64) -> bool {
        self.0.get(worker).is_none_or(|own| own.range(index..).next().is_none())
    }
}
