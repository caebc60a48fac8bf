//! The steps of a story that tell of threads which wait until the run ends.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use squall_checkers::run::windows;
use squall_facts::activity::Verb;
use squall_facts::story::{Event, Rank};
use squall_reports::internal::StepKind;
use squall_simulated::internal::Blocked;

use super::tell::Teller;
use crate::run::siblings::{Siblings, of_wait, still_blocked};

/// A thread is stuck if it waits for so many nanoseconds.
const STUCK: u64 = 2_000_000_000;
const TOLD: usize = 3;

impl Teller<'_> {
    /// Whether a thread has fallen idle before its process got any request, as after a restart.
    fn is_fresh(&self, wait: &Blocked) -> bool {
        self.trails.is_some_and(|trails| {
            let before =
                trails.activity.actions.iter().take_while(|it| it.at <= self.since_origin(wait.since));
            before
                .filter(|it| it.process == wait.process)
                .all(|it| it.verb != Verb::Receive || it.amount == 0)
        })
    }

    /// Goroutines, and threads with a timeout, that wait where those of the twin do not, or sleep far longer.
    pub(super) fn stuck(&mut self) {
        let (witnessed, Some(twin), mut told) = (self.witnessed, self.twin, BTreeSet::new()) else { return };
        // Those would only wait for the thread that is blocked for good.
        if self.facts.iter().any(|(_, it)| it.kind == StepKind::Blocked && !it.fields.locations.is_empty()) {
            return;
        }
        let is_stuck = |it: &&Blocked| {
            let is_idle = |longest: &u64| {
                *longest >= STUCK / 2
                    || !["sleep", "Lock", "send", "RoundTrip"].iter().any(|word| it.call.contains(word))
            };
            it.until - it.since >= STUCK
                && (self.trouble_begins()..self.until).contains(&self.since_origin(it.since))
                && it.stack.iter().any(|it| it.line.is_some())
// Libraries have threads that look for work now and then.
&& (it.timeout.is_none() || it.call.contains("sleep") || it.stack.iter().any(|it| self.code.find(&it.file).is_some()))
&& !twin.waits.get(&it.stack).is_some_and(is_idle)
        };
        let mut all = Vec::from_iter(witnessed.waiting.iter().filter(is_stuck));
        all.sort_by_key(|it| (it.since, Reverse(it.stack.len())));
        for wait in all.iter().filter(|it| told.insert(&it.stack)).take(TOLD) {
            let stuck = Event::Stuck {
                call: wait.call.clone(),
                count: all.iter().filter(|it| (it.process, &it.stack) == (wait.process, &wait.stack)).count()
                    as u64,
                timeout: wait.timeout,
                waited: wait.until - wait.since,
                backtrace: self.code.locations(&wait.stack),
            };
            self.add(Rank::Evidence, self.since_origin(wait.since), Some(self.host(wait.host)), &stuck);
        }
    }

    /// Calls that never return, and do in passing runs.
    pub(super) fn blocked(&mut self, siblings: &Siblings) {
        let (witnessed, mut told) = (self.witnessed, BTreeSet::new());
        let mut waits: Vec<_> =
            still_blocked(witnessed).filter(|it| siblings.is_only_in_failing(of_wait(it))).collect();
        // A thread that falls idle late in the run has nothing to do with the faults.
        let healed = windows(self.history).iter().map(|it| it.to()).max().unwrap_or(0).min(self.until);
        waits.retain(|it| self.since_origin(it.since) <= healed.midpoint(self.since_origin(it.until)));
        // One that has been idle since before the trouble is so in passing runs too, which may be too short to show it.
        waits.retain(|it| {
            it.peer.is_some() || self.since_origin(it.since) >= self.trouble_begins() && !self.is_fresh(it)
        });
        // One that waits where those of the twin do only lacks work.
        waits.retain(|it| {
            it.peer.is_some()
                || it.stack.is_empty()
                || self.twin.is_none_or(|twin| !twin.waits.contains_key(&it.stack))
        });
        // In a program with lines, a thread without any belongs to the runtime.
        let has_lines = |wait: &Blocked| {
            let activity = self.trails.map(|it| &it.activity);
            activity.is_some_and(|all| {
                all.actions.iter().any(|it| {
                    it.process == wait.process && all.stacks[it.stack].iter().any(|it| it.line.is_some())
                })
            })
        };
        waits.retain(|it| it.peer.is_some() || !it.stack.is_empty() || !has_lines(it));
        // Threads that wait for work from one that is stuck on a connection are only a consequence.
        let has_peer = waits.iter().any(|it| it.peer.is_some());
        waits.retain(|it| it.peer.is_some() == has_peer);
        // So are those that wait for their next connection.
        waits.retain(|it| !["accept", "epoll"].iter().any(|call| it.call.starts_with(call)));
        waits.sort_by_key(|it| (it.stack.is_empty(), it.since));
        for wait in waits.into_iter().filter(|it| told.insert((it.host, of_wait(it), &it.stack))).take(TOLD) {
            let (node, since) = (self.host(wait.host), self.since_origin(wait.since));
            let blocked = Event::Blocked {
                program: wait.program.clone(),
                call: wait.call.clone(),
                peer: wait.peer.map(|(host, port)| (self.host(host), port)),
                waited: wait.until - wait.since,
                passing_runs: siblings.passing.runs,
                backtrace: self.code.locations(&wait.stack),
            };
            self.add(Rank::Evidence, since, Some(node), &blocked);
        }
    }
}
