//! `false` or null as the error of a delete, an `exists` or a conditional write, as PHP's `PDO::exec` answers it beside its counts of rows.

use super::{Functions, TAKE, steps, unclear};
use crate::import::ImportError;
use crate::names::{is_conditional_put, is_exists, is_update};
use crate::notation::Notation;
use crate::{History, Op, Outcome, Value};

/// The forms that the answers of one function have.
#[derive(Clone, Copy, Default)]
struct Forms {
    has_true: bool,
    has_false: bool,
    has_null: bool,
    has_zero: bool,
    /// Other numbers, and texts.
    has_values: bool,
    /// Those of them that are not the count 1.
    has_others: bool,
}

impl Forms {
    fn of<'a>(answers: impl Iterator<Item = &'a Value>) -> Self {
        let mut forms = Forms::default();
        for answer in answers {
            match answer {
                Value::Bool(true) => forms.has_true = true,
                Value::Bool(false) => forms.has_false = true,
                Value::Nil => forms.has_null = true,
                Value::Int(0) => forms.has_zero = true,
                Value::List(_) | Value::Map(_) => {}
                Value::Int(1) => forms.has_values = true,
                _ => (forms.has_values, forms.has_others) = (true, true),
            }
        }
        forms
    }

    /// Whether the function says yes and no without this answer.
    fn can_spare(self, answer: &Value) -> bool {
        if answer.is_nil() {
            (self.has_true || self.has_values) && (self.has_false || self.has_zero)
        } else {
            !self.has_true && self.has_values && (self.has_zero || self.has_null)
        }
    }
}

/// Gives these answers the status that the user has named for them, or notes that they may be errors.
pub(super) fn settle(history: &mut History, notation: &Notation) -> Result<(), ImportError> {
    refuse_in_steps(history, notation)?;
    let known = Functions::of(history);
    let (mut failed, mut unanswered, mut doubted) = (Vec::new(), Vec::new(), None);
    for (id, f) in history.functions().iter().enumerate() {
        let tells_of_rows = matches!(&*known.0[id], "delete" | "delete-range" | TAKE) || is_exists(f);
        let is_plain_cas = known.0[id] == "cas" || is_conditional_put(f);
        if !(tells_of_rows || is_plain_cas || is_update(f))
            || !known.has_own_answers(history, &[&known.0[id]])
        {
            continue;
        }
        let calls = history.ops_of(|its| usize::from(its) == id);
        let calls =
            calls.filter(|op| op.outcome == Outcome::Ok && (op.output.is_nil() || op.output != op.input));
        let forms = Forms::of(calls.clone().map(|op| op.output));
        for (word, answer, is_there) in
            [("false", Value::Bool(false), forms.has_false), ("null", Value::Nil, forms.has_null)]
        {
            let is_spare = forms.can_spare(&answer);
            let status = notation.status_of(word);
            // Where it is the only way to say no, its status may be meant for another function.
            let is_contested = (tells_of_rows || is_plain_cas && !answer.is_nil())
                && (forms.has_true || forms.has_values)
                && !notation.renames_outcomes();
            let is_doubtful = match status {
                _ if !is_there => continue,
                Some("fail" | "info") if is_spare => false,
                Some("fail" | "info") if is_contested => true,
                None if is_spare
                    && (!answer.is_nil() || tells_of_rows && (!forms.has_others || forms.has_false)) =>
                {
                    true
                }
                _ => continue,
            };
            let all = calls.clone().filter(|op| *op.output == answer).map(|op| op.index as usize);
            if is_doubtful {
                doubted.get_or_insert_with(|| (f.to_string(), word));
                unanswered.extend(all.take_while(|_| notation.doubts_refusals));
            } else if status == Some("fail") {
                failed.extend(all.map(|index| (index, word)));
            } else {
                unanswered.extend(all);
            }
        }
    }
    history.clues.doubtful_refusal = doubted;
    for (index, word) in failed {
        history.set_error(index, word);
        history.set_failed(index);
    }
    history.set_unanswered(&unanswered);
    Ok(())
}

/// An error of one step leaves open what became of the others, so no status can settle it.
fn refuse_in_steps(history: &History, notation: &Notation) -> Result<(), ImportError> {
    fn answers<'a>(op: &Op<'a>) -> impl Iterator<Item = &'a Value> + use<'a> {
        steps(op.output).filter(|(name, _)| *name == "delete").filter_map(|(_, rest)| rest.get(1))
    }
    let Some(txn) = history.function("txn") else { return Ok(()) };
    let all = || history.ops_of(|f| f == txn).filter(|op| op.outcome == Outcome::Ok);
    let forms = Forms::of(all().flat_map(|op| answers(&op)));
    let are_counts = forms.has_zero && !forms.has_others && !forms.has_true;
    for (word, answer) in [("false", Value::Bool(false)), ("null", Value::Nil)] {
        let may_be_error = match notation.status_of(word) {
            Some("fail" | "info") => are_counts || forms.can_spare(&answer),
            status => status.is_none() && are_counts,
        };
        if let Some(op) = all().take_while(|_| may_be_error).find(|op| answers(op).any(|it| *it == answer)) {
            let why = format!(
                "other deletes say yes and no in other ways, so {word} may be an error. If so, record the transaction as `fail` or `info`; \
                 if not, pass --status {word}=ok or =not-found"
            );
            return Err(unclear(&op, &why));
        }
    }
    Ok(())
}
