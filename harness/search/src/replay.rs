//! Replays a stored run with its seed and schedule, and judges whether a simulated failure is gone.

mod branches;
mod compare;
mod fix;
mod inspect;
mod study;

use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use squall_campaign::campaign::RunPlan;
use squall_campaign::run::simulation;
use squall_campaign::{Refused, Registry};
use squall_cluster::shell_word;
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;
use squall_reports::text::counted;
use squall_reports::{Nearby, RunOutcome, RunResult};
use squall_simulated::{Summary, TRACE_FILE, Waiting};

use crate::SearchObserver;
use crate::rerun::Rerunner;
use crate::stored::{Stored, findings, history};
pub(crate) use branches::Budget;
use branches::{Brancher, Ending};
use compare::Comparison;
pub use fix::Conclusion;
use fix::Search;
pub use inspect::StopAt;
pub(crate) use study::study;

/// The number of nearby runs, unless the user gives one.
const RUNS: u32 = 200;
/// The time for nearby runs, unless the user gives one.
const TIME: Duration = Duration::from_secs(300);
/// The same if they cannot show that the failure is gone, but only that it is not.
const TIME_WITHOUT_RATE: Duration = Duration::from_secs(8);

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
        }
    }

    fn inspects(&self) -> bool {
        !self.trace.is_empty() || self.stop_at.is_some()
    }

    fn budget(&self, time: Duration) -> Budget {
        let processors = || std::thread::available_parallelism().map_or(1, NonZero::get);
        Budget {
            runs: self.nearby.unwrap_or(RUNS),
            time: self.time_limit.unwrap_or(time),
            parallel: self.parallel.unwrap_or_else(processors),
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
    /// Replays that found one of these anomalies or, if there are none, had the same verdict.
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
}

impl ReplaySummary {
    /// The outcomes that decide the exit code.
    pub fn outcomes(&self) -> Vec<RunOutcome> {
        let conclusion = match self.conclusion {
            Some(Conclusion::CannotTell) => Some(RunOutcome::Unknown),
            Some(Conclusion::StillFails | Conclusion::FailsDifferently) => Some(RunOutcome::Fail),
            Some(Conclusion::Gone) | None => None,
        };
        self.runs.iter().map(|run| run.outcome).chain(conclusion).collect()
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
    let stored = Stored::read(run)?;
    let plan = plan(registry, &stored, options)?;
    let runs = Rerunner::new(registry, &options.store, "replay", &plan.provider, stop.clone(), observer)?;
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
    };
    let mut replay = Replay { registry, stored, options, stop, observer, runs, comparison: None, summary };
    for _ in 0..options.times {
        replay.repeat(&plan).await?;
        if replay.runs.is_interrupted() {
            return Ok(replay.summary);
        }
    }
    if is_simulated_failure(&replay.stored) {
        replay.conclude().await?;
    }
    Ok(replay.summary)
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
    }
    if options.nearby.is_some() && !is_simulated_failure(stored) {
        return Err(
            Refused::new("--nearby needs a simulated run that failed with an anomaly; use --times").into()
        );
    }
    if options.inspects() {
        if plan.provider.name() != squall_simulated::PROVIDER {
            let provider = plan.provider.name();
            let text =
                format!("only simulated runs can be traced or stopped, and this one used `{provider}`");
            return Err(Refused(text).into());
        }
        let mut simulation = plan.simulation();
        simulation.inspect = Some(inspect::inspection(options, &stored.history()?)?);
        plan.set_simulation(&simulation);
    }
    plan.spec(registry, PathBuf::new())?;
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
    runs: Rerunner<'a>,
    /// How the latest repetition compares with the stored run.
    comparison: Option<Comparison>,
    summary: ReplaySummary,
}

impl Replay<'_> {
    /// Repeats the run once, and compares it with the stored one.
    async fn repeat(&mut self, plan: &RunPlan) -> anyhow::Result<()> {
        let (dir, stops) = (self.runs.upcoming(), self.options.stop_at.is_some());
        let result = tokio::select! {
            result = self.runs.once(plan, false) => result?,
            never = inspect::announce(&dir, self.observer), if stops => match never {},
        };
        self.observer.run_finished(&result);
        if stops && Waiting::of(&dir).is_none() && !self.runs.is_interrupted() {
            self.observer.replay_note("the node did not stop: it made no system call after that time");
        }
        let (summary, goal) = (&mut self.summary, self.stored.findings());
        summary.trace = Some(dir.join(TRACE_FILE)).filter(|file| file.exists());
        self.comparison = Comparison::of(&self.stored.dir, &dir);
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
            false => !findings(&result).is_disjoint(&goal),
        });
        summary.runs.push(result);
        Ok(())
    }

    /// Says whether the stored failure is still there, searching nearby if the replay did not show it.
    async fn conclude(&mut self) -> anyhow::Result<()> {
        let outcomes = || self.summary.runs.iter().map(|run| run.outcome);
        let (conclusion, explanation) = if self.summary.again > 0 {
            (Conclusion::StillFails, self.measure().await?)
        } else if outcomes().any(|outcome| outcome == RunOutcome::Fail) {
            (Conclusion::FailsDifferently, "fails differently: the replay has another anomaly".to_owned())
        } else if outcomes().any(|outcome| outcome == RunOutcome::Error) {
            (Conclusion::CannotTell, "cannot tell: the replay ended with an error".to_owned())
        } else if self.options.inspects() && self.options.nearby.is_none() {
            let text =
                "cannot tell: this one run passed; replay without tracing or stopping to search nearby";
            (Conclusion::CannotTell, text.to_owned())
        } else {
            self.search().await?
        };
        (self.summary.conclusion, self.summary.explanation) = (Some(conclusion), Some(explanation));
        Ok(())
    }

    /// Measures the rate of a failure that has repeated, if the user asked for it. Returns the explanation.
    async fn measure(&mut self) -> anyhow::Result<String> {
        // Rates belong to the run that the present programs make.
        let unchanged = self.comparison.as_ref().is_some_and(|it| it.same && !it.has_changes());
        let run = if unchanged { self.stored.dir.clone() } else { self.runs.latest() };
        let command = format!("squall replay {}", shell_word(&run.to_string_lossy()));
        if self.options.nearby.is_none() {
            return Ok(match &self.summary.before {
                Some(_) => "still fails".to_owned(),
                None => format!(
                    "still fails\nto be able to verify a fix, measure the failure before you change the program:\n  \
                     {command} --nearby {RUNS}"
                ),
            });
        }
        self.observer.replay_note("measuring how often nearby runs fail");
        let budget = self.options.budget(TIME);
        let Some(nearby) = study(self.registry, &run, &self.runs.dir, &budget, self.stop).await? else {
            return Ok("still fails".to_owned());
        };
        let mut lines = vec!["still fails".to_owned()];
        for rate in &nearby.rates {
            let from = match rate.at_nanos {
                0 => "the start".to_owned(),
                at => squall_reports::text::at(at),
            };
            lines.push(format!("{} of {} nearby runs fail that branch from {from}", rate.failed, rate.runs));
        }
        if let Some(found) = &nearby.inevitable {
            lines.push(found.sentence());
            lines.extend(found.during.iter().map(|what| format!("  {}", squall_reports::text::inert(what))));
        }
        lines.push(format!("after a fix, verify it with: {command}"));
        self.summary.before = Some(nearby);
        Ok(lines.join("\n"))
    }

    /// Looks for the failure in nearby runs, after the replay has passed.
    async fn search(&mut self) -> anyhow::Result<(Conclusion, String)> {
        let old = self.stored.history()?;
        let agree = match Summary::of(&self.runs.latest()) {
            Some(_) if !self.options.exact => fix::agreement(&old, &history(&self.runs.latest())?),
            _ => 0,
        };
        let mut search = Search::new(self.summary.before.as_ref(), agree);
        let changed = self.comparison.as_ref().is_some_and(Comparison::has_changes);
        let could_show = search.could_show(self.options.nearby.unwrap_or(RUNS));
        let patient = (changed && could_show) || self.options.nearby.is_some();
        let budget = self.options.budget(if patient { TIME } else { TIME_WITHOUT_RATE });
        self.observer.replay_note("one run without the anomaly proves no fix; searching nearby runs");
        let mut brancher =
            Brancher::new(self.registry, &self.stored, &old, &self.runs.dir, &budget, self.stop);
        search.run(&mut brancher, budget.runs).await?;
        let [(failed_before, runs_before), (_, runs)] = search.totals();
        if let Some((plan, ending)) = &search.failure {
            // Nearby runs keep no report, so the one that failed is run again.
            let result = self.runs.once(plan, false).await?;
            self.observer.run_finished(&result);
            self.summary.runs.push(result);
            let (conclusion, verdict, which) = match ending {
                Ending::Same => (Conclusion::StillFails, "still fails", "the same"),
                _ => (Conclusion::FailsDifferently, "fails differently", "another"),
            };
            let (tried, run) =
                (counted(runs.into(), "nearby run"), shell_word(&self.runs.latest().to_string_lossy()));
            return Ok((
                conclusion,
                format!("{verdict}: {which} anomaly within {tried}\nto reproduce: squall replay {run}"),
            ));
        }
        let mut evidence = format!("0 of {runs} nearby runs fail");
        if search.undecided > 0 {
            evidence += &format!(" ({} more had no verdict)", search.undecided);
        }
        if runs_before > 0 {
            evidence += &format!("; {failed_before} of {runs_before} did before");
        }
        let why = if self.runs.is_interrupted() {
            "the search was interrupted"
        } else if !changed {
            "no program is known to have changed, so the failure may only be hidden"
        } else if runs_before == 0 {
            "it is not known how often they failed before. Measure that with the faulty program and `--nearby 200`"
        } else if !search.shows_gone() {
            "that may be chance. Allow more runs with `--nearby` and `--time-limit`, also for the faulty program"
        } else {
            return Ok((Conclusion::Gone, format!("the failure is gone: {evidence}")));
        };
        Ok((Conclusion::CannotTell, format!("cannot tell: {evidence}, but {why}")))
    }
}
