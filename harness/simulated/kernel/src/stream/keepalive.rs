//! Keepalive probes of idle TCP connections. Within a host they could not fail, so none are sent.

use super::sending::SECOND;
use crate::end::Cargo;
use crate::socket::option;
use crate::{Kernel, errno};

impl Kernel {
    /// Schedules the next probe, if the socket has asked for them, counting from the time `since`.
    pub(crate) fn keep_alive(&mut self, file: usize, since: u64) {
        let f = &mut self.files[file];
        let wanted = f.options[option::KEEPALIVE] != 0 && f.end.far && !f.end.closed;
        let idle = u64::from(f.options[option::KEEPIDLE]) * SECOND;
        f.due = if wanted { (since + idle).max(self.now) } else { 0 };
        self.set_stream_timer(file);
    }

    pub(super) fn probe(&mut self, file: usize) {
        let f = &self.files[file];
        let silent = self.now - f.end.heard;
        if f.end.closed || f.end.embryonic || !self.outstanding(file).is_empty() {
            // Retransmissions watch over a connection with data in flight.
            return self.keep_alive(file, self.now);
        }
        if silent < u64::from(f.options[option::KEEPIDLE]) * SECOND {
            return self.keep_alive(file, f.end.heard);
        }
        let expired = match self.user_timeout(file) {
            Some(timeout) => f.end.probes > 0 && silent >= timeout,
            None => u32::from(f.end.probes) >= f.options[option::KEEPCNT],
        };
        if expired {
            return self.abort_with_reset(file, errno::ETIMEDOUT);
        }
        let f = &mut self.files[file];
        f.end.probes = f.end.probes.saturating_add(1);
        f.due = self.now + u64::from(f.options[option::KEEPINTVL]) * SECOND;
        self.emit(file, self.bare(file, Cargo::Probe));
    }
}
