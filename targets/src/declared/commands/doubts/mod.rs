//! Settles by experiment the failures that a broken connection may explain.
//!
//! A test can fail an assertion only because its library has swallowed an error, or because an earlier case could not clean up.
//! So after the final checks the execution is repeated with the same outages, but without any harm to a node. What fails alike
//! then proves nothing. An assertion that holds each time has shown a wrong answer.

mod lab;
mod step;

use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_engine::Error;

use super::execute::{Ended, Execution, Executor};
use super::outcome::excerpt;
use super::plan::TestCommand;
use super::suite::{Case, Cause, Sign, State};
use lab::Lab;
use step::Step;

/// The most executions that wait for experiments, beyond which they are unclear, and the most failures that are remembered.
const KEPT_MAX: usize = 200;

/// An execution with doubted cases.
pub(super) struct Doubt {
    pub execution: Execution,
    own: Step,
    /// The last one before it that was cut short.
    earlier: Option<Step>,
}

impl Doubt {
    pub fn name(&self) -> &str {
        &self.own.command.name
    }

    fn open(&self) -> impl Iterator<Item = &Case> {
        self.execution.cases.iter().filter(|case| case.is_doubted)
    }

    fn close(&mut self, cause: Cause, applies: impl Fn(&Case) -> bool) {
        for case in self.execution.cases.iter_mut().filter(|case| case.is_doubted && applies(case)) {
            (case.state, case.is_doubted) = (State::Failed(cause), false);
        }
        if self.execution.has_failed_cases {
            self.execution.output = excerpt(&self.execution.failures());
        }
    }
}

#[derive(Default)]
struct Known {
    waiting: Vec<Doubt>,
    cut_short: Option<Step>,
    /// The wrong answers so far, one of each kind.
    convicted: Vec<Case>,
    /// The errors of cases that got no answer at all, which is how this suite words an outage.
    unanswered: Vec<Case>,
}

#[derive(Default)]
pub(super) struct Doubts(Mutex<Known>);

/// Whether two failures have the same cause as far as their text shows. An error may hit whichever case comes next.
fn are_alike(one: &Case, other: &Case) -> bool {
    one.gist() == other.gist() && (one.name == other.name || Sign::of(one) != Sign::Assertion)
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
                Some(Cause::Outage) if Sign::of(case) == Sign::Error && !own.exposure(case).has_answer => {
                    remember(&mut known.unanswered, case)
                }
                _ => {}
            }
        }
        let earlier = known.cut_short.clone();
        if execution.is_cut_short() || execution.ended == Ended::Passed {
            known.cut_short = execution.is_cut_short().then(|| own.clone());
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

    /// The same with the causes that experiments show, and the cases whose failed assertions were excused.
    pub async fn settle(&self, executor: &Executor<'_>) -> Result<(Vec<Doubt>, Vec<String>), Error> {
        let Known { mut waiting, convicted, unanswered, .. } = std::mem::take(&mut *self.known());
        let (mut lab, mut excused) = (Lab::new(executor, convicted), Vec::new());
        // An error without a message of its own may stand for any failure.
        let is_explained = |own: &Step, case: &Case| {
            own.follows_failed_clean_up(case)
                || own.exposure(case).is_broken && !case.gist().is_empty() && is_among(case, &unanswered)
        };
        let mut open = Vec::from_iter(waiting.iter().flat_map(|it| it.open().map(move |case| (it, case))));
        open.retain(|(doubt, case)| !is_explained(&doubt.own, case));
        // An assertion that has failed alone is the most likely to decide the verdict.
        open.sort_by_key(|(doubt, case)| {
            (Sign::of(case) != Sign::Assertion, doubt.own.outages_before(case).count())
        });
        for (doubt, case) in open {
            lab.examine(doubt, case).await?;
        }
        for doubt in &mut waiting {
            doubt.close(Cause::WrongAnswer, |case| is_among(case, &lab.convicted));
            let own = doubt.own.clone();
            let is_excused = |case: &Case| is_explained(&own, case) || is_among(case, &lab.fragile);
            excused.extend(
                doubt
                    .open()
                    .filter(|it| Sign::of(it) == Sign::Assertion && is_excused(it))
                    .map(|it| it.name.clone()),
            );
            doubt.close(Cause::Outage, is_excused);
        }
        excused.sort();
        excused.dedup();
        Ok((waiting, excused))
    }
}
