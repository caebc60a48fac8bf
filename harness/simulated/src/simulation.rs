//! A simulation from its start to its end.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use thiserror::Error;

use crate::Start;
use crate::calls::Writer;
use crate::processor::Processor;
use crate::root::Surroundings;
use crate::run::Monitor;
use crate::world::{Base, Lived, World};

/// What to simulate.
#[derive(Clone, Debug)]
pub struct Simulation {
    /// Every decision comes from it.
    pub seed: u64,
    /// The run's folder.
    pub dir: PathBuf,
    /// The first program: the simulation lasts as long as it. Its host is the harness's.
    pub first: Start,
}

/// How a simulation went.
#[derive(Clone, Debug, PartialEq)]
pub struct Finished {
    /// A digest of every system call and of all bytes sent between programs.
    pub hash: u64,
    /// How many calls there were.
    pub calls: u64,
    /// How long it took in virtual time.
    pub lasted: Duration,
    /// How the first program ended, as `wait` says it.
    pub status: u32,
}

/// Why a simulation did not come to its end.
#[derive(Debug, Error)]
pub enum Failed {
    /// The machine refused something.
    #[error("{0}: {1}")]
    Io(String, io::Error),
    /// A program did what is not simulated, or can never go on.
    #[error("the simulation ended early, after {seconds:.3} virtual seconds: {why}")]
    Broken {
        /// What it was.
        why: String,
        /// When.
        seconds: f64,
    },
    /// It was told to end.
    #[error("the simulation was interrupted")]
    Stopped,
}

/// Runs a simulation to its end on this thread, or until `stop` says so.
pub fn simulate(simulation: &Simulation, stop: &dyn Fn() -> bool) -> Result<Finished, Failed> {
    let mut around = Surroundings::take(&simulation.dir).map_err(not_created)?;
    simulate_with(simulation, stop, &mut Monitor::default(), &mut around, Kept::Calls)
}

pub(crate) fn not_created(error: io::Error) -> Failed {
    Failed::Io("cannot create the simulation".into(), error)
}

/// What a simulation leaves for a later comparison. The runs of a thread with snapshots are never compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kept {
    Calls,
    Nothing,
}

/// Like [`simulate`], and lets `monitor` look at the kernel whenever the harness has the turn. It also stops if the
/// `PATH` that `around` has made lacks a folder.
pub(crate) fn simulate_with(
    simulation: &Simulation,
    stop: &dyn Fn() -> bool,
    monitor: &mut Monitor,
    around: &mut Surroundings,
    kept: Kept,
) -> Result<Finished, Failed> {
    // A thread that keeps snapshots has its processor already.
    let _processor = (kept == Kept::Calls).then(Processor::take);
    let mut base = Base::new(&simulation.dir, &simulation.dir, monitor.placement()).map_err(not_created)?;
    let mut world = World::begin(&mut base, simulation, std::mem::take(around))?;
    world.calls =
        (kept == Kept::Calls).then(|| Writer::create(&simulation.dir)).transpose().map_err(not_created)?;
    let status = loop {
        match world.live(stop, monitor, None, &mut |_, _| false) {
            Ok(Lived::Paused(_)) => {}
            Ok(Lived::Ended(status)) => break Ok(status),
            Err(failed) => break Err(failed),
        }
    };
    world.finish(status, &simulation.dir, monitor, around)
}
