//! CSV: the rows of a table as the JSON lines that they stand for.
//!
//! Columns are fields, under the same names as in JSON; a cell that is no JSON value is text, and an empty one is
//! null. Every row stands on the line on which it ends, so that errors name the right one.

use std::io::{self, Read};

use csv::{ByteRecord, Reader, ReaderBuilder, Terminator};

use crate::fields::{Field, field};

/// The delimiter, if `line` is the header of a history table.
pub(super) fn delimiter(line: &[u8]) -> Option<u8> {
    b",;\t|".iter().copied().find(|&delimiter| {
        let cells =
            line.split(|&b| b == delimiter).map(|cell| String::from_utf8_lossy(cell).trim().to_owned());
        let fields: Vec<Field> = cells.map(|cell| field(cell.trim_matches('"')).0).collect();
        let has = |wanted: &[Field]| fields.iter().any(|f| wanted.contains(f));
        has(&[Field::F, Field::Function]) && has(&[Field::Type, Field::Status, Field::Start])
    })
}

/// The rows as JSON lines.
pub(super) struct Lines<R> {
    rows: Reader<R>,
    // Column names as JSON, and which columns may use a point as thousands separator.
    names: Vec<String>,
    grouped: Vec<bool>,
    row: ByteRecord,
    text: Vec<u8>,
    at: usize,
    // Line feeds written so far.
    lines: u64,
}

impl<R: Read> Lines<R> {
    pub fn new(input: R, delimiter: u8) -> io::Result<Self> {
        let mut rows = ReaderBuilder::new()
            .delimiter(delimiter)
            .flexible(true)
            // With carriage returns as line ends, too, a row's line would be miscounted; cells are trimmed of them.
            .terminator(Terminator::Any(b'\n'))
            .from_reader(input);
        let headers: Vec<String> = rows
            .headers()?
            .iter()
            .map(|name| name.trim().trim_start_matches('\u{feff}').to_owned())
            .collect();
        // Where semicolons stand between cells, a comma is the decimal sign.
        let grouped = headers.iter().map(|name| delimiter == b';' && field(name).0.is_time()).collect();
        let names = headers.iter().map(|name| json(name)).collect();
        Ok(Lines { rows, names, grouped, row: ByteRecord::new(), text: Vec::new(), at: 0, lines: 0 })
    }

    /// Writes the next row; false at the end.
    fn next(&mut self) -> io::Result<bool> {
        self.text.clear();
        self.at = 0;
        if !self.rows.read_byte_record(&mut self.row)? {
            return Ok(false);
        }
        let line = self.row.position().map_or(0, csv::Position::line);
        while self.lines + 1 < line {
            self.text.push(b'\n');
            self.lines += 1;
        }
        // Nothing, or the rule below the header of a table that was printed.
        if self.row.iter().all(|cell| cell.trim_ascii().iter().all(|b| b"-=+:".contains(b))) {
            return Ok(true);
        }
        if self.row.len() != self.names.len() {
            let (cells, columns) = (self.row.len(), self.names.len());
            let what = format!("line {line}: expected {columns} cells, as in the header, found {cells}");
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        for (i, (name, cell)) in self.names.iter().zip(&self.row).enumerate() {
            self.text.push(if i == 0 { b'{' } else { b',' });
            self.text.extend_from_slice(name.as_bytes());
            self.text.push(b':');
            let cell = cell.trim_ascii();
            if self.grouped[i] && has_thousands(cell) {
                let cell = String::from_utf8_lossy(cell);
                let what =
                    format!("line {line}: expected a time without a thousands separator, found `{cell}`");
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            }
            if cell.is_empty() {
                self.text.extend_from_slice(b"null");
            } else if serde_json::from_slice::<serde::de::IgnoredAny>(cell).is_ok() {
                // A line break within a value means as much as a blank.
                self.text.extend(cell.iter().map(|&b| if b == b'\n' || b == b'\r' { b' ' } else { b }));
            } else {
                let text = std::str::from_utf8(cell).map_err(|e| {
                    io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!("line {line}: expected text in UTF-8 ({e})"),
                    )
                })?;
                self.text.extend_from_slice(json(text).as_bytes());
            }
        }
        self.text.extend_from_slice(b"}\n");
        self.lines += 1;
        Ok(true)
    }
}

impl<R: Read> Read for Lines<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.at == self.text.len() {
            if !self.next()? {
                return Ok(0);
            }
        }
        let read = (&self.text[self.at..]).read(out)?;
        self.at += read;
        Ok(read)
    }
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

fn json(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
