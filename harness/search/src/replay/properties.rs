//! Whether a run has evaluated the properties that a failure violated. A program that was built without them passes too.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize as _;
use serde_json::Value as Json;
use squall_checkers::run::internal::{CaseResult, CaseState, EXECUTION, Executed, executions};
use squall_checkers::run::{Assertions, CrashStates, Properties};
use squall_engine::described::{CASE_TOTALS, CaseTotals};
use squall_history::{History, Note};

use crate::run::stored::{AnomalyType, MODEL, history};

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
    /// The same for what may be a subtest of `unittest`, which names one only if it fails, and then not its test.
    Subtest,
    /// The client must still have a sequential model.
    Model,
}

/// What a failure has violated.
#[derive(Clone, Debug)]
pub(super) struct Violated {
    names: BTreeSet<(String, Proof)>,
    /// The result of [`totals`] for the failed run.
    totals: BTreeMap<String, CaseTotals>,
}

fn notes<'a>(history: &'a History, name: &'a str) -> impl Iterator<Item = &'a Note> {
    let results =
        history.notes.iter().filter(|note| [Assertions::RESULT, Properties::RESULT].contains(&&*note.kind));
    results.filter(move |note| note.data.get("name").is_some_and(|its| its == name))
}

fn holds(note: &Note) -> Option<bool> {
    note.data.get("holds").and_then(Json::as_bool)
}

/// The test cases of each execution.
fn cases(history: &History) -> impl Iterator<Item = Vec<CaseResult>> {
    // A command that names no cases is one itself, and has a result as a property.
    let named = |it: Executed<'_>| it.cases.into_iter().filter(|case| case.case != it.command).collect();
    executions(history).into_iter().map(named)
}

/// For each command whose runner counts its cases, the execution that has evaluated the most.
fn totals(history: &History) -> BTreeMap<String, CaseTotals> {
    let counted = history.notes.iter().filter(|note| note.kind == EXECUTION).filter_map(|note| {
        Some((
            note.data.get("name")?.as_str()?.to_owned(),
            CaseTotals::deserialize(note.data.get(CASE_TOTALS)?).ok()?,
        ))
    });
    // Of a command's counts in ascending order, the map keeps the last.
    BTreeSet::from_iter(counted).into_iter().collect()
}

/// Whether a name is that of a test followed by parameters.
fn is_subtest(name: &str, test: &str) -> bool {
    name.strip_prefix(test).is_some_and(|rest| rest.starts_with(' ') && rest.ends_with([')', ']']))
}

/// The cases of an execution that gave a wrong answer.
fn convicting(cases: &[CaseResult]) -> impl Iterator<Item = (String, Proof)> {
    cases.iter().filter(|it| it.kind == CaseState::WrongAnswer).map(|failed| {
        let has_passed_test =
            cases.iter().any(|it| it.kind == CaseState::Passed && is_subtest(&failed.case, &it.case));
        (failed.case.clone(), if has_passed_test { Proof::Case } else { Proof::Subtest })
    })
}

impl Violated {
    pub fn of(failed: &History, findings: &BTreeSet<AnomalyType>) -> Violated {
        let property = |(_, name): &AnomalyType| {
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
        let executions: Vec<_> = cases(failed).filter(|_| !CrashStates::fits(failed)).collect();
        let cases = executions.iter().flat_map(|cases| convicting(cases));
        let has_model = Properties::has_model(failed) && findings.iter().any(|(check, _)| check == MODEL);
        let model = has_model.then(|| ("the model".to_owned(), Proof::Model));
        let mut totals = totals(failed);
        totals.retain(|command, _| findings.iter().any(|(_, name)| name == command));
        Violated { names: properties.chain(cases).chain(model).collect(), totals }
    }

    /// The first of them that the run in `dir` has not evaluated.
    pub fn unevaluated(&self, dir: &Path) -> Option<String> {
        if self.names.is_empty() {
            return None;
        }
        let history = history(dir).unwrap_or_default();
        let passed = cases(&history).flatten().filter(|it| it.kind == CaseState::Passed).map(|it| it.case);
        let passed = Some(BTreeSet::from_iter(passed)).filter(|it| !it.is_empty());
        // Of a runner that names only the cases that fail, only its counts can tell. It may have stopped at its first failure.
        let now = totals(&history);
        let has_fewer = self.totals.iter().any(|(command, then)| {
            now.get(command).is_some_and(|it| it.evaluated < then.evaluated || it.skipped > then.skipped)
        });
        let lacks = |(name, proof): &&(String, Proof)| match proof {
            Proof::Result => notes(&history, name).all(|note| holds(note).is_none()),
            Proof::Declaration => notes(&history, name).next().is_none(),
            Proof::Sdk => !Assertions::fits(&history),
            Proof::Case => passed.as_ref().map_or(has_fewer, |passed| !passed.contains(name)),
            Proof::Subtest => passed
                .as_ref()
                .map_or(has_fewer, |passed| passed.iter().all(|it| it != name && !is_subtest(name, it))),
            Proof::Model => !Properties::has_model(&history),
        };
        self.names.iter().find(lacks).map(|(name, _)| name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_is_no_subtest_of_one_that_passed_beside_it() {
        let case = |name: &str, kind| CaseResult { case: name.to_owned(), kind, message: None, output: None };
        let failed = || case("add (then read)", CaseState::WrongAnswer);
        for (passed, proof) in [("add", Proof::Case), ("ad", Proof::Subtest), ("get", Proof::Subtest)] {
            let cases = [case(passed, CaseState::Passed), failed()];
            assert_eq!(Vec::from_iter(convicting(&cases)), [(failed().case, proof)], "{passed}");
        }
        assert!(is_subtest("test_add (a.B) [first]", "test_add (a.B)") && !is_subtest("adds twice", "adds"));
    }
}
