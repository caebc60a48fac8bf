//! Progress events. Every method does nothing by default.

use std::path::Path;
use std::time::Duration;

use squall_engine::Progress;
use squall_reports::RunResult;

use super::Job;
use crate::campaign::{Campaign, RunPlan};

/// Receives the events of single runs.
pub trait RunObserver {
    /// A run was queued. Its plan may have warnings.
    fn run_planned(&self, _plan: &RunPlan) {}

    /// A run starts while no other is running. `position` is its number, from 1, and the total number of runs.
    /// The returned guard is dropped when the run ends.
    fn track(&self, _job: &Job, _progress: &Progress, _position: (usize, usize)) -> Box<dyn Send> {
        Box::new(())
    }

    /// A run was checked and stored.
    fn run_finished(&self, _result: &RunResult) {}
}

/// Receives the events of a campaign.
pub trait CampaignObserver: RunObserver {
    /// The campaign starts, or resumes, in `folder`.
    fn campaign_started(&self, _campaign: &Campaign, _plans: &[RunPlan], _folder: &Path, _resumed: bool) {}

    /// A run starts. `remaining` estimates the rest of the campaign once a run has finished.
    fn run_started(&self, _name: &str, _position: (usize, usize), _remaining: Option<Duration>) {}

    /// The store's size limit was applied: `pruned` runs lost their logs, and `size` bytes remain.
    fn store_pruned(&self, _pruned: usize, _size: u64, _limit: u64) {}
}
