//! Faults inside a node's programs, for providers that see every system call: failpoints and thread schedules.
//!
//! These types connect squall's own faults to its own providers. They are not part of the stable API.

use std::time::Duration;

use crate::Error;

/// What a failpoint does when it fires. Threads are held until it is disarmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Holds every thread of the node.
    Freeze,
    /// Holds the thread that has reached the failpoint.
    Hold,
    /// The file operation fails with `EIO`.
    InputOutput,
    /// The file operation fails with `ENOSPC`.
    NoSpace,
}

/// A place between two operations of a thread, each written like `write state` or `send client`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Point {
    /// The last operation.
    pub after: Option<String>,
    /// The next operation, optionally with its caller: `write state @1a2b3c`. Without it, the place is where `after` returns.
    pub before: Option<String>,
}

/// A failpoint that fires once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failpoint {
    /// What it does.
    pub effect: Effect,
    /// Where it fires; at a random site if this names no operation.
    pub point: Point,
    /// The mean time until it fires at a random site.
    pub mean: Duration,
}

/// A kind of thread schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// Threads are stalled between instructions.
    Preempt,
    /// Threads are stalled at system calls.
    Stall,
    /// Threads run by random priorities that change rarely.
    Priorities,
    /// Threads switch at every system call.
    Switch,
}

/// What thread schedules have done to a node so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stalls {
    /// How often a thread was stalled.
    pub count: u64,
    /// How many of these stalls were between two instructions.
    pub preemptions: u64,
    /// Their total length.
    pub time: Duration,
}

/// Control over the system calls and threads of one node.
pub trait Interceptor: Send + Sync + std::fmt::Debug {
    /// Multiplies the chance that random failpoints fire at a site, on all nodes.
    fn weigh(&self, site: &str, weight: f64) -> Result<(), Error>;

    /// Arms a failpoint, and returns its handle.
    fn arm(&self, failpoint: &Failpoint) -> Result<u64, Error>;

    /// Where a failpoint has fired, and how long ago.
    fn fired(&self, handle: u64) -> Result<Option<(Point, Duration)>, Error>;

    /// Removes a failpoint, and releases the threads that it holds.
    fn disarm(&self, handle: u64) -> Result<(), Error>;

    /// Starts a schedule, in addition to those that are active. No stall is longer than `longest`.
    fn begin_schedule(&self, schedule: Schedule, longest: Duration) -> Result<(), Error>;

    /// Undoes one [`Interceptor::begin_schedule`].
    fn end_schedule(&self, schedule: Schedule) -> Result<(), Error>;

    /// What schedules have done so far.
    fn stalls(&self) -> Result<Stalls, Error>;

    /// Whether the injection with this id takes place. An experiment leaves some out, and the run is the same until then.
    fn permits(&self, _injection: u32) -> Result<bool, Error> {
        Ok(true)
    }
}
