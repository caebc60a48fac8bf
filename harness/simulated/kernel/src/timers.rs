//! What happens at which time: a heap with one place for each thing that may wait.

/// How many things may wait.
const SIZE: usize = crate::THREADS + crate::FILES + crate::alarms::ALARMS;

/// The heap. All zero is an empty one.
#[repr(C)]
#[derive(Debug)]
pub struct Timers {
    len: u32,
    /// Slots, the earliest first; a slot's place in here, plus one, is in `place`.
    heap: [u32; SIZE],
    place: [u32; SIZE],
    time: [u64; SIZE],
}

impl Timers {
    /// No timers.
    pub const NONE: Timers = Timers { len: 0, heap: [0; SIZE], place: [0; SIZE], time: [0; SIZE] };

    /// Sets a slot's time, or clears it with [`crate::NEVER`].
    pub fn set(&mut self, slot: usize, time: u64) {
        let at = match (self.place[slot] as usize, time) {
            (0, crate::NEVER) => return,
            (place, crate::NEVER) => return self.remove(place - 1),
            (0, _) => {
                let end = self.len as usize;
                self.len += 1;
                self.put(end, slot as u32);
                end
            }
            (place, _) => place - 1,
        };
        self.time[slot] = time;
        let at = self.rise(at);
        self.sink(at);
    }

    /// The earliest time; never if there is none.
    pub fn next(&self) -> u64 {
        if self.len == 0 { crate::NEVER } else { self.time[self.heap[0] as usize] }
    }

    /// Takes out a slot that is due.
    pub fn due(&mut self, now: u64) -> Option<usize> {
        if self.next() > now || self.len == 0 {
            return None;
        }
        let slot = self.heap[0] as usize;
        self.remove(0);
        Some(slot)
    }

    fn remove(&mut self, at: usize) {
        self.place[self.heap[at] as usize] = 0;
        self.len -= 1;
        let last = self.len as usize;
        if at != last {
            self.put(at, self.heap[last]);
            let at = self.rise(at);
            self.sink(at);
        }
    }

    fn put(&mut self, at: usize, slot: u32) {
        self.heap[at] = slot;
        self.place[slot as usize] = at as u32 + 1;
    }

    /// Equal times go by slot, so that the order of arrival leaves no trace.
    fn before(&self, a: usize, b: usize) -> bool {
        let key = |at: usize| (self.time[self.heap[at] as usize], self.heap[at]);
        key(a) < key(b)
    }

    fn swap(&mut self, a: usize, b: usize) {
        let (x, y) = (self.heap[a], self.heap[b]);
        self.put(a, y);
        self.put(b, x);
    }

    fn rise(&mut self, mut at: usize) -> usize {
        while at > 0 && self.before(at, (at - 1) / 2) {
            self.swap(at, (at - 1) / 2);
            at = (at - 1) / 2;
        }
        at
    }

    fn sink(&mut self, mut at: usize) {
        loop {
            let mut least = at;
            for child in [2 * at + 1, 2 * at + 2] {
                if child < self.len as usize && self.before(child, least) {
                    least = child;
                }
            }
            if least == at {
                return;
            }
            self.swap(at, least);
            at = least;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Random;
    use std::collections::BTreeMap;
    use std::vec::Vec;

    #[test]
    fn slots_come_at_their_last_time_in_order() {
        let (mut timers, mut random) = (Timers::NONE, Random::new(1));
        let mut wanted = BTreeMap::new();
        for _ in 0..5000 {
            let slot = random.below(300) as usize;
            let time = match random.below(4) {
                0 => crate::NEVER,
                _ => random.below(1000),
            };
            timers.set(slot, time);
            wanted.insert(slot, time);
        }
        let mut expected: Vec<_> =
            wanted.into_iter().filter(|w| w.1 != crate::NEVER).map(|(slot, time)| (time, slot)).collect();
        expected.sort_unstable();
        let mut seen = Vec::new();
        while timers.next() != crate::NEVER {
            let time = timers.next();
            seen.push((time, timers.due(time).unwrap()));
        }
        assert_eq!(seen, expected);
        assert_eq!(timers.due(crate::NEVER), None);
    }
}
