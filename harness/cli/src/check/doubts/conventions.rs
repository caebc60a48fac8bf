//! Violations that are so regular that the store may simply have another convention. `--literal` says that it has not.

use std::collections::{HashMap, HashSet};

use squall_history::internal::{Rewritten, rewritten};
use squall_history::{History, NEVER, Op, Outcome, Value};

use super::ranges::{Bounds, CLOSED, with_bounds};
use super::reads::without;
use super::{Doubt, SYSTEMATIC, with_upper_bounds};
use crate::check::answers::Origins;

/// Whether a scan has answered, alone or in a transaction.
pub(in crate::check) fn has_scans(history: &History) -> bool {
    scans(history).next().is_some()
}

/// A scan that has answered, alone or in a transaction.
struct Scan<'a> {
    op: Op<'a>,
    range: &'a Value,
    rows: &'a Value,
}

impl<'a> Scan<'a> {
    fn keys(&self) -> impl Iterator<Item = &'a Value> + use<'a> {
        let listed = self
            .rows
            .as_list()
            .unwrap_or_default()
            .iter()
            .map(|row| row.as_pair().map_or(row, |(key, _)| key));
        listed.chain(self.rows.as_map().unwrap_or_default().iter().map(|(key, _)| key))
    }

    fn part(&self, wanted: &str) -> Option<&'a Value> {
        self.range.as_map()?.iter().find(|(name, _)| name.as_str() == Some(wanted)).map(|(_, part)| part)
    }

    fn has_its_upper_bound(&self) -> bool {
        let bound = self.part("to").or_else(|| self.range.as_list()?.get(1)).unwrap_or(self.range);
        self.keys().any(|key| key == bound)
    }

    fn is_out_of_order(&self) -> bool {
        let is_reverse = self.part("reverse") == Some(&Value::Bool(true));
        self.rows.as_list().is_some()
            && !self.keys().is_sorted_by(|a, b| if is_reverse { a >= b } else { a <= b })
    }
}

/// The function, the key or range, and the value of an operation or of each of its steps.
fn steps<'a>(op: &Op<'a>) -> Vec<(&'a str, &'a Value, &'a Value)> {
    let step = |step: &'a Value| match step.as_list()? {
        [f, key, rest @ ..] => Some((f.as_str()?, key, rest.first().unwrap_or(&Value::Nil))),
        _ => None,
    };
    match op.f {
        "txn" => {
            op.output.as_list().or(op.input.as_list()).unwrap_or_default().iter().filter_map(step).collect()
        }
        "scan" => vec![(op.f, op.input, op.output)],
        _ => vec![(op.f, op.key, op.output)],
    }
}

fn scans(history: &History) -> impl Iterator<Item = Scan<'_>> {
    let answered = history.ops().filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "scan" | "txn"));
    answered.flat_map(|op| {
        steps(&op).into_iter().filter(|step| step.0 == "scan").map(move |(_, range, rows)| Scan {
            op,
            range,
            rows,
        })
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
             --literal; if not, record them as {{\"from\": A, \"through\": B}}",
            example.index
        ),
    })
}

/// A cursor excludes its start, and deletes or reverse scans may have other bounds than scans. `fits` judges a history.
pub(super) fn other_bounds(history: &History, fits: impl Fn(&History) -> bool) -> Option<Doubt> {
    // With few ranges, some reading fits by chance.
    const RANGES_MIN: usize = 10;
    const OPEN: (&str, &str) = ("from", "after");
    const ALL: [(&str, Bounds); 7] = [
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
    ];
    history
        .ops()
        .flat_map(|op| steps(&op))
        .filter(|step| matches!(step.0, "scan" | "delete-range"))
        .nth(RANGES_MIN - 1)?;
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
    let example = scans(history).filter(Scan::is_out_of_order).nth(SYSTEMATIC - 1)?;
    Some(Doubt {
        other: without(history, scans(history).map(|it| it.op)),
        advice: format!(
            "scans such as #{} do not return their keys in the order of their bytes or numbers. If they should, pass --literal; if the \
             store promises no order, write the rows as a map and leave out scans with a limit; if another, record keys that sort as it does",
            example.op.index
        ),
    })
}

/// The collations of SQL compare keys without case, which shows in bounds and limits too.
pub(super) fn without_case(history: &History) -> Option<Doubt> {
    fn lower(value: &Value) -> Value {
        match value {
            Value::Str(text) => Value::str(text.to_lowercase()),
            Value::List(items) => Value::list(Vec::from_iter(items.iter().map(lower))),
            Value::Map(parts) => {
                Value::map(parts.iter().map(|(name, part)| (lower(name), lower(part))).collect())
            }
            other => other.clone(),
        }
    }
    let ranges =
        history.ops().flat_map(|op| steps(&op)).filter(|step| matches!(step.0, "scan" | "delete-range"));
    let mut keys = ranges
        .skip(SYSTEMATIC - 1)
        .take(1)
        .flat_map(|_| history.ops().flat_map(|op| steps(&op)).map(|step| step.1));
    let example = keys.find(|key| key.as_str().is_some() && lower(key) != **key)?;
    let rewrite = |op: &Op<'_>| {
        let f = ["read", "write", "insert", "cas", "delete", "scan", "delete-range", "txn"]
            .into_iter()
            .find(|f| *f == op.f)?;
        Some(Rewritten { f, key: lower(op.key), input: lower(op.input), output: lower(op.output) })
    };
    Some(Doubt {
        other: rewritten(history, rewrite),
        advice: format!(
            "the history is valid only if keys such as {example} are compared without case. If they should be, record them in lower case; \
             if not, pass --literal"
        ),
    })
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

/// A store that was not cleared begins with the rows of an earlier test.
pub(super) fn earlier_rows(history: &History) -> Option<Doubt> {
    let is_read = |f: &str| matches!(f, "r" | "read" | "get" | "scan");
    // For each key, the first invocation of a change and the first completion of one that replaces its value.
    let mut changes: HashMap<&Value, (u32, u32)> = HashMap::new();
    for op in history.ops() {
        for (f, key, _) in steps(&op).into_iter().filter(|step| !is_read(step.0)) {
            let (_, end) = changes.entry(key).or_insert((op.invoked, NEVER));
            if op.outcome == Outcome::Ok && f != "cas" {
                *end = op.completed.min(*end);
            }
        }
    }
    let times = |key: &Value| changes.get(key).copied().unwrap_or((NEVER, NEVER));
    let reads = history
        .ops()
        .filter(|op| op.outcome == Outcome::Ok && matches!(op.f, "read" | "get") && !op.output.is_nil());
    let found = reads
        .map(|op| (op, op.key))
        .chain(scans(history).flat_map(|it| it.keys().map(move |key| (it.op, key))));
    let (example, key) =
        found.filter(|(op, key)| !key.is_nil() && op.completed < times(key).0).nth(SYSTEMATIC - 1)?;
    let early = history.ops().filter(|op| {
        op.outcome == Outcome::Ok && steps(op).iter().any(|(_, key, _)| op.invoked < times(key).1)
    });
    Some(Doubt {
        other: without(history, early),
        advice: format!(
            "operations such as #{} find the key {key} before anybody writes it. If the store began with rows, pass their value or a map \
             of them as --initial; if it began empty, pass --literal",
            example.index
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
    let is_batch = |op: &Op<'_>| parts(element(op)).iter().any(|part| elements.contains(part));
    let example = history.ops().find(is_batch)?;
    let keys: HashSet<&Value> =
        history.ops().filter(|op| element(op).as_list().is_some()).map(|op| op.key).collect();
    Some(Doubt {
        other: without(
            history,
            history.ops().filter(|op| op.outcome == Outcome::Ok && keys.contains(op.key)),
        ),
        advice: format!(
            "operation #{}, `{}`, has the list {}. If these are several elements, record one operation for each; if it is one, \
             pass --literal",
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
