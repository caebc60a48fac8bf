//! Answers that have parts, such as `{"value": "", "found": false}`, and those that an error or a flag gives.

mod flags;

use std::cell::Cell;

use rustc_hash::FxHashSet;

use crate::fields::Field;
use crate::import::ImportError;
use crate::names::{is_conditional_put, is_exists, is_ranged, is_swap, is_take, is_update, meant};
use crate::notation::{IGNORED, MISMATCH, NOT_FOUND, Notation};
use crate::object::errors::{is_error, refuse_unclear};
use crate::scan::Stop;
use crate::{History, Value, plain_name};
use flags::Flags;
pub(crate) use flags::{flagged_default, own_flag};

/// The error of an insert that has answered a refusal. Errors survive an export.
pub const DECLINED: &str = "declined";
/// That of a read which did not find a counter or set.
pub const MISSED: &str = "no such counter or set";
/// That of a change that found no matching row.
pub const UNMATCHED: &str = "matched nothing";

/// The mark of a write whose code says that its row is new.
pub const CREATED: &str = "none: 201 Created";

/// What a reply may have beside the flag of a `cas`.
const STAMPS: [&str; 5] = ["header", "revision", "rev", "version", "index"];

/// What replies call the rows of a scan.
pub(crate) const ROWS: [&str; 7] = ["rows", "kvs", "keys", "pairs", "items", "entries", "results"];

/// The functions that change an object whatever it holds.
pub(crate) const CHANGES: [&str; 11] = [
    "txn",
    "write",
    "insert",
    "append",
    "add",
    "increment",
    "decrement",
    "enqueue",
    "acquire",
    "release",
    "transfer",
];

/// The functions for which a false result means no effect. For `write` or `add` it may instead tell whether the key or element is new.
pub(crate) const DECLINABLE: [&str; 5] = ["acquire", "release", "enqueue", "transfer", "insert"];

/// The answer of a delete that says whether there was a row.
pub fn was_found(found: bool) -> Value {
    Value::map(vec![("found".into(), found.into())])
}

/// The answer of a delete that says which value it has removed.
pub(crate) fn removed(value: Value) -> Value {
    Value::map(vec![("value".into(), value)])
}

/// The answer of a delete that has found a row, with a value that may only be the default of its field.
pub(crate) fn perhaps_removed(value: Value) -> Value {
    Value::map(vec![("found".into(), true.into()), ("value".into(), value)])
}

/// The answer of a `cas` that has not matched, with a value that may be the one that it found.
pub(crate) fn mismatch_with(value: Value) -> Value {
    Value::map(vec![(MISMATCH.into(), Value::list([value]))])
}

/// Whether this is what a typed language writes for a field that was not set.
pub(crate) fn is_unset(value: &Value) -> bool {
    matches!(value, Value::Nil | Value::Bool(false) | Value::Int(0)) || value.as_str() == Some("")
}

/// The answer of `f` if it says that there is no such key. `None` if that is a failure of `f`.
pub(crate) fn of_absence(f: &str) -> Option<Value> {
    if is_exists(f) {
        return Some(was_found(false));
    }
    match meant(f)? {
        "delete" if is_take(f) => Some(was_found(false)),
        "read" => Some(Value::Nil),
        "write" if is_swap(f) => Some(Value::Nil),
        "delete" => Some(Value::Bool(false)),
        _ => None,
    }
}

/// What a file said of rows, beyond what the values of its history keep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Told {
    /// A flag or an error says that a read found no row.
    pub read_finds_none: bool,
    /// A flag says that a read found a row with `""`.
    pub read_finds_empty: bool,
    /// An error says that a delete found no row.
    pub delete_fails: bool,
    /// The user has said that `ok` is about the row, but all deletes answer true.
    pub delete_flag_is_constant: bool,
    /// Some delete has no field for its answer, so a null may be none.
    pub delete_omits: bool,
    /// The same for a `pop` or `getdel`.
    pub take_omits: bool,
    /// The same for a read, whose recorder thus leaves out nulls.
    pub read_omits: bool,
    /// Another function than `cas` has returned `ok: true`, so `ok: false` is not just its default.
    pub has_successes: bool,
    /// How many calls of `cas` have said no by a flag in a structure.
    pub flagged_mismatches: usize,
    /// The `{}` of a read was taken for an answer without parts.
    pub has_empty_parts: bool,
    /// A map that stood for a value was read as the parts of an answer.
    pub has_flat_parts: bool,
    /// Invocations stand apart, so a value in one is an argument.
    pub has_events: bool,
}

/// Reads the structures that operations return.
#[derive(Debug, Default)]
pub(crate) struct Replies {
    pub notation: Notation,
    pub told: Cell<Told>,
    /// Whether a read has said that it found a row, or answered a default as its value. Then `{}` is a missing row.
    tells_presence: Cell<bool>,
    /// The maps that are values of this history, and so no structures. `{}` is otherwise one whose fields were all left out.
    documents: FxHashSet<Value>,
    /// Whether one of them has a field such as `ok: false`, so that an answer which repeats it is no failure.
    has_flagged_documents: bool,
    flags: Cell<Flags>,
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

impl Parts<'_> {
    fn has_failed(&self) -> bool {
        self.is_unknown || self.error.is_some() || self.succeeded == Some(false)
    }
}

impl Replies {
    pub fn new(notation: &Notation) -> Self {
        let rows = notation.initial.as_map().unwrap_or_default().iter().map(|(_, value)| value);
        let documents =
            rows.chain([&notation.initial]).filter(|value| value.as_map().is_some()).cloned().collect();
        Replies { notation: notation.clone(), documents, ..Replies::default() }
    }

    pub fn note_argument(&mut self, f: &str, argument: &Value) {
        for step in argument.as_list().unwrap_or_default() {
            if let Some([Value::Str(name), _, value]) =
                step.as_list().filter(|step| step.len() == 3 && step[2].as_map().is_some())
                && matches!(name.as_str(), "w" | "write" | "put" | "insert")
            {
                self.documents.insert(value.clone());
            }
        }
        let written = argument.as_pair().map_or(argument, |(_, new)| new);
        if written.as_map().is_some()
            && !matches!(meant(f), Some("read" | "delete" | "dequeue"))
            && !is_ranged(f)
        {
            self.documents.insert(written.clone());
            self.has_flagged_documents |=
                self.parts(f, written.as_map().unwrap_or_default()).succeeded == Some(false);
        }
    }

    /// What the file has said. It is refused if an answer may have been a document that a later line writes, or a default that was left out.
    pub fn finish(&self, history: &History) -> Result<Told, ImportError> {
        let told = Told {
            delete_flag_is_constant: self.flags.get().is_constant_for_deletes(&self.notation),
            ..self.told.get()
        };
        self.flags.get().require_clear(&self.notation)?;
        let is_of_strings = history.functions().iter().any(|f| plain_name(f) == "append");
        let writes = |f: u16| {
            told.has_empty_parts
                && matches!(meant(&history.functions()[usize::from(f)]), Some("write" | "cas"))
        };
        let mut written =
            history.ops_of(writes).map(|op| op.input.as_pair().map_or(op.input, |(_, new)| new));
        if let Some(default) =
            written.find(|it| !it.is_nil() && is_unset(it) && !is_of_strings && !self.tells_presence.get())
        {
            return Err(ImportError::Unclear(format!(
                "a read answers {{}}, which may be a missing row or the value {default} with its field left out; record `value` or \
                 `found` in every answer"
            )));
        }
        let was_misread = |it: &&Value| {
            told.has_flat_parts && self.has_parts("read", it)
                || told.has_empty_parts && it.as_map().is_some_and(<[_]>::is_empty)
        };
        let unclear = self.documents.iter().filter(was_misread).min();
        unclear.map_or(Ok(told), |document| {
            Err(ImportError::Unclear(format!(
                "the value {document} looks like the parts of an answer; record each answer that has it as {{\"found\": true, \"value\": \
                 VALUE}}"
            )))
        })
    }

    /// Notes that a completed `f` has no field for its answer.
    pub fn note_omission(&self, f: &str) {
        if let Some(meant @ ("delete" | "dequeue" | "read")) = meant(f) {
            self.tell(|told| {
                told.read_omits |= meant == "read";
                told.take_omits |= is_take(f);
                told.delete_omits |= meant == "delete" && !is_take(f);
            });
        }
    }

    fn tell(&self, note: impl FnOnce(&mut Told)) {
        let mut told = self.told.get();
        note(&mut told);
        self.told.set(told);
    }

    /// The answer of `f` that has a flag `found` beside its value. Recorders also write that where it says nothing.
    pub fn with_found(&self, f: &str, value: Value, found: bool, at: usize) -> Result<Value, Stop> {
        if meant(f) == Some("read") {
            self.tell(|told| {
                told.read_finds_none |= !found;
                told.read_finds_empty |= found && value.as_str() == Some("");
            });
        }
        match (meant(f), found) {
            (None, _) if is_exists(f) && value == Value::Bool(!found) => {
                Stop::bad(at, format!("one answer of `{f}`, not {value} beside `found: {found}`"))
            }
            (Some("delete"), true) if is_take(f) && !value.is_nil() => Ok(value),
            (None, _) if is_exists(f) => Ok(was_found(found)),
            (Some("read" | "dequeue" | "delete"), false) if !is_unset(&value) => {
                Stop::bad(at, format!("no value where nothing was found, not {value}"))
            }
            (Some("read" | "dequeue"), true) if value.is_nil() => Stop::bad(at, "the value that was found"),
            (Some("read" | "dequeue"), false) => Ok(Value::Nil),
            (Some("write"), false) if is_unset(&value) => Ok(Value::Nil),
            (Some("write"), true) if value.is_nil() => Ok(was_found(true)),
            (Some("delete"), _) if value.is_nil() || !found => Ok(was_found(found)),
            (Some("delete"), true) if is_unset(&value) || value == Value::Bool(true) => {
                Ok(perhaps_removed(value))
            }
            (Some("delete"), true) => Ok(removed(value)),
            _ => Ok(value),
        }
    }

    fn parts<'a>(&self, f: &str, all: &'a [(Value, Value)]) -> Parts<'a> {
        let mut parts = Parts::default();
        let is_count = |part: &Value| *part == Value::Int(0) && meant(f) == Some("delete-range");
        for (written, part) in all {
            let written = written.as_map_key();
            let name = self.notation.name(&written).to_ascii_lowercase();
            let is_rows =
                || is_ranged(f) && ROWS.contains(&&*name) && (part.is_nil() || part.as_list().is_some());
            match (name.as_str(), self.notation.field(&written).0, part.as_bool()) {
                ("ok" | "success" | "succeeded", _, Some(yes))
                    if parts.succeeded.is_none_or(|before| before == yes) =>
                {
                    (parts.succeeded, parts.has_outcome) = (Some(yes), true)
                }
                ("unknown", _, Some(yes)) => (parts.is_unknown, parts.has_outcome) = (yes, true),
                (_, Field::Found, Some(yes)) => parts.found = Some(yes),
                (_, Field::Error, _) => {
                    let part = self.notation.named_part(part).unwrap_or(part);
                    let is_one = (is_error(part) || self.notation.named_error(part).is_some())
                        && self.notation.status_of(&part.as_map_key()) != Some("ok");
                    (parts.error, parts.has_outcome) = (is_one.then_some(part), true)
                }
                _ if is_rows() && parts.value.is_some() && part.as_list().is_none_or(<[_]>::is_empty) => {}
                _ if is_rows() => parts.value = Some(part),
                // A structure that serves all functions has the rows of a scan too.
                _ if !is_ranged(f)
                    && ROWS.contains(&&*name)
                    && part.as_list().map_or(part.is_nil(), <[_]>::is_empty) => {}
                (_, Field::Value | Field::Output, _) if is_ranged(f) && is_unset(part) && !is_count(part) => {
                }
                (_, Field::Value | Field::Output, _) if is_count(part) && parts.value.is_some() => {}
                (_, Field::Value | Field::Output, _)
                    if is_ranged(f) && parts.value.is_some_and(Value::is_nil) =>
                {
                    parts.value = Some(part)
                }
                (_, Field::Value | Field::Output, _) if parts.value.is_none() => parts.value = Some(part),
                _ if name == IGNORED
                    || meant(f) == Some("cas") && STAMPS.contains(&&*name) && all.len() > 1 => {}
                _ => parts.other = Some(name),
            }
        }
        parts
    }

    /// Whether the `output` of a flat record is such a structure, and not a value or the rows of a scan.
    pub fn is_structure(&self, f: &str, output: &Value) -> bool {
        let is_structure = self.has_parts(f, output) && !self.documents.contains(output);
        if let Some(parts) =
            output.as_map().map(|all| self.parts(f, all)).filter(|it| it.succeeded == Some(true))
        {
            self.flags.set(self.flags.get().with(f, &parts));
        }
        self.tell(|told| {
            told.has_flat_parts |= is_structure && matches!(meant(f), Some("read" | "delete" | "dequeue"))
        });
        is_structure
    }

    /// The `output` of a flat record, with `false` for a change that only says `ok: false`. It is refused if its `ok` may be about the
    /// request or about the result.
    pub fn without_flag(&self, f: &str, output: Value, at: usize) -> Result<Value, Stop> {
        let all = output.as_map().filter(|_| !is_ranged(f) && !self.documents.contains(&output));
        let parts = all.map(|all| self.parts(f, all));
        let may_be_declined = |it: &Parts<'_>| {
            it.succeeded == Some(false) && it.other.is_some() && it.error.is_none() && !it.is_unknown
        };
        if DECLINABLE.contains(&meant(f).unwrap_or(f))
            && parts.as_ref().is_some_and(may_be_declined)
            && self.notation.status_of("false").is_none()
            && !self.notation.names(&output)
        {
            let advice =
                "pass --status false=fail if it means that nothing happened, or else --status false=info";
            return Stop::bad(at, format!("an `error` or nothing beside `ok: false` ({advice})"));
        }
        let is_bare =
            |it: &Parts<'_>| it.error.is_none() && it.found.is_none() && !it.is_unknown && it.other.is_none();
        let Some(Parts { succeeded: Some(succeeded), value, .. }) = parts.filter(is_bare) else {
            return Ok(output);
        };
        match (meant(f).unwrap_or(f), succeeded) {
            _ if meant(f) != Some("cas")
                && matches!(self.notation.status_of("false"), Some("ok" | NOT_FOUND)) =>
            {
                Ok(output)
            }
            ("read" | "delete" | "dequeue", false) if self.notation.status_of("false").is_some() => {
                Ok(output)
            }
            // Go's `value, ok` means a missing row.
            ("read" | "delete" | "dequeue", false) => Stop::bad(
                at,
                "an `error` beside `ok: false`; pass --field ok=found if it means that there was nothing",
            ),
            ("cas", _) if value.is_some_and(|it| it.as_bool().is_none()) => {
                Stop::bad(at, format!("either a flag or a value as the answer of `{f}`, not {output}"))
            }
            ("write" | "insert" | "enqueue" | "acquire" | "release" | "transfer", false)
                if !is_swap(f) && !is_update(f) =>
            {
                Ok(Value::Bool(false))
            }
            _ => Ok(output),
        }
    }

    fn has_parts(&self, f: &str, output: &Value) -> bool {
        let Some(all) = output.as_map().filter(|_| !is_ranged(f)) else { return false };
        let parts = self.parts(f, all);
        match meant(f).unwrap_or(f) {
            "read" | "delete" | "dequeue" => {
                parts.other.is_none() && (parts.found.is_some() || parts.has_outcome) || parts.error.is_some()
            }
            "cas" => {
                parts.has_failed()
                    || parts.succeeded.is_some()
                    || parts.other.is_none() && parts.value.is_some()
            }
            f if is_exists(f) => parts.other.is_none() && (parts.found.is_some() || parts.error.is_some()),
            // Beside a success, a change may answer anything.
            f if CHANGES.contains(&f) => {
                parts.is_unknown
                    || parts.error.is_some()
                    || parts.has_outcome
                        && (parts.other.is_none()
                            || parts.has_failed()
                                && !self.has_flagged_documents
                                && !self.notation.names(output))
            }
            _ => false,
        }
    }

    /// The answer in what `f` has returned. `None` if that tells of an error.
    pub fn answer(&self, f: &str, returned: Value, at: usize) -> Result<Option<Value>, Stop> {
        let is_document =
            matches!(meant(f), Some("read" | "delete" | "dequeue")) && self.documents.contains(&returned);
        let Some(all) = returned.as_map().filter(|_| !is_document) else { return Ok(Some(returned)) };
        if all.is_empty() {
            self.tell(|told| told.has_empty_parts |= meant(f) == Some("read"));
            return Ok(Some(if is_ranged(f) { returned } else { Value::Nil }));
        }
        let mut parts = self.parts(f, all);
        // What else a reply has does not matter if it tells of a failure.
        if parts.has_failed() && CHANGES.contains(&meant(f).unwrap_or(f))
            || meant(f) == Some("cas") && parts.error.is_some()
        {
            parts.other = None;
        }
        self.flags.set(self.flags.get().with(f, &parts));
        if let Some(flag) = flags::apply(f, &mut parts, &self.notation) {
            return Ok(Some(flag));
        }
        let Parts { value, succeeded, found, error, is_unknown, has_outcome, other } = parts;
        error.map_or(Ok(()), |error| refuse_unclear(Some(f), error, &self.notation, at))?;
        let is_present = found == Some(true) || value.is_some_and(|it| !it.is_nil() && is_unset(it));
        self.tells_presence.set(self.tells_presence.get() || is_present && meant(f) == Some("read"));
        let has_value = value.is_some_and(|it| it.as_bool().is_none());
        let value = value.cloned().unwrap_or_default();
        self.tell(|told| told.has_successes |= meant(f) != Some("cas") && succeeded == Some(true));
        Ok(match (other, succeeded) {
            (Some(name), _) if has_outcome || found.is_some() => {
                let expected = format!("only value, error, ok, found and unknown in an answer, not `{name}`");
                return Stop::bad(at, expected);
            }
            (Some(_), _) => Some(returned),
            _ if is_unknown => None,
            _ if error.is_some() => error.and_then(|error| self.of_error(f, &error.as_map_key())),
            // Beside a flag of its own, `ok` is about the request.
            (_, Some(true)) if meant(f) == Some("cas") && value.as_bool().is_some() => Some(value),
            (_, Some(false)) if meant(f) == Some("cas") && has_value => Some(mismatch_with(value)),
            (_, Some(matched)) if meant(f) == Some("cas") => {
                self.tell(|told| told.flagged_mismatches += usize::from(!matched));
                Some(Value::Bool(matched))
            }
            (_, Some(false))
                if is_update(f) && matches!(self.notation.status_of("false"), Some("info" | "fail")) =>
            {
                None
            }
            (_, Some(done)) if is_update(f) => {
                Some(if value.is_nil() || !done { Value::Bool(done) } else { value })
            }
            (_, Some(true)) if all.len() == 1 && meant(f) == Some("delete") => Some(own_flag(true)),
            (_, Some(false)) if found != Some(false) || self.told.get().has_successes => None,
            _ if meant(f).is_some_and(|f| f.ends_with("scan")) && value.is_nil() => Some(Value::list([])),
            _ => Some(found.map_or(Ok(value.clone()), |found| self.with_found(f, value, found, at))?),
        })
    }

    /// The error in what `f` has returned, or nil.
    pub fn error_in(&self, f: &str, returned: &Value) -> Value {
        self.parts(f, returned.as_map().unwrap_or_default()).error.cloned().unwrap_or_default()
    }

    /// Whether the user has said that what `f` has returned, an error or `ok: false`, means that it had no effect.
    pub fn says_failed(&self, f: &str, returned: &Value) -> bool {
        let parts = self.parts(f, returned.as_map().unwrap_or_default());
        let word = parts
            .error
            .map(Value::as_map_key)
            .or((parts.succeeded == Some(false)).then(|| "false".to_owned()));
        let code = self.notation.named_part(returned).map(Value::as_map_key);
        !parts.is_unknown
            && code.iter().chain(&word).find_map(|word| self.notation.status_of(word)) == Some("fail")
    }

    /// Refuses a `cas` that has returned `ok: true` with a value that is not its own: then `ok` is about the request.
    pub fn check_swap(
        &self,
        f: &str,
        asked: Option<&Value>,
        returned: &Value,
        at: usize,
    ) -> Result<(), Stop> {
        let Some((all, (old, new))) = returned.as_map().zip(asked.and_then(Value::as_pair)) else {
            return Ok(());
        };
        let parts = self.parts(f, all);
        let is_strange = |it: &Value| !is_unset(it) && it.as_bool().is_none() && it != old && it != new;
        if meant(f) == Some("cas") && parts.succeeded == Some(true) && parts.value.is_some_and(is_strange) {
            return Stop::bad(at, format!("either a flag or a value as the answer of `{f}`, not {returned}"));
        }
        Ok(())
    }

    /// The answer that an error gives, if it only says that there is no such key.
    pub fn of_error(&self, f: &str, error: &str) -> Option<Value> {
        let named = self.notation.status_of(error).or(self.notation.gives(error).then_some(error));
        match (meant(f), named) {
            (Some("dequeue"), Some(NOT_FOUND)) => return Some(Value::Nil),
            (Some("scan" | "reverse-scan" | "delete-range"), Some(NOT_FOUND)) => {
                return Some(Value::list([]));
            }
            (Some("cas"), Some(NOT_FOUND)) if !is_conditional_put(f) => return Some(NOT_FOUND.into()),
            (Some("cas"), Some(MISMATCH)) => return Some(MISMATCH.into()),
            (_, Some(NOT_FOUND | MISMATCH)) if is_update(f) => return Some(false.into()),
            _ => {}
        }
        let answer = of_absence(f).filter(|_| self.notation.says_absent(error))?;
        self.tell(|told| {
            told.read_finds_none |= answer.is_nil();
            told.delete_fails |= answer == Value::Bool(false);
        });
        Some(answer)
    }
}
