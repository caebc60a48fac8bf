//! Ends a run at a given time, after a command on one of its nodes.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_kernel::{Kernel, Life};

use crate::Start;
use crate::start::FOLDER;

/// What the command has printed, in the run's folder.
pub const VISIT_OUTPUT: &str = "visit.log";
const FILE: &str = "visit.json";

/// A look inside a run. The run's folder keeps the nodes' files as they are at its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visit {
    /// Nanoseconds by the history's clock.
    pub at: u64,
    /// A node's index, and a shell command to run there.
    pub command: Option<(u8, String)>,
}

/// How a visit has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visited {
    /// The status of the command, as `wait` says it; 0 without a command.
    pub status: u32,
}

impl Visited {
    /// Reads it from a run's folder. None if the run ended first.
    pub fn of(dir: &Path) -> Option<Visited> {
        serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
    }

    pub(crate) fn keep(self, dir: &Path) -> io::Result<()> {
        std::fs::write(dir.join(FILE), serde_json::to_vec(&self)?)
    }
}

/// Carries out a visit. The default has none.
#[derive(Debug, Default)]
pub(crate) struct Visitor {
    /// The kernel's time of a visit that has not begun.
    due: Option<u64>,
    command: Option<(u8, String)>,
    /// How the node's program was started, whose environment and folder the command gets.
    program: Option<Start>,
    /// The place of the command's process.
    process: Option<usize>,
}

impl Visitor {
    /// `origin` is the kernel's time at which the history begins.
    pub fn new(visit: Option<Visit>, origin: u64) -> Visitor {
        let due = visit.as_ref().map(|visit| origin.saturating_add(visit.at));
        Visitor { due, command: visit.and_then(|visit| visit.command), ..Visitor::default() }
    }

    pub fn due(&self) -> Option<u64> {
        self.due
    }

    /// The engine starts something. Unlike a probe, a program has one log for both outputs.
    pub fn saw(&mut self, start: &Start) {
        if self.program.is_none()
            && start.output == start.errors
            && self.command.as_ref().is_some_and(|it| it.0 == start.host)
        {
            self.program = Some(start.clone());
        }
    }

    /// The command, once, when it is due.
    pub fn command(&mut self, kernel: &Kernel) -> Option<Start> {
        let (host, command) = self.command.take_if(|_| self.due.is_some_and(|due| due <= kernel.now))?;
        let idle = || Start {
            folder: "/".into(),
            env: [("PATH".into(), "/usr/bin:/bin".into())].into(),
            ..Start::default()
        };
        let output = Path::new(FOLDER).join(VISIT_OUTPUT);
        self.due = None;
        Some(Start {
            host,
            argv: vec!["/bin/sh".into(), "-c".into(), command.into()],
            errors: output.clone(),
            output,
            pipes: None,
            ..self.program.take().unwrap_or_else(idle)
        })
    }

    pub fn started(&mut self, process: usize) {
        self.process = Some(process);
    }

    /// Whether its command runs. What that reads is no input of the run.
    pub fn has_command(&self) -> bool {
        self.process.is_some()
    }

    /// The result, if the visit is over.
    pub fn end(&self, kernel: &Kernel) -> Option<Visited> {
        match self.process.map(|place| &kernel.processes[place]) {
            Some(process) => (process.life != Life::Alive).then_some(Visited { status: process.status }),
            None => self
                .due
                .filter(|due| *due <= kernel.now && self.command.is_none())
                .map(|_| Visited { status: 0 }),
        }
    }
}
