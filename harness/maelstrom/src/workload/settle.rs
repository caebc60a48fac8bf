//! The final phase of eventually consistent workloads: each worker reads until it sees the expected state or
//! time runs out. Its last read is the one that counts.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use squall_engine::generator::{Context, Generator, Next, draw};
use squall_engine::help::DurationText;
use squall_engine::protocol::Setting;
use squall_engine::{Operation, units};
use squall_history::{Event, EventKind, Value};

use super::names;

/// Interval between one worker's reads.
const AGAIN: Duration = Duration::from_millis(100);

/// Options of a workload that ends so.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Options {
    /// Time that nodes have to agree after the last fault.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    pub settle: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Options { settle: Duration::from_secs(10) }
    }
}

/// Generates an equal mix of reads and additions.
pub(super) fn traffic<F: Fn(&mut Context) -> Value + Send>(
    on: &'static str,
    add: &str,
    what: F,
) -> impl Generator + use<F> {
    let [add, read] = names([add, "read"]);
    draw(move |ctx| {
        if ctx.rng.chance(0.5) {
            Operation::read(&read, Value::Nil, Value::Nil).on(on)
        } else {
            Operation::new(&add, Value::Nil, what(ctx)).on(on)
        }
    })
}

/// The expected final state.
pub(super) trait Goal: std::fmt::Debug + Send {
    /// Updates the expectation from an operation's outcome.
    fn learn(&mut self, event: &Event);

    /// Whether a read returned the expected state.
    fn is_met(&self, answer: &Value) -> bool;
}

/// A goal that the main phase and the end share.
pub(super) type Shared = Arc<Mutex<dyn Goal>>;

/// Wraps a generator and passes its events to the goal.
#[derive(Debug)]
pub(super) struct Learning<G> {
    pub inner: G,
    pub goal: Shared,
}

impl<G: Generator> Generator for Learning<G> {
    fn next(&mut self, ctx: &mut Context) -> Next {
        self.inner.next(ctx)
    }

    fn update(&mut self, event: &Event) {
        if event.kind != EventKind::Invoke {
            self.goal.lock().unwrap_or_else(PoisonError::into_inner).learn(event);
        }
    }

    fn listens(&self) -> bool {
        true
    }
}

/// The generator of final reads.
#[derive(Debug)]
pub(super) struct Settle {
    read: Operation,
    limit: Duration,
    goal: Shared,
    workers: usize,
    // Per worker: the deadline for its last read, and whether it has seen the expected state.
    until: Vec<Option<u64>>,
    seen: Vec<bool>,
}

impl Settle {
    /// Creates the generator of final reads. `on` must end in `.last`.
    pub(super) fn reads(
        on: &'static str,
        limit: Duration,
        goal: &Shared,
        setting: &Setting,
    ) -> Option<Box<dyn Generator>> {
        let read = Operation::read(&"read".into(), Value::Nil, Value::Nil).on(on);
        let (goal, workers) = (goal.clone(), setting.workers);
        let (until, seen) = (vec![None; workers], vec![false; workers]);
        Some(Box::new(Settle { read, limit, goal, workers, until, seen }))
    }
}

impl Generator for Settle {
    fn next(&mut self, ctx: &mut Context) -> Next {
        if self.seen[ctx.worker] {
            return Next::Done;
        }
        let Some(until) = self.until[ctx.worker] else {
            self.until[ctx.worker] = Some(ctx.due + self.limit.as_nanos() as u64);
            return Next::Op(self.read.clone(), ctx.due);
        };
        if ctx.due >= until {
            return Next::Done;
        }
        // The last read begins when time is up, not before.
        Next::Op(self.read.clone(), (ctx.due + AGAIN.as_nanos() as u64).min(until))
    }

    fn update(&mut self, event: &Event) {
        if event.kind == EventKind::Ok {
            let met = self.goal.lock().unwrap_or_else(PoisonError::into_inner).is_met(&event.value);
            self.seen[event.process as usize % self.workers] = met;
        }
    }

    fn listens(&self) -> bool {
        true
    }
}
