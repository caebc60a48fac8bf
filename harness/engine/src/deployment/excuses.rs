//! Which nodes may give up: a program that meets a disk which fails it, or runs out of memory, may stop, and
//! one whose data was spoilt may refuse to serve for ever. Neither is held against it.
//!
//! Also the book of whose disk is harmed, so that a run can stay within what a correct system must survive.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A program may take notice a little after the harm has ended.
const GRACE: Duration = Duration::from_secs(3);
/// How much longer that may take on a node that another fault slows.
const SLACK: Duration = Duration::from_secs(7);
const SOCKETS: &str = " after an error of a socket";
const LOST_PROCESS: &str = " after `oom-kill` had killed a process";

/// The nodes that may give up without blame, and those whose disks were harmed.
#[derive(Debug, Default)]
pub struct Excuses(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    now: BTreeMap<usize, BTreeSet<u32>>,
    periods: BTreeMap<usize, Vec<Period>>,
    /// The faults that now pause or slow each node, and up to when its grace has made up for them.
    hindrances: BTreeMap<usize, (BTreeMap<u32, Hindrance>, Instant)>,
    /// When each node's data was first spoilt.
    spoilt: BTreeMap<usize, Instant>,
    /// The faults of each node's disk or memory, apart from those that are known to have had no effect.
    data_faults: BTreeMap<usize, BTreeSet<u32>>,
    /// The last reason that each node had apart from those.
    other_reasons: BTreeMap<usize, &'static str>,
    /// When each node was first excused.
    since: BTreeMap<usize, Instant>,
    /// Whether the nodes that may have stopped serving were restarted after the faults.
    were_restarted: bool,
    /// The nodes that lack a restart which their system rules out. They count as spoilt too.
    abandoned: BTreeSet<usize>,
}

/// A time in which a node had one fault or several.
#[derive(Debug)]
struct Period {
    begin: Instant,
    /// It begins when the last of them ends.
    grace: Option<Range<Instant>>,
    /// Its faults, apart from those that are known to have had no effect.
    faults: BTreeSet<u32>,
    /// What is left of [`SLACK`]. `None` once no program runs that has met these faults.
    slack: Option<Duration>,
}

/// What keeps a program from exiting in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Hindrance {
    Pause,
    Slowness,
}

impl Inner {
    /// Adds to a node's grace the time for which it has been hindered so far.
    fn prolong(&mut self, node: usize) {
        let now = Instant::now();
        let Some((all, since)) = self.hindrances.get_mut(&node) else { return };
        let since = std::mem::replace(since, now);
        let period = self.periods.get_mut(&node).and_then(|all| all.last_mut());
        if let Some(Period { grace: Some(grace), slack: Some(slack), faults, .. }) = period
            && !faults.is_empty()
            && since < grace.end
        {
            let mut lost = now - since.max(grace.start);
            if !all.values().any(|it| *it == Hindrance::Pause) {
                lost = lost.min(*slack);
                *slack -= lost;
            }
            grace.end += lost;
        }
    }

    fn hinder(&mut self, id: u32, node: usize, by: Hindrance) {
        self.prolong(node);
        self.hindrances.entry(node).or_insert_with(|| (BTreeMap::new(), Instant::now())).0.insert(id, by);
    }
}

impl Excuses {
    fn with<T>(&self, act: impl FnOnce(&mut Inner) -> T) -> T {
        act(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Fault `id` harms a node so that it may give up.
    pub fn begin(&self, id: u32, node: usize) {
        self.excuse(id, node);
        self.with(|inner| inner.data_faults.entry(node).or_default().insert(id));
    }

    fn excuse(&self, id: u32, node: usize) {
        self.with(|inner| {
            let ids = inner.now.entry(node).or_default();
            let period = ids.is_empty().then(|| Period {
                begin: Instant::now(),
                grace: None,
                faults: BTreeSet::new(),
                slack: Some(SLACK),
            });
            let periods = inner.periods.entry(node).or_default();
            periods.extend(period);
            periods.last_mut().into_iter().for_each(|it| _ = it.faults.insert(id));
            ids.insert(id);
            inner.since.entry(node).or_insert_with(Instant::now);
        });
    }

    /// Like [`Excuses::begin`], for an error of a socket. The program may exit, but has no data to protect by staying deaf.
    #[doc(hidden)]
    pub fn begin_for_sockets(&self, id: u32, node: usize) {
        self.begin_without_data(id, node, SOCKETS);
    }

    /// The same for a node that has lost one of its processes.
    #[doc(hidden)]
    pub fn begin_for_lost_process(&self, id: u32, node: usize) {
        self.begin_without_data(id, node, LOST_PROCESS);
    }

    /// The same for a node that leaves or joins its cluster.
    #[doc(hidden)]
    pub fn begin_for_membership(&self, id: u32, node: usize) {
        self.begin_without_data(id, node, " while its membership changed");
    }

    fn begin_without_data(&self, id: u32, node: usize, reason: &'static str) {
        self.excuse(id, node);
        self.with(|inner| inner.other_reasons.insert(node, reason));
    }

    /// The end of a sentence that says why an excused node may give up.
    pub(crate) fn reason(&self, node: usize) -> &'static str {
        let other = self.with(|inner| inner.other_reasons.get(&node).copied());
        other.filter(|_| !self.is_for_data(node)).unwrap_or(" after a fault of its disk or memory")
    }

    pub(super) fn is_for_shortage(&self, node: usize) -> bool {
        [SOCKETS, LOST_PROCESS].contains(&self.reason(node))
    }

    /// Whether a fault has ever reached a node's disk or memory.
    pub(crate) fn is_for_data(&self, node: usize) -> bool {
        self.is_spoilt(node)
            || self.with(|inner| inner.data_faults.get(&node).is_some_and(|ids| !ids.is_empty()))
    }

    /// Fault `id` has failed no call of the node, which therefore has no reason to stop serving.
    #[doc(hidden)]
    pub fn note_no_effect(&self, id: u32, node: usize) {
        self.with(|inner| {
            inner.data_faults.entry(node).or_default().remove(&id);
            inner.periods.get_mut(&node).and_then(|all| all.last_mut()).map(|it| it.faults.remove(&id))
        });
    }

    /// Fault `id` no longer harms the node.
    pub fn end(&self, id: u32, node: usize) {
        self.with(|inner| {
            if inner.now.get_mut(&node).is_some_and(|ids| ids.remove(&id) && ids.is_empty())
                && let Some(period) = inner.periods.get_mut(&node).and_then(|all| all.last_mut())
            {
                let now = Instant::now();
                period.grace = Some(now..now + GRACE);
            }
        });
    }

    /// All programs of a node start anew, so none is still busy with a fault that is over.
    pub(super) fn note_fresh_start(&self, node: usize) {
        self.with(|inner| {
            inner.prolong(node);
            let period = inner.periods.get_mut(&node).and_then(|all| all.last_mut());
            period.into_iter().filter(|it| it.grace.is_some()).for_each(|it| it.slack = None);
        });
    }

    pub(super) fn note_pause(&self, id: u32, node: usize) {
        self.with(|inner| inner.hinder(id, node, Hindrance::Pause));
    }

    /// Fault `id` slows a node, so that a program may need longer to exit.
    #[doc(hidden)]
    pub fn hinder(&self, id: u32, node: usize) {
        self.with(|inner| inner.hinder(id, node, Hindrance::Slowness));
    }

    /// Fault `id` no longer pauses or slows it. `None` stands for all faults.
    #[doc(hidden)]
    pub fn unhinder(&self, id: Option<u32>, node: usize) {
        self.with(|inner| {
            inner.prolong(node);
            inner.hindrances.retain(|of, (ids, _)| {
                ids.retain(|it, _| *of != node || id.is_some_and(|id| id != *it));
                !ids.is_empty()
            });
        });
    }

    /// Ends the grace after a node's last fault, because its programs have started anew and never met that fault.
    #[doc(hidden)]
    pub fn end_grace(&self, node: usize) {
        self.with(|inner| {
            inner.prolong(node);
            if let Some(grace) = inner.periods.get_mut(&node).and_then(|all| all.last_mut()?.grace.as_mut()) {
                grace.end = Instant::now().min(grace.end);
            }
        });
    }

    /// When the node's last fault ended, if its grace lasts.
    pub(super) fn grace_since(&self, node: usize) -> Option<Instant> {
        self.with(|inner| inner.prolong(node));
        let grace = self.with(|inner| inner.periods.get(&node)?.last()?.grace.clone())?;
        (Instant::now() < grace.end).then_some(grace.start)
    }

    pub(super) fn note_restart(&self) {
        self.with(|inner| inner.were_restarted = true);
    }

    pub(super) fn were_restarted(&self) -> bool {
        self.with(|inner| inner.were_restarted)
    }

    /// Returns whether that is new.
    pub(super) fn abandon(&self, node: usize) -> bool {
        self.spoil(node);
        self.with(|inner| inner.abandoned.insert(node))
    }

    pub(crate) fn abandoned(&self) -> BTreeSet<usize> {
        self.with(|inner| inner.abandoned.clone())
    }

    /// A node's data was spoilt for good.
    pub fn spoil(&self, node: usize) {
        self.with(|inner| {
            inner.spoilt.entry(node).or_insert_with(Instant::now);
            inner.since.entry(node).or_insert_with(Instant::now);
        });
    }

    /// Whether a node may give up now.
    pub fn now(&self, node: usize) -> bool {
        self.at(node, Instant::now())
    }

    /// Whether a node was allowed to give up at that time.
    pub(crate) fn at(&self, node: usize, time: Instant) -> bool {
        self.with(|inner| inner.prolong(node));
        let covers = |it: &Period| it.begin <= time && it.grace.as_ref().is_none_or(|grace| time < grace.end);
        self.was_spoilt(node, time)
            || self.with(|inner| inner.periods.get(&node).into_iter().flatten().any(covers))
    }

    pub(crate) fn was_spoilt(&self, node: usize, time: Instant) -> bool {
        self.with(|inner| inner.spoilt.get(&node).is_some_and(|since| *since <= time))
    }

    /// Whether a node could ever give up with reason.
    pub fn ever(&self, node: usize) -> bool {
        self.since(node).is_some()
    }

    /// When a node was first given a reason.
    pub(crate) fn since(&self, node: usize) -> Option<Instant> {
        self.with(|inner| inner.since.get(&node).copied())
    }

    /// Whether a node's data was spoilt.
    pub fn is_spoilt(&self, node: usize) -> bool {
        self.with(|inner| inner.spoilt.contains_key(&node))
    }

    /// Those of `wanted` that may be harmed so that no more than a minority of so many nodes is harmed, those
    /// included that are harmed now or were spoilt: who is harmed already comes first.
    pub fn within_minority(&self, wanted: &[usize], nodes: usize) -> Vec<usize> {
        self.within_minority_of(wanted, 0..nodes)
    }

    /// Like [`Excuses::within_minority`], within a group of nodes such as a role.
    #[doc(hidden)]
    pub fn within_minority_of(&self, wanted: &[usize], group: Range<usize>) -> Vec<usize> {
        let mut harmed = self.harmed();
        harmed.retain(|node| group.contains(node));
        let most = group.len().saturating_sub(1) / 2;
        let wanted: Vec<usize> = wanted.iter().copied().filter(|node| group.contains(node)).collect();
        let (again, fresh): (Vec<usize>, Vec<usize>) = wanted.iter().partition(|n| harmed.contains(n));
        let mut may = again;
        for node in fresh {
            if harmed.len() < most {
                harmed.insert(node);
                may.push(node);
            }
        }
        may
    }

    /// Whether harming these too would be more than a minority can bear.
    pub fn exceeds_minority(&self, wanted: &[usize], nodes: usize) -> bool {
        let mut harmed = self.harmed();
        harmed.extend(wanted);
        2 * harmed.len() >= nodes
    }

    fn harmed(&self) -> BTreeSet<usize> {
        self.with(|inner| {
            let now = inner.now.iter().filter(|(_, ids)| !ids.is_empty()).map(|(node, _)| *node);
            now.chain(inner.spoilt.keys().copied()).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minority_stays_a_minority_however_often_it_is_asked() {
        let excuses = Excuses::default();
        assert_eq!(excuses.within_minority(&[4, 1, 2], 5), [4, 1]);
        excuses.begin(0, 4);
        excuses.spoil(1);
        assert_eq!(excuses.within_minority(&[2, 3], 5), [0usize; 0]);
        assert_eq!(excuses.within_minority(&[2, 1], 5), [1], "who is harmed already may be again");
        assert!(excuses.exceeds_minority(&[2], 5) && !excuses.exceeds_minority(&[1, 4], 5));
        excuses.end(0, 4);
        assert_eq!(excuses.within_minority(&[2, 3], 5), [2], "spoilt data stays spoilt");
        assert_eq!(excuses.within_minority(&[0], 2), [0usize; 0], "of two nodes none is a minority");
    }

    #[test]
    fn only_a_fault_that_reaches_the_data_lets_a_node_stop_serving() {
        let excuses = Excuses::default();
        excuses.begin_for_sockets(1, 0);
        excuses.begin_for_membership(2, 0);
        excuses.begin(3, 0);
        excuses.note_no_effect(3, 0);
        assert!(excuses.now(0) && !excuses.is_for_data(0));
        excuses.begin(4, 0);
        excuses.begin_for_sockets(5, 0);
        assert!(excuses.is_for_data(0));
    }

    #[test]
    fn an_excuse_lasts_a_little_longer_than_the_harm() {
        let excuses = Excuses::default();
        assert!(!excuses.now(0));
        excuses.begin(3, 0);
        excuses.begin(4, 0);
        excuses.end(3, 0);
        assert!(excuses.now(0));
        excuses.end(4, 0);
        assert!(excuses.now(0) && excuses.ever(0) && !excuses.is_spoilt(0));
        assert!(!excuses.now(1) && !excuses.ever(1));
    }
}
