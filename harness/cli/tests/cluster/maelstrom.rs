//! Example nodes of every workload pass in every language, and each of them with one classic mistake is found.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value as Json;
use squall_testing::{Test, tests};

pub fn tests() -> Vec<Test> {
    let all_languages = tests![echo, unique_ids, broadcast, sets, counters, lin_kv, transactions, kafka];
    let all_languages =
        all_languages.map(|test| test.needs_program("node", "nodejs").needs_program("go", "golang-go"));
    let python = tests![
        a_counter_that_is_read_and_written_back,
        final_reads_are_sent_once_to_every_node_after_the_wait,
        what_maelstrom_accepts_is_accepted,
        errors_of_a_store_are_observations,
        committed_offsets_are_checked,
        a_node_cannot_erase_a_protocol_error,
        a_request_may_be_answered_by_another_node,
        clocks_jump_and_drift_for_ordinary_programs,
        an_interrupted_run_does_not_call_late_values_lost,
        a_line_that_is_no_message_is_named_with_its_node,
        an_answer_of_another_form_is_named_with_its_node,
        a_node_that_ends_by_itself_is_told_with_its_last_words_and_not_waited_for,
        a_node_that_cannot_run_is_refused_with_what_to_do
    ];
    all_languages.into_iter().chain(python).map(|test| test.needs_program("python3", "python3")).collect()
}

/// A store and the nodes of one language, in a folder of their own.
struct Bench(tempfile::TempDir);

fn examples(language: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/maelstrom").join(language)
}

/// The program with all Go nodes. Tests run in separate processes, so a file lock keeps their builds apart.
fn go_nodes() -> PathBuf {
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join("maelstrom-go-nodes");
    let lock = std::fs::File::create(program.with_extension("lock")).unwrap();
    lock.lock().unwrap();
    let files = std::fs::read_dir(examples("go")).unwrap().map(|file| file.unwrap().file_name());
    let mut build = Command::new("go");
    build.args(["build", "-o"]).arg(&program).args(files).current_dir(examples("go"));
    let built = build.output().unwrap();
    assert!(built.status.success(), "{}", told(&built));
    program
}

impl Bench {
    fn new(language: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(examples(language)).unwrap().map(Result::unwrap) {
            if file.path().is_file() {
                std::fs::copy(file.path(), folder.path().join(file.file_name())).unwrap();
            }
        }
        Bench(folder)
    }

    /// The same with a mistake: this text in place of that.
    fn with(self, node: &str, right: &str, wrong: &str) -> Self {
        let path = self.0.path().join(node);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains(right), "{node} has no `{right}`");
        std::fs::write(path, text.replace(right, wrong)).unwrap();
        self
    }

    /// `node` is a program, perhaps with its argument.
    fn test(&self, workload: &str, node: &str, flags: &str) -> Output {
        self.command(workload, node, flags).output().unwrap()
    }

    fn command(&self, workload: &str, node: &str, flags: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_squall"));
        command
            .current_dir(self.0.path())
            .env("SQUALL_SETTLE", "2s")
            .args(["maelstrom", "test", "--format", "json", "-w", workload, "--bin"])
            .args(node.split_whitespace())
            .args(flags.split_whitespace());
        command
    }
}

fn told(output: &Output) -> String {
    format!("{}\n{}", String::from_utf8_lossy(&output.stderr), String::from_utf8_lossy(&output.stdout))
}

/// The node of this name passes in every language.
fn passes(workload: &str, node: &str, flags: &str) {
    let passes = |language: &str, program: String| {
        let output = Bench::new(language).test(workload, &program, flags);
        assert_eq!(output.status.code(), Some(0), "{language}: {}", told(&output));
    };
    std::thread::scope(|scope| {
        scope.spawn(|| passes("python", format!("{node}.py")));
        scope.spawn(|| passes("javascript", format!("{node}.js")));
        scope.spawn(|| passes("go", format!("{} {}", go_nodes().display(), node.replace('_', "-"))));
    });
}

/// The node in Python with a mistake is found by an anomaly of this kind.
fn is_found(workload: &str, node: &str, (right, wrong): (&str, &str), flags: &str, anomaly: &str) {
    let node = format!("{node}.py");
    finds(&Bench::new("python").with(&node, right, wrong).test(workload, &node, flags), anomaly);
}

/// Two things at once: most of their time is that of the tests that they run.
fn both(one: impl FnOnce() + Send, other: impl FnOnce()) {
    std::thread::scope(|scope| {
        scope.spawn(one);
        other();
    });
}

fn finds(output: &Output, anomaly: &str) {
    assert_eq!(output.status.code(), Some(1), "{}", told(output));
    let document: Json = serde_json::from_slice(&output.stdout).unwrap();
    assert!(document.to_string().contains(anomaly), "no {anomaly}: {}", told(output));
}

/// A node in Python that stands here, beside the library of the examples.
fn written(text: &str) -> Bench {
    let bench = Bench::new("python");
    let path = bench.0.path().join("written.py");
    std::fs::write(&path, format!("#!/usr/bin/env python3\n{text}")).unwrap();
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    bench
}

const SHORT: &str = "--time-limit 2 --rate 50 --node-count 3";
/// With so much traffic a mistake shows that needs a change between two messages, however late a busy machine sends them.
const BRISK: &str = "--time-limit 2 --rate 300 --node-count 3";

fn echo() {
    passes("echo", "echo", SHORT);
    let mistake = (r#"message["body"]["echo"]"#, r#"message["body"]["echo"][1:]"#);
    is_found("echo", "echo", mistake, SHORT, "wrong-echo");
}

fn unique_ids() {
    passes("unique-ids", "unique_ids", "--time-limit 2 --rate 200 --availability total --nemesis partition");
    is_found("unique-ids", "unique_ids", ("{node.id}-", ""), SHORT, "duplicated");
}

fn broadcast() {
    let flags = "--time-limit 4 --rate 50 --nemesis partition --nemesis-interval 1 --seed 7";
    let mistake = ("node.every(0.3, again)", "");
    both(
        || passes("broadcast", "broadcast", flags),
        || is_found("broadcast", "broadcast", mistake, flags, "lost"),
    );
}

fn sets() {
    let mistake = (r#"elements.update(message["body"]["elements"])"#, "pass");
    both(|| passes("g-set", "g_set", SHORT), || is_found("g-set", "g_set", mistake, SHORT, "lost"));
}

fn counters() {
    // What others think of a node's part is written over what the node knows.
    let mistake = ("max(parts.get(name, (0, 0)), tuple(part))", "tuple(part)");
    both(
        || {
            passes("g-counter", "counter", SHORT);
            passes("pn-counter", "counter", SHORT);
        },
        || is_found("pn-counter", "counter", mistake, BRISK, "wrong-sum"),
    );
}

/// The service whose values come with a delay is read, and what was read is written back with the sum.
const READ_AND_WRITTEN_BACK: &str = r#"
from node import Error, Node
node = Node()

def total():
    try:
        return node.ask("lin-kv", {"type": "read", "key": "sum"})["value"]
    except Error as error:
        if error.code != 20:
            raise
        return 0

@node.on("add")
def add(message):
    node.ask("lin-kv", {"type": "write", "key": "sum", "value": total() + message["body"]["delta"]})
    return {}

@node.on("read")
def read(message):
    return {"value": total()}

node.run(threads=True)
"#;

fn a_counter_that_is_read_and_written_back() {
    let flags = "--time-limit 3 --rate 100 --node-count 3 --concurrency 3n --latency 5";
    finds(&written(READ_AND_WRITTEN_BACK).test("g-counter", "written.py", flags), "wrong-sum");
}

/// Runs the tests side by side, each with its own folder. A test is a workload, the arguments of the node, and flags.
fn each<const N: usize>(node: &str, tests: [(&str, &str, &str); N]) -> [Output; N] {
    std::thread::scope(|scope| {
        let start = |(workload, args, flags): (_, &str, _)| {
            let program = format!("written.py {args}");
            scope.spawn(move || written(node).test(workload, &program, flags))
        };
        tests.map(start).map(|test| test.join().unwrap())
    })
}

fn ends_with(output: &Output, code: i32, text: &str) {
    assert!(output.status.code() == Some(code) && told(output).contains(text), "no {text}: {}", told(output));
}

/// A counter that sends each addition once to each other node, with the mistake that its argument names.
const COUNTER: &str = r#"
import sys, time
from node import Error, Node
node = Node()
deltas, last = [], [time.monotonic()]

@node.on("add")
def add(message):
    deltas.append(message["body"]["delta"])
    for other in node.ids:
        if other != node.id:
            node.send(other, {"type": "more", "delta": deltas[-1]})
    return {}

@node.on("more")
def more(message):
    if "deaf" not in sys.argv or node.id != "n2":
        deltas.append(message["body"]["delta"])
    return {}

@node.on("read")
def read(message):
    pause, last[0] = time.monotonic() - last[0], time.monotonic()
    return {"value": sum(deltas) + ("stale" in sys.argv and pause > 1.9)}

node.run()
"#;

fn final_reads_are_sent_once_to_every_node_after_the_wait() {
    let flags = "--time-limit 2 --rate 100 --node-count 3 --seed 1";
    let one_client = &format!("{flags} --concurrency 1");
    let [sound, stale, deaf] = each(
        COUNTER,
        [("g-counter", "", flags), ("g-counter", "stale", flags), ("g-counter", "deaf", one_client)],
    );
    // Only the first read after a pause is wrong.
    finds(&stale, "wrong-sum");
    ends_with(&deaf, 1, "from n2 at the end");
    assert_eq!(sound.status.code(), Some(0), "{}", told(&sound));
}

/// Correct nodes with the habits of other languages.
const UNUSUAL: &str = r#"
import itertools, json, os, sys, time
from node import Node
node = Node()
known, numbers = [], itertools.count(10**30)

@node.on("topology")
def topology(message):
    return {}

@node.on("broadcast")
def broadcast(message):
    for other in node.ids:
        node.send(other, {"type": "more", "message": message["body"]["message"]})
    return {}

@node.on("more")
def more(message):
    known.append((message["id"], time.monotonic(), message["body"]["message"]))
    return {}

@node.on("read")
def read(message):
    return {"messages": [value for _, at, value in known if at + 0.5 < time.monotonic()] or None}

@node.on("generate")
def generate(message):
    node.ask("lin-kv", {"type": "write", "key": "id", "value": next(numbers)})
    return {"id": node.ask("lin-kv", {"type": "read", "key": "id"})["value"]}

@node.on("echo")
def echo(message):
    return {"echo": message["body"]["echo"]}

if "streams" in sys.argv:
    # Every message is begun long before it is known.
    def send(to, body):
        os.write(1, json.dumps({"src": node.id, "dest": to, "body": body})[1:].encode() + b"\n{")
    node.send = send
    os.write(1, b"{")

node.run(threads=True)
"#;

fn what_maelstrom_accepts_is_accepted() {
    let partitions = "--time-limit 2 --rate 20 --node-count 3 --nemesis partition --nemesis-interval 0.5";
    let [null_lists, big_ids, cut_line, silent] = each(
        UNUSUAL,
        [
            ("broadcast", "", "--time-limit 1 --rate 50 --node-count 2 --topology tree"),
            ("unique-ids", "", "--time-limit 3 --rate 100 --node-count 1"),
            ("echo", "streams", "--time-limit 1 --rate 20 --node-count 1"),
            ("echo", "", partitions),
        ],
    );
    for output in [null_lists, big_ids, cut_line] {
        assert_eq!(output.status.code(), Some(0), "{}", told(&output));
    }
    ends_with(&silent, 0, "no messages were sent over the cut links");
}

/// A store on one node, with the mistake that its argument names.
const STORE: &str = r#"
import sys
from node import Error, Node
node = Node()
values = {}

def value(body):
    if body["key"] not in values:
        raise Error(20, "no such key")
    return values[body["key"]]

@node.on("read")
def read(message):
    return {"value": value(message["body"])}

@node.on("write")
def write(message):
    if "refuses" in sys.argv:
        raise Error(11, "later")
    if "forgets" not in sys.argv:
        values[message["body"]["key"]] = message["body"]["value"]
    return {}

@node.on("cas")
def cas(message):
    body = message["body"]
    assert isinstance(body["from"], int)
    if value(body) != body["from"] or "differs" in sys.argv:
        raise Error(22, "another value")
    values[body["key"]] = body["to"]
    return {}

node.run()
"#;

fn errors_of_a_store_are_observations() {
    let flags = "--time-limit 2 --rate 200 --node-count 1 --seed 1 --availability 0.5";
    let [sound, forgets, differs, refuses] =
        each(STORE, ["", "forgets", "differs", "refuses"].map(|mistake| ("lin-kv", mistake, flags)));
    assert_eq!(sound.status.code(), Some(0), "{}", told(&sound));
    finds(&forgets, "nonlinearizable");
    finds(&differs, "nonlinearizable");
    ends_with(&refuses, 2, "only 0 `write` were ok");
}

fn committed_offsets_are_checked() {
    let flags = "--time-limit 2 --rate 200 --node-count 1 --seed 1";
    let forgets = ("committed[key] = max(offset, committed.get(key, 0))", "committed[key] = -1");
    let runs_ahead = (
        "    log.append(body[\"msg\"])",
        "    log.append(body[\"msg\"]); committed[body[\"key\"]] = len(log)",
    );
    both(
        || is_found("kafka", "kafka", forgets, flags, "lost-commit"),
        || is_found("kafka", "kafka", runs_ahead, flags, "uncommitted-offset"),
    );
}

fn a_node_cannot_erase_a_protocol_error() {
    let bench = Bench::new("python")
        .with("echo.py", "node.run()", "print('Listening', flush=True)\nnode.run()")
        .with(
            "echo.py",
            "    return {\"echo\"",
            "    open('/dev/stderr', 'w').close()\n    return {\"echo\"",
        );
    ends_with(&bench.test("echo", "echo.py", "--time-limit 1 --rate 20 --node-count 1"), 1, "Listening");
}

/// All but the first node hand requests on as they came, and the first one answers whoever asked.
const HANDED_ON: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    if body["type"] == "init":
        own, first = body["node_id"], body["node_ids"][0]
    elif own != first:
        print(json.dumps({**message, "dest": first}), flush=True)
        continue
    answer = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": own, "dest": src, "body": answer}), flush=True)
"#;

fn a_request_may_be_answered_by_another_node() {
    let output = written(HANDED_ON).test("echo", "written.py", SHORT);
    assert_eq!(output.status.code(), Some(0), "{}", told(&output));
}

fn clocks_jump_and_drift_for_ordinary_programs() {
    let flags = "--time-limit 4 --rate 20 --node-count 1 --nemesis clock --nemesis-interval 1 --seed 3";
    // It asks for the time, or nobody could say that a clock was seen to be wrong.
    let clocked = ("    return {\"echo\"", "    import time; time.time()\n    return {\"echo\"");
    let output = Bench::new("python").with("echo.py", clocked.0, clocked.1).test("echo", "echo.py", flags);
    assert_eq!(output.status.code(), Some(0), "{}", told(&output));
    let document: Json = serde_json::from_slice(&output.stdout).unwrap();
    let faults = document["runs"][0]["faults"].as_array().unwrap();
    // Where no program can have a clock of its own, the fault is left out, and that is said.
    let left_out = told(&output).contains("skipping the fault `clock`");
    assert!(left_out || faults.iter().any(|fault| fault["effective"] == true), "{}", told(&output));
}

fn lin_kv() {
    passes("lin-kv", "lin_kv", "--time-limit 2 --rate 200 --node-count 3 --concurrency 2n");
    let flags = "--time-limit 4 --rate 400 --node-count 3 --concurrency 2n";
    is_found("lin-kv", "lin_kv", (r#"node.ask("lin-kv""#, r#"node.ask("seq-kv""#), flags, "nonlinearizable");
}

fn transactions() {
    let flags = "--time-limit 3 --rate 100 --node-count 3 --concurrency 2n --key-count 3";
    passes("txn-list-append", "txn", flags);
    passes("txn-rw-register", "txn", flags);
    let mistake = (
        r#"{"type": "cas", "key": "all", "from": before, "to": after, "create_if_not_exists": True}"#,
        r#"{"type": "write", "key": "all", "value": after}"#,
    );
    is_found("txn-list-append", "txn", mistake, flags, "list-append");
}

fn kafka() {
    let mistake = (r#"{"msgs": found}"#, r#"{"msgs": {k: v[1:] for k, v in found.items()}}"#);
    both(|| passes("kafka", "kafka", SHORT), || is_found("kafka", "kafka", mistake, SHORT, "unseen"));
}

/// Messages between the nodes are slow, so that some are on their way whenever the run ends.
fn an_interrupted_run_does_not_call_late_values_lost() {
    for (workload, node) in [("broadcast", "broadcast.py"), ("g-set", "g_set.py"), ("kafka", "kafka.py")] {
        let bench = Bench::new("python");
        let mut command =
            bench.command(workload, node, "--time-limit 60 --rate 100 --node-count 3 --latency 100");
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut progress = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        let served = progress.any(|line| line.contains("  main, "));
        kill(Pid::from_raw(child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
        let said = progress.collect::<Vec<_>>().join("\n");
        let output = child.wait_with_output().unwrap();
        assert_eq!((served, output.status.code()), (true, Some(130)), "{said}");
        assert!(said.contains(" operations: ") && !said.contains("INVALID"), "{workload}: {said}");
    }
}

fn a_line_that_is_no_message_is_named_with_its_node() {
    let bench =
        Bench::new("python").with("echo.py", "node.run()", "print('Listening', flush=True)\nnode.run()");
    let output = bench.test("echo", "echo.py", "--time-limit 1 --rate 20 --node-count 1");
    let text = told(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(text.contains("n0") && text.contains("invalid message") && text.contains("Listening"), "{text}");
}

/// Answers `echo` as its argument says.
const MALFORMED: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    reply = {"src": message["dest"], "dest": message["src"], "body": answer}
    if body["type"] == "echo":
        answer["echo"] = body["echo"]
        if "field" in sys.argv: answer["debug"] = True
        if "envelope" in sys.argv: reply["time"] = 3
        if "number" in sys.argv: del answer["in_reply_to"]
    print(json.dumps(reply), flush=True)
"#;

fn an_answer_of_another_form_is_named_with_its_node() {
    let bench = written(MALFORMED);
    let flags = "--time-limit 1 --rate 20 --node-count 1";
    let sound = bench.test("echo", "written.py", flags);
    assert_eq!(sound.status.code(), Some(0), "{}", told(&sound));
    for (mistake, named) in [("field", "`debug`"), ("envelope", "`time`"), ("number", "`in_reply_to`")] {
        let output = bench.test("echo", &format!("written.py {mistake}"), flags);
        let text = told(&output);
        assert_eq!(output.status.code(), Some(1), "{mistake}: {text}");
        assert!(text.contains("n0") && text.contains(named), "{mistake}: {text}");
    }
}

fn a_node_that_ends_by_itself_is_told_with_its_last_words_and_not_waited_for() {
    let mistake = (r#"return {"echo""#, r#"import os; os.write(2, b"no room left\n"); os._exit(3)  #"#);
    let bench = Bench::new("python").with("echo.py", mistake.0, mistake.1);
    let output = bench.test("echo", "echo.py", "--time-limit 1 --rate 20 --node-count 1");
    finds(&output, "unexpected-exit");
    let text = told(&output);
    assert!(text.contains("with code 3") && text.contains("no room left"), "{text}");
    assert!(text.contains("ended by itself on n0, and no watchdog"), "{text}");
}

fn a_node_that_cannot_run_is_refused_with_what_to_do() {
    let bench = Bench::new("python");
    let missing = bench.test("echo", "nobody.py", SHORT);
    assert_eq!(missing.status.code(), Some(254), "{}", told(&missing));
    let plain = bench.test("echo", "node.py", SHORT);
    assert!(told(&plain).contains("chmod +x"), "{}", told(&plain));
    let foreign = Bench::new("python").with("echo.py", "\n", "\r\n").test("echo", "echo.py", SHORT);
    assert_eq!(foreign.status.code(), Some(254), "{}", told(&foreign));
    assert!(told(&foreign).contains("Windows line endings"), "{}", told(&foreign));
}
