//! Event counters, timers and random numbers, as files.

use crate::file::{Kind, NONBLOCK};
use crate::stream::Buffers;
use crate::thread::after;
use crate::{Kernel, NEVER, Program, THREADS, errno};

impl Kernel {
    /// `eventfd2`.
    pub(crate) fn open_event<P: Program>(&mut self, value: u64, flags: u64, program: &mut P) -> i64 {
        let Some(file) = self.make(Kind::Event, flags) else { return errno::EMFILE };
        self.files[file].count = value & 0xffff_ffff;
        self.files[file].semaphore = flags & 1 == 1;
        self.describe(file, flags, program)
    }

    /// Reads from what gives 8 bytes at a time, or any number of random ones.
    pub(crate) fn read_value<P: Program>(&mut self, file: usize, buffers: Buffers, program: &mut P) -> i64 {
        let (to, len) = match buffers {
            Buffers::One(to, len) => (to, len),
            Buffers::List(list, _) => (program.u64(list), program.u64(list + 8)),
        };
        if self.files[file].kind == Kind::Random {
            return self.fill(to, len, program);
        }
        if len < 8 {
            return errno::EINVAL;
        }
        let f = &mut self.files[file];
        if f.count == 0 {
            return errno::EAGAIN;
        }
        let value = if f.semaphore { 1 } else { f.count };
        f.count -= value;
        let event = f.kind == Kind::Event;
        program.put_u64(to, &[value]);
        if event {
            self.changed(file);
        }
        8
    }

    /// Writes to an event.
    pub(crate) fn write_event<P: Program>(&mut self, file: usize, buffers: Buffers, program: &mut P) -> i64 {
        let from = match buffers {
            Buffers::One(from, 8..) => from,
            Buffers::List(list, _) if program.u64(list + 8) >= 8 => program.u64(list),
            _ => return errno::EINVAL,
        };
        let value = program.u64(from);
        if value == u64::MAX {
            return errno::EINVAL;
        }
        let Some(sum) = self.files[file].count.checked_add(value).filter(|sum| *sum < u64::MAX) else {
            return errno::EAGAIN;
        };
        self.files[file].count = sum;
        self.changed(file);
        8
    }

    /// Random bytes for a program.
    pub(crate) fn fill<P: Program>(&mut self, to: u64, len: u64, program: &mut P) -> i64 {
        let mut left = len;
        while left > 0 {
            let bytes = self.chance().to_le_bytes();
            let piece = left.min(8);
            program.write(to + len - left, &bytes[..piece as usize]);
            left -= piece;
        }
        len as i64
    }

    /// `timerfd_create`.
    pub(crate) fn open_timer<P: Program>(&mut self, clock: u64, flags: u64, program: &mut P) -> i64 {
        let Some(file) = self.make(Kind::Timer, flags & (NONBLOCK | crate::file::CLOEXEC)) else {
            return errno::EMFILE;
        };
        // Whether its absolute times are the wall clock's.
        self.files[file].epoll = u16::from(clock == 0);
        self.describe(file, flags, program)
    }

    /// `timerfd_settime`.
    pub(crate) fn set_timer<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [descriptor, flags, new, old, ..] = args;
        let file = self.file(descriptor);
        if self.files[file].kind != Kind::Timer {
            return errno::EINVAL;
        }
        if old != 0 {
            self.read_timer(file, old, program);
        }
        let (period, first) = (program.time(new), program.time(new + 16));
        let wall = self.files[file].epoll == 1;
        let due = match (first, flags & 1 == 1) {
            (0, _) => NEVER,
            (first, false) => after(self.now, first),
            (first, true) if wall => self.when(first),
            (first, true) => first.max(self.now),
        };
        let f = &mut self.files[file];
        (f.period, f.count, f.due) = (period, 0, due);
        self.timers.set(THREADS + file, due);
        0
    }

    /// What `timerfd_gettime` says of a timer.
    pub(crate) fn read_timer<P: Program>(&mut self, file: usize, to: u64, program: &mut P) {
        let f = &self.files[file];
        let left = if f.due == NEVER || f.due == 0 { 0 } else { f.due.saturating_sub(self.now).max(1) };
        program.put_time(to, f.period);
        program.put_time(to + 16, left);
    }

    pub(crate) fn timer_due(&mut self, file: usize) {
        let f = &mut self.files[file];
        f.count += 1;
        f.due = if f.period > 0 { f.due + f.period } else { NEVER };
        let due = f.due;
        self.timers.set(THREADS + file, due);
        self.changed(file);
    }
}
