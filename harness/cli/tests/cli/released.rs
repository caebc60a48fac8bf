//! What each release stored opens, and what was written against it works. `tests/released/COMMIT` holds runs, a data directory of
//! Raft KV, from f21ed85 on a hunt, and the commands, flags, names and fields that it had. More than that is fine, less is not.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::Value as Json;

use super::{GOOD, code, run, squall, stderr, stdout};

/// Defines a module of tests for each release.
macro_rules! releases {
    ($($module:ident: $commit:literal $(and $more:ident)?,)*) => {$(
        mod $module {
            releases!(@tests $commit stored_runs_open_with_their_verdicts_and_fields
                commands_flags_names_and_schemas_are_still_there an_answer_about_a_history_keeps_its_fields
                a_data_directory_of_raft_kv_is_served_with_all_that_it_held $($more)?);
        }
    )*};
    (@tests $commit:literal $($test:ident)*) => {$(
        #[test]
        fn $test() {
            super::$test($commit);
        }
    )*};
}

releases! {
    first: "e27ca50",
    second: "25c5147",
    third: "f21ed85" and a_hunt_keeps_its_findings_and_stories,
    fourth: "075cb26" and a_hunt_keeps_its_findings_and_stories,
}

fn released(commit: &str, path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(commit).join(path)
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (path, on) = (entry.path(), to.join(entry.file_name()));
        if path.is_dir() { copy(&path, &on) } else { fs::copy(&path, &on).map(drop).unwrap() }
    }
}

/// The paths of all fields, what lists hold folded.
fn fields(value: &Json, at: &str, into: &mut BTreeSet<String>) {
    match value {
        Json::Object(map) => {
            for (name, held) in map {
                let path = format!("{at}.{name}");
                fields(held, &path, into);
                into.insert(path);
            }
        }
        Json::Array(list) => list.iter().for_each(|held| fields(held, &format!("{at}[]"), into)),
        _ => {}
    }
}

fn all_fields(value: &Json) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    fields(value, "", &mut all);
    all
}

fn texts(value: &Json) -> Vec<&str> {
    value.as_array().unwrap().iter().map(|text| text.as_str().unwrap()).collect()
}

fn surface(commit: &str) -> Json {
    serde_json::from_slice(&fs::read(released(commit, "surface.json")).unwrap()).unwrap()
}

fn stored_runs_open_with_their_verdicts_and_fields(commit: &str) {
    let dir = tempfile::tempdir().unwrap();
    copy(&released(commit, "store"), &dir.path().join("store"));
    let runs = folders_with(&dir.path().join("store"), "history.jsonl.zst");
    assert!(runs.len() >= 2, "{runs:?}");
    for path in &runs {
        let name = path.to_str().unwrap();
        let go = |args: &[&str]| squall(dir.path(), args).output().unwrap();
        let results =
            || -> Json { serde_json::from_slice(&fs::read(path.join("results.json")).unwrap()).unwrap() };
        let stored = results();
        if path.join("certificate.json").exists() {
            let verify = go(&["verify", name]);
            assert_eq!(code(&verify), 0, "{}", stderr(&verify));
        }
        let analyze = go(&["analyze", name, "--format", "json"]);
        let now: Json = serde_json::from_slice(&analyze.stdout).unwrap();
        assert_eq!(now["runs"][0]["valid"], stored["valid"], "{}", stderr(&analyze));
        let gone: Vec<String> = all_fields(&stored).difference(&all_fields(&results())).cloned().collect();
        assert!(gone.is_empty(), "{name}: {gone:?}");
        for form in ["jsonl", "edn", "csv", "perfetto", "junit"] {
            let export = go(&["export", name, "--to", form]);
            assert!(code(&export) == 0 && !export.stdout.is_empty(), "{form}: {}", stderr(&export));
        }
    }
    let trend = squall(dir.path(), &["trend", "store"]).output().unwrap();
    assert!(code(&trend) == 0 && stdout(&trend).contains("released"), "{}", stderr(&trend));
}

fn folders_with(dir: &Path, file: &str) -> Vec<PathBuf> {
    let below =
        fs::read_dir(dir).into_iter().flatten().flat_map(|entry| folders_with(&entry.unwrap().path(), file));
    dir.join(file).exists().then(|| dir.to_owned()).into_iter().chain(below).collect()
}

fn a_hunt_keeps_its_findings_and_stories(commit: &str) {
    let (dir, surface) = (tempfile::tempdir().unwrap(), surface(commit));
    copy(&released(commit, "hunts"), &dir.path().join("hunts"));
    let document = |args: &[&str], kind: &str| {
        let output = squall(dir.path(), args).args(["--format", "json"]).output().unwrap();
        let json: Json =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", stderr(&output)));
        let now = all_fields(&json);
        assert_eq!(texts(&surface[kind]).into_iter().find(|field| !now.contains(*field)), None);
        json
    };
    let known = released(commit, "known.txt");
    let merged = document(&["hunt", "--merge", "hunts", "--known", known.to_str().unwrap()], "hunt");
    let findings = merged["findings"].as_array().unwrap();
    assert_eq!(
        Vec::from_iter(findings.iter().map(|it| &it["signature"])),
        Vec::from_iter(fs::read_to_string(known).unwrap().lines())
    );
    assert!(findings.iter().all(|it| it["known"] == true), "{merged}");
    let stories = folders_with(&dir.path().join("hunts"), "story.json");
    assert_eq!(stories.is_empty(), surface["story"].is_null());
    stories.iter().for_each(|run| drop(document(&["explain", run.to_str().unwrap()], "story")));
}

fn commands_flags_names_and_schemas_are_still_there(commit: &str) {
    let surface = surface(commit);
    for (command, flags) in surface["flags"].as_object().unwrap() {
        let words: Vec<&str> = command.split(' ').chain(["--help"]).collect();
        let help = run(&words);
        let said = format!("{}{}", stdout(&help), stderr(&help));
        let said: BTreeSet<&str> = said.split(|c: char| !(c.is_ascii_alphanumeric() || c == '-')).collect();
        for flag in texts(flags) {
            assert!(said.contains(flag), "squall {command} has no {flag} any more");
        }
    }
    for (what, names) in surface["names"].as_object().unwrap() {
        let list = run(&["list", what, "--format", "json"]);
        let list: Json = serde_json::from_slice(&list.stdout).unwrap();
        let now: Vec<&Json> = list["items"].as_array().unwrap().iter().map(|item| &item["name"]).collect();
        for name in names.as_array().unwrap() {
            assert!(now.contains(&name), "{name} is none of the {what} any more");
        }
    }
    for schema in texts(&surface["schemas"]) {
        assert_eq!(code(&run(&["schema", schema])), 0, "{schema}");
    }
}

fn an_answer_about_a_history_keeps_its_fields(commit: &str) {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("bad.edn"), GOOD.replace(":read, :value 1", ":read, :value 2")).unwrap();
    let args = ["check", "bad.edn", "--model", "register", "--format", "json"];
    let answer = squall(dir.path(), &args).output().unwrap();
    let now = all_fields(&serde_json::from_slice(&answer.stdout).unwrap());
    let surface = surface(commit);
    let gone: Vec<&str> =
        texts(&surface["check"]).into_iter().filter(|field| !now.contains(*field)).collect();
    assert!(gone.is_empty(), "{gone:?}");
}

/// Two ports that nobody listens on.
fn ports() -> (u16, u16) {
    let free = || std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (a, b) = (free(), free());
    (a.local_addr().unwrap().port(), b.local_addr().unwrap().port())
}

fn a_data_directory_of_raft_kv_is_served_with_all_that_it_held(commit: &str) {
    let dir = tempfile::tempdir().unwrap();
    copy(&released(commit, "raftkv/data"), &dir.path().join("data"));
    let contents = fs::read_to_string(released(commit, "raftkv/contents.txt")).unwrap();
    let (peer, client) = ports();
    let (peers, address) = (format!("a=127.0.0.1:{peer}"), format!("127.0.0.1:{client}"));
    let args =
        ["raftkv", "serve", "--id", "a", "--peers", &peers, "--client-addr", &address, "--data-dir", "data"];
    let mut server = squall(dir.path(), &args).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let begun = Instant::now();
    let answer = loop {
        let asked =
            squall(dir.path(), &["raftkv", "ctl", "--endpoints", &address, "range"]).output().unwrap();
        let ended = server.try_wait().unwrap().is_some() || begun.elapsed() > Duration::from_secs(60);
        if code(&asked) == 0 || ended {
            break asked;
        }
        std::thread::sleep(Duration::from_millis(50));
    };
    server.kill().ok();
    let server = server.wait_with_output().unwrap();
    assert_eq!(stdout(&answer), contents, "{}{}", stderr(&answer), stderr(&server));
}
