//! The harness's side of a running simulation: starts programs, answers their questions, keeps the calls.

use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStringExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use nix::unistd::Pid;
use squall_cluster::container::Main;
use squall_kernel::address::{HARNESS, NODES};
use squall_kernel::segments::{self, SEGMENTS};
use squall_kernel::{Ask, BEGIN, Call, Life, MainProgram, numbers};

use crate::Start;
use crate::birth::{self, Inherited, Placement};
use crate::calls::Writer;
use crate::disk::{self, Answer, Question};
use crate::fence::Fence;
use crate::gaps::Stored;
use crate::halt::{Culprit, Halt};
use crate::limits::{Exceeded, Limits};
use crate::memory::{self, State};
use crate::root::{Files, Surroundings};
use crate::run::{Monitor, Summary};
use crate::simulation::{Failed, Finished, Simulation, not_created};
use crate::stall::{self, Real};
use crate::start::InContainer;
use crate::traps::Traps;

/// The place of the first program.
pub(crate) const FIRST: usize = 1;
/// How long a program may compute without a system call, or be blocked in a real one.
const COMPUTING: Duration = Duration::from_secs(20);
/// After so much computing a thread is preempted wherever it is, if something on its node could end its loop.
const OVERDUE: Duration = Duration::from_secs(5);
/// How often it is looked whether all is well.
const LOOK: Duration = Duration::from_millis(20);

/// What all processes of a simulation inherit. Snapshots need it for longer than one run.
pub(crate) struct Base {
    pub state: State,
    pub inherited: Inherited,
}

impl Base {
    /// For runs in `dir`, whose programs may write below `writable`.
    pub fn new(dir: &Path, writable: &Path, placement: Placement) -> io::Result<Base> {
        let state = State::new()?;
        let (null, folder) = (File::options().read(true).write(true).open("/dev/null")?, File::open(dir)?);
        let inherited = Inherited::new(
            [&memory::shim()?, &state.file, &null, &folder],
            Fence::around(writable)?,
            placement,
        )?;
        Ok(Base { state, inherited })
    }
}

/// How far a simulation has got.
pub(crate) enum Lived {
    /// The first program has ended with this status.
    Ended(u32),
    /// The harness has yet to answer this.
    Paused(Ask),
}

/// A moment at which no call is half done, so that a simulation can pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Moment {
    /// The cluster is ready, and the engine asks for its sequel.
    Started,
    /// The controls are about to change the run.
    Parting,
    Other,
}

/// A running simulation.
pub(crate) struct World<'a> {
    pub state: &'a mut State,
    pub inherited: &'a Inherited,
    /// Absent if the calls are not kept.
    pub calls: Option<Writer>,
    /// How many calls were kept.
    kept: u64,
    pub children: Children,
    pub files: Files,
    pub traps: Traps,
    limits: Limits,
    halt: Option<Halt>,
    _shared: SharedMemory,
}

/// Programs that were started. Whatever happens, none of them outlives the simulation.
pub(crate) struct Children(pub Vec<Pid>);

impl Drop for Children {
    fn drop(&mut self) {
        birth::end(&self.0);
    }
}

/// The folder in which programs keep shared memory while they run.
struct SharedMemory(PathBuf);

impl Drop for SharedMemory {
    fn drop(&mut self) {
        for segment in 0..SEGMENTS {
            let name = String::from_utf8_lossy(&segments::name(segment)).trim_end_matches('\0').to_owned();
            // Most segments were never created.
            let _ = std::fs::remove_file(self.0.join(name));
        }
    }
}

impl<'a> World<'a> {
    /// The simulation whose kernel is in `base`, with these processes and files.
    pub fn of(base: &'a mut Base, children: Children, files: Files, dir: &Path) -> World<'a> {
        World {
            kept: base.state.kernel.calls,
            state: &mut base.state,
            inherited: &base.inherited,
            calls: None,
            children,
            files,
            traps: Traps::new(),
            limits: Limits::new(dir),
            halt: None,
            _shared: SharedMemory(dir.to_owned()),
        }
    }

    /// Starts the first program in a new `base`.
    pub fn begin(
        base: &'a mut Base,
        simulation: &Simulation,
        around: Surroundings,
    ) -> Result<World<'a>, Failed> {
        base.state.size = size_of::<squall_kernel::Shared>() as u64;
        base.state.kernel.begin(simulation.seed);
        base.state.kernel.page_size = squall_arch::page_size();
        let path = simulation.dir.canonicalize().map_err(not_created)?.join("").into_os_string().into_vec();
        // Linux knows no longer ones, and the end is a zero.
        base.state.kernel.folder.iter_mut().zip(&path).for_each(|(to, byte)| *to = *byte);
        let files = Files::new(&simulation.dir, around).map_err(not_created)?;
        let mut world = World::of(base, Children(Vec::new()), files, &simulation.dir);
        let first = world.start(&simulation.first, &InContainer::default(), 0).map_err(|e| {
            let program = simulation.first.argv.first().map(|p| p.display().to_string()).unwrap_or_default();
            Failed::Io(format!("{program} cannot be started in the simulation"), e)
        })?;
        world.state.kernel.current = first as u16;
        Ok(world)
    }

    /// Writes what is kept of a simulation that has come to `status`, and gives back its surroundings.
    pub fn finish(
        mut self,
        status: Result<u32, Failed>,
        dir: &Path,
        monitor: &mut Monitor,
        around: &mut Surroundings,
    ) -> Result<Finished, Failed> {
        *around = std::mem::take(self.files.surroundings());
        let gaps = Stored::met_by(&self.state.kernel).keep(dir);
        if status.is_ok() {
            self.halt = Halt::at_end(&self.state.kernel);
        }
        if let Some(halt) = &self.halt {
            halt.keep(dir).map_err(|e| Failed::Io("cannot write progress.json".into(), e))?;
        }
        // An endless loop begins after the same call in every run, so its calls and its hash are kept for comparison.
        let status = match status {
            Err(failed) if !matches!(self.halt, Some(Halt::Computing(_))) => return Err(failed),
            status => status,
        };
        gaps.map_err(|e| Failed::Io("cannot write the list of unsupported calls".into(), e))?;
        let kept = self.keep().and_then(|()| self.calls.take().map_or(Ok(()), Writer::finish));
        kept.map_err(|e| Failed::Io("cannot write the log of system calls".into(), e))?;
        let kernel = &mut self.state.kernel;
        crate::sites::keep(kernel, monitor.namer.as_ref(), dir)
            .map_err(|e| Failed::Io("cannot write sites.json".into(), e))?;
        if monitor.namer.is_some() {
            crate::waits::Waits::keep(kernel, dir)
                .map_err(|e| Failed::Io("cannot write waits.json".into(), e))?;
        }
        let testified = monitor.testify(kernel, &self.files.disks().losses);
        testified.map_err(|e| Failed::Io("cannot write witness.json".into(), e))?;
        let (hash, calls, lasted) = (kernel.hash, kernel.calls, Duration::from_nanos(kernel.now - BEGIN));
        if status.is_err() {
            let kept = Summary::new(hash, calls, lasted).keep(dir);
            kept.map_err(|e| Failed::Io("cannot keep the hash".into(), io::Error::other(e.to_string())))?;
        }
        Ok(Finished { hash, calls, lasted, status: status? })
    }

    /// Starts a program as a child of a process. Returns its first thread.
    fn start(&mut self, start: &Start, contained: &InContainer, parent: usize) -> io::Result<usize> {
        self.traps.disarm();
        let kernel = &mut self.state.kernel;
        let host = if parent == 0 { HARNESS } else { start.host };
        if contained.main.is_some() {
            self.files.start_container(host)?;
        }
        let mut command = self.files.command(start, host, kernel)?;
        let Some((process, thread)) = kernel.spawn(host, parent) else {
            return Err(io::Error::other("a simulation allows at most 1,023 processes"));
        };
        // It is no child that programs of its parent ask about by chance.
        kernel.processes[process].quiet = true;
        if contained.is_watched {
            kernel.watch_descendants(process, contained.is_program);
        }
        kernel.set_user(process, contained.user.unwrap_or(self.files.user(host)));
        for (place, descriptor) in start.pipes.into_iter().flatten().enumerate() {
            kernel.pass([parent, descriptor as usize], [process, place]);
        }
        if let Some(input) = contained.input {
            kernel.pass([parent, input as usize], [process, 0]);
        }
        let random = [kernel.chance(), kernel.chance()];
        match self.inherited.bear(&mut command, thread, self.state, random) {
            Ok(child) => {
                self.state.kernel.processes[process].real = child.as_raw() as u32;
                if let Some(&Main { init, terminal, .. }) = contained.main.as_ref() {
                    self.state.kernel.set_main_program(process, MainProgram { init, terminal });
                }
                self.children.0.push(child);
                self.name(thread, child);
                Ok(thread)
            }
            Err(e) => {
                self.state.kernel.discard(process);
                Err(e)
            }
        }
    }

    /// Names a new program as Linux does.
    fn name(&mut self, thread: usize, child: Pid) {
        let name = std::fs::read(format!("/proc/{child}/comm")).unwrap_or_default();
        self.state.kernel.set_name(thread, name.trim_ascii_end());
    }

    /// Gives away the turn and answers what the harness is asked, beginning with `open`, until the first program has ended.
    /// It pauses before a question if `pauses` says so.
    pub fn live(
        &mut self,
        stop: &dyn Fn() -> bool,
        monitor: &mut Monitor,
        open: Option<Ask>,
        pauses: &mut dyn FnMut(&Monitor, Moment) -> bool,
    ) -> Result<Lived, Failed> {
        let mut ask = open.unwrap_or(Ask::Start);
        let mut is_open = open.is_some();
        loop {
            if is_open && let Some(status) = self.reply(ask, monitor)? {
                return Ok(Lived::Ended(status));
            }
            monitor.look(self.state, ask, stop)?;
            self.visit(monitor, ask)?;
            if stop() || self.files.surroundings().search.is_outdated() {
                return Err(Failed::Stopped);
            }
            self.check_limits()?;
            self.turn(stop)?;
            (ask, is_open) = (std::mem::replace(&mut self.state.kernel.ask, Ask::Nothing), true);
            if self.moment(ask, monitor).is_some_and(|moment| pauses(monitor, moment)) {
                return Ok(Lived::Paused(ask));
            }
        }
    }

    /// Answers a question. Returns the status of the first program if that has ended.
    fn reply(&mut self, ask: Ask, monitor: &mut Monitor) -> Result<Option<u32>, Failed> {
        // A process that another one has killed asks nothing. Its zombie would hold one of the machine's process ids.
        if matches!(ask, Ask::Start | Ask::Forked) {
            self.bury();
        }
        match ask {
            Ask::Records => {
                self.keep().map_err(|e| Failed::Io("cannot write the log of system calls".into(), e))?
            }
            Ask::Start => self.state.kernel.answer = self.answer(monitor),
            Ask::Disk => self.state.kernel.answer = self.answer_of_disk(monitor),
            Ask::Touched => {
                let answer = self.files.touched(&mut self.state.kernel);
                self.state.kernel.answer = answer
                    .map_err(|e| self.broken(format!("disk access of {} failed: {e}", self.running())))?;
            }
            Ask::Forked => self.children.0.push(Pid::from_raw(self.state.kernel.answer as i32)),
            Ask::Exec => {
                self.exec()
                    .map_err(|e| self.broken(format!("`execve` of {} failed: {e}", self.running())))?;
            }
            Ask::Ended => {
                self.bury();
                if self.state.kernel.processes[FIRST].life == Life::Ended {
                    return Ok(Some(self.state.kernel.processes[FIRST].status));
                }
                match self.state.kernel.pick() {
                    Some(next) => self.state.kernel.current = next as u16,
                    None => return Err(self.deadlock()),
                }
            }
            Ask::Deadlock => return Err(self.deadlock()),
            Ask::Trouble => {
                let why = String::from_utf8_lossy(self.state.message.get()).into_owned();
                return Err(self.broken(format!("{}: {why}", self.running())));
            }
            Ask::Nothing => {
                return Err(self.broken("internal error: the shim sent an empty request".to_owned()));
            }
        }
        Ok(None)
    }

    fn moment(&self, ask: Ask, monitor: &Monitor) -> Option<Moment> {
        let parts = match ask {
            _ if self.files.disks().is_exploring() => return None,
            Ask::Records => monitor.due_branch(&self.state.kernel).is_some(),
            Ask::Disk => match postcard::from_bytes::<Question>(self.state.message.get()).ok()?.ask {
                disk::Ask::Permit(injection) => !monitor.permits(injection),
                disk::Ask::Amendment { tick, part: 0 } if monitor.amends_at(tick) => true,
                disk::Ask::Sequel(0) => return Some(Moment::Started),
                _ => return None,
            },
            _ => return None,
        };
        Some(if parts { Moment::Parting } else { Moment::Other })
    }

    /// Starts the command of a visit when it is due, and stops the simulation after the visit.
    fn visit(&mut self, monitor: &mut Monitor, ask: Ask) -> Result<(), Failed> {
        if ask == Ask::Records
            && let Some(start) = monitor.visitor.command(&self.state.kernel)
        {
            let thread = self
                .start(&start, &InContainer::default(), FIRST)
                .map_err(|e| Failed::Io("cannot start `sh` on the node".into(), e))?;
            monitor.visitor.started(self.state.kernel.threads[thread].process.into());
        }
        match monitor.visitor.end(&self.state.kernel) {
            Some(visited) => {
                visited
                    .keep(monitor.dir())
                    .map_err(|e| Failed::Io("cannot write the result of `--exec`".into(), e))?;
                Err(Failed::Stopped)
            }
            None => Ok(()),
        }
    }

    /// The running thread goes on; returns when the harness has the word again.
    fn turn(&mut self, stop: &dyn Fn() -> bool) -> Result<(), Failed> {
        let kernel = &self.state.kernel;
        let process = kernel.threads[kernel.current as usize].process as usize;
        let theirs = &self.state.turns[process];
        self.traps.arm();
        theirs.store(1, Ordering::SeqCst);
        futex(theirs, libc::FUTEX_WAKE, 1, None);
        let (mut calls, mut since, mut looks, mut used) = (0, None, 0, None);
        let mut time = 0;
        while self.state.turns[0].load(Ordering::SeqCst) == 0 {
            let mine = &self.state.turns[0];
            futex(mine, libc::FUTEX_WAIT, 0, Some(LOOK));
            if mine.load(Ordering::SeqCst) != 0 {
                break;
            }
            if stop() {
                return Err(Failed::Stopped);
            }
            let now = calls_so_far(self.state);
            if now != calls {
                self.check_limits()?;
                (calls, since, looks, used) = (now, None, 0, None);
                continue;
            }
            // Virtual time passes without calls while a thread is preempted, and a timer may yet end its loop.
            if std::mem::replace(&mut time, self.state.kernel.now) != time {
                used = None;
            }
            looks += 1;
            crate::spin::interrupt(&self.state.kernel, looks);
            // The clock is not read earlier, because that would turn the traps off.
            let since = *since.get_or_insert_with(Instant::now);
            if since.elapsed() > LOOK * 25 {
                self.still_alive(since, &mut used)?;
            }
        }
        self.state.turns[0].store(0, Ordering::SeqCst);
        Ok(())
    }

    fn check_limits(&mut self) -> Result<(), Failed> {
        match self.limits.check(Duration::from_nanos(self.state.kernel.now.saturating_sub(BEGIN))) {
            Ok(()) => Ok(()),
            Err(Exceeded::Store(why)) => Err(self.broken(why)),
            Err(Exceeded::Own(why)) => {
                let why = format!("{why}; {} was running", self.running());
                self.halt = Some(Halt::Limit(why.clone()));
                Err(self.broken(why))
            }
        }
    }

    /// Checks on the process that has the turn and has made no system call `since`. `used` is its processor time at
    /// the first check, so that a busy machine does not make it look stuck.
    fn still_alive(&mut self, since: Instant, used: &mut Option<Duration>) -> Result<(), Failed> {
        let calls = calls_so_far(self.state);
        let process = &self.state.kernel.processes[self.state.kernel.process()];
        let (id, culprit) = (process.real, Culprit::new(process.host, process.name.bytes()));
        let real = Real::of(id);
        let computed =
            real.map_or(Duration::ZERO, |real| real.used.saturating_sub(*used.get_or_insert(real.used)));
        if computed > OVERDUE {
            // SAFETY: the field is mapped and aligned, and only the harness writes it.
            unsafe { (&raw mut self.state.kernel.overdue).write_volatile(calls) };
        }
        if computed > COMPUTING && usize::from(culprit.host) < NODES {
            self.halt = Some(Halt::Computing(culprit));
        }
        let why = match real {
            None => "died outside the simulation".to_owned(),
            Some(_) if computed > COMPUTING => format!(
                "has computed for {} s without a system call: it is probably in a busy loop",
                COMPUTING.as_secs()
            ),
            Some(real) if real.state == 'S' && since.elapsed() > COMPUTING => format!(
                "has been blocked for {} s in {}, which the simulation passes on to Linux",
                COMPUTING.as_secs(),
                stall::real_call(id)
            ),
            Some(_) => return Ok(()),
        };
        Err(self.broken(format!("{} {why}{}", self.running(), stall::waits(self.state))))
    }

    fn deadlock(&self) -> Failed {
        self.broken(format!(
            "deadlock: every thread is blocked and no timer is pending{}",
            stall::waits(self.state)
        ))
    }

    /// The running thread, for people.
    fn running(&self) -> String {
        stall::thread_name(self.state, self.state.kernel.current.into())
    }

    fn broken(&self, why: String) -> Failed {
        Failed::Broken { why, seconds: self.state.kernel.now.saturating_sub(BEGIN) as f64 / 1e9 }
    }

    /// Starts what a program asks for: its id, or an error number.
    fn answer(&mut self, monitor: &mut Monitor) -> i64 {
        let asking = self.state.kernel.process();
        let started = postcard::from_bytes(self.state.message.get())
            .map_err(|_| io::Error::from_raw_os_error(libc::EINVAL))
            .and_then(|(mut start, contained): (Start, InContainer)| {
                monitor.starting(&mut start);
                self.start(&start, &contained, asking)
            });
        match started {
            Ok(thread) => i64::from(self.state.kernel.threads[thread].id),
            Err(e) => -i64::from(e.raw_os_error().unwrap_or(libc::EIO)),
        }
    }

    /// Answers what is asked of a disk by a message: its length, or an error number.
    fn answer_of_disk(&mut self, monitor: &mut Monitor) -> i64 {
        let answer = match postcard::from_bytes(self.state.message.get()) {
            Ok(Question { ask: disk::Ask::Permit(id), .. }) if monitor.permit(id) => Answer::Done,
            Ok(Question { ask: disk::Ask::Permit(_), .. }) => Answer::Denied,
            Ok(Question { ask: disk::Ask::Sequel(part), .. }) => {
                monitor.sequel(part, &mut self.state.kernel).map_or(Answer::Denied, Answer::Part)
            }
            Ok(Question { ask: disk::Ask::Amendment { tick, part }, .. }) => {
                Answer::Part(monitor.amendment(tick, part))
            }
            Ok(question) => self.files.answer(question, &mut self.state.kernel),
            Err(e) => Answer::Refused(e.to_string()),
        };
        let message = &mut self.state.message;
        match postcard::to_slice(&answer, &mut message.bytes) {
            Ok(written) => {
                message.len = written.len();
                message.len as i64
            }
            Err(_) => -i64::from(libc::EMSGSIZE),
        }
    }

    /// The running thread's process becomes another program, if it can.
    fn exec(&mut self) -> io::Result<()> {
        let kernel = &mut self.state.kernel;
        let thread = kernel.current as usize;
        let child = Pid::from_raw(kernel.processes[kernel.process()].real as i32);
        let random = [kernel.chance(), kernel.chance()];
        if birth::exec(child, thread, self.state, random, self.inherited.placement)? {
            self.state.kernel.executed();
            self.name(thread, child);
            let kernel = &mut self.state.kernel;
            // A call that does not return, so nobody else keeps it.
            let (record, full) = kernel.leave(&Call { number: numbers::EXECVE, args: [0; 6] }, 0);
            let place = kernel.calls as usize % self.state.records.len();
            self.state.records[place] = record;
            if full {
                self.keep()?;
            }
        }
        Ok(())
    }

    /// Waits until processes that have ended are gone for Linux too, and their files closed.
    fn bury(&mut self) {
        let kernel = &self.state.kernel;
        let alive = |child: &Pid| {
            kernel.processes[kernel.places()]
                .iter()
                .any(|p| p.life == Life::Alive && p.real == child.as_raw() as u32)
        };
        self.children.0.retain(|child| alive(child) || birth::wait(*child).is_err());
    }

    /// Takes the calls out of the ring.
    fn keep(&mut self) -> io::Result<()> {
        let ring = self.state.records.len() as u64;
        if let Some(calls) = &mut self.calls {
            for call in self.kept + 1..=self.state.kernel.calls {
                calls.add(&self.state.records[(call % ring) as usize])?;
            }
        }
        self.kept = self.state.kernel.calls;
        Ok(())
    }
}

/// Read while others run: only whether it changes matters.
fn calls_so_far(state: &State) -> u64 {
    // SAFETY: the counter is mapped and aligned. The read is volatile because other processes write it.
    unsafe { (&raw const state.kernel.calls).read_volatile() }
}

fn futex(word: &AtomicU32, operation: i32, value: u32, limit: Option<Duration>) {
    let limit =
        limit.map(|l| libc::timespec { tv_sec: l.as_secs() as i64, tv_nsec: i64::from(l.subsec_nanos()) });
    let limit = limit.as_ref().map_or(std::ptr::null(), std::ptr::from_ref);
    // SAFETY: the word and the time live through the call. Whatever ends it, the word is looked at again.
    unsafe { libc::syscall(libc::SYS_futex, word.as_ptr(), operation, value, limit) };
}
