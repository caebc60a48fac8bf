//! `squall check` on other tools' folders, with renamed functions, and under limits of memory.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value as Json, json};

use super::{GOOD, code, squall, stderr, stdout};

fn run(dir: &Path, words: &str) -> Output {
    squall(dir, &words.split(' ').collect::<Vec<_>>()).output().unwrap()
}

#[test]
fn renamed_functions_are_checked_and_verified() {
    let dir = tempfile::tempdir().unwrap();
    let stale = GOOD.replace(":read, :value 1", ":read, :value nil");
    fs::write(dir.path().join("h"), stale.replace(":write", ":save").replace(":read", ":fetch")).unwrap();
    let renames = "--function save=write --function :fetch=:read";
    assert_eq!(code(&run(dir.path(), "check h --model register")), 254);
    assert_eq!(code(&run(dir.path(), &format!("check h --model register --certificate c {renames}"))), 1);
    assert_eq!(code(&run(dir.path(), &format!("verify h --certificate c {renames}"))), 0);
    for (flags, expected) in [("save", "such as put=write"), ("save=write --function save=read", "as both")] {
        let output = run(dir.path(), &format!("check h --function {flags}"));
        assert!(code(&output) == 254 && stderr(&output).contains(expected), "{}", stderr(&output));
    }
}

/// Writes operations of one client, each with its function, key, argument and answer.
fn record(file: &Path, ops: &[(&str, &str, Json, Json)]) {
    let line = |(at, (f, key, input, output)): (usize, &(&str, &str, Json, Json))| {
        json!({"f": f, "key": key, "input": input, "output": output, "start": 2 * at, "end": 2 * at + 1})
            .to_string()
    };
    fs::write(file, ops.iter().enumerate().map(line).collect::<Vec<_>>().join("\n")).unwrap();
}

#[test]
fn a_certificate_cannot_leave_out_keys_or_previous_values() {
    let dir = tempfile::tempdir().unwrap();
    let nil = || Json::Null;
    let verified = |ops: &[(&str, &str, Json, Json)], body: Json| {
        record(&dir.path().join("h"), ops);
        fs::write(dir.path().join("c"), json!({"kind": "linearization", "body": body}).to_string()).unwrap();
        let output = run(dir.path(), "verify h --certificate c");
        (code(&output), stderr(&output).to_owned())
    };
    let body = |keyed: bool, key: Json| {
        let objects = json!([{"key": key, "order": [0, 1]}]);
        json!({"model": "register", "initial": null, "nil_reads_unknown": false, "keyed": keyed, "objects": objects})
    };
    let (write, read) = (("write", "k", json!(1), nil()), ("read", "k", nil(), json!(1)));
    assert_eq!(verified(&[write.clone(), read.clone()], body(true, json!("k"))).0, 0);
    let (exit, said) = verified(&[write, ("read", "other", nil(), json!(1))], body(false, nil()));
    assert!(exit == 1 && said.contains("each key is an object"), "{said}");
    let (exit, said) = verified(&[("getset", "k", json!(1), json!(9)), read], body(true, json!("k")));
    assert!(exit == 1 && said.contains("previous values"), "{said}");
}

#[test]
fn an_export_is_refused_if_it_cannot_keep_the_meaning_of_an_empty_text() {
    let dir = tempfile::tempdir().unwrap();
    let ops = [
        ("put", "a", json!("x"), Json::Null),
        ("delete", "a", Json::Null, Json::Null),
        ("get", "a", Json::Null, json!({"value": "", "found": true})),
    ];
    record(&dir.path().join("h"), &ops);
    let output = run(dir.path(), "export h --to jsonl");
    assert!(code(&output) == 254 && stderr(&output).contains("--absent"), "{}", stderr(&output));
    fs::write(dir.path().join("out"), run(dir.path(), r#"export h --to jsonl --absent """#).stdout).unwrap();
    assert_eq!((code(&run(dir.path(), "check h")), code(&run(dir.path(), "check out"))), (1, 0));
}

#[test]
fn a_history_without_any_value_gets_no_verdict() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("h"), r#"{"f":"write","start":1,"end":2} {"f":"read","start":3,"end":4}"#)
        .unwrap();
    let output = run(dir.path(), "check h --model register");
    assert!(
        code(&output) == 254 && stderr(&output).contains("no operation has a value"),
        "{}",
        stderr(&output)
    );
}

#[test]
fn an_etcd_report_is_checked_as_a_whole() {
    let dir = tempfile::tempdir().unwrap();
    let read = |client: u32, time: u32, revision: u32| {
        let folder = dir.path().join(format!("report/client-{client}"));
        let input = json!({"Type": "range", "Range": {"Start": "k"}});
        let op = json!({"Input": input, "Output": {"Range": {}, "Revision": revision}, "Call": time, "Return": time + 1});
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("operations.json"), op.to_string()).unwrap();
    };
    read(1, 10, 1);
    let answer: Json = serde_json::from_str(stdout(&run(dir.path(), "check report --format json"))).unwrap();
    assert_eq!((&answer["valid"], &answer["format"]), (&json!(true), &json!("etcd-report")));
    assert_eq!(code(&run(dir.path(), "check report --model register")), 254);
    read(2, 1, 2);
    let output = run(dir.path(), "check report");
    assert!(
        code(&output) == 1 && stderr(&output).contains("client-2/operations.json, line 1"),
        "{}",
        stderr(&output)
    );
}

#[test]
fn a_compressed_history_that_is_too_large_is_unknown() {
    let dir = tempfile::tempdir().unwrap();
    let packed = |text: &str| zstd::stream::encode_all(text.as_bytes(), 1).unwrap();
    let zeros = "0,".repeat(1 << 16);
    let many =
        packed(&format!("{{\"f\":\"read\",\"value\":[{zeros}1],\"start\":1,\"end\":2}}\n")).repeat(20_000);
    fs::write(dir.path().join("many"), many).unwrap();
    // One allocation for this list exceeds the limit, between two looks at the memory.
    let one = [
        packed("{\"f\":\"read\",\"start\":1,\"end\":2,\"value\":["),
        packed(&zeros).repeat(400),
        packed("1]}"),
    ];
    fs::write(dir.path().join("one"), one.concat()).unwrap();
    for (limit, words) in
        [("", "many --memory-limit 60MiB"), ("ulimit -d 80000;", "many"), ("ulimit -v 250000;", "one")]
    {
        let script = format!("{limit} exec \"$0\" check {words} --model register --format json");
        let output = Command::new("sh")
            .args(["-c", &script, env!("CARGO_BIN_EXE_squall")])
            .current_dir(&dir)
            .output()
            .unwrap();
        assert_eq!(code(&output), 2, "{script}: {}", stderr(&output));
        let answer: Json = serde_json::from_str(stdout(&output)).unwrap();
        assert!(answer["reason"].as_str().unwrap().contains("memory limit"), "{answer}");
    }
}

#[test]
fn a_pipe_an_archive_and_an_export_raise_the_questions_of_their_file() {
    let dir = tempfile::tempdir().unwrap();
    let table = "f,value,message,start,end\nput,1,,0,1\nput,2,timed out,2,3\nget,1,,4,5\n";
    fs::write(dir.path().join("h"), table).unwrap();
    let shell = |line: &str| {
        let mut command = Command::new("sh");
        command.args(["-c", line, env!("CARGO_BIN_EXE_squall")]).current_dir(dir.path()).output().unwrap()
    };
    for line in
        [r#"cat h | "$0" check -"#, r#"gzip <h >h.gz && "$0" check h.gz"#, r#""$0" export h --to edn"#]
    {
        let output = shell(line);
        assert!(
            code(&output) == 254 && stderr(&output).contains("--field message=error"),
            "{line}: {}",
            stderr(&output)
        );
    }
    for (flags, expected) in [("--field message=error", 0), ("--ignore-field message", 1), ("--literal", 1)] {
        assert_eq!(
            code(&shell(&format!(r#""$0" export h --to edn {flags} | "$0" check -"#))),
            expected,
            "{flags}"
        );
    }
}

#[test]
fn a_scan_with_several_stale_rows_has_not_invented_them() {
    let dir = tempfile::tempdir().unwrap();
    let table = r#"process|f|key|input|output|start|end
0|put|a|1||0|1
0|put|b|2||2|3
0|txn||[["w","a",3],["w","b",4]]|[["w","a",3],["w","b",4]]|4|5
1|scan||["a","c"]|[["a",1],["b",2]]|6|7
"#;
    fs::write(dir.path().join("h"), table).unwrap();
    let answer: Json = serde_json::from_str(stdout(&run(dir.path(), "check h --format json"))).unwrap();
    assert_eq!(answer["anomalies"][0]["type"], "G-single-realtime", "{answer}");
}
