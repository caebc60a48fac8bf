//! Runs a final command. Only its first execution can decide, because it may destroy what it checks.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use squall_engine::Error;
use squall_engine::described::TrafficSince;

use super::steadiness::names_server_error;
use super::{Driver, ONLY_REFUSED};
use crate::declared::backlog::TOO_EARLY;
use crate::declared::commands::execute::{Ended, Execution};
use crate::declared::commands::judge::FINALLY;
use crate::declared::commands::plan::{Kind, TestCommand};
use crate::declared::commands::suite::{Cause, Rules, Sign};

/// The first pause after an outage. Each further one doubles the time.
const FIRST_PAUSE: Duration = Duration::from_secs(1);

impl Driver<'_> {
    /// A final command would convict a system whose probes still wait for the last writes.
    pub(super) async fn await_healed(&self, limit: Duration) {
        self.is_draining.fetch_or(!self.executor.on.await_healed(limit).await, Ordering::Relaxed);
    }

    pub(super) async fn once(&self, command: &TestCommand, limit: Duration) -> Result<(), Error> {
        if self.is_draining.load(Ordering::Relaxed) {
            self.judge.expect(FINALLY, &command.name, TOO_EARLY);
            return Ok(());
        }
        let (traffic, begun) = (TrafficSince::now(&self.executor.on), Instant::now());
        let Some(execution) = self.alone(command, None).await? else { return Ok(()) };
        if self.executor.on.was_harmed()
            && let Some(why) = self.excuse(command, &execution, limit).await?
        {
            self.ledger.record(&command.name, &execution, false);
            self.judge.expect(FINALLY, &command.name, &why);
            return Ok(());
        }
        self.ledger.record(&command.name, &execution, true);
        if execution.ended == Ended::Passed && traffic.is_only_refusals() {
            self.judge.expect(FINALLY, &command.name, ONLY_REFUSED);
            return Ok(());
        } else if execution.ended == Ended::Passed && command.kind == Kind::Eventually {
            self.judge.note_time(&command.name, begun.elapsed());
        }
        self.judge.check(FINALLY, &command.name, &execution, " after recovery");
        Ok(())
    }

    /// Whether a failure is a wrong answer by more than a template's default, that every exit code is one.
    fn is_wrong_answer(&self, execution: &Execution) -> bool {
        let test = self.executor.test;
        let is_default = test.has_templates()
            && test.violations.is_none()
            && !Rules::of(test).names_wrong_answer(&execution.whole);
        execution.cause() == Some(Cause::WrongAnswer) && !is_default
    }

    /// Statuses and messages decide, unless the failure is a wrong answer.
    fn is_outage(&self, execution: &Execution) -> bool {
        let failures = execution.failures();
        matches!(execution.ended, Ended::Failed(_))
            && match execution.cause() {
                Some(Cause::Outage) => true,
                // Such as `curl --silent --fail`, with an exit code that is none of the `violations`.
                Some(Cause::Excused) if execution.whole.trim().is_empty() => true,
                _ if self.is_wrong_answer(execution) => false,
                _ if execution.timeline.as_ref().is_some_and(|it| it.exposure(None).is_turned_away) => true,
                _ => !failures.is_empty() && failures.iter().all(|it| Sign::ends_in_outage(it)),
            }
    }

    /// Why a correct system may have let the `first` execution fail.
    async fn excuse(
        &self,
        command: &TestCommand,
        first: &Execution,
        limit: Duration,
    ) -> Result<Option<String>, Error> {
        let (on, is_outage, summary) = (&self.executor.on, self.is_outage(first), first.summary());
        // An `eventually_` reports work that has stopped as it reports any other failure.
        let is_waiting = command.kind == Kind::Eventually;
        if !matches!(first.ended, Ended::Failed(_)) || self.is_wrong_answer(first) && !is_waiting {
            return Ok(None);
        }
        let is_served = |it: &Execution| !self.is_outage(it) && it.ended != Ended::TimedOut;
        if is_outage && let Some(later) = self.repeat_until(command, limit, is_served).await? {
            return Ok(Some(format!(
                "the probes had passed, but it met an outage that ended by itself ({summary}; later {}); let `ready` or `healed` send a \
                 request, or let the command try again",
                later.summary()
            )));
        }
        let has_passed = |it: &Execution| it.ended == Ended::Passed;
        let may_hide_status = first.timeline.as_ref().is_some_and(|it| it.exposure(None).may_hide_status);
        if may_hide_status
            && !is_outage
            && !is_waiting
            && self.repeat_until(command, limit, has_passed).await?.is_some()
        {
            return Ok(Some(format!(
                "a repetition did not fail like its first execution ({summary}), and compression, HTTP/2 or TLS hides whether a reply had reported an outage; if that is a \
                 wrong answer, add its message to `wrong_answer`"
            )));
        }
        let is_cured = |it: &Execution| has_passed(it) || is_outage && is_served(it);
        if on.restart_for_check().await && self.repeat_until(command, limit, is_cured).await?.is_some() {
            return Ok(Some(on.doubt_cure(Some(&command.name))));
        }
        let may_be_stall = is_outage || is_waiting || names_server_error(first) || on.lacks_a_restart();
        Ok(on.doubt_of_stall(&summary).filter(|_| may_be_stall))
    }

    /// The first execution within `limit` that `is_enough`. A system may open its port before it has loaded its data.
    async fn repeat_until(
        &self,
        command: &TestCommand,
        limit: Duration,
        is_enough: impl Fn(&Execution) -> bool,
    ) -> Result<Option<Execution>, Error> {
        let begun = Instant::now();
        while let Some(left) = limit.checked_sub(begun.elapsed()).filter(|left| !left.is_zero()) {
            let pause = begun.elapsed().max(FIRST_PAUSE).min(left);
            _ = tokio::time::timeout(pause, self.executor.on.stop.stopped()).await;
            let execution = self.alone(command, None).await?.ok_or(Error::Interrupted)?;
            if is_enough(&execution) {
                return Ok(Some(execution));
            }
        }
        Ok(None)
    }
}
