//! Finds the lines that a text under `trouble` was probably meant for, if it has matched none.

use std::path::{Path, PathBuf};

use squall_cluster::Node;
use squall_facts::notes::warning;
use squall_facts::{UNTESTED, first_words};
use squall_history::Note;

use super::logscan;
use super::text_lines::text_lines;
use crate::Deployment;
use crate::protocol::LogPattern;

/// How far below a data directory logs are looked for.
const FOLDERS_DEEP: usize = 3;

/// The files below `folder` whose names are those of logs.
fn likely_logs(folder: &Path, depth: usize, found: &mut Vec<PathBuf>) {
    let mut entries = Vec::from_iter(std::fs::read_dir(folder).into_iter().flatten().flatten());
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

/// Whether a line, given in lower case, has the text in any case. Capitals are chosen to match a level, and not the word in a sentence.
fn has_in_any_case(line: &str, text: &str, word: &str) -> bool {
    let is_level = || {
        let tight = line.replace([' ', '"'], "");
        let levels = ["level=", "level:", "severity=", "severity:", "lvl="].map(|key| format!("{key}{word}"));
        line.starts_with(&format!("{word}:"))
            || line.contains(&format!("[{word}]"))
            || levels.iter().any(|it| tight.contains(it))
    };
    line.contains(word) && (text.contains(char::is_lowercase) || is_level())
}

/// The logs of a node that its description does not list.
fn unlisted(node: &dyn Node) -> Vec<PathBuf> {
    let mut found = Vec::new();
    // Other providers have their data on another machine.
    if node.data_dir() == node.log_dir().join("data") {
        likely_logs(node.data_dir(), FOLDERS_DEEP, &mut found);
        let links = logscan::linked(node.log_dir());
        found.retain(|file| links.iter().all(|(_, path, _)| path != file));
    }
    found
}

/// A warning for each of the `unmatched` among `all` patterns that has nearly matched.
pub(super) fn warnings(deployment: &Deployment, all: &[LogPattern], unmatched: &[&LogPattern]) -> Vec<Note> {
    let mut open = Vec::from_iter(unmatched.iter().map(|it| (&it.text, it.text.to_lowercase())));
    let nodes = || deployment.nodes.iter().filter(|_| !unmatched.is_empty());
    let listed = nodes().flat_map(|node| {
        logscan::files(node.log_dir()).into_iter().flatten().map(move |log| (node, log, true))
    });
    let others = nodes().flat_map(|node| unlisted(&**node).into_iter().map(move |log| (node, log, false)));
    let mut notes = Vec::new();
    for (node, log, is_listed) in listed.chain(others) {
        let (name, mut lines) = (node.name(), text_lines(&log));
        while !open.is_empty()
            && let Some(line) = lines.next()
        {
            let lower = line.to_lowercase();
            let is_missed = |(text, word): &mut (&String, String)| match is_listed {
                true => has_in_any_case(&lower, text, word) && !all.iter().any(|it| it.is_in(&line)),
                false => line.contains(*text) || has_in_any_case(&lower, text, word),
            };
            for (text, _) in open.extract_if(.., is_missed) {
                let line = first_words(&Vec::from_iter(line.split_whitespace()).join(" "));
                let file = log.strip_prefix(node.data_dir()).unwrap_or(&log).display();
                let advice = match is_listed {
                    true => format!("another case; if that is trouble too, list it as {name} logs it"),
                    false => format!("the file `{file}`; add that to `logs`, because on {name} it has"),
                };
                notes.push(warning(None, format!("{UNTESTED}`{text}` under `trouble` in {advice}: {line}")));
            }
        }
    }
    notes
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
            let found = has_in_any_case(&line.to_lowercase(), text, &text.to_lowercase());
            assert_eq!(found, expected, "{text} in {line}");
        }
    }
}
