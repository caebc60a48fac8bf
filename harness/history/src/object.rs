//! One operation or event whose fields have names, taken apart into those that are known.
//!
//! Fields may come in any order. Nothing is decided here but what other names mean: the run log reads strictly, an
//! import leniently, both from the same fields.

mod argument;
pub(crate) mod errors;

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::fields::{self, Field};
use crate::json::Json;
use crate::names::meant;
use crate::notation::{MISMATCH, NOT_FOUND, Notation, USUAL};
use crate::scan::{Stop, text};
use crate::{Meta, Value, times};
use errors::is_error;

/// Porcupine's users give a call without an answer the largest time. As a float it has lost its last digits.
pub(crate) const ENDLESS: u64 = i64::MAX as u64 - (1 << 16);

/// Who acts, as written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Actor<'a> {
    Number(u32),
    Name(Cow<'a, str>),
}

/// Which field names are accepted.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Spelling<'a> {
    /// Those of squall's own log; its lines have many more fields, which are somebody else's.
    Log,
    /// Those that people and other tools use, too.
    Any(&'a Notation),
}

/// The known fields, where present, and where the object lies in the window.
#[derive(Debug, Default)]
pub(crate) struct Object<'a> {
    pub from: usize,
    pub to: usize,
    pub kind: Option<Cow<'a, str>>,
    pub process: Option<Actor<'a>>,
    pub f: Option<Cow<'a, str>>,
    pub time: Option<u64>,
    pub intended: Option<u64>,
    pub start: Option<u64>,
    pub end: Option<u64>,
    /// Whether it says that it has no end.
    pub endless: bool,
    pub duration: Option<u64>,
    /// The name of that field, and its unit if it has one.
    pub duration_name: Option<(Cow<'a, str>, Option<u64>)>,
    pub entries: Option<u64>,
    pub key: Option<Value>,
    pub value: Option<Value>,
    pub input: Option<Value>,
    pub output: Option<Value>,
    /// Whether it says that there was a row.
    pub found: Option<bool>,
    /// Whether its argument had the parts of a call, so that its answer may have parts too.
    pub has_parts: bool,
    pub error: Option<Value>,
    pub meta: Option<Box<Meta>>,
    pub session: Option<u32>,
    pub initial: bool,
    pub commit: Option<i64>,
    pub rebalances: Option<Value>,
    /// The number or name that a call shares with its return, if the event is called so.
    pub call: Option<Value>,
    /// Whether its status or code is HTTP's 201.
    pub is_created: bool,
    /// Whether its time or start says which unit it has.
    pub has_unit: bool,
    pub has_stamp: bool,
    /// Whether it is a return.
    pub has_returned: bool,
    /// An answer that was taken for how the operation ended.
    pub ended_as: Option<String>,
    /// Fields under alternative names, used if the standard field is missing.
    pub other: Others<'a>,
    /// The fields that are taken to be for people.
    pub skipped: Vec<Cow<'a, str>>,
    /// Unrecognized field names.
    pub unknown: Vec<String>,
    /// An unrecognized name with a unit of time.
    pub measurement: Option<String>,
    /// The first unrecognized field that has a list of objects, which may be the history.
    pub list: Option<String>,
}

/// See [`Object::other`].
#[derive(Debug, Default)]
pub(crate) struct Others<'a> {
    pub status: Option<Value>,
    pub kind: Option<Value>,
    pub id: Option<Value>,
    pub codes: Vec<Value>,
    pub old: Option<Value>,
    pub new: Option<Value>,
    pub client: Option<Actor<'a>>,
    /// The process of the operating system, which may have several clients.
    pub pid: Option<Actor<'a>>,
    pub function: Option<String>,
    pub stamp: Option<u64>,
    /// When it was called.
    pub called: Option<u64>,
    /// When it returned, if that is a time at all.
    pub returned: Option<u64>,
    /// What it returned.
    pub answer: Option<Value>,
}

/// Reads the object under the cursor. `like` gives a value that one of this kind and process probably repeats.
pub(crate) fn read<'a, 'v>(
    json: &mut Json<'a, '_>,
    spelling: Spelling<'_>,
    like: impl Fn(u32) -> Option<&'v Value>,
) -> Result<Object<'a>, Stop> {
    json.expect(b'{', "`{`: one object per line")?;
    let mut o = Object { from: json.cursor.at - 1, ..Object::default() };
    let notation = if let Spelling::Any(notation) = spelling { notation } else { &USUAL };
    let mut kept = None;
    let mut first = true;
    while json.another(&mut first, b'}')? {
        let name = json.name()?;
        let (field, nanos) = match spelling {
            Spelling::Log => (fields::canonical(&name), 1),
            Spelling::Any(_) => notation.field(&name),
        };
        if matches!(
            (spelling, field),
            (Spelling::Any(_), Field::Beside | Field::Id | Field::Meta | Field::Measurement)
        ) {
            o.skipped.push(name.clone());
        }
        if matches!(field, Field::Start | Field::Time | Field::Stamp | Field::Call) {
            let name = notation.name(&name);
            o.has_stamp |= field == Field::Stamp;
            o.has_unit |= json.peek()? == b'"' || !matches!(name, "start" | "time") && fields::has_unit(name);
        }
        match field {
            Field::Kept => kept = Some(json.value(None)?),
            Field::Type if !notation.is_usual() && matches!(json.peek()?, b'0'..=b'9' | b't' | b'f') => {
                o.other.status = Some(notation.status(json.value(None)?));
            }
            Field::Type => {
                let word = text_or_null(json, "a string as `type`")?;
                match word.as_deref().and_then(|word| notation.status_of(word)) {
                    Some(status) => o.other.status = Some(status.into()),
                    None => o.kind = word,
                }
            }
            Field::Process => o.process = actor(json)?,
            Field::F => o.f = text_or_null(json, "a string as `f`")?,
            Field::Time => {
                o.time = time(json, nanos, "a non-negative whole number of nanoseconds as `time`")?
            }
            Field::Intended => {
                o.intended = time(json, nanos, "a non-negative whole number of nanoseconds as `intended`")?
            }
            Field::Start => {
                o.start = time(json, nanos, "a non-negative whole number of nanoseconds as `start`")?
            }
            Field::End => {
                o.end = time(json, nanos, "a non-negative whole number of nanoseconds, or null, as `end`")?;
                o.endless = o.end.is_none();
            }
            Field::Duration => {
                o.duration_name =
                    Some((name.clone(), fields::has_unit(notation.name(&name)).then_some(nanos)));
                o.duration = time(json, nanos, "a non-negative whole number of nanoseconds as `duration`")?
            }
            // Only marks count entries; elsewhere the name is free.
            Field::Entries if json.peek()?.is_ascii_digit() => {
                o.entries = time(json, 1, "a count as `entries`")?;
            }
            Field::Call if !matches!(json.peek()?, b'"' | b'n') => {
                o.other.called = time(json, nanos, "a non-negative whole number of nanoseconds as `call`")?;
            }
            Field::Call if json.peek()? == b'"' => o.other.function = Some(json.string()?.into_owned()),
            Field::Return => {
                // Either a time, which has a unit, or an answer as it stands.
                let from = json.cursor.at;
                o.other.returned = time(json, nanos, "a time").unwrap_or_default();
                json.cursor.at = from;
                o.other.answer = Some(json.value(None)?);
            }
            Field::Measurement => {
                o.measurement = Some(name.to_string());
                json.skip()?;
            }
            Field::Key => once(&mut o.key, json.value(None)?, json.cursor.at, "key")?,
            Field::Value => {
                let like = match (&o.process, o.kind.as_deref()) {
                    (Some(Actor::Number(process)), Some(kind)) if kind != "invoke" => like(*process),
                    _ => None,
                };
                once(&mut o.value, json.value(like)?, json.cursor.at, "value")?;
            }
            Field::Input => once(&mut o.input, json.value(None)?, json.cursor.at, "input")?,
            Field::Output if notation.name(&name) == "output" => {
                once(&mut o.output, json.value(None)?, json.cursor.at, "output")?
            }
            Field::Output => {
                let found = json.value(None)?;
                o.answer(found, json.cursor.at)?;
            }
            Field::Error => o.error = Some(json.value(None)?).filter(|e| !e.is_nil()).or(o.error),
            Field::Meta if json.peek()? == b'{' => o.meta = Some(Box::new(meta(json)?)),
            Field::Session => o.session = number(json)?,
            Field::Initial => o.initial = json.value(None)?.as_bool() == Some(true),
            Field::Commit => o.commit = revision(&json.value(None)?),
            Field::Rebalances => o.rebalances = Some(json.value(None)?),
            Field::Status => {
                let status = json.value(None)?;
                o.is_created |= ["201", "created", "inserted"]
                    .iter()
                    .any(|it| status.as_map_key().eq_ignore_ascii_case(it));
                o.other.status = Some(notation.status(status));
            }
            Field::Found if !matches!(json.peek()?, b'[' | b'{' | b'n') => {
                let word = json.value(None)?.as_map_key().to_ascii_lowercase();
                match word.as_str() {
                    "true" | "1" | "false" | "0" => o.found = Some(matches!(word.as_str(), "true" | "1")),
                    _ => o.unknown.push(name.into_owned()),
                }
            }
            Field::Kind => {
                o.other.kind = Some(notation.status(json.value(None)?)).filter(|kind| !kind.is_nil())
            }
            Field::Id if matches!(json.peek()?, b'"' | b'0'..=b'9') => o.other.id = Some(json.value(None)?),
            Field::Code => o.other.codes.extend(errors::code(&name, json.value(None)?)),
            Field::Old => o.other.old = Some(json.value(None)?),
            Field::New => o.other.new = Some(json.value(None)?),
            Field::Client if name.eq_ignore_ascii_case("pid") => o.other.pid = actor(json)?,
            Field::Client if o.other.client.is_none() => o.other.client = actor(json)?,
            Field::Function if json.peek()? == b'"' => o.other.function = Some(json.string()?.into_owned()),
            Field::Stamp if json.peek()?.is_ascii_digit() => {
                o.other.stamp = time(json, nanos, "a non-negative whole number of nanoseconds as a time")?;
            }
            Field::Stamp if json.peek()? == b'"' => o.other.stamp = times::stamp(&json.string()?, nanos),
            // A previous value that is always null says that no row was ever there.
            Field::Function | Field::Found | Field::Unknown
                if matches!(spelling, Spelling::Any(_))
                    && (json.peek()? != b'n' || name.starts_with("prev")) =>
            {
                let list = json.skip()?.strip_prefix(b"[");
                if list.is_some_and(|items| items.trim_ascii_start().starts_with(b"{")) {
                    o.list.get_or_insert_with(|| name.clone().into_owned());
                }
                o.unknown.push(name.into_owned());
            }
            Field::Entries
            | Field::Meta
            | Field::Id
            | Field::Client
            | Field::Function
            | Field::Found
            | Field::Stamp
            | Field::Call
            | Field::Beside
            | Field::Unknown => drop(json.skip()?),
        }
    }
    crate::clues::keep(&mut o.meta, kept);
    o.to = json.cursor.at;
    Ok(o)
}

impl Object<'_> {
    /// An answer under a name that may also say how the operation ended.
    pub fn answer(&mut self, found: Value, at: usize) -> Result<(), Stop> {
        if let Some(word) = found.as_str().filter(|word| fields::kind(word).is_some()) {
            self.ended_as = Some(word.to_owned());
            self.other.status = Some(found);
            return Ok(());
        }
        once(&mut self.output, found, at, "output")
    }

    /// Reads the words `call` and `return` wherever they stand, and a `kind` as the event's or else as the function.
    pub fn settle_kind(&mut self) {
        let word = |value: &Value| value.as_bool().or_else(|| fields::is_return(value.as_str()?));
        let text = |value: &Value| fields::is_return(value.as_str()?);
        let returns = (self
            .kind
            .take_if(|kind| fields::is_return(kind).is_some())
            .and_then(|kind| fields::is_return(&kind)))
        .or_else(|| self.other.kind.take_if(|kind| word(kind).is_some()).and_then(|kind| word(&kind)))
        .or_else(|| {
            self.other.status.take_if(|status| text(status).is_some()).and_then(|status| text(&status))
        });
        match self.other.kind.take().as_ref().map(|kind| (kind, kind.as_str())) {
            Some((kind, Some(word))) if fields::status(word).is_some() && self.other.status.is_none() => {
                self.other.status = Some(kind.clone());
            }
            Some((_, Some(f))) if self.f.is_none() && self.other.function.is_none() => {
                self.other.function = Some(f.to_owned())
            }
            Some(_) => self.unknown.push("kind".to_owned()),
            None => {}
        }
        let Some(returns) = returns else { return };
        (self.call, self.has_returned) = (self.other.id.take(), returns);
        if !returns {
            self.other.status = Some("invoke".into());
            self.input = self.input.take().or_else(|| self.value.take_if(|value| value.as_map().is_some()));
        } else if self.other.status.as_ref().is_none_or(Value::is_nil) {
            // An error does not say whether the operation took effect.
            let has_error = self.error.as_ref().is_some_and(is_error);
            let is_given = self.kind.as_deref().and_then(fields::kind).is_some();
            self.other.status = (!is_given).then(|| if has_error { "info" } else { "ok" }.into());
        }
    }

    /// Makes the argument of a compare-and-set from its two parts.
    fn join_arguments(&mut self, old: Option<Value>, new: Option<Value>) -> Result<(), Stop> {
        let is_cas = || self.f.as_deref().is_some_and(|f| meant(f) == Some("cas"));
        match (old, new) {
            (None, None) => Ok(()),
            (old, new) if is_cas() => {
                let new = new.or_else(|| self.value.take()).unwrap_or_default();
                self.value.take_if(|value| value.is_nil());
                self.input.take_if(|input| input.is_nil());
                once(&mut self.input, Value::list([old.unwrap_or_default(), new]), self.from, "input")
            }
            (Some(old), _) if !crate::reply::is_unset(&old) => {
                Stop::bad(self.from, "an expected value only for a `cas`")
            }
            (_, new) => new
                .filter(|new| !new.is_nil())
                .map_or(Ok(()), |new| once(&mut self.input, new, self.from, "input")),
        }
    }

    /// Moves values from alternative names to the standard fields. Conflicting values are an error.
    pub fn settle(&mut self, notation: &Notation) -> Result<(), Stop> {
        let at = self.from;
        self.settle_kind();
        let mut others = std::mem::take(&mut self.other);
        if others.status.is_none() {
            others.status = self
                .kind
                .take_if(|word| fields::kind(word).is_none() && fields::status(word).is_some())
                .map(Value::str);
        }
        if others.status.as_ref().and_then(Value::as_str) == Some(MISMATCH) && notation.gives(MISMATCH) {
            (self.error, others.status) = (Some(MISMATCH.into()), Some("fail".into()));
            self.kind.take_if(|kind| fields::kind(kind).is_some());
        }
        let word =
            others.status.as_ref().and_then(Value::as_str).filter(|word| fields::status(word).is_none());
        let found = word.and_then(|word| match word.eq_ignore_ascii_case("found") {
            true => Some(true),
            false => (word == NOT_FOUND || notation.says_absent(word)).then_some(false),
        });
        if let Some(found) = found {
            let f = self
                .f
                .as_deref()
                .or(others.function.as_deref())
                .or(self.kind.as_deref().filter(|it| fields::kind(it).is_none()));
            // A change that needs a row fails without one.
            let is_empty =
                |f: &str| meant(f) == Some("dequeue") && word == Some(NOT_FOUND) && notation.has_statuses();
            match f.filter(|f| !found && crate::reply::of_absence(f).is_none() && !is_empty(f)) {
                Some(_) => {
                    self.error = Some(NOT_FOUND.into());
                    others.status = Some("fail".into());
                }
                None if found => (self.found, others.status) = (Some(true), Some("ok".into())),
                None => (self.error, others.status) = (Some(NOT_FOUND.into()), Some("info".into())),
            }
            self.kind.take_if(|kind| !found && fields::kind(kind).is_some());
        }
        let kind = self.kind.as_deref().and_then(fields::kind);
        let status = others.status.as_ref().and_then(|s| s.as_str()).and_then(fields::status);
        match (kind, status, &others.status) {
            (Some(kind), Some(status), _) if kind != status && kind != "invoke" => {
                return Stop::bad(at, format!("one outcome, not both {kind} and {status}"));
            }
            (Some(_), ..) | (None, None, None) => {}
            (None, None, Some(_)) if self.kind.is_some() => {}
            (None, None, Some(status)) => {
                return Stop::bad(
                    at,
                    format!(
                        "a `type` of invoke, ok, fail or info, not the status {status} (`--status FROM=TO` renames it)"
                    ),
                );
            }
            (None, Some(status), _) => {
                // If there is a status, `type` names the function.
                if let Some(f) = self.kind.replace(Cow::Borrowed(status)) {
                    self.f = self.f.take().or(Some(f));
                }
            }
        }
        self.process = self.process.take().or_else(|| match (others.pid, others.client) {
            (Some(pid), Some(thread)) if thread != Actor::Name("nemesis".into()) => {
                Some(Actor::Name(format!("{pid:?} {thread:?}").into()))
            }
            (pid, client) => client.or(pid),
        });
        self.f = self.f.take().or(others.function.map(Cow::Owned));
        self.time = self.time.or(others.stamp);
        match (others.called, others.answer) {
            (Some(called), answer) => {
                self.start = self.start.or(Some(called));
                self.end = self.end.or(others.returned);
                self.endless |= answer.is_some_and(|answer| answer.is_nil());
            }
            (None, Some(answer)) => self.answer(answer, at)?,
            (None, None) => {}
        }
        self.join_arguments(others.old, others.new)?;
        self.unfold(notation)?;
        if self.end.is_none() && !self.endless {
            self.end = self.start.zip(self.duration).map(|(start, took)| start.saturating_add(took));
        }
        if self.end.take_if(|end| *end >= ENDLESS).is_some() {
            self.endless = true;
            self.kind.take_if(|kind| fields::kind(kind) == Some("ok"));
        }
        self.settle_error(&others.codes, notation)?;
        self.mark_created(&others.codes);
        Ok(())
    }
}

/// A revision, which the JSON of Protocol Buffers has as a text.
pub(crate) fn revision(written: &Value) -> Option<i64> {
    written.as_int().or_else(|| written.as_str()?.parse().ok())
}

/// Keeps a value. One that was said before, and differently, is an error.
pub(crate) fn once(slot: &mut Option<Value>, found: Value, at: usize, name: &str) -> Result<(), Stop> {
    match slot {
        Some(known) if *known != found => {
            Stop::bad(at, format!("one `{name}`: {known} and {found} are both given"))
        }
        _ => {
            *slot = Some(found);
            Ok(())
        }
    }
}

fn text_or_null<'a>(json: &mut Json<'a, '_>, what: &'static str) -> Result<Option<Cow<'a, str>>, Stop> {
    match json.peek()? {
        b'"' => json.string().map(Some),
        b'n' => json.cursor.literal("null").map(|()| None),
        _ => Stop::bad(json.cursor.at, what),
    }
}

fn number(json: &mut Json<'_, '_>) -> Result<Option<u32>, Stop> {
    Ok(match actor(json)? {
        Some(Actor::Number(number)) => Some(number),
        _ => None,
    })
}

fn actor<'a>(json: &mut Json<'a, '_>) -> Result<Option<Actor<'a>>, Stop> {
    match json.peek()? {
        b'"' => json.string().map(|name| Some(Actor::Name(name))),
        b'n' => json.cursor.literal("null").map(|()| None),
        _ => {
            let at = json.cursor.at;
            let what = "a number below 2^32, or a string, as `process`";
            let number = u32::try_from(json.cursor.count(what)?);
            number.map_or_else(|_| Stop::bad(at, what), |n| Ok(Some(Actor::Number(n))))
        }
    }
}

/// A time in units of so many nanoseconds, as a number or as its digits in a text, or a date with a time of day. Jepsen
/// gives operations without a time the time -1.
fn time(json: &mut Json<'_, '_>, nanos: u64, what: &'static str) -> Result<Option<u64>, Stop> {
    let first = json.peek()?;
    let at = json.cursor.at;
    let unit = if nanos == 1 { json.unit } else { nanos };
    match first {
        b'"' => {
            let text = json.string()?;
            let count = text.trim().parse::<u64>().ok().and_then(|count| count.checked_mul(unit));
            if text.is_empty() {
                Ok(None)
            } else {
                let time = count.or_else(|| times::instant(&text));
                time.map_or_else(|| Stop::bad(at, what), |time| Ok(Some(time)))
            }
        }
        b'n' => json.cursor.literal("null").map(|()| None),
        b'-' if json.cursor.int()? == Some(-1) => Ok(None),
        b'-' => Stop::bad(at, what),
        _ => {
            let time = match json.cursor.count(what) {
                Ok(count) => count.checked_mul(unit).or(Some(count).filter(|count| *count >= ENDLESS)),
                Err(Stop::More) => return Err(Stop::More),
                Err(_) => with_fraction(json, at, unit)?,
            };
            time.map_or_else(|| Stop::bad(at, what), |time| Ok(Some(time)))
        }
    }
}

/// A time such as `12.5`. Nothing has a part of a nanosecond, so it needs a unit.
fn with_fraction(json: &mut Json<'_, '_>, at: usize, unit: u64) -> Result<Option<u64>, Stop> {
    json.cursor.at = at;
    let is_part = |b: &u8| matches!(b, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-');
    let length = json.cursor.rest().iter().position(|b| !is_part(b)).ok_or(Stop::More)?;
    let digits = text(&json.cursor.rest()[..length], at)?;
    let time = times::decimal(digits, unit).filter(|_| unit != 1);
    if time.is_some() {
        json.cursor.at += length;
        json.fraction = json.fraction.max(times::decimal(digits, 1));
    }
    Ok(time)
}

fn meta(json: &mut Json<'_, '_>) -> Result<Meta, Stop> {
    json.expect(b'{', "an object as `meta`")?;
    let (mut meta, mut more, mut first) = (Meta::default(), BTreeMap::new(), true);
    while json.another(&mut first, b'}')? {
        let name = json.name()?;
        let is_text = json.peek()? == b'"';
        match &*name {
            "node" if is_text => meta.node = Some(json.string()?.into_owned()),
            "error" if is_text => meta.error = Some(json.string()?.into_owned()),
            "row" if is_text => meta.row = Some(Cow::Owned(json.string()?.into_owned())),
            "revision" if matches!(json.peek()?, b'0'..=b'9' | b'-') => {
                let at = json.cursor.at;
                meta.revision =
                    Some(json.cursor.int()?.map_or_else(|| Stop::bad(at, "a revision of 64 bits"), Ok)?);
            }
            _ => {
                let at = json.cursor.at;
                let raw = text(json.skip()?, at)?;
                let value =
                    serde_json::from_str(raw).or_else(|e| Stop::bad(at, format!("a JSON value ({e})")))?;
                more.insert(name.into_owned(), value);
            }
        }
    }
    meta.more = more;
    Ok(meta)
}
