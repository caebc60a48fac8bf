//! Assertions that programs make through the Antithesis SDKs.

use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};
use squall::history::History;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::clusters;
use crate::support::{Done, finish, only_run, run, squall};

const KILL: &str = "schedule: [{at: 300ms, fault: {kill: {targets: [all]}}, for: 100ms}]";
const POWER_LOSS: &str = "schedule: [{at: 300ms, fault: {power-loss: {targets: [all]}}, for: 100ms}]";
const CALM: &str = "faults: [none]";

pub fn tests() -> Vec<Test> {
    let tests = [
        Test::new("a_simulated_assertion_survives_a_power_loss", || survives("simulated", POWER_LOSS)),
        clusters("a_local_assertion_survives_a_kill", || survives("local", KILL)),
        Test::new("simulated_assertions_draw_from_the_seed", || draws_from_the_seed("simulated")),
        clusters("local_assertions_draw_from_the_seed", || draws_from_the_seed("local")),
        Test::new("a_torn_assertion_is_no_verdict", a_torn_line_is_no_verdict),
        Test::new("assertions_go_to_the_users_own_file", the_users_variable_wins),
        Test::new("a_hunt_uses_assertions", a_hunt_uses_them).nightly(),
        Test::new("assertions_of_the_python_sdk_arrive", the_python_sdk_works).needs(|| {
            (!python_sdk().join("antithesis").is_dir())
                .then(|| "the Python SDK is missing (see .ci/run)".into())
        }),
    ];
    tests.map(|test| test.needs_program("/usr/bin/python3", "python3")).into()
}

fn python_sdk() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/python-sdk")
}

/// A store with `campaign.yaml`. `options` are those of the target, and `keys` further lines of the campaign.
fn campaign(provider: &str, options: &str, keys: &str) -> TempDir {
    let store = tempfile::tempdir().expect("a folder");
    let target = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/assertions/target.yaml");
    let text = format!(
        "provider: {provider}\nnodes: 1\nconcurrency: 1\nrate: 200\nwarm_up: 0s\ntime_limit: 1s\nop_timeout: 5s\n\
         workloads: [unique-ids]\ntargets: [{{{target:?}: {{{options}}}}}]\n{keys}\n"
    );
    std::fs::write(store.path().join("campaign.yaml"), text).expect("a file");
    store
}

#[track_caller]
fn expect(done: Done, code: i32, says: &str) -> Done {
    assert!(done.code == Some(code) && done.stderr.contains(says), "{:?}: {}", done.code, done.stderr);
    done
}

fn execute(store: &TempDir, seed: &str) -> Done {
    finish(run(store.path(), &["--seed", seed]).arg(store.path().join("campaign.yaml")))
}

fn read(path: PathBuf) -> String {
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

fn history(store: &TempDir) -> History {
    squall::history::runlog::read_log_file(&only_run(store.path()).join("history.jsonl.zst"))
        .expect("a log")
        .0
}

/// The listed assertions as name, state and node.
fn states(run: &Path) -> Json {
    let results: Json = serde_json::from_str(&read(run.join("results.json"))).expect("JSON");
    let verdict =
        results["verdicts"].as_array().and_then(|all| all.iter().find(|v| v["check"] == "assertions"));
    let listed = verdict.and_then(|verdict| verdict["assertions"].as_array()).expect("a list");
    listed.iter().map(|one| json!([one["name"], one["state"], one["node"]])).collect()
}

fn survives(provider: &str, fault: &str) {
    for way in ["file", "library"] {
        let store = campaign(provider, &format!("way: {way}, bug: first-life"), fault);
        let done = expect(execute(&store, "1"), 1, "INVALID: a violation of “the ledger is balanced”");
        assert!(done.stderr.contains(r#"in ledger.go:42: {"sum":"<b>7</b>"}"#), "{}", done.stderr);
        assert!(read(store.path().join("latest/junit.xml")).contains("the ledger is balanced"));
        assert!(
            history(&store).notes.iter().any(|note| note.text == "prepared"),
            "a command's child reports"
        );

        let alone = store.path().join("alone");
        std::fs::create_dir(&alone).expect("a folder");
        let (stored, log) = (only_run(store.path()), "history.jsonl.zst");
        std::fs::copy(stored.join(log), alone.join(log)).expect("a copy");
        assert_eq!(finish(squall().arg("analyze").arg(&alone)).code, Some(1));
        let expected = json!([
            ["the ledger is balanced", "violated", "n1"],
            ["the queue is full", "never-true", "n1"],
            ["a snapshot is sent", "never-reached", null],
            ["the client starts", "held", "clients"],
            ["the log is corrupt", "held", null],
            ["the server restarts", "held", "n1"],
        ]);
        assert_eq!(states(&alone), expected);
        let page = read(alone.join("report.html"));
        assert!(page.contains("1 violated, 1 never true, 1 never reached, 3 held") && !page.contains("<b>7"));
        let sites = std::fs::read_to_string(stored.join("sites.json")).unwrap_or_default();
        assert!(!sites.contains("jsonl"), "no failpoint may lose an assertion: {sites}");
        assert!(!stored.join("nodes/n1/sdk").exists() && !stored.join("nodes/n1/written").exists());
    }
}

fn draws_from_the_seed(provider: &str) {
    let [first, again, other] = ["1", "1", "2"].map(|seed| {
        let store = campaign(provider, "", KILL);
        let done = expect(execute(&store, seed), 0, "Valid");
        let coverage = std::fs::read(only_run(store.path()).join("coverage.bin")).expect("coverage");
        assert_eq!(coverage.len(), 4 * 5000, "the edges of the first life survive");
        let drawn = history(&store).notes.into_iter().filter(|note| note.text == "drawn");
        (
            drawn.map(|note| note.data["details"].clone()).collect::<Vec<_>>(),
            done.json["runs"][0]["hash"].clone(),
        )
    });
    assert_eq!(first, again);
    assert!(
        first.0.len() == 2 && first.0[0] != first.0[1] && first.0[0] != other.0[0],
        "{first:?} {other:?}"
    );
}

fn a_torn_line_is_no_verdict() {
    expect(execute(&campaign("simulated", "bug: torn", CALM), "1"), 2, "an assertion on n1 cannot be read");
}

fn the_users_variable_wins() {
    let store = campaign("simulated", "bug: first-life, output: own.jsonl", CALM);
    expect(execute(&store, "1"), 0, "Valid");
    assert!(read(only_run(store.path()).join("nodes/n1/data/own.jsonl")).contains("the ledger is balanced"));
}

fn the_python_sdk_works() {
    let options = format!("way: sdk, sdk: {:?}", python_sdk().canonicalize().expect("it exists"));
    let store = campaign("simulated", &options, KILL);
    expect(execute(&store, "1"), 1, "`the ledger is balanced` was violated on n1");
    assert_eq!(history(&store).notes.iter().filter(|note| note.text == "setup complete").count(), 2);
}

fn a_hunt_uses_them() {
    let hunt = |store: &TempDir| {
        let mut command = squall();
        command.current_dir(store.path()).args(["hunt", "campaign.yaml", "--format", "json", "--seeds", "2"]);
        finish(command.args(["--parallel", "1"]))
    };
    let sound = campaign("simulated", "", KILL);
    let done = expect(hunt(&sound), 0, "never reached: sometimes `a snapshot is sent` ledger.go:42");
    let unreached = done.json["unreached"].as_array().expect("a list").iter();
    let unreached: Json = unreached.map(|one| json!([one["name"], one["reached"]])).collect();
    assert_eq!(unreached, json!([["a snapshot is sent", 0], ["the queue is full", 2]]));
    let folder = sound.path().join(done.json["store"].as_str().expect("a path"));
    let corpus =
        serde_json::from_str::<Json>(&read(folder.join("corpus.json"))).expect("JSON")["corpus"].take();
    assert!(corpus["counts"].as_object().is_some_and(|all| all.len() > 5000), "edges are features");

    let faulty = campaign("simulated", "bug: restart", KILL);
    let done = expect(hunt(&faulty), 1, "the unreachable “the ledger is lost” was reached");
    assert_eq!(done.json["findings"][0]["signature"], "ledger/assertions/the-ledger-is-lost");
    let smallest = read(faulty.path().join(done.json["smallest"].as_str().expect("it was shrunk")));
    assert!(smallest.contains("the ledger is lost") && smallest.contains("kill"), "{smallest}");
}
