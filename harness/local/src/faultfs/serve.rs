//! The disk of a node as the harness holds it.

use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use fuser::{Config, Session, SessionACL};
use squall_cluster::{Damage, Damaged, Discarded, Disk, DiskCounters, DiskFault, Error, PowerLoss};

use super::options::Options;
use super::server::Server;
use super::state::Shared;

/// The interval of background write-back.
const WRITE_BACK_EVERY: Duration = Duration::from_secs(1);

/// A served file system. It is served until it is unmounted, or until the process ends; dropping this does not
/// end it.
#[derive(Debug)]
pub struct FaultFs {
    shared: Arc<Shared>,
    session: JoinHandle<()>,
}

impl FaultFs {
    /// Serves an open `/dev/fuse` that has been mounted with [`mount_options`](super::mount_options), with the
    /// contents of a directory. No other copy of the descriptor may stay open anywhere: with one, a program
    /// that waits for an answer would hang if this process died.
    ///
    /// Returns once the kernel and the server have agreed on a protocol. Beside the directory a hidden one is
    /// kept for what was removed and is not durable.
    pub fn serve(fuse: OwnedFd, directory: &Path, options: Options) -> Result<Self, Error> {
        let failed = |what: String| move |error| Error::io(what, error);
        crate::descriptors::raise_limit().map_err(failed("raising the limit on open files".into()))?;
        let threads = options.threads.max(1);
        let shared = Shared::new(directory, options);
        let shared = Arc::new(shared.map_err(failed(format!("opening {}", directory.display())))?);
        let mut config = Config::default();
        config.n_threads = Some(threads);
        let session = Session::from_fd(Server::new(shared.clone()), fuse, SessionACL::All, config);
        let session = session.map_err(failed("starting the FUSE session on /dev/fuse".into()))?;
        shared.notifier.set(session.notifier()).ok();
        start_write_back(&shared).map_err(failed("starting a thread".into()))?;
        let serve = move || {
            if let Err(error) = session.run() {
                tracing::warn!("the FUSE server of a node's disk stopped: {error}");
            }
        };
        let session = std::thread::Builder::new().name("squall-disk".into()).spawn(serve);
        Ok(FaultFs { shared, session: session.map_err(failed("starting a thread".into()))? })
    }

    /// Whether it has been unmounted.
    pub fn is_finished(&self) -> bool {
        self.session.is_finished()
    }

    /// Makes everything durable that was written so far.
    pub(crate) fn settle(&self) {
        self.shared.write_back_older_than(Instant::now());
    }

    /// Fails if the disk is no longer served, because a fault would have no effect.
    fn served(&self) -> Result<(), Error> {
        match self.is_finished() {
            true => {
                Err(Error::Broken("the disk is gone: it was unmounted, or its FUSE server stopped".into()))
            }
            false => Ok(()),
        }
    }

    /// [`Disk::power_loss`], on this thread.
    pub fn lose_power(&self, loss: PowerLoss) -> Result<Discarded, Error> {
        self.served()?;
        self.shared.lose_power(loss).map_err(|error| Error::io("discarding unsynced writes", error))
    }

    /// [`Disk::set_faults`], on this thread.
    pub fn put_faults(&self, faults: &[DiskFault]) -> Result<(), Error> {
        self.served()?;
        let was_stale = self.shared.rules.has_stale_reads();
        self.shared.rules.set(faults)?;
        if was_stale || self.shared.rules.has_stale_reads() {
            self.shared.forget_stale_blocks();
        }
        Ok(())
    }

    /// [`Disk::damage`], on this thread.
    pub fn do_damage(&self, damage: &Damage) -> Result<Vec<Damaged>, Error> {
        self.served()?;
        self.shared.damage(damage)
    }
}

#[async_trait]
impl Disk for FaultFs {
    async fn power_loss(&self, loss: PowerLoss) -> Result<Discarded, Error> {
        self.served()?;
        let shared = self.shared.clone();
        let lost = run_blocking(move || shared.lose_power(loss)).await?;
        lost.map_err(|error| Error::io("discarding unsynced writes", error))
    }

    fn write_back(&self, age: Duration) -> Result<(), Error> {
        self.served()?;
        Instant::now().checked_sub(age).into_iter().for_each(|instant| self.shared.write_back_as_of(instant));
        Ok(())
    }

    fn take_files_saved_early(&self) -> u64 {
        self.shared.saved_early.swap(0, Relaxed)
    }

    fn take_whole_flush_of_mapping(&self) -> bool {
        self.shared.has_flushed_mapping.swap(false, Relaxed)
    }

    fn take_undone_cut_within_page(&self) -> bool {
        self.shared.has_undone_cut.swap(false, Relaxed)
    }

    async fn set_faults(&self, faults: &[DiskFault]) -> Result<(), Error> {
        self.put_faults(faults)
    }

    fn faults(&self) -> Vec<DiskFault> {
        self.shared.rules.faults()
    }

    async fn damage(&self, damage: &Damage) -> Result<Vec<Damaged>, Error> {
        self.served()?;
        let (shared, damage) = (self.shared.clone(), damage.clone());
        run_blocking(move || shared.damage(&damage)).await?
    }

    fn counters(&self) -> DiskCounters {
        self.shared.rules.counts.all(self.shared.unsynced_bytes())
    }
}

/// Runs blocking work outside the runtime's worker threads.
async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::Broken(format!("a disk fault was interrupted: {error}")))
}

/// Writes back old data periodically until the file system is dropped.
fn start_write_back(shared: &Arc<Shared>) -> io::Result<()> {
    let weak = Arc::downgrade(shared);
    let run = move || {
        loop {
            std::thread::sleep(WRITE_BACK_EVERY);
            let Some(shared) = weak.upgrade() else { break };
            if let Some(limit) = Instant::now().checked_sub(shared.options.writeback_after) {
                shared.write_back_older_than(limit);
            }
        }
    };
    std::thread::Builder::new().name("squall-disk-age".into()).spawn(run).map(|_| ())
}
