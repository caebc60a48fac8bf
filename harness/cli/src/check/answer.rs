//! The result for one file, as one line of JSON or as text. The JSON is a public API.

use std::fmt::Write;

use serde::Serialize;
use serde_json::{Map, Value as Json};
use squall_checkers::{Anomaly, Valid};
use squall_reports::text::{count, counted, seconds};

use super::model_map;

/// A verdict on one file.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Answer {
    /// [`squall_history::SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The file's path, as given on the command line.
    pub file: String,
    /// The verdict.
    pub valid: Valid,
    /// The name of the data model or workload check.
    pub model: &'static str,
    /// The name of the consistency model that was checked.
    pub consistency: &'static str,
    /// The detected file format.
    pub format: &'static str,
    /// Operations in the history.
    pub operations: u64,
    /// The algorithm that reached the verdict.
    pub algorithm: Option<String>,
    /// Seconds that reading took.
    pub parse_seconds: f64,
    /// Seconds that judging took.
    pub check_seconds: f64,
    /// Peak resident memory while reading and checking this file.
    pub peak_bytes: u64,
    /// Warnings, which do not affect the verdict.
    pub warnings: Vec<String>,
    /// The anomalies found; empty unless the history is invalid.
    pub anomalies: Vec<Anomaly>,
    /// The reason for the verdict. Always set if it is unknown.
    pub reason: Option<String>,
    /// Checker-specific fields.
    #[serde(flatten)]
    pub details: Map<String, Json>,
}

/// A file that could not be read as a history. It has no verdict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unreadable {
    /// [`squall_history::SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The file's path, as given on the command line.
    pub file: String,
    /// The error message, with the position in the file if known.
    pub error: String,
}

/// How many anomalies the text explains. The rest are only counted.
const EXPLAINED: usize = 5;

impl Answer {
    /// Renders the result as text.
    pub fn text(&self) -> String {
        let by = format!("{} {}", self.consistency, self.model);
        let what = counted(self.operations, "operation");
        let map = model_map::render(&self.details);
        let mut out = match self.valid {
            Valid::Yes if !map.is_empty() => {
                format!("{}: results by consistency model for {what}", self.file)
            }
            Valid::No if !map.is_empty() => format!("{}: INVALID: {what} violate every model", self.file),
            Valid::Yes => format!("{}: valid: {by} is not violated in {what}", self.file),
            Valid::No => format!("{}: INVALID: {by} is violated in {what}", self.file),
            Valid::Unknown => format!("{}: unknown: {by} could not be decided in {what}", self.file),
        };
        out.push_str(&map);
        if let Some(reason) = self.reason.as_ref().filter(|_| map.is_empty() || self.valid != Valid::Yes) {
            let _ = write!(out, "\n  because {reason}");
        }
        for anomaly in self.anomalies.iter().take(EXPLAINED) {
            let _ = write!(out, "\n  {}:", anomaly.kind);
            for line in anomaly.explanation.lines() {
                let _ = write!(out, "\n    {line}");
            }
        }
        if self.anomalies.len() > EXPLAINED {
            let more = count((self.anomalies.len() - EXPLAINED) as u64);
            let _ = write!(out, "\n  and {more} more");
        }
        for warning in &self.warnings {
            let _ = write!(out, "\n  warning: {warning}");
        }
        let algorithm = self.algorithm.as_deref().unwrap_or("an unnamed algorithm");
        let _ = write!(
            out,
            "\n  read in {}, checked in {} by {algorithm}, peak memory {} MB",
            seconds(self.parse_seconds),
            seconds(self.check_seconds),
            count(self.peak_bytes / 1_000_000)
        );
        out
    }
}
