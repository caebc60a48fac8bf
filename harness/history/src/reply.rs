//! Answers that have parts, such as `{"value": "", "found": false}`, and those that an error or a flag gives.

use crate::Value;
use crate::fields::Field;
use crate::names::{is_ranged, meant};
use crate::notation::Notation;
use crate::object::is_error;
use crate::scan::Stop;

/// What replies call the rows of a scan.
const ROWS: [&str; 7] = ["rows", "kvs", "keys", "pairs", "items", "entries", "results"];

/// The answer of a delete that says whether there was a row.
pub(crate) fn was_found(found: bool) -> Value {
    Value::map(vec![("found".into(), found.into())])
}

/// The answer of a delete that says which value it has removed.
pub(crate) fn removed(value: Value) -> Value {
    Value::map(vec![("value".into(), value)])
}

/// Whether this is what a typed language writes for a field that was not set.
pub(crate) fn is_unset(value: &Value) -> bool {
    matches!(value, Value::Nil | Value::Bool(false) | Value::Int(0)) || value.as_str() == Some("")
}

/// The answer of `f` if it says that there is no such key. `None` if that is a failure of `f`.
pub(crate) fn of_absence(f: &str) -> Option<Value> {
    match meant(f)? {
        "read" => Some(Value::Nil),
        "delete" => Some(Value::Bool(false)),
        _ => None,
    }
}

/// The answer of `f` that has a flag `found` beside its value. Recorders also write that where it says nothing.
pub(crate) fn with_found(f: &str, value: Value, found: bool, at: usize) -> Result<Value, Stop> {
    match (meant(f), found) {
        (Some("read" | "dequeue" | "delete"), false) if !is_unset(&value) => {
            Stop::bad(at, format!("no value where nothing was found, not {value}"))
        }
        (Some("read" | "dequeue"), true) if value.is_nil() => Stop::bad(at, "the value that was found"),
        (Some("read" | "dequeue"), false) => Ok(Value::Nil),
        (Some("delete"), _) if is_unset(&value) || value == Value::Bool(true) => Ok(was_found(found)),
        (Some("delete"), true) => Ok(removed(value)),
        _ => Ok(value),
    }
}

/// Reads the structures that operations return.
#[derive(Debug, Default)]
pub(crate) struct Replies {
    pub notation: Notation,
    /// Whether `{}` is a value of this history. Otherwise it is a structure whose fields were all left out.
    writes_empty: bool,
}

/// The parts of one structure.
#[derive(Default)]
struct Parts<'a> {
    value: Option<&'a Value>,
    succeeded: Option<bool>,
    found: Option<bool>,
    error: Option<&'a Value>,
    is_unknown: bool,
    has_outcome: bool,
    other: Option<String>,
}

impl Replies {
    pub fn new(notation: &Notation) -> Self {
        Replies { notation: notation.clone(), writes_empty: false }
    }

    pub fn note_argument(&mut self, argument: &Value) {
        let written = argument.as_pair().map_or(argument, |(_, new)| new);
        self.writes_empty |= written.as_map().is_some_and(<[_]>::is_empty);
    }

    fn parts<'a>(&self, f: &str, all: &'a [(Value, Value)]) -> Parts<'a> {
        let mut parts = Parts::default();
        for (written, part) in all {
            let written = written.as_map_key();
            let name = self.notation.name(&written).to_ascii_lowercase();
            let is_rows =
                || is_ranged(f) && ROWS.contains(&&*name) && (part.is_nil() || part.as_list().is_some());
            match (name.as_str(), self.notation.field(&written).0, part.as_bool()) {
                ("ok" | "success", _, Some(yes)) => (parts.succeeded, parts.has_outcome) = (Some(yes), true),
                ("unknown", _, Some(yes)) => (parts.is_unknown, parts.has_outcome) = (yes, true),
                (_, Field::Found, Some(yes)) => parts.found = Some(yes),
                (_, Field::Error, _) => {
                    (parts.error, parts.has_outcome) = (Some(part).filter(|it| is_error(it)), true)
                }
                _ if is_rows() => parts.value = Some(part),
                // A structure that serves all functions has the rows of a scan too.
                _ if !is_ranged(f)
                    && ROWS.contains(&&*name)
                    && part.as_list().map_or(part.is_nil(), <[_]>::is_empty) => {}
                (_, Field::Value | Field::Output, _) if is_ranged(f) && is_unset(part) => {}
                (_, Field::Value | Field::Output, _) if parts.value.is_none() => parts.value = Some(part),
                _ => parts.other = Some(name),
            }
        }
        parts
    }

    /// Whether the `output` of a flat record is such a structure, and not a value or the rows of a scan.
    pub fn is_structure(&self, f: &str, output: &Value) -> bool {
        let Some(all) = output.as_map().filter(|_| matches!(meant(f), Some("read" | "delete"))) else {
            return false;
        };
        let parts = self.parts(f, all);
        parts.other.is_none() && parts.found.is_some()
    }

    /// The answer in what `f` has returned. `None` if that tells of an error.
    pub fn answer(&self, f: &str, returned: Value, at: usize) -> Result<Option<Value>, Stop> {
        let Some(all) = returned.as_map() else { return Ok(Some(returned)) };
        if all.is_empty() {
            return Ok(Some(if self.writes_empty || is_ranged(f) { returned } else { Value::Nil }));
        }
        let Parts { value, succeeded, found, error, is_unknown, has_outcome, other } = self.parts(f, all);
        let value = value.cloned().unwrap_or_default();
        Ok(match (other, succeeded) {
            (Some(name), _) if has_outcome || found.is_some() => {
                let expected = format!("only value, error, ok, found and unknown in an answer, not `{name}`");
                return Stop::bad(at, expected);
            }
            (Some(_), _) => Some(returned),
            _ if is_unknown => None,
            _ if error.is_some() => error.and_then(|error| self.of_error(f, &error.as_map_key())),
            (_, Some(matched)) if meant(f) == Some("cas") => Some(Value::Bool(matched)),
            (_, Some(false)) if found != Some(false) || meant(f) != Some("read") => None,
            _ if meant(f).is_some_and(|f| f.ends_with("scan")) && value.is_nil() => Some(Value::list([])),
            _ => Some(found.map_or(Ok(value.clone()), |found| with_found(f, value, found, at))?),
        })
    }

    /// The answer that an error gives, if it only says that there is no such key.
    pub fn of_error(&self, f: &str, error: &str) -> Option<Value> {
        of_absence(f).filter(|_| self.notation.says_absent(error))
    }
}
