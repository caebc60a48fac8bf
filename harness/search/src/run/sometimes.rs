//! The `sometimes` properties of a client program. A single run needs each to be true, a hunt needs that in one of its runs.

use std::path::Path;

use squall_checkers::run::Properties;
use squall_checkers::{Budget, Check, Valid};
use squall_reports::{RunOutcome, RunResult};

use crate::run::stored::history;

/// What one run showed.
#[derive(Debug, Default)]
pub(crate) struct Sometimes {
    /// Each property, and whether it was true.
    pub results: Vec<(String, bool)>,
    /// Whether the run lacks a verdict only because some were never true.
    pub is_only_doubt: bool,
    /// Whether all other properties have held.
    pub have_others_held: bool,
}

impl Sometimes {
    pub fn of(dir: &Path, run: &RunResult) -> Sometimes {
        let check = Properties::default();
        let Some(Ok(history)) = run.checks.contains_key(check.name()).then(|| history(dir)) else {
            return Sometimes::default();
        };
        let verdict = check.check(&history, &Budget::default());
        let states =
            || verdict.details.get("properties").and_then(|all| all.as_object()).into_iter().flatten();
        let results = states()
            .filter_map(|(key, state)| Some((key.strip_prefix("sometimes ")?.to_owned(), state == "held")));
        let have_others_held = states().any(|(_, state)| state == "never true")
            && states().all(|(_, state)| state == "held" || state == "never true");
        let is_only_doubt = run.outcome == RunOutcome::Unknown
            && run.checks.iter().all(|(name, its)| its.valid == Valid::Yes || name == check.name())
            && have_others_held;
        Sometimes { results: results.collect(), is_only_doubt, have_others_held }
    }
}
