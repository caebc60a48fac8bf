//! Reads a history within the time and memory limits, and refuses unknown fields.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use squall_campaign::memory::held_bytes;
use squall_checkers::Budget;
use squall_history::import::{self, FIELDS, Held, ImportError, Imported, Options, UnknownField};

use super::folder::history_in;
use crate::suggest::{hint, nearest};

/// Limits on reading.
#[derive(Clone, Copy)]
pub(super) struct Bounds<'a> {
    /// Signals the time limit.
    pub budget: &'a Budget,
    /// The limit on resident memory in bytes, if any.
    pub memory: Option<u64>,
}

/// A reader that fails when the time or memory limit is reached.
struct Limited<'a, R> {
    input: R,
    bounds: Bounds<'a>,
    // The total size, if known, and the bytes read so far.
    size: Option<u64>,
    read: u64,
    looked: u64,
    before: u64,
}

/// The number of bytes between memory checks.
const MEMORY_CHECK_BYTES: u64 = 1 << 22;

impl<'a, R: Read> Limited<'a, R> {
    fn new(input: R, bounds: Bounds<'a>, size: Option<u64>) -> Self {
        Limited { input, bounds, size, read: 0, looked: 0, before: held_bytes() }
    }

    fn check_memory(&mut self) -> io::Result<()> {
        let Some(limit) = self.bounds.memory.filter(|_| self.read >= self.looked + MEMORY_CHECK_BYTES) else {
            return Ok(());
        };
        self.looked = self.read;
        let held = held_bytes();
        if held <= limit {
            return Ok(());
        }
        // Extrapolate the memory needed from the part read so far.
        let grown = held.saturating_sub(self.before) as f64;
        let whole = self.size.map(|size| grown * size as f64 / self.read as f64 + self.before as f64);
        let need =
            whole.map_or(String::new(), |bytes| format!("; it would take about {:.1} GB", bytes / 1e9));
        let what = format!("the memory limit was reached while the history was read{need}");
        Err(io::Error::new(io::ErrorKind::OutOfMemory, what))
    }
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.bounds.budget.is_stopped() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.check_memory()?;
        let read = self.input.read(out)?;
        self.read += read as u64;
        Ok(read)
    }
}

/// Reads a file, a folder's history, or standard input as `-`. `columns`: whether the caller accepts a columnar
/// history.
pub(super) fn read(
    path: &Path,
    options: &Options,
    columns: bool,
    bounds: Bounds<'_>,
) -> Result<Imported<Held>, ImportError> {
    if path.as_os_str() == "-" {
        return import::read_held(Limited::new(io::stdin().lock(), bounds, None), options);
    }
    let file = history_in(path);
    let size = file.metadata().ok().map(|found| found.len());
    let open = || File::open(&file).map(|input| Limited::new(input, bounds, size)).map_err(ImportError::Io);
    // A stream that cannot be rewound is read only once.
    if columns
        && file.is_file()
        && let Some(imported) = import::read_columns(open()?, options)?
    {
        return Ok(imported);
    }
    import::read_held(open()?, options)
}

/// The error for the first unknown field that could hold data the check needs.
pub(super) fn not_understood(unknown: &[UnknownField], ignored: &[String]) -> Option<String> {
    let matters =
        |f: &&UnknownField| !ignored.contains(&f.name) && (f.matters || nearest(&f.name, FIELDS).is_some());
    let UnknownField { name, line, .. } = unknown.iter().find(matters)?;
    Some(format!(
        "line {line}: unknown field `{name}`, so the history could be misread; {}; pass \
         --ignore-field {name} to ignore it",
        hint(name, FIELDS)
    ))
}

/// A warning about fields that were left out.
pub(super) fn left_out(unknown: &[UnknownField]) -> Option<String> {
    let names: Vec<&str> = unknown.iter().map(|f| f.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("ignored unknown fields: {}", names.join(", ")))
}
