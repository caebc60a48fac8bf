//! Settles by experiment the failures that a broken connection may explain.
//!
//! A test can fail an assertion only because its library has swallowed an error, or because an earlier case could not clean up.
//! So after the final checks the execution is repeated with the same outages, but without any harm to a node. What fails alike
//! then proves nothing. An assertion that holds each time has shown a wrong answer.

use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use squall_engine::Error;

use super::evidence::{Disturbance, Outage, Shift, Timeline};
use super::execute::{Ended, Execution, Executor};
use super::outcome::excerpt;
use super::plan::{Kind, TestCommand};
use super::suite::{Case, Cause, Sign, State};

/// The repetitions of one execution.
const SHIFTS: [Shift; 3] = [Shift::None, Shift::Earlier, Shift::Later];
/// The most repetitions in a run.
const REPETITIONS_MAX: u32 = 12;
/// The most executions that wait for them. Further ones are unclear.
const WAITING_MAX: usize = 200;
/// How often a command runs undisturbed to clean up before a repetition.
const CLEANINGS: u32 = 3;

/// What is needed to repeat an execution.
#[derive(Clone)]
struct Step {
    command: TestCommand,
    node: usize,
    timeline: Arc<Timeline>,
}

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

impl Doubts {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes note of an execution of the workload. Returns whether its judgement must wait.
    pub fn defers(&self, command: &TestCommand, execution: &Execution) -> bool {
        let Some(timeline) = execution.timeline.clone() else { return false };
        let mut known = self.known();
        let own = Step {
            command: TestCommand { kind: Kind::Control, ..command.clone() },
            node: execution.node,
            timeline,
        };
        for case in execution.cases.iter().filter(|it| it.state.cause() == Some(Cause::WrongAnswer)) {
            if known.convicted.len() < WAITING_MAX && !is_among(case, &known.convicted) {
                known.convicted.push(case.clone());
            }
        }
        let earlier = known.cut_short.clone();
        if execution.is_cut_short() || execution.ended == Ended::Passed && !execution.is_broken() {
            known.cut_short = execution.is_cut_short().then(|| own.clone());
        }
        let waits = execution.cause() == Some(Cause::Unclear)
            && execution.cases.iter().any(|it| it.is_doubted)
            && known.waiting.len() < WAITING_MAX;
        if waits {
            known.waiting.push(Doubt { execution: execution.clone(), own, earlier });
        }
        waits
    }

    /// The executions that are waiting, as they are.
    pub fn take(&self) -> Vec<Doubt> {
        std::mem::take(&mut self.known().waiting)
    }

    /// The same with the causes that experiments show, and the failed assertions that these have excused.
    pub async fn settle(&self, executor: &Executor<'_>) -> Result<(Vec<Doubt>, Vec<String>), Error> {
        let convicted = self.known().convicted.clone();
        let mut lab =
            Lab { executor, left: REPETITIONS_MAX, fragile: Vec::new(), convicted, usual_requests: None };
        let (mut all, mut excused) = (self.take(), Vec::new());
        for doubt in &all {
            lab.examine(doubt).await?;
        }
        for doubt in &mut all {
            doubt.close(Cause::WrongAnswer, |case| is_among(case, &lab.convicted));
            let assertions =
                doubt.open().filter(|it| Sign::of(it) == Sign::Assertion && is_among(it, &lab.fragile));
            excused.extend(assertions.map(|it| it.name.clone()));
            doubt.close(Cause::Outage, |case| is_among(case, &lab.fragile));
        }
        excused.sort();
        excused.dedup();
        Ok((all, excused))
    }
}

struct Lab<'a> {
    executor: &'a Executor<'a>,
    /// The repetitions that may still run.
    left: u32,
    /// The failures that outages alone have caused.
    fragile: Vec<Case>,
    convicted: Vec<Case>,
    /// The bytes of the last execution's requests, if it has passed.
    usual_requests: Option<u64>,
}

impl Lab<'_> {
    /// `None` if the run is stopped.
    async fn run(&mut self, step: &Step, disturbance: &mut Disturbance) -> Result<Option<Execution>, Error> {
        let on = &self.executor.on;
        on.set_awaited(Some(format!("a repetition of `{}` with its outages alone", step.command.name)));
        let execution = tokio::select! {
            biased;
            () = on.stop.stopped() => None,
            it = self.executor.execute(0, &step.command, Some(step.node), &on.stop, pending(), disturbance) => it?,
        };
        let passed = execution.as_ref().filter(|it| it.ended == Ended::Passed);
        self.usual_requests = passed.and_then(|it| Some(it.timeline.as_ref()?.requests()));
        Ok(execution)
    }

    /// The cases of a repetition, and whether any outage has begun. `None` if there can be none.
    async fn repeat(
        &mut self,
        doubt: &Doubt,
        shift: Shift,
        as_resets: bool,
    ) -> Result<Option<(Vec<Case>, bool)>, Error> {
        for _ in 0..CLEANINGS {
            if self.usual_requests.is_none() && self.left > 0 {
                self.run(&doubt.own, &mut Disturbance::default()).await?;
            }
        }
        let Some(usual) = self.usual_requests.filter(|_| self.left > 0) else {
            self.left = 0;
            return Ok(None);
        };
        self.left -= 1;
        let (mut cases, mut has_begun) = (Vec::new(), false);
        for step in doubt.earlier.iter().chain([&doubt.own]) {
            // Commands that run at once share their links.
            let is_alone = self.executor.test.concurrency() == 1;
            let scale =
                if is_alone { 1.0 } else { (usual as f64 / step.timeline.requests().max(1) as f64).min(1.0) };
            let outages = step.timeline.outages(shift, scale).into_iter();
            let mut disturbance =
                Disturbance::of(outages.map(|it| if as_resets { it.as_reset() } else { it }));
            let Some(execution) = self.run(step, &mut disturbance).await? else { return Ok(None) };
            has_begun |= disturbance.has_begun();
            cases.retain(|case: &Case| case.is_doubted);
            cases.extend(execution.cases);
        }
        Ok(Some((cases, has_begun)))
    }

    async fn examine(&mut self, doubt: &Doubt) -> Result<(), Error> {
        let is_open =
            |lab: &Self, case: &Case| !is_among(case, &lab.fragile) && !is_among(case, &lab.convicted);
        let fails_in = |case: &Case, all: &[Case]| {
            // A runner that names only its failures has not reached this case if the command has failed as a whole.
            let is_named = all.iter().any(|it| it.name == case.name);
            all.iter().any(|it| {
                it.state != State::Passed && (it.name == case.name || !is_named && it.state != State::Skipped)
            })
        };
        let mut suspects = Vec::from_iter(doubt.open().filter(|it| Sign::of(it) == Sign::Assertion).cloned());
        let (mut has_begun, mut contested) = (false, Vec::new());
        for shift in SHIFTS {
            if !doubt.open().any(|case| is_open(self, case) && !is_among(case, &contested)) {
                return Ok(());
            }
            let Some((cases, begun)) = self.repeat(doubt, shift, false).await? else { return Ok(()) };
            has_begun |= begun;
            // Where an outage alone makes any assertion fail, it may have done so here.
            let is_fragile = cases.iter().any(|it| it.is_doubted && Sign::of(it) == Sign::Assertion);
            // A request that was held back can still arrive after its retry, so that is a fault of its own.
            let held = suspects
                .iter()
                .filter(|it| is_among(it, &cases) && doubt.own.timeline.exposure(it.span.as_ref()).is_broken);
            let held = Vec::from_iter(held.cloned());
            if !held.is_empty() && !doubt.own.timeline.outages(shift, 1.0).iter().all(Outage::is_reset) {
                let refused = self.repeat(doubt, shift, true).await?;
                contested.extend(
                    held.into_iter().filter(|it| refused.as_ref().is_none_or(|(all, _)| !fails_in(it, all))),
                );
            }
            suspects.retain(|case| !is_fragile && !fails_in(case, &cases));
            let is_of_outage = |it: &Case| it.is_doubted || it.state.cause() == Some(Cause::Outage);
            self.fragile.extend(cases.into_iter().filter(|it| is_of_outage(it) && !is_among(it, &contested)));
        }
        suspects.retain(|case| has_begun && is_open(self, case));
        self.convicted.extend(suspects);
        Ok(())
    }
}
