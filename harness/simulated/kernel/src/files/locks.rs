//! File locks. Linux keeps them, but is never asked to wait: a thread that has to wait does so in the simulation, and
//! tries again whenever a lock may have been released.

use super::flags::GET_FLAGS;
use super::stat::Real;
use super::{Answer, Origin, linux};
use crate::arch::{O_DIRECTORY, O_NOFOLLOW};
use crate::thread::{Life, State, Wait, Woken};
use crate::{Call, Kernel, NEVER, PROCESSES, Program, Step, errno, numbers as nr};

/// Commands of `fcntl`, for locks of a process and of an open file description.
const GET: u64 = 5;
const SET: u64 = 6;
const SET_WAITING: u64 = 7;
const OFD_GET: u64 = 36;
const OFD_SET: u64 = 37;
const OFD_SET_WAITING: u64 = 38;
/// Types in a `struct flock`, and where it has the holder's process id.
const WRITE_LOCK: u16 = 1;
const UNLOCKED: u16 = 2;
const HOLDER: u64 = 24;
/// The flags that say how a file was found, with `O_TMPFILE`. A snapshot opens files anew and cannot keep them, so
/// programs never see them.
const FINDING: i64 = (O_NOFOLLOW | O_DIRECTORY | 0o20_000_000) as i64;
/// Operations of `flock`.
const EXCLUSIVE: u64 = 2;
const NO_WAIT: u64 = 4;

impl Kernel {
    /// `flock`, and `fcntl` on a real file.
    pub(super) fn file_lock<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer<Step> {
        let [descriptor, command, lock, ..] = call.args;
        let command = u64::from(command as u32);
        let (attempt, waits) = match (call.number, command) {
            (nr::FLOCK, _) => (command | NO_WAIT, command & NO_WAIT == 0),
            (_, SET | OFD_SET) => (command, false),
            (_, SET_WAITING | OFD_SET_WAITING) => (command - 1, true),
            (_, GET | OFD_GET) => return self.test_lock(call, program).map(Step::Done),
            (_, GET_FLAGS) => {
                return linux(program, nr::FCNTL, call.args).map(|flags| Step::Done(flags & !FINDING));
            }
            _ => return Ok(Step::Done(program.native(call))),
        };
        if (descriptor as i32) < 0 {
            return Err(errno::EBADF);
        }
        let real = Real::of_descriptor(descriptor, program)?;
        if self.inode(&real).origin == Origin::Machine {
            // A real lock would be seen by other nodes, other runs and the machine's own programs.
            return match call.number {
                nr::FLOCK if command & EXCLUSIVE != 0 => {
                    Err(self.unsupported(nr::FLOCK, "LOCK_EX on a file of the machine"))
                }
                nr::FCNTL if program.u32(lock) as u16 == WRITE_LOCK => Err(errno::EBADF),
                _ => Ok(Step::Done(0)),
            };
        }
        match linux(program, call.number, [descriptor, attempt, lock]) {
            Err(errno::EAGAIN) if waits => {}
            Err(error) => return Err(error),
            Ok(_) => {
                self.wake_lock_waiters();
                return Ok(Step::Done(0));
            }
        }
        let is_posix = call.number == nr::FCNTL && command == SET_WAITING;
        let holder = if is_posix { self.lock_holder(descriptor, lock, program)? } else { 0 };
        if self.waits_for_caller(holder) {
            return Err(errno::EDEADLK);
        }
        self.fs.lock_waiters = true;
        Ok(self.wait(Wait::Lock, holder as u64, NEVER))
    }

    /// `F_GETLK` and `F_OFD_GETLK`, with the holder's simulated process id.
    fn test_lock<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer {
        let lock = call.args[2];
        linux(program, call.number, call.args)?;
        let real = program.u32(lock + HOLDER);
        if program.u32(lock) as u16 != UNLOCKED && real != u32::MAX {
            let holder = self.place_of_real(real);
            program.put_u32(lock + HOLDER, &[self.shown_id(self.processes[holder].id)]);
        }
        Ok(0)
    }

    /// The place of the process whose lock conflicts with this one; 0 if it belongs to no process.
    fn lock_holder<P: Program>(&mut self, descriptor: u64, lock: u64, program: &mut P) -> Answer<usize> {
        let mut copy = [0, 8, 16, HOLDER].map(|offset| program.u64(lock + offset));
        linux(program, nr::FCNTL, [descriptor, GET, copy.as_mut_ptr() as u64])?;
        Ok(self.place_of_real(copy[3] as u32))
    }

    fn place_of_real(&self, real: u32) -> usize {
        let has =
            |place: &usize| self.processes[*place].life == Life::Alive && self.processes[*place].real == real;
        self.places().find(has).unwrap_or(0)
    }

    /// Whether a process waits, through a chain of locks, for the calling one.
    fn waits_for_caller(&self, mut holder: usize) -> bool {
        for _ in 0..PROCESSES {
            if holder == 0 || holder == self.process() {
                return holder != 0;
            }
            let waiter = self.owned(holder).iter().find(|thread| self.waits_for_lock(*thread));
            holder = waiter.map_or(0, |thread| self.threads[thread].key as usize);
        }
        false
    }

    fn waits_for_lock(&self, thread: usize) -> bool {
        self.threads[thread].state == State::Waiting && self.threads[thread].wait == Wait::Lock
    }

    /// A lock may be released before any other thread runs.
    pub(crate) fn wake_lock_waiters(&mut self) {
        if core::mem::take(&mut self.fs.lock_waiters) {
            for thread in self.thread_places() {
                if self.waits_for_lock(thread) {
                    self.wake(thread, Woken::Event);
                }
            }
        }
    }
}
