use squall_checkers::Valid;
use squall_engine::generator::Context;
use squall_engine::seed::Seed;
use squall_history::{Builder, Event, EventKind, Order, Phase, ProcessInfo, Value};

use super::*;

/// A process, and the name and the value of each step of its transaction on one key. The value 0 is nil.
type Txn = (u32, Vec<(&'static str, i64)>);

fn number(value: i64) -> Value {
    if value == 0 { Value::Nil } else { value.into() }
}

/// Transactions one after the other, and after a `pause` a final read.
fn history(txns: &[Txn], pause: Duration, seen: Value) -> History {
    let step = |f: &str, value| Value::list([f.into(), 1.into(), value]);
    let begun = 1000 + pause.as_nanos() as u64;
    let main = (0..).step_by(2).zip(txns).map(|(time, (process, steps))| {
        (time, *process, Vec::from_iter(steps.iter().map(|(f, value)| step(f, number(*value)))))
    });
    let mut builder = Builder::new(Order::ByTime);
    for (start, process, steps) in main.chain([(begun, 9, vec![step("r", seen)])]) {
        for (kind, time) in [(EventKind::Invoke, start), (EventKind::Ok, start + 1)] {
            let (f, key, value) = ("txn".into(), Value::Nil, Value::list(steps.clone()));
            builder.push(Event { kind, process, time, intended: time, f, key, value, meta: None }).unwrap();
        }
    }
    builder.history_mut().phases.push(Phase { time: begun, name: "final".into() });
    builder.finish().unwrap()
}

fn judged(consistency: &str, txns: &[Txn], pause: Duration, seen: Value) -> Valid {
    Losses::new(model(consistency).unwrap()).check(&history(txns, pause, seen), &Budget::default()).valid
}

/// The definition: whether the transactions have an order that ends with `seen`, in which each comes after those that it has read
/// from and, with `sessions`, after the earlier ones of its process.
fn can_end_with(left: &[Txn], value: i64, seen: i64, sessions: bool) -> bool {
    left.is_empty() && value == seen
        || left.iter().enumerate().any(|(at, (process, steps))| {
            let rest = [&left[..at], &left[at + 1..]].concat();
            let is_unwritten = |read: i64| rest.iter().any(|(_, other)| other.contains(&("w", read)));
            let must_wait = steps.iter().any(|(f, read)| *f == "r" && is_unwritten(*read))
                || sessions && left[..at].iter().any(|(other, _)| other == process);
            let written = steps.iter().find(|(f, _)| *f == "w").map_or(value, |(_, it)| *it);
            !must_wait && can_end_with(&rest, written, seen, sessions)
        })
}

#[test]
fn a_write_is_lost_exactly_if_no_order_ends_with_the_final_value() {
    let mut lost = 0;
    for seed in 0..400 {
        let rng = &mut Context::new(Seed(seed), 0, 1, 0, 0, 0).rng;
        let (mut txns, mut values) = (Vec::new(), vec![0]);
        for fresh in 1..=4 {
            let (read, write) = (("r", values[rng.below(values.len() as u64) as usize]), ("w", fresh));
            let steps = [vec![read], vec![write], vec![read, write]][rng.below(3) as usize].clone();
            values.extend(steps.contains(&write).then_some(fresh));
            txns.push((rng.below(3) as u32, steps));
        }
        let seen = values[rng.below(values.len() as u64) as usize];
        for (consistency, sessions) in [("serializable", false), ("causal", true)] {
            let expected = match can_end_with(&txns, 0, seen, sessions) {
                false => Valid::No,
                true if !sessions && values.last() != Some(&seen) => Valid::Unknown,
                true => Valid::Yes,
            };
            assert_eq!(
                judged(consistency, &txns, SETTLE, number(seen)),
                expected,
                "{consistency} {txns:?} {seen}"
            );
            lost += usize::from(expected == Valid::No);
        }
    }
    assert!((200..600).contains(&lost), "{lost}");
}

#[test]
fn an_element_is_lost_only_after_the_wait() {
    let txns = [(0, vec![("append", 1)]), (1, vec![("append", 2)])];
    let list = |all: &[i64]| Value::list(Vec::from_iter(all.iter().copied().map(number)));
    assert_eq!(judged("read-committed", &txns, SETTLE, list(&[2, 1])), Valid::Yes);
    assert_eq!(judged("read-committed", &txns, SETTLE, list(&[2])), Valid::No);
    assert_eq!(judged("read-committed", &txns, SETTLE / 2, list(&[2])), Valid::Unknown);
}

#[test]
fn a_causal_store_may_reorder_only_the_writes_of_different_nodes() {
    let txns = [(0, vec![("w", 1)]), (1, vec![("w", 2)])];
    for (nodes, expected) in [(["n1", "n2"], Valid::Yes), (["n1", "n1"], Valid::Unknown)] {
        let mut history = history(&txns, SETTLE, 1.into());
        let on = |(node, process): (&str, u32)| ProcessInfo {
            time: 0,
            process,
            worker: process,
            node: node.into(),
        };
        history.processes = nodes.into_iter().zip(0..).map(on).collect();
        assert_eq!(Losses::new(model("causal").unwrap()).check(&history, &Budget::default()).valid, expected);
    }
}

#[test]
fn the_search_for_the_strongest_model_finds_losses_too() {
    let kind = crate::workloads().into_iter().find(|kind| kind.name == "append").unwrap();
    let workload = (kind.build)(&serde_json::json!({})).unwrap();
    let history = history(&[(0, vec![("append", 1)])], workload.settle("strongest"), Value::Nil);
    assert_eq!(workload.checks("strongest").unwrap()[0].check(&history, &Budget::default()).valid, Valid::No);
}

#[test]
fn a_deleted_row_is_not_lost() {
    let txns = [(0, vec![("w", 1)]), (0, vec![("delete", 0)])];
    assert_eq!(judged("causal", &txns, SETTLE, Value::Nil), Valid::Yes);
    assert_eq!(judged("causal", &txns, SETTLE, 1.into()), Valid::No);
}
