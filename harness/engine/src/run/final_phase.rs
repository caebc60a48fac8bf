//! The final phase of every workload: runs its last operations, repeats reads that failed, and counts which keys
//! were read.
//!
//! Only the outcome of an operation is looked at, never its value, so no read is repeated for an unwelcome answer.
//! The scheduler moves a worker to the next node after a failure, unless the operation names its node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_checkers::run::Coverage;
use squall_history::{Event, EventKind, Value};

use crate::generator::{Context, Generator, Next};
use crate::operation::Operation;

/// The pause after a failure. It doubles whenever all nodes have failed in a row.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// How many operations are still drawn from a generator after the time limit, to count the keys that it did not reach.
const UNSENT_MAX: usize = 1_000_000;

/// So many failures in a row tell a read that cannot succeed from one for which the time was too short.
const STUCK_AFTER: u32 = 3;

/// When the phase gives up, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Time without any answer.
    pub silence: u64,
    /// Time in all.
    pub total: u64,
}

/// What a final operation reads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Object {
    on: &'static str,
    key: Value,
    node: Option<usize>,
}

impl Object {
    /// `None` for operations that read no particular object, such as an end marker.
    fn of(op: &Operation) -> Option<Object> {
        // Transactions have their keys in the argument.
        let key = if op.key.is_nil() && op.node.is_none() { &op.value } else { &op.key };
        // A dequeue is no read, but it is how a queue is read to its end.
        let reads = op.read_only || op.key.as_int().is_some();
        reads.then(|| Object { on: op.on, key: key.clone(), node: op.node })
    }
}

#[derive(Debug, Default)]
struct Slot {
    // The open operation, or the failed read that is to be repeated, with the process that the generator gave it to.
    current: Option<(Operation, u32)>,
    failures: u32,
    done: bool,
}

#[derive(Debug)]
struct State {
    inner: Box<dyn Generator>,
    nodes: Vec<String>,
    excused: Vec<bool>,
    limits: Limits,
    begun: u64,
    answered_at: u64,
    failed_at: u64,
    slots: Vec<Slot>,
    covered: BTreeMap<Object, bool>,
    last_error: Option<String>,
}

/// Wraps a workload's final generator. Clones share their state, so the run can ask for the result afterwards.
#[derive(Clone, Debug)]
pub(crate) struct FinalPhase(Arc<Mutex<State>>);

impl FinalPhase {
    /// `nodes` has each node's name, and whether it may refuse to answer because squall removed or damaged it.
    pub fn new(
        inner: Box<dyn Generator>,
        workers: usize,
        nodes: Vec<(String, bool)>,
        limits: Limits,
        now: u64,
    ) -> Self {
        let (nodes, excused) = nodes.into_iter().unzip();
        FinalPhase(Arc::new(Mutex::new(State {
            inner,
            nodes,
            excused,
            limits,
            begun: now,
            answered_at: now,
            failed_at: now,
            slots: std::iter::repeat_with(Slot::default).take(workers).collect(),
            covered: BTreeMap::new(),
            last_error: None,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the last operations of some worker have all failed.
    pub fn is_stuck(&self) -> bool {
        let state = self.state();
        // With long timeouts, the whole silence has room for only a few attempts.
        let is_silent = state.failed_at.saturating_sub(state.answered_at) > state.limits.silence / 2;
        is_silent || state.slots.iter().any(|slot| slot.failures >= STUCK_AFTER)
    }

    /// What was read and what was not. `context` gives the context in which a worker would ask for an operation.
    pub fn coverage(&self, context: impl Fn(usize) -> Context) -> Coverage {
        let mut state = self.state();
        let unfinished: Vec<usize> = (0..state.slots.len()).filter(|w| !state.slots[*w].done).collect();
        let mut complete = true;
        for worker in unfinished {
            complete &= state.count_unsent(context(worker));
        }
        let coverage = state.coverage();
        match (complete, &state.last_error) {
            (true, _) => coverage,
            (false, None) => coverage.incomplete("the final reads did not finish"),
            (false, Some(error)) => {
                coverage.incomplete(&format!("the final reads did not finish (last error: {error})"))
            }
        }
    }
}

impl State {
    /// Counts nodes if each was read once, and otherwise keys. A key that is read on several nodes needs all of them.
    fn coverage(&self) -> Coverage {
        let nodes: BTreeSet<usize> = self.covered.keys().filter_map(|object| object.node).collect();
        let by_node = !nodes.is_empty() && nodes.len() == self.covered.len();
        let is_node = |object: &Object| by_node || object.key.is_nil();
        let mut unread: BTreeMap<Object, Vec<&Object>> = BTreeMap::new();
        for (object, covered) in &self.covered {
            let counted = Object { node: object.node.filter(|_| is_node(object)), ..object.clone() };
            unread.entry(counted).or_default().extend((!covered).then_some(object));
        }
        let name = |(counted, reads): (&Object, &Vec<&Object>)| {
            let on: Vec<&str> = reads.iter().filter_map(|read| Some(&*self.nodes[read.node?])).collect();
            let key = match counted.node {
                Some(node) => return self.nodes[node].clone(),
                None if counted.key.is_nil() || counted.key.as_map().is_some() => counted.on.to_owned(),
                None => format!("{} {}", counted.on, counted.key),
            };
            if on.is_empty() { key } else { format!("{key} on {}", on.join(" and ")) }
        };
        let names = unread.iter().filter(|(_, reads)| !reads.is_empty()).map(name).collect();
        Coverage::new(unread.len(), names, by_node)
    }

    fn deadline(&self) -> u64 {
        let Limits { silence, total } = self.limits;
        self.answered_at.saturating_add(silence).min(self.begun.saturating_add(total))
    }

    fn pause(&self, failures: u32) -> u64 {
        let Some(earlier) = failures.checked_sub(1) else { return 0 };
        let rounds = (earlier / self.nodes.len() as u32).min(16);
        (FIRST_PAUSE * (1 << rounds)).min(LONGEST_PAUSE).as_nanos() as u64
    }

    fn is_excused(&self, op: &Operation) -> bool {
        op.node.is_some_and(|node| self.excused[node])
    }

    fn expect(&mut self, op: &Operation) {
        if let Some(object) = Object::of(op).filter(|_| !self.is_excused(op)) {
            self.covered.insert(object, false);
        }
    }

    /// Marks what a worker still had to read as unread, and returns whether it had nothing left.
    fn count_unsent(&mut self, mut ctx: Context) -> bool {
        let mut finished = self.slots[ctx.worker].current.is_none();
        let mut seen = BTreeSet::new();
        while seen.len() < UNSENT_MAX {
            let op = match self.inner.next(&mut ctx) {
                Next::Done => break,
                Next::Pending => return false,
                Next::Op(op, _) => op,
            };
            finished = false;
            ctx.index += 1;
            self.expect(&op);
            // A generator that waits for an answer offers the same operation for ever.
            if !Object::of(&op).is_some_and(|object| seen.insert(object)) {
                break;
            }
        }
        finished
    }
}

impl Generator for FinalPhase {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let state = &mut *self.state();
        let deadline = state.deadline();
        if ctx.time >= deadline {
            return Next::Done;
        }
        let earliest = ctx.time + state.pause(state.slots[ctx.worker].failures);
        let (op, due) = match &state.slots[ctx.worker].current {
            Some((read, _)) => (read.clone(), earliest),
            None => match state.inner.next(ctx) {
                Next::Op(op, due) => {
                    state.expect(&op);
                    state.slots[ctx.worker].current = Some((op.clone(), ctx.process));
                    (op, due.max(earliest))
                }
                Next::Pending => return Next::Pending,
                Next::Done => {
                    state.slots[ctx.worker].done = true;
                    return Next::Done;
                }
            },
        };
        if due >= deadline { Next::Done } else { Next::Op(op, due) }
    }

    fn update(&mut self, event: &Event) {
        let state = &mut *self.state();
        let worker = event.process as usize % state.slots.len();
        let Some((op, process)) = state.slots[worker].current.take() else { return };
        if event.kind == EventKind::Ok {
            state.answered_at = state.answered_at.max(event.time);
            state.slots[worker].failures = 0;
            state.covered.extend(Object::of(&op).map(|object| (object, true)));
        } else {
            state.slots[worker].failures += 1;
            state.failed_at = state.failed_at.max(event.time);
            state.last_error = event.meta.as_ref().and_then(|meta| meta.error.clone());
            if op.read_only && !state.is_excused(&op) {
                state.slots[worker].current = Some((op, process));
                return;
            }
        }
        if state.inner.listens() {
            state.inner.update(&Event { process, ..event.clone() });
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::Seed;

    const SECOND: u64 = 1_000_000_000;

    /// Offers these operations once each, and keeps the events that it is told.
    #[derive(Debug)]
    struct Listed(Vec<Operation>, Arc<Mutex<Vec<Event>>>);

    impl Generator for Listed {
        fn next(&mut self, ctx: &mut Context) -> Next {
            if self.0.is_empty() { Next::Done } else { Next::Op(self.0.remove(0), ctx.due) }
        }

        fn update(&mut self, event: &Event) {
            self.1.lock().unwrap().push(event.clone());
        }

        fn listens(&self) -> bool {
            true
        }
    }

    fn read(key: i64) -> Operation {
        Operation::read(&"read".into(), key.into(), Value::Nil)
    }

    /// Runs one worker, whose operations take 0.1 s. Returns the keys sent, the generator's events and the coverage.
    fn run(
        ops: Vec<Operation>,
        mut outcome: impl FnMut(&Operation) -> EventKind,
    ) -> (Vec<i64>, Vec<Event>, Coverage) {
        let told = Arc::default();
        let nodes = vec![("n1".into(), false), ("n2".into(), true)];
        let limits = Limits { silence: 2 * SECOND, total: 5 * SECOND };
        let mut phase = FinalPhase::new(Box::new(Listed(ops, Arc::clone(&told))), 1, nodes, limits, 0);
        let (mut sent, mut time, mut process) = (Vec::new(), 0, 0);
        while let Next::Op(op, due) = phase.next(&mut Context::new(Seed(1), 0, 1, process, 0, time)) {
            sent.push(op.key.as_int().unwrap());
            time = due + SECOND / 10;
            let (kind, f, key) = (outcome(&op), op.f, op.key);
            phase.update(&Event {
                kind,
                process,
                time,
                intended: due,
                f,
                key,
                value: Value::Nil,
                meta: None,
            });
            process += u32::from(kind != EventKind::Ok);
        }
        let coverage = phase.coverage(|worker| Context::new(Seed(1), worker, 1, process, 0, time));
        let told = told.lock().unwrap().clone();
        (sent, told, coverage)
    }

    #[test]
    fn a_failed_read_is_repeated_and_an_answered_one_never() {
        let mut outcomes = [EventKind::Fail, EventKind::Fail].into_iter();
        let (sent, told, coverage) =
            run(vec![read(1), read(2)], |_| outcomes.next().unwrap_or(EventKind::Ok));
        assert_eq!(sent, [1, 1, 1, 2]);
        let told: Vec<_> = told.iter().map(|event| (event.kind, event.process)).collect();
        assert_eq!(told, [(EventKind::Ok, 0), (EventKind::Ok, 2)], "as the process that it was given to");
        assert_eq!(coverage, Coverage::new(2, Vec::new(), false));
    }

    #[test]
    fn keys_that_failed_or_were_never_reached_are_unread() {
        let refuses = |op: &Operation| if op.key == 2.into() { EventKind::Fail } else { EventKind::Ok };
        let (sent, _, coverage) = run((1..=3).map(read).collect(), refuses);
        assert!((5..20).contains(&sent.len()), "pauses grow, and silence ends it: {sent:?}");
        let unread = vec!["register 2".into(), "register 3".into()];
        assert_eq!(coverage, Coverage::new(3, unread, false).incomplete("the final reads did not finish"));
    }

    #[test]
    fn keys_that_are_read_on_every_node_are_counted_as_keys() {
        let everywhere = || (1..=3).flat_map(|key| [read(key).at(0), read(key).at(1)]).collect();
        assert_eq!(run(everywhere(), |_| EventKind::Ok).2.to_string(), "final reads covered 3 of 3 keys");
        let refuses = |op: &Operation| match op.key == 3.into() && op.node == Some(0) {
            true => EventKind::Fail,
            false => EventKind::Ok,
        };
        let text = run(everywhere(), refuses).2.to_string();
        assert!(text.ends_with("covered 2 of 3 keys, but not register 3 on n1"), "{text}");
    }

    #[test]
    fn answers_keep_the_phase_going_until_its_total_limit() {
        let (sent, _, coverage) = run((0..60).map(read).collect(), |_| EventKind::Ok);
        assert_eq!(sent.len(), 50);
        assert!(!coverage.is_complete());
        assert!(run((0..50).map(read).collect(), |_| EventKind::Ok).2.is_complete(), "just in time");
    }

    #[test]
    fn changes_and_reads_of_an_excused_node_are_left_to_the_generator() {
        let write = Operation::new(&"write".into(), 7.into(), 1.into());
        let (sent, told, _) = run(vec![write], |_| EventKind::Info);
        assert_eq!((sent.len(), told[0].kind), (1, EventKind::Info));
        let on_n1 = |op: &Operation| if op.node == Some(0) { EventKind::Ok } else { EventKind::Fail };
        let (sent, told, coverage) = run(vec![read(1).at(1), read(1).at(0)], on_n1);
        assert_eq!((sent.len(), told[0].kind), (2, EventKind::Fail));
        assert_eq!(coverage, Coverage::new(1, Vec::new(), true));
    }
}
