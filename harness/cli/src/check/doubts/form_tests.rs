//! Answers and ranges whose form has another meaning in other stores.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::tests::{NO, YES, expect};
use crate::check::notation_tests::valid;

/// Checks records that follow each other. A refusal must contain the expected text.
#[track_caller]
fn expect_records(records: &Json, flags: &str, expected: Result<Valid, &str>) {
    let line = |(at, record): (usize, &Json)| {
        let mut record = record.clone();
        (record["start"], record["end"]) = (json!(2 * at), json!(2 * at + 1));
        format!("{record}\n")
    };
    let verdict = valid(&String::from_iter(records.as_array().unwrap().iter().enumerate().map(line)), flags);
    let found = verdict
        .as_ref()
        .copied()
        .map_err(|why| expected.err().filter(|part| why.contains(part)).unwrap_or(why));
    assert_eq!(found, expected, "{records} with `{flags}`");
}

#[test]
fn a_flag_that_may_not_be_about_the_request_drops_no_answer() {
    let call = |op: &str, value: Json, output: Json| json!({"input": {"op": op, "key": "a", "value": value}, "output": output});
    let put = |value: i64| call("put", json!(value), json!({"ok": false, "value": 0}));
    let get = |value: i64, ok: bool| call("get", Json::Null, json!({"ok": ok, "value": value}));
    for (read, expected) in [(2, YES), (1, NO)] {
        let of_cas = json!([put(1), call("cas", json!([1, 2]), json!({"ok": true})), get(read, false)]);
        expect_records(&of_cas, "", Err("false=ok"));
        expect_records(&of_cas, "--status false=ok", expected);
        let of_row = json!([get(0, false), put(1), put(2), get(read, true)]);
        expect_records(&of_row, "", Err("false=not-found"));
        expect_records(&of_row, "--status false=not-found", expected);
    }
    let lost = json!([call("put", json!(1), json!({})), get(1, true), get(0, false)]);
    expect_records(&lost, "", Err("without an error"));
    expect_records(&lost, "--status false=not-found", NO);
    expect_records(&lost, "--status false=info", YES);
}

#[test]
fn an_answer_may_equal_its_key_or_argument_by_chance() {
    for (key, expected) in [(1, YES), (3, NO)] {
        let ops = json!([["put", key, "a", null], ["delete", null, 2, 0], ["delete", null, 1, 1]]);
        expect(&ops, "", expected);
        let ops = json!([
            ["put", 0, 5, null],
            ["put", key, 6, null],
            ["delete-range", 0, 2, 2],
            ["delete-range", 0, 2, 0]
        ]);
        expect(&ops, "--answers removed", expected);
    }
    for (is_granted, expected) in [(false, YES), (true, NO)] {
        expect_records(
            &json!([{"f": "lock", "value": true}, {"f": "lock", "value": is_granted}]),
            "--model mutex",
            expected,
        );
    }
}

#[test]
fn a_removed_value_may_be_a_default() {
    let delete = |value: i64| json!(["delete", "a", null, {"value": value, "found": true}]);
    for (last, expected) in [(0, YES), (7, NO)] {
        expect(
            &json!([
                ["put", "a", 5, null],
                delete(5),
                ["put", "a", 0, null],
                ["put", "a", last, null],
                delete(0)
            ]),
            "",
            expected,
        );
    }
    expect(&json!([["put", "a", 5, null], delete(0)]), "", YES);
}

#[test]
fn a_read_may_answer_a_wrapper_a_status_or_a_default() {
    let read =
        |answer: Json| json!([["put", "a", 4, null], ["put", "a", 5, null], ["get", "a", null, answer]]);
    expect(&read(json!({"value": 5, "version": 2})), "", YES);
    expect(&read(json!({"value": 4})), "", NO);
    expect(&read(json!({"data": 5})), "", Err("record only its value"));
    expect(&read(json!(77)), "", NO);
    expect(&read(json!("busy")), "", Err("busy=not-found"));
    expect(&json!([["put", "a", "v1", null], ["get", "a", null, "garbage"]]), "", NO);
    expect(&json!([["put", "a", "v1", null], ["get", "a", null, "b'v1'"]]), "", Err("as JSON"));
    expect(
        &json!([["put", "a", 5, null], ["scan", null, [null, null], [["a", {"value": 5, "etag": "x"}]]]]),
        "",
        Err("whole reply"),
    );
    for (answer, flag) in [(json!("NOT_FOUND"), "--status NOT_FOUND=not-found"), (json!(0), "--absent 0")] {
        let ops = json!([["put", "a", 5, null], ["delete", "a", null, null], ["get", "a", null, answer]]);
        expect(&ops, "", Err("--absent null"));
        expect(&ops, flag, YES);
        expect(&ops, "--absent null", NO);
    }
    let failed = json!([{"f": "put", "value": 1}, {"f": "get", "value": 1}, {"f": "get", "type": "fail", "error": "ENOENT"}]);
    expect_records(&failed, "", Err("ENOENT=not-found"));
    expect_records(&failed, "--status ENOENT=not-found", NO);
    expect_records(&failed, "--status ENOENT=fail", YES);
}

#[test]
fn a_cas_tells_a_missing_row_from_another_value() {
    for field in ["error", "code", "status", "output"] {
        let ops = |old: i64| json!([{"f": "put", "value": 5}, {"f": "cas", "input": [old, 6], field: 412}]);
        expect_records(&ops(4), "--status 412=mismatch", YES);
        expect_records(&ops(5), "--status 412=mismatch", NO);
        expect_records(&ops(4), "--status 412=not-found", Err("another value"));
        expect_records(&ops(4), "--status 412=not-found --answers nothing", YES);
    }
}

#[test]
fn an_initial_map_has_rows() {
    for (read, expected) in [(5, YES), (4, NO)] {
        expect(&json!([["get", "a", null, read], ["put", "a", 6, null]]), r#"--initial {"a":5}"#, expected);
        expect(&json!([["scan", null, [null, null], [["2", read]]]]), r#"--initial {"2":5}"#, expected);
    }
    expect(&json!([["get", "a", null, 5]]), r#"--initial {"a":5} --model register"#, Err("ordered-map"));
}

#[test]
fn ranges_of_other_stores_are_refused() {
    for (op, why) in [
        (json!(["delete", null, {"prefix": "a"}, null]), "delete-range"),
        (json!(["scan", null, ["", "\u{0}"], ["a", "b"]]), "no key can be"),
        (json!(["scan", null, ["[a", "[c"], ["a", "b"]]), "such a mark"),
        (json!(["scan", "a", {"limit": 5}, ["a"]]), "prefix"),
    ] {
        expect(&json!([["put", "a", 1, null], ["put", "b", 2, null], op]), "--model ordered-map", Err(why));
    }
    expect(&json!([["put", 5, "a", null], ["scan", 1, 2, [[5, "a"]]]]), "", Err("limit"));
    expect(&json!([["insert", "a", null, true], ["scan", null, ["a", "z"], []]]), "", Err("has no value"));
    let table = "op,key,input,output,start,end\nput,10,x,,0,1\nput,9,y,,2,3\nscan,,\"[null,null,1]\",\"[\"\"10\"\"]\",4,5\n";
    assert!(valid(table, "").unwrap_err().contains("ordered differently"));
}

#[test]
fn the_flags_of_writes_and_the_lengths_of_queues_are_judged() {
    let writes = |second: i64| {
        json!([
            ["put", "a", "x", 1],
            ["put", "a", "y", second],
            ["put", "a", "z", 0],
            ["get", "a", null, "z"]
        ])
    };
    expect(&writes(0), "", YES);
    expect(&writes(0), "--answers new", YES);
    expect(&writes(0), "--answers replaced", NO);
    expect(&writes(1), "", Err("--answers new"));
    expect(&writes(1), "--answers new", NO);
    let queue = |last: i64| {
        json!([
            ["enqueue", "q", "a", 1],
            ["enqueue", "q", "b", 2],
            ["dequeue", "q", null, "a"],
            ["enqueue", "q", "c", last]
        ])
    };
    expect(&queue(2), "--model fifo-queue", YES);
    expect(&queue(1), "--model fifo-queue", Err("--answers length"));
    expect(&queue(1), "--model fifo-queue --answers length", NO);
}

#[test]
fn hashes_in_answers_excuse_no_stale_read() {
    expect(&json!([["put", "a", 1, "9f86d081"], ["put", "a", 2, "c3ab8ff1"], ["get", "a", null, 1]]), "", NO);
}

#[test]
fn a_status_for_missing_rows_leaves_changes_their_own_flags() {
    let redis =
        json!([["put", "a", 5, 1], ["put", "a", 6, 0], ["get", "a", null, 6], ["delete", "a", null, 1]]);
    expect(&redis, "--status 0=not-found", YES);
    expect(&redis, "--answers new --absent 0", YES);
    expect(
        &json!([["put", "a", 5, 1], ["get", "a", null, 5]]),
        "--answers new --initial 0",
        Err("--absent 0"),
    );
    for (taken, expected) in [(json!({"ok": false}), YES), (json!({"ok": true, "value": 2}), NO)] {
        let full = json!([["enqueue", "q", 1, {"ok": true}], ["enqueue", "q", 2, {"ok": false}], ["dequeue", "q", null, {"ok": true, "value": 1}], ["dequeue", "q", null, taken]]);
        expect(&full, "--model fifo-queue --status false=not-found", expected);
    }
}

#[test]
fn a_failure_that_may_have_found_nothing_is_doubted_in_every_model() {
    for (model, change, f, error) in [
        ("counter", "add", "get", "404"),
        ("register", "put", "delete", "ENOENT"),
        ("fifo-queue", "enqueue", "dequeue", "empty"),
    ] {
        let ops = json!([{"f": change, "key": "a", "value": 1}, {"f": f, "key": "a", "type": "fail", "error": error}]);
        expect_records(&ops, &format!("--model {model}"), Err("=not-found"));
    }
    expect(
        &json!([["get", "a", null, "ErrNoKey"], ["append", "a", "x", null]]),
        "",
        Err("ErrNoKey=not-found"),
    );
    expect_records(
        &json!([{"f": "txn", "value": [["w", 1, 5], ["delete", 1]]}, {"f": "txn", "value": [["r", 1, 0]]}]),
        "",
        Err("--absent='0'"),
    );
}

#[test]
fn two_unclear_answers_together_convict_nobody() {
    let ops = json!([
        ["put", "a", 5, "OK"],
        ["put", "a", 6, "ERR"],
        ["get", "a", null, "ERR"],
        ["get", "a", null, 5]
    ]);
    expect(&ops, "", Err("--status 'ERR="));
    expect(&ops, "--status ERR=info", YES);
}

#[test]
fn the_answers_of_sql_are_judged() {
    for (second, expected) in [(Json::Null, YES), (json!([10]), NO)] {
        let ops = json!([["put", 1, 10, null], ["delete", 1, null, [10]], ["delete", 1, null, second]]);
        expect(&ops, "", expected);
        expect(&ops, "--status null=not-found", expected);
    }
    let busy = json!([["put", 1, 10, null], ["delete-range", null, [1, 3], -1], ["get", 1, null, 10]]);
    expect(&busy, "", Err("--status=-1=fail"));
    expect(&busy, "--status=-1=fail", YES);
    let inserts = json!([["insert", 1, 10, 1], ["insert", 1, 11, 0], ["insert", 1, 12, 1]]);
    expect(&inserts, "--model ordered-map --status 0=fail", Err("put-if-absent"));
    expect(
        &json!([["get", "a", null, {"n": 0}], ["put", "a", {"n": 1}, null]]),
        r#"--initial {"a":{"n":0}}"#,
        YES,
    );
}

#[test]
fn digits_may_be_flags_or_texts() {
    expect_records(
        &json!([{"f": "lock", "value": 1}, {"f": "lock", "value": 0}]),
        "--model mutex",
        Err("got no lock"),
    );
    let table = "op,key,input,output,start,end\nput,10,1,,0,1\nput,9,2,,2,3\nscan,,\"[null,null,1]\",\"{\"\"10\"\":1}\",4,5\n";
    assert!(valid(table, "").unwrap_err().contains("as numbers or as texts"));
}

#[test]
fn a_status_that_is_meant_for_one_function_spares_the_others() {
    let go = json!([["delete", "a", null, {"ok": true}], ["put", "a", 5, {"ok": true}], ["get", "b", null, {"ok": false}]]);
    expect(&go, "--status false=not-found", YES);
    let void = json!([["put", "a", 5, null], ["cas", "a", [4, 6], null], ["cas", "a", [5, 7], true]]);
    expect(&void, "--status null=fail", YES);
    expect(&json!([["get", "a", null, 404], ["put", "a", "x", null]]), "--status 404=not-found", YES);
    for answer in [json!(true), json!(1)] {
        let twice =
            json!([["put", "a", "x", null], ["delete", "a", null, answer], ["delete", "a", null, answer]]);
        expect(&twice, &format!("--status {answer}=found"), NO);
    }
    expect(
        &json!([["put", "a", 5, "created"], ["delete", "a", null, null], ["put", "a", 6, "updated"]]),
        "",
        Err("--answers new"),
    );
}

#[test]
fn a_write_may_answer_that_it_had_no_previous_value() {
    for field in ["output", "error", "status"] {
        for (previous, expected) in [("v", YES), ("u", NO)] {
            let put = |value: &str, old: &str| json!({"f": "put", "input": value, "output": old});
            let ops = json!([{"f": "put", "input": "u", field: "nil!"}, put("v", "u"), put("w", previous)]);
            expect_records(&ops, "--status nil!=not-found --answers previous", expected);
        }
    }
    expect(&json!([["put", "a", 5, "created"], ["put", "a", 6, "updated"]]), "--answers replaced", YES);
    expect(&json!([["put", "a", 5, 200], ["put", "a", 6, 201]]), "--answers replaced", NO);
    let delete = json!({"f": "delete", "key": "a", "code": 200});
    expect_records(&json!([{"f": "put", "key": "a", "value": 1}, delete, delete]), "--status 200=found", NO);
}

#[test]
fn every_function_has_its_own_answer_for_a_missing_row() {
    const FLAG: &str = "--model ordered-map --status GONE=not-found";
    expect(&json!([["put", "a", 5, null], ["scan", null, ["a", "z"], "GONE"]]), FLAG, NO);
    expect(&json!([["cas", "a", [4, 6], "GONE"], ["put", "a", 5, null], ["cas", "a", [5, 6], 5]]), FLAG, YES);
    for f in ["put", "setnx"] {
        expect(&json!([[f, "a", 5, "GONE"], ["get", "a", null, 5]]), FLAG, Err("record null"));
    }
    expect_records(
        &json!([{"f": "txn", "value": [["r", 1, "GONE"], ["w", 1, 5], ["scan", [0, 9], [[1, {"value": 5}]]]]}]),
        FLAG,
        YES,
    );
    expect_records(
        &json!([{"f": "put", "key": 1, "value": 5}, {"f": "scan", "error": "not found"}]),
        "",
        Err("=not-found"),
    );
    expect(
        &json!([["put", "a", 5, 0], ["get", "a", null, 5], ["cas", "a", [9, 6], 0]]),
        "--status 0=mismatch",
        YES,
    );
    let null = json!([
        ["put", "b", 2, null],
        ["put", "a", null, null],
        ["delete", "a", null, true],
        ["delete", "a", null, false]
    ]);
    expect(&null, "", Err("writes null"));
}

#[test]
fn a_structure_is_no_success_and_null_is_no_answer_by_itself() {
    for answer in [json!([false, 1]), json!([]), json!({"[applied]": false}), json!({"modified": 0})] {
        let ops = json!([["put", "a", 1, null], ["cas", "a", [2, 3], answer]]);
        expect(&ops, "", Err("=mismatch"));
        expect(&ops, &format!("--status {answer}=mismatch"), YES);
    }
    let clear = |rows: Json| json!({"f": "txn", "value": [["w", 1, 5], ["delete-range", [0, 9], rows]]});
    expect_records(&json!([clear(json!([[1, 5]])), clear(Json::Null)]), "", Err("write [] for none"));
}
