//! `setsockopt` and `getsockopt`. The table of calls says which options have an effect; the others only read back.

use core::ops::{Index, IndexMut};

use super::{Family, TCP, UDP, UDP_LITE};
use crate::address::{FOUR, SIX};
use crate::file::Kind;
use crate::{Kernel, Program, errno, numbers as nr};

/// The levels that are not named after a transport protocol.
pub(super) const IP: u32 = 0;
pub(super) const SOCKET: u32 = 1;
pub(super) const IPV6: u32 = 41;
const NETLINK: u32 = 270;

/// `net.core.rmem_default` and `rmem_max`, and the same for sending.
const BUFFER_DEFAULT: u32 = 212_992;
const SECOND: u64 = 1_000_000_000;

/// The values that an option takes.
#[derive(Clone, Copy, Debug)]
enum Form {
    /// 0 or 1; off by default.
    Flag,
    /// The default, the least and the greatest value. -1 selects the default where it is allowed.
    Number(i32, i32, i32),
    /// A buffer size, which Linux doubles, with its minimum.
    Size(u32),
}
use Form::{Flag, Number, Size};

const ANY: Form = Number(0, 0, i32::MAX);

/// The options whose value is an `int`: level, number, name and form.
#[rustfmt::skip]
const KNOWN: &[(u32, u32, &str, Form)] = &[
    (SOCKET, 1, "SO_DEBUG", Flag), (SOCKET, 2, "SO_REUSEADDR", Flag), (SOCKET, 5, "SO_DONTROUTE", Flag),
    (SOCKET, 6, "SO_BROADCAST", Flag), (SOCKET, 7, "SO_SNDBUF", Size(4608)), (SOCKET, 8, "SO_RCVBUF", Size(2304)),
    (SOCKET, 9, "SO_KEEPALIVE", Flag), (SOCKET, 10, "SO_OOBINLINE", Flag), (SOCKET, 11, "SO_NO_CHECK", Flag),
    (SOCKET, 12, "SO_PRIORITY", ANY), (SOCKET, 15, "SO_REUSEPORT", Flag), (SOCKET, 16, "SO_PASSCRED", Flag),
    (SOCKET, 18, "SO_RCVLOWAT", Number(1, 0, i32::MAX)), (SOCKET, 29, "SO_TIMESTAMP", Flag),
    (SOCKET, 35, "SO_TIMESTAMPNS", Flag), (SOCKET, 36, "SO_MARK", ANY), (SOCKET, 46, "SO_BUSY_POLL", ANY),
    (SOCKET, 49, "SO_INCOMING_CPU", Number(-1, -1, i32::MAX)),
    (IP, 1, "IP_TOS", Number(0, i32::MIN, i32::MAX)), (IP, 2, "IP_TTL", Number(64, -1, 255)), (IP, 8, "IP_PKTINFO", Flag),
    (IP, 10, "IP_MTU_DISCOVER", Number(1, 0, 5)), (IP, 11, "IP_RECVERR", Flag), (IP, 12, "IP_RECVTTL", Flag),
    (IP, 13, "IP_RECVTOS", Flag), (IP, 15, "IP_FREEBIND", Flag), (IP, 24, "IP_BIND_ADDRESS_NO_PORT", Flag),
    (IP, 32, "IP_MULTICAST_IF", Number(0, i32::MIN, i32::MAX)), (IP, 33, "IP_MULTICAST_TTL", Number(1, -1, 255)),
    (IP, 34, "IP_MULTICAST_LOOP", Number(1, 0, 255)), (IP, 49, "IP_MULTICAST_ALL", Number(1, 0, 1)),
    (IPV6, 16, "IPV6_UNICAST_HOPS", Number(64, -1, 255)), (IPV6, 17, "IPV6_MULTICAST_IF", ANY),
    (IPV6, 18, "IPV6_MULTICAST_HOPS", Number(1, -1, 255)), (IPV6, 19, "IPV6_MULTICAST_LOOP", Number(1, 0, 1)),
    (IPV6, 23, "IPV6_MTU_DISCOVER", Number(1, 0, 5)), (IPV6, 25, "IPV6_RECVERR", Flag), (IPV6, 26, "IPV6_V6ONLY", Flag),
    (IPV6, 29, "IPV6_MULTICAST_ALL", Number(1, 0, 1)), (IPV6, 33, "IPV6_FLOWINFO_SEND", Flag),
    (IPV6, 49, "IPV6_RECVPKTINFO", Flag), (IPV6, 51, "IPV6_RECVHOPLIMIT", Flag), (IPV6, 62, "IPV6_DONTFRAG", Flag),
    (IPV6, 66, "IPV6_RECVTCLASS", Flag), (IPV6, 67, "IPV6_TCLASS", Number(0, -1, 255)),
    (TCP, 1, "TCP_NODELAY", Flag), (TCP, 2, "TCP_MAXSEG", Number(536, 0, 32767)), (TCP, 3, "TCP_CORK", Flag),
    (TCP, 4, "TCP_KEEPIDLE", Number(7200, 1, 32767)), (TCP, 5, "TCP_KEEPINTVL", Number(75, 1, 32767)),
    (TCP, 6, "TCP_KEEPCNT", Number(9, 1, 127)), (TCP, 7, "TCP_SYNCNT", Number(6, 1, 127)),
    (TCP, 8, "TCP_LINGER2", Number(60, i32::MIN, i32::MAX)), (TCP, 9, "TCP_DEFER_ACCEPT", ANY),
    (TCP, 10, "TCP_WINDOW_CLAMP", ANY), (TCP, 12, "TCP_QUICKACK", Number(1, i32::MIN, i32::MAX)),
    (TCP, 16, "TCP_THIN_LINEAR_TIMEOUTS", Flag), (TCP, 18, "TCP_USER_TIMEOUT", ANY), (TCP, 23, "TCP_FASTOPEN", ANY),
    (TCP, 25, "TCP_NOTSENT_LOWAT", Number(0, i32::MIN, i32::MAX)),
    (UDP_LITE, 10, "UDPLITE_SEND_CSCOV", ANY), (UDP_LITE, 11, "UDPLITE_RECV_CSCOV", ANY),
];

const fn find(level: u32, number: u32) -> Option<usize> {
    let mut at = 0;
    while at < KNOWN.len() {
        if KNOWN[at].0 == level && KNOWN[at].1 == number {
            return Some(at);
        }
        at += 1;
    }
    None
}

/// Indexes into [`Options`].
pub(crate) mod option {
    use super::{IP, IPV6, SOCKET, TCP};

    const fn index(level: u32, number: u32) -> usize {
        super::find(level, number).expect("the option is listed")
    }

    pub const REUSEADDR: usize = index(SOCKET, 2);
    pub const BROADCAST: usize = index(SOCKET, 6);
    pub const SNDBUF: usize = index(SOCKET, 7);
    pub const RCVBUF: usize = index(SOCKET, 8);
    pub const KEEPALIVE: usize = index(SOCKET, 9);
    pub const REUSEPORT: usize = index(SOCKET, 15);
    pub const PASSCRED: usize = index(SOCKET, 16);
    pub const RCVLOWAT: usize = index(SOCKET, 18);
    pub const TIMESTAMP: usize = index(SOCKET, 29);
    pub const TIMESTAMPNS: usize = index(SOCKET, 35);
    pub const TOS: usize = index(IP, 1);
    pub const TTL: usize = index(IP, 2);
    pub const PKTINFO: usize = index(IP, 8);
    pub const RECVERR: usize = index(IP, 11);
    pub const RECVTTL: usize = index(IP, 12);
    pub const RECVTOS: usize = index(IP, 13);
    pub const FREEBIND: usize = index(IP, 15);
    pub const HOPS: usize = index(IPV6, 16);
    pub const RECVERR6: usize = index(IPV6, 25);
    pub const V6ONLY: usize = index(IPV6, 26);
    pub const RECVPKTINFO: usize = index(IPV6, 49);
    pub const RECVHOPLIMIT: usize = index(IPV6, 51);
    pub const RECVTCLASS: usize = index(IPV6, 66);
    pub const TCLASS: usize = index(IPV6, 67);
    pub const NODELAY: usize = index(TCP, 1);
    pub const KEEPIDLE: usize = index(TCP, 4);
    pub const KEEPINTVL: usize = index(TCP, 5);
    pub const KEEPCNT: usize = index(TCP, 6);
    pub const SYNCNT: usize = index(TCP, 7);
    pub const QUICKACK: usize = index(TCP, 12);
    pub const USER_TIMEOUT: usize = index(TCP, 18);
}

/// The options of a socket. An accepted socket inherits those of its listener.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    /// `SO_RCVTIMEO` and `SO_SNDTIMEO` in nanoseconds; 0 for none.
    pub timeouts: [u64; 2],
    /// `SO_LINGER`: whether, and how many seconds.
    pub linger: [u32; 2],
    values: [u32; KNOWN.len()],
}

impl Options {
    pub const ZERO: Options = Options { timeouts: [0; 2], linger: [0; 2], values: [0; KNOWN.len()] };

    pub fn new(tcp: bool) -> Options {
        let values = core::array::from_fn(|at| match KNOWN[at].3 {
            Flag => 0,
            Number(default, ..) => default as u32,
            Size(_) if tcp => 131_072,
            Size(_) => BUFFER_DEFAULT,
        });
        Options { values, ..Options::ZERO }
    }
}

impl Index<usize> for Options {
    type Output = u32;

    fn index(&self, option: usize) -> &u32 {
        &self.values[option]
    }
}

impl IndexMut<usize> for Options {
    fn index_mut(&mut self, option: usize) -> &mut u32 {
        &mut self.values[option]
    }
}

impl Kernel {
    /// Checks that a socket has options at this level.
    fn check_level(&self, file: usize, level: u32, reads: bool) -> Result<(), i64> {
        let f = &self.files[file];
        match (f.family, level) {
            (_, SOCKET)
            | (Family::Four | Family::Six, IP)
            | (Family::Six, IPV6)
            | (Family::Netlink, NETLINK) => Ok(()),
            (Family::Four | Family::Six, _) if level == u32::from(f.protocol) => Ok(()),
            (Family::Unix, _) => Err(errno::EOPNOTSUPP),
            (Family::Four, _) if reads => Err(errno::EOPNOTSUPP),
            _ => Err(errno::ENOPROTOOPT),
        }
    }

    /// The answer to an option that is not simulated.
    fn other_option(&mut self, call: u64, [level, number]: [u32; 2]) -> i64 {
        match (level, number) {
            (SOCKET, 31 | 37 | 47 | 55..=57 | 59..=61 | 77)
            // SO_ORIGINAL_DST, which proxies ask for.
            | (IP | IPV6, 80)
            | (TCP, 30 | 31 | 36)
            | (UDP, 103 | 104)
            | (NETLINK, _) => self.harmless(nr::SETSOCKOPT, "optional features"),
            // No Linux has options with such numbers.
            (_, 256..) => errno::ENOPROTOOPT,
            (IP, 35..=48) | (IPV6, 20 | 21 | 42..=48) => self.unsupported(nr::SETSOCKOPT, "multicast groups"),
            (SOCKET, _) => self.unsupported_value(call, "SOL_SOCKET option", number.into()),
            (IP, _) => self.unsupported_value(call, "IPPROTO_IP option", number.into()),
            (IPV6, _) => self.unsupported_value(call, "IPPROTO_IPV6 option", number.into()),
            (TCP, _) => self.unsupported_value(call, "IPPROTO_TCP option", number.into()),
            _ => self.unsupported_value(call, "IPPROTO_UDP option", number.into()),
        }
    }

    pub(super) fn set_option<P: Program>(
        &mut self,
        file: usize,
        [level, number]: [u32; 2],
        [from, len]: [u64; 2],
        program: &mut P,
    ) -> Result<i64, i64> {
        let len = u32::try_from(len as i32).map_err(|_| errno::EINVAL)?;
        self.check_level(file, level, false)?;
        let needs = |size: u32| if len < size { Err(errno::EINVAL) } else { Ok(()) };
        let options = &mut self.files[file].options;
        match (level, number) {
            // SO_TYPE, SO_ERROR, SO_PEERCRED, SO_SNDLOWAT, SO_ACCEPTCONN, SO_PROTOCOL and SO_DOMAIN are read-only.
            (SOCKET, 3 | 4 | 17 | 19 | 30 | 38 | 39) => return Err(errno::ENOPROTOOPT),
            (SOCKET, 13) => {
                needs(8)?;
                let on = program.u32(from) != 0;
                options.linger = [on.into(), if on { program.u32(from + 4) } else { options.linger[1] }];
            }
            // SO_RCVTIMEO and SO_SNDTIMEO, in their old and new form.
            (SOCKET, 20 | 21 | 66 | 67) => {
                needs(16)?;
                let (seconds, micros) = (program.u64(from), program.u64(from + 8));
                if micros >= 1_000_000 {
                    return Err(errno::EDOM);
                }
                let nanos = seconds.saturating_mul(SECOND).saturating_add(micros * 1000);
                options.timeouts[number as usize % 2] = if (seconds as i64) < 0 { 1 } else { nanos };
            }
            // IP_OPTIONS without any, and TCP_CONGESTION.
            (IP, 4) if len == 0 => {}
            (TCP, 13) => {}
            _ => {
                // SO_SNDBUFFORCE and SO_RCVBUFFORCE are like SO_SNDBUF and SO_RCVBUF.
                let number = if level == SOCKET && matches!(number, 32 | 33) { number - 25 } else { number };
                let option =
                    find(level, number).ok_or_else(|| self.other_option(nr::SETSOCKOPT, [level, number]))?;
                needs(if level == IP { 1 } else { 4 })?;
                let mut value = [0; 4];
                program.read(from, &mut value[..if len < 4 { 1 } else { 4 }]);
                self.store_option(file, option, i32::from_le_bytes(value))?;
            }
        }
        Ok(0)
    }

    fn store_option(&mut self, file: usize, option: usize, value: i32) -> Result<(), i64> {
        let f = &mut self.files[file];
        if option == option::V6ONLY && f.local.port != 0 {
            return Err(errno::EINVAL);
        }
        if option == option::REUSEPORT && f.is_unix() && value != 0 {
            return Err(errno::EOPNOTSUPP);
        }
        f.options[option] = match KNOWN[option].3 {
            Flag => u32::from(value != 0),
            Number(_, least, most) if !(least..=most).contains(&value) => return Err(errno::EINVAL),
            Number(default, -1, _) if value == -1 => default as u32,
            Number(..) => value as u32,
            Size(least) => ((value as u32).min(BUFFER_DEFAULT) * 2).max(least),
        };
        let (connected, peer) = (f.kind == Kind::Stream, usize::from(f.end.peer));
        let (far, heard, probes) = (connected && f.end.far, f.end.heard, f.due != 0);
        match option {
            option::V6ONLY => f.families = if value == 0 { FOUR | SIX } else { SIX },
            option::RCVBUF => self.size_buffer(file),
            option::SNDBUF if connected => self.size_buffer(peer),
            option::KEEPALIVE if far && probes != (value != 0) => self.keep_alive(file, self.now),
            option::KEEPIDLE if far => self.keep_alive(file, heard),
            option::NODELAY if far => self.push(file),
            option::QUICKACK if far && value != 0 => self.end_dialogue(file),
            option::RCVLOWAT => self.announce(file, crate::file::ready::IN),
            _ => {}
        }
        self.outer_for(file, option).map_or(Ok(()), |outer| self.store_option(outer, option, value))
    }

    pub(super) fn get_option<P: Program>(
        &mut self,
        file: usize,
        [level, number]: [u32; 2],
        [to, len]: [u64; 2],
        program: &mut P,
    ) -> Result<i64, i64> {
        self.check_level(file, level, true)?;
        let room = usize::try_from(program.u32(len) as i32).map_err(|_| errno::EINVAL)?;
        let f = &self.files[file];
        let mtu = if f.remote.ip >> 24 == 127 { 65_535 } else { 1500 };
        let mut words = [0; 58];
        let mut several = |values: &[u32]| {
            words[..values.len()].copy_from_slice(values);
            values.len()
        };
        let count = match (level, number) {
            // SO_TYPE.
            (SOCKET, 3) if f.kind == Kind::Datagram => {
                several(&[if f.family == Family::Netlink { 3 } else { 2 }])
            }
            (SOCKET, 3) => several(&[if f.packets { 5 } else { 1 }]),
            // SO_ERROR.
            (SOCKET, 4) => several(&[core::mem::take(&mut self.files[file].end.error).unsigned_abs()]),
            (SOCKET, 13) => several(&f.options.linger),
            // SO_PEERCRED.
            (SOCKET, 17) if f.peer_process == 0 => several(&[0, u32::MAX, u32::MAX]),
            (SOCKET, 17) => several(&self.credentials(f.peer_process, program)),
            // SO_SNDLOWAT.
            (SOCKET, 19) => several(&[1]),
            (SOCKET, 20 | 21 | 66 | 67) => {
                let nanos = f.options.timeouts[number as usize % 2];
                several(&[
                    (nanos / SECOND) as u32,
                    ((nanos / SECOND) >> 32) as u32,
                    (nanos % SECOND / 1000) as u32,
                    0,
                ])
            }
            // SO_BINDTODEVICE and IP_OPTIONS are empty.
            (SOCKET, 25) | (IP, 4) => 0,
            // SO_ACCEPTCONN, SO_PROTOCOL and SO_DOMAIN.
            (SOCKET, 30) => several(&[u32::from(f.kind == Kind::Listener)]),
            (SOCKET, 38) => several(&[f.protocol.into()]),
            (SOCKET, 39) => several(&[f.family as u32]),
            // IP_MTU and IPV6_MTU.
            (IP, 14) | (IPV6, 24) if !self.is_connected(file) => return Err(errno::ENOTCONN),
            (IP, 14) | (IPV6, 24) => several(&[mtu]),
            // TCP_INFO has the state, the retransmission timeout and the segment size, and zeros.
            (TCP, 11) => {
                several(&[self.tcp_state(file), 0, 200_000, 0, mtu - 52, mtu - 52]);
                words.len()
            }
            // TCP_CONGESTION.
            (TCP, 13) => several(&[u32::from_le_bytes(*b"cubi"), b'c'.into(), 0, 0]),
            _ => match find(level, number) {
                Some(option) => several(&[f.options[option]]),
                None => return Err(self.other_option(nr::GETSOCKOPT, [level, number])),
            },
        };
        let size = room.min(4 * count);
        for (offset, word) in (0..size).step_by(4).zip(words) {
            program.write(to + offset as u64, &word.to_le_bytes()[..(size - offset).min(4)]);
        }
        program.put_u32(len, &[size as u32]);
        Ok(0)
    }

    /// `tcpi_state`.
    fn tcp_state(&self, file: usize) -> u32 {
        let f = &self.files[file];
        match f.kind {
            Kind::Connecting => 2,
            Kind::Listener => 10,
            Kind::Stream if f.end.closed => 7,
            Kind::Stream if f.end.fin => 8,
            Kind::Stream if f.end.shut => 5,
            Kind::Stream => 1,
            _ => 7,
        }
    }
}

#[test]
fn the_table_of_calls_lists_every_option() {
    let rows = || crate::table::rows().filter(|row| row.call == nr::SETSOCKOPT);
    for (_, _, name, _) in KNOWN {
        let listed = rows().flat_map(|row| row.detail.split(", ")).filter(|listed| listed == name);
        assert_eq!(listed.count(), 1, "{name}");
    }
}
