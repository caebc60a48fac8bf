//! The kernel's requests: asks what faults make of each, lets the file system do it, and answers.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fuser::{
    Errno, FallocateFlags, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo,
    InitFlags, IoctlFlags, KernelConfig, LockOwner, Mode, OpenFlags, Owner, RenameFlags, ReplyAttr,
    ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyIoctl, ReplyOpen, ReplyStatfs,
    ReplyWrite, ReplyXattr, Request, SecurityContext, SetAttr, WriteFlags, XattrFlags,
};
use squall_cluster::{DiskCall, DiskDecision};

use super::attributes::{AttributeChange, attributes, timespec};
use super::folders::Creator;
use super::journal::Place;
use super::state::{OpenFile, Shared, lock};
use super::xattrs::Xattr;

/// How long the kernel may believe what it was told. Changes that it did not ask for are announced to it.
const TTL: Duration = Duration::from_secs(1);

/// Inode numbers are those of the directory's file system, which does not use one for two living files.
const GENERATION: Generation = Generation(0);

/// Answers the kernel.
#[derive(Debug)]
pub(super) struct Server {
    shared: Arc<Shared>,
}

impl Server {
    pub fn new(shared: Arc<Shared>) -> Self {
        Server { shared }
    }

    /// Does what a call asks, unless it is refused, and answers when it is time.
    fn answer<T: Send + 'static>(
        &self,
        decision: DiskDecision,
        work: impl FnOnce() -> io::Result<T>,
        reply: impl FnOnce(Result<T, Errno>) + Send + 'static,
    ) {
        let result = match decision.refuse {
            Some(errno) => Err(Errno::from_i32(errno)),
            None => work().map_err(Errno::from),
        };
        self.shared.late.after(decision.delay, move || reply(result));
    }

    fn attributes(&self, metadata: &std::fs::Metadata) -> io::Result<FileAttr> {
        attributes(&self.shared, metadata)
    }

    /// The attributes of a file that has been looked up, whether it still has a name or not.
    fn known_attributes(&self, ino: u64, open: Option<&OpenFile>) -> io::Result<FileAttr> {
        self.attributes(&self.shared.metadata(ino, open)?)
    }

    fn answer_entry(
        &self,
        decision: DiskDecision,
        work: impl FnOnce() -> io::Result<std::fs::Metadata>,
        reply: ReplyEntry,
    ) {
        let attributes = || {
            let metadata = work()?;
            self.attributes(&metadata)
        };
        self.answer(decision, attributes, move |result| match result {
            Ok(attributes) => reply.entry(&TTL, &attributes, GENERATION),
            Err(error) => reply.error(error),
        });
    }

    fn answer_empty(&self, decision: DiskDecision, work: impl FnOnce() -> io::Result<()>, reply: ReplyEmpty) {
        self.answer(decision, work, move |result| match result {
            Ok(()) => reply.ok(),
            Err(error) => reply.error(error),
        });
    }

    fn answer_created(
        &self,
        decision: DiskDecision,
        create: impl FnOnce() -> io::Result<(std::fs::Metadata, OpenFile)>,
        reply: ReplyCreate,
    ) {
        let work = || {
            let (metadata, open) = create()?;
            Ok((self.attributes(&metadata)?, self.shared.add_handle(open)))
        };
        self.answer(decision, work, move |result| match result {
            Ok((attributes, handle)) => {
                reply.created(&TTL, &attributes, GENERATION, FileHandle(handle), FopenFlags::empty());
            }
            Err(error) => reply.error(error),
        });
    }

    /// The parts of `setattr`, in the order in which the kernel's own file systems take them.
    fn set_attributes(&self, ino: u64, open: Option<&OpenFile>, change: &AttributeChange) -> io::Result<()> {
        if change.uid.is_some() || change.gid.is_some() {
            self.shared.set_owner(ino, change.uid, change.gid)?;
        }
        if let Some(mode) = change.mode {
            self.shared.set_mode(ino, open, mode)?;
        }
        if let Some(size) = change.size {
            self.shared.resize(ino, open, size)?;
        }
        if change.times.iter().any(Option::is_some) {
            self.shared.set_times(ino, change.times)?;
        }
        Ok(())
    }
}

fn place(parent: INodeNo, name: &OsStr) -> Place {
    Place { folder: parent.0, name: OsString::from(name) }
}

fn creator(owner: Owner, mode: Mode) -> Creator {
    Creator { uid: owner.uid, gid: owner.gid, mode: mode.bits().into() }
}

/// A caller that gives a `size` of 0 asks only for the length.
fn answer_bytes(bytes: io::Result<Vec<u8>>, size: u32, reply: ReplyXattr) {
    match bytes {
        Ok(bytes) if size == 0 => reply.size(bytes.len() as u32),
        Ok(bytes) if bytes.len() <= size as usize => reply.data(&bytes),
        Ok(_) => reply.error(Errno::ERANGE),
        Err(error) => reply.error(error.into()),
    }
}

impl Filesystem for Server {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Not there in old kernels, and only a gain in speed.
        config.add_capabilities(InitFlags::FUSE_PARALLEL_DIROPS).ok();
        // Without it, the kernel asks for the attribute `security.capability` before each write.
        config.add_capabilities(InitFlags::FUSE_HANDLE_KILLPRIV_V2).ok();
        // With it, a direct write that a full disk cuts short would fail with `EIO`.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let place = place(parent, name);
        self.answer_entry(DiskDecision::default(), || self.shared.lookup(place), reply);
    }

    fn forget(&self, _: &Request, ino: INodeNo, times: u64) {
        self.shared.tree_mut().forget(ino.0, times);
    }

    fn getattr(&self, _: &Request, ino: INodeNo, handle: Option<FileHandle>, reply: ReplyAttr) {
        let work = || {
            let open = handle.and_then(|handle| self.shared.handle(handle.0).ok());
            self.known_attributes(ino.0, open.as_deref())
        };
        match work() {
            Ok(attributes) => reply.attr(&TTL, &attributes),
            Err(error) => reply.error(error.into()),
        }
    }

    fn setattr(
        &self,
        _: &Request,
        ino: INodeNo,
        asked: SetAttr,
        handle: Option<FileHandle>,
        kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let SetAttr { mode, uid, gid, size, atime, mtime, .. } = asked;
        let mode = mode.map(|mode| mode.bits().into());
        let change =
            AttributeChange { mode, uid, gid, size, times: [atime.map(timespec), mtime.map(timespec)] };
        let open = handle.and_then(|handle| self.shared.handle(handle.0).ok());
        let decision = match size {
            None => DiskDecision::default(),
            Some(_) => self.shared.decide(DiskCall::Truncate, ino.0, 0, || false),
        };
        let work = || {
            if kill_suid_gid {
                self.shared.drop_privileges(ino.0, open.as_deref())?;
            }
            self.set_attributes(ino.0, open.as_deref(), &change)?;
            self.known_attributes(ino.0, open.as_deref())
        };
        self.answer(decision, work, move |result| match result {
            Ok(attributes) => reply.attr(&TTL, &attributes),
            Err(error) => reply.error(error),
        });
    }

    fn readlink(&self, _: &Request, ino: INodeNo, reply: ReplyData) {
        match self.shared.reach(ino.0).and_then(|file| file.read_link()) {
            Ok(target) => reply.data(target.as_os_str().as_encoded_bytes()),
            Err(error) => reply.error(error.into()),
        }
    }

    fn mknod(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        kind: FileType,
        mode: Mode,
        _umask: Mode,
        _device: u32,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Create, &place, true);
        self.answer_entry(decision, || self.shared.make_node(place, kind, creator(owner, mode)), reply);
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Create, &place, true);
        self.answer_entry(decision, || self.shared.make_folder(place, creator(owner, mode)), reply);
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Create, &place, true);
        let creator = creator(owner, Mode::from_bits_retain(0o777));
        self.answer_entry(decision, || self.shared.make_symlink(place, target, creator), reply);
    }

    fn link(&self, _: &Request, ino: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Create, &place, true);
        self.answer_entry(decision, || self.shared.link(ino.0, place), reply);
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Remove, &place, false);
        self.answer_empty(decision, || self.shared.remove(&place, false), reply);
    }

    fn rmdir(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Remove, &place, false);
        self.answer_empty(decision, || self.shared.remove(&place, true), reply);
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        new_parent: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        let (from, to) = (place(parent, name), place(new_parent, new_name));
        let decision = self.shared.decide_place(DiskCall::Rename, &from, false);
        self.answer_empty(decision, || self.shared.rename(&from, &to, flags.bits()), reply);
    }

    fn open(&self, _: &Request, ino: INodeNo, flags: OpenFlags, _kill_suid_gid: bool, reply: ReplyOpen) {
        let decision = self.shared.decide(DiskCall::Open, ino.0, 0, || false);
        let work = || Ok(self.shared.add_handle(self.shared.open(ino.0, flags.0)?));
        self.answer(decision, work, move |result| match result {
            Ok(handle) => reply.opened(FileHandle(handle), FopenFlags::empty()),
            Err(error) => reply.error(error),
        });
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        flags: OpenFlags,
        _kill_suid_gid: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let place = place(parent, name);
        let decision = self.shared.decide_place(DiskCall::Create, &place, true);
        self.answer_created(decision, || self.shared.create(place, creator(owner, mode), flags.0), reply);
    }

    fn tmpfile(
        &self,
        _: &Request,
        parent: INodeNo,
        mode: Mode,
        _umask: Mode,
        _: OpenFlags,
        _kill_suid_gid: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let decision = self.shared.decide(DiskCall::Create, parent.0, 0, || true);
        self.answer_created(decision, || self.shared.create_nameless(parent.0, creator(owner, mode)), reply);
    }

    fn getxattr(&self, _: &Request, ino: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        answer_bytes(self.shared.xattr(ino.0, name), size, reply);
    }

    fn listxattr(&self, _: &Request, ino: INodeNo, size: u32, reply: ReplyXattr) {
        answer_bytes(self.shared.xattr_names(ino.0), size, reply);
    }

    fn setxattr(
        &self,
        _: &Request,
        ino: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _position: u32,
        _kill_sgid: bool,
        reply: ReplyEmpty,
    ) {
        let new = Xattr { name: name.into(), value: Some(value.into()) };
        self.answer_empty(
            DiskDecision::default(),
            || self.shared.change_xattr(ino.0, new, flags.bits()),
            reply,
        );
    }

    fn removexattr(&self, _: &Request, ino: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let new = Xattr { name: name.into(), value: None };
        self.answer_empty(DiskDecision::default(), || self.shared.change_xattr(ino.0, new, 0), reply);
    }

    fn read(
        &self,
        _: &Request,
        ino: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
        _flags: OpenFlags,
        _owner: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let decision = self.shared.decide(DiskCall::Read, ino.0, size.into(), || false);
        let work = || self.shared.read(&*self.shared.handle(handle.0)?, offset, size as usize);
        self.answer(decision, work, move |result| match result {
            Ok(data) => reply.data(&data),
            Err(error) => reply.error(error),
        });
    }

    fn write(
        &self,
        request: &Request,
        ino: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
        write_flags: WriteFlags,
        flags: OpenFlags,
        _owner: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let open = match self.shared.handle(handle.0) {
            Ok(open) => open,
            Err(error) => return reply.error(error.into()),
        };
        let is_mapped = write_flags.contains(WriteFlags::FUSE_WRITE_CACHE);
        if is_mapped {
            self.shared.note_mapping(&open.state, &open.state.is_mapped);
        }
        let (decision, length) =
            match self.shared.decide_write(ino.0, &open, offset..offset + data.len() as u64, is_mapped) {
                Ok(decided) => decided,
                Err(error) => return reply.error(error.into()),
            };
        let work = || {
            if write_flags.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID) {
                self.shared.drop_privileges(ino.0, Some(&open))?;
            }
            self.shared.write(&open, offset, &data[..length as usize])?;
            // Threads that the mount's pid namespace does not see are all 0. Their flushes save the whole file.
            if flags.0 & libc::O_DSYNC != 0 && request.pid() != 0 {
                open.wrote_synchronously(request.pid(), offset..offset + u64::from(length));
            }
            Ok(())
        };
        self.answer(decision, work, move |result| match result {
            Ok(()) => reply.written(length),
            Err(error) => reply.error(error),
        });
    }

    fn release(
        &self,
        _: &Request,
        _ino: INodeNo,
        handle: FileHandle,
        _flags: OpenFlags,
        _owner: Option<LockOwner>,
        _flush: bool,
        reply: ReplyEmpty,
    ) {
        self.shared.drop_handle(handle.0);
        reply.ok();
    }

    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        // Nothing is held back between writing and closing; the kernel need not ask again.
        reply.error(Errno::ENOSYS);
    }

    fn fsync(&self, request: &Request, ino: INodeNo, handle: FileHandle, data_only: bool, reply: ReplyEmpty) {
        let open = match self.shared.handle(handle.0) {
            Ok(open) => open,
            Err(error) => return reply.error(error.into()),
        };
        let range = open.take_flushed_range(request.pid());
        if data_only && range.end == u64::MAX {
            self.shared.note_mapping(&open.state, &open.state.has_data_flush);
        }
        let decision = self.shared.decide(DiskCall::Fsync, ino.0, 0, || false);
        let work = || {
            self.shared.rules.counts.fsyncs.add(1);
            if decision.lost { Ok(()) } else { self.shared.sync(&open, range, data_only) }
        };
        self.answer_empty(decision, work, reply);
    }

    fn fsyncdir(&self, _: &Request, ino: INodeNo, _: FileHandle, _data_only: bool, reply: ReplyEmpty) {
        let decision = self.shared.decide(DiskCall::FsyncFolder, ino.0, 0, || false);
        let work = || {
            self.shared.rules.counts.fsyncs.add(1);
            if decision.lost { Ok(()) } else { self.shared.sync_folder(ino.0) }
        };
        self.answer_empty(decision, work, reply);
    }

    fn ioctl(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        _: IoctlFlags,
        request: u32,
        _: &[u8],
        _: u32,
        reply: ReplyIoctl,
    ) {
        if request != super::whole_flush::REQUEST {
            return reply.error(Errno::from_i32(libc::ENOTTY));
        }
        let decision = self.shared.decide(DiskCall::Fsync, ino.0, 0, || false);
        let work = || {
            self.shared.rules.counts.fsyncs.add(1);
            if !decision.lost {
                self.shared.write_back_as_of(Instant::now());
            }
            Ok(())
        };
        self.answer(decision, work, move |result| match result {
            Ok(()) => reply.ioctl(0, &[]),
            Err(error) => reply.error(error),
        });
    }

    fn fallocate(
        &self,
        _: &Request,
        ino: INodeNo,
        handle: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        let mode = mode.bits();
        let (size, open) = match self.shared.handle(handle.0).and_then(|open| Ok((open.size()?, open))) {
            Ok(found) => found,
            Err(error) => return reply.error(error.into()),
        };
        let grows = || lock(&open.state.room).lacks_for(size, offset..offset + length, mode);
        let decision = self.shared.decide(DiskCall::Truncate, ino.0, 0, grows);
        let work = || self.shared.allocate(&open, offset, length, mode);
        self.answer_empty(decision, work, reply);
    }

    fn opendir(&self, _: &Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        reply.opened(FileHandle(self.shared.new_listing()), FopenFlags::empty());
    }

    fn releasedir(&self, _: &Request, _: INodeNo, handle: FileHandle, _: OpenFlags, reply: ReplyEmpty) {
        self.shared.drop_listing(handle.0);
        reply.ok();
    }

    fn readdir(&self, _: &Request, ino: INodeNo, handle: FileHandle, offset: u64, mut reply: ReplyDirectory) {
        let listing = match self.shared.listing(handle.0, ino.0, offset == 0) {
            Ok(listing) => listing,
            Err(error) => return reply.error(error.into()),
        };
        let parent = self.shared.tree().parent(ino.0);
        let dots = [
            (ino.0, Some(FileType::Directory), OsStr::new(".")),
            (parent, Some(FileType::Directory), OsStr::new("..")),
        ];
        let entries =
            listing.iter().map(|(ino, kind, name)| (*ino, FileType::from_std(*kind), name.as_os_str()));
        for (at, (ino, kind, name)) in dots.into_iter().chain(entries).enumerate().skip(offset as usize) {
            let Some(kind) = kind else { continue };
            if reply.add(INodeNo(ino), at as u64 + 1, kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        match nix::sys::statvfs::statvfs(&self.shared.root) {
            Ok(stat) => {
                let full = self.shared.rules.is_full();
                let free = |blocks: u64| if full { 0 } else { blocks };
                reply.statfs(
                    stat.blocks(),
                    free(stat.blocks_free()),
                    free(stat.blocks_available()),
                    stat.files(),
                    stat.files_free(),
                    stat.block_size() as u32,
                    stat.name_max() as u32,
                    stat.fragment_size() as u32,
                );
            }
            Err(error) => reply.error(Errno::from_i32(error as i32)),
        }
    }
}
