//! Datagrams: each arrives by itself, later than others, twice, or not at all.
//!
//! The receiver's buffer has them in the order in which they were sent, each behind its [`Head`]. Which one is next depends on
//! when they arrive.

use crate::address::{self, Address};
use crate::end::End;
use crate::file::{Kind, ready};
use crate::links::Times;
use crate::stream::Buffers;
use crate::{BUFFER, Kernel, NEVER, Program, Step, THREADS, errno};

/// The most that one can hold, as in UDP over IPv4.
const MOST: usize = 65_507;
const DONT_WAIT: u64 = 0x40;
const PEEK: u64 = 2;
/// `MSG_TRUNC`: asks for the whole length of a datagram for which there was no room, and says that there was none.
const TRUNCATED: u64 = 0x20;
/// The size of a `mmsghdr`, and where it has the length.
const MESSAGE: u64 = 64;
const MESSAGE_LENGTH: u64 = 56;

/// What stands before a datagram's bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Head {
    /// When it arrives.
    at: u64,
    from: Address,
    len: u32,
    what: What,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum What {
    Bytes,
    /// Nobody was there to get what this socket had sent.
    Refusal,
    /// The program has it already.
    Taken,
}

impl Head {
    const LEN: usize = 20;

    fn bytes(self) -> [u8; Head::LEN] {
        let mut bytes = [0; Head::LEN];
        bytes[..8].copy_from_slice(&self.at.to_le_bytes());
        bytes[8..12].copy_from_slice(&self.from.ip.to_le_bytes());
        bytes[12..14].copy_from_slice(&self.from.port.to_le_bytes());
        bytes[14] = self.what as u8;
        bytes[16..].copy_from_slice(&self.len.to_le_bytes());
        bytes
    }

    fn of(bytes: [u8; Head::LEN]) -> Head {
        let number = |from: usize, len: usize| {
            bytes[from..from + len].iter().rev().fold(0, |n, byte| n << 8 | u64::from(*byte))
        };
        Head {
            at: number(0, 8),
            from: Address { ip: number(8, 4) as u32, port: number(12, 2) as u16 },
            len: number(16, 4) as u32,
            what: match bytes[14] {
                0 => What::Bytes,
                1 => What::Refusal,
                _ => What::Taken,
            },
        }
    }
}

/// How much of a datagram there was, and how much of it found room.
struct Received {
    whole: usize,
    copied: usize,
}

impl Kernel {
    /// The datagrams that a socket has or will have, each with its place in the buffer.
    fn datagrams(&self, file: usize) -> impl Iterator<Item = (u64, Head)> {
        let End { read, sent, .. } = self.files[file].end;
        let buffer = &self.buffers[file];
        let mut next = read;
        core::iter::from_fn(move || {
            let place = next;
            (place < sent).then(|| {
                let head = Head::of(core::array::from_fn(|n| buffer[(place as usize + n) % BUFFER]));
                next += Head::LEN as u64 + u64::from(head.len);
                (place, head)
            })
        })
    }

    /// What a socket has got first of what its program has not seen.
    fn first_datagram(&self, file: usize) -> Option<(u64, Head)> {
        let there = |(_, head): &(u64, Head)| head.what != What::Taken && head.at <= self.now;
        self.datagrams(file).filter(there).min_by_key(|(place, head)| (head.at, *place))
    }

    pub(crate) fn datagram_ready(&self, file: usize) -> u32 {
        ready::OUT
            | match self.first_datagram(file).map(|(_, head)| head.what) {
                None => 0,
                Some(What::Refusal) => ready::IN | ready::ERR,
                Some(_) => ready::IN,
            }
    }

    /// The length of the next one.
    pub(crate) fn next_datagram(&self, file: usize) -> u32 {
        self.first_datagram(file).map_or(0, |(_, head)| head.len)
    }

    /// One arrives now: whoever waits looks again.
    pub(crate) fn datagram_due(&mut self, file: usize) {
        self.await_datagrams(file);
        self.changed(file);
    }

    fn await_datagrams(&mut self, file: usize) {
        let next = self.datagrams(file).map(|(_, head)| head.at).filter(|at| *at > self.now).min();
        self.timers.set(THREADS + file, next.unwrap_or(NEVER));
    }

    fn write_head(&mut self, file: usize, place: u64, head: Head) {
        self.put_at(file, place, &head.bytes());
    }

    fn put_at(&mut self, file: usize, place: u64, bytes: &[u8]) {
        for (byte, at) in bytes.iter().zip(place as usize..) {
            self.buffers[file][at % BUFFER] = *byte;
        }
    }

    /// Puts a datagram of the kernel's own into a socket's buffer, unless that is full.
    pub(crate) fn answer(&mut self, to: usize, from: Address, bytes: &[u8]) {
        let end = &mut self.files[to].end;
        let (place, len) = (end.sent, Head::LEN + bytes.len());
        if end.room() >= len {
            end.sent += len as u64;
            self.write_head(
                to,
                place,
                Head { at: self.now, from, len: bytes.len() as u32, what: What::Bytes },
            );
            self.put_at(to, place + Head::LEN as u64, bytes);
            self.changed(to);
        }
    }

    /// `connect`: says to whom a socket sends, and from whom alone it receives. An address without a family ends that.
    pub(crate) fn connect_datagrams(&mut self, file: usize, to: Option<Address>) -> i64 {
        let host = self.files[file].host;
        let Some(to) = to else {
            self.files[file].remote = Address::default();
            return 0;
        };
        if !to.is_unix() && to.ip != 0 && address::host_of(to.ip, host).is_none() {
            return errno::ENETUNREACH;
        }
        let to = self.meant(file, to);
        let from = self.sender(file, to);
        (self.files[file].local, self.files[file].remote) = (from, to);
        0
    }

    /// The address from which a socket sends to another one.
    fn sender(&mut self, file: usize, to: Address) -> Address {
        if self.files[file].local.port == 0 && !self.files[file].local.is_unix() {
            self.files[file].local.port = self.port();
        }
        let Address { ip, port } = self.files[file].local;
        let own = if to.ip >> 24 == 127 { to.ip } else { address::host(self.files[file].host) };
        Address { ip: if ip == 0 { own } else { ip }, port }
    }

    /// Sends one to an address, or to whom the socket is connected.
    pub(crate) fn send_datagram<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        to: Option<Address>,
        program: &mut P,
    ) -> i64 {
        if self.files[file].local.is_netlink() {
            return self.ask_netlink(file, buffers, program);
        }
        let connected = Some(self.files[file].remote).filter(|remote| remote.port != 0);
        let Some(to) = to.or(connected) else { return errno::EDESTADDRREQ };
        let to = self.meant(file, to);
        let len = buffers.len(program);
        if len > MOST {
            return errno::EMSGSIZE;
        }
        let own = self.files[file].host;
        let Some(host) = address::host_of(to.ip, own) else { return errno::ENETUNREACH };
        let from = self.sender(file, to);
        let ends = address::endpoint(from.ip).zip(address::endpoint(to.ip));
        let link = ends.filter(|(from, to)| from != to);
        let hears = |at: &usize| {
            let f = &self.files[*at];
            let alone = f.remote.port == 0 || f.remote == from;
            f.kind == Kind::Datagram && alone && self.is_at(*at, to, to.families(), host)
        };
        // Who is connected to the sender comes first, then who is bound to this very address.
        let order = |at: &usize| (self.files[*at].remote.port != 0, self.files[*at].local.ip != 0);
        let hearer = (1..crate::FILES).filter(hears).max_by_key(order);
        let times = Times { now: self.now, made: self.now };
        let Some((takes, twice)) = self.links.pass(link, len as u64, times, self.streams.link(link)) else {
            return len as i64;
        };
        let at = self.now + takes;
        match hearer {
            Some(hearer) => {
                let head = Head { at, from, len: len as u32, what: What::Bytes };
                let mut fits = self.arrive(hearer, head, buffers, program);
                if twice {
                    fits = self.arrive(hearer, head, buffers, program);
                }
                if fits && len > 0 && self.links.flips_bit(link, self.streams.link(link)) {
                    let place = self.files[hearer].end.sent - 1 - self.streams.link(link).below(len as u64);
                    self.buffers[hearer][place as usize % BUFFER] ^= 1 << self.streams.link(link).below(8);
                }
            }
            // As Linux has it between programs of a host.
            None if to.is_unix() => return errno::ECONNREFUSED,
            // Only who is connected learns of it.
            None if connected.is_some() => {
                if let Some(back) =
                    self.links.carry(link.map(|(a, b)| (b, a)), 0, times, self.streams.link(link))
                {
                    let head = Head { at: at + back, from: to, len: 0, what: What::Refusal };
                    self.arrive(file, head, Buffers::One(0, 0), program);
                }
            }
            None => {}
        }
        len as i64
    }

    /// Puts a datagram into a socket's buffer, unless that is full.
    fn arrive<P: Program>(&mut self, to: usize, head: Head, buffers: Buffers, program: &mut P) -> bool {
        if self.files[to].end.room() < Head::LEN + head.len as usize {
            return false;
        }
        self.write_head(to, self.files[to].end.sent, head);
        self.files[to].end.sent += Head::LEN as u64;
        let mut part = 0;
        while let Some((from, len)) = buffers.get(part, program) {
            self.take_in(to, from, len, program);
            part += 1;
        }
        self.await_datagrams(to);
        true
    }

    /// Takes the next one, as much of it as there is room for. `peek` leaves it there.
    fn take_datagram<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        peek: bool,
        program: &mut P,
    ) -> Result<Received, i64> {
        let (place, head) = self.first_datagram(file).ok_or(errno::EAGAIN)?;
        let (whole, mut copied) = (head.len as usize, 0);
        let mut part = 0;
        while let Some((to, len)) = buffers.get(part, program).filter(|_| copied < whole) {
            let len = len.min(whole - copied);
            let at = (place as usize + Head::LEN + copied) % BUFFER;
            let straight = len.min(BUFFER - at);
            program.write(to, &self.buffers[file][at..at + straight]);
            program.write(to + straight as u64, &self.buffers[file][..len - straight]);
            copied += len;
            part += 1;
        }
        self.files[file].sender = head.from;
        if !peek || head.what == What::Refusal {
            self.write_head(file, place, Head { what: What::Taken, ..head });
            let left = self.datagrams(file).find(|(_, head)| head.what != What::Taken);
            self.files[file].end.read = left.map_or(self.files[file].end.sent, |(place, _)| place);
        }
        match head.what {
            What::Refusal => Err(errno::ECONNREFUSED),
            _ => Ok(Received { whole, copied }),
        }
    }

    /// `read` and `recvfrom`.
    pub(crate) fn read_datagram<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        flags: u64,
        program: &mut P,
    ) -> i64 {
        match self.take_datagram(file, buffers, flags & PEEK != 0, program) {
            Ok(got) => (if flags & TRUNCATED != 0 { got.whole } else { got.copied }) as i64,
            Err(error) => error,
        }
    }

    /// `recvmsg`: also says from whom it is, and whether there was room for all of it.
    pub(crate) fn receive_message<P: Program>(
        &mut self,
        file: usize,
        message: u64,
        flags: u64,
        program: &mut P,
    ) -> i64 {
        let list = Buffers::List(program.u64(message + 16), program.u64(message + 24));
        let got = match self.take_datagram(file, list, flags & PEEK != 0, program) {
            Ok(got) => got,
            Err(error) => return error,
        };
        let name = program.u64(message);
        self.put_address(file, self.files[file].sender, [name, message + 8], program);
        program.put_u64(message + 40, &[0]);
        let truncated = got.copied < got.whole;
        program.put_u32(message + 48, &[if truncated { TRUNCATED as u32 } else { 0 }]);
        (if flags & TRUNCATED != 0 { got.whole } else { got.copied }) as i64
    }

    /// `recvmmsg`: waits for the first, and takes what else is there.
    pub(crate) fn receive_messages<P: Program>(
        &mut self,
        file: usize,
        [messages, count, flags]: [u64; 3],
        program: &mut P,
    ) -> Step {
        let mut done = 0;
        while done < count {
            let message = messages + done * MESSAGE;
            let got = self.receive_message(file, message, flags, program);
            if got < 0 {
                return if done > 0 { break } else { self.or_wait(file, flags & DONT_WAIT != 0, got) };
            }
            program.put_u32(message + MESSAGE_LENGTH, &[got as u32]);
            done += 1;
        }
        Step::Done(done as i64)
    }

    /// `sendmsg`.
    pub(crate) fn send_message<P: Program>(
        &mut self,
        file: usize,
        message: u64,
        program: &mut P,
    ) -> Result<i64, i64> {
        let (name, len) = (program.u64(message), program.u32(message + 8));
        let to = match name {
            0 => None,
            _ => Some(self.get_address(name, u64::from(len), false, program)?),
        };
        let list = Buffers::List(program.u64(message + 16), program.u64(message + 24));
        match self.send_datagram(file, list, to, program) {
            error if error < 0 => Err(error),
            sent => Ok(sent),
        }
    }

    /// `sendmmsg`.
    pub(crate) fn send_messages<P: Program>(
        &mut self,
        file: usize,
        [messages, count]: [u64; 2],
        program: &mut P,
    ) -> i64 {
        for done in 0..count {
            let message = messages + done * MESSAGE;
            match self.send_message(file, message, program) {
                Ok(sent) => program.put_u32(message + MESSAGE_LENGTH, &[sent as u32]),
                Err(error) => return if done > 0 { done as i64 } else { error },
            }
        }
        count as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Policy;
    use crate::numbers as nr;
    use crate::testing::{World, simulate};
    use std::string::String;
    use std::vec::Vec;

    const HERE: u64 = 0x1000;
    const BYTES: u64 = 0x2000;

    /// A socket of a thread that is bound to its node's address.
    fn socket(w: &mut World, thread: usize) -> u64 {
        let socket = w.done(thread, nr::SOCKET, &[2, 2, 0]) as u64;
        w.address(HERE, thread - 1, 700);
        assert_eq!(w.done(thread, nr::BIND, &[socket, HERE, 16]), 0);
        socket
    }

    fn send(w: &mut World, thread: usize, socket: u64, text: &str, to: usize) {
        w.text(BYTES, text);
        w.address(HERE, to, 700);
        let len = text.len() as i64;
        assert_eq!(w.done(thread, nr::SENDTO, &[socket, BYTES, len as u64, 0, HERE, 16]), len);
    }

    /// What is there by now.
    fn texts(w: &mut World, thread: usize, socket: u64) -> Vec<String> {
        core::iter::from_fn(|| match w.done(thread, nr::RECVFROM, &[socket, BYTES, 4, DONT_WAIT, 0, 0]) {
            errno::EAGAIN => None,
            len => Some(w.read_text(BYTES, len as usize)),
        })
        .collect()
    }

    #[test]
    fn each_is_one_and_says_from_whom() {
        simulate(&[0, 1], |w| {
            let (a, b) = (socket(w, 1), socket(w, 2));
            assert_eq!(w.call(2, nr::RECVFROM, &[b, BYTES, 4, 0, HERE, HERE + 50]), Step::Wait);
            send(w, 1, a, "first", 1);
            send(w, 1, a, "2", 1);
            w.memory.put_u32(HERE + 50, &[16]);
            let got = w.finish(2, nr::RECVFROM, &[b, BYTES, 4, 0, HERE, HERE + 50]) as usize;
            let text = w.read_text(BYTES, got);
            assert!(text == "firs" || text == "2", "{text}: the rest of a long one is gone");
            assert_eq!(w.memory.u32(HERE + 4).to_le_bytes(), [10, 0, 0, 1]);
            w.k.now += 1_000_000;
            assert_eq!(texts(w, 2, b).len(), 1);
            send(w, 1, a, "", 1);
            w.k.now += 1_000_000;
            assert_eq!(texts(w, 2, b), [""]);
        });
    }

    #[test]
    fn links_lose_repeat_and_let_overtake() {
        simulate(&[0, 1], |w| {
            let (a, b) = (socket(w, 1), socket(w, 2));
            let mut sent_over = |policy: Policy| {
                w.k.links.set(0, 1, policy, w.k.now);
                for text in ["1", "2", "3", "4", "5", "6", "7", "8"] {
                    send(w, 1, a, text, 1);
                    w.k.now += 1_000_000;
                }
                w.k.now += 1_000_000_000;
                texts(w, 2, b)
            };
            assert_eq!(sent_over(Policy::CLEAR).concat(), "12345678");
            assert_eq!(sent_over(Policy { down: true, ..Policy::CLEAR }).len(), 0);
            let twice = sent_over(Policy { duplicate: 1_000_000, ..Policy::CLEAR });
            assert_eq!(twice.concat(), "1122334455667788");
            let some = sent_over(Policy { delay: [50_000_000, 0], reorder: 500_000, ..Policy::CLEAR });
            assert!(some.len() == 8 && !some.is_sorted(), "{some:?}");
        });
    }

    #[test]
    fn who_is_connected_hears_one_only_and_learns_that_nobody_is_there() {
        simulate(&[0, 1, 2], |w| {
            let (a, b, c) = (socket(w, 1), socket(w, 2), socket(w, 3));
            w.address(HERE, 2, 700);
            assert_eq!(w.done(2, nr::CONNECT, &[b, HERE, 16]), 0);
            send(w, 1, a, "a", 1);
            send(w, 3, c, "c", 1);
            w.k.now += 1_000_000;
            assert_eq!(texts(w, 2, b), ["c"]);
            assert_eq!(w.done(3, nr::CLOSE, &[c]), 0);
            assert_eq!(w.done(2, nr::WRITE, &[b, BYTES, 1]), 1);
            w.k.now += 1_000_000;
            assert_eq!(w.done(2, nr::READ, &[b, BYTES, 1]), errno::ECONNREFUSED);
            assert_eq!(w.done(2, nr::RECVFROM, &[b, BYTES, 1, DONT_WAIT]), errno::EAGAIN);
        });
    }

    #[test]
    fn a_full_buffer_drops_what_comes_and_has_room_again() {
        simulate(&[0], |w| {
            let a = socket(w, 1);
            w.address(HERE, 0, 700);
            for round in 0..5 {
                for _ in 0..9 {
                    assert_eq!(w.done(1, nr::SENDTO, &[a, BYTES, 20_000, 0, HERE, 16]), 20_000);
                }
                w.k.now += 1_000_000;
                assert_eq!(texts(w, 1, a).len(), 3, "{round}");
            }
            assert_eq!(w.done(1, nr::SENDTO, &[a, BYTES, 70_000, 0, HERE, 16]), errno::EMSGSIZE);
        });
    }
}
