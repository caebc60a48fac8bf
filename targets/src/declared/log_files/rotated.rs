//! The files beside a log that are named like its rotations. They have the lines that came and went between two looks.

use std::collections::BTreeSet;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;

use super::followed::{Erased, is_same_file, open};

/// A file's inode, length and time of modification, which a renaming keeps.
type Stamp = (u64, u64, i64, i64);

fn stamp(about: &Metadata) -> Stamp {
    (about.ino(), about.len(), about.mtime(), about.mtime_nsec())
}

pub(super) struct Rotated {
    log: PathBuf,
    known: BTreeSet<Stamp>,
}

impl Rotated {
    /// The files that exist now are not of this run.
    pub fn of(log: &Path) -> Rotated {
        let known = paths(log).iter().filter_map(|path| path.metadata().ok()).map(|it| stamp(&it)).collect();
        Rotated { log: log.to_owned(), known }
    }

    /// Writes out the files that are new and not among those `saved` already. Returns whether there were any.
    pub fn save_new(&mut self, saved: &[File], to: &mut Erased<'_>) -> io::Result<bool> {
        let mut has_new = false;
        for path in paths(&self.log) {
            let Some(mut file) = open(&path)? else { continue };
            if !self.known.insert(stamp(&file.metadata()?)) || saved.iter().any(|it| is_same_file(it, &file))
            {
                continue;
            }
            has_new = true;
            to.begin_piece()?;
            if path.extension().is_some_and(|it| it == "gz") {
                // An archive that is still being written ends too early, and has another stamp once it is complete.
                io::copy(&mut MultiGzDecoder::new(file), to).ok();
            } else {
                io::copy(&mut file, to)?;
            }
        }
        Ok(has_new)
    }
}

fn paths(log: &Path) -> BTreeSet<PathBuf> {
    let name = log.file_name().unwrap_or_default().to_string_lossy();
    let entries = log.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    entries.filter(|it| is_rotation(&it.file_name().to_string_lossy(), &name)).map(|it| it.path()).collect()
}

/// Whether a name is that of a log with a number, a date or `old`, before or after its extension.
fn is_rotation(name: &str, log: &str) -> bool {
    const SEPARATORS: [char; 3] = ['.', '-', '_'];
    let name = name.strip_suffix(".gz").unwrap_or(name);
    let (stem, extension) = log.split_at(log.rfind('.').unwrap_or(log.len()));
    let marks = [name.strip_prefix(log), name.strip_prefix(stem).and_then(|it| it.strip_suffix(extension))];
    marks.into_iter().filter_map(|mark| mark?.strip_prefix(SEPARATORS)).any(|mark| {
        let is_in_date = |c: char| c.is_ascii_digit() || SEPARATORS.contains(&c) || ":TZ".contains(c);
        mark == "old" || mark.starts_with(|c: char| c.is_ascii_digit()) && mark.chars().all(is_in_date)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_files_are_no_rotations() {
        for name in [
            "app.log.1",
            "app.log-20270105.gz",
            "app.1.log",
            "app-2027-01-05T10-00-00.000.log",
            "app.log.old",
        ] {
            assert!(is_rotation(name, "app.log"), "{name}");
        }
        for name in
            ["app.log", "app.db", "app.log.idx", "app1.log", "app-wal.log", "app.1.db", "app.log.1.xz"]
        {
            assert!(!is_rotation(name, "app.log"), "{name}");
        }
    }
}
