//! Executes one run, checks it and stores its results.

use std::path::Path;
use std::time::Duration;

use squall_checkers::Verdict;
use squall_checkers::run::Properties;
use squall_cluster::Provider;
use squall_engine::protocol::Workload;
use squall_engine::run::{LOG_FILE, free_zeros};
use squall_engine::{Error, Progress, RunSpec, Stop};
use squall_facts::Reason;
use squall_history::internal::read_log_to_end;
use squall_history::runlog::{LogWriter, read_log_file};
use squall_history::{Entry, History, RunHeader, Skipped};
use squall_reports::{Facts, RunResult};

use super::described::Described;
use super::ending::{Ending, fault_kinds};
use super::gaps::Simulated;
use super::judge::judge;
use super::options::JudgeOptions;
use super::{gaps, logs, messages, model, scrub, simulation, watch};
use crate::store::leftovers::Unmasked;
use crate::store::{self, MESSAGES_PAGE, json, resume};

/// The time limit for all checks of a run. Whatever is undecided by then is reported as unknown.
const JUDGE_LIMIT: Duration = Duration::from_secs(300);
/// The limit for the tries of a hunt or a shrink, where one hard history must not hold up the search.
const TRY_JUDGE_LIMIT: Duration = Duration::from_secs(30);

/// Executes, checks and stores a run. A run that fails midway is checked as far as its log goes; an error is
/// returned only if nothing can be checked.
pub(crate) async fn run(
    spec: RunSpec,
    described: Option<Described>,
    options: &JudgeOptions,
    provider: &dyn Provider,
    stop: Stop,
    progress: Progress,
) -> Result<RunResult, Error> {
    let (dir, mut unmasked) = (spec.dir.clone(), None);
    let result = run_marked(spec, described, options, provider, stop, progress, &mut unmasked).await;
    // After an error the secrets may not be masked yet. If that fails again, the folder stays private.
    if let Some(unmasked) = unmasked.filter(|_| result.is_ok() || scrub::scrub_run(&dir).is_ok()) {
        unmasked.clear().map_err(|e| Error::io(format!("{} cannot be written", dir.display()), e))?;
    }
    result
}

/// Like [`run`]. `unmasked` gets the mark of a folder that may hold secrets.
async fn run_marked(
    spec: RunSpec,
    described: Option<Described>,
    options: &JudgeOptions,
    provider: &dyn Provider,
    stop: Stop,
    progress: Progress,
    unmasked: &mut Option<Unmasked>,
) -> Result<RunResult, Error> {
    let dir = spec.dir.clone();
    let (workload, target) = (spec.workload.clone(), spec.target.clone());
    let header = RunHeader {
        name: spec.name.clone(),
        target: spec.target.name().to_owned(),
        workload: workload.name().to_owned(),
        seed: spec.seed,
        schema_version: 1,
        consistency: spec.consistency.clone(),
        options: spec.options.clone(),
        ..RunHeader::default()
    };
    std::fs::create_dir(&dir).map_err(|e| Error::io(format!("{} cannot be created", dir.display()), e))?;
    let _warnings = crate::warnings::RunWarnings::of(&dir);
    resume::mark(&dir).map_err(|e| Error::io(format!("{} cannot be written", dir.display()), e))?;
    store::write(&dir.join("run.yaml"), options.plan.as_bytes())?;
    let mask = described.as_ref().map(|described| described.mask.clone()).unwrap_or_default();
    if let Some(described) = described.as_ref().filter(|_| !mask.is_empty() && !options.result_only) {
        let marked = Unmasked::mark(&dir, &described.loaded.system.whole.dir);
        *unmasked = Some(marked.map_err(|e| Error::io(format!("{} cannot be written", dir.display()), e))?);
    }
    let stored = match &described {
        Some(described) => described.store(&dir).await,
        None => Ok(()),
    };
    let loaded = described.as_ref().map(|described| described.loaded.clone());
    let ended = if stored.is_err() {
        stored
    } else if provider.runs_in_simulator() {
        let ended = simulation::run(spec, described, options, stop).await;
        if !options.result_only {
            free_zeros(dir.join("nodes")).await;
        }
        ended
    } else {
        let watcher =
            options.stop_on_anomaly.then(|| watch::watcher(workload.live(&spec.consistency), stop.clone()));
        squall_engine::run(spec, provider, stop, progress.clone(), watcher).await.map(drop)
    };
    progress.phase("check");
    let ended = ended.and(scrub::files(&dir, &mask));
    let gaps = Simulated::of(&dir);
    let has_log = || read_log_file(&dir.join(LOG_FILE)).is_ok_and(|(history, _)| history.run.is_some());
    if let Err(error) = &ended
        && !gaps.unsupported.is_empty()
        && !has_log()
    {
        return unsupported_at_start(&dir, header, options, &gaps, error);
    }
    if gaps.halt.is_some() && !has_log() {
        begin_log(&dir, header).map_err(|e| Error::io(format!("{LOG_FILE} cannot be written"), e))?;
    }
    let ended = ended.map_err(|error| match (error, gaps::refusals(&gaps, gaps::ON_LOCAL)) {
        (Error::Broken(why), Some(hint)) if !has_log() => Error::Broken(format!("{why}\n{hint}")),
        (error, _) => error,
    });
    let wrong_date =
        loaded.and_then(|it| super::certificates::warning(&dir, &it.system, provider.runs_in_simulator()));
    let ended = ended.map_err(|error| match (error, &wrong_date) {
        (Error::Broken(why), Some(hint)) => Error::Broken(format!("{why}\n{hint}")),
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
    let simulation = provider.runs_in_simulator().then_some(gaps);
    let judged = tokio::task::spawn_blocking(move || {
        let ending = Ending { error, still_harmed, simulation, wrong_date, ..Ending::default() };
        let log = close_log(&dir, ending, &options, |history| {
            let has_model =
                workload.name() == squall_engine::described::OWN && Properties::has_model(history);
            if has_model {
                model::check_run(history, &*target, &dir, judge_limit(&options))
            } else {
                Ok(None)
            }
        })?;
        let log = scrub::log(&dir, &mask, log)?;
        messages::keep_simulated(&dir, &log.history)
            .map_err(|e| Error::io("cannot store the messages", e))?;
        match options.result_only {
            true => judge_log(&dir, &*workload, &options, None, log).map(JudgedLog::result),
            false => judge_and_store(&dir, &*workload, &options, None, log),
        }
    });
    judged.await.map_err(|e| Error::Broken(format!("the checker task panicked: {e}")))?
}

/// Writes a log for a simulation that was ended before the engine had flushed one, so that its ending can be stored.
fn begin_log(dir: &Path, header: RunHeader) -> std::io::Result<()> {
    let mut writer = LogWriter::new(Vec::new())?;
    writer.push(&Entry::Run(Box::new(header)));
    writer.seal(0)?;
    std::fs::write(dir.join(LOG_FILE), writer.into_inner())
}

fn judge_limit(options: &JudgeOptions) -> Duration {
    if options.result_only { TRY_JUDGE_LIMIT } else { JUDGE_LIMIT }
}

/// Reads the log of a run that has just ended, completes its ending, and appends that to the log.
fn close_log(
    dir: &Path,
    mut ending: Ending,
    options: &JudgeOptions,
    check_model: impl FnOnce(&History) -> Result<Option<Verdict>, String>,
) -> Result<Log, Error> {
    let log = dir.join(LOG_FILE);
    let (history, skipped, end) = match read_log_to_end(&log) {
        Ok(read) => read,
        Err(e) => {
            let unreadable = format!("{}: {e}", log.display());
            // A run that fails early leaves no usable log. Its own error is the cause, so it comes first.
            let Some(cause) = ending.error else { return Err(Error::Config(unreadable)) };
            let why = format!("{cause} (nothing was checked: {unreadable})");
            let left = ending.still_harmed;
            return Err(if left.is_empty() { Error::Broken(why) } else { Error::Harmed { why, left } });
        }
    };
    if ending.error.is_none() {
        match check_model(&history) {
            Ok(verdict) => ending.model = verdict,
            Err(error) => ending.error = Some(error),
        }
    }
    ending.error = ending.error.map(|error| super::target_folder::restore(&error, dir));
    // A log without a header is not one that `analyze` could judge.
    if let Some(header) = history.run.as_deref() {
        ending.required_faults = Some(options.faults.clone()).filter(|faults| *faults != fault_kinds(header));
        ending.stray = super::stray::folders(dir, &history);
        ending.torn = (skipped.bytes > 0).then(|| (skipped.bytes, skipped.reason.clone()));
        if let Some(Err(e)) = ending.note(&history).map(|note| end.append(note)) {
            ending.error.get_or_insert(format!("{} cannot be completed: {e}", log.display()));
        }
    }
    Ok(Log { history, skipped, ending })
}

/// Stores the result of a simulated run that met an unsupported call and has not got as far as its log.
fn unsupported_at_start(
    dir: &Path,
    header: RunHeader,
    options: &JudgeOptions,
    gaps: &Simulated,
    error: &Error,
) -> Result<RunResult, Error> {
    let mut history = History::default();
    history.run = Some(Box::new(header));
    let mut facts = Facts {
        expected: options.expected.clone(),
        error: Some(squall_secrets::known::masked(&error.to_string())),
        ..Facts::default()
    };
    let mut verdicts = Vec::new();
    gaps::apply(gaps, &history, &mut verdicts, &mut facts);
    let results = squall_reports::results(&history, &verdicts, &facts);
    store::write(&dir.join(store::RESULTS), &json(&results)?)?;
    Ok(results.run)
}

/// What a run is judged by.
#[derive(Debug)]
pub(super) struct Log {
    pub history: History,
    pub skipped: Skipped,
    pub ending: Ending,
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

/// Judges a run's log.
fn judge_log(
    dir: &Path,
    workload: &dyn Workload,
    options: &JudgeOptions,
    consistency: Option<&str>,
    Log { mut history, mut skipped, ending }: Log,
) -> Result<JudgedLog, Error> {
    if let Some(note) = history.notes.iter().find(|note| note.kind == squall_requests::Board::TROUBLE) {
        return Err(Error::Config(super::target_folder::restore(&note.text, dir)));
    }
    if let Some(torn) = ending.torn {
        (skipped.bytes, skipped.reason) = torn;
    }
    if let Some(serde_json::Value::String(command)) =
        history.run.as_mut().and_then(|run| run.options.get_mut("reproduce"))
    {
        *command = super::target_folder::restore(command, dir);
    }
    let stray = super::stray::warning(&ending.stray, &history);
    history.notes.extend(stray);
    let time = squall_checkers::run::span(&history).1;
    for text in super::exceptions::warnings(&history, dir).into_iter().chain(ending.wrong_date) {
        history.notes.push(squall_history::Note { time, kind: "warning".into(), text, ..Default::default() });
    }
    let stored = history.run.as_ref().map_or("linearizable", |r| &r.consistency);
    let mut judged = judge(&history, workload, consistency.unwrap_or(stored), options, judge_limit(options))?;
    if Properties::has_model(&history) {
        judged.verdicts.insert(0, ending.model.unwrap_or_else(model::missing));
    }
    let mut facts = Facts {
        expected: options.expected.clone(),
        liveness_is_warning: options.liveness_is_warning,
        error: ending.error.or(judged.broken),
        still_harmed: ending.still_harmed,
        skipped,
        reproduce: options.reproduce.clone(),
        ..Facts::default()
    };
    if let Some(simulation) = &ending.simulation {
        gaps::apply(simulation, &history, &mut judged.verdicts, &mut facts);
    }
    super::judge::doubt_after_a_ruled_out_crash(&history, &mut judged.verdicts);
    options.reasons.get_or_init(|| judged.verdicts.iter().flat_map(|it| Reason::all(&it.details)).collect());
    Ok(JudgedLog { history, verdicts: judged.verdicts, facts })
}

/// Judges a run's log, and writes `results.json`, `certificate.json` and `report.html`.
pub(super) fn judge_and_store(
    dir: &Path,
    workload: &dyn Workload,
    options: &JudgeOptions,
    consistency: Option<&str>,
    log: Log,
) -> Result<RunResult, Error> {
    let JudgedLog { history, verdicts, facts } = judge_log(dir, workload, options, consistency, log)?;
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
    if let Some(text) = squall_reports::internal::tests_log(&history) {
        store::write(&dir.join(squall_reports::internal::TESTS_LOG), text.as_bytes())?;
    }
    let page = squall_reports::report(&history, &verdicts, &results.run, &facts);
    store::write(&report, simulation::with_later_sections(dir, page).as_bytes())?;
    if facts.talk {
        let page = squall_reports::messages(&history, &verdicts, &results.run, &facts, &talk);
        store::write(&dir.join(MESSAGES_PAGE), page.as_bytes())?;
    }
    Ok(results.run)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_history::{Event, EventKind, Value};

    use super::*;
    use crate::Registry;

    fn options() -> JudgeOptions {
        JudgeOptions {
            faults: Vec::new(),
            checks: Vec::new(),
            expected: squall_reports::Expected::Valid,
            liveness_is_warning: false,
            reproduce: None,
            stop_on_anomaly: false,
            plan: String::new(),
            result_only: false,
            simulator: Default::default(),
            reasons: Default::default(),
        }
    }

    fn crashed(still_harmed: Vec<String>) -> Ending {
        Ending { error: Some("the engine crashed".into()), still_harmed, ..Ending::default() }
    }

    #[test]
    fn an_empty_log_does_not_hide_why_the_run_failed() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(LOG_FILE), "").unwrap();
        let error = |left| close_log(dir.path(), crashed(left), &options(), |_| Ok(None)).unwrap_err();
        let text = error(Vec::new()).to_string();
        assert!(text.contains("the engine crashed") && text.contains(LOG_FILE), "{text}");
        assert!(matches!(error(vec!["n1".into()]), Error::Harmed { left, .. } if left == ["n1"]));
    }

    /// A log with an event after its last watermark, and then a torn frame.
    fn torn_log() -> Vec<u8> {
        let mut writer = LogWriter::new(Vec::new()).unwrap();
        writer.push(&Entry::Run(Box::new(RunHeader {
            schema_version: 1,
            workload: "register".into(),
            consistency: "linearizable".into(),
            options: json!({"kinds": ["kill"]}),
            ..RunHeader::default()
        })));
        for (kind, time) in [(EventKind::Invoke, 1), (EventKind::Ok, 9)] {
            let (f, key, value) = ("read".into(), Value::Nil, Value::Nil);
            writer.push_event(&Event { kind, process: 0, time, intended: time, f, key, value, meta: None });
        }
        writer.seal(5).unwrap();
        let whole = writer.into_inner();
        [&whole[..], &whole[..20]].concat()
    }

    #[test]
    fn the_log_alone_gives_the_result_of_the_run() {
        let registry = Registry::default();
        let workload = registry.make_workload("register", &serde_json::Value::Null).unwrap();
        let simulation = serde_json::from_value(json!({"hash": "00ff", "unsupported": ["ptrace"]})).unwrap();
        let endings = [
            (crashed(vec!["n1".into()]), "the engine crashed"),
            (Ending { simulation: Some(simulation), ..Ending::default() }, "not simulated: ptrace"),
            // The header has the fault `kill`, which this run need not inject.
            (Ending::default(), "vacuity"),
        ];
        for (ending, reason) in endings {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join(LOG_FILE), torn_log()).unwrap();
            let log = close_log(dir.path(), ending, &options(), |_| Ok(None)).unwrap();
            let first = judge_and_store(dir.path(), &*workload, &options(), None, log).unwrap();
            assert!(first.reason.contains(reason), "{}", first.reason);
            assert!(
                first.warnings.iter().any(|it| it.contains("1 events and 20 bytes")),
                "{:?}",
                first.warnings
            );
            assert_eq!(json!(super::super::analyze(&registry, dir.path(), None).unwrap()), json!(first));
        }
    }
}
