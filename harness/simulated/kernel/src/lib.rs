//! The simulated kernel: scheduler, clock, futexes, network, epoll, signals and processes of a deterministic simulation.
//!
//! Compiled twice: by cargo for the harness and its tests, and by the build script of `squall-simulated` into the shim
//! that lies in every simulated process. All of it is one value in memory that they share, [`Shared`]. Exactly one thread
//! uses it at a time, so there are no locks. It allocates nothing, and all zero bytes are a valid state of everything.
//!
//! It never switches a stack itself. A call that has to wait returns [`Step::Wait`]: the shim lets another thread run
//! ([`Kernel::pick`]), and when the caller's turn comes again, tries the call again ([`Kernel::again`]).
#![cfg_attr(not(released), doc = "\nThis crate is internal.")]
// `--lib` and `--all-targets` would build the unit tests in `../released` too.
#![cfg(not(all(test, released)))]
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]
#[cfg(test)]
extern crate std;

#[doc(hidden)]
pub mod activity;
pub mod address;
mod alarms;
#[doc(hidden)]
pub mod arch;
mod bits;
mod call;
mod children;
mod clock;
mod container;
mod cpuid;
mod crashes;
mod datagram;
mod descriptors;
pub mod disk;
mod end;
mod epoll;
pub mod errno;
mod event;
#[cfg(not(released))]
mod exchanged;
mod exec;
mod failures;
mod file;
#[doc(hidden)]
pub mod files;
mod futex;
mod identity;
mod kernel;
mod layout;
mod limits;
#[cfg(test)]
mod link_contract;
mod links;
mod named;
mod netlink;
pub mod numbers;
mod options;
pub mod points;
mod poll;
mod priority;
mod process;
mod program;
mod queue;
mod random;
mod schedule;
pub mod segments;
mod semaphores;
mod shared;
mod shortage;
mod signal;
mod signalfd;
mod sockaddr;
mod socket;
mod stream;
mod streams;
pub mod table;
mod tcp;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod thread;
mod timers;
mod traffic;
mod unsupported;
mod waits;
mod wall;
mod watch;

pub use bits::Bits;
#[doc(hidden)]
pub use container::MainProgram;
pub use cpuid::Cpuid;
#[cfg(not(released))]
pub use exchanged::{Change, Record};
pub use file::RESERVED;
pub use files::{FOLDER, PATH_MAX};
pub use kernel::{Ask, Kernel, Step};
pub use layout::{CODE, STATE};
pub use limits::STACK_LIMIT;
pub use links::{Counters, Links};
pub use program::{Call, Program};
pub use random::Random;
pub use schedule::{Mode, Position, Stepped};
pub use shared::{Message, Shared, Stack, Vectors};
pub use signal::{Delivery, Info};
pub use socket::ListedSocket;
#[cfg(released)]
pub use squall_kernel::{Change, Record};
pub use squall_link::{Policy, Shape};
#[doc(hidden)]
pub use stream::{LostReply, ReplyRule};
pub use thread::{Action, Island, Life, Process, State, Thread};
pub use timers::Timers;
#[doc(hidden)]
pub use traffic::{Happened, TrafficEvent, TrafficEvents};
pub use unsupported::{Text, Use, Uses};
pub use wall::{TRUE_RATE, Wall};
pub use watch::Watch;

/// A time that does not come.
pub const NEVER: u64 = u64::MAX;
/// The wall clock's time when a simulation's monotonic clock stands at 0: 14 November 2023.
pub const EPOCH: u64 = 1_700_000_000_000_000_000;
/// When a simulation begins, by its monotonic clock.
pub const BEGIN: u64 = 1_000_000_000;

/// Threads that there can be.
pub const THREADS: usize = if cfg!(released) { 1024 } else { 4096 };
/// Processes that there can be.
pub const PROCESSES: usize = if cfg!(any(released, test)) { 128 } else { 1024 };
/// Descriptors of a process.
pub const DESCRIPTORS: usize = if cfg!(test) { 1024 } else { 16384 };
/// Simulated files (sockets, pipes, timers and the like) that there can be. Tests make do with fewer.
pub const FILES: usize = if cfg!(test) { 64 } else { 16384 };
/// Bytes under way to one end of a connection or pipe.
pub const BUFFER: usize = if cfg!(test) { 1 << 16 } else { 1 << 18 };
/// System calls that are kept until the harness takes them.
pub const RECORDS: usize = if cfg!(test) { 64 } else { 1 << 15 };

/// The system calls by which a simulated program reaches the simulation itself.
pub mod own {
    /// Starts a program: a message in memory and its length. Returns the process's id.
    pub const START: u64 = 0x5351_0000;
    /// Sets a link's policy: from, to (see [`crate::address`]), a [`crate::Policy`] as numbers.
    pub const SET_LINK: u64 = 0x5351_0001;
    /// Reads a link's counters: from, to, where to.
    pub const READ_LINK: u64 = 0x5351_0002;
    /// Whether a process, by its id, is stopped: 0 or 1.
    pub const IS_STOPPED: u64 = 0x5351_0003;
    /// Sends every process of a node a signal: the node's place and the signal. Returns how many there are.
    pub const SIGNAL_NODE: u64 = 0x5351_0004;
    /// Asks something of a disk: a message in memory and its length, where the answer goes and how much room there is. Returns
    /// the answer's length.
    pub const DISK: u64 = 0x5351_0005;
    /// Changes a node's wall clock: the node's place, a [`crate::Change`] and its value.
    pub const SET_CLOCK: u64 = 0x5351_0006;
    /// Reads it: the node's place, where to; see [`crate::Wall::numbers`].
    pub const READ_CLOCK: u64 = 0x5351_0007;
    /// Sets the policy of one port of a link: from, to, a [`crate::Policy`] as numbers or 0 to remove it, the port.
    pub const SET_PORT: u64 = 0x5351_0008;
    /// Adds a rule for lost replies: the fault's id and a [`crate::ReplyRule`].
    pub const LOSE_REPLIES: u64 = 0x5351_0009;
    /// Replaces the [`crate::ReplyRule`] for wrong answers. Returns how many replies the last one has changed.
    #[doc(hidden)]
    pub const FALSIFY_REPLIES: u64 = 0x5351_0018;
    /// Removes the rules of a fault, by its id. Returns how many replies were lost.
    pub const KEEP_REPLIES: u64 = 0x5351_000a;
    /// Returns how many connections were established over a link: from, to.
    pub const ACCEPTED: u64 = 0x5351_000b;
    /// How many connections of a directed link's sender were refused or reset: from, to, and room for the five counts of HTTP
    /// statuses that it has got.
    #[doc(hidden)]
    pub const BROKEN: u64 = 0x5351_0060;
    /// Forgets connections: from and to in 32 bits each, a port or 0, their least idle time, whether to reset. Returns how many.
    #[doc(hidden)]
    pub const FORGET: u64 = 0x5351_0030;
    /// Diverts connections: the descriptor of a listener for their halves, and an endpoint that is spared.
    #[doc(hidden)]
    pub const DIVERT: u64 = 0x5351_0031;
    /// Moves the date of all programs but the first by so many nanoseconds.
    #[doc(hidden)]
    pub const SET_DATE: u64 = 0x5351_0032;
    /// Kills a descendant of a process: its id, a number that selects one, the size of a small process, and 16 bytes for the victim's name.
    /// Returns 1 if there was any. Without those bytes it kills none, and returns the id of that member of its living family, orphans included, or 0 after the last.
    #[doc(hidden)]
    pub const KILL_CHILD: u64 = 0x5351_0033;
    /// Limits the descriptors of a process and its descendants: its id, and how many more they may open.
    #[doc(hidden)]
    pub const LIMIT_DESCRIPTORS: u64 = 0x5351_0034;
    /// Returns how many calls have failed for that on a node: its place, and whether the limits end.
    #[doc(hidden)]
    pub const LACKED_DESCRIPTORS: u64 = 0x5351_0035;
    /// Takes a crash of a program's descendant: the node's place, 16 bytes for its name, and 8 for its age in nanoseconds.
    /// Returns its signal, or 0 if there is none.
    #[doc(hidden)]
    pub const TAKE_CRASH: u64 = 0x5351_0036;
    /// Returns the nanoseconds until each connection of a node that waits after a timeout has tried again: the node's place.
    #[doc(hidden)]
    pub const BACKOFF: u64 = 0x5351_0037;
    /// Takes another failure of a program's descendant: the node's place, 16 bytes for its name, and five numbers: its age in nanoseconds,
    /// its kind (0 for a short copy, 1 for a short command, 2 for a worker), the id and the age of its program, and its count.
    /// Returns its wait status, or 0 if there is none.
    #[doc(hidden)]
    pub const TAKE_FAILURE: u64 = 0x5351_0038;
    /// Controls failpoints and thread schedules: a [`crate::points::request`] and its arguments.
    pub const POINTS: u64 = 0x5351_0020;
}
