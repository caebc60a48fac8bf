//! The files that a description lists under `logs`.
//!
//! Each is linked into the node's log folder, so that it is scanned and shown like the programs' output. It belongs to
//! the node, which may truncate, replace or remove it. So its end is also held in memory, and is saved as
//! `NAME.erased.log` once the file no longer has it.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use squall_cluster::Node;
use squall_engine::Error;
pub(super) use squall_engine::inside::ERASED;
use tokio::sync::broadcast::error::RecvError;

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How much of a file's end is held in memory.
const HELD_MAX: usize = 4 << 20;
/// How much of that is compared with the file, to see whether it is still there.
const COMPARED: usize = 4096;

/// Adds the file at `path` to the node's logs, and follows it for as long as the node exists.
pub(super) fn add(node: &Arc<dyn Node>, path: PathBuf) -> Result<(), Error> {
    let name = path.file_stem().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    std::os::unix::fs::symlink(&path, node.log_dir().join(format!("{name}.log")))
        .map_err(|e| Error::io(format!("adding the log file {}", path.display()), e))?;
    let mut followed = Followed::new(path, node.log_dir().join(format!("{name}{ERASED}")));
    let (mut exits, node) = (node.exits(), Arc::downgrade(node));
    tokio::spawn(async move {
        while node.strong_count() > 0 {
            // Look at once when a program exits, because its next start may truncate the file.
            if let Ok(Err(RecvError::Closed)) = tokio::time::timeout(LOOK_EVERY, exits.recv()).await {
                return;
            }
            // After an error, the next look tries again.
            followed.look().ok();
        }
    });
    Ok(())
}

struct Followed {
    path: PathBuf,
    erased: PathBuf,
    /// The last bytes that were read, and the offset of their end.
    held: Vec<u8>,
    end: u64,
}

impl Followed {
    fn new(path: PathBuf, erased: PathBuf) -> Self {
        Followed { path, erased, held: Vec::new(), end: 0 }
    }

    fn look(&mut self) -> io::Result<()> {
        let known = &self.held[self.held.len().saturating_sub(COMPARED)..];
        let read = read_from(&self.path, self.end - known.len() as u64)?;
        let Some(new) = read.strip_prefix(known) else {
            let mut erased = OpenOptions::new().create(true).append(true).open(&self.erased)?;
            erased.write_all(&self.held)?;
            (self.held, self.end) = (Vec::new(), 0);
            return self.look();
        };
        self.end += new.len() as u64;
        self.held.extend(new);
        self.held.drain(..self.held.len().saturating_sub(HELD_MAX));
        Ok(())
    }
}

/// Up to [`HELD_MAX`] bytes from an offset. A missing file is empty.
fn read_from(path: &Path, offset: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    // Opening a named pipe would block.
    if path.is_file() {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::Start(offset))?;
        file.take(HELD_MAX as u64).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_file_lost_is_saved() {
        let dir = tempfile::tempdir().unwrap();
        let (path, erased) = (dir.path().join("server.log"), dir.path().join("erased"));
        let mut followed = Followed::new(path.clone(), erased.clone());
        let mut saved_after = |contents: Option<&str>| {
            contents.map_or_else(|| std::fs::remove_file(&path), |text| std::fs::write(&path, text)).unwrap();
            followed.look().unwrap();
            std::fs::read_to_string(&erased).unwrap_or_default()
        };
        assert_eq!(saved_after(Some("a\n")), "");
        assert_eq!(saved_after(Some("a\nb\n")), "");
        assert_eq!(saved_after(Some("a longer one\n")), "a\nb\n");
        assert_eq!(saved_after(None), "a\nb\na longer one\n");
    }
}
