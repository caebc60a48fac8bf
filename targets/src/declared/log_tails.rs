//! Reads each line of a node's logs once, although the node may rotate or rewrite them, and a power loss may take them back.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use squall_engine::inside::logs;

use super::log_files::ERASED;

/// The most bytes of a log that one look reads.
const READ_MAX: u64 = 16 << 20;
/// How many bytes before the offset must be unchanged for the rest to count as appended.
const COMPARED: usize = 4096;

/// How far each log has been read.
#[derive(Debug, Default)]
pub(super) struct Tails(Mutex<BTreeMap<PathBuf, Tail>>);

#[derive(Debug, Default)]
struct Tail {
    offset: u64,
    before_offset: Vec<u8>,
    /// The digests of the wanted lines with their offsets.
    seen: BTreeSet<u64>,
    /// The length that the file had when it was last found rewritten, and the node's power losses until then.
    rewritten: u64,
    power_losses: u64,
    /// Whether a power loss may have done that, which brings back lines that were read before.
    may_be_old: bool,
}

impl Tails {
    /// The `wanted` whole lines that the logs in a folder have gained, each with the name of its log. `power_losses` counts
    /// those of the node, and is asked only if a log was rewritten.
    pub fn new_lines(
        &self,
        folder: &Path,
        wanted: impl Fn(&str) -> bool,
        power_losses: impl Fn() -> u64,
    ) -> io::Result<Vec<(String, String)>> {
        let (mut tails, mut lines) = (self.0.lock().unwrap_or_else(PoisonError::into_inner), Vec::new());
        for path in logs(folder)? {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            // What squall has saved of a rotated log was read from that log.
            if name.ends_with(ERASED) {
                continue;
            }
            let mut file = match File::open(&path) {
                Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                opened => opened?,
            };
            let new = tails.entry(path).or_default().read(&mut file, &wanted, &power_losses)?;
            lines.extend(new.into_iter().map(|line| (name.clone(), line)));
        }
        Ok(lines)
    }
}

fn read_from(file: &mut File, offset: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    file.take(READ_MAX).read_to_end(&mut bytes)?;
    Ok(bytes)
}

impl Tail {
    fn read(
        &mut self,
        file: &mut File,
        wanted: &impl Fn(&str) -> bool,
        power_losses: &impl Fn() -> u64,
    ) -> io::Result<Vec<String>> {
        let mut bytes = read_from(file, self.offset - self.before_offset.len() as u64)?;
        if !bytes.starts_with(&self.before_offset) {
            (self.offset, self.before_offset, self.rewritten) = (0, Vec::new(), file.metadata()?.len());
            let losses = power_losses();
            self.may_be_old = std::mem::replace(&mut self.power_losses, losses) < losses;
            bytes = read_from(file, 0)?;
        }
        let known = self.before_offset.len();
        let whole = bytes[known..].iter().rposition(|byte| *byte == b'\n').map(|at| known + at + 1);
        bytes.truncate(whole.unwrap_or(if bytes.len() as u64 == READ_MAX { bytes.len() } else { known }));
        let mut lines = Vec::new();
        for line in bytes[known..].split_inclusive(|byte| *byte == b'\n') {
            let (start, text) = (self.offset, String::from_utf8_lossy(line));
            self.offset += line.len() as u64;
            // A power loss can cut a number short, and leave zeros or the next start's output behind it.
            let is_torn = self.may_be_old && (start + 1..self.offset).contains(&self.rewritten)
                || text.trim_start_matches('\0').contains('\0');
            let text = text.trim_start_matches('\0').trim_end_matches(['\n', '\r']);
            if !is_torn && wanted(text) {
                let mut hasher = DefaultHasher::new();
                (start, text).hash(&mut hasher);
                if self.seen.insert(hasher.finish()) || start >= self.rewritten || !self.may_be_old {
                    lines.push(text.to_owned());
                }
            }
        }
        self.before_offset = bytes.split_off(bytes.len().saturating_sub(COMPARED));
        Ok(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_whole_line_is_read_once_whatever_becomes_of_its_file() {
        let (dir, tails) = (tempfile::tempdir().unwrap(), Tails::default());
        std::fs::write(dir.path().join(format!("a{ERASED}")), "term 0\n").unwrap();
        for (content, losses, expected, what) in [
            ("term 1\nterm 1", 0, "term 1", "an unfinished line waits"),
            ("term 1\nterm 12\nother\n", 0, "term 12", "appended"),
            ("term 1\n", 0, "term 1", "rewritten by a node that has forgotten its term"),
            ("term 13\nterm 14\nterm 15\n", 0, "term 13,term 14,term 15", "rewritten, and longer"),
            ("term 13\nterm 1", 1, "", "cut by a power loss"),
            ("term 13\nterm 1started\nterm 16\n", 1, "term 16", "continued behind the cut"),
            ("term 1\nterm 12\nterm 1\0\0\n", 2, "", "an older file is back"),
            ("", 3, "", "emptied"),
            ("term 1\n", 3, "term 1", "written again"),
        ] {
            std::fs::write(dir.path().join("a.log"), content).unwrap();
            let lines = tails.new_lines(dir.path(), |line| line.starts_with("term"), || losses).unwrap();
            let lines: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
            assert_eq!(lines.join(","), expected, "{what}");
        }
    }
}
