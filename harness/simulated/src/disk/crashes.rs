//! Connects the search for crash states with a node's disk.

use std::io;
use std::path::Path;
use std::process::Command;

use squall_cluster::crash_states::{Outcome, Search, Step};
use squall_kernel::Kernel;

use super::Disks;
use super::node::NodeDisk;
use crate::Start;
use crate::crash::Explorer;
use crate::root::ROOTS;
use crate::start::outside;

impl Disks {
    /// Whether a search is under way. Its state is no part of a snapshot.
    pub fn is_exploring(&self) -> bool {
        self.explorer.is_some()
    }

    /// Begins a search in a node's data folder.
    pub(super) fn explore(
        &mut self,
        node: usize,
        folder: &Path,
        search: Search,
        kernel: &mut Kernel,
    ) -> io::Result<Step> {
        let rooms = self.nodes.remove(&node).map(NodeDisk::into_rooms).transpose()?.unwrap_or_default();
        let mut disk = NodeDisk::new(&outside(folder, &self.run), search.seed, self.now(kernel))?;
        let layer = self.run.canonicalize()?.join(ROOTS).join(node.to_string());
        let (explorer, recorder) = Explorer::begin(search, &disk.root, &self.run, layer, rooms, kernel)?;
        (disk.recorder, self.explorer) = (Some(recorder), Some((node, explorer)));
        self.nodes.insert(node, disk);
        kernel.disks |= 1 << node;
        Ok(Step::Write)
    }

    /// Goes on with the search after a command has ended.
    pub(super) fn explore_on(&mut self, outcome: &Outcome, kernel: &mut Kernel) -> io::Result<Step> {
        let none = || io::Error::other("no search for crash states is under way");
        let (node, mut explorer) = self.explorer.take().ok_or_else(none)?;
        let disk = self.nodes.get_mut(&node).ok_or_else(none)?;
        let recorder = disk.recorder.take().ok_or_else(none)?;
        disk.forget()?;
        let (step, recorder) = explorer.next(outcome, recorder, kernel)?;
        (self.explorer, disk.recorder) = (recorder.is_some().then_some((node, explorer)), recorder);
        Ok(step)
    }

    /// Completes a command that is about to start, if it belongs to the search.
    pub fn prepare(&mut self, command: &mut Command, start: &Start, host: u8) -> io::Result<()> {
        let Some((node, explorer)) = self.explorer.as_ref().filter(|(node, _)| *node == usize::from(host))
        else {
            return Ok(());
        };
        let recorder = self.nodes.get_mut(node).and_then(|disk| disk.recorder.as_mut());
        recorder.map_or(Ok(()), |recorder| {
            explorer.prepare(command, &outside(&start.output, &self.run), recorder)
        })
    }
}
