//! Leads the engine through the crash states of one command: one of each kind first, then a second one of each, and so on.

mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use squall_cluster::Random;
use squall_cluster::crash_states::{Coverage, Crash, Outcome, Search, Step, Trial};
use squall_cluster::internal::Room;
use squall_kernel::Kernel;

use super::controls::Control;
use super::cut::Cut;
use super::image::Folder;
use super::output;
use super::outside::Outside;
use super::recorder::{Failure, Recorder};
use super::tape::Tape;
use queue::{Origin, Queue, State, Task};

/// The verifier's standard input, beside the data folder and beside each copy of it.
const INPUT: &str = "printed.txt";
/// So many recoveries that take the same steps get a second crash.
const RECOVERIES: u32 = 2;
/// The states that are tried after the latest new symptom. The verdict is settled by then, and someone waits for it.
const PATIENCE: u64 = 500;

/// The step that the engine is carrying out.
#[derive(Debug)]
enum Doing {
    Write,
    VerifyIntact,
    VerifyAgain,
    /// With the controls that follow if the verifier accepts this one.
    Control(&'static [Control]),
    /// A control that follows if the verifier notices that all is gone.
    Contents(Control),
    /// The verifier runs on the state, or without one the writer.
    Fail(Failure, Option<State>),
    Verify(State, Folder),
    Done,
}

#[derive(Debug)]
pub(crate) struct Explorer {
    search: Search,
    root: PathBuf,
    run: PathBuf,
    doing: Doing,
    /// The value of `SQUALL_CRASH` for the verifier; `None` while the writer runs.
    crash: Option<&'static str>,
    /// The undisturbed run of the writer.
    tape: Arc<Tape>,
    queue: Queue,
    /// The tape, the digest and the length of the input of each state that was tried.
    tried: BTreeSet<(u64, u64, usize)>,
    tapes: u64,
    /// By their sites, and by whether the writer had printed nothing yet.
    recoveries: BTreeMap<(Vec<String>, bool), u32>,
    points: BTreeSet<usize>,
    coverage: Coverage,
    /// The number of states at which the search ends.
    end: u64,
}

impl Explorer {
    /// Begins in the data folder `root` of the run in `run`; the node's other files go to `layer`. `rooms` are by device and inode. The first step is
    /// [`Step::Write`], with this recorder.
    pub fn begin(
        search: Search,
        root: &Path,
        run: &Path,
        layer: PathBuf,
        rooms: Vec<((u64, u64), Room)>,
        kernel: &mut Kernel,
    ) -> io::Result<(Explorer, Recorder)> {
        let (mut base, inodes) = Folder::read(root, Some(kernel))?;
        for (id, room) in rooms.into_iter().filter_map(|(key, room)| Some((*inodes.get(&key)?, room))) {
            base.files[id].room = room;
        }
        let explorer = Explorer {
            queue: Queue::new(search.sector, Random::new(search.seed)),
            end: search.states,
            search,
            root: root.to_owned(),
            run: run.to_owned(),
            doing: Doing::Write,
            crash: None,
            tape: Arc::default(),
            tried: BTreeSet::new(),
            tapes: 0,
            recoveries: BTreeMap::new(),
            points: BTreeSet::new(),
            coverage: Coverage::default(),
        };
        let mut recorder = Recorder::new(root, base, inodes);
        recorder.outside = Some(Outside::new(layer));
        Ok((explorer, recorder))
    }

    /// Completes the command of the current step, whose standard output goes to the file `output`.
    pub fn prepare(&self, command: &mut Command, output: &Path, recorder: &mut Recorder) -> io::Result<()> {
        match self.crash {
            Some(crash) => {
                _ = command.env("SQUALL_CRASH", crash).stdin(File::open(self.root.with_file_name(INPUT))?)
            }
            None => {
                // A buffer would hide when each line was printed.
                command.env("PYTHONUNBUFFERED", "1");
                recorder.output = Some(File::open(output)?);
            }
        }
        Ok(())
    }

    /// Takes the result of the current step, and prepares the folder for the next one.
    pub fn next(
        &mut self,
        outcome: &Outcome,
        mut recorder: Recorder,
        kernel: &mut Kernel,
    ) -> io::Result<(Step, Option<Recorder>)> {
        match std::mem::replace(&mut self.doing, Doing::Done) {
            Doing::Write => {
                self.plan(recorder, kernel)?;
                let (tape, end) = (self.tape.clone(), self.tape.events.len());
                self.doing = Doing::VerifyIntact;
                let recorder =
                    self.install(Cut::prefix(end, end).apply(&tape).0, Some(("none", &tape.output)), kernel)?;
                return Ok((Step::VerifyIntact, Some(recorder)));
            }
            Doing::VerifyIntact | Doing::VerifyAgain if matches!(outcome, Outcome::Failed(_)) => {
                return Ok((
                    Step::Done(Coverage { failed: 1, untried: self.queue.len(), ..self.coverage.clone() }),
                    None,
                ));
            }
            Doing::VerifyIntact if self.wants(Crash::SecondCrash) && recorder.has_changes()? => {
                self.doing = Doing::VerifyAgain;
                let (base, inodes) = Folder::read(&self.root, Some(kernel))?;
                return Ok((Step::VerifyAgain, Some(Recorder::new(&self.root, base, inodes))));
            }
            Doing::VerifyIntact | Doing::VerifyAgain => {
                let rest = if self.search.survived.is_some() { &[] } else { Control::OF_LOSSY_STORES };
                return self.control(Control::Nothing, rest, kernel);
            }
            Doing::Control([next, rest @ ..]) if matches!(outcome, Outcome::Passed) => {
                return self.control(*next, rest, kernel);
            }
            Doing::Control(_)
                if self.search.survived.is_some()
                    && !matches!(outcome, Outcome::Passed)
                    && self.tape.events.iter().any(|event| event.written().is_some()) =>
            {
                return self.control_of_contents(Control::Hollow, kernel);
            }
            Doing::Contents(_) if matches!(outcome, Outcome::Passed) => self.coverage.ignores_contents = true,
            Doing::Contents(control) => {
                if let Some(next) = control.next_of_contents(&self.tape) {
                    return self.control_of_contents(next, kernel);
                }
            }
            Doing::Control(_) => self.coverage.is_blind = matches!(outcome, Outcome::Passed),
            Doing::Fail(failure, from) => {
                // Threads may take another course, and never make the call.
                if let Some(call) = recorder.failed.clone() {
                    let origin = self.origin(recorder.finish(Some(kernel))?, |tape| {
                        Origin::failure(tape, &call, &failure, from)
                    });
                    self.queue.add_ends(&origin, &self.search.crashes);
                }
            }
            Doing::Verify(state, folder) => match outcome {
                Outcome::Passed => self.interrupt(state, recorder, kernel)?,
                Outcome::Failed(place) => self.fail(&state, &folder, place.as_deref())?,
            },
            Doing::Done => {}
        }
        self.advance(kernel)
    }

    fn wants(&self, crash: Crash) -> bool {
        self.search.crashes.contains(&crash)
    }

    fn origin(&mut self, tape: Tape, make: impl FnOnce(Arc<Tape>) -> Origin) -> Arc<Origin> {
        self.tapes += 1;
        Arc::new(Origin { number: self.tapes, ..make(Arc::new(tape)) })
    }

    /// Lists the states of the writer's undisturbed run.
    fn plan(&mut self, mut recorder: Recorder, kernel: &mut Kernel) -> io::Result<()> {
        if !recorder.has_changes()? {
            return Err(io::Error::other(
                "`write` changed nothing in its working directory, `{data}`; keep the store's files there",
            ));
        }
        let calls = std::mem::take(&mut recorder.calls);
        self.coverage.outside = recorder.outside.as_ref().map(Outside::folders).unwrap_or_default();
        let origin = self.origin(recorder.finish(Some(kernel))?, Origin::first);
        self.tape = origin.tape.clone();
        self.queue.add_states(&origin, &self.search.crashes);
        if self.wants(Crash::DiskError) {
            self.queue.add_failures(&calls, None);
        }
        self.coverage.points = self.tape.events.len() as u64 + 1;
        (self.coverage.has_stores, self.coverage.points_unreal) =
            (self.tape.has_stores, self.tape.unreal.len() as u64);
        self.coverage.is_output_late = output::is_late(&self.tape);
        Ok(())
    }

    /// Prepares a run of the verifier that tests the verifier itself.
    fn control(
        &mut self,
        control: Control,
        rest: &'static [Control],
        kernel: &mut Kernel,
    ) -> io::Result<(Step, Option<Recorder>)> {
        let (tape, crash) = (self.tape.clone(), self.search.survived.unwrap_or(Crash::Kill));
        let (folder, input) = control.apply(&tape);
        self.doing = Doing::Control(rest);
        Ok((Step::VerifyBroken, Some(self.install(folder, Some((crash.name(), input)), kernel)?)))
    }

    fn control_of_contents(
        &mut self,
        control: Control,
        kernel: &mut Kernel,
    ) -> io::Result<(Step, Option<Recorder>)> {
        let next = self.control(control, &[], kernel);
        self.doing = Doing::Contents(control);
        next
    }

    /// Puts a folder in place for the writer, or with the kind of crash and the input for the verifier.
    fn install(
        &mut self,
        folder: Folder,
        verified: Option<(&'static str, &[u8])>,
        kernel: &mut Kernel,
    ) -> io::Result<Recorder> {
        self.crash = verified.map(|(crash, _)| crash);
        if let Some((_, input)) = verified {
            fs::write(self.root.with_file_name(INPUT), input)?;
        }
        let inodes = folder.store(&self.root, Some(kernel))?;
        Ok(Recorder::new(&self.root, folder, inodes))
    }

    /// Lists the crashes and the failing calls of a recovery, unless enough others have taken the same steps.
    fn interrupt(&mut self, state: State, mut recorder: Recorder, kernel: &mut Kernel) -> io::Result<()> {
        if state.origin.cause.is_some() || !self.wants(Crash::SecondCrash) || !recorder.has_changes()? {
            return Ok(());
        }
        let mut course = recorder.course();
        course.sort();
        course.dedup();
        let count = self.recoveries.entry((course, state.input().is_empty())).or_default();
        *count += 1;
        if *count <= RECOVERIES {
            if self.wants(Crash::DiskError) {
                self.queue.add_failures(&std::mem::take(&mut recorder.calls), Some(&state));
            }
            let origin = self.origin(recorder.finish(Some(kernel))?, |tape| Origin::recovery(tape, &state));
            self.queue.add_states(&origin, &self.search.crashes);
        }
        Ok(())
    }

    /// Counts a state that has failed. A `place` in the run's folder gets it as it was before the verifier ran.
    fn fail(&mut self, state: &State, folder: &Folder, place: Option<&str>) -> io::Result<()> {
        if let Some(place) = place.map(|place| self.run.join(place)) {
            fs::create_dir_all(place.join("data"))?;
            folder.store(&place.join("data"), None)?;
            fs::write(place.join(INPUT), state.input())?;
            fs::write(place.join("steps.txt"), state.steps())?;
            self.end = self.search.states.min(self.coverage.states.values().sum::<u64>() + PATIENCE);
        }
        self.queue.fail_latest();
        self.coverage.failed += 1;
        Ok(())
    }

    /// Prepares a run in which a call fails: the verifier's on the state `from`, or else the writer's.
    fn disturb(
        &mut self,
        failure: Failure,
        from: Option<State>,
        kernel: &mut Kernel,
    ) -> io::Result<(Step, Option<Recorder>)> {
        let (is_full, words) = (failure.is_full, failure.words(failure.site.1.as_ref(), ""));
        let (step, mut recorder) = match &from {
            Some(state) => {
                let verified = Some((state.told().name(), state.input()));
                let recorder = self.install(state.folder(self.search.sector).0, verified, kernel)?;
                (Step::VerifyAndFail { is_full, words: state.with_failure(&words) }, recorder)
            }
            None => {
                (Step::WriteAndFail { is_full, words }, self.install(self.tape.base.clone(), None, kernel)?)
            }
        };
        (recorder.failure, self.doing) = (Some(failure.clone()), Doing::Fail(failure, from));
        Ok((step, Some(recorder)))
    }

    fn advance(&mut self, kernel: &mut Kernel) -> io::Result<(Step, Option<Recorder>)> {
        while self.coverage.states.values().sum::<u64>() < self.end
            && let Some(task) = self.queue.pop()
        {
            let state = match task {
                Task::Verify(state) => state,
                Task::Fail(failure, from) => return self.disturb(failure, from, kernel),
            };
            let (folder, digest) = state.folder(self.search.sector);
            self.points.extend(state.origin.cause.is_none().then_some(state.point));
            let key = (state.origin.number, digest, state.input().len());
            // A kill may lose less, so the verifier may ask more of it. A power loss that leaves the same needs no try.
            if self.tried.contains(&key) || !state.is_kill() && self.tried.contains(&(key.0, !digest, key.2))
            {
                continue;
            }
            self.tried.insert(if state.is_kill() { key } else { (key.0, !digest, key.2) });
            let (crash, words) = (state.crash(), state.words());
            let is_early = state.input().is_empty() && !self.tape.output.is_empty();
            *self.coverage.states.entry(crash.name().to_owned()).or_default() += 1;
            let recorder =
                self.install(folder.clone(), Some((state.told().name(), state.input())), kernel)?;
            self.doing = Doing::Verify(state, folder);
            return Ok((Step::Verify(Trial { crash, words, is_early }), Some(recorder)));
        }
        let (kinds, left) = (self.queue.kinds(), self.queue.kinds_left());
        let coverage = Coverage {
            points_covered: self.points.len() as u64,
            kinds,
            kinds_covered: kinds - left,
            untried: self.queue.len(),
            ..self.coverage.clone()
        };
        Ok((Step::Done(coverage), None))
    }
}
