//! A second opinion on a simulated finding.

use serde::{Deserialize, Serialize};

/// How a finding's smallest campaign has fared on the real kernel. It never changes a verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SecondOpinion {
    /// The runs on `local` that showed the finding.
    pub failed: u32,
    /// All that ended there without an error.
    pub runs: u32,
    /// Why there were none.
    pub why: Option<String>,
}

impl SecondOpinion {
    /// The result in words.
    pub fn sentence(&self) -> String {
        match self {
            SecondOpinion { runs: 0, why, .. } => {
                format!("not tried on the real kernel: {}", why.as_deref().unwrap_or_default())
            }
            SecondOpinion { failed: 0, runs, .. } => {
                format!("seen only in the simulation: 0 of {runs} on the real kernel")
            }
            SecondOpinion { failed, runs, .. } => format!("also on the real kernel, {failed} of {runs}"),
        }
    }
}
