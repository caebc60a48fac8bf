//! An execution as an experiment repeats it.

use std::sync::Arc;
use std::time::Duration;

use crate::declared::commands::evidence::{Exposure, Outage, Shift, Timeline};
use crate::declared::commands::execute::Execution;
use crate::declared::commands::plan::{Kind, TestCommand};
use crate::declared::commands::suite::{Case, Cause, State};

/// How the reporters name the clean-up after a case.
const CLEAN_UPS: [&str; 5] =
    [" (teardown)", "\"after each\" hook", "\"after all\" hook", "tearDownClass (", "tearDownModule ("];

#[derive(Clone)]
pub(super) struct Step {
    pub command: TestCommand,
    pub node: usize,
    timeline: Arc<Timeline>,
    /// Without their output, in the order of their starts.
    cases: Arc<[Case]>,
}

fn start(case: &Case) -> Option<Duration> {
    case.span.as_ref().map(|it| it.start)
}

impl Step {
    pub fn of(command: &TestCommand, execution: &Execution) -> Option<Step> {
        let timeline = execution.timeline.clone()?;
        let mut cases = Vec::from_iter(
            execution.cases.iter().map(|it| Case { span: it.span.clone(), ..Case::new(&it.name, it.state) }),
        );
        cases.sort_by_key(start);
        let command = TestCommand { kind: Kind::Control, ..command.clone() };
        Some(Step { command, node: execution.node, timeline, cases: cases.into() })
    }

    pub fn exposure(&self, case: &Case) -> Exposure {
        self.timeline.exposure(case.span.as_ref())
    }

    pub fn may_lack_reply(&self) -> bool {
        self.timeline.may_lack_reply
    }

    /// Whether a clean-up may have ignored a broken connection, before `case` or else at all.
    pub fn has_quiet_break(&self, case: Option<&Case>) -> bool {
        let has_passed = self.cases.iter().all(|it| it.state.cause().is_none());
        match case {
            Some(case) => self.timeline.has_lost_request(self.timeline.time_of(case.span.as_ref()).start),
            None => {
                self.timeline.has_lost_request(Duration::MAX)
                    || has_passed && self.timeline.exposure(None).ends_broken
            }
        }
    }

    /// The cases that an outage has failed, and that may have begun before this one ended.
    pub fn outages_before(&self, case: &Case) -> impl Iterator<Item = &Case> {
        let end = case.span.as_ref().map_or(Duration::MAX, |it| it.end);
        self.cases.iter().filter(move |it| it.state.cause() == Some(Cause::Outage) && start(it) < Some(end))
    }

    /// Whether a server's error has come at a time when no case failed, until the end of `case` or else of all.
    pub fn has_survived_status(&self, case: Option<&Case>) -> bool {
        let end = case.map_or(Duration::MAX, |it| self.timeline.time_of(it.span.as_ref()).end);
        let failed = self.cases.iter().filter(|it| it.state.cause().is_some());
        let failed = Vec::from_iter(failed.map(|it| self.timeline.time_of(it.span.as_ref())));
        let mut errors = self.timeline.turned_away().take_while(|it| it.start <= end);
        errors.any(|error| failed.iter().all(|it| it.end < error.start || error.end < it.start))
    }

    /// Whether an outage has failed a clean-up before this case, which then began with other data than it assumes.
    pub fn follows_failed_clean_up(&self, case: &Case) -> bool {
        let is_clean_up = |it: &Case| {
            it.span.is_some()
                && start(it) < start(case)
                && CLEAN_UPS.iter().any(|name| it.name.contains(name))
        };
        self.outages_before(case).any(is_clean_up)
    }

    /// The last row of failed cases that has an outage, until the start of `case` or else of all.
    pub fn last_failures(&self, case: Option<&Case>) -> &[Case] {
        let before = self.cases.partition_point(|it| case.is_none_or(|case| start(it) <= start(case)));
        let mut rows =
            self.cases[..before].rsplit(|it| it.state == State::Passed && self.exposure(it).has_answer);
        rows.find(|row| row.iter().any(|it| it.state.cause() == Some(Cause::Outage))).unwrap_or_default()
    }

    /// The outages that matter for a case, or for the next execution, at their places in one that begins like the `clean` one.
    /// Each further outage would make a repetition longer, and move it further away from this execution.
    pub fn outages(&self, case: Option<&Case>, shift: Shift, clean: &Step, is_alone: bool) -> Vec<Outage> {
        let mut timeline = Timeline::clone(&self.timeline);
        for failed in self.last_failures(case).iter().filter(|it| it.state.cause() == Some(Cause::Outage)) {
            if self.exposure(failed).has_traffic && !self.exposure(failed).is_broken {
                timeline.refuse_last_request(failed.span.as_ref());
            }
        }
        let all = timeline.outages(shift);
        if !is_alone {
            // Commands that run at once share their links, so only a part of the requests were its own.
            let share = (clean.timeline.requests() as f64 / self.timeline.requests().max(1) as f64).min(1.0);
            return all.into_iter().map(|it| it.moved(|after| (after as f64 * share) as u64)).collect();
        }
        let nearest = || {
            let broken = case.filter(|it| self.exposure(it).is_broken);
            let from =
                self.timeline.within(self.last_failures(case).first().or(broken)?.span.as_ref()?)?.start;
            let until =
                case.map_or(Some(Duration::MAX), |it| Some(self.timeline.within(it.span.as_ref()?)?.end))?;
            // A case may also fail on the connection that the outage before it has broken.
            let first = all.iter().position(|it| it.time().end >= from && it.time().start <= until);
            let first = first.or(all.iter().rposition(|it| it.time().start <= until))?;
            let (own, usual) = self
                .cases
                .iter()
                .rev()
                .find_map(|it| {
                    let own =
                        self.timeline.requests_before(start(it)?).filter(|own| *own <= all[first].after)?;
                    let twin = clean.cases.iter().find(|other| other.name == it.name)?;
                    Some((own, clean.timeline.requests_before(start(twin)?)?))
                })
                .filter(|_| first > 0)
                .unwrap_or_default();
            let kept = all[first..].iter().filter(|it| it.time().start <= until);
            Some(kept.map(|it| it.moved(|after| (after + usual).saturating_sub(own))).collect())
        };
        nearest().unwrap_or_else(|| all.clone())
    }
}
