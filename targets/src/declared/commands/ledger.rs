//! Records the test cases and the output of executions, for the report.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use serde_json::{Value as Json, json};
use squall_checkers::run::internal::{CaseState, EXECUTION};
use squall_engine::described::CASE_TOTALS;
use squall_engine::recorder::Recorder;

use super::execute::Execution;
use super::hidden::Hidden;
use super::suite::{self, Case, Cause, State};
use crate::declared::properties::Properties;

/// How many outputs of one command or case are kept for each way to fail. Of those that pass, the first is kept, and
/// the first with an error.
const SAMPLES: u32 = 3;
/// The bytes of output in a run, beyond which only that of wrong answers and of deciding executions is kept.
const BYTES_MAX: usize = 32 << 20;

#[derive(Default)]
struct Kept {
    /// The number of outputs by command, case (`None` for the whole execution) and state.
    samples: BTreeMap<(String, Option<String>, State), u32>,
    bytes: usize,
    /// The commands that have passed despite an error, for each weight of it.
    hiding: BTreeSet<(String, Hidden)>,
}

pub(super) struct Ledger {
    properties: Properties,
    kept: Mutex<Kept>,
}

fn stored(state: State) -> CaseState {
    match state {
        State::Passed => CaseState::Passed,
        State::Skipped => CaseState::Skipped,
        State::Failed(Cause::Outage) => CaseState::Outage,
        State::Failed(Cause::Excused) => CaseState::Excused,
        State::Failed(Cause::Unclear) => CaseState::Unclear,
        State::Failed(Cause::WrongAnswer) => CaseState::WrongAnswer,
    }
}

impl Ledger {
    pub fn new(recorder: Recorder) -> Self {
        Ledger { properties: Properties::new(recorder), kept: Mutex::default() }
    }

    /// Records an execution of the command `name`. The output of one that `decides` the verdict is always kept.
    pub fn record(&self, name: &str, execution: &Execution, decides: bool) {
        let Some(worst) = execution.cases.iter().map(|case| case.state).max() else { return };
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let is_new_error =
            execution.hidden.as_ref().is_some_and(|it| kept.hiding.insert((name.to_owned(), it.0)));
        let mut keeps = |case: Option<&Case>, state: State, text: &str| {
            let has_room = kept.bytes < BYTES_MAX || state == State::Failed(Cause::WrongAnswer);
            let count =
                kept.samples.entry((name.to_owned(), case.map(|it| it.name.clone()), state)).or_default();
            *count += 1;
            let is_failure = state.cause().is_some();
            let is_kept = has_room && *count <= if is_failure { SAMPLES } else { 1 } || decides && is_failure;
            kept.bytes += if is_kept { text.len() } else { 0 };
            is_kept
        };
        let withheld =
            execution.withheld.iter().map(|it| &*it.text).filter(|it| is_new_error && !it.is_empty());
        let output = (keeps(None, worst, &execution.whole) || is_new_error)
            .then(|| Vec::from_iter([&*execution.whole].into_iter().chain(withheld)).join("\n"));
        let row = |case: &Case| {
            let mut row = json!({"case": case.name, "kind": stored(case.state)});
            if keeps(Some(case), case.state, &case.output) {
                (row["message"], row["output"]) =
                    (case.messages.last().cloned().into(), case.output.clone().into());
            }
            row
        };
        let cases: Vec<Json> = execution.cases.iter().map(row).collect();
        let mut data = json!({"name": name, "how": execution.how, "output": output, "cases": cases});
        if let Some(totals) = suite::totals(&execution.whole) {
            data[CASE_TOTALS] = json!(totals);
        }
        self.properties.note(EXECUTION, format!("`{name}` has ended"), data);
    }
}
