//! Remembers the processes below a node's programs that have failed without a crash.
//!
//! Scripts run many commands whose failure is an answer. So each failure says whether it is that of a worker: a process that has lived for a
//! while, or that nobody has waited for.

use crate::address::NODES;
use crate::process::FIRST;
use crate::thread::Life;
use crate::{Kernel, Program, Text, signal};

const SIGINT: usize = 2;
/// SIGHUP, SIGINT, SIGQUIT and SIGTERM, with which another process asks one to end.
const ASKED: [u32; 4] = [1, 2, 3, 15];
/// The nanoseconds after which a process counts as a worker, and those within which a parent that cares has waited for it.
const WORKER_AGE: u64 = 1_000_000_000;
const HEARD_WITHIN: u64 = 200_000_000;
/// The kinds of failure that a node keeps, for each kind of child.
const KEPT: usize = 16;

#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Failure {
    name: Text<16>,
    /// The wait status; 0 in a free entry.
    status: u32,
    /// The latest of its kind.
    at: u64,
    /// The id of its program, and the age of that then.
    program: u32,
    program_age: u64,
    count: u64,
}

/// The failures on each node since the engine last asked. Those of short copies come first, then those of short commands, then those of workers.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Failures([[[Failure; KEPT]; 3]; NODES]);

impl Failures {
    pub const NONE: Failures = Failures(
        [[[Failure { name: Text::EMPTY, status: 0, at: 0, program: 0, program_age: 0, count: 0 }; KEPT]; 3];
            NODES],
    );
}

impl Kernel {
    /// Marks a job that a shell runs in the background: POSIX has the shell make it ignore SIGINT. Asked before `execve` too, because
    /// some programs undo that.
    pub(crate) fn note_background(&mut self, process: usize) {
        let ignores = |it: usize| self.processes[it].actions[SIGINT].handler == signal::IGNORE;
        let is_job = ignores(process) && !ignores(self.processes[process].parent.into());
        self.processes[process].is_unattended |= is_job;
    }

    /// A process ends with this wait status, and not by a crash. Its failure is entered once it is known whether its parent has heard of it.
    pub(crate) fn note_failure(&mut self, process: usize, status: u32) {
        self.note_background(process);
        let is_asked = ASKED.contains(&status) && process != self.process();
        let dead = &mut self.processes[process];
        // A set-up may leave a daemon behind. What else a command has started is killed with it.
        let is_left_behind = dead.is_watched && dead.is_unattended && status != signal::KILL;
        let is_child = (dead.is_of_program || is_left_behind) && usize::from(dead.parent) != FIRST;
        if is_child && status != 0 && !is_asked {
            dead.failed_at = self.now.max(1);
        }
    }

    /// Enters the failure of a process that has ended, if it has one that is not entered yet.
    pub(crate) fn enter_failure(&mut self, process: usize) {
        let dead = &mut self.processes[process];
        let at = core::mem::take(&mut dead.failed_at);
        let Some(node) = self.failures.0.get_mut(usize::from(dead.host)).filter(|_| at != 0) else { return };
        let is_unheard = self.now.saturating_sub(at) >= HEARD_WITHIN;
        let is_worker = dead.is_unattended || is_unheard || at - dead.born >= WORKER_AGE;
        let all = &mut node[if is_worker { 2 } else { usize::from(dead.executed) }];
        let program = if dead.is_of_program { dead.origin } else { 0 };
        let same =
            all.iter().position(|it| (it.name, it.status, it.program) == (dead.name, dead.status, program));
        let count = same.map_or(0, |it| all[it].count) + 1;
        let place = same.or(all.iter().position(|it| it.status == 0)).unwrap_or(KEPT - 1);
        all[place] = Failure {
            name: dead.name,
            status: dead.status,
            at,
            program,
            program_age: at - dead.origin_born,
            count,
        };
    }

    /// Answers [`crate::own::TAKE_FAILURE`].
    pub(crate) fn take_failure<P: Program>(
        &mut self,
        node: usize,
        name: u64,
        facts: u64,
        program: &mut P,
    ) -> i64 {
        for process in self.places() {
            let it = &self.processes[process];
            let is_settled = it.is_unattended || self.now.saturating_sub(it.failed_at) >= HEARD_WITHIN;
            if it.life == Life::Ended && is_settled {
                self.enter_failure(process);
            }
        }
        for (kind, all) in self.failures.0[node].iter_mut().enumerate() {
            if let Some(failure) = all.iter_mut().find(|it| it.status != 0) {
                program.write(name, failure.name.bytes());
                let age = self.now.saturating_sub(failure.at);
                program.put_u64(
                    facts,
                    &[age, kind as u64, failure.program.into(), failure.program_age, failure.count],
                );
                return core::mem::take(&mut failure.status).into();
            }
        }
        0
    }
}
