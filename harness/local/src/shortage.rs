//! Faults on the single processes of a node. The harness owns the nodes' user namespace, so it reaches them by their ids here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use squall_cluster::processes::{ChildCrash, ChildFailure, Processes, SMALL, backoff_in};
use squall_cluster::{Error, Exit};

use crate::node::ProcessTable;
use crate::usage::stat;

const PARENT: usize = 1;
const SESSION: usize = 3;

#[derive(Debug)]
pub(crate) struct Shortage {
    /// For each limited process, its soft limit on descriptors now and before.
    limits: Mutex<BTreeMap<i32, (u64, u64)>>,
    table: Arc<ProcessTable>,
    /// A container's orphans stay below its process 1.
    is_container: bool,
}

/// The numbers among the names in a folder of `/proc`. There are none if its process is gone.
fn numbers(folder: &str) -> impl Iterator<Item = i32> + use<> {
    std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok())
}

fn is_foreign(pid: &i32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/comm"))
        .is_ok_and(|it| !crate::children::is_own_name(it.trim_end()))
}

/// The programs, followed by their living descendants.
fn family(programs: &[u32]) -> Vec<i32> {
    let parent = |pid| match &stat(pid)[..] {
        [state, parent, ..] if state != "Z" => Some((pid, parent.parse::<i32>().ok()?)),
        _ => None,
    };
    let parents = Vec::from_iter(numbers("/proc").filter_map(parent));
    let (mut all, mut at) =
        (Vec::from_iter(programs.iter().map(|pid| *pid as i32).filter(|pid| *pid > 1)), 0);
    while let Some(&next) = all.get(at) {
        all.extend(
            parents.iter().filter(|(_, parent)| *parent == next).map(|(pid, _)| *pid).filter(is_foreign),
        );
        at += 1;
    }
    all
}

/// The id of a living process, below the time of its start. Linux may give the id alone to a process that is not a node's.
fn identity(pid: i32) -> Option<u64> {
    const START_TIME: usize = 19;
    let fields = stat(pid);
    let started: u64 = fields.get(START_TIME).filter(|_| fields[0] != "Z")?.parse().ok()?;
    Some(started << 32 | pid as u64)
}

/// Replaces the soft limit of a process, and returns it as it is now and as it was. `None` if the process is gone.
fn change_limit(pid: i32, change: impl FnOnce(u64) -> u64) -> Result<Option<(u64, u64)>, Error> {
    let mut old = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: writes one structure of ours.
    let read = Errno::result(unsafe { libc::prlimit(pid, libc::RLIMIT_NOFILE, std::ptr::null(), &mut old) });
    let new = libc::rlimit { rlim_cur: change(old.rlim_cur).min(old.rlim_max), ..old };
    match read.and_then(|_| {
        // SAFETY: reads one structure of ours.
        Errno::result(unsafe { libc::prlimit(pid, libc::RLIMIT_NOFILE, &new, std::ptr::null_mut()) })
    }) {
        Ok(_) => Ok(Some((new.rlim_cur, old.rlim_cur))),
        Err(Errno::ESRCH) => Ok(None),
        Err(error) => Err(Error::io("limiting descriptors", error.into())),
    }
}

fn open_below(pid: i32, limit: u64) -> u64 {
    numbers(&format!("/proc/{pid}/fd")).filter(|it| (*it as u64) < limit).count() as u64
}

/// Whether a connection waits in the queue of one of the process's listeners.
fn has_waiting_caller(pid: i32) -> bool {
    let is_own = |inode: &str| {
        let mut links = numbers(&format!("/proc/{pid}/fd"))
            .flat_map(|it| std::fs::read_link(format!("/proc/{pid}/fd/{it}")));
        links.any(|link| link.as_os_str() == &*format!("socket:[{inode}]"))
    };
    tcp_sockets(pid).lines().any(|line| match Vec::from_iter(line.split_whitespace())[..] {
        [_, _, _, "0A", queues, _, _, _, _, inode, ..] => !queues.ends_with(":00000000") && is_own(inode),
        _ => false,
    })
}

/// The tables of the TCP sockets in a process's network namespace.
fn tcp_sockets(pid: i32) -> String {
    ["tcp", "tcp6"]
        .map(|it| std::fs::read_to_string(format!("/proc/{pid}/net/{it}")).unwrap_or_default())
        .concat()
}

fn is_large(pid: i32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let kilobytes =
        |line: &str| line.strip_prefix("RssAnon:")?.split_whitespace().next()?.parse::<u64>().ok();
    status.lines().find_map(kilobytes).is_some_and(|it| it * 1024 > SMALL)
}

/// The signal, if a crash has caused a failure. Linux does not say who has sent it, and masters send SIGABRT to workers that hang.
fn crash(failure: &ChildFailure) -> Option<i32> {
    let signals = [libc::SIGILL, libc::SIGBUS, libc::SIGFPE, libc::SIGSEGV];
    signals.into_iter().find(|it| failure.exit == Exit::Signal(*it))
}

impl Shortage {
    pub fn new(table: Arc<ProcessTable>, is_container: bool) -> Self {
        Shortage { limits: Mutex::default(), table, is_container }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<i32, (u64, u64)>> {
        self.limits.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Processes for Shortage {
    fn kill_child(&self, programs: &[u32], choice: u64) -> Result<Option<String>, Error> {
        let mut children = family(programs);
        let has_large = children.iter().any(|pid| is_large(*pid));
        children.retain(|pid| !programs.contains(&(*pid as u32)) && is_large(*pid) == has_large);
        Ok(children.get(choice as usize % children.len().max(1)).and_then(|pid| {
            let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).ok()?;
            kill(Pid::from_raw(*pid), Signal::SIGKILL).ok().map(|()| name.trim_end().to_owned())
        }))
    }

    fn descendants(&self, program: u32) -> Result<Vec<u64>, Error> {
        let (program, running) = (program as i32, self.table.running());
        let field = |fields: &[String], place: usize| fields.get(place).and_then(|it| it.parse::<i32>().ok());
        // Nothing tells which program has left a daemon behind, so it counts only for one that is alone.
        let is_alone = running.iter().all(|(pid, is_program)| *pid == program || !is_program);
        let init = field(&stat(program), PARENT)
            .filter(|_| is_alone && !self.is_container && running.contains_key(&program));
        // An older one is left from a set-up.
        let born = identity(program);
        let is_own = |pid: &i32| {
            let fields = stat(*pid);
            let Some(session) = field(&fields, SESSION) else { return false };
            let is_daemon =
                init.is_some() && field(&fields, PARENT) == init && !running.contains_key(&session);
            (session == program || is_daemon && identity(*pid) > born) && is_foreign(pid)
        };
        let roots = Vec::from_iter(numbers("/proc").filter(is_own).chain([program]).map(|pid| pid as u32));
        let all = BTreeSet::from_iter(family(&roots));
        Ok(all.into_iter().filter(|pid| *pid != program).filter_map(identity).collect())
    }

    fn take_crashes(&self) -> Result<Vec<ChildCrash>, Error> {
        let all = self.table.take_failures(|it| crash(it).is_some()).into_iter();
        Ok(all.filter_map(|it| Some(ChildCrash { signal: crash(&it)?, name: it.name, at: it.at })).collect())
    }

    fn take_failures(&self) -> Result<Vec<ChildFailure>, Error> {
        Ok(self.table.take_failures(|it| crash(it).is_none()))
    }

    fn why_ends_are_unseen(&self) -> Option<String> {
        self.table.why_ends_are_unseen()
    }

    fn is_alive(&self, process: u64) -> Result<bool, Error> {
        Ok(identity(process as i32) == Some(process))
    }

    fn backoff(&self, programs: &[u32]) -> Result<Duration, Error> {
        Ok(programs.first().map(|pid| backoff_in(&tcp_sockets(*pid as i32))).unwrap_or_default())
    }

    fn limit_descriptors(&self, programs: &[u32], room: u32) -> Result<(), Error> {
        for pid in family(programs) {
            // Below the number of open descriptors, `poll` would fail as it never does in a real shortage.
            let open = open_below(pid, u64::MAX);
            if open > 0
                && let Some((now, before)) = change_limit(pid, |old| old.min(open + u64::from(room)))?
            {
                self.lock().entry(pid).or_insert((now, before)).0 = now;
            }
        }
        Ok(())
    }

    fn lacks_descriptors(&self, room: u32) -> Result<bool, Error> {
        // Without room, even the table of an idle process is full.
        let wants_more = |pid| room > 0 || has_waiting_caller(pid);
        Ok(self.lock().iter().any(|(pid, (limit, _))| open_below(*pid, *limit) == *limit && wants_more(*pid)))
    }

    fn free_descriptors(&self, programs: &[u32]) -> Result<(), Error> {
        let limited = std::mem::take(&mut *self.lock());
        // Children inherit a limit, also those that are born during the first round.
        for pid in [(); 2].into_iter().flat_map(|()| family(programs)) {
            let mut candidates = limited.get(&pid).into_iter().chain(limited.values());
            change_limit(pid, |own| {
                candidates.find(|(now, _)| *now == own).map_or(own, |(_, before)| *before)
            })?;
        }
        Ok(())
    }
}
