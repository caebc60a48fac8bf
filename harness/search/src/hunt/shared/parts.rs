//! Makes each worker count once in a merge, and joins the findings of workers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use squall_reports::hunt::{Finding, HuntReport, WorkerState};

use crate::hunt::causes::symptom_of;
use crate::hunt::earlier::{combined, needed, rank};
use crate::hunt::known::listed_name;
use crate::hunt::record::Record;
use crate::run::stored::Stored;

/// A finding, and the folder of its hunt.
type Located = (PathBuf, Finding);

/// Leaves out each part whose runs another one has: an older report of the same worker, a worker that was resumed, and an
/// earlier merge.
pub(in crate::hunt) fn each_worker_once(parts: Vec<Record>) -> Vec<Record> {
    let mut places: BTreeMap<String, usize> = BTreeMap::new();
    let mut kept: Vec<Record> = Vec::new();
    for mut part in parts {
        let place = part.report.worker().map(|it| *places.entry(it.id.clone()).or_insert(kept.len()));
        let Some(same) = place.and_then(|place| kept.get_mut(place)) else {
            kept.push(part);
            continue;
        };
        if part.report.seconds >= same.report.seconds {
            std::mem::swap(same, &mut part);
        }
        // Only its place knows that a killed worker is lost.
        if part.report.workers_that_are(WorkerState::Lost) > 0
            && same.report.workers_that_are(WorkerState::Running) > 0
        {
            same.report.workers.iter_mut().for_each(|it| it.state = WorkerState::Lost);
        }
    }
    let workers = Vec::from_iter(kept.iter().filter_map(|it| it.report.worker().cloned()));
    let resumed = BTreeMap::from_iter(workers.iter().flat_map(|it| &it.resumes));
    let given = BTreeMap::from_iter(workers.iter().map(|it| (&it.id, it)));
    let is_resumed = |id: &String, runs: u64| resumed.get(id).is_some_and(|had| **had >= runs);
    let is_repeated = |report: &HuntReport| match report.worker() {
        Some(worker) => is_resumed(&worker.id, worker.runs),
        None => {
            !report.merged.is_empty()
                && report.merged.len() == report.workers.len()
                && report.workers.iter().all(|it| {
                    given
                        .get(&it.id)
                        .is_some_and(|own| own.runs >= it.runs && own.cpu_seconds >= it.cpu_seconds)
                        || is_resumed(&it.id, it.runs)
                })
        }
    };
    kept.retain(|part| !is_repeated(&part.report));
    kept
}

/// Joins the findings of workers by their signatures, on which they agree although only one of them has the story.
///
/// Workers that meet a symptom at the same time both give it the plain signature, even if its causes differ. So an example
/// that lacks the faults which the explained one needs stays apart, unless it has those of another cause.
pub(in crate::hunt) fn join_findings(mut all: Vec<Located>) -> Vec<Located> {
    all.sort_by_key(|(_, finding)| std::cmp::Reverse(rank(finding)));
    let (mut joined, mut others) = (Vec::new(), Vec::new());
    for (dir, finding) in all {
        match joined.iter().position(|(_, it): &Located| it.signature == finding.signature) {
            Some(place) if !may_be(&dir, &finding, &joined[place].1) => others.push((dir, finding)),
            place => add(&mut joined, place, (dir, finding)),
        }
    }
    for (dir, finding) in others {
        let is_same = |it: &Finding| {
            symptom_of(&it.signature) == symptom_of(&finding.signature) && may_be(&dir, &finding, it)
        };
        let place = joined.iter().position(|(_, it)| is_same(it));
        add(&mut joined, place, (dir, finding));
    }
    joined
}

/// Leaves a later hunt the explained example of each finding to retry. An example without the faults that this one needs has
/// another cause and stays too, so the explained finding then gets its cause into its signature.
pub(in crate::hunt) fn keep_one_recipe_of_each_cause(workers: &mut [Record]) {
    let all = workers.iter().flat_map(|it| &it.report.findings).filter(|it| it.story.is_some());
    for explained in Vec::from_iter(all.cloned()) {
        let (signature, mut has_other_cause) = (&explained.signature, false);
        for Record { report, state, .. } in &mut *workers {
            match report.findings.iter().find(|it| it.signature == *signature) {
                Some(own) if own.story.is_some() => {}
                Some(own)
                    if own.run.is_some()
                        && needed(&explained)
                            .into_iter()
                            .flatten()
                            .any(|it| !own.common_faults.contains(it)) =>
                {
                    has_other_cause = true;
                }
                _ => drop(state.examples.remove(signature)),
            }
        }
        for Record { report, state, .. } in workers.iter_mut().filter(|_| has_other_cause) {
            if let Some(own) = report.findings.iter_mut().find(|it| **it == explained) {
                own.signature = listed_name(own);
                let recipe = state.examples.remove(signature);
                state.examples.extend(recipe.map(|it| (own.signature.clone(), it)));
            }
        }
    }
}

fn add(all: &mut Vec<Located>, place: Option<usize>, new: Located) {
    match place {
        Some(place) => all[place].1 = combined(std::mem::take(&mut all[place].1), new.1),
        None => all.push(new),
    }
}

/// Whether nothing shows that `finding`, of the hunt in `dir`, has another cause than `other`.
fn may_be(dir: &Path, finding: &Finding, other: &Finding) -> bool {
    let faults = || {
        let example = Stored::read(&dir.join(finding.run.as_ref()?)).ok()?;
        Some(BTreeSet::from_iter(example.result.faults.into_iter().map(|it| it.kind)))
    };
    match (needed(finding), needed(other)) {
        (Some(_), Some(_)) => listed_name(finding) == listed_name(other),
        (None, Some(needed)) => faults().is_none_or(|faults| needed.iter().all(|it| faults.contains(it))),
        (_, None) => finding.signature == other.signature,
    }
}
