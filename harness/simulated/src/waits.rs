//! How the programs of a run have waited, kept in the run's folder for a hunt.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_kernel::Kernel;
use squall_kernel::address::NODES;

const FILE: &str = "waits.json";

/// The waits of one node, or of all client programs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waits {
    /// The node's index.
    pub node: Option<usize>,
    /// Timeouts in milliseconds, each with its count.
    pub timeouts: Vec<(u64, u64)>,
    /// Whether it has had several threads or processes.
    pub is_concurrent: bool,
}

impl Waits {
    /// Those of the run in `dir`. Empty if it was not simulated to its end.
    pub fn of(dir: &Path) -> Vec<Waits> {
        serde_json::from_slice(&std::fs::read(dir.join(FILE)).unwrap_or_default()).unwrap_or_default()
    }

    pub(crate) fn keep(kernel: &Kernel, dir: &Path) -> io::Result<()> {
        let all = (0..NODES).map(Some).chain([None]).map(|node| Waits {
            node,
            timeouts: kernel.timeouts(node).collect(),
            is_concurrent: node.is_some_and(|node| kernel.is_concurrent(node)),
        });
        let used = all.filter(|it| it.node.is_none() || it.is_concurrent || !it.timeouts.is_empty());
        std::fs::write(dir.join(FILE), serde_json::to_vec(&Vec::from_iter(used))?)
    }
}
