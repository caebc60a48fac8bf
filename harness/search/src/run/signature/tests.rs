use serde_json::{Value as Json, json};
use squall_checkers::run::{COMPLAINT, Exits, LogScan, Recovery};
use squall_checkers::{Budget, Check, Verdict};
use squall_history::{History, Note};
use squall_reports::{Facts, run_result};

use super::*;

fn signatures(dir: &Path, verdicts: &[Verdict]) -> Vec<String> {
    let run =
        RunResult { target: "kv".into(), ..run_result(&History::default(), verdicts, &Facts::default()) };
    symptoms(dir, &run)
        .into_iter()
        .filter(|it| !it.is_circumstance())
        .map(|symptom| symptom.signature)
        .collect()
}

/// The signatures of what the checks find in these notes. The node n1 has written `log`.
fn checked(notes: &[Note], log: &str) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
    std::fs::write(dir.path().join("nodes/n1/kv.log"), log).unwrap();
    let mut history = History::default();
    history.notes = notes.to_vec();
    let checks: [&dyn Check; 3] = [&LogScan, &Exits, &Recovery];
    let mut verdicts = checks.map(|check| check.check(&history, &Budget::default()));
    let found = signatures(dir.path(), &verdicts);
    for anomaly in verdicts.iter_mut().flat_map(|verdict| &mut verdict.anomalies) {
        anomaly.explanation = "Other words.".into();
    }
    assert_eq!(signatures(dir.path(), &verdicts), found, "a signature depends on an explanation");
    found
}

fn note(kind: &str, data: Json) -> Note {
    serde_json::from_value(json!({"time": 1, "kind": kind, "node": "n1", "text": "", "data": data})).unwrap()
}

fn panic(line: &str) -> Note {
    note("panic", json!({"file": "kv.log", "line": line}))
}

fn exit(log_end: &str) -> Note {
    note("exit", json!({"program": "kv", "code": 1, "expected": false, "log_end": log_end}))
}

/// A cluster did not recover, and the probes of its nodes said this.
fn unready(said: &[&str]) -> Note {
    let nodes: Vec<Json> = said.iter().map(|said| json!({"node": "n1", "said": said})).collect();
    note("recovery", json!({"recovered": false, "unready": nodes}))
}

/// The signatures of stored anomalies without details, of these types and with this explanation.
fn stored(check: &str, kinds: &str, explanation: &str) -> Vec<String> {
    let of_kind = |kind: &str| Anomaly {
        kind: kind.into(),
        signature: "x/code-1".into(),
        explanation: explanation.into(),
        operations: Vec::new(),
        details: Default::default(),
    };
    signatures(Path::new(""), &[Verdict::from_anomalies(check, kinds.split(' ').map(of_kind).collect())])
}

#[test]
fn values_are_masked_and_messages_are_not() {
    for (one, other) in [
        (
            "panic: tocommit(17) is out of range [lastIndex(3)]",
            "panic: tocommit(904) is out of range [lastIndex(88)]",
        ),
        (
            r#"{"ts":"1","caller":"a.go:1","msg":"no snapshot","id":"x"}"#,
            r#"{"ts":"2","msg":"no snapshot","id":"y"}"#,
        ),
        ("1:M 03 Jan 2026 cannot open /tmp/abc/wal", "7:M 28 Feb 2027 cannot open /var/xyz/wal"),
        ("member deadbeefcafe lost key \"a\"", "member 8e9e05c5 lost key \"b\""),
    ] {
        assert_eq!(masked(one), masked(other));
    }
    assert_eq!(masked("panic: tocommit(17) is out of range"), "panic-tocommit-is-out-of-range");
}

#[test]
fn a_crash_is_one_symptom_that_is_named_by_its_message() {
    let line = "thread 'main' (7) panicked at /home/a/src/log.rs:41:9:";
    let ended = exit("Error: bad checksum at 4096\nbye");
    let all = [panic(line), panic("again"), ended.clone(), unready(&["down"])];
    assert_eq!(
        checked(&all, &format!("up\n{line}\ngap before entry 12\n")),
        ["kv/crash/log-rs-gap-before-entry"]
    );
    assert_eq!(checked(&[ended], ""), ["kv/crash/code-1-error-bad-checksum-at"]);
    assert_eq!(checked(&[exit("")], ""), ["kv/crash/code-1"]);
}

#[test]
fn runtime_errors_of_go_differ_by_their_function() {
    let line = "panic: runtime error: invalid memory address or nil pointer dereference";
    let of = |frames: &str| {
        let log = format!("up\n{line}\n[signal SIGSEGV: code=0x1]\n\ngoroutine 87 [running]:\n{frames}");
        checked(&[panic(line)], &log)[0].split_once("nil-pointer-dereference").unwrap().1.to_owned()
    };
    assert_eq!(
        of("example.org/db.(*Cursor).seek(0x13d, {0x1b, 0x0?})\n\tcursor.go:159 +0x26\n"),
        "-db-cursor-seek"
    );
    let inner =
        "panic({0x1, 0x2})\n\t/go (x)/panic.go:7\nruntime.memmove()\n\tm.s:1\nmain.apply(...)\n\tmain.go:9\n";
    assert_eq!(of(inner), "-main-apply");
    assert_eq!(of(""), "");
}

#[test]
fn clusters_that_do_not_recover_differ_by_what_their_probes_say() {
    let of = |said: &[&str]| checked(&[unready(said)], "").remove(0);
    let stray = of(&[r#"/healthz answered 503: {"error":"account '_test_28' is unknown"}"#]);
    assert_eq!(stray, "kv/recovery/not-recovered/answered-error-account-test-is-unknown");
    assert_eq!(stray, of(&[r#"/healthz answered 503: {"error":"account '_test_5' is unknown"}"#, "down"]));
    assert_eq!(
        of(&["`sh /a/ready.sh 10.0.0.2` ended with exit code 1: no quorum"]),
        "kv/recovery/not-recovered/ended-with-exit-code-no-quorum"
    );
}

/// The explanations are those that results without details have.
#[test]
fn results_without_details_have_the_same_signatures() {
    let cases = [
        (
            panic("panic: no quorum"),
            ("log-scan", "panic"),
            "The log of n1 (kv.log) shows a panic: panic: no quorum (and 2 more in the same file)",
            "kv/crash/panic-no-quorum",
        ),
        (
            panic(&format!("{COMPLAINT}sent a line that is not JSON")),
            ("log-scan", "panic"),
            "Against the protocol: n1 sent a line that is not JSON (and 1 more in the same file)",
            "kv/crash/against-the-protocol-sent-a-line-that-is-not-json",
        ),
        (
            exit("fatal: disk\nbye"),
            ("exits", "unexpected-exit"),
            "`kv` on n1 ended by itself with code 1 at 0.000 s. Its log ends:\nfatal: disk\nbye",
            "kv/crash/code-1-fatal-disk",
        ),
        (
            unready(&["no leader; try again", "down"]),
            ("recovery", "not-recovered"),
            "After every fault was healed, the cluster did not recover. not every node has recovered: n1: no leader; \
             try again; n2: down",
            "kv/recovery/not-recovered/no-leader",
        ),
    ];
    for (note, (check, kind), explanation, signature) in cases {
        assert_eq!(checked(&[note], ""), [signature]);
        assert_eq!(stored(check, kind, explanation), [signature]);
    }
}

#[test]
fn mixes_and_shapes_of_cycles_do_not_split_a_finding() {
    let of = |check, kind| stored(check, kind, "");
    assert_eq!(of("watch.watch", "missed"), ["kv/watch/missed"]);
    assert_eq!(of("append", "G-single"), of("append", "G1c"));
    assert_ne!(of("append", "G-single"), of("append", "G-single-realtime"));
    assert_eq!(of("append", "G0-process fractured-read G-single"), ["kv/append/cycle"]);
    assert_eq!(of("append", "G0 incompatible-order"), ["kv/append/incompatible-order"]);
    assert_eq!(of("assertions", "G0#1 panic"), ["kv/assertions/G0-1", "kv/assertions/panic"]);
    assert_ne!(of("watch", "missed"), of("watch", "out-of-order"));
}

#[test]
fn each_message_of_a_log_has_a_signature_or_a_case() {
    let line = |text: &str, exception: Option<&str>, function: Option<&str>| Note {
        text: text.into(),
        ..note(
            "panic",
            json!({"file": "kv.log", "pattern": 0, "written_nanos": 9_000_000_000u64, "exception": exception, "function": function}),
        )
    };
    let long = "word ".repeat(WORDS);
    for two in [
        ["peer gone", "entry lost"].map(|it| line("panicked at src/main.rs:1:1:", Some(it), None)),
        ["lookup", "commit"].map(|it| line("Traceback", Some("AssertionError"), Some(it))),
        ["slow", "lost"].map(|it| line(&format!("{long}{it}"), None, None)),
        ["slow", "lost"].map(|it| line(&format!(r#"{{"msg":"stop","error":"{it}"}}"#), None, None)),
    ] {
        assert_eq!(checked(&two, "").len(), checked(&two[..1], "").len() + 1, "{two:?}");
    }
    let both = checked(&[line("FATAL noise", None, None), exit("FATAL noise\nerror: no port")], "");
    assert_eq!(both, ["kv/crash/code-1-error-no-port", "kv/crash/fatal-noise"]);
}

#[test]
fn a_test_case_keeps_its_words_and_loses_its_values() {
    for (case, name) in [
        ("\n[n1] id isn't unique: 'abc' at db://app:word@db", "id-isn-unique-at"),
        ("\nassert n>last, (n, 7)", "assert-gt-last"),
        ("test_a\nassert ['x'] == None", "test_a-assert"),
    ] {
        assert_eq!(test_cases(&[case]), [name]);
    }
}

#[test]
fn a_text_without_spaces_keeps_what_surrounds_its_numbers() {
    let [timeout, other_node, charged] =
        ["连接节点2超时", "连接节点3超时", "订单1042重复扣款"].map(|it| remainder(&format!("ERROR {it}")));
    assert!(timeout == other_node && timeout != charged, "{timeout:?} {charged:?}");
}

#[test]
fn each_further_line_and_quoted_sentence_of_a_failure_is_a_case() {
    let cases = test_cases(&[
        "audit\nassert not problems",
        "+\nassert not problems",
        "+\nError: ['order 7 was charged twice', 'k1']",
    ]);
    assert_eq!(cases, ["audit-assert-not-problems", "+order-was-charged-twice", "+error"]);
}

#[test]
fn binary_data_is_no_part_of_a_case() {
    let cases = test_cases(&[
        "read\nassert b'k\\xdc\\' ab' == b'' : the receipt is corrupt",
        "+\n- (b'\\xdc\\xed a b c'",
        "+\nb'the order of \\xe2\\x80\\x9ctea\\xe2\\x80\\x9d was charged twice'",
        "+\nError: ['the page is torn: \\xdc\\xed', '\\x1b[31morder charged twice\\x1b[0m']",
    ]);
    assert_eq!(
        cases,
        [
            "read-assert-the-receipt-is-corrupt",
            "+the-order-of-was-charged-twice",
            "+the-page-is-torn",
            "+order-charged-twice",
            "+error"
        ]
    );
}

#[test]
fn colours_and_digits_erase_no_words_from_a_case() {
    for pair in
        [["\u{1b}[1mreplica timed out", "\u{1b}[1mclient timed out"], ["S3UploadTimeout", "Utf8DecodeError"]]
    {
        assert_ne!(remainder(pair[0]), remainder(pair[1]), "{pair:?}");
    }
    assert_eq!(remainder("request 7f3aBc9dE2 of n12 took 5ms"), None);
}
