//! Looks for a legal order that also follows each process, where equal or uncertain times let a process's own operations overlap.
//!
//! Such an order is no interval order, so objects cannot be judged one by one, and none of the other algorithms applies. This is a
//! depth-first search of the whole history that remembers where it has been. It only decides, and explains nothing.

mod elements;
mod repairs;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};
use squall_history::NEVER;

use super::judge::{Judge, NAME};
use super::problem::{Call, project};
use super::spec::{Interned, NONE, Spec};
use super::split::objects;
use crate::models::{Collection, Effect, Model, Rule};
use crate::txn::findings::Finding;
use crate::txn::rows::has_order_of_processes;
use crate::{Budget, Verdict};
use elements::Elements;
use repairs::{Repairs, Swap};

/// The limit on work: a base, and so much for each operation.
const WORK_MAX: (u64, u64) = (4_000_000, 2_000);
/// So much work without getting further is spent before a repair.
const PATIENCE: u64 = 1_000;
/// So many calls are looked at for a read that a change would spoil.
const NEAR: usize = 128;

pub(super) fn judge<M: Model>(by: Judge<'_>, model: &M) -> Verdict {
    as_rows(by).map_or_else(|| within(by, model, Rule::Any), |it| verdict(Some(it)))
}

/// The answer of the search for rows, which is quicker for registers than the general one.
fn as_rows(by: Judge<'_>) -> Option<bool> {
    let is_of_rows =
        by.registers && by.initial.as_map().is_none() || by.is_built_in && by.name == "multi-register";
    (is_of_rows && by.keyed && !by.nil_reads_unknown)
        .then(|| has_order_of_processes(by.history, by.initial, by.budget))?
}

pub(super) fn judge_collection(by: Judge<'_>, rule: Rule) -> Verdict {
    within(by, &Collection { rule }, rule)
}

/// Elements leave by the `rule`.
fn within<M: Model>(by: Judge<'_>, model: &M, rule: Rule) -> Verdict {
    let problem = match project(model, by.history, 0..by.history.len() as u32) {
        Ok(problem) => problem,
        Err(bad) => return Verdict::misfit(NAME, bad.to_string()),
    };
    let observes = Vec::from_iter(problem.classes.iter().map(|op| model.effect(op) == Effect::Observes));
    let (mut states, limit) =
        (Interned::new(model, &problem.classes), WORK_MAX.0 + WORK_MAX.1 * problem.calls.len() as u64);
    let elements = Elements::of(by.history, &problem.calls, rule);
    verdict(Search::new(by, &problem.calls, states.spec(), elements).run(&observes, limit, by.budget))
}

fn verdict(has_order: Option<bool>) -> Verdict {
    match has_order {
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
    calls: &'a [Call],
    spec: Spec<'a>,
    object: Vec<u32>,
    /// The calls that wait for each: the next answered one of its process, and the unanswered ones before that.
    next: Vec<Vec<u32>>,
    by_end: Vec<u32>,
    elements: Elements,
    repairs: Repairs,
    /// How many calls are done.
    steps: usize,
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
    fn new(by: Judge<'a>, calls: &'a [Call], mut spec: Spec<'a>, elements: Elements) -> Self {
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
        Search {
            calls,
            object: calls
                .iter()
                .map(|call| object_of.get(call.index as usize).copied().unwrap_or(0))
                .collect(),
            next,
            by_end,
            elements,
            repairs: Repairs::default(),
            steps: 0,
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
        // The furthest dead end since the last repair: its steps, the work by then, and the ways out.
        let mut stuck: (usize, u64, Vec<Vec<Swap>>) = Default::default();
        loop {
            if self.steps > stuck.0 {
                stuck.2.clear();
            }
            // Repairs begin the search again, so they leave half of the work to one that is complete.
            let is_due = self.work > stuck.1 + PATIENCE && !stuck.2.is_empty() && self.work < limit / 2;
            if let Some(step) = is_due.then(|| self.repairs.choose(&std::mem::take(&mut stuck).2)).flatten() {
                let kept = step.min(path.len().saturating_sub(1));
                let passed = path.get(kept).map_or(0, |it| it.passed);
                path.drain(kept..)
                    .rev()
                    .filter_map(|it| it.taken)
                    .for_each(|(call, before)| self.toggle(call, before));
                seen = FxHashSet::default();
                path.push(self.choice(passed, observes));
            }
            let Some(choice) = path.last_mut() else { break };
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
            let passed = choice.passed;
            let Some(call) = choice.untried.pop() else {
                if self.steps >= stuck.0 {
                    let since = if self.steps > stuck.0 { self.work } else { stuck.1 };
                    stuck = (self.steps, since, self.ways_out(passed));
                }
                path.pop();
                continue;
            };
            let (before, after) = self.step(call);
            let is_idle = after == before && self.calls[call as usize].is_open();
            if after == NONE || is_idle || self.elements.would_block(call) {
                continue;
            }
            self.toggle(call, after);
            choice.taken = Some((call, before));
            if seen.insert(self.hash) {
                path.push(self.choice(passed, observes));
            }
        }
        Some(false)
    }

    fn ways_out(&mut self, passed: usize) -> Vec<Vec<Swap>> {
        let ready = self.in_time(false, passed);
        ready
            .into_iter()
            .filter_map(|at| self.repairs.freeing(&self.elements, self.calls, self.object[at as usize], at))
            .collect()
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
        untried.sort_by_cached_key(|&at| {
            Reverse((self.repairs.should_wait(at, &self.is_done), spoils(at), calls[at as usize].completed))
        });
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
        self.elements.note(call, is_done);
        self.repairs.note(&self.elements, (object, self.steps, call), is_done);
        self.steps = if is_done { self.steps + 1 } else { self.steps - 1 };
        for (at, is_ready) in
            self.next[call as usize].iter().map(|&at| (at, is_done)).chain([(call, !is_done)])
        {
            let ready = &mut self.ready[usize::from(self.calls[at as usize].is_open())];
            _ = if is_ready { ready.insert(at) } else { ready.remove(&at) };
        }
    }
}
