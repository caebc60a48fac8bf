//! What `ok: false` means in an answer without an error.
//!
//! It may say that the request has failed. But a structure that serves all functions may also have it only for a `cas`, or for Go's
//! `value, ok`. Then real answers would be dropped, and a faulty store would pass.

use super::{CHANGES, DECLINABLE, Parts, is_unset, of_absence};
use crate::Value;
use crate::import::ImportError;
use crate::names::{is_ranged, is_update, meant};
use crate::notation::{NOT_FOUND, Notation};

/// How a file has used the flag so far.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Flags {
    has_done_change: bool,
    failed_changes: u64,
    /// Whether one of those cannot be declined, so that its request has failed.
    has_failed_request: bool,
    /// Whether one of those has the fields of a read.
    is_shared: bool,
    /// Whether a read or a delete has `ok: false`, and no other flag for a missing row.
    has_failed_read: bool,
    /// Whether it has a value too.
    has_dropped_value: bool,
    /// Whether answers have another field for failures.
    has_errors: bool,
    /// Whether a delete without another flag has it as false, and as true.
    of_deletes: [bool; 2],
    conditions: Conditions,
}

/// What conditional writes have answered. Their `ok` is read as whether the condition held, unless they have a flag beside it.
#[derive(Clone, Copy, Debug, Default)]
struct Conditions {
    /// Beside `ok: true`: nothing, false, true, and any other value.
    has_blank: bool,
    has_false: bool,
    has_true: bool,
    has_value: bool,
    has_refusal: bool,
}

impl Conditions {
    fn note(&mut self, ok: bool, value: &Value) {
        *match value {
            _ if !ok => &mut self.has_refusal,
            Value::Bool(false) => &mut self.has_false,
            Value::Bool(true) => &mut self.has_true,
            _ if is_unset(value) || value.as_list() == Some(&[]) => &mut self.has_blank,
            _ => &mut self.has_value,
        } = true;
    }

    /// Whether `ok` is about the request in some answers, and would be read as the condition in others.
    fn are_mixed(self) -> bool {
        self.has_blank && (self.has_true || self.has_value && !self.has_refusal)
            || self.has_false && self.has_refusal
    }
}

/// Whether the function answers what it has found.
fn finds(f: &str) -> bool {
    of_absence(f).is_some() || meant(f) == Some("dequeue")
}

impl Flags {
    /// The same after this answer of `f`.
    pub fn with(mut self, f: &str, parts: &Parts<'_>) -> Self {
        let has_error = parts.error.is_some() || parts.is_unknown;
        self.has_errors |= has_error;
        if let Some(ok) = parts.succeeded.filter(|_| !has_error && (meant(f) == Some("cas") || is_update(f)))
        {
            self.conditions.note(ok, parts.value.unwrap_or(&Value::Nil));
        }
        if let Some(ok) =
            parts.succeeded.filter(|_| !has_error && parts.found.is_none() && meant(f) == Some("delete"))
        {
            self.of_deletes[usize::from(ok)] = true;
        }
        match parts.succeeded.filter(|_| !has_error) {
            Some(false) if finds(f) || is_ranged(f) => {
                self.has_failed_read |= parts.found.is_none();
                let has_value = parts
                    .value
                    .is_some_and(|it| !is_unset(it) && it.as_list() != Some(&[]) && it.as_int() != Some(-1));
                self.has_dropped_value |= has_value || parts.found == Some(true);
            }
            Some(is_done) if CHANGES.contains(&meant(f).unwrap_or(f)) => {
                self.has_done_change |= is_done;
                self.has_failed_request |= !is_done && !DECLINABLE.contains(&meant(f).unwrap_or(f));
                self.failed_changes += u64::from(!is_done && parts.found.is_none());
                self.is_shared |= !is_done && parts.value.is_some() && parts.found.is_none();
            }
            _ => {}
        }
        self
    }

    pub fn is_constant_for_deletes(self, notation: &Notation) -> bool {
        notation.status_of("false") == Some(NOT_FOUND) && self.of_deletes == [false, true]
    }

    /// Refuses a file in which the flag may not be about the request, unless the user has said what it is.
    pub fn require_clear(self, notation: &Notation) -> Result<(), ImportError> {
        if self.conditions.are_mixed() {
            let why = "conditional writes answer a value beside `ok`, so that may be about the request. Record only whether they have written, as \
                       true or false, and an `error` if the request failed";
            return Err(ImportError::Unclear(why.to_owned()));
        }
        let evidence = match () {
            () if notation.status_of("false").is_some() => return Ok(()),
            () if self.has_dropped_value => "an answer has a value beside `ok: false`",
            () if !self.has_done_change && (self.is_shared || self.failed_changes > 1) => {
                "no change answers `ok: true`"
            }
            () if self.has_failed_read && (!self.has_failed_request || self.has_errors) => {
                "a read or delete answers `ok: false` without an error"
            }
            () => return Ok(()),
        };
        Err(ImportError::Unclear(format!(
            "{evidence}, so that flag may not be about the request. Pass --status false=not-found if it says whether there was a row, \
             --status false=ok if only a `cas` sets it, or --status false=info if such a request may have failed"
        )))
    }
}

/// The answer of a change whose flag only the whole history explains.
pub(crate) fn own_flag(ok: bool) -> Value {
    Value::map(vec![("ok".into(), ok.into())])
}

/// The same with `ok: true`, beside a value that may be unset.
pub(crate) fn flagged_default(value: Value) -> Value {
    Value::map(vec![("ok".into(), true.into()), ("value".into(), value)])
}

/// Takes the flag out of an answer if the user has said that it is not about the request. Returns the answer of a change that has nothing else.
pub(super) fn apply(f: &str, parts: &mut Parts<'_>, notation: &Notation) -> Option<Value> {
    let status = notation
        .status_of("false")
        .filter(|status| matches!(*status, "ok" | NOT_FOUND) && meant(f) != Some("cas") && !is_update(f))?;
    let ok = parts.succeeded.take().filter(|_| status == NOT_FOUND)?;
    parts.found = parts.found.or(finds(f).then_some(ok));
    (!finds(f)
        && CHANGES.contains(&meant(f).unwrap_or(f))
        && !parts.has_failed()
        && parts.value.is_none_or(is_unset))
    .then(|| parts.value.filter(|_| ok).map_or_else(|| own_flag(ok), |value| flagged_default(value.clone())))
}
