//! A host of the simulated network.

use std::collections::{BTreeMap, HashMap};
use std::ffi::OsString;
use std::io::PipeWriter;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use squall_cluster::container::Container;
use squall_cluster::crash_states::CrashStates;
use squall_cluster::interception::Interceptor;
use squall_cluster::network::CLIENTS;
use squall_cluster::sdk::{self, SdkOutput};
use squall_cluster::{
    Clock, Conversation, Disk, Error, Exit, ExitEvent, Node, Output, Program, ProgramState, empty_folder,
};
use squall_kernel::address::{self, Addresses};
use tokio::sync::broadcast;

use super::clock::SimulatedClock;
use super::crash_states::SimulatedCrashes;
use super::disk::SimulatedDisk;
use super::points::SimulatedInterceptor;
use super::processes::{Ending, Processes};
use crate::disk::{Answer, Ask, Question};
use crate::root::Hosts;
use crate::start::InContainer;
use crate::{Start, within};

/// How much of a command's output is read.
const OUTPUT_LIMIT: usize = 16 << 20;
/// How long to wait for a process to exit after SIGKILL, in virtual time.
const KILL_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct SimulatedNode {
    name: String,
    container: Option<Container>,
    index: usize,
    host: u8,
    address: Ipv4Addr,
    data: PathBuf,
    logs: PathBuf,
    processes: Arc<Processes>,
    state: Mutex<State>,
    exits: broadcast::Sender<ExitEvent>,
    clock: Option<Arc<SimulatedClock>>,
    disk: Option<Arc<SimulatedDisk>>,
    sdk: Arc<SdkOutput>,
}

#[derive(Debug, Default)]
struct State {
    paused: bool,
    commands: u64,
    /// Whether crash states are tried. The commands are then the system under test.
    has_crash_states: Arc<AtomicBool>,
    programs: HashMap<String, Running>,
    /// The other end of the main program's standard input, if that must stay open.
    input: Option<PipeWriter>,
}

/// The latest process of a program.
#[derive(Clone, Debug)]
struct Running {
    id: i32,
    ending: Ending,
    /// Whether the harness ended it. Kept per process, because the program may restart before its exit is reported.
    expected: Arc<AtomicBool>,
}

impl Running {
    fn exit(&self) -> Option<Exit> {
        *self.ending.borrow()
    }

    async fn ended(&mut self) -> Result<Exit, Error> {
        let exit = self.ending.wait_for(Option::is_some).await.map(|exit| *exit);
        exit.ok()
            .flatten()
            .ok_or_else(|| Error::Broken("the thread that waits for simulated programs has exited".into()))
    }

    async fn wait_after_kill(&mut self, node: &str, timeout: Duration) -> Result<Exit, Error> {
        let id = self.id;
        tokio::time::timeout(timeout, self.ended()).await.map_err(|_| {
            Error::Timeout(format!("process {id} on {node} did not exit within {timeout:?} of SIGKILL"))
        })?
    }

    fn signal(&self, signal: Signal) {
        self.signal_by_number(signal as i32);
    }

    fn signal_by_number(&self, signal: i32) {
        // SAFETY: takes no memory. Unlike the wrapper, it knows real-time signals. The process may be gone.
        unsafe { libc::kill(self.id, signal) };
    }
}

/// Kills a command and its process group if the caller stops waiting for it.
struct KillOnDrop(Running);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        if self.0.exit().is_none() {
            // It may be gone.
            let _ = killpg(Pid::from_raw(self.0.id), Signal::SIGKILL);
        }
    }
}

/// Gives every host its name and those of the others, and shows them these files of the machine in their private folders.
pub(super) fn introduce(names: &[squall_cluster::NodeName], visible: &[PathBuf]) -> Result<(), Error> {
    let hosts = Hosts { names: names.to_vec(), visible: visible.to_vec() };
    tell_harness(0, Ask::Hosts(hosts), "naming the simulated hosts")
}

fn tell_harness(node: usize, ask: Ask, what: &str) -> Result<(), Error> {
    match within::ask_disk(&Question { node, ask }) {
        Ok(Answer::Refused(why)) => Err(Error::Broken(why)),
        Ok(_) => Ok(()),
        Err(e) => Err(Error::io(what, e)),
    }
}

impl SimulatedNode {
    async fn run_command(
        &self,
        program: &Program,
        limit: Duration,
        is_watched: bool,
    ) -> Result<Output, Error> {
        let number = {
            let mut state = self.lock();
            state.commands += 1;
            state.commands
        };
        let file = |kind: &str| self.logs.join(format!(".{}-{number}.{kind}", program.name));
        let (output, errors) = (file("out"), file("err"));
        let (program, _turn) = &self.sdk.for_command(program)?;
        let is_program = self.lock().has_crash_states.load(Ordering::Relaxed);
        let contained =
            InContainer { is_program, is_watched: is_watched || is_program, ..InContainer::default() };
        let mut running = self.spawn(program, [output.clone(), errors.clone()], None, contained)?;
        let awaited = KillOnDrop(running.clone());
        let ended = tokio::time::timeout(limit, running.ended()).await;
        drop(awaited);
        let take = |path: &Path| {
            let mut bytes = std::fs::read(path).unwrap_or_default();
            // Left-overs harm nobody.
            let _ = std::fs::remove_file(path);
            bytes.truncate(OUTPUT_LIMIT);
            bytes
        };
        let (stdout, stderr) = (take(&output), take(&errors));
        match ended {
            Ok(exit) => Ok(Output { exit: exit?, stdout, stderr }),
            Err(_) => Err(Error::timed_out(
                &format!("{} on {} did not end within {} s", program.name, self.name, limit.as_secs_f64()),
                String::from_utf8_lossy(&[stdout, stderr].join(&b'\n')).trim(),
            )),
        }
    }

    /// Its disk can be harmed if there is a seed for it.
    pub fn new(
        name: &squall_cluster::NodeName,
        index: usize,
        addresses: &Addresses,
        dir: &Path,
        processes: Arc<Processes>,
        disk: Option<u64>,
    ) -> Result<Self, Error> {
        let mut node =
            SimulatedNode::named(name.name.clone(), index, index as u8, addresses, dir, processes)?;
        node.container.clone_from(&name.container);
        node.clock = Some(Arc::new(SimulatedClock::new(index)));
        node.disk =
            disk.map(|seed| SimulatedDisk::new(index, node.data.clone(), seed).map(Arc::new)).transpose()?;
        Ok(node)
    }

    /// Where programs of clients run: the harness's own host. `index` is the number of nodes.
    pub fn of_clients(
        index: usize,
        addresses: &Addresses,
        dir: &Path,
        processes: Arc<Processes>,
    ) -> Result<Self, Error> {
        SimulatedNode::named(CLIENTS.into(), index, address::HARNESS, addresses, dir, processes)
    }

    fn named(
        name: String,
        index: usize,
        host: u8,
        addresses: &Addresses,
        dir: &Path,
        processes: Arc<Processes>,
    ) -> Result<Self, Error> {
        let logs = dir.join("nodes").join(&name);
        let data = logs.join("data");
        std::fs::create_dir_all(&data)
            .map_err(|e| Error::io(format!("creating the folders of {name}"), e))?;
        let exits = broadcast::channel(1024).0;
        let (container, state, clock, disk) = Default::default();
        let sdk = SdkOutput::at(logs.join(sdk::STORED), Some(sdk::FOLDER));
        Ok(SimulatedNode {
            name,
            container,
            index,
            host,
            address: addresses.host(host),
            data,
            logs,
            processes,
            state,
            exits,
            clock,
            disk,
            sdk,
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a program whose output goes to these files, or to a pipe; see [`Start::pipes`].
    fn spawn(
        &self,
        program: &Program,
        [output, errors]: [PathBuf; 2],
        pipes: Option<[i32; 2]>,
        mut contained: InContainer,
    ) -> Result<Running, Error> {
        let what = || format!("{} on {}", program.name, self.name);
        for (path, contents) in &program.files {
            let path = self.data.join(path);
            let written = path.parent().map_or(Ok(()), std::fs::create_dir_all);
            written
                .and_then(|()| std::fs::write(&path, contents))
                .map_err(|e| Error::io(format!("writing {} for {}", path.display(), what()), e))?;
        }
        let mut env: BTreeMap<OsString, OsString> = BTreeMap::from([
            ("PATH".into(), std::env::var_os("PATH").unwrap_or_default()),
            ("HOME".into(), self.data.clone().into()),
        ]);
        match &self.container {
            Some(container) => contained.user = container.users.get(&program.name).copied(),
            None => drop(env.insert("LANG".into(), "C.UTF-8".into())),
        }
        let of_container = self.container.iter().flat_map(|container| &container.env);
        let usual_folder = self.container.as_ref().map_or(&self.data, |container| &container.working_dir);
        env.extend(of_container.chain(&program.env).map(|(name, value)| (name.into(), value.into())));
        let start = Start {
            host: self.host,
            argv: program.argv.clone(),
            env,
            folder: program.cwd.clone().unwrap_or_else(|| usual_folder.clone()),
            output,
            errors,
            pipes,
        };
        let (id, ending) = self.processes.spawn(&start, &contained).map_err(|e| match e.kind() {
            std::io::ErrorKind::NotFound | std::io::ErrorKind::PermissionDenied => {
                let executable = program.argv.first().map(|a| a.display().to_string()).unwrap_or_default();
                Error::Invalid(format!("{} cannot be started: {executable}: {e}", what()))
            }
            _ => Error::io(format!("starting {}", what()), e),
        })?;
        if self.lock().paused {
            let _ = kill(Pid::from_raw(id), Signal::SIGSTOP);
        }
        Ok(Running { id, ending, expected: Arc::default() })
    }

    /// Starts a program that is known by its name from then on.
    fn launch(&self, program: &Program, pipes: Option<[i32; 2]>) -> Result<(), Error> {
        if let ProgramState::Running { .. } = Node::state(self, &program.name) {
            return Err(Error::Invalid(format!("{} is already running on {}", program.name, self.name)));
        }
        // What was installed before the first start is durable.
        if let Some(disk) = self.disk.as_ref().filter(|_| self.lock().programs.is_empty()) {
            disk.settle()?;
        }
        let log = self.logs.join(format!("{}.log", program.name));
        let main = self.container.as_ref().and_then(|container| container.as_main(&program.name)).cloned();
        let input = main.as_ref().is_some_and(|main| main.input || main.terminal).then(std::io::pipe);
        let input =
            input.transpose().map_err(|e| Error::io(format!("creating a pipe for {}", program.name), e))?;
        let contained = InContainer {
            main,
            input: input.as_ref().map(|(it, _)| it.as_raw_fd()),
            user: None,
            is_program: true,
            is_watched: true,
        };
        let running = self.spawn(&self.sdk.for_program(program)?, [log.clone(), log], pipes, contained)?;
        if let Some((_, writer)) = input {
            self.lock().input = Some(writer);
        }
        self.lock().programs.insert(program.name.clone(), running.clone());
        self.watch(program.name.clone(), running);
        Ok(())
    }

    /// Sends a signal to all that runs here, what programs have started included.
    fn signal(&self, programs: &[Running], signal: Signal) -> Result<(), Error> {
        if self.host == address::HARNESS {
            programs.iter().for_each(|program| program.signal(signal));
            return Ok(());
        }
        let sent = within::signal_node(self.index, signal as i32).map(drop);
        sent.map_err(|e| Error::io(format!("sending {signal} to {}", self.name), e))
    }

    /// Sends an exit event when the program ends.
    fn watch(&self, program: String, mut running: Running) {
        let (exits, node) = (self.exits.clone(), self.index);
        tokio::spawn(async move {
            let Ok(exit) = running.ended().await else { return };
            let expected = running.expected.load(Ordering::Relaxed);
            // Nobody may be listening.
            let _ = exits.send(ExitEvent { node, program, exit, at: Instant::now(), expected });
        });
    }

    /// Every program that runs, marked as ended by the harness if it is about to be.
    fn running(&self, expected: bool) -> Vec<Running> {
        let state = self.lock();
        let running = state.programs.values().filter(|program| program.exit().is_none());
        let mut running: Vec<_> = running
            .map(|program| {
                program.expected.fetch_or(expected, Ordering::Relaxed);
                program.clone()
            })
            .collect();
        // The order of a table of names differs from run to run.
        running.sort_by_key(|program| program.id);
        running
    }
}

#[async_trait]
impl Node for SimulatedNode {
    fn name(&self) -> &str {
        &self.name
    }

    fn index(&self) -> usize {
        self.index
    }

    fn address(&self) -> IpAddr {
        self.address.into()
    }

    fn data_dir(&self) -> &Path {
        &self.data
    }

    fn log_dir(&self) -> &Path {
        &self.logs
    }

    async fn start(&self, program: &Program) -> Result<(), Error> {
        self.launch(program, None)
    }

    async fn converse(&self, program: &Program) -> Result<Conversation, Error> {
        let pipe =
            || std::io::pipe().map_err(|e| Error::io(format!("creating a pipe for {}", program.name), e));
        let ((input, stdin), (stdout, output)) = (pipe()?, pipe()?);
        self.launch(program, Some([input.as_raw_fd(), output.as_raw_fd()]))?;
        Ok(Conversation { stdin: stdin.into(), stdout: stdout.into() })
    }

    async fn kill(&self) -> Result<usize, Error> {
        let running = self.running(true);
        self.signal(&running, Signal::SIGKILL)?;
        for mut program in running.clone() {
            program.wait_after_kill(&self.name, KILL_TIMEOUT).await?;
        }
        self.lock().paused = false;
        Ok(running.len())
    }

    async fn pause(&self) -> Result<(), Error> {
        self.signal(&self.running(false), Signal::SIGSTOP)?;
        self.lock().paused = true;
        Ok(())
    }

    async fn resume(&self) -> Result<(), Error> {
        self.signal(&self.running(false), Signal::SIGCONT)?;
        self.lock().paused = false;
        Ok(())
    }

    async fn stop(&self, program: &str, grace: Duration) -> Result<Exit, Error> {
        let mut running = {
            let state = self.lock();
            let Some(running) = state.programs.get(program) else {
                return Err(Error::Invalid(format!("{program} was never started on {}", self.name)));
            };
            running.expected.fetch_or(running.exit().is_none(), Ordering::Relaxed);
            running.clone()
        };
        if !grace.is_zero() {
            running.signal_by_number(self.container.as_ref().map_or(libc::SIGTERM, |it| it.stop_signal));
            if let Ok(exit) = tokio::time::timeout(grace, running.ended()).await {
                return exit;
            }
        }
        running.signal(Signal::SIGKILL);
        running.wait_after_kill(&self.name, KILL_TIMEOUT).await
    }

    fn state(&self, program: &str) -> ProgramState {
        match self.lock().programs.get(program) {
            None => ProgramState::Absent,
            Some(running) => match running.exit() {
                None => ProgramState::Running { pid: running.id as u32 },
                Some(exit) => ProgramState::Exited(exit),
            },
        }
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        let running = self.running(false);
        Ok(!running.is_empty() && running.iter().all(|program| within::is_stopped(program.id)))
    }

    async fn run(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        self.run_command(program, limit, false).await
    }

    async fn run_watched(&self, program: &Program, limit: Duration) -> Result<Output, Error> {
        self.run_command(program, limit, true).await
    }

    async fn wipe(&self) -> Result<(), Error> {
        // Nothing of it comes back after a power loss.
        self.disk.as_ref().map_or(Ok(()), |disk| disk.settle())?;
        if self.container.is_some() {
            return tell_harness(self.index, Ask::ResetVolumes, "resetting volumes");
        }
        empty_folder(&self.data).map_err(|e| Error::io(format!("emptying the data of {}", self.name), e))
    }

    async fn install_memory(&self) -> Result<(), Error> {
        if self.disk.is_none() || self.container.is_some() {
            return Ok(());
        }
        tell_harness(self.index, Ask::InstallMemory, "listing /run and /dev/shm")
    }

    async fn lose_memory(&self) -> Result<(), Error> {
        tell_harness(self.index, Ask::LoseMemory, "emptying /run and /dev/shm")
    }

    fn has_virtual_time(&self) -> bool {
        true
    }

    fn clock(&self) -> Option<Arc<dyn Clock>> {
        self.clock.clone().map(|clock| clock as Arc<dyn Clock>)
    }

    fn processes(&self) -> Option<&dyn squall_cluster::processes::Processes> {
        Some(self)
    }

    fn disk(&self) -> Option<Arc<dyn Disk>> {
        self.disk.clone().map(|disk| disk as Arc<dyn Disk>)
    }

    fn interceptor(&self) -> Option<Arc<dyn Interceptor>> {
        (self.host != address::HARNESS).then(|| Arc::new(SimulatedInterceptor(self.index)) as _)
    }

    fn crash_states(&self) -> Option<Arc<dyn CrashStates>> {
        Some(Arc::new(SimulatedCrashes {
            node: self.index,
            folder: self.data.clone(),
            has_begun: self.lock().has_crash_states.clone(),
        }))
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
        let (_never_exits, ending) = tokio::sync::watch::channel(None);
        let mut process = Running { id: 7, ending, expected: Arc::default() };
        let wait = process.wait_after_kill("n1", Duration::from_millis(10));
        let result = tokio::time::timeout(Duration::from_secs(10), wait).await.expect("the wait must end");
        assert!(
            matches!(&result, Err(Error::Timeout(text)) if text.contains("on n1 did not exit")),
            "{result:?}"
        );
    }
}
