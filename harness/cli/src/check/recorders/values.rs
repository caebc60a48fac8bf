//! Keys and values in other places, and stores that were not empty.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::Store::{Counter, Lock, Map, Queue};
use super::{asks, each, judges, lines, take, valid};

#[test]
fn a_store_that_was_not_cleared_is_not_convicted() {
    for store in [Map("cas"), Queue, Counter] {
        asks(store, |mut records| lines(records.split_off(25)), "--initial");
    }
}

#[test]
fn the_value_of_a_read_may_stand_where_arguments_do() {
    let write = each(|it| {
        it["value"] = take(it, if it["f"] == "get" { "output" } else { "input" });
        take(it, "input");
        it["result"] = take(it, "output");
    });
    asks(Map("get"), write, "as its `output`");
}

#[test]
fn a_sum_is_not_taken_for_an_amount() {
    asks(Counter, each(|it| it["value"] = take(it, "output")), "the sum as `output`");
}

#[test]
fn a_sum_in_a_row_is_judged() {
    let write = |mut records: Vec<Json>| {
        records.retain(|it| it["f"] == "incr");
        each(|it| it["output"] = json!([take(it, "output")]))(records)
    };
    asks(Counter, write, "--answers result");
    judges(Counter, write, "--answers result");
}

#[test]
fn keys_may_change_their_type() {
    asks(
        Map("get"),
        each(|it| it["key"] = if it["f"] == "get" { json!(it["key"].to_string()) } else { take(it, "key") }),
        "keys alike",
    );
}

#[test]
fn the_name_of_a_lock_may_be_an_argument_or_stand_in_a_skipped_field() {
    for field in ["input", "meta"] {
        let write = |mut records: Vec<Json>| {
            records.iter_mut().for_each(|it| it[field] = json!({"name": "a"}));
            records.extend(Lock.run(9, false).into_iter().map(|mut it| {
                let end = it["end"].as_i64().unwrap();
                (it["start"], it["end"], it[field]) = (json!(end + 1), json!(end + 2), json!({"name": "b"}));
                it
            }));
            lines(records)
        };
        asks(Lock, write, "`key`");
    }
}

#[test]
fn a_function_that_the_model_lacks_convicts_no_other_key() {
    let table = "f,key,value,start,end\nput,a,1,0,1\nflush,,,2,3\nget,a,,4,5\n";
    assert!(valid(table, "--model register").unwrap_err().contains("flush"));
}

#[test]
fn a_table_keeps_the_spaces_of_appended_texts() {
    let table =
        |read: &str| format!("f,key,value,start,end\nappend,a,x ,0,1\nappend,a,y ,2,3\nget,a,{read},4,5\n");
    assert_eq!(valid(&table("x y "), ""), Ok(Valid::Yes));
    assert_eq!(valid(&table("y x "), ""), Ok(Valid::No));
}

#[test]
fn the_value_that_a_mismatch_has_found_is_a_read() {
    let table = |found: i64| {
        format!(
            "f,input,output,error,start,end\nput,11,,,0,1\nput,12,,,2,3\ncas,\"[5,6]\",{found},conflict,4,5\n"
        )
    };
    assert_eq!(valid(&table(12), "--status conflict=mismatch"), Ok(Valid::Yes));
    assert_eq!(valid(&table(11), "--status conflict=mismatch"), Ok(Valid::No));
}

#[test]
fn escaped_characters_of_edn_stay_distinct() {
    let history =
        |read: &str| {
            let events = [
                ("invoke", "write", r"\ud83d\udc01"),
                ("ok", "write", r"\ud83d\udc01"),
                ("invoke", "read", ""),
                ("ok", "read", read),
            ];
            String::from_iter(events.map(|(kind, f, value)| {
                format!("{{:type :{kind}, :process 0, :f :{f}, :value \"{value}\"}}\n")
            }))
        };
    assert_eq!(valid(&history("\u{1f401}"), ""), Ok(Valid::Yes));
    assert_eq!(valid(&history(r"\ud83d\udc04"), ""), Ok(Valid::No));
}

#[test]
fn an_unset_argument_is_no_amount() {
    asks(Counter, each(|it| it["input"] = json!(0)), "are amounts");
}

#[test]
fn a_cas_may_expect_a_version() {
    asks(
        Map("cas"),
        each(|it| _ = (it["f"] == "cas").then(|| it["input"][0] = json!(format!("rev{}", it["start"])))),
        "versions",
    );
}

#[test]
fn a_reply_does_not_make_its_id_unique() {
    let call = |at: i64| json!({"f": "generate", "output": {"data": {"id": at.min(8), "created": at}}, "start": 2 * at, "end": 2 * at + 1});
    assert_eq!(valid(&lines((0..9).map(call).collect()), ""), Ok(Valid::Yes));
    assert!(valid(&lines((0..10).map(call).collect()), "").unwrap_err().contains("only the id"));
}

#[test]
fn a_cas_may_expect_the_text_of_a_number() {
    asks(
        Map("cas"),
        each(|it| _ = (it["f"] == "cas").then(|| it["input"][0] = json!(it["input"][0].to_string()))),
        "record them alike",
    );
}

#[test]
fn bounds_that_miss_all_keys_are_refused() {
    let scans = String::from_iter((1..=10).map(|at| format!("scan||{{\"prefix\":\"k%\"}}|[]|{at}0|{at}1\n")));
    let table = format!("f|key|input|output|start|end\nput|k1|1||0|1\n{scans}");
    assert!(valid(&table, "").unwrap_err().contains("no range holds a key"));
    assert_eq!(valid(&table.replace('%', ""), ""), Ok(Valid::No));
}

#[test]
fn a_status_does_not_say_that_a_range_was_empty() {
    let table = "f|key|input|output|start|end\nput|1|7||0|1\ndelete-range||[0,5]|some|2|3\ndelete-range||[0,5]|none|4|5\n";
    let refusal = valid(table, "--status none=not-found --status some=ok --answers removed").unwrap_err();
    assert!(refusal.contains("neither rows nor their number"), "{refusal}");
}

#[test]
fn nil_in_edn_may_be_a_missing_row_beside_an_initial_value() {
    let call = |f: &str, value: &str| {
        String::from_iter(
            ["invoke", "ok"].map(|kind| format!("{{:type :{kind}, :process 0, :f :{f}, :value {value}}}\n")),
        )
    };
    let history = call("put", "1").repeat(40) + &call("get", "nil");
    assert!(valid(&history, "--initial 0").unwrap_err().contains("Knossos"));
    assert_eq!(valid(&history, "--initial 0 --ignore-answers read"), Ok(Valid::Yes));
}

#[test]
fn a_prefix_may_have_been_matched_as_a_pattern() {
    let table = |prefix: &str, key: &str| {
        let scan = |at| format!("scan||{{\"prefix\":\"{prefix}\"}}|[[\"{key}\",1]]|{at}0|{at}1\n");
        format!("f|key|input|output|start|end\nput|{key}|1||0|1\n{}", String::from_iter((1..=4).map(scan)))
    };
    assert!(valid(&table("a_", "ab1"), "").unwrap_err().contains("LIKE"));
    let beside_other_case = table("ab", "Ab1") + "put|ab1|2||90|91\nget|Ab1||1|92|93\n";
    assert!(valid(&beside_other_case, "").unwrap_err().contains("LIKE"));
    assert_eq!(valid(&table("ac", "ab1"), ""), Ok(Valid::No));
}

#[test]
fn a_value_that_comes_back_in_another_type_is_not_called_the_store_s_own() {
    let table = "f,key,input,output,start,end\nput,a,true,,0,1\nget,a,,1,2,3\n";
    let refusal = valid(table, "").unwrap_err();
    assert!(refusal.contains("record them alike") && !refusal.contains("--absent"), "{refusal}");
}

#[test]
fn a_key_may_have_the_name_of_a_place() {
    asks(Map("get"), each(|it| it["addr"] = take(it, "key")), "--field addr=key");
}

#[test]
fn an_id_may_be_a_key_with_few_operations_or_a_part_of_one() {
    let table = |key: &str, is_broken: bool| {
        let row = |at: i64| {
            let (id, seen) = (at * 7 % 40, if is_broken { 0 } else { at - 40 });
            let (f, value) = if at < 40 { ("put", at) } else { ("get", seen) };
            format!("{f},{key},{id},{value},{at}0,{at}5\n")
        };
        format!("f,key,id,value,start,end\n{}", String::from_iter((0..80).map(row)))
    };
    for (key, advice) in [("", "--field id=key"), ("name", "record both")] {
        assert!(valid(&table(key, false), "").unwrap_err().contains(advice));
        assert_eq!(valid(&table(key, true), ""), Ok(Valid::No));
    }
}

#[test]
fn cells_that_are_one_number_may_be_different_texts() {
    let table = |second: &str| format!("f,output,start,end\ngenerate,1.1,0,1\ngenerate,{second},2,3\n");
    for second in ["1.10", "11e-1"] {
        assert!(valid(&table(second), "").unwrap_err().contains("whatever its spelling"));
        assert_eq!(valid(&table(second), "--literal"), Ok(Valid::No));
    }
    assert_eq!(valid(&table("1.1"), ""), Ok(Valid::No));
}

#[test]
fn numbers_that_are_kept_as_texts_are_not_ordered() {
    let (less, more) = ("9413243986349176485", "14370959132665257693");
    let queue = format!("f,value,start,end\nenqueue,{less},0,1\nenqueue,{more},2,3\ndequeue,{less},4,5\n");
    assert!(valid(&queue, "--model priority-queue --literal").unwrap_err().contains("cannot order"));
    assert_eq!(valid(&queue, "--model fifo-queue"), Ok(Valid::Yes));
    let map = format!(
        "f|key|value|start|end\nput|{less}|1|0|1\nput|{more}|2|2|3\nscan||[[{less},1],[{more},2]]|4|5\n"
    );
    assert!(valid(&map, "--literal").unwrap_err().contains("cannot order"));
}

#[test]
fn a_row_that_a_concurrent_transaction_has_written_excuses_no_later_scan() {
    let txn = |at: i64, length: i64, steps: Json| json!({"f": "txn", "value": steps, "start": at, "end": at + length});
    let mut records =
        vec![txn(0, 9, json!([["delete", 1, {"found": true}]])), txn(1, 1, json!([["w", 1, 5]]))];
    records.extend((1..40).map(|at| txn(10 * at, 1, json!([["w", 2, at]]))));
    records.push(txn(500, 1, json!([["scan", [0, 9], [[2, 3]]]])));
    assert_eq!(valid(&lines(records), ""), Ok(Valid::No));
}

#[test]
fn a_stale_text_may_be_the_same_number_as_the_last() {
    let table = |[first, second, read]: [&str; 3]| {
        format!("f,value,start,end\nput,{first},0,1\nput,{second},2,3\nget,{read},4,5\n")
    };
    assert!(valid(&table(["1.1", "1.10", "1.1"]), "").unwrap_err().contains("whatever its spelling"));
    assert_eq!(valid(&table(["1.20", "1.10", "1.1"]), ""), Ok(Valid::Yes));
    let merged = "f,key,value,start,end\nput,1.1,7,0,1\nget,1.10,7,2,3\n";
    assert!(valid(merged, "").unwrap_err().contains("whatever its spelling"));
}

#[test]
fn a_scan_may_say_that_it_is_partial() {
    let scan =
        |at: i64| json!({"f": "scan", "output": [], "meta": {"partial": true}, "start": at, "end": at});
    let put = json!({"f": "put", "key": 1, "input": 1, "start": 0, "end": 1});
    assert!(valid(&lines(vec![put, scan(2), scan(4), scan(6)]), "").unwrap_err().contains("`meta`"));
}

#[test]
fn a_delete_without_an_answer_may_have_written_nothing() {
    let history = |step: Json| {
        let txn = |at: i64, steps: Json| json!({"f": "txn", "value": steps, "start": at, "end": at + 5});
        let mut records = Vec::from_iter((1..40).map(|at| txn(10 * at, json!([["w", 9, at]]))));
        records.push(txn(500, json!([["r", 2, null], ["w", 3, 1], step])));
        records.push(txn(501, json!([["r", 3, null], ["w", 2, 1], ["w", 1, 7]])));
        lines(records)
    };
    let judged =
        |step, flags: &str| valid(&history(step), &format!("--consistency snapshot-isolation {flags}"));
    assert!(judged(json!(["delete", 1]), "").unwrap_err().contains("as in SQL"));
    assert_eq!(judged(json!(["delete", 1]), "--literal"), Ok(Valid::No));
    assert_eq!(judged(json!(["delete", 1, false]), ""), Ok(Valid::Yes));
    assert_eq!(judged(json!(["w", 1, 8]), ""), Ok(Valid::No));
}

#[test]
fn values_that_never_come_back_may_be_encoded() {
    let write = each(|it| {
        if it["f"] == "get" && !it["output"].is_null() {
            it["output"] = json!(format!("x{:x}=", it["output"].as_i64().unwrap()));
        }
    });
    asks(Map("get"), write, "Base64");
}

#[test]
fn a_reverse_scan_with_two_bounds_may_call_one_its_start() {
    let table = |rows: &str| {
        let range = r#"{"start":1,"through":2,"reverse":true}"#;
        format!("f|key|input|output|start|end\nput|1|7||0|1\nput|2|8||2|3\nscan||{range}|{rows}|4|5\n")
    };
    assert_eq!(valid(&table("[[2,8],[1,7]]"), ""), Ok(Valid::Yes));
    assert_eq!(valid(&table("[[1,7]]"), ""), Ok(Valid::No));
}

#[test]
fn spaces_around_a_cell_may_belong_to_its_text() {
    let table = |rows: &str| format!("f,key,value,start,end\n{rows}");
    for rows in [
        "put,a,x ,0,1\nget,a,x,2,3\n",
        "put,a,1,0,1\nput,a ,2,2,3\nget,a,1,4,5\n",
        "put,0,1,0,1\nput,-0,2,2,3\nget,0,1,4,5\n",
    ] {
        assert!(valid(&table(rows), "").unwrap_err().contains("surrounding spaces"));
    }
    assert_eq!(valid(&table("put, a, x, 0, 1\nget, a, x, 2, 3\n"), ""), Ok(Valid::Yes));
}

#[test]
fn repeatable_read_may_allow_a_missing_row_to_appear() {
    let judged = |read: fn(i64) -> Json, flags: &str| {
        let txn = |at: i64, steps: Json| json!({"f": "txn", "value": steps, "start": at, "end": at + 5});
        let mut records = Vec::from_iter((1..40).map(|at| txn(10 * at, json!([["w", 9, at]]))));
        records.extend([1, 2].map(|key| txn(500, json!([read(key), ["w", 3 - key, 1]]))));
        valid(&lines(records), &format!("--model ordered-map --consistency {flags}"))
    };
    let point = |key| json!(["r", key, null]);
    for read in [point, |key| json!(["delete", key, {"value": null}])] {
        assert!(judged(read, "repeatable-read").unwrap_err().contains("phantoms"));
    }
    assert_eq!(
        [judged(point, "repeatable-read --literal"), judged(point, "serializable")],
        [Ok(Valid::No), Ok(Valid::No)]
    );
    assert_eq!(judged(|key| json!(["scan", [key, key + 1], []]), "repeatable-read"), Ok(Valid::Yes));
}

#[test]
fn an_empty_cell_may_be_the_value_of_an_empty_key() {
    let table = "f,key,input,output,start,end\nput,a,1,,0,1\nput,,,,2,3\ndel,,,true,4,5\ndel,,,false,6,7\n";
    assert!(valid(table, "").unwrap_err().contains("writes null"));
}

#[test]
fn predicates_do_not_order_numbers_that_are_texts() {
    let judged = |value: &str, bound: &str| {
        let steps = format!(r#"[["w",1,{value}],["rp",["<",{bound}],[[1,{value}]]]]"#);
        valid(&format!(r#"{{"f":"txn","value":{steps},"start":0,"end":1}}"#), "--literal")
    };
    for (value, bound) in
        [("46.33333333333333333333333333", "50"), (r#""44.19""#, "50"), (r#""9""#, r#""50""#)]
    {
        assert!(judged(value, bound).unwrap_err().contains("by its characters"), "{value}");
    }
    assert_eq!([judged("44.19", "50"), judged(r#""09""#, r#""50""#)], [Ok(Valid::Yes), Ok(Valid::Yes)]);
    assert_eq!(judged("54.19", "50"), Ok(Valid::No));
}

#[test]
fn keys_of_a_table_that_differ_only_as_json_are_not_merged() {
    let pairs =
        [["a", r#""""a""""#], [r#""[1,2]""#, r#""[1, 2]""#], ["0.1", "0.10000000000000001"], ["", "null"]];
    for [one, other] in pairs {
        let judged = |second: &str| {
            let rows = format!("put,{one},1,0,1\nput,{second},2,2,3\nget,{one},1,4,5\n");
            valid(&format!("f,key,value,start,end\n{rows}"), "--model register")
        };
        assert!(judged(other).unwrap_err().contains("spelled differently"), "{other}");
        assert_eq!(judged(one), Ok(Valid::No), "{one}");
    }
}

#[test]
fn values_of_a_table_that_differ_only_in_spelling_are_not_merged() {
    let pairs =
        [["a", r#""""a""""#], ["['a']", r#""[""a""]""#], [r#""[1,2]""#, r#""(1, 2)""#], ["[1]", "[ 1]"]];
    for [one, other] in pairs {
        let judged = |second: &str, read: &str, flags: &str| {
            let rows = format!("put,k,{one},0,1\nput,k,{second},2,3\nget,k,{read},4,5\n");
            valid(&format!("f,key,value,start,end\n{rows}"), &format!("--model register {flags}"))
        };
        assert!(judged(other, one, "").unwrap_err().contains("different spellings"), "{other}");
        // A store may answer in a spelling of its own, as PostgreSQL's `jsonb` does.
        for verdict in [judged(other, other, ""), judged(one, other, ""), judged(other, one, "--literal")] {
            assert_eq!(verdict, Ok(Valid::Yes), "{other}");
        }
    }
}

#[test]
fn predicates_have_the_conventions_of_scans() {
    let judged = |predicate: Json, flags: &str| {
        let txn =
            |at: i64, step: Json| json!({"f": "txn", "value": [step], "start": 2 * at, "end": 2 * at + 1});
        let reads = (1..5).map(|at| txn(at, json!(["rp", predicate, [["k1", 7]]])));
        valid(&lines([txn(0, json!(["w", "k1", 7]))].into_iter().chain(reads).collect()), flags)
    };
    for (predicate, advice) in [
        (json!(["range", "k0", "k1"]), "upper bounds"),
        (json!(["and", [">", 0], ["range", "k0", "k1"]]), "upper bounds"),
        (json!(["prefix", "k_"]), "LIKE"),
    ] {
        assert!(judged(predicate.clone(), "").unwrap_err().contains(advice), "{predicate}");
        assert_eq!(judged(predicate, "--literal"), Ok(Valid::No));
    }
}

#[test]
fn keys_may_share_a_row_without_case() {
    let write = each(|it| {
        let name = if it["process"] == 0 { "Key" } else { "key" };
        it["key"] = json!(format!("{name}{}", it["key"]));
    });
    let text = write(super::Store::Map("get").run(1, false));
    assert!(valid(&text, "").unwrap_err().contains("without case"));
    assert_eq!(valid(&text, "--literal"), Ok(Valid::No));
}

#[test]
fn a_removed_document_is_no_count() {
    let table = |removed: i64| {
        let call = |f: &str, side: &str, count: i64, at: i64| json!({"f": f, "key": "a", side: {"count": count.to_string()}, "start": at, "end": at + 1});
        lines(vec![call("put", "input", 7, 0), call("put", "input", 8, 2), call("del", "output", removed, 4)])
    };
    assert_eq!([8, 7].map(|it| valid(&table(it), "")), [Ok(Valid::Yes), Ok(Valid::No)]);
}

/// A put of each row, and then three reads with this step.
fn rows_then(rows: &[(Json, Json)], step: &Json) -> String {
    let steps = rows.iter().map(|(key, value)| json!(["w", key, value])).chain([step; 3].map(Json::clone));
    lines(Vec::from_iter(
        (0..)
            .zip(steps)
            .map(|(at, step)| json!({"f": "txn", "value": [step], "start": 2 * at, "end": 2 * at + 1})),
    ))
}

#[test]
fn a_limit_does_not_hide_that_keys_have_another_type() {
    for (is_text, first, advice) in [(true, [1, 2], "as numbers"), (false, [1, 10], "as texts")] {
        let key = |it: i64| if is_text { json!(it.to_string()) } else { json!(it) };
        let rows = Vec::from_iter((1..=30).map(|it| (key(it), json!(7))));
        let text = rows_then(&rows, &json!(["scan", {"limit": 2}, first.map(|it| json!([key(it), 7]))]));
        assert!(valid(&text, "").unwrap_err().contains(advice), "{advice}");
        assert_eq!(valid(&text, "--literal"), Ok(Valid::No));
    }
}

#[test]
fn predicates_may_compare_values_without_case() {
    let rows = [(json!(1), json!("e")), (json!(2), json!("x"))];
    let judged = |key: usize| valid(&rows_then(&rows, &json!(["rp", ["<", "H"], [rows[key]]])), "");
    assert!(judged(0).unwrap_err().contains("without case"));
    assert_eq!(judged(1), Ok(Valid::No));
}

#[test]
fn versions_and_counts_are_not_taken_for_texts_that_are_written() {
    let with_revisions = each(|it| {
        let number = |value: &Json| json!((value.as_i64().unwrap() - 1000).to_string());
        if it["f"] == "put" {
            it["input"] = number(&it["input"]);
        } else if it["f"] == "get" && !it["output"].is_null() {
            it["output"] =
                json!({"value": number(&it["output"]), "revision": it["output"].as_i64().unwrap() - 1000});
        }
    });
    super::judges(super::Store::Map("get"), with_revisions, "--literal");
    let with_counts = |mut records: Vec<Json>| {
        records.splice(0..0, [json!({"f": "put", "key": 9, "input": 7, "start": 0, "end": 1})]);
        let scan = json!({"f": "scan", "input": {"prefix": "9"}, "output": [["9", 7]], "start": 2, "end": 3});
        let write = each(|it| {
            it["key"] = json!(it["key"].to_string());
            it["output"] =
                it["output"].as_bool().map_or(it["output"].clone(), |found| json!(u8::from(found)));
            take(it, "process");
        });
        write(records) + &lines(vec![scan])
    };
    super::judges(super::Store::Map("del"), with_counts, "");
}

#[test]
fn predicates_may_convert_their_operands_and_keep_the_sign_of_remainders() {
    let rows = [(json!("a"), json!(1)), (json!("b"), json!(-3))];
    for (predicate, advice) in [
        (json!(["=", "1"]), "converts"),
        (json!(["=", true]), "converts"),
        (json!(["mod", 2, 1]), "negative remainders"),
    ] {
        let judged =
            |selected: &[(Json, Json)]| valid(&rows_then(&rows, &json!(["rp", predicate, selected])), "");
        assert!(judged(&rows[..1]).unwrap_err().contains(advice), "{predicate}");
        assert_eq!(judged(&rows[1..]), Ok(Valid::No));
    }
}

#[test]
fn collations_may_ignore_padding_and_punctuation() {
    let mut rows = Vec::from_iter((0..30).map(|it| (json!("z"), json!(it))));
    rows.extend([(json!("user_x"), json!(1)), (json!("users"), json!(2)), (json!("userx"), json!(3))]);
    for (step, advice) in [
        (json!(["scan", {"limit": 1}, [["users", 2]]]), "punctuation"),
        (json!(["r", "users ", 2]), "trailing spaces"),
    ] {
        assert!(
            valid(&rows_then(&rows, &step), "--model ordered-map --initial null")
                .unwrap_err()
                .contains(advice),
            "{step}"
        );
    }
}

#[test]
fn a_counter_that_answers_its_sums_may_be_missing_at_first() {
    let table = |first: i64| format!("f,input,output,start,end\nread,,,0,1\nadd-and-get,2,{first},2,3\n");
    assert_eq!(
        [2, 3].map(|it| valid(&table(it), "--model counter --absent 0")),
        [Ok(Valid::Yes), Ok(Valid::No)]
    );
}

#[test]
fn inclusive_bounds_are_asked_about_beside_leftovers_and_collations() {
    let filler = Vec::from_iter((0..30).map(|it| (json!("z"), json!(it))));
    let rows = [&filler[..], &[(json!("a"), json!(1)), (json!("B"), json!(2))]].concat();
    let scan = |range: [&str; 2], rows: Json| json!(["scan", range, rows]);
    let judged = |text: String| valid(&text, "--model ordered-map").unwrap_err();
    assert!(judged(rows_then(&rows, &scan(["aa", "b"], json!([["B", 2]])))).contains("without case"));
    let early = json!({"f": "get", "key": "y", "output": 9, "start": 0, "end": 0});
    assert!(
        judged(format!("{early}\n{}", rows_then(&rows, &scan(["A", "B"], json!([["B", 2]])))))
            .contains("upper bounds")
    );
}

#[test]
fn scans_of_one_row_may_show_another_order_unless_plain_keys_are_wrong_too() {
    let mut rows = vec![(json!("9.5.0"), json!(1)); 30];
    rows.push((json!("20.5.0"), json!(1)));
    let first = |from: &str, key: &str| json!(["scan", {"from": from, "limit": 1}, [[key, 1]]]);
    let text = rows_then(&rows, &first("9.6.0", "20.5.0"));
    assert!(valid(&text, "").unwrap_err().contains("may follow from a collation"));
    let more = json!({"f": "txn", "value": [first("9.6.0", "9.5.0")], "start": 90, "end": 91});
    let added = json!({"f": "txn", "value": [["w", "9.6.0", 1]], "start": 88, "end": 89});
    assert_eq!(valid(&format!("{text}{added}\n{more}\n"), ""), Ok(Valid::No));
}

#[test]
fn predicates_may_collate_convert_or_round_their_values() {
    for (value, predicate, advice) in [
        (json!("élodie"), json!(["<", "g"]), "accents"),
        (json!("new "), json!(["=", "new"]), "converts"),
        (json!(100), json!(["<", 20]), "as texts"),
        (json!(0.5), json!(["mod", 2, 0]), "conversion"),
    ] {
        let text =
            rows_then(&vec![(json!("a"), value.clone()); 30], &json!(["rp", predicate, [["a", value]]]));
        assert!(valid(&text, "").unwrap_err().contains(advice), "{predicate}");
        assert_eq!(valid(&text, "--literal"), Ok(Valid::No));
    }
}

#[test]
fn rules_of_selection_are_asked_about_in_any_combination() {
    let mut rows = vec![(json!("z"), json!(0)); 30];
    rows.extend(
        [("a", 1), ("b", -3), ("c", 5), ("10x", 7), ("é", 8), ("É", 9)]
            .map(|(key, value)| (json!(key), json!(value))),
    );
    for step in [
        json!(["rp", ["and", ["range", "a", "c"], ["mod", 2, 1]], [["a", 1], ["c", 5]]]),
        json!(["scan", {"prefix": "10%"}, [["10x", 7]]]),
        json!(["r", "A", 1]),
    ] {
        let text = rows_then(&rows, &step)
            + &lines(vec![json!({"f": "get", "key": "é", "output": 8, "start": 90, "end": 91})]);
        assert!(valid(&text, "--initial null").unwrap_err().contains("--literal"), "{step}");
        assert_eq!(valid(&text, "--initial null --literal --model ordered-map"), Ok(Valid::No));
    }
}

#[test]
fn a_step_may_store_null() {
    let text = |read: i64| {
        rows_then(&[(json!(2), json!(5)), (json!(1), Json::Null)], &json!(["r", 2, read]))
            + &lines(vec![
                json!({"f": "txn", "value": [["delete", 1, {"found": true}]], "start": 90, "end": 91}),
            ])
    };
    assert!(valid(&text(5), "--initial null").unwrap_err().contains("writes null"));
    assert_eq!(valid(&text(6), "--initial null"), Ok(Valid::No));
}

#[test]
fn a_delete_may_be_declined_because_of_its_version() {
    let table = "f,key,input,output,version,start,end\nput,a,5,,,0,1\ndel,a,,false,7,2,3\nget,a,,5,,4,5\n";
    assert!(valid(table, "").unwrap_err().contains("condition of a change"));
    assert_eq!(valid(table, "--ignore-field version"), Ok(Valid::No));
}

#[test]
fn documents_are_read_alike_in_all_columns_of_a_table() {
    let table = |rows: &str| format!("f,key,input,output,old,new,start,end\n{rows}");
    let cas =
        |old: i64| table(&format!("put,a,{{'n': 1}},,,,0,1\ncas,a,,true,{{'n': {old}}},{{'n': 3}},2,3\n"));
    assert_eq!([1, 2].map(|old| valid(&cas(old), "")), [Ok(Valid::Yes), Ok(Valid::No)]);
    for (rows, advice) in [
        (
            "put,b,[1],,,,0,1\nput,a,\"{'b': '', 'a': 1}\",,,,2,3\nget,a,,\"{'a': 1, 'b': ''}\",,,4,5\n",
            "is no JSON",
        ),
        ("put,a,[1],,,,0,1\nscan,,,\"[[\"\"a\"\",\"\"[1]\"\"]]\",,,2,3\n", "written as a structure"),
    ] {
        assert!(valid(&table(rows), "--absent null").unwrap_err().contains(advice), "{rows}");
        assert_eq!(valid(&table(rows), "--absent null --literal"), Ok(Valid::No));
    }
}

#[test]
fn a_tuple_in_the_column_of_keys_is_not_silently_another_key() {
    let table = "f,key,value,start,end\nput,\"('a', 1)\",5,0,1\ntxn,,\"[('r', ('a', 1), 5)]\",2,3\n";
    assert!(valid(table, "--initial null").unwrap_err().contains("is no JSON"));
}

#[test]
fn a_flag_of_python_is_not_silently_two_values() {
    let table = "f,key,input,output,start,end\nput,a,True,,0,1\ncas,a,\"[True, False]\",ok,2,3\n";
    assert!(valid(table, "--initial null").unwrap_err().contains("is no JSON"));
}

#[test]
fn a_cas_and_keys_may_follow_a_collation() {
    for (written, given) in [("ON", "on"), ("on ", "on"), ("Dvořák", "Dvorak"), ("Łódź", "lodz")] {
        let by_value = [
            json!({"f": "put", "key": "a", "input": written}),
            json!({"f": "cas", "key": "a", "input": [given, "x"], "output": true}),
        ];
        let by_key =
            [json!({"f": "put", "key": written, "input": 1}), json!({"f": "get", "key": given, "output": 1})];
        for calls in [by_value, by_key] {
            let timed = (0..40).zip(calls.iter().cycle().cloned()).map(|(at, mut it)| {
                (it["start"], it["end"]) = (json!(2 * at), json!(2 * at + 1));
                it
            });
            let text = lines(timed.collect());
            assert!(valid(&text, "").unwrap_err().contains("are compared without"), "{text}");
            assert_eq!(valid(&text, "--literal"), Ok(Valid::No));
        }
    }
}

#[test]
fn a_limit_may_keep_other_rows_if_no_scan_shows_an_order() {
    let judged = |keys: [Json; 2], limit: i64, rows: Json, flags: &str| {
        let puts = keys.iter().map(|key| json!({"f": "put", "key": key, "input": 1}));
        let scans = vec![json!({"f": "scan", "input": {"limit": limit}, "output": rows}); 30];
        let timed = (0..).zip(puts.chain(scans)).map(|(at, mut it)| {
            (it["start"], it["end"]) = (json!(2 * at), json!(2 * at + 1));
            it
        });
        valid(&lines(timed.collect()), flags)
    };
    for (keys, rows) in [
        ([json!("a"), json!("b")], json!({"b": 1})),
        ([json!("k10"), json!("k9")], json!([["k9", 1]])),
        ([json!(1), json!(256)], json!([[256, 1]])),
    ] {
        assert!(judged(keys.clone(), 1, rows.clone(), "").unwrap_err().contains("no scan shows"), "{rows}");
        assert_eq!(judged(keys.clone(), 1, rows.clone(), "--literal"), Ok(Valid::No));
        assert_eq!(judged(keys, 2, rows, ""), Ok(Valid::No));
    }
    assert_eq!(judged([json!("a"), json!("b")], 1, json!([["b", 1]]), ""), Ok(Valid::No));
}

#[test]
fn null_may_equal_nothing() {
    let table = |first: &str| {
        let reads = String::from_iter((1..=30).map(|at| format!("get|b|||{at}0|{at}1\n")));
        format!("f|key|input|output|start|end\n{first}|0|1\ncas|a|[null,1]|false|2|3\n{reads}")
    };
    let judged = |first: &str| valid(&table(first), "--model cas-register --initial null");
    assert!(judged("put|c|1|").unwrap_err().contains("equals nothing"));
    assert_eq!(judged("cas|c|[null,1]|true"), Ok(Valid::No));
}

#[test]
fn elements_may_be_compared_without_case() {
    let judged = |round: &dyn Fn(usize) -> Json, flags: &str| {
        let calls = (0..12).flat_map(|it| round(it).as_array().unwrap().clone());
        let record = |(at, it): (i64, Json)| json!({"f": it[0], "input": it[1], "output": it[2], "start": 2 * at, "end": 2 * at + 1});
        valid(&lines((0..).zip(calls).map(record).collect()), flags)
    };
    let set = |_| {
        json!([["add", "Ann", null], ["read", null, ["Ann"]], ["remove", "ann", null], ["read", null, []]])
    };
    let queue = |at| {
        let all = ["a", "B", "c"].map(|it| format!("{it}{at}"));
        let enqueues = all.iter().map(|it| json!(["enqueue", it, null]));
        Json::from_iter(enqueues.chain(all.iter().map(|it| json!(["dequeue", null, it]))))
    };
    for (round, model) in
        [(&set as &dyn Fn(usize) -> Json, "--model set"), (&queue, "--model priority-queue")]
    {
        assert!(judged(round, model).unwrap_err().contains("without the case"), "{model}");
        assert_eq!(judged(round, &format!("{model} --literal")), Ok(Valid::No));
    }
}

#[test]
fn keys_may_be_normalized() {
    for [one, same, other] in
        [["caf\u{e9}", "cafe\u{301}", "cafe"], ["/a/b", "/a/b/", "/ab"], ["\u{c9}", "e", "e++"]]
    {
        let round = |at: i64| {
            let calls = [("put", one, 2 * at), ("put", other, 2 * at + 1), ("get", same, 2 * at)];
            (3 * at..).zip(calls).map(|(at, (f, key, value))| json!({"f": f, "key": key, "value": value, "start": 2 * at, "end": 2 * at + 1}))
        };
        let history = lines((0..20).flat_map(round).collect());
        assert!(valid(&history, "--model register").unwrap_err().contains("are compared"), "{one}");
    }
}

#[test]
fn only_answers_of_changes_may_show_a_collation() {
    let call = |at: usize| {
        let key = ["a", "A"][at % 2];
        json!({"f": "add", "key": key, "input": 1, "output": at + 1, "start": 2 * at, "end": 2 * at + 1})
    };
    let history = lines((0..40).map(call).collect());
    assert!(valid(&history, "--model counter --answers result").unwrap_err().contains("without case"));
    assert_eq!(valid(&history, "--model counter --answers result --literal"), Ok(Valid::No));
}

#[test]
fn a_priority_queue_may_have_its_own_order() {
    let verdict = |[first, second, third]: [&str; 3]| {
        let added = [second, first, third].map(|it| ("enqueue", it));
        let round = added.into_iter().chain([first, second, third].map(|it| ("dequeue", it)));
        let record = |(at, (f, value)): (i64, (&str, &str))| json!({"f": f, "value": value, "start": 2 * at, "end": 2 * at + 1});
        super::valid(
            &super::lines((0..42).zip(round.cycle()).map(record).collect()),
            "--model priority-queue",
        )
    };
    assert!(verdict(["job9", "job10", "job11"]).unwrap_err().contains("stores differ"));
    assert_eq!(verdict(["b", "a", "c"]), Ok(super::Valid::No));
}
