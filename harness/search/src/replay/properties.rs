//! Whether a run has evaluated the properties that a failure violated. A program that was built without them passes too.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize as _;
use squall_checkers::run::internal::{CaseResult, CaseState, EXECUTION, Executed, executions};
use squall_checkers::run::{Assertions, CrashStates, Properties};
use squall_engine::described::{CASE_TOTALS, CaseTotals};
use squall_facts::notes::{Fact, Property, SdkAssertion};
use squall_history::History;

use crate::run::stored::{AnomalyType, MODEL};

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

/// The kind and the result of each note about the property or the assertion `wanted`.
fn results<'a>(history: &'a History, wanted: &'a str) -> impl Iterator<Item = (&'a str, Option<bool>)> {
    history.notes.iter().filter_map(move |note| match Fact::of(note) {
        Fact::Property(Property { kind, name, holds, .. })
        | Fact::SdkAssertion(SdkAssertion { kind, name, holds, .. })
            if name == wanted =>
        {
            Some((kind, holds))
        }
        _ => None,
    })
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
            let (kind, _) = results(failed, name).find(|(_, holds)| *holds == Some(false))?;
            let is_declared = results(failed, name).any(|(_, holds)| holds.is_none());
            let proof = match kind {
                "unreachable" | "always-or-unreachable" if is_declared => Proof::Declaration,
                "unreachable" | "always-or-unreachable" => Proof::Sdk,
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

    /// The first of them that a run has not evaluated.
    pub fn unevaluated(&self, history: &History) -> Option<String> {
        let passed = cases(history).flatten().filter(|it| it.kind == CaseState::Passed).map(|it| it.case);
        let passed = Some(BTreeSet::from_iter(passed)).filter(|it| !it.is_empty());
        // Of a runner that names only the cases that fail, only its counts can tell. It may have stopped at its first failure.
        let now = totals(history);
        let has_fewer = self.totals.iter().any(|(command, then)| {
            now.get(command).is_some_and(|it| it.evaluated < then.evaluated || it.skipped > then.skipped)
        });
        let lacks = |(name, proof): &&(String, Proof)| match proof {
            Proof::Result => results(history, name).all(|(_, holds)| holds.is_none()),
            Proof::Declaration => results(history, name).next().is_none(),
            Proof::Sdk => !Assertions::fits(history),
            Proof::Case => passed.as_ref().map_or(has_fewer, |passed| !passed.contains(name)),
            Proof::Subtest => passed
                .as_ref()
                .map_or(has_fewer, |passed| passed.iter().all(|it| it != name && !is_subtest(name, it))),
            Proof::Model => !Properties::has_model(history),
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
