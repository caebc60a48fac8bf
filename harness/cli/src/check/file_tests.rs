//! Histories as other tools and people hand them over, through `check`.

use std::fs;
use std::path::Path;

use clap::Parser;
use squall_checkers::Valid;
use squall_history::Value;

use super::checker::By;
use super::file::check_file;
use super::{Answer, Unreadable};
use crate::args::{CheckArgs, Cli, Command};

fn args(words: &[&str]) -> CheckArgs {
    match Cli::try_parse_from(["squall", "check", "x"].iter().chain(words)).unwrap().command {
        Command::Check(args) => args,
        other => panic!("{other:?}"),
    }
}

fn judge(text: &str, words: &[&str]) -> Result<Answer, Unreadable> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history");
    fs::write(&path, text).unwrap();
    let args = args(words);
    let by = match &args.check {
        Some(check) => By::workload(check).unwrap(),
        None => By::find(args.model.as_deref(), args.consistency.as_deref(), Value::Nil).unwrap(),
    };
    let by = by.with_setting(args.total_amount, args.negative_balances).unwrap();
    check_file(&path, Some(&by), &args).map(|(answer, _)| answer)
}

fn valid(text: &str, words: &[&str]) -> Valid {
    judge(text, words).unwrap_or_else(|e| panic!("{words:?}: {}", e.error)).valid
}

/// Operations one after the other, as Jepsen's EDN: function, argument, answer.
fn ops(ops: &[(&str, &str, &str)]) -> String {
    let line = |(f, asked, answered): &(&str, &str, &str)| {
        format!("{{:type :invoke :f :{f} :value {asked}}}\n{{:type :ok :f :{f} :value {answered}}}\n")
    };
    ops.iter().map(line).collect()
}

#[test]
fn a_history_without_answers_is_not_valid() {
    let stale_read = |end: &str| {
        let line = |(f, value, at)| {
            format!("{{\"f\":\"{f}\",\"value\":{value},\"start_ns\":{at}0,\"{end}\":{at}5}}\n")
        };
        judge(
            &[("write", 1, 1), ("write", 2, 2), ("read", 1, 3)].map(line).concat(),
            &["--model", "register"],
        )
    };
    for end in ["complete_ns", "return_ns"] {
        assert_eq!(stale_read(end).unwrap().valid, Valid::No, "{end}");
    }
    for end in ["acked_ns", "return"] {
        assert!(stale_read(end).unwrap_err().error.contains(&format!("`{end}`")), "{end}");
    }
    for rows in ["write,1,1,\nread,7,3,\n", "write,1,1,2\nread,,3,\n"] {
        assert_eq!(
            valid(&format!("f,value,start,end\n{rows}"), &["--model", "register"]),
            Valid::Unknown,
            "{rows}"
        );
    }
}

#[test]
fn every_workload_has_its_check_for_files() {
    let moved = ("transfer", "{:from 0 :to 1 :amount 5}", "{:from 0 :to 1 :amount 5}");
    let forked = ("read", "[[:r 0 nil] [:r 1 nil] [:r 2 nil]]", "[[:r 0 1] [:r 1 nil] [:r 2 nil]]");
    let cases: [(&[&str], String, String); 12] = [
        (
            &["--model", "bank"],
            ops(&[("read", "nil", "{0 10, 1 0}"), moved, ("read", "nil", "{0 5, 1 5}")]),
            ops(&[("read", "nil", "{0 10, 1 0}"), moved, ("read", "nil", "{0 5, 1 0}")]),
        ),
        (
            &["--model", "bank", "--total-amount", "10"],
            ops(&[("read", "nil", "{0 7, 1 3}")]),
            ops(&[("read", "nil", "{0 7, 1 4}")]),
        ),
        (
            &["--check", "set"],
            ops(&[("add", "1", "1"), ("read", "nil", "#{1}")]),
            ops(&[("add", "1", "1"), ("read", "nil", "#{}")]),
        ),
        (
            &["--model", "set-full"],
            ops(&[("add", "1", "1"), ("read", "nil", "[1]"), ("read", "nil", "[1]")]),
            ops(&[("add", "1", "1"), ("read", "nil", "[1]"), ("read", "nil", "[]")]),
        ),
        (
            &["--check", "counter"],
            ops(&[("add", "2", "2"), ("read", "nil", "2")]),
            ops(&[("add", "2", "2"), ("read", "nil", "3")]),
        ),
        (
            &["--model", "total-queue"],
            ops(&[
                ("enqueue", "1", "1"),
                ("enqueue", "2", "2"),
                ("dequeue", "nil", "1"),
                ("drain", "nil", "[2]"),
            ]),
            ops(&[
                ("enqueue", "1", "1"),
                ("enqueue", "2", "2"),
                ("dequeue", "nil", "1"),
                ("drain", "nil", "[]"),
            ]),
        ),
        (
            &["--model", "unique-ids"],
            ops(&[("generate", "nil", "1"), ("generate", "nil", "2")]),
            ops(&[("generate", "nil", "1"), ("generate", "nil", "1")]),
        ),
        (
            &["--model", "long-fork"],
            ops(&[forked, ("read", "[[:r 0 nil] [:r 1 nil] [:r 2 nil]]", "[[:r 0 1] [:r 1 1] [:r 2 nil]]")]),
            ops(&[
                forked,
                ("read", "[[:r 0 nil] [:r 1 nil] [:r 2 nil]]", "[[:r 0 nil] [:r 1 1] [:r 2 nil]]"),
            ]),
        ),
        (
            &["--model", "comments"],
            ops(&[("write", "1", "1"), ("write", "2", "2"), ("read", "nil", "#{1 2}")]),
            ops(&[("write", "1", "1"), ("write", "2", "2"), ("read", "nil", "#{2}")]),
        ),
        (
            &["--model", "sequential"],
            ops(&[("read", "[3 nil]", "[3 [nil \"3_0\"]]")]),
            ops(&[("read", "[3 nil]", "[3 [\"3_1\" nil]]")]),
        ),
        (
            &["--model", "monotonic"],
            ops(&[("read", "nil", "1"), ("read", "nil", "2")]),
            ops(&[("read", "nil", "2"), ("read", "nil", "1")]),
        ),
        (
            &["--model", "log"],
            ops(&[
                ("send", "[[:send 5 7]]", "[[:send 5 [0 7]]]"),
                ("poll", "[[:poll]]", "[[:poll {5 [[0 7]]}]]"),
            ]),
            ops(&[
                ("send", "[[:send 5 7]]", "[[:send 5 [0 7]]]"),
                ("poll", "[[:poll]]", "[[:poll {5 [[0 8]]}]]"),
            ]),
        ),
    ];
    for (words, good, bad) in cases {
        assert_eq!((valid(&good, words), valid(&bad, words)), (Valid::Yes, Valid::No), "{words:?}");
    }
    let negative = ops(&[("read", "nil", "{0 -2, 1 12}")]);
    assert_eq!(valid(&negative, &["--model", "bank"]), Valid::No);
    assert_eq!(valid(&negative, &["--model", "bank", "--negative-balances"]), Valid::Yes);
    assert!(By::workload("bnk").unwrap_err().0.contains("`bank`"));
}

#[test]
fn a_field_that_may_matter_is_never_passed_over() {
    let text = r#"{"f":"write","shard":"x","value":1,"start":1,"end":2}
        {"f":"write","shard":"y","value":2,"start":3,"end":4}
        {"f":"read","shard":"x","value":1,"start":5,"end":6}"#;
    let error = judge(text, &["--model", "register"]).unwrap_err().error;
    assert!(
        error.contains("line 1") && error.contains("`shard`") && error.contains("--ignore-field"),
        "{error}"
    );
    assert_eq!(valid(text, &["--model", "register", "--ignore-field", "shard"]), Valid::No);
    assert_eq!(valid(&text.replace("shard", "key"), &["--model", "register"]), Valid::Yes);
    let edn = ops(&[("write", "1", "1, :db {:a 1}"), ("read", "nil", "1")]);
    let answer = judge(&edn, &["--model", "register"]).unwrap();
    assert!(answer.valid == Valid::Yes && answer.warnings.iter().any(|w| w.contains("db")), "{answer:?}");
    let misspelt = edn.replace(":value", ":valeu");
    assert!(judge(&misspelt, &["--model", "register"]).unwrap_err().error.contains("did you mean `value`?"));
}

#[test]
fn nothing_to_judge_is_no_verdict() {
    for text in ["[]", "{:type :info :process :nemesis :f :start :value nil}"] {
        assert!(judge(text, &["--model", "register"]).unwrap_err().error.contains("no operations"));
    }
}

#[test]
fn pairs_that_may_be_keyed_matter_only_where_the_verdict_does() {
    let adds = ops(&[("add", "[0 0]", "[0 0]"), ("add", "[0 1]", "[0 1]")]);
    assert_eq!(valid(&adds, &["--check", "set"]), Valid::Unknown, "nobody read the set");
    let cas = ops(&[("write", "[1 2]", "[1 2]"), ("write", "[2 2]", "[2 2]")]);
    assert_eq!(valid(&cas, &["--model", "register"]), Valid::Yes);
}

#[test]
fn a_test_in_a_jepsen_store_says_what_it_is() {
    let store = tempfile::tempdir().unwrap();
    let latest = store.path().join("latest");
    fs::create_dir(&latest).unwrap();
    let history =
        ops(&[("txn", "[[:append 1 1]]", "[[:append 1 1]]"), ("txn", "[[:r 1 nil]]", "[[:r 1 []]]")]);
    fs::write(latest.join("history.edn"), history).unwrap();
    let judged = |path: &Path| check_file(path, None, &args(&[])).unwrap().0;
    let answer = judged(store.path());
    assert_eq!((answer.model, answer.valid), ("list-append", Valid::No));
    let reads = ops(&[("txn", "[[:w 0 1]]", "[[:w 0 1]]"), ("txn", "[[:r 0 nil]]", "[[:r 0 1]]")]);
    fs::write(latest.join("history.edn"), reads).unwrap();
    assert_eq!(judged(&latest).model, "rw-register");
    fs::write(latest.join("results.edn"), "{:valid? true, :workload :long-fork}").unwrap();
    assert_eq!(judged(&latest).model, "long-fork");
}

#[test]
fn time_is_up_while_a_history_is_read() {
    let lines = ops(&[("write", "1", "1")]).repeat(200_000);
    let answer = judge(&lines, &["--model", "register", "--time-limit", "1ms"]).unwrap();
    assert_eq!(answer.valid, Valid::Unknown);
    assert!(answer.reason.unwrap().contains("time limit"));
}

#[test]
fn what_a_client_of_kafka_polled_counts_however_it_ended() {
    let log = |outcome: &str, polled: &str| {
        let sent = ops(&[
            ("send", "[[:send 5 7]]", "[[:send 5 [0 7]]]"),
            ("poll", "[[:poll]]", "[[:poll {5 [[0 7]]}]]"),
        ]);
        let text = format!(
            "{sent}{{:type :invoke :f :poll :value [[:poll]]}} {{:type :{outcome} :f :poll :value [[:poll {polled}]]}}"
        );
        valid(&text, &["--model", "log"])
    };
    for outcome in ["ok", "info", "fail"] {
        assert_eq!(log(outcome, "{5 [[1 8]]}"), Valid::No, "nobody sent 8, {outcome}");
        assert_eq!(log(outcome, "{}"), Valid::Yes, "{outcome}");
    }
}

#[test]
fn an_enqueue_that_failed_is_an_attempt() {
    let text = "{:type :invoke :f :enqueue :value 1} {:type :fail :f :enqueue :value 1}
        {:type :invoke :f :dequeue :value nil} {:type :ok :f :dequeue :value 1}";
    let answer = judge(text, &["--model", "total-queue"]).unwrap();
    assert_eq!(answer.valid, Valid::Yes);
    let counts =
        ["attempt_count", "ok_count", "recovered_count", "unexpected_count"].map(|n| &answer.details[n]);
    assert_eq!(counts, [1, 1, 1, 0]);
    assert!(answer.warnings.iter().any(|w| w.contains("had failed")), "{:?}", answer.warnings);
}

#[test]
fn a_history_that_needs_more_memory_is_unknown() {
    let lines = ops(&[("write", "1", "1")]).repeat(200_000);
    let answer = judge(&lines, &["--model", "register", "--memory-limit", "1MiB"]).unwrap();
    assert_eq!(answer.valid, Valid::Unknown);
    let reason = answer.reason.unwrap();
    assert!(reason.contains("memory limit") && reason.contains("GB"), "{reason}");
}
