//! A second opinion: whether the smallest campaign of a simulated finding also fails on the real kernel.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use squall_campaign::campaign::{Campaign, Expect, ProviderChoice, RunPlan};
use squall_campaign::run::{Fitted, fit};
use squall_facts::faults::Trait;
use squall_reports::hunt::{Finding, SecondOpinion};
use squall_reports::text::{gist, seconds, shorten};
use squall_reports::{RunOutcome, RunResult};

use super::attempt::{SCRATCH, Shared};
use super::causes::symptom_of;
use super::effects::planned;
use crate::experiment::{Ended, FailureId, Place, Runner};

/// The number of runs that are asked for.
const RUNS: u32 = 5;

/// Runs the campaign in `file` on `local`, as long as a run that passes would end within `limit`.
pub(super) async fn ask(
    shared: &Shared<'_>,
    finding: &Finding,
    file: &Path,
    limit: Duration,
) -> SecondOpinion {
    let mut opinion = SecondOpinion::default();
    let ended = count(shared, finding, file, limit, &mut opinion).await;
    if opinion.runs == 0 {
        let too_slow = || format!("no run there would end within {}", seconds(limit.as_secs_f64()));
        opinion.why = Some(ended.err().map_or_else(too_slow, |e| shorten(&gist(&format!("{e:#}")), 300)));
    }
    opinion
}

async fn count(
    shared: &Shared<'_>,
    finding: &Finding,
    file: &Path,
    limit: Duration,
    opinion: &mut SecondOpinion,
) -> anyhow::Result<()> {
    let begun = Instant::now();
    let Fitted { provider, plans, .. } = on_local(shared, file).await?;
    let plan = RunPlan { expect: Expect::Valid, ..plans.into_iter().next().context("it has no run")? };
    let mut expected = plan.warm_up + plan.time_limit;
    let mut without_verdict = None;
    let runner = Runner::new(shared.registry, provider, &shared.stop);
    for _ in 0..RUNS {
        if begun.elapsed() + expected >= limit || shared.stop.is_stopped() {
            break;
        }
        let folder = shared.dir.join(SCRATCH).join("second-opinion");

        // A run that hangs waits out its recovery. To cut it short would count only those that pass.
        let left = limit.saturating_sub(begun.elapsed()) + 2 * plan.recovery_limit;
        let signatures =
            [&finding.signature].into_iter().chain(&finding.also).map(|it| symptom_of(it).to_owned());
        let wanted = FailureId::any_of(signatures.collect());
        let look = move |dir: &Path, run: &RunResult, _| wanted.is_in(dir, run);
        let Ended { result: run, seen: has_failed, has_hung, took, .. } =
            runner.try_out(&plan, Place::Folder(folder), left, look)?.await?;
        // A run that was cut short does not show that the failure is absent.
        if !has_failed && (has_hung || shared.stop.is_stopped()) {
            break;
        }
        anyhow::ensure!(run.outcome != RunOutcome::Error, "{}", run.reason);
        // Nor does one that tested too little.
        if !has_failed && run.outcome == RunOutcome::Unknown {
            without_verdict = Some(run.reason);
        } else {
            (opinion.failed, opinion.runs) = (opinion.failed + u32::from(has_failed), opinion.runs + 1);
        }
        expected = took;
    }
    without_verdict.map_or(Ok(()), |reason| anyhow::bail!("its runs there had no verdict: {reason}"))
}

/// Fails if `local` lacks one of the campaign's faults, or this machine cannot run it.
async fn on_local(shared: &Shared<'_>, file: &Path) -> anyhow::Result<Fitted> {
    let text = std::fs::read_to_string(file).with_context(|| format!("{} cannot be read", file.display()))?;
    let mut campaign =
        Campaign::parse("the smallest campaign", &text).map_err(squall_campaign::Refused::from)?;
    campaign.resolve_paths(file);
    for plan in campaign.resolve(shared.registry)? {
        if let Some(fault) = planned(&plan).find(|it| Trait::Interception.is_of(&it.name)) {
            anyhow::bail!("only the simulation has the fault `{}`", fault.name);
        }
    }
    campaign.provider =
        ProviderChoice::default().starting_at(campaign.provider.start_time()).map_err(anyhow::Error::msg)?;
    fit(shared.registry, &mut campaign).await
}
