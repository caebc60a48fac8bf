//! The certificate that a queue or stack lost elements: some takes were only possible after more elements had left than the
//! unanswered takes can have removed.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use squall_history::{History, Op, Outcome, Value};

use crate::models::Rule;

#[derive(Deserialize)]
pub(super) struct Lost {
    keyed: bool,
    key: Value,
    /// The answered takes that needed the elements gone.
    takes: Vec<u32>,
}

/// An element's put, and the invocation of the take that returned it.
type Way<'a> = (Op<'a>, Option<u32>);

pub(super) fn are_too_many(history: &History, rule: Rule, claim: &Lost) -> Result<(), String> {
    let here =
        || history.ops().filter(|op| op.outcome != Outcome::Fail && (!claim.keyed || *op.key == claim.key));
    let is_take = |op: &Op<'_>| matches!(op.f, "dequeue" | "pop");
    let mut ways: BTreeMap<&Value, Way<'_>> = BTreeMap::new();
    for op in here().filter(|op| !is_take(op)) {
        if !matches!(op.f, "enqueue" | "push")
            || op.input.is_nil()
            || ways.insert(op.input, (op, None)).is_some()
        {
            return Err(format!("#{} does not add an element of its own", op.index));
        }
    }
    let mut unanswered = Vec::new();
    for op in here().filter(is_take) {
        match (op.outcome, ways.get_mut(op.output)) {
            (Outcome::Info, _) => unanswered.push(op.invoked),
            (_, Some((_, taken))) => _ = taken.get_or_insert(op.invoked),
            _ => {}
        }
    }
    let unanswered_by = |moment: u32| unanswered.partition_point(|&invoked| invoked <= moment);
    let (mut gone, mut last) = (BTreeSet::new(), 0);
    for &index in &claim.takes {
        let take = ((index as usize) < history.len()).then(|| history.op(index as usize));
        let take = take
            .filter(|op| is_take(op) && op.outcome == Outcome::Ok && (!claim.keyed || *op.key == claim.key));
        let take = take.ok_or_else(|| format!("#{index} is no answered take of this collection"))?;
        let own = ways.get(take.output).map(|(put, _)| put);
        let hinders = |(put, taken): &&Way<'_>| {
            let is_ahead = own.map_or(take.output.is_nil(), |own| match rule {
                Rule::Oldest => put.completed < own.invoked,
                Rule::Newest => own.completed < put.invoked,
                Rule::Least => put.input < own.input,
                Rule::Any => false,
            });
            is_ahead && put.completed < take.completed && taken.is_none_or(|at| at > take.invoked)
        };
        let (seen, unseen): (Vec<&Way<'_>>, Vec<_>) =
            ways.values().filter(hinders).partition(|way| way.1.is_some());
        // A moment is the time just after the event of that rank.
        let added_by = |moment: u32| unseen.iter().filter(move |(put, _)| put.completed <= moment);
        let is_possible = |&moment: &u32| {
            seen.iter().all(|(put, taken)| put.completed > moment || *taken <= Some(moment))
                && added_by(moment).count() <= unanswered_by(moment)
        };
        let Some(earliest) = (take.invoked..take.completed).find(is_possible) else { return Ok(()) };
        gone.extend(added_by(earliest).map(|(put, _)| put.index));
        last = last.max(take.completed);
        if gone.len() > unanswered_by(last) {
            return Ok(());
        }
    }
    Err(format!(
        "{} elements had to be gone, and {} unanswered takes may have removed them",
        gone.len(),
        unanswered_by(last)
    ))
}
