//! Histories as the manuals of elle-cli, Elle and Knossos show them, judged under the names that they use there.

use std::fs;

use clap::Parser;
use squall_checkers::Valid::{self, No, Unknown, Yes};

use super::command::by;
use super::file::check_file;
use crate::args::{CheckArgs, Cli, Command};

fn judged(text: &str, words: &str) -> Valid {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("history");
    fs::write(&path, text).unwrap();
    let args: CheckArgs =
        match Cli::try_parse_from(["squall", "check", "x"].into_iter().chain(words.split(' ')))
            .unwrap()
            .command
        {
            Command::Check(args) => args,
            other => panic!("{other:?}"),
        };
    let by = by(&args).unwrap().unwrap();
    match check_file(&path, Some(&by), &args) {
        Ok((answer, _)) => answer.valid,
        Err(unreadable) => panic!("{words}: {}\n{text}", unreadable.error),
    }
}

/// Words on the command line, the history, what the other tool says, and what is said here.
type Case = (&'static str, &'static str, Valid, Valid);

#[test]
fn examples_of_other_manuals_get_their_answers() {
    let same: [Case; 15] = [
        // Transactions of which only the ends are told.
        (
            "--model list-append",
            "[{:type :ok, :value [[:append :a 1] [:r :b [5]]]}
              {:type :ok, :value [[:append :a 2] [:append :b 5]]}
              {:type :ok, :value [[:r :a [1 2]]]}]",
            No,
            No,
        ),
        // Neither a function nor a process.
        (
            "--model list-append",
            "{:index 2 :type :invoke, :value [[:append 7 3] [:r 8 nil]]}
             {:index 3 :type :ok,     :value [[:append 7 3] [:r 8 [1]]]}
             {:index 4 :type :invoke, :value [[:append 9 1] [:r 7 nil]]}
             {:index 5 :type :ok      :value [[:append 9 1] [:r 7 [3]]]}
             {:index 6 :type :invoke, :value [[:append 8 1] [:r 7 nil]]}
             {:index 7 :type :ok      :value [[:append 8 1] [:r 7 []]]}",
            No,
            No,
        ),
        (
            "--model rw-register",
            r#"[{"type":"invoke","f":"txn","value":[["w","x",2]],"process":0,"index":1},
                {"type":"ok","f":"txn","value":[["w","x",2]],"process":0,"index":2},
                {"type":"invoke","f":"txn","value":[["r","x",null]],"process":0,"index":3},
                {"type":"ok","f":"txn","value":[["r","x",2]],"process":0,"index":4}]"#,
            Yes,
            Yes,
        ),
        (
            "--model bank",
            "{:type :invoke, :f :transfer, :process 0, :time 126, :index 34, :value {:from 1, :to 0, :amount 5}}
             {:type :fail,   :f :transfer, :process 0, :time 127, :index 35, :value {:from 1, :to 0, :amount 5}}
             {:type :invoke, :f :read,     :process 0, :time 128, :index 36}
             {:type :ok,     :f :read,     :process 0, :time 129, :index 37, :value {0 97, 1 0, 2 3}}
             {:type :invoke, :f :read,     :process 0, :time 130, :index 38}",
            Yes,
            Yes,
        ),
        (
            "--model bank",
            r#"[{"type":"invoke","f":"read","process":0,"time":11,"index":0},
                {"type":"ok","f":"read","process":0,"time":12,"value":{"0":101,"7":-1},"index":1}]"#,
            No,
            No,
        ),
        (
            "--model bank --negative-balances --total-amount 100",
            r#"[{"type":"invoke","f":"read","process":0,"time":11,"index":0},
                {"type":"ok","f":"read","process":0,"time":12,"value":{"0":101,"7":-1},"index":1}]"#,
            Yes,
            Yes,
        ),
        (
            "--model set",
            "[{:type :invoke,:f :add, :value 0, :process 0, :time 105, :index 0},
              {:type :ok,     :f :add, :value 0, :process 0, :time 106, :index 1},
              {:type :invoke, :f :read, :value nil, :process 0, :time 112, :index 6},
              {:type :ok, :f :read, :value [0], :process 0, :time 849, :index 7}]",
            Yes,
            Yes,
        ),
        (
            "--model set-full",
            "{:type :invoke, :f :add, :value [0 3], :process 0, :time 105, :index 0}
             {:type :ok,     :f :add, :value [0 3], :process 0, :time 106, :index 1}
             {:type :invoke, :f :read, :value [0 nil], :process 0, :time 107, :index 2}
             {:type :ok,     :f :read, :value [0 #{3}], :process 0, :time 108, :index 3}",
            Yes,
            Yes,
        ),
        (
            "--model cas-register",
            "{:process 7, :type :invoke, :f :cas,   :value [2 3]}
             {:process 7, :type :fail,   :f :cas,   :value [2 3]}
             {:process 8, :type :invoke, :f :write, :value 2}
             {:process 8, :type :ok,     :f :write, :value 2}
             {:process 1, :type :invoke, :f :read,  :value nil}
             {:process 1, :type :ok,     :f :read,  :value 2}",
            Yes,
            Yes,
        ),
        // An unanswered write took effect: somebody read it.
        (
            "--model cas-register --initial 0",
            "{:process 0, :type :invoke, :f :read, :value nil}
             {:process 1, :type :invoke, :f :write, :value 3}
             {:process 1, :type :info, :f :write, :value 3}
             {:process 0, :type :ok, :f :read, :value 3}",
            Yes,
            Yes,
        ),
        (
            "--model comments",
            "{:index 1, :type :invoke :f :read   :value nil}
             {:index 2, :type :invoke :f :write  :value 4}
             {:index 3, :type :ok     :f :write  :value 4}
             {:index 4, :type :invoke :f :write  :value 5}
             {:index 5, :type :ok     :f :write  :value 5}
             {:index 6, :type :ok     :f :read   :value #{1 2 5}}",
            No,
            No,
        ),
        (
            "--model sequential",
            "{:type :invoke, :f :add, :value [0 \"0_0\"], :process 0, :index 0}
             {:type :ok,     :f :add, :value [0 \"0_0\"], :process 0, :index 1}
             {:type :invoke, :f :add, :value [0 \"0_1\"], :process 0, :index 2}
             {:type :ok,     :f :add, :value [0 \"0_1\"], :process 0, :index 3}
             {:type :invoke, :f :read, :value [0 nil], :process 1, :index 8}
             {:type :ok,     :f :read, :value [0 [\"0_1\" nil]], :process 1, :index 9}",
            No,
            No,
        ),
        (
            "--model sequential",
            "{:type :invoke, :f :add, :value [0 \"0_0\"], :process 0, :index 0}
             {:type :ok,     :f :add, :value [0 \"0_0\"], :process 0, :index 1}
             {:type :invoke, :f :read, :value [0 nil], :process 1, :index 8}
             {:type :ok,     :f :read, :value [0 [nil \"0_0\"]], :process 1, :index 9}",
            Yes,
            Yes,
        ),
        (
            "--model long-fork",
            "[{:type :invoke, :f :read, :value [[:r 0 nil] [:r 1 nil]]},
              {:type :ok, :f :read, :value [[:r 0 1] [:r 1 nil]]},
              {:type :invoke, :f :read, :value [[:r 1 nil] [:r 0 nil]]},
              {:type :ok, :f :read, :value [[:r 1 1] [:r 0 nil]]}]",
            No,
            No,
        ),
        (
            "--model cas-register",
            "[{:type :invoke, :f :write, :value 0, :process 0}
              {:type :ok, :f :write, :value 0, :process 0}
              {:type :invoke, :f :read, :value nil, :process 1}
              {:type :invoke, :f :write, :value 4, :process 2}
              {:type :ok, :f :read, :value 3, :process 1}
              {:type :ok, :f :write, :value 4, :process 2}]",
            No,
            No,
        ),
    ];
    // The reasons stand in docs/cli.md.
    let other: [Case; 5] = [
        // Somebody read what nobody wrote.
        (
            "--model rw-register",
            "{:type :invoke, :f :txn :value [[:r :x nil]], :process 0, :index 3}
             {:type :ok,     :f :txn :value [[:r :x 3]],   :process 0, :index 4}",
            Yes,
            No,
        ),
        // Nothing was read, so nothing was seen to be right.
        (
            "--check counter",
            "{:type :invoke, :f :add, :value 1, :op-index 1, :process 0, :time 104, :index 0}
             {:type :ok,     :f :add, :value 1, :op-index 1, :process 0, :time 105, :index 1}",
            Yes,
            Unknown,
        ),
        (
            "--model bank",
            "{:type :invoke, :f :read,     :process 2, :time 531, :index 0}
             {:type :invoke, :f :transfer, :process 3, :time 530, :index 1, :value {:from 5, :to 2, :amount 2}}",
            Yes,
            Unknown,
        ),
        // Nothing that was answered could have shown a violation.
        (
            "--model mutex",
            "{:type :invoke, :f :release, :process 1, :time 341, :index 0}
             {:type :fail,   :f :release, :process 1, :time 342, :error :not-held, :index 1}
             {:type :invoke, :f :acquire, :process 3, :time 371, :index 2}
             {:type :invoke, :f :acquire, :process 2, :time 584, :index 9}
             {:type :invoke, :f :release, :process 0, :time 679, :index 10}",
            Yes,
            Unknown,
        ),
        (
            "--model list-append",
            r#"[{"index":0,"process":0,"type":"invoke","value":[["append",1,4]]},
                {"index":1,"process":0,"type":"ok","value":[["append",1,4]]},
                {"index":2,"process":0,"type":"invoke","value":[["r",1,null]]},
                {"index":3,"process":0,"type":"info","value":[["r",1,null]]}]"#,
            Yes,
            Unknown,
        ),
    ];
    assert!(same.iter().all(|(.., theirs, ours)| theirs == ours));
    for (words, text, _, ours) in same.into_iter().chain(other) {
        assert_eq!(judged(text, words), ours, "{words}\n{text}");
    }
}

#[test]
fn a_given_order_of_versions_counts() {
    let history = |second: &str| {
        format!(
            "{{:process 0 :type :ok :f :txn :value [[:w :x 1] [:w :y 1]] :commit-ts 20}}
         {{:process 1 :type :ok :f :txn :value [[:r :y 1] [:w :x 2]] {second}}}"
        )
    };
    let by = |second: &str, order: &str| {
        judged(&history(second), &format!("--consistency serializable --version-order {order}"))
    };
    assert_eq!(judged(&history(":commit-ts 10"), "--consistency serializable"), Yes);
    assert_eq!(by(":commit-ts 10", "values"), Yes);
    let seconds = [":commit-ts 10", ":commit-ts 30", ":commit-ts 20", ""];
    assert_eq!(seconds.map(|second| by(second, "commits")), [No, Yes, Unknown, Unknown]);
}
