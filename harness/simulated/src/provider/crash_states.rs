//! The search for a simulated node's crash states, as the engine holds it.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use squall_cluster::Error;
use squall_cluster::crash_states::{CrashStates, Outcome, Search, Step};

use crate::disk::{Answer, Ask, Question};
use crate::within;

#[derive(Debug)]
pub(super) struct SimulatedCrashes {
    pub node: usize,
    pub folder: PathBuf,
    pub has_begun: Arc<AtomicBool>,
}

impl SimulatedCrashes {
    fn ask(&self, ask: Ask) -> Result<Step, Error> {
        match within::ask_disk(&Question { node: self.node, ask })
            .map_err(|e| Error::io("preparing a crash state", e))?
        {
            Answer::Step(step) => Ok(step),
            Answer::Refused(why) => Err(Error::Broken(why)),
            other => Err(Error::Broken(format!("unexpected reply about crash states: {other:?}"))),
        }
    }
}

impl CrashStates for SimulatedCrashes {
    fn begin(&self, search: Search) -> Result<Step, Error> {
        self.has_begun.store(true, Ordering::Relaxed);
        self.ask(Ask::Explore { folder: self.folder.clone(), search })
    }

    fn next(&self, outcome: Outcome) -> Result<Step, Error> {
        self.ask(Ask::ExploreOn(outcome))
    }
}
