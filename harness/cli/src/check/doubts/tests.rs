//! Replies that are statuses, refusals and defaults, as recorders write them.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use crate::check::notation_tests::valid;

pub(super) const YES: Result<Valid, &str> = Ok(Valid::Yes);
pub(super) const NO: Result<Valid, &str> = Ok(Valid::No);

/// Checks the operations of one client, each written as `[function, key, argument, answer]`. A refusal must contain the expected text.
#[track_caller]
pub(super) fn expect(ops: &Json, flags: &str, expected: Result<Valid, &str>) {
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
    expect(&json!([txn(json!([["put", "a", 1]])), update(2), update(3)]), "--consistency serializable", NO);
}

#[test]
fn any_answer_that_differs_from_the_usual_one_may_be_an_error() {
    for (usual, error, word) in [
        (json!("200 OK"), json!("503 Service Unavailable"), "503 Service Unavailable"),
        (json!({"ok": 1}), json!({"ok": 0, "errmsg": "not primary"}), "not primary"),
        (json!({"status": 200}), json!({"status": 503}), "503"),
        (json!(["ok", 1]), json!(["error", "timeout"]), "error"),
        (json!(0), json!(14), "14"),
        (json!("OK"), Json::Null, "null"),
        (json!("CREATED"), json!("EXISTS"), "EXISTS"),
    ] {
        let put = |value: i64, answer: &Json| json!(["put", "a", value, answer]);
        let ops =
            |read: i64| json!([put(503, &usual), put(2, &usual), put(3, &error), ["get", "a", null, read]]);
        expect(&ops(2), "", Err("=fail"));
        expect(&ops(503), "", NO);
        if !word.contains(' ') {
            expect(&ops(2), &format!("--status {word}=fail"), YES);
            expect(&ops(3), &format!("--status {word}=fail"), NO);
        }
    }
    for versions in [json!([1, 2]), json!([{"rev": 403}, {"rev": 404}]), json!(["1-9f", "2-3f"])] {
        expect(
            &json!([["put", "a", 7, versions[0]], ["put", "a", 8, versions[1]], ["get", "a", null, 7]]),
            "",
            NO,
        );
    }
    let cache = |read: i64| json!([["add", "a", 5, true], ["add", "a", 7, false], ["get", "a", null, read]]);
    expect(&cache(5), "", Err("add=put-if-absent"));
    expect(&cache(12), "", Err("false=fail"));
    expect(&cache(5), "--function add=put-if-absent", YES);
}

#[test]
fn a_conditional_write_has_happened_only_if_its_answer_says_so() {
    let swap =
        |answer: Json| json!([["put", "a", 1, true], ["cas", "a", [5, 6], answer], ["get", "a", null, 1]]);
    expect(&swap(Json::Null), "", Err("null=fail"));
    expect(&swap(Json::Null), "--status null=fail", YES);
    expect(&swap(json!({"ok": true, "result": false})), "", YES);
    expect(&swap(json!({"ok": true, "swapped": false})), "", Err("`swapped`"));
    expect(&swap(json!({"success": true, "succeeded": false})), "", Err("only value"));
    expect(&json!([["setnx", "a", 1, {"ok": true, "created": false}]]), "", Err("`created`"));
    expect(&json!([["setnx", "a", 5, 5], ["setnx", "a", 6, 5]]), "", Err("whether it has written"));
    expect(
        &json!([["put", "a", 1, null], ["get", "a", null, {"value": 0, "ok": false}]]),
        "",
        Err("ok=found"),
    );
    expect(&swap(json!({"ok": true, "result": 0})), "", Err("either a flag or a value"));
    let fill = |value: i64, found: Json| json!(["putIfAbsent", "a", value, found]);
    expect(
        &json!([fill(5, Json::Null), fill(6, json!(5)), fill(5, json!(5)), ["get", "a", null, 5]]),
        "",
        YES,
    );
}

#[test]
fn an_error_may_be_frequent_nested_or_answered_by_any_change() {
    let put = |value: i64, answer: Json| json!(["put", "a", value, answer]);
    let late = || json!("context deadline exceeded");
    expect(
        &json!([put(1, Json::Null), put(2, late()), put(3, late()), ["get", "a", null, 1]]),
        "",
        Err("=fail"),
    );
    expect(
        &json!([["append", "a", "x", "OK"], ["append", "a", "y", "not leader"], ["get", "a", null, "x"]]),
        "",
        Err("=fail"),
    );
    expect(&puts(json!({"error": {"code": "Denied"}}), "v2"), "--status Denied=fail", NO);
    expect(&puts(json!({"error": {"code": 0, "text": "timed out"}}), "v1"), "", YES);
    expect(&puts(json!({"success": false}), "v2"), "--status false=fail", NO);
    let take = |answer: Json| json!(["dequeue", "q", null, answer]);
    let queue = json!([["enqueue", "q", 1, null], take(json!({"error": "empty"})), take(json!(1))]);
    expect(&queue, "--model fifo-queue --status empty=not-found", NO);
    expect(
        &json!([put(5, Json::Null), put(6, Json::Null), ["get", "a", null, [6]]]),
        "",
        Err("cannot infer"),
    );
}

#[test]
fn a_name_may_say_what_a_function_answers() {
    let asks = |f: &str, answer: Json| json!([["put", "a", "v", null], [f, "a", null, answer]]);
    expect(&asks("exists", json!(true)), "", YES);
    expect(&asks("containsKey", json!(0)), "", NO);
    expect(&asks("exists", Json::Null), "", Err("true or false"));
    expect(&asks("probe", json!(true)), "--function probe=read", Err("NAME=exists"));
    for flags in ["", "--function pop=delete"] {
        expect(&asks("pop", json!("v")), flags, YES);
        expect(&asks("pop", Json::Null), flags, NO);
    }
    expect(&asks("pop", json!(1)), "", Err("nobody writes this"));
    for answer in [Json::Null, json!(true), json!(1)] {
        let put = json!(["put", "a", 1, null]);
        let ops = |last: Json| {
            json!([put, ["delete", "a", null, answer], put, ["pop", "a", null, 1], ["pop", "a", null, last]])
        };
        expect(&ops(Json::Null), "", YES);
        expect(&ops(json!(1)), "", NO);
    }
    let full = json!([["enqueue", "q", 1, {"ok": false, "size": 8}], ["dequeue", "q", null, 1]]);
    expect(&full, "--model fifo-queue", Err("false=fail"));
    expect(&full, "--model fifo-queue --status false=fail", NO);
    let scan =
        |rows: Json| json!([["put", "a1", 1, null], ["put", "b1", 2, null], ["scan", "a", null, rows]]);
    expect(&scan(json!([["a1", 1]])), "", Err("prefix"));
    expect(&scan(json!([])), "", NO);
}

#[test]
fn a_flag_beside_other_fields_still_tells_of_a_failure() {
    let put = |value: i64, ok: bool| json!(["put", "a", value, {"ok": ok, "leader": "n2"}]);
    let ops = |read: i64| json!([put(1, true), put(2, false), put(3, false), ["get", "a", null, read]]);
    expect(&ops(1), "", YES);
    expect(&ops(3), "--status false=fail", NO);
    let found_none = json!([["put", "a", 1, null], ["delete", "a", null, {"found": false}]]);
    expect(&found_none, r#"--status {"found":false}=not-found"#, NO);
    let queue =
        json!([["enqueue", "q", 1, null], ["dequeue", "q", null, "empty"], ["dequeue", "q", null, 1]]);
    expect(&queue, "--model fifo-queue --status empty=not-found", NO);
}
