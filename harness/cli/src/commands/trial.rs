//! `squall doctor TARGET`: starts a target, runs a short workload without faults and reports problems.

use std::fmt::Write as _;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use serde::Serialize;
use serde_json::Value as Json;
use squall_campaign::internal::descriptions;
use squall_campaign::internal::scrub_run;
use squall_campaign::run::{Gaps, Job, is_interrupted};
use squall_checkers::run::{Assertions, Properties};
use squall_checkers::{Budget, Check, Valid};
use squall_engine::described::{COMMANDS, HEALTH, OWN, client_nodes, nodes_of_roles};
use squall_engine::losses::{MayLose, PREFIX};
use squall_engine::run::LOG_FILE;
use squall_engine::seed::Seed;
use squall_engine::{Progress, RunSpec, Stop};
use squall_facts::Warning;
use squall_facts::notes::{Fact, ProgramExit, Recovered, TestTraffic, Warned};
use squall_history::runlog::read_log_file;
use squall_history::{History, Outcome, SCHEMA_VERSION};
use squall_local::LocalProvider;
use squall_nemesis::Storm;
use squall_reports::RunOutcome;
use squall_reports::hunt::HarmResult;
use squall_reports::text::{counted, inert_lines};
use squall_secrets::known::masked;

use crate::args::{DoctorArgs, Format, MoreDoctorArgs};
use crate::campaign::{Campaign, Cell, Prefer, Subject, read_campaign, subject};
use crate::output::{print, print_json, say};
use crate::registry::suits;
use crate::{Exit, Refused, Registry};

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    target: String,
    /// Whether the trial found no problems.
    ready: bool,
    version: String,
    /// The name of the workload that was run.
    workload: String,
    nodes: usize,
    seconds: f64,
    operations: Counts,
    /// The observed leader changes, in order.
    leaders: Vec<String>,
    problems: Vec<String>,
    /// What runs of this target would leave untested. It does not keep them from running.
    warnings: Vec<String>,
    /// What the checks noticed of the harms of `--harms`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    harms: Vec<HarmResult>,
    /// The folder with the history and the nodes' logs; null if nothing was started.
    logs: Option<String>,
}

#[derive(Default, Serialize)]
struct Counts {
    ok: usize,
    fail: usize,
    info: usize,
}

const DEFAULT_NODES: u32 = 3;
/// How long the `healed` probes may take to succeed. No fault was injected, so there is little to catch up on.
const RECOVERY_LIMIT: Duration = Duration::from_secs(30);
const PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// Runs the trial. Exit code 1 if it finds a problem.
pub fn trial(registry: &Registry, cell: &Cell, args: &DoctorArgs) -> anyhow::Result<Exit> {
    trial_on(registry, cell, args, MoreDoctorArgs::default())
}

/// Tries the target that the argument of `doctor` stands for, or each target of a campaign.
pub(crate) fn trial_of(
    registry: &Registry,
    argument: &Cell,
    args: &DoctorArgs,
    more: MoreDoctorArgs,
) -> anyhow::Result<Exit> {
    let file = match argument
        .options
        .is_null()
        .then(|| subject(registry, Path::new(&argument.name), Prefer::Target))
    {
        None => return trial_on(registry, argument, args, more),
        Some(subject) => match subject? {
            Subject::Target(target) => return trial_on(registry, &target, args, more),
            Subject::Campaign(file) => file,
        },
    };
    let campaign = read_campaign(&file)?;
    if let ([_, _, ..], Format::Json) = (&campaign.targets[..], args.format) {
        let (file, count) = (file.display(), campaign.targets.len());
        return Err(Refused(format!(
            "{file} has {count} targets, but the JSON document is about one; name that one"
        ))
        .into());
    }
    let mut exit = Exit::Valid;
    for target in &campaign.targets {
        let nodes = more.nodes.or(campaign.nodes_said.then_some(campaign.nodes));
        match trial_on(registry, target, args, MoreDoctorArgs { nodes, ..more })? {
            Exit::Valid => {}
            Exit::Interrupted => return Ok(Exit::Interrupted),
            other => exit = other,
        }
    }
    Ok(exit)
}

fn trial_on(
    registry: &Registry,
    cell: &Cell,
    args: &DoctorArgs,
    more: MoreDoctorArgs,
) -> anyhow::Result<Exit> {
    let cell = &mut cell.clone();
    squall_campaign::systems::locate(registry, &mut cell.name)?;
    crate::campaign::prepare_target(registry, cell)?;
    descriptions(registry).find_templates(true);
    let target = registry.make_target(&cell.name, &cell.options)?;
    let simulated = match args.provider.as_ref().map(|provider| provider.name()) {
        _ if squall_engine::described::tries_crash_states(&*target) => {
            return Err(Refused::new(
                "a test with `write` and `verify` tries both by itself first; use `squall run`",
            )
            .into());
        }
        None | Some("local") => None,
        Some("simulated") => args.provider.clone(),
        Some(other) => {
            let why =
                format!("a target is tried on `local` or `simulated`, not `{other}`; use `squall run` there");
            return Err(Refused::new(why).into());
        }
    };
    let size = nodes_of_roles(&*target).or(descriptions(registry).only_size(cell));
    let given = more.nodes.map(|nodes| nodes as usize).or(size);
    let fits = |kind: &&squall_engine::protocol::WorkloadKind| {
        let made = (kind.build)(&Json::Null);
        made.is_ok_and(|workload| suits(&*target, &*workload))
    };
    // Like `squall run`, it prefers the workload that allows for `may_lose`, which needs a single node.
    let may_lose = MayLose::of(&*target).is_some() && given.is_none_or(|it| it == 1);
    let weaker = registry.workloads().iter().filter(|it| may_lose && it.name == PREFIX);
    let kind = weaker.chain(registry.workloads()).find(fits).ok_or_else(|| {
        let needs: Vec<String> =
            registry.workloads().iter().map(|w| format!("{} ({})", w.name, w.needs)).collect();
        Refused::new(format!("its `supports` fits no workload: {}", needs.join("; ")))
    })?;
    let nodes = given.unwrap_or(if kind.name == PREFIX { 1 } else { DEFAULT_NODES as usize });
    descriptions(registry).check_nodes(cell, nodes)?;
    let workload = (kind.build)(&Json::Null)?;
    let dir = tempfile::Builder::new()
        .prefix("squall-doctor-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir();
    let dir = dir.context("no temporary folder can be made")?;
    let run_dir = dir.path().join("run");
    let asked = workload.consistency(target.promises());
    // The trial only checks that the target works, not its consistency.
    let consistency = if workload.checks(&asked).is_ok() { asked } else { "linearizable".to_owned() };
    let needed: Vec<&str> = workload.floors().into_iter().map(|(f, _)| f).collect();
    let spec = RunSpec {
        name: "trial".into(),
        dir: run_dir.clone(),
        seed: 1,
        nodes,
        workers: 2 * client_nodes(&*target, nodes),
        // An application may work off its queue far more slowly than a store answers.
        rate: Some(if kind.name == OWN { 10.0 } else { 100.0 }),
        warm_up: Duration::ZERO,
        time_limit: Duration::from_secs(3),
        recovery_limit: RECOVERY_LIMIT,
        op_timeout: Duration::from_secs(2),
        ready_limit: Duration::from_secs(60),
        target: target.clone(),
        workload,
        nemesis: Box::new(Storm::new(Seed(1), squall_nemesis::Timing::default(), Vec::new())),
        consistency,
        options: Json::Null,
        pcap: false,
        watchdog: None,
    };
    let job = match simulated {
        Some(provider) => {
            let workloads = vec![Cell::named(kind.name)];
            let campaign =
                Campaign { provider, targets: vec![cell.clone()], workloads, ..Campaign::default() };
            Some(simulated_job(registry, campaign, &spec)?)
        }
        None => {
            std::fs::create_dir(&run_dir)?;
            None
        }
    };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.context("cannot start the async runtime")?;
    let begun = Instant::now();
    let ended = runtime.block_on(async {
        let stop = Stop::default();
        let _signals = crate::run::Signals::watch(stop.clone())?;
        let progress = Progress::default();
        let telling = tokio::spawn(tell_what_is_awaited(progress.clone(), begun));
        let ended = match job {
            // Inside the simulation, the advice on what to install would name the simulation's paths.
            Some(job) => match target.prepare().await {
                Ok(_) => match job.run(stop.clone(), progress).await {
                    run if run.outcome == RunOutcome::Error => Err(squall_engine::Error::Broken(run.reason)),
                    run => Ok(run.target_version),
                },
                missing => missing,
            },
            None => squall_engine::run(spec, &LocalProvider::new(), stop.clone(), progress, None)
                .await
                .map(|finished| finished.target_version),
        };
        telling.abort();
        anyhow::Ok(if is_interrupted(&stop) { Err(squall_engine::Error::Interrupted) } else { ended })
    })?;
    let mut document = Document {
        schema_version: SCHEMA_VERSION,
        target: target.name().to_owned(),
        ready: false,
        version: String::new(),
        workload: kind.name.to_owned(),
        nodes,
        seconds: begun.elapsed().as_secs_f64(),
        operations: Counts::default(),
        leaders: Vec::new(),
        problems: Vec::new(),
        warnings: Vec::new(),
        harms: Vec::new(),
        logs: None,
    };
    match ended {
        Ok(version) => document.version = version,
        Err(squall_engine::Error::Interrupted) => return Ok(Exit::Interrupted),
        Err(e) => document.problems.push(masked(&e.to_string())),
    }
    scrub_run(&run_dir)?;
    let gaps = Gaps::of(&run_dir);
    if let Ok((history, _)) = read_log_file(&run_dir.join(LOG_FILE)) {
        look(&history, &needed, &mut document);
        keep_only_logs(&run_dir);
        document.logs = Some(dir.keep().join("run").to_string_lossy().into_owned());
    }
    if !document.problems.is_empty() {
        document
            .problems
            .extend(gaps.refused.iter().map(|call| format!("refused by the simulation: {call}")));
    }
    // They come first, because the other problems may be their consequences.
    document.problems.splice(..0, gaps.unsupported.iter().map(|call| format!("not simulated: {call}")));
    if more.harms && document.problems.is_empty() {
        let nodes = nodes_of_roles(&*target).is_none().then_some(nodes as u32);
        let Some(tried) = super::harms::try_harms(registry, cell, nodes, args.provider.as_ref())? else {
            return Ok(Exit::Interrupted);
        };
        document.harms = tried.harms;
        document.problems.extend(tried.problem);
    }
    document.ready = document.problems.is_empty();
    match args.format {
        Format::Json => print_json(&document)?,
        Format::Human => print(&text(&document))?,
    }
    Ok(if document.ready { Exit::Valid } else { Exit::Invalid })
}

/// Removes the nodes' data and all other folders. A failure only leaves more files, so errors are ignored.
fn keep_only_logs(run: &Path) {
    let entries = |dir: &Path| -> Vec<PathBuf> {
        std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
    };
    let nodes = run.join("nodes");
    let of_nodes: Vec<PathBuf> = entries(&nodes).iter().flat_map(|node| entries(node)).collect();
    // The files that a description lists under `logs` are links into the data.
    for link in &of_nodes {
        let Ok(to) = std::fs::read_link(link) else { continue };
        let file =
            to.strip_prefix(squall_simulated::FOLDER).map_or_else(|_| to.clone(), |rest| run.join(rest));
        if file.canonicalize().is_ok_and(|file| run.canonicalize().is_ok_and(|run| file.starts_with(run))) {
            std::fs::rename(file, link).ok();
        }
    }
    for folder in of_nodes.into_iter().chain(entries(run)).filter(|path| path.is_dir() && *path != nodes) {
        std::fs::remove_dir_all(folder).ok();
    }
}

/// The trial as a run of a campaign, because the simulated engine reads its plan from a file.
fn simulated_job(registry: &Registry, mut campaign: Campaign, spec: &RunSpec) -> anyhow::Result<Job> {
    (campaign.seed, campaign.nodes, campaign.rate.0) = (spec.seed, spec.nodes as u32, spec.rate);
    (campaign.warm_up, campaign.time_limit) = (spec.warm_up, spec.time_limit);
    (campaign.recovery_limit, campaign.ready_limit) = (spec.recovery_limit, spec.ready_limit);
    campaign.faults = vec![Vec::new()];
    campaign.workloads[0].options = serde_json::json!({"consistency": spec.consistency});
    let mut plan = campaign.resolve(registry)?.pop().context("the trial has no run")?;
    (plan.workers, plan.op_timeout) = (spec.workers as u32, spec.op_timeout);
    Job::new(registry, &plan, false, spec.dir.clone(), campaign.make_provider()?)
}

async fn tell_what_is_awaited(progress: Progress, begun: Instant) {
    loop {
        tokio::time::sleep(PROGRESS_EVERY).await;
        if let Some(what) = progress.look().deployment.and_then(|deployment| deployment.awaited()) {
            say(&format!("{:3} s  waiting for {}", begun.elapsed().as_secs(), inert_lines(&masked(&what))));
        }
    }
}

/// An error message if the operation `f` returned errors and never succeeded.
fn never_ok(history: &History, f: &str) -> Option<String> {
    let tried = || history.ops().filter(|op| op.f == f);
    if tried().any(|op| op.outcome == Outcome::Ok) {
        return None;
    }
    let error = tried().find_map(|op| history.meta(op.index as usize)?.error.as_deref())?;
    Some(format!(
        "none of {} `{f}` was ok, although the nodes were `ready`; the first error: {error}",
        tried().count()
    ))
}

/// Adds the history's operation counts, leaders and problems to `document`. `needed` lists the operations that must
/// succeed for a run to be meaningful.
fn look(history: &History, needed: &[&str], document: &mut Document) {
    let counts = &mut document.operations;
    let mut error = None;
    for op in history.ops() {
        match op.outcome {
            Outcome::Ok => counts.ok += 1,
            Outcome::Fail => counts.fail += 1,
            Outcome::Info => counts.info += 1,
        }
        let said = history.meta(op.index as usize).and_then(|m| m.error.clone());
        error = error.or(said.map(|e| format!("{} of process {}: {e}", op.f, op.process)));
    }
    let (all, has_broken) = (counts.ok + counts.fail + counts.info, !document.problems.is_empty());
    if document.problems.is_empty() && counts.ok == 0 && document.workload != HEALTH {
        let first = error.map_or_else(String::new, |e| format!("; the first error: {e}"));
        document.problems.push(format!("none of {all} operations was ok{first}"));
    }
    if document.problems.is_empty() {
        let own = Properties::declared(history, "operations");
        document.problems.extend(needed.iter().chain(&own).filter_map(|f| never_ok(history, f)));
    }
    if let Some(op) = history.ops().find(|op| op.outcome == Outcome::Info) {
        let error =
            history.meta(op.index as usize).and_then(|meta| meta.error.as_deref()).unwrap_or("no answer");
        document.warnings.push(format!(
            "without any fault, `{}` had an unknown outcome: {}",
            op.f,
            masked(error)
        ));
    }
    let properties = Properties::default().check(history, &Budget::default());
    if document.problems.is_empty() && document.workload == COMMANDS && properties.valid == Valid::Unknown {
        document.problems.extend(properties.reason);
    }
    let mut violated = properties.anomalies;
    violated.extend(Assertions::default().check(history, &Budget::default()).anomalies);
    document
        .problems
        .extend(violated.into_iter().map(|anomaly| format!("without any fault, {}", anomaly.explanation)));

    if document.workload != HEALTH && TestTraffic::all(history).any(|(_, it)| it.packets == Some(0)) {
        document.warnings.push("the test sent nothing to any node, so its runs will be unknown".to_owned());
    }

    let mut exits = 0;
    for note in &history.notes {
        match Fact::of(note) {
            Fact::Election(_) => document.leaders.push(note.text.clone()),
            Fact::Panic(_) => document.problems.push(format!("a node logged an error: {}", note.text)),
            Fact::ProgramExit(ProgramExit { expected: Some(false), excused: false, log_end, .. }) => {
                let log: String =
                    log_end.unwrap_or_default().lines().flat_map(|line| ["\n    ", line]).collect();
                // The exit is the likely cause of the other problems.
                document.problems.insert(exits, format!("{}{log}", note.text));
                exits += 1;
            }
            Fact::Recovered(Recovered { recovered: Some(false), .. }) => {
                document
                    .problems
                    .push(format!("the cluster never healed, although no fault was injected: {}", note.text));
            }
            Fact::Warned(Warned { is_of_log, .. }) if is_of_log == Some(true) || may_be_sound(&note.text) => {
                document.warnings.push(note.text.clone())
            }
            // A slow `eventually` has still become true.
            Fact::Warned(Warned { limit_seconds: Some(_), .. }) => {}
            // That is the run's own error, in which a simulation has other paths.
            Fact::Warned(Warned { of_target: Some(_), .. }) if has_broken => {}
            Fact::Warned(_) if !document.problems.iter().any(|p| note.text.contains(p.as_str())) => {
                document.problems.push(note.text.clone());
            }
            _ => {}
        }
    }
    document.problems.truncate(10);
}

/// Whether a sound system with a right description can have this warning. Erlang, for one, kills its idle resolvers.
fn may_be_sound(warning: &str) -> bool {
    matches!(
        Warning::read(warning),
        Warning::Untested(_) | Warning::FailedChild(_) | Warning::FailedAtStart(_)
    )
}

fn text(document: &Document) -> String {
    let mut out = String::new();
    let Document { target, version, workload, nodes, seconds, operations: n, .. } = document;
    let version = if version == "unknown" { "(no `version`)" } else { version };
    let title = format!("{target} {version}").trim_end().to_owned();
    let _ = writeln!(
        out,
        "{title}: {}, the workload `{workload}`, {seconds:.1} s in total",
        counted(*nodes as u64, "node")
    );
    let _ = writeln!(out, "  operations: {} ok, {} fail, {} info", n.ok, n.fail, n.info);
    for leader in &document.leaders {
        let _ = writeln!(out, "  {leader}");
    }
    for line in crate::run::harm_lines(&document.harms) {
        let _ = writeln!(out, "  {line}");
    }
    for problem in &document.problems {
        let _ = writeln!(out, "  WRONG: {problem}");
    }
    for warning in &document.warnings {
        let _ = writeln!(out, "  warning: {warning}");
    }
    if let Some(logs) = &document.logs {
        let _ = writeln!(out, "  logs: {logs}");
    }
    out.push_str(if document.ready { "Ready to be tested." } else { "Not ready: see above." });
    inert_lines(&out) + "\n"
}
