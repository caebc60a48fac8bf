//! Answers of changes that nothing has judged. No list of their forms is complete, so they are refused unless they can tell nothing of the state.

use std::collections::{BTreeMap, HashSet};

use squall_history::{History, Op, Outcome, Value};

use super::Object;
use super::telling::{Origins, number};
use crate::check::doubts::is_error;

/// With fewer calls, answers do not show whether they are a status.
pub(super) const CALLS_MIN: usize = 10;

/// Fails if one of the `unjudged` changes answers something that may be wrong.
pub(super) fn refuse(
    history: &History,
    origins: &Origins,
    unjudged: impl Fn(&Op<'_>) -> bool,
) -> Result<(), String> {
    if history.ops().all(|op| op.output.is_nil() || op.output == op.input || !unjudged(&op)) {
        return Ok(());
    }
    let mut functions: BTreeMap<u16, Vec<Op<'_>>> = BTreeMap::new();
    let answering = history
        .ops()
        .filter(|op| op.outcome == Outcome::Ok && !op.output.as_str().is_some_and(is_error) && unjudged(op));
    answering.for_each(|op| functions.entry(origins.of(&op)).or_default().push(op));
    let has_clears = history.ops().any(|op| op.f == "delete-range");
    let deletes = history.ops().filter(|op| op.f == "delete" || op.f == "write" && op.input.is_nil()).count();
    let rows = |calls: &[Op<'_>]| HashSet::<_>::from_iter(calls.iter().map(|op| op.key)).len() + deletes;
    let lacks_rows = || {
        deletes > 0
            || history.ops().any(|op| op.f == "read" && op.outcome == Outcome::Ok && op.output.is_nil())
    };
    let claims_too_much = |calls: &&Vec<Op<'_>>| {
        let all_say =
            |is_new| calls.iter().all(|op| op.output != op.input && says_new(op.output) == Some(is_new));
        !has_clears && all_say(true) && calls.len() > rows(calls).max(CALLS_MIN)
            || calls.len() >= CALLS_MIN && calls[0].f == "write" && all_say(false) && lacks_rows()
    };
    if let Some(op) = functions.values().find(claims_too_much).map(|calls| calls[0]) {
        let f = origins.name(&op);
        return Err(format!(
            "every `{f}` answers like {}, whether its row is new or not. Record only the flag or the previous value, and pass --answers new \
             or --answers previous; or pass --ignore-answers {f}",
            op.output
        ));
    }
    let Some(op) = functions.into_values().find_map(|calls| telling(&calls)) else { return Ok(()) };
    let (f, answer, index) = (origins.name(&op), op.output, op.index);
    Err(format!(
        "the answers of `{f}` vary, but squall cannot judge one such as {answer} of operation #{index}. Record only the value, sum, \
         length or flag, as JSON, and say with --answers which it is; or pass --ignore-answers {f}"
    ))
}

/// Says so if all changes answer one flag. A sound store that means success by it writes the same file as a broken one that means more.
pub(super) fn constant_flag(history: &History, origins: &Origins, object: Object) -> Option<String> {
    let (what, meaning) = match object {
        Object::Value => ("whether the row was new", "new"),
        Object::Set => ("whether the set was changed", "changed"),
        Object::Text | Object::Sum => return None,
    };
    let changes = || {
        history.ops().filter(|op| {
            op.outcome == Outcome::Ok
                && op.f == object.changes()[0]
                && !op.input.is_nil()
                && op.output != op.input
        })
    };
    let last =
        changes().nth(CALLS_MIN - 1).filter(|op| matches!(op.output, Value::Bool(_) | Value::Int(0..=1)))?;
    changes().all(|op| op.output == last.output || origins.of(&op) != origins.of(&last)).then(|| {
        format!(
            "every `{}` answers {}, which is read as success; if it says {what}, pass --answers {meaning}",
            origins.name(&last),
            last.output
        )
    })
}

/// Whether an answer says in words that its row is new, or that it is not. `found: false` may be a field that only reads set.
fn says_new(answer: &Value) -> Option<bool> {
    let of_part = |(name, part): &(Value, Value)| match &*text(name).to_ascii_lowercase().replace('_', "") {
        "created" => part.as_bool(),
        "inserted" => part.as_bool().filter(|it| !it),
        "replaced" | "updatedexisting" => part.as_bool().map(|it| !it),
        "found" | "existed" => (*part == Value::Bool(true)).then_some(false),
        name if part.is_nil() => (name.starts_with("prev") || name.starts_with("old")).then_some(true),
        _ => says_new(part),
    };
    let word = answer.as_str().filter(|it| it.eq_ignore_ascii_case("created")).map(|_| true);
    word.or_else(|| answer.as_map()?.iter().find_map(of_part))
}

/// The scalars of an answer, by their paths. Null has none.
fn leaves<'a>(answer: &'a Value, path: String, all: &mut BTreeMap<String, &'a Value>) {
    match (answer.as_list(), answer.as_map()) {
        (Some(items), _) => {
            items.iter().enumerate().for_each(|(at, item)| leaves(item, format!("{path}/{at}"), all))
        }
        (_, Some(parts)) => parts.iter().for_each(|(name, part)| leaves(part, format!("{path}/{name}"), all)),
        _ => all.extend((!answer.is_nil()).then_some((path, answer))),
    }
}

fn text(value: &Value) -> String {
    let whole = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    whole.strip_prefix("b'").and_then(|bytes| bytes.strip_suffix('\'')).unwrap_or(&whole).to_owned()
}

/// A call of one function whose answer depends on the state. Each part counts by itself, so that a version hides nothing beside it.
fn telling<'a>(calls: &[Op<'a>]) -> Option<Op<'a>> {
    let mut columns: BTreeMap<String, Vec<(Op<'a>, &Value)>> = BTreeMap::new();
    for op in calls.iter().filter(|op| op.output != op.input) {
        let mut own = BTreeMap::new();
        leaves(op.output, String::new(), &mut own);
        own.into_iter().for_each(|(path, part)| columns.entry(path).or_default().push((*op, part)));
    }
    let written = HashSet::from_iter(
        calls.iter().take_while(|_| !columns.is_empty()).map(|op| (op.key, text(op.input))),
    );
    let (own, is_counted) = (
        calls.iter().filter(|op| op.output != op.input).count(),
        !matches!(calls[0].f, "write" | "put" | "insert" | "enqueue" | "push"),
    );
    let is_telling = |path: &str, column: &[(Op<'_>, &Value)]| {
        let is_constant = column.iter().all(|it| it.1 == column[0].1);
        // A part that only some answers have is a flag. A version may equal its argument by chance, and then looks like no answer.
        let is_optional = calls.len() >= CALLS_MIN
            && column.len()
                < if is_constant && column[0].1.as_int().is_none() {
                    calls.iter().filter(|op| op.output != op.input || op.output != column[0].1).count()
                } else {
                    own
                };
        // Sums and lengths do not repeat either, so only its name tells a version from them.
        let may_count = is_counted
            && !is_constant
            && !is_stamp(path)
            && column.iter().all(|it| match number(it.1) {
                Some(_) => !path.is_empty(),
                None => {
                    !is_stamp(&text(it.1))
                        && (text(it.1).contains([' ', '=', ':', '\n']) || text(it.1).parse::<i64>().is_ok())
                        && text(it.1).contains(char::is_numeric)
                }
            });
        is_optional || column.len() >= CALLS_MIN && tells(column, &written, may_count)
    };
    columns.iter().find(|(path, column)| is_telling(path, column)).map(|(_, column)| column[0].0)
}

/// Whether the name of a part is that of a version.
pub(super) fn is_stamp(path: &str) -> bool {
    const WORDS: &str =
        "ver version rev revision index time timestamp ts id seq sequence term offset etag at took ms";
    squall_history::plain_name(path)
        .split(|c: char| !c.is_alphabetic())
        .any(|word| WORDS.split(' ').any(|it| it == word))
}

/// A status does not vary, a version neither repeats nor is a value, and an echo follows from the request.
fn tells(column: &[(Op<'_>, &Value)], written: &HashSet<(&Value, String)>, may_count: bool) -> bool {
    let all = |holds: &dyn Fn(&Op<'_>, &Value) -> bool| column.iter().all(|(op, part)| holds(op, part));
    let are_echoes = all(&|op, part| {
        text(op.input) == text(part) || op.input.as_map().is_some() && text(op.input).contains(&text(part))
    }) || all(&|op, part| part.as_int() == i64::try_from(text(op.input).len()).ok());
    // MySQL answers 0, 1 or 2 for an upsert.
    let are_statuses = all(&|_, part| {
        matches!(part, Value::Int(200 | 202..=204 | 408 | 429 | 500..600))
            || part.as_str().is_some_and(is_error)
    }) || all(&|_, part| matches!(part, Value::Int(201 | 408 | 429 | 500..600)))
        || all(&|op, _| matches!(op.f, "write" | "insert") && matches!(op.output, Value::Int(0..=2)));
    let distinct = HashSet::<_>::from_iter(column.iter().map(|(op, part)| (op.key, *part))).len();
    let vary = distinct > HashSet::<_>::from_iter(column.iter().map(|(op, _)| op.key)).len();
    // Bare numbers that are values by chance have been told from versions already.
    // Wrong answers are among them if the store is broken, so most of them decide.
    let most = |holds: &dyn Fn(&Op<'_>, &Value) -> bool| {
        2 * column.iter().filter(|(op, part)| op.output.as_int().is_none() && holds(op, part)).count()
            > column.len()
    };
    let of_any_key = HashSet::<&str>::from_iter(written.iter().map(|(_, value)| &**value));
    let are_values = most(&|op, part| {
        written.contains(&(op.key, text(part))) || op.f == "append" && text(part).contains(&text(op.input))
    }) || !grows(column) && most(&|_, part| of_any_key.contains(&*text(part)));
    vary && (distinct < column.len() || are_values || may_count) && !are_echoes && !are_statuses
}

/// Whether numbers rise from call to call of a key, as versions do. Concurrent calls may be out of order.
fn grows(column: &[(Op<'_>, &Value)]) -> bool {
    let mut latest = BTreeMap::new();
    column.iter().all(|(op, part)| {
        let Some(number) = number(part) else { return false };
        let before = latest.insert(op.key, (number, op.completed));
        before.is_none_or(|(earlier, completed)| earlier < number || completed > op.invoked)
    })
}
