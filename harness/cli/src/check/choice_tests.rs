//! Which check a history gets, and that no flag is dropped on the way.

use std::fs;
use std::path::Path;

use clap::Parser;
use squall_checkers::Valid::{self, No, Yes};

use super::Answer;
use super::command::by;
use super::file::check_file;
use crate::Registry;
use crate::args::{Cli, Command};

fn check(path: &Path, words: &str) -> Result<Answer, String> {
    let words = ["squall", "check", "x"].into_iter().chain(words.split_whitespace());
    let Command::Check(args) = Cli::try_parse_from(words).unwrap().command else { unreachable!() };
    let by = by(&args).map_err(|refused| refused.0)?;
    check_file(path, by.as_ref(), &args).map(|(answer, _)| answer).map_err(|unreadable| unreadable.error)
}

/// Jepsen's EDN from `function|argument|answer`, separated by semicolons.
fn edn(ops: &str) -> String {
    let events = |op: &str| {
        let [f, asked, answer] = op.trim().split('|').collect::<Vec<_>>()[..] else { panic!("{op}") };
        format!(
            "{{:process 0 :type :invoke :f :{f} :value {asked}}}\n{{:process 0 :type :ok :f :{f} :value {answer}}}\n"
        )
    };
    ops.split(';').map(events).collect()
}

fn of_text(text: &str, words: &str) -> Result<Answer, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history");
    fs::write(&path, text).unwrap();
    check(&path, words)
}

fn judged(ops: &str, words: &str) -> Result<(&'static str, Valid), String> {
    of_text(&edn(ops), words).map(|answer| (answer.model, answer.valid))
}

#[test]
fn the_guess_follows_the_values_too() {
    for (ops, model, valid) in [
        ("write|[1 2 3]|nil; write|[4 5 6]|nil; read|nil|[1 2 3]", "register", No),
        ("write|1|1; write|2|2; read|nil|[2]", "causal-reverse", No),
        ("enqueue|1|1; enqueue|2|2; dequeue|nil|2", "queue", Yes),
        ("enqueue|1|1; enqueue|2|2; drain|nil|[2]", "total-queue", No),
        ("add|1|1; remove|1|1; read|nil|[]", "set", Yes),
        ("add|1|1; read|nil|3", "counter", No),
        ("broadcast|1|1; broadcast|2|2; read|nil|[2]", "broadcast", No),
        ("broadcast|1|1; read|nil|[]; read|nil|[1]", "broadcast", Yes),
        ("echo|\"a\"|\"b\"", "echo", No),
        ("write|3|3; read|3|[3 [\"3_1\" nil]]", "sequential", No),
    ] {
        assert_eq!(judged(ops, ""), Ok((model, valid)), "{ops}");
    }
}

#[test]
fn there_is_no_guess_where_models_that_fit_disagree() {
    let late = "add|1|1; read|nil|0; read|nil|1";
    let error = judged(late, "").unwrap_err();
    assert!(error.contains("valid with --check pn-counter, and invalid with --model counter"), "{error}");
    assert!(judged("read|nil|{0 4, 1 6}", "").unwrap_err().contains("valid with --check bank"));
    assert_eq!(judged(late, "--check g-counter"), Ok(("g-counter", Yes)));
    assert_eq!(judged(&format!("{late} :final? true"), ""), Ok(("pn-counter", Yes)));
    assert_eq!(
        judged("add|1|1; read|nil|11", "--initial 10"),
        Ok(("counter", Yes)),
        "only the model takes it"
    );
}

#[test]
fn a_test_in_a_store_is_judged_by_the_consistency_that_it_asked_for() {
    let store = tempfile::tempdir().unwrap();
    let stale = "txn|[[:w 1 1] [:w 2 1]]|[[:w 1 1] [:w 2 1]]; txn|[[:r 1 nil]]|[[:r 1 nil]]";
    fs::write(store.path().join("history.edn"), edn(stale)).unwrap();
    assert_eq!(check(store.path(), "").unwrap().valid, No);
    fs::write(store.path().join("jepsen.log"), "{:rate 5\n :consistency-models (:read-committed)}").unwrap();
    let answer = check(store.path(), "").unwrap();
    assert_eq!((answer.consistency, answer.valid), ("read-committed", Yes));
}

#[test]
fn every_workload_names_a_check() {
    for workload in Registry::default()
        .workloads()
        .iter()
        .filter(|workload| !["idle", "own", "commands", "health"].contains(&workload.name))
    {
        assert!(super::By::workload(workload.name).is_ok(), "{}", workload.name);
    }
    assert!(judged("grant|4|4", "--check lease").unwrap_err().contains("a run of the workload `lease`"));
}

#[test]
fn a_flag_is_used_or_refused() {
    let set = "add|1|1; read|nil|[]; read|nil|[1]";
    assert_eq!(judged(set, "--check set-full"), Ok(("set-full", Yes)));
    assert_eq!(judged(set, "--check set-full --consistency linearizable"), Ok(("set-full", No)));
    for (words, flag) in [
        ("--check counter --initial 10", "--initial"),
        ("--check set --consistency linearizable", "--consistency"),
        ("--model set --initial [1]", "--initial"),
        ("--model mutex --initial 1", "--initial"),
        ("--initial [1]", "--initial"),
        ("--total-amount 5", "--total-amount"),
        ("--check set-full --consistency linearizable --version-order values", "--version-order"),
    ] {
        let error = judged(set, words).unwrap_err();
        assert!(error.starts_with(flag), "{words}: {error}");
    }
    let lists = "txn|[[:append 1 1]]|[[:append 1 1]]";
    assert!(judged(lists, "--consistency serializable --initial 5").unwrap_err().starts_with("--initial"));
    let pairs = r#"{"f":"write","value":[1,2],"start":0,"end":1}"#;
    assert!(of_text(pairs, "--model register --keyed yes").unwrap_err().contains("--keyed"));
}

#[test]
fn a_refusal_names_the_line_and_the_shape() {
    let error = judged("add|1|1; read|nil|7", "--check set").unwrap_err();
    assert_eq!(error, "line 4: #1, `read`, returned 7: expected a list of all elements");
    assert!(judged("add|1|1; clear|nil|nil", "--check set").unwrap_err().starts_with("line 3: #1"));
    let unsorted = r#"{"f":"read","output":7,"start":5,"end":6}
        {"f":"add","value":1,"start":0,"end":1}"#;
    assert!(of_text(unsorted, "--check set").unwrap_err().starts_with("line 1: #1"));
}

#[test]
fn the_text_counts_all_anomalies_and_keys() {
    let adds: String = (0..100).map(|i| format!("add|[0 {i}]|[0 {i}];")).collect();
    let text =
        of_text(&edn(&(adds + "read|[0 nil]|[0 []]; add|[1 1]|[1 1]")), "--check set-full").unwrap().text();
    assert!(text.contains("\n  checked 1 of 2 keys\n") && text.contains("\n  and 95 more\n"), "{text}");
}

#[test]
fn the_initial_value_is_suggested_although_it_is_written_later() {
    let hints = |ops: &str, model: &str| {
        let answer = of_text(&edn(ops), &format!("--model {model}")).unwrap();
        answer.warnings.iter().any(|warning| warning.contains("--initial"))
    };
    assert!(hints("read|nil|0; write|0|0", "register") && hints("read|nil|4; add|1|1", "counter"));
    assert!(!hints("write|1|1; read|nil|0", "register"));
}
