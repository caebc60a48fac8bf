//! Rows for processes, threads, signals, clocks and everything that belongs to no other area.

use super::{Rows, harmless, linux, unsupported};
use crate::errno::{EINVAL, ENOSYS, EPERM};
use crate::numbers::*;

#[rustfmt::skip]
pub(super) const ROWS: &[Rows] = &[
    linux(&[FUTEX, CLOCK_GETTIME, GETTIMEOFDAY, TIME, CLOCK_GETRES, NANOSLEEP, CLOCK_NANOSLEEP, SCHED_YIELD]),
    linux(&[GETRUSAGE, TIMES, SYSINFO, ALARM, SETITIMER, SIGNALFD, SIGNALFD4, CLONE, FORK, VFORK, EXECVE, EXIT]),
    linux(&[EXIT_GROUP, WAIT4, KILL, TKILL, TGKILL, RT_SIGRETURN, RT_SIGACTION, RT_SIGPROCMASK, RT_SIGSUSPEND]),
    linux(&[SIGALTSTACK, GETPID, GETPGRP, GETPGID, GETSID, SETSID, GETPPID, GETTID, SET_TID_ADDRESS, GETRANDOM]),
    linux(&[SCHED_GETAFFINITY, GETCPU]).note("programs see one processor"),
    linux(&[PRCTL, BRK, MINCORE, MLOCK, MUNLOCK, GETUID, GETGID, GETEUID, GETEGID, GETRESUID, GETRESGID]),
    linux(&[GETRLIMIT, PRLIMIT64, ARCH_PRCTL, SET_ROBUST_LIST, SCHED_SETAFFINITY, SETPGID]),
    harmless(&[PRCTL], EINVAL, "as on a kernel without the option").flag("other options"),
    harmless(&[RSEQ, CLONE3, MEMBARRIER, FUTEX_WAITV, WAITID, PIDFD_OPEN], ENOSYS, "as on an older kernel; libraries fall back"),
    harmless(&[IO_URING_SETUP, IO_SETUP], ENOSYS, "as on a kernel without them; programs fall back to threads and epoll"),
    harmless(&[PKEY_ALLOC, GET_MEMPOLICY, SET_MEMPOLICY, MBIND], ENOSYS, "as on a kernel without them"),
    harmless(&[CAPGET], EPERM, "programs assume that they have no capabilities"),
    unsupported(&[PTRACE]),
];
