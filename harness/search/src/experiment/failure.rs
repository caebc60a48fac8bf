//! What makes two failures the same, and the variants of a failing run.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_history::History;
use squall_reports::{RunOutcome, RunResult};

use crate::run::siblings::stuck;
use crate::run::signature::{CASE, Symptom, symptoms};
use crate::run::stored::{Stored, findings};
use crate::run::times::origin;

/// The identity of a failure: the signatures by which a hunt tells its findings apart. So two panics are the same only if
/// they have the same message.
#[derive(Clone, Debug)]
pub(crate) struct FailureId {
    pub signatures: Vec<String>,
    /// Whether a run must have all of them, or any one.
    needs_all: bool,
    /// The name with which the signatures begin, if the description may have another one by now.
    target: Option<String>,
    /// The waits on connections with which a run must also end.
    pub waits: BTreeSet<u64>,
}

impl FailureId {
    pub fn any_of(signatures: Vec<String>) -> FailureId {
        FailureId { signatures, needs_all: false, target: None, waits: BTreeSet::new() }
    }

    /// For a run that never repeats exactly, or one that is to show a known failure: any symptom of a stored run.
    pub fn any_symptom(stored: &Stored) -> FailureId {
        FailureId::any_where(stored, |_| true)
    }

    /// For judging a fix: the same, but with any case of a test command, because one bug fails different ones in nearby runs.
    pub fn any_effect(stored: &Stored) -> FailureId {
        let mut id = FailureId::any_symptom(stored);
        id.signatures.extend(
            shown(&stored.dir, &stored.result).into_iter().filter(|it| !it.is_crash()).map(|it| it.signature),
        );
        id
    }

    /// For a finding of a hunt: the symptom with this signature, in one of the cases that the stored run has.
    pub fn of_finding(stored: &Stored, signature: &str) -> FailureId {
        let own = FailureId::any_where(stored, |it| it.split(CASE).next() == Some(signature));
        if own.signatures.is_empty() { FailureId::any_of(vec![signature.to_owned()]) } else { own }
    }

    fn any_where(stored: &Stored, is_wanted: impl Fn(&str) -> bool) -> FailureId {
        let all = closest(shown(&stored.dir, &stored.result))
            .into_iter()
            .map(|it| it.signature)
            .filter(|it| is_wanted(it))
            .collect();
        FailureId { target: Some(stored.result.target.clone()), ..FailureId::any_of(all) }
    }

    /// For shrinking, which must not slip to another bug: both the first symptom of a stored run, and the first that is no crash.
    pub fn main_symptoms(stored: &Stored) -> FailureId {
        let all = closest(shown(&stored.dir, &stored.result));
        let main = all.iter().find(|it| !it.is_crash()).into_iter().chain(all.first());
        let mut signatures = Vec::from_iter(main.map(|it| it.signature.clone()));
        signatures.dedup();
        FailureId { needs_all: true, ..FailureId::any_of(signatures) }
    }

    /// Whether the run in `dir` shows this failure.
    pub fn is_in(&self, dir: &Path, result: &RunResult) -> bool {
        let target = self.target.as_ref().unwrap_or(&result.target).clone();
        let shown = shown(dir, &RunResult { target, ..result.clone() });
        let found =
            self.signatures.iter().filter(|wanted| shown.iter().any(|it| it.signature == **wanted)).count();
        let has_waits = || self.waits.is_empty() || self.waits.is_subset(&stuck(dir).into_keys().collect());
        found > 0 && (!self.needs_all || found == self.signatures.len()) && has_waits()
    }
}

/// Leaves out the signature that several failures share, as all tracebacks do, if they have cases.
fn closest(mut all: Vec<Symptom>) -> Vec<Symptom> {
    all.retain(|it| !it.is_circumstance());
    let has_cases = |whole: &Symptom| {
        all.iter().filter_map(|it| it.signature.split_once(CASE)).any(|(of, _)| of == whole.signature)
    };
    all.iter().filter(|it| !has_cases(it)).cloned().collect()
}

/// The symptoms of the run in `dir`, whether or not its campaign expects them.
pub(crate) fn shown(dir: &Path, result: &RunResult) -> Vec<Symptom> {
    match findings(result).is_empty() {
        true => Vec::new(),
        false => symptoms(dir, &RunResult { outcome: RunOutcome::Fail, ..result.clone() }),
    }
}

/// A variant that shows the failure.
#[derive(Clone)]
pub(crate) struct Failure {
    pub plan: RunPlan,
    pub result: RunResult,
    pub history: Arc<History>,
}

impl Failure {
    /// `plan`, which is the same as this run until `at` by the history's clock, with other timings from there. The time is cut
    /// to milliseconds, because it may end up in a campaign file.
    pub fn branch(&self, plan: &RunPlan, at: u64, number: u64) -> RunPlan {
        branch(plan, &self.plan, Duration::from_millis((origin(&self.history) + at) / 1_000_000), number)
    }
}

/// The branch of `plan` with this number, from `at` after the start of the simulation. The `failed` run may itself be a branch
/// from that time, whose seed must not come again.
pub(crate) fn branch(plan: &RunPlan, failed: &RunPlan, at: Duration, number: u64) -> RunPlan {
    plan.branched(at, failed.simulation().branches.iter().fold(number, |sum, it| it.seed.wrapping_add(sum)))
}

/// `plan` with only these of its injections.
pub(crate) fn with_only(plan: &RunPlan, injections: impl IntoIterator<Item = u32>) -> RunPlan {
    let (mut plan, mut options) = (plan.clone(), plan.simulation());
    options.only_faults = Some(injections.into_iter().collect());
    plan.set_simulation(&options);
    plan
}

/// The same run as `plan`, whose main phase ends after `length`.
pub(crate) fn ended_at(plan: &RunPlan, length: Duration) -> RunPlan {
    let (mut plan, mut options) = (plan.clone(), plan.simulation());
    let amendment = options.amendment.get_or_insert_default();
    amendment.end = Some(amendment.end.map_or(length, |end| end.min(length)));
    amendment.add.retain(|step| step.at < length);
    plan.set_simulation(&options);
    plan
}
