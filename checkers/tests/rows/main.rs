//! Deletes, scans and predicate reads: the checker against a twin that tries every order, and the names of anomalies.
//!
//! `SQUALL_HISTORIES` sets the number of random histories.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod examples;
mod objects;
mod twin;

use squall_checkers::bench::Dice;
use squall_checkers::{Budget, Check, Reading, Transactions, Valid, Verdict, model, txn};
use squall_history::{Builder, Event, EventKind, History, Order, Value};

use twin::{Ended, Filter, Step, Txn};

const MODELS: [&str; 10] = [
    "read-committed",
    "repeatable-read",
    "monotonic-snapshot-read",
    "prefix",
    "snapshot-isolation",
    "strong-session-snapshot-isolation",
    "strong-snapshot-isolation",
    "serializable",
    "strong-session-serializable",
    "strict-serializable",
];

fn histories(usual: u64) -> u64 {
    std::env::var("SQUALL_HISTORIES").map_or(usual, |count| count.parse().unwrap())
}

/// A process, a span, a function, an argument, an outcome and an answer.
type Recorded = (u32, (u64, u64), &'static str, Value, EventKind, Value);

fn history(all: &[Recorded], revisions: &[Option<i64>]) -> History {
    let mut events = Vec::new();
    for (at, (process, (begin, end), f, input, kind, output)) in all.iter().cloned().enumerate() {
        let event = |kind, time, value, revision: Option<i64>| {
            let meta = revision.map(|_| Box::new(squall_history::Meta { revision, ..Default::default() }));
            Event { kind, process, time, intended: time, f: f.into(), key: Value::Nil, value, meta }
        };
        events.push(event(EventKind::Invoke, begin, input, None));
        events.push(event(kind, end, output, revisions.get(at).copied().flatten()));
    }
    events.sort_by_key(|event| (event.time, event.kind));
    let mut builder = Builder::new(Order::AsGiven);
    events.into_iter().for_each(|event| builder.push(event).unwrap());
    builder.finish().unwrap()
}

fn written(step: &Step, is_answer: bool) -> Value {
    let list = |items: &[Value]| Value::list(items.to_vec());
    match step {
        Step::Put(key, Some(value)) => list(&["insert".into(), (*key).into(), (*value).into()]),
        Step::Put(key, None) => list(&["delete".into(), (*key).into()]),
        Step::Get(key, seen) => list(&["r".into(), (*key).into(), seen.filter(|_| is_answer).into()]),
        Step::Has(key) => {
            let found = Value::map(vec![("found".into(), true.into())]);
            list(&["delete".into(), (*key).into(), found])
        }
        Step::List(keys) => {
            let keys = Value::list(Vec::from_iter(keys.iter().map(|&key| key.into())));
            list(&["scan".into(), Value::Nil, if is_answer { keys } else { Value::Nil }])
        }
        Step::Find(filter, rows) => {
            let parts = |parts: &[(&str, Value)]| {
                Value::map(parts.iter().map(|(name, it)| ((*name).into(), it.clone())).collect())
            };
            let predicate = match *filter {
                Filter::After(key) => parts(&[("after", key.into())]),
                Filter::LastThrough(key) => {
                    parts(&[("through", key.into()), ("limit", 1.into()), ("reverse", true.into())])
                }
                Filter::All => "true".into(),
                Filter::Equal(value) => list(&["=".into(), value.into()]),
                Filter::Odd => list(&["mod".into(), 2.into(), 1.into()]),
                Filter::From(key) => list(&["range".into(), key.into(), Value::Nil]),
                Filter::First => list(&["range".into(), Value::Nil, Value::Nil, 1.into()]),
            };
            let rows = Value::map(rows.iter().map(|&(key, value)| (key.into(), value.into())).collect());
            let f = if predicate.as_map().is_some() { "scan" } else { "rp" };
            list(&[f.into(), predicate, if is_answer { rows } else { Value::Nil }])
        }
    }
}

fn recorded(txn: &Txn) -> Recorded {
    // A delete that has found its row is two steps of the twin.
    let is_own = |at: &usize| *at == 0 || !matches!(txn.steps[at - 1], Step::Has(_));
    let steps = |is_answer| {
        Value::list(Vec::from_iter(
            (0..txn.steps.len()).filter(is_own).map(|at| written(&txn.steps[at], is_answer)),
        ))
    };
    let (kind, output) = match txn.ended {
        Ended::Ok => (EventKind::Ok, steps(true)),
        Ended::Failed => (EventKind::Fail, Value::Nil),
        Ended::Unknown => (EventKind::Info, Value::Nil),
    };
    (txn.process, txn.span, "txn", steps(false), kind, output)
}

/// Each step reads one of the last few states, so that most histories satisfy some models and violate others.
fn draw(dice: &mut Dice) -> (Vec<Txn>, twin::State) {
    let mut roll = |sides: u64| dice.roll(sides) as i64;
    let initial: twin::State = [0, 1, 2].map(|_| (roll(4) == 0).then(|| roll(3)));
    let (mut states, mut free, mut txns) = (vec![initial], [0; 3], Vec::new());
    let mut processes = [0, 1, 2];
    for number in 0..3 + roll(3) {
        let client = roll(3) as usize;
        let begin = free[client].max(10 * number as u64) + 1 + roll(8) as u64;
        free[client] = begin + 1 + roll(25) as u64;
        let (mut lag, mut own, mut steps) = (roll(3), Vec::<(i64, Option<i64>)>::new(), Vec::new());
        for _ in 0..=roll(4) {
            lag = if roll(3) == 0 { roll(3) } else { lag };
            let mut state = states[states.len().saturating_sub(1 + lag as usize)];
            own.iter().filter(|_| roll(30) > 0).for_each(|&(key, value)| state[key as usize] = value);
            let key = roll(3);
            let filter = [
                Filter::All,
                Filter::Equal(roll(3)),
                Filter::Odd,
                Filter::From(key),
                Filter::First,
                Filter::After(key),
                Filter::LastThrough(key),
            ];
            let filter = filter[roll(7) as usize];
            let step = roll(8);
            if step == 2 && state[key as usize].is_some() && roll(2) == 0 {
                steps.push(Step::Has(key));
            }
            steps.push(match step {
                7 => Step::List(Filter::All.apply(&state).iter().map(|row| row.0).collect()),
                0 | 1 => Step::Put(key, Some(roll(4))),
                2 => Step::Put(key, None),
                3 => Step::Get(key, state[key as usize]),
                _ => Step::Find(filter, filter.apply(&state)),
            });
            if let Some(&Step::Put(key, value)) = steps.last() {
                own.push((key, value));
            }
        }
        let ended = [Ended::Failed, Ended::Unknown, Ended::Unknown]
            .get(roll(14) as usize)
            .copied()
            .unwrap_or(Ended::Ok);
        if ended == Ended::Ok || roll(2) == 0 {
            let mut state = states[states.len() - 1];
            own.iter().for_each(|&(key, value)| state[key as usize] = value);
            states.push(state);
        }
        txns.push(Txn { process: processes[client], span: (begin, free[client]), ended, steps });
        processes[client] += if ended == Ended::Unknown { 3 } else { 0 };
    }
    (txns, initial)
}

fn judge(history: &History, name: &str, initial: Value) -> Verdict {
    Transactions { model: model(name), reading: Reading { initial, realtime: true } }
        .check(history, &Budget::default())
}

#[test]
fn every_model_agrees_with_its_definition_and_proves_its_verdict() {
    let mut dice = Dice::new(1);
    let mut counts = [[0u64; 2]; MODELS.len()];
    for number in 0..histories(1500) {
        let (txns, initial) = draw(&mut dice);
        let history = history(&txns.iter().map(recorded).collect::<Vec<_>>(), &[]);
        if !txns.iter().any(|txn| txn.ended == Ended::Ok) || !squall_checkers::internal::has_rows(&history) {
            continue;
        }
        let rows = Value::map(
            (0..).zip(initial).filter_map(|(key, value)| Some((Value::Int(key), value?.into()))).collect(),
        );
        let strongest = judge(&history, "strongest", rows.clone());
        for (name, counts) in MODELS.iter().zip(&mut counts) {
            let (holds, verdict) = (twin::holds(&txns, initial, name), judge(&history, name, rows.clone()));
            let about = || format!("history {number}, {name}: {txns:#?} from {initial:?}: {verdict:?}");
            assert_eq!(verdict.valid, if holds { Valid::Yes } else { Valid::No }, "{}", about());
            assert_eq!(
                strongest.details["models"][name],
                if holds { "holds" } else { "violated" },
                "{}",
                about()
            );
            for anomaly in &verdict.anomalies {
                assert!(txn::strongest::is_forbidden(name, &anomaly.kind), "{}", about());
                assert!(!anomaly.explanation.starts_with("No order"), "{}", about());
            }
            let mut certificate = verdict.certificate.clone().unwrap_or_else(|| panic!("{}", about()));
            assert_eq!(txn::verify::verify(&history, &certificate), Ok(()), "{}", about());
            counts[usize::from(holds)] += 1;
            // The same proof must fail for a model with the opposite answer.
            let other = if holds { "strict-serializable" } else { "read-committed" };
            if twin::holds(&txns, initial, other) != holds {
                certificate.body["consistency"] = other.into();
                assert!(txn::verify::verify(&history, &certificate).is_err(), "{other}: {}", about());
            }
        }
    }
    assert!(counts.iter().flatten().all(|&count| count > 30), "{counts:?}");
}
