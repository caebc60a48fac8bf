//! The faults `oom-kill` and `descriptors`, which affect the processes of a program.

use crate::address::NODES;
use crate::{Call, Kernel, Life, PROCESSES, Program, errno, numbers as nr, signal};

/// How long a call takes that fails for lack of a descriptor. Many servers repeat `accept` without a pause.
const REFUSAL: u64 = 500_000;

#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Limit {
    /// The id of its process, or 0.
    id: u32,
    room: u32,
    /// The lowest descriptor that is refused. 0 until the process has made a call, because only then can Linux be asked.
    ceiling: i64,
}

/// The limits on descriptors. All zero has none.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Shortage {
    /// A bit for each node that has any.
    pub nodes: u64,
    limits: [Limit; PROCESSES],
    refused: [i64; NODES],
}

impl Shortage {
    pub const NONE: Shortage =
        Shortage { nodes: 0, limits: [Limit { id: 0, room: 0, ceiling: 0 }; PROCESSES], refused: [0; NODES] };
}

impl Kernel {
    /// Whether a process is alive, and is `root` or one of its descendants.
    fn is_below(&self, process: usize, root: usize) -> bool {
        let parent = |it: &usize| Some(usize::from(self.processes[*it].parent)).filter(|parent| *parent != 0);
        self.processes[process].life == Life::Alive
            && core::iter::successors(Some(process), parent).take(PROCESSES).any(|it| it == root)
    }

    pub(crate) fn allocate(&mut self, bytes: u64) {
        self.mine().allocated = self.mine().allocated.saturating_add(bytes);
    }

    pub(crate) fn brk<P: Program>(&mut self, call: &Call, program: &mut P) -> i64 {
        let before = program.native(&Call { number: nr::BRK, args: [0; 6] });
        let after = program.native(call);
        self.allocate((after - before).max(0) as u64);
        after
    }

    /// Answers [`crate::own::KILL_CHILD`].
    pub(crate) fn kill_child<P: Program>(
        &mut self,
        [id, choice, small, name, ..]: [u64; 6],
        program: &mut P,
    ) -> i64 {
        let root = self.process_of(id as u32);
        if name == 0 {
            let has_origin =
                |it: usize| self.processes[it].life == Life::Alive && self.processes[it].origin == id as u32;
            let is_member = |it: &usize| root.is_some_and(|root| self.is_below(*it, root)) || has_origin(*it);
            return self
                .places()
                .filter(is_member)
                .nth(choice as usize)
                .map_or(0, |it| self.processes[it].id.into());
        }
        let Some(root) = root else { return 0 };
        let family = self.places().filter(|it| self.is_below(*it, root));
        let is_large = |it: usize| self.processes[it].allocated > small;
        let has_large = family.clone().any(is_large);
        let mut children = family.filter(|it| *it != root && is_large(*it) == has_large);
        let Some(child) = children.nth(choice as usize % children.clone().count().max(1)) else { return 0 };
        program.write(name, self.processes[child].name.bytes());
        self.kill(child, signal::KILL.into(), None, program);
        1
    }

    /// Answers [`crate::own::LIMIT_DESCRIPTORS`].
    pub(crate) fn limit_descriptors(&mut self, id: u32, room: u32) -> i64 {
        let Some(root) = self.process_of(id) else { return 0 };
        if usize::from(self.processes[root].host) >= NODES {
            return errno::EINVAL;
        }
        self.shortage.nodes |= 1 << self.processes[root].host;
        for process in self.places() {
            if self.is_below(process, root) {
                self.shortage.limits[process] = Limit { id: self.processes[process].id, room, ceiling: 0 };
            }
        }
        0
    }

    /// Answers [`crate::own::LACKED_DESCRIPTORS`].
    pub(crate) fn lacked_descriptors(&mut self, node: u8, ends: bool) -> i64 {
        if !ends {
            return self.shortage.refused[usize::from(node)];
        }
        self.shortage.nodes &= !(1 << node);
        self.places()
            .filter(|it| self.processes[*it].host == node)
            .for_each(|it| self.shortage.limits[it].id = 0);
        core::mem::take(&mut self.shortage.refused[usize::from(node)])
    }

    /// Whether this call would give the running process a descriptor beyond its limit.
    pub(crate) fn lacks_descriptor<P: Program>(&mut self, call: &Call, program: &mut P) -> bool {
        let opens = matches!(
            call.number,
            nr::OPEN
                | nr::OPENAT
                | nr::CREAT
                | nr::SOCKET
                | nr::SOCKETPAIR
                | nr::ACCEPT
                | nr::ACCEPT4
                | nr::PIPE
                | nr::PIPE2
                | nr::DUP
                | nr::EVENTFD2
                | nr::EPOLL_CREATE1
                | nr::TIMERFD_CREATE
        );
        let place = self.process();
        let (limit, process) = (&mut self.shortage.limits[place], &self.processes[place]);
        if limit.id != process.id || limit.ceiling != 0 && !opens {
            return false;
        }
        let free = program.descriptor(true);
        program.native(&Call { number: nr::CLOSE, args: [free as u64, 0, 0, 0, 0, 0] });
        if limit.ceiling == 0 {
            const F_GETFD: u64 = 1;
            let is_free = |it: &i64| {
                program.native(&Call { number: nr::FCNTL, args: [*it as u64, F_GETFD, 0, 0, 0, 0] }) < 0
            };
            limit.ceiling = (free..crate::DESCRIPTORS as i64)
                .filter(is_free)
                .nth(limit.room as usize)
                .unwrap_or(i64::MAX)
                .max(1);
        }
        let is_refused = opens && free >= limit.ceiling;
        if is_refused {
            self.shortage.refused[usize::from(process.host)] += 1;
            self.now += REFUSAL;
        }
        is_refused
    }
}
