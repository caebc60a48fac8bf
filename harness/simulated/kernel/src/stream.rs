//! Bytes on their way: connections, socket pairs and pipes.
//!
//! Each end keeps what comes to it. A segment that the network loses is sent again after 200 ms, 400 ms and so on, as TCP does;
//! what was sent after it waits for it. Acknowledgements are not simulated: a link that is cut in one direction holds back
//! only what goes that way.

use crate::end::{Cargo, End, Flavour, SEGMENTS, Segment};
use crate::file::ready;
use crate::links::{Link, Times};
use crate::{BUFFER, Kernel, NEVER, Program, THREADS, address, errno};

/// After how long a segment is sent again at first, and at most.
const RESEND: u64 = 200_000_000;
const RESEND_MOST: u64 = 120_000_000_000;
/// How long a reset takes that the network itself sends.
pub(crate) const ANSWER: u64 = 200_000;

/// A program's buffers: one, or a list of `iovec`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Buffers {
    One(u64, u64),
    List(u64, u64),
}

impl Buffers {
    /// The buffer at a place: its address and length.
    pub fn get<P: Program>(self, place: u64, program: &mut P) -> Option<(u64, usize)> {
        match self {
            Buffers::One(at, len) => (place == 0).then_some((at, len as usize)),
            Buffers::List(at, count) => (place < count)
                .then(|| (program.u64(at + 16 * place), program.u64(at + 16 * place + 8) as usize)),
        }
    }

    pub fn len<P: Program>(self, program: &mut P) -> usize {
        (0..).map_while(|n| self.get(n, program)).map(|(_, len)| len).sum()
    }

    fn is_empty<P: Program>(self, program: &mut P) -> bool {
        self.len(program) == 0
    }
}

impl Kernel {
    /// Makes two files the ends of one stream.
    pub(crate) fn join(&mut self, a: usize, b: usize, flavours: [Flavour; 2]) {
        for (file, peer, flavour) in [(a, b, flavours[0]), (b, a, flavours[1])] {
            self.files[file].kind = crate::file::Kind::Stream;
            self.files[file].end =
                End { flavour, peer: peer as u16, shut: flavour == Flavour::PipeReader, ..End::NEW };
        }
    }

    /// The link from a stream's end to its other end.
    pub(crate) fn link(&self, file: usize) -> Link {
        let f = &self.files[file];
        let link = (address::endpoint(f.local.ip)?, address::endpoint(f.remote.ip)?);
        (link.0 != link.1).then_some(link)
    }

    pub(crate) fn stream_ready(&self, file: usize) -> u32 {
        let end = &self.files[file].end;
        let peer = &self.files[end.peer as usize].end;
        let is = |is: bool, bits: u32| if is { bits } else { 0 };
        match end.flavour {
            Flavour::PipeReader => is(end.unread() > 0, ready::IN) | is(end.finished, ready::HUP),
            Flavour::PipeWriter => {
                is(end.peer == 0 || peer.room() > 0, ready::OUT) | is(end.peer == 0, ready::ERR)
            }
            _ => {
                let roomy = end.shut || end.peer == 0 || peer.room() >= BUFFER / 4;
                is(end.unread() > 0, ready::IN)
                    | is(end.finished, ready::IN | ready::RDHUP)
                    | is(end.finished && end.shut, ready::HUP)
                    | is(end.error != 0, ready::ERR | ready::HUP | ready::IN | ready::OUT)
                    | is(roomy, ready::OUT)
            }
        }
    }

    /// Takes what has arrived. `peek` leaves it there.
    pub(crate) fn receive<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        peek: bool,
        program: &mut P,
    ) -> i64 {
        let end = &mut self.files[file].end;
        if end.unread() == 0 {
            return match core::mem::take(&mut end.error) {
                0 if end.finished || buffers.is_empty(program) => 0,
                0 => errno::EAGAIN,
                error => i64::from(error),
            };
        }
        let (begun, arrived, before, peer) = (end.read, end.arrived, end.room(), end.peer as usize);
        let (mut read, mut place) = (begun, 0);
        while let Some((to, len)) = buffers.get(place, program).filter(|_| read < arrived) {
            let len = len.min((arrived - read) as usize);
            let at = read as usize % BUFFER;
            let straight = len.min(BUFFER - at);
            program.write(to, &self.buffers[file][at..at + straight]);
            program.write(to + straight as u64, &self.buffers[file][..len - straight]);
            read += len as u64;
            place += 1;
        }
        if !peek {
            self.files[file].end.read = read;
            if before < BUFFER / 4 && self.files[file].end.room() >= BUFFER / 4 && peer != 0 {
                self.changed(peer);
            }
        }
        (read - begun) as i64
    }

    /// Sends as much as there is room for.
    pub(crate) fn send<P: Program>(&mut self, file: usize, buffers: Buffers, program: &mut P) -> i64 {
        let end = &mut self.files[file].end;
        let error = core::mem::take(&mut end.error);
        if error != 0 {
            return i64::from(error);
        }
        if end.shut || (end.peer == 0 && end.flavour != Flavour::Connection) {
            return errno::EPIPE;
        }
        let (to, mut place, mut sent) = (end.peer as usize, 0, 0);
        if to == 0 {
            return self.send_to_nobody(file, buffers, program);
        }
        while let Some((from, len)) = buffers.get(place, program) {
            let fits = len.min(self.files[to].end.room());
            self.take_in(to, from, fits, program);
            sent += fits;
            place += 1;
            if fits < len {
                break;
            }
        }
        if sent == 0 {
            return if buffers.is_empty(program) { 0 } else { errno::EAGAIN };
        }
        self.transmit(to, Cargo::Bytes, sent as u64, self.link(file));
        sent as i64
    }

    /// Copies bytes that are sent into the receiver's buffer, where they are seen once they arrive.
    pub(crate) fn take_in<P: Program>(&mut self, to: usize, from: u64, len: usize, program: &mut P) {
        let at = self.files[to].end.sent as usize % BUFFER;
        let straight = len.min(BUFFER - at);
        let (buffer, mut hash) = (&mut self.buffers[to], self.hash);
        program.read(from, &mut buffer[at..at + straight]);
        program.read(from + straight as u64, &mut buffer[..len - straight]);
        for piece in [&buffer[at..at + straight], &buffer[..len - straight]] {
            for chunk in piece.chunks(8) {
                let value = chunk.iter().rev().fold(0, |n, byte| n << 8 | u64::from(*byte));
                hash = (hash ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                hash ^= hash >> 29;
            }
        }
        self.hash = hash;
        self.files[to].end.sent += len as u64;
    }

    /// The other end was closed: what is sent there is answered by a reset, if it gets there and back.
    fn send_to_nobody<P: Program>(&mut self, file: usize, buffers: Buffers, program: &mut P) -> i64 {
        let len = buffers.len(program);
        let link = self.link(file);
        if let Some(there) = self.carry(link, len as u64, file) {
            let back = link.map(|(from, to)| (to, from));
            if let Some(back) = self.carry(back, 0, file) {
                self.arrange(file, Cargo::Reset, self.now + there + back, 0);
            }
        }
        len as i64
    }

    /// Sends a segment of a stream, one of whose ends is `file`: how long it takes, if it arrives.
    pub(crate) fn carry(&mut self, link: Link, bytes: u64, file: usize) -> Option<u64> {
        let at = Times { now: self.now, made: self.files[file].made };
        self.links.carry(link, bytes, at, self.streams.link(link))
    }

    /// What was sent to this end is answered by a reset. This end learns of it when it sends something itself.
    fn refuse(&mut self, to: usize) {
        let from = core::mem::take(&mut self.files[to].end.peer) as usize;
        self.files[to].end.count = 0;
        if from != 0 {
            self.files[from].end.peer = 0;
            self.arrange(from, Cargo::Reset, self.now + ANSWER, 0);
        }
    }

    /// Sends a segment to the end `to`.
    pub(crate) fn transmit(&mut self, to: usize, cargo: Cargo, bytes: u64, link: Link) {
        if self.files[to].end.flavour != Flavour::Connection {
            let end = &mut self.files[to].end;
            end.arrived = end.sent;
            end.finished |= cargo != Cargo::Bytes;
            return self.changed(to);
        }
        if self.links.resets(link) {
            return self.refuse(to);
        }
        match self.carry(link, bytes, to) {
            Some(takes) => {
                if bytes > 0 && self.links.flips_bit(link, self.streams.link(link)) {
                    let place = self.files[to].end.sent - 1 - self.streams.link(link).below(bytes);
                    self.buffers[to][place as usize % BUFFER] ^= 1 << self.streams.link(link).below(8);
                }
                self.arrange(to, cargo, self.now + takes, 0);
            }
            None => self.arrange(to, cargo, self.now + RESEND, 1),
        }
    }

    /// Lets a segment arrive at a time, or be sent again then; never before those that left earlier.
    fn arrange(&mut self, to: usize, cargo: Cargo, at: u64, lost: u8) {
        let end = &mut self.files[to].end;
        let sent = end.sent;
        let last = end.count.checked_sub(1).map(|last| *end.segment(last));
        let at = last.map_or(at, |last| at.max(last.at));
        if end.count as usize == SEGMENTS {
            let (cargo, lost) = match last.map(|last| (last.cargo, last.lost)) {
                Some((Cargo::Bytes, before)) => (cargo, lost.max(before)),
                _ => return,
            };
            *end.segment(SEGMENTS as u32 - 1) = Segment { cargo, lost, end: sent, at };
        } else {
            end.count += 1;
            let last = end.count - 1;
            *end.segment(last) = Segment { cargo, lost, end: sent, at };
        }
        let next = end.segment(0).at;
        self.timers.set(THREADS + to, next);
    }

    /// The first segment's time has come.
    pub(crate) fn stream_due(&mut self, file: usize) {
        let link = self.link(file).map(|(here, there)| (there, here));
        let mut news = false;
        while self.files[file].end.count > 0 {
            let end = &mut self.files[file].end;
            let head = *end.segment(0);
            if head.at > self.now {
                break;
            }
            if head.lost > 0 {
                self.resend(file, head, link);
                continue;
            }
            end.first = (end.first + 1) % SEGMENTS as u32;
            end.count -= 1;
            news = true;
            match head.cargo {
                Cargo::Bytes => {}
                Cargo::Finish => end.finished = true,
                Cargo::Reset => {
                    (end.finished, end.shut, end.error) = (true, true, errno::ECONNRESET as i32);
                    (end.count, end.peer) = (0, 0);
                }
            }
            end.arrived = if head.cargo == Cargo::Reset { end.read } else { head.end };
        }
        let end = &mut self.files[file].end;
        let next = if end.count > 0 { end.segment(0).at } else { NEVER };
        self.timers.set(THREADS + file, next);
        if news {
            self.changed(file);
        }
    }

    /// Sends the first segment again. Those after it come no earlier.
    fn resend(&mut self, file: usize, head: Segment, link: Link) {
        if self.links.resets(link) {
            return self.refuse(file);
        }
        let (at, lost) = match self.carry(link, 0, file) {
            Some(takes) => (self.now + takes, 0),
            None => (self.now + (RESEND << head.lost.min(10)).min(RESEND_MOST), head.lost.saturating_add(1)),
        };
        let end = &mut self.files[file].end;
        *end.segment(0) = Segment { at, lost, ..head };
        for later in 1..end.count {
            let segment = end.segment(later);
            // A way that is open again is open for all that was lost meanwhile.
            let again = segment.lost > 0 && lost == 0;
            segment.at = if again { at } else { segment.at.max(at) };
        }
    }

    /// A program sends no more.
    pub(crate) fn finish(&mut self, file: usize) {
        let end = &mut self.files[file].end;
        if !core::mem::replace(&mut end.shut, true) && end.peer != 0 {
            let peer = end.peer as usize;
            self.transmit(peer, Cargo::Finish, 0, self.link(file));
        }
    }

    /// A stream's last descriptor was closed.
    pub(crate) fn hang_up(&mut self, file: usize) {
        let end = &self.files[file].end;
        let (peer, flavour, unread) = (end.peer as usize, end.flavour, end.unread());
        if peer == 0 {
            return;
        }
        if unread > 0 && flavour == Flavour::Connection {
            self.transmit(peer, Cargo::Reset, 0, self.link(file));
        } else if flavour == Flavour::PipeReader {
            self.files[peer].end.peer = 0;
            return self.changed(peer);
        } else {
            self.finish(file);
        }
        self.files[peer].end.peer = 0;
    }
}
