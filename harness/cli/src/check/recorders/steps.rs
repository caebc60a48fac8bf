//! The same recordings as single operations and as steps of transactions. What squall asks of one form, it must not get wrong in the other.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::{Store, lines, take, twins, valid};

/// Gives the answer of a function another form. It gets the number of the record, the stored value and the true answer.
type Answer = fn(usize, &Json, &Json) -> Json;

/// A recorder that changes the answers of `f`, and writes transactions of `size` steps, or for 0 single operations.
fn recorder(f: &'static str, answer: Answer, size: usize) -> impl Fn(Vec<Json>) -> String {
    move |mut records| {
        let mut rows = [Json::Null, Json::Null, Json::Null];
        for (at, record) in records.iter_mut().enumerate() {
            let (row, said) = (&mut rows[record["key"].as_u64().unwrap() as usize], record["output"].clone());
            if record["f"] == f {
                record["output"] = answer(at, row, &said);
            }
            match record["f"].as_str().unwrap() {
                "put" => *row = record["input"].clone(),
                "del" if said == true => *row = Json::Null,
                _ => {}
            }
        }
        lines(if size == 0 { records } else { records.chunks_mut(size).map(transaction).collect() })
    }
}

fn transaction(records: &mut [Json]) -> Json {
    let step = |it: &Json, answer: &Json| {
        json!([it["f"], it["key"], if it["f"] == "put" { &it["input"] } else { answer }])
    };
    let input = Vec::from_iter(records.iter().map(|it| step(it, &Json::Null)));
    let output = Vec::from_iter(records.iter().map(|it| step(it, &it["output"])));
    let [process, start, end] = ["process", "start", "end"].map(|field| take(&mut records[0], field));
    json!({"f": "txn", "input": input, "output": output, "process": process, "start": start, "end": end})
}

fn either(said: &Json, yes: Json, no: Json) -> Json {
    if *said == false || said.is_null() { no } else { yes }
}

#[test]
fn no_form_of_answers_gives_steps_the_wrong_verdict() {
    let forms: [(&str, &str, Answer); _] = [
        ("del", "", |_, _, said| either(said, json!(true), json!(null))),
        ("del", "", |_, _, said| either(said, json!("ok"), json!(null))),
        ("del", "", |_, _, said| either(said, json!(1), json!(null))),
        ("del", "", |_, _, said| either(said, json!(0), json!(1))),
        ("del", "", |_, _, said| either(said, json!(0), json!(-1))),
        ("del", "", |_, _, said| either(said, json!(204), json!(404))),
        ("del", "", |_, _, said| either(said, json!(null), json!("KeyError"))),
        ("del", "", |_, _, said| either(said, json!(null), json!("not found"))),
        ("del", "", |_, _, said| either(said, json!(null), json!(false))),
        ("del", "", |_, _, said| either(said, json!({"deleted": 1}), json!({}))),
        ("del", "", |_, _, said| either(said, json!({"ok": true}), json!({}))),
        ("del", "", |_, _, said| either(said, json!({"ok": true}), json!({"ok": false}))),
        ("del", "", |_, row, said| either(said, json!([row]), json!([]))),
        ("del", "", |_, row, said| either(said, json!([["a", row]]), json!([]))),
        ("del", "", |_, row, said| either(said, json!([{"value": row}]), json!([]))),
        ("del", "", |_, row, said| either(said, row.clone(), json!(""))),
        ("del", "", |_, row, said| either(said, row.clone(), json!(0))),
        (
            "del",
            "",
            |at, row, said| if at % 2 == 0 { either(said, row.clone(), json!(null)) } else { json!(null) },
        ),
        ("del", "--status 404=not-found --status 204=found", |_, _, said| {
            either(said, json!(204), json!(404))
        }),
        ("del", "--status KeyError=not-found", |_, _, said| either(said, json!(null), json!("KeyError"))),
        ("del", "--status KeyError=fail", |_, _, said| either(said, json!(null), json!("KeyError"))),
        ("get", "", |_, _, said| either(said, said.clone(), json!("KeyError"))),
        ("get", "", |_, _, said| either(said, said.clone(), json!(0))),
        ("get", "", |_, _, said| either(said, said.clone(), json!(false))),
        ("get", "", |_, _, said| either(said, said.clone(), json!(""))),
        ("get", "", |_, _, said| either(said, json!([said]), json!([]))),
        ("get", "", |_, _, said| either(said, json!([said]), json!(null))),
        ("get", "", |_, _, said| json!({"value": said})),
        ("get", "", |_, _, said| json!({"value": said, "found": !said.is_null()})),
        ("get", "", |at, _, said| if at % 7 == 0 { json!("timeout") } else { said.clone() }),
        ("get", "--status E1=fail", |at, _, said| if at % 7 == 0 { json!("E1") } else { said.clone() }),
        ("get", "--status E1=info", |at, _, said| if at % 7 == 0 { json!("E1") } else { said.clone() }),
    ];
    let mut wrong = Vec::new();
    for (at, (f, flags, answer)) in forms.into_iter().enumerate() {
        let [single, one, two] = [0, 1, 2].map(|size| twins(Store::Map(f), recorder(f, answer, size), flags));
        for (single, steps) in single.iter().cycle().zip(one.iter().chain(&two)) {
            let is_green = steps[1] == Ok(Valid::Yes) && single[1] != Ok(Valid::Yes);
            if is_green || steps[0] == Ok(Valid::No) || single[0] == Ok(Valid::No) {
                wrong.push(format!("form {at}: {single:?} against {steps:?}"));
                break;
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn steps_that_never_find_a_row_may_say_nothing() {
    let history = recorder("del", |_, _, _| json!(false), 2)(Store::Map("del").run(1, false));
    assert!(valid(&history, "").unwrap_err().contains("no delete finds a row"));
}

#[test]
fn replies_of_drivers_are_judged_in_steps_and_alone() {
    let forms: [Answer; _] = [
        |_, _, said| json!({"acknowledged": true, "deletedCount": u8::from(*said == true)}),
        |_, _, said| json!({"command": "DELETE", "rowCount": u8::from(*said == true)}),
        |at, _, said| json!({"changes": u8::from(*said == true), "lastInsertRowid": at}),
        |_, row, said| {
            either(said, json!({"value": row, "found": true}), json!({"value": null, "found": false}))
        },
    ];
    for (answer, size) in forms.into_iter().flat_map(|it| [(it, 0), (it, 2)]) {
        for verdicts in twins(Store::Map("del"), recorder("del", answer, size), "") {
            assert_eq!(verdicts, [Ok(Valid::Yes), Ok(Valid::No)], "{size} steps");
        }
    }
}

#[test]
fn an_ignored_answer_of_a_step_may_be_an_error() {
    let history = |last: Json| {
        let steps = [json!([["w", "a", 1]]), json!([["delete", "b", 7]]), last, json!([["r", "a", 1]])];
        lines(
            (0..)
                .zip(steps)
                .map(|(at, it)| json!({"value": it, "start": 2 * at, "end": 2 * at + 1}))
                .collect(),
        )
    };
    let alone = history(json!([["delete", "a", "ERR busy"]]));
    let among = history(json!([["delete", "a", "ERR busy"], ["w", "c", 2]]));
    let [ignoring, naming] = ["--ignore-answers delete", "--ignore-answers delete --status ERR*=fail"];
    assert_eq!(valid(&alone, naming), Ok(Valid::Yes));
    assert!(valid(&among, naming).unwrap_err().contains("only this step"));
    for history in [alone, among] {
        assert!(valid(&history, ignoring).unwrap_err().contains("an ignored answer"));
    }
}

#[test]
fn a_silent_step_may_deny_a_row_that_it_removes() {
    let answer: Answer =
        |at, _, said| if at > 60 { json!(null) } else { either(said, json!(true), json!(null)) };
    let history = recorder("del", answer, 2)(Store::Map("del").run(1, false));
    assert!(valid(&history, "").unwrap_err().contains("null=not-found"));
    let verdicts = ["not-found", "ok"].map(|it| valid(&history, &format!("--status null={it}")));
    assert_eq!(verdicts, [Ok(Valid::No), Ok(Valid::Yes)]);
}

#[test]
fn a_step_that_only_reports_successes_may_report_a_missing_row() {
    let history = |last: Json| {
        let steps = [
            json!([["w", "a", 1], ["delete", "a", true]]),
            json!([["delete", "a", null]]),
            json!([["delete", "a", last]]),
        ];
        lines(
            (0..)
                .zip(steps)
                .map(|(at, it)| json!({"value": it, "start": 2 * at, "end": 2 * at + 1}))
                .collect(),
        )
    };
    assert_eq!(valid(&history(Json::Null), ""), Ok(Valid::Yes));
    assert!(valid(&history(json!(true)), "").unwrap_err().contains("null=not-found"));
}

#[test]
fn steps_may_answer_rows_or_defaults() {
    let forms: [Answer; _] = [
        |_, row, said| either(said, json!([row]), json!([])),
        |_, row, said| either(said, json!([[row]]), json!([])),
        |_, row, said| either(said, json!([row]), json!(null)),
        |_, row, said| {
            either(said, json!({"value": row, "found": true}), json!({"value": 0, "found": false}))
        },
    ];
    for answer in forms {
        super::judges(Store::Map("del"), recorder("del", answer, 2), "");
    }
}

#[test]
fn a_step_may_remove_a_default() {
    let history = |last: i64| {
        let delete = |old: i64| json!(["delete", "a", {"found": true, "value": old}]);
        let steps = [json!([["w", "a", 7], delete(7)]), json!([["w", "a", last], delete(0)])];
        lines(
            (0..)
                .zip(steps)
                .map(|(at, it)| json!({"value": it, "start": 2 * at, "end": 2 * at + 1}))
                .collect(),
        )
    };
    assert_eq!([0, 8].map(|it| valid(&history(it), "")), [Ok(Valid::Yes), Ok(Valid::No)]);
}

#[test]
fn false_beside_counts_of_steps_is_refused() {
    let answer: Answer =
        |at, _, said| if at % 9 == 0 { json!(false) } else { either(said, json!(1), json!(0)) };
    let history = recorder("del", answer, 2)(Store::Map("del").run(1, false));
    assert!(valid(&history, "").unwrap_err().contains("false may be an error"));
}
