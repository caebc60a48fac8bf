//! The other order of search: one way is followed as far as it goes, and what led nowhere is never tried again.
//!
//! [`super::search`] holds all that can have happened at one moment; where that is too much to hold, a single way through
//! may be found at once, or all of them end soon. Both are complete for every specification (J. Wing and C. Gong 1993,
//! with the memory of G. Lowe 2017).
//!
//! A place is a completion that is due, a state, and which pending operations have taken effect. From there the operation
//! that is due goes next, or another one before it. Operations that only observe are taken where they fit: nothing is
//! lost by that.

use rustc_hash::FxHashSet;

use super::events::{Step, steps};
use super::mask::Mask;
use super::search::{Effort, Found, Task};
use super::spec::{NONE, Spec};
use crate::models::Effect;
use crate::{Budget, Exhausted, Share};

/// What was found; of a legal history the calls that took effect, in order.
pub(crate) struct Deep {
    pub found: Found,
    pub effort: Effort,
    pub order: Vec<u32>,
}

/// Searches from the specification's own start, with masks as wide as these calls need.
pub(crate) fn deep<'a>(spec: Spec<'a>, task: Task<'a>, budget: &Budget) -> Deep {
    let (steps, slots) = steps(task.calls);
    match slots {
        0..=64 => Walk::<[u64; 1]>::new(spec, task, steps, slots).run(budget),
        65..=128 => Walk::<[u64; 2]>::new(spec, task, steps, slots).run(budget),
        129..=256 => Walk::<[u64; 4]>::new(spec, task, steps, slots).run(budget),
        _ => Walk::<Box<[u64]>>::new(spec, task, steps, slots).run(budget),
    }
}

/// Where the walk stands.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Place<K> {
    /// The next step.
    at: u32,
    state: u32,
    /// Slots of pending operations that have taken effect.
    done: K,
}

/// A place to come back to, and what has not been tried from there.
struct Fork<K> {
    place: Place<K>,
    order: usize,
    // Its slots in `untried` begin here.
    untried: usize,
}

struct Walk<'a, K> {
    spec: Spec<'a>,
    task: Task<'a>,
    steps: Vec<Step>,
    now: Place<K>,
    // The call in each slot at this step.
    pending: Vec<u32>,
    order: Vec<u32>,
    seen: FxHashSet<Place<K>>,
    forks: Vec<Fork<K>>,
    untried: Vec<u32>,
    furthest: usize,
    made: u64,
}

impl<'a, K: Mask> Walk<'a, K> {
    fn new(mut spec: Spec<'a>, task: Task<'a>, steps: Vec<Step>, slots: usize) -> Self {
        let state = spec.init();
        Walk {
            spec,
            task,
            steps,
            now: Place { at: 0, state, done: K::empty(slots) },
            pending: vec![NONE; slots],
            order: Vec::new(),
            seen: FxHashSet::default(),
            forks: Vec::new(),
            untried: Vec::new(),
            furthest: 0,
            made: 0,
        }
    }

    fn run(mut self, budget: &Budget) -> Deep {
        let found = self.walk(&mut Share::new(budget));
        let effort = Effort { made: self.made, widest: 0 };
        Deep { found, effort, order: self.order }
    }

    fn walk(&mut self, budget: &mut Share<'_>) -> Found {
        if let Err(why) = self.spend(budget) {
            return Found::Spent { why, call: 0 };
        }
        loop {
            self.forward();
            self.furthest = self.furthest.max(self.now.at as usize);
            if self.now.at as usize == self.steps.len() {
                return Found::Linearizable;
            }
            if self.seen.insert(self.now.clone()) {
                self.fork();
            }
            let Some(slot) = self.back() else {
                return Found::Fatal { call: self.steps[self.furthest].call, last: Vec::new() };
            };
            self.take(slot as usize);
            self.made += 1;
            // A step looks at every pending operation, and there may be thousands.
            if self.made.is_multiple_of((1 << 16) / self.pending.len().clamp(64, 1 << 16) as u64)
                && let Err(why) = self.spend(budget)
            {
                return Found::Spent { why, call: self.steps[self.furthest].call };
            }
        }
    }

    fn spend(&self, budget: &mut Share<'_>) -> Result<(), Exhausted> {
        if self.made > self.task.most_made {
            return Err(Exhausted::Time);
        }
        let place = 16 + 8 * self.now.done.words().len() as u64;
        let held = (1 + 2 * self.seen.capacity() + self.forks.capacity()) as u64 * place;
        budget.spend(held + self.spec.held_bytes())
    }

    fn call(&self, slot: usize) -> super::problem::Call {
        self.task.calls[self.pending[slot] as usize]
    }

    /// Goes on to the next completion of an operation that has not taken effect.
    fn forward(&mut self) {
        while let Some(&Step { call, slot, completes }) = self.steps.get(self.now.at as usize) {
            let slot = slot as usize;
            if !completes {
                self.pending[slot] = call;
                self.observe(slot);
            } else if self.now.done.has(slot) {
                self.now.done.clear(slot);
                self.pending[slot] = NONE;
            } else {
                return;
            }
            self.now.at += 1;
        }
    }

    /// Lets an operation that only observes take effect, if it can now.
    fn observe(&mut self, slot: usize) {
        let class = self.call(slot).class;
        let observes = self.task.effects[class as usize] == Effect::Observes;
        if observes && self.spec.step(self.now.state, class) == self.now.state {
            self.now.done.set(slot);
            self.order.push(self.pending[slot]);
        }
    }

    /// Notes what can be tried here: the last is tried first.
    fn fork(&mut self) {
        let untried = self.untried.len();
        let due = self.steps[self.now.at as usize].slot;
        let mut next: Vec<(u32, u32, u32)> = Vec::new();
        for slot in 0..self.pending.len() {
            if self.pending[slot] == NONE || self.now.done.has(slot) {
                continue;
            }
            let call = self.call(slot);
            if self.spec.step(self.now.state, call.class) != NONE {
                next.push((call.class, call.completed, slot as u32));
            }
        }
        // Of equal operations the one that completes first goes first.
        next.sort_unstable();
        next.dedup_by_key(|(class, ..)| *class);
        next.sort_unstable_by_key(|&(_, completed, slot)| (slot == due, std::cmp::Reverse(completed)));
        self.untried.extend(next.into_iter().map(|(.., slot)| slot));
        self.forks.push(Fork { place: self.now.clone(), order: self.order.len(), untried });
    }

    /// Goes back to the last place from which something is left to try, and says what.
    fn back(&mut self) -> Option<u32> {
        while let Some(fork) = self.forks.last() {
            if self.untried.len() == fork.untried {
                self.forks.pop();
                continue;
            }
            while self.now.at > fork.place.at {
                self.now.at -= 1;
                let Step { call, slot, completes } = self.steps[self.now.at as usize];
                self.pending[slot as usize] = if completes { call } else { NONE };
            }
            self.now = fork.place.clone();
            self.order.truncate(fork.order);
            return self.untried.pop();
        }
        None
    }

    /// Lets an operation take effect, and whatever can observe the new state.
    fn take(&mut self, slot: usize) {
        let state = self.spec.step(self.now.state, self.call(slot).class);
        self.now.done.set(slot);
        self.order.push(self.pending[slot]);
        if state == self.now.state {
            return;
        }
        self.now.state = state;
        for slot in 0..self.pending.len() {
            if self.pending[slot] != NONE && !self.now.done.has(slot) {
                self.observe(slot);
            }
        }
    }
}
