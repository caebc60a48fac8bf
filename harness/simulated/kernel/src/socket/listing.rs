//! The sockets of a host, for `/proc/net` and `/proc/PID/fd`. Tools such as `ss` and `lsof` read them there.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::{Family, TCP};
use crate::Kernel;
use crate::address::{Address, SIX_LOOPBACK};
use crate::file::Kind;

/// Linux's numbers for the states of TCP. A UDP socket is established if it is connected, and else closed.
const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const CLOSED: u8 = 7;
const LISTEN: u8 = 10;

/// A TCP or UDP socket that has a port.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ListedSocket {
    /// TCP, or else UDP.
    pub tcp: bool,
    /// Its own address.
    pub local: SocketAddr,
    /// The address of its peer; all zero if it has none.
    pub remote: SocketAddr,
    /// Its state, as Linux numbers it. A connection counts as established until it is closed here.
    pub state: u8,
    /// Its inode number.
    pub number: u64,
}

impl Kernel {
    /// The open TCP and UDP sockets of a host.
    pub fn listed_sockets(&self, host: u8) -> impl Iterator<Item = ListedSocket> {
        self.files.iter().enumerate().filter_map(move |(place, file)| {
            let state = match file.kind {
                Kind::Listener => LISTEN,
                Kind::Connecting => SYN_SENT,
                Kind::Stream => ESTABLISHED,
                Kind::Datagram if file.remote.port != 0 => ESTABLISHED,
                Kind::Datagram => CLOSED,
                _ => return None,
            };
            let is_internet = matches!(file.family, Family::Four | Family::Six) && !file.end.is_of_proxy;
            (is_internet && file.host == host && file.references > 0 && file.local.port != 0).then(|| {
                ListedSocket {
                    tcp: u32::from(file.protocol) == TCP,
                    local: shown(file.local, file.family),
                    remote: shown(file.remote, file.family),
                    state,
                    number: self.file_number(place),
                }
            })
        })
    }

    /// The mode and inode number of the simulated file behind a descriptor of a process.
    pub fn simulated_file_of(&self, process: usize, descriptor: usize) -> Option<(u16, u64)> {
        let file = self.file_of(process, descriptor);
        (file != 0).then(|| (self.file_mode(file), self.file_number(file)))
    }
}

fn shown(address: Address, family: Family) -> SocketAddr {
    let four = Ipv4Addr::from_bits(address.ip);
    let ip = match (family, address.ip) {
        (Family::Six, 0) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
        (Family::Six, SIX_LOOPBACK) => IpAddr::V6(Ipv6Addr::LOCALHOST),
        (Family::Six, _) => IpAddr::V6(four.to_ipv6_mapped()),
        _ => IpAddr::V4(four),
    };
    SocketAddr::new(ip, address.port)
}
