//! IP addresses as programs write them, binding, and finding the socket at an address.
//!
//! The only IPv6 address of a host is `::1`. As on Linux, IPv6 sockets also handle IPv4-mapped addresses.

use crate::address::{self, Address, FOUR, SIX, SIX_LOOPBACK};
use crate::file::{File, Kind};
use crate::named::Name;
use crate::socket::{Family, option};
use crate::{Kernel, Program, errno};

/// The prefix of an IPv4-mapped address.
const MAPPED: u128 = 0xffff << 32;
/// `net.ipv4.ip_local_port_range`: its first port, and how many it has.
const EPHEMERAL: u16 = 32768;
const EPHEMERALS: u16 = 28232;
/// The size of a `sockaddr_storage`.
const STORAGE: usize = 128;

pub(crate) fn ip_from_six(bytes: [u8; 16]) -> u32 {
    match u128::from_be_bytes(bytes) {
        0 => 0,
        1 => SIX_LOOPBACK,
        ip if ip >> 32 == MAPPED >> 32 => ip as u32,
        _ => address::NOWHERE,
    }
}

pub(crate) fn ip_to_six(ip: u32) -> [u8; 16] {
    u128::to_be_bytes(match ip {
        0 => 0,
        SIX_LOOPBACK => 1,
        _ => MAPPED | u128::from(ip),
    })
}

/// A `sockaddr` of any family.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Written {
    pub bytes: [u8; STORAGE],
    pub len: usize,
}

impl Written {
    pub const EMPTY: Written = Written { bytes: [0; STORAGE], len: 0 };

    /// Reads one from its address and length.
    pub fn get<P: Program>([from, len]: [u64; 2], program: &mut P) -> Result<Written, i64> {
        let mut written = Written { len: len as u32 as usize, ..Written::EMPTY };
        let bytes = written.bytes.get_mut(..written.len).filter(|bytes| bytes.len() >= 2);
        program.read(from, bytes.ok_or(errno::EINVAL)?);
        Ok(written)
    }

    pub fn family(&self) -> u16 {
        u16::from_le_bytes([self.bytes[0], self.bytes[1]])
    }

    /// Writes it to `to` as far as there is room, and its whole length to `len`.
    pub fn put<P: Program>(&self, [to, len]: [u64; 2], program: &mut P) -> i64 {
        let Ok(room) = usize::try_from(program.u32(len) as i32) else { return errno::EINVAL };
        if room.min(self.len) > 0 {
            program.write(to, &self.bytes[..room.min(self.len)]);
        }
        program.put_u32(len, &[self.len as u32]);
        0
    }
}

impl Kernel {
    /// An address in the family of a socket. A Unix socket uses `name`, the others `address`.
    pub(crate) fn written_address(&self, file: usize, address: Address, name: &Name) -> Written {
        let family = self.files[file].family;
        let mut bytes = [0; STORAGE];
        bytes[0] = family as u8;
        let len = match family {
            Family::Unix => 2 + name.write(&mut bytes[2..]),
            Family::Netlink => {
                bytes[4..6].copy_from_slice(&address.port.to_le_bytes());
                12
            }
            Family::Six => {
                bytes[2..4].copy_from_slice(&address.port.to_be_bytes());
                bytes[8..24].copy_from_slice(&ip_to_six(address.ip));
                28
            }
            _ => {
                bytes[2..4].copy_from_slice(&address.port.to_be_bytes());
                bytes[4..8].copy_from_slice(&address.ip.to_be_bytes());
                16
            }
        };
        Written { bytes, len }
    }

    /// Reads a destination. For an IPv6 socket too, the unspecified IPv4 address means `127.0.0.1`.
    pub(crate) fn get_destination<P: Program>(
        &self,
        file: usize,
        at: [u64; 2],
        program: &mut P,
    ) -> Result<Address, i64> {
        let written = Written::get(at, program)?;
        let to = self.parse_address(file, &written)?;
        let four = written.family() == Family::Four as u16 || written.bytes[8..24] == MAPPED.to_be_bytes();
        Ok(if four && to.ip == 0 { Address { ip: address::LOOPBACK, ..to } } else { to })
    }

    /// Interprets an address for an IP or netlink socket.
    pub(crate) fn parse_address(&self, file: usize, written: &Written) -> Result<Address, i64> {
        let (f, bytes) = (&self.files[file], &written.bytes);
        let port = u16::from_be_bytes([bytes[2], bytes[3]]);
        let four = written.family() == Family::Four as u16;
        // A UDP socket of IPv6 also takes a `sockaddr_in`.
        let family =
            if four && f.kind == Kind::Datagram && f.family == Family::Six { Family::Four } else { f.family };
        let (least, ip) = match family {
            Family::Netlink => return Ok(Address::default()),
            Family::Six => (24, ip_from_six(core::array::from_fn(|n| bytes[8 + n]))),
            _ => (16, u32::from_be_bytes([bytes[4], bytes[5], bytes[6], bytes[7]])),
        };
        match written.family() {
            _ if written.len < least => Err(errno::EINVAL),
            given if given == family as u16 || (given == 0 && ip == 0) => Ok(Address { ip, port }),
            _ => Err(errno::EAFNOSUPPORT),
        }
    }

    pub(crate) fn bind(&mut self, file: usize, address: Address) -> i64 {
        let f = &self.files[file];
        let families = if address.ip == 0 { f.families } else { address.families() };
        let foreign = address.ip != 0 && self.addresses.host_of(address.ip, f.host) != Some(f.host);
        let group = f.kind == Kind::Datagram && address.is_group();
        if foreign && !group && f.options[option::FREEBIND] == 0 {
            return errno::EADDRNOTAVAIL;
        }
        if !matches!(f.kind, Kind::Socket | Kind::Datagram) || f.local.port != 0 || families & f.families == 0
        {
            return errno::EINVAL;
        }
        if address.port != 0 && self.is_taken(file, address, families) {
            return errno::EADDRINUSE;
        }
        let f = &mut self.files[file];
        (f.local, f.families) = (address, families);
        self.register_port(file)
    }

    /// Gives a socket an ephemeral port unless it has one, and lists it so that it can be found.
    pub(crate) fn register_port(&mut self, file: usize) -> i64 {
        if self.files[file].local.port == 0 {
            let Some(port) = self.free_port(file) else { return errno::EADDRINUSE };
            self.files[file].local.port = port;
        }
        self.tables.listed.insert(file);
        0
    }

    /// The next ephemeral port of a socket's host to which nothing is bound.
    pub(crate) fn free_port(&mut self, file: usize) -> Option<u16> {
        let host = self.files[file].host;
        (0..EPHEMERALS).find_map(|_| {
            let last = &mut self.tables.ports[usize::from(host)];
            *last = (*last + 1) % EPHEMERALS;
            let port = EPHEMERAL + *last;
            let has_it =
                |other: usize| self.files[other].host == host && self.files[other].local.port == port;
            (!self.tables.listed.iter().any(has_it)).then_some(port)
        })
    }

    /// Whether another socket keeps this one from using an address. There is no `TIME_WAIT` state.
    pub(crate) fn is_taken(&self, file: usize, address: Address, families: u8) -> bool {
        let f = &self.files[file];
        self.tables.slots.used().filter(|other| *other != file).map(|other| &self.files[other]).any(|other| {
            let both = |option: usize| f.options[option] != 0 && other.options[option] != 0;
            let shared = both(option::REUSEPORT) || (both(option::REUSEADDR) && other.kind != Kind::Listener);
            let gone =
                matches!(other.kind, Kind::Free | Kind::Orphan) || other.end.closed || other.end.embryonic;
            !gone
                && !other.end.is_of_proxy
                && other.protocol == f.protocol
                && other.is_at(address, families, f.host)
                && !shared
        })
    }

    /// The socket of this kind that gets what `from` sends to an address on a host. The most specific one wins; among
    /// those with `SO_REUSEPORT` a hash of the sender decides.
    pub(crate) fn socket_at(&self, kind: Kind, to: Address, host: u8, from: Address) -> Option<usize> {
        let to = self.addresses.behind(to);
        let matching = self.tables.listed.iter().filter(|file| {
            let f = &self.files[*file];
            let listens =
                kind == Kind::Listener || f.remote.port == 0 || self.addresses.behind(f.remote) == from;
            f.kind == kind && f.protocol != 0 && listens && f.is_at(to, to.families(), host)
        });
        matching.max_by_key(|file| {
            let f = &self.files[*file];
            let sender = u64::from(from.ip) << 16 | u64::from(from.port);
            let mix = |value: u64| (value ^ value >> 29).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let order = match f.options[option::REUSEPORT] {
                0 => f.serial.into(),
                _ => mix(mix(sender) ^ u64::from(f.serial)),
            };
            (f.remote.port != 0, f.local.ip != 0, order)
        })
    }

    /// Resolves a destination: the unspecified address means the socket's own host. Also returns the destination's host.
    pub(crate) fn route(&self, file: usize, to: Address) -> Result<(Address, u8), i64> {
        let f = &self.files[file];
        let six = f.family == Family::Six && f.families & SIX != 0;
        let own = if six { SIX_LOOPBACK } else { address::LOOPBACK };
        let to = Address { ip: if to.ip == 0 { own } else { to.ip }, ..to };
        let host = self.addresses.host_of(to.ip, f.host).filter(|_| to.families() & f.families != 0);
        Ok((to, host.ok_or(errno::ENETUNREACH)?))
    }

    /// The address from which a socket sends to `to`.
    pub(crate) fn source_ip(&self, file: usize, to: Address) -> u32 {
        match (self.files[file].local.ip, to.ip) {
            (0, SIX_LOOPBACK) => SIX_LOOPBACK,
            (0, ip) if ip >> 24 == 127 => address::LOOPBACK,
            (0, ip) => self.addresses.source(self.files[file].host, ip),
            (bound, _) => bound,
        }
    }
}

impl File {
    /// Whether it has this address on this host, in one of these families.
    fn is_at(&self, address: Address, families: u8, host: u8) -> bool {
        let own = if self.local.ip == 0 { self.families } else { self.local.families() };
        self.host == host
            && self.local.port == address.port
            && own & families != 0
            && (self.local.ip == 0 || address.ip == 0 || self.local.ip == address.ip)
    }
}

impl Address {
    /// The families that lead to this address.
    pub(crate) fn families(self) -> u8 {
        if matches!(self.ip, SIX_LOOPBACK | address::NOWHERE) { SIX } else { FOUR }
    }

    /// Whether it is an IPv4 multicast or broadcast address.
    pub(crate) fn is_group(self) -> bool {
        self.ip >> 28 == 0xe || self.ip == u32::MAX
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::simulate;
    use crate::{errno, numbers as nr};

    const HERE: u64 = 0x1000;
    const ANY: [u8; 16] = [0; 16];
    const OWN: [u8; 16] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];

    /// Writes a `sockaddr_in6`.
    fn six(w: &mut crate::testing::World, ip: [u8; 16], port: u16) {
        let [high, low] = port.to_be_bytes();
        let mut bytes = [0; 28];
        (bytes[0], bytes[2], bytes[3]) = (10, high, low);
        bytes[8..24].copy_from_slice(&ip);
        crate::Program::write(&mut w.memory, HERE, &bytes);
    }

    #[test]
    fn a_socket_of_ipv6_hears_ipv4_unless_it_must_not() {
        simulate(&[0], |w| {
            for alone in [0, 1] {
                let port = 700 + alone as u16;
                let listener = w.done(1, nr::SOCKET, &[10, 1, 0]) as u64;
                crate::Program::put_u32(&mut w.memory, HERE + 100, &[alone]);
                assert_eq!(w.done(1, nr::SETSOCKOPT, &[listener, 41, 26, HERE + 100, 4]), 0);
                six(w, ANY, port);
                assert_eq!(w.done(1, nr::BIND, &[listener, HERE, 28]), 0);
                assert_eq!(w.done(1, nr::LISTEN, &[listener, 5]), 0);
                let other = w.done(1, nr::SOCKET, &[2, 1, 0]) as u64;
                w.address(HERE, 0, port);
                let wanted = if alone == 1 { 0 } else { errno::EADDRINUSE };
                assert_eq!(w.done(1, nr::BIND, &[other, HERE, 16]), wanted);
                let client = w.done(1, nr::SOCKET, &[2, 1, 0]) as u64;
                let connect = [client, HERE, 16];
                let wanted = if alone == 1 { errno::ECONNREFUSED } else { 0 };
                assert_eq!(w.done(1, nr::CONNECT, &connect), wanted, "from IPv4");
                let client = w.done(1, nr::SOCKET, &[10, 1, 0]) as u64;
                six(w, OWN, port);
                assert_eq!(w.done(1, nr::CONNECT, &[client, HERE, 28]), 0, "from IPv6");
            }
            let far = w.done(1, nr::SOCKET, &[10, 1, 0]) as u64;
            six(w, [0x20; 16], 7);
            assert_eq!(w.done(1, nr::BIND, &[far, HERE, 28]), errno::EADDRNOTAVAIL);
            assert_eq!(w.done(1, nr::CONNECT, &[far, HERE, 28]), errno::ENETUNREACH);
        });
    }
}
