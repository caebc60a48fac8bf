//! Progress events of searches.

use std::path::Path;
use std::time::Duration;

use squall_campaign::campaign::Dropped;
use squall_campaign::run::RunObserver;
use squall_reports::hunt::Finding;

use crate::{HuntSummary, Tally};

/// Receives the events of hunts, shrinking and replays. Events are ignored by default.
pub trait SearchObserver: RunObserver {
    /// A hunt starts in `folder`. If it was resumed, `tried` seeds are already done.
    fn hunt_started(&self, _folder: &Path, _tried: usize, _dropped: &[Dropped]) {}

    /// The time between calls of [`SearchObserver::hunt_progress`]. Must not be zero.
    fn progress_interval(&self) -> Duration {
        Duration::from_secs(30)
    }

    /// The hunt is still trying seeds.
    fn hunt_progress(&self, _tally: Tally, _elapsed: Duration, _limit: Duration) {}

    /// The hunt stopped trying seeds, either to confirm a failure or because it is ending.
    fn hunt_paused(&self) {}

    /// The hunt in `folder` has confirmed a finding and goes on.
    fn hunt_found(&self, _finding: &Finding, _folder: &Path) {}

    /// The hunt did something that its user should know about.
    fn hunt_noted(&self, _text: &str) {}

    /// A seed gave two different runs although the provider is deterministic.
    fn seed_diverged(&self, _seed: u64) {}

    /// The hunt ended.
    fn hunt_finished(&self, _summary: &HuntSummary) {}

    /// The original run, with its faults as a fixed schedule, failed in `found` of `times` runs.
    fn baseline_tried(&self, _faults: usize, _found: u32, _times: u32) {}

    /// A smaller candidate failed in `found` of `times` runs.
    fn candidate_tried(&self, _change: &str, _found: u32, _times: u32, _accepted: bool) {}

    /// Shrinking was interrupted or reached its time limit.
    fn shrink_stopped(&self, _interrupted: bool) {}

    /// The smallest campaign, which failed in `found` of `times` runs, was written to `file`.
    fn shrink_finished(&self, _file: &Path, _found: u32, _times: u32) {}

    /// A failure of the run in `folder` was explained.
    #[doc(hidden)]
    fn explained(&self, _story: &squall_reports::internal::Story, _folder: &Path) {}

    /// A replay says what it does next, or what the user should do.
    fn replay_note(&self, _text: &str) {}

    /// A simulated replay differed from the stored run.
    fn replay_diverged(&self, _difference: &str) {}
}
