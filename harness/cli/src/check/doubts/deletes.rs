//! What deletes may mean by answering nothing or no row, as single operations and as steps of transactions.

use std::collections::HashSet;

use squall_history::internal::{rewritten, was_found, with_values};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::Doubt;
use super::collations::each;
use super::conventions::steps;
use super::reads::read_of_nothing;
use super::refusals::ANSWERS_MIN;
use crate::check::answers::Origins;

/// The answer of each completed delete, with its operation.
pub(super) fn answers(history: &History) -> impl Iterator<Item = (Op<'_>, &Value)> {
    let has_any = history.function("delete").or(history.function("txn")).is_some();
    let done = history
        .ops()
        .take_while(move |_| has_any)
        .filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "delete" | "txn"));
    done.flat_map(|op| steps(&op).into_iter().filter(|step| step.0 == "delete").map(move |step| (op, step.2)))
}

/// The history in which `new` has replaced some of these answers.
pub(super) fn with_answers(history: &History, new: impl Fn(&Op<'_>, &Value) -> Option<Value>) -> History {
    with_values(history, |op| {
        let step = |_, step: &Value| match step.as_list().unwrap_or_default() {
            [f, key, rest @ ..] if f.as_str() == Some("delete") => {
                new(op, rest.first().unwrap_or(&Value::Nil))
                    .map_or_else(|| step.clone(), |answer| Value::list([f.clone(), key.clone(), answer]))
            }
            _ => step.clone(),
        };
        let output = match op.f {
            "delete" => new(op, op.output)?,
            "txn" => each(op.output, step),
            _ => return None,
        };
        Some([op.key.clone(), op.input.clone(), output])
    })
}

/// Where some deletes answer, one that does not may have left out its default: that there was no row.
pub(super) fn silent(history: &History, origins: &Origins) -> Option<Doubt> {
    let is_named = |f: &str| usual_name(&plain_name(f)) == Some("delete");
    let is_delete = origins.has(is_named).then(|| origins.those(is_named))?;
    let deletes =
        || history.ops().filter(|op| op.outcome == Outcome::Ok && is_delete(op) && op.f != "remove");
    let answering: HashSet<&str> =
        deletes().filter(|op| !op.output.is_nil()).map(|op| origins.name(&op)).collect();
    let is_silent =
        |op: &Op<'_>| op.output.is_nil() && !op.key.is_nil() && answering.contains(origins.name(op));
    let first = answering.iter().next().and_then(|_| deletes().find(is_silent))?;
    let read = |op: &Op<'_>| (op.outcome == Outcome::Ok && is_silent(op)).then(|| read_of_nothing(op));
    Some(Doubt {
        other: rewritten(history, read),
        advice: format!(
            "operation #{}, `{}`, answers nothing where others answer, and the history is valid only if it may have found a row. Pass --status \
             null=not-found if no answer means no row, or else --status null=ok",
            first.index,
            origins.name(&first)
        ),
    })
}

/// Reading has made a transaction of each update, whose first step has always found its row.
pub(in crate::check) fn is_update(op: &Op<'_>) -> bool {
    op.f == "txn"
        && op.input == op.output
        && matches!(steps(op)[..], [("delete", key, found), ("w", its, _)] if key == its && *found == was_found(true))
}

/// Whether some deletes in transactions answer and others do not.
pub(in crate::check) fn has_silent_steps(history: &History) -> bool {
    let of_steps = || answers(history).filter(|(op, _)| op.f == "txn" && !is_update(op)).map(|it| it.1);
    of_steps().any(|it| !it.is_nil()) && of_steps().any(Value::is_nil)
}

/// A delete answers the removed value only if it is asked to, as with etcd's `prev_kv`. Otherwise its null says nothing.
pub(super) fn unasked(
    history: &History,
    origins: &Origins,
    is_valid: impl Fn(&History) -> bool,
) -> Option<Doubt> {
    let all = || answers(history).filter(|(op, _)| origins.name(op) != "getdel");
    all()
        .find(|(_, answer)| matches!(answer.as_map(), Some([(name, _)]) if name.as_str() == Some("value")))?;
    let (example, _) = all().filter(|(_, answer)| answer.as_bool() == Some(false)).nth(ANSWERS_MIN - 1)?;
    let advice = format!(
        "the history is valid only if deletes that answer no value, such as #{}, remove a row all the same. If they have not asked for it, \
         pass --status null=ok; if they have, --literal",
        example.index
    );
    let other = with_answers(history, |op, answer| {
        (answer.as_bool() == Some(false) && origins.name(op) != "getdel").then(|| true.into())
    });
    is_valid(&other).then_some(Doubt { other, advice })
}

/// An answer that never varies may be none: `--status null=not-found` also reaches deletes that are silent.
pub(super) fn never_finding(history: &History, origins: &Origins) -> Option<Doubt> {
    let never_find = |f: &str| {
        let all = || answers(history).filter(|(op, _)| op.f == f && origins.name(op) != "getdel");
        all().all(|(_, answer)| answer.as_bool() == Some(false)) && all().nth(ANSWERS_MIN - 1).is_some()
    };
    let forms = Vec::from_iter(["delete", "txn"].into_iter().filter(|f| never_find(f)));
    let advice = "no delete finds a row, yet they remove rows. If their answers say nothing, record true for each; if not, pass --literal";
    (!forms.is_empty()).then(|| Doubt {
        other: with_answers(history, |op, _| {
            (forms.contains(&op.f) && origins.name(op) != "getdel").then(|| true.into())
        }),
        advice: advice.to_owned(),
    })
}
