//! Rows for paths, files and memory mappings.

use super::{Rows, harmless, linux, unsupported};
use crate::errno::{ENOSYS, ENOTTY, EOPNOTSUPP, EPERM};
use crate::numbers::*;

#[rustfmt::skip]
pub(super) const ROWS: &[Rows] = &[
    linux(&[OPEN, OPENAT, CREAT, MEMFD_CREATE, TRUNCATE, FTRUNCATE, FALLOCATE, FADVISE64, COPY_FILE_RANGE]),
    harmless(&[OPEN, OPENAT], 0, "the file is opened without it; data is durable only after a flush either way").flag("O_DIRECT"),
    harmless(&[OPEN, OPENAT], 0, "reads never change a file's times").flag("O_NOATIME"),
    unsupported(&[OPENAT]).flag("pseudo-terminals"),
    unsupported(&[OPENAT]).flag("files more than 3,072 bytes below the root"),
    unsupported(&[OPENAT]).flag("more than 262,143 files in a run"),
    harmless(&[OPENAT2], ENOSYS, "as before Linux 5.6; programs fall back to `openat`"),
    linux(&[FLOCK]),
    unsupported(&[FLOCK]).flag("LOCK_EX on a file of the machine"),
    linux(&[STAT, FSTAT, LSTAT, NEWFSTATAT, STATX, ACCESS, FACCESSAT, FACCESSAT2]),
    linux(&[STATFS, FSTATFS]).note("always an empty ext4 of 64 GiB, unless the store is nearly full or a fault has filled the disk"),
    linux(&[CHMOD, FCHMOD, FCHMODAT, FCHMODAT2, UTIME, UTIMES, FUTIMESAT, UTIMENSAT, UMASK]),
    linux(&[CHOWN, FCHOWN, LCHOWN, FCHOWNAT]).note("`stat` reports the owner; permissions do not depend on it"),
    linux(&[GETCWD, CHDIR, FCHDIR, READLINK, READLINKAT, UNAME]),
    linux(&[GETDENTS, GETDENTS64]).note("entries are sorted by name"),
    linux(&[RENAME, RENAMEAT, RENAMEAT2, MKDIR, MKDIRAT, RMDIR, LINK, LINKAT, UNLINK, UNLINKAT, SYMLINK, SYMLINKAT]),
    linux(&[MKNOD, MKNODAT]),
    harmless(&[MKNOD, MKNODAT], EPERM, "as in a container").flag("devices"),
    linux(&[LSEEK]).note("`SEEK_HOLE` finds no holes"),
    linux(&[PREAD64, PWRITE64, PREADV, PWRITEV, PREADV2, PWRITEV2]),
    harmless(&[PREADV2, PWRITEV2], EOPNOTSUPP, "as on file systems without it").flag("RWF_NOWAIT"),
    linux(&[FSYNC, FDATASYNC, MSYNC, SYNC, SYNCFS]),
    linux(&[SYNC_FILE_RANGE]).note("makes nothing durable"),
    harmless(&[READAHEAD], 0, "only a hint"),
    harmless(&[IOCTL], EOPNOTSUPP, "as on file systems without them").flag("FICLONE, FICLONERANGE, FS_IOC_FIEMAP"),
    harmless(&[IOCTL], ENOTTY, "no file is a terminal or a disk, or has attribute flags").flag("other requests on files"),
    linux(&[MMAP, MUNMAP, MPROTECT, MREMAP, MADVISE, SHMGET, SHMAT, SHMDT, SHMCTL]),
    unsupported(&[MMAP, MUNMAP, MPROTECT, MREMAP, MADVISE]).flag("the simulator's memory at 0x550000000000"),
    linux(&[LISTXATTR, LLISTXATTR, FLISTXATTR]).note("the list is always empty"),
    harmless(&[GETXATTR, LGETXATTR, FGETXATTR], EOPNOTSUPP, NO_ATTRIBUTES),
    harmless(&[SETXATTR, LSETXATTR, FSETXATTR, REMOVEXATTR, LREMOVEXATTR, FREMOVEXATTR], EOPNOTSUPP, NO_ATTRIBUTES),
    linux(&[INOTIFY_INIT, INOTIFY_INIT1, INOTIFY_RM_WATCH]),
    linux(&[INOTIFY_ADD_WATCH]).note("`IN_CLOSE` is reported for each `close`, and not when a process ends"),
    harmless(&[FANOTIFY_INIT, OPEN_BY_HANDLE_AT], EPERM, "as in a container"),
    harmless(&[NAME_TO_HANDLE_AT], EOPNOTSUPP, "as on file systems without handles"),
    harmless(&[MEMFD_SECRET, CACHESTAT], ENOSYS, "as on the many kernels without it"),
    unsupported(&[FANOTIFY_MARK, REMAP_FILE_PAGES, USTAT, SYSFS, QUOTACTL, QUOTACTL_FD]),
    unsupported(&[SETHOSTNAME, SETDOMAINNAME, CHROOT, PIVOT_ROOT, MOUNT, UMOUNT2, MOUNT_SETATTR]),
    unsupported(&[OPEN_TREE, MOVE_MOUNT, FSOPEN, FSCONFIG, FSMOUNT, FSPICK]),
];

const NO_ATTRIBUTES: &str = "as on file systems without extended attributes. One in `user` is missing (`ENODATA`); once a program has tried to set one, a violation is only `unknown`";
