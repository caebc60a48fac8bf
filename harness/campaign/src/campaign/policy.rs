//! The values of `keep` and `liveness`.

use serde::{Deserialize, Serialize};

/// Which files are kept after a run ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Keep {
    /// Keep all files of every run.
    All,
    /// Reduce passed runs to their results and plan.
    Failures,
}

/// How to treat a cluster that does not recover after healing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Liveness {
    /// The run fails.
    Fail,
    /// The run only gets a warning.
    Warn,
}
