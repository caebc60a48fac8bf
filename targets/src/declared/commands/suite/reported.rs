//! The lines that squall's own reporters write from inside a test runner; see `harness/reporters`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde::Deserialize;

use super::clean_ups::apart;
use super::{Case, State, without_colours};

#[derive(Deserialize)]
struct Exception {
    class: String,
    message: String,
    assertion: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Outcome {
    Passed,
    Skipped,
    Failed,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Line {
    Result {
        name: String,
        start: Option<f64>,
        end: Option<f64>,
        outcome: Outcome,
        #[serde(default)]
        errors: Vec<Exception>,
        /// The failure that was on its way out when a clean-up raised `errors`.
        #[serde(default)]
        replaced: Vec<Exception>,
        /// Whether the test's code would have caught that failure, so that it may not have been one.
        #[serde(default)]
        may_be_caught: bool,
        output: Option<String>,
    },
    /// The start or the end of a case whose result is in the runner's text. `errors` says that each of its errors has a line.
    Mark { mark: String, name: String, time: f64, errors: bool },
    /// An error of such a case, as the runner prints it.
    Error { name: String, error: String },
}

pub(super) fn span(start: f64, end: f64) -> Option<Range<Duration>> {
    Some(Duration::try_from_secs_f64(start).ok()?..Duration::try_from_secs_f64(end).ok()?)
}

fn words(name: &str) -> BTreeSet<&str> {
    name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

fn failure(name: &str, errors: &[Exception]) -> Case {
    let message = |it: &Exception| without_colours(&format!("{}: {}", it.class, it.message));
    // Helpers also call `pytest.fail` when they give up waiting.
    let may_have_waited = errors.iter().any(|it| it.class.rsplit('.').next() == Some("Failed"));
    let is_assertion = errors.iter().map(|it| it.assertion).max().filter(|_| !may_have_waited);
    Case { is_assertion, ..Case::failed(name, errors.iter().map(message).collect()) }
}

/// The cases in `lines`, and those of the `printed` ones that they lack. A command may start a runner without a reporter too.
pub(in crate::declared::commands) fn merge(lines: &str, mut printed: Vec<Case>) -> Vec<Case> {
    let (mut cases, mut marks) = (Vec::new(), BTreeMap::<String, (f64, f64, i32)>::new());
    let mut errors_of = BTreeMap::<String, Vec<String>>::new();
    // A kill can cut the last line.
    for line in lines.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
        match serde_json::from_str(line) {
            Ok(Line::Result { name, start, end, outcome, errors, replaced, may_be_caught, output }) => {
                let span = start.zip(end).and_then(|(start, end)| span(start, end));
                let output = without_colours(&output.unwrap_or_default());
                if !replaced.is_empty() {
                    let first = failure(&name, &replaced);
                    let is_assertion = if may_be_caught { Some(false) } else { first.is_assertion };
                    cases.extend(apart(Case { span, output, is_assertion, ..first }, failure("", &errors)));
                    continue;
                }
                let case = match outcome {
                    Outcome::Passed => Case::new(&name, State::Passed),
                    Outcome::Skipped => Case::new(&name, State::Skipped),
                    Outcome::Failed => failure(&name, &errors),
                };
                cases.push(Case { span, output, ..case });
            }
            Ok(Line::Error { name, error }) => {
                errors_of.entry(name).or_default().extend(super::go::logged(&without_colours(&error)));
            }
            Ok(Line::Mark { mark, name, time, errors }) => {
                if errors {
                    errors_of.entry(name.clone()).or_default();
                }
                // Several packages may have a test of one name.
                let (first, last, open) = marks.entry(name).or_insert((time, time, 0));
                (*first, *last) = (first.min(time), last.max(time));
                *open += if mark == "start" { 1 } else { -1 };
            }
            Err(_) => return printed,
        }
    }
    for case in &mut printed {
        if let Some(&(start, end, 0)) = marks.get(&case.name) {
            case.span = span(start, end);
        }
        let is_own = |error: &&String| case.messages.iter().any(|it| it.starts_with(error.as_str()));
        case.errors = errors_of.get(&case.name).map(|all| all.iter().filter(is_own).cloned().collect());
    }
    // A test may hang or exit after an error, before its runner gives a result.
    for (name, errors) in errors_of.into_iter().filter(|(_, errors)| !errors.is_empty()) {
        let has_result = printed.iter().any(|it| it.name == name && it.state == State::FAILED);
        if !has_result && marks.get(&name).is_some_and(|(_, _, open)| *open > 0) {
            printed.push(Case {
                errors: Some(errors.clone()),
                was_replaced: true,
                ..Case::failed(&name, errors)
            });
        }
    }
    let is_failure = |case: &&Case| case.state == State::FAILED;
    let failures =
        Vec::from_iter(cases.iter().filter(is_failure).map(|it| (words(&it.name), it.messages.join("\n"))));
    let is_reported = |case: &Case| {
        // unittest prints this in place of the name of a script.
        let (name, gist) = (case.name.replace("__main__", ""), case.gist());
        let name = words(&name);
        let said = words(&gist);
        failures.iter().any(|(its, text)| {
            name.is_subset(its) || its.is_subset(&name) || !said.is_empty() && said.is_subset(&words(text))
        })
    };
    printed.retain(|case| {
        cases.is_empty() || marks.contains_key(&case.name) || is_failure(&case) && !is_reported(case)
    });
    cases.extend(printed);
    cases
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_failure_stays_only_if_no_reporter_has_it() {
        let lines = concat!(
            r#"{"name": "suite.Shop.test_ships", "start": 1, "end": 2, "outcome": "failed", "#,
            r#""errors": [{"class": "AssertionError", "message": "1 != 2", "assertion": true}]}"#,
            "\n{\"name\": \"cut"
        );
        let printed = ["test_ships (__main__.Shop.test_ships)", "bills"]
            .map(|name| Case::failed(name, vec!["FAILED".into()]));
        let found = Vec::from_iter(
            merge(lines, printed.into()).into_iter().map(|it| (it.name, it.span, it.is_assertion)),
        );
        assert_eq!(
            found,
            [("suite.Shop.test_ships".into(), span(1.0, 2.0), Some(true)), ("bills".into(), None, None)]
        );
    }
}
