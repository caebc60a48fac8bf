//! A whole run in a simulation: the engine, its clients and the nodes.

mod amendment;
pub(crate) mod debugger;
mod differences;
mod inputs;
mod machine;
mod monitor;
mod sequel;
mod trace;
mod uncontrolled;
mod visit;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use squall_cluster::Error;
use squall_facts::panics;
use squall_kernel::address::HARNESS;
use squall_kernel::{BEGIN, EPOCH};

use crate::root::{Search, Surroundings};
use crate::simulation::{Kept, not_created, simulate_with};
use crate::start::FOLDER;
use crate::{Failed, Finished, Simulation, Start};
pub(crate) use amendment::PlanChange;
pub use amendment::read_amendment;
pub use differences::Differences;
pub use machine::Machine;
use monitor::Controls;
pub(crate) use monitor::{AppliedControls, Monitor};
pub(crate) use sequel::DeferredPlan;
pub use sequel::read_sequel;
pub use visit::{VISIT_OUTPUT, Visit, Visited};

/// What the crate exports of this module.
pub(crate) mod api {
    pub use super::debugger::{DEBUGGER_SCRIPT, Waiting};
    pub use super::inputs::Inputs;
    pub use super::monitor::Controls;
    pub use super::trace::TRACE_FILE;
    pub use super::{Summary, origin, run, run_with};
}

/// What the engine prints, in the run's folder.
const ENGINE_LOG: &str = "engine.log";
/// What is kept of a simulation beside its calls, in the run's folder.
const SUMMARY: &str = "simulation.json";

/// How a simulated run went. Two runs with equal summaries were the same.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The digest of every system call and of all bytes sent, as 16 hexadecimal digits.
    pub hash: String,
    /// How many system calls there were.
    pub calls: u64,
    /// How long it took in virtual time.
    pub virtual_seconds: f64,
}

impl Summary {
    /// Reads it from a run's folder. None if the run was not simulated, or not to its end.
    pub fn of(dir: &Path) -> Option<Summary> {
        serde_json::from_slice(&std::fs::read(dir.join(SUMMARY)).ok()?).ok()
    }

    pub(crate) fn new(hash: u64, calls: u64, lasted: std::time::Duration) -> Summary {
        Summary { hash: format!("{hash:016x}"), calls, virtual_seconds: lasted.as_secs_f64() }
    }

    pub(crate) fn keep(&self, dir: &Path) -> Result<(), Error> {
        let path = dir.join(SUMMARY);
        let text = serde_json::to_string_pretty(self).map_err(|e| Error::Broken(e.to_string()))?;
        std::fs::write(&path, text + "\n").map_err(|e| Error::io(format!("writing {}", path.display()), e))
    }
}

/// Nanoseconds from the start of a simulation to a moment that its engine's wall clock showed as `unix_nanos`.
pub fn origin(unix_nanos: u64) -> u64 {
    unix_nanos.saturating_sub(EPOCH + BEGIN)
}

/// Simulates an engine: a program, with its arguments, that makes its clusters with [`crate::Simulated`]. It sees the run's
/// folder `dir` as [`FOLDER`]. An exit code other than 0 is an error, with the message that the engine printed.
pub async fn run(
    engine: Vec<OsString>,
    dir: PathBuf,
    seed: u64,
    stop: impl Fn() -> bool + Send + 'static,
) -> Result<Summary, Error> {
    run_with(engine, dir, seed, Controls::default(), stop).await
}

/// Like [`run()`], with branches and other controls.
pub async fn run_with(
    engine: Vec<OsString>,
    dir: PathBuf,
    seed: u64,
    mut controls: Controls,
    stop: impl Fn() -> bool + Send + 'static,
) -> Result<Summary, Error> {
    let folder = dir.clone();
    // On one thread throughout: programs can only be traced, and only live on, with the thread that started them.
    let ended = match controls.snapshots.take() {
        Some((snapshots, plan)) => snapshots.simulate(engine, seed, plan, controls, Box::new(stop)).await,
        None => {
            let plain = move || monitored(&engine, &folder, seed, &controls, &stop);
            tokio::task::spawn_blocking(plain).await.map_err(|e| e.to_string())
        }
    };
    let finished = ended.map_err(|e| Error::Broken(format!("the simulation's thread ended: {e}")))?;
    if let Some(why) = crate::limits::full_store(&dir) {
        return Err(Error::Broken(why));
    }
    let finished = finished.map_err(|e| match e {
        Failed::Io(what, e) => Error::io(what, e),
        other => Error::Broken(other.to_string()),
    })?;
    if finished.status == u32::from(panics::ENGINE_EXIT_CODE) << 8 {
        panics::note();
    }
    if finished.status != 0 {
        return Err(Error::Broken(last_words(&dir)));
    }
    let summary = Summary::new(finished.hash, finished.calls, finished.lasted);
    summary.keep(&dir)?;
    Ok(summary)
}

fn monitored(
    engine: &[OsString],
    dir: &Path,
    seed: u64,
    controls: &Controls,
    stop: &dyn Fn() -> bool,
) -> Result<Finished, Failed> {
    let around = surroundings(dir, controls)?;
    with_whole_path((engine, controls), dir, seed, around, |simulation, around| {
        let mut monitor = Monitor::new(controls.clone(), dir).map_err(|e| unwritable(dir, e))?;
        if controls.is_discarded {
            return simulate_with(simulation, stop, &mut monitor, around, Kept::Nothing);
        }
        monitor.record_inputs().map_err(|e| unwritable(dir, e))?;
        let finished = simulate_with(simulation, stop, &mut monitor, around, Kept::Calls);
        let written = monitor.finish(around).map_err(|e| unwritable(dir, e));
        finished.and_then(|finished| written.map(|()| finished))
    })
}

pub(crate) fn unwritable(dir: &Path, error: std::io::Error) -> Failed {
    Failed::Io(format!("cannot write to {}", dir.display()), error)
}

/// Takes over what was prepared in `dir` for the next simulation.
pub(crate) fn surroundings(dir: &Path, controls: &Controls) -> Result<Surroundings, Failed> {
    let mut around = Surroundings::take(dir).map_err(not_created)?;
    around.search = Search::of(&std::env::var_os("PATH").unwrap_or_default());
    around.fixed.clone_from(&controls.listings);
    Ok(around)
}

/// Simulates the engine, again from the start whenever a program needs another folder of the user's `PATH`.
pub(crate) fn with_whole_path(
    (engine, controls): (&[OsString], &Controls),
    dir: &Path,
    seed: u64,
    mut around: Surroundings,
    mut simulate: impl FnMut(&Simulation, &mut Surroundings) -> Result<Finished, Failed>,
) -> Result<Finished, Failed> {
    let unwritable = |e| unwritable(dir, e);
    let given = entries(dir).map_err(unwritable)?;
    loop {
        let simulation =
            Simulation { seed, dir: dir.to_owned(), first: first(engine, controls, around.begin()) };
        let finished = simulate(&simulation, &mut around);
        if !around.search.is_outdated() {
            return finished;
        }
        let made = entries(dir).map_err(unwritable)?;
        made.difference(&given).try_for_each(|path| crate::root::remove(path)).map_err(unwritable)?;
    }
}

/// How the engine starts. It gets nothing of the user's environment or working directory, which would make another run
/// of the same seed.
fn first(engine: &[OsString], controls: &Controls, path: OsString) -> Start {
    let log = Path::new(FOLDER).join(ENGINE_LOG);
    let env = [("PATH".into(), path), ("HOME".into(), "/".into()), ("LANG".into(), "C.UTF-8".into())];
    Start {
        host: HARNESS,
        argv: engine.to_vec(),
        env: env.into_iter().chain(controls.engine_variables.clone()).collect(),
        folder: "/".into(),
        output: log.clone(),
        errors: log,
        pipes: None,
    }
}

fn entries(dir: &Path) -> std::io::Result<BTreeSet<PathBuf>> {
    std::fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect()
}

/// Why the engine ended: its whole error message, or else its last line. Paths are changed to those outside.
fn last_words(dir: &Path) -> String {
    let printed = std::fs::read_to_string(dir.join(ENGINE_LOG)).unwrap_or_default();
    let printed = format!("\n{}", printed.trim_end());
    let message =
        printed.split_once("\nsquall: ").or_else(|| printed.rsplit_once('\n')).map(|(_, text)| text);
    let message =
        message.filter(|text| !text.is_empty()).unwrap_or("the simulated engine ended without a message");
    message.replace(FOLDER, &dir.to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_is_read_as_it_was_kept() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Summary::of(dir.path()), None);
        let summary = Summary { hash: "00ff".into(), calls: 7, virtual_seconds: 1.25 };
        summary.keep(dir.path()).unwrap();
        assert_eq!(Summary::of(dir.path()), Some(summary));
    }

    #[test]
    fn an_engine_says_last_why_it_ended() {
        let dir = tempfile::tempdir().unwrap();
        assert!(last_words(dir.path()).contains("without a message"));
        std::fs::write(dir.path().join(ENGINE_LOG), "a warning\nsquall: no room\n\n").unwrap();
        assert_eq!(last_words(dir.path()), "no room");
        std::fs::write(dir.path().join(ENGINE_LOG), format!("squall: n1 ended:\n    no {FOLDER}/key\n"))
            .unwrap();
        assert_eq!(last_words(dir.path()), format!("n1 ended:\n    no {}/key", dir.path().display()));
    }
}
