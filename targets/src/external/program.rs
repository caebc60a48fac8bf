//! A running client program: sends requests and routes each response to its caller.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_engine::Error;
use squall_history::internal::refuse_rounded_integers;
use squall_history::{Meta, Value};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::sync::{Notify, OnceCell, oneshot};
use tokio::task::JoinHandle;

use super::PROTOCOL;
use super::host::{Handle, Host, Spec};
use super::log::{cut, flooded, last_words};
use super::message::{Answer, Assertion, Hello, Kind, OwnWorkload, Question, hello_line, quote, write_close};

/// The maximum length of a response line.
const LINE_BYTES_MAX: usize = 1 << 20;
/// The maximum number of bytes buffered for a program that does not read its input.
const UNREAD_BYTES_MAX: usize = 4 << 20;
/// How long a program may take to say hello: an interpreter with its libraries takes seconds on a busy machine.
const HELLO_LIMIT: Duration = Duration::from_secs(30);
/// The maximum number of cancelled requests tracked for late responses. Older ones are forgotten.
const EXPIRED_MAX: usize = 1 << 16;

/// Why a program is no longer usable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// It ended, or was ended.
    Died(String),
    /// It broke the protocol.
    Broke(String),
}

impl Trouble {
    /// The error message.
    pub fn text(&self) -> &str {
        match self {
            Trouble::Died(text) | Trouble::Broke(text) => text,
        }
    }
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reply {
    Ok(Option<Value>, Option<Box<Meta>>),
    /// A definite failure.
    Fail(Box<Meta>, Failure),
    Info(Box<Meta>),
    /// No response arrived, and none will.
    Lost(String),
    /// The question was not sent, so certainly nothing happened.
    Unsent(String),
}

/// What a `fail` says beside its error.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Failure {
    /// Whether the process's connection is no longer usable.
    pub closed: bool,
    /// Whether the client only knows that its connections from `bind` were not made.
    pub refused: bool,
}

/// A running client program.
#[derive(Debug)]
pub struct Program {
    shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
    next_process: AtomicU64,
    /// The client's self-description from the handshake.
    pub client: String,
    /// Functions that it says it can do; empty if it does not say.
    pub supports: Vec<String>,
    pub(crate) own: Option<OwnWorkload>,
}

/// What a program is told first, and who receives what it reports. An error of that function ends the program.
pub(crate) struct Greeting {
    pub line: Vec<u8>,
    pub listener: Listener,
}

/// What a program reports beside its answers.
pub(crate) enum Report<'a> {
    Assertion(Assertion),
    /// The user's own code has raised it, and the answer calls it an outage.
    Exception {
        place: &'a str,
        text: &'a str,
    },
}

type Listener = Box<dyn Fn(Report<'_>) -> Result<(), String> + Send + Sync>;

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    written: Notify,
    handle: Handle,
    /// Ensures that the program is stopped only once: a second stop could hit a new program with the same
    /// name.
    ended: OnceCell<()>,
    called: String,
    log: PathBuf,
}

/// The callback for the program's first failure.
struct Told(Box<dyn FnOnce(&Trouble) + Send>);

impl std::fmt::Debug for Told {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Told")
    }
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    out: Vec<u8>,
    /// The program's standard input; `None` once closed.
    pipe: Option<Arc<Sender>>,
    /// Whether the writer task may still be writing data that it took from `out`.
    writing: bool,
    waiting: HashMap<u64, Waiting>,
    expired: BTreeSet<u64>,
    forgotten: u64,
    trouble: Option<Trouble>,
    told: Option<Told>,
    answered: u64,
}

impl State {
    /// Writes buffered output without blocking. Returns true if all of it was written.
    fn write_now(&mut self) -> bool {
        let Some(pipe) = &self.pipe else { return false };
        if let Ok(count) = pipe.try_write(&self.out) {
            self.out.drain(..count);
        }
        self.out.is_empty()
    }
}

#[derive(Debug)]
struct Waiting {
    process: u64,
    needs_value: bool,
    answer: oneshot::Sender<Reply>,
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Kills the program once. Concurrent callers wait for that to finish.
    async fn end(&self) {
        self.ended.get_or_init(|| self.handle.end()).await;
    }

    /// Marks the program as failed and completes all pending requests with `Lost`. Only the first failure is
    /// kept.
    fn fall(&self, trouble: Trouble) {
        let (waiting, told) = {
            let mut state = self.state();
            state.trouble.get_or_insert_with(|| trouble.clone());
            state.pipe = None;
            (std::mem::take(&mut state.waiting), state.told.take())
        };
        if let Some(told) = told {
            (told.0)(&trouble);
        }
        for (_, waiting) in waiting {
            // The caller may have stopped waiting.
            waiting.answer.send(Reply::Lost(trouble.text().to_owned())).ok();
        }
        self.written.notify_one();
    }
}

impl Program {
    /// Starts a program and performs the handshake. `called` names it in messages, as in `the client of n1`.
    pub async fn start(host: &Host, spec: &Spec, called: &str, hello: &Hello) -> Result<Self, Error> {
        let greeting = Greeting { line: hello_line(hello, &[]), listener: Box::new(|_| Ok(())) };
        Program::greeted(host, spec, called, greeting).await
    }

    pub(crate) async fn greeted(
        host: &Host,
        spec: &Spec,
        called: &str,
        greeting: Greeting,
    ) -> Result<Self, Error> {
        let (conversation, handle) = host.start(spec).await?;
        let called = format!("{called} (`{}`)", spec.command());
        let pipe = |e| Error::io(format!("the pipes of {called}"), e);
        let mut stdin = Sender::from_owned_fd(conversation.stdin).map_err(pipe)?;
        let stdout = Receiver::from_owned_fd(conversation.stdout).map_err(pipe)?;
        let mut lines = Lines { stdout, buffer: Vec::new(), at: 0, scanned: 0 };
        let log = host.log(&spec.name);
        let greeted = tokio::time::timeout(HELLO_LIMIT, greet(&mut stdin, &mut lines, &greeting.line)).await;
        let problem = match greeted {
            Ok(Ok(answer)) => {
                let pipe = Arc::new(stdin);
                let state = Mutex::new(State { pipe: Some(pipe.clone()), ..State::default() });
                let shared =
                    Shared { state, written: Notify::new(), handle, ended: OnceCell::new(), called, log };
                let shared = Arc::new(shared);
                let tasks = vec![
                    tokio::spawn(write(shared.clone(), pipe)),
                    tokio::spawn(read(shared.clone(), lines, greeting.listener)),
                    tokio::spawn(watch(shared.clone())),
                ];
                return Ok(Program {
                    shared,
                    tasks,
                    next_process: AtomicU64::new(1),
                    client: answer.client.unwrap_or_default(),
                    supports: answer.supports,
                    own: answer.own,
                });
            }
            Ok(Err(Heard::End)) => format!("{} before it said hello", handle.exit().await),
            Ok(Err(Heard::Nonsense(text))) => format!("received the hello and {text}"),
            Err(_) => format!("did not answer the hello within {} s", HELLO_LIMIT.as_secs()),
        };
        handle.end().await;
        Err(Error::Target(format!("{called} {problem}{}", last_words(&log))))
    }

    /// Allocates a process ID.
    pub(super) fn process(&self) -> u64 {
        self.next_process.fetch_add(1, Ordering::Relaxed)
    }

    /// Why the program is unusable, or `None` if it is healthy.
    pub fn trouble(&self) -> Option<Trouble> {
        self.shared.state().trouble.clone()
    }

    /// Registers a failure callback. Calls it immediately if the program has already failed.
    pub fn on_trouble(&self, tell: impl FnOnce(&Trouble) + Send + 'static) {
        let mut state = self.shared.state();
        match state.trouble.clone() {
            None => state.told = Some(Told(Box::new(tell))),
            Some(trouble) => {
                drop(state);
                tell(&trouble);
            }
        }
    }

    /// How many questions it has answered.
    pub fn answered(&self) -> u64 {
        self.shared.state().answered
    }

    /// Fails all pending requests and kills the program.
    pub async fn end(&self) {
        self.shared.fall(Trouble::Died(format!("{} was stopped", self.shared.called)));
        self.shared.end().await;
    }

    /// Sends a request and waits for the response. Cancel-safe: a late response is ignored.
    pub(crate) async fn ask(&self, process: u64, question: &Question<'_>) -> Reply {
        let (id, answer) = match self.put(process, question) {
            Ok(sent) => sent,
            Err(why) => return Reply::Unsent(why),
        };
        let mut guard = Guard { shared: &self.shared, id: Some(id) };
        let reply = answer.await.unwrap_or_else(|_| Reply::Lost("squall dropped the request".into()));
        guard.id = None;
        reply
    }

    fn put(&self, process: u64, question: &Question<'_>) -> Result<(u64, oneshot::Receiver<Reply>), String> {
        let mut state = self.shared.state();
        if let Some(trouble) = &state.trouble {
            return Err(trouble.text().to_owned());
        }
        if state.out.len() > UNREAD_BYTES_MAX {
            let text = format!(
                "{} does not read its standard input: {} bytes are pending",
                self.shared.called,
                state.out.len()
            );
            return Err(text);
        }
        state.next += 1;
        let id = state.next;
        let (sender, receiver) = oneshot::channel();
        let needs_value = matches!(question, Question::Invoke(op) if op.read_only);
        state.waiting.insert(id, Waiting { process, needs_value, answer: sender });
        let idle = state.out.is_empty();
        question.write(process, id, &mut state.out);
        // The writer task batches concurrent requests. A lone request is written directly to save a task
        // switch.
        let alone = idle && !state.writing && state.waiting.len() == 1;
        let sent = alone && state.write_now();
        drop(state);
        if idle && !sent {
            self.shared.written.notify_one();
        }
        Ok((id, receiver))
    }

    /// Sends `close` for a process. This message has no response.
    pub(super) fn close(&self, process: u64) {
        let mut state = self.shared.state();
        if state.trouble.is_none() && state.out.len() <= UNREAD_BYTES_MAX {
            write_close(process, &mut state.out);
            drop(state);
            self.shared.written.notify_one();
        }
    }
}

impl Program {
    /// Closes the program's standard input to signal that no more requests will come.
    pub fn let_go(&self) {
        self.shared.state().pipe = None;
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.let_go();
    }
}

/// Marks a cancelled request as expired on drop, so that a late response is not a protocol error.
struct Guard<'a> {
    shared: &'a Shared,
    id: Option<u64>,
}

impl Drop for Guard<'_> {
    fn drop(&mut self) {
        let Some(id) = self.id else { return };
        let mut state = self.shared.state();
        if state.waiting.remove(&id).is_some() {
            state.expired.insert(id);
            if state.expired.len() > EXPIRED_MAX
                && let Some(oldest) = state.expired.pop_first()
            {
                state.forgotten = oldest;
            }
        }
    }
}

async fn write(shared: Arc<Shared>, pipe: Arc<Sender>) {
    let mut batch = Vec::new();
    loop {
        batch.clear();
        {
            let mut state = shared.state();
            if state.trouble.is_some() {
                return;
            }
            std::mem::swap(&mut state.out, &mut batch);
            state.writing = !batch.is_empty();
        }
        if batch.is_empty() {
            shared.written.notified().await;
        } else if write_all(&pipe, &batch).await.is_err() {
            // The reader task also notices the program's exit, and reports it.
            return;
        }
    }
}

async fn write_all(pipe: &Sender, mut bytes: &[u8]) -> std::io::Result<()> {
    while !bytes.is_empty() {
        pipe.writable().await?;
        match pipe.try_write(bytes) {
            Ok(count) => bytes = &bytes[count..],
            Err(e) if e.kind() == std::io::ErrorKind::WouldBlock => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}

async fn read(shared: Arc<Shared>, mut lines: Lines, listener: Listener) {
    let trouble = loop {
        match lines.next().await {
            Err(Heard::End) => {
                let text =
                    format!("{} {}{}", shared.called, shared.handle.exit().await, last_words(&shared.log));
                break Trouble::Died(text);
            }
            Err(Heard::Nonsense(text)) => break Trouble::Broke(format!("{} {text}", shared.called)),
            Ok(line) => {
                if let Err(text) = take(&shared, line, &listener) {
                    break Trouble::Broke(format!("{} {text}", shared.called));
                }
            }
        }
    };
    shared.fall(trouble);
    shared.end().await;
}

/// Ends a program that floods its log.
async fn watch(shared: Arc<Shared>) {
    let text = flooded(&shared.log).await;
    shared.fall(Trouble::Broke(format!("{} {text}", shared.called)));
    shared.end().await;
    cut(&shared.log);
}

/// Delivers a response to its caller. An error describes a protocol violation.
fn take(shared: &Shared, line: &[u8], listener: &Listener) -> Result<(), String> {
    let answer = parse(line)?;
    match answer.kind {
        Kind::Assert => {
            let invalid = |e| format!("sent an invalid assertion: {}: {e}", quote(line));
            return listener(Report::Assertion(serde_json::from_slice(line).map_err(invalid)?));
        }
        Kind::Error => {
            let error = answer.error.unwrap_or_default();
            return Err(format!(
                "has an error in its own code, which has ended the run:\n{}",
                error.trim_end()
            ));
        }
        Kind::Hello | Kind::Ok | Kind::Fail | Kind::Info => {}
    }
    let meta = |key: &str| answer.meta.as_ref()?.more.get(key)?.as_str();
    if let Some((place, text)) = meta("raised_in").zip(meta("raised")) {
        listener(Report::Exception { place, text })?;
        if matches!((&answer.kind, answer.id), (Kind::Info, None)) {
            return Ok(());
        }
    }
    let (Some(process), Some(id)) = (answer.process, answer.id) else {
        return Err(format!("answered without `process` and `id`: {}", quote(line)));
    };
    let waiting = {
        let mut state = shared.state();
        let Some(waiting) = state.waiting.remove(&id) else {
            if state.expired.remove(&id) || id <= state.forgotten || state.trouble.is_some() {
                return Ok(());
            }
            return Err(if id <= state.next {
                format!("answered request {id} twice, the second time: {}", quote(line))
            } else {
                format!("answered request {id}, which was never sent: {}", quote(line))
            });
        };
        state.answered += 1;
        waiting
    };
    let asked = waiting.process;
    let wrong = if process != asked {
        Some(format!(
            "answered request {id} for process {process}, but process {asked} sent it: {}",
            quote(line)
        ))
    } else if answer.kind == Kind::Ok && waiting.needs_value && answer.value.is_none() {
        Some(format!(
            "answered a read with `ok` and no `value` (use `null` for a missing key): {}",
            quote(line)
        ))
    } else if answer.kind == Kind::Hello {
        Some(format!("sent a hello instead of an answer: {}", quote(line)))
    } else {
        None
    };
    if let Some(wrong) = wrong {
        waiting.answer.send(Reply::Lost(wrong.clone())).ok();
        return Err(wrong);
    }
    let noted = |answer: Answer| {
        let mut meta = answer.meta.unwrap_or_default();
        meta.error = meta.error.take().or(answer.error);
        meta
    };
    let reply = match answer.kind {
        Kind::Ok => Reply::Ok(answer.value, answer.meta),
        Kind::Fail => {
            let failure = Failure { closed: answer.closed, refused: answer.refused };
            Reply::Fail(noted(answer), failure)
        }
        Kind::Info | Kind::Hello | Kind::Assert | Kind::Error => Reply::Info(noted(answer)),
    };
    // The caller may just have stopped waiting.
    waiting.answer.send(reply).ok();
    Ok(())
}

pub(super) fn parse(line: &[u8]) -> Result<Answer, String> {
    let answer: Answer = serde_json::from_slice(line).map_err(|e| {
        let hint = if line.first() == Some(&b'{') {
            String::new()
        } else {
            " (standard output is only for answers: print everything else to standard error)".to_owned()
        };
        format!("wrote a line that is not a valid answer: {}: {e}{hint}", quote(line))
    })?;
    if answer.value.as_ref().is_some_and(may_be_rounded) {
        refuse_rounded_integers(line).map_err(|why| format!("answered {}: {why}", quote(line)))?;
    }
    Ok(answer)
}

/// Whether a value has a float that may have been sent as an integer.
fn may_be_rounded(value: &Value) -> bool {
    match value {
        Value::List(items) => items.iter().any(may_be_rounded),
        Value::Map(pairs) => pairs.iter().any(|(_, item)| may_be_rounded(item)),
        scalar => scalar.as_float().is_some_and(|x| x.abs() >= i64::MAX as f64),
    }
}

async fn greet(stdin: &mut Sender, lines: &mut Lines, hello: &[u8]) -> Result<Answer, Heard> {
    stdin.write_all(hello).await.map_err(|_| Heard::End)?;
    let line = lines.next().await?;
    let answer = parse(line).map_err(Heard::Nonsense)?;
    match (answer.kind, answer.protocol) {
        (Kind::Hello, Some(PROTOCOL)) => Ok(answer),
        (Kind::Error, _) => Err(Heard::Nonsense(format!(
            "has an error in its own code:\n{}",
            answer.error.unwrap_or_default().trim_end()
        ))),
        (Kind::Hello, Some(other)) => Err(Heard::Nonsense(format!(
            "speaks version {other} of the protocol; this is version {PROTOCOL}"
        ))),
        _ => Err(Heard::Nonsense(format!(
            "did not answer with {{\"type\":\"hello\",\"protocol\":{PROTOCOL}}} but with: {}",
            quote(line)
        ))),
    }
}

enum Heard {
    End,
    Nonsense(String),
}

/// Reads lines from a pipe without copying each one.
struct Lines {
    stdout: Receiver,
    buffer: Vec<u8>,
    at: usize,
    scanned: usize,
}

impl Lines {
    async fn next(&mut self) -> Result<&[u8], Heard> {
        loop {
            if let Some(end) = self.buffer[self.scanned..].iter().position(|b| *b == b'\n') {
                let (from, to) = (self.at, self.scanned + end);
                self.at = to + 1;
                self.scanned = self.at;
                let line = &self.buffer[from..to];
                if line.iter().all(u8::is_ascii_whitespace) || squall_cluster::sdk::is_notice(line) {
                    continue;
                }
                return Ok(&self.buffer[from..to]);
            }
            self.scanned = self.buffer.len();
            if self.at > 0 {
                self.buffer.drain(..self.at);
                self.scanned -= self.at;
                self.at = 0;
            }
            if self.buffer.len() > LINE_BYTES_MAX {
                let (limit, seen) = (LINE_BYTES_MAX, quote(&self.buffer));
                return Err(Heard::Nonsense(format!("wrote a line longer than {limit} bytes: {seen}")));
            }
            self.buffer.reserve(64 << 10);
            match self.stdout.read_buf(&mut self.buffer).await {
                Ok(0) if self.buffer.iter().all(u8::is_ascii_whitespace) => return Err(Heard::End),
                Ok(0) => {
                    let seen = quote(&self.buffer);
                    return Err(Heard::Nonsense(format!("ended in the middle of a line: {seen}")));
                }
                Ok(_) => {}
                Err(_) => return Err(Heard::End),
            }
        }
    }
}
