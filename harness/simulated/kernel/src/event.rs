//! eventfd, timerfd, pidfd and `/dev/urandom`.

use crate::file::ready::{IN, OUT};
use crate::file::{CLOEXEC, Kind, NONBLOCK, has_unknown};
use crate::stream::Span;
use crate::thread::after;
use crate::{Kernel, NEVER, Program, THREADS, errno, numbers as nr};

const EFD_SEMAPHORE: u64 = 1;
const TFD_TIMER_ABSTIME: u64 = 1;
const TFD_TIMER_CANCEL_ON_SET: u64 = 2;

impl Kernel {
    /// `eventfd2`.
    pub(crate) fn open_event<P: Program>(&mut self, value: u64, flags: u64, program: &mut P) -> i64 {
        if has_unknown(flags, EFD_SEMAPHORE | NONBLOCK | CLOEXEC) {
            return errno::EINVAL;
        }
        let Some(file) = self.make(Kind::Event, flags) else { return errno::ENFILE };
        self.files[file].count = value & 0xffff_ffff;
        self.files[file].semaphore = flags & EFD_SEMAPHORE != 0;
        self.describe(file, flags, program)
    }

    /// Reads the counter of an eventfd or a timerfd, or random bytes.
    pub(crate) fn read_value<P: Program>(&mut self, file: usize, span: Span, program: &mut P) -> i64 {
        let f = &mut self.files[file];
        if f.kind == Kind::Random {
            let mut place = 0;
            while let Some((to, len)) = span.buffers.get(place, program) {
                self.fill(to, len as u64, program);
                place += 1;
            }
            return span.len as i64;
        }
        if span.len < 8 {
            return errno::EINVAL;
        }
        if f.count == 0 {
            return errno::EAGAIN;
        }
        let value = if f.semaphore { 1 } else { f.count };
        span.buffers.scatter(0, &value.to_le_bytes(), program);
        f.count -= value;
        if f.kind == Kind::Event {
            self.announce(file, OUT);
        }
        8
    }

    pub(crate) fn write_event<P: Program>(&mut self, file: usize, span: Span, program: &mut P) -> i64 {
        let mut bytes = [0xff; 8];
        if span.len >= 8 {
            span.buffers.gather(0, &mut bytes, program);
        }
        let value = u64::from_le_bytes(bytes);
        if value == u64::MAX {
            return errno::EINVAL;
        }
        let Some(sum) = self.files[file].count.checked_add(value).filter(|sum| *sum < u64::MAX) else {
            return errno::EAGAIN;
        };
        self.files[file].count = sum;
        self.announce(file, IN);
        8
    }

    /// Writes random bytes for a program.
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
        // CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_BOOTTIME and the two alarm clocks.
        if has_unknown(flags, NONBLOCK | CLOEXEC) || !matches!(clock as u32, 0 | 1 | 7..=9) {
            return errno::EINVAL;
        }
        let Some(file) = self.make(Kind::Timer, flags) else { return errno::ENFILE };
        self.files[file].wall = matches!(clock as u32, 0 | 8);
        self.describe(file, flags, program)
    }

    /// `timerfd_settime`.
    pub(crate) fn set_timer<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [descriptor, flags, new, old, ..] = args;
        let file = self.file(descriptor);
        let invalid =
            [new, new + 16].map(|at| (program.u64(at) as i64) < 0 || program.u64(at + 8) >= 1_000_000_000);
        if invalid.contains(&true) || has_unknown(flags, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET) {
            return errno::EINVAL;
        }
        let (wall, absolute) = (self.files[file].wall, flags & TFD_TIMER_ABSTIME != 0);
        if wall && absolute && flags & TFD_TIMER_CANCEL_ON_SET != 0 {
            return self.unsupported(nr::TIMERFD_SETTIME, "TFD_TIMER_CANCEL_ON_SET");
        }
        let (period, first) = (program.time(new), program.time(new + 16));
        if old != 0 {
            self.read_timer(file, old, program);
        }
        let due = match first {
            0 => NEVER,
            _ if !absolute => after(self.now, first),
            _ if wall => self.when(first),
            _ => first.max(self.now),
        };
        let f = &mut self.files[file];
        (f.period, f.count, f.due) = (period, 0, due);
        self.timers.set(THREADS + file, due);
        0
    }

    /// `timerfd_gettime`.
    pub(crate) fn read_timer<P: Program>(&mut self, file: usize, to: u64, program: &mut P) -> i64 {
        let f = &self.files[file];
        let left = if f.due == NEVER || f.due == 0 { 0 } else { f.due.saturating_sub(self.now).max(1) };
        program.put_time(to, f.period);
        program.put_time(to + 16, left);
        0
    }

    pub(crate) fn timer_due(&mut self, file: usize) {
        let f = &mut self.files[file];
        let missed = self.now.saturating_sub(f.due).checked_div(f.period).unwrap_or(0);
        f.count += 1 + missed;
        f.due = if f.period > 0 { after(f.due + missed * f.period, f.period) } else { NEVER };
        self.timers.set(THREADS + file, f.due);
        self.announce(file, IN);
    }

    /// A pidfd for the process with this id.
    pub(crate) fn open_process<P: Program>(
        &mut self,
        id: u32,
        ended: bool,
        flags: u64,
        program: &mut P,
    ) -> i64 {
        let Some(file) = self.make(Kind::Process, flags) else { return errno::ENFILE };
        (self.files[file].count, self.files[file].end.finished) = (id.into(), ended);
        self.tables.listed.insert(file);
        self.describe(file, CLOEXEC, program)
    }

    /// The process id behind a pidfd, and whether the descriptor is nonblocking.
    pub(crate) fn process_of_descriptor(&self, descriptor: u64) -> Option<(u32, bool)> {
        let f = &self.files[self.file(descriptor)];
        (f.kind == Kind::Process).then_some((f.count as u32, f.nonblocking))
    }

    /// Makes the pidfds of a process readable.
    pub(crate) fn process_files_ended(&mut self, id: u32) {
        let mut at = 0;
        while let Some(file) = self.tables.listed.get(at) {
            let f = &mut self.files[file];
            if f.kind == Kind::Process && f.count == u64::from(id) {
                f.end.finished = true;
                self.announce(file, IN);
            }
            at += 1;
        }
    }

    /// Wakes whoever waits for a signalfd on the host of a process that has a new pending signal.
    pub(crate) fn signal_files_changed(&mut self, process: usize) {
        let mut at = 0;
        while let Some(file) = self.tables.listed.get(at) {
            if self.files[file].kind == Kind::Signals && self.files[file].host == self.processes[process].host
            {
                self.announce(file, IN);
            }
            at += 1;
        }
    }
}
