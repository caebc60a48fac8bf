//! A simulated process that is held with `ptrace` and makes system calls for the harness.

use std::io;
use std::time::Duration;

use nix::sys::ptrace::{self, Options};
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;

use crate::birth::wait;

/// How often a process is let go on so that it reaches its wait.
const TRIES: u32 = 2000;
/// The length of the instruction `syscall`.
const SYSCALL: u64 = 2;

/// A process that is stopped where it waits for its turn.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tracee {
    pub pid: Pid,
    /// The registers with which it begins that wait again. The seccomp filter lets calls from there pass.
    registers: libc::user_regs_struct,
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
            let mut registers = ptrace::getregs(pid)?;
            if [registers.orig_rax, registers.rdi, registers.rsi] == [libc::SYS_futex as u64, flag, 0] {
                (registers.rip, registers.rax) = (registers.rip - SYSCALL, registers.orig_rax);
                registers.orig_rax = u64::MAX;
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
        let (mut all, mut registers) = ([0; 6], self.registers);
        all[..args.len()].copy_from_slice(args);
        registers.rax = number as u64;
        [registers.rdi, registers.rsi, registers.rdx, registers.r10, registers.r8, registers.r9] = all;
        ptrace::setregs(self.pid, registers)?;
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
        match ptrace::getregs(self.pid)?.rax as i64 {
            error @ -4095..0 => Err(io::Error::from_raw_os_error(-error as i32)),
            result => Ok(result as u64),
        }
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
        ptrace::setregs(self.pid, self.registers)?;
        Ok(ptrace::detach(self.pid, None)?)
    }
}

fn unexpected(status: WaitStatus) -> io::Error {
    io::Error::other(format!("a held process did not stop as expected: {status:?}"))
}
