//! How threads and processes begin and end.

use core::ops::Range;

use crate::signal::{self, Info};
use crate::thread::{Life, State, Thread};
use crate::{Kernel, Program, Step, numbers as nr};

/// The place of the first program, about which the harness asks.
pub(crate) const FIRST: usize = 1;
const CHILD_CLEARTID: u64 = 0x20_0000;
const CHILD_SETTID: u64 = 0x100_0000;

impl Kernel {
    /// A thread for `clone`, which takes after the running one. The shim gives it a stack.
    pub fn clone_thread(&mut self, flags: u64, child_id: u64) -> Option<usize> {
        let place = self.thread(self.process())?;
        self.take_after(place, flags, child_id);
        Some(place)
    }

    /// What a new thread has of the running one, and what `clone` was asked to do with its id.
    pub(crate) fn take_after(&mut self, place: usize, flags: u64, child_id: u64) {
        let Thread { blocked, priority, name, .. } = *self.me();
        let new = &mut self.threads[place];
        (new.blocked, new.priority, new.name) = (blocked, priority, name);
        new.clear = if flags & CHILD_CLEARTID != 0 { child_id } else { 0 };
        new.announce = if flags & CHILD_SETTID != 0 { child_id } else { 0 };
    }

    /// `exit` and `exit_group`.
    pub(crate) fn exit<P: Program>(&mut self, number: u64, code: u64, program: &mut P) -> Step {
        let (at, process) = (self.current as usize, self.process());
        if number == nr::EXIT && self.processes[process].threads > 1 {
            self.release_robust_list(at, program);
            // The address is taken first: if it is bad, the shim makes the call again.
            let clear = core::mem::take(&mut self.threads[at].clear);
            if clear != 0 {
                program.put_u32(clear, &[0]);
                self.wake_joiner(clear);
            }
            self.bury(at);
            self.assign_signals(process);
            self.processes[process].leaving = at as u16;
            return Step::Gone;
        }
        self.release_robust_futexes(process, program);
        self.die(process, (code as u32 & 255) << 8);
        Step::Exit(code)
    }

    /// Ends a process: its threads stop, its files close, and its parent is told.
    pub fn die(&mut self, process: usize, status: u32) {
        const SA_NOCLDWAIT: u64 = 2;
        if !self.note_crash(process, status) {
            self.note_failure(process, status);
        }
        for thread in self.owned(process).iter() {
            self.bury(thread);
            self.threads[thread].state = State::Free;
        }
        let left = core::mem::take(&mut self.processes[process].leaving) as usize;
        self.threads[left].state = State::Free;
        self.give_back(process);
        self.close_descriptors(process);
        self.process_files_ended(self.processes[process].id);
        self.wake_lock_waiters();
        self.delete_timers(process, true);
        self.undo_semaphores(process);
        let dead = &mut self.processes[process];
        (dead.life, dead.status) = (Life::Ended, status);
        self.orphan_children(process);
        self.end_container(process);
        let dead = &self.processes[process];
        let (parent, quiet) = (dead.parent as usize, dead.quiet);
        let action = self.processes[parent].actions[signal::CHILD as usize];
        let unwanted = action.handler == signal::IGNORE || action.flags & SA_NOCLDWAIT != 0;
        self.tell_parent(process, status, true);
        if (parent == 0 && process != FIRST) || (unwanted && !quiet) {
            self.processes[process].is_unattended = true;
            self.enter_failure(process);
            self.processes[process].life = Life::Free;
        }
    }

    /// Gives the children of a process that has ended to the nearest subreaper, or to process 1. Without either, nobody waits for them.
    fn orphan_children(&mut self, process: usize) {
        let mut reaper = self.processes[process].parent as usize;
        while reaper != 0 && !self.processes[reaper].subreaper {
            reaper = self.processes[reaper].parent as usize;
        }
        if reaper == 0 {
            reaper = self.first_of(self.processes[process].host).unwrap_or(0);
        }
        let (group, session) = (self.processes[process].group, self.processes[process].session);
        for child in self.places() {
            let p = &mut self.processes[child];
            if p.parent as usize != process || p.life == Life::Free {
                continue;
            }
            (p.parent, p.is_unattended) = (reaper as u16, true);
            self.enter_failure(child);
            let p = &mut self.processes[child];
            let (status, own_group) =
                (p.status, (p.group != group && p.session == session).then_some(p.group));
            match (p.life, p.bereaved) {
                (Life::Ended, _) if reaper == 0 => p.life = Life::Free,
                (Life::Ended, _) => self.tell_parent(child, status, true),
                (_, signal) => self.notify(child, Info::kernel(signal.into()), None),
            }
            if let Some(group) = own_group {
                self.hang_up_if_orphaned(group);
            }
        }
    }

    /// Forgets a process that never came to run.
    pub fn discard(&mut self, process: usize) {
        self.processes[process].parent = 0;
        self.die(process, 0);
        self.processes[process].life = Life::Free;
    }

    /// The places that processes have used so far. Scanning no others keeps their memory untouched.
    pub fn places(&self) -> Range<usize> {
        1..self.last_place + 1
    }

    /// The places that threads have used so far.
    #[doc(hidden)]
    pub fn thread_places(&self) -> Range<usize> {
        1..self.last_thread + 1
    }

    /// The place of a live process.
    pub(crate) fn process_of(&self, id: u32) -> Option<usize> {
        let id = self.meant_id(id);
        self.places().find(|&p| self.processes[p].life == Life::Alive && self.processes[p].id == id)
    }

    /// The place of a live thread.
    pub(crate) fn thread_of(&self, id: u32) -> Option<usize> {
        let id = self.meant_id(id);
        let is_it = |t: &usize| {
            self.threads[*t].id == id && matches!(self.threads[*t].state, State::Runnable | State::Waiting)
        };
        self.owned[self.process()].iter().find(is_it).or_else(|| self.thread_places().find(is_it))
    }

    /// Names the running program of a process, for messages and `PR_GET_NAME`.
    pub fn set_name(&mut self, thread: usize, name: &[u8]) {
        self.threads[thread].name = crate::Text::new(name);
        self.processes[self.threads[thread].process as usize].name = crate::Text::new(name);
    }
}
