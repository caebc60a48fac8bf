//! Says why the general search is slow on an object, and what would make it easy.

use squall_history::{History, Op, Outcome, Value};

use super::Options;
use super::problem::Call;
use super::split::{Object, objects};

/// With more operations at a time, the number of their orders matters most.
const WIDE: usize = 16;

/// A clause on the calls of an object of the model with this name.
pub(super) fn advice(model: &str, history: &History, calls: &[Call]) -> String {
    let answered = || calls.iter().filter(|call| !call.is_open());
    let mut ends: Vec<u32> = answered().map(|call| call.completed).collect();
    ends.sort_unstable();
    let width = answered()
        .enumerate()
        .map(|(begun, call)| begun + 1 - ends.partition_point(|&end| end < call.invoked));
    let (width, unanswered) = (width.max().unwrap_or(0), calls.len() - ends.len());
    let ops = || calls.iter().map(|call| history.op(call.index as usize));
    let mut values = Vec::from_iter(ops().flat_map(written));
    values.sort_unstable();
    let some_two = |wanted: fn(&Value, &Value) -> bool| {
        values.windows(2).any(|two| two[0].0 == two[1].0 && wanted(two[0].1, two[1].1))
    };
    let has_repeats = some_two(|a, b| a == b);
    let remedy = match model {
        "fifo-queue" | "unordered-queue" | "priority-queue" | "stack" if has_repeats => {
            "if no element is added twice"
        }
        "counter" if some_two(|a, b| a != b) || ops().any(|op| op.f == "decrement") => {
            "if all additions have the same amount"
        }
        "register" | "cas-register" | "versioned-register" | "multi-register" if has_repeats => {
            "if no value is written twice to a key"
        }
        "set" if has_repeats => "if no element is added twice or removed",
        "kv-append"
            if some_two(|a, b| {
                b.as_str().unwrap_or_default().starts_with(a.as_str().unwrap_or_default())
            }) =>
        {
            "if no text that is put or appended is empty, repeated, or the beginning of another"
        }
        _ if width > WIDE => "with fewer clients on each key",
        _ => "with fewer operations on each key",
    };
    format!(
        "up to {width} answered operations overlap, and {unanswered} have no answer; the check is quick {remedy}"
    )
}

/// Each key and value that an operation writes, adds or removes.
fn written(op: Op<'_>) -> Vec<(&Value, &Value)> {
    match op.f {
        "read" | "get" | "dequeue" | "pop" | "drain" => Vec::new(),
        "cas" => Vec::from_iter(op.input.as_pair().map(|(_, new)| (op.key, new))),
        "txn" => {
            let steps = op.input.as_list().unwrap_or_default().iter().filter_map(Value::as_list);
            steps
                .filter(|step| step.len() == 3 && matches!(step[0].as_str(), Some("w" | "write")))
                .map(|step| (&step[1], &step[2]))
                .collect()
        }
        _ => vec![(op.key, op.input)],
    }
}

/// The same clause for the object of a history that has the most unanswered operations, or else the most operations.
pub fn hardest_advice(history: &History, options: &Options) -> String {
    let calls = |object: &Object| -> Vec<Call> {
        let ops = object.indexes(history).map(|index| history.op(index as usize));
        let counts =
            ops.filter(|op| op.outcome == Outcome::Ok || op.outcome == Outcome::Info && op.f != "read");
        counts
            .map(|op| Call { class: 0, invoked: op.invoked, completed: op.completed, index: op.index })
            .collect()
    };
    let all = objects(history, options.keyed).0;
    let hardest = all
        .iter()
        .map(calls)
        .max_by_key(|calls| (calls.iter().filter(|it| it.is_open()).count(), calls.len()));
    advice(&options.model.to_string(), history, &hardest.unwrap_or_default())
}
