//! What answers say of whether an operation took effect.
//!
//! `tryLock`, `offer` and SQL's compare-and-set answer `false`, `0` or nothing instead of failing. Read as any other
//! answer, they would count as done, and a healthy history would look broken. But `0` may also be a value that was
//! found, or a position: only the rest of the history can say, and where it does not, nobody guesses.

mod absent;
mod cas;
mod counts;
mod declined;
mod deletes;
mod errors;
mod evidence;
mod forms;
mod ignored;
mod probes;
mod ranges;
mod rows;
mod statuses;
mod steps;
#[cfg(test)]
mod tests;
mod updates;
mod wrappers;

use rustc_hash::FxHashSet;

pub use absent::{is_empty_text_unclear, is_unexplained, may_be_answer, may_mean_absent, names_outage};
pub(super) use rows::row;
pub use statuses::answer_values;

use super::ImportError;
use crate::names::is_take;
use crate::notation::Notation;
use crate::{History, Op, Value, plain_name, usual_name};

/// Derives the outcomes of operations from their results. Without `may_have_empty_text`, `""` is not looked for, and without
/// `may_have_maps`, no structure is. Returns warnings.
pub(super) fn settle(
    history: &mut History,
    notation: &Notation,
    may_have_empty_text: bool,
    may_have_maps: bool,
) -> Result<Vec<String>, ImportError> {
    let notation = &ignored::with_spellings(history, with_keys_of(history, notation));
    if may_have_maps {
        cas::of_mismatches(history, &Functions::of(history));
        deletes::of_bare_successes(history);
    }
    name_steps(history);
    // Once counts and structures have become flags, their no looks like an error's `false`.
    errors::settle(history, notation)?;
    steps::settle(history, notation, may_have_maps)?;
    if notation.doubts_ignored {
        ignored::doubt(history, notation);
    }
    deletes::drop_ignored(history, notation);
    counts::settle(history, notation);
    history.clues.vague_refusal = may_have_maps.then(|| declined::vague_refusal(history, notation)).flatten();
    cas::of_conditional_puts(history)?;
    if may_have_maps {
        wrappers::settle(history, &Functions::of(history), notation)?;
    }
    declined::clear_flags(history, &Functions::of(history));
    let refused = statuses::settle(history, &Functions::of(history), notation);
    probes::settle(history, &Functions::of(history), notation)?;
    ranges::settle(history, &Functions::of(history), notation)?;
    // What compare-and-sets answer is read while they still have the file's value for a missing row.
    let found = cas::settle(history, &Functions::of(history), notation)?;
    let known = Functions::of(history);
    let mut warnings = Vec::from_iter(absent::of_errors(history, &known, notation));
    absent::mark_unanswered(history, notation);
    if may_have_empty_text || notation.absent.is_some() {
        warnings.extend(absent::settle(history, &known, notation)?);
    }
    warnings.extend(deletes::settle(history, &known, notation)?);
    probes::settle_takes(history, &known, notation)?;
    let declined = refused + found.declined + declined::settle(history, &known, notation)?;
    updates::settle(history, notation)?;
    if declined > 0 {
        warnings.push(format!(
            "{declined} operations returned `false` or an equivalent: they are treated as having no effect"
        ));
    }
    if found.read > 0 {
        warnings.push(format!(
            "{} compare-and-sets returned a value other than the expected one: they are treated as reads of \
             that value",
            found.read
        ));
    }
    Ok(warnings)
}

/// JSON cannot tell the initial row of the key 1 from that of "1", so the keys of the history decide.
fn with_keys_of(history: &History, notation: &Notation) -> Notation {
    let are_texts = || history.is_keyed() && history.keys().iter().all(|key| key.as_int().is_none());
    let as_text = |(key, value): &(Value, Value)| (Value::str(key.as_map_key()), value.clone());
    match notation.initial.as_map().filter(|_| are_texts()) {
        Some(rows) => notation.clone().with_initial(Value::map(rows.iter().map(as_text).collect())),
        None => notation.clone(),
    }
}

/// Gives the steps `get`, `put`, `set` and `del` the names that all checkers know.
fn name_steps(history: &mut History) {
    let Some(txn) = history.function("txn") else { return };
    let step = |name: &str, rest: &[Value]| {
        let name = match name {
            "get" => "r",
            "put" | "set" => "w",
            "del" | "getdel" => "delete",
            _ => return Ok(None),
        };
        Ok(Some(Value::list([&[name.into()], rest].concat())))
    };
    history.change_values(txn, |value| with_steps(value, step).unwrap_or_default());
}

/// What a delete that answers the removed value is called here, so that no rule for other deletes applies to it.
const TAKE: &str = "take of a row";

/// Canonical function names, indexed by function id.
struct Functions(Vec<String>);

impl Functions {
    fn of(history: &History) -> Self {
        let name = |f: &std::sync::Arc<str>| {
            let plain = plain_name(f);
            match usual_name(&plain) {
                Some("delete") if is_take(f) => TAKE.to_owned(),
                usual => usual.map_or(plain, str::to_owned),
            }
        };
        Functions(history.functions().iter().map(name).collect())
    }

    fn name(&self, op: &Op<'_>) -> &str {
        &self.0[usize::from(op.f_id)]
    }

    /// The operations of one function.
    fn ops<'a>(&self, history: &'a History, name: &str) -> impl Iterator<Item = Op<'a>> + Clone + use<'a> {
        let wanted = Vec::from_iter(self.0.iter().map(|f| f == name));
        history.ops_of(move |f| wanted.get(usize::from(f)) == Some(&true))
    }

    /// Whether one of these functions answers anything but its argument.
    fn has_own_answers(&self, history: &History, names: &[&str]) -> bool {
        let wanted = Vec::from_iter(self.0.iter().map(|f| names.contains(&&**f)));
        wanted.contains(&true) && history.has_own_answers(&wanted)
    }

    fn has(&self, name: &str) -> bool {
        self.0.iter().any(|f| f == name)
    }
}

/// The name and the other parts of each step, if this is a transaction.
fn steps(value: &Value) -> impl Iterator<Item = (&str, &[Value])> {
    value.as_list().unwrap_or_default().iter().filter_map(|step| {
        let (name, rest) = step.as_list()?.split_first()?;
        Some((name.as_str()?, rest))
    })
}

/// The key and the answer of each delete, if this is a transaction.
fn delete_steps(value: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    steps(value).filter(|(name, _)| *name == "delete").filter_map(|(_, rest)| rest.first().zip(rest.get(1)))
}

/// A transaction in which `new` has replaced some steps. `None` if it has replaced none.
fn with_steps(
    value: &Value,
    mut new: impl FnMut(&str, &[Value]) -> Result<Option<Value>, String>,
) -> Result<Option<Value>, String> {
    let mut changed: Option<Vec<Value>> = None;
    let all = value.as_list().unwrap_or_default();
    for (at, step) in all.iter().enumerate() {
        let Some((name, rest)) = step.as_list().and_then(<[Value]>::split_first) else { continue };
        if let Some(step) = new(name.as_str().unwrap_or_default(), rest)? {
            changed.get_or_insert_with(|| all.to_vec())[at] = step;
        }
    }
    Ok(changed.map(Value::list))
}

/// Each key and value that a row may ever have had.
fn held<'a>(
    history: &'a History,
    known: &Functions,
    notation: &'a Notation,
) -> FxHashSet<(&'a Value, &'a Value)> {
    let initial = notation.initial.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value));
    history.ops().flat_map(|op| written(&op, known)).chain(initial).collect()
}

/// Each key and value that an operation may write.
fn written<'a>(op: &Op<'a>, known: &Functions) -> Vec<(&'a Value, &'a Value)> {
    match (known.name(op), op.input.as_pair()) {
        ("write" | "insert", _) => vec![(op.key, op.input)],
        ("cas", Some((_, new))) => vec![(op.key, new)],
        ("init", _) => {
            op.input.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value)).collect()
        }
        ("txn", _) => {
            let writes =
                steps(op.input).filter(|(name, _)| matches!(*name, "w" | "write" | "put" | "insert"));
            writes.filter_map(|(_, rest)| rest.first().zip(rest.get(1))).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether an answer says that its operation took effect, in the words of clients and languages, or as the number of
/// rows that it changed. `None`: it says something else.
fn took_effect(answer: &Value) -> Option<bool> {
    const YES: [&str; 9] = ["true", "ok", "yes", "success", "succeeded", "stored", "swapped", "applied", "1"];
    const NO: [&str; 9] =
        ["false", "mismatch", "no", "fail", "failed", "not_stored", "exists", "not_found", "0"];
    match answer {
        Value::Bool(yes) => Some(*yes),
        Value::Int(rows @ 0..=1) => Some(*rows == 1),
        Value::Str(text) => {
            let is = |word: &&str| text.eq_ignore_ascii_case(word);
            if YES.iter().any(is) { Some(true) } else { NO.iter().any(is).then_some(false) }
        }
        _ => None,
    }
}

/// Whether all these calls answer yes or no. Then an answer that equals its argument is no echo.
fn are_flags<'a>(mut calls: impl Iterator<Item = Op<'a>> + Clone) -> bool {
    let own = |op: Op<'a>| (op.output != op.input).then_some(std::mem::discriminant(op.output));
    let form = calls.clone().find_map(own);
    calls.all(|op| took_effect(op.output).is_some() && form == Some(std::mem::discriminant(op.output)))
}

/// The error for an ambiguous result.
fn unclear(op: &Op<'_>, what: &str) -> ImportError {
    let asked = if op.input.is_nil() { String::new() } else { format!(" {}", op.input) };
    ImportError::Unclear(format!("operation {}, `{}{asked}`, returned {}: {what}", op.index, op.f, op.output))
}
