//! What a hunt learns from the Antithesis SDKs: which assertions its runs reach, and their features.

use std::path::Path;

use squall_checkers::run::{AssertedState, Assertions};
use squall_engine::run::LOG_FILE;
use squall_engine::sdk::COVERAGE_FILE;
use squall_facts::notes::SdkAssertion;
use squall_history::History;
use squall_history::runlog::read_log_file;
use squall_reports::RunResult;
use squall_reports::hunt::{AssertionRuns, HuntReport};

use super::features::Features;
use crate::run::logs::mix;

/// The number of assertions that a hunt lists.
const LISTED_MAX: usize = 10_000;
/// The number of edges used from each run.
const EDGES_MAX: usize = 60_000;

/// The assertions of the run in `dir`, each counted as one run.
pub(super) fn of_run(dir: &Path, run: &RunResult) -> Vec<AssertionRuns> {
    let log = run.checks.contains_key(Assertions::NAME).then(|| read_log_file(&dir.join(LOG_FILE)));
    let Some(Ok((history, _))) = log else { return Vec::new() };
    let counted = Assertions::all(&history).into_iter().map(|property| AssertionRuns {
        name: property.name.to_owned(),
        kind: property.kind.to_owned(),
        location: property.location.to_owned(),
        reached: u64::from(property.time.is_some()),
        held: u64::from(property.state == AssertedState::Held),
        violated: u64::from(property.state == AssertedState::Violated),
    });
    counted.collect()
}

/// Adds the counts of a run, or of another hunt. The list stays in order of names.
pub(super) fn count(report: &mut HuntReport, counts: &[AssertionRuns]) {
    let all = &mut report.assertions;
    for new in counts {
        match all.binary_search_by_key(&(&new.name, &new.kind), |known| (&known.name, &known.kind)) {
            Ok(place) => {
                all[place].reached += new.reached;
                all[place].held += new.held;
                all[place].violated += new.violated;
            }
            Err(place) if all.len() < LISTED_MAX => all.insert(place, new.clone()),
            Err(_) => {}
        }
    }
}

/// Adds the results of assertions and the coverage of the run in `dir`.
pub(super) fn add_features(features: &mut Features, history: &History, dir: &Path) {
    let results = SdkAssertion::all(history).filter(|(_, it)| it.holds.is_some());
    features.seen.extend(results.map(|(note, _)| mix(4, note.text.as_bytes())));
    let edges = std::fs::read(dir.join(COVERAGE_FILE)).unwrap_or_default();
    features.seen.extend(edges.as_chunks::<4>().0.iter().take(EDGES_MAX).map(|edge| mix(6, edge)));
}
