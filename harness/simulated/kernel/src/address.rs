//! Who is where in the simulated network.
//!
//! A host is a node, by its place from 0, or the [`HARNESS`]. An endpoint is a node, or one of the harness's clients, each of
//! which has an address of its own.

use core::net::Ipv4Addr;

use crate::links::{Link, Route};

/// Nodes that there can be.
pub const NODES: usize = 32;
/// Client slots that there can be.
pub const CLIENTS: usize = 128;
/// Endpoints that there can be.
pub const ENDPOINTS: usize = NODES + CLIENTS;
/// The endpoint of the harness's own address, from which connections come that a client program has not bound.
pub const UNBOUND: usize = ENDPOINTS;
/// The host on which the harness and its clients are.
pub const HARNESS: u8 = 255;

/// A host's own address by IPv4.
pub(crate) const LOOPBACK: u32 = Ipv4Addr::LOCALHOST.to_bits();
/// What stands for its own address by IPv6, `::1`: one that no program uses.
pub(crate) const SIX_LOOPBACK: u32 = 0x7f7f_7f7f;
/// What stands for an address of IPv6 that nobody has.
pub(crate) const NOWHERE: u32 = u32::MAX - 1;
/// Which addresses lead to a socket: those of IPv4, and those of IPv6 alone.
pub(crate) const FOUR: u8 = 1;
pub(crate) const SIX: u8 = 2;

/// A node's address.
pub const fn node(node: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, node as u8 + 1)
}

/// A client slot's address.
pub const fn client(slot: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 1, slot as u8 + 1)
}

/// The harness's own address.
pub const fn clients() -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 2, 1)
}

/// A host's own address, from which its connections come unless they are bound.
pub(crate) const fn host(host: u8) -> u32 {
    match host {
        HARNESS => clients().to_bits(),
        place => node(place as usize).to_bits(),
    }
}

/// The host that has an address, as one host sees it.
pub(crate) fn host_of(ip: u32, from: u8) -> Option<u8> {
    match ip.to_be_bytes() {
        [127, ..] => Some(from),
        [10, 0, 0, n] if n > 0 && n as usize <= NODES => Some(n - 1),
        [10, 0, 1 | 2, _] => Some(HARNESS),
        _ => None,
    }
}

/// The directed link between two addresses, if traffic between them crosses one.
pub(crate) fn link(from: Address, to: Address) -> Link {
    let unbound = |ip: u32, other: u32| {
        (ip == clients().to_bits() && endpoint(other).is_some_and(|other| other < NODES)).then_some(UNBOUND)
    };
    let end = |ip: u32, other: u32| endpoint(ip).or_else(|| unbound(ip, other));
    let route = Route { from: end(from.ip, to.ip)?, to: end(to.ip, from.ip)?, ports: [from.port, to.port] };
    (route.from != route.to).then_some(route)
}

/// The endpoint that has an address; none for addresses within a host and for the harness's own.
pub(crate) fn endpoint(ip: u32) -> Option<usize> {
    match ip.to_be_bytes() {
        [10, 0, 0, n] if n > 0 && n as usize <= NODES => Some(n as usize - 1),
        [10, 0, 1, n] if n > 0 && n as usize <= CLIENTS => Some(NODES + n as usize - 1),
        _ => None,
    }
}

/// A socket's address and port.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Address {
    pub(crate) ip: u32,
    pub(crate) port: u16,
}

/// Released markers for other address families. The kernel stores a socket's family and name beside its address.
impl Address {
    /// Marks a Unix socket without a name.
    pub const UNNAMED: Address = Address { ip: 0x7f80_0000, port: 0 };
    /// Marks a netlink socket without a port.
    pub const NETLINK: Address = Address { ip: 0x7f7f_7f7e, port: 0 };

    /// Whether it marks a Unix socket.
    pub fn is_unix(self) -> bool {
        self.ip >= Address::UNNAMED.ip && self.ip >> 24 == 127
    }

    /// Whether it marks a netlink socket.
    pub fn is_netlink(self) -> bool {
        self.ip == Address::NETLINK.ip
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_endpoint_has_an_address_of_its_own() {
        assert_eq!(endpoint(node(0).to_bits()), Some(0));
        assert_eq!(endpoint(client(0).to_bits()), Some(NODES));
        assert_eq!(endpoint(client(CLIENTS - 1).to_bits()), Some(ENDPOINTS - 1));
        assert_eq!(endpoint(host(HARNESS)), None);
        assert_eq!(host_of(Ipv4Addr::LOCALHOST.to_bits(), 3), Some(3));
        assert_eq!(host_of(node(4).to_bits(), 3), Some(4));
        assert_eq!(host_of(Ipv4Addr::new(8, 8, 8, 8).to_bits(), 3), None);
    }
}
