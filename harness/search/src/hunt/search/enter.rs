//! What the loop does with a run that has ended.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_engine::Error;
use squall_engine::described::tries_crash_states;
use squall_engine::losses::MayLose;
use squall_facts::Warning;
use squall_reports::RunOutcome;
use squall_reports::hunt::{Doubt, Notice};
use squall_reports::text::gist;

use super::{Found, Search};
use crate::hunt::attempt::Attempt;
use crate::hunt::causes::symptom_of;
use crate::hunt::effects::effective;
use crate::hunt::features::last_failpoints;
use crate::hunt::groups::Example;
use crate::hunt::mishaps::{self, Mishaps};
use crate::hunt::record::{Record, SeedLine};
use crate::hunt::shared::Work;
use crate::hunt::{assertions, ledger, parts, retries};
use crate::run::logs::mix;
use crate::run::signature::has_only_lines;

/// A run counts as wasted if each of its findings has been seen this often.
const SEEN_ENOUGH: u64 = 2;
/// The number of settings whose starts are counted.
const STARTS_MAX: usize = 1000;

impl Search<'_> {
    /// Enters a run into the report and the corpus.
    pub(super) fn enter(&mut self, mut attempt: Attempt) -> Result<(), Error> {
        self.update_clocks();
        let mut line = line(&attempt, (self.record.report.seconds, self.record.report.cpu_seconds));
        if let Some(kept) = &attempt.kept {
            // A run without a hash was ended from outside, as by a disk that was briefly too full.
            if kept.same == Some(false) && attempt.run.hash.is_some() {
                self.observer.hunt_paused();
                self.observer.seed_diverged(line.seed);
            }
            if line.outcome == RunOutcome::Fail && kept.run.outcome != RunOutcome::Fail {
                line.outcome = RunOutcome::Error;
                line.reason =
                    Some(format!("a failure did not come again with the same seed: {}", attempt.run.reason));
                line.signatures.clear();
                self.record.report.evidence.unconfirmed += 1;
                attempt.naming.clear();
                attempt.example_of.iter().for_each(|name| self.shared.groups().release(name));
                self.shared.decisive.set(false);
            }
            if !self.options.keep_going && line.outcome == RunOutcome::Error {
                self.observer.hunt_paused();
                self.observer.run_finished(&kept.run);
            }
        }
        if attempt.kept.is_some() && self.shared.peers.is_some() {
            // A run that makes another worker's example again is a repeat as a whole.
            let cpu =
                attempt.further_cpu + if attempt.pick.is_fresh() { Duration::ZERO } else { attempt.cpu };
            let mut shown = attempt.shown();
            shown.sort_by_key(|(kind, name)| {
                !attempt.example_of.contains(name) && self.shared.groups().is_elsewhere(*kind, name)
            });
            shown.first().into_iter().for_each(|(kind, name)| self.charge(Work::Example(*kind, name), cpu));
        }
        for warning in retries::without_property(&self.record, &attempt) {
            self.observer.hunt_noted(&format!("warning: {warning}"));
            self.record.report.warnings.push(warning);
        }
        if retries::settle(&mut self.record, &attempt)
            && let Some(unretried) = self.own_row().and_then(|row| row.unretried.as_mut())
        {
            unretried.remove(&line.seed);
        }
        self.enter_evidence(&attempt, &line);
        self.enter_mishaps(&attempt, &line);
        for warning in attempt.run.warnings.iter().filter(|it| Warning::read(it).untested().is_some()) {
            if !self.record.report.warnings.contains(warning) {
                self.observer.hunt_noted(&format!("warning: {warning}"));
                self.record.report.warnings.push(warning.clone());
            }
        }
        // A known line in a log may be in every run, and says nothing of the test's checks.
        let have_checks_passed = line.outcome == RunOutcome::Fail
            && has_only_lines(&attempt.run)
            && !attempt.observed.is_otherwise_undecided;
        if line.outcome == RunOutcome::Pass || have_checks_passed {
            self.samples.add(&attempt.pick.plan, &attempt.run, attempt.took);
            self.own_row()
                .into_iter()
                .for_each(|row| row.passed_targets.extend([attempt.run.target.clone()]));
        }
        self.tally.add(line.outcome);
        let may_be_impossible =
            line.choices.contains_key("nodes") && attempt.observed.mishaps.has_started != Some(true);
        self.broke_drawn += u64::from(line.outcome == RunOutcome::Error && may_be_impossible);
        self.recent.add(line.outcome, attempt.took);
        ledger::count(&mut self.record.report, &line, attempt.kept.is_some());
        let (first, repeats_only) = self.enter_findings(&attempt, &line);
        if let Some(why) = attempt.not_kept.take() {
            self.enter_lost_example(&attempt, why);
        }
        self.learn(&attempt, line.outcome, line.outcome != RunOutcome::Pass && repeats_only);
        let (Record { report, state, .. }, Attempt { pick, run, observed, kept, .. }) =
            (&mut self.record, attempt);
        if line.outcome != RunOutcome::Error {
            report.targets.insert(
                format!("{} {}", run.target, run.target_version.trim_start_matches("unknown"))
                    .trim()
                    .to_owned(),
            );
        }
        if pick.is_fresh() {
            state.seeds.insert(pick.recipe.seed);
        }
        assertions::count(report, &observed.assertions);
        let got = report.strategies.entry(pick.strategy.to_owned()).or_default();
        let features = state.corpus.add(observed.features.seen);
        got.features += features;
        got.runs += 1;
        got.failed += u64::from(line.outcome == RunOutcome::Fail);
        got.findings += first;
        ledger::sample(report, state.corpus.features());
        self.record.add(&line)?;
        if kept.is_some() || first > 0 { self.save() } else { Ok(()) }
    }

    /// Says at once what a run has shown that could not be kept, because the report may never be written either.
    fn enter_lost_example(&mut self, attempt: &Attempt, why: String) {
        let seed = attempt.pick.recipe.id;
        for symptom in &attempt.naming {
            self.observer.hunt_noted(&format!(
                "seed {seed} showed {}: {}",
                symptom.signature,
                gist(&symptom.explanation)
            ));
        }
        let reason = format!("the run of seed {seed} could not be kept: {why}");
        self.observer.hunt_noted(&reason);
        if self.shared.decisive.get() || squall_engine::lack_of_room(&self.record.dir).is_some() {
            self.record.report.evidence.latest.ended_early = Some(Doubt { reason, broken: true });
        }
    }

    /// Counts what has gone wrong without being a violation.
    fn enter_mishaps(&mut self, Attempt { pick, run, observed, kept, .. }: &Attempt, line: &SeedLine) {
        let (report, Mishaps { notices, has_started, has_tested_age }) =
            (&mut self.record.report, &observed.mishaps);
        for notice in notices {
            let known = notice.signature.as_ref().is_some_and(|it| self.shared.groups().known.has(it));
            let run = kept.as_ref().map(|_| line.run.clone());
            mishaps::add(report, Notice { first_seed: line.seed, run, known, ..notice.clone() });
        }
        let (RunPlan { target, nodes, .. }, evidence) = (&pick.plan, &mut report.evidence);
        if observed.is_otherwise_undecided && line.outcome == RunOutcome::Fail {
            evidence.otherwise_undecided += 1;
            evidence.otherwise_unclear =
                evidence.otherwise_unclear.take().or(observed.otherwise_unclear.clone());
        }
        // In real time, a busy machine can keep a cluster from starting.
        if let Some(has_started) = has_started.filter(|_| self.shared.provider.is_deterministic()) {
            let settings = format!("{} {} {nodes}", run.target, target.options);
            let settings = format!("{:016x}", mix(0, settings.as_bytes()));
            if evidence.starts.len() < STARTS_MAX || evidence.starts.contains_key(&settings) {
                let (started, failed) = evidence.starts.entry(settings).or_default();
                *if has_started { started } else { failed } += 1;
            }
        }
        let made = self.shared.registry.make_target(&target.name, &target.options);
        if made.is_ok_and(|it| {
            MayLose::of(&*it).is_some_and(|may| may.within.is_some()) && !tries_crash_states(&*it)
        }) {
            *evidence.age_tested.get_or_insert(0) += u64::from(*has_tested_age);
        }
    }

    /// Records what the run has tested.
    fn enter_evidence(&mut self, attempt: &Attempt, line: &SeedLine) {
        let (Record { report, state, .. }, Attempt { pick, run, observed, took, .. }) =
            (&mut self.record, attempt);
        let evidence = &mut report.evidence;
        state.effects.add(&pick.plan, run);
        if attempt.kept.is_some() {
            state.durations.insert(line.run.clone(), *took);
        }
        if attempt.has_hung {
            evidence.hung += 1;
            evidence.hung_seconds += took.as_secs_f64();
        }
        // What happened only in runs without a verdict has not been tested.
        let (is_decided, effective) =
            (matches!(line.outcome, RunOutcome::Pass | RunOutcome::Fail), effective(run));
        for (kind, runs) in &mut evidence.faults {
            *runs += u64::from(is_decided && effective.contains(&**kind));
        }
        self.commands.extend(observed.commands.keys().cloned());
        parts::add(&mut evidence.parts, &observed.commands);
        parts::add(&mut evidence.parts, &parts::checks_and_options(run, &observed.sometimes, &line.choices));
        for (name, was_true) in &observed.sometimes.results {
            *evidence.sometimes.entry(name.clone()).or_default() += u64::from(is_decided && *was_true);
        }
    }

    /// Returns the number of findings that the run is the first to show, and whether all were seen often before.
    fn enter_findings(&mut self, attempt: &Attempt, line: &SeedLine) -> (u64, bool) {
        let faults: BTreeSet<String> = attempt.run.faults.iter().map(|fault| fault.kind.clone()).collect();
        let (mut first, mut repeats_only) = (0, true);
        for symptom in &attempt.naming {
            let place =
                ledger::enter(&mut self.record.report, &self.shared.groups(), symptom, line, Some(&faults));
            let finding = &mut self.record.report.findings[place];
            first += u64::from(finding.runs == 1);
            let is_elsewhere = self.shared.groups().is_elsewhere(Example::New, &symptom.signature);
            repeats_only &= finding.known || finding.runs >= SEEN_ENOUGH || is_elsewhere;
            let Some(kept) = &attempt.kept else { continue };
            if attempt.example_of.contains(&symptom.signature) {
                finding.run = Some(line.run.clone());
                finding.explanation.clone_from(&symptom.explanation);
                finding.repeated = kept.repetitions.len() as u32;
                finding.confirmed = kept
                    .repetitions
                    .iter()
                    .filter(|all| all.iter().any(|it| it == symptom_of(&symptom.signature)))
                    .count() as u32;
                finding.same = kept.same;
                finding.failpoints = last_failpoints(&self.record.dir.join(&line.run));
                self.record.state.examples.insert(symptom.signature.clone(), attempt.pick.recipe.clone());
                if (self.options.keep_going || finding.known) && self.shared.groups().wanted.is_none() {
                    self.observer.hunt_found(finding, &self.record.dir);
                }
            }
            if !finding.known && self.found.is_none() {
                let (folder, signature) = (line.run.clone(), symptom.signature.clone());
                self.found = Some(Found { run: kept.run.clone(), folder, signature, same: kept.same });
                if !self.options.keep_going {
                    self.observer.hunt_paused();
                    self.observer.run_finished(&kept.run);
                }
            }
        }
        (first, repeats_only)
    }
}

fn line(attempt: &Attempt, (seconds, cpu_seconds): (f64, f64)) -> SeedLine {
    let Attempt { pick, run, observed, .. } = attempt;
    SeedLine {
        reasons: attempt.observed.reasons.clone(),
        seed: pick.recipe.id,
        run: pick.folder(),
        like: None,
        outcome: run.outcome,
        hash: run.hash.clone(),
        operations: run.operations.total(),
        reason: (run.outcome != RunOutcome::Pass).then(|| run.reason.clone()),
        signatures: observed.symptoms.iter().map(|symptom| symptom.signature.clone()).collect(),
        choices: pick.recipe.choices.clone(),
        strategy: pick.strategy.to_owned(),
        seconds,
        cpu_seconds,
    }
}
