//! Stops a checker's budget when a time limit expires.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use squall_checkers::Budget;

/// A timer that is cancelled on drop.
#[derive(Debug)]
pub struct Timer {
    // Dropping it wakes the thread, which then ends.
    _end: Option<Sender<()>>,
}

impl Timer {
    /// Stops `budget` after `limit`. Does nothing if there is no limit.
    pub fn start(budget: &Budget, limit: Option<Duration>) -> Timer {
        let start = |limit: Duration| {
            let (end, ended) = channel();
            let budget = budget.clone();
            std::thread::spawn(move || {
                if ended.recv_timeout(limit) == Err(RecvTimeoutError::Timeout) {
                    budget.stop();
                }
            });
            end
        };
        Timer { _end: limit.map(start) }
    }
}
