//! The result of one museum run, stored in its folder.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use squall_campaign::store;
use squall_checkers::Valid;
use squall_engine::Error;
use squall_engine::run::LOG_FILE;
use squall_history::runlog::read_log_file;
use squall_reports::{Expected, RunOutcome, RunResult};

const FILE: &str = "finding.json";

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct MuseumRun {
    /// The bug that was enabled in Raft KV.
    pub bug: String,
    /// The run's seed.
    pub seed: u64,
    /// The resolved plan as YAML, used to detect stale findings.
    pub plan: String,
    /// The workload's name.
    pub workload: String,
    /// The planned kinds of fault.
    pub faults: Vec<String>,
    /// Whether one of the expected anomalies was found.
    pub found: bool,
    /// How long clients ran, including the warm-up. With a live check, this is the time to the first anomaly.
    pub seconds: f64,
    /// The distinct types of the anomalies found.
    pub anomalies: Vec<String>,
    /// The injected faults, each with its start time, kind and nodes.
    #[serde(default)]
    pub harms: Vec<String>,
    /// Whether the harness failed. Such a run does not count.
    pub broken: bool,
    /// The reason for the run's outcome.
    pub reason: String,
}

impl MuseumRun {
    /// Where the run with this bug and seed is kept.
    pub(super) fn dir(root: &Path, bug: &str, seed: u64) -> PathBuf {
        root.join(bug).join(seed.to_string())
    }

    /// Reads the finding in a run's folder. Returns `None` if it is missing or malformed.
    pub(super) fn read(dir: &Path) -> Option<MuseumRun> {
        serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
    }

    /// Writes the finding to its run's folder.
    pub(super) fn write(&self, dir: &Path) -> Result<(), Error> {
        let bytes = serde_json::to_vec_pretty(self)
            .map_err(|e| Error::Broken(format!("a finding cannot be written as JSON: {e}")))?;
        store::write(&dir.join(FILE), &bytes)
    }

    /// A one-line summary for progress output.
    pub(super) fn summary(&self) -> String {
        let what = match (self.broken, self.found) {
            (true, _) => format!("harness error: {}", self.reason),
            (false, true) => format!("found in {:.1} s: {}", self.seconds, self.reason),
            (false, false) => format!("not found in {:.1} s: {}", self.seconds, self.reason),
        };
        format!("{} seed {}: {what}", self.bug, self.seed)
    }

    /// Builds a finding from a run's result.
    pub(super) fn of(
        bug: &str,
        seed: u64,
        plan: String,
        faults: Vec<String>,
        dir: &Path,
        run: &RunResult,
    ) -> MuseumRun {
        let mut anomalies: Vec<String> =
            run.checks.values().flat_map(|c| &c.anomalies).map(|a| a.kind.clone()).collect();
        anomalies.sort();
        anomalies.dedup();
        let wanted = match &run.expected {
            Expected::Invalid(kinds) => anomalies.iter().any(|a| kinds.contains(a)),
            Expected::AllOf { must, .. } => must.iter().all(|kind| anomalies.contains(kind)),
            // Without an expectation, any anomaly counts.
            Expected::Valid => true,
        };
        MuseumRun {
            bug: bug.to_owned(),
            seed,
            plan,
            workload: run.workload.clone(),
            faults,
            found: wanted && run.valid == Valid::No,
            seconds: run_seconds(dir).unwrap_or(0.0),
            anomalies,
            harms: run
                .faults
                .iter()
                .map(|f| format!("{:.1} s {} {}", f.start_seconds, f.kind, f.nodes.join(", ")))
                .collect(),
            broken: run.outcome == RunOutcome::Error,
            reason: run.reason.clone(),
        }
    }
}

/// Seconds from the warm-up until healing.
fn run_seconds(dir: &Path) -> Option<f64> {
    let (history, _) = read_log_file(&dir.join(LOG_FILE)).ok()?;
    let (from, to) = (history.phase_start("warm-up")?, history.phase_start("heal")?);
    Some(to.saturating_sub(from) as f64 / 1e9)
}
