//! The times after the first fault in which no fault explains an outage.

use std::sync::{PoisonError, RwLock};
use std::time::Instant;

/// The start of each such time, and its end if it is over.
#[derive(Debug, Default)]
pub(super) struct QuietTimes(RwLock<Vec<(Instant, Option<Instant>)>>);

impl QuietTimes {
    pub fn set(&self, is_quiet: bool) {
        let mut all = self.0.write().unwrap_or_else(PoisonError::into_inner);
        match all.last_mut() {
            Some((_, end @ None)) => *end = (!is_quiet).then(Instant::now),
            _ => all.extend(is_quiet.then(|| (Instant::now(), None))),
        }
    }

    /// The start of the one that contains `time`.
    pub fn start_at(&self, time: Instant) -> Option<Instant> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let (start, end) = all.iter().rfind(|(start, _)| *start <= time)?;
        end.is_none_or(|end| time < end).then_some(*start)
    }

    /// The start of the one that is not over.
    pub fn current(&self) -> Option<Instant> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        all.last().filter(|(_, end)| end.is_none()).map(|(start, _)| *start)
    }
}
