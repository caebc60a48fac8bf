//! Counts the timeouts with which programs wait, so that a hunt can make faults last just as long.

use crate::address::NODES;
use crate::thread::Wait;
use crate::{Kernel, NEVER};

const MILLISECOND: u64 = 1_000_000;
/// Configured timeouts are multiples of this. Most other times are what was left of a timer.
const STEP: u64 = 10 * MILLISECOND;
/// Timeouts of up to 30 s are counted.
const STEPS: usize = 3001;
/// Runtimes subtract the time that has passed since they read the clock, and round to milliseconds.
const SLACK: u64 = MILLISECOND + MILLISECOND / 10;

/// A row for each node, and the last one for all client programs.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Waits {
    counts: [[u16; STEPS]; NODES + 1],
    is_concurrent: [bool; NODES + 1],
}

impl Waits {
    pub const ZERO: Waits = Waits { counts: [[0; STEPS]; NODES + 1], is_concurrent: [false; NODES + 1] };
}

/// The number of steps in a timeout, if it is about a whole number of them.
fn steps(timeout: u64) -> Option<usize> {
    let nearest = timeout.saturating_add(STEP / 2) / STEP;
    ((1..STEPS as u64).contains(&nearest) && timeout.abs_diff(nearest * STEP) <= SLACK)
        .then_some(nearest as usize)
}

impl Kernel {
    /// The running thread begins to wait. A sleep is no timeout, because nothing that it awaits can be late.
    pub(crate) fn count_wait(&mut self, wait: Wait, until: u64) {
        let process = &self.processes[self.process()];
        let row = usize::from(process.host).min(NODES);
        let is_engine = row == NODES && process.parent == 0;
        if is_engine || !matches!(wait, Wait::File | Wait::Poll | Wait::Epoll | Wait::Futex | Wait::Semaphore)
        {
            return;
        }
        let is_child =
            process.parent != 0 && self.processes[usize::from(process.parent)].host == process.host;
        self.waits.is_concurrent[row] |= process.threads > 1 || is_child;
        if until != NEVER
            && !self.me().resumed
            && let Some(steps) = steps(until.saturating_sub(self.now))
        {
            let count = &mut self.waits.counts[row][steps];
            *count = count.saturating_add(1);
        }
    }

    /// The timeouts of a node's waits in milliseconds, each with its count; for `None`, those of the client programs.
    #[doc(hidden)]
    pub fn timeouts(&self, node: Option<usize>) -> impl Iterator<Item = (u64, u64)> {
        let counts = self.waits.counts[node.unwrap_or(NODES)].iter().zip(0..);
        counts
            .filter(|(count, _)| **count > 0)
            .map(|(count, steps)| (steps * STEP / MILLISECOND, u64::from(*count)))
    }

    /// Whether a node has had several threads or processes.
    #[doc(hidden)]
    pub fn is_concurrent(&self, node: usize) -> bool {
        self.waits.is_concurrent[node]
    }
}

#[cfg(test)]
mod tests {
    use std::vec::Vec;

    use super::*;
    use crate::testing::simulate;

    #[test]
    fn round_timeouts_count_but_sleeps_and_remainders_do_not() {
        simulate(&[0], |w| {
            w.k.current = 1;
            for (wait, micros) in [
                (Wait::Poll, 250_000),
                (Wait::Epoll, 249_000),
                (Wait::Futex, 2_999_950),
                (Wait::Epoll, 1_234_000),
                (Wait::Sleep, 500_000),
                (Wait::Poll, 3_600_000_000),
            ] {
                w.k.count_wait(wait, w.k.now + micros * 1000);
            }
            assert_eq!(Vec::from_iter(w.k.timeouts(Some(0))), [(250, 2), (3000, 1)]);
            assert_eq!(w.k.timeouts(None).count(), 0);
        });
    }
}
