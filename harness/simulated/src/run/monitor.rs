//! Controls and observes a simulation from outside. Only a branch changes the run, and only from its time on.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use squall_simulated_kernel::address::HARNESS;
use squall_simulated_kernel::{Ask, BEGIN, Call, Kernel, Shared, Watch};

use super::debugger;
use super::inputs::Recorder;
use super::trace::{self, Trace};
use crate::Failed;
use crate::root::{Listings, Surroundings};

/// What is done to a simulation from outside. Nodes are given by their index.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Controls {
    /// Virtual times since the start, each with the seed for all random decisions from then on.
    pub branches: Vec<(Duration, u64)>,
    /// The time since the start from which `stop` and traces count.
    pub origin: Duration,
    /// Nodes whose system calls are written to [`super::trace::TRACE_FILE`], each with its name.
    pub trace: Vec<(u8, String)>,
    /// A node, and the time from which its next system call waits for a debugger: see [`debugger::Waiting`].
    pub stop: Option<(u8, Duration)>,
    /// Folders that are listed with these names instead of their own.
    pub(crate) listings: Listings,
}

/// Carries out [`Controls`], and records the run's inputs. The default does neither.
#[derive(Debug, Default)]
pub(crate) struct Monitor {
    dir: PathBuf,
    /// The remaining branches, the next one last. This and the other times are by the kernel's clock.
    branches: Vec<(u64, u64)>,
    origin: u64,
    stop: Option<(u8, u64)>,
    trace: Option<Trace>,
    inputs: Option<Recorder>,
}

impl Monitor {
    pub fn new(controls: Controls, dir: &Path) -> io::Result<Monitor> {
        let mut branches: Vec<_> =
            controls.branches.iter().map(|(at, seed)| (after(BEGIN, *at), *seed)).collect();
        branches.sort_by_key(|(at, _)| *at);
        branches.reverse();
        let origin = after(BEGIN, controls.origin);
        Ok(Monitor {
            dir: dir.canonicalize()?,
            branches,
            origin,
            stop: controls.stop.map(|(node, at)| (node, after(origin, at))),
            trace: (!controls.trace.is_empty()).then(|| Trace::create(dir, controls.trace)).transpose()?,
            inputs: Some(Recorder::new(dir)?),
        })
    }

    /// Called before the first instruction, and after the harness has answered `ask`.
    pub fn look(&mut self, state: &mut Shared, ask: Ask, stop: &dyn Fn() -> bool) -> Result<(), Failed> {
        let kernel = &mut state.kernel;
        kernel.watch.looking = ask == Ask::Records;
        self.record_programs(kernel, ask);
        let reported = kernel.watch.take();
        if let Some((call, result)) = &reported {
            let goes_on = self.returned(kernel, ask, call, *result, stop);
            if !goes_on.map_err(|e| Failed::Io("cannot inspect the simulation".into(), e))? {
                return Err(Failed::Stopped);
            }
        }
        // Branches begin when a call returns, so they do not depend on what else the harness is asked.
        if reported.is_some() || kernel.calls == 0 {
            while let Some((_, seed)) = self.branches.pop_if(|(at, _)| *at <= kernel.now) {
                kernel.reseed(seed);
            }
        }
        let times = self.branches.last().map(|(at, _)| *at).into_iter().chain(self.stop.map(|(_, at)| at));
        kernel.watch.from = times.min().unwrap_or(0);
        kernel.watch.nodes = self.trace.as_ref().map_or(0, Trace::nodes);
        kernel.watch.opens = self.inputs.is_some();
        Ok(())
    }

    fn record_programs(&mut self, kernel: &Kernel, ask: Ask) {
        let Some(inputs) = &mut self.inputs else { return };
        inputs.is_exposed = kernel.cpuid.exposed;
        // The answer to `Start` is the id of the new process.
        let process = match ask {
            Ask::Start if kernel.calls > 0 => {
                kernel.processes.iter().find(|it| i64::from(it.id) == kernel.answer)
            }
            Ask::Start | Ask::Exec => Some(&kernel.processes[kernel.process()]),
            _ => None,
        };
        if let Some(process) = process {
            inputs.started(process.real, process.host != HARNESS);
        }
    }

    /// Looks at a call of the running thread. Returns false if the simulation was told to end meanwhile.
    fn returned(
        &mut self,
        kernel: &Kernel,
        ask: Ask,
        call: &Call,
        result: i64,
        stop: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        let process = &kernel.processes[kernel.process()];
        if let Some(inputs) = self.inputs.as_mut().filter(|_| Watch::loads(call, result)) {
            inputs.opened(process.real, result);
        }
        let line = || trace::line(kernel, &self.dir, self.origin, call, result);
        if let Some(trace) = &mut self.trace {
            trace.add(process.host, line)?;
        }
        // An `execve` is reported with another request, and has no instruction to return to.
        let due =
            |(node, at): &mut (u8, u64)| *node == process.host && kernel.now >= *at && ask == Ask::Records;
        if self.stop.take_if(due).is_some() {
            self.trace.as_mut().map_or(Ok(()), Trace::flush)?;
            return debugger::wait(kernel, &self.dir, line(), stop);
        }
        Ok(true)
    }

    /// Writes what was recorded, however the simulation has ended.
    pub fn finish(mut self, around: &Surroundings) -> io::Result<()> {
        self.trace.as_mut().map_or(Ok(()), Trace::flush)?;
        self.inputs.map_or(Ok(()), |inputs| inputs.finish(around))
    }
}

fn after(time: u64, later: Duration) -> u64 {
    time.saturating_add(u64::try_from(later.as_nanos()).unwrap_or(u64::MAX))
}
