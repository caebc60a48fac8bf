//! Errors and revisions, wherever a record has them.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::notation_tests::valid;

const YES: Result<Valid, String> = Ok(Valid::Yes);
const NO: Result<Valid, String> = Ok(Valid::No);

/// One client's operations as whole operations, events, and calls with returns. Each is its function, its argument, and the fields of its
/// completion.
fn notations(ops: &[(&str, Json, Json)]) -> [String; 3] {
    let with = |mut record: Json, fields: &Json| {
        record.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        format!("{record}\n")
    };
    let mut texts = [const { String::new() }; 3];
    for (at, (f, input, end)) in ops.iter().enumerate() {
        texts[0] +=
            &with(json!({"f": f, "key": "a", "input": input, "start": 2 * at, "end": 2 * at + 1}), end);
        texts[1] +=
            &with(json!({"type": "invoke", "process": at, "f": f, "key": "a", "input": input}), &json!({}));
        let kind = if end.get("error").is_some() { "info" } else { "ok" };
        texts[1] += &with(json!({"type": kind, "process": at, "f": f, "key": "a"}), end);
        texts[2] += &with(
            json!({"kind": "call", "id": at, "value": {"op": f, "key": "a", "value": input}}),
            &json!({}),
        );
        texts[2] += &with(json!({"kind": "return", "id": at}), end);
    }
    texts
}

fn put(value: i64, end: Json) -> (&'static str, Json, Json) {
    ("put", json!(value), end)
}

fn get(value: i64) -> (&'static str, Json, Json) {
    ("get", Json::Null, json!({"output": value}))
}

#[test]
fn the_status_of_an_error_holds_wherever_the_error_stands() {
    // 11 is also a value.
    for (code, word) in [(json!("Denied"), "Denied"), (json!(503), "503"), (json!(11), "11")] {
        let nested = json!({"code": code, "message": "no"});
        let ends = [
            json!({"error": code}),
            json!({"error": nested}),
            json!({"error": code, "meta": {"node": "n1"}}),
            json!({"code": code}),
            json!({"code": code, "error": "no"}),
            json!({"error": {"error": nested}}),
            json!({"output": {"error": code}}),
            json!({"output": {"error": nested}}),
        ];
        for end in ends {
            let write = |read| [put(11, json!({})), put(12, end.clone()), get(read)];
            let read = [put(11, json!({})), ("get", Json::Null, end.clone()), get(11)];
            let cases = [
                (write(12), "fail", NO),
                (write(11), "fail", YES),
                (write(12), "info", YES),
                (write(11), "info", YES),
                (write(11), "ok", NO),
                (read.clone(), "fail", YES),
                (read, "not-found", NO),
            ];
            for (ops, status, expected) in cases {
                for text in notations(&ops) {
                    assert_eq!(
                        valid(&text, &format!("--status {word}={status}")),
                        expected,
                        "{status}\n{text}"
                    );
                }
            }
        }
    }
    let edn = "{:type :invoke :process 0 :f :write :value 1} {:type :info :process 0 :f :write :value 1 :error {:code :denied}}
        {:type :invoke :process 1 :f :read} {:type :ok :process 1 :f :read :value 1}";
    assert_eq!([valid(edn, ""), valid(edn, "--status denied=fail")], [YES, NO]);
}

#[test]
fn an_error_without_content_is_a_success_only_as_a_status_of_grpc() {
    let text =
        |error: Json| notations(&[put(1, json!({})), put(2, json!({"error": error})), get(1)])[0].clone();
    assert_eq!(valid(&text(json!({"code": 0, "message": "OK"})), ""), NO);
    assert_eq!(valid(&text(json!({"code": 0, "message": "", "details": []})), ""), NO);
    assert!(valid(&text(json!({"message": ""})), "").unwrap_err().contains("=ok"));
    let nested = notations(&[put(2, json!({"output": {"error": {"code": 0}}})), get(2)]);
    assert!(nested.iter().all(|text| valid(text, "").unwrap_err().contains("=ok")));
    let alone = text(json!({"code": 0}));
    assert!(valid(&alone, "").unwrap_err().contains(r#"--status '{"code":0}'=ok"#));
    assert_eq!([valid(&alone, r#"--status {"code":0}=ok"#), valid(&alone, "--status 0=info")], [NO, YES]);
}

#[test]
fn a_field_that_is_left_out_is_no_answer() {
    let delete = |end: Json| ("delete", Json::Null, end);
    let ops = |last: Json| [put(5, json!({})), delete(json!({"output": 5})), put(6, json!({})), delete(last)];
    for (omitted, null) in notations(&ops(json!({}))).iter().zip(notations(&ops(json!({"output": null})))) {
        assert!(valid(omitted, "").unwrap_err().contains("null=not-found"), "{omitted}");
        assert_eq!([valid(omitted, "--answers nothing"), valid(&null, "")], [YES, NO], "{omitted}");
    }
}

#[test]
fn a_value_in_a_return_is_not_passed_over() {
    let swap = ("cas", json!([5, 2]), json!({"output": {"ok": true, "value": 7}}));
    for text in notations(&[put(7, json!({})), swap, get(7)]) {
        assert!(valid(&text, "").unwrap_err().contains("either a flag or a value"), "{text}");
    }
    let clear = r#"{"kind":"call","id":9,"value":{"op":"delete_range","from":"a","to":"c"}}
        {"kind":"return","id":9,"value":{"value":0}}"#;
    assert_eq!(valid(&(notations(&[put(7, json!({}))])[2].clone() + clear), "--answers removed"), NO);
}

#[test]
fn versions_are_judged_or_asked_for() {
    let falls = |end: fn(i64) -> Json| notations(&[put(1, end(5)), put(2, end(4)), get(2)]);
    let flags = "--model versioned-register";
    for text in falls(|it| json!({"revision": it})) {
        assert!(valid(&text, flags).unwrap_err().contains("--field NAME=commit_ts"));
        assert_eq!(valid(&text, &format!("{flags} --field revision=commit_ts")), NO);
    }
    assert!(valid(&falls(|it| json!({"meta": {"revision": it.to_string()}}))[0], flags).is_err());
    let history =
        squall_history::import::read(falls(|it| json!({"commit_ts": it}))[0].as_bytes(), &Default::default())
            .unwrap()
            .history;
    let (mut edn, mut csv) = (Vec::new(), Vec::new());
    squall_history::export::edn(&history, &mut edn).unwrap();
    squall_history::export::csv(&history, &mut csv).unwrap();
    assert_eq!([edn, csv].map(|it| valid(str::from_utf8(&it).unwrap(), flags)), [NO, NO]);
    let delete = || ("delete", Json::Null, json!({"commit_ts": 6}));
    let idle =
        notations(&[put(1, json!({"commit_ts": 5})), delete(), delete(), ("get", Json::Null, json!({}))]);
    assert_eq!(valid(&falls(|it| json!({"commit_ts": it.to_string()}))[0], flags), NO);
    let gone =
        notations(&[put(1, json!({"commit_ts": 5})), delete(), ("get", Json::Null, json!({"commit_ts": 0}))]);
    assert!(valid(&gone[0], flags).unwrap_err().contains("revision 0"));
    assert!(valid(&idle[0], flags).unwrap_err().contains("same revision"));
}

#[test]
fn a_code_or_an_error_that_may_change_the_verdict_is_asked_for() {
    let text = |op: (&str, Json, Json)| notations(&[put(1, json!({})), get(1), op, get(1)]);
    for code in [json!(503), json!("UNAVAILABLE"), json!(404)] {
        let [whole, _, returned] = text(put(2, json!({"code": code})));
        for text in [whole, returned] {
            assert!(valid(&text, "").unwrap_err().contains("an outcome for the code"), "{text}");
            assert_eq!(valid(&text, "--ignore-field code"), NO);
        }
    }
    assert_eq!(valid(&text(put(2, json!({"code": "204"})))[0], ""), NO);
    assert_eq!(valid(&text(put(2, json!({"code": 0})))[0], "--status 0=info"), YES);
    let read = |error: &str| text(("get", Json::Null, json!({"error": error})))[0].clone();
    for error in ["MDBX_NOTFOUND", "KeyError"] {
        assert!(valid(&read(error), "").unwrap_err().contains(error));
        assert_eq!(valid(&read(error), &format!("--status {error}=not-found")), NO);
    }
    assert_eq!([valid(&read("leader not found"), ""), valid(&read("port 24040 is closed"), "")], [YES, YES]);
    for end in [json!({"error": "key not found"}), json!({"output": {"found": false, "value": 1}})] {
        assert!(text(("exists", Json::Null, end)).iter().all(|text| valid(text, "") == NO));
    }
}

#[test]
fn a_flag_in_a_document_is_no_outcome() {
    let write = ("put", json!({"success": false}), json!({"output": {"success": false, "id": 7}}));
    assert_eq!(valid(&notations(&[write, ("get", Json::Null, json!({"output": null}))])[0], ""), NO);
}

#[test]
fn a_failure_is_not_hidden_by_other_fields() {
    let check = |op: (&str, Json, Json), flags: &str| {
        valid(&notations(&[put(1, json!({})), get(1), op, get(1)])[0], flags)
    };
    let read = |end: Json| ("get", Json::Null, end);
    let unclear = [
        ("cas", json!([1, 2]), json!({"output": false, "http_status": 503})),
        put(2, json!({"http_status": 0})),
        put(2, json!({"code": 503, "http_status": null})),
        ("exists", Json::Null, json!({"output": true, "found": false})),
        ("pop", Json::Null, json!({"status": "not_found"})),
        ("getdel", Json::Null, json!({"output": {"value": 0, "found": true}})),
        read(json!({"output": {"error": "timeout", "node": "n1"}})),
        read(json!({"error": "404 Client Error: Not Found for url: http://localhost"})),
        read(json!({"error": "sql: no rows in result set"})),
        read(json!({"error": "request failed", "code": "NoSuchKey"})),
    ];
    for op in unclear {
        assert!(check(op.clone(), "").is_err(), "{op:?}");
    }
    assert_eq!(check(read(json!({"error": "permission denied"})), ""), YES);
    assert!(check(("fetch", Json::Null, json!({"error": "KeyError"})), "--function fetch=read").is_err());
    assert_eq!(check(("pop", Json::Null, json!({"status": "not_found"})), "--function pop=getdel"), NO);
    assert_eq!(check(("cas", json!([1, 2]), json!({"code": 404})), "--status 404=not-found"), NO);
    assert_eq!(check(("scan", Json::Null, json!({"code": 404})), "--status 404=not-found"), NO);
    let rejected = notations(&[put(2, json!({"output": {"error": "slow down", "code": 429}})), get(2)]);
    assert!(rejected.iter().all(|text| valid(text, "--status 429=fail") == NO));
    let scan = |row: Json| ("scan", Json::Null, json!({"output": [row]}));
    let bare =
        notations(&[put(1, json!({})), scan(json!({"key": "a", "value": 1})), scan(json!({"key": "a"}))]);
    assert!(valid(&bare[0], "").unwrap_err().contains("keys-only"));
    let insert = |value: i64, end: Json| ("insert", json!(value), end);
    let twice = [
        insert(1, json!({})),
        insert(2, json!({"type": "fail", "error": "uniqueViolated"})),
        insert(3, json!({})),
        get(3),
    ];
    assert!(valid(&notations(&twice)[0], "--model ordered-map").unwrap_err().contains("put-if-absent"));
}

#[test]
fn a_pop_without_answers_has_none_after_an_export() {
    let text = notations(&[
        put(1, json!({})),
        ("pop", Json::Null, json!({})),
        ("get", Json::Null, json!({"output": null})),
    ]);
    let history = squall_history::import::read(text[0].as_bytes(), &Default::default()).unwrap().history;
    let mut csv = Vec::new();
    squall_history::export::csv(&history, &mut csv).unwrap();
    assert_eq!([valid(&text[0], ""), valid(str::from_utf8(&csv).unwrap(), "")], [YES, YES]);
}
