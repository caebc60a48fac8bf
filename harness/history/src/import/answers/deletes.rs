//! What deletes answer: that they succeeded, whether there was a row, how many there were, or the old value.
//!
//! Only the whole history tells which. Afterwards an answer is `false` if there was no row, `{"found": true}` if there was one,
//! and `{"value": v}` if it had that value. Any other says nothing.

use rustc_hash::{FxHashMap, FxHashSet};

use super::{Functions, delete_steps, held, took_effect, unclear, with_steps, written};
use crate::import::ImportError;
use crate::names::{is_update, meant};
use crate::notation::{FOUND, NOT_FOUND, Notation};
use crate::reply::{is_unset, own_flag, perhaps_removed, removed, was_found};
use crate::{History, Op, Outcome, Value, plain_name};

const DONE: [&str; 6] = ["ok", "true", "yes", "success", "deleted", "removed"];
/// What replies call the number of deleted rows.
const COUNTS: [&str; 9] = [
    "deleted",
    "removed",
    "count",
    "deleted-count",
    "rowcount",
    "row-count",
    "rows-affected",
    "affected-rows",
    "changes",
];
const ADVICE: &str = "say what an answer means with --status ANSWER=ok (success, and nothing of the row), =found, =not-found, \
                      =fail or =info, or write false for no row, and \
                      else {\"found\": true} or {\"value\": OLD}";

/// What one answer looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Said {
    Nothing,
    /// The user has said that no answer is a success, whatever the delete has found.
    Done,
    Yes,
    No,
    /// A flag of a structure, which may only be its default.
    Unfound,
    /// It has one of the final forms.
    Clear,
    Value,
}

/// What the answers of a history mean.
struct Reading<'a> {
    notation: &'a Notation,
    written: FxHashSet<(&'a Value, &'a Value)>,
    /// The values of all keys, with the initial one.
    values: FxHashSet<&'a Value>,
    /// Whether some delete answers a written value that is no word for success. Otherwise such words are statuses.
    has_values: bool,
    /// What it means that a delete has no answer: whether there was a row, if anything.
    silence: Option<bool>,
    /// Whether the values in answers only repeat the key, or the flag beside them.
    are_echoes: bool,
    /// Whether all answers are words for yes and no, such as Python's `True`. Then they are flags even if they are written too.
    are_words: bool,
    /// Whether some say that there was no row, so that a success means that there was one.
    tells_rows: bool,
    are_counts: bool,
    are_values: bool,
}

/// Returns warnings.
pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<Vec<String>, ImportError> {
    settle_defaults(history, known, notation)?;
    // Sets and queues have a `remove` of their own.
    let reads_lists = || known.ops(history, "read").any(|op| op.output.as_list().is_some());
    let is_of_set = known.has("add") || known.0.iter().all(|f| f == "read" || f == "delete") && reads_lists();
    if is_of_set || known.has("enqueue") || !known.has("delete") && !known.has("txn") {
        return Ok(Vec::new());
    }
    // A flag that is always true may be about the request.
    let flagged = known
        .ops(history, "delete")
        .filter(|op| history.told.delete_flag_is_constant && *op.output == was_found(true));
    Vec::from_iter(flagged.map(|op| op.index as usize))
        .into_iter()
        .for_each(|index| history.set_output(index, Value::Bool(true)));
    unwrap_tuples(history, known, notation);
    move_keys(history, known);
    let echoed = clear_arguments(history, known)?;
    let answering = history.ops().filter(|op| echoed.binary_search(&op.index).is_err());
    let answers: Vec<_> =
        answering.flat_map(|op| answers(&op, known).into_iter().map(move |it| (op, it))).collect();
    if answers.iter().all(|(_, (_, answer))| answer.is_nil()) && notation.status_of("null") != Some(NOT_FOUND)
    {
        return Ok(Vec::new());
    }
    let reading = Reading::of(history, known, notation, &answers)?;
    // Single deletes may answer what steps of transactions do not, or the reverse.
    let tells = |is_step: bool| {
        answers.iter().any(|(op, (_, answer))| (known.name(op) == "txn") == is_step && !answer.is_nil())
            || notation.status_of("null") == Some(NOT_FOUND)
    };
    let (tells, mut changed, mut silent) = ([tells(false), tells(true)], Vec::new(), 0);
    // That a delete without an error has found a row holds only for a function that has such errors.
    let answering = FxHashSet::from_iter(
        answers.iter().filter(|(_, (_, answer))| !answer.is_nil()).map(|(op, _)| op.f_id),
    );
    // Of two functions, one may say the same whatever it finds.
    let mut forms: FxHashMap<u16, FxHashSet<&Value>> = FxHashMap::default();
    answers
        .iter()
        .filter(|it| known.name(&it.0) == "delete")
        .for_each(|(op, (_, answer))| _ = forms.entry(op.f_id).or_default().insert(answer));
    let is_idle = |op: &Op<'_>, key, answer: &Value| {
        forms.len() > 1
            && forms[&op.f_id].len() == 1
            && reading.said(key, answer) == Said::Yes
            && notation.status_of(&answer.as_map_key()) != Some(FOUND)
    };
    for (op, (key, answer)) in &answers {
        let is_told = tells[usize::from(known.name(op) == "txn")]
            && (reading.silence != Some(true) || answering.contains(&op.f_id));
        silent += usize::from(answer.is_nil() && !(is_told && reading.silence.is_some()));
        if !is_told {
            continue;
        }
        let step = |name: &str, rest: &[Value]| {
            let parts = if let ("delete", [key, answer]) = (name, rest) { Some((key, answer)) } else { None };
            Ok(parts
                .map(|(key, answer)| Value::list([name.into(), key.clone(), reading.meaning(key, answer)])))
        };
        let output = match known.name(op) {
            "delete" if is_idle(op, key, answer) => Some(true.into()),
            "delete" => Some(reading.meaning(key, answer)),
            _ => with_steps(op.output, step).unwrap_or_default(),
        };
        changed.extend(output.map(|output| (op.index as usize, output)));
    }
    let warning = match (reading.are_values, reading.are_counts) {
        (true, _) => Some("the answers of deletes are read as the values that they removed"),
        (_, true) if !reading.tells_rows => Some(
            "all deletes answer 1, which is read as success and not as a number of rows; if it is one, pass --status 1=found",
        ),
        (_, true) => Some("the answers of deletes are read as numbers of rows"),
        _ if !reading.tells_rows
            && answers.len() > 1
            && answers.iter().all(|(_, (_, answer))| **answer == Value::Bool(true)) =>
        {
            Some(
                "all deletes answer true, which is read as success; pass --status true=found if it means that there was a row",
            )
        }
        _ => None,
    };
    changed.into_iter().for_each(|(index, output)| history.set_output(index, output));
    let unjudged = (silent > 0)
        .then(|| format!("{silent} deletes have no answer, so they may or may not have found a row"));
    Ok(warning.map(str::to_owned).into_iter().chain(unjudged).collect())
}

/// Drops the answers of the deletes, and deletes of ranges, for which the user has said that they mean nothing.
pub(super) fn drop_ignored(history: &mut History, notation: &Notation) {
    let is_ignored = |f: &str| super::ignored::is_ignored(f, notation) && !is_update(f);
    let ignored = history.ops_of(|f| is_ignored(&history.functions()[usize::from(f)]));
    let is_answer =
        |op: &Op<'_>| op.outcome == Outcome::Ok && op.output != op.input && !notation.names(op.output);
    for index in Vec::from_iter(ignored.filter(is_answer).map(|op| op.index as usize)) {
        history.set_output(index, Value::Nil);
    }
    let step = |name: &str, rest: &[Value]| {
        Ok(match rest {
            [what, _] if is_ignored(name) => Some(Value::list([name.into(), what.clone(), Value::Nil])),
            _ => None,
        })
    };
    if let Some(txn) = history.function("txn").filter(|_| !notation.unanswering.is_empty()) {
        history.change_values(txn, |value| with_steps(value, step).unwrap_or_default());
    }
}

/// `{"ok": true}` only says that a delete was done, unless the other answers are empty: then a false flag may have been left out.
pub(super) fn of_bare_successes(history: &mut History) {
    let done = || {
        history
            .ops_of(|f| meant(&history.functions()[usize::from(f)]) == Some("delete"))
            .filter(|op| op.outcome == Outcome::Ok)
    };
    let (bare, others): (Vec<_>, Vec<_>) = done().partition(|op| *op.output == own_flag(true));
    let is_flag =
        !others.is_empty() && others.iter().all(|op| op.output.is_nil() || op.output.as_map() == Some(&[]));
    // In EDN it is a value like any other.
    for index in
        Vec::from_iter(bare.iter().filter(|_| !history.nil_reads_may_be_unknown).map(|op| op.index as usize))
    {
        history.set_output(index, if is_flag { true.into() } else { Value::Nil });
    }
}

/// A default beside `found: true` is the removed value if other deletes answer other values.
fn settle_defaults(history: &mut History, known: &Functions, notation: &Notation) -> Result<(), ImportError> {
    let value = |op: &Op<'_>| op.output.as_map()?.last().map(|(_, value)| value.clone());
    let with_values = || known.ops(history, "delete").filter_map(|op| Some((value(&op)?, op)));
    let open =
        Vec::from_iter(with_values().filter(|(value, op)| *op.output == perhaps_removed(value.clone())));
    let Some((first, example)) = open.first() else { return Ok(()) };
    let are_values = open.iter().any(|(value, _)| value != first)
        || with_values().any(|(value, op)| *op.output == removed(value.clone()) && value != *op.key);
    if !are_values && !is_unset(first) && held(history, known, notation).contains(&(example.key, first)) {
        return Err(unclear(
            example,
            "its value may be the removed one, or repeat the flag; record only one of the two",
        ));
    }
    for (index, value) in Vec::from_iter(open.into_iter().map(|(value, op)| (op.index as usize, value))) {
        history.set_output(index, if are_values { removed(value) } else { was_found(true) });
    }
    Ok(())
}

/// SQL's `RETURNING` gives the removed value as a row, or as a list of rows.
fn unwrap_tuples(history: &mut History, known: &Functions, notation: &Notation) {
    fn inner(answer: &Value) -> &Value {
        match answer.as_list() {
            Some([one]) => inner(one),
            Some([]) => &Value::Nil,
            _ => answer,
        }
    }
    let unwrapped = |answer: &Value| match answer.as_list() {
        Some([]) => Some(false.into()),
        _ => (inner(answer) != answer).then(|| inner(answer).clone()),
    };
    let step = |name: &str, rest: &[Value]| {
        let ("delete", [key, answer]) = (name, rest) else { return Ok(None) };
        Ok(unwrapped(answer).map(|answer| Value::list([name.into(), key.clone(), answer])))
    };
    let alone = known.ops(history, "delete").filter(|op| !op.key.is_nil() && op.output != op.input);
    let alone = alone.filter_map(|op| Some((op.index as usize, unwrapped(op.output)?)));
    let in_steps = known.ops(history, "txn").filter(|op| op.outcome == Outcome::Ok);
    let in_steps = in_steps.filter_map(|op| Some((op.index as usize, with_steps(op.output, step).ok()??)));
    let wrapped = Vec::from_iter(alone.chain(in_steps));
    if !wrapped.is_empty()
        && held(history, known, notation).iter().all(|(_, value)| value.as_list().is_none())
    {
        wrapped.into_iter().for_each(|(index, value)| history.set_output(index, value));
    }
}

/// Whether some delete answers something of its key's type that is not the key. Then an answer equals its key only by chance.
fn has_own_like_keys(history: &History, known: &Functions) -> bool {
    known.ops(history, "delete").any(|op| {
        let key = if op.key.is_nil() { op.input } else { op.key };
        key.as_int().is_some() && op.output.as_int().is_some() && op.output != key
    })
}

/// Makes the argument of a delete its key, where its answer could be taken for a repetition of that.
fn move_keys(history: &mut History, known: &Functions) {
    if history.told.delete_omits || !has_own_like_keys(history, known) {
        return;
    }
    let keyless = known.ops(history, "delete").filter(|op| op.key.is_nil());
    for (index, key) in Vec::from_iter(keyless.map(|op| (op.index as usize, op.input.clone()))) {
        history.set_key(index, key);
        history.set_input(index, Value::Nil);
    }
}

/// A delete with a key has no argument. One field may stand for its answer, and recorders write defaults there.
/// Returns the deletes whose answer only repeated the argument.
fn clear_arguments(history: &mut History, known: &Functions) -> Result<Vec<u32>, ImportError> {
    let may_repeat = history.told.delete_omits || !has_own_like_keys(history, known);
    let mut echoed = Vec::new();
    for index in (0..history.len()).filter(|_| known.has("delete")) {
        let op = history.op(index);
        if known.name(&op) != "delete" || op.key.is_nil() || op.input.is_nil() {
            continue;
        }
        let is_echoed = op.output == op.input;
        if !is_echoed
            && !is_unset(op.input)
            && op.input != op.key
            && op.outcome == Outcome::Ok
            && *op.output != removed(op.input.clone())
            && *op.output != was_found(true)
        {
            return Err(unclear(
                &op,
                "a delete with a key and an argument may be conditional; write it as a `cas` to null",
            ));
        }
        if is_echoed
            && (may_repeat && (history.told.has_events || op.input == op.key)
                || op.input.as_str() == Some(""))
        {
            echoed.extend((op.input.as_str() != Some("")).then_some(op.index));
            history.set_output(index, Value::Nil);
        }
        history.set_input(index, Value::Nil);
    }
    Ok(echoed)
}

/// The key and the answer of each delete that an operation has completed.
fn answers<'a>(op: &Op<'a>, known: &Functions) -> Vec<(&'a Value, &'a Value)> {
    match known.name(op) {
        _ if op.outcome != Outcome::Ok => Vec::new(),
        "delete" if op.key.is_nil() && !op.input.is_nil() => {
            Vec::from_iter((op.output != op.input).then_some((op.input, op.output)))
        }
        "delete" => vec![(op.key, op.output)],
        "txn" => delete_steps(op.output).collect(),
        _ => Vec::new(),
    }
}

/// Whether some delete answers the value of the write of its key that was invoked last. Small numbers fit older ones by chance.
fn removes_a_last_value(history: &History, known: &Functions, notation: &Notation) -> bool {
    let initial = notation.initial.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value));
    let mut last: FxHashMap<&Value, &Value> = initial.collect();
    history.ops().any(|op| {
        let own = written(&op, known);
        let fits =
            answers(&op, known).iter().any(|pair| last.get(pair.0) == Some(&pair.1) || own.contains(pair));
        last.extend(own.into_iter().filter(|_| op.outcome != Outcome::Fail));
        fits
    })
}

/// The number in an answer such as `{"deleted": 1}`, or else the answer.
pub(super) fn count_in(answer: &Value) -> &Value {
    let is_count = |name: &Value| COUNTS.contains(&&*plain_name(&name.as_map_key()));
    // The drivers of MongoDB, PostgreSQL and SQLite add these to every count.
    let says_nothing = |(name, part): &(Value, Value)| match &*plain_name(&name.as_map_key()) {
        "acknowledged" => *part == Value::Bool(true),
        "command" => part.as_str().is_some(),
        name => name == "last-insert-rowid",
    };
    match answer.as_map() {
        Some([(name, count)]) if is_count(name) => count,
        Some([(name, count), other] | [other, (name, count)]) if is_count(name) && says_nothing(other) => {
            count
        }
        _ => answer,
    }
}

/// What may be the old value in an answer.
fn value_in(answer: &Value) -> Option<&Value> {
    match (answer, answer.as_map()) {
        (_, Some([(name, value)])) if name.as_str() == Some("value") => Some(value),
        (Value::Nil | Value::Bool(_), _) => None,
        _ => (*answer != was_found(true) && *answer != was_found(false)).then_some(answer),
    }
}

impl<'a> Reading<'a> {
    fn of(
        history: &'a History,
        known: &Functions,
        notation: &'a Notation,
        answers: &[(Op<'a>, (&'a Value, &'a Value))],
    ) -> Result<Self, ImportError> {
        let written = held(history, known, notation);
        let values = answers
            .iter()
            .filter_map(|&(_, (key, answer))| Some((key, value_in(answer)?, answer.as_map().is_some())));
        let values = Vec::from_iter(values);
        let are_echoes = values
            .iter()
            .all(|&(key, value, is_part)| key == value || is_part && took_effect(value) == Some(true))
            && values.iter().any(|&(key, value, is_part)| !is_part || !written.contains(&(key, value)));
        let said = || answers.iter().map(|(_, (_, answer))| *answer).filter(|it| !it.is_nil());
        let is_word =
            |text: &str| ["true", "false", "yes", "no"].iter().any(|it| text.eq_ignore_ascii_case(it));
        let word = |answer: &Value| took_effect(answer).filter(|_| answer.as_str().is_some_and(is_word));
        let held = FxHashSet::from_iter(written.iter().map(|(_, value)| *value).chain([&notation.initial]));
        let is_status = |answer: &Value| {
            answer.as_str().is_some_and(|text| {
                DONE.iter().any(|it| text.eq_ignore_ascii_case(it)) || notation.says_absent(text)
            })
        };
        let mut reading = Reading {
            notation,
            has_values: said().any(|it| held.contains(it) && !is_status(it)),
            values: held,
            written,
            silence: None,
            are_echoes,
            are_words: said().any(|it| word(it) == Some(false)) && said().all(|it| word(it).is_some()),
            tells_rows: false,
            are_counts: false,
            are_values: false,
        };
        let of = |said: Said| {
            Vec::from_iter(answers.iter().filter(|(_, (key, answer))| reading.said(key, answer) == said))
        };
        let (values, unfound) = (of(Said::Value), of(Said::Unfound));
        let refuse = |op: &Op<'_>, why: &str| Err(unclear(op, &format!("{why}; {ADVICE}")));
        let no = of(Said::No);
        if let Some((op, _)) = no.iter().find(|(_, pair)| {
            reading.written.contains(pair) || pair.1.as_str().is_some() && *pair.1 == notation.initial
        }) {
            return refuse(op, "this may be the old value, or mean that there was no row");
        }
        let yes = of(Said::Yes);
        let mut words = yes.iter().filter(|(_, pair)| {
            !reading.are_words
                && !are_echoes
                && pair.1.as_str().is_some()
                && reading.written.contains(pair)
                && !notation.names(pair.1)
        });
        if let Some((_, (_, first))) = words.next()
            && let Some((op, _)) = words.find(|(_, (_, answer))| answer != first)
        {
            return refuse(op, &format!("this and {first} may be old values, or words for success"));
        }
        let has_been_found = !of(Said::Clear).is_empty() || !values.is_empty();
        let written_keys: FxHashSet<&Value> = reading.written.iter().map(|(key, _)| *key).collect();
        let is_count = |answer: &Value| matches!(count_in(answer), Value::Int(0..=1));
        if let Some((op, _)) =
            unfound.iter().find(|(_, (key, _))| !has_been_found && written_keys.contains(key))
        {
            return refuse(
                op,
                "no delete has found a row, so this may be a field that the recorder does not set",
            );
        }
        let are_flags = !values.is_empty() && values.iter().all(|(_, (_, answer))| is_count(answer));
        let is_old = |pair: &(&Value, &Value)| {
            reading.written.contains(pair) || pair.1.as_str().is_some() && *pair.1 == notation.initial
        };
        let old = Vec::from_iter(values.iter().filter(|(_, pair)| is_old(pair)));
        let is_declared =
            notation.status_of("0") == Some(NOT_FOUND) || notation.status_of("1") == Some(FOUND);
        let (zero, one) = (Value::Int(0), Value::Int(1));
        let could_be_stale =
            |key: &Value| reading.written.iter().any(|(its, value)| *its == key && **value != one);
        if are_flags && !is_declared && values.iter().all(|(_, (_, answer))| *count_in(answer) == zero) {
            return refuse(&values[0].0, "this may mean success, or that there was no row");
        } else if are_flags
            && !is_declared
            && let Some((op, _)) = old.iter().find(|(_, (_, answer))| **answer == zero).or_else(|| {
                old.first().filter(|_| {
                    old.len() == values.len() && old.iter().take(100).any(|(_, (key, _))| could_be_stale(key))
                })
            })
        {
            return refuse(
                op,
                "this may be a number of rows, or the old value (for a number, pass --status 0=not-found)",
            );
        } else if !are_flags && 2 * old.len() < values.len() {
            let strange = values
                .iter()
                .find(|(_, pair)| !reading.written.contains(pair) && !is_count(pair.1))
                .unwrap_or(&values[0]);
            return refuse(
                &strange.0,
                "this is no flag, and most such answers are no values of their keys (for revisions, pass --ignore-answers delete)",
            );
        }
        let is_message = |answer: &Value| {
            answer.as_str().is_some_and(|text| !text.contains(|c: char| c.is_ascii_digit()))
                && !reading.values.contains(answer)
        };
        if let Some((op, _)) = values.iter().find(|(_, (_, answer))| is_message(answer)) {
            return refuse(op, "nobody writes this, so it may be a status");
        }
        let are_numbers = !are_flags && values.iter().all(|(_, (_, answer))| answer.as_int().is_some());
        if let Some((op, _)) =
            values.first().filter(|_| are_numbers && !removes_a_last_value(history, known, notation))
        {
            return refuse(
                op,
                "no delete answers the last value of its key, so this may be a revision (then pass --ignore-answers delete)",
            );
        }
        let counts_none = are_flags && values.iter().any(|(_, (_, answer))| *count_in(answer) == zero);
        let has_yes = !yes.is_empty();
        let silence = match (no.is_empty() && unfound.is_empty(), has_yes) {
            _ if notation.status_of("null") == Some(NOT_FOUND) => Some(false),
            // Of two functions, one may answer nothing.
            _ if !are_flags && !values.is_empty() => (!history.told.delete_omits
                && known.0.iter().filter(|f| *f == "delete").count() < 2)
                .then_some(false),
            // Where a missing row is an error, a delete without one has found a row.
            (false, false) if history.told.delete_fails && !has_been_found => Some(true),
            _ => None,
        };

        let is_found = |answer: &Value| {
            [answer, count_in(answer)].iter().any(|it| notation.status_of(&it.as_map_key()) == Some(FOUND))
        };
        let tells_rows = notation.has_statuses() && answers.iter().any(|(_, (_, answer))| is_found(answer))
            || !no.is_empty()
            || !unfound.is_empty()
            || counts_none
            || are_flags && values.iter().all(|(_, (_, answer))| count_in(answer) != *answer)
            || silence == Some(false);
        reading.silence = silence;
        (reading.tells_rows, reading.are_counts, reading.are_values) =
            (tells_rows, are_flags, !are_flags && !values.is_empty());
        Ok(reading)
    }

    fn said(&self, key: &Value, answer: &Value) -> Said {
        let is = |words: &[&str]| {
            answer.as_str().is_some_and(|text| words.iter().any(|word| text.eq_ignore_ascii_case(word)))
        };
        match (self.notation.status_of(&answer.as_map_key()), count_in(answer)) {
            (Some("ok"), _) if *answer == was_found(false) => return Said::Nothing,
            (Some("ok"), _) if answer.is_nil() => return Said::Done,
            (Some("ok"), _) => return Said::Yes,
            (Some(FOUND), count) if *count != Value::Int(1) => return Said::Yes,
            (_, Value::Bool(yes)) if !self.written.contains(&(key, answer)) => {
                return if *yes { Said::Yes } else { Said::No };
            }
            _ => {}
        }
        match answer {
            Value::Nil => Said::Nothing,
            _ if self.are_echoes && answer == key => Said::Yes,
            Value::Bool(yes) => {
                if *yes {
                    Said::Yes
                } else {
                    Said::No
                }
            }
            _ if self.are_words && took_effect(answer) == Some(true) => Said::Yes,
            _ if self.are_words => Said::No,
            _ if !self.has_values && is(&DONE) => Said::Yes,
            _ if self.written.contains(&(key, answer)) => Said::Value,
            _ if *answer == was_found(false) && !self.notation.says_absent(&answer.as_map_key()) => {
                Said::Unfound
            }
            _ if *answer == was_found(false) => Said::No,
            Value::Map(parts)
                if *answer == was_found(true)
                    || parts.len() == 1 && *answer == removed(parts[0].1.clone()) =>
            {
                Said::Clear
            }
            Value::Map(parts) if parts.is_empty() => Said::Nothing,
            _ if is(&[""]) => Said::Nothing,
            // A word that is written is a value, even if this key never had it.
            Value::Str(_)
                if self.has_values && self.values.contains(answer) && !self.notation.names(answer) =>
            {
                Said::Value
            }
            _ if is(&DONE) => Said::Yes,
            _ if is(&["false", "no"]) || self.notation.says_absent(&answer.as_map_key()) => Said::No,
            _ => Said::Value,
        }
    }

    fn meaning(&self, key: &Value, answer: &Value) -> Value {
        match self.said(key, answer) {
            Said::Nothing => self
                .silence
                .map_or(Value::Nil, |found| if found { was_found(true) } else { Value::Bool(false) }),
            Said::Yes if self.tells_rows => was_found(true),
            Said::Yes | Said::Done => Value::Bool(true),
            Said::No | Said::Unfound => Value::Bool(false),
            // The key was its argument, and one field stood for the answer too.
            Said::Clear
                if self.are_echoes
                    || *answer == removed(key.clone()) && !self.written.contains(&(key, key)) =>
            {
                was_found(true)
            }
            Said::Clear => answer.clone(),
            Said::Value if !self.are_counts => removed(answer.clone()),
            Said::Value if *count_in(answer) == Value::Int(0) => Value::Bool(false),
            Said::Value if self.tells_rows => was_found(true),
            Said::Value => Value::Bool(true),
        }
    }
}
