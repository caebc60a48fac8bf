//! Counts the connections that a test had closed when a node answered them. TCP may have delivered their requests only then.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_engine::Deployment;
use squall_engine::described::TestLinks;

/// A late request changes the data that a command's next execution finds, wherever that runs, and whatever runs in between.
#[derive(Default)]
pub(in crate::declared::commands) struct LateRequests {
    /// The count at the last end of each command, and whether that execution had a late request.
    marks: Mutex<BTreeMap<String, (u64, bool)>>,
}

impl LateRequests {
    /// Their number so far on these hosts. `None` is that of the clients.
    pub fn count(on: &Deployment, hosts: impl IntoIterator<Item = Option<usize>>) -> u64 {
        let of_host =
            |links: TestLinks<'_>| links.nodes.iter().map(|it| links.read(*it).abandoned).sum::<u64>();
        hosts.into_iter().filter_map(|host| TestLinks::of(on, host)).map(of_host).sum()
    }

    pub fn mark(&self, command: &str) -> Option<(u64, bool)> {
        self.marks().get(command).copied()
    }

    pub fn set_mark(&self, command: &str, mark: (u64, bool)) {
        self.marks().insert(command.to_owned(), mark);
    }

    fn marks(&self) -> MutexGuard<'_, BTreeMap<String, (u64, bool)>> {
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
