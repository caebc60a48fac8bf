//! Answers to the simulated kernel's questions about paths.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use nix::unistd::{AccessFlags, access};
use squall_kernel::disk::Touch;
use squall_kernel::files::{Found, HIDDEN_LINKS, IS_FULL, Op, Origin};

use super::entry::{Entry, Mount};
use super::generated::{Generated, is_writable};
use super::walk::Walk;
use super::{View, refuse};

impl View<'_> {
    /// Answers the open request. An error of the operating system is the program's; any other ends the simulation.
    pub fn answer(&mut self) -> io::Result<()> {
        let Err(error) = self.carry_out() else { return Ok(()) };
        self.kernel.fs.request.error = -i64::from(error.raw_os_error().ok_or(error)?);
        Ok(())
    }

    fn carry_out(&mut self) -> io::Result<()> {
        let request = &self.kernel.fs.request;
        let (op, flags, value, at) = (request.op, request.flags, request.value, request.at[0]);
        match op {
            Op::None | Op::WriteBack => Ok(()),
            Op::Look | Op::Change => {
                let mut walk = self.lookup()?.existing()?;
                if let Some(Generated::Simulated(descriptor)) = walk.entry.generated {
                    return self.reply_value(Found::Descriptor, descriptor as u64);
                }
                let real =
                    if op == Op::Look { self.readable(&mut walk.entry)? } else { self.writable(&mut walk)? };
                if op == Op::Change {
                    self.disks.change_attributes(self.kernel, &real)?;
                    self.notify(&walk, libc::IN_ATTRIB);
                }
                self.kernel.fs.request.value = match (op, flags) {
                    (Op::Look, HIDDEN_LINKS) => self.disks.hidden_links(self.kernel, &real)?,
                    (Op::Look, IS_FULL) => self.disks.is_full(self.kernel, &real)?.into(),
                    _ => value,
                };
                self.reply(0, &real)
            }
            Op::Access => self.access(flags as i32),
            Op::Open => self.open(flags as i32),
            Op::Create => self.create(0, flags == 1),
            Op::Link => self.link(),
            Op::Remove => self.remove(flags == 1),
            Op::Rename => self.rename(flags as u32),
            Op::Truncate => self.truncate(value),
            Op::ReadLink => match self.lookup()?.existing()?.entry.target()? {
                Some(target) => self.reply_data(target.as_os_str().as_bytes()),
                None => refuse(if self.path(0).as_os_str().is_empty() { libc::ENOENT } else { libc::EINVAL }),
            },
            Op::Cwd => match self.descriptor(libc::AT_FDCWD)?.entry.path {
                path if path.is_absolute() => self.reply_data(path.as_os_str().as_bytes()),
                _ => refuse(libc::ENOENT),
            },
            Op::Resolve => self.resolve_name(),
            Op::Exec => self.exec(),
            Op::List => self.list(at, flags as usize, value),
            Op::Watch => self.watch(value, flags as u32),
            Op::Unwatch => self.unwatch(value, flags as i32),
            Op::Events => self.events(value, flags as usize),
            Op::Notify => self.descriptor(at).map(|walk| self.notify(&walk, flags as u32)),
            Op::Map => self.disks.map(self.kernel, at, value).map_err(io::Error::other),
            Op::Sync => self.disks.sync(self.kernel, flags != 0).map_err(io::Error::other),
        }
    }

    /// The first or second path of the request.
    pub fn path(&self, which: usize) -> PathBuf {
        OsStr::from_bytes(self.kernel.fs.request.paths[which].get()).into()
    }

    /// Resolves the first path for a call that is about a file. A final slash makes it follow a link.
    pub fn lookup(&mut self) -> io::Result<Walk> {
        let request = &self.kernel.fs.request;
        let follow = request.follow || request.paths[0].get().ends_with(b"/");
        self.walk(request.at[0], &self.path(0), follow)
    }

    /// Resolves a path for a call that is about the name itself.
    pub fn name(&mut self, which: usize) -> io::Result<Walk> {
        self.walk(self.kernel.fs.request.at[which], &self.path(which), false)
    }

    pub fn reply(&mut self, which: usize, real: &Path) -> io::Result<()> {
        let fits = self.kernel.fs.request.paths[which].set(real.as_os_str().as_bytes());
        if fits { Ok(()) } else { refuse(libc::ENAMETOOLONG) }
    }

    pub fn reply_data(&mut self, data: &[u8]) -> io::Result<()> {
        if self.kernel.fs.request.data.set(data) { Ok(()) } else { refuse(libc::ENAMETOOLONG) }
    }

    fn reply_value(&mut self, found: Found, value: u64) -> io::Result<()> {
        (self.kernel.fs.request.found, self.kernel.fs.request.value) = (found, value);
        Ok(())
    }

    fn access(&mut self, mode: i32) -> io::Result<()> {
        let entry = self.lookup()?.existing()?.entry;
        self.permit(&entry, (mode << 6) as u16)?;
        match (&entry.generated, entry.stored()) {
            _ if mode & libc::W_OK != 0 && entry.is_read_only() => refuse(libc::EROFS),
            (Some(Generated::Text(_)), _) if mode & libc::X_OK != 0 => refuse(libc::EACCES),
            (Some(Generated::Text(_) | Generated::Folder(_)), _) if mode & libc::W_OK != 0 => {
                if is_writable(&entry.path) { Ok(()) } else { refuse(libc::EACCES) }
            }
            // A host can write to every file of its base: it gets a copy.
            (None, Some(file)) if mode & !libc::W_OK != 0 && !file.metadata.is_symlink() => {
                Ok(access(&file.real, AccessFlags::from_bits_truncate(mode & !libc::W_OK))?)
            }
            _ => Ok(()),
        }
    }

    fn open(&mut self, given: i32) -> io::Result<()> {
        let flags = if given & libc::O_PATH == 0 { given } else { libc::O_PATH };
        let has = |flag: i32| flags & flag == flag;
        let request = &self.kernel.fs.request;
        let mut walk = match has(libc::O_CREAT) {
            true => self.walk_to_create(request.at[0], &self.path(0), request.follow)?,
            false => self.lookup()?,
        };
        if has(libc::O_CREAT) && !walk.entry.exists() {
            self.kernel.fs.request.found = Found::New;
            self.appear(0, &mut walk, false)?;
            self.notify(&walk, libc::IN_OPEN);
            return Ok(());
        }
        walk = walk.existing()?;
        if has(libc::O_CREAT | libc::O_EXCL) {
            return refuse(libc::EEXIST);
        }
        if has(libc::O_CREAT) && walk.entry.is_folder() {
            return refuse(libc::EISDIR);
        }
        if given & libc::O_DIRECTORY != 0 && !walk.entry.is_folder() {
            return refuse(libc::ENOTDIR);
        }
        // Only a descriptor in `/proc` or `O_NOFOLLOW` ends at a link.
        if !has(libc::O_PATH) && walk.entry.stored().is_some_and(|file| file.metadata.is_symlink()) {
            return refuse(libc::ELOOP);
        }
        if has(libc::O_TMPFILE) {
            self.kernel.fs.request.found = Found::New;
            self.kernel.fs.inodes.next_device = walk.entry.virtual_device();
            let real = self.writable(&mut walk)?;
            return self.reply(0, &real);
        }
        if let Some((found, value)) = self.special(&walk.entry).filter(|_| !has(libc::O_PATH)) {
            return self.reply_value(found, value);
        }
        let access = flags & libc::O_ACCMODE;
        let writes = access != libc::O_RDONLY || has(libc::O_TRUNC);
        let reads = access != libc::O_WRONLY && !has(libc::O_PATH);
        self.permit(&walk.entry, if reads { 0o400 } else { 0 } | if writes { 0o200 } else { 0 })?;
        if let Some(file) = walk.entry.stored().filter(|file| file.metadata.is_file() && !has(libc::O_PATH)) {
            self.open_on_disk(&file.real)?;
        }
        let real = match writes {
            true => self.open_for_writing(&mut walk, has(libc::O_TRUNC))?,
            false => self.readable(&mut walk.entry)?,
        };
        if !has(libc::O_PATH) {
            self.notify(&walk, libc::IN_OPEN);
        }
        if has(libc::O_TRUNC) {
            self.notify(&walk, libc::IN_MODIFY);
        }
        self.reply(0, &real)
    }

    /// The files that the simulated kernel opens itself.
    fn special(&mut self, entry: &Entry) -> Option<(Found, u64)> {
        if let Some(Generated::Simulated(descriptor)) = entry.generated {
            return Some((Found::Descriptor, descriptor as u64));
        }
        if entry.stored().is_some_and(|file| file.metadata.file_type().is_fifo()) {
            return self.inode(entry).map(|inode| (Found::Fifo, inode.number));
        }
        match entry.path.as_os_str().as_bytes() {
            b"/dev/random" | b"/dev/urandom" => Some((Found::Random, 0)),
            b"/dev/ptmx" => Some((Found::Terminal, 0)),
            b"/dev/tty" => Some((Found::NoDevice, 0)),
            _ => None,
        }
    }

    pub fn open_for_writing(&mut self, walk: &mut Walk, empties: bool) -> io::Result<PathBuf> {
        let is_file = walk.entry.stored().is_some_and(|file| file.metadata.is_file());
        match walk.entry.mount() {
            _ if walk.entry.is_folder() => return refuse(libc::EISDIR),
            Mount::Generated if !is_writable(&walk.entry.path) => return refuse(libc::EACCES),
            Mount::Generated => return self.readable(&mut walk.entry),
            // A link or a socket: Linux has the right error.
            _ if !is_file => return self.readable(&mut walk.entry),
            _ => {}
        }
        let real = self.writable(walk)?;
        // The engine writes into the middle of logs that grew too long.
        let may_overwrite = self.kernel.is_engine() && !empties;
        if self.inode(&walk.entry).is_some_and(|inode| inode.origin == Origin::Log) && !may_overwrite {
            self.kernel.fs.request.found = Found::Log;
        } else if empties {
            self.tell_disk(Touch::Empty, [0; 2], [&real, Path::new("")])?;
            self.modify(&walk.entry);
        }
        Ok(real)
    }
}
