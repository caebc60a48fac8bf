//! Candidates that send only some of a run's operations.

use std::collections::{BTreeMap, BTreeSet};

use squall_campaign::campaign::RunPlan;
use squall_history::Op;

use super::candidates::Candidate;
use super::finer::first_anomaly;
use crate::experiment::Failure;

/// The number of parts into which the operations are cut at most.
const PARTS_MAX: usize = 8;
/// The longest list of a candidate. Further candidates may shorten it until it is fit for a campaign.
const LISTED_MAX: usize = 600;

/// The operations until the end of the main phase, each with its worker and its number in `only_operations`.
fn numbered(Failure { plan, history, .. }: &Failure) -> Vec<(Op<'_>, usize, u64)> {
    let workers: BTreeMap<_, _> =
        history.processes.iter().map(|it| (it.process, it.worker as usize)).collect();
    let (only, mut sent) = (plan.simulation().only_operations, BTreeMap::<usize, usize>::new());
    let ops = history.ops().filter(|op| op.start < history.main_phase().1);
    ops.filter_map(|op| {
        let worker = *workers.get(&op.process)?;
        let nth = *sent.entry(worker).and_modify(|nth| *nth += 1).or_default();
        let number = match &only {
            Some(only) => *only.get(worker)?.iter().nth(nth)?,
            None => nth as u64,
        };
        Some((op, worker, number))
    })
    .collect()
}

/// The smallest first. All keep the operations of the anomalies.
pub(super) fn candidates(failure @ Failure { plan, result, .. }: &Failure) -> Vec<Candidate> {
    let (all, seen) = (numbered(failure), first_anomaly(failure));
    let anomalies = result.checks.values().filter_map(|check| check.anomalies.first());
    let decisive: BTreeSet<u32> = anomalies.flat_map(|it| it.operations.iter().copied()).collect();
    let own = Vec::from_iter(all.iter().map(|(op, ..)| op).filter(|op| decisive.contains(&op.index)));
    let mut candidates = Vec::new();
    let mut keep = |what: String, keeps: &dyn Fn(usize, &Op<'_>) -> bool| {
        let mut only = vec![BTreeSet::new(); plan.workers as usize];
        let kept = all
            .iter()
            .enumerate()
            .filter(|(place, (op, ..))| decisive.contains(&op.index) || keeps(*place, op));
        let count =
            kept.filter_map(|(_, (_, worker, number))| Some(only.get_mut(*worker)?.insert(*number))).count();
        if count < all.len() && count <= LISTED_MAX {
            let (mut plan, mut options): (RunPlan, _) = (plan.clone(), plan.simulation());
            options.only_operations = Some(only);
            plan.set_simulation(&options);
            candidates
                .push((count, Candidate { what: format!("only {what}: {count} of {}", all.len()), plan }));
        }
    };
    let shares_key = |op: &Op<'_>| own.iter().any(|it| it.key == op.key);
    keep("the anomaly's operations".into(), &|_, _| false);
    keep("the operations on the anomaly's keys".into(), &|_, op| op.start <= seen && shares_key(op));
    keep("operations that are no reads".into(), &|_, op| op.start <= seen && op.f != "read");
    let until = all.partition_point(|(op, ..)| op.start <= seen);
    for parts in std::iter::successors(Some(2), |parts| (*parts < PARTS_MAX).then_some(parts * 2)) {
        let size = until.div_ceil(parts).max(1);
        keep(format!("the last of {parts} parts of the operations"), &|place, _| {
            (until.saturating_sub(size)..until).contains(&place)
        });
        for part in 0..parts {
            keep(format!("the operations outside part {part} of {parts}"), &|place, _| {
                place < until && place / size != part
            });
        }
    }
    candidates.sort_by_key(|(count, _)| *count);
    candidates.into_iter().map(|(_, candidate)| candidate).collect()
}
