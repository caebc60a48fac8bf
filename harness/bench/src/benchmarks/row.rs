//! What a measurement gives.

use serde::Serialize;

/// One figure.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// What was measured.
    pub name: String,
    /// The figure.
    pub value: f64,
    /// Its unit.
    pub unit: &'static str,
    /// What it should reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reach: Option<f64>,
    /// What peers reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<String>,
    /// Circumstances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

impl Row {
    pub(super) fn new(name: impl Into<String>, value: f64, unit: &'static str) -> Self {
        Row { name: name.into(), value, unit, reach: None, peer: None, note: None }
    }

    pub(super) fn reach(self, reach: f64) -> Self {
        Row { reach: Some(reach), ..self }
    }
}

/// Operations of the largest input that is written to a file and read back.
pub(super) const OPERATIONS_MAX: usize = 1_000_000;
