//! Executes one run, checks it and stores its results.

use std::path::Path;
use std::time::Duration;

use squall_checkers::Verdict;
use squall_checkers::run::Properties;
use squall_cluster::Provider;
use squall_engine::protocol::{Target, Workload};
use squall_engine::run::LOG_FILE;
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_history::runlog::read_log_file;
use squall_history::{History, RunHeader};
use squall_reports::{Facts, RunResult};
use squall_simulated::{Gaps, Summary};

use super::judge::judge;
use super::options::JudgeOptions;
use super::{gaps, logs, messages, model, simulation, watch};
use crate::store::{self, MESSAGES_PAGE, json, resume};

/// The time limit for all checks of a run. Whatever is undecided by then is reported as unknown.
const JUDGE_LIMIT: Duration = Duration::from_secs(300);
/// The limit for the tries of a hunt or a shrink, where one hard history must not hold up the search.
const TRY_JUDGE_LIMIT: Duration = Duration::from_secs(30);

/// Executes, checks and stores a run. A run that fails midway is checked as far as its log goes; an error is
/// returned only if nothing can be checked.
pub(crate) async fn run(
    spec: RunSpec,
    options: &JudgeOptions,
    provider: &dyn Provider,
    stop: Stop,
    progress: Progress,
) -> Result<RunResult, Error> {
    let dir = spec.dir.clone();
    let (workload, target) = (spec.workload.clone(), spec.target.clone());
    let header = RunHeader {
        name: spec.name.clone(),
        target: spec.target.name().to_owned(),
        workload: workload.name().to_owned(),
        seed: spec.seed,
        ..RunHeader::default()
    };
    std::fs::create_dir(&dir).map_err(|e| Error::io(format!("{} cannot be created", dir.display()), e))?;
    let _warnings = crate::warnings::RunWarnings::of(&dir);
    resume::mark(&dir).map_err(|e| Error::io(format!("{} cannot be written", dir.display()), e))?;
    store::write(&dir.join("run.yaml"), options.plan.as_bytes())?;
    let exported = match target.described().filter(|_| provider.found().is_none()) {
        Some(described) => described.export_images(&dir).await,
        None => Ok(()),
    };
    let ended = if exported.is_err() {
        exported
    } else if provider.runs_in_simulator() {
        simulation::run(spec, options.stop_on_anomaly, stop).await
    } else {
        let watcher =
            options.stop_on_anomaly.then(|| watch::watcher(workload.live(&spec.consistency), stop.clone()));
        squall_engine::run(spec, provider, stop, progress.clone(), watcher).await.map(drop)
    };
    progress.phase("check");
    let gaps = Gaps::of(&dir);
    let has_log = || read_log_file(&dir.join(LOG_FILE)).is_ok_and(|(history, _)| history.run.is_some());
    if let Err(error) = &ended
        && !gaps.unsupported.is_empty()
        && !has_log()
    {
        return unsupported_at_start(&dir, header, options, &gaps, error);
    }
    let ended = ended.map_err(|error| match (error, gaps::refusals(&gaps)) {
        (Error::Broken(why), Some(hint)) if !has_log() => Error::Broken(format!("{why}\n{hint}")),
        (error, _) => error,
    });
    let mut still_harmed = Vec::new();
    let error = match ended {
        Ok(()) => None,
        Err(Error::Harmed { why, left }) if dir.join(LOG_FILE).exists() => {
            still_harmed = left;
            Some(why)
        }
        // The run never started, so there is nothing to check.
        Err(e @ (Error::Config(_) | Error::Missing(_))) => return Err(e),
        Err(e) if !dir.join(LOG_FILE).exists() => return Err(e),
        Err(e) => Some(e.to_string()),
    };
    let options = options.clone();
    let judged = tokio::task::spawn_blocking(move || {
        let error = error.or_else(|| check_model(&dir, &*workload, &*target, &options).err());
        let failure = HarnessFailure { error, still_harmed };
        match options.result_only {
            true => judge_log(&dir, &*workload, &options, None, failure).map(JudgedLog::result),
            false => judge_and_store(&dir, &*workload, &options, None, failure),
        }
    });
    judged.await.map_err(|e| Error::Broken(format!("the checker task panicked: {e}")))?
}

fn judge_limit(options: &JudgeOptions) -> Duration {
    if options.result_only { TRY_JUDGE_LIMIT } else { JUDGE_LIMIT }
}

/// Checks the run against the model of its client program, if that has one.
fn check_model(
    dir: &Path,
    workload: &dyn Workload,
    target: &dyn Target,
    options: &JudgeOptions,
) -> Result<(), String> {
    let log = (workload.name() == squall_engine::described::OWN).then(|| read_log_file(&dir.join(LOG_FILE)));
    match log {
        Some(Ok((history, _))) if Properties::has_model(&history) => {
            model::check_run(&history, target, dir, judge_limit(options))
        }
        // Judging reports a log that cannot be read.
        _ => Ok(()),
    }
}

/// Stores the result of a simulated run that met an unsupported call and has not got as far as its log.
fn unsupported_at_start(
    dir: &Path,
    header: RunHeader,
    options: &JudgeOptions,
    gaps: &Gaps,
    error: &Error,
) -> Result<RunResult, Error> {
    let mut history = History::default();
    history.run = Some(Box::new(header));
    let mut facts =
        Facts { expected: options.expected.clone(), error: Some(error.to_string()), ..Facts::default() };
    let mut verdicts = Vec::new();
    gaps::apply(gaps, &mut verdicts, &mut facts);
    let results = squall_reports::results(&history, &verdicts, &facts);
    store::write(&dir.join(store::RESULTS), &json(&results)?)?;
    Ok(results.run)
}

/// Failures of the harness, as opposed to the system under test.
#[derive(Debug, Default)]
pub(crate) struct HarnessFailure {
    /// The harness error that ended the run, if any.
    pub error: Option<String>,
    /// Faults that could not be undone and may need manual repair.
    pub still_harmed: Vec<String>,
}

/// A run's history, with the verdicts of its checks.
struct JudgedLog {
    history: History,
    verdicts: Vec<Verdict>,
    facts: Facts,
}

impl JudgedLog {
    fn result(self) -> RunResult {
        squall_reports::run_result(&self.history, &self.verdicts, &self.facts)
    }
}

/// Reads a run's log and judges it.
fn judge_log(
    dir: &Path,
    workload: &dyn Workload,
    options: &JudgeOptions,
    consistency: Option<&str>,
    failure: HarnessFailure,
) -> Result<JudgedLog, Error> {
    let log = dir.join(LOG_FILE);
    let (mut history, skipped) = match read_log_file(&log) {
        Ok(read) => read,
        Err(e) => {
            let unreadable = format!("{}: {e}", log.display());
            // A run that fails early leaves no usable log. Its own error is the cause, so it comes first.
            let Some(cause) = failure.error else { return Err(Error::Config(unreadable)) };
            let why = format!("{cause} (nothing was checked: {unreadable})");
            let left = failure.still_harmed;
            return Err(if left.is_empty() { Error::Broken(why) } else { Error::Harmed { why, left } });
        }
    };
    if let Some(serde_json::Value::String(command)) =
        history.run.as_mut().and_then(|run| run.options.get_mut("reproduce"))
    {
        *command = super::target_folder::restore(command, dir);
    }
    let stored = history.run.as_ref().map_or("linearizable", |r| &r.consistency);
    let mut judged = judge(&history, workload, consistency.unwrap_or(stored), options, judge_limit(options))?;
    if Properties::has_model(&history) {
        judged.verdicts.insert(0, model::stored(dir));
    }
    let mut facts = Facts {
        expected: options.expected.clone(),
        liveness_is_warning: options.liveness_is_warning,
        error: failure.error.map(|error| super::target_folder::restore(&error, dir)).or(judged.broken),
        still_harmed: failure.still_harmed,
        skipped,
        reproduce: options.reproduce.clone(),
        hash: Summary::of(dir).map(|simulation| simulation.hash),
        ..Facts::default()
    };
    gaps::apply(&Gaps::of(dir), &mut judged.verdicts, &mut facts);
    Ok(JudgedLog { history, verdicts: judged.verdicts, facts })
}

/// Reads a run's log, judges it, and writes `results.json`, `certificate.json` and `report.html`.
pub(crate) fn judge_and_store(
    dir: &Path,
    workload: &dyn Workload,
    options: &JudgeOptions,
    consistency: Option<&str>,
    failure: HarnessFailure,
) -> Result<RunResult, Error> {
    let JudgedLog { history, verdicts, facts } = judge_log(dir, workload, options, consistency, failure)?;
    let report = dir.join("report.html");
    let talk = messages::talk(dir);
    let facts = Facts {
        report: Some(report.to_string_lossy().into_owned()),
        messages: messages::around(dir, &history, &verdicts, &talk),
        talk: !talk.is_empty(),
        logs: history.run.as_deref().map_or_else(Vec::new, |header| logs::lines(dir, header)),
        ..facts
    };
    let results = squall_reports::results(&history, &verdicts, &facts);
    store::write(&dir.join("results.json"), &json(&results)?)?;
    if let Some(certificate) = verdicts.iter().find_map(|v| v.certificate.as_ref()) {
        store::write(&dir.join("certificate.json"), &json(certificate)?)?;
    }
    let page = squall_reports::report(&history, &verdicts, &results.run, &facts);
    store::write(&report, simulation::with_nearby(dir, page).as_bytes())?;
    if facts.talk {
        let page = squall_reports::messages(&history, &verdicts, &results.run, &facts, &talk);
        store::write(&dir.join(MESSAGES_PAGE), page.as_bytes())?;
    }
    Ok(results.run)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Registry;

    #[test]
    fn an_empty_log_does_not_hide_why_the_run_failed() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(LOG_FILE), "").unwrap();
        let workload = Registry::default().make_workload("register", &serde_json::Value::Null).unwrap();
        let options = JudgeOptions {
            faults: Vec::new(),
            checks: Vec::new(),
            expected: squall_reports::Expected::Valid,
            liveness_is_warning: false,
            reproduce: None,
            stop_on_anomaly: false,
            plan: String::new(),
            result_only: false,
        };
        let error = |still_harmed| {
            let failure = HarnessFailure { error: Some("the engine crashed".into()), still_harmed };
            judge_and_store(dir.path(), &*workload, &options, None, failure).unwrap_err()
        };
        let text = error(Vec::new()).to_string();
        assert!(text.contains("the engine crashed") && text.contains(LOG_FILE), "{text}");
        assert!(matches!(error(vec!["n1".into()]), Error::Harmed { left, .. } if left == ["n1"]));
    }
}
