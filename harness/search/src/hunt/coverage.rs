//! Estimates a run's coverage. Runs with new coverage are worth mutating.
//!
//! Coverage comes from the target's logs: which lines occur (ignoring words with digits), in which order and
//! roughly how often. Overlapping faults count too.

use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{Hash, Hasher as _};
use std::path::{Path, PathBuf};

use squall_reports::{FaultResult, RunResult};

/// The number of bytes used from each log.
const MAX_LOG_BYTES: usize = 1 << 20;

/// The coverage of all runs so far.
#[derive(Debug, Default)]
pub(super) struct Coverage(HashSet<u64>);

impl Coverage {
    /// Adds a run's coverage and returns the number of new features.
    pub fn add(&mut self, run: &BTreeSet<u64>) -> usize {
        run.iter().filter(|feature| self.0.insert(**feature)).count()
    }
}

/// A run's coverage, as one hash per feature.
pub(super) fn coverage(dir: &Path, run: &RunResult) -> BTreeSet<u64> {
    let mut features = fault_overlaps(&run.faults);
    for log in logs(&dir.join("nodes")) {
        // An unreadable log adds no coverage.
        let mut text = std::fs::read(log).unwrap_or_default();
        text.truncate(MAX_LOG_BYTES);
        features.extend(in_log(&String::from_utf8_lossy(&text)));
    }
    features
}

fn logs(nodes: &Path) -> Vec<PathBuf> {
    let list = |dir: &Path| -> Vec<PathBuf> {
        std::fs::read_dir(dir).into_iter().flatten().filter_map(|entry| Some(entry.ok()?.path())).collect()
    };
    let logs = list(nodes).into_iter().flat_map(|node| list(&node));
    logs.filter(|path| path.extension().is_some_and(|name| name == "log")).collect()
}

fn feature(what: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    what.hash(&mut hasher);
    hasher.finish()
}

/// Features for lines and pairs of consecutive lines, with counts bucketed by powers of two.
fn in_log(text: &str) -> BTreeSet<u64> {
    let mut counts: BTreeMap<u64, u32> = BTreeMap::new();
    let mut before = 0;
    for line in text.lines().map(shape) {
        *counts.entry(line).or_default() += 1;
        if line != before {
            *counts.entry(feature((before, line))).or_default() += 1;
            before = line;
        }
    }
    counts.into_iter().map(|(what, count)| feature((what, count.ilog2()))).collect()
}

/// Hashes a line, masking words with digits because they vary between runs.
fn shape(line: &str) -> u64 {
    let words = line.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    feature(
        words
            .map(|word| if word.contains(|c: char| c.is_ascii_digit()) { "#" } else { word })
            .collect::<Vec<_>>(),
    )
}

/// One feature per fault: its kind and the kinds that were active when it began.
fn fault_overlaps(faults: &[FaultResult]) -> BTreeSet<u64> {
    let there = |fault: &FaultResult, at: f64| {
        fault.start_seconds < at && fault.end_seconds.is_none_or(|end| end > at)
    };
    let beginning = faults.iter().map(|new| {
        let others = faults.iter().filter(|other| there(other, new.start_seconds));
        feature((&new.kind, others.map(|other| &other.kind).collect::<BTreeSet<_>>()))
    });
    beginning.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_numbers_are_no_news_but_lines_orders_and_counts_are() {
        let mut coverage = Coverage::default();
        let mut news = |text: &str| coverage.add(&in_log(text));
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
        let apart = fault_overlaps(&[fault("kill", 1.0, 2.0), fault("pause", 3.0, 4.0)]);
        let met = fault_overlaps(&[fault("kill", 1.0, 3.5), fault("pause", 3.0, 4.0)]);
        assert_eq!((apart.len(), met.len(), apart.intersection(&met).count()), (2, 2, 1));
    }
}
