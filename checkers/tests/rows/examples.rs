//! Known anomalies get their names, and the levels that allow them pass.

use squall_checkers::Valid;
use squall_history::import::{self, Options};
use squall_history::{History, Value};

use super::judge;

/// Concurrent transactions in Elle's notation, after `init`. Invocations are derived by dropping what was read.
fn concurrent(init: &str, txns: &[&str]) -> History {
    let line = |process: usize, kind: &str, f: &str, value: &str| {
        format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
    };
    let mut text = line(9, "invoke", "init", init) + &line(9, "ok", "init", init);
    for kind in ["invoke", "ok"] {
        text.extend(
            txns.iter().enumerate().map(|(process, steps)| line(process, kind, "txn", &format!("[{steps}]"))),
        );
    }
    import::read(text.as_bytes(), &Options::default()).unwrap().history
}

#[test]
fn anomalies_have_their_names_and_weaker_levels_allow_them() {
    let cases: [(&str, &[&str], &str, &str, &str); 11] = [
        (
            "{}",
            &["[:rp :true {}] [:insert :a 1]", "[:rp :true {}] [:insert :b 2]"],
            "serializable",
            "G2",
            "snapshot-isolation",
        ),
        (
            "{}",
            &["[:rp :true {}] [:insert :a 1]", "[:rp :true {}] [:insert :b 2]"],
            "serializable",
            "G2",
            "repeatable-read",
        ),
        (
            "{:x 0 :y 0}",
            &["[:rp [:= 1] {}] [:w :x 1]", "[:rp [:= 1] {}] [:w :y 1]"],
            "serializable",
            "G2",
            "snapshot-isolation",
        ),
        (
            "{:x 0 :y 0}",
            &["[:rp :true {:x 0 :y 0}] [:w :x 1]", "[:rp :true {:x 0 :y 0}] [:w :y 1]"],
            "serializable",
            "G2-item",
            "snapshot-isolation",
        ),
        (
            "{}",
            &["[:rp [:= 3] {}] [:rp [:= 3] {:a 3}]", "[:insert :a 3]"],
            "snapshot-isolation",
            "phantom",
            "repeatable-read",
        ),
        (
            "{}",
            &["[:rp [:= 30] {}] [:rp [:mod 3 0] {:a 30}]", "[:insert :a 30]"],
            "serializable",
            "PMP",
            "monotonic-atomic-view",
        ),
        (
            "{}",
            &["[:rp :true {:a 1}]", "[:insert :a 1] [:insert :b 1]"],
            "serializable",
            "G-single-predicate",
            "read-committed",
        ),
        (
            "{:x 0}",
            &["[:r :x 0] [:r :x nil]", "[:delete :x]"],
            "repeatable-read",
            "G-single",
            "read-committed",
        ),
        (
            "{:x 0 :y 0}",
            &["[:delete :x] [:rp :true {}]", "[:delete :y] [:rp :true {}]"],
            "read-committed",
            "G1c",
            "read-uncommitted",
        ),
        ("{5 3}", &["[:rp [:mod 2 1] {}]"], "read-committed", "predicate-read-miss", "read-uncommitted"),
        ("{5 3}", &["[:rp [:mod 2 0] {5 3}]"], "read-committed", "predicate-mismatch", "read-uncommitted"),
    ];
    for (init, txns, violated, name, allowing) in cases {
        let history = concurrent(init, txns);
        let verdict = judge(&history, violated, Value::Nil);
        assert_eq!(verdict.anomalies.first().map(|it| it.kind.as_str()), Some(name), "{txns:?}: {verdict:?}");
        assert_eq!(judge(&history, allowing, Value::Nil).valid, Valid::Yes, "{txns:?} under {allowing}");
    }
}

#[test]
fn models_without_an_order_are_decided_by_the_reads_that_name_their_writer() {
    let half = concurrent("{}", &["[:rp :true {:a 1}]", "[:insert :a 1] [:insert :b 1]"]);
    let whole = concurrent("{}", &["[:rp :true {:a 1 :b 1}]", "[:insert :a 1] [:insert :b 1]"]);
    for name in ["read-atomic", "causal", "parallel-snapshot-isolation"] {
        assert_eq!(
            [&half, &whole].map(|it| judge(it, name, Value::Nil).valid),
            [Valid::No, Valid::Yes],
            "{name}"
        );
    }
}

#[test]
fn a_scan_may_miss_part_of_a_transaction_only_until_it_was_seen() {
    let writer = "[:insert 1 5] [:insert 2 6]";
    for (reader, valid) in [("[:r 1 5] [:scan [2 5] []]", Valid::No), ("[:scan [0 5] [[2 6]]]", Valid::Yes)] {
        let history = concurrent("{}", &[writer, reader]);
        assert_eq!(judge(&history, "monotonic-atomic-view", Value::Nil).valid, valid, "{reader}");
        let all = judge(&history, "strongest", Value::Nil);
        assert_eq!(
            all.details["models"]["monotonic-atomic-view"] == "holds",
            valid == Valid::Yes,
            "{reader}"
        );
    }
}

#[test]
fn what_cannot_be_read_gets_no_verdict() {
    let unknown = judge(&concurrent("{}", &["[:rp [:like \"a%\"] {}]"]), "serializable", Value::Nil);
    assert_eq!((unknown.valid, unknown.misfit), (Valid::Unknown, false));
    assert!(unknown.reason.unwrap().contains("the predicate [\"like\",\"a%\"] is not true, "));
    for steps in [r#"[:w 1 1] [:scan ["0" "5"] []]"#, r#"[:w 1 1] [:w "1" 2] [:rp :true {1 1}]"#] {
        assert!(judge(&concurrent("{}", &[steps]), "serializable", Value::Nil).misfit, "{steps}");
    }
    assert!(judge(&concurrent("{}", &["[:rp :true nil]"]), "serializable", Value::Nil).misfit);
    assert!(judge(&concurrent("{}", &["[:rp :true {}]"]), "serializable", 0.into()).misfit);
}

#[test]
fn an_explanation_keeps_to_real_time_and_names_the_read_that_breaks_it() {
    let explained = |lines: &[&str]| {
        let history = import::read(lines.join("\n").as_bytes(), &Options::default()).unwrap().history;
        let anomaly = judge(&history, "strict-serializable", Value::Nil).anomalies.remove(0);
        (anomaly.kind, anomaly.explanation)
    };
    let (kind, text) = explained(&[
        r#"{"start": 0, "end": 1, "f": "write", "key": 7, "value": 5}"#,
        r#"{"start": 2, "end": null, "f": "delete", "key": 7}"#,
        r#"{"start": 4, "end": 5, "f": "read", "key": 7, "value": null}"#,
        r#"{"start": 6, "end": 7, "f": "read", "key": 7, "value": 5}"#,
    ]);
    assert!(
        kind == "G-single-realtime" && text.contains("#3 read 5 from key 7, before #1 deleted"),
        "{kind}: {text}"
    );
    let (kind, text) = explained(&[
        r#"{"start": 0, "end": 1, "value": [["w", 1, 1]]}"#,
        r#"{"start": 2, "end": 3, "value": [["delete", 1]]}"#,
        r#"{"start": 4, "end": 9, "value": [["scan", [0, 2], []], ["w", 2, 2]]}"#,
        r#"{"start": 5, "end": 8, "value": [["scan", [2, 4], []], ["w", 1, 3]]}"#,
    ]);
    assert!(kind == "G2-realtime" && text.contains("did not get key 2"), "{kind}: {text}");
}
