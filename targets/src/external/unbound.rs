//! The traffic that client programs send without their `bind` address, as drivers and child processes do.
//!
//! A package takes a refused connection for a certain failure if it has seen no other. It cannot see every driver, but the
//! network can. The network cannot tell whose traffic that is, so any of it during the operation takes the certainty away.

use std::sync::Weak;
use std::sync::atomic::{AtomicBool, Ordering};

use squall_engine::Deployment;
use squall_engine::described::TestLinks;

#[derive(Debug)]
pub(crate) struct UnboundTraffic {
    deployment: Weak<Deployment>,
    /// Whether a refusal has found any. Most runs never do, and need not read the counters for each operation.
    is_known: AtomicBool,
}

impl UnboundTraffic {
    pub fn new(deployment: Weak<Deployment>) -> Self {
        UnboundTraffic { deployment, is_known: AtomicBool::new(false) }
    }

    /// A number that grows with this traffic. A packet that a fault has dropped counts, because TCP will send it again.
    fn count(&self) -> u64 {
        let Some(deployment) = self.deployment.upgrade() else { return 0 };
        let Some(links) = TestLinks::of(&deployment, None) else { return 0 };
        links.nodes.iter().map(|node| links.read(*node)).map(|it| it.requests + it.hindered).sum()
    }

    /// The mark for [`UnboundTraffic::has_passed_since`], at the start of an operation.
    pub fn mark(&self) -> u64 {
        if self.is_known.load(Ordering::Relaxed) { self.count() } else { 0 }
    }

    pub fn has_passed_since(&self, mark: u64) -> bool {
        let count = self.count();
        self.is_known.store(count > 0, Ordering::Relaxed);
        count > mark
    }
}
