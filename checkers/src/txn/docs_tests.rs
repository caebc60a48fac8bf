//! Checks the manual's page of models: its tables against `MODELS`, and its example histories with the checker.

use std::collections::BTreeSet;

use squall_history::EventKind::{Invoke, Ok};
use squall_history::{History, Value};

use super::any::Transactions;
use super::r#gen::Recorder;
use super::strongest::Reading;
use crate::consistency::MODELS;
use crate::{Budget, Check, Valid};

const PAGE: &str = include_str!("../../../docs/models.md");

/// The cells of the rows of all tables in `text`.
fn rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = text.lines().filter_map(|line| line.strip_prefix('|')?.strip_suffix('|'));
    lines.map(|line| line.split('|').map(str::trim).collect())
}

fn names(cell: &str) -> impl Iterator<Item = &str> {
    cell.split(", ").filter(|name| !name.is_empty())
}

/// `w(x,1)`, `a(x,1)`, `r(x,nil)`, `r(x,[1,2])`.
fn micro(text: &str) -> Value {
    let (f, rest) = text.strip_suffix(')').unwrap().split_once('(').unwrap();
    let (key, value) = rest.split_once(',').unwrap();
    let number = |t: &str| Value::Int(t.parse().unwrap());
    let value = match value.strip_prefix('[').and_then(|v| v.strip_suffix(']')) {
        Some(items) => Value::list(items.split_terminator(',').map(number).collect::<Vec<_>>()),
        None if value == "nil" => Value::Nil,
        None => number(value),
    };
    Value::list([Value::str(if f == "a" { "append" } else { f }), Value::str(key), value])
}

fn history(text: &str) -> History {
    let mut recorder = Recorder::default();
    for phase in text.split(" then ") {
        // Of each process of the phase: its transactions, in order.
        let mut processes: Vec<(u32, Vec<Value>)> = Vec::new();
        for line in phase.split("; ") {
            let (name, body) = line.split_once(": ").unwrap();
            let process = u32::from(name.as_bytes()[0]);
            let txn = Value::list(body.split(' ').map(micro).collect::<Vec<_>>());
            match processes.iter_mut().find(|p| p.0 == process) {
                Some(known) => known.1.push(txn),
                None => processes.push((process, vec![txn])),
            }
        }
        let longest = processes.iter().map(|p| p.1.len()).max().unwrap();
        for round in 0..=longest {
            for (process, txns) in &processes {
                if let Some(done) = round.checked_sub(1).and_then(|r| txns.get(r)) {
                    recorder.push(Ok, *process, "txn", done.clone());
                }
                if let Some(txn) = txns.get(round) {
                    recorder.push(Invoke, *process, "txn", txn.clone());
                }
            }
        }
    }
    recorder.finish()
}

#[test]
fn every_model_has_a_row_that_is_right() {
    for m in MODELS {
        let row = rows(PAGE).find(|row| row[0].starts_with(&format!("`{}`", m.name)));
        let row = row.unwrap_or_else(|| panic!("docs/models.md has no row for {}", m.name));
        assert_eq!(row[1], m.about);
        assert_eq!(names(row[2]).collect::<Vec<_>>(), m.implies, "what {} implies", m.name);
    }
}

#[test]
fn every_model_has_a_history_that_satisfies_it_and_one_that_violates_it() {
    let (_, examples) = PAGE.split_once("\n## Examples\n").unwrap();
    let all: BTreeSet<&str> = MODELS.iter().map(|m| m.name).collect();
    for (column, expected) in [(2, Valid::Yes), (3, Valid::No)] {
        let mut shown = BTreeSet::new();
        for row in rows(examples).skip(2) {
            let history = history(row[1].trim_matches('`'));
            for name in names(row[column]) {
                let model = MODELS.iter().find(|m| m.name == name).expect(name);
                let reading = Reading { initial: Value::Nil, realtime: true };
                let check = Transactions { model: Some(model), reading };
                let verdict = check.check(&history, &Budget::default());
                assert_eq!(verdict.valid, expected, "{}: {name}: {verdict:#?}", row[0]);
                shown.insert(name);
            }
        }
        assert_eq!(shown, all, "models with an example whose verdict is {expected:?}");
    }
}
