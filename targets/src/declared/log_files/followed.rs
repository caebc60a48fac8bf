//! Saves what a log file loses to a rotation.
//!
//! The file is kept open, so it can be read to its end after it was renamed or removed. Its end is also held in memory,
//! because it may be truncated.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use super::rotated::{Rotated, is_compressed};

/// How much of a file's end is held in memory.
const HELD_MAX: usize = 4 << 20;
/// How much of that is compared with the file, to see whether it is still there.
const COMPARED: usize = 4096;
/// How many former files stay open.
const FORMER_MAX: usize = 4;

pub(super) struct Followed {
    path: PathBuf,
    erased: PathBuf,
    current: Option<Current>,
    /// Files that have lost the name, each at the end of what was saved. A program writes on until it opens its log again.
    former: Vec<File>,
    rotated: Rotated,
    /// Whether the look before has met a rotation, whose compression may have ended since.
    was_rotating: bool,
    /// Whether the file has grown since the last exit of a program.
    is_in_use: bool,
    /// Whether it was truncated then without leaving a copy, or rotated so often that a whole file may have come and gone.
    pub may_have_missed_lines: bool,
}

struct Current {
    file: File,
    /// The last bytes that were read, and the offset of their end.
    held: Vec<u8>,
    end: u64,
}

impl Current {
    /// The number of new bytes, or `None` if the file no longer has what was read.
    fn read_on(&mut self) -> io::Result<Option<usize>> {
        let known = &self.held[self.held.len().saturating_sub(COMPARED)..];
        let mut read = Vec::new();
        self.file.seek(SeekFrom::Start(self.end - known.len() as u64))?;
        (&self.file).take(HELD_MAX as u64).read_to_end(&mut read)?;
        let Some(new) = read.strip_prefix(known) else { return Ok(None) };
        self.end += new.len() as u64;
        self.held.extend(new);
        self.held.drain(..self.held.len().saturating_sub(HELD_MAX));
        Ok(Some(new.len()))
    }
}

impl Followed {
    pub fn new(path: PathBuf, erased: PathBuf) -> Self {
        Followed {
            rotated: Rotated::of(&path),
            path,
            erased,
            current: None,
            former: Vec::new(),
            was_rotating: false,
            is_in_use: false,
            may_have_missed_lines: false,
        }
    }

    pub fn look(&mut self, after_exit: bool) -> io::Result<()> {
        let mut erased = Erased(&self.erased);
        let (named, mut is_truncated) = (open(&self.path)?, false);
        if let Some(current) = &mut self.current
            && current.read_on()?.inspect(|new| self.is_in_use |= *new > 0).is_none()
        {
            erased.begin_piece()?;
            erased.write_all(&current.held)?;
            (current.held, current.end, is_truncated) = (Vec::new(), 0, true);
        }
        let is_same = match (&self.current, &named) {
            (Some(current), Some(named)) => is_same_file(&current.file, named),
            (current, named) => current.is_none() && named.is_none(),
        };
        let mut is_deleted = false;
        if !is_same {
            // A power loss can give the name back to a former file.
            self.former.retain(|file| !named.as_ref().is_some_and(|named| is_same_file(file, named)));
            let next = named.map(|file| Current { file, held: Vec::new(), end: 0 });
            if let Some(Current { mut file, .. }) = std::mem::replace(&mut self.current, next) {
                is_deleted = file.metadata()?.nlink() == 0;
                file.rewind()?;
                erased.begin_piece()?;
                self.former.push(file);
            }
        }
        for file in &mut self.former {
            io::copy(file, &mut erased)?;
        }
        let is_rotating = is_truncated || !is_same;
        if std::mem::replace(&mut self.was_rotating, is_rotating) || is_rotating {
            let new = self.rotated.save_new(&self.former, &mut erased)?;
            // A later file has already displaced the former one, and others may have shared its fate.
            let is_outrun = is_deleted && new.iter().any(|path| !is_compressed(path));
            self.may_have_missed_lines |=
                (is_truncated && new.is_empty() || is_outrun) && self.is_in_use && !after_exit;
        }
        self.former.drain(..self.former.len().saturating_sub(FORMER_MAX));
        if let Some(current) = self.current.as_mut().filter(|_| is_rotating) {
            self.is_in_use |= current.read_on()? > Some(0);
        }
        self.is_in_use &= !after_exit;
        Ok(())
    }
}

/// Appends to a file that exists only once something was written to it.
pub(super) struct Erased<'a>(&'a Path);

impl Erased<'_> {
    /// Ends an unfinished line, and marks it with a zero byte as cut off. The next piece would otherwise complete it.
    pub fn begin_piece(&mut self) -> io::Result<()> {
        let (Some(file), mut last) = (open(self.0)?, [0]) else { return Ok(()) };
        file.read_at(&mut last, file.metadata()?.len().saturating_sub(1))?;
        if last == *b"\n" { Ok(()) } else { self.write_all(b"\0\n") }
    }
}

impl io::Write for Erased<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        OpenOptions::new().create(true).append(true).open(self.0)?.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The regular file at a path, if there is one. Opening a named pipe would block.
pub(super) fn open(path: &Path) -> io::Result<Option<File>> {
    match path.is_file().then(|| File::open(path)).transpose() {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        opened => opened,
    }
}

pub(in crate::declared) fn is_same_file(one: &File, other: &File) -> bool {
    let [one, other] = [one, other].map(|file| file.metadata().ok().map(|about| (about.dev(), about.ino())));
    one == other
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Looks after each of these scripts. Returns what was saved, and whether lines may be missing.
    fn after(scripts: &[&str]) -> (String, bool) {
        let dir = tempfile::tempdir().unwrap();
        let erased = dir.path().join("erased");
        std::fs::write(dir.path().join("app.log.9"), "from before the run\n").unwrap();
        let mut followed = Followed::new(dir.path().join("app.log"), erased.clone());
        for script in scripts {
            assert!(Command::new("sh").args(["-ec", script]).current_dir(&dir).status().unwrap().success());
            followed.look(script.ends_with("exit")).unwrap();
        }
        (
            std::fs::read_to_string(erased).unwrap_or_default().replace('\n', " "),
            followed.may_have_missed_lines,
        )
    }

    #[test]
    fn only_what_the_file_lost_is_saved() {
        assert_eq!(after(&["echo a >app.log", "echo b >>app.log", "echo c >app.db"]), (String::new(), false));
        let rewritten = ["echo a >app.log", "echo b >>app.log; exit", "echo longer >app.log", "rm app.log"];
        assert_eq!(after(&rewritten), ("a b longer ".into(), false));
    }

    #[test]
    fn lines_between_a_look_and_a_rotation_are_saved() {
        for (rotation, saved) in [
            ("rm app.log", "a b "),
            ("mv app.log elsewhere; echo a >app.log", "a b "),
            ("mv app.log app-2027-01-04.log; echo c >app-2027-01-05.log", "a b c "),
            ("mkdir old; mv app.log old/app.log.2; echo c >old/app.log.1", "a b c "),
            ("mv app.log app.log.1; mkdir shard; echo c >shard/app.log.1; echo d >app-000001.log", "a b "),
            ("mv app.log app.log.1; gzip app.log.9", "a b "),
            ("rm app.log; echo c | gzip >app.log.1.gz", "a b c "),
            ("cp app.log app.log.1; : >app.log", "a a b "),
        ] {
            let script = format!("echo b >>app.log; {rotation}");
            assert_eq!(after(&["echo a >app.log", &script, ":"]), (saved.into(), false), "{rotation}");
        }
        assert_eq!(after(&["printf a >app.log", "rm app.log; echo b >app.log.1"]).0, "a\0 b ");
        assert_eq!(after(&["echo a >app.log.1; echo b >app.log"]).0, "a ");
        assert_eq!(after(&["echo a >app.log", "mv app.log old", ":", "echo b >>old"]).0, "a b ");
    }

    #[test]
    fn a_truncation_or_a_quick_deletion_by_a_running_program_may_hide_lines() {
        assert_eq!(after(&["echo a >app.log", "echo b >>app.log; : >app.log"]), ("a ".into(), true));
        let outrun = ["echo a >app.log", "rm app.log; echo c >app.log.1; echo d >app.log"];
        assert_eq!(after(&outrun), ("a c ".into(), true));
    }
}
