//! The files near a log that are named like its rotations. They have the lines that came and went between two looks.

use std::collections::BTreeSet;
use std::fs::{File, Metadata};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;

use super::followed::{Erased, is_same_file, open};

/// The most bytes that are read of one file.
const BYTES_MAX: u64 = 256 << 20;

/// A file's inode, length and time of modification, which a renaming keeps.
type Stamp = (u64, u64, i64, i64);

fn stamp(about: &Metadata) -> Stamp {
    (about.ino(), about.len(), about.mtime(), about.mtime_nsec())
}

/// The folder of a file, and whether its name begins with the whole name of the log.
type Place = (PathBuf, bool);

pub(super) struct Rotated {
    log: PathBuf,
    known: BTreeSet<Stamp>,
    /// The digests of the files that are older than the run, which it may compress or copy.
    older: BTreeSet<u64>,
    /// Where rotations are known to go. `app-0001.log` may as well be a data file, and `shard/app.log.1` another log.
    places: BTreeSet<Place>,
}

impl Rotated {
    /// The files that exist now are not of this run.
    pub fn of(log: &Path) -> Rotated {
        let files = Vec::from_iter(paths(log).into_iter().filter_map(|it| Some((open(&it).ok()??, it))));
        Rotated {
            log: log.to_owned(),
            known: files.iter().filter_map(|(file, _)| file.metadata().ok()).map(|it| stamp(&it)).collect(),
            older: files.iter().map(|(file, path)| digest(&contents(file, path))).collect(),
            places: log.parent().map(|folder| (folder.to_owned(), true)).into_iter().collect(),
        }
    }

    fn place(&self, path: &Path) -> Place {
        let [name, log] = [path, &self.log].map(|it| it.file_name().unwrap_or_default().as_encoded_bytes());
        (path.parent().unwrap_or(path).to_owned(), name.starts_with(log))
    }

    /// Writes out the files that are new and not among those `saved` already, and returns their paths.
    pub fn save_new(&mut self, saved: &[File], to: &mut Erased<'_>) -> io::Result<Vec<PathBuf>> {
        let mut others = Vec::new();
        for path in paths(&self.log) {
            let Some(file) = open(&path)? else { continue };
            let stamp = stamp(&file.metadata()?);
            if saved.iter().any(|it| is_same_file(it, &file)) {
                self.places.insert(self.place(&path));
                self.known.insert(stamp);
            } else if !self.known.contains(&stamp) {
                others.push(path);
            }
        }
        let mut new = Vec::new();
        for path in others {
            // A program that compresses at once leaves no file that would show the place.
            let is_archive = is_compressed(&path) && path.parent() == self.log.parent();
            let is_in_place = is_archive || self.places.contains(&self.place(&path));
            let Some(file) = open(&path)?.filter(|_| is_in_place) else { continue };
            self.known.insert(stamp(&file.metadata()?));
            let bytes = contents(&file, &path);
            if !self.older.contains(&digest(&bytes)) {
                to.begin_piece()?;
                to.write_all(&bytes)?;
                new.push(path);
            }
        }
        Ok(new)
    }
}

pub(super) fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|it| it == "gz")
}

/// An archive that is still being written ends too early, and has another stamp once it is complete.
fn contents(mut file: &File, path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    let reader: &mut dyn Read = if is_compressed(path) { &mut MultiGzDecoder::new(file) } else { &mut file };
    reader.take(BYTES_MAX).read_to_end(&mut bytes).ok();
    bytes
}

fn digest(bytes: &[u8]) -> u64 {
    squall_hash::fnv(squall_hash::FNV_START, bytes)
}

/// The files with the names of rotations, in the folder of the log and in those directly below it.
fn paths(log: &Path) -> BTreeSet<PathBuf> {
    let name = log.file_name().unwrap_or_default().to_string_lossy();
    let entries = |folder: &Path| folder.read_dir().into_iter().flatten().flatten();
    let beside = Vec::from_iter(log.parent().into_iter().flat_map(entries));
    let folders = beside.iter().filter(|it| it.file_type().is_ok_and(|kind| kind.is_dir()));
    let below = Vec::from_iter(folders.flat_map(|it| entries(&it.path())));
    let all = beside.into_iter().chain(below);
    all.filter(|it| is_rotation(&it.file_name().to_string_lossy(), &name)).map(|it| it.path()).collect()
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
