//! Creating sockets, and the calls that all of them have.

mod control;
mod interfaces;
mod listing;
mod message;
mod options;
mod rights;

pub(crate) use control::{Control, Reception};
pub use listing::ListedSocket;
pub(crate) use message::flag;
pub(crate) use options::{Options, option};
pub(crate) use rights::Parcels;

use crate::address::{FOUR, SIX};
use crate::file::{CLOEXEC, Kind, NONBLOCK, has_unknown, wrong_kind};
use crate::sockaddr::Written;
use crate::{BUFFER, Call, Kernel, Program, Step, errno, numbers as nr};

/// A socket's address family, by Linux's number.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Family {
    /// The file is not a socket.
    None = 0,
    Unix = 1,
    Four = 2,
    Six = 10,
    Netlink = 16,
}

const SOCK_STREAM: u32 = 1;
const SOCK_DGRAM: u32 = 2;
const SOCK_RAW: u32 = 3;
const SOCK_SEQPACKET: u32 = 5;
const TYPE: u64 = 0xf;
pub(crate) const TCP: u32 = 6;
pub(crate) const UDP: u32 = 17;
/// Differs from UDP only in its checksum, and has its own ports.
pub(crate) const UDP_LITE: u32 = 136;

impl Kernel {
    /// A new socket without a descriptor. The arguments are those of `socket`.
    fn make_socket(&mut self, [family, flags, protocol]: [u64; 3]) -> Result<usize, i64> {
        let (kind, protocol) = ((flags & TYPE) as u32, protocol as u32);
        if has_unknown(flags, TYPE | NONBLOCK | CLOEXEC) || kind > 10 {
            return Err(errno::EINVAL);
        }
        let family = [Family::Unix, Family::Four, Family::Six, Family::Netlink]
            .into_iter()
            .find(|known| *known as u32 == family as u32)
            .ok_or_else(|| self.harmless(nr::SOCKET, "other address families"))?;
        let (made, protocol) = match (family, kind, protocol) {
            (Family::Unix, SOCK_STREAM | SOCK_SEQPACKET, 0 | 1) => (Kind::Socket, 0),
            (Family::Unix | Family::Netlink, SOCK_DGRAM | SOCK_RAW, 0) => (Kind::Datagram, 0),
            (Family::Four | Family::Six, SOCK_STREAM, 0 | TCP) => (Kind::Socket, TCP),
            (Family::Four | Family::Six, SOCK_DGRAM, 0 | UDP) => (Kind::Datagram, UDP),
            (Family::Four | Family::Six, SOCK_DGRAM, UDP_LITE) => (Kind::Datagram, UDP_LITE),
            (Family::Four | Family::Six, SOCK_RAW, 1..) => return Err(self.harmless(nr::SOCKET, "SOCK_RAW")),
            (_, _, 0) if kind != SOCK_RAW => return Err(errno::ESOCKTNOSUPPORT),
            _ => return Err(self.harmless(nr::SOCKET, "other protocols")),
        };
        let file = self.make(made, flags).ok_or(errno::ENFILE)?;
        let process = self.mine().id;
        let f = &mut self.files[file];
        (f.family, f.protocol, f.process) = (family, protocol as u16, process);
        f.packets = kind == SOCK_SEQPACKET;
        f.families = if family == Family::Six { FOUR | SIX } else { FOUR };
        f.options = Options::new(protocol == TCP);
        f.end.capacity = BUFFER as u32;
        Ok(file)
    }

    pub(crate) fn socket<P: Program>(&mut self, args: [u64; 3], program: &mut P) -> i64 {
        self.make_socket(args).map_or_else(|error| error, |file| self.describe(file, args[1], program))
    }

    /// `socketpair`.
    pub(crate) fn socket_pair<P: Program>(&mut self, args: [u64; 3], to: u64, program: &mut P) -> i64 {
        // A bad pointer must fail before there is anything to undo.
        program.put_u32(to, &[0; 2]);
        let a = match self.make_socket(args) {
            Ok(file) => file,
            Err(error) => return error,
        };
        let b = match if self.files[a].is_unix() { self.make_socket(args) } else { Err(errno::EOPNOTSUPP) } {
            Ok(file) => file,
            Err(error) => {
                self.destroy(a);
                return error;
            }
        };
        if self.files[a].kind == Kind::Socket {
            self.join(a, b, true);
        }
        for (file, peer) in [(a, b), (b, a)] {
            self.set_unix_peer(file, peer);
            self.files[file].peer_process = self.files[peer].process;
        }
        self.describe_pair([a, b], args[1], to, program)
    }

    /// The calls whose first argument is a socket.
    pub(crate) fn on_socket<P: Program>(&mut self, call: &Call, program: &mut P) -> Result<Step, i64> {
        let [descriptor, a, b, c, d, _] = call.args;
        let file = self.target(descriptor);
        let f = &self.files[file];
        if f.family == Family::None {
            return Err(wrong_kind(descriptor, errno::ENOTSOCK, program));
        }
        let (unix, datagrams) = (f.is_unix(), f.kind == Kind::Datagram);
        Ok(Step::Done(match call.number {
            nr::BIND if unix => self.bind_unix(file, [a, b], program)?,
            nr::BIND => self.bind(file, self.parse_address(file, &Written::get([a, b], program)?)?),
            nr::LISTEN | nr::ACCEPT | nr::ACCEPT4 if datagrams => errno::EOPNOTSUPP,
            nr::LISTEN => self.listen(file, a as u32),
            nr::CONNECT if datagrams => self.connect_datagrams(file, [a, b], program)?,
            nr::CONNECT if unix => return self.connect_unix(file, [a, b], program),
            nr::CONNECT => return self.connect(file, [a, b], program),
            nr::ACCEPT => return self.accept(file, [a, b], 0, program),
            nr::ACCEPT4 => return self.accept(file, [a, b], c, program),
            nr::GETSOCKNAME => self.written_address(file, f.local, &f.name).put([a, b], program),
            nr::GETPEERNAME if !self.is_connected(file) => errno::ENOTCONN,
            nr::GETPEERNAME => self.written_address(file, f.remote, &f.peer_name).put([a, b], program),
            nr::SETSOCKOPT => self.set_option(file, [a as u32, b as u32], [c, d], program)?,
            nr::GETSOCKOPT => self.get_option(file, [a as u32, b as u32], [c, d], program)?,
            nr::SHUTDOWN => self.shut_down(file, a as u32),
            _ => return self.on_messages(file, call, program),
        }))
    }

    pub(crate) fn is_connected(&self, file: usize) -> bool {
        let f = &self.files[file];
        match f.kind {
            Kind::Stream => !f.end.closed,
            Kind::Datagram => f.remote.port != 0 || f.end.peer != 0 || f.family == Family::Netlink,
            _ => false,
        }
    }

    fn shut_down(&mut self, file: usize, how: u32) -> i64 {
        if how > 2 {
            return errno::EINVAL;
        }
        let (reading, writing, connected) = (how != 1, how != 0, self.is_connected(file));
        let f = &mut self.files[file];
        let result = match f.kind {
            Kind::Stream => return self.shut_down_stream(file, reading, writing),
            Kind::Connecting => {
                // Linux takes the attempt back, and leaves the socket as it was before, apart from the error.
                self.fail_to_connect(file, errno::ECONNRESET);
                let f = &mut self.files[file];
                (f.connecting, f.end.finished, f.end.shut) = (false, false, false);
                0
            }
            Kind::Listener if !f.is_unix() => {
                if reading {
                    f.kind = Kind::Socket;
                    self.stop_listening(file);
                }
                0
            }
            _ => {
                // Linux sets the flags even where it reports an error.
                f.end.finished |= reading;
                f.end.shut |= writing;
                if connected || f.is_unix() { 0 } else { errno::ENOTCONN }
            }
        };
        self.changed(file);
        result
    }
}
