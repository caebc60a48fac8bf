//! The nodes' log lines, each at the virtual time of its write, whatever its format and the node's clock say.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;
use squall_simulated::internal::Witnessed;

/// The number of bytes used from each log.
const BYTES_MAX: u64 = 8 << 20;
/// The number of words that make a line's template. Later ones are mostly values.
const TEMPLATE_WORDS: usize = 16;
/// The fields of a line in JSON that say nothing about what happened.
const ROUTINE: [&str; 9] = ["ts", "time", "timestamp", "t", "caller", "logger", "level", "msg", "message"];

/// A node's log.
pub(crate) struct Log {
    pub node: String,
    /// Its name in the node's folder.
    pub name: PathBuf,
    /// The file, which may be in the node's data folder.
    path: PathBuf,
}

impl Log {
    pub fn read(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        // An unreadable log has no lines.
        let _ = File::open(&self.path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut bytes));
        bytes
    }
}

pub(crate) fn entries(dir: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> =
        std::fs::read_dir(dir).into_iter().flatten().flatten().map(|e| e.path()).collect();
    paths.sort();
    paths
}

/// The logs in a node's folder.
pub(crate) fn logs(node: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(node).into_iter().filter(|path| path.extension().is_some_and(|name| name == "log"))
}

/// Continues an FNV-1a hash. Seeds and stored corpora rely on it, so it must not depend on the version of Rust.
pub(crate) fn mix(hash: u64, bytes: &[u8]) -> u64 {
    squall_hash::fnv(hash ^ squall_hash::FNV_START, bytes)
}

/// Hashes the first words of a line, except those with digits, which vary between runs.
pub(crate) fn template(line: &str) -> u64 {
    let words = line.as_bytes().split(|byte| !byte.is_ascii_alphanumeric());
    let fixed = words.filter(|word| word.len() > 1 && !word.iter().any(u8::is_ascii_digit));
    fixed.take(TEMPLATE_WORDS).fold(2, mix)
}

/// The logs of the run in `dir`. A link that leads out of its folder is not followed.
pub(crate) fn files(dir: &Path) -> Vec<Log> {
    let (mut all, dir) = (Vec::new(), dir.canonicalize().unwrap_or_default());
    for node in entries(&dir.join("nodes")) {
        for log in logs(&node) {
            let inside = log
                .read_link()
                .ok()
                .and_then(|to| Some(dir.join(to.strip_prefix(squall_simulated::FOLDER).ok()?)));
            let path = inside
                .as_ref()
                .unwrap_or(&log)
                .canonicalize()
                .ok()
                .filter(|path| path.starts_with(&dir) && path.is_file());
            let (node, name) = (
                node.file_name().unwrap_or_default().display().to_string(),
                log.file_name().unwrap_or_default().into(),
            );
            all.extend(path.map(|path| Log { node, name, path }));
        }
    }
    all
}

/// A line of a log.
pub(crate) struct Line {
    /// Nanoseconds since the start of the simulation.
    pub at: u64,
    pub node: String,
    pub text: String,
    pub template: u64,
}

/// The lines of the run in `dir` whose time is known, in order of time.
pub(crate) fn lines(dir: &Path, witnessed: &Witnessed) -> Vec<Line> {
    let (mut all, dir) = (Vec::new(), dir.canonicalize().unwrap_or_default());
    for log in files(&dir) {
        let name = log.path.strip_prefix(&dir).unwrap_or(&log.path).display().to_string();
        // Offsets say nothing about a log that has shrunk.
        let Some(writes) = witnessed.writes.get(&name).filter(|it| it.is_sorted_by_key(|(_, size)| *size))
        else {
            continue;
        };
        let mut offset = 0;
        for line in log.read().split(|byte| *byte == b'\n') {
            let write = writes.get(writes.partition_point(|(_, size)| *size <= offset));
            offset += line.len() as u64 + 1;
            let text = String::from_utf8_lossy(line).trim_end().to_owned();
            all.extend(write.map(|(at, _)| Line {
                at: *at,
                node: log.node.clone(),
                template: template(&text),
                text,
            }));
        }
    }
    all.sort_by_key(|line| line.at);
    all
}

/// A line without its time stamp. Of one in JSON, the message comes first.
pub(crate) fn readable(line: &str) -> String {
    if let Ok(Json::Object(fields)) = serde_json::from_str(line)
        && let Some(message) = fields.get("msg").or(fields.get("message")).and_then(Json::as_str)
    {
        let others = fields.iter().filter(|(key, _)| !ROUTINE.contains(&key.as_str()));
        let others = others.map(|(key, value)| {
            format!(" {key}={}", value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        });
        return message.to_owned() + &others.collect::<String>();
    }
    let is_stamp =
        |word: &&str| word.len() > 4 && word.chars().all(|c| c.is_ascii_digit() || "-:/.,TZ+[]".contains(c));
    line.split_whitespace().skip_while(is_stamp).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_the_time_of_the_write_that_began_it() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
        std::fs::write(dir.path().join("nodes/n1/db.log"), "one\ntwo\nthree\n").unwrap();
        let writes = [("nodes/n1/db.log".to_owned(), vec![(10, 6), (20, 8), (30, 14)])].into();
        let lines = lines(dir.path(), &Witnessed { writes, ..Witnessed::default() });
        assert_eq!(
            lines.iter().map(|it| (it.at, &*it.text)).collect::<Vec<_>>(),
            [(10, "one"), (10, "two"), (30, "three")]
        );
    }

    #[test]
    fn time_stamps_are_left_out() {
        assert_eq!(readable("2023-11-14 22:13:20.5 I | raft: 3 lost"), "I | raft: 3 lost");
        assert_eq!(readable(r#"{"ts":"x","msg":"slow","took":"2s","n":1}"#), "slow n=1 took=2s");
    }
}
