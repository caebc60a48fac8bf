//! Reads a history to be judged: within its time, and not at all if something in it was not understood.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use squall_campaign::memory::held_bytes;
use squall_checkers::Budget;
use squall_history::import::{self, FIELDS, Held, ImportError, Imported, Options, UnknownField};

use super::folder::history_in;
use crate::suggest::{hint, nearest};

/// What reading may take.
#[derive(Clone, Copy)]
pub(super) struct Bounds<'a> {
    /// For time.
    pub budget: &'a Budget,
    /// Resident memory that may not be passed, if any.
    pub memory: Option<u64>,
}

/// A stream that ends with an error when time is up, or memory.
struct Limited<'a, R> {
    input: R,
    bounds: Bounds<'a>,
    // Bytes of the whole, if that is known, and those read.
    size: Option<u64>,
    read: u64,
    looked: u64,
    before: u64,
}

/// Memory is looked at whenever so many bytes were read.
const LOOK: u64 = 1 << 22;

impl<'a, R: Read> Limited<'a, R> {
    fn new(input: R, bounds: Bounds<'a>, size: Option<u64>) -> Self {
        Limited { input, bounds, size, read: 0, looked: 0, before: held_bytes() }
    }

    fn look(&mut self) -> io::Result<()> {
        let Some(limit) = self.bounds.memory.filter(|_| self.read >= self.looked + LOOK) else {
            return Ok(());
        };
        self.looked = self.read;
        let held = held_bytes();
        if held <= limit {
            return Ok(());
        }
        // What the rest would take if it is like the beginning.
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
        self.look()?;
        let read = self.input.read(out)?;
        self.read += read as u64;
        Ok(read)
    }
}

/// Reads a file, a folder's history, or standard input as `-`. `columns`: whether those will do.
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
    // What cannot be begun again is read once.
    if columns
        && file.is_file()
        && let Some(imported) = import::read_columns(open()?, options)?
    {
        return Ok(imported);
    }
    import::read_held(open()?, options)
}

/// What to say of the first field that may hold what was looked for elsewhere.
pub(super) fn not_understood(unknown: &[UnknownField], ignored: &[String]) -> Option<String> {
    let matters =
        |f: &&UnknownField| !ignored.contains(&f.name) && (f.matters || nearest(&f.name, FIELDS).is_some());
    let UnknownField { name, line, .. } = unknown.iter().find(matters)?;
    Some(format!(
        "line {line}: the field `{name}` is not known, so what the history says may be misread; {}; --ignore-field \
         {name} leaves it out",
        hint(name, FIELDS)
    ))
}

/// A warning about fields that were left out.
pub(super) fn left_out(unknown: &[UnknownField]) -> Option<String> {
    let names: Vec<&str> = unknown.iter().map(|f| f.name.as_str()).collect();
    (!names.is_empty()).then(|| format!("fields that are not known are left out: {}", names.join(", ")))
}
