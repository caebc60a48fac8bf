//! Answers that the history itself shows to be refusals, whatever their words: it is valid if exactly these changes had no effect.
//!
//! A lost write rarely fits that, because most other changes with its answer are seen.

use std::collections::BTreeMap;

use squall_history::internal::{answered, failed, unanswered, was_found, with_values};
use squall_history::{History, Op, Outcome, Value};

use super::strange::{CHANGES, without_stamps};
use super::{Doubt, SYSTEMATIC};
use crate::check::answers::{Meaning, Origins, is_done};

/// A function with more forms of answers returns values.
const FORMS_MAX: usize = 6;
/// With fewer answers, another meaning may fit by chance.
const ANSWERS_MIN: usize = 10;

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
    let opposite = |op: &Op<'_>| match op.f {
        _ if op.outcome != Outcome::Ok => None,
        "cas" if op.output == op.input => Some("mismatch".into()),
        "cas" => Some(op.input.clone()),
        "delete" if *op.output == found => Some(false.into()),
        "delete" if *op.output == Value::Bool(false) => Some(found.clone()),
        _ => None,
    };
    [&["cas"][..], &["delete"], &["cas", "delete"]].into_iter().find_map(|functions| {
        let calls = || history.ops().filter(|op| functions.contains(&op.f));
        calls().filter_map(|op| opposite(&op)).nth(ANSWERS_MIN - 1)?;
        calls().find(|op| op.output.as_str() == Some("mismatch") || *op.output == Value::Bool(false))?;
        let other = with_values(history, |op| Some([op.key.clone(), op.input.clone(), opposite(op).filter(|_| functions.contains(&op.f))?]));
        let advice = format!(
            "the history is valid only if every answer of `{}` means its opposite, as an exit code does. If so, record true for a success and \
             false otherwise; if not, pass --literal",
            functions[0]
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

/// A delete answers the removed value only if it is asked to, as with etcd's `prev_kv`. Otherwise its null says nothing.
pub(super) fn unasked_deletes(
    history: &History,
    origins: &Origins,
    is_valid: impl Fn(&History) -> bool,
) -> Option<Doubt> {
    let deletes = || {
        history
            .ops()
            .filter(|op| op.f == "delete" && op.outcome == Outcome::Ok && origins.name(op) != "getdel")
    };
    history.function("delete")?;
    deletes().find(|op| matches!(op.output.as_map(), Some([(name, _)]) if name.as_str() == Some("value")))?;
    let blank =
        Vec::from_iter(deletes().filter(|op| op.output.as_bool() == Some(false)).map(|op| op.index as usize));
    let advice = format!(
        "the history is valid only if deletes that answer no value, such as #{}, remove a row all the same. If they have not asked for it, \
         pass --status null=ok; if they have, --literal",
        blank.get(ANSWERS_MIN - 1)?
    );
    Some(Doubt { other: answered(history, &blank, &true.into()), advice }).filter(|it| is_valid(&it.other))
}

/// An answer that never varies may be none: `--status null=not-found` also reaches deletes that are silent, and SQL's `execute` returns nothing.
pub(super) fn constant(history: &History, origins: &Origins, f: &str) -> Option<Doubt> {
    let (said, advice) = match f {
        "delete" => (
            false.into(),
            "no delete finds a row, yet they remove rows. If their answers say nothing, record true for each",
        ),
        _ => (
            Value::Nil,
            "every conditional write answers null, which is read as success. If some did not write, record true or false",
        ),
    };
    let calls = Vec::from_iter(
        history.ops().filter(|op| op.f == f && op.outcome == Outcome::Ok && origins.name(op) != "getdel"),
    );
    let indices = || Vec::from_iter(calls.iter().map(|op| op.index as usize));
    (calls.len() >= ANSWERS_MIN && calls.iter().all(|op| *op.output == said)).then(|| Doubt {
        other: if f == "delete" {
            answered(history, &indices(), &true.into())
        } else {
            unanswered(history, &indices())
        },
        advice: format!("{advice}; if not, pass --literal"),
    })
}
