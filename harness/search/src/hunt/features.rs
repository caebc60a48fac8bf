//! Describes what happened in a run as a set of features.
//!
//! Features are the templates of the nodes' log lines, the states of the cluster (active faults, and whether they
//! hit the leader), the outcomes of operations, and what the Antithesis SDKs report.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use squall_engine::run::LOG_FILE;
use squall_facts::notes::{Election, FailpointHit, Property};
use squall_history::runlog::read_log_file;
use squall_history::{FaultPhase, History};

use crate::run::logs::{entries, logs, mix, template};

/// The number of bytes used from each log.
const LOG_BYTES_MAX: u64 = 1 << 20;
/// The number of features used from each run.
const FEATURES_MAX: usize = 4096;

/// The features of one run.
#[derive(Debug, Default)]
pub(super) struct Features {
    /// Their hashes.
    pub seen: BTreeSet<u64>,
}

impl Features {
    /// Reads the run in `dir`. Unreadable files add no features.
    pub fn of(dir: &Path, history: &History) -> Features {
        let mut features = Features::default();
        features.add_states(history);
        features.add_outcomes(history);
        for log in entries(&dir.join("nodes")).iter().flat_map(|node| logs(node)) {
            let mut text = Vec::new();
            if File::open(log).and_then(|file| file.take(LOG_BYTES_MAX).read_to_end(&mut text)).is_ok() {
                features.add_log(&String::from_utf8_lossy(&text));
            }
        }
        // These come last, so that thousands of edges do not use up the limit of the others.
        super::assertions::add_features(&mut features, history, dir);
        features
    }

    fn add(&mut self, feature: u64) {
        if self.seen.len() < FEATURES_MAX {
            self.seen.insert(feature);
        }
    }

    /// Adds each line's template, and each pair of consecutive templates.
    fn add_log(&mut self, text: &str) {
        let mut before = 0;
        for line in text.lines() {
            if let Some(assertion) = assertion(line) {
                self.add(assertion);
                continue;
            }
            let template = template(line);
            self.add(template);
            if template != before {
                self.add(mix(before, &template.to_le_bytes()));
                before = template;
            }
        }
    }

    /// Adds the state of the cluster at each fault and each election, and the results of the client's properties.
    fn add_states(&mut self, history: &History) {
        enum Event<'a> {
            Fault(&'a squall_history::Fault),
            Leader(&'a String),
        }
        for note in history.notes.iter().filter(|note| note.kind == Property::KIND) {
            self.add(mix(4, note.text.as_bytes()));
        }
        let leaders = history.notes.iter().filter(|note| note.kind == Election::KIND);
        let leaders = leaders.filter_map(|note| Some((note.time, Event::Leader(note.node.as_ref()?))));
        let mut events: Vec<_> =
            history.faults.iter().map(|f| (f.time, Event::Fault(f))).chain(leaders).collect();
        events.sort_by_key(|(time, _)| *time);
        let mut active: BTreeMap<u32, &squall_history::Fault> = BTreeMap::new();
        let (mut leader, mut elections, mut last_hit) = (None, Vec::new(), BTreeMap::new());
        for (time, event) in events {
            let recent = elections.iter().rev().take(3).filter(|at| time - **at < 2_000_000_000).count();
            let state = match event {
                Event::Fault(fault) if fault.phase == FaultPhase::Begin => {
                    let others: BTreeSet<_> = active.values().map(|other| &other.kind).collect();
                    active.insert(fault.id, fault);
                    last_hit.extend(fault.nodes.iter().map(|node| (node, &fault.kind)));
                    let hits_leader = leader.is_some_and(|leader| fault.nodes.contains(leader));
                    format!("{} {hits_leader} {recent} {:?}", fault.kind, others.first())
                }
                Event::Fault(fault) => {
                    active.remove(&fault.id);
                    continue;
                }
                Event::Leader(node) => {
                    let again = leader.replace(node) == Some(node);
                    elections.push(time);
                    format!("elected {again} {recent} {:?}", last_hit.get(node))
                }
            };
            self.add(mix(0, state.as_bytes()));
        }
    }

    /// Adds how each function ended, with the order of magnitude of its latency.
    fn add_outcomes(&mut self, history: &History) {
        for op in history.ops() {
            let magnitude =
                (op.end.saturating_sub(op.start) / 10_000_000).checked_ilog10().map_or(0, |n| n + 1);
            let feature = mix(mix(1, op.f.as_bytes()), &[op.outcome as u8, magnitude as u8]);
            self.add(feature);
        }
    }
}

/// What the last failpoints of the run in `dir` did, in words.
pub(super) fn last_failpoints(dir: &Path) -> Vec<String> {
    let Ok((history, _)) = read_log_file(&dir.join(LOG_FILE)) else { return Vec::new() };
    let notes: Vec<_> = history.notes.iter().filter(|note| note.kind == FailpointHit::KIND).collect();
    let last = &notes[notes.len().saturating_sub(5)..];
    last.iter().map(|note| format!("{}: {}", squall_reports::text::at(note.time), note.text)).collect()
}

/// Hashes the identity and the result of an assertion that an Antithesis SDK has logged, such as a `sometimes`.
fn assertion(line: &str) -> Option<u64> {
    let line: serde_json::Value =
        serde_json::from_str(line.starts_with("{\"antithesis_assert\"").then_some(line)?).ok()?;
    let fields = ["id", "hit", "condition"].map(|field| line["antithesis_assert"][field].to_string());
    Some(mix(4, fields.concat().as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_and_their_order_are_features_but_names_and_numbers_are_not() {
        let mut features = Features::default();
        let mut added = |text: &str| {
            let before = features.seen.len();
            features.add_log(text);
            features.seen.len() - before
        };
        assert!(added("12:01 n1 became follower term=1\n12:02 n1 voted for=n4\n") > 0);
        assert_eq!(added("13:07 n3 became follower term=9\n13:08 n3 voted for=n2\n"), 0);
        assert!(added("13:08 n3 voted for=n2\n13:09 n3 became follower term=9\n") > 0, "another order");
        assert!(added("13:08 n3 became leader term=2\n") > 0);
        let sometimes = |holds: bool, n: u8| {
            format!(r#"{{"antithesis_assert":{{"id":"a","details":{n},"hit":true,"condition":{holds}}}}}"#)
        };
        assert_eq!(
            [(false, 1), (false, 2), (true, 2)].map(|(holds, n)| added(&sometimes(holds, n))),
            [1, 0, 1]
        );
    }
}
