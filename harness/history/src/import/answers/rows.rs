//! The rows that a scan or a delete of a range answers. What the history stores tells them from a reply that wraps them.

use rustc_hash::FxHashSet;

use super::deletes::count_in;
use super::{Functions, held};
use crate::fields::{Field, field};
use crate::notation::Notation;
use crate::reply::{ROWS, is_unset};
use crate::{History, Value, plain_name};

/// Parts of replies other than their rows.
const BESIDE: [&str; 7] = ["ok", "success", "count", "more", "deleted", "header", "error"];

/// What replies call the number of rows that a delete of a range has removed.
const COUNTS: [&str; 6] =
    ["deleted", "deleted-count", "rows-affected", "affected-rows", "row-count", "value"];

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
    pub fn rows(&self, f: &str, range: &Value, answer: &Value) -> Result<Value, String> {
        if let Value::Int(code @ ..0) = answer {
            return Err(format!("this is no number of rows; pass --status={code}=fail, =info or =ok"));
        }
        let has = |flag: &str| range.as_map().unwrap_or_default().contains(&(flag.into(), true.into()));
        let rows = self.with_float_keys(self.unwrapped(f, answer, has("keys-only"))?);
        if let Some(key) = rows
            .as_list()
            .unwrap_or_default()
            .iter()
            .find(|row| row.as_list().is_some() && self.keys.contains(row))
        {
            return Err(format!(
                "the key {key} of a listing looks like a row; record the rows with their values"
            ));
        }
        if !has("keys-only") {
            return Ok(rows);
        }
        let is_filler = |value: &Value| {
            is_unset(value) || [Value::Bool(true), Value::list([]), Value::map(Vec::new())].contains(value)
        };
        let key_of =
            |row: &Value| row.as_pair().filter(|(_, value)| is_filler(value)).map(|(key, _)| key.clone());
        // A map has no order, and its names are texts if any key is one.
        let are_texts = self.keys.iter().any(|key| key.as_str().is_some());
        let as_stored = |key: &Value| if are_texts { Value::str(key.as_map_key()) } else { key.clone() };
        let keys: Option<Vec<Value>> = match rows.as_map() {
            Some(pairs) if pairs.iter().all(|(_, value)| is_filler(value)) => {
                let mut keys = Vec::from_iter(pairs.iter().map(|(key, _)| as_stored(key)));
                keys.sort_by(|a, b| if has("reverse") { b.cmp(a) } else { a.cmp(b) });
                Some(keys)
            }
            _ => rows.as_list().and_then(|all| all.iter().map(key_of).collect()),
        };
        Ok(keys.map_or(rows, Value::list))
    }

    /// JSON writes the key 2.5 of a map as a text.
    fn with_float_keys(&self, rows: Value) -> Value {
        let stored = |name: &Value| {
            crate::float::of_decimal(name.as_str()?)
                .filter(|it| self.keys.contains(it) && !self.keys.contains(name))
        };
        match rows.as_map().filter(|all| all.iter().any(|(name, _)| stored(name).is_some())) {
            Some(all) => Value::map(
                all.iter()
                    .map(|(name, value)| (stored(name).unwrap_or_else(|| name.clone()), value.clone()))
                    .collect(),
            ),
            None => rows,
        }
    }

    /// The names of a map are texts or numbers by their spelling.
    fn has_key(&self, name: &Value) -> bool {
        self.keys.contains(name) || self.keys.contains(&Value::str(name.as_map_key()))
    }

    fn unwrapped(&self, f: &str, answer: &Value, is_listing: bool) -> Result<Value, String> {
        let is_among = |name: &Value, words: &[&str]| {
            name.as_str().is_some_and(|name| words.contains(&&*name.to_ascii_lowercase()))
                && !self.keys.contains(name)
        };
        match answer.as_map().unwrap_or_default() {
            [(name, rows)] if is_among(name, &ROWS) => self.listed(rows, is_listing),
            [(name, Value::Bool(true))] if f == "delete-range" && is_among(name, &BESIDE[..2]) => {
                Ok(Value::Nil)
            }
            [(name, _)] if count_in(answer) != answer && !self.keys.contains(name) => {
                Ok(count_in(answer).clone())
            }
            parts @ [_, ..] if f == "delete-range" && !parts.iter().any(|(name, _)| self.has_key(name)) => {
                let is_count = |(name, part): &&(Value, Value)| {
                    COUNTS.contains(&&*plain_name(&name.as_map_key())) && part.as_int().is_some()
                };
                let is_done = |(_, part): &&(Value, Value)| *part == Value::Bool(true);
                match Vec::from_iter(parts.iter().filter(|part| !is_done(part)))[..] {
                    [count] if is_count(&count) => Ok(count.1.clone()),
                    _ => Err("this has no key of the history; record only the rows, or their number, as the answer".into()),
                }
            }
            parts => match parts.iter().find(|(name, _)| is_among(name, &ROWS) || is_among(name, &BESIDE)) {
                Some((name, _)) => {
                    Err(format!("{name} is no key of this history; record only the rows as the answer"))
                }
                None => self.listed(answer, is_listing),
            },
        }
    }

    fn listed(&self, answer: &Value, is_listing: bool) -> Result<Value, String> {
        let Some(all) = answer.as_list().filter(|all| !all.is_empty()) else { return Ok(answer.clone()) };
        if all
            .iter()
            .all(|item| item.as_list().is_none() && self.values.contains(item) && !self.keys.contains(item))
        {
            return Err("these are values without their keys; record each row as [key, value]".into());
        }
        let is_flat = |two: &[Value]| matches!(two, [key, value] if self.keys.contains(key) && self.values.contains(value) && !self.keys.contains(value));
        if all.chunks(2).all(is_flat) {
            return Err("these are keys and values in turns; record each row as [key, value]".into());
        }
        if all.iter().all(|row| row.as_map().is_none()) {
            return Ok(answer.clone());
        }
        let is_value = |(name, part): &(Value, Value)| {
            let name = name.as_map_key().to_ascii_lowercase();
            field(&name).0 != Field::Key
                && !["version", "revision", "index"].contains(&&*name)
                && self.values.contains(part)
        };
        let unread = |it: &Value| {
            it.as_map()?
                .iter()
                .find(|part| is_value(part))
                .filter(|_| row(it).is_some_and(|it| it.as_pair().is_none()))
                .cloned()
        };
        if let Some((name, _)) = all.iter().find_map(unread).filter(|_| !is_listing) {
            return Err(format!(
                "the part {name} of its rows may be their value; record each row as [key, value], or only its key"
            ));
        }
        let (rows, empty) =
            (Vec::from_iter(all.iter().map(|it| row(it).unwrap_or_else(|| it.clone()))), Value::str(""));
        if !is_listing
            && !self.values.contains(&empty)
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
pub(in crate::import) fn row(object: &Value) -> Option<Value> {
    let (mut key, mut value) = (None, None);
    for (name, part) in object.as_map()? {
        match field(name.as_str()?).0 {
            Field::Key => key = Some(part.clone()),
            Field::Value => value = Some(part.clone()),
            Field::Beside | Field::Code => {}
            _ => return None,
        }
    }
    key.map(|key| value.map_or(key.clone(), |value| Value::list([key, value])))
}
