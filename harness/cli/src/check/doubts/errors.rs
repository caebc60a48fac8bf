//! Errors that may be answers. Many drivers raise an exception for a missing row or a failed condition, and recorders log its text.

use std::collections::HashSet;

use squall_history::internal::{
    DECLINED, Rewritten, UNMATCHED, answered, clues, failed, has_own_answers, is_unexplained, may_be_answer,
    may_mean_absent, names_outage, rewritten, unanswered,
};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::reads::{READS, error, read_of_nothing};
use super::strange::CHANGES;
use super::{Doubt, HABIT_MIN, SYSTEMATIC};
use crate::check::answers::{Origins, is_done};

const MISMATCH: &str = "mismatch";

/// The indices of those `wanted` operations that have ended with an error, and could be given an answer.
fn with_error(history: &History, wanted: impl Fn(&Op<'_>, &str) -> bool) -> Vec<usize> {
    let failed = history.ops().filter(|op| op.outcome != Outcome::Ok);
    failed
        .filter(|op| error(history, op).is_some_and(|it| wanted(op, it)))
        .map(|op| op.index as usize)
        .collect()
}

/// The errors of a function that may stand where its `no` belongs: plain writes never get them, as they would in an outage.
fn instead_of(history: &History, no: &Value, is_of_function: impl Fn(&Op<'_>) -> bool) -> Vec<usize> {
    // Among so many calls, even a single error that spares all writes is suspect.
    const CALLS_MIN: usize = 20;
    let says_no = history.ops().any(|op| op.outcome == Outcome::Ok && op.output == no && is_of_function(&op));
    // Numbers vary from call to call, except for codes.
    let is_code = |digits: &&str| digits.len() == 3 && digits.starts_with(['4', '5']);
    let words = |error: &str| {
        error.replace(char::is_numeric, "")
            + error.split(|c: char| !c.is_alphanumeric() && c != '.').find(is_code).unwrap_or_default()
    };
    let writes = history.ops().filter(|op| is_plain_write(op) && op.outcome != Outcome::Ok);
    let of_writes: HashSet<String> =
        writes.filter_map(|op| error(history, &op)).filter(|it| !it.is_empty()).map(words).collect();
    let is_own = |op: &Op<'_>, error: &str| is_of_function(op) && !of_writes.contains(&words(error));
    let mut all = with_error(history, |op, error| is_own(op, error) && is_unexplained(error));
    if says_no || !spares_writes(history, &all, &is_of_function) {
        all =
            with_error(history, |op, error| is_own(op, error) && may_be_answer(&without_request(op, error)));
    }
    let has_odd_outages = of_writes.iter().any(|it| may_be_answer(it));
    let is_busy = !has_odd_outages && history.ops().filter(&is_of_function).nth(CALLS_MIN - 1).is_some();
    let is_systematic = all.len() >= SYSTEMATIC;
    if is_systematic && is_busy || !says_no && (is_systematic || is_busy) { all } else { Vec::new() }
}

/// An error without the key that it quotes, whose name may sound like an outage.
pub(in crate::check) fn without_request(op: &Op<'_>, error: &str) -> String {
    let quoted =
        [op.key, op.input].into_iter().filter_map(Value::as_str).filter(|it| names_outage(it) || is_loss(it));
    quoted.fold(error.to_owned(), |error, part| error.replacen(part, "", 1))
}

/// Whether an outage would hardly have made these changes fail and no plain write. Then their errors are none, whatever they say.
fn spares_writes(history: &History, failed: &[usize], is_of_function: impl Fn(&Op<'_>) -> bool) -> bool {
    const CHANCE_MAX: f64 = 1e-4;
    let [calls, writes] = [&is_of_function as &dyn Fn(&Op<'_>) -> bool, &is_plain_write]
        .map(|it| history.ops().filter(it).count() as f64);
    // Reads often have timeouts of their own, and a dequeue may wait for an element until its time is up.
    let may_be_refusal = |op: Op<'_>| match op.f {
        "dequeue" | "pop" => !error(history, &op).is_some_and(is_late),
        f => !READS.contains(&f) && f != "scan",
    };
    let has_failed_writes = || history.ops().any(|op| is_plain_write(&op) && op.outcome != Outcome::Ok);
    let has_losses = || failed.iter().any(|&index| error(history, &history.op(index)).is_some_and(is_late));
    let is_of_queue = failed.iter().all(|&index| matches!(history.op(index).f, "dequeue" | "pop"));
    let others = if writes > 0.0 || has_losses() { writes } else { history.len() as f64 - calls };
    failed.iter().all(|&index| may_be_refusal(history.op(index)))
        && !(has_failed_writes() && has_losses())
        && (is_of_queue || (calls / (calls + others)).powf(failed.len() as f64) < CHANCE_MAX)
}

fn is_plain_write(op: &Op<'_>) -> bool {
    matches!(op.f, "write" | "put" | "append" | "enqueue" | "push") && !op.input.is_nil()
}

fn quoted_error(history: &History, index: usize) -> Option<String> {
    Some(error(history, &history.op(index))?.replace('\'', r"'\''"))
}

/// An operation with an error may have found nothing.
pub(super) fn failed_misses(history: &History, origins: &Origins, model: &str) -> Option<Doubt> {
    let is_named = origins.those(|f| model != "set" && usual_name(&plain_name(f)) == Some("delete"));
    let is_delete = |op: &Op<'_>| is_named(op) && op.input.is_nil();
    let is_ranged = |op: &Op<'_>| matches!(op.f, "scan" | "delete-range");
    let nothing = match model {
        "counter" => Value::Int(0),
        "set" => Value::list([]),
        _ => Value::Nil,
    };
    // Where a `cas` has no other way to say no, `failed_mismatches` asks about its errors.
    let says_no = |op: &Op<'_>| {
        op.output.as_str() == Some(MISMATCH)
            || error(history, op).is_some_and(|it| may_be_answer(it) && !may_mean_absent(it))
    };
    let has_mismatches = history.ops().any(|op| op.f == "cas" && says_no(&op));
    let needs_row = |op: &Op<'_>| op.f == "cas" && has_mismatches || op.f == "write" && !op.input.is_nil();
    let mut misses = with_error(history, |op, error| {
        (needs_row(op) || READS.contains(&op.f) || is_ranged(op) || is_delete(op)) && may_mean_absent(error)
    });
    misses.extend(instead_of(history, &nothing, |op| READS.contains(&op.f)));
    misses.extend(instead_of(history, &false.into(), is_delete));
    misses.extend(instead_of(history, &Value::list([]), is_ranged));
    misses.sort_unstable();
    misses.dedup();
    let word = quoted_error(history, *misses.first()?)?;
    let scans = Vec::from_iter(misses.iter().copied().filter(|&index| is_ranged(&history.op(index))));
    let as_read = |op: &Op<'_>| {
        ((is_delete(op) || needs_row(op)) && misses.binary_search(&(op.index as usize)).is_ok())
            .then(|| read_of_nothing(op))
    };
    Some(Doubt {
        other: answered(&answered(&rewritten(history, as_read), &misses, &nothing), &scans, &Value::list([])),
        advice: format!(
            "the verdict depends on errors such as that of operation #{}. If the store says with it that there was nothing, pass \
             --status '{word}=not-found'; if the request was rejected, =fail; if its reply was lost, =info. A * stands for any text",
            misses[0]
        ),
    })
}

/// A write that finds no row, as an update does, has seen that its key was missing, unless it had a condition.
pub(super) fn missed_updates(
    history: &History,
    origins: &Origins,
    is_ignored: impl Fn(&str) -> bool,
) -> Option<Doubt> {
    let missed = with_error(history, |op, error| {
        op.f == "write" && error == UNMATCHED && !is_ignored(origins.name(op))
    });
    let first = history.op(*missed.first()?);
    let as_read =
        |op: &Op<'_>| missed.binary_search(&(op.index as usize)).is_ok().then(|| read_of_nothing(op));
    Some(Doubt {
        other: answered(&rewritten(history, as_read), &missed, &Value::Nil),
        advice: format!(
            "the history is valid only if a `{f}` that finds no row, such as #{}, may have had a condition. If so, pass --ignore-answers {f}; \
             if its key was missing, --function NAME=put-if-present, or record it as a read of null",
            first.index,
            f = origins.name(&first)
        ),
    })
}

/// A `cas` with an error may have found another value.
pub(super) fn failed_mismatches(history: &History) -> Option<Doubt> {
    let failed = instead_of(history, &MISMATCH.into(), |op| op.f == "cas");
    let word = quoted_error(history, *failed.first()?)?;
    Some(Doubt {
        other: answered(history, &failed, &MISMATCH.into()),
        advice: format!(
            "the history is valid only if errors such as that of operation #{} do not mean that the condition was false. Pass \
                 --status '{word}=mismatch' if they do, or else =fail or =info",
            failed[0]
        ),
    })
}

/// A `put-if-present` with an error may have found no row. It has been read as a transaction that needs its row.
pub(super) fn declined_updates(history: &History) -> Option<Doubt> {
    fn key<'a>(op: &Op<'a>) -> Option<&'a Value> {
        let [f, key, found] = op.input.as_pair().filter(|_| op.f == "txn")?.0.as_list()? else { return None };
        (f.as_str() == Some("delete") && found.as_map().is_some()).then_some(key)
    }
    let mut declined = instead_of(history, &false.into(), |op| key(op).is_some());
    declined.retain(|&index| !error(history, &history.op(index)).is_some_and(is_late));
    declined.extend(with_error(history, |op, error| key(op).is_some() && may_mean_absent(error)));
    let word = quoted_error(history, *declined.first()?)?;
    let indices = HashSet::<&usize>::from_iter(&declined);
    let as_read = |op: &Op<'_>| {
        indices
            .get(&(op.index as usize))
            .and(key(op))
            .map(|key| Rewritten { key: key.clone(), ..read_of_nothing(op) })
    };
    Some(Doubt {
        other: answered(&rewritten(history, as_read), &declined, &Value::Nil),
        advice: format!(
            "the verdict depends on the error of the update #{}. If it means that there was no row, pass --status '{word}=not-found'; if not, =fail or =info",
            declined[0]
        ),
    })
}

/// An `insert` overwrites a row. One that can be declined may not, and is then declined only if there is a row.
pub(super) fn conditional_inserts(history: &History) -> Option<Doubt> {
    history.function("insert")?;
    let is_insert = |op: &Op<'_>| op.f == "insert" && !op.key.is_nil();
    let cas = |op: &Op<'_>| {
        let pair = || Value::list([Value::Nil, op.input.clone()]);
        is_insert(op).then(|| Rewritten { f: "cas", key: op.key.clone(), input: pair(), output: pair() })
    };
    let says_so = |error: String| {
        [DECLINED, "unique", "duplicate", "exists", "conflict"].iter().any(|word| error.contains(word))
    };
    let mut declined = with_error(history, |op, error| is_insert(op) && says_so(error.to_ascii_lowercase()));
    declined.extend(instead_of(history, &false.into(), is_insert));
    let advice = "some inserts are declined, and the history is valid only if that does not depend on whether their row exists. Pass \
                  --function insert=put-if-absent if it does, or else --ignore-answers insert";
    let other = || answered(&rewritten(history, cas), &declined, &MISMATCH.into());
    (!declined.is_empty()).then(|| Doubt { other: other(), advice: advice.to_owned() })
}

fn has_word(words: &str, error: &str) -> bool {
    let lower = error.to_ascii_lowercase();
    words.split(' ').any(|word| lower.contains(word))
}

/// Whether an error says that a reply was lost, so that its operation may have taken effect.
pub(in crate::check) fn is_loss(error: &str) -> bool {
    let plain = plain_name(error).replace("pipeline", "").replace("preset", "");
    let is_lost =
        has_word("timeout timed deadline connect econn socket network eof pipe reset close", &plain);
    has_word("unknown ambiguous indeterminate", &plain)
        || is_lost && !names_rejection(&plain.replace("abort", ""))
}

fn is_late(error: &str) -> bool {
    is_loss(error) || has_word("timeout", error)
}

fn names_rejection(error: &str) -> bool {
    const REJECTIONS: &str = "serializ 40001 deadlock abort rollback rolled conflict watch constraint integrity duplicate unique exists mismatch \
        condition badversion full capacity large quota oom reject denied forbidden readonly read-only locked busy invalid insufficient";
    has_word(REJECTIONS, &error.to_ascii_lowercase().replace("successfully", ""))
        || ["canceling statement", "lock timeout", "lock wait", "read only", "noreplicas", "not-held"]
            .iter()
            .any(|it| error.to_ascii_lowercase().contains(it))
}

/// The changes with an unknown outcome whose error may promise that nothing happened. Where only squall has called the outcome unknown, that
/// is any frequent error but those of outages.
fn rejections(history: &History) -> Vec<usize> {
    let open = with_error(history, |op, error| {
        op.outcome == Outcome::Info
            && !matches!(op.f, "read" | "get" | "scan")
            && is_unexplained(error)
            && !is_loss(&without_request(op, error))
    });
    let text = |index: &usize| error(history, &history.op(*index)).unwrap_or_default();
    let is_bare = |index: &usize| {
        !has_word("unavailable unreachable leader quorum shut internal context 500 502 503 504", text(index))
    };
    let takes_all =
        clues(history).has_bare_errors && open.iter().filter(|it| is_bare(it)).count() >= SYSTEMATIC;
    open.into_iter().filter(|it| names_rejection(text(it)) || takes_all && is_bare(it)).collect()
}

fn ask_for_outcome(history: &History, index: usize) -> Option<String> {
    let (word, more) = (quoted_error(history, index)?, super::telling_status(history.op(index).f));
    Some(format!(
        "if the error of operation #{index} promises that nothing happened, pass --status '{word}=fail'; if not, =info{more}"
    ))
}

/// Asks about an error that an export would give the outcome `info`, after which nobody would ask.
pub(in crate::check) fn bare_rejection(history: &History) -> Option<String> {
    let is_bare = |index: &usize| !error(history, &history.op(*index)).is_some_and(names_rejection);
    ask_for_outcome(history, rejections(history).into_iter().find(is_bare)?)
}

/// The effect of a rejected change is a read of aborted data.
pub(super) fn rejected_changes(history: &History) -> Option<Doubt> {
    let rejected = rejections(history);
    let advice = format!(
        "the history is valid only if some changes with an error took effect: {}",
        ask_for_outcome(history, *rejected.first()?)?
    );
    Some(Doubt { other: failed(history, &rejected), advice })
}

/// The same for a rejection that stands where the answer belongs.
pub(super) fn rejecting_answers(history: &History) -> Option<Doubt> {
    let changes = Vec::from_iter(CHANGES.into_iter().filter(|f| *f != "cas"));
    has_own_answers(history, &changes).then_some(())?;
    // The set of all arguments costs more than the check of a long history.
    history.ops().any(|op| op.output.as_str().is_some() && changes.contains(&op.f)).then_some(())?;
    let written = HashSet::<&Value>::from_iter(history.ops().map(|op| op.input));
    let consenting = HashSet::<u16>::from_iter(
        history.ops().filter(|op| op.output != op.input && is_done(op.output)).map(|op| op.f_id),
    );
    let is_sentence =
        |op: &Op<'_>, text: &str| consenting.contains(&op.f_id) && text.contains(' ') && !names_outage(text);
    let is_rejected = |op: &Op<'_>| {
        let is_text = || {
            op.f == "append"
                && op
                    .output
                    .as_str()
                    .zip(op.input.as_str())
                    .is_some_and(|(whole, piece)| whole.ends_with(piece))
        };
        changes.contains(&op.f)
            && !is_text()
            && !written.contains(op.output)
            && op.output.as_str().is_some_and(|it| {
                (names_rejection(it) || is_sentence(op, it))
                    && !is_loss(it)
                    && !has_word("unlocked exists", it)
                    && !it.eq_ignore_ascii_case("locked")
            })
    };
    let rejected = Vec::from_iter(history.ops().filter(is_rejected).map(|op| op.index as usize));
    let word = super::word(history.op(*rejected.first()?).output);
    let advice = format!(
        "the history is valid only if changes took effect that answer '{word}'. If that is a refusal, pass --status '{word}=fail'; if not, =ok or =info"
    );
    Some(Doubt { other: failed(history, &rejected), advice })
}

/// Recorders often call every error a failure, but a change may take effect after its timeout.
pub(super) fn failed_timeouts(history: &History) -> Option<Doubt> {
    let is_clear = |error: &str| {
        let is_abandoned =
            has_word("connectionerror aborterror", error) || error.contains("operation was aborted");
        names_rejection(error) && !is_abandoned
            || may_mean_absent(error)
            || [DECLINED, "fail", "false", "0"].contains(&error)
    };
    let lost = with_error(history, |op, error| {
        op.outcome == Outcome::Fail
            && !matches!(op.f, "read" | "get")
            && is_unexplained(error)
            && !has_word("refused", error)
            && (is_loss(error) || history.len() >= HABIT_MIN && !is_clear(error))
    });
    let advice = format!(
        "the history is invalid only if changes that are recorded as failed had no effect: {}",
        ask_for_outcome(history, *lost.first()?)?
    );
    Some(Doubt { other: unanswered(history, &lost), advice })
}
