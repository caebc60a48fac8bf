//! Where the harms with which a hunt tries a test reach into a run. Other runs leave these alone.

use std::sync::{Mutex, OnceLock, PoisonError};

use squall_cluster::connections::ReplyRule;

use crate::{Completion, Deployment, Error, Operation, Outcome};

/// The taps of a run.
#[derive(Debug, Default)]
pub struct Taps {
    /// The latest operation that has changed something, and its node. Set once a harm asks for it.
    latest_write: OnceLock<Mutex<Option<(Operation, usize)>>>,
    /// The wrong answers that the final checks get. Those of the main phase must end, or the cluster would not recover.
    pub final_lies: OnceLock<ReplyRule>,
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

/// Called when the final checks begin.
pub(crate) fn begin_final(deployment: &Deployment) -> Result<(), Error> {
    if let Some(rule) = deployment.taps.final_lies.get() {
        deployment.links()?.connections()?.falsify_replies(rule)?;
    }
    Ok(())
}
