//! What a snapshot keeps of the harness's knowledge about files.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use super::{Files, Machine, Root};
use crate::disk::Disks;

/// The beginning of the names of the folders, beside a run's, that hold the files of snapshots.
pub(crate) const FROZEN: &str = ".frozen-";

/// [`Files`] at one moment.
#[derive(Debug)]
pub(crate) struct SavedFiles {
    machine: Machine,
    roots: BTreeMap<u8, Root>,
    disks: Disks,
}

impl SavedFiles {
    pub fn of(files: &Files) -> io::Result<SavedFiles> {
        let mut machine = files.machine.clone();
        // The files of the run will be other ones.
        machine.seen.retain(|path, _| !Path::new(path).starts_with(&files.machine.run));
        Ok(SavedFiles {
            machine,
            roots: files.roots.clone(),
            disks: files.disks.with_files(&File::try_clone)?,
        })
    }

    /// The state for a copy of the run's folder. `open` opens the copy of a file.
    pub fn restore(&self, open: &dyn Fn(&File) -> io::Result<File>) -> io::Result<Files> {
        Ok(Files {
            machine: self.machine.clone(),
            roots: self.roots.clone(),
            disks: self.disks.with_files(open)?,
        })
    }
}

/// The path in the folder `run` for one in a snapshot of it. A restored process still executes the snapshot's file.
pub(super) fn thawed<'a>(path: &'a Path, run: &Path) -> Cow<'a, Path> {
    let beside = run.parent().and_then(|parent| path.strip_prefix(parent).ok());
    let mut parts = beside.unwrap_or(Path::new("")).components();
    match parts.next() {
        Some(first) if first.as_os_str().as_bytes().starts_with(FROZEN.as_bytes()) => {
            let rest = parts.as_path().as_os_str().as_bytes();
            run.join(OsStr::from_bytes(rest.strip_suffix(b" (deleted)").unwrap_or(rest))).into()
        }
        _ => path.into(),
    }
}
