//! What has gone wrong in a run without being a violation.

use serde_json::Value as Json;
use squall_checkers::run::Properties;
use squall_engine::described::{CHECK_ERROR, OF_TARGET};
use squall_history::History;
use squall_reports::{RunOutcome, RunResult};

/// An error in the user's test, such as an exception.
pub(super) struct TestError {
    /// The check, or else the part of the test.
    pub name: String,
    pub text: String,
}

fn has_phase(history: &History, name: &str) -> bool {
    history.phases.iter().any(|phase| phase.name == name)
}

/// Whether the target or its test has broken the run. `None` if the engine ended without an error.
fn broke_by_target(history: &History) -> Option<bool> {
    history.notes.iter().find_map(|note| note.data.get(OF_TARGET)?.as_bool())
}

/// The errors of the test in a run whose cluster has served.
pub(super) fn errors_of_test(history: &History, run: &RunResult) -> Vec<TestError> {
    let of_checks = history.notes.iter().filter(|note| note.kind == CHECK_ERROR).map(|note| {
        let name = note.data.get("name").and_then(Json::as_str).unwrap_or_default();
        TestError { name: name.to_owned(), text: format!("`{name}` could not be evaluated: {}", note.text) }
    });
    let part = match broke_by_target(history) {
        _ if run.outcome != RunOutcome::Error => None,
        Some(true) if has_phase(history, "warm-up") => Some("an error in the test"),
        None if has_phase(history, "end") && Properties::has_model(history) => Some("an error in the model"),
        _ => None,
    };
    part.map(|name| TestError { name: name.to_owned(), text: run.reason.clone() })
        .into_iter()
        .chain(of_checks)
        .collect()
}
