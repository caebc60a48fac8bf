//! One history of an ordered store has one verdict in every notation and after every export, and each part of each answer counts.

use std::collections::BTreeMap;
use std::fs;

use clap::{CommandFactory, FromArgMatches};
use serde_json::{Value as Json, json};
use squall_checkers::bench::Dice;
use squall_checkers::{Valid, txn};
use squall_history::import::{Options, Reader};
use squall_history::{History, export};

use super::command::by;
use super::file::check_renamed;
use super::functions;
use crate::args::{Cli, Command, Renames};

/// The verdict with its warnings, or the refusal. A certificate about rows must be accepted.
pub(super) fn judged(text: &str, flags: &str) -> Result<(Valid, String), String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), text).unwrap();
    let matches =
        Cli::command().get_matches_from(["squall", "check", "x"].into_iter().chain(flags.split_whitespace()));
    let Command::Check(args) = Cli::from_arg_matches(&matches).unwrap().command else { unreachable!() };
    let renames = Renames::of(&matches).map_err(|it| it.0)?;
    let (answer, certificate) =
        check_renamed(file.path(), by(&args).unwrap().as_ref(), &args, &renames).map_err(|it| it.error)?;
    if let Some(certificate) = certificate.filter(|it| it.kind.starts_with("row-")) {
        let mut history = read(text, &renames);
        functions::settle(&mut history, functions::TRANSACTIONS);
        assert_eq!(txn::verify::verify(&history, &certificate), Ok(()), "{text}");
    }
    Ok((answer.valid, answer.warnings.join("; ")))
}

pub(super) fn read(text: &str, renames: &Renames) -> History {
    let options = Options::default();
    let reader = Reader::new(&options).renaming(renames.pairs()).with_notation(&renames.notation);
    reader.read(text.as_bytes()).unwrap().imported.history.general()
}

pub(super) fn valid(text: &str, flags: &str) -> Result<Valid, String> {
    judged(text, flags).map(|it| it.0)
}

type Rows = Vec<(String, String)>;

/// An operation with its answer.
#[derive(Clone, Debug)]
enum Op {
    Put(String, String),
    Get(String, Option<String>),
    Delete(String, Option<String>),
    /// From the first key on, at most two rows; in reverse if the flag says so.
    Scan(String, bool, Rows),
    /// From that key on.
    Clear(String),
}

/// What a correct store answers to one client.
fn draw(dice: &mut Dice) -> Vec<Op> {
    let mut rows = BTreeMap::new();
    let mut step = |number: u64, kind: u64| {
        let key = ["a", "b", "c", "d"][if number < 4 { 0 } else { dice.roll(4) as usize }].to_owned();
        let value = format!("v{number}");
        match if number < 4 { kind } else { dice.roll(10) } {
            0..4 => {
                rows.insert(key.clone(), value.clone());
                Op::Put(key, value)
            }
            4 | 5 => Op::Get(key.clone(), rows.get(&key).cloned()),
            6 => Op::Delete(key.clone(), rows.remove(&key)),
            7 if number.is_multiple_of(2) => {
                rows.split_off(&key);
                Op::Clear(key)
            }
            kind => {
                let within = rows.range(key.clone()..).map(|(key, value)| (key.clone(), value.clone()));
                let found = if kind == 9 { within.rev().take(2).collect() } else { within.take(2).collect() };
                Op::Scan(key, kind == 9, found)
            }
        }
    };
    // The first four show what the answers of deletes mean.
    (0..16).map(|number| step(number, [0, 6, 6, 4][number as usize % 4])).collect()
}

/// The same with one part of one answer changed, if that operation has an answer.
fn spoiled(ops: &[Op], at: usize, dice: &mut Dice) -> Option<Vec<Op>> {
    let mut ops = ops.to_vec();
    match &mut ops[at] {
        Op::Put(..) | Op::Clear(_) => return None,
        Op::Get(_, seen) | Op::Delete(_, seen) => *seen = seen.is_none().then(|| "v0".to_owned()),
        Op::Scan(_, _, rows) if rows.is_empty() => rows.push(("d".into(), "v0".into())),
        Op::Scan(_, _, rows) if rows.len() == 2 && dice.roll(2) == 0 => rows.reverse(),
        Op::Scan(_, _, rows) => drop(rows.remove(dice.roll(rows.len() as u64) as usize)),
    }
    Some(ops)
}

fn pairs(rows: &Rows) -> Json {
    json!(rows)
}

fn objects(rows: &Rows) -> Json {
    rows.iter().map(|(key, value)| json!({"Key": key, "Value": value})).collect()
}

/// Flat records with squall's own names. `deleted` writes the answer of a delete.
fn flat(op: &Op, deleted: fn(&Option<String>) -> Json, rows: fn(&Rows) -> Json) -> Json {
    match op {
        Op::Put(key, value) => json!({"f": "put", "key": key, "value": value}),
        Op::Get(key, seen) => json!({"f": "get", "key": key, "value": seen}),
        Op::Delete(key, old) => json!({"f": "del", "key": key, "output": deleted(old)}),
        Op::Scan(from, reverse, found) => {
            json!({"f": if *reverse { "reverseScan" } else { "scan" }, "input": [from, null, 2], "output": rows(found)})
        }
        Op::Clear(from) => json!({"f": "delete_range", "input": [from, null]}),
    }
}

/// The structures of a recorder in Go, with all their fields.
fn structures(op: &Op) -> [Json; 2] {
    let input = |f, key: &str, value: &str| json!({"Op": f, "Key": key, "Value": value});
    let output = |seen: &Option<String>| json!({"Value": seen.as_deref().unwrap_or(""), "Found": seen.is_some(), "Err": ""});
    match op {
        Op::Put(key, value) => [input("put", key, value), output(&None)],
        Op::Get(key, seen) => [input("get", key, ""), output(seen)],
        Op::Delete(key, old) => [input("delete", key, ""), output(old)],
        Op::Scan(from, reverse, rows) => [
            json!({"Op": "scan", "From": from, "Limit": 2, "Reverse": reverse}),
            json!({"Rows": objects(rows), "Err": ""}),
        ],
        Op::Clear(from) => [json!({"Op": "deleteRange", "Start": from}), json!({"Err": ""})],
    }
}

/// Each writes an operation that begins at a time, and has the flags that it needs.
type Notation = (fn(&Op, usize) -> Vec<Json>, &'static str);

const NOTATIONS: [Notation; 9] = [
    (|op, at| timed(flat(op, |old| json!(old), pairs), at), ""),
    (|op, at| timed(flat(op, |old| json!(old.is_some()), objects), at), ""),
    (
        |op, at| {
            timed(
                flat(
                    op,
                    |old| json!(u8::from(old.is_some())),
                    |rows| rows.iter().map(|row| json!(row.0)).collect(),
                ),
                at,
            )
        },
        "",
    ),
    (
        |op, at| {
            let [input, output] = structures(op);
            vec![json!({"ClientId": 0, "Input": input, "Output": output, "Call": at, "Return": at + 1})]
        },
        "",
    ),
    (
        |op, id| {
            let [input, mut output] = structures(op);
            if matches!(op, Op::Get(_, None) | Op::Delete(_, None)) {
                output["Err"] = json!("ErrNoKey");
            }
            vec![
                json!({"kind": "call", "id": id, "value": input}),
                json!({"kind": "return", "id": id, "value": output}),
            ]
        },
        "",
    ),
    (
        |op, at| {
            let mut record = flat(op, |_| Json::Null, pairs);
            if let Op::Get(_, seen) | Op::Delete(_, seen) = op {
                (record["found"], record["value"]) =
                    (json!(seen.is_some()), json!(seen.as_deref().unwrap_or("")));
                record.as_object_mut().unwrap().remove("output");
            }
            timed(record, at)
        },
        "",
    ),
    (
        |op, at| {
            let mut record = flat(op, |old| json!(old.as_deref().unwrap_or("")), pairs);
            if let Op::Get(_, None) = op {
                record["value"] = json!("");
            }
            timed(record, at)
        },
        "",
    ),
    (
        |op, at| {
            let mut record = flat(op, |old| json!(old), pairs);
            record["http"] =
                json!(if matches!(op, Op::Get(_, None) | Op::Delete(_, None)) { 404 } else { 200 });
            record["row"] = record.as_object_mut().unwrap().remove("key").into();
            timed(record, at)
        },
        "--field http=status --field row=key --status 200=ok --status 404=not-found",
    ),
    (
        |op, at| {
            let step = match op {
                Op::Put(key, value) => json!(["w", key, value]),
                Op::Get(key, seen) => json!(["r", key, seen.as_deref().unwrap_or("-")]),
                Op::Delete(key, old) => json!(["delete", key, old]),
                Op::Scan(from, reverse, rows) => {
                    json!(["scan", {"gte": from, "limit": 2, "reverse": reverse}, rows])
                }
                Op::Clear(from) => json!(["delete-range", {"from": from}]),
            };
            timed(json!({"value": [step]}), at)
        },
        "--absent \"-\"",
    ),
];

fn timed(mut record: Json, at: usize) -> Vec<Json> {
    (record["process"], record["start"], record["end"]) = (json!(0), json!(at), json!(at + 1));
    vec![record]
}

/// The verdicts of a history in one notation, and of its exports.
fn verdicts(ops: &[Op], (write, flags): Notation) -> (String, Vec<Result<Valid, String>>) {
    let records = ops.iter().enumerate().flat_map(|(at, op)| write(op, 2 * at));
    let text: String = records.map(|record| format!("{record}\n")).collect();
    let mut all = vec![valid(&text, &format!("{flags} --model ordered-map"))];
    let matches =
        Cli::command().get_matches_from(["squall", "check", "x"].into_iter().chain(flags.split_whitespace()));
    for format in (0..3).filter(|_| all[0].is_ok()).collect::<Vec<_>>() {
        let (history, mut out) = (read(&text, &Renames::of(&matches).unwrap()), Vec::new());
        match format {
            0 => export::edn(&history, &mut out),
            1 => export::jsonl(&history, &mut out),
            _ => export::csv(&history, &mut out),
        }
        .unwrap();
        all.push(valid(&String::from_utf8(out).unwrap(), "--model ordered-map"));
    }
    (text, all)
}

#[test]
fn every_notation_and_export_has_the_verdict_of_the_store_and_every_answer_counts() {
    let (mut dice, mut convicted, mut refused) = (Dice::new(1), 0, 0);
    for _ in 0..25 {
        let ops = draw(&mut dice);
        let wrong =
            Vec::from_iter((0..3).filter_map(|_| spoiled(&ops, 4 + dice.roll(12) as usize, &mut dice)));
        for notation in NOTATIONS {
            let (text, all) = verdicts(&ops, notation);
            assert!(all.len() == 4 && all.iter().all(|it| *it == Ok(Valid::Yes)), "{all:?}\n{text}");
            for ops in &wrong {
                let (text, all) = verdicts(ops, notation);
                assert!(all.iter().all(|it| *it == Ok(Valid::No)) || all[0].is_err(), "{all:?}\n{text}");
                *(if all[0].is_ok() { &mut convicted } else { &mut refused }) += 1;
            }
        }
    }
    assert!(convicted > 200 && refused * 5 < convicted, "{convicted} convicted, {refused} refused");
}

/// Records of one client, one after the other, after a write of 1 to the key 5.
fn after_a_write(records: &[Json]) -> String {
    let all = [json!({"f": "put", "key": 5, "value": 1})].into_iter().chain(records.iter().cloned());
    all.enumerate()
        .flat_map(|(at, record)| timed(record, 2 * at))
        .map(|record| format!("{record}\n"))
        .collect()
}

#[test]
fn what_may_be_another_notation_is_refused() {
    let scan = |range: Json, rows: Json| json!({"f": "scan", "input": range, "output": rows});
    let delete = |answer: Json| json!({"f": "delete", "key": 5, "output": answer});
    let other = json!({"f": "put", "key": 6, "value": 2});
    for (records, why) in [
        (vec![scan(json!([9, 0]), json!([]))], "no key can be"),
        (vec![scan(json!([5, 5]), json!([[5, 1]]))], "no key can be"),
        (vec![scan(json!([5, 5]), json!([]))], "no key can be"),
        (vec![scan(json!([0, ""]), json!([[5, 1]]))], "another type"),
        (vec![scan(json!({"upto": 9}), json!([[5, 1]]))], "no part \"upto\""),
        (vec![scan(json!({"start": 9, "reverse": true}), json!([[5, 1]]))], "upper or the lower"),
        (vec![scan(json!([0, 9]), json!({"kvs": [[5, 1]], "more": false}))], "only the rows"),
        (vec![scan(json!([0, 9]), json!([1]))], "without their keys"),
        (vec![scan(json!([0, 9]), json!([{"key": 5, "value": ""}]))], "listing of keys"),
        (vec![json!({"f": "put", "key": 5, "value": false}), delete(json!(false))], "may be the old value"),
        (vec![other, scan(json!([0, 9]), json!([[6, 2], [5, 1]]))], "`reverse-scan`"),
        (vec![json!({"f": "delete", "input": [2, 9]})], "`delete-range`"),
        (vec![delete(json!(0))], "may mean success"),
        (vec![json!({"f": "put", "key": 6, "value": 2, "existed": true})], "only for a read"),
        (
            vec![
                json!({"f": "get", "key": 5, "value": {"exists": false}}),
                json!({"f": "put", "key": 5, "value": {"exists": false}}),
            ],
            "record each answer",
        ),
        (
            vec![
                json!({"f": "put", "key": 5, "value": 3}),
                json!({"f": "put", "key": 5, "value": 7}),
                delete(json!(3)),
            ],
            "a revision",
        ),
        (vec![json!({"f": "reverse-scan", "input": [9, null], "output": [[5, 1]]})], "down from a key"),
        (
            vec![
                json!({"input": {"op": "put", "key": 5, "value": 0}, "output": {}}),
                json!({"input": {"op": "get", "key": 5}, "output": {}}),
            ],
            "field left out",
        ),
        (vec![delete(json!(17))], "no values of their keys"),
        (vec![delete(json!({"found": false}))], "does not set"),
        (vec![json!({"f": "delete", "key": 5, "input": 3, "output": true})], "conditional"),
        (vec![json!({"f": "get", "key": 5, "value": 1, "found": false})], "nothing was found"),
    ] {
        let text = after_a_write(&records);
        let verdict = valid(&text, "--model ordered-map");
        assert!(verdict.as_ref().is_err_and(|error| error.contains(why)), "{verdict:?}\n{text}");
    }
}

#[test]
fn advice_leads_to_the_right_verdict() {
    let text = after_a_write(&[json!({"f": "delete", "key": 5}), json!({"f": "get", "key": 5, "value": 0})]);
    assert!(valid(&text, "--initial 0").unwrap_err().contains("--absent '0'"));
    assert_eq!(valid(&text, "--initial 0 --absent 0"), Ok(Valid::Yes));
    assert_eq!(valid(&text, "--initial 0 --absent null"), Ok(Valid::No));
    let answered = after_a_write(&[json!({"f": "delete", "key": 5, "output": false})]);
    assert!(valid(&answered, "--model register").unwrap_err().contains("--model ordered-map"));
    assert!(valid(&text, "--absent 1").unwrap_err().contains("writes that value"));
    assert!(valid(&text, "--status 500=broken").unwrap_err().contains("no status `broken`"));
    let stale = after_a_write(&[
        json!({"f": "put", "key": 5, "value": 2}),
        json!({"f": "get", "key": 5, "value": 1}),
    ]);
    assert!(
        judged(&stale, "--consistency read-your-writes")
            .unwrap()
            .1
            .contains("`session-guarantees` is violated")
    );
    let tries = |answers: &[(&str, bool)]| {
        let records = answers
            .iter()
            .enumerate()
            .flat_map(|(at, (f, got))| timed(json!({"f": f, "output": got}), 2 * at));
        judged(&records.map(|record| format!("{record}\n")).collect::<String>(), "--model mutex").unwrap().1
    };
    let (got, refusals) = ([("tryLock", true), ("unlock", true)], [("tryLock", false); 5]);
    assert!(!tries(&[&got[..1], &refusals].concat()).contains("is free"));
    assert!(tries(&[&got[..], &refusals].concat()).contains("free from operation #2 on"));
}

#[test]
fn an_operation_without_an_answer_has_no_result_but_needs_its_argument() {
    let steps = |steps: Json, kind: &str| json!({"value": steps, "type": kind});
    let text =
        after_a_write(&[steps(json!([["delete", 5, false]]), "info"), steps(json!([["r", 5, null]]), "ok")]);
    assert_eq!(valid(&text, "--model ordered-map"), Ok(Valid::Yes));
    let endless = after_a_write(&[json!({"f": "get", "key": 5, "value": null})])
        .replace("\"end\":1,", &format!("\"end\":{},", i64::MAX));
    assert_eq!(valid(&endless, ""), Ok(Valid::Yes), "{endless}");
    let set = |named: &str| {
        let events = [
            ("invoke", "add", "3"),
            ("ok", "add", "3"),
            ("invoke", "remove", "nil"),
            ("info", "remove", named),
            ("invoke", "read", "nil"),
            ("ok", "read", "[]"),
        ];
        valid(
            &events
                .map(|(kind, f, value)| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n"))
                .concat(),
            "--model set",
        )
    };
    assert_eq!([set("3"), set("4")], [Ok(Valid::Yes), Ok(Valid::No)]);
    assert!(
        [set("nil"), set(":timed-out")]
            .iter()
            .all(|it| it.as_ref().is_err_and(|error| error.contains("nor an argument")))
    );
}

#[test]
fn answers_mean_what_the_rest_of_the_history_shows() {
    let delete = |answer: Json| json!({"f": "delete", "key": 5, "output": answer});
    let get = |value: Json| json!({"f": "get", "key": 5, "value": value});
    let put = |value: Json| json!({"f": "put", "key": 5, "value": value});
    let with = |mut record: Json, name: &str, part: Json| {
        record[name] = part;
        record
    };
    let (none, ok) = (|| get(Json::Null), || delete(json!("OK")));
    let lost = |error: &str| with(none(), "error", json!(error));
    let of_six = |record: Json| with(record, "key", json!(6));
    let clear = |answer: Json| json!({"f": "delete-range", "input": [0, 9], "output": answer});
    let flagged = |value: Json, found: Json| with(get(value), "found", found);
    let creates = of_six(json!({"f": "cas", "input": ["", "a"], "output": true}));
    let document = || json!({"exists": false});
    for (records, flags, is_correct) in [
        (vec![put(json!(2)), of_six(delete(json!(1))), delete(json!(1)), none()], "", true),
        (vec![delete(json!({"deleted": 1})), delete(json!({"deleted": 0})), none()], "", true),
        (vec![delete(json!({"deleted": 0})), delete(json!({"deleted": 1})), none()], "", false),
        (vec![delete(json!({"ok": true})), none()], "", true),
        (vec![delete(json!(5)), none()], "", true),
        (vec![with(ok(), "found", json!(true)), none()], "", true),
        (vec![delete(json!(204)), delete(json!(404))], "--status 204=ok --status 404=not-found", true),
        (vec![delete(json!(404)), delete(json!(204))], "--status 204=ok --status 404=not-found", false),
        (vec![ok(), delete(Json::Null), none()], "", true),
        (vec![delete(Json::Null), put(json!(2)), ok(), none()], "--answers nothing", true),
        (
            vec![put(json!(2)), delete(json!(2)), put(json!(3)), json!({"value": [["delete", 5, null]]})],
            "--model ordered-map",
            true,
        ),
        (vec![put(json!(5)), delete(json!(5)), put(json!(3)), delete(json!(5))], "", true),
        (vec![of_six(lost("key not found")), with(creates.clone(), "output", json!(false))], "", true),
        (
            vec![
                of_six(get(json!(0))),
                of_six(json!({"f": "compare-exchange", "input": [0, 7], "output": 0})),
                of_six(get(json!(7))),
            ],
            "--absent 0",
            true,
        ),
        (
            vec![
                delete(Json::Null),
                delete(Json::Null),
                with(delete(Json::Null), "error", json!("ErrNoKey")),
            ],
            "",
            false,
        ),
        (vec![put(json!(2)), delete(json!(0)), put(json!(3)), delete(json!(3))], "--absent 0", false),
        (vec![of_six(delete(json!("a"))), none()], r#"--model ordered-map --initial {"6":"a"}"#, false),
        (vec![of_six(lost("key not found")), get(json!(1))], "--initial 0", true),
        (vec![lost("leveldb: not found")], "--initial 0", false),
        (vec![delete(Json::Null), flagged(json!(""), json!("True"))], "", false),
        (vec![of_six(flagged(json!(""), json!(0))), creates.clone()], "", true),
        (vec![put(document()), get(document())], "", true),
        (vec![delete(Json::Null), of_six(get(json!(0))), get(json!(1))], "--initial 0", false),
        (vec![clear(json!({})), none()], "--answers nothing", true),
        (vec![clear(json!(1)), none()], "", true),
        (vec![clear(json!(1)), get(json!(1))], "", false),
        (vec![json!({"f": "scan", "input": {"keys-only": true}, "output": [[5, ""]]})], "", true),
        (vec![json!({"f": "scan", "input": {"keysOnly": true}, "output": {"5": true}})], "", true),
        (vec![json!({"f": "scan", "input": {"keys-only": true}, "output": {"6": true}})], "", false),
        (vec![json!({"f": "put", "key": 5, "input": null, "value": 2}), get(json!(2))], "", true),
        (vec![of_six(get(json!("q")))], r#"--model ordered-map --initial {"6":"q"}"#, true),
        (vec![of_six(none())], r#"--model ordered-map --initial {"6":"q"}"#, false),
        (vec![lost("API key not found"), get(json!(1))], "", true),
        (vec![lost("ErrNoKey"), get(json!(1))], "--status ErrNoKey=fail", true),
        (vec![flagged(json!(1), json!(false))], "--ignore-field found", true),
        (
            vec![
                of_six(get(json!(""))),
                of_six(delete(Json::Null)),
                with(creates.clone(), "output", json!(false)),
            ],
            "--initial \"\"",
            true,
        ),
        (vec![clear(json!({"ok": true})), none()], "", true),
        (vec![json!({"f": "scan", "input": [0, 9], "output": {"rows": [[5, 1]]}})], "", true),
    ] {
        let text = after_a_write(&records);
        assert_eq!(
            valid(&text, flags),
            Ok(if is_correct { Valid::Yes } else { Valid::No }),
            "{flags}\n{text}"
        );
    }
    let events = |first: &str, f: &str, last: &str| {
        let all = [
            ("invoke", f, "1"),
            ("ok", f, "1"),
            ("invoke", first, "1"),
            ("ok", first, "1"),
            ("invoke", "read", "nil"),
        ];
        all.map(|(kind, f, value)| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n")).concat()
            + last
    };
    let nulled = [
        ("invoke", "write", "1"),
        ("ok", "write", "1"),
        ("invoke", "write", "null"),
        ("ok", "write", "1"),
        ("invoke", "read", "null"),
        ("ok", "read", "1"),
    ];
    let nulled = nulled.map(|(kind, f, value)| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
    });
    assert_eq!(valid(&nulled.concat(), "--model register"), Ok(Valid::No));
    let not_found = "{:process 0 :type :fail :f :read :error [:key-does-not-exist \"no\"]}";
    assert_eq!(valid(&events("write", "write", not_found), "--initial 7"), Ok(Valid::No));
    let counted =
        not_found.to_owned() + "{:process 0 :type :invoke :f :read}{:process 0 :type :ok :f :read :value 2}";
    assert!(judged(&events("add", "add", &counted), "--model counter").unwrap_err().contains("--absent '0'"));
}

#[test]
fn a_return_with_ok_false_has_failed_only_where_others_succeed() {
    for (has_succeeded, verdict) in [(true, Valid::Yes), (false, Valid::No)] {
        let calls = [
            (json!({"op": "put", "value": 1}), json!({"ok": has_succeeded, "found": false})),
            (json!({"op": "get"}), json!({"ok": false, "found": false})),
            (json!({"op": "get"}), json!({"value": 1, "found": true})),
        ];
        let lines = calls.iter().zip(0..).map(|((asked, answer), id)| {
            let event = |kind: &str, value: &Json| json!({"kind": kind, "id": id, "value": value});
            format!("{}\n{}\n", event("call", asked), event("return", answer))
        });
        assert_eq!(valid(&String::from_iter(lines), "--model register"), Ok(verdict));
    }
}

#[test]
fn an_export_keeps_what_the_flags_said() {
    let get = |name: &str, part: Json| json!({"f": "get", "key": 5, name: part});
    let swap = |value: i64, old: i64| json!({"f": "getset", "key": 6, "value": value, "output": old});
    for (records, flags, verdict) in [
        (vec![get("error", json!("ErrNoKey")), get("value", json!(1))], "--status ErrNoKey=fail", Valid::Yes),
        (
            vec![get("error", json!("key not found")), get("value", json!(1))],
            "--status ErrNoKey=fail",
            Valid::No,
        ),
        (vec![get("value", json!(-1))], "--absent=-1", Valid::No),
        (vec![swap(2, -1), swap(3, 2), get("output", json!(1))], "--absent=-1", Valid::Yes),
    ] {
        let text = after_a_write(&records);
        let initial = if verdict == Valid::No { "--initial 7" } else { "" };
        assert_eq!(valid(&text, &format!("{flags} {initial}")), Ok(verdict), "{text}");
        let matches =
            Cli::command().get_matches_from(["squall", "check", "x"].into_iter().chain(flags.split(' ')));
        let (history, mut out) =
            (read(&text, &Renames::of(&matches).unwrap()), [Vec::new(), Vec::new(), Vec::new()]);
        export::edn(&history, &mut out[0]).unwrap();
        export::jsonl(&history, &mut out[1]).unwrap();
        export::csv(&history, &mut out[2]).unwrap();
        for exported in out.map(|bytes| String::from_utf8(bytes).unwrap()) {
            assert_eq!(valid(&exported, initial), Ok(verdict), "{exported}");
        }
    }
}
