//! Delayed acknowledgements. In a dialogue, Linux lets the reply acknowledge the request.
//!
//! This decides who notices a broken connection: a client whose request is not acknowledged retransmits it and gets a reset,
//! and any other waits for ever.

use super::sending::MSS;
use crate::Kernel;
use crate::end::{Cargo, Segment};

/// How long an acknowledgement waits for a reply, and how soon a reply must come to begin a dialogue.
const DELAY: u64 = 40_000_000;

/// What an end has yet to acknowledge.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Owed {
    /// Until when data that it sends counts as a reply.
    reply_limit: u64,
    /// The position that it has acknowledged.
    told: u64,
    /// When the first segment after that was sent.
    stamp: u64,
    /// When it stops waiting for a reply; 0 if it owes nothing.
    pub due: u64,
    /// Linux calls this ping-pong mode.
    pub is_in_dialogue: bool,
}

impl Owed {
    pub const NOTHING: Owed = Owed { reply_limit: 0, told: 0, stamp: 0, due: 0, is_in_dialogue: false };

    /// The end has sent a segment. Each carries an acknowledgement.
    pub(super) fn note_sent(&mut self, segment: &Segment) {
        (self.told, self.due) = (segment.ack, 0);
        self.is_in_dialogue |= segment.cargo == Cargo::Data && segment.stamp < self.reply_limit;
    }
}

impl Kernel {
    /// Acknowledges data that has arrived in order, now or later. A repetition ends a dialogue.
    pub(super) fn acknowledge_data(&mut self, file: usize, stamp: u64, is_new: bool) {
        let end = &mut self.files[file].end;
        let is_small = !end.fin && end.expected() - end.owed.told <= MSS;
        let owed = &mut end.owed;
        owed.reply_limit = self.now + DELAY;
        owed.is_in_dialogue &= is_new;
        if !(owed.is_in_dialogue && is_small) {
            self.acknowledge(file, Cargo::Ack, stamp);
        } else if owed.due == 0 {
            (owed.due, owed.stamp) = (self.now + DELAY, stamp);
        }
    }

    /// Sends what is owed, because no reply has come or the program has set `TCP_QUICKACK`.
    pub(crate) fn end_dialogue(&mut self, file: usize) {
        let owed = &mut self.files[file].end.owed;
        owed.is_in_dialogue = false;
        if owed.due != 0 {
            let stamp = owed.stamp;
            self.acknowledge(file, Cargo::Ack, stamp);
        }
    }
}
