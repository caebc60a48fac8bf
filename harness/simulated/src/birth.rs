//! How a program comes into a simulation: it is held before its first instruction, the shim and the shared memory are mapped
//! into it, and it begins in the shim. Nothing is traced after that.

mod addresses;
mod enter;

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, FromRawFd as _};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::personality::{self, Persona};
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::Pid;
use squall_kernel::{DESCRIPTORS, RESERVED, STACK_LIMIT};

use crate::fence::{Fence, confine};
use crate::memory::State;
pub(crate) use addresses::{Placement, cannot_be_fixed};
use enter::{enter, stopped};

/// Files that every program inherits, under the numbers of [`RESERVED`]: shim, state, `/dev/null`, the run's folder, and the
/// two ends of the socket pair through which the simulated kernel passes real files between processes.
#[derive(Debug)]
pub(crate) struct Inherited {
    files: [File; 6],
    fence: Fence,
    pub placement: Placement,
}

impl Inherited {
    /// Keeps copies of them above the numbers that they will have in programs, so that none takes the place of another.
    pub fn new(files: [&File; 4], fence: Fence, placement: Placement) -> io::Result<Inherited> {
        let [shim, state, null, folder] = files.map(AsFd::as_fd);
        let (sender, receiver) = UnixDatagram::pair()?;
        let files = [shim, state, null, folder, sender.as_fd(), receiver.as_fd()];
        let [shim, state, null, folder, sender, receiver] = files.map(|file| -> io::Result<File> {
            let copy = fcntl(file, FcntlArg::F_DUPFD_CLOEXEC(*RESERVED.end() as i32 + 1))?;
            // SAFETY: a new descriptor that nobody else knows.
            Ok(unsafe { File::from_raw_fd(copy) })
        });
        Ok(Inherited { files: [shim?, state?, null?, folder?, sender?, receiver?], fence, placement })
    }

    /// The sending and the receiving end of the socket pair.
    pub fn depot(&self) -> [&File; 2] {
        [&self.files[4], &self.files[5]]
    }

    /// Starts a program, held before its first instruction.
    fn start(&self, command: &mut Command) -> io::Result<Pid> {
        let files = self.files.each_ref().map(AsRawFd::as_raw_fd);
        let (fence, placement) = (self.fence.descriptor(), self.placement);
        let before = move || {
            if placement == Placement::ByLinux {
                personality::set(Persona::ADDR_NO_RANDOMIZE)?;
            }
            fix_limits()?;
            confine(fence)?;
            // SAFETY: plain system calls on descriptors of this new process.
            unsafe {
                libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
                libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_CLOEXEC);
                for (number, file) in (*RESERVED.start() as i32..).zip(files) {
                    if libc::dup2(file, number) < 0 {
                        return Err(io::Error::last_os_error());
                    }
                }
            }
            Ok(ptrace::traceme()?)
        };
        // SAFETY: it allocates nothing and takes no lock.
        let child = unsafe { command.pre_exec(before) }.spawn().map_err(with_likely_cause)?;
        Ok(Pid::from_raw(child.id() as i32))
    }

    /// Starts a program whose first thread has this place. `random` is what the C library takes its secrets from.
    pub fn bear(
        &self,
        command: &mut Command,
        thread: usize,
        state: &mut State,
        random: [u64; 2],
    ) -> io::Result<Pid> {
        let child = self.start(command)?;
        match stopped(child).and_then(|()| enter(child, thread, state, random, self.placement)) {
            Ok(()) => Ok(child),
            Err(e) => {
                end(&[child]);
                Err(e)
            }
        }
    }
}

/// A child can report only the number of its error, and a refused `execve` has another one.
fn with_likely_cause(error: io::Error) -> io::Error {
    match error.raw_os_error() {
        Some(libc::EPERM) => io::Error::other(format!(
            "{error}; a simulation needs `ptrace`, which a seccomp profile, kernel.yama.ptrace_scope or a debugger may forbid"
        )),
        _ => error,
    }
}

/// Sets the real limits that would otherwise change a run: the stack's decides where Linux maps memory.
fn fix_limits() -> io::Result<()> {
    let wanted = [
        (libc::RLIMIT_STACK, STACK_LIMIT),
        (libc::RLIMIT_NOFILE, DESCRIPTORS as u64),
        (libc::RLIMIT_CORE, 0),
    ];
    for (resource, soft) in wanted {
        let mut old = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
        // SAFETY: each call gets a valid `rlimit`.
        let failed = unsafe {
            libc::getrlimit(resource, &mut old);
            let set =
                |rlim_cur, rlim_max| libc::setrlimit(resource, &libc::rlimit { rlim_cur, rlim_max }) == 0;
            // Root may raise a hard limit; others get as much as it allows.
            !set(soft, old.rlim_max.max(soft)) && !set(old.rlim_max, old.rlim_max)
        };
        if failed {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}

/// A program is about to become another one by `execve`, as its first thread's place and `random` want it; see `bear`. False: there
/// is no such program, and the old one goes on.
pub(crate) fn exec(
    child: Pid,
    thread: usize,
    state: &mut State,
    random: [u64; 2],
    placement: Placement,
) -> io::Result<bool> {
    match wait(child)? {
        WaitStatus::Stopped(_, Signal::SIGTRAP) => {
            enter(child, thread, state, random, placement).map(|()| true)
        }
        WaitStatus::Stopped(_, Signal::SIGSTOP) => {
            ptrace::detach(child, None)?;
            Ok(false)
        }
        other => Err(io::Error::other(format!("the program exited unexpectedly: {other:?}"))),
    }
}

/// Waits for a program to stop or to end, whatever signals come meanwhile.
pub(crate) fn wait(child: Pid) -> io::Result<WaitStatus> {
    loop {
        match waitpid(child, None) {
            Err(nix::errno::Errno::EINTR) => {}
            other => return Ok(other?),
        }
    }
}

/// Ends programs, and waits until they are gone.
pub(crate) fn end(programs: &[Pid]) {
    for program in programs {
        // It may have ended.
        let _ = kill(*program, Signal::SIGKILL);
    }
    for program in programs {
        let _ = wait(*program);
    }
}
