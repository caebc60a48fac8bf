//! Answers of deletes and updates that the user has said to ignore. Errors may share their field with versions, so another reading leaves
//! open the outcome of those that are not certainly versions.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{steps, took_effect};
use crate::names::{is_take, is_update, meant};
use crate::notation::Notation;
use crate::{History, Op, Outcome, Value, plain_name};

/// The name that a delete or a delete of a range has in a model.
fn as_delete(f: &str) -> Option<&'static str> {
    meant(f).filter(|it| it.starts_with("delete") && !is_take(f))
}

/// Whether the answers of a delete, a delete of a range or an update are ignored.
pub(super) fn is_ignored(f: &str, notation: &Notation) -> bool {
    (as_delete(f).is_some() || is_update(f))
        && notation.unanswering.iter().any(|it| plain_name(it) == plain_name(f))
}

/// The name in a model stands for all spellings of a delete, unless a function of the history has that very name.
pub(super) fn with_spellings(history: &History, mut notation: Notation) -> Notation {
    let all = history.functions();
    let stands_for = |f: &str| {
        let usual = as_delete(f).filter(|usual| all.iter().all(|it| plain_name(it) != *usual));
        notation.unanswering.iter().any(|it| Some(&**it) == usual)
    };
    let spellings = Vec::from_iter(all.iter().filter(|f| stands_for(f)).map(|f| f.to_string()));
    notation.unanswering.extend(spellings);
    notation
}

/// Makes the operations unanswered whose answer repeats or is the least or the greatest, and all if there are several forms. A step may
/// have failed without its transaction, which no outcome expresses, so then nothing is left to judge.
pub(super) fn doubt(history: &mut History, notation: &Notation) {
    let calls = history.ops_of(|f| is_ignored(&history.functions()[usize::from(f)], notation));
    let is_own = |op: &Op<'_>| op.outcome == Outcome::Ok && op.output != op.input;
    let transactions = history.ops().filter(|op| op.f == "txn" && op.outcome == Outcome::Ok);
    let of_steps = transactions.flat_map(|op| {
        steps(op.output)
            .filter(|(name, _)| is_ignored(name, notation))
            .filter_map(move |(_, rest)| Some((op, rest.get(1)?)))
    });
    let calls = calls.filter(is_own).map(|op| (op, op.output)).chain(of_steps);
    let calls = Vec::from_iter(calls.filter(|(_, answer)| !notation.names(answer)));
    let mut answers = FxHashMap::<&Value, usize>::default();
    calls.iter().for_each(|(_, answer)| *answers.entry(answer).or_default() += 1);
    let stamps = answers.keys().filter(|it| !it.is_nil() && took_effect(it).is_none());
    let forms = FxHashSet::from_iter(stamps.map(|it| it.to_string().replace(char::is_numeric, "")));
    let ends = [answers.keys().min(), answers.keys().max()];
    let may_be_error = |(op, answer): &&(Op<'_>, &Value)| match took_effect(answer) {
        Some(true) => false,
        // An update that says no has been read as refused, but 0 may be the first version.
        Some(false) if is_update(op.f) => answer.as_int().is_some() && !forms.is_empty(),
        _ if answer.is_nil() => answers.len() > 1,
        _ => answers[answer] > 1 || forms.len() > 1 || ends.contains(&Some(answer)),
    };
    let is_unlike_stamps = |(op, answer): &(Op<'_>, &Value)| {
        op.f == "txn"
            && steps(op.output).count() > 1
            && (forms.len() > 1 || !matches!(answer, Value::Int(1..) | Value::Map(_)))
    };
    let mut doubtful = match calls.iter().filter(may_be_error).any(is_unlike_stamps) {
        true => {
            Vec::from_iter(history.ops().filter(|op| op.outcome == Outcome::Ok).map(|op| op.index as usize))
        }
        false => Vec::from_iter(calls.iter().filter(may_be_error).map(|(op, _)| op.index as usize)),
    };
    doubtful.dedup();
    history.set_unanswered(&doubtful);
}
