//! Infers the model of a history from its operations.

use squall_history::{History, Outcome, Value};

/// The most likely model or check for these operations. `hint`, the recorded workload name, chooses among the
/// candidates.
pub(super) fn model(history: &History, hint: Option<&str>) -> Option<&'static str> {
    let candidates = candidates(history);
    let meant = hint.and_then(|hint| candidates.iter().find(|name| **name == canonical_name(hint)));
    meant.or(candidates.first()).copied()
}

/// Translates a Jepsen workload name to squall's.
fn canonical_name(name: &str) -> &str {
    match name {
        "append" | "txn-append" | "txn-list-append" => "list-append",
        "wr" | "txn-wr" | "txn-rw-register" => "rw-register",
        "sets" => "set-full",
        "kafka" => "log",
        other => other,
    }
}

fn candidates(history: &History) -> &'static [&'static str] {
    let functions: Vec<&str> = history.functions().iter().map(|f| &**f).collect();
    let only = |names: &[&str]| functions.iter().all(|f| names.contains(f));
    let has = |name: &str| functions.contains(&name);
    // The names of the micro-operations in a sample of the history.
    let micros: Vec<&str> = history
        .ops()
        .take(1000)
        .filter_map(|op| op.input.as_list())
        .flat_map(|items| items.iter().filter_map(Value::as_list))
        .filter_map(|micro| micro.first()?.as_str())
        .collect();
    let reads =
        || history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok && !op.output.is_nil());
    let reads_lists = reads().next().is_some() && reads().all(|op| op.output.as_list().is_some());
    match () {
        () if only(&["send", "poll", "txn", "assign", "subscribe", "crash"])
            && (has("poll") || has("send")) =>
        {
            &["log"]
        }
        () if micros.contains(&"poll") || micros.contains(&"send") => &["log"],
        () if micros.contains(&"append") => &["list-append"],
        () if !micros.is_empty() && !has("txn") => &["long-fork", "rw-register"],
        () if has("txn") => &["rw-register", "long-fork"],
        () if has("transfer") => &["bank"],
        () if only(&["acquire", "release"]) => &["mutex", "lock"],
        () if only(&["enqueue", "dequeue", "drain"]) => {
            &["total-queue", "queue", "unordered-queue", "fifo-queue"]
        }
        () if only(&["generate"]) => &["unique-ids"],
        () if only(&["insert"]) => &["write-skew"],
        () if only(&["put", "append", "get"]) && has("append") => &["kv-append"],
        () if has("add") && reads_lists => &["set-full"],
        () if has("add") => &["counter"],
        () if only(&["read", "write", "insert"]) && reads_lists => &["causal-reverse", "comments"],
        () if only(&["read", "write"]) => &["register", "cas-register"],
        () if only(&["read", "write", "cas"]) => &["cas-register"],
        () => &[],
    }
}
