//! When the programs of a node have started and ended.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The times of one node.
#[derive(Debug, Default)]
pub(crate) struct Life(Mutex<Times>);

#[derive(Debug, Default)]
struct Times {
    begun: Option<Instant>,
    ended: Option<Instant>,
    restarts: u64,
    /// For how long it had run when the first fault began. Later, a fault may prolong a life.
    calm_age: Duration,
    /// The programs that have ended by themselves with exit code 0, and were restarted.
    jobs: BTreeSet<String>,
    /// The process ids of the programs that have outlived the last failed writes.
    outlived_failed_writes: Vec<u32>,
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
        let times = &mut *self.times();
        (times.begun, times.restarts) = (Some(Instant::now()), times.restarts + 1);
    }

    /// A number that grows with each restart, whatever has caused it.
    pub fn number(&self) -> u64 {
        self.times().restarts
    }

    /// When it was last started again, if ever.
    pub fn restarted(&self) -> Option<Instant> {
        let times = self.times();
        times.begun.filter(|_| times.restarts > 0)
    }

    pub(super) fn note_first_fault(&self) {
        let times = &mut *self.times();
        times.calm_age = times.age(Instant::now());
    }

    pub fn note_job(&self, program: &str) {
        self.times().jobs.insert(program.to_owned());
    }

    pub fn jobs(&self) -> BTreeSet<String> {
        self.times().jobs.clone()
    }

    pub(super) fn note_failed_writes(&self, running: Vec<u32>) {
        self.times().outlived_failed_writes = running;
    }

    pub(super) fn has_met_failed_writes(&self, pid: u32) -> bool {
        self.times().outlived_failed_writes.contains(&pid)
    }

    /// A target may do the first start by itself.
    pub fn begin_first(&self) {
        self.times().begun.get_or_insert_with(Instant::now);
    }

    /// An exit may be reported after the next start, so it brings its own time.
    pub fn end(&self, at: Instant) {
        let times = &mut *self.times();
        times.ended = Some(at).max(times.ended);
    }

    /// Whether an exit at this time ends a life of less than half of the node's age at the first fault.
    pub fn is_cut_short(&self, at: Instant) -> bool {
        let times = self.times();
        2 * times.age(at) < times.calm_age
    }

    /// An exit that is not reported yet has only just happened.
    pub(super) fn down_since(&self) -> Instant {
        let Times { begun, ended, .. } = *self.times();
        ended.filter(|_| ended > begun).unwrap_or_else(Instant::now)
    }
}
