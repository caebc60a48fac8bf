//! The file of known findings: one signature a line, in which `*` matches anything and `#` begins a comment.
//! A backslash before one of [`ESCAPED`] makes it an ordinary character.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use squall_campaign::Refused;
use squall_engine::Error;
use squall_reports::hunt::{Finding, HuntReport};
use squall_reports::text::{inert, shorten};

use super::causes::{Causes, suffix, symptom_of, without_case};
use crate::run::signature::CASE;

/// The terminal shows `[` with a backslash after `##`, and people copy signatures from there.
const ESCAPED: [char; 4] = ['\\', '*', '#', '['];

/// Patterns of signatures that do not fail a hunt.
#[derive(Clone, Debug, Default)]
pub(super) struct Known(Vec<String>);

impl Known {
    /// Reads the file. A missing file is empty if the hunt is going to write it.
    pub fn read(path: Option<&Path>, will_write: bool) -> Result<Known, Refused> {
        let Some(path) = path else { return Ok(Known::default()) };
        let name = path.display();
        let has_folder = path.parent().is_some_and(|folder| Path::new(".").join(folder).is_dir());
        match std::fs::read_to_string(path) {
            Ok(text) => Known::parse(&text).map_err(|why| Refused(format!("{name}:{why}"))),
            Err(e) if e.kind() == ErrorKind::NotFound && has_folder => match will_write {
                true => Ok(Known::default()),
                false => {
                    Err(Refused(format!("--known: {name} does not exist; add --update-known to create it")))
                }
            },
            Err(e) => Err(Refused(format!("--known: {name} cannot be read: {e}"))),
        }
    }

    pub fn parse(text: &str) -> Result<Known, String> {
        let mut patterns = Vec::new();
        for (line, number) in text.trim_start_matches('\u{feff}').lines().zip(1..) {
            let comment = characters(line).find(|&(_, c, is_escaped)| c == '#' && !is_escaped);
            let pattern = line[..comment.map_or(line.len(), |(at, ..)| at)].trim();
            if pattern.is_empty() {
                continue;
            }
            if pattern.contains(char::is_whitespace) || !pattern.contains('/') {
                return Err(format!(
                    "{number}: `{}` is not a signature; write one such as `etcd/watch/missed`, and comments after `#`",
                    shorten(pattern, 80)
                ));
            }
            patterns.push(pattern.to_owned());
            // A `#` within a word may also belong to a signature that was written without escapes.
            patterns
                .extend(line.split_whitespace().next().filter(|word| *word != pattern).map(str::to_owned));
        }
        Ok(Known(patterns))
    }

    /// Whether a pattern matches. One that names no faults matches a symptom with every cause, and with every case unless
    /// others name some of its cases.
    pub fn has(&self, signature: &str) -> bool {
        let covers_cases = |whole: String| {
            let mut listed = self.0.iter().filter_map(|pattern| pattern.split_once(CASE));
            self.lists(&whole) && !listed.any(|(pattern, _)| matches(pattern, symptom_of(&whole)))
        };
        self.lists(signature) || without_case(signature).is_some_and(covers_cases)
    }

    fn lists(&self, signature: &str) -> bool {
        let shown = inert(signature);
        let forms = [signature, &shown, symptom_of(signature), symptom_of(&shown)];
        self.0.iter().any(|pattern| forms.iter().any(|text| pattern == text || matches(pattern, text)))
    }

    /// Adds the causes that the patterns name.
    pub fn add_causes(&self, mut causes: Causes) -> Causes {
        self.0
            .iter()
            .for_each(|pattern| causes.add_named(&String::from_iter(characters(pattern).map(|(_, c, _)| c))));
        causes
    }
}

/// Each character of a pattern, with its offset and whether it is escaped.
fn characters(pattern: &str) -> impl Iterator<Item = (usize, char, bool)> {
    let mut rest = pattern.char_indices().peekable();
    std::iter::from_fn(move || {
        let (at, c) = rest.next()?;
        let escaped = rest.next_if(|(_, next)| c == '\\' && ESCAPED.contains(next));
        Some(escaped.map_or((at, c, false), |(_, next)| (at, next, true)))
    })
}

fn matches(pattern: &str, text: &str) -> bool {
    let (mut parts, mut last) = (Vec::new(), String::new());
    for (_, c, is_escaped) in characters(pattern) {
        if c == '*' && !is_escaped { parts.push(std::mem::take(&mut last)) } else { last.push(c) }
    }
    let Some((first, middle)) = parts.split_first() else { return last == text };
    let between = text.strip_prefix(first).and_then(|text| text.strip_suffix(&last));
    between.is_some_and(|text| {
        middle.iter().try_fold(text, |text, part| Some(text.split_once(part)?.1)).is_some()
    })
}

/// The pattern that matches only this signature.
fn literal(signature: &str) -> String {
    inert(signature).replace('\\', "\\\\").replace('*', "\\*").replace('#', "\\#")
}

/// A finding's line in the file. One that says what the finding needs leaves the other causes of its symptom new.
pub(super) fn listed_name(finding: &Finding) -> String {
    let needed = finding.story.as_ref().and_then(|story| story.needed.clone());
    match needed.filter(|_| symptom_of(&finding.signature) == finding.signature) {
        Some(needed) => finding.signature.clone() + &suffix(&needed.into_iter().collect()),
        None => finding.signature.clone(),
    }
}

/// Appends the report's new findings to the file and leaves its other lines alone. Returns their number.
pub(super) fn append(path: &Path, report: &HuntReport) -> Result<usize, Error> {
    let before = std::fs::read_to_string(path).unwrap_or_default();
    // Another shard, or a person, may have added lines since the hunt began.
    let listed = Known::parse(&before).unwrap_or_default();
    let mut text = String::from(if before.is_empty() || before.ends_with('\n') { "" } else { "\n" });
    let missing = |finding: &Finding| -> String {
        [&listed_name(finding)]
            .into_iter()
            .chain(&finding.also)
            .filter(|signature| !listed.has(signature))
            .map(|signature| literal(signature) + "\n")
            .collect()
    };
    let new: Vec<_> = report.new_findings().filter(|finding| !missing(finding).is_empty()).collect();
    for finding in &new {
        let explanation = inert(&shorten(finding.explanation.lines().next().unwrap_or_default(), 160));
        text += &format!("\n# {}: {explanation}\n", inert(&finding.first_seen));
        text += &missing(finding);
    }
    let crashes = report.notices.iter().filter_map(|notice| Some((notice, notice.signature.as_ref()?)));
    let crashes: Vec<_> = crashes.filter(|(_, signature)| !listed.has(signature)).collect();
    for (notice, signature) in &crashes {
        text += &format!("\n# {}\n{}\n", inert(&shorten(&notice.in_short(), 160)), literal(signature));
    }
    let added = new.len() + crashes.len();
    let file = OpenOptions::new().create(true).append(true).open(path);
    file.and_then(|mut file| file.write_all(if added == 0 { b"" } else { text.as_bytes() }))
        .map_err(|e| Error::io(format!("{} cannot be written", path.display()), e))?;
    Ok(added)
}

#[cfg(test)]
mod tests {
    use squall_reports::internal::Story;

    use super::super::groups::Groups;
    use super::*;

    #[test]
    fn patterns_match_whole_signatures() {
        let known =
            Known::parse("# ours\nkv/watch/missed  # issue 7\n\n*/crash/*-range-*\nkv/a*a\n").unwrap();
        assert!(
            known.has("kv/watch/missed") && known.has("etcd/crash/out-of-range-index") && known.has("kv/aa")
        );
        for other in ["kv/watch/missed-too", "my-kv/watch/missed", "etcd/crash/range", "kv/a"] {
            assert!(!known.has(other), "{other}");
        }
        assert!(Known::parse("a/b\nnodes: 3\n").unwrap_err().starts_with("2: `nodes: 3`"));
    }

    #[test]
    fn awkward_names_match_only_themselves_and_older_lines_still_match() {
        let all = ["t/a", "t/a#1", "t/a#2", "t/a*", "t/ab", "t/a\\", "t/a\\\\b", "t/\u{1b}", "t/##[x]"];
        for signature in all {
            let known = Known::parse(&format!("{} # ours", literal(signature))).unwrap();
            assert_eq!(all.into_iter().filter(|other| known.has(other)).collect::<Vec<_>>(), [signature]);
            for line in [signature, &squall_reports::text::inert_lines(signature)] {
                assert!(Known::parse(line).unwrap().has(signature), "{line}");
            }
        }
        assert!(Known::parse("t/a#our comment").unwrap().has("t/a"));
        assert!(!Known::parse("t/a#1").unwrap().has("t/a#2"));
    }

    #[test]
    fn a_finding_is_known_by_the_line_that_was_written_for_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("known.txt");
        let needing = |fault: &str| {
            let story = Some(Story { needed: Some(vec![fault.into()]), ..Story::default() });
            let finding = Finding { signature: "a/lost".into(), story, runs: 1, ..Finding::default() };
            HuntReport { findings: vec![finding], ..HuntReport::default() }
        };
        append(&path, &needing("kill")).unwrap();
        for (fault, is_known) in [("kill", true), ("pause", false)] {
            let mut report = needing(fault);
            Groups::of(&mut report, Known::read(Some(&path), false).unwrap());
            assert_eq!(report.findings[0].known, is_known, "{fault}");
        }
    }

    #[test]
    fn appending_keeps_what_people_wrote_and_adds_each_finding_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("known.txt");
        std::fs::write(&path, "a/b # mine").unwrap();
        let (signature, explanation) = ("a/c".into(), "two\nlines".into());
        let finding =
            Finding { signature, explanation, also: vec!["a/d".into()], runs: 1, ..Finding::default() };
        let report = HuntReport { findings: vec![finding], ..HuntReport::default() };
        assert_eq!((append(&path, &report).unwrap(), append(&path, &report).unwrap()), (1, 0));
        assert!(std::fs::read_to_string(&path).unwrap().starts_with("a/b # mine\n"));
        assert_eq!(Known::read(Some(&path), false).unwrap().0, ["a/b", "a/c", "a/d"]);
    }
}
