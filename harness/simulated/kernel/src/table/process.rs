//! Rows for processes, threads, signals, clocks and everything that belongs to no other area.

use super::{Rows, harmless, linux, unsupported};
use crate::errno::{EINVAL, ENOSYS, EPERM};
use crate::numbers::*;

#[rustfmt::skip]
pub(super) const ROWS: &[Rows] = &[
    linux(&[CLONE, FORK, VFORK, EXECVE, EXECVEAT, EXIT, EXIT_GROUP, WAIT4, WAITID, SET_TID_ADDRESS, BRK]),
    unsupported(&[CLONE]).flag("flags").note("namespaces, and processes that share memory or descriptors"),
    unsupported(&[PIDFD_SEND_SIGNAL]).flag("a folder of /proc as the descriptor"),
    unsupported(&[CLONE]).flag("more threads or processes"),
    linux(&[GETPID, GETPPID, GETTID, GETPGRP, GETPGID, SETPGID, GETSID, SETSID, PIDFD_OPEN, PIDFD_SEND_SIGNAL]),
    harmless(&[CLONE3, RSEQ, FUTEX_WAITV, FUTEX_WAKE, FUTEX_WAIT, FUTEX_REQUEUE, SCHED_SETATTR, SCHED_GETATTR,
        MAP_SHADOW_STACK, PROCESS_MADVISE, PROCESS_MRELEASE],
        ENOSYS, "as on an older kernel; libraries fall back"),

    linux(&[FUTEX, SET_ROBUST_LIST, GET_ROBUST_LIST, MEMBARRIER, SCHED_YIELD, SEMGET, SEMOP, SEMTIMEDOP, SEMCTL]),
    unsupported(&[FUTEX]).flag("requeueing to a futex with priority inheritance"),
    unsupported(&[SEMCTL]).flag("command").note("the commands that list all sets"),
    unsupported(&[SEMGET]).flag("more than 64 sets, or 256 semaphores in one"),
    unsupported(&[SEMOP]).flag("more than 256 adjustments"),

    linux(&[KILL, TKILL, TGKILL, RT_SIGQUEUEINFO, RT_TGSIGQUEUEINFO, RT_SIGACTION, RT_SIGPROCMASK, RT_SIGRETURN]),
    linux(&[RT_SIGPENDING, RT_SIGSUSPEND, RT_SIGTIMEDWAIT, PAUSE, SIGALTSTACK, SIGNALFD, SIGNALFD4]),
    unsupported(&[SIGALTSTACK]).flag("SS_AUTODISARM"),

    linux(&[CLOCK_GETTIME, CLOCK_GETRES, GETTIMEOFDAY, TIME, NANOSLEEP, CLOCK_NANOSLEEP, ADJTIMEX, CLOCK_ADJTIME]),
    linux(&[ALARM, SETITIMER, GETITIMER, TIMER_CREATE, TIMER_SETTIME, TIMER_GETTIME, TIMER_GETOVERRUN, TIMER_DELETE]),
    linux(&[GETRUSAGE, TIMES]).note("each system call counts as a microsecond of processor time"),
    unsupported(&[CLOCK_NANOSLEEP]).flag("processor time"),
    unsupported(&[SETITIMER, TIMER_CREATE]).flag("more than 512 timers"),

    linux(&[GETUID, GETGID, GETEUID, GETEGID, GETRESUID, GETRESGID, GETGROUPS, CAPGET, UNSHARE]),
    linux(&[SETUID, SETGID, SETREUID, SETREGID, SETRESUID, SETRESGID, SETGROUPS])
        .note("programs start as root, whoever runs squall"),
    harmless(&[CAPSET], 0, "capabilities follow the effective user"),
    unsupported(&[SETGROUPS]).flag("more than 32 groups"),
    unsupported(&[UNSHARE]).flag("flags").note("all but a user namespace"),

    linux(&[GETRLIMIT, SETRLIMIT, PRLIMIT64]).note("limits start with fixed values"),
    harmless(&[PRLIMIT64], 0, "only the limits for open files and the stack are enforced").flag("other limits"),
    unsupported(&[PRLIMIT64]).flag("RLIMIT_CPU and RLIMIT_FSIZE"),
    unsupported(&[PRLIMIT64]).flag("limits of another process"),
    linux(&[SCHED_GETAFFINITY, SCHED_SETAFFINITY, GETCPU, SYSINFO]).note("programs see one processor and 4 GiB"),
    linux(&[GETPRIORITY, SETPRIORITY, IOPRIO_GET, IOPRIO_SET, SCHED_GETPARAM, SCHED_SETPARAM, SCHED_GETSCHEDULER,
        SCHED_SETSCHEDULER]).note("priorities are stored, but the seed decides who runs"),
    linux(&[SCHED_GET_PRIORITY_MAX, SCHED_GET_PRIORITY_MIN, SCHED_RR_GET_INTERVAL, GETRANDOM, MINCORE]),

    linux(&[PRCTL, ARCH_PRCTL, PERSONALITY]),
    harmless(&[PRCTL], 0, "they change nothing that is simulated").flag("capabilities, timer slack, huge pages, tracer"),
    harmless(&[PRCTL, ARCH_PRCTL], EINVAL, "as on a kernel without the option").flag("other options"),
    unsupported(&[ARCH_PRCTL]).flag("ARCH_SET_GS"),
    unsupported(&[PERSONALITY]).flag("persona").note("all but ADDR_NO_RANDOMIZE"),

    harmless(&[MLOCK, MLOCK2, MUNLOCK, MLOCKALL, MUNLOCKALL], 0, "paging takes no virtual time"),
    harmless(&[IO_SETUP, IO_URING_SETUP], ENOSYS,
        "as on a kernel without them; most programs fall back, and a run that fails names the call"),
    harmless(&[GET_MEMPOLICY, SET_MEMPOLICY, SET_MEMPOLICY_HOME_NODE, MBIND, MIGRATE_PAGES, MOVE_PAGES], ENOSYS,
        "as on a kernel without NUMA"),
    harmless(&[PKEY_ALLOC, PKEY_FREE, PKEY_MPROTECT, SECCOMP, LANDLOCK_CREATE_RULESET, ADD_KEY, REQUEST_KEY, KEYCTL,
        USERFAULTFD, PERF_EVENT_OPEN, MODIFY_LDT], ENOSYS, "as on a kernel that was built without them"),
    harmless(&[SETTIMEOFDAY, CLOCK_SETTIME, REBOOT, KEXEC_LOAD, KEXEC_FILE_LOAD, INIT_MODULE, FINIT_MODULE,
        DELETE_MODULE, SWAPON, SWAPOFF, ACCT, IOPL, IOPERM, SYSLOG, VHANGUP, BPF], EPERM, "as in a container"),
    harmless(&[USELIB, _SYSCTL, CREATE_MODULE, GET_KERNEL_SYMS, QUERY_MODULE, NFSSERVCTL, GETPMSG, PUTPMSG,
        AFS_SYSCALL, TUXCALL, SECURITY, SET_THREAD_AREA, GET_THREAD_AREA, LOOKUP_DCOOKIE, EPOLL_CTL_OLD,
        EPOLL_WAIT_OLD, VSERVER], ENOSYS, "Linux does not have them either"),

    unsupported(&[IO_DESTROY, IO_GETEVENTS, IO_PGETEVENTS, IO_SUBMIT, IO_CANCEL, IO_URING_ENTER, IO_URING_REGISTER]),
    unsupported(&[MSGGET, MSGSND, MSGRCV, MSGCTL]),
    unsupported(&[MQ_OPEN, MQ_UNLINK, MQ_TIMEDSEND, MQ_TIMEDRECEIVE, MQ_NOTIFY, MQ_GETSETATTR]),
    unsupported(&[PTRACE, PROCESS_VM_READV, PROCESS_VM_WRITEV, KCMP, PIDFD_GETFD, SETNS, SETFSUID, SETFSGID]),
    unsupported(&[LANDLOCK_ADD_RULE, LANDLOCK_RESTRICT_SELF, RESTART_SYSCALL]),
];
