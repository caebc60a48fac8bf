//! The form in which Jepsen writes nearly all events: one map on a line, with only the usual fields.

use std::ops::Range;

use super::Forms;
use crate::import::ahead::{Plain, Rest};
use crate::import::sink::{Found, Key, Origin, Sink};
use crate::pool::Pool;
use crate::scan::Stop;
use crate::{EventKind, Value};

#[derive(Clone)]
pub(in crate::import) struct Events {
    /// Whether pairs are `[key value]` tuples. It only saves building the pair: the sink splits and joins values anyway.
    pub splits: bool,
}

pub(in crate::import) struct Event {
    kind: EventKind,
    process: u32,
    time: Option<u64>,
    /// Where the function's name is in the line.
    f: Range<u32>,
    tuple: Option<Value>,
    value: Value,
}

impl Plain for Events {
    type Record = Event;

    #[inline]
    fn parse(&self, bytes: &[u8], pool: &mut Pool) -> Option<(Event, usize)> {
        let mut rest = Rest(bytes);
        let (mut kind, mut process, mut time, mut f, mut value) = (None, None, None, None, None);
        rest.skip(b"{").then_some(())?;
        loop {
            if rest.skip(b":index ") {
                rest.count()?;
            } else if rest.skip(b":time ") {
                time = Some(rest.count()?);
            } else if rest.skip(b":type :") {
                kind = Some(event_kind(&mut rest)?);
            } else if rest.skip(b":process ") {
                process = Some(u32::try_from(rest.count()?).ok()?);
            } else if rest.skip(b":f :") {
                let from = u32::try_from(bytes.len() - rest.0.len()).ok()?;
                f = Some(from..from + rest.word()?.len() as u32);
            } else if value.is_none() && rest.skip(b":value ") {
                value = Some(self.value(&mut rest, pool)?);
            } else {
                return None;
            }
            if !rest.skip(b", ") && !rest.skip(b" ") {
                break;
            }
        }
        let (tuple, value) = value.filter(|_| rest.skip(b"}") && rest.end_of_line())?;
        Some((
            Event { kind: kind?, process: process?, time, f: f?, tuple, value },
            bytes.len() - rest.0.len(),
        ))
    }
}

#[inline]
fn event_kind(rest: &mut Rest<'_>) -> Option<EventKind> {
    match rest.0.first()? {
        b'o' => rest.skip(b"ok").then_some(EventKind::Ok),
        b'f' => rest.skip(b"fail").then_some(EventKind::Fail),
        _ if rest.skip(b"invoke") => Some(EventKind::Invoke),
        _ => rest.skip(b"info").then_some(EventKind::Info),
    }
}

impl Events {
    /// The key of a tuple, and the value. The caller sees to it that a delimiter follows.
    #[inline]
    fn value(&self, rest: &mut Rest<'_>, pool: &mut Pool) -> Option<(Option<Value>, Value)> {
        // The general reader shares the steps of a transaction with its invocation, and knows tagged tuples.
        if matches!(rest.0, [b'[', b'[', ..] | [b'#', ..]) {
            return None;
        }
        if !self.splits || !rest.skip(b"[") {
            return Some((None, form(rest, pool)?));
        }
        let key = form(rest, pool).filter(|_| rest.skip(b" ") && !rest.0.starts_with(b"[["))?;
        Some((Some(key), form(rest, pool).filter(|_| rest.skip(b"]"))?))
    }
}

#[inline]
fn form(rest: &mut Rest<'_>, pool: &mut Pool) -> Option<Value> {
    match rest.0.first()? {
        b'0'..=b'9' | b'-' => rest.int().map(Value::Int),
        b'n' => rest.skip(b"nil").then_some(Value::Nil),
        b'[' => {
            rest.pair(b' ').map(|(first, second)| pool.pair(first, second)).or_else(|| any_form(rest, pool))
        }
        b'"' | b':' | b't' | b'f' => any_form(rest, pool),
        _ => None,
    }
}

fn any_form(rest: &mut Rest<'_>, pool: &mut Pool) -> Option<Value> {
    let line = &rest.0[..=rest.0.iter().position(|&b| b == b'\n')?];
    let mut forms = Forms::new(line, 0, pool);
    // Users are warned of numbers that are kept as text.
    let value = forms.value(None).ok().filter(|_| forms.pool.inexact == 0)?;
    rest.0 = &rest.0[forms.cursor.at..];
    Some(value)
}

impl Event {
    /// The event whose line is at `at` in `bytes`.
    #[inline]
    pub fn found(self, bytes: &[u8], at: usize, sink: &mut Sink) -> Result<Found, Stop> {
        let Event { kind, process, time, f, tuple, mut value } = self;
        let process = sink.number(process, at)?;
        let f = sink.functions.id_of_bytes(
            sink.builder.history_mut(),
            &bytes[at..][f.start as usize..f.end as usize],
            at,
        )?;
        if let Value::List(_) = value
            && let Some(asked) = sink.builder.open_input(process).filter(|asked| **asked == value)
        {
            value = asked.clone();
        }
        let key = tuple.map_or(Key::None, Key::Tuple);
        Ok(Found {
            kind,
            process: Some(process),
            time,
            f,
            key,
            value,
            meta: None,
            origin: Origin::default(),
            at,
        })
    }
}
