//! Answers that can be read in two ways. A verdict stands only if the other reading has it too.

mod arguments;
mod collations;
mod conventions;
mod deletes;
mod errors;
#[cfg(test)]
mod form_tests;
mod leftovers;
mod missing;
mod ranges;
mod reads;
#[cfg(test)]
mod recorder_tests;
#[cfg(test)]
mod reply_tests;

mod refusals;
mod revisions;
mod selection;
mod strange;
#[cfg(test)]
mod tests;

use std::time::Duration;

use squall_checkers::internal::only_for_verdict;
use squall_checkers::{Budget, Valid, Verdict};
use squall_history::import::Format;
use squall_history::internal::{MISSED, Rewritten, answered, failed, has_errors, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::answers::{Meaning, Origins, write_flag};
use super::checker::By;
use super::choice::Case;
use super::command::initial;
use crate::timer::Timer;
pub(super) use conventions::{has_scans, may_be_queue, steps};
pub(super) use deletes::{has_silent_steps, is_update};
pub(super) use errors::{bare_rejection, is_loss, without_request};
pub(super) use ranges::with_upper_bounds;
pub(super) use reads::{error, foreign_values, is_default};
pub(super) use strange::is_error;

/// From so many operations on, an oddity is more likely a habit of the recorder than an accident.
pub(super) const SYSTEMATIC: usize = 3;
/// A history of so many operations comes from a recorder, and a shorter one may be an example that was written by hand.
pub(super) const HABIT_MIN: usize = 30;

/// Whether a history follows Jepsen's conventions: it has Jepsen's format, and a nemesis or the length of an example for its checkers.
pub(super) fn is_of_jepsen(history: &History) -> bool {
    history.nil_reads_may_be_unknown && (!history.notes.is_empty() || history.len() <= HABIT_MIN)
}

/// The history in the other reading, and what to say if that has another verdict.
struct Doubt {
    other: History,
    advice: String,
}

/// A history in which nothing has happened. It stands for a reading that squall cannot construct, so that its doubt is always raised.
pub(super) fn without_effects(history: &History) -> History {
    failed(history, &Vec::from_iter(0..history.len()))
}

/// Whether two readings have one verdict, and for `strongest` the same models.
pub(super) fn agree(one: &Verdict, other: &Verdict) -> bool {
    one.valid == other.valid && one.details.get("strongest") == other.details.get("strongest")
}

type Finder<'a> = &'a dyn Fn(&History) -> Option<Doubt>;

/// How long doubts may take if the check has used up the time limit.
const GRACE: Duration = Duration::from_millis(300);

/// Whether all doubts were tried in time. An error says which answer the verdict depends on, and how to say what it means.
pub(super) fn settle(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    verdict: &Verdict,
) -> Result<bool, String> {
    let mut grace = Budget::default();
    (grace.threads, grace.memory_bytes) = (case.budget.threads, case.budget.memory_bytes);
    let is_late = case.budget.is_stopped();
    let _timer = Timer::start(&grace, is_late.then_some(GRACE));
    let case = Case { budget: &only_for_verdict(if is_late { &grace } else { case.budget }), ..case };
    let valid = verdict.valid;
    let is_counter = matches!(by.model(), "counter" | "pn-counter" | "g-counter");
    let (is_versioned, initial) =
        (by.model() == "versioned-register", initial(case.args).unwrap_or_default());
    let is_of_objects = !matches!(by, By::Workload(..)) || ["queue", "total-queue"].contains(&by.model());
    let is_of_values =
        is_of_objects || matches!(by.model(), "set-full" | "set" | "g-set") && !is_of_jepsen(history);
    // In Jepsen's histories, a failure is never an answer.
    let has_failures = is_of_objects && !is_of_jepsen(history) && has_errors(history);

    let may_have_leftovers = case.args.initial.is_none()
        && !is_of_jepsen(history)
        && (is_of_objects || is_counter || !history.nil_reads_may_be_unknown);
    let has_amounts = (is_counter || by.model() == "semaphore") && history.len() >= HABIT_MIN;
    let is_valid = |other: &History| {
        !case.budget.is_stopped() && case.run(by, other).is_ok_and(|it| it.valid == Valid::Yes)
    };
    let of_violation: [(bool, Finder<'_>); _] = [
        (true, &|history| blank_answers(history, origins, case.meanings)),
        (true, &|history| refusals::by_form(history, origins, case.meanings, is_valid)),
        (true, &|history| strange_answers(history, origins, is_counter, case.meanings)),
        (
            !is_of_jepsen(history) && (is_of_objects || !history.nil_reads_may_be_unknown),
            &conventions::batches,
        ),
        (!is_of_jepsen(history) && has_errors(history), &errors::failed_timeouts),
        (true, &arguments::values_of_two_types),
        (true, &reads::expected_versions),
        (true, &reads::expected_defaults),
        (true, &|history| deletes::unasked(history, origins, is_valid)),
        (true, &|history| refusals::inverted(history, is_valid)),
        (true, &|history| arguments::assigned_processes(history, by)),
        (true, &|history| deletes::never_finding(history, origins)),
        (true, &refusals::silent_conditions),
        (!is_of_jepsen(history), &refusals::unchanged_rows),
        (true, &arguments::answers_of_reads),
        (is_counter, &|history| arguments::sums_as_amounts(history, is_valid)),
        (true, &|history| arguments::names_of_objects(history, is_valid)),
        (has_amounts, &|history| arguments::unused_amounts(history).filter(|it| is_valid(&it.other))),
        (true, &arguments::keys_of_two_types),
        (by.model() == "priority-queue", &|history| arguments::other_priorities(history, is_valid)),
        (true, &wrapped_steps),
        (true, &silent_transactions),
        (true, &conventions::ignored_inserts),
        (by.model() == "priority-queue", &conventions::numeric_priorities),
        (case.args.initial.is_none(), &reads::flags_as_values),
        (!is_of_jepsen(history), &reads::structures_as_texts),
        (is_of_values, &|history| reads::foreign_answers(history, &initial)),
        (is_of_values && !is_counter, &|history| reads::defaults(history, origins, &initial)),
        (is_of_values, &reads::null_elements),
        (true, &ranges::keys_as_prefixes),
        (true, &ranges::bounds_as_limits),
        (true, &ranges::keys_as_ranges),
        (has_errors(history), &reads::first_changes),
        (true, &reads::stored_nulls),
        (!is_of_jepsen(history), &reads::nulls_in_steps),
        (case.format == Format::Csv, &ranges::keys_as_texts),
        (by.model() == "mutex", &arguments_as_flags),
        (is_versioned, &revisions::unversioned_misses),
        (is_versioned, &|history| revisions::idle_deletes(history, origins)),
        (is_versioned, &revisions::of_the_store),
        (true, &conventions::other_order),
        (true, &|history| conventions::inclusive_bounds(history).filter(|it| is_valid(&it.other))),
        (true, &|history| conventions::other_bounds(history, is_valid)),
        (true, &conventions::patterns),
        (true, &|history| collations::fitting(history, is_valid)),
        (by.model() == "priority-queue", &|history| collations::of_elements(history, true, is_valid)),
        (
            by.model() == "priority-queue" && history.len() >= HABIT_MIN && !is_of_jepsen(history),
            &|history| {
                let pool = By::find(Some("unordered-queue"), None, Value::Nil).ok()?;
                let is_pool = || case.run(&pool, history).is_ok_and(|it| it.valid == Valid::Yes);
                selection::of_priorities(history, verdict, is_pool)
            },
        ),
        (by.model().starts_with("set"), &|history| collations::of_elements(history, false, is_valid)),
        (true, &|history| {
            collations::fitting(&with_upper_bounds(history).filter(|it| !is_valid(it))?, is_valid)
        }),
        (!is_of_jepsen(history) && history.len() >= HABIT_MIN, &selection::by_other_rules),
        (true, &conventions::other_keys),
        (true, &conventions::unrelated_bounds),
        (!is_of_jepsen(history) && history.len() >= HABIT_MIN, &|history| {
            missing::missing_rows(history, by, verdict)
        }),
        (may_have_leftovers && !is_counter, &leftovers::elements),
        (may_have_leftovers && !is_counter && is_of_objects, &leftovers::rows),
        (may_have_leftovers && is_counter, &leftovers::sums),
        (may_have_leftovers && is_counter, &leftovers::debts),
        (may_have_leftovers && by.model() == "kv-append", &leftovers::texts),
        (may_have_leftovers, &leftovers::counted_rows),
        (!is_of_jepsen(history), &refusals::expected_nulls),
        (!is_of_jepsen(history), &selection::unshown_order),
    ];
    let of_success: [(bool, Finder<'_>); _] = [
        (has_failures, &|history| errors::failed_misses(history, origins, by.model())),
        (has_failures, &errors::failed_mismatches),
        (!initial.is_nil() && !case.ignores("read"), &|history| reads::nil_as_missing(history, origins)),
        (!is_of_jepsen(history), &errors::rejecting_answers),
        (has_amounts, &|history| {
            arguments::takes_nothing(history).then(|| arguments::unused_amounts(history))?
        }),
        (has_failures, &errors::declined_updates),
        (!case.ignores("generate"), &arguments::wrapped_ids),
        (!is_of_jepsen(history) && has_errors(history), &errors::rejected_changes),
        (has_errors(history), &|history| errors::missed_updates(history, origins, |f| case.ignores(f))),
        (!case.ignores("delete"), &|history| deletes::silent(history, origins)),
        (!case.ignores("insert"), &errors::conditional_inserts),
        (!case.ignores("cas") && has_errors(history), &reads::unmatched),
        (!case.ignores("add"), &|history| declined_amounts(history, is_counter)),
        (!case.ignores("read"), &|history| vanished_object(history, is_counter)),
    ];
    let finders = match valid {
        _ if history.run.is_some() => &[][..],
        Valid::No if !case.is_literal => &of_violation,
        Valid::Yes => &of_success,
        _ => &[],
    };
    let differs = |doubt: &Doubt| case.run(by, &doubt.other).is_ok_and(|other| !agree(&other, verdict));
    // A file may have several unclear answers, so each doubt is tried alone and on top of the earlier ones. Some are only raised if they
    // explain all that is left, so a violation gets a second round, on top of all.
    let mut so_far: Option<History> = None;
    let all = || finders.iter().filter(|(applies, _)| *applies).map(|it| it.1);
    let again = all().filter(|_| valid == Valid::No).map(|find| (find, false));
    for (find, is_first) in all().map(|find| (find, true)).chain(again) {
        let (alone, together) = (is_first.then(|| find(history)).flatten(), so_far.as_ref().and_then(find));
        let doubt = alone.iter().chain(&together).find(|doubt| differs(doubt));
        if doubt.is_none() && case.budget.is_stopped() {
            return Ok(false);
        }
        if let Some(doubt) = doubt {
            return Err(doubt.advice.clone());
        }
        so_far = together.filter(|_| is_first).map(|it| it.other).or(so_far).or(alone.map(|it| it.other));
    }
    Ok(true)
}

/// Refuses a history that is invalid by the answers of its changes, if these fit a store that was not empty.
pub(super) fn settle_leftovers(case: Case<'_>, by: &By, history: &History) -> Result<(), String> {
    let finders: &[fn(&History) -> Option<Doubt>] =
        if by.model() == "counter" { &[leftovers::sums, leftovers::debts] } else { &[leftovers::rows] };
    let mut doubts = finders
        .iter()
        .filter(|_| case.args.initial.is_none() && !case.is_literal)
        .filter_map(|find| find(history));
    doubts
        .find(|it| case.run(by, &it.other).is_ok_and(|it| it.valid == Valid::Yes))
        .map_or(Ok(()), |it| Err(it.advice))
}

/// Refuses a history that is invalid by the answers of its changes, if some may be errors or if they fit a store with a collation. Like
/// [`settle`], it says whether all doubts were tried in time.
pub(super) fn settle_answers(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    is_valid: impl Fn(&History) -> bool + Copy,
) -> Result<bool, String> {
    let of_swaps = || {
        let swaps = strange::changes(history, origins, false).into_iter().filter(|op| origins.is_swap(op));
        without_effect(history, &Vec::from_iter(swaps)).filter(|it| is_valid(&it.other))
    };
    let of_elements =
        || by.model().starts_with("set").then(|| collations::of_elements(history, false, is_valid))?;
    if case.is_literal || history.run.is_some() {
        return Ok(true);
    }
    of_swaps()
        .or_else(|| collations::fitting(history, is_valid))
        .or_else(of_elements)
        .map_or(Ok(!case.budget.is_stopped()), |it| Err(it.advice))
}

/// What becomes of a verdict whose doubts were not all tried in time.
pub(super) fn unsettled(verdict: &Verdict) -> Verdict {
    let found =
        if verdict.valid == Valid::No { "; --literal reports the violation that was found" } else { "" };
    let why =
        format!("the time limit was reached before other readings of the history were ruled out{found}");
    Verdict::unknown(&verdict.check, why)
}

/// Changes that answer `false`, an error or something else than the rest may have had no effect.
fn strange_answers(
    history: &History,
    origins: &Origins,
    is_counter: bool,
    meanings: &[Meaning],
) -> Option<Doubt> {
    let mut strange = strange::changes(history, origins, is_counter);
    strange.retain(|op| {
        !meanings.iter().any(|meaning| match (meaning, op.f) {
            (Meaning::New | Meaning::Replaced, "write") => write_flag(op.output).is_some(),
            (Meaning::Length, "enqueue" | "push") => matches!(op.output, Value::Int(1..)),
            _ => false,
        })
    });
    without_effect(history, &strange)
}

/// SQL's `RETURNING` answers no row for a change without effect.
fn blank_answers(history: &History, origins: &Origins, meanings: &[Meaning]) -> Option<Doubt> {
    meanings.is_empty().then(|| without_effect(history, &strange::blank_changes(history, origins)))?
}

/// An answer as `--status` names it within single quotes.
fn word(answer: &Value) -> String {
    answer.as_str().map_or_else(|| answer.to_string(), str::to_owned).replace('\'', r"'\''")
}

/// What to pass before `=fail` is considered. A failure says nothing of the state, but the refusals of these functions may.
fn telling_status(f: &str) -> &'static str {
    match usual_name(&plain_name(f)) {
        Some("cas") => {
            ". But if it says that the condition was false, pass =mismatch, so that this is judged"
        }
        Some("dequeue" | "delete" | "delete-range") => {
            ". But if it says that there was nothing, pass =not-found, so that this is judged"
        }
        _ => "",
    }
}

fn without_effect(history: &History, strange: &[Op<'_>]) -> Option<Doubt> {
    let first = strange.first()?;
    let word = word(first.output);
    let of_cache = if first.f == "insert" {
        ". If `insert` only fills a missing row, pass --function insert=put-if-absent and =mismatch"
    } else if first.f == "add" {
        ". If `add` only fills a missing row, pass --function add=put-if-absent"
    } else if first.f == "write" && first.input.is_nil() {
        ". If a delete has found no row, pass =not-found instead"
    } else if first.f == "write" && *first.output == Value::Int(0) {
        ". If it means that the row was missing, pass --function NAME=put-if-present or record a read of null instead: a failure says nothing of the row"
    } else {
        telling_status(first.f)
    };
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(strange.iter().map(|op| op.index as usize))),
        advice: format!(
            "the history is invalid only if changes took effect that answer as operation #{} does: {}. Pass --status '{word}=fail' if they had \
             no effect, --status '{word}=info' if that is unknown, or --status '{word}=ok'{of_cache}",
            first.index, first.output
        ),
    })
}

/// The list of all arguments of a call is not its steps, so a result with other written values goes unnoticed.
fn wrapped_steps(history: &History) -> Option<Doubt> {
    let is_wrapped = |op: &Op<'_>| {
        op.f == "txn" && op.input.as_list().and_then(|it| it.first()?.as_list()?.first()?.as_list()).is_some()
    };
    let first = history.function("txn").and_then(|_| history.ops().find(is_wrapped))?;
    let advice = format!(
        "the steps of the transaction #{} stand within one more list; record only the steps as its `input`",
        first.index
    );
    Some(Doubt { other: without_effects(history), advice })
}

/// `EXEC` of Redis answers null for a transaction that it has not run.
fn silent_transactions(history: &History) -> Option<Doubt> {
    history.function("txn")?;
    let silent = || {
        history.ops().filter(|op| {
            op.f == "txn"
                && op.outcome == Outcome::Ok
                && op.output.as_list().is_none_or(<[Value]>::is_empty)
                && op.output != op.input
        })
    };
    let first = silent().next()?;
    Some(Doubt {
        other: reads::without(history, silent()),
        advice: format!(
            "the transaction #{} answers {} instead of its steps. If it was aborted, give it the type fail or pass --status null=fail; if not, \
             record its steps with what they read",
            first.index, first.output
        ),
    })
}

/// A mutex ignores arguments, so a field with 0 and 1 may say whether it was granted.
fn arguments_as_flags(history: &History) -> Option<Doubt> {
    let acquires = || history.ops().filter(|op| op.f == "acquire" && op.outcome == Outcome::Ok);
    let are_flags = acquires().all(|op| matches!(op.input, Value::Int(0..=1)) && op.output == op.input)
        && acquires().any(|op| *op.input == Value::Int(1))
        && acquires().any(|op| *op.input != Value::Int(op.process.into()));
    let zeros = Vec::from_iter(
        acquires().filter(|op| are_flags && *op.input == Value::Int(0)).map(|op| op.index as usize),
    );
    let advice = format!(
        "operation #{} has the value 0. If that means that it got no lock, record false as its `output`; if not, true",
        zeros.first()?
    );
    Some(Doubt { other: unanswered(history, &zeros), advice })
}

/// A change of a counter that answers `false` should not count.
fn declined_amounts(history: &History, is_counter: bool) -> Option<Doubt> {
    let is_declined = |op: &Op<'_>| *op.output == Value::Bool(false) && op.f != "read";
    let first = is_counter.then(|| history.ops().find(is_declined))??;
    let nothing = |op: &Op<'_>| {
        is_declined(op).then(|| Rewritten {
            f: "add",
            key: op.key.clone(),
            input: 0.into(),
            output: 0.into(),
        })
    };
    Some(Doubt {
        other: rewritten(history, nothing),
        advice: format!(
            "the history is valid only if changes count that answer false, such as operation #{}. Pass --status false=fail if they should not, \
             or --status false=ok",
            first.index
        ),
    })
}

/// A counter or set that is not found may be empty, and so have lost what was added.
fn vanished_object(history: &History, is_counter: bool) -> Option<Doubt> {
    let missed = (is_counter || history.function("add").is_some())
        .then(|| history.ops().filter(|op| has_failed_with(history, op, MISSED)))?;
    let missed = Vec::from_iter(missed.map(|op| op.index as usize));
    let (first, empty) = (missed.first()?, if is_counter { Value::Int(0) } else { Value::list([]) });
    Some(Doubt {
        other: answered(history, &missed, &empty),
        advice: format!(
            "the history is valid only without the reads that do not find their key, such as operation #{first}. Pass --absent '{empty}' if the \
             key was missing, or --ignore-answers read if they have failed"
        ),
    })
}

fn has_failed_with(history: &History, op: &Op<'_>, error: &str) -> bool {
    op.outcome == Outcome::Fail
        && history.meta(op.index as usize).is_some_and(|meta| meta.error.as_deref() == Some(error))
}
