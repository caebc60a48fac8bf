//! The values of `keep` and `liveness`.

use serde::{Deserialize, Serialize};

/// What of a run is kept once it has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Keep {
    /// Everything.
    All,
    /// Of runs that passed, their results and their plan only.
    Failures,
}

/// What a cluster that does not recover after healing means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Liveness {
    /// The run fails.
    Fail,
    /// It is a warning.
    Warn,
}
