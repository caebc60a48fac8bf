//! Serves one run after the other, each from the latest snapshot that it shares its past with.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use squall_kernel::Ask;

use super::frozen::Snapshot;
use super::{Mode, RUN, RUNNING, Tally, UNFAITHFUL, clear, move_entries};
use crate::root::{FROZEN, Surroundings};
use crate::run::{Monitor, surroundings, unwritable, with_whole_path};
use crate::simulation::{Kept, not_created, simulate_with};
use crate::world::{Base, Lived, Moment, World};
use crate::{Controls, Failed, Finished};

/// The most snapshots that are kept, and the most memory and disk space for all of them.
const KEPT_MAX: usize = 6;
const BYTES_MAX: u64 = 1 << 30;
/// The most descriptors that the snapshots keep open, apart from the newest. The run needs the rest.
const DESCRIPTORS_MAX: usize = 2048;
/// The most starts of other plans that are kept, and the most bytes of them.
const SHELVED_MAX: (usize, u64) = (5, BYTES_MAX / 2);
/// What a snapshot is taken to cost until one was measured.
const FIRST_COST: Duration = Duration::from_millis(15);
/// A snapshot is taken once it saves this many times its cost: where a run leaves its trunk, and anywhere else on that.
const GAINS: (u32, u32) = (2, 12);

/// A run to simulate. Its files were prepared in the folder [`RUN`].
pub(super) struct Request {
    pub engine: Vec<OsString>,
    pub seed: u64,
    pub plan: Vec<u8>,
    pub controls: Controls,
    pub stop: Box<dyn Fn() -> bool + Send>,
    /// Whether no later run will share more than the start of its cluster.
    pub only_start: bool,
}

/// Everything but the controls that decides a run.
type Plan = (Vec<OsString>, u64, Vec<u8>);

/// The snapshots of one plan, and the started clusters of a few earlier ones.
pub(super) struct Session<'a> {
    folder: PathBuf,
    /// The folder in which runs take place. Programs have it open, so it stays the same one: see [`Session::serve`].
    run: PathBuf,
    mode: Mode,
    tally: &'a Tally,
    plan: Plan,
    snapshots: Snapshots,
    base: Option<Base>,
    /// Whether the runs of the plan have sequels.
    is_start: bool,
    /// The oldest first.
    shelved: Vec<(Plan, Snapshot, Base)>,
}

/// The snapshots in order of their calls, and what taking one costs.
struct Snapshots {
    all: Vec<Snapshot>,
    cost: Duration,
    /// The number of the latest one's folder.
    numbered: u32,
    /// Whether they have turned out too large or have failed.
    is_given_up: bool,
    /// How often one was restored for the present run.
    restored: u32,
}

/// Why a run has no result.
enum Unserved {
    Failed(Failed),
    /// Taking or restoring a snapshot has failed, and has ended the run.
    Snapshot(io::Error),
}

impl<'a> Session<'a> {
    pub fn new(folder: PathBuf, mode: Mode, tally: &'a Tally) -> Session<'a> {
        let snapshots = Snapshots {
            all: Vec::new(),
            cost: FIRST_COST,
            numbered: 0,
            is_given_up: mode == Mode::Off,
            restored: 0,
        };
        Session {
            run: folder.join(RUNNING),
            folder,
            mode,
            tally,
            plan: Default::default(),
            snapshots,
            base: None,
            is_start: false,
            shelved: Vec::new(),
        }
    }

    /// Simulates the run that was prepared in the folder [`RUN`], and leaves its files there.
    pub fn serve(&mut self, request: &Request) -> Result<Finished, Failed> {
        let (given, run) = (self.folder.join(RUN), self.run.clone());
        let plan = (request.engine.clone(), request.seed, request.plan.clone());
        if self.plan != plan {
            self.switch_to(plan);
        }
        let sequel = &request.controls.sequel;
        self.is_start = sequel.is_some();
        self.snapshots.all.retain(|it| it.past.sequel.is_none() || it.past.sequel == *sequel);
        fs::create_dir_all(&run).map_err(|e| unwritable(&run, e))?;
        let around = surroundings(&given, &request.controls)?;
        let finished = self.simulate(request, &given, &around);
        self.tally.restored.fetch_add(std::mem::take(&mut self.snapshots.restored), Ordering::Relaxed);
        // The prepared files stay: those of a snapshot were prepared for another run.
        let prepared = fs::read_dir(&given).into_iter().flatten().flatten();
        let moved = prepared
            .map(|entry| run.join(entry.file_name()))
            .try_for_each(|stale| crate::root::remove(&stale))
            .and_then(|()| move_entries(&run, &given));
        moved.map_err(|e| unwritable(&given, e)).and(finished)
    }

    /// Shelves the started cluster of the present plan, and takes that of `plan` if there is one.
    fn switch_to(&mut self, plan: Plan) {
        let kept = self.shelved.extract_if(.., |(other, ..)| *other == plan).next();
        let start = self.snapshots.all.drain(..).rfind(|it| self.is_start && it.past.sequel.is_none());
        let before = std::mem::replace(&mut self.plan, plan);
        self.shelved.extend(start.zip(self.base.take()).map(|(start, base)| (before, start, base)));
        while self.shelved.len() > SHELVED_MAX.0
            || self.shelved.iter().map(|(_, start, _)| start.bytes).sum::<u64>() > SHELVED_MAX.1
        {
            self.shelved.remove(0);
        }
        if let Some((_, start, base)) = kept {
            (self.snapshots.all, self.base) = (vec![start], Some(base));
        }
    }

    fn forget(&mut self) {
        self.snapshots.all.clear();
        self.base = None;
    }

    fn simulate(
        &mut self,
        request: &Request,
        given: &Path,
        around: &Surroundings,
    ) -> Result<Finished, Failed> {
        if self.tally.is_off.load(Ordering::Relaxed) {
            self.snapshots.is_given_up = true;
            self.forget();
        }
        let served = match self.restored(request) {
            Some(served) => served,
            // Without a snapshot that fits, the run leaves the trunk before the first one. The others are kept.
            None if self.snapshots.is_given_up || !self.snapshots.all.is_empty() => {
                return self.plain(request, given, around);
            }
            None => self.first(request, given, around),
        };
        match served {
            Ok(finished) if self.mode == Mode::Verify => match self.plain(request, given, around)? {
                whole if whole == finished => Ok(whole),
                whole => {
                    let why = format!("it ended as {finished:?}, but from the start as {whole:?}");
                    Err(self.diverged(io::Error::other(why)))
                }
            },
            Ok(finished) => Ok(finished),
            Err(Unserved::Failed(failed)) => Err(failed),
            Err(Unserved::Snapshot(e)) if self.mode == Mode::Verify => Err(self.diverged(e)),
            Err(Unserved::Snapshot(_)) => {
                self.snapshots.is_given_up = true;
                self.forget();
                self.plain(request, given, around)
            }
        }
    }

    fn diverged(&self, why: io::Error) -> Failed {
        self.tally.has_diverged.store(true, Ordering::Relaxed);
        Failed::Io(UNFAITHFUL.into(), why)
    }

    /// Puts copies of the prepared files into the empty folder of the run.
    fn prepare(&self, given: &Path) -> Result<(), Failed> {
        let copy = || {
            clear(&self.run)?;
            fs::read_dir(given)?.try_for_each(|entry| {
                entry.and_then(|entry| fs::copy(entry.path(), self.run.join(entry.file_name()))).map(drop)
            })
        };
        copy().map_err(|e| unwritable(&self.run, e))
    }

    fn monitor(&self, request: &Request) -> Result<Monitor, Failed> {
        Monitor::new(request.controls.clone(), &self.run).map_err(|e| unwritable(&self.run, e))
    }

    /// Runs from the beginning, without snapshots.
    fn plain(&self, request: &Request, given: &Path, around: &Surroundings) -> Result<Finished, Failed> {
        self.prepare(given)?;
        with_whole_path(
            (&request.engine, &request.controls),
            &self.run,
            request.seed,
            around.clone(),
            |simulation, around| {
                simulate_with(simulation, &*request.stop, &mut self.monitor(request)?, around, Kept::Nothing)
            },
        )
    }

    /// Runs from the beginning, taking snapshots.
    fn first(
        &mut self,
        request: &Request,
        given: &Path,
        around: &Surroundings,
    ) -> Result<Finished, Unserved> {
        self.prepare(given).map_err(Unserved::Failed)?;
        let (run, mut trouble) = (self.run.clone(), None);
        let finished = with_whole_path(
            (&request.engine, &request.controls),
            &run,
            request.seed,
            around.clone(),
            |simulation, around| {
                self.forget();
                let mut monitor = self.monitor(request)?;
                let base = self
                    .base
                    .insert(Base::new(&run, &self.folder, monitor.placement()).map_err(not_created)?);
                let mut course =
                    Course { run: &run, request, monitor: &mut monitor, snapshots: &mut self.snapshots };
                let world = World::begin(base, simulation, std::mem::take(around))?;
                let served = match course.advance(world, None, around) {
                    Ok(Advanced::Ended(finished)) => Ok(finished),
                    Ok(Advanced::Frozen(place)) => course.go_on(base, place, around),
                    Err(unserved) => Err(unserved),
                };
                served.map_err(|unserved| match unserved {
                    Unserved::Failed(failed) => failed,
                    Unserved::Snapshot(e) => {
                        trouble = Some(e);
                        Failed::Stopped
                    }
                })
            },
        );
        trouble.map_or(finished.map_err(Unserved::Failed), |e| Err(Unserved::Snapshot(e)))
    }

    /// The run from the latest snapshot that fits, if there is one.
    fn restored(&mut self, request: &Request) -> Option<Result<Finished, Unserved>> {
        let mut monitor = self.monitor(request).ok()?;
        let place = self.snapshots.all.iter().rposition(|snapshot| monitor.leads_to(&snapshot.past))?;
        monitor.resume(&self.snapshots.all[place].past);
        let mut course =
            Course { run: &self.run, request, monitor: &mut monitor, snapshots: &mut self.snapshots };
        let mut around = Surroundings::default();
        let served = course.go_on(self.base.as_mut()?, place, &mut around);
        if around.search.is_outdated() {
            // The run needs another `PATH` from its start.
            self.forget();
            return None;
        }
        Some(served)
    }
}

/// One run that takes snapshots on its way.
struct Course<'a> {
    run: &'a Path,
    request: &'a Request,
    monitor: &'a mut Monitor,
    snapshots: &'a mut Snapshots,
}

enum Advanced {
    Ended(Finished),
    /// The run has become the snapshot at this place.
    Frozen(usize),
}

impl Course<'_> {
    /// Continues from the snapshot at `place` to the end of the run.
    fn go_on(
        &mut self,
        base: &mut Base,
        mut place: usize,
        around: &mut Surroundings,
    ) -> Result<Finished, Unserved> {
        loop {
            let (begun, snapshot) = (Instant::now(), &self.snapshots.all[place]);
            let (world, ask) = (snapshot.restore(base, self.run).map_err(Unserved::Snapshot)?, snapshot.ask);
            // Taking a snapshot costs about as much as restoring it, and is followed by that.
            self.snapshots.cost = 2 * begun.elapsed();
            self.snapshots.restored += 1;
            match self.advance(world, Some(ask), around)? {
                Advanced::Ended(finished) => return Ok(finished),
                Advanced::Frozen(new) => place = new,
            }
        }
    }

    /// Simulates until the run has ended or has become a snapshot.
    fn advance(
        &mut self,
        mut world: World<'_>,
        mut open: Option<Ask>,
        around: &mut Surroundings,
    ) -> Result<Advanced, Unserved> {
        let mut since = Instant::now();
        let status = loop {
            let (cost, is_given_up) = (self.snapshots.cost, self.snapshots.is_given_up);
            let mut pauses = |monitor: &Monitor, moment: Moment| {
                let gain = match moment {
                    Moment::Started => 0,
                    _ if self.request.only_start => return false,
                    Moment::Parting => GAINS.0,
                    Moment::Other => GAINS.1,
                };
                !is_given_up && monitor.is_on_trunk() && since.elapsed() > cost * gain
            };
            let ask = match world.live(&*self.request.stop, self.monitor, open, &mut pauses) {
                Ok(Lived::Paused(ask)) => ask,
                Ok(Lived::Ended(status)) => break Ok(status),
                Err(failed) => break Err(failed),
            };
            let past = self.monitor.past(&world.state.kernel);
            // What cannot be frozen at this moment may be at a later one.
            if let Ok(mut snapshot) = Snapshot::read(&mut world, self.run, ask, past) {
                self.snapshots.numbered += 1;
                let folder = self.run.with_file_name(format!("{FROZEN}{}", self.snapshots.numbered));
                snapshot.take_over(world, self.run, folder).map_err(Unserved::Snapshot)?;
                return Ok(Advanced::Frozen(self.snapshots.add(snapshot)));
            }
            (open, since) = (Some(ask), Instant::now());
        };
        world.finish(status, self.run, self.monitor, around).map(Advanced::Ended).map_err(Unserved::Failed)
    }
}

impl Snapshots {
    /// Keeps a snapshot, in place of those that save the fewest calls. Returns its place.
    fn add(&mut self, snapshot: Snapshot) -> usize {
        let room = BYTES_MAX.saturating_sub(snapshot.bytes);
        self.is_given_up |= room == 0;
        while self.all.len() >= KEPT_MAX
            || self.all.iter().map(|it| it.bytes).sum::<u64>() > room
            || self.all.iter().map(|it| it.descriptors).sum::<usize>() > DESCRIPTORS_MAX
        {
            let saved = |place: &usize| {
                self.all[*place].calls - place.checked_sub(1).map_or(0, |before| self.all[before].calls)
            };
            let least = (0..self.all.len()).min_by_key(saved);
            self.all.remove(least.unwrap_or(0));
        }
        let place = self.all.partition_point(|other| other.calls <= snapshot.calls);
        self.all.insert(place, snapshot);
        place
    }
}
