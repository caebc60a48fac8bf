//! Remembers the crashes of processes that a node's programs have started. A master replaces such a worker, and nobody else is told.

use crate::address::NODES;
use crate::process::FIRST;
use crate::{Kernel, Program, Text};

/// SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE and SIGSEGV.
const FATAL: [u32; 6] = [4, 5, 6, 7, 8, 11];
/// The crashes that a node keeps. Each further one replaces the last.
const KEPT: usize = 64;
/// Equal crashes within so many nanoseconds count once. A fault may excuse the first of a series, but not a later one.
const APART: u64 = 1_000_000_000;

#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Crash {
    name: Text<16>,
    /// 0 in a free entry.
    signal: u32,
    at: u64,
}

/// The crashes on each node since the engine last asked.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Crashes([[Crash; KEPT]; NODES]);

impl Crashes {
    pub const NONE: Crashes = Crashes([[Crash { name: Text::EMPTY, signal: 0, at: 0 }; KEPT]; NODES]);
}

impl crate::thread::Process {
    /// Whether it is a program of a node or a descendant of one, and no client, probe or test command.
    #[doc(hidden)]
    pub fn is_of_system(&self) -> bool {
        self.is_of_program && self.host != crate::address::HARNESS
    }
}

impl Kernel {
    /// Notes the crashes below a program of a node, or a command of its description. A test command may crash a child on purpose.
    #[doc(hidden)]
    pub fn watch_descendants(&mut self, process: usize, is_program: bool) {
        self.processes[process].is_watched = true;
        self.processes[process].is_of_program = is_program;
    }

    /// A process ends with this wait status. Returns whether that is a crash, which a signal from another process is not.
    pub(crate) fn note_crash(&mut self, process: usize, status: u32) -> bool {
        let dead = &self.processes[process];
        let is_descendant = dead.is_watched && usize::from(dead.parent) != FIRST;
        if !is_descendant || !FATAL.contains(&status) || process != self.process() {
            return false;
        }
        let Some(all) = self.crashes.0.get_mut(usize::from(dead.host)) else { return true };
        if all.iter().all(|it| (it.name, it.signal) != (dead.name, status) || self.now - it.at >= APART) {
            let place = all.iter().position(|it| it.signal == 0).unwrap_or(KEPT - 1);
            all[place] = Crash { name: dead.name, signal: status, at: self.now };
        }
        true
    }

    /// Answers [`crate::own::TAKE_CRASH`].
    pub(crate) fn take_crash<P: Program>(
        &mut self,
        node: usize,
        name: u64,
        age: u64,
        program: &mut P,
    ) -> i64 {
        let Some(crash) = self.crashes.0[node].iter_mut().find(|it| it.signal != 0) else { return 0 };
        program.write(name, crash.name.bytes());
        program.put_u64(age, &[self.now - crash.at]);
        core::mem::take(&mut crash.signal).into()
    }
}
