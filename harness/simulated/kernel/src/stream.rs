//! Sending and receiving on connected stream sockets, TCP and Unix. Each end keeps what is sent to it.

mod buffers;
mod delayed;
mod keepalive;
mod middlebox;
mod near;
mod pipe;
mod replies;
mod segments;
mod sending;
mod splice;
#[cfg(test)]
mod tests;

pub(crate) use buffers::{Buffers, PARTS_MAX, Span};
pub(crate) use delayed::Owed;
pub(crate) use middlebox::{Diversion, Passage};
pub(crate) use pipe::Pipe;
pub(crate) use replies::Replies;
pub use replies::{LostReply, ReplyRule};
pub(crate) use segments::ANSWER;
pub(crate) use sending::Sending;

use crate::file::Kind;
use crate::file::ready::{ERR, HUP, IN, OUT, RDHUP, when};
use crate::socket::{Control, Reception, flag, option};
use crate::{BUFFER, Kernel, Program, errno};

impl Kernel {
    /// Makes two sockets the ends of one connection.
    pub(crate) fn join(&mut self, a: usize, b: usize, near: bool) {
        for (file, peer) in [(a, b), (b, a)] {
            let f = &mut self.files[file];
            f.kind = Kind::Stream;
            (f.end.peer, f.end.far, f.end.heard) = (peer as u16, !near, self.now);
            f.end.sending = Sending::new(self.now - f.made);
            (f.end.shut, f.end.finished) = (false, false);
        }
        for file in [a, b] {
            self.size_buffer(file);
            self.keep_alive(file, self.now);
        }
    }

    /// Derives the capacity of an end from its `SO_RCVBUF` and its peer's `SO_SNDBUF`. Unix sockets use only the latter.
    pub(crate) fn size_buffer(&mut self, file: usize) {
        let (f, peer) = (&self.files[file], usize::from(self.files[file].end.peer));
        if f.kind == Kind::Stream && peer != 0 {
            let own = if f.is_unix() { 0 } else { f.options[option::RCVBUF] as usize };
            let capacity = (own + self.files[peer].options[option::SNDBUF] as usize).min(BUFFER);
            let end = &mut self.files[file].end;
            let was_roomy = end.is_roomy();
            end.capacity = capacity as u32;
            if !was_roomy && end.is_roomy() {
                self.announce(peer, OUT);
            }
        }
    }

    /// How many bytes a receiver waits for: `SO_RCVLOWAT`, as far as the buffer can hold them.
    pub(crate) fn low_water(&self, file: usize) -> usize {
        let f = &self.files[file];
        (f.options[option::RCVLOWAT] as usize).min(f.end.capacity as usize / 2).max(1)
    }

    pub(crate) fn stream_ready(&self, file: usize) -> u32 {
        let f = &self.files[file];
        let end = &f.end;
        let roomy = match end.peer {
            0 => true,
            peer if f.packets => self.takes_datagrams(peer.into()),
            peer => self.files[peer as usize].end.is_roomy(),
        };
        let enough = if f.is_unix() { 1 } else { self.low_water(file) };
        when(end.unread() >= enough, IN)
            | when(end.finished, IN | RDHUP)
            | when(end.finished && end.shut, HUP)
            | when(end.error != 0, ERR)
            | when(roomy || (end.shut && !f.is_unix()), OUT)
    }

    /// `SIOCOUTQ`.
    pub(crate) fn unacknowledged(&self, file: usize) -> usize {
        let f = &self.files[file];
        let peer = &self.files[f.end.peer as usize].end;
        match (f.is_unix(), f.end.far && !f.end.gone) {
            (true, _) => (peer.sent - peer.read) as usize,
            (_, true) => peer.sent.saturating_sub(peer.acked) as usize,
            _ => 0,
        }
    }

    /// Takes what has arrived. TCP leaves a pending error for the next call if this one has already received something.
    pub(crate) fn receive<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        reception: &mut Reception,
        program: &mut P,
    ) -> i64 {
        let f = &mut self.files[file];
        let (unix, end) = (f.is_unix(), &mut f.end);
        if end.unread() == 0 {
            return match end.error {
                _ if end.fin => 0,
                0 if end.finished => 0,
                0 => errno::EAGAIN,
                error if span.skip > 0 && !unix => error.into(),
                _ => core::mem::take(&mut end.error).into(),
            };
        }
        let (begin, sender) = (end.read, end.sender);
        let mut span = span.at_most(end.unread());
        // A read does not go beyond a message that carries descriptors.
        let parcel = self.first_parcel(file, begin..begin + span.len.max(1) as u64);
        if let Some((_, until)) = parcel {
            span = span.at_most((until - begin) as usize);
        }
        if unix || reception.flags & flag::TRUNC == 0 {
            self.copy_out(file, begin, span, program);
        }
        if unix {
            self.put_credentials(file, sender, reception, program);
        }
        if let Some((parcel, _)) = parcel {
            self.unpack(parcel, reception, program);
        }
        if reception.flags & flag::PEEK == 0 {
            self.consume(file, span.len);
        }
        span.len as i64
    }

    /// Removes bytes that were read, and tells the sender if that makes its socket writable.
    fn consume(&mut self, file: usize, len: usize) {
        let end = &mut self.files[file].end;
        let was_roomy = end.is_roomy();
        end.read += len as u64;
        self.buffers.recycle(end);
        let peer = end.peer;
        if !was_roomy && end.is_roomy() && peer != 0 {
            self.announce(peer.into(), OUT);
        }
    }

    /// Sends as much as there is room for.
    pub(crate) fn send<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        control: &Control,
        program: &mut P,
    ) -> i64 {
        let f = &mut self.files[file];
        if f.end.error != 0 && !f.is_unix() {
            return if span.skip > 0 { f.end.error } else { core::mem::take(&mut f.end.error) }.into();
        }
        if f.end.shut {
            return errno::EPIPE;
        }
        if span.len == 0 {
            return 0;
        }
        let to = usize::from(f.end.peer);
        let room = if to == 0 { f.end.capacity as usize } else { self.files[to].end.room() };
        if room == 0 {
            return errno::EAGAIN;
        }
        let span = span.at_most(room);
        if to == 0 {
            // The peer is closed, so its host answers with a reset.
            self.reset_near(file);
            return span.len as i64;
        }
        if self.is_deaf(to) {
            self.files[to].end.sent += span.len as u64;
            self.transmit(file, span.len);
            return span.len as i64;
        }
        self.copy_in(to, 0, span, program);
        let begin = self.files[to].end.sent;
        if span.skip == 0
            && let Err(error) = self.pack(control, to, begin..begin + span.len as u64, program)
        {
            return error;
        }
        self.files[to].end.sent += span.len as u64;
        self.files[to].end.sender = self.mine().id;
        self.falsify_reply(to, span.len as u64, self.link(file).filter(|_| self.files[to].end.far));
        self.note_sent(file, to, span.len);
        if self.files[to].end.far {
            self.transmit(file, span.len);
        } else {
            self.hand_over(to);
        }
        span.len as i64
    }

    /// `shutdown` of a connected socket.
    pub(crate) fn shut_down_stream(&mut self, file: usize, reading: bool, writing: bool) -> i64 {
        let f = &mut self.files[file];
        let (peer, was_shut) = (usize::from(f.end.peer), f.end.shut);
        if f.end.closed {
            return errno::ENOTCONN;
        }
        f.end.finished |= reading;
        f.end.shut |= writing;
        if f.is_unix() && peer != 0 {
            let end = &mut self.files[peer].end;
            end.shut |= reading;
            end.finished |= writing;
            self.changed(peer);
        } else if f.end.far {
            self.push(file);
        } else if !f.is_unix() && writing && !was_shut {
            f.end.closed = f.end.fin;
            match peer {
                0 => self.reset_near(file),
                _ => self.finish_near(peer),
            }
        }
        self.changed(file);
        0
    }

    /// Tells the peer that a connected socket is closed. True if it must stay in the table.
    pub(crate) fn hang_up(&mut self, file: usize) -> bool {
        if self.files[file].end.far {
            return self.hang_up_far(file);
        }
        self.hang_up_near(file);
        false
    }
}
