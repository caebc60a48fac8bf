//! Answers of deletes and updates that the user has said to ignore. Errors may share their field with versions, so another reading leaves
//! open the outcome of those that are not certainly versions.

use rustc_hash::{FxHashMap, FxHashSet};

use super::took_effect;
use crate::names::{is_take, is_update, meant};
use crate::notation::Notation;
use crate::{History, Op, Outcome, Value, plain_name};

/// Whether the answers of a delete, a delete of a range or an update are ignored. The name in a model stands for all spellings of a delete.
pub(super) fn is_ignored(f: &str, notation: &Notation) -> bool {
    let usual = meant(f).filter(|it| it.starts_with("delete") && !is_take(f));
    (usual.is_some() || is_update(f))
        && notation.unanswering.iter().any(|it| Some(&**it) == usual || plain_name(it) == plain_name(f))
}

/// Makes the operations unanswered whose answer repeats or is the least or the greatest, and all if there are several forms.
pub(super) fn doubt(history: &mut History, notation: &Notation) {
    let calls = history.ops_of(|f| is_ignored(&history.functions()[usize::from(f)], notation));
    let is_own =
        |op: &Op<'_>| op.outcome == Outcome::Ok && op.output != op.input && !notation.names(op.output);
    let calls = Vec::from_iter(calls.filter(is_own));
    let mut answers = FxHashMap::<&Value, usize>::default();
    calls.iter().for_each(|op| *answers.entry(op.output).or_default() += 1);
    let stamps = answers.keys().filter(|it| !it.is_nil() && took_effect(it).is_none());
    let forms = FxHashSet::from_iter(stamps.map(|it| it.to_string().replace(char::is_numeric, "")));
    let ends = [answers.keys().min(), answers.keys().max()];
    let may_be_error = |op: &&Op<'_>| match took_effect(op.output) {
        Some(true) => false,
        // An update that says no has been read as refused, but 0 may be the first version.
        Some(false) if is_update(op.f) => op.output.as_int().is_some() && !forms.is_empty(),
        _ if op.output.is_nil() => answers.len() > 1,
        _ => answers[op.output] > 1 || forms.len() > 1 || ends.contains(&Some(&op.output)),
    };
    let doubtful = Vec::from_iter(calls.iter().filter(may_be_error).map(|op| op.index as usize));
    history.set_unanswered(&doubtful);
}
