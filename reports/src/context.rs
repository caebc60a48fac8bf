//! The circumstances of a finding: the faults around an anomaly, and the file systems on which a power failure has the
//! simulated effect.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use squall_checkers::run::{Window, seconds};
use squall_checkers::{Anomaly, Valid};
use squall_history::{History, Op};

use crate::RunResult;
use crate::text;

/// A fault is recent for this many nanoseconds after its end, since elections and catching up take a few seconds.
const RECENT: u64 = 10_000_000_000;
/// The number of an anomaly's operations that are compared with the faults.
const OPERATIONS: usize = 100;
/// The maximum number of faults that are named for one anomaly.
const FAULTS: usize = 6;
/// The key of these faults in an anomaly's `details`.
const KEY: &str = "nearby_faults";
/// The key of the kinds of faults that began after the operations of a violated property, and before it was checked.
const LATER_KEY: &str = "later_faults";
/// The maximum number of failpoints that are named for one anomaly, and their key in its `details`.
const FAILPOINTS: usize = 3;
const FAILPOINTS_KEY: &str = "failpoints";

/// A fault that was active during an operation of an anomaly, between two of them, or shortly before one.
#[derive(Debug, Serialize, Deserialize)]
struct Nearby {
    kind: String,
    nodes: Vec<String>,
    /// The latest such operation.
    operation: u32,
    /// From the end of the fault to the start of the operation; absent if they overlap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ended_seconds_before: Option<f64>,
}

/// Nanoseconds from the end of a fault to the start of an operation, if the fault is recent then or began after the
/// anomaly's `first` operation. A write may be lost long before a read shows it.
pub(crate) fn ended_before(window: &Window<'_>, op: &Op<'_>, first: &Op<'_>) -> Option<u64> {
    op.start.checked_sub(window.to()).filter(|gap| *gap <= RECENT || window.from() >= first.start)
}

/// Adds the nearby faults to the anomaly's `details`: those of its latest operations first, and of these the closest.
pub(crate) fn add_nearby_faults(anomaly: &mut Anomaly, history: &History, windows: &[Window<'_>]) {
    let known = anomaly.operations.iter().rev().filter(|index| (**index as usize) < history.len());
    let ops: Vec<Op<'_>> = known.take(OPERATIONS).map(|index| history.op(*index as usize)).collect();
    let Some(first) = ops.last() else { return };
    let near = |w: &Window<'_>| {
        // An operation without an answer is compared by its start: it would overlap every later fault.
        let during = |op: &Op<'_>| w.overlaps(op.start, if op.end == u64::MAX { op.start } else { op.end });
        let op = ops.iter().find(|op| during(op) || ended_before(w, op, first).is_some())?;
        let mut nodes = w.begin.nodes.clone();
        nodes.sort();
        let ended_seconds_before = ended_before(w, op, first).map(seconds);
        Some(Nearby { kind: w.begin.kind.clone(), nodes, operation: op.index, ended_seconds_before })
    };
    let mut nearby: Vec<Nearby> = windows.iter().filter_map(near).collect();
    let gap = |fault: &Nearby| fault.ended_seconds_before.unwrap_or(0.0);
    nearby.sort_by(|a, b| b.operation.cmp(&a.operation).then(gap(a).total_cmp(&gap(b))));
    nearby.truncate(FAULTS);
    if !nearby.is_empty() {
        anomaly.details.insert(KEY.to_owned(), serde_json::json!(nearby));
    }
    // An application goes on working after it has answered, so a later fault may have caused the violation.
    let seen = anomaly.details.get("time").and_then(|time| time.as_u64());
    if let Some(seen) = seen.filter(|_| anomaly.signature.starts_with("properties/")) {
        let later = windows.iter().filter(|w| (ops[0].end..seen).contains(&w.from()));
        let kinds: BTreeSet<&str> = later.map(|w| w.begin.kind.as_str()).collect();
        if !kinds.is_empty() {
            anomaly.details.insert(LATER_KEY.to_owned(), serde_json::json!(kinds));
        }
    }
    let hits = history.notes.iter().rev().filter(|note| note.kind == "failpoint" && note.time <= ops[0].end);
    let hits: Vec<String> =
        hits.take(FAILPOINTS).map(|hit| format!("at {:.3} s, {}", seconds(hit.time), hit.text)).collect();
    if !hits.is_empty() {
        anomaly.details.insert(FAILPOINTS_KEY.to_owned(), serde_json::json!(hits));
    }
}

/// A sentence that names the faults which [`add_nearby_faults`] found, if any.
pub(crate) fn nearby_faults(anomaly: &Anomaly) -> Option<String> {
    let nearby = Vec::<Nearby>::deserialize(anomaly.details.get(KEY)?).ok()?;
    let phrase = |Nearby { kind, nodes, operation, ended_seconds_before }: Nearby| {
        let name = if nodes.is_empty() { kind } else { format!("{kind} of {}", nodes.join(", ")) };
        match ended_seconds_before {
            Some(gap) => format!("{name} ended {} before #{operation}", text::seconds(gap)),
            None => format!("{name} was active during #{operation}"),
        }
    };
    let faults = nearby.into_iter().map(phrase).collect::<Vec<_>>().join("; ");
    let hits = anomaly.details.get(FAILPOINTS_KEY).and_then(|hits| Vec::<String>::deserialize(hits).ok());
    let hits = hits.map_or_else(String::new, |hits| format!(" Latest failpoints: {}.", hits.join("; ")));
    let later = anomaly.details.get(LATER_KEY).and_then(|kinds| Vec::<String>::deserialize(kinds).ok());
    let later =
        later.map_or_else(String::new, |kinds| format!(" Later, before the check: {}.", kinds.join(", ")));
    Some(format!("Faults at that time: {faults}.{later}{hits}"))
}

/// Says on which file systems a finding can happen, if a simulated power failure discarded data in its run.
pub(crate) fn file_systems(run: &RunResult) -> Option<&'static str> {
    const NOTE: &str = "A simulated power failure discarded unsynced data. ext4 (data=ordered) and XFS can lose the \
        same data, with three known exceptions: ext4 usually keeps a file that was renamed over another, and both keep a \
        file that was truncated and written again, and may keep a length that was set after an unsynced write.";
    let found = run.valid == Valid::No || run.liveness.recovered == Some(false);
    let mut discarded = run.faults.iter().flat_map(|fault| {
        ["discarded_bytes", "discarded_names"].map(|key| fault.evidence.get(key).and_then(|n| n.as_u64()))
    });
    (found && discarded.any(|count| count > Some(0))).then_some(NOTE)
}
