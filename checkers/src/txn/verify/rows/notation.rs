//! Operations on rows and their predicates, read once more.

use std::collections::{BTreeMap, BTreeSet};

use squall_history::{Op, Outcome, Value};

/// A step of a transaction. Nil stands for an absent row.
pub(super) enum Act {
    Put(Value, Value),
    /// The key, and what its value was or was not.
    Get(Value, Test),
    /// The predicate as `rp` writes it, and the rows. A listing has nil for their values.
    Find(Value, Vec<(Value, Value)>),
    /// A delete of the keys that match. [`read`] replaces it by a `Put` for each.
    Clear(Value),
}

impl Act {
    pub fn reads(&self) -> bool {
        !matches!(self, Act::Put(..))
    }

    pub fn keys(&self) -> Vec<&Value> {
        match self {
            Act::Put(key, _) | Act::Get(key, _) => vec![key],
            Act::Find(_, rows) => rows.iter().map(|(key, _)| key).collect(),
            Act::Clear(_) => Vec::new(),
        }
    }
}

#[derive(Clone)]
pub(super) enum Test {
    Is(Value),
    IsNot(Value),
    Missed(Value),
}

impl Test {
    pub fn passes(&self, key: &Value, value: &Value) -> bool {
        match self {
            Test::Is(seen) => seen == value,
            Test::IsNot(other) => other != value,
            Test::Missed(predicate) => matches(predicate, key, value) != Some(true),
        }
    }
}

/// The initial rows, and the value of all other keys.
#[derive(Default)]
pub(super) struct Given {
    pub rows: BTreeMap<Value, Value>,
    pub other: Value,
}

fn named(list: &Value) -> Option<(&str, &[Value])> {
    let (name, rest) = list.as_list()?.split_first()?;
    Some((name.as_str()?, rest))
}

/// `None` if the predicate cannot be read.
fn matches(predicate: &Value, key: &Value, value: &Value) -> Option<bool> {
    if *predicate == Value::Bool(true) || predicate.as_str() == Some("true") {
        return Some(!value.is_nil());
    }
    let holds = match named(predicate)? {
        ("and", all) => {
            all.iter().map(|it| matches(it, key, value)).collect::<Option<Vec<_>>>()?.iter().all(|&it| it)
        }
        ("range", [from, to] | [from, to, _]) => (from.is_nil() || from <= key) && (to.is_nil() || key < to),
        ("from", [bound]) => key >= bound,
        ("after", [bound]) => key > bound,
        ("to", [bound]) => key < bound,
        ("through", [bound]) => key <= bound,
        ("limit" | "reverse" | "sorted" | "keys-only", [_]) => true,
        ("prefix", [text]) => {
            key.as_str().unwrap_or_default().starts_with(text.as_str()?) && key.as_str().is_some()
        }
        ("mod", [m, r]) => value
            .as_int()
            .and_then(|n| n.checked_rem_euclid(m.as_int()?))
            .is_some_and(|n| Some(n) == r.as_int()),
        ("=", [other]) => value == other,
        ("!=" | "not=", [other]) => value != other,
        ("<", [other]) => value < other,
        ("<=", [other]) => value <= other,
        (">", [other]) => value > other,
        (">=", [other]) => value >= other,
        _ => return None,
    };
    Some(holds && !value.is_nil())
}

fn limit(predicate: &Value) -> Option<i64> {
    match named(predicate)? {
        ("and", all) => all.iter().filter_map(limit).min(),
        ("range", [_, _, limit]) | ("limit", [limit]) => limit.as_int(),
        _ => None,
    }
}

/// Whether a predicate has this flag.
fn is(predicate: &Value, flag: &str) -> bool {
    match named(predicate) {
        Some(("and", all)) => all.iter().any(|part| is(part, flag)),
        other => other == Some((flag, &[Value::Bool(true)])),
    }
}

/// A value that any row may have.
const ANY: &Value = &Value::Bool(true);

/// What each reading step saw of other transactions, key by key. `None` if the transaction is impossible by itself.
pub(super) fn tests<'a>(
    acts: &'a [Act],
    keys: impl Iterator<Item = &'a Value> + Clone,
    forgives_internal: bool,
) -> Option<Vec<(usize, &'a Value, Test)>> {
    let (mut own, mut all, mut step) = (BTreeMap::new(), Vec::new(), 0);
    for act in acts {
        let seen: Vec<(&Value, Test)> = match act {
            Act::Put(key, value) => {
                own.insert(key, value);
                continue;
            }
            Act::Clear(_) => return None,
            Act::Get(key, test) => vec![(key, test.clone())],
            Act::Find(predicate, rows) => {
                let found: BTreeMap<&Value, &Value> = rows.iter().map(|(key, value)| (key, value)).collect();
                let most = limit(predicate).unwrap_or(i64::MAX);
                let are_matches = found.iter().all(|(key, value)| {
                    matches(predicate, key, if value.is_nil() { ANY } else { value }) == Some(true)
                });
                let mut in_order = Vec::from_iter(found.keys().copied());
                if is(predicate, "reverse") {
                    in_order.reverse();
                }
                let is_shuffled =
                    is(predicate, "sorted") && !rows.iter().map(|row| &row.0).eq(in_order.iter().copied());
                if !are_matches || is_shuffled || found.len() < rows.len() || rows.len() as i64 > most {
                    return None;
                }
                let last = in_order.last().filter(|_| rows.len() as i64 == most);
                let is_reached =
                    |key: &&Value| last.is_none_or(|last| (key < last) != is(predicate, "reverse"));
                let missed = keys.clone().filter(|key| !found.contains_key(key) && is_reached(key));
                let missed: Vec<_> = missed.map(|key| (key, Test::Missed(predicate.clone()))).collect();
                let test = |value: &Value| {
                    if value.is_nil() { Test::IsNot(Value::Nil) } else { Test::Is(value.clone()) }
                };
                found.into_iter().map(|(key, value)| (key, test(value))).chain(missed).collect()
            }
        };
        for (key, test) in seen {
            match own.get(key) {
                Some(value) if test.passes(key, value) => {}
                Some(_) if !forgives_internal => return None,
                Some(_) if matches!(test, Test::Missed(_)) => {}
                _ => all.push((step, key, test)),
            }
        }
        step += 1;
    }
    Some(all)
}

type Read<'a> = Vec<(Op<'a>, Vec<Act>)>;

/// The steps of each operation, and the state before them. `model` names the data type of a linearizable object.
pub(super) fn read<'a>(
    ops: Vec<Op<'a>>,
    model: Option<&str>,
    initial: &Value,
    nil_reads_unknown: bool,
) -> Result<(Read<'a>, Given), String> {
    let mut all: Read<'a> = Vec::new();
    for op in &ops {
        let mut acts = acts(op, model).ok_or_else(|| {
            format!("#{} cannot be read; repeat the flags that renamed words for `check`", op.index)
        })?;
        acts.retain(|act| {
            !(nil_reads_unknown && op.f != "cas" && matches!(act, Act::Get(_, Test::Is(Value::Nil))))
        });
        all.push((*op, acts));
    }
    let mut given = Given::default();
    match initial
        .as_map()
        .filter(|_| !model.is_some_and(|model| model.ends_with("register") && model != "multi-register"))
    {
        Some(rows) => given.rows.extend(rows.iter().cloned()),
        None if model == Some("set") => {}
        None => given.other = initial.clone(),
    }
    // The objects of JSON cannot tell the key 1 from "1", so their keys are of the kind of all others.
    let items = all
        .iter()
        .filter(|(op, _)| op.f != "init")
        .flat_map(|(_, acts)| acts)
        .filter(|act| !matches!(act, Act::Find(..)));
    let mut kinds: Vec<bool> =
        items.flat_map(Act::keys).filter(|key| !key.is_nil()).map(|key| key.as_int().is_some()).collect();
    if kinds.is_empty() {
        let listings = all.iter().filter(|(op, _)| op.f == "scan" && op.output.as_list().is_some());
        kinds.extend(
            listings.flat_map(|(_, acts)| acts).flat_map(Act::keys).map(|key| key.as_int().is_some()),
        );
    }
    if model.is_none() && kinds.contains(&true) != kinds.contains(&false) {
        let are_numbers = kinds[0];
        let usual = |key: &Value| match key.as_int() {
            Some(number) if !are_numbers => Value::str(number.to_string()),
            _ => key
                .as_str()
                .filter(|_| are_numbers)
                .and_then(|text| text.parse().ok())
                .map_or_else(|| key.clone(), Value::Int),
        };
        given.rows = given.rows.iter().map(|(key, value)| (usual(key), value.clone())).collect();
        for act in all.iter_mut().flat_map(|(_, acts)| acts) {
            match act {
                Act::Put(key, _) | Act::Get(key, _) => *key = usual(key),
                Act::Find(_, rows) => rows.iter_mut().for_each(|(key, _)| *key = usual(key)),
                Act::Clear(_) => {}
            }
        }
    }
    let named = all.iter().flat_map(|(_, acts)| acts).flat_map(Act::keys);
    let keys: BTreeSet<Value> = named.chain(given.rows.keys()).cloned().collect();
    for (_, acts) in &mut all {
        let spelled_out = std::mem::take(acts).into_iter().flat_map(|act| match act {
            Act::Clear(range) => {
                let within = keys.iter().filter(|key| matches(&range, key, ANY) == Some(true));
                within.map(|key| Act::Put(key.clone(), Value::Nil)).collect()
            }
            other => vec![other],
        });
        *acts = spelled_out.collect();
    }
    while all.len() > 1 && all[0].0.f == "init" && all[0].0.completed < all[1].0.invoked {
        for act in all.remove(0).1 {
            let Act::Put(key, value) = act else { continue };
            given.rows.insert(key, value);
        }
    }
    Ok((all, given))
}

fn rows(written: &Value) -> Option<Vec<(Value, Value)>> {
    let row = |row: &Value| row.as_pair().map_or((row.clone(), Value::Nil), |(k, v)| (k.clone(), v.clone()));
    written.as_map().map(<[_]>::to_vec).or_else(|| Some(written.as_list()?.iter().map(row).collect()))
}

/// A range as a predicate. `first` is a lower bound that stands beside it.
fn range(first: &Value, bounds: &Value, is_sorted: bool) -> Value {
    let pair = |name: &str, part: &Value| Value::list([name.into(), part.clone()]);
    let mut all = vec!["and".into(), pair("sorted", &is_sorted.into())];
    all.extend((!first.is_nil()).then(|| pair("from", first)));
    match (bounds.as_map(), bounds.as_list()) {
        (Some(parts), _) => {
            let given = parts.iter().filter(|(_, part)| !part.is_nil());
            all.extend(given.map(|(name, part)| Value::list([name.clone(), part.clone()])));
        }
        (_, Some(bounds)) if first.is_nil() => {
            all.push(Value::list([&[Value::str("range")], bounds].concat()))
        }
        _ => all.extend((!bounds.is_nil()).then(|| pair("to", bounds))),
    }
    Value::list(all)
}

fn scan(first: &Value, bounds: &Value, found: &Value) -> Option<Act> {
    Some(Act::Find(range(first, bounds, found.as_list().is_some()), rows(found)?))
}

fn delete(key: &Value, answer: &Value) -> Vec<Act> {
    let part = |name: &str| {
        answer.as_map()?.iter().find(|(its, _)| its.as_str() == Some(name)).map(|(_, part)| part)
    };
    let test = match (part("found").unwrap_or(answer), part("value")) {
        (Value::Bool(false), _) | (_, Some(Value::Nil)) => {
            return vec![Act::Get(key.clone(), Test::Is(Value::Nil))];
        }
        (_, Some(old)) => Some(Test::Is(old.clone())),
        _ => part("found").map(|_| Test::IsNot(Value::Nil)),
    };
    test.map(|test| Act::Get(key.clone(), test))
        .into_iter()
        .chain([Act::Put(key.clone(), Value::Nil)])
        .collect()
}

fn delete_range(first: &Value, bounds: &Value, answer: &Value) -> Vec<Act> {
    let range = range(first, bounds, false);
    let Some(rows) = rows(answer) else { return vec![Act::Clear(range)] };
    let puts = Vec::from_iter(rows.iter().map(|(key, _)| Act::Put(key.clone(), Value::Nil)));
    [Act::Find(range, rows)].into_iter().chain(puts).collect()
}

fn acts(op: &Op<'_>, model: Option<&str>) -> Option<Vec<Act>> {
    let is_answered = op.outcome == Outcome::Ok;
    let key = if model.is_some() { Value::Nil } else { op.key.clone() };
    let names = ["r", "read", "get", "w", "write", "put", "insert", "delete", "delete-range", "rp", "scan"];
    let answer = if op.output == op.input { &Value::Nil } else { op.output };
    let first = op.input.as_list().and_then(|all| named(all.first()?));
    let has_steps = model.is_none()
        && op.key.is_nil()
        && first.is_some_and(|(name, rest)| names.contains(&name) && !rest.is_empty());
    Some(match op.f {
        "init" => rows(op.input)?.into_iter().map(|(key, value)| Act::Put(key, value)).collect(),
        _ if has_steps => steps(op)?,
        "read" | "r" | "get" | "scan" if !is_answered => Vec::new(),
        "add" if model == Some("set") => vec![Act::Put(op.input.clone(), Value::Bool(true))],
        "remove" if model == Some("set") => vec![Act::Put(op.input.clone(), Value::Nil)],
        "read" if model == Some("set") => {
            let elements = op.output.as_list()?.iter().map(|element| (element.clone(), Value::Bool(true)));
            vec![Act::Find(Value::Bool(true), elements.collect())]
        }
        "read" | "r" | "get" => vec![Act::Get(key, Test::Is(op.output.clone()))],
        "write" | "w" | "put" | "insert" => vec![Act::Put(key, op.input.clone())],
        "delete" => delete(if key.is_nil() { op.input } else { &key }, answer),
        "delete-range" => delete_range(&key, op.input, answer),
        "cas" => match op.input.as_pair()? {
            (old, _) if is_answered && op.output.as_str() == Some("mismatch") => {
                vec![Act::Get(key, Test::IsNot(old.clone()))]
            }
            (old, new) => vec![Act::Get(key.clone(), Test::Is(old.clone())), Act::Put(key, new.clone())],
        },
        "scan" => vec![scan(&key, op.input, op.output)?],
        _ => steps(op)?,
    })
}

fn steps(op: &Op<'_>) -> Option<Vec<Act>> {
    let is_answered = op.outcome == Outcome::Ok && !op.output.is_nil();
    let mut acts = Vec::new();
    for step in if is_answered { op.output } else { op.input }.as_list()? {
        let (name, rest) = named(step)?;
        let is_condition = |it: &Value| name == "delete" && it.to_string() == r#"{"found":true}"#;
        let answer =
            rest.get(1).filter(|it| op.outcome == Outcome::Ok || is_condition(it)).unwrap_or(&Value::Nil);
        if name.starts_with("delete") {
            let first = rest.first()?;
            acts.extend(if name == "delete" {
                delete(first, answer)
            } else {
                delete_range(&Value::Nil, first, answer)
            });
            continue;
        }
        acts.push(match (name, rest) {
            ("w" | "write" | "put" | "insert", [key, value]) => Act::Put(key.clone(), value.clone()),
            ("r" | "read" | "get" | "rp" | "scan", _) if !is_answered => continue,
            ("r" | "read" | "get", [key, seen @ ..]) => {
                Act::Get(key.clone(), Test::Is(seen.first().cloned().unwrap_or_default()))
            }
            ("rp", [predicate, found]) => {
                matches(predicate, &Value::Nil, &Value::Nil)?;
                Act::Find(predicate.clone(), rows(found)?)
            }
            ("scan", [bounds, found]) => scan(&Value::Nil, bounds, found)?,
            _ => return None,
        });
    }
    Some(acts)
}
