//! Real objects answer their changes. Every such history passes, and none with one of these answers changed.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};
use squall_checkers::Valid;
use squall_checkers::bench::Dice;

use crate::check::notation_tests::valid;

/// The function, argument and answer of one operation of a correct object, given a new number.
type Play = Box<dyn FnMut(&mut Dice, i64) -> (&'static str, Json, Json)>;

/// An object, the flags that name its model, and what its changes answer.
type Object = (fn() -> Play, &'static str, &'static str);

fn register() -> Play {
    let mut held = Json::Null;
    Box::new(move |dice, new| match dice.roll(3) {
        0 => ("get", Json::Null, held.clone()),
        _ => ("put", json!(100 + new), std::mem::replace(&mut held, json!(100 + new))),
    })
}

fn text(answer: fn(&str, &str) -> Json) -> Play {
    let mut held = String::new();
    Box::new(move |dice, new| {
        let (before, piece) = (held.clone(), format!("x{new}y"));
        if dice.roll(4) == 0 {
            return ("get", Json::Null, json!(held));
        }
        held += &piece;
        ("append", json!(piece), answer(&before, &held))
    })
}

fn counter(answers_result: bool) -> Play {
    let mut sum = 0;
    Box::new(move |dice, _| {
        let (before, amount) = (sum, 10 * dice.roll(3) as i64);
        sum += amount;
        if amount == 0 {
            ("read", Json::Null, json!(sum))
        } else {
            ("add", json!(amount), json!(if answers_result { sum } else { before }))
        }
    })
}

fn set() -> Play {
    let mut held = BTreeSet::new();
    Box::new(move |dice, _| match (dice.roll(5), dice.roll(2)) {
        (0, _) => ("read", Json::Null, json!(held)),
        (1 | 2, element) => ("add", json!(element), json!(held.insert(element))),
        (_, element) => ("remove", json!(element), json!(held.remove(&element))),
    })
}

/// The argument of a write is its key too.
fn rows() -> Play {
    let mut held = BTreeSet::new();
    Box::new(move |dice, _| match (dice.roll(3), dice.roll(6)) {
        (0, from) => (
            "delete-range",
            json!([from, from + 3]),
            json!((from..from + 3).filter(|key| held.remove(key)).count()),
        ),
        (_, key) => {
            held.insert(key);
            ("insert", json!(key), Json::Null)
        }
    })
}

fn lines(ops: &[(&str, Json, Json)]) -> String {
    let line = |(at, (f, input, output)): (usize, &(&str, Json, Json))| {
        let key = match *f {
            "insert" => input.clone(),
            "delete-range" => Json::Null,
            _ => json!("r"),
        };
        format!(
            "{}\n",
            json!({"f": f, "key": key, "input": input, "output": output, "start": 2 * at, "end": 2 * at + 1})
        )
    };
    ops.iter().enumerate().map(line).collect()
}

#[test]
fn a_wrong_answer_of_a_change_never_passes() {
    let objects: [Object; 11] = [
        (register, "--model register", "previous"),
        (register, "--model ordered-map", "previous"),
        (register, "--consistency sequential", "previous"),
        (|| text(|before, _| json!(before)), "--model kv-append", "previous"),
        (|| text(|_, after| json!(after)), "--model kv-append", "result"),
        (|| text(|_, after| json!(after.len())), "--model kv-append", "length"),
        (|| counter(true), "", "result"),
        (rows, "--model ordered-map", "removed"),
        (|| counter(false), "--model counter", "previous"),
        (|| counter(true), "--model counter", "result"),
        (set, "--model set", "changed"),
    ];
    let mut dice = Dice::new(68);
    for (object, model, meaning) in objects.into_iter().cycle().take(110) {
        let (mut play, declared) = (object(), format!("{model} --answers {meaning}"));
        let mut ops = Vec::from_iter((0..24).map(|new| play(&mut dice, new)));
        let text = lines(&ops);
        assert_eq!(
            [valid(&text, model), valid(&text, &declared)],
            [Ok(Valid::Yes), Ok(Valid::Yes)],
            "{declared}\n{text}"
        );
        let changes =
            Vec::from_iter((0..ops.len()).filter(|&at| !ops[at].1.is_null() && ops[at].0 != "insert"));
        let answer = &mut ops[changes[dice.roll(changes.len() as u64) as usize]].2;
        *answer = match &*answer {
            Json::Bool(flag) => json!(!flag),
            Json::String(text) => json!(format!("x0y{text}x0y")),
            other => json!(other.as_i64().unwrap_or(0) + 1001),
        };
        let text = lines(&ops);
        assert_eq!(valid(&text, &declared), Ok(Valid::No), "{declared}\n{text}");
        let refusal = valid(&text, model);
        assert!(refusal.is_err_and(|why| why.contains("pass --ignore-answers ")), "{model}\n{text}");
        assert_eq!(valid(&text, &format!("{model} --answers nothing")), Ok(Valid::Yes), "{model}\n{text}");
    }
}

#[test]
fn versions_and_statuses_are_no_previous_values() {
    let answers: [fn(i64) -> Json; 4] =
        [|n| json!(n + 1), |_| json!(1), |_| json!("OK"), |n| json!(format!("etag-{n}"))];
    for answer in answers {
        let writes = (0..20).map(|n| ("write", json!(n), answer(n)));
        let text = lines(&Vec::from_iter(writes.chain([("read", Json::Null, json!(19))])));
        assert_eq!(valid(&text, "--model register"), Ok(Valid::Yes), "{text}");
    }
}

#[test]
fn a_meaning_that_applies_to_nothing_is_refused() {
    let text = "{\"f\":\"write\",\"value\":1,\"start\":0,\"end\":1}\n{\"f\":\"read\",\"value\":1,\"start\":2,\"end\":3}\n";
    assert!(
        valid(text, "--answers previous").unwrap_err().contains("no `write` or `insert` has such an answer")
    );
    assert!(valid(text, "--answers changed").unwrap_err().contains("can answer that"));
}

#[test]
fn answers_are_read_as_recorders_write_them() {
    let (none, of) = (|| Json::Null, |value: Json| json!({"value": value}));
    let put = |value: i64, answer: Json| ("put", json!(value), answer);
    let getset = |value: i64, answer: Json| ("getAndSet", json!(value), answer);
    let add = |element: i64, answer: Json| ("add", json!(element), answer);
    let append = |text: &str, answer: Json| ("append", json!(text), answer);
    let (yes, no) = (Ok(Valid::Yes), Ok(Valid::No));
    for (ops, flags, expected) in [
        (vec![put(5, none()), getset(6, json!(5)), put(7, none()), getset(8, json!(7))], "", yes),
        (vec![put(5, json!("OK")), getset(6, json!(5)), getset(8, json!(5))], "", no),
        (
            vec![put(5, none()), getset(6, json!(5)), put(7, none())],
            "--function getAndSet=write --answers previous",
            Err("needs no flag"),
        ),
        (vec![getset(5, json!(5)), getset(6, json!(6))], "", Err("equals its argument")),
        (vec![("cas", json!([null, ""]), json!(true)), getset(6, json!(""))], "", yes),
        (vec![getset(5, of(json!(0))), getset(6, of(json!(5)))], "--absent 0", yes),
        (vec![getset(5, json!({})), getset(6, json!(5))], "--model register --initial {}", yes),
        (
            vec![append("a", json!("")), append("b", json!("")), ("put", json!("c"), json!("ab"))],
            "--answers previous",
            no,
        ),
        (vec![append("\u{1f600}", json!(2))], "--answers length", yes),
        (
            vec![
                add(7, json!(true)),
                add(7, json!(true)),
                add(7, json!(false)),
                ("read", none(), json!([7])),
            ],
            "--answers changed",
            no,
        ),
        (
            vec![add(7, json!(true)), ("read", none(), json!([7]))],
            "--check g-set --answers changed",
            Err("allows replicas"),
        ),
        (
            vec![("incr", none(), json!(1)), ("incr", none(), json!(3)), ("get", none(), json!(2))],
            "",
            Err("--answers result"),
        ),
        (
            vec![("put", json!(["a", 1]), none()), ("get", json!(["a"]), json!(1))],
            "",
            Err("arguments of the call"),
        ),
        (vec![("add", json!([1]), none()), ("read", none(), json!([1]))], "", Err("arguments of the call")),
        (
            vec![("add", none(), json!(true)), ("remove", none(), json!(true)), ("read", none(), json!([]))],
            "",
            Err("no element"),
        ),
        (
            vec![
                ("insert", json!(1), none()),
                ("delete-range", json!([0, 5]), json!({"acknowledged": true, "deletedCount": 1})),
            ],
            "",
            yes,
        ),
        (
            vec![("insert", json!(1), none()), ("delete-range", json!([0, 5]), json!({"revision": 7}))],
            "",
            Err("no key of the history"),
        ),
        (vec![put(5, json!("OK")), put(6, json!(5))], "--answers previous", Err("call the writes")),
        (
            vec![put(5, json!({"found": false, "value": 0})), put(6, json!({"found": true, "value": 5}))],
            "--answers previous",
            yes,
        ),
        (
            vec![put(5, json!({"found": false})), put(6, json!({"found": false, "value": 0}))],
            "--answers previous",
            no,
        ),
        (vec![put(5, json!("")), put(6, json!(5))], "--answers previous --initial \"\"", yes),
        (vec![put(5, json!(0)), put(6, json!(5))], "--answers previous --absent 0", yes),
        (vec![("put", of(json!(1)), none()), ("put", of(json!(2)), of(json!(1)))], "--answers previous", yes),
        (
            vec![put(1, none()), put(2, json!(1)), put(1, json!(1))],
            "--answers previous",
            Err("equals its argument"),
        ),
        (vec![put(1, none()), put(2, of(json!(1))), put(1, of(json!(1)))], "--answers previous", no),
        (
            vec![put(5, none()), put(6, json!(5)), put(7, json!(5))],
            "--consistency strongest",
            Err("--answers previous"),
        ),
        (vec![put(1, json!(1)), put(4, json!(2)), put(4, json!(0)), put(2, json!(2))], "", yes),
        (vec![add(7, json!("True")), add(7, json!("True"))], "--model set --answers changed", no),
        (
            vec![add(7, json!(true)), add(7, json!(true)), ("remove", json!(8), json!(false))],
            "",
            Err("--answers changed"),
        ),
        (
            vec![
                add(7, json!(true)),
                add(7, json!(true)),
                add(7, json!(false)),
                ("read", none(), json!([7])),
            ],
            "",
            Err("--answers changed"),
        ),
        (vec![add(2, json!("2")), add(3, json!("6"))], "--model counter --answers result", no),
        (
            vec![add(2, json!({"count": 2})), add(3, json!({"count": 2}))],
            "--model counter --answers result",
            no,
        ),
        (
            vec![add(2, json!({"from": 0, "to": 2}))],
            "--model counter --answers result",
            Err("cannot be read"),
        ),
        (vec![("put", json!("a"), json!("OK")), append("b", json!("ab"))], "--answers result", yes),
        (vec![append("a", json!("-")), append("b", json!("a"))], "--answers previous --absent \"-\"", yes),
        (vec![append("ab", json!(2))], "--answers result", Err("cannot be read")),
        (vec![append("ab", json!(2)), append("cd", json!(2))], "", Err("--answers length")),
        (
            vec![("insert", json!(1), none()), ("delete-range", json!([0, 5]), json!([]))],
            "",
            Err("--answers removed"),
        ),
        (
            vec![("insert", json!(1), none()), ("delete-range", json!([0, 5]), json!([]))],
            "--answers removed",
            no,
        ),
    ] {
        let (text, verdict) = (lines(&ops), valid(&lines(&ops), flags));
        let is_right = match (&verdict, expected) {
            (Err(why), Err(part)) => why.contains(part),
            (verdict, expected) => verdict.as_ref().ok() == expected.as_ref().ok(),
        };
        assert!(is_right, "{flags}: {verdict:?}\n{text}");
    }
}

#[test]
fn previous_values_are_judged_with_all_else_that_is_said() {
    let judged = |records: &[Json], flags: &str| {
        let line = |(at, record): (usize, &Json)| {
            let mut record = record.clone();
            // All overlap if the order of commits is given.
            (record["start"], record["end"]) =
                (json!(if flags.contains("commits") { 0 } else { 2 * at }), json!(2 * at + 1));
            format!("{record}\n")
        };
        valid(&String::from_iter(records.iter().enumerate().map(line)), flags)
    };
    let swap = |value: i64, old: Json| json!({"f": "getset", "key": 1, "value": value, "output": old, "commit_ts": value});
    let clear = |answer: Json| json!({"f": "delete-range", "input": [0, 9], "output": answer});
    let missing = |value: i64| json!({"f": "getset", "key": 1, "value": value, "status": "not_found"});
    assert_eq!(judged(&[missing(5), swap(6, json!(5))], ""), Ok(Valid::Yes));
    assert_eq!(judged(&[missing(5), missing(6)], ""), Ok(Valid::No));
    assert_eq!(
        judged(&[swap(5, Json::Null), clear(json!([])), swap(6, Json::Null)], "--answers nothing"),
        Ok(Valid::Yes)
    );
    assert_eq!(judged(&[swap(5, Json::Null), clear(json!(1)), swap(6, Json::Null)], ""), Ok(Valid::Yes));
    let ordered = [swap(5, Json::Null), swap(6, json!(7)), swap(7, json!(5))];
    assert_eq!(judged(&ordered, "--consistency serializable"), Ok(Valid::Yes));
    assert_eq!(judged(&ordered, "--consistency serializable --version-order commits"), Ok(Valid::No));
}
