//! `fail` means that it certainly did not happen. Here every client asks a server that takes a change and then hangs
//! up, or never answers, or answers when nobody waits any more: none of them may say `fail`, and none may take an
//! answer for that of another operation.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value as Json, json};
use squall_cluster::ClientNet;
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::protocol::{Layout, NodeLayout, Target};
use squall_engine::recorder::{Recorder, RunClock};
use squall_engine::scheduler::{Stage, Worker, drive};
use squall_engine::seed::Seed;
use squall_engine::{Operation, Stop};
use squall_history::{Outcome, Value, runlog::read_log_file};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// What the server does once it has taken a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Then {
    HangsUp,
    IsSilent,
    AnswersLate,
}

/// How long a client waits where the server does not hang up, and after how long a late answer comes.
const PATIENCE: Duration = Duration::from_millis(300);
const LATE: Duration = Duration::from_millis(450);

/// Every kind of change: what it acts on, the function, its argument. Keys are 1.
const CHANGES: [(&str, &str, &str); 19] = [
    ("register", "write", "1"),
    ("register", "cas", "[1,2]"),
    ("set", "add", "1"),
    ("ids", "generate", "null"),
    ("lock", "acquire", "2000"),
    ("lock", "renew", "7"),
    ("lock", "release", "[5,7]"),
    ("lock", "write", "5"),
    ("watch", "change", "[[1,2]]"),
    ("append", "txn", r#"[["append",1,2]]"#),
    ("wr", "txn", r#"[["w",1,2]]"#),
    ("rows", "txn", r#"[["w",1,2]]"#),
    ("map", "write", "1"),
    ("map", "delete", "null"),
    ("map", "delete-range", r#"{"from":1,"to":3}"#),
    ("counter", "add", "1"),
    ("queue", "enqueue", "1"),
    ("queue", "dequeue", "null"),
    ("bank", "transfer", r#"{"from":0,"to":1,"amount":1,"opening":10}"#),
];

fn changes(target: &str) -> Vec<Operation> {
    let leases = [("lease", "grant", "4")].into_iter().filter(|_| target == "etcd");
    let all = CHANGES.into_iter().chain([("skew", "insert", "[1,null]")]).chain(leases);
    let value = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    all.map(|(on, f, argument)| Operation::new(&f.into(), 1.into(), value(argument)).on(on)).collect()
}

/// The answer to what only prepares a change; none for the change itself. Of all keys only the queue is there.
fn prepares(path: &str, body: &Json) -> Option<Json> {
    let held = |queue: bool| {
        if queue { json!({ "value": [1], "version": 3 }) } else { json!({ "value": null, "version": 0 }) }
    };
    match path.split('?').next()? {
        "/v3/lease/grant" => Some(json!({ "ID": "7", "TTL": "4" })),
        "/lease" => Some(json!({ "lease": 7 })),
        "/session" => Some(json!({ "session": 1 })),
        "/txn" => {
            let steps = body["then"].as_array()?;
            let reads = steps.iter().all(|step| step["op"] == "read" || step["op"] == "range");
            let results: Vec<Json> = steps.iter().map(|step| held(step["key"] == "q1")).collect();
            reads.then(|| json!({ "succeeded": true, "results": results, "version": 3 }))
        }
        "/v3/kv/range" => Some(json!({ "header": { "revision": "3" } })),
        "/v3/kv/txn" => {
            let range = |step: &Json| {
                let queue = step.get("request_range")?["key"] == "cTE=";
                let kv = json!([{ "key": "cTE=", "value": "WzFd", "mod_revision": "3" }]);
                Some(json!({ "response_range": { "kvs": if queue { kv } else { json!([]) } } }))
            };
            let responses: Vec<Json> =
                body["success"].as_array()?.iter().map(range).collect::<Option<_>>()?;
            Some(json!({ "header": { "revision": "3" }, "succeeded": true, "responses": responses }))
        }
        _ => None,
    }
}

/// One connection. Errors are its end.
async fn serve(stream: TcpStream, then: Then, taken: Arc<AtomicUsize>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let (mut line, mut head) = (String::new(), Vec::new());
        while stream.read_line(&mut line).await? > 2 {
            head.push(std::mem::take(&mut line));
        }
        let Some(path) = head.first().and_then(|first| first.split(' ').nth(1)) else { return Ok(()) };
        let length =
            head.iter().find_map(|h| h.to_lowercase().strip_prefix("content-length:")?.trim().parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body).await?;
        let answer = match prepares(path, &serde_json::from_slice(&body).unwrap_or_default()) {
            Some(answer) => answer,
            None => {
                taken.fetch_add(1, Ordering::SeqCst);
                match then {
                    Then::HangsUp => return Ok(()),
                    Then::IsSilent => std::future::pending::<()>().await,
                    Then::AnswersLate => tokio::time::sleep(LATE).await,
                }
                json!({ "version": 9, "ok": true, "succeeded": true, "header": { "revision": "9" } })
            }
        };
        let text = answer.to_string();
        let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", text.len());
        stream.write_all((head + &text).as_bytes()).await?;
    }
}

/// Whatever node is asked for, the server is there.
#[derive(Debug)]
struct Loopback(SocketAddr);

#[async_trait]
impl ClientNet for Loopback {
    async fn connect(&self, _: usize, _: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(self.0).await
    }
}

/// Each worker makes its own change, twice: the second time while the answer to the first is on its way.
#[derive(Debug)]
struct Twice(Vec<Operation>);

impl Generator for Twice {
    fn next(&mut self, ctx: &mut Context) -> Next {
        if ctx.index < 2 { Next::Op(self.0[ctx.worker].clone(), ctx.time) } else { Next::Done }
    }
}

async fn asked(target: Arc<dyn Target>, then: Then) {
    let name = target.name().to_owned();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let taken = Arc::new(AtomicUsize::new(0));
    let count = taken.clone();
    let server = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, then, count.clone()));
        }
    });
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("log");
    let operations = changes(&name);
    let workers = operations.len();
    let (recorder, writing) = Recorder::start(RunClock::start(), workers, &log, None).unwrap();
    let node = NodeLayout { name: "n1".into(), address: address.ip(), data_dir: "/".into() };
    let stage = Stage {
        target,
        net: Arc::new(Loopback(address)),
        layout: Arc::new(Layout { nodes: vec![node] }),
        recorder,
        stop: Stop::default(),
        seed: Seed(1),
        op_timeout: if then == Then::HangsUp { Duration::from_secs(30) } else { PATIENCE },
    };
    drive(&stage, Box::new(Twice(operations.clone())), Worker::all(workers, 1), None).await.unwrap();
    writing.finish().unwrap();
    server.abort();
    let (history, _) = read_log_file(&log).unwrap();
    assert_eq!(history.len(), 2 * workers);
    let wrong: Vec<String> = history
        .ops()
        .filter(|op| op.outcome != Outcome::Info)
        .map(|op| format!("{} {}: {:?}", operations[op.process as usize % workers].on, op.f, op.outcome))
        .collect();
    assert!(wrong.is_empty(), "{name}, whose server {then:?}, says more than it knows: {wrong:?}");
    if then == Then::HangsUp {
        assert_eq!(
            taken.load(Ordering::SeqCst),
            2 * workers,
            "{name}: every change came to the server, once"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_without_an_answer_is_never_a_failure() {
    let made = |name: &str, options: Json| {
        let kind = crate::targets().into_iter().find(|kind| kind.name == name).unwrap();
        (kind.build)(&options).unwrap()
    };
    for then in [Then::HangsUp, Then::IsSilent, Then::AnswersLate] {
        asked(made("etcd", Json::Null), then).await;
        asked(made("raftkv", Json::Null), then).await;
        asked(made("raftkv", json!({ "sessions": true })), then).await;
    }
}
