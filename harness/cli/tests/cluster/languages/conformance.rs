//! What every package must answer. Each language has the same client in `fixture`.

use std::collections::BTreeSet;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};
use squall::history::Value;

use super::talk::Talk;
use super::{Language, PYTHON, shell};

pub fn all(language: Language, folder: &Path) {
    let arguments = ["-S", "server.py", "127.0.0.1", "0", "exact"];
    let mut server = Talk::start(Command::new(PYTHON).args(arguments).current_dir(folder));
    let port = server.hear();
    // One socket never answers, and the other refuses connections.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let deaf = tokio::net::TcpSocket::new_v4().expect("a socket");
    deaf.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let ports = [silent.local_addr(), deaf.local_addr()].map(|address| json!(address.expect("bound").port()));
    let nodes: Vec<Json> = [("server", &port), ("silent", &ports[0]), ("deaf", &ports[1])]
        .map(|(role, port)| json!({"name": role, "role": role, "address": "127.0.0.1", "ports": {"client": port}}))
        .into();

    let mut client = Talk::start(&mut shell(folder, &format!("exec {}", language.client)));
    client.tell(&json!({"type": "hello", "protocol": 1, "options": {"mode": "exact"}, "nodes": nodes}));
    let hello = client.hear();
    assert_eq!(hello["supports"], json!(["read", "write", "queue.dequeue", "delete"]));
    let own = json!({"operations": ["add", "echo", "act"], "eventually": ["it settles"], "final": ["audit"], "model": true});
    assert_eq!(hello["own"], own);
    client.tell(&json!({"type": "from the future", "name": 1}));

    let mut suite = Suite { client, port, processes: 0, accepted: Vec::new() };
    suite.connections();
    suite.values();
    suite.outcomes();
    suite.network();
    suite.source_address(&silent);
    suite.other_ways(language);
    suite.built_in_operations();
    suite.properties();
    suite.draws();
    suite.model();
    suite.mistakes(language);
    suite.branches(language);
    assert_eq!(suite.client.end(), Some(0), "it exits when its input ends, though a process still waits");
}

struct Suite {
    client: Talk,
    port: Json,
    processes: u64,
    accepted: Vec<TcpStream>,
}

fn ok(value: Json) -> Json {
    json!({"type": "ok", "value": value})
}

fn own(f: &str, key: impl Into<Json>, value: impl Into<Json>) -> Json {
    json!({"type": "invoke", "on": "own", "f": f, "key": key.into(), "value": value.into()})
}

/// Compares as squall does, for which 1.0 is 1.
#[track_caller]
fn assert_same(found: &Json, expected: &Json) {
    let value = |json: &Json| serde_json::from_value::<Value>(json.clone()).expect("a value");
    assert_eq!(value(found), value(expected));
}

impl Suite {
    fn open_on(&mut self, node: &str) -> Json {
        self.processes += 1;
        self.ask(json!({"type": "open", "node": node, "host": "127.0.0.1", "port": self.port, "bind": "127.0.0.1"}))
    }

    /// Asks the latest process, which must assert nothing.
    fn ask(&mut self, request: Json) -> Json {
        let (assertions, answer) = self.client.ask(self.processes, request);
        assert_eq!(assertions, [(); 0].map(Json::from));
        answer
    }

    fn act(&mut self, what: &str, value: impl Into<Json>) -> Json {
        self.ask(own("act", what, value))
    }

    fn connections(&mut self) {
        assert_eq!(self.open_on("refusing"), json!({"type": "fail", "error": "not now"}));
        assert_eq!(self.open_on("server"), json!({"type": "ok"}));
        let (assertions, answer) = self.client.ask(self.processes, json!({"type": "setup"}));
        assert_eq!(
            json!([assertions[0]["kind"], assertions[0]["name"], answer]),
            json!(["sometimes", "set up", {"type": "ok"}])
        );
        assert_eq!(self.act("node", ()), ok(json!(["server", "server", "127.0.0.1", self.port, 3, "exact"])));
        self.client.tell(&json!({"type": "close", "process": self.processes}));
        assert_eq!(self.client.hear()["name"], "closed");

        // This process never answers, and must not hold up the others.
        self.open_on("server");
        let mut wait = own("act", "wait", ());
        (wait["process"], wait["id"]) = (self.processes.into(), 1_000_000.into());
        self.client.tell(&wait);
        self.open_on("server");
    }

    fn values(&mut self) {
        let value = json!([
            i64::MAX, i64::MIN, (1i64 << 53) + 1, 0.1 + 0.2, 1.0, -2.5e-7, 1e300, 5e-324, "1.5", "9007199254740993",
            "é😀\u{2028}\n\"<", null, true, [], {}, {"a": [{"7": 0.5}]}, "long".repeat(50_000),
        ]);
        let answer = self.ask(own("echo", 7, value.clone()));
        assert_same(&answer, &json!({"type": "ok", "value": value, "meta": {"key": 7}}));
        assert_eq!(self.act("print", ()), ok(Json::Null));
    }

    fn outcomes(&mut self) {
        assert_eq!(self.act("end", "fail"), json!({"type": "fail", "error": "refused"}));
        assert_eq!(self.act("end", "info"), json!({"type": "info", "error": "unclear"}));
        for (tries, outcome) in
            [(["fail", "fail"], "fail"), (["info", "fail"], "info"), (["info", "ok"], "ok")]
        {
            let answer = self.act("retry", tries.to_vec());
            let recorded = [0, 1].map(|at| answer["meta"]["attempts"][at]["outcome"].clone());
            assert_eq!(json!([answer["type"], recorded]), json!([outcome, tries]));
        }
    }

    fn network(&mut self) {
        let refused = self.act("connect", vec!["deaf"]);
        assert_eq!(
            json!([refused["type"], refused["closed"], refused["refused"]]),
            json!(["fail", true, true])
        );
        assert_eq!(self.act("connect to all", vec!["deaf", "deaf"])["type"], "fail");
        assert_eq!(
            self.act("connect", vec!["server", "deaf"])["type"],
            "info",
            "the first may have had an effect"
        );
        assert_eq!(
            self.act("connect to all", vec!["deaf", "server"])["type"],
            "info",
            "and so may a later one"
        );
        assert_eq!(self.act("retry, then connect", vec!["server", "deaf", "deaf"])["type"], "info");
        for status in [200, 302, 404] {
            assert_eq!(self.act("http", format!("/{status}")), ok(json!([status, {"a": 1.5}])));
        }
        for path in ["/503", "/hang-up"] {
            assert_eq!(self.act("http", path)["type"], "info");
        }
    }

    /// Connections to other nodes are from `bind` too, or squall would take them for those of a driver.
    fn source_address(&mut self, silent: &TcpListener) {
        const BIND: &str = "127.0.0.2";
        self.processes += 1;
        self.ask(
            json!({"type": "open", "node": "server", "host": "127.0.0.1", "port": self.port, "bind": BIND}),
        );
        assert_eq!(self.act("connect", vec!["silent"])["type"], "ok");
        silent.set_nonblocking(true).expect("a socket");
        // An earlier process still waits on its connection, which must stay open.
        let all = Vec::from_iter(std::iter::from_fn(|| silent.accept().ok()));
        assert!(all.iter().any(|(_, from)| from.ip().to_string() == BIND), "{all:?}");
        self.accepted.extend(all.into_iter().map(|(connection, _)| connection));
    }

    /// An operation may have sent something before its refusal: on its process's connection, or through a library.
    fn other_ways(&mut self, language: Language) {
        // Node.js announces the connections of drivers.
        for node in
            ["connecting", "driving"].into_iter().take(if language.name == "javascript" { 1 } else { 2 })
        {
            self.open_on(node);
            assert_eq!(self.act("connect", vec!["deaf"])["type"], "info", "{node}");
        }
        // Java has no hook for the connections of libraries, and Go only one for HTTP.
        let (keeping, ways) = match language.name {
            "java" => (&["keep"][..], &[][..]),
            "go" => (&["keep"][..], &["fetch, then connect"][..]),
            _ => (&["keep", "keep in a library"][..], &["fetch, then connect", "spawn, then connect"][..]),
        };
        for act in keeping {
            self.open_on("server");
            assert_eq!(self.act(act, ())["type"], "ok");
            self.open_on("server");
            assert_eq!(self.act("connect", vec!["deaf"])["type"], "info", "{act}: any process may use it");
            assert_eq!(self.act("let go", ())["type"], "ok");
            assert_eq!(self.act("connect", vec!["deaf"])["type"], "fail", "{act}: it is closed");
        }
        for act in ways {
            let answer = self.act(act, ());
            assert!(answer["type"] == "info" && answer["error"].to_string().contains("to deaf"), "{answer}");
        }
        assert_eq!(self.act("connect", vec!["deaf"])["type"], "fail", "other operations stay certain");
    }

    /// One branch of an operation connects, and another is refused. Threads and late branches belong to no known operation, so
    /// this changes all later refusals.
    fn branches(&mut self, language: Language) {
        self.open_on("server");
        if language.name == "go" {
            for key in ["k0", "k1"] {
                let expected = json!({"raised_in": "`act`", "raised": format!("{key} is missing")});
                assert_eq!(self.act("own error", key)["meta"], expected);
            }
            assert_eq!(self.act("retry beside a connection", ())["type"], "info");
        }
        if ["javascript", "go"].contains(&language.name) {
            let (outcome, late) = (self.act("connect late", ()), self.act("was late", ()));
            assert_ne!(json!([outcome["type"], late["value"][0]]), json!(["fail", "connected"]));
            assert_eq!(late["value"][1], "connected", "nothing is stopped for good");
        }
        for roles in [["deaf", "server"], ["server", "deaf"]] {
            assert_eq!(self.act("connect at once", roles.to_vec())["type"], "info", "{roles:?}");
        }
        assert_eq!(self.act("connect", vec!["deaf"])["type"], "info", "something else has connected before");
    }

    fn built_in_operations(&mut self) {
        for (on, f, value, read_only, answer) in [
            ("register", "read", None, true, ok(Json::Null)),
            ("register", "write", Some(1), false, json!({"type": "ok"})),
            ("register", "write", None, false, ok("deleted".into())),
            ("queue", "dequeue", None, false, ok(Json::Null)),
        ] {
            let request =
                json!({"type": "invoke", "on": on, "f": f, "key": 1, "value": value, "read_only": read_only});
            assert_eq!(self.ask(request), answer, "{on}.{f}");
        }
    }

    fn properties(&mut self) {
        let (assertions, answer) = self.client.ask(self.processes, own("act", "violate", ()));
        let violation = |name, details, operations: &[u8]| json!({"type": "assert", "kind": "always", "name": name, "holds": false, "details": details, "operations": operations});
        assert_eq!(assertions, vec![violation("it holds", "on purpose", &[]); 10]);
        assert_eq!(answer["meta"]["violated"][0], "it holds");

        let part = |index: u8, f: &str, outcome: &str, result: f64| {
            let op = json!({
                "index": index, "process": 40 + index, "f": f, "key": 1, "value": 0.5, "outcome": outcome,
                "result": (outcome == "ok").then_some(result), "start": 1, "end": 2,
                "meta": (f == "echo").then(|| json!({"key": 1})),
            });
            json!({"type": "history", "operations": [op]})
        };
        let evaluate = |name| json!({"type": "evaluate", "name": name});
        assert_eq!(self.ask(evaluate("audit")), ok(json!({"asserted": false})));
        self.ask(part(0, "echo", "ok", 0.5));
        self.ask(part(1, "echo", "ok", 0.25));
        self.ask(part(2, "echo", "info", 0.0));
        assert_eq!(self.ask(evaluate("it settles")), ok(true.into()));
        let (assertions, answer) = self.client.ask(self.processes, evaluate("audit"));
        assert_eq!((&assertions[0]["holds"], answer), (&json!(true), ok(json!({"asserted": true}))));
        assert_eq!(assertions[1..], [violation("values stay", "of process 41", &[1])]);
        self.ask(part(3, "act", "info", 0.0));
        assert_eq!(self.ask(evaluate("it settles")), ok(json!({"details": "1 stuck", "operations": [3]})));
        self.ask(part(4, "act", "fail", 0.0));
        assert_eq!(self.ask(evaluate("it settles"))["type"], "info");
    }

    fn draws(&mut self) {
        let mut draw = |n: i64| {
            let request =
                json!({"type": "generate", "seed": i64::MAX - n * 7919, "worker": n % 4, "index": n / 4});
            self.client.ask(0, request).1["value"].take()
        };
        let drawn: Vec<Json> = (0..500).map(&mut draw).collect();
        assert_eq!(
            drawn[..20],
            (0..20).map(&mut draw).collect::<Vec<_>>(),
            "a draw depends only on its request"
        );
        let distinct = |f: &str, field: &str| {
            let of: Vec<&Json> = drawn.iter().filter(|op| op["f"] == f).collect();
            assert!(of.iter().all(|op| op["read_only"] == (f == "echo")));
            assert_eq!(of.iter().map(|op| op[field].to_string()).collect::<BTreeSet<_>>().len(), of.len());
            of.len()
        };
        // The weights are 3, 1 and 1.
        let counts = (distinct("add", "value"), distinct("echo", "key"));
        assert!(matches!(counts, (260..340, 70..130)), "{counts:?}");
        for (n, whole) in (0..20).zip(&drawn) {
            let request = json!({"type": "generate", "seed": i64::MAX - n * 7919, "worker": n % 4, "index": n / 4, "only": ["echo"]});
            let op = self.client.ask(0, request).1["value"].take();
            assert_eq!((&op["f"], &op["key"]), (&whole["f"], &whole["key"]));
            assert!(op["f"] != "add" || op["value"].is_null(), "a discarded operation has drawn {op}");
        }
    }

    fn model(&mut self) {
        assert_eq!(self.client.ask(0, json!({"type": "init"})).1, ok(json!([0])));
        for (state, value, result, states) in [
            (0.1, 0.2, json!(0.1 + 0.2), json!([0.1 + 0.2])),
            (0.1, 0.2, json!(0.3), json!([])),
            (0.5, 0.5, json!(1), json!([1])),
            (0.5, 1.0, json!("1.5"), json!([])),
            (0.5, 0.25, Json::Null, json!([0.75, 0.5])),
        ] {
            let outcome = if result.is_null() { "info" } else { "ok" };
            let operation =
                json!({"f": "add", "key": null, "value": value, "outcome": outcome, "result": result});
            let (_, answer) =
                self.client.ask(0, json!({"type": "step", "state": state, "operation": operation}));
            assert_same(&answer, &ok(states));
        }
    }

    /// A bug of the test must not become an outcome.
    fn mistakes(&mut self, language: Language) {
        let mut mistakes = vec![("mistake", "workload."), ("nan", "JSON")];
        if language.name == "python" {
            mistakes.push(("function", "the result of a condition"));
            mistakes.extend(["cleanup", "rollback"].map(|it| (it, "AssertionError")));
            mistakes.extend([("lookup", "KeyError"), ("parse", "TypeError")]);
            let [cut, garbled] = ["", "{]"].map(|text| self.act("parse", text));
            assert_eq!((&cut["type"], &garbled["type"]), (&json!("info"), &json!("info")));
            assert!(
                cut["meta"]["raised_in"].is_null() && garbled["meta"]["raised_in"].is_string(),
                "{garbled}"
            );
            assert_eq!(self.act("handled", ())["type"], "fail");
            assert_eq!(self.act("refused", ())["type"], "fail");
            assert_eq!(self.act("declared", ())["type"], "info");
        }
        if language.name == "javascript" {
            mistakes.extend([("promise", "true or false"), ("set", "not JSON"), ("error", "squall.Info")]);
            mistakes.push(("cleanup", "AssertionError"));
            assert_eq!(self.act("fetch", ())["type"], "info");
            assert_eq!(self.act("disposal", ())["type"], "info");
        }
        if language.name == "java" {
            let answer = self.act("thread", ());
            assert!(answer["type"] == "error" && answer.to_string().contains("Squall.always"), "{answer}");
            // That process never answers again.
            self.open_on("server");
            for exception in ["sql", "unchecked", "wrapped", "cut"] {
                let answer = self.act("end", exception);
                let may_be_check = ["sql", "unchecked"].contains(&exception);
                assert_eq!(answer["type"], "info", "{exception}");
                assert_eq!(answer["meta"]["raised_in"].is_string(), may_be_check, "{answer}");
            }
            mistakes.extend([
                ("set", "not JSON"),
                ("equals", "never equals"),
                ("error", "squall.Info"),
                ("future", "AssertionError"),
            ]);
        }
        for (mistake, says) in mistakes {
            let answer = self.act(mistake, ());
            let text = answer["error"].as_str().unwrap_or_default();
            assert!(answer["type"] == "error" && text.contains(says), "{mistake}: {answer}");
        }
        // After a failed `echo`, the audit asks for a misspelt operation.
        let failed = json!({"index": 5, "process": 1, "f": "echo", "outcome": "fail", "start": 1, "end": 2});
        self.ask(json!({"type": "history", "operations": [failed]}));
        let answer = self.ask(json!({"type": "evaluate", "name": "audit"}));
        let text = answer["error"].as_str().unwrap_or_default();
        assert!(answer["type"] == "error" && text.contains("no operation is named `ehco`"), "{answer}");
    }
}
