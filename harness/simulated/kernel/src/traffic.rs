//! Notes the messages between hosts and the flushes, for the harness to collect. No program can observe this.

use crate::stream::Span;
use crate::{Kernel, Program};

/// The number of events that wait for the harness. It gets the turn when a quarter of them is used.
const EVENTS: usize = if cfg!(test) { 8 } else { 4096 };
/// The number of bytes that are noted of one message.
const HEAD: usize = 2048;

/// What a [`TrafficEvent`] is about.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happened {
    /// Bytes were sent to `socket`, up to the place `until` of its stream.
    Sent,
    /// The bytes before the place `until` have arrived at `socket`.
    Arrived,
    /// A datagram was sent. It arrives at the time `until`, or never if that is 0.
    Datagram,
    /// The first host began a flush, which lasts to the time `until`.
    Flush,
}

/// Something that has happened on the network or on a disk.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct TrafficEvent {
    /// Its kind.
    pub what: Happened,
    /// The sender and the receiver.
    pub hosts: [u8; 2],
    /// Their ports.
    pub ports: [u16; 2],
    /// The serial number of the receiving socket.
    pub socket: u32,
    /// The length of the message.
    pub len: usize,
    /// The virtual time.
    pub time: u64,
    /// See [`Happened`].
    pub until: u64,
    head: [u8; HEAD],
}

impl TrafficEvent {
    const NONE: TrafficEvent = TrafficEvent {
        what: Happened::Sent,
        hosts: [0; 2],
        ports: [0; 2],
        socket: 0,
        len: 0,
        time: 0,
        until: 0,
        head: [0; HEAD],
    };

    /// The beginning of the message.
    pub fn head(&self) -> &[u8] {
        &self.head[..self.len.min(HEAD)]
    }
}

/// The events that the harness has not collected yet.
#[repr(C)]
#[derive(Debug)]
pub struct TrafficEvents {
    /// Whether any are noted.
    pub is_on: bool,
    /// Counts on when there is no more room.
    count: usize,
    events: [TrafficEvent; EVENTS],
}

impl TrafficEvents {
    pub(crate) const NONE: TrafficEvents =
        TrafficEvents { is_on: false, count: 0, events: [TrafficEvent::NONE; EVENTS] };

    /// The events since the last call, or `None` if some found no room.
    pub fn take(&mut self) -> Option<&[TrafficEvent]> {
        self.events.get(..core::mem::take(&mut self.count))
    }

    pub(crate) fn is_filling(&self) -> bool {
        self.count >= EVENTS / 4
    }

    fn add(&mut self, what: Happened, time: u64, until: u64) -> Option<&mut TrafficEvent> {
        self.count += 1;
        let event = self.events.get_mut(self.count - 1)?;
        (event.what, event.time, event.until, event.len) = (what, time, until, 0);
        Some(event)
    }
}

impl Kernel {
    /// The last `len` bytes in the buffer of the socket `to` were just sent by the socket `from`.
    pub(crate) fn note_sent(&mut self, from: usize, to: usize, len: usize) {
        if !self.traffic.is_on || !self.files[to].end.far {
            return;
        }
        let (hosts, f) = ([self.files[from].host, self.files[to].host], &self.files[to]);
        if let Some(event) = self.traffic.add(Happened::Sent, self.now, f.end.sent) {
            (event.hosts, event.ports) = (hosts, [f.remote.port, f.local.port]);
            (event.socket, event.len) = (f.serial, len);
            self.buffers.get(&f.end, f.end.sent - len as u64, &mut event.head[..len.min(HEAD)]);
        }
    }

    pub(crate) fn note_arrived(&mut self, file: usize) {
        let f = &self.files[file];
        if self.traffic.is_on
            && let Some(event) = self.traffic.add(Happened::Arrived, self.now, f.end.arrived)
        {
            event.socket = f.serial;
        }
    }

    pub(crate) fn note_datagram<P: Program>(
        &mut self,
        (hosts, ports): ([u8; 2], [u16; 2]),
        takes: Option<u64>,
        span: Span,
        program: &mut P,
    ) {
        let arrives = takes.map_or(0, |takes| self.now + takes);
        if self.traffic.is_on
            && hosts[0] != hosts[1]
            && let Some(event) = self.traffic.add(Happened::Datagram, self.now, arrives)
        {
            (event.hosts, event.ports, event.len) = (hosts, ports, span.len);
            span.buffers.gather(span.skip, &mut event.head[..span.len.min(HEAD)], program);
        }
    }

    pub(crate) fn note_flush(&mut self, host: u8, until: u64) {
        if self.traffic.is_on
            && let Some(event) = self.traffic.add(Happened::Flush, self.now, until)
        {
            event.hosts = [host; 2];
        }
    }
}
