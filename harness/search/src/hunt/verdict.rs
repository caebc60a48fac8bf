//! The rule that says whether a hunt without new findings has passed. The exit code and every form of the report use it.

pub(crate) mod blind;

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::Reason;
use squall_reports::hunt::{Doubt, Evidence, HuntReport, Notice, NoticeKind, Problem, WorkerState};
use squall_reports::text::counted;

use blind::doubt_about_checks;

/// One run in this many may hang, because a busy machine can make a large run look that way.
const RUNS_PER_HANG: u64 = 50;
/// Fewer runs of a command, a check or an option may all lack a result by chance.
const TRIES_OF_A_PART: u64 = 3;
const NO_HARMS: &str =
    "no hunt has tried whether the test can fail; give one of them `--known` too, and merge again";
/// The number of items that a reason names.
const NAMED: usize = 10;
/// What hunts without typed reasons have stored for [`Reason::may_be_violation`]. These stay when the messages change.
const STORED_AS_UNCLEAR: [&str; 2] =
    ["squall cannot tell a wrong answer from an outage", "a contradiction may be a violation"];

/// Why the hunt has not passed, apart from its findings.
pub(super) fn doubts(report: &HuntReport) -> Vec<Doubt> {
    let mut doubts = doubts_about_runs(report, false);
    if !report.merged.is_empty() {
        doubts.extend(about_shards(&report.evidence.shards));
        doubts.extend(super::shared::sum::doubts(report));
    }
    if let Some(worker) =
        report.worker().filter(|it| !it.found_by_others.is_empty() && report.new_findings().next().is_none())
    {
        doubts.push(Doubt::untested(format!(
            "other workers have {}",
            counted(worker.found_by_others.len() as u64, "new finding")
        )));
    }
    doubts.extend(report.notices.iter().filter_map(about_notice).take(NAMED));
    if let failed @ 1.. = failed_starts(report) {
        let runs = counted(failed, "run");
        let reason =
            format!("the system did not start in {runs}, although it did in others with the same settings");
        doubts.push(Doubt { reason, broken: true });
    }
    // A hunt may end at a new finding, before it has tried everything.
    if report.runs() > 0 && report.new_findings().next().is_none() {
        doubts.extend(doubts_about_coverage(report).chain(doubt_about_checks(report)));
        doubts.extend(doubts_past_known(report));
        // Any other doubt tells better why they had none.
        if doubts.is_empty() {
            doubts.extend(about_parts(report));
        }
    }
    doubts
}

fn about_parts(report: &HuntReport) -> Option<Doubt> {
    let enough = TRIES_OF_A_PART.min(report.runs());
    let never = report.evidence.parts.iter().filter(|(_, runs)| runs.decided == 0 && runs.used >= enough);
    listing(
        "parts of the test that gave a result in none of their runs",
        never.map(|(name, runs)| format!("{name} ({})", counted(runs.used, "run"))),
        "an example run tells why; repair them, or leave them out",
    )
}

/// What remains of the failed runs whose findings were listed as known only after they had run.
fn doubts_past_known(report: &HuntReport) -> impl Iterator<Item = Doubt> {
    let ([decided, unknown, broke], open) = (report.verdicts(), report.evidence.otherwise_undecided);
    let few = too_few([decided.saturating_sub(open), unknown + open, broke], " apart from known findings");
    let lacks_harms =
        report.evidence.owes_harms && report.evidence.tests.is_empty() && !report.merged.is_empty();
    let unclear = report.evidence.otherwise_unclear.iter();
    unclear
        .map(|why| Doubt::untested(format!("a failure may be a finding: apart from known findings, {why}")))
        .chain(few.filter(|_| open > 0))
        .chain(lacks_harms.then(|| Doubt::untested(NO_HARMS)))
}

/// The runs whose cluster should have started. Settings that a hunt has drawn may be impossible, but not if other runs have started with them.
pub(super) fn failed_starts(report: &HuntReport) -> u64 {
    report.evidence.starts.values().filter(|(started, _)| *started > 0).map(|(_, failed)| failed).sum()
}

/// The doubts that remain when the hunt is merged with others.
pub(super) fn doubts_of_part(report: &HuntReport) -> Vec<Doubt> {
    doubts_about_runs(report, report.worker().is_some())
}

/// In a merge, a worker that is lost or still runs need not have ended.
fn doubts_about_runs(report: &HuntReport, is_merged_worker: bool) -> Vec<Doubt> {
    let Evidence { hung, hung_seconds, unconfirmed, of_parts, latest, .. } = &report.evidence;
    let mut doubts = of_parts.clone();
    if !is_merged_worker || report.workers_that_are(WorkerState::Ended) > 0 {
        if report.running && report.merged.is_empty() {
            doubts.push(Doubt::untested("the hunt has not ended: it is still running, or was killed"));
        }
        doubts.extend(latest.ended_early.clone());
        let all = report.verdicts();
        let since = latest.resumed_after.map(|before| [0, 1, 2].map(|i| all[i].saturating_sub(before[i])));
        // Other workers can make up for one that has tested too little, but not for one whose runs break or are old.
        let as_a_whole = too_few(all, "").filter(|it| it.broken || !is_merged_worker);
        doubts.extend(as_a_whole.or_else(|| too_few(since?, " since the hunt was resumed")));
    }
    if hung * RUNS_PER_HANG > report.runs() || *hung_seconds > report.seconds / 2.0 {
        doubts.push(Doubt::untested(format!("{} did not end and had to be stopped", counted(*hung, "run"))));
    }
    if *unconfirmed > 0 {
        let failures = counted(*unconfirmed, "failure");
        doubts.push(Doubt::untested(format!("{failures} did not come again with the same seed")));
    }

    if let Some(unclear) = report.problems.iter().find(|problem| may_be_finding(problem)) {
        doubts.push(Doubt::untested(format!("a failure may be a finding: {}", unclear.reason)));
    }
    if latest.fatal_errors > 0 && !doubts.iter().any(|doubt| doubt.broken) {
        let reason = format!("{} broke; `--keep-going` tolerates some", counted(latest.fatal_errors, "run"));
        doubts.push(Doubt { reason, broken: true });
    }
    doubts
}

fn doubts_about_coverage(report: &HuntReport) -> impl Iterator<Item = Doubt> {
    fn never(runs: &BTreeMap<String, u64>) -> impl Iterator<Item = String> {
        runs.iter().filter(|(_, runs)| **runs == 0).map(|(name, _)| format!("`{name}`"))
    }
    let always = report.unreached().filter(|it| it.kind == "always").map(|it| format!("`{}`", it.name));
    [
        listing(
            "failures of earlier hunts that were not retried to a verdict",
            report.evidence.unretried.iter().cloned(),
            "hunt for longer; if their runs never get a verdict, list them as known or begin a new store",
        ),
        listing(
            "`always` assertions that no run evaluated",
            always,
            "extend the workload, or use `always-or-unreachable`",
        ),
        listing(
            "`sometimes` properties that were never true",
            never(&report.evidence.sometimes),
            "hunt for longer, or extend the workload",
        ),
        listing(
            "faults that took effect in no run with a verdict",
            never(&report.evidence.faults),
            "hunt for longer, or leave them out",
        ),
    ]
    .into_iter()
    .flatten()
}

/// Whether these runs without a verdict may have found a bug.
pub(super) fn may_be_finding(problem: &Problem) -> bool {
    match &problem.reasons {
        Some(reasons) => reasons.iter().any(Reason::may_be_violation),
        None => STORED_AS_UNCLEAR.iter().any(|words| problem.reason.contains(words)),
    }
}

/// Why it keeps a hunt from passing, if it does.
fn about_notice(notice: &Notice) -> Option<Doubt> {
    let (runs, text) = (counted(notice.runs, "run"), notice.in_short());
    let reason = match (notice.kind, &notice.signature) {
        (NoticeKind::Warning, _) => return None,
        _ if notice.known => return None,
        (NoticeKind::Crash, Some(signature)) => {
            format!("a program crashed in {runs}: {text}; fix that, or list `{signature}` as known")
        }
        (NoticeKind::Stall, Some(signature)) => {
            format!(
                "the system did not serve after the faults in {runs}: {text}; fix that, or list `{signature}` as known"
            )
        }
        (NoticeKind::Unjudged, Some(signature)) => {
            format!("a finding may be hidden in {runs}: {text}; to accept that, list `{signature}` as known")
        }
        (NoticeKind::Crash | NoticeKind::Stall | NoticeKind::Unjudged, None) => format!("in {runs}: {text}"),
        _ => format!("the test could not judge {runs}, which may be a finding: {text}"),
    };
    Some(Doubt { reason, broken: notice.kind == NoticeKind::BrokenTest })
}

fn too_few([decided, unknown, broke]: [u64; 3], when: &str) -> Option<Doubt> {
    let reason = match decided + unknown + broke {
        0 => format!("no run has ended{when}"),
        runs if decided * 2 < runs => format!("too few runs have a verdict{when}: {decided} of {runs}"),
        _ => return None,
    };
    Some(Doubt { reason, broken: broke > unknown })
}

fn about_shards(shards: &[(String, Option<String>)]) -> Vec<Doubt> {
    let parse = |shard: &str| shard.split_once('/').and_then(|(m, n)| m.parse().ok().zip(n.parse().ok()));
    let mut given: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    for shard in shards.iter().filter_map(|(shard, _)| parse(shard)) {
        *given.entry(shard).or_default() += 1;
    }
    let sizes: BTreeSet<u32> = given.keys().map(|(_, of)| *of).collect();
    let digests: BTreeSet<&String> = shards.iter().filter_map(|(_, digest)| digest.as_ref()).collect();
    let name = |(part, of): (u32, u32)| format!("{part}/{of}");
    let expected = sizes.iter().flat_map(|&of| (1..=of).map(move |part| (part, of)));
    let missing = expected.filter(|shard| !given.contains_key(shard)).map(name);
    let repeated = given.iter().filter(|(_, times)| **times > 1).map(|(shard, _)| name(*shard));
    let mixed = "the shards belong to different hunts; give each the same description, campaign and flags";
    [
        listing("shards are missing", missing, "run them, and merge again"),
        listing("shards are given more than once", repeated, "merge one hunt of each"),
        (sizes.len() > 1 || digests.len() > 1).then(|| Doubt::untested(mixed)),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// A doubt that names `items`, if there are any.
fn listing(what: &str, mut items: impl Iterator<Item = String>, advice: &str) -> Option<Doubt> {
    let named: Vec<String> = items.by_ref().take(NAMED).collect();
    let more = if items.next().is_some() { " and more" } else { "" };
    (!named.is_empty()).then(|| Doubt::untested(format!("{what}: {}{more}; {advice}", named.join(", "))))
}

#[cfg(test)]
mod tests {
    use squall_reports::RunOutcome;

    use super::*;
    use crate::hunt::ledger::add_problem;

    #[test]
    fn an_unclear_failure_is_a_doubt_in_any_words_and_among_many_problems() {
        let problem = |reason: String, reasons| Problem {
            outcome: RunOutcome::Unknown,
            reason,
            reasons: Some(reasons),
            runs: 1,
            first_seed: 1,
            run: None,
        };
        let mut report = HuntReport { passed: 1000, ..HuntReport::default() };
        add_problem(&mut report, problem(format!("a node logged: {}", STORED_AS_UNCLEAR[0]), Vec::new()));
        (1..200).for_each(|length| add_problem(&mut report, problem("a".repeat(length), Vec::new())));
        assert_eq!(doubts(&report), []);
        add_problem(
            &mut report,
            problem("reworded".into(), vec![Reason::Contradiction { what: String::new() }]),
        );
        assert_eq!(doubts(&report), [Doubt::untested("a failure may be a finding: reworded")]);
    }

    #[test]
    fn an_unclear_failure_remains_when_the_finding_beside_it_becomes_known() {
        let mut report = HuntReport { passed: 9, failed: 1, ..HuntReport::default() };
        report.evidence.otherwise_undecided = 1;
        assert_eq!(doubts(&report), []);
        report.evidence.otherwise_unclear = Some("KeyError".into());
        assert!(doubts(&report)[0].reason.ends_with("apart from known findings, KeyError"));
    }

    #[test]
    fn a_hunt_needs_a_verdict_in_half_of_its_runs() {
        let count = |passed| doubts(&HuntReport { passed, broke: 2, ..HuntReport::default() }).len();
        assert_eq!([1, 2].map(count), [1, 0]);
    }
}
