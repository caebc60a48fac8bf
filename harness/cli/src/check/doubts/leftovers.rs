//! A store that was not cleared begins with what an earlier test has left.

use std::collections::{BTreeMap, HashMap, HashSet};

use squall_history::internal::{Rewritten, rewritten, with_values};
use squall_history::{History, NEVER, Op, Outcome, Value};

use super::conventions::{keys_of, scans, steps};
use super::reads::without;
use super::{Doubt, HABIT_MIN, SYSTEMATIC};

/// Rows that are found before anybody writes them.
pub(super) fn rows(history: &History) -> Option<Doubt> {
    let is_read = |f: &str| matches!(f, "r" | "read" | "get" | "scan");
    let mut written = HashSet::new();
    // For each key, the first invocation of a change and the first completion of one that replaces its value.
    let mut changes: HashMap<&Value, (u32, u32)> = HashMap::new();
    for op in history.ops() {
        for (f, key, value) in steps(&op).into_iter().filter(|step| !is_read(step.0)) {
            written.extend((f == "w").then_some((key, value)));
            let (_, end) = changes.entry(key).or_insert((op.invoked, NEVER));
            if op.outcome == Outcome::Ok && op.output.as_str() != Some("mismatch") {
                *end = op.completed.min(*end);
            }
        }
    }
    let times = |key: &Value| changes.get(key).copied().unwrap_or((NEVER, NEVER));
    let reads = history.ops().filter(|op| op.outcome == Outcome::Ok).flat_map(|op| {
        let finds = move |(f, _, answer): &(&str, &Value, &Value)| {
            (is_read(f) && *f != "scan" || *f == "delete" && op.f == "txn" && answer.as_map().is_some())
                && !answer.is_nil()
                && answer.as_list() != Some(&[])
        };
        steps(&op).into_iter().filter(finds).map(move |(_, key, _)| (op, key))
    });
    let clears = history.ops().filter(|op| op.f == "delete-range");
    let cleared = clears.flat_map(|op| keys_of(op.output).map(move |key| (op, key)));
    let found =
        reads.chain(cleared).chain(scans(history).flat_map(|it| it.keys().map(move |key| (it.op, key))));
    // The first change of a key may tell that it has found a row too.
    let finds_row = |op: &Op<'_>| match op.f {
        "cas" => op
            .input
            .as_pair()
            .is_some_and(|(old, _)| old.is_nil() == (op.output.as_str() == Some("mismatch"))),
        "delete" => op.output.as_map().and_then(<[_]>::first).is_some_and(|(_, old)| {
            let mut concurrent =
                history.ops().skip(op.index as usize).take_while(|it| it.invoked < op.completed);
            !concurrent.any(|it| it.f == "write" && (it.key, it.input) == (op.key, old))
        }),
        _ => false,
    };
    let first_changes = history
        .ops()
        .filter(|op| op.outcome == Outcome::Ok && op.invoked == times(op.key).0 && finds_row(op));
    let is_first_read = |op: &Op<'_>, key: &Value| {
        op.invoked == times(key).0
            && steps(op).iter().find(|it| it.1 == key).is_some_and(|it| {
                (is_read(it.0) || it.0 == "delete")
                    && !it.2.is_nil()
                    && it.2.as_list().is_none()
                    && !written.contains(&(key, it.2))
            })
    };
    let least = if history.len() >= HABIT_MIN { 1 } else { SYSTEMATIC };
    let (example, key) = found
        .filter(|(op, key)| {
            (least == 1 || !key.is_nil())
                && (op.completed < times(key).0 || op.f == "txn" && is_first_read(op, key))
        })
        .chain(first_changes.map(|op| (op, op.key)))
        .nth(least - 1)?;
    let is_early = |op: &Op<'_>| {
        let may_be_old = |key| op.invoked < times(key).1;
        let finds_old = |(f, key, answer)| match f {
            "scan" | "rp" => keys_of(answer).any(may_be_old),
            _ => may_be_old(key),
        };
        op.outcome != Outcome::Fail && steps(op).into_iter().any(finds_old)
    };
    let early = history.ops().filter(|op| op.outcome == Outcome::Ok && is_early(op));
    // An early `cas` may match a value that nobody here has written.
    let unconditional = rewritten(history, |op| {
        if let ("txn", [("delete", key, _), ("w", same, new)]) = (op.f, &steps(op)[..])
            && key == same
            && is_early(op)
        {
            return Some(Rewritten {
                f: "write",
                key: (*key).clone(),
                input: (*new).clone(),
                output: (*new).clone(),
            });
        }
        let (_, new) = op
            .input
            .as_pair()
            .filter(|_| op.f == "cas" && op.output.as_str() != Some("mismatch") && is_early(op))?;
        Some(Rewritten { f: "write", key: op.key.clone(), input: new.clone(), output: new.clone() })
    });
    Some(Doubt {
        other: without(&unconditional, early),
        advice: format!(
            "operations such as #{} find the key {key} before anybody writes it. If the store began with rows, pass their value or a map \
             of them as --initial; if it began empty, pass --initial null",
            example.index
        ),
    })
}

/// Deletes of ranges may count rows that were there before their keys were first written.
pub(super) fn counted_rows(history: &History) -> Option<Doubt> {
    history.function("delete-range").filter(|_| history.len() >= HABIT_MIN)?;
    let mut keys = HashSet::new();
    let first_writes =
        history.ops().filter(|op| op.f == "write" && op.outcome == Outcome::Ok && keys.insert(op.key));
    let until = first_writes.map(|op| op.completed).max()?;
    let is_early =
        |op: &Op<'_>| op.f == "delete-range" && op.invoked < until && matches!(op.output, Value::Int(1..));
    let first = history.ops().find(is_early)?;
    Some(Doubt {
        other: without(history, history.ops().filter(is_early)),
        advice: format!(
            "operations such as #{} may count rows with which the store began. Pass a map of them as --initial, or --initial null for none",
            first.index
        ),
    })
}

/// Says that a collection or text had `what` at first. No model can begin with that, so nothing else of the history counts.
fn uncleared(history: &History, op: &Op<'_>, what: &Value) -> Doubt {
    Doubt {
        other: super::without_effects(history),
        advice: format!(
            "operation #{} finds {what} before anybody adds it. If it was there from the beginning, clear the store before the test, or record \
             its addition. If it is a status or a printed value, record it as an `error` or as JSON. Otherwise pass --initial null",
            op.index
        ),
    }
}

/// An element of a queue, set or list that is found before it is added, and before its collection was first seen without it.
pub(super) fn elements(history: &History) -> Option<Doubt> {
    // The invocations that add each element, and how often it has been taken.
    let mut added: HashMap<(&Value, &Value), Vec<u32>> = HashMap::new();
    let mut taken: HashMap<(&Value, &Value), (usize, u32)> = HashMap::new();
    for op in history.ops().take_while(|_| history.len() >= HABIT_MIN) {
        let appended = steps(&op)
            .into_iter()
            .filter(|it| it.0 == "append" && op.f == "txn")
            .map(|(_, key, element)| (key, element));
        for element in
            appended.chain(matches!(op.f, "add" | "enqueue" | "push").then_some((op.key, op.input)))
        {
            added.entry(element).or_default().push(op.invoked);
        }
    }
    let mut seen = HashMap::<&Value, u32>::new();
    for op in history.ops().filter(|op| op.outcome == Outcome::Ok && !added.is_empty()) {
        for (f, key, answer) in steps(&op) {
            let (found, is_all) = match f {
                "dequeue" | "pop" if !answer.is_nil() => (std::slice::from_ref(answer), false),
                "dequeue" | "pop" | "drain" | "read" | "r" => (answer.as_list().unwrap_or_default(), true),
                _ => continue,
            };
            let until = seen.entry(key).or_insert(NEVER);
            let (count, end) =
                taken.get(&(key, answer)).map_or((1, op.completed), |it| (it.0 + 1, op.completed.max(it.1)));
            taken.extend((!is_all).then_some(((key, answer), (count, end))));
            // A unique element that comes out twice is no leftover.
            let is_late = |all: &Vec<u32>| {
                op.completed < all[0]
                    || all.len() >= SYSTEMATIC && all.get(count - 1).is_none_or(|&it| end < it)
            };
            let is_early = |it: &&Value| !super::is_default(it) && added.get(&(key, *it)).is_none_or(is_late);
            if let Some(element) = found.iter().take_while(|_| op.invoked < *until).find(is_early) {
                return Some(uncleared(history, &op, element));
            }
            *until = if is_all { op.completed.min(*until) } else { *until };
        }
    }
    None
}

/// A text whose first reading is longer than all that has been appended by then, or begins with something else.
pub(super) fn texts(history: &History) -> Option<Doubt> {
    let (mut first, mut pieces) = (BTreeMap::new(), HashMap::<&Value, Vec<&str>>::new());
    for op in
        history.ops().filter(|op| history.len() >= HABIT_MIN && op.f == "get" && op.outcome == Outcome::Ok)
    {
        first.entry(op.key).or_insert(op);
    }
    for op in history
        .ops()
        .filter(|op| op.f != "get" && first.get(op.key).is_some_and(|it| op.invoked < it.completed))
    {
        pieces.entry(op.key).or_default().extend(op.input.as_str());
    }
    let is_early = |op: &Op<'_>| {
        let (text, pieces) =
            (op.output.as_str().unwrap_or_default(), pieces.get(op.key).map_or(&[][..], Vec::as_slice));
        text.len() > pieces.iter().map(|it| it.len()).sum()
            || !text.is_empty() && !pieces.iter().any(|it| text.starts_with(it))
    };
    first.into_values().find(is_early).map(|op| uncleared(history, &op, op.output))
}

/// A counter whose sums are all too great by one amount.
pub(super) fn sums(history: &History) -> Option<Doubt> {
    shifted(history, 1)
}

/// One whose sums are all too small.
pub(super) fn debts(history: &History) -> Option<Doubt> {
    shifted(history, -1)
}

/// With the `sign` -1, all amounts and sums are mirrored.
fn shifted(history: &History, sign: i64) -> Option<Doubt> {
    let sum = |op: &Op<'_>| op.output.as_int().filter(|_| matches!(op.f, "read" | "add-and-get"));
    let amount = |op: &Op<'_>| match op.f {
        _ if op.f == "read" || op.outcome == Outcome::Fail => 0,
        f => {
            i128::from(op.input.as_int().unwrap_or(1))
                * i128::from(if f == "decrement" { -sign } else { sign })
        }
    };
    // For each key, the sums of the additions that have begun and of the subtractions that have ended, by rank.
    let mut totals: HashMap<(&Value, bool), BTreeMap<u32, i128>> = HashMap::new();
    for op in history.ops().filter(|op| history.len() >= HABIT_MIN && amount(op) != 0) {
        let rank = if amount(&op) > 0 { op.invoked } else { op.completed };
        totals.entry((op.key, amount(&op) > 0)).or_default().insert(rank, amount(&op));
    }
    for amounts in totals.values_mut() {
        amounts.values_mut().fold(0, |before, total| {
            *total += before;
            *total
        });
    }
    let total = |key, adds, rank| {
        totals.get(&(key, adds)).and_then(|it| it.range(..rank).next_back()).map_or(0, |it| *it.1)
    };
    let mut excess = BTreeMap::<&Value, i64>::new();
    for (op, found) in history.ops().filter(|_| !totals.is_empty()).filter_map(|op| Some((op, sum(&op)?))) {
        let most = total(op.key, true, op.completed) + total(op.key, false, op.invoked) + amount(&op).min(0);
        let greatest = excess.entry(op.key).or_default();
        *greatest = i64::try_from(i128::from(found) * i128::from(sign) - most).ok()?.max(*greatest);
    }
    let start = sign * excess.values().find(|it| **it > 0)?;
    Some(Doubt {
        other: with_values(history, |op| {
            Some([op.key.clone(), op.input.clone(), sum(op)?.checked_sub(sign * excess[op.key])?.into()])
        }),
        advice: format!(
            "the history is valid only if the counter began at about {start}. If so, pass --model counter and its first sum as --initial; \
             if it began at 0, --initial null"
        ),
    })
}
