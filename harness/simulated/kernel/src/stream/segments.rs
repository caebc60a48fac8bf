//! TCP between hosts: how segments cross a link, and what the end that receives one does.
//!
//! A write goes straight into the peer's buffer, and a segment only names positions in that stream. A FIN takes one
//! position. Both ends stay in the table until both are closed, so an end always has its peer.

use super::Passage;
use crate::end::{Cargo, SEGMENTS, Segment};
use crate::file::Kind;
use crate::file::ready::{ALL, IN, OUT};
use crate::links::{Link, Times};
use crate::{Kernel, NEVER, THREADS, errno};

/// The latency of a reset that the network itself sends.
pub(crate) const ANSWER: u64 = 200_000;

impl Kernel {
    /// The link from a socket to its peer.
    pub(crate) fn link(&self, file: usize) -> Link {
        self.addresses.link(self.files[file].local, self.files[file].remote)
    }

    pub(super) fn peer(&self, file: usize) -> usize {
        self.files[file].end.peer.into()
    }

    /// Sends a packet of the connection of `file` over a link. Returns its latency, or `None` if it is lost.
    pub(crate) fn carry(&mut self, link: Link, bytes: u64, file: usize) -> Option<u64> {
        if self.files[file].end.passage != Passage::Open
            || self.addresses.is_retired(self.files[file].remote.ip)
        {
            self.links.count_silenced(link);
            return None;
        }
        let at = Times { now: self.now, made: self.files[file].made };
        self.links.carry(link, bytes, at, self.streams.link(link))
    }

    /// A segment without data that acknowledges what `file` has received.
    pub(super) fn bare(&self, file: usize, cargo: Cargo) -> Segment {
        let end = &self.files[file].end;
        Segment { cargo, len: 0, begin: end.sending.highest, ack: end.expected(), stamp: self.now, at: 0 }
    }

    /// Puts a segment of `file` on the link to its peer.
    pub(super) fn emit(&mut self, file: usize, segment: Segment) {
        let (link, to) = (self.link(file), self.peer(file));
        self.files[file].end.owed.note_sent(&segment);
        if segment.cargo != Cargo::Reset
            && (self.links.resets(link) || self.files[file].end.passage == Passage::Reset)
        {
            if self.files[file].end.passage == Passage::Reset {
                self.links.count_silenced(link);
            }
            return self.reject(file, 0);
        }
        let end = &self.files[to].end;
        let until = segment.end().min(end.sent);
        let (bytes, fresh) =
            (until.saturating_sub(segment.begin), until.saturating_sub(segment.begin.max(end.arrived)));
        let Some(takes) = self.carry(link, bytes, file) else { return };
        if fresh > 0 && !self.is_deaf(to) && self.links.flips_bit(link, self.streams.link(link)) {
            let (end, random) = (&mut self.files[to].end, self.streams.link(link));
            self.buffers.piece(end, until - 1 - random.below(fresh), 1)[0] ^= 1 << random.below(8);
        }
        self.arrange(to, Segment { at: self.now + takes, ..segment });
    }

    /// Whether data that is sent to an end can never be read.
    pub(super) fn is_deaf(&self, file: usize) -> bool {
        self.files[file].end.gone || self.files[file].kind == Kind::Orphan
    }

    /// The network itself sends an end a reset, after a delay.
    pub(super) fn reject(&mut self, file: usize, delay: u64) {
        self.arrange(
            file,
            Segment { cargo: Cargo::Rejection, at: self.now + delay + ANSWER, ..Segment::NONE },
        );
    }

    /// Schedules the arrival of a segment, never before those that left earlier.
    fn arrange(&mut self, to: usize, mut new: Segment) {
        let end = &mut self.files[to].end;
        // The last place is kept for a reset, which nobody would send again.
        let is_reset = matches!(new.cargo, Cargo::Reset | Cargo::Rejection);
        let is_full = end.count as usize >= SEGMENTS - usize::from(!is_reset);
        if let Some(last) = end.count.checked_sub(1).map(|last| *end.segment(last)) {
            new.at = new.at.max(last.at);
            if is_full {
                // What cannot be merged is lost, as in a full queue.
                let Some(both) = last.merged(new) else { return };
                new = both;
            }
        }
        end.count += u32::from(!is_full);
        *end.segment(end.count - 1) = new;
        self.set_stream_timer(to);
    }

    pub(super) fn set_stream_timer(&mut self, file: usize) {
        let f = &mut self.files[file];
        let segment = if f.end.count > 0 { f.end.segment(0).at } else { NEVER };
        let next = [f.due, f.end.sending.due, f.end.owed.due]
            .into_iter()
            .filter(|due| *due != 0)
            .fold(segment, u64::min);
        self.timers.set(THREADS + file, next);
    }

    /// Handles the segments, the acknowledgement, the retransmission and the keepalive probe that are due.
    pub(crate) fn stream_due(&mut self, file: usize) {
        while self.files[file].end.count > 0 && self.files[file].end.segment(0).at <= self.now {
            let end = &mut self.files[file].end;
            let head = *end.segment(0);
            (end.first, end.count) = ((end.first + 1) % SEGMENTS as u32, end.count - 1);
            self.arrive(file, head);
        }
        if (1..=self.now).contains(&self.files[file].end.owed.due) {
            self.end_dialogue(file);
        }
        if (1..=self.now).contains(&self.files[file].end.sending.due) {
            self.time_out(file);
        }
        if (1..=self.now).contains(&self.files[file].due) {
            self.probe(file);
        }
        self.set_stream_timer(file);
        // No program has this socket, so none will close it.
        if self.files[file].end.embryonic && self.files[file].end.gone {
            self.destroy(file);
        }
    }

    fn arrive(&mut self, file: usize, segment: Segment) {
        if matches!(segment.cargo, Cargo::Reset | Cargo::Rejection) {
            return self.judge_reset(file, segment);
        }
        if self.files[file].end.embryonic && !self.files[file].end.gone && !self.complete_handshake(file) {
            return;
        }
        let end = &mut self.files[file].end;
        (end.heard, end.probes) = (self.now, 0);
        // Linux resets a connection that gets data after it was shut down in both directions.
        let brings_data =
            segment.cargo == Cargo::Data && segment.end().min(end.sent) > end.arrived.max(segment.begin);
        if brings_data && end.shut && end.finished && !end.gone {
            self.abort(file, errno::ECONNRESET);
        }
        if self.files[file].end.gone {
            return self.emit(file, Segment { begin: segment.ack, ..self.bare(file, Cargo::Reset) });
        }
        match segment.cargo {
            Cargo::Data if segment.begin > self.files[file].end.expected() => {
                self.files[file].end.owed.is_in_dialogue = false;
                self.acknowledge(file, Cargo::Gap, segment.stamp)
            }
            Cargo::Data => {
                let is_new = segment.end() > self.files[file].end.expected();
                self.take_data(file, segment.end());
                self.acknowledge_data(file, segment.stamp, is_new);
            }
            Cargo::Probe => self.acknowledge(file, Cargo::Ack, segment.stamp),
            _ => {}
        }
        self.take_ack(file, segment);
    }

    /// Makes a stream readable up to a position.
    fn take_data(&mut self, file: usize, until: u64) {
        let end = &mut self.files[file].end;
        if until > end.expected() {
            end.arrived = until.min(end.sent);
            end.fin = until > end.sent;
            end.finished |= end.fin;
            let events = if end.fin { ALL } else { IN };
            self.note_arrived(file);
            self.announce(file, events);
        }
    }

    /// Acknowledges a segment that was sent at the time `stamp`.
    pub(super) fn acknowledge(&mut self, file: usize, cargo: Cargo, stamp: u64) {
        let (ack, to) = (Segment { stamp, ..self.bare(file, cargo) }, self.peer(file));
        let (end, is_open) = (&self.files[to].end, self.files[file].end.passage == Passage::Open);
        if end.gone || end.embryonic || !is_open || !self.links.is_clear(self.link(file)) {
            return self.emit(file, ack);
        }
        // Nothing can happen to it on a link without a fault, so it costs neither an event nor a random number.
        self.files[file].end.owed.note_sent(&ack);
        let end = &mut self.files[to].end;
        (end.heard, end.probes) = (self.now, 0);
        self.take_ack(to, ack);
    }

    /// A reset counts only at the expected position (RFC 5961). If data before it was lost, the peer is asked again.
    fn judge_reset(&mut self, file: usize, reset: Segment) {
        let end = &mut self.files[file].end;
        let counts = reset.cargo == Cargo::Rejection || (end.arrived..=end.expected()).contains(&reset.begin);
        if end.closed {
            // It ends `TIME_WAIT`, which the program does not notice.
            end.gone |= counts;
        } else if counts {
            self.take_reset(file);
        } else if reset.begin > end.expected() {
            self.acknowledge(file, Cargo::Ack, self.now);
        }
    }

    pub(super) fn take_reset(&mut self, file: usize) {
        self.links.count_broken(self.link(file));
        let end = &self.files[file].end;
        self.abort(file, if end.fin && !end.shut { errno::EPIPE } else { errno::ECONNRESET });
    }

    /// Ends a connection with an error. What has arrived stays readable. The peer finds out when it sends something.
    pub(crate) fn abort(&mut self, file: usize, error: i64) {
        let f = &mut self.files[file];
        let was_roomy = f.end.is_roomy();
        (f.end.finished, f.end.shut, f.end.closed, f.end.gone) = (true, true, true, true);
        (f.end.error, f.end.sending.due, f.end.owed.due, f.due) = (error as i32, 0, 0, 0);
        let peer = usize::from(f.end.peer);
        self.changed(file);
        if !was_roomy && peer != 0 {
            // The peer may be blocked on a buffer that is gone.
            self.announce(peer, OUT);
        }
    }

    /// Ends a connection, and tells the peer once.
    pub(super) fn abort_with_reset(&mut self, file: usize, error: i64) {
        self.emit(file, self.bare(file, Cargo::Reset));
        self.abort(file, error);
    }

    /// Closes a socket whose peer is on another host. True if it stays as an orphan, which goes on with the connection.
    pub(super) fn hang_up_far(&mut self, file: usize) -> bool {
        let peer = self.peer(file);
        if self.files[peer].kind == Kind::Orphan {
            self.free(peer);
            return false;
        }
        if self.files[file].resets_at_close() {
            self.abort_with_reset(file, errno::ECONNRESET);
        }
        let f = &mut self.files[file];
        (f.kind, f.due, f.asynchronous) = (Kind::Orphan, 0, false);
        (f.end.shut, f.end.finished, f.end.embryonic, f.end.read) = (true, true, false, f.end.arrived);
        self.buffers.discard(&mut f.end);
        self.push(file);
        self.restart_timer(file);
        true
    }
}
