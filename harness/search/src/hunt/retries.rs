//! Repeats the runs that showed the findings of earlier hunts. A hunt does not pass while an open one has not been repeated.

use squall_checkers::Valid;
use squall_reports::RunOutcome;
use squall_reports::hunt::Finding;

use super::HuntOptions;
use super::attempt::Attempt;
use super::guide::Guide;
use super::recipe::Recipe;
use super::record::Record;

/// The recipes of all shards, and those of this one.
pub(super) fn due(record: &Record, options: &HuntOptions) -> (Vec<Recipe>, Vec<Recipe>) {
    let Record { report, state, .. } = record;
    let is_due = |it: &&Finding| {
        it.runs == 0 && (!options.resume || report.evidence.unretried.contains(&it.signature))
    };
    let mut all = Vec::new();
    for recipe in report.findings.iter().filter(is_due).filter_map(|it| state.examples.get(&it.signature)) {
        if !all.contains(recipe) {
            all.push(recipe.clone());
        }
    }
    // A resumed shard has only its own left.
    let is_own = |place| options.resume || options.shard.is_none_or(|shard| shard.has(place));
    let own = all.iter().enumerate().filter(|(place, _)| is_own(*place)).map(|(_, it)| it.clone()).collect();
    (all, own)
}

/// Keeps only those findings open that the `own` recipes can settle. Returns a warning for each that no hunt can retry.
pub(super) fn narrow(record: &mut Record, own: &[Recipe], guide: &Guide<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    record.report.evidence.unretried.retain(|signature| {
        let recipe = record.state.examples.get(signature);
        let why = match recipe {
            Some(recipe) if guide.retry(recipe.clone()).is_some() => return own.contains(recipe),
            Some(_) => "its run does not fit this description and these flags",
            None => "it has no example",
        };
        warnings.push(format!("the earlier finding {signature} cannot be retried, because {why}"));
        false
    });
    warnings
}

/// Closes the findings that this run has shown, or could have shown. Returns whether that covers all that it was to retry.
pub(super) fn settle(record: &mut Record, Attempt { pick, run, naming, .. }: &Attempt) -> bool {
    let Record { report, state, .. } = record;
    report.evidence.unretried.retain(|signature| naming.iter().all(|it| it.signature != *signature));
    let is_retried = |it: &&Finding| {
        !pick.is_fresh()
            && state.examples.get(&it.signature).is_some_and(|recipe| recipe.id == pick.recipe.id)
    };
    let mut is_complete = true;
    for finding in report.findings.iter().filter(is_retried) {
        // A run that is too short to pass may still have been long enough to fail.
        let is_checked = run.checks.get(&finding.check).is_some_and(|it| it.valid != Valid::Unknown);
        match run.outcome {
            RunOutcome::Error => is_complete = false,
            RunOutcome::Unknown if !is_checked => is_complete = false,
            _ => drop(report.evidence.unretried.remove(&finding.signature)),
        }
    }
    is_complete
}
