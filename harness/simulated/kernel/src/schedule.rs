//! The scheduler: which thread runs next, and when the running one is preempted.
//!
//! By default threads switch at input and output. `modes` has the adversarial schedules of the fault `threads`.

mod goroutines;
mod modes;
mod progress;
mod select;
mod spin;
mod stepping;
#[cfg(test)]
mod tests;

pub use modes::Mode;
pub use stepping::{Position, Stepped};

use crate::address::NODES;
use crate::thread::{Wait, Woken};
use crate::{Bits, Call, Kernel, NEVER, State, THREADS, numbers as nr};
use modes::NodeSchedule;
use progress::StuckThread;
use spin::Probe;
use stepping::Addresses;

/// What a system call takes of virtual time.
const CALL_COST: u64 = 1_000;
/// After so long at a stretch others get their turn, whatever the thread does.
const TURN: u64 = 2_000_000;
/// After so many discounted calls in a row a thread pays the full cost, or a loop of them would stop the clock.
const DISCOUNTS_MAX: u8 = 64;
/// A thread that reads the clock so often in a row is waiting actively. All hosts share the virtual time, so it must
/// not keep the turn: it is stalled after each batch of reads, for up to `STALL_FACTOR_MAX` times their usual cost.
const READS_PATIENCE: u32 = 1024;
const READS_BATCH: u32 = 64;
const STALL_FACTOR_MAX: u32 = 16;

/// What the scheduler knows of a thread.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Marks {
    /// The thread's id, because places of threads are reused.
    thread: u32,
    /// The trigger that has stalled it, or 0.
    holder: u8,
    /// Whether it is being single-stepped to see if it spins, and how often it did since its last call.
    probed: bool,
    spins: u8,
    /// Its discounted calls in a row.
    discounts: u8,
    /// Its clock reads in a row.
    reads: u32,
    /// Since it last made progress: its futile calls, the time of its first stall or 0, and whether it was preempted at
    /// an arbitrary instruction.
    polls: u32,
    stuck_since: u64,
    forced: bool,
    /// Since it last made progress: whether it has spun in a `select`.
    selects: bool,
    /// The generator that is held while it is probed, if any, and whether that has shown a cycle.
    generator: select::Generator,
    generator_cycled: bool,
    /// Whether a stop of its process has ended its current call.
    stopped_in_call: bool,
    /// Instructions until it is preempted; 0 if they are not counted.
    steps: u32,
    /// When its stall ends.
    until: u64,
    /// When its priority was last lowered; 0 for never.
    demoted: u64,
}

impl Marks {
    const NONE: Marks = Marks {
        thread: 0,
        holder: 0,
        probed: false,
        spins: 0,
        discounts: 0,
        reads: 0,
        polls: 0,
        stuck_since: 0,
        forced: false,
        selects: false,
        generator: select::Generator::NONE,
        generator_cycled: false,
        stopped_in_call: false,
        steps: 0,
        until: 0,
        demoted: 0,
    };
}

/// The scheduler's state.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// Threads that may not run, even if they are runnable.
    stalled: Bits,
    marks: [Marks; THREADS],
    nodes: [NodeSchedule; NODES],
    addresses: Addresses,
    probe: Probe,
    stuck: StuckThread,
    /// Whether each node has ever set a timer that sends a signal.
    has_alarms: [bool; NODES],
    /// The thread that runs next if it can; 0 for none.
    favourite: u16,
}

impl Scheduler {
    pub const ZERO: Scheduler = Scheduler {
        stalled: Bits::EMPTY,
        marks: [Marks::NONE; THREADS],
        nodes: [NodeSchedule::DEFAULT; NODES],
        addresses: Addresses::ZERO,
        probe: Probe::ZERO,
        stuck: StuckThread::NONE,
        has_alarms: [false; NODES],
        favourite: 0,
    };
}

impl Kernel {
    /// Whose turn it is, by the seed. Time passes only if nobody can run. `None` if nobody ever will.
    pub fn pick(&mut self) -> Option<usize> {
        loop {
            self.fire();
            let (ready, stall_ends) = self.ready_threads();
            let favourite = usize::from(core::mem::take(&mut self.scheduler.favourite));
            if favourite != 0 && ready.has(favourite) {
                return Some(favourite);
            }
            let count = ready.count() as u64;
            if count == 1 {
                return ready.iter().next();
            }
            if count > 0 {
                let (host, process) = (self.mine().host, self.process());
                let random = self.streams.threads(host);
                // Mostly a thread of the same process: that costs no system call.
                let own = ready.and(&self.owned[process]);
                let near = own.count() as u64;
                let drawn = match near > 0 && random.below(8) != 0 {
                    true => own.iter().nth(random.below(near) as usize),
                    false => ready.iter().nth(random.below(count) as usize),
                };
                return drawn.map(|thread| self.by_priority(thread, &ready));
            }
            match self.timers.next().min(stall_ends) {
                NEVER => return None,
                next => self.now = next,
            }
        }
    }

    /// Lets a thread that was just woken run first if it is a compiler of the JVM. The thread that needs the code may make
    /// no system call for a long time, and would interpret it meanwhile: that doubles the real time of a JVM's start.
    pub(crate) fn favour_if_compiler(&mut self, thread: usize) {
        if matches!(self.threads[thread].name.bytes(), b"C1 CompilerThre" | b"C2 CompilerThre") {
            self.scheduler.favourite = thread as u16;
        }
    }

    pub(crate) fn has_favourite(&self) -> bool {
        self.scheduler.favourite != 0
    }

    /// Accounts for a call that begins. True: others may go first.
    ///
    /// By default that happens at input and output only: within a runtime's own calls (clock, futexes, memory) the thread
    /// may hold a spin lock, and finding the threads that spin on it takes real time.
    pub fn enter(&mut self, call: &Call) -> bool {
        self.me().resumed = false;
        self.me().entered = self.now;
        self.note_ending(call);
        let discount = self.discounted_cost(call);
        self.end_stepping();
        let marks = self.marks(self.current as usize);
        (marks.spins, marks.stopped_in_call) = (0, false);
        marks.discounts = if discount.is_some() { marks.discounts.saturating_add(1) } else { 0 };
        marks.reads = if reads_clock(call.number) { marks.reads.saturating_add(1) } else { 0 };
        let (reads, waits_actively) = (marks.reads, marks.reads > READS_PATIENCE);
        let discount = discount.filter(|_| marks.discounts <= DISCOUNTS_MAX || waits_actively);
        self.now += discount.unwrap_or(CALL_COST);
        if self.timers.next() <= self.now {
            self.fire();
        }
        if matches!(call.number, nr::EXIT | nr::EXIT_GROUP | nr::RT_SIGRETURN) {
            return false;
        }
        if self.slows_polling() {
            return true;
        }
        if waits_actively && (reads.is_multiple_of(READS_BATCH) || reads == u32::MAX) {
            let factor = (reads / (16 * READS_PATIENCE)).clamp(1, STALL_FACTOR_MAX);
            self.stall(self.current as usize, self.now + u64::from(factor * READS_BATCH) * CALL_COST, 0);
            return true;
        }
        if discount.is_some() && !self.switches_at_every_call() {
            return false;
        }
        let long = self.now - self.me().since > TURN;
        let host = self.mine().host;
        self.interferes(long || call.number == nr::SCHED_YIELD)
            || long
            || (does_io(call.number) && self.streams.threads(host).below(8) == 0)
    }

    /// The cost of the calls that a log line makes. They take next to no time and draw no random number, so that adding a
    /// log line to a program does not change the run.
    fn discounted_cost(&self, call: &Call) -> Option<u64> {
        match call.number {
            // Programs rely on successive readings being different.
            number if reads_clock(number) => Some(1),
            nr::GETPID | nr::GETTID | nr::BRK | nr::MMAP | nr::MUNMAP | nr::MADVISE => Some(0),
            nr::WRITE | nr::WRITEV if matches!(call.args[0], 1 | 2) && self.file(call.args[0]) == 0 => {
                Some(0)
            }
            _ => None,
        }
    }

    fn marks(&mut self, thread: usize) -> &mut Marks {
        let id = self.threads[thread].id;
        let marks = &mut self.scheduler.marks[thread];
        if marks.thread != id {
            *marks = Marks { thread: id, ..Marks::NONE };
        }
        marks
    }

    /// Ends a thread's call if Linux fails it with EINTR after a stop, even without a handler; see signal(7).
    pub(crate) fn interrupt_by_stop(&mut self, thread: usize) {
        let it = &self.threads[thread];
        let is_interrupted = match it.wait {
            Wait::Epoll | Wait::Semaphore => true,
            // `sigtimedwait`, and a socket with a timeout.
            Wait::Signal => it.key != 0,
            Wait::File => it.until != NEVER,
            _ => false,
        };
        if is_interrupted && it.state == State::Waiting {
            self.marks(thread).stopped_in_call = true;
            self.wake(thread, Woken::Signal);
        }
    }

    /// Whether that has happened to the call that returns.
    #[doc(hidden)]
    pub fn was_stopped_in_call(&mut self) -> bool {
        self.marks(self.current as usize).stopped_in_call
    }

    /// Keeps a thread from running until a time, or until `holder` releases it.
    pub(crate) fn stall(&mut self, thread: usize, until: u64, holder: u8) {
        let marks = self.marks(thread);
        (marks.until, marks.holder) = (until, holder);
        self.scheduler.stalled.set(thread, true);
    }

    /// Ends the stalls of `holder`.
    pub(crate) fn end_stalls(&mut self, holder: u8) {
        let held = self.scheduler.marks.iter_mut().filter(|marks| marks.holder == holder);
        held.for_each(|marks| (marks.until, marks.holder) = (0, 0));
    }

    /// The runnable threads that are not stalled, and when the next stall ends.
    fn ready_threads(&mut self) -> (Bits, u64) {
        let (mut ready, mut next, stalled) = (self.runnable, NEVER, self.scheduler.stalled);
        for thread in stalled.iter() {
            let until = self.marks(thread).until;
            if until <= self.now || self.threads[thread].state == State::Free {
                self.scheduler.stalled.set(thread, false);
            } else {
                ready.set(thread, false);
                next = next.min(until);
            }
        }
        (ready, next)
    }
}

fn reads_clock(number: u64) -> bool {
    matches!(number, nr::CLOCK_GETTIME | nr::GETTIMEOFDAY | nr::TIME)
}

fn does_io(number: u64) -> bool {
    matches!(
        number,
        nr::READ
            | nr::WRITE
            | nr::READV
            | nr::WRITEV
            | nr::PREAD64
            | nr::PWRITE64
            | nr::SENDTO
            | nr::RECVFROM
            | nr::SENDMSG
            | nr::RECVMSG
            | nr::SENDMMSG
            | nr::RECVMMSG
            | nr::CONNECT
            | nr::ACCEPT4
            | nr::OPENAT
            | nr::CLOSE
            | nr::FSYNC
            | nr::FDATASYNC
    )
}
