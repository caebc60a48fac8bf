//! The rows that a scan or a delete of a range answers. What the history stores tells them from a reply that wraps them.

use rustc_hash::FxHashSet;

use super::deletes::count_in;
use super::{Functions, held};
use crate::fields::{Field, field};
use crate::notation::Notation;
use crate::reply::ROWS;
use crate::{History, Value};

/// Parts of replies other than their rows.
const BESIDE: [&str; 7] = ["ok", "success", "count", "more", "deleted", "header", "error"];

/// The keys and values that rows may have had.
pub(super) struct Stored {
    keys: FxHashSet<Value>,
    values: FxHashSet<Value>,
}

impl Stored {
    pub fn of(history: &History, known: &Functions, notation: &Notation) -> Self {
        let (keys, values) = held(history, known, notation)
            .into_iter()
            .map(|(key, value)| (key.clone(), value.clone()))
            .unzip();
        Stored { keys, values }
    }

    /// The answer of `f` as a map of rows, or a list of pairs or keys. Any other stays as it is, for the checker to refuse.
    pub fn rows(&self, f: &str, answer: &Value) -> Result<Value, String> {
        let is_among = |name: &Value, words: &[&str]| {
            name.as_str().is_some_and(|name| words.contains(&&*name.to_ascii_lowercase()))
                && !self.keys.contains(name)
        };
        match answer.as_map().unwrap_or_default() {
            [(name, rows)] if is_among(name, &ROWS) => self.listed(rows),
            [(name, Value::Bool(true))] if f == "delete-range" && is_among(name, &BESIDE[..2]) => {
                Ok(Value::Nil)
            }
            [(name, _)] if count_in(answer) != answer && !self.keys.contains(name) => {
                Ok(count_in(answer).clone())
            }
            parts => match parts.iter().find(|(name, _)| is_among(name, &ROWS) || is_among(name, &BESIDE)) {
                Some((name, _)) => {
                    Err(format!("{name} is no key of this history; record only the rows as the answer"))
                }
                None => self.listed(answer),
            },
        }
    }

    fn listed(&self, answer: &Value) -> Result<Value, String> {
        let Some(all) = answer.as_list().filter(|all| !all.is_empty()) else { return Ok(answer.clone()) };
        if all
            .iter()
            .all(|item| item.as_list().is_none() && self.values.contains(item) && !self.keys.contains(item))
        {
            return Err("these are values without their keys; record each row as [key, value]".into());
        }
        if all.iter().all(|row| row.as_map().is_none()) {
            return Ok(answer.clone());
        }
        let (rows, empty) =
            (Vec::from_iter(all.iter().map(|it| row(it).unwrap_or_else(|| it.clone()))), Value::str(""));
        if !self.values.contains(&empty)
            && rows.iter().all(|row| row.as_pair().is_some_and(|(_, value)| *value == empty))
        {
            return Err(
                "nobody writes \"\", so this may be a listing of keys; record its rows without a value"
                    .into(),
            );
        }
        Ok(Value::list(rows))
    }
}

/// A row that is an object as a pair, or as a key if it has no value.
fn row(object: &Value) -> Option<Value> {
    let (mut key, mut value) = (None, None);
    for (name, part) in object.as_map()? {
        match field(name.as_str()?).0 {
            Field::Key => key = Some(part.clone()),
            Field::Value => value = Some(part.clone()),
            Field::Beside => {}
            _ => return None,
        }
    }
    key.map(|key| value.map_or(key.clone(), |value| Value::list([key, value])))
}
