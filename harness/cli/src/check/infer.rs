//! Infers from its operations which models and checks fit a history.

use std::collections::HashSet;

use squall_checkers::internal::has_rows;
use squall_checkers::workload::subkeys::Subkeys;
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use self::Reading::{Check, Model};
use super::functions::tells_of_rows;

/// A way to judge a history. `set` and `counter` name both a model and a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    Model(&'static str),
    Check(&'static str),
}

impl Reading {
    fn name(self) -> &'static str {
        let (Model(name) | Check(name)) = self;
        name
    }

    /// The flag that selects it.
    pub fn flag(self) -> String {
        match self {
            Model(name) => format!("--model {name}"),
            Check(name) => format!("--check {name}"),
        }
    }
}

/// The readings that fit these operations, the most likely first. `hint`, the recorded name of the workload, leaves only
/// the reading that it names.
pub(super) fn readings(history: &History, hint: Option<&str>) -> Vec<Reading> {
    let (fitting, if_named) = candidates(history);
    let is_meant = |reading: &&Reading| hint.is_some_and(|hint| reading.name() == canonical_name(hint));
    // Of a model and a check with one name, a workload means the check, which is listed later.
    fitting.iter().chain(if_named).rfind(is_meant).map_or(fitting, std::slice::from_ref).to_vec()
}

/// Translates the name of a workload of Jepsen or Maelstrom to squall's.
fn canonical_name(name: &str) -> &str {
    match name {
        "append" | "txn-append" | "txn-list-append" => "list-append",
        "wr" | "txn-wr" | "txn-rw-register" => "rw-register",
        "sets" => "set-full",
        "kafka" => "log",
        "lin-kv" => "cas-register",
        other => other,
    }
}

/// The readings that fit, and further ones that only a recorded name selects.
fn candidates(history: &History) -> (&'static [Reading], &'static [Reading]) {
    // A name stays in the list when its operations are given another.
    let is_used = |f: &&str| history.ops().any(|op| op.f == *f);
    let functions: Vec<&str> = history.functions().iter().map(|f| &**f).filter(is_used).collect();
    let only = |names: &[&str]| functions.iter().all(|f| names.contains(f));
    let has = |name: &str| functions.contains(&name);
    // The names of the micro-operations in a sample of the history.
    let micros: Vec<&str> = history.ops().take(1000).flat_map(|op| micro_names(&op)).collect();
    let answers = || reads(history).map(|op| op.output).filter(|answer| !answer.is_nil());
    let reads_all = |shape: fn(&Value) -> bool| answers().next().is_some() && answers().all(shape);
    let reads_lists = reads_all(|answer| answer.as_list().is_some());
    let reads_maps = reads_all(|answer| answer.as_map().is_some());
    let is_scan = |f: &&str| matches!(usual_name(&plain_name(f)), Some("scan" | "delete-range"));
    let of_rows = |f: &&str| matches!(usual_name(&plain_name(f)), Some("read" | "write" | "cas" | "delete"));
    let is_of_set = only(&["remove", "read"]) && reads_lists;
    let has_rows_deleted =
        || !is_of_set && functions.iter().all(of_rows) && history.ops().any(|op| tells_of_rows(&op));
    let fitting: &[Reading] = match () {
        () if has("poll") && has("send") || micros.contains(&"poll") || micros.contains(&"send") => {
            &[Check("log")]
        }
        () if micros.contains(&"append") => &[Model("list-append")],
        () if functions.iter().any(is_scan) || has_rows_deleted() || has("txn") && has_rows(history) => {
            return (&[Model("ordered-map")], &[Model("rw-register")]);
        }
        () if has("txn") || !micros.is_empty() && only(&["read", "write"]) => {
            return transactions(history, has("txn"));
        }
        () if has("transfer") => &[Check("bank")],
        () if only(&["acquire", "release"]) => &[Model("mutex"), Check("lock")],
        () if has("acquire") && only(&["acquire", "release", "renew", "write"]) => &[Check("lock")],
        () if only(&["enqueue", "dequeue", "drain"]) => return queues(history),
        () if only(&["generate"]) => &[Check("unique-ids")],
        () if only(&["insert"]) => &[Check("write-skew")],
        () if only(&["echo"]) => &[Check("echo")],
        () if has("broadcast") => &[Check("broadcast")],
        () if has("watch") => &[Check("watch")],
        () if has("digest") => &[Check("replicas")],
        () if only(&["put", "set", "append", "get"]) && has("append") => &[Model("kv-append")],
        () if has("remove") && (has("add") || is_of_set) => &[Model("set")],
        () if has("increment") && reads_maps => &[Check("monotonic")],
        () if reads_lists && has_subkeys(history) => &[Check("sequential")],
        () if has("add") && (reads_lists || reads_maps) => {
            return (&[Check("set-full")], &[Check("g-set"), Check("causal-reverse")]);
        }
        () if has("add") && reads(history).next().is_none() => &[Check("counter"), Check("set-full")],
        () if has("add") => {
            return (&[Model("counter"), Check("counter"), Check("pn-counter")], &[Check("g-counter")]);
        }
        () if only(&["increment", "decrement", "add-and-get", "read"]) && !only(&["read"]) => {
            &[Model("counter")]
        }
        () if only(&["read", "write", "insert"]) && reads_lists => return lists(history),
        () if only(&["read"]) && reads_maps => &[Check("bank"), Check("monotonic"), Model("register")],
        () if only(&["read", "write"]) => return (&[Model("register")], &[Model("cas-register")]),
        () if only(&["read", "write", "cas"]) => &[Model("cas-register")],
        () => &[],
    };
    (fitting, &[])
}

fn reads(history: &History) -> impl Iterator<Item = Op<'_>> {
    history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok)
}

/// The names of the steps of a transaction.
pub(super) fn micro_names<'a>(op: &Op<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    let names =
        op.input.as_list().unwrap_or_default().iter().filter_map(|micro| micro.as_list()?.first()?.as_str());
    names.filter(|name| matches!(*name, "r" | "read" | "w" | "write" | "append" | "send" | "poll"))
}

/// `long-fork` fits if every transaction writes one key or only reads, and some read a group. Jepsen's test of that name
/// calls them `read` and `write`.
fn transactions(history: &History, named_txn: bool) -> (&'static [Reading], &'static [Reading]) {
    const BOTH: &[Reading] = &[Model("rw-register"), Check("long-fork")];
    let groups = || history.ops().filter(|op| micro_names(op).nth(1).is_some());
    let only_reads = |op: Op<'_>| micro_names(&op).all(|name| matches!(name, "r" | "read"));
    match (groups().next().is_some() && groups().all(only_reads), named_txn) {
        (false, _) => (&BOTH[..1], BOTH),
        (true, false) => (&BOTH[1..], BOTH),
        (true, true) => (BOTH, &[]),
    }
}

/// Only a queue that was emptied in the end shows whether every element comes out.
fn queues(history: &History) -> (&'static [Reading], &'static [Reading]) {
    const NAMED: &[Reading] = &[Check("total-queue"), Model("unordered-queue"), Model("fifo-queue")];
    let ends_empty = history.ops().next_back().is_some_and(|op| op.f == "dequeue" && op.output.is_nil());
    let is_emptied = history.function("drain").is_some() || ends_empty;
    (if is_emptied { &NAMED[..1] } else { &[Check("queue")] }, NAMED)
}

/// Whether reads return the parts of a key, with nil for those that are missing, and not the elements of a set.
fn has_subkeys(history: &History) -> bool {
    let has_gap = |parts: &Value| parts.as_list().is_some_and(|parts| parts.iter().any(Value::is_nil));
    let shows_gap =
        |op: Op<'_>| has_gap(op.output) || op.output.as_pair().is_some_and(|(_, parts)| has_gap(parts));
    reads(history).any(shows_gap) && Subkeys::fits(history)
}

/// Reads of lists return a register's value if that list was written, and a set if its elements were.
fn lists(history: &History) -> (&'static [Reading], &'static [Reading]) {
    const BOTH: &[Reading] = &[Model("register"), Check("causal-reverse")];
    let written: HashSet<&Value> = history.ops().filter(|op| op.f != "read").map(|op| op.input).collect();
    let as_values = reads(history).any(|op| written.contains(op.output));
    let as_elements =
        reads(history).flat_map(|op| op.output.as_list()).flatten().any(|item| written.contains(item));
    let fitting = match (as_values, as_elements) {
        (true, false) => &BOTH[..1],
        (false, true) => &BOTH[1..],
        _ => BOTH,
    };
    (fitting, &[Check("comments")])
}
