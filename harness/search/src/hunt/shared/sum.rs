//! How the reports of workers add up. Unlike shards, workers may be lost, and agree on what each signature means.

use std::collections::{BTreeMap, BTreeSet};

use squall_campaign::campaign::Shard;
use squall_reports::hunt::{Doubt, HuntReport, Worker, WorkerState};
use squall_reports::text::counted;

use crate::hunt::causes::symptom_of;

/// The number of workers or shards that a warning names.
const NAMED: usize = 10;

/// The shards that workers have announced, and that no worker has had.
pub(super) fn missing_shards<'a>(workers: impl Iterator<Item = &'a Worker>) -> Vec<String> {
    let given = BTreeSet::from_iter(workers.filter_map(|it| it.shard.as_deref()));
    let sizes = BTreeSet::from_iter(given.iter().filter_map(|it| it.parse().ok()).map(|it: Shard| it.of));
    let all = sizes.into_iter().flat_map(|of| (1..=of).map(move |part| Shard { part, of }.to_string()));
    all.filter(|it| !given.contains(&**it)).collect()
}

/// Completes a merged hunt that has workers.
pub(in crate::hunt) fn complete(report: &mut HuntReport) {
    if report.workers.is_empty() {
        return;
    }
    report.workers.sort_by(|a, b| (&a.started, &a.id).cmp(&(&b.started, &b.id)));
    let (mut all, mut longest) = (0.0, BTreeMap::<&str, f64>::new());
    for (work, seconds) in report.workers.iter().flat_map(|it| &it.single_work) {
        let most = longest.entry(work).or_default();
        (all, *most) = (all + seconds, most.max(*seconds));
    }
    report.repeated_cpu_seconds =
        Some(((all - longest.values().sum::<f64>()).max(0.0) * 100.0).round() / 100.0);
    let lost = report.workers.iter().filter(|it| it.state == WorkerState::Lost);
    let lost = lost.map(|it| {
        it.shard.as_ref().map_or_else(|| it.id.clone(), |shard| format!("{} (shard {shard})", it.id))
    });
    for (what, names) in [
        ("lost workers, whose runs count as far as they were reported", Vec::from_iter(lost)),
        ("shards that have not begun", missing_shards(report.workers.iter())),
    ] {
        let more = if names.len() > NAMED { " and more" } else { "" };
        let named = names[..names.len().min(NAMED)].join(", ");
        let warning = format!("{what}: {named}{more}");
        if !names.is_empty() && !report.warnings.contains(&warning) {
            report.warnings.push(warning);
        }
    }
}

/// Why the workers of a merged hunt keep it from passing.
pub(in crate::hunt) fn doubts(report: &HuntReport) -> Vec<Doubt> {
    let [running, ended, lost] =
        [WorkerState::Running, WorkerState::Ended, WorkerState::Lost].map(|it| report.workers_that_are(it));
    let absent = lost + missing_shards(report.workers.iter()).len() as u64;
    let harms = BTreeSet::from_iter(report.workers.iter().filter_map(|it| it.tried_harms));
    let is_harmed = |target: &String| report.workers.iter().any(|it| it.harmed_targets.contains(target));
    let mut due =
        report.workers.iter().filter(|it| it.tried_harms.is_some()).flat_map(|it| &it.passed_targets);
    let lacks_harms = harms == BTreeSet::from([false]) || !due.all(is_harmed);
    let may_pass = running == 0 && report.new_findings().next().is_none();
    let unretried = report
        .workers
        .iter()
        .filter_map(|it| it.unretried.clone())
        .reduce(|a, b| &a & &b)
        .unwrap_or_default();
    let seen =
        report.findings.iter().filter(|it| it.runs > 0).flat_map(|it| it.also.iter().chain([&it.signature]));
    let seen = BTreeSet::from_iter(seen.map(|it| symptom_of(it)));
    let unreported =
        report.workers.iter().flat_map(|it| &it.found_by_others).find(|it| !seen.contains(symptom_of(it)));
    let reasons = [
        unreported.map(|it| format!("a worker whose report is not among these has found {it}; merge the place, or that worker's store")),
        (may_pass && !unretried.is_empty()).then(|| {
            let findings = counted(unretried.len() as u64, "finding");
            format!("no worker has retried {findings} of earlier hunts; start one that has time for all, without `--shard`")
        }),
        (running > 0).then(|| {
            format!("{} still running; merge again later, or with `--wait`", counted(running, "worker"))
        }),
        (running == 0 && absent > ended).then(|| {
            format!(
                "only {ended} of {} reached the end; start more, and merge again",
                counted(ended + absent, "worker")
            )
        }),
        (may_pass && lacks_harms).then(|| {
            "no worker has tried whether the test can fail; start another one, and merge again".to_owned()
        }),
        (BTreeSet::from_iter(report.workers.iter().map(|it| &it.hunt)).len() > 1).then(|| {
            "the workers belong to different hunts; give each the same description, campaign and flags"
                .to_owned()
        }),
    ];
    reasons.into_iter().flatten().map(Doubt::untested).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a worker: its state's initial, and then a shard, `+` or `-` for harms, or `!` for another hunt.
    fn report(workers: &str) -> HuntReport {
        let worker = |word: &str| Worker {
            state: match &word[..1] {
                "r" => WorkerState::Running,
                "e" => WorkerState::Ended,
                _ => WorkerState::Lost,
            },
            shard: word.contains('/').then(|| word[1..].to_owned()),
            tried_harms: word.contains(['+', '-']).then(|| word.contains('+')),
            hunt: word.contains('!').to_string(),
            ..Worker::default()
        };
        HuntReport { workers: workers.split(' ').map(worker).collect(), ..HuntReport::default() }
    }

    #[test]
    fn some_workers_may_be_lost_but_not_most_and_not_the_harms() {
        for (workers, wanted) in [
            ("e l", None),
            ("e+ e- l-", None),
            ("l1/2 e1/2 e2/2", None),
            ("e r", Some("1 worker still running")),
            ("l", Some("only 0 of 1 worker")),
            ("e1/4 l2/4", Some("only 1 of 4 workers")),
            ("e- l-", Some("whether the test can fail")),
            ("e e!", Some("different hunts")),
        ] {
            let reasons = Vec::from_iter(doubts(&report(workers)).into_iter().map(|it| it.reason));
            assert_eq!(reasons.len(), usize::from(wanted.is_some()), "{workers}: {reasons:?}");
            assert!(wanted.is_none_or(|it| reasons[0].contains(it)), "{workers}: {reasons:?}");
        }
    }

    #[test]
    fn each_target_with_a_passing_run_needs_its_harms() {
        let mut report = report("e+ l-");
        let names = |names: &str| names.split(' ').map(str::to_owned).collect();
        (report.workers[0].harmed_targets, report.workers[1].passed_targets) = (names("a"), names("a b"));
        assert_eq!(doubts(&report).len(), 1);
        report.workers[0].harmed_targets = names("a b");
        assert_eq!(doubts(&report), []);
    }

    #[test]
    fn all_but_the_longest_try_at_a_piece_of_work_are_repeats() {
        let mut report = report("e1/3 l2/3 e");
        let work: [&[(&str, f64)]; 3] = [&[("a", 5.0), ("b", 1.0)], &[("a", 2.0)], &[("a", 0.5), ("c", 9.0)]];
        for (worker, work) in report.workers.iter_mut().zip(work) {
            worker.single_work = work.iter().map(|(name, seconds)| ((*name).to_owned(), *seconds)).collect();
        }
        complete(&mut report);
        assert_eq!(report.repeated_cpu_seconds, Some(2.5));
        assert!(report.warnings[0].ends_with("(shard 2/3)") && report.warnings[1].ends_with("begun: 3/3"));
    }
}
