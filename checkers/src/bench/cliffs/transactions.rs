//! A store with versions and several isolation levels, and a violation of each.

use std::collections::BTreeMap;

use squall_history::Value;

use super::play::{Played, Subject, Turn, played};

const NIL: Value = Value::Nil;
/// The keys that are in use at a time, and after how many operations the oldest is replaced.
const KEYS: i64 = 8;
const KEY_LIFE: u32 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Data {
    Lists,
    Registers,
    /// Transactions also delete rows, and select them by key and value.
    Rows,
    /// The same, but the keys are never replaced.
    #[cfg(test)]
    SameRows,
    /// Single reads, writes, deletes and scans of 32 keys.
    Map,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Isolation {
    Serial,
    /// Serial, but a few transactions take effect before their invocation.
    Early,
    Snapshots,
    ReadCommitted,
}

/// The versions of each key, with the times of their commits.
type Versions = BTreeMap<i64, Vec<(u64, Value)>>;

fn step(f: &str, what: impl Into<Value>, value: Value) -> Value {
    Value::list([f.into(), what.into(), value])
}

fn at(versions: &Versions, key: i64, time: u64) -> Value {
    let version = versions.get(&key).and_then(|all| all.iter().rfind(|(commit, _)| *commit <= time));
    version.map_or(NIL, |(_, value)| value.clone())
}

pub(super) fn store(data: Data, isolation: Isolation) -> Subject {
    let mut versions = Versions::new();
    let play = move |turn: &mut Turn<'_>| match data {
        Data::Map => single(&mut versions, turn),
        _ => transaction(&mut versions, turn, data, isolation),
    };
    Subject { is_early: isolation == Isolation::Early, ..Subject::new(play, move |_| lie(data, isolation)) }
}

fn single(versions: &mut Versions, turn: &mut Turn<'_>) -> Played {
    let key = turn.roll(32);
    let (f, value) = match turn.roll(5) {
        0 => return Played { key: key.into(), ..played("read", NIL, at(versions, key, turn.now)) },
        1 => {
            let rows =
                (key..key + 8).map(|key| (key, at(versions, key, turn.now))).filter(|row| !row.1.is_nil());
            let rows: Vec<Value> = rows.map(|(key, value)| Value::list([key.into(), value])).collect();
            return played("scan", vec![key.into(), (key + 8).into()], rows);
        }
        2 => ("delete", NIL),
        _ => ("write", i64::from(turn.number).into()),
    };
    if turn.happens {
        versions.insert(key, vec![(turn.now, value.clone())]);
    }
    Played { key: key.into(), ..played(f, value, NIL) }
}

fn transaction(versions: &mut Versions, turn: &mut Turn<'_>, data: Data, isolation: Isolation) -> Played {
    let (data, first) = match data {
        #[cfg(test)]
        Data::SameRows => (Data::Rows, 0),
        _ => (data, i64::from(turn.number / KEY_LIFE)),
    };
    let (mut own, mut asked, mut answered) = (BTreeMap::<i64, Value>::new(), Vec::new(), Vec::new());
    for number in 0..=turn.roll(4) {
        let snapshot = match isolation {
            Isolation::Serial | Isolation::Early => turn.now,
            Isolation::Snapshots => turn.begin,
            Isolation::ReadCommitted => turn.begin + (turn.now - turn.begin) * number as u64 / 3,
        };
        let seen = |key: i64| own.get(&key).cloned().unwrap_or_else(|| at(versions, key, snapshot));
        let (key, new) = (first + turn.roll(KEYS as u64), Value::Int(5 * i64::from(turn.number) + number));
        let (done, written) = match (turn.roll(if data == Data::Rows { 6 } else { 4 }), data) {
            (0 | 1, Data::Lists) => {
                let list = [seen(key).as_list().unwrap_or_default(), std::slice::from_ref(&new)].concat();
                (step("append", key, new), Some(Value::list(list)))
            }
            (0 | 1, _) => (step("w", key, new.clone()), Some(new)),
            (2, Data::Rows) => (step("delete", key, NIL), Some(NIL)),
            (2 | 3, _) => (step("r", key, seen(key)), None),
            _ => {
                let modulus = 1 + turn.roll(2);
                let range = Value::list(["range".into(), key.into(), (key + 4).into()]);
                let predicate =
                    vec!["and".into(), range, Value::list(["mod".into(), modulus.into(), 0.into()])];
                let rows = (key..key + 4)
                    .filter(|&key| seen(key).as_int().is_some_and(|value| value % modulus == 0));
                (
                    step(
                        "rp",
                        predicate,
                        Value::list(rows.map(|key| Value::list([key.into(), seen(key)])).collect::<Vec<_>>()),
                    ),
                    None,
                )
            }
        };
        asked.push(if written.is_some() { done.clone() } else { unanswered(&done) });
        answered.push(done);
        own.extend(written.map(|value| (key, value)));
    }
    let is_late =
        |key: &i64| versions.get(key).and_then(|all| all.last()).is_some_and(|last| last.0 > turn.begin);
    if isolation == Isolation::Snapshots && own.keys().any(is_late) {
        return Played { output: None, ..played("txn", asked, NIL) };
    }
    for (key, value) in own.into_iter().filter(|_| turn.happens) {
        versions.entry(key).or_default().push((turn.now, value));
    }
    played("txn", asked, answered)
}

/// A reading step as its invocation has it.
fn unanswered(done: &Value) -> Value {
    Value::list([&done.as_list().unwrap_or_default()[..2], &[NIL]].concat())
}

/// An anomaly on two keys of its own that this level forbids, and the next weaker one allows.
fn lie(data: Data, isolation: Isolation) -> Vec<Played> {
    let [a, b] = [-1, -2];
    let write = |key: i64| step(if data == Data::Lists { "append" } else { "w" }, key, 1.into());
    let range = |key: i64| Value::list([key.into(), (key + 1).into()]);
    let read = |key: i64, finds: bool| match data {
        Data::Lists => step("r", key, finds.then(|| vec![1.into()]).into()),
        Data::Registers => step("r", key, finds.then_some(1).into()),
        _ => step(
            "scan",
            range(key),
            Value::list(Vec::from_iter(finds.then(|| Value::list([key.into(), 1.into()])))),
        ),
    };
    let txns = match isolation {
        _ if data == Data::Map => {
            return vec![
                Played { key: a.into(), ..played("write", 1, NIL) },
                played("scan", range(a), Vec::new()),
            ];
        }
        Isolation::Serial | Isolation::Early => [[read(a, false), write(b)], [read(b, false), write(a)]],
        Isolation::Snapshots => [[write(a), write(b)], [read(a, true), read(b, false)]],
        Isolation::ReadCommitted => [[write(a), read(b, true)], [write(b), read(a, true)]],
    };
    let asked =
        |done: &Value| if [write(a), write(b)].contains(done) { done.clone() } else { unanswered(done) };
    txns.map(|steps| played("txn", steps.iter().map(asked).collect::<Vec<_>>(), steps.to_vec())).into()
}
