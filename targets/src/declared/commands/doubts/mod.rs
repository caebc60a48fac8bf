//! Settles by experiment the failures that a broken connection may explain.
//!
//! A test can fail an assertion only because its library has swallowed an error, or because an earlier case could not clean up.
//! So after the final checks the execution is repeated with the same outages, but without any harm to a node. An assertion
//! that holds each time has shown a wrong answer. What fails alike proves nothing, unless it may have seen a half-done change.

mod lab;
mod step;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_engine::Error;

use super::execute::{Ended, Execution, Executor};
use super::outcome::excerpt;
use super::plan::TestCommand;
use super::suite::{Case, Cause, Sign, State};
use lab::{Finding, Lab};
use step::Step;

/// The most executions that wait for experiments, beyond which they are unclear, and the most failures that are remembered.
const KEPT_MAX: usize = 200;
const EARLIER_MAX: usize = 3;

/// An execution with doubted cases.
pub(super) struct Doubt {
    pub execution: Execution,
    own: Step,
    /// Those that were cut short since the last clean one. Of [`EARLIER_MAX`] or more, these are the first and the last ones.
    earlier: Vec<Step>,
}

impl Doubt {
    pub fn name(&self) -> &str {
        &self.own.command.name
    }

    /// Whether this case, or something that has passed before it, got a server's error. It may have ignored that, and an
    /// experiment cannot tell, because it refuses the connection instead.
    fn may_have_ignored_status(&self, case: &Case) -> bool {
        let seen = self.own.exposure(case);
        seen.is_turned_away
            || seen.may_hide_status
            || self.own.has_survived_status(Some(case))
            || self.earlier.iter().any(|it| it.has_survived_status(None))
    }

    /// Whether a failure proves nothing if outages alone cause it. An assertion on answers that came after an outage may have
    /// found a change that is not atomic, unless a clean-up was missed.
    fn can_excuse(&self, case: &Case) -> bool {
        let seen = self.own.exposure(case);
        let is_undisturbed = !seen.is_broken && self.own.outages_before(case).next().is_none();
        let is_explained = !is_check(case)
            || seen.ends_broken && !seen.may_end_in_clean_up
            || !seen.has_answer && seen.has_traffic
            || self.own.follows_failed_clean_up(case)
            || is_undisturbed && !self.earlier.is_empty();
        is_explained && !seen.rests_on_json
    }
}

/// Whether a failure may be a check of the test, and not the error of a call.
fn is_check(case: &Case) -> bool {
    Sign::of(case) == Sign::Assertion || Sign::of(case) == Sign::Mixed && case.is_assertion != Some(false)
}

#[derive(Default)]
struct Known {
    waiting: Vec<Doubt>,
    cut_short: Vec<Step>,
    /// The wrong answers so far, one of each kind.
    convicted: Vec<Case>,
    /// The errors of cases that got no answer at all, which is how this suite words an outage.
    unanswered: Vec<Case>,
    /// The cases whose failed assertions count as outages.
    excused: BTreeSet<String>,
    /// The errors that are presumed to be outages, one of each kind.
    presumed: Vec<Case>,
}

pub(super) struct Settled {
    pub doubts: Vec<Doubt>,
    /// The cases whose failed assertions were excused.
    pub excused: Vec<String>,
    /// The errors that count as outages although their cases had answers too, one of each kind.
    pub presumed: Vec<Case>,
}

#[derive(Default)]
pub(super) struct Doubts(Mutex<Known>);

/// Whether two failures have the same cause as far as their text shows. An error may hit whichever case comes next.
fn are_alike(one: &Case, other: &Case) -> bool {
    // One too many and one too few have different causes.
    let direction = |case: &Case| {
        let mut numbers = case
            .messages
            .last()?
            .split(|c: char| !c.is_alphanumeric())
            .filter_map(|it| it.parse::<u32>().ok());
        Some(numbers.next()?.cmp(&numbers.next()?))
    };
    one.gist() == other.gist()
        && (!is_check(one) || one.name == other.name && direction(one) == direction(other))
}

fn is_among(case: &Case, all: &[Case]) -> bool {
    all.iter().any(|other| are_alike(case, other))
}

fn remember(all: &mut Vec<Case>, case: &Case) {
    if all.len() < KEPT_MAX && !is_among(case, all) {
        all.push(case.clone());
    }
}

impl Doubts {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes note of an execution of the workload. Returns whether its judgement must wait.
    pub fn defers(&self, command: &TestCommand, execution: &Execution) -> bool {
        let Some(own) = Step::of(command, execution) else { return false };
        let mut known = self.known();
        for case in &execution.cases {
            match case.state.cause() {
                Some(Cause::WrongAnswer) => remember(&mut known.convicted, case),
                Some(Cause::Outage) if case.is_presumed_outage => remember(&mut known.presumed, case),
                Some(Cause::Outage) if Sign::of(case) == Sign::Error && !own.exposure(case).has_answer => {
                    remember(&mut known.unanswered, case)
                }
                Some(Cause::Outage)
                    if Sign::of(case) == Sign::Assertion && !own.exposure(case).has_answer =>
                {
                    _ = known.excused.insert(case.name.clone())
                }
                _ => {}
            }
        }
        let earlier = known.cut_short.clone();
        if execution.ended == Ended::Passed {
            known.cut_short.retain(|it| it.command.name != command.name);
        }
        if execution.is_cut_short() {
            if known.cut_short.len() == EARLIER_MAX {
                known.cut_short.remove(1);
            }
            known.cut_short.push(own.clone());
        }
        let is_doubted =
            execution.cause() == Some(Cause::Unclear) && execution.cases.iter().any(|it| it.is_doubted);
        let waits = is_doubted && known.waiting.len() < KEPT_MAX;
        if waits {
            known.waiting.push(Doubt { execution: execution.clone(), own, earlier });
        }
        waits
    }

    /// The executions that are waiting, as they are.
    pub fn take(&self) -> Vec<Doubt> {
        std::mem::take(&mut self.known().waiting)
    }

    /// The same with the causes that experiments show.
    pub async fn settle(&self, executor: &Executor<'_>) -> Result<Settled, Error> {
        let Known { mut waiting, convicted, unanswered, mut excused, mut presumed, .. } =
            std::mem::take(&mut *self.known());
        presumed.retain(|it| is_check(it) || !is_among(it, &unanswered));
        let (mut lab, mut findings) = (Lab::new(executor, convicted), BTreeMap::new());
        let mut open = Vec::new();
        for (nth, doubt) in waiting.iter().enumerate() {
            let cases = doubt.execution.cases.iter().enumerate().filter(|(_, case)| case.is_doubted);
            open.extend(cases.map(|(at, case)| ((nth, at), doubt, case)));
        }
        // An assertion that has failed alone is the most likely to decide the verdict.
        open.sort_by_key(|(_, doubt, case)| {
            (
                Sign::of(case) != Sign::Assertion,
                doubt.own.exposure(case).ends_broken,
                doubt.own.outages_before(case).count(),
                doubt.earlier.len(),
            )
        });
        for (place, doubt, case) in open {
            // An error without a message of its own may stand for any failure. So may that of a test which treats a failed
            // request like a missing item, once it has got a real answer.
            let seen = doubt.own.exposure(case);
            let is_usual = seen.is_broken
                && !seen.has_got_over
                && !seen.rests_on_json
                && !case.gist().is_empty()
                && is_among(case, &unanswered);
            let finding =
                if is_usual { Finding::Decided(Cause::Outage) } else { lab.examine(doubt, case).await? };
            if matches!(finding, Finding::Decided(Cause::Outage))
                && Sign::of(case) == Sign::Error
                && seen.has_answer
            {
                remember(&mut presumed, case);
            }
            findings.insert(place, finding);
        }
        for (nth, Doubt { execution, .. }) in waiting.iter_mut().enumerate() {
            let mut why = None;
            for (&(_, at), finding) in findings.range((nth, 0)..(nth + 1, 0)) {
                let case = &mut execution.cases[at];
                match *finding {
                    Finding::Decided(cause) => case.state = State::Failed(cause),
                    Finding::Open(_) if is_among(case, &lab.convicted) => {
                        case.state = State::Failed(Cause::WrongAnswer)
                    }
                    Finding::Open(reason) => why = why.or(Some(reason)),
                }
                excused.extend(
                    (is_check(case) && case.state.cause() == Some(Cause::Outage)).then(|| case.name.clone()),
                );
            }
            if let Some(why) = why.filter(|_| execution.cause() == Some(Cause::Unclear)) {
                execution.how += &format!("; {why}");
            }
            if execution.has_failed_cases {
                execution.output = excerpt(&execution.failures());
            }
        }
        Ok(Settled { doubts: waiting, excused: excused.into_iter().collect(), presumed })
    }
}
