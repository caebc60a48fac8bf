//! Jepsen's EDN: operations one after the other, or in one vector or list; plain maps or tagged records.

pub(super) mod compact;
mod form;
pub(super) mod plain;
mod record;

use super::ahead::Ahead;
use super::sink::{Finished, Sink};
use super::window::Window;
use super::{ImportError, Reader};
use crate::pool::Pool;
use crate::scan::Stop;
pub(super) use form::Forms;

pub(super) fn read(window: &mut Window<'_>, reader: &Reader<'_>) -> Result<Finished, ImportError> {
    let (mut sink, mut pool) = (Sink::new(reader), Pool::default());
    let mut ahead = reader.pace.ahead().filter(|_| reader.notation.is_usual());
    // What closes the vector or list that holds the operations, and where it began.
    let mut closing: Option<(u8, u64)> = None;
    loop {
        if let Some(ahead) = &mut ahead {
            read_plain(window, ahead, &mut sink)?;
        }
        let mut forms = Forms::new(&window.bytes, window.at, &mut pool);
        match next(&mut forms, &mut closing, &mut sink) {
            Ok(Next::Record(found, unknown)) => {
                let at = forms.cursor.at;
                sink.inexact += std::mem::take(&mut pool.inexact);
                sink.unknown.note(&unknown.names, unknown.matter, || window.line(found.at));
                sink.push(found, window)?;
                window.at = at;
            }
            Ok(Next::Other) => window.at = forms.cursor.at,
            Ok(Next::Open(byte)) => {
                window.at = forms.cursor.at;
                closing = Some((byte, window.line(window.at)));
            }
            Err(Stop::More) if !window.ended => window.fill()?,
            Err(Stop::More) => {
                let rest_is_blank = Forms::new(&window.bytes, window.at, &mut pool).is_done();
                match closing {
                    None if rest_is_blank => break,
                    Some((byte, line)) if rest_is_blank => {
                        let expected = format!("`{}` to close what begins here", char::from(byte));
                        return Err(ImportError::Truncated { line, expected });
                    }
                    _ => return Err(window.error(Stop::More)),
                }
            }
            Err(stop) => return Err(window.error(stop)),
        }
    }
    sink.is_of_jepsen = true;
    sink.finish(true)
}

/// Reads the lines from here on that have the plainest form.
fn read_plain(
    window: &mut Window<'_>,
    ahead: &mut Ahead<plain::Event>,
    sink: &mut Sink,
) -> Result<(), ImportError> {
    window.at += window.bytes[window.at..].iter().take_while(|b| matches!(b, b'\r' | b'\n')).count();
    while let Some((event, length)) = ahead.next(window, &plain::Events { splits: sink.judge.split() }) {
        let found = event.found(&window.bytes, window.at, sink).map_err(|stop| window.error(stop))?;
        sink.push(found, window)?;
        window.pass_line(length);
    }
    Ok(())
}

enum Next {
    Record(super::sink::Found, record::Unknown),
    /// A bracket, or something that was noted and is no operation.
    Other,
    /// The collection that holds all operations begins.
    Open(u8),
}

fn next(forms: &mut Forms<'_, '_>, closing: &mut Option<(u8, u64)>, sink: &mut Sink) -> Result<Next, Stop> {
    let byte = forms.peek()?;
    match (byte, *closing) {
        (b'[' | b'(', None) => {
            forms.cursor.at += 1;
            Ok(Next::Open(if byte == b'[' { b']' } else { b')' }))
        }
        (b']' | b')', Some((close, _))) if byte == close => {
            forms.cursor.at += 1;
            *closing = None;
            Ok(Next::Other)
        }
        (b'{' | b'#', _) => {
            Ok(record::read(forms, sink)?
                .map_or(Next::Other, |(found, unknown)| Next::Record(found, unknown)))
        }
        _ => Stop::bad(forms.cursor.at, "an operation: `{:type …}`"),
    }
}
