//! Times that contradict the order of the lines, lack their unit, or are too coarse for a verdict.

use std::collections::HashSet;
use std::time::Duration;

use squall_history::internal::clues;
use squall_history::{History, Outcome, plain_name};

use super::{EITHER, Other, VIOLATION, at_most_one};
use crate::args::Renames;
use crate::check::doubts::{HABIT_MIN, is_of_jepsen, without_effects};

/// With fewer open operations on average, clients are idle.
const IDLE: f64 = 0.05;
/// A call to another machine takes more nanoseconds than this.
const CALL_MIN: u64 = 10_000;

const UNREAD: &str = "its events have no times that squall can read, and no two operations overlap. Record each `time` as a number or by \
     RFC 3339; if the lines are in the order of the events, pass --ignore-field time";

pub(super) fn others<'a>(history: &History, renames: &'a Renames) -> Vec<Other<'a>> {
    let mut all = Vec::new();
    if decrease(history, renames) {
        all.push(Other {
            doubts: EITHER, notation: None,
            histories: at_most_one(|read| read(renames, 1)),
            advice: "its lines are not in the order of their times. If the times are right, check with --clock-error 0.001us; \
                     if the lines are in the order of the events, pass --ignore-field time"
                .to_owned(),
        });
    }
    let is_open = |name: &str| !renames.ignored_fields.iter().any(|it| it == name);
    let never_overlap =
        || history.ops().all(|op| op.outcome == Outcome::Info || op.completed == op.invoked + 1);
    // EDN does not list its `:index` as skipped.
    let index = (clues(history).is_untimed
        && history.nil_reads_may_be_unknown
        && history.len() >= HABIT_MIN
        && never_overlap())
    .then(|| "index".to_owned());
    for name in clues(history)
        .skipped
        .iter()
        .chain(&index)
        .filter(|it| clues(history).is_untimed && is_open(it) && is_open("time"))
    {
        let Some(other) = renames.notation.with_field(name, "timestamp").map(|it| renames.with_notation(it))
        else {
            continue;
        };
        all.push(Other {
            doubts: EITHER, notation: None,
            histories: at_most_one(move |read| read(&other, 0).filter(|it| clues(it).times_decrease).and_then(|_| read(&other, 1)).filter(has_one_clock)),
            advice: format!("if its field `{name}` is the time of an event, pass --field {name}=time; if not, --ignore-field {name}"),
        });
    }
    // Both events of an operation may have been written after it, with times that squall cannot read.
    let has_more = clues(history).has_unread_times
        || clues(history)
            .skipped
            .iter()
            .any(|it| is_open(it) && !["index", "id", "node"].contains(&&*plain_name(it)));
    if clues(history).is_untimed
        && has_more
        && is_open("time")
        && history.len() >= HABIT_MIN
        && never_overlap()
        && history.ops().any(|op| op.process != history.op(0).process)
    {
        let histories = at_most_one(|read| read(renames, 0).map(|it| without_effects(&it)));
        all.push(Other { doubts: VIOLATION, notation: None, histories, advice: UNREAD.to_owned() });
    }
    let Some((name, unit)) = clues(history).duration.as_ref().filter(|_| history.len() >= HABIT_MIN) else {
        return all;
    };
    let durations = || history.ops().filter(|op| op.outcome != Outcome::Info).map(|op| op.end - op.start);
    let mean = durations().fold(0, u64::saturating_add) / history.len() as u64;
    let resolution = resolution(durations()).max(resolution(history.ops().map(|op| op.start)));
    let mut widen = |by: u64, advice| {
        all.push(Other {
            doubts: VIOLATION,
            notation: None,
            histories: at_most_one(move |read| read(renames, by)),
            advice,
        })
    };
    // Clients that are idle nearly all the time more likely have their starts and durations in different units.
    if concurrency(history) < IDLE && (unit.is_none() || !clues(history).has_units) {
        let span = history.op(history.len() - 1).start - history.op(0).start;
        widen(
            span / 4,
            format!(
                "its starts and `{name}` may have different units; name both, as with --field start=start_ms --field {name}=duration_ms"
            ),
        );
    } else if resolution > mean / 100 {
        let error = resolution as f64 / 1e3;
        widen(
            resolution,
            format!(
                "its starts or `{name}` are rounded, so operations may have ended later. Record their `end`, or check with --clock-error {error}us"
            ),
        );
    }
    all
}

/// Whether times that were widened by a nanosecond can be those of one clock, and are no numbers of operations or counters of processes.
fn has_one_clock(history: &History) -> bool {
    let most = |count: usize| 4 * count > 3 * history.len();
    most(HashSet::<_>::from_iter(history.ops().map(|op| op.start)).len())
        && most(history.ops().filter(|op| op.end - op.start > 2).count())
}

pub(super) const CONCATENATED: &str = "events have no times, and each process stands in one block, as in logs that were joined. Record a `time`, \
     or name it with --field NAME=time; if the processes really ran one after the other, pass --ignore-field time";

pub(super) fn is_concatenated(history: &History, renames: &Renames) -> bool {
    // Jepsen's processes follow each other too, but each has few operations.
    const BLOCK_MIN: usize = 10;
    if !clues(history).is_untimed
        || history.len() < HABIT_MIN
        || renames.ignored_fields.iter().any(|it| it == "time")
    {
        return false;
    }
    let processes = Vec::from_iter(history.ops().map(|op| op.process));
    let blocks = Vec::from_iter(processes.chunk_by(|a, b| a == b).map(<[_]>::len));
    let long = Vec::from_iter(blocks.iter().copied().filter(|it| *it >= BLOCK_MIN));
    blocks.len() <= 2 * HashSet::<_>::from_iter(&processes).len()
        && long.len() > 1
        && 4 * long.iter().sum::<usize>() > 3 * history.len()
}

/// The greatest power of ten, up to a second, that divides all these nanoseconds.
fn resolution(times: impl Iterator<Item = u64>) -> u64 {
    times.fold(1_000_000_000, |step, time| {
        std::iter::successors(Some(step), |it| Some(it / 10)).find(|it| time.is_multiple_of(*it)).unwrap_or(1)
    })
}

/// The mean number of open operations between the first start and the last.
fn concurrency(history: &History) -> f64 {
    let (Some(first), Some(last)) = (history.ops().next(), history.ops().next_back()) else { return 0.0 };
    let answered = history.ops().filter(|op| op.outcome != Outcome::Info);
    answered.map(|op| op.end.saturating_sub(op.start) as f64).sum::<f64>()
        / last.start.saturating_sub(first.start).max(1) as f64
}

/// Whether times without a unit are too close together for nanoseconds, so that the error of the clocks would count a thousand times or more.
fn may_have_greater_unit(history: &History, clock_error: Duration) -> bool {
    let added = u64::try_from(2 * clock_error.as_nanos()).unwrap_or(u64::MAX);
    let taking = |most: u64| {
        history.ops().filter(|op| op.outcome != Outcome::Info && op.end - op.start <= most).count()
    };
    let span = history.op(history.len() - 1).start - history.op(0).start;
    let is_short = || 2 * taking(added.saturating_add(CALL_MIN)) > history.len() || added > span / 20;
    // A nanosecond only orders the lines by their times.
    !clues(history).has_units && if added > 2 { is_short() } else { taking(added) > history.len() / 10 }
}

/// Says so if calculated ends let nearly all operations overlap, as they do if the starts have a greater unit than it seems.
pub(super) fn blurred(history: &History, clock_error: Duration) -> Option<String> {
    let has_clock_error = !clock_error.is_zero();
    // The years 2020 to 2039, in seconds, milliseconds or microseconds.
    let is_date = |start: u64| {
        [1, 1_000, 1_000_000].iter().any(|it| (1_577_000_000..2_200_000_000).contains(&(start / it)))
    };
    if has_clock_error
        && !clues(history).has_units
        && !is_of_jepsen(history)
        && history.ops().next_back().is_some_and(|op| is_date(op.start) && is_date(history.op(0).start))
    {
        return Some("--clock-error needs the unit of the times, which look like dates but are read as nanoseconds; name it, as with --field NAME=time_ms, or --field NAME=start_us --field NAME=end_us".to_owned());
    }
    if has_clock_error && history.len() >= HABIT_MIN && may_have_greater_unit(history, clock_error) {
        return Some("the times are read as nanoseconds, so --clock-error spans whole operations; name their unit, as with --field NAME=time_ns or =time_ms, or --field NAME=start_us --field NAME=end_us".to_owned());
    }
    let instants = || HashSet::<_>::from_iter(history.ops().flat_map(|op| [op.start, op.end])).len();
    let is_widened = || has_clock_error && 10 * instants() < history.len();
    let is_instant = || {
        history.ops().take(HABIT_MIN).all(|op| op.start == history.op(0).start)
            && 2 * history.ops().filter(|op| op.start == op.end).count() > history.len()
    };
    if !clues(history).has_ties
        && !clues(history).lines_break_ties
        && history.len() >= HABIT_MIN
        && (is_instant() || is_widened())
    {
        return Some(format!(
            "{} operations have only {} different times, so their order is not known; record finer times",
            history.len(),
            instants()
        ));
    }
    let cause = clues(history)
        .duration
        .as_ref()
        .map(|it| format!("`{}`", it.0))
        .or(has_clock_error.then(|| "--clock-error".to_owned()))?;
    // Processes would show that their own operations overlap.
    let may_be_mixed = clues(history).has_assigned_processes
        && clues(history).duration.as_ref().is_some_and(|it| it.1.is_none() || !clues(history).has_units);
    let is_blurred = history.len() >= HABIT_MIN
        && concurrency(history) > (history.len() as f64 / 2.0).min(if may_be_mixed { 24.0 } else { 500.0 });
    is_blurred.then(|| {
        format!(
            "with {cause}, so many operations overlap that hardly any order is wrong. Whole numbers without a unit are nanoseconds, and \
             fractions seconds; name each unit, as with --field start=start_ms"
        )
    })
}

pub(super) fn is_of_real_time(consistency: &str) -> bool {
    matches!(consistency, "linearizable" | "strict-serializable")
        || consistency.starts_with("strong-") && !consistency.starts_with("strong-session")
}

pub(super) const OVERLAPPING: &str = "times decrease within a process. If threads share it, give each its own `process`; if the lines are in the \
     order of the events, pass --ignore-field time";

/// Whether the times contradict the order of the lines, and nobody has said which counts.
pub(super) fn decrease(history: &History, renames: &Renames) -> bool {
    clues(history).times_decrease
        && !is_of_jepsen(history)
        && !renames.ignored_fields.iter().any(|it| it == "time")
}
