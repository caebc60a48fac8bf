//! `--merge`: reads hunts and places into one hunt, and repeats its findings on this machine.

use std::path::{Path, PathBuf};

use squall_campaign::internal::Scratch;
use squall_campaign::{Registry, home};
use squall_engine::Stop;
use squall_reports::RunOutcome;
use squall_reports::hunt::Verification;
use squall_reports::text::{counted, gist, shorten};

use super::attempt::{SCRATCH, remove};
use super::causes::symptom_of;
use super::groups::Groups;
use super::known::Known;
use super::record::Record;
use super::shared::gather::Gathered;
use super::sources::Sources;
use super::{HuntOptions, HuntSummary, Tally, conclude, earlier};
use crate::SearchObserver;
use crate::experiment::{Ended, FailureId, Pace, Runner};
use crate::replay::changes_since;
use crate::run::stored::Stored;

/// How often a finding is tried on a provider that is not deterministic.
const TRIES: u32 = 3;

/// Merges the hunts at or below `paths` into a new one in the store of `options`. Nothing is run.
pub fn merge_hunts(
    paths: &[PathBuf],
    options: &HuntOptions,
    observer: &dyn SearchObserver,
) -> anyhow::Result<HuntSummary> {
    Merged::of(paths, options, observer)?.conclude(options, observer)
}

/// A merged hunt whose result has not been reported yet.
#[derive(Debug)]
pub struct Merged(Record);

impl Merged {
    /// Merges hunts and the places of workers. Blocks while it waits for workers.
    pub fn of(
        paths: &[PathBuf],
        options: &HuntOptions,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<Merged> {
        let known = Known::read(options.known.as_deref(), options.update_known)?;
        let Sources { hunts, places } = Sources::to_merge(paths, options.wait.is_some())?;
        let gather = |path: &PathBuf| Gathered::all(path, options.wait.unwrap_or_default(), observer);
        let (mut parts, mut places) =
            (earlier::parts(&hunts)?, places.iter().map(gather).collect::<Result<Vec<_>, _>>()?);
        let workers: usize = places.iter().map(|it| it.records.len()).sum();
        let what = if parts.is_empty() { "worker" } else { "hunt" };
        observer.hunt_noted(&format!("merging {}", counted((parts.len() + workers) as u64, what)));
        let mut record = Record::create(&home::expand(&options.store), None, None)?;
        let scratch = record.dir.join(SCRATCH);
        let fetched = Scratch::create(scratch.clone())?;
        for place in &mut places {
            parts.extend(place.take_with_examples(&scratch)?);
        }
        earlier::merge(&mut record, parts)?;
        drop(fetched);
        places.iter().for_each(|place| place.complete(&mut record.report));
        record.report.warnings.iter().for_each(|warning| observer.hunt_noted(&format!("warning: {warning}")));
        super::retries::close_known(&mut record.report, &known);
        Groups::of(&mut record.report, known);
        record.save()?;
        Ok(Merged(record))
    }

    /// Whether workers of a shared hunt are among its parts.
    pub fn has_workers(&self) -> bool {
        !self.0.report.workers.is_empty()
    }

    /// Runs the example of each new finding again.
    pub async fn verify(
        &mut self,
        registry: &Registry,
        stop: &Stop,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<()> {
        let Record { dir, report, .. } = &mut self.0;
        let scratch = dir.join(SCRATCH);
        let runs = Scratch::create(scratch.clone())?;
        for finding in report.findings.iter_mut().filter(|it| it.is_new() && !stop.is_stopped()) {
            observer.hunt_noted(&format!("verifying {}", finding.signature));
            let verified = match &finding.run {
                Some(run) => {
                    repeat(registry, &dir.join(run), symptom_of(&finding.signature), &scratch, stop).await
                }
                None => Err(anyhow::anyhow!("it has no example")),
            };
            let not_tried = |e: anyhow::Error| Verification::NotTried(shorten(&gist(&format!("{e:#}")), 300));
            finding.verification = Some(verified.unwrap_or_else(not_tried));
        }
        drop(runs);
        Ok(self.0.save()?)
    }

    /// Reports the result.
    pub fn conclude(
        self,
        options: &HuntOptions,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<HuntSummary> {
        let report = &self.0.report;
        let tally = Tally {
            passed: report.passed,
            failed: report.failed,
            unknown: report.unknown,
            broke: report.broke,
        };
        conclude(HuntSummary::of(&self.0, tally, None, report.seconds, true), options, observer)
    }
}

async fn repeat(
    registry: &Registry,
    run: &Path,
    symptom: &str,
    scratch: &Path,
    stop: &Stop,
) -> anyhow::Result<Verification> {
    let stored = Stored::read(run)?;
    let (runner, again) = (Runner::of(registry, &stored.plan, stop)?, scratch.join("again"));
    let (wanted, is_deterministic) =
        (FailureId::of_finding(&stored, symptom), runner.provider.is_deterministic());
    for _ in 0..if is_deterministic { 1 } else { TRIES } {
        remove(&again)?;
        let limit = Pace(None).limit(&stored.plan, is_deterministic);
        let Ended { result, .. } = runner.keep(&stored.plan, again.clone(), limit, None).await?;
        if wanted.is_in(&again, &result) {
            let is_same = result.hash.is_some() && result.hash == stored.result.hash;
            return Ok(if is_same { Verification::Identical } else { Verification::FailsToo });
        }
        anyhow::ensure!(result.outcome != RunOutcome::Error && !stop.is_stopped(), "{}", result.reason);
    }
    Ok(Verification::NotRepeated(changes_since(&stored.dir, &again).filter(|_| is_deterministic)))
}
