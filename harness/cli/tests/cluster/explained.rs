//! Findings that explain themselves: snapshots, stories, causes, visits and exports.

use std::path::Path;

use serde_json::Value as Json;
use squall_testing::Test;
use tempfile::TempDir;

use crate::needs::{etcd, python};
use crate::postgresql;
use crate::support::{Done, finish, only_run, squall};

/// Appends numbers to a file that it never flushes, and forgets them after it has stood still.
const SERVER: &str = r#"
import fcntl, mmap, socket, time
store = open("numbers", "ab+", buffering=0)
fcntl.flock(store, fcntl.LOCK_EX)
shared = mmap.mmap(-1, 4096)
listener = socket.create_server(("0.0.0.0", 7000))
listener.settimeout(0.1)
last = time.monotonic()
while True:
    try:
        peer, _ = listener.accept()
        with peer:
            peer.settimeout(0.2)
            store.write(peer.recv(99)[3:])
            shared[0] = (shared[0] + 1) % 256
            store.seek(0)
            peer.sendall(b"ok" + b" " * (shared[0] % 3) + store.read())
    except OSError:
        pass
    if time.monotonic() - last > 0.5:
        print("woke up, dropping everything", flush=True)
        store.truncate(0)
    last = time.monotonic()
"#;
const CLIENT: &str = r#"
import squall

def ask(node, text):
    with node.socket(1) as peer:
        peer.sendall(text.encode())
        reply = peer.makefile().read().split()
    if not reply:
        raise squall.Info("no reply")
    return reply

@squall.operation(value=lambda draw: draw.unique)
def add(node, op):
    ask(node, f"add {op.value}")

@squall.final
def audit(node, history):
    stored = ask(node, "get")
    lost = [op for op in history.of("add", "ok") if str(op.value) not in stored]
    squall.always("nothing is lost", not lost, f"{len(lost)} lost", lost[:8])

squall.main()
"#;
pub const TARGET: &str = "name: numbers\nclient: {command: [/usr/bin/python3, -S, client.py]}\nroles:\n  \
    db: {command: [/usr/bin/python3, -S, '{dir}/server.py'], ports: {client: 7000}, ready: {port: client}}\n";
pub const LOAD: &str =
    "provider: simulated\nseed: 1\ntargets: [./target.yaml]\nconcurrency: 2\nrate: 5\nwarm_up: 500ms\n";
const SIGNATURE: &str = "numbers/properties/nothing-is-lost";

pub fn tests() -> Vec<Test> {
    let of_etcd = || runs_through_snapshots_are_the_same("etcd", 3);
    let of_postgresql = || runs_through_snapshots_are_the_same("postgresql", 1);
    let of_zookeeper = || runs_through_snapshots_are_the_same("zookeeper", 1);
    vec![
        Test::new("a_story_tells_the_needed_fault_and_the_lost_bytes", a_story_is_true).needs(python),
        Test::new("a_known_cause_hides_no_other", a_known_cause_hides_no_other).needs(python),
        Test::new("a_shared_start_changes_no_run", a_shared_start_changes_no_run).needs(python),
        Test::new("symptoms_of_one_cause_count_once", symptoms_of_one_cause_count_once).nightly(),
        Test::new("shrinking_keeps_a_stuck_thread", shrinking_keeps_a_stuck_thread).needs(python).nightly(),
        Test::new("a_story_follows_a_value_and_keeps_no_secret", a_value_is_followed).needs(python),
        Test::new("a_story_tells_of_an_answer_without_a_round_trip", an_answer_is_given_alone),
        Test::new("a_story_names_the_function_at_a_failpoint", a_function_is_named),
        Test::new("a_story_names_a_function_of_stripped_go", a_function_of_go_is_named).needs(etcd).nightly(),
        Test::new("only_the_chosen_operations_are_sent", only_chosen_operations_are_sent),
        Test::new("a_library_that_breaks_later_costs_an_operation", a_library_may_break).needs(python),
        Test::new("snapshots_repeat_etcd", of_etcd).needs(etcd).nightly(),
        Test::new("snapshots_repeat_one_node_of_etcd", || runs_through_snapshots_are_the_same("etcd", 1))
            .needs(etcd),
        Test::new("snapshots_repeat_postgresql", of_postgresql).needs(postgresql::missing).nightly(),
        Test::new("snapshots_repeat_a_jvm", of_zookeeper)
            .needs_program("/usr/share/java/zookeeper.jar", "zookeeper")
            .nightly(),
    ]
}

pub fn project(campaign: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    for (name, text) in
        [("server.py", SERVER), ("client.py", CLIENT), ("target.yaml", TARGET), ("c.yaml", campaign)]
    {
        std::fs::write(dir.path().join(name), text).expect("a file");
    }
    dir
}

pub fn command(dir: &Path, code: i32, words: &[&str]) -> Done {
    let done = finish(
        squall().current_dir(dir).env("SQUALL_SNAPSHOTS", "verify").args(words).args(["--format", "json"]),
    );
    assert_eq!(done.code, Some(code), "{words:?}: {}", done.stderr);
    done
}

fn a_story_is_true() {
    let project = project(&format!(
        "{LOAD}time_limit: 2s\nschedule:\n  - {{at: 100ms, fault: kill, for: 100ms}}\n  - {{at: 1s, fault: power-loss, for: 100ms}}\n"
    ));
    let dir = project.path();
    // A `sometimes` that is never true leaves the runs without the fault unknown, and they must count all the same.
    let client = CLIENT.replace("    lost = [", "    squall.sometimes(\"it is full\", False)\n    lost = [");
    std::fs::write(dir.join("client.py"), client).expect("a file");
    command(dir, 1, &["run", "c.yaml"]);
    let run = only_run(&dir.join("store")).canonicalize().expect("a run");
    let story = command(dir, 0, &["explain", "--time-limit", "30s", "--export", "out"]).json;
    assert!(story["restored"].as_u64() > Some(0), "{story}");
    assert_eq!((&story["events"], &story["found_events"]), (&1.into(), &2.into()), "{story}");
    assert_eq!(story["experiments"][0]["kind"], "power-loss");
    assert_eq!(story["experiments"][0]["without"]["failed"], 0);
    assert!(story["experiments"][0]["without"]["runs"].as_u64() > Some(0), "{story}");
    // A busy machine may not get to enough runs to settle the need.
    assert!(story["needed"].is_null() || story["needed"] == serde_json::json!(["power-loss"]), "{story}");
    let page = std::fs::read_to_string(run.join("report.html")).expect("a report");
    assert!(page.contains("<section id=\"story\">") && page.contains("<code>numbers</code>"));

    // The story's size of the file is the one that a command sees on the node just before the power loss.
    let steps = story["steps"].as_array().expect("steps");
    let loss = steps.iter().find(|step| step["kind"] == "loss").unwrap_or_else(|| panic!("{story}"));
    let at = loss["at_nanos"].as_u64().expect("a time") / 1000;
    let smallest = story["run"].as_str().expect("a folder");
    let visit = |at: u64, more: &[&str]| {
        command(dir, 0, &[&["replay", smallest, "--at", &format!("{at}us")], more].concat()).json
    };
    let file = |at| Path::new(visit(at, &[])["nodes"].as_str().expect("a folder")).join("db/data/numbers");
    let size = std::fs::metadata(dir.join(file(at - 1))).expect("it is there before").len();
    assert!(
        size > 0
            && loss["text"]
                .as_str()
                .is_some_and(|text| text.contains(&format!("`numbers` ({size} bytes) is gone"))),
        "{loss}"
    );
    assert!(!dir.join(file(at + 1000)).exists());
    assert_eq!(visit(at + 1000, &["--exec", "hostname; ls"])["output"], "db\n");

    // Another server makes another run, which must not be handed on with this story.
    std::fs::write(dir.join("server.py"), format!("import json{SERVER}")).expect("a file");
    let refused = command(dir, 254, &["explain", &run.to_string_lossy(), "--export", "stale"]).stderr;
    assert!(refused.contains("server.py changed") && !dir.join("stale").exists(), "{refused}");
    let warned = command(dir, 0, &["replay", smallest, "--at", "100ms"]).stderr;
    assert!(warned.contains("another run than the stored one"), "{warned}");

    // The export needs nothing of the project.
    let elsewhere = tempfile::tempdir().expect("a folder");
    std::fs::rename(dir.join("out"), elsewhere.path().join("bug")).expect("own folder");
    drop(project);
    let bug = elsewhere.path().join("bug");
    assert!(std::fs::read_to_string(bug.join("README.md")).expect("a report").contains("power-loss"));
    assert_eq!(command(&bug, 0, &["run", "smallest.yaml"]).json["valid"], false);
}

/// `front` reserves each number at `back`, and then confirms it, unless the reservation got no reply.
const RELAY: &str = r#"
import os, socket
listener = socket.create_server(("0.0.0.0", 7000))
numbers = []
def ask(text):
    with socket.create_connection((os.environ["BACK"], 7000), 1) as back:
        back.sendall(f"{text} {os.environ['BACK_PASSWORD']}\n".encode())
        return back.recv(999)
while True:
    peer, _ = listener.accept()
    with peer:
        try:
            verb, number, *_ = peer.recv(99).decode().split() + ["", ""]
            if verb == "add":
                try:
                    ask(f"reserve {number}")
                    ask(f"confirm {number}")
                except OSError:
                    pass
            numbers += [number] if verb == "confirm" else []
            peer.sendall(ask("list") if verb == "get" else " ".join(["ok"] + numbers * (verb == "list")).encode())
        except OSError:
            pass
"#;

pub fn texts(story: &Json, kind: &str) -> Vec<String> {
    let steps = story["steps"].as_array().expect("steps").iter().filter(|step| step["kind"] == kind);
    steps.map(|step| step["text"].as_str().expect("a text").to_owned()).collect()
}

fn a_value_is_followed() {
    const SECRET: &str = "sw0rdfish\tof-the-back";
    let project = project(&format!(
        "{LOAD}time_limit: 2s\nschedule: {{at: 1200ms, for: 600ms, fault: {{lost-reply: {{from: front, to: back, contains: reserve}}}}}}\n"
    ));
    let (dir, role) = (
        project.path(),
        "command: [/usr/bin/python3, -S, '{dir}/server.py'], ports: {client: 7000}, ready: {port: client}",
    );
    let target = format!(
        "name: numbers\nclient: {{command: [/usr/bin/python3, -S, client.py]}}\nroles:\n  back: {{{role}, clients: false}}\n  \
         front: {{{role}, clients: true, env: {{BACK: '{{back.address}}', BACK_PASSWORD: {SECRET:?}}}}}\n"
    );
    std::fs::write(dir.join("target.yaml"), target).expect("a file");
    std::fs::write(dir.join("server.py"), RELAY).expect("a file");
    command(dir, 1, &["run", "c.yaml"]);
    let run = only_run(&dir.join("store"));
    let story = command(dir, 0, &["explain", "--time-limit", "1ms", "--export", "out"]).json;
    let told = ["calls", "message", "twin"].map(|kind| texts(&story, kind)).concat().join("\n");
    let (_, rest) = told.split_once("; sends “reserve ").unwrap_or_else(|| panic!("{story}"));
    let (number, rest) = rest.split_once(' ').expect("a number");
    assert!(
        rest.starts_with(&format!("{}” to back (no reply is ever read)", "*".repeat(SECRET.len()))),
        "{told}"
    );
    assert!(
        texts(&story, "operation").iter().any(|text| text.contains(&format!("add({number})"))),
        "{story}"
    );
    assert!(
        told.contains("a request like “confirm ")
            && told.contains(&format!("(front to back) with {number},")),
        "{told}"
    );
    let found = std::process::Command::new("grep")
        .args(["-rlF", "sw0rdfish"])
        .arg(&run)
        .arg(dir.join("out"))
        .output()
        .expect("grep");
    assert_eq!(String::from_utf8_lossy(&found.stdout), "");
    assert!(told.contains(&format!("In the passing twin, front also sends “confirm {number} ")), "{told}");
    assert_eq!(command(&dir.join("out"), 0, &["run", "smallest.yaml"]).json["valid"], false);
}

fn an_answer_is_given_alone() {
    let project = project(
        "provider: simulated\nseed: 1\ntargets: [{raftkv: {bug: follower-reads-as-linearizable}}]\nnodes: 3\nrate: 100\n\
         workloads: [{register: {keys: 1}}]\nwarm_up: 200ms\ntime_limit: 2s\nschedule: {at: 0s, fault: delay, for: 2s}\n",
    );
    let dir = project.path();
    command(dir, 1, &["run", "c.yaml"]);
    let run = only_run(&dir.join("store"));
    let story = command(dir, 0, &["explain", "--time-limit", "1ms"]).json;
    // Only reads have the bug: a write waits for a majority.
    let (alone, others): (Vec<_>, Vec<_>) =
        texts(&story, "operation").into_iter().partition(|text| text.contains("without a round trip"));
    assert!(!alone.is_empty() && alone.iter().all(|text| text.contains(": read(")), "{story}");
    assert!(!others.is_empty() && others.iter().all(|text| !text.contains(": read(")), "{story}");
    let page = std::fs::read_to_string(run.join("smallest/report.html")).expect("a report");
    assert!(page.contains("<g class=\"message\">"));
}

/// The story of a short campaign as it is, without shrinking.
fn story_of(campaign: &str) -> Json {
    let project = project(&format!("provider: simulated\nseed: 1\nwarm_up: 200ms\n{campaign}\n"));
    std::fs::write(
        project.path().join("etcd.yaml"),
        "name: t\nroles: {db: {system: etcd, count: 1, clients: true}}\n\
         test: {workload: 'etcdctl --endpoints {db.address}:2379 put a b', finally: 'false'}\n",
    )
    .expect("a file");
    command(project.path(), 1, &["run", "c.yaml"]);
    command(project.path(), 0, &["explain", "--time-limit", "1ms"]).json
}

fn a_function_is_named() {
    let story = story_of(
        "targets: [{raftkv: {bug: no-fsync}}]\nnodes: 1\nrate: 50\nworkloads: [{register: {keys: 1}}]\ntime_limit: 1s\n\
         schedule: {at: 500ms, for: 400ms, fault: {failpoint-power-loss: {before: 'write log-*.wal', times: 1}}}",
    );
    let all = |kind| texts(&story, kind).join("\n");
    assert!(
        all("fault").contains("The thread was in `squall_raftkv::wal::log::Wal::write_frame`"),
        "{story}"
    );
    assert!(
        all("loss").contains(".wal` had unflushed data since 0.") && all("loss").contains("writes confirmed"),
        "{story}"
    );
    assert!(
        all("operation").contains("Its request: “GET /kv/r0?consistency=linearizable”, answered “"),
        "{story}"
    );
    // The node has lost everything, and says word for word what it said at its first start.
    assert_eq!(all("log"), "");
}

fn a_function_of_go_is_named() {
    let story = story_of(
        "targets: [./etcd.yaml]\ntime_limit: 1s\n\
         schedule: {at: 0s, for: 1s, fault: {failpoint-kill: {before: 'flush *-*.wal', times: 1}}}",
    );
    assert!(texts(&story, "fault").concat().contains("`wal.(*WAL).sync`"), "{story}");
    assert!(texts(&story, "log").concat().contains("restarting local member"), "{story}");
    assert!(texts(&story, "cut").concat().contains("; it had 64000000 after the last write"), "{story}");
}

fn only_chosen_operations_are_sent() {
    let writes = |provider: &str, code| {
        let project = project(&format!(
            "provider: {provider}\nseed: 1\ntargets: [raftkv]\nnodes: 1\nconcurrency: 2\nrate: 100\nwarm_up: 0s\n\
             time_limit: 2s\nworkloads: [set]\nfaults: [none]\n"
        ));
        command(project.path(), code, &["run", "c.yaml"]);
        let log = only_run(&project.path().join("store")).join(squall_engine::run::LOG_FILE);
        let history = squall_history::runlog::read_log_file(&log).expect("a log").0;
        let main = history.ops().filter(|op| op.start < history.main_phase().1);
        Vec::from_iter(main.map(|op| (op.process, op.f.to_owned(), op.input.to_string())))
    };
    let all = writes("simulated", 0);
    let nth = |process, nth| all.iter().filter(|op| op.0 == process).nth(nth).expect("an operation").clone();
    // So few operations prove nothing, so the run is unknown.
    let mut some = writes("{simulated: {only_operations: [[1, 7], [4]]}}", 2);
    some.sort_by_key(|op| op.0);
    assert_eq!(some, [nth(0, 1), nth(0, 7), nth(1, 4)]);
}

/// `textwrap.dedent(None)` raises a TypeError inside the standard library.
fn a_library_may_break() {
    let run = |first_bad: u32, code| {
        let project = project(&format!("{LOAD}time_limit: 3s\nfaults: [none]\n"));
        let client = CLIENT
            .replace("import squall", "import itertools, squall, textwrap\ncalls = itertools.count()")
            .replace(
                "def add(node, op):",
                &format!(
                    "def add(node, op):\n    textwrap.dedent(None if next(calls) == {first_bad} else '')"
                ),
            );
        std::fs::write(project.path().join("client.py"), client).expect("a file");
        command(project.path(), code, &["run", "c.yaml"]).json
    };
    assert_eq!(run(5, 0)["runs"][0]["operations"]["info"], 1);
    assert!(run(0, 255).to_string().contains("an error in its own code"));
}

fn a_known_cause_hides_no_other() {
    // The kill is harmless, and must not make the run one of a known finding that needs a kill.
    let project = project(&format!(
        "{LOAD}time_limit: 1800ms\nschedule: [{{at: 0s, fault: kill, for: 50ms}}, {{at: 600ms, fault: pause, for: 1s}}]\n"
    ));
    let (dir, known) = (project.path(), project.path().join("known.txt"));
    let hunt = |line: &str, code| {
        std::fs::write(&known, format!("{SIGNATURE}{line}\n")).expect("a file");
        let mut hunt = squall();
        hunt.current_dir(dir).args(
            "hunt c.yaml --seeds 1 --keep-going --no-shrink --known known.txt --format json".split(' '),
        );
        let done = finish(&mut hunt);
        assert_eq!(done.code, Some(code), "{line}: {}", done.stderr);
        done.json["findings"][0]["signature"].clone()
    };
    assert_eq!(hunt("@needs:kill", 1), Json::from(format!("{SIGNATURE}@needs:pause")));
    assert_eq!(hunt("@needs:no-fault", 1), Json::from(format!("{SIGNATURE}@needs:pause")));
    hunt("@needs:pause", 0);
    assert_eq!(hunt("", 0), SIGNATURE);
}

/// `SQUALL_SNAPSHOTS=verify` ends the hunt with an error unless each run has the hash of one from the start.
fn a_shared_start_changes_no_run() {
    let project =
        project(&format!("{LOAD}time_limit: 2s\nschedule: {{at: 600ms, fault: kill, for: 700ms}}\n"));
    let dir = project.path();
    // The first life's random number follows from the start's seed, and the second's from the run's.
    let server = format!("import os\nprint('life', os.urandom(8).hex(), flush=True){SERVER}");
    std::fs::write(dir.join("server.py"), server).expect("a file");
    // Only a system with several roles or steps of its own is worth a shared start.
    let target = TARGET.replace("db: {", "db: {setup: {command: [/bin/true]}, ");
    std::fs::write(dir.join("target.yaml"), target).expect("a file");
    // The first 16 runs have their own starts, so the hunt is made to look as if it had done them.
    command(dir, 0, &["hunt", "c.yaml", "--seeds", "1", "--no-harms"]);
    let seeds = dir.join("store/latest/seeds.jsonl");
    std::fs::write(&seeds, std::fs::read_to_string(&seeds).expect("a line").repeat(16)).expect("a file");
    let report =
        command(dir, 0, &["hunt", "c.yaml", "--resume", "--seeds", "3", "--parallel", "1", "--no-harms"])
            .json;
    assert_eq!(report["passed"], 3, "{report}");

    let lives = |seed: u64, start: u64| {
        let (store, provider) =
            (format!("{seed}-{start}"), format!("{{simulated: {{start_seed: {start}}}}}"));
        command(
            dir,
            0,
            &["run", "c.yaml", "--seed", &seed.to_string(), "--provider", &provider, "--store", &store],
        );
        let mut grep = std::process::Command::new("grep");
        let found = grep.args(["-rh", "^life"]).arg(only_run(&dir.join(store)).join("nodes")).output();
        Vec::from_iter(String::from_utf8_lossy(&found.expect("grep").stdout).lines().map(str::to_owned))
    };
    let (one, other_seed, other_start) = (lives(1, 7), lives(2, 7), lives(1, 8));
    assert!(one[0] == other_seed[0] && one[1] != other_seed[1], "{one:?} {other_seed:?}");
    assert_ne!(one[0], other_start[0]);
}

fn symptoms_of_one_cause_count_once() {
    let project = project(
        "provider: simulated\nseed: 1\ntargets: [{raftkv: {bug: no-fsync}}]\nnodes: 1\nconcurrency: 2\nrate: 100\n\
         workloads: [set, {register: {keys: 1}}]\nwarm_up: 200ms\ntime_limit: 1s\n\
         schedule: {at: 500ms, fault: power-loss, for: 100ms}\n",
    );
    let words = "hunt c.yaml --seeds 8 --keep-going --no-guidance --time-limit 1h";
    let done = finish(squall().current_dir(project.path()).args(words.split(' ')));
    let said = |begin: &str| done.stderr.lines().filter(|line| line.starts_with(begin)).count();
    assert!(
        said("NEW  ") == 1 && said("ALSO ") > 0 && done.stderr.contains("1 new finding"),
        "{}",
        done.stderr
    );
    assert_eq!(done.code, Some(1));
}

/// `front` hands each number to `back` in a thread that has no timeout. After a pause, `front` drops one number, and `back` never
/// answers one request.
const HANDER: &str = r#"
import os, queue, socket, threading, time
listener, waiting, numbers, held = socket.create_server(("0.0.0.0", 7000)), queue.Queue(), [], []
def ask(text):
    with socket.create_connection((os.environ["BACK"], 7000)) as back:
        back.sendall(text.encode())
        return back.recv(9999)
def hand_on():
    while True:
        ask(f"keep {waiting.get()}")
threading.Thread(target=hand_on, daemon=True).start()
listener.settimeout(0.1)
last, woke = time.monotonic(), False
while True:
    woke, last = woke or time.monotonic() - last > 0.7, time.monotonic()
    try:
        peer, _ = listener.accept()
        verb, number, *_ = peer.recv(99).decode().split() + ["", ""]
        if verb == "keep" and woke:
            held.append(peer)
            continue
        if verb == "add" and not woke:
            waiting.put(number)
        woke = woke and verb != "add"
        numbers += [number] if verb == "keep" else []
        with peer:
            peer.sendall(ask("list") if verb == "get" else " ".join(["ok"] + numbers).encode())
    except OSError:
        pass
"#;

fn shrinking_keeps_a_stuck_thread() {
    let project = project(&format!(
        "{LOAD}time_limit: 5s\nrecovery_limit: 5s\nschedule:\n  - {{at: 200ms, fault: pause, on: back, for: 1s}}\n  \
         - {{at: 3s, fault: pause, on: front, for: 800ms}}\n"
    ));
    let role =
        "command: [/usr/bin/python3, -S, '{dir}/server.py'], ports: {client: 7000}, ready: {port: client}";
    let target = format!(
        "name: numbers\nclient: {{command: [/usr/bin/python3, -S, client.py]}}\nroles:\n  back: {{{role}, clients: false}}\n  \
         front: {{{role}, clients: true, env: {{BACK: '{{back.address}}'}}}}\n"
    );
    let client = CLIENT.replace("@squall.final", "@squall.eventually('all arrive')").replace(
        "squall.always(\"nothing is lost\", not lost, f\"{len(lost)} lost\", lost[:8])",
        "return not lost or ('lost', lost[:8])",
    );
    for (name, text) in [("target.yaml", &*target), ("server.py", HANDER), ("client.py", &client)] {
        std::fs::write(project.path().join(name), text).expect("a file");
    }
    command(project.path(), 1, &["run", "c.yaml"]);
    let story = finish(squall().current_dir(project.path()).args([
        "explain",
        "--time-limit",
        "1min",
        "--format",
        "json",
    ]))
    .json;
    assert!(texts(&story, "fault").concat().contains("paused back"), "{story}");
    assert!(texts(&story, "blocked").concat().contains("on its connection to back:7000"), "{story}");
}

/// A run of a shipped system with a kill and a power loss, which fails only by its last check, has the same hash through
/// snapshots: `SQUALL_SNAPSHOTS=verify` makes `explain` fail otherwise.
fn runs_through_snapshots_are_the_same(system: &str, count: u32) {
    let project = project(
        "provider: simulated\nseed: 1\ntargets: [./target.yaml]\nrate: 50\nwarm_up: 1s\ntime_limit: 6s\nschedule:\n  \
         - {at: 1s, fault: kill, on: db, for: 200ms}\n  - {at: 4s, fault: power-loss, on: db, for: 200ms}\n",
    );
    let target = format!(
        "name: t\nroles: {{db: {{system: {system}, count: {count}, clients: true}}}}\ntest: {{finally: 'false'}}\n"
    );
    std::fs::write(project.path().join("target.yaml"), target).expect("a file");
    command(project.path(), 1, &["run", "c.yaml"]);
    let story = command(project.path(), 0, &["explain", "--time-limit", "1s"]).json;
    assert!(story["restored"].as_u64() > Some(0), "{story}");
}
