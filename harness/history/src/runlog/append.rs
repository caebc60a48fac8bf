//! Adds a note to a log whose writer has ended.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use super::{LogReader, LogWriter, ReadError, read_all};
use crate::guard::unguarded;
use crate::{Entry, History, Note, Skipped};

/// The place after the last whole frame of a log.
#[derive(Debug)]
pub struct LogEnd {
    path: PathBuf,
    offset: u64,
    watermark: u64,
}

/// Like [`super::read_log_file`], and says where the log ends.
pub fn read_log_to_end(path: &Path) -> Result<(History, Skipped, LogEnd), ReadError> {
    let mut reader = LogReader::new(File::open(path)?);
    let (history, skipped) = read_all(&mut reader, &unguarded)?;
    let (offset, watermark) = reader.end();
    Ok((history, skipped, LogEnd { path: path.to_owned(), offset, watermark }))
}

impl LogEnd {
    /// Writes the note as a frame of its own. It repeats the last watermark, so the log has the same operations as
    /// before. It replaces a torn frame, which would count as damage once another one follows it.
    pub fn append(self, note: Note) -> io::Result<()> {
        let file = OpenOptions::new().append(true).open(&self.path)?;
        file.set_len(self.offset)?;
        let mut writer = LogWriter::new(file)?;
        writer.push(&Entry::Note(Box::new(note)));
        writer.seal(self.watermark)
    }
}
