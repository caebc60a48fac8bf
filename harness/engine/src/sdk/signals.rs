//! What programs tell the run itself: that the system is set up, that it needs a time without faults, and that faults
//! were wasted on a test that only waited.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use crate::Stop;

/// The signals of one run.
#[derive(Debug, Default)]
pub struct Signals {
    /// Raised by the first `setup_complete`.
    pub set_up: Stop,
    /// Raised when an experiment has ended the main phase before its time.
    #[doc(hidden)]
    pub ended_early: Stop,
    /// The end of the latest quiet period.
    quiet_until: watch::Sender<Option<Instant>>,
    /// The number of faults that are active.
    active: watch::Sender<usize>,
    /// How long the test has only waited, in all.
    stalled: watch::Sender<Duration>,
    /// Each receiver belongs to a test suite that is still starting.
    starting: watch::Sender<()>,
}

/// Counts a fault as active until it is dropped.
#[derive(Debug)]
pub struct Active<'a>(&'a Signals);

impl Drop for Active<'_> {
    fn drop(&mut self) {
        self.0.active.send_modify(|count| *count -= 1);
    }
}

impl Signals {
    /// Adds to the time in which the test only waited, so that faults met no requests.
    #[doc(hidden)]
    pub fn add_stall(&self, time: Duration) {
        self.stalled.send_modify(|sum| *sum += time);
    }

    /// The sum of those times.
    #[doc(hidden)]
    pub fn stalled(&self) -> Duration {
        *self.stalled.borrow()
    }

    /// Keeps new random faults back until the result is dropped.
    #[doc(hidden)]
    pub fn hold_faults(&self) -> watch::Receiver<()> {
        self.starting.subscribe()
    }

    /// Returns when nothing keeps them back, and whether it has waited.
    #[doc(hidden)]
    pub async fn faults_are_released(&self) -> bool {
        let waits = !self.starting.is_closed();
        if waits {
            self.starting.closed().await;
        }
        waits
    }

    /// Whether a fault is beginning, active or ending.
    #[doc(hidden)]
    pub fn has_fault(&self) -> bool {
        *self.active.borrow() > 0
    }

    /// The end of the quiet period, during one.
    pub fn quiet_until(&self) -> Option<Instant> {
        self.quiet_until.borrow().filter(|until| *until > Instant::now())
    }

    /// Returns once no quiet period forbids a fault.
    pub async fn begin_fault(&self) -> Active<'_> {
        while let Some(until) = self.quiet_until() {
            tokio::time::sleep_until(until).await;
        }
        self.active.send_modify(|count| *count += 1);
        Active(self)
    }

    /// Returns when a quiet period needs the active faults to end.
    pub async fn quiet_begins(&self) {
        // The sender lives as long as this borrow.
        self.quiet_until.subscribe().wait_for(|until| until.is_some_and(|it| it > Instant::now())).await.ok();
    }

    /// Ends all faults, and then the main phase.
    #[doc(hidden)]
    pub async fn end_main_phase(&self) {
        // The schedules are dropped at once, so any period keeps their next faults away.
        self.make_quiet(Duration::from_millis(100)).await;
        self.ended_early.stop("an experiment has ended the main phase");
    }

    /// Ends all faults, and keeps new ones away for `time` from then on. Returns when they have ended.
    pub(super) async fn make_quiet(&self, time: Duration) {
        /// How long the period is kept open at a time while faults are ending.
        const STEP: Duration = Duration::from_millis(500);
        let extend = |by: Duration| {
            self.quiet_until.send_modify(|until| *until = (*until).max(Some(Instant::now() + by)))
        };
        let mut active = self.active.subscribe();
        extend(time);
        while *active.borrow() > 0 {
            extend(2 * STEP);
            drop(tokio::time::timeout(STEP, active.wait_for(|count| *count == 0)).await);
        }
        extend(time);
    }
}
