//! Hands what was recorded of a run to the code that tells its story. It quotes unmasked passwords, so it stays in memory: a file would
//! outlive a squall that is killed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_facts::activity::Activity;

use crate::traffic::Traffic;

/// Each part is missing if the run had too much of it.
#[derive(Debug, Default)]
pub struct Recording {
    /// The messages and flushes.
    pub traffic: Option<Traffic>,
    /// The calls of the programs.
    pub activity: Option<Activity>,
}

/// By the canonical paths of the runs' folders.
fn recordings() -> MutexGuard<'static, BTreeMap<PathBuf, Recording>> {
    static ALL: Mutex<BTreeMap<PathBuf, Recording>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Recording {
    pub(crate) fn keep(self, dir: &Path) {
        recordings().insert(dir.to_owned(), self);
    }

    /// Takes that of the run in `dir`. It is empty unless the run had [`TraceLevel::Everything`](crate::witness::TraceLevel).
    pub fn take(dir: &Path) -> Recording {
        dir.canonicalize().ok().and_then(|dir| recordings().remove(&dir)).unwrap_or_default()
    }

    /// Looks at the traffic of the run in `dir`, before it is taken.
    pub fn with_traffic<T>(dir: &Path, look: impl FnOnce(&Traffic) -> T) -> Option<T> {
        recordings().get(&dir.canonicalize().ok()?)?.traffic.as_ref().map(look)
    }
}
