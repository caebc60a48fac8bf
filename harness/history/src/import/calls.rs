//! Pairs Porcupine's call and return events by their id.
//!
//! The client of an event is optional there, and a return need not repeat its function.

use rustc_hash::FxHashMap;

use crate::fields::{Field, field};
use crate::object::is_error;
use crate::scan::Stop;
use crate::{Value, plain_name, usual_name};

/// The first process of calls that have no client of their own. It is above the numbers that people give.
const SPARE: u32 = 1_000_000;

#[derive(Debug)]
pub(crate) struct Call {
    pub process: u32,
    pub f: String,
}

/// The calls that have not returned.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    open: FxHashMap<Value, Call>,
    /// How many spare processes were made, and those that are free again.
    spares: u32,
    free: Vec<u32>,
    /// How many returns did not say that their call succeeded.
    pub unclear: u64,
}

impl Calls {
    /// Returns the call's process: its `client`, if that is given and idle.
    pub fn begin(&mut self, id: Value, client: Option<u32>, f: &str, at: usize) -> Result<u32, Stop> {
        if self.open.contains_key(&id) {
            return Stop::bad(at, format!("a new id for a call, but the call {id} has not returned"));
        }
        let process = client.or_else(|| self.free.pop()).unwrap_or_else(|| {
            self.spares += 1;
            SPARE + self.spares
        });
        self.open.insert(id, Call { process, f: f.to_owned() });
        Ok(process)
    }

    pub fn end(&mut self, id: &Value, at: usize) -> Result<Call, Stop> {
        let Some(call) = self.open.remove(id) else {
            return Stop::bad(at, format!("a call with the id {id} before its return"));
        };
        self.free.extend((call.process > SPARE).then_some(call.process));
        Ok(call)
    }
}

/// The answer in the value of a return of `f`, which may be a structure like the call's. `None` if it tells of an error.
pub(super) fn answer(f: &str, value: Value, at: usize) -> Result<Option<Value>, Stop> {
    let Some(parts) = value.as_map().filter(|parts| !parts.is_empty()) else { return Ok(Some(value)) };
    let (mut answer, mut succeeded, mut has_failed, mut exists) = (None, None, false, true);
    let (mut has_outcome, mut other) = (false, None);
    for (name, part) in parts {
        let name = name.as_str().unwrap_or_default().to_ascii_lowercase();
        match (name.as_str(), field(&name).0, part.as_bool()) {
            ("ok" | "success", _, Some(yes)) => (succeeded, has_outcome) = (Some(yes), true),
            ("unknown", _, Some(yes)) => (has_failed, has_outcome) = (has_failed || yes, true),
            ("exists" | "found", _, Some(yes)) => exists = yes,
            (_, Field::Error, _) => (has_failed, has_outcome) = (has_failed || is_error(part), true),
            (_, Field::Value | Field::Output, _) if answer.is_none() => answer = Some(part.clone()),
            _ => other = Some(name),
        }
    }
    let is_cas = usual_name(&plain_name(f)) == Some("cas");
    Ok(match (other, succeeded) {
        (Some(name), _) if has_outcome => {
            return Stop::bad(
                at,
                format!("only value, error, ok, exists and unknown in a return, not `{name}`"),
            );
        }
        (Some(_), _) => Some(value),
        _ if has_failed => None,
        (_, Some(matched)) if is_cas => Some(Value::Bool(matched)),
        _ if !exists => Some(Value::Nil),
        (_, Some(false)) => None,
        _ => Some(answer.unwrap_or_default()),
    })
}
