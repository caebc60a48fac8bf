//! Names what a failing run shows, independently of its seed.
//!
//! A signature is `TARGET/CHECK/KIND` or `TARGET/crash/MESSAGE`, without spaces. Users keep signatures in files, so a
//! change to these rules makes their known findings new again. It is made of an anomaly's kind and details, so
//! that explanations can be reworded.

mod older;
#[cfg(test)]
mod tests;

use std::path::Path;

use squall_checkers::run::Assertions;
use squall_checkers::{Anomaly, Valid};
use squall_facts::details::Circumstances;
use squall_reports::{RunOutcome, RunResult};

use super::logs::logs;

/// The number of words of a message that are kept.
const WORDS: usize = 14;
/// The number of lines after a panic in which its place is looked for.
const TRACE_LINES: usize = 40;
/// Words that mark the line of a log that says why a program ended, the most telling first.
const LAST_WORDS: [&str; 6] = ["panic", "fatal", "assert", "exception", "error", "fail"];

/// Joins a signature and one of the test cases or exceptions that share it.
pub(crate) const CASE: &str = "@case:";
const MESSAGE: &[&str] = &["msg", "message"];
const CYCLE: &str = "cycle";
const ORDER_CYCLE: &str = "order-cycle";

/// One thing that is wrong in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Symptom {
    pub signature: String,
    pub check: String,
    pub kind: String,
    pub explanation: String,
}

impl Symptom {
    /// Whether a program has panicked or exited.
    pub fn is_crash(&self) -> bool {
        self.check != Assertions::NAME && ["panic", "unexpected-exit"].contains(&&*self.kind)
    }
}

/// The distinct symptoms of the run in `dir`, crashes first. There is at least one if the run failed.
pub(crate) fn symptoms(dir: &Path, run: &RunResult) -> Vec<Symptom> {
    if run.outcome != RunOutcome::Fail {
        return Vec::new();
    }
    let failed = run.checks.iter().filter(|(_, check)| check.valid == Valid::No);
    let direct = failed.flat_map(|(name, check)| {
        let least = check.anomalies.iter().map(indirectness).min();
        // Users name their properties, and a name such as `lost-update` must not make one a consequence of the others.
        let is_named_by_user = name == Assertions::NAME || name == "properties";
        let is_direct = move |a: &&Anomaly| is_named_by_user || Some(indirectness(a)) == least;
        check.anomalies.iter().filter(is_direct).map(move |a| (&**name, a))
    });
    let anomalies: Vec<(&str, &Anomaly)> = direct.collect();
    let node = |anomaly: &Anomaly| details(anomaly).node.map(str::to_owned);
    let panicked: Vec<_> =
        anomalies.iter().filter(|(_, a)| a.kind == "panic").map(|(_, a)| node(a)).collect();
    let (mut crashes, mut others, mut stuck) = (Vec::new(), Vec::new(), Vec::new());
    for &(check, anomaly) in &anomalies {
        let symptom = |name: String| Symptom {
            signature: format!("{}/{name}", run.target.replace(|c: char| c.is_whitespace() || c == '#', "-")),
            check: check.to_owned(),
            kind: anomaly.kind.clone(),
            explanation: anomaly.explanation.clone(),
        };
        // The workload `mix` prefixes a check with the name of its part.
        let name = check.rsplit('.').next().unwrap_or(check).replace(char::is_whitespace, "-");
        match &*anomaly.kind {
            // The user's message may look like any other kind.
            message if check == Assertions::NAME => {
                let message = message.replace(|c: char| c.is_whitespace() || c == '#' || c == '*', "-");
                others.push(symptom(format!("{name}/{message}")));
            }
            "panic" => {
                let folder = dir.join("nodes").join(node(anomaly).unwrap_or_default());
                let message = panic_message(&folder, anomaly);
                let Circumstances { exception, function, .. } = details(anomaly);
                let raised = exception
                    .filter(|it| !message.ends_with(it))
                    .map(|it| masked(&format!("{} {it}", function.unwrap_or_default())));
                crashes.extend(with_cases(
                    symptom(format!("crash/{}", masked(&message))),
                    raised.or_else(|| remainder(&message)),
                ));
            }
            "unexpected-exit"
                if panicked.contains(&node(anomaly)) && details(anomaly).stands_alone.is_none() => {}
            "unexpected-exit" => {
                let of_panics =
                    anomalies.iter().filter(|(_, a)| a.kind == "panic" && node(a) == node(anomaly));
                let line = exit_line(
                    anomaly,
                    &Vec::from_iter(of_panics.filter_map(|(_, a)| details(a).line).map(masked)),
                );
                crashes.extend(with_cases(
                    symptom(format!("crash/{}", exit_message(anomaly, line))),
                    line.and_then(remainder),
                ));
            }
            "not-recovered" => stuck.push(symptom(format!("{name}/not-recovered{}", refusal(anomaly)))),
            _ => {
                let cases = details(anomaly)
                    .cases
                    .into_iter()
                    .flatten()
                    .map(|it| it.replace(|c: char| c.is_whitespace() || c == '#', "-"));
                others.extend(with_cases(symptom(format!("{name}/{}", family(anomaly))), cases));
            }
        }
    }
    // A cluster whose nodes crash cannot be expected to recover.
    let has_ended =
        |a: &Anomaly| a.kind == "unexpected-exit" || a.kind == "panic" && details(a).stands_alone.is_none();
    stuck.retain(|_| crashes.is_empty() || !anomalies.iter().any(|(_, a)| has_ended(a)));
    let mut all: Vec<Symptom> = Vec::new();
    for symptom in crashes.into_iter().chain(others).chain(stuck) {
        if all.iter().all(|seen| seen.signature != symptom.signature) {
            all.push(symptom);
        }
    }
    if all.is_empty() {
        let signature = format!("{}/run/{}", masked(&run.target), masked(&run.reason));
        all.push(Symptom {
            signature,
            check: "run".into(),
            kind: "failed".into(),
            explanation: run.reason.clone(),
        });
    }
    all
}

/// All tracebacks of Python have one signature, and so have all test cases of a command, and long lines that begin alike. Cases tell them apart.
fn with_cases(whole: Symptom, cases: impl IntoIterator<Item = String>) -> Vec<Symptom> {
    let symptom = |case| Symptom { signature: format!("{}{CASE}{case}", whole.signature), ..whole.clone() };
    [whole.clone()].into_iter().chain(cases.into_iter().map(symptom)).collect()
}

fn details(anomaly: &Anomaly) -> Circumstances<'_> {
    Circumstances::read(&anomaly.details)
}

/// The kind of an anomaly. Dependency cycles are one family, because their shape depends on the seed.
pub(crate) fn family(anomaly: &Anomaly) -> String {
    const CYCLES: &str = "G0 G1c G2 G-single G-nonadjacent G-MSR Cyclic WriteCO WriteHB lost-update fractured-read \
                          causality-violation non-monotonic-atomic-view";
    let name = anomaly.name();
    match CYCLES.split(' ').any(|cycle| name.starts_with(cycle)) {
        true if name.ends_with("-realtime") || name.ends_with("-process") => ORDER_CYCLE.to_owned(),
        true => CYCLE.to_owned(),
        false => name.replace(char::is_whitespace, "-"),
    }
}

/// How directly an anomaly shows its cause, the lowest first. Wrong data causes cycles, and one cycle causes more with
/// real-time order, so only the most direct anomalies of a check are symptoms.
fn indirectness(anomaly: &Anomaly) -> usize {
    let family = family(anomaly);
    [CYCLE, ORDER_CYCLE].iter().position(|cycle| *cycle == family).map_or(0, |place| place + 1)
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

/// The end of the signature of a cluster that did not recover: its cause, or what the probe of its first unready node last said.
fn refusal(anomaly: &Anomaly) -> String {
    if let Some(cause) = details(anomaly).cause {
        return format!("/{cause}");
    }
    let said = match details(anomaly).unready {
        Some(nodes) => nodes.first().and_then(|node| node.said.split("; ").next()),
        None => older::first_refusal(&anomaly.explanation),
    };
    // A command probe quotes its command first, which is the same whatever is wrong.
    let said = said.map(|said| said.rsplit_once("` ").map_or(said, |(_, result)| result));
    said.map_or_else(String::new, |said| format!("/{}", masked(said)))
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
    let is_signal = anomaly.signature.rsplit('/').next().is_some_and(|how| how.starts_with("signal"));
    (if is_signal { &LAST_WORDS[..3] } else { &LAST_WORDS[..] }).iter().find_map(with)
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

/// The first words of a message, joined by hyphens, without what varies between runs: words with digits, identifiers
/// in hexadecimal, dates, absolute paths and quoted values. Of a JSON log line only the message is used.
pub(crate) fn masked(line: &str) -> String {
    joined(words(line).into_iter().take(WORDS)).unwrap_or_else(|| "unnamed".to_owned())
}

/// The words that [`masked`] leaves out: the end of a long message, and the error beside that of a JSON log line.
fn remainder(line: &str) -> Option<String> {
    let error = field(line, &["error", "err"]).filter(|_| field(line, MESSAGE).is_some());
    joined(words(line).into_iter().skip(WORDS).chain(error.into_iter().flat_map(words)))
}

fn joined(words: impl Iterator<Item = String>) -> Option<String> {
    Some(String::from_iter(Vec::from_iter(words).join("-").chars().take(160))).filter(|it| !it.is_empty())
}

/// The text of the first of these fields that a JSON log line has.
fn field<'a>(line: &'a str, names: &[&str]) -> Option<&'a str> {
    names.iter().find_map(|name| line.split_once(&format!("\"{name}\":\""))?.1.split('"').next())
}

fn words(line: &str) -> Vec<String> {
    const DATES: &str = "mon tue wed thu fri sat sun jan feb mar apr may jun jul aug sep oct nov dec";
    let line = &*squall_secrets::known::without_values(line);
    let line = field(line, MESSAGE).unwrap_or(line);
    let is_value = |token: &&str| {
        token.trim_start_matches(['(', '\'', '"', '`']).starts_with('/')
            || token.len() > 1 && token.trim_end_matches([',', ':']).ends_with('"') && token.starts_with('"')
    };
    let varies = |word: &String| {
        word.contains(|c: char| c.is_ascii_digit())
            || word.len() > 6 && word.chars().all(|c| c.is_ascii_hexdigit())
            || DATES.split(' ').any(|date| date == word)
    };
    let tokens = line.split_whitespace().filter(|token| !is_value(token));
    let words = tokens.flat_map(|token| token.split(|c: char| !c.is_alphanumeric())).map(str::to_lowercase);
    words.filter(|word| !word.is_empty() && !varies(word)).collect()
}
