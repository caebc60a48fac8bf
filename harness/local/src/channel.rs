//! The harness's end of the nodes' sockets. Requests are numbered; one thread per cluster dispatches replies and
//! exit events, independent of any async runtime.

use std::collections::HashMap;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::socket::{setsockopt, sockopt};
use nix::sys::time::{TimeVal, TimeValLike};
use squall_cluster::{Error, Exit};
use tokio::sync::oneshot;

use crate::protocol::{self, Answer, Failed, FromNode, Request, ToNode};
use crate::sys::{self, Poller};

/// How long a node's init may take over a request before it counts as hung.
const ANSWER_LIMIT: Duration = Duration::from_secs(20);

/// The result of a request, with any file descriptors.
type Reply = (Result<Answer, Failed>, Vec<OwnedFd>);

/// Something a node's programs did.
#[derive(Debug)]
pub(crate) enum NodeEvent {
    /// A process below a program has failed.
    ChildFailed(crate::children::Failure),
    /// Such a process cannot be watched, for this reason.
    ChildUnseen(String),
    /// A program is about to `exec`; its process id as the harness's machine numbers it.
    Hello {
        /// Which program.
        token: u64,
        /// Its process id.
        pid: u32,
    },
    /// A program ended.
    Exited {
        /// Which program.
        token: u64,
        /// Its exit status.
        exit: Exit,
        /// When that was seen.
        at: Instant,
    },
    /// The node itself is gone.
    Gone,
}

/// Takes note of what happens on one node. Called by the cluster's own thread; must not block.
pub(crate) trait Observer: Send + Sync {
    /// Something happened.
    fn observe(&self, what: NodeEvent);
}

/// One node's socket.
#[derive(Debug)]
pub(crate) struct Channel {
    name: String,
    socket: OwnedFd,
    limit: Duration,
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    next: u64,
    gone: bool,
    replies: HashMap<u64, oneshot::Sender<Reply>>,
}

impl Channel {
    /// For the node of this name.
    pub fn new(name: &str, socket: OwnedFd) -> Result<Self, Error> {
        Self::with_limit(name, socket, ANSWER_LIMIT)
    }

    fn with_limit(name: &str, socket: OwnedFd, limit: Duration) -> Result<Self, Error> {
        // If the init hangs, the socket fills up, and a send without a timeout would block forever.
        setsockopt(&socket, sockopt::SendTimeout, &TimeVal::milliseconds(limit.as_millis() as i64)).map_err(
            |error| Error::io(format!("setting the send timeout for {name}"), sys::io_error(error)),
        )?;
        Ok(Channel { name: name.to_owned(), socket, limit, waiting: Mutex::default() })
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn gone(&self) -> Error {
        Error::Broken(format!("{} is gone: its cluster was taken down or its init was killed", self.name))
    }

    /// Sends a request and waits for what came of it. The node's own failures become `Err(Failed)` inside.
    pub async fn ask(&self, what: &str, request: Request, fds: &[BorrowedFd<'_>]) -> Result<Reply, Error> {
        let receiver = self.post(request, fds)?;
        match tokio::time::timeout(self.limit, receiver).await {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(_)) => Err(self.gone()),
            Err(_) => Err(Error::Timeout(format!(
                "{what} on {}: the node's init did not reply within {:?}",
                self.name, self.limit
            ))),
        }
    }

    /// Sends a request whose answer comes later.
    pub fn post(&self, request: Request, fds: &[BorrowedFd<'_>]) -> Result<oneshot::Receiver<Reply>, Error> {
        let (sender, receiver) = oneshot::channel();
        let id = {
            let mut waiting = self.waiting();
            if waiting.gone {
                return Err(self.gone());
            }
            waiting.next += 1;
            let id = waiting.next;
            waiting.replies.insert(id, sender);
            id
        };
        if let Err(error) = protocol::send(self.socket.as_fd(), &ToNode { id, request }, fds) {
            self.waiting().replies.remove(&id);
            // The send may notice a closed socket before the listener thread does.
            if matches!(error, Errno::EPIPE | Errno::ECONNRESET | Errno::ENOTCONN) {
                return Err(self.gone());
            }
            if error == Errno::EAGAIN {
                let (name, limit) = (&self.name, self.limit);
                return Err(Error::Timeout(format!(
                    "the init of {name} did not accept a request within {limit:?}"
                )));
            }
            return Err(Error::io(
                format!("sending a request to the init of {}", self.name),
                sys::io_error(error),
            ));
        }
        Ok(receiver)
    }

    /// Sends a request and turns a failure on the node into an error.
    pub async fn done(&self, what: &str, request: Request, fds: &[BorrowedFd<'_>]) -> Result<Answer, Error> {
        match self.ask(what, request, fds).await? {
            (Ok(answer), _) => Ok(answer),
            (Err(failed), _) => Err(self.failed(what, &failed)),
        }
    }

    /// The error for a node's own failure.
    pub fn failed(&self, what: &str, failed: &Failed) -> Error {
        let source = std::io::Error::from_raw_os_error(failed.errno);
        Error::io(format!("{what} on {}: {}", self.name, failed.step), source)
    }

    /// Reads one message; `false` at the end.
    fn read(&self, observer: &dyn Observer) -> bool {
        let Ok(Some(message)) = sys::receive(self.socket.as_fd()) else { return false };
        match protocol::decode(&message) {
            Ok(FromNode::Reply { id, result }) => {
                let waits = self.waiting().replies.remove(&id);
                if let Some(waits) = waits {
                    // Whoever asked may have stopped waiting.
                    waits.send((result, message.fds)).ok();
                }
            }
            Ok(FromNode::Hello { token }) => {
                let pid = message.pid.and_then(|pid| u32::try_from(pid).ok()).unwrap_or(0);
                observer.observe(NodeEvent::Hello { token, pid });
            }
            Ok(FromNode::Exited { token, code, signal }) => {
                let exit = code.map_or(Exit::Signal(signal), Exit::Code);
                observer.observe(NodeEvent::Exited { token, exit, at: Instant::now() });
            }
            Ok(FromNode::ChildFailed(it)) => observer.observe(NodeEvent::ChildFailed(it)),
            Ok(FromNode::ChildUnseen(why)) => observer.observe(NodeEvent::ChildUnseen(why)),
            Ok(FromNode::Ready { .. } | FromNode::Failed(_)) | Err(_) => {
                tracing::warn!(node = self.name, "unexpected message from the node's init");
            }
        }
        true
    }

    fn end(&self, observer: &dyn Observer) {
        let mut waiting = self.waiting();
        waiting.gone = true;
        waiting.replies.clear();
        drop(waiting);
        observer.observe(NodeEvent::Gone);
    }
}

/// A node's socket and the observer of its events.
pub(crate) type ObservedChannel = (Arc<Channel>, Arc<dyn Observer>);

/// Starts the thread that reads the nodes' sockets; it ends when all of them have closed.
pub(crate) fn listen(nodes: Vec<ObservedChannel>) -> std::io::Result<JoinHandle<()>> {
    let mut poller = Poller::new(nodes.len())?;
    for (token, (channel, _)) in nodes.iter().enumerate() {
        poller.add(channel.socket.as_fd(), token as u64)?;
    }
    std::thread::Builder::new().name("squall-nodes".into()).spawn(move || {
        let mut open: Vec<Option<ObservedChannel>> = nodes.into_iter().map(Some).collect();
        while open.iter().any(Option::is_some) {
            let ready: Vec<u64> = match poller.wait(None) {
                Ok(ready) => ready.collect(),
                Err(error) => {
                    tracing::error!(%error, "polling the nodes' sockets failed");
                    break;
                }
            };
            for token in ready {
                let slot = &mut open[token as usize];
                let Some((channel, observer)) = slot else { continue };
                if !channel.read(observer.as_ref()) {
                    poller.remove(channel.socket.as_fd());
                    channel.end(observer.as_ref());
                    *slot = None;
                }
            }
        }
        for (channel, observer) in open.into_iter().flatten() {
            channel.end(observer.as_ref());
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn requests_to_a_hung_init_time_out_even_when_its_socket_is_full() {
        let (ours, _never_read) = sys::message_pair().unwrap();
        let channel = Channel::with_limit("n1", ours, Duration::from_millis(20)).unwrap();
        let error = channel.done("killing programs", Request::KillAll, &[]).await.unwrap_err();
        assert_eq!(error.to_string(), "killing programs on n1: the node's init did not reply within 20ms");

        let (sender, result) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            let error = (0..1_000_000).find_map(|_| channel.post(Request::KillAll, &[]).err());
            sender.send(error).ok();
        });
        let error = result.recv_timeout(Duration::from_secs(30)).expect("the send did not return").unwrap();
        assert_eq!(error.to_string(), "the init of n1 did not accept a request within 20ms");
    }
}
