//! The candidates that save the most: runs that end after the first anomaly, have only the faults next to it, or lack a
//! whole kind of them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::json;
use squall_campaign::Registry;
use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_checkers::run::{leader_at, reigns};
use squall_history::History;
use squall_reports::text::counted;

use super::candidates::{Candidate, with_keys, works};
use super::finer::{GRAIN, first_anomaly, rounded, start, until};
use crate::experiment::Failure;

/// The time that stays before and after faults whose neighbours are removed.
const MARGIN: Duration = Duration::from_secs(1);

/// The run whose main phase ends soon after the first anomaly.
pub(super) fn until_the_anomaly(failure: &Failure) -> Option<Candidate> {
    let seen = first_anomaly(failure).saturating_sub(failure.history.main_phase().0);
    until(&failure.plan, rounded(Duration::from_nanos(seen)) + 2 * GRAIN)
}

/// The most promising first.
pub(super) fn candidates(
    failure @ Failure { plan, history, .. }: &Failure,
    registry: &Registry,
) -> Vec<Candidate> {
    let (main, heal) = history.main_phase();
    let seen = Duration::from_nanos(first_anomaly(failure).saturating_sub(main));
    let mut all = Vec::from_iter(until_the_anomaly(failure));
    if !plan.schedule.is_empty() {
        // After faults, the main phase lasts until enough operations have succeeded.
        let lasted = rounded(Duration::from_nanos(heal.saturating_sub(main)).min(seen)) + 2 * GRAIN;
        let calm = RunPlan { schedule: Vec::new(), ..plan.clone() };
        if lasted > 4 * MARGIN {
            let brief = RunPlan { time_limit: 2 * MARGIN, ..calm.clone() };
            all.push(Candidate { what: "2 s without faults".into(), plan: brief });
        }
        all.push(Candidate { what: "no faults".into(), plan: RunPlan { time_limit: lasted, ..calm } });
    }
    let excerpts = excerpts(failure, seen);
    all.extend(excerpts.iter().map(|(what, steps)| alone(plan, steps, format!("only {what}"))));
    for (what, steps) in &excerpts {
        let aimed = alone(plan, &at_the_leader(history, steps), format!("only {what}, at the leader"));
        // A rare failure is more likely if all operations share a key.
        let narrow = [1, 2].map(|keys| Candidate {
            what: format!("only {what}, with {}", counted(keys, "key")),
            plan: with_keys(&aimed.plan, keys),
        });
        let narrow = narrow.into_iter().find(|it| works(&it.plan, registry)).unwrap_or(aimed);
        all.extend(at_random_calls(&narrow));
        all.push(narrow);
    }
    let kinds: BTreeSet<&str> = plan.schedule.iter().map(|step| &*step.faults[0].name).collect();
    for kind in kinds.iter().filter(|_| kinds.len() > 1 && plan.schedule.len() > kinds.len()) {
        let schedule = plan.schedule.iter().filter(|step| step.faults[0].name != *kind).cloned().collect();
        all.push(Candidate {
            what: format!("without any {kind}"),
            plan: RunPlan { schedule, ..plan.clone() },
        });
    }
    let mut distinct: Vec<Candidate> = Vec::new();
    for candidate in all {
        if candidate.plan != *plan && distinct.iter().all(|other| other.plan != candidate.plan) {
            distinct.push(candidate);
        }
    }
    distinct
}

/// For each kind of fault that comes several times among others: the run with only that kind, the one nearest to the anomaly
/// first. Such a run has as many chances to fail as before, which a short one lacks.
pub(super) fn single_kinds(failure @ Failure { plan, history, .. }: &Failure) -> Vec<Candidate> {
    let seen = Duration::from_nanos(first_anomaly(failure).saturating_sub(history.main_phase().0));
    let mut kinds: BTreeMap<&str, Vec<StepPlan>> = BTreeMap::new();
    plan.schedule.iter().for_each(|step| kinds.entry(&step.faults[0].name).or_default().push(step.clone()));
    let mut kinds = Vec::from_iter(kinds);
    kinds.retain(|(_, steps)| (2..plan.schedule.len()).contains(&steps.len()) && start(&steps[0]) <= seen);
    // Of equally near ones, a kind that is always going on is the less likely cause.
    kinds.sort_by_key(|(_, steps)| {
        let edges = steps.iter().flat_map(|step| [start(step), start(step) + step.lasts]);
        (edges.filter_map(|edge| seen.checked_sub(edge)).min().map(|gap| gap.as_secs()), steps.len())
    });
    let only = |(kind, schedule)| Candidate {
        what: format!("only each {kind}"),
        plan: RunPlan { schedule, ..plan.clone() },
    };
    kinds.into_iter().map(only).collect()
}

/// The sets of steps that are likely to be enough for an anomaly that is `seen` at that time of the main phase.
fn excerpts(Failure { plan, history, result }: &Failure, seen: Duration) -> Vec<(String, Vec<StepPlan>)> {
    let before: Vec<StepPlan> = plan.schedule.iter().filter(|step| start(step) <= seen).cloned().collect();
    let mut all: Vec<(String, Vec<StepPlan>)> = Vec::new();
    if plan.schedule.len() < 2 {
        return all;
    }
    for last in before.iter().rev() {
        let what = format!("the last {}", last.faults[0].name);
        if all.iter().all(|(other, _)| *other != what) {
            all.push((what, vec![last.clone()]));
        }
    }
    for count in [2, 4].into_iter().filter(|count| *count < before.len()) {
        all.push((format!("the last {count} faults"), before[before.len() - count..].to_vec()));
    }
    // A lost value may be noticed long after the fault that followed its write.
    let anomaly = result.checks.values().find_map(|check| check.anomalies.first());
    let first = anomaly.and_then(|it| it.operations.first()).filter(|it| (**it as usize) < history.len());
    if let Some(index) = first {
        let began = history.op(*index as usize).start.saturating_sub(history.main_phase().0);
        let place = before.partition_point(|step| start(step) < Duration::from_nanos(began));
        let near = &before[place.saturating_sub(1)..before.len().min(place + 2)];
        all.extend((!near.is_empty()).then(|| ("the faults at its first operation".into(), near.to_vec())));
    }
    // A long fault, such as a slow disk, may be what makes a short one harmful.
    let accompanied = all.iter().filter(|(_, steps)| steps.len() == 1).filter_map(|(what, steps)| {
        let (from, to) = (start(&steps[0]), start(&steps[0]) + steps[0].lasts);
        let early = from.saturating_sub(MARGIN / 2);
        let covers = |it: &&StepPlan| start(it) < early && start(it) + it.lasts > from;
        let clip = |it: &StepPlan| StepPlan {
            at: Some(early),
            lasts: (start(it) + it.lasts).min(to) - early,
            ..it.clone()
        };
        let both: Vec<StepPlan> =
            before.iter().filter(covers).map(clip).chain(steps.iter().cloned()).collect();
        (both.len() > 1).then(|| (format!("{what} and the faults that go on meanwhile"), both))
    });
    all.extend(accompanied.collect::<Vec<_>>());
    all
}

/// A run with only these steps, which begin early.
fn alone(plan: &RunPlan, steps: &[StepPlan], what: String) -> Candidate {
    let first = steps.first().map_or(Duration::ZERO, start);
    let saved = first.saturating_sub(MARGIN);
    let schedule: Vec<StepPlan> =
        steps.iter().map(|step| StepPlan { at: Some(start(step) - saved), ..step.clone() }).collect();
    let end = schedule.iter().map(|step| start(step) + step.lasts).max().unwrap_or_default();
    let time_limit = (rounded(end) + MARGIN).min(plan.time_limit);
    Candidate { what, plan: RunPlan { time_limit, schedule, ..plan.clone() } }
}

/// If the last step of `short` is a failpoint: the run in which that fires often, at any call. The call that it has hit need not
/// be the one that mattered.
fn at_random_calls(short: &Candidate) -> Option<Candidate> {
    let mut plan = short.plan.clone();
    let step = plan.schedule.last_mut().filter(|it| it.faults[0].options["times"] == 1)?;
    step.faults[0].options = json!({"every": "300ms", "targets": ["all"]});
    (step.lasts, step.plan) = (2 * MARGIN, Default::default());
    plan.time_limit = plan.time_limit.max(start(step) + step.lasts);
    let kinds = BTreeSet::from_iter(plan.schedule.iter().map(|it| &*it.faults[0].name));
    (kinds.len() == plan.schedule.len())
        .then(|| Candidate { what: format!("{}, at any call", short.what), plan: plan.clone() })
}

/// These steps for any seed: a victim that was the leader is whichever node leads.
fn at_the_leader(history: &History, steps: &[StepPlan]) -> Vec<StepPlan> {
    let (mut steps, reigns) = (steps.to_vec(), reigns(history));
    for step in &mut steps {
        let at = history.main_phase().0 + (start(step) + GRAIN / 2).as_nanos() as u64;
        let leader = leader_at(&reigns, at).and_then(|reign| reign.node);
        if let Some(options) = step.faults[0].options.as_object_mut()
            && leader.is_some_and(|leader| options.get("on").is_some_and(|on| on == leader))
        {
            options.remove("on");
            options.insert("targets".into(), json!(["leader"]));
        }
    }
    steps
}
