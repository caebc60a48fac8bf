//! Turns what a command has printed and written into test cases, each with the cause of its failure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use squall_cluster::Exit;
use squall_facts::first_words;

use super::evidence::weigh;
use super::execute::{Ended, Execution};
use super::hidden::Hidden;
use super::reports::Report;
use super::settings::TestOf;
use super::suite::{self, Case, Cause, CleanUps, Place, Rules, Sign, State};

/// How many failed cases an excerpt quotes, and how many lines of each.
const QUOTED: usize = 3;
const QUOTED_LINES: usize = 16;
/// Providers keep no more of a stream, and the rest may have had a wrong answer.
pub(super) const STREAM_BYTES_MAX: usize = 16 << 20;
pub(super) const CUT: &str = "only the first 16 MiB are kept; let it print less";
const REPORTS_CUT: &str =
    "only the first 16 MiB of all `reports` are read; remove old ones, or let it print less";

/// What an execution has left behind.
#[derive(Debug, Default)]
pub(super) struct Traces {
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
    /// The `reports` that it has written.
    pub reports: Vec<Report>,
    /// The assertions in Rust at which it has panicked.
    pub assertions: BTreeMap<Place, String>,
    /// The lines of squall's reporters.
    pub reported: String,
    /// Whether there are any `reports`, new or old, and whether squall has stopped reading them.
    pub has_reports: bool,
    pub lacks_reports: bool,
    /// Whether an outage has cut an execution short, whose command has not run undisturbed since.
    pub may_have_leftovers: bool,
    /// Whether the workload ran on the node of a server, where its traffic is not seen, and before the system was seen to be over the last fault.
    pub may_hide_outage: bool,
    /// Whether it has ended before any fault.
    pub is_calm: bool,
}

impl Traces {
    pub fn is_cut(&self) -> bool {
        self.stdout.len().max(self.stderr.len()) >= STREAM_BYTES_MAX || self.lacks_reports
    }
}

/// Reads the executions of one run.
pub(super) struct Reader {
    rules: Rules,
    /// Whether the exit code 0 is a pass whatever the output says, as it is for templates.
    trusts_exits: bool,
    /// The fewest cases that each command has skipped when it passed.
    skipped: Mutex<BTreeMap<String, usize>>,
    /// The cases that need several attempts even without faults, each with the gist of such a failure.
    polling: Mutex<BTreeSet<(String, String)>>,
    /// The cases that have got a server's error before the first fault.
    expecting: Mutex<BTreeSet<String>>,
    clean_ups: Mutex<CleanUps>,
}

impl Reader {
    pub fn new(test: &TestOf) -> Self {
        Reader {
            rules: Rules::of(test),
            trusts_exits: test.has_templates(),
            skipped: Mutex::default(),
            polling: Mutex::default(),
            expecting: Mutex::default(),
            clean_ups: Mutex::default(),
        }
    }

    /// Whether the network's evidence can matter, which it cannot if exit codes decide.
    pub fn needs_evidence(&self) -> bool {
        !self.rules.has_exit_codes()
    }

    /// Completes an execution of the command `name`, of which only the exit is known so far.
    pub fn complete(&self, name: &str, execution: &mut Execution, traces: &Traces) {
        let [(mut cases, stdout), (more, stderr)] =
            [suite::read(&traces.stdout, &traces.stderr), suite::read(&traces.stderr, &traces.stdout)];
        cases.extend(more);
        execution.withheld.extend(traces.reports.iter().map(Report::printed));
        if traces.reports.iter().any(Report::has_cases) {
            // The files name the same cases in another way.
            cases = traces.reports.iter().filter(|it| it.has_cases()).flat_map(Report::cases).collect();
        }
        let mut cases = suite::with_reported(&traces.reported, cases);
        execution.whole =
            Vec::from_iter([&*stdout, &*stderr].into_iter().filter(|text| !text.is_empty())).join("\n");
        self.drop_polls(&mut cases, traces.is_calm && execution.ended == Ended::Passed);
        let exit = match execution.ended {
            Ended::Passed => Some(Exit::Code(0)),
            Ended::Failed(exit) => Some(exit),
            Ended::TimedOut | Ended::Skipped => None,
            Ended::Killed => return,
        };
        if self.trusts_exits && execution.ended == Ended::Passed {
            cases.retain(|case| case.state.cause().is_none());
        }
        let is_suite = !cases.is_empty();
        let (is_cut, why_cut) = (traces.is_cut(), if traces.lacks_reports { REPORTS_CUT } else { CUT });
        let has_failure = cases.iter().any(|case| case.state.cause().is_some());
        if execution.ended == Ended::Passed && has_failure {
            // As after `| tee log`, or with a runner that leaves the verdict to its reader.
            (execution.ended, execution.how) = (Ended::Failed(Exit::Code(0)), "exit code 0".to_owned());
        }
        if execution.ended == Ended::Passed {
            let is_only_printed = is_suite && traces.reported.is_empty() && traces.reports.is_empty();
            let weight = if is_only_printed || traces.lacks_reports { Hidden::Cut } else { Hidden::Unseen };
            let rest = is_cut.then(|| (weight, why_cut.to_owned()));
            let worst = super::hidden::worst(&self.rules, execution, &cases);
            // An error that only gets a warning says less than that.
            execution.hidden = worst.clone().filter(|it| it.0.doubt().is_some()).or(rest).or(worst);
            self.notice_skips(name, execution, &cases);
            let state = if execution.ended == Ended::Passed { State::Passed } else { State::Skipped };
            cases.extend((!is_suite).then(|| Case::new(name, state)));
        } else if !has_failure {
            // The names of cases that have passed say nothing about this failure.
            let streams =
                [&stdout, &stderr].into_iter().filter(|_| !is_suite || exit.is_some()).skip(is_suite.into());
            let mut messages: Vec<String> = streams.flat_map(|text| suite::messages(text)).collect();
            messages.extend(exit.is_none().then(|| "the command timed out".to_owned()));
            cases.push(Case::failed(name, messages));
        }
        let mut cases = self.clean_ups.lock().unwrap_or_else(PoisonError::into_inner).separate(cases);
        if let Some(timeline) = &mut execution.timeline {
            let mut expecting = self.expecting.lock().unwrap_or_else(PoisonError::into_inner);
            expecting.extend(
                cases.iter().filter(|it| timeline.has_calm_error(it.span.as_ref())).map(|it| it.name.clone()),
            );
            Arc::make_mut(timeline).place_errors(
                cases.iter().filter(|it| expecting.contains(&it.name)).map(|it| it.span.as_ref()),
            );
        }
        let (mut may_have_leftovers, mut has_late_request) = (traces.may_have_leftovers, false);
        for case in cases.iter_mut().filter(|case| case.state.cause().is_some()) {
            suite::add_assertions(case, &traces.assertions);
            // What a runner prints outside its cases is no assertion of a test.
            let is_outside =
                is_suite && !has_failure && !self.rules.has_exit_codes() && !ends_in_assertion(&stderr);
            case.is_assertion =
                case.is_assertion.or((is_outside && Sign::of(case) == Sign::Assertion).then_some(false));
            let declared = self.rules.cause(&case.messages, exit);
            execution.is_declared_wrong |= declared == Some(Cause::WrongAnswer);
            let cause = declared.or_else(|| match &execution.timeline {
                Some(it) => {
                    let mut seen = it.exposure(case.span.as_ref());
                    seen.ends_broken &= !case.was_replaced && !seen.may_end_in_clean_up;
                    let is_about_status = seen.ends_turned_away && suite::names_gateway_status(case);
                    let sign = if is_about_status { Sign::Outage } else { Sign::of(case) };
                    let cause = weigh(sign, seen, may_have_leftovers);
                    // The test may have given up on prompt answers, or an empty value may have caused an `EOFError`.
                    let is_only_in_words =
                        seen.ends_answered && !(seen.may_hide_status && suite::names_gateway_status(case));
                    let may_be_more = sign == Sign::Error
                        || is_about_status && suite::names_refusal(case)
                        || is_only_in_words;
                    case.is_presumed_outage = cause == Some(Cause::Outage) && may_be_more && seen.has_answer;
                    let is_late = cause == Some(Cause::WrongAnswer) && it.may_see_late_request;
                    has_late_request |= is_late;
                    if is_late { Some(Cause::Unclear) } else { cause }
                }
                // The assertion may be about a server's error.
                None if traces.may_hide_outage && Sign::of(case) == Sign::Assertion => Some(Cause::Unclear),
                None => Some(Sign::of(case).cause()),
            });
            may_have_leftovers |= cause == Some(Cause::Outage) && !traces.is_calm;
            (case.state, case.is_doubted) = (State::Failed(cause.unwrap_or(Cause::Unclear)), cause.is_none());
        }
        if has_late_request {
            execution.how +=
                "; a request that had timed out earlier may have arrived meanwhile, and changed its data";
        }
        // No outage excuses what squall has not read.
        let has_failed = matches!(execution.ended, Ended::Failed(_) | Ended::TimedOut);
        if (has_failure || has_failed) && is_cut && self.rules.may_convict_by_message() {
            cases.push(Case::failed(name, vec![why_cut.to_owned()]));
            execution.how.extend((!has_failure).then(|| format!("; {why_cut}")));
        }
        execution.cases = cases;
        if has_failure {
            execution.output = excerpt(&execution.failures());
            execution.has_failed_cases = true;
        }
    }

    /// Removes the failed attempts of cases that wait for something by being retried, and have passed in the end.
    fn drop_polls(&self, cases: &mut Vec<Case>, is_usual: bool) {
        let passed = cases.iter().filter(|it| it.state == State::Passed && it.span.is_some());
        let passed = BTreeSet::from_iter(passed.map(|it| it.name.clone()));
        let is_attempt = |it: &Case| it.state.cause().is_some() && passed.contains(&it.name);
        let mut polling = self.polling.lock().unwrap_or_else(PoisonError::into_inner);
        polling.extend(
            cases.iter().filter(|it| is_usual && is_attempt(it)).map(|it| (it.name.clone(), it.gist())),
        );
        cases.retain(|it| !is_attempt(it) || !polling.contains(&(it.name.clone(), it.gist())));
    }

    /// Many suites skip their tests if the server cannot be reached, so a pass with more skips proves nothing.
    fn notice_skips(&self, name: &str, execution: &mut Execution, cases: &[Case]) {
        // A runner may name only some of its cases.
        let totals = suite::totals(&execution.whole);
        let named = cases.iter().filter(|case| case.state == State::Skipped).count();
        let count = named.max(totals.as_ref().map_or(0, |it| it.skipped as usize));
        let mut skipped = self.skipped.lock().unwrap_or_else(PoisonError::into_inner);
        let is_all = named == cases.len() && totals.map_or(count > 0, |it| it.evaluated == 0);
        if !self.trusts_exits && (is_all || skipped.get(name).is_some_and(|fewest| count > *fewest)) {
            let how = if is_all {
                "no test case has run".to_owned()
            } else {
                format!("it skipped {count} test cases, more than before")
            };
            (execution.ended, execution.how) = (Ended::Skipped, how);
        } else {
            skipped.insert(name.to_owned(), count);
        }
    }
}

/// Whether a script of Python or Node.js has died of an assertion.
fn ends_in_assertion(text: &str) -> bool {
    let has_trace = text.contains("Traceback (most recent call last)") || text.contains("\nNode.js v");
    has_trace && suite::messages(text).last().is_some_and(|last| last.starts_with("AssertionError"))
}

/// The names and the last messages of failed cases.
pub(super) fn excerpt(failures: &[&Case]) -> String {
    let mut lines = Vec::new();
    for case in failures.iter().take(QUOTED) {
        lines.push(format!("{}:", case.name));
        let said =
            case.messages[case.messages.len().saturating_sub(QUOTED)..].iter().flat_map(|it| it.lines());
        let said: Vec<&str> = said.filter(|line| !line.trim().is_empty()).collect();
        let said = if said.len() > QUOTED_LINES {
            filled(&said)
        } else {
            said.into_iter().map(str::to_owned).collect()
        };
        lines.extend(
            said.iter().take(QUOTED_LINES).map(|line| format!("  {}", first_words(&line.replace('\t', " ")))),
        );
        lines.extend((said.len() > QUOTED_LINES).then(|| format!("  … ({} lines)", said.len())));
    }
    lines.extend((failures.len() > QUOTED).then(|| format!("… ({} failed cases)", failures.len())));
    lines.join("\n")
}

/// Joins short lines, such as those of a list that is printed with a line for each item.
fn filled(lines: &[&str]) -> Vec<String> {
    const WIDTH: usize = 100;
    let mut all: Vec<String> = Vec::new();
    for line in lines.iter().map(|line| line.trim()) {
        match all.last_mut().filter(|last| last.len() + line.len() < WIDTH) {
            Some(last) => last.extend([" ", line]),
            None => all.push(line.to_owned()),
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suite_does_not_pass_by_the_first_part_of_its_output() {
        for (start, expected) in
            [("test a ... ok\ntest result: ok. 1 passed\n", Hidden::Cut), ("", Hidden::Unseen)]
        {
            let traces = Traces {
                stdout: (start.to_owned() + &"x".repeat(STREAM_BYTES_MAX)).into(),
                ..Traces::default()
            };
            let mut execution = Execution::new(Ended::Passed, String::new(), String::new(), None);
            Reader::new(&TestOf::default()).complete("test", &mut execution, &traces);
            assert_eq!(execution.hidden.map(|it| it.0), Some(expected));
        }
    }
}
