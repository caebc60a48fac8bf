//! The end of a run in a terminal: the verdict first, then why, how much, which faults, and where the report is.

use std::collections::BTreeSet;
use std::fmt::Write;

use squall_checkers::{Valid, Verdict};
use squall_facts::Warning;

use crate::context::{circumstances, file_systems};
use crate::evidence::{AIM, phrases};
use crate::fold::simplest_first;
use crate::plain::found;
use crate::text::{count, counted, cut, inert, inert_lines, seconds};
use crate::{FaultResult, RunOutcome, RunResult};

/// Maximum number of faults to list; the rest is counted.
const LISTED: usize = 12;
/// Anomalies that are explained.
const EXPLAINED: usize = 3;
/// Characters of a fault's evidence: what a command printed may be long.
const EVIDENCE: usize = 400;
/// Characters of an explanation.
const EXPLANATION: usize = 2_000;

/// The end of a run: verdict, why, counts, faults with their evidence, warnings, the report's path.
pub fn summary(run: &RunResult) -> String {
    summary_with_figures(run, &[])
}

/// Like [`summary`], with the test cases and the times that the run's `verdicts` have.
pub fn summary_with_figures(run: &RunResult, verdicts: &[Verdict]) -> String {
    let mut out = String::new();
    let version =
        // Below a verdict, the version `unknown` would read as another one.
        if ["", "unknown"].contains(&&*run.target_version) { String::new() } else { format!(" {}", run.target_version) };
    let (name, scheduled) = (&run.name, scheduled(run));
    let what =
        inert(&format!("{name}: {}{version}, {}{scheduled}, seed {}", run.target, run.workload, run.seed));
    line(&mut out, &headline(run));
    if run.outcome == RunOutcome::Error {
        // An error may span several lines, such as the tail of a node's log.
        for more in inert_lines(&run.reason).lines().skip(1) {
            line(&mut out, more);
        }
    }
    line(&mut out, &format!("  {what}"));
    anomalies(&mut out, run);
    let o = &run.operations;
    let late = match o.offered.saturating_sub(o.started) {
        0 => String::new(),
        n => format!("; {} more not sent because no client was free", count(n)),
    };
    line(
        &mut out,
        &format!(
            "  {}: {} ok, {} fail, {} info{late}",
            counted(o.total(), "operation"),
            count(o.ok),
            count(o.fail),
            count(o.info)
        ),
    );
    crate::test_cases::lines(verdicts).iter().for_each(|text| line(&mut out, text));
    faults(&mut out, &run.faults);
    match (run.liveness.recovered, run.liveness.recovery_seconds) {
        (Some(true), Some(s)) => line(&mut out, &format!("  recovered {} after healing", seconds(s))),
        (Some(true), None) => line(&mut out, "  recovered after healing"),
        (Some(false), _) => line(&mut out, "  DID NOT RECOVER after healing"),
        (None, _) => {}
    }
    if let Some(note) = file_systems(run) {
        line(&mut out, &format!("  note: {note}"));
    }
    // A simulated engine words its last warning with the paths that it sees, so the texts can differ.
    let told = |warning: &&String| {
        run.outcome == RunOutcome::Error
            && (run.reason.contains(&**warning) || matches!(Warning::read(warning), Warning::Broke(_)))
    };
    // A few injections without effect are enough, or they would bury the other warnings.
    let is_idle = |it: &&String| it.starts_with("vacuity: `") && it.ends_with(" had no effect");
    let surplus = Vec::from_iter(run.warnings.iter().filter(is_idle).skip(3));
    for warning in run.warnings.iter().filter(|it| !told(it) && !surplus.contains(it)) {
        line(&mut out, &format!("  warning: {}", inert(warning)));
    }
    if !surplus.is_empty() {
        line(&mut out, &format!("  … and {} more without effect", surplus.len()));
    }
    if let Some(hash) = &run.hash {
        let repeats = !run.checks.contains_key(crate::internal::MAY_NOT_REPEAT);
        let promise = if repeats { ": the same seed gives the same run" } else { "" };
        line(&mut out, &format!("  simulated, hash {}{promise}", inert(hash)));
    }
    if let Some(report) = &run.report {
        line(&mut out, &format!("  report: {}", inert(report)));
    }
    out
}

/// The kinds of faults in a run whose name says `none`, because they all come from a schedule.
fn scheduled(run: &RunResult) -> String {
    let kinds: BTreeSet<&str> = run.faults.iter().map(|fault| &*fault.kind).collect();
    if kinds.is_empty() || !run.name.split('-').any(|part| part == "none") {
        return String::new();
    }
    format!(", scheduled {}", Vec::from_iter(kinds).join("+"))
}

/// The verdict in a line.
pub fn headline(run: &RunResult) -> String {
    let verdict = match run.valid {
        Valid::Yes | Valid::Unknown if run.outcome == RunOutcome::Fail => "FAILED",
        Valid::Yes => "Valid",
        Valid::No => "INVALID",
        Valid::Unknown => "Unknown",
    };
    let expectation = match (run.outcome, run.valid) {
        (RunOutcome::Pass, _) if run.found_as_expected() => " (as expected)",
        (RunOutcome::Error, _) => " (the run broke)",
        _ => "",
    };
    // Errors and failed recoveries appear only in the reason, so show that instead of the anomaly.
    let whole = run.outcome == RunOutcome::Error || run.liveness.recovered == Some(false);
    let why = found(run).filter(|_| run.valid == Valid::No && !whole);
    let reason = || {
        let first = run.reason.lines().next().unwrap_or_default();
        inert(if expectation.is_empty() { first } else { first.trim_start_matches("the run broke: ") })
    };
    format!("{verdict}{expectation}: {}", why.unwrap_or_else(reason))
}

/// Counts the runs of a campaign by outcome.
pub fn tally(runs: &[RunResult]) -> String {
    crate::fold::tally(runs)
}

fn line(out: &mut String, text: &str) {
    out.push_str(text);
    out.push('\n');
}

fn anomalies(out: &mut String, run: &RunResult) {
    let all = simplest_first(run.checks.iter().flat_map(|(c, r)| r.anomalies.iter().map(move |a| (c, a))));
    // One of each kind, before a second one of any.
    let mut kinds = BTreeSet::new();
    let (firsts, others): (Vec<_>, Vec<_>) = all.iter().partition(|(_, a)| kinds.insert(&a.kind));
    for (check, anomaly) in firsts.into_iter().chain(others).take(EXPLAINED) {
        line(out, &format!("  {} ({}):", inert(&anomaly.kind), inert(check)));
        for sentence in inert_lines(&cut(&anomaly.explanation, EXPLANATION)).lines() {
            line(out, &format!("    {sentence}"));
        }
        if let Some(said) = circumstances(anomaly) {
            line(out, &format!("    {}", inert(&said)));
        }
    }
    if all.len() > EXPLAINED {
        line(out, &format!("  … and {} more in the report", all.len() - EXPLAINED));
    }
}

fn faults(out: &mut String, faults: &[FaultResult]) {
    if faults.is_empty() {
        return;
    }
    let proven = faults.iter().filter(|f| f.effective == Some(true)).count();
    line(out, &format!("  {}, {proven} proven to have taken effect", counted(faults.len() as u64, "fault")));
    for fault in faults.iter().take(LISTED) {
        // Evidence already implies that the fault took effect.
        let effect = match fault.effective {
            Some(true) if !fault.evidence.is_empty() => "",
            Some(true) => ": took effect",
            Some(false) => ": NO EFFECT",
            None => ": not measured",
        };
        let end = fault.end_seconds.map_or("end".to_owned(), |s| format!("{s:.1}"));
        let mut nodes = fault.nodes.clone();
        nodes.sort();
        let what = match fault.evidence.get(AIM).and_then(|aim| aim.as_str()) {
            Some(aim) => format!("{} ({aim})", fault.kind),
            None if nodes.is_empty() => fault.kind.clone(),
            None => format!("{} on {}", fault.kind, nodes.join(", ")),
        };
        let mut text = format!("{:>7.1}–{end} s  {what}{effect}", fault.start_seconds);
        let evidence = phrases(&fault.evidence, &fault.nodes).join(", ");
        if !evidence.is_empty() {
            let _ = write!(text, ": {}", cut(&evidence, EVIDENCE));
        }
        line(out, &format!("  {}", inert(&text)));
    }
    if faults.len() > LISTED {
        line(out, &format!("  … and {} more in the report", faults.len() - LISTED));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;
    use squall_checkers::Anomaly;
    use squall_history::History;

    use super::*;
    use crate::{Facts, run_result};

    fn invalid(explanation: &str) -> RunResult {
        let anomaly = Anomaly {
            kind: "nonlinearizable".into(),
            signature: String::new(),
            explanation: explanation.into(),
            operations: vec![12, 40],
            details: Default::default(),
        };
        let verdict = Verdict::from_anomalies("linearizable", vec![anomaly]);
        let facts = Facts { report: Some("store/latest/report.html".into()), ..Facts::default() };
        run_result(&History::default(), &[verdict], &facts)
    }

    #[test]
    fn the_summary_names_verdict_reason_faults_and_report() {
        let mut run = invalid("#40 read 3.\nBut #12 had written 4.");
        run.faults.push(FaultResult {
            kind: "partition".into(),
            nodes: vec!["n1".into(), "n2".into()],
            start_seconds: 3.0,
            end_seconds: Some(8.25),
            effective: Some(true),
            evidence: BTreeMap::from([("packets_dropped".into(), json!(120))]),
        });
        let text = summary(&run);
        for part in [
            "INVALID: results that no order of the operations explains\n",
            "  nonlinearizable (linearizable):\n    #40 read 3.\n    But #12 had written 4.\n",
            "3.0–8.2 s  partition on n1, n2: 120 packets dropped",
            "report: store/latest/report.html",
        ] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
    }

    #[test]
    fn scheduled_and_aimed_faults_are_spelled_out() {
        let mut run = RunResult { name: "db-register-none".into(), ..invalid("") };
        run.faults.push(FaultResult {
            kind: "partition".into(),
            nodes: vec!["app".into(), "db".into()],
            start_seconds: 3.0,
            end_seconds: Some(4.0),
            effective: Some(true),
            evidence: serde_json::from_value(json!({"aim": "cut the links from app to db", "links_cut": 1}))
                .unwrap(),
        });
        let text = summary(&run);
        assert!(text.contains(", scheduled partition, seed 0\n"), "{text}");
        assert!(text.contains(" s  partition (cut the links from app to db): 1 link cut\n"), "{text}");
    }

    #[test]
    fn a_headline_does_not_end_with_the_introduction_of_a_log() {
        let mut run = invalid("`db` ended. Its log ends:\nstarting\nbad checksum");
        run.liveness.recovered = Some(false);
        assert_eq!(headline(&run), "INVALID: linearizable: `db` ended. Its log ends: bad checksum");
    }

    #[test]
    fn each_kind_of_anomaly_is_explained_before_a_second_one_of_any() {
        let mut run = invalid("#1 read 3.");
        let check = run.checks.values_mut().next().unwrap();
        let first = check.anomalies[0].clone();
        check.anomalies.extend(vec![first.clone(); 5]);
        let rare = Anomaly { kind: "panic".into(), explanation: "n2 panicked.".into(), ..first };
        check.anomalies.push(rare);
        let text = summary(&run);
        assert!(text.contains("n2 panicked.") && text.contains("and 4 more in the report"), "{text}");
    }

    #[test]
    fn why_a_run_broke_is_said_once_with_all_its_lines() {
        let why = "node n1 ended; its log ends:\n    no such file";
        let facts = Facts { error: Some(why.into()), ..Facts::default() };
        let mut run = run_result(&History::default(), &[], &facts);
        run.warnings.push(format!("the run broke: {why}"));
        let text = summary(&run);
        assert!(
            text.starts_with("Unknown (the run broke): node n1 ended; its log ends:\n    no such file\n")
        );
        assert_eq!(text.matches("no such file").count(), 1, "{text}");
    }

    #[test]
    fn what_a_target_said_cannot_act_on_the_terminal() {
        let mut run = invalid("read \u{1b}[2Jgone\rover");
        run.target_version = "3.5\u{1b}]0;owned\u{7}".into();
        run.warnings.push("x\u{9b}31m".into());
        let text = summary(&run);
        assert!(text.chars().all(|c| c == '\n' || !c.is_control()), "{text:?}");
        assert!(text.contains("\\u{1b}]0;owned\\u{7}"));
    }
}
