//! System calls on paths, files and memory mappings.

use crate::file::{CLOEXEC, Kind, NONBLOCK};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr, stat};

/// Flags of `open` by which a file is changed: `O_WRONLY`, `O_RDWR`, `O_CREAT`, `O_TRUNC`.
const WRITING: u64 = 0o1103;

impl Kernel {
    /// Answers a call about files or mappings. Linux stores both.
    pub(crate) fn file_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        let call = &match self.in_proc(call, program) {
            Ok(call) => call,
            Err(refused) => return Step::Done(refused),
        };
        let [a, b, c, ..] = call.args;
        Step::Done(match call.number {
            nr::OPEN => return self.open_path(call, a, b, program),
            nr::OPENAT => return self.open_path(call, b, c, program),
            nr::CREAT => self.open_file(call, program),
            nr::FTRUNCATE => self.resize(call, program),
            nr::STAT | nr::FSTAT | nr::LSTAT | nr::NEWFSTATAT | nr::STATX => self.stat(call, program),
            nr::CHMOD | nr::FCHMODAT | nr::CHOWN | nr::UTIMENSAT => self.set_properties(call, program),
            nr::GETCWD | nr::READLINK | nr::READLINKAT => self.name(call, program),
            nr::GETDENTS64 => self.list(call, program),
            nr::STATFS | nr::FSTATFS => stat::room(call, program),
            nr::LSEEK if self.file(a) != 0 => errno::ESPIPE,
            nr::FSYNC | nr::FDATASYNC | nr::MSYNC | nr::SYNC_FILE_RANGE => return self.flush(0, 0),
            nr::MMAP
            | nr::MUNMAP
            | nr::MPROTECT
            | nr::MREMAP
            | nr::MADVISE
            | nr::LSEEK
            | nr::PREAD64
            | nr::PWRITE64
            | nr::PREADV
            | nr::PWRITEV
            | nr::ACCESS
            | nr::FACCESSAT
            | nr::FACCESSAT2
            | nr::CHDIR
            | nr::FCHDIR
            | nr::RENAME
            | nr::RENAMEAT
            | nr::RENAMEAT2
            | nr::MKDIR
            | nr::MKDIRAT
            | nr::RMDIR
            | nr::LINK
            | nr::LINKAT
            | nr::UNLINK
            | nr::UNLINKAT
            | nr::SYMLINK
            | nr::SYMLINKAT
            | nr::FCHMOD
            | nr::FCHOWN
            | nr::UMASK
            | nr::TRUNCATE
            | nr::FALLOCATE
            | nr::FADVISE64
            | nr::FLOCK
            | nr::COPY_FILE_RANGE
            | nr::UNAME => program.native(call),
            // As on file systems without extended attributes.
            nr::GETXATTR
            | nr::LGETXATTR
            | nr::FGETXATTR
            | nr::LISTXATTR
            | nr::LLISTXATTR
            | nr::FLISTXATTR => errno::EOPNOTSUPP,
            nr::INOTIFY_INIT1 => errno::ENOSYS,
            _ => return Step::Unknown,
        })
    }

    /// `open`: what a path leads to that would differ from run to run is simulated, or is not there.
    fn open_path<P: Program>(&mut self, call: &Call, path: u64, flags: u64, program: &mut P) -> Step {
        if program.text_has(path, b"/dev/urandom") || program.text_has(path, b"/dev/random") {
            return Step::Done(self.open(Kind::Random, flags & (CLOEXEC | NONBLOCK), program));
        }
        let hidden: [&[u8]; 5] =
            [b"cgroup", b"/proc/loadavg", b"/proc/stat", b"/proc/self/stat", b"/sys/devices/system/cpu"];
        if hidden.iter().any(|part| program.text_has(path, part)) {
            return Step::Done(errno::ENOENT);
        }
        // A process may change its own entries in /proc, and never the machine's settings there.
        if flags & WRITING != 0 && program.text_begins(path, b"/proc/sys") {
            return Step::Done(errno::EACCES);
        }
        Step::Done(self.open_file(call, program))
    }
}
