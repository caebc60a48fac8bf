//! What a host offers to the Antithesis SDKs: a folder for their output, and the library that they load.

use std::io;
use std::path::Path;

use squall_cluster::sdk::{FOLDER, STORED};
use squall_voidstar::{LIBRARY, PATH};

use super::entry::Entry;
use super::generated::Generated;
use super::{ROOTS, View, replace};

impl View<'_> {
    /// Puts the folder or the library at an entry's path, if it is theirs and the host has not removed or replaced it.
    pub(super) fn add_sdk(&mut self, entry: &mut Entry) -> io::Result<()> {
        let path = entry.path.as_os_str();
        if path == FOLDER && entry.own.is_none() {
            // The engine cannot see a host's private folders, so the files are in the run's folder.
            let stored = Path::new(crate::FOLDER).join("nodes").join(&self.root.name).join(STORED);
            (entry.base, entry.generated) = (None, Some(Generated::Link(stored)));
        } else if path == PATH && !LIBRARY.is_empty() && self.shows(&entry.path) {
            let real = self.machine.run.join(ROOTS).join("libvoidstar.so");
            if !real.exists() {
                replace(&real, LIBRARY, 0o644)?;
                // Programs see the time of a base's file, so it must be the same in every run.
                std::fs::File::open(&real)?.set_modified(std::time::UNIX_EPOCH)?;
            }
            entry.base = self.of_base(real)?;
        }
        Ok(())
    }
}
