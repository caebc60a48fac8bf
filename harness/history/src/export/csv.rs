//! One row an operation, for spreadsheets and data frames (RFC 4180). Faults and notes are left out.

use std::io::{self, Write};

use crate::{History, Outcome, Value};

/// The columns, in their order.
const COLUMNS: [&str; 12] = [
    "index",
    "process",
    "node",
    "f",
    "key",
    "input",
    "output",
    "outcome",
    "intended_nanos",
    "start_nanos",
    "end_nanos",
    "error",
];

/// Writes a history as CSV with a header row. Keys and values stand as JSON, absence as an empty field; times
/// are nanoseconds since the run began, and an operation that never ended has no `end_nanos`. If there are revisions, a last
/// column `commit_ts` has them.
pub fn csv(history: &History, mut out: impl Write) -> io::Result<()> {
    let revision = |index: usize| history.meta(index)?.revision;
    let has_revisions = (0..history.len()).any(|index| revision(index).is_some());
    write!(out, "{}{}\r\n", COLUMNS.join(","), if has_revisions { ",commit_ts" } else { "" })?;
    for op in history.ops() {
        let meta = history.meta(op.index as usize);
        let node = meta.and_then(|m| m.node.as_deref()).or_else(|| history.node_of(op.process));
        let error = meta.and_then(|m| m.error.as_deref());
        let outcome = match op.outcome {
            Outcome::Ok => "ok",
            Outcome::Fail => "fail",
            Outcome::Info => "info",
        };
        let fields: [String; COLUMNS.len()] = [
            op.index.to_string(),
            op.process.to_string(),
            text(node.unwrap_or_default()),
            text(op.f),
            value(op.key),
            value(op.input),
            value(op.output),
            outcome.to_owned(),
            op.intended.to_string(),
            op.start.to_string(),
            if op.end == u64::MAX { String::new() } else { op.end.to_string() },
            text(error.unwrap_or_default()),
        ];
        let last =
            has_revisions.then(|| revision(op.index as usize).map_or(String::new(), |it| it.to_string()));
        write!(out, "{}\r\n", Vec::from_iter(fields.map(quoted).into_iter().chain(last)).join(","))?;
    }
    Ok(())
}

fn value(value: &Value) -> String {
    if value.is_nil() { String::new() } else { value.to_string() }
}

/// A spreadsheet takes what begins like this for a formula, and would run what a target said. Keys and values stand as
/// JSON, where texts begin with a quote.
fn text(field: &str) -> String {
    if field.starts_with(['=', '+', '-', '@']) { format!("'{field}") } else { field.to_owned() }
}

fn quoted(field: String) -> String {
    if field.contains([',', '"', '\n', '\r']) { format!("\"{}\"", field.replace('"', "\"\"")) } else { field }
}
