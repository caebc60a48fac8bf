//! Which node of a role leads.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use squall_engine::Error;
use squall_engine::protocol::{NodeStatus, Status, Via};

use super::definition::ProbeOf;
use super::part::Part;
use super::probe;

const LEADER_PATIENCE: Duration = Duration::from_millis(500);
const LEADER_PAUSE_MIN: Duration = Duration::from_millis(100);
const LEADER_PAUSE_MAX: Duration = Duration::from_secs(1);

/// Synthetic terms, because few systems report theirs. A new term starts whenever a node becomes leader.
#[derive(Debug, Default)]
pub(super) struct Terms {
    last: AtomicU64,
    leads: Mutex<BTreeMap<usize, u64>>,
}

impl Terms {
    fn saw(&self, node: usize, leads: bool) -> u64 {
        let mut all = self.leads.lock().unwrap_or_else(PoisonError::into_inner);
        if !leads {
            all.remove(&node);
            return 0;
        }
        *all.entry(node).or_insert_with(|| self.last.fetch_add(1, Ordering::Relaxed) + 1)
    }
}

impl Part {
    pub(super) fn has_leader(&self) -> bool {
        self.definition.leader.is_some() || self.built_in.is_some()
    }
}

#[async_trait]
impl Status for Part {
    async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error> {
        if let Some(built_in) = &self.built_in {
            return built_in.status(node, via).await;
        }
        let Some(leader) = &self.definition.leader else { return Ok(NodeStatus::default()) };
        let leads = probe::ask(self, leader, node, via).await.is_ok();
        Ok(NodeStatus { leads, term: self.terms.saw(node, leads), ..NodeStatus::default() })
    }

    /// Waits out a command probe's own timeout. An abandoned command keeps running and would compete with the
    /// next one.
    fn patience(&self) -> Duration {
        match &self.definition.leader {
            Some(ProbeOf::Command { limit, .. }) => *limit + LEADER_PATIENCE,
            _ => LEADER_PATIENCE,
        }
    }

    /// Backs off after slow command probes, which take CPU time from the nodes.
    fn pause(&self, took: Duration) -> Duration {
        match &self.definition.leader {
            Some(leader) if probe::is_simulated_command(self, leader) => probe::SIMULATED_PAUSE,
            Some(ProbeOf::Command { .. }) => (took * 4).clamp(LEADER_PAUSE_MIN, LEADER_PAUSE_MAX),
            _ => LEADER_PAUSE_MIN,
        }
    }
}
