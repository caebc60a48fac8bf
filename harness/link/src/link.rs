//! The decision for one packet, in this order: cut, loss, corruption, bandwidth, delay, duplication.
//!
//! The simulation draws all its random numbers from one sequence. Changing the number or order of the draws here changes
//! the run that each seed gives.

use crate::{Draws, Policy, Purpose};

/// The payload of a full TCP segment on Ethernet.
const SEGMENT_BYTES: u64 = 1448;
/// A link with limited bandwidth queues 200 ms of traffic, but at least 16 full segments.
const QUEUE_NANOS: u64 = 200_000_000;
const QUEUE_MIN_BYTES: u64 = 16 * SEGMENT_BYTES;

/// Data that is delivered or dropped as a whole.
#[derive(Clone, Copy, Debug)]
pub struct Packet {
    bytes: u64,
    fragments: u64,
    ordered: bool,
}

impl Packet {
    /// A single packet or message.
    pub fn new(bytes: u64) -> Packet {
        Packet { bytes, fragments: 1, ordered: true }
    }

    /// Data that Ethernet would split into several packets. It is lost if any of them is.
    pub fn fragmented(bytes: u64) -> Packet {
        Packet { fragments: bytes.div_ceil(SEGMENT_BYTES).max(1), ..Packet::new(bytes) }
    }

    /// Like [`Packet::fragmented`], for a stream that the caller keeps in order. It does not wait for other delayed packets.
    pub fn of_stream(bytes: u64) -> Packet {
        Packet { ordered: false, ..Packet::fragmented(bytes) }
    }

    /// Its length.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

/// What happens to a packet. Exhaustive, because a provider must handle every case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Dropped because the link is down.
    Cut,
    /// Dropped at random.
    Dropped {
        /// The number of its fragments that were lost.
        lost: u64,
        /// The number of its fragments that failed their checksum.
        corrupted: u64,
    },
    /// Dropped because the queue is full.
    Overflowed,
    /// Delivered. [`Policy::flips_bit`] decides whether it is intact.
    Delivered(Delivery),
}

/// When and how a packet arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Delivery {
    /// The time of arrival. Packets with equal times must be delivered in the order in which they were sent.
    pub at: u64,
    /// Whether a fault made it wait.
    pub delayed: bool,
    /// Whether it skips the delay, and so overtakes delayed packets, as in netem.
    pub overtakes: bool,
    /// Whether a copy follows it immediately.
    pub duplicated: bool,
}

/// The state of a directed link between packets. Reset it to [`Link::IDLE`] when the policy changes.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Link {
    /// Whether the last packet was lost: the state of the Gilbert model.
    losing: bool,
    /// When the queue of a link with limited bandwidth will be empty.
    busy_until: u64,
    /// When the last packet that keeps its order arrives.
    last_arrival: u64,
}

impl Link {
    /// A link that has carried nothing. All fields are zero, as the simulated kernel requires.
    pub const IDLE: Link = Link { losing: false, busy_until: 0, last_arrival: 0 };

    /// Decides the fate of a packet. The caller applies `reset` and `half_open`, which need knowledge of connections.
    pub fn send(&mut self, policy: &Policy, packet: Packet, now: u64, draws: &mut impl Draws) -> Fate {
        if policy.down {
            return Fate::Cut;
        }
        let (mut lost, mut corrupted) = (0, 0);
        for _ in 0..packet.fragments {
            self.losing = draws.happens(policy.loss[usize::from(self.losing)], Purpose::LOSS);
            if self.losing {
                lost += 1;
            } else if !policy.undetected && draws.happens(policy.corrupt, Purpose::CORRUPT) {
                corrupted += 1;
            }
        }
        if lost + corrupted > 0 {
            return Fate::Dropped { lost, corrupted };
        }
        let Some(sent) = self.enqueue(policy.rate, packet.bytes, now) else { return Fate::Overflowed };
        let delay = policy.delay(draws);
        let overtakes = delay > 0 && draws.happens(policy.reorder, Purpose::REORDER);
        let duplicated = draws.happens(policy.duplicate, Purpose::DUPLICATE);
        let latency = draws.latency();
        let mut at = sent.saturating_add(latency).saturating_add(if overtakes { 0 } else { delay });
        // Without a queue, a random latency may reorder packets, as users of Maelstrom expect.
        let queues = policy.delay != [0; 2] || policy.rate > 0;
        if queues && packet.ordered && !overtakes {
            at = at.max(self.last_arrival);
            self.last_arrival = at;
        }
        Fate::Delivered(Delivery { at, delayed: at - now > latency, overtakes, duplicated })
    }

    /// Returns when the packet leaves the queue, or `None` if the queue is full.
    fn enqueue(&mut self, rate: u64, bytes: u64, now: u64) -> Option<u64> {
        if rate == 0 {
            return Some(now);
        }
        let nanos = |bytes: u64| bytes.saturating_mul(1_000_000_000) / rate;
        let start = self.busy_until.max(now);
        if start - now > nanos(QUEUE_MIN_BYTES).max(QUEUE_NANOS) {
            return None;
        }
        self.busy_until = start.saturating_add(nanos(bytes));
        Some(self.busy_until)
    }
}
