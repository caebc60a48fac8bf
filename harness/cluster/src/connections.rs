//! Faults on single TCP connections and ports, for providers that see the traffic itself.
//!
//! These types connect squall's own faults to its own providers. They are not part of the stable API.

use crate::{Endpoint, Error, LinkPolicy};

/// The fault that needs [`Connections`].
pub const LOST_REPLY: &str = "lost-reply";
/// The maximum length of [`ReplyRule::contains`].
pub const PATTERN_MAX: usize = 64;

/// The policy of a directed link for packets from or to one port. It replaces the link's own policy.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PortPolicy {
    /// The sender.
    pub from: Endpoint,
    /// The receiver.
    pub to: Endpoint,
    /// The port of either end.
    pub port: u16,
    /// What happens to these packets.
    pub policy: LinkPolicy,
}

/// Selects requests whose reply is replaced by a reset of the connection.
#[derive(Clone, Debug, PartialEq)]
pub struct ReplyRule {
    /// The senders of requests.
    pub from: Vec<Endpoint>,
    /// Their receivers.
    pub to: Vec<Endpoint>,
    /// The server's port. Without it, the server is the end with the lower port.
    pub port: Option<u16>,
    /// Bytes that a segment of the request must contain; empty for any request.
    pub contains: Vec<u8>,
    /// The share of the matching requests whose reply is lost.
    pub share: f64,
}

impl ReplyRule {
    /// Whether a TCP segment with these ends and ports is a part of a selected request.
    pub fn selects(&self, from: (Endpoint, u16), to: (Endpoint, u16), payload: &[u8]) -> bool {
        let pattern = &self.contains[..];
        self.port.map_or(to.1 < from.1, |port| port == to.1)
            && self.from.contains(&from.0)
            && self.to.contains(&to.0)
            && !payload.is_empty()
            && (pattern.is_empty() || payload.windows(pattern.len()).any(|part| part == pattern))
    }
}

/// Control over the connections of a network.
pub trait Connections: Send + Sync {
    /// Replaces all port policies.
    fn set_ports(&self, policies: &[PortPolicy]) -> Result<(), Error>;

    /// Adds a rule of the fault `id`.
    fn lose_replies(&self, id: u32, rule: &ReplyRule) -> Result<(), Error>;

    /// Removes the rules of the fault `id`, and returns how many replies they have discarded.
    fn keep_replies(&self, id: u32) -> Result<u64, Error>;

    /// From now on, changes the rule's share of what its receivers send to its senders. Returns how many replies the rule
    /// before it has changed. With `only_values`, HTTP statuses and the keys of JSON stay, so that the replies can be parsed.
    fn falsify_replies(&self, _rule: &ReplyRule, _only_values: bool) -> Result<u64, Error> {
        Err(Error::Unavailable("only the simulation can change replies".into()))
    }

    /// How many connections `to` has accepted from `from`, for a network whose counters of bytes leave out headers.
    fn accepted(&self, _from: Endpoint, _to: Endpoint) -> Option<u64> {
        None
    }
}
