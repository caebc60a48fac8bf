//! Names what a failing run shows, independently of its seed.
//!
//! A signature is `TARGET/CHECK/KIND` or `TARGET/crash/MESSAGE`, without spaces. Users keep signatures in files, so a
//! change to these rules makes their known findings new again. It is made of an anomaly's kind and details, so
//! that explanations can be reworded.

mod commands;
mod crashes;
mod older;
#[cfg(test)]
mod tests;

use std::path::Path;

use squall_checkers::run::Assertions;
use squall_checkers::{Anomaly, Valid};
use squall_facts::details::Circumstances;
use squall_reports::{RunOutcome, RunResult};

use commands::test_cases;
pub(crate) use crashes::{has_only_lines, last_words, of_tolerated};

/// The number of words of a message that are kept.
const WORDS: usize = 14;

/// Joins a signature and one of the test cases or exceptions that share it.
pub(crate) const CASE: &str = "@case:";
/// Begins the cases that are no part of a failure's identity.
const CIRCUMSTANCE: char = '+';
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
    /// Whether it is a case that only tells how a crash went, or what else a test has said. That is no part of the failure's identity.
    pub fn is_circumstance(&self) -> bool {
        self.signature.split_once(CASE).is_some_and(|(_, case)| case.starts_with(CIRCUMSTANCE))
    }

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
    let (mut crashes, mut others, mut stuck) = (Vec::new(), Vec::new(), Vec::new());
    let all_crashes = crashes::Crashes(
        anomalies.iter().filter(|(check, _)| *check != Assertions::NAME).map(|(_, it)| *it).collect(),
    );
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
            "panic" | "unexpected-exit" => {
                let named = all_crashes
                    .name(dir, anomaly)
                    .map(|(name, cases)| with_cases(symptom(format!("crash/{name}")), cases));
                crashes.extend(named.into_iter().flatten());
            }
            "not-recovered" if all_crashes.explain_an_outage() => {}
            "not-recovered" => stuck.push(symptom(format!("{name}/not-recovered{}", refusal(anomaly)))),
            _ => {
                let cases = test_cases(&details(anomaly).cases.unwrap_or_default());
                others.extend(with_cases(symptom(format!("{name}/{}", family(anomaly))), cases));
            }
        }
    }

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
    let symptom = |case: String| Symptom {
        signature: format!(
            "{}{CASE}{}",
            whole.signature,
            case.replace(|c: char| c.is_whitespace() || c == '#', "-")
        ),
        ..whole.clone()
    };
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

/// The first words of a message, joined by hyphens, without what varies between runs: words with digits, identifiers
/// in hexadecimal, dates, absolute paths and quoted values. Of a JSON log line only the message is used.
pub(crate) fn masked(line: &str) -> String {
    joined(words(line).into_iter().take(WORDS)).unwrap_or_else(|| "unnamed".to_owned())
}

/// The words that [`masked`] leaves out: the end of a long message, text that touches a number, and the error beside the message of a JSON log line.
fn remainder(line: &str) -> Option<String> {
    let error = field(line, &["error", "err"]).filter(|_| field(line, MESSAGE).is_some());
    joined(
        words(line)
            .into_iter()
            .skip(WORDS)
            .chain(beside_numbers(line))
            .chain(error.into_iter().flat_map(words)),
    )
}

/// The text that [`words`] loses because it touches a number.
fn beside_numbers(line: &str) -> Vec<String> {
    let line = squall_secrets::known::without_values(line);
    let touching =
        line.split(|c: char| !c.is_alphanumeric()).filter(|word| word.contains(|c: char| c.is_ascii_digit()));
    touching.filter_map(squall_facts::notes::beside_numbers).collect()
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
