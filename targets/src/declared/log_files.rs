//! The files that a description lists under `logs`.
//!
//! Each is linked into the node's log folder, so that it is scanned and shown like the programs' output. It belongs to
//! the node, which may truncate, replace or remove it. So its end is also held in memory, and is saved as
//! `NAME.erased.log` once the file no longer has it.

use std::collections::BTreeSet;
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

/// Adds these files to the node's logs. The output of each of `programs` has a log of its name there.
pub(super) fn add_all(
    node: &Arc<dyn Node>,
    paths: BTreeSet<PathBuf>,
    programs: Vec<String>,
) -> Result<(), Error> {
    let mut taken = BTreeSet::from_iter(programs);
    paths.into_iter().try_for_each(|path| add(node, &free_name(&path, &mut taken), path))
}

/// The file's name without its extension, and with a number if that is taken. Through a link with a program's name, its
/// output would go into the node's own file.
fn free_name(path: &Path, taken: &mut BTreeSet<String>) -> String {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let names = std::iter::once(stem.to_string()).chain((2..).map(|number| format!("{stem}-{number}")));
    let mut usable = names.filter(|name| !format!("{name}.log").ends_with(ERASED));
    usable.find(|name| taken.insert(name.clone())).unwrap_or_default()
}

/// Links the file at `path` under this name, and follows it for as long as the node exists.
fn add(node: &Arc<dyn Node>, name: &str, path: PathBuf) -> Result<(), Error> {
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
    fn no_file_gets_the_name_of_a_program_or_of_another_file() {
        let mut taken = BTreeSet::from(["app".to_owned(), "app-2".to_owned()]);
        let files = ["db.log", "app.log", "app.log.1", "app.log.2", "old/db.txt", "db.erased.log"];
        let names = files.map(|file| free_name(Path::new(file), &mut taken));
        assert_eq!(names, ["db", "app-3", "app.log", "app.log-2", "db-2", "db.erased-2"]);
    }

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
