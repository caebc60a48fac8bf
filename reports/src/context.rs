//! The circumstances of a finding: the faults around an anomaly, and the file systems on which a power failure has the
//! simulated effect.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use squall_checkers::run::{Window, seconds};
use squall_checkers::{Anomaly, Valid};
use squall_facts::details::{Circumstances, Measured};
use squall_facts::notes::FailpointHit;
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
/// The key of the nodes on which the transactions of a cycle ran.
const NODES_KEY: &str = "transaction_nodes";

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

/// Adds to the anomaly's `details` what [`circumstances`] says.
pub(crate) fn add_circumstances(anomaly: &mut Anomaly, history: &History, windows: &[Window<'_>]) {
    add_nodes(anomaly, history);
    add_nearby_faults(anomaly, history, windows);
    add_failpoints(anomaly, history);
}

/// Whether the transactions of a cycle ran on one node or on several is the first thing that a reader needs.
fn add_nodes(anomaly: &mut Anomaly, history: &History) {
    let known = anomaly.operations.iter().filter(|index| (**index as usize) < history.len());
    let place =
        |index: &u32| Some(format!("#{index} on {}", history.node_of(history.op(*index as usize).process)?));
    let places: Vec<String> = known.take(OPERATIONS).filter_map(place).collect();
    if anomaly.details.contains_key("edges") && !places.is_empty() {
        anomaly.details.insert(NODES_KEY.to_owned(), serde_json::json!(places));
    }
}

/// Adds the last failpoints before the anomaly: of its node, if it is a node's crash.
fn add_failpoints(anomaly: &mut Anomaly, history: &History) {
    let Circumstances { at_seconds, node, .. } = Circumstances::read(&anomaly.details);
    let last = anomaly.operations.iter().rev().find(|index| (**index as usize) < history.len());
    let (until, node) = match (last, at_seconds) {
        (Some(last), _) => (history.op(*last as usize).end, None),
        (None, Some(at)) => ((at * 1e9) as u64, node),
        (None, None) if anomaly.kind == crate::fold::NOT_RECOVERED => (u64::MAX, None),
        (None, None) => return,
    };
    let hits = history.notes.iter().rev().filter(|note| {
        note.kind == FailpointHit::KIND
            && note.time <= until
            && (node.is_none() || note.node.as_deref() == node)
    });
    let hits: Vec<String> =
        hits.take(FAILPOINTS).map(|hit| format!("at {:.3} s, {}", seconds(hit.time), hit.text)).collect();
    if !hits.is_empty() {
        anomaly.details.insert(FAILPOINTS_KEY.to_owned(), serde_json::json!(hits));
    }
}

/// Adds the nearby faults: those of the anomaly's latest operations first, and of these the closest. A fault that was
/// measured to have no effect explains nothing.
fn add_nearby_faults(anomaly: &mut Anomaly, history: &History, windows: &[Window<'_>]) {
    let windows = windows.iter().filter(|window| window.effective() != Some(false));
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
    let mut nearby: Vec<Nearby> = windows.clone().filter_map(near).collect();
    let gap = |fault: &Nearby| fault.ended_seconds_before.unwrap_or(0.0);
    nearby.sort_by(|a, b| b.operation.cmp(&a.operation).then(gap(a).total_cmp(&gap(b))));
    nearby.truncate(FAULTS);
    if !nearby.is_empty() {
        anomaly.details.insert(KEY.to_owned(), serde_json::json!(nearby));
    }
    // An application goes on working after it has answered, so a later fault may have caused the violation.
    let seen = Circumstances::read(&anomaly.details).time;
    if let Some(seen) = seen.filter(|_| anomaly.signature.starts_with("properties/")) {
        let later = windows.filter(|w| (ops[0].end..seen).contains(&w.from()));
        let kinds: BTreeSet<&str> = later.map(|w| w.begin.kind.as_str()).collect();
        if !kinds.is_empty() {
            anomaly.details.insert(LATER_KEY.to_owned(), serde_json::json!(kinds));
        }
    }
}

/// Sentences on the nodes, faults and failpoints that [`add_circumstances`] found, if any.
pub(crate) fn circumstances(anomaly: &Anomaly) -> Option<String> {
    let texts = |key: &str| anomaly.details.get(key).and_then(|all| Vec::<String>::deserialize(all).ok());
    let phrase = |Nearby { kind, nodes, operation, ended_seconds_before }: Nearby| {
        let name = if nodes.is_empty() { kind } else { format!("{kind} of {}", nodes.join(", ")) };
        match ended_seconds_before {
            Some(gap) => format!("{name} ended {} before #{operation}", text::seconds(gap)),
            None => format!("{name} was active during #{operation}"),
        }
    };
    let nearby = anomaly.details.get(KEY).and_then(|all| Vec::<Nearby>::deserialize(all).ok());
    // A fault that comes in rounds may be active several times during one operation.
    let phrases = nearby.map(|all| {
        let mut seen = BTreeSet::new();
        Vec::from_iter(all.into_iter().map(phrase).filter(|it| seen.insert(it.clone())))
    });
    let parts = [
        ("Nodes", texts(NODES_KEY), ", "),
        ("Faults at that time", phrases, "; "),
        ("Later, before the check", texts(LATER_KEY), ", "),
        ("Latest failpoints", texts(FAILPOINTS_KEY), "; "),
    ];
    let sentences =
        parts.into_iter().filter_map(|(title, items, gap)| Some(format!("{title}: {}.", items?.join(gap))));
    Some(Vec::from_iter(sentences).join(" ")).filter(|text| !text.is_empty())
}

/// Says where the files of a run with a finding may differ from those on a real machine.
pub(crate) fn file_systems(run: &RunResult) -> Option<&'static str> {
    const TIMES: &str = "On `local` the times of files do not follow a node's clock. If the program compares the two, repeat this \
        in a simulation, or without `clock`.";
    const NOTE: &str = "A simulated power failure discarded unsynced data. ext4 (data=ordered) and XFS can lose the \
        same data, with three known exceptions: ext4 usually keeps a file that was renamed over another, and both keep a \
        file that was truncated and written again, and may keep a length that was set after an unsynced write.";
    let found = run.valid == Valid::No || run.liveness.recovered == Some(false);
    let mut discarded = run
        .faults
        .iter()
        .map(|fault| Measured::read(&fault.evidence))
        .flat_map(|it| [it.discarded_bytes, it.discarded_names]);
    let has_clock = run.hash.is_none() && run.faults.iter().any(|fault| fault.kind == "clock");
    discarded.any(|count| count > Some(0)).then_some(NOTE).or(has_clock.then_some(TIMES)).filter(|_| found)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};
    use squall_history::import::{Options, read};

    use super::*;

    /// What is said about an anomaly of a run in which #0 writes on n1, two faults follow, and #1 reads on n2.
    fn said(signature: &str, operations: &[u32], details: Json) -> Option<String> {
        let fault = |id, kind, time, phase, effective: Option<bool>| {
            json!({"type": "fault", "id": id, "kind": kind, "time": time, "phase": phase, "nodes": ["n1"],
                "description": "", "effective": effective})
        };
        let mut entries = vec![
            json!({"type": "run", "schema_version": 1, "name": "", "target": "", "target_version": "", "workload": "",
                "consistency": "", "seed": 0, "nodes": [], "concurrency": 2, "started_unix_nanos": 0, "options": {}}),
            fault(1, "partition", 10, "begin", None),
            fault(1, "partition", 20, "end", Some(false)),
            fault(2, "kill", 30, "begin", None),
            fault(2, "kill", 40, "end", Some(true)),
            json!({"type": "note", "time": 35, "kind": "failpoint", "node": "n1", "text": "n1 was killed"}),
        ];
        for (process, node, time) in [(0, "n1", 1), (1, "n2", 50)] {
            entries.push(
                json!({"type": "process", "time": 0, "process": process, "worker": process, "node": node}),
            );
            for (kind, time) in [("invoke", time), ("ok", time + 1)] {
                entries.push(json!({"type": kind, "process": process, "time": time, "f": "f", "value": 1}));
            }
        }
        entries.sort_by_key(|entry| entry["time"].as_u64());
        let text: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
        let history = read(text.as_bytes(), &Options::default()).unwrap().history;
        let (kind, explanation, details) = ("k".into(), String::new(), details.as_object().unwrap().clone());
        let mut anomaly = Anomaly {
            kind,
            signature: signature.into(),
            explanation,
            operations: operations.into(),
            details,
        };
        add_circumstances(&mut anomaly, &history, &squall_checkers::run::windows(&history));
        circumstances(&anomaly)
    }

    #[test]
    fn a_cycle_has_its_nodes_and_only_faults_with_an_effect() {
        let said = said("txn/G0", &[0, 1], json!({"edges": []})).unwrap();
        assert!(
            said.starts_with("Nodes: #0 on n1, #1 on n2. Faults at that time: kill of n1 ended"),
            "{said}"
        );
        assert!(!said.contains("partition"), "{said}");
    }

    #[test]
    fn a_property_has_the_faults_after_its_operations() {
        assert_eq!(
            said("properties/p", &[0], json!({"time": 60})).unwrap(),
            "Later, before the check: kill."
        );
    }

    #[test]
    fn a_crash_has_the_failpoints_of_its_node() {
        let crash = |node| said("exits/e", &[], json!({"node": node, "at_seconds": 1.0}));
        assert_eq!(crash("n1").unwrap(), "Latest failpoints: at 0.000 s, n1 was killed.");
        assert_eq!(crash("n2"), None);
    }
}
