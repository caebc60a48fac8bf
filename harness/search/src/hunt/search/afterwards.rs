//! What follows the search: harms if it has found nothing, and second opinions on what it has found.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use squall_reports::hunt::Finding;

use super::Search;
use crate::hunt::harms::{Allowance, try_harms};
use crate::hunt::opinion;

/// The harms, and likewise all second opinions together, get this part of the time limit.
const PART: u32 = 10;
/// The longest time for the second opinion on one finding.
const OPINION_LIMIT: Duration = Duration::from_secs(60);

impl Search<'_> {
    /// Warns of what the sweep of requests has not tried yet, or cannot see.
    pub(super) fn warn_of_unswept(&mut self) {
        const UNFINISHED: &str = "the sweep of requests is unfinished";
        let (state, report) = (&self.record.state, &mut self.record.report);
        report.warnings.retain(|it| !it.starts_with(UNFINISHED));
        for requests in state.behaviours.values().flat_map(|it| &it.sweep.undecoded) {
            let warning = format!("the sweep cannot select {requests}");
            if !report.warnings.contains(&warning) {
                self.observer.hunt_noted(&format!("warning: {warning}"));
                report.warnings.push(warning);
            }
        }
        let faults = BTreeSet::from_iter(state.behaviours.values().flat_map(|it| it.sweep.untried()));
        if !faults.is_empty() && report.new_findings().next().is_none() {
            let warning =
                format!("{UNFINISHED} for `{}`; go on with `--resume`", Vec::from_iter(faults).join("`, `"));
            self.observer.hunt_noted(&format!("warning: {warning}"));
            report.warnings.push(warning);
        }
    }

    /// Tries whether the test can fail, if the hunt might pass otherwise.
    pub(super) async fn try_the_test(&mut self) -> anyhow::Result<()> {
        let report = &self.record.report;
        // The merge of shards may list their findings as known, and cannot harm anything itself.
        let is_lone_shard = self.options.shard.is_some() && self.options.share.is_none();
        let has_failed = report.new_findings().next().is_some() && !is_lone_shard
            || report.evidence.latest.ended_early.is_some();
        self.record.report.evidence.owes_harms = self.options.harms
            && has_failed
            && self.samples.has_unproven_test(self.shared.registry, report)?;
        if !self.options.harms {
            // Those from before `--resume` would keep their doubt.
            self.record.report.harms.clear();
            self.record.report.evidence.tests.clear();
            return Ok(());
        } else if has_failed || self.shared.stop.is_stopped() {
            self.awaits_harms = false;
            return Ok(());
        }
        let own = self.options.time_limit / PART;
        let built_in = if self.options.always_harms { own } else { own.min(self.begun.elapsed() / PART) };
        let allowance = Allowance { own, built_in, slots: self.slots() };
        self.share_harms(async |own| {
            try_harms(own.shared, &own.samples, allowance, &mut own.record.report).await
        })
        .await
    }

    /// Tries the smallest campaign of each new finding on the real kernel.
    pub(super) async fn ask_the_real_kernel(&mut self) -> anyhow::Result<()> {
        if !self.options.second_opinion || !self.options.shrink || !self.shared.provider.runs_in_simulator() {
            return Ok(());
        }
        let report = &self.record.report;
        let is_resumed = self.options.resume;
        let lacks_one = |it: &&Finding| it.real_kernel.as_ref().is_none_or(|it| it.runs == 0 && is_resumed);
        let causes = report.new_findings().filter(|it| report.cause_of(it).is_none()).filter(lacks_one);
        let due: Vec<_> = causes.filter_map(|it| Some((it.clone(), it.smallest.clone()?))).collect();
        let begun = Instant::now();
        for (done, (finding, file)) in due.iter().enumerate() {
            if self.shared.stop.is_stopped() {
                break;
            }
            self.observer.hunt_noted(&format!("trying {} on the real kernel", finding.signature));
            let left = (self.options.time_limit / PART).saturating_sub(begun.elapsed());
            let limit = (left / (due.len() - done) as u32).min(OPINION_LIMIT);
            let opinion = opinion::ask(self.shared, finding, &self.record.dir.join(file), limit).await;
            let own = self.record.report.findings.iter_mut().find(|it| it.signature == finding.signature);
            if let Some(own) = own.filter(|_| opinion.runs > 0 || !self.shared.stop.is_stopped()) {
                own.real_kernel = Some(opinion);
            }
            self.save()?;
        }
        Ok(())
    }
}
