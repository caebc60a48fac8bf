//! Changes of user in a container, although the node has only one real user.
//!
//! Entrypoints start as root, `chown` their data and then become another user with `gosu`, `setpriv` or `su`. Here `chown`
//! and `setgroups` succeed without effect, and calls such as `setuid` are only remembered. At the process's next `execve`
//! it moves into a user namespace whose only user has the remembered number. From then on it sees itself as that user,
//! and as the owner of every file.
//!
//! The clock's supervisor does this, because a process can have only one seccomp listener.

use std::collections::HashMap;
use std::fs;
use std::io;

use libc::pid_t;

use super::inject::{Calls, Refused, failed};
use super::seccomp::{Announced, Reply};
use super::tracee::Tracee;

/// The calls that the supervisor hears of.
pub(super) const ANNOUNCED: [i64; 6] = [
    libc::SYS_setuid,
    libc::SYS_setreuid,
    libc::SYS_setresuid,
    libc::SYS_setgid,
    libc::SYS_setregid,
    libc::SYS_setresgid,
];
/// An argument that leaves an id as it is.
const KEEP: u32 = u32::MAX;
/// With more entries, those of processes that have ended are removed.
const REMEMBERED: usize = 1024;

/// The calls that succeed without effect.
pub(super) fn ignored() -> impl Iterator<Item = i64> {
    super::arch::CHOWNS.iter().copied().chain([libc::SYS_setgroups])
}

/// A process id and a start time, which together are never reused.
type Process = (pid_t, u64);

/// The ids that a process has asked for.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Ids {
    user: u32,
    group: u32,
    /// Whether it has given up root for good.
    is_final: bool,
}

/// The processes that have changed their ids since their last `execve`.
#[derive(Debug, Default)]
pub(super) struct Users(HashMap<Process, Ids>);

impl Users {
    /// Answers one of the [`ANNOUNCED`] calls.
    pub fn change(&mut self, call: Announced) -> Reply {
        let Some(process) = process_of(call.pid).filter(|_| is_in_our_namespace(call.pid)) else {
            return Reply::Continue;
        };
        if self.0.len() > REMEMBERED {
            self.0.retain(|process, _| process_of(process.0) == Some(*process));
        }
        let [a, b, c] = call.arguments.map(|id| id as u32);
        let given = match call.number {
            libc::SYS_setuid | libc::SYS_setgid => [a; 3],
            libc::SYS_setreuid | libc::SYS_setregid => [a, b, if a == KEEP { KEEP } else { b }],
            _ => [a, b, c],
        };
        let (ids, effective) = (self.0.entry(process).or_default(), given[1]);
        if !matches!(call.number, libc::SYS_setuid | libc::SYS_setreuid | libc::SYS_setresuid) {
            ids.group = if effective == KEEP { ids.group } else { effective };
        } else if ids.is_final && given.iter().any(|id| ![KEEP, ids.user].contains(id)) {
            // Servers check that they cannot become root again.
            return Reply::Fail(libc::EPERM);
        } else if effective != KEEP {
            ids.user = effective;
            ids.is_final |= effective != 0 && given == [effective; 3];
        }
        Reply::Succeed
    }

    /// The ids that the program gets which this thread is about to execute, unless they are root's.
    pub fn after_exec(&self, thread: pid_t) -> Option<Ids> {
        if self.0.is_empty() || !is_in_our_namespace(thread) {
            return None;
        }
        self.0.get(&process_of(thread)?).copied().filter(|ids| (ids.user, ids.group) != (0, 0))
    }
}

/// Gives these ids to a program that stands at the end of a successful `execve`.
pub(super) fn become_user(tracee: Tracee, ids: Ids) -> Result<(), Refused> {
    let mut calls = Calls::new(tracee)?;
    calls.call("making a user namespace", libc::SYS_unshare, [libc::CLONE_NEWUSER as u64, 0, 0, 0, 0, 0])?;
    for (file, id) in [("uid_map", ids.user), ("gid_map", ids.group)] {
        let written = fs::write(format!("/proc/{}/{file}", tracee.0), format!("{id} 0 1"));
        written.map_err(failed("mapping its user"))?;
    }
    if ids.user != 0 {
        drop_capabilities(&mut calls, tracee)?;
    }
    calls.finish()
}

/// Whoever makes a user namespace has all capabilities there. Its children lose them at their `execve`, and could then
/// not open its descriptors, as in `/proc/1/fd/1`.
fn drop_capabilities(calls: &mut Calls, tracee: Tracee) -> Result<(), Refused> {
    const PAGE: u64 = 4096;
    let what = "dropping its capabilities";
    let (access, kind) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    let page = calls.call(what, libc::SYS_mmap, [0, PAGE, access as u64, kind as u64, u64::MAX, 0])?;
    // The header is followed by empty sets.
    tracee.write(page, &crate::sys::CAPABILITY_VERSION.to_le_bytes()).map_err(failed(what))?;
    calls.call(what, libc::SYS_capset, [page, page + 8, 0, 0, 0, 0])?;
    calls.call(what, libc::SYS_munmap, [page, PAGE, 0, 0, 0, 0]).map(drop)
}

/// Asks for the ids of the program that this process is about to execute. It must be under the filter already.
pub(super) fn ask_for([user, group]: [u32; 2]) -> io::Result<()> {
    nix::unistd::setgid(group.into())?;
    Ok(nix::unistd::setuid(user.into())?)
}

fn is_in_our_namespace(thread: pid_t) -> bool {
    let namespace = |of: &str| fs::read_link(format!("/proc/{of}/ns/user")).ok();
    namespace(&thread.to_string()) == namespace("self")
}

fn process_of(thread: pid_t) -> Option<Process> {
    /// The place of the start time among the fields after the name.
    const START_TIME: usize = 19;
    let text = |path: String| Some(String::from_utf8_lossy(&fs::read(path).ok()?).into_owned());
    let status = text(format!("/proc/{thread}/status"))?;
    let id: pid_t = status.lines().find_map(|line| line.strip_prefix("Tgid:"))?.trim().parse().ok()?;
    let stat = text(format!("/proc/{id}/stat"))?;
    Some((id, stat.rsplit_once(')')?.1.split_whitespace().nth(START_TIME)?.parse().ok()?))
}
