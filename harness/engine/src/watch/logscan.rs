//! Looks in nodes' logs for texts that mean trouble.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;
use squall_facts::first_chars;
use squall_facts::notes::{LogLine, Panic};
use squall_history::Note;

use crate::protocol::LogPattern;

/// The most lines of one log that become notes.
const FINDINGS_MAX: usize = 300;
/// Stands for the further ones, which no known finding may cover by accident.
const OVERFLOW: &str =
    "more different lines show trouble than squall tells apart; narrow the patterns of `trouble`";
/// Replaces `.log` in the name of the file that keeps what a node has erased from a log.
pub const ERASED: &str = ".erased.log";
/// Longer lines are looked at in pieces.
const LINE_BYTES_MAX: u64 = 64 << 10;
const TEXT_CHARS_MAX: usize = 300;
const TRACEBACK: &str = "Traceback (most recent call last):";
const TAIL_BYTES: u64 = 16 << 10;

/// Findings in all `*.log` files of a node's log folder, as notes of kind `panic`. `written` says by when a file had a
/// length.
pub fn scan(
    node: &str,
    dir: &Path,
    patterns: &[LogPattern],
    written: impl Fn(&Path, u64) -> Option<u64>,
) -> std::io::Result<Vec<Note>> {
    let mut notes = Vec::new();
    for file in files(dir)? {
        scan_file(node, &file, patterns, |length| written(&file, length), &mut notes)?;
    }
    Ok(notes)
}

/// The logs in a node's log folder, by name.
pub fn files(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files =
        std::fs::read_dir(dir)?.map(|entry| entry.map(|e| e.path())).collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.extension().is_some_and(|e| e == "log") && file.is_file());
    files.sort();
    Ok(files)
}

/// The names of the links in a node's log folder, each with its file and whether that has ever existed.
pub fn linked(dir: &Path) -> Vec<(String, PathBuf, bool)> {
    let link = |entry: std::fs::DirEntry| {
        let name = entry.file_name().to_str()?.strip_suffix(".log")?.to_owned();
        let existed = entry.path().is_file() || dir.join(format!("{name}{ERASED}")).exists();
        Some((name, std::fs::read_link(entry.path()).ok()?, existed))
    };
    std::fs::read_dir(dir).into_iter().flatten().flatten().filter_map(link).collect()
}

fn scan_file(
    node: &str,
    path: &Path,
    patterns: &[LogPattern],
    written: impl Fn(u64) -> Option<u64>,
    notes: &mut Vec<Note>,
) -> std::io::Result<()> {
    let name = path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    // The limit is for each log, so that the excused lines of one cannot hide those of another.
    let (mut quota, file) = (Quota::default(), File::open(path)?);
    let found = |Place { number, end, pattern }: Place, text: &str| {
        let (exception, function) = within(text)
            .map(|it| (it, None))
            .or_else(|| sequel(text, path, end))
            .or_else(|| attached(&file, path, end))
            .unzip();
        let panic = Panic {
            file: &name,
            line: Some(LogLine::Number(number)),
            written_nanos: None,
            exception: exception.as_deref(),
            function: function.as_ref().and_then(Option::as_deref),
            pattern: Some(pattern),
        };
        if let Some(text) = quota.admit(&panic, text) {
            notes.push(trouble(
                node,
                text,
                0,
                Panic { written_nanos: written(end), ..panic }.fields().collect(),
            ));
        }
    };
    look_through(&mut BufReader::new(File::open(path)?), patterns, u64::MAX, found).map(drop)
}

/// Limits the notes of one log, so that a line that it repeats neither fills the report nor hides another.
#[derive(Clone, Debug, Default)]
pub struct Quota {
    lines: usize,
    messages: BTreeSet<String>,
}

impl Quota {
    /// The text of this line's note, if it gets one.
    pub fn admit<'a>(&mut self, panic: &Panic<'_>, line: &'a str) -> Option<&'a str> {
        let is_admitted = self.lines <= FINDINGS_MAX
            && (self.messages.insert(panic.message(line)) || self.lines < Panic::REPEATS_MAX);
        self.lines += usize::from(is_admitted);
        is_admitted.then_some(if self.lines > FINDINGS_MAX { OVERFLOW } else { line })
    }
}

/// What a line says in places that its note or signature would lose: the fields of a JSON logger, or the end of a long line.
fn within(line: &str) -> Option<String> {
    const LAST_WORDS: usize = 12;
    let said = match serde_json::from_str::<Json>(line.find("{\"").map_or(line, |start| &line[start..])) {
        Ok(json) => {
            let mut all = Vec::new();
            messages(&json, usize::MAX, &mut all);
            all.sort_by_key(|(rank, _)| *rank);
            Vec::from_iter(all.into_iter().map(|(_, text)| text)).join(": ")
        }
        Err(_) if line.chars().count() > TEXT_CHARS_MAX => {
            format!("… {}", Vec::from_iter(line.split_whitespace()).rchunks(LAST_WORDS).next()?.join(" "))
        }
        Err(_) => return None,
    };
    (!said.is_empty()).then(|| first_chars(&said, TEXT_CHARS_MAX))
}

/// Collects the first lines of the errors and sentences in a JSON log line, at any depth, each with its rank. Other texts are values.
fn messages<'a>(json: &'a Json, rank: usize, all: &mut Vec<(usize, &'a str)>) {
    const FIELDS: [&str; 13] = [
        "exc_info",
        "exception",
        "stack_trace",
        "stack",
        "error",
        "err",
        "errmsg",
        "reason",
        "cause",
        "event",
        "msg",
        "message",
        "@message",
    ];
    match json {
        Json::String(text) if rank < FIELDS.len() || text.split_whitespace().count() > 2 => {
            // A traceback of Python ends with its exception, and those of other languages begin with it.
            let gist = if text.contains(TRACEBACK) { text.lines().next_back() } else { text.lines().next() };
            all.extend(gist.map(|it| (rank, it)));
        }
        Json::Array(items) => items.iter().take(1).for_each(|item| messages(item, rank, all)),
        Json::Object(fields) => {
            for (name, field) in fields {
                let own = FIELDS.iter().position(|it| name.rsplit('.').next() == Some(it));
                // The class of an error is one word.
                let inherited = if ["type", "code", "name"].contains(&&**name) { rank } else { usize::MAX };
                messages(field, own.map_or(inherited, |own| own.min(rank)), all);
            }
        }
        _ => {}
    }
}

/// What follows at `offset` if a `line` only announces its message: that of a Rust panic, or the exception of a Python traceback
/// with its innermost function.
fn sequel(line: &str, path: &Path, offset: u64) -> Option<(String, Option<String>)> {
    let is_rust = line.contains("panicked at ") && line.trim_end().ends_with(':');
    // The exceptions of a group follow as tracebacks of their own, behind a margin.
    let lead = line.split_once(TRACEBACK).map(|(lead, _)| lead).filter(|lead| !lead.ends_with("Group "));
    let margin = lead.filter(|lead| lead.trim() == "|").unwrap_or_default();
    let mut file = (is_rust || lead.is_some()).then(|| File::open(path).ok())??;
    file.seek(SeekFrom::Start(offset)).ok()?;
    let mut lines = BufReader::new(file.take(LINE_BYTES_MAX))
        .lines()
        .map_while(Result::ok)
        .map(|line| line.strip_prefix(margin).unwrap_or(&line).to_owned())
        .peekable();
    let frames =
        Vec::from_iter(std::iter::from_fn(|| lines.next_if(|line| !is_rust && line.starts_with(' '))));
    // A logger that prefixes each line hides where the frames end.
    let message = lines.next().filter(|_| is_rust || !frames.is_empty())?;
    let function = frames.iter().rev().find_map(|frame| frame.strip_prefix("  File ")?.rsplit_once(", in "));
    Some((first_chars(&message, TEXT_CHARS_MAX), function.map(|(_, name)| name.to_owned())))
}

/// The exception or the message that a logger has written at `offset`, below the line of its record.
fn attached(file: &File, path: &Path, offset: u64) -> Option<(String, Option<String>)> {
    let mut bytes = [0; TEXT_CHARS_MAX];
    let length = file.read_at(&mut bytes, offset).ok()?;
    let next = bytes[..length].split(|byte| *byte == b'\n').next()?;
    let text = String::from_utf8_lossy(next) + if next.len() == TEXT_CHARS_MAX { "…" } else { "" };
    let class = text.split([':', ' ']).next()?.trim_end();
    let is_exception =
        ["Exception", "Error"].iter().any(|end| class.len() > end.len() && class.ends_with(end));
    let is_indented = text.starts_with("  ") && !text.trim_start().starts_with("at ");
    match text.starts_with(TRACEBACK) {
        true => sequel(&text, path, offset + next.len() as u64 + 1),
        false => (is_exception || is_indented).then(|| (text.trim().to_owned(), None)),
    }
}

/// Where a line is in its log.
#[derive(Clone, Copy, Debug)]
pub struct Place {
    pub number: u64,
    /// The offset of the next line.
    pub end: u64,
    /// The place of the first pattern that it matches.
    pub pattern: u64,
}

/// What a line with trouble becomes.
pub fn trouble(node: &str, text: &str, time: u64, data: BTreeMap<String, Json>) -> Note {
    let text = first_chars(text.trim_end(), TEXT_CHARS_MAX);
    Note { time, kind: Panic::KIND.into(), node: Some(node.to_owned()), text, data }
}

/// Reads whole lines until there were so many bytes or no more come, and tells of each with trouble.
/// Gives how many bytes were read.
pub fn look_through(
    reader: &mut impl BufRead,
    patterns: &[LogPattern],
    bytes: u64,
    mut found: impl FnMut(Place, &str),
) -> std::io::Result<u64> {
    let (mut line, mut read) = (Vec::new(), 0);
    for number in 1u64.. {
        line.clear();
        let length = reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        read += length as u64;
        let text = String::from_utf8_lossy(&line);
        if let Some(pattern) = patterns.iter().position(|p| p.is_in(&text)) {
            found(Place { number, end: read, pattern: pattern as u64 }, &text);
        }
        if length == 0 || read >= bytes {
            break;
        }
    }
    Ok(read)
}

/// The end of a log, which may be long.
pub fn tail(path: &Path) -> std::io::Result<String> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_is_found_with_its_place() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("server.log"), "fine\nthread 'main' panicked at x\nfine\n").unwrap();
        std::fs::write(dir.path().join("data.bin"), "panicked at").unwrap();
        let notes = scan("n1", dir.path(), &[LogPattern::new("panicked at")], |_, end| Some(end)).unwrap();
        assert_eq!(notes[0].data["written_nanos"], 33);
        assert_eq!(notes.len(), 1);
        assert_eq!(notes[0].data["line"], 2);
        assert_eq!(notes[0].node.as_deref(), Some("n1"));
    }

    #[test]
    fn colours_hide_no_trouble() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.log"), "\x1b[1;35mKeyError\x1b[0m: \x1b[35m1\x1b[0m\n").unwrap();
        for (pattern, count) in [("KeyError: 1", 1), ("\x1b[1;35m", 1), ("KeyError: 2", 0)] {
            assert_eq!(
                scan("n1", dir.path(), &[LogPattern::new(pattern)], |_, _| None).unwrap().len(),
                count
            );
        }
    }

    #[test]
    fn a_log_that_repeats_itself_hides_no_other() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.log"), "ERROR again\n".repeat(50)).unwrap();
        std::fs::create_dir(dir.path().join("b.log")).unwrap();
        std::fs::write(dir.path().join("c.log"), "ERROR once\n").unwrap();
        let notes = scan("n1", dir.path(), &[LogPattern::new("ERROR")], |_, _| None).unwrap();
        assert_eq!((notes.len(), &*notes[notes.len() - 1].text), (Panic::REPEATS_MAX + 1, "ERROR once"));
    }

    #[test]
    fn a_traceback_has_its_exception() {
        let dir = tempfile::tempdir().unwrap();
        let log = format!(
            "{TRACEBACK}\n  File \"a.py\"\n    1 / 0\nZeroDivisionError: no\nE {TRACEBACK}\nE   File\n"
        );
        std::fs::write(dir.path().join("app.log"), log).unwrap();
        let notes = scan("n1", dir.path(), &[LogPattern::new("Traceback")], |_, _| None).unwrap();
        let exceptions: Vec<_> = notes.iter().map(|note| note.data.get("exception")).collect();
        assert_eq!(exceptions, [Some(&"ZeroDivisionError: no".into()), None]);
    }
}
