//! Rows whose unanswered operations take effect soon or never.
//!
//! That is what nearly always happens, and a search that may use any of them at any later time drowns in its choices. An order
//! that is found here is one of the real history; if there is none, nothing is known.

use squall_history::{Builder, EventKind, History, Op, Order, Outcome, RawEvent, Value};

use super::cells::Cells;
use super::counted::Counted;
use crate::linear::check_with;
use crate::models::{BadOp, Effect, Model};
use crate::{Budget, Valid};

/// How many events after the client has given up an operation may still take effect. Each is tried in turn.
const GRACES: [u64; 2] = [16, 128];
/// The functions of an answered operation, and of the two that stand for an unanswered one.
const NAMES: [&str; 3] = ["answered", "attempt", "cancel"];

/// Whether the history has unanswered changes, and a legal order in which none of them is late.
pub(super) fn has_order(model: &Counted<'_>, history: &History, budget: &Budget) -> bool {
    GRACES.into_iter().any(|grace| !budget.is_stopped() && within(grace, model, history, budget))
}

fn within(grace: u64, model: &Counted<'_>, history: &History, budget: &Budget) -> bool {
    let counts = |op: &Op<'_>| op.outcome != Outcome::Fail && model.project(op).is_ok_and(|it| it.is_some());
    let starts = Vec::from_iter(history.ops().map(|op| (op.start, op.invoked)));
    let mut builder = Builder::new(Order::AsGiven);
    let [answered, attempt, cancel] = NAMES.map(|name| builder.function_id(name));
    let mut events = Vec::new();
    for op in history.ops().filter(counts) {
        let given_up = || {
            starts[..starts.partition_point(|it| it.0 <= op.end)]
                .last()
                .filter(|_| op.end != u64::MAX)
                .map_or(0, |it| it.1)
        };
        let (parts, end) = match op.outcome {
            Outcome::Ok => (&[answered][..], u64::from(op.completed)),
            _ => (&[attempt, cancel][..], u64::from(given_up().max(op.invoked)) + grace),
        };
        events.extend(
            parts
                .iter()
                .flat_map(|&f| [(u64::from(op.invoked), false, op.index, f), (end, true, op.index, f)]),
        );
    }
    events.sort_unstable();
    let is_built = events.iter().any(|event| event.3 == cancel)
        && events.into_iter().all(|(time, has_ended, index, f)| {
            let kind = if has_ended { EventKind::Ok } else { EventKind::Invoke };
            let (process, value) = (2 * index + u32::from(f == cancel), i64::from(index).into());
            builder
                .push_raw(RawEvent {
                    kind,
                    process,
                    time,
                    intended: time,
                    f,
                    key: Value::Nil,
                    value,
                    meta: None,
                })
                .is_ok()
        });
    is_built
        && builder.finish().is_ok_and(|prompt| {
            check_with(&Prompt(model), "ordered-map", &prompt, false, budget).valid == Valid::Yes
        })
}

/// An unanswered operation is two concurrent ones, an attempt and its cancellation. It takes effect if the attempt comes first.
struct Prompt<'a>(&'a Counted<'a>);

impl Model for Prompt<'_> {
    /// The rows, and the operations of which one part is done, ascending.
    type State = (Cells, Vec<usize>);
    /// The index in the real history, and for a part whether it is the attempt.
    type Op = (usize, Option<bool>);

    fn init(&self) -> Self::State {
        (self.0.init(), Vec::new())
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Self::Op>, BadOp> {
        Ok(op.input.as_int().map(|index| (index as usize, (op.f != NAMES[0]).then_some(op.f == NAMES[1]))))
    }

    fn step(&self, (rows, halves): &Self::State, (index, is_attempt): &Self::Op) -> Option<Self::State> {
        let mut halves = halves.clone();
        let takes_effect = match (is_attempt, halves.binary_search(index)) {
            (None, _) => true,
            (Some(is_attempt), Err(at)) => {
                halves.insert(at, *index);
                *is_attempt
            }
            (Some(_), Ok(at)) => {
                halves.remove(at);
                false
            }
        };
        Some((if takes_effect { self.0.step(rows, index)? } else { rows.clone() }, halves))
    }

    fn effect(&self, (index, is_attempt): &Self::Op) -> Effect {
        if is_attempt.is_some() { Effect::Any } else { self.0.effect(index) }
    }

    fn heap_bytes(&self, (rows, halves): &Self::State) -> usize {
        self.0.heap_bytes(rows) + size_of_val(&halves[..])
    }
}
