//! CSV: each row of a table is read as the JSON object that it stands for.
//!
//! Columns are fields, under the same names as in JSON; a cell that is no JSON value is text, and an empty one is
//! null. Errors name the line and column in the table.

pub(super) mod plain;
mod python;
mod row;

use super::ahead::Plain as _;
use super::sink::{Finished, Sink};
use super::spans::Spans;
use super::window::{MAX_RECORD, Window, excerpt};
use super::{ImportError, Reader, jsonl};
use crate::fields::{self, Field};
use crate::json::Json;
use crate::notation::Notation;
use crate::object::{self, Object, Spelling};
use crate::pool::Pool;
use crate::scan::Stop;
use crate::{History, Outcome, plain_name, times, usual_name};
use row::{Cell, NoRow};

/// The delimiter, if `line` is the header of a history table.
pub(super) fn delimiter(line: &[u8], notation: &Notation) -> Option<u8> {
    b",;\t|".iter().copied().find(|&delimiter| {
        let cells =
            line.split(|&b| b == delimiter).map(|cell| String::from_utf8_lossy(cell).trim().to_owned());
        let fields: Vec<Field> = cells.map(|cell| notation.field(cell.trim_matches('"')).0).collect();
        let has = |wanted: &[Field]| fields.iter().any(|f| wanted.contains(f));
        let (has_function, has_event) =
            (has(&[Field::F, Field::Function]), has(&[Field::Type, Field::Status, Field::Start]));
        // `kind` can stand for either.
        u8::from(has_function) + u8::from(has_event) + u8::from(has(&[Field::Kind])) >= 2
    })
}

/// Reads a table; the window is at its header.
pub(super) fn read(
    window: &mut Window<'_>,
    delimiter: u8,
    reader: &Reader<'_>,
) -> Result<Finished, ImportError> {
    let mut table = Table { delimiter, notation: reader.notation.clone(), ..Table::default() };
    if let Some(end) = table.next_row(window)? {
        table.take_header(&window.bytes);
        window.at = end;
    }
    // The sample must include the first row, however long it is.
    table.next_row(window)?;
    let (unit, has_start) = table.sample(window);
    let (mut spans, mut sink, mut pool) = (Spans::new(reader), Sink::new(reader), Pool::default());
    let rows = table.plain_rows().filter(|_| has_start && unit == 1);
    let mut ahead = rows.zip(reader.pace.ahead());
    spans.reserve(if has_start { window.lines_left() } else { 0 });
    loop {
        while let Some((row, length)) = ahead.as_mut().and_then(|(rows, ahead)| ahead.next(window, rows)) {
            table.has_spelled_values |= row.has_quoted_text;
            spans.push_plain(row, &window.bytes, window.at).map_err(|stop| window.error(stop))?;
            spans.note_line(window.next_line(window.at));
            window.pass_line(length);
        }
        let Some(end) = table.next_row(window)? else { break };
        table.convert(window)?;
        let mut json = Json::new(&table.json, 0, &mut pool);
        json.unit = unit;
        let object = object::read(&mut json, Spelling::Any(reader.notation), |_| None)
            .map_err(|stop| table.error(stop, window))?;
        let object = Object { from: window.at, ..object };
        if has_start {
            spans.inexact += json.pool.inexact;
            spans.push(object, window)?;
            spans.note_line(window.next_line(window.at));
        } else {
            sink.inexact += json.pool.inexact;
            if let Some(found) = jsonl::found(object, &mut sink, window)? {
                sink.push(found, window)?;
            }
        }
        window.at = end;
    }
    sink.warnings.extend(jsonl::unit_warning(unit));
    let mut finished = if has_start { spans.finish(unit) } else { sink.finish(false) }?;
    finished.history.clues.has_units |= table
        .columns
        .iter()
        .any(|(name, field)| *field == Field::Start && fields::has_unit(name.trim_matches('"')));
    // An export calls its times nanoseconds even if its source has named no unit.
    finished.history.clues.has_units &= !["intended_nanos", "start_nanos"].iter().all(|name| {
        table.notation.name(name) == *name && table.columns.iter().any(|it| it.0.trim_matches('"') == *name)
    });
    finished.history.clues.respelled = table.respelled.take();
    if table.has_bare_flags && table.has_inner_flags {
        table.unparsed.get_or_insert_with(|| "`True` or `False`".to_owned());
    }
    let has_inner_keys =
        finished.history.functions().iter().any(|f| &**f == "txn" || crate::names::is_ranged(f));
    finished.history.clues.unparsed = table
        .unparsed
        .take()
        .or(table.tuple_key.take().filter(|_| has_inner_keys))
        .filter(|_| table.has_structures);
    finished.history.clues.has_spelled_values = table.has_spelled_values;
    finished.history.clues.spelled_key = table.spelled_key.take();
    for (name, _) in table.columns.iter().filter(|(_, field)| matches!(field, Field::Beside | Field::Id)) {
        finished.history.clues.note_skipped(name.trim_matches('"'));
    }
    // An unknown column may be the missing one under a wrong name, and has its own error.
    if finished.unknown.is_empty() {
        table.require_values(&finished.history)?;
    }
    Ok(finished)
}

#[derive(Default)]
struct Table {
    delimiter: u8,
    notation: Notation,
    /// Each column's name as JSON, and its meaning.
    columns: Vec<(String, Field)>,
    /// The current row.
    cells: Vec<Cell>,
    /// The current row as JSON, and where each cell's value begins in it.
    json: Vec<u8>,
    offsets: Vec<usize>,
    is_padded: bool,
    has_appends: bool,
    respelled: Option<String>,
    spelled_key: Option<String>,
    has_spelled_values: bool,
    has_structures: bool,
    /// Python's `True` is a text in a cell of its own, and a flag within a structure.
    has_bare_flags: bool,
    has_inner_flags: bool,
    /// A cell that looks like a structure, but is read as a text.
    unparsed: Option<String>,
    /// A key in Python's notation. It is a text here, but a list within a step or a range.
    tuple_key: Option<String>,
}

impl Table {
    /// Moves the window to the next row with content and splits it. Returns where it ends; `None` after the last.
    fn next_row(&mut self, window: &mut Window<'_>) -> Result<Option<usize>, ImportError> {
        loop {
            match row::split(&window.bytes, window.at, self.delimiter, &mut self.cells) {
                Ok(end) if end - window.at > MAX_RECORD => {
                    return Err(ImportError::TooLong { line: window.line(window.at), limit: MAX_RECORD });
                }
                Ok(end) if self.is_filler(&window.bytes) => window.at = end,
                Ok(end) => return Ok(Some(end)),
                Err(NoRow::OpenQuote(at)) if window.ended || window.bytes.len() - at > MAX_RECORD => {
                    return Err(window.error(Stop::Bad { at, expected: row::UNCLOSED.into() }));
                }
                Err(NoRow::Stop(Stop::More)) if window.ended => return Ok(None),
                Err(NoRow::OpenQuote(_) | NoRow::Stop(Stop::More)) => window.fill()?,
                Err(NoRow::Stop(stop)) => return Err(window.error(stop)),
            }
        }
    }

    /// Whether the row is empty, or the rule below the header of a printed table.
    fn is_filler(&self, bytes: &[u8]) -> bool {
        self.cells.iter().all(|cell| cell.text(bytes).iter().all(|b| b"-=+:".contains(b)))
    }

    fn take_header(&mut self, bytes: &[u8]) {
        let column = |cell: &Cell| {
            let name = String::from_utf8_lossy(&cell.text(bytes)).into_owned();
            let name = name.trim().trim_start_matches('\u{feff}');
            (quoted(name), self.notation.field(name).0)
        };
        self.columns = self.cells.iter().map(column).collect();
    }

    fn plain_rows(&self) -> Option<plain::Rows> {
        let header = self
            .columns
            .iter()
            .map(|(name, field)| (&**name, *field, fields::field(name.trim_matches('"')).1));
        plain::Rows::of(header, self.delimiter)
            .filter(|_| self.notation.is_usual() && !self.notation.keeps_keys && !self.notation.keeps_values)
    }

    /// The unit of times in the first rows, and whether the first row is a whole operation instead of an event.
    fn sample(&mut self, window: &Window<'_>) -> (u64, bool) {
        let (mut at, mut pool, mut largest, mut has_start) = (window.at, Pool::default(), None, None);
        let plain = self.plain_rows();
        for _ in 0..jsonl::UNIT_SAMPLE_SIZE {
            // A plain row has a start, and no fraction.
            if let Some((_, length)) =
                plain.as_ref().and_then(|rows| rows.parse(&window.bytes[at..], &mut pool))
            {
                has_start.get_or_insert(true);
                at += length;
                continue;
            }
            let Ok(end) = row::split(&window.bytes, at, self.delimiter, &mut self.cells) else { break };
            at = end;
            if self.is_filler(&window.bytes) || self.convert(window).is_err() {
                continue;
            }
            let mut json = Json::new(&self.json, 0, &mut pool);
            json.unit = Json::ANY_UNIT;
            let Ok(object) = object::read(&mut json, Spelling::Any(&self.notation), |_| None) else { break };
            has_start.get_or_insert(object.start.is_some() || object.other.called.is_some());
            largest = largest.max(json.fraction);
        }
        (jsonl::unit_of(largest), has_start == Some(true))
    }

    /// Writes the current row as JSON.
    fn convert(&mut self, window: &Window<'_>) -> Result<(), ImportError> {
        let bytes = &window.bytes;
        if let Some(cell) =
            self.cells.iter().find(|cell| cell.later_lines(bytes).any(|line| self.is_row(line)))
        {
            return Err(window.error(Stop::Bad { at: cell.from, expected: row::UNCLOSED.into() }));
        }
        if self.cells.len() != self.columns.len() {
            let (line, cells, columns) =
                (window.line(self.cells[0].from), self.cells.len(), self.columns.len());
            let what = format!("line {line}: expected {columns} cells, as in the header, found {cells}");
            return Err(ImportError::Unclear(what));
        }
        // In a table that is not padded, spaces belong to the values: appended pieces often end with one.
        let is_padded = |(column, cell): (&(String, Field), &Cell)| {
            !matches!(
                column.1,
                Field::Key | Field::Value | Field::Input | Field::Output | Field::Error | Field::Beside
            ) && cell.untrimmed(bytes) != cell.text(bytes)
        };
        self.is_padded |= self.columns.iter().zip(&self.cells).any(is_padded);
        self.has_appends |= self.cells.iter().any(|cell| cell.text(bytes).eq_ignore_ascii_case(b"append"));
        self.json.clear();
        self.offsets.clear();
        for ((name, field), &cell) in self.columns.iter().zip(&self.cells) {
            self.json.push(if self.json.is_empty() { b'{' } else { b',' });
            self.json.extend_from_slice(name.as_bytes());
            self.json.push(b':');
            self.offsets.push(self.json.len());
            let text = cell.text(bytes);
            // Where semicolons stand between cells, a comma is the decimal sign.
            if self.delimiter == b';' && field.is_time() && has_thousands(&text) {
                return Err(cell_error(window, cell, "a time without a thousands separator"));
            }
            let text = std::str::from_utf8(&text).map_err(|_| cell_error(window, cell, "text in UTF-8"))?;
            let whole = cell.untrimmed(bytes);
            let whole = String::from_utf8_lossy(&whole);
            let may_be_text = matches!(
                field,
                Field::Key | Field::Value | Field::Input | Field::Output | Field::Old | Field::New
            ) && (is_respelled(text, *field == Field::Key)
                || !self.is_padded && whole.len() > text.len());
            if may_be_text && self.respelled.is_none() {
                self.respelled = Some(whole.to_string());
            }
            if *field == Field::Key && self.spelled_key.is_none() && has_other_spellings(text) {
                self.spelled_key = Some(text.to_owned());
            }
            let is_value =
                matches!(field, Field::Value | Field::Input | Field::Output | Field::Old | Field::New);
            self.has_bare_flags |= is_value && *field != Field::Output && matches!(text, "True" | "False");
            let is_spelled = is_value && (text.starts_with('"') || python::looks_so(text));
            self.has_spelled_values |= is_spelled;
            if is_value && python::looks_so(text) {
                self.has_inner_flags |=
                    (text.contains("True") || text.contains("False")) && !python::is_json(text);
                match python::is_json(text) || python::as_json(text).is_some() {
                    true => self.has_structures = true,
                    false => _ = self.unparsed.get_or_insert_with(|| excerpt(text.as_bytes())),
                }
            }
            if *field == Field::Key
                && self.tuple_key.is_none()
                && !python::is_json(text)
                && python::as_json(text).is_some()
            {
                self.tuple_key = Some(excerpt(text.as_bytes()));
            }
            if may_be_text && self.notation.keeps_spelling {
                self.json.extend_from_slice(quoted(&whole).as_bytes());
            } else if text.is_empty() {
                self.json.extend_from_slice(b"null");
            } else if *field == Field::Key && self.notation.keeps_keys
                || is_spelled && self.notation.keeps_values
            {
                self.json.extend_from_slice(quoted(text).as_bytes());
            } else if python::is_json(text) {
                self.json.extend_from_slice(text.as_bytes());
            } else if let Some(json) = python::as_json(text).filter(|_| is_value) {
                self.json.extend_from_slice(json.as_bytes());
            } else if self.has_appends
                && !self.is_padded
                && matches!(field, Field::Value | Field::Input | Field::Output)
            {
                self.json.extend_from_slice(quoted(&whole).as_bytes());
            } else {
                self.json.extend_from_slice(quoted(text).as_bytes());
            }
        }
        self.json.extend_from_slice(b"}\n");
        Ok(())
    }

    /// Whether a line within a quoted cell looks like a row: then two stray quotes have swallowed operations.
    fn is_row(&self, line: &[u8]) -> bool {
        let cells = || line.split(|&b| b == self.delimiter).map(String::from_utf8_lossy);
        let is_time = |text: &str| text.parse::<f64>().is_ok() || times::instant(text).is_some();
        let is_function = |text: &str| text.trim_start_matches(':').starts_with(char::is_alphabetic);
        cells().count() == self.columns.len()
            && self.columns.iter().zip(cells()).all(|((_, field), cell)| match field {
                Field::Start | Field::Time => is_time(cell.trim()),
                Field::Type | Field::Kind => {
                    fields::status(cell.trim()).is_some() || is_function(cell.trim())
                }
                Field::F | Field::Function => is_function(cell.trim()),
                _ => true,
            })
    }

    /// Translates an error in the row's JSON to the cell that caused it.
    fn error(&self, stop: Stop, window: &Window<'_>) -> ImportError {
        let Stop::Bad { at, expected } = stop else { return window.error(stop) };
        let column = self.offsets.partition_point(|&offset| offset <= at).saturating_sub(1);
        cell_error(window, self.cells[column], &expected)
    }

    /// An error if the table lacks the column for what was written or for what was read.
    fn require_values(&self, history: &History) -> Result<(), ImportError> {
        let has = |wanted: Field| self.columns.iter().any(|(_, field)| *field == wanted);
        let all_nil = |names: &[&str], answers: bool| {
            let is_named = |f: &str| {
                let plain = plain_name(f);
                names.contains(&usual_name(&plain).unwrap_or(&plain))
            };
            let named: Vec<bool> = history.functions().iter().map(|f| is_named(f)).collect();
            let ops = || history.ops().filter(|op| named[usize::from(op.f_id)] && op.outcome == Outcome::Ok);
            let nil = ops().all(|op| if answers { op.output.is_nil() } else { op.input.is_nil() });
            ops().next().filter(|_| nil).map(|op| op.f)
        };
        let missing = |f: &str, what: &str, column: &str| {
            let advice = format!("add a column `value` or `{column}`");
            Err(ImportError::Unclear(format!("the table has no column for the {what} of `{f}`: {advice}")))
        };
        if has(Field::Value) {
            return Ok(());
        }
        if !has(Field::Input)
            && !has(Field::New)
            && let Some(f) = all_nil(&["write", "cas", "append", "enqueue", "txn"], false)
        {
            return missing(f, "argument", "input");
        }
        let has_answers = has(Field::Output) || (has(Field::Return) && !has(Field::Call));
        match all_nil(&["read", "dequeue"], true) {
            Some(f) if !has_answers => missing(f, "answer", "output"),
            _ => Ok(()),
        }
    }
}

fn cell_error(window: &Window<'_>, cell: Cell, expected: &str) -> ImportError {
    ImportError::Syntax {
        line: window.line(cell.from),
        column: window.column(cell.from),
        expected: expected.to_owned(),
        found: excerpt(&cell.text(&window.bytes)),
    }
}

/// Whether a cell is a number that has an exponent or a needless last zero, as versions and hexadecimal ids have by chance. Floats are
/// usually written as `1.0`, so that counts only for a key.
fn is_respelled(cell: &str, is_key: bool) -> bool {
    let has_needless_zero = || {
        cell.split_once('.').is_some_and(|(_, digits)| (is_key || digits.len() > 1) && digits.ends_with('0'))
    };
    cell.starts_with(|c: char| c.is_ascii_digit() || c == '-')
        && (cell.contains(['e', 'E']) || has_needless_zero() || cell == "-0")
        && cell.parse::<f64>().is_ok()
}

/// Whether a cell is JSON that another cell may equal: a string, a structure, a fraction, or null beside an empty cell.
fn has_other_spellings(cell: &str) -> bool {
    (cell.starts_with(['"', '[', '{']) || cell.contains('.') || cell == "null") && python::is_json(cell)
}

/// Whether a number looks like `1.234`, which may be meant as 1234.
fn has_thousands(cell: &[u8]) -> bool {
    let mut groups = cell.split(|&b| b == b'.');
    let first = groups.next().unwrap_or_default();
    let digits = |group: &[u8]| group.iter().all(u8::is_ascii_digit);
    let mut rest = groups.peekable();
    (1..=3).contains(&first.len())
        && digits(first)
        && first[0] != b'0'
        && rest.peek().is_some()
        && rest.all(|group| group.len() == 3 && digits(group))
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
