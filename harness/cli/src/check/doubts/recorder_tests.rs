//! The habits of hasty recorders: exceptions for answers, converted values, other conventions, and stores that were not cleared.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::tests::{NO, YES, expect};
use crate::check::notation_tests::valid;

/// The operations of `round` for three numbers.
fn thrice(round: impl Fn(i64) -> Json) -> Json {
    (1..=3).flat_map(|n| round(n).as_array().unwrap().clone()).collect()
}

#[test]
fn an_exception_in_place_of_an_answer_does_not_pass() {
    for (f, input, error, status) in [
        ("get", json!(null), "NoneType", "not-found"),
        ("delete", json!(null), "k", "not-found"),
        ("cas", json!([1, 2]), "stale", "mismatch"),
    ] {
        let check = |error: &str, flags: &str| {
            let before = [json!({"f": "put", "input": 1}), json!({"f": "get", "output": 1})];
            let all = before.into_iter().chain(vec![json!({"f": f, "input": input, "error": error}); 3]);
            let line = |(at, mut op): (usize, Json)| {
                (op["key"], op["start"], op["end"]) = (json!("k"), json!(2 * at), json!(2 * at + 1));
                format!("{op}\n")
            };
            valid(&String::from_iter(all.enumerate().map(line)), &format!("--model ordered-map {flags}"))
        };
        assert!(check(error, "--answers nothing").unwrap_err().contains(status), "{f}");
        assert_eq!(check(error, &format!("--status {error}={status}")), Ok(Valid::No), "{f}");
        assert_eq!(check(error, &format!("--status {error}=info")), Ok(Valid::Yes), "{f}");
        assert_eq!(check("timeout", ""), Ok(Valid::Yes), "{f}");
    }
}

#[test]
fn an_insert_is_declined_only_beside_a_row() {
    let ops =
        |key: &str| json!([["insert", "a", "x", true], ["insert", key, "y", false], ["get", "a", null, "x"]]);
    expect(&ops("a"), "--model ordered-map", YES);
    expect(&ops("b"), "--model ordered-map", Err("put-if-absent"));
}

#[test]
fn a_convention_convicts_only_if_it_is_ruled_out() {
    for (ops, advice) in [
        (thrice(|n| json!([["put", n, true, null], ["get", n, null, 1]])), "record them alike"),
        (thrice(|n| json!([["put", n, n, null], ["get", n, null, format!("{n}.0")]])), "record them alike"),
        (
            thrice(|n| json!([["put", n, format!("v{n}"), null], ["get", n, null, format!("763{n}aa")]])),
            "unlike",
        ),
        (
            thrice(|n| json!([["put", n, "v", null], ["scan", null, [-n, n], Vec::from_iter(1..=n)]])),
            "upper bounds",
        ),
        (
            thrice(|n| {
                json!([[
                    "txn",
                    null,
                    [["w", 1, n], ["scan", [0, 1], null]],
                    [["w", 1, n], ["scan", [0, 1], [[1, n]]]]
                ]])
            }),
            "upper bounds",
        ),
        (
            thrice(|n| {
                json!([
                    ["put", "a", n, null],
                    ["put", "B", n, null],
                    ["put", "c", n, null],
                    ["scan", null, ["A", "z"], ["a", "B", "c"]]
                ])
            }),
            "order",
        ),
        (
            thrice(|n| json!([["put", "a", n, null], ["scan", null, null, [["b'a'", n]]]])),
            "no other operation",
        ),
        (
            thrice(|n| json!([["get", n, null, n + 10], ["put", n, n, null], ["get", n, null, n]])),
            "--initial",
        ),
    ] {
        expect(&ops, "--model ordered-map", Err(advice));
        expect(&ops, "--model ordered-map --literal", NO);
    }
    expect(
        &json!([["put", [1, 2], "v", null], ["scan", null, null, [[1, 2]]]]),
        "--model ordered-map",
        Err("looks like a row"),
    );
}

#[test]
fn counts_batches_and_stored_nulls_convict_no_sound_store() {
    let missed =
        json!([["put", "a", "x", 1], ["put", "a", "y", 0], ["put", "a", "z", 0], ["get", "a", null, "x"]]);
    expect(&missed, "", Err("0=fail"));
    expect(
        &json!([["push", "q", ["a", "b"], null], ["pop", "q", null, "a"]]),
        "--model fifo-queue",
        Err("several elements"),
    );
    expect(
        &json!([["put", "b", 1, null], ["put", "a", null, null], ["contains", "a", null, true]]),
        "",
        Err("writes null"),
    );
}

#[test]
fn one_impossible_answer_does_not_excuse_the_others() {
    let pushes = |last: i64| {
        thrice(|n| {
            json!([
                ["push", n, "a", 1],
                ["pop", n, null, "a"],
                ["push", n, "b", 1],
                ["push", n, "c", if n == 3 { last } else { 2 }]
            ])
        })
    };
    expect(&pushes(2), "--model fifo-queue", YES);
    expect(&pushes(0), "--model fifo-queue", Err("--answers length"));
    let flags =
        json!([["put", "a", "x", 1], ["put", "a", "y", 0], ["put", "a", "z", -1], ["get", "a", null, "z"]]);
    expect(&flags, "", Err("--answers new"));
    let crossed = thrice(|n| {
        json!([
            ["put", "a", format!("a{n}"), format!("b{}", n - 1)],
            ["put", "b", format!("b{n}"), format!("a{n}")],
            ["get", "b", null, format!("b{n}")]
        ])
    });
    expect(&crossed, "", Err("--answers previous"));
}

#[test]
fn null_may_mean_that_nothing_was_done() {
    let aborted = json!([
        ["txn", null, [["w", 1, 1]], [["w", 1, 1]]],
        ["txn", null, [["w", 1, 2]], null],
        ["txn", null, [["r", 1, null]], [["r", 1, 1]]]
    ]);
    let declined = json!([
        ["incr", "a", null, 1],
        ["decr", "a", null, 0],
        ["decr", "a", null, null],
        ["get", "a", null, 0]
    ]);
    for (ops, model) in [(aborted, "ordered-map"), (declined, "counter")] {
        expect(&ops, &format!("--model {model}"), Err("null=fail"));
        expect(&ops, &format!("--model {model} --status null=fail"), YES);
    }
}

#[test]
fn cursors_and_scores_have_their_own_order() {
    let page = json!(["scan", null, [1, 9], [2]]);
    let pages =
        thrice(|n| json!([["put", 1, n + 10, null], ["put", 2, n + 10, null], page, page, page, page]));
    expect(&pages, "", Err("scans exclude their lower bounds"));
    let scores = json!([["push", "q", "100", null], ["push", "q", "88", null], ["pop", "q", null, "88"]]);
    expect(&scores, "--model priority-queue", Err("ordered as texts"));
}

#[test]
fn weak_models_and_wrapped_answers_hide_nothing() {
    for rows in [json!([[1, "a"], [2, "b"]]), json!([[1, "a"], [1, "a"]])] {
        let ops = json!([["put", 1, "a", null], ["put", 2, "b", null], ["scan", null, {"limit": 1}, rows]]);
        for model in ["read-uncommitted", "pram", "strongest"] {
            expect(&ops, &format!("--consistency {model}"), NO);
        }
    }
    let sums = Json::from_iter([1, 2, 2, 3, 4, 5, 6, 7, 8, 9].map(|sum| json!(["incr", "a", null, [sum]])));
    expect(&sums, "--model counter", Err("--answers result"));
    expect(&sums, "--model counter --answers result", NO);
    let lengths =
        json!([["push", "q", "a", 1], ["push", "q", "b", 2], ["push", "q", "c", 2], ["pop", "q", null, "b"]]);
    expect(&lengths, "--model unordered-queue", Err("--answers length"));
}

#[test]
fn counts_stay_numbers_beside_values_that_are_digits() {
    let ops = |last: i64| {
        json!([
            ["set", "a", "0", true],
            ["set", "a", "1", true],
            ["set", "a", "7", true],
            ["get", "a", null, "7"],
            ["del", "a", null, 1],
            ["del", "b", null, 0],
            ["del", "a", null, last]
        ])
    };
    expect(&ops(0), "", YES);
    expect(&ops(1), "", NO);
}

#[test]
fn a_change_that_returns_no_row_may_have_had_no_effect() {
    for none in [json!(null), json!([])] {
        let ops = |last: &Json, read: &str| {
            json!([
                ["insert", "a", "x", ["x"]],
                ["insert", "a", "y", none],
                ["insert", "a", "z", last],
                ["get", "a", null, read]
            ])
        };
        expect(&ops(&none, "x"), "--model ordered-map", Err("no effect"));
        let flags = format!("--model ordered-map --status {none}=fail");
        expect(&ops(&none, "x"), &flags, YES);
        expect(&ops(&json!(["z"]), "z"), &flags, Err("put-if-absent"));
    }
}

#[test]
fn answers_that_vary_and_repeat_are_judged_or_refused() {
    let puts = |answer: fn(i64) -> Json| {
        let all = (0..12).map(|n| json!(["put", "a", format!("v{n}"), answer(n)]));
        Json::from_iter(all.chain([
            json!(["set", "b", "x", 1]),
            json!(["set", "b", "y", 0]),
            json!(["get", "a", null, "v11"]),
        ]))
    };
    for raw in [
        puts(|n| json!({"revision": n + 50, "before": {"sum": n / 2}})),
        puts(|n| json!(format!("b'v{}'", n / 2))),
        puts(|n| json!((n % 2).to_string())),
    ] {
        expect(&raw, "", Err("cannot judge"));
        expect(&raw, "--answers nothing", YES);
    }
    expect(&puts(|n| json!({"revision": n + 50})), "", YES);
    expect(&puts(|_| json!({"key": "a"})), "", YES);
}

#[test]
fn rows_of_sql_and_redis_are_not_misread() {
    for (last, advice) in [
        (json!(["select", null, {"from": 0}, []]), "--function select="),
        (json!(["delete-range", null, [5, 6], [0]]), "a key or a count"),
        (json!(["scan", null, null, [1, 11]]), "in turns"),
        (json!(["insert", 1, 12, 7]), "put-if-absent"),
    ] {
        expect(
            &thrice(|_| json!([["put", 1, 11, null], last, ["get", 1, null, 11]])),
            "--model ordered-map",
            Err(advice),
        );
    }
}

#[test]
fn the_checks_of_sets_ask_about_wrapped_elements() {
    let ops = json!([["add", null, 5, null], ["read", null, null, [[5]]]]);
    expect(&ops, "--check set", Err("unlike"));
}
