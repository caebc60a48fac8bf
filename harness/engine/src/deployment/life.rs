//! When the programs of a node have started and ended.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The times of one node.
#[derive(Debug, Default)]
pub(crate) struct Life(Mutex<Times>);

#[derive(Debug, Default)]
struct Times {
    begun: Option<Instant>,
    ended: Option<Instant>,
    /// The longest time from a start to an exit.
    longest: Duration,
}

impl Times {
    fn age(&self, at: Instant) -> Duration {
        self.begun.map_or(Duration::ZERO, |begun| at.saturating_duration_since(begun))
    }
}

impl Life {
    fn times(&self) -> MutexGuard<'_, Times> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn begin(&self) {
        self.times().begun = Some(Instant::now());
    }

    /// A target may do the first start by itself.
    pub fn begin_first(&self) {
        self.times().begun.get_or_insert_with(Instant::now);
    }

    /// An exit may be reported after the next start, so it brings its own time.
    pub fn end(&self, at: Instant) {
        let times = &mut *self.times();
        (times.ended, times.longest) = (Some(at).max(times.ended), times.age(at).max(times.longest));
    }

    /// Whether an exit at this time ends a life of less than half of the node's longest.
    pub fn is_cut_short(&self, at: Instant) -> bool {
        let times = self.times();
        2 * times.age(at) < times.longest
    }

    /// An exit that is not reported yet has only just happened.
    pub(super) fn down_since(&self) -> Instant {
        let Times { begun, ended, .. } = *self.times();
        ended.filter(|_| ended > begun).unwrap_or_else(Instant::now)
    }
}
