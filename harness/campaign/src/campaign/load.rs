//! Chooses a rate that an application sustains.
//!
//! An application often accepts work faster than it does it, and only its `eventually` shows the backlog. So a short trial
//! without faults measures how long all its work takes. The result is an ordinary `rate`, so plans repeat as they are.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use squall_checkers::run::internal::eventually_seconds;
use squall_checkers::run::{Exits, Properties, Recovery};
use squall_checkers::{Check as _, Valid};
use squall_cluster::connections::LOST_REPLY;
use squall_engine::Stop;
use squall_engine::described::OWN;
use squall_engine::run::LOG_FILE;
use squall_facts::notes::Tolerated;
use squall_history::runlog::read_log_file;
use squall_history::{History, Outcome};
use squall_reports::{RunOutcome, RunResult};

use super::{Campaign, Choice, Rate, RunPlan};
use crate::Registry;
use crate::internal::parse_plan;
use crate::run::{Job, exceptions, fit};
use crate::store::leftovers::Scratch;
use crate::store::{StoredCampaign, resume, time_name};

/// The rates of the trials. The second follows only if the first was sustained.
const TRIED: [f64; 2] = [100.0, 1000.0];
const TRIAL: Duration = Duration::from_secs(1);
/// How long the work of a trial may take after it.
const DRAIN: Duration = Duration::from_secs(10);
/// The share of a trial's rate that counts as all of it. Asking for an `eventually` takes time too.
const SUSTAINED: f64 = 0.6;
/// The rates that are chosen. Steps keep the noise of a measurement from changing the plan.
const STEPS: [f64; 9] = [1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0];
/// The rate if nothing could be measured.
const CAUTIOUS: f64 = 10.0;
/// Below this rate, the usual shares of `lost-reply` would often miss every request.
const FEW_REQUESTS: f64 = 10.0;

/// The operations per second that a run has completed with all the work that they caused, if any.
pub fn throughput(history: &History) -> Option<f64> {
    let done = history.ops().filter(|op| op.outcome != Outcome::Info).count() as f64;
    let (begun, last_phase) = (history.phase_start("warm-up")?, history.phase_start("final")?);
    // Recovery has its own waits, which are no work of the application.
    let sent = history.phase_start("heal")?.saturating_sub(begun) as f64 / 1e9;
    let (times, ended) = (eventually_seconds(history), history.phase_start("end")?);
    let waited = last_phase.saturating_sub(history.phase_start("heal")?) as f64 / 1e9;
    let backlog = match times.values().sum::<f64>() {
        // The backlog was still there when the checks gave up.
        _ if times.len() < Properties::declared(history, "eventually").len() => {
            2.0 * ended.saturating_sub(last_phase) as f64 / 1e9 + waited
        }
        at_once if at_once < 0.2 => 0.0,
        later => later + waited,
    };
    (done > 0.0).then(|| done / (sent + backlog))
}

/// Whether a backlog explains all that a trial has violated. It is no fault of the application.
fn is_backlog(result: &RunResult, history: &History) -> bool {
    let awaited = Properties::declared(history, "eventually");
    let mut failed = result.checks.iter().filter(|(_, check)| check.valid == Valid::No);
    eventually_seconds(history).len() < awaited.len()
        && failed.all(|(name, check)| {
            name == Recovery.name() || check.anomalies.iter().all(|it| awaited.contains(&&*it.kind))
        })
}

/// Whether a trial has shown something that a run at another rate may not.
fn is_finding(result: &RunResult, history: Option<&History>) -> bool {
    has_failed(result, history)
        && !history.is_some_and(|it| result.outcome == RunOutcome::Fail && is_backlog(result, it))
}

fn has_failed(result: &RunResult, history: Option<&History>) -> bool {
    match result.outcome {
        RunOutcome::Fail => true,
        // A failed `assert` of the client breaks the run. A failed start does not depend on the rate.
        RunOutcome::Error => history.is_some_and(|it| it.phase_start("warm-up").is_some()),
        _ => false,
    }
}

fn has_crashed(result: &RunResult, history: Option<&History>) -> bool {
    result.checks.get(Exits.name()).is_some_and(|check| check.valid == Valid::No)
        || history.into_iter().flat_map(Tolerated::all).any(|(_, exit)| exit.is_crash())
}

/// What went wrong in the trial in `dir` without failing it: each way in which a program ended under load, and exceptions.
fn mishaps(history: &History, dir: &Path) -> Vec<String> {
    let (loaded, mut told) = (history.phase_start("warm-up").unwrap_or(u64::MAX), BTreeSet::new());
    let exits = Tolerated::all(history)
        .filter(|(note, exit)| (exit.is_crash() || note.time >= loaded) && told.insert(&note.text));
    exits.map(|(note, _)| note.text.clone()).chain(exceptions::warnings(history, dir)).collect()
}

/// Half of a throughput, which leaves room to catch up after faults.
fn step_below(throughput: f64) -> f64 {
    STEPS.into_iter().rfind(|step| *step <= throughput * 0.55).unwrap_or(STEPS[0])
}

impl Campaign {
    /// Whether its load comes from operations that a client program defines, on a cluster that squall creates.
    #[doc(hidden)]
    pub fn can_measure_load(&self) -> bool {
        self.workloads.iter().all(|workload| workload.name == OWN)
            && ["local", "simulated"].contains(&self.provider.name())
    }

    /// Takes the rate and the default faults of the execution that is to be resumed. False if it has begun no run.
    #[doc(hidden)]
    pub fn resume_load(&mut self) -> bool {
        let Ok((folder, _)) = resume::newest(self) else { return false };
        let read =
            |run: String| parse_plan(&std::fs::read_to_string(folder.join(run).join("run.yaml")).ok()?).ok();
        let plans: Vec<RunPlan> =
            StoredCampaign::at(&folder).folders().into_iter().filter_map(read).collect();
        let Some(first) = plans.first() else { return false };
        self.set_rate(first.rate);
        if let Some(plan) = plans.iter().find(|plan| !plan.faults.is_empty()).filter(|_| self.faults_may_drop)
        {
            self.faults = vec![plan.faults.clone()];
        }
        if plans.iter().any(|plan| plan.faults.is_empty()) {
            self.add_run_without_faults();
        }
        true
    }

    /// Also fits the default faults to the rate.
    fn set_rate(&mut self, rate: Rate) {
        self.rate = rate;
        let is_low = rate.0.is_some_and(|rate| rate < FEW_REQUESTS);
        let defaults = self.faults.iter_mut().flatten().filter(|_| self.faults_may_drop && is_low);
        for fault in defaults.filter(|fault| fault.name == LOST_REPLY) {
            *fault = Choice { options: serde_json::json!({"share": 0.5}), ..fault.clone() };
        }
    }

    fn add_run_without_faults(&mut self) {
        if !self.faults.iter().any(Vec::is_empty) {
            self.faults.insert(0, Vec::new());
        }
    }

    /// Sets the rate to one that every target sustains. Returns what to tell the user.
    #[doc(hidden)]
    pub async fn choose_load(&mut self, registry: &Registry, stop: &Stop) -> anyhow::Result<Vec<String>> {
        let mut calm = Campaign { faults: vec![Vec::new()], repeat: 1, shard: None, ..self.clone() };
        (calm.warm_up, calm.time_limit, calm.recovery_limit) = (Duration::ZERO, TRIAL, DRAIN);
        let fitted = fit(registry, &mut calm).await?;
        let folder =
            self.store.join(&self.name).join(format!("{}-trial-{}", time_name(), std::process::id()));
        let created = std::fs::create_dir_all(self.store.join(&self.name))
            .and_then(|()| Scratch::create(folder.clone()));
        let _scratch = created.map_err(|e| {
            squall_engine::Error::io(format!("the store {} cannot be written", folder.display()), e)
        })?;
        let (mut lowest, mut is_measured, mut said) = (f64::INFINITY, true, Vec::new());
        let trial = async |plan: &RunPlan, rate: f64| {
            let plan = RunPlan { rate: Rate(Some(rate)), ..plan.clone() };
            let job = Job::new(registry, &plan, false, folder.join(&plan.name), fitted.provider.clone())?;
            let look = |dir: &Path, _: &RunResult| {
                let history = read_log_file(&dir.join(LOG_FILE)).ok().map(|log| log.0);
                (history.as_ref().map_or(Vec::new(), |history| mishaps(history, dir)), history)
            };
            anyhow::Ok(job.for_result_and(stop.clone(), look).await?)
        };
        let warning = |rate: f64, why: &str| {
            format!("warning: a trial with `--faults none --rate {rate}` has failed: {why}")
        };
        let (mut suspects, mut crashing_rate) = (Vec::new(), None);
        for plan in &fitted.plans {
            let (mut measured, mut is_suspect) = (None, false);
            for rate in TRIED.into_iter().take_while(|_| !stop.is_stopped()) {
                let (result, (mishaps, history)) = trial(plan, rate).await?;
                is_suspect |= has_failed(&result, history.as_ref());
                if has_crashed(&result, history.as_ref()) {
                    crashing_rate.get_or_insert(rate);
                }
                if is_finding(&result, history.as_ref()) {
                    said.push(warning(rate, &result.reason));
                }
                said.extend(
                    mishaps.iter().map(|text| {
                        format!("warning: in a trial with `--faults none --rate {rate}`, {text}")
                    }),
                );
                let now = history.as_ref().and_then(throughput);
                measured = [measured, now].into_iter().flatten().reduce(f64::max);
                if now.is_none_or(|now| now < SUSTAINED * rate) {
                    break;
                }
            }
            suspects.extend(is_suspect.then_some(plan));
            is_measured &= measured.is_some();
            lowest = lowest.min(measured.unwrap_or(2.0 * CAUTIOUS));
        }
        // No load excuses a crash, and a lower one would hide it.
        let rate = crashing_rate.unwrap_or(step_below(lowest));
        // No backlog explains a failure at the chosen rate. A fault can hide it, for example by restarting a node that is stuck.
        for plan in suspects.into_iter().take_while(|_| !stop.is_stopped()) {
            let (result, (_, history)) =
                trial(&RunPlan { recovery_limit: self.recovery_limit, ..plan.clone() }, rate).await?;
            if has_failed(&result, history.as_ref()) {
                said.push(warning(rate, &result.reason));
                self.add_run_without_faults();
            }
        }

        self.set_rate(Rate(Some(rate)));
        let why = match is_measured {
            _ if crashing_rate.is_some() => {
                "because a program has ended at that rate in a trial without faults"
            }
            true => "after a trial without faults",
            false => "because a trial without faults measured nothing",
        };
        said.push(format!("load: {rate} operations per second, {why}; `--rate` sets another"));
        Ok(said)
    }
}
