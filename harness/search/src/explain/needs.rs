//! Finds out which faults a failure needs, by taking each away, and when it becomes likely.

use std::collections::BTreeSet;

use squall_campaign::campaign::RunPlan;
use squall_checkers::run::{Window, windows};
use squall_facts::faults::plain_crash;
use squall_history::History;
use squall_reports::Rate;
use squall_reports::internal::{Experiment, Sample};
use squall_reports::text::counted;

use super::faults::event;
use crate::experiment::with_only;
use crate::experiment::{Failure, Lab};
use crate::reduce::events::parts;
use crate::run::times::time_of;

/// The number of runs with a fault, and without it, in one round, and the most rounds.
pub(super) const ROUND: u64 = 4;
const ROUNDS: u64 = 6;
/// If none of so many runs with a fault fails, the remaining rounds can hardly settle anything.
const HOPELESS: u32 = 12;
/// A fault is needed if runs that fail as often without it would differ as much with at most this probability.
const CHANCE: f64 = 0.05;
/// Branches begin this many nanoseconds before a fault.
const LEAD: u64 = 1_000_000;
/// The number of branches from each time of the rising probability.
const PER_TIME: u64 = 6;
const TIMES_MAX: usize = 8;

/// What an experiment shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    Needed,
    Unneeded,
    Unsettled,
}

impl Need {
    pub fn of(with: Sample, without: Sample) -> Need {
        // Fisher's exact test: the chance that all failures fall among the runs with the fault.
        let each = (0..with.failed)
            .map(|done| f64::from(with.runs - done) / f64::from(with.runs + without.runs - done));
        match without.failed {
            0 if each.product::<f64>() <= CHANCE => Need::Needed,
            0 => Need::Unsettled,
            _ => Need::Unneeded,
        }
    }
}

/// Compares branches that have the faults of `failure` with branches that lack those in `gone`, for up to `rounds`.
pub(crate) async fn compare(
    lab: &mut Lab<'_>,
    failure: &Failure,
    gone: &[Window<'_>],
    rounds: u64,
) -> anyhow::Result<[Sample; 2]> {
    let at = gone.first().map_or(0, |first| first.from().saturating_sub(LEAD));
    let kept = windows(&failure.history).into_iter().map(|it| it.begin.id);
    let less = with_only(&failure.plan, kept.filter(|id| gone.iter().all(|it| it.begin.id != *id)));
    let [mut with, mut without] = [Sample::default(); 2];
    for round in 0..rounds {
        let branches = |plan: &RunPlan| {
            Vec::from_iter((1..=ROUND).map(|it| failure.branch(plan, at, round * ROUND + it)))
        };
        lab.count(&branches(&less), &mut without).await?;
        if without.runs == 0 {
            break;
        } else if without.failed == 0 {
            lab.count(&branches(&failure.plan), &mut with).await?;
        }
        if Need::of(with, without) != Need::Unsettled || with.failed == 0 && with.runs >= HOPELESS {
            break;
        }
    }
    Ok([with, without])
}

/// One experiment for each of these faults.
pub(super) async fn experiments(
    lab: &mut Lab<'_>,
    failure: &Failure,
    faults: &[Window<'_>],
) -> anyhow::Result<Vec<Experiment>> {
    let mut experiments = Vec::new();
    for window in faults {
        let rounds = if lab.simulates() { ROUNDS } else { 0 };
        let [with, without] = compare(lab, failure, &[*window], rounds).await?;
        experiments.push(Experiment {
            kind: window.begin.kind.clone(),
            event: event(&failure.history, window),
            with,
            without,
        });
    }
    Ok(experiments)
}

/// What the experiments show about a run with `injections` faults and further `inert` ones, which lacks so many `others` of the run that was found.
pub(super) fn sentence(
    experiments: &[Experiment],
    (injections, inert): (usize, usize),
    (others, unit): (u64, &str),
) -> String {
    let clause = |Experiment { event, with, without, .. }: &Experiment| {
        let lacking = format!("{} of {}", without.failed, without.runs);
        let counts = format!("{} of {} runs fail with it, {lacking} without", with.failed, with.runs);
        match Need::of(*with, *without) {
            Need::Needed => Some(format!("needs {event} ({counts})")),
            Need::Unneeded => None,
            Need::Unsettled if with.failed == 0 && with.runs > 0 => Some(format!(
                "has {event}, and is too rare to tell whether it needs that (with other timings, 0 of {} runs fail)",
                with.runs
            )),
            Need::Unsettled => {
                (with.runs > 0 && without.runs > 0).then(|| format!("may need {event} ({counts})"))
            }
        }
    };
    let mut clauses: Vec<String> = experiments.iter().filter_map(clause).collect();
    let unneeded =
        Vec::from_iter(experiments.iter().filter(|it| Need::of(it.with, it.without) == Need::Unneeded));
    let untested = injections - clauses.len() - unneeded.len();
    if !unneeded.is_empty() {
        let events = Vec::from_iter(unneeded.iter().map(|it| &*it.event)).join(", or ");
        clauses.push(format!("also fails without {events}"));
    }
    match (injections, untested) {
        (0, _) => clauses.push("needs no fault".to_owned()),
        (_, 0) => {}
        (_, more) => {
            clauses.push(format!("has {} that no experiment has left out yet", counted(more as u64, "fault")))
        }
    }
    if inert > 0 {
        clauses.push(format!("has {} without an effect", counted(inert as u64, "more fault")));
    }
    if others > 0 && injections > 0 {
        clauses.push(format!(
            "it fails without the other {}",
            if others == 1 { unit.to_owned() } else { counted(others, unit) }
        ));
    }
    format!("It {}.", clauses.join("; "))
}

/// The kinds of an injection's turns and hits, or else its own. A kill or a power loss at a failpoint is one like any other.
pub(crate) fn kinds(history: &History, window: &Window<'_>) -> BTreeSet<String> {
    let mut kinds: BTreeSet<String> = parts(history, window).map(|(_, way)| way.to_owned()).collect();
    if kinds.is_empty() {
        kinds.insert(window.begin.kind.clone());
    }
    kinds.into_iter().map(|kind| plain_crash(&kind).map_or(kind, str::to_owned)).collect()
}

/// How often branches fail that begin at the start, at the ends of faults, and at the operations of the first anomaly.
pub(super) async fn rising(lab: &mut Lab<'_>, failure: &Failure) -> anyhow::Result<Vec<Rate>> {
    let (history, mut rates) = (&failure.history, Vec::new());
    let anomalies = failure.result.checks.values().flat_map(|check| &check.anomalies);
    let Some(anomaly) = anomalies.min_by_key(|it| time_of(history, it)) else { return Ok(rates) };
    let (end, ops) = (time_of(history, anomaly), anomaly.operations.iter().map(|it| *it as usize));
    let times = [history.phase_start("warm-up").unwrap_or(0), end]
        .into_iter()
        .chain(windows(history).into_iter().flat_map(|window| [window.from(), window.to()]))
        .chain(ops.filter(|it| *it < history.len()).map(|it| history.op(it).start));
    let times = BTreeSet::from_iter(
        times.filter(|at| *at <= end).take(TIMES_MAX).map(|at| at / 1_000_000 * 1_000_000),
    );
    for at in times {
        let (mut sample, mut rate) = (Sample::default(), Rate::at(at));
        let branches: Vec<RunPlan> =
            (1..=PER_TIME).map(|number| failure.branch(&failure.plan, at, number)).collect();
        lab.count(&branches, &mut sample).await?;
        (rate.failed, rate.runs) = (sample.failed, sample.runs);
        rates.extend((rate.runs > 0).then_some(rate));
    }
    Ok(rates)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_failure_proves_no_need() {
        let need =
            |with, without, runs| Need::of(Sample { failed: with, runs }, Sample { failed: without, runs });
        assert_eq!(
            [need(4, 0, 6), need(3, 0, 6), need(0, 0, 6), need(6, 1, 6)],
            [Need::Needed, Need::Unsettled, Need::Unsettled, Need::Unneeded]
        );
        assert_eq!(Need::of(Sample { failed: 6, runs: 6 }, Sample::default()), Need::Unsettled);
    }
}
