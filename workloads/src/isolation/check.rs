//! Says for each anomaly whether it occurred, and holds the whole history to the promise.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use squall_checkers::txn::strongest::ReadWriteCheck;
use squall_checkers::{Budget, Check, Valid, Verdict, model};
use squall_history::{Builder, Event, EventKind, History, Op, Order, Outcome, Value};

use super::scripts::{self, Act, KEYS, SCRIPTS, TURN};
use super::{MILLISECOND, NAME, script};

#[derive(Debug)]
pub(super) struct Table {
    pub promise: ReadWriteCheck,
}

impl Check for Table {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        let mut rounds: BTreeMap<u64, Vec<Op<'_>>> = BTreeMap::new();
        history.ops().for_each(|op| rounds.entry(round_of(&op)).or_default().push(op));
        // For each script, whether its anomaly occurred in a round that was played as written.
        let mut occurred: [Option<bool>; SCRIPTS.len()] = Default::default();
        for (&round, ops) in rounds.iter().filter(|(round, ops)| is_as_written(**round, ops)) {
            let Some(model) = model(script(round).model) else { continue };
            let check = ReadWriteCheck { model, reading: self.promise.reading.clone() };
            let valid = check.check(&without_pauses(ops.iter().copied()), budget).valid;
            let its = &mut occurred[round as usize % SCRIPTS.len()];
            *its = (*its).max((valid != Valid::Unknown).then_some(valid == Valid::No));
        }
        let cells = cells(&occurred);
        let with = |cell: &str| {
            cells.iter().filter(|(_, its)| *its == cell).map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
        };
        let promised = self.promise.check(&without_pauses(history.ops()), budget);
        let mut verdict = Verdict { check: NAME.to_owned(), certificate: None, ..promised };
        if verdict.valid == Valid::Yes && !with("untested").is_empty() {
            verdict.valid = Valid::Unknown;
            verdict.reason = Some(format!(
                "{} were not tried in time; the workload needs 4 clients, 12 s, no faults, and a client that pauses when a \
                 step says so",
                with("untested")
            ));
        }
        let table: Vec<Json> = cells.iter().map(|(anomaly, cell)| json!([anomaly, cell])).collect();
        verdict.with("isolation", table)
    }
}

/// Each anomaly with `prevented`, `occurs`, `read-only` if only reads are safe from it, or `untested`.
fn cells(occurred: &[Option<bool>; SCRIPTS.len()]) -> Vec<(&'static str, &'static str)> {
    let cell = |(at, script): (usize, &scripts::Script)| {
        let with_writes = if SCRIPTS.get(at + 1).is_some_and(|next| next.writes) { at + 1 } else { at };
        let word = match (occurred[at], occurred[with_writes]) {
            (Some(true), _) => "occurs",
            (Some(false), Some(true)) => "read-only",
            (Some(false), Some(false)) => "prevented",
            _ => "untested",
        };
        (script.anomaly, word)
    };
    SCRIPTS.iter().enumerate().filter(|(_, script)| !script.writes).map(cell).collect()
}

fn steps(value: &Value) -> impl Iterator<Item = &[Value]> {
    value.as_list().unwrap_or_default().iter().filter_map(Value::as_list)
}

fn is_data(step: &[Value]) -> bool {
    !matches!(step.first().and_then(Value::as_str), Some("sleep" | "lock" | "abort"))
}

/// The round of the first key that a transaction names.
fn round_of(op: &Op<'_>) -> u64 {
    let key = steps(op.input).find(|step| is_data(step)).and_then(|step| {
        let range = || step.get(1)?.as_list()?.get(1)?.as_list()?.get(1)?.as_int();
        step.get(1)?.as_int().or_else(range)
    });
    (key.unwrap_or(0) / KEYS) as u64
}

/// Whether the rows were there, the transactions began together and paused, and all had ended when the rows were read back.
fn is_as_written(round: u64, ops: &[Op<'_>]) -> bool {
    let find = |acts: &[Act]| ops.iter().find(|op| *op.input == scripts::steps(acts, round));
    let answered = |acts| find(acts).filter(|op| op.outcome == Outcome::Ok);
    let played: Option<Vec<&Op<'_>>> = script(round).transactions.iter().map(|acts| find(acts)).collect();
    let (Some(insert), Some(played), Some(read_back)) =
        (answered(scripts::INSERT), played, answered(scripts::READ_BACK))
    else {
        return false;
    };
    let is_in_time = |op: &&Op<'_>| {
        let pauses = steps(op.input)
            .filter(|step| step[0].as_str() == Some("sleep"))
            .filter_map(|step| step[1].as_int());
        let has_paused =
            op.outcome == Outcome::Fail || op.end - op.start >= pauses.sum::<i64>() as u64 * MILLISECOND;
        let is_together = op.start.abs_diff(played[0].start) <= TURN as u64 * MILLISECOND / 2;
        has_paused && is_together && insert.completed < op.invoked && op.completed < read_back.invoked
    };
    played.iter().all(is_in_time) && played.iter().any(|op| op.outcome == Outcome::Ok)
}

/// The history of these operations with only their reads and writes.
fn without_pauses<'a>(ops: impl Iterator<Item = Op<'a>>) -> History {
    let mut events = Vec::new();
    for op in ops {
        let event = |kind, time, value: &Value| {
            let data: Vec<Value> = steps(value).filter(|step| is_data(step)).map(Value::list).collect();
            let (process, f, value) = (op.process, op.f.into(), Value::list(data));
            Event { kind, process, time, intended: time, f, key: Value::Nil, value, meta: None }
        };
        events.push((op.invoked, event(EventKind::Invoke, u64::from(op.invoked), op.input)));
        let kind = match op.outcome {
            Outcome::Ok => EventKind::Ok,
            Outcome::Fail => EventKind::Fail,
            Outcome::Info => continue,
        };
        events.push((op.completed, event(kind, u64::from(op.completed), op.output)));
    }
    events.sort_by_key(|(rank, _)| *rank);
    let mut builder = Builder::new(Order::AsGiven);
    for (_, event) in events {
        builder.push(event).expect("a process never acts after an operation without an answer");
    }
    builder.finish().expect("events in the order given are accepted when pushed")
}

#[cfg(test)]
mod tests {
    use super::super::{PLAY, READ_BACK, ROUND};
    use super::*;
    use crate::common::read_write;

    /// Plays every script on a store without any isolation, with pauses of this many milliseconds for each of the script's.
    fn unisolated(pace: u64) -> History {
        let mut events = Vec::new();
        for round in 0..SCRIPTS.len() as u64 {
            let scripted = script(round).transactions.iter().map(|acts| (PLAY, *acts));
            let all: Vec<(u64, &[Act])> =
                [(0, scripts::INSERT), (READ_BACK, scripts::READ_BACK)].into_iter().chain(scripted).collect();
            let mut done: Vec<Vec<Value>> =
                all.iter().map(|(_, acts)| scripts::steps(acts, round).as_list().unwrap().to_vec()).collect();
            let (mut timed, mut ends) = (Vec::new(), Vec::new());
            for (t, (begin, acts)) in all.iter().enumerate() {
                let mut now = round * ROUND + begin;
                for (at, act) in acts.iter().enumerate() {
                    now += if let Act::Wait(turns) = act {
                        (turns * TURN) as u64 * pace * MILLISECOND
                    } else {
                        1
                    };
                    timed.push((now, t, at, *act));
                }
                ends.push(now + 1);
            }
            timed.sort_by_key(|step| step.0);
            let mut rows = BTreeMap::new();
            for (_, t, at, act) in timed {
                let selected = |factor: i64| {
                    let rows = rows.iter().filter(|(_, value)| **value % factor == 0);
                    Value::list(
                        rows.map(|(row, value)| {
                            Value::list([(KEYS * round as i64 + row).into(), Value::Int(*value)])
                        })
                        .collect::<Vec<_>>(),
                    )
                };
                let seen = match act {
                    Act::Get(row) => rows.get(&row).copied().into(),
                    Act::All => selected(1),
                    Act::Multiples(factor) => selected(factor),
                    Act::Put(row, value) => rows.insert(row, value).map_or(value, |_| value).into(),
                    Act::Abort => rows.insert(1, 10).map_or(Value::Nil, |_| Value::Nil),
                    Act::Wait(_) | Act::Lock => Value::Nil,
                };
                done[t][at] = Value::list([&done[t][at].as_list().unwrap()[..2], &[seen]].concat());
            }
            for (t, (begin, acts)) in all.iter().enumerate() {
                let event = |kind, time, value| Event {
                    kind,
                    process: t as u32,
                    time,
                    intended: time,
                    f: "txn".into(),
                    key: Value::Nil,
                    value,
                    meta: None,
                };
                let kind =
                    if matches!(acts.last(), Some(Act::Abort)) { EventKind::Fail } else { EventKind::Ok };
                events.push(event(EventKind::Invoke, round * ROUND + begin, scripts::steps(acts, round)));
                events.push(event(kind, ends[t], Value::list(done[t].clone())));
            }
        }
        events.sort_by_key(|event| event.time);
        let mut builder = Builder::new(Order::AsGiven);
        events.into_iter().for_each(|event| builder.push(event).unwrap());
        builder.finish().unwrap()
    }

    #[test]
    fn every_anomaly_occurs_without_isolation_and_none_counts_as_prevented_without_pauses() {
        let judged = |pace, promise| {
            Table { promise: read_write(NAME, promise).unwrap().0 }
                .check(&unisolated(pace), &Budget::default())
        };
        let all_are = |verdict: &Verdict, word: &str| {
            let cells = verdict.details["isolation"].as_array().unwrap();
            assert!(cells.len() == 10 && cells.iter().all(|cell| cell[1] == word), "{cells:?}");
        };
        let (played, hurried) = (judged(1, "read-uncommitted"), judged(0, "read-uncommitted"));
        all_are(&played, "occurs");
        all_are(&hurried, "untested");
        assert_eq!(
            [played.valid, hurried.valid, judged(1, "read-committed").valid],
            [Valid::Yes, Valid::Unknown, Valid::No]
        );
    }
}
