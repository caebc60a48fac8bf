//! Benchmarks the linearizability checker: parse time, check time and peak resident memory.
//!
//! Each input runs in its own process, so that its memory does not count for the next. Inputs of up to a million
//! operations are written as a table and as Jepsen's EDN, of which `squall check` gets the first; larger ones are checked directly. The
//! peak is reset after generating the input.

use std::env;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, bail};
use squall_campaign::memory::{peak_bytes, reset_peak};
use squall_checkers::internal::{Family, families};
use squall_checkers::linear::{Options, check_model};
use squall_checkers::models::ModelName;
use squall_checkers::{Budget, Valid, Verdict, bench};
use squall_history::import::{self, Keyed};
use squall_history::{History, Outcome, Value, export};
use tempfile::NamedTempFile;

use super::Emit;
use super::porcupine::{self, Answer, Porcupine};
use super::{OPERATIONS_MAX, Row};

/// The environment variable that tells a child process which input to measure.
pub(super) const INPUT: &str = "SQUALL_BENCH_INPUT";
/// The environment variable that names the optional folder of labelled histories.
const CORPORA: &str = "SQUALL_CORPORA";
/// The name of the input that consists of Jepsen's etcd logs.
const LOGS: &str = "etcd logs";

/// The families of `squall bench cliffs` that Porcupine is compared on.
const FAMILIES: [&str; 7] = [
    "cas-register, 5 values",
    "cas-register, unique values",
    "mutex",
    "fifo-queue",
    "stack",
    "counter, increments",
    "ordered-map",
];
/// How many times faster than Porcupine squall is to be, from file to verdict.
const LEAD: f64 = 5.0;
/// The size of their histories.
const FAMILY_OPERATIONS: u32 = 10_000;

enum Input {
    Row(bench::Row),
    /// With this share of unanswered operations, in percent.
    Family(Family, u64),
}

impl Input {
    fn all() -> impl Iterator<Item = Input> {
        let compared = families().into_iter().filter(|family| FAMILIES.contains(&family.name));
        let compared = compared.flat_map(|family| [0, 2].map(|percent| Input::Family(family, percent)));
        bench::rows().into_iter().map(Input::Row).chain(compared)
    }

    fn name(&self) -> String {
        match self {
            Input::Row(row) => row.name.to_owned(),
            Input::Family(family, percent) => format!("{}, 10k, {percent}% info", family.name),
        }
    }

    fn history(&self) -> History {
        match self {
            Input::Row(row) => (row.make)(),
            Input::Family(family, percent) => family.history(FAMILY_OPERATIONS, *percent, false, 1),
        }
    }

    fn options(&self) -> Option<Options> {
        match self {
            Input::Row(row) => Some(row.options.clone()),
            Input::Family(family, _) => family.options(),
        }
    }

    fn judge(&self, history: &History) -> Verdict {
        match self {
            Input::Row(row) => check_model(history, &row.options, &Budget::default()),
            Input::Family(family, _) => family.judge(history, false, &Budget::default()),
        }
    }
}

/// Starts a child process for each input or, in a child, measures its input. With `versus`, also runs Porcupine on the
/// models that it supports.
pub(super) fn rows(versus: bool, emit: Emit) -> anyhow::Result<()> {
    if let Ok(name) = env::var(INPUT) {
        if name == LOGS {
            return logs(emit);
        }
        let input = Input::all().find(|input| input.name() == name);
        let input = input.with_context(|| format!("{INPUT}: there is no input `{name}`"))?;
        if !versus {
            return measure(&input, emit);
        }
    }
    let porcupine = if versus { Some(Porcupine::build()?) } else { None };
    let logs = env::var_os(CORPORA).filter(|named| named != "none").map(|_| LOGS.to_owned());
    let names = Input::all().map(|input| input.name()).chain(logs);
    let mut names = names.filter(|name| env::var(INPUT).map_or(true, |wanted| wanted == *name));
    names.try_for_each(|name| in_child("checkers", &name, porcupine.as_ref()))
}

/// Measures one input of a benchmark in a process of its own.
pub(super) fn in_child(benchmark: &str, input: &str, porcupine: Option<&Porcupine>) -> anyhow::Result<()> {
    let this = env::current_exe().context("this program cannot be found")?;
    let mut own = Command::new(&this);
    own.args(["bench", benchmark]).env(INPUT, input).envs(porcupine.map(Porcupine::for_process));
    let status = own.status().with_context(|| format!("{} cannot be started", this.display()))?;
    if !status.success() {
        bail!("measuring `{input}` ended with {status}");
    }
    Ok(())
}

fn measure(input: &Input, emit: Emit) -> anyhow::Result<()> {
    let (made, name) = (input.history(), input.name());
    let prefix = format!("checkers/linearizable/{name}");
    let mut whole = None;
    let history = if made.len() <= OPERATIONS_MAX {
        let (edn, table) = (
            written(&made, |history, mut out| export::edn(history, &mut out).and_then(|()| out.flush()))?,
            written(&made, as_table)?,
        );
        // Where values are pairs, EDN does not tell whether they have keys.
        let is_keyed = made.is_keyed() && input.options().is_some();
        drop(made);
        whole = Some(median(|| command(input, table.path()), |(seconds, _)| *seconds)?);
        reset_peak();
        let begun = Instant::now();
        let keyed = if is_keyed { Keyed::Yes } else { Keyed::No };
        let read = import::read_file(edn.path(), &import::Options { keyed, clock_error: 0 })?;
        let seconds = begun.elapsed().as_secs_f64();
        emit(Row::new(format!("{prefix}/parse"), seconds, "s"))?;
        let rate = read.history.len() as f64 / seconds;
        emit(Row::new(format!("{prefix}/parse rate"), rate, "operations/s").reach(2e6))?;
        read.history
    } else {
        reset_peak();
        made
    };
    let begun = Instant::now();
    let verdict = input.judge(&history);
    let seconds = begun.elapsed().as_secs_f64();
    if verdict.valid == Valid::Unknown {
        bail!("{name}: {}", verdict.reason.unwrap_or_default());
    }
    if whole.is_some_and(|(_, valid)| valid != verdict.valid) {
        bail!("{name}: its table and its EDN have different verdicts");
    }
    let peak = peak_bytes();
    let note = Some(format!("{} operations, {}", history.len(), verdict.algorithm.unwrap_or_default()));
    let (reach, mut peer) = match input {
        Input::Row(row) => (row.reach_seconds, row.peer.map(str::to_owned)),
        Input::Family(..) => (Some(1.0), None),
    };
    let mut whole = whole.map(|(seconds, _)| Row::new(format!("{prefix}/file to verdict"), seconds, "s"));
    let here = format!("({}, on this machine)", porcupine::VERSION);
    match porcupine::judge(input.options().as_ref(), &history, seconds)? {
        Some(Answer::Nothing(why)) => peer = Some(format!("no answer: {why} {here}")),
        Some(Answer::Said(answer, check, read)) => {
            if matches!((answer.as_str(), verdict.valid), ("Ok", Valid::No) | ("Illegal", Valid::Yes)) {
                bail!("{name}: Porcupine says {answer}, squall {:?}", verdict.valid);
            }
            peer = Some(format!("{check:.3} s: {answer} {here}"));
            let its = Some(format!("{:.3} s: {answer} {here}", read + check));
            whole = whole.map(|row| Row { peer: its, ..row.reach((read + check) / LEAD) });
        }
        None => {}
    }
    emit(Row { reach, peer, note, ..Row::new(format!("{prefix}/check"), seconds, "s") })?;
    whole.into_iter().try_for_each(emit)?;
    emit(Row::new(format!("{prefix}/check rate"), history.len() as f64 / seconds, "operations/s"))?;
    emit(Row::new(format!("{prefix}/peak"), peak as f64, "bytes"))
}

/// The seconds that `squall check` reports for reading and checking a table, and its verdict.
fn command(input: &Input, table: &Path) -> anyhow::Result<(f64, Valid)> {
    let (model, initial) = input
        .options()
        .map_or(("ordered-map".to_owned(), Value::Nil), |it| (it.model.to_string(), it.initial));
    let mut check = Command::new(env::current_exe().context("this program cannot be found")?);
    check.args(["check", "--format", "json", "--model", &model]).arg(table);
    let done = check
        .args((!initial.is_nil()).then(|| format!("--initial={initial}")))
        .output()
        .context("`check` cannot be started")?;
    let answer: serde_json::Value = serde_json::from_slice(&done.stdout).unwrap_or_default();
    match (answer["parse_seconds"].as_f64(), answer["check_seconds"].as_f64(), answer["valid"].as_bool()) {
        (Some(read), Some(check), Some(is_valid)) => {
            Ok((read + check, if is_valid { Valid::Yes } else { Valid::No }))
        }
        _ => bail!(
            "{}: `check` gave no verdict: {answer} {}",
            input.name(),
            String::from_utf8_lossy(&done.stderr)
        ),
    }
}

/// The middle one of several runs by their seconds. A slow run is not repeated.
pub(super) fn median<T>(
    mut run: impl FnMut() -> anyhow::Result<T>,
    seconds: impl Fn(&T) -> f64,
) -> anyhow::Result<T> {
    const RUNS: usize = 7;
    const SLOW_SECONDS: f64 = 2.5;
    let mut all = vec![run()?];
    while all.len() < RUNS && seconds(&all[0]) < SLOW_SECONDS {
        all.push(run()?);
    }
    all.sort_by(|a, b| seconds(a).total_cmp(&seconds(b)));
    Ok(all.swap_remove(all.len() / 2))
}

/// A temporary file with a history.
fn written(
    history: &History,
    write: impl Fn(&History, BufWriter<File>) -> io::Result<()>,
) -> anyhow::Result<NamedTempFile> {
    let file = NamedTempFile::new().context("a temporary file cannot be made")?;
    write(history, BufWriter::new(file.reopen()?))
        .with_context(|| format!("cannot write {}", file.path().display()))?;
    Ok(file)
}

/// Writes a table of the operations that Porcupine gets. As there, the ranks of events stand for their times.
fn as_table(history: &History, mut out: BufWriter<File>) -> io::Result<()> {
    let cell = |value: &Value| match value.to_string() {
        _ if value.is_nil() => String::new(),
        text if text.contains('"') => format!("\"{}\"", text.replace('"', "\"\"")),
        text => text,
    };
    writeln!(out, "process\tf\tkey\tinput\toutput\ttype\tstart\tend")?;
    for op in history.ops().filter(porcupine::counts) {
        let [key, input, output] = [op.key, op.input, op.output].map(cell);
        let (outcome, end) = match op.outcome {
            Outcome::Ok => ("ok", op.completed.to_string()),
            _ => ("info", String::new()),
        };
        writeln!(
            out,
            "{}\t{}\t{key}\t{input}\t{output}\t{outcome}\t{}\t{end}",
            op.process, op.f, op.invoked
        )?;
    }
    out.flush()
}

/// Measures parsing and checking the labelled etcd register logs in sequence.
fn logs(emit: Emit) -> anyhow::Result<()> {
    let corpora = PathBuf::from(env::var_os(CORPORA).unwrap_or_default());
    let labels = corpora.join("labels.tsv");
    let labels = fs::read_to_string(&labels).with_context(|| format!("cannot read {}", labels.display()))?;
    let rows: Vec<Vec<&str>> = labels.lines().map(|l| l.split('\t').collect()).collect();
    let logs = rows.iter().filter(|row| row.get(1) == Some(&"jepsen-log"));
    let (mut count, mut right, mut operations) = (0u32, 0u32, 0);
    reset_peak();
    let begun = Instant::now();
    for row in logs {
        let [file, _, _, expected, ..] = row.as_slice() else { bail!("labels.tsv: {row:?}") };
        let read = import::read_file(&corpora.join(file), &import::Options::default())?;
        let options = Options::new(ModelName::CasRegister);
        let verdict = check_model(&read.history, &options, &Budget::default());
        count += 1;
        operations += read.history.len();
        right += u32::from((verdict.valid == Valid::Yes) == (*expected == "valid"));
    }
    let seconds = begun.elapsed().as_secs_f64();
    if right < count {
        bail!("{} of {count} verdicts are wrong", count - right);
    }
    let note = Some(format!("{count} files, {operations} operations, all verdicts right"));
    let peer = Some("0.25 s (Porcupine 1.3.0)".to_owned());
    let row = Row::new("checkers/linearizable/etcd logs/parse and check", seconds, "s").reach(0.025);
    emit(Row { note, peer, ..row })?;
    emit(Row::new("checkers/linearizable/etcd logs/peak", peak_bytes() as f64, "bytes"))?;
    Ok(())
}
