//! Crash states, stores that may lose writes, and the states that nodes report.

mod blind_spots;

use std::path::Path;
use std::process::Command;

use serde_json::Value as Json;
use squall_history::Note;
use squall_history::runlog::read_log_file;
use squall_testing::Test;
use tempfile::TempDir;

use crate::documented::root;
use crate::needs::python;
use crate::support::{Done, finish, only_run, run, squall};

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cluster/storage");

pub fn tests() -> Vec<Test> {
    let with_cc = |name, run: fn()| Test::new(name, run).needs_program("cc", "gcc");
    vec![
        with_cc("crash_states_show_each_mistake", each_mistake_has_its_crash),
        with_cc("crash_states_that_prove_nothing_give_no_verdict", weak_tests_have_no_verdict),
        with_cc("crash_states_follow_a_disk_error", blind_spots::disk_errors_are_followed_up).nightly(),
        with_cc("crash_states_notice_buffered_lines", blind_spots::buffered_lines_are_noticed),
        with_cc("crash_states_need_a_verifier_that_can_fail", blind_spots::a_verifier_must_be_able_to_fail),
        with_cc(
            "crash_states_name_failed_children",
            blind_spots::only_unexpected_failures_of_children_are_named,
        )
        .nightly(),
        with_cc("crash_states_name_outside_files", blind_spots::outside_files_are_named),
        Test::new(
            "crash_states_say_which_settings_do_not_fit",
            blind_spots::the_command_line_says_what_does_not_fit,
        ),
        with_cc("crash_states_of_sqlite_need_its_journal", sqlite_needs_its_journal)
            .needs(|| {
                (!Path::new("/usr/include/sqlite3.h").exists())
                    .then(|| "libsqlite3-dev is missing".to_owned())
            })
            .nightly(),
        Test::new("a_store_may_lose_only_a_recent_tail", only_a_recent_tail_may_be_lost).needs(python),
        Test::new("doctor_tries_the_workload_of_a_store_that_may_lose", doctor_allows_for_losses)
            .needs(python),
        Test::new("crash_states_are_previewed_and_reported_as_such", crash_states_are_named),
        Test::new("a_mistyped_condition_of_may_lose_is_noticed", mistyped_conditions_are_noticed),
        Test::new("invariants_are_checked_on_logs_and_probes", invariants_are_checked),
    ]
}

/// Runs a description, and returns the folder that has it and the store.
fn judged(description: &str, flags: &[&str]) -> (Done, TempDir) {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("target.yaml");
    std::fs::write(&file, format!("name: t\n{description}")).expect("a description");
    (finish(run(&dir.path().join("store"), &["--seed", "1"]).args(flags).arg(&file)), dir)
}

fn anomalies(done: &Done, check: &str) -> Vec<String> {
    let all = done.json["runs"][0]["checks"][check]["anomalies"].as_array().into_iter().flatten();
    all.filter_map(|anomaly| Some(anomaly["type"].as_str()?.to_owned())).collect()
}

fn notes(dir: &TempDir, kind: &str) -> Vec<Note> {
    let log = only_run(&dir.path().join("store")).join("history.jsonl.zst");
    read_log_file(&log).expect("a whole log").0.notes.into_iter().filter(|note| note.kind == kind).collect()
}

fn compiled(dir: &Path, name: &str) -> String {
    let program = dir.join(name);
    let status = Command::new("cc").arg("-o").arg(&program).arg(format!("{HERE}/{name}.c")).status();
    assert!(status.expect("cc starts").success());
    program.display().to_string()
}

fn crashed(program: &str, way: &str, keys: &str) -> (Done, TempDir) {
    judged(
        &format!("test: {{write: [{program}, write, {way}], verify: [{program}, verify, {way}], {keys}}}"),
        &[],
    )
}

fn each_mistake_has_its_crash() {
    let built = tempfile::tempdir().expect("a folder");
    let program = compiled(built.path(), "store");
    for (way, keys, crashes) in [
        ("sound", "", &[][..]),
        ("mapped", "", &[]),
        ("small-in-place", "", &[]),
        ("small-in-place", "sector: 1", &["stay"]),
        ("in-place", "", &["stay"]),
        ("truncates", "crashes: kill", &["`write` was killed after step"]),
        ("forgets-folder", "crashes: [kill, power-loss]", &["What was not flushed is lost"]),
        ("mapped-unflushed", "crashes: [kill, power-loss]", &["What was not flushed is lost"]),
        ("repairs", "", &["Then `verify` was killed"]),
        ("ignores-errors", "", &["failed with E"]),
        ("ignores-short-writes", "", &["failed with ENOSPC after its first"]),
        ("retries-flushes", "", &["A flush of `new`"]),
        ("executable", "", &[]),
        ("unlocks", "", &["Then, in `verify`, a write to `repair`", "failed with E"]),
        ("unlocks", "crashes: [kill, power-loss, second-crash]", &[]),
    ] {
        let (done, dir) = crashed(&program, way, keys);
        assert_eq!(done.code, Some(crashes.len().min(1) as i32), "{way}: {}", done.stderr);
        assert!(crashes.iter().all(|words| done.stderr.contains(words)), "{way}: {}", done.stderr);
        if crashes.is_empty() {
            let figures = notes(&dir, "crash-states").pop().expect("a summary").data;
            assert_eq!(
                (&figures["points_covered"], &figures["untried"]),
                (&figures["points"], &Json::from(0))
            );
            assert!(figures["states"].as_u64() > Some(10), "{figures:?}");
            continue;
        }
        // A kill is blamed only where it is enough.
        // The recovery in which a call fails may follow either.
        assert!(
            way == "unlocks"
                || done.stderr.contains("`write` was killed")
                    == ["truncates", "repairs", "ignores-errors"].contains(&way),
            "{way}: {}",
            done.stderr
        );
        // The state that is kept fails outside of squall too.
        let kept =
            std::fs::read_dir(only_run(&dir.path().join("store")).join("crashes")).expect("kept states");
        let kept = kept.flatten().next().expect("one state").path();
        let input = std::fs::File::open(kept.join("printed.txt")).expect("its input");
        let again =
            Command::new(&program).args(["verify", way]).current_dir(kept.join("data")).stdin(input).output();
        assert_eq!(again.expect("it starts").status.code(), Some(1), "{way}");
    }
}

fn weak_tests_have_no_verdict() {
    let built = tempfile::tempdir().expect("a folder");
    let program = compiled(built.path(), "store");
    let expect = |(done, _): (Done, TempDir), code, words: &str| {
        assert!(
            done.code == Some(code) && done.stderr.contains(words),
            "{words}: {:?} {}",
            done.code,
            done.stderr
        );
    };
    expect(crashed(&program, "blind", "crashes: kill"), 2, "would not notice a loss");
    expect(crashed(&program, "hangs", "crashes: disk-error"), 1, "`write after a disk error` failed");
    expect(crashed(&program, "buffers", "crashes: kill"), 2, "flush its standard output");
    expect(crashed(&program, "marks", "crashes: kill"), 2, "does not see their order");
    expect(crashed(&program, "marks-late", "crashes: kill"), 1, "the count is lost");
    expect(crashed(&program, "sound", "states: 3"), 2, "raise `states`");
    expect(judged("test: {write: 'echo 1 > /tmp/db', verify: 'true'}", &[]), 255, "changed nothing");
    expect(judged("test: {write: 'echo 1 > db', verify: 'false'}", &[]), 1, "without a crash");
    expect(judged("test: {write: 'true'}", &[]), 254, "need both");
    expect(
        judged("test: {write: 'true', verify: 'true'}", &["--provider", "local"]),
        254,
        "`provider: simulated`",
    );
    expect(
        judged("test: {write: 'true', verify: 'true'}", &["--faults", "kill"]),
        254,
        "makes its own crashes",
    );
}

fn sqlite_needs_its_journal() {
    for (journal, code) in [("DELETE", 0), ("WAL", 0), ("OFF", 1)] {
        let (store, file) =
            (tempfile::tempdir().expect("a folder"), root().join("examples/sqlite/target.yaml"));
        let done = finish(&mut run(
            store.path(),
            &["--target", &format!("{{{file:?}: {{journal_mode: '{journal}'}}}}")],
        ));
        assert_eq!(done.code, Some(code), "{journal}: {}", done.stderr);
    }
}

/// What `--check` prints about a description.
fn previewed(description: &str) -> String {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("target.yaml"), format!("name: t\n{description}")).expect("a description");
    let output =
        crate::support::squall().current_dir(dir.path()).args(["run", "target.yaml", "--check"]).output();
    let output = output.expect("the binary starts");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn crash_states_are_named() {
    let test = "test: {write: 'printf a > db; printf b >> db; echo done', verify: 'test \"$(cat db)\" != a'}";
    let preview = previewed(test);
    assert!(preview.contains("`verify` checks each state") && !preview.contains("warm-up"), "{preview}");
    let (done, dir) = judged(test, &[]);
    assert!(
        done.stderr.contains("the write of 1 byte at") && !done.stderr.contains("recovered"),
        "{}",
        done.stderr
    );
    let page =
        std::fs::read_to_string(only_run(&dir.path().join("store")).join("report.html")).expect("a page");
    assert!(page.contains("in each crash state") && !page.contains("from healing until"));
}

fn mistyped_conditions_are_noticed() {
    let store = "ports: {client: 1}\nsupports: [read, write]\nready: {port: client}\nprograms: {name: a, command: a}\n\
                 client: {command: a}\noptions: {fsync: always, mode: sync, lazy: false}";
    let varied = "vary: {options: {fsync: [always, everysec]}}";
    for (when, keys, says) in [
        ("fsync=evrysec", varied, "did you mean `everysec`?"),
        ("lazy=yes", "", "`lazy` is `true` or `false`, never `yes`"),
        ("fsync=alwyas", "", "applies to `fsync=alwyas`, but this run has `fsync=always`"),
        ("mode=async", "", "1 run"),
    ] {
        let text = previewed(&format!("{store}\n{keys}\nmay_lose: {{within: 1s, when: {when}}}"));
        assert!(text.contains(says), "{when}: {text}");
    }
    let right = previewed(&format!("{store}\n{varied}\nmay_lose: {{within: 1s, when: fsync=everysec}}"));
    assert!(right.contains("1 run") && !right.contains("may_lose"), "{right}");
}

fn lossy_store(way: &str, promise: &str) -> String {
    format!(
        "ports: {{client: 7000}}\nsupports: [read, write]\nready: {{port: client}}\n{promise}\n\
         programs: [{{name: server, command: [python3, {HERE}/server.py, {way}]}}]\nclient: {{command: [python3, {HERE}/client.py]}}\n"
    )
}

fn doctor_allows_for_losses() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("target.yaml");
    std::fs::write(&file, format!("name: t\n{}", lossy_store("log", "may_lose: 1s"))).expect("a description");
    let flags = ["--provider", "simulated", "--format", "json"];
    let done = finish(squall().env("TMPDIR", dir.path()).arg("doctor").arg(&file).args(flags));
    assert_eq!((done.code, done.json["workload"].as_str()), (Some(0), Some("prefix")), "{}", done.json);
}

fn only_a_recent_tail_may_be_lost() {
    let server = |way: &str, promise: &str, flags: &[&str]| {
        let description = lossy_store(way, promise);
        let usual = [
            "--provider",
            "simulated",
            "--nodes",
            "1",
            "--rate",
            "40",
            "--warm-up",
            "2s",
            "--time-limit",
            "6s",
        ];
        judged(&description, &[&usual, flags].concat())
    };
    let (power, aged) = (["--faults", "power-loss"], ["--faults", "{power-loss: {write_back: 300ms}}"]);
    for (way, promise, flags, expected) in [
        ("log", "may_lose: 1s", power, None),
        ("shards", "may_lose: any", power, Some("not-a-prefix")),
        ("never", "may_lose: 1s", power, Some("lost")),
        ("never", "may_lose: 1s", aged, None),
    ] {
        let (done, dir) = server(way, promise, &flags);
        assert_eq!(
            anomalies(&done, "prefix").first().map(String::as_str),
            expected,
            "{way}: {}",
            done.stderr
        );
        assert_eq!(done.code, Some(expected.is_some().into()), "{way}: {}", done.stderr);
        assert!(!notes(&dir, "lossy-crash").is_empty());
    }
    let (refused, _) =
        server("log", "may_lose: 1s", &["--faults", "power-loss", "--workload", "{register: {cas: 0}}"]);
    assert!(refused.code == Some(254) && refused.stderr.contains("use `prefix`"), "{}", refused.stderr);
}

fn invariants_are_checked() {
    const LOG: &str = r"{log: '(?P<role>\w+) in (?P<term>\d+)'}";
    const PROBE: &str = "{command: [cat, status], fields: {applied: at.index, digest: sum}}";
    const STATUS: &str = r#"printf '\173\"at\": \173\"index\": 4\175, \"sum\": %s\175'"#;
    for (script, state, code, expected) in [
        ("echo leader in {id}; sleep 1; echo follower in 5".to_owned(), LOG, 0, None),
        ("echo leader in 1".to_owned(), LOG, 1, Some("two-leaders")),
        ("sleep 1; echo follower in 5; echo leader in {id}".to_owned(), LOG, 1, Some("term-went-back")),
        ("echo nothing".to_owned(), LOG, 2, None),
        ("test {id} = 1 && echo leader in 1".to_owned(), LOG, 0, None),
        ("test {id} = 1 && echo follower in 1 && echo leader in 2".to_owned(), LOG, 2, None),
        ("echo term 1; echo term x".to_owned(), "{log: 'term (?P<term>.)'}", 2, None),
        ("echo 1 > status{id}".to_owned(), "{command: [cat, status1], pattern: '(?P<term>1)'}", 2, None),
        (format!("{} 7 > status", STATUS.replace("\\1", "\\\\1")), PROBE, 0, None),
        (format!("{} {{id}} > status", STATUS.replace("\\1", "\\\\1")), PROBE, 1, Some("diverged-replicas")),
    ] {
        let description = format!(
            "roles: {{db: {{count: 2, command: \"{script}; exec sleep infinity\", state: {state}}}}}"
        );
        let (done, _) = judged(
            &description,
            &["--provider", "simulated", "--faults", "none", "--warm-up", "0s", "--time-limit", "2s"],
        );
        assert_eq!(
            (done.code, anomalies(&done, "invariants").first().map(String::as_str)),
            (Some(code), expected),
            "{script}: {}",
            done.stderr
        );
    }
}
