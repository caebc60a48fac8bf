//! Repeats executions with their outages alone.

use std::future::pending;

use squall_engine::Error;

use super::step::Step;
use super::{Doubt, are_alike, is_among};
use crate::declared::commands::evidence::{Disturbance, Outage, Shift};
use crate::declared::commands::execute::{Ended, Execution, Executor};
use crate::declared::commands::suite::{Case, Cause, Sign, State};

/// The repetitions for one failure.
const SHIFTS: [Shift; 3] = [Shift::None, Shift::Earlier, Shift::Later];
/// The most repetitions in a run.
const REPETITIONS_MAX: u32 = 12;
/// How often a command runs undisturbed to clean up before a repetition.
const CLEANINGS: u32 = 3;

pub(super) struct Lab<'a> {
    executor: &'a Executor<'a>,
    /// The repetitions that may still run.
    left: u32,
    /// The failures that outages alone have caused.
    pub fragile: Vec<Case>,
    pub convicted: Vec<Case>,
    /// The failures that only some outages cause, which are neither.
    contested: Vec<Case>,
    /// The latest undisturbed execution that has passed.
    clean: Option<Step>,
    /// Whether the last execution has passed, and so has left nothing behind.
    is_tidy: bool,
}

/// What a repetition has shown.
#[derive(Default)]
struct Repetition {
    /// The cases of the execution before the doubted one, and those of that one.
    earlier: Vec<Case>,
    own: Vec<Case>,
    has_outage: bool,
    holds_requests: bool,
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
            left: REPETITIONS_MAX,
            fragile: Vec::new(),
            convicted,
            contested: Vec::new(),
            clean: None,
            is_tidy: false,
        }
    }

    /// `None` if the run is stopped.
    async fn run(&mut self, step: &Step, disturbance: &mut Disturbance) -> Result<Option<Execution>, Error> {
        let on = &self.executor.on;
        let nth = REPETITIONS_MAX - self.left;
        on.set_awaited(Some(format!(
            "experiment {nth} of at most {REPETITIONS_MAX}: `{}` with its outages alone",
            step.command.name
        )));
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
        as_resets: bool,
    ) -> Result<Option<Repetition>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        let Some(clean) = self.clean_up(&doubt.own).await? else {
            self.left = 0;
            return Ok(None);
        };
        let mut seen = Repetition::default();
        for (step, case) in doubt.earlier.iter().map(|it| (it, None)).chain([(&doubt.own, Some(case))]) {
            let outages = step.outages(case, shift, &clean, self.executor.test.concurrency() == 1);
            seen.holds_requests = !outages.iter().all(Outage::is_reset);
            let mut disturbance =
                Disturbance::of(outages.into_iter().map(|it| if as_resets { it.as_reset() } else { it }));
            let Some(execution) = self.run(step, &mut disturbance).await? else { return Ok(None) };
            seen.has_outage |= disturbance.has_begun();
            seen.earlier = std::mem::replace(&mut seen.own, execution.cases);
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
        Sign::of(case) == Sign::Assertion && (!seen.is_broken || has_class || is_exact)
    }

    pub async fn examine(&mut self, doubt: &Doubt, case: &Case) -> Result<(), Error> {
        if [&self.fragile, &self.convicted, &self.contested].iter().any(|all| is_among(case, all)) {
            return Ok(());
        }
        // The cases that may have left something behind. Repetitions acquit them only if they fail there too.
        let mut own = Vec::from_iter(doubt.own.outages_before(case));
        let earlier = doubt.earlier.iter().flat_map(|it| it.last_failures(None));
        let mut earlier = Vec::from_iter(earlier.filter(|it| it.state.cause() == Some(Cause::Outage)));
        let (mut is_suspect, mut has_outage) = (self.can_convict(doubt, case), false);
        for shift in SHIFTS {
            let Some(seen) = self.repeat(doubt, case, shift, false).await? else { return Ok(()) };
            own.retain(|it| !fails_in(it, &seen.own));
            earlier.retain(|it| !fails_in(it, &seen.earlier));
            has_outage |= seen.has_outage;
            // Where an outage alone makes any assertion fail, it may have done so here.
            is_suspect &= !fails_in(case, &seen.own)
                && !seen.own.iter().any(|it| it.is_doubted && Sign::of(it) == Sign::Assertion);
            let is_of_outage = |it: &Case| it.is_doubted || it.state.cause() == Some(Cause::Outage);
            let Some(twin) =
                seen.own.into_iter().chain(seen.earlier).find(|it| is_of_outage(it) && are_alike(it, case))
            else {
                continue;
            };
            // A request that was held back can still arrive after its retry, which is a fault of its own.
            let is_contested = seen.holds_requests
                && doubt.own.exposure(case).is_broken
                && self.repeat(doubt, case, shift, true).await?.is_none_or(|it| !fails_in(case, &it.own));
            if is_contested { &mut self.contested } else { &mut self.fragile }.push(twin);
            return Ok(());
        }
        self.convicted
            .extend((is_suspect && has_outage && own.is_empty() && earlier.is_empty()).then(|| case.clone()));
        Ok(())
    }
}
