//! The host's own layer: a file of the base is copied there before it is changed.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::PathBuf;

use squall_kernel::files::{Inode, Origin, Time};

use super::entry::{Entry, Mount, Stored, number_of};
use super::walk::Walk;
use super::{View, below, refuse};

impl View<'_> {
    /// The simulated properties of an entry's file. The kernel learns here whether the file belongs to the run.
    pub fn inode(&mut self, entry: &Entry) -> Option<&mut Inode> {
        let inodes = &mut self.kernel.fs.inodes;
        match (&entry.own, &entry.base) {
            (Some(own), _) => {
                let inode = inodes.get(own.key(), Origin::Run, None);
                // A file that has lost its name has no path that would tell.
                inode.virtual_device = inode.virtual_device.max(entry.virtual_device());
                Some(inode)
            }
            (_, Some(base)) => Some(inodes.get(base.key(), Origin::Machine, Some(number_of(&entry.path)))),
            _ => None,
        }
    }

    /// An entry's contents are changing now.
    pub fn modify(&mut self, entry: &Entry) {
        let now = self.kernel.file_time();
        if let Some(inode) = self.inode(entry) {
            inode.modify(now);
        }
    }

    /// The real path at which an existing entry can be read.
    pub fn readable(&mut self, entry: &mut Entry) -> io::Result<PathBuf> {
        self.write_generated(entry)?;
        self.inode(entry);
        entry.stored().map_or_else(|| refuse(libc::ENOENT), |file| Ok(file.real.clone()))
    }

    /// The real path at which an existing entry can be changed.
    pub fn writable(&mut self, walk: &mut Walk) -> io::Result<PathBuf> {
        if walk.entry.generated.is_some() || walk.entry.mount() == Mount::Generated {
            return refuse(libc::EPERM);
        }
        if walk.entry.is_read_only() {
            return refuse(libc::EROFS);
        }
        if walk.entry.own.is_none() {
            self.copy_folders(walk)?;
            self.copy(&mut walk.entry)?;
        }
        self.readable(&mut walk.entry)
    }

    /// The real path at which an entry's name can be created or removed.
    pub fn place(&mut self, walk: &mut Walk) -> io::Result<PathBuf> {
        let (Some(folder), Some(name)) = (walk.above.last(), walk.entry.path.file_name()) else {
            return refuse(libc::EBUSY);
        };
        if walk.entry.mount() == Mount::Generated || walk.entry.generated.is_some() {
            return refuse(libc::EACCES);
        }
        if walk.entry.mounted.is_some_and(|mounted| mounted.is_top) {
            return refuse(libc::EBUSY);
        }
        if folder.is_read_only() {
            return refuse(libc::EROFS);
        }
        self.permit(folder, 0o200)?;
        let name = name.to_owned();
        self.copy_folders(walk)?;
        let folder = walk.above.last().and_then(|folder| folder.own.as_ref());
        folder.map_or_else(|| refuse(libc::ENOENT), |folder| Ok(folder.real.join(name)))
    }

    /// A name in the folder of a walk's entry has changed.
    pub fn modify_folder(&mut self, walk: &Walk) {
        if let Some(folder) = walk.above.last() {
            self.modify(folder);
        }
    }

    fn copy_folders(&mut self, walk: &mut Walk) -> io::Result<()> {
        let mut missing =
            walk.above.iter_mut().filter(|folder| folder.own.is_none() && folder.generated.is_none());
        missing.try_for_each(|folder| self.copy(folder))
    }

    /// Copies an entry from the base. Its folder is in the host's layer already.
    fn copy(&mut self, entry: &mut Entry) -> io::Result<()> {
        let Some(base) = entry.base.as_ref().filter(|_| entry.path.is_absolute()) else {
            return refuse(libc::EPERM);
        };
        let (real, from) = (below(&self.root.own, &entry.path), &base.metadata);
        // Both paths of a rename may need the same folder.
        if let Some(copied) = Stored::at(real.clone())? {
            entry.own = Some(copied);
            return Ok(());
        }
        let kept = if from.is_dir() { 0o700 } else { 0o600 };
        match from.file_type() {
            kind if kind.is_symlink() => symlink(base.real.read_link()?, &real)?,
            kind if kind.is_dir() => fs::create_dir_all(&real)?,
            kind if kind.is_file() => drop(fs::copy(&base.real, &real)?),
            _ => return refuse(libc::EPERM),
        }
        if !from.is_symlink() {
            fs::set_permissions(&real, Permissions::from_mode(from.mode() & 0o1777 | kept))?;
        }
        let own = Stored::existing(real)?;
        let inode =
            self.kernel.fs.inodes.create(own.key(), Origin::Run, Some(number_of(&entry.path)), Time::BEGIN);
        inode.withheld = (kept & !from.mode()) as u16;
        if from.is_file() {
            inode.modified = Time { seconds: from.mtime(), nanos: from.mtime_nsec() as u64 };
        }
        entry.own = Some(own);
        Ok(())
    }

    /// Hides the base's file at an entry's path.
    pub fn hide_base(&mut self, entry: &Entry) {
        if entry.base.is_some() {
            self.root.removed.insert(entry.path.clone());
        }
    }
}
