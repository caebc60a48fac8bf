//! Simulated runs. The engine runs inside the simulation too, as a second instance of this executable that reads its
//! plan and its system from the run's folder.

use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use squall_cluster::Provider;
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_maelstrom::Hosted;
use squall_reports::Nearby;
use squall_reports::internal::Story;
use squall_secrets::known;
use squall_simulated::internal::{discard, set_engine_variables, survey, use_snapshots, witness};
use squall_simulated::{FOLDER, Named, show_containers};
use squall_targets::declared::internal::System;

use super::amendment::{Amendable, build_scripts};
use super::described::Described;
use super::handover::Handover;
use super::options::JudgeOptions;
use super::{shared_start, watch};
use crate::campaign::RunPlan;
use crate::declared::secrets::{upgrades, with_secrets};
use crate::internal::parse_plan;
use crate::providers::SimulationOptions;
use crate::warnings::{self, RunWarnings};
use crate::{Exit, Refused, Registry, store};

/// The hidden command that runs the engine inside the simulator.
pub const ENGINE: &str = "simulated-engine";
/// What the runs near a failure showed, in its folder.
const NEARBY: &str = "nearby.json";
/// The story of a failure, in its folder.
const STORY: &str = "story.json";

/// Simulates the run whose `run.yaml` is in its folder already.
pub(super) async fn run(
    spec: RunSpec,
    described: Option<Described>,
    judging: &JudgeOptions,
    stop: Stop,
) -> Result<(), Error> {
    // Validate outside the simulator, where the error keeps its type.
    squall_engine::run::check(&spec)?;
    let mut plan = read_plan(&spec.dir.join("run.yaml")).map_err(|e| Error::Broken(format!("{e:#}")))?;
    let options = plan.simulation();
    // The engine must not see the branches: they would change its memory, and so the run before the first branch.
    let SimulationOptions { names, only_operations, start_seed, start_time, observe_requests, .. } =
        options.clone();
    let start_time = start_time.or_else(|| super::certificates::date_for(&described.as_ref()?.loaded.system));
    plan.set_simulation(&SimulationOptions {
        names,
        only_operations,
        start_seed,
        start_time,
        observe_requests,
        ..SimulationOptions::default()
    });
    // Nor the warnings, which say for example where a moved file was found.
    plan.warnings.clear();
    let mut handover = Handover { plan, system: None, stop_on_anomaly: judging.stop_on_anomaly, start: None };
    if let Some(hosts) = spec.target.described().map(|described| described.hosts()) {
        show_containers(&spec.dir, &hosts).map_err(|e| Error::io("preparing the images", e))?;
    }
    if let Some(described) = &described {
        let system = System::with_images(&described.target).await?;
        handover.system = Some(super::target_folder::show(system, &mut handover.plan, &spec.dir)?);
    }
    let mut controls = options.controls();
    let of_upgrades: Result<Vec<_>, _> = upgrades(&handover.plan).map(known::variables).collect();
    let of_upgrades = of_upgrades.map_err(Error::Config)?.concat();
    if let Some(seed) = start_seed {
        shared_start::split(&mut handover, &spec, seed, &mut controls)?;
    }
    let mut secrets = handover.write(&spec.dir, described.as_ref().map(|described| &*described.loaded))?;
    secrets.extend(of_upgrades.iter().map(|(name, value)| (name.into(), value.into())));
    set_engine_variables(&mut controls, secrets);
    let engine = ["/proc/self/exe", ENGINE].map(OsString::from).into();
    witness(&mut controls, judging.simulator.trace_level);
    survey(&mut controls, judging.simulator.named_sites.clone());
    if judging.result_only {
        discard(&mut controls);
    }
    if let Some(snapshots) = judging.simulator.snapshots.clone() {
        let names = Vec::from_iter(of_upgrades.iter().map(|(name, _)| name));
        let given = serde_json::to_vec(&(&handover, &options.listings, options.own_addresses, names))
            .map_err(|e| Error::Broken(e.to_string()))?;
        use_snapshots(&mut controls, snapshots, given);
    }
    squall_simulated::run_with(engine, spec.dir, handover.plan.seed, controls, move || stop.is_stopped())
        .await?;
    Ok(())
}

pub(super) fn read_plan(file: &Path) -> anyhow::Result<RunPlan> {
    let context = || format!("{} cannot be read", file.display());
    parse_plan(&std::fs::read_to_string(file).with_context(context)?).with_context(context)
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
    update_report(dir)
}

/// The story of the failure in `dir`, if it was explained.
#[doc(hidden)]
pub fn story(dir: &Path) -> Option<Story> {
    serde_json::from_slice(&std::fs::read(dir.join(STORY)).ok()?).ok()
}

/// Stores the story of the failure in `dir`, and adds it to the run's report if there is one.
#[doc(hidden)]
pub fn keep_story(dir: &Path, story: &Story) -> Result<(), Error> {
    store::write(&dir.join(STORY), &store::json(story)?)?;
    update_report(dir)
}

fn update_report(dir: &Path) -> Result<(), Error> {
    let report = dir.join("report.html");
    match std::fs::read_to_string(&report) {
        Ok(page) => store::write(&report, with_later_sections(dir, page).as_bytes()),
        Err(_) => Ok(()),
    }
}

/// A report of the run in `dir`, with the sections that come from further runs, if there were any.
pub(super) fn with_later_sections(dir: &Path, page: String) -> String {
    let page = nearby(dir).map(|nearby| nearby.add_to(&page)).unwrap_or(page);
    story(dir).map(|story| story.add_to(&page)).unwrap_or(page)
}

/// The engine's entry point inside the simulation.
pub fn engine(registry: &Registry, _args: &[OsString]) -> anyhow::Result<Exit> {
    let dir = Path::new(FOLDER);
    // The simulation confines every program already.
    squall_cluster::internal::confinement::set_launcher(None);
    warnings::listen(None);
    let _warnings = RunWarnings::of(dir);
    let Handover { plan, system, stop_on_anomaly, start } = Handover::read(dir)?;
    let target = match system {
        Some(system) => Arc::new(system.target(&with_secrets(&plan.target.options)?)?),
        None => registry.make_target(&plan.target.name, &plan.target.options)?,
    };
    let (provider, stop) = (provider_inside(&plan)?, Stop::default());
    let (builder, requests) = tokio::sync::mpsc::unbounded_channel();
    let build = {
        let (target, stop) = (target.clone(), stop.clone());
        move |plan: &RunPlan| {
            let mut spec = plan.spec_of(target, registry, dir.to_owned())?;
            spec.nemesis = Box::new(Amendable { planned: spec.nemesis, plan: plan.clone(), builder });
            // Use flags instead of `squall replay`, because the folder's path is different outside the simulation.
            spec.options["reproduce"] = plan.command().into();
            if let Some(only) = plan.simulation().only_operations {
                spec.options["only_operations"] = serde_json::json!(only);
            }
            let watcher =
                stop_on_anomaly.then(|| watch::watcher(spec.workload.live(&spec.consistency), stop));
            anyhow::Ok((spec, watcher))
        }
    };
    // The simulator runs one thread at a time, so more would not help.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .context("cannot start the async runtime")?;
    if let Some(start) = start {
        let run = start.run(plan.spec_of(target, registry, dir.to_owned())?, &*provider, stop, build);
        runtime.block_on(build_scripts(registry, requests, run))?;
    } else {
        let (spec, watcher) = build(&plan)?;
        let run = squall_engine::run(spec, &*provider, stop, Progress::default(), watcher);
        runtime.block_on(build_scripts(registry, requests, run))?;
    }
    Ok(Exit::Valid)
}
