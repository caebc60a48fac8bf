use squall_cluster::Exit;

use super::*;
use crate::declared::CommandOf;
use crate::declared::commands::{TestOf, Violations};

const EXIT: Option<Exit> = Some(Exit::Code(1));

fn listed() -> TestOf {
    TestOf { workload: vec![(String::new(), CommandOf::default())], ..TestOf::default() }
}

fn cause(test: &TestOf, output: &str) -> Cause {
    let case = Case::failed("", messages(output));
    Rules::of(test).cause(&case.messages, EXIT).unwrap_or(Sign::of(&case).cause())
}

fn read(stream: &[u8]) -> (Vec<Case>, String) {
    super::read(stream, &[])
}

/// Each sample is what a runner has printed for one suite, whose cases are named after their results.
#[test]
fn the_cases_of_each_runner_are_found_and_explained() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/declared/commands/suite/samples");
    for file in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let cases = read(&std::fs::read(&file).unwrap()).0;
        let mut found = Vec::new();
        for case in &cases {
            let word = match case.state.cause().map(|_| Sign::of(case).cause()) {
                None if case.state == State::Passed => "passes",
                None => continue,
                Some(Cause::Outage) => "outage",
                Some(Cause::WrongAnswer) => "wrong",
                Some(_) => "unclear",
            };
            assert!(case.name.to_lowercase().contains(word), "{}: {word} for {case:#?}", file.display());
            assert!(word != "wrong" || case.output.contains("41"), "{}: {case:#?}", file.display());
            found.push(word);
        }
        found.sort();
        found.dedup();
        let count = if file.ends_with("go-plain.txt") { 3 } else { 4 };
        assert_eq!(found.len(), count, "{}: {cases:#?}", file.display());
    }
}

#[test]
fn only_a_failure_with_one_kind_of_sign_has_a_cause() {
    let traceback = |source: &str, error: &str| {
        format!(
            "Traceback (most recent call last):\n  File \"t.py\", line 3\n    {source}\n    ^^^\n{error}\n"
        )
    };
    let outages = [
        "curl: (22) The requested URL returned error: 503",
        "curl: (7) Failed to connect to db port 80",
        "psql: error: connection to server failed: Connection refused\n\tIs the server running?",
        "Error: connect ECONNREFUSED\n    at connect (node:net:1:2) {\n  errno: -111\n}\n\nNode.js v20.1.0",
        "expected lock: not obtained, got EOF",
        "Received unexpected error: context deadline exceeded",
        "assert 503 == 200\n + where 503 = <Response [503]>.status_code",
        &traceback("assert fetch() == 1", "TimeoutError: timed out"),
    ];
    let wrong = ["sum: got 3, want 4", "assert 503 == 17", &traceback("assert sent == 1", "AssertionError")];
    let unclear = [
        "RuntimeError: a request that timed out was credited twice",
        "",
        "KeyError: 'id'",
        "InvoiceNotFound: 7",
        "connection refused, trying again\nthe order is gone",
        "order 4 was shipped twice\nconnection reset by peer",
        "connection refused\ngot 0, want 1",
        "expected 3 rows, got 2 after a connection reset",
        "assert 500 == 200",
        "Received unexpected error: no such row",
        &traceback("assert time.monotonic() < deadline", "AssertionError"),
    ];
    for (outputs, expected) in
        [(&outages[..], Cause::Outage), (&wrong, Cause::WrongAnswer), (&unclear, Cause::Unclear)]
    {
        outputs.iter().for_each(|output| assert_eq!(cause(&listed(), output), expected, "{output}"));
    }
}

#[test]
fn the_description_comes_before_the_built_in_signs() {
    let test = TestOf {
        wrong_answer: vec!["was reset".into()],
        outage: vec!["never sent|^retry".into()],
        ..listed()
    };
    assert_eq!(cause(&test, "connection refused: it was reset"), Cause::WrongAnswer);
    assert_eq!(cause(&test, "AssertionError: 7 was never sent"), Cause::Outage);
    assert_eq!(cause(&test, "retry 1\nAssertionError: 2 != 1"), Cause::Unclear);
    let with = |violations| TestOf { violations: Some(violations), ..test.clone() };
    assert_eq!(cause(&with(Violations::Codes(vec![1])), "retry 1"), Cause::WrongAnswer);
    assert_eq!(cause(&with(Violations::Codes(vec![3])), "AssertionError"), Cause::Excused);
    assert_eq!(cause(&with(Violations::Any), "retry 1"), Cause::Outage);
    assert_eq!(cause(&with(Violations::Any), "connection refused"), Cause::WrongAnswer);
}

#[test]
fn ordinary_output_has_no_cases_and_cut_output_does_no_harm() {
    for output in [
        "ok\nok 200\n",
        "● db.service - a server\n✓ connected\n1) first\nERROR: no (such) file",
        "{\"Action\": \"fail\"}",
    ] {
        assert_eq!(read(output.as_bytes()), (Vec::new(), output.to_owned()));
    }
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/declared/commands/suite/samples");
    for file in std::fs::read_dir(folder).unwrap() {
        let whole = std::fs::read(file.unwrap().path()).unwrap();
        let all = read(&whole).0.len();
        (0..whole.len()).step_by(97).for_each(|end| assert!(read(&whole[..end]).0.len() <= all + 1));
    }
}

#[test]
fn what_a_go_test_writes_to_its_output_counts_unless_it_is_a_log() {
    const REFUSED: &str = "a_test.go:4: connection refused";
    for (lines, sign) in [
        (&["got 2, want 1"][..], Sign::Assertion),
        (&[REFUSED, "/read: got 2, want 1"], Sign::Mixed),
        (&["got 2, want 1", REFUSED], Sign::Mixed),
        (&[REFUSED, "the balance is 2"], Sign::Error),
        (&["a_test.go:4: the balance is 2", "connection closed"], Sign::Error),
        (&["a_test.go:4: got 2, want 1", "connection closed"], Sign::Assertion),
        (&["time=12:00 level=INFO msg=reading want=1", REFUSED], Sign::Outage),
        (&["\"want\": 1", "config file missing", REFUSED], Sign::Outage),
        (&[REFUSED, "2027/01/08 12:00:00 closing the client"], Sign::Outage),
    ] {
        let output =
            format!("=== RUN   TestA\n    {}\n--- FAIL: TestA (5.25s)\nFAIL\n", lines.join("\n    "));
        assert_eq!(Sign::of(&read(output.as_bytes()).0[0]), sign, "{output}");
    }
}

#[test]
fn an_expected_failure_of_node_is_skipped_under_its_name() {
    let cases = read("✔ known (0.26ms) # EXPECTED FAILURE\nℹ tests 1\nℹ duration_ms 3\n".as_bytes()).0;
    assert_eq!(Vec::from_iter(cases.iter().map(|it| (&*it.name, it.state))), [("known", State::Skipped)]);
}
