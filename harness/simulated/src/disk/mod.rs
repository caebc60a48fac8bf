//! The disks of simulated nodes.
//!
//! Programs write to the machine's own files. Before each change of a node's data folder the simulated kernel says so here, and
//! what would undo the change is kept until it is durable. So a power loss can take what was never flushed, and calls can fail
//! or be slow, by the same rules as on the disks of the provider `local`.

mod asked;
mod names;
mod node;
mod program;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use squall_simulated_kernel::Kernel;

pub(crate) use asked::{Answer, Ask, Question};
use node::NodeDisk;
use program::Caller;

use crate::start::outside;

/// All disks that are watched, by node.
#[derive(Debug)]
pub(crate) struct Disks {
    run: PathBuf,
    /// What stands for the beginning of virtual time.
    begun: Instant,
    nodes: BTreeMap<usize, NodeDisk>,
}

impl Disks {
    /// `run` is the run's folder.
    pub fn new(run: PathBuf) -> Disks {
        Disks { run, begun: Instant::now(), nodes: BTreeMap::new() }
    }

    fn now(&self, kernel: &Kernel) -> Instant {
        self.begun + Duration::from_nanos(kernel.now)
    }

    /// The running program is about to change its node's disk. Returns what [`Kernel::at_disk`] wants.
    pub fn touched(&mut self, kernel: &Kernel) -> io::Result<i64> {
        let now = self.now(kernel);
        let thread = &kernel.threads[kernel.current as usize];
        let process = &kernel.processes[thread.process as usize];
        let paths = kernel.paths().map(|path| PathBuf::from(OsStr::from_bytes(path)));
        let caller = Caller::new(process.real, thread.id, &kernel.touched, paths, &self.run);
        match self.nodes.get_mut(&usize::from(process.host)) {
            Some(disk) => disk.touched(&kernel.touched, &caller, now),
            None => Ok(0),
        }
    }

    /// Answers the engine. Watching begins in the simulated kernel, too.
    pub fn answer(&mut self, question: &Question, kernel: &mut Kernel) -> Answer {
        let (now, node) = (self.now(kernel), question.node);
        let refused = |what: &str, e: io::Error| Answer::Refused(format!("{what}: {e}"));
        if let Ask::Watch { folder, seed } = &question.ask {
            return match NodeDisk::new(&outside(folder, &self.run), *seed, now) {
                Ok(disk) => {
                    self.nodes.insert(node, disk);
                    kernel.disks |= 1 << node;
                    Answer::Done
                }
                Err(e) => refused("cannot track changes to its folder", e),
            };
        }
        let Some(disk) = self.nodes.get_mut(&node) else {
            return Answer::Refused("disk faults are not enabled for it".into());
        };
        match &question.ask {
            Ask::Watch { .. } => Answer::Done,
            Ask::Settle => {
                disk.settle().map_or_else(|e| refused("removing the undo data", e), |()| Answer::Done)
            }
            Ask::Lose(loss) => {
                disk.lose(*loss).map_or_else(|e| refused("discarding unsynced writes", e), Answer::Lost)
            }
            Ask::SetFaults(faults) => {
                disk.rules.set(faults).map_or_else(|e| Answer::Refused(e.to_string()), |()| Answer::Done)
            }
            Ask::Counters => Answer::Counters(disk.rules.counts.all(disk.unsynced_bytes())),
        }
    }
}
