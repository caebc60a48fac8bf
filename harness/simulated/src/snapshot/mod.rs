//! Snapshots of a whole simulation, so that runs with the same beginning simulate it only once.
//!
//! Taking one stops all processes for good (`tracee`), moves the run's files aside (`tree`), and copies the simulated
//! kernel. Restoring one copies the files back, forks each process, and attaches its descriptors, working directory, shared
//! mappings and locks to the copies (`process`). So a run never touches what a snapshot holds, and needs no privileges.
//! `frozen` is one snapshot, and `session` decides when to take and use them.

mod frozen;
mod process;
mod session;
mod tracee;
mod tree;

use std::ffi::OsString;
use std::fs;
use std::io;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;

use tokio::sync::oneshot;

use crate::processor::Processor;
use crate::root::remove;
use crate::{Controls, Failed, Finished};
use session::{Request, Session};

/// The name of a run's folder in that of the snapshots.
const RUN: &str = "run";
const RUNNING: &str = ".running";
/// What the error of a run says if [`Mode::Verify`] has found a fault of the snapshots.
const UNFAITHFUL: &str = "a snapshot has not repeated the run";
/// The variable that chooses the [`Mode`].
const VARIABLE: &str = "SQUALL_SNAPSHOTS";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    On,
    Off,
    /// Each run is also simulated from its start, and breaks if the two differ.
    Verify,
}

/// What the thread of the snapshots shares with its users.
#[derive(Debug, Default)]
struct Tally {
    restored: AtomicU32,
    is_off: AtomicBool,
    has_diverged: AtomicBool,
}

type Order = (Request, oneshot::Sender<Result<Finished, Failed>>);

/// Keeps snapshots for one run at a time. Dropping the last clone ends their processes and removes their folder.
#[derive(Clone, Debug)]
pub struct Snapshots {
    server: Arc<Server>,
    only_start: bool,
}

/// Processes can only be traced, and only live on, with the thread that started them.
#[derive(Debug)]
struct Server {
    folder: PathBuf,
    tally: Arc<Tally>,
    orders: Option<mpsc::Sender<Order>>,
    /// Only `drop` uses it, so no panic can leave it half changed.
    thread: AssertUnwindSafe<Option<JoinHandle<()>>>,
}

impl Snapshots {
    /// Creates `folder` for them.
    pub fn new(folder: &Path) -> io::Result<Snapshots> {
        let mode = match std::env::var(VARIABLE).unwrap_or_default().as_str() {
            "" | "on" => Mode::On,
            "off" => Mode::Off,
            "verify" => Mode::Verify,
            other => {
                return Err(io::Error::other(format!(
                    "{VARIABLE} is `{other}`; use `on`, `off` or `verify`"
                )));
            }
        };
        Snapshots::with_mode(folder, mode)
    }

    /// Like [`Snapshots::new`], but each run is also simulated from its start, and breaks if the two differ.
    pub fn verifying(folder: &Path) -> io::Result<Snapshots> {
        Snapshots::with_mode(folder, Mode::Verify)
    }

    fn with_mode(folder: &Path, mode: Mode) -> io::Result<Snapshots> {
        fs::create_dir(folder)?;
        let (folder, tally, (orders, queue)) =
            (folder.canonicalize()?, Arc::<Tally>::default(), mpsc::channel::<Order>());
        let (own, counts) = (folder.clone(), tally.clone());
        let thread = std::thread::Builder::new().name("snapshots".into()).spawn(move || {
            let mut session = Session::new(own, mode, &counts);
            for (request, reply) in queue {
                let processor = Processor::take();
                let served = session.serve(&request);
                drop(processor);
                // Nobody may be waiting any more.
                let _ = reply.send(served);
            }
        })?;
        let server = Server { folder, tally, orders: Some(orders), thread: AssertUnwindSafe(Some(thread)) };
        Ok(Snapshots { server: Arc::new(server), only_start: false })
    }

    /// Says whether the next run shares only the start of its cluster with others, and so leaves no further snapshots.
    pub fn only_start(self, only_start: bool) -> Snapshots {
        Snapshots { only_start, ..self }
    }

    /// The folder that has the files of a run while it is simulated.
    pub fn running_folder(&self) -> PathBuf {
        self.server.folder.join(RUNNING)
    }

    /// The folder in which each run must be prepared.
    pub fn run_folder(&self) -> PathBuf {
        self.server.folder.join(RUN)
    }

    /// How often a snapshot was restored.
    pub fn restored(&self) -> u32 {
        self.server.tally.restored.load(Ordering::Relaxed)
    }

    /// Whether a run that was verified has ended differently from its snapshot than from its start.
    pub fn has_diverged(&self) -> bool {
        self.server.tally.has_diverged.load(Ordering::Relaxed)
    }

    /// Makes all further runs begin at their start.
    pub fn turn_off(&self) {
        self.server.tally.is_off.store(true, Ordering::Relaxed);
    }

    pub(crate) async fn simulate(
        &self,
        engine: Vec<OsString>,
        seed: u64,
        plan: Vec<u8>,
        controls: Controls,
        stop: Box<dyn Fn() -> bool + Send>,
    ) -> Result<Result<Finished, Failed>, String> {
        // The run stops if this future is dropped.
        let (waiting, (reply, finished)) = (Arc::new(()), oneshot::channel());
        let waiter = Arc::downgrade(&waiting);
        let stop = Box::new(move || waiter.strong_count() == 0 || stop());
        let order = (Request { engine, seed, plan, controls, stop, only_start: self.only_start }, reply);
        self.server
            .orders
            .as_ref()
            .and_then(|orders| orders.send(order).ok())
            .ok_or("it takes no more runs")?;
        finished.await.map_err(|e| e.to_string())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.orders = None;
        // A panic of the thread has been reported, and what cannot be removed stays in the store.
        let _ = self.thread.take().map(JoinHandle::join);
        let _ = remove(&self.folder);
    }
}

/// Removes the entries of a folder.
fn clear(folder: &Path) -> io::Result<()> {
    fs::read_dir(folder)?.try_for_each(|entry| remove(&entry?.path()))
}

fn move_entries(from: &Path, to: &Path) -> io::Result<()> {
    let names = fs::read_dir(from)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
    names.iter().try_for_each(|name| fs::rename(from.join(name), to.join(name)))
}
