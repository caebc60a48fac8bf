//! Refusals, misses and timeouts in the places where recorders put them.

use serde_json::{Value as Json, json};

use super::Store::{Lock, Map, Queue};
use super::{asks, each, judges, take};

/// Replaces the answers true and false of `f`.
fn answering(f: &str, yes: Json, no: Json) -> impl Fn(Vec<Json>) -> String {
    each(move |it| {
        if it["f"] == f {
            it["output"] = if it["output"] == true { yes.clone() } else { no.clone() };
        }
    })
}

/// Gives the calls of `f` that answer false or null these fields instead.
fn refusing(f: &str, fields: Json) -> impl Fn(Vec<Json>) -> String {
    each(move |it| {
        if it["f"] == f && (it["output"] == false || it["output"].is_null()) {
            take(it, "output");
            it.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        } else if it["f"] == f && it["output"] == true {
            take(it, "output");
        }
    })
}

#[test]
fn the_most_frequent_answer_may_be_the_refusal() {
    for (yes, no, word) in
        [(json!("acquired"), json!("busy"), "busy"), (json!("9e3779b1"), json!(null), "null")]
    {
        asks(Lock, answering("acquire", yes.clone(), no.clone()), &format!("--status '{word}=fail'"));
        judges(Lock, answering("acquire", yes, no), &format!("--status {word}=fail"));
    }
}

#[test]
fn a_result_that_says_ok_is_an_answer_beside_null() {
    judges(
        Lock,
        |records| answering("acquire", json!("OK"), json!(null))(records).replace("output", "result"),
        "",
    );
}

#[test]
fn a_flag_that_equals_its_argument_is_an_answer() {
    judges(Lock, each(|it| it["input"] = if it["f"] == "acquire" { json!(false) } else { json!(null) }), "");
}

#[test]
fn an_omitted_answer_is_false_where_others_are_true() {
    judges(
        Map("cas"),
        each(|it| _ = (it["f"] == "cas" && it["output"] == false).then(|| take(it, "output"))),
        "",
    );
}

#[test]
fn exit_codes_are_no_flags() {
    asks(Map("cas"), answering("cas", json!(0), json!(1)), "opposite");
    judges(Map("cas"), answering("cas", json!(0), json!(1)), "--status 0=ok --status 1=mismatch");
}

#[test]
fn the_code_of_a_failure_may_be_an_answer() {
    asks(Map("get"), refusing("get", json!({"type": "fail", "code": 404})), "404=not-found");
    asks(Map("cas"), refusing("cas", json!({"result": "fail"})), "fail=mismatch");
    judges(Map("cas"), refusing("cas", json!({"result": "fail"})), "--status fail=mismatch");
}

#[test]
fn the_reason_of_a_failure_may_be_an_answer() {
    let write = || refusing("get", json!({"type": "fail", "reason": "no such key: a"}));
    asks(Map("get"), write(), "--field reason=error");
    judges(Map("get"), write(), "--field reason=error --status no*=not-found");
}

#[test]
fn an_error_that_is_an_answer_needs_its_time() {
    asks(Map("get"), refusing("get", json!({"end": null, "error": "not found"})), "an `end`");
}

#[test]
fn an_empty_error_beside_none_is_an_error() {
    asks(Queue, refusing("enqueue", json!({"error": ""})), "--status =info");
    judges(Queue, refusing("enqueue", json!({"error": ""})), "--status =fail");
}

#[test]
fn a_skipped_field_may_have_the_outcome() {
    for (name, value) in
        [("note", json!("no room")), ("_err", json!("EOF")), ("meta", json!({"queued": false}))]
    {
        asks(Queue, refusing("enqueue", json!({name: value})), &format!("--ignore-field {name}"));
    }
}

#[test]
fn an_update_tells_whether_its_row_exists() {
    let store = Map("put-if-present");
    judges(store, answering("put-if-present", json!(1), json!(0)), "");
    judges(store, answering("put-if-present", json!("OK"), json!(null)), "");
    asks(store, refusing("put-if-present", json!({"error": "CheckFailed"})), "=not-found");
    judges(
        store,
        refusing("put-if-present", json!({"error": "CheckFailed"})),
        "--status CheckFailed=not-found",
    );
}

/// Gives every fourth `put`, which took effect, these fields.
fn with_errors(fields: &Json, flags: &str) -> Result<super::Valid, String> {
    let mut records = Map("get").run(1, false);
    for put in records.iter_mut().filter(|it| it["f"] == "put").step_by(4) {
        put.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    }
    super::valid(&super::lines(records), flags)
}

#[test]
fn a_rejected_change_that_is_seen_does_not_pass() {
    for error in ["SerializationFailure", "OptimisticLockException", "constraint-of-connections"] {
        let fields = json!({"error": error});
        assert!(with_errors(&fields, "").unwrap_err().contains(&format!("{error}=fail")));
        assert_eq!(with_errors(&fields, &format!("--status {error}=fail")), Ok(super::Valid::No));
        assert_eq!(with_errors(&fields, &format!("--status {error}=info")), Ok(super::Valid::Yes));
    }
    assert_eq!(with_errors(&json!({"error": "timeout"}), ""), Ok(super::Valid::Yes));
}

#[test]
fn a_timeout_that_is_called_a_failure_does_not_convict() {
    let fields = json!({"status": "failed", "error": "timeout"});
    assert!(with_errors(&fields, "").unwrap_err().contains("=info"));
    assert_eq!(with_errors(&fields, "--status timeout=info"), Ok(super::Valid::Yes));
    assert_eq!(with_errors(&fields, "--status timeout=fail"), Ok(super::Valid::No));
}

#[test]
fn an_unanswered_update_creates_no_row() {
    let table = |first: &str| {
        format!("f,key,value,start,end\nput,{first},1,0,1\nput-if-present,a,2,2,\nget,a,2,4,5\n")
    };
    assert_eq!(super::valid(&table("a"), ""), Ok(super::Valid::Yes));
    assert_eq!(super::valid(&table("b"), ""), Ok(super::Valid::No));
}

#[test]
fn the_flag_of_an_envelope_is_not_that_of_the_condition() {
    for f in ["cas", "put-if-present"] {
        asks(
            Map(f),
            answering(f, json!({"ok": true, "value": true}), json!({"ok": true})),
            "about the request",
        );
        judges(
            Map(f),
            answering(f, json!({"ok": true, "value": true}), json!({"ok": true, "value": false})),
            "",
        );
    }
}

#[test]
fn an_exception_in_the_place_of_an_answer_is_an_error() {
    judges(
        Map("get"),
        refusing("get", json!({"type": "info", "output": "a KeyError('k')"})),
        "--status *KeyError*=not-found",
    );
}

#[test]
fn an_error_is_not_classified_by_the_key_that_it_quotes() {
    let write = each(|it| {
        it["key"] = json!(format!("connection:{}", it["key"]));
        if it["f"] == "get" && it["output"].is_null() {
            it["error"] = it["key"].clone();
        }
    });
    asks(Map("get"), write, "=not-found");
}

#[test]
fn one_of_two_deletes_may_answer_the_same_whatever_it_finds() {
    let write = each(|it| {
        if it["f"] == "del" && it["process"] == 0 {
            (it["f"], it["output"]) = (json!("erase"), json!("OK"));
        }
    });
    judges(Map("get"), write, "");
}

#[test]
fn the_false_of_a_set_may_be_its_flag_or_a_rejection() {
    let adds = String::from_iter((11..=18).map(|at| format!("add|{at}|{}|{at}0|{at}1\n", at < 14)));
    let table = format!("f|input|output|start|end\n{adds}read||[11,12,13]|200|201\n");
    assert!(super::valid(&table, "--model set").unwrap_err().contains("--answers changed"));
    assert_eq!(super::valid(&table, "--model set --answers changed"), Ok(super::Valid::No));
    assert_eq!(super::valid(&table, "--model set --status false=fail"), Ok(super::Valid::Yes));
}

#[test]
fn command_tags_and_counts_in_texts_are_numbers_of_rows() {
    for (f, yes, no) in [
        ("del", json!("DELETE 1"), json!("DELETE 0")),
        ("del", json!({"deleted": "1"}), json!({"deleted": "0"})),
        ("cas", json!("UPDATE 1"), json!("UPDATE 0")),
        ("cas", json!({"rowCount": 1}), json!({"rowCount": 0})),
        ("put-if-present", json!("UPDATE 1"), json!("UPDATE 0")),
        ("put-if-present", json!({"changes": 1}), json!({"changes": 0})),
        ("cas", json!({"affectedRows": 1}), json!({"affectedRows": 0})),
        ("del", json!({"changes": 1}), json!({"changes": 0})),
    ] {
        judges(Map(f), answering(f, yes, no), "");
    }
    // A failure says nothing of the row, so the broken twin passes.
    let verdicts =
        super::twins(Map("cas"), answering("cas", json!("UPDATE 1"), json!("UPDATE 0")), "--status *0=fail");
    assert!(verdicts.iter().flatten().all(|it| *it == Ok(super::Valid::Yes)), "{verdicts:?}");
}

#[test]
fn a_take_without_an_answer_may_have_found_nothing_where_nulls_are_left_out() {
    let history = |read: &str| {
        let calls = [r#""f":"put","input":1"#, r#""f":"getdel""#, read].into_iter().zip([1, 3, 5]);
        String::from_iter(
            calls.map(|(call, at)| format!("{{{call},\"key\":\"a\",\"start\":{at},\"end\":{at}}}\n")),
        )
    };
    assert_eq!(super::valid(&history(r#""f":"get","output":null"#), ""), Ok(super::Valid::Yes));
    assert!(super::valid(&history(r#""f":"get""#), "").unwrap_err().contains("null=not-found"));
    assert_eq!(super::valid(&history(r#""f":"get""#), "--status null=not-found"), Ok(super::Valid::No));
}

#[test]
fn an_outcome_is_not_lost_among_very_many_skipped_fields() {
    let write = each(|it| {
        let name = format!("_at{}", it["start"]);
        it[name] = json!(1);
    });
    asks(Queue, write, "over 64 fields");
}

#[test]
fn a_skipped_field_may_have_many_codes() {
    let write = each(|it| {
        let codes = if take(it, "output") == false { [409, 429, 503] } else { [200, 201, 204] };
        it["meta"] = json!({"http": codes[it["start"].as_u64().unwrap() as usize / 10 % 3]});
    });
    let of_enqueues = |records: Vec<Json>| {
        let (enqueues, others): (Vec<_>, Vec<_>) = records.into_iter().partition(|it| it["f"] == "enqueue");
        write(enqueues) + &super::lines(others)
    };
    asks(Queue, of_enqueues, "--ignore-field meta");
}

#[test]
fn a_cas_that_changes_nothing_may_count_no_row() {
    let calls = String::from_iter((1..=3).map(|at| format!("cas|[1,1]|false|{at}0|{at}1\n")));
    let table = format!("f|input|output|start|end\nput|1||0|1\n{calls}");
    assert!(super::valid(&table, "").unwrap_err().contains("matched rows"));
    assert_eq!(super::valid(&table, "--literal"), Ok(super::Valid::No));
}

#[test]
fn an_update_that_changes_nothing_may_count_no_row() {
    let table = |second: i64| {
        format!(
            "f|key|input|output|start|end\nput|a|1||0|1\nput-if-present|a|0|1|2|3\nput-if-present|a|{second}|0|4|5\n"
        )
    };
    assert!(super::valid(&table(0), "").unwrap_err().contains("MySQL"));
    assert_eq!(super::valid(&table(9), ""), Ok(super::Valid::No));
}

#[test]
fn only_some_deletes_may_ask_for_the_removed_value() {
    let round = |at: i64| {
        let old = if at % 2 == 0 { format!("v{at}") } else { String::new() };
        format!("put,a,v{at},,{at}0,{at}1\ndel,a,,{old},{at}2,{at}3\nget,a,,,{at}4,{at}5\n")
    };
    let table = format!("f,key,input,output,start,end\n{}", String::from_iter((1..=24).map(round)));
    assert!(super::valid(&table, "").unwrap_err().contains("null=ok"));
    assert_eq!(super::valid(&table, "--status null=ok"), Ok(super::Valid::Yes));
    let stale = table.replace(",,v24,", ",,v22,");
    assert_eq!(super::valid(&stale, "--status null=ok"), Ok(super::Valid::No));
    assert_eq!(super::valid(&stale, "--ignore-answers del"), Ok(super::Valid::Yes));
}

#[test]
fn a_wrong_flag_of_a_write_does_not_pass_as_one_of_a_change() {
    let round = |at: i64| {
        format!(
            "put,k{at},true,1,{at}0,{at}1\nput,k{at},true,{},{at}2,{at}3\nget,k{at},,true,{at}4,{at}5\n",
            i64::from(at == 9)
        )
    };
    let table = format!("f,key,input,output,start,end\n{}", String::from_iter((1..=12).map(round)));
    assert!(super::valid(&table, "").unwrap_err().contains("--answers new"));
    assert_eq!(super::valid(&table, "--answers new"), Ok(super::Valid::No));
}

#[test]
fn a_status_reaches_the_command_tag_of_a_step() {
    let steps = json!([["w", 1, 5], ["delete", 1, "DELETE 0"], ["r", 1, null]]);
    let text = json!({"f": "txn", "value": steps, "start": 0, "end": 1}).to_string();
    assert_eq!(super::valid(&text, "--model ordered-map --status DELETE*=not-found"), Ok(super::Valid::No));
    assert_eq!(super::valid(&text, "--model ordered-map --status DELETE*=ok"), Ok(super::Valid::Yes));
}

/// Lets only every other delete answer the value that it has removed, and calls each third of the others a `getdel`.
fn sometimes_asked(mut records: Vec<Json>) -> Vec<Json> {
    let mut rows = std::collections::BTreeMap::new();
    for (at, it) in records.iter_mut().enumerate() {
        let key = it["key"].to_string();
        if it["f"] == "del" {
            let old = rows.remove(&key).unwrap_or_default();
            it["output"] = if at % 2 == 0 { old } else { Json::Null };
            it["f"] = json!(if at % 6 == 0 { "getdel" } else { "del" });
        } else if it["f"] == "put" || it["output"] == true {
            rows.insert(key, it["input"].get(1).unwrap_or(&it["input"]).clone());
            it["output"] = if it["f"] == "put" { Json::Null } else { json!("OK") };
        } else if it["f"] != "get" {
            it["output"] = Json::Null;
        }
    }
    records
}

#[test]
fn a_status_for_silent_deletes_spares_writes_that_decline_with_null() {
    for f in ["cas", "put-if-present"] {
        judges(Map(f), |records| super::lines(sometimes_asked(records)), "--status null=ok");
    }
}

#[test]
fn deletes_that_have_not_asked_for_their_value_do_not_convict_beside_getdel() {
    let text = super::lines(sometimes_asked(Map("del").run(1, false)));
    assert!(super::valid(&text, "--model ordered-map").unwrap_err().contains("null=ok"));
}

#[test]
fn a_skipped_version_may_be_a_condition() {
    let table = |outcome: &str, version: fn(i64) -> i64| {
        let row = |at: i64| {
            let outcome = if at % 4 == 3 { outcome } else { "ok" };
            format!("set,a,{at},{},{outcome},{},{}\n", version(at), 10 * at, 10 * at + 5)
        };
        format!(
            "f,key,value,version,type,start,end\n{}get,a,40,,ok,500,505\n",
            String::from_iter((1..=40).map(row))
        )
    };
    for text in [table("fail", |at| at), table("ok", |at| at.min(39))] {
        assert!(super::valid(&text, "").unwrap_err().contains("may be its condition"));
        assert_eq!(super::valid(&text, "--ignore-field version"), Ok(super::Valid::Yes));
    }
    for text in [table("ok", |at| at), table("fail", |_| 2)] {
        assert_eq!(super::valid(&text, ""), Ok(super::Valid::Yes));
    }
}

#[test]
fn an_update_may_answer_its_version() {
    let write = each(|it| match (it["f"] == "put-if-present", it["output"] == true) {
        (true, true) => it["output"] = it["start"].clone(),
        (true, false) => (it["output"], it["error"]) = (Json::Null, json!("NoNode")),
        _ => {}
    });
    judges(
        Map("put-if-present"),
        &write,
        "--status NoNode=not-found --ignore-answers put-if-present --literal",
    );
    for verdicts in super::twins(Map("put-if-present"), &write, "--status NoNode=not-found") {
        assert!(
            verdicts.iter().all(|it| it.as_ref().is_err_and(|why| why.contains("previous value"))),
            "{verdicts:?}"
        );
    }
}

#[test]
fn answers_are_ignored_in_steps_and_under_the_name_in_the_file() {
    let steps = json!([["w", 1, 5], ["delete", 1, false], ["r", 1, null]]);
    let in_steps = json!({"f": "txn", "value": steps, "start": 0, "end": 1}).to_string();
    let renamed = "f,key,input,output,start,end\nput,a,1,,0,1\npurge,a,,false,2,3\nget,a,,,4,5\n";
    for (text, flags, f) in [(&*in_steps, "", "delete"), (renamed, "--function purge=delete", "purge")] {
        let judged = |more: &str| super::valid(text, &format!("--model ordered-map {flags} {more}"));
        assert_eq!(
            [judged(""), judged(&format!("--ignore-answers {f}"))],
            [Ok(super::Valid::No), Ok(super::Valid::Yes)]
        );
    }
}

#[test]
fn a_constant_flag_of_writes_is_named_in_a_warning() {
    let text = each(|it| it["output"] = if it["f"] == "put" { json!(1) } else { it["output"].clone() })(
        Map("get").run(1, false),
    );
    let (valid, warnings) = crate::check::notation_tests::judged(&text, "").unwrap();
    assert!(valid == super::Valid::Yes && warnings.contains("every `put` answers 1"), "{warnings}");
    assert_eq!(super::valid(&text, "--answers new"), Ok(super::Valid::No));
}

#[test]
fn a_named_count_of_an_update_may_be_that_of_changed_rows() {
    let call = |(at, (f, input, output)): (i64, (&str, i64, Json))| json!({"f": f, "key": "a", "input": input, "output": output, "start": 2 * at, "end": 2 * at + 1});
    let forms: [fn(i64) -> Json; 4] = [
        |it| json!(it.to_string()),
        |it| json!({"affectedRows": it}),
        |it| json!({"count": it}),
        |it| json!(it > 0),
    ];
    for form in forms {
        let update = |value, count| ("put-if-present", value, form(count));
        let text =
            super::lines((0..).zip([("put", 5, Json::Null), update(6, 1), update(6, 0)]).map(call).collect());
        assert!(super::valid(&text, "").unwrap_err().contains("MySQL"));
    }
}

#[test]
fn an_ignored_answer_of_an_update_is_no_success_if_it_may_be_a_code() {
    let codes: [fn(&Json) -> Json; 5] = [
        |_| json!(40001),
        |_| json!(-1),
        |_| json!(404),
        |_| json!("NoNode"),
        |id| json!(format!("NoNode (request {id})")),
    ];
    for code in codes {
        let write = each(|it| {
            if it["f"] == "put-if-present" {
                it["output"] = if it["output"] == true { it["start"].clone() } else { code(&it["start"]) };
            }
        });
        for verdicts in super::twins(Map("put-if-present"), write, "--ignore-answers put-if-present") {
            assert!(verdicts[0].as_ref().is_err_and(|why| why.contains("ignored answer")), "{verdicts:?}");
        }
    }
}

#[test]
fn an_error_of_a_delete_is_not_ignored() {
    let judged = |answer: &Json, flags: &str| {
        let call = |at: i64, f: &str, key: &str, value: Json| json!({"f": f, "key": key, "start": 2 * at, "end": 2 * at + 1, if f == "put" { "input" } else { "output" }: value});
        let mut records = Vec::from_iter((0..4).map(|at| call(at, "del", "b", json!(20 + 2 * at))));
        records.extend([
            call(5, "put", "a", json!(5)),
            call(6, "del", "a", answer.clone()),
            call(7, "get", "a", json!(5)),
        ]);
        super::valid(&super::lines(records), &format!("--ignore-answers delete {flags}"))
    };
    for answer in [json!("database is locked"), json!(503), json!(14), json!({"errno": 5}), json!(false)] {
        assert!(judged(&answer, "").unwrap_err().contains("ignored answer"), "{answer}");
    }
    assert_eq!(judged(&json!(503), "--status 503=fail"), Ok(super::Valid::Yes));
    assert_eq!(judged(&json!(23), ""), Ok(super::Valid::No));
}

#[test]
fn the_words_of_a_delete_are_flags_even_if_they_are_written() {
    let table = |last: &str| {
        format!(
            "f,key,input,output,start,end\nput,a,True,,0,1\ndel,a,,True,2,3\nput,a,on,,4,5\ndel,b,,False,6,7\ndel,a,,{last},8,9\n"
        )
    };
    assert_eq!(
        ["True", "False"].map(|it| super::valid(&table(it), "")),
        [Ok(super::Valid::Yes), Ok(super::Valid::No)]
    );
}

#[test]
fn a_word_for_failure_does_not_say_what_was_found() {
    for (f, input) in [("cas", "\"[5,6]\""), ("put-if-present", "6"), ("del", "")] {
        let table = format!(
            "f,key,input,output,start,end\nput,a,5,,0,1\n{f},a,{input},FAILED,2,3\n{f},a,{input},OK,4,5\nget,b,,,6,7\n"
        );
        assert!(super::valid(&table, "--model ordered-map").unwrap_err().contains("=fail"), "{f}");
        assert_eq!(super::valid(&table, "--model ordered-map --status FAILED=fail"), Ok(super::Valid::Yes));
        assert_eq!(
            super::valid(&table, "--model ordered-map --status FAILED=not-found"),
            Ok(super::Valid::No)
        );
    }
}

/// The verdict of calls of one client. Each has a function, a key, an argument and an answer.
fn of_calls(calls: &Json, flags: &str) -> Result<super::Valid, String> {
    let record = |(at, call): (i64, &Json)| json!({"f": call[0], "key": call[1], "input": call[2], "output": call[3], "start": 2 * at, "end": 2 * at + 1});
    super::valid(
        &super::lines((0..).zip(calls.as_array().unwrap()).map(record).collect()),
        &format!("--model ordered-map {flags}"),
    )
}

#[test]
fn a_removed_value_may_sound_like_a_status() {
    let calls = |last: &str| {
        json!([
            ["put", "a", "success", null],
            ["put", "b", "queued", null],
            ["del", "b", null, "queued"],
            ["put", "b", "running", null],
            ["del", "b", null, last]
        ])
    };
    assert_eq!(
        ["running", "success"].map(|it| of_calls(&calls(it), "")),
        [Ok(super::Valid::Yes), Ok(super::Valid::No)]
    );
    let calls = json!([["put", "a", "later", null], ["del", "a", null, "later"], ["del", "b", null, "no"]]);
    assert_eq!(of_calls(&calls, "--initial \"no\" --literal"), Ok(super::Valid::Yes));
}

#[test]
fn an_update_may_answer_an_empty_value_or_the_version_0() {
    let calls = json!([
        ["put", "a", [1], null],
        ["put-if-present", "a", [], []],
        ["put-if-present", "b", [2], null],
        ["get", "a", null, []]
    ]);
    assert_eq!(of_calls(&calls, ""), Ok(super::Valid::Yes));
    let calls = json!([
        ["put", "a", 5, null],
        ["put-if-present", "a", 6, 0],
        ["put-if-present", "a", 7, 2],
        ["get", "a", null, 7]
    ]);
    assert!(of_calls(&calls, "--ignore-answers put-if-present").unwrap_err().contains("0=ok"));
    assert_eq!(of_calls(&calls, "--ignore-answers put-if-present --status 0=ok"), Ok(super::Valid::Yes));
}

#[test]
fn a_status_of_a_delete_may_be_written_too() {
    let calls = |last: &str| {
        json!([
            ["put", "a", "deleted", null],
            ["put", "a", "active", null],
            ["del", "a", null, "deleted"],
            ["del", "a", null, last]
        ])
    };
    assert_eq!(
        ["not_found", "deleted"]
            .map(|it| of_calls(&calls(it), "--status not_found=not-found --status deleted=found")),
        [Ok(super::Valid::Yes), Ok(super::Valid::No)]
    );
    assert_eq!(of_calls(&calls("not_found"), ""), Ok(super::Valid::Yes));
}

#[test]
fn old_values_may_all_be_words_for_success() {
    let calls = json!([
        ["put", "a", "ok", null],
        ["del", "a", null, "ok"],
        ["put", "a", "deleted", null],
        ["put", "a", "ok", null],
        ["del", "a", null, "deleted"]
    ]);
    assert!(of_calls(&calls, "").unwrap_err().contains("may be old values"));
    assert_eq!(of_calls(&calls, "--status deleted=ok"), Ok(super::Valid::Yes));
}

#[test]
fn an_update_needs_a_model_of_rows() {
    let history = "f,key,input,output,start,end\nput,a,1,,0,1\nput-if-present,a,2,true,2,3\nget,a,,2,4,5\n";
    assert!(super::valid(history, "--model register").unwrap_err().contains("--model ordered-map"));
}

#[test]
fn a_structure_beside_counts_is_no_success() {
    let calls = json!([["put", "a", 5, null], ["cas", "a", [5, 6], 1], ["cas", "a", [5, 7], 0], ["cas", "a", [6, 8], {"status": "failed", "reason": "locked"}], ["get", "a", null, 6]]);
    assert!(of_calls(&calls, "").unwrap_err().contains("=fail"));
}

#[test]
fn a_count_of_an_update_may_equal_its_document() {
    let [none, one] = [json!({"count": 0}), json!({"count": 1})];
    let calls = json!([["put-if-present", "a", none, none], ["put-if-present", "a", {"count": 5}, none], ["get", "a", null, null],
        ["put", "a", {"count": 7}, null], ["put-if-present", "a", {"count": 8}, one]]);
    assert_eq!(of_calls(&calls, ""), Ok(super::Valid::Yes));
}

#[test]
fn floats_may_be_compared_as_texts() {
    let mut calls = vec![json!(["put", 2.5, 1, null]), json!(["put", 10.25, 2, null])];
    calls.extend(vec![json!(["scan", null, {"from": 0.5, "to": 99.5, "limit": 1}, [[10.25, 2]]]); 30]);
    assert!(of_calls(&json!(calls), "").unwrap_err().contains("as texts"));
}

#[test]
fn false_beside_counts_may_be_an_error() {
    for (f, input, [yes, no]) in [
        ("del", json!(null), [json!(1), json!(0)]),
        ("del", json!(null), [json!(5), json!(null)]),
        ("exists", json!(null), [json!(1), json!(0)]),
        ("put-if-present", json!(6), [json!(1), json!(0)]),
        ("cas", json!([5, 6]), [json!(1), json!(0)]),
    ] {
        let calls =
            json!([["put", "a", 5, null], [f, "a", input, false], [f, "a", input, yes], [f, "b", input, no]]);
        assert!(of_calls(&calls, "").unwrap_err().contains("may be an error"), "{calls}");
        let verdicts =
            ["--status false=fail", "--status false=info", "--literal"].map(|it| of_calls(&calls, it));
        assert_eq!(verdicts, [super::Valid::Yes, super::Valid::Yes, super::Valid::No].map(Ok), "{calls}");
    }
}

#[test]
fn a_status_of_an_error_reaches_deletes() {
    let calls = json!([
        ["put", "a", 5, null],
        ["del", "a", null, null],
        ["del", "a", null, true],
        ["del", "a", null, false]
    ]);
    assert_eq!(of_calls(&calls, "--status null=fail"), Ok(super::Valid::Yes));
    let calls = json!([["put", "a", 5, null], ["del", "a", null, false], ["del", "a", null, true]]);
    assert!(of_calls(&calls, "--status false=fail").unwrap_err().contains("no other way"));
    assert_eq!(of_calls(&calls, ""), Ok(super::Valid::No));
}

#[test]
fn two_habits_of_a_recorder_are_no_violation() {
    let calls = json!([
        ["put", "a", 5, null],
        ["put-if-present", "a", 5, 0],
        ["put-if-present", "a", 6, 1],
        ["del", "a", null, false],
        ["del", "a", null, 1],
        ["del", "a", null, 0]
    ]);
    assert!(of_calls(&calls, "").unwrap_err().contains("how the file is read"));
    assert_eq!(of_calls(&calls, "--literal"), Ok(super::Valid::No));
}

#[test]
fn null_beside_counts_may_be_an_error() {
    let answers = [json!(null), json!(1), json!(0)];
    let alone = answers.iter().map(|it| json!(["del", "a", null, it]));
    let in_steps =
        answers.iter().map(|it| json!(["txn", null, [["delete", "a", null]], [["delete", "a", it]]]));
    for deletes in [Vec::from_iter(alone), Vec::from_iter(in_steps)] {
        let calls = Json::from_iter([json!(["put", "a", 5, null])].into_iter().chain(deletes));
        assert!(of_calls(&calls, "").unwrap_err().contains("may be an error"), "{calls}");
        assert_eq!(of_calls(&calls, "--status null=ok"), Ok(super::Valid::No), "{calls}");
        assert_ne!(of_calls(&calls, "--status null=fail"), Ok(super::Valid::No), "{calls}");
    }
}

#[test]
fn null_beside_old_values_and_false_may_be_an_error() {
    let calls = json!([
        ["put", "a", 5, null],
        ["del", "a", null, null],
        ["del", "a", null, 5],
        ["del", "a", null, false]
    ]);
    assert!(of_calls(&calls, "").unwrap_err().contains("may be an error"));
}

#[test]
fn ignoring_a_renamed_function_spares_no_other() {
    let calls = json!([
        ["put", "a", 5, null],
        ["purge", "a", null, 17],
        ["del", "b", null, false],
        ["del", "a", null, true]
    ]);
    let flags = "--function purge=delete --ignore-answers purge";
    assert!(of_calls(&calls, flags).unwrap_err().contains("one function with `del`"));
    assert_eq!(of_calls(&calls, &format!("{flags} --ignore-answers del")), Ok(super::Valid::Yes));
}

#[test]
fn null_beside_another_answer_for_nothing_may_be_an_error() {
    let round = |at: i64| {
        json!([
            ["get", at, null, false],
            ["put", at, at + 1, null],
            ["get", at, null, null],
            ["get", at, null, at + 1]
        ])
    };
    let calls = Json::from_iter((0..10).flat_map(|at| round(at).as_array().unwrap().clone()));
    assert!(of_calls(&calls, "").unwrap_err().contains("--absent"));
    assert!(of_calls(&calls, "--absent false").unwrap_err().contains("may be an error"));
    assert_eq!(of_calls(&calls, "--absent false --status null=fail"), Ok(super::Valid::Yes));
    assert_eq!(of_calls(&calls, "--absent false --literal"), Ok(super::Valid::No));
}

#[test]
fn a_swap_may_answer_an_error() {
    for (error, last) in
        [json!(false), json!("ERR busy")].into_iter().flat_map(|it| [(it.clone(), "get"), (it, "getset")])
    {
        let input = if last == "get" { Json::Null } else { json!(4) };
        let calls = json!([
            ["getset", "a", 1, null],
            ["getset", "a", 2, 1],
            ["getset", "a", 3, error],
            [last, "a", input, 2]
        ]);
        assert!(of_calls(&calls, "").unwrap_err().contains("=fail"), "{calls}");
    }
}

#[test]
fn false_beside_the_counts_of_writes_may_be_an_error() {
    let calls =
        json!([["put", "a", 5, 1], ["put", "a", 6, 0], ["put", "a", 7, false], ["get", "a", null, 6]]);
    assert!(of_calls(&calls, "--answers new").unwrap_err().contains("may be an error"));
    assert_eq!(of_calls(&calls, "--answers new --status false=fail"), Ok(super::Valid::Yes));
}

#[test]
fn ignoring_one_delete_spares_no_other() {
    let calls = json!([
        ["put", "a", 5, null],
        ["delete", "a", null, 17],
        ["del", "a", null, false],
        ["del", "a", null, true]
    ]);
    assert_eq!(of_calls(&calls, "--ignore-answers delete --literal"), Ok(super::Valid::No));
}

#[test]
fn a_flag_that_says_no_row_is_no_null() {
    let calls = json!([
        ["get", "a", null, "-"],
        ["put", "a", 5, null],
        ["get", "a", null, 5],
        ["get", "a", null, {"found": false}]
    ]);
    let verdict = of_calls(&calls, r#"--absent "-" --status null=fail"#);
    assert!(verdict.unwrap_err().contains("record those calls"));
}

#[test]
fn an_old_value_of_zero_is_no_refusal() {
    for (no_row, flags) in [(json!(null), "--status null=fail"), (json!(false), "--status false=fail")] {
        let calls = json!([
            ["put", "a", 0, null],
            ["del", "a", null, 0],
            ["put", "a", 7, null],
            ["del", "a", null, 7],
            ["put", "a", 8, null],
            ["del", "a", null, no_row],
            ["get", "a", null, 8]
        ]);
        assert_ne!(of_calls(&calls, flags), Ok(super::Valid::Yes), "{flags}");
    }
}

#[test]
fn a_conditional_put_may_store_null() {
    for last in [json!(["del", null, 1]), json!(["setnx", 5, 0])] {
        let round = |at: i64| {
            [
                json!(["setnx", at, null, 1]),
                json!(["get", at, null, null]),
                json!([last[0], at, last[1], last[2]]),
                json!(["setnx", at + 100, 7, 1]),
                json!([last[0], at + 100, last[1], last[2]]),
                json!([last[0], at + 100, last[1], 0]),
            ]
        };
        let calls = Json::from_iter((0..10).flat_map(round));
        assert!(of_calls(&calls, "").unwrap_err().contains("writes null"), "{last}");
        assert_eq!(of_calls(&calls, "--literal"), Ok(super::Valid::No));
    }
}

#[test]
fn errors_stand_beside_counts_and_words_of_any_form() {
    let forms = [
        (json!("DELETE 1"), json!("DELETE 0")),
        (json!({"command": "DELETE", "rowCount": 1}), json!({"command": "DELETE", "rowCount": 0})),
        (json!({"acknowledged": true, "deletedCount": 1}), json!({"acknowledged": true, "deletedCount": 0})),
        (json!("DELETED"), json!("NOT_FOUND")),
        (json!([[5]]), json!([])),
    ];
    for (yes, no) in forms {
        for (error, word) in [(json!(null), "null"), (json!(false), "false"), (json!(""), "")] {
            let calls = |last: Json| {
                json!([
                    ["put", "a", 5, null],
                    ["del", "a", null, yes],
                    ["del", "a", null, no],
                    ["put", "a", 6, null],
                    ["del", "a", null, error],
                    ["get", "a", null, last]
                ])
            };
            let flags = format!("--status {word}=fail");
            assert!(of_calls(&calls(json!(6)), "").is_err(), "{yes} {error}");
            assert_eq!(of_calls(&calls(json!(6)), &flags), Ok(super::Valid::Yes), "{yes} {error}");
            assert_ne!(of_calls(&calls(Json::Null), &flags), Ok(super::Valid::Yes), "{yes} {error}");
        }
    }
}

#[test]
fn errors_stand_beside_codes_flags_in_structures_and_documents() {
    let verdict = |f: &str, input: Json, [yes, no, error]: [Json; 3], flags: &str| {
        let calls = json!([
            ["put", "a", {"n": 5}, null],
            [f, "a", input, yes],
            [f, "a", input, no],
            ["put", "a", {"n": 5}, null],
            [f, "a", input, error],
            ["get", "a", null, {"n": 5}]
        ]);
        of_calls(&calls, flags)
    };
    let (codes, swap) = ("--status 200=ok --status 404=not-found", || json!([{"n": 5}, {"n": 6}]));
    for asked in [
        verdict("del", Json::Null, [json!(200), json!(404), Json::Null], codes),
        verdict("cas", swap(), [json!({"success": true}), json!({"success": false}), json!(false)], ""),
        verdict("cas", swap(), [json!(1), json!(0), json!("False")], ""),
    ] {
        assert!(asked.as_ref().is_err_and(|why| why.contains("may be an error")), "{asked:?}");
    }
    let answers = [json!({"n": 5}), json!(false), Json::Null];
    assert_eq!(
        verdict("getdel", Json::Null, answers, "--absent false --status null=info"),
        Ok(super::Valid::Yes)
    );
}

#[test]
fn a_named_error_counts_beside_structures_and_ignored_answers() {
    let forms = [
        (json!({"found": true}), json!({"found": false}), ""),
        (json!(17), json!(18), "--ignore-answers del"),
    ];
    for ((yes, no, flags), error) in forms.iter().flat_map(|it| [(it, json!(null)), (it, json!(false))]) {
        let verdict = |last: Json| {
            let calls = json!([
                ["put", "a", 5, null],
                ["del", "a", null, yes],
                ["del", "a", null, no],
                ["put", "a", 6, null],
                ["del", "a", null, error],
                ["get", "a", null, last]
            ]);
            of_calls(&calls, &format!("{flags} --status {error}=fail"))
        };
        assert_eq!(verdict(json!(6)), Ok(super::Valid::Yes), "{yes} {error}");
        assert_ne!(verdict(Json::Null), Ok(super::Valid::Yes), "{yes} {error}");
    }
}
