//! Triggers: where they fire, and what they do to the thread or the node.

use super::Before;
use super::operation::{Operation, Verb};
use super::request;
use super::sites::{CERTAIN, Site};
use crate::{Call, Kernel, NEVER, errno, own};

/// Triggers that can be armed at a time.
pub(super) const SLOTS: usize = 128;
/// A random trigger fires after the operation, instead of before it, in one of so many cases.
const AFTERWARDS: u64 = 4;

/// What a trigger does. Threads are held until it is disarmed; the engine kills the node meanwhile if it wants to.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Holds every thread of the node.
    Freeze,
    /// Holds the thread at the site.
    Hold,
    /// The operation fails with `EIO`, an `accept` with `ENFILE`, and a `connect` with `EADDRNOTAVAIL`. Sends never fail.
    InputOutput,
    /// The operation fails with `ENOSPC`. Only those that need space fail.
    NoSpace,
}

impl Effect {
    fn error(self) -> Option<i64> {
        match self {
            Effect::Freeze | Effect::Hold => None,
            Effect::InputOutput => Some(errno::EIO),
            Effect::NoSpace => Some(errno::ENOSPC),
        }
    }

    /// Linux gives these errors of sockets before it touches the queue or the network, so nothing else changes.
    fn error_of(self, verb: Verb) -> Option<i64> {
        let of_sockets = [(Verb::Accept, errno::ENFILE), (Verb::Connect, errno::EADDRNOTAVAIL)];
        self.error().map(|usual| of_sockets.iter().find(|it| it.0 == verb).map_or(usual, |it| it.1))
    }

    fn applies_to(self, verb: Verb) -> bool {
        match self {
            Effect::Freeze | Effect::Hold => true,
            Effect::InputOutput => verb != Verb::Send,
            Effect::NoSpace => !matches!(verb, Verb::Send | Verb::Unlink),
        }
    }
}

/// A failpoint to be armed. Without `after` and `before` it fires at a random site.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// What it does.
    pub effect: Effect,
    /// The operation that the thread has made last. Without `before`, the trigger fires as soon as it returns.
    pub after: Operation,
    /// The operation that the thread is about to make.
    pub before: Operation,
    /// The caller of `before`, or 0 for any.
    pub caller: u32,
    /// The mean time until a random trigger fires at a regular site, in nanoseconds.
    pub mean: u64,
}

impl Trigger {
    /// Its length as bytes.
    pub const LEN: usize = 16 + 2 * Operation::LEN;

    /// For [`super::request::ARM`].
    pub fn to_bytes(&self) -> [u8; Trigger::LEN] {
        pack([self.mean, u64::from(self.caller) << 8 | self.effect as u64], [&self.after, &self.before])
    }

    /// Whether it draws its site. A plain `read` or `open` does, because the next one is nearly always the same.
    fn is_random(&self) -> bool {
        let Operation { verb, name } = self.before;
        let is_any_file = [Verb::Read, Verb::Open].contains(&verb) && name.is_none() && self.caller == 0;
        self.after.verb == Verb::None && (verb == Verb::None || is_any_file)
    }

    fn draws_from(&self, verb: Verb) -> bool {
        if self.before.verb == Verb::None { !verb.is_input() } else { verb == self.before.verb }
    }

    pub(super) fn from_bytes(bytes: &[u8; Trigger::LEN]) -> Trigger {
        let ([mean, rest], [after, before]) = unpack(bytes);
        let effects = [Effect::Freeze, Effect::Hold, Effect::InputOutput, Effect::NoSpace];
        Trigger { effect: effects[rest as usize % 4], after, before, caller: (rest >> 8) as u32, mean }
    }
}

/// Where a trigger has fired.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hit {
    /// The thread's last operation, if it has made one.
    pub after: Operation,
    /// The operation that it was about to make; none if the trigger fired when `after` returned.
    pub before: Operation,
    /// The caller of `before`, or 0 if it is not known.
    pub caller: u32,
    /// Nanoseconds since then.
    pub age: u64,
}

impl Hit {
    /// Its length as bytes.
    pub const LEN: usize = Trigger::LEN;

    pub(super) fn to_bytes(self) -> [u8; Hit::LEN] {
        pack([self.age, self.caller.into()], [&self.after, &self.before])
    }

    /// From [`super::request::POLL`].
    pub fn from_bytes(bytes: &[u8; Hit::LEN]) -> Hit {
        let ([age, caller], [after, before]) = unpack(bytes);
        Hit { after, before, caller: caller as u32, age }
    }
}

fn pack(numbers: [u64; 2], operations: [&Operation; 2]) -> [u8; Trigger::LEN] {
    let mut bytes = [0; Trigger::LEN];
    for n in 0..2 {
        bytes[8 * n..][..8].copy_from_slice(&numbers[n].to_le_bytes());
        operations[n].write(&mut bytes[16 + n * Operation::LEN..]);
    }
    bytes
}

fn unpack(bytes: &[u8; Trigger::LEN]) -> ([u64; 2], [Operation; 2]) {
    let number = |n: usize| u64::from_le_bytes(core::array::from_fn(|byte| bytes[8 * n + byte]));
    ([0, 1].map(number), [0, 1].map(|n| Operation::read(&bytes[16 + n * Operation::LEN..])))
}

#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Free,
    Armed,
    Fired,
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot {
    state: State,
    node: u8,
    /// The place of the thread that has fired it.
    thread: u16,
    /// When it entered its state.
    since: u64,
    /// See `Sites::competition`.
    competition: u64,
    trigger: Trigger,
    hit: Hit,
}

impl Slot {
    pub const FREE: Slot = {
        let none = Operation::NONE;
        Slot {
            state: State::Free,
            node: 0,
            thread: 0,
            since: 0,
            competition: 0,
            trigger: Trigger { effect: Effect::Freeze, after: none, before: none, caller: 0, mean: 0 },
            hit: Hit { after: none, before: none, caller: 0, age: 0 },
        }
    };

    fn is_armed_on(&self, node: usize) -> bool {
        self.state == State::Armed && usize::from(self.node) == node
    }
}

impl Kernel {
    pub(super) fn arm_trigger(&mut self, node: usize, trigger: Trigger) -> i64 {
        let Some(slot) = self.points.slots.iter().position(|slot| slot.state == State::Free) else {
            return errno::EAGAIN;
        };
        let (since, competition) =
            (self.now, self.points.sites.competition(node, |verb| trigger.draws_from(verb)));
        self.points.slots[slot] =
            Slot { state: State::Armed, node: node as u8, since, competition, trigger, ..Slot::FREE };
        slot as i64
    }

    pub(super) fn hit_of(&self, slot: usize) -> Option<Hit> {
        let slot = &self.points.slots[slot];
        (slot.state == State::Fired).then(|| Hit { age: self.now - slot.since, ..slot.hit })
    }

    /// If this call of the engine has learned of a hit that holds its thread: the thread's place, and since when.
    pub fn held_at_failpoint(&self, call: &Call, result: i64) -> Option<(usize, u64)> {
        let is_poll = call.number == own::POINTS && call.args[0] == request::POLL && result == 1;
        let slot = self.points.slots.get(call.args[1] as usize).filter(|_| is_poll)?;
        let is_held = slot.state == State::Fired && slot.trigger.effect.error().is_none();
        is_held.then_some((slot.thread.into(), slot.since))
    }

    pub(super) fn disarm_trigger(&mut self, slot: usize) {
        let holder = slot as u8 + 1;
        self.points.slots[slot].state = State::Free;
        self.points.trails.iter_mut().filter(|t| t.waiting == holder).for_each(|trail| trail.waiting = 0);
        self.end_stalls(holder);
    }

    /// Fires the first trigger that wants the site which the running thread has reached. The node was last there at `last`.
    pub(super) fn fire_before(&mut self, node: usize, site: &Site, last: u64) -> Before {
        let (previous, place) = (self.trail().previous, self.trail().site);
        for index in 0..SLOTS {
            let slot = &self.points.slots[index];
            if !slot.is_armed_on(node) || !slot.trigger.effect.applies_to(site.operation.verb) {
                continue;
            }
            let Trigger { effect, after, before, caller, mean } = slot.trigger;
            let (fires, afterwards) = match (slot.trigger.is_random(), before.verb) {
                (true, _) if !slot.trigger.draws_from(site.operation.verb) => continue,
                (true, _) => {
                    // The chance grows with the wait, in case the regular sites of the past no longer come.
                    let overdue = ((self.now - slot.since) / mean.max(1)).min(1000);
                    let gap = (self.now - last.max(slot.since)).saturating_mul(1 + overdue * overdue);
                    let chance = self.points.sites.chance(place, gap, mean, slot.competition);
                    let random = self.streams.threads(node as u8);
                    let fires = random.below(CERTAIN) < chance;
                    let may_wait = effect.error().is_none() && before.verb == Verb::None;
                    (fires, fires && may_wait && random.below(AFTERWARDS) == 0)
                }
                (_, Verb::None) => (after.matches(&site.operation), true),
                _ => {
                    let called = caller == 0 || caller == site.caller;
                    (called && after.matches(&previous) && before.matches(&site.operation), false)
                }
            };
            if fires && afterwards {
                self.trail().waiting = index as u8 + 1;
            } else if fires {
                self.fire_trigger(index, previous, site.operation);
                return effect.error_of(site.operation.verb).map_or(Before::Held, Before::Fail);
            }
        }
        Before::Proceed
    }

    /// Fires the trigger that waits for the running thread's operation to return. True if there is one.
    pub(super) fn fire_after(&mut self, node: usize) -> bool {
        let (waiting, operation) = (core::mem::take(&mut self.trail().waiting), self.trail().current);
        let slot = usize::from(waiting).checked_sub(1).filter(|&s| self.points.slots[s].is_armed_on(node));
        slot.inspect(|&slot| self.fire_trigger(slot, operation, Operation::NONE)).is_some()
    }

    fn fire_trigger(&mut self, index: usize, after: Operation, before: Operation) {
        let place = self.trail().site;
        let site = self.points.sites.hit(place);
        let caller = if before.verb == Verb::None { 0 } else { site.caller };
        let slot = &mut self.points.slots[index];
        (slot.state, slot.since, slot.hit) = (State::Fired, self.now, Hit { after, before, caller, age: 0 });
        slot.thread = self.current;
        let (node, holder) = (slot.node, index as u8 + 1);
        match slot.trigger.effect {
            Effect::Hold => self.stall(self.current as usize, NEVER, holder),
            Effect::Freeze => {
                for process in self.places() {
                    if self.processes[process].host == node {
                        self.owned(process).iter().for_each(|thread| self.stall(thread, NEVER, holder));
                    }
                }
            }
            Effect::InputOutput | Effect::NoSpace => {}
        }
    }
}
