//! Violations that are so regular that the store may simply have another convention. `--literal` says that it has not.

use std::collections::HashSet;

use squall_history::internal::{Rewritten, rewritten};
use squall_history::{History, Op, Outcome, Value};

use super::ranges::{Bounds, CLOSED, with_bounds};
use super::reads::without;
use super::{Doubt, SYSTEMATIC, with_upper_bounds};
use crate::check::answers::Origins;

/// Whether a scan has answered, alone or in a transaction.
pub(in crate::check) fn has_scans(history: &History) -> bool {
    scans(history).any(|it| !it.is_predicate)
}

/// A scan or a read of a predicate that has answered, alone or in a transaction.
pub(super) struct Scan<'a> {
    pub(super) op: Op<'a>,
    pub(super) range: &'a Value,
    rows: &'a Value,
    is_predicate: bool,
}

impl<'a> Scan<'a> {
    pub(super) fn keys(&self) -> impl Iterator<Item = &'a Value> + use<'a> {
        keys_of(self.rows)
    }

    /// The values of the rows of a predicate.
    pub(super) fn selected(&self) -> impl Iterator<Item = &'a Value> + use<'a> {
        let rows = if self.is_predicate { self.rows } else { &Value::Nil };
        let listed = rows.as_list().unwrap_or_default().iter().filter_map(|row| Some(row.as_pair()?.1));
        listed.chain(rows.as_map().unwrap_or_default().iter().map(|(_, value)| value))
    }

    pub(super) fn part(&self, wanted: &str) -> Option<&'a Value> {
        let place = ["from", "to", "limit"].iter().position(|it| *it == wanted);
        match (self.range.as_map(), self.range.as_list()) {
            _ if self.is_predicate => part_of_predicate(self.range, wanted),
            (Some(parts), _) => {
                parts.iter().find(|(name, _)| name.as_str() == Some(wanted)).map(|(_, part)| part)
            }
            (_, list) => list?.get(place?),
        }
    }

    /// Its lower and upper bound, where these are texts.
    fn bounds(&self) -> [Option<&'a Value>; 2] {
        ["from", "to"].map(|name| self.part(name).filter(|it| it.as_str().is_some()))
    }

    fn has_its_upper_bound(&self) -> bool {
        let bound = self.part("to").unwrap_or(self.range);
        self.keys().any(|key| key == bound)
    }

    /// Whether it returns a key outside of its range that a locale sorts differently.
    fn may_be_collated(&self) -> bool {
        let [from, to] = self.bounds();
        let differ_in_a_sign = |one: &str, other: &str| {
            one.bytes()
                .zip(other.bytes())
                .find(|(a, b)| a != b)
                .is_some_and(|(a, b)| a.is_ascii_punctuation() || b.is_ascii_punctuation())
        };
        let is_odd = |key: &Value, bound: &Value| {
            is_not_plain(key)
                || is_not_plain(bound)
                || key.as_str().zip(bound.as_str()).is_some_and(|(a, b)| differ_in_a_sign(a, b))
        };
        self.keys().any(|key| {
            from.is_some_and(|it| key < it && is_odd(key, it))
                || to.is_some_and(|it| key > it && is_odd(key, it))
        })
    }

    /// Its keys from the least on, if it has promised an order.
    pub(super) fn ascending(&self) -> Vec<&'a Value> {
        let mut keys =
            Vec::from_iter(self.keys().filter(|_| self.rows.as_list().is_some() && !self.is_predicate));
        if self.part("reverse") == Some(&Value::Bool(true)) {
            keys.reverse();
        }
        keys
    }

    /// Whether its limit may have left out rows.
    pub(super) fn is_cut(&self) -> bool {
        let limit = self.part("limit").and_then(Value::as_int);
        limit.is_some_and(|it| it > 0 && self.keys().count() as i64 == it)
    }

    pub(super) fn is_map(&self) -> bool {
        self.rows.as_map().is_some()
    }

    fn is_out_of_order(&self) -> bool {
        !self.ascending().is_sorted()
    }
}

/// A bound or the prefix of the keys that a predicate selects.
fn part_of_predicate<'a>(predicate: &'a Value, wanted: &str) -> Option<&'a Value> {
    let (name, rest) = predicate.as_list()?.split_first()?;
    match (name.as_str()?, wanted) {
        ("and", _) => rest.iter().find_map(|it| part_of_predicate(it, wanted)),
        ("range", "from") | ("prefix", "prefix") => rest.first(),
        ("range", "to") => rest.get(1),
        _ => None,
    }
}

pub(super) fn is_ranged(step: &str) -> bool {
    matches!(step, "scan" | "delete-range" | "rp")
}

/// The keys of rows, which are a list or a map.
pub(super) fn keys_of(rows: &Value) -> impl Iterator<Item = &Value> {
    let listed =
        rows.as_list().unwrap_or_default().iter().map(|row| row.as_pair().map_or(row, |(key, _)| key));
    listed.chain(rows.as_map().unwrap_or_default().iter().map(|(key, _)| key))
}

/// Whether a key has an accent, or begins with a sign.
fn is_not_plain(key: &Value) -> bool {
    key.as_str()
        .is_some_and(|it| !it.is_ascii() || it.starts_with(|c: char| c.is_ascii_punctuation() && c != '/'))
}

/// The function, the key or range, and the value of an operation or of each of its steps.
pub(in crate::check) fn steps<'a>(op: &Op<'a>) -> Vec<(&'a str, &'a Value, &'a Value)> {
    let step = |step: &'a Value| match step.as_list()? {
        [f, key, rest @ ..] => Some((f.as_str()?, key, rest.first().unwrap_or(&Value::Nil))),
        _ => None,
    };
    match op.f {
        f if f == "txn"
            || op.key.is_nil()
                && op
                    .input
                    .as_list()
                    .and_then(|it| step(it.first()?))
                    .is_some_and(|it| matches!(it.0, "r" | "w" | "get" | "put" | "delete")) =>
        {
            op.output.as_list().or(op.input.as_list()).unwrap_or_default().iter().filter_map(step).collect()
        }
        "scan" => vec![(op.f, op.input, op.output)],
        _ => vec![(op.f, op.key, op.output)],
    }
}

pub(super) fn scans(history: &History) -> impl Iterator<Item = Scan<'_>> {
    let answered = history.ops().filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "scan" | "txn"));
    answered.flat_map(|op| {
        steps(&op)
            .into_iter()
            .filter(|step| matches!(step.0, "scan" | "rp"))
            .map(move |(f, range, rows)| Scan { op, range, rows, is_predicate: f == "rp" })
    })
}

/// SQL's `BETWEEN` and the ranges of Redis include both bounds.
pub(super) fn inclusive_bounds(history: &History) -> Option<Doubt> {
    let clears = history.ops().filter(|op| op.f == "delete-range");
    let example =
        scans(history).filter(Scan::has_its_upper_bound).map(|it| it.op).chain(clears).nth(SYSTEMATIC - 1)?;
    Some(Doubt {
        other: with_upper_bounds(history)?,
        advice: format!(
            "the history is invalid only if ranges such as that of operation #{} exclude their upper bounds. If they should, pass \
             --literal; if not, record them as scans of {{\"from\": A, \"through\": B}}",
            example.index
        ),
    })
}

/// A cursor excludes its start, and deletes or reverse scans may have other bounds than scans. `fits` judges a history.
pub(super) fn other_bounds(history: &History, fits: impl Fn(&History) -> bool) -> Option<Doubt> {
    // With few ranges, some reading fits by chance.
    const RANGES_MIN: usize = 10;
    const OPEN: (&str, &str) = ("from", "after");
    const ALL: [(&str, Bounds); 9] = [
        ("ranges include their upper bounds", Bounds { applies: |_, _| true, renamed: &[CLOSED] }),
        ("deletes include their upper bounds", Bounds { applies: |f, _| f != "scan", renamed: &[CLOSED] }),
        ("scans include their upper bounds", Bounds { applies: |f, _| f == "scan", renamed: &[CLOSED] }),
        ("scans exclude their lower bounds", Bounds { applies: |f, _| f == "scan", renamed: &[OPEN] }),
        ("ranges exclude their lower bounds", Bounds { applies: |_, _| true, renamed: &[OPEN] }),
        (
            "reverse scans include their upper bounds",
            Bounds { applies: |_, is_reverse| is_reverse, renamed: &[CLOSED] },
        ),
        (
            "reverse scans include only their upper bounds",
            Bounds { applies: |_, is_reverse| is_reverse, renamed: &[OPEN, CLOSED] },
        ),
        ("ranges include only their upper bounds", Bounds { applies: |_, _| true, renamed: &[OPEN, CLOSED] }),
        (
            "scans include only their upper bounds",
            Bounds { applies: |f, _| f == "scan", renamed: &[OPEN, CLOSED] },
        ),
    ];
    history.ops().flat_map(|op| steps(&op)).filter(|step| is_ranged(step.0)).nth(RANGES_MIN - 1)?;
    let (what, other) = ALL
        .into_iter()
        .find_map(|(what, bounds)| Some((what, with_bounds(history, bounds).filter(&fits)?)))?;
    Some(Doubt {
        other,
        advice: format!(
            "the history is valid only if {what}. If they should, record such bounds as `through` or `after`; if not, pass --literal"
        ),
    })
}

/// Redis answers scores as texts, whose order is not that of their numbers.
pub(super) fn numeric_priorities(history: &History) -> Option<Doubt> {
    fn as_number(element: &Value) -> Option<Value> {
        match element.as_list() {
            Some([priority, rest @ ..]) => Some(Value::list([&[as_number(priority)?], rest].concat())),
            _ => element.as_str()?.parse::<f64>().ok().map(|it| Value::Int((it * 1e6) as i64)),
        }
    }
    let example = history.ops().find(|op| as_number(op.input).is_some())?;
    let rewrite = |op: &Op<'_>| {
        let [input, output] = [op.input, op.output].map(|it| as_number(it).unwrap_or_else(|| it.clone()));
        Some(Rewritten {
            f: ["enqueue", "dequeue"].into_iter().find(|f| *f == op.f)?,
            key: op.key.clone(),
            input,
            output,
        })
    };
    Some(Doubt {
        other: rewritten(history, rewrite),
        advice: format!(
            "the history is invalid only if elements such as {} are ordered as texts. Record priorities as numbers, or pass --literal",
            example.input
        ),
    })
}

/// A store may promise no order, or compare keys as numbers or without case.
pub(super) fn other_order(history: &History) -> Option<Doubt> {
    let example =
        scans(history).filter(|it| it.is_out_of_order() || it.may_be_collated()).nth(SYSTEMATIC - 1)?;
    // In another order, a range that is deleted has other rows too.
    let is_collated = history.function("delete-range").is_some()
        && (history.keys().iter().any(is_not_plain) || scans(history).any(|it| it.may_be_collated()));
    Some(Doubt {
        other: match is_collated {
            true => super::without_effects(history),
            false => without(history, scans(history).map(|it| it.op)),
        },
        advice: format!(
            "scans such as #{} do not return their keys in the order of their bytes or numbers. If they should, pass --literal; if the \
             store promises no order, write the rows as a map and leave out scans with a limit; if another, record keys that sort as it does",
            example.op.index
        ),
    })
}

/// SQL's `LIKE` takes `_` in a prefix for any character, and often ignores case.
pub(super) fn patterns(history: &History) -> Option<Doubt> {
    fn has_near_miss<'a>(scan: &Scan<'_>, keys: impl Iterator<Item = &'a Value>) -> bool {
        let Some(prefix) = scan.part("prefix").and_then(Value::as_str) else { return false };
        let fits = |(wanted, its): (char, char)| wanted == '_' || wanted.eq_ignore_ascii_case(&its);
        let mut others = keys.filter_map(Value::as_str).filter(|key| !key.starts_with(prefix));
        others.any(|key| key.len() >= prefix.len() && prefix.chars().zip(key.chars()).all(fits))
    }
    let clears = history.ops().filter(|op| op.f == "delete-range").map(|op| Scan {
        op,
        range: op.input,
        rows: op.output,
        is_predicate: false,
    });
    let keys =
        history.function("delete-range").map(|_| HashSet::<_>::from_iter(history.keys())).unwrap_or_default();
    let clear = clears.filter(|it| has_near_miss(it, keys.iter().copied())).nth(SYSTEMATIC - 1);
    let inexact = || scans(history).filter(|it| has_near_miss(it, it.keys()));
    // No reading of such a delete is known.
    let (example, other) = match clear {
        Some(clear) => (clear, super::without_effects(history)),
        None => (inexact().nth(SYSTEMATIC - 1)?, without(history, inexact().map(|it| it.op))),
    };
    Some(Doubt {
        other,
        advice: format!(
            "operations such as #{} may match {} as SQL's LIKE does: without case, or with any character for `_`. If they should, use keys \
             that do not differ only so; if not, pass --literal",
            example.op.index, example.range
        ),
    })
}

/// If no scan ever returns a key within its range, the bounds may be patterns or encoded.
pub(super) fn unrelated_bounds(history: &History) -> Option<Doubt> {
    let example = scans(history).filter(|it| it.keys().next().is_some()).nth(SYSTEMATIC * SYSTEMATIC)?;
    let is_outside = |scan: &Scan<'_>, key: &Value| {
        let ([from, to], prefix) = (scan.bounds(), scan.part("prefix").and_then(Value::as_str));
        key.as_str().is_some_and(|text| {
            from.is_some_and(|it| key < it)
                || to.is_some_and(|it| key > it)
                || prefix.is_some_and(|it| !text.starts_with(it))
        })
    };
    scans(history).all(|scan| scan.keys().all(|key| is_outside(&scan, key))).then_some(())?;
    let advice = format!(
        "no scan returns a key within its range, such as {}. Write bounds as the keys are written, or pass --literal",
        example.range
    );
    Some(Doubt { other: super::without_effects(history), advice })
}

/// Scans may return keys with a prefix, or as the client prints them.
pub(super) fn other_keys(history: &History) -> Option<Doubt> {
    let example = scans(history).filter(|it| it.keys().next().is_some()).nth(SYSTEMATIC - 1)?;
    let used: HashSet<&Value> = history.ops().flat_map(|op| steps(&op)).map(|(_, key, _)| key).collect();
    let key = example
        .keys()
        .next()
        .filter(|_| scans(history).flat_map(|it| it.keys()).all(|key| !used.contains(key)))?;
    Some(Doubt {
        other: without(history, scans(history).map(|it| it.op)),
        advice: format!(
            "scans return only keys that no other operation uses, such as {key}. Record keys alike everywhere, or pass --literal"
        ),
    })
}

/// `SADD`, `RPUSH` and `LPOP` take or return several elements at once.
pub(super) fn batches(history: &History) -> Option<Doubt> {
    fn parts(value: &Value) -> &[Value] {
        value.as_list().unwrap_or_default()
    }
    fn element<'a>(op: &Op<'a>) -> &'a Value {
        match op.f {
            "add" | "remove" | "enqueue" | "push" => op.input,
            "dequeue" | "pop" => op.output,
            _ => &Value::Nil,
        }
    }
    history.ops().find(|op| element(op).as_list().is_some())?;
    let read = history.ops().filter(|op| matches!(op.f, "read" | "drain")).flat_map(|op| parts(op.output));
    let elements: HashSet<&Value> =
        history.ops().map(|op| element(&op)).chain(read).filter(|it| !it.is_nil()).collect();
    let is_taken = |op: &Op<'_>| matches!(op.f, "dequeue" | "pop");
    let added: HashSet<&Value> = history.ops().filter(|op| !is_taken(op)).map(|op| element(&op)).collect();
    let is_regrouped = |op: &Op<'_>| {
        is_taken(op)
            && parts(op.output).len() > 1
            && !added.contains(op.output)
            && parts(op.output).iter().all(|it| added.contains(&Value::list([it.clone()])))
    };
    let is_batch =
        |op: &Op<'_>| parts(element(op)).iter().any(|part| elements.contains(part)) || is_regrouped(op);
    let example = history.ops().find(is_batch)?;
    let keys: HashSet<&Value> =
        history.ops().filter(|op| element(op).as_list().is_some()).map(|op| op.key).collect();
    Some(Doubt {
        other: without(
            history,
            history.ops().filter(|op| op.outcome == Outcome::Ok && keys.contains(op.key)),
        ),
        advice: format!(
            "operation #{}, `{}`, has the list {}. If these are several elements, record one operation for each; if it wraps one, \
             record only that; if the list itself is what the store holds, pass --literal",
            example.index,
            example.f,
            element(&example)
        ),
    })
}

/// SQL's `INSERT OR IGNORE` succeeds without effect if the row exists.
pub(super) fn ignored_inserts(history: &History) -> Option<Doubt> {
    history.function("insert")?;
    let mut used = HashSet::new();
    let writes = history
        .ops()
        .filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "insert" | "write") && !op.key.is_nil());
    let again =
        Vec::from_iter(writes.filter(|op| {
            !used.insert(op.key) && op.f == "insert" && !matches!(op.output, Value::Bool(true))
        }));
    let advice = format!(
        "the history is invalid only if inserts such as #{} overwrite a row. If they should, pass --literal; if not, record whether \
         they wrote, and pass --function insert=put-if-absent",
        again.get(SYSTEMATIC - 1)?.index
    );
    Some(Doubt { other: without(history, again.into_iter()), advice })
}

/// Whether a history of `put` and `get` without keys looks like one of Python's queues, which have these names: no value is got twice.
pub(in crate::check) fn may_be_queue(history: &History, origins: &Origins) -> bool {
    // A few reads of a register may all differ by chance.
    const TAKEN_MIN: usize = 20;
    if history.is_keyed() || origins.has(|f| !matches!(f, "put" | "get")) {
        return false;
    }
    let taken =
        Vec::from_iter(history.ops().filter(|op| op.f == "read" && !op.output.is_nil()).map(|op| op.output));
    taken.len() >= TAKEN_MIN && HashSet::<_>::from_iter(&taken).len() == taken.len()
}
