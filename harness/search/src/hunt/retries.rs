//! Repeats the runs that have kept earlier hunts from passing. A finding or a notice is open from when it was last seen until its run
//! has been repeated to a verdict, and a hunt does not pass while one is.

use squall_checkers::Valid;
use squall_checkers::run::Assertions;
use squall_facts::Reason;
use squall_reports::hunt::{Finding, HuntReport, Notice, NoticeKind};
use squall_reports::{RunOutcome, RunResult};

use super::HuntOptions;
use super::attempt::Attempt;
use super::cause::cause;
use super::causes::symptom_of;
use super::guide::Guide;
use super::known::Known;
use super::mishaps::{SIMULATION, STALL};
use super::recipe::Recipe;
use super::record::Record;
use super::verdict::{failed_starts, may_be_finding};

/// The names of what has no signature. They have the form of one, so that the user can close them in the file of known findings.
const UNCLEAR: &str = "retry/unclear-failure";
const FAILED_START: &str = "retry/failed-start";

fn names(notices: &[Notice], is_unclear: bool) -> impl Iterator<Item = String> {
    let of_error = |it: &Notice| {
        format!("retry/{}", Vec::from_iter(cause(&it.in_short()).split(' ').take(12)).join("-"))
    };
    let doubted = notices.iter().filter(|it| it.kind != NoticeKind::Warning);
    doubted
        .map(move |it| it.signature.clone().unwrap_or_else(|| of_error(it)))
        .chain(is_unclear.then(|| UNCLEAR.to_owned()))
}

/// What a hunt leaves open for the next one.
pub(super) fn left_open(report: &HuntReport) -> impl Iterator<Item = String> {
    let seen = report.findings.iter().filter(|it| it.runs > 0).map(|it| it.signature.clone());
    let doubted = names(&report.notices, report.problems.iter().any(may_be_finding));
    let start = (failed_starts(report) > 0).then(|| FAILED_START.to_owned());
    seen.chain(doubted).chain(start).chain(report.evidence.unretried.iter().cloned())
}

/// The recipes of all shards, and those of this one. The open ones come first.
pub(super) fn due(record: &Record, options: &HuntOptions) -> (Vec<Recipe>, Vec<Recipe>) {
    let Record { report, state, .. } = record;
    let older = report.findings.iter().filter(|it| it.runs == 0 && !options.resume).map(|it| &it.signature);
    let mut all = Vec::new();
    for recipe in report.evidence.unretried.iter().chain(older).filter_map(|name| state.examples.get(name)) {
        if !all.contains(recipe) {
            all.push(recipe.clone());
        }
    }
    // Each shard may continue from its own store, so it cannot leave an open one to another. Workers can, because they keep account together.
    let is_open =
        |recipe| report.evidence.unretried.iter().any(|name| state.examples.get(name) == Some(recipe));
    let is_own = |place, recipe| {
        options.shard.is_none_or(|it| it.has(place)) || options.share.is_none() && is_open(recipe)
    };
    let own =
        all.iter().enumerate().filter(|(place, it)| is_own(*place, it)).map(|(_, it)| it.clone()).collect();
    (all, own)
}

/// Turns the notices of a resumed hunt into warnings, because they may have been fixed since. Their retries will tell.
pub(super) fn reopen_notices(report: &mut HuntReport) {
    let start = (failed_starts(report) > 0).then(|| FAILED_START.to_owned());
    for name in names(&report.notices, false).chain(start) {
        report.evidence.retried.remove(&name);
        report.evidence.unretried.insert(name);
    }
    report.notices.iter_mut().for_each(|notice| notice.kind = NoticeKind::Warning);
}

/// Closes what the user has accepted.
pub(super) fn close_known(report: &mut HuntReport, known: &Known) {
    report.evidence.unretried.retain(|name| !known.has(name));
}

/// Keeps only that open which the `own` recipes can settle. Returns a warning for each that this hunt has no way to retry.
pub(super) fn narrow(record: &mut Record, own: &[Recipe], guide: &Guide<'_>) -> Vec<String> {
    let (Record { report, state, .. }, mut warnings) = (record, Vec::new());
    report.evidence.unretried.retain(|name| {
        let why = match state.examples.get(name).map(|recipe| (recipe, guide.retry(recipe.clone()))) {
            Some((recipe, Some(pick))) => match recipe.lack(&pick.plan) {
                Some(what) => format!("its run no longer has {what}"),
                None => return own.contains(recipe),
            },
            Some(_) => "its run does not fit this description and these flags".to_owned(),
            None => "it has no example".to_owned(),
        };
        warnings.push(format!("an earlier hunt saw {name}, which cannot be retried, because {why}"));
        false
    });
    warnings
}

/// Whether a run has got far enough to show this finding, or else a notice. One that is too short to pass may be long enough to fail.
fn could_show(run: &RunResult, finding: Option<&Finding>) -> bool {
    let mut checks =
        finding.map(|it| &*it.check).into_iter().chain([SIMULATION]).filter_map(|name| run.checks.get(name));
    let is_checked = checks.all(|it| it.valid != Valid::Unknown);
    run.outcome == RunOutcome::Pass
        || run.outcome != RunOutcome::Error && is_checked && run.liveness.recovered != Some(false)
}

/// A warning for each open finding whose retry has ended without the property that was violated.
pub(super) fn without_property(
    record: &Record,
    Attempt { pick, run, observed, .. }: &Attempt,
) -> Vec<String> {
    let Some(properties) = observed.properties.as_ref().filter(|_| !pick.is_fresh()) else {
        return Vec::new();
    };
    let lacks = |it: &&Finding| {
        record.report.evidence.unretried.contains(&it.signature)
            && record.state.examples.get(&it.signature).is_some_and(|example| example.id == pick.recipe.id)
            && ["properties", Assertions::NAME].contains(&&*it.check)
            && !properties.contains(&it.kind)
            && could_show(run, Some(it))
    };
    let warning = |it: &Finding| {
        format!(
            "an earlier hunt saw {}, but its run no longer evaluates `{}`; that is no fix",
            it.signature, it.kind
        )
    };
    record.report.findings.iter().filter(lacks).map(warning).collect()
}

fn is_stall(signature: &str) -> bool {
    signature.split_once('/').is_some_and(|(_, rest)| rest.starts_with(STALL))
}

/// Keeps the recipe of a run with a doubt, and closes what the run has shown or could have shown. Returns whether that covers all
/// that it was to retry.
pub(super) fn settle(record: &mut Record, Attempt { pick, run, naming, observed, .. }: &Attempt) -> bool {
    let Record { report, state, .. } = record;
    let doubted = Vec::from_iter(names(
        &observed.mishaps.notices,
        observed.reasons.iter().any(Reason::may_be_violation),
    ));
    // A few failures in a row leave the recovery undecided without a notice.
    let may_still_stall = run.liveness.recovered.is_none() && !doubted.iter().any(|it| is_stall(it));
    let due = state.examples.iter().filter(|(_, it)| !pick.is_fresh() && it.id == pick.recipe.id);
    let (settled, open): (Vec<_>, Vec<_>) = due.map(|(name, _)| name).partition(|name| {
        doubted.contains(name)
            || observed.symptoms.iter().any(|it| symptom_of(&it.signature) == symptom_of(name))
            || !(may_still_stall && is_stall(name))
                && could_show(run, report.findings.iter().find(|it| it.signature == **name))
    });
    let is_complete = open.is_empty();
    let is_faithful = pick.recipe.lack(&pick.plan).is_none();
    for name in settled
        .into_iter()
        .filter(|_| is_faithful)
        .chain(&doubted)
        .chain(naming.iter().map(|it| &it.signature))
    {
        let was_open = report.evidence.unretried.remove(name);
        if let Some(example) = state.examples.get(name).filter(|_| was_open || !pick.is_fresh()) {
            report.evidence.retried.insert(name.clone(), example.id);
        }
    }
    let start = (observed.mishaps.has_started == Some(false)).then(|| FAILED_START.to_owned());
    state.examples.extend(doubted.into_iter().chain(start).map(|name| (name, pick.recipe.clone())));
    is_complete
}
