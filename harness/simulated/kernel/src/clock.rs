//! What programs are told of time, and sleeping.

use crate::thread::{Wait, after};
use crate::{Kernel, Program, Step, errno};

/// What a reading of the clock takes, less than other calls.
const READING: u64 = 30;
/// Linux lets sleepers lie in for so long.
const SLACK: u64 = 50_000;

impl Kernel {
    /// A clock's time.
    fn clock(&mut self, clock: u64) -> u64 {
        // CLOCK_REALTIME, CLOCK_REALTIME_COARSE and CLOCK_TAI.
        if matches!(clock, 0 | 5 | 11) { self.wall() } else { self.now }
    }

    pub(crate) fn clock_gettime<P: Program>(&mut self, clock: u64, to: u64, program: &mut P) -> i64 {
        self.now += READING;
        let time = self.clock(clock);
        program.put_time(to, time);
        0
    }

    pub(crate) fn gettimeofday<P: Program>(&mut self, to: u64, program: &mut P) -> i64 {
        if to != 0 {
            let now = self.wall();
            program.put_u64(to, &[now / 1_000_000_000, now % 1_000_000_000 / 1000]);
        }
        0
    }

    /// When a wait of so many nanoseconds ends.
    pub(crate) fn slack(&self, nanos: u64) -> u64 {
        after(self.now, if nanos == 0 { 0 } else { nanos.max(SLACK) })
    }

    pub(crate) fn sleep(&mut self, until: u64) -> Step {
        match self.me().resumed {
            true => Step::Done(0),
            false => self.wait(Wait::Sleep, 0, until),
        }
    }

    /// `clock_nanosleep`.
    pub(crate) fn clock_sleep<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> Step {
        let [clock, flags, time, ..] = args;
        let time = program.time(time);
        let until = match (flags & 1 == 1, clock) {
            (false, _) => self.slack(time),
            (true, 0 | 11) => self.when(time),
            (true, _) => time,
        };
        self.sleep(until)
    }

    /// Milliseconds of `poll` and `epoll_wait`.
    pub(crate) fn millis(&self, millis: u64) -> u64 {
        match u64::try_from(millis as i32) {
            Ok(millis) => self.slack(millis * 1_000_000),
            Err(_) => crate::NEVER,
        }
    }

    /// `getrusage`: programs have used no more time than there was.
    pub(crate) fn usage<P: Program>(&mut self, to: u64, program: &mut P) -> i64 {
        program.put_u64(to, &[0; 18]);
        program.put_u64(to, &[self.now / 1_000_000_000, self.now % 1_000_000_000 / 1000]);
        0
    }

    /// `sysinfo`, without what changes from moment to moment.
    pub(crate) fn sysinfo<P: Program>(&mut self, to: u64, program: &mut P) -> i64 {
        const MEMORY: u64 = 4 << 30;
        program.put_u64(to, &[self.now / 1_000_000_000, 0, 0, 0, MEMORY, MEMORY / 2, 0, 0, 0, 0, 1, 0, 0, 0]);
        program.put_u32(to + 104, &[1]);
        0
    }

    /// `setitimer` and `alarm`.
    pub(crate) fn set_alarm(&mut self, first: u64, period: u64) {
        let process = self.process();
        let due = if first == 0 { 0 } else { self.now + first };
        self.processes[process].alarm = [due, period];
        let slot = crate::THREADS + crate::FILES + process;
        self.timers.set(slot, if due == 0 { crate::NEVER } else { due });
    }

    pub(crate) fn setitimer<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [which, new, old, ..] = args;
        if which != 0 {
            return errno::EINVAL;
        }
        if old != 0 {
            let [due, period] = self.mine().alarm;
            let left = due.saturating_sub(self.now);
            for (at, time) in [(old, period), (old + 16, left)] {
                program.put_u64(at, &[time / 1_000_000_000, time % 1_000_000_000 / 1000]);
            }
        }
        let mut micros = |at: u64| program.u64(at) * 1_000_000_000 + program.u64(at + 8) * 1000;
        let (period, first) = (micros(new), micros(new + 16));
        self.set_alarm(first, period);
        0
    }

    pub(crate) fn alarm_due(&mut self, process: usize) {
        let [due, period] = self.processes[process].alarm;
        let next = if period == 0 { 0 } else { due + period };
        self.processes[process].alarm[0] = next;
        if next != 0 {
            self.timers.set(crate::THREADS + crate::FILES + process, next);
        }
        self.notify(process, crate::signal::ALARM);
    }
}
