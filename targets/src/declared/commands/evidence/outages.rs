//! Repeats for one execution what another has seen of the faults, without harming any node.
//!
//! Such an outage refuses or holds back requests. It loses no reply and no data.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use squall_cluster::LinkPolicy;

use super::timeline::{Harm, Timeline};

/// An outage lasts for half the time until the next answer, within these bounds, because its end is not seen.
const OVERHANG: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(500));
/// Slow packets with less time between them belong to one outage.
const SLOW_GAP: Duration = Duration::from_secs(1);
/// The bytes of requests before an outage from which on it is aimed.
const NEAR: u64 = 2048;

/// A time in which the test could not use one node.
#[derive(Clone, Copy, Debug)]
pub(in crate::declared::commands) struct Outage {
    /// The bytes of requests before it. Unlike a time, they mark the same place in each execution.
    pub after: u64,
    /// When it was first and last seen.
    seen: (Duration, Duration),
    lasts: Duration,
    node: usize,
    harm: Harm,
}

/// Where an outage begins. Looks are not exact, and requests differ in length between executions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::declared::commands) enum Shift {
    None,
    Earlier,
    Later,
}

impl Outage {
    pub fn time(&self) -> std::ops::Range<Duration> {
        self.seen.0..self.seen.1
    }

    pub fn moved(self, to: impl FnOnce(u64) -> u64) -> Outage {
        Outage { after: to(self.after), ..self }
    }

    fn policies(&self) -> [LinkPolicy; 2] {
        match self.harm {
            Harm::Reset | Harm::TurnedAway => {
                [LinkPolicy { reset: true, ..LinkPolicy::default() }, LinkPolicy::default()]
            }
            Harm::Silence => [LinkPolicy::cut(), LinkPolicy::default()],
            Harm::Slow(policies) => policies,
        }
    }
}

impl Timeline {
    /// Its outages in order.
    pub fn outages(&self, shift: Shift) -> Vec<Outage> {
        let (mut all, mut open) = (Vec::<Outage>::new(), BTreeMap::<usize, (usize, Duration)>::new());
        // The bytes so far, and the time and the bytes of the last look with requests.
        let (mut sent, mut last) = (0_u64, (Duration::ZERO, 0_u64));
        for sample in &self.samples {
            let (harm, now) = (sample.harm.as_deref().copied(), sample.time.end);
            if let Some(&(at, begin)) = open.get(&sample.node) {
                let end = all[at].seen.1;
                let is_slow = matches!(all[at].harm, Harm::Slow(_));
                if if is_slow { now > end + SLOW_GAP } else { sample.has_answer } {
                    all[at].lasts = end - begin + ((now - end) / 2).clamp(OVERHANG.0, OVERHANG.1);
                    open.remove(&sample.node);
                }
            }
            if let Some(harm) = harm {
                let (at, begin) = open.entry(sample.node).or_insert_with(|| {
                    // An outage begins once a request has passed its mark, so the middle of one allows for other lengths.
                    let after = match shift {
                        Shift::None => sent - (last.1 / 2).min(8),
                        Shift::Earlier => (sent - last.1).saturating_sub(8),
                        Shift::Later => sent + (sample.requests / 2).max(1),
                    };
                    all.push(Outage {
                        after,
                        seen: (sample.time.start, now),
                        lasts: Duration::ZERO,
                        node: sample.node,
                        harm,
                    });
                    (all.len() - 1, last.0)
                });
                (all[*at].seen.1, all[*at].lasts) = (now, now - *begin + OVERHANG.1);
                if harm == Harm::Reset && all[*at].harm == Harm::Silence {
                    all[*at].harm = harm;
                }
            }
            if sample.requests > 0 {
                (sent, last) = (sent + sample.requests, (sample.time.start, sample.requests));
            }
        }
        all
    }
}

/// No random fault begins until an execution has sent these bytes of `requests`, and the time `then` has passed.
#[derive(Clone, Copy, Debug)]
pub(in crate::declared::commands) struct Grace {
    pub requests: u64,
    pub then: Duration,
    pub at_most: Duration,
}

/// What squall does to an execution as it proceeds.
#[derive(Debug, Default)]
pub(in crate::declared::commands) struct Disturbance {
    pub grace: Option<Grace>,
    waiting: VecDeque<Outage>,
    /// Each with its end.
    active: Vec<(Duration, Outage)>,
    has_begun: bool,
}

impl Disturbance {
    pub fn of(outages: impl IntoIterator<Item = Outage>) -> Self {
        Disturbance { waiting: outages.into_iter().collect(), ..Disturbance::default() }
    }

    pub fn has_begun(&self) -> bool {
        self.has_begun
    }

    pub(super) fn is_near(&self, requests: u64) -> bool {
        self.active.is_empty() && self.waiting.front().is_some_and(|next| next.after <= requests + NEAR)
    }

    /// The policies of the links to each node, if they change now.
    pub(super) fn advance(&mut self, now: Duration, requests: u64) -> Option<Vec<(usize, [LinkPolicy; 2])>> {
        let mut changes = self.active.extract_if(.., |(end, _)| *end <= now).count();
        while let Some(next) = self.waiting.front().copied().filter(|next| next.after <= requests) {
            self.waiting.pop_front();
            self.active.push((now + next.lasts, next));
            (self.has_begun, changes) = (true, changes + 1);
        }
        (changes > 0).then(|| self.active.iter().map(|(_, it)| (it.node, it.policies())).collect())
    }
}
