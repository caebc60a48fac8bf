//! Keys, arguments and processes that may not be what a model takes them for.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use squall_history::internal::{clues, with_values, without_sessions};
use squall_history::{History, Op, Outcome, Value};

use super::reads::{READS, without};
use super::{Doubt, SYSTEMATIC};
use crate::check::checker::By;

/// So many parts of a structure are tried.
const PARTS_MAX: usize = 4;

/// Processes that squall has assigned are neither sessions nor the owners of locks.
pub(super) fn assigned_processes(history: &History, by: &By) -> Option<Doubt> {
    let is_of_owners = history.function("acquire").is_some() && !matches!(by.model(), "mutex" | "semaphore");
    // An export gives each such operation its own.
    let are_own =
        || history.len() > SYSTEMATIC * SYSTEMATIC && history.ops().all(|op| op.process == op.index);
    let are_assigned =
        clues(history).has_assigned_processes && history.ops().any(|op| op.process != history.op(0).process);
    let other = match by {
        _ if is_of_owners && (are_assigned || are_own()) => {
            without(history, history.ops().filter(|op| op.outcome == Outcome::Ok))
        }
        By::Any(..) | By::Transactions(..) | By::Workload(..) if are_assigned => {
            without_sessions(history.clone())
        }
        _ => return None,
    };
    let advice = "the verdict depends on which client has sent each operation, and the history does not say so; give each thread its own `process`";
    Some(Doubt { other, advice: advice.to_owned() })
}

/// A table may have the value that was read in the column of written values, and nothing in that of results.
pub(super) fn answers_of_reads(history: &History) -> Option<Doubt> {
    let reads = || history.ops().filter(|op| op.outcome == Outcome::Ok && READS.contains(&op.f));
    let arguments = HashSet::<&Value>::from_iter(
        reads().filter(|op| op.input != op.output && op.input != op.key).map(|op| op.input),
    );
    let first = reads().find(|op| !op.input.is_nil()).filter(|_| arguments.len() > 1)?;
    let says_nothing =
        |op: Op<'_>| op.output.is_nil() || op.output.as_bool().is_some() || op.output == first.output;
    reads().all(says_nothing).then(|| Doubt {
        other: without(history, reads()),
        advice: format!(
            "operation #{}, `{}`, has the argument {}, and no such operation answers a value. Record what it has read as its `output`",
            first.index, first.f, first.input
        ),
    })
}

/// Where one field stands for argument and answer, an increment may have the sum in it. A decrement may have its amount with a sign.
pub(super) fn sums_as_amounts(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    let is_change = |op: &Op<'_>| matches!(op.f, "add" | "increment" | "decrement");
    let example =
        history.ops().filter(is_change).filter(|op| op.input.as_int().is_some()).nth(SYSTEMATIC - 1)?;
    let with_amounts = |amount: fn(&Op<'_>) -> Option<i64>| {
        history
            .ops()
            .filter(is_change)
            .find(|op| amount(op).is_some_and(|it| Some(it) != op.input.as_int()))?;
        Some(with_values(history, |op| {
            amount(op).filter(|_| is_change(op)).map(|it| [op.key.clone(), it.into(), it.into()])
        }))
        .filter(&is_valid)
    };
    let by_one = with_amounts(|op| (op.output == op.input).then_some(1))
        .or_else(|| with_amounts(|op| op.input.is_nil().then_some(0)));
    Some(Doubt {
        other: by_one.or_else(|| {
            with_amounts(|op| op.input.as_int()?.checked_abs().filter(|_| op.f == "decrement"))
        })?,
        advice: format!(
            "the history is invalid only if values such as {} of operation #{} are amounts, and a missing one is 1. Record each amount as `input`, for a decrement \
             without its sign, and the sum as `output`; or pass --literal",
            example.input, example.index
        ),
    })
}

fn has_amount(op: &Op<'_>) -> bool {
    matches!(op.f, "increment" | "decrement" | "acquire" | "release") && op.input.as_int().is_some()
}

/// The argument of an increment or of a semaphore may be an unset field, or name its caller.
pub(super) fn unused_amounts(history: &History) -> Option<Doubt> {
    let example = history.ops().find(|op| has_amount(op) && *op.input != Value::Int(1))?;
    Some(Doubt {
        other: with_values(history, |op| {
            has_amount(op).then(|| {
                [op.key.clone(), 1.into(), if op.output == op.input { 1.into() } else { op.output.clone() }]
            })
        }),
        advice: format!(
            "the verdict depends on whether arguments such as {} of operation #{} are amounts. If not, leave them out; if so, leave out \
             operations with the amount 0, and pass --literal",
            example.input, example.index
        ),
    })
}

/// Whether no permit is acquired by some call, or nothing is ever counted.
pub(super) fn takes_nothing(history: &History) -> bool {
    let (calls, zero) = (|| history.ops().filter(has_amount), Value::Int(0));
    calls().all(|op| *op.input == zero) || calls().any(|op| op.f == "acquire" && *op.input == zero)
}

/// One of the first parts of a structure. Any other value is its own only part.
fn part(value: &Value, at: usize) -> Option<&Value> {
    match (value.as_list(), value.as_map()) {
        (Some(items), _) => items.get(at),
        (_, Some(fields)) => fields.get(at).map(|it| &it.1),
        _ => (at == 0 && !value.is_nil()).then_some(value),
    }
}

/// Without keys, a part that all arguments have may name the object, unless it only tells the process.
pub(super) fn names_of_objects(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    let shortest = history
        .ops()
        .take_while(|_| !history.is_keyed())
        .map(|op| op.input)
        .min_by_key(|it| it.as_map().map(<[_]>::len))?;
    let processes = HashSet::<u32>::from_iter(history.ops().map(|op| op.process)).len();
    (0..PARTS_MAX).find_map(|at| {
        let name = |op: &Op<'_>| match shortest.as_map().zip(op.input.as_map()) {
            Some((fields, own)) => own.iter().find(|it| fields.get(at).is_some_and(|field| field.0 == it.0)).map(|it| it.1.clone()),
            None => part(op.input, at).cloned(),
        };
        let uses: HashSet<(Value, u32)> = history.ops().map(|op| Some((name(&op)?, op.process))).collect::<Option<_>>()?;
        let names = HashSet::<_>::from_iter(uses.iter().map(|it| &it.0)).len();
        let has_named_reads = history.ops().all(|op| !READS.contains(&op.f)) || history.ops().any(|op| READS.contains(&op.f) && op.input != op.output);
        (has_named_reads && names > 1 && 8 * names <= history.len() && (uses.len() > processes || processes == history.len())).then_some(())?;
        let other = with_values(history, |op| {
            let name = name(op)?;
            let input = if name == *op.input { Value::Nil } else { op.input.clone() };
            Some([name, input.clone(), if op.output == op.input && !READS.contains(&op.f) { input } else { op.output.clone() }])
        });
        let advice = format!(
            "the history is invalid only if all operations use one object. If arguments such as {shortest} name it, record that name as `key`; \
             if not, pass --literal"
        );
        is_valid(&other).then_some(Doubt { other, advice })
    })
}

/// The scalars of a reply by their paths, also where it is JSON within a text.
fn leaves(value: &Value, path: &str) -> Vec<(String, Value)> {
    let named = value
        .as_map()
        .unwrap_or_default()
        .iter()
        .map(|(name, part)| (name.as_str().unwrap_or_default().to_lowercase(), part));
    let parts = named.chain(
        value.as_list().unwrap_or_default().iter().enumerate().map(|(at, part)| (at.to_string(), part)),
    );
    match value.as_str().filter(|it| it.starts_with('{')).and_then(|it| serde_json::from_str(it).ok()) {
        Some(inner) => leaves(&inner, path),
        None if value.as_str().is_some_and(|it| it.contains(' ')) => leaves(
            &Value::list(Vec::from_iter(value.as_str().unwrap_or_default().split(' ').map(Value::from))),
            path,
        ),
        None if parts.clone().next().is_none() => vec![(path.to_owned(), value.clone())],
        None => parts.flat_map(|(name, part)| leaves(part, &format!("{path}/{name}"))).collect(),
    }
}

/// Replies differ in their times even if their ids are equal.
pub(super) fn wrapped_ids(history: &History) -> Option<Doubt> {
    let answered = || history.ops().filter(|op| op.outcome == Outcome::Ok);
    let example = history
        .function("generate")
        .filter(|_| !super::is_of_jepsen(history))
        .and_then(|_| answered().next())?;
    leaves(example.output, "").get(1)?;
    let (mut columns, all) = (BTreeMap::<String, HashSet<Value>>::new(), answered().count());
    answered()
        .flat_map(|op| leaves(op.output, ""))
        .for_each(|(path, part)| _ = columns.entry(path).or_default().insert(part));
    // The parts of a composite id, such as a node and its counter, all repeat.
    let has_unique_part = columns.values().any(|it| it.len() == all);
    let named = columns.keys().find(|path| path.ends_with("/id") || path.ends_with("/value"));
    let path = named.or_else(|| {
        columns.iter().find(|it| has_unique_part && (all / 10 + 2..all).contains(&it.1.len())).map(|it| it.0)
    })?;
    let id = |op: &Op<'_>| leaves(op.output, "").into_iter().find(|it| it.0 == *path).map(|it| it.1);
    Some(Doubt {
        other: with_values(history, |op| Some([op.key.clone(), op.input.clone(), id(op)?])),
        advice: format!(
            "answers such as {} are unique only as a whole. If the id is one part, record only the id; if it is the whole, pass \
             --ignore-answers generate",
            example.output
        ),
    })
}

/// A client may print the key of one function as a text, and that of another as a number.
pub(super) fn keys_of_two_types(history: &History) -> Option<Doubt> {
    let keys = HashSet::<&Value>::from_iter(history.keys());
    let as_text = |key: &Value| {
        key.as_int().map(|number| Value::str(number.to_string())).filter(|it| keys.contains(it))
    };
    let example = history.keys().iter().find(|key| as_text(key).is_some())?;
    Some(Doubt {
        other: with_values(history, |op| Some([as_text(op.key)?, op.input.clone(), op.output.clone()])),
        advice: format!(
            "the history is invalid only if {example} and \"{example}\" are different keys. Record keys alike everywhere, or pass --literal"
        ),
    })
}

/// A store of texts returns 7 as "7", which a `cas` then expects.
pub(super) fn values_of_two_types(history: &History) -> Option<Doubt> {
    let calls = || history.ops().filter(|op| op.f == "cas").filter_map(|op| op.input.as_pair());
    let writes =
        history.function("cas").map(|_| history.ops().filter(|op| op.f == "write").map(|op| op.input))?;
    let values = HashSet::<&Value>::from_iter(calls().flat_map(|(old, new)| [old, new]).chain(writes));
    let number = |text: &Value| {
        serde_json::from_str::<Value>(text.as_str()?)
            .ok()
            .filter(|it| it != text && !it.is_nil() && values.contains(it))
    };
    let example =
        calls().flat_map(|(old, new)| [old, new]).filter(|it| number(it).is_some()).nth(SYSTEMATIC - 1)?;
    let advice = format!(
        "values such as {example} occur both as texts and as numbers. If the store does not tell them apart, record them alike; if it \
             does, pass --literal"
    );
    Some(Doubt { other: super::without_effects(history), advice })
}

/// A priority queue may return its greatest element first, or compare only one part of each.
pub(super) fn other_priorities(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    // With fewer elements, some order fits by chance.
    const ELEMENTS_MIN: usize = 10;

    let example =
        history.ops().filter(|op| op.f == "dequeue" && !op.output.is_nil()).nth(ELEMENTS_MIN - 1)?.output;
    let exits = HashMap::<&Value, u32>::from_iter(
        history.ops().filter(|op| op.f == "dequeue").map(|op| (op.output, op.index)),
    );
    // Texts are compared by the number with which they begin, if they have one.
    let priority = |element: &Value, at: usize| {
        let whole = part(element, at)?;
        let text = whole.as_str().map_or_else(|| whole.to_string(), str::to_owned);
        let number = text.split(|c: char| !c.is_ascii_digit() && !"-.".contains(c)).next()?.parse::<f64>();
        Some(number.map_or_else(|_| whole.clone(), |it| Value::Int((it * 1e6) as i64)))
    };
    let ordered = |(at, is_reverse): (usize, bool)| {
        part(example, at)?;
        let all = Vec::from_iter(BTreeSet::from_iter(history.ops().filter_map(|op| priority(op.input, at))));
        // Equal priorities may leave in any order.
        let ranked = |element: &Value| {
            let rank = priority(element, at).and_then(|it| all.binary_search(&it).ok());
            let priority = rank.map(|it| Value::Int(if is_reverse { -(it as i64) } else { it as i64 }));
            let exit = i64::from(exits.get(element).copied().unwrap_or(u32::MAX));
            priority.map_or(element.clone(), |it| Value::list([it, exit.into(), element.clone()]))
        };
        Some(with_values(history, |op| {
            (op.f != "drain").then(|| [op.key.clone(), ranked(op.input), ranked(op.output)])
        }))
    };
    Some(Doubt {
        other: (0..PARTS_MAX).flat_map(|at| [(at, false), (at, true)]).filter_map(ordered).find(is_valid)?,
        advice: format!(
            "the history is invalid only if elements such as {example} are compared as a whole, and the least leaves first. If they should be, \
             pass --literal; if not, record only their priorities, negated if the greatest leaves first"
        ),
    })
}
