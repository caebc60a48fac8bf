//! Simulated runs. The engine runs inside the simulation too, as a second instance of this executable that reads its
//! plan from the run's folder.

use std::ffi::OsString;
use std::path::Path;

use anyhow::Context as _;
use squall_cluster::Provider;
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_simulated::{CLIENTS, FOLDER};

use super::watch;
use crate::campaign::RunPlan;
use crate::providers::SimulationOptions;
use crate::warnings::{self, RunWarnings};
use crate::{Exit, Refused, Registry, store};

/// The hidden command that runs the engine inside the simulator.
pub const ENGINE: &str = "simulated-engine";
/// The plan that the simulated engine reads, in the run's folder.
const ENGINE_PLAN: &str = "engine.yaml";
const STOP_ON_ANOMALY: &str = "--stop-on-anomaly";

/// Rejects plans that cannot be simulated. Faults and node counts are checked elsewhere, for all providers.
pub(super) fn refuse(provider: &dyn Provider, plans: &[RunPlan]) -> Result<(), Refused> {
    if !provider.runs_in_simulator() {
        return Ok(());
    }
    for plan in plans {
        let (target, workers) = (&plan.target.name, plan.workers as usize);
        let why = if target == squall_maelstrom::PROVIDER {
            format!("cannot run the target `{target}`, whose nodes have a simulated network of their own")
        } else if plan.pcap {
            "cannot capture packets: `pcap` must be false".to_owned()
        } else if workers > CLIENTS {
            format!("supports at most {CLIENTS} processes, but the run {} has {workers}", plan.name)
        } else {
            continue;
        };
        return Err(Refused::new(format!("the provider `{}` {why}", provider.name())));
    }
    Ok(())
}

/// Simulates the run whose `run.yaml` is in its folder already.
pub(super) async fn run(spec: RunSpec, stop_on_anomaly: bool, stop: Stop) -> Result<(), Error> {
    // Validate outside the simulator, where the error keeps its type.
    squall_engine::run::check(&spec)?;
    let mut engine: Vec<OsString> = vec!["/proc/self/exe".into(), ENGINE.into()];
    engine.extend(stop_on_anomaly.then(|| STOP_ON_ANOMALY.into()));
    let mut plan = read_plan(&spec.dir.join("run.yaml")).map_err(|e| Error::Broken(format!("{e:#}")))?;
    let options = plan.simulation();
    // The engine must not see the branches: they would change its memory, and so the run before the first branch.
    plan.set_simulation(&SimulationOptions::default());
    let text = serde_yaml::to_string(&plan).map_err(|e| Error::Broken(e.to_string()))?;
    store::write(&spec.dir.join(ENGINE_PLAN), text.as_bytes())?;
    squall_simulated::run_with(engine, spec.dir, spec.seed, options.controls(), move || stop.is_stopped())
        .await?;
    Ok(())
}

fn read_plan(file: &Path) -> anyhow::Result<RunPlan> {
    let context = || format!("{} cannot be read", file.display());
    serde_yaml::from_str(&std::fs::read_to_string(file).with_context(context)?).with_context(context)
}

/// The engine's entry point inside the simulation.
pub fn engine(registry: &Registry, args: &[OsString]) -> anyhow::Result<Exit> {
    let dir = Path::new(FOLDER);
    warnings::listen(None);
    let _warnings = RunWarnings::of(dir);
    let plan = read_plan(&dir.join(ENGINE_PLAN))?;
    let mut spec = plan.spec(registry, dir.to_owned())?;
    // Use flags instead of `squall replay`, because the folder's path is different outside the simulation.
    spec.options["reproduce"] = plan.command().into();
    let provider = plan.provider.make().map_err(Refused::from)?;
    let stop = Stop::default();
    let watched = args.iter().any(|arg| arg == STOP_ON_ANOMALY);
    let watcher = watched.then(|| watch::watcher(spec.workload.live(&spec.consistency), stop.clone()));
    // The simulator runs one thread at a time, so more would not help.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .context("cannot start the async runtime")?;
    runtime.block_on(squall_engine::run(spec, &*provider, stop, Progress::default(), watcher))?;
    Ok(Exit::Valid)
}
