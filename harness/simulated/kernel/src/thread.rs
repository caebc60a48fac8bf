//! Threads and processes as the simulated kernel keeps them.

use crate::NEVER;
use crate::identity::Identity;
use crate::limits::Limits;
use crate::priority::Priority;
use crate::signal::Queue;

/// What a thread does.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The place is free.
    Free,
    /// It runs, or would if it had the processor.
    Runnable,
    /// It waits.
    Waiting,
    /// It ended, but the shim still runs on its stack.
    Leaving,
}

/// What a thread waits for. Its `key` says which.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// A time only.
    Sleep,
    /// A futex, by its address.
    Futex,
    /// A change of a file.
    File,
    /// A change of any file.
    Poll,
    /// A change of a file that an epoll instance watches.
    Epoll,
    /// The end of a child.
    Child,
    /// That a child, by its process's place, gives back the memory that it was lent. No signal ends this.
    Exec,
    /// A signal. The key is the set that `sigtimedwait` takes.
    Signal,
    /// A System V semaphore.
    Semaphore,
    /// A slow disk. No signal ends this. The key is what the call returns.
    Disk,
    /// A disk that flushes a file. As [`Wait::Disk`].
    Flush,
    /// A file lock. The key is the place of the process that holds it, or 0.
    Lock,
}

/// What ended a wait.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Woken {
    /// Nothing yet.
    Not,
    /// What it waited for, or something like it.
    Event,
    /// Its time.
    Timeout,
    /// A signal that has a handler.
    Signal,
}

/// A thread. All zero is a free place.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Thread {
    /// What it does.
    pub state: State,
    pub(crate) wait: Wait,
    pub(crate) woken: Woken,
    /// Whether its call is tried again after a wait.
    pub(crate) resumed: bool,
    /// Whether `kept` comes back into force when its signals are delivered.
    pub(crate) keeps: bool,
    /// Whether the futex that it waits for may be shared with other processes.
    pub(crate) shares_futex: bool,
    /// For the shim: whether it is reading or writing a signal frame, where a bad address is fatal.
    pub framing: bool,
    pub(crate) priority: Priority,
    /// Its name, for messages.
    pub name: crate::Text<16>,
    /// How many system calls it has made.
    pub(crate) calls: u64,
    /// The count of calls at its last `sched_yield`, and how many of those came in a row.
    pub(crate) yields: [u64; 2],
    /// The head of its list of robust futexes.
    pub(crate) robust: u64,
    /// Pending signals of its process that it was chosen to take.
    pub(crate) assigned: u64,
    /// Its process, by place.
    pub process: u16,
    /// Its id, as programs see it.
    pub id: u32,
    pub(crate) bits: u32,
    pub(crate) key: u64,
    pub(crate) until: u64,
    pub(crate) order: u64,
    /// When it was last given the processor.
    pub since: u64,
    /// When its current system call began.
    pub(crate) entered: u64,
    /// Signals that it blocks, and those that are pending for it.
    pub blocked: u64,
    pub(crate) pending: u64,
    pub(crate) kept: u64,
    /// The stack for its signal handlers: start and length.
    pub alternate: [u64; 2],
    /// Written 0 and woken when it ends.
    pub(crate) clear: u64,
    /// Where its id is to be written before it runs.
    pub announce: u64,
    /// For the shim: the top of its stack there, its stack pointer there, and its thread pointer, while it does not run.
    pub stack: u64,
    /// See `stack`.
    pub saved: u64,
    /// See `stack`.
    pub fs: u64,
}

impl Thread {
    pub(crate) const FREE: Thread = Thread {
        state: State::Free,
        wait: Wait::Sleep,
        woken: Woken::Not,
        resumed: false,
        keeps: false,
        shares_futex: false,
        framing: false,
        priority: Priority::DEFAULT,
        name: crate::Text::EMPTY,
        calls: 0,
        yields: [0; 2],
        robust: 0,
        assigned: 0,
        process: 0,
        id: 0,
        bits: 0,
        key: 0,
        until: 0,
        order: 0,
        since: 0,
        entered: 0,
        blocked: 0,
        pending: 0,
        kept: 0,
        alternate: [0; 2],
        clear: 0,
        announce: 0,
        stack: 0,
        saved: 0,
        fs: 0,
    };
}

/// What a program wants done at a signal, as `rt_sigaction` has it.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Action {
    /// 0 for the default, 1 to ignore it, else a function.
    pub handler: u64,
    /// `SA_...`
    pub flags: u64,
    /// Where the handler returns to.
    pub restorer: u64,
    /// What is blocked meanwhile.
    pub mask: u64,
}

/// How far a process has got.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Life {
    /// The place is free.
    Free,
    /// It lives.
    Alive,
    /// It ended, and its parent has not asked yet.
    Ended,
}

/// Where the shim has put the code that patched call sites jump to.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Island {
    /// Its address, 0 if there is none.
    pub at: u64,
    /// How many places of it are taken.
    pub used: u64,
}

/// A process. All zero is a free place.
#[repr(C)]
#[derive(Debug)]
pub struct Process {
    /// How far it has got.
    pub life: Life,
    /// Whether SIGSTOP holds it.
    pub stopped: bool,
    /// Its host, see [`crate::address`].
    pub host: u8,
    /// The signal that it gets when its parent ends; 0 for none.
    pub(crate) bereaved: u8,
    pub(crate) parent: u16,
    pub(crate) threads: u32,
    /// The thread that is leaving; 0 for none.
    pub(crate) leaving: u16,
    /// Its id, as programs see it.
    pub id: u32,
    /// The name of its program, for messages.
    pub name: crate::Text<16>,
    /// Its id for Linux.
    pub real: u32,
    /// How it ended, as `wait4` says it.
    pub status: u32,
    /// The wait status of its last stop or continuation, until its parent has asked; otherwise 0.
    pub(crate) change: u32,
    pub(crate) group: u32,
    pub(crate) session: u32,
    /// Whether it has called `execve`.
    pub(crate) executed: bool,
    /// Whether it adopts the orphans among its descendants.
    pub(crate) subreaper: bool,
    pub(crate) undumpable: bool,
    /// Whether it is a program of its node, or descends from one.
    pub(crate) is_of_program: bool,
    /// Whether the crashes of its children are noted.
    pub(crate) is_watched: bool,
    /// Whether it is a shell's background job or an orphan, so that nobody looks at its exit code.
    pub(crate) is_unattended: bool,
    /// The id of the program or command from which it descends, and when that was started.
    pub(crate) origin: u32,
    pub(crate) origin_born: u64,
    pub(crate) born: u64,
    /// When it failed, until that is entered; otherwise 0.
    pub(crate) failed_at: u64,
    /// The system calls of its threads that have ended, and the processor time of the children that it has waited for.
    pub(crate) calls: u64,
    pub(crate) children_time: u64,
    /// The bytes of memory that it has asked for. Unlike its resident size, they are the same on every machine.
    pub(crate) allocated: u64,
    pub(crate) identity: Identity,
    /// Segments of shared memory that it has, a bit each.
    pub(crate) segments: u32,
    /// Whether its end is told only to a parent that waits for such children, as Linux has it for those that send no SIGCHLD.
    pub quiet: bool,
    /// Whether its memory is its parent's, until it becomes another program: see `vfork`.
    pub borrows: bool,
    pub(crate) pending: u64,
    pub(crate) queue: Queue,
    pub(crate) limits: Limits,
    pub(crate) actions: [Action; 65],
    /// For the shim.
    pub islands: [Island; 8],
}

impl Process {
    pub(crate) const FREE: Process = Process {
        life: Life::Free,
        stopped: false,
        host: 0,
        bereaved: 0,
        parent: 0,
        threads: 0,
        leaving: 0,
        id: 0,
        name: crate::Text::EMPTY,
        real: 0,
        status: 0,
        change: 0,
        group: 0,
        session: 0,
        executed: false,
        subreaper: false,
        undumpable: false,
        calls: 0,
        children_time: 0,
        allocated: 0,
        is_of_program: false,
        is_watched: false,
        is_unattended: false,
        origin: 0,
        origin_born: 0,
        born: 0,
        failed_at: 0,
        identity: Identity::ROOT,
        segments: 0,
        quiet: false,
        borrows: false,
        pending: 0,
        queue: Queue::EMPTY,
        limits: [[0; 2]; 16],
        actions: [Action { handler: 0, flags: 0, restorer: 0, mask: 0 }; 65],
        islands: [Island { at: 0, used: 0 }; 8],
    };
}

/// So long after `now`, unless that is as good as never.
pub(crate) fn after(now: u64, nanos: u64) -> u64 {
    if nanos >= NEVER / 4 { NEVER } else { now + nanos }
}
