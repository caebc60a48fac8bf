//! Faults on single TCP connections and ports, for providers that see the traffic itself.
//!
//! These types connect squall's own faults to its own providers. They are not part of the stable API.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
pub use squall_link::http::Statuses;
use tokio::net::TcpStream;

use crate::network::{NameCommand, NameReply};
use crate::{ClientNet, Endpoint, Error, LinkPolicy};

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
            && !squall_link::tls::is_handshake(payload)
            && (pattern.is_empty() || payload.windows(pattern.len()).any(|part| part == pattern))
    }
}

/// Selects open connections whose packets a directed link never carries again.
#[derive(Clone, Copy, Debug)]
pub struct Forgetting {
    pub link: (Endpoint, Endpoint),
    /// The port of either end.
    pub port: Option<u16>,
    /// How long the link must have carried nothing of them. A network may measure that only from its first such request.
    pub idle: Duration,
    /// Whether their packets are answered by a reset, instead of dropped.
    pub resets: bool,
}

/// A connection that was cut in two in front of its server. Both programs still see each other's addresses, and the faults of
/// their link apply to the client's half.
pub struct Halves {
    pub from: Endpoint,
    /// The server's node and address.
    pub to: (usize, SocketAddr),
    pub client: TcpStream,
    pub server: Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>,
    /// Counts the bytes that were written to either, and that its peer has not acknowledged.
    pub unacknowledged: fn(&TcpStream) -> usize,
}

impl std::fmt::Debug for Halves {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Halves").field("from", &self.from).field("to", &self.to).finish_non_exhaustive()
    }
}

/// The source of diverted connections.
#[async_trait]
pub trait Diversion: Send + Sync {
    async fn next(&self) -> io::Result<Halves>;
}

/// What the receiver of a directed link has got so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Received {
    /// The bytes of applications, without headers.
    pub bytes: u64,
    /// Connections that were refused or reset, by the sender or by a fault.
    pub resets: u64,
    /// The kinds of the replies of HTTP.
    pub statuses: Statuses,
}

fn only_built_in<T>(what: &str) -> Result<T, Error> {
    Err(Error::Unavailable(format!("this network cannot {what}; use `local` or `simulated`")))
}

/// Control over the connections of a network.
#[async_trait]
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

    /// Returns how many connections were forgotten just now. Healing does not bring them back.
    fn forget(&self, _which: Forgetting) -> Result<u64, Error> {
        only_built_in("forget connections")
    }

    /// From now on, hands over each connection that a node accepts from another host, unless it is from the `spared` slot.
    async fn divert(&self, _spared: usize, _net: Arc<dyn ClientNet>) -> Result<Box<dyn Diversion>, Error> {
        only_built_in("divert connections")
    }

    /// Instructs the name server.
    fn names(&self, _command: NameCommand) -> Result<NameReply, Error> {
        only_built_in("change names")
    }

    /// `None` if the network does not count that.
    fn received(&self, _from: Endpoint, _to: Endpoint) -> Option<Received> {
        None
    }

    /// How many connections `to` has accepted from `from`, for a network whose counters of bytes leave out headers.
    fn accepted(&self, _from: Endpoint, _to: Endpoint) -> Option<u64> {
        None
    }
}
