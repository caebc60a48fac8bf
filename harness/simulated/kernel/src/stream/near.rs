//! Connections within one host. Nothing is ever in flight, so an end is separated from its peer as soon as one of them ends.

use crate::file::ready::{ALL, IN};
use crate::{Kernel, errno};

impl Kernel {
    /// Delivers what was just copied into the buffer of `to`.
    pub(super) fn hand_over(&mut self, to: usize) {
        let f = &mut self.files[to];
        if f.end.shut && f.end.finished && !f.is_unix() {
            // Linux resets a connection that gets data after it was shut down in both directions.
            let from = usize::from(f.end.peer);
            self.reset_near(to);
            return self.reset_near(from);
        }
        f.end.arrived = f.end.sent;
        self.announce(to, IN);
    }

    /// Delivers a FIN.
    pub(super) fn finish_near(&mut self, to: usize) {
        let end = &mut self.files[to].end;
        (end.finished, end.fin, end.closed) = (true, true, end.shut);
        self.announce(to, ALL);
    }

    /// Delivers a reset.
    pub(super) fn reset_near(&mut self, file: usize) {
        let end = &mut self.files[file].end;
        if !end.closed {
            end.sent = end.arrived;
            self.buffers.recycle(end);
            let peer = usize::from(core::mem::take(&mut end.peer));
            self.files[peer].end.peer = 0;
            self.take_reset(file);
        }
    }

    /// Tells the peer that a socket is closed.
    pub(super) fn hang_up_near(&mut self, file: usize) {
        let f = &self.files[file];
        let (peer, unix, unread, shut) =
            (usize::from(f.end.peer), f.is_unix(), f.end.unread() > 0, f.end.shut);
        let resets = f.resets_at_close();
        if peer == 0 {
            return;
        }
        let end = &mut self.files[peer].end;
        end.peer = 0;
        if unix {
            (end.shut, end.finished) = (true, true);
            if unread {
                end.error = errno::ECONNRESET as i32;
            }
            self.changed(peer);
        } else if resets {
            self.reset_near(peer);
        } else if !shut {
            self.finish_near(peer);
        }
    }
}
