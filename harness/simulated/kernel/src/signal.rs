//! Signals. Nothing of them is real: they are delivered when a program returns from a system call.

use crate::thread::{Action, Life, Wait, Woken};
use crate::{Kernel, Program, Step, errno};

pub(crate) const KILL: u32 = 9;
pub(crate) const ALARM: u32 = 14;
pub(crate) const CHILD: u32 = 17;
pub(crate) const CONTINUE: u32 = 18;
pub(crate) const STOP: u32 = 19;
/// SIGCHLD, SIGURG and SIGWINCH: ignored unless somebody wants them.
const IDLE: [u32; 3] = [CHILD, 23, 28];
/// A handler that is none: the default, or to ignore it.
pub(crate) const IGNORE: u64 = 1;

/// Whether nothing happens at a signal for which there is no handler.
fn idle(signal: u32) -> bool {
    IDLE.contains(&signal) || signal == CONTINUE
}

/// A handler is to run. Without one the signal, which was blocked when it came, ends the process now.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    /// For this signal.
    pub signal: u32,
    /// It, and how it wants to be called.
    pub action: Action,
    /// What was blocked before, and is again afterwards: bit n is signal n + 1.
    pub blocked: u64,
}

impl Kernel {
    /// Signals that a thread would have to deal with now.
    pub(crate) fn deliverable(&self, thread: usize) -> u64 {
        let t = &self.threads[thread];
        (t.pending | self.processes[t.process as usize].pending) & !t.blocked
    }

    /// Sends a process a signal. True: it is to end.
    pub(crate) fn post(&mut self, process: usize, signal: u32, thread: Option<usize>) -> bool {
        if self.processes[process].life != Life::Alive || signal == 0 {
            return false;
        }
        match signal {
            KILL => return true,
            STOP => self.hold(process, true),
            CONTINUE => self.hold(process, false),
            _ => {}
        }
        let handler = self.processes[process].actions[signal as usize].handler;
        let ignored = handler == IGNORE || (handler == 0 && idle(signal));
        let bit = 1 << signal;
        let owned = self.owned(process);
        let willing = |k: &Kernel, t: usize| k.threads[t].blocked & bit == 0;
        let to = thread.or_else(|| owned.iter().find(|&t| willing(self, t)));
        let wanted = to.is_some_and(|t| willing(self, t));
        // Who blocks a signal may want it later, even if it is ignored now.
        if signal == STOP || (ignored && wanted) {
            return false;
        }
        if handler == 0 && wanted {
            return true;
        }
        match thread {
            Some(thread) => self.threads[thread].pending |= bit,
            None => self.processes[process].pending |= bit,
        }
        match to.filter(|_| wanted) {
            Some(thread) => self.wake(thread, Woken::Signal),
            None => self.signal_files_changed(process),
        }
        false
    }

    /// Sends a process a signal that never ends it from here.
    pub(crate) fn notify(&mut self, process: usize, signal: u32) {
        // An alarm without a handler would end the process; those who set one have one.
        let _ends = self.post(process, signal, None);
    }

    /// The next signal that the running thread has to deal with.
    pub fn deliver(&mut self) -> Option<Delivery> {
        let at = self.current as usize;
        loop {
            let wanted = self.deliverable(at);
            if wanted == 0 {
                self.restore_mask();
                return None;
            }
            let signal = wanted.trailing_zeros();
            self.threads[at].pending &= !(1 << signal);
            self.mine().pending &= !(1 << signal);
            let action = self.mine().actions[signal as usize];
            if action.handler == IGNORE || (action.handler == 0 && idle(signal)) {
                continue;
            }
            let me = self.me();
            let before = if core::mem::take(&mut me.keeps) { me.kept } else { me.blocked };
            let own = if action.flags & 0x4000_0000 == 0 { 1 << signal } else { 0 };
            me.blocked |= action.mask << 1 | own;
            return Some(Delivery { signal, action, blocked: before >> 1 });
        }
    }

    /// Replaces the running thread's signal mask until its call returns, as `ppoll` does.
    pub(crate) fn mask_during_call(&mut self, set: u64) {
        let me = self.me();
        if !core::mem::replace(&mut me.keeps, true) {
            (me.kept, me.blocked) = (me.blocked, set << 1);
        }
    }

    pub(crate) fn restore_mask(&mut self) {
        let me = self.me();
        if core::mem::take(&mut me.keeps) {
            me.blocked = me.kept;
        }
    }

    /// What the running thread's process does at a signal.
    pub fn action(&mut self, signal: u32) -> Action {
        self.mine().actions[signal as usize]
    }

    /// The running thread's handler of a signal from the processor begins. Returns what was blocked before, see
    /// [`Delivery::blocked`].
    pub fn begin_handler(&mut self, signal: u32) -> u64 {
        let mask = self.action(signal).mask;
        let me = self.me();
        let before = me.blocked;
        me.blocked |= mask << 1 | 1 << signal;
        before >> 1
    }

    /// A handler has returned: what was blocked before it is blocked again.
    pub fn returned(&mut self, blocked: u64) {
        self.me().blocked = blocked << 1;
    }

    pub(crate) fn sigaction<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [signal, new, old, ..] = args;
        if !(1..=64).contains(&signal) || (new != 0 && matches!(signal as u32, KILL | STOP)) {
            return errno::EINVAL;
        }
        let action = &mut self.mine().actions[signal as usize];
        let before = *action;
        if new != 0 {
            let [handler, flags, restorer, mask] = [0, 8, 16, 24].map(|at| program.u64(new + at));
            *action = Action { handler, flags, restorer, mask };
        }
        if old != 0 {
            program.put_u64(old, &[before.handler, before.flags, before.restorer, before.mask]);
        }
        0
    }

    pub(crate) fn sigprocmask<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [how, new, old, ..] = args;
        let me = self.me();
        let before = me.blocked;
        if new != 0 {
            let set = program.u64(new) << 1 & !(1 << KILL | 1 << STOP);
            me.blocked = match how {
                0 => before | set,
                1 => before & !set,
                2 => set,
                _ => return errno::EINVAL,
            };
        }
        if old != 0 {
            program.put_u64(old, &[before >> 1]);
        }
        0
    }

    pub(crate) fn sigsuspend<P: Program>(&mut self, set: u64, program: &mut P) -> Step {
        self.mask_during_call(program.u64(set));
        self.wait(Wait::Signal, 0, crate::NEVER)
    }

    pub(crate) fn sigaltstack<P: Program>(&mut self, new: u64, old: u64, program: &mut P) -> i64 {
        const DISABLED: u64 = 2;
        let me = self.me();
        let [start, len] = me.alternate;
        if new != 0 {
            let off = u64::from(program.u32(new + 8)) & DISABLED != 0;
            me.alternate = if off { [0; 2] } else { [program.u64(new), program.u64(new + 16)] };
        }
        if old != 0 {
            program.put_u64(old, &[start, if len == 0 { DISABLED } else { 0 }, len]);
        }
        0
    }
}
