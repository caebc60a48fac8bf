//! What the error or the code of an operation says about its outcome. One that may say more than "unknown" is refused until the user names it.

use std::borrow::Cow;

use super::Object;
use crate::fields;
use crate::names::is_take;
use crate::notation::{NOT_FOUND, Notation};
use crate::reply::of_absence;
use crate::scan::Stop;
use crate::{Value, plain_name};

const STATUSES: &str = "=ok, =not-found, =fail or =info";

impl Object<'_> {
    /// Gives the operation the status that the user has given to its error or code.
    pub(super) fn settle_error(&mut self, code: Option<Value>, notation: &Notation) -> Result<(), Stop> {
        let noted = self
            .meta
            .as_ref()
            .and_then(|meta| meta.error.as_deref())
            .filter(|_| notation.has_statuses())
            .map(Value::from);
        let named =
            [&self.error, &code, &noted].into_iter().find_map(|it| notation.named_error(it.as_ref()?));
        let Some((word, status)) = named.map(|(word, status)| (word.clone(), status)) else {
            return self.refuse_guess(code, notation);
        };
        if self.kind.as_deref().is_some_and(|kind| fields::kind(kind).is_none_or(|it| it == "invoke")) {
            return Ok(());
        }
        self.error = (status != "ok").then_some(word);
        self.meta.iter_mut().for_each(|meta| meta.error = None);
        // It does not matter when an operation without effect has ended.
        self.end = self.end.or(self.start.filter(|_| status == "fail"));
        if self.start.is_none() || self.end.is_some() {
            // For a read or delete, the error later becomes the answer.
            self.kind = Some(Cow::Borrowed(if status == NOT_FOUND { "fail" } else { status }));
        }
        Ok(())
    }

    fn refuse_guess(&self, code: Option<Value>, notation: &Notation) -> Result<(), Stop> {
        if self.kind.is_some() && !self.has_returned || self.start.is_some() && self.end.is_none() {
            return Ok(());
        }
        let error = self.error.as_ref().filter(|it| is_error(it));
        let number = |code: &Value| code.as_map_key().parse::<i64>().ok();
        let is_miss = |code: &Value| {
            let is_read = self.f.as_deref().is_some_and(|f| of_absence(f) == Some(Value::Nil));
            number(code) == Some(404)
                && error.is_none()
                && is_read
                && self.output.as_ref().or(self.value.as_ref()).is_none_or(Value::is_nil)
        };
        let is_success =
            |code: &Value| !is_error(code) || number(code).is_some_and(|it| it == 0 || it / 100 == 2);
        let has_flag = self.output.as_ref().is_some_and(|it| it.as_bool().is_some());
        let is_told = |code: &Value| {
            error.is_some_and(|it| number(code) != Some(404) || notation.says_absent(&it.as_map_key()))
                || has_flag
        };
        if let Some(code) = code.filter(|it| !is_success(it) && !is_miss(it) && !is_told(it)) {
            let advice = format!("pass --status {}{STATUSES}; or --ignore-field", code.as_map_key());
            return Stop::bad(self.from, format!("an outcome for the code {code} ({advice})"));
        }
        error.map_or(Ok(()), |error| refuse_unclear(self.f.as_deref(), error, notation, self.from))
    }
}

/// Whether an `error` says that there was one.
pub(crate) fn is_error(error: &Value) -> bool {
    const NONE: [&str; 11] =
        ["", "ok", "success", "nil", "<nil>", "null", "none", "no_error", "noerror", "zok", "200"];
    match error {
        Value::Nil | Value::Bool(false) | Value::Int(0 | 200) => false,
        Value::List(items) => !items.is_empty(),
        // gRPC's status has a code and a message. Maelstrom's code 0 is a timeout, with a `text` or alone.
        Value::Map(parts) => {
            let has = |names: &[&str]| {
                parts.iter().any(|(name, _)| names.contains(&&*plain_name(&name.as_map_key())))
            };
            !has(&["code", "status"])
                || !has(&["message", "msg"])
                || parts.iter().any(|(_, part)| is_error(part))
        }
        _ => !error.as_str().is_some_and(|text| NONE.iter().any(|word| text.eq_ignore_ascii_case(word))),
    }
}

/// Refuses an error of `f` that may mean success, because none of its fields is set, or that there is no such key.
pub(crate) fn refuse_unclear(
    f: Option<&str>,
    error: &Value,
    notation: &Notation,
    at: usize,
) -> Result<(), Stop> {
    const MISSES: [&str; 7] = ["notfound", "nosuch", "nokey", "keyerror", "notexist", "missing", "404"];
    const NO_KEYS: [&str; 9] =
        ["apikey", "leader", "table", "host", "node", "server", "route", "session", "bucket"];
    let text = error.as_map_key();
    let is_blank = error
        .as_map()
        .is_some_and(|parts| !parts.is_empty() && parts.iter().all(|(_, part)| !is_error(part)));
    let may_be_absent = || {
        let words = Vec::from_iter(
            text.split(|c: char| !c.is_ascii_alphanumeric())
                .filter(|it| it.len() == 3 || it.parse::<u64>().is_err()),
        );
        let plain = words.concat().to_ascii_lowercase();
        let has = |all: &[&str]| all.iter().any(|word| plain.contains(word));
        let is_known = notation.says_absent(&text) && f.is_none_or(|f| of_absence(f).is_some());
        f.is_none_or(|f| of_absence(f).is_some() || is_take(f)) && has(&MISSES) && !has(&NO_KEYS) && !is_known
    };
    if notation.status_of(&text).is_none() && (is_blank || may_be_absent()) {
        let advice = format!("pass --status '{}'{STATUSES}", text.replace('\'', r"'\''"));
        return Stop::bad(at, format!("an error with a known meaning ({advice})"));
    }
    Ok(())
}
