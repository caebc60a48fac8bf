//! Caps the size of node logs, so that a verbose target cannot fill the disk. A log keeps its head and tail; the
//! middle is scanned for errors and discarded.
//!
//! While the program is still appending, the middle is freed by punching a hole, which preserves offsets.
//! After the programs exit, the tail is moved up to close the gap.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use nix::fcntl::{FallocateFlags, OFlag, fallocate};
use squall_cluster::Node;
use squall_facts::notes::Panic;
use squall_history::Note;

use crate::protocol::LogPattern;
use crate::watch::logscan::{Quota, look_through, trouble};

/// A longer log loses its middle.
const LOG_BYTES_MAX: u64 = 256 << 20;
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(500);
const PIECE: usize = 1 << 20;

/// Limits the size of a run's node logs. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct LongLogs(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    /// Names of nodes, and where their logs are.
    nodes: Vec<(String, PathBuf)>,
    patterns: Vec<LogPattern>,
    limit: u64,
    middles: Mutex<BTreeMap<PathBuf, Middle>>,
    /// Each length that a log was seen to have, and when first.
    growth: Mutex<BTreeMap<PathBuf, Vec<(u64, Instant)>>>,
}

/// The discarded range of a log, in whole lines.
#[derive(Debug)]
struct Middle {
    node: String,
    from: u64,
    to: u64,
    /// Pattern matches in the discarded range.
    found: Vec<Note>,
    quota: Quota,
}

impl LongLogs {
    pub fn of(nodes: &[Arc<dyn Node>], patterns: Vec<LogPattern>) -> Self {
        let places = nodes.iter().map(|node| (node.name().to_owned(), node.log_dir().to_owned()));
        LongLogs::with_limit(places.collect(), patterns, LOG_BYTES_MAX)
    }

    /// The patterns that indicate an error in a log.
    pub fn patterns(&self) -> &[LogPattern] {
        &self.0.patterns
    }

    fn with_limit(nodes: Vec<(String, PathBuf)>, patterns: Vec<LogPattern>, limit: u64) -> Self {
        LongLogs(Arc::new(Inner {
            nodes,
            patterns,
            limit,
            middles: Mutex::default(),
            growth: Mutex::default(),
        }))
    }

    /// Checks the size of all logs periodically; never returns.
    pub async fn watch(self) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let logs = self.clone();
            // If the task fails, the next round catches up.
            let _ = tokio::task::spawn_blocking(move || logs.0.look()).await;
        }
    }

    /// The first look at which a log had this length, which is at most [`LOOK_EVERY`] after it was written.
    pub fn written(&self, log: &Path, length: u64) -> Option<Instant> {
        self.0.growth().get(log)?.iter().find(|(seen, _)| *seen >= length).map(|(_, at)| *at)
    }

    /// Joins the head and tail of each shortened log once its writers have exited. Returns notes for the run log.
    pub fn close(&self) -> Vec<Note> {
        self.0.look();
        let middles = std::mem::take(&mut *self.0.middles());
        let mut notes = Vec::new();
        for (path, middle) in middles {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let Middle { node, from, to, found, .. } = middle;
            let text = format!(
                "the log {name} of {node} was longer than {} MiB: {} MiB from the middle were scanned for \
                 errors and discarded",
                self.0.limit >> 20,
                (to - from) >> 20
            );
            // The lines of the tail get other offsets.
            self.0.growth().remove(&path);
            // If the move fails, the tail stays in place after the hole.
            close_up(&path, from, to).ok();
            let kind = "warning".to_owned();
            notes.push(Note { time: 0, kind, node: Some(node), text, data: BTreeMap::new() });
            notes.extend(found);
        }
        notes
    }
}

impl Inner {
    fn middles(&self) -> MutexGuard<'_, BTreeMap<PathBuf, Middle>> {
        self.middles.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn growth(&self) -> MutexGuard<'_, BTreeMap<PathBuf, Vec<(u64, Instant)>>> {
        self.growth.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note_length(&self, log: &Path, length: u64) {
        let mut growth = self.growth();
        let lengths = growth.entry(log.to_owned()).or_default();
        if lengths.last().is_none_or(|(last, _)| *last < length) {
            lengths.push((length, Instant::now()));
        }
    }

    fn look(&self) {
        let mut middles = self.middles();
        for (node, folder) in &self.nodes {
            for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
                let path = entry.path();
                // Skip symlinks, which point to the target's own files.
                let log = path.extension().is_some_and(|e| e == "log");
                if let Ok(meta) = entry.metadata()
                    && log
                    && meta.is_file()
                {
                    self.note_length(&path, meta.len());
                    // Ignore errors: the free-space monitor stops the run before the disk fills up.
                    self.shorten(node, path, meta.len(), &mut middles).ok();
                }
            }
        }
    }

    /// If a log exceeds the limit, keeps a head of a quarter and a tail of half the limit, and discards the rest.
    fn shorten(
        &self,
        node: &str,
        path: PathBuf,
        length: u64,
        middles: &mut BTreeMap<PathBuf, Middle>,
    ) -> io::Result<()> {
        let head = self.limit / 4;
        let lost = middles.get(&path).map_or(0, |middle| middle.to - middle.from);
        if length - lost <= self.limit {
            return Ok(());
        }
        let file =
            OpenOptions::new().read(true).write(true).custom_flags(OFlag::O_NOFOLLOW.bits()).open(&path)?;
        let mut reader = BufReader::new(&file);
        let (from, mut to) = match middles.get(&path) {
            Some(middle) => (middle.from, middle.to),
            None => {
                reader.seek(SeekFrom::Start(head))?;
                // Extend the head to the end of the current line.
                let at = head + look_through(&mut reader, &[], 1, |_, _| {})?;
                (at, at)
            }
        };
        let (mut found, mut quota) =
            (Vec::new(), middles.get(&path).map(|middle| middle.quota.clone()).unwrap_or_default());
        reader.seek(SeekFrom::Start(to))?;
        let wanted = (length - self.limit / 2).saturating_sub(to);
        to += look_through(&mut reader, &self.patterns, wanted, |place, text| {
            let panic = Panic { pattern: Some(place.pattern), ..Panic::default() };
            if let Some(text) = quota.admit(&panic, text) {
                found.push(trouble(node, text, 0, panic.fields().collect()));
            }
        })?;
        let hole = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
        // If the file system cannot punch holes, the space is freed only after the programs exit.
        fallocate(&file, hole, from as i64, (to - from) as i64).ok();
        let middle = middles.entry(path).or_insert(Middle {
            node: node.to_owned(),
            from,
            to,
            found: Vec::new(),
            quota: Quota::default(),
        });
        middle.to = to;
        middle.found.extend(found);
        middle.quota = quota;
        Ok(())
    }
}

/// Moves what begins at `to` up to `from`, behind a line that says what is missing.
fn close_up(path: &Path, from: u64, to: u64) -> io::Result<()> {
    let file = OpenOptions::new().read(true).write(true).custom_flags(OFlag::O_NOFOLLOW.bits()).open(path)?;
    let line = format!("[squall left out {} bytes here]\n", to - from);
    file.write_all_at(line.as_bytes(), from)?;
    let (mut at, mut next) = (from + line.len() as u64, to);
    let mut piece = vec![0; PIECE];
    loop {
        let read = read_at(&file, &mut piece, next)?;
        if read == 0 {
            return file.set_len(at);
        }
        file.write_all_at(&piece[..read], at)?;
        at += read as u64;
        next += read as u64;
    }
}

fn read_at(file: &File, piece: &mut [u8], at: u64) -> io::Result<usize> {
    loop {
        match file.read_at(piece, at) {
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            read => return read,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn a_log_without_end_keeps_its_beginning_its_end_and_its_trouble() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("server.log");
        let mut log = OpenOptions::new().create(true).append(true).open(&path).unwrap();
        let patterns = vec![LogPattern::new("panicked")];
        let limit = 1 << 20;
        let logs = LongLogs::with_limit(vec![("n1".into(), dir.path().to_owned())], patterns.clone(), limit);
        let mut count = 0;
        for part in 0..4 {
            for _ in 0..40_000 {
                count += 1;
                writeln!(log, "{count}{}", if count == 70_000 { " panicked" } else { " fine, thank you" })
                    .unwrap();
            }
            logs.0.look();
            let blocks = std::os::unix::fs::MetadataExt::blocks(&std::fs::metadata(&path).unwrap()) * 512;
            assert!(blocks <= limit + (64 << 10), "part {part}: {blocks} bytes");
        }
        let notes = logs.close();
        let said: Vec<(&str, &str)> = notes.iter().map(|n| (n.kind.as_str(), n.text.as_str())).collect();
        assert!(matches!(said[..], [("warning", _), ("panic", "70000 panicked")]), "{said:?}");
        assert!(said[0].1.contains("the log server.log of n1 was longer than 1 MiB"), "{said:?}");
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.len() as u64 <= limit && text.len() as u64 > limit / 2, "{}", text.len());
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!((lines[0], *lines.last().unwrap()), ("1 fine, thank you", "160000 fine, thank you"));
        let gaps: Vec<&str> =
            lines.iter().copied().filter(|line| !line.ends_with("fine, thank you")).collect();
        assert!(matches!(gaps[..], [gap] if gap.starts_with("[squall left out ")), "{gaps:?}");
        assert!(logs.close().is_empty(), "it is short now");
    }
}
