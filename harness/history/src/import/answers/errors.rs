//! `false` or null as the error of a function that says no in another way, as PHP's `PDO::exec` answers it beside its counts of rows.

use std::cell::OnceCell;

use rustc_hash::FxHashSet;

use super::deletes::count_in;
use super::ignored::is_ignored;
use super::{Functions, TAKE, counts, delete_steps, held, steps, took_effect, unclear};
use crate::import::ImportError;
use crate::names::{is_conditional_put, is_exists, is_update};
use crate::notation::{MISMATCH, NOT_FOUND, Notation, USUAL};
use crate::{History, Op, Outcome, Value};

/// The forms that the answers of one function have.
#[derive(Clone, Copy, Default)]
struct Forms {
    has_true: bool,
    has_false: bool,
    has_null: bool,
    has_zero: bool,
    has_empty: bool,
    /// A word for no, or a list without rows.
    has_no: bool,
    /// Other lists and structures.
    has_rows: bool,
    /// Other numbers, and texts.
    has_values: bool,
    /// Those of them that are not the count 1.
    has_others: bool,
    /// The function changes many rows, so any number is a count.
    is_of_ranges: bool,
    /// Some nulls stand for a flag or an error that has said "no row".
    has_told_misses: bool,
    /// Some answers were structures with a flag, and others a bare `false`.
    has_two_falses: bool,
    /// The user has said that the answers mean nothing, so none is needed to say no.
    is_ignored: bool,
}

impl Forms {
    /// `is_written` tells the values of rows, which may look like anything.
    fn of<'a>(
        answers: impl Iterator<Item = &'a Value>,
        notation: &Notation,
        is_written: &impl Fn(&Value) -> bool,
    ) -> Self {
        let mut forms = Forms::default();
        for answer in answers {
            let count = counts::count(answer).or_else(|| answer.as_map().and(count_in(answer).as_int()));
            let count = count.filter(|_| !is_written(answer)).map(Value::Int);
            let status =
                || notation.has_statuses().then(|| notation.status_of(&answer.as_map_key())).flatten();
            match count.as_ref().unwrap_or(answer) {
                Value::Bool(true) => forms.has_true = true,
                Value::Bool(false) => forms.has_false = true,
                Value::Nil => forms.has_null = true,
                Value::Int(0) => forms.has_zero = true,
                Value::Int(1) => forms.has_values = true,
                _ if answer.as_str() == Some("") && !is_written(answer) => forms.has_empty = true,
                _ if (says_no(answer) || matches!(status(), Some(NOT_FOUND | MISMATCH)))
                    && !is_written(answer) =>
                {
                    forms.has_no = true
                }
                Value::List(_) => forms.has_rows = true,
                Value::Map(_) if !is_written(answer) => forms.has_rows = true,
                _ => (forms.has_values, forms.has_others) = (true, true),
            }
        }
        forms
    }

    /// Whether a word or an empty list says no, and something else yes.
    fn are_spelled(self) -> bool {
        self.has_no && (self.has_values || self.has_rows)
    }

    fn has_yes(self) -> bool {
        self.has_true || self.has_values || self.has_rows
    }

    fn are_counts(self) -> bool {
        self.has_zero && !self.has_others && !self.has_true
    }

    /// Whether the function says yes and no without this answer.
    fn can_spare(self, answer: &Value) -> bool {
        // Among old values, 0 is one more.
        let zero_is_no = self.has_zero && (!self.has_others || self.is_of_ranges);
        if self.is_ignored {
            self.has_yes()
        } else if self.are_spelled() {
            answer.is_nil() || !self.has_true
        } else if answer.is_nil() {
            (self.has_true || self.has_values) && (self.has_false || zero_is_no)
        } else {
            !self.has_true && self.has_values && (zero_is_no || self.has_null)
        }
    }
}

/// Whether a `cas` answers `false` although others say no in a structure, which reading has made `false` too.
fn has_bare_falses(history: &History, known: &Functions) -> bool {
    let (flagged, calls) = (history.told.flagged_mismatches, known.ops(history, "cas"));
    flagged > 0 && calls.filter(|op| *op.output == Value::Bool(false)).count() > flagged
}

fn says_no(answer: &Value) -> bool {
    let is_unfound =
        |(name, part): &(Value, Value)| name.as_str() == Some("found") && *part == Value::Bool(false);
    answer.as_list() == Some(&[])
        || answer.as_map().is_some_and(|parts| parts.iter().any(is_unfound))
        || answer.as_str().is_some_and(|it| took_effect(answer) == Some(false) || USUAL.says_absent(it))
}

/// Whether some row may have had a value. The set of all is only made when one is asked for.
fn written_in<'a>(history: &'a History, notation: &'a Notation) -> impl Fn(&Value) -> bool {
    let all = OnceCell::new();
    let collect =
        || FxHashSet::from_iter(held(history, &Functions::of(history), notation).into_iter().map(|it| it.1));
    move |value| all.get_or_init(collect).contains(value)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A delete or an `exists`.
    OfRows,
    Cas,
    Update,
    /// A read or a dequeue.
    Read,
    /// A change that has its effect whatever it answers.
    Blind,
}

impl Kind {
    fn of(f: &str, usual: &str, notation: &Notation) -> Option<Self> {
        Some(match usual {
            "delete" | "delete-range" | TAKE => Kind::OfRows,
            _ if is_exists(f) => Kind::OfRows,
            _ if is_update(f) => Kind::Update,
            _ if usual == "cas" || is_conditional_put(f) => Kind::Cas,
            "read" | "dequeue" if notation.has_statuses() || names_absence(notation) => Kind::Read,
            "write" | "insert" | "add" => Kind::Blind,
            _ => return None,
        })
    }

    /// Whether an answer only may be an error, or else is one by its status. `None` if it is none.
    fn is_doubtful(self, forms: Forms, (word, answer): (&str, &Value), notation: &Notation) -> Option<bool> {
        let is_spare = match self {
            Kind::Read => answer.is_nil() && names_absence(notation) && !forms.has_told_misses,
            Kind::Blind => !answer.is_nil() && forms.are_counts(),
            _ => forms.can_spare(answer),
        };
        // Where it is the only way to say no, its status may be meant for another function.
        let is_contested = match self {
            Kind::OfRows => true,
            Kind::Cas => !answer.is_nil(),
            Kind::Read => notation.absent.as_ref().is_none_or(|it| it.is_nil() || it != answer),
            Kind::Update | Kind::Blind => false,
        };
        let is_odd = match self {
            _ if !answer.is_nil() => true,
            Kind::OfRows => !forms.has_others || forms.has_false || forms.has_no,
            Kind::Update | Kind::Cas => forms.has_no,
            kind => kind == Kind::Read,
        };
        match notation.status_of(word) {
            Some("fail" | "info") if is_spare => (self != Kind::Blind).then_some(false),
            Some("fail" | "info") => {
                (is_contested && forms.has_yes() && !notation.renames_outcomes()).then_some(true)
            }
            // Another reading covers the errors among ignored answers.
            status if status.is_some() || forms.is_ignored => None,
            _ => (is_spare && is_odd || forms.has_two_falses && !answer.is_nil()).then_some(true),
        }
    }
}

/// Whether the user has said that another answer than null stands for nothing. A number may only be the sum of a missing counter.
fn names_absence(notation: &Notation) -> bool {
    notation.absent.as_ref().is_some_and(|it| !it.is_nil() && it.as_int().is_none())
}

/// Gives these answers the status that the user has named for them, or notes that they may be errors.
pub(super) fn settle(history: &mut History, notation: &Notation) -> Result<(), ImportError> {
    let (known, is_written) = (Functions::of(history), written_in(history, notation));
    let (mut failed, mut unanswered, mut doubted) = (Vec::new(), Vec::new(), None);
    if let Some((word, all)) = in_steps(history, notation, &is_written)? {
        doubted = Some(("delete".to_owned(), word));
        unanswered.extend(all.into_iter().take_while(|_| notation.doubts_refusals));
    }
    for (id, f) in history.functions().iter().enumerate() {
        let Some(kind) = Kind::of(f, &known.0[id], notation) else { continue };
        if !known.has_own_answers(history, &[&known.0[id]]) {
            continue;
        }
        let calls = history.ops_of(|its| usize::from(its) == id);
        let calls =
            calls.filter(|op| op.outcome == Outcome::Ok && (op.output.is_nil() || op.output != op.input));
        let forms = Forms {
            is_of_ranges: known.0[id] == "delete-range",
            has_told_misses: history.told.read_finds_none,
            has_two_falses: kind == Kind::Cas && has_bare_falses(history, &known),
            is_ignored: is_ignored(f, notation) && kind == Kind::OfRows,
            ..Forms::of(calls.clone().map(|op| op.output), notation, &is_written)
        };
        let has_spare_empty = forms.has_empty && kind == Kind::OfRows && forms.can_spare(&Value::Nil);
        // Python writes this into tables.
        let spelled = Value::str("False");
        let has_spelled = forms.has_no
            && !forms.is_ignored
            && forms.are_counts()
            && notation.status_of("False").is_none()
            && calls.clone().any(|op| *op.output == spelled);
        if has_spelled {
            doubted.get_or_insert_with(|| (f.to_string(), "False"));
            let all = calls.clone().filter(|op| notation.doubts_refusals && *op.output == spelled);
            unanswered.extend(all.map(|op| op.index as usize));
        }
        for (word, answer, is_there) in [
            ("false", Value::Bool(false), forms.has_false),
            ("null", Value::Nil, forms.has_null),
            ("", Value::str(""), has_spare_empty),
        ] {
            let like = if word.is_empty() { &Value::Nil } else { &answer };
            let Some(is_doubtful) = kind.is_doubtful(forms, (word, like), notation).filter(|_| is_there)
            else {
                continue;
            };
            // Reading has made `false` of the errors that say "no row".
            let is_bare = |op: &Op<'_>| {
                history
                    .meta(op.index as usize)
                    .is_none_or(|it| it.error.as_deref().is_none_or(|it| !notation.says_absent(it)))
            };
            let all =
                calls.clone().filter(|op| *op.output == answer && is_bare(op)).map(|op| op.index as usize);
            if is_doubtful {
                doubted.get_or_insert_with(|| (f.to_string(), if word.is_empty() { "''" } else { word }));
                unanswered.extend(all.take_while(|_| notation.doubts_refusals));
            } else if notation.status_of(word) == Some("fail") {
                failed.extend(all.map(|index| (index, word)));
            } else {
                unanswered.extend(all);
            }
        }
    }
    drop(is_written);
    history.clues.doubtful_refusal = doubted;
    for (index, word) in failed {
        history.set_error(index, word);
        history.set_failed(index);
    }
    history.set_unanswered(&unanswered);
    Ok(())
}

/// An error of one step leaves open what became of the others, so no status can settle it. Returns the answer that only may be an error,
/// and its transactions.
fn in_steps(
    history: &History,
    notation: &Notation,
    is_written: &impl Fn(&Value) -> bool,
) -> Result<Option<(&'static str, Vec<usize>)>, ImportError> {
    let Some(txn) = history.function("txn") else { return Ok(None) };
    let all = || history.ops_of(|f| f == txn).filter(|op| op.outcome == Outcome::Ok);
    let reads_null = |op: &Op<'_>| steps(op.output).any(|it| matches!(it, ("r" | "read", [_, Value::Nil])));
    let is_error = names_absence(notation) && matches!(notation.status_of("null"), Some("fail" | "info"));
    if let Some(op) = all().take_while(|_| is_error).find(reads_null) {
        let why = "a read answers null, which is an error. Record the transaction as `fail` or `info`, or leave the step out";
        return Err(unclear(&op, why));
    }
    let forms = Forms::of(all().flat_map(|op| delete_steps(op.output).map(|it| it.1)), notation, is_written);
    let forms = Forms { is_ignored: is_ignored("delete", notation), ..forms };
    let (mut doubted, are_counts) = (None, forms.are_counts());
    let zero = forms.is_ignored.then_some(("0", Value::Int(0)));
    for (word, answer) in [("false", Value::Bool(false)), ("null", Value::Nil)].into_iter().chain(zero) {
        if forms.is_ignored && notation.status_of(word).is_none() {
            continue;
        }
        let may_be_error = match notation.status_of(word) {
            Some("fail" | "info") => are_counts || forms.can_spare(&answer),
            status => status.is_none() && are_counts,
        };
        let answering = || all().filter(|op| delete_steps(op.output).any(|it| *it.1 == answer));
        if let Some(op) = may_be_error.then(|| answering().next()).flatten() {
            let why = format!(
                "other deletes say yes and no in other ways, so {word} may be an error. If so, record the transaction as `fail` or `info`; \
                 if not, pass --status {word}=ok or =not-found"
            );
            return Err(unclear(&op, &why));
        }
        let is_odd = forms.are_spelled() || answer.is_nil() && forms.has_true && forms.has_false;
        // Where it is the only way to say no, its status may be meant for another function.
        let is_doubtful = match notation.status_of(word) {
            Some("fail" | "info") => forms.has_yes() && !notation.renames_outcomes(),
            status => status.is_none() && is_odd,
        };
        if is_doubtful && answering().next().is_some() {
            doubted.get_or_insert_with(|| (word, Vec::from_iter(answering().map(|op| op.index as usize))));
        }
    }
    Ok(doubted)
}
