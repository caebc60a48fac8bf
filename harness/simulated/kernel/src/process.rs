//! How threads and processes begin and end.

use crate::thread::{Life, State, Wait, Woken};
use crate::{FILES, Kernel, NEVER, Program, Step, THREADS, errno, numbers as nr, signal};

/// The place of the first program, about which the harness asks.
const FIRST: usize = 1;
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
        let blocked = self.me().blocked;
        let new = &mut self.threads[place];
        new.blocked = blocked;
        new.clear = if flags & CHILD_CLEARTID != 0 { child_id } else { 0 };
        new.announce = if flags & CHILD_SETTID != 0 { child_id } else { 0 };
    }

    /// `exit` and `exit_group`.
    pub(crate) fn exit<P: Program>(&mut self, number: u64, code: u64, program: &mut P) -> Step {
        let (at, process) = (self.current as usize, self.process());
        if number == nr::EXIT && self.processes[process].threads > 1 {
            let clear = self.threads[at].clear;
            if clear != 0 {
                program.put_u32(clear, &[0]);
                self.futex_wake(0, clear, 1, u32::MAX);
            }
            self.bury(at);
            self.processes[process].leaving = at as u16;
            return Step::Gone;
        }
        self.die(process, (code as u32 & 255) << 8);
        Step::Exit(code)
    }

    /// A process is gone: its threads stop, its files close, its parent is told.
    pub fn die(&mut self, process: usize, status: u32) {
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
        self.timers.set(THREADS + FILES + process, NEVER);
        let dead = &mut self.processes[process];
        (dead.life, dead.status) = (Life::Ended, status);
        let (parent, quiet) = (dead.parent as usize, dead.quiet);
        // Nobody asks about orphans, nor about children of who ignores their ends.
        for child in 1..crate::PROCESSES {
            let other = &mut self.processes[child];
            if other.parent as usize == process && other.life != Life::Free {
                other.parent = 0;
                match (other.life, other.bereaved) {
                    (Life::Ended, _) => other.life = Life::Free,
                    (_, 0) => {}
                    (_, signal) => self.notify(child, signal.into()),
                }
            }
        }
        let careless = self.processes[parent].actions[signal::CHILD as usize].handler == signal::IGNORE;
        if (parent == 0 && process != FIRST) || (careless && !quiet) {
            self.processes[process].life = Life::Free;
        }
        if parent != 0 {
            if !quiet {
                self.notify(parent, signal::CHILD);
            }
            for thread in self.owned(parent).iter() {
                if self.threads[thread].state == State::Waiting && self.threads[thread].wait == Wait::Child {
                    self.wake(thread, Woken::Event);
                }
            }
        }
    }

    /// Forgets a process that never came to run.
    pub fn discard(&mut self, process: usize) {
        self.processes[process].parent = 0;
        self.die(process, 0);
        self.processes[process].life = Life::Free;
    }

    /// Sends a signal. What ends at it is gone when this returns.
    pub(crate) fn kill<P: Program>(
        &mut self,
        process: usize,
        signal: u64,
        thread: Option<usize>,
        program: &mut P,
    ) -> Step {
        if signal > 64 {
            return Step::Done(errno::EINVAL);
        }
        let signal = signal as u32;
        if !self.post(process, signal, thread) {
            return Step::Done(0);
        }
        let itself = process == self.process();
        if !itself {
            program.end(self.processes[process].real);
        }
        self.die(process, signal);
        if itself { Step::Exit(128 + u64::from(signal)) } else { Step::Done(0) }
    }

    /// Sends every process of a host a signal, the harness's own excepted. Returns how many there are.
    pub(crate) fn kill_host<P: Program>(&mut self, host: u8, signal: u64, program: &mut P) -> i64 {
        let mut count = 0;
        for process in 1..crate::PROCESSES {
            if self.processes[process].life == Life::Alive && self.processes[process].host == host {
                // Not the caller's, so it never ends that.
                self.kill(process, signal, None, program);
                count += 1;
            }
        }
        count
    }

    /// `kill`: a process by its id; a group is its leader.
    pub(crate) fn kill_process<P: Program>(&mut self, id: u64, signal: u64, program: &mut P) -> Step {
        let id = (id as i32).unsigned_abs();
        let found = match id {
            0 => Some(self.process()),
            id => self.process_of(id),
        };
        match found {
            Some(process) => self.kill(process, signal, None, program),
            None => Step::Done(errno::ESRCH),
        }
    }

    /// The place of a process that lives.
    pub(crate) fn process_of(&self, id: u32) -> Option<usize> {
        (1..crate::PROCESSES).find(|&p| self.processes[p].life == Life::Alive && self.processes[p].id == id)
    }

    /// `tgkill` and `tkill`.
    pub(crate) fn kill_thread<P: Program>(&mut self, id: u64, signal: u64, program: &mut P) -> Step {
        let found = (1..THREADS)
            .find(|&t| self.threads[t].state != State::Free && u64::from(self.threads[t].id) == id);
        match found {
            Some(thread) => self.kill(self.threads[thread].process as usize, signal, Some(thread), program),
            None => Step::Done(errno::ESRCH),
        }
    }

    /// `wait4`.
    pub(crate) fn wait_child<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        const NO_HANG: u64 = 1;
        const ALL: u64 = 0x4000_0000;
        const QUIET: u64 = 0x8000_0000;
        let [id, status, options, ..] = args;
        let wanted = id as i32;
        let me = self.process() as u16;
        let mine = |p: &crate::Process| {
            let kind = options & ALL != 0 || p.quiet == (options & QUIET != 0);
            kind && p.life != Life::Free && p.parent == me && (wanted <= 0 || p.id == wanted as u32)
        };
        if !self.processes[1..].iter().any(mine) {
            return Step::Done(errno::ECHILD);
        }
        match self.processes[1..].iter_mut().find(|p| p.life == Life::Ended && mine(p)) {
            Some(child) => {
                child.life = Life::Free;
                if status != 0 {
                    program.put_u32(status, &[child.status]);
                }
                Step::Done(i64::from(child.id))
            }
            None if options & NO_HANG != 0 => Step::Done(0),
            None => self.wait(Wait::Child, 0, NEVER),
        }
    }
}
