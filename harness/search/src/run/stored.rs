//! Reads a stored run: its plan, its anomalies and its injected faults.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_campaign::Refused;
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_campaign::internal::parse_plan;
use squall_campaign::store::{find_run, find_runs};
use squall_checkers::Valid;
use squall_engine::run::LOG_FILE;
use squall_facts::details::Intent;
use squall_history::runlog::read_log_file;
use squall_history::{FaultPhase, History};
use squall_nemesis::Origin;
use squall_reports::{Results, RunResult};
use squall_secrets::{Secret, find};
use squall_simulated::Inputs;
use squall_simulated::internal::Machine;

/// A run loaded from the store.
#[derive(Debug)]
pub(crate) struct Stored {
    /// The run's folder.
    pub dir: PathBuf,
    /// The resolved plan.
    pub plan: RunPlan,
    /// The stored result.
    pub result: RunResult,
}

/// The check of a client program's model.
pub(crate) const MODEL: &str = "linearizable";

/// A check's name and an anomaly type. A campaign's `expect` names these.
pub(crate) type AnomalyType = (String, String);

/// Whether a plan's target is described by roles.
pub(crate) fn has_roles(plan: &RunPlan, registry: &squall_campaign::Registry) -> bool {
    let loaded = squall_campaign::internal::descriptions(registry).of(&plan.target).ok().flatten();
    loaded.is_some_and(|it| !it.system.named_roles().is_empty())
}

impl Stored {
    /// Reads a run's folder.
    pub fn read(path: &Path) -> anyhow::Result<Stored> {
        // Canonicalize, because new runs will move the `latest` link.
        let dir = find_run(path)?;
        let dir = dir.canonicalize().unwrap_or(dir);
        let read = |name: &str| {
            let file = dir.join(name);
            std::fs::read_to_string(&file)
                .map_err(|e| Refused::new(format!("{} cannot be read: {e}", file.display())))
        };
        let broken = |name: &str, e: String| Refused::new(format!("{}: {e}", dir.join(name).display()));
        let mut plan: RunPlan =
            parse_plan(&read("run.yaml")?).map_err(|e| broken("run.yaml", e.to_string()))?;
        plan.find_moved_files(&dir);
        let mut simulation = plan.simulation();
        // A run from a container gets the same addresses outside of one.
        simulation.own_addresses |= Machine::of(&dir).has_own_addresses();
        // A repetition does not stop for a debugger just because the stored run did.
        if simulation.inspect.take().is_some() || simulation.own_addresses {
            plan.set_simulation(&simulation);
        }
        let results: Results = serde_json::from_str(&read("results.json")?)
            .map_err(|e| broken("results.json", e.to_string()))?;
        Ok(Stored { plan, result: results.run, dir })
    }

    /// Reads the failed run at or below `path`. If several failed runs have the same name, picks the first.
    pub fn read_failed(path: &Path) -> anyhow::Result<Stored> {
        let runs = find_runs(path)?.into_iter().filter_map(|run| Stored::read(&run).ok());
        let mut failed = runs.filter(|stored| !stored.findings().is_empty());
        match failed.next() {
            Some(first) if failed.all(|other| other.result.name == first.result.name) => Ok(first),
            _ => Stored::read(path),
        }
    }

    /// The injected faults as a schedule. With `exact`, steps name the same nodes regardless of their roles.
    pub fn steps(&self, exact: bool) -> anyhow::Result<Vec<StepPlan>> {
        logged_steps(&self.history()?, &self.plan, exact)
    }

    /// Refuses a run of crash states, in which no fault or operation can be taken away.
    pub fn check_reducible(&self) -> Result<(), Refused> {
        let (folder, reason) = (self.dir.display(), &self.result.reason);
        match self.result.checks.contains_key(squall_checkers::run::CrashStates::NAME) {
            true => Err(Refused(format!(
                "{folder} tried crash states, and has nothing to take away. Its report says which state failed, and its folder \
                 `crashes` has that state with the steps before it: {reason}"
            ))),
            false => Ok(()),
        }
    }

    /// The run's log.
    pub fn history(&self) -> anyhow::Result<History> {
        history(&self.dir)
    }

    /// The kinds of faults of which no injection was proven to have an effect.
    pub fn unproven_faults(&self) -> Vec<String> {
        let faults = &self.result.faults;
        let is_proven = |kind: &String| faults.iter().any(|f| f.kind == *kind && f.effective == Some(true));
        self.plan.kinds().into_iter().filter(|kind| !is_proven(kind)).collect()
    }

    /// The anomalies that the run found.
    pub fn findings(&self) -> BTreeSet<AnomalyType> {
        findings(&self.result)
    }
}

/// The passwords in the files that the run in `dir` has read.
pub(crate) fn secrets_read(dir: &Path, description: &Path) -> Vec<Secret> {
    let folder = description.parent().and_then(|it| it.canonicalize().ok());
    let in_file = |file: String| {
        let file = Path::new(&file);
        match folder.as_ref().and_then(|it| file.strip_prefix(it).ok()) {
            Some(relative) => find::in_file(relative, &find::small_file(file)),
            None => find::in_outside_file(file),
        }
    };
    Vec::from_iter(Inputs::of(dir).unwrap_or_default().files.into_keys().flat_map(in_file))
}

/// The log of the run in `dir`.
pub(crate) fn history(dir: &Path) -> anyhow::Result<History> {
    let log = dir.join(LOG_FILE);
    Ok(read_log_file(&log).map_err(|e| Refused::new(format!("{}: {e}", log.display())))?.0)
}

/// The faults injected in a run of `plan`, as a schedule. See [`Stored::steps`].
pub(crate) fn logged_steps(history: &History, plan: &RunPlan, exact: bool) -> anyhow::Result<Vec<StepPlan>> {
    let mut steps = Vec::new();
    for fault in history.faults.iter().filter(|f| f.phase == FaultPhase::Begin) {
        steps.extend(logged_step(fault, plan, exact.then_some(history))?);
    }
    steps.sort_by_key(|step| step.at);
    Ok(steps)
}

/// The step that repeats one injection, unless `plan` has no such fault.
pub(crate) fn logged_step(
    fault: &squall_history::Fault,
    plan: &RunPlan,
    exact: Option<&History>,
) -> anyhow::Result<Option<StepPlan>> {
    let mut plan = plan.clone();
    plan.schedule.extend(plan.simulation().amendment.into_iter().flat_map(|it| it.steps()));
    choice_of(fault, &plan).map(|choice| step(choice, fault, exact)).transpose()
}

/// Finds the plan entry that caused a logged fault. Without a logged origin, uses the first of the same kind.
fn choice_of<'a>(fault: &squall_history::Fault, plan: &'a RunPlan) -> Option<&'a Choice> {
    let named = match serde_json::from_value(Intent::read(&fault.detail).origin) {
        Ok(Origin::Faults(place)) => plan.faults.get(place),
        Ok(Origin::Schedule(step, place)) => plan.schedule.get(step).and_then(|step| step.faults.get(place)),
        Err(_) => None,
    };
    let all = plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults));
    named.into_iter().chain(all).find(|choice| choice.name == fault.kind)
}

fn step(choice: &Choice, fault: &squall_history::Fault, exact: Option<&History>) -> anyhow::Result<StepPlan> {
    let Intent { mut plan, planned_begin_nanos, planned_end_nanos, .. } = Intent::read(&fault.detail);
    let missing = || Refused::new(format!("the log has no planned times for the fault `{}`", fault.kind));
    let (begin, end) = planned_begin_nanos.zip(planned_end_nanos).ok_or_else(missing)?;
    if let Some(header) = exact.and_then(|history| history.run.as_deref()) {
        let place = |name: &String| header.nodes.iter().position(|node| node.name == *name);
        let nodes: Vec<usize> = fault.nodes.iter().filter_map(place).collect();
        plan.insert("exact".into(), nodes.into());
    }
    let choice = Choice { at: None, options_at: Vec::new(), ..(*choice).clone() };
    Ok(StepPlan {
        at: Some(millis(begin)),
        every: None,
        after: None,
        faults: vec![choice],
        lasts: millis(end.saturating_sub(begin)).max(Duration::from_millis(1)),
        times: 1,
        plan,
        on: None,
    })
}

/// Rounds down to milliseconds, to keep campaign files readable.
pub(crate) fn millis(nanos: u64) -> Duration {
    Duration::from_millis(nanos / 1_000_000)
}

/// The anomalies of the failed checks.
pub(crate) fn findings(result: &RunResult) -> BTreeSet<AnomalyType> {
    let failed = result.checks.iter().filter(|(_, check)| check.valid == Valid::No);
    failed.flat_map(|(name, check)| check.anomalies.iter().map(|a| (name.clone(), a.kind.clone()))).collect()
}
