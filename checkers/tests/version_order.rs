//! The check with a given order of versions against its definition: some execution explains the history.

use serde_json::json;
use squall_checkers::consistency::model;
use squall_checkers::txn::random::Random;
use squall_checkers::txn::strongest::Reading;
use squall_checkers::txn::version_order::{KnownVersions, MODELS, VersionOrder};
use squall_checkers::{Budget, Check, Valid};
use squall_history::Value;
use squall_history::import::{Options, read};

#[derive(Clone, Debug)]
struct Txn {
    process: u64,
    start: u64,
    end: u64,
    outcome: &'static str,
    commit: u64,
    /// Whether it writes, the key, and the value; 0 is the initial one.
    steps: Vec<(bool, usize, u64)>,
}

fn random_history(random: &mut Random) -> Vec<Txn> {
    let (mut txns, mut free, mut values) = (Vec::new(), [0; 8], [vec![0], vec![0]]);
    for t in 0..2 + random.below(3) {
        let outcome =
            ["ok", "ok", "ok", "ok", "fail", "info"][if t == 0 { 0 } else { random.below(6) as usize }];
        let process = if outcome == "info" { 3 + t } else { random.below(3) };
        let start = free[process as usize] + random.below(4);
        let end = start + 1 + random.below(4);
        free[process as usize] = end + 1;
        let steps = (0..=random.below(3)).map(|i| {
            let (writes, key, value) =
                (random.one_in(2), random.below(2) as usize, random.below(9) * 100 + t * 10 + i + 1);
            values[key].extend(writes.then_some(value));
            (writes, key, value)
        });
        let steps = steps.collect();
        txns.push(Txn { process, start, end, outcome, commit: random.below(9) * 10 + t, steps });
    }
    for (_, key, value) in txns.iter_mut().flat_map(|txn| &mut txn.steps).filter(|step| !step.0) {
        *value = values[*key][random.below(values[*key].len() as u64) as usize];
    }
    txns
}

fn line(txn: &Txn) -> String {
    let step = |&(writes, key, value): &(bool, usize, u64)| {
        json!([
            if writes { "w" } else { "r" },
            key,
            (writes || txn.outcome == "ok" && value > 0).then_some(value)
        ])
    };
    let value: Vec<_> = txn.steps.iter().map(step).collect();
    let Txn { process, start, end, outcome, commit, .. } = txn;
    json!({"process": process, "start": start, "end": end, "type": outcome, "commit_ts": commit, "f": "txn", "value": value}).to_string() + "\n"
}

fn written(txn: &Txn, key: usize) -> Option<u64> {
    txn.steps.iter().rfind(|step| step.0 && step.1 == key).map(|step| step.2)
}

/// Whether the transactions that are left can commit after those that have, each reading from a snapshot.
fn can_commit(done: &[&Txn], left: &[&Txn], model: &str, order: VersionOrder) -> bool {
    let precedes = |a: &Txn, b: &Txn| {
        let counts =
            if model.contains("session") { a.process == b.process } else { model.starts_with("str") };
        counts && a.outcome == "ok" && a.end < b.start
    };
    let place = |txn: &Txn, key| {
        written(txn, key).map(|value| if order == VersionOrder::Values { value } else { txn.commit })
    };
    let fits = |txn: &Txn, snapshot: usize| {
        let (seen, unseen) = done.split_at(snapshot);
        let mut state = [0, 1].map(|key| seen.iter().rev().find_map(|t| written(t, key)).unwrap_or(0));
        let reads = txn.steps.iter().all(|&(writes, key, value)| {
            if writes {
                state[key] = value;
            }
            state[key] == value || txn.outcome != "ok"
        });
        let writes = (0..2).filter(|&key| written(txn, key).is_some()).all(|key| {
            unseen.iter().all(|t| written(t, key).is_none())
                && seen.iter().all(|t| place(t, key) < place(txn, key))
        });
        let is_fresh = unseen.is_empty() || model.contains("snapshot");
        reads && writes && is_fresh && !unseen.iter().chain(left).any(|t| precedes(t, txn))
    };
    left.iter().all(|txn| txn.outcome != "ok")
        || left.iter().enumerate().any(|(i, &txn)| {
            txn.outcome != "fail"
                && (0..=done.len()).any(|snapshot| fits(txn, snapshot))
                && can_commit(&[done, &[txn]].concat(), &[&left[..i], &left[i + 1..]].concat(), model, order)
        })
}

#[test]
fn cycles_decide_what_executions_do() {
    let (mut random, mut answers) = (Random::new(1), [0; 2]);
    let rounds: u32 = std::env::var("SQUALL_HISTORIES").map_or(6000, |text| text.parse().unwrap());
    for _ in 0..rounds {
        let txns = random_history(&mut random);
        let text: String = txns.iter().map(line).collect();
        let history = read(text.as_bytes(), &Options::default()).unwrap().history;
        for (name, order) in
            MODELS.into_iter().flat_map(|m| [(m, VersionOrder::Values), (m, VersionOrder::Commits)])
        {
            let reading = Reading { initial: Value::Nil, realtime: true };
            let verdict = KnownVersions { model: model(name).unwrap(), reading, order }
                .check(&history, &Budget::default());
            let holds = can_commit(&[], &Vec::from_iter(&txns), name, order);
            assert_eq!(
                verdict.valid,
                if holds { Valid::Yes } else { Valid::No },
                "{name}, {order:?}\n{text}{verdict:?}"
            );
            answers[usize::from(holds)] += 1;
        }
    }
    assert!(answers.iter().all(|&count| count > rounds * 5 / 3), "{answers:?}");
}
