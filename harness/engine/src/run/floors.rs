//! How much clients must get done for a run to mean anything.
//!
//! Faults may leave a cluster no time to serve: power that is off on most nodes for most of a short run. Then clients go
//! on for a while without any fault, and what they see tells what became of what was written before.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::deployment::Deployment;
use crate::protocol::Workload;

/// For how long clients may go on.
const LIMIT: Duration = Duration::from_secs(10);
/// Virtual time costs little, and a run without a verdict wastes all that it has cost.
const VIRTUAL_LIMIT: Duration = Duration::from_secs(30);
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// How many operations of each function a run needs at least.
#[derive(Debug)]
pub(crate) struct Floors {
    deployment: Arc<Deployment>,
    /// Functions, and how many operations of each must have ended `ok`.
    least: Vec<(&'static str, u64)>,
}

impl Floors {
    /// A workload's floors, counted as the check `vacuity` does: by operations that are invoked from now on.
    pub fn from_now(workload: &dyn Workload, deployment: &Arc<Deployment>) -> Self {
        deployment.recorder.restart_counts();
        Floors { deployment: deployment.clone(), least: workload.floors() }
    }

    /// Returns once they are reached, or once clients had their time after `until`, nanoseconds of the run's clock.
    pub async fn reach(&self, until: u64) {
        let Deployment { recorder, stop, nodes, .. } = &*self.deployment;
        let limit = if nodes.iter().any(|node| node.has_virtual_time()) { VIRTUAL_LIMIT } else { LIMIT };
        let end = recorder.clock().instant(until).max(Instant::now()) + limit;
        while Instant::now() < end
            && !stop.is_stopped()
            && self.least.iter().any(|(f, least)| recorder.ok_of(f) < *least)
        {
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}
