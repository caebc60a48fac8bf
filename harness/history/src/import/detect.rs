//! What a history is written in, told by its first bytes.

use std::io::{Cursor, Read};

use super::functions::{Functions, refuse_renames};
use super::sink::{Finished, Sink};
use super::window::{Window, excerpt};
use super::{
    Format, Held, ImportError, Imported, Reader, Recognized, answers, archive, csv, dbcop, edn, encoding,
    foreign, jepsen_log, jsonl, lines, packed, spans, transactions, twins,
};
use crate::fields::UnknownField;
use crate::guard::Guarded;
use crate::json::Json;
use crate::notation::Notation;
use crate::object::{self, Spelling};
use crate::pool::Pool;
use crate::scan::Stop;
use crate::{History, Skipped, runlog};

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// How much is looked at to tell what is packed how: more than one block of zstd, which unpacks whole or not
/// at all.
const PEEK_PACKED: u64 = 1 << 18;

/// How many times a history may be packed.
const PACKED_MOST: usize = 5;

/// How much is looked at to tell the format.
const PEEK: usize = 1 << 14;

/// Reads a history. With `compact`, EDN is only read if it fits into columns; `None` says that it does not, and
/// that it has to be read from its beginning again, without.
pub(super) fn read(
    input: Box<dyn Read + '_>,
    reader: &Reader<'_>,
    compact: bool,
) -> Result<Option<Recognized>, ImportError> {
    let read = read_layer(input, reader, compact, 0)?;
    let has_fields = |it: &&Recognized| {
        matches!(it.imported.format, Format::JsonEvents | Format::JsonOperations | Format::Csv | Format::Edn)
    };
    match read.as_ref().filter(|it| !has_fields(it) && !reader.notation.is_usual()) {
        Some(it) => Err(ImportError::Option(format!(
            "--field, --status and --absent are for JSON, EDN and tables, not for {}",
            it.format_name
        ))),
        None => Ok(read),
    }
}

/// Reads a stream that was unpacked `depth` times: a file may be packed in an archive that is packed itself.
fn read_layer(
    input: Box<dyn Read + '_>,
    reader: &Reader<'_>,
    compact: bool,
    depth: usize,
) -> Result<Option<Recognized>, ImportError> {
    if depth == PACKED_MOST {
        return Err(ImportError::Foreign { kind: "packed too many times", instead: "unpack it first" });
    }
    let (mut input, mut start) = (Guarded(input, reader.guard), Vec::new());
    input.by_ref().take(PEEK_PACKED).read_to_end(&mut start)?;
    let mut whole = Cursor::new(&start).chain(input);
    // This comes first because it has no magic bytes: it begins with a number, which may look like any.
    if dbcop::is_bincode(&start) {
        return dbcop::read_bincode(whole, reader).map(Some);
    }
    if start.starts_with(packed::ZSTD) && is_run_log(&start) {
        let mut log = runlog::LogReader::new(whole);
        let (history, skipped) = runlog::read_all(&mut log, reader.guard)?;
        return Ok(Some(run_log(history, skipped, log.unpacked_bytes(), reader).into()));
    }
    if archive::is_archive(&start) {
        let read = |history: &mut dyn Read| read_layer(Box::new(history), reader, compact, depth + 1);
        return archive::with_history(&start, &mut whole, read);
    }
    foreign::refuse(&start)?;
    match packed::unpacked(&start, Box::new(whole))? {
        Ok(unpacked) => read_layer(unpacked, reader, compact, depth + 1),
        Err(plain) => text(Window::new(encoding::as_utf8(plain)?), reader, compact),
    }
}

fn run_log(mut history: History, skipped: Skipped, bytes: u64, reader: &Reader<'_>) -> Imported<Held> {
    if reader.options.clock_error > 0 {
        history.widen(reader.options.clock_error);
    }
    let mut warnings = if skipped.reason.is_empty() { Vec::new() } else { vec![skipped.reason.clone()] };
    let mut functions = Functions::new(reader.renames);
    functions.rename_all(&mut history);
    warnings.extend(functions.finish(&mut history));
    let unknown_fields = Vec::new();
    Imported {
        history: Held::General(history),
        format: Format::RunLog,
        warnings,
        skipped,
        bytes,
        unknown_fields,
    }
}

/// Whether zstd data begins as a run's log does: with a line that only such a log has.
fn is_run_log(start: &[u8]) -> bool {
    let mut line = Vec::new();
    // The window may cut the frame anywhere: what could be unpacked before the error is enough.
    if let Ok(decoder) = zstd::stream::read::Decoder::with_buffer(start) {
        let _ = decoder.take(64).read_to_end(&mut line);
    }
    jsonl::LOG_ONLY.iter().any(|kind| line.starts_with(format!("{{\"type\":\"{kind}\"").as_bytes()))
}

fn text(
    mut window: Window<'_>,
    reader: &Reader<'_>,
    compact: bool,
) -> Result<Option<Recognized>, ImportError> {
    let about = skip_preamble(&mut window, reader.notation)?;
    if dbcop::is_json(&window.bytes) {
        return dbcop::read_json(window.into_rest(), reader).map(Some);
    }
    let format = told(&mut window, reader.notation)?;
    if compact && format == Format::Edn {
        let read = edn::compact::read(&mut window);
        return Ok(read.map(|accesses| imported(Held::Columns(accesses), format, &window).into()));
    }
    read_as(format, window, reader).map(|read| Some(after(about, read).into()))
}

/// Says that lines were stepped over.
fn after(lines: usize, mut read: Imported<Held>) -> Imported<Held> {
    if lines > 0 {
        read.warnings.push(format!("{lines} lines before the history are left out"));
    }
    read
}

fn read_as(
    format: Format,
    mut window: Window<'_>,
    reader: &Reader<'_>,
) -> Result<Imported<Held>, ImportError> {
    let sink = Sink::new(reader);
    let Finished { mut history, mut warnings, unknown, functions, may_have_text } = match format {
        Format::Edn => edn::read(&mut window, reader)?,
        Format::JepsenLog => jepsen_log::read(&mut window, sink)?,
        Format::JsonEvents => jsonl::read(&mut window, sink)?,
        Format::JsonOperations => spans::read(&mut window, reader)?,
        Format::Csv => {
            let delimiter =
                csv::delimiter(first_line(&window.bytes[window.at..]), reader.notation).unwrap_or(b',');
            csv::read(&mut window, delimiter, reader)?
        }
        Format::AwditText | Format::PlumeText => {
            refuse_renames(reader, format.name())?;
            let (accesses, warnings) = transactions::read(&mut window, format, reader.options)?;
            return Ok(Imported { warnings, ..imported(Held::Columns(accesses), format, &window) });
        }
        Format::RunLog => {
            let (history, skipped) = lines::read(&mut window)?;
            let bytes = window.offset(window.bytes.len());
            return Ok(run_log(history, skipped, bytes, reader));
        }
    };
    warnings.extend(functions.finish(&mut history));
    if format == Format::Csv && may_have_text {
        twins::require_key_order(&history)?;
    }
    // Answers are compared with values, so their types come first.
    let has_odd_texts = may_have_text
        && history.has_text(|text| text.chars().next().is_none_or(|c| c.is_ascii_digit() || c == '-'));
    warnings.extend(has_odd_texts.then(|| twins::settle(&mut history)).flatten());
    warnings.extend(answers::settle(&mut history, reader.notation, has_odd_texts, may_have_text)?);
    Ok(Imported { warnings, unknown_fields: unknown, ..imported(Held::General(history), format, &window) })
}

fn imported(history: Held, format: Format, window: &Window<'_>) -> Imported<Held> {
    let bytes = window.offset(window.bytes.len()) - u64::from(window.ended);
    let unknown_fields: Vec<UnknownField> = Vec::new();
    Imported { history, format, warnings: Vec::new(), skipped: Skipped::default(), bytes, unknown_fields }
}

/// Steps over a byte-order mark, and over lines that only say what follows; gives how many of these there were.
fn skip_preamble(window: &mut Window<'_>, notation: &Notation) -> Result<usize, ImportError> {
    while !window.ended && window.bytes.len() < PEEK {
        window.fill()?;
    }
    if window.bytes.starts_with(BYTE_ORDER_MARK) {
        window.bytes.drain(..BYTE_ORDER_MARK.len());
    }
    let (end, about) = preamble(&window.bytes, notation);
    if about > 0 {
        let lines = window.bytes[..end].iter().filter(|&&b| b == b'\n').count();
        // Later lines keep their numbers.
        window.bytes.splice(..end, std::iter::repeat_n(b'\n', lines));
    }
    Ok(about)
}

fn told(window: &mut Window<'_>, notation: &Notation) -> Result<Format, ImportError> {
    loop {
        if let Some(format) = tell(window, notation)? {
            return Ok(format);
        }
        window.fill()?;
    }
}

/// How many lines may stand before a table.
const PREAMBLE_MOST: usize = 16;

/// Where the lines end that are only about the history, and how many there are: comments, what Excel writes to name the
/// separator, and whatever stands above the header of a table.
fn preamble(bytes: &[u8], notation: &Notation) -> (usize, usize) {
    let lines = || bytes.split_inclusive(|&b| b == b'\n').map(|line| (line.len(), line.trim_ascii()));
    let is_about = |text: &[u8]| {
        text.starts_with(b"# ") || text.starts_with(b"//") || text.len() == 5 && text.starts_with(b"sep=")
    };
    let header = lines().take(PREAMBLE_MOST).position(|(_, text)| csv::delimiter(text, notation).is_some());
    let is_title = |text: &[u8]| {
        text.first().is_some_and(|first| !b"{[(;:#".contains(first)) && !jepsen_log::is_log(text)
    };
    let titles =
        header.filter(|&header| lines().take(header).all(|(_, text)| text.is_empty() || is_title(text)));
    let (mut at, mut end, mut about) = (0, 0, 0);
    for (place, (length, text)) in lines().enumerate() {
        at += length;
        if titles.is_some_and(|header| place < header) && !text.is_empty() || is_about(text) {
            about += 1;
            end = at;
        } else if !text.is_empty() {
            break;
        }
    }
    (end, about)
}

fn first_line(bytes: &[u8]) -> &[u8] {
    bytes.trim_ascii_start().split(|&b| b == b'\n').next().unwrap_or_default().trim_ascii_end()
}

/// The format, once enough is in the window.
fn tell(window: &Window<'_>, notation: &Notation) -> Result<Option<Format>, ImportError> {
    let bytes = &window.bytes;
    let Some(blank) = bytes.iter().position(|b| !b.is_ascii_whitespace()) else {
        return if window.ended { Err(ImportError::Empty) } else { Ok(None) };
    };
    let start = &bytes[blank..];
    if !window.ended && start.len() < PEEK {
        return Ok(None);
    }
    let line = first_line(start);
    let format = match start[0] {
        b'[' if jepsen_log::begins_in_brackets(start) => Some(Format::JepsenLog),
        b'{' | b'[' => match braces(start, notation) {
            Ok(format) => format,
            Err(Stop::More) if !window.ended => return Ok(None),
            // What reads it says what is wrong with it.
            Err(_) => Some(Format::JsonEvents),
        },
        b';' | b'(' | b'#' => Some(Format::Edn),
        b'r' | b'w' if matches!(line, [_, b'(', ..]) => Some(Format::PlumeText),
        b'r' | b'w' if matches!(line, [_, b' ' | b'\t', ..]) => Some(Format::AwditText),
        b'-' | b'=' if line.len() >= 3 && line.iter().all(|&b| b == start[0]) => Some(Format::AwditText),
        _ if csv::delimiter(line, notation).is_some() => Some(Format::Csv),
        _ if jepsen_log::is_log(start) => Some(Format::JepsenLog),
        _ => None,
    };
    match format {
        Some(format) => Ok(Some(format)),
        None => {
            Err(ImportError::Unknown { line: window.line(bytes.len() - start.len()), found: excerpt(start) })
        }
    }
}

/// JSON or EDN: the first thing within the first object tells, since EDN has a keyword there, and JSON a text
/// followed by a colon. What other languages print like JSON is read as JSON, which says what is wrong with it.
fn braces(start: &[u8], notation: &Notation) -> Result<Option<Format>, Stop> {
    let blank = |b: &u8| matches!(b, b'{' | b'[') || b.is_ascii_whitespace();
    let Some(inner) = start.iter().position(|b| !blank(b)) else { return Ok(None) };
    let opened = start[..inner].contains(&b'{');
    let word = start[inner..].iter().take_while(|b| b.is_ascii_alphanumeric() || **b == b'_').count();
    match start[inner] {
        b'"' if opened => json(start, notation).map(Some),
        // Typographic quotes.
        0xe2 if opened => Ok(Some(Format::JsonEvents)),
        b'"' => Ok(None),
        b'\'' if opened => Ok(Some(Format::JsonEvents)),
        _ if opened && word > 0 && start.get(inner + word) == Some(&b':') => Ok(Some(Format::JsonEvents)),
        _ => Ok(Some(Format::Edn)),
    }
}

/// Which kind of JSON, by its first object.
fn json(start: &[u8], notation: &Notation) -> Result<Format, Stop> {
    let open = start.iter().position(|&b| b == b'{').unwrap_or_default();
    let mut pool = Pool::default();
    let mut read = |spelling| {
        let mut json = Json::new(start, open, &mut pool);
        json.unit = Json::ANY_UNIT;
        object::read(&mut json, spelling, |_| None)
    };
    let first = read(Spelling::Log)?;
    if first.kind.is_some_and(|kind| jsonl::LOG_ONLY.contains(&&*kind)) {
        return Ok(Format::RunLog);
    }
    let first = read(Spelling::Any(notation))?;
    Ok(if first.start.is_some() || first.other.called.is_some() {
        Format::JsonOperations
    } else {
        Format::JsonEvents
    })
}
