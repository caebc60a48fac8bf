//! Other readings of a whole file: with a skipped field, in the order of its times, or with errors as answers. A verdict stands only if they
//! have it too. Unlike [`super::doubts`], they go through the choice of a model and the answers of changes again.

mod fields;
mod outcomes;
mod skipped;
mod ties;
mod times;
mod versions;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use squall_checkers::internal::only_for_verdict;
use squall_checkers::{Valid, Verdict};
use squall_history::import::{Format, Held};
use squall_history::internal::{Notation, clues, with_ordered_ties};
use squall_history::{History, plain_name, usual_name};

use super::checker::By;
use super::choice::Case;
use super::command::initial;
use super::doubts::{HABIT_MIN, agree};
use super::functions::REGISTER;
use crate::args::Renames;
use ties::Ties;

/// Reads the file with these flags, and with at least this error of its clocks.
type Read<'a> = &'a dyn Fn(&Renames, u64) -> Option<History>;

/// Makes the histories of another reading. There are none if the file cannot mean that.
type Make<'a> = Box<dyn Fn(Read<'_>) -> Vec<History> + 'a>;

struct Other<'a> {
    /// The verdicts that it puts in doubt.
    doubts: &'static [Valid],
    /// The notation that makes this reading, if that is all there is to it. Then other readings can build on it.
    notation: Option<Notation>,
    histories: Make<'a>,
    /// What is unclear, and how to say what it means.
    advice: String,
}

impl Other<'_> {
    fn question(&self) -> String {
        format!("the verdict depends on how the file is read: {}", self.advice)
    }
}

fn at_most_one<'a>(make: impl Fn(Read<'_>) -> Option<History> + 'a) -> Make<'a> {
    Box::new(move |read| Vec::from_iter(make(read)))
}

const VIOLATION: &[Valid] = &[Valid::No];
const SUCCESS: &[Valid] = &[Valid::Yes];
const EITHER: &[Valid] = &[Valid::Yes, Valid::No];

/// The other readings of a file. They are found before its history is judged, and made only if its verdict needs them.
pub(super) struct Rereading<'a> {
    case: Case<'a>,
    renames: &'a Renames,
    others: Vec<Other<'a>>,
    /// The skipped fields that may be conditions of changes.
    versions: Vec<String>,
    has_ties: bool,
    is_in_columns: bool,
    /// Why the times cannot show a violation.
    blurred: Option<String>,
    /// Whether the lines say nothing of the order between processes.
    is_unordered: bool,
    may_be_merged: bool,
    times_decrease: bool,
}

impl<'a> Rereading<'a> {
    pub fn of(held: &Held, case: Case<'a>, renames: &'a Renames) -> Self {
        let none = Rereading {
            case,
            renames,
            others: Vec::new(),
            versions: Vec::new(),
            has_ties: false,
            is_in_columns: false,
            blurred: None,
            is_unordered: false,
            may_be_merged: false,
            times_decrease: false,
        };
        match held {
            Held::General(history) if history.run.is_none() => {
                let mut others = of_the_file(history, case.format, renames);
                others.extend(outcomes::others(history, case, renames));
                let blurred = times::blurred(history, case.args.clock_error);
                Rereading {
                    others,
                    versions: versions::fields(history, renames),
                    has_ties: clues(history).has_ties
                        || !case.args.clock_error.is_zero() && !clues(history).has_assigned_processes,
                    blurred,
                    is_unordered: times::is_concatenated(history, renames),
                    may_be_merged: ties::may_be_merged(history, renames),
                    times_decrease: times::decrease(history, renames) && history.len() >= HABIT_MIN,
                    ..none
                }
            }
            _ => Rereading { is_in_columns: case.format == Format::Edn, ..none },
        }
    }

    /// The advice of a reading in which a refused history is valid. The refusal may only name a consequence.
    pub fn remedy(&self, chosen: Option<&By>, read: Read<'_>) -> Option<String> {
        let is_valid = |history| {
            self.case
                .judge(chosen, Held::General(history), &mut Vec::new())
                .is_ok_and(|it| it.1.valid == Valid::Yes)
        };
        let mut others =
            self.others.iter().filter(|it| it.doubts.contains(&Valid::No) && !self.case.is_literal);
        let other = others.find(|it| (it.histories)(read).into_iter().any(is_valid));
        let was_merged = || {
            self.may_be_merged
                && read(self.renames, 0).is_some_and(|it| is_valid(with_ordered_ties(&it, |_| false, 0)))
        };
        other
            .map(Other::question)
            .or_else(|| self.is_unordered.then(|| times::CONCATENATED.to_owned()))
            .or_else(|| was_merged().then(|| ties::MERGED.to_owned()))
    }

    /// The verdict that stands. `chosen` is what the flags select, and `by` has judged. An error says what the verdict depends on.
    pub fn settle(
        self,
        (chosen, by): (Option<&By>, &By),
        verdict: Verdict,
        read: Read<'_>,
    ) -> Result<Verdict, String> {
        let (case, valid) =
            (Case { budget: &only_for_verdict(self.case.budget), ..self.case }, verdict.valid);
        if valid == Valid::Unknown {
            return Ok(verdict);
        }
        let judge = |by: Option<&By>, history| case.judge(by, Held::General(history), &mut Vec::new());
        // Columns have no doubts of their own. A value that nobody wrote may stand for a missing one, and times may be equal.
        let is_doubtful =
            |kind: &str| ["thin-air-read", "ThinAirRead"].contains(&kind) || kind.ends_with("-realtime");
        if self.is_in_columns
            && verdict.anomalies.iter().any(|it| is_doubtful(&it.kind))
            && let Some(history) = read(self.renames, 0)
        {
            let held = Held::General(history);
            let general = Rereading::of(&held, case, self.renames);
            judge(chosen, held.general())?;
            return general.settle((chosen, by), verdict, read);
        }
        let uses_time =
            !matches!(by, By::Any(..) | By::Transactions(..)) || times::is_of_real_time(by.consistency());
        let ties = || Ties { history: &read(self.renames, 0)?, case, by }.hidden_violation();
        let is_timed = uses_time || self.blurred.is_some() && by.consistency().contains("session");
        let doubt = (valid == Valid::Yes && is_timed)
            .then(|| self.blurred.clone().or_else(|| self.has_ties.then(ties)?))
            .flatten();
        // A register cannot judge what a delete has found.
        let rows = (matches!(by, By::Linear(_)) && by.functions() == REGISTER)
            .then(|| By::find(Some("ordered-map"), None, initial(case.args).ok()?).ok())
            .flatten();
        let others = self
            .others
            .iter()
            .filter(|it| it.doubts.contains(&valid) && !(case.is_literal && it.doubts == VIOLATION));
        // A recorder may have several habits, and a violation may only vanish with all of them.
        let mut habits = Vec::new();
        let mut tries = VecDeque::from_iter(others.clone().map(|other| (other, None::<Notation>)));
        let mut are_combined = valid == Valid::Yes;
        while let Some((other, base)) = tries.pop_front() {
            let differs = |history: History| {
                if case.budget.is_stopped() {
                    return true;
                }
                let judged = match judge(if valid == Valid::Yes { chosen } else { Some(by) }, history.clone())
                {
                    Err(_) | Ok((_, Verdict { valid: Valid::Unknown, .. })) if rows.is_some() => {
                        judge(rows.as_ref(), history.clone())
                    }
                    judged => judged,
                };
                let is_hidden = |by: &By| {
                    valid == Valid::Yes
                        && uses_time
                        && self.has_ties
                        && doubt.is_none()
                        && Ties { history: &history, case, by }.hidden_violation().is_some()
                };
                !judged.is_ok_and(|(by, other)| agree(&other, &verdict) && !is_hidden(&by))
            };
            let histories = (other.histories)(&|renames, error| match &base {
                Some(base) => read(&renames.with_notation(renames.notation.merged(base)), error),
                None => read(renames, error),
            });
            habits.extend(other.notation.as_ref().filter(|_| !histories.is_empty()));
            let differs = histories.into_iter().any(differs);
            if case.budget.is_stopped() {
                let why = format!(
                    "the time limit was reached before another reading was ruled out: {}",
                    other.advice
                );
                return Ok(Verdict::unknown(&verdict.check, why));
            }
            if differs {
                return Err(other.question());
            }
            if tries.is_empty() && !std::mem::replace(&mut are_combined, true) {
                tries.extend(combinations(&habits, &Vec::from_iter(others.clone())));
            }
        }
        if self.times_decrease && !case.budget.is_stopped() && read(self.renames, 1).is_none() {
            return Err(times::OVERLAPPING.to_owned());
        }
        if uses_time && self.is_unordered {
            return Err(times::CONCATENATED.to_owned());
        }
        if valid == Valid::No
            && uses_time
            && self.may_be_merged
            && read(self.renames, 0).is_some_and(|it| Ties { history: &it, case, by }.need_order_of_lines())
        {
            let why = "the time limit was reached before other orders of equal times were ruled out; --ignore-field time reports the violation";
            return if case.budget.is_stopped() {
                Ok(Verdict::unknown(&verdict.check, why))
            } else {
                Err(ties::MERGED.to_owned())
            };
        }
        if valid == Valid::Yes && by.model() != "versioned-register" {
            self.versions
                .iter()
                .find_map(|name| versions::as_condition(name, self.renames, read))
                .map_or(Ok(()), Err)?;
        }
        Ok(match doubt {
            Some(why) => Verdict::unknown(&verdict.check, why),
            None => verdict,
        })
    }
}

/// Each reading on top of each habit but its own, and on top of all of them.
fn combinations<'o, 'a>(
    habits: &[&Notation],
    others: &[&'o Other<'a>],
) -> Vec<(&'o Other<'a>, Option<Notation>)> {
    let mut all = Vec::new();
    for &other in others {
        let is_own = |habit: &Notation| other.notation.as_ref().is_some_and(|own| std::ptr::eq(own, habit));
        let bases = Vec::from_iter(habits.iter().filter(|it| !is_own(it)).map(|it| (*it).clone()));
        let merged = bases.iter().cloned().reduce(|one, two| one.merged(&two)).filter(|_| bases.len() > 1);
        all.extend(bases.into_iter().chain(merged).map(|base| (other, Some(base))));
    }
    all
}

/// The readings that need more than the history has kept.
fn of_the_file<'a>(history: &History, format: Format, renames: &'a Renames) -> Vec<Other<'a>> {
    fields::others(history, format, renames)
        .into_iter()
        .chain(skipped::others(history, renames))
        .chain(versions::others(history, renames))
        .chain(times::others(history, renames))
        .collect()
}

/// Says what an export would leave out although a verdict may depend on it.
pub(crate) fn lost_in_export(
    history: &History,
    format: Format,
    renames: &Renames,
    read: Read<'_>,
) -> Option<String> {
    // An export has only the new name of a function.
    let renamed = renames
        .pairs()
        .iter()
        .filter(|it| !it.1.contains("-if-"))
        .filter_map(|it| outcomes::conditional(history, &it.1, renames));
    let other = of_the_file(history, format, renames)
        .into_iter()
        .chain(renamed)
        .find(|it| !(it.histories)(read).is_empty());
    let is_enqueue = |f: &Arc<str>| usual_name(&plain_name(f)) == Some("enqueue");
    let advice = other
        .map(|it| it.advice)
        .or_else(|| {
            versions::fields(history, renames)
                .iter()
                .find_map(|name| versions::as_condition(name, renames, read))
        })
        .or_else(|| times::blurred(history, Duration::ZERO))
        .or_else(|| times::is_concatenated(history, renames).then(|| times::CONCATENATED.to_owned()))
        .or_else(|| super::numbers::unordered(history, history.functions().iter().any(is_enqueue)))
        .or_else(|| super::doubts::bare_rejection(history))?;
    Some(format!(
        "an export could have another verdict than this file: {advice}. --literal exports it as it is read"
    ))
}

/// The same for a table, which has no order of events but that of their times.
pub(crate) fn lost_in_table(history: &History, renames: &Renames) -> Option<String> {
    let why = "a table cannot leave open whether events with equal times happened in the order of their lines. If they did, pass \
               --ignore-field time; if not, --literal";
    ties::may_be_merged(history, renames).then(|| why.to_owned())
}
