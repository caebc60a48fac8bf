//! The checks that `check-client` runs against a client program.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::Serialize;
use squall_engine::protocol::Client;
use squall_engine::{Operation, Outcome};
use squall_history::Value;
use squall_targets::external::{ExternalClient, Hello, Host, Open, Program, Spec, Trouble};

use super::server::{Mode, Server};

/// The timeout for replies that do not depend on a server.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);
/// How long to watch the client while the server does not reply.
const SILENCE: Duration = Duration::from_secs(6);
/// The total number of operations in the concurrency check.
const MANY: usize = 200;

/// The result of one check.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Graded {
    pub name: &'static str,
    pub result: Mark,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Mark {
    Pass,
    Fail,
    Skipped,
}

/// State for a client that runs a separate program for each process.
pub(super) struct PerProcess<'a> {
    pub host: &'a Host,
    pub spec: &'a Spec,
    pub hello: &'a Hello,
    pub started: Mutex<Vec<Arc<Program>>>,
}

pub(super) struct Exam<'a> {
    pub program: &'a Arc<Program>,
    pub per_process: Option<PerProcess<'a>>,
    pub server: &'a Server,
    /// The address that processes connect from.
    pub bind: IpAddr,
    /// Whether the test server forwards to a real one, given by `--server`.
    pub real: bool,
    /// How many requests a write needs. The last one makes it take effect.
    pub requests: usize,
    pub findings: Vec<Graded>,
}

impl Exam<'_> {
    fn found(&mut self, name: &'static str, result: Mark, text: impl Into<String>) {
        self.findings.push(Graded { name, result, text: text.into() });
    }

    fn place(&self, refused: bool) -> Open {
        // Nobody listens on port 1.
        let port = if refused { 1 } else { self.server.address.port() };
        let host = self.server.address.ip().to_string();
        Open { node: "n1".into(), host, port, bind: Some(self.bind.to_string()) }
    }

    /// The program that serves a new process.
    async fn next_program(&self) -> Result<Arc<Program>, String> {
        let Some(own) = &self.per_process else { return Ok(self.program.clone()) };
        // Program names must be unique per host.
        let spec = Spec { name: format!("{}-{}", own.spec.name, self.programs().len()), ..own.spec.clone() };
        let program = Program::start(own.host, &spec, "the client", own.hello).await;
        let program = Arc::new(program.map_err(|e| e.to_string())?);
        own.started.lock().unwrap_or_else(PoisonError::into_inner).push(program.clone());
        Ok(program)
    }

    /// Every program that was started.
    pub fn programs(&self) -> Vec<Arc<Program>> {
        let own = self
            .per_process
            .iter()
            .flat_map(|own| own.started.lock().unwrap_or_else(PoisonError::into_inner).clone());
        own.chain([self.program.clone()]).collect()
    }

    async fn open(&self) -> Result<ExternalClient, String> {
        let (place, program) = (self.place(false), self.next_program().await?);
        match tokio::time::timeout(REPLY_TIMEOUT, ExternalClient::open(program, &place, false)).await {
            Ok(Ok(client)) => Ok(client),
            Ok(Err(e)) => Err(e.to_string()),
            Err(_) => Err(format!("no answer to `open` within {} s", REPLY_TIMEOUT.as_secs())),
        }
    }

    /// Runs all checks in order. Stops once the client violates the protocol.
    pub async fn sit(&mut self) {
        match self.open().await {
            Ok(client) => {
                self.found("open", Mark::Pass, "a process was opened");
                self.many().await;
                self.silence(client).await;
                self.hang_up().await;
            }
            Err(why) if self.real => self.found("open", Mark::Fail, why),
            Err(why) => {
                let text =
                    format!("{why}; if `open` needs a reply from a server, pass a running one with --server");
                self.found("open", Mark::Skipped, text);
                self.apart().await;
            }
        }
        match self.programs().iter().find_map(|program| program.trouble()) {
            Some(Trouble::Broke(text) | Trouble::Died(text)) => self.found("protocol", Mark::Fail, text),
            None => self.found("protocol", Mark::Pass, "every reply matched a request"),
        }
    }

    /// A mutating operation that the client supports, if any.
    fn change(&self) -> Option<Operation> {
        let key = || Value::Int(1);
        let append = Value::list([Value::list([Value::str("append"), key(), key()])]);
        let write = Value::list([Value::list([Value::str("w"), key(), key()])]);
        let known = [
            ("write", Operation::new(&"write".into(), key(), 1.into())),
            ("set.add", Operation::new(&"add".into(), key(), 1.into()).on("set")),
            ("append.txn", Operation::new(&"txn".into(), Value::Nil, append).on("append")),
            ("wr.txn", Operation::new(&"txn".into(), Value::Nil, write).on("wr")),
        ];
        known.into_iter().find(|(f, _)| self.program.supports.iter().any(|s| s == f)).map(|(_, op)| op)
    }

    /// Runs operations from several processes concurrently. Each must get a reply with its own ID.
    async fn many(&mut self) {
        let Some(op) = self.change().filter(|_| self.real) else {
            let text = "needs a running server (--server) and `supports` in the client's hello";
            return self.found("numbers", Mark::Skipped, text);
        };
        let mut tasks = tokio::task::JoinSet::new();
        for _ in 0..4 {
            let Ok(mut client) = self.open().await else {
                return self.found(
                    "numbers",
                    Mark::Fail,
                    "a second process could not be opened while the first was open",
                );
            };
            let op = op.clone();
            tasks.spawn(async move {
                let mut answered = 0;
                for _ in 0..MANY / 4 {
                    answered +=
                        usize::from(tokio::time::timeout(REPLY_TIMEOUT, client.invoke(&op)).await.is_ok());
                }
                answered
            });
        }
        let answered: usize = tasks.join_all().await.into_iter().sum();
        let text = format!("{answered} of {MANY} operations of four processes were answered");
        self.found("numbers", if answered == MANY { Mark::Pass } else { Mark::Fail }, text);
    }

    /// Counts the requests that `op` sends. Only the last one can make the outcome indeterminate, because an
    /// uncommitted transaction may safely fail. Measures the second invocation, since the first may include lookups.
    async fn count(&mut self, client: &mut ExternalClient, op: &Operation) {
        if self.real {
            for _ in 0..2 {
                self.server.behave(Mode::Pass, 0);
                let _ = tokio::time::timeout(REPLY_TIMEOUT, client.invoke(op)).await;
            }
            self.requests = self.server.seen().max(1);
        }
    }

    /// Checks that a request without a reply gives neither `ok` nor `fail`, and does not block other processes.
    async fn silence(&mut self, mut client: ExternalClient) {
        let Some(op) = self.change() else {
            let text = "`supports` in the client's hello lists no operation that this check can use: write, \
             set.add, …";
            return self.found("silence", Mark::Skipped, text);
        };
        self.count(&mut client, &op).await;
        self.server.behave(Mode::Silent, self.requests - 1);
        let asked = tokio::spawn(async move { tokio::time::timeout(SILENCE, client.invoke(&op)).await });
        // Wait until the server holds this request before testing another process.
        let begun = tokio::time::Instant::now();
        while !self.server.has_held() && !asked.is_finished() && begun.elapsed() < REPLY_TIMEOUT {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        self.apart().await;
        let answer = asked.await.ok().and_then(Result::ok);
        let arrived = self.server.has_held();
        let (mark, text) = match answer.map(|a| a.outcome) {
            _ if !arrived => (Mark::Skipped, "the request did not arrive".to_owned()),
            None => (Mark::Pass, "the client keeps waiting when the server does not reply".to_owned()),
            Some(Outcome::Info) => {
                (Mark::Pass, "the client returns `info` when the server does not reply".to_owned())
            }
            Some(Outcome::Fail) => (
                Mark::Fail,
                "the server received a request and never replied, but the client returned `fail`; the \
                 operation may have taken effect, so return `info`"
                    .to_owned(),
            ),
            Some(Outcome::Ok(value)) => {
                (Mark::Fail, format!("the server never replied, but the client returned `ok` with {value}"))
            }
        };
        self.found("silence", mark, text);
    }

    /// Checks that a blocked process does not delay the reply to another one, whose connection is refused.
    async fn apart(&mut self) {
        if self.per_process.is_some() {
            return self.found("apart", Mark::Skipped, "target.yaml starts one client program per process");
        }
        let place = self.place(true);
        let refused =
            tokio::time::timeout(REPLY_TIMEOUT, ExternalClient::open(self.program.clone(), &place, false));
        let answered = match self.real {
            true => refused.await.is_ok(),
            false => tokio::join!(self.open(), refused).1.is_ok(),
        };
        let seconds = REPLY_TIMEOUT.as_secs();
        match answered {
            true => self.found("apart", Mark::Pass, "a waiting process does not block another"),
            false => {
                let text = format!(
                    "while one process waited for its server, another got no reply within {seconds} \
                     s: processes must not block each other, unless target.yaml in this folder sets \
                     `per_process`"
                );
                self.found("apart", Mark::Fail, text);
            }
        }
    }

    /// Closes the connection after a request. It may have taken effect, so the client must return `info` and must not
    /// retry.
    async fn hang_up(&mut self) {
        self.server.behave(Mode::Pass, 0);
        let opened = self.open().await;
        let (Some(op), Ok(mut client)) = (self.change(), opened) else {
            return self.found("hang-up", Mark::Skipped, "no process could be opened for this check");
        };
        self.count(&mut client, &op).await;
        self.server.behave(Mode::HangUp, self.requests - 1);
        let answer = tokio::time::timeout(SILENCE, client.invoke(&op)).await;
        // A client that tries again later than this is not caught.
        tokio::time::sleep(Duration::from_millis(500)).await;
        let again = self.server.was_asked_again();
        let (mark, text) = match answer.map(|a| a.outcome) {
            _ if !self.server.has_held() => (Mark::Skipped, "the request did not arrive".to_owned()),
            _ if again => (
                Mark::Fail,
                "the server closed the connection after a request, and the client sent it again: a \
                 client must never retry"
                    .to_owned(),
            ),
            Ok(Outcome::Fail) => (
                Mark::Fail,
                "the server closed the connection after a request, but the client returned `fail`; \
                 the operation may have taken effect, so return `info`"
                    .to_owned(),
            ),
            Ok(Outcome::Ok(value)) => (
                Mark::Fail,
                format!("the server closed the connection, but the client returned `ok` with {value}"),
            ),
            Err(_) => (
                Mark::Fail,
                format!(
                    "the server closed the connection, and the client did not notice within {} s",
                    SILENCE.as_secs()
                ),
            ),
            Ok(Outcome::Info) => {
                (Mark::Pass, "the client returns `info` on a broken connection and does not retry".to_owned())
            }
        };
        self.found("hang-up", mark, text);
    }
}
