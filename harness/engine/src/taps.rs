//! Where the harms with which a hunt tries a test reach into a run. Other runs leave these alone.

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

/// Ends the wrong answers of the final checks, and returns how many there were.
pub(crate) fn end_final(deployment: &Deployment) -> Result<u64, Error> {
    let Some((rule, _)) = deployment.taps.final_lies.get() else { return Ok(0) };
    let none = ReplyRule { share: 0.0, ..rule.clone() };
    Ok(deployment.links()?.connections()?.falsify_replies(&none, false)?)
}

/// Called when the final checks begin.
pub(crate) fn begin_final(deployment: &Deployment) -> Result<(), Error> {
    if let Some((rule, only_values)) = deployment.taps.final_lies.get() {
        deployment.links()?.connections()?.falsify_replies(rule, *only_values)?;
    }
    Ok(())
}
