//! The flow control of a whole connection, in one direction.
//!
//! Delayed data would use up the sender's window, and so stop all streams. The sender therefore gets that room back at once. It then
//! has more than the receiver has granted, so frames may have to wait here, and the receiver's next grants are kept.

use std::collections::VecDeque;

use super::frames::{DATA, Frame, WINDOW_UPDATE, frame};
use crate::outbox::Outbox;

const INITIAL: i64 = 65_535;

#[derive(Default)]
pub(super) struct Window {
    /// What was sent, less what the receiver has granted.
    used: i64,
    /// The delayed data that was passed on, less the grants that were kept for it. `None` before any was.
    owed: Option<u32>,
    pub waiting: VecDeque<Vec<u8>>,
}

/// How much of a window the first frame takes.
pub(super) fn cost(bytes: &[u8]) -> u32 {
    Frame::first(bytes).filter(|it| it.kind == DATA).map_or(0, |it| it.payload.len() as u32)
}

/// The frame that grants so much room, if that is any.
pub(super) fn grant(room: u32) -> Vec<u8> {
    if room == 0 { Vec::new() } else { frame(WINDOW_UPDATE, 0, 0, &room.to_be_bytes()) }
}

impl Window {
    /// Sends a frame of a stream, or a block of headers, once there is room.
    pub fn write(&mut self, bytes: &[u8], out: &mut Outbox) {
        if self.owed.is_none() {
            self.used += i64::from(cost(bytes));
            return out.write(bytes);
        }
        self.waiting.push_back(bytes.to_vec());
        self.drain(out);
    }

    /// The same for a frame whose room the sender has got back.
    pub fn write_delayed(&mut self, bytes: &[u8], out: &mut Outbox) {
        self.owed = Some(self.owed.unwrap_or(0).saturating_add(cost(bytes)));
        self.write(bytes, out);
    }

    /// The receiver has granted room. Returns how much of it the sender gets, if not all.
    pub fn widen(&mut self, room: u32, out: &mut Outbox) -> Option<u32> {
        self.used -= i64::from(room);
        self.drain(out);
        let owed = self.owed?;
        self.owed = Some(owed.saturating_sub(room));
        Some(room.saturating_sub(owed))
    }

    fn drain(&mut self, out: &mut Outbox) {
        while let Some(mut bytes) = self.waiting.pop_front() {
            let room = (INITIAL - self.used).max(0) as usize;
            if let Some(data) = Frame::first(&bytes).filter(|_| cost(&bytes) as usize > room) {
                // A receiver may grant more only once it has got all that it has granted. Padding cannot be split.
                if room == 0 || data.content() != Some(data.payload) {
                    return self.waiting.push_front(bytes);
                }
                self.waiting.push_front(frame(
                    DATA,
                    data.ends_stream().into(),
                    data.stream,
                    &data.payload[room..],
                ));
                bytes = frame(DATA, 0, data.stream, &data.payload[..room]);
            }
            self.used += i64::from(cost(&bytes));
            out.write(&bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http2::frames::HEAD;

    #[test]
    fn delayed_data_stays_within_what_the_receiver_has_granted() {
        let (mut window, mut out, data) =
            (Window::default(), Outbox::default(), frame(DATA, 0, 1, &[0; 40_000]));
        window.write(&data, &mut out);
        assert_eq!(window.widen(465, &mut out), None);
        window.write_delayed(&data, &mut out);
        assert_eq!(out.len, 66_000 + 2 * HEAD);
        assert_eq!([window.widen(30_000, &mut out), window.widen(30_000, &mut out)], [Some(0), Some(20_000)]);
        assert_eq!(out.len, 80_000 + 3 * HEAD);
    }
}
