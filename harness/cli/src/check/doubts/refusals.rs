//! Answers that the history itself shows to be refusals, whatever their words: it is valid if exactly these changes had no effect.
//!
//! A lost write rarely fits that, because most other changes with its answer are seen.

use std::collections::BTreeMap;

use squall_history::internal::{failed, unanswered, was_found, with_values};
use squall_history::{History, Op, Outcome, Value};

use super::strange::{CHANGES, without_stamps};
use super::{Doubt, HABIT_MIN, SYSTEMATIC, deletes};
use crate::check::answers::{Meaning, Origins, is_done};

/// A function with more forms of answers returns values.
const FORMS_MAX: usize = 6;
/// With fewer answers, another meaning may fit by chance.
pub(super) const ANSWERS_MIN: usize = 10;

/// Ways to say what an answer has in common with others of its kind.
const FORMS: [fn(&Op<'_>) -> String; 4] = [
    // A lock may answer its holder.
    |op| (op.f == "acquire" && op.output == op.input).to_string(),
    |op| op.output.to_string(),
    |op| match op.output {
        Value::Int(1..) => "1".to_owned(),
        Value::Int(_) | Value::Nil | Value::Bool(_) => op.output.to_string(),
        _ if op.output == op.input => "echo".to_owned(),
        answer => without_stamps(&answer.to_string()),
    },
    |op| (op.output.is_nil() || super::is_default(op.output)).to_string(),
];

pub(super) fn by_form(
    history: &History,
    origins: &Origins,
    meanings: &[Meaning],
    is_valid: impl Fn(&History) -> bool,
) -> Option<Doubt> {
    let is_change =
        |op: &Op<'_>| op.f == "generate" || op.f != "cas" && CHANGES.contains(&op.f) && !origins.is_swap(op);
    let mut functions: BTreeMap<&str, Vec<Op<'_>>> = BTreeMap::new();
    for op in history.ops().filter(|op| op.outcome == Outcome::Ok && is_change(op)) {
        functions.entry(origins.name(&op)).or_default().push(op);
    }
    // One field may stand for argument and answer, but only a lock can do without its argument.
    functions.retain(|_, ops| {
        ops[0].f == "generate" && ops.iter().any(|op| op.output.as_int().is_none_or(|it| it <= 0))
            || ops[0].f == "acquire" && !are_owners(ops)
            || ops[0].f != "generate" && ops.iter().any(|op| op.output != op.input)
    });
    functions.retain(|_, ops| ops.iter().any(|op| op.output != ops[0].output));
    let is_declared = |op: &Op<'_>| !meanings.is_empty() && matches!(op.f, "write" | "add" | "remove");
    let mut groups: Vec<Vec<Op<'_>>> = Vec::new();
    for (ops, form) in
        functions.values().filter(|ops| !is_declared(&ops[0])).flat_map(|ops| FORMS.map(|form| (ops, form)))
    {
        let mut forms: BTreeMap<String, Vec<Op<'_>>> = BTreeMap::new();
        ops.iter().for_each(|op| forms.entry(form(op)).or_default().push(*op));
        let (rare, usual): (Vec<_>, Vec<_>) = forms.into_values().partition(|it| it.len() < SYSTEMATIC);
        if rare.len() + usual.len() > 1 && usual.len() <= FORMS_MAX {
            // There may be several ways to say no.
            let rest = |yes: &Vec<Op<'_>>| {
                Vec::from_iter(ops.iter().copied().filter(|op| form(op) != form(&yes[0])))
            };
            groups.extend(
                usual.iter().filter(|_| rare.len() <= FORMS_MAX).map(rest).chain(usual.iter().cloned()),
            );
        }
    }
    groups.retain(|ops| ops.len() >= SYSTEMATIC && !ops.iter().any(|op| is_done(op.output)));
    // Other functions may refuse with the same answer.
    let alike = |ops: &Vec<Op<'_>>| {
        Vec::from_iter(functions.values().flatten().copied().filter(|op| op.output == ops[0].output))
    };
    let wider = Vec::from_iter(
        groups.iter().filter(|ops| ops.iter().all(|op| op.output == ops[0].output)).map(alike),
    );
    let mut tried = Vec::from_iter(
        groups.iter().chain(&wider).map(|ops| Vec::from_iter(ops.iter().map(|op| op.index as usize))),
    );
    tried.sort();
    tried.dedup();
    // Those of a lock may each refuse in their own words.
    let of =
        |f: &'static str| tried.iter().filter(move |it| it.iter().all(|&index| history.op(index).f == f));
    let both = Vec::from_iter(
        of("acquire").flat_map(|one| of("release").map(move |other| [&one[..], other].concat())),
    );
    tried.extend(both);
    let (first, other) = tried
        .iter()
        .map(|indices| (history.op(indices[0]), failed(history, indices)))
        .find(|it| is_valid(&it.1))?;
    let (f, word) = (origins.name(&first), super::word(first.output));
    let is_of_set = matches!(first.f, "add" | "remove")
        && history.ops().any(|op| op.f == "read" && op.output.as_list().is_some());
    // `--status` applies to all functions.
    let is_shared =
        other.ops().any(|op| op.outcome == Outcome::Ok && is_change(&op) && op.output == first.output);
    let remedy = match (first.output == first.input || is_shared) && !first.output.is_nil() {
        _ if is_of_set && matches!(first.output, Value::Bool(false) | Value::Int(0)) => {
            format!(
                "If that says that the set needed no change, pass --answers changed; if the request was rejected, --status {word}=fail"
            )
        }
        true => "If so, record true or false as its `output`; if not, pass --literal".to_owned(),
        false => {
            format!("If so, pass --status '{word}=fail', in which a * stands for any text; if not, --literal")
        }
    };
    Some(Doubt {
        other,
        advice: format!(
            "the history is valid only if `{f}` had no effect where it answers as operation #{} does: {}. {remedy}",
            first.index, first.output
        ),
    })
}

/// Whether each process always has the same argument.
fn are_owners(ops: &[Op<'_>]) -> bool {
    let mut own = BTreeMap::new();
    ops.iter().all(|op| *own.entry(op.process).or_insert(op.input) == op.input)
}

/// Exit codes and functions of C answer 0 for a success, and 1 otherwise.
pub(super) fn inverted(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    let found = was_found(true);
    let no_row = Value::Bool(false);
    let of_conditions = |history: &History| {
        let calls = || history.ops().filter(|op| op.f == "cas" && op.outcome == Outcome::Ok);
        calls()
            .nth(ANSWERS_MIN - 1)
            .and_then(|_| calls().find(|op| op.output.as_str() == Some("mismatch")))?;
        let opposite = |op: &Op<'_>| if op.output == op.input { "mismatch".into() } else { op.input.clone() };
        Some(with_values(history, |op| {
            (op.f == "cas").then(|| [op.key.clone(), op.input.clone(), opposite(op)])
        }))
    };
    let of_deletes = |history: &History| {
        let flags = || deletes::answers(history).map(|it| it.1).filter(|it| [&found, &no_row].contains(it));
        flags().nth(ANSWERS_MIN - 1).and_then(|_| flags().find(|it| **it == no_row))?;
        Some(deletes::with_answers(history, |_, it| {
            (*it == found).then(|| no_row.clone()).or((*it == no_row).then(|| found.clone()))
        }))
    };
    let conditions = history.function("cas").and_then(|_| of_conditions(history));
    let both = conditions.as_ref().and_then(of_deletes);
    [("cas", conditions), ("delete", of_deletes(history)), ("cas", both)].into_iter().find_map(|(f, other)| {
        let other = other?;
        let advice = format!(
            "the history is valid only if every answer of `{f}` means its opposite, as an exit code does. If so, record true for a success and \
             false otherwise; if not, pass --literal"
        );
        is_valid(&other).then_some(Doubt { other, advice })
    })
}

/// MySQL counts the rows that an update has changed, so one that writes the value that it expects answers 0 although it has matched.
pub(super) fn unchanged_rows(history: &History) -> Option<Doubt> {
    history.function("cas")?;
    let idle = || {
        let is_idle = |op: &Op<'_>| op.input.as_pair().is_some_and(|(old, new)| old == new);
        history.ops().filter(move |op| op.f == "cas" && op.outcome == Outcome::Ok && is_idle(op))
    };
    let example =
        idle().nth(SYSTEMATIC - 1).filter(|_| idle().all(|op| op.output.as_str() == Some("mismatch")))?;
    let advice = format!(
        "no `cas` that writes the value that it expects succeeds, such as #{}. If its answer is the number of changed rows, record that of \
         matched rows; if not, pass --literal",
        example.index
    );
    Some(Doubt { other: super::reads::without(history, idle()), advice })
}

/// SQL's `execute` returns nothing, whether its condition held or not.
pub(super) fn silent_conditions(history: &History) -> Option<Doubt> {
    let calls = Vec::from_iter(history.ops().filter(|op| op.f == "cas" && op.outcome == Outcome::Ok));
    let advice = "every conditional write answers null, which is read as success. If some did not write, record true or false; if not, pass --literal";
    (calls.len() >= ANSWERS_MIN && calls.iter().all(|op| op.output.is_nil())).then(|| Doubt {
        other: unanswered(history, &Vec::from_iter(calls.iter().map(|op| op.index as usize))),
        advice: advice.to_owned(),
    })
}

/// In SQL, null equals nothing, so that `WHERE value = ?` never finds a missing row or an empty column.
pub(super) fn expected_nulls(history: &History) -> Option<Doubt> {
    let expects_null = |op: &Op<'_>| {
        op.f == "cas" && op.outcome == Outcome::Ok && op.input.as_pair().is_some_and(|it| it.0.is_nil())
    };
    let calls = Vec::from_iter(history.function("cas").map(|_| history.ops().filter(expects_null))?);
    let is_habit =
        history.len() >= HABIT_MIN && calls.iter().all(|op| op.output.as_str() == Some("mismatch"));
    let first = calls.first().filter(|_| is_habit)?;
    Some(Doubt {
        other: failed(history, &Vec::from_iter(calls.iter().map(|op| op.index as usize))),
        advice: format!(
            "no conditional write that expects null succeeds, such as #{}. If null equals nothing, as in SQL, leave those out; if not, pass --literal",
            first.index
        ),
    })
}
