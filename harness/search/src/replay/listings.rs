//! Repeats a run although a folder that it lists has other entries now.
//!
//! Python lists the folder of its script, so any new file of a project changes its run. Which entries matter shows only
//! by running: if the programs have read no new or changed file, the replay is made again with the stored entries.

use squall_campaign::campaign::RunPlan;
use squall_reports::RunResult;
use squall_simulated::internal::Listings;

use super::Replay;
use super::compare::Comparison;
use crate::run::stored::findings;

/// Makes a simulated plan list these folders with these names.
pub(super) fn set_listings(plan: &mut RunPlan, listings: Listings) {
    let mut simulation = plan.simulation();
    if simulation.listings != listings {
        simulation.listings = listings;
        plan.set_simulation(&simulation);
    }
}

impl Replay<'_> {
    /// If nothing but the entries of folders explains why the latest run, which gave `result`, differs from the stored
    /// one, runs `plan` with the stored entries. If that gives the stored run, returns its result and keeps them in `plan`.
    pub(super) async fn list_as_stored(
        &mut self,
        plan: &mut RunPlan,
        result: &RunResult,
    ) -> anyhow::Result<Option<RunResult>> {
        let Some((listings, entries)) = self.comparison.as_ref().and_then(Comparison::only_listings) else {
            return Ok(None);
        };
        // The stored run would hide the failure that has just been found.
        let has_failed_anew = self.stored.findings().is_empty() && !findings(result).is_empty();
        if has_failed_anew || self.runs.is_interrupted() {
            return Ok(None);
        }
        let (first, mut as_stored) = (self.runs.latest(), plan.clone());
        set_listings(&mut as_stored, listings.clone());
        let result = self.runs.once(&as_stored).await?;
        let comparison = Comparison::of(&self.stored.dir, &self.runs.latest()).filter(|it| it.same);
        if comparison.is_none() {
            self.runs.remove_latest()?;
            return Ok(None);
        }
        squall_campaign::internal::remove_tree(&first)?;
        self.observer
            .replay_note(&format!("since the stored run: {entries}; the replay lists folders as they were"));
        (*plan, self.comparison, self.lists_as_stored) = (as_stored, comparison, true);
        Ok(Some(result))
    }

    /// Finds out, without stopping for a debugger, whether `plan` needs the stored entries, and gives them to it.
    pub(super) async fn rehearse(&mut self, plan: &mut RunPlan) -> anyhow::Result<()> {
        let mut plain = self.stored.plan.clone();
        let result = self.runs.once(&plain).await?;
        self.comparison = Comparison::of(&self.stored.dir, &self.runs.latest());
        self.list_as_stored(&mut plain, &result).await?;
        set_listings(plan, plain.simulation().listings);
        Ok(self.runs.remove_latest()?)
    }
}
