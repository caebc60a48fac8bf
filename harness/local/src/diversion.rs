//! Cuts connections in two by translating addresses, so that the engine's proxy on the clients' host gets both halves.
//!
//! Each connection has a number, which is the port of two *stand-ins*: addresses that no host has. The proxy sees the client as the
//! first, and reaches the server as the second. A SYN goes to the server itself at first, so that a closed port or a full queue
//! behaves as ever. If the server agrees, that handshake is reset, and the proxy gets the SYN.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::Arc;

use async_trait::async_trait;
use squall_cluster::connections::{Diversion, Halves};
use squall_cluster::{ClientNet, Endpoint};
use tokio::net::{TcpListener, TcpStream};

use crate::addressing::Map;
use crate::links::Table;
use crate::packet::{ACK, FIN, RST, SYN};

/// The sender and the receiver of a packet.
pub(crate) type Ends = [SocketAddr; 2];
const CLIENT: usize = 0;
const SERVER: usize = 1;

#[derive(Debug)]
struct Flow {
    /// Its client and its server.
    ends: Ends,
    /// The sequence number of the client's SYN, its frame, and whether the server has agreed.
    first: u32,
    syn: Vec<u8>,
    is_agreed: bool,
    /// What the proxy has acknowledged to the server.
    acknowledged: u32,
    /// The proxy's address towards the server.
    inner: Option<SocketAddr>,
    /// Whether its number must not be used again.
    is_open: bool,
}

/// What becomes of a segment that is read from a wire.
pub(crate) enum Turn {
    /// It crosses a link with these ends.
    ToClient(Ends),
    /// It goes there directly.
    ToServer(Ends),
    /// If it is a keepalive, the proxy also gets the client's old SYN. Its kernel then sends the client an ACK, which like the
    /// keepalive draws a reset if the connection is gone.
    ToProxy(Ends, Option<(Vec<u8>, Ends)>),
    /// It is answered by a reset, and the proxy gets this frame with these ends.
    Accept(Vec<u8>, Ends),
    Drop,
}

#[derive(Debug)]
pub(crate) struct Diverted {
    map: Map,
    /// The proxy's listeners for IPv4 and IPv6.
    listeners: [Option<SocketAddr>; 2],
    spared: Endpoint,
    flows: HashMap<u16, Flow>,
    numbers: HashMap<Ends, u16>,
    last: u16,
}

impl Diverted {
    /// The ends with which the proxy gets a client's segments.
    fn outer(&self, number: u16, like: SocketAddr) -> Option<Ends> {
        Some([
            (self.map.stand_ins(like.ip())[CLIENT], number).into(),
            self.listeners[usize::from(like.is_ipv6())]?,
        ])
    }

    /// A segment has crossed its link. Returns its new ends if the proxy gets it.
    pub fn arrive(&mut self, ends: Ends, (flags, sequence): (u8, u32), frame: &[u8]) -> Option<Ends> {
        let known = self.numbers.get(&ends).and_then(|number| Some((*number, self.flows.get_mut(number)?)));
        let opens = flags & (SYN | ACK) == SYN;
        if let Some((number, flow)) = known {
            let is_own = !opens || flow.first == sequence;
            flow.is_open &= is_own && flags & RST == 0;
            if is_own {
                return if !flow.is_agreed { None } else { self.outer(number, ends[CLIENT]) };
            }
        }
        let [from, to] = ends.map(|end| self.map.endpoint(end.ip()));
        if opens && from != Some(self.spared) && matches!(to, Some(Endpoint::Node(_))) {
            self.open(Flow {
                ends,
                first: sequence,
                syn: frame.to_vec(),
                is_agreed: false,
                acknowledged: 0,
                inner: None,
                is_open: false,
            });
        }
        None
    }

    /// If all numbers are in use, the connection stays whole.
    fn open(&mut self, flow: Flow) {
        self.numbers.remove(&flow.ends).map(|earlier| self.flows.remove(&earlier));
        let mut next = (1..=u16::MAX).map(|step| self.last.wrapping_add(step));
        let Some(number) = next.find(|it| *it != 0 && self.flows.get(it).is_none_or(|old| !old.is_open))
        else {
            return;
        };
        self.last = number;
        self.numbers.insert(flow.ends, number);
        self.flows.insert(number, flow).map(|old| self.numbers.remove(&old.ends));
    }

    /// A segment was read from a wire. `None` if it is of no diverted connection, or from its client.
    pub fn leave(
        &mut self,
        [from, to]: Ends,
        (flags, sequence): (u8, u32),
        acknowledged: u32,
    ) -> Option<Turn> {
        let stand_ins = self.map.stand_ins(to.ip());
        if stand_ins.contains(&to.ip()) {
            let Some(flow) =
                self.flows.get_mut(&to.port()).filter(|it| it.ends[CLIENT].is_ipv4() == to.is_ipv4())
            else {
                return Some(Turn::Drop);
            };
            if to.ip() == stand_ins[SERVER] {
                (flow.inner, flow.acknowledged) = (Some(from), acknowledged);
                return Some(Turn::ToServer(flow.ends));
            }
            flow.is_open &= flags & (FIN | RST) == 0;
            return Some(Turn::ToClient([flow.ends[SERVER], flow.ends[CLIENT]]));
        }
        let number = *self.numbers.get(&[to, from])?;
        let (outer, flow) = (self.outer(number, to)?, self.flows.get_mut(&number)?);
        if flags & SYN != 0 && !std::mem::replace(&mut flow.is_agreed, true) {
            flow.is_open = true;
            return Some(Turn::Accept(flow.syn.clone(), outer));
        }
        let is_probe = flow.is_open && flags == ACK && sequence.wrapping_add(1) == flow.acknowledged;
        let to_proxy = |inner| {
            Turn::ToProxy(
                [(stand_ins[SERVER], number).into(), inner],
                is_probe.then(|| (flow.syn.clone(), outer)),
            )
        };
        flow.is_agreed.then(|| flow.inner.map_or(Turn::Drop, to_proxy))
    }
}

/// The proxy's side.
pub(crate) struct Listeners {
    table: Arc<Table>,
    net: Arc<dyn ClientNet>,
    v4: TcpListener,
    /// Not every kernel has IPv6.
    v6: Option<TcpListener>,
}

impl Listeners {
    pub async fn open(table: Arc<Table>, spared: usize, net: Arc<dyn ClientNet>) -> io::Result<Listeners> {
        let host = table.map.address6(Endpoint::Client(table.map.host_slot()));
        let (v4, v6) = (net.listen().await?, net.listen_at((host, 0).into()).await.ok());
        let diverted = Diverted {
            map: table.map.clone(),
            listeners: [Some(v4.local_addr()?), v6.as_ref().map(TcpListener::local_addr).transpose()?],
            spared: Endpoint::Client(spared),
            flows: HashMap::new(),
            numbers: HashMap::new(),
            last: 0,
        };
        table
            .diverted
            .set(diverted.into())
            .map_err(|_| io::Error::other("connections are diverted already"))?;
        Ok(Listeners { table, net, v4, v6 })
    }
}

#[async_trait]
impl Diversion for Listeners {
    async fn next(&self) -> io::Result<Halves> {
        loop {
            let (client, stand_in) = tokio::select! {
                accepted = self.v4.accept() => accepted?,
                Some(accepted) = async { Some(self.v6.as_ref()?.accept().await) } => accepted?,
            };
            let (map, net) = (&self.table.map, self.net.clone());
            let Some(ends) = self.table.diverted().and_then(|it| Some(it.flows.get(&stand_in.port())?.ends))
            else {
                continue;
            };
            let [Some(from), Some(Endpoint::Node(node))] = ends.map(|end| map.endpoint(end.ip())) else {
                continue;
            };
            let server = (map.stand_ins(stand_in.ip())[SERVER], stand_in.port()).into();
            return Ok(Halves {
                from,
                to: (node, ends[SERVER]),
                client,
                unacknowledged,
                server: Box::pin(async move { net.connect_unbound(server).await }),
            });
        }
    }
}

fn unacknowledged(socket: &TcpStream) -> usize {
    let mut bytes: libc::c_int = 0;
    // SAFETY: the request writes one `int`.
    unsafe { crate::sys::ioctl(socket.as_fd(), libc::TIOCOUTQ, &mut bytes) }.map_or(0, |()| bytes as usize)
}
