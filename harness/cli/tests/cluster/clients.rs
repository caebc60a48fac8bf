//! `fail` means that it certainly did not happen. Each example's client asks a server that takes a change and then
//! hangs up, or never answers, or answers late or in part: none may say `fail`, and none may ask twice. Nor may a client
//! say `ok` with something that the server did not say.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use squall_engine::protocol::Client as _;
use squall_engine::{Operation, Outcome};
use squall_history::Value;
use squall_targets::external::{ExternalClient, Hello, Host, Open, PROTOCOL, Program, Spec};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

/// What the server does once it has taken a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Then {
    HangsUp,
    IsSilent,
    AnswersLate,
    /// Hangs up before the last bytes of its answer.
    BreaksOff,
    Answers,
}

/// Longer than the time-out of most clients.
const LATE: Duration = Duration::from_millis(2500);
/// Longer than that of all.
const PATIENCE: Duration = Duration::from_secs(20);

/// What a server makes of the first request in what came.
enum Request {
    /// More has to come.
    Partly,
    /// It changes nothing, or only prepares a change: so many bytes, and the answer.
    Answer(usize, Vec<u8>),
    /// It is the change.
    Change(usize, Vec<u8>),
}

/// Just enough of a server to get a client to its change.
struct Server {
    /// The client's folder among the examples; the skeleton's has none.
    example: Option<&'static str>,
    greeting: &'static str,
    change: fn() -> Operation,
    read: fn(&[u8]) -> Request,
}

/// The examples whose clients use a driver, which Debian installs only for its own interpreter.
const WITH_DRIVER: [&str; 6] =
    ["galera", "patroni", "postgresql", "redis-cluster", "redis-sentinel", "valkey"];

/// A header, protocol 10, the version, a connection's number, a salt, capabilities, a character set and a status.
const MARIADB_GREETING: &str =
    "\x24\0\0\0\n10.\0\x01\0\0\0saltsalt\0\x01\x02\x21\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0";

const SERVERS: [Server; 15] = [
    Server { example: None, greeting: "", change: write, read: lines },
    Server { example: Some("toy-retry"), greeting: "", change: add, read: numbered_lines },
    Server { example: Some("redis-sentinel"), greeting: "", change: add, read: redis },
    Server { example: Some("nats-jetstream"), greeting: "INFO {}\r\n", change: add, read: nats },
    Server { example: Some("etcd-members"), greeting: "", change: write, read: http },
    Server { example: Some("zookeeper"), greeting: "", change: write, read: zookeeper },
    Server { example: Some("postgresql"), greeting: "", change: append, read: postgresql },
    Server { example: Some("redis-cluster"), greeting: "", change: add, read: redis },
    Server { example: Some("galera"), greeting: MARIADB_GREETING, change: append, read: mariadb },
    Server { example: Some("rabbitmq"), greeting: "", change: enqueue, read: amqp },
    Server { example: Some("kafka"), greeting: "", change: add, read: kafka },
    Server { example: Some("cassandra"), greeting: "", change: write, read: cassandra },
    Server { example: Some("valkey"), greeting: "", change: add, read: redis },
    Server { example: Some("etcd-transaction"), greeting: "", change: write, read: http },
    Server { example: Some("patroni"), greeting: "", change: add, read: primary },
];

fn write() -> Operation {
    Operation::new(&"write".into(), 1.into(), 5.into())
}

fn add() -> Operation {
    Operation::new(&"add".into(), 1.into(), 5.into()).on("set")
}

fn enqueue() -> Operation {
    Operation::new(&"enqueue".into(), 1.into(), 5.into()).on("queue")
}

fn append() -> Operation {
    let step = Value::list([Value::str("append"), 1.into(), 5.into()]);
    Operation::new(&"txn".into(), Value::Nil, Value::list([step])).on("append")
}

/// The first line of what came, with its end.
fn line(came: &[u8]) -> Option<&str> {
    let end = came.iter().position(|byte| *byte == b'\n')?;
    std::str::from_utf8(&came[..=end]).ok()
}

fn lines(came: &[u8]) -> Request {
    line(came).map_or(Request::Partly, |line| Request::Change(line.len(), b"ok\n".to_vec()))
}

fn numbered_lines(came: &[u8]) -> Request {
    let Some(line) = line(came) else { return Request::Partly };
    let number = line.split(' ').next().unwrap_or_default();
    Request::Change(line.len(), format!("{number}\n").into())
}

/// The element that is added, or the value that is written, comes last.
fn redis(came: &[u8]) -> Request {
    if came.ends_with(b"$1\r\n5\r\n") {
        Request::Change(came.len(), b":1\r\n".to_vec())
    } else {
        Request::Partly
    }
}

fn nats(came: &[u8]) -> Request {
    let Some(line) = line(came) else { return Request::Partly };
    let words: Vec<&str> = line.split_whitespace().collect();
    let ["PUB", subject, reply, length] = words[..] else { return Request::Answer(line.len(), Vec::new()) };
    let all = line.len() + length.parse::<usize>().expect("a length") + 2;
    if came.len() < all {
        return Request::Partly;
    }
    let answer = format!("MSG {reply} 1 9\r\n{{\"seq\":1}}\r\n").into_bytes();
    if subject.starts_with("$JS") { Request::Answer(all, answer) } else { Request::Change(all, answer) }
}

fn http(came: &[u8]) -> Request {
    let text = String::from_utf8_lossy(came);
    let Some((head, body)) = text.split_once("\r\n\r\n") else { return Request::Partly };
    let head_lines = head.lines().map(str::to_lowercase);
    let length =
        head_lines.filter_map(|l| l.strip_prefix("content-length: ")?.parse().ok()).next().unwrap_or(0);
    if body.len() < length {
        return Request::Partly;
    }
    Request::Change(head.len() + 4 + length, b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".to_vec())
}

/// A length, then as many bytes: first the session's, without a number, then a number and a kind (5 sets).
fn zookeeper(came: &[u8]) -> Request {
    let number = |at: usize| came.get(at..at + 4).and_then(|b| b.try_into().ok()).map(i32::from_be_bytes);
    let Some(length) = number(0).map(|length| 4 + length as usize).filter(|length| came.len() >= *length)
    else {
        return Request::Partly;
    };
    let packet = |bytes: &[u8]| [&(bytes.len() as i32).to_be_bytes()[..], bytes].concat();
    match (number(4), number(8)) {
        (Some(0), _) => Request::Answer(length, packet(&[0; 36])),
        (Some(id), Some(5)) => Request::Change(length, packet(&[&id.to_be_bytes()[..], &[0; 92]].concat())),
        other => panic!("the client asked for {other:?}"),
    }
}

/// The first packet has no letter. Nothing is done for good before COMMIT.
fn postgresql(came: &[u8]) -> Request {
    let letter = usize::from(came.first().is_some_and(|byte| *byte != 0));
    let length = came.get(letter..letter + 4).and_then(|b| b.try_into().ok()).map(u32::from_be_bytes);
    let Some(all) = length.map(|length| letter + length as usize).filter(|all| came.len() >= *all) else {
        return Request::Partly;
    };
    // libpq needs a session that is authenticated and has settings, and a command tag for each statement.
    let before: &[u8] = match letter {
        0 => b"R\0\0\0\x08\0\0\0\0S\0\0\0\x19client_encoding\0UTF8\0S\0\0\0\x12DateStyle\0ISO\0",
        _ => b"C\0\0\0\x07OK\0",
    };
    let ready = [before, &b"Z\0\0\0\x05I"[..]].concat();
    if came[..all].ends_with(b"COMMIT\0") { Request::Change(all, ready) } else { Request::Answer(all, ready) }
}

/// The same protocol: a server that is no standby, and statements that are transactions by themselves.
fn primary(came: &[u8]) -> Request {
    let Request::Answer(all, ready) = postgresql(came) else { return Request::Partly };
    let says = |word: &[u8]| came[..all].windows(word.len()).any(|part| part == word);
    // The description of a column of type `bool`, then a row.
    let row = b"T\0\0\0\x1a\0\x01r\0\0\0\0\0\0\0\0\0\0\x10\0\x01\xff\xff\xff\xff\0\0\
                D\0\0\0\x0b\0\x01\0\0\0\x01f";
    match says(b"INSERT") {
        true => Request::Change(all, ready),
        false if says(b"pg_is_in_recovery") => Request::Answer(all, [&row[..], &ready].concat()),
        false => Request::Answer(all, ready),
    }
}

/// Three bytes of length and a number, then as many bytes. Nothing is done for good before COMMIT.
fn mariadb(came: &[u8]) -> Request {
    let length = came.get(..3).map(|b| 4 + u32::from_le_bytes([b[0], b[1], b[2], 0]) as usize);
    let Some(all) = length.filter(|all| came.len() >= *all) else { return Request::Partly };
    let done = vec![7, 0, 0, came[3] + 1, 0, 0, 0, 2, 0, 0, 0];
    if came[..all].ends_with(b"COMMIT") { Request::Change(all, done) } else { Request::Answer(all, done) }
}

/// Frames: a kind (1 is a method, 3 the body of a message), a channel, a length, as many bytes, and an end.
fn amqp(came: &[u8]) -> Request {
    let method = |class: u8, method: u8| vec![1, 0, 1, 0, 0, 0, 4, 0, class, 0, method, 0xCE];
    if came.starts_with(b"AMQP") && came.len() >= 8 {
        return Request::Answer(8, method(10, 10));
    }
    let length = came.get(3..7).and_then(|b| b.try_into().ok()).map(|b| 8 + u32::from_be_bytes(b) as usize);
    let Some(all) = length.filter(|all| came.len() >= *all) else { return Request::Partly };
    let answer = match came[0] {
        3 => return Request::Change(all, method(60, 80)),
        1 => match (came[8], came[10]) {
            (10, 11) => method(10, 30),
            // The end of the greeting and the beginning of a message have no answer.
            (10, 31) | (60, 40) => Vec::new(),
            (class, asked) => method(class, asked + 1),
        },
        _ => Vec::new(),
    };
    Request::Answer(all, answer)
}

/// A length, then as many bytes: first the kind of request, of which 0 brings messages. An answer of zeros says that
/// all went well.
fn kafka(came: &[u8]) -> Request {
    let length = came.get(..4).and_then(|b| b.try_into().ok()).map(|b| 4 + u32::from_be_bytes(b) as usize);
    let Some(all) = length.filter(|all| came.len() >= *all) else { return Request::Partly };
    let done = [&[0, 0, 0, 32][..], &[0; 32]].concat();
    if came[4..6] == [0, 0] { Request::Change(all, done) } else { Request::Answer(all, done) }
}

/// Nine bytes with the kind (7 is a query) and a length, then as many bytes.
fn cassandra(came: &[u8]) -> Request {
    let length = came.get(5..9).and_then(|b| b.try_into().ok()).map(|b| 9 + u32::from_be_bytes(b) as usize);
    let Some(all) = length.filter(|all| came.len() >= *all) else { return Request::Partly };
    let done = vec![0x84, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 1];
    if came[4] == 7 { Request::Change(all, done) } else { Request::Answer(all, done) }
}

/// One connection. Errors are its end.
async fn serve(
    mut stream: TcpStream,
    server: &Server,
    then: Then,
    taken: &AtomicUsize,
) -> std::io::Result<()> {
    stream.write_all(server.greeting.as_bytes()).await?;
    let mut came = Vec::new();
    loop {
        let (length, answer) = match (server.read)(&came) {
            Request::Partly => {
                if stream.read_buf(&mut came).await? == 0 {
                    return Ok(());
                }
                continue;
            }
            Request::Answer(length, answer) => (length, answer),
            Request::Change(length, answer) => {
                taken.fetch_add(1, Ordering::SeqCst);
                match then {
                    Then::HangsUp => return Ok(()),
                    Then::IsSilent => std::future::pending::<()>().await,
                    Then::AnswersLate => tokio::time::sleep(LATE).await,
                    Then::BreaksOff => return stream.write_all(&answer[..answer.len() - 1]).await,
                    Then::Answers => {}
                }
                (length, answer)
            }
        };
        came.drain(..length);
        stream.write_all(&answer).await?;
    }
}

async fn started(server: &Server, folder: &Path) -> Program {
    // One after the other: a busy machine takes long over twenty interpreters at once.
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _turn = TURN.lock().await;
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples");
    let skeleton = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/skeleton");
    let cwd: PathBuf = server.example.map_or(skeleton, |name| examples.join(name));
    let has_driver = server.example.is_some_and(|name| WITH_DRIVER.contains(&name));
    let python = if has_driver { "/usr/bin/python3" } else { "python3" };
    let spec = Spec {
        name: "client".into(),
        argv: vec![python.into(), "client.py".into()],
        env: BTreeMap::new(),
        cwd,
    };
    let options = [("retry", "no"), ("transport", "tcp")].map(|(k, v)| (k.to_owned(), v.into()));
    let hello = Hello { protocol: PROTOCOL, target: "t".into(), options: options.into(), nodes: Vec::new() };
    let host = Host::Machine(folder.to_owned());
    Program::start(&host, &spec, "the client", &hello).await.expect("the client starts")
}

/// Returns the outcome, unless the client took too long.
async fn asked(server: &'static Server, then: Then) -> Option<Outcome> {
    let what = format!("{}, whose server {then:?}", server.example.unwrap_or("the skeleton"));
    let folder = tempfile::tempdir().expect("a folder");
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let port = listener.local_addr().expect("it is bound").port();
    let taken = Arc::new(AtomicUsize::new(0));
    let count = taken.clone();
    let serving = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let count = count.clone();
            tokio::spawn(async move { serve(stream, server, then, &count).await });
        }
    });
    let program = Arc::new(started(server, folder.path()).await);
    let open = Open { node: "n1".into(), host: "127.0.0.1".into(), port, bind: Some("127.0.0.1".into()) };
    let mut client = ExternalClient::open(program.clone(), &open, false).await.expect("it connects");
    let change = (server.change)();
    let said = tokio::time::timeout(PATIENCE, client.invoke(&change)).await;
    let said = said.map(|completion| completion.outcome);
    let fine = match then {
        Then::HangsUp | Then::BreaksOff => matches!(said, Ok(Outcome::Info)),
        Then::Answers => said.is_ok(),
        Then::IsSilent => matches!(said, Ok(Outcome::Info) | Err(_)),
        Then::AnswersLate => matches!(said, Ok(Outcome::Info | Outcome::Ok(_)) | Err(_)),
    };
    assert!(fine, "{what}, says {said:?}");
    assert_eq!(taken.load(Ordering::SeqCst), 1, "{what}: the change came to the server, once");
    assert_eq!(program.trouble(), None, "{what}");
    program.end().await;
    serving.abort();
    said.ok()
}

/// All at once: most of the time they wait.
pub async fn no_example_says_fail_without_an_answer() {
    let mut all = tokio::task::JoinSet::new();
    // Those that wait longest start first.
    for then in [Then::IsSilent, Then::AnswersLate, Then::HangsUp, Then::BreaksOff] {
        for server in &SERVERS {
            all.spawn(asked(server, then));
        }
    }
    all.join_all().await;
}

pub async fn no_example_misreads_an_answer() {
    static WARNS_AND_ANSWERS: Server = Server {
        example: Some("cassandra"),
        greeting: "",
        change: || Operation::new(&"read".into(), 1.into(), Value::Nil),
        read: |came| {
            let Request::Change(all, _) = cassandra(came) else { return cassandra(came) };
            // One warning; rows of one column `k.t.v`; one row with 42.
            let body = b"\0\x01\0\x04slow\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\x01k\0\x01t\0\x01v\0\x02\
                         \0\0\0\x01\0\0\0\x08\0\0\0\0\0\0\0\x2a";
            Request::Change(all, [&[0x84, 0x08, 0, 0, 8, 0, 0, 0, body.len() as u8][..], body].concat())
        },
    };
    static CANCELS_ITS_WAIT: Server = Server {
        example: Some("patroni"),
        greeting: "",
        change: add,
        read: |came| {
            let Request::Change(all, ready) = primary(came) else { return primary(came) };
            let body = b"SWARNING\0VWARNING\0C01000\0Mcanceling wait for synchronous replication\0\0";
            Request::Change(all, [&[b'N', 0, 0, 0, 4 + body.len() as u8][..], body, &ready].concat())
        },
    };
    const fn cuts_an_element(example: &'static str) -> Server {
        Server {
            example: Some(example),
            greeting: "",
            change: || Operation::new(&"read".into(), 1.into(), Value::Nil).on("set"),
            read: |came| match came.ends_with(b"s1\r\n") {
                true => Request::Change(came.len(), b"*1\r\n$3\r\n987\r\n".to_vec()),
                false => Request::Partly,
            },
        }
    }
    static REDIS: [Server; 3] =
        [cuts_an_element("redis-cluster"), cuts_an_element("redis-sentinel"), cuts_an_element("valkey")];
    assert_eq!(asked(&WARNS_AND_ANSWERS, Then::Answers).await, Some(Outcome::Ok(42.into())));
    assert_eq!(asked(&CANCELS_ITS_WAIT, Then::Answers).await, Some(Outcome::Info));
    for server in &REDIS {
        assert_eq!(asked(server, Then::BreaksOff).await, Some(Outcome::Info));
    }
}
