//! The contract test for links. It sends packets through a provider's forwarding code in virtual time, and compares what
//! arrives and what is counted with `docs/faults/`. The TCP faults `reset` and `half-open` are tested by each provider.

mod cases;
mod traffic;

use std::time::Duration;

use squall_cluster::{LinkCounters, LinkPolicy};

pub use cases::check;

/// A network with two ends, 0 and 1. The constants are the differences that `docs/faults/network.md` lists.
pub trait Network {
    /// Bytes per packet that use bandwidth in addition to the payload.
    const HEADER_BYTES: usize = 0;
    /// Whether `corrupt` with `undetected` delivers the packet instead of dropping it.
    const DELIVERS_CORRUPTED: bool = true;
    /// Whether a cut also drops the packets that are in flight.
    const CUT_DROPS_IN_FLIGHT: bool = true;

    /// Sets the policy of the link from 0 to 1.
    fn set(&mut self, policy: LinkPolicy);
    /// Sends a packet to the other end.
    fn send(&mut self, from: usize, payload: &[u8]);
    /// Advances the clock.
    fn advance(&mut self, time: Duration);
    /// Returns the next packet that has arrived at an end.
    fn receive(&mut self, end: usize) -> Option<Vec<u8>>;
    /// Returns the counters of the link from 0 to 1.
    fn counters(&self) -> LinkCounters;
}
