//! Reads each line of a node's logs once, although the node may rotate or rewrite them, and a fault may take them back.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use squall_cluster::DiskCounters;
use squall_engine::inside::logs;

use super::log_files::{ERASED, is_same_file};

/// The most bytes of a log that one look reads.
const READ_MAX: u64 = 16 << 20;
/// How many bytes before the offset must be unchanged for the rest to count as appended.
const COMPARED: usize = 4096;
/// For how many looks after a restart or a fault the saved lines of rotated logs may include one that it has broken.
const UNSTEADY_LOOKS: u8 = 3;

/// What faults have done to a node's files so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Disruptions {
    power_losses: u64,
    /// Flipped bits and truncated bytes.
    damage: u64,
    /// Calls that the disk has refused.
    refusals: u64,
}

impl Disruptions {
    pub fn of(counters: &DiskCounters) -> Disruptions {
        Disruptions {
            power_losses: counters.power_losses,
            damage: counters.flipped_bits + counters.truncated_bytes,
            refusals: counters.io_errors + counters.no_space_errors + counters.read_only_errors,
        }
    }
}

/// One look at the logs of a node.
pub(super) struct Look<'a> {
    pub wanted: &'a dyn Fn(&str) -> bool,
    /// Whether the node's programs have run since the look before.
    pub has_stayed_up: bool,
    /// Is asked only if a log was rewritten, or lies on the disk.
    pub harms: &'a dyn Fn() -> Disruptions,
}

/// A whole line that a log has gained.
#[derive(Debug)]
pub(super) struct Line {
    /// Its log. Only the lines with the same value of this are known to be in order.
    pub file: String,
    pub text: String,
    /// Whether it can have any age, because a rotation has just moved it to this log.
    pub may_be_old: bool,
}

/// How far each log has been read, by the folder of its node.
#[derive(Debug, Default)]
pub(super) struct Tails(Mutex<BTreeMap<PathBuf, Logs>>);

#[derive(Debug, Default)]
struct Logs {
    tails: BTreeMap<PathBuf, Tail>,
    /// For the digest of each first line, the log that had it first. Another log that begins so is a rotated one.
    beginnings: BTreeMap<u64, String>,
    missed: Missed,
}

/// Finds the lines that came and went between two looks, among those that `log_files` has saved.
#[derive(Debug, Default)]
struct Missed {
    offsets: BTreeMap<PathBuf, u64>,
    /// The digests of the wanted lines that any look has met.
    met: BTreeSet<u64>,
    has_run: bool,
    /// Whether a look has met a log that ended within a line. Only a program that writes so leaves one at its death.
    has_pieces: bool,
    harms: Disruptions,
    unsteady_looks: u8,
}

impl Missed {
    fn new_lines(&mut self, saved: Vec<PathBuf>, look: &Look<'_>) -> io::Result<Vec<Line>> {
        let harms = if saved.is_empty() { self.harms } else { (look.harms)() };
        let may_be_cut = self.has_pieces && self.has_run && !look.has_stayed_up;
        let is_unsteady = std::mem::replace(&mut self.harms, harms) != harms || may_be_cut;
        self.unsteady_looks =
            if is_unsteady { UNSTEADY_LOOKS } else { self.unsteady_looks.saturating_sub(1) };
        self.has_run |= look.has_stayed_up;
        let mut lines = Vec::new();
        for path in saved {
            let name = path.file_name().unwrap_or_default().to_string_lossy().replace(ERASED, ".log");
            let (mut file, offset) = (File::open(&path)?, self.offsets.entry(path).or_default());
            let bytes = read_from(&mut file, *offset, READ_MAX)?;
            let is_whole = |line: &&[u8]| line.ends_with(b"\n") || line.len() as u64 == READ_MAX;
            for line in bytes.split_inclusive(|byte| *byte == b'\n').filter(is_whole) {
                *offset += line.len() as u64;
                let text = String::from_utf8_lossy(line).trim_end_matches(['\n', '\r']).to_owned();
                let is_new = !text.contains('\0') && (look.wanted)(&text) && self.met.insert(digest(&text));
                if is_new && self.unsteady_looks == 0 {
                    // Rotated files are saved in no particular order.
                    lines.push(Line {
                        file: format!("{name}, rotated line at {offset}"),
                        text,
                        may_be_old: true,
                    });
                }
            }
        }
        Ok(lines)
    }
}

#[derive(Debug, Default)]
struct Tail {
    /// The file of the latest look, whose last lines can still be read after a rotation.
    file: Option<File>,
    offset: u64,
    before_offset: Vec<u8>,
    /// The digests of the wanted lines with their offsets.
    seen: BTreeSet<u64>,
    /// The digests of the latest wanted lines alone, also of broken ones.
    met: Vec<u64>,
    /// The length that the file had when it was last found rewritten, and the node's harms until then.
    rewritten: u64,
    harms: Disruptions,
    cause: Cause,
    /// How often that has happened.
    version: u64,
    /// Whether bytes without a line break follow the offset, and whether the program that wrote them may have ended. The
    /// output of its next start then continues them.
    is_unfinished: bool,
    is_abandoned: bool,
    /// Whether it is a file on the node's disk, unlike the programs' output.
    is_on_disk: bool,
    /// The disk's refusals at the latest look.
    refusals: u64,
}

/// What may have rewritten a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Cause {
    #[default]
    Program,
    /// It brings back lines that were read before.
    PowerLoss,
    /// It leaves no line that can be trusted.
    Damage,
}

impl Tails {
    /// The wanted lines that the logs in a folder have gained.
    pub fn new_lines(&self, folder: &Path, look: &Look<'_>) -> io::Result<Vec<Line>> {
        let mut nodes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Logs { tails, beginnings, missed } = nodes.entry(folder.to_owned()).or_default();
        let mut lines = Vec::new();
        let (saved, live): (Vec<_>, Vec<_>) =
            logs(folder)?.into_iter().partition(|path| path.to_string_lossy().ends_with(ERASED));
        for (_, tail) in tails.iter_mut().filter(|(path, _)| !live.contains(path)) {
            tail.follow_absence(look);
        }
        for path in live {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let mut file = match File::open(&path) {
                Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                opened => opened?,
            };
            let is_on_disk = path.is_symlink();
            let tail = tails.entry(path).or_insert(Tail { is_on_disk, ..Tail::default() });
            let rest = tail.rest_of_former(&file, look)?;
            lines.extend(rest.into_iter().map(|text| Line { file: name.clone(), text, may_be_old: false }));
            let may_be_old = (tail.follow_rewriting(&mut file, look)? || tail.offset == 0)
                && first_line(&mut file)?
                    .is_some_and(|line| *beginnings.entry(line).or_insert(name.clone()) != name);
            for (text, is_back) in tail.read(&mut file, look)? {
                // A power loss can undo a rotation, and bring back a line that this had hidden from all looks.
                let file = if may_be_old || is_back {
                    format!("{name}, version {}", tail.version)
                } else {
                    name.clone()
                };
                lines.push(Line { file, text, may_be_old });
            }
            tail.file = is_on_disk.then_some(file);
            missed.has_pieces |= is_on_disk && tail.is_unfinished;
            missed.met.extend(tail.met.drain(..).filter(|_| is_on_disk));
        }
        lines.extend(missed.new_lines(saved, look)?);
        Ok(lines)
    }
}

fn read_from(file: &mut File, offset: u64, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    file.take(most).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn digest(of: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    hasher.finish()
}

/// The digest of a file's first line, or of the beginning of a long one.
fn first_line(file: &mut File) -> io::Result<Option<u64>> {
    let bytes = read_from(file, 0, COMPARED as u64)?;
    let line = bytes.split_inclusive(|byte| *byte == b'\n').next();
    Ok(line.filter(|line| line.ends_with(b"\n") || line.len() == COMPARED).map(digest))
}

impl Tail {
    /// The lines that the log gained before a running program replaced it with `file`.
    fn rest_of_former(&mut self, file: &File, look: &Look<'_>) -> io::Result<Vec<String>> {
        let former = self.file.take().filter(|former| look.has_stayed_up && !is_same_file(former, file));
        let Some(mut former) = former else { return Ok(Vec::new()) };
        if !self.is_continued_by(&mut former)? {
            return Ok(Vec::new());
        }
        Ok(self
            .read(&mut former, look)?
            .into_iter()
            .filter(|(_, is_back)| !is_back)
            .map(|(text, _)| text)
            .collect())
    }

    /// If a power loss has left no file, the next one has only new lines.
    fn follow_absence(&mut self, look: &Look<'_>) {
        let harms = (look.harms)();
        if self.harms.power_losses < harms.power_losses {
            let (seen, version) = (std::mem::take(&mut self.seen), self.version + 1);
            let (is_on_disk, refusals) = (self.is_on_disk, self.refusals);
            *self = Tail { seen, version, harms, is_on_disk, refusals, ..Tail::default() };
        }
    }

    fn is_continued_by(&self, file: &mut File) -> io::Result<bool> {
        let known = self.before_offset.len() as u64;
        Ok(read_from(file, self.offset - known, known)? == self.before_offset)
    }

    /// Finds the place again if the file does not continue what was read. Returns whether it had to.
    fn follow_rewriting(&mut self, file: &mut File, look: &Look<'_>) -> io::Result<bool> {
        let is_continued = self.is_continued_by(file)?;
        // An older file that a power loss has brought back may begin like the one that was read, and always does if that was empty.
        if is_continued && !(self.is_on_disk && self.harms.power_losses < (look.harms)().power_losses) {
            return Ok(false);
        }
        self.version += 1;
        let now = (look.harms)();
        let before = std::mem::replace(&mut self.harms, now);
        self.cause = match () {
            () if before.damage < now.damage => Cause::Damage,
            () if before.power_losses < now.power_losses => Cause::PowerLoss,
            () => Cause::Program,
        };
        self.rewritten = file.metadata()?.len();
        if is_continued {
            return Ok(true);
        }
        // A log that was trimmed from its front begins with the last lines that were read, perhaps within the first of them.
        let (bytes, old) = (read_from(file, 0, READ_MAX)?, &self.before_offset);
        let mut line_ends = (1..=bytes.len()).rev().filter(|end| bytes[end - 1] == b'\n');
        let has_several = |lines: &[u8]| lines[..lines.len() - 1].contains(&b'\n');
        let ends_old = |lines: &[u8]| {
            old.strip_suffix(lines).is_some_and(|rest| rest.ends_with(b"\n") || has_several(lines))
        };
        // A program that trims its log may also put a line above what it keeps.
        let common =
            |end: usize| bytes[..end].iter().rev().zip(old.iter().rev()).take_while(|(a, b)| a == b).count();
        let has_two_lines =
            |end: &usize| old[old.len() - common(*end)..].iter().filter(|byte| **byte == b'\n').count() > 2;
        let below_a_line = line_ends.clone().filter(has_two_lines).take_while(|_| look.has_stayed_up);
        let kept = line_ends.find(|end| bytes[..*end].ends_with(old) || ends_old(&bytes[..*end]));
        let kept = kept.or_else(|| below_a_line.max_by_key(|end| common(*end))).unwrap_or(0);
        self.before_offset = bytes[kept.saturating_sub(COMPARED)..kept].to_vec();
        self.offset = kept as u64;
        (self.is_unfinished, self.is_abandoned) = (false, false);
        Ok(true)
    }

    /// Whether the disk may have refused a piece of the log since the look before. The pieces around the gap then make a
    /// line that nobody wrote, anywhere among the new ones.
    fn may_lack_a_piece(&mut self, look: &Look<'_>) -> bool {
        if !self.is_on_disk {
            return false;
        }
        let now = (look.harms)().refusals;
        std::mem::replace(&mut self.refusals, now) < now
    }

    /// The new lines, each with whether a power loss may have brought it back.
    fn read(&mut self, file: &mut File, look: &Look<'_>) -> io::Result<Vec<(String, bool)>> {
        let bytes = read_from(file, self.offset, READ_MAX)?;
        let whole = bytes.iter().rposition(|byte| *byte == b'\n').map(|at| at + 1);
        let whole = whole.unwrap_or(if bytes.len() as u64 == READ_MAX { bytes.len() } else { 0 });
        self.is_abandoned |= self.is_unfinished && !look.has_stayed_up;
        self.is_unfinished = bytes[whole..].iter().any(|byte| *byte != 0);
        let has_gap = self.may_lack_a_piece(look);
        let mut lines = Vec::new();
        for line in bytes[..whole].split_inclusive(|byte| *byte == b'\n') {
            let (start, text) = (self.offset, String::from_utf8_lossy(line));
            self.offset += line.len() as u64;
            // A fault can cut a number short, and leave zeros or the next start's output behind it.
            let is_broken = std::mem::take(&mut self.is_abandoned)
                || has_gap
                || text.trim_start_matches('\0').contains('\0')
                || match self.cause {
                    Cause::Program => false,
                    Cause::PowerLoss => (start + 1..self.offset).contains(&self.rewritten),
                    Cause::Damage => start < self.rewritten,
                };
            let text = text.trim_start_matches('\0').trim_end_matches(['\n', '\r']);
            let is_wanted = (look.wanted)(text);
            self.met.extend(is_wanted.then(|| digest(text)));
            if is_wanted && !is_broken {
                let is_back = self.cause == Cause::PowerLoss && start < self.rewritten;
                if self.seen.insert(digest((start, text))) || !is_back {
                    lines.push((text.to_owned(), is_back));
                }
            }
        }
        self.is_abandoned |= self.is_unfinished && (has_gap || !look.has_stayed_up);
        self.before_offset.extend(&bytes[..whole]);
        self.before_offset.drain(..self.before_offset.len().saturating_sub(COMPARED));
        Ok(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes each content to one log, and compares what a look then gives. A step that begins with `!` follows a restart, and
    /// a line that is out of its log's order ends with `~`.
    fn assert_read(steps: &[(&str, [u64; 2], &str, &str)]) {
        let (dir, tails) = (tempfile::tempdir().unwrap(), Tails::default());
        for &(content, [power_losses, damage], expected, what) in steps {
            std::fs::write(dir.path().join("a.log"), content.trim_start_matches('!')).unwrap();
            let look = Look {
                wanted: &|line| line.starts_with("term"),
                has_stayed_up: !content.starts_with('!'),
                harms: &|| Disruptions { power_losses, damage, refusals: 0 },
            };
            let lines = tails.new_lines(dir.path(), &look).unwrap().into_iter();
            let lines: Vec<String> =
                lines.map(|it| it.text + if it.file == "a.log" { "" } else { "~" }).collect();
            assert_eq!(lines.join(","), expected, "{what}");
        }
    }

    #[test]
    fn lines_of_rotated_files_are_read_once() {
        let (dir, tails) = (tempfile::tempdir().unwrap(), Tails::default());
        let (own, saved) = (dir.path().join("own"), dir.path().join(format!("a{ERASED}")));
        std::os::unix::fs::symlink(&own, dir.path().join("a.log")).unwrap();
        let read = |has_stayed_up| {
            let look = Look {
                wanted: &|line| line.starts_with("term"),
                has_stayed_up,
                harms: &Disruptions::default,
            };
            let lines = tails.new_lines(dir.path(), &look).unwrap().into_iter();
            Vec::from_iter(lines.map(|it| it.text + if it.may_be_old { "~" } else { "" })).join(",")
        };
        std::fs::write(&own, "term 1\n").unwrap();
        assert_eq!(read(true), "term 1");
        std::fs::write(&own, "term 1\nterm 2\n").unwrap();
        std::fs::remove_file(&own).unwrap();
        std::fs::write(&own, "term 5\n").unwrap();
        std::fs::write(&saved, "term 1\nterm 2\nterm 3\nterm 4\0\n").unwrap();
        assert_eq!(read(true), "term 2,term 5,term 3~");
        std::fs::write(&saved, "term 1\nterm 2\nterm 3\nterm 4\0\nterm 6\n").unwrap();
        assert_eq!(read(false), "term 6~", "a restart cuts no line of a program that writes whole ones");
        std::fs::write(&own, "term 5\nterm 1").unwrap();
        std::fs::write(&saved, "term 1\nterm 2\nterm 3\nterm 4\0\nterm 6\nterm 1started\n").unwrap();
        assert_eq!([read(false), read(true)], ["", ""]);
    }

    #[test]
    fn a_line_of_one_node_does_not_hide_the_same_line_of_another() {
        let tails = Tails::default();
        for dir in &[(); 2].map(|()| tempfile::tempdir().unwrap()) {
            std::fs::write(dir.path().join(format!("a{ERASED}")), "leads term 1\n").unwrap();
            let look = Look { wanted: &|_| true, has_stayed_up: true, harms: &Disruptions::default };
            assert_eq!(tails.new_lines(dir.path(), &look).unwrap().len(), 1);
        }
    }

    #[test]
    fn a_file_that_comes_back_gives_no_later_lines_although_it_begins_alike() {
        let (dir, tails) = (tempfile::tempdir().unwrap(), Tails::default());
        std::os::unix::fs::symlink(dir.path().join("own"), dir.path().join("a.log")).unwrap();
        for (content, power_losses, new) in [
            ("term 1\nterm 2\n", 0, 2),
            ("", 0, 0),
            ("term 1\n", 1, 0),
            ("term 1\nterm 3\n", 1, 1),
            ("term 1\nterm 3\nterm 2\n", 2, 0),
            ("absent", 3, 0),
            ("term 1\n", 3, 1),
        ] {
            std::fs::write(dir.path().join("own"), content).unwrap();
            if content == "absent" {
                std::fs::remove_file(dir.path().join("own")).unwrap();
            }
            let harms = || Disruptions { power_losses, ..Disruptions::default() };
            let look = Look { wanted: &|_| true, has_stayed_up: power_losses == 0, harms: &harms };
            let lines = tails.new_lines(dir.path(), &look).unwrap();
            assert_eq!(lines.iter().filter(|it| it.file == "a.log").count(), new, "{content:?}");
        }
    }

    #[test]
    fn each_whole_line_is_read_once_whatever_becomes_of_its_file() {
        assert_read(&[
            ("term 1\nterm 1", [0, 0], "term 1", "an unfinished line waits"),
            ("term 1\nterm 12\nother\n", [0, 0], "term 12", "appended"),
            ("term 1\n", [0, 0], "term 1", "rewritten by a node that has forgotten its term"),
            ("term 13\nterm 14\nterm 15\n", [0, 0], "term 13,term 14,term 15", "rewritten, and longer"),
            ("term 13\nterm 1", [1, 0], "", "cut by a power loss"),
            ("term 13\nterm 1started\nterm 16\n", [1, 0], "term 16", "continued behind the cut"),
            ("term 1\nterm 12\nterm 1\0\0\n", [2, 0], "", "an older file is back"),
            ("term 9\n", [3, 0], "term 9~", "one that no look has seen is back"),
            ("", [4, 0], "", "emptied"),
            ("term 1\n", [4, 0], "term 1", "written again"),
        ]);
    }

    #[test]
    fn only_the_lines_that_a_rotation_has_moved_may_be_old() {
        let (dir, tails) = (tempfile::tempdir().unwrap(), Tails::default());
        let after = |logs: &[(&str, &str)]| {
            logs.iter().for_each(|(name, text)| std::fs::write(dir.path().join(name), text).unwrap());
            let look = Look { wanted: &|_| true, has_stayed_up: true, harms: &Disruptions::default };
            let lines = tails.new_lines(dir.path(), &look).unwrap().into_iter();
            lines.map(|it| it.text + if it.may_be_old { "?" } else { "" }).collect::<BTreeSet<_>>()
        };
        assert_eq!(after(&[("a.log", "19\n")]), ["19".to_owned()].into());
        assert_eq!(after(&[("a.log", "9\n")]), ["9".to_owned()].into());
        assert_eq!(
            after(&[("a.log", "11\n"), ("b.log", "9\n10\n")]),
            ["11", "9?", "10?"].map(String::from).into()
        );
    }

    #[test]
    fn a_log_that_is_trimmed_or_damaged_is_not_read_again() {
        assert_read(&[
            ("term 1\nterm 2\nterm 3\n", [0, 0], "term 1,term 2,term 3", "new"),
            ("term 2\nterm 3\nterm 4\n", [0, 0], "term 4", "trimmed from its front"),
            ("m 2\nterm 3\nterm 4\nterm 5\n", [0, 0], "term 5", "trimmed within a line"),
            ("[cut]\nterm 4\nterm 5\nterm 6\n", [0, 0], "term 6", "trimmed below a new line"),
            ("term 2\nterm 7\nterm", [0, 5], "", "damaged"),
            ("term 2\nterm 7\nterm 0 started\nterm 5\n", [0, 5], "term 5", "continued behind the damage"),
        ]);
    }

    #[test]
    fn pieces_around_a_refused_write_make_no_line() {
        let (logs, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (file, tails) = (disk.path().join("a"), Tails::default());
        std::os::unix::fs::symlink(&file, logs.path().join("a.log")).unwrap();
        for (content, refusals, expected) in [
            ("10\n", 1, ""),
            ("10\n11\n1", 1, "11"),
            ("10\n11\n12\n1", 1, "12"),
            ("10\n11\n12\n1", 2, ""),
            ("10\n11\n12\n1\n16\n", 2, "16"),
            ("10\n11\n12\n1\n16\n17\n1\n20\n", 3, ""),
        ] {
            std::fs::write(&file, content).unwrap();
            let harms = || Disruptions { refusals, ..Disruptions::default() };
            let look = Look { wanted: &|_| true, has_stayed_up: true, harms: &harms };
            let lines = tails.new_lines(logs.path(), &look).unwrap();
            assert_eq!(
                Vec::from_iter(lines.into_iter().map(|it| it.text)).join(","),
                expected,
                "{content:?}"
            );
        }
    }

    #[test]
    fn a_line_that_a_restart_has_cut_is_ignored() {
        assert_read(&[
            ("term 12\nterm 1", [0, 0], "term 12", "the rest is in a buffer"),
            ("!term 12\nterm 1", [0, 0], "", "killed"),
            ("term 12\nterm 1started\nterm 13\n", [0, 0], "term 13", "continued by the next start"),
            ("!term 12\nterm 1started\nterm 13\nterm 1", [0, 0], "", "cut and killed between two looks"),
            ("term 12\nterm 1started\nterm 13\nterm 1again\n", [0, 0], "", "continued"),
        ]);
    }
}
