//! Names panics and exits. What one name leaves out becomes its cases, so that a known crash covers only what the user has seen.

use std::path::Path;

use squall_checkers::Anomaly;
use squall_facts::details::Circumstances;
use squall_facts::notes::Tolerated;
use squall_reports::RunResult;

use super::{CIRCUMSTANCE, beside_numbers, details, joined, masked, older, remainder, words};
use crate::run::logs::logs;

/// The end of the signature of an exit by SIGABRT.
const ABORTED: &str = "/signal-6";
/// The number of lines after a panic in which its place is looked for.
const TRACE_LINES: usize = 40;

/// Words that mark the line of a log that says why a program ended, the most telling first.
const LAST_WORDS: [&str; 6] = ["panic", "fatal", "assert", "exception", "error", "fail"];

/// The anomalies of a run, among them its crashes.
pub(super) struct Crashes<'a>(pub Vec<&'a Anomaly>);

impl Crashes<'_> {
    /// The anomalies of one kind on the node of `other`.
    fn beside(&self, other: &Anomaly, kind: &str) -> impl Iterator<Item = &Anomaly> {
        self.0.iter().copied().filter(move |it| it.kind == kind && details(it).node == details(other).node)
    }

    /// A cluster whose programs end cannot be expected to recover.
    pub fn explain_an_outage(&self) -> bool {
        self.0.iter().any(|it| {
            it.kind == "unexpected-exit" || it.kind == "panic" && details(it).stands_alone.is_none()
        })
    }

    /// The name of a panic or an exit, and its cases. `None` for an exit that a panic explains.
    pub fn name(&self, dir: &Path, crash: &Anomaly) -> Option<(String, Vec<String>)> {
        let taken = Vec::from_iter(
            self.beside(crash, "panic").map(|it| masked(details(it).line.unwrap_or_default())),
        );
        let is_explained = |exit: &Anomaly| !taken.is_empty() && details(exit).stands_alone.is_none();
        let ending = |exit: &Anomaly, line: Option<&str>| {
            Some(format!("{}-{}", details(exit).program?, exit_message(exit, line)))
        };
        let Circumstances { node, exception, function, log_end, .. } = details(crash);
        let (name, case, mut circumstances) = if crash.kind == "panic" {
            let message = panic_message(&dir.join("nodes").join(node.unwrap_or_default()), crash);
            let raised = exception.filter(|it| !message.ends_with(it)).and_then(|it| {
                joined(function.into_iter().chain([it]).flat_map(words).chain(beside_numbers(it)))
            });
            let exits = self
                .beside(crash, "unexpected-exit")
                .filter(|it| is_explained(it))
                .filter_map(|it| ending(it, None));
            (
                masked(&message),
                raised.or_else(|| remainder(&message)),
                Vec::from_iter(["logged".to_owned()].into_iter().chain(exits)),
            )
        } else if is_explained(crash) {
            return None;
        } else {
            let line = exit_line(crash, &taken);
            // A program that gives up or aborts says why in its last line, in whichever words.
            let has_chosen = !is_by_signal(crash) || crash.signature.ends_with(ABORTED);
            let last =
                log_end.and_then(|log| log.lines().next_back()).filter(|it| has_chosen && Some(*it) != line);
            (exit_message(crash, line), line.and_then(remainder), Vec::from_iter(ending(crash, last)))
        };
        if self.explain_an_outage() && self.0.iter().any(|it| it.kind == "not-recovered") {
            circumstances.push("not-recovered".to_owned());
        }
        Some((
            name,
            case.into_iter().chain(circumstances.iter().map(|it| format!("{CIRCUMSTANCE}{it}"))).collect(),
        ))
    }
}

/// Whether a run has failed only by lines in the logs of programs that went on. These explain nothing else that went wrong.
pub(crate) fn has_only_lines(run: &RunResult) -> bool {
    let mut all = run.checks.values().flat_map(|check| &check.anomalies).peekable();
    all.peek().is_some() && all.all(|it| it.kind == "panic" && details(it).stands_alone.is_some())
}

/// The name of a crash that has not made its run invalid. `None` for any other exit.
pub(crate) fn of_tolerated(exit: &Tolerated<'_>) -> Option<String> {
    let by_signal = exit.crash.map(|signal| format!("signal-{signal}"));
    let how = by_signal.or_else(|| Some(format!("panic/{}", masked(exit.panic?))))?;
    Some(format!("died/{}/{how}", exit.program))
}

fn is_by_signal(exit: &Anomaly) -> bool {
    exit.signature.rsplit('/').next().is_some_and(|how| how.starts_with("signal"))
}

/// The line of a panic, and what follows it in the node's logs if the line alone does not tell panics apart.
fn panic_message(node: &Path, anomaly: &Anomaly) -> String {
    if let Some(complaint) = details(anomaly).complaint {
        return format!("against the protocol {} {complaint}", details(anomaly).node.unwrap_or("a node"));
    }
    let line = details(anomaly).line.unwrap_or_else(|| older::panic_line(&anomaly.explanation));
    if line.contains("panic: runtime error: ") {
        // Every nil pointer in a Go program has the same message.
        return format!("{line} {}", go_function(&lines_after(node, line)).unwrap_or_default());
    }
    let Some((_, place)) = line.split_once("panicked at ").filter(|_| line.ends_with(':')) else {
        return line.to_owned();
    };
    // Rust prints the message on the next line. The folders of the source file depend on where the program was built.
    let message = details(anomaly)
        .exception
        .map(str::to_owned)
        .or_else(|| lines_after(node, line).into_iter().next())
        .unwrap_or_default();
    format!("{} {message}", place.rsplit('/').next().unwrap_or(place))
}

/// The lines that follow the first occurrence of `line` in the node's logs.
fn lines_after(node: &Path, line: &str) -> Vec<String> {
    let after = |log| {
        let text = String::from_utf8_lossy(&std::fs::read(log).ok()?).into_owned();
        let lines = text.lines().skip_while(|other| !other.contains(line)).skip(1).take(TRACE_LINES);
        Some(lines.map(str::to_owned).collect::<Vec<_>>()).filter(|lines| !lines.is_empty())
    };
    logs(node).find_map(after).unwrap_or_default()
}

/// The innermost function of a Go stack trace that is not part of the runtime, such as `bbolt.(*Cursor).seek`.
fn go_function(trace: &[String]) -> Option<&str> {
    let frames = trace.iter().skip_while(|line| !line.starts_with("goroutine ")).skip(1);
    let mut functions =
        frames.filter(|line| !line.starts_with('\t')).filter_map(|line| line.rsplit_once('('));
    let (function, _) = functions.find(|(name, _)| *name != "panic" && !name.starts_with("runtime."))?;
    function.rsplit('/').next()
}

/// How a program ended, and the line of its log that says why, if there is one.
fn exit_message(anomaly: &Anomaly, line: Option<&str>) -> String {
    let how = anomaly.signature.rsplit('/').next().unwrap_or_default();
    line.map_or(how.to_owned(), |line| format!("{how}-{}", masked(line)))
}

/// The lines with the messages `taken` have signatures of their own.
fn exit_line<'a>(anomaly: &'a Anomaly, taken: &[String]) -> Option<&'a str> {
    let log = details(anomaly).log_end.unwrap_or_else(|| older::log_end(&anomaly.explanation));
    let with = |word: &&str| {
        log.lines().rev().find(|line| line.to_lowercase().contains(*word) && !taken.contains(&masked(line)))
    };
    // After a signal such as SIGSEGV, ordinary errors in the log are a coincidence.
    (if is_by_signal(anomaly) { &LAST_WORDS[..3] } else { &LAST_WORDS[..] }).iter().find_map(with)
}

/// What a program of the run in `dir` said when it crashed, if the anomaly is a crash.
pub(crate) fn last_words(dir: &Path, anomaly: &Anomaly) -> Option<String> {
    match &*anomaly.kind {
        "panic" if details(anomaly).complaint.is_none() => {
            Some(panic_message(&dir.join("nodes").join(details(anomaly).node?), anomaly))
        }
        "unexpected-exit" => exit_line(anomaly, &[]).map(str::to_owned),
        _ => None,
    }
}
