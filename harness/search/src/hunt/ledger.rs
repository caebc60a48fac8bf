//! Enters runs into a hunt's report: counts, findings and problems.

use std::collections::BTreeSet;

use squall_reports::RunOutcome;
use squall_reports::hunt::{Finding, HuntReport, Problem, Sample};

use super::cause::cause_of;
use super::groups::Groups;
use super::known::{Known, listed_name};
use super::record::{Record, SeedLine, now};
use super::verdict::may_be_finding;
use crate::run::signature::{Symptom, symptoms};
use crate::run::stored::Stored;

/// The number of reasons that are told apart. Further ones share one row.
const PROBLEMS_MAX: usize = 30;
const OTHER_REASONS: &str = "other reasons";
/// The number of progress samples at which every second one is dropped.
const SAMPLES_MAX: usize = 400;

/// Counts a run, and its reason if it has no verdict. `kept` says whether its folder exists.
pub(super) fn count(report: &mut HuntReport, line: &SeedLine, kept: bool) {
    *match line.outcome {
        RunOutcome::Pass => &mut report.passed,
        RunOutcome::Fail => &mut report.failed,
        RunOutcome::Unknown => &mut report.unknown,
        RunOutcome::Error => &mut report.broke,
    } += 1;
    if matches!(line.outcome, RunOutcome::Unknown | RunOutcome::Error) {
        let reason = squall_reports::text::cut(line.reason.as_deref().unwrap_or_default(), 2000);
        let run = kept.then(|| line.run.clone());
        add_problem(
            report,
            Problem {
                outcome: line.outcome,
                reason,
                reasons: Some(line.reasons.clone()),
                runs: 1,
                first_seed: line.seed,
                run,
            },
        );
    }
}

pub(super) fn add_problem(report: &mut HuntReport, mut problem: Problem) {
    let place = |problem: &Problem| {
        let key = cause_of(problem);
        report.problems.iter().position(|p| p.outcome == problem.outcome && cause_of(p) == key)
    };
    // The first that may be a finding keeps its row, because it decides the hunt.
    let is_decisive = may_be_finding(&problem) && !report.problems.iter().any(may_be_finding);
    if report.problems.len() >= PROBLEMS_MAX && place(&problem).is_none() && !is_decisive {
        problem.reasons = Some(Vec::new());
        problem.reason = OTHER_REASONS.to_owned();
    }
    match place(&problem).filter(|_| !is_decisive) {
        Some(place) => {
            let same = &mut report.problems[place];
            same.runs += problem.runs;
            same.run = same.run.take().or(problem.run);
        }
        None => report.problems.push(problem),
    }
    report.problems.sort_by_key(|problem| std::cmp::Reverse(problem.runs));
}

/// Counts a run that [`count`] has seen towards the finding that `symptom` names. Returns the finding's index.
pub(super) fn enter(
    report: &mut HuntReport,
    groups: &Groups,
    symptom: &Symptom,
    line: &SeedLine,
    faults: Option<&BTreeSet<String>>,
) -> usize {
    let earlier = report.findings.iter().position(|finding| finding.signature == symptom.signature);
    let mut finding = match earlier {
        Some(place) if report.findings[place].runs > 0 => report.findings.remove(place),
        _ => Finding {
            signature: symptom.signature.clone(),
            check: symptom.check.clone(),
            kind: symptom.kind.clone(),
            explanation: symptom.explanation.clone(),
            first_seen: earlier.map_or_else(now, |place| report.findings.remove(place).first_seen),
            first_seed: line.seed,
            first_after_runs: report.runs(),
            first_after_seconds: line.seconds,
            first_after_cpu_seconds: line.cpu_seconds,
            strategy: line.strategy.clone(),
            choices: line.choices.clone(),
            common_faults: faults.cloned().unwrap_or_default(),
            ..Finding::default()
        },
    };
    finding.runs += 1;
    finding.known = groups.known.has(&listed_name(&finding));
    finding.common_faults.retain(|kind| faults.is_none_or(|faults| faults.contains(kind)));
    // Findings of earlier hunts that have not come again stay at the end.
    let seen = report.findings.iter().take_while(|other| other.runs > 0).count();
    let place = earlier.filter(|_| finding.runs > 1).unwrap_or(seen);
    report.findings.insert(place, finding);
    for finding in report.findings.iter_mut().filter(|finding| finding.runs > 0) {
        finding.also = groups.also(&finding.signature);
    }
    place
}

/// Counts lines that the report lacks, and returns the grouping of its findings.
pub(super) fn catch_up(record: &mut Record, lines: &[SeedLine], known: Known) -> Groups {
    let mut groups = Groups::of(&mut record.report, known);
    for line in lines {
        let dir = record.dir.join(&line.run);
        let stored = (line.outcome != RunOutcome::Pass).then(|| Stored::read(&dir).ok()).flatten();
        count(&mut record.report, line, stored.is_some());
        let named = |signature: &String| Symptom {
            signature: signature.clone(),
            check: String::new(),
            kind: String::new(),
            explanation: line.reason.clone().unwrap_or_default(),
        };
        let mut shown = stored.as_ref().map_or(Vec::new(), |stored| symptoms(&dir, &stored.result));
        if shown.is_empty() {
            shown = line.signatures.iter().map(named).collect();
        }
        for symptom in groups.assign(&shown) {
            let place = enter(&mut record.report, &groups, &symptom, line, None);
            if stored.is_some() && groups.claim(groups.example(&symptom.signature), &symptom.signature) {
                let finding = &mut record.report.findings[place];
                finding.run = Some(line.run.clone());
                if dir.join(super::shrinker::FILE).exists() {
                    finding.smallest = Some(format!("{}/{}", line.run, super::shrinker::FILE));
                    finding.shrinking = squall_reports::hunt::Shrinking::Done;
                }
            }
        }
    }
    groups
}

/// Records the present progress, at a resolution that falls as the hunt gets longer.
pub(super) fn sample(report: &mut HuntReport, features: u64) {
    let sample = Sample { seconds: report.seconds, runs: report.runs(), features };
    let samples = &mut report.progress;
    if let [.., before, _] = samples[..]
        && sample.seconds - before.seconds < sample.seconds / (SAMPLES_MAX / 2) as f64
    {
        samples.pop();
    }
    samples.push(sample);
    if samples.len() > SAMPLES_MAX {
        *samples = samples.iter().copied().step_by(2).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_and_samples_stay_bounded() {
        let mut report = HuntReport::default();
        for n in 0..2000_u32 {
            let word: String = n.to_string().bytes().map(|digit| char::from(digit + 55)).collect();
            let reason = if n % 2 == 0 { format!("n{n} was not ready after {n} s") } else { word };
            add_problem(
                &mut report,
                Problem {
                    outcome: RunOutcome::Error,
                    reason,
                    reasons: None,
                    runs: 1,
                    first_seed: 0,
                    run: None,
                },
            );
            report.seconds = f64::from(n);
            sample(&mut report, 0);
        }
        assert_eq!((report.problems.len(), report.problems[0].runs), (PROBLEMS_MAX + 1, 1000));
        assert_eq!(report.problems.iter().map(|problem| problem.runs).sum::<u64>(), 2000);
        assert!((100..=SAMPLES_MAX).contains(&report.progress.len()));
    }
}
