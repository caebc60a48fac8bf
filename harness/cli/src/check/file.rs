//! Reads and checks one file.

use std::path::Path;
use std::time::Instant;

use squall_campaign::memory::{peak_bytes, reset_peak};
use squall_checkers::{Budget, Certificate, Valid, Verdict};
use squall_history::SCHEMA_VERSION;
use squall_history::import::{Held, ImportError, Imported, Keyed, Options, Recognized};

use super::answer::{Answer, Unreadable};
use super::answers::Meaning;
use super::checker::By;
use super::choice::Case;
use super::command::{self, initial};
use super::limits::{Limits, PROCESS_LIMIT};
use super::rereading::Rereading;
use super::source::Source;
use super::{etcd, folder, hints, numbers, read};
use crate::args::{CheckArgs, Renames};
use crate::timer::Timer;

/// The result of checking a file, with its certificate if there is one.
pub(crate) type Judged = Result<(Answer, Option<Certificate>), Unreadable>;

/// [`check_renamed`] without `--function`.
#[cfg(test)]
pub(crate) fn check_file(path: &Path, by: Option<&By>, args: &CheckArgs) -> Judged {
    check_renamed(path, by, args, &Renames::default())
}

/// Checks one file. Without a model, infers one from the operations.
pub(super) fn check_renamed(path: &Path, by: Option<&By>, args: &CheckArgs, renames: &Renames) -> Judged {
    if let Some(clients) = etcd::clients(path) {
        return check_etcd(path, &clients, args, renames).map_err(|e| unreadable(path, Problem::Refused(e)));
    }
    let open = || Source::open(&folder::history_in(path)).map_err(|e| ImportError::Io(e).to_string());
    let source = &folder::missing(path)
        .map_or_else(open, Err)
        .map_err(|why| unreadable(path, Problem::Refused(why)))?;
    match judge((path, source), by, args, renames, args.keyed.into()) {
        Err(Problem::Ambiguous(error)) => either_way((path, source), by, args, renames, error),
        other => other.map_err(|problem| unreadable(path, problem)),
    }
}

fn check_etcd(
    path: &Path,
    clients: &[String],
    args: &CheckArgs,
    renames: &Renames,
) -> Result<(Answer, Option<Certificate>), String> {
    if let Some(error) = etcd::unsupported_flag(args, renames) {
        return Err(error);
    }
    reset_peak();
    let budget = Budget::default();
    let _timer = Timer::start(&budget, args.time_limit);
    let (begun, limits) = (Instant::now(), Limits::new(&budget, args.memory_limit));
    let report = etcd::read(path, clients, &limits);
    let read = Read { format: Some("etcd-report"), ..Read::nothing((begun, Instant::now())) };
    let (verdict, operations) = match limits.reached() {
        Some(reason) => (Verdict::unknown("reading", reason), 0),
        None => report.map(|report| (report.check(&limits.remaining()), report.operations() as u64))?,
    };
    let (answer, certificate) = answer(path, None, verdict, Read { operations, ..read });
    Ok((Answer { model: "etcd", consistency: "linearizable", ..answer }, certificate))
}

/// The answer for a file during which an allocation fails.
pub(super) fn out_of_memory(path: &Path, by: Option<&By>) -> Answer {
    let now = Instant::now();
    answer(path, by, Verdict::unknown("reading", PROCESS_LIMIT), Read::nothing((now, now))).0
}

/// Checks an ambiguous history both with plain values and with `[key value]` tuples. Succeeds if the verdicts agree or
/// only one interpretation can be checked.
fn either_way(
    (path, source): (&Path, &Source),
    by: Option<&By>,
    args: &CheckArgs,
    renames: &Renames,
    error: String,
) -> Judged {
    let refuse = || unreadable(path, Problem::Refused(error.clone()));

    let plain = judge((path, source), by, args, renames, Keyed::No);
    let tuples = judge((path, source), by, args, renames, Keyed::Yes);
    let ((mut answer, certificate), why) = match (plain, tuples) {
        // As plain values, the answers of keyed writes are all wrong, and so show nothing.
        (Ok(plain), Ok(tuples))
            if plain.0.valid == tuples.0.valid
                && plain.0.valid == Valid::No
                && !renames.meanings.is_empty() =>
        {
            (tuples, "values may be [key value] tuples or not: the verdict is the same both ways")
        }
        (Ok(plain), Err(Problem::Refused(why)))
            if plain.0.valid == Valid::No && !renames.meanings.is_empty() =>
        {
            return Err(unreadable(path, Problem::Refused(format!("{error}; with tuples: {why}"))));
        }
        (Ok(plain), Ok(tuples)) if plain.0.valid == tuples.0.valid => {
            (plain, "values may be [key value] tuples or not: the verdict is the same both ways")
        }
        (Ok(plain), Err(_)) => {
            (plain, "values are not read as [key value] tuples, because they cannot be checked that way")
        }
        (Err(_), Ok(tuples)) => {
            (tuples, "values are read as [key value] tuples, because they cannot be checked as plain values")
        }
        // The error offers both flags, and neither would help.
        (Err(plain), Err(tuples)) => {
            let [plain, tuples] = [plain, tuples].map(|problem| unreadable(path, problem).error);
            let both = format!("with plain values: {plain}; with [key value] tuples: {tuples}");
            return Err(unreadable(path, Problem::Refused(if plain == tuples { plain } else { both })));
        }
        _ => return Err(refuse()),
    };
    answer.warnings.push(why.into());
    Ok((answer, certificate))
}

/// Why there is no verdict.
enum Problem {
    /// It is unclear whether values are `[key value]` tuples.
    Ambiguous(String),
    Refused(String),
}

fn unreadable(path: &Path, problem: Problem) -> Unreadable {
    let (Problem::Ambiguous(error) | Problem::Refused(error)) = problem;
    Unreadable { schema_version: SCHEMA_VERSION, file: path.to_string_lossy().into_owned(), error }
}

fn judge(
    (path, source): (&Path, &Source),
    by: Option<&By>,
    args: &CheckArgs,
    renames: &Renames,
    keyed: Keyed,
) -> Result<(Answer, Option<Certificate>), Problem> {
    reset_peak();
    let budget = Budget::default();
    let _timer = Timer::start(&budget, args.time_limit);
    let begun = Instant::now();
    let clock_error = u64::try_from(args.clock_error.as_nanos()).unwrap_or(u64::MAX);
    let columns = by.is_some_and(By::takes_columns)
        && args.version_order.is_none()
        && initial(args).is_ok_and(|it| it.as_map().is_none());
    let limits = Limits::new(&budget, args.memory_limit);
    let read = read::read(source, &Options { keyed, clock_error }, renames, columns, &limits);
    if let Some(reason) = limits.reached() {
        return Ok(answer(
            path,
            by,
            Verdict::unknown("reading", reason),
            Read::nothing((begun, Instant::now())),
        ));
    }
    let Recognized { imported, format_name, .. } = match read {
        Ok(recognized) => recognized,
        Err(e @ ImportError::Ambiguous { .. }) => return Err(Problem::Ambiguous(e.to_string())),
        Err(e) => return Err(Problem::Refused(e.to_string())),
    };
    let Imported { history, format, mut warnings, unknown_fields, .. } = imported;
    if let Some(error) = read::not_understood(&unknown_fields, &args.ignore_field) {
        return Err(Problem::Refused(error));
    }
    if history.is_empty() {
        return Err(Problem::Refused("no operations: there is nothing to check".to_owned()));
    }
    if let Some(error) = read::without_values(&history).or_else(|| read::with_too_many_fields(&history)) {
        return Err(Problem::Refused(error));
    }
    if let Some(error) = read::ignoring_too_much(&history, renames) {
        return Err(Problem::Refused(error));
    }
    if let Held::General(history) = &history
        && let Some(error) = numbers::unordered(history, by.is_some_and(|by| by.model() == "priority-queue"))
    {
        return Err(Problem::Refused(error));
    }
    if let Some(error) = read::of_own_workload(&history).filter(|_| by.is_none()) {
        return Err(Problem::Refused(error));
    }
    warnings.extend(read::left_out(&unknown_fields));
    let operations = history.len() as u64;
    let read = (begun, Instant::now());
    // Rows that begin with the value for a missing one do not exist.
    let is_empty_at_first = matches!((&history, initial(args)), (Held::General(history), Ok(initial)) if hints::is_absent(history, &initial));
    let without_initial = is_empty_at_first.then(|| CheckArgs { initial: None, ..args.clone() });
    let by_again =
        without_initial.as_ref().map(command::by).transpose().map_err(|it| Problem::Refused(it.0))?;
    let (args, by) = (without_initial.as_ref().unwrap_or(args), by_again.as_ref().map_or(by, Option::as_ref));
    let case = Case {
        path,
        format,
        args,
        budget: &limits.remaining(),
        meanings: &renames.meanings,
        ignored: &renames.ignored,
        is_literal: renames.is_literal,
    };
    let has_judged_answers = renames.meanings.iter().any(|it| *it != Meaning::Nothing);
    let untested = read::untested(&history).filter(|_| !has_judged_answers);
    let (chosen, rereading) = (by, Rereading::of(&history, case, renames));

    let again = |renames: &Renames, least_error: u64| {
        let options = Options { keyed, clock_error: clock_error.max(least_error) };
        Some(read::read(source, &options, renames, false, &limits).ok()?.imported.history.general())
    };
    let unparsed = hints::unparsed_cell(&history);
    let judged = case.judge(by, history, &mut warnings);
    warnings.extend(unparsed.clone());
    let judged = judged.map_err(|why| match unparsed.filter(|_| !why.contains("is no JSON")) {
        Some(hint) => format!("{why}; {hint}"),
        None => why,
    });
    let (by, verdict) =
        judged.map_err(|why| Problem::Refused(rereading.remedy(chosen, &again).unwrap_or(why)))?;
    let mut verdict = rereading.settle((chosen, &by), verdict, &again).map_err(Problem::Refused)?;
    // A reading that a limit has cut short rules nothing out.
    if let Some(reason) = limits.reached().filter(|_| verdict.valid != Valid::Unknown) {
        verdict =
            Verdict::unknown(&verdict.check, format!("{reason} again, to rule out another meaning of it"));
    }
    let mut said = std::collections::HashSet::new();
    warnings.retain(|warning| said.insert(warning.clone()));
    if let Some(why) = untested.filter(|_| verdict.valid == Valid::Yes) {
        verdict = Verdict::unknown(&verdict.check, why);
    }
    Ok(answer(path, Some(&by), verdict, Read { format: Some(format_name), operations, warnings, read }))
}

/// Metadata from reading a history.
struct Read {
    format: Option<&'static str>,
    operations: u64,
    warnings: Vec<String>,
    // When reading began and ended.
    read: (Instant, Instant),
}

impl Read {
    fn nothing(read: (Instant, Instant)) -> Self {
        Read { format: None, operations: 0, warnings: Vec::new(), read }
    }
}

fn answer(path: &Path, by: Option<&By>, verdict: Verdict, read: Read) -> (Answer, Option<Certificate>) {
    let mut warnings = read.warnings;
    warnings.extend(verdict.warnings);
    let mut details = verdict.details;
    // `Answer` has its own fields for these.
    for taken in ["model", "consistency", "operations", "file", "format", "schema_version"] {
        details.remove(taken);
    }
    let (begun, ended) = read.read;
    let answer = Answer {
        schema_version: SCHEMA_VERSION,
        file: path.to_string_lossy().into_owned(),
        valid: verdict.valid,
        model: by.map_or("unknown", By::model),
        consistency: by.map_or("unknown", By::consistency),
        format: read.format.unwrap_or("unknown"),
        operations: read.operations,
        algorithm: verdict.algorithm.or(Some(verdict.check)),
        parse_seconds: (ended - begun).as_secs_f64(),
        check_seconds: ended.elapsed().as_secs_f64(),
        peak_bytes: peak_bytes(),
        warnings,
        anomalies: verdict.anomalies,
        reason: verdict.reason,
        details,
    };
    (answer, verdict.certificate)
}
