//! Finds the functions whose answers tell something of the state.

use std::collections::{HashMap, HashSet};

use squall_history::internal::{function_ids, is_swap};
use squall_history::{History, Op, Outcome, Value};

use super::{Meaning, Object};

/// How many characters the last piece of a text may have for it to be recognized.
const PIECE_MAX: usize = 256;
/// What stores answer to say that they have done it.
const DONE: [&str; 5] = ["ok", "success", "stored", "done", "true"];

/// The functions of operations as their file has them. A `put` and a `getset` become one, but answer differently.
pub(in crate::check) struct Origins {
    names: Vec<String>,
    of: Vec<u16>,
}

impl Origins {
    pub fn new(history: &History) -> Self {
        Origins {
            names: history.functions().iter().map(|f| f.to_string()).collect(),
            of: function_ids(history).to_vec(),
        }
    }

    pub(super) fn of(&self, op: &Op<'_>) -> u16 {
        self.of[op.index as usize]
    }

    pub fn name(&self, op: &Op<'_>) -> &str {
        &self.names[usize::from(self.of(op))]
    }

    pub fn is_swap(&self, op: &Op<'_>) -> bool {
        is_swap(self.name(op))
    }

    /// Whether some function has a name that is `wanted`.
    pub fn has(&self, wanted: impl Fn(&str) -> bool) -> bool {
        self.names.iter().any(|name| wanted(name))
    }

    /// Tells whether an operation has one of the names that are `wanted`.
    pub fn those(&self, wanted: impl Fn(&str) -> bool) -> impl Fn(&Op<'_>) -> bool {
        let all = Vec::from_iter(self.names.iter().map(|name| wanted(name)));
        move |op| all[usize::from(self.of(op))]
    }
}

/// Whether an answer only says that a change was made.
pub(in crate::check) fn is_done(answer: &Value) -> bool {
    *answer == Value::Bool(true)
        || answer.as_str().is_some_and(|word| DONE.iter().any(|it| word.eq_ignore_ascii_case(it)))
}

/// A function whose answers are judged.
#[derive(Clone)]
pub(super) struct Function {
    pub origin: u16,
    pub name: String,
    /// Whether the user has said what its answers mean.
    pub is_declared: bool,
    /// An operation with a typical answer.
    pub example: usize,
}

/// Each key and value that an operation writes or appends, with the first invocation that does.
pub(super) type Written<'a> = HashMap<(&'a Value, &'a Value), u32>;

pub(super) fn written<'a>(history: &'a History, initial: &'a Value) -> Written<'a> {
    let mut all = Written::new();
    for op in history.ops().rev().filter(|op| !matches!(op.f, "read" | "get")) {
        let steps = op.input.as_list().filter(|_| op.f == "txn").unwrap_or_default().iter();
        let in_steps = steps
            .filter_map(|step| if let [_, key, value] = step.as_list()? { Some((key, value)) } else { None });
        let own = (op.key, op.input.as_pair().filter(|_| op.f == "cas").map_or(op.input, |it| it.1));
        let rows = op
            .input
            .as_map()
            .filter(|_| op.f == "init")
            .unwrap_or_default()
            .iter()
            .map(|(key, value)| (key, value));
        all.extend(in_steps.chain(rows).chain([own]).map(|pair| (pair, op.invoked)));
    }
    all.extend(initial.as_map().unwrap_or_default().iter().map(|(key, value)| ((key, value), 0)));
    // Recorders write a default where they have no answer, so that says nothing.
    if initial.as_map().is_none()
        && !initial.is_nil()
        && *initial != Value::Int(0)
        && initial.as_str() != Some("")
    {
        all.extend(history.ops().map(|op| ((op.key, initial), 0)));
    }
    all
}

/// The part of a structure that has one of these names, in any case.
fn part<'a>(structure: &'a Value, names: &[&str]) -> Option<&'a Value> {
    let is_named =
        |name: &Value| name.as_str().is_some_and(|name| names.iter().any(|it| name.eq_ignore_ascii_case(it)));
    structure.as_map()?.iter().find(|(name, _)| is_named(name)).map(|(_, part)| part)
}

/// The answer without the structure around it. `None` if that has other parts than a value and a flag for it.
pub(super) fn unwrapped<'a>(op: &Op<'a>, written: &Written<'_>) -> Option<&'a Value> {
    if let Some(count) =
        only_count(op.output).filter(|_| matches!(op.f, "add" | "increment" | "decrement" | "append"))
    {
        return Some(count);
    }
    let Some(parts) = op.output.as_map().filter(|_| !written.contains_key(&(op.key, op.output))) else {
        return Some(op.output);
    };
    let (value, found) = (part(op.output, &["value"]), part(op.output, &["found", "existed", "exists"]));
    match (value, found.map(Value::as_bool)) {
        _ if parts.len() > usize::from(value.is_some()) + usize::from(found.is_some()) => None,
        (_, Some(Some(false))) | (None, None) => Some(&Value::Nil),
        (Some(value), None | Some(Some(true))) => Some(value),
        _ => None,
    }
}

/// The number in a row or a reply that has no other, apart from versions.
fn only_count(answer: &Value) -> Option<&Value> {
    let named = answer
        .as_map()
        .unwrap_or_default()
        .iter()
        .filter(|(name, _)| only_cell(answer) != answer || !super::unread::is_stamp(&name.to_string()));
    let mut parts =
        named.map(|(_, part)| part).chain(answer.as_list().unwrap_or_default()).filter(|it| !is_done(it));
    let only = parts.next().filter(|_| parts.next().is_none())?;
    only.as_int().map(|_| only).or_else(|| only_count(only))
}

/// Whether a change of a set says that it had an effect.
pub(super) fn flag(op: &Op<'_>) -> Option<bool> {
    let word = |value: &Value| match value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_ascii_lowercase)
        .as_str()
    {
        "true" | "1" => Some(true),
        "false" | "0" => Some(false),
        _ => None,
    };
    let found = part(op.output, &["found", "existed", "exists"])
        .and_then(word)
        .map(|found| found == (op.f == "remove"));
    found.or_else(|| word(part(op.output, &["value", "ok"]).unwrap_or(only_cell(op.output))))
}

pub(super) fn number(answer: &Value) -> Option<i64> {
    answer.as_int().or_else(|| answer.as_str()?.parse().ok())
}

/// The only cell of a row, as SQL's `RETURNING` and pipelines answer it.
pub(super) fn only_cell(answer: &Value) -> &Value {
    match (answer.as_list(), answer.as_map()) {
        (Some([cell]), _) | (_, Some([(_, cell)])) => only_cell(cell),
        _ => answer,
    }
}

/// The functions whose answers are declared to be those of the model, or look so; and those that a declaration passes over.
pub(super) fn functions(
    history: &History,
    origins: &Origins,
    initial: &Value,
    object: Object,
    declared: Option<Meaning>,
) -> Result<(Vec<Function>, Vec<String>), String> {
    let changes = Vec::from_iter(object.changes().iter().filter_map(|f| history.function(f)));
    let answered = || history.ops().filter(|op| op.outcome == Outcome::Ok && changes.contains(&op.f_id));
    let is_blank = |op: &Op<'_>| op.output.is_nil() || op.output.as_str() == Some("");
    let mut by_origin: Vec<Vec<Op<'_>>> = vec![Vec::new(); origins.names.len()];
    // Without reads, only the answers of a counter can show that it does not count.
    let is_unread =
        object == Object::Sum && !history.ops().any(|op| op.f == "read" && op.outcome == Outcome::Ok);
    // Nearly always the changes answer nothing of their own.
    if declared.is_some()
        || is_unread
        || origins.has(is_swap)
        || answered().any(|op| op.output != op.input && !is_blank(&op))
    {
        answered().for_each(|op| by_origin[usize::from(origins.of(&op))].push(op));
    }
    // A sum may well equal what was added, and a swap must answer something.
    let must_answer = |op: &Op<'_>| {
        origins.is_swap(op) || declared.is_some() && object == Object::Sum || is_unread && op.f == "increment"
    };
    let mut silent = Vec::from_iter(by_origin.iter().filter_map(|ops| Some(origins.of(ops.first()?))));
    by_origin
        .retain(|ops| ops.iter().any(|op| op.output != op.input || must_answer(op) && !op.output.is_nil()));
    let written = if by_origin.is_empty() { Written::new() } else { written(history, initial) };
    let says_no = by_origin.iter().flatten().any(|op| op.output != op.input && flag(op) == Some(false));
    let is_done = |op: &Op<'_>| {
        object != Object::Set && is_done(op.output) && !written.contains_key(&(op.key, op.output))
    };
    let tells =
        |ops: &Vec<Op<'_>>| ops.iter().any(|op| op.output != op.input && !is_blank(op) && !is_done(op));
    let some_tell = by_origin.iter().any(|ops| !origins.is_swap(&ops[0]) && tells(ops));
    let (swaps, others): (Vec<_>, Vec<_>) = by_origin.iter().partition(|ops| origins.is_swap(&ops[0]));
    if let (Some(_), false, [swap, ..], [other, ..]) = (declared, some_tell, &swaps[..], &others[..]) {
        let (swap, other) = (origins.name(&swap[0]), origins.name(&other[0]));
        return Err(format!(
            "--answers: `{swap}` needs no flag, and `{other}` answers no value; omit the flag, or pass --function {other}=getset if null is its \
             previous value"
        ));
    }
    let mut all = Vec::new();
    for ops in &by_origin {
        let (origin, own) =
            (origins.of(&ops[0]), || ops.iter().filter(|op| op.output != op.input && !is_blank(op)));
        let name = &origins.names[usize::from(origin)];
        let is_of_meaning = declared != Some(Meaning::Length) || ops[0].f == "append";
        let is_declared = is_swap(name)
            || declared.is_some()
                && is_of_meaning
                && (tells(ops)
                    || must_answer(&ops[0]) && !ops.iter().all(is_blank)
                    || (!some_tell || ops[0].f == "append") && own().next().is_none());
        if let Some(op) = ops.iter().find(|op| is_declared && is_done(op)) {
            return Err(format!(
                "operation #{}, `{name}`, answers {}, and others answer values; call the writes that answer the previous value `getset`",
                op.index, op.output
            ));
        }
        let is_value = |op: &&Op<'_>| {
            unwrapped(op, &written).is_some_and(|answer| looks_like(object, op, answer, &written))
        };
        let example = match object {
            _ if is_declared => Some(&ops[0]),
            Object::Set => own().rfind(|op| says_no && flag(op).is_some()),
            Object::Sum if is_unread && declared.is_none() && ops[0].f == "increment" => {
                ops.iter().rfind(is_value)
            }
            _ if declared.is_some() || is_about_the_request(ops, object, &written) => None,
            _ => own().rfind(is_value).or_else(|| of_other_keys(ops, &written)),
        };
        all.extend(example.map(|op| Function {
            origin,
            name: name.clone(),
            is_declared,
            example: op.index as usize,
        }));
    }
    match declared.filter(|_| all.is_empty()) {
        Some(said) => Err(format!(
            "--answers {}: no `{}` has such an answer",
            said.name(),
            object.changes().join("` or `")
        )),
        None => {
            silent.retain(|&origin| declared.is_some() && all.iter().all(|it| it.origin != origin));
            Ok((all, silent.into_iter().map(|origin| origins.names[usize::from(origin)].clone()).collect()))
        }
    }
}

/// An operation whose answer holds a value of any key, if most do, alone or in a structure. Small numbers are values by chance.
fn of_other_keys<'a, 'b>(ops: &'b [Op<'a>], written: &Written<'_>) -> Option<&'b Op<'a>> {
    let values: HashSet<&Value> = written.keys().map(|(_, value)| *value).filter(|it| !it.is_nil()).collect();
    let held = |op: &Op<'a>| {
        let named = op.output.as_map().unwrap_or_default().iter().map(|(_, part)| part);
        let parts =
            named.chain(op.output.as_list().unwrap_or_default()).filter(|part| part.as_str().is_some());
        parts.chain([op.output]).find(|it| *it != op.input && *it != op.key && values.contains(it))
    };
    let own = || ops.iter().filter(|op| op.output != op.input && !op.output.is_nil());
    let vary = HashSet::<&Value>::from_iter(own().filter_map(held)).len() > 3;
    own()
        .rfind(|op| held(op).is_some())
        .filter(|_| vary && 2 * own().filter_map(held).count() > own().count())
}

fn looks_like(object: Object, op: &Op<'_>, answer: &Value, written: &Written<'_>) -> bool {
    match (object, answer.as_str()) {
        (Object::Text, Some(text)) => {
            let mut ends = text.char_indices().rev().take(PIECE_MAX).map(|(at, _)| Value::str(&text[at..]));
            ends.any(|end| written.contains_key(&(op.key, &end)))
        }
        (Object::Text, None) => op.f == "append" && answer.as_int().is_some(),
        (Object::Sum, _) => number(answer).is_some(),
        _ => written.contains_key(&(op.key, answer)),
    }
}

/// Whether the answers of one function are a status, numbers of affected rows, or versions.
fn is_about_the_request(ops: &[Op<'_>], object: Object, written: &Written<'_>) -> bool {
    let counted =
        |op: &Op<'_>| only_count(op.output).filter(|_| object != Object::Value).unwrap_or(op.output).as_int();
    let Some(numbers) = ops.iter().map(counted).collect::<Option<Vec<i64>>>() else {
        return ops.iter().all(|op| op.output.as_bool().is_some() && op.output == ops[0].output);
    };
    let is_constant = numbers.iter().all(|&number| number == numbers[0])
        && (object != Object::Text || numbers[0] <= 1 || numbers[0] / 100 == 2);
    if is_constant || object != Object::Value {
        return is_constant;
    }
    // MySQL answers 0, 1 or 2 for an upsert.
    let are_rows = numbers.iter().all(|rows| (0..=2).contains(rows))
        && ops.iter().any(|op| !matches!(op.input, Value::Int(0..=2)));
    let mut sorted = ops.to_vec();
    sorted.sort_by_key(|op| (op.key, op.output));
    let neighbours = || sorted.windows(2).filter(|two| two[0].key == two[1].key);
    let grow = neighbours().all(|two| two[0].output < two[1].output && two[0].invoked < two[1].completed);
    let unwritten =
        ops.iter().filter(|op| written.get(&(op.key, op.output)).is_none_or(|&at| at >= op.invoked)).count();
    let count_up = neighbours().count() >= 3
        && neighbours().all(|two| number(two[0].output).map(|it| it + 1) == number(two[1].output));
    are_rows || grow && (2 * unwritten > ops.len() || count_up && unwritten > 1)
}
