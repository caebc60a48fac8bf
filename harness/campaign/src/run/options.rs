//! How a run is judged and what is stored with it.

use std::sync::Arc;

use squall_checkers::Check;
use squall_reports::Expected;

/// The settings for checking and storing a run.
#[derive(Clone)]
pub(crate) struct JudgeOptions {
    /// Kinds of fault that it is meant to have.
    pub faults: Vec<String>,
    /// Checks beside those of the workload.
    pub checks: Vec<Arc<dyn Check>>,
    /// What it is expected to show.
    pub expected: Expected,
    /// Whether a cluster that does not recover only gives a warning.
    pub liveness_is_warning: bool,
    /// The command that does the same again.
    pub reproduce: Option<String>,
    /// Whether it ends at the first anomaly, where its workload can be judged while it runs.
    pub stop_on_anomaly: bool,
    /// The resolved run as YAML, kept beside its results.
    pub plan: String,
    /// Whether only its result is wanted: no report is made, and its folder can go.
    pub result_only: bool,
}
