//! The receiving side of a socket or pipe: positions in its buffer, and the TCP segments on their way to it.

use crate::BUFFER;
use crate::file::PAGE;
use crate::stream::{Owed, Passage, Sending};

/// Segments in flight to one end. Further ones are merged with the last.
pub(crate) const SEGMENTS: usize = 32;

/// What a segment carries.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cargo {
    /// Bytes, a FIN, or both.
    Data,
    Ack,
    /// The acknowledgement of data that came out of order.
    Gap,
    /// Asks for an acknowledgement.
    Probe,
    /// RST.
    Reset,
    /// An RST that a fault has made. It always has the expected position.
    Rejection,
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Segment {
    pub cargo: Cargo,
    pub len: u32,
    /// Its position in the receiver's stream.
    pub begin: u64,
    /// How far it acknowledges the other direction.
    pub ack: u64,
    /// When it was sent, or the segment that it acknowledges.
    pub stamp: u64,
    /// When it arrives.
    pub at: u64,
}

impl Segment {
    pub const NONE: Segment = Segment { cargo: Cargo::Data, len: 0, begin: 0, ack: 0, stamp: 0, at: 0 };

    /// The position after it.
    pub fn end(&self) -> u64 {
        self.begin + u64::from(self.len)
    }

    /// One segment that does the work of this and the next one, if there is such.
    pub fn merged(self, next: Segment) -> Option<Segment> {
        match (self.cargo, next.cargo) {
            (_, Cargo::Reset | Cargo::Rejection) if self.cargo != Cargo::Rejection => Some(next),
            (Cargo::Ack | Cargo::Gap, _) => Some(next),
            (Cargo::Data, Cargo::Data) if self.end() == next.begin => {
                Some(Segment { begin: self.begin, len: self.len + next.len, ..next })
            }
            (Cargo::Data, Cargo::Ack | Cargo::Gap) => Some(Segment { ack: next.ack, at: next.at, ..self }),
            _ => None,
        }
    }
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct End {
    /// It is shut down for sending.
    pub shut: bool,
    /// It is shut down for receiving, by either side.
    pub finished: bool,
    /// The peer's FIN has arrived.
    pub fin: bool,
    /// The TCP connection no longer exists.
    pub closed: bool,
    /// Nothing is left of it, not even `TIME_WAIT`, so that its host answers segments with a reset.
    pub gone: bool,
    /// It is a TCP connection whose segments cross a link. Otherwise data arrives at once.
    pub far: bool,
    /// It waits for the last ACK of the handshake, and is in no listener's queue yet.
    pub embryonic: bool,
    pub passage: Passage,
    /// It is a half of a diverted connection, so it has addresses that are not its own.
    pub is_of_proxy: bool,
    /// For the server's end of such a connection, the proxy's end towards the client.
    pub outer: u16,
    /// A sender has found no room here.
    pub crowded: bool,
    /// Keepalive probes without an answer.
    pub probes: u8,
    /// The pending error, as `SO_ERROR` reports it once.
    pub error: i32,
    /// The other end's file; 0 once that is closed, unless it is far. For the end of a pipe, the pipe.
    pub peer: u16,
    /// The pages of its buffer; 0 where it has none.
    pub pages: [u16; BUFFER / PAGE],
    /// Unread messages, and how many of them carry descriptors.
    pub messages: u16,
    pub parcels: u16,
    /// The serial number of a Unix datagram socket's peer, which does not know who is connected to it.
    pub peer_serial: u32,
    /// The process that last sent something here.
    pub sender: u32,
    /// How many bytes may be unread or in flight.
    pub capacity: u32,
    /// Positions in the stream: of the buffer's start, and how far it was read, has arrived, and was sent.
    pub base: u64,
    pub read: u64,
    pub arrived: u64,
    pub sent: u64,
    /// How far a far peer knows that the stream has arrived. A FIN counts as one byte.
    pub acked: u64,
    /// When something last arrived.
    pub heard: u64,
    pub sending: Sending,
    pub owed: Owed,
    /// The serial number of the rule that has selected a request to this end, or 0, and the position after that request.
    pub reply_rule: u32,
    pub request_end: u64,
    pub first: u32,
    pub count: u32,
    pub segments: [Segment; SEGMENTS],
}

impl End {
    pub const NEW: End = End {
        shut: false,
        finished: false,
        fin: false,
        closed: false,
        gone: false,
        far: false,
        embryonic: false,
        passage: Passage::Open,
        is_of_proxy: false,
        outer: 0,
        crowded: false,
        probes: 0,
        error: 0,
        peer: 0,
        pages: [0; BUFFER / PAGE],
        messages: 0,
        parcels: 0,
        peer_serial: 0,
        sender: 0,
        capacity: 0,
        base: 0,
        read: 0,
        arrived: 0,
        sent: 0,
        acked: 0,
        heard: 0,
        sending: Sending::ZERO,
        owed: Owed::NOTHING,
        reply_rule: 0,
        request_end: 0,
        first: 0,
        count: 0,
        segments: [Segment::NONE; SEGMENTS],
    };

    pub fn unread(&self) -> usize {
        (self.arrived - self.read) as usize
    }

    /// The position with which the next segment must begin.
    pub fn expected(&self) -> u64 {
        self.arrived + u64::from(self.fin)
    }

    /// Bytes take room until they are read, and from a far sender also until they are acknowledged.
    pub fn room(&self) -> usize {
        let freed = match (self.far, self.gone) {
            (false, _) => self.read,
            (true, false) => self.read.min(self.acked),
            (true, true) => self.sent.min(self.acked),
        };
        (self.capacity as usize).saturating_sub((self.sent - freed) as usize)
    }

    /// Whether a socket that sends here counts as writable: a third of the buffer is free, as in Linux's TCP.
    pub fn is_roomy(&self) -> bool {
        self.room() >= self.capacity as usize / 3
    }

    /// Takes the pending error, if there is one.
    pub fn take_error(&mut self) -> Option<i64> {
        (self.error != 0).then(|| core::mem::take(&mut self.error).into())
    }

    pub fn segment(&mut self, place: u32) -> &mut Segment {
        &mut self.segments[(self.first + place) as usize % SEGMENTS]
    }
}
