//! `poll`, `select` and `epoll_wait` with their variants: timeouts, signal masks and waiting.

use crate::file::ready::{ERR, HUP, IN, INVALID, OUT, when};
use crate::file::{Kind, wrong_kind};
use crate::thread::Wait;
use crate::{Call, DESCRIPTORS, Kernel, NEVER, Program, Step, errno, numbers as nr};

const SECOND: u64 = 1_000_000_000;
/// The events that count for the three sets of `select`. There is never urgent data.
const SELECTED: [u32; 3] = [IN | HUP | ERR, OUT | ERR, 0];

/// Where a call has its timeout as a structure, and how many nanoseconds the unit of its second field is.
fn timeout_structure(call: &Call) -> Option<(u64, u64)> {
    match call.number {
        nr::PPOLL => Some((call.args[2], 1)),
        nr::EPOLL_PWAIT2 => Some((call.args[3], 1)),
        nr::PSELECT6 => Some((call.args[4], 1)),
        nr::SELECT => Some((call.args[4], 1000)),
        _ => None,
    }
}

/// The signal mask that a call wants while it waits.
fn signal_mask<P: Program>(call: &Call, program: &mut P) -> Result<Option<u64>, i64> {
    let [_, _, _, d, e, f] = call.args;
    let (at, size) = match call.number {
        nr::PPOLL => (d, e),
        nr::EPOLL_PWAIT | nr::EPOLL_PWAIT2 => (e, f),
        nr::PSELECT6 if f != 0 => (program.u64(f), program.u64(f + 8)),
        _ => (0, 0),
    };
    match (at, size) {
        (0, _) => Ok(None),
        (_, 8) => Ok(Some(program.u64(at))),
        _ => Err(errno::EINVAL),
    }
}

impl Kernel {
    pub(crate) fn wait_for_events<P: Program>(&mut self, call: &Call, program: &mut P) -> Result<Step, i64> {
        let [a, b, c, d, ..] = call.args;
        let until = if self.me().resumed { self.me().until } else { self.deadline_of(call, program)? };
        let mask = signal_mask(call, program)?;
        let waits = !self.late(until);
        let (count, instance) = match call.number {
            nr::POLL | nr::PPOLL => (self.poll(a, b as u32, waits, program)?, 0),
            nr::SELECT | nr::PSELECT6 => (self.select(a as i32, [b, c, d], waits, program)?, 0),
            _ => {
                let instance = self.target(a);
                if self.files[instance].kind != Kind::Epoll || c as i32 <= 0 {
                    return Err(wrong_kind(a, errno::EINVAL, program));
                }
                (self.collect_events(instance, b, u64::from(c as u32), program), instance)
            }
        };
        if let Some(mask) = mask {
            self.mask_during_call(mask);
        }
        // Ready descriptors take precedence over a signal that only the mask lets through.
        let interrupted = mask.is_some() && instance == 0 && self.deliverable(self.current as usize) != 0;
        if count > 0 || !(waits || interrupted) {
            self.restore_mask();
            self.put_time_left(call, until, program);
            return Ok(Step::Done(count));
        }
        if instance == 0 {
            return Ok(self.wait(Wait::Poll, 0, until));
        }
        self.keep_open(instance);
        self.subscribe(instance, IN);
        Ok(self.wait(Wait::Epoll, instance as u64, until))
    }

    fn deadline_of<P: Program>(&mut self, call: &Call, program: &mut P) -> Result<u64, i64> {
        let Some((at, unit)) = timeout_structure(call) else {
            return Ok(self.millis(call.args[if call.number == nr::POLL { 2 } else { 3 }]));
        };
        if at == 0 {
            return Ok(NEVER);
        }
        let (seconds, fraction) = (program.u64(at), program.u64(at + 8));
        // `select` accepts more than a second of microseconds.
        if (seconds as i64) < 0 || (fraction as i64) < 0 || (unit == 1 && fraction >= SECOND) {
            return Err(errno::EINVAL);
        }
        Ok(self.slack(seconds.saturating_mul(SECOND).saturating_add(fraction.saturating_mul(unit))))
    }

    /// `select`, `pselect6` and `ppoll` replace their timeout with the time that is left.
    pub(crate) fn put_time_left<P: Program>(&mut self, call: &Call, until: u64, program: &mut P) {
        if let Some((at, unit)) = timeout_structure(call)
            && call.number != nr::EPOLL_PWAIT2
            && until != NEVER
        {
            let left = until.saturating_sub(self.now);
            let new = [left / SECOND, left % SECOND / unit];
            // A timeout of zero may be in read-only memory.
            if new != [program.u64(at), program.u64(at + 8)] {
                program.put_u64(at, &new);
            }
        }
    }

    /// The events of a descriptor. Files on disk are always ready. With `waits`, the thread subscribes to `wanted`.
    fn check<P: Program>(&mut self, descriptor: u64, wanted: u32, waits: bool, program: &mut P) -> u32 {
        match self.file(descriptor) {
            0 if wrong_kind(descriptor, 0, program) != 0 => INVALID,
            0 => IN | OUT,
            file => {
                if waits {
                    self.subscribe(file, wanted);
                }
                self.ready(file)
            }
        }
    }

    fn poll<P: Program>(&mut self, list: u64, len: u32, waits: bool, program: &mut P) -> Result<i64, i64> {
        if len as usize > DESCRIPTORS {
            return Err(errno::EINVAL);
        }
        let mut count = 0;
        for entry in (list..).step_by(8).take(len as usize) {
            let (descriptor, events) = (program.u32(entry) as i32, program.u32(entry + 4) & 0xffff);
            let found = u64::try_from(descriptor).map_or(0, |descriptor| {
                self.check(descriptor, events, waits && count == 0, program) & (events | ERR | HUP | INVALID)
            });
            program.put_u32(entry + 4, &[events | found << 16]);
            count += i64::from(found != 0);
        }
        Ok(count)
    }

    /// `sets` are those for reading, writing and exceptions. They are overwritten only if the call returns.
    fn select<P: Program>(
        &mut self,
        len: i32,
        sets: [u64; 3],
        waits: bool,
        program: &mut P,
    ) -> Result<i64, i64> {
        let len = usize::try_from(len).map_err(|_| errno::EINVAL)?.min(DESCRIPTORS);
        let words = len.div_ceil(64);
        let mut count = 0;
        for set in (0..3).filter(|set| sets[*set] != 0) {
            for word in 0..words {
                let (mut asked, mut found) = (program.u64(sets[set] + 8 * word as u64), 0_u64);
                asked &= u64::MAX >> (64 * (word + 1)).saturating_sub(len);
                while asked != 0 {
                    let bit = asked.trailing_zeros();
                    asked &= asked - 1;
                    let (descriptor, wanted) = (64 * word as u64 + u64::from(bit), when(set == 1, OUT));
                    let events = self.check(descriptor, wanted, waits && count == 0, program);
                    if events == INVALID {
                        return Err(errno::EBADF);
                    }
                    found |= u64::from(events & SELECTED[set] != 0) << bit;
                }
                count += i64::from(found.count_ones());
                self.tables.scratch[8 * (set * words + word)..][..8].copy_from_slice(&found.to_le_bytes());
            }
        }
        if count > 0 || !waits {
            for set in (0..3).filter(|set| sets[*set] != 0) {
                program.write(sets[set], &self.tables.scratch[8 * set * words..][..8 * words]);
            }
        }
        Ok(count)
    }
}
