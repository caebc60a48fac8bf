//! A quick search for one legal order, tried before the complete search.
//!
//! Most histories are linearizable, and one order proves it. This search has the configurations of
//! [`super::search`] (a state, owed and spare operations), but always continues the one that got furthest, and tries
//! the obvious step first: the operation that completes takes effect. So it usually makes a few configurations for each
//! operation instead of all of them.
//!
//! Unanswered operations are not part of a configuration. They are counted by class, and using one sets a configuration
//! back by some completions: it is used only after the recent alternatives without it have failed.
//!
//! The search is sound but not complete. It forgets old alternatives, compares only how many unanswered operations two
//! configurations used, and limits its work. If it finds no order, nothing is known.

use super::expand::{Trace, TraceNode};
use super::problem::Call;
use super::reserve::Reserve;
use super::spec::{NONE, Spec};
use super::timeline::Timeline;
use crate::models::Effect;
use crate::{Budget, Share};

/// Configurations that are remembered. Older ones are overwritten.
const REMEMBERED: usize = 1 << 15;
/// Lists of earlier configurations for each completion, by state.
const LISTS: usize = 8;
/// The number of these lists for all completions together; distant completions share them.
const ALL_LISTS: usize = 1 << 13;
/// Earlier configurations that a new one is compared with.
const COMPARED: usize = 64;
/// The classes of unanswered operations that are tried first. Most take effect soon or never.
const RECENT: usize = 48;
/// The limit on steps of the model: a base, and so many for each completion that was passed.
const WORK: (u64, u64) = (20_000, 2_000);
/// The limit on steps of the model without passing a new completion.
const STALL: u64 = 2_000_000;
/// Steps of the model between two looks at the budget. Each step may copy a large state.
const BUDGET_INTERVAL: u64 = 1 << 8;

/// No order was found. Holds the first call whose completion was never passed, if the search began: all completions
/// before it are linearizable.
pub(super) type Stalled = Option<u32>;

/// Looks for a legal order. With `traced`, the result has the operations that changed the state, for
/// [`super::linearization::order`]; otherwise it is empty.
pub(super) fn witness<'a>(
    spec: Spec<'a>,
    calls: &'a [Call],
    effects: &'a [Effect],
    traced: bool,
    budget: &Budget,
) -> Result<Vec<TraceNode>, Stalled> {
    let timeline = Timeline::new(calls).ok_or(None)?;
    let reserve = Reserve::new(calls, effects);
    // A wrong choice usually shows before all operations that were pending with it have completed.
    let setback = 2 * timeline.width() + 2;
    let ranks = timeline.len() + 1 + setback * (reserve.len() + 2);
    let mut search = Search {
        spec,
        effects,
        seen: vec![NONE; ((timeline.len() + 1) * LISTS).min(ALL_LISTS).next_power_of_two()],
        queue: vec![NONE; ranks],
        timeline,
        reserve,
        setback,
        top: 0,
        nodes: Vec::new(),
        made: 0,
        trace: traced.then(Trace::new),
        work: 0,
        furthest: 0,
        work_at_furthest: 0,
        finished: None,
    };
    let Some(last) = search.run(&mut Share::new(budget)) else {
        return Err(search.timeline.completing(search.furthest));
    };
    Ok(search.trace.map_or_else(Vec::new, |trace| trace.path(last.trace)))
}

/// A configuration just before a completion.
#[derive(Clone, Copy, Debug)]
struct Config {
    owed: u64,
    spare: u64,
    state: u32,
    /// The number of completions that are passed.
    passed: u32,
    /// The unanswered operations that were used: a mark of [`Reserve`].
    used: u32,
    trace: u32,
}

/// What is tried next from a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attempt {
    /// The operation that completes takes effect.
    Due,
    /// Another pending operation goes first.
    Pending,
    /// An unanswered operation goes first that makes a pending one possible.
    Enabling,
    /// Any other unanswered operation goes first.
    Unanswered,
    /// An unanswered operation of long ago goes first that makes a pending one possible.
    Late,
}

#[derive(Clone, Copy, Debug)]
struct Node {
    config: Config,
    attempt: Attempt,
    /// The next node in its list of `seen`.
    seen: u32,
    /// The next node in its list of `queue`.
    queued: u32,
}

struct Search<'a> {
    spec: Spec<'a>,
    effects: &'a [Effect],
    timeline: Timeline<'a>,
    reserve: Reserve,
    /// Completions that an unanswered operation costs.
    setback: usize,
    /// A ring of the last [`REMEMBERED`] nodes, of `made` in all.
    nodes: Vec<Node>,
    made: u32,
    /// The newest node by completion and state.
    seen: Vec<u32>,
    /// The newest waiting node by rank; no rank above `top` has one.
    queue: Vec<u32>,
    top: usize,
    trace: Option<Trace>,
    work: u64,
    furthest: u32,
    work_at_furthest: u64,
    finished: Option<Config>,
}

fn slots(mut mask: u64) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let slot = (mask != 0).then(|| mask.trailing_zeros());
        mask &= mask.wrapping_sub(1);
        slot
    })
}

impl Search<'_> {
    fn run(&mut self, budget: &mut Share<'_>) -> Option<Config> {
        budget.spend(self.held_bytes()).ok()?;
        let state = self.spec.init();
        let mut start = Config { owed: 0, spare: 0, state, passed: 0, used: 0, trace: 0 };
        self.invoke(&mut start, 0);
        self.advance(start);
        let mut next_look = BUDGET_INTERVAL;
        while self.finished.is_none() {
            let id = self.pop()?;
            self.expand(id);
            if self.work >= next_look {
                next_look = self.work + BUDGET_INTERVAL;
                self.spec.forget_steps_beyond(REMEMBERED);
                budget.spend(self.held_bytes()).ok()?;
                let allowed = WORK.0 + WORK.1 * u64::from(self.furthest);
                if self.work > allowed || self.work - self.work_at_furthest > STALL || self.made > NONE / 2 {
                    return None;
                }
            }
        }
        self.finished
    }

    fn held_bytes(&self) -> u64 {
        let own = size_of_val(&self.nodes[..]) + size_of_val(&self.seen[..]) + size_of_val(&self.queue[..]);
        let traced = self.trace.as_ref().map_or(0, Trace::held_bytes);
        own as u64 + traced + self.timeline.held_bytes() + self.reserve.held_bytes() + self.spec.held_bytes()
    }

    #[inline]
    fn step(&mut self, state: u32, class: u32) -> u32 {
        self.work += 1;
        self.spec.step(state, class)
    }

    /// The node with this number, unless it was overwritten.
    #[inline]
    fn node(&self, id: u32) -> Option<&Node> {
        (id < self.made && (self.made - id) as usize <= REMEMBERED)
            .then(|| &self.nodes[id as usize % REMEMBERED])
    }

    fn pop(&mut self) -> Option<u32> {
        loop {
            let id = self.queue[self.top];
            if let Some(node) = self.node(id) {
                self.queue[self.top] = node.queued;
                return Some(id);
            }
            self.top = self.top.checked_sub(1)?;
        }
    }

    fn enqueue(&mut self, id: u32, attempt: Attempt) {
        let node = &mut self.nodes[id as usize % REMEMBERED];
        let cost = match attempt {
            Attempt::Due | Attempt::Pending => 0,
            Attempt::Enabling => 1,
            Attempt::Unanswered | Attempt::Late => 2,
        };
        let left = self.reserve.len() + 2 - self.reserve.count(node.config.used) - cost;
        let rank = node.config.passed as usize + self.setback * left;
        node.attempt = attempt;
        node.queued = std::mem::replace(&mut self.queue[rank], id);
        self.top = self.top.max(rank);
    }

    /// Makes the node's next attempt. The node waits again, behind its successors, if it has another.
    fn expand(&mut self, id: u32) {
        let Node { config, attempt, .. } = self.nodes[id as usize % REMEMBERED];
        self.timeline.seek(config.passed);
        let due = self.timeline.due(config.passed);
        match attempt {
            Attempt::Due => {
                self.enqueue(id, Attempt::Pending);
                if config.spare >> due & 1 == 1 {
                    self.pass(config);
                } else if let Some(after) = self.apply_pending(config, due) {
                    self.advance(after);
                }
            }
            Attempt::Pending => {
                if self.reserve.has_any(self.timeline.invoked(config.passed)) {
                    self.enqueue(id, Attempt::Enabling);
                }
                self.try_pending(config, due);
            }
            Attempt::Enabling => {
                self.enqueue(id, Attempt::Unanswered);
                self.try_unanswered(config, true, RECENT);
            }
            Attempt::Unanswered => {
                if self.reserve.kinds() > RECENT {
                    self.enqueue(id, Attempt::Late);
                }
                self.try_unanswered(config, false, RECENT);
            }
            Attempt::Late => self.try_unanswered(config, true, usize::MAX),
        }
    }

    /// Lets each pending operation go first. Successors that come last are continued first, so those after which the
    /// due operation is possible come last.
    fn try_pending(&mut self, config: Config, due: u32) {
        let due_class = self.timeline.call(due).class;
        let mut promising = 0u64;
        for slot in slots((config.owed & !(1 << due)) | config.spare) {
            let class = self.timeline.call(slot).class;
            if self.effects[class as usize] == Effect::Observes {
                continue;
            }
            let state = self.step(config.state, class);
            if state == NONE || state == config.state || self.has_sooner_twin(&config, slot) {
                continue;
            }
            promising |= 1 << slot;
        }
        let mut best = 0u64;
        for slot in slots(promising) {
            let state = self.step(config.state, self.timeline.call(slot).class);
            if self.step(state, due_class) != NONE {
                best |= 1 << slot;
            }
        }
        for slot in slots(promising & !best).chain(slots(best)) {
            self.timeline.seek(config.passed);
            if let Some(after) = self.apply_pending(config, slot) {
                self.advance(after);
            }
        }
    }

    /// Whether an equal operation in the same standing completes earlier, and so should be used first.
    fn has_sooner_twin(&self, config: &Config, slot: u32) -> bool {
        let standing = if config.owed >> slot & 1 == 1 { config.owed } else { config.spare };
        let call = self.timeline.call(slot);
        let mut others = slots(standing).map(|other| self.timeline.call(other));
        others.any(|other| other.class == call.class && other.completed < call.completed)
    }

    /// Lets an unanswered operation of each class go first: those that make an owed operation possible, or the others.
    fn try_unanswered(&mut self, config: Config, enabling: bool, recent: usize) {
        let invoked = self.timeline.invoked(config.passed);
        let mut blocked = 0u64;
        for slot in slots(config.owed) {
            if self.step(config.state, self.timeline.call(slot).class) == NONE {
                blocked |= 1 << slot;
            }
        }
        if enabling && blocked == 0 {
            return;
        }
        for (kind, call, class) in self.reserve.available(config.used, invoked, recent) {
            self.timeline.seek(config.passed);
            let state = self.step(config.state, class);
            if state == NONE || state == config.state {
                continue;
            }
            let enables = slots(blocked).any(|slot| self.step(state, self.timeline.call(slot).class) != NONE);
            if enables == enabling {
                let used = self.reserve.take(config.used, kind);
                let after = self.changed(Config { used, ..config }, state, call, class);
                self.advance(after);
            }
        }
    }

    /// The configuration after the operation in `slot` takes effect, if it is possible.
    #[inline]
    fn apply_pending(&mut self, mut config: Config, slot: u32) -> Option<Config> {
        let class = self.timeline.call(slot).class;
        let state = self.step(config.state, class);
        if state == NONE {
            return None;
        }
        config.owed &= !(1 << slot);
        config.spare &= !(1 << slot);
        Some(self.changed(config, state, self.timeline.number(slot), class))
    }

    /// The configuration after `call` has led to `state`. Owed operations become spare as in [`super::search`].
    #[inline]
    fn changed(&mut self, mut config: Config, state: u32, call: u32, class: u32) -> Config {
        config.state = state;
        if let Some(trace) = &mut self.trace {
            config.trace = trace.push(config.trace, call, self.timeline.step(config.passed));
        }
        let hides = self.effects[class as usize] == Effect::Overwrites;
        for slot in slots(config.owed) {
            let theirs = self.timeline.call(slot).class;
            let hidden = hides && matches!(self.effects[theirs as usize], Effect::Total | Effect::Overwrites);
            if hidden || self.step(state, theirs) == state {
                config.owed &= !(1 << slot);
                config.spare |= 1 << slot;
            }
        }
        config
    }

    /// Counts the due operation, which is spare, as done.
    fn pass(&mut self, mut config: Config) {
        config.spare &= !(1 << self.timeline.due(config.passed));
        self.advance(config);
    }

    /// Makes the answered operations pending that are invoked before the next completion, from call `from` on.
    #[inline]
    fn invoke(&mut self, config: &mut Config, from: u32) {
        self.timeline.seek(config.passed);
        for call in from..self.timeline.invoked(config.passed) {
            let Some((slot, class)) = self.timeline.answered(call) else { continue };
            if self.step(config.state, class) == config.state {
                config.spare |= 1 << slot;
            } else {
                config.owed |= 1 << slot;
            }
        }
    }

    /// Passes all completions that leave no choice, and lets the configuration wait at the next one.
    fn advance(&mut self, mut config: Config) {
        while (config.passed as usize) < self.timeline.len() {
            let due = self.timeline.due(config.passed);
            let invoked = self.timeline.invoked(config.passed);
            let pending = config.owed | config.spare;
            if pending >> due & 1 == 1 {
                let class = self.timeline.call(due).class;
                let alone = pending == 1 << due && !self.reserve.has_any(invoked);
                if config.spare >> due & 1 == 1 {
                    let settled = self.effects[class as usize] == Effect::Observes
                        || (alone && self.step(config.state, class) == config.state);
                    if !settled {
                        return self.wait(config);
                    }
                    config.spare &= !(1 << due);
                } else if !alone {
                    return self.wait(config);
                } else if let Some(after) = self.apply_pending(config, due) {
                    config = after;
                } else {
                    return;
                }
            }
            config.passed += 1;
            if config.passed > self.furthest {
                (self.furthest, self.work_at_furthest) = (config.passed, self.work);
            }
            self.invoke(&mut config, invoked);
        }
        self.finished = Some(config);
    }

    /// Queues a configuration, unless an earlier one can do all that it can.
    fn wait(&mut self, config: Config) {
        let list = (config.passed as usize * LISTS + config.state as usize % LISTS) & (self.seen.len() - 1);
        let mut id = self.seen[list];
        for _ in 0..COMPARED {
            let Some(node) = self.node(id).filter(|node| node.config.passed == config.passed) else { break };
            if self.covers(&node.config, &config) {
                return;
            }
            id = node.seen;
        }
        let id = self.made;
        let seen = std::mem::replace(&mut self.seen[list], id);
        let node = Node { config, attempt: Attempt::Due, seen, queued: NONE };
        match self.nodes.get_mut(id as usize % REMEMBERED) {
            Some(oldest) => *oldest = node,
            None => self.nodes.push(node),
        }
        self.made += 1;
        self.enqueue(id, Attempt::Due);
    }

    /// The rule of [`super::frontier`], and `held` must not have used more unanswered operations.
    #[inline]
    fn covers(&self, held: &Config, new: &Config) -> bool {
        let missing =
            (new.spare & !held.spare) | (held.owed & !new.owed) | (new.owed & !(held.owed | held.spare));
        held.state == new.state
            && missing == 0
            && self.reserve.count(held.used) <= self.reserve.count(new.used)
    }
}
