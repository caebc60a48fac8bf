//! The numbers of system calls on ARM.

use crate::numbers as nr;

/// From this number on, all processors agree.
const COMMON: usize = 424;
/// Added to a number that the other side does not have, so that it stands for no call there.
const UNKNOWN: u16 = 10_000;

macro_rules! numbers {
    ($($name:ident = $number:literal,)*) => {
        const PAIRS: &[[u16; 2]] = &[$([$number, nr::$name as u16],)*];
    };
}

numbers! {
    IO_SETUP = 0, IO_DESTROY = 1, IO_SUBMIT = 2, IO_CANCEL = 3, IO_GETEVENTS = 4, SETXATTR = 5, LSETXATTR = 6,
    FSETXATTR = 7, GETXATTR = 8, LGETXATTR = 9, FGETXATTR = 10, LISTXATTR = 11, LLISTXATTR = 12,
    FLISTXATTR = 13, REMOVEXATTR = 14, LREMOVEXATTR = 15, FREMOVEXATTR = 16, GETCWD = 17, LOOKUP_DCOOKIE = 18,
    EVENTFD2 = 19, EPOLL_CREATE1 = 20, EPOLL_CTL = 21, EPOLL_PWAIT = 22, DUP = 23, DUP3 = 24, FCNTL = 25,
    INOTIFY_INIT1 = 26, INOTIFY_ADD_WATCH = 27, INOTIFY_RM_WATCH = 28, IOCTL = 29, IOPRIO_SET = 30,
    IOPRIO_GET = 31, FLOCK = 32, MKNODAT = 33, MKDIRAT = 34, UNLINKAT = 35, SYMLINKAT = 36, LINKAT = 37,
    RENAMEAT = 38, UMOUNT2 = 39, MOUNT = 40, PIVOT_ROOT = 41, NFSSERVCTL = 42, STATFS = 43, FSTATFS = 44,
    TRUNCATE = 45, FTRUNCATE = 46, FALLOCATE = 47, FACCESSAT = 48, CHDIR = 49, FCHDIR = 50, CHROOT = 51,
    FCHMOD = 52, FCHMODAT = 53, FCHOWNAT = 54, FCHOWN = 55, OPENAT = 56, CLOSE = 57, VHANGUP = 58, PIPE2 = 59,
    QUOTACTL = 60, GETDENTS64 = 61, LSEEK = 62, READ = 63, WRITE = 64, READV = 65, WRITEV = 66, PREAD64 = 67,
    PWRITE64 = 68, PREADV = 69, PWRITEV = 70, SENDFILE = 71, PSELECT6 = 72, PPOLL = 73, SIGNALFD4 = 74,
    VMSPLICE = 75, SPLICE = 76, TEE = 77, READLINKAT = 78, NEWFSTATAT = 79, FSTAT = 80, SYNC = 81, FSYNC = 82,
    FDATASYNC = 83, SYNC_FILE_RANGE = 84, TIMERFD_CREATE = 85, TIMERFD_SETTIME = 86, TIMERFD_GETTIME = 87,
    UTIMENSAT = 88, ACCT = 89, CAPGET = 90, CAPSET = 91, PERSONALITY = 92, EXIT = 93, EXIT_GROUP = 94,
    WAITID = 95, SET_TID_ADDRESS = 96, UNSHARE = 97, FUTEX = 98, SET_ROBUST_LIST = 99, GET_ROBUST_LIST = 100,
    NANOSLEEP = 101, GETITIMER = 102, SETITIMER = 103, KEXEC_LOAD = 104, INIT_MODULE = 105,
    DELETE_MODULE = 106, TIMER_CREATE = 107, TIMER_GETTIME = 108, TIMER_GETOVERRUN = 109, TIMER_SETTIME = 110,
    TIMER_DELETE = 111, CLOCK_SETTIME = 112, CLOCK_GETTIME = 113, CLOCK_GETRES = 114, CLOCK_NANOSLEEP = 115,
    SYSLOG = 116, PTRACE = 117, SCHED_SETPARAM = 118, SCHED_SETSCHEDULER = 119, SCHED_GETSCHEDULER = 120,
    SCHED_GETPARAM = 121, SCHED_SETAFFINITY = 122, SCHED_GETAFFINITY = 123, SCHED_YIELD = 124,
    SCHED_GET_PRIORITY_MAX = 125, SCHED_GET_PRIORITY_MIN = 126, SCHED_RR_GET_INTERVAL = 127,
    RESTART_SYSCALL = 128, KILL = 129, TKILL = 130, TGKILL = 131, SIGALTSTACK = 132, RT_SIGSUSPEND = 133,
    RT_SIGACTION = 134, RT_SIGPROCMASK = 135, RT_SIGPENDING = 136, RT_SIGTIMEDWAIT = 137,
    RT_SIGQUEUEINFO = 138, RT_SIGRETURN = 139, SETPRIORITY = 140, GETPRIORITY = 141, REBOOT = 142,
    SETREGID = 143, SETGID = 144, SETREUID = 145, SETUID = 146, SETRESUID = 147, GETRESUID = 148,
    SETRESGID = 149, GETRESGID = 150, SETFSUID = 151, SETFSGID = 152, TIMES = 153, SETPGID = 154,
    GETPGID = 155, GETSID = 156, SETSID = 157, GETGROUPS = 158, SETGROUPS = 159, UNAME = 160,
    SETHOSTNAME = 161, SETDOMAINNAME = 162, GETRLIMIT = 163, SETRLIMIT = 164, GETRUSAGE = 165, UMASK = 166,
    PRCTL = 167, GETCPU = 168, GETTIMEOFDAY = 169, SETTIMEOFDAY = 170, ADJTIMEX = 171, GETPID = 172,
    GETPPID = 173, GETUID = 174, GETEUID = 175, GETGID = 176, GETEGID = 177, GETTID = 178, SYSINFO = 179,
    MQ_OPEN = 180, MQ_UNLINK = 181, MQ_TIMEDSEND = 182, MQ_TIMEDRECEIVE = 183, MQ_NOTIFY = 184,
    MQ_GETSETATTR = 185, MSGGET = 186, MSGCTL = 187, MSGRCV = 188, MSGSND = 189, SEMGET = 190, SEMCTL = 191,
    SEMTIMEDOP = 192, SEMOP = 193, SHMGET = 194, SHMCTL = 195, SHMAT = 196, SHMDT = 197, SOCKET = 198,
    SOCKETPAIR = 199, BIND = 200, LISTEN = 201, ACCEPT = 202, CONNECT = 203, GETSOCKNAME = 204,
    GETPEERNAME = 205, SENDTO = 206, RECVFROM = 207, SETSOCKOPT = 208, GETSOCKOPT = 209, SHUTDOWN = 210,
    SENDMSG = 211, RECVMSG = 212, READAHEAD = 213, BRK = 214, MUNMAP = 215, MREMAP = 216, ADD_KEY = 217,
    REQUEST_KEY = 218, KEYCTL = 219, CLONE = 220, EXECVE = 221, MMAP = 222, FADVISE64 = 223, SWAPON = 224,
    SWAPOFF = 225, MPROTECT = 226, MSYNC = 227, MLOCK = 228, MUNLOCK = 229, MLOCKALL = 230, MUNLOCKALL = 231,
    MINCORE = 232, MADVISE = 233, REMAP_FILE_PAGES = 234, MBIND = 235, GET_MEMPOLICY = 236,
    SET_MEMPOLICY = 237, MIGRATE_PAGES = 238, MOVE_PAGES = 239, RT_TGSIGQUEUEINFO = 240,
    PERF_EVENT_OPEN = 241, ACCEPT4 = 242, RECVMMSG = 243, WAIT4 = 260, PRLIMIT64 = 261, FANOTIFY_INIT = 262,
    FANOTIFY_MARK = 263, NAME_TO_HANDLE_AT = 264, OPEN_BY_HANDLE_AT = 265, CLOCK_ADJTIME = 266, SYNCFS = 267,
    SETNS = 268, SENDMMSG = 269, PROCESS_VM_READV = 270, PROCESS_VM_WRITEV = 271, KCMP = 272,
    FINIT_MODULE = 273, SCHED_SETATTR = 274, SCHED_GETATTR = 275, RENAMEAT2 = 276, SECCOMP = 277,
    GETRANDOM = 278, MEMFD_CREATE = 279, BPF = 280, EXECVEAT = 281, USERFAULTFD = 282, MEMBARRIER = 283,
    MLOCK2 = 284, COPY_FILE_RANGE = 285, PREADV2 = 286, PWRITEV2 = 287, PKEY_MPROTECT = 288, PKEY_ALLOC = 289,
    PKEY_FREE = 290, STATX = 291, IO_PGETEVENTS = 292, RSEQ = 293, KEXEC_FILE_LOAD = 294,
}

static CALLS: [u16; COMMON] = table(0);
static NATIVE: [u16; COMMON] = table(1);

/// For each number in one column of the pairs, the one in the other.
const fn table(column: usize) -> [u16; COMMON] {
    let (mut table, mut at) = ([0; COMMON], 0);
    while at < COMMON {
        table[at] = UNKNOWN + at as u16;
        at += 1;
    }
    at = 0;
    while at < PAIRS.len() {
        table[PAIRS[at][column] as usize] = PAIRS[at][1 - column];
        at += 1;
    }
    table
}

/// The simulated kernel's number for a call that has this number here.
pub const fn call_number(native: u64) -> u64 {
    if native < COMMON as u64 { CALLS[native as usize] as u64 } else { native }
}

/// The reverse of [`call_number`]. Linux refuses the result for a call that ARM lacks.
pub const fn native_number(call: u64) -> u64 {
    if call < COMMON as u64 { NATIVE[call as usize] as u64 } else { call }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_number_stands_for_one_call_or_for_none() {
        for native in 0..COMMON as u64 {
            let (call, exists) = (call_number(native), matches!(native, 0..=243 | 260..=294));
            assert_eq!(nr::name(call).is_some(), exists, "{native}");
            assert!(!exists || native_number(call) == native, "{native}");
        }
        assert_eq!([63, 98, 435].map(call_number), [nr::READ, nr::FUTEX, nr::CLONE3]);
        assert_eq!(nr::name(call_number(native_number(nr::OPEN))), None);
    }
}
