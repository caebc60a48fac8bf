//! Decides what the end of a command proves, and records that as the result of a property with the command's name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_checkers::run::internal::{UNCLEAR, took};
use squall_engine::described::UNTESTED;
use squall_engine::recorder::Recorder;
use squall_facts::notes::{Property, TemplateCommands};

use super::execute::{Ended, Execution};
use super::failures::{Seen, failed_cases};
use super::plan::Inventory;
use super::settings::TestOf;
use super::suite::{Case, Cause, Rules, Sign, State};
use crate::declared::properties::{FAILURES_MAX, Properties};

/// The most errors that are quoted because they may be no outages.
const PRESUMED_MAX: usize = 3;

/// The kinds of properties. Each needs its own success, so a command that has passed once cannot hide an undecided check.
const DRIVER: &str = Property::DRIVER;
const UNDER_FAULTS: &str = Property::UNDER_FAULTS;
pub(super) const AGAIN: &str = Property::REPEATED;
pub(super) const EVENTUALLY: &str = Property::EVENTUAL;
pub(super) const FINALLY: &str = Property::FINAL;

/// The executions of a command that runs during faults.
#[derive(Debug, Default)]
struct Tally {
    passed: u32,
    violations: u32,
    unclear: u32,
    /// Failures and timeouts that prove nothing, and the last of them.
    tolerated: u32,
    last_tolerated: String,
    /// Whether none has passed since one failed or hung.
    is_failing: bool,
    /// The time that those took which passed.
    time_of_passes: Duration,
    /// Executions that were killed, also by their timeout.
    killed: u32,
    timed_out: u32,
    /// Executions that met a fault or followed one: whether any gave a result, and whether any only failed or hung.
    has_tested: bool,
    has_tried_in_vain: bool,
    /// Whether any of them had traffic during a fault, if that was seen.
    has_met_fault: Option<bool>,
    /// Whether one has failed before any fault.
    has_failed_when_calm: bool,
    failures: Seen,
}

pub(super) struct Judge {
    properties: Properties,
    rules: Rules,
    /// The commands that have a failure with an unclear cause.
    doubted: Mutex<BTreeSet<String>>,
    /// Whether a command that has passed must go on passing until the first fault.
    is_workload: bool,
    tallies: Mutex<BTreeMap<String, Tally>>,
}

impl Judge {
    pub fn new(test: &TestOf, recorder: Recorder) -> Self {
        let is_workload = !test.has_templates();
        Judge {
            properties: Properties::new(recorder),
            rules: Rules::of(test),
            doubted: Mutex::default(),
            is_workload,
            tallies: Mutex::default(),
        }
    }

    fn tallies(&self) -> MutexGuard<'_, BTreeMap<String, Tally>> {
        self.tallies.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records what the templates contain, so that a hunt can tell what none of its runs has drawn.
    pub fn note_inventory(&self, inventory: &Inventory) {
        let names = inventory.commands.iter().map(String::as_str).collect();
        let text = format!("commands in the test templates: {}", inventory.commands.len());
        self.properties.tell(TemplateCommands { names }.note(None, text));
        for (files, why) in [
            (&inventory.without_driver, "only commands in `TEMPLATE/` beside a driver run; move them there"),
            (
                &inventory.without_prefix,
                "only files with a prefix such as `finally_` run; begin a helper's name with `helper_`",
            ),
        ] {
            if !files.is_empty() {
                self.properties.warn(format!("{UNTESTED}`{}`, because {why}", files.join("`, `")));
            }
        }
    }

    pub fn has_passed(&self, name: &str) -> bool {
        self.tallies().get(name).is_some_and(|tally| tally.passed > 0)
    }

    /// Whether a driver has not passed since it last failed or hung.
    pub fn is_failing(&self, name: &str) -> bool {
        self.tallies().get(name).is_some_and(|tally| tally.is_failing)
    }

    pub fn has_hung(&self, name: &str) -> bool {
        self.tallies().get(name).is_some_and(|tally| tally.timed_out > 0)
    }

    pub fn has_failed_when_calm(&self, name: &str) -> bool {
        self.tallies().get(name).is_some_and(|tally| tally.has_failed_when_calm)
    }

    pub fn kills(&self, name: &str) -> u32 {
        self.tallies().get(name).map_or(0, |tally| tally.killed)
    }

    pub fn add_time_of_pass(&self, name: &str, time: Duration) {
        self.tallies().entry(name.to_owned()).or_default().time_of_passes += time;
    }

    /// Counts a driver as failing if it is still running after twice its usual time.
    pub fn suspect_if_overdue(&self, name: &str, time: Duration) {
        if let Some(tally) = self.tallies().get_mut(name) {
            tally.is_failing |= time * tally.passed > 2 * tally.time_of_passes;
        }
    }

    /// Twice the mean time of a command's passes.
    pub fn overdue_after(&self, name: &str) -> Duration {
        self.tallies()
            .get(name)
            .and_then(|it| (2 * it.time_of_passes).checked_div(it.passed))
            .unwrap_or_default()
    }

    /// Leaves the run without a verdict, and a hunt too: a stall looks the same as a stock or a queue that has run out.
    pub fn doubt_driver(&self, name: &str, how: &str) {
        let why = format!(
            "it worked before, but no longer passes after the faults ({how}); if it only lacks work, let it exit with 0 then"
        );
        self.expect(FINALLY, name, &why);
    }

    pub fn count_kill(&self, name: &str, execution: &Execution) {
        self.tallies().entry(name.to_owned()).or_default().killed +=
            u32::from(matches!(execution.ended, Ended::Killed | Ended::TimedOut));
    }

    /// Whether every driver that was started has ended by itself.
    pub fn none_was_killed(&self) -> bool {
        self.tallies().values().all(|tally| tally.killed == 0)
    }

    /// Makes the run `unknown` unless the property gets a result later.
    pub fn expect(&self, kind: &str, name: &str, why: &str) {
        self.properties.record(kind, name, None, why, &[]);
    }

    /// Expects a driver to pass.
    pub fn expect_driver(&self, name: &str) {
        self.expect(DRIVER, name, "it did not run to its end");
    }

    /// Records that a property which stands for a group of commands holds.
    pub fn satisfy(&self, kind: &str, name: &str) {
        self.properties.record(kind, name, Some(true), "", &[]);
    }

    /// Makes the run `unknown` if a failure may have been a wrong answer.
    pub fn doubt_if_unclear(&self, name: &str, execution: &Execution) {
        let mut doubted = self.doubted.lock().unwrap_or_else(PoisonError::into_inner);
        if execution.cause() == Some(Cause::Unclear) && doubted.insert(name.to_owned()) {
            self.expect(UNCLEAR, name, &execution.summary());
        }
    }

    /// Judges an execution of a driver. `is_calm` says that no fault had begun when it ended.
    pub fn driver(&self, name: &str, execution: &Execution, is_calm: bool) {
        self.count_kill(name, execution);
        let mut tallies = self.tallies();
        let tally = tallies.entry(name.to_owned()).or_default();
        tally.timed_out += u32::from(execution.ended == Ended::TimedOut);

        tally.has_failed_when_calm |= is_calm && matches!(execution.ended, Ended::Failed(_));
        if !is_calm {
            // What a command had passed when it timed out may precede the faults.
            let follows_fault = |case: &Case| {
                let seen = execution.timeline.as_ref().map(|it| it.exposure(case.span.as_ref()));
                seen.is_some_and(|it| it.follows_break && it.has_answer)
            };
            let counts = |case| matches!(execution.ended, Ended::Failed(_)) || follows_fault(case);
            let has_passed_case =
                execution.cases.iter().any(|case| case.state == State::Passed && counts(case));
            // A fault that hits the command itself is tested by the next execution.
            let has_tested = has_passed_case || matches!(execution.ended, Ended::Passed | Ended::Killed);
            tally.has_met_fault =
                tally.has_met_fault.max(execution.timeline.as_ref().map(|it| it.has_met_fault));
            tally.has_tested |= has_tested;
            tally.has_tried_in_vain |= !has_tested && tally.passed > 0;
        }
        let has_regressed = self.is_workload && is_calm && tally.passed > 0;
        match execution.ended {
            Ended::Passed => {
                (tally.passed, tally.is_failing) = (tally.passed + 1, false);
                if tally.passed == 1 {
                    self.satisfy(DRIVER, name);
                    self.warn_of_skips(name, execution);
                }
            }
            Ended::Killed => {}
            ended
                if has_regressed && matches!(ended, Ended::Failed(_))
                    || execution.cause() == Some(Cause::WrongAnswer) =>
            {
                tally.violations += 1;
                let when = match (has_regressed, is_calm) {
                    (true, _) => " before any fault, although it had passed",
                    (_, true) => " before any fault",
                    _ => "",
                };
                // A frequent failure must not hide a later one of another kind.
                let new = failed_cases(execution, false).iter().filter(|it| tally.failures.add(it)).count();
                if tally.violations <= FAILURES_MAX || new > 0 {
                    self.violated(DRIVER, name, execution, when);
                }
            }
            _ if execution.cause() == Some(Cause::Unclear) => {
                tally.unclear += 1;
                if tally.passed == 0 && tally.unclear <= FAILURES_MAX {
                    self.expect(DRIVER, name, &execution.summary());
                }
                self.doubt_if_unclear(name, execution);
            }
            Ended::Failed(_) | Ended::Skipped | Ended::TimedOut => {
                (tally.tolerated, tally.is_failing) = (tally.tolerated + 1, true);
                tally.last_tolerated = execution.summary();
                if tally.passed == 0 && tally.tolerated <= FAILURES_MAX {
                    self.expect(DRIVER, name, &tally.last_tolerated);
                }
            }
        }
    }

    /// Judges the deciding execution of a check after the faults. `when` follows the exit code in a violation.
    pub fn check(&self, kind: &str, name: &str, execution: &Execution, when: &str) {
        match execution.ended {
            Ended::Passed => {
                self.satisfy(kind, name);
                self.warn_of_skips(name, execution);
            }
            Ended::Failed(_) if self.is_broken_test(execution) => {
                let why = format!("the workload has never worked either; {}", execution.summary());
                self.expect(kind, name, &execution.how);
                // The system may also have started unusable, so no hunt may pass over this.
                self.expect(UNCLEAR, name, &why);
            }
            Ended::Failed(_) => match self.own_error(execution) {
                Some(error) => {
                    self.expect(kind, name, &execution.how);
                    // The error may be in the code that reports a finding, so no hunt may pass over this.
                    self.expect(UNCLEAR, name, &format!("it seems to have an error of its own: {error}"));
                }
                None => self.violated(kind, name, execution, when),
            },
            Ended::TimedOut if execution.cause() == Some(Cause::WrongAnswer) && kind != EVENTUALLY => {
                self.violated(kind, name, execution, when);
            }
            Ended::TimedOut if kind == AGAIN => {
                self.violated(
                    kind,
                    name,
                    execution,
                    &format!("{when} after recovery, although it had passed"),
                );
            }
            Ended::Skipped | Ended::TimedOut | Ended::Killed => self.expect(kind, name, &execution.summary()),
        }
    }

    /// A `wrong_answer` must match such an error from its class on: a word such as `lost` may also be an undefined name.
    fn own_error(&self, check: &Execution) -> Option<String> {
        super::loading::own_error(check)
            .filter(|error| self.rules.wrong_answers(error).all(|it| it.start > 0))
    }

    /// Whether a check may have failed only because the test cannot use the system at all, as with a wrong password.
    fn is_broken_test(&self, check: &Execution) -> bool {
        let (tallies, cause) = (self.tallies(), check.cause());
        let never_worked = |it: &Tally| {
            it.passed == 0 && (it.has_failed_when_calm || it.tolerated > 0 && cause == Some(Cause::Excused))
        };
        // The only execution of a singleton may have met an outage.
        (self.is_workload || tallies.values().map(|it| it.tolerated).sum::<u32>() > 1)
            && cause != Some(Cause::WrongAnswer)
            && !tallies.is_empty()
            && tallies.values().all(never_worked)
    }

    fn warn_of_skips(&self, name: &str, execution: &Execution) {
        let mut skipped = execution.cases.iter().filter(|case| case.state == State::Skipped);
        if let Some(first) = skipped.next() {
            let more =
                Some(skipped.count()).filter(|&count| count > 0).map(|count| format!(" and {count} more"));
            self.properties.warn(format!(
                "{UNTESTED}`{name}` skips the test case `{}`{}",
                first.name,
                more.unwrap_or_default()
            ));
        }
    }

    fn violated(&self, kind: &str, name: &str, execution: &Execution, when: &str) {
        let mut details = format!("{}{when}", execution.how);
        if let (Some(worst), true) = (execution.failures().first(), execution.has_failed_cases) {
            let what =
                if worst.state.cause() == Some(Cause::WrongAnswer) { "a wrong answer" } else { "a failure" };
            details += &format!(", with {what} in “{}”", worst.name);
        }
        let cases = failed_cases(execution, kind != DRIVER);
        let (output, cases) = (Some(&*execution.output), Some(cases.iter().map(String::as_str).collect()));
        self.properties.record_failure(
            Property { kind, name, details: &details, output, cases, ..Property::default() },
            execution.invoked.as_ref(),
        );
    }

    /// Records how long an `eventually` has taken.
    pub fn note_time(&self, name: &str, time: Duration) {
        let (kind, text, data) = took(name, time);
        self.properties.note(kind, text, data);
    }

    /// Warns of a check that passed only after it had failed for long.
    pub fn warn_if_slow(&self, name: &str, took: Duration, limit: Duration) {
        self.properties.warn_if_slow(name, took, limit);
    }

    /// Makes the run `unknown` if all that ran from the first fault on ended in outages, and so asserted nothing.
    pub fn doubt_if_untested(&self) {
        let tallies = self.tallies();
        if tallies.values().map(|it| it.has_met_fault).max() == Some(Some(false)) {
            self.properties.warn(format!("{UNTESTED}requests during a fault, because the test sent none then; lengthen the faults or the run"));
        }
        let in_vain = tallies.iter().find(|(_, tally)| tally.has_tried_in_vain && tally.tolerated > 0);
        if let Some((name, tally)) = in_vain.filter(|_| !tallies.values().any(|tally| tally.has_tested)) {
            let why = format!(
                "no test case had a result, so lengthen the run, add a `finally`, or lower `timeout` if it hung; \
                 the last execution: {}",
                tally.last_tolerated
            );
            self.expect(UNDER_FAULTS, name, &why);
        }
    }

    /// Keeps a hunt from passing over a workload that failed before any fault and never passed: the system may have started unusable.
    pub fn doubt_if_unusable(&self) {
        let is_unusable =
            |it: &Tally| self.is_workload && it.passed + it.violations == 0 && it.has_failed_when_calm;
        for (name, tally) in
            self.tallies().iter().filter(|(_, tally)| is_unusable(tally) && tally.unclear == 0)
        {
            self.expect(UNCLEAR, name, &tally.last_tolerated);
        }
    }

    /// Names the cases whose failed assertions an experiment has excused.
    pub fn warn_of_fragile(&self, cases: &[String]) {
        if let [first, rest @ ..] = cases {
            let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
            self.properties.warn(format!(
                "{UNTESTED}an assertion of “{first}”{more} around outages, because an outage of the test's own \
                 connections is enough to fail it; if it must hold even then, add its message to `wrong_answer`"
            ));
        }
    }

    /// Quotes the errors that count as outages although they do not look like any.
    pub fn warn_of_presumed(&self, cases: &[Case]) {
        presumed_outages(cases).into_iter().for_each(|it| self.properties.warn(it));
    }

    /// Warns of failures that were no violations. A command that never passed has them in its result instead.
    pub fn warn_of_tolerated(&self) {
        for (name, tally) in
            self.tallies().iter().filter(|(_, tally)| tally.tolerated > 0 && tally.passed > 0)
        {
            let (failed, all) =
                (tally.tolerated, tally.passed + tally.violations + tally.unclear + tally.tolerated);
            self.properties.warn(format!(
                "`{name}` did not pass in {failed} of {all} executions, which is no violation; the last: {}",
                tally.last_tolerated
            ));
            if tally.timed_out > 0 {
                self.properties.warn(format!(
                    "`{name}` hung in {} of them, so one of its calls may lack a timeout",
                    tally.timed_out
                ));
            }
        }
    }
}

/// A warning for each of the first cases, and one that counts the others. Those whose words name an outage come last.
fn presumed_outages(cases: &[Case]) -> Vec<String> {
    let mut cases = Vec::from_iter(cases);
    cases.sort_by_key(|it| Sign::of(it) == Sign::Outage);
    let (quoted, others) = cases.split_at(cases.len().min(PRESUMED_MAX));
    let quote = |case: &&Case| {
        format!(
            "{UNTESTED}whether “{}” failed by an outage. It looks like one, but got answers too; add its \
             message to `outage` or `wrong_answer`: {}",
            case.name,
            case.headline()
        )
    };
    let count = others.first().map(|next| {
        format!(
            "{UNTESTED}whether further kinds of errors are outages ({}, the first in “{}”); they are quoted \
             once `outage` or `wrong_answer` lists the others",
            others.len(),
            next.name
        )
    });
    quoted.iter().map(quote).chain(count).collect()
}

#[cfg(test)]
mod tests {
    use squall_cluster::Exit;
    use squall_engine::recorder::RunClock;
    use squall_history::runlog::read_log_file;

    use super::*;
    use crate::declared::CommandOf;
    use crate::declared::commands::Violations;
    use crate::declared::commands::outcome::{Reader, Traces};

    const ENDS: [Ended; 5] = [
        Ended::Passed,
        Ended::Failed(Exit::Code(1)),
        Ended::Failed(Exit::Code(3)),
        Ended::TimedOut,
        Ended::Killed,
    ];

    /// The twin by definition: whether these ends, of which the first `calm` precede all faults, show a violation.
    fn is_violated(ends: &[Ended], calm: usize, codes: &[i32]) -> bool {
        ends.iter().enumerate().any(|(at, ended)| match ended {
            Ended::Failed(Exit::Code(code)) => {
                codes.contains(code) || at < calm && ends[..at].contains(&Ended::Passed)
            }
            _ => false,
        })
    }

    #[test]
    fn presumed_outages_beyond_the_quoted_ones_are_counted() {
        let cases = ["a", "b", "c", "d", "e"].map(|name| Case::failed(name, vec![format!("no {name}")]));
        assert_eq!(presumed_outages(&cases[..PRESUMED_MAX]).len(), PRESUMED_MAX);
        let warnings = presumed_outages(&cases);
        assert!(
            warnings[2].ends_with("no c") && warnings[3].contains("(2, the first in “d”)"),
            "{warnings:?}"
        );
        let cases = ["connection reset", "timed out", "broken pipe", "no token"];
        let warnings = presumed_outages(&cases.map(|it| Case::failed("a", vec![it.to_owned()])));
        assert!(warnings[0].ends_with("no token"), "{warnings:?}");
    }

    #[test]
    fn every_short_sequence_of_executions_gets_the_results_of_the_definition() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let (recorder, writing) = Recorder::start(RunClock::start(), 1, &log, None).unwrap();
        let mut expected = BTreeMap::new();
        let settings =
            [(None, &[][..]), (Some(Violations::Codes(vec![3])), &[3]), (Some(Violations::Any), &[1, 3])];
        for (violations, codes) in settings {
            let test = TestOf {
                workload: vec![(String::new(), CommandOf::default())],
                violations,
                ..TestOf::default()
            };
            let (judge, reader) = (Judge::new(&test, recorder.clone()), Reader::new(&test));
            for (number, calm) in (0..125).flat_map(|number| (0..=3).map(move |calm| (number, calm))) {
                let ends = [number % 5, number / 5 % 5, number / 25].map(|at| ENDS[at]);
                let name = format!("{ends:?} {calm} {codes:?}");
                for (at, ended) in ends.into_iter().enumerate() {
                    let mut execution = Execution::new(ended, String::new(), String::new(), None);
                    reader.complete(&name, &mut execution, &Traces::default());
                    judge.driver(&name, &execution, at < calm);
                }
                expected.insert(name, (ends.contains(&Ended::Passed), is_violated(&ends, calm, codes)));
            }
        }
        writing.finish().unwrap();
        let mut found: BTreeMap<String, (bool, bool)> =
            expected.keys().map(|name| (name.clone(), (false, false))).collect();
        for note in read_log_file(&log).unwrap().0.notes {
            let (held, violated) = found.get_mut(note.data["name"].as_str().unwrap()).unwrap();
            *held |= note.data["holds"] == true;
            *violated |= note.data["holds"] == false;
        }
        assert_eq!(found, expected);
    }
}
