//! Fits random faults to a suite. One that strikes while the suite compiles meets no request, and one in a shared fixture
//! fails every case without testing any.

use std::time::Duration;

use squall_engine::seed::Rng;

use super::execute::Execution;

/// A shorter start needs no protection, because the next execution follows soon.
const OPENING_MIN: Duration = Duration::from_millis(500);
/// An execution that takes this much longer than without faults is only waiting from then on.
const STALLED_AFTER: Duration = Duration::from_secs(5);

/// How a command runs without faults.
#[derive(Debug)]
pub(super) struct Pace {
    time: Duration,
    /// The bytes of its requests at the end of a slow start, and in all.
    requests: Option<(u64, u64)>,
}

impl Pace {
    pub fn of(execution: &Execution, time: Duration) -> Pace {
        let requests = execution.timeline.as_ref().and_then(|timeline| {
            let (opening, sent) =
                timeline.opening(execution.cases.iter().filter_map(|it| it.span.as_ref()))?;
            (opening >= OPENING_MIN && sent < timeline.requests()).then_some((sent, timeline.requests()))
        });
        Pace { time, requests }
    }

    /// The time and the bytes of requests until which an execution keeps faults back. The bytes are random, or those faults
    /// would always hit the same case.
    pub fn spared_until(&self, rng: &mut Rng) -> Option<(Duration, u64)> {
        let (opening, all) = self.requests?;
        Some((2 * self.time, opening + ((all - opening) as f64 * rng.unit().powi(2)) as u64))
    }

    /// How much of an execution's time it has only waited.
    pub fn stall(&self, time: Duration) -> Duration {
        time.saturating_sub(self.time + STALLED_AFTER)
    }
}
