//! The bytes of a history. It may be read in several ways, so what comes from a pipe is kept in a temporary file without a name.

use std::cell::RefCell;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

pub(crate) struct Source {
    file: File,
    /// What follows the bytes of the file, until it has ended.
    pipe: RefCell<Option<Box<dyn Read>>>,
}

impl Source {
    /// Opens a file, or standard input as `-`.
    pub fn open(path: &Path) -> io::Result<Source> {
        let pipe: Box<dyn Read> = match path.as_os_str() == "-" {
            true => Box::new(io::stdin()),
            false if path.is_file() => return Ok(Source { file: File::open(path)?, pipe: None.into() }),
            false => Box::new(File::open(path)?),
        };
        Ok(Source { file: tempfile::tempfile().map_err(no_room)?, pipe: Some(pipe).into() })
    }

    /// The number of bytes, if it is known.
    pub fn size(&self) -> Option<u64> {
        self.file.metadata().ok().filter(|_| self.pipe.borrow().is_none()).map(|it| it.len())
    }

    /// Reads from the beginning.
    pub fn bytes(&self) -> impl Read {
        Bytes { source: self, at: 0 }
    }
}

fn no_room(error: io::Error) -> io::Error {
    let folder = std::env::temp_dir();
    io::Error::other(format!(
        "cannot keep a copy of the pipe in {}: {error}; set TMPDIR, or pass a file",
        folder.display()
    ))
}

struct Bytes<'a> {
    source: &'a Source,
    at: u64,
}

impl Read for Bytes<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let (mut file, mut pipe) = (&self.source.file, self.source.pipe.borrow_mut());
        let mut length = file.read_at(out, self.at)?;
        if let Some(open) = pipe.as_mut().filter(|_| length == 0 && !out.is_empty()) {
            length = open.read(out)?;
            file.write_all(&out[..length]).map_err(no_room)?;
            pipe.take_if(|_| length == 0);
        }
        self.at += length as u64;
        Ok(length)
    }
}
