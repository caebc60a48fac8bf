//! Changes whose success or failure may tell what they have found, although no answer says so.

use squall_history::internal::{
    CREATED, Rewritten, UNMATCHED, answered, has_errors, is_unexplained, is_update, may_be_answer,
    names_outage, rewritten, was_found, with_values,
};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::{Other, SUCCESS, at_most_one};
use crate::args::Renames;
use crate::check::choice::Case;
use crate::check::doubts::{SYSTEMATIC, error, has_silent_steps, is_of_jepsen, without_request};

/// The history in which the calls of one function answer, if they may.
type Change = fn(&History, &str) -> History;

pub(super) fn others<'a>(history: &History, case: Case<'_>, renames: &'a Renames) -> Vec<Other<'a>> {
    let mut all = Vec::new();
    let has_errors = has_errors(history) && !is_of_jepsen(history);
    let is_of_set =
        history.function("add").is_some() && history.ops().any(|op| op.output.as_list().is_some());
    for f in history.functions().iter().filter(|f| !case.ignores(f)) {
        let plain = plain_name(f);
        let usual = usual_name(&plain).unwrap_or(&plain);
        if usual == "delete" && is_sometimes_silent(history, f)
            || usual == "txn" && !case.ignores("delete") && has_silent_steps(history)
        {
            all.extend(renames.notation.with_status("null", "not-found").map(|notation| Other {
                doubts: SUCCESS, notation: None,
                histories: at_most_one(move |read| read(&renames.with_notation(notation.clone()), 0)),
                advice: "some deletes answer and others do not. Pass --status null=not-found if no answer means no row, or else \
                         --status null=ok"
                    .to_owned(),
            }));
        }
        all.extend(conditional(history, f, renames));
        let has = |mark: &str| calls(history, f).any(|op| error(history, &op) == Some(mark));
        let (change, what): (Change, _) = match usual {
            _ if !has_errors => continue,
            "add" | "delete" if is_of_set && refusals(history, f).len() >= SYSTEMATIC => (
                as_flags,
                "fails only if it would not change the set, record true or false as its `output`, and pass --answers changed",
            ),
            "delete" if refusals(history, f).len() >= SYSTEMATIC => (
                as_flags,
                "fails only if there is no row, pass --status 'ITS ERROR=not-found', in which a * stands for any text",
            ),
            "write" if has(CREATED) => (
                as_codes,
                "answers 201 only for a new row, record its code as its `output`, and pass --answers new",
            ),
            _ => continue,
        };
        all.push(changed(f, change, what, renames));
    }
    all
}

fn changed<'a>(f: &str, change: Change, what: &str, renames: &'a Renames) -> Other<'a> {
    let (advice, f) = (format!("if `{f}` {what}; if not, pass --ignore-answers {f}"), f.to_owned());
    Other {
        doubts: SUCCESS,
        notation: None,
        histories: at_most_one(move |read| Some(change(&read(renames, 0)?, &f))),
        advice,
    }
}

/// The reading of a write that is often declined, if its name in the file tells of a condition.
pub(super) fn conditional<'a>(history: &History, f: &str, renames: &'a Renames) -> Option<Other<'a>> {
    let plain = plain_name(f);
    let names =
        || renames.pairs().iter().filter(|it| it.1 == f).map(|it| it.0.to_lowercase()).chain([plain.clone()]);
    let is_named = |words: &[&str]| names().any(|name| words.iter().any(|it| name.contains(it)));
    let (change, what): (Change, _) = match usual_name(&plain).unwrap_or(&plain) {
        "write" if is_update(f) => (
            |history, f| as_conditional(history, f, true),
            "fails exactly if there is no row, record false as its `output` then",
        ),
        "write" if is_named(&["update", "replace", "xx", "present"]) => (
            |history, f| as_conditional(history, f, true),
            "is declined exactly if there is no row, call it `put-if-present` with --function, and pass --status 'ITS REFUSAL=not-found'",
        ),
        "write" | "insert" if history.is_keyed() && is_named(&["insert", "create", "add", "nx"]) => (
            |history, f| as_conditional(history, f, false),
            "is declined exactly if there is a row, call it `put-if-absent` with --function, and pass --status 'ITS REFUSAL=mismatch'",
        ),
        _ => return None,
    };
    (!is_of_jepsen(history) && declined(history, f).len() >= SYSTEMATIC)
        .then(|| changed(f, change, what, renames))
}

fn calls<'a>(history: &'a History, f: &'a str) -> impl Iterator<Item = Op<'a>> {
    history.ops().filter(move |op| op.f == f)
}

/// Whether a delete often answers something, and sometimes nothing. Go leaves out a false flag.
fn is_sometimes_silent(history: &History, f: &str) -> bool {
    let done = || calls(history, f).filter(|op| op.outcome == Outcome::Ok && !op.key.is_nil());
    let is_silent = |op: &Op<'_>| op.output.is_nil() || op.output.as_map().is_some_and(<[_]>::is_empty);
    done().filter(|op| !is_silent(op)).nth(SYSTEMATIC - 1).is_some() && done().any(|op| is_silent(&op))
}

/// The calls with an error that may be an answer. Plain writes and reads of sets get only the errors of outages.
fn refusals(history: &History, f: &str) -> Vec<usize> {
    let is_plain = |op: &Op<'_>| {
        op.f != f && matches!(usual_name(&plain_name(op.f)), Some("write"))
            || op.f == "read" && history.function("add").is_some()
    };
    let failed = || {
        history.ops().filter(|op| op.outcome != Outcome::Ok).filter_map(|op| Some((op, error(history, &op)?)))
    };
    let outages =
        std::collections::HashSet::<&str>::from_iter(failed().filter(|it| is_plain(&it.0)).map(|it| it.1));
    let is_refusal = |error: &str| {
        error == UNMATCHED || is_unexplained(error) && may_be_answer(error) && !outages.contains(error)
    };
    failed()
        .filter(|(op, error)| op.f == f && is_refusal(&without_request(op, error)))
        .map(|(op, _)| op.index as usize)
        .collect()
}

fn with_answers(history: &History, f: &str, answer: impl Fn(&Op<'_>) -> Option<Value>) -> History {
    with_values(history, |op| Some([op.key.clone(), op.input.clone(), answer(op).filter(|_| op.f == f)?]))
}

fn as_flags(history: &History, f: &str) -> History {
    let yes = if history.function("add").is_some() { true.into() } else { was_found(true) };
    let is_blind = |op: &Op<'_>| {
        op.output.is_nil() || op.output == op.input || crate::check::answers::is_done(op.output)
    };
    answered(
        &with_answers(history, f, |op| is_blind(op).then(|| yes.clone())),
        &refusals(history, f),
        &false.into(),
    )
}

fn as_codes(history: &History, f: &str) -> History {
    with_answers(history, f, |op| {
        Some(Value::Int(if error(history, op) == Some(CREATED) { 201 } else { 200 }))
    })
}

/// The calls that have failed, and not in an outage.
fn declined(history: &History, f: &str) -> Vec<usize> {
    let is_refusal = |it: &str| it == UNMATCHED || !names_outage(it);
    let is_declined = |op: &Op<'_>| match (op.outcome, error(history, op)) {
        (Outcome::Ok, _) | (Outcome::Info, None) => false,
        (_, error) => error.is_none_or(is_refusal),
    };
    calls(history, f).filter(is_declined).map(|op| op.index as usize).collect()
}

/// The history in which `f` writes only if its row exists, or only if it is missing.
fn as_conditional(history: &History, f: &str, needs_row: bool) -> History {
    let declined = declined(history, f);
    rewritten(&answered(history, &declined, &Value::Nil), |op| {
        (op.f == f && op.outcome == Outcome::Ok).then_some(())?;
        let step = |name: &str, value: Value| Value::list([name.into(), op.key.clone(), value]);
        let (key, pair) = (op.key.clone(), Value::list([Value::Nil, op.input.clone()]));
        let steps = Value::list([step("delete", was_found(true)), step("w", op.input.clone())]);
        Some(match (needs_row, declined.binary_search(&(op.index as usize)).is_ok()) {
            (true, false) => Rewritten { f: "txn", key: Value::Nil, input: steps.clone(), output: steps },
            (true, true) => Rewritten { f: "read", key, input: Value::Nil, output: Value::Nil },
            (false, false) => Rewritten { f: "cas", key, input: pair.clone(), output: pair },
            (false, true) => Rewritten { f: "cas", key, input: pair, output: "mismatch".into() },
        })
    })
}
