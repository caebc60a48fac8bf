//! Whether two additions to a FIFO queue or a stack were in the right order shows only when their elements leave, which is too late for
//! backtracking. So a search that is stuck goes straight back to them, and prefers the other order. This only changes what is tried first.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::elements::Elements;
use crate::linear::problem::Call;

/// An element with more others in its way is not the one that is out of place.
const BLOCKERS_MAX: usize = 8;

/// An addition that should wait, and the one that it should wait for.
pub(super) type Swap = (u32, u32);

#[derive(Default)]
pub(super) struct Repairs {
    /// The object, the step and the call of each addition whose element is there.
    present: BTreeSet<(u32, usize, u32)>,
    step_of: FxHashMap<u32, usize>,
    awaited: FxHashMap<u32, Vec<u32>>,
    count: u64,
}

impl Repairs {
    /// Notes that a call of an object has taken effect at this step, or no longer has.
    pub fn note(&mut self, elements: &Elements, (object, step, call): (u32, usize, u32), is_done: bool) {
        let Some(adder) = elements.adder(call) else { return };
        if adder == call && is_done {
            self.step_of.insert(call, step);
        }
        let Some(&step) = self.step_of.get(&adder) else { return };
        _ = match (adder == call) == is_done {
            true => self.present.insert((object, step, adder)),
            false => self.present.remove(&(object, step, adder)),
        };
    }

    pub fn should_wait(&self, call: u32, is_done: &[bool]) -> bool {
        self.awaited.get(&call).is_some_and(|all| all.iter().any(|&it| !is_done[it as usize]))
    }

    /// The swaps that would let this call take its element, if the times allow them.
    pub fn freeing(&self, elements: &Elements, calls: &[Call], object: u32, taker: u32) -> Option<Vec<Swap>> {
        let adder = elements.adder(taker).filter(|it| *it != taker)?;
        let own = (object, *self.step_of.get(&adder)?, adder);
        self.present.get(&own)?;
        let swaps = match elements.is_stack {
            true => Vec::from_iter(
                self.present
                    .range(own..(object + 1, 0, 0))
                    .skip(1)
                    .take(BLOCKERS_MAX + 1)
                    .map(|it| (adder, it.2)),
            ),
            false => Vec::from_iter(
                self.present.range((object, 0, 0)..own).take(BLOCKERS_MAX + 1).map(|it| (it.2, adder)),
            ),
        };
        let overlap =
            |&(later, earlier): &Swap| calls[earlier as usize].invoked < calls[later as usize].completed;
        ((1..=BLOCKERS_MAX).contains(&swaps.len()) && swaps.iter().all(overlap)).then_some(swaps)
    }

    /// Prefers the orders of one of these ways from now on. Returns the step to go back to.
    pub fn choose(&mut self, ways: &[Vec<Swap>]) -> Option<usize> {
        self.count += 1;
        // The choice varies, so that a way that did not help is not taken for ever.
        let swaps = ways.get(squall_hash::mix(self.count) as usize % ways.len().max(1))?;
        for &(later, earlier) in swaps {
            self.awaited.entry(earlier).or_default().retain(|it| *it != later);
            let awaited = self.awaited.entry(later).or_default();
            awaited.extend((!awaited.contains(&earlier)).then_some(earlier));
        }
        swaps.iter().filter_map(|(later, _)| self.step_of.get(later).copied()).min()
    }
}
