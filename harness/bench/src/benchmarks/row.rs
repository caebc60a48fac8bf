//! The output format of benchmarks.

use serde::Serialize;

/// One measurement.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// What was measured.
    pub name: String,
    /// The measured value.
    pub value: f64,
    /// The unit of `value` and `reach`.
    pub unit: &'static str,
    /// The goal for `value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reach: Option<f64>,
    /// The result of a comparable tool, such as Porcupine or etcd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<String>,
    /// The conditions of the measurement.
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
