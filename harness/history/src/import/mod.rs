//! Histories from anywhere, told apart by content: Jepsen EDN and log lines, squall's run logs, JSON lines, tables,
//! and transactions of dbcop, AWDIT and Plume.
//!
//! Everything is read as a stream through a bounded window, so neither a line without end nor a compressed
//! bomb takes more memory than the history it holds. A history is taken whole or not at all: the first thing
//! that does not belong is an error that names the line and what was expected there.

mod ahead;
pub(crate) mod answers;
mod archive;
mod calls;
mod completions;
mod csv;
mod dbcop;
mod detect;
mod edn;
mod encoding;
mod error;
mod foreign;
mod format;
mod functions;
mod imported;
mod jepsen_log;
mod jsonl;
mod keyed;
mod lines;
mod omissions;
mod packed;
mod plain_line;
mod reader;
mod sessions;
mod sink;
mod spans;
mod transactions;
mod twins;
mod window;

#[cfg(test)]
mod ahead_tests;
#[cfg(test)]
mod bad_input;
#[cfg(test)]
mod odd_files;
#[cfg(test)]
mod others_files;
#[cfg(test)]
mod tests;

use std::fs::File;
use std::io::Read;
use std::path::Path;

pub use error::ImportError;
pub use format::Format;
pub use imported::{Held, Imported, Options};
pub use keyed::Keyed;
pub(crate) use keyed::is_transaction;
pub use reader::{Reader, Recognized};

pub use crate::fields::{FIELDS, UnknownField};

/// Reads a history in any format that squall knows, gzip and zstd unpacked, into whichever form is cheapest.
pub fn read_held(input: impl Read, options: &Options) -> Result<Imported<Held>, ImportError> {
    Ok(Reader::new(options).read(input)?.imported)
}

/// Reads EDN into columns; `None` if it holds anything but transactions of integers, with times that never go back,
/// and has to be read from its beginning again by [`read_held`]. Other formats are read as there.
pub fn read_columns(input: impl Read, options: &Options) -> Result<Option<Imported<Held>>, ImportError> {
    Ok(Reader::new(options).read_columns(input)?.map(|read| read.imported))
}

/// Reads a file, and EDN into columns if it can be: a file can be begun again if it turns out that it cannot.
pub fn read_file_held(path: &Path, options: &Options) -> Result<Imported<Held>, ImportError> {
    let open = || File::open(path).map_err(ImportError::Io);
    if path.is_file()
        && let Some(imported) = read_columns(open()?, options)?
    {
        return Ok(imported);
    }
    read_held(open()?, options)
}

/// Reads a history in any format that squall knows, gzip and zstd unpacked.
pub fn read(input: impl Read, options: &Options) -> Result<Imported, ImportError> {
    let Imported { history, format, warnings, skipped, bytes, unknown_fields } = read_held(input, options)?;
    Ok(Imported { history: history.general(), format, warnings, skipped, bytes, unknown_fields })
}

/// Reads a file in any format that squall knows, gzip and zstd unpacked.
pub fn read_file(path: &Path, options: &Options) -> Result<Imported, ImportError> {
    read(File::open(path).map_err(ImportError::Io)?, options)
}
