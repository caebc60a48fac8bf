//! Files as they were when they were first read, so that a project means the same however often it is loaded.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::text_file;

/// What was seen of files so far.
#[derive(Debug, Default)]
pub struct Snapshot {
    texts: Mutex<HashMap<PathBuf, Result<String, String>>>,
    /// `None` if nothing is at the path, else whether that is a regular file.
    kinds: Mutex<HashMap<PathBuf, Option<bool>>>,
}

fn remembered<T: Clone>(map: &Mutex<HashMap<PathBuf, T>>, path: &Path, look: impl FnOnce() -> T) -> T {
    let key = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    map.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_insert_with(look).clone()
}

impl Snapshot {
    /// The text of a file in UTF-8, or in UTF-16 with a byte order mark. The error is the reason alone.
    pub fn text(&self, path: &Path) -> Result<String, String> {
        remembered(&self.texts, path, || text_file::read(path))
    }

    fn kind(&self, path: &Path) -> Option<bool> {
        remembered(&self.kinds, path, || Some(path.metadata().ok()?.is_file()))
    }

    pub(crate) fn exists(&self, path: &Path) -> bool {
        self.kind(path).is_some()
    }

    pub(crate) fn is_file(&self, path: &Path) -> bool {
        self.kind(path) == Some(true)
    }
}
