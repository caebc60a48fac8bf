//! What a run has reached. Who gets somewhere new is worth following.
//!
//! A target is known here by its logs alone: which lines there are, whatever names and numbers they hold, which follows which,
//! and about how often. Beside that it counts which faults were there at the same time.

use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{Hash, Hasher as _};
use std::path::{Path, PathBuf};

use squall_reports::{FaultResult, RunResult};

/// So much of each log is read.
const LOG_MOST: usize = 1 << 20;

/// What runs have reached so far.
#[derive(Debug, Default)]
pub(super) struct Reached(HashSet<u64>);

impl Reached {
    /// Adds what a run has reached. Says how much of it is new.
    pub fn add(&mut self, run: &BTreeSet<u64>) -> usize {
        run.iter().filter(|place| self.0.insert(**place)).count()
    }
}

/// What a run has reached, by its folder and its result: a number for each place.
pub(super) fn reached(dir: &Path, run: &RunResult) -> BTreeSet<u64> {
    let mut places = together(&run.faults);
    for log in logs(&dir.join("nodes")) {
        // What cannot be read has reached nothing.
        let mut text = std::fs::read(log).unwrap_or_default();
        text.truncate(LOG_MOST);
        places.extend(in_log(&String::from_utf8_lossy(&text)));
    }
    places
}

fn logs(nodes: &Path) -> Vec<PathBuf> {
    let list = |dir: &Path| -> Vec<PathBuf> {
        std::fs::read_dir(dir).into_iter().flatten().filter_map(|entry| Some(entry.ok()?.path())).collect()
    };
    let logs = list(nodes).into_iter().flat_map(|node| list(&node));
    logs.filter(|path| path.extension().is_some_and(|name| name == "log")).collect()
}

fn place(what: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    what.hash(&mut hasher);
    hasher.finish()
}

/// Lines and what follows them, each with the power of two up to which it was counted.
fn in_log(text: &str) -> BTreeSet<u64> {
    let mut counts: BTreeMap<u64, u32> = BTreeMap::new();
    let mut before = 0;
    for line in text.lines().map(shape) {
        *counts.entry(line).or_default() += 1;
        if line != before {
            *counts.entry(place((before, line))).or_default() += 1;
            before = line;
        }
    }
    counts.into_iter().map(|(what, count)| place((what, count.ilog2()))).collect()
}

/// A line without what differs from run to run: words that have a digit.
fn shape(line: &str) -> u64 {
    let words = line.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    place(
        words
            .map(|word| if word.contains(|c: char| c.is_ascii_digit()) { "#" } else { word })
            .collect::<Vec<_>>(),
    )
}

/// Which fault began while which others were there.
fn together(faults: &[FaultResult]) -> BTreeSet<u64> {
    let there = |fault: &FaultResult, at: f64| {
        fault.start_seconds < at && fault.end_seconds.is_none_or(|end| end > at)
    };
    let beginning = faults.iter().map(|new| {
        let others = faults.iter().filter(|other| there(other, new.start_seconds));
        place((&new.kind, others.map(|other| &other.kind).collect::<BTreeSet<_>>()))
    });
    beginning.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_no_news_but_lines_orders_and_counts_are() {
        let mut reached = Reached::default();
        let mut news = |text: &str| reached.add(&in_log(text));
        assert!(news("12:01 n1 became follower term=1\n12:02 n1 voted for=n4\n") > 0);
        assert_eq!(news("13:07 n3 became follower term=9\n13:08 n3 voted for=n2\n"), 0);
        assert!(news("13:08 n3 voted for=n2\n13:09 n3 became follower term=9\n") > 0, "another order");
        assert!(news(&"13:08 n3 voted for=n2\n".repeat(2)) > 0, "more often");
        assert!(news("13:08 n3 became leader term=2\n") > 0);
    }

    #[test]
    fn faults_that_meet_are_a_place() {
        let fault = |kind: &str, start_seconds: f64, end: f64| FaultResult {
            kind: kind.into(),
            nodes: Vec::new(),
            start_seconds,
            end_seconds: Some(end),
            effective: Some(true),
            evidence: BTreeMap::new(),
        };
        let apart = together(&[fault("kill", 1.0, 2.0), fault("pause", 3.0, 4.0)]);
        let met = together(&[fault("kill", 1.0, 3.5), fault("pause", 3.0, 4.0)]);
        assert_eq!((apart.len(), met.len(), apart.intersection(&met).count()), (2, 2, 1));
    }
}
