//! Checks a stored run again, from its log alone.

use std::path::Path;

use serde_json::Value as Json;
use squall_engine::run::LOG_FILE;
use squall_history::runlog::read_log_file;
use squall_reports::{Expected, RunResult};

use super::ending::{Ending, fault_kinds};
use super::execute::{Log, judge_and_store};
use super::options::JudgeOptions;
use crate::{Refused, Registry};

/// Judges a stored run again and rewrites its results and its report.
pub fn analyze(registry: &Registry, dir: &Path, consistency: Option<&str>) -> anyhow::Result<RunResult> {
    let log = dir.join(LOG_FILE);
    let (history, skipped) =
        read_log_file(&log).map_err(|e| Refused::new(format!("{}: {e}", log.display())))?;
    let Some(header) = history.run.as_deref() else {
        return Err(Refused::new(format!(
            "{} has no header, so its workload is unknown; check it with `squall check`",
            log.display()
        ))
        .into());
    };
    let option = |name: &str| header.options.get(name).cloned().unwrap_or(Json::Null);
    let workload = registry.make_workload(&header.workload, &option("workload"))?;
    let ending =
        Ending::stored(&history, dir).map_err(|e| Refused::new(format!("{}: {e}", log.display())))?;
    let options = JudgeOptions {
        faults: ending.required_faults.clone().unwrap_or_else(|| fault_kinds(header)),
        checks: registry.checks().to_vec(),
        expected: serde_json::from_value(option("expected")).unwrap_or(Expected::Valid),
        liveness_is_warning: option("liveness") == "warn",
        reproduce: option("reproduce").as_str().map(|command| super::target_folder::restore(command, dir)),
        stop_on_anomaly: false,
        plan: String::new(),
        result_only: false,
        simulator: Default::default(),
        reasons: Default::default(),
    };
    Ok(judge_and_store(dir, &*workload, &options, consistency, Log { history, skipped, ending })?)
}
