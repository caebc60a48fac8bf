//! Clocks and sleeping.

use crate::thread::{Wait, after};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

pub(crate) const SECOND: u64 = 1_000_000_000;
/// The virtual time that reading a clock takes, on top of the call.
const READING: u64 = 30;
/// The shortest sleep, as Linux' default timer slack makes it.
const SLACK: u64 = 50_000;
/// The processor time that a system call counts as. Computing counts as none.
const CALL_TIME: u64 = 1_000;
const ABSOLUTE: u64 = 1;

/// A clock. All zero is the monotonic one.
#[repr(u16)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clock {
    Monotonic,
    /// The wall clock of a host.
    Wall(u8),
    /// The processor time of a process or thread, by its place.
    Process(u16),
    Thread(u16),
}

/// Whether a `timespec` is one that Linux accepts as a timeout.
pub(crate) fn is_valid_time<P: Program>(at: u64, program: &mut P) -> bool {
    program.u64(at) as i64 >= 0 && program.u64(at + 8) < SECOND
}

pub(crate) fn put_timeval<P: Program>(to: u64, nanos: u64, program: &mut P) {
    program.put_u64(to, &[nanos / SECOND, nanos % SECOND / 1000]);
}

/// Writes a `rusage` with this much user time.
pub(crate) fn put_usage<P: Program>(to: u64, nanos: u64, program: &mut P) {
    program.put_u64(to, &[0; 18]);
    put_timeval(to, nanos, program);
}

impl Kernel {
    /// Answers a call about time. `None` if it is another kind of call.
    pub(crate) fn clock_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Step> {
        let [a, b, c, ..] = call.args;
        Some(Step::Done(match call.number {
            nr::GETTIMEOFDAY => {
                if a != 0 {
                    put_timeval(a, self.wall(), program);
                }
                if b != 0 {
                    program.put_u64(b, &[0]);
                }
                0
            }
            nr::TIME => {
                let now = self.wall() / SECOND;
                if a != 0 {
                    program.put_u64(a, &[now]);
                }
                now as i64
            }
            nr::CLOCK_GETRES if self.clock(a).is_none() => errno::EINVAL,
            nr::CLOCK_GETRES => {
                if b != 0 {
                    program.put_time(b, 1);
                }
                0
            }
            nr::NANOSLEEP => return Some(self.sleep(1, 0, a, program)),
            nr::CLOCK_NANOSLEEP => return Some(self.sleep(a, b, c, program)),
            nr::ADJTIMEX => self.adjtimex(a, program),
            nr::CLOCK_ADJTIME if a as u32 == 0 => self.adjtimex(b, program),
            nr::CLOCK_ADJTIME => errno::EOPNOTSUPP,
            nr::GETRUSAGE => {
                let used = match a as i32 {
                    0 => self.process_time(self.process()),
                    1 => self.me().calls * CALL_TIME,
                    -1 => self.mine().children_time,
                    _ => return Some(Step::Done(errno::EINVAL)),
                };
                put_usage(b, used, program);
                0
            }
            nr::TIMES => {
                const TICK: u64 = SECOND / 100;
                if a != 0 {
                    let own = self.process_time(self.process());
                    program.put_u64(a, &[own / TICK, 0, self.mine().children_time / TICK, 0]);
                }
                (self.now / TICK) as i64
            }
            nr::SYSINFO => {
                const MEMORY: u64 = 4 << 30;
                program.put_u64(a, &[self.now / SECOND, 0, 0, 0, MEMORY, MEMORY / 2, 0, 0, 0, 0, 1, 0, 0, 0]);
                program.put_u32(a + 104, &[1]);
                0
            }
            _ => return self.timer_call(call, program).map(Step::Done),
        }))
    }

    /// The clock that the running thread means by a `clockid_t`.
    pub(crate) fn clock(&self, id: u64) -> Option<Clock> {
        const OF_THREAD: i32 = 4;
        Some(match id as i32 {
            1 | 4 | 6 | 7 | 9 => Clock::Monotonic,
            0 | 5 | 8 | 11 => Clock::Wall(self.processes[self.process()].host),
            2 => Clock::Process(self.process() as u16),
            3 => Clock::Thread(self.current),
            0.. => return None,
            id if id & 3 == 3 => return None,
            id if id & OF_THREAD != 0 => Clock::Thread(self.thread_meant(!(id >> 3) as u64)? as u16),
            id => Clock::Process(self.process_meant(!(id >> 3) as u64)? as u16),
        })
    }

    pub(crate) fn read_clock(&mut self, clock: Clock) -> u64 {
        match clock {
            Clock::Monotonic => self.now,
            Clock::Wall(host) => self.wall_of(host),
            Clock::Process(process) => self.process_time(process.into()),
            Clock::Thread(thread) => self.threads[thread as usize].calls * CALL_TIME,
        }
    }

    /// The processor time that a process has used.
    pub(crate) fn process_time(&self, process: usize) -> u64 {
        let live: u64 = self.owned[process].iter().map(|t| self.threads[t].calls).sum();
        (live + self.processes[process].calls) * CALL_TIME
    }

    pub(crate) fn clock_gettime<P: Program>(&mut self, id: u64, to: u64, program: &mut P) -> i64 {
        self.now += READING;
        let Some(clock) = self.clock(id) else { return errno::EINVAL };
        program.put_time(to, self.read_clock(clock));
        0
    }

    /// Reports a synchronized clock. Changing it needs a privilege that nodes do not have.
    fn adjtimex<P: Program>(&mut self, at: u64, program: &mut P) -> i64 {
        if program.u32(at) != 0 {
            return errno::EPERM;
        }
        program.put_u64(at, &[0; 26]);
        put_timeval(at + 72, self.wall(), program);
        program.put_u64(at + 88, &[10_000]);
        0
    }

    /// When a wait of so many nanoseconds ends.
    pub(crate) fn slack(&self, nanos: u64) -> u64 {
        after(self.now, if nanos == 0 { 0 } else { nanos.max(SLACK) })
    }

    fn sleep<P: Program>(&mut self, id: u64, flags: u64, time: u64, program: &mut P) -> Step {
        if self.me().resumed {
            return Step::Done(0);
        }
        let Some(clock) = self.clock(id).filter(|_| is_valid_time(time, program)) else {
            return Step::Done(errno::EINVAL);
        };
        let time = program.time(time);
        let until = match clock {
            Clock::Thread(_) => return Step::Done(errno::EINVAL),
            Clock::Process(_) => return Step::Done(self.unsupported(nr::CLOCK_NANOSLEEP, "processor time")),
            _ if flags & ABSOLUTE == 0 => self.slack(time),
            Clock::Wall(_) => self.when(time),
            Clock::Monotonic => time,
        };
        self.wait(Wait::Sleep, 0, until)
    }

    /// Writes the remaining time of a sleep that a signal has interrupted.
    pub(crate) fn sleep_interrupted<P: Program>(&mut self, call: &Call, program: &mut P) {
        let to = match call.number {
            nr::NANOSLEEP => call.args[1],
            nr::CLOCK_NANOSLEEP if call.args[1] & ABSOLUTE == 0 => call.args[3],
            _ => 0,
        };
        if to != 0 {
            program.put_time(to, self.me().until.saturating_sub(self.now));
        }
    }

    /// `sched_yield`. A thread that does little else sleeps for longer and longer, because virtual time would otherwise
    /// advance by only a microsecond per round of its loop.
    pub(crate) fn yield_turn(&mut self) -> Step {
        const PATIENCE: u64 = 64;
        const LONGEST: u64 = 1_000_000;
        let me = self.me();
        if me.resumed {
            return Step::Done(0);
        }
        let [last, streak] = me.yields;
        let streak = if me.calls - last <= 3 { streak + 1 } else { 0 };
        me.yields = [me.calls, streak];
        match streak.checked_sub(PATIENCE) {
            Some(over) => self.wait(Wait::Sleep, 0, self.now + (over * CALL_TIME).min(LONGEST)),
            None => Step::Yield,
        }
    }

    /// When a timeout in milliseconds ends; a negative one never does.
    pub(crate) fn millis(&self, millis: u64) -> u64 {
        match u64::try_from(millis as i32) {
            Ok(millis) => self.slack(millis * 1_000_000),
            Err(_) => crate::NEVER,
        }
    }

    /// When a call with the timeout in this `timespec` ends, also if it is tried again. With a null pointer it never does.
    pub(crate) fn deadline<P: Program>(&mut self, time: u64, program: &mut P) -> u64 {
        match (self.me().resumed, time) {
            (true, _) => self.me().until,
            (false, 0) => crate::NEVER,
            (false, _) => self.slack(program.time(time)),
        }
    }
}
