//! The parts of a test that a run has used: commands, checks and values of options. Runs of the other parts must not make up for
//! one that never gives a result.

use std::collections::{BTreeMap, BTreeSet};

use squall_checkers::Valid;
use squall_checkers::run::internal::{PropertyState, property_states};
use squall_facts::notes::{Property, TemplateCommands};
use squall_history::History;
use squall_reports::hunt::PartRuns;
use squall_reports::{RunOutcome, RunResult};

use crate::run::sometimes::Sometimes;

/// The parts, by their names for people.
pub(super) type Parts = BTreeMap<String, PartRuns>;

const COMMAND: &str = "the command";

fn used(is_decided: bool) -> PartRuns {
    PartRuns { used: 1, decided: is_decided.into() }
}

/// Whether the run has reached its checks. A finding that keeps the system down explains what they lack.
fn is_complete(run: &RunResult) -> bool {
    match run.outcome {
        RunOutcome::Error => false,
        RunOutcome::Fail => run.liveness.recovered == Some(true),
        RunOutcome::Pass | RunOutcome::Unknown => true,
    }
}

/// The commands of all templates, also those that the run has not drawn.
pub(super) fn commands(history: &History, run: &RunResult) -> Parts {
    let Some((_, TemplateCommands { names })) = TemplateCommands::all(history).next() else {
        return Parts::new();
    };
    let (started, states) = (BTreeSet::from_iter(history.ops().map(|op| op.f)), property_states(history));
    let part = |name: &str| {
        let has_never_passed = states.contains(&(Property::DRIVER, name, PropertyState::NotEvaluated));
        let counts = started.contains(name) && (is_complete(run) || !has_never_passed);
        (format!("{COMMAND} `{name}`"), if counts { used(!has_never_passed) } else { PartRuns::default() })
    };
    names.into_iter().map(part).collect()
}

/// The checks of a run, and the options of the target among its `choices`.
pub(super) fn checks_and_options(
    run: &RunResult,
    sometimes: &Sometimes,
    choices: &BTreeMap<String, String>,
) -> Parts {
    // `vacuity` judges the run, not the system. A `sometimes` need only be true in some run of the hunt.
    let checks = run.checks.iter().filter(|(name, _)| is_complete(run) && *name != "vacuity");
    let checks = checks.map(|(name, check)| {
        let is_decided = check.valid != Valid::Unknown || name == "properties" && sometimes.have_others_held;
        (format!("the check `{name}`"), used(is_decided || run.outcome == RunOutcome::Pass))
    });
    let has_verdict = matches!(run.outcome, RunOutcome::Pass | RunOutcome::Fail)
        && checks.clone().all(|(_, runs)| runs.decided > 0);
    let options = choices.iter().filter_map(|(choice, value)| {
        Some((format!("the option `{}: {value}`", choice.strip_prefix("target.")?), used(has_verdict)))
    });
    checks.chain(options).collect()
}

pub(super) fn add(sums: &mut Parts, more: &Parts) {
    for (name, runs) in more {
        let sum = sums.entry(name.clone()).or_default();
        (sum.used, sum.decided) = (sum.used + runs.used, sum.decided + runs.decided);
    }
}

/// Forgets the commands from before a resumption that the templates no longer have.
pub(super) fn drop_deleted(sums: &mut Parts, listed: &BTreeSet<String>) {
    sums.retain(|name, _| !name.starts_with(COMMAND) || listed.is_empty() || listed.contains(name));
}
