//! Tells at once if an element that is added to a FIFO queue or a stack would be in the way of one that leaves before it.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use squall_history::{History, NEVER, Op, Outcome};

use crate::linear::problem::Call;
use crate::models::Rule;

/// The call that takes an element. One that is never taken has `NEVER` for all but its object.
#[derive(Clone, Copy)]
struct Take {
    object: u32,
    process: u32,
    call: u32,
    invoked: u32,
    completed: u32,
}

/// The elements that only one call adds.
#[derive(Default)]
pub(super) struct Elements {
    pub is_stack: bool,
    /// By the call that adds the element, and by the one that takes it.
    of_adder: FxHashMap<u32, Take>,
    of_taker: FxHashMap<u32, Take>,
    adder_of_taker: FxHashMap<u32, u32>,
    /// The takes that a new element would block: in a queue those of elements still to come, in a stack those of the present ones.
    /// Each has its object first.
    by_end: BTreeSet<(u32, u32)>,
    by_process: BTreeSet<(u32, u32, u32)>,
}

fn adds(op: &Op<'_>) -> bool {
    matches!(op.f, "enqueue" | "push") && op.outcome != Outcome::Fail
}

impl Elements {
    pub fn of(history: &History, calls: &[Call], rule: Rule) -> Self {
        let mut all = Elements { is_stack: rule == Rule::Newest, ..Elements::default() };
        let ops = || {
            let calls = (0..).zip(calls).filter(|_| matches!(rule, Rule::Oldest | Rule::Newest));
            calls.map(|(at, call)| (at, history.op(call.index as usize)))
        };
        let takes = FxHashMap::from_iter(
            ops().filter(|it| !adds(&it.1)).map(|(at, op)| ((op.key, op.output), (at, op))),
        );
        // An unanswered call may have taken any element.
        let are_known = ops().all(|(_, op)| adds(&op) || op.outcome == Outcome::Ok);
        let (mut adders, mut objects) = (FxHashMap::default(), FxHashMap::default());
        for (at, op) in ops().filter(|it| adds(&it.1)) {
            adders.entry((op.key, op.input)).and_modify(|only| *only = None).or_insert(Some(at));
        }
        for (element, adder) in adders.into_iter().filter_map(|(element, only)| Some((element, only?))) {
            let fresh = objects.len() as u32;
            let object = *objects.entry(element.0).or_insert(fresh);
            match takes.get(&element) {
                Some(&(call, Op { process, invoked, completed, .. })) => {
                    let take = Take { object, process, call, invoked, completed };
                    all.of_adder.insert(adder, take);
                    all.of_taker.insert(call, take);
                    all.adder_of_taker.insert(call, adder);
                    all.set(take, !all.is_stack);
                }
                None if are_known => {
                    all.of_adder.insert(
                        adder,
                        Take { object, process: NEVER, call: NEVER, invoked: NEVER, completed: NEVER },
                    );
                }
                None => {}
            }
        }
        all
    }

    fn set(&mut self, take: Take, is_blockable: bool) {
        let (end, place) = ((take.object, take.completed), (take.object, take.process, take.call));
        _ = match is_blockable && take.call != NEVER {
            true => (self.by_end.insert(end), self.by_process.insert(place)),
            false => (self.by_end.remove(&end), self.by_process.remove(&place)),
        };
    }

    /// Notes that a call has taken effect, or no longer has.
    pub fn note(&mut self, call: u32, is_done: bool) {
        if let Some(&take) = self.of_adder.get(&call) {
            self.set(take, is_done == self.is_stack);
        } else if let Some(&take) = self.of_taker.get(&call).filter(|_| self.is_stack) {
            self.set(take, !is_done);
        }
    }

    /// The call that adds the element that this one adds or takes.
    pub fn adder(&self, call: u32) -> Option<u32> {
        self.of_adder.get(&call).map(|_| call).or_else(|| self.adder_of_taker.get(&call).copied())
    }

    pub fn would_block(&self, call: u32) -> bool {
        self.of_adder.get(&call).is_some_and(|&Take { object, process, call, invoked, .. }| {
            self.by_end.range((object, 0)..(object, invoked)).next().is_some()
                || self.by_process.range((object, process, 0)..(object, process, call)).next().is_some()
        })
    }
}
