//! Replays a stored run with its seed and schedule, and judges whether a simulated failure is gone.

mod blind;
mod branches;
mod compare;
mod conclude;
mod debugger;
mod fix;
mod inspect;
mod listings;
mod properties;
mod stronger;
mod study;
mod suspects;
mod variants;

use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_campaign::internal::descriptions;
use squall_campaign::run::simulation;
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;
use squall_reports::{Nearby, RunOutcome, RunResult};
use squall_simulated::internal::Listings;
use squall_simulated::{TRACE_FILE, Waiting};

use crate::SearchObserver;
use crate::experiment::{FailureId, Pace, Reruns, Runner};
use crate::hunt::mishaps::first_doubt;
use crate::run::stored::{Stored, findings, has_roles, history};
pub(crate) use branches::NearbyLimits;
use compare::Comparison;
pub(crate) use compare::changes_since;
pub use fix::Conclusion;
pub use inspect::{StopAt, step_of};
use listings::set_listings;
pub(crate) use study::study;

/// The number of nearby runs, unless the user gives one.
const RUNS: u32 = 200;

/// How to replay a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReplayOptions {
    /// The store for the new runs.
    pub store: PathBuf,
    /// The number of replays.
    pub times: u32,
    /// Whether faults hit the same nodes at the same times, even if another node is now the leader.
    pub exact: bool,
    /// The number of nearby runs. If it is given and the failure repeats, they measure its rate.
    pub nearby: Option<u32>,
    /// The time after which no further nearby run starts.
    pub time_limit: Option<Duration>,
    /// Nearby runs at a time; by default one for each processor.
    pub parallel: Option<usize>,
    /// Nodes whose system calls are traced.
    pub trace: Vec<String>,
    /// Where a node waits for a debugger.
    pub stop_at: Option<StopAt>,
    /// The node that waits; by default that of the operation, or the only one.
    pub node: Option<String>,
    /// Whether a fix need not hold under harsher faults than the run's.
    pub same_faults: bool,
    /// Whether gdb is started on this terminal when the node waits.
    pub gdb: bool,
    /// Further variables for the nodes' programs, such as a log level.
    pub variables: Vec<(String, String)>,
}

impl ReplayOptions {
    /// One replay with the original seed and schedule.
    pub fn new(store: PathBuf) -> Self {
        ReplayOptions {
            store,
            times: 1,
            exact: false,
            nearby: None,
            time_limit: None,
            parallel: None,
            trace: Vec::new(),
            stop_at: None,
            node: None,
            same_faults: false,
            gdb: false,
            variables: Vec::new(),
        }
    }

    fn inspects(&self) -> bool {
        !self.trace.is_empty() || self.stop_at.is_some() || !self.variables.is_empty()
    }

    fn budget(&self, time: Duration, pace: Pace) -> NearbyLimits {
        let processors = || std::thread::available_parallelism().map_or(1, NonZero::get);
        NearbyLimits {
            runs: self.nearby.unwrap_or(RUNS),
            time: self.time_limit.unwrap_or(time),
            parallel: self.parallel.unwrap_or_else(processors),
            pace,
        }
    }
}

/// The result of replaying a run.
#[derive(Debug, Serialize)]
pub struct ReplaySummary {
    schema_version: u32,
    run: String,
    /// The anomaly types of the original run.
    pub anomalies: Vec<String>,
    /// Replays that had a signature of the original run or, if it has none, had the same verdict.
    pub again: u32,
    /// The number of replays.
    pub times: u32,
    store: String,
    /// Replays whose system calls were identical to the original's; absent if the run was not simulated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub same: Option<u32>,
    /// Replays whose system calls were compared.
    #[serde(skip)]
    pub compared: u32,
    /// The files that have changed since the original run; absent if it recorded no digests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed: Option<Vec<String>>,
    /// Whether the failure is gone; absent unless the original run was simulated and failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conclusion: Option<Conclusion>,
    /// The conclusion for people, with its evidence and what to do next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    /// What nearby runs showed with the faulty program, if that was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Nearby>,
    /// The file with the traced system calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace: Option<PathBuf>,
    /// The result of each replay, and then that of a nearby run that failed.
    pub runs: Vec<RunResult>,
    /// Whether a replay without an anomaly had something that a hunt does not pass over, such as a crash.
    #[serde(skip)]
    is_doubted: bool,
}

impl ReplaySummary {
    /// Says what came in place of an expected anomaly. `expect` names only its kind, which another bug can have too.
    fn tell_unexpected(&mut self) {
        let is_other = self.runs.iter().any(expects_anomaly);
        self.conclusion = is_other.then_some(Conclusion::FailsDifferently);
        self.explanation = Some(match is_other {
            true => {
                "fails differently: the anomaly is of the expected kind, but has another signature".into()
            }
            false => {
                "the expected anomaly did not come; to verify a fix, replay the run that was found".into()
            }
        });
    }

    /// The outcomes that decide the exit code.
    pub fn outcomes(&self) -> Vec<RunOutcome> {
        let conclusion = match self.conclusion {
            Some(Conclusion::CannotTell) => Some(RunOutcome::Unknown),
            Some(Conclusion::StillFails | Conclusion::FailsDifferently) => Some(RunOutcome::Fail),
            Some(Conclusion::Gone) => None,
            None => self.is_doubted.then_some(RunOutcome::Unknown),
        };
        // The nearby runs have shown the fix, whether or not the replay itself tested enough.
        let is_gone = self.conclusion == Some(Conclusion::Gone);
        // A failure that has come again is only in doubt if the system no longer promises what it violates.
        let is_outdated = self.conclusion == Some(Conclusion::CannotTell) && self.again > 0;
        let decided = |outcome| match outcome {
            RunOutcome::Unknown if is_gone => RunOutcome::Pass,
            RunOutcome::Fail if is_outdated => RunOutcome::Unknown,
            other => other,
        };
        self.runs.iter().map(|run| decided(run.outcome)).chain(conclusion).collect()
    }
}

/// Replays the stored run in the folder `run`.
pub async fn replay(
    registry: &Registry,
    run: &Path,
    options: &ReplayOptions,
    stop: &Stop,
    observer: &dyn SearchObserver,
) -> anyhow::Result<ReplaySummary> {
    let mut stored = Stored::read(run)?;
    // To verify the fix of an expected anomaly, as of an exported bug, it must count as a failure.
    let was_expected = options.nearby.is_some() && expects_anomaly(&stored.result);
    if was_expected {
        (stored.plan.expect, stored.result.outcome) = (Default::default(), RunOutcome::Fail);
    }
    // A fix may add a file, so folders are first listed as they are now.
    set_listings(&mut stored.plan, Listings::new());
    // It may also add a role, and the roles decide the number of nodes.
    if has_roles(&stored.plan, registry) {
        stored.plan.nodes = descriptions(registry).nodes_needed(&stored.plan.target);
    }
    let mut plan = plan(registry, &stored, options)?;
    if expects_anomaly(&stored.result) {
        observer.replay_note(
            "warning: this run expects its anomaly, so exit code 0 means that it is still there; to verify a fix, first measure \
             the failure with `--nearby 200`",
        );
    }
    let description = Path::new(&plan.target.name);
    let namesake = description.file_name().and_then(|it| Path::new(it).canonicalize().ok());
    if description.is_file() && namesake.is_some() && namesake != description.canonicalize().ok() {
        observer.replay_note(&format!(
            "warning: this tests {}, and not the file of that name in this folder",
            description.display()
        ));
    }
    let mut runs = Reruns::new(Runner::of(registry, &plan, stop)?, &options.store, "replay", observer)?;
    if stored.result.outcome == RunOutcome::Pass {
        // A hunt does not ask that every fault of each run takes effect.
        let had_effect =
            |kind: &str| stored.result.faults.iter().any(|it| it.kind == kind && it.effective == Some(true));
        runs.set_optional_faults(plan.kinds().into_iter().filter(|kind| !had_effect(kind)).collect());
    }
    let summary = ReplaySummary {
        schema_version: SCHEMA_VERSION,
        run: stored.dir.to_string_lossy().into_owned(),
        anomalies: stored.findings().into_iter().map(|(_, kind)| kind).collect(),
        again: 0,
        times: 0,
        store: runs.dir.to_string_lossy().into_owned(),
        same: None,
        compared: 0,
        changed: None,
        conclusion: None,
        explanation: None,
        before: simulation::nearby(&stored.dir),
        trace: None,
        runs: Vec::new(),
        is_doubted: false,
    };
    let mut replay = Replay {
        registry,
        stored,
        options,
        stop,
        observer,
        runs,
        comparison: None,
        was_expected,
        lists_as_stored: false,
        summary,
    };
    for _ in 0..options.times {
        replay.repeat(&mut plan).await?;
        if replay.runs.is_interrupted() {
            return Ok(replay.summary);
        }
    }
    if is_simulated_failure(&replay.stored) {
        replay.conclude().await?;
    } else if replay.summary.again == 0 && expects_anomaly(&replay.stored.result) {
        replay.summary.tell_unexpected();
    }
    Ok(replay.summary)
}

fn expects_anomaly(run: &RunResult) -> bool {
    run.outcome == RunOutcome::Pass && !findings(run).is_empty()
}

fn is_simulated_failure(stored: &Stored) -> bool {
    let failed = stored.result.outcome == RunOutcome::Fail && !stored.findings().is_empty();
    failed && stored.plan.provider.name() == squall_simulated::PROVIDER
}

/// The plan of the replays. It is validated here, before a folder is created in the store.
fn plan(registry: &Registry, stored: &Stored, options: &ReplayOptions) -> anyhow::Result<RunPlan> {
    let mut plan = stored.plan.clone();
    if options.exact {
        plan.schedule = stored.steps(true)?;
        plan.faults = Vec::new();
        let mut simulation = plan.simulation();
        // The log has only the injections that took place, and they get other ids.
        simulation.only_faults = None;
        plan.time_limit = simulation.amendment.take().and_then(|it| it.end).unwrap_or(plan.time_limit);
        plan.set_simulation(&simulation);
    }
    if options.nearby.is_some() && !is_simulated_failure(stored) {
        return Err(
            Refused::new("--nearby needs a simulated run that failed with an anomaly; use --times").into()
        );
    }
    if options.nearby.is_some() && !options.variables.is_empty() {
        return Err(Refused::new(
            "--env is for one run; for --nearby, put the variables into the description",
        )
        .into());
    } else if options.gdb {
        debugger::check_installed()?;
    }
    if options.inspects() {
        if plan.provider.name() != squall_simulated::PROVIDER {
            let provider = plan.provider.name();
            let text = format!(
                "only simulated runs can be traced, stopped or given variables, and this one used `{provider}`"
            );
            return Err(Refused(text).into());
        }
        let mut simulation = plan.simulation();
        simulation.inspect = Some(inspect::inspection(options, &stored.history()?)?);
        plan.set_simulation(&simulation);
    }
    let file = Path::new(&plan.target.name);
    if file.is_absolute() && !file.exists() {
        return Err(Refused(format!(
            "the run's description {} does not exist, and no file near the run or in the working directory describes \
             the same system; replay from the folder that has it now",
            file.display()
        ))
        .into());
    }
    let target = plan.spec(registry, PathBuf::new())?.target;
    if file.is_relative() && file.is_file() && target.name() != stored.result.target {
        return Err(Refused(format!(
            "{} describes `{}`, but the run tested `{}`; replay from the folder of that system",
            file.display(),
            target.name(),
            stored.result.target
        ))
        .into());
    }
    plan.check_feasible(registry)?;
    Ok(plan)
}

/// A replay in progress.
struct Replay<'a> {
    registry: &'a Registry,
    stored: Stored,
    options: &'a ReplayOptions,
    stop: &'a Stop,
    observer: &'a dyn SearchObserver,
    runs: Reruns<'a>,
    /// How the latest repetition compares with the stored run.
    comparison: Option<Comparison>,
    /// Whether the plan has lost its `expect`. The engine reads the plan, so its calls differ from the stored ones.
    was_expected: bool,
    /// Whether the repetitions list folders as the stored run did, and not as they are now.
    lists_as_stored: bool,
    summary: ReplaySummary,
}

impl Replay<'_> {
    /// Repeats the run once, and compares it with the stored one.
    async fn repeat(&mut self, plan: &mut RunPlan) -> anyhow::Result<()> {
        let stops = self.options.stop_at.is_some();
        let may_adapt = self.summary.times == 0 && !self.options.exact;
        // The user's debugger must get the run that counts.
        if may_adapt && stops {
            self.rehearse(plan).await?;
        }
        let mut dir = self.runs.upcoming();
        let mut debugger = debugger::Debugger::default();
        let mut result = tokio::select! {
            result = self.runs.once(plan) => result?,
            never = debugger.attend(&dir, self.options.gdb, self.stop, self.observer), if stops => match never {},
        };
        debugger.finish().await;
        self.comparison = Comparison::of(&self.stored.dir, &dir)
            .filter(|_| !self.was_expected && self.options.variables.is_empty());
        if may_adapt
            && !stops
            && let Some(same) = self.list_as_stored(plan, &result).await?
        {
            (dir, result) = (self.runs.latest(), same);
        }
        self.observer.run_finished(&result);
        if !self.options.variables.is_empty() {
            self.observer.replay_note(&format!("the nodes' logs: {}", dir.join("nodes").display()));
        }
        if stops && Waiting::of(&dir).is_none() && !self.runs.is_interrupted() {
            self.observer.replay_note("the node did not stop: it made no system call after that time");
        }
        let (summary, goal) = (&mut self.summary, self.stored.findings());
        summary.trace = Some(dir.join(TRACE_FILE)).filter(|file| file.exists());
        if let Some(trace) = &summary.trace {
            inspect::mask_trace(trace, &dir, Path::new(&plan.target.name))
                .map_err(|e| anyhow::anyhow!("cannot remove the secrets from {}: {e}", trace.display()))?;
        }
        // An exact replay has a different schedule, so its system calls are expected to differ.
        if let Some(comparison) = self.comparison.as_ref().filter(|_| !self.options.exact) {
            summary.compared += 1;
            *summary.same.get_or_insert(0) += u32::from(comparison.same);
            if !comparison.same {
                self.observer.replay_diverged(&comparison.text);
            }
            if let Some(cause) = comparison.cause().filter(|_| summary.compared == 1) {
                self.observer.replay_note(&cause);
            }
        }
        summary.changed = self.comparison.as_ref().and_then(|it| it.changes.clone());
        summary.times += 1;
        summary.again += u32::from(match goal.is_empty() {
            true => result.valid == self.stored.result.valid,
            false => FailureId::any_symptom(&self.stored).is_in(&dir, &result),
        });
        if goal.is_empty()
            && matches!(result.outcome, RunOutcome::Pass | RunOutcome::Unknown)
            && !summary.is_doubted
        {
            self.compare_notices(&dir, &result)?;
        }
        self.summary.runs.push(result);
        Ok(())
    }

    /// The example of a hunt's notice is no invalid run, so the verdict of its replay does not say whether that is fixed.
    fn compare_notices(&mut self, dir: &Path, result: &RunResult) -> anyhow::Result<()> {
        let Some(before) = first_doubt(&self.stored.history()?, &self.stored.result) else { return Ok(()) };
        let now = first_doubt(&history(dir)?, result);
        self.summary.is_doubted = now.is_some();
        self.summary.explanation = Some(match now {
            Some(now) => format!("not fixed: {}", now.in_short()),
            None => format!(
                "this did not come again: {}\none run proves no fix; hunt again with `--from`, for as long as before",
                before.in_short()
            ),
        });
        Ok(())
    }
}
