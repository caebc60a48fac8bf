//! Reads which checks have noticed the harm of a run.

use std::collections::BTreeSet;
use std::path::Path;

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_checkers::run::internal::UNCLEAR;
use squall_checkers::run::{Assertions, Properties};
use squall_checkers::{Check, Valid};
use squall_engine::described::{COMMANDS, FINAL_LIES};
use squall_facts::notes::{CheckError, Property};
use squall_history::History;
use squall_nemesis::internal::FLUSHES;
use squall_reports::hunt::{Harm, HarmResult, Reaction};
use squall_reports::text::{gist, shorten};
use squall_reports::{RunOutcome, RunResult};

use crate::hunt::mishaps::errors_of_test;
use crate::run::stored::{MODEL, history};

/// The names of the checks that belong to a test. The others judge every run, whatever its test asserts.
#[derive(Clone, Debug)]
pub(super) struct OwnChecks(BTreeSet<String>);

impl OwnChecks {
    pub fn of(registry: &Registry, plan: &RunPlan) -> anyhow::Result<OwnChecks> {
        let workload = registry.make_workload(&plan.workload.name, &plan.workload.options)?;
        let (of_workload, properties) = (workload.checks(&plan.consistency)?, Properties::default());
        let names =
            of_workload.iter().map(|it| it.name()).chain(registry.checks().iter().map(|it| it.name()));
        Ok(OwnChecks(names.chain([properties.name(), Assertions::NAME, MODEL]).map(str::to_owned).collect()))
    }

    pub fn has(&self, check: &str) -> bool {
        self.0.contains(check)
    }
}

/// What the run in `dir` says about its harm. `keeps_syntax` says that its wrong answers had only other values.
pub(super) fn of(harm: Harm, keeps_syntax: bool, dir: &Path, run: &RunResult, own: &OwnChecks) -> HarmResult {
    let history = history(dir).unwrap_or_default();
    let result = |result, checks: BTreeSet<String>| HarmResult {
        result,
        checks: checks.into_iter().collect(),
        why: None,
        ..HarmResult::not_tried(harm, "")
    };
    let broke = || {
        HarmResult::not_tried(
            harm,
            format!("its run ended early: {}", shorten(gist(&run.reason).trim_end_matches(':'), 200)),
        )
    };
    let Some(begun) = history.faults.first().map(|fault| fault.time) else { return broke() };
    let (mut noticed, mut by_squall) = (BTreeSet::new(), BTreeSet::new());
    for (name, check) in run.checks.iter().filter(|(_, check)| check.valid == Valid::No) {
        if name == Properties::default().name() || name == Assertions::NAME {
            noticed.extend(check.anomalies.iter().map(|anomaly| anomaly.kind.clone()));
        } else if own.has(name) {
            noticed.insert(name.clone());
        } else {
            by_squall.insert(name.clone());
        }
    }
    noticed.extend(failed_commands(harm, keeps_syntax, &history, begun));
    let unasked = CheckError::all(&history).filter(|(_, it)| it.has_run == Some(false));
    let unasked = Vec::from_iter(unasked.map(|(_, it)| it.name));
    // A changed reply also breaks a parser that checks nothing, so there only an assertion counts.
    let errors = errors_of_test(&history, run).into_iter().filter(|error| !unasked.contains(&&*error.name));
    let telling =
        errors.filter(|error| harm != Harm::WrongAnswer || error.text.to_lowercase().contains("assert"));
    noticed.extend(telling.filter(|_| harm != Harm::Outage).map(|error| error.name));
    let has_final_checks = history.phases.iter().any(|phase| phase.name == "final");
    let has_effect = run.faults.iter().any(|fault| fault.effective == Some(true))
        || history.notes.iter().any(|note| note.kind == FINAL_LIES);
    let is_undecided = |name: &&String| {
        own.has(name)
            && **name != Properties::default().name()
            && *name != Assertions::NAME
            && run.checks[*name].valid == Valid::Unknown
    };
    let undecided = run.checks.keys().find(is_undecided).filter(|_| harm == Harm::WrongAnswer);
    if !noticed.is_empty() {
        result(Reaction::Noticed, noticed)
    } else if run.outcome == RunOutcome::Error {
        broke()
    } else if !has_effect {
        HarmResult::not_tried(harm, without_effect(harm))
    } else if harm != Harm::Outage && !has_final_checks {
        HarmResult::not_tried(harm, "the system did not recover from it, so the final checks did not run")
    } else if let Some(check) = unasked.first().filter(|_| harm != Harm::Outage) {
        HarmResult::not_tried(harm, format!("`{check}` did not run, because its client could not connect"))
    } else if let Some(check) = undecided {
        HarmResult::not_tried(harm, format!("`{check}` gave no verdict on the changed answers"))
    } else {
        let reaction = if by_squall.is_empty() { Reaction::NotNoticed } else { Reaction::NoticedBySquall };
        let is_unflushed = run.faults.iter().any(|fault| fault.evidence.get(FLUSHES) == Some(&0.into()));
        let why =
            is_unflushed.then(|| "the nodes flushed nothing, so they may have lost only logs".to_owned());
        HarmResult { why, ..result(reaction, by_squall) }
    }
}

/// The test commands whose failures are no violations in this run, but would keep a hunt from passing.
fn failed_commands(harm: Harm, keeps_syntax: bool, history: &History, begun: u64) -> Vec<String> {
    match harm {
        // They must pass again after every recovery.
        Harm::Outage if history.run.as_ref().is_some_and(|run| run.workload == COMMANDS) => {
            let row = |index: u32| history.meta(index as usize).and_then(|meta| meta.row.as_deref());
            let failed = history
                .ops()
                .filter(|op| op.start > begun && matches!(row(op.index), Some("failed" | "timeout")));
            failed.map(|op| op.f.to_owned()).collect()
        }
        // With the other harms, a restart may be what they have noticed.
        Harm::WrongAnswer if keeps_syntax => Property::all(history)
            .filter(|(_, it)| it.kind == UNCLEAR)
            .map(|(_, it)| it.name.to_owned())
            .collect(),
        _ => Vec::new(),
    }
}

fn without_effect(harm: Harm) -> &'static str {
    match harm {
        Harm::LostData => "the nodes wrote nothing to their data directories",
        Harm::WrongAnswer => "the test got no reply over TCP without TLS",
        Harm::RepeatedRequest => "repeated requests changed no file",
        Harm::Outage => "no program was running",
    }
}
