//! A node: an ordinary process of the user, with a process group, a folder and a log of its own.

use std::fs::{File, OpenOptions};
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use nix::sys::signal::{Signal, killpg};
use nix::sys::wait::{Id, WaitPidFlag, waitid};
use nix::unistd::Pid;
use squall_cluster::sdk::{self, SdkOutput};
use squall_cluster::{Clock, Error, Exit, ExitEvent, Node, Output, Program, ProgramState};
use squall_local::clock::{ClockPage, with_clock};
use tokio::sync::{broadcast, watch};

use crate::guard::Guard;
use crate::net::Network;

/// How long to wait for a process to exit after SIGKILL.
const KILL_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for the rest of a node's log after it has exited. Only a process that left the node's process group
/// keeps the pipe open that long.
const LOG_TIMEOUT: Duration = Duration::from_secs(1);

/// Appends a node's standard error to its log on a thread. The receiver disconnects when the pipe has ended.
///
/// The node gets a pipe and not the file, which it would truncate by opening `/dev/stderr`, protocol errors and all.
fn keep_log(stderr: Option<ChildStderr>, mut log: File) -> mpsc::Receiver<()> {
    let (running, ended) = mpsc::channel();
    std::thread::spawn(move || {
        let Some(mut stderr) = stderr else { return };
        // Keep reading if the log cannot be written, so that the node does not block.
        if std::io::copy(&mut stderr, &mut log).is_err() {
            let _ = std::io::copy(&mut stderr, &mut std::io::sink());
        }
        drop(running);
    });
    ended
}

/// A node that runs one program.
#[derive(Debug)]
pub struct ProcessNode {
    name: String,
    index: usize,
    data_dir: PathBuf,
    log_dir: PathBuf,
    network: Network,
    guard: Arc<Guard>,
    clock: Option<Arc<ClockPage>>,
    sdk: Arc<SdkOutput>,
    process: Mutex<Option<Process>>,
    exits: broadcast::Sender<ExitEvent>,
}

#[derive(Clone, Debug)]
struct Process {
    program: String,
    pid: Pid,
    ended: watch::Receiver<Option<Exit>>,
    killed: Arc<Mutex<bool>>,
}

impl Process {
    fn exit(&self) -> Option<Exit> {
        *self.ended.borrow()
    }

    /// Sends a signal to the process group. It is not an error if the group has already exited.
    fn signal(&self, signal: Signal) {
        if self.exit().is_none() {
            let _ = killpg(self.pid, signal);
        }
    }

    async fn wait(&self) -> Exit {
        let mut ended = self.ended.clone();
        // The watcher thread sends the exit status before it drops the sender.
        let exit = ended.wait_for(Option::is_some).await.ok().and_then(|exit| *exit);
        exit.unwrap_or(Exit::Signal(Signal::SIGKILL as i32))
    }

    async fn kill(&self, node: &str) -> Result<Exit, Error> {
        *self.killed.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.signal(Signal::SIGKILL);
        self.wait_after_kill(node, KILL_TIMEOUT).await
    }

    async fn wait_after_kill(&self, node: &str, timeout: Duration) -> Result<Exit, Error> {
        tokio::time::timeout(timeout, self.wait()).await.map_err(|_| {
            let Process { program, pid, .. } = self;
            Error::Timeout(format!(
                "`{program}` (pid {pid}) on {node} did not exit within {timeout:?} of SIGKILL"
            ))
        })
    }
}

impl ProcessNode {
    /// A node whose folders are made below the run's.
    pub fn new(
        name: &str,
        index: usize,
        run: &Path,
        network: Network,
        guard: Arc<Guard>,
        clock: Option<Arc<ClockPage>>,
    ) -> Result<Self, Error> {
        let made = std::fs::create_dir_all(run.join("nodes").join(name).join("data"));
        made.map_err(|e| Error::io(format!("creating the folder of {name}"), e))?;
        let log_dir = run.join("nodes").join(name);
        let log_dir =
            log_dir.canonicalize().map_err(|e| Error::io(format!("finding the folder of {name}"), e))?;
        Ok(ProcessNode {
            name: name.to_owned(),
            index,
            data_dir: log_dir.join("data"),
            sdk: SdkOutput::at(log_dir.join(sdk::STORED), None),
            log_dir,
            network,
            guard,
            clock,
            process: Mutex::default(),
            exits: broadcast::channel(64).0,
        })
    }

    fn process(&self) -> MutexGuard<'_, Option<Process>> {
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn running(&self) -> Option<Process> {
        self.process().clone().filter(|process| process.exit().is_none())
    }

    fn log(&self, program: &str) -> Result<File, Error> {
        let path = self.log_dir.join(format!("{program}.log"));
        let opened = OpenOptions::new().create(true).append(true).open(&path);
        opened.map_err(|e| Error::io(format!("opening {}", path.display()), e))
    }

    /// Waits for the process on a dedicated thread, then cleans up and broadcasts its exit.
    fn watch(&self, program: &Program, mut child: Child, log: File) -> Process {
        let logged = keep_log(child.stderr.take(), log);
        let (tell, ended) = watch::channel(None);
        let pid = Pid::from_raw(child.id() as i32);
        let killed = Arc::<Mutex<bool>>::default();
        let process = Process { program: program.name.clone(), pid, ended, killed: killed.clone() };
        let (network, guard, exits) = (self.network.clone(), self.guard.clone(), self.exits.clone());
        let (node, program) = (self.index, program.name.clone());
        std::thread::spawn(move || {
            // Do not reap it yet, so that its PID cannot be reused before the group is killed.
            let _ = waitid(Id::Pid(pid), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT);
            let _ = killpg(pid, Signal::SIGKILL);
            let at = Instant::now();
            network.detach(node);
            let _ = logged.recv_timeout(LOG_TIMEOUT);
            guard.remove(pid.as_raw() as u32);
            let exit = match child.wait() {
                Ok(status) => status
                    .code()
                    .map_or_else(|| Exit::Signal(status.signal().unwrap_or_default()), Exit::Code),
                Err(_) => Exit::Signal(Signal::SIGKILL as i32),
            };
            let expected = *killed.lock().unwrap_or_else(PoisonError::into_inner);
            tell.send_replace(Some(exit));
            // It is fine if there are no subscribers.
            let _ = exits.send(ExitEvent { node, program, exit, at, expected });
        });
        process
    }
}

#[async_trait]
impl Node for ProcessNode {
    fn name(&self) -> &str {
        &self.name
    }

    fn index(&self) -> usize {
        self.index
    }

    fn address(&self) -> IpAddr {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED)
    }

    fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    fn log_dir(&self) -> &Path {
        &self.log_dir
    }

    async fn start(&self, program: &Program) -> Result<(), Error> {
        if self.running().is_some() {
            return Err(Error::Invalid(format!("`{}` is already running on {}", program.name, self.name)));
        }
        let program = &self.sdk.for_program(program)?;
        let clocked = self.clock.as_ref().map(|clock| with_clock(clock, program));
        let mut command = clocked.as_ref().unwrap_or(program).command(&self.data_dir)?;
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let log = self.log(&program.name)?;
        let mut child = command.spawn().map_err(|e| {
            let named = program.argv[0].to_string_lossy();
            let hint = match e.kind() {
                std::io::ErrorKind::PermissionDenied => "; is it executable (chmod +x)?",
                std::io::ErrorKind::NotFound => "; does its first line name an installed interpreter?",
                _ if e.raw_os_error() == Some(nix::libc::ENOEXEC) => "; does its first line begin with `#!`?",
                _ => "",
            };
            Error::Invalid(format!("`{named}` cannot be started: {e}{hint}"))
        })?;
        self.guard.add(child.id())?;
        let pipes = child.stdin.take().map(OwnedFd::from).zip(child.stdout.take().map(OwnedFd::from));
        let process = self.watch(program, child, log);
        *self.process() = Some(process);
        let (stdin, stdout) =
            pipes.ok_or_else(|| Error::Broken("a node was started without pipes".into()))?;
        self.network.attach(self.index, stdin, stdout, self.log(&program.name)?)
    }

    async fn kill(&self) -> Result<usize, Error> {
        let Some(process) = self.running() else { return Ok(0) };
        self.network.doom(self.index);
        process.kill(&self.name).await?;
        Ok(1)
    }

    async fn pause(&self) -> Result<(), Error> {
        if let Some(process) = self.running() {
            process.signal(Signal::SIGSTOP);
        }
        Ok(())
    }

    async fn resume(&self) -> Result<(), Error> {
        if let Some(process) = self.running() {
            process.signal(Signal::SIGCONT);
        }
        Ok(())
    }

    async fn stop(&self, program: &str, grace: Duration) -> Result<Exit, Error> {
        let process = self.process().clone().filter(|process| process.program == program);
        let process = process.ok_or_else(|| Error::Invalid(format!("`{program}` was never started")))?;
        *process.killed.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.network.doom(self.index);
        process.signal(Signal::SIGTERM);
        match tokio::time::timeout(grace, process.wait()).await {
            Ok(exit) => Ok(exit),
            Err(_) => process.kill(&self.name).await,
        }
    }

    fn clock(&self) -> Option<Arc<dyn Clock>> {
        self.clock.clone().map(|clock| clock as Arc<dyn Clock>)
    }

    fn state(&self, program: &str) -> ProgramState {
        match &*self.process() {
            Some(process) if process.program == program => match process.exit() {
                Some(exit) => ProgramState::Exited(exit),
                None => ProgramState::Running { pid: process.pid.as_raw() as u32 },
            },
            _ => ProgramState::Absent,
        }
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        let Some(process) = self.running() else { return Ok(false) };
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", process.pid)).unwrap_or_default();
        // The name before the state is in brackets, and may hold anything.
        let state = stat.rsplit_once(')').and_then(|(_, rest)| rest.trim_start().chars().next());
        Ok(matches!(state, Some('T' | 't')))
    }

    async fn run(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        let (program, _turn) = &self.sdk.for_command(program)?;
        let mut command = tokio::process::Command::from(program.command(&self.data_dir)?);
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output();
        let output = tokio::time::timeout(limit, output).await.map_err(|_| {
            Error::Timeout(format!("`{}` did not end within {} s", program.name, limit.as_secs_f64()))
        })?;
        let output = output.map_err(|e| Error::io(format!("running `{}`", program.name), e))?;
        let signal = || Exit::Signal(output.status.signal().unwrap_or_default());
        let exit = output.status.code().map_or_else(signal, Exit::Code);
        Ok(Output { exit, stdout: output.stdout, stderr: output.stderr })
    }

    async fn wipe(&self) -> Result<(), Error> {
        squall_cluster::empty_folder(&self.data_dir)
            .map_err(|e| Error::io(format!("emptying {}", self.data_dir.display()), e))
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
    use super::*;

    #[tokio::test]
    async fn waiting_for_a_killed_process_has_a_timeout() {
        let (_never_exits, ended) = watch::channel(None);
        let process = Process { program: "node".into(), pid: Pid::this(), ended, killed: Arc::default() };
        let wait = process.wait_after_kill("n1", Duration::from_millis(10));
        let result = tokio::time::timeout(Duration::from_secs(10), wait).await.expect("the wait must end");
        assert!(
            matches!(&result, Err(Error::Timeout(text)) if text.contains("on n1 did not exit")),
            "{result:?}"
        );
    }
}
