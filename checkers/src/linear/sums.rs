//! Counters, in O(n log n).
//!
//! If every addition has the same amount, the sum says how many took effect, and it does not matter which. Each waits as
//! long as it can, and if a read needs one, the one that completes first goes. This keeps the sum as low as it can be at
//! every moment, so it is exact.
//!
//! With different amounts the problem includes subset sum. Then only [`out_of_bounds`] is quick.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use rustc_hash::FxHashMap;
use squall_history::NEVER;

use super::problem::{Call, Problem};
use crate::models::CounterOp;

/// What is said of a counter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Sums {
    NotThisShape,
    /// The calls that took effect, in a legal order.
    Order(Vec<u32>),
    /// The completion of this call has no explanation.
    Broken(u32),
}

/// A read that is too far from the start, or from an earlier read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OutOfBounds {
    pub earlier: Option<u32>,
    pub read: u32,
    /// The nearest sum that it could have seen.
    pub bound: i128,
}

fn amount(op: CounterOp) -> i64 {
    match op {
        CounterOp::Add(amount) | CounterOp::AddAndGet(amount, _) => amount,
        CounterOp::Read(_) => 0,
    }
}

/// Whether a sum could wrap around, which would make its size meaningless.
fn may_wrap(problem: &Problem<CounterOp>, initial: i64) -> bool {
    let amounts =
        problem.calls.iter().map(|call| i128::from(amount(problem.classes[call.class as usize])).abs());
    amounts.sum::<i128>() + i128::from(initial).abs() > i128::from(i64::MAX)
}

/// The answered calls by completion, each with the number of calls that were invoked before it.
fn completions(calls: &[Call]) -> Vec<(u32, usize)> {
    let mut answered: Vec<u32> =
        (0..calls.len() as u32).filter(|&at| !calls[at as usize].is_open()).collect();
    answered.sort_by_key(|&at| calls[at as usize].completed);
    let invoked = |at: u32| calls.partition_point(|call| call.invoked < calls[at as usize].completed);
    answered.into_iter().map(|at| (at, invoked(at))).collect()
}

pub(crate) fn in_steps(problem: &Problem<CounterOp>, initial: i64) -> Sums {
    let mut amounts =
        problem.classes.iter().filter(|op| !matches!(op, CounterOp::Read(_))).map(|&op| amount(op));
    let step = amounts.next().unwrap_or(1);
    if step == 0 || amounts.any(|other| other != step) || may_wrap(problem, initial) {
        return Sums::NotThisShape;
    }
    // The number of additions that give a sum; `NEVER` if none does.
    let count = |sum: i64| {
        let (distance, step) = (i128::from(sum) - i128::from(initial), i128::from(step));
        u32::try_from(distance / step).ok().filter(|_| distance % step == 0).unwrap_or(NEVER)
    };
    let op = |call: u32| problem.classes[problem.calls[call as usize].class as usize];
    let mut counter = Counter { is_done: vec![false; problem.calls.len()], ..Counter::default() };
    let mut known = 0;
    for (call, invoked) in completions(&problem.calls) {
        for next in known as u32..invoked as u32 {
            match op(next) {
                CounterOp::Add(_) => {
                    counter.additions.push(Reverse((problem.calls[next as usize].completed, next)))
                }
                CounterOp::AddAndGet(_, sum) => _ = counter.fixed.entry(count(sum)).or_insert(next),
                CounterOp::Read(sum) if count(sum) == counter.count => counter.take(next),
                CounterOp::Read(sum) => counter.reads.entry(count(sum)).or_default().push(next),
            }
        }
        known = invoked;
        let last = match op(call) {
            CounterOp::Add(_) => NEVER,
            CounterOp::AddAndGet(_, sum) | CounterOp::Read(sum) => count(sum),
        };
        while !counter.is_done[call as usize] {
            if counter.count >= last || !counter.add() {
                return Sums::Broken(call);
            }
        }
    }
    Sums::Order(counter.order)
}

#[derive(Default)]
struct Counter {
    count: u32,
    /// The pending additions by completion; those that answered with a sum, and reads, by their count.
    additions: BinaryHeap<Reverse<(u32, u32)>>,
    fixed: FxHashMap<u32, u32>,
    reads: FxHashMap<u32, Vec<u32>>,
    is_done: Vec<bool>,
    order: Vec<u32>,
}

impl Counter {
    fn take(&mut self, call: u32) {
        self.is_done[call as usize] = true;
        self.order.push(call);
    }

    /// Lets one addition take effect, if one is pending.
    fn add(&mut self) -> bool {
        self.count += 1;
        let next = self.fixed.remove(&self.count).or_else(|| Some(self.additions.pop()?.0.1));
        let reads = self.reads.remove(&self.count).unwrap_or_default();
        next.inspect(|&call| [call].into_iter().chain(reads).for_each(|call| self.take(call))).is_some()
    }
}

/// The first read that the additions since an earlier read, or since the start, cannot explain, whichever took effect.
pub(crate) fn out_of_bounds(problem: &Problem<CounterOp>, initial: i64) -> Option<OutOfBounds> {
    let found = [1, -1]
        .into_iter()
        .filter(|_| !may_wrap(problem, initial))
        .filter_map(|sign| too_low(problem, initial, sign));
    found.min_by_key(|it| problem.calls[it.read as usize].completed)
}

/// With the sign -1, every number is negated, so this finds a read that is too high.
fn too_low(problem: &Problem<CounterOp>, initial: i64, sign: i128) -> Option<OutOfBounds> {
    let calls = &problem.calls;
    let mut events: Vec<(u32, u32)> =
        (0..).zip(calls).flat_map(|(at, call)| [(call.invoked, at), (call.completed, at)]).collect();
    events.retain(|(rank, _)| *rank != NEVER);
    events.sort_unstable();
    // The sums of the answered gains, and of all losses, that have begun and that have ended.
    let (mut gains, mut losses) = ([0i128; 2], [0i128; 2]);
    // The best earlier read if the gains since then are ignored, and if they count; as a sum without later losses.
    let mut best = [(sign * i128::from(initial), None); 2];
    let mut pending = BTreeMap::new();
    for (rank, at) in events {
        let (call, op) = (calls[at as usize], problem.classes[calls[at as usize].class as usize]);
        let (has_ended, change) = (rank == call.completed, sign * i128::from(amount(op)));
        gains[usize::from(has_ended)] += if call.is_open() { 0 } else { change.max(0) };
        losses[usize::from(has_ended)] += (-change).max(0);
        let CounterOp::Read(sum) = op else { continue };
        let sum = sign * i128::from(sum);
        let Some(((least, earlier), lost)) = pending.remove(&at) else {
            pending.insert(at, (best[0].max((best[1].0 + gains[1], best[1].1)), losses[1]));
            continue;
        };
        if sum < least - losses[0] {
            return Some(OutOfBounds { earlier, read: at, bound: sign * (least - losses[0]) });
        }
        best = [best[0].max((sum + lost, Some(at))), best[1].max((sum + lost - gains[0], Some(at)))];
    }
    None
}
