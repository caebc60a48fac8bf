//! What a hunt learns from a program, and what it says that it has tried.

use std::process::Command;

use serde_json::{Value as Json, json};

use super::Planted;
use crate::support::{finish, squall};

/// The summary of a hunt in the server's folder.
fn hunt(planted: &Planted, flags: &str) -> Json {
    let seed = if flags.contains("--seed ") { "" } else { "--seed 1" };
    let usual = format!("target.yaml --nodes 1 {seed} --parallel 1 --no-shrink --no-harms");
    let usual = if flags.contains("--merge") { "" } else { &usual };
    let line = format!("hunt {usual} {flags} --format json");
    let done = finish(squall().args(line.split_whitespace()).current_dir(planted.path("")));
    assert!(matches!(done.code, Some(0 | 1)), "{}", done.stderr);
    done.json
}

fn places(summary: &Json) -> &[Json] {
    summary["tried"]["places"].as_array().expect("a list")
}

fn is_in(place: &Json, function: &str) -> bool {
    place["functions"].as_array().is_some_and(|all| all.contains(&json!(function)))
}

pub fn what_was_tried_adds_up() {
    let planted = Planted::new("sound");
    let first = hunt(&planted, "--seeds 2 --store first");
    let hit = Vec::from_iter(places(&first).iter().filter(|it| it["met"] != json!([])));
    assert!(hit.iter().any(|it| is_in(it, "serve")), "{:#}", first["tried"]);
    let read = places(&first).iter().find(|it| it["name"] == "read state").expect("a restart reads the file");
    assert_eq!((&read["met"], &read["never"]), (&json!([]), &json!(["failpoint-error"])));
    let requests = first["tried"]["requests"].as_array().expect("a list");
    assert!(requests.iter().any(|it| it["name"] == "add" && it["met"] != json!([])), "{requests:?}");

    // The next build also replaces a second file with each change.
    let source = include_str!("server.c").replace("save(key);", r#"save(key), write_all("copy", 1);"#);
    std::fs::write(planted.path("next.c"), source).expect("a source file");
    let mut gcc = Command::new("gcc");
    gcc.args(["-O1", "-pthread", "-o", "server", "next.c"]).current_dir(planted.path(""));
    assert!(gcc.status().expect("the compiler starts").success());
    // Not every seed reaches a new place within three runs. This one reaches all three.
    let second = hunt(&planted, "--seed 11 --seeds 3 --store second --from first");
    let new = Vec::from_iter(places(&second).iter().filter(|it| is_in(it, "write_all")));
    assert!(
        new.iter().all(|it| it["new"] == true) && new.iter().any(|it| it["met"] != json!([])),
        "{new:#?}"
    );

    let merged = hunt(&planted, "--merge first second --store merged");
    assert_eq!(places(&merged).len(), places(&second).len());
    for old in hit {
        let is_kept = |it: &Json| it["name"] == old["name"] && it["new"] == false && it["met"] != json!([]);
        assert!(places(&second).iter().any(is_kept) && places(&merged).iter().any(is_kept), "{old}");
    }
}

pub fn replies_come_late() {
    let planted = Planted::new("late-reply-repeated");
    let description = std::fs::read_to_string(planted.path("target.yaml")).expect("the description");
    // These faults would make replies late too, by chance.
    let description =
        description + "vary: {leave_out: [kill, pause, slow-disk, half-open, partition, reset]}\n";
    std::fs::write(planted.path("target.yaml"), description).expect("a description");
    let summary = hunt(&planted, "--seeds 10");
    let choices = &summary["findings"][0]["choices"];
    assert_eq!(
        (&choices["scenario"], &choices["timeouts.ms"]),
        (&json!("timeouts"), &json!("350")),
        "{summary:#}"
    );
}

pub fn reads_and_accepts_fail() {
    let (careless, sound) = (Planted::new("read-error-ignored"), Planted::new("sound"));
    for (planted, call, code, said) in [
        (&careless, "read state", 1, "n1 got EIO when reading `state`"),
        (&sound, "read state", 0, "n1 got EIO when reading `state`"),
        (&Planted::new("deaf-after-accept-error"), "accept", 1, "n1 got ENFILE"),
        (&sound, "accept", 0, "n1 got ENFILE when accepting a connection"),
    ] {
        let steps = format!(
            "{{at: 400ms, for: 100ms, fault: kill}}, \
             {{at: 450ms, for: 500ms, fault: {{failpoint-error: {{before: {call}, times: 1, bounded: false, targets: [all]}}}}}}"
        );
        let done = planted.run(call, 1, &steps);
        assert_eq!(done.code, Some(code), "{call}: {}", done.stderr);
        let log = crate::support::only_run(&planted.path(call)).join("history.jsonl.zst");
        let (history, _) = squall::history::runlog::read_log_file(&log).expect("a log");
        assert!(history.notes.iter().any(|note| note.text.starts_with(said)), "{said}: {:?}", history.notes);
    }
}
