//! Real test runners, started as people type them, against a server that is killed once.

use super::{PYTHON, Project, expect};

/// It answers 1. With the option `bug`, its first answer after a restart is 2.
const SERVER: &str = r#"import os, socket, sys
is_wrong = sys.argv[1] == "yes" and os.path.exists("started")
listener = socket.create_server(("0.0.0.0", 7000))
open("started", "w").close()
while True:
    peer, _ = listener.accept()
    try:
        if peer.recv(1):
            peer.sendall(b"2" if is_wrong else b"1")
            is_wrong = False
    except OSError:
        pass
    peer.close()
"#;

/// The suite in `files` has the cases `asks`, which asks the server, and `adds`, which does not.
fn check(provider: &str, command: &str, [asks, adds]: [&str; 2], files: &[(&str, &str)]) {
    let project = Project::new(files);
    project.write("server.py", SERVER);
    project.write(
        "target.yaml",
        &format!(
            "name: t\noptions: {{bug: 'no'}}\ntest: {{workload: {command}, pause: 1s}}\nroles:\n  db:\n    ports: {{a: 7000}}\n    \
             command: [{PYTHON}, -S, '{{dir}}/server.py', '{{option.bug}}']\n    ready: {{port: a}}\n"
        ),
    );
    let length = if provider == "local" { 20 } else { 3 };
    let run = |bug: &str| {
        let schedule = format!("time_limit: {length}s\nschedule: {{at: 0s, for: {length}s, fault: kill}}");
        project.campaign(provider, &format!("targets: [{{target.yaml: {{bug: '{bug}'}}}}]\n{schedule}"))
    };
    let sound = expect(&mut run("no"), 0, &["2 test cases:", &format!("{adds}: ")]);
    let line = sound.stderr.lines().find(|line| line.starts_with(&format!("    {asks}: ")));
    assert!(
        line.is_some_and(|line| line.contains("outage") && line.ends_with(" passed")),
        "{}",
        sound.stderr
    );
    expect(&mut run("yes"), 1, &[&format!("with a wrong answer in “{asks}”")]);
}

pub fn pytest(provider: &str) {
    let suite = "import socket\n\ndef test_asks():\n    with socket.create_connection(('db', 7000), timeout=5) as peer:\n        \
                 peer.sendall(b'?')\n        answer = peer.recv(1)\n    if not answer:\n        raise ConnectionError\n    \
                 assert answer == b'1'\n\ndef test_adds():\n    assert 1 + 1 == 2\n";
    check(provider, "pytest", ["test_db.py::test_asks", "test_db.py::test_adds"], &[("test_db.py", suite)]);
}

pub fn npm(provider: &str) {
    let suite = r#"const { test } = require("node:test"), assert = require("node:assert"), { once } = require("node:events");
        test("asks", async () => {
          const peer = require("node:net").connect(7000, "db");
          peer.on("end", () => peer.emit("error", new Error("connection closed"))).write("?");
          const [answer] = await once(peer, "data").finally(() => peer.destroy());
          assert.strictEqual(String(answer), "1");
        });
        test("adds", () => assert.strictEqual(1 + 1, 2));"#;
    let package = r#"{"scripts": {"test": "node --test"}}"#;
    check(
        provider,
        "npm test",
        ["test/db.test.js > asks", "test/db.test.js > adds"],
        &[("package.json", package), ("test/db.test.js", suite)],
    );
}

pub fn go(provider: &str) {
    let suite = r#"package shop

import ("net"; "testing")

func TestAsks(t *testing.T) {
	peer, err := net.Dial("tcp", "db:7000")
	if err != nil { t.Fatal(err) }
	defer peer.Close()
	answer := []byte("?")
	peer.Write(answer)
	if _, err := peer.Read(answer); err != nil { t.Fatalf("reading: %v", err) }
	if answer[0] != '1' { t.Errorf("got %s, want 1", answer) }
}

func TestAdds(t *testing.T) {}
"#;
    let files = [("go.mod", "module shop\n\ngo 1.18\n"), ("db_test.go", suite)];
    check(provider, "go test ./...", ["TestAsks", "TestAdds"], &files);
}

/// Nothing in the words of the first message says that it is a failure, and the second is about waiting.
pub fn a_clean_up_of_go_hides_no_error() {
    let suite = r#"package shop

import ("net"; "testing")

func TestAsks(t *testing.T) {
	peer, err := net.Dial("tcp", "db:7000")
	if err != nil { t.Fatal(err) }
	defer peer.Close()
	answer := []byte("?")
	peer.Write(answer)
	if _, err := peer.Read(answer); err != nil { t.Fatalf("reading: %v", err) }
	if answer[0] != '1' {
		t.Cleanup(func() { t.Error("deleting the order: context deadline exceeded") })
		t.SAY("the order is gone")
	}
}

func TestAdds(t *testing.T) {}
"#;
    let target = format!(
        "name: t\ntest: {{workload: go test ./..., pause: 1s}}\n\
         roles: {{db: {{ports: {{a: 7000}}, command: [{PYTHON}, -S, '{{dir}}/server.py', 'yes'], ready: {{port: a}}}}}}"
    );
    let project =
        Project::new(&[("go.mod", "module shop\n"), ("server.py", SERVER), ("target.yaml", &target)]);
    let keys = "targets: [target.yaml]\ntime_limit: 3s\nschedule: {at: 0s, for: 1s, fault: kill}";
    for (say, code, text) in [("Error", 2, "the order is gone"), ("Log", 0, "outage")] {
        project.write("db_test.go", &suite.replace("SAY", say));
        expect(&mut project.campaign("simulated", keys), code, &[text]);
    }
}

/// Each runner is only as much of one as a reporter needs to see its version.
pub fn an_unknown_version_gives_a_warning() {
    let project = Project::new(&[
        ("vitest/package.json", r#"{"name": "vitest", "version": "99.0.0"}"#),
        ("vitest/vitest.mjs", ""),
        ("_pytest/__init__.py", "__version__ = '99.0'"),
        ("_pytest/config.py", "def get_config(): pass"),
        ("server.py", SERVER),
    ]);
    let target = format!(
        "name: t\ntest: {{workload: \"node vitest/vitest.mjs && {PYTHON} -c 'import _pytest.config'\", pause: 200ms}}\n\
         roles: {{db: {{ports: {{a: 7000}}, command: [{PYTHON}, -S, '{{dir}}/server.py', 'no'], ready: {{port: a}}}}}}"
    );
    project.write("target.yaml", &target);
    let done =
        crate::support::finish(&mut project.campaign("simulated", "targets: [target.yaml]\ntime_limit: 1s"));
    for runner in ["vitest 99", "pytest 99"] {
        let warning = format!("warning: not tested: failures that {runner} retries");
        assert_eq!(done.stderr.matches(&warning).count(), 1, "{}", done.stderr);
    }
}
