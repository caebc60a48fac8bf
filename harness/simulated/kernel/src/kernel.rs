//! The state of a simulation, and whose turn it is.

use crate::alarms::{ALARMS, Alarm};
use crate::container::Container;
use crate::crashes::Crashes;
use crate::disk::Touched;
use crate::failures::Failures;
use crate::file::{File, Rings, Tables};
use crate::files::{FileSystem, PATH_MAX};
use crate::points::Points;
use crate::schedule::Scheduler;
use crate::segments::{SEGMENTS, Segment};
use crate::semaphores::Semaphores;
use crate::streams::Streams;
use crate::thread::{Life, Process, State, Thread, Wait, Woken};
use crate::waits::Waits;
use crate::{
    BEGIN, Bits, Call, FILES, Links, NEVER, PROCESSES, Program, Record, THREADS, Timers, Wall, address,
    errno, numbers as nr,
};

/// What the shim does after a call, or an attempt at it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Returns this to the program.
    Done(i64),
    /// Lets others run until it is the thread's turn again, then asks [`Kernel::again`].
    Wait,
    /// Lets others have a turn, then returns 0.
    Yield,
    /// Makes a thread, as `clone` was asked to.
    Clone,
    /// Makes a process, as `clone` was asked to with these flags.
    Fork(u64),
    /// Becomes another program, as `execve` was asked to.
    Exec,
    /// The thread is gone: others run.
    Gone,
    /// The process is gone: it ends for Linux too, by this exit code.
    Exit(u64),
    /// The harness does it, and leaves the result in [`Kernel::answer`].
    Harness,
    /// The harness hears of it, answers there, and [`Kernel::at_disk`] goes on.
    Disk,
    /// Back to where a signal interrupted the program.
    SignalReturn,
    /// No dispatcher handles the call: [`crate::table`] answers it. The shim never gets this.
    Unknown,
}

/// Why the harness has the word.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    /// It does not, or only begins.
    Nothing,
    /// The ring of records is full.
    Records,
    /// The message asks for a program to be started.
    Start,
    /// The message asks something of a node's disk, and the answer is to be one.
    Disk,
    /// The running thread is about to change its node's disk: see [`Kernel::touched`].
    Touched,
    /// The running thread has made a process.
    Forked,
    /// The running thread's process is about to become another program.
    Exec,
    /// The running thread's process has ended.
    Ended,
    /// Nobody can run, and no time will change that.
    Deadlock,
    /// Something that the simulation cannot do: the message says what.
    Trouble,
}

/// The simulated kernel.
#[repr(C)]
#[derive(Debug)]
pub struct Kernel {
    /// The run's folder on the machine, with its last slash, ended by a zero.
    pub folder: [u8; PATH_MAX],
    /// Virtual time: nanoseconds of the monotonic clock.
    pub now: u64,
    /// A digest of every call so far and of all bytes sent.
    pub hash: u64,
    /// How many calls have returned.
    pub calls: u64,
    /// The harness sets this to `calls` when the running thread has computed for so long that it must be preempted.
    pub overdue: u64,
    /// How often another process got its turn, and how often another thread of the same one.
    pub switches: [u64; 2],
    /// Why the harness has the word.
    pub ask: Ask,
    /// What the harness says to [`Step::Harness`]. At [`Ask::Forked`]: the new process's id for Linux.
    pub answer: i64,
    /// Nodes whose disks are watched, a bit each.
    pub disks: u32,
    /// What the running thread is about to do to one.
    pub touched: Touched,
    /// The running thread, by place.
    pub current: u16,
    /// What programs have asked for that is not simulated.
    pub uses: crate::Uses,
    /// What `cpuid` answers.
    pub cpuid: crate::Cpuid,
    /// The size of the machine's pages.
    #[doc(hidden)]
    pub page_size: u64,
    pub(crate) alarms: [Alarm; ALARMS],
    pub(crate) semaphores: Semaphores,
    /// The highest place that a process has had.
    pub(crate) last_place: usize,
    /// The highest place that a thread has had.
    pub(crate) last_thread: usize,
    last_id: u32,
    order: u64,
    pub(crate) streams: Streams,
    pub(crate) scheduler: Scheduler,
    pub(crate) points: Points,
    pub(crate) waits: Waits,
    pub(crate) crashes: Crashes,
    pub(crate) failures: Failures,
    /// What the harness wants to see.
    pub watch: crate::Watch,
    /// All threads; place 0 stays free.
    pub threads: [Thread; THREADS],
    pub(crate) runnable: Bits,
    /// Threads that wait for files, and for futexes.
    pub(crate) on_files: Bits,
    pub(crate) on_futexes: Bits,
    pub(crate) owned: [Bits; PROCESSES],
    /// All processes; place 0 is the harness.
    pub processes: [Process; PROCESSES],
    pub(crate) timers: Timers,
    /// The network between hosts.
    pub links: Links,
    /// Who has which address.
    #[doc(hidden)]
    pub addresses: address::Addresses,
    pub(crate) containers: [Container; address::NODES],
    pub(crate) replies: crate::stream::Replies,
    pub(crate) diversion: crate::stream::Diversion,
    pub(crate) shortage: crate::shortage::Shortage,
    /// By how many nanoseconds the programs' date is moved.
    pub(crate) date: i64,
    pub(crate) walls: [Wall; address::NODES],
    pub(crate) segments: [Segment; SEGMENTS],
    pub(crate) tables: Tables,
    pub(crate) files: [File; FILES],
    pub(crate) buffers: Rings,
    /// Paths, inodes and file locks.
    pub fs: FileSystem,
    /// What the harness has yet to hear of the network and the disks.
    #[doc(hidden)]
    pub traffic: crate::TrafficEvents,
}

impl Kernel {
    /// What zeroed memory holds.
    pub const ZERO: Kernel = Kernel {
        folder: [0; PATH_MAX],
        now: 0,
        hash: 0,
        calls: 0,
        overdue: 0,
        switches: [0; 2],
        ask: Ask::Nothing,
        answer: 0,
        disks: 0,
        touched: Touched::NOT,
        current: 0,
        uses: crate::Uses::NONE,
        cpuid: crate::Cpuid::EMPTY,
        page_size: 0,
        alarms: [Alarm::FREE; ALARMS],
        semaphores: Semaphores::NONE,
        last_place: 0,
        last_thread: 0,
        last_id: 0,
        order: 0,
        streams: Streams::ZERO,
        scheduler: Scheduler::ZERO,
        points: Points::ZERO,
        waits: Waits::ZERO,
        crashes: Crashes::NONE,
        failures: Failures::NONE,
        watch: crate::Watch::NOTHING,
        threads: [Thread::FREE; THREADS],
        runnable: Bits::EMPTY,
        on_files: Bits::EMPTY,
        on_futexes: Bits::EMPTY,
        owned: [Bits::EMPTY; PROCESSES],
        processes: [Process::FREE; PROCESSES],
        timers: Timers::NONE,
        links: Links::CLEAR,
        addresses: address::Addresses::USUAL,
        containers: [Container::NONE; address::NODES],
        replies: crate::stream::Replies::NONE,
        diversion: crate::stream::Diversion::NONE,
        shortage: crate::shortage::Shortage::NONE,
        date: 0,
        walls: [Wall::RIGHT; address::NODES],
        segments: [Segment::FREE; SEGMENTS],
        tables: Tables::EMPTY,
        files: [File::FREE; FILES],
        buffers: Rings::EMPTY,
        fs: FileSystem::EMPTY,
        traffic: crate::TrafficEvents::NONE,
    };

    /// Makes zeroed memory the beginning of the simulation of this seed.
    pub fn begin(&mut self, seed: u64) {
        (self.now, self.page_size) = (BEGIN, 4096);
        self.streams.seed(seed);
        self.processes[0].life = Life::Alive;
    }

    /// The running thread.
    pub fn me(&mut self) -> &mut Thread {
        &mut self.threads[self.current as usize]
    }

    /// The running thread's process, by place.
    pub fn process(&self) -> usize {
        self.threads[self.current as usize].process as usize
    }

    pub(crate) fn mine(&mut self) -> &mut Process {
        &mut self.processes[self.process()]
    }

    /// A random number for a program.
    pub fn chance(&mut self) -> u64 {
        let host = self.mine().host;
        self.streams.programs(host).draw()
    }

    /// Mixes a value into the digest.
    pub(crate) fn mix(&mut self, value: u64) {
        self.hash = (self.hash ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.hash ^= self.hash >> 29;
    }

    /// A process with one thread, which is ready to run: its place and the thread's.
    pub fn spawn(&mut self, host: u8, parent: usize) -> Option<(usize, usize)> {
        let process = (1..PROCESSES).find(|&p| self.processes[p].life == Life::Free)?;
        let id = (self.last_id / 1000 + 1) * 1000;
        self.last_id = id - 1;
        self.last_place = self.last_place.max(process);
        let new = &mut self.processes[process];
        *new = Process::FREE;
        (new.life, new.host, new.parent) = (Life::Alive, host, parent as u16);
        (new.id, new.group, new.session, new.limits) = (id, id, id, crate::limits::DEFAULT);
        (new.origin, new.origin_born, new.born) = (id, self.now, self.now);
        let Some(thread) = self.thread(process) else {
            self.processes[process].life = Life::Free;
            return None;
        };
        Some((process, thread))
    }

    /// One more thread of a process.
    pub(crate) fn thread(&mut self, process: usize) -> Option<usize> {
        let place = (1..THREADS).find(|&t| self.threads[t].state == State::Free)?;
        self.last_id += 1;
        self.last_thread = self.last_thread.max(place);
        self.processes[process].threads += 1;
        self.threads[place] = Thread { process: process as u16, id: self.last_id, ..Thread::FREE };
        self.owned[process].set(place, true);
        self.let_run(place);
        Some(place)
    }

    fn let_run(&mut self, thread: usize) {
        self.threads[thread].state = State::Runnable;
        let held = self.processes[self.threads[thread].process as usize].stopped;
        self.runnable.set(thread, !held);
    }

    /// Holds a process, or lets it go on.
    pub(crate) fn hold(&mut self, process: usize, held: bool) {
        self.processes[process].stopped = held;
        let owned = self.owned[process];
        for thread in owned.iter().filter(|&t| self.threads[t].state == State::Runnable) {
            self.runnable.set(thread, !held);
        }
        owned.iter().filter(|_| held).for_each(|thread| self.interrupt_by_stop(thread));
    }

    /// Ends a thread. Its place is free once the shim is off its stack.
    pub(crate) fn bury(&mut self, thread: usize) {
        let process = self.threads[thread].process as usize;
        self.processes[process].threads -= 1;
        self.processes[process].calls += core::mem::take(&mut self.threads[thread].calls);
        self.processes[process].queue.retain(|_, to| to != thread);
        self.owned[process].set(thread, false);
        self.runnable.set(thread, false);
        self.still(thread);
        self.threads[thread].state = State::Leaving;
    }

    /// The running thread has the processor again, on a stack of its own. Returns the top of that.
    pub fn resume(&mut self) -> u64 {
        let left = core::mem::take(&mut self.mine().leaving) as usize;
        if left != 0 {
            self.threads[left].state = State::Free;
        }
        if !core::mem::take(&mut self.watch.looking) {
            self.me().since = self.now;
        }
        self.me().stack
    }

    fn still(&mut self, thread: usize) {
        self.timers.set(thread, NEVER);
        self.on_files.set(thread, false);
        self.on_futexes.set(thread, false);
    }

    /// The threads of a process.
    pub(crate) fn owned(&self, process: usize) -> Bits {
        self.owned[process]
    }

    /// Ends a thread's wait.
    pub(crate) fn wake(&mut self, thread: usize, why: Woken) {
        let patient = why == Woken::Signal
            && matches!(self.threads[thread].wait, Wait::Exec | Wait::Disk | Wait::Flush);
        if self.threads[thread].state == State::Waiting && !patient {
            self.threads[thread].woken = why;
            self.still(thread);
            self.let_run(thread);
        }
    }

    /// The running thread waits, until a time at most.
    pub(crate) fn wait(&mut self, wait: Wait, key: u64, until: u64) -> Step {
        if until > self.now {
            self.progresses();
        }
        self.count_wait(wait, until);
        self.order += 1;
        let (at, order) = (self.current as usize, self.order);
        let me = &mut self.threads[at];
        (me.state, me.woken) = (State::Waiting, Woken::Not);
        (me.wait, me.key, me.until, me.order) = (wait, key, until, order);
        self.runnable.set(at, false);
        self.on_files.set(at, matches!(wait, Wait::File | Wait::Poll | Wait::Epoll));
        self.on_futexes.set(at, wait == Wait::Futex);
        self.timers.set(at, until);
        if self.deliverable(at) != 0 {
            self.wake(at, Woken::Signal);
        }
        Step::Wait
    }

    /// Whether the call's time is up.
    pub(crate) fn late(&mut self, until: u64) -> bool {
        until <= self.now
    }

    /// Does everything that is due.
    pub(crate) fn fire(&mut self) {
        while let Some(slot) = self.timers.due(self.now) {
            if slot < THREADS {
                self.wake(slot, Woken::Timeout);
            } else if slot < THREADS + FILES {
                self.file_due(slot - THREADS);
            } else {
                self.alarm_due(slot - THREADS - FILES);
            }
        }
    }

    /// Tries a call again whose thread has waited.
    pub fn again<P: Program>(&mut self, call: &Call, program: &mut P) -> Step {
        self.me().resumed = true;
        match (self.me().wait, self.me().woken) {
            (_, Woken::Signal) => {
                self.sleep_interrupted(call, program);
                Step::Done(self.descriptor_interrupted(call, program).unwrap_or(errno::EINTR))
            }
            (wait @ (Wait::Disk | Wait::Flush), _) => self.disk_is_ready(wait == Wait::Flush),
            _ => self.carry_out(call, program),
        }
    }

    /// Records a call that returns. True: the ring of records is full, and the harness has to take them first.
    pub fn leave(&mut self, call: &Call, result: i64) -> (Record, bool) {
        self.calls += 1;
        self.me().calls += 1;
        self.track_progress(call, result);
        let mut args = [call.args[0], call.args[1], call.args[2]];
        // What is left in the other registers may come from the real machine.
        args[nr::arguments(call.number)..].fill(0);
        let [a, b, c] = args;
        let thread = self.me().id;
        let record = Record { time: self.now, thread, number: call.number as u32, args, result };
        for value in [call.number << 32 | u64::from(thread), a, b, c, result as u64, self.now] {
            self.mix(value);
        }
        (record, self.is_reported(call, result) || self.calls.is_multiple_of(crate::RECORDS as u64))
    }
}
