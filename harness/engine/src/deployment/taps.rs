//! Where the harms with which a hunt tries a test reach into a run. Other runs leave these alone.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use squall_cluster::connections::ReplyRule;

use crate::{Completion, Deployment, Error, Operation, Outcome};

/// The taps of a run.
#[derive(Debug, Default)]
pub struct Taps {
    /// The latest operation that has changed something, and its node. Set once a harm asks for it.
    latest_write: OnceLock<Mutex<Option<(Operation, usize)>>>,
    /// The wrong answers that the final checks get, and whether only their values change. Those of the main phase must end,
    /// or the cluster would not recover.
    pub final_lies: OnceLock<(ReplyRule, bool)>,
    /// How many of those were given.
    told: AtomicU64,
}

impl Taps {
    /// The latest write that has succeeded since the last call, and its node.
    pub fn take_write(&self) -> Option<(Operation, usize)> {
        self.latest_write.get_or_init(Mutex::default).lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    pub(crate) fn observe(&self, op: &Operation, node: usize, completion: &Completion) {
        let is_write = !op.read_only && matches!(completion.outcome, Outcome::Ok(_));
        if let Some(latest) = self.latest_write.get().filter(|_| is_write) {
            *latest.lock().unwrap_or_else(PoisonError::into_inner) = Some((op.clone(), node));
        }
    }
}

impl Deployment {
    /// Begins or interrupts the wrong answers to the final checks. Returns whether this run has any.
    #[doc(hidden)]
    pub fn lie_to_final_checks(&self, lies: bool) -> Result<bool, Error> {
        let Some((rule, only_values)) = self.taps.final_lies.get() else { return Ok(false) };
        let rule = ReplyRule { share: if lies { rule.share } else { 0.0 }, ..rule.clone() };
        let told = self.links()?.connections()?.falsify_replies(&rule, *only_values)?;
        self.taps.told.fetch_add(told, Ordering::Relaxed);
        Ok(true)
    }
}

/// Ends the wrong answers to the final checks, and returns how many there were.
pub(crate) fn end_final(deployment: &Deployment) -> Result<u64, Error> {
    deployment.lie_to_final_checks(false)?;
    Ok(deployment.taps.told.load(Ordering::Relaxed))
}
