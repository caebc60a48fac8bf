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
