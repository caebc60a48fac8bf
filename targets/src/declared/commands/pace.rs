//! Fits random faults to a suite. One that strikes while the suite compiles meets no request, and one in a shared fixture
//! fails every case without testing any.

use std::time::Duration;

use squall_engine::seed::Rng;

use super::evidence::Grace;
use super::execute::Execution;

/// A shorter start needs no protection, because the next execution follows soon.
const OPENING_MIN: Duration = Duration::from_millis(500);
/// The share of executions that get none, so that the first case meets faults too.
const UNSPARED: f64 = 0.25;
/// An execution that takes this much longer than without faults is only waiting from then on.
const STALLED_AFTER: Duration = Duration::from_secs(5);

/// How a command runs without faults.
#[derive(Debug)]
pub(super) struct Pace {
    time: Duration,
    /// The bytes of its requests at the end of a slow start, and for how long it sends more.
    opening: Option<(u64, Duration)>,
}

impl Pace {
    pub fn of(execution: &Execution, time: Duration) -> Pace {
        let opening = execution.timeline.as_ref().and_then(|timeline| {
            let (end, sent) = timeline.opening(execution.cases.iter().filter_map(|it| it.span.as_ref()))?;
            (end >= OPENING_MIN && sent < timeline.requests())
                .then(|| (sent, timeline.last_request().saturating_sub(end)))
        });
        Pace { time, opening }
    }

    /// How long an execution keeps faults back. That is random, or they would always hit the same case.
    pub fn grace(&self, rng: &mut Rng) -> Option<Grace> {
        let (requests, rest) = self.opening.filter(|_| rng.unit() >= UNSPARED)?;
        Some(Grace { requests, then: rest.mul_f64(rng.unit().powi(2)), at_most: 2 * self.time })
    }

    /// How much of an execution's time it has only waited.
    pub fn stall(&self, time: Duration) -> Duration {
        time.saturating_sub(self.time + STALLED_AFTER)
    }
}
