//! A simulated process that is held with `ptrace` and makes system calls for the harness.

use std::io;
use std::time::Duration;

use nix::sys::ptrace::{self, Options};
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use squall_arch::{Registers, SYSCALL};

use crate::birth::wait;

/// How often a process is let go on so that it reaches its wait.
const TRIES: u32 = 2000;

/// A process that is stopped where it waits for its turn.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tracee {
    pub pid: Pid,
    /// The registers with which it begins that wait again. The seccomp filter lets calls from there pass.
    registers: Registers,
}

impl Tracee {
    /// Stops a process once it waits for the futex at `flag`.
    pub fn seize(pid: Pid, flag: u64) -> io::Result<Tracee> {
        let options =
            Options::PTRACE_O_TRACEFORK | Options::PTRACE_O_TRACESYSGOOD | Options::PTRACE_O_EXITKILL;
        ptrace::seize(pid, options)?;
        for tries in 1.. {
            ptrace::interrupt(pid)?;
            match wait(pid)? {
                WaitStatus::PtraceEvent(..) => {}
                WaitStatus::Stopped(_, signal) => {
                    ptrace::cont(pid, signal)?;
                    continue;
                }
                other => return Err(unexpected(other)),
            }
            let (registers, call) = Registers::of(pid.as_raw())?.interrupted_call();
            let is_at_call = || {
                ptrace::read(pid, registers.pc() as _)
                    .is_ok_and(|code| code.to_le_bytes().starts_with(SYSCALL))
            };
            if call == [libc::SYS_futex as u64, flag, 0] && is_at_call() {
                return Ok(Tracee { pid, registers });
            }
            if tries >= TRIES {
                break;
            }
            ptrace::cont(pid, None)?;
            std::thread::sleep(Duration::from_micros(500));
        }
        ptrace::detach(pid, None)?;
        Err(io::Error::other(format!("process {pid} does not wait for its turn")))
    }

    /// Makes a system call in the process. A single step would reset a blocked SIGTRAP handler, so this stops at the
    /// call's entry and exit instead.
    pub fn call(&self, number: i64, args: &[u64]) -> io::Result<u64> {
        let mut all = [0; 6];
        all[..args.len()].copy_from_slice(args);
        self.registers.calling(number, all).store(self.pid.as_raw())?;
        let mut stops = 0;
        while stops < 2 {
            // A signal can only be a late request of the harness to preempt the process, which no longer computes.
            ptrace::syscall(self.pid, None)?;
            match wait(self.pid)? {
                WaitStatus::PtraceSyscall(_) => stops += 1,
                WaitStatus::PtraceEvent(..) | WaitStatus::Stopped(_, nix::sys::signal::Signal::SIGURG) => {}
                other => return Err(unexpected(other)),
            }
        }
        Registers::of(self.pid.as_raw())?.result()
    }

    /// A stopped copy of the process, which is a child of the harness too.
    pub fn fork(&self) -> io::Result<Tracee> {
        let pid =
            Pid::from_raw(self.call(libc::SYS_clone, &[(libc::CLONE_PARENT | libc::SIGCHLD) as u64])? as i32);
        wait(pid)?;
        Ok(Tracee { pid, registers: self.registers })
    }

    /// Lets the process wait for its turn again.
    pub fn release(&self) -> io::Result<()> {
        self.registers.store(self.pid.as_raw())?;
        Ok(ptrace::detach(self.pid, None)?)
    }
}

fn unexpected(status: WaitStatus) -> io::Error {
    io::Error::other(format!("a held process did not stop as expected: {status:?}"))
}
