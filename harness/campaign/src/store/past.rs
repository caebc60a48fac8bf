//! Compares a campaign with its earlier executions.

use std::path::Path;

use squall_reports::{Past, Results, trends, triage};

use super::campaign::{StoredCampaign, stored_campaigns};

/// The number of earlier executions to compare with.
const MAX_EARLIER: usize = 30;

/// The most recent earlier executions of the same campaign, the oldest first.
pub fn earlier(stored: &StoredCampaign) -> Vec<StoredCampaign> {
    let root = stored.dir.parent().and_then(Path::parent);
    let mut before: Vec<StoredCampaign> = root.and_then(|r| stored_campaigns(r).ok()).unwrap_or_default();
    before.retain(|n| n.name == stored.name && n.time < stored.time);
    before.split_off(before.len().saturating_sub(MAX_EARLIER))
}

/// Computes trends and anomaly history from executions in chronological order.
pub fn past(nights: &[(String, Vec<Results>)]) -> Past {
    let each: Vec<(String, Vec<&Results>)> =
        nights.iter().map(|(label, runs)| (label.clone(), runs.iter().collect())).collect();
    let flat: Vec<(String, &Results)> =
        nights.iter().flat_map(|(label, runs)| runs.iter().map(move |r| (label.clone(), r))).collect();
    Past { signatures: triage(&each), trends: trends(&flat) }
}
