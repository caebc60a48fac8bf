//! Simulated files: sockets, pipes, timers and the like. Files on disk belong to Linux and do not appear here.

mod control;
mod pool;
mod table;
mod wait;

pub(crate) use pool::{PAGE, Rings, Slots};
pub use table::RESERVED;
pub(crate) use table::{Tables, native, wrong_kind};

use crate::address::Address;
use crate::end::End;
use crate::named::Name;
use crate::queue::Queue;
use crate::socket::{Family, Options};
use crate::stream::Pipe;
use crate::{Bits, Kernel, NEVER, Program, THREADS, errno};

/// What a file is.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Free,
    /// `/dev/urandom`.
    Random,
    Event,
    Timer,
    /// A `signalfd`.
    Signals,
    /// A `pidfd`.
    Process,
    Epoll,
    /// An inotify instance. Its `count` is the number of queued bytes.
    Inotify,
    /// A stream socket that is not connected.
    Socket,
    Connecting,
    Listener,
    /// One end of a connection.
    Stream,
    /// The closed end of a connection between hosts, whose other end is still open.
    Orphan,
    Datagram,
    /// The contents of a pipe or FIFO. Descriptors refer to its ends.
    Pipe,
    PipeEnd,
}

/// The events of `poll` and epoll.
pub(crate) mod ready {
    /// `POLLIN` and `POLLRDNORM`.
    pub const IN: u32 = 0x41;
    /// `POLLOUT` and `POLLWRNORM`.
    pub const OUT: u32 = 0x104;
    pub const ERR: u32 = 8;
    pub const HUP: u32 = 16;
    pub const INVALID: u32 = 32;
    pub const RDHUP: u32 = 0x2000;
    pub const ALL: u32 = IN | OUT | ERR | HUP | RDHUP;

    pub fn when(condition: bool, events: u32) -> u32 {
        if condition { events } else { 0 }
    }
}

/// An open file description. All zero is a free slot.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct File {
    pub kind: Kind,
    pub nonblocking: bool,
    /// `O_ASYNC`: `owner` gets SIGIO when the file becomes ready.
    pub asynchronous: bool,
    /// `EFD_SEMAPHORE`.
    pub semaphore: bool,
    /// Whether a timer's absolute times are those of the wall clock.
    pub wall: bool,
    pub host: u8,
    /// Descriptors in all processes, messages and blocked calls that refer to it.
    pub references: u32,
    /// Unique within the simulation, unlike the slot. Programs see it as the inode number.
    pub serial: u32,
    pub owner: i32,
    /// The first epoll item that watches it.
    pub watchers: u16,
    /// The next file in a listener's queue, or the next end of a pipe.
    pub next: u16,
    /// An eventfd's value, a timer's expirations, a signalfd's mask, a pidfd's process, or the attempts to connect.
    pub count: u64,
    /// When a timer expires, a connection sends a keepalive probe, or a datagram's refusal arrives.
    pub due: u64,
    pub period: u64,
    /// When a connection was made.
    pub made: u64,
    /// The number of the file on disk that names a Unix socket or a FIFO; 0 for none.
    pub key: u64,
    pub family: Family,
    /// `SOCK_SEQPACKET`.
    pub packets: bool,
    /// Whether `connect` has yet to report its outcome.
    pub connecting: bool,
    /// Which of IPv4 and IPv6 lead to the socket.
    pub families: u8,
    pub protocol: u16,
    pub backlog: u16,
    pub local: Address,
    pub remote: Address,
    /// The process that listens or connects on a Unix socket, and that of its peer.
    pub process: u32,
    pub peer_process: u32,
    /// A listener's connections, or an epoll instance's items that may be ready.
    pub queue: Queue,
    pub pipe: Pipe,
    pub end: End,
    /// Threads that wait until it is readable, and writable. A thread may since have stopped waiting.
    pub readers: Bits,
    pub writers: Bits,
    pub options: Options,
    pub name: Name,
    pub peer_name: Name,
}

impl File {
    pub const FREE: File = File {
        kind: Kind::Free,
        nonblocking: false,
        asynchronous: false,
        semaphore: false,
        wall: false,
        host: 0,
        references: 0,
        serial: 0,
        owner: 0,
        watchers: 0,
        next: 0,
        count: 0,
        due: 0,
        period: 0,
        made: 0,
        key: 0,
        family: Family::None,
        packets: false,
        connecting: false,
        families: 0,
        protocol: 0,
        backlog: 0,
        local: Address { ip: 0, port: 0 },
        remote: Address { ip: 0, port: 0 },
        process: 0,
        peer_process: 0,
        queue: Queue::EMPTY,
        pipe: Pipe::NONE,
        end: End::NEW,
        readers: Bits::EMPTY,
        writers: Bits::EMPTY,
        options: Options::ZERO,
        name: Name::NONE,
        peer_name: Name::NONE,
    };

    pub fn is_unix(&self) -> bool {
        self.family == Family::Unix
    }

    /// Whether closing a TCP socket sends a reset instead of a FIN.
    pub fn resets_at_close(&self) -> bool {
        !self.end.closed && (self.end.unread() > 0 || self.options.linger == [1, 0])
    }
}

/// Flags of `open` that every call which makes a descriptor shares.
pub(crate) const NONBLOCK: u64 = 0x800;
pub(crate) const CLOEXEC: u64 = 0x80000;

/// Whether an `int` of flags has any but the known ones.
pub(crate) fn has_unknown(flags: u64, known: u64) -> bool {
    flags as u32 & !known as u32 != 0
}

impl Kernel {
    /// A new file without a descriptor yet.
    pub(crate) fn make(&mut self, kind: Kind, flags: u64) -> Option<usize> {
        let Some(at) = self.tables.slots.take() else {
            self.unsupported_value(crate::numbers::SOCKET, "open sockets and pipes", crate::FILES as u64);
            return None;
        };
        self.tables.serial += 1;
        let host = self.mine().host;
        let file = &mut self.files[at];
        *file = File::FREE;
        (file.kind, file.host, file.serial) = (kind, host, self.tables.serial);
        file.nonblocking = flags & NONBLOCK != 0;
        Some(at)
    }

    /// A new file with a descriptor.
    pub(crate) fn open<P: Program>(&mut self, kind: Kind, flags: u64, program: &mut P) -> i64 {
        match self.make(kind, flags) {
            Some(file) => self.describe(file, flags, program),
            None => errno::ENFILE,
        }
    }

    /// Drops a reference. The last one closes the file.
    pub(crate) fn release(&mut self, file: usize) {
        self.files[file].references -= 1;
        if self.files[file].references == 0 {
            self.destroy(file);
        }
    }

    /// Closes a file that has no references.
    pub(crate) fn destroy(&mut self, file: usize) {
        self.unwatch(file);
        let kind = self.files[file].kind;
        match kind {
            Kind::Stream if self.hang_up(file) => return self.tables.listed.remove(file),
            Kind::Listener => self.stop_listening(file),
            Kind::Datagram => self.wake_senders(file),
            Kind::PipeEnd => self.close_pipe_end(file),
            Kind::Epoll => self.close_epoll(file),
            _ => {}
        }
        self.free(file);
    }

    /// Gives back a file's slot and memory.
    pub(crate) fn free(&mut self, file: usize) {
        self.files[file].kind = Kind::Free;
        self.drop_parcels(file);
        self.buffers.discard(&mut self.files[file].end);
        self.tables.listed.remove(file);
        self.timers.set(THREADS + file, NEVER);
        self.tables.slots.give_back(file);
    }

    /// Handles a file's timer.
    pub(crate) fn file_due(&mut self, file: usize) {
        match self.files[file].kind {
            Kind::Timer => self.timer_due(file),
            Kind::Stream | Kind::Orphan => self.stream_due(file),
            Kind::Connecting => self.connect_due(file),
            Kind::Datagram => self.datagram_due(file),
            _ => {}
        }
    }

    /// The events that a file is ready for.
    pub(crate) fn ready(&self, file: usize) -> u32 {
        use ready::{ERR, HUP, IN, OUT, RDHUP, when};
        let f = &self.files[file];
        match f.kind {
            Kind::Random => IN | OUT,
            Kind::Event => when(f.count > 0, 1) | when(f.count < u64::MAX - 1, 4),
            Kind::Timer => when(f.count > 0, 1),
            Kind::Signals => when(self.waiting_signals(file) != 0, 1),
            Kind::Inotify => when(f.count > 0, IN),
            Kind::Process => when(f.end.finished, IN),
            Kind::Epoll => when(self.epoll_ready(file), IN),
            Kind::Listener => {
                when(f.queue.len > 0, IN)
                    | when(f.end.finished, IN | RDHUP)
                    | when(f.end.finished && f.end.shut, HUP)
            }
            Kind::Stream => self.stream_ready(file),
            Kind::Datagram => self.datagram_ready(file),
            Kind::PipeEnd => self.pipe_ready(file),
            Kind::Socket => OUT | HUP | when(f.end.finished, IN | RDHUP) | when(f.end.error != 0, ERR),
            Kind::Free | Kind::Connecting | Kind::Orphan | Kind::Pipe => 0,
        }
    }

    /// The type and permissions that `fstat` reports.
    pub(crate) fn file_mode(&self, file: usize) -> u16 {
        match self.files[file].kind {
            Kind::PipeEnd => 0o010_600,
            Kind::Random => 0o020_666,
            _ if self.files[file].family != Family::None => 0o140_777,
            _ => 0o600,
        }
    }

    /// The inode number that `fstat` reports. The ends of a pipe share one.
    pub(crate) fn file_number(&self, file: usize) -> u64 {
        let f = &self.files[file];
        let named = if f.kind == Kind::PipeEnd { &self.files[f.end.peer as usize] } else { f };
        // Beyond the numbers of files on disk.
        if named.kind == Kind::Pipe && named.key != 0 { named.key } else { 1 << 30 | u64::from(named.serial) }
    }
}
