//! Benchmarks the linearizability checker: parse time, check time and peak resident memory.
//!
//! Each input runs in its own process, so that its memory does not count for the next. Inputs of up to a million
//! operations are written as Jepsen's EDN and read back as in `squall check`; larger ones are checked directly. The
//! peak is reset after generating the input.

use std::env;
use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, bail};
use squall_campaign::memory::{peak_bytes, reset_peak};
use squall_checkers::bench::{Row as Input, rows as inputs};
use squall_checkers::linear::{Options, check_model};
use squall_checkers::models::ModelName;
use squall_checkers::{Budget, Valid};
use squall_history::import::{self, Keyed};
use squall_history::{History, export};

use super::Emit;
use super::porcupine::{self, Answer, Porcupine};
use super::{OPERATIONS_MAX, Row};

/// The environment variable that tells a child process which input to measure.
const INPUT: &str = "SQUALL_BENCH_INPUT";
/// The environment variable that names the optional folder of labelled histories.
const CORPORA: &str = "SQUALL_CORPORA";
/// The name of the input that consists of Jepsen's etcd logs.
const LOGS: &str = "etcd logs";

/// Starts a child process for each input or, in a child, measures its input. With `versus`, also runs Porcupine on the
/// models that it supports.
pub(super) fn rows(versus: bool, emit: Emit) -> anyhow::Result<()> {
    if let Ok(name) = env::var(INPUT) {
        if name == LOGS {
            return logs(emit);
        }
        let input = inputs().into_iter().find(|input| input.name == name);
        return measure(&input.with_context(|| format!("{INPUT}: there is no input `{name}`"))?, emit);
    }
    let this = env::current_exe().context("this program cannot be found")?;
    let porcupine = if versus { Some(Porcupine::build()?) } else { None };
    let names = inputs().into_iter().map(|input| input.name);
    for name in names.chain(env::var_os(CORPORA).filter(|named| named != "none").map(|_| LOGS)) {
        let mut own = Command::new(&this);
        own.args(["bench", "checkers"]).env(INPUT, name).envs(porcupine.as_ref().map(Porcupine::for_process));
        let status = own.status();
        let status = status.with_context(|| format!("{} cannot be started", this.display()))?;
        if !status.success() {
            bail!("measuring `{name}` ended with {status}");
        }
    }
    Ok(())
}

fn measure(input: &Input, emit: Emit) -> anyhow::Result<()> {
    let made = (input.make)();
    let prefix = format!("checkers/linearizable/{}", input.name);
    let history = if input.operations as usize <= OPERATIONS_MAX {
        let file = Scratch(env::temp_dir().join(format!("squall-bench-{}.edn", std::process::id())));
        write(&made, &file.0)?;
        let keyed = if made.is_keyed() { Keyed::Yes } else { Keyed::No };
        drop(made);
        reset_peak();
        let begun = Instant::now();
        let read = import::read_file(&file.0, &import::Options { keyed, clock_error: 0 })?;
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
    let verdict = check_model(&history, &input.options, &Budget::default());
    let seconds = begun.elapsed().as_secs_f64();
    if verdict.valid == Valid::Unknown {
        bail!("{}: {}", input.name, verdict.reason.unwrap_or_default());
    }
    let peak = peak_bytes();
    let note = Some(format!("{} operations, {}", history.len(), verdict.algorithm.unwrap_or_default()));
    let peer = match porcupine::judge(input.options.model, &history)? {
        Some(Answer::Nothing(why)) => {
            Some(format!("no answer: {why} ({}, on this machine)", porcupine::VERSION))
        }
        Some(Answer::Said(answer, seconds)) => {
            if (answer.as_str(), verdict.valid) == ("Ok", Valid::No)
                || (answer.as_str(), verdict.valid) == ("Illegal", Valid::Yes)
            {
                bail!("{}: Porcupine says {answer}, squall {:?}", input.name, verdict.valid);
            }
            Some(format!("{seconds:.3} s: {answer} ({}, on this machine)", porcupine::VERSION))
        }
        None => input.peer.map(str::to_owned),
    };
    let check =
        Row { reach: input.reach_seconds, peer, note, ..Row::new(format!("{prefix}/check"), seconds, "s") };
    emit(check)?;
    emit(Row::new(format!("{prefix}/check rate"), history.len() as f64 / seconds, "operations/s"))?;
    emit(Row::new(format!("{prefix}/peak"), peak as f64, "bytes"))?;
    Ok(())
}

/// A file that is removed on drop.
struct Scratch(PathBuf);

impl Drop for Scratch {
    fn drop(&mut self) {
        // Ignore errors: at worst, a file stays in the temporary folder.
        let _ = fs::remove_file(&self.0);
    }
}

fn write(history: &History, path: &Path) -> anyhow::Result<()> {
    let cannot = || format!("cannot write {}", path.display());
    let mut out = BufWriter::new(File::create(path).with_context(cannot)?);
    export::edn(history, &mut out).with_context(cannot)?;
    out.flush().with_context(cannot)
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
