//! Lets a node's init see how the processes below its programs end. Linux tells that only to a parent, so the init looks into `/proc`, and
//! keeps a descriptor of each process. It misses one that is born and reaped between two looks. Before Linux 6.15 it sees only those that
//! are still zombies at a look, such as orphans.

use std::collections::{BTreeMap, HashMap};
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use serde::{Deserialize, Serialize};
use squall_cluster::processes::{ChildFailure, ChildKind, exit_of};

use crate::usage::{processes, stat};

/// The pause between looks: for a while after a program's start, when its workers begin, and later.
const EAGER_PAUSE: Duration = Duration::from_millis(3);
const EAGER_FOR: Duration = Duration::from_millis(300);
const PAUSE: Duration = Duration::from_millis(25);
/// The age at which a process counts as a worker, and the time within which a parent that cares has waited for it.
const WORKER_AGE: Duration = Duration::from_secs(1);
const HEARD_WITHIN: Duration = Duration::from_millis(200);
/// Each costs a descriptor, of which the init may have only 1,024.
const WATCHED_MAX: usize = 512;
/// The signals that ask a process to end.
const ASKED: [i32; 4] = [libc::SIGHUP, libc::SIGINT, libc::SIGQUIT, libc::SIGTERM];
/// Places among the fields of [`stat`].
const PARENT: usize = 1;
const SESSION: usize = 3;
const FLAGS: usize = 6;
const IGNORED: usize = 30;
const EXIT_STATUS: usize = 49;

/// A process that has failed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Failure {
    name: String,
    /// As `wait` gives it.
    status: i32,
    ago: Duration,
    kind: ChildKind,
    /// That of its program, if it is known.
    pub token: Option<u64>,
    program_age: Duration,
}

impl Failure {
    /// `program` is the process id for its token.
    pub fn of_program(self, program: u32) -> ChildFailure {
        let Failure { name, status, ago, kind, program_age, .. } = self;
        ChildFailure {
            name,
            exit: exit_of(status),
            at: Instant::now() - ago,
            kind,
            program,
            program_age,
            count: 1,
        }
    }
}

/// A program or a command that the init has started.
#[derive(Clone, Copy)]
pub(crate) struct Root {
    pub token: u64,
    pub is_program: bool,
    pub started: Instant,
}

/// What the init has started itself.
pub(crate) struct Roots<'a> {
    /// By process id.
    pub started: &'a HashMap<i32, Root>,
    /// The init of a container, which adopts its orphans.
    pub inner_init: Option<i32>,
}

struct Child {
    handle: OwnedFd,
    root: Option<Root>,
    name: String,
    parent: i32,
    seen: Instant,
    ended: Option<(Instant, Option<i32>)>,
    is_unattended: bool,
    has_executed: bool,
}

#[derive(Default)]
pub(crate) struct Children {
    /// The processes of the last look. `None` for one that is not below a program, or is reported.
    all: BTreeMap<i32, Option<Child>>,
    last_start: Option<Instant>,
    last_look: Option<Instant>,
    /// Why a process could not be watched, and whether such a reason was taken.
    gap: Option<String>,
    is_gap_told: bool,
}

impl Children {
    pub fn note_start(&mut self) {
        self.last_start = Some(Instant::now());
    }

    /// The time until the next look; `None` before the first program.
    pub fn pause(&self) -> Option<Duration> {
        let pause = if self.last_start?.elapsed() < EAGER_FOR { EAGER_PAUSE } else { PAUSE };
        Some(self.last_look.map_or(Duration::ZERO, |at| pause.saturating_sub(at.elapsed())))
    }

    /// Why a process could not be watched. Only the first reason is given.
    pub fn take_first_gap(&mut self) -> Option<String> {
        self.gap.take().filter(|_| !std::mem::replace(&mut self.is_gap_told, true))
    }

    /// Returns the failures since the last look.
    pub fn look(&mut self, roots: &Roots<'_>) -> Vec<Failure> {
        self.last_look = Some(Instant::now());
        let Ok(present) = processes() else {
            self.gap = Some("the node's `/proc` cannot be read".into());
            return Vec::new();
        };
        let mut room = WATCHED_MAX.saturating_sub(self.all.values().flatten().count());
        for pid in &present {
            if self.all.contains_key(pid) {
                continue;
            }
            if room == 0 {
                self.gap = Some(format!("it had more than {WATCHED_MAX} at once"));
                break;
            }
            let child = roots.watch(*pid).unwrap_or_else(|error| {
                self.gap = Some(format!("`pidfd_open` failed with {error}"));
                None
            });
            room -= usize::from(child.is_some());
            self.all.insert(*pid, child);
        }
        let mut failures = Vec::new();
        for (pid, place) in &mut self.all {
            if let Some(child) = place.take_if(|child| child.is_settled(*pid, roots)) {
                failures.extend(child.failure());
            }
        }
        self.all.retain(|pid, child| child.is_some() || present.contains(pid));
        failures
    }
}

impl Roots<'_> {
    /// Begins to watch a process, unless it is one of these or below a command. A daemon whose origin is lost counts as a program's.
    fn watch(&self, pid: i32) -> Result<Option<Child>, Errno> {
        let root = self.above(pid);
        let is_root = self.started.contains_key(&pid) || self.inner_init == Some(pid);
        if !is_root && root.is_none_or(|it| it.is_program) { Child::open(pid, root) } else { Ok(None) }
    }

    fn above(&self, mut pid: i32) -> Option<Root> {
        while pid > 1 {
            let fields = stat(pid);
            let (parent, session) = number(&fields, PARENT).zip(number(&fields, SESSION))?;
            if let Some(root) = self.started.get(&session).or(self.started.get(&parent)) {
                return Some(*root);
            }
            pid = parent;
        }
        None
    }
}

/// Whether a process on a node is a clock's supervisor, or a fork of the init that has not yet become a program.
pub(crate) fn is_own_name(name: &str) -> bool {
    ["squall-clock", "squall-node"].contains(&name)
}

fn number<T: std::str::FromStr>(fields: &[String], place: usize) -> Option<T> {
    fields.get(place)?.parse().ok()
}

/// POSIX has a shell make its background jobs ignore SIGINT.
fn ignores_interrupts(fields: &[String]) -> bool {
    number::<u64>(fields, IGNORED).is_some_and(|it| it & 1 << (libc::SIGINT - 1) != 0)
}

impl Child {
    /// `None` if it is gone already.
    fn open(pid: i32, root: Option<Root>) -> Result<Option<Child>, Errno> {
        // SAFETY: takes no memory.
        let handle = match Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) }) {
            // Kernels differ in the error for a process that is being reaped.
            Err(Errno::ESRCH | Errno::EINVAL | Errno::ENOENT) => return Ok(None),
            // SAFETY: a new descriptor that belongs to nobody else.
            handle => unsafe { OwnedFd::from_raw_fd(handle? as i32) },
        };
        Ok(number(&stat(pid), PARENT).map(|parent| Child {
            handle,
            root,
            name: String::new(),
            parent,
            seen: Instant::now(),
            ended: None,
            is_unattended: false,
            has_executed: false,
        }))
    }

    /// Looks at it again. Returns whether it has ended, and it is known whether its parent has heard of that.
    fn is_settled(&mut self, pid: i32, roots: &Roots<'_>) -> bool {
        let mut handle = [PollFd::new(self.handle.as_fd(), PollFlags::POLLIN)];
        let has_ended = poll(&mut handle, PollTimeout::ZERO).is_ok_and(|ready| ready > 0);
        // An older process is a worker anyway.
        if !has_ended && self.seen.elapsed() >= WORKER_AGE {
            return false;
        }
        let fields = stat(pid);
        if let Ok(name) = std::fs::read_to_string(format!("/proc/{pid}/comm")) {
            name.trim_end().clone_into(&mut self.name);
        }
        if let Some(parent) = number::<i32>(&fields, PARENT) {
            let is_orphan = parent != self.parent || parent == 1 || roots.inner_init == Some(parent);
            self.is_unattended |=
                is_orphan || ignores_interrupts(&fields) && !ignores_interrupts(&stat(parent));
        }
        self.has_executed |= number::<i32>(&fields, FLAGS).is_some_and(|it| it & libc::PF_FORKNOEXEC == 0);
        if !has_ended {
            return false;
        }
        let status = number(&fields, EXIT_STATUS).or_else(|| self.reaped_status());
        let (at, _) = *self.ended.get_or_insert((Instant::now(), status));
        let is_zombie = !fields.is_empty();
        self.is_unattended |= is_zombie && at.elapsed() >= HEARD_WITHIN;
        self.is_unattended || !is_zombie
    }

    /// What Linux 6.15 keeps of a process that was reaped.
    fn reaped_status(&self) -> Option<i32> {
        const PIDFD_GET_INFO: u32 = 0xc040_ff0b;
        const PIDFD_INFO_EXIT: u64 = 1 << 3;
        #[repr(C)]
        struct Info {
            mask: u64,
            ids: [u32; 13],
            exit_status: i32,
        }
        let mut info = Info { mask: PIDFD_INFO_EXIT, ids: [0; 13], exit_status: 0 };
        // SAFETY: the request names the size of the structure, which it reads and fills.
        let done = unsafe { libc::ioctl(self.handle.as_raw_fd(), PIDFD_GET_INFO as _, &raw mut info) };
        (done == 0 && info.mask & PIDFD_INFO_EXIT != 0).then_some(info.exit_status)
    }

    fn failure(self) -> Option<Failure> {
        let (at, status) = self.ended?;
        let status = status.filter(|it| *it != 0 && !ASKED.contains(&(it & 0x7f)))?;
        let kind = match self.has_executed {
            _ if self.is_unattended || at - self.seen >= WORKER_AGE => ChildKind::Worker,
            true => ChildKind::ShortCommand,
            false => ChildKind::ShortCopy,
        };
        let (token, program_age) =
            (self.root.map(|it| it.token), at - self.root.map_or(self.seen, |it| it.started));
        let is_foreign = !self.name.is_empty() && !is_own_name(&self.name);
        is_foreign.then(|| Failure { name: self.name, status, ago: at.elapsed(), kind, token, program_age })
    }
}
