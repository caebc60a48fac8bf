//! Translates the operations on registers, lists and rows into what they do to each key.

use std::ops::Range;

use squall_history::{Op, Outcome, Value};

/// A missing row is nil, so a delete is a write of nil.
#[derive(Clone, Copy, Debug)]
pub(super) enum Access<'a> {
    Read(&'a Value),
    Write(&'a Value),
    Append(&'a Value),
}

/// The accesses of an operation, in order. Scans count only if it `is_final`, because others have limits and conditions.
pub(super) fn of<'a>(op: &Op<'a>, is_final: bool) -> Vec<(i64, Access<'a>)> {
    let is_ok = op.outcome == Outcome::Ok;
    let single = |access| Vec::from_iter(op.key.as_int().map(|key| (key, access)));
    match op.f {
        _ if op.outcome == Outcome::Fail => Vec::new(),
        "read" if is_ok => single(Access::Read(op.output)),
        "write" => single(Access::Write(op.input)),
        "delete" => single(Access::Write(&Value::Nil)),
        "delete-range" => {
            bounds(op.input).unwrap_or_default().map(|key| (key, Access::Write(&Value::Nil))).collect()
        }
        "scan" if is_ok && is_final => rows(bounds(op.input).unwrap_or_default(), op.output),
        "txn" => {
            let steps = op.output.as_list().filter(|_| is_ok).or(op.input.as_list()).unwrap_or_default();
            steps.iter().filter_map(|step| of_step(step, is_ok, is_final)).flatten().collect()
        }
        _ => Vec::new(),
    }
}

fn of_step(step: &Value, is_ok: bool, is_final: bool) -> Option<Vec<(i64, Access<'_>)>> {
    let [f, key, value] = step.as_list()? else { return None };
    let access = match f.as_str()? {
        "r" if is_ok => Access::Read(value),
        "w" => Access::Write(value),
        "delete" => Access::Write(&Value::Nil),
        "append" => Access::Append(value),
        "rp" if is_ok && is_final => {
            let [_, from, to] = key.as_list()?.get(1)?.as_list()? else { return None };
            return Some(rows(from.as_int()?..to.as_int()?, value));
        }
        _ => return None,
    };
    Some(vec![(key.as_int()?, access)])
}

fn bounds(range: &Value) -> Option<Range<i64>> {
    let part = |name: &str| range.as_map()?.iter().find(|(it, _)| it.as_str() == Some(name))?.1.as_int();
    let bound = |at: &str, before: &str| part(at).or_else(|| Some(part(before)? + 1));
    Some(bound("from", "after")?..bound("to", "through")?)
}

/// A read of each of these keys, from an answer with pairs or a map.
fn rows(keys: Range<i64>, answer: &Value) -> Vec<(i64, Access<'_>)> {
    let listed = answer.as_list().unwrap_or_default().iter().filter_map(Value::as_pair);
    let pairs = listed.chain(answer.as_map().unwrap_or_default().iter().map(|(key, value)| (key, value)));
    // JSON has only strings as the keys of a map.
    let number = |key: &Value| key.as_int().or_else(|| key.as_str()?.parse().ok());
    let row = |key| pairs.clone().find(|(it, _)| number(it) == Some(key)).map_or(&Value::Nil, |it| it.1);
    keys.take(crate::predicates::GROUP as usize).map(|key| (key, Access::Read(row(key)))).collect()
}
