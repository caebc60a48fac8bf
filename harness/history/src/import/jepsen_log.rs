//! The lines that Jepsen's workers print: `INFO  jepsen.util - PROCESS :type :f VALUE`, tabs or spaces between; and
//! its `history.txt`, which has the same lines with nothing before the process.
//!
//! What stands before the logger's name differs between versions and is not looked at; other lines of the log are
//! left out and counted. A failed or indeterminate operation may print its error after its value, or, in old
//! versions, in place of it. There are no times.

use super::ImportError;
use super::edn::Forms;
use super::sink::{Finished, Found, Key, Origin, Sink, with_error};
use super::window::Window;
use crate::pool::Pool;
use crate::scan::{Cursor, Stop, text};
use crate::{EventKind, Value};

/// Who logs operations; the second since 2026.
const LOGGERS: [&[u8]; 2] = [b"jepsen.util", b"jepsen.print"];

/// What `jepsen.core` logs before and after the operations of a test.
const BETWEEN_TESTS: [&[u8]; 2] = [b"Running test", b"Run complete"];

/// Whether one of the first lines is an operation, or a message of Jepsen's: its setup may log much before the first
/// operation.
pub(super) fn is_log(start: &[u8]) -> bool {
    start.split(|&b| b == b'\n').any(|line| operation(line).is_some() || is_message(line))
}

/// Whether text that begins with `[` is a log whose lines begin like `[main]` or `[2024-…]`, and not a list.
pub(super) fn begins_in_brackets(start: &[u8]) -> bool {
    start.get(1).is_some_and(u8::is_ascii_alphanumeric) && is_log(start)
}

fn is_message(line: &[u8]) -> bool {
    let level = [b"INFO", b"WARN"].iter().find_map(|level| after(line, *level));
    level.is_some_and(|at| [b" jepsen.", b"\tjepsen."].iter().any(|name| after(&line[at..], *name).is_some()))
}

pub(super) fn read(window: &mut Window<'_>, mut sink: Sink) -> Result<Finished, ImportError> {
    let (mut pool, mut others) = (Pool::default(), 0u64);
    // Whether operations come with a logger's name, and whether the test that they belong to is over.
    let (mut logged, mut over) = (false, false);
    while let Some(end) = window.line_end()? {
        let line = &window.bytes[window.at..end];
        // In a log, operations without a logger are quotations in the printed results.
        if let Some(start) = operation(line).filter(|start| start.logged || !logged) {
            logged |= start.logged;
            // With the line feed, so that the last form is seen to end.
            let bytes = &window.bytes[..=end];
            let found =
                event(bytes, window.at + start.offset, &mut pool, &mut sink).map_err(|stop| match stop {
                    Stop::More => {
                        window.error(Stop::Bad { at: end, expected: "`PROCESS :type :f VALUE`".into() })
                    }
                    bad => window.error(bad),
                })?;
            if let Some(found) = found {
                if over && found.kind == EventKind::Invoke {
                    let line = window.line(found.at);
                    return Err(ImportError::Unclear(format!(
                        "line {line}: the operations of a second test begin here: split the log, or pass the \
                         folder of one test in Jepsen's store"
                    )));
                }
                sink.push(found, window)?;
            }
        } else if !line.trim_ascii().is_empty() {
            others += 1;
            over |= logged && is_between_tests(line) && !sink.builder.history_mut().is_empty();
        }
        window.at = end + 1;
    }
    if others > 0 {
        sink.warnings.push(format!("{others} lines of the log are not about operations"));
    }
    sink.is_of_jepsen = true;
    sink.finish(false)
}

fn is_between_tests(line: &[u8]) -> bool {
    after(line, b"jepsen.core")
        .is_some_and(|at| BETWEEN_TESTS.iter().any(|words| message(&line[at..]).starts_with(words)))
}

/// Where the first occurrence of `word` ends.
fn after(line: &[u8], word: &[u8]) -> Option<usize> {
    Some(line.windows(word.len()).position(|w| w == word)? + word.len())
}

/// The message that follows a logger's name, without the colon or dash between them.
fn message(rest: &[u8]) -> &[u8] {
    let rest = rest.trim_ascii_start();
    rest.strip_prefix(b"-").or(rest.strip_prefix(b": ")).unwrap_or(rest).trim_ascii_start()
}

/// A message without the time that forks of Jepsen put before the process, as in `[ 1100200300 ] 0 :invoke`.
fn without_time(message: &[u8]) -> &[u8] {
    let is_time = |byte: &u8| byte.is_ascii_digit() || b" .:".contains(byte);
    let inner = message
        .strip_prefix(b"[")
        .map(|inner| &inner[inner.iter().take_while(|byte| is_time(byte)).count()..]);
    inner.and_then(|rest| rest.strip_prefix(b"]")).map_or(message, <[u8]>::trim_ascii_start)
}

/// Where in its line an operation begins.
struct Start {
    offset: usize,
    /// Whether a logger's name precedes it.
    logged: bool,
}

/// The operation in a line: at its beginning, or after the logger's name.
fn operation(line: &[u8]) -> Option<Start> {
    let at = |from: usize, logged: bool| {
        let rest = without_time(message(&line[from..]));
        let mut words = rest.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
        let (actor, kind) = (words.next()?, words.next()?);
        let is_kind = matches!(kind, b":invoke" | b":ok" | b":fail" | b":info");
        let has_function = words.next().is_some_and(|f| f.starts_with(b":"));
        let is_operation = if actor.iter().all(u8::is_ascii_digit) {
            // A client's line with a damaged type or function is an error, not another message.
            is_kind || (kind.starts_with(b":") && has_function)
        } else {
            // Printed maps have lines such as `:type :ok :f :read`, but no tabs.
            let is_actor = (actor.starts_with(b":") && actor != b":type") || rest[actor.len()] == b'\t';
            is_actor && is_kind && has_function
        };
        is_operation.then_some(Start { offset: line.len() - rest.len(), logged })
    };
    at(0, false).or_else(|| at(LOGGERS.iter().find_map(|logger| after(line, logger))?, true))
}

fn event(bytes: &[u8], at: usize, pool: &mut Pool, sink: &mut Sink) -> Result<Option<Found>, Stop> {
    let (who, from) = token(bytes, at)?;
    let (kind_name, from) = token(bytes, from)?;
    let (f, from) = token(bytes, from)?;
    let kind = match kind_name {
        ":invoke" => EventKind::Invoke,
        ":ok" => EventKind::Ok,
        ":fail" => EventKind::Fail,
        ":info" => EventKind::Info,
        _ => return Stop::bad(at, ":invoke, :ok, :fail or :info after the process"),
    };
    let Some(f) = f.strip_prefix(':') else { return Stop::bad(at, "a keyword as function") };
    if let Some(name) = who.strip_prefix(':') {
        sink.note(name, None, f, &form_or_text(bytes, from, pool));
        return Ok(None);
    }
    let mut forms = Forms::new(bytes, from, pool);
    let value = forms.value(None)?;
    let rest = forms.cursor.at;
    sink.inexact += std::mem::take(&mut pool.inexact);
    let error = match form_or_text(bytes, rest, pool) {
        Value::Nil if matches!(kind, EventKind::Fail | EventKind::Info) && value.as_str().is_some() => {
            value.clone()
        }
        error => error,
    };
    let process = who.parse().or_else(|_| Stop::bad(at, "a process below 2^32"))?;
    let (kind, meta) = with_error(kind, &error, &sink.replies.notation);
    let f = sink.function(f, at)?;
    let origin = Origin::default();
    Ok(Some(Found { kind, process: Some(process), time: None, f, key: Key::None, value, meta, origin, at }))
}

/// The rest of a line, which is only displayed. Jepsen prints errors without quotes, so it need not be EDN.
fn form_or_text(bytes: &[u8], at: usize, pool: &mut Pool) -> Value {
    let rest = bytes[at..].trim_ascii();
    if rest.is_empty() {
        return Value::Nil;
    }
    let mut forms = Forms::new(bytes, at, pool);
    match forms.value(None) {
        Ok(form) if forms.is_done() => form,
        _ => Value::str(String::from_utf8_lossy(rest)),
    }
}

/// The next word, and where it ends.
fn token(bytes: &[u8], at: usize) -> Result<(&str, usize), Stop> {
    let cursor = Cursor::new(bytes, at);
    let blank = |b: &u8| b.is_ascii_whitespace();
    let from = at + cursor.rest().iter().position(|b| !blank(b)).ok_or(Stop::More)?;
    let to = from + bytes[from..].iter().position(blank).ok_or(Stop::More)?;
    Ok((text(&bytes[from..to], from)?, to))
}
