//! Diverted connections. The simulated kernel puts both halves of each into the queue of one listener.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd;

use async_trait::async_trait;
use squall_cluster::Endpoint;
use squall_cluster::connections::{Diversion, Halves};
use squall_kernel::address::{Addresses, NODES, UNBOUND};
use squall_kernel::own;
use tokio::net::{TcpListener, TcpStream};

use crate::within;

pub(super) struct Queue {
    listener: TcpListener,
    addresses: Addresses,
}

impl Queue {
    pub async fn open(addresses: Addresses, spared: usize) -> io::Result<Queue> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        within::plain(own::DIVERT, [listener.as_raw_fd() as u64, spared as u64, 0, 0])?;
        Ok(Queue { listener, addresses })
    }

    fn place(&self, address: SocketAddr) -> usize {
        let IpAddr::V4(ip) = address.ip().to_canonical() else { return UNBOUND };
        self.addresses.endpoint(ip.to_bits()).unwrap_or(UNBOUND)
    }
}

#[async_trait]
impl Diversion for Queue {
    async fn next(&self) -> io::Result<Halves> {
        let ((client, from), (server, to)) = (self.listener.accept().await?, self.listener.accept().await?);
        let from = self.place(from);
        Ok(Halves {
            from: from.checked_sub(NODES).map_or(Endpoint::Node(from), Endpoint::Client),
            to: (self.place(to), (to.ip().to_canonical(), to.port()).into()),
            client,
            unacknowledged,
            server: Box::pin(async { Ok(server) }),
        })
    }
}

fn unacknowledged(socket: &TcpStream) -> usize {
    let mut bytes: libc::c_int = 0;
    // SAFETY: the call writes one `int`.
    unsafe { libc::ioctl(socket.as_raw_fd(), libc::TIOCOUTQ, &raw mut bytes) };
    bytes as usize
}
