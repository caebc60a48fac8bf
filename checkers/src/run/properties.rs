//! The properties that a client program asserts. The program evaluates them during the run; this check reads the results.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};
use squall_facts::Reason;
use squall_facts::details::Circumstances;
use squall_facts::notes::Property;
use squall_history::{History, Note};

use super::test_cases::{CASES_FIGURE, TIMES_FIGURE, UNCLEAR, case_counts, eventually_seconds, executions};
use crate::{Anomaly, Budget, Check, Verdict};

const NAME: &str = "properties";
/// The kind of a property that must be true at least once.
pub const SOMETIMES: &str = "sometimes";
/// How many operations an anomaly names at most.
const OPERATIONS_MAX: usize = 20;
/// How many later violations of the same property an anomaly quotes at most.
const MORE_MAX: usize = 3;

/// The check `properties`: `invalid` if an `always` or an `eventually` was false. Otherwise `unknown` if a `sometimes` was
/// never true, if a declared property has no result, or if there is nothing to check. Figures: `properties`, by name,
/// and if there are any, `test_cases` and `eventually_seconds`.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Properties;

/// What the notes say about one property.
#[derive(Default)]
struct Seen<'a> {
    held: bool,
    first_failure: Option<&'a Note>,
    failures: u64,
    /// The details of later failures, as far as they differ.
    more: Vec<&'a str>,
    /// The failed cases of a command.
    cases: Vec<&'a str>,
    /// The error that kept it from being evaluated.
    error: Option<&'a str>,
}

/// What has become of a property in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PropertyState {
    Held,
    Violated,
    /// A `sometimes` was evaluated, and always false.
    NeverTrue,
    NotEvaluated,
}

impl Seen<'_> {
    fn state(&self, kind: &str) -> PropertyState {
        match self.first_failure {
            Some(_) if kind != SOMETIMES => PropertyState::Violated,
            _ if self.held => PropertyState::Held,
            Some(_) => PropertyState::NeverTrue,
            None => PropertyState::NotEvaluated,
        }
    }
}

/// The kind, the name and the state of each property.
pub fn property_states(history: &History) -> Vec<(&str, &str, PropertyState)> {
    collect(history).iter().map(|(&(kind, name), seen)| (kind, name, seen.state(kind))).collect()
}

impl Properties {
    /// The kind of a note with one result: `kind`, `name`, `holds` (null if it could not be evaluated), `details`, and for
    /// a failed command `output`.
    pub const RESULT: &'static str = Property::KIND;
    /// The kind of the note with the program's workload: `operations`, `eventually`, `final` and `model`.
    pub const WORKLOAD: &'static str = "own-workload";

    /// Whether a client program has asserted anything.
    pub fn fits(history: &History) -> bool {
        history.notes.iter().any(|note| note.kind == Properties::RESULT)
    }

    /// The names that the client program has declared under `key`.
    pub fn declared<'a>(history: &'a History, key: &str) -> Vec<&'a str> {
        let names = workload(history).and_then(|note| note.data.get(key)?.as_array());
        names.into_iter().flatten().filter_map(Json::as_str).collect()
    }

    /// Whether the client program supplies a sequential model.
    pub fn has_model(history: &History) -> bool {
        workload(history).is_some_and(|note| note.data.get("model") == Some(&Json::Bool(true)))
    }
}

fn workload(history: &History) -> Option<&Note> {
    history.notes.iter().find(|note| note.kind == Properties::WORKLOAD)
}

/// Whether a property of this kind says that a test command exits with 0.
fn is_command(kind: &str) -> bool {
    kind.ends_with("command")
}

/// The results by kind and name, including the declared properties that have none.
fn collect(history: &History) -> BTreeMap<(&str, &str), Seen<'_>> {
    let mut all: BTreeMap<(&str, &str), Seen<'_>> = BTreeMap::new();
    for kind in ["eventually", "final"] {
        all.extend(
            Properties::declared(history, kind).into_iter().map(|name| ((kind, name), Seen::default())),
        );
    }
    for (note, Property { kind, name, holds, details, cases, .. }) in Property::all(history) {
        let seen = all.entry((kind, name)).or_default();
        match holds {
            Some(true) => seen.held = true,
            Some(false) => {
                let first = Property::read(&seen.first_failure.get_or_insert(note).data);
                let is_new = !details.is_empty() && details != first.details && !seen.more.contains(&details);
                if is_new && seen.more.len() < MORE_MAX {
                    seen.more.push(details);
                }
                seen.cases.extend(Vec::from_iter(
                    cases.into_iter().flatten().filter(|it| !seen.cases.contains(it)),
                ));
                seen.failures += 1;
            }
            None => seen.error = Some(details),
        }
    }
    all
}

fn anomaly(history: &History, name: &str, first: &Note, seen: &Seen<'_>) -> Anomaly {
    let property = Property::read(&first.data);
    let is_named = |process: u32, start: u64| property.operations.contains(&(process, start));
    let violated = |index: u32| {
        let names = history.meta(index as usize).and_then(|meta| meta.more.get("violated")?.as_array());
        names.is_some_and(|names| names.iter().any(|other| other == name))
    };
    let involved = history.ops().filter(|op| is_named(op.process, op.start) || violated(op.index));
    let operations: Vec<u32> = involved.map(|op| op.index).take(OPERATIONS_MAX).collect();
    let how = match property.kind {
        "eventually" => "did not become true",
        kind if is_command(kind) => "failed",
        _ => "was violated",
    };
    let mut explanation = format!("`{name}` {how}");
    if !property.details.is_empty() {
        explanation += &format!(": {}", property.details.trim_end_matches('.'));
    }
    if !operations.is_empty() {
        let listed: Vec<String> = operations.iter().take(5).map(|index| format!("#{index}")).collect();
        let more = if operations.len() > listed.len() { ", …" } else { "" };
        explanation += &format!(" ({}{more})", listed.join(", "));
    }
    for more in &seen.more {
        explanation += &format!(".\nAlso: {}", more.trim_end_matches('.'));
    }
    explanation += ".";
    if let Some(output) = property.output.filter(|it| !it.is_empty()) {
        let gap = if seen.more.is_empty() { " Its" } else { "\nThe first" };
        explanation += &format!("{gap} output ends:\n{output}");
    }
    let details = Map::from_iter([("time".to_owned(), first.time.into()), ("name".to_owned(), name.into())]);
    let signature = format!("{NAME}/{name}");
    let mut anomaly = Anomaly { kind: name.to_owned(), signature, explanation, operations, details };
    let cases = Some(seen.cases.clone()).filter(|cases| !cases.is_empty());
    anomaly.details.extend(Circumstances { cases, ..Circumstances::default() }.fields());
    anomaly.omit(seen.failures - 1);
    anomaly
}

impl Check for Properties {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let (all, mut reasons) = (collect(history), Vec::new());
        let (mut anomalies, mut open, mut figures) = (Vec::new(), Vec::new(), Map::new());
        for (&(kind, name), seen) in &all {
            let state = match seen.state(kind) {
                PropertyState::Violated => {
                    anomalies.extend(seen.first_failure.map(|first| anomaly(history, name, first, seen)));
                    "violated"
                }
                PropertyState::Held => "held",
                PropertyState::NeverTrue => {
                    open.push(format!("`{name}` was never true"));
                    "never true"
                }
                PropertyState::NotEvaluated if kind == UNCLEAR => {
                    let reason = Reason::UnclearFailure {
                        command: name.to_owned(),
                        message: seen.error.unwrap_or_default().to_owned(),
                    };
                    reasons.push(reason.clone());
                    // That it never passed tells the user more.
                    if all.get(&("command", name)).is_some_and(|it| !it.held) {
                        continue;
                    }
                    open.push(reason.to_string());
                    "not evaluated"
                }
                PropertyState::NotEvaluated => {
                    let why = seen.error.map(|error| format!(": {error}")).unwrap_or_default();
                    let state = match kind {
                        Property::FINAL if all.get(&("command", name)).is_some_and(|it| it.held) => {
                            "gave no result"
                        }
                        _ if is_command(kind) => "never passed",
                        _ => "could not be evaluated",
                    };
                    let when = match kind {
                        Property::REPEATED => " after the faults",
                        Property::UNDER_FAULTS => " during the faults",
                        _ => "",
                    };
                    open.push(format!("`{name}` {state}{when}{why}"));
                    "not evaluated"
                }
            };
            figures.insert(format!("{kind} {name}"), state.into());
        }
        if !Properties::has_model(history) && all.keys().all(|(kind, _)| *kind == "final") {
            open.push("the client program asserted nothing and has no model".to_owned());
        }
        let mut verdict = match anomalies.is_empty() && !open.is_empty() {
            true => Verdict::unknown(NAME, open.join("; ")),
            false => Verdict::from_anomalies(NAME, anomalies),
        };
        let (cases, times) = (case_counts(&executions(history)), eventually_seconds(history));
        verdict.details.extend((!cases.is_empty()).then(|| (CASES_FIGURE.to_owned(), json!(cases))));
        verdict.details.extend((!times.is_empty()).then(|| (TIMES_FIGURE.to_owned(), json!(times))));
        verdict.details.extend(Reason::detail(&reasons));
        verdict.with("properties", figures)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Valid;

    type Result = (&'static str, &'static str, Option<bool>);

    /// The twin by definition.
    fn expected(results: &[Result], declared: &[&str]) -> Valid {
        let held =
            |kind: &str, name: &str| results.iter().any(|r| (r.0, r.1, r.2) == (kind, name, Some(true)));
        if results.iter().any(|(kind, _, holds)| *kind != "sometimes" && *holds == Some(false)) {
            Valid::No
        } else if results.is_empty()
            || results.iter().any(|(kind, name, _)| !held(kind, name))
            || declared.iter().any(|name| !held("eventually", name))
        {
            Valid::Unknown
        } else {
            Valid::Yes
        }
    }

    #[test]
    fn later_violations_are_quoted() {
        let mut history = History::default();
        for details in ["a", "b", "a", "b", "c", "d", "e"] {
            let data = json!({"kind": "always", "name": "p", "holds": false, "details": details});
            let (kind, data) = (Properties::RESULT.into(), serde_json::from_value(data).unwrap());
            history.notes.push(Note { kind, data, ..Note::default() });
        }
        let anomaly = Properties.check(&history, &Budget::default()).anomalies.remove(0);
        assert_eq!(anomaly.explanation, "`p` was violated: a.\nAlso: b.\nAlso: c.\nAlso: d.");
        assert_eq!(anomaly.occurrences(), 7);
    }

    #[test]
    fn every_short_sequence_of_results_gets_the_verdict_of_the_definition() {
        let mut single = Vec::new();
        for kind in ["always", "sometimes", "eventually", "command"] {
            for name in ["a", "b"] {
                single.extend([Some(true), Some(false), None].map(|holds| vec![(kind, name, holds)]));
            }
        }
        single.push(Vec::new());
        let pairs: Vec<_> = single.iter().flat_map(|a| single.iter().map(|b| [&a[..], b].concat())).collect();
        for results in pairs.iter().flat_map(|a| single.iter().map(|b| [&a[..], b].concat())) {
            for declared in [&[][..], &["a"]] {
                let note = |kind: &str, data: Json| Note {
                    kind: kind.into(),
                    data: serde_json::from_value(data).unwrap(),
                    ..Note::default()
                };
                let mut history = History::default();
                history.notes.push(note(Properties::WORKLOAD, json!({ "eventually": declared })));
                for (kind, name, holds) in &results {
                    history
                        .notes
                        .push(note(Properties::RESULT, json!({"kind": kind, "name": name, "holds": holds})));
                }
                let verdict = Properties.check(&history, &Budget::default());
                assert_eq!(verdict.valid, expected(&results, declared), "{results:?} {declared:?}");
            }
        }
    }
}
