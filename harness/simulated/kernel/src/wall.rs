//! Wall clocks. Each node has its own, which may be wrong; that of the harness never is. Monotonic clocks are always right.

use crate::thread::after;
use crate::{Change, EPOCH, Kernel};

/// The rate of true time.
pub const TRUE_RATE: u64 = 1 << 32;

/// A node's wall clock. All zero is one that is right.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Wall {
    wrong: bool,
    /// At this time it showed that one, and since then it has had this rate.
    since: u64,
    shown: i64,
    rate: u64,
    /// How often it was changed, and the latest change that a program has seen.
    generation: u64,
    seen: u64,
}

impl Wall {
    pub(crate) const RIGHT: Wall = Wall { wrong: false, since: 0, shown: 0, rate: 0, generation: 0, seen: 0 };

    pub(crate) fn at(&self, now: u64) -> i64 {
        if !self.wrong {
            return (now + EPOCH) as i64;
        }
        let passed = (u128::from(now - self.since) * u128::from(self.rate)) >> 32;
        self.shown.saturating_add(i64::try_from(passed).unwrap_or(i64::MAX))
    }

    pub(crate) fn change(&mut self, change: Change, now: u64) {
        let (shown, rate) = (self.at(now), if self.wrong { self.rate } else { TRUE_RATE });
        self.generation += 1;
        (self.wrong, self.since) = (change != Change::Reset, now);
        (self.shown, self.rate) = match change {
            Change::Reset => (0, 0),
            Change::Jump(nanos) => (shown.saturating_add(nanos), rate),
            Change::Rate(rate) => (shown, rate),
        };
    }

    /// As programs get it: nanoseconds by which it is ahead of true time, its rate, the number of its latest change and of the
    /// latest one that was seen.
    pub(crate) fn numbers(&self, now: u64) -> [u64; 4] {
        let ahead = self.at(now) - (now + EPOCH) as i64;
        [ahead as u64, if self.wrong { self.rate } else { TRUE_RATE }, self.generation, self.seen]
    }
}

impl Kernel {
    /// What the wall clock shows to the running program.
    pub(crate) fn wall(&mut self) -> u64 {
        let host = self.mine().host;
        self.wall_of(host)
    }

    pub(crate) fn wall_of(&mut self, host: u8) -> u64 {
        if let Some(wall) = self.walls.get_mut(usize::from(host)) {
            wall.seen = wall.generation;
        }
        self.unseen_wall(host)
    }

    /// The same without counting as a reading. The engine keeps the usual date, from which the times of a run's log count.
    pub(crate) fn unseen_wall(&self, host: u8) -> u64 {
        let shown = self.walls.get(usize::from(host)).unwrap_or(&Wall::RIGHT).at(self.now);
        shown.saturating_add(if self.date == 0 || self.is_engine() { 0 } else { self.date }).max(0) as u64
    }

    /// When the running program's wall clock will show a time, if nobody changes it until then.
    pub(crate) fn when(&mut self, time: u64) -> u64 {
        let shown = self.wall();
        after(self.now, time.saturating_sub(shown))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{World, simulate};
    use crate::{Step, numbers as nr, own};

    const SECOND: u64 = 1_000_000_000;

    fn shows(w: &mut World, thread: usize) -> u64 {
        w.done(thread, nr::CLOCK_GETTIME, &[0, 100]);
        crate::Program::time(&mut w.memory, 100)
    }

    fn change(w: &mut World, node: u64, change: Change) {
        let [kind, value] = change.numbers();
        assert_eq!(w.done(1, own::SET_CLOCK, &[node, kind, value]), 0);
    }

    #[test]
    fn each_node_has_a_clock_of_its_own() {
        simulate(&[crate::address::HARNESS, 0, 1], |w| {
            change(w, 0, Change::Jump(-20 * SECOND as i64));
            let [harness, first, second] = [1, 2, 3].map(|thread| shows(w, thread));
            assert!(harness > EPOCH && second - harness < 10_000, "{harness} {second}");
            assert_eq!((harness - first) / SECOND, 19, "20 s less a few calls");
            w.done(2, nr::CLOCK_GETTIME, &[1, 100]);
            assert!(crate::Program::time(&mut w.memory, 100) < 2 * SECOND, "the monotonic clock is right");
            change(w, 0, Change::Reset);
            assert!(shows(w, 2) > harness);
        });
    }

    #[test]
    fn a_rate_goes_on_from_where_the_clock_stands() {
        simulate(&[crate::address::HARNESS, 0], |w| {
            let begun = shows(w, 2);
            change(w, 0, Change::Rate(TRUE_RATE * 3));
            w.k.now += 10 * SECOND;
            assert_eq!((shows(w, 2) - begun) / SECOND, 30);
            change(w, 0, Change::Rate(0));
            let frozen = shows(w, 2);
            w.k.now += SECOND;
            assert_eq!(shows(w, 2), frozen);
            change(w, 0, Change::Jump(5));
            assert_eq!(shows(w, 2), frozen + 5, "it stands still all the same");
        });
    }

    #[test]
    fn it_is_known_which_change_was_seen_and_waits_go_by_the_nodes_clock() {
        simulate(&[crate::address::HARNESS, 0], |w| {
            let read = |w: &mut World| {
                w.done(1, own::READ_CLOCK, &[0, 200]);
                [200, 208, 216, 224].map(|at| crate::Program::u64(&mut w.memory, at))
            };
            assert_eq!(read(w), [0, TRUE_RATE, 0, 0]);
            change(w, 0, Change::Jump(-7));
            assert_eq!(read(w), [-7_i64 as u64, TRUE_RATE, 1, 0]);
            let now = shows(w, 2);
            assert_eq!(read(w)[3], 1);
            // `clock_nanosleep` until a time of day.
            w.memory_time(300, now + SECOND);
            let begun = w.k.now;
            assert_eq!(w.call(2, nr::CLOCK_NANOSLEEP, &[0, 1, 300]), Step::Wait);
            assert_eq!(w.finish(2, nr::CLOCK_NANOSLEEP, &[0, 1, 300]), 0);
            assert!((SECOND - 100_000..SECOND + 100_000).contains(&(w.k.now - begun)), "{}", w.k.now - begun);
        });
    }
}
