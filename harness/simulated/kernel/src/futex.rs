//! Futexes within a process, and between processes that share memory.

mod owned;

use crate::thread::{Wait, Woken, after};
use crate::{Kernel, NEVER, Program, Step, errno, numbers as nr};

const ALL: u32 = u32::MAX;
/// The timeout refers to the wall clock.
const REALTIME: u64 = 256;
/// The futex is not shared with other processes.
const PRIVATE: u64 = 128;
/// The smallest size of a page, which divides all others.
const PAGE: u64 = 4096;

impl Kernel {
    pub(crate) fn futex_wake(&mut self, operation: u64, address: u64, count: u32, bits: u32) -> i64 {
        self.wake_futex_of(self.process(), operation, address, count, bits)
    }

    /// Wakes up to `count` threads that wait at an address of a process, the longest-waiting first.
    fn wake_futex_of(&mut self, process: usize, operation: u64, address: u64, count: u32, bits: u32) -> i64 {
        let mut woken = 0;
        while woken < count {
            let waiting = self.on_futexes.and(&self.owned[process]);
            let first = waiting
                .iter()
                .filter(|&t| self.threads[t].key == address && self.threads[t].bits & bits != 0)
                .min_by_key(|&t| self.threads[t].order);
            let Some(first) = first else { break };
            self.wake(first, Woken::Event);
            self.favour_if_compiler(first);
            woken += 1;
        }
        if operation & PRIVATE == 0 && woken < count {
            woken += self.wake_other_processes(process, address, bits);
        }
        woken.min(count).into()
    }

    /// Shared memory may have another address in each process, but always the same offset within its page. So this
    /// wakes all that may wait for the futex. Programs must expect spurious wake-ups on Linux too.
    fn wake_other_processes(&mut self, process: usize, address: u64, bits: u32) -> u32 {
        let (host, waiting, mut woken) = (self.processes[process].host, self.on_futexes, 0);
        for thread in waiting.iter() {
            let t = &self.threads[thread];
            let may_be_it = t.shares_futex && t.key % PAGE == address % PAGE && t.bits & bits != 0;
            if may_be_it && t.process as usize != process && self.processes[t.process as usize].host == host {
                self.wake(thread, Woken::Event);
                woken += 1;
            }
        }
        woken
    }

    /// Wakes the thread that waits for the end of the running one.
    pub(crate) fn wake_joiner(&mut self, address: u64) {
        self.futex_wake(PRIVATE, address, 1, ALL);
    }

    fn begin_futex_wait(&mut self, operation: u64, bits: u32) {
        let me = self.me();
        (me.bits, me.shares_futex) = (bits, operation & PRIVATE == 0);
    }

    pub(crate) fn futex<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [address, operation, value, time, other, last] = args;
        Step::Done(match operation & 127 {
            _ if !address.is_multiple_of(4) => errno::EINVAL,
            9 | 10 if last as u32 == 0 => errno::EINVAL,
            0 | 9 => return self.futex_wait(args, program),
            1 => self.futex_wake(operation, address, value as u32, ALL),
            10 => self.futex_wake(operation, address, value as u32, last as u32),
            // FUTEX_REQUEUE and FUTEX_CMP_REQUEUE.
            4 if program.u32(address) != last as u32 => errno::EAGAIN,
            3 | 4 => {
                let woken = self.futex_wake(operation, address, value as u32, ALL);
                woken + self.futex_move(operation, address, other, time as u32 as usize)
            }
            5 => {
                let met = futex_operation(other, last as u32, program);
                let woken = self.futex_wake(operation, address, value as u32, ALL);
                woken + if met { self.futex_wake(operation, other, time as u32, ALL) } else { 0 }
            }
            6 | 8 | 13 => return self.futex_lock(args, program),
            7 => self.futex_unlock(address, operation, program),
            11 | 12 => self.unsupported(nr::FUTEX, "requeueing to a futex with priority inheritance"),
            _ => errno::ENOSYS,
        })
    }

    fn futex_wait<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [address, operation, value, time, _, bits] = args;
        let with_bits = operation & 127 == 9;
        if self.me().resumed {
            return Step::Done(if self.me().woken == Woken::Timeout { errno::ETIMEDOUT } else { 0 });
        }
        if program.u32(address) != value as u32 {
            return Step::Done(errno::EAGAIN);
        }
        let until = match (time, with_bits) {
            (0, _) => NEVER,
            (_, false) => after(self.now, program.time(time)),
            (_, true) if operation & REALTIME != 0 => self.when(program.time(time)),
            (_, true) => program.time(time),
        };
        if until <= self.now {
            return Step::Done(errno::ETIMEDOUT);
        }
        self.begin_futex_wait(operation, if with_bits { bits as u32 } else { ALL });
        self.wait(Wait::Futex, address, until)
    }

    /// Lets those who wait at one address wait at another.
    fn futex_move(&mut self, operation: u64, from: u64, to: u64, most: usize) -> i64 {
        let waiting = self.on_futexes.and(&self.owned[self.process()]);
        // The new address is unknown in other processes, so their threads wake up instead.
        let shared = operation & PRIVATE == 0 && most > 0;
        let mut moved =
            if shared { self.wake_other_processes(self.process(), from, ALL) as usize } else { 0 };
        for thread in waiting.iter() {
            if self.threads[thread].key == from && moved < most {
                self.threads[thread].key = to;
                moved += 1;
            }
        }
        moved.min(most) as i64
    }
}

/// The second half of FUTEX_WAKE_OP: changes a number, and says whether what it was meets the condition.
fn futex_operation<P: Program>(address: u64, code: u32, program: &mut P) -> bool {
    let old = program.u32(address);
    let field = |from: u32| ((code << from) as i32 >> 20) as u32;
    let (shifted, argument, against) = (code >> 31 == 1, field(8), field(20) as i32);
    let argument = if shifted { 1 << (argument & 31) } else { argument };
    let new = match code >> 28 & 7 {
        0 => argument,
        1 => old.wrapping_add(argument),
        2 => old | argument,
        3 => old & !argument,
        _ => old ^ argument,
    };
    program.put_u32(address, &[new]);
    let old = old as i32;
    match code >> 24 & 15 {
        0 => old == against,
        1 => old != against,
        2 => old < against,
        3 => old <= against,
        4 => old > against,
        _ => old >= against,
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::simulate;
    use crate::{Step, numbers as nr};

    #[test]
    fn a_host_shares_futexes_unless_they_are_private() {
        const WAKE: u64 = 1;
        simulate(&[0, 1], |w| {
            w.k.current = 1;
            let (_, thread) = w.k.fork(17, 0).unwrap();
            assert_eq!(w.call(thread, nr::FUTEX, &[8, 0, 0, 0]), Step::Wait);
            assert_eq!(w.done(1, nr::FUTEX, &[8, WAKE | super::PRIVATE, 1]), 0);
            assert_eq!(w.done(2, nr::FUTEX, &[8, WAKE, 1]), 0, "another host");
            assert_eq!(w.done(1, nr::FUTEX, &[0x5008, WAKE, 1]), 1, "mapped elsewhere");
        });
    }
}
