//! The receiving side of a socket or pipe: positions in its buffer, and the TCP segments on their way to it.

use crate::BUFFER;
use crate::file::PAGE;

/// Segments in flight to one end. Further ones are merged with the last.
pub(crate) const SEGMENTS: usize = 32;

/// What a segment carries.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cargo {
    Bytes,
    /// FIN.
    Finish,
    /// RST.
    Reset,
    /// The RST that answers data sent to a closed socket. It needs the link in both directions.
    Rejection,
}

#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Segment {
    pub cargo: Cargo,
    /// How often it was lost. If not 0, `at` is the time of the retransmission.
    pub lost: u8,
    /// The position after its last byte.
    pub end: u64,
    /// When it arrives.
    pub at: u64,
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
    /// Both ends are on one host, so that data arrives at once.
    pub near: bool,
    /// A sender has found no room here.
    pub crowded: bool,
    /// Keepalive probes without an answer.
    pub probes: u8,
    /// The pending error, as `SO_ERROR` reports it once.
    pub error: i32,
    /// The other end's file; 0 once that is closed. For the end of a pipe, the pipe.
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
    /// Bytes that this end has sent after its peer was closed.
    pub unheard: u32,
    /// Positions in the stream: of the buffer's start, and how far it was read, has arrived, and was sent.
    pub base: u64,
    pub read: u64,
    pub arrived: u64,
    pub sent: u64,
    /// When something last arrived, and since when the first segment is being retransmitted.
    pub heard: u64,
    pub stalled: u64,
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
        near: false,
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
        unheard: 0,
        base: 0,
        read: 0,
        arrived: 0,
        sent: 0,
        heard: 0,
        stalled: 0,
        reply_rule: 0,
        request_end: 0,
        first: 0,
        count: 0,
        segments: [Segment { cargo: Cargo::Bytes, lost: 0, end: 0, at: 0 }; SEGMENTS],
    };

    pub fn unread(&self) -> usize {
        (self.arrived - self.read) as usize
    }

    pub fn room(&self) -> usize {
        (self.capacity as usize).saturating_sub((self.sent - self.read) as usize)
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
