//! Final reads that several workloads share.

use std::collections::{BTreeMap, VecDeque};

use squall_engine::Operation;
use squall_engine::generator::{Context, Generator, KeyPool, Next};
use squall_history::{Event, EventKind, ProcessId, Value};

/// Reads every key of the pool with the function `read` of this kind of object.
pub(crate) fn of_keys(keys: KeyPool, on: &'static str) -> Option<Box<dyn Generator>> {
    each_key(keys, move |key| Operation::read(&"read".into(), key.into(), Value::Nil).on(on))
}

/// Like [`of_keys`], but reads every key on each of the `nodes`.
pub(crate) fn on_every_node(mut keys: KeyPool, on: &'static str, nodes: usize) -> Option<Box<dyn Generator>> {
    let read = move |key: i64, node| Operation::read(&"read".into(), key.into(), Value::Nil).on(on).at(node);
    listed(move |now| {
        keys.lived(now).into_iter().flat_map(|key| (0..nodes).map(move |node| read(key, node))).collect()
    })
}

/// Reads every key of the pool in a transaction of its own.
pub(crate) fn in_transactions(keys: KeyPool, on: &'static str) -> Option<Box<dyn Generator>> {
    each_key(keys, move |key| reading(on, [key]))
}

/// A transaction that only reads these keys.
pub(crate) fn reading(on: &'static str, keys: impl IntoIterator<Item = i64>) -> Operation {
    let steps = keys.into_iter().map(|key| Value::list([Value::str("r"), key.into(), Value::Nil]));
    Operation::read(&"txn".into(), Value::Nil, Value::list(steps.collect::<Vec<_>>())).on(on)
}

/// One operation for every key that was in use.
pub(crate) fn each_key(
    mut keys: KeyPool,
    read: impl Fn(i64) -> Operation + Send + 'static,
) -> Option<Box<dyn Generator>> {
    listed(move |now| keys.lived(now).into_iter().map(read).collect())
}

/// Each of these operations until it succeeds, by whichever worker is free. `list` gets the time at which they begin.
pub(crate) fn listed(
    list: impl FnOnce(u64) -> Vec<Operation> + Send + 'static,
) -> Option<Box<dyn Generator>> {
    Some(Box::new(Listed { list: Some(list), left: VecDeque::new(), open: BTreeMap::new() }))
}

struct Listed<F> {
    list: Option<F>,
    left: VecDeque<Operation>,
    // Open operations that the engine does not repeat, because they change something.
    open: BTreeMap<ProcessId, Operation>,
}

impl<F> std::fmt::Debug for Listed<F> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Listed").field("left", &self.left).finish_non_exhaustive()
    }
}

impl<F: FnOnce(u64) -> Vec<Operation> + Send> Generator for Listed<F> {
    fn next(&mut self, ctx: &mut Context) -> Next {
        if let Some(list) = self.list.take() {
            self.left = list(ctx.time).into();
        }
        let Some(op) = self.left.pop_front() else { return Next::Done };
        if !op.read_only {
            self.open.insert(ctx.process, op.clone());
        }
        Next::Op(op, ctx.due)
    }

    fn update(&mut self, event: &Event) {
        if let Some(op) = self.open.remove(&event.process).filter(|_| event.kind != EventKind::Ok) {
            self.left.push_back(op);
        }
    }

    fn listens(&self) -> bool {
        true
    }
}
