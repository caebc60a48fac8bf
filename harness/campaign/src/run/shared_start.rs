//! Splits a simulated run with a `start_seed` in two: the start of its cluster, which many runs have in common, and the
//! rest, which the engine asks for when the cluster is ready.

use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use squall_cluster::{Capability, Provider};
use squall_engine::described::HEALTH;
use squall_engine::recorder::{Flushed, Watcher};
use squall_engine::run::{Preparation, Sequel};
use squall_engine::{Error, Finished, RunSpec, Stop};
use squall_simulated::internal::{continue_with, read_sequel};
use squall_simulated::{CLIENTS, Controls};

use super::handover::Handover;
use crate::campaign::{Campaign, Choice, RunPlan, date};
use crate::providers::SimulationOptions;

/// What the start of a cluster depends on, besides its plan.
#[derive(Serialize, Deserialize)]
pub(super) struct SharedStart {
    /// Whether the nodes have disks that can fail. These are slower, so only runs that need them have them.
    has_faulty_disks: bool,
    preparation: Preparation,
}

/// Leaves only the start by `seed` in the handover of the run `spec`, and gives its whole plan to the simulator.
pub(super) fn split(
    handover: &mut Handover,
    spec: &RunSpec,
    seed: u64,
    controls: &mut Controls,
) -> Result<(), Error> {
    let whole = &handover.plan;
    let bytes = serde_json::to_vec(whole).map_err(|e| Error::Broken(format!("writing a plan: {e}")))?;
    continue_with(controls, bytes, whole.seed);
    let mut start = RunPlan {
        seed,
        nodes: whole.nodes,
        workers: CLIENTS as u32,
        ready_limit: whole.ready_limit,
        op_timeout: whole.op_timeout,
        watchdog: whole.watchdog,
        provider: whole.provider.clone(),
        ..RunPlan::of(&Campaign::default(), whole.target.clone(), Choice::named(HEALTH), Vec::new())
    };
    start.set_simulation(&SimulationOptions {
        names: whole.simulation().names,
        ..SimulationOptions::default()
    });
    let has_faulty_disks =
        spec.nemesis.needs().iter().any(|it| [Capability::Disk, Capability::Damage].contains(it));
    let start_time = whole.provider.start_time().and_then(|time| date::parse(time).ok());
    let preparation = Preparation { start_time, ..Preparation::of(spec) };
    (handover.plan, handover.start) = (start, Some(SharedStart { has_faulty_disks, preparation }));
    Ok(())
}

impl SharedStart {
    /// Inside the simulation: starts the cluster of `start`, and runs what `build` makes of the whole plan.
    pub async fn run(
        self,
        mut start: RunSpec,
        provider: &dyn Provider,
        stop: Stop,
        build: impl FnOnce(&RunPlan) -> anyhow::Result<(RunSpec, Option<Watcher>)> + Send + Sync,
    ) -> Result<Finished, Error> {
        start.options[Preparation::KEY] = serde_json::json!(self.preparation);
        // The recorder exists before the workload that is to be watched.
        let later: Arc<Mutex<Option<Watcher>>> = Arc::default();
        let given = later.clone();
        let watcher = move |flushed: Flushed<'_>| {
            if let Some(watch) = &mut *given.lock().unwrap_or_else(PoisonError::into_inner) {
                watch(flushed);
            }
        };
        let whole = move || {
            let (spec, watcher) = build(&serde_json::from_slice(&read_sequel()?)?)?;
            *later.lock().unwrap_or_else(PoisonError::into_inner) = watcher;
            anyhow::Ok(spec)
        };
        let sequel = Sequel {
            needs: self.has_faulty_disks.then_some(Capability::Disk).into_iter().collect(),
            spec: Box::new(|| {
                whole().map_err(|e| Error::Broken(format!("the run's plan cannot be read: {e:#}")))
            }),
        };
        sequel.after(start, provider, stop, Some(Box::new(watcher))).await
    }
}
