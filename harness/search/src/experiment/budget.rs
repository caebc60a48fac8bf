//! How much a series of experiments may cost.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The processor time that is left, and the user's limit in real time. The default has no limits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Budget {
    cpu: Option<Duration>,
    deadline: Option<Instant>,
}

impl Budget {
    /// A budget that allows the same experiments on a busy machine as on an idle one.
    pub fn of_cpu(cpu: Duration) -> Budget {
        Budget { cpu: Some(cpu), deadline: None }
    }

    /// The time of so many processors until `deadline`.
    pub(super) fn until(deadline: Instant, processors: usize) -> Budget {
        let cpu = deadline.saturating_duration_since(Instant::now()).saturating_mul(processors as u32);
        Budget { cpu: Some(cpu), deadline: Some(deadline) }
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// Whether runs may start that will take this much processor time.
    pub(super) fn allows(&self, cost: Duration) -> bool {
        self.cpu.is_none_or(|left| cost < left)
            && self.deadline.is_none_or(|deadline| Instant::now() < deadline)
    }

    pub(super) fn charge(&mut self, cost: Duration) {
        self.cpu = self.cpu.map(|left| left.saturating_sub(cost));
    }
}

/// The moment `time` from now, or one far away if there is no such moment.
pub(crate) fn deadline(time: Duration) -> Instant {
    Instant::now() + time.min(Duration::from_secs(u32::MAX.into()))
}

/// The processor time of this process and of the children that it has waited for.
pub(crate) fn cpu_time() -> Duration {
    // Linux reports these times in hundredths of a second on every architecture that squall supports.
    const TICK_MILLIS: u64 = 10;
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    Duration::from_millis(
        fields.skip(11).take(4).filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>() * TICK_MILLIS,
    )
}

/// The processor time since the previous run ended, which is charged to the one that ends now. Linux adds a child's time when it
/// ends, so most of it is that run's own, and the charges of all runs add up to the whole.
pub(super) fn uncharged_cpu() -> Duration {
    static CHARGED: Mutex<Duration> = Mutex::new(Duration::ZERO);
    let (mut charged, now) = (CHARGED.lock().unwrap_or_else(PoisonError::into_inner), cpu_time());
    now.saturating_sub(std::mem::replace(&mut charged, now))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_run_starts_that_the_rest_cannot_pay_for() {
        let hour = Duration::from_secs(3600);
        let mut budget = Budget::until(deadline(2 * hour), 2);
        assert!(budget.allows(3 * hour));
        budget.charge(3 * hour);
        assert!(budget.allows(hour / 2) && !budget.allows(hour));
        assert!(!Budget::until(Instant::now(), 2).allows(Duration::ZERO));
    }
}
