//! The `sometimes` properties of a client program. A single run needs each to be true, a hunt needs that in one of its runs.

use std::path::Path;

use squall_checkers::run::Properties;
use squall_checkers::run::internal::PropertyState::{Held, NeverTrue};
use squall_checkers::run::internal::{SOMETIMES, property_states};
use squall_checkers::{Check, Valid};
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
        let all = property_states(&history);
        let results = all.iter().filter(|(kind, ..)| *kind == SOMETIMES);
        let results = results.map(|(_, name, state)| ((*name).to_owned(), *state == Held));
        let states = || all.iter().map(|(.., state)| *state);
        let have_others_held =
            states().any(|it| it == NeverTrue) && states().all(|it| matches!(it, Held | NeverTrue));
        let is_only_doubt = run.outcome == RunOutcome::Unknown
            && run.checks.iter().all(|(name, its)| its.valid == Valid::Yes || name == check.name())
            && have_others_held;
        Sometimes { results: results.collect(), is_only_doubt, have_others_held }
    }
}
