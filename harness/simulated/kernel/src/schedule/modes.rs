//! Adversarial schedules for the threads of a node.
//!
//! Computing takes no virtual time, so a thread that merely loses its turn is back before the next request arrives. Each
//! mode therefore stalls threads. A budget keeps the total of the stalls below half of the elapsed time.

use crate::{Bits, Kernel, Random, errno};

/// A stall takes this multiple of its length from the budget.
const STALL_PRICE: u64 = 2;
/// An unused budget accumulates for at most so long.
const SAVINGS: u64 = 20_000_000;
/// A stall is between the longest one and that divided by two to this power.
pub(super) const STALL_OCTAVES: u64 = 8;
/// One in so many calls is stalled, if the budget allows.
const STALL_ODDS: u64 = 16;
/// One in so many calls lowers its thread's priority.
const CHANGE_ODDS: u64 = 128;
/// One in so many switches lasts up to `SWITCH_MAX` nanoseconds.
const SWITCH_ODDS: u64 = 4;
const SWITCH_MAX: u64 = 400_000;

/// A kind of schedule.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Threads are stalled between instructions.
    Preempt,
    /// Threads are stalled at calls.
    Stall,
    /// The thread with the highest priority runs. Priorities are random and change rarely (PCT).
    Priorities,
    /// Threads switch at every call.
    Switch,
}

/// The schedule of one node.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(super) struct NodeSchedule {
    /// How many injections want each mode.
    wanted: [u32; 4],
    longest: u64,
    /// Priorities are derived from this.
    salt: u64,
    /// From when the budgets allow stalls and single steps again.
    pub stalls_from: u64,
    pub steps_from: u64,
    /// The highest address at which a goroutine was single-stepped.
    pub highest_code: u64,
    stalls: u64,
    pub preemptions: u64,
    stalled_nanos: u64,
}

impl NodeSchedule {
    pub const DEFAULT: NodeSchedule = NodeSchedule {
        wanted: [0; 4],
        longest: 0,
        salt: 0,
        stalls_from: 0,
        steps_from: 0,
        highest_code: 0,
        stalls: 0,
        preemptions: 0,
        stalled_nanos: 0,
    };

    pub fn has(&self, mode: Mode) -> bool {
        self.wanted[mode as usize] > 0
    }
}

/// Takes `price` from a budget, which is the time from which it can be used again.
pub(super) fn spend(budget: &mut u64, now: u64, price: u64) {
    *budget = (*budget).max(now.saturating_sub(SAVINGS)).saturating_add(price);
}

impl Kernel {
    pub(crate) fn begin_schedule(&mut self, node: usize, mode: u64, longest: u64) -> i64 {
        let schedule = &mut self.scheduler.nodes[node];
        let Some(wanted) = schedule.wanted.get_mut(mode as usize) else { return errno::EINVAL };
        *wanted += 1;
        (schedule.longest, schedule.salt) = (longest, self.streams.threads(node as u8).draw());
        (schedule.stalls_from, schedule.steps_from) = (self.now, self.now);
        0
    }

    pub(crate) fn end_schedule(&mut self, node: usize, mode: u64) -> i64 {
        let schedule = &mut self.scheduler.nodes[node];
        let Some(wanted) = schedule.wanted.get_mut(mode as usize) else { return errno::EINVAL };
        *wanted = wanted.saturating_sub(1);
        if schedule.wanted == [0; 4] {
            self.end_stalls(holder(node));
        }
        0
    }

    /// How many stalls there were on a node, how many of them between instructions, and their total length.
    pub(crate) fn scheduled(&self, node: usize) -> [u64; 3] {
        let schedule = &self.scheduler.nodes[node];
        [schedule.stalls, schedule.preemptions, schedule.stalled_nanos]
    }

    pub(super) fn switches_at_every_call(&self) -> bool {
        self.running_node().is_some_and(|node| self.scheduler.nodes[node].has(Mode::Switch))
    }

    /// Applies the node's schedule to a call of the running thread. True: others may go first. A thread that `yields`
    /// probably waits for another one.
    pub(super) fn interferes(&mut self, yields: bool) -> bool {
        let Some(node) = self.running_node() else { return false };
        if self.scheduler.nodes[node].wanted == [0; 4] {
            return false;
        }
        let (schedule, now) = (self.scheduler.nodes[node], self.now);
        let affordable = schedule.stalls_from <= now;
        let crowded = self.runnable.and(&self.owned[self.process()]).count() > 1;
        let stalls = schedule.has(Mode::Stall) || schedule.has(Mode::Preempt) && self.is_alone(node);
        let random = self.streams.threads(node as u8);
        if stalls && affordable && random.below(STALL_ODDS) == 0 {
            self.stall_at_random(node, STALL_OCTAVES);
            return true;
        }
        if schedule.has(Mode::Switch) && affordable && random.below(SWITCH_ODDS) == 0 {
            let length = 1 + random.below(SWITCH_MAX.min(schedule.longest).max(1));
            self.stall_for(node, length);
            return true;
        }
        if schedule.has(Mode::Priorities) && (yields || random.below(CHANGE_ODDS) == 0) {
            self.marks(self.current as usize).demoted = now;
            if affordable && !yields {
                self.stall_at_random(node, STALL_OCTAVES);
            }
            return true;
        }
        crowded && (schedule.has(Mode::Priorities) || schedule.has(Mode::Switch))
    }

    /// Whether the running thread is the only one of its node. Nobody else could then see its memory change.
    pub(super) fn is_alone(&self, node: usize) -> bool {
        let here =
            || self.processes[self.places()].iter().filter(|p| usize::from(p.host) == node && p.threads > 0);
        self.processes[self.process()].threads == 1 && here().count() == 1
    }

    /// Stalls the running thread for a time whose logarithm is about uniform, within so many octaves of the longest.
    pub(super) fn stall_at_random(&mut self, node: usize, octaves: u64) {
        let random = self.streams.threads(node as u8);
        let most = (self.scheduler.nodes[node].longest >> random.below(octaves)).max(2);
        let length = most - random.below(most / 2);
        self.stall_for(node, length);
    }

    fn stall_for(&mut self, node: usize, length: u64) {
        let schedule = &mut self.scheduler.nodes[node];
        spend(&mut schedule.stalls_from, self.now, STALL_PRICE.saturating_mul(length));
        schedule.stalls += 1;
        schedule.stalled_nanos = schedule.stalled_nanos.saturating_add(length);
        self.stall(self.current as usize, self.now.saturating_add(length), holder(node));
        self.note_interruption(crate::activity::Reason::Stall, length);
    }

    /// The thread that runs when the scheduler has drawn `drawn`: under priorities, the first ready one of its node.
    pub(super) fn by_priority(&self, drawn: usize, ready: &Bits) -> usize {
        let host_of = |thread: usize| self.processes[usize::from(self.threads[thread].process)].host;
        let host = host_of(drawn);
        let Some(schedule) = self.scheduler.nodes.get(usize::from(host)).filter(|s| s.has(Mode::Priorities))
        else {
            return drawn;
        };
        let rank = |&thread: &usize| {
            let (id, marks) = (self.threads[thread].id, &self.scheduler.marks[thread]);
            let demoted = if marks.thread == id { marks.demoted } else { 0 };
            (demoted, Random::new(schedule.salt ^ u64::from(id)).draw())
        };
        ready.iter().filter(|&thread| host_of(thread) == host).min_by_key(rank).unwrap_or(drawn)
    }
}

/// The holder of the stalls of a node's schedule. Lower numbers belong to triggers.
fn holder(node: usize) -> u8 {
    u8::MAX - node as u8
}
