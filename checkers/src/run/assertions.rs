//! The assertions that programs make through the Antithesis SDKs. The engine records them; this check reads the notes.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Map, json};
use squall_facts::details::Circumstances;
use squall_facts::notes::{SdkAssertion, SdkEvent, SdkTotals};
use squall_history::{History, Note};

use super::{seconds, windows};
use crate::{Anomaly, Budget, Check, Verdict};

/// How many later violations of a property, and how many faults, an explanation names at most.
const MORE_MAX: usize = 3;
/// The characters of details that an explanation quotes. Details often contain a stack trace.
const QUOTED_CHARS: usize = 240;
/// A fault is named if it ended at most this many nanoseconds before a violation.
const RECENT: u64 = 10_000_000_000;

/// The check `assertions`: `invalid` if an `always` was false or an `unreachable` was reached, otherwise `unknown` if
/// output was lost, or if a run without a client reached no assertion although an `always` was declared. Any other `always`
/// that was not reached is a warning, because one run cannot reach everything. Figure: `assertions`, a list of [`Asserted`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Assertions;

/// What a run showed about a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssertedState {
    /// An `always` was false, or an `unreachable` was reached.
    Violated,
    /// A `sometimes` was evaluated, and was false each time.
    NeverTrue,
    /// It was only declared.
    NeverReached,
    /// It was true, or it is an `unreachable` that was not reached.
    Held,
}

/// A property, with the facts of the note that decided its state.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Asserted<'a> {
    /// The user's message.
    pub name: &'a str,
    /// `always`, `always-or-unreachable`, `sometimes`, `reachable` or `unreachable`.
    pub kind: &'a str,
    /// What the run showed.
    pub state: AssertedState,
    /// The place in the source, as `file:line`; may be empty.
    pub location: &'a str,
    /// The node that evaluated it.
    pub node: Option<&'a str>,
    /// When that was recorded, in nanoseconds.
    pub time: Option<u64>,
    /// The user's details, as JSON that may be cut short; may be empty.
    pub details: &'a str,
    /// The recorded violations.
    #[serde(skip)]
    pub violations: Vec<&'a Note>,
}

impl Assertions {
    /// The check's name.
    pub const NAME: &'static str = "assertions";
    /// The kind of a note with `kind`, `name`, `holds` (null in a declaration), `location`, `function` and `details`.
    pub const RESULT: &'static str = SdkAssertion::KIND;
    /// The kind of a note that says why assertions may have been lost.
    pub const LOST: &'static str = "sdk-lost";
    /// The kind of a note whose text names an SDK.
    pub const SDK: &'static str = "sdk";
    /// The kind of a note whose text names a lifecycle event, with `details`.
    pub const EVENT: &'static str = SdkEvent::KIND;
    /// The kind of the note with `edges` and `events_omitted`.
    pub const TOTALS: &'static str = SdkTotals::KIND;

    /// Whether a program has used an SDK.
    pub fn fits(history: &History) -> bool {
        let kinds = [Self::RESULT, Self::LOST, Self::SDK, Self::EVENT];
        history.notes.iter().any(|note| kinds.contains(&note.kind.as_str()))
    }

    /// All properties, by state and then by name.
    pub fn all(history: &History) -> Vec<Asserted<'_>> {
        let mut by_name: BTreeMap<(&str, &str), Vec<&Note>> = BTreeMap::new();
        for (note, assertion) in SdkAssertion::all(history) {
            by_name.entry((assertion.name, assertion.kind)).or_default().push(note);
        }
        let mut all: Vec<_> = by_name.into_iter().map(|(key, notes)| asserted(key, &notes)).collect();
        all.sort_by_key(|property| property.state);
        all
    }
}

fn asserted<'a>((name, kind): (&'a str, &'a str), notes: &[&'a Note]) -> Asserted<'a> {
    let with =
        |holds| notes.iter().copied().filter(move |note| SdkAssertion::read(&note.data).holds == Some(holds));
    let violations: Vec<&Note> = with(false).filter(|_| kind != "sometimes").collect();
    let (state, result) = match (violations.first(), with(true).next(), with(false).next()) {
        (Some(first), ..) => (AssertedState::Violated, Some(*first)),
        (_, Some(first), _) => (AssertedState::Held, Some(first)),
        (.., Some(first)) => (AssertedState::NeverTrue, Some(first)),
        _ if kind == "unreachable" => (AssertedState::Held, None),
        _ => (AssertedState::NeverReached, None),
    };
    Asserted {
        name,
        kind,
        state,
        location: SdkAssertion::read(&result.unwrap_or(notes[0]).data).location,
        node: result.and_then(|note| note.node.as_deref()),
        time: result.map(|note| note.time),
        details: result.map_or("", |note| SdkAssertion::read(&note.data).details),
        violations,
    }
}

/// Where and when a violation happened, and its details.
fn circumstances(note: &Note) -> String {
    let part =
        |before: &str, text: &str| if text.is_empty() { String::new() } else { format!("{before}{text}") };
    let SdkAssertion { location, function, details, .. } = SdkAssertion::read(&note.data);
    let source = part(", in ", location) + &part(", function ", function);
    let end = details.char_indices().nth(QUOTED_CHARS);
    let details = end.map_or_else(|| details.to_owned(), |(end, _)| format!("{} …", &details[..end]));
    let node = part("on ", note.node.as_deref().unwrap_or_default());
    format!("{node} at {:.2} s{source}{}", seconds(note.time), part(": ", &details))
}

/// The latest faults that were active at `time` or had ended shortly before.
fn faults_before(history: &History, time: u64) -> Vec<String> {
    let near = windows(history).into_iter().rev();
    let near = near.filter(|fault| fault.from() <= time && time.saturating_sub(fault.to()) <= RECENT);
    let phrases = near.take(MORE_MAX).map(|fault| {
        let (kind, nodes) = (&fault.begin.kind, fault.begin.nodes.join(", "));
        let name = if nodes.is_empty() { kind.clone() } else { format!("{kind} of {nodes}") };
        match time.checked_sub(fault.to()) {
            Some(gap) => format!("{name} ended {:.2} s before", seconds(gap)),
            None => format!("{name} was active"),
        }
    });
    phrases.collect()
}

fn anomaly(history: &History, property: &Asserted<'_>) -> Option<Anomaly> {
    let (Asserted { name, kind, location, node, time, details, .. }, (first, later)) =
        (property, property.violations.split_first()?);
    let how = if *kind == "unreachable" { "should be unreachable, but was reached" } else { "was violated" };
    let mut explanation = format!("`{name}` {how} {}.", circumstances(first));
    for note in later.iter().take(MORE_MAX) {
        explanation += &format!("\nAlso {}.", circumstances(note));
    }
    let faults = faults_before(history, first.time);
    if !faults.is_empty() {
        explanation += &format!("\nFaults at that time: {}.", faults.join("; "));
    }
    let facts = json!({"name": name, "kind": kind, "node": node, "time": time, "location": location, "details": details});
    let mut anomaly = Anomaly {
        kind: (*name).to_owned(),
        signature: format!("{}/{name}", Assertions::NAME),
        explanation,
        operations: Vec::new(),
        details: facts.as_object().cloned().unwrap_or_else(Map::new),
    };
    anomaly.omit(later.len() as u64);
    Some(anomaly)
}

/// Names the `always` assertions that were declared and never evaluated, if there are any.
fn unreached(all: &[Asserted<'_>]) -> Option<String> {
    let unreached = all.iter().filter(|it| it.kind == "always" && it.state == AssertedState::NeverReached);
    let mut names: Vec<String> = unreached.map(|it| format!("`{}`", it.name)).collect();
    if names.len() > MORE_MAX {
        let more = names.split_off(MORE_MAX).len();
        names.push(format!("and {more} more"));
    }
    (!names.is_empty()).then(|| format!("never evaluated: {}", names.join(", ")))
}

impl Check for Assertions {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let all = Self::all(history);
        let mut anomalies: Vec<_> = all.iter().filter_map(|property| anomaly(history, property)).collect();
        // The earliest violation is the likeliest cause of the others.
        anomalies.sort_by_key(|anomaly| Circumstances::read(&anomaly.details).time);
        let unreached = unreached(&all);
        let has_no_client =
            history.run.as_ref().is_some_and(|run| ["commands", "health"].contains(&&*run.workload));
        let is_untested = has_no_client && all.iter().all(|property| property.time.is_none());
        let verdict = match history.notes.iter().find(|note| note.kind == Self::LOST) {
            Some(lost) if anomalies.is_empty() => {
                Verdict::unknown(Self::NAME, format!("a violation may have been lost: {}", lost.text))
            }
            _ => match unreached {
                Some(unreached) if is_untested => Verdict::unknown(Self::NAME, unreached),
                _ => Verdict {
                    warnings: Vec::from_iter(unreached),
                    ..Verdict::from_anomalies(Self::NAME, anomalies)
                },
            },
        };
        verdict.with("assertions", json!(all))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Valid;

    type Result = (&'static str, &'static str, Option<bool>);

    /// The twin by definition: the state of one property.
    fn expected(results: &[Result], kind: &str, name: &str) -> &'static str {
        let was = |holds| results.contains(&(kind, name, Some(holds)));
        match kind {
            "sometimes" if was(true) => "held",
            "sometimes" if was(false) => "never-true",
            _ if was(false) => "violated",
            "unreachable" => "held",
            _ if was(true) => "held",
            _ => "never-reached",
        }
    }

    #[test]
    fn every_short_sequence_of_results_gets_the_states_and_the_verdict_of_the_definition() {
        let mut single: Vec<Result> = Vec::new();
        for kind in ["always", "sometimes", "unreachable"] {
            for name in ["a", "b"] {
                single.extend([Some(true), Some(false), None].map(|holds| (kind, name, holds)));
            }
        }
        let pairs: Vec<_> = single.iter().flat_map(|a| single.iter().map(|b| [*a, *b])).collect();
        for (results, is_lost) in pairs.iter().flat_map(|[a, b]| {
            single.iter().flat_map(|c| [false, true].map(|is_lost| ([*a, *b, *c], is_lost)))
        }) {
            let mut history = History::default();
            for (kind, name, holds) in results {
                let data =
                    serde_json::from_value(json!({"kind": kind, "name": name, "holds": holds})).unwrap();
                history.notes.push(Note { kind: Assertions::RESULT.into(), data, ..Note::default() });
            }
            history.notes.extend(is_lost.then(|| Note { kind: Assertions::LOST.into(), ..Note::default() }));
            let verdict = Assertions.check(&history, &Budget::default());
            let listed = verdict.details["assertions"].as_array().unwrap();
            let mut valid = if is_lost { Valid::Unknown } else { Valid::Yes };
            for (kind, name, _) in results {
                let row = listed.iter().find(|row| row["kind"] == kind && row["name"] == name).unwrap();
                let state = expected(&results, kind, name);
                assert_eq!(row["state"], state, "{results:?}");
                valid = if state == "violated" { Valid::No } else { valid };
            }
            assert_eq!(verdict.valid, valid, "{results:?} {is_lost}");
        }
    }
}
