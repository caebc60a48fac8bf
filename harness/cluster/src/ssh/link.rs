//! The connection to a host's agent: one session with one channel, owned by one thread, one request at a time.
//!
//! Channels on one session block each other, so a run uses only this one. When idle, the thread sends a heartbeat
//! every [`BEAT`]; the replies report programs' exits. A broken connection is never reopened: the agent has undone
//! all faults by then, so the run would prove nothing.

use std::io::{Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use ssh2::{Channel, Session};
use tokio::sync::oneshot;

use super::session::SILENCE;
use super::wire::{Answer, Command, Ended, Hello, PROTOCOL, Reply, Request, Trouble};
use crate::{Error, Exit};

/// The heartbeat interval.
const BEAT: Duration = Duration::from_millis(200);
/// How long a command of the system may take on a host.
const EXEC_LIMIT: Duration = Duration::from_secs(15);
/// The maximum size of a reply, in bytes.
const MAX_REPLY_BYTES: usize = 16 << 20;

/// Receives the exits of programs.
pub(super) trait Observer: Send + Sync {
    fn ended(&self, ended: &Ended);
}

type Job = (Request, oneshot::Sender<Result<Answer, Error>>);

/// The connection to a host's agent.
#[derive(Clone, Debug)]
pub(super) struct Link {
    name: Arc<str>,
    jobs: Sender<Job>,
    broken: Arc<AtomicBool>,
}

impl Link {
    /// Starts the agent with this shell command and reads its hello. Blocking.
    pub fn start(
        name: &str,
        session: Session,
        command: &str,
        observer: Arc<dyn Observer>,
    ) -> Result<(Link, Hello), Error> {
        session.set_timeout(SILENCE.as_millis() as u32);
        let broke = |e: std::io::Error| Error::io(format!("starting the agent on {name}"), e);
        let mut channel = session.channel_session().map_err(|e| broke(e.into()))?;
        channel.exec(command).map_err(|e| broke(e.into()))?;
        let mut line = Line { channel, heard: Vec::new() };
        let hello = match line.read_reply() {
            Ok(reply) => reply.answer,
            Err(error) => return Err(line.startup_error(name, error)),
        };
        let hello = match hello {
            Answer::Hello(hello) if hello.protocol == PROTOCOL => hello,
            Answer::Failed { what, .. } => return Err(Error::Unavailable(format!("{name}: {what}"))),
            other => {
                return Err(Error::Broken(format!(
                    "unexpected first message from the agent on {name}: {other:?}"
                )));
            }
        };
        let (jobs, asked) = channel_of_jobs();
        let who: Arc<str> = name.into();
        let thread = std::thread::Builder::new().name(format!("squall-ssh-{name}"));
        let (named, broken) = (who.clone(), Arc::new(AtomicBool::new(false)));
        let breaks = broken.clone();
        thread.spawn(move || serve(&named, session, line, &asked, &*observer, &breaks)).map_err(broke)?;
        Ok((Link { name: who, jobs, broken }, hello))
    }

    /// Whether the connection broke. The host's dead man's switch then undoes all faults, so the caller need not.
    pub fn is_broken(&self) -> bool {
        self.broken.load(Ordering::Relaxed)
    }

    /// Asks, and waits for the answer.
    pub async fn ask(&self, request: Request) -> Result<Answer, Error> {
        let gone = || Error::Broken(format!("the connection to {} is closed", self.name));
        let (reply, answer) = oneshot::channel();
        self.jobs.send((request, reply)).map_err(|_| gone())?;
        match answer.await.map_err(|_| gone())?? {
            Answer::Failed { what, kind } => Err(explain(&self.name, what, kind)),
            answer => Ok(answer),
        }
    }

    /// Sends a request and discards a successful reply.
    pub async fn done(&self, request: Request) -> Result<(), Error> {
        self.ask(request).await.map(drop)
    }

    /// Runs a system command and fails unless its exit code is 0.
    pub async fn exec(&self, command: Command) -> Result<String, Error> {
        let shown = command.argv.join(" ");
        match self.try_exec(command).await? {
            (Exit::Code(0), stdout, _) => Ok(stdout),
            (exit, _, stderr) => {
                let (name, stderr) = (&self.name, stderr.trim());
                Err(Error::Unavailable(format!("{name}: {shown} failed ({exit}): {stderr}")))
            }
        }
    }

    /// Runs a system command. Returns its exit status, standard output and standard error.
    pub async fn try_exec(&self, command: Command) -> Result<(Exit, String, String), Error> {
        let limit_millis = EXEC_LIMIT.as_millis() as u64;
        match self.ask(Request::Exec { command, limit_millis }).await? {
            Answer::Executed { exit, stdout, stderr } => {
                let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
                Ok((exit, text(stdout.0), text(stderr.0)))
            }
            other => Err(self.unexpected_reply(&other)),
        }
    }

    /// The error for a reply of the wrong type.
    pub fn unexpected_reply(&self, answer: &Answer) -> Error {
        Error::Broken(format!("unexpected reply from the agent on {}: {answer:?}", self.name))
    }
}

fn channel_of_jobs() -> (Sender<Job>, Receiver<Job>) {
    channel()
}

fn explain(name: &str, what: String, kind: Trouble) -> Error {
    let text = format!("{name}: {what}");
    match kind {
        Trouble::Invalid => Error::Invalid(text),
        Trouble::Timeout => Error::Timeout(text),
        // The text already contains the OS error; errno supplies its kind.
        Trouble::System(errno) => Error::io(text, std::io::Error::from_raw_os_error(errno)),
    }
}

/// Sends requests one at a time until all senders are dropped.
fn serve(
    name: &str,
    session: Session,
    mut line: Line,
    jobs: &Receiver<Job>,
    observer: &dyn Observer,
    breaks: &AtomicBool,
) {
    let mut broken: Option<String> = None;
    loop {
        let (request, reply) = match jobs.recv_timeout(BEAT) {
            Ok((request, reply)) => (request, Some(reply)),
            Err(RecvTimeoutError::Timeout) => (Request::Beat, None),
            Err(RecvTimeoutError::Disconnected) => break,
        };
        let answer = match &broken {
            Some(why) => Err(Error::Broken(why.clone())),
            None => match line.ask(&request) {
                Ok(heard) => {
                    heard.ended.iter().for_each(|ended| observer.ended(ended));
                    Ok(heard.answer)
                }
                Err(error) => {
                    let why = format!(
                        "the connection to {name} broke ({error}): the host's dead man's switch will \
                         undo all faults"
                    );
                    broken = Some(why.clone());
                    breaks.store(true, Ordering::Relaxed);
                    Err(Error::Broken(why))
                }
            },
        };
        if let Some(reply) = reply {
            // The caller may have stopped waiting.
            let _ = reply.send(answer);
        }
    }
    drop(line);
    let _ = session.disconnect(None, "done", None);
}

/// JSON lines over an SSH channel.
struct Line {
    channel: Channel,
    heard: Vec<u8>,
}

impl Line {
    fn ask(&mut self, request: &Request) -> std::io::Result<Reply> {
        let mut line = serde_json::to_vec(request)?;
        line.push(b'\n');
        self.channel.write_all(&line)?;
        self.channel.flush()?;
        self.read_reply()
    }

    fn read_reply(&mut self) -> std::io::Result<Reply> {
        let mut buffer = [0; 32 << 10];
        let mut searched = 0;
        loop {
            if let Some(end) = self.heard[searched..].iter().position(|b| *b == b'\n') {
                let line: Vec<u8> = self.heard.drain(..=searched + end).collect();
                return Ok(serde_json::from_slice(&line)?);
            }
            searched = self.heard.len();
            if searched > MAX_REPLY_BYTES {
                return Err(std::io::Error::other("the reply is too long"));
            }
            match self.channel.read(&mut buffer)? {
                0 => return Err(std::io::ErrorKind::UnexpectedEof.into()),
                n => self.heard.extend_from_slice(&buffer[..n]),
            }
        }
    }

    /// The error for an agent that did not start, with the output of the agent, `sudo` or the shell.
    fn startup_error(self, name: &str, error: std::io::Error) -> Error {
        let mut said = String::from_utf8_lossy(&self.heard).into_owned();
        let _ = self.channel.stderr().read_to_string(&mut said);
        let said = said.trim();
        match said.is_empty() {
            true => Error::io(format!("no response from the agent on {name}"), error),
            false => Error::Unavailable(format!("the agent on {name} cannot be started: {said}")),
        }
    }
}
