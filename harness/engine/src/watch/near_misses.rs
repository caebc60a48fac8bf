//! Finds the lines that a text under `trouble` was probably meant for, if it has matched none.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

use squall_facts::notes::warning;
use squall_facts::{UNTESTED, without_colours};
use squall_history::Note;

use super::logscan;
use crate::Deployment;
use crate::protocol::LogPattern;

/// How far below a data directory logs are looked for, how many entries of a folder are, and how much of a file is read.
const FOLDERS_DEEP: usize = 3;
const ENTRIES_MAX: usize = 1000;
const BYTES_MAX: u64 = 8 << 20;
const QUOTED_CHARS: usize = 200;

/// The files below `folder` whose names are those of logs.
fn likely_logs(folder: &Path, depth: usize, found: &mut Vec<PathBuf>) {
    let mut entries =
        Vec::from_iter(std::fs::read_dir(folder).into_iter().flatten().flatten().take(ENTRIES_MAX));
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let (Ok(kind), name) = (entry.file_type(), entry.file_name().to_string_lossy().into_owned()) else {
            continue;
        };
        // The segments of a write-ahead log have numbers.
        let has_ending = [".log", ".out", ".err", "_log", "logfile"].iter().any(|it| name.ends_with(it));
        let is_log = !name.starts_with('0')
            && (has_ending
                || name.contains(".log.")
                || name.eq_ignore_ascii_case("log")
                || name.ends_with(".txt") && name.contains("log")
                || folder.ends_with("log")
                || folder.ends_with("logs"));
        if kind.is_dir() && depth > 0 {
            likely_logs(&entry.path(), depth - 1, found);
        } else if kind.is_file() && is_log {
            found.push(entry.path());
        }
    }
}

/// Whether a line has the text in another case. Capitals are chosen to match a level, and not the word in a sentence.
fn has_in_other_case(line: &str, text: &str) -> bool {
    let (line, word) = (line.to_lowercase(), text.to_lowercase());
    match text.contains(char::is_lowercase) {
        true => line.contains(&word),
        false => {
            let tight = line.replace([' ', '"'], "");
            let levels =
                ["level=", "level:", "severity=", "severity:", "lvl="].map(|key| format!("{key}{word}"));
            line.starts_with(&format!("{word}:"))
                || line.contains(&format!("[{word}]"))
                || levels.iter().any(|it| tight.contains(it))
        }
    }
}

/// The first line of a text file that `fits`. A file that cannot be read has none, because no verdict depends on this.
fn first_line(path: &Path, fits: impl Fn(&str) -> bool) -> Option<String> {
    let lines = BufReader::new(File::open(path).ok()?.take(BYTES_MAX)).split(b'\n').map_while(Result::ok);
    let texts = lines.filter_map(|it| String::from_utf8(it).ok()).filter(|it| !it.contains('\0'));
    let line = texts.map(|it| without_colours(&it)).find(|it| fits(it))?;
    // A word that was cut may be a part of a secret.
    let mut length = 0;
    let words = line.split_whitespace().take_while(|word| {
        length += word.len() + 1;
        length <= QUOTED_CHARS
    });
    Some(Vec::from_iter(words).join(" "))
}

/// A warning for each of the `unmatched` among `all` patterns that has nearly matched.
pub(super) fn warnings(deployment: &Deployment, all: &[LogPattern], unmatched: &[&LogPattern]) -> Vec<Note> {
    let is_unseen = |line: &str| !all.iter().any(|it| it.is_in(line));
    let (mut listed, mut unlisted) = (Vec::new(), Vec::new());
    for node in deployment.nodes.iter().filter(|_| !unmatched.is_empty()) {
        listed.extend(logscan::files(node.log_dir()).into_iter().flatten().map(|it| (node, it)));
        // Other providers have their data on another machine.
        if node.data_dir() == node.log_dir().join("data") {
            let mut found = Vec::new();
            likely_logs(node.data_dir(), FOLDERS_DEEP, &mut found);
            let links = logscan::linked(node.log_dir());
            found.retain(|file| links.iter().all(|(_, path, _)| path != file));
            unlisted.extend(found.into_iter().map(|it| (node, it)));
        }
    }
    let miss = |pattern: &&LogPattern| {
        let text = &pattern.text;
        let in_other_case = listed.iter().find_map(|(node, log)| {
            let (line, name) = (first_line(log, |it| is_unseen(it) && has_in_other_case(it, text))?, node.name());
            Some(format!("{UNTESTED}`{text}` under `trouble` in another case; if that is trouble too, list it as {name} logs it: {line}"))
        });
        in_other_case.or_else(|| {
            unlisted.iter().find_map(|(node, log)| {
                let line = first_line(log, |it| it.contains(text) || has_in_other_case(it, text))?;
                let (file, name) = (log.strip_prefix(node.data_dir()).ok()?.display(), node.name());
                Some(format!("{UNTESTED}`{text}` under `trouble` in the file `{file}`; add that to `logs`, because on {name} it has: {line}"))
            })
        })
    };
    unmatched.iter().filter_map(miss).map(|text| warning(None, text)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capitals_are_missed_only_in_a_level() {
        for (line, text, expected) in [
            ("FATAL index is corrupt", "fatal", true),
            ("fatal: no index", "Fatal", true),
            ("[error] no index", "ERROR", true),
            ("{\"level\": \"fatal\"}", "FATAL", true),
            ("Fatal: no index", "FATAL", true),
            ("done, error=nil", "ERROR", false),
        ] {
            assert_eq!(has_in_other_case(line, text), expected, "{text} in {line}");
        }
    }
}
