//! Power losses, failed writes, and the promise of a store that may lose its latest writes in a crash.

use std::time::Duration;

use squall_cluster::internal::{CUT_WITHIN_PAGE, UNFLUSHED_FILES_MAX};
use squall_cluster::{Discarded, PowerLoss};
use squall_facts::notes::{LossyCrash, warning};

use crate::described::{Group, UNTESTED};
use crate::protocol::Target;
use crate::{Deployment, Error};

/// The workload that checks such a promise.
pub const PREFIX: &str = "prefix";

/// What a store may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MayLose {
    /// How old a lost write may be; `None` for any age.
    pub within: Option<Duration>,
    /// Whether the end of its process is enough, as opposed to a power loss.
    pub by_kill: bool,
}

impl MayLose {
    /// The promise of a target, if it is that weak.
    pub fn of(target: &dyn Target) -> Option<MayLose> {
        target.described()?.keys().may_lose
    }

    /// The fault that is enough to lose writes. Others include it.
    pub fn fault(self) -> &'static str {
        if self.by_kill { "kill" } else { "power-loss" }
    }
}

/// Refuses replicas under the workload [`PREFIX`]: what one of them has lost may show long after its crash.
pub(crate) fn check(target: &dyn Target, workload: &str, nodes: usize) -> Result<(), Error> {
    let replicated = Group::all(target).into_iter().find(|group| group.nodes(nodes).len() > 1);
    match replicated.filter(|_| workload == PREFIX && MayLose::of(target).is_some()) {
        Some(group) => Err(Error::Config(format!(
            "`may_lose` can be checked only without replicas, but `{}` has {} nodes; use `--nodes 1` or `count: 1`",
            group.name,
            group.nodes(nodes).len()
        ))),
        None => Ok(()),
    }
}

impl Deployment {
    /// Discards what is not durable on a node that is down. With `write_back`, changes of that age count as durable.
    #[doc(hidden)]
    pub async fn lose_power(
        &self,
        node: usize,
        loss: PowerLoss,
        write_back: Option<Duration>,
    ) -> Result<Discarded, Error> {
        let disk = self.disk(node)?;
        write_back.map_or(Ok(()), |age| disk.write_back(age))?;
        let lost = disk.power_loss(loss).await?;
        self.note_crash(node, None);
        let untested =
            |what: &str| self.recorder.tell(warning(Some(&self.name(node)), format!("{UNTESTED}{what}")));
        if let Err(why) = self.nodes[node].lose_memory().await {
            untested(&format!("the loss of the files in memory: {why}"));
        }
        if disk.take_files_saved_early() > 0 {
            untested(&format!(
                "the loss of the oldest unflushed data, which squall wrote back because it remembers at most \
                 {UNFLUSHED_FILES_MAX} files of a node, and on `local` 256 MiB; let the node write less, or flush more"
            ));
        }
        if disk.take_whole_flush_of_mapping() {
            untested(
                "the ranges of `msync`, which on `local` saves the whole mapped file; use `--provider simulated`",
            );
        }
        if disk.take_undone_cut_within_page() {
            untested(&format!("one state after a truncation that was not flushed: {CUT_WITHIN_PAGE}"));
        }
        Ok(lost)
    }

    /// Says that a fault is over which may have failed a node's calls on files. It must come before the restart of programs that have exited.
    #[doc(hidden)]
    pub fn note_failed_writes(&self, node: usize) {
        self.lives[node].note_failed_writes(self.each_pid(node).into_iter().flatten().collect());
    }

    /// Warns of programs that have run ever since. One that acknowledges a failed write gives itself away only once it reads its files again.
    /// The warning lacks [`UNTESTED`], because `replay` would then doubt a fix that lets a program survive such an error.
    pub(crate) fn warn_of_unread_writes(&self) {
        for node in
            (0..self.nodes.len()).filter(|node| self.target.described().is_some() && self.must_serve(*node))
        {
            if self
                .each_pid(node)
                .into_iter()
                .flatten()
                .any(|pid| self.lives[node].has_met_failed_writes(pid))
            {
                let name = self.name(node);
                let text = format!(
                    "{name} was not restarted after the last fault that can fail its writes, so this run does not test whether what it acknowledged \
                     meanwhile is on its disk; let `kill` or `stop` follow in the same run"
                );
                self.recorder.tell(warning(Some(&name), text));
            }
        }
    }

    /// Logs a moment at which a node is down after the end of a program, or else a power loss, if the target may lose
    /// writes by that.
    pub(crate) fn note_crash(&self, node: usize, program: Option<&str>) {
        let Some(may) = MayLose::of(&*self.target).filter(|may| may.by_kill == program.is_some()) else {
            return;
        };
        let down_since = self.recorder.clock().at(self.lives[node].down_since());
        let (name, within_nanos) = (self.name(node), may.within.map(|within| within.as_nanos() as u64));
        let power_losses =
            may.by_kill.then(|| self.disk(node).map_or(0, |disk| disk.counters().power_losses));
        let crash = LossyCrash { program, down_since_nanos: Some(down_since), within_nanos, power_losses };
        self.recorder.tell(crash.note(Some(&name), format!("{name} may have lost its latest writes")));
    }
}
