//! Every workload by its name.

use schemars::JsonSchema;
use squall_engine::help::Help;
use squall_engine::protocol::WorkloadKind;

use crate::append::{self, Append};
use crate::bank::{self, Bank};
use crate::causal::{self, Causal};
use crate::causal_reverse::{self, CausalReverse};
use crate::counter::{self, Counter};
use crate::isolation::{self, Isolation};
use crate::lease::{self, Lease};
use crate::lock::{self, Lock};
use crate::log::{self, Log};
use crate::long_fork::{self, LongFork};
use crate::mix::{self, Mix};
use crate::monotonic::{self, Monotonic};
use crate::ordered_map::{self, OrderedMap};
use crate::predicates::{self, Predicates};
use crate::prefix::{self, Prefix};
use crate::queue::{self, Queue};
use crate::register::{self, Register};
use crate::replicas::{self, Replicas};
use crate::set::{self, Set};
use crate::unique_ids::{self, UniqueIds};
use crate::watch::{self, Watch};
use crate::wr::{self, Wr};
use crate::write_skew::{self, WriteSkew};

/// The options `T` and `consistency`, which the campaign reads before it builds the workload.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "only its schema is used")]
struct WithConsistency<T> {
    #[schemars(flatten)]
    options: T,
    /// Consistency model to check, instead of the one that the target promises.
    consistency: Option<String>,
}

/// The workloads that a campaign can name.
pub fn workloads() -> Vec<WorkloadKind> {
    workloads_with_help().into_iter().map(|(kind, _)| kind).collect()
}

/// Like [`workloads`], with the help for each.
pub fn workloads_with_help() -> Vec<(WorkloadKind, Help)> {
    vec![
        (
            WorkloadKind {
                name: "register",
                summary: "reads, writes and compare-and-sets of single keys; by default each key must be linearizable",
                needs: "read, write, cas",
                build: Box::new(Register::build),
            },
            Help::of::<register::Options>(
                "workloads: [{register: {keys: 2, cas: 0, consistency: sequential}}]",
            ),
        ),
        (
            WorkloadKind {
                name: "set",
                summary: "adds elements to sets and reads whole sets: no acknowledged element may be missing",
                needs: "set.add, set.read",
                build: Box::new(Set::build),
            },
            Help::of::<WithConsistency<set::Options>>("workloads: [{set: {keys: 1, reads: 0.5}}]"),
        ),
        (
            WorkloadKind {
                name: "append",
                summary: "transactions that append to lists and read them, checked as Elle does",
                needs: "append.txn",
                build: Box::new(Append::build),
            },
            Help::of::<WithConsistency<append::Options>>(
                "workloads: [{append: {length_max: 8, consistency: serializable}}]",
            ),
        ),
        (
            WorkloadKind {
                name: "lock",
                summary: "locks with leases: never two holders at a time; with `fenced`, no write with an old token",
                needs: "lock.acquire, lock.renew, lock.release; fenced: lock.write",
                build: Box::new(Lock::build),
            },
            Help::of::<lock::Options>("workloads: [{lock: {fenced: true, ttl: 1s}}]"),
        ),
        (
            WorkloadKind {
                name: "queue",
                summary: "FIFO queues: no element may be lost, duplicated or out of order",
                needs: "queue.enqueue, queue.dequeue",
                build: Box::new(Queue::build),
            },
            Help::of::<WithConsistency<queue::Options>>("workloads: [{queue: {keys: 2}}]"),
        ),
        (
            WorkloadKind {
                name: "log",
                summary: "sends messages to logs and polls them, as in Kafka: none may be lost, duplicated or reordered",
                needs: "log.send, log.poll, log.assign",
                build: Box::new(Log::build),
            },
            Help::of::<WithConsistency<log::Options>>(
                "{targets: [examples/kafka-log/target.yaml], workloads: [{log: {subscribe: true}}]}",
            ),
        ),
        (
            WorkloadKind {
                name: "counter",
                summary: "adds numbers to counters and reads the sums: each must be possible",
                needs: "counter.add, counter.read",
                build: Box::new(Counter::build),
            },
            Help::of::<WithConsistency<counter::Options>>("workloads: [{counter: {negative: 0}}]"),
        ),
        (
            WorkloadKind {
                name: "unique-ids",
                summary: "generates identifiers: none may occur twice",
                needs: "ids.generate",
                build: Box::new(UniqueIds::build),
            },
            Help::of::<unique_ids::Options>("{targets: [etcd], workloads: [unique-ids]}"),
        ),
        (
            WorkloadKind {
                name: "wr",
                summary: "transactions that read and write several keys",
                needs: "wr.txn",
                build: Box::new(Wr::build),
            },
            Help::of::<WithConsistency<wr::Options>>("workloads: [{wr: {consistency: snapshot-isolation}}]"),
        ),
        (
            WorkloadKind {
                name: "internal",
                summary: "transactions that write a key several times and must see their own writes",
                needs: "wr.txn",
                build: Box::new(Wr::build_internal),
            },
            Help::of::<WithConsistency<wr::Options>>("workloads: [{internal: {length_max: 2}}]"),
        ),
        (
            WorkloadKind {
                name: "predicates",
                summary: "transactions that insert and delete rows, and select them by predicates: finds phantoms",
                needs: "rows.txn",
                build: Box::new(Predicates::build),
            },
            Help::of::<WithConsistency<predicates::Options>>(
                "workloads: [{predicates: {rows: 4, consistency: serializable}}]",
            ),
        ),
        (
            WorkloadKind {
                name: "ordered-map",
                summary: "scans in both directions with limits and open bounds, deletes that answer what they found, and deletes of ranges",
                needs: "map.read, map.write, map.delete, map.scan; range_deletes: map.delete-range",
                build: Box::new(OrderedMap::build),
            },
            Help::of::<WithConsistency<ordered_map::Options>>("workloads: [{ordered-map: {rows: 4}}]"),
        ),
        (
            WorkloadKind {
                name: "isolation",
                summary: "interleaves a few transactions for each anomaly, and prints which the isolation level prevents",
                needs: "isolation.txn",
                build: Box::new(Isolation::build),
            },
            Help::of::<WithConsistency<isolation::Options>>(
                "{targets: [examples/postgresql/target.yaml], workloads: [isolation], concurrency: 4}",
            ),
        ),
        (
            WorkloadKind {
                name: "bank",
                summary: "transfers money between accounts and reads all balances: the total must stay the same",
                needs: "bank.transfer, bank.read",
                build: Box::new(Bank::build),
            },
            Help::of::<WithConsistency<bank::Options>>("workloads: [{bank: {accounts: 4}}]"),
        ),
        (
            WorkloadKind {
                name: "long-fork",
                summary: "writes each key of a group once and reads whole groups: readers must agree on the order of the writes",
                needs: "wr.txn",
                build: Box::new(LongFork::build),
            },
            Help::of::<WithConsistency<long_fork::Options>>("workloads: [{long-fork: {groups: 2}}]"),
        ),
        (
            WorkloadKind {
                name: "causal",
                summary: "chains of reads and writes across keys and nodes: a client that sees an effect must see its causes",
                needs: "read, write",
                build: Box::new(Causal::build),
            },
            Help::of::<WithConsistency<causal::Options>>("workloads: [{causal: {keys: 3}}]"),
        ),
        (
            WorkloadKind {
                name: "causal-reverse",
                summary: "adds elements one after the other: a client that sees a later one must see the earlier ones",
                needs: "set.add, set.read",
                build: Box::new(CausalReverse::build),
            },
            Help::of::<WithConsistency<causal_reverse::Options>>("workloads: [{causal-reverse: {keys: 1}}]"),
        ),
        (
            WorkloadKind {
                name: "session",
                summary: "clients move from node to node: each must see its own writes, and never an older state than before",
                needs: "read, write",
                build: Box::new(Causal::build_session),
            },
            Help::of::<WithConsistency<causal::Options>>("workloads: [{session: {stay: 1}}]"),
        ),
        (
            WorkloadKind {
                name: "monotonic",
                summary: "increments counters and reads several of them: no read may see an older state than an earlier one",
                needs: "counter.increment, counter.read",
                build: Box::new(Monotonic::build),
            },
            Help::of::<WithConsistency<monotonic::Options>>("workloads: [{monotonic: {keys: 2}}]"),
        ),
        (
            WorkloadKind {
                name: "write-skew",
                summary: "pairs of inserts that exclude each other: at most one may succeed (write skew, Adya's G2)",
                needs: "skew.insert",
                build: Box::new(WriteSkew::build),
            },
            Help::of::<WithConsistency<write_skew::Options>>("workloads: [write-skew]"),
        ),
        (
            WorkloadKind {
                name: "watch",
                summary: "changes keys and watches them: every watcher must receive each change once and in order",
                needs: "watch.change, watch.watch",
                build: Box::new(Watch::build),
            },
            Help::of::<watch::Options>("{targets: [etcd], workloads: [{watch: {bookmarks: true}}]}"),
        ),
        (
            WorkloadKind {
                name: "replicas",
                summary: "transactions with several puts: all nodes must have the same data at the same revision",
                needs: "watch.change, replica.digest; old_reads: replica.change",
                build: Box::new(Replicas::build),
            },
            Help::of::<replicas::Options>("{targets: [etcd], workloads: [{replicas: {keys: 10}}]}"),
        ),
        (
            WorkloadKind {
                name: "lease",
                summary: "keys under leases that are not renewed: they must expire neither early nor much too late",
                needs: "lease.grant, lease.read",
                build: Box::new(Lease::build),
            },
            Help::of::<lease::Options>("{targets: [etcd], workloads: [{lease: {time_to_live: 2s}}]}"),
        ),
        (
            WorkloadKind {
                name: "prefix",
                summary: "writes and reads many keys of a store that may lose its latest writes: after a crash it must be as it was at one moment",
                needs: "read, write",
                build: Box::new(Prefix::build),
            },
            Help::of::<WithConsistency<prefix::Options>>("workloads: [{prefix: {keys: 20}}]"),
        ),
        (
            WorkloadKind {
                name: "mix",
                summary: "several workloads at once, each with its own clients and checks: `{of: [register, append]}`",
                needs: "what its parts need",
                build: Box::new(Mix::build),
            },
            Help::of::<mix::Options>(
                "{workloads: [{mix: {of: [register, {lock: {fenced: true}}]}}], concurrency: 2n}",
            ),
        ),
    ]
}
