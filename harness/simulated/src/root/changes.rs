//! Calls that change folders. The program creates files itself, with its own umask; the harness removes and renames.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::fcntl::{AT_FDCWD, RenameFlags, renameat2};
use squall_kernel::disk::{DONE, Touch, Touched};

use super::entry::Entry;
use super::walk::Walk;
use super::{View, refuse};

impl View<'_> {
    /// Lets the node's disk refuse, delay and remember a change. True if the disk has also made it.
    pub fn tell_disk(&mut self, how: Touch, [flags, len]: [u64; 2], paths: [&Path; 2]) -> io::Result<bool> {
        let touched = Touched { how, at: [0; 2], offset: 0, len, flags };
        let answer = self.disks.change(self.kernel, &touched, paths).map_err(io::Error::other)?;
        self.obey_disk(answer)
    }

    /// Lets the node's disk refuse or delay the opening of an existing file.
    pub fn open_on_disk(&mut self, real: &Path) -> io::Result<()> {
        let answer = self.disks.open(self.kernel, real).map_err(io::Error::other)?;
        self.obey_disk(answer).map(drop)
    }

    fn obey_disk(&mut self, answer: i64) -> io::Result<bool> {
        if answer < 0 {
            return refuse(-answer as i32);
        }
        self.kernel.fs.request.late = (answer & !DONE) as u64;
        Ok(answer & DONE != 0)
    }

    /// Prepares the creation of the request's first or second path.
    pub fn create(&mut self, which: usize, is_folder: bool) -> io::Result<()> {
        let mut walk = self.new_name(which, is_folder)?;
        self.appear(which, &mut walk, is_folder)
    }

    fn new_name(&mut self, which: usize, is_folder: bool) -> io::Result<Walk> {
        match self.name(which)? {
            walk if walk.entry.exists() => refuse(libc::EEXIST),
            walk if walk.slash && !is_folder => refuse(libc::ENOENT),
            walk => Ok(walk),
        }
    }

    pub fn appear(&mut self, which: usize, walk: &mut Walk, is_folder: bool) -> io::Result<()> {
        self.appear_as(which, walk, is_folder, Path::new(""))
    }

    /// `linked` is empty, or the real path of the file that gets one more name.
    fn appear_as(&mut self, which: usize, walk: &mut Walk, is_folder: bool, linked: &Path) -> io::Result<()> {
        let real = self.place(walk)?;
        self.tell_disk(Touch::Appear, [0; 2], [&real, linked])?;
        self.kernel.fs.inodes.next_device = walk.entry.virtual_device();
        self.modify_folder(walk);
        self.notify_as(walk, libc::IN_CREATE, is_folder);
        self.reply(which, &real)
    }

    pub fn link(&mut self) -> io::Result<()> {
        let mut from = self.lookup()?.existing()?;
        let mut to = self.new_name(1, false)?;
        if from.entry.path.is_absolute() && from.entry.mount() != to.entry.mount() {
            return refuse(libc::EXDEV);
        }
        if from.entry.is_folder() {
            return refuse(libc::EPERM);
        }
        let real = self.writable(&mut from)?;
        // Linux gives no name to a file that has lost its last, but does not know that the kept ones are lost.
        let links = from.entry.stored().map_or(0, |file| file.metadata.nlink());
        if from.entry.path.is_relative() && links > 0 && self.disks.hidden_links(self.kernel, &real)? == links
        {
            return refuse(libc::ENOENT);
        }
        self.appear_as(1, &mut to, false, &real)?;
        self.change_status(&from.entry);
        self.reply(0, &real)
    }

    fn change_status(&mut self, entry: &Entry) {
        let now = self.kernel.file_time();
        if entry.own.is_some()
            && let Some(inode) = self.inode(entry)
        {
            inode.changed = now;
        }
    }

    fn lose_name(&mut self, entry: &Entry) {
        if let Some(inode) = self.inode(entry).filter(|_| entry.own.is_some()) {
            inode.has_lost_name = true;
        }
    }

    pub fn truncate(&mut self, size: u64) -> io::Result<()> {
        let mut walk = self.lookup()?.existing()?;
        if walk.entry.is_folder() {
            return refuse(libc::EISDIR);
        }
        if !walk.entry.stored().is_some_and(|file| file.metadata.is_file()) {
            return refuse(libc::EINVAL);
        }
        self.permit(&walk.entry, 0o200)?;
        let real = self.writable(&mut walk)?;
        self.tell_disk(Touch::Resize, [1, size], [&real, Path::new("")])?;
        self.modify(&walk.entry);
        self.notify(&walk, libc::IN_MODIFY);
        self.reply(0, &real)
    }

    /// Fails unless an entry can make way for, or be removed as, a folder or another file.
    fn check_removal(&mut self, entry: &Entry, as_folder: bool) -> io::Result<()> {
        match (entry.is_folder(), as_folder) {
            (true, false) => refuse(libc::EISDIR),
            (false, true) => refuse(libc::ENOTDIR),
            (true, true) if entry.is_mount_point() => refuse(libc::EBUSY),
            (true, true) if !self.names(entry)?.is_empty() => refuse(libc::ENOTEMPTY),
            _ => Ok(()),
        }
    }

    pub fn remove(&mut self, as_folder: bool) -> io::Result<()> {
        let mut walk = self.name(0)?.existing()?;
        if walk.dots && as_folder {
            let is_parent = self.path(0).ends_with("..");
            return refuse(if is_parent { libc::ENOTEMPTY } else { libc::EINVAL });
        }
        self.check_removal(&walk.entry, as_folder)?;
        let real = self.place(&mut walk)?;
        if walk.entry.own.is_some()
            && !self.tell_disk(Touch::Remove, [as_folder.into(), 0], [&real, Path::new("")])?
        {
            if as_folder { fs::remove_dir(&real)? } else { fs::remove_file(&real)? }
        }
        self.lose_name(&walk.entry);
        self.change_status(&walk.entry);
        self.hide_base(&walk.entry);
        self.modify_folder(&walk);
        self.notify_unlinked(&walk);
        self.notify(&walk, libc::IN_DELETE);
        Ok(())
    }

    pub fn rename(&mut self, flags: u32) -> io::Result<()> {
        let exchanges = flags == libc::RENAME_EXCHANGE;
        let (from, mut to) = (self.name(0)?, self.name(1)?);
        let mount = |walk: &Walk| walk.above.last().map(Entry::mount);
        if from.dots || to.dots {
            return refuse(libc::EBUSY);
        }
        if mount(&from) != mount(&to) {
            return refuse(libc::EXDEV);
        }
        let mut from = from.existing()?;
        if exchanges {
            to = to.existing()?;
        } else if to.entry.exists() && flags == libc::RENAME_NOREPLACE {
            return refuse(libc::EEXIST);
        } else if to.slash && !from.entry.is_folder() {
            return refuse(libc::ENOTDIR);
        }
        if from.entry.path == to.entry.path {
            return Ok(());
        }
        self.check_rename(&from.entry, &to.entry, exchanges)?;
        let paths = [self.place(&mut from)?, self.place(&mut to)?];
        self.writable(&mut from)?;
        if exchanges {
            self.writable(&mut to)?;
        }
        if !self.tell_disk(Touch::Rename, [flags.into(), 0], [&paths[0], &paths[1]])? {
            renameat2(AT_FDCWD, &paths[0], AT_FDCWD, &paths[1], RenameFlags::from_bits_truncate(flags))?;
        }
        for walk in [&from, &to] {
            self.change_status(&walk.entry);
            self.hide_base(&walk.entry);
            self.modify_folder(walk);
        }
        self.notify_moved(&from, &to);
        if exchanges {
            self.notify_moved(&to, &from);
        } else if to.entry.exists() {
            self.lose_name(&to.entry);
            self.notify_unlinked(&to);
        }
        Ok(())
    }

    fn notify_moved(&mut self, from: &Walk, to: &Walk) {
        self.notify(from, libc::IN_MOVED_FROM);
        self.notify_as(to, libc::IN_MOVED_TO, from.entry.is_folder());
        self.notify(from, libc::IN_MOVE_SELF);
    }

    fn check_rename(&mut self, from: &Entry, to: &Entry, exchanges: bool) -> io::Result<()> {
        if to.path.starts_with(&from.path) {
            return refuse(libc::EINVAL);
        }
        if from.path.starts_with(&to.path) {
            return refuse(if exchanges { libc::EINVAL } else { libc::ENOTEMPTY });
        }
        for moved in [from].into_iter().chain(exchanges.then_some(to)) {
            if moved.is_mount_point() {
                return refuse(libc::EBUSY);
            }
            // As on Linux's overlays, `mv` then copies the folder.
            if moved.is_folder() && moved.base.is_some() {
                return refuse(libc::EXDEV);
            }
        }
        if to.exists() && !exchanges { self.check_removal(to, from.is_folder()) } else { Ok(()) }
    }
}
