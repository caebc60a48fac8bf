//! What a replay does after it has repeated a simulated failure: it measures the failure, or searches for it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_campaign::run::simulation::keep_nearby;
use squall_cluster::shell_word;
use squall_facts::Warning;
use squall_reports::RunOutcome;
use squall_reports::text::{counted, shorten};
use squall_simulated::Summary;

use super::branches::Brancher;
use super::compare::Comparison;
use super::fix::{self, Conclusion, Search};
use super::suspects::Suspects;
use super::{RUNS, Replay, stronger, study};
use crate::run::stored::{findings, history};

/// The time for nearby runs, unless the user gives one.
const TIME: Duration = Duration::from_secs(300);
/// The same if they cannot show that the failure is gone, but only that it is not.
const TIME_WITHOUT_RATE: Duration = Duration::from_secs(8);

/// A client may hold both the code under test and its checks.
const SAME_FAULTS: &str = "if the system need not survive such a run, add --same-faults";

impl Replay<'_> {
    /// Says whether the stored failure is still there, searching nearby if the replay did not show it.
    pub(super) async fn conclude(&mut self) -> anyhow::Result<()> {
        let (conclusion, explanation) = if self.summary.again > 0 && self.judges_an_old_promise()? {
            let model = &self.stored.plan.consistency;
            let text = format!(
                "cannot tell: the replay violates `{model}`, but the description's `promises` have changed; run the campaign again"
            );
            (Conclusion::CannotTell, text)
        } else if self.summary.again > 0 {
            (Conclusion::StillFails, self.measure().await?)
        } else if self.summary.runs.iter().any(|run| run.outcome == RunOutcome::Error) {
            (Conclusion::CannotTell, "cannot tell: the replay ended with an error".to_owned())
        } else if let Some(run) = self.summary.runs.iter().find(|run| run.target != self.stored.result.target)
        {
            let (now, before) = (&run.target, &self.stored.result.target);
            (
                Conclusion::CannotTell,
                format!("cannot tell: the description is now of `{now}`, but the run tested `{before}`"),
            )
        } else if self.options.inspects() && self.options.nearby.is_none() {
            let text = "cannot tell: this one run lacks the anomaly; replay without --trace, --env or a stop to search nearby";
            (Conclusion::CannotTell, text.to_owned())
        } else {
            self.search().await?
        };
        (self.summary.conclusion, self.summary.explanation) = (Some(conclusion), Some(explanation));
        Ok(())
    }

    /// Whether the replay has only failed the stored model, which the description no longer promises.
    fn judges_an_old_promise(&self) -> anyhow::Result<bool> {
        if !self.comparison.as_ref().is_some_and(|it| it.has_other_promises) {
            return Ok(false);
        }
        let (plan, runs) = (&self.stored.plan, &self.summary.runs);
        let spec = plan.spec(self.registry, PathBuf::new())?;
        let checks = spec.workload.checks(&plan.consistency)?;
        let is_of_model = |(check, _): (String, String)| checks.iter().any(|it| it.name() == check);
        Ok(spec.workload.consistency(spec.target.promises()) != plan.consistency
            && runs.iter().flat_map(findings).all(is_of_model))
    }

    /// Measures the rate of a failure that has repeated, if the user asked for it. Returns the explanation.
    async fn measure(&mut self) -> anyhow::Result<String> {
        // Rates belong to the run that the present programs make.
        let unchanged = self
            .comparison
            .as_ref()
            .is_some_and(|it| it.same && !it.has_changes() && it.other_machine.is_none());
        // Only the plan of the replay has the listings that its nearby runs need.
        let run =
            if unchanged && !self.lists_as_stored { self.stored.dir.clone() } else { self.runs.latest() };
        let command = command(if unchanged { &self.stored.dir } else { &run });
        if self.options.nearby.is_none() {
            return Ok(match &self.summary.before {
                Some(_) => "still fails".to_owned(),
                None => format!(
                    "still fails\nto be able to verify a fix, measure the failure before you change the program:\n  \
                     {command} --nearby {RUNS}"
                ),
            });
        }
        self.observer.replay_note("measuring how often nearby runs fail");
        let budget = self.options.budget(TIME, self.runs.pace);
        let Some(nearby) = study(self.registry, &run, &self.runs.dir, &budget, self.stop).await? else {
            return Ok("still fails".to_owned());
        };
        // The store's `latest` now names the replay.
        if unchanged {
            keep_nearby(
                &if self.lists_as_stored { self.stored.dir.clone() } else { self.runs.latest() },
                &nearby,
            )?;
        }
        let mut lines = vec!["still fails".to_owned()];
        for rate in &nearby.rates {
            let from = match rate.at_nanos {
                0 => "the start".to_owned(),
                at => squall_reports::text::at(at),
            };
            lines.push(format!("{} of {} nearby runs fail that branch from {from}", rate.failed, rate.runs));
        }
        if let Some(found) = &nearby.inevitable {
            lines.push(found.sentence());
            lines.extend(found.during.iter().map(|what| format!("  {}", squall_reports::text::inert(what))));
        }
        lines.push(format!("after a fix, verify it with: {command}"));
        self.summary.before = Some(nearby);
        Ok(lines.join("\n"))
    }

    /// Looks for the failure in nearby runs, after the replay has not shown it.
    async fn search(&mut self) -> anyhow::Result<(Conclusion, String)> {
        let old = self.stored.history()?;
        let agree = match Summary::of(&self.runs.latest()) {
            Some(_) if !self.options.exact => fix::agreement(&old, &history(&self.runs.latest())?),
            _ => 0,
        };
        let mut search = Search::new(self.summary.before.as_ref(), agree);
        let changed = self.comparison.as_ref().is_some_and(Comparison::has_changes);
        let could_show = search.could_show(self.options.nearby.unwrap_or(RUNS));
        let patient = (changed && could_show) || self.options.nearby.is_some();
        let budget = self.options.budget(if patient { TIME } else { TIME_WITHOUT_RATE }, self.runs.pace);
        self.observer.replay_note("one run without the anomaly proves no fix; searching nearby runs");
        let mut brancher =
            Brancher::new(self.registry, &self.stored, &old, &self.runs.dir, &budget, self.stop)?;
        if !self.options.same_faults {
            // The harsher runs let these fire at any call.
            brancher.excuse(super::variants::aimed_kinds(&self.stored.plan));
        }
        if search.branches_late() {
            brancher.check_snapshots(self.summary.runs.last().and_then(|run| run.hash.as_ref())).await?;
        }
        search.run(&mut brancher, budget.runs, self.options.nearby.is_none()).await?;
        let [(failed_before, runs_before), (_, runs)] = search.totals();
        if let Some(plan) = &search.same {
            let (tried, command) = (counted(runs.into(), "nearby run"), self.keep(plan).await?);
            let text = format!("still fails: the same anomaly within {tried}\nto reproduce: {command}");
            return Ok((Conclusion::StillFails, text));
        }
        let mut harsher = stronger::Harsher::default();
        let is_foreign = self.comparison.as_ref().is_some_and(|it| it.other_machine.is_some());
        if search.shows_gone() && !is_foreign && !self.options.same_faults {
            harsher = stronger::search(&mut brancher, &self.stored, budget.time, self.observer).await?;
        }
        let warnings_nearby = std::mem::take(&mut brancher.warnings);
        // No run can be stored any more, and a failure may lack its run without faults.
        if self.runs.is_interrupted() {
            (harsher.same, harsher.other, search.other) = (None, None, None);
        }
        if let Some((how, plan)) = &harsher.same {
            let command = self.keep(plan).await?;
            let text = format!(
                "still fails: no nearby run does, but one with {how} has the same anomaly\n\
                 {SAME_FAULTS}\nto reproduce: {command}"
            );
            return Ok((Conclusion::StillFails, text));
        }
        let (how, plan) = harsher.other.filter(|_| search.other.is_none()).unzip();
        let how = how.map(|how| format!(", with {how}\n{SAME_FAULTS}")).unwrap_or_default();
        search.other = search.other.take().or(plan);
        let other = match &search.other {
            _ if self.summary.runs.iter().any(|run| run.outcome == RunOutcome::Fail) => {
                Some(command(&self.runs.latest()))
            }
            Some(plan) => Some(self.keep(plan).await?),
            None => None,
        };
        let runs = runs - search.undecided();
        let mut evidence =
            format!("0 of {runs} nearby runs {}", if other.is_some() { "have it" } else { "fail" });
        if search.undecided() > 0 {
            evidence += &format!(" ({} more had no verdict)", search.undecided());
        }
        if runs_before > 0 {
            evidence += &format!("; {failed_before} of {runs_before} did before");
        }
        if self.options.same_faults {
            evidence += "; harsher faults were not tried";
        } else if harsher.passed > 0 {
            evidence += &format!("; {} with harsher faults pass too", harsher.passed);
        }
        let hidden = search.doubt.as_ref().filter(|_| search.may_be_hidden());

        if harsher.void > 0 {
            evidence += &format!(" ({} more had no effect)", harsher.void);
        }
        let hidden = hidden
            .map(|why| format!("the runs without a verdict may hide the failure: {}", shorten(why, 300)));
        let hidden = hidden.or(harsher.doubt.map(|why| format!("{}\n{SAME_FAULTS}", shorten(&why, 300))));
        let warnings = self.summary.runs.iter().flat_map(|run| &run.warnings);
        let suspects = Suspects::among(warnings.clone().chain(&warnings_nearby), &self.stored);
        let outlived = suspects.doubt();
        let mut new = warnings.filter(|it| !self.stored.result.warnings.contains(it));
        let untested = new.find_map(|it| Warning::read(it).untested());
        let untested = untested.map(|what| format!("less is tested than before: {what}"));
        let weakened = self.comparison.as_ref().and_then(|it| it.weakened.as_ref()).map(|what| {
            format!("{what} has changed, and may only check less. Verify the fix with the checks that failed")
        });
        let doubt = if self.runs.is_interrupted() {
            Some("the search was interrupted")
        } else if hidden.is_some() {
            hidden.as_deref()
        } else if weakened.is_some() {
            weakened.as_deref()
        } else if is_foreign {
            Some(
                "it was found on another kind of machine. Verify the fix there, or first measure the faulty program here with `--nearby 200`",
            )
        } else if outlived.is_some() {
            outlived.as_deref()
        } else if untested.is_some() {
            untested.as_deref()
        } else if !changed {
            Some("no program is known to have changed, so the failure may only be hidden")
        } else if runs_before == 0 && squall_checkers::run::CrashStates::fits(&old) {
            Some(
                "that is not compared with the faulty program. To verify a fix of crash states, run the description again",
            )
        } else if runs_before == 0 {
            Some(
                "it is not known how often they failed before. Measure that with the faulty program and `--nearby 200`",
            )
        } else {
            let chance = "that may be chance. Allow more runs with `--nearby` and `--time-limit`, also for the faulty program";
            (!search.shows_gone()).then_some(chance)
        };
        Ok(match (other, doubt) {
            (None, None) => {
                let warning = self.comparison.as_ref().and_then(changed_test).unwrap_or_default();
                (Conclusion::Gone, format!("the failure is gone: {evidence}{warning}{}", suspects.lines()))
            }
            (None, Some(doubt)) => (Conclusion::CannotTell, format!("cannot tell: {evidence}, but {doubt}")),
            (Some(command), doubt) => {
                let state = if doubt.is_some() { "may still be there" } else { "is gone" };
                let text = format!(
                    "fails differently: {command} shows another anomaly{how}\nthe stored one {state}: {evidence}"
                );
                (Conclusion::FailsDifferently, text)
            }
        })
    }

    /// Runs a branch that has failed again, because nearby runs keep no report. Returns the command that replays it.
    async fn keep(&mut self, plan: &RunPlan) -> anyhow::Result<String> {
        let result = self.runs.once(plan).await?;
        self.observer.run_finished(&result);
        self.summary.runs.push(result);
        Ok(command(&self.runs.latest()))
    }
}

/// Lines that warn of changed files which the test reads.
fn changed_test(comparison: &Comparison) -> Option<String> {
    let unread = match &comparison.edited_check {
        _ if comparison.is_only_of_test => Some("the changed files".to_owned()),
        file => file.as_ref().map(|file| format!("`{file}`, which has changed too")),
    };
    let unread = unread.map(|what| format!("no program of the system reads {what}"));
    let prepared = comparison.preparation.as_ref();
    let prepared = prepared.map(|key| {
        format!("a check may read files that the change in `{}` affects", squall_reports::text::inert(key))
    });
    let shared =
        comparison.edited_for_both.as_ref().map(|file| format!("the test reads the changed `{file}` too"));
    let warn = |why| format!("\nwarning: {why}; that is no fix if the test now checks less");
    Some(String::from_iter(unread.into_iter().chain(shared).chain(prepared).map(warn)))
        .filter(|it| !it.is_empty())
}

fn command(run: &Path) -> String {
    format!("squall replay {}", shell_word(&run.to_string_lossy()))
}
