//! A thread that dies changes no exit code, so its report is all that shows it.

use serde_json::json;

use super::Project;
use super::parts::before_start;
use crate::support::only_run;

pub const REQUEST: &str = "bash -c 'exec 3<>/dev/tcp/db/7000; echo get 0 >&3; read <&3'";
const SCRIPT: &str = "/usr/bin/python3 -S {dir}/dies.py";

/// A script that runs a statement in a thread, and goes on.
fn dies(project: &Project, statement: &str) {
    let script = format!(
        "import sys, threading, time\ndef work():\n    {statement}\n\
         thread = threading.Thread(target=work)\nthread.start()\nthread.join()\nprint('done', file=sys.stderr)\n"
    );
    project.write("dies.py", &script);
}

pub fn a_dead_thread_of_a_node_is_a_crash() {
    const FLAGS: &str = "--seed 1 --seeds 1 --no-harms";
    let project = Project::with(
        "",
        json!({"test": {"workload": REQUEST, "pause": "50ms", "finally": format!("sleep 5; {REQUEST}")}}),
    );
    before_start(&project, &format!("{SCRIPT} & :"), &[]);
    dies(&project, "time.sleep(3); raise KeyError('order')");
    project.shows(&project.hunt(2, FLAGS), "KeyError");
    dies(&project, "time.sleep(3); raise ConnectionRefusedError()");
    project.shows(&project.hunt(0, FLAGS), "ConnectionRefusedError");
}

pub fn a_dead_thread_of_a_check_is_told() {
    for (key, statement, code, says) in [
        ("finally", "assert 0, 'lost'", 2, "had died: AssertionError: lost"),
        ("eventually", "assert 0", 2, "had died: AssertionError in work"),
        ("setup", "{}[7]", 2, "had died: KeyError: 7"),
        ("finally", "import os; os.kill(os.getpid(), 11)", 2, "Segmentation fault"),
        ("finally", "import os; os.system('chek')", 0, "chek: "),
        (
            "finally",
            "raise Exception('canceling statement due to statement timeout')",
            0,
            "exited with 0 after",
        ),
        ("finally", "raise TimeoutError", 0, "exited with 0 after an error"),
        ("finally", "assert 0, 'not yet'", 0, "not violated"),
    ] {
        let mut test =
            json!({"workload": REQUEST, "pause": "50ms", "wrong_answer": "lost", "outage": "not yet"});
        test[key] = format!("{SCRIPT}; {REQUEST}").into();
        let project = Project::with("", json!({ "test": test }));
        dies(&project, statement);
        let done = project.squall(code, "run campaign.yaml --provider simulated --seed 1");
        assert!(done.json.to_string().contains(says), "{}", done.json);
    }
}

pub fn a_printed_failure_leaves_no_verdict() {
    let caught = |statement| {
        format!(
            "import socket, traceback\nlink = socket.create_connection(('db', 7000))\nlink.send(b'get 0\\n')\nlink.recv(9)\n\
             try:\n    {statement}\nexcept Exception:\n    traceback.print_exc()\n"
        )
    };
    for (statement, code, says) in [
        ("print('FAIL: order 7')", 2, "printed a failure: FAIL: order 7"),
        ("print('Assertion failed: order 7')", 2, "printed a failure: Assertion failed"),
        ("print([AssertionError('order 7')])", 2, "printed a failure: [AssertionError"),
        ("print('  FAILED: AssertionError(7)')", 2, "printed a failure: FAILED"),
        (
            "print('TAP version 13\\nok 1 - orders\\n1..1\\nFAIL: order 7')",
            2,
            "printed a failure: FAIL: order 7",
        ),
        ("print('TAP version 13\\nok 1 - FAIL is refused\\n1..1')", 0, "not violated"),
        ("assert 0, 'order 7'", 2, "printed a failure: AssertionError"),
        ("print('TAP version 13\\nok 1 - no FAIL\\n1..1\\nFAIL: 7')", 2, "printed a failure: FAIL: 7"),
        ("print('FAIL: 10.0.0.1 lacks order 7')", 2, "printed a failure: FAIL: 10"),
        ("print('FAIL: 0 of 7')", 0, "after an error (FAIL: 0 of 7)"),
        ("assert 0, 'not yet'", 0, "not violated"),
        ("int('x')", 0, "exited with 0 after an error (ValueError"),
    ] {
        let test = json!({
            "workload": REQUEST, "pause": "50ms", "finally": SCRIPT, "wrong_answer": "FAIL", "outage": "not yet",
        });
        let project = Project::with("", json!({ "test": test }));
        project.write("dies.py", &caught(statement));
        let done = project.squall(code, "run campaign.yaml --provider simulated --seed 1");
        assert!(done.json.to_string().contains(says), "{}", done.json);
    }
}

pub fn a_dead_thread_of_a_verifier_leaves_no_verdict() {
    let project = Project::with("", json!({}));
    let test = json!({
        "write": "echo 1 > count; echo 1",
        "verify": format!("[ ! -f count ] || {SCRIPT}; ! read line || grep 1 count"),
        "crashes": ["kill"],
    });
    project.write("target.yaml", &json!({"name": "store", "test": test}).to_string());
    dies(&project, "int(open('count').read())");
    let done = project.squall(2, "run target.yaml");
    assert!(done.json.to_string().contains("had died (ValueError"), "{}", done.json);
}

pub fn a_withheld_failure_leaves_no_verdict() {
    const POOL: &str = "with futures.ThreadPoolExecutor(1) as pool: pool.submit";
    const THREAD: &str = "thread = threading.Thread(target=check); thread.start(); thread.join()";
    let died = "had died: AssertionError: lost";
    // Only later executions fail, when squall may have stopped listening to a command without cases.
    for (flags, statement, code, says) in [
        ("-c 'import late; late.Late().test()'", &*format!("{POOL}(check)"), 2, died),
        ("-m unittest -b late", THREAD, 2, died),
        ("-m unittest late", &format!("{POOL}(int, 'x')"), 0, "exited with 0 after an error (ValueError"),
        ("-m unittest late", &format!("{POOL}(check).exception()"), 0, "not violated"),
    ] {
        let workload = format!("/usr/bin/python3 {flags} && {REQUEST}");
        let project = Project::with("", json!({"test": {"workload": workload, "pause": "200ms"}}));
        let suite = format!(
            "import os, threading, unittest\nfrom concurrent import futures\n\
             is_first = not os.path.exists('/tmp/ran')\nopen('/tmp/ran', 'w').close()\n\
             def check():\n    assert is_first, 'lost'\n\
             class Late(unittest.TestCase):\n    def test(self):\n        {statement}\n"
        );
        project.write("late.py", &suite);
        let done = project.squall(code, "run campaign.yaml --provider simulated --seed 1");
        assert!(done.json.to_string().contains(says), "{}", done.json);
        let log = std::fs::read_to_string(only_run(&project.0.path().join("store")).join("tests.log"));
        let log = log.expect("a log of the tests");
        assert_eq!(log.contains("in check\n"), code == 2, "{log}");
    }
}
