//! Failpoints in unmodified programs.
//!
//! An [`Operation`] is a call by which a node uses its files or its connections. A [`Site`] is a place in a
//! program where it makes one. The kernel counts the sites of all nodes. The engine arms a [`Trigger`] on a node, which
//! fires once, at a named or a random site.

mod caller;
mod names;
mod operation;
mod sites;
#[cfg(test)]
mod tests;
mod trigger;

pub(crate) use caller::is_readable;
pub use operation::{Operation, Verb};
pub use sites::{Site, Tally, key_of};
pub use trigger::{Effect, Hit, Trigger};

use crate::{Call, Kernel, Program, THREADS, address, errno, numbers as nr};
use names::Names;
use sites::Sites;
use trigger::{SLOTS, Slot};

/// The first argument of [`crate::own::POINTS`]. The comments list the other arguments.
pub mod request {
    /// Arms a trigger: the node, the address of a [`super::Trigger`] as bytes. Returns its slot.
    pub const ARM: u64 = 0;
    /// Whether a trigger has fired: its slot, where to write the [`super::Hit`] as bytes. Returns 0 or 1.
    pub const POLL: u64 = 1;
    /// Removes a trigger and releases the threads that it holds: its slot.
    pub const DISARM: u64 = 2;
    /// Sets the weight of a site: its key, the weight in thousandths.
    pub const WEIGH: u64 = 3;
    /// Starts a thread schedule: the node, the [`crate::Mode`], the longest stall in nanoseconds.
    pub const SCHEDULE: u64 = 4;
    /// Ends one: the node, the [`crate::Mode`].
    pub const UNSCHEDULE: u64 = 5;
    /// Reads what schedules did: the node, where to write the numbers of stalls, preemptions and stalled nanoseconds.
    pub const SCHEDULED: u64 = 6;
}

/// The latest operations of a thread.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Trail {
    /// The thread's id, because places of threads are reused.
    thread: u32,
    previous: Operation,
    /// The operation in progress, and the place of its site in the table.
    current: Operation,
    site: u16,
    /// The slot, plus one, of a trigger that fires when the operation returns.
    waiting: u8,
    /// Whether no thread has reached that site before.
    is_first: bool,
}

impl Trail {
    const NONE: Trail = Trail {
        thread: 0,
        previous: Operation::NONE,
        current: Operation::NONE,
        site: 0,
        waiting: 0,
        is_first: false,
    };
}

/// The state of all failpoints.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Points {
    names: Names,
    sites: Sites,
    trails: [Trail; THREADS],
    slots: [Slot; SLOTS],
}

impl Points {
    pub const ZERO: Points = Points {
        names: Names::ZERO,
        sites: Sites::ZERO,
        trails: [Trail::NONE; THREADS],
        slots: [Slot::FREE; SLOTS],
    };
}

/// What happens to a call before it is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Before {
    /// Nothing.
    Proceed,
    /// The thread is held: others run first.
    Held,
    /// The call is not carried out, and returns this error.
    Fail(i64),
}

impl Kernel {
    /// The node of the running thread; `None` for the engine and its clients.
    pub(crate) fn running_node(&self) -> Option<usize> {
        Some(usize::from(self.processes[self.process()].host)).filter(|host| *host < address::NODES)
    }

    fn trail(&mut self) -> &mut Trail {
        let id = self.me().id;
        let trail = &mut self.points.trails[self.current as usize];
        if trail.thread != id {
            *trail = Trail { thread: id, ..Trail::NONE };
        }
        trail
    }

    /// Counts the site of a call that begins, and fires a trigger there. `stack` is the stack and frame pointer.
    pub fn before_call<P: Program>(&mut self, call: &Call, stack: [u64; 2], program: &mut P) -> Before {
        let Some(node) = self.running_node() else { return Before::Proceed };
        self.inherit_names();
        let operation = self.operation(call, program);
        let trail = self.trail();
        (trail.current, trail.waiting, trail.is_first) = (operation, 0, false);
        if operation.verb == Verb::None {
            return Before::Proceed;
        }
        let previous = if operation.verb.is_input() { Operation::NONE } else { trail.previous };
        if operation.verb == Verb::Write {
            self.points.names.mark_written(operation.name);
        }
        let caller = if operation.verb == Verb::Send { 0 } else { caller::digest(stack, program) };
        let site = Site::new(previous, operation, caller);
        let (place, last) = self.points.sites.reach(site, node, self.now);
        self.trail().site = place;
        self.trail().is_first = self.points.sites.at(place).count == 1;
        self.fire_before(node, &site, last)
    }

    /// Notes the result of a call. True: others run first, such as when a trigger holds the thread.
    pub fn after_call<P: Program>(&mut self, call: &Call, result: i64, program: &mut P) -> bool {
        if call.number == nr::FUTEX {
            return self.has_favourite();
        }
        let Some(node) = self.running_node() else { return false };
        if result < 0 {
            return false;
        }
        self.update_names(call, result as u64, program);
        if self.trail().current.verb == Verb::None {
            return false;
        }
        let held = self.fire_after(node);
        let trail = self.trail();
        let made = core::mem::replace(&mut trail.current, Operation::NONE);
        // Stored campaigns name a point by the previous change or send, whatever was read in between.
        if !made.verb.is_input() {
            trail.previous = made;
        }
        held
    }

    /// The site of the running thread's call, if no thread has reached it before. A send has none here, because its site
    /// stands for many functions.
    #[doc(hidden)]
    pub fn new_site(&self) -> Option<&Site> {
        let (trail, thread) =
            (&self.points.trails[self.current as usize], &self.threads[self.current as usize]);
        let is_new = trail.is_first && trail.thread == thread.id && trail.current.verb != Verb::Send;
        is_new.then(|| &self.points.sites.at(trail.site).site)
    }

    /// The sites that nodes have reached.
    pub fn sites(&self) -> impl Iterator<Item = &Tally> {
        self.points.sites.reached()
    }

    /// Answers [`crate::own::POINTS`].
    pub(crate) fn points_call<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [what, a, b, c, ..] = args;
        let (is_node, is_slot) = (a < address::NODES as u64, a < SLOTS as u64);
        match what {
            request::ARM if is_node => {
                let mut bytes = [0; Trigger::LEN];
                program.read(b, &mut bytes);
                self.arm_trigger(a as usize, Trigger::from_bytes(&bytes))
            }
            request::POLL if is_slot => self.hit_of(a as usize).map_or(0, |hit| {
                program.write(b, &hit.to_bytes());
                1
            }),
            request::DISARM if is_slot => {
                self.disarm_trigger(a as usize);
                0
            }
            request::WEIGH => {
                self.points.sites.weigh(a, b);
                0
            }
            request::SCHEDULE if is_node => self.begin_schedule(a as usize, b, c),
            request::UNSCHEDULE if is_node => self.end_schedule(a as usize, b),
            request::SCHEDULED if is_node => {
                program.put_u64(b, &self.scheduled(a as usize));
                0
            }
            _ => errno::EINVAL,
        }
    }
}
