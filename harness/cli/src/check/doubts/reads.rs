//! Answers of reads that may be no values: flags, statuses, structures and defaults.

use std::collections::HashSet;

use squall_history::internal::{
    Rewritten, UNMATCHED, absent_value, clues, failed, may_mean_absent, rewritten, tells_empty_rows,
    unanswered, with_values,
};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::strange::is_error;
use super::{Doubt, HABIT_MIN, SYSTEMATIC, is_of_jepsen};
use crate::check::answers::Origins;

pub(super) const READS: [&str; 4] = ["read", "get", "dequeue", "pop"];
/// What languages and stores print for nothing.
const NOTHING: [&str; 8] = ["none", "nil", "<nil>", "(nil)", "null", "undefined", "empty", "absent"];
/// How many characters the first piece of a string may have for it to be recognized.
const PIECE_MAX: usize = 256;
/// More different answers than these are no statuses.
const STATUSES_MAX: usize = 6;
const AS_VALUES: &str = "if it is what the store held, pass --absent null";

/// The name and the value of each step, if this is a transaction.
fn steps(transaction: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let steps = transaction.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
    steps.filter_map(|step| step.first()?.as_str().zip(step.get(2)))
}

fn has_lists(history: &History) -> bool {
    history.ops().any(|op| op.f == "txn" && steps(op.input).any(|(f, _)| f == "append"))
}

/// Each value that an operation or one of its steps has seen, with that operation.
fn seen(history: &History) -> impl Iterator<Item = (Op<'_>, &Value)> {
    let is_of_set = history.function("add").is_some() || has_lists(history);
    history.ops().filter(|op| op.outcome == Outcome::Ok).flat_map(move |op| {
        let answers = steps(if op.f == "txn" { op.output } else { &Value::Nil }).chain([(op.f, op.output)]);
        answers.flat_map(move |(f, answer)| {
            let read = answer.as_list().filter(|_| is_of_set).unwrap_or(std::slice::from_ref(answer));
            let rows = if matches!(f, "scan" | "rp" | "delete-range") { answer } else { &Value::Nil };
            let listed = rows.as_list().unwrap_or_default().iter().filter_map(|row| Some(row.as_pair()?.1));
            let mapped = rows.as_map().unwrap_or_default().iter().map(|(_, value)| value);
            read.iter()
                .filter(move |_| f == "r" || READS.contains(&f))
                .chain(listed)
                .chain(mapped)
                .map(move |value| (op, value))
        })
    })
}

/// The values that any key may have had. `None` if the user has said that answers are values, or if reads return lists of them.
fn held<'a>(history: &'a History, initial: &'a Value) -> Option<HashSet<&'a Value>> {
    written(history, initial).filter(|_| absent_value(history) != Some(&Value::Nil))
}

fn written<'a>(history: &'a History, initial: &'a Value) -> Option<HashSet<&'a Value>> {
    let rows = |rows: &'a Value| rows.as_map().unwrap_or_default().iter().map(|(_, value)| value);
    let mut all = HashSet::from_iter(rows(initial).chain([initial]));
    for op in history.ops() {
        match op.f {
            _ if crate::check::infer::micro_names(&op)
                .any(|name| name == "append" && is_of_jepsen(history) || op.f != "txn") =>
            {
                return None;
            }
            "txn" => all.extend(
                steps(op.input)
                    .filter(|(f, _)| matches!(*f, "w" | "write" | "insert" | "append"))
                    .map(|(_, value)| value),
            ),
            "cas" => all.extend(op.input.as_pair().map(|(_, new)| new)),
            "init" => all.extend(rows(op.input)),
            "write" | "add" | "put" | "append" | "insert" | "enqueue" | "push" => all.extend([op.input]),
            _ => {}
        }
    }
    Some(all)
}

pub(super) fn without<'a>(history: &History, reads: impl Iterator<Item = Op<'a>>) -> History {
    let mut indices = Vec::from_iter(reads.map(|op| op.index as usize));
    indices.dedup();
    unanswered(history, &indices)
}

/// Reads that answer flags, which nobody writes, may ask whether the key exists.
pub(super) fn flags_as_values(history: &History) -> Option<Doubt> {
    let flags = Vec::from_iter(history.ops().filter(|op| op.f == "read" && op.output.as_bool().is_some()));
    let has_flag = |value: &Value| value.as_pair().map_or(value, |(_, new)| new).as_bool().is_some();
    let first = flags.first().filter(|_| !history.ops().any(|op| op.f != "read" && has_flag(op.input)))?;
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(flags.iter().map(|op| op.index as usize))),
        advice: format!(
            "operation #{} reads {}, and nobody writes a flag. If it asks whether the key exists, pass --function NAME=exists; if the key \
             began so, pass --initial; if it stands for a missing row, --absent",
            first.index, first.output
        ),
    })
}

/// The type of a structure, with the names of its parts.
fn form(value: &Value) -> Option<Option<Vec<&Value>>> {
    matches!(value, Value::List(_) | Value::Map(_))
        .then(|| value.as_map().map(|parts| parts.iter().map(|(name, _)| name).collect()))
}

/// The class of a character: a capital, a small letter or digit, or else itself.
fn class(c: char) -> char {
    if c.is_uppercase() {
        'A'
    } else if c.is_alphanumeric() {
        'a'
    } else {
        c
    }
}

/// A value without what stores and drivers change: its type, padding and case, and the last digits of a fraction.
pub(super) fn loosely(value: &Value) -> String {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned).trim().to_lowercase();
    match (&*text, text.parse::<f64>()) {
        ("true" | "t", _) => "1".to_owned(),
        ("false" | "f", _) => "0".to_owned(),
        (_, Ok(number)) if text.contains('.') => (number as f32).to_string(),
        _ => text.parse::<i64>().map_or(text, |number| number.to_string()),
    }
}

/// Tells whether an answer is unlike all values. No list of statuses is complete, so a text is foreign too if it has a class of
/// characters that no value has. A structure is foreign if no value has its form.
pub(in crate::check) fn foreign_values<'a>(
    history: &'a History,
    initial: &'a Value,
) -> Option<impl Fn(&Value) -> bool + 'a> {
    let (held, has_appends) = (held(history, initial)?, history.function("append").is_some());
    let forms: HashSet<_> = held.iter().filter(|value| **value != initial).map(|value| form(value)).collect();
    let classes: HashSet<char> =
        held.iter().filter_map(|value| value.as_str()).flat_map(str::chars).map(class).collect();
    let are_texts =
        !classes.is_empty() && held.iter().all(|value| value.is_nil() || value.as_str().is_some());
    let loose: HashSet<String> = held.iter().map(|value| loosely(value)).collect();
    let answers: HashSet<&Value> =
        seen(history).map(|(_, value)| value).filter(|value| !value.is_nil()).collect();
    // A store that never returns what it was given more likely encodes it, as in hexadecimal or Base64.
    let are_encoded = !has_appends
        && !forms.is_empty()
        && answers.len() >= SYSTEMATIC
        && answers.is_disjoint(&held)
        && (answers.iter().all(|value| value.as_int().is_none())
            || held.iter().all(|value| value.as_int().is_none())
                && !(history.nil_reads_may_be_unknown && history.function("add").is_some()));
    Some(move |value: &Value| {
        let is_appended = |text: &str| {
            has_appends
                && text
                    .char_indices()
                    .skip(1)
                    .take(PIECE_MAX)
                    .any(|(end, _)| held.contains(&Value::str(&text[..end])))
        };
        let sounds_so = |text: &str| {
            is_error(text)
                || may_mean_absent(text)
                || NOTHING.iter().any(|word| text.eq_ignore_ascii_case(word))
        };
        // Control characters are damaged data, and Jepsen's clients keep their errors apart.
        let may_be_printed = |text: &str| !is_of_jepsen(history) && !text.trim().contains(char::is_control);
        let looks_so = |text: &str| {
            !forms.is_empty() && may_be_printed(text) && text.chars().any(|c| !classes.contains(&class(c)))
        };
        match value.as_str() {
            _ if held.contains(value) => false,
            _ if !value.is_nil()
                && !is_of_jepsen(history)
                && (are_encoded || loose.contains(&loosely(value))) =>
            {
                true
            }
            None if are_texts && matches!(value, Value::Int(400..600)) => true,
            Some(text) => !is_appended(text) && (looks_so(text) || sounds_so(text)),
            None => {
                !has_appends && !forms.is_empty() && form(value).is_some() && !forms.contains(&form(value))
            }
        }
    })
}

/// Such an answer may be a status, or a value as the client has wrapped or printed it.
pub(super) fn foreign_answers(history: &History, initial: &Value) -> Option<Doubt> {
    let is_unlike = foreign_values(history, initial)?;
    let is_foreign = |(_, value): &(Op<'_>, &Value)| is_unlike(value);
    let (first, value) = seen(history).find(is_foreign)?;
    let other = without(history, seen(history).filter(is_foreign).map(|(op, _)| op));
    let is_alike = |it: &&Value| !it.is_nil() && loosely(it) == loosely(value);
    let held = held(history, initial)?;
    if let Some(written) = held.iter().copied().filter(is_alike).min() {
        return Some(Doubt {
            other,
            advice: format!(
                "operation #{} reads {value}, and {written} is written. If the store or its driver converts values so, record them alike \
                 in reads and writes; if it should not, pass --literal",
                first.index
            ),
        });
    }
    let answers = HashSet::<&Value>::from_iter(seen(history).map(|it| it.1).filter(|it| !it.is_nil()));
    if answers.len() > STATUSES_MAX && answers.is_disjoint(&held) {
        let advice = format!(
            "no value is read as it was written: operation #{} reads {value}. If the client encodes or wraps values, as in Base64, record them \
             as they are written; if the store has changed them all, pass --literal",
            first.index
        );
        return Some(Doubt { other, advice });
    }
    let remedy = match value.as_str() {
        Some(word) if READS.contains(&first.f) => format!("If it is a status, pass --status '{}=not-found' or =fail; \
             if the client has printed a value so, record it as JSON", word.replace('\'', r"'\''")),
        _ => "If it stands for a missing row, pass it as --absent; if it is a whole reply, record only its value".to_owned(),
    };
    Some(Doubt {
        other,
        advice: format!(
            "operation #{} reads {value}, which is unlike all that is written. {remedy}; {AS_VALUES}",
            first.index
        ),
    })
}

/// A structure may be a text in one place and not in another: a table parses whole cells, but not the texts within them.
pub(super) fn structures_as_texts(history: &History) -> Option<Doubt> {
    let remedy = "Record such values alike everywhere, best in JSON lines; or pass --literal";
    if let Some(cell) = &clues(history).unparsed {
        let advice = format!(
            "a cell such as {cell} is no JSON and is read as a text, but others are read as structures. {remedy}"
        );
        return Some(Doubt { other: super::without_effects(history), advice });
    }
    let is_printed = |value: &Value| value.as_str().is_some_and(|it| it.starts_with(['{', '[']));
    let written = seen(history).find(|it| is_printed(it.1)).and_then(|_| written(history, &Value::Nil))?;
    let is_written = |value: &Value| {
        value
            .as_str()
            .and_then(|it| serde_json::from_str::<Value>(it).ok())
            .is_some_and(|it| written.contains(&it))
    };
    let reads = || {
        seen(history).filter(|(_, value)| is_printed(value) && !written.contains(value) && is_written(value))
    };
    let (first, value) = reads().next()?;
    let advice = format!(
        "operation #{} reads the text {value}, which is written as a structure. {remedy}",
        first.index
    );
    Some(Doubt { other: without(history, reads().map(|it| it.0)), advice })
}

/// Whether a typed language may answer this where it has no value.
pub(in crate::check) fn is_default(value: &Value) -> bool {
    matches!(value, Value::Int(-1..=0) | Value::Bool(false))
        || value.as_str() == Some("")
        || value.as_list() == Some(&[])
        || value.as_map().is_some_and(|parts| parts.iter().all(|(_, part)| part.is_nil() || is_default(part)))
}

/// SQL's aggregates answer `[null]` for no rows.
pub(super) fn null_elements(history: &History) -> Option<Doubt> {
    let is_blank = |answer: &Value| answer.as_list() == Some(&[Value::Nil]);
    let blank = || {
        history.ops().filter(|op| {
            op.f == "read" && is_blank(op.output)
                || steps(op.output).any(|(f, answer)| f == "r" && is_blank(answer))
        })
    };
    let advice = format!(
        "operation #{} reads [null]. If that is an empty list, record it as []; if not, pass --literal",
        blank().next()?.index
    );
    Some(Doubt { other: without(history, blank()), advice })
}

/// A default of a typed language that nobody writes may stand for null.
pub(super) fn defaults(history: &History, origins: &Origins, initial: &Value) -> Option<Doubt> {
    let is_removal =
        origins.those(|f| matches!(usual_name(&plain_name(f)), Some("delete" | "delete-range" | "dequeue")));
    let is_delete = |step: &Value| {
        step.as_list().and_then(|it| it.first()?.as_str()).is_some_and(|f| f.starts_with("delete"))
    };
    let has_removals = history.ops().any(|op| {
        is_removal(&op) || op.f == "txn" && op.input.as_list().unwrap_or_default().iter().any(is_delete)
    });
    let held = held(history, &Value::Nil)?;
    let is_default =
        |value: &Value| is_default(value) && (value.as_str().is_none() || !tells_empty_rows(history));
    let (first, value) = seen(history).find(|(_, value)| is_default(value) && !held.contains(value))?;
    let stands_for_null = has_removals && seen(history).all(|(_, value)| !value.is_nil());
    let is_only_stranger = || seen(history).all(|(_, it)| it.is_nil() || is_default(it) || held.contains(it));
    // Without deletes it is the answer before the first write, and beside null that of a failed read.
    let is_habit = history.len() >= HABIT_MIN
        && value != initial
        && !is_of_jepsen(history)
        && (!history.nil_reads_may_be_unknown || is_only_stranger());
    (stands_for_null || is_habit).then_some(())?;
    let as_nil = |op: &Op<'_>| {
        let step = |step: &Value| match step.as_list() {
            Some([name, key, read]) if read == value => Value::list([name.clone(), key.clone(), Value::Nil]),
            _ => step.clone(),
        };
        let (f, output) = match op.f {
            "txn" => ("txn", Value::list(Vec::from_iter(op.output.as_list()?.iter().map(step)))),
            _ => (READS.into_iter().find(|f| *f == op.f && op.output == value)?, Value::Nil),
        };
        Some(Rewritten { f, key: op.key.clone(), input: op.input.clone(), output })
    };
    Some(Doubt {
        other: if value == initial || !stands_for_null {
            // Of the two answers for nothing, either may be the error.
            let is_open = |read: &Value| read == value || read.is_nil() && value != initial;
            without(history, seen(history).filter(|it| is_open(it.1)).map(|it| it.0))
        } else {
            rewritten(history, as_nil)
        },
        advice: format!(
            "operation #{} reads {value}, which nobody writes. If it stands for nothing, pass --absent='{value}'; if the store began with it, --initial='{value}'; if the read has \
             failed, record an `error`; {AS_VALUES}",
            first.index
        ),
    })
}

pub(in crate::check) fn error<'a>(history: &'a History, op: &Op<'_>) -> Option<&'a str> {
    history.meta(op.index as usize)?.error.as_deref()
}

/// A `cas` that finds no row counts as one that found another value, as in SQL. Elsewhere it means that the key is missing.
pub(super) fn unmatched(history: &History) -> Option<Doubt> {
    let is_miss =
        |op: &Op<'_>| op.f == "cas" && op.outcome == Outcome::Ok && error(history, op) == Some(UNMATCHED);
    let first = history.ops().find(is_miss)?;
    Some(Doubt {
        other: rewritten(history, |op| is_miss(op).then(|| read_of_nothing(op))),
        advice: format!(
            "the history is valid only if a `cas` that finds no row, such as #{}, may have found another value. If so, \
             pass --ignore-answers cas; if its key was missing, record it as a read of null",
            first.index
        ),
    })
}

/// A change that finds no row counts as failed, but it may only say that there was no previous value.
pub(super) fn first_changes(history: &History) -> Option<Doubt> {
    let missed =
        || history.ops().filter(|op| op.outcome == Outcome::Fail && error(history, op) == Some(UNMATCHED));
    let advice = format!(
        "the history is invalid only if changes such as #{} had no effect where they found no matching row. If so, give \
         them the status fail; if they answer the previous value, record null for none",
        missed().next()?.index
    );
    Some(Doubt { other: without(history, missed()), advice })
}

/// A write of null is a delete, but a store may keep it as a value. Deletes, listings and conditions then find its row.
pub(super) fn stored_nulls(history: &History) -> Option<Doubt> {
    let is_null = |op: &Op<'_>| match op.f {
        "write" | "insert" => op.input.is_nil(),
        f => f == "cas" && op.input.as_pair().is_some_and(|(_, new)| new.is_nil()),
    };
    let first = history.is_keyed().then(|| history.ops().find(is_null))??;
    let keys: HashSet<&Value> = history.ops().filter(is_null).map(|op| op.key).collect();
    let advice = format!(
        "operation #{} writes null. If the store keeps that as a value, record another one; if not, a delete",
        first.index
    );
    if !history.ops().any(|op| matches!(op.f, "delete" | "scan")) {
        let is_refused = |op: &Op<'_>| {
            op.f == "cas"
                && op.output.as_str() == Some("mismatch")
                && op.input.as_pair().is_some_and(|(old, _)| old.is_nil())
                && keys.contains(op.key)
        };
        let refused = Vec::from_iter(history.ops().filter(is_refused).map(|op| op.index as usize));
        return (!refused.is_empty() && history.len() >= HABIT_MIN && !is_of_jepsen(history))
            .then(|| Doubt { other: failed(history, &refused), advice });
    }
    let stored = rewritten(history, |op| {
        let key = is_null(op).then(|| op.key.clone())?;
        Some(match op.input.as_pair() {
            Some((old, _)) => {
                let input = Value::list([old.clone(), "null".into()]);
                let output = if op.output == op.input { input.clone() } else { op.output.clone() };
                Rewritten { f: "cas", key, input, output }
            }
            None => Rewritten { f: "write", key, input: "null".into(), output: Value::Nil },
        })
    });
    let unclear = history.ops().filter(|op| {
        let has_null = |row: &Value| row.as_pair().is_some_and(|(_, value)| value.is_nil());
        op.f == "read" && op.outcome == Outcome::Ok && op.output.is_nil() && keys.contains(op.key)
            || op.f == "scan" && op.output.as_list().unwrap_or_default().iter().any(has_null)
    });
    Some(Doubt { other: without(&stored, unclear), advice })
}

/// The same for the steps of transactions.
pub(super) fn nulls_in_steps(history: &History) -> Option<Doubt> {
    use super::conventions::steps;
    let is_null =
        |(f, _, value): &(&str, &Value, &Value)| matches!(*f, "w" | "write" | "insert") && value.is_nil();
    let transactions = || history.ops().filter(|op| op.f == "txn");
    let first = transactions().find(|op| steps(op).iter().any(is_null))?;
    let all = || history.ops().flat_map(|op| steps(&op));
    all().find(|step| matches!(step.0, "delete" | "scan" | "rp"))?;
    let keys = HashSet::<&Value>::from_iter(
        transactions().flat_map(|op| steps(&op)).filter(is_null).map(|step| step.1),
    );
    // The row is there and has no value, so nothing that looks at it is certain.
    let is_unclear = |op: &Op<'_>| {
        let looks = |(f, key, _): &(&str, &Value, &Value)| {
            matches!(*f, "scan" | "rp" | "delete-range")
                || matches!(*f, "delete" | "cas") && keys.contains(key)
        };
        op.outcome == Outcome::Ok && steps(op).iter().any(looks)
    };
    let certain = |op: &Op<'_>| {
        let kept = |(f, key, value): (&str, &Value, &Value)| match f {
            "w" | "write" | "insert" => Some(Value::list(["w".into(), key.clone(), value.clone()])),
            "delete" | "delete-range" => Some(Value::list([f.into(), key.clone(), Value::Nil])),
            "r" | "read" if op.outcome == Outcome::Ok => {
                Some(Value::list(["r".into(), key.clone(), value.clone()]))
            }
            _ => None,
        };
        let steps = Value::list(Vec::from_iter(steps(op).into_iter().filter_map(kept)));
        (op.f == "txn").then(|| Rewritten { f: "txn", key: Value::Nil, input: steps.clone(), output: steps })
    };
    Some(Doubt {
        other: without(
            &rewritten(history, certain),
            history.ops().filter(|op| op.f != "txn" && is_unclear(op)),
        ),
        advice: format!(
            "operation #{} writes null. If the store keeps that as a value, record another one; if not, a delete",
            first.index
        ),
    })
}

pub(super) fn read_of_nothing(op: &Op<'_>) -> Rewritten {
    Rewritten { f: "read", key: op.key.clone(), input: Value::Nil, output: Value::Nil }
}

/// A `cas` may expect a missing row by a value that nobody writes, although reads answer null for it.
pub(super) fn expected_defaults(history: &History) -> Option<Doubt> {
    let held = history.function("cas").and_then(|_| held(history, &Value::Nil))?;
    let expected = |op: &Op<'_>| op.input.as_pair().filter(|_| op.f == "cas").map(|it| it.0.clone());
    let matched =
        history.ops().filter(|op| op.outcome == Outcome::Ok && op.output.as_str() != Some("mismatch"));
    let none =
        matched.filter_map(|op| expected(&op)).find(|it| !held.contains(it) && history.len() >= HABIT_MIN)?;
    seen(history).all(|it| *it.1 != none).then_some(())?;
    let other = with_values(history, |op| {
        let pair = Value::list([
            Value::Nil,
            op.input.as_pair().filter(|_| expected(op).as_ref() == Some(&none))?.1.clone(),
        ]);
        Some([op.key.clone(), pair.clone(), if op.output == op.input { pair } else { op.output.clone() }])
    });
    let advice = format!(
        "a `cas` finds {none}, which nobody writes. If it stands for a missing row, pass --absent='{none}'; {AS_VALUES}"
    );
    Some(Doubt { other, advice })
}

/// A `cas` of etcd or HTTP expects a revision or a tag instead of a value.
pub(super) fn expected_versions(history: &History) -> Option<Doubt> {
    let held = history.function("cas").and_then(|_| held(history, &Value::Nil))?;
    let calls = || history.ops().filter(|op| op.f == "cas" && op.outcome == Outcome::Ok);
    let expected = HashSet::<&Value>::from_iter(calls().filter_map(|op| Some(op.input.as_pair()?.0)));
    let is_unwritten = |op: &Op<'_>| {
        op.output.as_str() != Some("mismatch") && op.input.as_pair().is_some_and(|it| !held.contains(it.0))
    };
    let example = calls().filter(is_unwritten).nth(SYSTEMATIC - 1).filter(|_| {
        expected.len() > SYSTEMATIC && 4 * expected.intersection(&held).count() < expected.len()
    })?;
    Some(Doubt {
        other: super::without_effects(history),
        advice: format!(
            "operations such as #{}, a `cas` of {}, expect values that nobody writes. If these are versions, record the value that was read \
             with each instead; if not, pass --literal",
            example.index, example.input
        ),
    })
}

/// Knossos ignores a read of nil beside another initial value, but a recorder with keys or with other names than Jepsen's may mean a missing row.
pub(super) fn nil_as_missing(history: &History, origins: &Origins) -> Option<Doubt> {
    (history.nil_reads_may_be_unknown
        && !is_of_jepsen(history)
        && (history.is_keyed() || origins.has(|f| !matches!(f, "read" | "write" | "cas" | "txn"))))
    .then_some(())?;
    let first = history.ops().find(|op| op.f == "read" && op.outcome == Outcome::Ok && op.output.is_nil())?;
    let mut other = history.clone();
    other.nil_reads_may_be_unknown = false;
    let advice = format!(
        "the history is valid only if reads of nil such as #{} say nothing, as in Knossos. If so, pass --ignore-answers read; if \
         they found no row, record `:found false` with them",
        first.index
    );
    Some(Doubt { other, advice })
}
