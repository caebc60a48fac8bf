//! Repeats executions with their outages alone.

use std::future::pending;
use std::time::{Duration, Instant};

use squall_engine::Error;

use super::step::Step;
use super::{Doubt, EARLIER_MAX, are_alike, is_among, is_check};
use crate::declared::commands::evidence::{Disturbance, Shift};
use crate::declared::commands::execute::{Ended, Execution, Executor};
use crate::declared::commands::suite::{Case, Cause, Sign, State};

/// The repetitions for one failure.
const SHIFTS: [Shift; 3] = [Shift::None, Shift::Earlier, Shift::Later];
/// A run has the first number of repetitions, and up to the second for as long as [`TIME`] lasts.
const REPETITIONS: (u32, u32) = (9, 100);
const TIME: Duration = Duration::from_secs(120);
/// How often a command runs undisturbed to clean up before a repetition.
const CLEANINGS: u32 = 3;

pub(super) struct Lab<'a> {
    executor: &'a Executor<'a>,
    begun: Instant,
    repetitions: u32,
    /// Why there can be no more of them.
    obstacle: Option<&'static str>,
    /// The errors that outages alone have caused. An assertion may fail alike for different reasons, so each is tried.
    fragile: Vec<Case>,
    pub convicted: Vec<Case>,
    /// The latest undisturbed execution that has passed.
    clean: Option<Step>,
    /// Whether the last execution has passed, and so has left nothing behind.
    is_tidy: bool,
}

/// What the experiments say about a failure.
#[derive(Clone, Copy)]
pub(super) enum Finding {
    Decided(Cause),
    /// With the reason, as a clause.
    Open(&'static str),
}

/// What a repetition has shown.
#[derive(Default)]
struct Repetition {
    /// The cases of the executions before the doubted one, and those of that one.
    earlier: Vec<Case>,
    own: Vec<Case>,
    has_outage: bool,
}

/// Whether this case has not passed. A runner that names only its failures may not have reached it after any of them.
fn fails_in(case: &Case, all: &[Case]) -> bool {
    let is_named = all.iter().any(|it| it.name == case.name);
    all.iter().any(|it| {
        if is_named { it.name == case.name && it.state != State::Passed } else { it.state.cause().is_some() }
    })
}

impl<'a> Lab<'a> {
    pub fn new(executor: &'a Executor<'a>, convicted: Vec<Case>) -> Self {
        Lab {
            executor,
            begun: Instant::now(),
            repetitions: 0,
            obstacle: None,
            fragile: Vec::new(),
            convicted,

            clean: None,
            is_tidy: false,
        }
    }

    /// `None` if the run is stopped.
    async fn run(&mut self, step: &Step, disturbance: &mut Disturbance) -> Result<Option<Execution>, Error> {
        let on = &self.executor.on;
        let nth = self.repetitions;
        on.set_awaited(Some(format!("experiment {nth}: `{}` with its outages alone", step.command.name)));
        let execution = tokio::select! {
            biased;
            () = on.stop.stopped() => None,
            it = self.executor.execute(0, &step.command, Some(step.node), &on.stop, pending(), disturbance) => it?,
        };
        self.is_tidy = execution.as_ref().is_some_and(|it| it.ended == Ended::Passed);
        Ok(execution)
    }

    /// An undisturbed execution of this step's command that has passed. `None` if it no longer can.
    async fn clean_up(&mut self, step: &Step) -> Result<Option<Step>, Error> {
        self.clean.take_if(|it| it.command != step.command || !self.is_tidy);
        for _ in 0..CLEANINGS {
            if self.clean.is_none() {
                let execution = self.run(step, &mut Disturbance::default()).await?;
                self.clean = execution.filter(|_| self.is_tidy).and_then(|it| Step::of(&step.command, &it));
            }
        }
        Ok(self.clean.clone())
    }

    /// `None` if there can be no more repetitions.
    async fn repeat(
        &mut self,
        doubt: &Doubt,
        case: &Case,
        shift: Shift,
    ) -> Result<Option<Repetition>, Error> {
        if self.repetitions >= if self.begun.elapsed() < TIME { REPETITIONS.1 } else { REPETITIONS.0 } {
            self.obstacle.get_or_insert("no time was left for an experiment");
        }
        if self.obstacle.is_some() {
            return Ok(None);
        }
        self.repetitions += 1;
        let Some(clean) = self.clean_up(&doubt.own).await? else {
            self.obstacle =
                Some("no experiment was possible, because it no longer passed after the final checks");
            return Ok(None);
        };
        let mut seen = Repetition::default();
        // An outage in its own execution is the likelier cause, and quicker to try.
        let is_enough = !self.can_convict(doubt, case)
            && (doubt.own.exposure(case).is_broken || doubt.own.outages_before(case).next().is_some())
            && shift != Shift::Later;
        for (step, case) in
            doubt.earlier.iter().filter(|_| !is_enough).map(|it| (it, None)).chain([(&doubt.own, Some(case))])
        {
            let outages = step.outages(case, shift, &clean, self.executor.test.concurrency() == 1);
            let mut disturbance = Disturbance::of(outages);
            let Some(execution) = self.run(step, &mut disturbance).await? else { return Ok(None) };
            seen.has_outage |= disturbance.has_begun();
            seen.earlier.extend(std::mem::replace(&mut seen.own, execution.cases));
        }
        Ok(Some(seen))
    }

    /// Whether passing in all repetitions would show that this failure was a wrong answer.
    fn can_convict(&self, doubt: &Doubt, case: &Case) -> bool {
        let seen = doubt.own.exposure(case);
        let has_class =
            case.is_assertion.is_some() || case.messages.iter().any(|it| it.starts_with("AssertionError"));
        // In real time an outage may miss its request, and then only the message would speak against the system.
        let is_exact = self.executor.on.nodes[doubt.own.node].has_virtual_time();
        // A write whose reply was lost may have left something that no repetition does, and so may an execution that was forgotten.
        let has_unseen_write = doubt.earlier.iter().any(Step::may_lack_reply)
            || doubt.earlier.len() == EARLIER_MAX
            || doubt.own.may_lack_reply() && doubt.own.outages_before(case).next().is_some();
        // A refusal does not break an idle connection as a kill does, so a repetition may clean up where the original could not.
        let may_lack_clean_up =
            doubt.own.has_quiet_break(Some(case)) || doubt.earlier.iter().any(|it| it.has_quiet_break(None));
        !doubt.may_have_ignored_status(case)
            && !may_lack_clean_up
            && Sign::of(case) == Sign::Assertion
            && (!seen.is_broken || has_class || is_exact)
            && !has_unseen_write
    }

    pub async fn examine(&mut self, doubt: &Doubt, case: &Case) -> Result<Finding, Error> {
        if is_among(case, &self.convicted) {
            return Ok(Finding::Decided(Cause::WrongAnswer));
        } else if is_among(case, &self.fragile) && !doubt.own.exposure(case).rests_on_json {
            return Ok(Finding::Decided(Cause::Outage));
        }
        // The cases that may have left something behind. Repetitions acquit them only if they fail there too.
        let mut own = Vec::from_iter(doubt.own.outages_before(case));
        let earlier = doubt.earlier.iter().flat_map(|it| it.last_failures(None));
        let mut earlier = Vec::from_iter(earlier.filter(|it| it.state.cause() == Some(Cause::Outage)));
        let (mut is_suspect, mut has_outage) = (self.can_convict(doubt, case), false);
        let is_excusable = doubt.can_excuse(case);
        for shift in SHIFTS {
            if !is_suspect && !is_excusable {
                break;
            }
            let Some(seen) = self.repeat(doubt, case, shift).await? else {
                return Ok(Finding::Open(self.obstacle.unwrap_or("the run was stopped")));
            };
            own.retain(|it| !fails_in(it, &seen.own));
            earlier.retain(|it| !fails_in(it, &seen.earlier));
            has_outage |= seen.has_outage;
            // Where an outage alone makes any assertion fail, it may have done so here.
            is_suspect &= !fails_in(case, &seen.own)
                && !seen.own.iter().any(|it| it.is_doubted && Sign::of(it) == Sign::Assertion);
            let is_of_outage = |it: &Case| it.is_doubted || it.state.cause() == Some(Cause::Outage);
            if seen.own.iter().chain(&seen.earlier).any(|it| is_of_outage(it) && are_alike(it, case)) {
                self.fragile.extend((is_excusable && !is_check(case)).then(|| case.clone()));
                return Ok(match is_excusable {
                    true => Finding::Decided(Cause::Outage),
                    false => Finding::Open("it fails alike if only its own requests are interrupted"),
                });
            }
        }
        if is_suspect && has_outage && own.is_empty() && earlier.is_empty() {
            self.convicted.push(case.clone());
            return Ok(Finding::Decided(Cause::WrongAnswer));
        }
        Ok(Finding::Open(if doubt.own.exposure(case).rests_on_json {
            "it got an error in JSON, which may be an outage or an answer; let its message show the error, and list that under `outage` or `wrong_answer`"
        } else if doubt.own.exposure(case).ends_turned_away {
            "its last request got a status from 500 on, 408 or 429, or one from `request-error`; if it checks for that, let its message show the status, and list that under `outage` unless it is 502, 503 or 504"
        } else if doubt.own.exposure(case).may_hide_status {
            "its replies came over TLS, compressed, or over HTTP/2 after an error, so squall could not see whether one reported an outage"
        } else if doubt.may_have_ignored_status(case) {
            "a status from 500 on, 408 or 429, one from `request-error`, or an error in JSON preceded it, which the test may have ignored"
        } else {
            "an outage preceded it, but was not shown to be its cause"
        }))
    }
}
