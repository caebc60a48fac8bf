//! Orders events that have the same time. Ranks cannot express that each process keeps its order while all of them overlap.

use rustc_hash::FxHashMap;

use super::{History, NEVER, Outcome};
use crate::ProcessId;

impl History {
    /// Delays events by a nanosecond wherever only their ranks put a completion before an invocation.
    pub(crate) fn separate_ties(&mut self) {
        let ends =
            (0..self.len()).filter(|&i| self.completed[i] != NEVER).map(|i| (self.completed[i], i, true));
        let mut events = Vec::from_iter((0..self.len()).map(|i| (self.invoked[i], i, false)).chain(ends));
        events.sort_unstable();
        let (mut now, mut after_end) = (0, false);
        for (_, i, is_end) in events {
            let time = if is_end { &mut self.end[i] } else { &mut self.start[i] };
            now = (now + u64::from(after_end && !is_end)).max(*time);
            (*time, after_end) = (now, is_end);
            self.end[i] = self.end[i].max(now);
        }
    }

    /// Moves times that were widened by `error` to the clock of the `exact` processes: theirs have no error, and all others twice that.
    pub(crate) fn take_clock_of(&mut self, exact: impl Fn(ProcessId) -> bool, error: u64) {
        let mut ends = FxHashMap::default();
        for ((start, end), &process) in self.start.iter_mut().zip(&mut self.end).zip(&self.process) {
            if !exact(process) {
                (*start, *end) = (start.saturating_sub(error), end.saturating_add(error));
                continue;
            }
            // Widening has cut the earliest starts off at 0.
            *start = if *start == 0 { ends.get(&process).copied().unwrap_or(0) } else { *start + error };
            *end = if *end == u64::MAX { *end } else { (*end - error).max(*start) };
            ends.insert(process, if *end == u64::MAX { *start } else { *end });
        }
    }

    /// Ranks events by time. Where times are equal, those of the `ordered` processes follow the order of their operations, and the others
    /// overlap all.
    pub(crate) fn order_ties(&mut self, ordered: impl Fn(ProcessId) -> bool) {
        let mut order = Vec::from_iter(0..self.len() as u32);
        order.sort_by_key(|&i| (self.start[i as usize], ordered(self.process[i as usize])));
        self.permute(&order);
        let mut events = Vec::with_capacity(2 * self.len());
        for i in 0..self.len() {
            let (first, last) = if ordered(self.process[i]) { (1u8, 1) } else { (0, 2) };
            events.push((self.start[i], first, i, false));
            events.extend((self.outcome[i] != Outcome::Info).then_some((self.end[i], last, i, true)));
        }
        events.sort_unstable();
        self.completed.fill(NEVER);
        for (rank, (_, _, i, is_end)) in events.into_iter().enumerate() {
            *(if is_end { &mut self.completed[i] } else { &mut self.invoked[i] }) = rank as u32;
        }
    }
}
