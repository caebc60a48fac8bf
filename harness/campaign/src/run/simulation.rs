//! Simulated runs. The engine runs inside the simulation too, as a second instance of this executable that reads its
//! plan from the run's folder.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use squall_cluster::Provider;
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_maelstrom::Hosted;
use squall_reports::Nearby;
use squall_simulated::{CLIENTS, FOLDER, Named, show_containers};

use super::watch;
use crate::campaign::RunPlan;
use crate::providers::SimulationOptions;
use crate::warnings::{self, RunWarnings};
use crate::{Exit, Refused, Registry, declared, store, systems};

/// The hidden command that runs the engine inside the simulator.
pub const ENGINE: &str = "simulated-engine";
/// The plan that the simulated engine reads, in the run's folder.
const ENGINE_PLAN: &str = "engine.yaml";
/// What the runs near a failure showed, in its folder.
const NEARBY: &str = "nearby.json";
const CACHE: &str = "--cache";
const VARIABLE: &str = "--variable";
const STOP_ON_ANOMALY: &str = "--stop-on-anomaly";

/// Rejects plans that cannot be simulated. Faults and node counts are checked elsewhere, for all providers.
pub(super) fn refuse(provider: &dyn Provider, plans: &[RunPlan]) -> Result<(), Refused> {
    if !provider.runs_in_simulator() {
        return Ok(());
    }
    for plan in plans {
        let workers = plan.workers as usize;
        let why = if plan.pcap {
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
    if let Some(described) = spec.target.described() {
        show_containers(&spec.dir, &described.hosts()).map_err(|e| Error::io("preparing the images", e))?;
    }
    let mut engine: Vec<OsString> = vec!["/proc/self/exe".into(), ENGINE.into()];
    engine.extend(stop_on_anomaly.then(|| STOP_ON_ANOMALY.into()));
    let mut plan = read_plan(&spec.dir.join("run.yaml")).map_err(|e| Error::Broken(format!("{e:#}")))?;
    // Roles can have files in the cache, which the engine cannot find from its environment.
    let own_folder = Path::new(&plan.target.name).parent();
    let is_used = |cache: &PathBuf| {
        spec.target
            .uses()
            .iter()
            .any(|path| path.starts_with(cache) && own_folder.is_none_or(|own| !path.starts_with(own)))
    };
    engine
        .extend(systems::cache().filter(is_used).into_iter().flat_map(|cache| [CACHE.into(), cache.into()]));
    let variables =
        declared::hidden_variables(&plan.target, spec.target.name()).map_err(|e| Error::Config(e.0))?;
    engine.extend(variables.into_iter().flat_map(|variable| [VARIABLE.into(), variable.into()]));
    let options = plan.simulation();
    // The engine must not see the branches: they would change its memory, and so the run before the first branch.
    plan.set_simulation(&SimulationOptions { names: options.names.clone(), ..SimulationOptions::default() });
    // Nor the warnings, which say for example where a moved file was found.
    plan.warnings.clear();
    super::target_folder::fix(&mut plan, &spec.dir)?;
    let text = serde_yaml::to_string(&plan).map_err(|e| Error::Broken(e.to_string()))?;
    store::write(&spec.dir.join(ENGINE_PLAN), text.as_bytes())?;
    squall_simulated::run_with(engine, spec.dir, spec.seed, options.controls(), move || stop.is_stopped())
        .await?;
    Ok(())
}

pub(super) fn read_plan(file: &Path) -> anyhow::Result<RunPlan> {
    let context = || format!("{} cannot be read", file.display());
    serde_yaml::from_str(&std::fs::read_to_string(file).with_context(context)?).with_context(context)
}

/// The provider as the simulated engine uses it. Maelstrom nodes get their network, and count from `n0` as in Maelstrom.
fn provider_inside(plan: &RunPlan) -> Result<Arc<dyn Provider>, Refused> {
    let provider = plan.provider.make()?;
    if plan.target.name != squall_maelstrom::PROVIDER {
        return Ok(provider);
    }
    let numbered = || Arc::new(Named((0..plan.nodes).map(|n| format!("n{n}")).collect()));
    Ok(Arc::new(Hosted::on(if plan.simulation().names.is_empty() { numbered() } else { provider })))
}

/// What the runs near the failure in `dir` showed, if that was measured.
pub fn nearby(dir: &Path) -> Option<Nearby> {
    serde_json::from_slice(&std::fs::read(dir.join(NEARBY)).ok()?).ok()
}

/// Stores what the runs near the failure in `dir` showed, and adds it to the run's report if there is one.
pub fn keep_nearby(dir: &Path, nearby: &Nearby) -> Result<(), Error> {
    store::write(&dir.join(NEARBY), &store::json(nearby)?)?;
    let report = dir.join("report.html");
    match std::fs::read_to_string(&report) {
        Ok(page) => store::write(&report, nearby.add_to(&page).as_bytes()),
        Err(_) => Ok(()),
    }
}

/// A new report of the run in `dir`, with the section on nearby runs if they were measured.
pub(super) fn with_nearby(dir: &Path, page: String) -> String {
    nearby(dir).map(|nearby| nearby.add_to(&page)).unwrap_or(page)
}

/// The engine's entry point inside the simulation.
pub fn engine(registry: &Registry, args: &[OsString]) -> anyhow::Result<Exit> {
    let dir = Path::new(FOLDER);
    warnings::listen(None);
    let _warnings = RunWarnings::of(dir);
    if let Some(cache) = args.iter().skip_while(|arg| *arg != CACHE).nth(1) {
        systems::use_cache(cache.into());
    }
    declared::use_variables(
        args.windows(2).filter(|pair| pair[0] == VARIABLE).filter_map(|pair| pair[1].to_str()),
    );
    let plan = read_plan(&dir.join(ENGINE_PLAN))?;
    let mut spec = plan.spec(registry, dir.to_owned())?;
    spec.target.described().map_or(Ok(()), |described| described.import_images(dir))?;
    // Use flags instead of `squall replay`, because the folder's path is different outside the simulation.
    spec.options["reproduce"] = plan.command().into();
    let provider = provider_inside(&plan)?;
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
