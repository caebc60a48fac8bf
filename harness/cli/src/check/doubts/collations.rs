//! Stores that compare keys or values in another way than their recorded form suggests.

use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

use squall_history::internal::with_values;
use squall_history::{History, Op, Value};
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use super::conventions::{is_ranged, scans, steps};
use super::reads::{loosely, without};
use super::{Doubt, HABIT_MIN, SYSTEMATIC};

/// The first way to compare in which the history is valid.
pub(super) fn fitting(history: &History, is_valid: impl Fn(&History) -> bool + Copy) -> Option<Doubt> {
    without_case(history)
        .filter(|it| is_valid(&it.other))
        .or_else(|| converted_operands(history, is_valid))
        .or_else(|| signed_remainders(history, is_valid))
        .or_else(|| other_orders(history, is_valid))
}

fn all_steps(history: &History) -> impl Iterator<Item = (&str, &Value, &Value)> {
    history.ops().flat_map(|op| steps(&op))
}

fn has_ranges(history: &History) -> bool {
    all_steps(history).filter(|step| is_ranged(step.0)).nth(SYSTEMATIC - 1).is_some()
}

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

/// The collations of SQL ignore case, which shows in rows that two keys share, and in bounds, limits and predicates.
fn without_case(history: &History) -> Option<Doubt> {
    let mut compared = HashSet::<&Value>::from_iter(all_steps(history).map(|step| step.1));
    let are_shared = history.len() >= HABIT_MIN
        && HashSet::<_>::from_iter(compared.iter().copied().map(lower)).len() < compared.len();
    (are_shared || has_ranges(history)).then_some(())?;
    if all_steps(history).any(|step| step.0 == "rp") {
        compared.extend(all_steps(history).filter(|step| !is_ranged(step.0)).map(|step| step.2));
    }
    let example = compared.into_iter().filter(|it| lower(it) != **it).min()?;
    Some(Doubt {
        other: with_values(history, |op| Some([op.key, op.input, op.output].map(lower))),
        advice: format!(
            "the history is valid only if texts such as {example} are compared without case. If they should be, record them in lower case; \
             if not, pass --literal"
        ),
    })
}

/// Gives a key another form.
type Convert = fn(&Value) -> Value;

/// What locales compare first: the digits, and the small letters without their accents.
pub(super) fn letters(text: &str) -> String {
    // Unicode does not decompose these.
    const ALIKE: [(char, &str); 8] =
        [('ß', "ss"), ('æ', "ae"), ('œ', "oe"), ('ø', "o"), ('ł', "l"), ('đ', "d"), ('ð', "d"), ('ı', "i")];
    let bare = text.nfkd().filter(|&c| c.is_alphanumeric() && !is_combining_mark(c));
    bare.flat_map(char::to_lowercase).fold(String::new(), |mut letters, c| {
        match ALIKE.iter().find(|it| it.0 == c) {
            Some((_, plain)) => letters.push_str(plain),
            None => letters.push(c),
        }
        letters
    })
}

/// What MySQL's default collation compares: it keeps punctuation and spaces.
fn unaccented(text: &str) -> String {
    let form = |c: char| {
        if c.is_alphanumeric() || is_combining_mark(c) { letters(&c.to_string()) } else { c.to_string() }
    };
    text.chars().map(form).collect()
}

fn in_text(key: &Value, new: fn(&str) -> String) -> Value {
    key.as_str().map_or_else(|| key.clone(), |it| Value::str(new(it)))
}

/// The ways in which stores compare.
const WAYS: [(&str, Convert); 11] = [
    ("as numbers", |key| {
        let number =
            |text: &str| text.parse().map(Value::Int).ok().or_else(|| Value::float(text.parse().ok()?));
        key.as_str().and_then(number).unwrap_or_else(|| key.clone())
    }),
    ("as texts", |key| {
        if key.as_int().is_some() || key.as_float().is_some() {
            Value::str(key.to_string())
        } else {
            key.clone()
        }
    }),
    ("without the case of ASCII letters", |key| in_text(key, str::to_ascii_lowercase)),
    ("without trailing spaces", |key| in_text(key, |it| it.trim_end().to_owned())),
    ("without case and trailing spaces", |key| in_text(key, |it| it.trim_end().to_lowercase())),
    ("in a normal form of Unicode", |key| in_text(key, |it| it.nfc().collect())),
    ("without case and accents", |key| in_text(key, unaccented)),
    ("without case, accents and trailing spaces", |key| in_text(key, |it| unaccented(it.trim_end()))),
    ("as paths", |key| {
        in_text(key, |it| Vec::from_iter(it.split('/').filter(|part| !matches!(*part, "" | "."))).join("/"))
    }),
    ("without case, accents and punctuation", |key| in_text(key, letters)),
    ("first without case, accents and punctuation", |key| {
        in_text(key, |it| format!("{}\0{it}", letters(it)))
    }),
];

/// The least of these that a conversion changes.
fn changed(all: &HashSet<&Value>, convert: Convert) -> Option<Value> {
    all.iter().copied().filter(|it| convert(it) != **it).min().cloned()
}

/// The least of these that a conversion makes equal to another.
fn shared(all: &HashSet<&Value>, convert: Convert) -> Option<Value> {
    let mut forms = HashMap::<Value, usize>::new();
    all.iter().for_each(|it| *forms.entry(convert(it)).or_default() += 1);
    all.iter().copied().filter(|it| convert(it) != **it && forms[&convert(it)] > 1).min().cloned()
}

/// A collation merges the elements of a set, and orders those of a priority queue.
pub(super) fn of_elements(
    history: &History,
    are_ordered: bool,
    is_valid: impl Fn(&History) -> bool,
) -> Option<Doubt> {
    (history.len() >= HABIT_MIN).then_some(())?;
    let items = history.ops().flat_map(|op| op.input.as_list().unwrap_or(std::slice::from_ref(op.input)));
    let elements = HashSet::<&Value>::from_iter(items);
    WAYS.into_iter().find_map(|(how, convert)| {
        let example = if are_ordered { changed(&elements, convert) } else { shared(&elements, convert) }?;
        let converted = |whole: &Value| each(&convert(whole), |_, it| convert(it));
        let other = with_values(history, |op| Some([op.key.clone(), converted(op.input), converted(op.output)]));
        let advice = format!(
            "the history is valid only if elements such as {example} are compared {how}. If they should be, record them in that form, in \
             JSON lines; if not, pass --literal"
        );
        is_valid(&other).then_some(Doubt { other, advice })
    })
}

/// Keys that are recorded as numbers may be texts in the store or the reverse, and collations ignore padding or punctuation. Scans with a
/// limit often look sorted either way.
fn other_orders(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    (history.len() >= HABIT_MIN).then_some(())?;
    let (keys, has_ranges) =
        (HashSet::<&Value>::from_iter(all_steps(history).map(|step| step.1)), has_ranges(history));
    let (values, expected) = (selected_values(history).unwrap_or_default(), compared_values(history));
    WAYS.into_iter().find_map(|(how, convert)| {
        let shared_key = shared(&keys, convert);
        let of_keys = |history: &History| with_values(history, |op| Some(with_keys(op, convert)));
        let key = shared_key.clone().or_else(|| changed(&keys, convert).filter(|_| has_ranges));
        let value = changed(&values, convert).or_else(|| shared(&expected, convert));
        let ask = |what: &str, example: &Value, other: History| {
            let advice = format!(
                "the history is valid only if {what} such as {example} are compared {how}. If they should be, record them and the bounds in \
                 that form, in JSON lines; if not, pass --literal"
            );
            is_valid(&other).then_some(Doubt { other, advice })
        };
        // If reads show that two keys share a row, the scans may follow further rules.
        let shows_shared_rows = |key: &Value| {
            let unscanned = shared_key.as_ref().map(|_| without(history, scans(history).map(|it| it.op)))?;
            (has_ranges && !is_valid(&unscanned)).then(|| ask("keys", key, of_keys(&unscanned)))?
        };
        let by_keys = key.as_ref().and_then(|key| ask("keys", key, of_keys(history)).or_else(|| shows_shared_rows(key)));
        by_keys.or_else(|| {
            let (value, other) = value.map(|it| (it, with_held(history, convert)))?;
            ask("values", &value, other.clone()).or_else(|| key.and_then(|_| ask("keys and values", &value, of_keys(&other))))
        })
    })
}

/// The history with converted values and operands.
fn with_held(history: &History, convert: Convert) -> History {
    let in_parts = |whole: &Value| match whole.as_map() {
        Some(parts) => Value::map(parts.iter().map(|(name, part)| (name.clone(), convert(part))).collect()),
        None => each(whole, |_, row| each(row, |at, it| if at == 1 { convert(it) } else { it.clone() })),
    };
    let held = |f: &str, value: &Value| match f {
        "cas" => each(value, |_, it| convert(it)),
        "delete" | "scan" | "rp" | "delete-range" => in_parts(value),
        _ => convert(value),
    };
    let step = |_, step: &Value| {
        let f = step.as_list().and_then(|it| it.first()?.as_str()).unwrap_or_default();
        each(step, |at, part| if at == 2 { held(f, part) } else { part.clone() })
    };
    let other = with_values(history, |op| {
        let [input, output] =
            [op.input, op.output].map(|it| if op.f == "txn" { each(it, step) } else { held(op.f, it) });
        Some([op.key.clone(), if is_ranged(op.f) { op.input.clone() } else { input }, output])
    });
    with_conditions(&other, &|condition| match condition {
        [name, operand] if name.as_str() != Some("prefix") => {
            Some(Value::list([name.clone(), convert(operand)]))
        }
        _ => None,
    })
}

/// The history in which `new` has replaced conditions of predicates.
fn with_conditions(history: &History, new: &dyn Fn(&[Value]) -> Option<Value>) -> History {
    fn replaced(predicate: &Value, new: &dyn Fn(&[Value]) -> Option<Value>) -> Value {
        match predicate.as_list().unwrap_or_default() {
            [name, ..] if name.as_str() == Some("and") => each(predicate, |_, part| replaced(part, new)),
            condition => new(condition).unwrap_or_else(|| predicate.clone()),
        }
    }
    let step = |_, step: &Value| match step.as_list().unwrap_or_default() {
        [f, predicate, rest @ ..] if f.as_str() == Some("rp") => {
            Value::list([&[f.clone(), replaced(predicate, new)], rest].concat())
        }
        _ => step.clone(),
    };
    with_values(history, |op| {
        (op.f == "txn").then(|| [op.key.clone(), each(op.input, step), each(op.output, step)])
    })
}

/// The values that are written, if there are predicates.
fn selected_values(history: &History) -> Option<HashSet<&Value>> {
    history.function("txn").and_then(|_| all_steps(history).find(|step| step.0 == "rp"))?;
    let in_steps =
        all_steps(history).filter(|step| matches!(step.0, "w" | "write" | "insert")).map(|step| step.2);
    let alone = history.ops().filter(|op| matches!(op.f, "write" | "insert" | "cas"));
    Some(in_steps.chain(alone.map(|op| op.input.as_pair().map_or(op.input, |it| it.1))).collect())
}

/// The values that are written or expected, if there are compare-and-sets.
fn compared_values(history: &History) -> HashSet<&Value> {
    let has_any = history.function("cas").is_some();
    let changes = history.ops().take_while(|_| has_any).filter(|op| matches!(op.f, "write" | "cas"));
    let values = changes.flat_map(|op| match op.input.as_pair().filter(|_| op.f == "cas") {
        Some((old, new)) => [old, new],
        None => [op.input; 2],
    });
    values.collect()
}

/// SQL converts a parameter to the type of its column, so that "1" and true select 1.
fn converted_operands(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    let written = selected_values(history)?;
    let alike = HashMap::<String, &Value>::from_iter(written.iter().map(|it| (loosely(it), *it)));
    let example = OnceCell::new();
    let other = with_conditions(history, &|condition| {
        let [name, operand] = condition else { return None };
        let stored = *alike
            .get(&loosely(operand))
            .filter(|_| name.as_str() != Some("prefix") && !written.contains(operand))?;
        example.get_or_init(|| (operand.clone(), stored));
        Some(Value::list([name.clone(), stored.clone()]))
    });
    let (operand, stored) = example.get()?;
    let advice = format!(
        "the history is valid only if the {operand} of a predicate is the value {stored}. If the store converts it so, record them alike; \
         if not, pass --literal"
    );
    is_valid(&other).then_some(Doubt { other, advice })
}

/// The remainder of SQL and C has the sign of its value, and that of `mod` is never negative.
fn signed_remainders(history: &History, is_valid: impl Fn(&History) -> bool) -> Option<Doubt> {
    let example = selected_values(history)?.into_iter().filter(|it| matches!(it, Value::Int(..0))).min()?;
    let other = with_conditions(history, &|condition| {
        let [name, Value::Int(modulus @ 1..), Value::Int(rest)] = condition else { return None };
        let sign = Value::list([if *rest > 0 { ">" } else { "<" }.into(), 0.into()]);
        let remainder = Value::list([name.clone(), (*modulus).into(), rest.rem_euclid(*modulus).into()]);
        (name.as_str() == Some("mod") && *rest != 0).then(|| Value::list(["and".into(), remainder, sign]))
    });
    let advice = format!(
        "the history is valid only if values such as {example} have negative remainders, as in SQL. If they should, write no negative values; \
         if not, pass --literal"
    );
    is_valid(&other).then_some(Doubt { other, advice })
}

/// A list in which `new` has replaced the items, by their places. Any other value stays.
pub(super) fn each(list: &Value, new: impl Fn(usize, &Value) -> Value) -> Value {
    let replaced =
        |items: &[Value]| Value::list(Vec::from_iter(items.iter().enumerate().map(|(at, it)| new(at, it))));
    list.as_list().map_or_else(|| list.clone(), replaced)
}

/// The key, argument and answer of an operation with converted keys and bounds.
fn with_keys(op: &Op<'_>, convert: Convert) -> [Value; 3] {
    let step = |_, step: &Value| {
        let f = step.as_list().and_then(|it| it.first()?.as_str()).unwrap_or_default();
        each(step, |at, part| match (at, f) {
            (1, "rp") => in_predicate(part, convert),
            (1, _) if is_ranged(f) => in_range(part, convert),
            (1, _) => convert(part),
            (2, _) if is_ranged(f) => in_rows(part, convert),
            _ => part.clone(),
        })
    };
    let [input, output] = match op.f {
        "txn" => [op.input, op.output].map(|all| each(all, step)),
        f if is_ranged(f) => [in_range(op.input, convert), in_rows(op.output, convert)],
        _ => [op.input.clone(), op.output.clone()],
    };
    [convert(op.key), input, output]
}

fn in_range(range: &Value, convert: Convert) -> Value {
    let part = |(name, part): &(Value, Value)| {
        (name.clone(), if name.as_str() == Some("limit") { part.clone() } else { convert(part) })
    };
    let range = match range.as_map() {
        Some(parts) => Value::map(parts.iter().map(part).collect()),
        None => each(&convert(range), |at, it| if at < 2 { convert(it) } else { it.clone() }),
    };
    let bound = |names: [&str; 2], at: usize| {
        let named = range
            .as_map()
            .unwrap_or_default()
            .iter()
            .find(|it| it.0.as_str().is_some_and(|name| names.contains(&name)));
        named.map(|it| &it.1).or_else(|| range.as_list()?.get(at)).filter(|it| !it.is_nil())
    };
    match (bound(["from", "after"], 0), bound(["to", "through"], 1)) {
        // Bounds that were drawn in the order of their bytes may hold no key in another.
        (Some(lower), Some(upper)) if lower > upper => Value::list([lower.clone(), lower.clone()]),
        _ => range,
    }
}

fn in_predicate(predicate: &Value, convert: Convert) -> Value {
    let name = predicate.as_list().and_then(|it| it.first()?.as_str());
    each(predicate, |at, part| match (name, at) {
        (Some("and"), 1..) => in_predicate(part, convert),
        (Some("range"), 1..=2) => convert(part),
        _ => part.clone(),
    })
}

fn in_rows(rows: &Value, convert: Convert) -> Value {
    match rows.as_map() {
        Some(all) => Value::map(all.iter().map(|(key, value)| (convert(key), value.clone())).collect()),
        None => {
            each(rows, |_, row| each(&convert(row), |at, it| if at == 0 { convert(it) } else { it.clone() }))
        }
    }
}
