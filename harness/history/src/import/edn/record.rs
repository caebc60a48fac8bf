//! One operation: a map with keywords, or the record of some Jepsen library.

use std::borrow::Cow;

use super::form::Forms;
use crate::fields::{self, Field};
use crate::import::completions::{keep_commit, keep_final, keep_rebalanced};
use crate::import::keyed::is_transaction;
use crate::import::sink::{Found, Key, Origin, Sink, with_error};
use crate::notation::{MISMATCH, NOT_FOUND, Notation};
use crate::object::revision;
use crate::scan::{Stop, text};
use crate::{EventKind, Value};

/// Who acts, as written.
enum Actor<'a> {
    Number(u32),
    Name(Cow<'a, str>),
}

#[derive(Default)]
struct Fields<'a> {
    kind: Option<EventKind>,
    process: Option<Actor<'a>>,
    f: Option<Cow<'a, str>>,
    time: Option<u64>,
    key: Option<Value>,
    tuple: Option<Value>,
    value: Value,
    // Whether there was a value at all.
    valued: bool,
    error: Value,
    code: Value,
    origin: Origin,
    rebalances: Value,
    commit: Option<i64>,
    is_final: bool,
    found: Option<bool>,
    is_mismatch: bool,
    is_nil_seen: bool,
    other: Others<'a>,
    unknown: Vec<&'a str>,
    skipped: Vec<&'a str>,
    // Whether it has a start, an end or a duration.
    is_span: bool,
    has_unit: bool,
    kept: Option<Value>,
}

/// Fields under other tools' names, used if the standard field is missing.
#[derive(Default)]
struct Others<'a> {
    kind: Option<EventKind>,
    process: Option<Actor<'a>>,
    f: Option<Cow<'a, str>>,
    value: Option<Value>,
    input: Option<Value>,
    output: Option<Value>,
    // Whether that is called `output`, and so is the answer even beside a `:value`.
    is_output_named: bool,
}

/// What Jepsen calls whoever injects faults. Others with a name are clients if they ever invoke something: all that
/// the others do is `:info`.
const NEMESIS: &str = "nemesis";
const TYPES: &str = ":invoke, :ok, :fail or :info as `:type`";

/// Unrecognized keywords. Jepsen's clients add their own, so these matter only if an expected value is missing.
pub(super) struct Unknown {
    pub names: Vec<String>,
    pub matter: bool,
}

/// Reads the operation under the cursor. One that is not a client's becomes a note and returns `None`.
pub(super) fn read(forms: &mut Forms<'_, '_>, sink: &mut Sink) -> Result<Option<(Found, Unknown)>, Stop> {
    let at = forms.cursor.at;
    if forms.cursor.peek()? == b'#' {
        forms.tag()?;
        if forms.peek()? != b'{' {
            return Stop::bad(forms.cursor.at, "an operation's fields: `{:type …}`");
        }
    }
    forms.cursor.at += 1;
    let mut fields = fields(forms, sink)?;
    fields.settle();
    let Some(kind) = fields.kind else {
        return Stop::bad(at, "an operation with a `:type` of :invoke, :ok, :fail or :info");
    };
    let notation = &sink.replies.notation;
    let error = [&fields.error, &fields.code].into_iter().find(|it| notation.named_error(it).is_some());
    let (mut kind, mut meta) = with_error(kind, error.unwrap_or(&fields.error), notation);
    let f = match fields.f {
        Some(f) => f,
        None if is_transaction(&fields.value) => Cow::Borrowed("txn"),
        None => return Stop::bad(at, "an operation with an `:f`"),
    };
    let process = match fields.process {
        None => None,
        Some(Actor::Number(n)) => Some(sink.number(n, at)?),
        Some(Actor::Name(name)) if name != NEMESIS && sink.is_client(&name, kind) => {
            Some(sink.named(&name, at)?)
        }
        Some(Actor::Name(name)) => {
            sink.note(&name, fields.time, &f, &fields.value);
            return Ok(None);
        }
    };
    let history = sink.builder.history_mut();
    history.clues.has_units |= fields.has_unit;
    if fields.is_span && kind != EventKind::Invoke && history.is_empty() {
        return Stop::bad(
            at,
            "an invocation; write operations with a start and an end as JSON lines or as a table",
        );
    }
    fields.skipped.iter().chain(&fields.unknown).for_each(|name| history.clues.note_skipped(name));
    if let Some(found) = fields.found.filter(|_| kind == EventKind::Ok) {
        fields.value = sink.replies.with_found(
            sink.functions.meant(&f),
            std::mem::take(&mut fields.value),
            found,
            at,
        )?;
    }
    if kind == EventKind::Ok && !fields.valued && fields.found.is_none() {
        sink.replies.note_omission(sink.functions.meant(&f));
    }
    sink.is_nil_seen |= fields.is_nil_seen;
    if fields.is_mismatch && kind == EventKind::Fail {
        (kind, fields.value) = (EventKind::Ok, "mismatch".into());
    }
    let f = sink.function(&f, at)?;
    let key = match (fields.key, fields.tuple) {
        (Some(key), _) => Key::Named(key),
        (None, Some(key)) => Key::Tuple(key),
        (None, None) => Key::None,
    };
    let names = fields.unknown.iter().map(|&name| name.to_owned()).collect();
    let unknown = Unknown { names, matter: !fields.valued };
    crate::clues::keep(&mut meta, fields.kept);
    let Fields { time, value, origin, rebalances, commit, is_final, .. } = fields;
    keep_final(&mut meta, is_final);
    keep_commit(&mut meta, commit);
    keep_rebalanced(&mut meta, &rebalances);
    Ok(Some((Found { kind, process, time, f, key, value, meta, origin, at }, unknown)))
}

impl Fields<'_> {
    fn settle(&mut self) {
        let other = std::mem::take(&mut self.other);
        self.kind = self.kind.or(other.kind);
        self.process = self.process.take().or(other.process);
        self.f = self.f.take().or(other.f);
        if !self.valued || other.is_output_named && self.kind == Some(EventKind::Ok) {
            let asked = other.input.or(other.value);
            let value = if self.kind == Some(EventKind::Ok) { other.output.or(asked) } else { asked };
            self.valued = value.is_some();
            self.value = value.unwrap_or_default();
        }
    }
}

fn fields<'a>(forms: &mut Forms<'a, '_>, sink: &Sink) -> Result<Fields<'a>, Stop> {
    let mut fields = Fields::default();
    loop {
        match forms.peek()? {
            b':' => {}
            b'}' => {
                forms.cursor.at += 1;
                return Ok(fields);
            }
            _ => return Stop::bad(forms.cursor.at, "a keyword, or `}` at the operation's end"),
        }
        let written = forms.keyword()?;
        let next = forms.peek()?;
        let at = forms.cursor.at;
        if next == b'}' {
            return Stop::bad(at, "a value for every keyword");
        }
        let notation = &sink.replies.notation;
        let name = if notation.is_usual() { written } else { notation.name(text(written, at)?).as_bytes() };
        match name {
            b"type" if !notation.is_usual() => {
                let word = notation.status(forms.value(None)?);
                fields.kind =
                    Some(status(&word, notation, &mut fields).map_or_else(|| Stop::bad(at, TYPES), Ok)?);
            }
            b"type" => fields.kind = Some(kind(forms)?),
            b"process" => fields.process = actor(forms)?,
            b"f" => fields.f = name_or_nil(forms, "a keyword as `:f`")?,
            b"time" => fields.time = time(forms)?,
            b"value" => {
                value(forms, sink, &mut fields)?;
                fields.valued = true;
            }
            b"key" => fields.key = Some(forms.value(None)?),
            b"error" => fields.error = forms.value(None)?,
            b"final?" => fields.is_final = forms.value(None)?.as_bool() == Some(true),
            b"index" => forms.skip()?,
            b"squall/session" => fields.origin.session = session(forms)?,
            b"squall/initial" => fields.origin.initial = forms.value(None)?.as_bool() == Some(true),
            b"squall/nil-is-seen" => fields.is_nil_seen = forms.value(None)?.as_bool() == Some(true),
            b"squall/mismatch" => fields.is_mismatch = forms.value(None)?.as_bool() == Some(true),
            _ => other(forms, text(written, at)?, notation, &mut fields)?,
        }
    }
}

/// A keyword that Jepsen does not use for an operation's own parts.
fn other<'a>(
    forms: &mut Forms<'a, '_>,
    name: &'a str,
    notation: &Notation,
    fields: &mut Fields<'a>,
) -> Result<(), Stop> {
    let is_name = matches!(forms.cursor.peek()?, b':' | b'"');
    let other = &mut fields.other;
    match notation.field(name).0 {
        Field::Status if is_name => {
            fields.other.kind = status(&notation.status(forms.value(None)?), notation, fields)
        }
        Field::Kind if is_name => {
            let word = notation.status(forms.value(None)?);
            match status(&word, notation, fields) {
                Some(kind) => fields.other.kind = Some(kind),
                None => fields.unknown.push(name),
            }
        }
        Field::Found if matches!(forms.cursor.peek()?, b't' | b'f') => {
            fields.found = forms.value(None)?.as_bool()
        }
        Field::Client if forms.cursor.peek()?.is_ascii_digit() => other.process = actor(forms)?,
        Field::Function if is_name => other.f = name_or_nil(forms, "a keyword as function")?,
        Field::Key => fields.key = Some(forms.value(None)?),
        Field::Value => other.value = Some(forms.value(None)?),
        Field::Input => other.input = Some(forms.value(None)?),
        Field::Output => {
            (other.output, other.is_output_named) =
                (Some(forms.value(None)?), notation.name(name) == "output");
            fields.skipped.push(name);
        }
        Field::Error if is_name && fields.error.is_nil() => fields.error = forms.value(None)?,
        Field::Commit => fields.commit = revision(&forms.value(None)?),
        Field::Code => {
            fields.code = forms.value(None)?;
            fields.skipped.push(name);
        }
        Field::Kept => fields.kept = Some(forms.value(None)?),
        Field::Stamp | Field::Time if fields.time.is_none() => {
            fields.time = crate::times::stamp(&forms.value(None)?.as_map_key(), notation.field(name).1);
            fields.skipped.extend(fields.time.is_none().then_some(name));
            fields.has_unit = fields::has_unit(notation.name(name));
        }
        Field::Rebalances => fields.rebalances = forms.value(None)?,
        Field::Unknown | Field::Found | Field::Kind | Field::Old | Field::New => {
            fields.unknown.push(name);
            forms.skip()?;
        }
        field => {
            fields.is_span |= matches!(field, Field::Start | Field::End | Field::Duration);
            fields.skipped.push(name);
            forms.skip()?;
        }
    }
    Ok(())
}

/// How an operation has ended by this word. That a key was not found is kept as its error.
fn status(word: &Value, notation: &Notation, fields: &mut Fields<'_>) -> Option<EventKind> {
    let word = word.as_str()?;
    if notation.says_absent(word) || word == MISMATCH && notation.gives(MISMATCH) {
        fields.error = if word == MISMATCH { MISMATCH } else { NOT_FOUND }.into();
        return Some(EventKind::Fail);
    }
    fields::status(word).and_then(EventKind::of)
}

fn session(forms: &mut Forms<'_, '_>) -> Result<Option<u32>, Stop> {
    match actor(forms)? {
        Some(Actor::Number(number)) => Ok(Some(number)),
        _ => Ok(None),
    }
}

fn kind(forms: &mut Forms<'_, '_>) -> Result<EventKind, Stop> {
    let at = forms.cursor.at;
    if forms.cursor.peek()? != b':' {
        return Stop::bad(at, TYPES);
    }
    match forms.keyword()? {
        b"invoke" => Ok(EventKind::Invoke),
        b"ok" => Ok(EventKind::Ok),
        b"fail" => Ok(EventKind::Fail),
        b"info" => Ok(EventKind::Info),
        _ => Stop::bad(at, TYPES),
    }
}

fn actor<'a>(forms: &mut Forms<'a, '_>) -> Result<Option<Actor<'a>>, Stop> {
    const EXPECTED: &str = "a number below 2^32, or a name, as `:process`";
    let at = forms.cursor.at;
    match forms.cursor.peek()? {
        b'0'..=b'9' => {
            let number = u32::try_from(forms.cursor.count(EXPECTED)?);
            number.map_or_else(|_| Stop::bad(at, EXPECTED), |n| Ok(Some(Actor::Number(n))))
        }
        b':' => Ok(Some(Actor::Name(Cow::Borrowed(text(forms.keyword()?, at)?)))),
        b'"' => Ok(Some(Actor::Name(Cow::Owned(forms.string()?)))),
        b'n' if forms.token()? == b"nil" => Ok(None),
        _ => Stop::bad(at, EXPECTED),
    }
}

fn name_or_nil<'a>(forms: &mut Forms<'a, '_>, expected: &'static str) -> Result<Option<Cow<'a, str>>, Stop> {
    let at = forms.cursor.at;
    match forms.cursor.peek()? {
        b':' => text(forms.keyword()?, at).map(|f| Some(Cow::Borrowed(f))),
        b'"' => forms.string().map(|f| Some(Cow::Owned(f))),
        first if first.is_ascii_alphabetic() => {
            let name = text(forms.token()?, at)?;
            Ok(Some(Cow::Borrowed(name)).filter(|n| n != "nil"))
        }
        _ => Stop::bad(at, expected),
    }
}

fn time(forms: &mut Forms<'_, '_>) -> Result<Option<u64>, Stop> {
    const EXPECTED: &str = "a non-negative whole number of nanoseconds as `:time`";
    let at = forms.cursor.at;
    match forms.cursor.peek()? {
        b'n' if forms.token()? == b"nil" => Ok(None),
        b'0'..=b'9' => forms.cursor.count(EXPECTED).map(Some),
        // Jepsen gives operations without a time the time -1.
        b'-' if forms.token()? == b"-1" => Ok(None),
        _ => Stop::bad(at, EXPECTED),
    }
}

/// The value, split if values are known to be tuples, or if this one is tagged as a tuple.
fn value(forms: &mut Forms<'_, '_>, sink: &Sink, fields: &mut Fields<'_>) -> Result<(), Stop> {
    // A completion usually repeats its invocation's value, or a prefix of it.
    let like = match (fields.kind, &fields.process) {
        (Some(EventKind::Invoke) | None, _) | (_, None | Some(Actor::Name(_))) => None,
        (_, Some(Actor::Number(process))) => sink.builder.open_input(*process),
    };
    let from = forms.cursor;
    let tagged = forms.cursor.peek()? == b'#' && {
        let is_tuple = forms.tag().is_ok_and(|tag| tag.starts_with(b"jepsen.independent"));
        let opens = forms.peek()? == b'[';
        is_tuple && opens
    };
    if !tagged {
        forms.cursor = from;
    }
    if (tagged || sink.judge.split()) && forms.cursor.peek()? == b'[' {
        let before = forms.cursor;
        forms.cursor.at += 1;
        if forms.peek()? != b']' {
            let key = forms.value(None)?;
            if forms.peek()? != b']' {
                let value = forms.value(like)?;
                if forms.peek()? == b']' {
                    forms.cursor.at += 1;
                    (fields.tuple, fields.value) = (Some(key), value);
                    return Ok(());
                }
            }
        }
        if tagged {
            return Stop::bad(before.at, "a tuple of a key and a value");
        }
        forms.cursor = before;
    }
    fields.value = forms.value(like)?;
    Ok(())
}
