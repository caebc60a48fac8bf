//! Additions to a queue or stack that answer its new length, as those of Redis do.

use std::collections::{HashMap, HashSet};

use squall_checkers::linear::check_with;
use squall_checkers::models::{BadOp, Collection, CollectionOp, Effect, Model, ModelName, Rule};
use squall_checkers::{Valid, Verdict};
use squall_history::{History, Op, Outcome, Value};

use super::{Meaning, Origins, ask, unread};
use crate::check::checker::By;
use crate::check::choice::Case;

/// The order of a collection.
pub(super) fn rule(by: &By) -> Option<Rule> {
    let By::Linear(options) = by else { return None };
    match options.model {
        ModelName::FifoQueue => Some(Rule::Oldest),
        ModelName::Stack => Some(Rule::Newest),
        ModelName::PriorityQueue => Some(Rule::Least),
        ModelName::UnorderedQueue => Some(Rule::Any),
        _ => None,
    }
}

fn additions(history: &History) -> impl Iterator<Item = Op<'_>> {
    history.ops().filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "enqueue" | "push"))
}

/// The verdict with the lengths.
pub(super) fn judge(case: Case<'_>, by: &By, history: &History, rule: Rule) -> Result<Verdict, String> {
    let are_echoes = additions(history).all(|op| op.output == op.input);
    if let Some(op) = additions(history).find(|op| are_echoes || op.output.as_int().is_none()) {
        return Err(format!(
            "--answers length: operation #{}, `{}`, answers no number of its own",
            op.index, op.f
        ));
    }
    let mut verdict = by_themselves(case, by, history);
    // An unanswered removal from a pool may have taken any element, so there only the lengths are compared.
    if verdict.valid == Valid::Yes && rule != Rule::Any {
        let model = Measured {
            collection: Collection { rule },
            exits: if rule == Rule::Oldest { exits(history) } else { Exits::new() },
        };
        verdict = case.bounded(|budget| check_with(&model, by.model(), history, true, budget));
    }
    for anomaly in &mut verdict.anomalies {
        anomaly.explanation.insert_str(0, "The lengths that additions answer do not fit. ");
    }
    Ok(Verdict { certificate: None, ..verdict })
}

/// Refuses a history whose answers look like lengths, but do not fit. Identifiers never repeat, and a status hardly varies.
pub(super) fn guess(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    rule: Rule,
    passed: Verdict,
) -> Result<Verdict, String> {
    let unjudged =
        |passed| unread::refuse(history, origins, |op| matches!(op.f, "enqueue" | "push")).map(|()| passed);
    let Some(first) = additions(history).find(|op| op.output != op.input && op.output.as_int().is_some())
    else {
        return unjudged(passed);
    };
    let mut seen = HashSet::new();
    let lengths = || {
        additions(history)
            .filter_map(|op| op.output.as_int())
            .filter(|it| (1..=history.len() as i64).contains(it))
    };
    let are_codes = lengths().all(|it| (200..300).contains(&it) || (400..600).contains(&it));
    let look_so = 2 * lengths().count() > additions(history).count()
        && lengths().min() != lengths().max()
        && !are_codes
        && additions(history).any(|op| !seen.insert((op.key, op.output)));
    match look_so.then(|| judge(case, by, history, rule).map_or(Valid::No, |it| it.valid)) {
        Some(Valid::No) => Err(ask(origins.name(&first), &first, &[Meaning::Length])),
        Some(Valid::Unknown) => Ok(Verdict::unknown(
            &passed.check,
            format!(
                "the history is valid without the lengths that `{f}` answers, and undecided with them; pass --ignore-answers {f}",
                f = origins.name(&first)
            ),
        )),
        Some(Valid::Yes) => Ok(passed),
        None => unjudged(passed),
    }
}

/// The verdict of the lengths, whichever elements they count. This needs far fewer states.
fn by_themselves(case: Case<'_>, by: &By, history: &History) -> Verdict {
    // A drain takes several steps, so the length is known only before the first.
    let until = history
        .ops()
        .find(|op| op.f == "drain" && op.outcome != Outcome::Fail)
        .map_or(u32::MAX, |op| op.invoked);
    case.bounded(|budget| check_with(&Length { until }, by.model(), history, true, budget))
}

struct Length {
    /// The rank from which on answers do not count.
    until: u32,
}

impl Model for Length {
    type State = i64;
    /// The change, and the length after it if that is known.
    type Op = (i64, Option<i64>);

    fn init(&self) -> i64 {
        0
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Self::Op>, BadOp> {
        Ok(Some(match op.f {
            "enqueue" | "push" => (1, op.output.as_int().filter(|_| op.completed < self.until)),
            "drain" => return Ok(None),
            _ if op.outcome == Outcome::Ok && op.output.is_nil() => {
                (0, (op.completed < self.until).then_some(0))
            }
            _ => (-1, None),
        }))
    }

    fn step(&self, length: &i64, (change, answer): &Self::Op) -> Option<i64> {
        Some(length + change).filter(|&after| after >= 0 && answer.is_none_or(|it| it == after))
    }

    fn effect(&self, op: &Self::Op) -> Effect {
        match op {
            (0, _) => Effect::Observes,
            (1, None) => Effect::Total,
            _ => Effect::Any,
        }
    }

    fn describe_state(&self, length: &i64) -> String {
        format!("the length {length}")
    }
}

/// When the removal of each element was invoked and completed.
type Exits<'a> = HashMap<&'a Value, (u32, u32)>;

/// None are known if an element is added twice.
fn exits(history: &History) -> Exits<'_> {
    let mut added = HashSet::new();
    let are_unique = history.ops().all(|op| op.f != "enqueue" || added.insert(op.input));
    history
        .ops()
        .filter(|op| are_unique && op.f == "dequeue" && !op.output.is_nil())
        .map(|op| (op.output, (op.invoked, op.completed)))
        .collect()
}

struct Measured<'a> {
    collection: Collection,
    /// Those of a FIFO queue. They show a wrong order of additions at once, and not only when the elements leave.
    exits: Exits<'a>,
}

impl Model for Measured<'_> {
    type State = <Collection as Model>::State;
    type Op = (CollectionOp, Option<i64>);

    fn init(&self) -> Self::State {
        self.collection.init()
    }

    fn project(&self, op: &Op<'_>) -> Result<Option<Self::Op>, BadOp> {
        let length = op.output.as_int().filter(|_| matches!(op.f, "enqueue" | "push"));
        Ok(self.collection.project(op)?.map(|it| (it, length)))
    }

    fn step(&self, held: &Self::State, (op, length): &Self::Op) -> Option<Self::State> {
        if let CollectionOp::Put(element) = op
            && let Some((_, gone)) = self.exits.get(element)
            && held.iter().filter_map(|ahead| self.exits.get(ahead)).any(|(asked, _)| asked > gone)
        {
            return None;
        }
        length.is_none_or(|length| length == held.len() as i64 + 1).then(|| self.collection.step(held, op))?
    }

    fn effect(&self, (op, length): &Self::Op) -> Effect {
        if length.is_some() { Effect::Any } else { self.collection.effect(op) }
    }

    fn heap_bytes(&self, held: &Self::State) -> usize {
        self.collection.heap_bytes(held)
    }

    fn describe_state(&self, held: &Self::State) -> String {
        self.collection.describe_state(held)
    }
}
