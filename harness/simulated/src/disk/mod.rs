//! The disks of simulated nodes.
//!
//! Programs write to the machine's own files. Before each change of a node's data folder the simulated kernel says so here, and
//! what would undo the change is kept until it is durable. So a power loss can take what was never flushed, and calls can fail
//! or be slow, by the same rules as on the disks of the provider `local`.

mod asked;
mod at_risk;
mod crashes;
mod lost;
pub(crate) mod mapped;
mod names;
mod node;
mod program;
#[cfg(test)]
mod tests;
mod unreported;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use squall_kernel::disk::Touched;
use squall_kernel::{BEGIN, Kernel, Life};

pub(crate) use asked::{Answer, Ask, Question};
pub use lost::{FileLoss, Loss};
use node::NodeDisk;
use program::Caller;
pub(crate) use unreported::Unreported;

use crate::crash::Explorer;
use crate::start::outside;

/// The folder beside a data directory that keeps removed files until their removal is durable.
pub(crate) const ASIDE: &str = ".data.unsynced";

/// All disks that are watched, by node.
#[derive(Debug)]
pub(crate) struct Disks {
    run: PathBuf,
    /// What stands for the beginning of virtual time.
    begun: Instant,
    nodes: BTreeMap<usize, NodeDisk>,
    /// What the power losses so far have changed.
    pub losses: Vec<Loss>,
    /// The search for the crash states of a node.
    explorer: Option<(usize, Explorer)>,
}

impl Disks {
    /// `run` is the run's folder.
    pub fn new(run: PathBuf) -> Disks {
        Disks { run, begun: Instant::now(), nodes: BTreeMap::new(), losses: Vec::new(), explorer: None }
    }

    /// The files of which something may be lost.
    pub fn files(&self) -> impl Iterator<Item = &File> {
        self.nodes.values().flat_map(NodeDisk::files)
    }

    /// The name that a removed file had, which is kept at this path until the removal is durable.
    pub fn former_name(&self, aside: &Path) -> Option<&PathBuf> {
        self.nodes.values().find_map(|disk| disk.former_name(aside))
    }

    /// Closes the file with this device and inode, because Linux executes none that is open for writing. What was
    /// written to it so far is durable.
    pub fn release(&mut self, id: (u64, u64)) {
        self.nodes.values_mut().for_each(|disk| disk.release(id));
    }

    /// The same disks with each of [`Disks::files`] replaced by what `open` returns for it.
    pub fn with_files(&self, open: &dyn Fn(&File) -> io::Result<File>) -> io::Result<Disks> {
        let nodes = self.nodes.iter().map(|(node, disk)| Ok((*node, disk.with_files(open)?)));
        let (run, losses) = (self.run.clone(), self.losses.clone());
        Ok(Disks { run, begun: self.begun, nodes: nodes.collect::<io::Result<_>>()?, losses, explorer: None })
    }

    fn now(&self, kernel: &Kernel) -> Instant {
        self.begun + Duration::from_nanos(kernel.now)
    }

    /// Calls `f` with the running program's disk, if that is watched.
    fn with_disk<T: Default>(
        &mut self,
        kernel: &Kernel,
        paths: [&Path; 2],
        f: impl FnOnce(&mut NodeDisk, &Caller, Instant) -> io::Result<T>,
    ) -> io::Result<T> {
        let now = self.now(kernel);
        let thread = &kernel.threads[kernel.current as usize];
        let process = &kernel.processes[thread.process as usize];
        let neighbours =
            kernel.processes.iter().filter(|it| it.life == Life::Alive && it.host == process.host);
        let of_node =
            if self.explorer.is_some() { neighbours.map(|it| it.real).collect() } else { Vec::new() };
        let caller = Caller { process: process.real, thread: thread.id, paths, of_node };
        self.nodes
            .get_mut(&usize::from(process.host))
            .map_or_else(|| Ok(T::default()), |disk| f(disk, &caller, now))
    }

    /// The running program is about to write or flush. Returns what [`Kernel::at_disk`] wants.
    pub fn touched(&mut self, kernel: &mut Kernel) -> io::Result<i64> {
        let touched = kernel.touched;
        let change = |disk: &mut NodeDisk, by: &Caller, now| {
            Ok((disk.touched(&touched, by, now)?, disk.shortened.take()))
        };
        let (answer, shortened) = self.with_disk(kernel, [Path::new(""); 2], change)?;
        self.note_attributes(kernel);
        kernel.touched.len = shortened.unwrap_or(touched.len);
        Ok(answer)
    }

    /// As [`Disks::touched`], for a call with these paths of the machine.
    pub fn change(&mut self, kernel: &mut Kernel, touched: &Touched, paths: [&Path; 2]) -> io::Result<i64> {
        let answer = self.with_disk(kernel, paths, |disk, by, now| disk.touched(touched, by, now))?;
        self.note_attributes(kernel);
        Ok(answer)
    }

    /// The running program is about to change the mode or the times of a file.
    pub fn change_attributes(&mut self, kernel: &mut Kernel, file: &Path) -> io::Result<()> {
        self.with_disk(kernel, [Path::new(""); 2], |disk, _, _| disk.change_attributes(file))?;
        self.note_attributes(kernel);
        Ok(())
    }

    fn note_attributes(&mut self, kernel: &mut Kernel) {
        let recorder =
            self.explorer.as_ref().and_then(|(node, _)| self.nodes.get_mut(node)?.recorder.as_mut());
        recorder.into_iter().for_each(|recorder| recorder.note_attributes(Some(kernel)));
    }

    /// As [`Disks::change`], for opening an existing file.
    pub fn open(&mut self, kernel: &Kernel, path: &Path) -> io::Result<i64> {
        self.with_disk(kernel, [Path::new(""); 2], |disk, _, now| Ok(disk.open(path, now)))
    }

    /// The running program can now write to a file through memory: the one behind the descriptor, or if that is
    /// negative the one at the address.
    pub fn map(&mut self, kernel: &Kernel, descriptor: i32, address: u64) -> io::Result<()> {
        self.with_disk(kernel, [Path::new(""); 2], |disk, by, _| disk.map(descriptor, address, by))
    }

    /// How many links of a file only keep it for a power loss. The running program must not count them.
    pub fn hidden_links(&mut self, kernel: &Kernel, file: &Path) -> io::Result<u64> {
        self.with_disk(kernel, [Path::new(""); 2], |disk, _, _| disk.hidden_links(file))
    }

    /// Whether a file lies on the running program's disk, and that is full.
    pub fn is_full(&mut self, kernel: &Kernel, file: &Path) -> io::Result<bool> {
        self.with_disk(kernel, [Path::new(""); 2], |disk, _, _| Ok(disk.is_full_at(file)))
    }

    /// The running program begins to flush its whole disk. Only `syncfs` `can_fail`.
    pub fn sync(&mut self, kernel: &mut Kernel, can_fail: bool) -> io::Result<()> {
        kernel.fs.request.late =
            self.with_disk(kernel, [Path::new(""); 2], |disk, by, now| disk.sync(by, can_fail, now))?;
        Ok(())
    }

    /// Makes old data durable on all disks.
    pub fn write_back(&mut self, kernel: &Kernel) -> io::Result<()> {
        let now = self.now(kernel);
        self.nodes.values_mut().try_for_each(|disk| disk.write_back(now))
    }

    /// Answers the engine. Watching begins in the simulated kernel, too.
    pub fn answer(&mut self, question: &Question, kernel: &mut Kernel) -> Answer {
        let (now, node) = (self.now(kernel), question.node);
        let refused = |what: &str, e: io::Error| Answer::Refused(format!("{what}: {e}"));
        let step = match &question.ask {
            Ask::Explore { folder, search } => Some(self.explore(node, folder, search.clone(), kernel)),
            Ask::ExploreOn(outcome) => Some(self.explore_on(outcome, kernel)),
            _ => None,
        };
        if let Some(step) = step {
            return step.map_or_else(|e| Answer::Refused(e.to_string()), Answer::Step);
        }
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
            Ask::Watch { .. }
            | Ask::Hosts(_)
            | Ask::Names(_)
            | Ask::ResetVolumes
            | Ask::InstallMemory
            | Ask::LoseMemory
            | Ask::Permit(_)
            | Ask::Sequel(_)
            | Ask::Amendment { .. } => Answer::Done,
            Ask::Explore { .. } | Ask::ExploreOn(_) => Answer::Done,
            Ask::WriteBack(age) => disk
                .write_back_as_of(*age, now)
                .map_or_else(|e| refused("writing back", e), |()| Answer::Done),
            Ask::Settle => {
                disk.settle().map_or_else(|e| refused("removing the undo data", e), |()| Answer::Done)
            }
            Ask::Lose(loss) => match disk.lose(*loss, now) {
                Ok((lost, files)) => {
                    self.losses.push(Loss { at: kernel.now - BEGIN, node, files });
                    Answer::Lost(lost)
                }
                Err(e) => refused("discarding unsynced writes", e),
            },
            Ask::SetFaults(faults) => {
                disk.rules.set(faults).map_or_else(|e| Answer::Refused(e.to_string()), |()| Answer::Done)
            }
            Ask::SavedEarly => Answer::Count(std::mem::take(&mut disk.saved_early)),
            Ask::Counters => Answer::Counters(disk.rules.counts.all(disk.unsynced_bytes())),
        }
    }
}
