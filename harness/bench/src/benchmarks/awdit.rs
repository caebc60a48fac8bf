//! Compares the checks of weak isolation levels with AWDIT, on histories of its own generator.
//!
//! Both programs get the same file, and are measured as whole processes. The generator has no seed, so each run has other histories.

use std::io::Read as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs, thread};

use anyhow::{Context as _, bail};
use squall_campaign::Refused;

use super::checkers::INPUT;
use super::{Emit, Row};

const PROGRAM: &str = "awdit";
/// How many times faster squall is to be.
const LEAD: f64 = 3.0;
/// The levels, from weak to strong, under AWDIT's names and under squall's.
const LEVELS: [(&str, &str); 3] = [
    ("read-committed", "strong-session-read-committed"),
    ("read-atomic", "strong-session-read-atomic"),
    ("causal", "causal"),
];
/// The reads and writes of a history, of which each key has a hundred.
const EVENTS: u32 = 1_000_000;
/// How often each program is timed on it.
const TIMES: usize = 3;

/// Each history is checked at the level that it was generated for, and at the weaker ones.
pub(super) fn rows(emit: Emit) -> anyhow::Result<()> {
    let dir = tempfile::tempdir().context("cannot create a temporary folder")?;
    let (file, this) =
        (dir.path().join("history.txt"), env::current_exe().context("this program has no path")?);
    for (strongest, (generated, _)) in LEVELS.iter().enumerate() {
        let input = format!("{generated}, {EVENTS} events");
        if env::var(INPUT).is_ok_and(|wanted| !input.contains(&wanted)) {
            continue;
        }
        generate(generated, &file)?;
        for (level, model) in &LEVELS[..=strongest] {
            let ours = best(
                Command::new(&this).args(["check", "--format", "json", "--consistency", model]).arg(&file),
            )?;
            let theirs = best(Command::new(PROGRAM).args(["check", "--isolation", level]).arg(&file))?;
            if !ours.said.contains("\"valid\":true") || !theirs.said.contains("Consistent.") {
                bail!(
                    "{input}, as {level}: not both say that it is valid. squall: {}; AWDIT: {}",
                    ours.said,
                    theirs.said
                );
            }
            let name = format!("checkers/transactions/{input}, as {level}");
            let seconds =
                Row::new(format!("{name}/file to verdict"), ours.seconds, "s").reach(theirs.seconds / LEAD);
            emit(Row { peer: Some(format!("{:.3} s (AWDIT, on this machine)", theirs.seconds)), ..seconds })?;
            emit(Row::new(format!("{name}/memory"), ours.megabytes, "MB").reach(theirs.megabytes))?;
        }
    }
    Ok(())
}

fn generate(level: &str, file: &Path) -> anyhow::Result<()> {
    let sizes =
        ["--events".to_owned(), EVENTS.to_string(), "--locations".to_owned(), (EVENTS / 100).to_string()];
    let done = Command::new(PROGRAM).args(["generate", "--isolation", level]).args(sizes).arg(file).output();
    let done = done.map_err(|e| {
        Refused(format!("`{PROGRAM}` cannot be started ({e}); put AWDIT's binary on the PATH"))
    })?;
    if !done.status.success() {
        bail!(
            "`{PROGRAM} generate` ended with {}: {}",
            done.status,
            String::from_utf8_lossy(&done.stderr).trim()
        );
    }
    Ok(())
}

struct Measured {
    said: String,
    seconds: f64,
    megabytes: f64,
}

/// The quickest of several runs, with the memory of one more.
fn best(command: &mut Command) -> anyhow::Result<Measured> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut seconds = f64::INFINITY;
    for _ in 0..TIMES {
        let begun = Instant::now();
        command.output()?;
        seconds = seconds.min(begun.elapsed().as_secs_f64());
    }
    // A process that has ended no longer tells its peak, so it is asked until then. That takes a core, and the run is not timed.
    let mut child = command.spawn()?;
    let (mut output, status) =
        (child.stdout.take().context("it has no output")?, format!("/proc/{}/status", child.id()));
    let reader = thread::spawn(move || {
        let mut said = String::new();
        output.read_to_string(&mut said).map(|_| said)
    });
    let peak = || {
        let text = fs::read_to_string(&status).ok()?;
        text.lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next()?.parse::<f64>().ok())
    };
    let kilobytes = std::iter::from_fn(peak).last().unwrap_or(f64::NAN);
    child.wait()?;
    let said = reader.join().ok().transpose()?.unwrap_or_default();
    Ok(Measured { said, seconds, megabytes: kilobytes * 1024.0 / 1e6 })
}
