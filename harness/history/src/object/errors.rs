//! What the error or the code of an operation says about its outcome. One that may say more than "unknown" is refused until the user names it.

use std::borrow::Cow;

use super::Object;
use crate::fields;
use crate::names::{is_exists, is_ranged, is_swap, is_take, meant};
use crate::notation::{FOUND, MISMATCH, NOT_FOUND, Notation};
use crate::reply::{CHANGES, CREATED, is_unset, of_absence};
use crate::scan::Stop;
use crate::{Value, plain_name};

const STATUSES: &str = "=ok, =not-found, =mismatch, =fail or =info";

impl Object<'_> {
    /// Gives the operation the status that the user has given to its error or code.
    pub(super) fn settle_error(&mut self, codes: &[Value], notation: &Notation) -> Result<(), Stop> {
        self.keep_refusal(codes);
        self.keep_consent();
        if self.kind.is_none() && self.error.is_none() {
            self.error = self.meta.as_ref().and_then(|meta| meta.error.as_deref()).map(Value::from);
        }
        let noted = self
            .meta
            .as_ref()
            .and_then(|meta| meta.error.as_deref())
            .filter(|_| notation.has_statuses())
            .map(Value::from);
        let is_found = |code: &Value| notation.status_of(&code.as_map_key()) == Some(FOUND);
        if notation.has_statuses()
            && self.error.iter().chain(codes).any(is_found)
            && self.f.as_deref().is_none_or(|f| meant(f) == Some("delete"))
        {
            self.found = Some(true);
        }
        let named = self.error.iter().chain(codes).chain(&noted).find_map(|it| notation.named_error(it));
        let Some((word, status)) = named.map(|(word, status)| (word.clone(), status)) else {
            self.answer_with_code(codes);
            return self.refuse_guess(codes, notation);
        };
        if self.kind.as_deref().is_some_and(|kind| fields::kind(kind).is_none_or(|it| it == "invoke")) {
            return Ok(());
        }
        let status = if status == FOUND { "ok" } else { status };
        self.error = (status != "ok").then_some(word);
        self.meta.iter_mut().for_each(|meta| meta.error = None);
        // It does not matter when an operation without effect has ended.
        self.end = self.end.or(self.start.filter(|_| status == "fail"));
        if self.start.is_none() || self.end.is_some() {
            // For a read, a delete or a `cas`, the error later becomes the answer.
            self.kind =
                Some(Cow::Borrowed(if matches!(status, NOT_FOUND | MISMATCH) { "fail" } else { status }));
        }
        Ok(())
    }

    fn has_kind(&self, wanted: &str) -> bool {
        self.kind.as_deref().and_then(fields::status) == Some(wanted)
    }

    /// Gives a failure without an error its code or answer as one, because that may be what the store has found.
    fn keep_refusal(&mut self, codes: &[Value]) {
        let is_failed = self.has_kind("fail");
        if !is_failed && !self.has_kind("info") || self.error.as_ref().is_some_and(is_error) {
            return;
        }
        let is_conditional = matches!(self.f.as_deref().and_then(meant), Some("cas" | "delete"))
            || self.f.as_deref().is_some_and(is_exists);
        let is_read = matches!(self.f.as_deref().and_then(meant), Some("read" | "dequeue"));
        let is_own = |it: &&Value| !it.is_nil() && Some(*it) != self.input.as_ref().or(self.value.as_ref());
        let answer = self.output.as_ref().filter(is_own).or(self
            .value
            .as_ref()
            .filter(|it| it.as_bool() == Some(false) || is_read && it.as_str().is_some()));
        let answer = answer.filter(|it| {
            (is_failed || it.as_str().is_some() || it.as_map().is_some())
                && it.as_list().is_none()
                && (!is_unset(it) || is_conditional && it.as_str().is_none())
        });
        let is_lookup = self.f.as_deref().is_some_and(|f| of_absence(f).is_some());
        let reason = (codes.iter().find(|it| is_error(it)).or(answer).map(|it| Value::str(it.as_map_key())))
            .or_else(|| (is_failed && is_lookup && self.found == Some(false)).then(|| "found: false".into()))
            .or_else(|| self.ended_as.as_deref().filter(|_| is_failed).map(Value::from));
        self.error = reason.or(self.error.take());
    }

    /// Keeps an `OK` that was taken for the outcome as the answer too: Redis refuses a conditional change with null.
    fn keep_consent(&mut self) {
        let f = self.f.as_deref().filter(|f| !is_swap(f)).map(|f| meant(f).unwrap_or(f));
        let has_value = self.value.as_ref().is_some_and(|it| !it.is_nil());
        let may_refuse = match f {
            Some("cas" | "write" | "insert" | "enqueue") => self.start.is_some() || !has_value,
            Some("acquire") => !has_value,
            _ => false,
        };
        if may_refuse && self.has_kind("ok") && self.output.is_none() {
            self.output = self.ended_as.as_deref().map(Value::from);
        }
    }

    /// Marks a write whose 201 stands beside another answer.
    pub(super) fn mark_created(&mut self, codes: &[Value]) {
        let is_created = self.is_created || codes.contains(&Value::Int(201));
        if is_created
            && self.output != Some(Value::Int(201))
            && self.f.as_deref().is_none_or(|f| meant(f) == Some("write"))
        {
            self.meta.get_or_insert_default().error.get_or_insert_with(|| CREATED.to_owned());
        }
    }

    /// Makes the code of a successful write its answer, if it has no other: 201 says that there was no row.
    fn answer_with_code(&mut self, codes: &[Value]) {
        let Some(code) = codes.iter().find(|code| matches!(code, Value::Int(200..=204))) else { return };
        let is_write = self.f.as_deref().is_some_and(|f| meant(f) == Some("write") && !is_swap(f));
        if is_write
            && self.start.is_some()
            && self.output.as_ref().is_none_or(|it| it.is_nil() || it.as_str() == Some(""))
        {
            self.output = Some(code.clone());
        }
    }

    fn refuse_guess(&self, codes: &[Value], notation: &Notation) -> Result<(), Stop> {
        let is_typed = self.kind.is_some() && !self.has_returned;
        // Clients of HTTP raise nothing for an error's code, so their recorders call every reply `ok`.
        let is_contradicted =
            || codes.iter().any(|it| matches!(it, Value::Int(400..600))) && self.has_kind("ok");
        if is_typed && !is_contradicted() || self.start.is_some() && self.end.is_none() {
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
        let is_success = |code: &Value| {
            !is_error(code) || code.as_str() == Some("0") || number(code).is_some_and(|it| it / 100 == 2)
        };
        let is_false = self.output == Some(Value::Bool(false));
        let is_told = |code: &Value| {
            error.is_some_and(|it| {
                !may_be_absent(&code.as_map_key()) || notation.says_absent(&it.as_map_key())
            }) || is_false && matches!(number(code), Some(404 | 409 | 412))
        };
        if let Some(code) = codes.iter().find(|it| !is_success(it) && !is_miss(it) && !is_told(it)) {
            let advice = format!("pass --status {}{STATUSES}; or --ignore-field", code.as_map_key());
            return Stop::bad(self.from, format!("an outcome for the code {code} ({advice})"));
        }
        error
            .filter(|_| !is_typed)
            .map_or(Ok(()), |error| refuse_unclear(self.f.as_deref(), error, notation, self.from))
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
    let text = error.as_map_key();
    let is_blank = error
        .as_map()
        .is_some_and(|parts| !parts.is_empty() && parts.iter().all(|(_, part)| !is_error(part)));
    // `--function` may make a read of a function with any other name.
    let has_misses = |f: &str| {
        of_absence(f).is_some()
            || is_take(f)
            || is_ranged(f)
            || meant(f) == Some("write") && notation.says_absent(&text)
            || meant(f).is_none() && !CHANGES.contains(&f)
    };
    let is_known =
        notation.says_absent(&text) && f.is_none_or(|f| meant(f).is_none() || of_absence(f).is_some());
    let is_of_queue = match f.map(meant) {
        Some(Some("dequeue")) => notation.says_absent(&text) || may_be_empty(&text),
        Some(Some(_)) => false,
        _ => may_be_empty(&text),
    };
    if notation.status_of(&text).is_none()
        && (is_blank || is_of_queue || f.is_none_or(has_misses) && may_be_absent(&text) && !is_known)
    {
        let advice = format!(
            "pass --status '{}'{STATUSES}; =not-found if it says that there was no row or element",
            text.replace('\'', r"'\''")
        );
        return Stop::bad(at, format!("an error with a known meaning ({advice})"));
    }
    Ok(())
}

/// Whether an error may say that a collection is empty.
pub(crate) fn may_be_empty(error: &str) -> bool {
    let lower = error.to_ascii_lowercase();
    lower.contains("empty") && !["reply", "response"].iter().any(|word| lower.contains(word))
}

/// Whether an error may say that there is no such key.
pub(crate) fn may_be_absent(error: &str) -> bool {
    const MISSES: [&str; 11] = [
        "notfound",
        "nosuch",
        "nokey",
        "nonode",
        "norows",
        "enoent",
        "keyerror",
        "notexist",
        "doesntexist",
        "miss",
        "404",
    ];
    const OTHERS: [&str; 7] = ["apikey", "leader", "table", "host", "server", "route", "bucket"];
    let is_word = |it: &&str| it.len() == 3 || it.parse::<u64>().is_err();
    let plain = String::from_iter(error.split(|c: char| !c.is_ascii_alphanumeric()).filter(is_word))
        .to_ascii_lowercase();
    let of_other = |it: &str| {
        [format!("{it}notfound"), format!("{it}doesnotexist"), format!("nosuch{it}"), format!("missing{it}")]
    };
    let is_miss = |word: &&str| plain.replace("mission", "").contains(word);
    MISSES.iter().any(is_miss) && !OTHERS.into_iter().flat_map(of_other).any(|words| plain.contains(&words))
}

/// The code in the field `name`. HTTP's 0 is no success but the lack of a response, which curl writes as 000.
pub(super) fn code(name: &str, code: Value) -> Option<Value> {
    let is_unanswered = name.to_ascii_lowercase().starts_with("http") && code.as_map_key().parse() == Ok(0u8);
    (!code.is_nil()).then(|| if is_unanswered { "000".into() } else { code })
}
