//! The files that the writer changes outside the data folder, where no crash reaches them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use squall_cluster::private_folders::is_passing;

use super::tape::shortened;

/// So many files are followed, and so many folders named.
const FILES_MAX: usize = 256;
const FOLDERS_MAX: usize = 3;

#[derive(Debug)]
pub(crate) struct Outside {
    /// The folder of the machine that has what the node has written, at the paths that its programs see.
    layer: PathBuf,
    /// By inode. They are kept open, because only the names that they have in the end count.
    files: BTreeMap<u64, File>,
}

impl Outside {
    pub(super) fn new(layer: PathBuf) -> Outside {
        Outside { layer, files: BTreeMap::new() }
    }

    /// The folder in which programs see a file of the machine, unless it is no place for data.
    fn folder(&self, real: &Path) -> Option<PathBuf> {
        let seen = Path::new("/").join(real.strip_prefix(&self.layer).ok()?);
        // A JVM writes to its `coredump_filter`.
        if seen.starts_with("/proc") {
            return None;
        }
        // Tests often leave a store's default path in /tmp.
        let below =
            ["/tmp", "/var/tmp"].iter().find_map(|folder| seen.strip_prefix(folder).ok()).unwrap_or(&seen);
        (!is_passing(below)).then(|| seen.parent().map(Path::to_owned))?
    }

    /// A program writes to the file that can be opened at `link`, and is at `real` on the machine.
    pub fn written(&mut self, link: &Path, real: &Path) {
        if self.folder(real).is_none() {
            return;
        }
        if self.files.len() >= FILES_MAX {
            self.files.retain(|_, file| file.metadata().is_ok_and(|about| about.nlink() > 0));
        }
        let opened = || File::options().read(true).custom_flags(libc::O_PATH).open(link).ok();
        if let Some(about) =
            link.metadata().ok().filter(|about| about.is_file() && self.files.len() < FILES_MAX)
            && !self.files.contains_key(&about.ino())
        {
            self.files.extend(opened().map(|file| (about.ino(), file)));
        }
    }

    /// The first folders of those that still have such files.
    pub(super) fn folders(&self) -> Vec<String> {
        let left =
            self.files.values().filter(|file| file.metadata().is_ok_and(|it| it.nlink() > 0 && it.len() > 0));
        let paths =
            left.filter_map(|file| std::fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok());
        let folders: BTreeSet<PathBuf> = paths.filter_map(|real| self.folder(&real)).collect();
        folders.iter().take(FOLDERS_MAX).map(|folder| shortened(folder)).collect()
    }
}
