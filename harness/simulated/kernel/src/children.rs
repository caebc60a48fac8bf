//! What parents learn about their children, and process groups and sessions.

use crate::signal::{self, Info};
use crate::thread::{Life, State, Wait, Woken};
use crate::{Call, Kernel, NEVER, Process, Program, Step, errno, numbers as nr};

const NO_HANG: u32 = 1;
const STOPPED: u32 = 2;
const EXITED: u32 = 4;
const CONTINUED: u32 = 8;
const NO_WAIT: u32 = 0x100_0000;
const NO_THREAD: u32 = 0x2000_0000;
const ALL: u32 = 0x4000_0000;
const QUIET: u32 = 0x8000_0000;

/// The wait status of a process that was continued, and the low byte for one that was stopped.
const STATUS_CONTINUED: u32 = 0xffff;
const STATUS_STOPPED: u32 = 0x7f;

/// The children that a call waits for.
#[derive(Clone, Copy)]
enum Which {
    Any,
    Process(u32),
    Group(u32),
}

/// The `siginfo_t` for a child with this wait status.
fn report(child: &Process, status: u32) -> Info {
    let (code, value) = match (status, status & 0x7f) {
        (STATUS_CONTINUED, _) => (6, signal::CONTINUE),
        (_, STATUS_STOPPED) => (5, status >> 8),
        (_, 0) => (1, status >> 8),
        (_, fatal) => (2, fatal),
    };
    Info {
        signal: signal::CHILD,
        code,
        sender: child.id,
        user: child.identity.real_user(),
        value: value.into(),
    }
}

impl Kernel {
    /// Stops a process by a signal, or with `None` continues it, and tells its parent.
    pub(crate) fn set_stopped(&mut self, process: usize, by: Option<u32>) {
        const SA_NOCLDSTOP: u64 = 1;
        if self.processes[process].stopped == by.is_some() {
            return;
        }
        self.hold(process, by.is_some());
        let status = by.map_or(STATUS_CONTINUED, |signal| signal << 8 | STATUS_STOPPED);
        self.processes[process].change = status;
        let parent = &self.processes[self.processes[process].parent as usize];
        let wanted = parent.actions[signal::CHILD as usize].flags & SA_NOCLDSTOP == 0;
        self.tell_parent(process, status, wanted);
    }

    /// Wakes the parent's threads that wait for children, and with `by_signal` sends it SIGCHLD.
    pub(crate) fn tell_parent(&mut self, process: usize, status: u32, by_signal: bool) {
        let child = &self.processes[process];
        let (parent, info, quiet) = (child.parent as usize, report(child, status), child.quiet);
        if parent == 0 {
            return;
        }
        // The waiters come first: `wait4` returns the child, not EINTR.
        for thread in self.owned(parent).iter() {
            if self.threads[thread].state == State::Waiting && self.threads[thread].wait == Wait::Child {
                self.wake(thread, Woken::Event);
            }
        }
        if by_signal && !quiet {
            self.notify(parent, info, None);
        }
    }

    /// Finds a child with something to report, and its status. The error is what the call does instead.
    fn find_child(&mut self, which: Which, options: u32) -> Result<(usize, u32), Step> {
        let (me, mut any) = (self.process() as u16, false);
        for place in self.places() {
            let p = &self.processes[place];
            let meant = match which {
                Which::Any => true,
                Which::Process(id) => p.id == id,
                Which::Group(id) => p.group == self.meant_id(id),
            };
            let kind = options & ALL != 0 || p.quiet == (options & QUIET != 0);
            if p.life == Life::Free || p.parent != me || !meant || !kind {
                continue;
            }
            let (event, status) = match (p.life, p.change) {
                (Life::Ended, _) => (EXITED, p.status),
                (_, 0) => (0, 0),
                (_, STATUS_CONTINUED) => (CONTINUED, p.change),
                _ => (STOPPED, p.change),
            };
            if options & event != 0 {
                return Ok((place, status));
            }
            any |= p.life == Life::Alive;
        }
        Err(match any {
            false => Step::Done(errno::ECHILD),
            true if options & NO_HANG != 0 => Step::Done(0),
            true => self.wait(Wait::Child, 0, NEVER),
        })
    }

    /// Writes a child's resource usage, and forgets what it had to report.
    fn reap<P: Program>(&mut self, child: usize, options: u32, usage: u64, program: &mut P) {
        let used = self.process_time(child) + self.processes[child].children_time;
        if usage != 0 {
            crate::clock::put_usage(usage, used, program);
        }
        if options & NO_WAIT == 0 {
            self.processes[child].change = 0;
            if self.processes[child].life == Life::Ended {
                self.enter_failure(child);
                self.processes[child].life = Life::Free;
                self.mine().children_time += used;
            }
        }
    }

    pub(crate) fn wait4<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [id, to, options, usage, ..] = args;
        let options = options as u32;
        if options & !(NO_HANG | STOPPED | CONTINUED | NO_THREAD | ALL | QUIET) != 0 {
            return Step::Done(errno::EINVAL);
        }
        let which = match id as i32 {
            -1 => Which::Any,
            0 => Which::Group(self.mine().group),
            id @ 1.. => Which::Process(id as u32),
            id => Which::Group(id.unsigned_abs()),
        };
        let (child, status) = match self.find_child(which, options | EXITED) {
            Ok(found) => found,
            Err(step) => return step,
        };
        self.reap(child, options, usage, program);
        if to != 0 {
            program.put_u32(to, &[status]);
        }
        Step::Done(self.processes[child].id.into())
    }

    pub(crate) fn waitid<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [kind, id, to, options, usage, _] = args;
        let (options, events) = (options as u32, EXITED | STOPPED | CONTINUED);
        if options & events == 0 || options & !(events | NO_HANG | NO_WAIT | NO_THREAD | ALL | QUIET) != 0 {
            return Step::Done(errno::EINVAL);
        }
        let handle = self.process_of_descriptor(id).filter(|_| kind as u32 == 3);
        let nonblocking = handle.is_some_and(|(_, nonblocking)| nonblocking) && options & NO_HANG == 0;
        let which = match (kind as u32, id as i32) {
            (3, 0..) => match handle {
                Some((id, _)) => Which::Process(id),
                None => return Step::Done(errno::EBADF),
            },
            (0, _) => Which::Any,
            (1, id @ 1..) => Which::Process(id as u32),
            (2, 0) => Which::Group(self.mine().group),
            (2, id @ 1..) => Which::Group(id as u32),
            _ => return Step::Done(errno::EINVAL),
        };
        let info = match self.find_child(which, options | u32::from(nonblocking)) {
            Ok((child, status)) => {
                self.reap(child, options, usage, program);
                report(&self.processes[child], status)
            }
            Err(Step::Done(0)) if nonblocking => return Step::Done(errno::EAGAIN),
            Err(Step::Done(0)) => Info::default(),
            Err(step) => return step,
        };
        if to != 0 {
            info.write(to, program);
        }
        Step::Done(0)
    }

    /// `pidfd_open`, and `clone` with `CLONE_PIDFD`.
    pub fn pidfd_open<P: Program>(&mut self, id: u64, flags: u64, program: &mut P) -> i64 {
        const NONBLOCK: u32 = 0x800;
        if id as i32 <= 0 || flags as u32 & !NONBLOCK != 0 {
            return errno::EINVAL;
        }
        let Some(process) = self.process_meant(id) else { return errno::ESRCH };
        self.open_process(
            self.processes[process].id,
            self.processes[process].life == Life::Ended,
            flags,
            program,
        )
    }

    pub(crate) fn pidfd_send_signal<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [descriptor, signal, info, flags, ..] = args;
        let Some((id, _)) = self.process_of_descriptor(descriptor) else {
            const GET_FLAGS: u64 = 3;
            let opened =
                program.native(&Call { number: nr::FCNTL, args: [descriptor, GET_FLAGS, 0, 0, 0, 0] });
            return Step::Done(match opened >= 0 && opened as u64 & crate::arch::O_DIRECTORY != 0 {
                true => self.unsupported(nr::PIDFD_SEND_SIGNAL, "a folder of /proc as the descriptor"),
                false => errno::EBADF,
            });
        };
        let info =
            if info == 0 { self.sent(signal, Info::USER) } else { Info::read(signal as u32, info, program) };
        match self.process_meant(id.into()) {
            _ if flags as u32 != 0 => Step::Done(errno::EINVAL),
            Some(process) => self.send_signal(process, info, None, program),
            None => Step::Done(errno::ESRCH),
        }
    }

    /// The process that a call means by `id`, where 0 is the caller. It may have ended.
    pub(crate) fn process_meant(&self, id: u64) -> Option<usize> {
        match self.meant_id(id as u32) {
            0 => Some(self.process()),
            id => self.places().find(|&p| self.processes[p].life != Life::Free && self.processes[p].id == id),
        }
    }

    fn members(&self, group: u32) -> impl Iterator<Item = &Process> {
        self.processes[self.places()].iter().filter(move |p| p.life != Life::Free && p.group == group)
    }

    /// Whether no member of a group has a parent in another group of the same session.
    pub(crate) fn is_orphaned(&self, group: u32) -> bool {
        !self.members(group).any(|p| {
            let parent = &self.processes[p.parent as usize];
            p.life == Life::Alive && parent.group != group && parent.session == p.session
        })
    }

    /// Sends SIGHUP and SIGCONT to a group that has just become orphaned, if a member is stopped.
    pub(crate) fn hang_up_if_orphaned(&mut self, group: u32) {
        if self.members(group).any(|p| p.life == Life::Alive && p.stopped) && self.is_orphaned(group) {
            for process in self.places() {
                if self.processes[process].group == group {
                    self.notify(process, Info::kernel(signal::CONTINUE), None);
                    self.notify(process, Info::kernel(signal::HANG_UP), None);
                }
            }
        }
    }

    pub(crate) fn setsid(&mut self) -> i64 {
        let id = self.mine().id;
        if self.members(id).next().is_some() {
            return errno::EPERM;
        }
        (self.mine().group, self.mine().session) = (id, id);
        id.into()
    }

    pub(crate) fn setpgid(&mut self, id: u64, group: u64) -> i64 {
        if (group as i32) < 0 {
            return errno::EINVAL;
        }
        let me = self.process();
        let Some(process) = self.process_meant(id) else { return errno::ESRCH };
        let (p, session) = (&self.processes[process], self.processes[me].session);
        let group = if group as u32 == 0 { p.id } else { self.meant_id(group as u32) };
        match process == me {
            false if p.parent as usize != me => errno::ESRCH,
            false if p.session == session && p.executed => errno::EACCES,
            _ if p.session != session || p.session == p.id => errno::EPERM,
            _ if group != p.id && !self.members(group).any(|member| member.session == session) => {
                errno::EPERM
            }
            _ => {
                self.processes[process].group = group;
                0
            }
        }
    }
}
