//! Adapts a client program to the `Client` trait.

use std::sync::Arc;

use async_trait::async_trait;
use squall_engine::protocol::Client;
use squall_engine::{Completion, Error, Operation, Outcome};

use super::message::{Open, Question};
use super::program::{Program, Reply};
use super::unbound::{UnboundTraffic, Watch};

/// One process's handle to a possibly shared client program.
#[derive(Debug)]
pub struct ExternalClient {
    program: Arc<Program>,
    process: u64,
    usable: bool,
    owns: bool,
    unbound: Option<Arc<UnboundTraffic>>,
}

impl ExternalClient {
    /// Opens a process. With `owns` the program is the process's own, and ends with it.
    pub async fn open(program: Arc<Program>, open: &Open, owns: bool) -> Result<Self, Error> {
        // Create the client first, so that its `Drop` closes the process if this future is cancelled.
        let client =
            ExternalClient { process: program.process(), program, usable: true, owns, unbound: None };
        match client.program.ask(client.process, &Question::Open(open)).await {
            Reply::Ok(..) => Ok(client),
            Reply::Fail(meta, _) | Reply::Info(meta) => {
                let why = meta.error.unwrap_or_else(|| "no reason given".into());
                Err(Error::Target(format!("the client could not connect to {}: {why}", open.node)))
            }
            Reply::Lost(why) | Reply::Unsent(why) => Err(Error::Target(why)),
        }
    }

    /// Lets this traffic decide whether a refusal is certain.
    pub(crate) fn beside(mut self, unbound: Arc<UnboundTraffic>) -> Self {
        self.unbound = Some(unbound);
        self
    }

    /// Sends another request for this process.
    pub(crate) async fn ask(&self, question: &Question<'_>) -> Reply {
        self.program.ask(self.process, question).await
    }
}

#[async_trait]
impl Client for ExternalClient {
    async fn setup(&mut self) -> Result<(), Error> {
        match self.program.ask(self.process, &Question::Setup).await {
            Reply::Ok(..) => Ok(()),
            Reply::Fail(meta, _) | Reply::Info(meta) => {
                let why = meta.error.unwrap_or_else(|| "no reason given".into());
                Err(Error::Target(format!("the client's set-up failed: {why}")))
            }
            Reply::Lost(why) | Reply::Unsent(why) => Err(Error::Target(why)),
        }
    }

    async fn invoke(&mut self, op: &Operation) -> Completion {
        // A read counts as failed anyway, but its traffic is not that of the other functions.
        let is_own = self.program.own.is_some() && !op.read_only;
        let watch = self.unbound.as_ref().map(|it| it.watch(&op.f, is_own));
        match self.program.ask(self.process, &Question::Invoke(op)).await {
            Reply::Ok(value, meta) => {
                watch.into_iter().for_each(Watch::succeed);
                Completion { outcome: Outcome::Ok(value.unwrap_or_else(|| op.value.clone())), meta }
            }
            Reply::Fail(mut meta, failure) => {
                self.usable = !failure.closed;
                if failure.refused && !op.read_only && watch.is_some_and(|it| !it.refuse()) {
                    meta.row = Some("refused-beside-other-traffic".into());
                    return Completion { outcome: Outcome::Info, meta: Some(meta) };
                }
                Completion { outcome: Outcome::Fail, meta: Some(meta) }
            }
            // An indeterminate read changed nothing, so it counts as failed. Discard the connection, because
            // a late response may still arrive on it.
            Reply::Info(meta) if op.read_only => {
                self.usable = false;
                Completion { outcome: Outcome::Fail, meta: Some(meta) }
            }
            Reply::Info(meta) => Completion { outcome: Outcome::Info, meta: Some(meta) },
            Reply::Lost(why) => {
                self.usable = false;
                Completion::unclear(op, "client-lost", why)
            }
            Reply::Unsent(why) => {
                self.usable = false;
                Completion::fail("not-sent", why)
            }
        }
    }

    fn is_usable(&self) -> bool {
        self.usable && self.program.trouble().is_none()
    }
}

impl Drop for ExternalClient {
    fn drop(&mut self) {
        self.program.close(self.process);
        if self.owns {
            let program = self.program.clone();
            // No runtime means that squall is shutting down, which also ends the program.
            if let Ok(runtime) = tokio::runtime::Handle::try_current() {
                runtime.spawn(async move { program.end().await });
            }
        }
    }
}
