//! Scans and deletes of ranges, as stores write them.
//!
//! Afterwards a range is nil, a list, or a map of `from`, `after`, `to`, `through`, `prefix`, `limit`, `reverse` and `keys-only`, and a row in a list is
//! a pair or a key.

use std::collections::BTreeSet;

use super::rows::{Stored, row};
use super::{Functions, steps, unclear, with_steps};
use crate::import::ImportError;
use crate::names::meant;
use crate::notation::Notation;
use crate::{History, Op, Value, plain_name};

/// The parts of a range, each with its other names.
const PARTS: [(&str, &[&str]); 8] = [
    ("from", &["gte", "start", "start-key", "begin"]),
    ("after", &["gt", "start-after"]),
    ("to", &["lt", "end", "stop", "end-key", "range-end"]),
    ("through", &["lte"]),
    ("prefix", &[]),
    ("limit", &["count", "max-keys"]),
    ("reverse", &["descending", "desc"]),
    ("keys-only", &[]),
];

/// The names of bounds that may be the upper or the lower one in a reverse scan.
const DIRECTED: [&str; 8] =
    ["start", "start-key", "begin", "start-after", "end", "stop", "end-key", "range-end"];
const EITHER_BOUND: &str = "its only bound may be the upper or the lower one; give it a range such as {\"through\": 9} or {\"from\": 1}";

pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<(), ImportError> {
    let has_ranges = |op: Op<'_>| match known.name(&op) {
        "txn" => steps(op.input).chain(steps(op.output)).any(|(name, _)| ranged(name).is_some()),
        f => matches!(f, "scan" | "reverse-scan" | "delete-range"),
    };
    if !["scan", "reverse-scan", "delete-range", "txn"].iter().any(|f| known.has(f))
        || !history.ops().any(has_ranges)
    {
        return Ok(());
    }
    require_values(history, known)?;
    require_removed_rows(history, known)?;
    refuse_wrapped_counts(history, known)?;
    let stored = Stored::of(history, known, notation);
    let has_counts =
        known.ops(history, "delete-range").any(|op| op.output.as_int().is_some() && op.output != op.input);
    for index in 0..history.len() {
        let op = history.op(index);
        let refuse = |why: String| unclear(&op, &why);
        match known.name(&op) {
            f @ ("scan" | "reverse-scan") if !op.key.is_nil() && (f != "scan" || is_reverse(op.input)) => {
                return Err(refuse(EITHER_BOUND.into()));
            }
            f @ ("scan" | "reverse-scan" | "delete-range") => {
                // Where one field stands for argument and answer, it has the rows of a scan, and the range of a delete.
                let is_echoed = op.output == op.input && !(has_counts && op.output.as_int().is_some());
                let input = if is_echoed && f != "delete-range" {
                    op.input.clone()
                } else {
                    range(f, op.input).map_err(refuse)?
                };
                let output = if is_echoed && f == "delete-range" {
                    Value::Nil
                } else {
                    stored.rows(f, &input, op.output).map_err(refuse)?
                };
                if f == "reverse-scan" {
                    history.set_function(index, "scan");
                }
                history.set_input(index, input);
                history.set_output(index, output);
            }
            "txn" => {
                let step = |name: &str, rest: &[Value]| step(name, rest, &stored);
                let (input, output) = (
                    with_steps(op.input, step).map_err(refuse)?,
                    with_steps(op.output, step).map_err(refuse)?,
                );
                input.into_iter().for_each(|input| history.set_input(index, input));
                output.into_iter().for_each(|output| history.set_output(index, output));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Refuses a scan whose rows have lost their values, which would pass as a listing of keys.
fn require_values(history: &History, known: &Functions) -> Result<(), ImportError> {
    let scans = || known.ops(history, "scan").chain(known.ops(history, "reverse-scan"));
    let has_values = |op: &Op<'_>| Some(row(op.output.as_list()?.first()?)?.as_pair().is_some());
    let is_listing = |op: &Op<'_>| {
        let parts = op.input.as_map().unwrap_or_default();
        parts.iter().any(|(name, part)| usual(name) == Ok("keys-only".into()) && *part == Value::Bool(true))
    };
    let valued = BTreeSet::from_iter(scans().filter(|op| has_values(op) == Some(true)).map(|op| op.f_id));
    let bare =
        scans().find(|op| valued.contains(&op.f_id) && has_values(op) == Some(false) && !is_listing(op));
    bare.map_or(Ok(()), |op| {
        Err(unclear(
            &op,
            "other scans answer values too; if this one has not asked for them, give its range `keys-only`",
        ))
    })
}

/// Refuses deletes of ranges that all answer a list of one number. It is more likely SQL's row with their count than a key.
fn refuse_wrapped_counts(history: &History, known: &Functions) -> Result<(), ImportError> {
    let all = Vec::from_iter(known.ops(history, "delete-range").filter(|op| !op.output.is_nil()));
    let example =
        all.get(2).filter(|_| all.iter().all(|op| matches!(op.output.as_list(), Some([Value::Int(_)]))));
    example.map_or(Ok(()), |op| {
        Err(unclear(
            op,
            "this may be a key or a count; record a count as a number, and a row as [key, value]",
        ))
    })
}

/// Refuses a step that answers null where others answer the removed rows. Go writes that for an empty list.
fn require_removed_rows(history: &History, known: &Functions) -> Result<(), ImportError> {
    let answering = |wanted: fn(&Value) -> bool| {
        known.ops(history, "txn").find(|op| {
            steps(op.output)
                .any(|(name, rest)| ranged(name) == Some("delete-range") && rest.get(1).is_some_and(wanted))
        })
    };
    let silent = answering(|rows| matches!(rows, Value::List(_) | Value::Map(_)))
        .and_then(|_| answering(Value::is_nil));
    silent.map_or(Ok(()), |op| {
        Err(unclear(
            &op,
            "other deletes of ranges answer rows; write [] for none, or leave out the step's answer",
        ))
    })
}

/// The function of a step that selects rows.
fn ranged(name: &str) -> Option<&'static str> {
    match name {
        "rp" => Some("rp"),
        // These are nearly all steps.
        "r" | "w" | "append" => None,
        _ => meant(name).filter(|f| matches!(*f, "scan" | "reverse-scan" | "delete-range")),
    }
}

fn step(name: &str, rest: &[Value], stored: &Stored) -> Result<Option<Value>, String> {
    let (Some(f), [asked, answer @ ..]) = (ranged(name), rest) else { return Ok(None) };
    let asked = if f == "rp" { asked.clone() } else { range(f, asked)? };
    let head = [Value::from(f.trim_start_matches("reverse-")), asked.clone()].map(Ok);
    let all: Result<Vec<Value>, String> =
        head.into_iter().chain(answer.iter().map(|rows| stored.rows(f, &asked, rows))).collect();
    Ok(Some(Value::list(all?)))
}

fn is_reverse(range: &Value) -> bool {
    let says_so =
        |(name, part): &(Value, Value)| usual(name) == Ok("reverse".into()) && *part == Value::Bool(true);
    range.as_map().unwrap_or_default().iter().any(says_so)
}

fn range(f: &str, written: &Value) -> Result<Value, String> {
    let reverse = (f == "reverse-scan").then(|| (Value::from("reverse"), Value::Bool(true)));
    let given = written
        .as_map()
        .unwrap_or_default()
        .iter()
        .filter(|(_, part)| !part.is_nil() && part.as_str() != Some(""));
    let is_bound =
        |name: &Value| usual(name).is_ok_and(|it| PARTS[..4].iter().any(|part| it.as_str() == Some(part.0)));
    let bounds = Vec::from_iter(given.map(|(name, _)| name).filter(|name| is_bound(name)));
    let is_directed = matches!(bounds[..], [only] if DIRECTED.contains(&&*plain_name(&only.as_map_key())));
    if (reverse.is_some() || is_reverse(written)) && is_directed {
        return Err(EITHER_BOUND.into());
    }
    let mut parts: Vec<(Value, Value)> = match (written.as_map(), written.as_list()) {
        (Some(parts), _) => parts
            .iter()
            .filter(|(_, part)| !part.is_nil())
            .map(|(name, part)| Ok((usual(name)?, part.clone())))
            .collect::<Result<_, String>>()?,
        (_, Some(list @ ([_, _] | [_, _, _]))) if reverse.is_some() => {
            ["from", "to", "limit"].map(Value::from).into_iter().zip(list.iter().cloned()).collect()
        }
        _ if reverse.is_some() && written.is_nil() => Vec::new(),
        _ if reverse.is_some() => {
            return Err("the range of a reverse scan is [from, to], [from, to, limit] or a map".into());
        }
        _ if written.as_str().is_some_and(|text| text.starts_with("{'")) => {
            return Err("its range is a text; write it as JSON".into());
        }
        _ => return Ok(written.clone()),
    };
    parts.extend(reverse.filter(|reverse| !parts.contains(reverse)));
    let part =
        |wanted: &str| parts.iter().find(|(name, _)| name.as_str() == Some(wanted)).map(|(_, part)| part);
    if let Some([one, other]) = [["from", "after"], ["to", "through"]]
        .into_iter()
        .find(|two| two.iter().all(|name| part(name).is_some()))
    {
        return Err(format!(
            "its range has both `{one}` and `{other}`, and stores differ in which counts; record only that one"
        ));
    }
    if let Some(limit @ Value::Int(..=0)) = part("limit") {
        return Err(format!("its limit is {limit}; for no limit, leave it out or write null"));
    }
    let parts = Value::map(parts);
    match parts.as_map().unwrap_or_default().windows(2).find(|two| two[0].0 == two[1].0) {
        Some(two) => Err(format!("its range has {} twice", two[0].0)),
        None => Ok(parts),
    }
}

fn usual(name: &Value) -> Result<Value, String> {
    let plain = plain_name(&name.as_map_key());
    let known = PARTS.iter().find(|(usual, others)| *usual == plain || others.contains(&&*plain));
    let names = || PARTS.map(|(usual, _)| usual).join(", ");
    known
        .map(|(usual, _)| Value::from(*usual))
        .ok_or_else(|| format!("a range has no part {name}; it has {}", names()))
}
