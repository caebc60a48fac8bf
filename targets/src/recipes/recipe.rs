//! Dispatches operations to their recipes.

use squall_engine::{Completion, Operation};

use super::steps::not_asked;
use super::{Guarded, bank, counter, map, queue, rows, skew, txn};

/// Does an operation by its recipe.
pub(crate) async fn invoke(store: &mut dyn Guarded, op: &Operation) -> Completion {
    let done = match (op.on, &*op.f) {
        ("append" | "wr", "txn") => txn::run(store, op).await,
        ("rows", "txn") => rows::run(store, op).await,
        ("map", "delete-range") => map::delete_range(store, op).await,
        ("queue", "enqueue") => queue::enqueue(store, op).await,
        ("queue", "dequeue") => queue::dequeue(store, op).await,
        ("counter", "read") => counter::read(store, op).await,
        ("counter", "add" | "increment") => counter::add(store, op).await,
        ("bank", "read") => bank::read(store, op).await,
        ("bank", "transfer") => bank::transfer(store, op).await,
        ("skew", "insert") => skew::insert(store, op).await,
        (on, f) => Err(not_asked(format!("this client does not support `{f}` on a {on}"))),
    };
    done.unwrap_or_else(|completion| completion)
}

/// Whether both the etcd and Raft KV clients support this function, natively or through a recipe.
pub(crate) fn is_known(f: &str) -> bool {
    const FUNCTIONS: [&str; 26] = [
        "read",
        "write",
        "cas",
        "set.add",
        "set.read",
        "append.txn",
        "wr.txn",
        "rows.txn",
        "map.read",
        "map.write",
        "map.delete",
        "map.scan",
        "map.delete-range",
        "queue.enqueue",
        "queue.dequeue",
        "counter.read",
        "counter.add",
        "counter.increment",
        "ids.generate",
        "bank.read",
        "bank.transfer",
        "skew.insert",
        "lock.acquire",
        "lock.renew",
        "lock.release",
        "lock.write",
    ];
    FUNCTIONS.contains(&f)
}
