//! The process beside a program that patches what the program's tree executes, and passes its `sync` on to a faulty disk.
//!
//! It is not the program's parent, so process ids, exit statuses, signals and stops are exactly as without it;
//! it holds a process by ptrace only from the moment an `execve` is announced until its result is patched,
//! some hundred microseconds. It ends when nobody is left in the tree. If it is killed earlier, running
//! programs keep their clock and no further `execve` succeeds.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use libc::pid_t;

use super::inject::{Refused, failed, give_clock};
use super::page::MappedPage;
use super::seccomp::{self, Announced, Reply};
use super::tracee::{Stop, Tracee, wait};
use super::users::{Ids, Users, become_user};

/// A supervisor's state. `report` is closed when the first program starts, or receives the reason why it was
/// refused.
#[derive(Debug)]
pub(super) struct Supervisor {
    pub listener: OwnedFd,
    pub page: Option<MappedPage>,
    pub users: Users,
    /// Where the node's faulty disk is mounted.
    pub disk: Option<PathBuf>,
    pub report: Option<File>,
}

/// How an announced `execve` went.
enum Outcome {
    Patched,
    /// It failed, or is started again because of a signal; either way nothing new runs.
    NotExecuted,
    Gone,
}

impl Supervisor {
    /// Serves until the tree is gone.
    pub fn run(mut self) -> io::Result<()> {
        while let Some(announced) = seccomp::next(self.listener.as_fd())? {
            self.serve(announced)?;
        }
        Ok(())
    }

    fn serve(&mut self, announced: Announced) -> io::Result<()> {
        if announced.changes_user() {
            return seccomp::answer(self.listener.as_fd(), announced, self.users.change(announced));
        }
        if let Some(disk) = self.disk.as_ref().filter(|_| announced.flushes()) {
            let reply = match crate::faultfs::flush_disk(disk) {
                // `sync` reports no error, and would wait for all disks of the machine.
                _ if announced.number == libc::SYS_sync => Reply::Succeed,
                Ok(()) => Reply::Continue,
                Err(error) => Reply::Fail(error.raw_os_error().unwrap_or(libc::EIO)),
            };
            return seccomp::answer(self.listener.as_fd(), announced, reply);
        }
        let ids = self.users.after_exec(announced.pid);
        if self.page.is_none() && ids.is_none() {
            self.report = None;
            return seccomp::answer(self.listener.as_fd(), announced, Reply::Continue);
        }
        let tracee = match Tracee::seize(announced.pid) {
            Ok(tracee) => tracee,
            Err(error) => {
                // It may be gone already; if not, it must not run without its clock.
                seccomp::answer(self.listener.as_fd(), announced, Reply::Fail(libc::EPERM))?;
                if error.raw_os_error() != Some(libc::ESRCH) {
                    self.refuse(announced.pid, &format!("ptrace cannot attach to it: {error}"));
                }
                return Ok(());
            }
        };
        let mut execution = Execution { tracee, executed: false };
        match execution.run(self.listener.as_fd(), announced, self.page.as_ref(), ids) {
            Ok(Outcome::Patched) => self.report = None,
            Ok(Outcome::NotExecuted | Outcome::Gone) | Err(Refused::Gone) => {}
            Err(refused) => {
                if !refused.is_end() {
                    self.refuse(execution.tracee.0, &refused.to_string());
                }
                kill(execution.tracee);
            }
        }
        Ok(())
    }

    /// Counts a refusal and writes the reason to the launcher, if it still waits, and to the program's standard
    /// error.
    fn refuse(&mut self, pid: pid_t, why: &str) {
        if let Some(page) = &self.page {
            page.get().refused.0.fetch_add(1, Ordering::Relaxed);
        }
        let what = if self.page.is_some() { "the clock of its node" } else { "its user" };
        let text = format!("squall: cannot give this program {what}: {why}\n");
        if let Some(mut report) = self.report.take() {
            report.write_all(text.as_bytes()).ok();
        }
        let standard_error = OpenOptions::new().append(true).open(format!("/proc/{pid}/fd/2"));
        if let Ok(mut standard_error) = standard_error {
            standard_error.write_all(text.as_bytes()).ok();
        }
    }
}

/// An announced `execve` on its way.
struct Execution {
    /// The thread that calls `execve`. On success it takes the id of its thread group's leader.
    tracee: Tracee,
    executed: bool,
}

impl Execution {
    /// Lets the `execve` happen and patches the program that comes of it.
    fn run(
        &mut self,
        listener: BorrowedFd<'_>,
        announced: Announced,
        page: Option<&MappedPage>,
        ids: Option<Ids>,
    ) -> Result<Outcome, Refused> {
        seccomp::answer(listener, announced, Reply::Continue).map_err(failed("letting it execute"))?;
        // The thread stops after a failed `execve`, or inside a successful one. If its id has already changed, it
        // stops without this interrupt.
        self.tracee.interrupt().ok();
        loop {
            let (tracee, stop) = wait().map_err(failed("waiting for it"))?;
            self.tracee = tracee;
            match stop {
                Stop::Gone => return Ok(Outcome::Gone),
                Stop::Exec => {
                    self.executed = true;
                    self.resume(0)?;
                }
                Stop::Syscall if self.executed => {
                    ids.map_or(Ok(()), |ids| become_user(tracee, ids))?;
                    if let Some(page) = page {
                        give_clock(tracee, page.fd())?;
                        // Count before detaching, so that a running program is always counted.
                        page.get().patched.0.fetch_add(1, Ordering::Relaxed);
                    }
                    tracee.detach().map_err(failed("detaching from it"))?;
                    return Ok(Outcome::Patched);
                }
                Stop::Interrupted if !self.executed => {
                    tracee.detach().map_err(failed("detaching from it"))?;
                    return Ok(Outcome::NotExecuted);
                }
                Stop::Signal(signal) => self.resume(signal)?,
                Stop::Syscall | Stop::Interrupted | Stop::Other => self.resume(0)?,
            }
        }
    }

    fn resume(&self, signal: i32) -> Result<(), Refused> {
        let resumed = match self.executed {
            true => self.tracee.resume_to_syscall(signal),
            false => self.tracee.resume(signal),
        };
        resumed.map_err(failed("resuming it"))
    }
}

/// Kills a tracee and waits for it. Its parent cannot reap it before that.
fn kill(tracee: Tracee) {
    // SAFETY: takes no memory. The process is held by ptrace, so its number cannot be another's.
    unsafe { libc::kill(tracee.0, libc::SIGKILL) };
    while !matches!(wait(), Ok((_, Stop::Gone)) | Err(_)) {}
}
