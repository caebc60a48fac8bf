//! What has gone wrong in a run without being a violation. It becomes the hunt's notices.

use std::collections::{BTreeMap, BTreeSet};

use squall_checkers::Valid;
use squall_checkers::run::{Assertions, Properties};
use squall_engine::described::UNREADABLE;
use squall_engine::losses::PREFIX;
use squall_facts::notes::{CheckError, LossyCrash, ProgramExit, Property, Recovered, Tolerated, Warned};
use squall_facts::{Reason, Wordings};
use squall_history::{History, Note};
use squall_reports::hunt::{HuntReport, Notice, NoticeKind};
use squall_reports::text::cut;
use squall_reports::{RunOutcome, RunResult};

use super::cause::cause;
use crate::run::signature::{has_only_lines, of_tolerated};

/// The number of notices of each kind and family that are told apart. Further ones share one row.
const NOTICES_MAX: usize = 30;
/// The same for logged errors that differ only in a value.
const ALIKE_MAX: usize = 3;
/// The check that is unknown if a program needed a call that is not simulated.
pub(super) const SIMULATION: &str = "simulation";
/// What follows the target in the signature of a stall.
pub(super) const STALL: &str = "stall/";
/// The families of warnings with a `topic`: faults without effect, and logged errors.
pub(super) const NO_EFFECT: &str = "no-effect";
const LOGGED: &str = "logged";
const LOGGED_BUG: &str = "logged-bug";
const OTHERS: &str = "others of this kind";

/// What one run has shown.
#[derive(Debug, Default)]
pub(super) struct Mishaps {
    /// Each of a different kind, without a seed or an example.
    pub notices: Vec<Notice>,
    /// Whether its cluster has started; `None` if squall itself broke before that was decided.
    pub has_started: Option<bool>,
    /// Whether a crash had to leave the writes that are older than `may_lose` says.
    pub has_tested_age: bool,
}

impl Mishaps {
    pub fn of(history: &History, run: &RunResult) -> Mishaps {
        // A finding may be the cause of errors in the test. It may be a known one, so it must not hide a crash.
        let has_failed = run.outcome == RunOutcome::Fail && !has_only_lines(run);
        let is_explained = |kind| match kind {
            NoticeKind::Crash | NoticeKind::Unjudged => false,
            NoticeKind::Stall => run.liveness.recovered == Some(false),
            _ => has_failed,
        };
        let notice = |kind, text: &str, name: Option<String>| match is_explained(kind) {
            true => notice(run, NoticeKind::Warning, text, None),
            false => notice(run, kind, text, name),
        };
        let errors = errors_of_test(history, run).into_iter().chain(commands_without_result(history));
        let mut notices = Vec::from_iter(errors.map(|TestError { kind, name, text }| {
            let is_violated = run.checks.values().flat_map(|it| &it.anomalies).any(|it| it.kind == name);
            // Only the user knows whether a known finding is the cause, so this gets a signature to accept.
            match has_failed && !is_violated && run.liveness.recovered != Some(false) {
                true => notice(NoticeKind::Unjudged, &text, Some(format!("unjudged/check/{name}"))),
                false => notice(kind, &text, None),
            }
        }));
        notices.extend(Tolerated::all(history).map(|(note, exit)| {
            let kind = if exit.is_crash() { NoticeKind::Crash } else { NoticeKind::Warning };
            notice(kind, &note.text, of_tolerated(&exit))
        }));
        notices.extend(
            stalls(history)
                .map(|(name, text)| notice(NoticeKind::Stall, text, Some(format!("{STALL}{name}")))),
        );
        notices.extend(
            blind_spots(history, run)
                .map(|(name, text)| notice(NoticeKind::Unjudged, text, Some(format!("unjudged/{name}")))),
        );
        notices.extend(
            breakage_beside_finding(history, run)
                .map(|(name, text)| notice(NoticeKind::Unjudged, text, Some(format!("unjudged/{name}")))),
        );
        // The reason of a broken run is among the problems.
        let broke = breakage(history)
            .filter(|_| run.outcome != RunOutcome::Fail || broke_by_target(history) == Some(true));
        let told = BTreeSet::from_iter(
            Tolerated::all(history).map(|(note, _)| note).chain(broke).map(|it| &it.text),
        );
        let warnings = run.warnings.iter().filter(|it| !told.contains(it));
        let logged = BTreeMap::from_iter(
            Warned::all(history).filter_map(|(note, it)| Some((&note.text, it.error.zip(it.is_bug)?))),
        );
        notices.extend(warnings.map(|text| {
            let topic = logged.get(text).map(|(error, is_bug)| {
                format!("{}/{}", if *is_bug { LOGGED_BUG } else { LOGGED }, Wordings::words(error).join(" "))
            });
            Notice { topic, ..notice(NoticeKind::Warning, text, None) }
        }));

        let has_started = match (has_phase(history, "warm-up"), broke_by_target(history)) {
            (true, _) => Some(true),
            (false, by_target) => {
                (by_target == Some(true) && run.outcome == RunOutcome::Error).then_some(false)
            }
        };

        let has_tested_age = matches!(run.outcome, RunOutcome::Pass | RunOutcome::Fail)
            && run.checks.contains_key(PREFIX)
            && LossyCrash::all(history).next().is_some();
        Mishaps { notices, has_started, has_tested_age }
    }

    /// Those of a run that has shown a violation or a crash, and then hung. It cannot be repeated to its end, so it is no finding.
    pub fn of_hung_failure(run: &RunResult, what: &str) -> Mishaps {
        let text = format!("a run hung after this had happened: {what}");
        let notice = notice(run, NoticeKind::Unjudged, &text, Some("unjudged/hung-run".to_owned()));
        Mishaps { notices: vec![notice], ..Mishaps::default() }
    }

    /// Completes them with the reasons of the run's checks, and keeps one notice of each thing.
    pub fn add_reasons(&mut self, reasons: &[Reason]) {
        self.has_tested_age &= !reasons.contains(&Reason::AgeUntested);
        for reason in reasons {
            // An injection without effect is described at length, and each differently.
            let Reason::NoEffect { fault, .. } = reason else { continue };
            let sentence = reason.to_string();
            let own = self.notices.iter_mut().filter(|it| it.text.ends_with(&sentence));
            own.for_each(|notice| notice.topic = Some(format!("{NO_EFFECT}/{fault}")));
        }
        let mut seen = BTreeSet::new();
        self.notices.retain(|notice| seen.insert(key(notice)));
    }
}

/// A notice of one run. With a `name`, a file of known findings can accept it.
fn notice(run: &RunResult, kind: NoticeKind, text: &str, name: Option<String>) -> Notice {
    let signature = name
        .map(|name| format!("{}/{name}", run.target).replace(|c: char| c.is_whitespace() || c == '#', "-"));
    Notice {
        kind,
        text: cut_middle(text),
        runs: 1,
        first_seed: 0,
        run: None,
        signature,
        known: false,
        topic: None,
    }
}

/// The first notice of a run that would keep a hunt from passing.
pub(crate) fn first_doubt(history: &History, run: &RunResult) -> Option<Notice> {
    Mishaps::of(history, run).notices.into_iter().find(|it| it.kind != NoticeKind::Warning)
}

/// The name and the text of each sign that the system no longer served after the faults.
fn stalls(history: &History) -> impl Iterator<Item = (&str, &str)> {
    let must_recover = history.run.as_ref().is_some_and(|run| run.options["liveness"] != "warn");
    let undecided = Recovered::all(history).filter(|(_, it)| it.recovered.is_none());
    let unreadable = history.notes.iter().filter(|note| note.kind == UNREADABLE);
    let stalled = undecided.filter_map(|(note, it)| Some((it.cause?, &*note.text)));
    stalled.chain(unreadable.map(|note| (UNREADABLE, &*note.text))).filter(move |_| must_recover)
}

/// The name and the text of each reason why squall may have missed a violation. Other runs do not make up for these, because
/// the code that causes them, such as a recovery, is then never judged.
fn blind_spots<'a>(
    history: &'a History,
    run: &'a RunResult,
) -> impl Iterator<Item = (&'static str, &'a str)> {
    let gap = run.checks.get(SIMULATION).filter(|it| it.valid == Valid::Unknown);
    let lost = history.notes.iter().find(|note| note.kind == Assertions::LOST);
    gap.map(|_| (SIMULATION, &*run.reason))
        .into_iter()
        .chain(lost.map(|note| (Assertions::NAME, &*note.text)))
}

/// The name and the text of the error in a run that counts as failed instead of broken. Its finding may be a known one.
fn breakage_beside_finding<'a>(history: &'a History, run: &RunResult) -> Option<(String, &'a str)> {
    let note = breakage(history)
        .filter(|_| run.outcome == RunOutcome::Fail && broke_by_target(history) == Some(true))?;
    let exit = ProgramExit::all(history)
        .map(|(_, it)| it)
        .rfind(|it| it.expected == Some(false) && it.code != Some(0));
    let name = match exit {
        _ if has_phase(history, "warm-up") => "broken-run".to_owned(),
        Some(ProgramExit { program, signal: Some(signal), .. }) => {
            format!("failed-start/{program}/signal-{signal}")
        }
        Some(ProgramExit { program, code: Some(code), .. }) => format!("failed-start/{program}/code-{code}"),
        _ => "failed-start/not-ready".to_owned(),
    };
    Some((name, &note.text))
}

/// Keeps the first and the last lines of a long text. A traceback ends with its exception.
fn cut_middle(text: &str) -> String {
    const AT_END: usize = 12;
    let mut lines: Vec<String> = text.lines().map(|line| cut(line, 1000)).collect();
    if lines.len() > AT_END + 1 {
        lines.splice(1..lines.len() - AT_END, ["…".to_owned()]);
    }
    lines.join("\n")
}

/// The start of its `topic`. Each family has its own limit, so that one cannot crowd out another.
pub(super) fn family(notice: &Notice) -> Option<&str> {
    notice.topic.as_ref()?.split('/').next()
}

/// A text that is equal for the notices of one thing.
pub(super) fn key(notice: &Notice) -> String {
    let first = notice.text.lines().next().unwrap_or_default();
    let subject = match (notice.signature.as_ref().or(notice.topic.as_ref()), notice.kind) {
        (Some(name), _) => name.clone(),
        // Advice and examples follow the first clause.
        (_, NoticeKind::Warning) => cause(first.split("; ").next().unwrap_or(first)),
        _ => cause(&notice.in_short()),
    };
    format!("{:?} {subject}", notice.kind)
}

/// The topic that a logged error joins, if enough others differ from it only in a value such as a name.
fn like_topic(report: &HuntReport, notice: &Notice) -> Option<String> {
    let topic = notice.topic.as_ref().filter(|_| matches!(family(notice), Some(LOGGED | LOGGED_BUG)))?;
    let words = Vec::from_iter(topic.split(' '));
    let topics = report.notices.iter().filter_map(|it| it.topic.as_ref());
    let alike =
        Vec::from_iter(topics.filter(|it| Wordings::are_alike(&Vec::from_iter(it.split(' ')), &words)));
    (alike.len() >= ALIKE_MAX && !alike.contains(&topic)).then(|| alike[0].clone())
}

/// Adds the runs of a notice to those of the same thing.
pub(super) fn add(report: &mut HuntReport, mut notice: Notice) {
    if let Some(topic) = like_topic(report, &notice) {
        notice.topic = Some(topic);
    }
    let place = |notice: &Notice| report.notices.iter().position(|own| key(own) == key(notice));
    let of_its_kind =
        report.notices.iter().filter(|own| (own.kind, family(own)) == (notice.kind, family(&notice))).count();
    if of_its_kind >= NOTICES_MAX && place(&notice).is_none() {
        notice.topic = None;
        (notice.text, notice.signature, notice.known) = (OTHERS.to_owned(), None, false);
    }
    match place(&notice) {
        Some(place) => {
            let same = &mut report.notices[place];
            same.runs += notice.runs;
            if same.run.is_none() && notice.run.is_some() {
                (same.run, same.first_seed) = (notice.run, notice.first_seed);
            }
        }
        None => report.notices.push(notice),
    }
    report.notices.sort_by_key(|notice| {
        (notice.kind, family(notice) != Some(LOGGED_BUG), std::cmp::Reverse(notice.runs))
    });
}

/// The number of runs whose programs needed a call that is not simulated, unless the user has accepted that.
pub(super) fn unsimulated(report: &HuntReport) -> u64 {
    let ending = format!("/unjudged/{SIMULATION}");
    let is_of_call =
        |it: &&Notice| !it.known && it.signature.as_ref().is_some_and(|name| name.ends_with(&ending));
    report.notices.iter().filter(is_of_call).map(|it| it.runs).sum()
}

/// An error in the user's test, such as an exception.
pub(super) struct TestError {
    pub kind: NoticeKind,
    /// The check, or else the part of the test.
    pub name: String,
    pub text: String,
}

fn has_phase(history: &History, name: &str) -> bool {
    history.phases.iter().any(|phase| phase.name == name)
}

/// The engine's note on why it broke.
fn breakage(history: &History) -> Option<&Note> {
    Warned::all(history).find_map(|(note, it)| it.of_target.and(Some(note)))
}

/// Whether the target or its test has broken the run. `None` if the engine ended without an error.
fn broke_by_target(history: &History) -> Option<bool> {
    Warned::all(history).find_map(|(_, it)| it.of_target)
}

/// The errors of the test in a run whose cluster has served.
pub(super) fn errors_of_test(history: &History, run: &RunResult) -> Vec<TestError> {
    let of_checks = CheckError::all(history).map(|(note, error)| {
        let name = error.name.to_owned();
        TestError {
            kind: NoticeKind::FailedCheck,
            text: format!("`{name}` could not be evaluated: {}", note.text),
            name,
        }
    });
    let part = match broke_by_target(history) {
        _ if run.outcome != RunOutcome::Error => None,
        Some(true) if has_phase(history, "warm-up") => Some("an error in the test"),
        None if has_phase(history, "end") && Properties::has_model(history) => Some("an error in the model"),
        _ => None,
    };
    match part {
        Some(name) => {
            vec![TestError { kind: NoticeKind::BrokenTest, name: name.to_owned(), text: run.reason.clone() }]
        }
        None => of_checks.collect(),
    }
}

/// The commands that ran after the recovery and gave no result, for example because they hung.
fn commands_without_result(history: &History) -> impl Iterator<Item = TestError> {
    let results = Property::all(history).map(|(_, it)| it).filter(|_| has_phase(history, "final"));
    let (mut open, mut decided) = (BTreeMap::new(), BTreeSet::new());
    for result in results.filter(|result| [Property::FINAL, Property::EVENTUAL].contains(&result.kind)) {
        let command = (result.kind, result.name);
        match result.holds {
            Some(_) => _ = decided.insert(command),
            None => _ = open.insert(command, result.details),
        }
    }
    open.retain(|command, _| !decided.contains(command));
    let has_hung = |name: &str| {
        let last = history.ops().rfind(|op| op.f == name);
        last.and_then(|op| history.meta(op.index as usize)?.row.as_deref()) == Some("timeout")
    };
    // A correct system may still be working off its backlog, and then the later commands do not run.
    if open.keys().any(|(kind, _)| *kind == Property::EVENTUAL) {
        open.retain(|(kind, name), _| *kind == Property::EVENTUAL && has_hung(name));
    }
    open.into_iter().map(|((_, name), why)| TestError {
        kind: NoticeKind::FailedCheck,
        name: name.to_owned(),
        text: format!("`{name}` gave no result: {why}"),
    })
}

#[cfg(test)]
mod tests {
    use super::super::verdict::doubts;
    use super::*;

    fn notice(kind: NoticeKind, text: &str) -> Notice {
        Notice {
            kind,
            text: text.into(),
            runs: 1,
            first_seed: 1,
            run: None,
            signature: None,
            known: false,
            topic: None,
        }
    }

    #[test]
    fn an_error_with_another_name_each_time_crowds_out_no_other() {
        let mut report = HuntReport::default();
        let frequent = (1..100).map(|length| format!("LookupError no user named {}", "x".repeat(length)));
        for words in frequent.chain(["LookupError the index is corrupt".to_owned()]) {
            let topic = Some(format!("{LOGGED}/{words}"));
            add(&mut report, Notice { topic, ..notice(NoticeKind::Warning, &words) });
        }
        assert_eq!(report.notices.len(), ALIKE_MAX + 1);
        assert!(report.notices[ALIKE_MAX].text.ends_with("corrupt"));
    }

    #[test]
    fn many_warnings_are_counted_and_crowd_out_no_doubt() {
        let mut report = HuntReport { passed: 1, ..HuntReport::default() };
        let mut add_idle = |fault: &str, description: &str| {
            let reason =
                Reason::NoEffect { fault: fault.into(), at_seconds: 1.0, description: description.into() };
            let mut run = Mishaps {
                notices: vec![notice(NoticeKind::Warning, &format!("vacuity: {reason}"))],
                ..Mishaps::default()
            };
            run.add_reasons(&[reason]);
            add(&mut report, run.notices.remove(0));
            report.notices.len()
        };
        assert_eq!(
            [add_idle("kill", "of the leader"), add_idle("kill", ""), add_idle("pause", "")],
            [1, 1, 2]
        );

        (2..100).for_each(|length| add(&mut report, notice(NoticeKind::Warning, &"x".repeat(length))));
        assert_eq!(report.notices.len(), 2 + NOTICES_MAX + 1);
        assert_eq!(report.notices.iter().map(|notice| notice.runs).sum::<u64>(), 101);
        let topic = Some(format!("{LOGGED_BUG}/typeerror"));
        add(&mut report, Notice { topic, ..notice(NoticeKind::Warning, "a log has “TypeError”") });
        assert_eq!(report.notices[0].text, "a log has “TypeError”");
        assert!(doubts(&report).is_empty());
        add(&mut report, notice(NoticeKind::FailedCheck, "`audit` could not be evaluated"));
        assert!(!doubts(&report).is_empty());
    }
}
