//! JSON lines: one event a line, in any order of fields.

use super::ImportError;
use super::completions::{keep_commit, keep_error, keep_rebalanced};
use super::keyed::is_transaction;
use super::sink::{Finished, Found, Key, Origin, Sink};
use super::window::Window;
use crate::json::Json;
use crate::notation::Notation;
use crate::object::{self, Actor, Object, Spelling};
use crate::pool::Pool;
use crate::scan::Stop;
use crate::{EventKind, Outcome, Value};

/// Types of lines that only a run's log has.
pub(super) const LOG_ONLY: [&str; 6] = ["run", "mark", "process", "phase", "fault", "note"];

const LACKS_START: &str =
    "a `start` beside the end or duration of an operation; pass --field NAME=start for the field that has it";

pub(super) fn read(window: &mut Window<'_>, mut sink: Sink) -> Result<Finished, ImportError> {
    let (mut list, mut pool) = (false, Pool::default());
    let unit = unit(window, &sink.replies.notation);
    sink.warnings.extend(unit_warning(unit));
    loop {
        let mut json = Json::new(&window.bytes, window.at, &mut pool);
        json.unit = unit;
        let object = match next(&mut json, &mut list, &sink.replies.notation, |process| {
            sink.builder.open_input(process)
        }) {
            Ok(object) => object,
            Err(Stop::More) if !window.ended => {
                window.fill()?;
                continue;
            }
            Err(Stop::More) if window.rest_is_blank() && !list => {
                break;
            }
            Err(stop) => return Err(window.error(stop)),
        };
        let Some(object) = object else {
            window.at = json.cursor.at;
            continue;
        };
        let (at, inexact) = (json.cursor.at, json.pool.inexact);
        sink.inexact += inexact;
        if let Some(found) = found(object, &mut sink, window)? {
            sink.push(found, window)?;
        }
        window.at = at;
    }
    sink.finish(false)
}

/// The event that begins at `object.from` in the window, unless it is a note.
pub(super) fn found(
    mut object: Object<'_>,
    sink: &mut Sink,
    window: &Window<'_>,
) -> Result<Option<Found>, ImportError> {
    object.settle_kind();
    let (from, unknown) = (object.from, std::mem::take(&mut object.unknown));
    let found = event(object, sink).map_err(|stop| window.error(stop))?;
    if found.is_some() {
        sink.unknown.note(&unknown, true, || window.line(from));
    }
    Ok(found)
}

/// How many objects are looked at for the unit of their times.
pub(super) const UNIT_SAMPLE_SIZE: usize = 100;

/// Nanoseconds of one unit in times that do not name theirs. Where some have a fraction, all are seconds, as Python gives
/// them, or milliseconds since 1970, as JavaScript does.
pub(super) fn unit(window: &Window<'_>, notation: &Notation) -> u64 {
    let (mut at, mut list, mut pool, mut largest) = (window.at, false, Pool::default(), None);
    for _ in 0..UNIT_SAMPLE_SIZE {
        let mut json = Json::new(&window.bytes, at, &mut pool);
        json.unit = Json::ANY_UNIT;
        if next(&mut json, &mut list, notation, |_| None).is_err() {
            break;
        }
        largest = largest.max(json.fraction);
        at = json.cursor.at;
    }
    unit_of(largest)
}

/// The unit, given the largest time that has a fraction.
pub(super) fn unit_of(largest: Option<u64>) -> u64 {
    // No timestamp in seconds is this large.
    const MAX_SECONDS: u64 = 100_000_000_000;
    match largest {
        None => 1,
        Some(largest) if largest < MAX_SECONDS => 1_000_000_000,
        Some(_) => 1_000_000,
    }
}

/// The warning that the time unit was guessed.
pub(super) fn unit_warning(unit: u64) -> Option<String> {
    let name = match unit {
        1_000_000_000 => "seconds",
        1_000_000 => "milliseconds",
        _ => return None,
    };
    Some(format!("times have fractions: those without a unit are read as {name}"))
}

/// The next object; `None` for what stands between objects: the brackets and commas of a list.
pub(super) fn next<'a, 'v>(
    json: &mut Json<'a, '_>,
    list: &mut bool,
    notation: &Notation,
    like: impl Fn(u32) -> Option<&'v Value>,
) -> Result<Option<Object<'a>>, Stop> {
    match json.peek()? {
        b'[' if !*list => *list = true,
        b',' if *list => {}
        b']' if *list => *list = false,
        _ => return object::read(json, Spelling::Any(notation), like).map(Some),
    }
    json.cursor.at += 1;
    Ok(None)
}

fn event(mut o: Object<'_>, sink: &mut Sink) -> Result<Option<Found>, Stop> {
    let at = o.from;
    sink.builder.history_mut().clues.note(&o);
    o.settle(&sink.replies.notation)?;
    sink.words.note_outcome(o.ended_as.take());
    let kind = o.kind.as_deref().and_then(|word| sink.words.kind(word)).and_then(EventKind::of);
    let Some(mut kind) = kind else {
        if let Some(list) = o.list {
            let what = format!(
                "events, one per line or in a list (for the nested list, use `jq .{list} FILE | squall \
                 check -`)"
            );
            return Stop::bad(at, what);
        }
        if o.duration.is_some() {
            return Stop::bad(at, LACKS_START);
        }
        return Stop::bad(at, "an event with a `type` of invoke, ok, fail or info");
    };
    if kind != EventKind::Invoke && o.end.or(o.duration).is_some() && sink.builder.history_mut().is_empty() {
        return Stop::bad(at, LACKS_START);
    }
    let written = o.f.clone().unwrap_or_default();
    o.settle_argument(sink.functions.meant(&written));
    let is_omitted = kind == EventKind::Ok && o.output.is_none() && o.value.is_none() && o.found.is_none();
    let mut value = match kind {
        EventKind::Ok => o.output.take().or(o.value.take()).or(o.input.take()),
        EventKind::Invoke | EventKind::Fail | EventKind::Info => {
            o.input.take().or(o.value.take()).or(o.output.take())
        }
    }
    .unwrap_or_default();
    let called = o.call.as_ref().filter(|_| o.has_returned).map(|id| sink.calls.end(id, at)).transpose()?;
    let name = o.f.take();
    let f = match name.as_deref().or(called.as_ref().map(|call| call.f.as_str())) {
        Some(f) => f.strip_prefix(':').unwrap_or(f),
        None if is_transaction(&value) => "txn",
        None => return Stop::bad(at, "an event with an `f`"),
    };
    if kind == EventKind::Invoke {
        sink.replies.note_argument(sink.functions.meant(f), &value);
    } else if kind == EventKind::Ok && (value.as_map().is_some() || o.found.is_some()) {
        let asked = called.as_ref().and_then(|call| sink.builder.open_input(call.process));
        let is_returned = called.is_some() && name.is_none();
        let (outcome, said) = o.reply((sink.functions.meant(f), asked), value, is_returned, &sink.replies)?;
        (kind, value) = match outcome {
            Outcome::Ok => (kind, said),
            _ => {
                keep_error(&mut o.meta, Some(&said));
                (if outcome == Outcome::Fail { EventKind::Fail } else { EventKind::Info }, Value::Nil)
            }
        };
    } else if is_omitted {
        sink.replies.note_omission(sink.functions.meant(f));
    }
    let is_absent =
        |error: &Value| sink.replies.of_error(sink.functions.meant(f), &error.as_map_key()).is_some();
    let is_unclear = called.is_some() && kind == EventKind::Info && !o.error.as_ref().is_some_and(is_absent);
    sink.calls.unclear += u64::from(is_unclear);
    let process = match o.process {
        None => None,
        Some(Actor::Number(n)) => Some(sink.number(n, at)?),
        Some(Actor::Name(name)) if name.trim_start_matches(':') == "nemesis" => {
            sink.note("nemesis", o.time, f, &value);
            return Ok(None);
        }
        Some(Actor::Name(name)) => Some(sink.named(&name, at)?),
    };
    let process = match (&called, o.call) {
        (Some(call), _) => Some(call.process),
        (None, Some(id)) => {
            let idle = process.filter(|&process| sink.builder.open_input(process).is_none());
            sink.calls.note_client(process, idle.is_some());
            Some(sink.calls.begin(id, idle, f, at)?)
        }
        (None, None) => process,
    };
    let mut meta = o.meta;
    keep_error(&mut meta, o.error.as_ref());
    keep_commit(&mut meta, o.commit);
    if let Some(log) = &o.rebalances {
        keep_rebalanced(&mut meta, log);
    }
    let f = sink.function(f, at)?;
    let key = o.key.map_or(Key::None, Key::Named);
    let origin = Origin { session: o.session, initial: o.initial };
    Ok(Some(Found { kind, process, time: o.time, f, key, value, meta, origin, at }))
}

#[cfg(test)]
mod tests {
    use super::super::tests::import;

    #[test]
    fn an_event_is_understood_under_the_names_that_others_use() {
        let usual = r#"{"type":"invoke","process":3,"f":"read","key":"x","value":null,"time":10}
            {"type":"ok","process":3,"f":"read","key":"x","value":7,"time":20}"#;
        let other = r#"{"type":"INVOKE","client_id":3,"op":"read","k":"x","input":null,"ts":10}
            {"status":"ok","client_id":3,"op":"read","k":"x","input":null,"output":7,"ts":20}"#;
        let (usual, other) = (import(usual).unwrap(), import(other).unwrap());
        let seen = |h: &crate::History| {
            let op = h.op(0);
            (
                op.process,
                op.f.to_owned(),
                op.key.clone(),
                op.input.clone(),
                op.output.clone(),
                op.start,
                op.end,
            )
        };
        assert_eq!(seen(&other.history), seen(&usual.history));
        assert!(other.warnings[0].contains("`INVOKE`"), "{:?}", other.warnings);
        assert_eq!((usual.unknown_fields, other.unknown_fields), (Vec::new(), Vec::new()));
    }

    #[test]
    fn a_field_that_nobody_knows_is_reported_with_its_line() {
        let text = "{\"type\":\"invoke\",\"process\":0,\"f\":\"read\",\"index\":4}\n\
                    {\"type\":\"ok\",\"process\":0,\"f\":\"read\",\"answr\":3,\"empty\":null}";
        let unknown = import(text).unwrap().unknown_fields;
        assert_eq!(unknown.len(), 1);
        assert_eq!((unknown[0].name.as_str(), unknown[0].line, unknown[0].matters), ("answr", 2, true));
    }

    #[test]
    fn two_outcomes_are_one_too_many() {
        let text = r#"{"type":"ok","status":"fail","process":0,"f":"read"}"#;
        let error = import(text).unwrap_err().to_string();
        assert!(error.contains("one outcome, not both ok and fail"), "{error}");
    }
}
