//! Fields that were skipped, or read as "no error", although they may hold a part of their operation.

use std::collections::HashSet;

use squall_history::import::Format;
use squall_history::internal::{Notation, clues, may_name_output};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::{EITHER, Other, VIOLATION, at_most_one};
use crate::args::Renames;
use crate::check::doubts::{error, is_of_jepsen};

const ERRORS: [&str; 10] =
    ["message", "msg", "reason", "cause", "details", "info", "warning", "stacktrace", "stack-trace", "extra"];

/// Whether the second history, another reading of the first, is one that a recorder may have meant.
type Plausible = fn(&History, &History) -> bool;

pub(super) fn others<'a>(history: &History, format: Format, renames: &'a Renames) -> Vec<Other<'a>> {
    let (clues, mut all) = (clues(history), Vec::new());
    let mut offer = |doubts, notation: Option<Notation>, is_plausible: Plausible, advice: String| {
        let Some(other) = notation.map(|it| renames.with_notation(it)) else { return };
        all.push(Other {
            doubts,
            notation: Some(other.notation.clone()),
            histories: at_most_one(move |read| {
                read(&other, 0).filter(|it| read(renames, 0).is_some_and(|first| is_plausible(&first, it)))
            }),
            advice,
        });
    };
    let is_edn = format == Format::Edn;
    let is_open = |name: &&String| !renames.ignored_fields.contains(name) && !is_of_jepsen(history);
    for name in clues.skipped.iter().filter(is_open) {
        let plain = &*plain_name(name);
        let readings: [(bool, _, &str, Plausible); _] = [
            (ERRORS.contains(&plain), VIOLATION, "error", has_some_errors),
            (
                ERRORS.contains(&plain) && history.ops().any(|op| op.outcome != Outcome::Ok),
                EITHER,
                "error",
                explains_failures,
            ),
            (is_edn && may_name_output(name), EITHER, "output", adds_answers),
        ];
        for (_, doubts, field, is_plausible) in readings.into_iter().filter(|it| it.0) {
            let advice = format!(
                "if its field `{name}` is the {field} of an operation, pass --field {name}={field}; if not, --ignore-field {name}"
            );
            offer(doubts, renames.notation.with_field(name, field), is_plausible, advice);
        }
    }
    if let Some(cell) = &clues.respelled {
        let advice = format!(
            "a cell such as `{cell}` is read without surrounding spaces, and a number whatever its spelling. If these are texts as they stand, \
             record JSON lines with strings; if not, pass --literal"
        );
        offer(VIOLATION, Some(renames.notation.keeping_spelling()), |_, _| true, advice.clone());
        offer(
            super::SUCCESS,
            (!renames.is_literal).then(|| renames.notation.keeping_spelling()),
            if cell.trim() == cell { reads_as_written } else { |_, _| true },
            advice,
        );
    }
    if let Some(cell) = &clues.spelled_key {
        let advice = format!(
            "a key such as `{cell}` is read as JSON, and so some keys that are spelled differently are one. If keys are texts as they stand, \
             record JSON lines with strings; if not, spell each key alike"
        );
        offer(EITHER, Some(renames.notation.keeping_keys()), has_more_keys, advice);
    }
    if clues.has_spelled_values && !renames.is_literal && stored(history).count() > distinct_stored(history) {
        let advice = "cells are read as JSON or in Python's notation, and so some values that are written in different spellings are one. \
                      If values are texts as they stand, record JSON lines with strings; if not, pass --literal";
        let has_more_values: Plausible = |first, other| distinct_stored(other) > distinct_stored(first);
        offer(EITHER, Some(renames.notation.keeping_values()), has_more_values, advice.to_owned());
    }
    let advice = "an ignored answer counts as a success. If some are errors or refusals, pass --status ANSWER=fail, =info or =not-found for \
                  each; if a version is 0, --status 0=ok; otherwise --literal";
    offer(VIOLATION, renames.notation.doubting_ignored(), has_other_answers, advice.to_owned());
    if let Some(word) = &clues.vague_refusal {
        let advice = format!(
            "if `{word}` says that the condition was false, pass --status {word}=mismatch, or for an update =not-found; if it is an error, \
             =fail or =info"
        );
        offer(VIOLATION, renames.notation.with_status(word, "info"), |_, _| true, advice);
    }
    if let Some((f, word)) = &clues.doubtful_refusal {
        let advice = format!(
            "`{f}` answers {word}, which may be an error. If so, pass --status {word}=fail or =info, or where the function has no other way \
             to say no, record those calls with that `type`; if not, pass --literal"
        );
        offer(VIOLATION, Some(renames.notation.doubting_refusals()), |_, _| true, advice);
    }
    if clues.has_idle_updates {
        let advice = "if an update answers whether it has changed its row, as in MySQL, record whether it has matched one; if not, pass --literal";
        offer(VIOLATION, Some(renames.notation.counting_changed_rows()), |_, _| true, advice.to_owned());
    }
    for (_, word, what) in [
        (clues.has_blank_errors && clues.omits_errors, "", "the error \"\""),
        (clues.has_zero_codes, "0", "the code 0"),
    ]
    .into_iter()
    .filter(|it| it.0)
    {
        let advice = format!(
            "only some operations have {what}. If that is a timeout, pass --status {word}=info; if a success, --status {word}=ok; \
             if a refusal, --status {word}=fail; if it says that there was nothing, --status {word}=not-found"
        );
        offer(VIOLATION, renames.notation.with_status(word, "info"), has_some_errors, advice.clone());
        offer(
            super::SUCCESS,
            renames.notation.with_status(word, "not-found").filter(|_| word.is_empty()),
            has_other_answers,
            advice,
        );
    }
    all
}

fn answered(history: &History) -> usize {
    history.ops().filter(|op| op.outcome == Outcome::Ok).count()
}

fn has_some_errors(first: &History, other: &History) -> bool {
    (1..answered(first)).contains(&answered(other))
        || answered(other) == answered(first) && has_other_answers(first, other)
}

fn explains_failures(first: &History, other: &History) -> bool {
    first
        .ops()
        .zip(other.ops())
        .any(|(one, two)| one.outcome != Outcome::Ok && error(first, &one) != error(other, &two))
}

fn has_other_answers(first: &History, other: &History) -> bool {
    first.ops().zip(other.ops()).any(|(one, two)| (one.outcome, one.output) != (two.outcome, two.output))
}

/// Whether the field has answers only for operations that have none without it.
fn adds_answers(first: &History, other: &History) -> bool {
    let is_added = |(one, two): (Op<'_>, Op<'_>)| {
        one.output == two.output || one.output.is_nil() || one.output == one.input
    };
    has_other_answers(first, other) && first.ops().zip(other.ops()).all(is_added)
}

/// Whether values come back in the spelling in which they were written, and some values or keys differ only in that.
fn reads_as_written(first: &History, other: &History) -> bool {
    fn written(history: &History) -> HashSet<&Value> {
        history.ops().map(|op| op.input.as_pair().map_or(op.input, |(_, new)| new)).collect()
    }
    let all = written(other);
    let is_read = |op: &Op<'_>| matches!(usual_name(&plain_name(op.f)), Some("read" | "dequeue"));
    (all.len() > written(first).len() || has_more_keys(first, other))
        && other.ops().filter(is_read).all(|op| op.output.is_nil() || all.contains(op.output))
}

fn has_more_keys(first: &History, other: &History) -> bool {
    let keys = |history: &History| HashSet::<&Value>::from_iter(history.keys()).len();
    keys(other) > keys(first)
}

/// The texts and structures that single operations store.
fn stored(history: &History) -> impl Iterator<Item = &Value> {
    let stores = |f: &str| {
        let plain = plain_name(f);
        let name = usual_name(&plain).unwrap_or(&plain);
        ["write", "insert", "enqueue", "push", "add"].contains(&name)
    };
    let storing = Vec::from_iter(history.functions().iter().map(|f| stores(f)));
    let all = history.ops().filter(move |op| storing[usize::from(op.f_id)]).map(|op| op.input);
    all.filter(|it| it.as_str().is_some() || it.as_list().is_some() || it.as_map().is_some())
}

fn distinct_stored(history: &History) -> usize {
    HashSet::<&Value>::from_iter(stored(history)).len()
}
