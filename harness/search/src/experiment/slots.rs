//! Gives each of several simultaneous runs its own snapshots.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use squall_campaign::campaign::RunPlan;
use squall_campaign::internal::descriptions;
use squall_campaign::{Refused, Registry};
use squall_reports::RunResult;
use squall_simulated::internal::Snapshots;

/// Snapshots below one folder. They are removed with this.
pub(crate) struct Slots {
    scratch: PathBuf,
    all: Vec<Snapshots>,
    idle: Vec<Snapshots>,
    is_off: bool,
}

/// A name below `scratch` that no other search of any process uses.
pub(super) fn scratch_name(scratch: &Path) -> PathBuf {
    static NUMBER: AtomicU32 = AtomicU32::new(0);
    scratch.join(format!(".nearby-{}-{}", std::process::id(), NUMBER.fetch_add(1, Ordering::Relaxed)))
}

/// `plan` with a cluster that starts by `seed`, if it is simulated and has no such seed yet. A shared start hides bugs of the
/// start itself, so only systems whose description suggests a slow one get it. Measuring that would make runs depend on the
/// machine.
pub(crate) fn with_start_seed(mut plan: RunPlan, seed: u64, registry: &Registry) -> RunPlan {
    let starts_slowly = descriptions(registry).of(&plan.target).ok().flatten().is_some_and(|loaded| {
        let (roles, patience) = (&loaded.system.roles, loaded.system.variations.patience);
        let has_steps =
            roles.iter().any(|it| !it.definition.setup.is_empty() || it.definition.bootstrap.is_some());
        roles.len() > 1 || has_steps || patience.ready_limit.is_some()
    });
    if starts_slowly {
        let mut options = plan.simulation();
        options.start_seed.get_or_insert(seed);
        plan.set_simulation(&options);
    }
    plan
}

impl Slots {
    pub fn new(scratch: &Path) -> Slots {
        Slots { scratch: scratch.to_owned(), all: Vec::new(), idle: Vec::new(), is_off: false }
    }

    /// Snapshots that no run uses, until they are given back.
    pub fn take(&mut self) -> Result<Snapshots, Refused> {
        if let Some(idle) = self.idle.pop() {
            return Ok(idle);
        }
        let folder = scratch_name(&self.scratch);
        let new = Snapshots::new(&folder)
            .map_err(|e| Refused(format!("no snapshots in {}: {e}", folder.display())))?;
        if self.is_off {
            new.turn_off();
        }
        self.all.push(new.clone());
        Ok(new)
    }

    /// Snapshots for the start of a run's cluster, if other runs can have the same.
    pub fn take_for_start(&mut self, plan: &RunPlan) -> Result<Option<Snapshots>, Refused> {
        let shares = !self.is_off && plan.simulation().start_seed.is_some();
        shares.then(|| Ok(self.take()?.only_start(true))).transpose()
    }

    /// Fails if the run that gave `result` was verified, and was not repeated by its snapshot.
    pub fn give_back(&mut self, snapshots: Snapshots, result: &RunResult) -> anyhow::Result<()> {
        anyhow::ensure!(!snapshots.has_diverged(), "{}", result.reason);
        self.idle.push(snapshots.only_start(false));
        Ok(())
    }

    /// How often a snapshot was restored.
    pub fn restored(&self) -> u32 {
        self.all.iter().map(Snapshots::restored).sum()
    }

    /// Makes all further runs begin at their start.
    pub fn turn_off(&mut self) {
        self.is_off = true;
        self.all.iter().for_each(Snapshots::turn_off);
    }
}
