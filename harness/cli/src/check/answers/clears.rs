//! The answers of deletes of ranges that do not speak for themselves: counts, and empty lists where none has a row.

use squall_checkers::internal::check_counts;
use squall_checkers::{Valid, Verdict};
use squall_history::internal::{Rewritten, rewritten};
use squall_history::{History, Op, Outcome, Value};

use super::{Meaning, ask};
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::command::initial;

const CLEAR: &str = "delete-range";

fn completed(history: &History) -> impl Iterator<Item = Op<'_>> {
    let all = history.function(CLEAR).into_iter().flat_map(|f| history.ops().filter(move |op| op.f_id == f));
    all.filter(|op| op.outcome == Outcome::Ok)
}

/// Judges a history with the answers of its deletes of ranges. An error says why there is no verdict.
pub(in crate::check) fn judge_clears(
    case: Case<'_>,
    by: &By,
    history: &History,
    judge: impl Fn(&History) -> Result<Verdict, String>,
) -> Result<Verdict, String> {
    let verdict = judge_answered(case, by, history, &judge)?;
    let is_declared = case.meanings.contains(&Meaning::Removed);
    let is_ignored = history.run.is_some() || case.ignores(CLEAR) && !is_declared;
    let (silent, other) =
        (completed(history).find(|op| op.output.is_nil()), completed(history).find(|op| !op.output.is_nil()));
    let (Some(silent), Some(other), Valid::Yes, false) = (silent, other, verdict.valid, is_ignored) else {
        return Ok(verdict);
    };
    // A status has told those that found nothing from the others, and kept no more.
    if is_declared && completed(history).all(|op| op.output.is_nil() || op.output.as_list() == Some(&[])) {
        return Err(format!(
            "--answers removed: operation #{} answers neither rows nor their number; record one of the two",
            silent.index
        ));
    }
    // Go writes null for an empty list, and leaves out a count of 0.
    let none = if other.output.as_int().is_some() { Value::Int(0) } else { Value::list([]) };
    let filled = |op: &Op<'_>| {
        (op.f == CLEAR && op.output.is_nil()).then(|| Rewritten {
            f: CLEAR,
            key: op.key.clone(),
            input: op.input.clone(),
            output: none.clone(),
        })
    };
    match judge_answered(case, by, &rewritten(history, filled), &judge)? {
        strict if strict.valid == Valid::Yes => Ok(verdict),
        strict if strict.valid == Valid::No && !is_declared => Err(ask(CLEAR, &silent, &[Meaning::Removed])),
        strict => Ok(Verdict { certificate: None, ..strict }),
    }
}

/// Judges a history without counts and empty lists, and if it passes, with them.
fn judge_answered(
    case: Case<'_>,
    by: &By,
    history: &History,
    judge: &impl Fn(&History) -> Result<Verdict, String>,
) -> Result<Verdict, String> {
    let is_declared = case.meanings.contains(&Meaning::Removed);
    let answered = Vec::from_iter(completed(history).filter(|op| !op.output.is_nil()));
    let is_empty = |op: &Op<'_>| {
        op.output.as_list().is_some_and(<[_]>::is_empty) || op.output.as_map().is_some_and(<[_]>::is_empty)
    };
    let (has_counts, are_empty) =
        (answered.iter().any(|op| op.output.as_int().is_some()), answered.iter().all(is_empty));
    if answered.is_empty() && is_declared {
        return Err(format!("--answers removed: no `{CLEAR}` has an answer"));
    }
    if answered.is_empty() || !has_counts && (!are_empty || is_declared || history.run.is_some()) {
        return judge(history);
    }
    let blind = |op: &Op<'_>| {
        let is_doubtful = op.f == CLEAR && (are_empty || op.output.as_int().is_some());
        is_doubtful.then(|| Rewritten {
            f: CLEAR,
            key: op.key.clone(),
            input: op.input.clone(),
            output: Value::Nil,
        })
    };
    let without = judge(&rewritten(history, blind))?;
    if without.valid == Valid::No || case.ignores(CLEAR) && !is_declared {
        return Ok(Verdict { certificate: without.certificate.clone().filter(|_| has_counts), ..without });
    }
    let with = match has_counts {
        false => judge(history)?,
        true if without.valid == Valid::Unknown => return Ok(without),
        true => {
            let initial = initial(case.args).map_err(|it| it.0)?;
            case.bounded(|budget| check_counts(history, &initial, budget))
        }
    };
    let is_exact = !has_counts || ["linearizable", "strict-serializable"].contains(&by.consistency());
    match with.valid {
        Valid::Yes if has_counts => Ok(without),
        Valid::No if !is_exact => Ok(Verdict::unknown(
            &without.check,
            "the numbers that deletes of ranges answer are not linearizable, and are not judged for weaker models; let them answer the removed \
             rows, or pass --ignore-answers delete-range",
        )),
        Valid::Unknown if has_counts => Ok(Verdict::unknown(
            &without.check,
            format!(
                "the history is valid without the numbers that deletes of ranges answer; let them answer the removed rows, or pass --ignore-answers delete-range. \
                 With the numbers, {}",
                with.reason.unwrap_or_default()
            ),
        )),
        Valid::No if !is_declared => Err(ask(CLEAR, &answered[0], &[Meaning::Removed])),
        _ => Ok(Verdict { certificate: with.certificate.clone().filter(|_| !has_counts), ..with }),
    }
}
