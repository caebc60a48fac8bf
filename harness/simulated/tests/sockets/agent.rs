//! The program on each host. It reads a line of orders, makes their calls, and writes a line of results.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::process::ExitCode;

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, Backlog, MsgFlags, Shutdown, SockFlag, SockType, SockaddrIn, bind, connect, getsockopt,
    listen, recv, send, setsockopt, shutdown, socket, sockopt,
};
use serde::{Deserialize, Serialize};

use crate::sequence::Call;

/// The argument that makes this executable an agent.
pub const WORD: &str = "be-a-socket-agent";
/// A request whose reply is lost. Other data never contains it.
pub const MARK: &[u8] = b"!";
const BUFFER: usize = 128 << 10;

#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    pub lane: usize,
    pub call: Call,
    pub client: SocketAddrV4,
    pub server: SocketAddrV4,
}

/// The sockets of one side of a lane.
#[derive(Default)]
struct Sockets {
    listener: Option<std::net::TcpListener>,
    connection: Option<OwnedFd>,
}

pub fn run() -> ExitCode {
    let mut lanes = BTreeMap::<usize, Sockets>::new();
    for line in std::io::stdin().lines() {
        let orders: Vec<Order> = serde_json::from_str(&line.expect("a line")).expect("orders");
        let make = |order: &Order| lanes.entry(order.lane).or_default().make(order).unwrap_or_else(name);
        println!("{}", serde_json::to_string(&orders.iter().map(make).collect::<Vec<_>>()).expect("JSON"));
    }
    ExitCode::SUCCESS
}

fn name(error: Errno) -> String {
    format!("{error:?}")
}

fn bound(address: SocketAddrV4) -> nix::Result<OwnedFd> {
    let new = socket(AddressFamily::Inet, SockType::Stream, SockFlag::SOCK_NONBLOCK, None)?;
    // Otherwise the sizes depend on how much memory the machine has to spare.
    setsockopt(&new, sockopt::SndBuf, &BUFFER)?;
    setsockopt(&new, sockopt::RcvBuf, &BUFFER)?;
    setsockopt(&new, sockopt::ReuseAddr, &(address.port() != 0))?;
    bind(new.as_raw_fd(), &SockaddrIn::from(address))?;
    Ok(new)
}

/// How much of a large write has arrived depends on the size of packets.
fn amount(bytes: usize) -> String {
    match bytes {
        0..1000 => format!("{bytes} bytes"),
        1000..30_000 => "some kB".to_owned(),
        _ => "30 kB or more".to_owned(),
    }
}

impl Sockets {
    fn make(&mut self, order: &Order) -> nix::Result<String> {
        match order.call {
            Call::Listen => {
                let new = bound(order.server)?;
                listen(&new, Backlog::new(8)?)?;
                self.listener = Some(new.into());
            }
            Call::Connect => {
                let new = self.connection.insert(bound(order.client)?);
                connect(new.as_raw_fd(), &SockaddrIn::from(order.server))?;
            }
            Call::Accept => {
                let accepted = self.listener.as_ref().ok_or(Errno::EBADF)?.accept();
                self.connection =
                    Some(accepted.map_err(|e| Errno::from_raw(e.raw_os_error().unwrap_or(0)))?.0.into());
            }
            Call::Exit => *self = Sockets::default(),
            Call::Close => self.connection = None,
            Call::Abort => {
                let old = self.connection.take().ok_or(Errno::EBADF)?;
                setsockopt(&old, sockopt::Linger, &libc::linger { l_onoff: 1, l_linger: 0 })?;
            }
            call => return on_connection(self.connection.as_ref().ok_or(Errno::EBADF)?, call),
        }
        Ok("ok".to_owned())
    }
}

fn on_connection(socket: &OwnedFd, call: Call) -> nix::Result<String> {
    let (descriptor, flags) = (socket.as_raw_fd(), MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL);
    match call {
        Call::Send(len) => return send(descriptor, &vec![b'x'; len], flags).map(amount),
        Call::SendMarked => return send(descriptor, MARK, flags).map(amount),
        Call::Receive => return Ok(receive(socket)),
        Call::Poll => return events(socket),
        Call::TakeError => match getsockopt(socket, sockopt::SocketError)? {
            0 => {}
            error => return Err(Errno::from_raw(error)),
        },
        Call::ShutDownWriting => shutdown(descriptor, Shutdown::Write)?,
        Call::ShutDownReading => shutdown(descriptor, Shutdown::Read)?,
        Call::NoDelay => setsockopt(socket, sockopt::TcpNoDelay, &true)?,
        Call::UserTimeout(millis) => setsockopt(socket, sockopt::TcpUserTimeout, &millis)?,
        Call::KeepAlive(probes) => {
            setsockopt(socket, sockopt::TcpKeepIdle, &1)?;
            setsockopt(socket, sockopt::TcpKeepInterval, &1)?;
            setsockopt(socket, sockopt::TcpKeepCount, &probes)?;
            setsockopt(socket, sockopt::KeepAlive, &true)?;
        }
        other => unreachable!("{other:?} is no call on a connection"),
    }
    Ok("ok".to_owned())
}

fn receive(socket: &OwnedFd) -> String {
    let (mut buffer, mut total) = ([0; 1 << 14], 0);
    let end = loop {
        match recv(socket.as_raw_fd(), &mut buffer, MsgFlags::MSG_DONTWAIT) {
            Ok(0) => break "the end".to_owned(),
            Ok(len) if buffer[..len].iter().all(|byte| b"x!".contains(byte)) => total += len,
            Ok(_) => break "bytes that nobody sent".to_owned(),
            Err(error) => break name(error),
        }
    };
    format!("{}, then {end}", amount(total))
}

fn events(socket: &OwnedFd) -> nix::Result<String> {
    use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP};
    let mut polled =
        libc::pollfd { fd: socket.as_raw_fd(), events: POLLIN | POLLOUT | POLLRDHUP, revents: 0 };
    // SAFETY: the call is given one entry, which lives through it.
    Errno::result(unsafe { libc::poll(&raw mut polled, 1, 0) })?;
    let all = [(POLLIN, "IN"), (POLLOUT, "OUT"), (POLLRDHUP, "RDHUP"), (POLLHUP, "HUP"), (POLLERR, "ERR")];
    let names: Vec<_> =
        all.iter().filter(|(event, _)| polled.revents & event != 0).map(|(_, name)| *name).collect();
    Ok(if names.is_empty() { "nothing".to_owned() } else { names.join(" ") })
}
