//! Processes that programs make themselves: `fork` and `vfork`, and `execve`, by which they become other programs.

use crate::thread::{Action, Wait, Woken};
use crate::{Call, Island, Kernel, NEVER, Process, Program, State, Step, Thread, numbers as nr};

const SHARE_MEMORY: u64 = 0x100;
const VFORK: u64 = 0x4000;
/// Memory is shared only while the parent waits.
const LENT: u64 = SHARE_MEMORY | VFORK;
const THREAD: u64 = 0x10000;
/// CLONE_PIDFD, CLONE_PARENT_SETTID, CLONE_CHILD_CLEARTID, CLONE_CHILD_SETTID and CLONE_UNTRACED.
const HARMLESS: u64 = 0x1000 | 0x10_0000 | 0x20_0000 | 0x100_0000 | 0x80_0000;
/// The signal that the parent gets when the child ends.
const EXIT_SIGNAL: u64 = 0xff;
const TOO_MANY: &str = "more threads or processes";

impl Kernel {
    /// `clone`, `fork` and `vfork`.
    pub(crate) fn clone_step(&mut self, call: &Call) -> Step {
        let flags = match call.number {
            nr::FORK => 17,
            nr::VFORK => LENT | 17,
            _ => call.args[0],
        };
        match (flags & !HARMLESS & !EXIT_SIGNAL, flags & EXIT_SIGNAL) {
            _ if flags & THREAD != 0 => Step::Clone,
            (0 | VFORK | LENT, 0 | 17) => Step::Fork(flags),
            _ => Step::Done(self.unsupported_value(nr::CLONE, "flags", flags)),
        }
    }

    /// Records that the simulation has no room for another thread or process. Returns the error for the program.
    pub fn no_room(&mut self) -> i64 {
        self.unsupported(nr::CLONE, TOO_MANY);
        crate::errno::EAGAIN
    }

    /// A process for [`Step::Fork`]: the running one again, with one thread. The places of both.
    pub fn fork(&mut self, flags: u64, child_id: u64) -> Option<(usize, usize)> {
        let parent = self.process();
        let alternate = self.me().alternate;
        let (process, thread) = self.spawn(self.processes[parent].host, parent)?;
        self.take_after(thread, flags, child_id);
        self.threads[thread].alternate = alternate;
        let Process { actions, islands, segments, name, allocated, origin, origin_born, .. } =
            self.processes[parent];
        let Process { group, session, identity, limits, undumpable, is_of_program, is_watched, .. } =
            self.processes[parent];
        self.inherit_descriptors(parent, process);
        let new = &mut self.processes[process];
        (new.actions, new.islands, new.allocated) = (actions, islands, allocated);
        (new.segments, new.name, new.group, new.session) = (segments, name, group, session);
        (new.identity, new.limits, new.undumpable) = (identity, limits, undumpable);
        (new.is_of_program, new.is_watched) = (is_of_program, is_watched);
        (new.origin, new.origin_born) = (origin, origin_born);
        new.quiet = flags & EXIT_SIGNAL == 0;
        new.borrows = flags & SHARE_MEMORY != 0;
        Some((process, thread))
    }

    /// Whether the maker of this process waits until the new one has memory of its own, or is gone. If so, it waits now.
    pub fn lend(&mut self, flags: u64, process: usize) -> bool {
        let lends = flags & VFORK != 0;
        if lends {
            self.wait(Wait::Exec, process as u64, NEVER);
        }
        lends
    }

    /// A process no longer needs its parent's memory.
    pub(crate) fn give_back(&mut self, process: usize) {
        self.processes[process].borrows = false;
        let parent = self.processes[process].parent as usize;
        for thread in self.owned(parent).iter() {
            let t = &self.threads[thread];
            if t.state == State::Waiting && t.wait == Wait::Exec && t.key == process as u64 {
                self.wake(thread, Woken::Event);
            }
        }
    }

    /// `execve`: notes what ends with the old program.
    pub(crate) fn exec<P: Program>(&mut self, program: &mut P) -> Step {
        self.note_close_on_exec(program);
        Step::Exec
    }

    /// The running process is another program now, with the running thread alone.
    pub fn executed(&mut self) {
        let (at, process) = (self.current as usize, self.process());
        for thread in self.owned(process).iter().filter(|thread| *thread != at) {
            self.bury(thread);
            self.threads[thread].state = State::Free;
        }
        let left = core::mem::take(&mut self.processes[process].leaving) as usize;
        self.threads[left].state = State::Free;
        self.note_background(process);
        self.close_on_exec(process);
        self.give_back(process);
        self.wake_lock_waiters();
        let p = &mut self.processes[process];
        (p.segments, p.islands, p.executed, p.undumpable) = (0, [Island::default(); 8], true, false);
        p.allocated = 0;
        p.identity.executed();
        for action in &mut p.actions {
            // What was ignored still is.
            *action =
                Action { handler: action.handler & u64::from(action.handler == 1), ..Action::default() };
        }
        let (id, me) = (p.id, &mut self.threads[at]);
        let Thread { state, blocked, pending, stack, process: owner, calls, priority, .. } = *me;
        *me = Thread { state, blocked, pending, stack, id, process: owner, calls, priority, ..Thread::FREE };
        self.delete_timers(process, false);
        self.assign_signals(process);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errno;
    use crate::testing::simulate;

    const HERE: u64 = 0x1000;

    #[test]
    fn a_lender_waits_until_its_child_is_another_program() {
        simulate(&[0], |w| {
            let own = w.done(1, nr::GETPID, &[]) as u64;
            w.memory.put_u64(HERE, &[0x5000, 0, 0x6000, 0]);
            assert_eq!(w.done(1, nr::RT_SIGACTION, &[10, HERE, 0, 8]), 0);
            assert_eq!(w.call(1, nr::VFORK, &[]), Step::Fork(LENT | 17));
            let (child, thread) = w.k.fork(LENT | 17, 0).unwrap();
            assert!(w.k.processes[child].borrows && w.k.lend(LENT, child));
            assert_eq!(w.done(thread, nr::KILL, &[own, 10]), 0);
            assert!((0..100).all(|_| w.k.pick() == Some(thread)), "no signal ends the wait");
            assert_eq!(w.k.exec(&mut w.memory), Step::Exec);
            w.k.executed();
            assert!(!w.k.processes[child].borrows);
            assert!((0..100).any(|_| w.k.pick() == Some(1)));
            assert_eq!(w.k.processes[child].actions[10], Action::default());
        });
    }

    #[test]
    fn a_child_has_its_parents_files_and_both_have_to_close_them() {
        simulate(&[0], |w| {
            assert_eq!(w.done(1, nr::PIPE2, &[HERE, 0]), 0);
            let [from, to] = [0, 4].map(|at| u64::from(w.memory.u32(HERE + at)));
            assert_eq!(w.call(1, nr::FORK, &[]), Step::Fork(17));
            let (child, thread) = w.k.fork(17, 0).unwrap();
            assert!(!w.k.lend(17, child), "both run");
            w.done(1, nr::CLOSE, &[to]);
            assert_eq!(w.done(thread, nr::WRITE, &[to, HERE, 3]), 3);
            assert_eq!(w.done(1, nr::READ, &[from, HERE, 9]), 3);
            assert_eq!(w.call(1, nr::READ, &[from, HERE, 9]), Step::Wait);
            w.done(thread, nr::CLOSE, &[to]);
            assert_eq!(w.finish(1, nr::READ, &[from, HERE, 9]), 0);
            assert_ne!(w.done(thread, nr::READ, &[from, HERE, 9]), errno::EBADF);
        });
    }

    #[test]
    fn who_asks_for_it_gets_a_signal_when_its_parent_ends() {
        simulate(&[0], |w| {
            w.k.current = 1;
            let (_, thread) = w.k.fork(17, 0).unwrap();
            w.memory.put_u64(HERE, &[0x5000, 0, 0x6000, 0]);
            assert_eq!(w.done(thread, nr::RT_SIGACTION, &[30, HERE, 0, 8]), 0);
            assert_eq!(w.done(thread, nr::PRCTL, &[1, 30]), 0);
            assert_eq!(w.call(1, nr::EXIT_GROUP, &[0]), Step::Exit(0));
            w.k.current = thread as u16;
            assert_eq!(w.k.deliver().map(|delivery| delivery.signal), Some(30));
        });
    }

    #[test]
    fn a_process_that_shares_memory_and_runs_beside_its_parent_is_not_simulated() {
        simulate(&[0], |w| assert_eq!(w.call(1, nr::CLONE, &[SHARE_MEMORY | 17]), Step::Done(errno::EINVAL)));
    }
}
