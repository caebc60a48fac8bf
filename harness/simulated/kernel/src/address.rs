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

/// A fixed address of a node.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Fixed {
    ip: u32,
    prefix: u8,
    node: u8,
}

/// Fixed addresses that there can be.
const FIXED: usize = 128;
/// The length of the prefix of an address that is not fixed.
const PREFIX: u8 = 8;

/// The addresses of one simulation. All zero gives those of [`node`], [`client`] and [`clients`].
#[doc(hidden)]
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    /// The second byte of the addresses that are not fixed. No fixed one lies in their network.
    network: u8,
    len: u8,
    fixed: [Fixed; FIXED],
    /// The third byte of the alias that leads to each node. Its other aliases lead nowhere.
    aliases: [u8; NODES],
}

impl Addresses {
    /// Without fixed addresses.
    pub const USUAL: Addresses = Addresses::in_network(0);

    /// With the usual addresses moved to 10.`network`.0.0/16.
    pub const fn in_network(network: u8) -> Addresses {
        Addresses {
            network,
            len: 0,
            aliases: [0; NODES],
            fixed: [Fixed { ip: 0, prefix: 0, node: 0 }; FIXED],
        }
    }

    /// Gives a node a fixed address. The first one replaces its usual one. False if there is no room.
    #[must_use]
    pub fn fix(&mut self, node: u8, ip: Ipv4Addr, prefix: u8) -> bool {
        let Some(free) = self.fixed.get_mut(usize::from(self.len)) else { return false };
        *free = Fixed { ip: ip.to_bits(), prefix, node };
        self.len += 1;
        true
    }

    /// Makes this the only alias that leads to its node.
    pub fn set_alias(&mut self, alias: Ipv4Addr) {
        if let Some(node) = self.node_of_alias(alias.to_bits()) {
            self.aliases[node] = alias.octets()[2];
        }
    }

    fn node_of_alias(&self, ip: u32) -> Option<usize> {
        let [10, network, 128..=255, last @ 1..=255] = ip.to_be_bytes() else { return None };
        Some(usize::from(last) - 1).filter(|node| network == self.network && *node < NODES)
    }

    /// Whether an address is an alias that leads nowhere.
    pub(crate) fn is_retired(&self, ip: u32) -> bool {
        self.node_of_alias(ip).is_some_and(|node| self.aliases[node] != ip.to_be_bytes()[2])
    }

    /// The node's own address if this is an alias, or else the same.
    pub(crate) fn behind(&self, address: Address) -> Address {
        Address {
            ip: self.node_of_alias(address.ip).map_or(address.ip, |node| self.main(node as u8).0),
            ..address
        }
    }

    fn moved(&self, usual: Ipv4Addr) -> Ipv4Addr {
        Ipv4Addr::from_bits(usual.to_bits() | u32::from(self.network) << 16)
    }

    /// A client slot's address.
    pub fn client(&self, slot: usize) -> Ipv4Addr {
        self.moved(client(slot))
    }

    /// A host's main address.
    pub fn host(&self, host: u8) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.main(host).0)
    }

    /// The same with the length of its prefix.
    pub(crate) fn main(&self, host: u8) -> (u32, u8) {
        self.fixed_of(host).next().unwrap_or_else(|| {
            let usual = if host == HARNESS { clients() } else { node(host.into()) };
            (self.moved(usual).to_bits(), PREFIX)
        })
    }

    /// A host's fixed addresses with the lengths of their prefixes.
    pub(crate) fn fixed_of(&self, host: u8) -> impl Iterator<Item = (u32, u8)> {
        self.all_fixed().filter(move |it| it.node == host).map(|it| (it.ip, it.prefix))
    }

    fn all_fixed(&self) -> impl Iterator<Item = &Fixed> {
        self.fixed.iter().take(self.len.into())
    }

    /// The address from which a host's connections to `to` come, unless they are bound.
    pub(crate) fn source(&self, host: u8, to: u32) -> u32 {
        let near = self.fixed_of(host).find(|(ip, prefix)| (ip ^ to).leading_zeros() >= u32::from(*prefix));
        near.unwrap_or_else(|| self.main(host)).0
    }

    /// The host that has an address, as one host sees it.
    pub(crate) fn host_of(&self, ip: u32, from: u8) -> Option<u8> {
        match ip.to_be_bytes() {
            [127, ..] => Some(from),
            [10, network, 1 | 2, _] if network == self.network => Some(HARNESS),
            _ => self.endpoint(ip).map(|node| node as u8),
        }
    }

    /// The directed link between two addresses, if traffic between them crosses one.
    pub(crate) fn link(&self, from: Address, to: Address) -> Link {
        let unbound = |ip: u32, other: u32| {
            let to_node = self.endpoint(other).is_some_and(|other| other < NODES);
            (ip == self.moved(clients()).to_bits() && to_node).then_some(UNBOUND)
        };
        let end = |ip: u32, other: u32| self.endpoint(ip).or_else(|| unbound(ip, other));
        let route =
            Route { from: end(from.ip, to.ip)?, to: end(to.ip, from.ip)?, ports: [from.port, to.port] };
        (route.from != route.to).then_some(route)
    }

    /// The endpoint that has an address; none for addresses within a host and for the harness's own.
    pub fn endpoint(&self, ip: u32) -> Option<usize> {
        match ip.to_be_bytes() {
            [first, network, ..] if [first, network] != [10, self.network] => {
                self.all_fixed().find(|it| it.ip == ip).map(|it| it.node.into())
            }
            [_, _, 0, n] if n > 0 && n as usize <= NODES => Some(n as usize - 1),
            [_, _, 1, n] if n > 0 && n as usize <= CLIENTS => Some(NODES + n as usize - 1),
            _ => self.node_of_alias(ip).filter(|node| self.aliases[*node] != 0),
        }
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
        let all = Addresses::USUAL;
        assert_eq!(all.endpoint(node(0).to_bits()), Some(0));
        assert_eq!(all.endpoint(client(0).to_bits()), Some(NODES));
        assert_eq!(all.endpoint(client(CLIENTS - 1).to_bits()), Some(ENDPOINTS - 1));
        assert_eq!(all.endpoint(all.host(HARNESS).to_bits()), None);
        assert_eq!(all.host_of(Ipv4Addr::LOCALHOST.to_bits(), 3), Some(3));
        assert_eq!(all.host_of(node(4).to_bits(), 3), Some(4));
        assert_eq!(all.host_of(Ipv4Addr::new(8, 8, 8, 8).to_bits(), 3), None);
    }
}
