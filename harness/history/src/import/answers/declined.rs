//! Lock, queue and transfer operations that return a refusal instead of failing.

use rustc_hash::FxHashSet;

use super::{Functions, are_flags, held, took_effect, unclear};
use crate::import::ImportError;
use crate::names::{is_update, meant};
use crate::notation::{MISMATCH, Notation};
use crate::reply::{DECLINABLE, DECLINED};
use crate::{History, Op, Outcome, Value, plain_name};

/// Resolves declined operations and returns their number.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<u64, ImportError> {
    let error =
        |op: &Op<'_>| history.meta(op.index as usize)?.error.as_deref().filter(|_| notation.has_statuses());
    if let Some(op) = known
        .ops(history, "insert")
        .find(|op| error(op).is_some_and(|it| notation.status_of(it).unwrap_or(it) == MISMATCH))
    {
        return Err(ImportError::Option(format!(
            "--status: only a conditional write can mismatch; pass --function {}=put-if-absent",
            op.f
        )));
    }
    if !known.has_own_answers(history, &DECLINABLE) {
        return Ok(0);
    }
    let mut declined: Vec<usize> = Vec::new();
    for f in DECLINABLE.into_iter().filter(|f| known.has(f)) {
        let of_function = of_function(history, known, notation, f)?;
        of_function.iter().filter(|_| f == "insert").for_each(|&index| history.set_error(index, DECLINED));
        declined.extend(of_function);
    }
    declined.iter().for_each(|&i| history.set_failed(i));
    Ok(declined.len() as u64)
}

/// A word with which a conditional write says that it has failed, and not why. It is read as a false condition, but may be an error.
pub(super) fn vague_refusal(history: &History, notation: &Notation) -> Option<String> {
    let is_conditional =
        Vec::from_iter(history.functions().iter().map(|f| meant(f) == Some("cas") || is_update(f)));
    (is_conditional.contains(&true) && history.has_own_answers(&is_conditional)).then_some(())?;
    let is_vague = |word: &&str| {
        ["fail", "failed"].iter().any(|it| word.eq_ignore_ascii_case(it))
            && notation.status_of(word).is_none()
    };
    history
        .ops_of(|f| is_conditional[usize::from(f)])
        .filter_map(|op| op.output.as_str())
        .find(is_vague)
        .map(str::to_owned)
}

/// No lock takes a flag. So where one field stands for argument and answer, a flag in it is the answer.
pub(super) fn clear_flags(history: &mut History, known: &Functions) {
    for id in (0..known.0.len()).filter(|&id| matches!(&*known.0[id], "acquire" | "release")) {
        let ops = || history.ops_of(|f| usize::from(f) == id).filter(|op| op.outcome == Outcome::Ok);
        let is_attempt = plain_name(&history.functions()[id]).starts_with("try");
        let is_flag = |value: &Value| value.as_bool().is_some() || is_attempt && took_effect(value).is_some();
        // A field that is always false may be unset.
        if !history.told.has_events
            && ops().all(|op| is_flag(op.input) && op.input == op.output)
            && (is_attempt || ops().any(|op| *op.output == Value::Bool(true)))
        {
            Vec::from_iter(ops().map(|op| op.index as usize))
                .into_iter()
                .for_each(|index| history.set_input(index, Value::Nil));
        }
    }
}

fn of_function(
    history: &History,
    known: &Functions,
    notation: &Notation,
    f: &str,
) -> Result<Vec<usize>, ImportError> {
    let all = || known.ops(history, f).filter(|op| op.outcome == Outcome::Ok);
    if all().all(|op| op.output == op.input) {
        return Ok(Vec::new());
    }
    // A result that echoes the input carries no information.
    let are_flags = are_flags(all());
    let said = || all().filter(|op| !op.output.is_nil() && (are_flags || op.output != op.input));
    // The `insert` of a map answers the previous value, whatever that looks like.
    let written = if f == "insert" { held(history, known, notation) } else { FxHashSet::default() };
    if all().any(|op| op.output.is_nil()) && said().all(|op| written.contains(&(op.key, op.output))) {
        return Ok(Vec::new());
    }
    let are_positions = said().any(|op| op.output.as_str() == Some("2"));
    let is_zero = |op: &Op<'_>| {
        matches!(op.output, Value::Int(0))
            || (are_positions || f == "acquire") && op.output.as_str() == Some("0")
    };
    let numbers_are_rows = match said().find(is_zero) {
        Some(zero) if said().all(|op| took_effect(op.output).is_some()) => {
            are_rows(history, known, f).ok_or_else(|| {
                let what = "this could mean that the operation had no effect, or be a number such as a position or \
                     a token. Write true or false, or pass --status 0=fail or --status 0=ok";
 let of_insert = if f == "insert" { "; for an insert that only fills a missing row, pass --function insert=put-if-absent" } else { "" };
 unclear(&zero, &format!("{what}{of_insert}"))
            })?
        }
        _ => false,
    };
    let is_no = |op: &Op<'_>| took_effect(op.output) == Some(false) && (numbers_are_rows || !is_zero(op));
    let mut declined: Vec<usize> = said().filter(is_no).map(|op| op.index as usize).collect();
    let says_yes = |op: Op<'_>| op.output.as_int().is_none() && took_effect(op.output) == Some(true);
    if said().any(says_yes) {
        let mut silent = all().filter(|op| op.output.is_nil()).peekable();
        match silent.peek() {
            Some(op) if !declined.is_empty() => {
                return Err(unclear(op, "other results say whether they took effect. Write true or false"));
            }
            // Redis says `OK` or nothing.
            _ => declined.extend(silent.map(|op| op.index as usize)),
        }
    }
    Ok(declined)
}

/// Whether `0` and `1` say how much was changed, and are no tokens of a lock: whoever gets a lock releases it before it
/// asks again. `None` if nothing tells.
fn are_rows(history: &History, known: &Functions, f: &str) -> Option<bool> {
    if f != "acquire" {
        return None;
    }
    let mut waiting: FxHashSet<(u32, &Value)> = FxHashSet::default();
    let (mut released, mut asked_again) = (false, false);
    for op in history.ops() {
        let was_zero = waiting.remove(&(op.process, op.key));
        match known.name(&op) {
            "acquire" => {
                asked_again |= was_zero;
                if op.outcome == Outcome::Ok && matches!(op.output, Value::Int(0)) {
                    waiting.insert((op.process, op.key));
                }
            }
            "release" => released |= was_zero,
            _ => {}
        }
    }
    (released != asked_again).then_some(asked_again)
}
