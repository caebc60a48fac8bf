//! How a run is judged and what is stored with it.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use squall_checkers::Check;
use squall_facts::Reason;
use squall_reports::Expected;
use squall_simulated::internal::{Snapshots, TraceLevel};

/// The settings for checking and storing a run.
#[derive(Clone)]
pub(crate) struct JudgeOptions {
    /// The kinds of fault that the run must inject.
    pub faults: Vec<String>,
    /// Checks to run in addition to the workload's.
    pub checks: Vec<Arc<dyn Check>>,
    /// The expected result.
    pub expected: Expected,
    /// Whether a cluster that does not recover only gives a warning.
    pub liveness_is_warning: bool,
    /// The command that reproduces the run.
    pub reproduce: Option<String>,
    /// Whether to stop the run when a live check finds an anomaly.
    pub stop_on_anomaly: bool,
    /// The resolved run as YAML, kept beside its results.
    pub plan: String,
    /// Whether to skip writing the report and results, because the run's folder will be removed.
    pub result_only: bool,
    pub simulator: Simulator,
    /// Gets the reasons of the checks, for which the released result has no field.
    pub reasons: Arc<OnceLock<Vec<Reason>>>,
}

/// What the simulator does beside the run, without changing it.
#[derive(Clone, Default)]
pub(crate) struct Simulator {
    pub trace_level: TraceLevel,
    pub snapshots: Option<Snapshots>,
    /// The sites whose functions a hunt knows, if it wants those of the others.
    pub named_sites: Option<Arc<BTreeSet<String>>>,
}
