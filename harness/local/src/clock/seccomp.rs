//! Every `exec` of a tree of processes, announced to one supervisor: a seccomp filter whose listener is told
//! of each `execve` and answers whether it may go on. Filters are inherited over `fork` and `exec`, cost
//! ordinary system calls some nanoseconds, and fail closed: without a listener, `execve` fails.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd};

use libc::{c_ulong, pid_t, seccomp_notif, seccomp_notif_resp, sock_filter, sock_fprog};

use super::arch::EXECS;
use super::users::{ANNOUNCED, ignored};

/// The calls that flush a whole file system.
const FLUSHES: [i64; 2] = [libc::SYS_sync, libc::SYS_syncfs];

/// What a filter announces. A signal can interrupt an announced call, so it has only those that are needed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Calls {
    pub execs: bool,
    /// The calls of [`super::users`].
    pub users: bool,
    pub flushes: bool,
}

/// Puts the calling thread, and all it starts from now on, under a filter, and returns the filter's listener.
/// Only for processes with one thread.
pub(super) fn listen_to_execs(calls: Calls) -> io::Result<OwnedFd> {
    match install_best(calls) {
        // Without a capability over its user namespace a process must first give up gaining privileges.
        Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
            // SAFETY: takes no memory.
            if unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) } < 0 {
                return Err(io::Error::last_os_error());
            }
            install_best(calls)
        }
        other => other,
    }
}

/// Whether the kernel can announce system calls to a listener.
pub(super) fn is_available() -> bool {
    let action: u32 = libc::SECCOMP_RET_USER_NOTIF;
    // SAFETY: reads one integer of ours.
    unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_GET_ACTION_AVAIL, 0, &raw const action) == 0 }
}

/// SPEC_ALLOW: programs are slowed by no mitigation that they would not have otherwise.
const FLAGS: c_ulong = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;

fn install_best(calls: Calls) -> io::Result<OwnedFd> {
    // WAIT_KILLABLE (Linux 5.19): an announced `execve` is not announced anew after every signal.
    match install(FLAGS | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, calls) {
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => install(FLAGS, calls),
        other => other,
    }
}

fn install(flags: c_ulong, calls: Calls) -> io::Result<OwnedFd> {
    let mut filter = filter(calls);
    let program = sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    // SAFETY: the kernel copies the program, which lives until after the call.
    let fd =
        unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program) };
    if fd < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: a new descriptor that belongs to nobody else.
    Ok(unsafe { OwnedFd::from_raw_fd(fd as i32) })
}

fn filter(calls: Calls) -> Vec<sock_filter> {
    const LOAD: u16 = (libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16;
    const EQUAL: u16 = (libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K) as u16;
    const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;
    const NUMBER_AT: u32 = 0;
    const ARCHITECTURE_AT: u32 = 4;
    let op = |code, jt, jf, k| sock_filter { code, jt, jf, k };
    let announce = op(RETURN, 0, 0, libc::SECCOMP_RET_USER_NOTIF);
    let succeed = op(RETURN, 0, 0, libc::SECCOMP_RET_ERRNO);
    let mut program = Vec::new();
    for (architecture, numbers) in EXECS {
        let native = architecture == EXECS[0].0;
        let mut numbers: Vec<_> =
            numbers.iter().filter(|_| calls.execs).map(|number| (*number, announce)).collect();
        if calls.users && native {
            numbers.extend(ANNOUNCED.map(|number| (number as u32, announce)));
            numbers.extend(ignored().map(|number| (number as u32, succeed)));
        }
        if calls.flushes && native {
            numbers.extend(FLUSHES.map(|number| (number as u32, announce)));
        }
        // Each number is a comparison and a return, before and after them a load and an allowing return.
        let block = numbers.len() as u8 * 2 + 2;
        program.push(op(LOAD, 0, 0, ARCHITECTURE_AT));
        program.push(op(EQUAL, 0, block, architecture));
        program.push(op(LOAD, 0, 0, NUMBER_AT));
        for (number, action) in numbers {
            program.push(op(EQUAL, 0, 1, number));
            program.push(action);
        }
        program.push(op(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW));
    }
    program.push(op(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW));
    program
}

/// A call that waits for an answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Announced {
    id: u64,
    /// The thread that calls, as numbered in this process's pid namespace; 0 if it has no number there.
    pub pid: pid_t,
    pub number: i64,
    pub arguments: [u64; 3],
}

impl Announced {
    /// Whether it is `sync` or `syncfs`, whose numbers are not those of an `execve` in any table.
    pub fn flushes(&self) -> bool {
        FLUSHES.contains(&self.number)
    }

    /// Whether it is a call about users. No number of those is that of an `execve` in any table.
    pub fn changes_user(&self) -> bool {
        ANNOUNCED.contains(&self.number)
    }
}

/// What becomes of an announced call.
#[derive(Clone, Copy, Debug)]
pub(super) enum Reply {
    Continue,
    /// It returns 0 without being made.
    Succeed,
    Fail(i32),
}

/// Waits for the next announcement; `None` when nobody is left under the filter.
pub(super) fn next(listener: BorrowedFd<'_>) -> io::Result<Option<Announced>> {
    loop {
        let mut poll = libc::pollfd { fd: listener.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: one entry, which lives until after the call.
        if unsafe { libc::poll(&mut poll, 1, -1) } < 0 {
            let error = io::Error::last_os_error();
            if error.kind() == io::ErrorKind::Interrupted {
                continue;
            }
            return Err(error);
        }
        if poll.revents & libc::POLLIN == 0 {
            return Ok(None);
        }
        match receive(listener) {
            // The caller was killed, or interrupted by a signal, before it could be read.
            Err(error) if matches!(error.raw_os_error(), Some(libc::ENOENT | libc::EINTR)) => {}
            Err(error) => return Err(error),
            Ok(announced) => return Ok(Some(announced)),
        }
    }
}

fn receive(listener: BorrowedFd<'_>) -> io::Result<Announced> {
    // SAFETY: a struct of integers, for which zeros are valid; the kernel insists on zeros.
    let mut notification: seccomp_notif = unsafe { MaybeUninit::zeroed().assume_init() };
    // SAFETY: the request fills one `seccomp_notif`.
    let done =
        unsafe { libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV as _, &mut notification) };
    if done < 0 {
        return Err(io::Error::last_os_error());
    }
    let ([a, b, c, ..], number) = (notification.data.args, notification.data.nr.into());
    Ok(Announced { id: notification.id, pid: notification.pid as pid_t, number, arguments: [a, b, c] })
}

/// Answers an announced call. That the caller is gone is no error.
pub(super) fn answer(listener: BorrowedFd<'_>, announced: Announced, reply: Reply) -> io::Result<()> {
    let (flags, error) = match reply {
        Reply::Continue => (libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32, 0),
        Reply::Succeed => (0, 0),
        Reply::Fail(error) => (0, -error),
    };
    let mut response = seccomp_notif_resp { id: announced.id, val: 0, error, flags };
    // SAFETY: the request reads one `seccomp_notif_resp`.
    let done =
        unsafe { libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND as _, &mut response) };
    let error = io::Error::last_os_error();
    if done < 0 && error.raw_os_error() != Some(libc::ENOENT) { Err(error) } else { Ok(()) }
}
