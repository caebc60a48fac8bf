//! Where a client program runs: on the clients' host of a cluster, or (to try one out) on this machine.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_cluster::internal::confinement::confined;
use squall_cluster::{Conversation, Node, ProgramState};
use squall_engine::Error;
use tokio::process::Child;
use tokio::sync::Mutex;

use super::packages;

/// How to start a client program.
#[derive(Clone, Debug)]
pub struct Spec {
    /// The base name of the log file.
    pub name: String,
    /// The executable and its arguments.
    pub argv: Vec<OsString>,
    /// Environment beside what the host sets.
    pub env: BTreeMap<String, String>,
    /// The working directory.
    pub cwd: PathBuf,
}

impl Spec {
    /// The command line, for display.
    pub fn command(&self) -> String {
        let parts: Vec<_> = self.argv.iter().map(|a| a.to_string_lossy()).collect();
        parts.join(" ")
    }

    /// The existing host paths that the program needs: its working directory, its executable, and any
    /// temporary paths in its arguments or environment.
    pub fn uses(&self) -> Vec<PathBuf> {
        let texts =
            self.argv.iter().map(|part| part.to_string_lossy()).chain(self.env.values().map(Into::into));
        let named: Vec<PathBuf> =
            texts.flat_map(|text| temporary_paths(&text).map(PathBuf::from).collect::<Vec<_>>()).collect();
        let executable = self.argv.first().map(|name| self.cwd.join(name));
        let all = [self.cwd.clone()].into_iter().chain(executable).chain(named);
        all.filter(|path| path.exists()).collect()
    }

    /// The program as a confined process of this machine. The packages are written into `dir`.
    pub(crate) fn on_this_machine(&self, dir: &Path) -> Result<std::process::Command, Error> {
        let mut env = self.env.clone();
        // The process would inherit these variables, if the packages were not added to them.
        for variable in packages::VARIABLES {
            if let Ok(inherited) = std::env::var(variable) {
                env.entry(variable.to_owned()).or_insert(inherited);
            }
        }
        // Bytecode would be thrown away or refused.
        env.insert("PYTHONDONTWRITEBYTECODE".into(), "1".into());
        Ok(Spec { env, argv: confined(&self.argv), ..self.clone() }.program(dir).command(dir)?)
    }

    /// Each program has its own copy of the packages, because another one may start while it imports these files.
    fn program(&self, data: &Path) -> squall_cluster::Program {
        let folder = PathBuf::from(format!(".packages/{}", self.name));
        // The program has another working directory, and a store is usually named by a relative path.
        let path = data.join(&folder);
        let path = std::path::absolute(&path).unwrap_or(path);
        squall_cluster::Program {
            env: packages::with_packages(&self.env, &path),
            cwd: Some(self.cwd.clone()),
            files: packages::files(&folder),
            ..squall_cluster::Program::new(&self.name, self.argv.iter().cloned())
        }
    }
}

/// The machine's temporary folders, of which every node has its own.
const TEMPORARY: [&str; 3] = ["/tmp/", "/run/", "/dev/shm/"];

/// Extracts paths under the temporary directories from text such as `--config=/path`, a `PATH` value or a
/// shell command.
pub(crate) fn temporary_paths(text: &str) -> impl Iterator<Item = &str> {
    let breaks = |c: char| c.is_whitespace() || "=:;,'\"()<>|&".contains(c);
    let temporary = |part: &&str| TEMPORARY.iter().any(|t| part.starts_with(t) && part.len() > t.len());
    text.split(breaks).filter(temporary)
}

/// Where client programs run.
#[derive(Clone, Debug)]
pub enum Host {
    /// A host in a cluster's clients' network.
    Cluster(Arc<dyn Node>),
    /// This machine; logs go to this folder.
    Machine(PathBuf),
}

/// A handle for stopping a program and reading its exit status.
#[derive(Debug)]
pub(super) enum Handle {
    Node(Arc<dyn Node>, String),
    Child(Mutex<Child>),
}

/// How long to wait for a program to exit after it closes its output.
const LAST_BREATH: Duration = Duration::from_millis(500);

impl Host {
    pub(super) fn log(&self, name: &str) -> PathBuf {
        let dir = match self {
            Host::Cluster(node) => node.log_dir(),
            Host::Machine(dir) => dir,
        };
        dir.join(format!("{name}.log"))
    }

    pub(super) async fn start(&self, spec: &Spec) -> Result<(Conversation, Handle), Error> {
        match self {
            Host::Cluster(node) => {
                let (state, mut program) = (node.state(&spec.name), spec.program(node.data_dir()));
                if matches!(state, ProgramState::Running { .. }) {
                    node.stop(&spec.name, Duration::ZERO).await?;
                }
                // The first start has written the packages. That takes longer than starting a small client, which with
                // `per_process` happens for each operation of an outage.
                if !matches!(state, ProgramState::Absent) {
                    program.files.clear();
                }
                let conversation = node.converse(&program).await?;
                Ok((conversation, Handle::Node(node.clone(), spec.name.clone())))
            }
            Host::Machine(dir) => self.start_here(spec, dir),
        }
    }

    fn start_here(&self, spec: &Spec, dir: &Path) -> Result<(Conversation, Handle), Error> {
        let broken = |what: &str, e: std::io::Error| Error::io(format!("{what} for {}", spec.command()), e);
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.log(&spec.name));
        let log = log.map_err(|e| broken("opening the log", e))?;
        if spec.argv.is_empty() {
            return Err(Error::Config("the client's command is empty".into()));
        }
        let mut child = tokio::process::Command::from(spec.on_this_machine(dir)?)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .map_err(|e| Error::Missing(format!("the client `{}` cannot be started: {e}", spec.command())))?;
        let missing = || Error::Broken("the client's standard input or output is not a pipe".into());
        let stdin = child.stdin.take().ok_or_else(missing)?.into_owned_fd();
        let stdout = child.stdout.take().ok_or_else(missing)?.into_owned_fd();
        let conversation = Conversation {
            stdin: stdin.map_err(|e| broken("taking the pipe", e))?,
            stdout: stdout.map_err(|e| broken("taking the pipe", e))?,
        };
        Ok((conversation, Handle::Child(Mutex::new(child))))
    }
}

impl Handle {
    /// Kills the program.
    pub async fn end(&self) {
        // Ignore errors: a surviving program ends with its cluster or with this process.
        match self {
            Handle::Node(node, name) => drop(node.stop(name, Duration::ZERO).await),
            Handle::Child(child) => {
                // A process in uninterruptible sleep outlives SIGKILL.
                drop(tokio::time::timeout(Duration::from_secs(10), child.lock().await.kill()).await);
            }
        }
    }

    /// Describes the exit status. Called after the program has closed its output.
    pub async fn exit(&self) -> String {
        let begun = Instant::now();
        loop {
            let exit = match self {
                Handle::Node(node, name) => match node.state(name) {
                    ProgramState::Exited(exit) => Some(exit.to_string()),
                    ProgramState::Absent | ProgramState::Running { .. } => None,
                },
                Handle::Child(child) => {
                    child.lock().await.try_wait().ok().flatten().map(|status| status.to_string())
                }
            };
            match exit {
                Some(exit) => return format!("ended by itself ({exit})"),
                None if begun.elapsed() > LAST_BREATH => {
                    return "closed its standard output but is still running".to_owned();
                }
                None => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
    }
}
