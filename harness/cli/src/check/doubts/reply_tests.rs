//! Whole replies of real stores, in which a refusal or a previous value is one part.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::tests::{NO, YES, expect};
use crate::check::notation_tests::valid;

/// Twelve rounds of operations, each with its number.
fn rounds(round: impl Fn(i64) -> Json) -> Json {
    (1..=12).flat_map(|n| round(n).as_array().unwrap().clone()).collect()
}

/// Checks whole records of one client, on the key `k` unless they are scans.
fn check(records: &Json, flags: &str) -> Result<Valid, String> {
    let line = |(at, record): (usize, &Json)| {
        let mut record = record.clone();
        (record["start"], record["end"]) = (json!(2 * at), json!(2 * at + 1));
        if record["f"] != "scan" && record["f"] != "delete-range" {
            record["key"] = json!("k");
        }
        format!("{record}\n")
    };
    valid(&String::from_iter(records.as_array().unwrap().iter().enumerate().map(line)), flags)
}

/// In each round one `cas` matches, and one with a stale value does not.
fn swaps(yes: impl Fn(i64) -> Json, no: impl Fn(i64) -> Json) -> Json {
    rounds(|n| {
        let [old, new, other] = [100, 200, 300].map(|it| it + n);
        json!([
            ["put", "k", old, null],
            ["cas", "k", [old, new], yes(n)],
            ["cas", "k", [old, other], no(n)],
            ["get", "k", null, new]
        ])
    })
}

#[test]
fn a_refusal_in_an_unknown_form_is_no_success() {
    let document =
        |result: &'static str, first: i64| move |n: i64| json!({"_version": 2 * n + first, "result": result});
    for ops in [
        swaps(document("updated", 0), document("noop", 1)),
        swaps(|_| json!({"status_code": 200}), |_| json!({"status_code": 412})),
        swaps(|_| json!({}), |_| json!({"__type": "ConditionalCheckFailedException"})),
        swaps(|_| json!("ok"), |_| json!(["error", "mismatching_node"])),
        swaps(|n| json!(format!("OK {n}")), |n| json!(format!("Compare failed : [{n} != 0]"))),
        swaps(|n| json!([[200 + n]]), |n| json!([[200 + n]])),
        swaps(|n| json!(200 + n), |n| json!(200 + n)),
    ] {
        expect(&ops, "", Err("true or false"));
    }
    expect(&swaps(document("updated", 0), document("noop", 1)), "--status noop=mismatch", YES);
    expect(&swaps(document("updated", 0), document("updated", 1)), "", NO);
}

#[test]
fn a_wrong_previous_value_in_a_reply_does_not_pass() {
    for wrap in [|it: i64| json!([it]), |it| json!({"prev_kv": {"value": it}})] {
        let ops = rounds(|n| {
            let previous = if n == 7 { 999 } else { 100 + n };
            json!([["put", "k", 101 + n, wrap(previous)], ["get", "k", null, 101 + n]])
        });
        expect(&ops, "", Err("--ignore-answers put"));
        expect(&ops, "--ignore-answers put", YES);
    }
}

#[test]
fn ignoring_the_answers_of_one_function_leaves_those_of_others() {
    let ops = |wrong: i64| {
        rounds(|n| {
            let previous = if n == 1 { json!(null) } else { json!(if n == wrong { 101 } else { 99 + n }) };
            json!([["put", "k", 100 + n, previous], ["cas", "k", [7, 8], "no-rows"]])
        })
    };
    let flags = |more: &str| format!("--status no-rows=not-found {more}");
    expect(&ops(0), &flags(""), Err("--ignore-answers cas"));
    expect(&ops(0), &flags("--ignore-answers cas"), YES);
    expect(&ops(9), &flags("--ignore-answers cas"), Err("the answers of `put`"));
    expect(&ops(0), &flags("--ignore-answers enqueue"), Err("no such function"));
}

#[test]
fn an_error_that_spares_all_writes_may_be_an_answer_in_any_words_and_place() {
    for refusal in [json!({"error": "try-again"}), json!({"output": {"Err": "try-again"}})] {
        let records = rounds(|n| {
            let mut cas = refusal.clone();
            (cas["f"], cas["input"]) = (json!("cas"), json!([n, 0]));
            json!([{"f": "put", "input": -n}, {"f": "put", "input": n}, cas, {"f": "get", "output": n}])
        });
        assert!(check(&records, "").unwrap_err().contains("=mismatch"), "{refusal}");
        assert_eq!(check(&records, "--status try-again=mismatch"), Ok(Valid::No), "{refusal}");
        assert_eq!(check(&records, "--status try-again=info"), Ok(Valid::Yes), "{refusal}");
    }
}

#[test]
fn a_third_answer_of_a_cas_may_be_a_missing_row() {
    let ops = |key: &str| {
        json!([
            ["put", "k", 1, null],
            ["cas", "k", [1, 2], true],
            ["cas", "k", [1, 3], false],
            ["cas", key, [2, 4], null]
        ])
    };
    expect(&ops("k"), "", Err("null=not-found"));
    expect(&ops("k"), "--status null=not-found", NO);
    expect(&ops("other"), "--status null=not-found", YES);
}

#[test]
fn what_stands_beside_an_answer_or_for_it_is_not_dropped() {
    let created = |code: fn(i64) -> i64| {
        rounds(|n| json!([{"f": "put", "input": n, "http_status": code(n)}, {"f": "get", "output": n}]))
    };
    assert_eq!(check(&created(|n| if n == 1 { 201 } else { 204 }), ""), Ok(Valid::Yes));
    assert!(check(&created(|n| if n % 5 == 1 { 201 } else { 204 }), "").is_err());
    let after_put = |last: Json| json!([{"f": "put", "input": 1}, last, last, last]);
    for (last, expected) in [
        (json!({"f": "scan", "input": ["a", "c"]}), "null"),
        (json!({"f": "scan", "input": ["a", "z"], "error": "ZERO_RESULTS"}), "=not-found"),
        (json!({"f": "delete-range", "input": ["a", "c"], "found": true}), "`found`"),
    ] {
        let result = check(&after_put(last), "");
        assert!(result.as_ref().is_err_and(|why| why.contains(expected)), "{result:?}");
    }
}

#[test]
fn an_ignored_field_that_explains_a_violation_is_asked_about() {
    let line = |n: i64, more: String| format!("{{\"start\": {}, \"end\": {}, {more}}}\n", 2 * n, 2 * n + 1);
    let write = |n: i64| line(n, format!(r#""f": "put", "id": {}, "input": {n}"#, n % 2));
    let text =
        String::from_iter((0..8).map(write)) + &line(8, r#""f": "get", "id": 0, "output": 6"#.to_owned());
    assert!(valid(&text, "").unwrap_err().contains("--field id=key"));
    assert_eq!([valid(&text, "--field id=key"), valid(&text, "--literal")], [Ok(Valid::Yes), Ok(Valid::No)]);
    assert_eq!(valid(&text.replace("\"output\": 6", "\"output\": 4"), ""), Ok(Valid::No));
    let refused = json!([{"f": "put", "input": 1}, {"f": "put", "input": 2, "message": "READONLY"}, {"f": "get", "output": 1}]);
    assert!(check(&refused, "").unwrap_err().contains("--field message=error"));
}

#[test]
fn a_change_that_misses_an_existing_row_does_not_pass() {
    let after = |last: Json| json!([{"f": "put", "input": 1}, {"f": "cas", "input": [5, 6], "output": false}, last, {"f": "get", "output": 1}]);
    let swap = after(json!({"f": "cas", "input": [1, 2], "type": "fail", "error": "Key not found"}));
    assert!(check(&swap, "").unwrap_err().contains("=not-found"));
    let update = after(json!({"f": "put", "input": 2, "http_status": 404}));
    assert!(check(&update, "--status 404=not-found").unwrap_err().contains("--ignore-answers put"));
    assert_eq!(check(&update, "--status 404=not-found --ignore-answers put"), Ok(Valid::Yes));
}

#[test]
fn a_delete_that_never_reports_a_missing_row_says_nothing_beside_one_that_does() {
    let deletes =
        |f: &str| json!([{"f": "del", "error": "key not found"}, {"f": f}, {"f": "get", "output": null}]);
    assert_eq!(
        [check(&deletes("delete"), "-m ordered-map"), check(&deletes("del"), "-m ordered-map")],
        [Ok(Valid::Yes), Ok(Valid::No)]
    );
}

#[test]
fn keys_without_case_and_flags_of_the_opposite_meaning_convict_only_literally() {
    let collated =
        rounds(|n| json!([["put", "B", n, null], ["scan", null, {"from": "a", "limit": 1}, [["B", n]]]]));
    let replaced = rounds(|n| json!([["put", "k", 10 + n, n > 1], ["get", "k", null, 10 + n]]));
    for (ops, flags, advice) in
        [(collated, "", "without case"), (replaced, "--answers new", "--answers replaced")]
    {
        expect(&ops, flags, Err(advice));
        expect(&ops, &format!("{flags} --literal"), NO);
    }
}

#[test]
fn a_type_hides_neither_a_code_nor_a_refusal() {
    let typed = |kind: &str, name: &str, answer: Json| {
        rounds(
            |n| json!([{"f": "put", "input": n}, {"f": "cas", "input": [n, 0], "type": kind, name: answer}, {"f": "get", "output": n}]),
        )
    };
    for (records, word) in
        [(typed("ok", "http_status", json!(412)), "412"), (typed("fail", "output", json!(false)), "false")]
    {
        assert!(check(&records, "").unwrap_err().contains("=mismatch"), "{word}");
        assert_eq!(check(&records, &format!("--status {word}=mismatch")), Ok(Valid::No), "{word}");
        assert_eq!(check(&records, &format!("--status {word}=fail")), Ok(Valid::Yes), "{word}");
    }
}

#[test]
fn a_delete_that_answers_yes_or_nothing_may_not_find_a_missing_row() {
    let ops = |is_sound: bool| {
        rounds(|n| {
            json!([
                ["put", "k", n, null],
                ["del", "k", null, true],
                ["del", "k", null, (!is_sound && n == 5).then_some(true)],
                ["get", "k", null, null]
            ])
        })
    };
    expect(&ops(true), "", YES);
    expect(&ops(false), "", Err("null=not-found"));
    expect(&ops(false), "--ignore-answers delete", YES);
}

#[test]
fn replies_may_vary_where_refusals_are_failures() {
    let records = rounds(|n| {
        json!([
            {"f": "put", "input": n},
            {"f": "cas", "input": [n, -n], "output": {"version": n, "took": n % 2 + 1}},
            {"f": "cas", "input": [n, 0], "type": "fail"},
            {"f": "del"},
            {"f": "get", "output": null}
        ])
    });
    assert_eq!(check(&records, ""), Ok(Valid::Yes));
}

#[test]
fn a_queue_with_put_and_get_is_not_convicted_as_a_register() {
    let ops = rounds(|n| {
        json!([
            ["put", null, n, null],
            ["put", null, -n, null],
            ["get", null, null, n],
            ["get", null, null, -n]
        ])
    });
    expect(&ops, "", Err("--model fifo-queue"));
    expect(&ops, "--model fifo-queue --function put=enqueue --function get=dequeue", YES);
    expect(&ops, "--model register", NO);
}
