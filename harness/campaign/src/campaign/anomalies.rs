//! Checks anomaly names in `expect`, so that a typo is reported before the run.

use std::collections::BTreeSet;

use squall_checkers::consistency::{MODELS, generalize};
use squall_engine::described::is_of_description;

use super::{Campaign, Complaint, Expect, RunPlan};
use crate::suggest::nearest;

/// Anomalies that checks report in addition to those that consistency models forbid.
const OTHERS: &str = "G-nonadjacent G-nonadjacent-process G-nonadjacent-realtime G-single-process \
    G-single-realtime G0-process G0-realtime G1b G1c-process G1c-realtime G2-item-process G2-item-realtime \
    availability before-its-start causal-reverse compacted-too-much contradiction dirty-update \
    diverged-replicas duplicated expired-early final-sum illegal incompatible-order internal invented late \
    lease-cut-short long-fork lost lost-update lost-write missed negative-value nil-balance no-echo \
    non-monotonic not-recovered out-of-bounds out-of-order outlived panic repeated resource-went-back \
    revision-given-twice revision-went-back session-guarantees-violation skew stale stale-read \
    stale-token-accepted term-went-back thin-air-read token-given-twice token-went-back torn two-holders \
    two-leaders unexpected unexpected-exit unexpected-key write-skew wrong-echo wrong-revision wrong-sum \
    wrong-total wrong-value-before endless-loop livelock";
/// Anomalies of the log workloads.
const OF_LOGS: &str = "duplicate inconsistent-offsets int-nonmonotonic-poll int-nonmonotonic-send int-poll-skip \
    lost-commit uncommitted-offset \
    no-writer-of-value nonmonotonic-poll nonmonotonic-send poll-skip precommitted-read unseen";
/// Anomalies of deletes, scans and predicates.
const OF_ROWS: &str = "G-nonadjacent-predicate G-nonadjacent-predicate-process G-nonadjacent-predicate-realtime \
    G-single-predicate G-single-predicate-process G-single-predicate-realtime G2 G2-process G2-realtime PMP \
    duplicate-elements no-order phantom predicate-mismatch predicate-read-miss";

fn known() -> BTreeSet<String> {
    let forbidden = MODELS.iter().flat_map(|model| model.forbids).copied();
    let listed = [OTHERS, OF_LOGS, OF_ROWS].into_iter().flat_map(str::split_whitespace);
    generalize(forbidden.chain(listed).chain(squall_reports::internal::kinds_with_words()))
}

fn named(expect: &Expect) -> Vec<&String> {
    match expect {
        Expect::Valid => Vec::new(),
        Expect::Invalid { anomalies, .. } => anomalies.iter().collect(),
        Expect::AllOf { must, may } => must.iter().chain(may).collect(),
    }
}

impl Campaign {
    /// Rejects near misses of known anomalies. Other names may belong to a custom check, and a client names its own.
    pub(super) fn check_expectations(&self) -> Result<(), Complaint> {
        if self.workloads.iter().any(|workload| is_of_description(&workload.name)) {
            return Ok(());
        }
        let own = self.overrides.iter().filter_map(|o| Some(("overrides", o.set.expect.as_ref()?)));
        let known = known();
        for (key, expect) in own.chain([("expect", &self.expect)]) {
            for name in named(expect).into_iter().filter(|name| !known.contains(*name)) {
                if let Some(meant) = nearest(name, known.iter().map(String::as_str)) {
                    let text = format!("no check finds an anomaly named `{name}`; did you mean `{meant}`?");
                    return Err(Complaint::new(text, self.place_of(key, name)));
                }
            }
        }
        Ok(())
    }
}

/// Warnings for expected anomalies that no built-in check reports.
pub(super) fn warnings(plan: &RunPlan) -> Vec<String> {
    let known = known();
    let unknown = named(&plan.expect)
        .into_iter()
        .filter(move |name| !known.contains(*name) && !is_of_description(&plan.workload.name));
    unknown.map(|name| format!("no check of squall finds an anomaly named `{name}`")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn anomalies_of_invariants_can_be_expected() {
        let kinds =
            "two-leaders term-went-back commit-went-back leader-behind committed-old-term diverged-commits";
        assert_eq!(kinds.split(' ').find(|kind| !known().contains(*kind)), None);
    }
}
