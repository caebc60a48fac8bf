//! The checks of workloads, for histories that come as files.

use squall_checkers::Check;
use squall_checkers::internal::{REENTRANT, ReentrantLock};
use squall_checkers::workload::{
    bank::Bank,
    causal_reverse::CausalReverse,
    counter::Counter,
    lock::{Exclusion, Fencing},
    log::Log,
    long_fork::LongFork,
    monotonic::Monotonic,
    queue::{Queue, TotalQueue},
    replicas::Replicas,
    set::Set,
    set_full::{AtomicSet, SetFull},
    subkeys::Subkeys,
    unique_ids::UniqueIds,
    watch::Watch,
    write_skew::WriteSkew,
};

use squall_history::History;

use super::registered::OfWorkload;

/// A check of one workload's operations.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadEntry {
    /// Its name, for `--check`, and for `--model` where no model has it.
    pub name: &'static str,
    /// One line for people.
    pub summary: &'static str,
    /// The names that other spellings of its functions are read as.
    pub(super) functions: &'static [&'static str],
    make: fn(&Setting, &History) -> Box<dyn Check>,
}

/// What only the person who recorded a history knows.
#[derive(Clone, Copy, Debug, Default)]
pub struct Setting {
    /// Of a bank: what all balances add up to.
    pub total_amount: Option<i64>,
    /// Of a bank: whether balances may be negative.
    pub negative_balances: bool,
    /// Of a set: whether every read must show all that was acknowledged before it began.
    pub linearizable: bool,
}

const fn entry(
    name: &'static str,
    summary: &'static str,
    functions: &'static [&'static str],
    make: fn(&Setting, &History) -> Box<dyn Check>,
) -> WorkloadEntry {
    WorkloadEntry { name, summary, functions, make }
}

const SET: &[&str] = &["add", "read"];
const QUEUE: &[&str] = &["enqueue", "dequeue", "drain"];
const WRITES: &[&str] = &["write", "insert", "add", "read"];
const LOG: &[&str] = &["send", "poll", "txn", "assign", "subscribe"];
const LOCK: &[&str] = &["acquire", "release", "renew", "write"];

/// The checks of a workload for Maelstrom's nodes.
fn of_maelstrom(name: &'static str) -> Box<dyn Check> {
    Box::new(OfWorkload { name, needs_run: false })
}

/// All of them, with the operations that each judges.
pub const WORKLOADS: &[WorkloadEntry] = &[
    entry(
        "bank",
        "transfer {from, to, amount}, read {account: balance}: the total stays the same",
        &["transfer", "read"],
        |s, _| {
            let (total, negative_balances) = (s.total_amount, s.negative_balances);
            Box::new(Bank { total, accounts: None, negative_balances })
        },
    ),
    entry(
        "broadcast",
        "broadcast v, read [v …]: in the end every node has every message",
        &["broadcast", "read"],
        |_, _| of_maelstrom("broadcast"),
    ),
    entry(
        "causal-reverse",
        "write v, read [v …]: a read with a later write also has the earlier ones",
        WRITES,
        |_, _| Box::new(CausalReverse),
    ),
    entry("comments", "the same as causal-reverse, under the name that elle-cli uses", WRITES, |_, _| {
        Box::new(CausalReverse)
    }),
    entry("counter", "add n, read: each read is a possible sum", SET, |_, _| Box::new(Counter)),
    entry("echo", "echo text: every text comes back", &["echo"], |_, _| of_maelstrom("echo")),
    entry("g-counter", "the same as pn-counter", SET, |_, _| of_maelstrom("g-counter")),
    entry("g-set", "add v, read [v …]: in the end every node has every element", SET, |_, _| {
        of_maelstrom("g-set")
    }),
    entry("kafka", "the same as log, under the name that Maelstrom uses", LOG, |_, _| Box::<Log>::default()),
    entry("lease", "for runs of this workload: leases end neither early nor late", &[], |_, _| {
        Box::new(OfWorkload { name: "lease", needs_run: true })
    }),
    entry(
        "prefix",
        "for runs of this workload: after a crash the store is as it was at one moment",
        &[],
        |_, _| Box::new(OfWorkload { name: "prefix", needs_run: true }),
    ),
    entry(
        "lock",
        "acquire, renew, release: never two holders; with write, never a stale token",
        LOCK,
        |_, history| {
            if history.function("write").is_some() { Box::new(Fencing) } else { Box::new(Exclusion) }
        },
    ),
    entry(
        "log",
        "send, poll, txn, assign, subscribe, as in Kafka: nothing lost, duplicated or out of order",
        LOG,
        |_, _| Box::<Log>::default(),
    ),
    entry(
        "long-fork",
        "writes of one key, reads of a group: all readers agree on the order of the writes",
        &["txn", "write", "read"],
        |_, _| Box::new(LongFork),
    ),
    entry("mix", "for runs of this workload: the checks of all its parts", &[], |_, _| {
        Box::new(OfWorkload { name: "mix", needs_run: true })
    }),
    entry(
        "monotonic",
        "reads of increasing numbers: all fit into one order",
        &["read", "increment", "add-and-get", "txn"],
        |_, _| Box::new(Monotonic),
    ),
    entry("pn-counter", "add n, read: in the end every node reads a possible sum", SET, |_, _| {
        of_maelstrom("pn-counter")
    }),
    entry("queue", "enqueue v, dequeue: every dequeued element was enqueued", QUEUE, |_, _| Box::new(Queue)),
    entry(REENTRANT, "an owner-mutex that its holder may acquire again", super::functions::LOCK, |_, _| {
        Box::new(ReentrantLock)
    }),
    entry(
        "replicas",
        "change, digest: nodes at the same revision hold the same data",
        &["change", "digest"],
        |_, _| Box::new(Replicas),
    ),
    entry(
        "sequential",
        "read [k [part …]]: a read with a later part also has the earlier ones",
        WRITES,
        |_, _| Box::new(Subkeys),
    ),
    entry("set", "add v, a last read [v …]: nothing lost, nothing unexpected", SET, |_, _| Box::new(Set)),
    entry("set-full", "add v, many reads [v …]: no element is lost", SET, |s, history| {
        // squall's client protocol does not ask that a set is read at one moment.
        match s.linearizable && history.run.is_none() {
            true => Box::new(AtomicSet),
            false => Box::new(SetFull { linearizable: s.linearizable }),
        }
    }),
    entry(
        "total-queue",
        "enqueue v, dequeue, drain [v …]: every enqueued element is dequeued",
        QUEUE,
        |_, history| Box::new(TotalQueue { at_least_once: true, seen_empty: history.run.is_some() }),
    ),
    entry("unique-ids", "generate: no identifier is returned twice", &["generate"], |_, _| {
        Box::new(UniqueIds)
    }),
    entry(
        "watch",
        "change, watch, compact: watchers receive every change once and in order",
        &["change", "watch", "compact"],
        |_, _| Box::new(Watch),
    ),
    entry(
        "write-skew",
        "insert [k [a b]]: of two inserts that exclude each other, only one succeeds",
        &["insert"],
        |_, _| Box::new(WriteSkew),
    ),
];

/// Workloads that are checked against a model: the workload, the model, and the consistency if not the model's default.
pub(super) const BY_MODEL: &[(&str, &str, Option<&str>)] = &[
    ("append", "list-append", None),
    ("causal", "rw-register", Some("causal")),
    ("internal", "rw-register", None),
    ("isolation", "ordered-map", None),
    ("lin-kv", "cas-register", None),
    ("ordered-map", "ordered-map", None),
    ("predicates", "ordered-map", None),
    ("register", "cas-register", None),
    ("session", "rw-register", Some("session-guarantees")),
    ("txn-list-append", "list-append", None),
    ("txn-rw-register", "rw-register", None),
    ("wr", "rw-register", None),
];

/// By its name.
pub(super) fn find(name: &str) -> Option<&'static WorkloadEntry> {
    WORKLOADS.iter().find(|w| w.name == name)
}

impl WorkloadEntry {
    /// The check for a history. A run of the workload with this name gets the checks of that run, unless flags adjust them.
    pub(super) fn check(&self, setting: &Setting, history: &History) -> Box<dyn Check> {
        let is_adjusted = setting.total_amount.is_some() || setting.negative_balances || setting.linearizable;
        match &history.run {
            Some(run) if run.workload == self.name && !is_adjusted => {
                Box::new(OfWorkload { name: self.name, needs_run: true })
            }
            _ => (self.make)(setting, history),
        }
    }
}
