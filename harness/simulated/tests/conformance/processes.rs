//! Programs about signals, timers, children and bad addresses. What they print must be the same on Linux.
#![allow(clippy::unwrap_used, reason = "a program that panics fails its test")]

use std::io::Read as _;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use libc::*;

use crate::arch::{self, SYS_alarm, SYS_pause, SYS_pipe, SYS_poll};

pub static PROGRAMS: &[(&str, fn())] = &[
    ("bad_addresses", bad_addresses),
    ("queued_signals", queued_signals),
    ("timers", timers),
    ("job_control", job_control),
    ("calls_after_a_stop", calls_after_a_stop),
    ("owned_futexes", owned_futexes),
    ("semaphores", semaphores),
    ("crowds", crowds),
];

/// Makes a system call, and returns its result or its negated error number.
macro_rules! call {
    ($number:expr $(, $argument:expr)*) => {{
        let arguments: &[i64] = &[$($argument as i64,)* 0, 0, 0, 0, 0, 0];
        raw($number, arguments)
    }};
}

fn raw(number: i64, a: &[i64]) -> i64 {
    // SAFETY: the programs pass valid buffers, or addresses that nothing is mapped at.
    match unsafe { arch::syscall(number, std::array::from_fn(|at| a[at])) } {
        -1 => -i64::from(std::io::Error::last_os_error().raw_os_error().unwrap()),
        result => result,
    }
}

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

fn mask(how: i32, set: u64) {
    assert_eq!(call!(SYS_rt_sigprocmask, how, &raw const set, 0, 8), 0);
}

fn child(body: impl FnOnce()) -> i64 {
    // SAFETY: these programs have one thread when they fork.
    let id = unsafe { fork() };
    if id == 0 {
        body();
        call!(SYS_exit_group, 7);
    }
    id.into()
}

/// A child's wait status, without the flag for a core dump.
fn status(id: i64, options: i32) -> i32 {
    let mut status = 0;
    assert!(call!(SYS_wait4, id, &raw mut status, options) > 0);
    if status == 0xffff { status } else { status & !0x80 }
}

/// The values of the signals that `note` has handled, two decimal digits each.
static NOTED: AtomicU64 = AtomicU64::new(0);

extern "C" fn note(_: i32, info: *const [u64; 4], _: *const u8) {
    // SAFETY: a `siginfo_t` has its value in the fourth word.
    NOTED.store(NOTED.load(SeqCst) * 100 + unsafe { (*info)[3] } % 100, SeqCst);
}

fn handle(signal: i32, flags: i32) {
    // SAFETY: zero is a valid `sigaction`, and `note` is a handler for SA_SIGINFO.
    unsafe {
        let mut action: sigaction = std::mem::zeroed();
        (action.sa_sigaction, action.sa_flags) = (note as *const () as usize, SA_SIGINFO | flags);
        assert_eq!(sigaction(signal, &action, std::ptr::null_mut()), 0);
    }
}

fn bad_addresses() {
    let mut pipe = [0_i32; 2];
    call!(SYS_pipe, &raw mut pipe);
    let results = [
        call!(SYS_clock_gettime, CLOCK_MONOTONIC, 8),
        call!(SYS_nanosleep, 8),
        call!(SYS_write, pipe[1], 8, 4),
        call!(SYS_poll, 8, 1, 0),
        call!(SYS_futex, 8, FUTEX_WAIT),
        call!(SYS_rt_sigaction, SIGUSR1, 8, 0, 8),
        call!(SYS_openat, AT_FDCWD, 8),
    ];
    println!("{results:?}");
    let without_stack = child(|| {
        call!(SYS_prlimit64, 0, RLIMIT_CORE, &[0_u64; 2] as *const _);
        call!(SYS_sigaltstack, &[4096_u64, 0, 1 << 15] as *const _);
        handle(SIGUSR1, SA_ONSTACK);
        call!(SYS_kill, call!(SYS_getpid), SIGUSR1);
    });
    println!("{}", status(without_stack, 0));
}

fn queued_signals() {
    let own = call!(SYS_getpid);
    let queue = |signal: i32, value: u64| {
        let mut info = [0_u64; 16];
        (info[1], info[3]) = (SI_QUEUE as u32 as u64, value);
        assert_eq!(call!(SYS_rt_sigqueueinfo, own, signal, &raw const info), 0);
    };
    let all = bit(64) | bit(SIGUSR1) | bit(SIGUSR2);
    mask(SIG_BLOCK, all);
    handle(64, 0);
    handle(SIGUSR1, SA_RESETHAND);
    for (signal, value) in [(64, 11), (64, 12), (64, 13), (SIGUSR1, 21), (SIGUSR1, 22), (SIGUSR2, 31)] {
        queue(signal, value);
    }
    let (mut pending, mut info, wanted) = (0_u64, [0_u64; 16], bit(SIGUSR2));
    call!(SYS_rt_sigpending, &raw mut pending, 8);
    let mut wait =
        || call!(SYS_rt_sigtimedwait, &raw const wanted, &raw mut info, &[0_u64, 1000] as *const _, 8);
    println!("{pending:x} {} {} {}", wait(), wait(), info[3]);
    mask(SIG_UNBLOCK, all);
    let mut action = [9_u64; 4];
    let noted = NOTED.load(SeqCst);
    call!(SYS_rt_sigaction, SIGUSR1, 0, &raw mut action, 8);
    println!("{noted} {}", action[0]);
}

fn timers() {
    println!("{} {} {}", call!(SYS_alarm, 1000), call!(SYS_alarm, 0) > 900, call!(SYS_alarm, 0));
    handle(SIGUSR1, 0);
    let (mut timer, mut left) = (0_i32, [0_u64; 2]);
    let event = [42_u64, SIGUSR1 as u64, 0, 0, 0, 0, 0, 0];
    assert_eq!(call!(SYS_timer_create, CLOCK_MONOTONIC, &raw const event, &raw mut timer), 0);
    call!(SYS_timer_settime, timer, 0, &[0_u64, 5_000_000, 0, 5_000_000] as *const _);
    let slept = call!(SYS_nanosleep, &[1000_u64, 0] as *const _, &raw mut left);
    mask(SIG_BLOCK, bit(SIGUSR1));
    println!("{slept} {} {}", (900..1000).contains(&left[0]), NOTED.load(SeqCst) % 100);
    call!(SYS_nanosleep, &[0_u64, 30_000_000] as *const _);
    call!(SYS_rt_sigtimedwait, &bit(SIGUSR1) as *const _, 0, 0, 8);
    println!("{} {}", call!(SYS_timer_getoverrun, timer) >= 3, call!(SYS_timer_delete, timer));
    let unhandled = child(|| {
        call!(SYS_setitimer, ITIMER_REAL, &[0_u64, 0, 0, 1000] as *const _);
        call!(SYS_pause);
    });
    println!("{}", status(unhandled, 0));
}

fn job_control() {
    let stops = || {
        call!(SYS_kill, call!(SYS_getpid), SIGSTOP);
        call!(SYS_pause);
    };
    let (leader, member) = (child(stops), child(stops));
    println!("{:x} {:x}", status(leader, WUNTRACED), status(member, WUNTRACED));
    println!("{} {}", call!(SYS_setpgid, leader, 0), call!(SYS_setpgid, member, leader));
    call!(SYS_kill, leader, SIGCONT);
    println!("{:x}", status(-leader, WCONTINUED));
    call!(SYS_kill, -leader, SIGTERM);
    let mut info = [0_i32; 32];
    call!(SYS_waitid, P_PGID, leader, &raw mut info, WEXITED | WNOWAIT);
    println!("{} {} {}", info[2], i64::from(info[4]) == leader, info[6]);
    // The stopped member gets SIGTERM only once it is continued.
    println!("{} {}", status(leader, 0), call!(SYS_wait4, member, 0, WNOHANG));
    call!(SYS_kill, member, SIGCONT);
    println!("{} {}", status(member, 0), call!(SYS_wait4, -1));
}

/// Some calls fail with EINTR after a stop, although no handler has run.
fn calls_after_a_stop() {
    let read = |seconds: u64| {
        let mut ends = [0_i32; 2];
        call!(SYS_socketpair, AF_UNIX, SOCK_STREAM, 0, &raw mut ends);
        call!(SYS_setsockopt, ends[0], SOL_SOCKET, SO_RCVTIMEO, &[seconds, 0] as *const _, 16);
        call!(SYS_read, ends[0], &raw mut ends, 1)
    };
    let mut events = [0_u64; 2];
    let events = &raw mut events;
    // A stop may come before the call, so it is repeated: often where the call should end, and briefly where not.
    let calls: [(&dyn Fn() -> i64, u32); 5] = [
        (&|| call!(SYS_epoll_pwait, call!(SYS_epoll_create1, 0), events, 1, -1, 0, 8), 2000),
        (&|| read(999), 2000),
        (&|| call!(SYS_rt_sigtimedwait, &bit(SIGUSR1) as *const _, 0, 0, 8), 2000),
        (&|| read(0), 3),
        (&|| call!(SYS_poll, 0, 0, 999_000), 3),
    ];
    for (blocks, stops) in calls {
        let id = child(|| _ = call!(SYS_exit_group, -blocks()));
        let ended = (0..stops).find_map(|_| {
            call!(SYS_nanosleep, &[0_u64, 2_000_000] as *const _);
            call!(SYS_kill, id, SIGSTOP);
            let status = status(id, WUNTRACED);
            WIFSTOPPED(status).then(|| call!(SYS_kill, id, SIGCONT)).is_none().then_some(status)
        });
        let kill = || {
            call!(SYS_kill, id, SIGKILL);
            status(id, 0)
        };
        println!("{:x}", ended.unwrap_or_else(kill));
    }
}

fn owned_futexes() {
    for protocol in [PTHREAD_PRIO_NONE, PTHREAD_PRIO_INHERIT] {
        let shared = call!(SYS_mmap, 0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1);
        let mutex = shared as *mut pthread_mutex_t;
        // SAFETY: the mutex is in a new mapping, and is initialized before it is used.
        unsafe {
            let mut attributes = std::mem::zeroed();
            pthread_mutexattr_init(&mut attributes);
            pthread_mutexattr_setpshared(&mut attributes, PTHREAD_PROCESS_SHARED);
            pthread_mutexattr_setrobust(&mut attributes, PTHREAD_MUTEX_ROBUST);
            pthread_mutexattr_setprotocol(&mut attributes, protocol);
            pthread_mutex_init(mutex, &attributes);
            for ending in [SIGCONT, SIGKILL] {
                let owner = child(|| {
                    pthread_mutex_lock(mutex);
                    raise(SIGSTOP);
                    usleep(2000);
                });
                status(owner, WUNTRACED);
                let tried = pthread_mutex_trylock(mutex);
                call!(SYS_kill, owner, ending);
                let (locked, repaired) = (pthread_mutex_lock(mutex), pthread_mutex_consistent(mutex));
                println!("{tried} {locked} {repaired} {} {}", pthread_mutex_unlock(mutex), status(owner, 0));
            }
        }
    }
}

fn semaphores() {
    const UNDO: i16 = 0x1000;
    let set = call!(SYS_semget, IPC_PRIVATE, 2, 0o600);
    let change =
        |number: i16, by: i16, flags: i16| call!(SYS_semop, set, &[number, by, flags] as *const _, 1);
    println!("{} {}", change(0, -1, IPC_NOWAIT as i16), change(2, 1, 0));
    let poster = child(|| {
        change(1, 5, UNDO);
        change(0, 3, 0);
    });
    let taken = change(0, -2, 0);
    status(poster, 0);
    println!("{taken} {} {}", call!(SYS_semctl, set, 0, GETVAL), call!(SYS_semctl, set, 1, GETVAL));
    println!("{} {}", call!(SYS_semctl, set, 0, IPC_RMID), change(0, 1, 0));
}

/// Only for simulations: makes two unsupported calls.
pub fn unsupported() {
    assert_eq!([call!(SYS_ptrace, -1), call!(SYS_msgget)], [-i64::from(ENOSYS); 2]);
}

/// Only for simulations: waits for a thread that waits for ever.
pub fn stuck() {
    let (mut reader, _writer) = std::io::pipe().unwrap();
    let thread = std::thread::Builder::new().name("reader".into()).spawn(move || reader.read(&mut [0]));
    thread.unwrap().join().unwrap().unwrap();
}

/// As many processes and threads at once as a large cluster has: a database with a process for each connection, and JVMs.
fn crowds() {
    let mut ends = [0_i32; 2];
    assert_eq!(call!(SYS_pipe, &raw mut ends), 0);
    let waiting = || {
        let mut byte = 0_u8;
        call!(SYS_close, ends[1]);
        call!(SYS_read, ends[0], &raw mut byte, 1);
    };
    let children: Vec<i64> = (0..300).map(|_| child(waiting)).collect();
    let all = std::sync::Barrier::new(1500);
    let met = AtomicU64::new(0);
    std::thread::scope(|scope| {
        for _ in 0..1500 {
            let meet = || met.fetch_add(1 + u64::from(all.wait().is_leader()), SeqCst);
            std::thread::Builder::new().stack_size(64 << 10).spawn_scoped(scope, meet).unwrap();
        }
    });
    call!(SYS_close, ends[1]);
    let ended = children.iter().filter(|&&id| id > 0 && call!(SYS_wait4, id, 0, 0, 0) == id).count();
    println!("{ended} processes ended, {met:?}");
}
