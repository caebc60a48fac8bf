//! The explanation and the certificate of a collection that lost more elements than its unanswered takes can have removed.

use rustc_hash::FxHashMap;
use serde_json::json;
use squall_history::{History, Op, Outcome, Value};

use super::choose::{Proof, Refutation};
use super::split::Object;
use super::verify::accept;
use crate::Certificate;
use crate::models::{ModelName, Rule};

/// The most takes that are looked at for all lost elements together, and the most elements that a verifier looks at for all takes.
const STEPS_MAX: usize = 50_000_000;

/// `operations` has the puts of the lost elements and the unanswered takes, and perhaps the take that shows the loss.
pub(super) fn refutation(
    history: &History,
    (object, keyed): (&Object, bool),
    (algorithm, rule): (&'static str, Rule),
    mut operations: Vec<u32>,
) -> Refutation {
    let take = if rule == Rule::Newest { "pop" } else { "dequeue" };
    let listed = Vec::from_iter(operations.iter().map(|&i| history.op(i as usize)));
    let unanswered = listed.iter().filter(|op| op.f == take && op.outcome == Outcome::Info).count();
    let mut takes =
        Vec::from_iter(listed.iter().filter(|op| op.f == take && op.outcome == Outcome::Ok).copied());
    if takes.is_empty() {
        takes = passing_takes(history, object, rule, listed.iter().filter(|op| op.f != take));
    }
    takes.sort_by_key(|op| op.completed);
    takes.dedup_by_key(|op| op.index);
    let answered = listed.iter().filter(|op| op.outcome == Outcome::Ok).max_by_key(|op| op.completed);
    let fatal = takes.last().or(answered).map_or(0, |op| op.index);
    operations.extend(takes.iter().map(|op| op.index));
    operations.sort_unstable();
    operations.dedup();
    let sentence = format!(
        "Elements were lost: {} that no {take} returned must have been gone by the end of #{fatal}, and only {unanswered} unanswered \
         ones can have taken them.",
        unanswered + 1
    );
    let model = match rule {
        Rule::Oldest => ModelName::FifoQueue,
        Rule::Any => ModelName::UnorderedQueue,
        Rule::Least => ModelName::PriorityQueue,
        Rule::Newest => ModelName::Stack,
    };
    let indexes = Vec::from_iter(takes.iter().map(|op| op.index));
    let body = json!({"model": model.as_str(), "keyed": keyed, "key": object.key, "takes": indexes});
    // A deadline can also follow from a chain of other elements, which these takes do not show.
    let is_proof = |it: &Certificate| takes.len() * history.len() <= STEPS_MAX && accept(history, it).is_ok();
    let proof = Proof::Other(Some(Certificate { kind: "nonlinearizable".to_owned(), body }).filter(is_proof));
    Refutation { algorithm, shape: Some(take), sentence, operations, fatal, proof }
}

/// For each of these puts, the first answered take that would have returned its element instead.
fn passing_takes<'a: 'b, 'b>(
    history: &'a History,
    object: &Object,
    rule: Rule,
    lost: impl Iterator<Item = &'b Op<'a>>,
) -> Vec<Op<'a>> {
    let all =
        object.indexes(history).map(|i| history.op(i as usize)).filter(|op| op.outcome != Outcome::Fail);
    let (mut takes, puts): (Vec<Op<'_>>, Vec<_>) = all.partition(|op| matches!(op.f, "dequeue" | "pop"));
    let puts: FxHashMap<&Value, Op<'_>> = puts.into_iter().map(|op| (op.input, op)).collect();
    takes.retain(|op| op.outcome == Outcome::Ok);
    takes.sort_by_key(|op| op.completed);
    let mut steps = 0;
    let first = |put: &Op<'a>| {
        let passes = |take: &&Op<'_>| {
            let is_behind = |other: &Op<'_>| match rule {
                Rule::Oldest => put.completed < other.invoked,
                Rule::Newest => other.completed < put.invoked,
                Rule::Least => put.input < other.input,
                Rule::Any => false,
            };
            put.completed < take.invoked && puts.get(take.output).is_none_or(is_behind)
        };
        let later = &takes[takes.partition_point(|take| take.completed < put.completed)..];
        later.iter().take(STEPS_MAX.saturating_sub(steps)).inspect(|_| steps += 1).find(passes).copied()
    };
    lost.filter_map(first).collect()
}
