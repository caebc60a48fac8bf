//! Orders events that have the same time. Ranks cannot express that each process keeps its order while all of them overlap.

use super::{History, NEVER, Outcome};
use crate::ProcessId;

impl History {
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
