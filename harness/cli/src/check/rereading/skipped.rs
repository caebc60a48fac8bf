//! What skipped fields hold. Their names say little, so their values decide whether they may be keys, ranges, errors or answers.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde_json::Value as Json;
use squall_history::internal::{
    KEPT, answered, clues, failed, may_mean_absent, names_outage, unanswered, was_found, with_values,
};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::{Other, Read, SUCCESS, VIOLATION};
use crate::args::Renames;
use crate::check::doubts::{SYSTEMATIC, is_error, is_loss, is_of_jepsen};

/// Bugs often go with a node or a retry, so these are never taken for an outcome. Nor is what squall itself writes into `meta`.
const CIRCUMSTANCES: &str = "node nodes host hostname server endpoint address addr port leader term attempt attempts retries revision version \
                             final final? row partial rebalanced";
/// A part with more values than these is no status.
const CLASSES_MAX: usize = 4;

/// One scalar part of a field, as a text, for the operations that have it.
type Column = BTreeMap<usize, String>;
/// The histories that the column with this path suggests.
type Suggest = fn(&History, &str, &Column) -> Vec<History>;

fn is_circumstance(path: &str) -> bool {
    let is_one =
        |part: &str| CIRCUMSTANCES.split(' ').any(|it| it == plain_name(part.trim_start_matches([':', '_'])));
    path.split('/').any(is_one)
}

pub(super) fn others<'a>(history: &History, renames: &'a Renames) -> Vec<Other<'a>> {
    let is_open = |name: &&String| !renames.ignored_fields.contains(name) && !is_of_jepsen(history);
    let may_miss = || {
        history.ops().any(|op| match usual_name(&plain_name(op.f)) {
            Some("delete") => op.output.is_nil() || op.output.as_bool() == Some(true),
            f => matches!(f, Some("read" | "dequeue")) && op.outcome != Outcome::Ok,
        })
    };
    let mut all = Vec::new();
    for name in clues(history).skipped.iter().filter(is_open) {
        let Some(notation) = renames.notation.with_field(name, KEPT) else { continue };
        let is_number = matches!(&*plain_name(name), "index" | "id" | "seq" | "line" | "op-id" | "uuid");
        let may_be_outcome = !is_number && !is_circumstance(name);
        let of_key = match history.is_keyed() {
            true => "is a part of the key of an operation, record both in its `key`".to_owned(),
            false => {
                format!("has the key of an operation, pass --field {name}=key, or record that part as `key`")
            }
        };
        let mut readings: [(bool, _, Suggest, _); _] = [
            (may_lack_keys(history), VIOLATION, as_keys, of_key),
            (may_be_outcome, VIOLATION, as_outcomes, "has the outcome, the error or an argument of an operation, record that as its `type`, `error` or `input`".to_owned()),
            (may_be_outcome && may_miss(), SUCCESS, as_misses, "says that there was no row or element, record that as the `output`".to_owned()),
        ];
        // Beside keys, a field more likely has an outcome than a further key, so that question comes first.
        readings.rotate_left(usize::from(history.is_keyed()));
        for (_, doubts, suggest, what) in readings.into_iter().filter(|it| it.0) {
            let keeping = renames.with_notation(notation.clone());
            let histories = move |read: Read<'_>| {
                let Some(history) = read(&keeping, 0) else { return Vec::new() };
                columns(&history).iter().flat_map(|(path, column)| suggest(&history, path, column)).collect()
            };
            let advice = format!("if its field `{name}` {what}; if not, pass --ignore-field {name}");
            all.push(Other { doubts, notation: None, histories: Box::new(histories), advice });
        }
    }
    all
}

/// The parts of the kept field, by their paths.
fn columns(history: &History) -> BTreeMap<String, Column> {
    fn add(all: &mut BTreeMap<String, Column>, path: String, index: usize, part: &Json) {
        match part {
            Json::Object(parts) => {
                parts.iter().for_each(|(name, part)| add(all, format!("{path}/{name}"), index, part))
            }
            _ if part.is_null() || part == "" => {}
            _ => {
                _ = all
                    .entry(path)
                    .or_default()
                    .insert(index, part.as_str().map_or_else(|| part.to_string(), str::to_owned))
            }
        }
    }
    let mut all = BTreeMap::new();
    let kept = (0..history.len()).filter_map(|index| Some((index, history.meta(index)?.more.get(KEPT)?)));
    kept.for_each(|(index, field)| add(&mut all, String::new(), index, field));
    // The reader has seen this one.
    all.remove("/error");
    all
}

/// Whether each operation acts on one object, so that more keys only split the history further.
fn may_lack_keys(history: &History) -> bool {
    let is_ranged = |f: &str| matches!(usual_name(&plain_name(f)), Some("scan" | "delete-range"));
    history.function("txn").is_none()
        && !(history.is_keyed() && history.functions().iter().any(|f| is_ranged(f)))
}

/// A key is shared by operations, does not follow from their process or function, and is no counter.
fn as_keys(history: &History, _: &str, column: &Column) -> Vec<History> {
    let part = |op: &Op<'_>| column.get(&(op.index as usize));
    let follows = |of: &dyn Fn(&Op<'_>) -> Value| {
        let mut first = HashMap::new();
        history.ops().all(|op| *first.entry(of(&op)).or_insert(part(&op)) == part(&op))
    };
    let only_grows = || {
        let mut last = HashMap::new();
        let number = |op: &Op<'_>| part(op).map(|it| (it.len(), it));
        history.ops().all(|op| last.insert(op.process, number(&op)).flatten() <= number(&op))
    };
    let different = HashSet::<_>::from_iter(column.values()).len();
    let is_key = column.len() == history.len()
        && (4 * different <= history.len() || 10 * different <= 9 * history.len() && !only_grows())
        && !follows(&|op| i64::from(op.process).into())
        && !follows(&|op| i64::from(op.f_id).into())
        && !follows(&|op| op.key.clone());
    let key = |op: &Op<'_>| {
        let rest = if op.key.is_nil() { String::new() } else { format!(" {}", op.key) };
        Some(Value::str(format!("{}{rest}", part(op)?)))
    };
    Vec::from_iter(
        is_key.then(|| with_values(history, |op| Some([key(op)?, op.input.clone(), op.output.clone()]))),
    )
}

/// A part that only some calls of a function have may be an error, and one with few values a status. Beside ranges it may be a bound.
fn as_outcomes(history: &History, path: &str, column: &Column) -> Vec<History> {
    let done = || history.ops().filter(|op| op.outcome == Outcome::Ok);
    let mut classes: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (&index, text) in column.iter().filter(|it| history.op(*it.0).outcome == Outcome::Ok) {
        let class =
            if text.parse::<i64>().is_ok() { text.clone() } else { text.replace(char::is_numeric, "") };
        classes.entry(class).or_default().push(index);
    }
    let present = Vec::from_iter(done().map(|op| op.index as usize).filter(|it| column.contains_key(it)));
    // Whether other calls of their functions differ from these.
    let stand_out = |some: &[usize]| {
        let functions = HashSet::<_>::from_iter(some.iter().map(|&index| history.op(index).f_id));
        let is_habit = some.len() >= SYSTEMATIC || some.iter().all(|index| names_outage(&column[index]));
        is_habit && done().filter(|op| functions.contains(&op.f_id)).count() > some.len()
    };
    let is_ranged = |index: &usize| {
        matches!(usual_name(&plain_name(history.op(*index).f)), Some("scan" | "delete-range"))
    };
    let are_bounds = present.len() >= SYSTEMATIC && present.iter().all(is_ranged);
    if is_circumstance(path) && !present.iter().all(is_ranged) {
        return Vec::new();
    }
    let mut all = Vec::from_iter((are_bounds || stand_out(&present)).then(|| unanswered(history, &present)));
    let are_codes = classes.keys().all(|it| matches!(it.parse(), Ok(0 | 200..600)));
    let is_failure = |text: &str| names_outage(text) || is_error(text) || are_codes && !text.starts_with('2');
    let mut outages =
        Vec::from_iter(classes.iter().filter(|it| is_failure(it.0)).flat_map(|it| it.1).copied());
    outages.sort_unstable();
    all.extend(stand_out(&outages).then(|| unanswered(history, &outages)));
    let lost = Vec::from_iter(
        column
            .iter()
            .filter(|it| history.op(*it.0).outcome == Outcome::Fail && is_loss(it.1))
            .map(|it| *it.0),
    );
    all.extend((!lost.is_empty()).then(|| unanswered(history, &lost)));
    let statuses = classes.values().filter(|some| classes.len() <= CLASSES_MAX && stand_out(some));
    all.extend(statuses.map(|some| failed(history, some)));
    all
}

fn as_misses(history: &History, path: &str, column: &Column) -> Vec<History> {
    if is_circumstance(path) {
        return Vec::new();
    }
    let missed = |wanted: &[&str]| {
        let is_open = |op: Op<'_>| {
            op.outcome != Outcome::Ok
                || wanted == ["delete"] && (op.output.is_nil() || op.output.as_bool() == Some(true))
        };
        let is_miss =
            |op: Op<'_>| usual_name(&plain_name(op.f)).is_some_and(|f| wanted.contains(&f)) && is_open(op);
        Vec::from_iter(
            column
                .iter()
                .filter(|(index, text)| is_miss(history.op(**index)) && may_mean_absent(text))
                .map(|it| *it.0),
        )
    };
    let (reads, deletes) = (missed(&["read", "dequeue"]), missed(&["delete"]));
    // Then the other deletes have found a row.
    let is_silent = |op: &Op<'_>| {
        op.outcome == Outcome::Ok
            && op.output.is_nil()
            && deletes.first().is_some_and(|it| history.op(*it).f_id == op.f_id)
    };
    let done = Vec::from_iter(history.ops().filter(is_silent).map(|op| op.index as usize));
    let answers = [(&done, was_found(true)), (&deletes, false.into()), (&reads, Value::Nil)];
    let other =
        || answers.iter().fold(history.clone(), |history, (some, answer)| answered(&history, some, answer));
    Vec::from_iter((reads.len() + deletes.len() > 0).then(other))
}
