//! What the harness, the keeper, a cluster's init and the nodes' inits say to each other: plain data in
//! postcard, one message a datagram of a `SOCK_SEQPACKET` pair, descriptors beside it.
//!
//! The harness makes every pair itself and sends the inner ends down, so that each process answers the
//! harness directly and nothing has to be forwarded:
//!
//! ```text
//! harness ──(keeper socket: one byte, [cluster socket, "gone" pipe])──▶ keeper
//! harness ──(cluster socket: Plan, [node sockets])────────────────────▶ cluster init ──▶ Failed
//! harness ──(node socket: ToNode)─────────────────────────────────────▶ node init ──▶ FromNode
//! ```

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::BorrowedFd;
use std::path::PathBuf;

use nix::errno::Errno;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_cluster::container::{ContainerRoot, Main};
use squall_cluster::network::Directory;

use crate::sys::{self, Message};
use crate::view::View;

pub(crate) use crate::failed::Failed;

/// How a node's packets reach the fabric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Wire {
    /// A TUN device in the node, its descriptor with the fabric.
    Tun,
    /// One end of a veth pair in the node, an AF_PACKET socket on the other.
    Veth,
}

/// What one node is to be.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodePlan {
    /// Its name in the cluster.
    pub name: String,
    /// Number of its port at the fabric.
    pub port: u16,
    /// Its address.
    pub address: Ipv4Addr,
    /// Its fixed addresses with their prefix lengths, if it has any. `address` is then the first.
    pub fixed: Vec<(Ipv4Addr, u8)>,
    /// Its IPv6 address, which it goes without where the kernel has no IPv6.
    pub address6: Ipv6Addr,
    /// Further networks all of whose addresses are its own, with their prefix lengths: the client slots'.
    pub own_networks: Vec<(IpAddr, u8)>,
    /// Where its programs start and keep their data.
    pub data: PathBuf,
    /// Its folder on the machine, in which what it writes elsewhere is kept. Without one it leaves no trace, and its
    /// data directory is in memory, too.
    pub own: Option<PathBuf>,
    /// The image that is its root, instead of the machine's files.
    pub container: Option<ContainerRoot>,
}

impl NodePlan {
    pub fn hostname(&self) -> &str {
        self.container.as_ref().and_then(|container| container.hostname.as_deref()).unwrap_or(&self.name)
    }
}

/// What a whole cluster is to be; the nodes' sockets come with it, in order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// The nodes, the clients' host last.
    pub nodes: Vec<NodePlan>,
    /// The names of the nodes, in the same order.
    pub directory: Directory,
    /// Networks that every node needs a route to, with their prefix lengths.
    pub routes: Vec<(Ipv4Addr, u8)>,
    /// How packets travel.
    pub wire: Wire,
    /// Largest IP packet of each interface, bytes.
    pub mtu: u32,
    /// The paths that the target uses. Those that a private directory covers are shown all the same, and none of them lies in
    /// another.
    pub visible: Vec<PathBuf>,
    /// Whether to try overlays.
    pub overlays: bool,
}

/// A request to a node's init; each is answered by a [`FromNode::Reply`] with the same number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ToNode {
    /// Names the answer.
    pub id: u64,
    /// What to do.
    pub request: Request,
}

/// What a node's init can do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Start a program; its standard input (if [`Spawn::input`]), output and error come along, in this order.
    Spawn(Spawn),
    /// Write a file (and the folders above it); the contents come along as a readable descriptor.
    WriteFile {
        /// Where.
        path: PathBuf,
    },
    /// Send a signal to a process started earlier, or to its whole group.
    Signal {
        /// The token of its [`Spawn`]. Unlike the pid, the harness knows it even if the start was cancelled.
        token: u64,
        /// Which signal.
        signal: i32,
        /// Whether the process group gets it.
        group: bool,
    },
    /// Kill everything on the node and wait until it is gone.
    KillAll,
    /// Send SIGSTOP to everything on the node.
    StopAll,
    /// Send SIGCONT to everything on the node.
    ContinueAll,
    /// Say how many processes there are and how many of them are stopped.
    Count,
    /// Refuse every process, and those started later, memory beyond so many bytes; `None` lifts that.
    LimitMemory {
        /// Private writable memory of one process.
        bytes: Option<u64>,
    },
    /// Say what the processes use.
    Usage,
    /// Make unconnected TCP sockets.
    Sockets {
        /// How many.
        count: usize,
        /// Whether for IPv6.
        v6: bool,
    },
    /// Create the folder that the Antithesis SDKs write to; its descriptor comes back.
    SdkFolder,
    /// Mount a file system of the harness's on a folder; its descriptor comes back, to be served.
    MountDisk {
        /// Where.
        on: PathBuf,
    },
    /// Put the volumes and other mounts of the node's container in place.
    MountContainer,
    /// Make a pseudo-terminal; its master and its slave come back.
    Terminal,
    /// Open the node's root folder; its descriptor comes back.
    Root,
}

/// A program to start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Spawn {
    /// Whether it is one of the node's programs rather than a one-off command.
    pub listed: bool,
    /// Names it in [`FromNode::Hello`] and [`FromNode::Exited`].
    pub token: u64,
    /// Executable and arguments.
    pub argv: Vec<Vec<u8>>,
    /// The whole environment, `NAME=value` each.
    pub env: Vec<Vec<u8>>,
    /// Where it starts.
    pub cwd: PathBuf,
    /// Whether its standard input comes along; otherwise it is empty.
    pub input: bool,
    /// Its user and group in a container.
    pub user: Option<[u32; 2]>,
    /// How it runs, if it is the main program of a container.
    pub main: Option<Main>,
}

/// What a node's init did.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    /// It was done.
    Done,
    /// The program runs; its process id inside the node.
    Started(i32),
    /// So many processes, so many of them stopped.
    Counted {
        /// All but the init.
        all: usize,
        /// Those in state T.
        stopped: usize,
    },
    /// What the processes use.
    Used {
        /// Clock ticks of processor time.
        ticks: u64,
        /// Bytes of private writable memory.
        memory: u64,
        /// The tightest limit on that of any process, bytes.
        limit: Option<u64>,
    },
    /// The sockets come along.
    Sockets,
    /// It is mounted; the descriptor comes along.
    Mounted,
}

/// What a node's init (or a program of it, just before its `exec`) says.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum FromNode {
    /// The node is there; its wire comes along.
    Ready {
        /// How it sees the machine's files.
        view: View,
    },
    /// The node could not be made.
    Failed(Failed),
    /// A program's own word before its `exec`: the message's credentials tell its process id outside.
    Hello {
        /// Which program.
        token: u64,
    },
    /// The answer to a request.
    Reply {
        /// Which request.
        id: u64,
        /// What came of it.
        result: Result<Answer, Failed>,
    },
    /// A program ended.
    Exited {
        /// Which program.
        token: u64,
        /// Its exit code, or `None` where a signal ended it.
        code: Option<i32>,
        /// The signal that ended it, 0 if none did.
        signal: i32,
    },
    /// A process below a program has failed.
    ChildFailed(crate::children::Failure),
    /// Such a process cannot be watched, for this reason.
    ChildUnseen(String),
}

/// Sends a message.
pub(crate) fn send<T: Serialize>(
    socket: BorrowedFd<'_>,
    message: &T,
    fds: &[BorrowedFd<'_>],
) -> Result<(), Errno> {
    let bytes = postcard::to_stdvec(message).map_err(|_| Errno::EMSGSIZE)?;
    sys::send(socket, &bytes, fds)
}

/// Reads a message's bytes.
pub(crate) fn decode<T: DeserializeOwned>(message: &Message) -> Result<T, Errno> {
    postcard::from_bytes(&message.bytes).map_err(|_| Errno::EBADMSG)
}
