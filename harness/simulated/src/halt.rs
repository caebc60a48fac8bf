//! Why a simulation made no progress. It is kept in the run's folder, for the last note of the run's log.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_kernel::Kernel;

use crate::gaps::numbered_host;

const FILE: &str = "progress.json";
/// The virtual time that the engine may take from stopping a program to its own end.
const TEARDOWN: u64 = 15_000_000_000;

/// What has kept a simulation from making progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Halt {
    /// A program computed without end, and nothing on its node could release it. The simulation was ended.
    Computing(Culprit),
    /// A program was still in a loop without system calls at the end of the run.
    Spinning(Culprit),
    /// A program was still polling at the end of the run.
    Polling(Culprit),
    /// The simulation was ended at a limit of real time or disk space, for this reason.
    Limit(String),
}

/// A program that makes no progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Culprit {
    /// The index of its node.
    pub host: u8,
    /// The name of its process.
    pub program: String,
}

impl Culprit {
    pub(crate) fn new(host: u8, program: &[u8]) -> Culprit {
        Culprit { host, program: String::from_utf8_lossy(program).into_owned() }
    }

    /// Its node, given the names of the run's nodes.
    pub fn node(&self, names: &[String]) -> String {
        names.get(usize::from(self.host)).cloned().unwrap_or_else(|| numbered_host(self.host))
    }
}

impl Halt {
    /// Reads it from a run's folder.
    pub fn of(dir: &Path) -> Option<Halt> {
        serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
    }

    /// The program that was stuck until the end of a simulation.
    pub(crate) fn at_end(kernel: &Kernel) -> Option<Halt> {
        let stuck = kernel.stuck_thread().filter(|stuck| kernel.now - stuck.seen <= TEARDOWN)?;
        let culprit = Culprit::new(stuck.host, stuck.program.bytes());
        Some(if stuck.polls { Halt::Polling(culprit) } else { Halt::Spinning(culprit) })
    }

    pub(crate) fn keep(&self, dir: &Path) -> io::Result<()> {
        std::fs::write(dir.join(FILE), serde_json::to_string_pretty(self)? + "\n")
    }
}
