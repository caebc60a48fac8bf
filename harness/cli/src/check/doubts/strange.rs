//! Finds the changes whose answer may say that they had no effect.
//!
//! No list of errors is complete. So every answer is strange unless it is known to mean success: it says so, is a value, a sum or a
//! version, or is what most calls of its function answer.

use std::collections::{BTreeMap, BTreeSet};

use squall_history::internal::answer_values;
use squall_history::{History, Op, Outcome, Value};

use super::SYSTEMATIC;
use crate::check::answers::{Origins, is_done};

pub(super) const CHANGES: [&str; 14] = [
    "write",
    "put",
    "insert",
    "append",
    "add",
    "remove",
    "increment",
    "decrement",
    "enqueue",
    "push",
    "acquire",
    "release",
    "transfer",
    "cas",
];

/// `is_counter` tells an `add` of an amount from one of an element.
pub(super) fn changes<'a>(history: &'a History, origins: &Origins, is_counter: bool) -> Vec<Op<'a>> {
    let mut functions: BTreeMap<&str, Vec<Op<'a>>> = BTreeMap::new();
    for op in history.ops().filter(|op| op.outcome == Outcome::Ok && CHANGES.contains(&op.f)) {
        functions.entry(origins.name(&op)).or_default().push(op);
    }
    let has_flags =
        functions.values().flatten().any(|op| is_done(op.output) || op.output.as_str() == Some("mismatch"))
            || functions.values().flatten().any(|op| op.f == "cas" && op.output == op.input)
            || history.ops().any(|op| {
                op.f == "cas" && super::error(history, &op).is_some_and(|it| it.parse::<i64>().is_ok())
            });
    let of_function = |ops: Vec<Op<'a>>| match ops[0].f {
        // Reading has left only this open.
        "cas" => ops.into_iter().filter(|op| has_flags && op.output.is_nil()).collect(),
        _ if ops.iter().all(|op| op.output == op.input || op.output.is_nil()) => Vec::new(),
        _ if origins.is_swap(&ops[0]) => failed_swaps(history, ops),
        _ => strange(history, &ops, is_counter),
    };
    let mut all = Vec::from_iter(functions.into_values().flat_map(of_function));
    all.sort_by_key(|op| op.index);
    all
}

/// The swaps that answer a sign of an error, which nobody writes.
fn failed_swaps<'a>(history: &History, mut swaps: Vec<Op<'a>>) -> Vec<Op<'a>> {
    let arguments: BTreeSet<&Value> =
        history.ops().map(|op| op.input.as_pair().map_or(op.input, |it| it.1)).collect();
    let is_sign = |answer: &Value| match answer {
        Value::Bool(false) | Value::Int(-1) => true,
        Value::Str(text) => text.is_empty() || is_error(text),
        _ => false,
    };
    swaps.retain(|op| is_sign(op.output) && !arguments.contains(op.output));
    swaps
}

/// The changes that answer null or no rows, where others of their function answer their own argument or key, or a row.
pub(super) fn blank_changes<'a>(history: &'a History, origins: &Origins) -> Vec<Op<'a>> {
    let changes = || {
        history.ops().filter(|op| {
            op.outcome == Outcome::Ok && op.f != "cas" && CHANGES.contains(&op.f) && !op.input.is_nil()
        })
    };
    let is_blank = |op: &Op<'_>| op.output.is_nil() || op.output.as_list() == Some(&[]);
    let is_row = |op: &Op<'_>| {
        op.output == op.input
            || op.output == op.key
            || matches!(op.output, Value::List(_) | Value::Map(_)) && !is_error(&op.output.to_string())
    };
    let mut answer_rows: BTreeMap<&str, bool> = BTreeMap::new();
    changes()
        .filter(|op| !is_blank(op))
        .for_each(|op| *answer_rows.entry(origins.name(&op)).or_insert(true) &= is_row(&op));
    let blank = Vec::from_iter(changes().filter(|op| {
        is_blank(op) && answer_rows.get(origins.name(op)) == Some(&true) && !origins.is_swap(op)
    }));
    // A record without an answer repeats its argument, so beside those a single null says little.
    let has_rows = changes().any(|op| !is_blank(&op) && op.output != op.input);
    if has_rows || blank.len() >= SYSTEMATIC { blank } else { Vec::new() }
}

fn strange<'a>(history: &History, ops: &[Op<'a>], is_counter: bool) -> Vec<Op<'a>> {
    let f = ops[0].f;
    let is_of_set = !is_counter && matches!(f, "add" | "remove");
    let (says_done, are_values) =
        (!is_of_set && ops.iter().any(|op| is_done(op.output)), answer_values(history, ops));
    let arguments: BTreeSet<&Value> = history.ops().map(|op| op.input).collect();
    // A change that answers a sum or a length has nothing to answer if it is declined.
    let are_numbers = !matches!(f, "write" | "put" | "insert")
        && ops.iter().any(|op| op.output != op.input && matches!(op.output, Value::Int(0..200)));
    let is_own = |op: &&Op<'a>| match op.output {
        Value::Nil => says_done || are_numbers,
        answer
            if answer == op.input
                || is_done(answer)
                || says_ok(answer)
                || are_values && arguments.contains(answer) =>
        {
            false
        }
        Value::Bool(_) | Value::Int(0..=1) if is_of_set => false,
        answer => says_done || !(f == "append" && answer.as_str().is_some_and(|text| !is_error(text))),
    };
    let own = Vec::from_iter(ops.iter().filter(is_own).copied());
    // Versions, sums and lengths differ from call to call, so their digits are left out.
    let (counts_up, is_sum) =
        (are_versions(&own), matches!(f, "append" | "increment" | "decrement") || is_counter);
    let has_codes = own
        .iter()
        .all(|op| op.output.as_int().is_some_and(|code| code / 100 == 2 || (400..600).contains(&code)));
    let are_return_codes = own.iter().all(|op| matches!(op.output, Value::Int(-1..=0))) && f != "decrement";
    // Go records the error as the answer, and so nothing for a success.
    let is_silent_on_success = !counts_up && ops.iter().any(|op| op.output.is_nil());
    let are_lengths = matches!(f, "enqueue" | "push")
        && (1..=3).all(|length| ops.iter().any(|op| *op.output == Value::Int(length)));
    let form = |op: &Op<'_>| match op.output {
        Value::Int(_) if is_sum && !has_codes && !are_return_codes => String::new(),
        Value::Int(number) if (counts_up || are_lengths) && *number > 0 => String::new(),
        answer if counts_up && answer.as_int().is_none() => without_stamps(&answer.to_string()),
        answer => answer.to_string(),
    };
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    own.iter().for_each(|op| *counts.entry(form(op)).or_default() += 1);
    let has_success = own.iter().any(|it| {
        it.output.as_int().is_some_and(|code| code / 100 == 2 || code == 1 && counts.contains_key("0"))
    });
    let is_usual = |op: &Op<'_>| {
        let form = form(op);
        let is_code_of_success = op.output.as_int().is_some_and(|code| code == 1 || code / 100 == 2);
        let is_most = 2 * counts[&form] > ops.len()
            && !is_error(&form)
            && !matches!(&*form, "false" | "null")
            && !says_done
            && !is_silent_on_success;

        form.is_empty() || is_code_of_success || is_most && !(has_success && op.output.as_int().is_some())
    };
    // One look at each form keeps this linear.
    let mut usual: BTreeMap<String, bool> = BTreeMap::new();
    own.iter().filter(|op| !*usual.entry(form(op)).or_insert_with(|| is_usual(op))).copied().collect()
}

/// An answer without its digits, hashes and identifiers.
pub(super) fn without_stamps(answer: &str) -> String {
    const STAMP_MIN: usize = 6;
    let is_stamp = |word: &str| {
        word.len() >= STAMP_MIN
            && !is_error(word)
            && (word.contains(|c: char| c.is_ascii_digit()) || word.bytes().all(|b| b.is_ascii_hexdigit()))
    };
    let words = answer.split(|c: char| !c.is_alphanumeric() && !"-+/=".contains(c));
    Vec::from_iter(words.map(|word| if is_stamp(word) { "" } else { word }))
        .join(" ")
        .replace(|c: char| c.is_ascii_digit(), "")
}

/// Whether answers hardly repeat for a key, and are not just a few codes of HTTP.
fn are_versions(ops: &[Op<'_>]) -> bool {
    let distinct: BTreeSet<(&Value, &Value)> = ops.iter().map(|op| (op.key, op.output)).collect();
    let answers: BTreeSet<&Value> = ops.iter().map(|op| op.output).collect();
    let has_code = |first: &[char]| {
        let is_code = |digits: &str| digits.len() == 3 && digits.starts_with(first);
        answers.iter().any(|answer| answer.to_string().split(|c: char| !c.is_ascii_digit()).any(is_code))
    };
    let are_codes =
        answers.len() < 10 && (has_code(&['2']) && has_code(&['4', '5']) || answers.contains(&Value::Int(0)));
    2 * distinct.len() > ops.len() && !are_codes
}

/// Whether a structure has a flag for its success, and no flag that is false or count that is 0.
fn says_ok(answer: &Value) -> bool {
    let parts = answer.as_map().unwrap_or_default();
    let is_ok = |(name, part): &(Value, Value)| {
        matches!(name.as_str(), Some("ok" | "success" | "acknowledged" | "status" | "error"))
            && is_done(part)
            && (name.as_str() != Some("error") || part.as_str().is_some())
    };
    parts.iter().any(is_ok)
        && parts.iter().all(|(_, part)| !matches!(part, Value::Bool(false) | Value::Int(0)))
}

pub(in crate::check) fn is_error(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    ["err", "timeout", "timed out", "fail", "exception", "unavailable"]
        .iter()
        .any(|word| lower.contains(word))
}
