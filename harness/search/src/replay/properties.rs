//! Whether a run has evaluated the properties that a failure violated. A program that was built without them passes too.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value as Json;
use squall_checkers::run::internal::{CaseState, executions};
use squall_checkers::run::{Assertions, CrashStates, Properties};
use squall_history::{History, Note};

use crate::stored::{Finding, history};

/// What a run must contain to speak for a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Proof {
    Result,
    /// A fixed program need not reach the assertion, but must still declare it.
    Declaration,
    /// The same for an SDK that declares nothing: it must still be in use.
    Sdk,
    /// The name is that of a test case, which must pass. Its command passes without it too.
    Case,
}

/// The names of the violated properties.
#[derive(Clone, Debug)]
pub(super) struct Violated(BTreeSet<(String, Proof)>);

fn notes<'a>(history: &'a History, name: &'a str) -> impl Iterator<Item = &'a Note> {
    let results =
        history.notes.iter().filter(|note| [Assertions::RESULT, Properties::RESULT].contains(&&*note.kind));
    results.filter(move |note| note.data.get("name").is_some_and(|its| its == name))
}

fn holds(note: &Note) -> Option<bool> {
    note.data.get("holds").and_then(Json::as_bool)
}

/// The test cases that have ended so at least once.
fn cases(history: &History, kind: CaseState) -> impl Iterator<Item = String> {
    let results = executions(history).into_iter().flat_map(|execution| {
        // A command that names no cases is one itself, and has a result as a property.
        execution.cases.into_iter().filter(move |it| it.case != execution.command)
    });
    results.filter(move |it| it.kind == kind).map(|it| it.case)
}

/// Whether a case has passed. `unittest` names a subtest only if it fails, as the name of its test and its parameters.
fn has_passed(name: &str, passed: &BTreeSet<String>) -> bool {
    let is_part =
        |name: &str, whole: &str| name.strip_prefix(whole).is_some_and(|rest| rest.starts_with(' '));
    let hides_its_parts = |whole: &str| !passed.iter().any(|other| is_part(other, whole));
    let has_parameters = name.ends_with([')', ']']);
    passed.contains(name)
        || has_parameters && passed.iter().any(|whole| is_part(name, whole) && hides_its_parts(whole))
}

impl Violated {
    pub fn of(failed: &History, findings: &BTreeSet<Finding>) -> Violated {
        let property = |(_, name): &Finding| {
            let violation = notes(failed, name).find(|note| holds(note) == Some(false))?;
            let is_declared = notes(failed, name).any(|note| holds(note).is_none());
            let proof = match violation.data.get("kind").and_then(Json::as_str) {
                Some("unreachable" | "always-or-unreachable") if is_declared => Proof::Declaration,
                Some("unreachable" | "always-or-unreachable") => Proof::Sdk,
                _ => Proof::Result,
            };
            Some((name.clone(), proof))
        };
        // A violation in crash states is named after its symptom, and a run that passes has tried them all the same.
        let properties = findings.iter().filter(|_| !CrashStates::fits(failed)).filter_map(property);
        let cases = cases(failed, CaseState::WrongAnswer).filter(|_| !CrashStates::fits(failed));
        Violated(properties.chain(cases.map(|name| (name, Proof::Case))).collect())
    }

    /// The first of them that the run in `dir` has not evaluated.
    pub fn unevaluated(&self, dir: &Path) -> Option<String> {
        if self.0.is_empty() {
            return None;
        }
        let history = history(dir).unwrap_or_default();
        let passed =
            Some(BTreeSet::from_iter(cases(&history, CaseState::Passed))).filter(|it| !it.is_empty());
        let lacks = |(name, proof): &&(String, Proof)| match proof {
            Proof::Result => notes(&history, name).all(|note| holds(note).is_none()),
            Proof::Declaration => notes(&history, name).next().is_none(),
            Proof::Sdk => !Assertions::fits(&history),
            // Some runners name only the cases that fail.
            Proof::Case => passed.as_ref().is_some_and(|passed| !has_passed(name, passed)),
        };
        self.0.iter().find(lacks).map(|(name, _)| name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subtest_passes_with_its_test_unless_the_runner_names_subtests() {
        for (name, passed, expected) in [
            ("test_add (a.B) (i=0)", &["test_add (a.B)"][..], true),
            ("test_add (a.B) [first]", &["test_add (a.B)"], true),
            ("test_add (a.B) (i=0)", &["test_get (a.B)"], false),
            ("test_add (a.B) (i=0)", &["test_add (a.B)", "test_add (a.B) (i=1)"], false),
            ("adds twice", &["adds"], false),
            ("TestAdd/twice", &["TestAdd"], false),
        ] {
            let passed = passed.iter().map(|it| it.to_string()).collect();
            assert_eq!(has_passed(name, &passed), expected, "{name} with {passed:?}");
        }
    }
}
