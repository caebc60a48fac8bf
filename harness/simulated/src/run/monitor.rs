//! Controls and observes a simulation from outside. Only a sequel, a branch, an amendment, a fault that is left out and a visit change
//! the run, and only from their time on.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use squall_kernel::activity::Reason;
use squall_kernel::address::HARNESS;
use squall_kernel::{Ask, BEGIN, Call, Kernel, Shared, Watch};

use super::amendment::PlanChange;
use super::debugger;
use super::inputs::Recorder;
use super::sequel::{DeferredPlan, part_of};
use super::trace::{self, Trace};
use super::visit::{Visit, Visitor};
use crate::Failed;
use crate::backtrace::Symbols;
use crate::birth::Placement;
use crate::disk::Loss;
use crate::recording::Recording;
use crate::root::{Listings, Surroundings};
use crate::sites::Namer;
use crate::snapshot::Snapshots;
use crate::traffic::Tap;
use crate::witness::{TraceLevel, Witness};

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
    /// The ids of the only injections that take place.
    pub(crate) only_faults: Option<BTreeSet<u32>>,
    /// The ids of injections that do not take place.
    pub(crate) dropped_faults: BTreeSet<u32>,
    pub(crate) amendment: Option<Arc<PlanChange>>,
    pub(crate) sequel: Option<Arc<DeferredPlan>>,
    pub(crate) trace_level: TraceLevel,
    /// Whether squall places programs in memory even if Linux would.
    pub(crate) own_addresses: bool,
    /// Whether the calls and the inputs are not recorded, because no run will be compared with this one.
    pub(crate) is_discarded: bool,
    pub(crate) namer: Option<Namer>,
    pub(crate) visit: Option<Visit>,
    pub(crate) engine_variables: Vec<(OsString, OsString)>,
    pub(crate) node_variables: Vec<(String, String)>,
    /// Where snapshots are kept, and what else than these controls decides the run.
    pub(crate) snapshots: Option<(Snapshots, Vec<u8>)>,
}

/// What the controls have done to a run so far. Runs with the same past are the same until now.
#[derive(Clone, Debug, Default)]
pub(crate) struct AppliedControls {
    /// `None` until the engine has asked for one.
    pub sequel: Option<Arc<DeferredPlan>>,
    branches: Vec<(u64, u64)>,
    /// Each injection that was due, and whether it took place.
    injections: Vec<(u32, bool)>,
    /// The last tick at which the engine has asked for an amendment, and the one that it got.
    tick: Option<u64>,
    amendment: Option<Arc<PlanChange>>,
    /// A branch at this time or earlier would have begun by now.
    settled: u64,
    witness: Witness,
}

/// Carries out [`Controls`], and records the run's inputs.
#[derive(Debug, Default)]
pub(crate) struct Monitor {
    dir: PathBuf,
    /// The remaining branches, the next one last. This and the other times are by the kernel's clock.
    branches: Vec<(u64, u64)>,
    origin: u64,
    stop: Option<(u8, u64)>,
    /// The real process that a debugger is attached to.
    debugged: Option<u32>,
    trace: Option<Trace>,
    inputs: Option<Recorder>,
    dropped_faults: BTreeSet<u32>,
    amendment: Option<Arc<PlanChange>>,
    only_faults: Option<BTreeSet<u32>>,
    sequel: Option<Arc<DeferredPlan>>,
    trace_level: TraceLevel,
    own_addresses: bool,
    tap: Option<Tap>,
    activity: Option<crate::activity::Recorder>,
    symbols: Symbols,
    pub namer: Option<Namer>,
    pub visitor: Visitor,
    node_variables: Vec<(String, String)>,
    past: AppliedControls,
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
            debugged: None,
            inputs: None,
            only_faults: controls.only_faults,
            sequel: controls.sequel,
            dropped_faults: controls.dropped_faults,
            amendment: controls.amendment,
            trace_level: controls.trace_level,
            own_addresses: controls.own_addresses,
            tap: (controls.trace_level == TraceLevel::Everything).then(Tap::default),
            activity: (controls.trace_level == TraceLevel::Everything).then(Default::default),
            symbols: Symbols::default(),
            namer: controls.namer,
            node_variables: controls.node_variables,
            visitor: Visitor::new(controls.visit, origin),
            past: AppliedControls::default(),
        })
    }

    /// The engine is about to start a program.
    pub fn starting(&mut self, start: &mut crate::Start) {
        if start.host != HARNESS {
            start.env.extend(self.node_variables.iter().map(|(name, value)| (name.into(), value.into())));
        }
        self.visitor.saw(start);
    }

    pub fn placement(&self) -> Placement {
        Placement::here(self.own_addresses)
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Makes [`Monitor::finish`] write the run's inputs. It must see the run from its start.
    pub fn record_inputs(&mut self) -> io::Result<()> {
        self.inputs = Some(Recorder::new(&self.dir, self.placement())?);
        Ok(())
    }

    /// Whether the injection with this id takes place.
    pub fn permit(&mut self, injection: u32) -> bool {
        let is_permitted = self.permits(injection);
        self.past.injections.push((injection, is_permitted));
        is_permitted
    }

    pub fn permits(&self, injection: u32) -> bool {
        self.only_faults.as_ref().is_none_or(|only| only.contains(&injection))
            && !self.dropped_faults.contains(&injection)
    }

    pub fn amends_at(&self, tick: u64) -> bool {
        self.amendment.as_ref().is_some_and(|it| it.tick == tick)
    }

    /// A part of the amendment, which is empty at all other ticks than its own.
    pub fn amendment(&mut self, tick: u64, part: usize) -> Vec<u8> {
        self.past.tick = Some(tick);
        let Some(amendment) = self.amendment.as_ref().filter(|it| it.tick == tick) else { return Vec::new() };
        self.past.amendment = Some(amendment.clone());
        part_of(&amendment.plan, part)
    }

    /// A part of the sequel, if the run has one. With the first, the run takes its own seed, unless a branch has given it one.
    pub fn sequel(&mut self, part: usize, kernel: &mut Kernel) -> Option<Vec<u8>> {
        let sequel = self.sequel.as_ref()?;
        if self.past.sequel.replace(sequel.clone()).is_none() && self.past.branches.is_empty() {
            kernel.reseed(sequel.seed);
        }
        Some(part_of(&sequel.plan, part))
    }

    /// The time of the branch that begins at the next look, if one does.
    pub fn due_branch(&self, kernel: &Kernel) -> Option<u64> {
        self.branches.last().map(|(at, _)| *at).filter(|at| *at <= kernel.now)
    }

    /// Whether other runs are likely to have the same past: this one has yet to branch, or has done nothing unusual.
    pub fn is_on_trunk(&self) -> bool {
        let AppliedControls { branches, injections, amendment, .. } = &self.past;
        !self.branches.is_empty()
            || branches.is_empty()
                && amendment.is_none()
                && injections.iter().all(|(_, took_place)| *took_place)
    }

    pub fn past(&self, kernel: &Kernel) -> AppliedControls {
        AppliedControls {
            settled: self.due_branch(kernel).map_or(kernel.now, |at| at - 1),
            ..self.past.clone()
        }
    }

    /// Whether these controls, which have done nothing yet, lead to that past.
    pub fn leads_to(&self, past: &AppliedControls) -> bool {
        self.branches.iter().rev().filter(|(at, _)| *at <= past.settled).eq(&past.branches)
            && self.amendment.as_ref().filter(|it| Some(it.tick) <= past.tick) == past.amendment.as_ref()
            && (past.sequel.is_none() || past.sequel == self.sequel)
            && past.injections.iter().all(|(id, took_place)| self.permits(*id) == *took_place)
    }

    /// Goes on after a past that these controls lead to.
    pub fn resume(&mut self, past: &AppliedControls) {
        self.branches.retain(|(at, _)| *at > past.settled);
        self.past = past.clone();
    }

    /// Writes what was witnessed, if that was asked for.
    pub fn testify(&mut self, kernel: &mut Kernel, losses: &[Loss]) -> io::Result<()> {
        if let (Some(tap), Some(activity)) = (self.tap.take(), self.activity.take()) {
            Recording { traffic: tap.finish(kernel), activity: activity.finish() }.keep(&self.dir);
        }
        match self.trace_level {
            TraceLevel::Nothing => Ok(()),
            _ => self.past.witness.keep(kernel, losses, &self.dir),
        }
    }

    /// Called before the first instruction, and after the harness has answered `ask`.
    pub fn look(&mut self, state: &mut Shared, ask: Ask, stop: &dyn Fn() -> bool) -> Result<(), Failed> {
        let symbols = self.activity.is_some().then_some(&mut self.symbols);
        let next_survey =
            (self.trace_level != TraceLevel::Nothing).then(|| self.past.witness.survey(state, symbols));
        let kernel = &mut state.kernel;
        kernel.watch.looking = ask == Ask::Records;
        self.tap.iter_mut().for_each(|tap| tap.collect(kernel));
        self.record_programs(kernel, ask);
        let reported = kernel.watch.take();
        let held = reported.and_then(|(call, result)| kernel.held_at_failpoint(&call, result));
        if let Some(held) = held.filter(|_| self.trace_level == TraceLevel::Everything) {
            self.past.witness.held(state, held, &mut self.symbols);
        }
        self.record_activity(state, ask, reported);
        if let Some(namer) = self.namer.as_mut().filter(|_| reported.is_some() && ask == Ask::Records) {
            namer.look(state, &mut self.symbols);
        }
        let kernel = &mut state.kernel;
        let goes_on = match &reported {
            Some((call, result)) => self.returned(kernel, ask, call, *result, stop),
            None if self.stop.take_if(|it| debugger::is_preempted_before(kernel, *it)).is_some() => {
                self.await_debugger(kernel, "a preemption".to_owned(), stop)
            }
            None => Ok(true),
        };
        if !goes_on.map_err(|e| Failed::Io("cannot inspect the simulation".into(), e))? {
            return Err(Failed::Stopped);
        }
        // Branches begin when a call returns, so they do not depend on what else the harness is asked.
        if reported.is_some() || kernel.calls == 0 {
            while let Some((at, seed)) = self.branches.pop_if(|(at, _)| *at <= kernel.now) {
                self.past.branches.push((at, seed));
                kernel.reseed(seed);
            }
        }
        let times = self.branches.last().map(|(at, _)| *at).into_iter().chain(self.stop.map(|(_, at)| at));
        self.debugged.take_if(|pid| !debugger::is_attached(*pid));
        kernel.watch.debugged = self.debugged.is_some();
        kernel.watch.interruptions = self.activity.is_some() || self.stop.is_some();
        kernel.watch.interruption.reason = Reason::Nothing;
        kernel.watch.from = times
            .chain(self.debugged.map(|_| kernel.now))
            .chain(next_survey)
            .chain(self.visitor.due())
            .min()
            .unwrap_or(0);
        kernel.watch.writes = self.trace_level == TraceLevel::Everything;
        kernel.watch.nodes = self.trace.as_ref().map_or(0, Trace::nodes)
            | self.activity.as_ref().map_or(0, |it| it.hosts_in_full);
        kernel.watch.sites = self.namer.is_some();
        kernel.watch.opens = self.inputs.is_some() && !self.visitor.has_command();
        Ok(())
    }

    fn record_activity(&mut self, state: &Shared, ask: Ask, reported: Option<(Call, i64)>) {
        let interruption = state.kernel.watch.interruption;
        let Some(activity) = &mut self.activity else { return };
        activity.broken_pipe(state.kernel.watch.broken_pipe);
        match (ask, reported) {
            (Ask::Exec, _) => self.symbols.forget(&state.kernel.processes[state.kernel.process()]),
            (Ask::Records, Some(call)) => activity.returned(state, &call, &self.dir, &mut self.symbols),
            (Ask::Records, None) => activity.interrupted(state, interruption, &mut self.symbols),
            _ => {}
        }
    }

    fn record_programs(&mut self, kernel: &Kernel, ask: Ask) {
        let Some(inputs) = self.inputs.as_mut().filter(|_| !self.visitor.has_command()) else { return };
        inputs.is_exposed = kernel.cpuid.exposed;
        // The answer to `Start` is the id of the new process.
        let process = match ask {
            Ask::Start if kernel.calls > 0 => {
                kernel.processes[kernel.places()].iter().find(|it| i64::from(it.id) == kernel.answer)
            }
            Ask::Start | Ask::Exec => Some(&kernel.processes[kernel.process()]),
            _ => None,
        };
        if let Some(process) = process {
            inputs.started(process.real, process.host != HARNESS, process.is_of_system());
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
        if let Some(inputs) =
            self.inputs.as_mut().filter(|_| Watch::loads(call, result) && !self.visitor.has_command())
        {
            inputs.opened(process.real, result, process.is_of_system());
        }
        if self.trace_level == TraceLevel::Everything && kernel.has_written(call, result) {
            self.past.witness.written(kernel, call, &self.dir);
        }
        let line = || trace::line(kernel, &self.dir, self.origin, call, result);
        if let Some(trace) = &mut self.trace {
            trace.add(process.host, line)?;
        }
        // An `execve` is reported with another request, and has no instruction to return to.
        let due =
            |(node, at): &mut (u8, u64)| *node == process.host && kernel.now >= *at && ask == Ask::Records;
        if self.stop.take_if(due).is_some() {
            return self.await_debugger(kernel, line(), stop);
        }
        Ok(true)
    }

    fn await_debugger(
        &mut self,
        kernel: &Kernel,
        place: String,
        stop: &dyn Fn() -> bool,
    ) -> io::Result<bool> {
        self.trace.as_mut().map_or(Ok(()), Trace::flush)?;
        self.debugged = Some(kernel.processes[kernel.process()].real);
        debugger::wait(kernel, &self.dir, place, stop)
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
