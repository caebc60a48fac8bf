//! The processor time for what does not search: examples of warnings, and experiments on the causes of findings.

use std::cell::Cell;
use std::time::Duration;

/// Each of the two earns this part of the time of the runs.
const DIVISOR: u32 = 20;

/// A budget that grows with the search.
#[derive(Debug, Default)]
pub(super) struct Extras {
    earned: Cell<Duration>,
    spent: Cell<Duration>,
}

impl Extras {
    pub fn earn(&self, searched: Duration) {
        self.earned.update(|earned| earned + searched / DIVISOR);
    }

    pub fn spend(&self, cost: Duration) {
        self.spent.update(|spent| spent + cost);
    }

    /// Whether `cost` fits into what is left, with so much `credit`.
    pub fn afford(&self, cost: Duration, credit: Duration) -> bool {
        self.spent.get() + cost <= self.earned.get() + credit
    }
}
