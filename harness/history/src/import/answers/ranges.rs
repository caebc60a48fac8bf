//! Scans and deletes of ranges, as stores write them.
//!
//! Afterwards a range is nil, a list, or a map of `from`, `after`, `to`, `through`, `prefix`, `limit` and `reverse`, and a row in a list is
//! a pair or a key.

use super::{Functions, unclear, with_steps};
use crate::fields::{Field, field};
use crate::import::ImportError;
use crate::names::meant;
use crate::{History, Value, plain_name};

/// The parts of a range, each with its other names.
const PARTS: [(&str, &[&str]); 7] = [
    ("from", &["gte", "start", "start-key", "begin"]),
    ("after", &["gt", "start-after"]),
    ("to", &["lt", "end", "end-key", "range-end"]),
    ("through", &["lte"]),
    ("prefix", &[]),
    ("limit", &["count", "max-keys"]),
    ("reverse", &["descending", "desc"]),
];

pub(super) fn settle(history: &mut History, known: &Functions) -> Result<(), ImportError> {
    if !["scan", "reverse-scan", "delete-range", "txn"].iter().any(|f| known.has(f)) {
        return Ok(());
    }
    for index in 0..history.len() {
        let op = history.op(index);
        let refuse = |why: String| unclear(&op, &why);
        match known.name(&op) {
            "reverse-scan" if !op.key.is_nil() => {
                return Err(refuse(
                    "its key may be either bound; give it a range such as {\"from\": 1, \"through\": 9}"
                        .into(),
                ));
            }
            f @ ("scan" | "reverse-scan" | "delete-range") => {
                // Where one field stands for argument and answer, it has the rows of a scan, and the range of a delete.
                let is_echoed = op.output == op.input;
                let input = if is_echoed && f != "delete-range" {
                    op.input.clone()
                } else {
                    range(f, op.input).map_err(refuse)?
                };
                let output = if is_echoed && f == "delete-range" { Value::Nil } else { rows(op.output) };
                if f == "reverse-scan" {
                    history.set_function(index, "scan");
                }
                history.set_input(index, input);
                history.set_output(index, output);
            }
            "txn" => {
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

fn step(name: &str, rest: &[Value]) -> Result<Option<Value>, String> {
    // The short names are those of reads and writes, which are nearly all steps.
    let f = Some(name)
        .filter(|name| name.len() > 1 && *name != "append")
        .and_then(|name| if name == "rp" { Some("rp") } else { meant(name) });
    let (Some(f @ ("rp" | "scan" | "reverse-scan" | "delete-range")), [asked, answer @ ..]) = (f, rest)
    else {
        return Ok(None);
    };
    let asked = if f == "rp" { asked.clone() } else { range(f, asked)? };
    let head = [Value::from(f.trim_start_matches("reverse-")), asked];
    Ok(Some(Value::list(Vec::from_iter(head.into_iter().chain(answer.iter().map(rows))))))
}

fn range(f: &str, written: &Value) -> Result<Value, String> {
    let reverse = (f == "reverse-scan").then(|| (Value::from("reverse"), Value::Bool(true)));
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
        _ => return Ok(written.clone()),
    };
    parts.extend(reverse.filter(|reverse| !parts.contains(reverse)));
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

/// Rows that are objects become pairs, or keys if they have no value. Any other part leaves a row as it is, to be refused.
fn rows(written: &Value) -> Value {
    let row = |row: &Value| {
        let (mut key, mut value) = (None, None);
        for (name, part) in row.as_map()? {
            match field(name.as_str()?).0 {
                Field::Key => key = Some(part.clone()),
                Field::Value => value = Some(part.clone()),
                Field::Beside => {}
                _ => return None,
            }
        }
        key.map(|key| value.map_or(key.clone(), |value| Value::list([key, value])))
    };
    match written.as_list().filter(|all| all.iter().any(|row| row.as_map().is_some())) {
        Some(all) => Value::list(Vec::from_iter(all.iter().map(|it| row(it).unwrap_or_else(|| it.clone())))),
        None => written.clone(),
    }
}
