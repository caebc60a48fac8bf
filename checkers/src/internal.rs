//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::bench::cliffs::{Family, families};
pub use crate::linear::{REENTRANT, hardest_advice};
pub use crate::txn::rows::check_counts;
pub use crate::txn::verify::ROW_KINDS;

use squall_history::History;

use crate::{Budget, Check, Verdict};

/// Checks that a history of `acquire` and `release` is linearizable for a reentrant lock.
#[derive(Clone, Copy, Debug)]
pub struct ReentrantLock;

impl Check for ReentrantLock {
    fn name(&self) -> &str {
        "linearizable"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        crate::linear::check_reentrant(history, budget)
    }
}

/// Whether a history inserts, deletes or selects rows.
pub fn has_rows(history: &History) -> bool {
    crate::txn::rows::has_rows(history)
}

/// Whether it does so, or its initial value is a map of rows.
pub fn is_of_rows(history: &History, initial: &squall_history::Value) -> bool {
    crate::txn::rows::is_of_rows(history, initial)
}

/// The same budget for a check of which only the verdict counts. Its anomalies may be large, or few.
pub fn only_for_verdict(budget: &Budget) -> Budget {
    let mut brief = budget.clone();
    brief.is_brief = true;
    brief
}
