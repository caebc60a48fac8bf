//! The sender of a TCP connection between hosts: its window, acknowledgements, and retransmissions with Linux's timers.
//!
//! The receiver keeps nothing that comes out of order, so after a loss everything from there on is sent again. While
//! neither direction has a fault, a write leaves at once as one segment.

use squall_link::{http, http2, tls};

use crate::end::{Cargo, Segment};
use crate::file::Kind;
use crate::file::ready::OUT;
use crate::links::reverse;
use crate::socket::option;
use crate::{BUFFER, Kernel, errno};

pub(super) const SECOND: u64 = 1_000_000_000;
/// The payload of a full segment.
pub(super) const MSS: u64 = 1448;
/// The congestion window of a new or idle connection.
const FIRST_WINDOW: u64 = 10 * MSS;
/// The shortest and the longest retransmission timeout.
const TIMEOUT_MIN: u64 = SECOND / 5;
const TIMEOUT_MAX: u64 = 120 * SECOND;
/// How long a loss probe waits beyond two round trips if several segments are in flight.
const PROBE_DELAY: u64 = 2_000_000;
/// After how long Linux gives up retransmitting: with the default `tcp_retries2`, and for a socket that is closed.
const GIVE_UP: u64 = 924 * SECOND;
const GIVE_UP_ORPHAN: u64 = 102 * SECOND;
/// `tcp_fin_timeout`: how long a closed socket waits for its peer's FIN.
const FIN_TIMEOUT: u64 = 60 * SECOND;
/// `tcp_synack_retries`.
const SYN_ACKS: u8 = 5;

/// What an end knows about the stream that it sends. Positions are those of its peer's buffer.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sending {
    /// Where it sends next, and how far it has ever sent.
    next: u64,
    pub highest: u64,
    /// Where the newest segment begins, and where the newest that was not full ends.
    newest: u64,
    small: u64,
    window: u64,
    /// The smoothed round-trip time, and its variation.
    round_trip: u64,
    variation: u64,
    /// Since when it waits for the next acknowledgement.
    since: u64,
    /// When it last went back to the first byte that was not acknowledged.
    rewound: u64,
    /// When it first retransmitted that byte after a timeout.
    stalled: u64,
    /// When the timer expires; 0 if it is off.
    pub due: u64,
    /// How often it has expired in a row. The first time is a loss probe.
    expiries: u8,
}

impl Sending {
    pub const ZERO: Sending = Sending {
        next: 0,
        highest: 0,
        newest: 0,
        small: 0,
        window: 0,
        round_trip: 0,
        variation: 0,
        since: 0,
        rewound: 0,
        stalled: 0,
        due: 0,
        expiries: 0,
    };

    /// When it retransmits next, if it has done so after a timeout.
    pub fn retransmission(&self) -> Option<u64> {
        (self.stalled != 0).then_some(self.due)
    }

    /// For a connection whose handshake took this long.
    pub fn new(round_trip: u64) -> Sending {
        Sending { window: FIRST_WINDOW, round_trip, variation: round_trip / 2, ..Sending::ZERO }
    }

    fn timeout(&self) -> u64 {
        self.round_trip + (4 * self.variation).max(TIMEOUT_MIN)
    }

    /// RFC 6298.
    fn measure(&mut self, round_trip: u64) {
        self.variation = (3 * self.variation + self.round_trip.abs_diff(round_trip)) / 4;
        self.round_trip = (7 * self.round_trip + round_trip) / 8;
    }
}

impl Kernel {
    /// How far the stream that `file` sends is acknowledged, and where it ends so far.
    pub(super) fn outstanding(&self, file: usize) -> core::ops::Range<u64> {
        let to = &self.files[self.peer(file)].end;
        to.acked..to.sent + u64::from(self.files[file].end.shut)
    }

    /// Sends the last `len` bytes that were written to the peer's buffer, unless they are a reply that must be lost.
    pub(super) fn transmit(&mut self, file: usize, len: usize) {
        let to = self.peer(file);
        if !self.is_deaf(to) && self.is_lost_reply(to, len as u64, self.link(file)) {
            // Until the reset arrives, further writes stay behind as after a timeout.
            self.files[file].end.sending.expiries = u8::MAX;
            let is_tls = tls::is_record(&self.head(to, len as u64));
            self.reject(file, if is_tls { tls::GRACE } else { 0 });
            return self.reject(to, 0);
        }
        if len > 0 && self.is_deaf(to) {
            // A reset answers this, but the sender may have closed its socket by then.
            self.links.count_broken(self.link(file));
        } else if let Some(route) = self.link(file).filter(|_| len > 0) {
            let head: [u8; http::HEAD] = self.first_bytes(to, len as u64);
            let end = &mut self.files[to].end;
            let first = end.sent - len as u64;
            let (statuses, mut at) = (self.links.statuses_mut(route), first);
            statuses.add(route.ports, &head);
            statuses.hidden +=
                u64::from(http2::has_error(len, |at| self.buffers.piece(end, first + at as u64, 1)[0]));
            while at < end.sent && statuses.wants_data(route.ports) {
                let piece = self.buffers.piece(end, at, (end.sent - at) as usize);
                statuses.add_data(route.ports, piece);
                at += piece.len() as u64;
            }
        }
        self.push(file);
    }

    /// Sends what is waiting, as far as the window allows.
    pub(crate) fn push(&mut self, file: usize) {
        let (all, f) = (self.outstanding(file), &self.files[file]);
        // After a timeout only the timer sends, until something is acknowledged.
        if f.end.gone || f.end.sending.next >= all.end || f.end.sending.expiries > 1 {
            return;
        }
        let (link, delays) = (self.link(file), f.options[option::NODELAY] == 0 && !f.end.shut);
        let is_clear = self.links.is_clear(link) && self.links.is_clear(reverse(link));
        let sending = &mut self.files[file].end.sending;
        let before = sending.next;
        if all.start == sending.highest {
            if self.now - sending.since > sending.timeout() {
                sending.window = sending.window.min(FIRST_WINDOW);
            }
            sending.since = self.now;
        }
        loop {
            let Sending { next, highest, small, window, .. } = self.files[file].end.sending;
            let len = if is_clear { all.end - next } else { (all.end - next).min(MSS) };
            // Nagle's algorithm lets only one small segment be in flight.
            let waits = next + len > all.start + window
                || (delays && len < MSS && next == highest && small > all.start);
            if len == 0 || (waits && !is_clear) {
                break;
            }
            self.send_data(file, next, len);
        }
        let sending = &self.files[file].end.sending;
        if sending.next != before && sending.expiries == 0 {
            self.restart_timer(file);
        }
    }

    fn send_data(&mut self, file: usize, begin: u64, len: u64) {
        let sending = &mut self.files[file].end.sending;
        sending.next = begin + len;
        if sending.next > sending.highest {
            (sending.newest, sending.highest) = (begin, sending.next);
            if len < MSS {
                sending.small = sending.next;
            }
        }
        self.emit(file, Segment { begin, len: len as u32, ..self.bare(file, Cargo::Data) });
    }

    /// Sets the timer for a loss probe, unless it is already backing off.
    pub(super) fn restart_timer(&mut self, file: usize) {
        let (acked, f) = (self.files[self.peer(file)].end.acked, &mut self.files[file]);
        let sending = &mut f.end.sending;
        if f.end.closed {
            sending.due = 0;
        } else if acked == sending.highest {
            sending.due = if f.kind == Kind::Orphan { self.now + FIN_TIMEOUT } else { 0 };
        } else if sending.expiries == 0 {
            // The acknowledgement of a single segment may be delayed.
            let is_single = sending.newest <= acked && sending.highest - acked <= MSS;
            let probe = self.now + 2 * sending.round_trip + if is_single { TIMEOUT_MIN } else { PROBE_DELAY };
            sending.due = probe.min(sending.since + sending.timeout()).max(self.now);
        }
        self.set_stream_timer(file);
    }

    /// Handles what a segment acknowledges.
    pub(super) fn take_ack(&mut self, file: usize, segment: Segment) {
        let peer = self.peer(file);
        let to = &mut self.files[peer].end;
        let (news, was_roomy) = (segment.ack.saturating_sub(to.acked), to.is_roomy());
        to.acked += news;
        let (acked, is_finished, has_room) = (to.acked, to.acked > to.sent, !was_roomy && to.is_roomy());
        let end = &mut self.files[file].end;
        end.closed |= end.fin && is_finished;
        let sending = &mut end.sending;
        if news > 0 {
            if segment.cargo != Cargo::Data {
                sending.measure(self.now - segment.stamp);
            }
            // A window that was not used does not grow.
            let most =
                (2 * (sending.highest - acked + news)).clamp(FIRST_WINDOW, BUFFER as u64).max(sending.window);
            sending.window = (sending.window + news.max(MSS)).min(most);
            (sending.next, sending.since) = (sending.next.max(acked), self.now);
            (sending.expiries, sending.stalled) = (0, 0);
        }
        // A gap is news only if the segment behind it left after the last retransmission.
        let is_loss = segment.cargo == Cargo::Gap && segment.ack == acked && segment.stamp >= sending.rewound;
        if is_loss {
            (sending.next, sending.rewound, sending.since) = (acked, self.now, self.now);
            (sending.window, sending.expiries) = ((sending.window / 2).max(3 * MSS), 0);
        }
        if news > 0 || is_loss || end.closed {
            self.push(file);
            self.restart_timer(file);
        }
        if has_room {
            self.announce(file, OUT);
        }
    }

    /// `TCP_USER_TIMEOUT` in nanoseconds, if it is set.
    pub(crate) fn user_timeout(&self, file: usize) -> Option<u64> {
        Some(u64::from(self.files[file].options[option::USER_TIMEOUT]) * 1_000_000)
            .filter(|timeout| *timeout > 0)
    }

    /// The timer has expired.
    pub(super) fn time_out(&mut self, file: usize) {
        let (all, f) = (self.outstanding(file), &self.files[file]);
        let sending = f.end.sending;
        if f.end.embryonic {
            return self.repeat_handshake(file);
        }
        if all.start == sending.highest {
            return self.abort(file, errno::ETIMEDOUT);
        }
        if sending.expiries == 0 {
            // The answer to new data, or else to the last segment, shows whether something is missing.
            let is_new = sending.next < all.end;
            let begin = if is_new {
                sending.next
            } else {
                sending.newest.max(all.start).max(all.end.saturating_sub(MSS))
            };
            let state = &mut self.files[file].end.sending;
            (state.expiries, state.due) = (1, self.now + sending.timeout());
            return self.send_data(file, begin, (all.end - begin).min(MSS));
        }
        let stalled = if sending.stalled == 0 { self.now } else { sending.stalled };
        let patience = if f.kind == Kind::Orphan { GIVE_UP_ORPHAN } else { GIVE_UP };
        let deadline = stalled + self.user_timeout(file).unwrap_or(patience);
        if self.now >= deadline {
            return self.abort(file, errno::ETIMEDOUT);
        }
        let pause = (sending.timeout() << sending.expiries.min(10)).min(TIMEOUT_MAX);
        let (due, expiries) = ((self.now + pause).min(deadline), sending.expiries.saturating_add(1));
        self.files[file].end.sending =
            Sending { window: MSS, rewound: self.now, stalled, due, expiries, ..sending };
        self.send_data(file, all.start, (sending.highest - all.start).min(MSS));
    }

    /// Sends the last ACK of a handshake. The server's end is not accepted before something arrives there.
    pub(crate) fn begin_handshake(&mut self, client: usize, server: usize) {
        let end = &mut self.files[server].end;
        (end.embryonic, end.sending.due) = (true, self.now + SECOND);
        self.set_stream_timer(server);
        self.acknowledge(client, Cargo::Ack, self.now);
    }

    /// The server sends its SYN and ACK again, which the client acknowledges like a probe.
    fn repeat_handshake(&mut self, file: usize) {
        let sending = &mut self.files[file].end.sending;
        if sending.expiries == SYN_ACKS {
            return self.abort(file, errno::ETIMEDOUT);
        }
        sending.expiries += 1;
        sending.due = self.now + (SECOND << sending.expiries);
        self.emit(file, self.bare(file, Cargo::Probe));
    }

    /// Something has arrived at an end that is not accepted yet. False if it is dropped because the listener's queue is full.
    pub(super) fn complete_handshake(&mut self, file: usize) -> bool {
        let f = &self.files[file];
        match self.socket_at(Kind::Listener, f.local, f.host, f.remote) {
            Some(listener) if self.is_full(listener) => return false,
            Some(listener) => {
                let end = &mut self.files[file].end;
                (end.embryonic, end.sending.due, end.sending.expiries) = (false, 0, 0);
                self.admit(file, listener);
            }
            None => self.abort(file, errno::ECONNRESET),
        }
        true
    }
}
