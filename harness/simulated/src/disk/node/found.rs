//! Finds the file of a node's data folder that a descriptor, a mapping or a path stands for, even if it has lost its name.

use std::ffi::OsStr;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use super::NodeDisk;
use crate::crash::Recorder;
use crate::disk::program::{Caller, Mapping};

/// What a file is called whose name at the time of opening is gone for good.
const REMOVED: &str = "(removed)";
/// What a file is called that was opened without a name.
const UNNAMED: &str = "(unnamed)";

/// A file or folder of the data folder that a call is about.
pub(super) struct Found {
    /// Where it can be opened.
    pub link: PathBuf,
    /// Where it is on the machine. That is outside the data folder once it was removed.
    pub real: PathBuf,
    /// Its path for faults and for people.
    pub path: PathBuf,
    pub metadata: Metadata,
}

impl NodeDisk {
    /// The file behind a descriptor, if it is one of the data folder.
    pub(super) fn described(&self, descriptor: u64, by: &Caller) -> io::Result<Option<Found>> {
        let link = by.descriptor(descriptor);
        let real = undeleted(link.read_link()?);
        if self.name(&real).is_none() && !self.names.is_aside(&real) {
            return Ok(None);
        }
        let metadata = link.metadata()?;
        Ok(self.found(link, real, metadata))
    }

    /// The same for a path without links, or a descriptor in `/proc`. The result includes a handle that outlives either.
    pub(super) fn at_path(&self, file: &Path) -> io::Result<Option<(File, Found)>> {
        let flags = libc::O_PATH | if is_descriptor(file) { 0 } else { libc::O_NOFOLLOW };
        let handle = File::options().read(true).custom_flags(flags).open(file)?;
        Ok(self.found(file.to_owned(), behind(file), handle.metadata()?).map(|found| (handle, found)))
    }

    /// Crash states concern a removed file only while it can come back, or has another name. Faults hit it as long as it is open.
    pub(super) fn found(&self, link: PathBuf, real: PathBuf, metadata: Metadata) -> Option<Found> {
        let path = match self.names.is_aside(&real) {
            // Linux calls a file from `O_TMPFILE` by its inode number, which differs from run to run.
            false if is_unnamed(&real, &metadata) => real.with_file_name(UNNAMED),
            false => real.clone(),
            true if metadata.nlink() == 0 && self.recorder.is_some() => return None,
            true => self.names.former(&real).cloned().unwrap_or_else(|| self.root.join(REMOVED)),
        };
        self.name(&path).is_some().then_some(Found { link, real, path, metadata })
    }

    /// The file of the data folder behind a mapping, with the offset in it.
    pub(super) fn mapped(&self, mapping: Mapping) -> Option<(Found, u64)> {
        let (real, inode, offset) = mapping.shared?;
        let known = || self.files.iter().find(|file| file.id.1 == inode)?.file.metadata().ok();
        let metadata = real.metadata().ok().or_else(known)?;
        Some((self.found(real.clone(), undeleted(real), metadata)?, offset))
    }

    /// See [`crate::disk::Disks::hidden_links`].
    pub fn hidden_links(&self, file: &Path) -> io::Result<u64> {
        let metadata = if is_descriptor(file) { file.metadata()? } else { file.symlink_metadata()? };
        Ok(self.names.links_aside(&behind(file), &metadata))
    }

    /// See [`crate::disk::Disks::is_full`].
    pub fn is_full_at(&self, file: &Path) -> bool {
        let is_full = self.recorder.as_ref().map_or_else(|| self.rules.is_full(), Recorder::has_filled_disk);
        let real = behind(file);
        is_full && (self.name(&real).is_some() || self.names.is_aside(&real))
    }
}

/// A path that Linux has shown, without its mark of a file that has no name any more.
fn undeleted(path: PathBuf) -> PathBuf {
    match path.as_os_str().as_bytes().strip_suffix(b" (deleted)") {
        Some(name) => PathBuf::from(OsStr::from_bytes(name)),
        None => path,
    }
}

fn is_unnamed(path: &Path, about: &Metadata) -> bool {
    let name = path.file_name().unwrap_or_default().as_bytes();
    name.strip_prefix(b"#").is_some_and(|number| number == about.ino().to_string().as_bytes())
}

fn is_descriptor(path: &Path) -> bool {
    path.starts_with("/proc")
}

/// Where a file is or was, which may be given as a descriptor in `/proc`.
fn behind(file: &Path) -> PathBuf {
    is_descriptor(file).then(|| file.read_link().ok()).flatten().map_or_else(|| file.to_owned(), undeleted)
}
