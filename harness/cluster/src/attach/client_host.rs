//! Runs client programs on this machine, as children of the harness, each in its own process group. They are killed
//! when the host is dropped.

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use tokio::process::{Child, Command};
use tokio::sync::{broadcast, watch};

use super::command::{Group, exit};
use crate::sdk::{self, SdkOutput};
use crate::{Conversation, Error, Exit, ExitEvent, Node, Output, Program, ProgramState};

/// How long a program may take to exit after SIGKILL. A process in uninterruptible sleep may never do so.
const KILL_LIMIT: Duration = Duration::from_secs(10);

/// This machine, as the node that runs client programs.
#[derive(Debug)]
pub(crate) struct ClientHost {
    index: usize,
    log_dir: PathBuf,
    data_dir: PathBuf,
    running: Mutex<BTreeMap<String, Started>>,
    exits: broadcast::Sender<ExitEvent>,
    kill_limit: Duration,
    sdk: Arc<SdkOutput>,
}

/// A program that was started.
#[derive(Debug)]
struct Started {
    pid: u32,
    ended: watch::Receiver<Option<Exit>>,
    // Dropping this sender kills the program.
    _end: watch::Sender<bool>,
}

impl ClientHost {
    /// Its logs and data go below this folder of the run.
    pub(crate) fn new(index: usize, log_dir: PathBuf) -> Result<Self, Error> {
        let data_dir = log_dir.join("data");
        std::fs::create_dir_all(&data_dir)
            .map_err(|e| Error::io(format!("making {}", data_dir.display()), e))?;
        Ok(ClientHost {
            index,
            sdk: SdkOutput::at(log_dir.join(sdk::STORED), None),
            log_dir,
            data_dir,
            running: Mutex::default(),
            exits: broadcast::channel(64).0,
            kill_limit: KILL_LIMIT,
        })
    }

    fn command(&self, program: &Program) -> Result<Command, Error> {
        let mut command = Command::from(program.command(&self.data_dir)?);
        command.kill_on_drop(true);
        Ok(command)
    }

    fn spawn(&self, program: &Program, mut command: Command) -> Result<Child, Error> {
        if let ProgramState::Running { .. } = self.state(&program.name) {
            return Err(Error::Invalid(format!("`{}` is already running", program.name)));
        }
        let log = self.log_dir.join(format!("{}.log", program.name));
        let opened = OpenOptions::new().create(true).append(true).open(&log);
        command.stderr(opened.map_err(|e| Error::io(format!("opening {}", log.display()), e))?);
        let named = || program.argv.first().map(|a| a.to_string_lossy().into_owned()).unwrap_or_default();
        command.spawn().map_err(|e| Error::Invalid(format!("`{}` cannot be started: {e}", named())))
    }

    /// Waits for the exit of a program that was killed.
    async fn wait_for_exit(
        &self,
        program: &str,
        mut ended: watch::Receiver<Option<Exit>>,
    ) -> Result<Exit, Error> {
        let limit = self.kill_limit;
        match tokio::time::timeout(limit, ended.wait_for(Option::is_some)).await {
            Ok(exit) => Ok(exit.ok().and_then(|exit| *exit).unwrap_or(Exit::Code(-1))),
            Err(_) => Err(Error::Timeout(format!("`{program}` did not exit within {limit:?} of SIGKILL"))),
        }
    }

    /// Watches a child until it ends or is to be ended.
    fn watch(&self, program: &Program, mut child: Child) {
        let (end, mut ending) = watch::channel(false);
        let (over, ended) = watch::channel(None);
        let pid = child.id().unwrap_or_default();
        let started = Started { pid, ended, _end: end };
        self.running.lock().unwrap_or_else(PoisonError::into_inner).insert(program.name.clone(), started);
        let (node, program, exits) = (self.index, program.name.clone(), self.exits.clone());
        tokio::spawn(async move {
            let group = Group(Some(pid));
            let (status, expected) = tokio::select! {
                status = child.wait() => (status, false),
                _ = ending.changed() => {
                    drop(group);
                    // The program may have left its process group. If this fails, the caller times out.
                    let _ = child.start_kill();
                    (child.wait().await, true)
                }
            };
            let exit = status.map_or(Exit::Code(-1), exit);
            // There may be no receivers left.
            let at = std::time::Instant::now();
            let _ = exits.send(ExitEvent { node, program, exit, at, expected });
            let _ = over.send(Some(exit));
        });
    }
}

#[async_trait]
impl Node for ClientHost {
    fn name(&self) -> &str {
        "clients"
    }

    fn index(&self) -> usize {
        self.index
    }

    fn address(&self) -> IpAddr {
        Ipv4Addr::LOCALHOST.into()
    }

    fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    fn log_dir(&self) -> &Path {
        &self.log_dir
    }

    async fn start(&self, program: &Program) -> Result<(), Error> {
        let mut command = self.command(&self.sdk.for_program(program)?)?;
        command.stdin(Stdio::null()).stdout(Stdio::null());
        let child = self.spawn(program, command)?;
        self.watch(program, child);
        Ok(())
    }

    async fn converse(&self, program: &Program) -> Result<Conversation, Error> {
        let mut command = self.command(&self.sdk.for_program(program)?)?;
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = self.spawn(program, command)?;
        let broken = |e| Error::io(format!("taking the pipes of `{}`", program.name), e);
        let missing = || broken(std::io::Error::other("the child process has no such pipe"));
        let stdin = child.stdin.take().ok_or_else(missing)?.into_owned_fd().map_err(broken)?;
        let stdout = child.stdout.take().ok_or_else(missing)?.into_owned_fd().map_err(broken)?;
        self.watch(program, child);
        Ok(Conversation { stdin, stdout })
    }

    async fn kill(&self) -> Result<usize, Error> {
        let all = std::mem::take(&mut *self.running.lock().unwrap_or_else(PoisonError::into_inner));
        let count = all.values().filter(|started| started.ended.borrow().is_none()).count();
        // Dropping the senders kills all programs now, so a stuck one does not delay the others.
        let killed: Vec<_> = all.into_iter().map(|(program, started)| (program, started.ended)).collect();
        for (program, ended) in killed {
            self.wait_for_exit(&program, ended).await?;
        }
        Ok(count)
    }

    async fn pause(&self) -> Result<(), Error> {
        Err(Error::Unavailable("the client host cannot be paused".into()))
    }

    async fn resume(&self) -> Result<(), Error> {
        Ok(())
    }

    async fn stop(&self, program: &str, _grace: Duration) -> Result<Exit, Error> {
        let started = self.running.lock().unwrap_or_else(PoisonError::into_inner).remove(program);
        let Some(started) = started else {
            return Err(Error::Invalid(format!("`{program}` was not started")));
        };
        drop(started._end);
        self.wait_for_exit(program, started.ended).await
    }

    fn state(&self, program: &str) -> ProgramState {
        let running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        match running.get(program).map(|started| (started.pid, *started.ended.borrow())) {
            None => ProgramState::Absent,
            Some((pid, None)) => ProgramState::Running { pid },
            Some((_, Some(exit))) => ProgramState::Exited(exit),
        }
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        Ok(false)
    }

    async fn run(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        let (program, _turn) = &self.sdk.for_command(program)?;
        let mut command = self.command(program)?;
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let child =
            child.map_err(|e| Error::Invalid(format!("`{}` cannot be started: {e}", program.name)))?;
        let _group = Group(child.id());
        let output = tokio::time::timeout(limit, child.wait_with_output()).await;
        let output =
            output.map_err(|_| Error::Timeout(format!("`{}` timed out after {limit:?}", program.name)))?;
        let output = output.map_err(|e| Error::io(format!("waiting for `{}`", program.name), e))?;
        Ok(Output { exit: exit(output.status), stdout: output.stdout, stderr: output.stderr })
    }

    async fn wipe(&self) -> Result<(), Error> {
        Err(Error::Unavailable("the client host cannot be wiped".into()))
    }

    fn sdk_output(&self) -> Option<Arc<SdkOutput>> {
        Some(self.sdk.clone())
    }

    fn exits(&self) -> broadcast::Receiver<ExitEvent> {
        self.exits.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn stop_and_kill_time_out_if_a_program_never_exits() {
        let dir = tempfile::tempdir().unwrap();
        let host = ClientHost {
            kill_limit: Duration::from_millis(20),
            ..ClientHost::new(0, dir.path().into()).unwrap()
        };
        let (_never_sent, ended) = watch::channel(None);
        for name in ["a", "b"] {
            let stuck = Started { pid: 0, ended: ended.clone(), _end: watch::channel(false).0 };
            host.running.lock().unwrap().insert(name.into(), stuck);
        }
        let mut exits = host.exits();
        host.start(&Program::new("c", ["sleep", "600"])).await.unwrap();

        let stopped = timeout(DEADLINE, host.stop("a", Duration::ZERO)).await.expect("stop did not return");
        assert_eq!(stopped.unwrap_err().to_string(), "`a` did not exit within 20ms of SIGKILL");
        let killed = timeout(DEADLINE, host.kill()).await.expect("kill did not return");
        assert_eq!(killed.unwrap_err().to_string(), "`b` did not exit within 20ms of SIGKILL");
        let other = timeout(DEADLINE, exits.recv()).await.expect("`c` was not killed").unwrap();
        assert_eq!((other.program.as_str(), other.exit), ("c", Exit::Signal(9)));
    }
}
