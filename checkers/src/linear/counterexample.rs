//! From a history that is not linearizable to the little of it that shows why.
//!
//! Every step only *weakens*: it allows every order that was legal before, and maybe more. So whatever is
//! left that has no legal order proves that the whole has none. The steps:
//!
//! * nothing after the fatal completion counts: what was invoked later is left out, what completed later may
//!   have taken effect or not;
//! * the past is forgotten, where a short window shows it: operations before it are left out, those that
//!   overlap its beginning may have taken effect or not, and the window may start in any state;
//! * a read is left out; an update may take effect at any time after its invocation, or never;
//! * an update that may never have taken effect, and that could help nobody, is left out.
//!
//! The last two are tried on ever smaller groups until none can be weakened without a legal order appearing.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use squall_history::NEVER;

use super::problem::{Call, Problem};
use super::search::{Found, Last, Searched, Task, search};
use super::spec::Interned;
use crate::models::{Effect, Model};
use crate::{Budget, Exhausted};

/// Windows tried, in completions before the fatal one.
const WINDOWS: [usize; 7] = [4, 16, 64, 128, 256, 1024, 4096];
/// Operations before a suspect that are each tried as the only other answered one.
const PREDECESSORS: usize = 4;
/// A counterexample with more operations is worth a look at later ones, so many completions later.
const FEW: usize = 24;
const LATER: [usize; 4] = [1, 4, 12, 32];
/// How many times the work of the first search one attempt, and all together, may take, and how much they
/// may in any case. Work is configurations made: a clock would make the result depend on the machine.
const ATTEMPT: (u64, u64) = (8, 4_000);
const TOGETHER: (u64, u64) = (30, 50_000);
/// What counts as the work of the first search if there was none.
const REFUTATION: u64 = 10_000;

/// What shows that there is no legal order.
#[derive(Clone, Debug)]
pub(crate) struct Counterexample {
    /// The calls that are left. One that completed in the history and is open here was weakened.
    pub calls: Vec<Call>,
    /// Whether the past was forgotten: the start may be any state.
    pub any_start: bool,
    /// The history's index of the operation whose completion has no explanation.
    pub fatal: u32,
    /// That of the first such operation, which names the anomaly. A later one may show it with fewer others.
    pub first: u32,
    /// What was possible just before: a state in words, and the operations up to it by history index.
    pub last: Vec<(String, Vec<u32>)>,
}

impl Counterexample {
    /// The calls that are worth showing. If they are many, the last of equal open ones stands for all.
    pub(crate) fn shown(&self) -> impl Iterator<Item = &Call> {
        let open = self.calls.iter().filter(|c| c.is_open() && self.calls.len() > FEW);
        let last: FxHashMap<u32, u32> = open.map(|c| (c.class, c.index)).collect();
        self.calls
            .iter()
            .filter(move |c| !c.is_open() || last.get(&c.class).is_none_or(|&index| index == c.index))
    }
}

/// The calls of one object that a counterexample is made of.
pub(crate) struct Reducing<'a, M: Model> {
    pub model: &'a M,
    pub problem: &'a Problem<M::Op>,
    /// Whether unanswered operations that only help each other may be left out together. [`Model::pointless`] does not
    /// promise that, but it holds for the built-in models.
    pub is_built_in: bool,
    pub budget: &'a Budget,
}

struct Reducer<'a, M: Model> {
    model: &'a M,
    problem: &'a Problem<M::Op>,
    is_built_in: bool,
    effects: Vec<Effect>,
    budget: &'a Budget,
    first: u64,
    spent: u64,
    any_start: bool,
    // What attempts learned of the model.
    spec: Option<Interned<'a, M>>,
}

impl<M: Model> Reducing<'_, M> {
    /// Reduces the calls of a problem whose earliest fatal completion is that of `calls[fatal]`, and which the
    /// search saw in making `first` configurations.
    pub(crate) fn reduce(&self, fatal: u32, first: u64) -> Counterexample {
        let mut reducer = Reducer::new(self, first);
        let fatal = self.problem.calls[fatal as usize];
        let all = reducer.truncated(&self.problem.calls, fatal.completed);
        let calls = reducer.window(&all, fatal.completed).unwrap_or(all);
        let found = reducer.finish(calls, fatal.index);
        self.or_later(Some(found.clone()), fatal).unwrap_or(found)
    }

    /// A counterexample, if a window before the completion of `calls[suspect]`, or soon after it, has no legal order from any
    /// state. It spares the search of the whole past, which would have to exclude every way to use the unanswered operations.
    pub(crate) fn refute(&self, suspect: u32) -> Option<Counterexample> {
        let mut reducer = Reducer::new(self, REFUTATION);
        let suspect = self.problem.calls[suspect as usize];
        let all = reducer.truncated(&self.problem.calls, suspect.completed);
        let window = reducer.predecessors(&all, suspect).or_else(|| reducer.window(&all, suspect.completed));
        self.or_later(window.map(|window| reducer.finish(window, suspect.index)), suspect)
    }

    /// The first completion without an explanation may have none only because of the whole past. A few completions later, the
    /// same fault often shows in a short window.
    fn or_later(&self, mut best: Option<Counterexample>, first: Call) -> Option<Counterexample> {
        let size = |found: &Counterexample| found.shown().count();
        let mut ends: Vec<&Call> =
            self.problem.calls.iter().filter(|c| !c.is_open() && c.completed > first.completed).collect();
        ends.sort_unstable_by_key(|c| c.completed);
        for last in LATER.iter().filter_map(|&count| ends.get(count.min(ends.len()).checked_sub(1)?)) {
            if best.as_ref().is_some_and(|found| size(found) <= FEW) {
                break;
            }
            let found = self.before(**last).map(|found| Counterexample { first: first.index, ..found });
            best = best.into_iter().chain(found).min_by_key(size);
        }
        best
    }

    /// A counterexample in a window that ends with this completion.
    fn before(&self, last: Call) -> Option<Counterexample> {
        let mut reducer = Reducer::new(self, REFUTATION);
        let all = reducer.truncated(&self.problem.calls, last.completed);
        let window = reducer.predecessors(&all, last).or_else(|| reducer.window(&all, last.completed))?;
        let mut spec = Interned::new(self.model, &self.problem.classes);
        let Found::Fatal { call, .. } = reducer.run(&window, false, &mut spec).found else { return None };
        let fatal = window[call as usize];
        let found = reducer.truncated(&window, fatal.completed);
        Some(reducer.finish(found, fatal.index))
    }
}

impl<'a, M: Model> Reducer<'a, M> {
    fn new(of: &Reducing<'a, M>, first: u64) -> Self {
        let &Reducing { model, problem, is_built_in, budget } = of;
        let effects = problem.classes.iter().map(|op| model.effect(op)).collect();
        Reducer {
            model,
            problem,
            is_built_in,
            effects,
            budget,
            first,
            spent: 0,
            any_start: false,
            spec: None,
        }
    }

    /// Reduces calls that have no legal order. `fatal` is a history index.
    fn finish(mut self, mut calls: Vec<Call>, fatal: u32) -> Counterexample {
        self.weaken(&mut calls, fatal);
        self.forget_past(&mut calls);
        self.drop_pointless(&mut calls);
        let mut spec = Interned::new(self.model, &self.problem.classes);
        let last = match self.run(&calls, true, &mut spec).found {
            Found::Fatal { last, .. } => in_words(self.model, &spec, &calls, last),
            Found::Linearizable | Found::Spent { .. } => Vec::new(),
        };
        Counterexample { calls, any_start: self.any_start, fatal, first: fatal, last }
    }

    /// Whether the time is up. Preparing a search with thousands of unanswered operations takes long too.
    fn is_late(&self) -> bool {
        self.budget.spend(0) == Err(Exhausted::Time)
    }

    fn is_spent(&self) -> bool {
        self.spent > self.limit(TOGETHER) || self.is_late()
    }

    fn observes(&self, call: &Call) -> bool {
        self.effects[call.class as usize] == Effect::Observes
    }

    /// What happened before a rank: later completions are unknown.
    fn truncated(&self, calls: &[Call], end: u32) -> Vec<Call> {
        let before = calls.iter().filter(|c| c.invoked < end);
        let known = before.map(|c| if c.completed > end { Call { completed: NEVER, ..*c } } else { *c });
        known.filter(|c| !(c.is_open() && self.observes(c))).collect()
    }

    /// The shortest window before the fatal completion that has no legal order from any state.
    fn window(&mut self, calls: &[Call], end: u32) -> Option<Vec<Call>> {
        self.model.anywhere(&[])?;
        let mut ends: Vec<u32> = calls.iter().map(|c| c.completed).filter(|&c| c < end).collect();
        ends.sort_unstable();
        self.any_start = true;
        for length in WINDOWS {
            let Some(at) = ends.len().checked_sub(length) else { break };
            let cut = ends[at];
            let within = calls.iter().filter(|c| c.completed > cut);
            let open = |c: &Call| if c.invoked < cut { Call { completed: NEVER, ..*c } } else { *c };
            let mut window: Vec<Call> = within.map(open).collect();
            window.retain(|c| !(c.is_open() && self.observes(c)));
            self.drop_pointless(&mut window);
            if self.still_fails(&window) {
                return Some(window);
            }
        }
        self.any_start = false;
        None
    }

    /// A window without a legal order in which only `suspect` and one of the last operations before it are answered. With
    /// so few completions, the ways to use unanswered operations do not multiply.
    fn predecessors(&mut self, calls: &[Call], suspect: Call) -> Option<Vec<Call>> {
        self.model.anywhere(&[])?;
        let before = calls.iter().rev().filter(|c| c.completed < suspect.invoked);
        self.any_start = true;
        for kept in before.take(PREDECESSORS) {
            let answered = |c: &Call| c.index == kept.index || c.index == suspect.index;
            let within =
                calls.iter().filter(|c| c.completed > kept.invoked && (answered(c) || !self.observes(c)));
            let open = |c: &Call| if answered(c) { *c } else { Call { completed: NEVER, ..*c } };
            let mut window: Vec<Call> = within.map(open).collect();
            self.drop_pointless(&mut window);
            if self.still_fails(&window) {
                return Some(window);
            }
        }
        self.any_start = false;
        None
    }

    /// Weakens ever smaller groups while there is no legal order.
    fn weaken(&mut self, calls: &mut Vec<Call>, fatal: u32) {
        let mut size = calls.len().div_ceil(2).max(1);
        loop {
            let mut changed = false;
            let mut from = 0;
            while from < calls.len() && !self.is_spent() {
                let to = (from + size).min(calls.len());
                let weaker = self.weakened(calls, from, to, fatal);
                if weaker != *calls && self.still_fails(&weaker) {
                    let gone = calls.len() - weaker.len();
                    *calls = weaker;
                    changed = true;
                    from = to - gone;
                } else {
                    from = to;
                }
            }
            if size == 1 && !changed || self.is_spent() {
                return;
            }
            size = size.div_ceil(2);
        }
    }

    /// Leaves out what was over before all that has to be explained began: if the start may be any state, it is part of it.
    fn forget_past(&self, calls: &mut Vec<Call>) {
        let begin = calls.iter().filter(|c| !c.is_open()).map(|c| c.invoked).min();
        let Some(begin) = begin.filter(|_| self.any_start) else { return };
        let all = &self.problem.calls;
        let completed =
            |c: &Call| all.binary_search_by_key(&c.index, |c| c.index).map_or(NEVER, |at| all[at].completed);
        calls.retain(|c| completed(c) > begin);
    }

    fn weakened(&self, calls: &[Call], from: usize, to: usize, fatal: u32) -> Vec<Call> {
        let weaker = |(i, call): (usize, &Call)| {
            if i < from || i >= to || call.index == fatal {
                Some(*call)
            } else if self.observes(call) {
                None
            } else {
                Some(Call { completed: NEVER, ..*call })
            }
        };
        calls.iter().enumerate().filter_map(weaker).collect()
    }

    /// Keeps only the unanswered operations that help an answered one, directly or through others.
    fn keep_helpful(&self, calls: &mut Vec<Call>) {
        let op = |class: &u32| &self.problem.classes[*class as usize];
        let classes = |are_open: bool| -> BTreeSet<u32> {
            calls.iter().filter(|c| c.is_open() == are_open).map(|c| c.class).collect()
        };
        let (mut helped, mut idle): (Vec<&M::Op>, _) =
            (classes(false).iter().map(op).collect(), classes(true));
        loop {
            let before = helped.len();
            idle.retain(|class| {
                let is_idle = !self.is_late() && self.model.pointless(op(class), &helped);
                helped.extend((!is_idle).then(|| op(class)));
                is_idle
            });
            if helped.len() == before {
                return calls.retain(|c| !(c.is_open() && idle.contains(&c.class)));
            }
        }
    }

    fn drop_pointless(&self, calls: &mut Vec<Call>) {
        if self.is_built_in {
            return self.keep_helpful(calls);
        }
        loop {
            let op = |c: &Call| &self.problem.classes[c.class as usize];
            let mut classes: Vec<u32> = calls.iter().map(|c| c.class).collect();
            classes.sort_unstable();
            classes.dedup();
            let all: Vec<&M::Op> = classes.iter().map(|&c| &self.problem.classes[c as usize]).collect();
            let before = calls.len();
            // Beside all, itself included: an operation that only its own kind could profit from stays.
            let kept: Vec<Call> = calls
                .iter()
                .filter(|c| !(c.is_open() && self.model.pointless(op(c), &all)))
                .copied()
                .collect();
            *calls = kept;
            if calls.len() == before {
                return;
            }
        }
    }

    fn limit(&self, (times, at_least): (u64, u64)) -> u64 {
        self.first.saturating_mul(times) + at_least
    }

    fn still_fails(&mut self, calls: &[Call]) -> bool {
        if self.is_spent() {
            return false;
        }
        let (model, problem) = (self.model, self.problem);
        let mut spec = self.spec.take().unwrap_or_else(|| Interned::new(model, &problem.classes));
        let found = self.run(calls, false, &mut spec).found;
        self.spec = Some(spec);
        matches!(found, Found::Fatal { .. })
    }

    fn run(&mut self, calls: &[Call], traced: bool, spec: &mut Interned<'_, M>) -> Searched {
        let starts = self.starts(calls, spec);
        let most_made = if traced { u64::MAX } else { self.limit(ATTEMPT) };
        let starts = starts.as_deref();
        let task = Task { starts, traced, most_made, ..Task::new(calls, &self.effects) };
        let searched = search(spec.spec(), task, self.budget);
        self.spent += searched.effort.made + calls.len() as u64;
        searched
    }

    /// The states to start from; nothing for the model's own, and if any will do but cannot be told.
    fn starts(&self, calls: &[Call], spec: &mut Interned<'_, M>) -> Option<Vec<u32>> {
        let ops: Vec<&M::Op> = calls.iter().map(|c| &self.problem.classes[c.class as usize]).collect();
        let anywhere = if self.any_start { self.model.anywhere(&ops)? } else { return None };
        Some(anywhere.into_iter().map(|state| spec.number(state)).collect())
    }
}

/// The last configurations, each state once.
fn in_words<M: Model>(
    model: &M,
    spec: &Interned<'_, M>,
    calls: &[Call],
    last: Vec<Last>,
) -> Vec<(String, Vec<u32>)> {
    let in_words = |last: Last| {
        let order = last.order.iter().map(|&c| calls[c as usize].index).collect();
        (model.describe_state(spec.state(last.state)), order)
    };
    let mut words: Vec<(String, Vec<u32>)> = last.into_iter().map(in_words).collect();
    words.sort();
    words.dedup_by(|a, b| a.0 == b.0);
    words
}
