//! Queues of datagrams, and UDP, where each one may arrive late, twice or not at all.
//!
//! The receiver's buffer holds them in the order of sending: a [`Head`], the name of a Unix sender, and the bytes. They
//! are read in the order of arrival.

use crate::address::{Address, SIX_LOOPBACK};
use crate::end::End;
use crate::file::Kind;
use crate::file::ready::{ERR, HUP, IN, OUT, RDHUP, when};
use crate::links::{Times, reverse};
use crate::named::Name;
use crate::sockaddr::Written;
use crate::socket::{Control, Family, Reception, flag, option};
use crate::stream::Span;
use crate::{BUFFER, Kernel, NEVER, Program, THREADS, errno, numbers as nr};

/// The largest payload of UDP over IPv4 and over IPv6.
const PAYLOAD_MAX: [usize; 2] = [65_507, 65_527];
/// What Linux charges a receive buffer for a small datagram. It limits how many are queued.
const CHARGE: u32 = 768;

/// The header of a queued datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    /// When it arrives.
    pub at: u64,
    pub from: Address,
    /// The IP address that it was sent to.
    pub to: u32,
    /// The sender on a Unix socket.
    pub process: u32,
    pub len: u32,
    pub name_len: u8,
    pub hops: u8,
    pub class: u8,
    /// It was read, but an earlier one was not.
    pub taken: bool,
}

impl Head {
    pub const LEN: usize = 32;
    pub const ZERO: Head = Head::of([0; 4]);

    fn words(self) -> [u64; 4] {
        let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
        let small = u32::from_le_bytes([self.name_len, self.hops, self.class, self.taken.into()]);
        [
            self.at,
            pair(self.from.ip, self.from.port.into()),
            pair(self.to, self.process),
            pair(self.len, small),
        ]
    }

    const fn of([at, from, to, len]: [u64; 4]) -> Head {
        let [name_len, hops, class, taken] = ((len >> 32) as u32).to_le_bytes();
        let (from, process) = (Address { ip: from as u32, port: (from >> 32) as u16 }, (to >> 32) as u32);
        Head { at, from, to: to as u32, process, len: len as u32, name_len, hops, class, taken: taken != 0 }
    }

    /// How far the payload is from the start of the header.
    fn gap(self) -> usize {
        Head::LEN + usize::from(self.name_len)
    }
}

impl Kernel {
    /// The unread datagrams of a socket, including those in flight, with their positions.
    fn datagrams(&self, file: usize) -> impl Iterator<Item = (u64, Head)> {
        let end = &self.files[file].end;
        let mut next = end.read;
        let all = core::iter::from_fn(move || {
            let place = next;
            (place < end.sent).then(|| {
                let mut words = [[0; 8]; 4];
                self.buffers.get(end, place, words.as_flattened_mut());
                let head = Head::of(words.map(u64::from_le_bytes));
                next += head.gap() as u64 + u64::from(head.len);
                (place, head)
            })
        });
        all.filter(|(_, head)| !head.taken)
    }

    fn first_datagram(&self, file: usize) -> Option<(u64, Head)> {
        let mut arrived = self.datagrams(file).filter(|(_, head)| head.at <= self.now);
        if self.files[file].is_unix() { arrived.next() } else { arrived.min_by_key(|(_, head)| head.at) }
    }

    pub(crate) fn next_datagram_len(&self, file: usize) -> usize {
        self.first_datagram(file).map_or(0, |(_, head)| head.len as usize)
    }

    pub(crate) fn all_datagrams_len(&self, file: usize) -> usize {
        self.datagrams(file).map(|(_, head)| head.len as usize).sum()
    }

    fn has_room_for_datagram(&self, file: usize, size: usize) -> bool {
        let f = &self.files[file];
        let End { messages, sent, read, .. } = f.end;
        u32::from(messages) <= f.options[option::RCVBUF] / CHARGE && (sent - read) as usize + size <= BUFFER
    }

    /// Whether a Unix socket that sends to `file` counts as writable.
    pub(crate) fn takes_datagrams(&self, file: usize) -> bool {
        !self.files[file].end.crowded && self.has_room_for_datagram(file, BUFFER / 4)
    }

    pub(crate) fn datagram_ready(&self, file: usize) -> u32 {
        let end = &self.files[file].end;
        when(self.datagrams(file).any(|(_, head)| head.at <= self.now), IN)
            | when(self.unix_peer(file).is_none_or(|peer| self.takes_datagrams(peer)), OUT)
            | when(end.error != 0, ERR)
            | when(end.finished, IN | RDHUP)
            | when(end.finished && end.shut, HUP)
    }

    /// Announces the datagram or the refusal that arrives now.
    pub(crate) fn datagram_due(&mut self, file: usize) {
        let f = &mut self.files[file];
        let refused = (1..=self.now).contains(&f.due);
        if refused {
            (f.due, f.end.error) = (0, errno::ECONNREFUSED as i32);
        }
        self.await_datagrams(file);
        self.announce(file, IN | when(refused, ERR));
    }

    fn await_datagrams(&mut self, file: usize) {
        let times = self.datagrams(file).map(|(_, head)| head.at).chain([self.files[file].due]);
        let next = times.filter(|at| *at > self.now).min();
        self.timers.set(THREADS + file, next.unwrap_or(NEVER));
    }

    fn write_head(&mut self, file: usize, place: u64, head: Head) {
        self.buffers.put(&mut self.files[file].end, place, head.words().map(u64::to_le_bytes).as_flattened());
    }

    /// Completes a datagram whose payload is already in the buffer.
    fn commit(&mut self, to: usize, head: Head) {
        self.write_head(to, self.files[to].end.sent, head);
        let end = &mut self.files[to].end;
        end.sent += head.gap() as u64 + u64::from(head.len);
        (end.arrived, end.messages) = (end.sent, end.messages + 1);
        if head.at <= self.now { self.announce(to, IN) } else { self.await_datagrams(to) }
    }

    /// Queues a program's datagram. False if there is no room for it.
    pub(crate) fn enqueue<P: Program>(
        &mut self,
        to: usize,
        head: Head,
        name: &Name,
        span: Span,
        control: &Control,
        program: &mut P,
    ) -> Result<bool, i64> {
        let head = Head { len: span.len as u32, name_len: name.bytes().len() as u8, ..head };
        if !self.has_room_for_datagram(to, head.gap() + span.len) {
            return Ok(false);
        }
        let place = self.files[to].end.sent;
        self.copy_in(to, head.gap(), span, program);
        self.buffers.put(&mut self.files[to].end, place + Head::LEN as u64, name.bytes());
        self.pack(control, to, place..place + 1, program)?;
        self.commit(to, head);
        if self.files[to].is_unix() && !self.takes_datagrams(to) {
            self.files[to].end.crowded = true;
        }
        Ok(true)
    }

    /// Queues a datagram from the kernel itself, if there is room.
    pub(crate) fn answer(&mut self, to: usize, bytes: &[u8]) {
        self.answer_as(to, Head::ZERO, bytes);
    }

    /// The same with the addresses in `head`.
    pub(crate) fn answer_as(&mut self, to: usize, head: Head, bytes: &[u8]) {
        if self.has_room_for_datagram(to, Head::LEN + bytes.len()) {
            let end = &mut self.files[to].end;
            self.buffers.put(end, end.sent + Head::LEN as u64, bytes);
            self.commit(to, Head { at: self.now.max(head.at), len: bytes.len() as u32, ..head });
        }
    }

    /// Takes the next datagram. What does not fit into the span is lost.
    pub(crate) fn receive_datagram<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        reception: &mut Reception,
        program: &mut P,
    ) -> i64 {
        if let Some(error) = self.files[file].end.take_error() {
            return error;
        }
        let Some((place, head)) = self.first_datagram(file) else {
            let f = &self.files[file];
            let waits = !f.nonblocking && reception.flags & flag::DONTWAIT == 0;
            return if f.end.finished && (f.packets || waits) { 0 } else { errno::EAGAIN };
        };
        let whole = head.len as usize;
        self.copy_out(file, place + head.gap() as u64, span.at_most(whole), program);
        let read_name =
            |bytes: &mut [u8]| self.buffers.get(&self.files[file].end, place + Head::LEN as u64, bytes);
        reception.sender = Some((head.from, Name::filled(head.name_len.into(), read_name)));
        reception.reported |= when(span.len < whole, flag::TRUNC);
        self.put_ancillary(file, &head, reception, program);
        if let Some((parcel, _)) = self.first_parcel(file, place..place + 1) {
            self.unpack(parcel, reception, program);
        }
        if reception.flags & flag::PEEK == 0 {
            self.write_head(file, place, Head { taken: true, ..head });
            let next = self.datagrams(file).next();
            let end = &mut self.files[file].end;
            (end.read, end.messages) = (next.map_or(end.sent, |(place, _)| place), end.messages - 1);
            self.buffers.recycle(end);
            if self.has_room_for_datagram(file, BUFFER / 4) {
                self.wake_senders(file);
            }
        }
        (if reception.flags & flag::TRUNC != 0 { whole } else { whole.min(span.len) }) as i64
    }

    /// `connect`: sets the default destination, which is then the only accepted source. `AF_UNSPEC` undoes that.
    pub(crate) fn connect_datagrams<P: Program>(
        &mut self,
        file: usize,
        at: [u64; 2],
        program: &mut P,
    ) -> Result<i64, i64> {
        match self.files[file].family {
            _ if Written::get(at, program)?.family() == 0 => self.disconnect_datagrams(file),
            Family::Netlink => return Ok(self.register_port(file)),
            Family::Unix => {
                let peer = self.find_unix(file, at, program)?;
                self.may_send(file, peer)?;
                self.set_unix_peer(file, peer);
            }
            _ => {
                let (to, _) = self.route_datagram(file, self.get_destination(file, at, program)?)?;
                let ip = self.source_ip(file, to);
                let f = &mut self.files[file];
                // `count` remembers that the address came from `connect`, not from `bind`.
                f.count |= u64::from(f.local.ip == 0);
                (f.local.ip, f.remote) = (ip, to);
                return Ok(self.register_port(file));
            }
        }
        Ok(0)
    }

    pub(crate) fn disconnect_datagrams(&mut self, file: usize) {
        let f = &mut self.files[file];
        if core::mem::take(&mut f.count) != 0 {
            f.local.ip = 0;
        }
        if f.end.peer != 0 {
            // Linux drops what the former peer has sent.
            (f.end.read, f.end.messages) = (f.end.sent, 0);
            self.buffers.recycle(&mut f.end);
        }
        (f.remote, f.end.peer) = (Address::default(), 0);
        self.drop_parcels(file);
        self.wake_senders(file);
    }

    fn route_datagram(&mut self, file: usize, to: Address) -> Result<(Address, u8), i64> {
        match to.is_group() {
            true if to.ip == u32::MAX && self.files[file].options[option::BROADCAST] == 0 => {
                Err(errno::EACCES)
            }
            true => Err(self.unsupported(nr::SENDTO, "multicast and broadcast")),
            false => self.route(file, to),
        }
    }

    pub(crate) fn send_udp<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        to: Option<[u64; 2]>,
        control: &Control,
        program: &mut P,
    ) -> Result<i64, i64> {
        let to = match to {
            Some(at) => {
                Some(self.get_destination(file, at, program)?).filter(|to| to.port != 0).ok_or(errno::EINVAL)
            }
            None => Some(self.files[file].remote).filter(|to| to.port != 0).ok_or(errno::EDESTADDRREQ),
        };
        if self.files[file].local.port == 0 && self.register_port(file) < 0 {
            return Err(errno::EAGAIN);
        }
        let (to, host) = self.route_datagram(file, to?)?;
        let six = to.ip == SIX_LOOPBACK;
        if span.len > PAYLOAD_MAX[usize::from(six)] {
            return Err(errno::EMSGSIZE);
        }
        let ip = if control.source != 0 { control.source } else { self.source_ip(file, to) };
        let f = &mut self.files[file];
        if let Some(error) = f.end.take_error().or(f.end.shut.then_some(errno::EPIPE)) {
            return Err(error);
        }
        let from = Address { ip, port: f.local.port };
        let [hops, class, errors] = match six {
            true => [option::HOPS, option::TCLASS, option::RECVERR6],
            false => [option::TTL, option::TOS, option::RECVERR],
        }
        .map(|option| f.options[option] as u8);
        let (hops, class) = (control.hops.unwrap_or(hops), control.class.unwrap_or(class));
        let (hears_refusal, own_host) = (f.remote == to || errors != 0, f.host);
        if self.is_name_server(to) {
            return self.ask_name_server(file, [from, to], span, program);
        }
        if self.addresses.is_retired(to.ip) {
            return Ok(span.len as i64);
        }
        let link = self.addresses.link(from, to);
        let near = host == own_host && link.is_none();
        let (times, len) = (Times { now: self.now, made: self.now }, span.len as u64);
        let fate =
            if near { Some((0, false)) } else { self.links.pass(link, len, times, self.streams.link(link)) };
        let ends = ([self.files[file].host, host], [from.port, to.port]);
        self.note_datagram(ends, fate.map(|(takes, _)| takes), span, program);
        let Some((takes, twice)) = fate else { return Ok(len as i64) };
        let head = Head { at: self.now + takes, from, to: to.ip, hops, class, ..Head::ZERO };
        if let Some(receiver) = self.socket_at(Kind::Datagram, to, host, from) {
            let mut fits = self.enqueue(receiver, head, &Name::NONE, span, control, program)?;
            if twice {
                fits = self.enqueue(receiver, head, &Name::NONE, span, control, program)?;
            }
            if fits && len > 0 && self.links.flips_bit(link, self.streams.link(link)) {
                let (end, random) = (&mut self.files[receiver].end, self.streams.link(link));
                self.buffers.piece(end, end.sent - 1 - random.below(len), 1)[0] ^= 1 << random.below(8);
            }
        } else if hears_refusal && near {
            self.files[file].due = self.now;
            self.datagram_due(file);
        } else if hears_refusal
            && self.files[file].due == 0
            && let Some(back) = self.links.carry(reverse(link), 0, times, self.streams.link(link))
        {
            self.files[file].due = head.at + back;
            self.await_datagrams(file);
        }
        Ok(len as i64)
    }
}

#[cfg(test)]
mod tests;
