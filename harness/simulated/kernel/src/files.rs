//! System calls on paths, files and memory mappings.
//!
//! Linux stores the files. The harness translates each path from the node's root to the machine ([`Request`]), and this
//! module hides what differs from run to run: inode numbers, times, owners and the file system's properties.

mod attributes;
mod data;
mod exec;
pub(crate) mod flags;
mod inodes;
mod inotify;
mod locks;
mod mappings;
mod names;
mod open;
mod request;
mod stat;
mod system;
mod xattrs;

pub use inodes::{Inode, Inodes, Origin, Time, inode_key};
pub use request::{Bytes, Found, HIDDEN_LINKS, IS_FULL, Op, Request};
pub use system::{KERNEL_RELEASE, KERNEL_VERSION};

use crate::file::native;
use crate::{Call, Kernel, Program, Step, address, errno, numbers as nr};
use flags::{CREATE, EMPTY_PATH, HERE, NO_FOLLOW, REMOVE_FOLDER, TRUNCATE, WRITE_ONLY};
use request::At;

/// The longest path that Linux takes, with its terminating zero.
pub const PATH_MAX: usize = 4096;
/// The run's folder as every simulated program sees it, wherever it really is.
pub const FOLDER: &str = "/squall/run";

/// A call's result, or its negative error number.
type Answer<T = i64> = Result<T, i64>;

/// The kernel's state of files. All zero is the initial state.
#[repr(C)]
#[derive(Debug)]
pub struct FileSystem {
    /// The current question to the harness, and its answer.
    pub request: Request,
    /// The simulated properties of all files seen so far.
    pub inodes: Inodes,
    /// The `execve` that Linux is to make for [`Step::Exec`].
    pub exec: Call,
    /// The argument list of a script's interpreter.
    arguments: [u64; exec::ARGUMENTS],
    /// Whether a thread may be waiting for a file lock.
    pub(crate) lock_waiters: bool,
    /// When the harness next writes back old data.
    pub(crate) write_back: u64,
    /// All events that an inotify watch has ever asked for.
    pub watched_events: u32,
    read_only: mappings::ReadOnly,
    host_names: [[u8; system::FIELD]; address::NODES + 1],
}

impl FileSystem {
    pub(crate) const EMPTY: FileSystem = FileSystem {
        request: Request::NONE,
        inodes: Inodes::NONE,
        exec: Call { number: 0, args: [0; 6] },
        arguments: [0; exec::ARGUMENTS],
        lock_waiters: false,
        write_back: 0,
        watched_events: 0,
        read_only: mappings::ReadOnly::NONE,
        host_names: [[0; system::FIELD]; address::NODES + 1],
    };
}

/// Lets Linux make a call.
fn linux<P: Program, const N: usize>(program: &mut P, number: u64, given: [u64; N]) -> Answer {
    let result = native(program, number, given);
    if result < 0 { Err(result) } else { Ok(result) }
}

impl Kernel {
    /// Answers a call about files or mappings.
    pub(crate) fn file_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        let [a, b, c, d, ..] = call.args;
        let step = match call.number {
            nr::OPEN => self.open_path(At::cwd(a), b, c, program),
            nr::OPENAT => self.open_path(At::new(a, b), c, d, program),
            nr::CREAT => self.open_path(At::cwd(a), WRITE_ONLY | CREATE | TRUNCATE, b, program),
            nr::FSYNC | nr::FDATASYNC | nr::SYNC_FILE_RANGE | nr::SYNC | nr::SYNCFS | nr::MSYNC => {
                self.sync(call, program)
            }
            nr::PREADV2 | nr::PWRITEV2 => self.read_or_write_v2(call, program),
            nr::FLOCK | nr::FCNTL => self.file_lock(call, program),
            _ => {
                self.fs.request.late = 0;
                let Some(answer) = self.immediate_file_call(call, program) else { return Step::Unknown };
                Ok(self.delayed(answer.unwrap_or_else(|error| error)))
            }
        };
        step.unwrap_or_else(Step::Done)
    }

    /// The calls that wait for nothing but a slow disk.
    fn immediate_file_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Answer> {
        let [a, b, c, d, e, _] = call.args;
        Some(match call.number {
            nr::STAT => self.stat(At::cwd(a), b, program),
            nr::LSTAT => self.stat(At::cwd(a).with(NO_FOLLOW), b, program),
            nr::FSTAT => self.stat(At::descriptor(a), b, program),
            nr::NEWFSTATAT => self.stat(At::new(a, b).with(d), c, program),
            nr::STATX => self.statx(At::new(a, b).with(c), e, program),
            nr::STATFS => self.statfs(At::cwd(a), b, program),
            nr::FSTATFS => self.statfs(At::descriptor(a), b, program),
            nr::ACCESS => self.access(At::cwd(a), b, program),
            nr::FACCESSAT => self.access(At::new(a, b), c, program),
            nr::FACCESSAT2 => self.access(At::new(a, b).with(d), c, program),

            nr::CHMOD => self.chmod(At::cwd(a), b, program),
            nr::FCHMOD => {
                self.check_opened(a, program).and_then(|()| self.chmod(At::descriptor(a), b, program))
            }
            nr::FCHMODAT => self.chmod(At::new(a, b), c, program),
            nr::FCHMODAT2 => self.chmod(At::new(a, b).with(d), c, program),
            nr::CHOWN => self.chown(At::cwd(a), [b, c], program),
            nr::LCHOWN => self.chown(At::cwd(a).with(NO_FOLLOW), [b, c], program),
            nr::FCHOWN => {
                self.check_opened(a, program).and_then(|()| self.chown(At::descriptor(a), [b, c], program))
            }
            nr::FCHOWNAT => self.chown(At::new(a, b).with(e), [c, d], program),
            nr::UTIME | nr::UTIMES | nr::FUTIMESAT | nr::UTIMENSAT => self.set_times(call, program),
            nr::SETXATTR..=nr::FREMOVEXATTR => self.extended_attribute(call, program)?,

            nr::GETCWD => self.getcwd(a, b, program),
            nr::CHDIR => self.chdir(At::cwd(a), program),
            nr::FCHDIR if self.file(a) != 0 => Err(errno::ENOTDIR),
            nr::READLINK => self.readlink(At::cwd(a), b, c, program),
            nr::READLINKAT => self.readlink(At::new(a, b).with(EMPTY_PATH), c, d, program),
            nr::GETDENTS | nr::GETDENTS64 => self.getdents(call, program),
            nr::MKDIR => self.mkdir(At::cwd(a), b, program),
            nr::MKDIRAT => self.mkdir(At::new(a, b), c, program),
            nr::MKNOD => self.mknod(At::cwd(a), b, program),
            nr::MKNODAT => self.mknod(At::new(a, b), c, program),
            nr::SYMLINK => self.symlink(a, At::cwd(b), program),
            nr::SYMLINKAT => self.symlink(a, At::new(b, c), program),
            nr::LINK => self.hard_link([At::cwd(a), At::cwd(b)], 0, program),
            nr::LINKAT => self.hard_link([At::new(a, b), At::new(c, d)], e, program),
            nr::UNLINK => self.unlink(At::cwd(a), 0, program),
            nr::RMDIR => self.unlink(At::cwd(a), REMOVE_FOLDER, program),
            nr::UNLINKAT => self.unlink(At::new(a, b), c, program),
            nr::RENAME => self.rename([At::new(HERE, a), At::new(HERE, b)], 0, program),
            nr::RENAMEAT => self.rename([At::new(a, b), At::new(c, d)], 0, program),
            nr::RENAMEAT2 => self.rename([At::new(a, b), At::new(c, d)], e, program),

            nr::INOTIFY_INIT => self.inotify_init(0, program),
            nr::INOTIFY_INIT1 => self.inotify_init(a, program),
            nr::INOTIFY_ADD_WATCH | nr::INOTIFY_RM_WATCH => self.inotify_watch(call, program),
            nr::MEMFD_CREATE => self.memfd(call, program),
            nr::TRUNCATE => self.truncate(At::cwd(a), b, program),
            nr::FTRUNCATE => self.ftruncate(call, program),
            nr::COPY_FILE_RANGE => self.copy_range(call, program),
            nr::LSEEK => self.lseek(a, b, c, program),
            nr::IOCTL => self.file_ioctl(call, program),
            _ if crate::layout::is_damaged_by(call) => {
                Err(self.unsupported(call.number, "the simulator's memory at 0x550000000000"))
            }
            nr::MMAP => self.mmap(call, program),
            nr::MPROTECT => self.mprotect(call, program),
            nr::UNAME => self.uname(a, program),
            nr::MUNMAP
            | nr::MREMAP
            | nr::MADVISE
            | nr::PREAD64
            | nr::PWRITE64
            | nr::PREADV
            | nr::PWRITEV
            | nr::FCHDIR
            | nr::UMASK
            | nr::FALLOCATE
            | nr::FADVISE64 => Ok(program.native(call)),
            _ => return None,
        })
    }
}
