//! Looks for a legal order that also follows each process, where equal or uncertain times let a process's own operations overlap.
//!
//! Such an order is no interval order, so objects cannot be judged one by one, and none of the other algorithms applies. This is a
//! depth-first search of the whole history that remembers where it has been. It only decides, and explains nothing.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};
use squall_history::{History, NEVER};

use super::judge::{Judge, NAME};
use super::problem::{Call, project};
use super::spec::{Interned, NONE, Spec};
use super::split::objects;
use crate::models::{Collection, Effect, Model, Rule};
use crate::txn::findings::Finding;
use crate::{Budget, Valid, Verdict};

/// The limit on work: a base, and so much for each operation.
const WORK_MAX: (u64, u64) = (4_000_000, 2_000);
/// That for a FIFO queue or a stack, before it is tried as a pool.
const ORDERED_WORK_MAX: (u64, u64) = (100_000, 20);
/// So many calls on each side of a call are looked at for those that it would block.
const NEAR: usize = 128;

pub(super) fn judge<M: Model>(by: Judge<'_>, model: &M) -> Verdict {
    within(by, (model, model), WORK_MAX)
}

/// Whether the order of two additions was right shows only when their elements leave, which is too late for the search of a long history.
/// So that is searched as a pool in which no element may block one that certainly leaves before it.
pub(super) fn judge_collection(by: Judge<'_>, rule: Rule) -> Verdict {
    let model = &Collection { rule };
    if matches!(rule, Rule::Least | Rule::Any) {
        return judge(by, model);
    }
    match within(by, (model, model), ORDERED_WORK_MAX) {
        exact if exact.valid == Valid::Unknown => {
            within(by, (model, &Collection { rule: Rule::Any }), WORK_MAX)
        }
        exact => exact,
    }
}

/// The first model reads the operations, and the second has their states.
fn within<M: Model>(by: Judge<'_>, (reader, model): (&M, &M), (base, each): (u64, u64)) -> Verdict {
    let problem = match project(reader, by.history, 0..by.history.len() as u32) {
        Ok(problem) => problem,
        Err(bad) => return Verdict::misfit(NAME, bad.to_string()),
    };
    let observes = Vec::from_iter(problem.classes.iter().map(|op| model.effect(op) == Effect::Observes));
    let (mut states, limit) =
        (Interned::new(model, &problem.classes), base + each * problem.calls.len() as u64);
    match Search::new(by, &problem.calls, states.spec()).run(&observes, limit, by.budget) {
        Some(true) => Verdict::valid(NAME),
        Some(false) => {
            let text = "No legal order follows both real time and the order of each process.".to_owned();
            Verdict::from_anomalies(
                NAME,
                vec![Finding::new(Vec::new(), text).anomaly(NAME, "nonlinearizable")],
            )
        }
        None => Verdict::unknown(NAME, "the search for an order that follows each process took too long"),
    }
}

/// A call that has taken effect, and what else could have.
struct Choice {
    /// The most promising is last.
    untried: Vec<u32>,
    /// The call and the state of its object before it.
    taken: Option<(u32, u32)>,
    /// How many calls of [`Search::by_end`] are done for sure.
    passed: usize,
    /// Whether the unanswered calls are still to be tried.
    has_open: bool,
}

struct Search<'a> {
    history: &'a History,
    calls: &'a [Call],
    spec: Spec<'a>,
    object: Vec<u32>,
    /// The calls that wait for each: the next answered one of its process, and the unanswered ones before that.
    next: Vec<Vec<u32>>,
    by_end: Vec<u32>,
    /// For each call that adds a unique element to a FIFO queue or a stack, the answered call that takes it, or `NEVER`.
    taker: FxHashMap<u32, u32>,
    is_stack: bool,
    /// The calls that wait for nobody: the answered ones, and the others.
    ready: [BTreeSet<u32>; 2],
    is_done: Vec<bool>,
    state: Vec<u32>,
    /// A hash of `is_done` and `state`. A collision could only hide an order.
    hash: u64,
    work: u64,
}

fn mixed(one: u32, other: u32) -> u64 {
    squall_hash::mix(u64::from(one) << 32 | u64::from(other))
}

impl<'a> Search<'a> {
    fn new(by: Judge<'a>, calls: &'a [Call], mut spec: Spec<'a>) -> Self {
        let (all, object_of) = objects(by.history, by.keyed);
        let (mut next, mut ready) = (vec![Vec::new(); calls.len()], [BTreeSet::new(), BTreeSet::new()]);
        let mut last = FxHashMap::<u32, u32>::default();
        for (at, call) in (0..).zip(calls) {
            let process = by.history.op(call.index as usize).process;
            match last.get(&process) {
                Some(&before) => next[before as usize].push(at),
                None => _ = ready[usize::from(call.is_open())].insert(at),
            }
            last.extend((!call.is_open()).then_some((process, at)));
        }
        let mut by_end = Vec::from_iter((0..calls.len() as u32).filter(|&at| !calls[at as usize].is_open()));
        by_end.sort_unstable_by_key(|&at| calls[at as usize].completed);
        let has_order = matches!(by.name, "fifo-queue" | "stack");
        Search {
            history: by.history,
            calls,
            object: calls
                .iter()
                .map(|call| object_of.get(call.index as usize).copied().unwrap_or(0))
                .collect(),
            next,
            by_end,
            taker: if has_order { takers(by.history, calls) } else { FxHashMap::default() },
            is_stack: by.name == "stack",
            ready,
            is_done: vec![false; calls.len()],
            state: vec![spec.init(); all.len()],
            spec,
            hash: 0,
            work: 0,
        }
    }

    /// Whether there is an order. `None` if the work or the budget is spent.
    fn run(mut self, observes: &[bool], limit: u64, budget: &Budget) -> Option<bool> {
        let mut seen = FxHashSet::default();
        let mut path = vec![self.choice(0, observes)];
        while let Some(choice) = path.last_mut() {
            if choice.passed == self.by_end.len() {
                return Some(true);
            }
            self.work += 1;
            budget
                .spend(self.spec.held_bytes() + 16 * seen.len() as u64)
                .ok()
                .filter(|_| self.work < limit)?;
            if let Some((call, before)) = choice.taken.take() {
                self.toggle(call, before);
            }
            if choice.untried.is_empty() && std::mem::take(&mut choice.has_open) {
                choice.untried = self.in_time(true, choice.passed);
            }
            let (Some(call), passed) = (choice.untried.pop(), choice.passed) else {
                path.pop();
                continue;
            };
            let (before, after) = self.step(call);
            let is_idle = after == before && self.calls[call as usize].is_open();
            if after == NONE || is_idle || self.blocks_an_element(call, &path) {
                continue;
            }
            self.toggle(call, after);
            path.last_mut()?.taken = Some((call, before));
            if seen.insert(self.hash) {
                path.push(self.choice(passed, observes));
            }
        }
        Some(false)
    }

    fn choice(&mut self, passed: usize, observes: &[bool]) -> Choice {
        let passed =
            passed + self.by_end[passed..].iter().take_while(|&&at| self.is_done[at as usize]).count();
        let (mut untried, calls) = (self.in_time(false, passed), self.calls);
        let fits = |search: &mut Self, at: u32| {
            !search.is_done[at as usize]
                && observes[calls[at as usize].class as usize]
                && search.step(at).1 != NONE
        };
        // A read that is possible now is never better later.
        if let Some(&read) = untried.iter().find(|&&at| fits(self, at)) {
            return Choice { untried: vec![read], taken: None, passed, has_open: false };
        }
        // A change may spoil the state for a read that still waits for its process.
        let (first, end) = (untried.first().copied().unwrap_or(0), self.end(passed));
        let near = (first..calls.len() as u32).take(NEAR).take_while(|&at| calls[at as usize].invoked < end);
        let awaited = Vec::from_iter(near.filter(|&at| fits(self, at)));
        let spoils =
            |at: u32| awaited.iter().any(|&read| self.object[read as usize] == self.object[at as usize]);
        untried.sort_by_cached_key(|&at| Reverse((spoils(at), calls[at as usize].completed)));
        self.work += 4;
        Choice { untried, taken: None, passed, has_open: true }
    }

    /// The first completion of a call that is left.
    fn end(&self, passed: usize) -> u32 {
        self.by_end.get(passed).map_or(NEVER, |&at| self.calls[at as usize].completed)
    }

    /// The ready calls that began before all that are left have ended.
    fn in_time(&mut self, is_open: bool, passed: usize) -> Vec<u32> {
        let end = self.end(passed);
        let ready = self.ready[usize::from(is_open)].iter().copied();
        let all = Vec::from_iter(ready.take_while(|&at| self.calls[at as usize].invoked < end));
        self.work += all.len() as u64 / 4;
        all
    }

    /// The state of a call's object before and after it.
    fn step(&mut self, call: u32) -> (u32, u32) {
        let before = self.state[self.object[call as usize] as usize];
        (before, self.spec.step(before, self.calls[call as usize].class))
    }

    /// Makes a call take effect, or takes it back. Its object gets this state.
    fn toggle(&mut self, call: u32, state: u32) {
        let (object, is_done) = (self.object[call as usize], !self.is_done[call as usize]);
        let before = std::mem::replace(&mut self.state[object as usize], state);
        self.hash ^= mixed(NEVER, call) ^ mixed(object, before) ^ mixed(object, state);
        self.is_done[call as usize] = is_done;
        for (at, is_ready) in
            self.next[call as usize].iter().map(|&at| (at, is_done)).chain([(call, !is_done)])
        {
            let ready = &mut self.ready[usize::from(self.calls[at as usize].is_open())];
            _ = if is_ready { ready.insert(at) } else { ready.remove(&at) };
        }
    }

    /// Whether an element that is added now would be in the way of one that leaves before it. The search would only learn that when they leave.
    fn blocks_an_element(&self, call: u32, path: &[Choice]) -> bool {
        let Some(&own) = self.taker.get(&call) else { return false };
        let process = |at: u32| self.history.op(self.calls[at as usize].index as usize).process;
        let precedes = |its: u32| {
            own == NEVER
                || self.calls[its as usize].completed < self.calls[own as usize].invoked
                || its < own && process(its) == process(own)
        };
        let leaves_first = |other: u32| {
            self.object[other as usize] == self.object[call as usize]
                && self
                    .taker
                    .get(&other)
                    .is_some_and(|&its| its != NEVER && !self.is_done[its as usize] && precedes(its))
        };
        if self.is_stack {
            return path.iter().rev().take(NEAR).filter_map(|it| it.taken).any(|it| leaves_first(it.0));
        }
        let near = (call as usize).saturating_sub(NEAR)..self.calls.len().min(call as usize + NEAR);
        near.into_iter().any(|at| !self.is_done[at] && leaves_first(at as u32))
    }
}

/// For each call that adds an element which no other call adds, the call that takes it.
fn takers(history: &History, calls: &[Call]) -> FxHashMap<u32, u32> {
    let ops = || (0..).zip(calls).map(|(at, call)| (at, history.op(call.index as usize)));
    let mut adders = FxHashMap::default();
    for (at, op) in ops().filter(|it| matches!(it.1.f, "enqueue" | "push")) {
        adders.entry((op.key, op.input)).and_modify(|only| *only = None).or_insert(Some(at));
    }
    let takes = || ops().filter(|it| matches!(it.1.f, "dequeue" | "pop"));
    // An unanswered call may have taken any element.
    let are_known = takes().all(|(at, _)| !calls[at as usize].is_open());
    let left = adders.values().flatten().filter(|_| are_known).map(|&adder| (adder, NEVER));
    left.chain(takes().filter_map(|(at, op)| Some(((*adders.get(&(op.key, op.output))?)?, at)))).collect()
}
