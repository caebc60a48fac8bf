//! The traffic between one execution and the nodes. All times count from its start.

use std::ops::Range;
use std::time::Duration;

use squall_cluster::LinkPolicy;

/// How a fault has shown on the test's connections to a node.
#[derive(Clone, Copy, Debug, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "samples keep it in a box")]
pub(super) enum Harm {
    /// They were refused, reset or closed.
    Reset,
    /// Their packets were dropped, or the node was paused.
    Silence,
    /// The node answered the request with an error of its own. Unlike a reset, that raises nothing in the test.
    TurnedAway,
    /// Their packets were slowed by these policies, to the node and back.
    Slow([LinkPolicy; 2]),
}

/// What has happened between two looks at the link to one node.
#[derive(Clone, Debug)]
pub(super) struct Sample {
    pub time: Range<Duration>,
    pub node: usize,
    /// The bytes that have reached the node.
    pub requests: u64,
    pub has_answer: bool,
    pub harm: Option<Box<Harm>>,
    /// Whether that is a reset that no active fault explains, as of a connection that an earlier one has left dead, or that the node has closed.
    pub is_stale: bool,
    /// Whether it has got a server's error of a kind that the suite also gets without faults. That may be an outage too.
    pub has_usual_error: bool,
    /// Whether that error, or the one that has turned it away, was one in JSON and no status.
    pub is_error_in_json: bool,
}

/// The failures that connections have had, whatever the reason.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::declared::commands) struct Failures {
    /// Those that were refused or reset.
    pub resets: u64,
    /// Those that the test had closed when a node answered.
    pub abandoned: u64,
    /// The kinds of [`squall_cluster::connections::Statuses`].
    pub outages: u64,
    pub errors: u64,
}

impl Failures {
    /// Combines the counts of each kind.
    pub fn with(self, other: Failures, combine: fn(u64, u64) -> u64) -> Failures {
        Failures {
            resets: combine(self.resets, other.resets),
            abandoned: combine(self.abandoned, other.abandoned),
            outages: combine(self.outages, other.outages),
            errors: combine(self.errors, other.errors),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(in crate::declared::commands) struct Timeline {
    /// In order, and only those in which something has happened.
    pub(super) samples: Vec<Sample>,
    /// By how much a runner's times and these may differ.
    pub(super) margin: Duration,
    /// The start by the wall clock of the test's host, since 1970.
    pub(super) epoch: Duration,
    pub length: Duration,
    /// Whether there was traffic while a fault was active.
    pub has_met_fault: bool,
    pub failures: Failures,
    /// When servers have reported errors of their own before the first fault.
    pub(super) calm_errors: Vec<Range<Duration>>,
    /// Whether a connection to a running node was reset while in use, perhaps between a request and its reply.
    pub may_lack_reply: bool,
    /// Whether a node has answered a connection that an earlier execution gave up. TCP may have delivered its request only now.
    pub has_late_request: bool,
    /// The same, also for the last execution, in which it may have come after the case that it concerns.
    pub may_see_late_request: bool,
    /// When it has first got a reply whose status is not seen since the faults began. That may have reported an outage.
    pub(super) first_hidden_status: Option<Duration>,
}

/// What the network has done while one test case ran.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::declared::commands) struct Exposure {
    pub has_traffic: bool,
    pub has_answer: bool,
    /// Whether a fault has touched a connection.
    pub is_broken: bool,
    /// Whether no answer has arrived since the last time that one did, and none at all from another node.
    pub ends_broken: bool,
    /// Whether it has touched a stale connection last, and had an answer since the fault. That may be a clean-up after its failure.
    pub may_end_in_clean_up: bool,
    /// Whether that had happened earlier in the execution, which may still hold the dead connection.
    pub follows_break: bool,
    /// Whether a server has answered its last request with an error of its own, which a fault may have caused.
    pub ends_turned_away: bool,
    /// Whether its last request has got an answer that is no such error, and no fault has touched a connection since.
    pub ends_answered: bool,
    /// Whether any of its requests has got such an error.
    pub is_turned_away: bool,
    /// Whether its last request has got an error in JSON, or nothing else has disturbed it. That may be a wrong answer, so no experiment excuses it.
    pub rests_on_json: bool,
    /// Whether the node of the last break or such error has served it since.
    pub has_got_over: bool,
    /// Whether it or an earlier case may have got such an error over TLS or HTTP/2, or in a compressed reply.
    pub may_hide_status: bool,
}

impl Timeline {
    /// A runner's times as part of this execution. `None` if they lie outside it, and so are not of the real clock.
    pub fn within(&self, span: &Range<Duration>) -> Option<Range<Duration>> {
        let [start, end] = [span.start, span.end].map(|it| (it + self.margin).checked_sub(self.epoch));
        let (start, end) = (start?.saturating_sub(2 * self.margin), end?);
        (start <= end && end <= self.length + 2 * self.margin).then_some(start..end)
    }

    /// The time of a case with this span by the wall clock, or else of the whole execution.
    pub fn time_of(&self, span: Option<&Range<Duration>>) -> Range<Duration> {
        span.and_then(|it| self.within(it)).unwrap_or(Duration::ZERO..Duration::MAX)
    }

    /// Whether a fault has touched any connection.
    pub fn is_harmed(&self) -> bool {
        self.samples.iter().any(|it| it.harm.is_some())
    }

    /// The times of the requests that a server has answered with an unusual error of its own.
    pub fn turned_away(&self) -> impl Iterator<Item = &Range<Duration>> {
        self.samples.iter().filter(|it| it.harm.as_deref() == Some(&Harm::TurnedAway)).map(|it| &it.time)
    }

    /// That of a case with these times by the wall clock, or of the whole execution.
    pub fn exposure(&self, span: Option<&Range<Duration>>) -> Exposure {
        let time = self.time_of(span);
        let until_end = &self.samples[..self.samples.partition_point(|it| it.time.start <= time.end)];
        let (before, during) = until_end.split_at(until_end.partition_point(|it| it.time.end < time.start));
        let is_cut = |it: &&Sample| matches!(it.harm.as_deref(), Some(Harm::Reset | Harm::Silence));
        // The failure may also be about any answer of another node.
        let is_last = |cut: &Sample| {
            during.iter().all(|it| !it.has_answer || it.node == cut.node && it.time.end < cut.time.end)
        };
        let is_clean_up = |cut: &Sample| {
            let mut since_fault = during.iter().rev().take_while(|it| !is_cut(it) || it.is_stale);
            let is_final = during.iter().all(|it| !it.has_answer || it.time.end <= cut.time.end);
            cut.is_stale && is_final && since_fault.any(|it| it.has_answer)
        };
        let is_turned_away =
            |it: &Sample| it.harm.as_deref() == Some(&Harm::TurnedAway) || it.has_usual_error;
        let ends_turned_away = during.iter().rfind(|it| it.requests > 0).is_some_and(is_turned_away);
        let is_served = |harmed: &Sample| {
            during
                .iter()
                .any(|it| it.has_answer && it.node == harmed.node && it.time.start >= harmed.time.end)
        };
        let ending = during.iter().rposition(|it| it.requests > 0).map_or(&[][..], |at| &during[at..]);
        let disturbed = || during.iter().filter(|it| it.harm.is_some() || it.has_usual_error);
        let is_of_json = |it: &Sample| it.is_error_in_json && !is_cut(&it);
        Exposure {
            rests_on_json: ending.first().is_some_and(is_of_json)
                || disturbed().next().is_some() && disturbed().all(is_of_json),
            ends_answered: ending.iter().any(|it| it.has_answer)
                && ending.iter().all(|it| it.harm.is_none() && !it.has_usual_error),
            has_got_over: !ends_turned_away
                && during.iter().rfind(|it| is_cut(it) || is_turned_away(it)).is_some_and(is_served),
            has_traffic: !during.is_empty(),
            has_answer: during.iter().any(|it| it.has_answer),
            is_broken: disturbed().next().is_some(),
            ends_broken: during.iter().rfind(is_cut).is_some_and(is_last),
            may_end_in_clean_up: during.iter().rfind(is_cut).is_some_and(is_clean_up),
            follows_break: before.iter().any(|it| it.harm.is_some()),
            ends_turned_away,
            is_turned_away: during.iter().any(is_turned_away),
            may_hide_status: self.first_hidden_status.is_some_and(|it| it <= time.end),
        }
    }

    /// Whether it has sent a request into a dead connection before this time. Unlike a refusal, the test may not have noticed.
    pub fn has_lost_request(&self, until: Duration) -> bool {
        let mut samples = self.samples.iter().take_while(|it| it.time.start <= until).enumerate();
        samples.any(|(at, it)| {
            let before = self.samples[..at].iter().rfind(|other| other.node == it.node);
            it.is_stale && (it.requests > 0 || before.is_some_and(|it| it.requests > 0 && !it.has_answer))
        })
    }

    /// The bytes of all its requests.
    pub fn requests(&self) -> u64 {
        self.samples.iter().map(|it| it.requests).sum()
    }

    pub fn last_request(&self) -> Duration {
        self.samples.iter().rfind(|it| it.requests > 0).map_or(Duration::ZERO, |it| it.time.end)
    }

    /// Drops the doubt about unseen statuses, for an experiment, in which no server has an outage behind it.
    pub fn trust_hidden(&mut self) {
        self.first_hidden_status = None;
    }

    /// Takes the last request of a case for refused. That stands in for an outage behind the server, which the test only heard of.
    pub fn refuse_last_request(&mut self, span: Option<&Range<Duration>>) {
        let end = span
            .and_then(|it| self.within(it))
            .map_or(Duration::MAX, |it| it.end.saturating_sub(self.margin));
        if let Some(sample) = self.samples.iter_mut().rfind(|it| it.requests > 0 && it.time.start <= end) {
            sample.harm = Some(Box::new(Harm::Reset));
        }
    }

    /// Notes that this node has just answered its last request with an error of its own. An overloaded server may send
    /// one as soon as it accepts a connection, before any request has reached it.
    pub(super) fn turn_away(&mut self, node: usize, is_usual: bool, is_in_json: bool) {
        let has_request = self.samples.iter().any(|it| it.node == node && it.requests > 0);
        let request =
            self.samples.iter_mut().rfind(|it| it.node == node && (it.requests > 0 || !has_request));
        let Some(request) = request else { return };
        request.is_error_in_json |= is_in_json;
        match is_usual {
            true => request.has_usual_error = true,
            false => _ = request.harm.get_or_insert_with(|| Box::new(Harm::TurnedAway)),
        }
    }

    /// Takes the usual errors of servers for outages if it has got more than the `usual` numbers.
    pub(super) fn compare_errors(&mut self, usual: Failures) {
        if self.failures.outages > usual.outages && usual.outages > 0
            || self.failures.errors > usual.errors && usual.errors > 0
        {
            for sample in self.samples.iter_mut().filter(|it| it.has_usual_error) {
                sample.harm.get_or_insert_with(|| Box::new(Harm::TurnedAway));
            }
        }
    }

    /// The same for those outside the cases with these `spans`, which are known to get errors.
    pub fn place_errors<'a>(&mut self, spans: impl Iterator<Item = Option<&'a Range<Duration>>>) {
        let cases = Vec::from_iter(spans.map(|it| self.time_of(it)));
        let is_outside =
            |time: &Range<Duration>| cases.iter().all(|it| it.end < time.start || time.end < it.start);
        for sample in self.samples.iter_mut().filter(|it| it.has_usual_error && is_outside(&it.time)) {
            sample.harm.get_or_insert_with(|| Box::new(Harm::TurnedAway));
        }
    }

    /// Whether the case with this span has got a server's error before the first fault.
    pub fn has_calm_error(&self, span: Option<&Range<Duration>>) -> bool {
        let case = self.time_of(span);
        self.calm_errors.iter().any(|it| it.start <= case.end && case.start <= it.end)
    }

    /// The bytes of its requests before a time of the wall clock.
    pub fn requests_before(&self, time: Duration) -> Option<u64> {
        let time = time.checked_sub(self.epoch)?;
        Some(self.samples.iter().take_while(|it| it.time.end <= time).map(|it| it.requests).sum())
    }

    /// How long the suite has taken to start, and the bytes of its requests until then. That is the end of the first of these
    /// cases that has got an answer, which includes the shared fixtures; without times it is the first answer.
    pub fn opening<'a>(&self, spans: impl Iterator<Item = &'a Range<Duration>>) -> Option<(Duration, u64)> {
        let first = self.samples.iter().find(|it| it.has_answer)?.time.end;
        let ends = spans.filter_map(|it| Some(self.within(it)?.end)).filter(|end| *end >= first);
        let requests =
            |end| self.samples.iter().filter(|it| it.time.end <= end).map(|it| it.requests).sum::<u64>();
        // A case with most of the traffic is no fixture.
        let end = ends.min().filter(|end| 2 * requests(*end) <= self.requests()).unwrap_or(first);
        Some((end, requests(end)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a second: `a` and `b` are answers of two nodes, `A` is a reset by the first, and `S` a stale one.
    fn exposure(events: &str, seconds: Range<u64>) -> Exposure {
        let at = Duration::from_secs;
        let sample = |(second, event): (u64, char)| Sample {
            time: at(second)..at(second),
            node: usize::from(event == 'b'),
            requests: 1,
            has_answer: event.is_lowercase(),
            harm: event.is_uppercase().then(|| Box::new(Harm::Reset)),
            is_stale: event == 'S',
            has_usual_error: false,
            is_error_in_json: false,
        };
        let samples = (0..).zip(events.chars()).map(sample).collect();
        Timeline { samples, length: at(9), ..Timeline::default() }
            .exposure(Some(&(at(seconds.start)..at(seconds.end))))
    }

    #[test]
    fn a_case_ends_broken_only_if_its_only_node_has_not_answered_since() {
        for (events, expected) in
            [("aA", true), ("AaA", true), ("bA", false), ("aAa", false), ("AbA", false), ("ab", false)]
        {
            assert_eq!(exposure(events, 0..9).ends_broken, expected, "{events}");
        }
    }

    #[test]
    fn a_stale_connection_may_be_a_clean_up_only_if_an_answer_has_followed_the_fault() {
        for (events, expected) in
            [("aAS", false), ("SS", false), ("aAaS", true), ("aS", true), ("aSA", false), ("aSa", false)]
        {
            assert_eq!(exposure(events, 0..9).may_end_in_clean_up, expected, "{events}");
        }
    }

    #[test]
    fn a_status_that_precedes_every_request_turns_the_case_away() {
        let time = Duration::ZERO..Duration::from_secs(1);
        let status = Sample {
            time,
            node: 0,
            requests: 0,
            has_answer: false,
            harm: None,
            is_stale: false,
            has_usual_error: false,
            is_error_in_json: false,
        };
        let mut timeline = Timeline { samples: vec![status], ..Timeline::default() };
        timeline.turn_away(0, false, false);
        assert!(timeline.exposure(None).is_turned_away);
    }

    #[test]
    fn a_case_has_the_breaks_of_its_own_time_unless_that_is_impossible() {
        let seen = |seconds| Some(exposure("aaAaa", seconds)).map(|it| (it.is_broken, it.follows_break));
        assert_eq!([0..1, 3..4, 3..99].map(seen), [(false, false), (false, true), (true, false)].map(Some));
    }
}
