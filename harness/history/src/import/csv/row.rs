//! Splits a table into rows and cells (RFC 4180), and keeps the position of each cell for errors.

use std::borrow::Cow;

use crate::scan::Stop;

/// The most cells in a row; spreadsheets have the same limit.
const MAX_CELLS: usize = 1 << 14;

/// Where a cell is in the window.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cell {
    pub from: usize,
    to: usize,
    /// The position of the closing quote, if the cell is quoted.
    closed: Option<usize>,
}

impl Cell {
    /// The content, without quotes and surrounding white space.
    pub fn text(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        match self.untrimmed(bytes) {
            Cow::Borrowed(text) => text.trim_ascii().into(),
            Cow::Owned(text) => text.trim_ascii().to_vec().into(),
        }
    }

    /// The content, without quotes and the end of the line.
    pub fn untrimmed(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        let whole = &bytes[self.from..self.to];
        let Some(closed) = self.closed else { return whole.strip_suffix(b"\r").unwrap_or(whole).into() };
        let mut text = Vec::with_capacity(self.to - self.from);
        let mut quoted = bytes[self.from + 1..closed].iter();
        while let Some(&byte) = quoted.next() {
            text.push(byte);
            if byte == b'"' {
                quoted.next();
            }
        }
        text.extend_from_slice(bytes[closed + 1..self.to].trim_ascii_end());
        text.into()
    }

    /// The lines of a quoted cell after its first.
    pub fn later_lines(self, bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
        bytes[self.from..self.closed.unwrap_or(self.from)].split(|&b| b == b'\n').skip(1)
    }
}

/// Why there is no row.
#[derive(Debug)]
pub(super) enum NoRow {
    /// The window ends within the quotes that open at this position.
    OpenQuote(usize),
    Stop(Stop),
}

/// Splits the row at `at` into `cells`, and returns where the next row begins.
pub(super) fn split(
    bytes: &[u8],
    mut at: usize,
    delimiter: u8,
    cells: &mut Vec<Cell>,
) -> Result<usize, NoRow> {
    let bad = |at, expected: String| NoRow::Stop(Stop::Bad { at, expected: expected.into() });
    cells.clear();
    loop {
        let from = at;
        let closed = match bytes.get(from) {
            Some(b'"') => Some(closing_quote(bytes, from + 1).ok_or(NoRow::OpenQuote(from))?),
            _ => None,
        };
        at = closed.map_or(from, |closed| closed + 1);
        let length = bytes[at..].iter().position(|&b| b == delimiter || b == b'\n');
        let to = at + length.ok_or(NoRow::Stop(Stop::More))?;
        // An unclosed quote ends at the opening quote of a later row, which text follows.
        if !bytes[at..to].trim_ascii().is_empty() && bytes[from..at].contains(&b'\n') {
            return Err(bad(from, UNCLOSED.to_owned()));
        }
        if cells.len() == MAX_CELLS {
            return Err(bad(from, format!("at most {MAX_CELLS} cells in a row")));
        }
        cells.push(Cell { from, to, closed });
        at = to + 1;
        if bytes[to] == b'\n' {
            return Ok(at);
        }
    }
}

/// What was expected of a quoted cell that runs into later rows.
pub(super) const UNCLOSED: &str = "a closing quote for the cell that begins here";

/// The first quote from `at` that is not doubled.
fn closing_quote(bytes: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += bytes[at..].iter().position(|&b| b == b'"')?;
        if *bytes.get(at + 1)? != b'"' {
            return Some(at);
        }
        at += 2;
    }
}
