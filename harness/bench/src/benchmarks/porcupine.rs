//! Runs Porcupine on the same histories as squall's checker. A small Go wrapper around the library is built on demand
//! with the installed Go toolchain.

use std::env;
use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use anyhow::{Context as _, bail};
use squall_checkers::linear::Options;
use squall_checkers::models::ModelName;
use squall_history::{History, NEVER, Op, Outcome, Value};
use tempfile::TempDir;

use super::checkers::median;

/// The version that is measured.
pub(super) const VERSION: &str = "Porcupine 1.3.1";

const FILES: [(&str, &str); 4] = [
    ("models.go", include_str!("porcupine/models.go")),
    ("main.go", include_str!("porcupine/main.go")),
    ("go.mod", include_str!("porcupine/go.mod.txt")),
    ("go.sum", include_str!("porcupine/go.sum.txt")),
];

/// The environment variable that passes the wrapper's path to child processes.
const PROGRAM: &str = "SQUALL_BENCH_PORCUPINE";

/// Porcupine's time limit is so many times squall's time, within these seconds.
const LIMIT: (f64, f64, f64) = (100.0, 10.0, 60.0);

/// The compiled wrapper, which is deleted on drop.
pub(super) struct Porcupine {
    folder: TempDir,
}

impl Porcupine {
    /// Builds the wrapper. `go build` downloads Porcupine like any other module.
    pub fn build() -> anyhow::Result<Porcupine> {
        let folder = tempfile::tempdir().context("a temporary folder cannot be made")?;
        for (name, text) in FILES {
            let path = folder.path().join(name);
            fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        }
        let built =
            Command::new("go").args(["build", "-o", "porcupine", "."]).current_dir(folder.path()).output();
        let built = built.context("`go` cannot be started: Porcupine is built with it")?;
        if !built.status.success() {
            bail!("Porcupine cannot be built: {}", String::from_utf8_lossy(&built.stderr).trim());
        }
        Ok(Porcupine { folder })
    }

    /// The environment variable and value that let a child process find the wrapper.
    pub fn for_process(&self) -> (&'static str, PathBuf) {
        (PROGRAM, self.folder.path().join("porcupine"))
    }
}

/// Porcupine's result.
#[derive(Debug, PartialEq)]
pub(super) enum Answer {
    /// The verdict, which is `Unknown` at the time limit, and the seconds of checking and of reading.
    Said(String, f64, f64),
    /// Porcupine exited without a verdict, for this reason.
    Nothing(String),
}

/// Runs Porcupine on a history that took squall these seconds. Without options, it is one of an ordered map. Returns `None`
/// if Porcupine was not built or lacks the model.
pub(super) fn judge(
    options: Option<&Options>,
    history: &History,
    seconds: f64,
) -> anyhow::Result<Option<Answer>> {
    let model = match options.map(|options| options.model) {
        Some(ModelName::Register | ModelName::CasRegister) => "register",
        Some(ModelName::KvAppend) => "strings",
        Some(ModelName::FifoQueue | ModelName::Stack) => "collection",
        Some(ModelName::Counter) => "counter",
        Some(ModelName::Mutex) => "mutex",
        Some(_) => return Ok(None),
        None => "map",
    };
    let Some(program) = env::var_os(PROGRAM) else { return Ok(None) };
    let file = tempfile::NamedTempFile::new().context("a temporary file cannot be made")?;
    write(history, file.path())?;
    let initial = options.map(|options| plain(&options.initial)).unwrap_or_default();
    let limit = format!("{:.0}", (LIMIT.0 * seconds).clamp(LIMIT.1, LIMIT.2));
    let mut command = Command::new(program);
    command.arg(model).arg(initial).arg(file.path()).arg(limit);
    let seconds = |answer: &Answer| {
        if let Answer::Said(_, check, read) = answer { check + read } else { f64::INFINITY }
    };
    median(|| answer(&command.output().context("Porcupine cannot be started")?), seconds).map(Some)
}

/// The wrapper's exit code for bad arguments or input.
const MISUSED: i32 = 1;

/// Running out of memory is a result for Porcupine, not a benchmark error.
fn answer(done: &Output) -> anyhow::Result<Answer> {
    let said = String::from_utf8_lossy(&done.stdout);
    let cause = String::from_utf8_lossy(&done.stderr);
    let cause = cause.trim().lines().next().unwrap_or_default();
    let spoken = match said.split_whitespace().collect::<Vec<_>>()[..] {
        [word, check, read] => check.parse().ok().zip(read.parse().ok()).map(|seconds| (word, seconds)),
        _ => None,
    };
    match (done.status.code(), spoken) {
        (Some(0), Some((word, (check, read)))) => Ok(Answer::Said(word.to_owned(), check, read)),
        (Some(0 | MISUSED), _) => bail!("Porcupine ended with {}: {cause}", done.status),
        _ if cause.is_empty() => Ok(Answer::Nothing(done.status.to_string())),
        _ => Ok(Answer::Nothing(cause.to_owned())),
    }
}

/// Whether an operation constrains the order. Porcupine's histories have no failed ones, and no reads without a reply.
pub(super) fn counts(op: &Op<'_>) -> bool {
    op.outcome == Outcome::Ok || op.outcome == Outcome::Info && !matches!(op.f, "read" | "get" | "scan")
}

/// Writes one line per operation that counts. Those without a reply end after all others, which is Porcupine's convention.
fn write(history: &History, path: &Path) -> anyhow::Result<()> {
    let cannot = || format!("cannot write {}", path.display());
    let mut out = BufWriter::new(File::create(path).with_context(cannot)?);

    for op in history.ops().filter(counts) {
        let end = if op.completed == NEVER { i64::MAX } else { i64::from(op.completed) };
        let asked = match op.input.as_pair() {
            Some((old, new)) => format!("{} {}", plain(old), plain(new)),
            None => plain(op.input),
        };
        let answer =
            if op.output.as_list().is_some() { plain(op.output).replace(',', " ") } else { plain(op.output) };
        writeln!(out, "{}\t{}\t{end}\t{}\t{asked}\t{answer}", plain(op.key), op.invoked, op.f)
            .with_context(cannot)?;
    }
    out.flush().with_context(cannot)
}

fn plain(value: &Value) -> String {
    match value {
        Value::Nil => String::new(),
        Value::Str(text) => text.to_string(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_peer_that_dies_has_no_answer() {
        // A status as `wait` gives it: the signal, or the exit code in the second byte.
        let ended = |status, stdout: &str, stderr: &str| {
            answer(&Output {
                status: ExitStatus::from_raw(status),
                stdout: stdout.into(),
                stderr: stderr.into(),
            })
        };
        assert_eq!(ended(0, "Ok 1.5 0.25\n", "").unwrap(), Answer::Said("Ok".to_owned(), 1.5, 0.25));
        assert_eq!(ended(9, "", "").unwrap(), Answer::Nothing("signal: 9 (SIGKILL)".to_owned()));
        let full = "fatal error: runtime: out of memory\n\ngoroutine 1";
        let cause = "fatal error: runtime: out of memory";
        assert_eq!(ended(2 << 8, "", full).unwrap(), Answer::Nothing(cause.to_owned()));
        assert!(ended(1 << 8, "", "open x: no such file").is_err());
        assert!(ended(0, "", "").is_err());
    }
}
