//! What the choice of later runs takes from one that has ended.

use std::sync::Arc;

use squall_engine::described::OWN;
use squall_facts::Reason;
use squall_reports::RunOutcome;
use squall_reports::hunt::Effort;

use super::Search;
use crate::hunt::attempt::Attempt;
use crate::hunt::coverage::{Struck, add_effort};
use crate::hunt::effects::planned;
use crate::hunt::layout::Layout;
use crate::hunt::shares::FULL_COST;
use crate::hunt::space::{Batch, ROLE, Scenario, WHOLE};
use crate::hunt::steering::settings;

/// The share of the processor time above which failing runs starve the search.
const FAILING_SHARE: f64 = 0.12;
/// Below that share, this part of a run that repeats a finding counts as wasted. It is still checked for everything else, and
/// bugs cluster.
const WASTE_OF_REPEAT: f64 = 0.4;
/// How many more times a wasted run's cost is held against its track, if it has no verdict and if it starves the search.
const PENALTIES: (f64, f64) = (2.0, 12.0);
/// Linux counts processor time in ticks, so a short run can seem free.
const COST_MIN: f64 = 0.05;

impl Search<'_> {
    /// A run `is_wasted` if it has no verdict, or only repeats findings.
    pub(super) fn learn(&mut self, attempt: &Attempt, outcome: RunOutcome, is_wasted: bool) {
        self.learn_about_the_system(attempt, outcome);
        let is_starved = self.enter_effort(attempt, outcome);
        let (Attempt { pick, observed, cpu, .. }, is_timed) = (attempt, self.is_timed());
        let (waste, penalty) = match outcome {
            _ if !is_wasted => (starvation(attempt), 0.0),
            RunOutcome::Fail if is_starved => (1.0, PENALTIES.1),
            RunOutcome::Fail => (WASTE_OF_REPEAT, WASTE_OF_REPEAT),
            _ => (1.0, PENALTIES.0),
        };
        let state = &mut self.record.state;
        if let Some(track) = &pick.track {
            // A brief run uses up as much of `--seeds` as a full one.
            let guess = if track.is_brief || self.options.seeds.is_some() { 1.0 } else { FULL_COST };
            state.shares.charge(
                track,
                if is_timed { cpu.as_secs_f64().max(COST_MIN) } else { guess },
                1.0 + penalty,
            );
        }
        state.steering.add(settings(&pick.plan, &pick.recipe.choices), waste);
        let hit = Vec::from_iter(observed.sites.iter().filter(|it| it.hits > 0).map(|it| it.site.clone()));
        if !hit.is_empty() {
            state.spoilers.add(hit, f64::from(is_wasted));
        }
        state.sites.add(observed.sites.iter().map(|it| (it.site.clone(), it.hits)).collect());
    }

    /// Whether measured times may steer the hunt. One with `--seeds` stays repeatable, and real clusters mostly wait.
    fn is_timed(&self) -> bool {
        self.options.seeds.is_none() && self.shared.provider.is_deterministic()
    }

    fn learn_about_the_system(
        &mut self,
        Attempt { pick, run, observed, cpu, .. }: &Attempt,
        outcome: RunOutcome,
    ) {
        let (layout, is_timed) = (Layout::of(self.guide.space, &pick.plan), self.is_timed());
        let (has_verdict, nothing) =
            (matches!(outcome, RunOutcome::Pass | RunOutcome::Fail), Struck::default());
        if !self.guide.space.tries_crash_states() {
            self.coverage.add(
                &layout,
                &observed.sites,
                if has_verdict { &observed.struck } else { &nothing },
            );
            self.shared.named_sites.replace(Arc::new(self.coverage.named()));
        }
        // A retry may be of another target than its seed has now.
        if !pick.is_fresh() {
            return;
        }
        let behaviour =
            self.record.state.behaviours.entry(self.guide.space.target_of(pick.recipe.seed)).or_default();
        if pick.track.as_ref().is_some_and(|track| track.scenario == Scenario::Requests) {
            behaviour.sweep.add(&layout, observed.struck.survey.as_ref().unwrap_or(&Default::default()));
        }
        if let Some(batch) = Batch::of(&pick.recipe.choices) {
            if outcome != RunOutcome::Pass {
                behaviour.sweep.count(&batch, true);
            }
            observed.struck.survey.iter().for_each(|survey| behaviour.sweep.review(&layout, &batch, survey));
        }
        let is_own = pick.plan.workload.name == OWN;
        if is_own && observed.reasons.iter().any(|it| matches!(it, Reason::TooFewOk { error: None, .. })) {
            match pick.track.as_ref().is_some_and(|track| track.scenario == Scenario::Saturated) {
                true => behaviour.add_saturated_shortage(&run.operations),
                false => behaviour.add_shortage(run.operations.total()),
            }
        }
        if !has_verdict {
            return;
        }
        behaviour.add_calls(&layout, &observed.sites, &observed.waits);
        behaviour.add_start(observed.start);
        if outcome == RunOutcome::Pass && is_own {
            behaviour.add_throughput(observed.throughput);
        }
        if is_timed {
            behaviour.add_cost(cpu.as_secs_f64().max(COST_MIN), run.operations.total(), pick.plan.nodes);
        }
    }

    /// Counts the run's time. Returns whether failing runs have had more than their share.
    fn enter_effort(
        &mut self,
        Attempt { pick, cpu, further_cpu, .. }: &Attempt,
        outcome: RunOutcome,
    ) -> bool {
        let choice = |name: &str, default: &str| {
            pick.recipe.choices.get(name).map_or(default, String::as_str).to_owned()
        };
        let (cpu_seconds, has_failed) = ((*cpu + *further_cpu).as_secs_f64(), outcome == RunOutcome::Fail);
        let effort = Effort {
            role: choice(ROLE, WHOLE),
            scenario: choice(Scenario::CHOICE, "fixed"),
            runs: 1,
            cpu_seconds,
            failing_cpu_seconds: if has_failed { cpu_seconds } else { 0.0 },
        };
        add_effort(&mut self.record.report.tried, effort);
        let report = &self.record.report;
        if !self.is_timed() {
            return report.failed as f64 > FAILING_SHARE * report.runs() as f64;
        }
        report
            .tried
            .scenarios
            .iter()
            .map(|it| it.failing_cpu_seconds - FAILING_SHARE * it.cpu_seconds)
            .sum::<f64>()
            > 0.0
    }
}

/// The share of a run without faults whose operations were never sent, because the clients waited for each other.
fn starvation(Attempt { pick, run, .. }: &Attempt) -> f64 {
    let (offered, started) = (run.operations.offered as f64, run.operations.started as f64);
    let is_paced = pick.track.as_ref().is_none_or(|track| track.scenario != Scenario::Saturated);
    let is_calm = planned(&pick.plan).all(|fault| fault.name == "threads");
    if is_paced && is_calm && started < offered / 2.0 { 1.0 - started / offered } else { 0.0 }
}
