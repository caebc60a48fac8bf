//! Replies that are statuses, refusals and defaults, as recorders write them.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use crate::check::notation_tests::valid;

const YES: Result<Valid, &str> = Ok(Valid::Yes);
const NO: Result<Valid, &str> = Ok(Valid::No);

/// Checks the operations of one client, each written as `[function, key, argument, answer]`. A refusal must contain the expected text.
#[track_caller]
fn expect(ops: &Json, flags: &str, expected: Result<Valid, &str>) {
    let line = |(at, op): (usize, &Json)| {
        let record = json!({"process": 0, "f": op[0], "key": op[1], "input": op[2], "output": op[3], "start": 2 * at, "end": 2 * at + 1});
        format!("{record}\n")
    };
    let verdict = valid(&String::from_iter(ops.as_array().unwrap().iter().enumerate().map(line)), flags);
    let is_right = match (&verdict, expected) {
        (Err(why), Err(part)) => why.contains(part),
        (verdict, expected) => verdict.as_ref().ok() == expected.as_ref().ok(),
    };
    assert!(is_right, "{ops} with `{flags}`: {verdict:?}, not {expected:?}");
}

/// Two puts, of which the second has this answer, and a read.
fn puts(answer: Json, read: &str) -> Json {
    json!([["put", "a", "v1", true], ["put", "a", "v2", answer], ["get", "a", null, read]])
}

#[test]
fn a_change_that_answers_an_error_convicts_only_once_the_user_has_said_what_it_means() {
    for (answer, word) in [(json!(false), "false"), (json!("ErrWrongLeader"), "ErrWrongLeader")] {
        let (skipped, done) = (puts(answer.clone(), "v1"), puts(answer, "v2"));
        expect(&skipped, "", Err(&format!("--status '{word}=fail'")));
        for (status, if_skipped, if_done) in [("fail", YES, NO), ("info", YES, YES), ("ok", NO, YES)] {
            expect(&skipped, &format!("--status {word}={status}"), if_skipped);
            expect(&done, &format!("--status {word}={status}"), if_done);
        }
    }
    expect(&puts(json!(false), "v0"), "", NO);
    expect(&puts(json!("NOT_STORED"), "v1"), "", YES);
    expect(&puts(json!("NOT_STORED"), "v2"), "", NO);
    expect(&json!([["put", "a", 1, 204], ["put", "a", 2, 503], ["get", "a", null, 1]]), "", Err("503=fail"));
    expect(
        &json!([["put", "a", "x", null], ["delete", "a", null, "x"], ["delete", "a", null, "None"]]),
        "",
        Err("may be a status"),
    );
}

#[test]
fn every_change_may_answer_a_structure() {
    expect(&puts(json!({"ok": false, "error": "timeout", "node": 2}), "v1"), "", YES);
    expect(&puts(json!({"ok": true, "revision": 7}), "v1"), "", NO);
    for flag in ["ok", "succeeded"] {
        let cas = |read: i64| json!([["put", "a", 1, null], ["cas", "a", [5, 6], {flag: false}], ["get", "a", null, read]]);
        expect(&cas(1), "", YES);
        expect(&cas(6), "", NO);
    }
    let omitted =
        json!([["cas", "a", [null, 1], {"succeeded": true, "rev": 1}], ["cas", "a", [null, 2], {"rev": 1}]]);
    expect(&omitted, "", Err("not true, false"));
    expect(
        &json!([["acquire", "a", null, {"ok": true}], ["acquire", "a", null, {"ok": false}]]),
        "--model mutex",
        YES,
    );
}

#[test]
fn no_answer_beside_others_is_not_passed_over() {
    let deletes = json!([["put", "a", 5, null], ["delete", "a", null, {"deleted": 1}], ["put", "a", 6, null], ["delete", "a", null, {}]]);
    expect(&deletes, "", Err("null=not-found"));
    expect(&deletes, "--status null=not-found", NO);
    expect(&deletes, "--answers nothing", YES);
    let clear = |answer: Json| json!(["delete-range", null, ["a", "z"], answer]);
    let clears =
        json!([["put", "a", 5, null], clear(json!([["a", 5]])), ["put", "a", 6, null], clear(Json::Null)]);
    expect(&clears, "", Err("--answers removed"));
    expect(&clears, "--answers removed", NO);
}

#[test]
fn inserts_may_be_conditional_or_answer_the_previous_value() {
    let inserts = |second: bool| {
        json!([["insert", "a", 5, true], ["insert", "a", 6, second], ["insert", "a", 7, false]])
    };
    expect(&inserts(true), "--model ordered-map", Err("insert=put-if-absent"));
    expect(&inserts(true), "--function insert=put-if-absent", NO);
    expect(&inserts(false), "--function insert=put-if-absent", YES);
    expect(&json!([["setnx", "a", 5, false]]), "", NO);
    let answering = |last: &str| {
        json!([["insert", "a", "failed", null], ["insert", "a", "x", "failed"], ["insert", "a", "y", last]])
    };
    expect(&answering("x"), "--model ordered-map --answers previous", YES);
    expect(&answering("failed"), "--model ordered-map --answers previous", NO);
}

#[test]
fn previous_values_may_be_initial_ones() {
    expect(
        &json!([["put", "a", 1, 10], ["put", "a", 2, 10], ["put", "b", 3, 20]]),
        r#"--model ordered-map --initial {"a":10,"b":20}"#,
        Err("--answers"),
    );
    expect(&json!([["init", null, {"a": ""}, null], ["getset", "a", "x", ""]]), "--model ordered-map", YES);
}

#[test]
fn a_counter_must_count_and_stay() {
    let vanishes =
        json!([["incr", "a", null, null], ["get", "a", null, 1], ["get", "a", null, {"found": false}]]);
    expect(&vanishes, "--model counter", Err("--absent '0'"));
    expect(&vanishes, "--model counter --absent 0", NO);
    let stuck = json!([["incr", "a", null, 1], ["incr", "a", null, 1]]);
    expect(&stuck, "", Err("--answers result"));
    expect(&stuck, "--answers result", NO);
}

#[test]
fn an_operation_on_several_keys_is_no_object_of_its_own() {
    for several in [
        json!(["get", null, ["a", "b"], ["v1", null]]),
        json!(["get", ["a", "b"], null, ["v1", null]]),
        json!(["write", null, [["put", "a", "v2"]], null]),
        json!(["write", null, {"a": "v2"}, null]),
    ] {
        expect(
            &json!([["put", "a", "v1", null], several, ["get", "a", null, "v1"]]),
            "",
            Err("several keys"),
        );
    }
    let txn = |steps: Json| json!(["txn", null, steps, steps]);
    let update = |new: i64| txn(json!([["get", "a", 1], ["put", "a", new]]));
    expect(&json!([txn(json!([["put", "a", 1]])), update(2), update(3)]), "", NO);
}
