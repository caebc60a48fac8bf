//! Can this test fail? Before a hunt passes, it repeats runs that have passed with a harm in place of their faults.
//!
//! These runs are never findings, and leave no files. `plan` makes them, and `reaction` reads them.

mod plan;
mod reaction;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_cluster::Capability;
use squall_engine::described::{COMMANDS, HEALTH, tries_crash_states};
use squall_engine::losses::MayLose;
use squall_reports::RunResult;
use squall_reports::hunt::{Finding, Harm, HarmResult, HuntReport, Reaction, TriedTest};

use super::attempt::{SCRATCH, Shared};
use super::pool::Pool;
use super::verdict::blind::set_test;
use crate::experiment::{Ended, Place, Runner};
use reaction::OwnChecks;

/// The number of passed runs with different checks that are remembered for a target.
const SAMPLES_MAX: usize = 8;
/// How often a harm is tried before a test is said to notice nothing.
const ROUNDS: usize = 4;
/// The time that the harms get in any case while nothing is noticed, because the verdict depends on them.
const TIME_TO_DECIDE: Duration = Duration::from_secs(20);
/// A slow system gets the time of this many of its runs instead.
const RUNS_TO_DECIDE: u32 = 4;

/// Runs that have passed, each with a check that those before it lack.
#[derive(Debug, Default)]
pub(super) struct Samples {
    /// By the name of their target.
    plans: BTreeMap<String, Vec<RunPlan>>,
    checks: BTreeSet<String>,
    /// The real time of the quickest run that has passed.
    quickest: Option<Duration>,
}

impl Samples {
    pub fn targets(&self) -> BTreeSet<String> {
        self.plans.keys().cloned().collect()
    }

    /// Whether a test of the user's has passed, and none of its checks has a finding, so that only harms can show that it may fail.
    pub fn has_unproven_test(&self, registry: &Registry, report: &HuntReport) -> anyhow::Result<bool> {
        let mut has_own_test = false;
        for plan in self.plans.values().flatten().filter(|plan| plan.workload.name != HEALTH) {
            let checks = OwnChecks::of(registry, plan)?;
            if report.findings.iter().any(|finding| finding.runs > 0 && checks.has(&finding.check)) {
                return Ok(false);
            }
            let target = registry.make_target(&plan.target.name, &plan.target.options)?;
            has_own_test |= target.described().is_some() && !tries_crash_states(&*target);
        }
        Ok(has_own_test)
    }

    pub fn add(&mut self, plan: &RunPlan, run: &RunResult, took: Duration) {
        self.quickest = Some(self.quickest.map_or(took, |quickest| quickest.min(took)));
        let known = self.checks.len();
        // The workload `mix` prefixes a check with the name of its part.
        let names = run.checks.keys().filter_map(|name| name.rsplit('.').next());
        self.checks.extend(names.map(|name| format!("{} {name}", run.target)));
        let plans = self.plans.entry(run.target.clone()).or_default();
        if self.checks.len() > known && plans.len() < SAMPLES_MAX {
            plans.push(plan.clone());
        }
    }
}

/// The time that the harms may take.
#[derive(Clone, Copy, Debug)]
pub(super) struct Allowance {
    /// For a test of the user's.
    pub own: Duration,
    /// For a built-in target, where they only inform.
    pub built_in: Duration,
    /// The runs at the same time.
    pub slots: usize,
}

/// Harms each system, and replaces what the report says about that.
pub(super) async fn try_harms(
    shared: &Shared<'_>,
    samples: &Samples,
    allowance: Allowance,
    report: &mut HuntReport,
) -> anyhow::Result<()> {
    if samples.plans.is_empty() {
        return Ok(());
    }
    let probes = shared.provider.probe().await;
    let has_disks = probes.iter().any(|probe| probe.capability == Capability::Disk && probe.available);
    let (targets, quickest) = (samples.plans.len() as u32, samples.quickest.unwrap_or_default());
    for (name, plans) in &samples.plans {
        let Some(target) = plans.first().map(|plan| &plan.target) else { continue };
        let target = shared.registry.make_target(&target.name, &target.options)?;
        // Crash states try their `verify` by themselves.
        if tries_crash_states(&*target) {
            continue;
        }
        let tested = plans.iter().filter(|plan| plan.workload.name != HEALTH);
        let plans = tested.map(|plan| Ok((plan, OwnChecks::of(shared.registry, plan)?)));
        let (plans, is_own): (Vec<_>, _) =
            (plans.collect::<anyhow::Result<_>>()?, target.described().is_some());
        if plans.is_empty() {
            let harms = Harm::ALL.map(|harm| HarmResult::not_tried(harm, "there is no test code")).into();
            set_test(report, name, TriedTest { harms, ..TriedTest::default() });
            continue;
        }
        let trials = Trials {
            shared,
            has_disks,
            begun: Instant::now(),
            time: if is_own { allowance.own } else { allowance.built_in } / targets,
            time_to_decide: TIME_TO_DECIDE.max(quickest * RUNS_TO_DECIDE),
            // A run with a harm is shorter than those of the search.
            shortest: quickest / 2,
            has_own_checks: is_own,
            slots: allowance.slots,
            plans,
        };
        let mut harms = trials.run().await?;
        // A short resumption must not undo what an earlier execution has shown.
        let earlier = report.evidence.tests.get(name).map_or(&[][..], |test| &test.harms);
        for result in harms.iter_mut().filter(|result| result.out_of_time) {
            earlier
                .iter()
                .find(|old| old.harm == result.harm)
                .into_iter()
                .for_each(|old| result.add(old.clone()));
        }
        report.harm_seconds += (trials.begun.elapsed().as_secs_f64() * 100.0).round() / 100.0;
        if shared.stop.is_stopped() {
            break;
        }
        let is_of_target = |finding: &&Finding| finding.signature.starts_with(&format!("{name}/"));
        let mut seen = report.findings.iter().filter(|finding| finding.runs > 0).filter(is_of_target);
        let has_failed =
            seen.any(|finding| trials.plans.iter().any(|(_, checks)| checks.has(&finding.check)));
        set_test(report, name, TriedTest { harms, is_own, has_failed });
    }
    Ok(())
}

struct Trials<'a> {
    shared: &'a Shared<'a>,
    plans: Vec<(&'a RunPlan, OwnChecks)>,
    has_disks: bool,
    has_own_checks: bool,
    begun: Instant,
    time: Duration,
    /// The time while nothing is noticed.
    time_to_decide: Duration,
    /// No run begins with less time left than this.
    shortest: Duration,
    slots: usize,
}

impl Trials<'_> {
    async fn run(&self) -> anyhow::Result<Vec<HarmResult>> {
        let mut results = Harm::ALL.map(out_of_time);
        let mut due = (0..self.plans.len() + ROUNDS - 1)
            .flat_map(|round| (0..results.len()).map(move |place| (round, place)))
            .collect::<Vec<_>>()
            .into_iter()
            .peekable();
        let (mut running, mut current) = (Pool::new(), 0);
        loop {
            // What a round needs depends on the results of the one before it.
            while running.len() < self.slots
                && let Some((round, place)) =
                    due.next_if(|(round, _)| *round == current || running.len() == 0)
            {
                current = round;
                if !self.is_needed(round, &results[place], &results) {
                    continue;
                }
                let (harm, left) = (results[place].harm, self.time_left(&results));
                let (sample, checks) = &self.plans[round % self.plans.len()];
                match self.obstacle(harm, sample) {
                    Some(why) => results[place].add(HarmResult::not_tried(harm, why)),
                    None if left <= self.shortest || self.shared.stop.is_stopped() => {}
                    None => {
                        // Each sample gets the first attempt, and the further attempts go round.
                        let attempt = (round + 1).saturating_sub(self.plans.len());
                        running.add(
                            async move { (place, self.once(harm, sample, attempt, checks, left).await) },
                        );
                    }
                }
            }
            match running.next().await {
                Some((place, result)) => results[place].add(result?),
                None => return Ok(results.into()),
            }
        }
    }

    fn is_undecided(&self, results: &[HarmResult]) -> bool {
        self.has_own_checks && HarmResult::telling(results).all(|it| it.result != Reaction::Noticed)
    }

    fn time_left(&self, results: &[HarmResult]) -> Duration {
        let time = if self.is_undecided(results) { self.time.max(self.time_to_decide) } else { self.time };
        time.saturating_sub(self.begun.elapsed())
    }

    /// Whether another run can change what is known about a harm.
    fn is_needed(&self, round: usize, so_far: &HarmResult, results: &[HarmResult]) -> bool {
        match so_far.harm {
            _ if so_far.result == Reaction::Noticed => false,
            Harm::Outage => round == 0,
            _ if round < self.plans.len() => true,
            // Final commands get their wrong answers only in the second attempt, and a client only then wrong values alone.
            Harm::WrongAnswer if round == self.plans.len() => {
                so_far.result != Reaction::NotTried || self.is_undecided(results)
            }
            _ => self.is_undecided(results),
        }
    }

    /// Why a harm is impossible.
    fn obstacle(&self, harm: Harm, plan: &RunPlan) -> Option<&'static str> {
        match harm {
            Harm::LostData if !self.has_disks => Some("the provider has no disk faults here"),
            Harm::WrongAnswer if !self.shared.provider.runs_in_simulator() => {
                Some("only the simulation can change replies")
            }
            Harm::RepeatedRequest if plan.workload.name == COMMANDS => {
                Some("squall does not know the requests of test commands")
            }
            _ => None,
        }
    }

    async fn once(
        &self,
        harm: Harm,
        sample: &RunPlan,
        attempt: usize,
        checks: &OwnChecks,
        limit: Duration,
    ) -> anyhow::Result<HarmResult> {
        let Shared { registry, provider, dir, stop, .. } = self.shared;
        let target = registry.make_target(&sample.target.name, &sample.target.options)?;
        let age = MayLose::of(&*target).filter(|may| may.by_kill).and_then(|may| may.within);
        let plan = plan::harmed(sample, harm, attempt, self.has_disks, age);
        let keeps_syntax = plan::lies(sample, attempt).only_values;
        let folder = dir.join(SCRATCH).join(&plan.name);
        let (runner, checks) = (Runner::new(registry, provider.clone(), stop), checks.clone());
        let look = move |dir: &std::path::Path, run: &RunResult, _| {
            reaction::of(harm, keeps_syntax, dir, run, &checks)
        };
        let Ended { seen: result, has_hung, .. } =
            runner.try_out(&plan, Place::Folder(folder), limit, look)?.await?;
        Ok(if has_hung && result.result != Reaction::Noticed { out_of_time(harm) } else { result })
    }
}

fn out_of_time(harm: Harm) -> HarmResult {
    HarmResult {
        out_of_time: true,
        ..HarmResult::not_tried(harm, "the time for the harms was too short (a tenth of `--time-limit`)")
    }
}
