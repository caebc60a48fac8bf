//! The harness's handle to a local node. Tracks its processes and their exits.

use std::collections::{BTreeMap, HashMap};
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::unistd::pipe2;
use squall_cluster::container::{Container, Main};
use squall_cluster::internal::{Memory, stray};
use squall_cluster::processes::ChildFailure;
use squall_cluster::sdk::SdkOutput;
use squall_cluster::{
    Clock, Conversation, Disk, Error, Exit, ExitEvent, Limits, Node, NodeName, Output, Program, ProgramState,
    empty_folder,
};
use tokio::sync::{broadcast, watch};

use crate::channel::{Channel, NodeEvent, Observer};
use crate::clock::ClockPage;
use crate::faultfs::{FaultFs, Options, Owner};
use crate::limits::LocalLimits;
use crate::log::Log;
use crate::output;
use crate::protocol::{Answer, Request, Spawn};
use crate::{sys, view};

/// How many exit events a slow receiver may lag behind.
const EXITS: usize = 1024;
/// How many kinds of failure of child processes are kept, for each kind of child.
const FAILURES: usize = 64;
/// How long a pause may take to show on every process.
const PAUSE_LIMIT: Duration = Duration::from_secs(5);
/// How long a program may take to exit after SIGKILL. A process in uninterruptible sleep may never do so.
const KILL_LIMIT: Duration = Duration::from_secs(10);

/// A node of a local cluster.
#[derive(Debug)]
pub(crate) struct LocalNode {
    name: String,
    container: Option<Container>,
    index: usize,
    address: Ipv4Addr,
    address6: Ipv6Addr,
    data: PathBuf,
    logs: PathBuf,
    channel: Arc<Channel>,
    book: Arc<ProcessTable>,
    clock: Option<Arc<ClockPage>>,
    shortage: crate::shortage::Shortage,
    disk: OnceLock<Arc<FaultFs>>,
    memory: OnceLock<Memory>,
    limits: Arc<LocalLimits>,
    sdk: OnceLock<Arc<SdkOutput>>,
    /// The other end of the main program's standard input, if that must stay open.
    input: Mutex<Option<OwnedFd>>,
}

/// What is known of a node's processes. The cluster's thread writes it, the node's methods read it.
#[derive(Debug)]
pub(crate) struct ProcessTable {
    index: usize,
    state: Mutex<State>,
    exits: broadcast::Sender<ExitEvent>,
    /// The logs that processes may still write to.
    logs: Mutex<Vec<Arc<Log>>>,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    paused: bool,
    /// Every process started and not yet forgotten, by token.
    processes: HashMap<u64, Process>,
    /// The latest process of each program.
    programs: HashMap<String, u64>,
    /// The latest failure of each kind below the programs.
    failures: Vec<ChildFailure>,
    /// Why the init could not watch one of those processes.
    unseen: Option<String>,
}

#[derive(Debug)]
struct Process {
    name: String,
    /// Whether it is one of the node's programs rather than a one-off command.
    listed: bool,
    /// Process id on the harness's machine, 0 until it is known.
    pid: u32,
    expected: bool,
    exit: watch::Sender<Option<Exit>>,
}

impl ProcessTable {
    pub(crate) fn new(index: usize) -> Self {
        ProcessTable {
            index,
            state: Mutex::default(),
            exits: broadcast::channel(EXITS).0,
            logs: Mutex::default(),
        }
    }

    fn logs(&self) -> MutexGuard<'_, Vec<Arc<Log>>> {
        self.logs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes pending output to the log files.
    fn update_logs(&self) {
        self.logs().retain(|log| log.catch_up());
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn take_failures(&self, is_wanted: impl Fn(&ChildFailure) -> bool) -> Vec<ChildFailure> {
        self.state().failures.extract_if(.., |it| is_wanted(it)).collect()
    }

    pub(crate) fn why_ends_are_unseen(&self) -> Option<String> {
        self.state().unseen.clone()
    }

    /// The ids of the running programs and commands, each with whether it is a program.
    pub(crate) fn running(&self) -> BTreeMap<i32, bool> {
        self.state().processes.values().filter(|it| it.runs()).map(|it| (it.pid as i32, it.listed)).collect()
    }

    fn ended(&self, token: u64, exit: Exit, at: Instant) {
        // Whoever hears of the exit must find the program's last words in its log.
        self.update_logs();
        let mut state = self.state();
        let Some(process) = state.processes.get(&token) else { return };
        process.exit.send_replace(Some(exit));
        if process.listed {
            let program = process.name.clone();
            let expected = process.expected;
            // There may be no receivers.
            self.exits.send(ExitEvent { node: self.index, program, exit, at, expected }).ok();
        } else {
            state.processes.remove(&token);
        }
    }
}

impl Observer for ProcessTable {
    fn observe(&self, what: NodeEvent) {
        match what {
            NodeEvent::Hello { token, pid } => {
                if let Some(process) = self.state().processes.get_mut(&token) {
                    process.pid = pid;
                }
            }
            NodeEvent::Exited { token, exit, at } => self.ended(token, exit, at),
            NodeEvent::ChildUnseen(why) => self.state().unseen = Some(why),
            NodeEvent::ChildFailed(failure) => {
                let mut state = self.state();
                let program =
                    failure.token.and_then(|token| state.processes.get(&token)).map_or(0, |it| it.pid);
                let (all, mut new) = (&mut state.failures, failure.of_program(program));
                let same = all.extract_if(.., |it| {
                    (&it.name, it.exit, it.kind, it.program) == (&new.name, new.exit, new.kind, new.program)
                });
                new.count += same.map(|it| it.count).sum::<u64>();
                if all.iter().filter(|it| it.kind == new.kind).count() < FAILURES {
                    all.push(new);
                }
            }
            NodeEvent::Gone => {
                let running: Vec<u64> = {
                    let mut state = self.state();
                    state.processes.values_mut().for_each(|process| process.expected = true);
                    state
                        .processes
                        .iter()
                        .filter(|(_, process)| process.runs())
                        .map(|(token, _)| *token)
                        .collect()
                };
                for token in running {
                    self.ended(token, Exit::Signal(libc::SIGKILL), Instant::now());
                }
            }
        }
    }
}

impl Process {
    fn runs(&self) -> bool {
        self.exit.borrow().is_none()
    }
}

impl LocalNode {
    /// For a node whose init answers on `channel`.
    pub(crate) fn new(
        host: &NodeName,
        (address, address6): (Ipv4Addr, Ipv6Addr),
        data: PathBuf,
        logs: PathBuf,
        channel: Arc<Channel>,
        book: Arc<ProcessTable>,
        clock: Option<Arc<ClockPage>>,
    ) -> Self {
        let limits = Arc::new(LocalLimits::new(&host.name, Arc::clone(&channel)));
        LocalNode {
            shortage: crate::shortage::Shortage::new(Arc::clone(&book), host.container.is_some()),
            limits,
            name: host.name.clone(),
            container: host.container.clone(),
            index: book.index,
            address,
            address6,
            data,
            logs,
            channel,
            book,
            clock,
            disk: OnceLock::new(),
            memory: OnceLock::new(),
            sdk: OnceLock::new(),
            input: Mutex::default(),
        }
    }

    fn environment(&self, program: &Program) -> Vec<Vec<u8>> {
        let path = std::env::var_os("PATH").unwrap_or_else(|| "/usr/local/bin:/usr/bin:/bin".into());
        let mut env: BTreeMap<&[u8], &[u8]> = BTreeMap::new();
        env.insert(b"PATH", path.as_bytes());
        env.insert(b"HOME", self.data.as_os_str().as_bytes());
        if self.container.is_none() {
            env.insert(b"LANG", b"C.UTF-8");
        }
        for (name, value) in self.container.iter().flat_map(|container| &container.env).chain(&program.env) {
            env.insert(name.as_bytes(), value.as_bytes());
        }
        env.into_iter().map(|(name, value)| [name, b"=", value].concat()).collect()
    }

    async fn write_files(&self, program: &Program) -> Result<(), Error> {
        for (path, contents) in &program.files {
            let what = || format!("writing {} for {} on {}", path.display(), program.name, self.name);
            let failed = |error: std::io::Error| Error::io(what(), error);
            let memory = memfd_create(c"squall-file", MFdFlags::MFD_CLOEXEC).map_err(|e| failed(e.into()))?;
            let mut file = std::fs::File::from(memory);
            file.write_all(contents).map_err(failed)?;
            std::io::Seek::rewind(&mut file).map_err(failed)?;
            let request = Request::WriteFile { path: self.data.join(path) };
            self.channel.done("preparing a program", request, &[file.as_fd()]).await?;
        }
        Ok(())
    }

    /// Puts a disk that can be harmed under the data directory. Before any program of the node is started.
    pub(crate) async fn give_disk(&self, seed: u64) -> Result<(), Error> {
        let on = if self.container.is_some() { view::disk_place() } else { self.data.clone() };
        let (result, fds) = self.channel.ask("making a disk", Request::MountDisk { on }, &[]).await?;
        result.map_err(|failed| self.channel.failed("making a disk", &failed))?;
        let fuse = fds.into_iter().next();
        let fuse =
            fuse.ok_or_else(|| Error::Broken(format!("{} sent no descriptor of its disk", self.name)))?;
        let owner =
            if nix::unistd::geteuid().is_root() { Owner::Same } else { Owner::Single { uid: 0, gid: 0 } };
        let options = Options { owner, seed, ..Options::default() };
        // The mount is in the node's namespace only: the harness sees the folder below it.
        let data = self.data.clone();
        let served = tokio::task::spawn_blocking(move || FaultFs::serve(fuse, &data, options)).await;
        let served =
            served.map_err(|error| Error::Broken(format!("serving the disk of {}: {error}", self.name)))?;
        // Given once, by the provider.
        self.disk.set(Arc::new(served?)).ok();
        Ok(())
    }

    /// Completes the root of a container. After [`LocalNode::give_disk`], and before any program is started.
    pub(crate) async fn mount_container(&self) -> Result<(), Error> {
        if self.container.is_some() {
            self.channel.done("mounting volumes", Request::MountContainer, &[]).await?;
        }
        Ok(())
    }

    /// Lets the node's programs report through the Antithesis SDKs, and seeds the random numbers of these.
    pub(crate) async fn give_sdk_output(&self, seed: u64) -> Result<(), Error> {
        let what = "preparing for assertions";
        let (result, mut fds) = self.channel.ask(what, Request::SdkFolder, &[]).await?;
        result.map_err(|failed| self.channel.failed(what, &failed))?;
        let folder =
            fds.pop().ok_or_else(|| Error::Broken(format!("{} sent no folder for the SDKs", self.name)))?;
        // Given once, by the provider.
        self.sdk.set(SdkOutput::inside(folder, seed)).ok();
        Ok(())
    }

    fn log_path(&self, program: &Program) -> Result<PathBuf, Error> {
        if program.name.is_empty() || program.name.contains('/') {
            return Err(Error::Invalid(format!(
                "invalid program name {:?}: it must be a plain file name",
                program.name
            )));
        }
        Ok(self.logs.join(format!("{}.log", program.name)))
    }

    /// A terminal whose output is appended to the program's log.
    async fn terminal(&self, program: &Program) -> Result<OwnedFd, Error> {
        let (what, path) = ("making a terminal", self.log_path(program)?);
        let (result, fds) = self.channel.ask(what, Request::Terminal, &[]).await?;
        result.map_err(|failed| self.channel.failed(what, &failed))?;
        let [master, slave] = <[OwnedFd; 2]>::try_from(fds)
            .map_err(|_| Error::Broken(format!("{} sent no terminal", self.name)))?;
        let log = Log::reading(master, &path);
        self.book.logs().push(log.map_err(|e| Error::io(format!("opening the log {}", path.display()), e))?);
        Ok(slave)
    }

    /// A standard input that neither has data nor ends.
    fn open_input(&self) -> std::io::Result<OwnedFd> {
        let (theirs, ours) = pipe2(OFlag::O_CLOEXEC)?;
        *self.input.lock().unwrap_or_else(PoisonError::into_inner) = Some(ours);
        Ok(theirs)
    }

    /// How a program runs, if it is the main one of the node's container.
    fn as_main(&self, program: &Program) -> Option<&Main> {
        self.container.as_ref()?.as_main(&program.name)
    }

    /// A descriptor whose output is appended to the program's log.
    fn log(&self, program: &Program) -> Result<OwnedFd, Error> {
        let path = self.log_path(program)?;
        let opening = |error| Error::io(format!("opening the log {}", path.display()), error);
        let (log, writer) = Log::open(&path).map_err(opening)?;
        self.book.logs().push(log);
        Ok(writer)
    }

    /// Starts a process and waits until it runs.
    async fn launch(
        &self,
        program: &Program,
        listed: bool,
        stdin: Option<OwnedFd>,
        stdout: OwnedFd,
        stderr: OwnedFd,
    ) -> Result<(u64, watch::Receiver<Option<Exit>>), Error> {
        // What was installed before the first start is durable.
        let is_first = listed && self.book.state().programs.is_empty();
        if let Some(disk) = self.disk.get().filter(|_| is_first) {
            disk.settle();
        }
        let with_sdk = self.sdk.get().filter(|_| listed).map(|sdk| sdk.for_program(program)).transpose()?;
        let program = with_sdk.as_ref().unwrap_or(program);
        let (exit, ends) = watch::channel(None);
        let token = self.enter(program, listed, exit)?;
        let usual_cwd = self.container.as_ref().map_or(&self.data, |container| &container.working_dir);
        let spawn = Spawn {
            token,
            listed,
            argv: program.argv.iter().map(|part| part.clone().into_vec()).collect(),
            env: self.environment(program),
            cwd: program.cwd.as_ref().map_or_else(|| usual_cwd.clone(), |cwd| self.data.join(cwd)),
            input: stdin.is_some(),
            user: self.container.as_ref().map(|it| *it.users.get(&program.name).unwrap_or(&it.root.user)),
            main: self.as_main(program).filter(|_| listed).cloned(),
        };
        let started = async {
            self.write_files(program).await?;
            let what = format!("starting {}", program.name);
            let mut with: Vec<_> = stdin.iter().map(AsFd::as_fd).collect();
            with.extend([stdout.as_fd(), stderr.as_fd()]);
            with.extend(self.clock.as_deref().map(ClockPage::fd));
            self.channel.done(&what, Request::Spawn(spawn), &with).await
        };
        match started.await {
            Ok(Answer::Started(_)) => Ok((token, ends)),
            Ok(other) => Err(Error::Broken(format!(
                "unexpected reply from {} to a start request: {other:?}",
                self.name
            ))),
            Err(error) => {
                let mut state = self.book.state();
                state.processes.remove(&token);
                state.programs.retain(|_, latest| *latest != token);
                Err(error)
            }
        }
    }

    /// Notes a process that is about to start.
    fn enter(
        &self,
        program: &Program,
        listed: bool,
        exit: watch::Sender<Option<Exit>>,
    ) -> Result<u64, Error> {
        let mut state = self.book.state();
        if state.paused {
            return Err(Error::Invalid(format!("{} is paused: nothing can start on it", self.name)));
        }
        let old = state.programs.get(&program.name).copied().filter(|_| listed);
        if let Some(old) = old {
            if state.processes.get(&old).is_some_and(Process::runs) {
                return Err(Error::Invalid(format!("{} is already running on {}", program.name, self.name)));
            }
            state.processes.remove(&old);
        }
        state.next += 1;
        let token = state.next;
        let name = program.name.clone();
        let process = Process { name, listed, pid: 0, expected: false, exit };
        state.processes.insert(token, process);
        if listed {
            state.programs.insert(program.name.clone(), token);
        }
        Ok(token)
    }

    async fn signal(&self, token: u64, signal: i32, group: bool) -> Result<(), Error> {
        let request = Request::Signal { token, signal, group };
        self.channel.done("sending a signal", request, &[]).await.map(drop)
    }

    async fn count(&self) -> Result<(usize, usize), Error> {
        match self.channel.done("counting processes", Request::Count, &[]).await? {
            Answer::Counted { all, stopped } => Ok((all, stopped)),
            other => Err(Error::Broken(format!(
                "unexpected reply from {} to a count request: {other:?}",
                self.name
            ))),
        }
    }
}

/// Kills a command and its process group if the caller stops waiting for it.
struct KillOnDrop {
    channel: Arc<Channel>,
    token: u64,
    ends: watch::Receiver<Option<Exit>>,
}

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        if self.ends.borrow().is_none()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let (channel, token) = (Arc::clone(&self.channel), self.token);
            runtime.spawn(async move {
                let request = Request::Signal { token, signal: libc::SIGKILL, group: true };
                // If the node is gone, so is the command.
                let _ = channel.done("ending a command", request, &[]).await;
            });
        }
    }
}

/// Waits for a process's end.
async fn ended(ends: &mut watch::Receiver<Option<Exit>>) -> Option<Exit> {
    ends.wait_for(Option::is_some).await.ok().and_then(|exit| *exit)
}

impl LocalNode {
    /// Works on the root folder of a node that has a faulty disk and no image.
    async fn in_root(
        &self,
        what: &'static str,
        work: impl FnOnce(&Path) -> std::io::Result<()>,
    ) -> Result<(), Error> {
        if self.disk.get().is_none() || self.container.is_some() {
            return Ok(());
        }
        let (result, fds) = self.channel.ask(what, Request::Root, &[]).await?;
        result.map_err(|failed| self.channel.failed(what, &failed))?;
        let root = fds.first().ok_or_else(|| Error::Broken(format!("{} sent no root folder", self.name)))?;
        work(Path::new(&format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(root))))
            .map_err(|error| Error::io(what, error))
    }
}

#[async_trait]
impl Node for LocalNode {
    fn name(&self) -> &str {
        &self.name
    }

    fn index(&self) -> usize {
        self.index
    }

    fn address(&self) -> IpAddr {
        self.address.into()
    }

    fn ipv6_address(&self) -> Option<IpAddr> {
        Path::new("/proc/sys/net/ipv6").exists().then_some(self.address6.into())
    }

    fn data_dir(&self) -> &Path {
        &self.data
    }

    fn log_dir(&self) -> &Path {
        // The caller is about to read the logs.
        self.book.update_logs();
        &self.logs
    }

    async fn start(&self, program: &Program) -> Result<(), Error> {
        let failed = |e| Error::io(format!("opening the standard streams of {}", program.name), e);
        let (stdin, stdout) = match self.as_main(program) {
            Some(main) if main.terminal => {
                let terminal = self.terminal(program).await?;
                (Some(terminal.try_clone().map_err(failed)?), terminal)
            }
            Some(main) if main.input => (Some(self.open_input().map_err(failed)?), self.log(program)?),
            _ => (None, self.log(program)?),
        };
        let stderr = stdout.try_clone().map_err(failed)?;
        self.launch(program, true, stdin, stdout, stderr).await.map(drop)
    }

    async fn converse(&self, program: &Program) -> Result<Conversation, Error> {
        let failed =
            |error: Errno| Error::io(format!("making a pipe for {}", program.name), sys::io_error(error));
        let (their_stdin, stdin) = pipe2(OFlag::O_CLOEXEC).map_err(failed)?;
        let (stdout, their_stdout) = pipe2(OFlag::O_CLOEXEC).map_err(failed)?;
        let stderr = self.log(program)?;
        self.launch(program, true, Some(their_stdin), their_stdout, stderr).await?;
        Ok(Conversation { stdin, stdout })
    }

    async fn kill(&self) -> Result<usize, Error> {
        let running = {
            let mut state = self.book.state();
            let mut running = 0;
            for process in state.processes.values_mut().filter(|process| process.runs()) {
                process.expected = true;
                running += usize::from(process.listed);
            }
            running
        };
        self.channel.done("killing programs", Request::KillAll, &[]).await?;
        self.limits.end_pause().await;
        self.book.state().paused = false;
        Ok(running)
    }

    async fn pause(&self) -> Result<(), Error> {
        let _turn = self.limits.begin_pause().await;
        self.book.state().paused = true;
        self.channel.done("pausing", Request::StopAll, &[]).await?;
        let start = Instant::now();
        // The signal is sent, but each process stops on its own way back from the kernel.
        loop {
            let (all, stopped) = self.count().await?;
            if stopped >= all {
                return Ok(());
            }
            if start.elapsed() > PAUSE_LIMIT {
                let text =
                    format!("only {stopped} of {all} processes on {} stopped in {PAUSE_LIMIT:?}", self.name);
                return Err(Error::Timeout(text));
            }
            tokio::time::sleep(Duration::from_micros(200)).await;
        }
    }

    async fn resume(&self) -> Result<(), Error> {
        self.limits.end_pause().await;
        self.channel.done("resuming", Request::ContinueAll, &[]).await?;
        self.book.state().paused = false;
        Ok(())
    }

    async fn stop(&self, program: &str, grace: Duration) -> Result<Exit, Error> {
        let (token, mut ends) = {
            let mut state = self.book.state();
            let absent = || Error::Invalid(format!("{program} was never started on {}", self.name));
            let token = *state.programs.get(program).ok_or_else(absent)?;
            let process = state.processes.get_mut(&token).ok_or_else(absent)?;
            if let Some(exit) = *process.exit.borrow() {
                return Ok(exit);
            }
            process.expected = true;
            (token, process.exit.subscribe())
        };
        let gone = || Error::Broken(format!("{} is gone", self.name));
        if !grace.is_zero() {
            let signal = self.container.as_ref().map_or(libc::SIGTERM, |container| container.stop_signal);
            self.signal(token, signal, false).await?;
            if let Ok(exit) = tokio::time::timeout(grace, ended(&mut ends)).await {
                return exit.ok_or_else(gone);
            }
        }
        self.signal(token, libc::SIGKILL, true).await?;
        match tokio::time::timeout(KILL_LIMIT, ended(&mut ends)).await {
            Ok(exit) => exit.ok_or_else(gone),
            Err(_) => Err(Error::Timeout(format!(
                "{program} on {} did not exit within {KILL_LIMIT:?} of SIGKILL",
                self.name
            ))),
        }
    }

    fn state(&self, program: &str) -> ProgramState {
        let state = self.book.state();
        let process = state.programs.get(program).and_then(|token| state.processes.get(token));
        match process {
            None => ProgramState::Absent,
            Some(process) => match *process.exit.borrow() {
                None => ProgramState::Running { pid: process.pid },
                Some(exit) => ProgramState::Exited(exit),
            },
        }
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        let (all, stopped) = self.count().await?;
        Ok(all > 0 && all == stopped)
    }

    async fn run(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        let failed = |error| Error::io(format!("making a pipe for {}", program.name), error);
        let with_sdk = self.sdk.get().map(|sdk| sdk.for_command(program)).transpose()?;
        let program = with_sdk.as_ref().map_or(program, |(program, _turn)| program);
        let (stdout, to_stdout) = output::pipe().map_err(failed)?;
        let (stderr, to_stderr) = output::pipe().map_err(failed)?;
        let (token, mut ends) = self.launch(program, false, None, to_stdout, to_stderr).await?;
        let (stdout, stderr) = (output::collect(stdout), output::collect(stderr));
        let awaited = KillOnDrop { channel: Arc::clone(&self.channel), token, ends: ends.clone() };
        let exit = tokio::time::timeout(limit, ended(&mut ends)).await;
        drop(awaited);
        let (stdout, stderr) = (stdout.finish().await, stderr.finish().await);
        match exit {
            Ok(Some(exit)) => Ok(Output { exit, stdout, stderr }),
            Ok(None) => Err(Error::Broken(format!("{} is gone", self.name))),
            Err(_) => Err(Error::timed_out(
                &format!("{} on {} timed out after {limit:?}", program.name, self.name),
                String::from_utf8_lossy(&[stdout, stderr].join(&b'\n')).trim(),
            )),
        }
    }

    async fn wipe(&self) -> Result<(), Error> {
        let running = {
            let state = self.book.state();
            state
                .programs
                .iter()
                .find(|(_, token)| state.processes.get(token).is_some_and(Process::runs))
                .map(|(name, _)| name.clone())
        };
        if let Some(program) = running {
            return Err(Error::Invalid(format!(
                "cannot wipe the data of {} while {program} is running",
                self.name
            )));
        }
        let (data, container) = (self.data.clone(), self.container.clone());
        let wipe = move || container.map_or_else(|| empty_folder(&data), |it| it.root.reset_data(&data));
        let wiped = tokio::task::spawn_blocking(wipe).await;
        let wiped =
            wiped.map_err(|error| Error::Broken(format!("wiping the data of {}: {error}", self.name)))?;
        wiped.map_err(|error| Error::io(format!("wiping {}", self.data.display()), error))
    }

    /// The logs are in place. But the temporary folders end with the node, so they are searched for data now.
    async fn gather_logs(&self) -> Result<(), Error> {
        let search = |root: &Path| stray::record_memory(root, &self.logs, self.memory.get());
        self.in_root("searching the temporary folders", search).await
    }

    async fn install_memory(&self) -> Result<(), Error> {
        let install = |root: &Path| Memory::installed(root).map(|memory| drop(self.memory.set(memory)));
        self.in_root("listing /run and /dev/shm", install).await
    }

    async fn lose_memory(&self) -> Result<(), Error> {
        let Some(memory) = self.memory.get() else { return Ok(()) };
        self.in_root("emptying /run and /dev/shm", |root| memory.lose(root)).await
    }

    fn disk(&self) -> Option<Arc<dyn Disk>> {
        self.disk.get().map(|disk| Arc::clone(disk) as Arc<dyn Disk>)
    }

    fn clock(&self) -> Option<Arc<dyn Clock>> {
        self.clock.clone().map(|clock| clock as Arc<dyn Clock>)
    }

    fn processes(&self) -> Option<&dyn squall_cluster::processes::Processes> {
        Some(&self.shortage)
    }

    fn limits(&self) -> Option<Arc<dyn Limits>> {
        Some(Arc::clone(&self.limits) as Arc<dyn Limits>)
    }

    fn sdk_output(&self) -> Option<Arc<SdkOutput>> {
        self.sdk.get().cloned()
    }

    fn exits(&self) -> broadcast::Receiver<ExitEvent> {
        self.book.exits.subscribe()
    }
}
