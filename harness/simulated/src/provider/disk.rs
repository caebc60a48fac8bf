//! A simulated node's disk, as the engine holds it.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use squall_cluster::{
    Damage, Damaged, Discarded, Disk, DiskCounters, DiskFault, Error, PowerLoss, damage_files,
};

use crate::disk::{Answer, Ask, Question};
use crate::within;

#[derive(Debug)]
pub(super) struct SimulatedDisk {
    node: usize,
    folder: PathBuf,
    faults: Mutex<Vec<DiskFault>>,
}

impl SimulatedDisk {
    /// The disk under a node's data folder, from now on.
    pub fn new(node: usize, folder: PathBuf, seed: u64) -> Result<SimulatedDisk, Error> {
        let disk = SimulatedDisk { node, folder, faults: Mutex::default() };
        disk.done(Ask::Watch { folder: disk.folder.clone(), seed: seed.wrapping_add(node as u64) })?;
        Ok(disk)
    }

    /// What is there now is there for good.
    pub fn settle(&self) -> Result<(), Error> {
        self.done(Ask::Settle)
    }

    fn ask(&self, ask: Ask) -> Result<Answer, Error> {
        let failed = |why: String| Error::Broken(format!("the simulated disk of n{}: {why}", self.node + 1));
        match within::ask_disk(&Question { node: self.node, ask }) {
            Ok(Answer::Refused(why)) => Err(failed(why)),
            Ok(answer) => Ok(answer),
            Err(e) => Err(failed(e.to_string())),
        }
    }

    fn done(&self, ask: Ask) -> Result<(), Error> {
        self.ask(ask).map(drop)
    }

    fn standing(&self) -> MutexGuard<'_, Vec<DiskFault>> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[async_trait]
impl Disk for SimulatedDisk {
    async fn power_loss(&self, loss: PowerLoss) -> Result<Discarded, Error> {
        match self.ask(Ask::Lose(loss))? {
            Answer::Lost(lost) => Ok(lost),
            other => Err(Error::Broken(format!("unexpected reply to a power loss: {other:?}"))),
        }
    }

    fn write_back(&self, age: std::time::Duration) -> Result<(), Error> {
        self.done(Ask::WriteBack(age))
    }

    fn take_files_saved_early(&self) -> u64 {
        match self.ask(Ask::SavedEarly) {
            Ok(Answer::Count(files)) => files,
            _ => 0,
        }
    }

    async fn set_faults(&self, faults: &[DiskFault]) -> Result<(), Error> {
        if faults.iter().any(|fault| matches!(fault, DiskFault::StaleReads { .. })) {
            return Err(Error::Unavailable("simulated disks have no stale reads".into()));
        }
        self.done(Ask::SetFaults(faults.to_vec()))?;
        *self.standing() = faults.to_vec();
        Ok(())
    }

    fn faults(&self) -> Vec<DiskFault> {
        self.standing().clone()
    }

    async fn damage(&self, damage: &Damage) -> Result<Vec<Damaged>, Error> {
        // Damage is there for good, whatever was not durable.
        self.settle()?;
        damage_files(&self.folder, damage).map_err(|e| Error::io("damaging files", e))
    }

    fn counters(&self) -> DiskCounters {
        match self.ask(Ask::Counters) {
            Ok(Answer::Counters(counters)) => counters,
            _ => DiskCounters::default(),
        }
    }
}
