//! Finds out whether a finding is a further symptom of an earlier one, by giving its workload the earlier one's faults.

use std::path::Path;

use squall_campaign::campaign::RunPlan;
use squall_reports::hunt::Finding;
use squall_reports::internal::Story;

use crate::experiment::{Lab, Plans};
use crate::reduce::candidates::works;
use crate::run::stored::Stored;

/// The seeds with which each earlier finding's faults are tried, and the most such findings.
const TRIES: u64 = 4;
const FINDINGS_MAX: usize = 3;

/// The signature of the first of the `earlier` findings of the hunt in `dir` that has the cause of the failure that `lab` wants.
/// `found` is that failure's run before shrinking, whose load gives the symptom the best chance.
pub(super) async fn same_cause(
    lab: &mut Lab<'_>,
    (found, story): (&RunPlan, &Story),
    (dir, earlier): (&Path, &[Finding]),
) -> anyhow::Result<Option<String>> {
    // Failures that need no fault have no event in common.
    let needs_faults = story.needed.as_ref().is_some_and(|it| !it.is_empty());
    let kin = earlier.iter().filter(|it| needs_faults && it.smallest.is_some()).filter_map(|finding| {
        let its =
            finding.story.as_ref().filter(|it| it.needed == story.needed && it.same_cause_as.is_none())?;
        let smallest = Stored::read(&dir.join(finding.run.as_ref()?).join(&its.run)).ok()?.plan;
        (smallest.target.name == found.target.name).then_some((&finding.signature, smallest))
    });
    for (signature, smallest) in kin.take(FINDINGS_MAX) {
        let plans = Vec::from_iter((0..TRIES).map(|nth| crossed(&smallest, found, nth)));
        if works(&plans[0], lab.runner.registry) && lab.first(&plans, Plans::Different).await?.is_some() {
            return Ok(Some(signature.clone()));
        }
    }
    Ok(None)
}

/// The cluster and the faults of one run with the clients of another, for the `nth` try.
fn crossed(faults: &RunPlan, clients: &RunPlan, nth: u64) -> RunPlan {
    let RunPlan { workload, consistency, workers, rate, .. } = clients.clone();
    let (seed, warm_up) = (faults.seed.wrapping_add(nth), faults.warm_up.max(clients.warm_up));
    let mut plan = RunPlan { workload, consistency, workers, rate, seed, warm_up, ..faults.clone() };
    let mut options = plan.simulation();
    (options.only_operations, options.branches) = (None, Vec::new());
    plan.set_simulation(&options);
    plan
}
